"""The slot and the offsets: no gap, no repeat, and no WAL that piles up."""

import json

import pytest

from lib.certificates import Authority
from lib.harness import eventually
from lib.pipelines.connect import consume
from lib.pipelines.postgres_capture import Capture

TABLE = "CREATE TABLE t (id int PRIMARY KEY, body text)"


def ids(capture, count=0):
    return [(op, row["id"]) for op, row in capture.changes("t", count)]


def replace_offset(capture, offset):
    entries = [{"partition": {"server": capture.name}, "offset": offset}]
    capture.node.worker.expect((200,), "PATCH", f"/connectors/{capture.name}/offsets", {"offsets": entries})


def test_restarts_inside_a_copy_and_inside_a_transaction(capture):
    capture.run(TABLE)
    capture.start({"value.converter.schemas.enable": "false", "provide.transaction.metadata": "true"})
    count, inside = 30000, []
    rows = "".join(f"{i}\n" for i in range(count))
    capture.run(f"BEGIN; COPY t (id) FROM STDIN;\n{rows}\\.\nUPDATE t SET body = 'x' WHERE id % 3 = 0; COMMIT")
    while (offset := capture.offset())["messageType"] != "COMMIT" or not inside:
        if offset["messageType"] != "COMMIT" and offset not in inside:
            inside.append(offset)
            capture.run("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots" if len(inside) in (1, 4) else "")
    capture.catch_up()
    assert inside[0]["lsn_events_processed"] > 1
    values = [json.loads(message.value()) for message in consume(capture.node.bootstrap, f"{capture.name}.public.t")]
    expected = [("c", i) for i in range(count)] + [("u", i) for i in range(0, count, 3)]
    assert [(value["op"], value["after"]["id"]) for value in values] == expected
    assert [value["transaction"]["total_order"] for value in values] == list(range(1, len(expected) + 1))
    assert [value["status"] for _, value in capture.records("transaction")] == ["BEGIN", "END"]


@pytest.mark.parametrize("writer", ["millrace", "debezium"])
def test_every_position_in_a_transaction_can_be_continued(capture, writer):
    """Debezium may have stored the offset of an update or a delete with only its first record, so that is repeated."""
    capture.run(TABLE)
    capture.start({"lsn.flush.mode": "manual"})
    start = capture.wait(capture.offset)["lsn"]
    capture.run(
        "BEGIN; COPY t (id) FROM STDIN;\n1\n2\n3\n\\.\nUPDATE t SET body = 'x' WHERE id = 1; INSERT INTO t VALUES (4); COMMIT"
    )
    events = capture.events("t", 5)
    changes = ids(capture)
    expected = list(changes)
    for index, number in [(0, 1), (1, 2), (2, 3), (3, 1)]:
        source, is_update = events[index]["source"], events[index]["op"] == "u"
        offset = {"lsn": source["lsn"], "lsn_proc": source["lsn"], "txId": source["txId"], "lsn_events_processed": number}
        offset |= {"messageType": "UPDATE" if is_update else "INSERT"}
        capture.stop()
        replace_offset(capture, offset | ({"exact": True, "lsn_commit": start} if writer == "millrace" else {}))
        capture.resume()
        expected += changes[index + (0 if is_update and writer == "debezium" else 1) :]
        assert ids(capture, len(expected)) == expected


def test_the_slot_follows_other_databases_and_never_passes_the_offset(capture):
    capture.run(TABLE)
    capture.start()
    for i in range(3):
        capture.run("CREATE DATABASE other TEMPLATE template0; DROP DATABASE other" if i == 0 else f"INSERT INTO t VALUES ({i})")
        capture.catch_up()
        assert int(capture.slot("confirmed_flush_lsn - '0/0'")) <= capture.offset()["lsn_commit"]
    capture.run("INSERT INTO t VALUES (3, repeat('x', 3000000))")  # the topic refuses it
    capture.failure()
    pending = "SELECT count(*) FROM pg_logical_slot_peek_binary_changes('debezium', NULL, NULL, 'proto_version', '1',"
    assert eventually(lambda: capture.slot("active") == "f")
    assert capture.rows(f"{pending} 'publication_names', 'dbz_publication') WHERE length(data) > 20000") == [("1",)]


def test_the_server_can_shut_down_or_crash(on_own_server):
    capture = on_own_server
    capture.run(TABLE)
    capture.start()
    for i, end in enumerate([capture.server.stop, capture.server.kill]):
        capture.run(f"INSERT INTO t VALUES ({i})")
        capture.changes("t", i + 1)
        end()
        capture.server.start()
    capture.run("INSERT INTO t VALUES (2)")
    assert ids(capture, 3) == [("c", 0), ("c", 1), ("c", 2)]


def test_a_shutdown_does_not_wait_for_the_next_stored_offset(on_own_server):
    capture = on_own_server
    capture.run(TABLE)
    capture.start()
    capture.stop()
    seldom = {"transaction.boundary": "interval", "transaction.boundary.interval.ms": "50000", "status.update.interval.ms": "50"}
    capture.node.worker.create(capture.name, capture.config(seldom))
    capture.resume()
    capture.run("INSERT INTO t VALUES (1)")
    capture.wait(lambda: capture.rows("SELECT 1 FROM pg_stat_replication WHERE flush_lsn < write_lsn"))
    offset = capture.offset()
    capture.server.stop()
    assert capture.offset() == offset


