"""Broker 1 of `millrace dev --brokers 3` is cut off from the other brokers, or paused. It led a partition of the topic and that
of the schemas, and it is the first address of every client. When the others have new leaders, the command line, the services and
kcat must work without it.

  isolate   clients still reach it
  alone     the same, and it has the only replica of another topic, so it goes on serving
  pause     it accepts connections and answers nothing
"""

import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.clusters.dev_cluster import Asked, Dev, free_port_groups
from lib.harness import BINARY, CREATE_TOPICS, OWN_ENVIRONMENT, array, assert_becomes, i8, i16, i32, poll_until, text
from lib.platform.sql_client import Sql
from lib.services import Http

SCENARIOS = ("isolate", "alone", "pause")
PATIENCE_SECONDS = 20  # below the timeouts with which a client would leave the broker anyway
MOVE_SECONDS_MAX = 2


def run(*command, given="", seconds=PATIENCE_SECONDS):
    """What it prints. Raises if it fails."""
    done = subprocess.run([*map(str, command)], input=given, capture_output=True, text=True, timeout=seconds, env=OWN_ENVIRONMENT)
    if done.returncode != 0:
        raise RuntimeError(f"exit code {done.returncode}: {done.stderr[-300:]}")
    return done.stdout


class Scenario:
    def __init__(self, dev, name, speed):
        self.dev, self.name, self.speed = dev, name, speed
        self.first, self.second = dev.servers.split(",")[0], Asked(dev.port + 1)
        self.registry, self.proxy, self.sql = (
            Http(dev.told["schema registry"]),
            Http(dev.told["REST proxy"]),
            Sql(dev.told["SQL server"]),
        )
        self.admin = Http(dev.metrics[0].removesuffix("/metrics"))

    def create(self, topic, replicas, configs=()):
        """`replicas`: a list for each partition."""
        placed = array([i32(p) + array([i32(n) for n in nodes]) for p, nodes in enumerate(replicas)])
        body = (
            array([text(topic) + i32(-1) + i16(-1) + placed + array([text(k) + text(v) for k, v in configs])])
            + i32(20_000)
            + i8(0)
        )
        with self.second.connect(30) as c:
            r = c.request(CREATE_TOPICS, 2, body)
        r.i32()
        assert r.array(lambda: (r.text(), r.i16(), r.text()))[0][1] == 0, f"{self.name}: topic {topic}"

    def millrace(self, *words, at=None, given=""):
        return run(BINARY, *words, "-b", at or self.dev.servers, given=given)

    def produce(self, at=None):
        return json.loads(self.millrace("produce", "t", "--partition", 0, "--json", at=at, given="1\n"))["delivered"] == 1

    def status(self, at=None):
        nodes = json.loads(self.millrace("cluster", "status", "--json", at=at))["nodes"]
        return [node["state"] for node in nodes] == ["fenced", "alive", "alive"]

    def post_record(self):
        status, answer = self.proxy.post(
            "/topics/t",
            {"records": [{"value": 2, "partition": 0}]},
            timeout=PATIENCE_SECONDS,
            headers={"Content-Type": "application/vnd.kafka.json.v2+json"},
        )
        return status == 200 and answer["offsets"][0]["error_code"] is None

    def register(self, name):
        schema = json.dumps({"type": "record", "name": name, "fields": []})
        return self.registry.post(f"/subjects/{name}/versions", {"schema": schema}, timeout=PATIENCE_SECONDS)[0] == 200

    def pull(self):
        began = time.monotonic()
        return [2] in self.sql.rows("SELECT n FROM s;") and time.monotonic() - began < PATIENCE_SECONDS

    def kcat(self, *words):
        return run("kcat", "-b", self.first, *words, given="3\n", seconds=90)  # it backs off, and may try broker 1 again

    def health(self):
        status, answer = self.admin.get("/health")
        return status, answer["status"]

    def prepare(self):
        self.create("t", [(1, 2, 3), (2, 3, 1), (3, 1, 2)])
        self.create("_schemas", [(1, 2, 3)], [("cleanup.policy", "compact")])
        if self.name == "alone":
            self.create("single", [(1,)])
        self.sql.run("CREATE STREAM s (n INT) WITH (kafka_topic='t', value_format='DELIMITED');")
        assert (self.register("before"), self.post_record(), self.pull()) == (True,) * 3, f"{self.name}: the services work"
        assert self.health() == (200, "ok"), f"{self.name}: /health before"

    def jobs(self):
        """Name -> a function that gives something true. Only our own clients have a time limit."""
        own = {
            "produce": self.produce,
            "cluster status": self.status,
            "consume": lambda: "2" in self.millrace("consume", "t", "--from", "beginning", "--exit-at-end").split(),
            "topic create": lambda: self.millrace("topic", "create", "later", "-r", 2) is not None,
            "cluster features": lambda: "millrace.version" in self.millrace("cluster", "features"),
            "REST proxy": self.post_record,
            "registry": lambda: self.register("after"),
            "SQL pull query": self.pull,
        }
        if self.name == "pause":
            return own, {}
        own |= {
            "produce with only its address": lambda: self.produce(self.first),
            "cluster status with only its address": lambda: self.status(self.first),
        }
        return own, {
            "kcat produces": lambda: self.kcat("-P", "-t", "t", "-p", 0) == "",
            "kcat produces with idempotence": lambda: self.kcat("-P", "-t", "t", "-p", 0, "-X", "enable.idempotence=true") == "",
            "kcat consumes": lambda: "2" in self.kcat("-C", "-t", "t", "-p", 0, "-e").split(),
            "kcat consumes in a group": lambda: self.kcat("-G", "g", "-o", "beginning", "-c", 1, "t") != "",
        }

    def attempt(self, what, job, limited=False):
        began = time.monotonic()
        worked = job()
        seconds = time.monotonic() - began
        assert worked and not (limited and seconds > MOVE_SECONDS_MAX), f"{self.name}: {what} ({seconds:.2f} s)"

    def run(self):
        self.prepare()
        fault, repair = ("pause", "resume") if self.name == "pause" else ("isolate", "heal")
        assert self.dev.run(fault, "1")[0] == 0, f"{self.name}: dev {fault} 1"
        assert poll_until(lambda: all(self.second.leaders(topic).get(0) in (2, 3) for topic in ("t", "_schemas")), 60, 0.05), (
            f"{self.name}: other brokers lead"
        )
        if fault == "isolate":
            assert_becomes(
                self.health, (200 if self.name == "alone" else 503, "no_controller"), f"{self.name}: /health", seconds=15
            )
        own, others = self.jobs()
        with ThreadPoolExecutor(1 if self.speed else len(own)) as pool:
            attempts = [pool.submit(self.attempt, what, job, self.speed and what in own) for what, job in (own | others).items()]
        for attempt in attempts:
            attempt.result()
        assert self.dev.run(repair, "1")[0] == 0, f"{self.name}: dev {repair} 1"
        assert_becomes(self.health, (200, "ok"), f"{self.name}: /health afterwards")


@pytest.mark.parametrize(
    "speed",
    [
        pytest.param(False, id="all_at_once", marks=pytest.mark.faults),
        pytest.param(True, id="timed", marks=[pytest.mark.speed, pytest.mark.alone]),
    ],
)
@pytest.mark.parametrize("name", SCENARIOS)
def test_clients_leave_the_broker(folder, name, speed):
    """With `speed`, one client works at a time, and ours may take MOVE_SECONDS_MAX."""
    dev = Dev(folder, free_port_groups(1)[0])
    assert dev.start(), "three brokers start"
    Scenario(dev, name, speed).run()
