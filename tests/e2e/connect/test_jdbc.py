"""The JDBC source and sink against real databases. Each server is started once for the file."""

import base64
import concurrent.futures
import contextlib
import json
import random
import socket
import time

import pytest

from lib import harness
from lib.certificates import Authority
from lib.harness import assert_becomes, poll_until
from lib.pipelines.connect import PLAIN_JSON, consume, produce
from lib.pipelines.sinks import MICROS, MICROS_VALUE, avro_bytes
from lib.services import await_services
from lib.targets.databases import PASSWORD, USER, Mariadb, Mysql8, Postgres, Sqlite, odbc_environment
from lib.targets.dialects import PRODUCTS, Translator

SOURCE = {"connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector", "poll.interval.ms": "50", **PLAIN_JSON}
SINK = {"connector.class": "JdbcSinkConnector", **PLAIN_JSON}
SCHEMAS = {"value.converter.schemas.enable": "true"}
TOLERANT = {
    "errors.tolerance": "all",
    "errors.deadletterqueue.topic.name": "dead",
    "errors.deadletterqueue.topic.replication.factor": "1",
}
SERVERS = ["postgres", "mariadb"]
ALL = [*SERVERS, "sqlite", "odbc"]
DIALECTS = list(PRODUCTS)


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("tls"))


@pytest.fixture(scope="module")
def postgres(authority, tmp_path_factory):
    settings = ["fsync=off", "max_prepared_transactions=2"]
    with Postgres(tmp_path_factory.mktemp("postgres"), settings, authority.issue("postgres")) as server:
        yield server


@pytest.fixture(scope="module")
def mariadb(authority, tmp_path_factory):
    with Mariadb(tmp_path_factory.mktemp("mariadb"), ["innodb-flush-log-at-trx-commit=2"], authority.issue("mariadb")) as server:
        yield server


@pytest.fixture(scope="module")
def mysql(tmp_path_factory):
    settings = ["innodb-flush-log-at-trx-commit=2", "sync-binlog=0", "character-set-server=utf8mb4"]
    with Mysql8(tmp_path_factory.mktemp("mysql"), settings) as server:
        server.product = "mariadb"  # the tests choose their SQL by it
        yield server


@pytest.fixture
def sqlite(folder):
    return Sqlite(folder / "shop.db")


@pytest.fixture(autouse=True)
def data_sources(folder, postgres, mariadb, sqlite, monkeypatch):
    for name, value in odbc_environment(folder, postgres, mariadb, sqlite).items():
        monkeypatch.setitem(harness.OWN_ENVIRONMENT, name, value)


@pytest.fixture
def db(request, folder, postgres, mariadb, sqlite):
    """The database that the parameter names, without tables. `db.access` has the settings of a connector."""
    database = {"sqlite": sqlite, "mariadb": mariadb}.get(request.param.removeprefix("odbc-"), postgres)
    if request.param == "mysql":
        database = request.getfixturevalue("mysql")
    database.access, database.route = database.login(), request.param
    if request.param.startswith("odbc"):
        database.access["connection.url"] = f"jdbc:odbc:{database.product}"
    if database is postgres:
        postgres.start().run(f"DROP SCHEMA public CASCADE; CREATE SCHEMA public AUTHORIZATION {USER}")
    if isinstance(database, Mariadb):
        database.start().run("DROP DATABASE demo; CREATE DATABASE demo; USE demo")
    if request.param not in DIALECTS:
        yield database
        return
    database.access["connection.url"] = "jdbc:odbc:dialect"
    postgres.run("CREATE DOMAIN variant AS json")
    with Translator(folder, request.param) as database.translator:
        yield database
    assert database.translator.statements and not database.translator.unparsed


def on(*names, slow=()):
    """The databases of the default level, and those of the group `databases`."""
    needs = {"mysql": [pytest.mark.clients("mysql-8")]}
    slow = [pytest.param(name, marks=[pytest.mark.databases, *needs.get(name, [])]) for name in slow]
    return pytest.mark.parametrize("db", [*names, *slow], indirect=True)


def source(db, **settings):
    """Underscores in the keywords stand for dots."""
    # Through ODBC the source cannot see transactions, and the tests that use it have none open.
    blind = {"transaction.wait.max.ms": "0"} if db.access["connection.url"].startswith("jdbc:odbc:") else {}
    return {**SOURCE, **db.access, **blind, **{key.replace("_", "."): value for key, value in settings.items()}}


def sink(db, **settings):
    return {**SINK, **db.access, **{key.replace("_", "."): value for key, value in settings.items()}}


def values(platform, topic):
    return [json.loads(message.value()) for message in consume(platform.bootstrap, topic)]


def await_values(platform, name, topic, count):
    return platform.worker.wait(name, lambda: len(found := values(platform, topic)) >= count and found)


def await_ids(platform, name, topic, expected):
    assert [row["id"] for row in await_values(platform, name, topic, len(expected))] == expected


def struct(name=None, /, optional=False, **fields):
    described = [
        {"field": field, **({"type": kind, "optional": True} if isinstance(kind, str) else kind)}
        for field, kind in fields.items()
    ]
    return {"type": "struct", "fields": described, "optional": optional, **({"name": name} if name else {})}


def with_schema(schema, payload):
    return json.dumps({"schema": schema, "payload": payload})


