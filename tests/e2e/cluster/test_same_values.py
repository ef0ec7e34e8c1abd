"""Replicas serve the same values after a long absence, a wrong transaction index or an unreadable sector."""

import itertools
import struct
import time

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from lib.faults.shimmed import EIO
from lib.harness import assert_becomes, batch, batches_of, poll_until

COMPACTED = {"cleanup.policy": "compact"}
CONTROL = 0x20  # in the attributes of a batch
REBUILT = "it is rebuilt from the leader"

pytestmark = pytest.mark.settings(
    "log.cleaner.backoff.ms=100",
    "log.cleaner.delete.retention.ms=300",
    "log.cleaner.min.cleanable.ratio=0.01",
    "log.roll.ms=200",
    "log.retention.check.interval.ms=500",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
)


def committed_records(servers, start=0):
    """[(key, value)] of t-0, as a read_committed consumer gets them."""
    consumer = Consumer(
        {"bootstrap.servers": servers, "group.id": "reader", "enable.partition.eof": True, "enable.auto.commit": False}
    )
    consumer.assign([TopicPartition("t", 0, start)])
    records = []
    try:
        while True:
            message = consumer.poll(30)
            assert message is not None, "the consumer reaches the end"
            if not message.error():
                records.append((message.key(), message.value()))
            elif message.error().code() == KafkaError._PARTITION_EOF:
                return records
    finally:
        consumer.close()


def transactional(servers):
    producer = Producer({"bootstrap.servers": servers, "transactional.id": "x"})
    producer.init_transactions(30)
    return producer


