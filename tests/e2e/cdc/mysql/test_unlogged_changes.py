"""Rows and definitions that change although the binary log does not show it, or shows something else."""

import pytest

from lib.pipelines.binlog_capture import MARIADB, MYSQL_8, MYSQL_9, numbers


def on(*servers):
    return pytest.mark.parametrize("server_class", servers, indirect=True)


def unlogged(sql):
    return f"SET sql_log_bin = 0; {sql}; SET sql_log_bin = 1"


def afters(capture, table):
    return [event["after"] for event in capture.events(table) if event["op"] == "c"]


LABELS = "CREATE TABLE e (id int PRIMARY KEY, a int, b int, s enum('new','paid'))"
LOGGED_REORDER = "ALTER TABLE e MODIFY b int AFTER id, MODIFY s enum('draft','new','paid')"
REORDER = unlogged(LOGGED_REORDER)
ORDER = {"id": 1, "a": 1, "b": 2, "s": "new"}


def add_order(key):
    return f"INSERT INTO e (id, a, b, s) VALUES ({key}, 1, 2, 'new')"


@on(MYSQL_8, MYSQL_9)
def test_a_generated_primary_key_stays_the_first_column(capture):
    capture.run_apart("SET sql_generate_invisible_primary_key = ON; CREATE TABLE g (v int); INSERT INTO g VALUES (7)")
    capture.start()
    capture.stop()
    capture.run(
        "ALTER TABLE g ADD tenant bigint unsigned NOT NULL FIRST; INSERT INTO g (tenant, v) VALUES (500, 8), (500, 9); DROP TABLE g"
    )
    capture.resume()
    capture.catch_up()
    assert [capture.latest("g")[(key,)] for key in (2, 3)] == [{"my_row_id": v - 6, "tenant": 500, "v": v} for v in (8, 9)]


@on(MARIADB, MYSQL_8)
def test_unlogged_ddl_whose_types_fit_is_found_before_the_next_row(capture):
    capture.run(LABELS)
    capture.start()
    capture.run(add_order(1))
    capture.catch_up()
    capture.run(f"{REORDER}; {add_order(2)}")
    assert afters(capture, "e") == [ORDER, ORDER | {"id": 2}]


@on(MARIADB, MYSQL_8)
def test_unlogged_ddl_is_found_on_a_quiet_table(capture):
    capture.run(f"{LABELS}; {add_order(1)}")
    capture.start()
    capture.run(unlogged("ALTER TABLE e CHANGE a b int, CHANGE b a int"))
    capture.wait(lambda: capture.latest("e") == {(1,): ORDER | {"a": 2, "b": 1}})


@on(MARIADB, MYSQL_8)
@pytest.mark.parametrize("later", ["DO 1", "ALTER TABLE e ADD c int"])
def test_unlogged_ddl_somewhere_in_a_backlog_stops_the_task(capture, later):
    capture.run(LABELS)
    capture.start()
    capture.stop()
    capture.run(f"{REORDER}; {add_order(1)}; {later}")
    capture.resume()
    assert "sql_log_bin=0" in capture.failure() and not capture.latest("e")
    capture.stop()
    capture.resume({"snapshot.mode": "recovery"})
    assert afters(capture, "e") == [ORDER]


@on(MARIADB, MYSQL_8)
@pytest.mark.parametrize(
    ("hidden", "later", "row"),
    [
        (LOGGED_REORDER, LOGGED_REORDER, ORDER),
        (LOGGED_REORDER, "ALTER TABLE e MODIFY b int AFTER a, MODIFY s enum('new','paid')", ORDER),
        ("ALTER TABLE e MODIFY b int AFTER id", "ALTER TABLE e DROP a", {"id": 1, "b": 2, "s": "new"}),
    ],
    ids=["repeated", "undone", "dropped"],
)
def test_logged_ddl_that_hides_unlogged_ddl_has_the_table_read_again(capture, hidden, later, row):
    capture.run(LABELS)
    capture.start()
    capture.stop()
    capture.run(f"{unlogged(hidden)}; {add_order(1)}; {later}")
    capture.resume()
    capture.wait(lambda: capture.latest("e") == {(1,): row})


