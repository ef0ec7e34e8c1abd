"""Applications in several languages that produce and consume until they are told to end (tests/zoo, "Steady clients")."""

import concurrent.futures
import json
import subprocess
import sys
import threading
import time

from lib import zoo
from lib.clients.recorded_clients import load
from lib.harness import BINARY, poll_until

PARTITIONS = 4
CLIENTS = {
    "java-4": zoo.java_command("clients-4", "Steady"),
    "java-3": zoo.java_command("clients-3", "Steady"),
    "confluent": [sys.executable, zoo.SOURCES / "python/steady_confluent.py"],
    "kafka-python": [sys.executable, zoo.SOURCES / "python/steady_kafka_python.py"],
    "franz-go": [zoo.BUILD / "go/franz-steady"],
    "sarama": [zoo.BUILD / "go/sarama-steady"],
    "kafkajs": ["node", zoo.BUILD / "kafkajs/steady.js"],
}


class Application:
    """One client program: a topic of its own, two lines of output, a history."""

    def __init__(self, cluster, name, scenario, partitions, seconds):
        self.cluster, self.name = cluster, name
        self.topic = cluster.next_topic(f"{scenario}-{name}")
        assert cluster.create(self.topic, partitions, seconds) is None, f"{name}: a topic"
        self.history = cluster.folder / f"{self.topic}.history"
        self.errors = cluster.folder / f"{self.topic}.stderr"
        command = [*map(str, CLIENTS[name]), cluster.servers, self.topic, str(partitions), str(self.history)]
        with self.errors.open("wb") as errors:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True)
        self.lines = []
        self.listener = threading.Thread(target=lambda: self.lines.extend(iter(self.process.stdout.readline, "")), daemon=True)
        self.listener.start()

    def ready(self):
        return any('"ready"' in line for line in self.lines)

    def finish(self, seconds=150):
        """What it reports; nothing if it ended otherwise."""
        try:
            self.process.stdin.close()
            self.process.wait(seconds)
        except subprocess.TimeoutExpired, BrokenPipeError:
            self.process.kill()
            self.process.wait()
        self.listener.join(5)
        report = {}
        for line in self.lines:
            if line.startswith("{") and '"client"' in line:
                report = json.loads(line)
        why = report.get("errors"), self.errors.read_text(errors="replace")[-2000:]
        assert report.get("error_count") == 0, (
            f"{self.name}: no error reaches the application: {(report.get('error_count'), why)}"
        )
        assert 0 < report.get("acknowledged", 0) <= report.get("consumed", 0), (
            f"{self.name}: everything it produced it consumes: {report}"
        )
        judged = subprocess.run([BINARY, "verify", "history", str(self.history)], capture_output=True, text=True)
        complete = '{"final_reads":true}' in self.history.read_text()
        assert judged.returncode == 0 and complete, (
            f"{self.name}: nothing is lost, doubled or out of order: {(judged.stdout + judged.stderr)[-1200:]}"
        )
        if report:
            print(
                f"# {self.name} {report['version']}: {report['acknowledged']} acknowledged, {report['consumed']} consumed, "
                f"longest pause of a partition {report['longest_pause_ms']} ms, {report['error_count']} errors",
                flush=True,
            )
        return report


class Applications:
    def __init__(self, cluster, names, scenario, partitions=PARTITIONS, seconds=90):
        """`seconds`: until all of them work."""
        self.seconds = seconds
        self.all = []
        try:
            for name in names:
                self.all.append(Application(cluster, name, scenario, partitions, seconds))
        except BaseException:
            for a in self.all:
                a.process.kill()
            raise

    def __enter__(self):
        began = time.monotonic()
        poll_until(lambda: all(a.ready() or a.process.poll() is not None for a in self.all), self.seconds, 0.1)
        for a in self.all:
            assert a.ready(), f"{a.name}: produces and consumes: {a.errors.read_text(errors='replace')[-800:]}"
        print(f"# all work after {time.monotonic() - began:.1f} s, {load()}", flush=True)
        return self

    def __exit__(self, *_):
        with concurrent.futures.ThreadPoolExecutor(len(self.all)) as pool:
            list(pool.map(Application.finish, self.all))
