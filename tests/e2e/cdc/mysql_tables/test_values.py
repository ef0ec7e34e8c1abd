"""A row of MySQL or MariaDB has one value, in a snapshot and in the stream. Debezium is compared in tests/differential."""

import base64
import json
import random

import pytest

from lib.pipelines.mysql_generator import SERVERS, table_of

pytestmark = pytest.mark.parametrize("server", SERVERS, indirect=True)


def in_both(follower, settings=None):
    """The rows of table `t`, after a check that a copy of it, made while streaming, has the same rows and schema."""
    follower.start({"event.converting.failure.handling.mode": "warn"} | (settings or {}))
    follower.run("CREATE TABLE copy LIKE t")
    names = follower.run("SHOW COLUMNS FROM t")
    columns = ", ".join(f"`{row[0]}`" for row in names if "VIRTUAL" not in row[-1])
    follower.run(f"INSERT INTO copy ({columns}) SELECT {columns} FROM t ORDER BY id")
    follower.catch_up()
    read, streamed = follower.rows("t", "r"), follower.rows("copy", "c")
    wrong = [
        (name, a[name], b[name]) for a, b in zip(read, streamed, strict=True) for name in a if repr(a[name]) != repr(b[name])
    ]
    assert not wrong, str(wrong[:9])
    schemas = [follower.records(table)[0][1]["schema"]["fields"][0]["fields"] for table in ("t", "copy")]
    assert schemas[0] == schemas[1]
    return read


@pytest.mark.parametrize(
    "modes", [{}, {"bigint.unsigned.handling.mode": "long", "decimal.handling.mode": "string"}], ids=["default", "other"]
)
def test_every_type(follower, server, modes):
    create, insert = table_of("t", server, dice := random.Random(2))
    follower.run(create)
    follower.run(";".join(insert(dice, i) for i in range(120)))
    assert len(in_both(follower, modes)) == 120


def test_values_that_debezium_changes(follower):
    cases = [
        ("FLOAT", "16777216", 16777216.0),
        ("REAL", "1234567.89", 1234567.89),
        ("YEAR", "0", 0),
        ("DATE", "'0001-01-01'", -719162),
        ("DATETIME", "'0069-01-01 00:00:01'", -59989679999000),
        ("DATE", "'2020-02-30'", None),
        ("DATE NOT NULL", "'0000-00-00'", 0),
        ("TIMESTAMP NULL", "0", None),
        ("TIMESTAMP(3) NULL", "'2020-01-01 05:45:00.12'", "2020-01-01T00:00:00.120Z"),
        ("CHAR(2) CHARACTER SET binary", "'a'", base64.b64encode(b"a\0").decode()),
        ("CHAR(3) CHARACTER SET latin1", "x'80819d'", "€\x81\x9d"),
        ("ENUM('a😀','b😁')", "2", "b😁"),
        ("SET('a','b😀','c😁')", "5", "a,c😁"),
        ("ENUM('a')", "'other'", ""),
        ("INT INVISIBLE", "5", 5),
        ("BIGINT UNSIGNED", "18446744073709551615", base64.b64encode((2**64 - 1).to_bytes(9)).decode()),
    ]
    follower.run("SET sql_mode = 'ALLOW_INVALID_DATES'")
    follower.run(
        f"CREATE TABLE t (id INT PRIMARY KEY, {', '.join(f'c{i} {case[0]}' for i, case in enumerate(cases))}, g INT AS (id + 1))"
    )
    follower.run(
        f"INSERT INTO t (id, {', '.join(f'c{i}' for i in range(len(cases)))}) VALUES (1, {', '.join(case[1] for case in cases)})"
    )
    assert list(in_both(follower)[0].values()) == [1, *(case[2] for case in cases), 2]


def test_every_character_set(follower):
    """Each character up to U+FFFF, and one beyond, is what the server converts it to."""
    follower.run("SET sql_mode = '', group_concat_max_len = 1000000; CREATE TABLE n (n INT)")
    follower.run(f"INSERT INTO n VALUES {', '.join(f'({i})' for i in range(256))}")
    sizes = dict(follower.run("SELECT character_set_name, maxlen FROM information_schema.character_sets"))
    names = [name for name in sizes if name not in ("binary", "ascii")]
    follower.run(f"CREATE TABLE t (id INT PRIMARY KEY, {', '.join(f'`{name}` MEDIUMTEXT CHARSET {name}' for name in names)})")
    follower.run("INSERT INTO t (id) VALUES (1)")
    for name in names:
        if sizes[name] == "1":
            every = "SELECT GROUP_CONCAT(CHAR(n)) FROM n"
        else:
            blocks = "a.n IN (0, 4, 255)" if name.startswith(("utf", "ucs")) else "a.n NOT BETWEEN 216 AND 223"
            unicode = "CHAR(a.n * 256 + b.n USING ucs2)"
            every = f"SELECT GROUP_CONCAT(CONVERT({unicode} USING {name}) SEPARATOR '') FROM n a, n b WHERE {blocks}"

        follower.run(f"UPDATE IGNORE t SET `{name}` = ({every}); UPDATE t SET `{name}` = REPLACE(`{name}`, '????', '')")
        follower.run(f"UPDATE t SET `{name}` = CONCAT(`{name}`, CONVERT('😀' USING {name}))")
    (row,) = in_both(follower, {"table.exclude.list": "demo.n"})
    wrong = {}
    for name in names:
        expected = bytes.fromhex(follower.run(f"SELECT HEX(CONVERT(`{name}` USING utf8mb4)) FROM t")[0][0]).decode()
        assert len(expected) > 255
        if row[name] != expected:
            wrong[name] = (
                len(row[name]) - len(expected),
                [pair for pair in zip(expected, row[name], strict=False) if pair[0] != pair[1]][:9],
            )
    assert not wrong, str(wrong)