@pytest.mark.parametrize("is_made_again", [False, True])
def test_a_dropped_slot_fails_the_task_unless_a_new_snapshot_is_allowed(capture, is_made_again):
    capture.run(TABLE)
    capture.start()
    capture.stop()
    capture.run("SELECT pg_drop_replication_slot('debezium'); INSERT INTO t VALUES (1)")
    if is_made_again:
        capture.run(
            "SELECT pg_create_logical_replication_slot('debezium', 'pgoutput'); INSERT INTO t VALUES (2); DELETE FROM t WHERE id = 2"
        )
    capture.resume()
    assert "snapshot.mode=when_needed" in capture.failure()
    capture.node.worker.create(capture.name, capture.config({"snapshot.mode": "when_needed"}))
    capture.node.worker.await_task(capture.name, says="streaming")
    capture.run("INSERT INTO t VALUES (3)")
    assert ids(capture, 2) == [("r", 1), ("c", 3)]


def test_old_keys_and_slots_of_other_plugins(capture):
    capture.run(f"{TABLE}; SELECT pg_create_logical_replication_slot('old', 'test_decoding'); INSERT INTO t VALUES (1)")
    config = capture.config({"plugin.name": "wal2json", "schema.whitelist": "public", "table.whitelist": "public.t"})
    config["database.server.name"] = config.pop("topic.prefix")
    config |= {"database.history.kafka.topic": "history", "toasted.value.placeholder": "x", "slot.drop_on_stop": "true"}
    assert "pg_drop_replication_slot('old')" in capture.node.worker.refusal(config | {"slot.name": "old"})
    capture.run("SELECT pg_drop_replication_slot('old')")
    capture.node.worker.create(capture.name, config)
    assert ids(capture, 1) == [("r", 1)]
    capture.stop()
    assert eventually(lambda: capture.slot("1") is None)


def test_a_snapshot_alone_leaves_nothing_on_the_server(capture):
    capture.run("CREATE TABLE t (id int); INSERT INTO t VALUES (1)")
    capture.node.worker.create(capture.name, capture.config({"snapshot.mode": "initial_only"}))
    assert ids(capture, 1) == [("r", 1)]
    assert not capture.rows("SELECT 1 FROM pg_publication") and capture.slot("1") is None


def test_key_ranges_of_any_type_in_parallel_and_by_signal(capture):
    capture.run(
        """CREATE TABLE t (b bytea, f bool, c char(3), at timestamptz, id int, PRIMARY KEY (f, b, c, at),
          odd numeric(3) NOT NULL DEFAULT 'NaN');
        INSERT INTO t SELECT int4send(i % 3 * 39), i % 2 = 0, chr(92) || i % 5, now() + i * interval '1 us', i FROM generate_series(1, 100) i;
        CREATE TABLE signals (id text PRIMARY KEY, type text, data text)"""
    )
    settings = {"snapshot.max.threads": "3", "snapshot.range.rows": "7", "incremental.snapshot.chunk.size": "9"}
    capture.start(settings | {"signal.data.collection": "public.signals", "event.converting.failure.handling.mode": "warn"})
    capture.run("""INSERT INTO signals VALUES ('1', 'execute-snapshot', '{"data-collections": ["public.t"]}')""")
    assert ids(capture, 200) == 2 * [("r", int(number)) for (number,) in capture.rows("SELECT id FROM t ORDER BY f, b, c, at")]


def test_a_table_that_is_rewritten_before_the_snapshot_locks_it(capture):
    """Such a table looks empty to the snapshot's transaction."""
    capture.run(
        f"""{TABLE}; INSERT INTO t VALUES (1); CREATE TABLE a (id int PRIMARY KEY);
        CREATE FUNCTION gate() RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN true; END';
        CREATE INDEX ON a (id) WHERE gate()"""  # so the planning of any query of the first table waits for that lock
    )
    with capture.server.session() as holder:
        holder.run("SELECT pg_advisory_lock(1)")
        capture.node.worker.create(capture.name, capture.config())
        capture.wait(lambda: capture.rows("SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"))
        capture.run("ALTER TABLE t ALTER id TYPE bigint")
    assert ids(capture, 1) == [("r", 1)]


def test_tls(capture, folder):
    """`capture` gives the worker and the version."""
    with (
        type(capture.server)(folder, identity=Authority(folder).issue("server")) as server,
        Capture(capture.node, server) as secure,
    ):
        secure.run(TABLE)
        status, answer = secure.node.worker.call(
            "PUT",
            "/connector-plugins/PostgresConnector/config/validate",
            secure.config({"name": "x", "database.sslmode": "verify-full"}),
        )
        assert "certificate" in json.dumps([entry["value"]["errors"] for entry in answer["configs"]])
        secure.start({"database.sslmode": "require"})
        secure.run("INSERT INTO t SELECT i, 'x' FROM generate_series(1, 2000) i")
        assert len(ids(secure, 2000)) == 2000
        assert secure.rows("SELECT ssl FROM pg_stat_ssl JOIN pg_stat_replication USING (pid)") == [("t",)]
