"""A change stream gives an Iceberg table with the current rows."""

import contextlib
import json
import random
import threading
import time

import pytest

from lib.harness import Broker, assert_becomes, eventually
from lib.pipelines.connect import Worker, consume, produce
from lib.pipelines.sinks import Sink, enveloped, field, struct
from lib.targets.databases import LogicalPostgres
from lib.targets.iceberg import INTERVAL, UPSERTS, Table, created_with

pytestmark = [pytest.mark.iceberg, pytest.mark.clients("iceberg", "object-stores")]


def apply(sink, values, keys=None):
    sink.create_topic("t")
    goal = sink.committed() + len(values)
    sink.produce(values, keys)
    sink.await_committed(goal)


@pytest.mark.parametrize("catalog, cache", [("in_folder", 0), ("on_seaweedfs", 1 << 20)], indirect=["catalog"], scope="module")
def test_upserts_and_tombstones_across_partitions_and_restarts(sink, table, cache, seed):
    own = {"iceberg.tables.default-partition-by": "part", "iceberg.tables.key-cache-bytes": cache}
    sink.create(table.settings, UPSERTS, own, created_with({"commit.manifest.min-count-to-merge": 3}))
    current = {}
    for step in range(6):
        keys = random.choices(range(-20, 20), k=40)
        values = [{"id": key, "part": random.choice("ab"), "n": step} if random.random() < 0.7 else None for key in keys]
        current.update(zip(keys, values))
        apply(sink, values, list(map(str, keys)))
        if step == 2:
            sink.kill_and_start()
    expected = [row for _, row in sorted(current.items()) if row]
    assert table.rows() == expected and table.rows(("part", "=", "a")) == [row for row in expected if row["part"] == "a"]
    totals = table.snapshots()[-1]["summary"]
    assert int(totals["total-records"]) - int(totals["total-position-deletes"]) == len(expected), "no row is deleted twice"


def test_a_truncation_without_a_key_passes_if_its_tombstones_follow(sink, table):
    sink.create(table.settings, UPSERTS)
    apply(sink, [{"id": 1}, {"id": 2}], ["1", "2"])
    event = {"op": "t", "before": None, "after": None, "source": {"connector": "postgresql"}}
    sink.produce([event], headers=[("__millrace.tombstones.follow", "true")])
    sink.produce([None, None, {"id": 9}], ["1", "2", "9"])
    sink.await_committed(6)
    assert table.rows() == [{"id": 9}]


def test_verify_finds_and_repairs_rows_that_a_rollback_has_changed(sink, table):
    def verify(**options):
        sink.connect.expect((202,), "POST", "/connectors/sink/verification", options)
        report = sink.connect.wait(
            "sink", lambda: (r := sink.connect.get("/connectors/sink/verification")[1])["state"] != "RUNNING" and r
        )
        assert report["state"] != "FAILED", report
        return report["keys"]["equal"], {(d["key"], d["problem"], *d.get("columns", ())) for d in report["differences"]}

    sink.create(table.settings, UPSERTS)
    apply(sink, [{"id": n, "real": n / 3, "text": "ü", "flag": True, "list": [n]} for n in range(4)])
    first = table.head()
    apply(sink, [{"id": 0, "real": 0.5, "text": "ü", "flag": True}, None, {"id": 4, "text": "new"}], ["0", "1", "4"])
    assert verify() == (4, set())
    expected = table.rows()
    table.set_reference("main", first)
    assert verify() == (2, {("id=0", "different", "real"), ("id=1", "extra"), ("id=4", "missing")})
    assert verify(repair=True) == (4, set()) and table.rows() == expected