def decimal(unscaled):
    return base64.b64encode(unscaled.to_bytes((unscaled + (unscaled < 0)).bit_length() // 8 + 1, "big", signed=True)).decode()


# A column's type, a value in SQL, and that value in Connect's JSON.
COMMON_TYPES = [
    ("smallint", "-32768", -32768),
    ("bigint", "-9223372036854775807", -(2**63) + 1),
    ("double precision", "0.30000000000000004", 0.30000000000000004),
    ("decimal(10,2)", "-12345678.90", decimal(-1234567890)),
    ("varchar(20)", "'it''s \"ü\" 😀 ?'", 'it\'s "ü" 😀 ?'),
    ("text", "''", ""),
    ("date", "'1969-12-31'", -1),
    ("time(3)", "'23:59:59.999'", 86_399_999),
]
OWN_TYPES = {
    "postgresql": [
        ("boolean", "true", True),
        ("real", "1.1", 1.1),
        ("text", r"'a\b'", "a\\b"),
        ("bytea", r"'\x00ff275c'", "AP8nXA=="),
        ("numeric", "1.5", decimal(15 * 10**126)),
        ("numeric(40,0)", "1e39", decimal(10**39)),
        ("timestamp", "'1969-12-31 23:59:59.999'", -1),
        ("timestamptz", "'2026-01-01 01:00:00+01'", 1_767_225_600_000),
        ("timestamp", "'infinity'", 9_223_372_036_825_200_000),
        ("date", "'0001-12-31 BC'", -719_163),
        ("jsonb", """'{"a": [1]}'""", '{"a": [1]}'),
        ("uuid", "'00000000-0000-0000-0000-00000000000a'", "00000000-0000-0000-0000-00000000000a"),
        ("int[]", "'{1,NULL}'", "{1,NULL}"),
        ("interval", "'1 day'", "1 day"),
        ("char(3)", "'ab'", "ab "),
    ],
    "mariadb": [
        ("boolean", "true", 1),
        ("bit(1)", "1", 1),
        ("bit(16)", "258", "AQI="),
        ("int unsigned", "4294967295", 2**32 - 1),
        ("float", "1.1", 1.1),
        ("text", r"'a\\b'", "a\\b"),
        ("blob", "x'00ff275c'", "AP8nXA=="),
        ("decimal(65,0)", str(10**64), decimal(10**64)),
        ("datetime(3)", "'1969-12-31 23:59:59.999'", -1),
        ("timestamp", "'2026-01-01 00:00:00'", 1_767_225_600_000),
        ("enum('2','1')", "'1'", "1"),
        ("year", "2026", 2026),
        ("json", """'{"a": [1]}'""", '{"a": [1]}'),
    ],
    "sqlite": [("boolean", "1", True), ("blob", "x'00ff275c'", "AP8nXA=="), ("timestamp", "'1969-12-31 23:59:59.999'", -1)],
    "odbc-mariadb": [
        ("int unsigned", "4294967295", 2**32 - 1),
        ("blob", "x'00ff275c'", "AP8nXA=="),
        ("text", "repeat('ü', 9000)", "ü" * 9000),
        ("datetime(3)", "'1969-12-31 23:59:59.999'", -1),
    ],
    "odbc": [
        ("boolean", "true", True),
        ("bytea", r"'\x00ff275c'", "AP8nXA=="),
        ("text", "repeat('ü', 9000)", "ü" * 9000),
        ("timestamp", "'1969-12-31 23:59:59.999'", -1),
    ],
}


@on(*ALL, slow=["odbc-mariadb", *DIALECTS, "mysql"])
def test_types_both_ways(platform, db):
    """Into a topic; from there into a table like the first and into a new one; and from the new one into a topic."""
    types = COMMON_TYPES + (OWN_TYPES.get(db.route) or OWN_TYPES["odbc" if db.route in DIALECTS else db.product])
    columns = ", ".join(f"c{i} {kind} NULL" for i, (kind, _, _) in enumerate(types))
    db.run(f"CREATE TABLE a (id int PRIMARY KEY NOT NULL, {columns}); CREATE TABLE twin (id int PRIMARY KEY, {columns})")
    db.run(f"INSERT INTO a VALUES (1, {', '.join(sql for _, sql, _ in types)}); INSERT INTO a (id) VALUES (2)")
    expected = [
        {"id": 1, **{f"c{i}": value for i, (_, _, value) in enumerate(types)}},
        {"id": 2, **{f"c{i}": None for i in range(len(types))}},
    ]
    if db.route == "oracle":  # the driver reports SQL_FLOAT, which from Oracle is a NUMBER
        expected[0]["c2"] = decimal(30000000000000004 * 10**110)
    platform.worker.create(
        "in",
        source(db, mode="incrementing", incrementing_column_name="id", table_whitelist="a,created", validate_non_null="false")
        | {"timestamp.granularity": "connect_logical"}
        | SCHEMAS,
    )
    records = await_values(platform, "in", "a", 2)
    assert [record["payload"] for record in records] == expected
    assert records[0]["schema"]["name"] == "a"
    assert [field["optional"] for field in records[0]["schema"]["fields"][:2]] == [False, True]

    for table in ("twin", "created"):
        platform.worker.create(
            table,
            sink(db, topics="a", table_name_format=table, auto_create="true", pk_mode="record_value", pk_fields="id") | SCHEMAS,
        )
        platform.worker.await_committed(table, 2)
    assert db.rows("SELECT * FROM twin ORDER BY id") == db.rows("SELECT * FROM a ORDER BY id")
    if db.route in ("oracle", "snowflake"):  # their integers are decimals, and Oracle has neither TIME nor BOOLEAN
        other = {"t": "1"} if db.route == "oracle" else {}
        rows = [tuple(other.get(cell, cell) for cell in row) for row in db.rows("SELECT * FROM a ORDER BY id")]
        assert db.rows("SELECT * FROM created ORDER BY id") == rows
    else:
        assert [record["payload"] for record in await_values(platform, "in", "created", 2)] == expected


@on("postgres", slow=["mariadb"])
def test_avro_keeps_its_microseconds(platform, db):
    """Only an instant is converted to db.timezone."""
    schema_id = platform.registry.post("/subjects/micros-value/versions", {"schema": json.dumps(MICROS)})[1]["id"]
    produce(platform.bootstrap, "micros", [b"\0" + schema_id.to_bytes(4) + avro_bytes(MICROS, MICROS_VALUE)])
    settings = {"connector.class": "JdbcSinkConnector", "key.converter": "StringConverter", "value.converter": "AvroConverter"}
    platform.worker.create(
        "out", {**settings, **db.access, "topics": "micros", "auto.create": "true", "db.timezone": "Africa/Nairobi"}
    )
    platform.worker.await_committed("out", 1)
    assert db.rows("SELECT * FROM micros") == [("2023-11-15 01:13:20.123456", "2023-11-14 22:13:20.123456", "22:13:20.123456")]


def create_orders(db):
    columns = {
        "postgresql": "id serial PRIMARY KEY, at timestamptz NOT NULL DEFAULT now()",
        "mariadb": "id int AUTO_INCREMENT PRIMARY KEY, at timestamp NOT NULL DEFAULT now()",
        "sqlite": "id INTEGER PRIMARY KEY AUTOINCREMENT, at timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP",
    }
    db.run(f"CREATE TABLE orders ({columns[db.product]}, n int)")


@on(slow=["postgres"])
def test_a_task_that_a_transaction_blocks_is_waiting(platform, db, folder):
    create_orders(db)
    db.run("CREATE TABLE locked (n int)")
    (folder / "in.txt").write_text("a\n")
    row = with_schema(struct(n="int32"), {"n": 1})
    produce(platform.bootstrap, "locked", [row])
    configs = {
        "held": source(db, mode="incrementing", table_whitelist="orders", topic_prefix="held-"),
        "reader": source(db, mode="bulk", table_whitelist="locked", topic_prefix="read-"),
        "writer": sink(db, topics="locked") | SCHEMAS,
        "file": {"connector.class": "FileStreamSource", "file": str(folder / "in.txt"), "topic": "lines"},
    }
    for name, config in configs.items():
        platform.worker.create(name, config)
    platform.worker.await_committed("writer", 1)
    platform.worker.await_task("file", says="waiting for new lines")
    waiting = lambda: {name for name in configs if platform.worker.tasks(name)[0].get("waiting")}  # noqa: E731
    assert_becomes(waiting, set(), "at first")
    with db.session() as slow:
        slow.run("BEGIN; INSERT INTO orders (n) VALUES (1); LOCK TABLE locked")
        db.run("INSERT INTO orders (n) VALUES (2)")
        produce(platform.bootstrap, "locked", [row])
        (folder / "in.txt").unlink()
        assert_becomes(waiting, set(configs), "while they are blocked", 120)
        assert "lag" not in platform.worker.await_task("writer", says="no progress")
        slow.run("COMMIT")
    (folder / "in.txt").write_text("b\n")
    assert_becomes(waiting, set(), "afterwards")


@on(*SERVERS, slow=["mysql"])
def test_a_row_that_commits_late_is_not_lost(platform, db):
    create_orders(db)
    modes = {"number-": "incrementing", "time-": "timestamp", "both-": "timestamp+incrementing"}
    db.run("INSERT INTO orders (n, at) VALUES (1, '2020-01-01')")
    for name, mode in modes.items():
        platform.worker.create(name, source(db, mode=mode, timestamp_column_name="at", topic_prefix=name, poll_interval_ms="400"))
    for name in modes:
        await_ids(platform, name, name + "orders", [1])
    with db.session() as slow:
        slow.run("BEGIN; INSERT INTO orders (n) VALUES (2)")
        db.run("INSERT INTO orders (n) VALUES (3)")
        for name in modes:
            platform.worker.await_task(name, says="held back by the transaction of")
            assert len(values(platform, name + "orders")) == 1
        slow.run("COMMIT")
    for name in modes:
        assert sorted(row["id"] for row in await_values(platform, name, name + "orders", 3)) == [1, 2, 3]


@on(slow=SERVERS)
@pytest.mark.settings("connect.exactly.once.source.support=enabled", "connect.session.timeout.ms=6000")
def test_each_row_of_overlapping_transactions_arrives_once_although_the_worker_is_killed(platform, db, seed):
    create_orders(db)
    for mode in ("incrementing", "timestamp+incrementing"):
        name = mode[:4]
        settings = {"timestamp_column_name": "at", "exactly_once_support": "required", "poll_interval_ms": "300"}
        platform.worker.create(name, source(db, mode=mode, topic_prefix=name, **settings))

    def write(writer):
        with db.session() as session:
            for _ in range(25):
                session.run(f"BEGIN; INSERT INTO orders (n) VALUES ({writer}), ({writer})")
                time.sleep(random.choice([0, 0, 0.01, 0.05, 0.3, 1.5]))
                session.run("ROLLBACK" if random.random() < 0.2 else "COMMIT")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, writer) for writer in range(4)]
        for name in ("incr", "time"):
            await_values(platform, name, name + "orders", 20)
        platform.kill()
        await_services(platform.start())
        for writer in writers:
            writer.result()
    committed = [int(row[0]) for row in db.rows("SELECT id FROM orders ORDER BY id")]
    for name in ("incr", "time"):
        assert sorted(row["id"] for row in await_values(platform, name, name + "orders", len(committed))) == committed


