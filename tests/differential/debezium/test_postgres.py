"""PostgreSQL: Debezium's records and ours are equal, and we go on where Debezium has stopped."""

import json
import random

import pytest

from lib.harness import eventually
from lib.pipelines.connect import consume
from lib.pipelines.postgres_capture import clear
from lib.pipelines.postgres_types import FUNCTION_DEFAULTS, SETUP, TYPES, Table, column, literal
from lib.targets.databases import USER, LogicalPostgres, Postgres18

pytestmark = [pytest.mark.debezium, pytest.mark.clients("debezium")]

MODES = {
    "default": {},
    "texts": {
        "decimal.handling.mode": "string",
        "time.precision.mode": "isostring",
        "binary.handling.mode": "hex",
        "interval.handling.mode": "string",
        "hstore.handling.mode": "map",
    },
    "connect": {"decimal.handling.mode": "double", "time.precision.mode": "connect", "binary.handling.mode": "base64"},
}


@pytest.fixture(scope="module", params=[(LogicalPostgres, "Asia/Kathmandu"), (Postgres18, "UTC")], ids=["15", "18"])
def started(request, tmp_path_factory):
    kind, zone = request.param
    with kind(tmp_path_factory.mktemp("server"), [f"timezone={zone}"]) as server:
        server.run(f"ALTER ROLE {USER} SUPERUSER")  # for Debezium's publication of all tables
        yield server


@pytest.fixture
def server(started):
    started.run("CREATE TABLE marks (id text PRIMARY KEY); INSERT INTO marks VALUES ('first')")
    yield started
    clear(started)


def mark(server, run, text):
    server.run(f"INSERT INTO marks VALUES ('{text}')")
    run.wait(lambda side: any(text.encode() in message.value() for message in run.messages(side, "shop.public.marks")))


def begin(server, run):
    """`source.sequence` has the previous commit, which for the first change depends on when a connector has started."""
    run.await_streaming()
    mark(server, run, "begun")


def is_documented(path, theirs, ours):
    """The differences that docs/reference/differences-from-debezium.md lists, as far as these tests meet them."""
    as_iso_text = [
        ("00:00:00Z", "24:00:00Z"),
        ("+292278994-08-16T23:00:00Z", "infinity"),
        ("-292275055-05-16T23:00:00Z", "-infinity"),
    ]
    if "/after/" in path and path.startswith("shop.public.large/1/"):  # Debezium has placeholders there
        return "__debezium_unavailable_value" not in str(ours)
    return (theirs, ours) in as_iso_text or (ours == "LOGICAL_DECODING_MESSAGE" and "LogicalDecodingMessageId@" in theirs)


def assert_equal(run):
    topics = [topic for topic in {*run.topics("java"), *run.topics("ours")} if not topic.endswith(".marks")]
    found = [difference for difference in run.differences(topics) if not is_documented(*difference)]
    by_column = {(path.split("/")[0], *path.split("/")[2:]): (path, *values) for path, *values in reversed(found)}
    assert not found, "\n".join(str(difference)[:330] for difference in sorted(by_column.values(), key=str))


@pytest.mark.parametrize("mode", MODES)
def test_every_type(pair, server, mode):
    tables = [
        Table("optional", TYPES),
        Table("required", TYPES, lambda kind: "NOT NULL", has_nulls=False),
        Table("defaults", TYPES, lambda kind: f"NOT NULL DEFAULT {literal(TYPES[kind][0])}", has_nulls=False),
    ]
    server.run(";".join([SETUP, *(f"{table.create()}; {table.fill()}" for table in tables)]))
    functions = ", ".join(
        f"{column(kind)} {kind} {f'DEFAULT {call}' if call else ''}" for kind, call in FUNCTION_DEFAULTS.items()
    )
    server.run(
        f"CREATE TABLE calls ({functions}, id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY); INSERT INTO calls DEFAULT VALUES"
    )
    with pair.capture(server.capture() | MODES[mode]) as run:
        begin(server, run)
        for table in tables:
            server.run(f"{table.fill()}; DELETE FROM {table.name} WHERE id = 1; UPDATE {table.name} SET id = 0 WHERE id = 2")
        server.run("INSERT INTO calls DEFAULT VALUES; DELETE FROM calls")
        mark(server, run, "done")
        assert_equal(run)
        if mode == "default":
            run.check_avro()


def test_generated_changes_and_ddl(pair, server, seed):
    generator = random.Random(seed)
    tables = [Table(f"t{i}", generator.sample(list(TYPES), 25)) for i in range(3)]
    server.run(";".join([SETUP, *(f"{table.create()}; {table.fill()}" for table in tables)]))
    with pair.capture(server.capture() | {"provide.transaction.metadata": "true", "skipped.operations": "none"}) as run:
        begin(server, run)
        for step in range(6):
            for _ in range(8):
                changes = [generator.choice(tables).change(generator) for _ in range(generator.randint(1, 5))]
                server.run(";".join(["BEGIN", *changes, "COMMIT"]))
            mark(server, run, f"step {step}")  # Debezium is right about DDL only if it is not behind
            server.run(";".join(table.alter(generator) for table in tables * 3))
        server.run("TRUNCATE t0, t1")
        mark(server, run, "done")
        assert_equal(run)
        run.check_avro()


