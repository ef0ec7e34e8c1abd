"""What a service manager and an operator see: notifications, watchdog, reload, `millrace health`, `millrace doctor`, and
the variables of Kafka's images. The tests play systemd's part; tests/packaging/test_services.py uses the real one."""

import json
import signal
import socket
import subprocess
import time

from lib.certificates import Authority
from lib.faults.frozen_thread import frozen_thread
from lib.harness import BINARY, OWN_ENVIRONMENT, Broker, assert_becomes, free_ports

STUCK = "STATUS=an event loop does not respond"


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
    return subprocess.run(
        [*prefix, BINARY, *command, "--config=/dev/null", *(f"--set={s}" for s in settings)],
        text=True,
        capture_output=True,
        env={**OWN_ENVIRONMENT, **(environment or {})},
        timeout=120,
    )


def test_notifications(folder):
    manager, config = Manager(folder / "notify"), folder / "node.properties"
    with Broker(folder, settings=["loops=2"]) as broker:
        config.write_text("\n".join(broker.settings))
        broker.spawn(arguments=["--config", str(config)], environment=manager.environment)
        assert manager.gets("READY=1"), "the broker reports that it is ready"
        assert manager.gets("WATCHDOG=1\nSTATUS=serving; node 1 is the active controller"), "heartbeats carry the status"
        for name in ("loop", "control"):
            with frozen_thread(broker.process.pid, name):
                assert manager.gets(STUCK, times=8), f"no heartbeat while a {name} thread is stuck"
            assert manager.gets("WATCHDOG=1\nSTATUS=serving"), "heartbeats resume"
        config.write_text("log.dirz=x")
        broker.process.send_signal(signal.SIGHUP)
        assert manager.gets("RELOADING=1") and manager.gets("reload failed", times=2), "a failed reload stays in the status"
        config.write_text("\n".join(broker.settings))
        broker.process.send_signal(signal.SIGHUP)
        assert manager.gets("RELOADING=1") and manager.gets("READY=1"), "a reload ends with READY=1"
        assert_becomes(lambda: tool(["health"], broker.settings).returncode, 0, "health: serving")
        broker.process.terminate()
        assert manager.gets("STOPPING=1") and broker.process.wait(60) == 0, "SIGTERM is reported"
        assert tool(["health"], broker.settings).returncode == 1, "health: stopped"

    manager, (client, own, other) = Manager(folder / "notify-alone"), free_ports(3)
    with Broker(
        folder,
        "alone",
        settings=[
            f"listeners=PLAINTEXT://127.0.0.1:{client},CONTROLLER://127.0.0.1:{own}",
            "controller.listener.names=CONTROLLER",
            f"controller.quorum.voters=1@127.0.0.1:{own},2@127.0.0.1:{other}",
        ],
    ).spawn(environment=manager.environment) as broker:
        assert manager.gets("STATUS=starting: waiting for"), "a starting node says what it waits for"
        broker.process.send_signal(signal.SIGHUP)
        # More messages than the socket can have queued before the signal (net.unix.max_dgram_qlen is 10 by default).
        assert all(manager.gets("STATUS=starting") for _ in range(15)) and broker.process.poll() is None, (
            "SIGHUP does not end the start"
        )
        assert tool(["health"], broker.settings).returncode == 1, "health: starting"
        assert f"cannot connect to 127.0.0.1:{other}" in tool(["doctor"], broker.settings).stdout, "doctor: a voter is down"


def test_doctor(folder):
    broker, authority = Broker(folder, "patient"), Authority(folder)

    def finds(level, text, *settings, **how):
        done = tool(["doctor", "--json"], [*broker.settings, *settings], **how)
        found = [f for f in json.loads(done.stdout) if f["level"] == level and text in f["found"]]
        assert found and bool(found[0]["advice"]) == (level != "ok") and done.returncode == (level == "error"), (
            f"doctor: {level}: {text}: {done.stdout}"
        )

    def tls(**certificate):
        return [f"listeners=SSL://127.0.0.1:{broker.port}", *authority.settings(authority.issue("node", **certificate))]

    finds("ok", "is free")
    assert not broker.directory.exists(), "the doctor creates nothing"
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