def test_change_events_and_those_that_cannot_be_applied(sink, table):
    def event(op, before=None, after=None):
        return {"op": op, "source": {}, "before": before, "after": after}

    sink.create(table.settings, UPSERTS, sink.DEAD_LETTERS)
    apply(sink, [event("r", after={"id": n, "text": "old"}) for n in range(3)])
    refused = [event("t"), event("u", after={"id": 2, "text": "__debezium_unavailable_value"}), event("c", after={"text": "a"})]
    apply(sink, [*refused, event("d"), event("d", {"id": 0}), event("u", {"id": 1}, {"id": 7, "text": "moved"})])
    assert table.rows() == [{"id": 2, "text": "old"}, {"id": 7, "text": "moved"}] and sink.dead_offsets() == [3, 4, 5, 6]


def test_an_operation_field_a_rollback_and_a_new_partitioning(sink, table):
    sink.create(table.settings, {"iceberg.tables.cdc-field": "op", "iceberg.tables.default-id-columns": "id"})
    apply(sink, [{"id": name, "op": "I"} for name in "abc"])
    first = table.head()
    for name in "ab":
        apply(sink, [{"id": name, "op": "D"}])
    assert table.ids() == ["c"]
    table.set_reference("main", first)
    spec = {"spec-id": 1, "fields": [{"name": "op", "transform": "identity", "source-id": 2, "field-id": 1000}]}
    table.update({"action": "add-spec", "spec": spec}, {"action": "set-default-spec", "spec-id": -1})
    sink.set_offset(5)  # the deletions stay undone
    apply(sink, [{"id": "a", "op": "U"}])
    assert [row["op"] for row in table.rows()] == ["U", "I", "I"]


def delete(table, where):
    table.readers.python("delete", catalog=table.catalog.url, table=table.name, where=where)


def test_a_table_that_another_engine_has_emptied_stops_the_sink(sink, table):
    sink.create(table.settings, UPSERTS)
    apply(sink, [{"id": 1}, {"id": 2}])
    delete(table, "id = 1")
    apply(sink, [{"id": 3}])
    full = table.head()
    delete(table, "true")
    sink.produce([{"id": 4}])
    assert "has emptied" in sink.await_failure() and table.ids() == []
    table.set_reference("main", full)
    sink.create(table.settings, UPSERTS)
    sink.await_committed(4)
    assert table.ids() == [2, 3, 4]

    with sink.stopped():
        delete(table, "true")
    assert "has emptied" in sink.await_failure(), "an idle task notices it, too"
    sink.create(table.settings, UPSERTS, {"behavior.on.target.loss": "ignore"})
    apply(sink, [{"id": 5}])
    assert table.ids() == [5]


def test_a_table_that_the_stream_has_emptied_may_be_cleaned_up(sink, table):
    sink.create(table.settings, UPSERTS)
    apply(sink, [{"id": 1}, {"id": 2}], ["1", "2"])
    apply(sink, [None, None], ["1", "2"])
    delete(table, "true")
    assert table.snapshots()[-1]["summary"].get("engine-name") != "millrace"
    apply(sink, [{"id": 3}], ["3"])
    assert table.ids() == [3]


def test_a_widened_key_merges_no_rows(sink, table):
    keyed = {
        "iceberg.tables.upsert-mode-enabled": "true",
        "key.converter": "JsonConverter",
        "key.converter.schemas.enable": "false",
    }
    sink.create(table.settings, keyed)
    apply(sink, [{"id": 1, "line": 1}], ['{"id": 1}'])
    sink.produce([{"id": 1, "line": 2}], ['{"id": 1, "line": 2}'])
    assert "more than the id columns" in sink.await_failure() and table.rows() == [{"id": 1, "line": 1}]
    sink.create(table.settings, keyed, {"iceberg.tables.default-id-columns": "id,line"})
    sink.await_committed(2)
    assert sorted(row["line"] for row in table.rows()) == [1, 2]


