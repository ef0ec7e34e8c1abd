"""Values, keys and schemas, above all where Debezium is wrong. tests/differential/debezium has those on which we agree."""

import base64

from lib.pipelines.postgres_types import SETUP, TYPES, Table
from lib.targets.databases import Postgres18

LARGE = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 200) i)"


def row_schema(value):
    return {field["field"]: field for field in value["schema"]["fields"][1]["fields"]}


def test_snapshot_and_stream_agree_on_every_type(capture):
    table = Table("t", TYPES)
    capture.run(f"{SETUP}; {table.create()}; {table.fill()}")
    capture.start()
    count = len(table.ids)
    capture.run(table.fill())
    values = [value for _, value in capture.records("public.t", 2 * count)]
    assert [value["payload"]["op"] for value in values] == ["r"] * count + ["c"] * count
    for read, inserted in zip(values[:count], values[count:], strict=True):
        assert read["schema"] == inserted["schema"]
        assert read["payload"]["after"] | {"id": 0} == inserted["payload"]["after"] | {"id": 0}
    first = values[0]["payload"]["after"]
    assert (first["c_timestamptz"], first["c_tstzrange"]) == ("2024-01-02T01:04:05.123456Z", '["2024-01-02 02:04:00+00",)')
    assert (first["c_bytea"], first["c_float8"], first["c_interval"]) == ("AP8Q", 0.1, "P1Y2M3DT4H5M6.5S")


def test_values_that_debezium_changes_or_leaves_out(capture):
    cases = [
        ("name", "abc", "abc"),
        ("numeric(5,-2)", "12345", base64.b64encode(bytes([123])).decode()),
        ("numeric(5,2) NOT NULL", "NaN", None),
        ("interval", "P1000YT0.000001S", 1000 * 12 * 2629800 * 10**6 + 1),
        ("int[]", "{{1,2},{3,NULL}}", [1, 2, 3, None]),
        ("int[]", "[0:1]={5,6}", [5, 6]),
        ("text[]", '{{a},{"b c"}}', ["a", "b c"]),
        ("interval[]", "{PT1S}", [10**6]),
        ("code[]", "{ab}", ["ab"]),
        ("mood[]", "{ok,NULL}", ["ok", None]),
        ("bit(2)[]", "{01,10}", ["AQ==", "Ag=="]),
        ("pair", "(1,x)", "(1,x)"),
        ("int4multirange", "{[1,2],[5,6]}", "{[1,3),[5,7)}"),
        ("tsquery", "a & b", "'a' & 'b'"),
        ("pg_lsn", "1/2", "1/2"),
        ("int2vector", "1 2", "1 2"),
        ("date", "0044-03-15 BC", -735160),
        ("date", "infinity", 2146033979),
        ("timestamptz(0)", "0044-03-15 00:00+00 BC", "-0043-03-15T00:00:00Z"),
        *([("interval", "infinity", 2**63 - 1)] if isinstance(capture.server, Postgres18) else []),
    ]
    columns = ", ".join(f"c{i} {kind}" for i, (kind, _, _) in enumerate(cases))
    insert = "INSERT INTO t VALUES (" + ", ".join(f"'{text}'" for _, text, _ in cases) + ")"
    capture.run(f"{SETUP}; CREATE TYPE pair AS (a int, b text); CREATE TABLE t ({columns}, id serial PRIMARY KEY); {insert}")
    capture.start({"event.converting.failure.handling.mode": "warn", "interval.handling.mode": "numeric"})
    capture.run(insert)
    expected = {f"c{i}": value for i, (_, _, value) in enumerate(cases)}
    assert capture.changes("t", 2) == [("r", expected | {"id": 1}), ("c", expected | {"id": 2})]
    assert row_schema(capture.records("public.t")[1][1])["c1"]["parameters"]["scale"] == "-2"


def test_a_generated_column_is_in_both_phases_or_must_be_excluded(capture):
    capture.run(
        """CREATE TABLE t (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id) STORED);
        ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1)"""
    )
    if not isinstance(capture.server, Postgres18):
        capture.node.worker.create(capture.name, capture.config())
        assert "generated column public.t.twice" in capture.node.worker.await_task(capture.name, "FAILED")["trace"]
    capture.start({} if isinstance(capture.server, Postgres18) else {"column.exclude.list": "public.t.twice"})
    capture.run("INSERT INTO t VALUES (2); UPDATE t SET id = 2 WHERE id = 2")
    twice = (lambda n: {"twice": 2 * n}) if isinstance(capture.server, Postgres18) else (lambda n: {})
    assert capture.changes("t", 3) == [(op, {"id": n} | twice(n)) for op, n in [("r", 1), ("c", 2), ("u", 2)]]


