"""What a binary log can hold, and where a connector goes on in it."""

import contextlib
import signal
import threading

import pytest

from lib.harness import eventually
from lib.pipelines.binlog_capture import MARIADB, MYSQL_8, MYSQL_9, end_of_log, numbers

pytestmark = pytest.mark.parametrize("server_class", [MARIADB, MYSQL_8, MYSQL_9], indirect=True)

TABLE = "CREATE TABLE t (id int PRIMARY KEY, v longtext)"
WARN = {"event.processing.failure.handling.mode": "warn"}


def purge(capture):
    """All but a new, empty file."""
    capture.run("FLUSH BINARY LOGS")
    purge_before(capture, end_of_log(capture.server)[0])


def purge_before(capture, file):
    assert eventually(lambda: capture.run(f"PURGE BINARY LOGS TO '{file}'; SHOW BINARY LOGS")[0][0] == file)


def test_an_xa_transaction_counts_when_it_commits(capture):
    def prepare(name, rows):
        capture.run_apart(f"XA START '{name}'; INSERT INTO t {rows}; XA END '{name}'; XA PREPARE '{name}'")

    def finish(statement):
        def is_done():  # the session that has prepared it may still be closing
            try:
                return capture.run(statement) == []
            except ConnectionError:
                return False

        assert eventually(is_done)

    capture.run(TABLE)
    prepare("before the snapshot", "VALUES (1, '')")
    capture.run("FLUSH BINARY LOGS")
    capture.start()
    prepare("undone", "VALUES (2, '')")
    prepare("kept", "VALUES (3, '')")
    prepare("large", f"SELECT 100 + i, REPEAT('x', 60000) FROM {numbers(100)}")
    prepare("over a restart", "VALUES (4, '')")
    capture.run_apart("XA START 'short'; INSERT INTO t VALUES (5, ''); XA END 'short'; XA COMMIT 'short' ONE PHASE")
    assert capture.ids() == [5]
    for statement in ("ROLLBACK 'undone'", "COMMIT 'kept'", "COMMIT 'large'", "COMMIT 'before the snapshot'"):
        finish(f"XA {statement}")
    capture.catch_up()
    capture.stop()
    capture.resume()
    finish("XA COMMIT 'over a restart'")
    found = capture.ids()
    assert (found[:2], sorted(found[2:-2]), found[-2:]) == ([5, 3], list(range(101, 201)), [1, 4])


def test_a_change_without_its_rows_fails_only_for_a_captured_table(capture):
    capture.run(f"{TABLE}; CREATE DATABASE other; CREATE TABLE other.t (id int PRIMARY KEY AUTO_INCREMENT, v text)")
    capture.start()
    capture.run_apart(
        "SET binlog_row_image = MINIMAL; INSERT INTO other.t VALUES (1, 'a'); UPDATE other.t SET v = 'b';"
        "SET binlog_format = STATEMENT, @v = 'c'; INSERT INTO other.t (v) VALUES (CONCAT(@v, RAND()))"
    )
    capture.run("INSERT INTO t VALUES (1, 'a')")
    for setting in ("binlog_format=STATEMENT", "binlog_row_image=MINIMAL"):
        capture.catch_up()
        capture.run_apart(f"SET {setting}; UPDATE t SET v = '{setting}'")
        failure = capture.failure()
        assert "demo.t" in failure and setting.partition("=")[0] in failure
        for settings in (WARN, {}):
            capture.stop()
            capture.resume(settings)
            capture.catch_up()
    capture.run("INSERT INTO t VALUES (2, 'b')")
    assert capture.changes() == [("c", 1, "a"), ("c", 2, "b")]


def test_compressed_events_and_transactions(capture):
    is_mariadb = capture.server.product == "mariadb"
    capture.start({"include.query": "true"})
    switch = "SET GLOBAL log_bin_compress = {}" if is_mariadb else "SET binlog_transaction_compression = {}"
    capture.run_apart(
        f"{switch.format('ON')}; {'' if is_mariadb else 'SET binlog_rows_query_log_events = ON;'}"
        f"{TABLE} COMMENT '{'long ' * 100}'; INSERT INTO t VALUES (1, REPEAT('a', 999)); INSERT INTO t VALUES (2, 'b');"
        f"UPDATE t SET v = REPEAT('c', 999) WHERE id = 1; DELETE FROM t WHERE id = 1;"
        f"INSERT INTO t SELECT 100 + i, REPEAT('x', 60000) FROM {numbers(100)} ORDER BY i; {switch.format('OFF')}"
    )
    large = [("c", 100 + i, "x" * 60000) for i in range(1, 101)]
    assert capture.changes() == [("c", 1, "a" * 999), ("c", 2, "b"), ("u", 1, "c" * 999), ("d", 1, "c" * 999), *large]
    source = capture.events()[3]["source"]
    assert source["query"] == "DELETE FROM t WHERE id = 1"
    kind = capture.run(f"SHOW BINLOG EVENTS IN '{source['file']}' FROM {source['pos']} LIMIT 1")[0][2]
    assert kind == ("Delete_rows_compressed_v1" if is_mariadb else "Transaction_payload")