@on(MARIADB, MYSQL_8)
def test_a_restart_before_the_hiding_ddl_does_not_forget_the_doubt(capture):
    capture.run(f"{LABELS}; CREATE TABLE t (id int PRIMARY KEY)")
    capture.start()
    capture.stop()
    # The filler ends a batch, so that an offset after the order is stored. The statement then fails the task.
    filler = f"INSERT INTO t SELECT i FROM {numbers(30_000)}"
    failure = "SET binlog_format = STATEMENT; INSERT INTO t VALUES (0); SET binlog_format = ROW"
    capture.run(f"{REORDER}; {add_order(1)}; {filler}; {failure}; {LOGGED_REORDER}")
    capture.resume()
    assert "without its rows" in capture.failure()
    capture.stop()
    capture.resume({"event.processing.failure.handling.mode": "warn"})
    capture.wait(lambda: capture.latest("e") == {(1,): ORDER})
    assert len(afters(capture, "e")) == 1 and "schema_unconfirmed" not in capture.offset()


@on(MARIADB, MYSQL_8)
def test_only_ddl_that_can_change_values_has_a_current_table_read_again(capture):
    changes = {
        "kept": "MODIFY v decimal(9,2), ADD n int",
        "filled": "ADD n int DEFAULT 3",
        "readded": "DROP v, ADD v decimal(5,2)",
        "rounded": "MODIFY v decimal(5,1)",
        "stamped": "ADD n datetime DEFAULT CURRENT_TIMESTAMP",
    }
    for table in changes:
        capture.run(f"CREATE TABLE {table} (id int PRIMARY KEY, v decimal(5,2))")
    capture.start({"decimal.handling.mode": "string"})
    capture.run(";".join(f"INSERT INTO {table} VALUES (1, 1.26)" for table in changes))
    capture.catch_up()
    capture.run(";".join(f"ALTER TABLE {table} {change}" for table, change in changes.items()))
    capture.wait(lambda: "n" in capture.latest("stamped")[(1,)])
    assert [capture.changes(table)[1:] for table in ("kept", "readded", "rounded")] == [[], [("r", 1, None)], [("r", 1, "1.3")]]
    assert capture.latest("filled")[(1,)]["n"] == 3


@on(MARIADB, MYSQL_8)
def test_ddl_that_moves_or_replaces_values_has_the_table_read_again(capture):
    cases = {  # the column, its value, the statements, and the value after them
        "renamed": ("int", "5", ["DROP v", "RENAME COLUMN w TO v"], 500),
        "readded": ("int", "5", ["DROP v", "ADD v int"], None),
        "swapped": ("int", "5", ["CHANGE v w int, CHANGE w v int"], 500),
        "relabelled": ("enum('new')", "'new'", ["MODIFY v enum('NEW')"], "NEW"),
        "required": ("int", "NULL", ["MODIFY v int NOT NULL"], 0),
        "trimmed": ("varchar(5)", "'a '", ["MODIFY v char(5)"], "a"),
    }
    for table, (column, *_) in cases.items():
        capture.run(f"CREATE TABLE {table} (id int PRIMARY KEY, v {column}, apart date, w int)")
    capture.start()
    capture.run(";".join(f"INSERT INTO {table} VALUES (1, {case[1]}, NULL, 500)" for table, case in cases.items()))
    capture.catch_up()
    for table, (_, _, changes, expected) in cases.items():
        for change in changes:
            capture.run(f"SET sql_mode = ''; ALTER TABLE {table} {change}")
        capture.wait(lambda table=table, expected=expected: capture.latest(table)[(1,)]["v"] == expected)


@on(MARIADB, MYSQL_8)
def test_a_label_that_is_appended_without_the_log_needs_no_operator(capture):
    capture.run(LABELS)
    capture.start()
    capture.stop()
    new_label = unlogged("ALTER TABLE e MODIFY s enum('new','paid','sent')")
    capture.run(f"{add_order(1)}; {new_label}; INSERT INTO e VALUES (2, 0, 0, 'sent')")
    capture.resume()
    assert [row["s"] for row in afters(capture, "e")] == ["new", "sent"]