def test_an_id_column_that_changes_its_type(sink, table):
    table.create({"id": "int", "n": "long"})
    sink.create(table.settings, UPSERTS)
    apply(sink, [{"id": -1, "n": 0}])
    apply(sink, [{"id": 2**40, "n": 1}, {"id": -1, "n": 1}])
    assert table.rows() == [{"id": -1, "n": 1}, {"id": 2**40, "n": 1}]
    # As by REPLACE TABLE, which keeps the table's uuid and the ids of its columns.
    schema = {"type": "struct", "schema-id": 9, "fields": [{"id": 1, "name": "id", "type": "double", "required": False}]}
    table.update({"action": "add-schema", "schema": schema}, {"action": "set-current-schema", "schema-id": -1})
    sink.produce([{"id": 0.5}])
    assert "a floating-point number" in sink.await_failure()


SMALL_PAGES = {"write.parquet.page-row-limit": "300", "write.parquet.row-group-size-bytes": "20000"}
DELTAS = {"id": "DELTA_BINARY_PACKED", "name": "DELTA_LENGTH_BYTE_ARRAY", "big": "DELTA_BYTE_ARRAY"}
REWRITES = {
    "java": ("v1", SMALL_PAGES),
    "java-deltas": ("v2", {**SMALL_PAGES, "write.parquet.compression-codec": "gzip"}),
    "pyarrow": {"row_group_size": 700},
    "pyarrow-deltas": {"data_page_version": "2.0", "compression": "lz4", "use_dictionary": False, "column_encoding": DELTAS},
    "duckdb": "COMPRESSION uncompressed, PARQUET_VERSION v2",
}


@pytest.mark.parametrize("writer", REWRITES)
def test_rows_are_found_in_the_files_of_other_writers(sink, table, writer):
    def row(key, n):
        parts = {"name": f"name{key * 7}", "flag": key % 3 == 0, "big": f"{key**9}.5", "small": f"{key % 9}.5", "seen": 0}
        return {"n": n, "id": key * 1_000_003, **parts}

    ids = {
        "id": "int",
        "name": "string",
        "flag": "boolean",
        "big": "decimal(30, 1)",
        "small": "decimal(3, 1)",
        "seen": "timestamp",
    }
    table.create({"n": "long", **ids})
    table.settings["iceberg.tables.numbers-are-milliseconds"] = "true"
    sink.create(table.settings)
    apply(sink, [row(0, 0) | {"id": -(2**31), "name": None}])
    sink.create(table.settings, UPSERTS, {"iceberg.tables.default-id-columns": ",".join(ids)})
    sink.await_activity("0 records wait")
    apply(sink, [row(key, key) for key in range(-1000, 1000)])
    apply(sink, [row(5, 5)])
    if writer.startswith("java"):
        assert table.compact(*REWRITES[writer]) == 2001
    else:
        file = f"{table.catalog.folder}/{writer}.parquet"
        table.readers.python("rewrite", catalog=table.catalog.url, table=table.name, file=file, options=REWRITES[writer])
    apply(sink, [row(key, 0) for key in range(-1000, 1000, 2)])
    assert table.rows()[1:] == [row(key, key * (key % 2)) for key in range(-1000, 1000)]


def test_a_compaction_and_a_commit_overtake_each_other(sink, table, gateway):
    sink.create(table.settings, UPSERTS, gateway.settings)
    apply(sink, [{"id": n, "n": 0} for n in range(9)])
    gateway.on_commit = [lambda forward: table.compact() and forward()]
    apply(sink, [{"id": 4, "n": 1}])
    assert [snapshot["summary"]["operation"] for snapshot in table.snapshots()[-2:]] == ["replace", "overwrite"]
    assert len(table.files("data/*-deletes.parquet")) == 1, "that of the refused attempt is gone"
    assert "found new position delete" in table.compact(snapshot=table.snapshots()[-2]["snapshot-id"])
    assert table.rows() == [{"id": n, "n": int(n == 4)} for n in range(9)]