def test_key_ranges_read_each_row_once_by_the_index(follower, server):
    keys = {
        "BIGINT UNSIGNED": lambda i: 2**64 - 1 - i,
        "DECIMAL(30,20)": lambda i: f"-1.{i:020}",
        "VARCHAR(9) CHARSET latin1": lambda i: f"'{'aÉbZ'[i % 4]}''{i}'",
        "VARCHAR(9) COLLATE utf8mb4_bin": lambda i: f"'{'aA😀é'[i % 4]}{i}'",
        "BINARY(3)": lambda i: f"x'{i * 6:02x}ff'",
        "DATETIME(6)": lambda i: f"'2020-01-01 00:00:00.{i:06}'",
        "TIMESTAMP": lambda i: f"'2020-01-01 00:{i:02}:00'",
        "TIME": lambda i: f"'{i - 20}:00:01'",
        "BIT(9)": lambda i: i * 12,
        f"ENUM({','.join(repr(str(99 - i)) for i in range(40))})": lambda i: i + 1,
        **({"UUID": lambda i: f"'{i * 7 % 40:08x}-0000-1000-a000-{i:012x}'"} if server.product == "mariadb" else {}),
    }
    for number, (kind, value) in enumerate(keys.items()):
        follower.run(f"CREATE TABLE k{number} (a {kind} NOT NULL, b INT, n INT, PRIMARY KEY (a, b DESC))")
        follower.run(f"INSERT INTO k{number} VALUES {', '.join(f'({value(n // 10)}, {n % 10}, {n})' for n in range(400))}")

    def index_reads():
        return int(follower.run("SHOW GLOBAL STATUS LIKE 'Handler_read_next'")[0][1])

    before = index_reads()
    follower.start({"snapshot.max.threads": "2", "snapshot.range.rows": "7", "include.schema.changes": "false"})
    for number, kind in enumerate(keys):
        assert sorted(row["n"] for row in follower.rows(f"k{number}")) == list(range(400)), kind
    # Once for the end of a range and once for its rows. One table that is searched from its start would add 11,000.
    assert 400 * len(keys) < index_reads() - before < 2 * 400 * len(keys) + 8000


def test_hidden_columns_and_sequences(follower, server):
    if server.product != "mariadb":
        follower.run(
            "SET sql_generate_invisible_primary_key = 1; CREATE TABLE t (id INT, KEY ((id + 1))); INSERT INTO t VALUES (5)"
        )
        follower.start()
        follower.run("UPDATE t SET id = 6")
        follower.catch_up()
        assert [json.dumps(key["payload"]) for key, _ in follower.records("t")] == ['{"my_row_id": 1}'] * 2
        return
    follower.run("CREATE SEQUENCE s NOCACHE; CREATE TABLE t (id INT PRIMARY KEY, a TEXT UNIQUE) WITH SYSTEM VERSIONING")
    follower.run("INSERT INTO t VALUES (NEXTVAL(s), 'a'); UPDATE t SET a = 'b'")
    follower.start()
    follower.run(
        "SET system_versioning_alter_history = KEEP; ALTER TABLE t ADD b BIGINT; CREATE SEQUENCE s2 NOCACHE;"
        "INSERT INTO t VALUES (NEXTVAL(s), 'c', NEXTVAL(s2)); UPDATE t SET b = 9 WHERE id = 1; DELETE FROM t WHERE id = 2"
    )
    follower.catch_up()
    assert [(key["payload"], value["payload"]["op"], value["payload"]["after"]) for key, value in follower.records("t")] == [
        ({"id": 1}, "r", {"id": 1, "a": "b"}),
        ({"id": 2}, "c", {"id": 2, "a": "c", "b": 1}),
        ({"id": 1}, "u", {"id": 1, "a": "b", "b": 9}),
        ({"id": 2}, "d", None),
    ]
    assert follower.records("s") == follower.records("s2") == [] and "using the server's" not in follower.log()
