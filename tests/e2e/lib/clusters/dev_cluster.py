"""`millrace dev` as a process, and ports for it."""

import contextlib
import signal
import socket
import subprocess

from lib.clusters.cluster_under_test import Questions
from lib.harness import BINARY, OWN_ENVIRONMENT, Connection, free_ports

REGISTRY_OFFSET = 8081 - 9092
SQL_OFFSET = 8088 - 9092
CONSOLE_OFFSET = 9021 - 9092


def free_port_groups(count):
    """Client ports for which the ports of nodes and services are free as well."""
    ports = []
    with contextlib.ExitStack() as held:
        while len(ports) < count:
            (port,) = free_ports(1)
            with contextlib.suppress(OSError):
                for offset in (0, 1, 2, REGISTRY_OFFSET, REGISTRY_OFFSET + 1, REGISTRY_OFFSET + 2, SQL_OFFSET, CONSOLE_OFFSET):
                    held.enter_context(socket.create_server(("127.0.0.1", port + offset)))
                ports.append(port)
    return ports


class Dev:
    def __init__(self, folder, port, brokers=3, directory=None):
        self.folder, self.port, self.brokers, self.directory = folder, port, brokers, directory
        self.environment = {**OWN_ENVIRONMENT, "XDG_RUNTIME_DIR": str(folder), "TMPDIR": str(folder)}
        self.process, self.told = None, {}

    def start(self):
        command = [BINARY, "dev", "--brokers", str(self.brokers), "--port", str(self.port)]
        if self.directory:
            command += ["--directory", str(self.directory)]
        with (self.folder / "log").open("ab") as log:
            self.process = subprocess.Popen(
                command, stdout=subprocess.PIPE, stderr=log, stdin=subprocess.DEVNULL, text=True, env=self.environment
            )
        self.told, self.metrics = {}, []
        for line in self.process.stdout:
            name, _, value = line.strip().partition("  ")
            self.told[name] = value.strip()
            if name == "metrics":
                self.metrics.append(value.strip())
            if name == "stop":
                return True
        return False

    def stop(self, seconds=30):
        """The exit code."""
        self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            return "killed: it did not end"

    def run(self, *arguments):
        """(exit code, standard output, standard error)"""
        done = subprocess.run([BINARY, "dev", *arguments], capture_output=True, text=True, timeout=70, env=self.environment)
        return done.returncode, done.stdout, done.stderr

    @property
    def servers(self):
        return self.told["bootstrap.servers"]


class Asked(Questions):
    def __init__(self, port):
        self.port = port

    def connect(self, timeout):
        return Connection(self.port, timeout)
