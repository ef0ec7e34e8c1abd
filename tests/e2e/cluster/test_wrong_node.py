"""docs/operating/retention.md: one node with a wrong clock or other defaults makes no node delete anything."""

import json
import time

import pytest

from lib.clusters.cluster_under_test import Cluster, Loopback, Node
from lib.earlier_releases import LAST_WITHOUT_CLOCK_CHECK, earlier_release
from lib.faults.shimmed import WrongClock
from lib.harness import assert_becomes, batch, eventually, poll_until

SETTINGS = [
    "loops=1",
    "log.retention.check.interval.ms=100",
    "log.segment.delete.delay.ms=0",
    "offsets.retention.check.interval.ms=100",
    "log.cleaner.backoff.ms=100",
]
KEEP = ["log.retention.ms=-1"]
BROKER, INVALID_CONFIG = 4, 40


@pytest.fixture
def clock(folder):
    return WrongClock(folder)


def start(folder, clock=None, nodes=3, own=()):
    """Node 1 has the `clock`."""
    cluster = Cluster(folder, Loopback(), nodes, [*SETTINGS, f"offsets.topic.replication.factor={nodes}"])
    for node in cluster.nodes.values():
        node.own = list(own)
        node.spawn(clock.environment if clock and node.number == 1 else None)
    await_serving(*cluster.nodes.values())
    return cluster


def await_serving(*nodes):
    for node in nodes:
        assert poll_until(node.healthy, 60), node.log()[-1500:]


def health(node):
    answer = node.tries(lambda: node.get("/health"))
    return json.loads(answer[1]) if answer else {}


def await_reason(node, text):
    assert poll_until(lambda: text in health(node).get("reason", ""), 30), health(node)


def let_retention_run():
    """Nothing shows a check that deletes nothing. There is one each second, and a new segment first needs a checkpoint."""
    time.sleep(4)


def at_leaders(cluster, topic, ask):
    """The results of `ask(connection, partition)`, which is repeated until the first item, an error code, is 0."""

    def attempt(partition):
        leader = cluster.nodes.get(cluster.placed(topic)[partition][0])
        if leader is None or not leader.runs:
            return None
        with leader.connect() as c:
            answer = ask(c, partition)
        return answer if answer[0] == 0 else None

    answers = [poll_until(lambda: attempt(p), 30) for p in eventually(lambda: cluster.placed(topic), 30)]
    assert answers and all(answers), f"the leaders of {topic} answer"
    return answers


def write(cluster, topic, data):
    at_leaders(cluster, topic, lambda c, p: c.produce(topic, data, p))


def fill(cluster, topic, configs=None, age_days=0):
    """Each broker leads one partition with ten records, and follows the others."""
    brokers = [n for n in cluster.nodes.values() if "broker" in n.roles]
    with brokers[-1].connect() as c:
        assert_becomes(lambda: c.create_topic(topic, len(brokers), len(brokers), configs), 0, "the topic is created")
    write(cluster, topic, batch([b"x"] * 10, keys=[b"k"] * 10, timestamp=int(time.time() - age_days * 86400) * 1000))


def starts(cluster, topic):
    return {answer[2] for answer in at_leaders(cluster, topic, lambda c, p: c.list_offset(topic, -2, p))}


def stored_bytes(node, topic):
    return node.tries(lambda: sum(f.stat().st_size for f in node.directory.glob(f"{topic}-*/*.log")))


def commit_at(node):
    """Returns a group that `node` coordinates, and that has committed offset 7."""
    group = poll_until(lambda: next((g for g in "abcdefgh" if node.coordinator(g) == (0, node.number)), None), 30)
    with node.connect() as c:
        assert c.commit_offset(group, "t", 7) == 0
    return group


def committed(node, group):
    with node.connect() as c:
        return c.committed_offset(group, "t")[1]


@pytest.mark.parametrize("nodes", [1, 2, 3])
def test_clock_jumps_ahead(folder, clock, nodes):
    cluster = start(folder, clock, nodes)
    wrong = cluster.nodes[1]
    fill(cluster, "t")
    fill(cluster, "lagged", {"cleanup.policy": "compact", "min.compaction.lag.ms": "3600000", "max.compaction.lag.ms": "7200000"})
    group = commit_at(wrong)
    clock.set(8)
    let_retention_run()
    assert starts(cluster, "t") == {0}
    assert committed(wrong, group) == 7
    assert "lagged" not in "".join(line for line in wrong.log().splitlines() if "compacted" in line)
    await_reason(wrong, "s ahead of")
    assert health(wrong)["status"] == "deletion_suspended" and "are suspended on this node" in wrong.log()
    assert "Broker 1: deletion suspended\n  the clock of this node is 69" in cluster.tool("cluster", "status")[1]

    clock.set(0)
    assert_becomes(lambda: health(wrong)["status"], "ok", "the clock is trusted again")
    if nodes == 3:
        for other in 2, 3:
            cluster.nodes[other].terminate()
            assert starts(cluster, "t") == {0}, "node 1 has deleted nothing as a follower"
            await_serving(cluster.nodes[other].spawn())
    with wrong.connect(30) as c:
        assert_becomes(lambda: c.alter_config("t", {"retention.ms": "1"}), 0, "the retention is lowered")
    assert_becomes(lambda: {stored_bytes(n, "t") for n in cluster.nodes.values()}, {0}, "retention empties all replicas")