@on(MARIADB)
def test_temporary_tables_do_not_change_the_definitions_of_others(capture):
    capture.run("ALTER DATABASE demo CHARSET latin1; CREATE TABLE t (id int PRIMARY KEY, v text)")
    capture.start()
    capture.stop()
    capture.run_apart("CREATE TEMPORARY TABLE m (id int PRIMARY KEY, v text) CHARSET utf8mb4; CREATE TABLE n LIKE m")
    capture.run_apart(
        "SET binlog_format = MIXED; CREATE TEMPORARY TABLE t (id int PRIMARY KEY, v text);"
        "ALTER TABLE t CHANGE v scratch text; TRUNCATE t"
    )
    capture.run("INSERT INTO n VALUES (1, 'Grüße'); INSERT INTO t VALUES (1, 'a')")
    capture.resume()
    assert afters(capture, "n") == [{"id": 1, "v": "Grüße"}]
    assert [event["after"] for event in capture.events()] == [{"id": 1, "v": "a"}]


PARTS = "PARTITION BY RANGE (id) (PARTITION p0 VALUES LESS THAN (10), PARTITION p1 VALUES LESS THAN (20))"
OTHER = "CREATE TABLE {0} (id int PRIMARY KEY, v int) {1}; INSERT INTO {0} VALUES (1, 7), (3, 7);"
# A table with the rows 1 and 2, and the statements that give it other rows.
ROW_MOVES = {
    "both": [
        ("exchanged", OTHER.format("x1", PARTS) + "ALTER TABLE x1 EXCHANGE PARTITION p0 WITH TABLE exchanged"),
        ("reloaded", OTHER.format("_reloaded_new", "") + "RENAME TABLE reloaded TO _old, _reloaded_new TO reloaded"),
        ("replaced", OTHER.format("x2", "") + "DROP TABLE replaced; ALTER TABLE x2 RENAME TO replaced"),
        ("away", "RENAME TABLE away TO x3; DELETE FROM x3 WHERE id = 2; UPDATE x3 SET v = 7; RENAME TABLE x3 TO away"),
        ("recreated", "DROP TABLE recreated;" + OTHER.format("recreated", "")),
        ("emptied", f"ALTER TABLE emptied {PARTS}; ALTER TABLE emptied DROP PARTITION p0"),
        ("truncated", "TRUNCATE truncated"),
        ("retyped", "ALTER TABLE retyped MODIFY id decimal(5,1)"),
        ("rekeyed", "ALTER TABLE rekeyed DROP PRIMARY KEY, ADD PRIMARY KEY (id, v)"),
    ],
    "mysql": [],
    "mariadb": [
        ("ignored", "ALTER IGNORE TABLE ignored ADD UNIQUE (v)"),
        ("split", OTHER.format("x4", PARTS) + "DROP TABLE split; ALTER TABLE x4 CONVERT PARTITION p0 TO TABLE split"),
        ("overwritten", "CREATE OR REPLACE TABLE overwritten (id int PRIMARY KEY, v int)"),
    ],
}


@on(MARIADB, MYSQL_8)
def test_ddl_that_brings_or_removes_rows_gives_a_snapshot_and_tombstones(capture):
    moves = dict(ROW_MOVES["both"] + ROW_MOVES[capture.server.product])
    for table in [*moves, "kept"]:
        capture.run(f"CREATE TABLE {table} (id int PRIMARY KEY, v int); INSERT INTO {table} VALUES (1, 0), (2, 0)")
    capture.start({"table.include.list": "demo.[a-z]+", "decimal.handling.mode": "string"})
    capture.run("ALTER TABLE kept ADD UNIQUE (id, v), FORCE; CREATE TABLE fresh (id int); DROP TABLE fresh")
    for sql in moves.values():
        for statement in filter(None, sql.split(";")):
            capture.run(statement)
            if statement.startswith("DROP"):  # the task must remember it over a restart
                capture.catch_up()
                capture.stop()
                capture.resume()
    capture.catch_up()
    for table in moves:
        form = str if table == "retyped" else int
        rows = [{"id": form(key), "v": int(v)} for key, v in capture.run(f"SELECT id, v FROM {table}")]
        capture.wait(lambda table=table, rows=rows: sorted(capture.latest(table).values(), key=str) == sorted(rows, key=str))
    capture.wait(lambda: capture.latest("rekeyed").keys() == {(1, 0), (2, 0)})
    assert capture.changes("kept") == [("r", 1, 0), ("r", 2, 0)]