@on(slow=["postgres"])
def test_gaps_prepared_transactions_and_the_limit_of_waiting(platform, db):
    create_orders(db)
    db.run(
        "BEGIN; INSERT INTO orders (n) VALUES (1); ROLLBACK; BEGIN; INSERT INTO orders (n) VALUES (2); PREPARE TRANSACTION 'p'"
    )
    try:
        db.run("INSERT INTO orders (n) VALUES (3)")
        platform.worker.create("patient", source(db, mode="incrementing"))
        platform.worker.create("hasty", source(db, mode="incrementing", topic_prefix="hasty-", transaction_wait_max_ms="100"))
        platform.worker.await_task("patient", says="held back by the prepared transaction p")
        await_ids(platform, "hasty", "hasty-orders", [3])
    finally:
        db.run("COMMIT PREPARED 'p'")
    await_ids(platform, "patient", "orders", [2, 3])
    assert "rows that it commits can be missed" in platform.log_path.read_text()


@on(slow=["mariadb"])
def test_many_sources_do_not_keep_the_list_of_transactions_stale_for_each_other(platform, db):
    db.run("CREATE TABLE t (id int, at datetime NOT NULL)")
    names = [f"in{i}" for i in range(30)]
    for name in names:
        config = source(db, mode="timestamp", timestamp_column_name="at", topic_prefix=name, poll_interval_ms="2000")
        platform.worker.create(name, config)
    db.run("INSERT INTO t VALUES (1, NOW())")
    for name in names:
        await_ids(platform, name, f"{name}t", [1])


@on(slow=[*ALL, "odbc-mariadb", *DIALECTS, "mysql"])
def test_offsets_have_the_format_of_the_java_connector(platform, db):
    kind = "datetime(6)" if db.product == "mariadb" else "timestamp"
    db.run(f"CREATE TABLE t (id int NOT NULL, at {kind} NOT NULL)")
    db.run("INSERT INTO t VALUES (7, '2020-07-01 02:00:00.25'), (5, '2020-07-01 02:00:00.25'), (1, '2020-07-01 02:00:01.5')")
    config = source(
        db, mode="timestamp+incrementing", incrementing_column_name="id", timestamp_column_name="at", db_timezone="Europe/Berlin"
    )
    platform.worker.expect((201,), "POST", "/connectors", {"name": "in", "config": config, "initial_state": "STOPPED"})
    full_name = {"postgresql": "public.t", "mariadb": "demo.t", "sqlite": "t"}[db.product]
    partition = {"protocol": "1", "table": "demo.public.t" if db.route in ["odbc", *DIALECTS] else full_name}
    midnight = 1_593_561_600_000
    offset = {"incrementing": 5, "timestamp": midnight + 250, "timestamp_nanos": 250_000_000}
    platform.worker.expect((200,), "PATCH", "/connectors/in/offsets", {"offsets": [{"partition": partition, "offset": offset}]})
    platform.worker.set_state("in", "resume")
    assert await_values(platform, "in", "t", 2) == [{"id": 7, "at": midnight + 250}, {"id": 1, "at": midnight + 1500}]
    offset = {"incrementing": 1, "timestamp": midnight + 1500, "timestamp_nanos": 500_000_000}
    platform.worker.wait("in", lambda: platform.worker.kafka_offsets("in") == [{"partition": partition, "offset": offset}])


@on(slow=["sqlite", "odbc-sqlite"])
def test_tables_are_found_and_divided_among_tasks(platform, db):
    def create(name):
        db.run(f"CREATE TABLE {name} (id INTEGER PRIMARY KEY NOT NULL); INSERT INTO {name} VALUES (-5), (1)")

    for name in ("t1", "t2", "t3", "t_secret", "other"):
        create(name)
    lists = {"table_include_list": "t.*", "table_exclude_list": ".*secret", "table_poll_interval_ms": "50"}
    platform.worker.create("in", source(db, mode="incrementing", incrementing_column_name="id", tasks_max="3", **lists))
    await_ids(platform, "in", "t1", [-5, 1])
    create("t0")
    await_ids(platform, "in", "t0", [-5, 1])
    db.run("ALTER TABLE t2 ADD note text; INSERT INTO t2 VALUES (2, 'new')")
    assert await_values(platform, "in", "t2", 3)[2] == {"id": 2, "note": "new"}
    assert [len(values(platform, name)) for name in ("t0", "t1", "t2", "t_secret", "other")] == [2, 2, 3, 0, 0]


@on(slow=["postgres"])
def test_queries_and_numeric_mapping(platform, db):
    db.run("CREATE TABLE t (id int, small numeric(4), price numeric(8,2), at timestamp)")
    db.run("INSERT INTO t SELECT i, i, i / 4.0, '1970-01-01 00:00:01.000002' FROM generate_series(1, 4) i")
    query = {
        "query": "SELECT * FROM t WHERE id % 2 = 0 -- even",
        "numeric_mapping": "best_fit",
        "timestamp_granularity": "micros_long",
    }
    platform.worker.create("new", source(db, mode="incrementing", incrementing_column_name="t.id", topic_prefix="new", **query))
    platform.worker.create("all", source(db, mode="bulk", topic_prefix="all", **query))
    rows = [{"id": i, "small": i, "price": i / 4, "at": 1_000_002} for i in (2, 4)]
    assert await_values(platform, "new", "new", 2) == rows
    assert await_values(platform, "all", "all", 4)[:4] == rows + rows
    platform.worker.wait(
        "new", lambda: platform.worker.kafka_offsets("new") == [{"partition": {"query": "query"}, "offset": {"incrementing": 4}}]
    )
    assert "allows NULL" in platform.worker.refusal(source(db, mode="incrementing", incrementing_column_name="id"))
    platform.worker.create("nan", source(db, query="SELECT 'NaN'::numeric AS odd", topic_prefix="nan"))
    platform.worker.await_task("nan", "FAILED", says="column odd")


@on(slow=["odbc"])
def test_a_statement_through_odbc_is_cancelled(platform, db):
    platform.worker.create("in", source(db, query="SELECT pg_sleep(3600)", topic_prefix="slow"))
    platform.worker.wait(
        "in", lambda: db.rows("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND query LIKE '%pg_sleep(3600)%'")
    )
    assert platform.stop(60) == 0
    platform.start()


@on(slow=SERVERS)
def test_a_result_is_streamed_and_a_blocked_task_stops(platform, db):
    """The query would need an hour to end."""
    query = {
        "postgresql": "SELECT i AS id, repeat('x', 5000), pg_sleep(CASE i WHEN 300 THEN 3600 ELSE 0 END) FROM generate_series(1, 300) i",
        "mariadb": "SELECT seq AS id, repeat('x', 5000), sleep(IF(seq = 300, 3600, 0)) FROM seq_1_to_300",
    }[db.product]
    platform.worker.create("in", source(db, query=query, topic_prefix="slow"))
    assert await_values(platform, "in", "slow", 1)[0]["id"] == 1
    assert platform.stop(60) == 0
    platform.start()


@on("postgres", slow=["mariadb", "sqlite", "odbc", "odbc-sqlite", "odbc-mariadb", *DIALECTS])
def test_upserts_and_deletes_keep_the_order_of_each_key_and_bad_records_are_alone(platform, db, seed):
    db.run("CREATE TABLE t (k varchar(5) PRIMARY KEY, n int CHECK (n >= 0), m int DEFAULT 9)")
    table, records, bad = {}, [], []
    for i in range(300):
        key, draw = f"k{random.randrange(40)}", random.random()
        value = None if draw < 0.2 else {"n": i, "m": i} if draw < 0.3 else {"n": i}
        records.append({"key": key, "value": value and json.dumps(value), "partition": 0})
        table[key] = value and {"m": 9, **(table.get(key) or {}), **value}
    for key, value in [("k1", '{"n": -1}'), ("k2", '{"n": "x"}'), ("k3", '{"unknown": 1}'), ("k4", "[]"), (None, '{"n": 1}')]:
        records.append({"key": key, "value": value, "partition": 0})
        bad.append(value)
    produce(platform.bootstrap, "t", records)
    keyed = {"insert_mode": "upsert", "pk_mode": "record_key", "pk_fields": "k", "delete_enabled": "true"}
    platform.worker.create("out", sink(db, topics="t", **keyed) | TOLERANT)
    platform.worker.await_committed("out", len(records))
    assert sorted(db.rows("SELECT k, n, m FROM t")) == sorted((k, str(v["n"]), str(v["m"])) for k, v in table.items() if v)
    assert sorted(message.value().decode() for message in consume(platform.bootstrap, "dead")) == sorted(bad)