def test_an_event_of_several_packets_and_a_log_without_checksums(capture):
    capture.run(TABLE)
    capture.start({"column.truncate.to.3.chars": "demo.t.v"})
    capture.run(
        "SET GLOBAL binlog_checksum = NONE; INSERT INTO t VALUES (1, 'a'); SET GLOBAL binlog_checksum = CRC32;"
        "INSERT INTO t VALUES (2, REPEAT('b', 17 << 20)), (3, 'c')"
    )
    assert capture.changes() == [("c", 1, "a"), ("c", 2, "bbb"), ("c", 3, "c")]


def test_the_offset_follows_the_log_while_captured_tables_are_quiet(capture):
    capture.run(f"{TABLE}; CREATE DATABASE other; CREATE TABLE other.t (id int)")
    capture.start()
    capture.run("INSERT INTO other.t VALUES (1); FLUSH BINARY LOGS; FLUSH BINARY LOGS")
    capture.catch_up()
    capture.stop()
    purge_before(capture, end_of_log(capture.server)[0])
    capture.run("INSERT INTO t VALUES (1, 'a')")
    capture.resume()
    assert capture.changes() == [("c", 1, "a")]


def test_a_purged_log_fails_the_task_or_gives_a_new_snapshot(capture):
    capture.run(TABLE)
    capture.start()
    capture.stop()
    capture.run("INSERT INTO t VALUES (1, 'a')")
    purge(capture)
    capture.resume()
    assert "snapshot.mode=when_needed" in capture.failure()
    capture.stop()
    capture.resume({"snapshot.mode": "when_needed"})
    assert capture.wait(lambda: capture.changes()) == [("r", 1, "a")]


def test_restarts_inside_a_large_transaction_leave_no_gap_and_no_repeat(capture):
    """Two rows are too large for the topic, and fail the task until their column is cut."""
    count = 30_000
    capture.run("CREATE TABLE t (id int PRIMARY KEY, v text, a longtext, b longtext)")
    settings = {"exactly.once.support": "required", "provide.transaction.metadata": "true"}
    settings["snapshot.new.tables"] = "off"  # another truncation would have the table read again
    is_mariadb = capture.server.product == "mariadb"
    capture.start(settings | {"include.query": "true"})
    row = "REPEAT('x', 200), REPEAT('a', IF(i = 12345, 2e6, 0)), REPEAT('b', IF(i = 29999, 2e6, 0))"
    capture.run(f"CREATE DATABASE other; CREATE TABLE other.n (i int PRIMARY KEY) SELECT i FROM {numbers(count)}")
    parts = (
        f"INSERT INTO t SELECT i, {row} FROM other.n WHERE i > {first} ORDER BY i LIMIT 1000;" for first in range(0, count, 1000)
    )
    compression = "" if is_mariadb else "SET binlog_transaction_compression = (@@gtid_mode = 'ON');"
    capture.run_apart(f"{compression} BEGIN; {''.join(parts)} COMMIT")
    progress = [0]
    for columns in ("demo.t.a", "demo.t.[ab]"):
        capture.failure()
        capture.stop()
        progress.append(capture.offset()["event"])
        assert progress[-1] > progress[-2]
        # Without include.query, MariaDB sends fewer events than the first offset has counted.
        capture.resume(settings | {"column.truncate.to.1.chars": columns})
        assert eventually(lambda: capture.worker.tasks(capture.name))
    events = capture.events()
    assert [event["after"]["id"] for event in events] == list(range(1, count + 1))
    assert [event["transaction"]["total_order"] for event in events] == list(range(1, count + 1))
    assert [(value["status"], value["event_count"]) for _, value in capture.records("transaction")] == [
        ("BEGIN", None),
        ("END", count),
    ]


def test_an_offset_inside_a_transaction(capture):
    capture.run(TABLE)
    capture.start()
    capture.catch_up()
    capture.stop()
    before = capture.offset()
    capture.run("BEGIN; INSERT INTO t VALUES (1, ''), (2, ''); INSERT INTO t VALUES (3, ''), (4, ''), (5, ''); COMMIT")
    capture.set_offset(before | {"event": 4, "row": 1})  # BEGIN, a map, rows and a map have passed
    capture.resume()
    assert capture.ids() == [4, 5]


