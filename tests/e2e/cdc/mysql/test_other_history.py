"""A server that has the offset's position or GTIDs, but other transactions: a restored copy, or a promoted replica."""

import contextlib
import re
import time

import pytest

from lib.harness import eventually
from lib.pipelines.binlog_capture import MARIADB, MYSQL_8, MYSQL_9, Capture, back_up, replicate, restore

ON_MARIADB = pytest.mark.parametrize("server_class", [MARIADB], indirect=True)
ALL = pytest.mark.parametrize("server_class", [MARIADB, MYSQL_8, MYSQL_9], indirect=True)
WITH_GTIDS = pytest.mark.parametrize("server_class", [MARIADB, MYSQL_9], indirect=True)
TABLE = "CREATE TABLE t (id int PRIMARY KEY)"
REFUSAL = "does not have the history of the offset"


def insert(server, first, count):
    """A transaction for each row. They all have the same size, so two histories have the same positions."""
    server.run(";".join(f"INSERT INTO t VALUES ({i})" for i in range(first, first + count)))


def without_lineage(offset):
    """As Debezium and our earlier releases write it."""
    return {key: value for key, value in offset.items() if not key.startswith(("log_", "last_"))}


@ALL
@pytest.mark.parametrize("arrival", ["stream", "snapshot"])
def test_a_restored_copy_is_recognized_after_it_has_grown_past_the_offset(capture, server, arrival):
    capture.run(TABLE)
    back_up(server)
    if arrival == "stream":
        capture.start()
    insert(server, 1000, 20)
    capture.start()
    capture.catch_up()
    capture.stop()
    restore(server)
    insert(server, 2000, 60)
    capture.resume()
    assert REFUSAL in capture.failure()
    assert capture.latest().keys() == {(i,) for i in range(1000, 1020)}

    capture.stop()
    capture.worker.expect((200,), "DELETE", f"/connectors/{capture.name}/offsets")
    capture.resume()
    capture.wait(lambda: capture.latest().keys() >= {(i,) for i in range(2000, 2060)})


@ON_MARIADB
def test_a_restore_under_a_running_connector_can_start_a_new_snapshot(capture, server):
    capture.run(TABLE)
    back_up(server)
    capture.start({"snapshot.mode": "when_needed"})
    insert(server, 1000, 20)
    capture.catch_up()
    restore(server)
    insert(server, 2000, 60)
    assert eventually(lambda: capture.latest().keys() == {(i,) for i in range(2000, 2060)}, 90)


@ALL
@pytest.mark.parametrize("arrival", ["stream", "snapshot"])
def test_the_same_file_with_another_transaction_is_recognized(capture, server, arrival):
    """As after the restore of a virtual machine with its memory. Here it is the offset that has another history."""
    capture.run(TABLE)
    if arrival == "stream":
        capture.start()
    insert(server, 1, 2)
    capture.start()
    capture.catch_up()
    capture.stop()
    offset = capture.offset()
    capture.set_offset(offset | {"last_crc": offset["last_crc"] ^ 1})
    capture.resume()
    assert "does not have the transaction" in capture.failure()


@ALL
def test_a_backup_that_has_the_offset_and_offsets_without_a_history_are_accepted(capture, server):
    capture.run(TABLE)
    capture.start()
    insert(server, 1, 1)
    capture.catch_up()
    capture.stop()
    back_up(server)
    insert(server, 100, 5)
    restore(server)
    insert(server, 2, 1)
    capture.resume()
    for row, dropped in enumerate(["", "schema_version"], 3):
        capture.catch_up()
        capture.stop()
        capture.set_offset({key: value for key, value in without_lineage(capture.offset()).items() if key != dropped})
        insert(server, row, 1)
        capture.resume()
    assert capture.ids() == [1, 2, 3, 4]
    assert "last_crc" in capture.offset()


@ON_MARIADB
def test_the_definitions_of_an_earlier_release_get_their_foreign_keys(capture):
    capture.run(f"{TABLE}; CREATE TABLE c (id int PRIMARY KEY REFERENCES t (id) ON DELETE CASCADE); INSERT INTO t VALUES (1)")
    capture.start()
    capture.stop()
    (entry,) = (entry for entry in capture.worker.offsets(capture.name) if entry["partition"].get("table") == "c")
    for version, text in entry["offset"].items():
        entry["offset"][version], count = re.subn(", CONSTRAINT .* CASCADE", "", text)
        assert count == 1
    capture.worker.expect((200,), "PATCH", f"/connectors/{capture.name}/offsets", {"offsets": [entry]})
    capture.set_offset(without_lineage(capture.offset()))
    capture.run("DELETE FROM t")
    capture.resume()
    assert "through a foreign key" in capture.failure()


