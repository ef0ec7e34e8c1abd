"""An offset is valid only in the history that it was made in: restores, failovers and other servers."""

import shutil

import pytest

from lib.targets.databases import Postgres18

TABLES = "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE admin.noise (id int); INSERT INTO t VALUES (1)"
SETTINGS = {"table.include.list": "public.t", "errors.retry.delay.max.ms": "200"}
NOISE = "INSERT INTO admin.noise SELECT generate_series(1, 3000)"


def insert(server, ids):
    server.run(";".join(f"INSERT INTO t VALUES ({i})" for i in ids))


def await_ids(capture, ids):
    capture.wait(lambda: [row["id"] for row in capture.copy("t")] == ids)


@pytest.fixture
def backed_up(on_own_server):
    on_own_server.run(TABLES)
    on_own_server.start(SETTINGS)
    insert(on_own_server, [2])
    on_own_server.catch_up()
    on_own_server.server.back_up()
    return on_own_server


@pytest.mark.parametrize("promote", [False, True], ids=["copy", "promotion"])
@pytest.mark.parametrize("later", ["rows", "noise"])
def test_a_server_that_lacks_delivered_rows_is_refused(backed_up, promote, later):
    capture = backed_up
    insert(capture, range(100, 200))
    capture.catch_up()
    with capture.server.restored(promote):
        if later == "rows":
            insert(capture, range(200, 500))
        capture.run(NOISE)
    expected = "has ended timeline 1" if promote else "lacks transaction"
    assert expected in capture.failure()
    assert [row["id"] for row in capture.copy("t")] == [1, 2, *range(100, 200)]

    capture.node.worker.create(capture.name, capture.config(SETTINGS | {"snapshot.mode": "when_needed"}))
    capture.node.worker.await_task(capture.name, says="streaming")
    await_ids(capture, [1, 2, *(range(200, 500) if later == "rows" else [])])


def test_a_restored_copy_has_rows_where_the_offset_had_passed_only_other_tables(backed_up):
    capture = backed_up
    capture.run(NOISE)
    capture.catch_up()
    with capture.server.restored():
        insert(capture, [3])
        capture.run(f"{NOISE}; {NOISE}")
    assert "which the connector has never seen" in capture.failure()


def test_a_promotion_that_loses_no_captured_change_is_followed(backed_up):
    capture = backed_up
    capture.run(NOISE)
    capture.catch_up()
    with capture.server.restored(promote=True):
        insert(capture, [3])
    await_ids(capture, [1, 2, 3])
    capture.wait(lambda: capture.offset()["timeline"] == 2)

    with capture.server.restored():
        capture.run(NOISE)
    assert "does not descend from the offset's timeline 2" in capture.failure()


def test_another_server_with_the_same_slot_is_refused(on_own_server, folder):
    capture = on_own_server
    capture.run(TABLES)
    capture.start(SETTINGS)
    capture.catch_up()
    with type(capture.server)(folder) as other:
        other.run("SELECT pg_create_logical_replication_slot('debezium', 'pgoutput')")
        other.run(f"{TABLES}; CREATE PUBLICATION dbz_publication FOR TABLE t; {NOISE}")
        capture.node.worker.create(capture.name, capture.config(SETTINGS | {"database.port": str(other.port)}))
        assert "system identifier" in capture.failure()


def test_a_slot_that_lags_repeats_nothing_and_old_offsets_are_accepted(capture):
    capture.run(TABLES)
    capture.start(SETTINGS | {"lsn.flush.mode": "manual"})
    for number in (2, 3, 4):
        insert(capture, [number])
        capture.run(NOISE)
        ((end,),) = capture.rows("SELECT pg_current_wal_flush_lsn() - '0/0'")
        capture.wait(lambda end=end: capture.offset().get("lsn_commit", 0) >= int(end))
        capture.stop()
        if number == 3:
            old = {key: value for key, value in capture.offset().items() if not key.startswith(("mark_", "system_", "timeline"))}
            entries = [{"partition": {"server": capture.name}, "offset": old}]
            capture.node.worker.expect((200,), "PATCH", f"/connectors/{capture.name}/offsets", {"offsets": entries})
        capture.resume()
    insert(capture, [5])
    assert [row["id"] for _, row in capture.changes("t", 5)] == [1, 2, 3, 4, 5]
    assert "system_id" in capture.offset()


@pytest.mark.parametrize("lags", [False, True])
def test_failover_to_a_standby_with_a_synchronized_slot(on_own_server, folder, lags):
    capture, primary = on_own_server, on_own_server.server
    if not isinstance(primary, Postgres18):
        pytest.skip("slots are synchronized from version 17 on")
    capture.run(TABLES)
    capture.start(SETTINGS | {"slot.failover": "true"})
    standby = Postgres18(folder, ["hot_standby_feedback=on"])
    source = f"host={primary.home} port={primary.port} user=postgres dbname=postgres"
    backup = [primary.programs / "pg_basebackup", "-NRC", "-c", "fast", "-S", "standby", "-D", standby.data, "-d", source]
    assert standby.spawn(backup).wait() == 0
    try:
        standby.start()

        def is_synchronized():
            capture.run("SELECT pg_log_standby_snapshot()")  # the slot must catch up with the standby's oldest transaction
            try:
                standby.run("SELECT pg_sync_replication_slots()")
            except ConnectionError:  # the standby has not received the slot's position yet
                return False
            return standby.rows("SELECT 1 FROM pg_replication_slots WHERE synced AND NOT temporary")

        capture.wait(is_synchronized)
        insert(capture, [2])
        capture.wait(lambda: standby.rows("SELECT 1 FROM t WHERE id = 2"))
        standby.run("SELECT pg_promote()")
        insert(capture, range(100, 200) if lags else [])
        await_ids(capture, [1, 2, *(range(100, 200) if lags else [])])
        insert(standby, range(200, 500))
        standby.stop()
        primary.stop()
        shutil.rmtree(primary.data)
        standby.data.rename(primary.data)
        primary.start()
    finally:
        standby.__exit__()
    if lags:
        assert "has ended timeline 1" in capture.failure()
    else:
        await_ids(capture, [1, 2, *range(200, 500)])