def change_randomly(postgres, stop):
    with postgres.session() as session:
        while not stop.wait(0.03):
            a, b, c, d = random.choices(range(400), k=4)
            session.run(f"""BEGIN;
                INSERT INTO accounts (id) SELECT generate_series({a}, {a + 3}) ON CONFLICT DO NOTHING;
                UPDATE accounts SET balance = balance - 1.25, seen = now(), note = nullif(md5(note), md5('new')) WHERE id % 97 = {b % 97};
                DELETE FROM accounts WHERE id = {c};
                UPDATE accounts SET id = {c} WHERE id = {d};
                {"COMMIT" if random.random() < 0.9 else "ROLLBACK"}""")


@pytest.mark.timeout(600)
def test_a_postgresql_table_equals_its_iceberg_table_after_kills(folder, on_minio, readers, seed):
    table, stop = Table(on_minio, readers, "shop.bank_public_accounts"), threading.Event()
    with contextlib.ExitStack() as stack:
        broker = stack.enter_context(Broker(folder, settings=Sink.BROKER_SETTINGS).start())
        postgres = stack.enter_context(LogicalPostgres(folder))
        own = [
            "session.timeout.ms=3000",
            "consumer.session.timeout.ms=3000",
            "offset.storage.partitions=1",
            "status.storage.partitions=1",
        ]
        workers = [stack.enter_context(Worker(folder, f"127.0.0.1:{broker.port}", own, f"worker{n}").start()) for n in range(2)]
        postgres.run("""CREATE TABLE accounts (id int PRIMARY KEY, balance numeric(12, 2) DEFAULT 5, rate numeric DEFAULT 1.125,
            note text DEFAULT 'new', seen timestamptz, made timestamp DEFAULT now(), due date DEFAULT now());
            INSERT INTO accounts SELECT generate_series(1, 200)""")
        connect, nulls = (
            workers[0].http,
            {"value.converter": "JsonConverter", "value.converter.replace.null.with.default": "false"},
        )
        connect.create("bank", {**postgres.capture(), **nulls, "topic.prefix": "bank", "topic.creation.default.partitions": 3})
        lake = {"topics": "bank.public.accounts", "tasks.max": 3, "iceberg.tables": "shop.${topic}", INTERVAL: 700}
        lake |= {"iceberg.tables.upsert-mode-enabled": "true", "iceberg.tables.max-snapshots": 20}
        connect.create("lake", table.settings | nulls | lake | created_with({"commit.manifest.min-count-to-merge": 8}))

        def commits():
            return sum(worker.log().count("files to shop.") for worker in workers)

        (writer := threading.Thread(target=change_randomly, args=(postgres, stop))).start()
        stack.callback(stop.set)
        for kill in range(5):
            goal = commits() + random.randint(2, 5)
            connect.wait("lake", lambda: commits() >= goal, 120)
            time.sleep(random.random())
            workers[kill % 2].kill()
            if kill == 2:
                postgres.run(
                    "ALTER TABLE accounts ADD extra int; UPDATE accounts SET extra = id WHERE id = (SELECT min(id) FROM accounts)"
                )
            workers[kill % 2].start()
        assert writer.is_alive()
        stop.set()
        writer.join()

        found = postgres.rows("""SELECT row_to_json(r) FROM (SELECT id, balance::text, rate::text, note, extra,
            (extract(epoch FROM seen) * 1e6)::bigint AS seen, (extract(epoch FROM made) * 1e6)::bigint AS made,
            due - '1970-01-01' AS due FROM accounts ORDER BY id) r""")
        expected = [json.loads(text) for (text,) in found]
        assert_becomes(table.rows, expected, "the tables are equal", 180)
        assert table.rows(("id", "<", 50)) == [row for row in expected if row["id"] < 50]
        assert table.columns().items() >= {"id": "int!", "seen": "timestamptz", "made": "timestamp", "due": "date"}.items()


# In microseconds, these times are also plausible as milliseconds.
ITEMS = "(id int PRIMARY KEY, n int, seen timestamp DEFAULT '1970-01-02', clock time DEFAULT '00:01')"


def copy_into(postgres):
    settings = {"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", **postgres.login(), "insert.mode": "upsert"}
    return settings | {"primary.key.mode": "record_key", "schema.evolution": "basic", "delete.enabled": "true"}


