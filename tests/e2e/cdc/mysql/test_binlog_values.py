"""What only some servers write into their binary logs. For values, the snapshot of the server's own text is the oracle."""

import json
import random

import pytest

from lib.pipelines.binlog_capture import MARIADB, MYSQL_8, MYSQL_9, end_of_log, numbers

TABLE = "CREATE TABLE t (id int PRIMARY KEY, v longtext)"
on_mariadb = pytest.mark.parametrize("server_class", [MARIADB], indirect=True)
on_mysql = pytest.mark.parametrize("server_class", [MYSQL_8, MYSQL_9], indirect=True)


def assert_streamed_like_read(capture, columns, rows):
    """Each row is a list of SQL expressions."""
    capture.run(f"CREATE TABLE t (id int PRIMARY KEY, {columns})")
    capture.run("INSERT INTO t VALUES " + ", ".join(f"({number}, {row})" for number, row in enumerate(rows)))
    capture.start({"decimal.handling.mode": "string", "event.converting.failure.handling.mode": "warn"})
    capture.run("DELETE FROM t ORDER BY id")
    changes = capture.changes()
    assert [change[0] for change in changes] == ["r"] * len(rows) + ["d"] * len(rows)
    assert [change[1:] for change in changes[len(rows) :]] == [change[1:] for change in changes[: len(rows)]]


@on_mariadb
@pytest.mark.parametrize("is_new_format", ["ON", "OFF"])
def test_times_of_each_precision(capture, is_new_format):
    capture.run(f"SET GLOBAL mysql56_temporal_format = {is_new_format}")
    columns = ", ".join(
        f"{kind}{digits} {kind}({digits}) NULL" for kind in ("time", "datetime", "timestamp") for digits in range(7)
    )
    values = [
        ("-838:59:58.999999", "1000-01-01 00:00:00.000001", "1970-01-02 00:00:00.5"),
        ("-00:00:01.050607", "9999-12-31 23:59:59.999999", "2038-01-18 03:14:07.999999"),
        ("00:00:00", "0000-00-00 00:00:00", "0000-00-00 00:00:00"),
        ("838:59:59", "2024-02-29 12:34:56.123456", "2024-02-29 12:34:56.123456"),
    ]
    assert_streamed_like_read(capture, columns, [", ".join(f"'{value}'" for value in row for _ in range(7)) for row in values])
    capture.run("SET GLOBAL mysql56_temporal_format = ON")


@on_mariadb
def test_decimals_of_each_size(capture, seed):
    dice = random.Random(seed)
    types = [(precision, dice.randint(0, min(precision, 30))) for precision in range(1, 66)]

    def row(digit):
        return ", ".join(
            f"{dice.choice('+-')}0{''.join(digit() for _ in range(p - s))}.{''.join(digit() for _ in range(s))}" for p, s in types
        )

    rows = [row(lambda: "9"), row(lambda: "0"), *(row(lambda: dice.choice("0000123456789")) for _ in range(10))]
    assert_streamed_like_read(capture, ", ".join(f"d{p} decimal({p}, {s})" for p, s in types), rows)


@on_mariadb
def test_compressed_columns(capture):
    columns = "a varchar(10) COMPRESSED, b varchar(9000) COMPRESSED, c mediumblob COMPRESSED, d varbinary(255) COMPRESSED"
    rows = ["'', '', '', ''", "NULL, 'é', 'b', 'c'", "'a', REPEAT('é', 9000), REPEAT('b', 99999), REPEAT('c', 255)"]
    assert_streamed_like_read(capture, columns, rows)


@on_mariadb
def test_hidden_columns_history_and_sequences(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY, v text UNIQUE) WITH SYSTEM VERSIONING; CREATE SEQUENCE s NOCACHE")
    capture.run("CREATE DATABASE other; CREATE TABLE other.t (a inet6); INSERT INTO t VALUES (NEXTVAL(s), 'a')")
    capture.start()
    capture.run("INSERT INTO other.t VALUES ('::1'); INSERT INTO t VALUES (NEXTVAL(s), 'b'); UPDATE t SET v = 'c' WHERE id = 2")
    capture.run("DELETE FROM t WHERE id = 1; DELETE HISTORY FROM t")
    assert capture.changes() == [("r", 1, "a"), ("c", 2, "b"), ("u", 2, "c"), ("d", 1, "a")]