# Tables whose rows depend on each other, each with a function that draws the value of a row.
DEPENDENT_ROWS = {
    "mail": ("id int PRIMARY KEY, v varchar(9) UNIQUE", lambda: f"m{random.randrange(12)}"),
    "tree": (
        "id int PRIMARY KEY, v int, FOREIGN KEY (v) REFERENCES {0} (id) ON DELETE CASCADE",
        lambda: random.choice([None, *range(8)]),
    ),
    "counted": ("id int PRIMARY KEY, v int, changes int DEFAULT 0", lambda: random.randrange(1000)),
    "plain": ("id int PRIMARY KEY, v int", lambda: random.randrange(1000)),
}
UPSERTS = {"insert_mode": "upsert", "pk_mode": "record_key", "pk_fields": "id", "delete_enabled": "true"}


def create_dependent(db, name, kind):
    db.run(f"CREATE TABLE {name} ({DEPENDENT_ROWS[kind][0].format(name)})")
    if kind == "counted" and db.product == "postgresql":
        db.run(
            "CREATE OR REPLACE FUNCTION count_change() RETURNS trigger LANGUAGE plpgsql AS "
            "$$ BEGIN NEW.changes = OLD.changes + 1; RETURN NEW; END $$;"
            f"CREATE TRIGGER counts BEFORE UPDATE ON {name} FOR EACH ROW EXECUTE FUNCTION count_change()"
        )
    elif kind == "counted":
        db.run(f"CREATE TRIGGER {name}_counts BEFORE UPDATE ON {name} FOR EACH ROW SET NEW.changes = OLD.changes + 1")


def valid_history(db, table, kind):
    """Changes the table by plain statements, and returns the records of those that the database has accepted."""
    records = []
    for _ in range(120):
        key, value = random.randrange(8), DEPENDENT_ROWS[kind][1]()
        rows = {int(row[0]): row[1] for row in db.rows(f"SELECT id, v FROM {table}")}
        if random.random() < 0.2:
            db.run(f"DELETE FROM {table} WHERE id = {key}")
            records.append({"key": str(key), "value": None, "partition": 0})
        elif not (kind == "mail" and value in rows.values()) and not (kind == "tree" and value not in [None, *rows]):
            literal = "NULL" if value is None else repr(value)
            update = f"UPDATE {table} SET v = {literal} WHERE id = {key}"
            db.run(update if key in rows else f"INSERT INTO {table} (id, v) VALUES ({key}, {literal})")
            records.append({"key": str(key), "value": json.dumps({"v": value}), "partition": 0})
    return records


@on("mariadb", slow=["postgres", "odbc", "odbc-mariadb", "mysql"])
def test_a_batch_gives_the_same_table_as_its_records_one_by_one(platform, db, seed):
    kinds = {f"{kind}{number}": kind for kind in DEPENDENT_ROWS for number in range(5)}
    count = 0
    for name, kind in kinds.items():
        create_dependent(db, name, kind)
        create_dependent(db, f"original_{name}", kind)
        produce(platform.bootstrap, name, records := valid_history(db, f"original_{name}", kind))
        count += len(records)
    platform.worker.create("out", sink(db, topics=",".join(kinds), **UPSERTS))
    platform.worker.await_committed("out", count)
    for name in kinds:
        assert db.rows(f"SELECT * FROM {name} ORDER BY id") == db.rows(f"SELECT * FROM original_{name} ORDER BY id"), name


@on(slow=[*SERVERS, "sqlite", "mysql"])
def test_a_batch_follows_second_keys_and_collations(platform, db):
    def send(topic, *changes):
        produce(platform.bootstrap, topic, [{"key": k, "value": v and json.dumps(v), "partition": 0} for k, v in changes])

    if db.product == "postgresql":
        db.run("CREATE EXTENSION citext")
    any_case = {"postgresql": "citext", "mariadb": "varchar(9)", "sqlite": "text COLLATE NOCASE"}[db.product]
    db.run(f"CREATE TABLE words (id {any_case} PRIMARY KEY, v int)")
    send("words", ("a", {"v": 1}), ("A", None), ("b", {"v": 2}))
    db.run("CREATE TABLE people (id int PRIMARY KEY, mail varchar(9) UNIQUE); INSERT INTO people VALUES (1, 'a')")
    send("people", ("1", {"mail": "b"}), ("2", {"mail": "a"}), ("1", {"mail": "c"}), ("3", {"mail": "c"}))
    for topic, count in ("words", 3), ("people", 4):
        platform.worker.create(topic, sink(db, topics=topic, **UPSERTS) | TOLERANT)
        platform.worker.await_committed(topic, count)
    assert db.rows("SELECT * FROM words") == [("b", "2")]
    assert db.rows("SELECT * FROM people ORDER BY id") == [("1", "c"), ("2", "a")]
    assert [message.key() for message in consume(platform.bootstrap, "dead")] == [b"3"]


@on(slow=["mariadb"])
@pytest.mark.parametrize("session_zone", ["%2B02:00", "-05:00"])
def test_the_limit_of_a_poll_is_in_the_zone_of_the_column(platform, db, session_zone):
    db.run("CREATE TABLE orders (id int AUTO_INCREMENT PRIMARY KEY, at datetime(3) NOT NULL DEFAULT utc_timestamp(3))")
    db.run("INSERT INTO orders (at) VALUES (utc_timestamp() + INTERVAL 1 HOUR), (utc_timestamp() - INTERVAL 1 MINUTE)")
    db.access["connection.url"] = db.url(f"sessionVariables=time_zone='{session_zone}'")
    platform.worker.create("in", source(db, mode="timestamp", timestamp_column_name="at", topic_prefix="t-", db_timezone="UTC"))
    await_ids(platform, "in", "t-orders", [2])
    db.run("INSERT INTO orders () VALUES ()")
    await_ids(platform, "in", "t-orders", [2, 3])


@on("sqlite", slow=SERVERS)
def test_a_number_without_a_schema_keeps_its_digits(platform, db):
    db.run("CREATE TABLE t (amount text, whole bigint)")
    produce(platform.bootstrap, "t", ['{"amount": 1.123456789012345678, "whole": 9007199254740993.0}'])
    platform.worker.create("out", sink(db, topics="t"))
    platform.worker.await_committed("out", 1)
    assert db.rows("SELECT * FROM t") == [("1.123456789012345678", "9007199254740993")]


@on("sqlite")
def test_transforms_take_a_long_number_without_a_schema_for_a_double(platform, db):
    db.run("CREATE TABLE t (whole int, huge bigint, masked real)")
    rows = ['{"whole": 30000.099999999998, "huge": 9007199254740993.5, "masked": 19.989999999999998}']
    rows += ['{"whole": 3.00001234567890123e4, "huge": 9007199254740993.0, "masked": 1.2345678901234567e18}']
    produce(platform.bootstrap, "t", rows)
    steps = {"transforms": "c,m", "transforms.c.type": "Cast$Value", "transforms.c.spec": "whole:int32,huge:int64"}
    steps |= {"transforms.m.type": "MaskField$Value", "transforms.m.fields": "masked", "transforms.m.replacement": "1.5"}
    platform.worker.create("out", sink(db, topics="t") | steps)
    platform.worker.await_committed("out", 2)
    assert db.rows("SELECT * FROM t") == [("30000", "9007199254740993", "1.5")] * 2