@pytest.mark.parametrize("nodes, days", [(3, 8), (3, -8), (2, 8), (2, -8)])
def test_node_starts_with_a_wrong_clock(folder, clock, nodes, days):
    clock.set(days)
    cluster = start(folder, clock, nodes)
    wrong = cluster.nodes[1]
    fill(cluster, "t", {"message.timestamp.type": "LogAppendTime" if days < 0 else "CreateTime"})
    group = commit_at(wrong)
    let_retention_run()
    reason = health(wrong).get("reason", "")
    clock.set(0)
    assert_becomes(lambda: {health(n)["status"] for n in cluster.nodes.values()}, {"ok"}, "all clocks are trusted")
    let_retention_run()
    assert starts(cluster, "t") == {0}
    assert committed(wrong, group) == 7
    assert ("ahead of" if days > 0 else "behind") in reason


def test_brokers_outnumber_the_clock_of_the_only_controller(folder, clock):
    clock.set(8)
    cluster = Cluster(folder, Loopback(), 1, SETTINGS)
    controller = cluster.nodes.pop(1)
    controller.roles = "controller"
    controller.spawn(clock.environment)
    assert cluster.add(2) and cluster.add(3)
    await_reason(controller, "ahead of the clocks of most other nodes")
    fill(cluster, "t")
    fill(cluster, "old", age_days=30)
    assert_becomes(lambda: starts(cluster, "old"), {10}, "the brokers apply retention")
    assert starts(cluster, "t") == {0}


def test_new_broker_lacks_the_default(folder):
    cluster = start(folder, own=KEEP)
    fill(cluster, "t", age_days=30)
    new = Node(cluster, 4, "broker").spawn()
    assert eventually(lambda: new.healthy() or "604800000 on broker 4" in health(new).get("reason", ""), 30)
    assert not new.healthy(), "the broker waits"
    assert cluster.tool("config", "set", "--broker-default", *KEEP)[0] == 0
    await_serving(new)
    cluster.nodes[4] = new
    assert cluster.tool("partition", "reassign", "t:0=4")[0] == 0
    with new.connect() as c:
        assert c.alter_config("4", {"log.retention.ms": "1"}, kind=BROKER) == INVALID_CONFIG
        assert c.alter_config("", {"log.retention.ms": None}, operation=1, kind=BROKER) == INVALID_CONFIG
    let_retention_run()
    assert starts(cluster, "t") == {0}


@pytest.mark.faults
def test_a_broker_without_a_controller_deletes_nothing(folder):
    """It cannot know whether the settings have changed meanwhile."""
    cluster = Cluster(folder, Loopback(), 1, [*SETTINGS, "broker.session.timeout.ms=1000", "broker.heartbeat.interval.ms=100"])
    controller = cluster.nodes[1].spawn()
    await_serving(controller)
    away = Node(cluster, 2, "broker").spawn()
    await_serving(away)
    cluster.nodes[2] = away
    assert cluster.tool("topic", "create", "old", "keyed", "-p", "1", "-r", "1")[0] == 0
    assert cluster.tool("partition", "reassign", "old:0=2", "keyed:0=2")[0] == 0
    settings = {
        "old": ["retention.ms=5000"],
        "keyed": ["cleanup.policy=compact", "min.compaction.lag.ms=5000", "min.cleanable.dirty.ratio=0"],
    }
    for topic in settings:
        assert cluster.tool("config", "set", "--topic", topic, "segment.ms=1", *settings[topic])[0] == 0
    for _ in range(3):
        for topic in settings:
            write(cluster, topic, batch([b"x"], keys=[b"k"], timestamp=int(time.time() * 1000)))
        time.sleep(0.05)
    sizes = [stored_bytes(away, topic) for topic in settings]
    controller.kill()
    time.sleep(5)  # until retention and compaction are due
    let_retention_run()
    assert [stored_bytes(away, topic) for topic in settings] == sizes
    await_serving(controller.spawn())
    assert eventually(lambda: all(stored_bytes(away, topic) in range(size) for topic, size in zip(settings, sizes)), 30)


def test_default_is_changed_in_all_files(folder):
    cluster = start(folder, own=KEEP)
    fill(cluster, "t", age_days=30)
    for node in cluster.nodes.values():
        node.terminate()
        node.own = []
        node.spawn()
        if node.number == 1:
            await_reason(node, "log.retention.ms is -1 on broker")
            assert stored_bytes(node, "t") > 0
    await_serving(*cluster.nodes.values())
    assert_becomes(lambda: starts(cluster, "t"), {10}, "the new default applies")


@pytest.mark.upgrade
@pytest.mark.timeout(7200)
def test_upgrade_with_different_defaults(folder):
    previous = earlier_release(LAST_WITHOUT_CLOCK_CHECK)
    cluster = Cluster(folder, Loopback(), 3, SETTINGS)
    nodes = cluster.nodes.values()
    for node in nodes:
        node.binary, node.own = previous, KEEP if node.number > 1 else []
        node.spawn()
    await_serving(*nodes)
    for node in nodes:
        node.terminate()
    for node in nodes:
        node.binary = Node.binary
        node.spawn()
    await_serving(*nodes)
    for node in nodes:
        await_reason(node, "log.retention.ms is")
    fill(cluster, "t", age_days=30)
    fill(cluster, "own", {"retention.ms": "1"})
    assert_becomes(lambda: starts(cluster, "own"), {10}, "a topic's own retention applies")
    assert cluster.tool("config", "set", "--broker-default", *KEEP)[0] == 0
    assert_becomes(lambda: {health(n)["status"] for n in nodes}, {"ok"}, "the defaults are equal")
    assert starts(cluster, "t") == {0}
