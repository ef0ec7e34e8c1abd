"""Each record is in an Iceberg table exactly once, and the table's metadata stays small."""

import json
import random
import signal
import threading
import time
from urllib.parse import urlsplit

import confluent_kafka
import fastavro
import pytest

from lib.clients.disk_client import delete_topic
from lib.harness import assert_becomes, pause
from lib.pipelines.connect import produce, produce_in_transactions
from lib.pipelines.sinks import Sink
from lib.targets.iceberg import INTERVAL, UPSERTS, created_with

pytestmark = [pytest.mark.iceberg, pytest.mark.clients("iceberg", "object-stores")]


def rows(first, end):
    return [{"id": n} for n in range(first, end)]


def commit_each(sink, first, end):
    for n in range(first, end):
        sink.produce(rows(n, n + 1))
        sink.await_committed(n + 1)


def read_again(sink):
    sink.connect.set_state("sink", "stop")
    assert_becomes(lambda: sink.connect.delete("/connectors/sink/offsets")[0], 200, "the group's offsets are deleted")
    sink.connect.set_state("sink", "resume")


def add_snapshot(table, branch, manifest_list, parent=None):
    """As another writer."""
    metadata = table.metadata()
    snapshot = {"snapshot-id": 2, "manifest-list": manifest_list, "summary": {"operation": "delete"}}
    snapshot |= {"sequence-number": metadata["last-sequence-number"] + 1, "timestamp-ms": metadata["last-updated-ms"]}
    snapshot["schema-id"] = metadata["current-schema-id"]  # optional, but DuckDB 2.0 reads no table that lacks one
    table.update({"action": "add-snapshot", "snapshot": snapshot | ({"parent-snapshot-id": parent} if parent else {})})
    table.set_reference(branch, 2)


def test_aborted_records_stay_out_and_the_snapshot_has_the_offsets(sink, table):
    sink.create_topic("t")
    producer = confluent_kafka.Producer({"bootstrap.servers": sink.bootstrap, "transactional.id": "x"})
    producer.init_transactions()
    for n, end in enumerate([producer.abort_transaction, producer.commit_transaction]):
        producer.begin_transaction()
        producer.produce("t", json.dumps({"id": n}))
        producer.flush()
        end()
    sink.create(table.settings)
    sink.await_committed(4)
    assert table.ids() == [1]
    assert list(json.loads(table.snapshots()[-1]["summary"]["millrace.offsets.sink"]).values()) == [{"0": 3}]


@pytest.mark.parametrize("fault", ["sent twice", "answer lost", "request lost", "request late", "worker killed"])
def test_a_commit_whose_outcome_is_unknown(sink, table, gateway, fault):
    late, happened = [], threading.Event()
    gateway.on_commit = {
        "sent twice": [lambda forward: forward() and forward()],
        "answer lost": [lambda forward: forward() and (504, {})],
        "request lost": [lambda _: (504, {})],
        "request late": [lambda forward: late.append(forward) or (504, {}), lambda forward: late[0]() and forward()],
        "worker killed": [lambda forward: (sink.worker.kill(), forward(), happened.set())[1]],
    }[fault]
    sink.create(table.settings, gateway.settings)
    sink.produce(rows(0, 1))
    if fault == "worker killed":
        assert happened.wait(60)
        sink.kill_and_start()
    sink.await_committed(1)
    commit_each(sink, 1, 2)
    assert table.ids() == [0, 1] and len(table.snapshots()) == 2 and not gateway.on_commit


def test_a_late_commit_keeps_its_files_when_another_branch_has_moved(sink, table, gateway):
    late = []
    gateway.on_commit = [
        lambda forward: late.append(forward) or add_snapshot(table, "other", "unread.avro") or (504, {}),
        lambda forward: late[0]() and forward(),
    ]
    sink.create(table.settings, gateway.settings)
    commit_each(sink, 0, 1)
    assert table.ids(snapshot=table.head()) == [0] and not gateway.on_commit


def test_a_task_that_has_lost_its_partition_cannot_commit(sink, table, gateway, settings):
    frozen, thawed = threading.Event(), threading.Event()

    def freeze(forward):
        pause(sink.worker.process)
        frozen.set()
        thawed.wait(120)
        return forward()

    gateway.on_commit = [freeze]
    sink.create(table.settings, gateway.settings)
    sink.produce(rows(0, 5))
    assert frozen.wait(60)
    with Sink(sink.files, sink.broker, settings, "second") as successor:
        successor.create(table.settings)
        commit_each(sink, 5, 6)
    thawed.set()
    sink.worker.process.send_signal(signal.SIGCONT)
    commit_each(sink, 6, 7)
    assert table.ids() == list(range(7)) and "another task has stored some of the same records" in sink.log()


