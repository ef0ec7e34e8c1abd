"""A restore point has the records, topics and settings of one moment, and /health says what prevents one.

The brokers have default settings, except where a test would otherwise wait for minutes.
"""

import concurrent.futures
import contextlib
import datetime
import time

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import NewTopic

from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.faults import loop_image
from lib.harness import assert_becomes, eventually
from lib.protocol.messages import ask, found
from lib.tiering import (
    EARLIEST,
    EARLIEST_LOCAL,
    IN_BOTH_TIERS,
    TIERED,
    assert_retention_waits,
    cluster_id,
    offset,
    open_transaction,
    read,
    with_defaults,
    write,
)

LIST_DELETED = 8
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "100", "delete.retention.ms": "100", "min.cleanable.dirty.ratio": "0"}
QUICK_CLEANER = "log.cleaner.backoff.ms=100"
QUICK_COLLECTOR = "remote.log.collect.ms=1000"
QUICK_RETENTION = "log.retention.check.interval.ms=500", "log.initial.task.delay.ms=0"


@contextlib.contextmanager
def waiting_point(broker, topic):
    """The point is cut, and an open transaction in the topic delays its end. Yields a future of its row."""
    producer = open_transaction(broker, "delay", b"late", topic=topic)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        point = pool.submit(lambda: broker.rows("backup", "now")[0])
        time.sleep(2)
        try:
            assert not point.done(), point.result()
            yield point
        finally:
            producer.commit_transaction()


def table_of(broker, topic):
    lines = broker.tool("consume", topic, "--from", "beginning", "--exit-at-end", "-f", r"%k=%s\n").stdout.split()
    return dict(line.split("=") for line in lines)


def put(broker, key, value):
    producer = Producer({"bootstrap.servers": broker.servers})
    producer.produce("kv", value, key)
    assert producer.flush(30) == 0


def has_on_disk(broker, value):
    with contextlib.suppress(FileNotFoundError):
        return any(value in path.read_bytes() for path in broker.segments("kv"))
    return True


@pytest.mark.parametrize("was_uploaded", [False, True])
def test_records_that_are_purged_during_the_uploads_are_restored(folder, was_uploaded):
    with with_defaults(folder, t={}) as old, old.connect() as c:
        values = write(old.servers, "t", 1000)
        if was_uploaded:
            old.rows("backup", "now")
        eventually(lambda: c.commit_offset("g", "t", 400) == 0)
        with waiting_point(old, "t") as point:
            assert c.commit_offset("g", "t", 1000) == 0
            old.delete_records(1000)
        point.result()
        old_id = cluster_id(old)
    with with_defaults(folder, name="new") as new, new.connect() as c:
        new.rows("backup", "restore", "--from", old_id)
        assert_becomes(lambda: c.committed_offset("g", "t")[1], 400, "the offset of the group")
        assert read(new.servers, "t", start=400) == values[400:]


@pytest.mark.tiering
def test_a_point_has_no_mistake_that_was_made_after_its_time(folder):
    topics = "purged", "altered", "deleted"
    with with_defaults(folder, *QUICK_RETENTION, t={}, **dict.fromkeys(topics, {})) as broker:
        values = {topic: write(broker.servers, topic, 1000) for topic in topics}
        with waiting_point(broker, "t") as point:
            before = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"
            broker.delete_records(1000, "purged")
            assert broker.tool("topic", "alter", "altered", "--set", "retention.ms=1000", "--yes").returncode == 0
            assert broker.tool("topic", "delete", "deleted", "--yes").returncode == 0
            assert_becomes(lambda: offset(broker, "altered", EARLIEST), 1000, "the start after the retention")
        point.result()
        for topic in topics:
            broker.rows("topic", "restore", topic, "--as", f"{topic}-again", "--at", before)
        time.sleep(2)  # for the retention
        assert {topic: read(broker.servers, f"{topic}-again") for topic in topics} == values


@pytest.mark.tiering
def test_an_erased_key_leaves_the_store(folder):
    secret = b"the-secret-value"

    def is_in_store():
        with contextlib.suppress(FileNotFoundError):
            return any(secret in path.read_bytes() for path in broker.objects("piece"))
        return True

    def is_compacted():
        put(broker, "other", "value")
        return not has_on_disk(broker, secret)

    times = "backup.retention.ms=3000", "backup.interval.ms=1000"
    with with_defaults(
        folder, *times, QUICK_CLEANER, QUICK_COLLECTOR, kv=COMPACTED | {"delete.retention.ms": "3600000"}
    ) as broker:
        put(broker, "erased", secret)
        broker.rows("backup", "now")
        assert is_in_store()
        put(broker, "erased", None)
        eventually(is_compacted, 30, 0.2)
        eventually(lambda: not is_in_store(), 30, 0.2)
        broker.rows("topic", "branch", "kv", "b")
        assert secret not in read(broker.servers, "b")


@pytest.mark.tiering
def test_a_purge_beyond_the_cut_of_an_empty_backup_does_not_stall_the_point(folder):
    with with_defaults(folder, t={}) as broker:
        with waiting_point(broker, "t") as point:
            write(broker.servers, "t", 10)
            broker.delete_records(11)
        point.result(20)
        broker.rows("backup", "verify")


@pytest.mark.tiering
def test_compaction_during_a_long_transaction_does_not_prevent_a_point(folder):
    with with_defaults(folder, QUICK_CLEANER, t={}, kv=COMPACTED) as broker:
        put(broker, "key", "at-the-cut")
        with waiting_point(broker, "t") as point:
            for number in range(12):
                put(broker, "key", f"later{number}")
                put(broker, f"erased{number}", None)
                time.sleep(0.2)
            eventually(lambda: not has_on_disk(broker, b"at-the-cut"), 30, 0.2)
            broker.rows("topic", "branch", "kv", "uploads-the-compacted-log")
        broker.rows("topic", "restore", "kv", "--as", "r", "--at", point.result()["time"])
        assert table_of(broker, "r") == {"key": "at-the-cut"}