def await_first_rows(worker, *sinks):
    """A sink commits the offset 0 when it starts, before it has created its table."""
    for name in sinks:
        worker.wait(name, lambda name=name: worker.committed(name) > 0)


@pytest.mark.parametrize("converter", ["Json", "Avro", "Protobuf", "JsonSchema"])
def test_both_sinks_apply_change_events_behind_each_converter(platform, table, folder, converter):
    """A transform has renamed the schema of the events, as a SQL query would."""
    formats = {f"{part}.converter": f"{converter}Converter" for part in ("key", "value")}
    with LogicalPostgres(folder) as postgres:
        postgres.run(f"CREATE TABLE items {ITEMS}; INSERT INTO items VALUES (1, 1), (2, 2)")
        renamed = {"transforms": "name", "transforms.name.type": "SetSchemaMetadata$Value", "transforms.name.schema.name": "Row"}
        platform.worker.create("shop", postgres.capture() | formats | renamed | {"topic.prefix": "shop"})
        formats["topics"] = "shop.public.items"
        platform.worker.create("lake", table.settings | formats | {"iceberg.tables": table.name, INTERVAL: 0} | UPSERTS)
        platform.worker.create("copy", copy_into(postgres) | formats)
        await_first_rows(platform.worker, "lake", "copy")
        postgres.run("UPDATE items SET n = 5 WHERE id = 2; DELETE FROM items WHERE id = 1")
        in_lake = [{"id": 2, "n": 5, "seen": 86_400_000_000, "clock": 60_000_000}]
        assert_becomes(table.rows, in_lake, "the changes in Iceberg", 60)
        assert table.columns().items() >= {"seen": "timestamp", "clock": "time"}.items()
        in_copy = [("2", "5", "1970-01-02 00:00:00", "00:01:00")]
        assert_becomes(lambda: postgres.rows("SELECT id, n, seen, clock FROM shop_public_items"), in_copy, "the copy", 60)


def produce_event(platform, row, schema=None):
    """One event in the topic `events`, with a JSON Schema or without any. Returns the settings of a sink for it."""
    settings = {"topics": "events", "key.converter": "JsonConverter", "key.converter.schemas.enable": "false"}
    value = json.dumps({"op": "c", "source": {"connector": "postgresql"}, "after": row}).encode()
    if schema:
        source = {"type": "object", "properties": {"connector": {"type": "string"}}}
        text = json.dumps({"type": "object", "properties": {"op": {"type": "string"}, "source": source, "after": schema}})
        registered = platform.registry.post("/subjects/events-value/versions", {"schemaType": "JSON", "schema": text})[1]
        value = b"\0" + registered["id"].to_bytes(4) + value
        settings["value.converter"] = "JsonSchemaConverter"
    else:
        settings |= {"value.converter": "JsonConverter", "value.converter.schemas.enable": "false"}
    produce(platform.bootstrap, "events", [{"value": value, "key": '{"id":1}'}])
    return settings


@pytest.mark.parametrize(
    ("schema", "reason"),
    [
        pytest.param(None, "milliseconds or microseconds", id="a_time_without_its_unit"),
        pytest.param({"type": "object"}, "declare its properties", id="a_row_without_types"),
    ],
)
def test_both_sinks_stop_at_an_event_that_they_would_have_to_guess(platform, table, folder, schema, reason):
    formats = produce_event(platform, {"id": 1, "seen": 86_400_000_000}, schema)
    with LogicalPostgres(folder) as postgres:
        postgres.run(f"CREATE TABLE events {ITEMS}")
        table.create({"id": "int", "seen": "timestamp"})
        platform.worker.create("lake", table.settings | formats | {"iceberg.tables": table.name} | UPSERTS)
        platform.worker.create("copy", copy_into(postgres) | formats)
        for name in "lake", "copy":
            assert reason in platform.worker.await_task(name, "FAILED", seconds=30)["trace"]


