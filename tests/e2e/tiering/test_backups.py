"""Restore points, restores and branches, on single brokers with a folder as their store."""

import concurrent.futures
import contextlib
import random
import shutil
import subprocess
import threading
import time

import pytest
from confluent_kafka import Producer

from lib.faults import loop_image
from lib.harness import BINARY, assert_becomes, batch, eventually
from lib.protocol import authorization_rows as rights
from lib.protocol import users
from lib.protocol.messages import ask, found, receive, send
from lib.tiering import (
    COLLECTION_S,
    EARLIEST,
    EARLIEST_LOCAL,
    IN_BOTH_TIERS,
    LATEST,
    METADATA_LOG,
    ON_REQUEST,
    TIERED,
    TieredBroker,
    assert_retention_waits,
    await_local_start,
    cluster_id,
    expire_locally,
    hanging,
    offset,
    open_transaction,
    read,
    replaced_by_a_pipe,
    write,
)

LIST, MAKE_POINT, VERIFY, RESTORE_CLUSTER, RESTORE_TOPIC, BRANCH = range(6)
TOPIC_AUTHORIZATION_FAILED, CLUSTER_AUTHORIZATION_FAILED = 29, 31
FIRST_BYTE_OF_LENGTH, LAST_BYTE_OF_EPOCH = 8, 15  # in the header of a batch


@contextlib.contextmanager
def backed_up(folder, *settings, name="broker", **topics):
    with TieredBroker(folder, ON_REQUEST, *settings, name=name) as broker:
        broker.start()
        with broker.connect() as c:
            for topic, configs in topics.items():
                assert c.create_topic(topic, configs=configs) == 0
        yield broker


def backed_up_on_a_small_disk(folder, **topics):
    """Needs the fixture `loop_devices`."""
    disk = folder / "broker-data"
    disk.mkdir()
    loop_image.run("mount", "-t", "tmpfs", "-o", "size=200m", "none", disk)
    return backed_up(folder, "log.dirs.free.bytes.min=0", **topics)


def collect_garbage(broker):
    """The collector judges by the oldest restore point, so this needs backup.retention.ms=0."""
    for _ in range(2):
        broker.rows("backup", "now")
    time.sleep(COLLECTION_S)


def test_a_deleted_topic_comes_back(folder):
    with backed_up(folder, t={"retention.ms": "-1"}) as broker:
        values = write(broker.servers, "t", 20)
        (first,) = broker.rows("backup", "now")
        values += write(broker.servers, "t", 5)
        broker.delete_records(3)
        broker.rows("backup", "now")
        assert "already exists" in broker.tool("topic", "restore", "t").stderr
        assert broker.tool("topic", "delete", "t", "--yes").returncode == 0
        broker.rows("backup", "now")
        time.sleep(COLLECTION_S)
        broker.rows("topic", "restore", "t")
        broker.rows("topic", "restore", "t", "--as", "earlier", "--at", first["time"])
        assert read(broker.servers, "t", start=3) == values[3:] and offset(broker, "t", EARLIEST) == 3
        assert read(broker.servers, "earlier") == values[:20]
        assert "retention.ms" in broker.tool("config", "get", "--topic", "earlier").stdout


@pytest.mark.tiering
def test_points_that_restored_disks_do_not_know_stay_until_the_take_over(folder):
    with backed_up(folder, "backup.retention.ms=0", t={}) as broker:
        write(broker.servers, "t", 10)
        broker.rows("backup", "now")
        shared = set(broker.objects("piece"))
        broker.copy_disks("older")
        for _ in range(2):  # a single upload might be one that was not committed
            write(broker.servers, "t", 10)
            broker.rows("backup", "now")
        point = max(broker.store.glob("*/points/*.point"))
        needed = {point, *broker.objects("piece"), broker.objects("manifest")[-1]}
        broker.restore_disks("older")
        broker.await_other_copy()
        collect_garbage(broker)
        assert [path for path in needed if not path.exists()] == []
        broker.take_over()
        broker.rows("backup", "now")
        assert_becomes(lambda: {path for path in needed if path.exists()}, shared, "the objects", 30)


@pytest.mark.tiering
@pytest.mark.parametrize("restarts", [False, True])
def test_the_lost_manifest_of_an_idle_topic_fails_backups_on_request_and_branches(folder, restarts):
    with backed_up(folder, t=TIERED) as broker:
        broker.fill(10, 10)
        broker.rows("backup", "now")
        for manifest in broker.objects("manifest"):
            manifest.unlink(missing_ok=True)
        if restarts:
            broker.restart()
        assert ".manifest of t-0 cannot be read" in broker.tool("topic", "branch", "t", "b").stderr
        assert "it may lack records, because the manifest" in broker.tool("backup", "now").stderr


def test_a_cluster_without_topics_is_not_restored(folder):
    with backed_up(folder, name="wrong") as wrong, backed_up(folder, name="new") as new:
        wrong.rows("backup", "now")
        (name,) = (row["folder"] for row in wrong.rows("backup", "clusters") if row["note"] == "this cluster")
        assert (wrong.store / name).is_dir()
        restored = new.tool("backup", "restore", "--from", name)
        assert restored.returncode != 0 and "has no topics" in restored.stderr


def test_a_restored_topic_outlives_its_point(folder):
    with backed_up(folder, t=TIERED) as broker:
        values = write(broker.servers, "t", 20)
        broker.rows("backup", "now")
        assert broker.tool("topic", "delete", "t", "--yes").returncode == 0
        time.sleep(3)
        broker.rows("backup", "now")  # lacks the topic, and expires 3 s later than the first point
        broker.rows("topic", "restore", "t")
        assert broker.tool("config", "set", "--broker-default", "backup.retention.ms=2000").returncode == 0
        time.sleep(2)
        collect_garbage(broker)
        broker.restart()
        assert read(broker.servers, "t") == values


def test_a_restored_topic_keeps_the_defaults_of_its_time(folder):
    with backed_up(folder, t={}) as broker:
        values = write(broker.servers, "t", 5)
        broker.rows("backup", "now")
        assert broker.tool("topic", "delete", "t", "--yes").returncode == 0
        assert broker.tool("config", "set", "--broker-default", "log.retention.ms=1", "--yes").returncode == 0
        broker.rows("topic", "restore", "t")
        assert "604800000" in broker.tool("config", "get", "--topic", "t").stdout
        assert read(broker.servers, "t") == values