@on("postgres")
def test_a_tombstone_without_a_schema_deletes_the_row_with_exactly_its_digits(platform, db):
    db.run("CREATE TABLE t (id numeric(18,2) PRIMARY KEY)")
    db.run("INSERT INTO t VALUES (1234567890123456), (1234567890123456.01), (70368744177664.09), (70368744177664.1)")
    produce(
        platform.bootstrap,
        "t",
        [{"key": f'{{"id": {key}}}', "value": None} for key in ("1234567890123456.01", "70368744177664.09")],
    )
    config = sink(db, topics="t", pk_mode="record_key", delete_enabled="true")
    platform.worker.create("out", config | {"key.converter": "JsonConverter", "key.converter.schemas.enable": "false"})
    platform.worker.await_committed("out", 2)
    assert db.rows("SELECT id FROM t ORDER BY id") == [("70368744177664.10",), ("1234567890123456.00",)]


@on("sqlite")
def test_sqlites_seconds_and_julian_days_are_not_read_as_milliseconds(platform, db):
    db.run("CREATE TABLE t (id int, at timestamp, day date)")
    db.run("INSERT INTO t VALUES (1, unixepoch('2026-07-01 12:00'), NULL), (2, NULL, julianday('2026-07-01 12:00'))")
    db.run("INSERT INTO t VALUES (3, 1782907200001, 86400000)")
    for number in (1, 2, 3):
        platform.worker.create(f"in{number}", source(db, query=f"SELECT * FROM t WHERE id = {number}", topic_prefix=f"t{number}"))
    platform.worker.await_task("in1", "FAILED", says="column at")
    platform.worker.await_task("in2", "FAILED", says="column day")
    assert await_values(platform, "in3", "t3", 1)[0] == {"id": 3, "at": 1782907200001, "day": 1}


@on("sqlite")
def test_a_time_that_sqlite_cannot_compare_stops_the_source(platform, db):
    unreadable = ["unixepoch()", "1767268800.25", "1767268800000000", "'1767268800000'", "'2026-01-01T10:00:01+0200'"]
    for number in range(len(unreadable)):
        db.run(f"CREATE TABLE t{number} (id int, at NOT NULL)")
        db.run(f"INSERT INTO t{number} VALUES (1, '2025-01-01T10:00:00+02:00'), (2, 1767268800000)")
        config = source(db, mode="timestamp", timestamp_column_name="at", table_whitelist=f"t{number}", topic_prefix="in-")
        platform.worker.create(f"in{number}", config)
    for number, value in enumerate(unreadable):
        await_ids(platform, f"in{number}", f"in-t{number}", [1, 2])
        db.run(f"INSERT INTO t{number} VALUES (3, {value})")
        platform.worker.await_task(f"in{number}", "FAILED", says="ISO 8601 text or Unix milliseconds")


@on("sqlite")
def test_sqlite_rounds_no_wide_number(platform, db):
    db.run("CREATE TABLE t (id int, d decimal(20,2), whole integer, j json, untyped)")
    good = '{"id": 1, "d": 12345678901234.5, "whole": 9007199254740993, "j": "12:00:00.5", "untyped": 18446744073709551615}'
    bad = ['{"d": "1234567890123456.78"}', '{"d": 18446744073709551615}', '{"whole": 18446744073709551615}', '{"j": 1e400}']
    produce(platform.bootstrap, "t", [{"value": row, "partition": 0} for row in (good, *bad)])
    platform.worker.create("out", sink(db, topics="t") | TOLERANT)
    platform.worker.await_committed("out", 1 + len(bad))
    assert [message.value().decode() for message in consume(platform.bootstrap, "dead")] == bad
    assert db.rows("SELECT whole, untyped FROM t") == [("9007199254740993", "18446744073709551615")]

    db.run("CREATE TABLE s (id int, d decimal(20,2), n numeric)")
    db.run("INSERT INTO s VALUES (1, 12345678901234.56, 1), (2, 0.1 + 0.2, 0.1 + 0.2), (3, 1, 9007199254740993)")
    db.run("INSERT INTO s VALUES (0, 12345678901234.564, 1)")  # the double nearest to it has noise in its 17th digit
    for name, condition in (("in", "id < 3"), ("wide", "id = 3")):
        config = source(db, query=f"SELECT * FROM s WHERE {condition}", topic_prefix=name)
        platform.worker.create(name, config | {"value.converter.decimal.format": "NUMERIC"})
    assert [row["d"] for row in await_values(platform, "in", "in", 3)[:3]] == [12345678901234.56, 0.3, 12345678901234.56]
    platform.worker.await_task("wide", "FAILED", says="column n")


@on(slow=[*SERVERS, "mysql"])
def test_a_column_drops_no_part_of_a_time_and_no_digit_behind_another_type(platform, db):
    columns = {"at": "timestamp" if db.product == "postgresql" else "datetime", "day": "date", "clock": "time"}
    good = [{"at": "2026-01-01T12:00:00+02:00", "day": "20260101", "clock": "12:30"}, {"at": "2026/1/2 3:04:05"}]
    good += [{"at": "2026-01-01 12:30:00 UTC"}]
    bad = [{"at": "Thu, 01 Jan 2026 12:00:00 +0200"}, {"at": "2026-01-01 12:00:00 PST"}, {"at": "2026-01-01 12:00:00-2"}]
    bad += [{"day": "20260101T123000"}, {"day": "20260101123000"}, {"clock": "2026-01-01 12:30"}, {"clock": "12:30:00+02:00"}]
    if db.product == "postgresql":
        db.run("CREATE DOMAIN price AS numeric(10,2); CREATE DOMAIN fee AS price; CREATE DOMAIN moment AS timestamp(0)")
        columns |= {"fee": "fee", "moment": "moment", "cash": "money", "zoned": "timetz(0)", "days": "date[]"}
        good += [{"fee": 1.01, "cash": 1.01, "zoned": "12:00:00+02", "days": ["2026-01-01", None]}, {"cash": "$1,234.56"}]
        bad += [{"fee": 1.005}, {"moment": "2026-01-01 12:00:00.5"}, {"cash": "$1,234.567"}, {"zoned": "12:00:00.5+02"}]
        columns |= {"fees": "fee[]", "moments": "moment[]", "prices": "numeric(10,2)[]", "sums": "money[]"}
        good += [{"fees": [1.01, None], "moments": ["2026-01-01 12:00:00"], "prices": [1.01], "sums": [1.01]}]
        bad += [{"fees": [1.005]}, {"moments": ["2026-01-01 12:00:00.7"]}, {"prices": [1.005]}, {"sums": [1.005]}]
        bad += [{"zoned": "2026-01-01 12:30:00+02"}, {"zoned": "123000.5+02"}]
    db.run(f"CREATE TABLE t ({', '.join(f'{name} {kind}' for name, kind in columns.items())})")
    produce(platform.bootstrap, "t", [{"value": json.dumps(row), "partition": 0} for row in good + bad])
    platform.worker.create("out", sink(db, topics="t") | TOLERANT)
    platform.worker.await_committed("out", len(good + bad))
    assert values(platform, "dead") == bad


@on(slow=["postgres", "odbc"])
def test_postgresql_rounds_no_interval_and_no_numeric(platform, db):
    db.run(
        "CREATE TABLE t (whole interval, ms interval(3), m interval hour to minute, y interval year, n numeric(28,6), free numeric)"
    )
    good = [{"whole": "1 decade 0.123456 s", "ms": "PT1.125S", "m": "1 day 02:03:00", "y": "24 mons"}]
    good += [{"n": "0.123456", "free": "0.1234567"}]
    bad = [{"whole": "PT0.1234567S"}, {"ms": "PT1.1255S"}, {"m": "02:03:04"}, {"y": "P13M"}, {"n": "0.1234567"}]
    produce(platform.bootstrap, "t", [{"value": json.dumps(row), "partition": 0} for row in good + bad])
    platform.worker.create("out", sink(db, topics="t") | TOLERANT)
    platform.worker.await_committed("out", len(good + bad))
    assert values(platform, "dead") == bad


