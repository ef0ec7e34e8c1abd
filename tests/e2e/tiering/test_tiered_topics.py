"""Tiered storage on one broker with a folder as its store."""

import json
import re
import shutil
import time

import pytest
from confluent_kafka import Producer

from lib.harness import assert_becomes, batch, eventually
from lib.protocol.messages import ask
from lib.protocol.share_member import GROUP, Member
from lib.tiering import (
    COLLECTION_S,
    EARLIEST,
    EARLIEST_LOCAL,
    EARLIEST_PENDING,
    LATEST_TIERED,
    MAX_TIMESTAMP,
    TIERED,
    TieredBroker,
    await_local_start,
    listed,
    offset,
    read,
    write,
)

OFFSET_OUT_OF_RANGE, INVALID_CONFIG, KAFKA_STORAGE_ERROR = 1, 40, 56
REJECT = 3


@pytest.fixture
def tiered(folder):
    """Has the tiered topic `t`."""
    with TieredBroker(folder) as broker:
        broker.start()
        with broker.connect() as c:
            assert c.create_topic("t", configs=TIERED) == 0
        yield broker


def test_both_tiers_give_the_same_answers(tiered):
    """The topic `local` gets the same records, in two leader epochs."""
    with tiered.connect() as c:
        assert c.create_topic("local", configs={"retention.ms": "-1"}) == 0
    for times in [5000, 3000, 9000], [9000, 7000, 8000]:
        with tiered.connect() as c:
            for timestamp in times:
                for topic in "t", "local":
                    assert c.produce(topic, batch([b"a", b"b"], timestamp=timestamp))[0] == 0
        tiered.restart()
    await_local_start(tiered, "t", 12)

    def answers(topic):
        with tiered.connect() as c:
            epochs = [{"Partition": 0, "LeaderEpoch": epoch} for epoch in (0, 1)]
            ends = ask(c, "OffsetForLeaderEpoch", 4, Topics=[{"Topic": topic, "Partitions": epochs}])
            fetches = [c.fetch(topic, at, size=1) for at in range(14)]
        searches = [listed(tiered, topic, at) for at in (EARLIEST, MAX_TIMESTAMP, 0, 3000, 5001, 7500, 9000, 9500)]
        return ends["Topics"][0]["Partitions"], fetches, searches

    assert answers("t") == answers("local")
    for topic in "t", "local":
        tiered.delete_records(5, topic)  # within a batch
    assert answers("t") == answers("local")
    tiers = EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING
    assert [[offset(tiered, topic, which) for which in tiers] for topic in ("t", "local")] == [[12, 11, 12], [5, -1, -1]]


def test_transactions_keep_their_outcome(tiered):
    first, second = (Producer({"bootstrap.servers": tiered.servers, "transactional.id": name}) for name in "ab")
    for producer in first, second:
        producer.init_transactions()
        producer.begin_transaction()
    for _ in range(5):
        for producer, value in (first, b"a"), (second, b"b"):
            producer.produce("t", value * 400_000)
            producer.flush()
    first.abort_transaction()
    assert_becomes(lambda: offset(tiered, "t", LATEST_TIERED), 0, "the upload stops at the open transaction")
    second.commit_transaction()
    await_local_start(tiered, "t", 12)
    for start, count in (0, 5), (4, 3):
        assert read(tiered.servers, "t", start=start) == [b"b" * 400_000] * count
    assert len(read(tiered.servers, "t", isolation="read_uncommitted")) == 10


def test_settings_that_would_lose_records_are_rejected(tiered):
    tiered.fill(3, 3)
    with tiered.connect() as c:
        for wrong in (
            {"cleanup.policy": "compact,delete"},
            {"retention.ms": "50"},
            {"retention.bytes": "10", "local.retention.bytes": "-1"},
            {"remote.log.copy.disable": "true"},
        ):
            assert (c.alter_config("t", wrong), c.create_topic("u", configs=TIERED | wrong)) == (INVALID_CONFIG,) * 2, wrong
        assert c.alter_config("t", {"remote.storage.enable": "false"}) == INVALID_CONFIG
    off = "topic", "alter", "t", "--set", "remote.storage.enable=false", "--set", "remote.log.delete.on.disable=true"
    for change in off, ("topic", "alter", "t", "--set", "retention.bytes=100"):
        assert "deletes up to 3 records" in tiered.tool(*change, "--dry-run").stderr
    assert offset(tiered, "t", EARLIEST) == 0 == tiered.tool(*off, "--yes").returncode and offset(tiered, "t", EARLIEST) == 3
    assert_becomes(tiered.objects, [], "the objects")