def test_both_sinks_read_iso_strings_and_plain_milliseconds(platform, table, folder):
    types = {"id": {"type": "integer"}, "made": {"type": "integer"}}
    types["seen"] = {"type": "string", "title": "io.debezium.time.IsoTimestamp"}
    types["clock"] = {"type": "string"}
    row = {"id": 1, "made": 1000, "seen": "1970-01-02T00:00:00Z", "clock": "00:01:00Z"}
    formats = produce_event(platform, row, {"type": "object", "properties": types})
    with LogicalPostgres(folder) as postgres:
        postgres.run("CREATE TABLE events (id int PRIMARY KEY, made timestamp, seen timestamp, clock time)")
        table.create({"id": "int", "made": "timestamp", "seen": "timestamp", "clock": "time"})
        lake = {"iceberg.tables": table.name, INTERVAL: 0, "iceberg.tables.numbers-are-milliseconds": "true"}
        copy = {"use.time.zone": "Asia/Tokyo", "timestamp.fields.list": "made", "timestamp.precision.mode": "milliseconds"}
        platform.worker.create("lake", table.settings | formats | lake | UPSERTS)
        platform.worker.create("copy", copy_into(postgres) | formats | copy)
        in_lake = [{"id": 1, "made": 1_000_000, "seen": 86_400_000_000, "clock": 60_000_000}]
        assert_becomes(table.rows, in_lake, "the row in Iceberg", 60)
        in_copy = [("1", "1970-01-01 09:00:01", "1970-01-02 00:00:00", "00:01:00")]
        assert_becomes(lambda: postgres.rows("SELECT * FROM events"), in_copy, "only the instant is in Tokyo's time", 60)


def test_protobuf_keys_keep_a_schema_that_lacks_the_names_of_debezium(platform, folder):
    """As after a move from Confluent's converter. With another schema id, a key would go to another partition."""
    text = 'syntax = "proto3"; package shop.public.old; message Key { int32 day = 1; }'
    status, answer = platform.registry.post("/subjects/shop.public.old-key/versions", {"schemaType": "PROTOBUF", "schema": text})
    assert status == 200, answer
    with LogicalPostgres(folder) as postgres:
        for name in "old", "new":
            postgres.run(f"""CREATE TABLE "{name}" (day date PRIMARY KEY); INSERT INTO "{name}" VALUES ('2026-01-01')""")
        formats = {f"{part}.converter": "ProtobufConverter" for part in ("key", "value")}
        platform.worker.create("shop", postgres.capture() | formats | {"topic.prefix": "shop"})
        for name, has_name in ("old", False), ("new", True):
            records = platform.worker.wait("shop", lambda name=name: consume(platform.bootstrap, f"shop.public.{name}"))
            schema = platform.registry.get(f"/schemas/ids/{int.from_bytes(records[0].key()[1:5])}")[1]["schema"]
            assert ("io.debezium.time.Date" in schema) == has_name, schema
    assert platform.registry.get("/subjects/shop.public.old-key/versions")[1] == [1]


@pytest.mark.parametrize("converter", ["Protobuf", "Json"])
def test_both_sinks_take_the_unit_of_a_key_from_the_row(platform, table, folder, converter):
    """The key has an old Protobuf schema, or none. Microseconds this small would pass for milliseconds."""
    formats = {"key.converter": f"{converter}Converter", "value.converter": "AvroConverter"}
    if converter == "Json":
        formats["key.converter.schemas.enable"] = "false"
    else:
        old = {"schemaType": "PROTOBUF", "schema": 'syntax = "proto3"; package shop.public.shifts; message Key { int64 id = 1; }'}
        assert platform.registry.post("/subjects/shop.public.shifts-key/versions", old)[0] == 200
    with LogicalPostgres(folder) as postgres:
        postgres.run("CREATE TABLE shifts (id time PRIMARY KEY, rates numeric[])")
        postgres.run("INSERT INTO shifts VALUES ('00:00:01', '{}'), ('00:16:40', '{1.5,20.25}')")
        platform.worker.create("shop", postgres.capture() | formats | {"topic.prefix": "shop"})
        formats["topics"] = "shop.public.shifts"
        platform.worker.create("lake", table.settings | formats | {"iceberg.tables": table.name, INTERVAL: 0} | UPSERTS)
        platform.worker.create("copy", copy_into(postgres) | formats)
        await_first_rows(platform.worker, "lake", "copy")
        postgres.run("DELETE FROM shifts WHERE id = '00:00:01'; INSERT INTO shifts VALUES ('00:00:02', '{}')")
        assert_becomes(lambda: sorted(row["id"] for row in table.rows()), [2_000_000, 1_000_000_000], "the keys in Iceberg", 60)
        in_copy = [("00:00:02", "{}"), ("00:16:40", "{1.5,20.25}")]
        assert_becomes(lambda: postgres.rows("SELECT id, rates FROM shop_public_shifts ORDER BY id"), in_copy, "the copy", 60)