@on("mariadb", slow=["mysql", "odbc-mariadb"])
def test_mysql_adds_no_century_and_rounds_no_real_to_its_scale(platform, db):
    db.run("CREATE TABLE t (y year, f float(7,2), d double(7,2), fine double(30,25), allowed double(7,2))")
    good = [{"y": 2069, "f": 1.14, "d": 1.14}, {"y": 0, "f": 3, "d": "-0.01"}, {"allowed": 1.006}]
    bad = [{"y": 69}, {"y": "7"}, {"y": 99.0}, {"f": 1.125}, {"d": 1.005}, {"d": "1e-9"}]
    good += [{"fine": 0.5}, *({"f": cents / 100, "d": cents / 100} for cents in range(-200, 200))]
    bad += [{"fine": -1e-20}, {"fine": -1.2345678e-12}]
    # What these columns really hold, and change data capture therefore sends, has more than two places.
    db.run("CREATE TABLE s LIKE t")
    db.run("INSERT INTO s (f, d) VALUES " + ", ".join(f"({cents / 100}, {cents / 100})" for cents in range(-200, 200)))
    stored = [{"f": float(f), "d": float(d)} for f, d in db.rows("SELECT f + 0e0, d + 0e0 FROM s")]
    assert any(round(row["d"], 2) != row["d"] for row in stored)
    rows = good + stored + bad
    produce(platform.bootstrap, "t", [{"value": json.dumps(row), "partition": 0} for row in rows])
    platform.worker.create("out", sink(db, topics="t", rounded_columns="allowed") | TOLERANT)
    platform.worker.await_committed("out", len(rows))
    assert values(platform, "dead") == bad


@on("mariadb", slow=["mysql"])
def test_after_a_zero_date_the_next_timestamp_column_counts(platform, db):
    db.run("CREATE TABLE t (id int, updated datetime, created datetime NOT NULL)")
    db.run("INSERT INTO t VALUES (1, '2026-01-02', '2026-01-01')")
    config = source(db, connection_url=with_null_for_zero_dates(db), mode="timestamp", timestamp_column_name="updated,created")
    platform.worker.create("in", config | {"topic.prefix": "in-"})
    await_ids(platform, "in", "in-t", [1])
    db.run("INSERT IGNORE INTO t VALUES (2, '0000-00-00', '2026-01-03')")
    await_ids(platform, "in", "in-t", [1, 2])


@on("mariadb", slow=["mysql"])
@pytest.mark.parametrize("columns", ["updated", "created,updated", "updated,created"])
def test_a_later_row_without_a_real_time_stops_the_source(platform, db, columns):
    db.run("CREATE TABLE t (id int, created datetime, updated timestamp NOT NULL)")
    db.run("INSERT INTO t VALUES (1, NULL, '2026-01-01')")
    config = source(db, connection_url=with_null_for_zero_dates(db), mode="timestamp", timestamp_column_name=columns)
    platform.worker.create("in", config | {"topic.prefix": "in-"})
    await_ids(platform, "in", "in-t", [1])
    db.run("INSERT IGNORE INTO t VALUES (2, NULL, '0000-00-00')")
    platform.worker.await_task("in", "FAILED", says="not a valid time")


@on(slow=["mariadb", "mysql"])
@pytest.mark.parametrize("column", ["datetime(1)", "datetime(6)", "timestamp(3)"])
def test_two_timestamp_columns_are_compared_as_times_and_not_as_texts(platform, db, column):
    db.run(f"CREATE TABLE t (id int PRIMARY KEY, updated {column} NULL, created {column} NOT NULL)")
    rows = [f"({i}, NULL, '2026-01-01 00:00:0{'0' if i <= 5 else '1.1'}')" for i in range(1, 11)]
    db.run(f"INSERT INTO t VALUES {', '.join(rows)}")
    config = source(db, mode="timestamp+incrementing", timestamp_column_name="updated,created", incrementing_column_name="id")
    platform.worker.create("in", config | {"topic.prefix": "in-", "query.suffix": "LIMIT 2"})
    await_ids(platform, "in", "in-t", list(range(1, 11)))


def with_null_for_zero_dates(db):
    url = db.access["connection.url"]
    return url + ("&" if "?" in url else "?") + "zeroDateTimeBehavior=CONVERT_TO_NULL"


@on("mariadb")
def test_only_the_zero_date_is_converted_to_null(platform, db):
    db.run("CREATE TABLE t (id int, at datetime(3), day date)")
    db.run(
        """SET STATEMENT sql_mode = '' FOR INSERT INTO t VALUES
        (1, '0000-00-00', '0000-00-00'), (2, NULL, '2026-00-00'), (3, '0000-00-00 12:00:00', NULL)"""
    )
    url = with_null_for_zero_dates(db)
    for number in (1, 2, 3):
        query = f"SELECT * FROM t WHERE id = {number}"
        platform.worker.create(f"in{number}", source(db, connection_url=url, query=query, topic_prefix=f"t{number}"))
    assert await_values(platform, "in1", "t1", 1)[0] == {"id": 1, "at": None, "day": None}
    platform.worker.await_task("in2", "FAILED", says="column day")
    platform.worker.await_task("in3", "FAILED", says="column at")


@on(slow=SERVERS)
def test_a_bad_record_fails_the_task_and_nothing_is_cut_or_written_twice(platform, db):
    db.run("CREATE TABLE t (id int PRIMARY KEY, name varchar(3))")
    produce(
        platform.bootstrap,
        "t",
        [{"value": json.dumps({"id": i, "name": "long" if i == 7 else "ok"}), "partition": 0} for i in range(10)],
    )
    platform.worker.create("out", sink(db, topics="t"))
    platform.worker.await_task("out", "FAILED", says="too long")
    db.run("ALTER TABLE t " + ("ALTER name TYPE text" if db.product == "postgresql" else "MODIFY name text"))
    platform.worker.expect((204,), "POST", "/connectors/out/tasks/0/restart")
    platform.worker.await_task("out")
    platform.worker.await_committed("out", 10)
    assert db.rows("SELECT count(*), min(name) FROM t") == [("10", "long")]


@on(slow=[*ALL, "odbc-mariadb", *DIALECTS, "mysql"])
def test_create_evolve_update_and_kafka_keys(platform, db):
    first = struct(id="int32", name="string")
    second = struct(id="int32", name="string", place=struct(optional=True, x="int32"))
    produce(
        platform.bootstrap,
        "t",
        [
            {"value": with_schema(first, {"id": 1, "name": "a"}), "partition": 0},
            {"value": with_schema(second, {"id": 2, "name": "b", "place": {"x": 3}}), "partition": 0},
        ],
    )
    db.run("CREATE TABLE known (id int PRIMARY KEY, name text, rest int); INSERT INTO known VALUES (2, 'old', 5)")
    platform.worker.create("new", sink(db, topics="t", auto_create="true", auto_evolve="true", pk_mode="kafka") | SCHEMAS)
    update = {"insert_mode": "update", "pk_mode": "record_value", "pk_fields": "id", "fields_whitelist": "name"}
    platform.worker.create("known", sink(db, topics="t", table_name_format="known", **update) | SCHEMAS)
    platform.worker.await_committed("new", 2)
    platform.worker.await_committed("known", 2)
    rows = db.rows("SELECT __connect_topic, __connect_partition, __connect_offset, id, name, place FROM t ORDER BY id")
    assert [(*row[:5], row[5] and json.loads(row[5])) for row in rows] == [
        ("t", "0", "0", "1", "a", None),
        ("t", "0", "1", "2", "b", {"x": 3}),
    ]
    assert db.rows("SELECT * FROM known") == [("2", "b", "5")]


