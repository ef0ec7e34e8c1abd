"""NATS JetStream as a production cluster: three servers with default settings, three replicas, TLS and a login with permissions."""

import json
import pathlib
import subprocess
import time

from lib import certificates, zoo

from . import systems

SOURCE = systems.ROOT / "bench/nats"
PROGRAMS = systems.ROOT / "build/bench/nats"
USER, PASSWORD = "bench", "only-for-the-benchmark"


def install() -> None:
    PROGRAMS.mkdir(parents=True, exist_ok=True)
    zoo.go_build(SOURCE, f"{PROGRAMS}/", ".", "github.com/nats-io/nats-server/v2")


class Nats(systems.System):
    name = "nats"

    def set_up(self) -> None:
        self.prepare()
        self.authority = certificates.Authority(self.folder)
        self.identity = self.authority.issue("broker")
        self.start()

    def spawn(self, node: systems.Node) -> None:
        tls = {"cert_file": self.identity.certificate, "key_file": self.identity.key, "ca_file": self.authority.certificate}
        subjects = ["*", "$JS.>", "_INBOX.>"]
        user = {"user": USER, "password": PASSWORD, "permissions": {"publish": subjects, "subscribe": subjects}}
        routes = [f"nats://127.0.0.1:{other.controller_port}" for other in self.nodes]
        settings = {
            "server_name": f"node{node.number}",
            "listen": f"127.0.0.1:{node.port}",
            "tls": tls,
            "authorization": {"users": [user]},
            "jetstream": {"store_dir": node.folder / "data"},
            "cluster": {"name": "production", "listen": f"127.0.0.1:{node.controller_port}", "tls": tls, "routes": routes},
        }
        path = node.folder / "server.conf"
        path.write_text(json.dumps(settings, default=str, indent=1))
        node.run([PROGRAMS / "nats-server", "-c", path])

    def await_answer(self, node: systems.Node) -> None:
        while "Server is ready" not in node.tail():
            if node.process is None or node.process.poll() is not None:
                raise RuntimeError(f"nats: node {node.number} has ended:\n{node.tail()}")
            time.sleep(0.05)

    def load(self, warmup_s: float, seconds: float) -> dict[str, float]:
        servers = ",".join(f"tls://{USER}:{PASSWORD}@127.0.0.1:{node.port}" for node in self.nodes)
        command: list[str | pathlib.Path] = [PROGRAMS / "load", "-servers", servers, "-ca", self.authority.certificate]
        command += ["-warmup", f"{warmup_s}s", "-duration", f"{seconds}s"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as generator:
            marks = [(int(line), sum(map(systems.cpu_seconds, self.pids))) for line in generator.stdout or []]
        if generator.returncode:
            raise RuntimeError("the load has failed")
        (bytes_before, cpu_before), (bytes_after, cpu_after) = marks
        gigabytes = (bytes_after - bytes_before) / 1e9
        return {"mb_per_s": gigabytes * 1000 / seconds, "cpu_s_per_produced_gb": (cpu_after - cpu_before) / gigabytes}