@pytest.mark.tiering
@pytest.mark.parametrize("kind", ["piece", "manifest"])
def test_a_damaged_or_missing_object_is_an_error(tiered, kind):
    values = tiered.fill(10, 10)
    # The local start is visible before it is recorded. A kill in between would bring the segment back.
    eventually(lambda: not (tiered.directory / "t-0" / f"{0:020}.log").exists())
    path = tiered.objects(kind)[0 if kind == "piece" else -1]
    content = path.read_bytes()
    for harm in lambda: path.write_bytes(content[:7] + b"\xee" + content[8:]), path.unlink:
        harm()
        tiered.restart()
        with tiered.connect() as c:
            assert c.fetch("t", 0, wait=5000)["error"] == c.list_offset("t", 0)[0] == KAFKA_STORAGE_ERROR
        assert path.name in tiered.get("/health")[1]
        assert path.name in tiered.tool("tier", "status", "--json").stdout
        verified = tiered.tool("tier", "verify", "--timeout", "2", "--json")
        assert verified.returncode == 1 and "records before offset" in json.loads(verified.stdout)[0]["result"]
    path.write_bytes(content)
    assert read(tiered.servers, "t") == values
    assert tiered.tool("tier", "verify").returncode == 0

    # The way out if the object cannot be restored.
    path.unlink()
    tiered.restart()
    tiered.delete_records(10)
    assert tiered.fill(5, 15) == read(tiered.servers, "t", start=10)


@pytest.mark.tiering
def test_verify_names_the_lost_object_of_each_partition(tiered):
    """The operator deletes records up to the offset in the message, so it must be that of the right partition."""
    ends = {0: 3, 1: 5}
    with tiered.connect() as c:
        assert c.create_topic("two", partitions=2, configs=TIERED) == 0
        for partition, end in ends.items():
            assert c.produce("two", batch([b"a"] * end), partition=partition)[0] == 0
            await_local_start(tiered, "two", end, partition)
    lost = {int(path.parent.name): path for path in tiered.objects("piece")}
    tiered.rows("topic", "branch", "two", "copy")
    for path in lost.values():
        path.unlink()

    rows = json.loads(tiered.tool("tier", "verify", "--timeout", "2", "--json").stdout)
    assert [(row["topic"], row["partition"]) for row in rows] == [("copy", 0), ("copy", 1), ("two", 0), ("two", 1)]
    for row in rows:
        assert set(re.findall(r"[\w-]+\.piece", row["result"])) == {lost[row["partition"]].name}
        assert f"before offset {ends[row['partition']]})" in row["result"]
    status = json.loads(tiered.tool("tier", "status", "--json").stdout)
    assert [row["topic"] for row in status if row["problem"]] == ["copy", "two"]


@pytest.mark.tiering
@pytest.mark.parametrize("restarts", [False, True])
def test_an_empty_mount_point_is_not_taken_for_the_store(tiered, restarts):
    values = tiered.fill(10, 10)
    assert read(tiered.servers, "t") == values  # so that the next upload finds the manifest in the cache
    real = tiered.store.rename(tiered.folder / "real")
    tiered.store.mkdir()
    if restarts:
        tiered.restart()
    values += write(tiered.servers, "t", 10)
    eventually(lambda: "not the store that the broker has used" in tiered.get("/health")[1], 30)
    assert tiered.tool("backup", "now", "--wait", "2").returncode != 0
    assert offset(tiered, "t", EARLIEST_LOCAL) == 10
    tiered.store.rename(tiered.folder / "hidden")
    real.rename(tiered.store)
    await_local_start(tiered, "t", 20)
    tiered.restart()
    assert read(tiered.servers, "t") == values


@pytest.mark.tiering
def test_nothing_is_deleted_while_the_store_is_unreachable(tiered):
    values = tiered.fill(10, 10)
    away = tiered.store.rename(tiered.folder / "away")
    values += write(tiered.servers, "t", 30, 100_000)
    # A read of the collector may fail first, while the status does not count these records yet.
    eventually(lambda: "cannot be uploaded" in tiered.get("/health")[1], 30)
    assert "tiering_failing" in tiered.get("/health")[1] and tiered.tool("tier", "status").returncode == 1
    (status,) = json.loads(tiered.tool("tier", "status", "--json").stdout)
    assert "does not exist" in status["problem"] and status["waiting_bytes"] > 3_000_000 and status["lag_ms"] > 0
    assert read(tiered.servers, "t", start=10) == values[10:] and offset(tiered, "t", EARLIEST_LOCAL) == 10
    away.rename(tiered.store)
    await_local_start(tiered, "t", 40)
    assert read(tiered.servers, "t") == values


