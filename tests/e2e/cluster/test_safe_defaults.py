"""What a cluster does when nobody has set anything."""

import concurrent.futures

import pytest

from lib.clusters.cluster_under_test import Cluster, Loopback, Node
from lib.harness import assert_becomes, batch, eventually
from lib.protocol.messages import ask, errors


class PlainNode(Node):
    @property
    def settings(self):
        return [line for line in super().settings if not line.startswith("default.replication.factor")]


@pytest.fixture
def plain(folder):
    """Three voters that have not started."""
    cluster = Cluster(folder, Loopback())
    for node in cluster.nodes.values():
        node.__class__ = PlainNode
    yield cluster
    cluster.stop()


def run(cluster, *numbers):
    for number in numbers:
        cluster.nodes[number].spawn()
    eventually(lambda: all(cluster.nodes[number].healthy() for number in numbers), 60)


def in_sync(cluster, topic):
    return [sorted(isr) for _, _, isr in cluster.placed(topic).values()]


def test_topics_get_three_replicas_also_if_the_third_broker_comes_late(plain):
    plain.voters = plain.voters.rpartition(",")[0]
    plain.nodes[3] = PlainNode(plain, 3, "broker")
    run(plain, 1, 2)
    assert plain.tool("topic", "create", "early")[0] == 0
    assert_becomes(lambda: in_sync(plain, "early"), [[1, 2]], "one replica on each broker")
    assert plain.tool("topic", "create", "single", "--replication-factor", "1")[0] == 0
    run(plain, 3)
    assert plain.tool("topic", "create", "late")[0] == 0
    for topic in "early", "late":
        assert_becomes(lambda topic=topic: in_sync(plain, topic), [[1, 2, 3]], topic)
    assert len(in_sync(plain, "single")[0]) == 1


def test_a_topic_that_was_deleted_during_a_stop_leaves_the_disk(plain):
    run(plain, 1, 2, 3)
    node = plain.nodes[next(n for n in plain.nodes if n != plain.nodes[1].metadata()["controller"])]
    others = [other for other in plain.nodes.values() if other is not node]
    for topic in "gone", "again":
        assert plain.tool("topic", "create", topic)[0] == 0
        leader = plain.nodes[eventually(lambda topic=topic: plain.placed(topic))[0][0]]
        eventually(lambda topic=topic, leader=leader: leader.connect().produce(topic, batch([b"forget me"]))[0] == 0)
    assert node.terminate() == 0
    assert plain.tool("topic", "delete", "gone", "again", "--yes")[0] == 0
    assert plain.tool("topic", "create", "again")[0] == 0
    # So many large entries that the others keep a snapshot, and drop the entries that the node lacks.
    with others[0].connect(30) as c:
        for number in range(1100):
            c.alter_config("", {"filler": f"{number:30000}"}, kind=4)
        for number in range(20):
            c.alter_config("", {f"filler.{n}": f"{number:30000}" for n in range(20)}, kind=4)
    run(plain, node.number)

    def holders():
        return [path for path in node.directory.glob("*/*.log") if b"forget me" in path.read_bytes()]

    assert_becomes(holders, [], "no segment has the records")
    assert node.terminate() == 0
    assert (node.directory / ".kafka_cleanshutdown").exists()


def test_a_change_that_is_repeated_is_reported_as_made(plain):
    run(plain, 1, 2, 3)
    names = [f"t{number}" for number in range(60)]
    controller = plain.nodes[plain.nodes[1].metadata()["controller"]]
    other = next(node for node in plain.nodes.values() if node is not controller)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        request = {"TimeoutMs": 60_000, "Topics": [{"Name": n, "NumPartitions": 1, "ReplicationFactor": 3} for n in names]}
        # The controller answers only when every broker has the change. Meanwhile it is stopped, too.
        third = next(node for node in plain.nodes.values() if node not in (controller, other))
        third.pause()
        answer = pool.submit(ask, other.connect(90), "CreateTopics", 7, **request)
        eventually(lambda: len(other.metadata()["topics"]) == len(names))
        controller.kill()
        third.resume()
        assert not errors(answer.result())