@on(slow=["postgres"])
def test_json_without_a_schema_is_bound_by_the_columns(platform, db):
    db.run(
        "CREATE TABLE t (id int UNIQUE DEFERRABLE INITIALLY DEFERRED, at timestamp, day date, tags text[], doc jsonb, raw bytea, ok bool)"
    )
    good = [
        {
            "ID": 1,
            "at": "1970-01-01T00:00:01",
            "day": 1,
            "tags": ['a"\\', None, "NULL"],
            "doc": {"a": [1]},
            "raw": "AP8=",
            "ok": True,
        },
        {"id": "2", "at": "1970-01-01T01:00:01+01:00", "day": "1970-01-02", "tags": [], "doc": 1.5, "raw": "", "ok": 0},
    ]
    bad = [{"id": 1}, {"id": 3, "at": 1000}, {"id": 4, "tags": ["\0"]}, {"id": 5, "day": 1_700_000_000}]
    produce(platform.bootstrap, "t", [{"value": json.dumps(value), "partition": 0} for value in good + bad])
    platform.worker.create("out", sink(db, topics="t") | TOLERANT)
    platform.worker.await_committed("out", 6)
    assert db.rows("SELECT * FROM t ORDER BY id") == [
        ("1", "1970-01-01 00:00:01", "1970-01-02", r'{"a\"\\",NULL,"NULL"}', '{"a": [1]}', r"\x00ff", "t"),
        ("2", "1970-01-01 00:00:01", "1970-01-02", "{}", "1.5", r"\x", "f"),
    ]
    assert sorted(values(platform, "dead"), key=lambda value: value["id"]) == bad


@on(slow=SERVERS)
def test_change_events_under_the_keys_of_debezium(platform, db):
    def named(kind, name):
        return {"type": kind, "name": "io.debezium." + name, "optional": True}

    row = struct(optional=True, id="int32", big={"type": "string"}, n="int32", at=named("int64", "time.MicroTimestamp"))
    envelope = struct(
        "shop.public.items.Envelope", before=row, after=row, source=struct(connector="string", table="string"), op="string"
    )

    def event(op, key, big="large", n=0):
        after = {"id": key, "big": big, "n": n, "at": 1_000_002} if op in "cu" else None
        payload = {"before": None, "after": after, "source": {"connector": "postgresql", "table": "items"}, "op": op}
        return {"key": with_schema(struct(id="int32"), {"id": key}), "value": with_schema(envelope, payload), "partition": 0}

    events = [
        event("c", 9),
        event("t", 0),
        event("c", 1),
        event("c", 2),
        event("u", 1, "__debezium_unavailable_value", 5),
        event("d", 2),
    ]
    produce(platform.bootstrap, "shop.public.items", [*events, events[-1] | {"value": None}])
    config = {
        "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
        "topics": "shop.public.items",
        "connection.url": db.url(),
        "connection.username": USER,
        "connection.password": PASSWORD,
        "key.converter": "JsonConverter",
        "value.converter": "JsonConverter",
        "insert.mode": "upsert",
        "primary.key.mode": "record_key",
        "schema.evolution": "basic",
    }
    platform.worker.create("topic", config)
    platform.worker.create("source", config | {"collection.name.format": "${source.table}"})
    for name, table in ("topic", "shop_public_items"), ("source", "items"):
        platform.worker.await_committed(name, 7)
        assert db.rows(f"SELECT * FROM {table}") == [("1", "large", "5", "1970-01-01 00:00:01.000002")]


