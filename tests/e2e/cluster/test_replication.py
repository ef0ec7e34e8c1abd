"""Three brokers, a topic with three replicas: the leader is killed with SIGKILL every few seconds while idempotent producers
(acks=all) work, and what is left is counted.

- each acknowledged record is there, at the offset that the acknowledgement named;
- a partition's records of one producer are there in the order of sending, none missing, none twice;
- every broker that comes back is in every ISR again;
- a replica whose disk changed a bit is copied from the others, found at a start or while it serves;
- with two of three brokers gone acks=all is refused or waits, it is never acknowledged.
"""

import contextlib
import shutil
import time

import pytest
from confluent_kafka import Producer

from lib.clients.disk_client import delete_topic
from lib.clients.numbered_records import PARTITIONS, QUICK, TOPIC, Writer, judge, read_all
from lib.clusters.nodes import Grown
from lib.harness import batch, eventually, free_ports, poll_until
from lib.pipelines.connect import produce

EVERY_SECONDS = 5  # from kill to kill

# A quick scrub: damage is found within a second or two.
QUICK_SCRUB = ["log.scrub.bytes.per.second=52428800", "log.scrub.interval.ms=1000"]
pytestmark = pytest.mark.settings(*QUICK_SCRUB)


def damaged_replica(cluster):
    """A bit flips in what a follower has synced, while it is down: it rebuilds the partition and keeps what was there."""
    writer = Producer({"bootstrap.servers": cluster.servers, "acks": "all", **QUICK})
    for i in range(200):
        writer.produce(TOPIC, b"damage:%d:" % i + b"x" * 200, partition=0)
    assert writer.flush(20) == 0, "records are written"
    time.sleep(1)  # the commit file is at most 50 ms behind
    leader = cluster.partitions(TOPIC)[0].leader
    node = next(n for number, n in cluster.nodes.items() if number != leader)
    node.kill()
    for journal in node.directory.glob("record-journal-*"):  # it would mend the damage
        journal.unlink()
    partition = node.directory / f"{TOPIC}-0"
    segment = max(partition.glob("*.log"))
    size = segment.stat().st_size
    with segment.open("r+b") as f:
        f.seek(size - 100)
        byte = f.read(1)
        f.seek(size - 100)
        f.write(bytes([byte[0] ^ 4]))
    said = node.log_path.stat().st_size

    def log():
        return node.log_path.read_bytes()[said:].decode(errors="replace")

    node.spawn()
    assert poll_until(lambda: "damaged and is rebuilt" in log(), 40, 0.2), f"what was damaged is rebuilt: {log()[-2000:]}"
    assert "the partition is offline" in log() and str(partition) in log(), f"the damage was named: {log()[-2000:]}"
    assert cluster.wait_full(TOPIC, 40), "it is in every ISR again"
    kept = list(partition.parent.glob(f"{TOPIC}-0.*.stray"))
    assert len(kept) == 1, "what was there is kept"


def flip(node, topic):
    """One bit in the oldest segment, which is closed; how much the node has said before."""
    segment = node.segments(topic)[0]
    with segment.open("r+b") as f:
        f.seek(100_000)
        byte = f.read(1)
        f.seek(100_000)
        f.write(bytes([byte[0] ^ 4]))
    return node.log_path.stat().st_size


def said(node, since):
    return node.log_path.read_bytes()[since:].decode(errors="replace")


@pytest.mark.parametrize("damaged", [1, 2], ids=["on_the_founder", "on_the_other_node"])
def test_damage_is_repaired_in_a_cluster_that_has_grown_from_one_node(folder, damaged):
    """The founder has not been restarted since it was alone, when it needed no heartbeats."""
    ports = free_ports(2)
    nodes = {1: Grown(folder, 1, ports[0]), 2: Grown(folder, 2, ports[1], ports[0])}
    with contextlib.ExitStack() as stack:
        for node in nodes.values():
            node.settings += QUICK_SCRUB
            stack.callback(node.kill)
            node.start()
        with nodes[1].connect() as c:
            c.create_topic("t", 1, 2, {"segment.bytes": str(1 << 20)})
        producer = Producer({"bootstrap.servers": f"127.0.0.1:{ports[0]}", "acks": "all", "batch.size": 20_000, **QUICK})
        for _ in range(500):
            producer.produce("t", b"x" * 5_000)
        assert producer.flush(30) == 0
        node = nodes[damaged]
        assert eventually(lambda: len(node.segments("t")) > 1), "a segment is closed"
        since = flip(node, "t")
        assert poll_until(lambda: "damaged and is rebuilt" in said(node, since), 30, 0.2), said(node, since)[-2000:]