def test_a_topic_that_was_not_backed_up_is_restored_without_offsets(folder):
    with backed_up(folder, t={}, left={"backup.enable": "false"}) as old:
        with old.connect() as c:
            for topic in "t", "left":
                write(old.servers, topic, 5)
                eventually(lambda: c.commit_offset("g", topic, 3) == 0)
        old.rows("backup", "now")
        old_id = cluster_id(old)
    with backed_up(folder, name="new") as new:
        new.rows("backup", "restore", "--from", old_id)
        with new.connect() as c:
            expected = [(0, 3, ""), (0, -1, "")]
            assert_becomes(lambda: [c.committed_offset("g", topic) for topic in ("t", "left")], expected, "the offsets", 10)
        assert "backup.enable" in new.tool("config", "get", "--topic", "left").stdout


@pytest.mark.parametrize("configs", [{}, TIERED], ids=["local", "tiered"])
def test_a_branch_forgets_the_producers_and_outlives_its_source(folder, configs):
    with backed_up(folder, "backup.retention.ms=0", t=configs) as broker:
        batches = [batch([b"%d" % n], producer=(7, 0, n)) for n in range(3)]
        with broker.connect() as c:
            assert [c.produce("t", sent)[0] for sent in batches] == [0, 0, 0]
        broker.rows("topic", "branch", "t", "b")
        broker.rows("topic", "branch", "t", "short", "--offsets", "0:2")
        for sent in batches:  # these would be retries in the source
            with broker.connect() as c:
                assert c.produce("b", sent)[0] == 0
            broker.stop()
            broker.start()
        only_in_source = write(broker.servers, "t", 1)
        assert read(broker.servers, "t") == [b"0", b"1", b"2", *only_in_source]
        broker.rows("topic", "branch", "b", "grandchild")

        def folders():
            broker.rows("backup", "now")
            return len({path.parent for path in broker.objects()})

        for topic in "t", "b":
            assert broker.tool("topic", "delete", topic, "--yes").returncode == 0
        collect_garbage(broker)
        broker.restart()
        assert read(broker.servers, "grandchild") == [b"0", b"1", b"2"] * 2 and read(broker.servers, "short") == [b"0", b"1"]
        for topic in "grandchild", "short":
            assert broker.tool("topic", "delete", topic, "--yes").returncode == 0
        assert_becomes(folders, 0, "the folders with objects")


@pytest.mark.tiering
@pytest.mark.parametrize("configs", [{}, TIERED], ids=["local", "tiered"])
def test_a_transaction_that_is_open_at_the_cut_is_aborted_in_the_copy(folder, configs):
    with backed_up(folder, t=configs) as broker:
        before = open_transaction(broker, "before", b"begun first")
        late = open_transaction(broker, "late", b"committed too late")
        before.produce("t", b"ended in time")
        before.commit_transaction()
        assert "an open transaction" in broker.tool("backup", "now", "--wait", "1").stderr
        with broker.connect(60) as c:
            send(c, "Backup", 0, Action=BRANCH, Topic="t", NewTopic="b", TimeoutMs=30_000)
            time.sleep(1)
            late.commit_transaction()
            assert receive(c, "Backup", 0)["ErrorCode"] == 0
        assert read(broker.servers, "b") == [b"begun first", b"ended in time"]
        assert len(read(broker.servers, "t")) == len(read(broker.servers, "b", isolation="read_uncommitted")) == 3


@pytest.mark.tiering
def test_the_transactions_that_a_branch_splits_keep_their_outcome_in_a_mirror(folder):
    """A mirror copies only the batches, so it learns the outcome from nothing else."""
    (folder / "mirror").mkdir()
    with backed_up(folder, t={}) as broker, backed_up(folder / "mirror") as mirror:
        committed = open_transaction(broker, "committed", b"kept")
        aborted = [open_transaction(broker, name, b"aborted") for name in ("first", "second")]
        committed.produce("t", b"beyond the branch")
        committed.commit_transaction()
        for producer in aborted:
            producer.abort_transaction()
        broker.rows("topic", "branch", "t", "b", "--offsets", "0:3")
        assert offset(broker, "b", LATEST) == 6, "two abort markers and the seal follow the records"
        broker.rows("topic", "branch", "b", "between-markers", "--offsets", "0:4")
        aborted[0].begin_transaction()
        aborted[0].produce("b", b"its producer is not fenced")
        aborted[0].commit_transaction()
        committed.begin_transaction()
        committed.produce("b", b"this abort does not reach beyond the seal")
        committed.flush()
        committed.abort_transaction()
        assert mirror.tool("mirror", "create", "old", "--source", broker.servers).returncode == 0
        assert_becomes(lambda: offset(mirror, "b", LATEST), 10, "the end of the mirror")
        assert_becomes(lambda: offset(mirror, "between-markers", LATEST), offset(broker, "between-markers", LATEST), "its end")
        assert read(mirror.servers, "between-markers") == [b"kept"]
        mirror.restart()  # it then trusts the batches, and not its transaction index
        assert read(mirror.servers, "b") == read(broker.servers, "b") == [b"kept", b"its producer is not fenced"]


@pytest.mark.tiering
@pytest.mark.parametrize("between", ["restart", "branch"])
def test_a_branch_aborts_a_transaction_that_has_only_its_marker_in_the_last_block(folder, between):
    """An open transaction makes an upload end between the record of another one and its marker."""
    (folder / "mirror").mkdir()
    with backed_up(folder, t=TIERED) as broker, backed_up(folder / "mirror") as mirror:
        aborted = open_transaction(broker, "aborted", b"aborted")
        still_open = open_transaction(broker, "open", b"first")
        still_open.produce("t", b"second")
        still_open.flush()
        aborted.abort_transaction()
        eventually(lambda: broker.objects("manifest"))
        if between == "restart":
            broker.restart()
            still_open.commit_transaction()
            source, expected = "t", [b"first"]
        else:
            commit = threading.Timer(2, still_open.commit_transaction)  # the branch is cut at once, but waits for it
            commit.start()
            broker.rows("topic", "branch", "t", "earlier")
            commit.join()
            source, expected = "earlier", []  # the transaction that was open at the cut is aborted in the branch
        broker.rows("topic", "branch", source, "b", "--offsets", "0:2")
        assert mirror.tool("mirror", "create", "old", "--source", broker.servers).returncode == 0
        assert_becomes(lambda: offset(mirror, "b", LATEST), offset(broker, "b", LATEST), "the end of the mirror")
        assert read(mirror.servers, "b") == read(broker.servers, "b") == expected


