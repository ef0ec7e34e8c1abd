"""What tools ask of group coordinators and of what stands around them, with the answers of Apache Kafka 4.3.1: offsets go
with their topic, the group "", authorized operations, settings of groups, the producers of a partition.
"""

import pytest

from lib.harness import batch, eventually, poll_until
from lib.protocol.flexible import OFFSETS, OFFSETS_PARTITIONS, Asker

TOPIC, GROUP = 2, 32
NOT_ASKED = -(2**31)

pytestmark = pytest.mark.settings(
    f"offsets.topic.num.partitions={OFFSETS_PARTITIONS}",
    "offsets.topic.replication.factor=1",
    "min.insync.replicas=1",
    "group.initial.rebalance.delay.ms=0",
    "auto.create.topics.enable=false",
)


@pytest.fixture
def kept(broker):
    """The topic "kept", with an offset of the group g0."""
    with Asker(broker.port) as c:
        assert c.create_topic("kept", 3) == 0 and c.commit("g0", "kept", 100) == 0


def test_offsets_go_with_their_topic(broker):
    versions = [(2, -1), (2, 3_600_000), (3, 3_600_000), (4, 3_600_000), (4, 2**63 - 1), (5, -1), (7, -1)]
    with Asker(broker.port) as c:
        for topic in ("t", "kept"):
            assert c.create_topic(topic, 3) == 0, f"topic {topic}"
        for i, (version, retention) in enumerate(versions):
            for topic in ("t", "kept"):
                assert c.commit(f"g{i}", topic, 100, version, retention, partitions=3) == 0, (
                    f"OffsetCommit {version}, kept for {retention} ms, {topic}"
                )
        groups = [f"g{i}" for i in range(len(versions))]
        assert [c.committed(g, "t") for g in groups] == [100] * len(groups), "all can be read"
        assert c.delete_topic("t") == 0, "deleted"
        assert c.create_topic("t", 3) == 0, "recreated"
        assert [c.committed(g, "t") for g in groups] == [-1] * len(groups), "it is read from its beginning"
        assert [c.all_committed(g) for g in groups] == [{"kept": 100}] * len(groups), "also by who does not name it"

        def left():
            return [key for key, value in c.stored_offsets().items() if key[1] == "t" and value is not None]

        assert poll_until(lambda: not left(), 5, 0.1), f"exporters read tombstones: {left()}"
        assert all(c.stored_offsets()[g, "kept", p] is not None for g in groups for p in range(3)), (
            "and nothing of the other topic"
        )
        assert c.commit("g1", "t", 5, 2, 3_600_000) == 0, "a commit for the new one"
        assert c.committed("g1", "t") == 5, "is kept"


def test_unseen_deletion(broker, kept):
    """The coordinator is killed before it can write any tombstone."""
    with Asker(broker.port) as c:
        assert c.create_topic("short") == 0, "a topic"
        assert c.commit("late", "short", 9, 2, 3_600_000) == 0, "a commit"
        c.delete_topic("short")
    broker.kill()
    broker.start()
    with Asker(broker.port) as c:
        c.committed("late", "kept")  # waits for the coordinator
        assert eventually(lambda: c.stored_offsets()["late", "short", 0] is None, 5, 0.1), "its offset goes at the next start"


def test_the_group_without_a_name(broker, kept):
    with Asker(broker.port) as c:
        assert c.find_coordinator("") == 0, "FindCoordinator"
        assert c.commit("", "kept", 3) == 0, "OffsetCommit"
        assert c.committed("", "kept") == 3, "OffsetFetch"
        assert c.describe_group("") == (0, "Empty", NOT_ASKED), "DescribeGroups"
        assert ("", "") in c.groups(), "ListGroups"
        assert c.delete_group("") == 0, "DeleteGroups"
        assert c.committed("", "kept") == -1, "nothing is left"


def test_authorized_operations(broker, kept):
    with Asker(broker.port) as c:
        assert c.metadata_operations(["kept"], 1, 1) == ([3576], 8096), "Metadata"
        assert c.metadata_operations(["kept"], 0, 0) == ([NOT_ASKED], NOT_ASKED), "Metadata that was not asked"
        assert c.metadata_operations(["kept"], 1, 0) == ([NOT_ASKED], 8096), "Metadata, of the cluster alone"
        assert c.cluster_operations(1) == 8096, "DescribeCluster"
        assert c.cluster_operations(0) == NOT_ASKED, "DescribeCluster that was not asked"
        assert c.partitions_operations("kept") == 3576, "DescribeTopicPartitions"
        assert c.describe_group("g0", 1) == (0, "Empty", 3400), "DescribeGroups"
        assert c.describe_group("nobody", 1) == (0, "Dead", 3400), "DescribeGroups, nobody's"