@pytest.mark.faults
@pytest.mark.parametrize("deleted", ["partition_on_the_leader", "files_on_a_follower", "data_directory"])
def test_a_broker_stops_when_its_files_are_deleted_and_the_others_take_over(cluster, deleted):
    topic = cluster.next_topic("deleted")
    assert cluster.create(topic, 1, config={"segment.bytes": str(1 << 20)}) is None
    producer = Producer({"bootstrap.servers": cluster.servers, "enable.idempotence": True, "batch.size": 20_000, **QUICK})
    failures = []

    def write(numbers):
        for number in numbers:
            producer.produce(topic, f"w:{number}:{'x' * 5_000}", on_delivery=lambda error, _: error and failures.append(error))
        assert producer.flush(60) == 0 and not failures, failures

    write(range(100))
    leader = cluster.partitions(topic)[0].leader
    node = cluster.nodes[leader % 3 + 1 if deleted == "files_on_a_follower" else leader]
    since = node.log_path.stat().st_size
    if deleted == "files_on_a_follower":
        for file in (node.directory / f"{topic}-0").iterdir():
            file.unlink()
    else:
        gone = node.directory if deleted == "data_directory" else node.directory / f"{topic}-0"
        shutil.rmtree(gone.rename(node.log_path.with_name(deleted)))  # renamed first, because the broker keeps writing
    if deleted == "data_directory":
        assert node.process.wait(30) == 5, "the broker stops, although no write has failed"
    write(range(100, 600))
    assert node.process.wait(30) == 5
    assert "is offline" in said(node, since)
    assert "stopped, because every data directory has failed" in said(node, since)
    if deleted != "data_directory":
        node.spawn()
        assert cluster.wait_full(topic, 40), said(node, since)[-2000:]
    found, _, _ = read_all(cluster.servers, topic, topic, 1)
    assert [number for _, _, number in found[0]] == list(range(600))


@pytest.mark.faults
@pytest.mark.parametrize(
    "config", [{}, {"cleanup.policy": "compact"}, {"cleanup.policy": "compact", "max.compaction.lag.ms": "8000"}], ids=str
)
@pytest.mark.settings("log.cleaner.backoff.ms=200")
def test_a_replica_is_rebuilt_when_its_deleted_segment_ends(cluster, config):
    """An append ends it, or the cleaner. After a later start, the loss could pass for a gap that compaction has left."""
    topic = cluster.next_topic("deleted")
    assert cluster.create(topic, 1, config={"segment.bytes": str(1 << 20), **config}) is None
    records = [{"key": str(number), "value": "x" * 5_000} for number in range(300)]
    produce(cluster.servers, topic, records[:150])
    node = cluster.nodes[cluster.partitions(topic)[0].leader % 3 + 1]
    since = node.log_path.stat().st_size
    node.segments(topic)[-1].unlink()
    if "max.compaction.lag.ms" in config:
        assert eventually(lambda: "damaged and is rebuilt" in said(node, since), 30)
    produce(cluster.servers, topic, records[150:])
    assert eventually(lambda: "damaged and is rebuilt" in said(node, since), 30)
    assert "was deleted while it was in use" in said(node, since)
    assert cluster.wait_full(topic, 40), said(node, since)[-2000:]
    assert node.segment_bytes(topic) > 300 * 5_000


def test_a_directory_without_a_topic_id_is_not_given_to_a_later_topic(broker):
    """A deleted topic leaves such a directory if the file was lost, and a full disk has refused the rename."""
    with broker.connect() as c:
        c.create_topic("old")
        c.produce("old", batch([b"deleted"]))
    broker.stop()
    shutil.copytree(broker.directory / "old-0", broker.directory / "t-0", ignore=shutil.ignore_patterns("partition.metadata"))
    broker.start()
    with broker.connect() as c:
        c.create_topic("t")
        assert c.list_offset("t", -1)[2] == 0
    assert list(broker.directory.glob("t-0.*.stray/*.log"))