def test_a_tombstone_without_a_unit_stops_both_sinks_unless_the_key_is_stored_as_a_number(platform, table, folder):
    """The transform drops the delete event, and the column's precision could have changed since the last row."""
    formats = {"key.converter": "JsonConverter", "key.converter.schemas.enable": "false", "value.converter": "AvroConverter"}
    with LogicalPostgres(folder) as postgres:
        postgres.run("CREATE TABLE shifts (id time PRIMARY KEY); INSERT INTO shifts VALUES ('00:00:01'), ('00:00:02')")
        postgres.run("CREATE TABLE as_text (id text PRIMARY KEY)")
        platform.worker.create(
            "shop", postgres.capture() | formats | {"topic.prefix": "shop", "table.include.list": "public.shifts"}
        )
        formats |= {"topics": "shop.public.shifts", "transforms": "row", "transforms.row.type": "ExtractNewRecordState"}
        formats["transforms.row.delete.tombstone.handling.mode"] = "tombstone"
        platform.worker.create("lake", table.settings | formats | {"iceberg.tables": table.name, INTERVAL: 0} | UPSERTS)
        platform.worker.create("copy", copy_into(postgres) | formats)
        platform.worker.create("text", copy_into(postgres) | formats | {"table.name.format": "as_text"})
        assert_becomes(lambda: postgres.rows("SELECT id FROM as_text ORDER BY id"), [("1000000",), ("2000000",)], "the rows", 60)
        postgres.run("DELETE FROM shifts WHERE id = '00:00:01'")
        for name in "lake", "copy":
            assert "a time without a unit" in platform.worker.await_task(name, "FAILED", seconds=30)["trace"]
        assert_becomes(lambda: postgres.rows("SELECT id FROM as_text"), [("2000000",)], "the delete", 60)


def test_topics_that_a_transform_merges_do_not_share_the_unit_of_their_keys(platform, table, folder):
    formats = {"key.converter": "JsonConverter", "key.converter.schemas.enable": "false", "value.converter": "JsonConverter"}
    formats |= {"topics": "fine,coarse", "transforms": "one", "transforms.one.type": "RegexRouter"}
    formats |= {"transforms.one.regex": ".*", "transforms.one.replacement": "shifts"}

    def row(unit, number):
        schema = {"type": "struct", "fields": [{"field": "id", "type": "int64", "name": f"io.debezium.time.{unit}"}]}
        return {"key": json.dumps({"id": number}), "value": json.dumps({"schema": schema, "payload": {"id": number}})}

    def stored():
        return [platform.worker.committed(name) for name in ("lake", "copy")]

    with LogicalPostgres(folder) as postgres:
        produce(platform.bootstrap, "fine", [row("MicroTime", 1_000_000)])
        with platform.connect() as c:
            c.create_topic("coarse")
        platform.worker.create("lake", table.settings | formats | {"iceberg.tables": table.name, INTERVAL: 0} | UPSERTS)
        platform.worker.create("copy", copy_into(postgres) | formats)
        assert_becomes(stored, [1, 1], "the row in microseconds", 60)
        produce(platform.bootstrap, "coarse", [row("Time", 1_000_000)])
        assert_becomes(stored, [2, 2], "the row in milliseconds", 60)
        produce(platform.bootstrap, "fine", [{"key": '{"id": 1000000}', "value": None}])
        for name in "lake", "copy":
            assert "a time without a unit" in platform.worker.await_task(name, "FAILED", seconds=30)["trace"]