@pytest.mark.tiering
def test_a_compacted_topic_keeps_its_values_and_deletions(folder):
    compacted = {"cleanup.policy": "compact", "segment.ms": "100", "delete.retention.ms": "200", "min.cleanable.dirty.ratio": "0"}
    with backed_up(folder, "log.cleaner.backoff.ms=100", t=compacted) as broker:
        producer, table, points = Producer({"bootstrap.servers": broker.servers}), {}, {}

        def values_in(topic):
            lines = broker.tool("consume", topic, "--from", "beginning", "--exit-at-end", "-f", r"%k=%s\n").stdout.split()
            return {key: value for key, value in dict(line.split("=") for line in lines).items() if value.startswith("v")}

        for number in range(24):
            if number in (8, 16):  # compaction then removes tombstones that no upload has seen
                broker.store.rename(folder / "away") if number == 8 else (folder / "away").rename(broker.store)
            for _ in range(50):
                key, value = f"k{random.randrange(200)}", random.choice([None, f"v{number}"])
                producer.produce("t", value, key)
                table[key] = value
            assert producer.flush(30) == 0
            time.sleep(0.25)
            if number in (3, 7, 20, 23):
                points[broker.rows("backup", "now")[0]["time"]] = {key: value for key, value in table.items() if value}
        assert list(broker.directory.glob("t-0/compacted-*-[1-9]*")), "no tombstone was removed"
        for number, (at, expected) in enumerate(points.items()):
            broker.rows("topic", "restore", "t", "--as", f"r{number}", "--at", at)
            assert values_in(f"r{number}") == expected
        assert "only as it is now" in broker.tool("topic", "branch", "t", "b", "--offsets", "0:5").stderr
        assert broker.stop() == 0
        assert subprocess.run([BINARY, "verify", "disk", broker.directory]).returncode == 0


@pytest.mark.tiering
def test_a_drill_does_not_touch_the_living_cluster_and_becomes_independent(folder):
    with backed_up(folder, "log.retention.ms=-1", t=TIERED, left_out={"backup.enable": "false"}) as living:
        values = living.fill(40, 40, 100_000)
        write(living.servers, "left_out", 1)
        with living.connect() as c:
            assert c.commit_offset("readers", "t", 17) == 0
        assert "it has backup.enable=false" in living.tool("topic", "branch", "left_out", "b").stderr
        living.rows("backup", "now")
        old_id = cluster_id(living)
        assert "into itself" in living.tool("backup", "restore", "--from", old_id).stderr
        (old_folder,) = living.store.iterdir()
        before = {path: path.stat().st_mtime_ns for path in old_folder.rglob("*.piece")}

        with backed_up(folder, "backup.retention.ms=0", name="drill") as drill:
            assert "has no restore point" in drill.tool("backup", "list", "--from", "1" * 32).stderr
            assert "log.retention.ms" in drill.tool("backup", "restore", "--from", old_id).stderr
            assert drill.tool("config", "set", "--broker-default", "log.retention.ms=-1").returncode == 0
            results = {row["topic"]: row["result"] for row in drill.rows("backup", "restore", "--from", f"file://{old_folder}")}
            assert results == {"__consumer_offsets": "ready", "left_out": "empty: it was not backed up", "t": "ready"}
            assert {row["topic"] for row in drill.rows("tier", "status")} == {"__consumer_offsets", "t"}
            assert "already exists" in drill.tool("backup", "restore", "--from", old_id).stderr
            with drill.connect() as c:
                assert c.committed_offset("readers", "t")[1] == 17
            assert offset(drill, "t", EARLIEST_LOCAL) >= 40 and read(drill.servers, "t") == values
            added = write(drill.servers, "t", 3)
            eventually(lambda: not any(row["borrowing_partitions"] for row in drill.rows("tier", "status")), 30, 0.2)
            drill.rows("backup", "now")
            time.sleep(COLLECTION_S)
            assert {path: path.stat().st_mtime_ns for path in old_folder.rglob("*.piece")} == before
            assert read(living.servers, "t") == values

            living.kill()
            shutil.rmtree(old_folder)
            drill.restart()
            assert read(drill.servers, "t") == values + added
            drill.rows("backup", "verify")


@pytest.mark.tiering
def test_a_missing_object_stops_a_restore_until_it_is_back(folder):
    with backed_up(folder, t={}) as broker:
        values = write(broker.servers, "t", 10)
        broker.rows("backup", "now")
        (piece,) = broker.objects("piece")
        piece.rename(folder / "piece")
        verified = broker.tool("backup", "verify")
        assert verified.returncode == 1 and piece.name in verified.stdout
        broker.rows("topic", "restore", "t", "--as", "r", "--no-wait")
        eventually(lambda: piece.name in broker.tool("tier", "status").stdout, 20, 0.2)
        broker.restart()
        with broker.connect() as c:
            assert c.fetch("r", 0)["error"] != 0 and c.produce("r", batch([b"early"]))[0] != 0
        (folder / "piece").rename(piece)
        assert read(broker.servers, "r") == values and offset(broker, "r", LATEST) == 11


@pytest.mark.tiering
@pytest.mark.parametrize("kind", ["piece", "manifest"])
def test_a_backup_that_has_lost_an_object_is_uploaded_again(folder, kind):
    with backed_up(folder, t={}) as broker:
        values = write(broker.servers, "t", 10)
        (damaged,) = broker.rows("backup", "now")
        broker.objects(kind)[-1].unlink()
        assert "uploading the records again" in broker.tool("backup", "verify").stdout
        broker.rows("backup", "now")
        broker.rows("backup", "verify")
        old = broker.tool("backup", "verify", "--at", damaged["time"])
        assert old.returncode == 1 and "uploading" not in old.stdout, "an old point does not cause another upload"
        broker.rows("topic", "restore", "t", "--as", "r")
        assert read(broker.servers, "r") == values


