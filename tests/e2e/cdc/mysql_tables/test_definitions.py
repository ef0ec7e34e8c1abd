"""Rows of MySQL and MariaDB are decoded with the definition that their table had when they were written."""

import random
import re

import pytest

from lib.pipelines.mysql_generator import SERVERS, RandomDdl, run_all, types_of
from lib.targets.databases import NAME

pytestmark = pytest.mark.parametrize("server", SERVERS, indirect=True)
FALLBACKS = "cannot follow DDL|using the server's definition|the stream is at"


RARE_DDL = {
    "both": [
        "CREATE TABLE p (a INT, type INT, period INT, KEY type (type)) PARTITION BY HASH ((a + 1)) PARTITIONS 2",
        "ALTER TABLE p ADD b INT PARTITION BY RANGE (a) (PARTITION x VALUES LESS THAN (1), PARTITION y VALUES LESS THAN (2))",
        "ALTER TABLE p TRUNCATE PARTITION x, y",
        "ALTER TABLE p ADD PARTITION (PARTITION z VALUES LESS THAN MAXVALUE)",
        "ALTER TABLE p DROP COLUMN period, AUTO_INCREMENT 5 REMOVE PARTITIONING",
        "CREATE TABLE f (t TEXT, g POINT NOT NULL, FULLTEXT (t), SPATIAL INDEX (g), CONSTRAINT c CHECK (t <> ')'))",
        "ALTER TABLE f DISABLE KEYS, RENAME TO `f 2`, ADD `a``b` INT CHECK (`a``b` > 0)",
        "CREATE TABLE q (KEY (n)) CHARSET latin1 SELECT 1.5 AS n, 'x' AS s",
        "ALTER DATABASE DEFAULT CHARSET cp1251",
        "CREATE TABLE r (s CHAR(1), p INT REFERENCES parent (id) ON DELETE SET NULL)",
        "ALTER DATABASE demo CHARSET utf8mb4",
    ],
    "mysql": [
        "CREATE TABLE j (d JSON, g POINT SRID 4326, n INT CHECK (n > 0) NOT ENFORCED, KEY m ((CAST(d->'$.a' AS UNSIGNED ARRAY))))",
        "ALTER TABLE j ALTER n SET INVISIBLE, ALTER INDEX m INVISIBLE, ADD UNIQUE ((n + 1)), ALTER d SET DEFAULT (JSON_ARRAY())",
    ],
    "mariadb": [
        "CREATE OR REPLACE TABLE j (a INT PRIMARY KEY, b INT DEFAULT (-a), c INT AS (a) PERSISTENT, s TIMESTAMP(6) AS ROW START,"
        " e TIMESTAMP(6) AS ROW END, PERIOD FOR SYSTEM_TIME (s, e)) WITH SYSTEM VERSIONING",
        "CREATE TABLE k (i INT, a DATE, b DATE, PERIOD FOR p (a, b), UNIQUE (i, p WITHOUT OVERLAPS))",
        "SET STATEMENT lock_wait_timeout = 9 FOR ALTER IGNORE TABLE k NOWAIT ADD c INT",
        "SET sql_mode = ORACLE; CREATE TABLE o (a VARCHAR2(9), b NUMBER(5), c DATE, d BLOB, e RAW(3)); SET sql_mode = DEFAULT",
    ],
}