def test_create_table_as_select(capture):
    capture.start()
    capture.run(f"CREATE TABLE t (PRIMARY KEY (id)) SELECT i id FROM {numbers(3)} ORDER BY i; INSERT INTO t VALUES (4)")
    assert capture.changes() == [("c", 1), ("c", 2), ("c", 3), ("c", 4)]


class Writers:
    """Sessions that count up the column `n` of the rows 1 to `count`, without a pause."""

    def __init__(self, server, count):
        self.ends = threading.Event()
        self.threads = [threading.Thread(target=self.write, args=(server, row)) for row in range(1, count + 1)]

    def write(self, server, row):
        with server.session() as session:
            while not self.ends.is_set():
                session.run(f"CALL count_up({row})")

    def __enter__(self):
        for thread in self.threads:
            thread.start()

    def __exit__(self, *_):
        self.ends.set()
        for thread in self.threads:
            thread.join()


def create_counters(capture, count):
    capture.run(
        f"CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT i, 0 FROM {numbers(count)};\nDELIMITER //\n"
        "CREATE PROCEDURE count_up(which int) BEGIN DECLARE i int DEFAULT 0; WHILE i < 20 DO "
        "START TRANSACTION; UPDATE t SET n = n + 1 WHERE id = which; COMMIT; SET i = i + 1; END WHILE; END//\nDELIMITER ;\nDO 1"
    )


@contextlib.contextmanager
def no_quiet_moment(capture, consequence, commit_us=50_000):
    """MySQL is always inside a commit, which has the `consequence` in the worker's log. MariaDB rarely needs a lock."""
    is_mysql = capture.server.product == "mysql"
    delay = "SET GLOBAL sync_binlog = {}, GLOBAL binlog_group_commit_sync_delay = {}" if is_mysql else "DO {}, {}"
    capture.run(delay.format(1, commit_us))
    with Writers(capture.server, 2):
        assert eventually(lambda: capture.run("SELECT MIN(n) > 0 FROM t") == [("1",)])
        yield
        capture.run(delay.format(0, 0))
    assert not is_mysql or any(capture.name in line and consequence in line for line in capture.node.log().splitlines())


def test_the_stream_begins_exactly_where_the_snapshot_of_a_busy_server_ends(capture):
    create_counters(capture, 2)
    with no_quiet_moment(capture, "has locked the server"):
        capture.start({"snapshot.max.threads": "3"})
    changes = capture.changes()
    for row, last in capture.run("SELECT id, n FROM t"):
        counts = [n for _, which, n in changes if which == int(row)]
        assert counts == list(range(counts[0], int(last) + 1))


def test_an_inexact_snapshot_does_not_stop_at_a_quiet_table_without_a_key(capture):
    create_counters(capture, 2)
    capture.run("CREATE TABLE bare (v int); INSERT INTO bare VALUES (1)")
    unwrap = {"transforms": "u", "transforms.u.type": "io.debezium.transforms.ExtractNewRecordState"}
    with no_quiet_moment(capture, "was not locked", commit_us=1_000_000):
        capture.start({"snapshot.locking.mode": "none", **unwrap})
    capture.run("INSERT INTO bare VALUES (2)")
    assert capture.events("bare") == [{"v": 1}, {"v": 2}]


def test_a_table_without_a_key_that_changes_during_an_inexact_start_has_no_row_twice(capture):
    def copy():
        rows = []
        for op, *row in capture.changes("bare"):
            rows = [] if op == "t" else [*rows, tuple(map(str, row))]
        return sorted(rows)

    create_counters(capture, 2)
    capture.run("CREATE TABLE bare (id int, n int)")
    capture.run("CREATE TRIGGER logged AFTER UPDATE ON t FOR EACH ROW INSERT INTO bare VALUES (NEW.id, NEW.n)")
    with no_quiet_moment(capture, "was not locked", commit_us=1_000_000):
        capture.start({"snapshot.locking.mode": "none"})
    capture.wait(lambda: copy() == sorted(capture.run("SELECT * FROM bare")))


def test_a_later_task_knows_which_changes_an_inexact_snapshot_may_show(capture):
    capture.run("CREATE TABLE early (v int); CREATE TABLE late (v int)")
    capture.start()
    capture.stop()
    capture.run("INSERT INTO early VALUES (1)")
    file, position = end_of_log(capture.server)
    capture.run("INSERT INTO late VALUES (1)")
    capture.set_offset(capture.offset() | {"repeats_file": file, "repeats_pos": position})
    capture.resume()
    capture.wait(lambda: capture.changes("early") == [("c", 1), ("t",), ("r", 1)])
    assert capture.changes("late") == [("c", 1)] and "repeats_pos" not in capture.offset()