def test_a_recreated_topic_keeps_its_directory_without_a_topic_id(broker):
    """The checkpoints still list the deleted topic, and the new one has never been synced."""
    unsynced = {"durability": "replicated"}
    with broker.connect() as c:
        c.create_topic("t", configs=unsynced)
        c.produce("t", batch([b"deleted"]))
    broker.stop()
    broker.start()
    with broker.connect() as c:
        assert delete_topic(c, "t") == 0
        assert c.create_topic("t", configs=unsynced) == 0
        assert c.produce("t", batch([b"kept"]))[0] == 0
    time.sleep(0.5)  # the commit file is written with a delay
    broker.kill()
    (broker.directory / "t-0/partition.metadata").unlink()
    broker.start()
    with broker.connect() as c:
        assert c.read_values("t") == [(0, b"kept")]


def test_damaged_while_serving(cluster):
    """A bit flips in a closed segment of a follower, then of a leader, while they serve and a producer goes on: the scrub finds it,
    the replica leaves the ISR (the leader hands over first), is rebuilt and comes back. Where two of three are in sync and one
    is the only replica, nothing is given up. At the end every broker in turn is the only one that was not killed."""
    topic, lone = "scrubbed", "lone"
    segments = {"segment.bytes": str(1 << 20)}
    assert (
        [
            cluster.create(topic, 1, config=segments),
            cluster.create(lone, 1, replicas=1, config={**segments, "min.insync.replicas": "1"}),
        ]
    ) == [None, None], "create the topics"
    assert cluster.wait_full(topic, 20) and cluster.wait_full(lone, 20), "all in sync"
    writer = Writer("s", cluster.servers, 0.002, topic, 1)
    filler = Producer({"bootstrap.servers": cluster.servers, "acks": "all", "batch.size": 20_000, **QUICK})
    for i in range(500):
        filler.produce(lone, b"f:%d:" % i + b"x" * 5_000)
        filler.produce(topic, b"f:%d:" % i + b"x" * 5_000)
        filler.poll(0)
    assert filler.flush(30) == 0, "records are written"
    writer.start()
    for role in ("follower", "leader", "follower", "leader"):
        assert cluster.wait_full(topic, 40), f"{role}: all in sync"
        leader = cluster.leader(topic)
        number = leader if role == "leader" else next(n for n in cluster.nodes if n != leader)
        node = cluster.nodes[number]
        before = len(list(node.directory.glob(f"{topic}-0.*.stray")))
        since = flip(node, topic)
        assert poll_until(lambda: "damaged and is rebuilt" in said(node, since), 30, 0.2), (
            f"{role}: what was damaged is rebuilt: {said(node, since)[-2000:]}"
        )
        assert cluster.wait_full(topic, 40), f"{role}: it is in the ISR again: {said(node, since)[-2000:]}"
        if role == "leader":
            assert eventually(lambda: cluster.leader(topic) not in (-1, leader)), "another leads"
        assert len(list(node.directory.glob(f"{topic}-0.*.stray"))) == before + 1, f"{role}: what was there is kept"

    # With one of three away, min.insync.replicas needs the damaged one.
    leader = cluster.leader(topic)
    away, damaged = [n for n in cluster.nodes if n != leader]
    cluster.nodes[away].kill()
    assert eventually(lambda: cluster.partitions(topic) and len(cluster.partitions(topic)[0].isrs) == 2, 20, 0.1), "one is away"
    node = cluster.nodes[damaged]
    since = flip(node, topic)
    assert eventually(lambda: f"{topic}-0" in said(node, since) and "checksum does not match" in said(node, since), 30, 0.2), (
        "two in sync: the damage is named"
    )
    time.sleep(3)
    assert (sorted(cluster.partitions(topic)[0].isrs), "renamed to *.stray" in said(node, since)) == (
        sorted([leader, damaged]),
        False,
    ), "two in sync: nothing is given up"
    cluster.nodes[away].spawn()
    assert poll_until(lambda: "damaged and is rebuilt" in said(node, since), 60, 0.2), (
        f"three in sync: it is rebuilt: {said(node, since)[-2000:]}"
    )
    assert cluster.wait_full(topic, 40), "three in sync again"

    node = cluster.nodes[cluster.leader(lone)]
    since = flip(node, lone)
    assert eventually(lambda: f"{lone}-0" in said(node, since) and "checksum does not match" in said(node, since), 30, 0.2), (
        "the only copy: the damage is named"
    )
    time.sleep(3)
    assert cluster.leader(lone) == node.number and not list(node.directory.glob(f"{lone}-0.*.stray")), "and it stays"

    assert writer.finish() == 0, "records still on their way"
    assert writer.failures[:3] == [], "failures"
    # What was copied is what the others had: read from each as the leader.
    for number in cluster.nodes:
        others = [n for n in cluster.nodes if n != number]
        for n in others:
            cluster.nodes[n].kill()
        for n in others:
            cluster.nodes[n].spawn()
        assert cluster.wait_full(topic, 60), f"all in sync after {number} was alone"
        found, ends, at = read_all(cluster.servers, f"scrub reader {number}", topic, 1)
        assert at == ends, "a consumer reads everything"
        judge([writer], found)