def test_old_rows_get_old_definitions(follower):
    follower.run("CREATE TABLE t (id INT PRIMARY KEY, a ENUM('x','y'), b INT)")
    follower.start()
    follower.stop()
    follower.run(
        "INSERT INTO t VALUES (1, 'x', -1); ALTER TABLE t MODIFY a ENUM('y','x'), DROP b, ADD c INT UNSIGNED FIRST;"
        "INSERT INTO t VALUES (4294967295, 2, 'x'); ALTER TABLE t DROP PRIMARY KEY, RENAME COLUMN id TO n;"
        "INSERT INTO t VALUES (0, 3, 'y'); DROP TABLE t;"
        "CREATE TABLE IF NOT EXISTS u (id INT, gone INT); INSERT INTO u VALUES (1, 2); ALTER TABLE u DROP gone;"
        "CREATE TABLE IF NOT EXISTS u (other DATE); INSERT INTO u VALUES (3)"
    )
    follower.start({"skipped.operations": "d"})  # or it would stop when t loses its key
    assert [(key and key["payload"], value["payload"]["after"]) for key, value in follower.records("t")] == [
        ({"id": 1}, {"id": 1, "a": "x", "b": -1}),
        ({"id": 2}, {"c": 4294967295, "id": 2, "a": "x"}),
        (None, {"c": 0, "n": 3, "a": "y"}),
    ]
    assert follower.rows("u", "c") == [{"id": 1, "gone": 2}, {"id": 3}]
    follower.wait(lambda: {table: len(versions) for table, versions in follower.partitions().items()} == {"mark": 1, "u": 1})
    assert not re.search(FALLBACKS, follower.log())


def test_tables_that_are_not_captured_become_captured_ones(follower):
    follower.run("DROP DATABASE IF EXISTS other; CREATE DATABASE other; CREATE TABLE other.model (m CHAR(1) CHARSET latin1)")
    follower.run("CREATE TABLE t (id INT PRIMARY KEY); CREATE TABLE staging (s INT)")
    follower.start({"table.include.list": "demo.(mark|t|copy|live)"})
    follower.stop()
    follower.run(
        "CREATE TABLE _t_gho LIKE t; ALTER TABLE _t_gho ADD v INT; RENAME TABLE t TO _t_del, _t_gho TO t; DROP TABLE _t_del;"
        "CREATE TABLE copy LIKE other.model; RENAME TABLE staging TO live;"
        "INSERT INTO t VALUES (1, 2); INSERT INTO copy VALUES ('é'); INSERT INTO live VALUES (3);"
        "SET binlog_format = STATEMENT; CREATE TABLE sums SELECT SUM(id) AS n FROM t; INSERT INTO sums SELECT id FROM t;"
        "SET binlog_format = ROW; DROP TABLE t, copy, live"
    )
    follower.resume()
    follower.catch_up()
    assert [follower.rows(table) for table in ("t", "copy", "live")] == [[{"id": 1, "v": 2}], [{"m": "é"}], [{"s": 3}]]


@pytest.mark.parametrize("target", ["view_of_t", "with_trigger"])
def test_a_statement_that_reaches_a_captured_table_stops_the_task(follower, target):
    follower.run(
        "CREATE TABLE t (id INT); CREATE VIEW view_of_t AS SELECT id FROM t; CREATE TABLE with_trigger (id INT);"
        "CREATE TRIGGER copies AFTER INSERT ON with_trigger FOR EACH ROW INSERT INTO t VALUES (NEW.id)"
    )
    follower.start({"table.include.list": "demo.(mark|t)"})
    follower.run(f"SET binlog_format = STATEMENT; INSERT INTO {target} VALUES (1)")
    assert f"(through demo.{target})" in follower.failure()


def test_takeover_undoes_added_columns_and_renames(follower):
    follower.run("CREATE TABLE t (id INT PRIMARY KEY, a INT DEFAULT 7)")
    follower.start()
    follower.stop()
    follower.forget_definitions()
    follower.run(
        "INSERT INTO t VALUES (1, 2); ALTER TABLE t ADD b INT AFTER id, ADD INDEX (a); FLUSH BINARY LOGS;"
        "INSERT INTO t VALUES (3, 4, 5); RENAME TABLE t TO u; ALTER TABLE u ADD c INT"
    )
    follower.start()
    assert follower.rows("t") == [{"id": 1, "a": 2}, {"id": 3, "b": 4, "a": 5}]


