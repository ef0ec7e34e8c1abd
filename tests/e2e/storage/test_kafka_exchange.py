"""Takes partitions from Millrace to Apache Kafka and back as plain directories, and has Kafka's tools read our files.

One Kafka 4 broker of its own jars and one Millrace are filled by a real client: every codec, several segments, an idempotent
producer, transactions (committed, aborted), a compacted topic. Both are stopped, partition directories change places,
`millrace disk adopt` gives them the topic id they have there, both start, everything is read by the client and more is
appended. Then both are killed and the same directories move back.
"""

import base64
import hashlib
import shutil
import struct
import subprocess
import time

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicCollection, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

from lib.harness import BINARY, OWN_ENVIRONMENT, Broker, eventually, poll_until
from lib.peers.apache_kafka import JAVA, Kafka

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]

# What a broker that has just started says of partitions that it does not lead yet.
NOT_YET = (KafkaError.UNKNOWN_TOPIC_OR_PART, KafkaError.LEADER_NOT_AVAILABLE, KafkaError.NOT_LEADER_FOR_PARTITION)


# --- clients ---


def admin(broker):
    return AdminClient({"bootstrap.servers": f"127.0.0.1:{broker.port}"})


def create(broker, topics):
    """`topics`: name -> (partitions, configs)."""
    client = admin(broker)  # lives as long as its futures
    for f in client.create_topics([NewTopic(n, p, 1, config=c) for n, (p, c) in topics.items()]).values():
        f.result(30)


def topic_ids(broker, topics):
    client = admin(broker)
    described = client.describe_topics(TopicCollection(list(topics)))
    ids = {name: future.result(30).topic_id for name, future in described.items()}
    return {name: kafka_id(i.get_most_significant_bits(), i.get_least_significant_bits()) for name, i in ids.items()}


def kafka_id(high, low):
    """As Kafka writes it: base64 for URLs, without padding."""
    return base64.urlsafe_b64encode(struct.pack(">QQ", high & (1 << 64) - 1, low & (1 << 64) - 1)).decode().rstrip("=")