@pytest.mark.parametrize("seconds", [5, pytest.param(60, marks=pytest.mark.long_cluster)])
def test_killed_leaders_and_a_damaged_replica(cluster, seconds):
    assert cluster.create(TOPIC, PARTITIONS) is None, "create the topic"
    assert cluster.wait_full(TOPIC, 20), "all replicas are in sync"

    writers = [Writer(f"w{i}", cluster.servers, 0.004) for i in range(2)]
    for w in writers:
        w.start()
    assert eventually(lambda: all(w.acknowledged for w in writers)), "acks=all is answered"
    until, kills, rejoined = time.monotonic() + seconds, 0, 0
    while time.monotonic() < until:
        partitions = cluster.partitions(TOPIC)
        leader = partitions[kills % PARTITIONS].leader if partitions else -1
        if leader not in cluster.nodes:
            time.sleep(0.2)
            continue
        cluster.nodes[leader].kill()
        kills += 1
        time.sleep(min(EVERY_SECONDS / 3, 2))
        cluster.nodes[leader].spawn()
        began = time.monotonic()
        rejoined += bool(cluster.wait_full(TOPIC, 40))
        time.sleep(max(0, EVERY_SECONDS * 2 / 3 - (time.monotonic() - began)))
    assert kills > 0, "leaders were killed"
    assert rejoined == kills, "after each kill the broker came back into every ISR"
    for w in writers:
        assert w.finish() == 0, f"{w.label}: records still on their way"
        assert w.failures[:3] == [], f"{w.label}: failures"
    found, ends, at = read_all(cluster.servers, "reader")
    assert at == ends, "a consumer reads everything"
    judge(writers, found)
    print(
        f"# {kills} kills, {sum(len(w.acknowledged) for w in writers)} records acknowledged, longest pause of a "
        f"producer {max(w.longest_gap for w in writers):.2f} s",
        flush=True,
    )

    # A damaged replica.
    damaged_replica(cluster)
    again, ends, at = read_all(cluster.servers, "reader of what was copied")
    judge(writers, again)

    # One broker alone.
    partitions = cluster.partitions(TOPIC)
    leader = partitions[0].leader
    for n, node in cluster.nodes.items():
        if n != leader:
            node.kill()
    outcome = []
    lonely = Producer({"bootstrap.servers": cluster.servers, "acks": "all", "message.timeout.ms": 6_000, **QUICK})
    lonely.produce(TOPIC, b"alone:0:", partition=0, on_delivery=lambda e, m: outcome.append(e))
    lonely.flush(15)
    assert outcome and outcome[0] is not None, "acks=all is not acknowledged by one of three"
    for n, node in cluster.nodes.items():
        if n != leader:
            node.spawn()
    assert cluster.wait_full(TOPIC, 60), "all come back"
    again, ends, at = read_all(cluster.servers, "reader2")
    judge(writers, again)