def test_offsets_outlive_the_snapshots_that_another_writer_expires(sink, table):
    sink.create(table.settings)
    commit_each(sink, 0, 1)
    own = table.head()
    assert table.compact() == 1
    table.update({"action": "remove-snapshots", "snapshot-ids": [own]})
    read_again(sink)
    commit_each(sink, 1, 2)
    assert table.ids() == [0, 1]


def test_a_rollback_takes_the_offsets_back(sink, table):
    sink.create(table.settings)
    commit_each(sink, 0, 3)
    table.set_reference("main", table.snapshots()[0]["snapshot-id"])
    read_again(sink)
    commit_each(sink, 3, 4)
    assert table.ids() == [0, 1, 2, 3]


@pytest.mark.parametrize("is_running", [False, True])
def test_a_sink_does_not_pass_the_records_that_a_rollback_has_removed(sink, table, is_running):
    sink.create(table.settings)
    commit_each(sink, 0, 2)
    if not is_running:
        sink.connect.set_state("sink", "stop")
    table.set_reference("main", table.snapshots()[0]["snapshot-id"])
    sink.connect.set_state("sink", "resume")
    sink.produce(rows(2, 3))
    assert "set the offset to 1" in sink.await_failure() and table.ids() == [0]
    sink.set_offset(1)
    assert_becomes(table.ids, [0, 1, 2], "the rows", 30)


def test_a_commit_that_the_catalog_loses_fails_the_task(sink, table):
    sink.create(table.settings)
    commit_each(sink, 0, 2)
    first, lost = (snapshot["snapshot-id"] for snapshot in table.snapshots())
    table.set_reference("main", first)
    table.update({"action": "remove-snapshots", "snapshot-ids": [lost]})
    sink.produce(rows(2, 3))
    assert "the catalog has lost a commit" in sink.await_failure()
    read_again(sink)
    sink.await_committed(3)
    assert table.ids() == [0, 1, 2]


@pytest.mark.parametrize("count", [2, 9])
def test_a_topic_that_is_created_again_has_offsets_of_its_own(sink, table, count):
    sink.produce(rows(0, 5))
    sink.create(table.settings)
    sink.await_committed(5)
    with sink.broker.connect() as c:
        assert delete_topic(c, "t") == 0
    Sink(sink.files, sink.broker, name="producer").produce(rows(5, 5 + count))
    assert_becomes(lambda: "was created again" in sink.log(), True, "the worker has noticed it")
    assert_becomes(table.ids, list(range(5 + count)), "the records of both topics", 30)


@pytest.mark.parametrize("transactions", [[1], [9], [4, 3]], ids=["shorter", "another record", "a marker"])
def test_restored_brokers_cause_no_skipped_record(sink, table, transactions):
    sink.produce(rows(0, 2))
    sink.create(table.settings)
    sink.await_committed(2)
    sink.back_up_broker()
    sink.kill_and_start()
    produce(sink.bootstrap, "t", [json.dumps(row) for row in rows(2, 7)])
    sink.await_committed(7)
    sink.restore_broker()
    produce_in_transactions(sink.bootstrap, "t", [[json.dumps(row) for row in rows(100, 100 + n)] for n in transactions])
    for _ in range(2):
        sink.kill_and_start()
        assert "up to offset 6 that the topic no longer has" in sink.await_failure()
    assert sink.committed() == 2 and table.ids() == list(range(7))


def test_a_branch_begins_at_main_and_leaves_it_alone(sink, table):
    sink.create(table.settings)
    commit_each(sink, 0, 1)
    sink.create(table.settings, {"iceberg.tables.default-commit-branch": "audit"})
    sink.await_activity("0 records wait")
    commit_each(sink, 1, 3)
    assert table.ids(snapshot=table.head()) == [0] and table.ids(snapshot=table.head("audit")) == [0, 1, 2]


def entries_of(location):
    with open(urlsplit(location).path, "rb") as file:
        return list(fastavro.reader(file))


def files_in_use(table):
    lists = {snapshot["manifest-list"] for snapshot in table.snapshots()}
    manifests = {entry["manifest_path"] for name in lists for entry in entries_of(name)}
    files = {entry["data_file"]["file_path"] for name in manifests for entry in entries_of(name) if entry["status"] != 2}
    return {urlsplit(name).path for name in lists | manifests | files}