@pytest.mark.tiering
def test_a_damaged_log_does_not_replace_its_backup(folder):
    with backed_up(folder, t={"segment.bytes": str(8 << 20)}) as broker:
        values = write(broker.servers, "t", 100, 500_000)  # more than one piece
        broker.rows("backup", "now")
        broker.stop()
        with sorted(broker.directory.glob("t-0/*.log"))[-2].open("r+b") as segment:
            segment.seek(1000)
            segment.write(b"damaged")
        broker.start()
        piece = broker.objects("piece")[0]
        piece.rename(folder / "piece")
        assert "uploading the records again" in broker.tool("backup", "verify").stdout
        (folder / "piece").rename(piece)
        eventually(lambda: broker.tool("backup", "now").returncode == 0, 30, 0.5)
        broker.rows("topic", "restore", "t", "--as", "r")
        assert read(broker.servers, "r") == values


@pytest.mark.tiering
@pytest.mark.parametrize("victim", [0, 1, 2])
def test_a_wrong_leader_epoch_on_the_disk_is_not_uploaded(folder, victim):
    values = [b"a", b"b", b"c"]
    with backed_up(folder, t={}) as broker:
        for value in values:
            assert broker.connect().produce("t", batch([value]))[0] == 0
        broker.stop()
        with broker.segments("t")[0].open("r+b") as segment:
            segment.seek(victim * len(batch([b"a"])) + LAST_BYTE_OF_EPOCH)
            segment.write(b"\x08")
        broker.start()
        assert broker.connect().produce("t", batch([b"d"]))[0] == 0
        broker.rows("backup", "now", "--wait", "20")
        assert len(broker.objects("manifest")) < 10
        assert f"offset {victim} does not have the leader epoch" in broker.log()
        broker.rows("topic", "restore", "t", "--as", "r")
        assert read(broker.servers, "r") == [*values, b"d"]


@pytest.mark.tiering
def test_a_point_that_the_store_prevents_fails_with_the_reason(folder):
    with backed_up(folder, "backup.interval.ms=200", t={}) as broker:
        broker.rows("backup", "now")
        away = broker.store.rename(folder / "away")
        write(broker.servers, "t", 1)
        assert "does not exist" in broker.tool("backup", "now").stderr
        eventually(lambda: "no restore point can be made" in broker.tool("backup", "list").stderr, 30, 0.2)
        away.rename(broker.store)
        eventually(lambda: broker.tool("backup", "list").returncode == 0, 30, 0.2)


@pytest.mark.tiering
def test_an_empty_cluster_with_the_id_of_a_lost_one_leaves_its_points_alone(folder):
    with backed_up(folder, t={}) as lost:
        write(lost.servers, "t", 1)
        lost.rows("backup", "now")
        same_id = f"cluster.id={cluster_id(lost)}"
    kept = set(lost.store.glob("*/points/*"))
    with backed_up(folder, same_id, "backup.interval.ms=100", "backup.retention.ms=0", name="empty") as empty:
        assert "an earlier cluster with the same id" in empty.tool("backup", "now").stderr
        eventually(lambda: "an earlier cluster" in empty.get("/health")[1])
        assert set(lost.store.glob("*/points/*")) == kept and lost.objects("piece")

    # The same cluster makes its first point before the volume of the store is mounted.
    real = lost.store.rename(folder / "real")
    with backed_up(folder, same_id, "backup.interval.ms=100", "backup.retention.ms=0", name="early") as early:
        eventually(lambda: list(early.store.glob("*/points/*.point")))
        early.store.rename(folder / "hidden")
        real.rename(early.store)
        eventually(lambda: "not the store that the broker has used" in early.get("/health")[1], 30)
        assert set(lost.store.glob("*/points/*")) == kept


@pytest.mark.tiering
@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("lost", ["folder", "manifest", "first piece", "last piece", "last byte"])
def test_local_retention_waits_while_the_store_lacks_the_records(folder, lost, restarts):
    """Nothing else has noticed the loss, and a broker that has not restarted has the manifest in its cache."""
    with backed_up(folder, t=IN_BOTH_TIERS) as broker:
        values = []
        for _ in range(3):
            values += write(broker.servers, "t", 10)
            broker.rows("backup", "now")
        pieces = broker.objects("piece")
        path = {"folder": broker.store, "manifest": broker.objects("manifest")[-1], "first piece": pieces[0]}.get(
            lost, pieces[-1]
        )
        away = path.rename(folder / "away")
        if lost == "last byte":
            path.write_bytes(away.read_bytes()[:-1])
        if restarts:
            broker.restart()
        assert_retention_waits(broker, "t")
        assert read(broker.servers, "t") == values and broker.tool("tier", "status").returncode == 1
        away.rename(path)
        await_local_start(broker, "t", len(values))
        assert read(broker.servers, "t") == values


@pytest.mark.tiering
def test_local_retention_waits_for_a_lost_page_that_is_still_cached(folder):
    with backed_up(folder, t=IN_BOTH_TIERS) as broker, broker.connect() as c:
        while not broker.objects("page"):
            assert c.produce("t", batch([b"a"]))[0] == 0
            broker.rows("backup", "now")
        broker.rows("topic", "branch", "t", "reads-the-page", "--offsets", "0:5")
        broker.objects("page")[0].unlink()
        assert_retention_waits(broker, "t")


@pytest.mark.tiering
def test_local_retention_checks_all_objects_again_after_it_has_waited(folder):
    with backed_up(folder, t=IN_BOTH_TIERS) as broker:
        for _ in range(2):
            write(broker.servers, "t", 10)
            broker.rows("backup", "now")
        first, second = broker.objects("piece")
        away = second.rename(folder / "away")
        assert_retention_waits(broker, "t")
        first.unlink()
        away.rename(second)
        eventually(lambda: first.name in broker.get("/health")[1], 30, 0.2)
        assert offset(broker, "t", EARLIEST_LOCAL) == 0


