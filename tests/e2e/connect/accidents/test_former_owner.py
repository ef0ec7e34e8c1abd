"""A worker is frozen in the middle of a write, is replaced, and then continues."""

import json
import time

import pytest

from lib.harness import assert_becomes, batches_of, eventually, poll_until
from lib.pipelines.connect import PLAIN_JSON, consume, produce

pytestmark = pytest.mark.databases
on_both = pytest.mark.parametrize("server", ["postgres", "mariadb"], indirect=True)
UPSERTS = {"insert.mode": "upsert", "pk.mode": "record_key", "pk.fields": "id", "delete.enabled": "true"}


def send(takeover, **versions):
    records = [{"key": key[1:], "value": v and json.dumps({"v": v}), "partition": 0} for key, v in versions.items()]
    produce(takeover.bootstrap, "t", records)


@on_both
@pytest.mark.parametrize("offsets_table", ["millrace_sink_offsets", "none"])
def test_a_replaced_sink_leaves_no_old_rows(takeover, db, offsets_table):
    """Without its table the sink has no fence, like Cassandra's and Neo4j's, and the later records are delivered again."""
    db.run("CREATE TABLE t (id int PRIMARY KEY, v int)")
    takeover.to_target.target_port = db.port
    login = db.login() | {"connection.url": db.url().replace(str(db.port), str(takeover.to_target.port))}
    config = {"connector.class": "JdbcSinkConnector", "topics": "t", **PLAIN_JSON, **login, **UPSERTS}
    is_fenced = offsets_table != "none"
    takeover.start(standalone=is_fenced)
    send(takeover, k1=1, k2=1)
    takeover.first.http.create("out", config | ({} if is_fenced else {"offsets.table": "none"}))
    takeover.first.http.await_committed("out", 2)

    takeover.to_target.hold()
    send(takeover, k1=2, k2=2)
    takeover.replace_first(takeover.to_target)
    if is_fenced:
        takeover.second.http.create("out", config)
    send(takeover, k1=3, k2=None)
    takeover.second.http.await_committed("out", 6)
    takeover.wake_first()
    if not is_fenced:
        assert eventually(lambda: "delivering them again" in takeover.first.log() + takeover.second.log(), 40)
        assert_becomes(lambda: db.rows("SELECT * FROM t"), [("1", "3")], "the rows", 30)
    else:
        was_rejected = poll_until(lambda: "millrace_sink_offsets" in takeover.first.log(), 30)
        assert db.rows("SELECT * FROM t") == [("1", "3")]
        assert was_rejected


@on_both
def test_a_replaced_capture_task_brings_no_old_rows_back(takeover, db):
    def latest():
        events = {m.key(): m.value() and json.loads(m.value())["after"] for m in consume(takeover.bootstrap, "t")}
        return [row for row in events.values() if row]

    db.run("CREATE TABLE t (id int PRIMARY KEY, v varchar(9)); INSERT INTO t VALUES (1, 'first'), (2, 'first')")
    route = {
        "transforms": "r",
        "transforms.r.type": "RegexRouter",
        "transforms.r.regex": r"p\.\w+\.t",
        "transforms.r.replacement": "t",
    }
    takeover.start()
    takeover.first.http.create("in", {**db.capture(), "topic.prefix": "p", **PLAIN_JSON, **route})
    takeover.first.http.await_task("in", says="streaming changes")
    assert_becomes(latest, [{"id": 1, "v": "first"}, {"id": 2, "v": "first"}], "the snapshot", 30)

    takeover.to_broker.hold()
    db.run("UPDATE t SET v = 'second'")
    time.sleep(1)  # for the task to send its records, or the start of their transaction
    takeover.replace_first(takeover.to_broker)
    if db.product == "postgresql":  # as wal_sender_timeout would
        db.run("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots")
    db.run("UPDATE t SET v = 'third' WHERE id = 1; DELETE FROM t WHERE id = 2")
    assert_becomes(latest, [{"id": 1, "v": "third"}], "the rows after the takeover", 60)
    takeover.wake_first()
    db.run("INSERT INTO t VALUES (3, 'last')")
    assert eventually(lambda: {"id": 3, "v": "last"} in latest(), 60)
    time.sleep(2)
    assert latest() == [{"id": 1, "v": "third"}, {"id": 3, "v": "last"}]
    assert [task["state"] for task in takeover.second.http.tasks("in")] != ["FAILED"]


@on_both
def test_a_capture_task_stores_even_its_tables_behind_the_fence(platform, db):
    """Otherwise a replaced task could overwrite what its successor knows about their definitions and snapshots."""
    db.run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
    platform.worker.create("in", {**db.capture(), "topic.prefix": "p"})
    platform.worker.await_task("in", says="streaming changes")
    assert [entry for entry in platform.worker.offsets("in") if "subject" in entry["partition"]]
    with platform.connect() as c:
        partitions = {message.partition() for message in consume(platform.bootstrap, "connect-offsets")}
        batches = [b for p in partitions for b in batches_of(c.fetch("connect-offsets", 0, p)["records"])]
    is_transactional = 0x10
    assert batches and all(b["attributes"] & is_transactional for b in batches)