def produce(broker, topic, partitions, count, tag, size=200, key=None, **settings):
    """`count` records to each partition, in order; {partition: [(offset, key, value)]} as acknowledged."""
    acked = {p: [] for p in range(partitions)}

    def done(error, message):
        if error:
            raise RuntimeError(f"{topic}-{message.partition()}: {error}")
        acked[message.partition()].append((message.offset(), message.key(), message.value()))

    producer = Producer(
        {
            "bootstrap.servers": f"127.0.0.1:{broker.port}",
            "enable.idempotence": True,
            "linger.ms": 5,
            "batch.size": 16384,
            **settings,
        }
    )
    for i in range(count):
        for p in range(partitions):
            filling = hashlib.shake_128(b"%s %d" % (tag.encode(), i)).hexdigest(size // 2)
            producer.produce(
                topic, value=f"{tag} {p} {i} {filling[:size]}", partition=p, key=key(i) if key else None, on_delivery=done
            )
        producer.poll(0)
    left = producer.flush(60)
    if left:
        raise RuntimeError(f"{left} records to {topic} were not acknowledged")
    return acked


def transactions(broker, topic, partitions, rounds):
    """Committed and aborted in turn; what read_committed must show."""
    shown = {p: [] for p in range(partitions)}
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{broker.port}", "transactional.id": f"exchange-{topic}"})
    producer.init_transactions(60)
    for r in range(rounds):
        keep = r % 3 != 1
        producer.begin_transaction()
        for p in range(partitions):
            for i in range(5):
                producer.produce(
                    topic,
                    value=f"txn {r} {p} {i}",
                    partition=p,
                    on_delivery=lambda e, m, keep=keep: keep and shown[m.partition()].append((m.offset(), m.key(), m.value())),
                )
        producer.flush(30)
        producer.commit_transaction(60) if keep else producer.abort_transaction(60)
    return shown


def read(broker, topic, partitions, isolation="read_committed"):
    """Everything: {partition: [(offset, key, value)]}."""
    out = {p: [] for p in range(partitions)}
    consumer = Consumer(
        {
            "bootstrap.servers": f"127.0.0.1:{broker.port}",
            "group.id": f"reader-{topic}",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "isolation.level": isolation,
            "auto.offset.reset": "error",
            "check.crcs": True,
        }
    )

    def start(p):
        try:
            return [consumer.get_watermark_offsets(TopicPartition(topic, p), timeout=20)[0]]
        except KafkaException as e:
            if e.args[0].code() not in NOT_YET:
                raise
            print(f"# {topic}-{p}: {e}")

    starts = {p: (poll_until(lambda p=p: start(p), 30) or [None])[0] for p in range(partitions)}
    if None in starts.values():
        raise RuntimeError(f"{topic}: not served within 30 s")
    consumer.assign([TopicPartition(topic, p, starts[p]) for p in range(partitions)])
    open_ends, deadline = set(range(partitions)), time.monotonic() + 60
    while open_ends:
        if time.monotonic() > deadline:
            raise RuntimeError(f"{topic}: the ends of {open_ends} were not reached")
        for m in consumer.consume(1000, timeout=0.2):
            if m.error():
                if m.error().name() != "_PARTITION_EOF":
                    raise RuntimeError(f"{topic}: {m.error()}")
                open_ends.discard(m.partition())
            else:
                out[m.partition()].append((m.offset(), m.key(), m.value()))
    consumer.close()
    return out


def sorted_rows(rows):
    return {p: sorted(r) for p, r in rows.items()}


def joined(first, second):
    return {p: sorted(first[p] + second[p]) for p in first}


def same(what, found, expected):
    for p in expected:
        assert found[p] == expected[p], (
            f"{what}, partition {p}: {len(expected[p])} records: {len(found[p])} found, first difference {next((x for x in zip(found[p], expected[p]) if x[0] != x[1]), 'none')}"
        )


def newest(rows):
    """What compaction must keep: the last value of each key."""
    return {p: {k: v for _, k, v in sorted(r)} for p, r in rows.items()}


# --- Kafka's tools on our files ---


def dump_log(*arguments):
    done = subprocess.run(
        [*JAVA, "org.apache.kafka.tools.DumpLogSegments", *map(str, arguments)], capture_output=True, text=True, timeout=120
    )
    return done.returncode, done.stdout, done.stderr


def tools_read(directories, what):
    """kafka-dump-log over every file of these directories."""
    files = sorted(
        f for d in directories for f in d.iterdir() if f.suffix in (".log", ".index", ".timeindex", ".txnindex", ".snapshot")
    )
    kinds = {f.suffix for f in files}
    assert {".log", ".index", ".timeindex", ".snapshot"} <= kinds, f"{what}: there are segments, indexes and snapshots"
    code, out, err = dump_log("--deep-iteration", "--print-data-log", "--files", ",".join(map(str, files)))
    lines = [line for line in (out + err).splitlines()]
    # The tool says of every segment that does not begin at 0 that its first offset follows -1: of Kafka's own files, too.
    harmless = {
        i
        for i, line in enumerate(lines[:-1])
        if line.startswith("Non-consecutive")
        and lines[i + 1].strip().startswith("-1 is followed by")
        and not (i + 2 < len(lines) and " is followed by " in lines[i + 2])
    }
    complaints = [
        line
        for i, line in enumerate(lines)
        if i not in harmless
        if any(
            w in line
            for w in ("Exception", "isvalid: false", "Mismatches", "Found ", "Non-", "non-consecutive", "corrupt", "Could not")
        )
    ]
    assert code == 0, f"{what}: kafka-dump-log --deep-iteration of {len(files)} files ends well"
    assert not complaints, (f"{what}: kafka-dump-log finds nothing wrong", "\n".join(complaints[:8]))
    assert "baseOffset:" in out and "position:" in out and "timestamp:" in out and "producerId:" in out, (
        f"{what}: it saw batches, and index and snapshot entries: {out[:400]}"
    )
    indexes = [f for f in files if f.suffix in (".index", ".timeindex")]
    code, out, err = dump_log("--index-sanity-check", "--files", ",".join(map(str, indexes)))
    passed = out.count("passed sanity check")
    assert code == 0 and passed == len(indexes), (
        f"{what}: {len(indexes)} indexes pass its sanity check: {passed}; {(out + err)[-600:]}"
    )
    code, out, err = dump_log("--verify-index-only", "--files", ",".join(map(str, indexes)))
    assert code == 0 and "Mismatches" not in out + err and "Exception" not in out + err, (
        f"{what}: its verification of the indexes says nothing: {(out + err)[-600:]}"
    )


# --- moving ---


def move(source, target, topic, partitions, topic_id):
    """Directories change hands; what the target's broker had of that topic goes."""
    for p in range(partitions):
        old = target.directory / f"{topic}-{p}"
        if old.exists():
            shutil.rmtree(old)
        shutil.move(source.directory / f"{topic}-{p}", old)
        adopt(old, topic_id, *(["--compacted"] if topic.endswith("-compact") else []))


def adopt(directory, topic_id, *options):
    done = subprocess.run(
        [BINARY, "disk", "adopt", str(directory), "--topic-id", topic_id, "--yes", *options],
        capture_output=True,
        text=True,
        env=OWN_ENVIRONMENT,
        timeout=60,
    )
    if done.returncode != 0:
        raise RuntimeError(f"adopt {directory}: {done.returncode} {done.stderr}")


def verify_clean(what, *directories):
    done = subprocess.run(
        [BINARY, "verify", "disk", "--records", *map(str, directories)],
        capture_output=True,
        text=True,
        env=OWN_ENVIRONMENT,
        timeout=120,
    )
    assert done.returncode == 0, f"{what}: millrace verify disk finds no damage: {(done.stdout + done.stderr)[-1500:]}"


OURS = {"ours": (3, {"segment.bytes": "1048576"}), "ours-compact": (1, {"cleanup.policy": "compact"}), "ours-empty": (2, {})}
THEIRS = {
    "theirs": (3, {"segment.bytes": "1048576"}),
    "theirs-txn": (2, {}),
    "theirs-compact": (
        1,
        {
            "cleanup.policy": "compact",
            "segment.bytes": "1048576",
            "min.cleanable.dirty.ratio": "0.01",
            "max.compaction.lag.ms": "500",
            "delete.retention.ms": "100",
        },
    ),
    "theirs-empty": (1, {}),
}


# For what is appended to a directory from elsewhere: producer ids are a cluster's own, and those in its files may be given
# again here, to producers that begin with sequence 0.
PLAIN = {"enable.idempotence": False, "acks": "all"}


def fill_codecs(broker, topic, partitions, count):
    total = {p: [] for p in range(partitions)}
    for codec in CODECS:
        total = joined(total, produce(broker, topic, partitions, count, codec, size=700, **{"compression.type": codec}))
    return total


def compacted_by_kafka(kafka):
    """Waits for a round of the cleaner: offsets are missing in front of the active segment."""

    def cleaned():
        rows = read(kafka, "theirs-compact", 1)[0]
        return rows if len(rows) < 9000 else None

    return poll_until(cleaned, 20, 0.5)


def end_compaction(kafka, topic):
    """Otherwise another round of the cleaner may remove records that the test has just read."""
    client = admin(kafka)
    policy = ConfigEntry("cleanup.policy", "delete", incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource("topic", topic, incremental_configs=[policy])
    client.incremental_alter_configs([resource])[resource].result(30)
    eventually(lambda: client.describe_configs([resource])[resource].result(30)[policy.name].value == policy.value, 30)


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
@pytest.mark.timeout(600)
def test_partitions_move_to_kafka_and_back(folder):
    ours = {}
    theirs = {}
    with (
        Kafka(folder) as kafka,
        Broker(folder, "millrace", settings=["offsets.topic.num.partitions=4", "group.initial.rebalance.delay.ms=0"]) as millrace,
    ):
        kafka.format()
        kafka.spawn()
        millrace.start()
        # The topic is no longer compacted when it moves, but it still has the gaps.
        create(millrace, {**OURS, **THEIRS, "theirs-compact": (1, {"cleanup.policy": "delete"})})
        ours["ours"] = fill_codecs(millrace, "ours", 3, 800)
        ours["ours-compact"] = produce(millrace, "ours-compact", 1, 500, "c", key=lambda i: f"k{i % 20}")
        ours["ours-empty"] = {0: [], 1: []}
        consumer = Consumer({"bootstrap.servers": f"127.0.0.1:{millrace.port}", "group.id": "committers"})
        consumer.commit(offsets=[TopicPartition("ours", p, 10 + p) for p in range(3)], asynchronous=False)
        consumer.close()

        kafka.wait()
        create(kafka, {**OURS, **THEIRS})
        theirs["theirs"] = fill_codecs(kafka, "theirs", 3, 800)
        theirs["theirs-txn"] = transactions(kafka, "theirs-txn", 2, 12)
        theirs["theirs-compact"] = produce(
            kafka, "theirs-compact", 1, 10000, "k", size=500, key=lambda i: f"k{i % 50}", **{"compression.type": "lz4"}
        )
        theirs["theirs-empty"] = {0: []}
        assert compacted_by_kafka(kafka), "Kafka's cleaner has removed records"
        end_compaction(kafka, "theirs-compact")
        theirs_txn_all = read(kafka, "theirs-txn", 2, "read_uncommitted")
        compact_rows = read(kafka, "theirs-compact", 1)
        ids_there, ids_here = topic_ids(kafka, OURS), topic_ids(millrace, THEIRS)
        ids_back_here, ids_back_there = topic_ids(millrace, OURS), topic_ids(kafka, THEIRS)

        # After a clean stop of both.
        assert millrace.stop() == 0, "Millrace stops cleanly"
        kafka.stop()

        # Kafka's tools.
        dirs = [millrace.directory / f"ours-{p}" for p in range(3)] + [millrace.directory / "ours-compact-0"]
        tools_read(dirs, "Millrace's files")
        offsets = [f for p in range(4) for f in (millrace.directory / f"__consumer_offsets-{p}").glob("*.log")]
        code, out, err = dump_log("--offsets-decoder", "--files", ",".join(map(str, offsets)))
        assert code == 0 and "committers" in out and '"offset":12' in out, (
            f"kafka-dump-log --offsets-decoder reads the commits: {(out + err)[-800:]}"
        )
        verify_clean("before the move", millrace.directory)
        for topic, (count, _) in OURS.items():
            if (millrace.directory / f"{topic}-0").exists():
                move(millrace, kafka, topic, count, ids_there[topic])
        for topic, (count, _) in THEIRS.items():
            move(kafka, millrace, topic, count, ids_here[topic])
        verify_clean("Kafka's directories", *[millrace.directory / f"{t}-{p}" for t, (n, _) in THEIRS.items() for p in range(n)])
        kafka.spawn()

        # Kafka's partitions in Millrace.
        millrace.start()
        same("Millrace serves Kafka's codecs and segments", sorted_rows(read(millrace, "theirs", 3)), theirs["theirs"])
        same(
            "Millrace serves Kafka's transactions",
            sorted_rows(read(millrace, "theirs-txn", 2)),
            sorted_rows(theirs["theirs-txn"]),
        )
        same("with the aborted ones for read_uncommitted", read(millrace, "theirs-txn", 2, "read_uncommitted"), theirs_txn_all)
        rows = read(millrace, "theirs-compact", 1)
        same("Millrace serves a log that Kafka compacted", rows, compact_rows)
        assert newest(rows) == newest(theirs["theirs-compact"]), "with the newest value of every key"
        for topic in THEIRS:
            n = THEIRS[topic][0]
            more = produce(millrace, topic, n, 50, "appended by millrace", key=lambda i: f"k{i % 20}", **PLAIN)
            theirs[topic] = joined(theirs[topic] if topic != "theirs-compact" else rows, more)
            same(f"{topic} with what Millrace appended", sorted_rows(read(millrace, topic, n)), sorted_rows(theirs[topic]))

        # Millrace's partitions in Kafka.
        kafka.wait()
        for topic in OURS:
            n = OURS[topic][0]
            same(f"Kafka serves {topic}", sorted_rows(read(kafka, topic, n)), sorted_rows(ours[topic]))
            more = produce(kafka, topic, n, 50, "appended by kafka", key=lambda i: f"k{i % 20}", **PLAIN)
            ours[topic] = joined(ours[topic], more)
            same(f"{topic} with what Kafka appended", sorted_rows(read(kafka, topic, n)), sorted_rows(ours[topic]))

        # Back, after both were killed.
        millrace.kill()
        kafka.kill()
        for topic, (count, _) in OURS.items():
            move(kafka, millrace, topic, count, ids_back_here[topic])
        for topic, (count, _) in THEIRS.items():
            move(millrace, kafka, topic, count, ids_back_there[topic])
        kafka.spawn()

        # Back in Millrace after kills.
        millrace.start()
        for topic in OURS:
            n = OURS[topic][0]
            found = read(millrace, topic, n)
            if topic != "ours-compact":
                same(f"Millrace serves {topic} again", sorted_rows(found), sorted_rows(ours[topic]))
            else:
                assert newest(found) == newest(ours[topic]), "ours-compact has the newest value of every key"
            produce(millrace, topic, n, 5, "again", key=lambda i: f"k{i}", **PLAIN)

        # Back in Kafka after kills.
        kafka.wait()
        for topic in THEIRS:
            n = THEIRS[topic][0]
            found = read(kafka, topic, n)
            if topic != "theirs-compact":
                same(f"Kafka serves {topic} again", sorted_rows(found), sorted_rows(theirs[topic]))
            else:
                assert newest(found) == newest(theirs[topic]), "theirs-compact has the newest value of every key"
            produce(kafka, topic, n, 5, "again", key=lambda i: f"k{i}", **PLAIN)
        millrace.stop()
        verify_clean("after the way back", millrace.directory)