def send(producer, key, value):
    errors = []
    producer.produce("t", value, key, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(30) == 0 and errors == [None]


def transaction(producer, key, value, commit=True):
    producer.begin_transaction()
    send(producer, key, value)
    (producer.commit_transaction if commit else producer.abort_transaction)(30)


def stored(node, partition="t-0"):
    """The batches in the node's segments. Compaction may rename a segment meanwhile."""
    while True:
        try:
            segments = sorted((node.directory / partition).glob("*.log"))
            return [batch for segment in segments for batch in batches_of(segment.read_bytes(), check_crc=False)]
        except FileNotFoundError:
            continue


def lead(cluster, number, topic="t"):
    assert cluster.wait_full(topic)
    order = ",".join(map(str, [number, *(n for n in cluster.nodes if n != number)]))
    assert cluster.tool("partition", "reassign", f"{topic}:0={order}")[0] == 0

    def elect():
        cluster.tool("partition", "elect", "--preferred", topic)
        return cluster.nodes[number].leaders(topic).get(0)

    assert_becomes(elect, number, f"broker {number} leads {topic}")


def write_until_removed(write, nodes, is_needless, partition="t-0"):
    def left():
        write()
        return sum(is_needless(b) for node in nodes for b in stored(node, partition))

    assert_becomes(left, 0, "compaction removes the batches")


@pytest.mark.parametrize(
    "meanwhile",
    ["nothing", *(pytest.param(m, marks=pytest.mark.long_cluster) for m in ("restart", "lost horizon", "other policy"))],
)
def test_a_returning_replica_serves_no_deleted_or_aborted_value(cluster, meanwhile):
    assert cluster.create("t", 1, config=COMPACTED) is None
    others, absent = [cluster.nodes[1], cluster.nodes[2]], cluster.nodes[3]
    plain, producer = Producer({"bootstrap.servers": cluster.servers}), transactional(cluster.servers)
    send(plain, b"deleted", b"old")
    send(plain, b"kept", b"good")
    producer.begin_transaction()
    send(producer, b"kept", b"aborted")
    assert absent.terminate() == 0
    producer.abort_transaction(30)
    transaction(producer, b"next", b"committed")
    send(plain, b"deleted", None)
    write_until_removed(
        lambda: send(plain, b"other", b"x"), others, lambda b: b"deleted" in b["records"] or (b["base"], b["count"]) == (3, 1)
    )
    if meanwhile == "other policy":
        with others[0].connect() as c:
            assert c.alter_config("t", {"cleanup.policy": "delete"}) == 0
    if meanwhile != "nothing":
        for node in others:
            node.terminate(60) if meanwhile == "lost horizon" else node.kill()
        for node in others:
            if meanwhile == "lost horizon":  # as if an earlier release had compacted the log
                for file in node.directory.glob("t-0/compacted-*"):
                    file.unlink()
            node.spawn()
    absent.spawn()
    assert cluster.ready(60)
    lead(cluster, 3)
    assert dict(committed_records(cluster.servers)) == {b"kept": b"good", b"next": b"committed", b"other": b"x"}
    assert REBUILT in absent.log() and not any(REBUILT in node.log() for node in others)


def miss_a_tombstone(cluster, before_it=lambda producer: None):
    """Broker 3 is stopped with the keys `deleted` and `kept`. Returns the producer."""
    assert cluster.create("t", 1, config=COMPACTED | {"min.cleanable.dirty.ratio": "0"}) is None
    producer = Producer({"bootstrap.servers": cluster.servers})
    send(producer, b"deleted", b"old")
    send(producer, b"kept", b"good")
    assert cluster.nodes[3].terminate() == 0
    before_it(producer)
    send(producer, b"deleted", None)
    write_until_removed(
        lambda: send(producer, b"other", b"x"), [cluster.nodes[1], cluster.nodes[2]], lambda b: b"deleted" in b["records"]
    )
    return producer


def returns_without_the_deleted_key(cluster):
    cluster.nodes[3].spawn()
    assert cluster.ready(60)
    lead(cluster, 3)
    assert {b"deleted", b"kept"} & set(dict(committed_records(cluster.servers))) == {b"kept"}


@pytest.mark.faults
def test_a_rebuild_keeps_the_old_records_until_it_is_done(cluster):
    miss_a_tombstone(cluster)
    node = cluster.nodes[3]
    node.own = ["log.retention.check.interval.ms=3600000"]  # the copy is deleted with the next check
    returns_without_the_deleted_key(cluster)
    assert len(stored(node, "t-0.outdated0.stray")) == 2
    node.kill()
    node.own = []
    node.spawn()
    assert_becomes(lambda: list(node.directory.glob("t-0.*.stray")), [], "the copy is deleted")


@pytest.mark.faults
def test_gaps_of_unknown_origin_count_as_removed_tombstones(cluster):
    producer = miss_a_tombstone(cluster)
    others = [cluster.nodes[1], cluster.nodes[2]]
    for node in others:
        node.kill()
    for node in others:  # as if an earlier release had just copied the log
        for file in [*node.directory.glob("t-0/compacted-*"), *node.directory.glob("cleaner-offset-checkpoint*")]:
            file.unlink()
        node.spawn()
    send(producer, b"other", b"replaced")
    write_until_removed(lambda: send(producer, b"other", b"x"), others, lambda b: b"replaced" in b["records"])
    returns_without_the_deleted_key(cluster)


def test_a_deleted_group_does_not_return_with_a_replica(cluster):
    offsets = "__consumer_offsets"
    first, absent = cluster.nodes[1], cluster.nodes[3]
    assert cluster.create("t", 1) is None
    assert_becomes(lambda: first.coordinator("doomed")[0], 0, "the group has a coordinator")
    lead(cluster, 1, offsets)
    with first.connect() as c:
        assert c.commit_offset("doomed", "t", 7) == 0
        assert absent.terminate() == 0
        cluster.admin.delete_consumer_groups(["doomed"], request_timeout=30)["doomed"].result()
        numbers = itertools.count()
        write_until_removed(
            lambda: c.commit_offset("other", "t", next(numbers)), [first], lambda b: b"doomed" in b["records"], f"{offsets}-0"
        )
    absent.spawn()
    assert cluster.ready(60)
    lead(cluster, 3, offsets)
    with absent.connect() as c:
        assert c.committed_offset("doomed", "t")[:2] == (0, -1)


def test_the_last_marker_of_a_producer_keeps_its_record(broker):
    servers = f"127.0.0.1:{broker.port}"
    with broker.connect() as c:
        assert c.create_topic("t", configs=COMPACTED) == 0
    producer, plain = transactional(servers), Producer({"bootstrap.servers": servers})
    producer.begin_transaction()
    send(producer, b"key", b"aborted")
    transactional(servers)  # fences the producer with a marker of a new epoch
    for _ in range(3):  # the record goes, the marker gets its delete horizon, and that passes
        send(plain, b"deleted", None)
        write_until_removed(lambda: send(plain, b"key", b"x"), [broker], lambda b: b"deleted" in b["records"])
    assert [b["count"] for b in stored(broker) if b["attributes"] & CONTROL] == [1]


INDEX_DAMAGES = {
    "lost": lambda index: None,
    "last entry lost": lambda index: index[:-34],
    "other producer": lambda index: index[:9] + bytes([index[9] ^ 1]) + index[10:],
    "earlier start": lambda index: index[:10] + struct.pack(">q", 0) + index[18:],
    "later marker": lambda index: index[:-16] + struct.pack(">q", 1000) + index[-8:],
}


@pytest.mark.parametrize("damage", INDEX_DAMAGES)
def test_a_wrong_transaction_index_is_rebuilt(broker, damage):
    servers = f"127.0.0.1:{broker.port}"
    with broker.connect() as c:
        assert c.create_topic("t", configs={"segment.ms": "3600000"}) == 0
    producer = transactional(servers)
    for i in range(5):
        transaction(producer, b"k", b"%d" % i, commit=i % 2 == 0)
    expected = [(b"k", b"0"), (b"k", b"2"), (b"k", b"4")]
    assert_becomes(lambda: committed_records(servers), expected, "all transactions have ended")
    assert broker.stop() == 0
    [file] = broker.directory.glob("t-0/*.txnindex")
    right = file.read_bytes()
    wrong = INDEX_DAMAGES[damage](right)
    file.unlink() if wrong is None else file.write_bytes(wrong)
    broker.start()
    assert committed_records(servers) == expected
    assert file.read_bytes() == right


@pytest.mark.parametrize(
    ("when", "file"),
    [
        ("while serving", f"{0:020}.log"),
        ("after a kill", "0"),
        pytest.param("after a stop", "0", marks=pytest.mark.long_cluster),
        pytest.param("after a kill", "partition.metadata", marks=pytest.mark.long_cluster),
        pytest.param("after a stop", "leader-epoch-checkpoint", marks=pytest.mark.long_cluster),
    ],
)
def test_an_unreadable_sector_costs_only_its_replica(cluster, shim, when, file):
    node = cluster.nodes[3]
    assert cluster.create("t", 1) is None and cluster.create("neighbour", 1) is None
    lead(cluster, 1)
    with cluster.nodes[1].connect() as c:
        for i in range(3):
            assert c.produce("t", batch([b"%d" % i]))[0] == 0
            time.sleep(0.3)  # each record gets its own segment
    node.kill() if when == "after a kill" else node.terminate()
    # The rules are renamed with the damaged directory, because the files of the new copy have other sectors.
    rules, rule = node.directory / "t-0/rules", f"read {node.directory}/t-0/{file} 1 1000000 error {EIO}\n"
    rules.write_text("" if when == "while serving" else rule)
    node.spawn(environment={"LD_PRELOAD": str(shim), "DISK_SHIM": str(rules)})
    if when == "while serving":
        assert cluster.ready(60)
        lead(cluster, 3)
        rules.write_text(rule)
        with node.connect() as c:
            assert c.fetch("t", 0)["error"] != 0
    assert poll_until(lambda: list(node.directory.glob("t-0.*.stray")) or not node.runs, 30) and node.runs
    assert cluster.ready(60) and cluster.wait_full("neighbour")
    lead(cluster, 3)
    assert [value for _, value in committed_records(cluster.servers)] == [b"0", b"1", b"2"]
    assert not list(node.directory.glob("neighbour-0.*"))