@ON_MARIADB
def test_a_server_that_has_stopped_logging_the_database_is_refused(capture, server):
    capture.run(TABLE)
    capture.start()
    server.stop()
    server.settings.append("binlog-ignore-db=demo")
    try:
        server.start()
    finally:
        server.settings.pop()
    assert "does not log the database demo" in capture.failure()


@pytest.fixture
def pair(worker_node, server_class, folder):
    """A capture on a primary, and a replica whose files have the same names. Both have the table."""
    (folder / "replica").mkdir()
    with contextlib.ExitStack() as stack:
        primary = stack.enter_context(server_class(folder))
        replica = stack.enter_context(server_class(folder / "replica", ["server-id=2", "log-slave-updates"]))
        replicate(primary, replica)
        capture = stack.enter_context(Capture(worker_node, primary))
        capture.run(TABLE)
        assert eventually(lambda: replica.rows("SHOW TABLES"))
        yield capture, replica


def await_rows(replica, count):
    assert eventually(lambda: replica.rows("SELECT COUNT(*) FROM t") == [(str(count),)])


def move(capture, server):
    capture.catch_up()
    capture.stop()
    capture.server = server
    capture.resume({})


@WITH_GTIDS
def test_a_replica_is_accepted_once_it_has_caught_up_and_refused_if_it_is_promoted_before(pair):
    capture, replica = pair
    primary = capture.server
    capture.start()
    replica.run("STOP REPLICA; SET GLOBAL read_only = ON")
    # A replica logs the commit with another time.
    primary.run("BEGIN; INSERT INTO t VALUES (1); DO SLEEP(1.1); INSERT INTO t VALUES (2); DO SLEEP(1.1); COMMIT")
    move(capture, replica)
    assert eventually(lambda: "waiting for a read-only server" in str(capture.worker.tasks(capture.name)))
    replica.run("START REPLICA")
    insert(primary, 3, 1)
    capture.wait(lambda: (3,) in capture.latest())
    move(capture, primary)
    insert(primary, 4, 1)
    capture.wait(lambda: (4,) in capture.latest())
    assert capture.ids() == [1, 2, 3, 4]

    await_rows(replica, 4)
    replica.run("STOP REPLICA; SET GLOBAL read_only = OFF")
    if primary.product == "mariadb":
        primary.run("SET gtid_domain_id = 7")  # the server ignores a domain that it does not know
    insert(primary, 1000, 20)
    insert(replica, 2000, 60)
    move(capture, replica)
    assert "lacks the transactions" in capture.failure()
    capture.stop()
    capture.set_offset(without_lineage(capture.offset()))
    capture.resume()
    assert "lacks the transactions" in capture.failure()
    assert (2059,) not in capture.latest()


@ON_MARIADB
def test_a_replica_of_a_restored_primary_is_refused(pair):
    """It has the offset's GTIDs, for other transactions."""
    capture, replica = pair
    primary = capture.server
    replica.run("STOP REPLICA")
    back_up(primary)
    capture.start()
    insert(primary, 1000, 20)
    capture.catch_up()
    capture.stop()
    restore(primary)
    time.sleep(1)  # a replica may log other bytes, so only the time tells the two apart, and MariaDB logs whole seconds
    insert(primary, 2000, 60)
    replica.run("START REPLICA")
    await_rows(replica, 60)
    capture.server = replica
    capture.resume({})
    assert "does not have the transaction" in capture.failure()


@pytest.mark.parametrize("server_class", [MYSQL_8], indirect=True)
def test_without_gtids_another_server_is_refused(worker_node, server_class, folder):
    (folder / "other").mkdir()
    with server_class(folder) as first, server_class(folder / "other") as other, Capture(worker_node, first) as capture:
        for server in (first, other):
            server.run(TABLE)
        capture.start()
        insert(first, 1000, 20)
        insert(other, 2000, 60)
        move(capture, other)
        assert REFUSAL in capture.failure()