VALID_DDL = [
    "CREATE OR REPLACE TABLE t (id int PRIMARY KEY, v text)",
    "RENAME TABLE IF EXISTS t_new TO t",
    "ALTER TABLE IF EXISTS t_new RENAME TO t",
    "ALTER TABLE t ADD c1 int DEFAULT CASE WHEN id > 1 THEN CASE id WHEN 2 THEN 1 END ELSE 2 END INVISIBLE",
    "ALTER TABLE t ADD c2 text DEFAULT @@version, ADD c3 text DEFAULT @@global.version, ADD c4 date DEFAULT {d '2026-01-02'}",
    "ALTER TABLE t ADD c5 varchar(65533) CHARSET latin1, ADD c6 varbinary(65535), ADD c7 varchar(32767) CHARSET ucs2",
    "ALTER TABLE t DROP CONSTRAINT PRIMARY KEY",
]


@on(MARIADB)
def test_valid_ddl_is_followed_without_the_server(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY)")
    capture.start({"skipped.operations": "d"})  # or it would stop when the table loses its key
    capture.stop()
    steps = "".join(f"{sql}; INSERT INTO t (id) VALUES ({i});" for i, sql in enumerate(VALID_DDL))
    capture.run_apart(f"SET sql_mode = ''; {steps} DROP TABLE t")
    capture.resume()
    assert capture.ids() == list(range(len(VALID_DDL)))


@on(MARIADB)
def test_a_table_that_is_versioned_by_transactions_is_refused(capture):
    capture.start()
    capture.run(
        "CREATE TABLE t (id int PRIMARY KEY, s bigint unsigned AS ROW START, e bigint unsigned AS ROW END,"
        "PERIOD FOR SYSTEM_TIME (s, e)) WITH SYSTEM VERSIONING; INSERT INTO t (id) VALUES (1)"
    )
    for message in (capture.failure(), capture.worker.refusal(capture.config())):
        assert "demo.t has system versioning by transaction ids" in message


FAMILY = (
    "CREATE DATABASE other; CREATE TABLE other.p (id int PRIMARY KEY, v int);"
    "CREATE TABLE m (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES other.p (id) ON DELETE CASCADE ON UPDATE CASCADE);"
    "CREATE TABLE t (id int PRIMARY KEY, m int, FOREIGN KEY (m) REFERENCES m (id) ON DELETE SET NULL ON UPDATE CASCADE);"
    "INSERT INTO other.p VALUES (1, 0), (2, 0), (3, 0); INSERT INTO m VALUES (1); INSERT INTO t VALUES (1, 1)"
)


@on(MARIADB, MYSQL_8)
@pytest.mark.parametrize("change", ["DELETE FROM other.q WHERE k = 1", "UPDATE other.q SET k = 9 WHERE k = 1"])
def test_a_cascade_from_tables_that_are_not_captured_stops_the_task(capture, change):
    capture.run(FAMILY)
    capture.start({"table.include.list": "demo.t"})
    capture.says("a delete in demo.m will stop the task")
    capture.stop()
    capture.run("RENAME TABLE other.p TO other.q; ALTER TABLE other.q RENAME COLUMN id TO k; UPDATE other.q SET v = 1")
    capture.run_apart("SET foreign_key_checks = 0; DELETE FROM other.q WHERE k = 3")
    capture.resume()
    capture.catch_up()
    capture.stop()
    capture.run(f"{change}; ALTER TABLE t DROP FOREIGN KEY t_ibfk_1; DELETE FROM other.q")
    capture.resume()
    assert "in other.q may have changed rows of demo.t" in capture.failure()
    capture.stop()
    capture.resume({"table.include.list": "demo.t", "cascade.handling.mode": "warn"})
    capture.says("rows may have been removed from demo.t")
    capture.run("DROP TABLE t, m")


@on(MARIADB, MYSQL_8)
def test_a_foreign_key_matters_only_while_it_exists(capture):
    capture.run("CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1), (2), (3); CREATE TABLE t (id int PRIMARY KEY)")
    capture.start()
    capture.stop()
    capture.run(
        "DELETE FROM p WHERE id = 1; ALTER TABLE t ADD FOREIGN KEY (id) REFERENCES p (id) ON DELETE CASCADE;"
        "CREATE TABLE u LIKE t; RENAME TABLE t TO w; ALTER TABLE w DROP FOREIGN KEY w_ibfk_1; DELETE FROM p WHERE id = 2"
    )
    capture.resume()
    assert capture.changes("p")[3:] == [("d", 1), ("d", 2)]
    capture.run(unlogged("ALTER TABLE u ADD FOREIGN KEY (id) REFERENCES p (id) ON DELETE CASCADE"))
    capture.says("a delete in demo.p will stop the task")