@pytest.mark.tiering
def test_retention_and_topic_deletion_remove_the_objects(tiered):
    values = [value for end in (10, 20, 30) for value in tiered.fill(10, end, 10_000)]
    oldest = tiered.objects("piece")[0]
    with tiered.connect() as c:
        assert c.alter_config("t", {"retention.bytes": "200000"}) == 0
        assert_becomes(lambda: (offset(tiered, "t", EARLIEST), oldest.exists()), (10, False), "the start, and its object")
        assert c.fetch("t", 9)["error"] == OFFSET_OUT_OF_RANGE and read(tiered.servers, "t", start=10) == values[10:]
        assert c.alter_config("t", {"retention.ms": "100"}) == 0
        assert_becomes(lambda: (offset(tiered, "t", EARLIEST), tiered.objects()), (30, []), "the start and the objects")
        assert c.alter_config("t", {"retention.ms": "-1"}) == 0
        tiered.fill(1, 31)
        old = tiered.objects()
        assert tiered.tool("topic", "delete", "t", "--yes").returncode == 0 and c.create_topic("t", configs=TIERED) == 0
    values = tiered.fill(2, 2)
    eventually(lambda: not any(path.exists() for path in old))
    assert read(tiered.servers, "t") == values


@pytest.mark.tiering
def test_a_restored_broker_finds_its_tier_and_spares_newer_objects(tiered):
    values = tiered.fill(5, 5)
    tiered.stop()
    backup = shutil.copytree(tiered.directory, tiered.folder / "backup")
    manifest = tiered.objects("manifest")[-1]
    tiered.start()
    tiered.fill(5, 10)
    eventually(lambda: not manifest.exists())
    tiered.stop()
    newer = tiered.objects()
    shutil.rmtree(tiered.directory)
    backup.rename(tiered.directory)
    tiered.start()
    values += tiered.fill(7, 12) + tiered.fill(1, 13)
    time.sleep(COLLECTION_S)
    assert read(tiered.servers, "t") == values and all(path.exists() for path in newer)
    tiered.await_other_copy()


@pytest.mark.tiering
@pytest.mark.parametrize("between", ["longer", "shorter", "emptied"])
@pytest.mark.parametrize("manifest", ["kept", "replaced"])
def test_a_newer_copy_of_the_disks_is_restored_after_an_older_one(tiered, manifest, between):
    """The older copy is used in between, so the newest manifests have other records at the same offsets."""
    values = tiered.fill(3, 3)
    shared = tiered.objects("piece")[0]
    tiered.copy_disks("older")
    values += tiered.fill(2, 5) + tiered.fill(5, 10)
    tiered.copy_disks("newer")
    if manifest == "replaced":
        replaced = tiered.objects("manifest")[-1]
        tiered.fill(1, 11)
        eventually(lambda: not replaced.exists())

    tiered.restore_disks("older")
    end = 3
    for count in (1, 1, 1) if between == "shorter" else (4, 4, 4):
        tiered.fill(count, end := end + count)
    if between == "emptied":
        tiered.delete_records(11)
        tiered.fill(1, end + 1)
        tiered.take_over()
        eventually(lambda: not shared.exists(), 30)
    others = tiered.objects("piece")[-1]

    tiered.restore_disks("newer")
    if between == "emptied":
        eventually(lambda: "has taken over" in tiered.get("/health")[1], 30)
        return
    later = tiered.fill(1, 11)
    assert read(tiered.servers, "t") == values + later
    time.sleep(COLLECTION_S)
    assert others.exists()


@pytest.mark.tiering
@pytest.mark.parametrize("uploads", [1, 3])
def test_a_history_is_not_recognised_by_its_last_batch_alone(tiered, uploads):
    """A corrected load is replayed after the older copy was restored. A single upload must be spared, too."""

    def load(values):
        with tiered.connect() as c:
            for value in values:
                error, base, *_ = c.produce("t", batch([value], timestamp=1000))
                assert error == 0
                await_local_start(tiered, "t", base + 1)

    values = [b"wrong", b"same", b"same"][:uploads]
    load([b"first"])
    manifest = tiered.objects("manifest")[-1]
    content = manifest.read_bytes()
    tiered.copy_disks("older")
    load(values)
    tiered.copy_disks("newer")
    eventually(lambda: not manifest.exists())
    tiered.stop()
    manifest.write_bytes(content)  # as if a restore point had kept it
    tiered.restore_disks("older")
    load([b"corrected", b"same", b"same"])
    time.sleep(COLLECTION_S)
    tiered.restore_disks("newer")
    assert tiered.fill(1, uploads + 2) == read(tiered.servers, "t", start=uploads + 1)
    assert read(tiered.servers, "t")[:-1] == [b"first", *values]


@pytest.mark.tiering
def test_a_share_group_gets_tiered_records(tiered):
    letters = {"errors.deadletterqueue.topic.name": "dlq.t", "errors.deadletterqueue.copy.record.enable": "true"}
    values = tiered.fill(1, 1)
    member = Member(tiered, "t")
    assert member.create_topic("dlq.t", configs={"errors.deadletterqueue.group.enable": "true"}) == 0
    assert member.alter_config("t", {"share.auto.offset.reset": "by_duration:PT1H", **letters}, kind=GROUP) == 0
    assert eventually(member.join().take) == [(0, 0, 1)]
    member.acknowledge((0, 0, REJECT))
    assert_becomes(lambda: read(tiered.servers, "dlq.t"), values, "the dead letters")