def test_an_identity_index_is_the_key(capture):
    capture.run(
        """CREATE TABLE t (id int PRIMARY KEY, code text NOT NULL); CREATE UNIQUE INDEX i ON t (code) INCLUDE (id);
        ALTER TABLE t REPLICA IDENTITY USING INDEX i; INSERT INTO t VALUES (7, 'a')"""
    )
    capture.start()
    capture.run("UPDATE t SET id = 8; DELETE FROM t")
    assert [key["payload"] for key, _ in capture.records("public.t", 4)] == [{"code": "a"}] * 4


def test_old_rows_keep_their_key_and_nulls_after_ddl(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY, a int, b int, gone text); CREATE TABLE dropped (id int PRIMARY KEY)")
    capture.start({"snapshot.new.tables": "off"})  # the new key would have the table read again
    capture.stop()
    capture.run(
        """INSERT INTO t VALUES (2, NULL, NULL, 'x'); UPDATE t SET a = 9; INSERT INTO dropped VALUES (1); DROP TABLE dropped;
        ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (a), ALTER a SET DEFAULT 9, ALTER b SET DEFAULT 5, DROP gone,
          ALTER id TYPE text; INSERT INTO t VALUES ('3', 1)"""
    )
    capture.resume()
    assert [(key["payload"], value["payload"]["after"]) for key, value in capture.records("public.t", 3)] == [
        ({"id": 2}, {"id": 2, "a": None, "b": None, "gone": "x"}),
        ({"id": 2}, {"id": 2, "a": 9, "b": None, "gone": "x"}),
        ({"a": 1}, {"id": "3", "a": 1, "b": 5}),
    ]
    assert capture.records("public.dropped", 1)[0][0]["payload"] == {"id": 1}


def test_large_values_that_the_log_does_not_repeat(capture):
    capture.run(
        f"""CREATE TABLE t (id int PRIMARY KEY, n int, body text NOT NULL, data bytea, reals float8[]);
        INSERT INTO t SELECT 1, 0, x, x::bytea, ARRAY(SELECT sqrt(i) FROM generate_series(1, 2000) i) FROM {LARGE} l(x)"""
    )
    capture.start()
    capture.run("ALTER TABLE t ADD other int; UPDATE t SET id = 2")
    (_, row), _, (_, moved) = capture.changes("t", 4)
    assert moved == row | {"id": 2, "other": None}
    capture.run("UPDATE t SET n = 1")
    assert capture.changes("t", 5)[-1] == ("u", moved | {"n": 1})
    capture.run("UPDATE t SET reals = NULL")
    assert capture.changes("t", 6)[-1] == ("u", moved | {"n": 1, "reals": None})

    capture.stop()
    capture.run("UPDATE t SET id = 3; UPDATE t SET id = 4")
    capture.resume()
    capture.catch_up()
    assert capture.copy("t") == [moved | {"id": 4, "n": 1, "reals": None}]


def test_a_large_value_whose_column_or_key_was_renamed_has_the_table_read_again(capture):
    for table in "tu":
        capture.run(f"CREATE TABLE {table} (id int PRIMARY KEY, body text); INSERT INTO {table} SELECT 1, {LARGE}")
    capture.start()
    capture.catch_up()
    body = capture.copy("t")[0]["body"]
    capture.stop()
    capture.run("UPDATE t SET id = 2; UPDATE u SET id = 2")
    capture.run("ALTER TABLE t RENAME body TO content; ALTER TABLE u RENAME id TO number")
    capture.resume()
    capture.wait(lambda: capture.copy("t") == [{"id": 2, "content": body}])
    capture.wait(lambda: capture.changes("u")[-1] == ("r", {"number": 2, "body": body}))


def test_a_value_without_a_form_names_its_column_unless_that_is_excluded(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY, span interval)")
    capture.start({"interval.handling.mode": "numeric"})
    capture.run("INSERT INTO t VALUES (1, '170000000 years')")
    assert "public.t.span" in (trace := capture.failure()) and "interval.handling.mode=string" in trace
    capture.node.worker.create(capture.name, capture.config({"column.exclude.list": "public.t.span"}))
    capture.node.worker.await_task(capture.name)
    assert capture.changes("t", 1) == [("c", {"id": 1})]