@on_mariadb
def test_an_alter_table_that_is_logged_in_two_phases(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t VALUES (1, 1), (2, 1)")
    capture.start()
    with pytest.raises(ConnectionError, match="Duplicate entry"):
        capture.run_apart("SET binlog_alter_two_phase = ON; ALTER TABLE t CHANGE a b int UNIQUE")
    capture.run_apart("SET binlog_alter_two_phase = ON; ALTER TABLE t ADD c int; INSERT INTO t VALUES (3, 4, 5)")
    assert capture.events()[-1]["after"] == {"id": 3, "a": 4, "c": 5}
    assert [value["ddl"] for _, value in capture.records("") if "ALTER" in value["ddl"]] == ["ALTER TABLE t ADD c int"]


@on_mysql
def test_binary_json(capture, seed):
    dice = random.Random(seed)
    reals = [digits * 10.0**exponent for exponent in range(-20, 21) for digits in (1, -1.5, dice.random())] + [
        -0.0,
        5e-324,
        1.7e308,
    ]
    documents = [
        [reals, 0, -32768, 65535, -(2**31), 2**32 - 1, -(2**63), 2**64 - 1, True, False, None, {}, []],
        {"": "".join(map(chr, range(128))), 'a "b", c: \\': "é😀", "long": "x" * 70000, "in a large one": [-70000, 70000, None]},
        "text",
        None,
    ]
    rows = [f"CAST(CONVERT(x'{json.dumps(document).encode().hex()}' USING utf8mb4) AS JSON)" for document in documents]
    rows.append(
        "JSON_ARRAY(-12.30, 0.000, 12345678901234567890123456789.0123456789, DATE '2020-01-02', TIME '-838:02:03.4',"
        "TIMESTAMP '2020-01-02 03:04:05', x'00ff', CAST(REPEAT('a', 200) AS BINARY), b'101')"
    )
    assert_streamed_like_read(capture, "j json", rows)


@on_mysql
def test_partial_json_updates(capture):
    document = json.dumps({"a": [1, {"b": "old text"}, 3, 4], "c d": {"e": 1}, "é": 2, "padding": "x" * 500})
    capture.run("CREATE TABLE t (id int PRIMARY KEY, i json, n int, j json, k json)")
    capture.start()
    capture.run(f"INSERT INTO t VALUES (1, NULL, 0, '{document.replace(chr(92), chr(92) * 2)}', '[1, \"{'y' * 99}\"]')")
    assignments = [
        "j = JSON_SET(j, '$.a[1].b', 'new')",
        "j = JSON_REMOVE(j, '$.a[0]', '$.\"c d\".e'), k = JSON_REPLACE(k, '$[0]', 2.50)",
        "j = JSON_SET(j, '$.b', JSON_OBJECT('z', 1), '$.b.y', 'inner', '$.a[9]', NULL)",
        "j = JSON_REPLACE(j, '$.a[last]', 7, '$.a[last-1]', 8, '$.\"é\"', 9)",
        "j = JSON_SET(j, '$.\"q\\\\\"\\\\n\"', 1, '$.b[0].x', 2)",
        "j = JSON_SET(j, '$.a', JSON_EXTRACT(j, '$.a')), n = 1",
        "n = 2",
    ]
    expected = []
    with capture.server.session() as session:
        session.run("SET binlog_row_value_options = PARTIAL_JSON")
        for assignment in assignments:
            expected += session.run(f"UPDATE t SET {assignment}; SELECT j, k FROM t")
    events = capture.events()[1:]
    compact = [tuple(text.replace(", ", ",").replace(": ", ":") for text in row) for row in expected]
    assert [(event["after"]["j"], event["after"]["k"]) for event in events] == compact
    source = events[0]["source"]
    assert capture.run(f"SHOW BINLOG EVENTS IN '{source['file']}' FROM {source['pos']} LIMIT 1")[0][2] == "Update_rows_partial"


@pytest.mark.parametrize("server_class", [MYSQL_9], indirect=True)
def test_tagged_gtids_and_cascades(capture):
    capture.run(
        "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE child (id int PRIMARY KEY REFERENCES t (id) ON DELETE CASCADE)"
    )
    capture.start()
    ((uuid,),) = capture.run("SELECT @@server_uuid")
    capture.run_apart(f"SET gtid_next = '{uuid}:load:70000'; INSERT INTO t VALUES (1)")
    capture.run_apart("SET gtid_next = 'AUTOMATIC:a_1'; INSERT INTO child VALUES (1)")
    capture.catch_up()
    capture.stop()
    assert capture.offset()["gtids"].endswith(":a_1:1-1:load:70000-70000")
    capture.run("DELETE FROM t")
    capture.resume()
    assert capture.changes() == capture.changes("child") == [("c", 1), ("d", 1)]
    assert capture.events()[0]["source"]["gtid"] == f"{uuid}:load:70000"


@pytest.mark.parametrize("server_class", [MARIADB, MYSQL_8], indirect=True)
def test_rows_that_were_rolled_back_give_no_records(capture):
    capture.run(f"{TABLE}; CREATE TABLE plain (id int PRIMARY KEY) ENGINE=MyISAM")
    capture.start()
    file, position = end_of_log(capture.server)
    # After a change that cannot be undone, MariaDB logs the rows that a savepoint takes back.
    capture.run_apart(
        "BEGIN; INSERT INTO t VALUES (1, ''); SAVEPOINT a; INSERT INTO t VALUES (2, ''); SAVEPOINT b; INSERT INTO plain VALUES (1);"
        "INSERT INTO t VALUES (3, ''); ROLLBACK TO b; INSERT INTO t VALUES (4, ''); ROLLBACK TO A; INSERT INTO t VALUES (5, ''); COMMIT;"
        f"BEGIN; INSERT INTO t VALUES (6, ''); SAVEPOINT a; INSERT INTO t SELECT 100 + i, REPEAT('x', 60000) FROM {numbers(100)};"
        "INSERT INTO plain VALUES (2); ROLLBACK TO a; INSERT INTO t VALUES (7, ''); COMMIT;"
        "BEGIN; SAVEPOINT a; INSERT INTO t VALUES (8, ''); INSERT INTO plain VALUES (3); ROLLBACK TO a; INSERT INTO t VALUES (9, ''); COMMIT;"
        "BEGIN; INSERT INTO t VALUES (10, ''); CREATE TEMPORARY TABLE scratch (n int); INSERT INTO plain VALUES (4); ROLLBACK"
    )
    logged = str(capture.run(f"SHOW BINLOG EVENTS IN '{file}' FROM {position}"))
    assert "ROLLBACK TO" in logged or capture.server.product != "mariadb"
    assert (capture.ids(), capture.ids("plain")) == ([1, 5, 6, 7, 9], [1, 2, 3, 4])


@pytest.mark.parametrize("server_class", [MARIADB, MYSQL_9], indirect=True)
def test_transactions_of_an_excluded_server(capture):
    capture.run(TABLE)
    if capture.server.product == "mariadb":
        source, switch = "7-9", "SET gtid_domain_id = 7, server_id = 9"
    else:
        source = "aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee"
        switch = f"SET gtid_next = '{source}:300'"
    capture.start({"gtid.source.excludes": source})
    capture.run_apart(f"{switch}; INSERT INTO t VALUES (1, '')")
    capture.run("INSERT INTO t VALUES (2, '')")
    assert capture.ids() == [2] and source in capture.offset()["gtids"]