def test_group_settings(broker):
    session, heartbeat = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"
    with Asker(broker.port) as c:
        assert c.configs(GROUP, "g", [session]) == (0, {session: ("45000", 5)}), "the default"
        assert c.alter_config("g", {session: "50000"}, kind=GROUP) == 0, "set"
        assert c.configs(GROUP, "g")[1][session] == ("50000", 8), "read"
        assert c.configs(GROUP, "h")[1][session] == ("45000", 5), "of another group"
        assert c.config_resources([GROUP]) == (0, [("g", GROUP)]), "listed"
        assert ("g", GROUP) in c.config_resources([])[1], "listed among all"
        for what, values in {
            "too small": {session: "10000"},
            "too large": {session: "70000"},
            "no number": {session: "x"},
            "another too small": {heartbeat: "1000"},
            "no such key": {"nope": "1"},
        }.items():
            assert c.alter_config("g", values, kind=GROUP) == 40, what
            assert c.replace_configs(GROUP, "g", values) == 40, f"{what}, AlterConfigs"
        assert c.alter_config("", {session: "50000"}, kind=GROUP) == 42, "no name"
        assert c.configs(GROUP, "")[0] == 42, "no name, read"
        assert c.configs(GROUP, "g")[1][session] == ("50000", 8), "nothing changed"
        assert c.replace_configs(GROUP, "g", {heartbeat: "6000"}) == 0, "replaced"
        assert c.configs(GROUP, "g")[1][session] == ("45000", 5), "the other one is gone"
        broker.stop()
        broker.start()
    with Asker(broker.port) as c:
        assert c.configs(GROUP, "g")[1][heartbeat] == ("6000", 8), "after a restart"
        assert c.alter_config("g", {heartbeat: None}, operation=1, kind=GROUP) == 0, "taken back"
        assert c.config_resources([GROUP]) == (0, []), "nothing is listed"


def test_larger_messages(broker):
    """The limit of a commit is that of the offsets topic, also of groups that are served already."""
    with Asker(broker.port) as c:
        assert c.create_topic("wide", 300) == 0, "a topic of 300 partitions"
        commit = lambda: c.commit("large", "wide", 1, partitions=300, metadata="m" * 4000)  # noqa: E731
        assert commit() == 28, "1.2 MB are too much"
        assert c.alter_config(OFFSETS, {"max.message.bytes": "2000000"}, kind=TOPIC) == 0, "the topic takes more"
        assert commit() == 0, "so does the group"
        assert c.alter_config(OFFSETS, {"max.message.bytes": None}, operation=1, kind=TOPIC) == 0, "as before"
        assert commit() == 28, "so is the group"
        assert c.alter_config("", {"message.max.bytes": "2000000"}, kind=4) == 0, "the brokers take more"
        assert commit() == 0, "so does the group"
        # Its tombstones are as many.
        assert c.delete_group("large") == 0, "the group is deleted"


def test_describe_producers(broker):
    with Asker(broker.port) as c:
        assert c.create_topic("p", 2) == 0, "a topic"
        found = []
        for _ in range(2):
            error, number, epoch = c.init_producer()
            assert error == 0, "a producer"
            for sequence in (0, 2):
                assert c.produce("p", batch([b"x"] * 2, producer=(number, epoch, sequence)))[0] == 0, "a batch"
            found.append((number, epoch, 3, -1, -1))
        c.produce("p", batch([b"y"]))  # by nobody in particular
        expected = [(0, 0, sorted(found)), (1, 0, []), (7, 3, [])]
        assert c.producers("p", [0, 1, 7]) == expected, "both are there"
        assert c.producers("p", [0, 0]) == expected[:1], "asked twice, told once"
        assert c.producers("nope", [0]) == [(0, 3, [])], "a topic that there is not"
        broker.stop()
        broker.start()
    with Asker(broker.port) as c:
        assert c.producers("p", [0, 1, 7]) == expected, "after a restart"