def test_a_definition_in_doubt_stops_the_task(follower):
    follower.run("CREATE TABLE t (id INT PRIMARY KEY, a INT)")
    follower.start()
    follower.stop()
    follower.forget_definitions()
    follower.run("INSERT INTO t VALUES (1, 2); ALTER TABLE t RENAME COLUMN a TO b")
    follower.resume()
    assert re.search("demo.t .* not certain: later DDL .*snapshot.mode=recovery", follower.failure())
    follower.stop()
    follower.start({"snapshot.mode": "recovery"})
    assert follower.rows("t") == [{"id": 1, "b": 2}]


def test_ddl_that_is_not_in_the_binlog(follower):
    follower.run("CREATE TABLE t (id INT PRIMARY KEY)")
    follower.start()
    follower.run("SET sql_log_bin = 0; ALTER TABLE t ADD a BIGINT; SET sql_log_bin = 1; INSERT INTO t VALUES (1, 2)")
    follower.catch_up()
    assert follower.rows("t") == [{"id": 1, "a": 2}]


def test_full_metadata_settles_a_doubt(follower, server):
    dice = random.Random(1)
    types = [kind for kind in types_of(server) if not re.match(r"UUID|INET|FLOAT\(7", kind.sql)]  # a map has BINARY and FLOAT
    follower.run("SET GLOBAL binlog_row_metadata = FULL")
    follower.run(f"CREATE TABLE t ({', '.join(f'c{i} {kind.sql}' for i, kind in enumerate(types))}, id INT PRIMARY KEY)")
    follower.run(f"INSERT INTO t VALUES ({', '.join(kind.value(dice) for kind in types)}, 1)")
    modes = {"bigint.unsigned.handling.mode": "precise", "event.converting.failure.handling.mode": "warn"}
    follower.start(modes)
    follower.run("UPDATE t SET id = 2")
    follower.catch_up()
    follower.stop()
    follower.forget_definitions()
    follower.run("UPDATE t SET id = 3; DROP TABLE t")
    follower.start(modes)
    rows = follower.rows("t")
    assert [row.pop("id") for row in rows] == [1, 2, 3] and rows[0] == rows[1] == rows[2]
    assert follower.records("t")[-1][0]["payload"] == {"id": 3}
    assert not re.search(FALLBACKS, follower.log())


def test_statements_in_another_character_set(follower, server):
    follower.start()
    with server.session() as session:
        session.run("SET NAMES latin1; CREATE TABLE t (`\udce9` ENUM('\udc80')); INSERT INTO t VALUES (1); DROP TABLE t")
    follower.catch_up()
    assert follower.rows("t") == [{"é": "€"}]


@pytest.mark.timeout(600)
def test_random_ddl_gives_the_servers_definitions(follower, server):
    """A snapshot of each table compares the definition that the connector has followed with SHOW CREATE TABLE."""
    follower.run("CREATE TABLE parent (id INT PRIMARY KEY); CREATE TABLE control (a INT)")
    follower.start({"snapshot.new.tables": "off"})  # such a snapshot can be ahead of the stream
    follower.run(";".join(RARE_DDL["both"] + RARE_DDL[server.product]))
    ddl = RandomDdl(random.Random(1), server)
    statements = [sql for i in range(60) for sql in ddl.statements(f"t{i}", i % 12)]
    assert run_all(server, statements) < len(statements) / 2
    follower.run("SET sql_log_bin = 0; ALTER TABLE control MODIFY a INT DEFAULT 1; SET sql_log_bin = 1")
    follower.catch_up()
    follower.stop()
    follower.run("CREATE TABLE zz (id INT PRIMARY KEY); INSERT INTO zz VALUES (1)")
    follower.start({"snapshot.mode": "always"})
    follower.wait(lambda: follower.rows("zz", "r"))
    lines = [line for line in follower.log().splitlines() if re.search(FALLBACKS, line) and "changes the labels" not in line]
    # The snapshot, the stream, or both find that the control differs.
    assert [line for line in lines if f"{NAME}.control" not in line] == [] and lines
