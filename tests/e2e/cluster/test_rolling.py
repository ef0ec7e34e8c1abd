"""Applications in several languages work on a cluster, all at once, while its brokers come and go: each is an idempotent producer
(acks=all) and a group of two consumers, with the defaults of its library (tests/zoo, "Steady clients"). No error may reach the
application; its history is judged by `millrace verify history`: nothing lost, nothing twice, everything in order.

  rolling   all brokers restarted one after the other (SIGTERM), each when all replicas are in sync again
  term      a broker that leads is stopped, twice the one that leads the metadata log: how long a producer waits
  replace   a broker is killed, comes back with an empty disk, and is given its vote back
  many      a rolling restart while a topic with 5,000 partitions, each on all brokers, is written and read

Each broker gets a network namespace of its own where that is allowed, else ports on loopback.
"""

import time

import pytest

from lib.clients.recorded_clients import Scene, figures, load
from lib.clients.steady_clients import CLIENTS, Applications
from lib.harness import eventually, poll_until

STOP_SECONDS_MAX = 5
FOUR_CLIENTS = ["java-4", "confluent", "franz-go", "kafkajs"]
CALM_SECONDS = 2  # between two restarts, after all are in sync

pytestmark = pytest.mark.timeout(900)


@pytest.fixture
def network(separate_hosts):
    return separate_hosts


def settle(cluster, applications, what, seconds=60):
    topics = [a.topic for a in applications.all] + ["__consumer_offsets"]
    in_sync = poll_until(lambda: all(cluster.full(t) for t in topics), seconds, 0.2)
    assert in_sync, f"{what}: all replicas are in sync: {[cluster.placed(t) for t in topics]}"


def restart(cluster, node, applications, what):
    began = time.monotonic()
    assert node.terminate(40) == 0, f"{what}: the exit code of broker {node.number}"
    ended = time.monotonic()
    node.spawn()
    settle(cluster, applications, what)
    print(
        f"# {what}: broker {node.number} ended in {ended - began:.2f} s, all in sync after {time.monotonic() - began:.1f} s; {load()}",
        flush=True,
    )


@pytest.mark.parametrize(
    ("clients", "calm"),
    [
        pytest.param(FOUR_CLIENTS, 1, id="four_clients", marks=[pytest.mark.zoo, pytest.mark.clients(*FOUR_CLIENTS)]),
        pytest.param(
            list(CLIENTS), CALM_SECONDS, id="all_clients", marks=[pytest.mark.long_cluster, pytest.mark.clients(*CLIENTS)]
        ),
    ],
)
def test_rolling_restart(cluster, clients, calm):
    with Applications(cluster, clients, "rolling") as applications:
        settle(cluster, applications, "rolling: before")
        for node in list(cluster.nodes.values()):
            time.sleep(calm)
            restart(cluster, node, applications, "rolling")
        time.sleep(calm)


@pytest.mark.long_cluster
@pytest.mark.clients(*CLIENTS)
def test_term(cluster):
    gaps = []
    with Applications(cluster, CLIENTS, "term") as applications, Scene(cluster, "term", pause=0.004) as s:
        for i in range(4):
            settle(cluster, applications, "term")
            s.settle(f"round {i}")
            time.sleep(CALM_SECONDS)
            leader = cluster.controller() if i % 2 else cluster.leader(s.topic, i % s.partitions)
            led, at = s.led_by(leader), time.monotonic()
            assert cluster.nodes[leader].terminate(40) == 0, "term: the exit code"
            time.sleep(2)
            gaps.append(s.gap(led or range(s.partitions), at, 5))
            print(f"# term: broker {leader}, partitions {led}: gap {gaps[-1]:.3f} s; {load()}", flush=True)
            cluster.nodes[leader].spawn()
        s.settle("at the end")
    figures("gap after SIGTERM", gaps)


@pytest.mark.speed
@pytest.mark.alone
@pytest.mark.timeout(3600)
@pytest.mark.clients("java-4", "franz-go")
def test_many_partitions(cluster):
    stops, count = [], 5000
    # Java's client has all partitions of a broker in one request, and fetch sessions. librdkafka has neither.
    with (
        Applications(cluster, ["java-4"], "large", count, 300) as large,
        Applications(cluster, ["confluent", "franz-go"], "many") as others,
    ):
        for node in list(cluster.nodes.values()):
            settle(cluster, large, "many", 300)
            settle(cluster, others, "many")
            since, logs = time.time(), list(node.directory.glob(f"{large.all[0].topic}-*/*.log"))
            assert len(logs) >= count and poll_until(lambda: all(log.stat().st_mtime > since for log in logs), 120, 0.5), (
                f"many: all logs of broker {node.number} get new records"
            )
            began = time.monotonic()
            assert node.terminate(120) == 0, f"many: the exit code of broker {node.number}"
            stops.append(time.monotonic() - began)
            print(f"# many: broker {node.number} ended in {stops[-1]:.2f} s; {load()}; {node.log().splitlines()[-2]}", flush=True)
            node.spawn()
            assert poll_until(node.healthy, 300, 0.1), f"many: broker {node.number} serves again"
        settle(cluster, large, "many: at the end", 300)
    figures(f"stop with {count} partitions", stops, None, STOP_SECONDS_MAX, judged=True)


@pytest.mark.long_cluster
@pytest.mark.clients(*CLIENTS)
def test_replace(cluster):
    with Applications(cluster, CLIENTS, "replace") as applications:
        settle(cluster, applications, "replace: before")
        time.sleep(CALM_SECONDS)
        lost = next(n for n in cluster.nodes if n != cluster.controller())
        node, began = cluster.nodes[lost], time.monotonic()
        node.lose_disk()
        time.sleep(2)
        node.spawn()
        assert eventually(node.healthy, 60, 0.1), "replace: it serves with an empty disk"
        settle(cluster, applications, "replace: filled up", 120)
        print(f"# replace: broker {lost} in every ISR again after {time.monotonic() - began:.1f} s", flush=True)
        code, said, why = cluster.tool("cluster", "replace", str(lost), "--json", "--timeout", "60")
        assert (code, why) == (0, ""), "replace: its vote is given back"
        time.sleep(CALM_SECONDS)