@pytest.mark.tiering
def test_local_retention_checks_all_objects_again_after_a_request_has_hung(folder):
    with backed_up(folder, "remote.log.collect.ms=-1", t=IN_BOTH_TIERS) as broker:
        for _ in range(2):
            write(broker.servers, "t", 10)
            broker.rows("backup", "now")
        first, second = broker.objects("piece")
        with replaced_by_a_pipe(second, folder):
            assert_retention_waits(broker, "t")
            assert "the object store does not answer" in broker.get("/health")[1]
            first.unlink()
        eventually(lambda: first.name in broker.get("/health")[1], 30, 0.2)
        assert offset(broker, "t", EARLIEST_LOCAL) == 0


@pytest.mark.tiering
def test_a_check_of_the_local_retention_does_not_wait_behind_later_ones(folder):
    """What it has found would grow old meanwhile."""
    others = dict.fromkeys("uvwx", IN_BOTH_TIERS)  # as many as are checked at once
    with backed_up(folder, "remote.log.collect.ms=-1", t=IN_BOTH_TIERS, **others) as broker, contextlib.ExitStack() as stack:
        write(broker.servers, "t", 10)
        broker.rows("backup", "now")
        (piece,) = broker.objects("piece")
        for topic in others:
            write(broker.servers, topic, 1)
        broker.rows("backup", "now")
        are_awaited = [stack.enter_context(hanging(other)) for other in broker.objects("piece") if other != piece]
        with hanging(piece) as is_awaited:
            expire_locally(broker, "t")
            eventually(is_awaited, 30, 0.1)
            for topic in others:
                expire_locally(broker, topic)
            assert_becomes(lambda: sum(is_awaited() for is_awaited in are_awaited), 3, "the checks that hang")
            time.sleep(1.5)  # the retention has then also asked for the fourth
        assert_becomes(lambda: offset(broker, "t", EARLIEST_LOCAL), 10, "the local start", 20)


@pytest.mark.tiering
def test_a_check_of_the_local_retention_that_has_to_begin_again_stays_reported(folder):
    with backed_up(folder, "remote.log.collect.ms=-1", t=IN_BOTH_TIERS) as broker, contextlib.ExitStack() as stack:
        for _ in range(2):
            write(broker.servers, "t", 10)
            broker.rows("backup", "now")
        first, second = broker.objects("piece")
        with hanging(second):
            assert_retention_waits(broker, "t")
            is_awaited = stack.enter_context(hanging(first))
        eventually(is_awaited, 30, 0.1)
        time.sleep(1)
        assert "does not answer in time" in broker.get("/health")[1]
        stack.close()
        await_local_start(broker, "t", 20)
        eventually(lambda: '"ok"' in broker.get("/health")[1], 30, 0.2)


@pytest.mark.tiering
def test_a_check_of_the_local_retention_does_not_count_for_a_later_upload(folder):
    """The retention does not run while tiering is off, which would cancel the check."""
    with backed_up(folder, "remote.log.collect.ms=-1", "log.retention.check.interval.ms=10000", t=IN_BOTH_TIERS) as broker:
        write(broker.servers, "t", 10)
        broker.rows("backup", "now")
        (old,) = broker.objects("piece")
        with hanging(old) as is_awaited:
            expire_locally(broker, "t")
            eventually(is_awaited, 30, 0.05)
            for change in (
                ("remote.storage.enable=false", "--set", "remote.log.delete.on.disable=true"),
                ("remote.storage.enable=true",),
            ):
                assert broker.tool("topic", "alter", "t", "--set", *change, "--yes").returncode == 0
            broker.rows("backup", "now")
            (new,) = set(broker.objects("piece")) - {old}
            new.unlink()
        assert_retention_waits(broker, "t")
        assert offset(broker, "t", EARLIEST_LOCAL) == 0


@pytest.mark.tiering
def test_a_request_to_the_store_that_hangs_is_reported_and_delays_no_other(folder):
    with backed_up(folder, t=TIERED) as broker:
        write(broker.servers, "t", 10)
        broker.rows("backup", "now")
        await_local_start(broker, "t", 10)
        (piece,) = broker.objects("piece")
        with replaced_by_a_pipe(piece, folder):
            assert broker.tool("tier", "verify", "--timeout", "2").returncode == 1
            eventually(lambda: "has not answered a request" in broker.get("/health")[1], 90, 1)
            assert "has not answered a request" in broker.tool("tier", "status").stdout
            write(broker.servers, "t", 10)
            await_local_start(broker, "t", 20)  # the other objects are still written and read
        eventually(lambda: "has not answered a request" not in broker.get("/health")[1], 30, 0.2)


@pytest.mark.tiering
def test_local_retention_frees_a_disk_on_which_the_metadata_log_has_no_room(folder, loop_devices):
    with backed_up_on_a_small_disk(folder, t=IN_BOTH_TIERS | {"local.retention.ms": "20000"}, other={}) as broker:
        write(broker.servers, "t", 10, 300_000)
        write(broker.servers, "t", 1)
        broker.rows("backup", "now")
        time.sleep(3)  # a checkpoint writes the indexes, without which the last segment cannot be closed
        loop_image.run("mount", "-o", f"remount,size={shutil.disk_usage(broker.directory).used}", broker.directory)
        for number in range(100):  # until the space that the metadata log has reserved is used up
            change = "leader.replication.throttled.replicas=" + ",".join([f"{number}:1"] * 4000)
            if broker.tool("topic", "alter", "other", "--set", change, "--yes", "--timeout", "2").returncode != 0:
                break
        assert "retrying until disk space is available" in broker.log()
        assert offset(broker, "t", EARLIEST_LOCAL) == 0
        eventually(lambda: offset(broker, "t", EARLIEST_LOCAL) > 0, 60, 0.2)


def stop_behind_the_store(broker):
    """Returns the values that its log still has."""
    values = write(broker.servers, "t", 10, 300_000)  # several segments
    write(broker.servers, "t", 1)
    broker.rows("backup", "now")
    broker.stop()
    last = max(broker.directory.glob("t-0/*.log"))
    last.write_bytes(last.read_bytes()[:-20])
    subprocess.run([BINARY, "disk", "repair", last.parent, "--skip-damaged", "--yes"], check=True)
    return values