@on(slow=["postgres"])
def test_a_tombstone_that_names_no_table_is_reported(platform, db):
    def event(op, table, key):
        value = {"op": op, "after": {"id": key} if op == "c" else None, "source": {"connector": "postgresql", "table": table}}
        return {"key": str(key), "value": json.dumps(value), "partition": 0}

    db.run("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY)")
    tombstones = [{"key": key, "value": None, "partition": 0} for key in "12"]
    produce(platform.bootstrap, "all", [event("c", "a", 1), event("c", "b", 2), event("d", "a", 1), *tombstones])
    config = {"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "topics": "all", **db.login(), **PLAIN_JSON}
    config |= {"insert.mode": "upsert", "primary.key.mode": "record_key", "primary.key.fields": "id", "delete.enabled": "true"}
    platform.worker.create("out", config | {"collection.name.format": "${source.table}"})
    platform.worker.await_task("out", says="tombstones that name no table were skipped (1)")
    assert (db.rows("SELECT id FROM a"), db.rows("SELECT id FROM b")) == ([], [("2",)])


@on(slow=["mariadb", "mysql"])
def test_the_bits_of_debezium_keep_their_value(platform, db):
    db.run("CREATE TABLE bits (id int, b bit(10), raw blob)")
    bits = {"type": "bytes", "name": "io.debezium.data.Bits"}
    rows = [{"id": 1, "b": "AwI=", "raw": "AwI="}, {"id": 2, "b": "", "raw": ""}]
    produce(platform.bootstrap, "bits", [{"value": with_schema(struct(id="int32", b=bits, raw=bits), row)} for row in rows])
    platform.worker.create("bits", sink(db, topics="bits") | SCHEMAS)
    platform.worker.await_committed("bits", 2)
    assert db.rows("SELECT b + 0, concat('x', hex(raw)) FROM bits ORDER BY id") == [("515", "x0302"), ("0", "x")]


def errors_of(platform, config):
    answer = platform.worker.expect(
        (200,), "PUT", f"/connector-plugins/{config['connector.class']}/config/validate", config | {"name": "v"}
    )
    return " ".join(error for entry in answer["configs"] for error in entry["value"]["errors"])


@on("postgres", slow=["mariadb"])
def test_tls_and_passwords(platform, db, authority, folder):
    (folder / "trusted.pem").write_text(authority.certificate.read_text())
    stranger = Authority(folder, "stranger")
    assert errors_of(platform, source(db, connection_url=db.url(f"sslmode=verify-full&sslrootcert={folder}/trusted.pem"))) == ""
    assert "certificate" in errors_of(
        platform, source(db, connection_url=db.url(f"sslmode=verify-full&sslrootcert={stranger.certificate}"))
    )
    assert "certificate" in errors_of(platform, source(db, connection_url=db.url("ssl=true")))
    beyond_loopback = db.url().replace("127.0.0.1", "0.0.0.0").replace("localhost", "0.0.0.0")
    assert "certificate" in errors_of(platform, source(db, connection_url=beyond_loopback)), "the default mode verifies, too"
    cipher = {
        "postgresql": "SELECT ssl AS id FROM pg_stat_ssl WHERE pid = pg_backend_pid()",
        "mariadb": "SELECT variable_value <> '' AS id FROM information_schema.session_status WHERE variable_name = 'ssl_cipher'",
    }[db.product]
    for mode, expected in ("require", True), ("disable", False):
        url = db.url(f"user={USER}&password={PASSWORD}&sslmode={mode}")
        platform.worker.create(mode, SOURCE | {"connection.url": url, "query": cipher, "topic.prefix": mode})
        assert await_values(platform, mode, mode, 1)[0]["id"] == expected

    wrong = PASSWORD + "-not"
    said = [
        platform.worker.refusal(source(db, connection_url=db.url(f"password={wrong}"))),
        str(platform.worker.tasks("require")),
    ]
    assert "28" in said[0], "the SQLSTATE of a failed login"
    said += [
        platform.worker.refusal(source(db, connection_url=url))
        for url in (db.url(f"password=x&{wrong}"), f"jdbc:mysql://u:a/{wrong}@h/d")
    ]
    assert PASSWORD not in "".join(said) + platform.log_path.read_text()


@on("mariadb")
def test_settings_reach_no_other_file(platform, db, sqlite, folder):
    outside = folder.parent / f"{folder.name}-outside.db"
    for url in (
        f"jdbc:sqlite:{outside}",
        f"jdbc:sqlite:file:{outside}",
        f"jdbc:sqlite:{folder}/../x.db",
        f"jdbc:sqlite:{sqlite.path}?vfs=unix",
        db.url(f"sslkey={outside}"),
        db.url("allowLoadLocalInfile=true"),
        "jdbc:postgresql://%2Ftmp/demo",
        "jdbc:postgresql://localhost/demo?passfile=x",
        "jdbc:odbc:DRIVER=/lib/x.so",
        "jdbc:odbc:sqlite;Database=x",
    ):
        assert "connection.url" in platform.worker.refusal(sink(db, topics="t", connection_url=url)), url
    assert "db.timezone" in platform.worker.refusal(sink(db, topics="t", db_timezone="../zoneinfo/UTC"))
    assert "one SELECT" in platform.worker.refusal(
        source(db, connection_url="jdbc:odbc:sqlite", query=f"VACUUM INTO '{outside}'", topic_prefix="t")
    )
    sqlite.run("CREATE TABLE t (line text)")
    db.run("CREATE TABLE t (line text)")
    for name, login, query, says in [
        ("attach", sqlite.login(), f"ATTACH '{outside}' AS x", "not allowed"),
        ("vacuum", sqlite.login(), f"VACUUM INTO '{outside}'", "not allowed"),
        ("load", db.login(), f"LOAD DATA LOCAL INFILE '{sqlite.path}' INTO TABLE t", "local infile"),
    ]:
        platform.worker.create(name, SOURCE | login | {"query": query, "topic.prefix": "t"})
        platform.worker.await_task(name, "FAILED", says=says)
    assert not outside.exists()


@on(slow=SERVERS)
def test_a_server_that_does_not_answer_is_given_up(platform, db):
    with contextlib.closing(socket.create_server(("127.0.0.1", 0))) as silent:
        port = silent.getsockname()[1]
        url = f"jdbc:{db.product}://127.0.0.1:{port},127.0.0.1:{db.port}/demo?connectTimeout=" + (
            "1" if db.product == "postgresql" else "1000"
        )
        platform.worker.create("in", source(db, connection_url=url, query="SELECT 1 AS id", topic_prefix="t"))
        assert await_values(platform, "in", "t", 1)[0] == {"id": 1}


@on("postgres", slow=["mariadb", "odbc", "odbc-mariadb"])
def test_a_database_that_is_killed_is_waited_for(platform, db):
    create_orders(db)
    db.run("CREATE TABLE copy (id int PRIMARY KEY); INSERT INTO orders (n) VALUES (1)")
    platform.worker.create("in", source(db, mode="incrementing", incrementing_column_name="id", table_whitelist="orders"))
    keyed = {"insert_mode": "upsert", "pk_mode": "record_value", "pk_fields": "id", "fields_whitelist": "id"}
    platform.worker.create("out", sink(db, topics="orders", table_name_format="copy", **keyed))
    platform.worker.await_committed("out", 1)
    db.kill()
    produce(platform.bootstrap, "orders", ['{"id": 0}'])
    for name in ("in", "out"):
        words = {"mariadb": "cannot connect", "odbc-mariadb": "Can't connect"}.get(db.route, "refused")
        assert PASSWORD not in str(platform.worker.await_task(name, says=words))
    db.start()
    db.run("INSERT INTO orders (n) VALUES (2)")
    assert poll_until(lambda: db.rows("SELECT count(*) FROM copy") == [("3",)], 60), platform.worker.tasks("out")
    assert PASSWORD not in platform.log_path.read_text()


@on(slow=[*SERVERS, "mysql"])
def test_the_database_changes_no_key_number_or_name(platform, db):
    counted = "AUTO_INCREMENT" if db.product == "mariadb" else "GENERATED ALWAYS AS IDENTITY"
    db.run(f"CREATE TABLE numbers (id int {counted} PRIMARY KEY, n bigint)")
    produce(platform.bootstrap, "numbers", ['{"id": 0, "n": 2.00}', '{"id": 7, "n": 1e16}', '{"id": 8, "n": 1.5}'])
    produce(platform.bootstrap, "words", [with_schema(struct(id="string"), {"id": word}) for word in ("a", "A", "a ")])
    keyed = {"insert_mode": "upsert", "pk_mode": "record_value", "pk_fields": "id", "auto_create": "true"}
    platform.worker.create("numbers", sink(db, topics="numbers", **keyed) | TOLERANT)
    platform.worker.create("words", sink(db, topics="words", **keyed) | SCHEMAS)
    platform.worker.await_committed("numbers", 3)
    platform.worker.await_committed("words", 3)
    assert db.rows("SELECT id, n FROM numbers ORDER BY id") == [("0", "2"), ("7", str(10**16))]
    assert values(platform, "dead") == [{"id": 8, "n": 1.5}]
    assert db.rows("SELECT count(*) FROM words") == [("3",)]
    if db.product == "postgresql":
        platform.worker.create("long", sink(db, topics="words", table_name_format="x" * 60 + "${topic}", **keyed) | SCHEMAS)
        platform.worker.await_task("long", "FAILED", says="63 bytes")


@on(slow=[*SERVERS, "mysql"])
def test_a_value_that_would_lose_digits_is_rejected(platform, db):
    def send(*rows):
        sent.extend(rows)
        produce(platform.bootstrap, "t", [{"value": json.dumps(row), "partition": 0} for row in rows])
        platform.worker.await_committed("out", len(sent))

    real, second = ("real", "timestamp(0)") if db.product == "postgresql" else ("float", "datetime")
    db.run(
        f"""CREATE TABLE t (id decimal(9,1) PRIMARY KEY, d decimal(9,2), coarse decimal(9,2), r {real}, f double precision,
        day date, at {second}, clock time(1))"""
    )
    keyed = {"insert_mode": "upsert", "pk_mode": "record_value", "pk_fields": "id"}
    units = {"timestamp_fields_list": "at,clock", "timestamp_precision_mode": "milliseconds"}
    platform.worker.create("out", sink(db, topics="t", rounded_columns="id,coarse", **keyed, **units) | TOLERANT)
    sent = []
    good = {
        "id": 1.2,
        "d": "1.2500",
        "coarse": 0.126,
        "r": 1.1,
        "f": 2**60,
        "day": "2020-01-01 00:00:00",
        "at": 1000,
        "clock": 100,
    }
    bad = [{"id": 1.21}, {"d": 0.0049}, {"d": 1e-7}, {"r": 16777217}, {"r": 1.23456789012}, {"f": 2**53 + 1}]
    bad += [{"day": "2020-01-01 13:14:15"}, {"at": 1001}, {"at": "2020-01-01T10:00:00.000001Z"}, {"clock": 110}]
    send(good, *(good | change for change in bad))
    assert values(platform, "dead") == sent[1:]
    assert db.rows("SELECT id, d, coarse FROM t") == [("1.2", "1.25", "0.13")]

    db.run(f"ALTER TABLE t {'ALTER d TYPE' if db.product == 'postgresql' else 'MODIFY d'} decimal(9,4)")
    send(good | {"d": 0.0049})
    assert db.rows("SELECT d FROM t") == [("0.0049",)], "a running task notices that the column was widened"


@on(slow=DIALECTS)
def test_a_dialect_merges_and_snowflake_gets_many_rows_in_a_statement(platform, db):
    count = 4000 if db.route == "snowflake" else 10
    db.run("CREATE TABLE t (a int, b int, n int, PRIMARY KEY (a, b)); CREATE TABLE only_key (a int PRIMARY KEY)")
    db.run("INSERT INTO t VALUES (1, 2, 0), (1, 3, 0)")
    produce(platform.bootstrap, "t", [json.dumps({"n": 7, "a": i, "b": 2 * i}) for i in range(count)])
    upsert = sink(db, topics="t", insert_mode="upsert", pk_mode="record_value")
    platform.worker.create("all", upsert | {"pk.fields": "a,b"})
    platform.worker.create("key", upsert | {"pk.fields": "a", "fields.whitelist": "a", "table.name.format": "only_key"})
    platform.worker.await_committed("all", count)
    platform.worker.await_committed("key", count)
    assert db.rows("SELECT n, b = 2 * a, count(*) FROM t GROUP BY 1, 2 ORDER BY 1") == [("0", "f", "1"), ("7", "t", str(count))]
    assert db.rows("SELECT count(*) FROM only_key") == [(str(count),)]
    most = max(sql.count("?") for sql in db.translator.statements if sql.startswith("MERGE"))
    assert 100 < most <= 10_000 if db.route == "snowflake" else most == 6


@on(slow=DIALECTS)
def test_a_dialect_says_how_to_set_up_its_driver(platform, db):
    url, attribute = {
        "tsql": ("jdbc:sqlserver://db:1433;password=hidden", "Server=tcp:"),
        "oracle": ("jdbc:oracle:thin:user/hidden@db:1521/shop", "ServerName="),
        "snowflake": ("jdbc:snowflake://db/?password=hidden", "Warehouse="),
    }[db.route]
    message = platform.worker.refusal(source(db, connection_url=url))
    assert "jdbc:odbc:NAME" in message and attribute in message and "hidden" not in message
    db.translator.rest["8364"] = "63"  # a question mark for the euro sign
    assert "does not use UTF-8" in platform.worker.refusal(source(db))