def test_manifests_are_merged_and_snapshots_expire_with_their_files(sink, table):
    limits = {
        "commit.manifest.min-count-to-merge": 3,
        "history.expire.max-snapshot-age-ms": 1,
        "history.expire.min-snapshots-to-keep": 2,
    }
    sink.create(table.settings, created_with(limits))
    commit_each(sink, 0, 2)
    table.set_reference("kept", table.head(), "tag")
    commit_each(sink, 2, 5)
    assert table.compact() == 5
    commit_each(sink, 5, 12)
    _, before, last = table.snapshots()
    assert len(entries_of(last["manifest-list"])) <= 3
    assert table.ids() == list(range(12)) and table.ids("id", "=", 6) == [6]
    assert table.ids(snapshot=before["snapshot-id"]) == list(range(11)) and table.ids(snapshot=table.head("kept")) == [0, 1]
    assert set(map(str, table.files("data/*") | table.files("metadata/*.avro"))) == files_in_use(table)


def test_a_manifest_that_has_lost_its_end_is_not_merged(sink, table):
    sink.create(table.settings, created_with({"commit.manifest.min-count-to-merge": 2}))
    commit_each(sink, 0, 1)
    [manifest] = table.files("metadata/*-m000.avro")
    content = manifest.read_bytes()
    manifest.write_bytes(content[: content.index(content[-16:]) + 16])  # up to the first sync marker
    sink.produce([{"id": 1}])
    assert "fewer files than its list says" in sink.await_failure()


def test_expiry_spares_the_snapshot_at_which_another_branch_begins(sink, table):
    sink.create(table.settings, {"iceberg.tables.max-snapshots": 2}, created_with({"commit.manifest.min-count-to-merge": 5}))
    commit_each(sink, 0, 2)
    first, fork = table.snapshots()
    add_snapshot(table, "other", first["manifest-list"], fork["snapshot-id"])  # deletes what `fork` has added
    commit_each(sink, 2, 7)
    assert len(table.snapshots()) == 5 and table.ids(snapshot=fork["snapshot-id"]) == [0, 1]


@pytest.mark.parametrize(
    "more, count",
    [({}, 2), (created_with({"gc.enabled": "false"}), 3), ({"iceberg.tables.expire-snapshots-enabled": "false"}, 3)],
)
def test_the_limit_of_snapshots(sink, table, more, count):
    sink.create(table.settings, {"iceberg.tables.max-snapshots": 2}, more)
    commit_each(sink, 0, 3)
    assert len(table.snapshots()) == count


@pytest.mark.settings("sink.buffer.max.bytes=4194304")
def test_memory_is_bounded_with_many_keys_and_partitions(sink, table, seed):
    small = {INTERVAL: 3_600_000, "iceberg.tables.key-cache-bytes": 1 << 20, "iceberg.tables.default-partition-by": "part"}
    for first in range(0, 600_000, 50_000):
        sink.produce(
            [
                b'{"id":%d,"n":%d,"part":%d,"text":"%x"}' % (n % 550_000, n, n % 3, random.getrandbits(400))
                for n in range(first, first + 50_000)
            ]
        )
    sink.produce([b"no JSON"])  # the task commits all that it has before it fails
    before = sink.worker.memory_mb("VmHWM")
    sink.create(table.settings, UPSERTS, small)
    sink.connect.await_task("sink", "FAILED", seconds=200)
    assert table.snapshots()[-1]["summary"].items() >= {"total-records": "600000", "total-position-deletes": "50000"}.items()
    assert [row["n"] for row in table.rows(("id", "<", 2))] == [550_000, 550_001]
    assert sink.worker.memory_mb("VmHWM") - before < 64


@pytest.mark.parametrize("catalog, tasks", [("on_minio", 3), ("on_seaweedfs", 1)], indirect=["catalog"], scope="module")
def test_kills_of_the_worker_the_catalog_and_the_store(sink, table, tasks, seed):
    """SeaweedFS takes only one writer: tests/findings/seaweedfs-iceberg-loses-commits.sh."""
    sink.create_topic("t", 3)
    sink.create(
        table.settings,
        {"tasks.max": tasks, "iceberg.tables.max-snapshots": 5},
        created_with({"commit.manifest.min-count-to-merge": 5}),
    )
    count = 0
    for victim in [None, table.catalog, None, getattr(table.catalog, "store", None), None]:
        goal = sink.log().count("files to shop.") + random.randint(3, 9)
        while sink.log().count("files to shop.") < goal:
            assert "FAILED" not in str(states := sink.connect.tasks("sink")), states
            for partition in range(3):
                sink.produce(rows(count, count := count + 5), partition=partition)
            time.sleep(random.random() / 10)
        if victim:
            victim.kill()
            victim.start()
        else:
            sink.kill_and_start()
    sink.connect.await_committed("sink", count, 120)
    assert table.ids() == list(range(count))