@pytest.mark.tiering
def test_a_leader_that_is_behind_the_store_says_that_it_lacks_space_and_continues_when_it_has_some(folder, loop_devices):
    with backed_up_on_a_small_disk(folder, t=IN_BOTH_TIERS) as broker:
        disk = broker.directory
        values = stop_behind_the_store(broker)
        loop_image.run("mount", "-o", f"remount,size={shutil.disk_usage(disk).used + 2_000_000}", disk)
        broker.start()
        eventually(lambda: "partitions_offline" in broker.get("/health")[1], 30, 0.2)
        time.sleep(3)  # more attempts
        assert "more disk space" in broker.get("/health")[1]
        assert broker.log().count("cannot be set aside") == 1
        loop_image.run("mount", "-o", "remount,size=200m", disk)
        await_local_start(broker, "t", 11)
        assert read(broker.servers, "t")[:10] == values
        assert "partitions_offline" not in broker.get("/health")[1]


@pytest.mark.tiering
@pytest.mark.parametrize("is_readable", [True, False])
def test_a_leader_that_is_behind_the_store_keeps_its_records(folder, is_readable):
    """It does not ask the store, which may have lost them."""
    with backed_up(folder, t=IN_BOTH_TIERS) as broker:
        values = stop_behind_the_store(broker)
        if not is_readable:
            with min(broker.directory.glob("t-0/*.log")).open("r+b") as segment:
                segment.seek(FIRST_BYTE_OF_LENGTH)
                segment.write(b"\x01")
        broker.start()
        if is_readable:
            await_local_start(broker, "t", 11)
        else:
            eventually(lambda: "its records cannot be set aside" in broker.log(), 30, 0.2)
        kept = b"".join(path.read_bytes() for path in broker.directory.glob("t-0*/*.log"))
        assert all(value in kept for value in values)


@pytest.mark.tiering
def test_restore_points_that_overtake_each_other_leave_no_object_behind(folder):
    with backed_up(folder, t={}) as broker, concurrent.futures.ThreadPoolExecutor() as pool:
        for _ in range(30):
            list(pool.map(lambda _: broker.rows("backup", "now"), range(3)))
        assert_becomes(
            lambda: len(list(broker.store.glob("*/points/*.point"))), len(broker.rows("backup", "list")), "the objects"
        )


@pytest.mark.tiering
@pytest.mark.parametrize("repair", ["upload again", "delete records"])
def test_a_lost_piece_with_local_records_is_repaired_as_the_guide_says(folder, repair):
    with backed_up(folder, t=IN_BOTH_TIERS) as broker:
        values = []
        for _ in range(2):
            values += write(broker.servers, "t", 10)
            broker.rows("backup", "now")
        broker.objects("piece")[0].unlink()
        assert_retention_waits(broker, "t")
        assert "records before offset 10" in broker.tool("tier", "status", "--json").stdout
        if repair == "upload again":
            alter = "topic", "alter", "t", "--set"
            assert broker.tool(*alter, "local.retention.ms=-2").returncode == 0
            assert (
                broker.tool(*alter, "remote.storage.enable=false", "--set", "remote.log.delete.on.disable=true").returncode == 0
            )
            assert broker.tool(*alter, "remote.storage.enable=true", "--set", "local.retention.ms=100").returncode == 0
        else:
            broker.delete_records(10)
        start = 0 if repair == "upload again" else 10
        await_local_start(broker, "t", 20)
        assert read(broker.servers, "t", start=start) == values[start:]
        broker.rows("backup", "now")
        broker.rows("backup", "verify")


@pytest.mark.tiering
def test_tier_status_fails_without_the_store_although_all_topics_are_idle(folder):
    with backed_up(folder, t={}) as broker:
        broker.rows("backup", "now")
        broker.store.rename(folder / "away")
        eventually(lambda: "the object store cannot be used" in broker.get("/health")[1], 30)
        status = broker.tool("tier", "status", "--json")
        assert status.returncode == 1 and "does not exist" in status.stdout


@pytest.mark.tiering
def test_a_failure_at_the_start_does_not_fail_a_backup_before_the_next_step(folder):
    """The first attempt of a leader comes before the first answer of the store."""
    with backed_up(folder, t=IN_BOTH_TIERS) as broker:
        write(broker.servers, "t", 10)
        broker.rows("backup", "now")
        broker.stop()
        broker.settings = [s for s in broker.settings if "task.interval" not in s] + [
            "remote.log.manager.task.interval.ms=600000"
        ]
        broker.start()
        write(broker.servers, "t", 10)
        time.sleep(6)  # longer than a failure may last
        broker.rows("backup", "now")


@pytest.mark.tiering
def test_a_point_succeeds_as_soon_as_a_failed_upload_can(folder):
    with backed_up(folder, t={}) as broker:
        write(broker.servers, "t", 1)
        broker.rows("backup", "now")
        (manifest,) = broker.objects("manifest")
        away = manifest.rename(folder / "away")
        manifest.mkdir()  # which cannot be read, but is not missing
        broker.restart()
        write(broker.servers, "t", 1)
        eventually(lambda: "t-0 cannot be uploaded" in broker.get("/health")[1], 30)
        assert "t-0 cannot be uploaded" in broker.tool("backup", "now").stderr
        time.sleep(10)  # the pauses between the attempts grow to several seconds
        manifest.rmdir()
        away.rename(manifest)
        broker.rows("backup", "now")


@pytest.mark.tiering
def test_a_missing_restore_point_is_an_error_with_advice(folder):
    with backed_up(folder, t={}) as broker:
        broker.rows("backup", "now")
        max(broker.store.glob("*/points/*.point")).unlink()
        assert "Choose another one with --at" in broker.tool("topic", "restore", "t", "--as", "u").stderr