def test_schema_changes_show_nothing_of_hidden_columns(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY, secret_pin int DEFAULT 1, illness enum('secret1', 'b') DEFAULT 'secret1')")
    capture.run("CREATE TABLE plain (id int PRIMARY KEY, v int DEFAULT 7)")
    hidden = {"column.exclude.list": ".*pin", "column.mask.with.3.chars": ".*illness"}
    capture.start({"table.include.list": "demo.t,demo.plain", **hidden})
    capture.run("ALTER TABLE t MODIFY illness enum('secret1', 'b', 'secret2') COMMENT 'secret3'")
    capture.run(
        "CREATE INDEX i ON t (secret_pin); CREATE TABLE _t_gho LIKE t; ALTER TABLE _t_gho ALTER illness SET DEFAULT 'secret2'"
    )
    capture.run("ALTER TABLE plain ADD w int")
    capture.catch_up()
    changes = [value for _, value in capture.records("")]
    assert "secret" not in str(changes) and changes[-1]["ddl"] == "ALTER TABLE plain ADD w int"
    tables = [table["table"] for change in changes for table in change["tableChanges"] if table["id"] == '"demo"."t"']
    assert [[column["name"] for column in table["columns"]] for table in tables if table] == [["id", "illness"]] * 2


def test_a_long_query_stalls_neither_the_snapshot_nor_the_application(capture):
    create_counters(capture, 2)
    with capture.server.session() as reader:
        ((number,),) = reader.run("SELECT CONNECTION_ID()")
        reader.send("SELECT SLEEP(200) FROM t")
        assert eventually(lambda: capture.run("SHOW OPEN TABLES WHERE In_use > 0"))
        # On a busy machine, the connector can find a gap between short commits, and then needs no lock.
        with no_quiet_moment(capture, "a table is in use all the time", commit_us=1_000_000):
            capture.start({"snapshot.max.threads": "3", "snapshot.lock.timeout.ms": "300"})
        capture.run("SET lock_wait_timeout = 1; UPDATE t SET n = -1")
        capture.run(f"KILL {number}")
    assert capture.changes()[-2:] == [("u", 1, -1), ("u", 2, -1)]


def test_an_incremental_snapshot_never_goes_back_in_time(capture):
    create_counters(capture, 300)
    capture.run("CREATE TABLE signals (id varchar(9) PRIMARY KEY, type text, data text)")
    capture.start(
        {"snapshot.mode": "no_data", "signal.data.collection": "demo.signals", "incremental.snapshot.chunk.size": "100"}
    )
    signal = """INSERT INTO signals VALUES ('{}', 'execute-snapshot', '{{"data-collections": ["demo.t"]}}')"""

    def await_reads(count):
        capture.wait(lambda: sum(key["id"] == 300 for key, _ in capture.records("demo.t")) == count)

    capture.run(signal.format("idle"))
    await_reads(1)
    with Writers(capture.server, 1):
        capture.run(signal.format("busy"))
        await_reads(2)
    counts = [n for _, row, n in capture.changes() if row == 1]
    assert counts == sorted(counts) and [(str(counts[-1]),)] == capture.run("SELECT n FROM t WHERE id = 1")


def test_the_server_stops_and_is_killed_while_it_writes_a_transaction(capture):
    server = capture.server
    capture.run(f"{TABLE}; CREATE DATABASE other; CREATE TABLE other.t (id int PRIMARY KEY)")
    settings = {"column.truncate.to.1.chars": "demo.t.v"}
    capture.start(settings)
    server.stop()
    server.start().run("INSERT INTO t VALUES (1, '')")
    capture.catch_up()
    capture.stop()  # so that it must read the file that the crash has cut
    capture.run("SET GLOBAL sync_binlog = 1, GLOBAL innodb_flush_log_at_trx_commit = 1; INSERT INTO t VALUES (2, '')")
    capture.run("INSERT INTO other.t VALUES (1)")
    file, size = end_of_log(server)
    with server.session() as session:
        session.run(f"BEGIN; INSERT INTO t SELECT 100 + i, REPEAT('x', 4e6) FROM {numbers(10)} ORDER BY i")
        session.send("COMMIT")
        while (server.data / file).stat().st_size < size + 100_000:
            pass
        server.process.send_signal(signal.SIGSTOP)
        server.restart()
    capture.run("INSERT INTO t VALUES (200, '')")
    capture.resume(settings | {"database.include.list": "demo,other"})  # it looks there for DDL of the new table, too
    assert capture.ids() == [int(row) for (row,) in capture.run("SELECT id FROM t ORDER BY id")]