@pytest.mark.tiering
@pytest.mark.timeout(300)
def test_an_offline_topic_that_is_left_out_does_not_prevent_points(folder):
    (folder / "store").mkdir()
    cluster = Cluster(folder, Loopback(), 3, [f"remote.log.storage.url=file://{folder}/store"])
    try:
        cluster.start()
        assert_becomes(lambda: len(cluster.brokers()), 3, "the brokers")
        cluster.admin.create_topics([NewTopic("t", 1, replica_assignment=[[3]])])["t"].result(20)
        assert cluster.create("other", 1) is None
        producer = open_transaction(cluster, "stuck", b"value")
        cluster.nodes[3].kill()
        with contextlib.suppress(Exception):
            producer.commit_transaction(15)  # its marker cannot be written
        eventually(lambda: "set backup.enable=false" in str(cluster.tool("backup", "now", "--wait", "10")), 90, 1)
        assert cluster.tool("topic", "alter", "t", "--set", "backup.enable=false", "--yes")[0] == 0
        eventually(lambda: cluster.tool("backup", "now", "--wait", "10")[0] == 0, 60, 1)
        assert cluster.tool("topic", "branch", "other", "b", "--no-wait")[0] == 0
    finally:
        cluster.stop()


@pytest.mark.tiering
def test_health_says_that_the_store_refuses_a_deletion(folder, loop_devices):
    with with_defaults(folder, QUICK_COLLECTOR, "backup.retention.ms=0", t={}) as broker:
        write(broker.servers, "t", 1)
        broker.rows("backup", "now")
        (piece,) = broker.objects("piece")
        loop_image.run("mount", "--bind", piece, piece)
        try:
            assert broker.tool("topic", "delete", "t", "--yes").returncode == 0
            broker.rows("backup", "now")
            eventually(lambda: "unused objects are not deleted" in broker.get("/health")[1], 60, 0.2)
        finally:
            loop_image.run("umount", piece)
        eventually(lambda: not piece.exists() and '"ok"' in broker.get("/health")[1], 60, 0.2)


@pytest.mark.tiering
def test_points_are_made_while_a_restored_topic_downloads(folder):
    with with_defaults(folder, t={}) as broker:
        values = write(broker.servers, "t", 10)
        broker.rows("backup", "now")
        (piece,) = broker.objects("piece")
        away = piece.rename(folder / "away")
        broker.rows("topic", "restore", "t", "--as", "r", "--no-wait")
        eventually(lambda: piece.name in broker.tool("tier", "status").stdout, 20, 0.2)
        (point,) = broker.rows("backup", "now", "--wait", "20")
        away.rename(piece)
        broker.rows("topic", "restore", "r", "--as", "again", "--at", point["time"])
        assert read(broker.servers, "again") == values


@pytest.mark.tiering
def test_points_expire_during_a_chain_of_restores(folder):
    with with_defaults(folder, "backup.retention.ms=6000", QUICK_COLLECTOR, t={}) as broker:
        values = write(broker.servers, "t", 1)
        times = [broker.rows("backup", "now")[0]["time"]]
        first = max(broker.store.glob("*/points/*.point"))

        def restore_from_the_point_before_the_last():
            times.append(broker.rows("backup", "now")[0]["time"])
            broker.rows("topic", "restore", "t", "--as", f"copy{len(times)}", "--at", times[-2])
            return not first.exists()

        eventually(restore_from_the_point_before_the_last, 40, 0.5)
        assert read(broker.servers, "copy2") == read(broker.servers, f"copy{len(times)}") == values


@pytest.mark.tiering
def test_a_restore_says_that_a_tiered_object_is_missing(folder):
    with with_defaults(folder, t=TIERED, whole={}) as old:
        write(old.servers, "t", 10)
        old.rows("backup", "now")
        (piece,) = old.objects("piece")
        values = write(old.servers, "whole", 10)
        old.rows("backup", "now")
        old_id = cluster_id(old)
    piece.unlink()
    with with_defaults(folder, name="new") as new:
        restored = new.tool("backup", "restore", "--from", old_id, "--json")
        assert restored.returncode == 1 and piece.name in restored.stdout
        assert read(new.servers, "whole") == values


@pytest.mark.tiering
def test_a_flipped_bit_in_the_store_keeps_the_local_copy(folder):
    with with_defaults(folder, *QUICK_RETENTION, t=IN_BOTH_TIERS) as broker:
        values = write(broker.servers, "t", 100)
        broker.rows("backup", "now")
        (piece,) = broker.objects("piece")
        content = bytearray(piece.read_bytes())
        content[len(content) // 2] ^= 1
        piece.write_bytes(content)
        assert_retention_waits(broker, "t")
        assert offset(broker, "t", EARLIEST_LOCAL) == 0 and read(broker.servers, "t") == values


@pytest.mark.tiering
def test_deleted_topics_that_a_point_has_are_listed(folder):
    def deleted():
        with broker.connect() as c:
            return found(ask(c, "Backup", 0, Action=LIST_DELETED, TimeoutMs=20_000), "Name")

    with with_defaults(folder, t={}, kept={}) as broker:
        write(broker.servers, "t", 1)
        broker.rows("backup", "now")
        assert deleted() == []
        assert broker.tool("topic", "delete", "t", "--yes").returncode == 0
        broker.rows("backup", "now")
        assert deleted() == ["t"]
        broker.rows("topic", "restore", "t")
        assert deleted() == ["t"], "the name is in use again, but by another topic"