@pytest.mark.tiering
def test_the_reason_of_a_failed_upload_is_forgotten_although_nothing_is_due(folder):
    """The store is ahead of the restored disks, so the leader drops the backup, and has no reason to upload before the next point."""
    with backed_up(folder, t={}) as broker:
        for number in range(3):
            write(broker.servers, "t", 1)
            broker.rows("backup", "now")
            if number == 0:
                broker.copy_disks("older")
        away = broker.store.rename(folder / "away")
        broker.restore_disks("older")
        eventually(lambda: "t-0 cannot be uploaded" in broker.get("/health")[1], 30)
        away.rename(broker.store)
        eventually(lambda: "cannot be uploaded" not in broker.get("/health")[1], 30)
        broker.rows("backup", "now")


@pytest.mark.tiering
def test_a_lost_store_is_replaced_as_the_guide_says(folder):
    with backed_up(folder, plain={}, tiered=IN_BOTH_TIERS) as broker:
        values = {topic: write(broker.servers, topic, 10) for topic in ("plain", "tiered")}
        broker.rows("backup", "now")
        broker.store.rename(folder / "lost")
        broker.store.mkdir()
        assert "not the store that the broker has used" in broker.tool("backup", "now").stderr
        assert_retention_waits(broker, "tiered")
        alter = "topic", "alter", "tiered", "--set"
        assert broker.tool(*alter, "remote.storage.enable=false", "--set", "remote.log.delete.on.disable=true").returncode == 0
        (broker.directory / "object-store-marker").unlink()
        broker.restart()
        assert broker.tool(*alter, "remote.storage.enable=true").returncode == 0

        def has_backup():
            broker.tool("backup", "now", "--wait", "5")
            return broker.tool("backup", "verify").returncode == 0

        eventually(has_backup, 60)
        for topic, written in values.items():
            broker.rows("topic", "restore", topic, "--as", f"{topic}-again")
            assert read(broker.servers, f"{topic}-again") == written


@pytest.mark.tiering
def test_a_backup_is_uploaded_again_after_a_second_restore_of_the_disks(folder):
    """The history in between deletes the first pieces of the newer copy, and must not leave its last manifest for it to continue."""

    def write_points(count):
        values = []
        for _ in range(count):
            values += write(broker.servers, "t", 1)
            broker.rows("backup", "now")
        return values

    with backed_up(folder, t={}) as broker:
        values = write_points(2)
        broker.copy_disks("older")
        known = broker.objects("piece")
        values += write_points(5)
        broker.copy_disks("newer")
        doomed = next(piece for piece in broker.objects("piece") if piece not in known)
        broker.restore_disks("older")
        assert broker.tool("config", "set", "--broker-default", "backup.retention.ms=1000").returncode == 0
        write_points(2)
        broker.take_over()
        eventually(lambda: not doomed.exists(), 30)
        broker.restore_disks("newer")
        broker.take_over()
        values += write_points(1)
        broker.rows("backup", "verify")
        broker.rows("topic", "restore", "t", "--as", "restored")
        assert read(broker.servers, "restored") == values


def configure(broker, settings):
    done = broker.tool("config", "set", "--topic", "t", "--yes", *(f"{key}={value}" for key, value in settings.items()))
    assert done.returncode == 0, done.stderr


@pytest.mark.tiering
@pytest.mark.parametrize("backup", ["continues", "has not begun", "is switched off"])
@pytest.mark.parametrize("later_uploads", [0, 2])
def test_metadata_from_before_a_topic_was_tiered_do_not_replace_its_only_copy(folder, backup, later_uploads):
    with backed_up(folder) as broker:
        broker.rows("backup", "now")  # otherwise the first restore point could come at any moment
        with broker.connect() as c:
            c.create_topic("t")
        values = write(broker.servers, "t", 3)
        if backup != "has not begun":
            broker.rows("backup", "now")
        broker.copy_disks("older")
        configure(broker, TIERED)
        assert_becomes(lambda: offset(broker, "t", EARLIEST_LOCAL), 3, "the local start")
        for _ in range(later_uploads):
            values += broker.fill(3, len(values) + 3)
        broker.restore_disks("older", METADATA_LOG)
        eventually(lambda: f"alone has the offsets 0 to {len(values) - 1}" in broker.get("/health")[1], 30)
        if backup == "is switched off":
            configure(broker, {"backup.enable": "false"})
            time.sleep(2)  # for the leader, which would drop the backup now
        configure(broker, TIERED)
        assert_becomes(lambda: offset(broker, "t", EARLIEST), 0, "the start of the topic")
        values += broker.fill(1, len(values) + 1)
        assert read(broker.servers, "t") == values
        broker.rows("backup", "now")


@pytest.mark.tiering
def test_disks_from_before_a_topic_was_tiered_do_not_harm_a_newer_copy(folder):
    with backed_up(folder, "backup.retention.ms=0", t={}) as broker:
        values = write(broker.servers, "t", 3)
        broker.rows("backup", "now")
        broker.copy_disks("older")
        configure(broker, TIERED)
        values += broker.fill(3, 6)
        broker.copy_disks("newer")
        shutil.copytree(folder / "older", folder / "older again")
        for copy in "older", "older again":
            broker.restore_disks(copy)
            collect_garbage(broker)
        configure(broker, {"backup.enable": "false"})
        collect_garbage(broker)
        configure(broker, TIERED)
        collect_garbage(broker)
        broker.await_other_copy()
        broker.restore_disks("newer")
        assert read(broker.servers, "t") == values


@pytest.mark.tiering
@pytest.mark.parametrize("is_backed_up", ["true", "false"])
def test_tiered_records_before_a_gap_are_kept(folder, is_backed_up):
    with backed_up(folder, "backup.retention.ms=0", t={"backup.enable": is_backed_up}) as broker:
        broker.rows("backup", "now")
        broker.copy_disks("older")
        configure(broker, TIERED)
        broker.fill(3, 3)
        only_copy = broker.objects("piece")[-1]
        configure(broker, {"local.retention.ms": "-2", "remote.log.copy.disable": "true"})
        write(broker.servers, "t", 2)
        broker.delete_records(4)  # the older metadata do not know of this, so offset 3 seems to be lost
        broker.restore_disks("older", METADATA_LOG)
        collect_garbage(broker)
        configure(broker, TIERED)
        broker.fill(1, 6)
        broker.fill(1, 7)
        collect_garbage(broker)
        assert only_copy.exists()