def test_keys_large_values_and_messages(pair, server):
    large = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 200) i)"
    numbers = "ARRAY(SELECT hashtext(i::text) FROM generate_series(1, 2000) i)"
    server.run(
        f"""{SETUP}; CREATE TYPE pair AS (a int, b text);
        CREATE TABLE "Odd-Name x" ("A b" int, z text, y int, PRIMARY KEY (y, "A b"));
        CREATE TABLE keyless (n int, m mood); ALTER TABLE keyless REPLICA IDENTITY FULL;
        CREATE TABLE indexed (a int NOT NULL, b int); CREATE UNIQUE INDEX i ON indexed (a);
        ALTER TABLE indexed REPLICA IDENTITY USING INDEX i;
        CREATE TABLE unknown (id int PRIMARY KEY, p pair, q tsquery, l pg_lsn); INSERT INTO unknown VALUES (1, '(1,"a b")', 'a', '1/2');
        CREATE TABLE large (id int PRIMARY KEY, n int, t text, j jsonb, b bytea, ts text[], ns int[], h hstore);
        INSERT INTO large SELECT 1, 0, x, to_jsonb(x), x::bytea, ARRAY[x], {numbers}, hstore('k', x) FROM {large} l(x);
        CREATE TABLE whole AS TABLE large; ALTER TABLE whole ADD PRIMARY KEY (id), REPLICA IDENTITY FULL"""
    )
    settings = {
        "include.unknown.datatypes": "true",
        "message.prefix.exclude.list": "private.*",
        "provide.transaction.metadata": "true",
    }
    with pair.capture(server.capture() | settings) as run:
        begin(server, run)
        server.run(
            """INSERT INTO "Odd-Name x" VALUES (1, 'z', 2); DELETE FROM "Odd-Name x";
            INSERT INTO keyless VALUES (1, 'ok'); UPDATE keyless SET n = 2; DELETE FROM keyless;
            INSERT INTO indexed VALUES (1, 1); UPDATE indexed SET a = 2; DELETE FROM indexed;
            INSERT INTO unknown SELECT 2, p, q, l FROM unknown; UPDATE large SET n = 1; UPDATE whole SET n = 1;
            SELECT pg_logical_emit_message(true, 'note', 'inside'), pg_logical_emit_message(true, 'private', 'x');
            SELECT pg_logical_emit_message(false, 'note', 'outside');
            SELECT pg_replication_origin_create('far'), pg_replication_origin_session_setup('far');
            BEGIN; SELECT pg_replication_origin_xact_setup('1/2', now()); INSERT INTO indexed VALUES (5, 5); COMMIT;
            SELECT pg_replication_origin_session_reset(), pg_replication_origin_drop('far')"""
        )
        mark(server, run, "before the label")
        server.run("ALTER TYPE mood ADD VALUE 'new' BEFORE 'ok'; INSERT INTO keyless VALUES (3, 'new')")
        mark(server, run, "done")
        assert_equal(run)
        read, updated = (record["value"]["payload"]["after"] for record in run.records("ours", "shop.public.large"))
        assert updated == read | {"n": 1}


def test_taking_over_inside_a_copy(pair, server):
    """A record that is too large fails Debezium's task, so its offset lies among rows that share an LSN."""
    server.run("CREATE TABLE t (id int PRIMARY KEY, body text); INSERT INTO t VALUES (0)")
    name, java, ours = f"over{server.port}", pair.java.http, pair.ours
    converters = {"key.converter.schemas.enable": "false", "value.converter.schemas.enable": "false"}
    converters |= {f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")}
    config = server.capture() | converters | {"topic.prefix": name}

    def arrived():
        values = [json.loads(message.value()) for message in consume(pair.bootstrap, f"{name}.public.t")]
        return [(value["op"], value["after"]["id"]) for value in values]

    java.create(name, config | {"producer.override.max.request.size": "3000", "max.batch.size": "1"})
    assert eventually(arrived, 120)
    server.run("INSERT INTO t VALUES (1)")
    rows = "".join(f"{i}\t{'x' * (4000 if i == 30 else 1)}\n" for i in range(2, 60))
    server.run(f"BEGIN; COPY t FROM STDIN;\n{rows}\\.\nCOMMIT")
    assert eventually(lambda: ("c", 29) in arrived() and java.offsets(name)[0]["offset"].get("lsn_events_processed", 0) > 1, 60)
    (offset,) = java.offsets(name)
    java.remove(name)
    server.run(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{USER}'")  # it can be slow to stop
    assert eventually(lambda: not server.rows("SELECT 1 FROM pg_replication_slots WHERE active"))
    assert 1 < offset["offset"]["lsn_events_processed"] < 30, offset
    before = arrived()

    server.run("INSERT INTO t VALUES (60)")
    ours.expect((201,), "POST", "/connectors", {"name": name, "config": config, "initial_state": "STOPPED"})
    ours.expect((200,), "PATCH", ours.path(name, "/offsets"), {"offsets": [offset]})
    ours.set_state(name, "resume")
    ours.wait(name, lambda: ("c", 60) in arrived())
    ours.remove(name)
    first = 2 + offset["offset"]["lsn_events_processed"]
    assert arrived()[len(before) :] == [("c", i) for i in range(first, 61)]
    assert before[:first] == [("r", 0), *(("c", i) for i in range(1, first))]