@pytest.mark.parametrize(
    ("column", "key", "reason", "remedy"),
    [
        ("timestamp", "0", "has no unit", {"timestamp.fields.list": "id", "timestamp.precision.mode": "milliseconds"}),
        ("timestamp", '"1970-01-01T00:00:00Z"', "UTC or local time", {"use.time.zone": "UTC"}),
    ],
)
def test_the_jdbc_sink_does_not_guess_which_row_a_tombstone_means(platform, folder, column, key, reason, remedy):
    produce(platform.bootstrap, "rows", [{"key": f'{{"id": {key}}}', "value": None}])
    with LogicalPostgres(folder) as postgres:
        postgres.run(f"CREATE TABLE rows (id {column} PRIMARY KEY)")
        config = copy_into(postgres) | {"topics": "rows", "use.time.zone": "Asia/Tokyo"}
        config |= {"key.converter": "JsonConverter", "key.converter.schemas.enable": "false", "value.converter": "AvroConverter"}
        platform.worker.create("copy", config)
        assert reason in platform.worker.await_task("copy", "FAILED", seconds=30)["trace"]
        platform.worker.create("copy", config | remedy)
        assert eventually(lambda: platform.worker.committed("copy") > 0, 30)


def test_the_jdbc_sink_does_not_guess_whether_a_timestamp_is_local(platform, folder):
    formats = produce_event(platform, {"id": 1, "seen": "1970-01-02T00:00:00Z"})
    with LogicalPostgres(folder) as postgres:
        postgres.run(f"CREATE TABLE events {ITEMS}")
        platform.worker.create("tokyo", copy_into(postgres) | formats | {"use.time.zone": "Asia/Tokyo"})
        assert "UTC or local time" in platform.worker.await_task("tokyo", "FAILED", seconds=30)["trace"]
        platform.worker.create("utc", copy_into(postgres) | formats)
        assert_becomes(lambda: postgres.rows("SELECT seen FROM events"), [("1970-01-02 00:00:00",)], "the row", 60)


def test_the_jdbc_sink_does_not_shorten_a_bit_string_of_zeros(platform, folder):
    with LogicalPostgres(folder) as postgres:
        postgres.run("CREATE TABLE flags (id int PRIMARY KEY, bits varbit); INSERT INTO flags VALUES (1, B'0000')")
        postgres.run("CREATE TABLE shop_public_flags (LIKE flags INCLUDING ALL)")
        platform.worker.create("shop", postgres.capture() | {"topic.prefix": "shop", "table.include.list": "public.flags"})
        platform.worker.create("copy", copy_into(postgres) | {"topics": "shop.public.flags"})
        assert "field.exclude.list" in platform.worker.await_task("copy", "FAILED", seconds=30)["trace"]


def test_a_time_of_day_or_a_duration_is_no_timestamp(sink, table):
    def row(name):
        schema = struct(field("id", "int32"), field("at", {"type": "int64", "name": f"io.debezium.time.{name}"}))
        return enveloped(schema, {"id": 1, "at": 3_600_000_000})

    table.create({"id": "int", "at": "timestamp"})
    sink.create(table.settings, sink.DEAD_LETTERS, {"value.converter.schemas.enable": "true"})
    apply(sink, [row(name) for name in ("MicroTime", "NanoTime", "MicroDuration", "MicroTimestamp")])
    assert table.rows() == [{"id": 1, "at": 3_600_000_000}] and sink.dead_offsets() == [0, 1, 2]
