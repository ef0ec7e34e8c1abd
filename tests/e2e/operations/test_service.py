#!/usr/bin/env python3
"""What a service manager and an operator see: notifications, watchdog, reload, `millrace health`, `millrace doctor`, and
the variables of Kafka's images. This program plays systemd's part; tests/packaging/test_services.py uses the real one."""

import contextlib
import ctypes
import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import time

from certificates import Authority
from harness import BINARY, OWN_ENVIRONMENT, Broker, Checks, free_ports

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_FOR_THREADS = 17, 0x4206, 0x4207, 0x40000000
STUCK = "STATUS=an event loop does not respond"


@contextlib.contextmanager
def frozen_thread(process, name):
    """Stops one thread, as a debugger does: the oldest whose name contains `name`, because resolver threads inherit names."""
    ptrace = ctypes.CDLL(None, use_errno=True).ptrace
    thread = next(int(t.name) for t in pathlib.Path(f"/proc/{process}/task").iterdir() if name in (t / "comm").read_text())
    if ptrace(PTRACE_SEIZE, thread, None, None) != 0 or ptrace(PTRACE_INTERRUPT, thread, None, None) != 0:
        raise OSError(ctypes.get_errno(), "ptrace")
    os.waitpid(thread, WAIT_FOR_THREADS)
    try:
        yield
    finally:
        if ptrace(PTRACE_DETACH, thread, None, None) != 0:  # the process has been killed
            os.waitpid(thread, WAIT_FOR_THREADS)


class Manager:
    def __init__(self, path):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(str(path))
        self.socket.settimeout(30)
        self.environment = {"NOTIFY_SOCKET": str(path), "WATCHDOG_USEC": "200000"}

    def gets(self, text, times=1):
        """Whether `times` messages in a row contain `text`, within 30 seconds."""
        deadline, row = time.monotonic() + 30, 0
        while row < times and time.monotonic() < deadline:
            row = row + 1 if text in self.socket.recv(4096).decode() else 0
        return row == times


def tool(command, settings, environment=None, prefix=()):
    return subprocess.run([*prefix, BINARY, *command, "--config=/dev/null", *(f"--set={s}" for s in settings)], text=True,
                          capture_output=True, env={**OWN_ENVIRONMENT, **(environment or {})}, timeout=120)


def check_notifications(checks, folder):
    manager, config = Manager(folder / "notify"), folder / "node.properties"
    with Broker(folder, settings=["loops=2"]) as broker:
        config.write_text("\n".join(broker.settings))
        broker.spawn(arguments=["--config", str(config)], environment=manager.environment)
        checks.that("the broker reports that it is ready", manager.gets("READY=1"))
        checks.that("heartbeats carry the status", manager.gets("WATCHDOG=1\nSTATUS=serving; node 1 is the active controller"))
        for name in ("loop", "control"):
            with frozen_thread(broker.process.pid, name):
                checks.that(f"no heartbeat while a {name} thread is stuck", manager.gets(STUCK, times=8))
            checks.that("heartbeats resume", manager.gets("WATCHDOG=1\nSTATUS=serving"))
        config.write_text("log.dirz=x")
        broker.process.send_signal(signal.SIGHUP)
        checks.that("a failed reload stays in the status", manager.gets("RELOADING=1") and manager.gets("reload failed", times=2))
        config.write_text("\n".join(broker.settings))
        broker.process.send_signal(signal.SIGHUP)
        checks.that("a reload ends with READY=1", manager.gets("RELOADING=1") and manager.gets("READY=1"))
        checks.becomes("health: serving", lambda: tool(["health"], broker.settings).returncode, 0)
        broker.process.terminate()
        checks.that("SIGTERM is reported", manager.gets("STOPPING=1") and broker.process.wait(60) == 0)
        checks.equal("health: stopped", tool(["health"], broker.settings).returncode, 1)

    manager, (client, own, other) = Manager(folder / "notify-alone"), free_ports(3)
    with Broker(folder, "alone", settings=[
            f"listeners=PLAINTEXT://127.0.0.1:{client},CONTROLLER://127.0.0.1:{own}", "controller.listener.names=CONTROLLER",
            f"controller.quorum.voters=1@127.0.0.1:{own},2@127.0.0.1:{other}"]).spawn(environment=manager.environment) as broker:
        checks.that("a starting node says what it waits for", manager.gets("STATUS=starting: waiting for"))
        broker.process.send_signal(signal.SIGHUP)
        # More messages than the socket can have queued before the signal (net.unix.max_dgram_qlen is 10 by default).
        checks.that("SIGHUP does not end the start",
                    all(manager.gets("STATUS=starting") for _ in range(15)) and broker.process.poll() is None)
        checks.equal("health: starting", tool(["health"], broker.settings).returncode, 1)
        checks.that("doctor: a voter is down", f"cannot connect to 127.0.0.1:{other}" in tool(["doctor"], broker.settings).stdout)


def check_doctor(checks, folder):
    broker, authority = Broker(folder, "patient"), Authority(folder)

    def finds(level, text, *settings, **how):
        done = tool(["doctor", "--json"], [*broker.settings, *settings], **how)
        found = [f for f in json.loads(done.stdout) if f["level"] == level and text in f["found"]]
        checks.that(f"doctor: {level}: {text}",
                    found and bool(found[0]["advice"]) == (level != "ok") and done.returncode == (level == "error"), done.stdout)

    def tls(**certificate):
        return [f"listeners=SSL://127.0.0.1:{broker.port}", *authority.settings(authority.issue("node", **certificate))]

    finds("ok", "is free")
    checks.that("the doctor creates nothing", not broker.directory.exists())
    finds("error", "did you mean", "log.dirz=x")
    finds("warning", "1024 open files", prefix=["prlimit", "--nofile=1024"])
    finds("error", "Not a directory", f"log.dirs={authority.key}/data")
    finds("warning", "tmpfs", "log.dirs=/dev/shm/millrace")
    finds("warning", "binds only loopback", "advertised.listeners=PLAINTEXT://192.0.2.1:9092")
    finds("warning", "cannot resolve", "advertised.listeners=PLAINTEXT://no..name:9092")
    finds("ok", "expires in", *tls())
    finds("warning", "expires in", *tls(days=5))
    finds("error", "expired", *tls(days=-1))
    finds("error", "not valid for 127.0.0.1", *tls(hosts=["DNS:other"]))
    finds("error", "/etc/kafka/secrets/absent", environment={"KAFKA_SSL_KEY_CREDENTIALS": "absent"})
    finds("warning", "needs no ZooKeeper", environment={"KAFKA_ZOOKEEPER_CONNECT": "zookeeper:2181"})
    with broker.start():
        finds("ok", "the node is running")
        finds("error", "is in use", f"log.dirs={folder}/another")
        finds("warning", "cannot connect", "advertised.listeners=PLAINTEXT://127.0.0.1:1")


def main():
    checks = Checks()
    for check in (check_notifications, check_doctor):
        with tempfile.TemporaryDirectory() as folder, checks.group(check.__name__):
            check(checks, pathlib.Path(folder))
    checks.finish()


if __name__ == "__main__":
    main()