@pytest.mark.tiering
def test_older_metadata_that_forbid_uploads_ask_for_them(folder):
    paused = {"remote.storage.enable": "true", "remote.log.copy.disable": "true", "retention.ms": "-1"}
    with backed_up(folder, t=paused) as broker:
        broker.rows("backup", "now")
        broker.copy_disks("older")
        resumed = {**TIERED, "remote.log.copy.disable": "false"}
        configure(broker, resumed)
        values = broker.fill(3, 3) + broker.fill(3, 6)
        objects = set(broker.objects())
        broker.restore_disks("older", METADATA_LOG)
        eventually(lambda: "set remote.log.copy.disable=false" in broker.get("/health")[1], 30)
        assert set(broker.objects()) <= objects, "the leader writes nothing while it waits"
        configure(broker, resumed)
        assert_becomes(lambda: offset(broker, "t", EARLIEST), 0, "the start of the topic")
        assert read(broker.servers, "t") == values


@pytest.mark.tiering
def test_first_uploads_that_were_not_committed_are_collected(folder):
    """Uploads are switched off while they run. With so many partitions, the controller refuses some of them."""
    partitions = range(64)
    with backed_up(folder, "backup.interval.ms=-1", "remote.log.upload.interval.ms=100") as broker, broker.connect() as c:
        c.create_topic("t", len(partitions))
        producer = Producer({"bootstrap.servers": broker.servers})
        for partition in partitions:
            producer.produce("t", b"value", partition=partition)
        assert producer.flush(30) == 0
        c.alter_config("t", {"remote.storage.enable": "true"})
        eventually(broker.objects, step=0)
        c.alter_config("t", {"remote.log.copy.disable": "true"})
        time.sleep(2)  # for the leader to notice the refusals
        c.alter_config("t", {"retention.ms": "100"})
        assert_becomes(lambda: {offset(broker, "t", EARLIEST, partition) for partition in partitions}, {1}, "the starts")
        broker.restart()
        assert_becomes(broker.objects, [], "the objects", 30)
        assert "metadata are older" not in broker.log()


@pytest.mark.tiering
def test_older_metadata_continue_a_tier_that_was_switched_off_and_on(folder):
    with backed_up(folder, t=TIERED) as broker:
        broker.fill(3, 3)
        configure(broker, {"local.retention.ms": "3600000"})
        values = write(broker.servers, "t", 3)
        broker.rows("backup", "now")
        broker.copy_disks("older")
        configure(broker, {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        configure(broker, TIERED)
        values += broker.fill(3, 9) + broker.fill(3, 12)
        broker.restore_disks("older", METADATA_LOG)
        broker.rows("backup", "now")
        assert read(broker.servers, "t", start=3) == values


@pytest.mark.tiering
def test_a_second_restore_with_the_same_cluster_id_takes_nothing_from_the_first(folder):
    same_id = "cluster.id=AAAAAAAAAAAAAAAAAAAAQg"
    with backed_up(folder, t=TIERED) as lost:
        values = lost.fill(3, 3)
        (early,) = lost.rows("backup", "now")
        values += lost.fill(5, 8)
        lost.rows("backup", "now")
        restore = "backup", "restore", "--from", cluster_id(lost)
    with backed_up(folder, same_id, name="first") as first:
        first.rows(*restore, "--at", early["time"])
        for end in 7, 10, 13:  # after the seal
            first.fill(3, end)
        first.delete_records(2)
        first.fill(1, 14)
        first.rows("backup", "now")
    with backed_up(folder, same_id, name="second") as second:
        assert "another cluster.id" in second.tool(*restore).stderr
        shutil.rmtree(second.store / f"{0x42:032x}" / "points")
        second.rows(*restore)
        values += second.fill(1, 10)
        assert read(second.servers, "t") == values


@pytest.mark.tiering
def test_users_and_rights_are_restored_and_checked(folder):
    def backup(c, action, **fields):
        return ask(c, "Backup", 0, Action=action, TimeoutMs=20_000, **{"Topic": "t", "NewTopic": "b", **fields})["ErrorCode"]

    first_users = users.secured(folder, "admin=admin-password\nann=ann-password\n")
    with TieredBroker(folder, ON_REQUEST, *first_users) as old:
        old.start()
        admin, ann = users.session(old, "admin"), users.session(old, "ann")
        assert admin.create_topic("t") == 0 == admin.produce("t", batch([b"a"]))[0]
        assert [backup(ann, action) for action in range(6)] == [CLUSTER_AUTHORIZATION_FAILED] * 5 + [TOPIC_AUTHORIZATION_FAILED]
        for need, answer in (
            ((rights.TOPIC, "b", rights.CREATE), TOPIC_AUTHORIZATION_FAILED),
            ((rights.TOPIC, "t", rights.READ), 0),
        ):
            ask(admin, "CreateAcls", 3, Creations=[rights.acl(rights.Need(*need))])
            assert backup(ann, BRANCH) == answer
        assert backup(ann, BRANCH, NewTopic="c") == TOPIC_AUTHORIZATION_FAILED and backup(admin, MAKE_POINT) == 0
        (old_folder,) = old.store.iterdir()
    with TieredBroker(folder, ON_REQUEST, *users.secured(folder, "admin=new-password\n"), name="new") as new:
        new.start()
        admin = users.session(new, "admin", "new-password")
        assert backup(admin, RESTORE_CLUSTER, Cluster=bytes.fromhex(old_folder.name)) == 0
        assert users.session(new, "admin") is None and len(found(ask(admin, "DescribeAcls", 3, **users.ALL_ACLS), "Host")) == 2
        ann = users.session(new, "ann")
        eventually(lambda: ann.fetch("t", 0)["records"])
        assert ann.fetch("b", 0)["error"] == TOPIC_AUTHORIZATION_FAILED


@pytest.mark.tiering
@pytest.mark.parametrize("family", ["backup", "tier"])
def test_a_verification_does_not_trust_the_cache(folder, family):
    with backed_up(folder, t=TIERED) as broker:
        broker.fill(10, 10)
        broker.rows("backup", "now")
        broker.rows(family, "verify")
        broker.objects("piece")[0].unlink()
        assert "could not be read" in broker.tool(family, "verify", "--timeout", "2").stderr
