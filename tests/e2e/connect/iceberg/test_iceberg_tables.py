"""The Iceberg sink: types, partitions, schemas, routes and settings. Table.rows() compares Java, pyiceberg and DuckDB."""

import base64
import json
import random
import uuid

import pytest

from lib.pipelines.avro_generator import generate, plain
from lib.pipelines.connect import produce
from lib.pipelines.sinks import MICROS, MICROS_VALUE, decimal_of, enveloped, field, logical, struct
from lib.targets.iceberg import INTERVAL, Table

pytestmark = [pytest.mark.iceberg, pytest.mark.clients("iceberg", "object-stores")]
EVERYWHERE = pytest.mark.parametrize("catalog", ["in_folder", "on_minio", "on_seaweedfs"], indirect=True)
SCHEMAS = {"value.converter.schemas.enable": "true"}
PARTITION_BY = "iceberg.tables.default-partition-by"
DAY_MS = 86_400_000

# The struct comes first, because the two catalogs then number the fields differently.
SALE = struct(
    field("place", struct(field("city", "string"), field("floor", "int8", optional=True)), optional=True),
    field("id", "int32"),
    field("sold", logical("int64", "Timestamp")),
    field("due", logical("int32", "Date")),
    field("opens", logical("int32", "Time")),
    field("price", decimal_of(2)),
    field("paid", "boolean"),
    field("share", "float"),
    field("weight", "double"),
    field("note", "string", optional=True),
    field("raw", "bytes"),
    field("parts", "array", items=struct(field("n", "int64"))),
    field("tags", "map", keys={"type": "string"}, values={"type": "int32", "optional": True}),
)


def sale(n):
    """As it is sent, and as it is read."""
    row = {"id": n, "place": {"city": f"Zürich{n % 2}", "floor": n or None} if n % 5 else None, "due": n * 20, "paid": n > 0}
    row |= {"share": n / 4, "weight": n / 3, "note": f"{'é' * 15}{'long ' * 60}{n}" if n % 3 else None, "raw": "AP8="}
    row |= {"parts": [{"n": 2**60 + n}] * (n % 3), "tags": {"a": n, "b": None} if n % 2 else {}}
    ms, price = n * DAY_MS // 4 + 1, base64.b64encode((n * 100).to_bytes(2, "big", signed=True)).decode()
    return row | {"sold": ms, "opens": 7, "price": price}, row | {"sold": ms * 1000, "opens": 7000, "price": f"{n}.00"}


def store_sales(sink, table, partitioning):
    sent, read = zip(*map(sale, range(-8, 9)))
    sink.produce([enveloped(SALE, payload) for payload in sent])
    sink.create(table.settings, SCHEMAS, {PARTITION_BY: partitioning})
    sink.await_committed(len(sent))
    assert table.rows() == list(read)


@EVERYWHERE
def test_three_readers_read_all_types_with_and_without_filters(sink, table):
    store_sales(sink, table, "day(sold)")
    assert table.columns().items() >= {"sold": "timestamptz!", "price": "decimal(38, 2)!", "note": "string"}.items()
    assert table.snapshots()[-1]["summary"].items() >= {"total-records": "17", "total-data-files": "5"}.items()
    assert table.ids("sold", ">", "1970-01-02T12:00:00+00:00") == [6, 7, 8]
    assert table.ids("due", "<", "1969-09-01") == [-8, -7]
    assert table.ids("price", "<", "-6.50") == [-8, -7]
    assert table.ids("weight", ">", 2.5) == [8]
    assert table.ids("note", "=", sale(7)[0]["note"]) == [7]
    assert table.ids("place.floor", "=", 3) == [3]


@pytest.mark.parametrize(
    "partitioning",
    [
        "hours(sold), year(due)",
        "month(due), paid, place.city",
        "bucket(id, 5), bucket(note, 7), bucket(price, 3), bucket(sold, 3)",
        "truncate(id, 3), truncate(note, 2)",
        "sold, due, id",
    ],
)
def test_readers_find_rows_in_the_partition_that_they_compute(sink, table, partitioning):
    store_sales(sink, table, partitioning)
    assert len(table.files("data/*")) > 4
    assert table.ids("sold", "=", "1969-12-31T18:00:00.001+00:00") == table.ids("due", "=", "1969-12-12") == [-1]
    for n in (-4, 7):
        for column in ("id", "note", "price"):
            assert table.ids(column, "=", sale(n)[1][column]) == [n]


def avro_schema(*fields):
    return json.dumps({"type": "record", "name": "Order", "fields": fields})


def json_schema(**types):
    return json.dumps(
        {"type": "object", "additionalProperties": False, "properties": {name: {"type": kind} for name, kind in types.items()}}
    )


VERSIONS = {
    ("AVRO", "Avro"): [
        (avro_schema({"name": "id", "type": "int"}), b"\x02"),
        (avro_schema({"name": "id", "type": "long"}, {"name": "item", "type": "string", "default": ""}), b"\x04\x06tea"),
    ],
    ("JSON", "JsonSchema"): [
        (json_schema(id="integer"), b'{"id":1}'),
        (json_schema(id="integer", item="string"), b'{"id":2,"item":"tea"}'),
    ],
    ("PROTOBUF", "Protobuf"): [
        ('syntax = "proto3"; message Order { int32 id = 1; }', b"\0\x08\x01"),
        ('syntax = "proto3"; message Order { int64 id = 1; string item = 2; }', b"\0\x08\x02\x12\x03tea"),
    ],
}


@pytest.mark.parametrize("kind, converter", VERSIONS)
def test_the_example_follows_a_schema_in_each_format(platform, table, kind, converter):
    own = {"iceberg.catalog.uri": table.catalog.url, "iceberg.tables": table.name, INTERVAL: 0}
    own |= {"value.converter": f"{converter}Converter", "value.converter.schema.registry.url": platform.registry.url}
    for schema, data in VERSIONS[kind, converter]:
        _, registered = platform.registry.post("/subjects/orders-value/versions", {"schemaType": kind, "schema": schema})
        produce(platform.bootstrap, "orders", [b"\0" + registered["id"].to_bytes(4, "big") + data])
    platform.worker.create("lake", platform.worker.example("IcebergSinkConnector") | own)
    platform.worker.await_committed("lake", 2)
    assert table.rows() == [{"id": 1, "item": None}, {"id": 2, "item": "tea"}]
    assert table.columns()["id"].startswith("long") and table.ids("item", "=", "tea") == table.ids("id", ">", 1) == [2]


@EVERYWHERE
def test_json_without_a_schema_adds_columns_but_a_refused_record_adds_none(sink, table):
    first, last = {"id": 1, "a": {"x": 1}, "later": None}, {"id": 2, "a": {"x": None, "y": "z"}, "later": [1.0, 2.5]}
    sink.produce([7, first, {"id": "two", "junk": 1}, {"id": 2.5}, None, last])
    sink.create(table.settings, sink.DEAD_LETTERS)
    sink.await_committed(6)
    assert table.rows() == [first | {"a": {"x": 1, "y": None}}, last]
    assert sink.dead_offsets() == [0, 2, 3, 4]


@pytest.mark.parametrize("key, words", [("partition-by", "Correct partition-by"), ("id-columns", "the id column di")])
def test_a_misspelt_field_in_the_settings_skips_no_record(sink, table, key, words):
    sink.produce([{"id": 1}])
    sink.create(table.settings, sink.DEAD_LETTERS, {f"iceberg.tables.default-{key}": "di"})
    assert words in sink.await_failure() and sink.committed() == 0


def test_a_float_rounds_only_where_the_settings_allow_it(sink, table):
    floats = {"type": "list", "element-id": 9, "element": "float", "element-required": False}
    table.create({"id": "long", "x": "float", "exact": floats, "coarse": floats | {"element-id": 10}})
    good = [{"x": 0.1, "exact": [0.5, 0.10000000149011612, 16777216]}, {"coarse": [1 / 3]}]
    bad = [{"x": 1 / 3}, {"x": 16777217}, {"x": "1.23456789"}, {"exact": [1e-60]}]
    sink.produce([{"id": n, **row} for n, row in enumerate(good + bad)])
    sink.create(table.settings, sink.DEAD_LETTERS, {"rounded.columns": "coarse"})
    sink.await_committed(6)
    assert sink.dead_offsets() == [2, 3, 4, 5] and table.snapshots()[-1]["summary"]["total-records"] == "2"


def test_a_dropped_field_makes_its_column_optional(sink, table):
    old = struct(field("id", "int32"), field("x", "float"), field("gone", "string"))
    new = struct(field("x", "double"), field("id", "int32"), field("empty", "int32", optional=True))
    sink.produce([enveloped(old, {"id": 1, "x": 0.5, "gone": "a"}), enveloped(new, {"id": 2, "x": 0.1})])
    sink.create(table.settings, SCHEMAS)
    sink.await_committed(2)
    assert table.columns() == {"id": "int!", "x": "double!", "gone": "string", "empty": "int"}
    assert [(row["x"], row["gone"]) for row in table.rows()] == [(0.5, "a"), (0.1, None)]


def test_values_are_converted_for_an_existing_table_and_never_rounded(sink, table):
    table.create({"id": "int", "seen": "timestamp", "due": "date", "price": "decimal(5, 2)", "u": "uuid", "doc": "string"})
    uuid = "f79c3e09-677c-4bbd-a479-3f349cb785e7"
    good = {"ID": "1", "seen": "1970-01-01T01:00:00.000002+01:00", "due": "1970-01-03", "price": -1.5, "u": uuid, "doc": {"a": 1}}
    bad = [{"id": 2**31}, {"price": 0.001}, {"price": 1000}, {"seen": 1_700_000_000_000_000}, {"u": "x"}, {"due": "soon"}]
    bad += [good | {"other": 1}, {"seen": 1_700_000_000}, {"price": "0012"}]  # no column, no unit, and perhaps Base64
    sink.produce([*bad, good])
    rules = {"iceberg.tables.evolve-schema-enabled": "false", "iceberg.tables.schema-case-insensitive": "true"}
    sink.create(table.settings, sink.DEAD_LETTERS, rules)
    sink.await_committed(10)
    assert table.rows(("price", "=", "-1.50")) == [{"id": 1, "seen": 2, "due": 2, "price": "-1.50", "u": uuid, "doc": '{"a":1}'}]
    assert sink.dead_offsets() == list(range(9)) and "has no column for the field other" in sink.log()


def test_doubles_that_are_printed_with_17_digits_get_a_column_of_doubles(sink, table):
    sink.produce([b'{"id": 1, "v": 19.989999999999998}', b'{"id": 2, "v": 0.10000000000000001}'])
    sink.create(table.settings)
    sink.await_committed(2)
    assert table.rows() == [{"id": 1, "v": 19.99}, {"id": 2, "v": 0.1}]


def test_a_column_of_doubles_rejects_a_number_that_it_would_round(sink, table):
    numbers = (
        "0.5",
        "1.123456789012345678",
        "9007199254740993",
        '"9007199254740993"',
        "9007199254740992",
        "9.9999999999999992e22",
    )
    sink.produce([f'{{"id": {i}, "v": {number}}}'.encode() for i, number in enumerate(numbers)])
    sink.create(table.settings, sink.DEAD_LETTERS)
    sink.await_committed(6)
    assert [row["v"] for row in table.rows()] == [0.5, 2**53, 1e23] and sink.dead_offsets() == [1, 2, 3]


DOUBTFUL = {
    "rounded-decimal": b'{"price": 1234567890123456.785}',
    "rounded-long": b'{"id": 9007199254740993.5}',
    "two-cases": {"id": 2, "ID": 3},
    "same-path": {"a.b": 1, "a": {"b": 2}},
    "long-path": {"a" * 600_000: {"b": 1, "c": 2}},
}


@pytest.mark.parametrize("kind", DOUBTFUL)
def test_a_doubtful_record_is_a_dead_letter(sink, table, kind):
    table.create({"id": "long", "price": "decimal(20, 2)"})
    sink.produce([DOUBTFUL[kind], b'{"id": 9007199254740993.0, "price": 1234567890123456.78}'])
    sink.create(table.settings, sink.DEAD_LETTERS, {"iceberg.tables.schema-case-insensitive": "true"})
    sink.await_committed(2)
    assert len(table.columns()) == 2
    assert table.rows() == [{"id": 9007199254740993, "price": "1234567890123456.78"}] and sink.dead_offsets() == [0]


def test_evolution_ends_while_the_metadata_can_still_be_read(sink, table):
    sink.produce([{f"c{n:01999}": 1 for n in range(1400)}, *({f"new{n}": 1} for n in range(8))])
    sink.create(table.settings, {INTERVAL: 600_000})
    assert "schemas would be too large" in sink.connect.await_task("sink", "FAILED", seconds=90)["trace"]
    assert list(table.columns())[-1] == "new6"


def test_routes_by_expressions(sink, table):
    other = Table(table.catalog, table.readers, "two.levels.of")
    routes = {f"iceberg.table.{table.name}.route-regex": "a|b", f"iceberg.table.{other.name}.route-regex": "b"}
    sink.produce([{"id": n, "to": {"kind": kind}} for n, kind in enumerate("abc")])
    sink.create(table.settings, routes, {"iceberg.tables": f"{table.name},{other.name}", "iceberg.tables.route-field": "to.kind"})
    sink.await_committed(3)
    assert (table.ids(), other.ids()) == ([0, 1], [1])
    assert sink.dead_offsets(sink.OWN_DEAD_LETTERS) == [2]


def test_a_record_names_its_table(sink, table):
    table.create({"id": "long", "to": "string"})
    sink.produce([{"id": n, "to": name} for n, name in enumerate(["shop.a/b", "shop.absent", table.name.upper()])])
    dynamic = {"iceberg.tables": "", "iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "to"}
    sink.create(table.settings, dynamic, sink.DEAD_LETTERS, {"iceberg.tables.auto-create-enabled": "false"})
    sink.await_committed(3)
    assert (table.ids(), sink.dead_offsets()) == ([2], [0, 1])


@pytest.mark.parametrize("catalog", ["in_folder", "on_minio"], indirect=True)
def test_large_files_are_written_in_parts_and_end_at_their_target_size(sink, table, seed):
    rows = [{"id": n, "text": base64.b64encode(random.randbytes(100_000)).decode()} for n in range(150)]
    sink.produce(rows + [b"no JSON"])  # the task commits all that it has before it fails
    sizes = {"write.parquet.row-group-size-bytes": 1 << 20, "write.target-file-size-bytes": 11 << 20}
    sink.create(table.settings, {INTERVAL: 600_000}, {f"iceberg.tables.write-props.{name}": size for name, size in sizes.items()})
    sink.await_committed(150)
    assert table.rows() == rows and table.snapshots()[-1]["summary"]["total-data-files"] == "2"


@pytest.mark.parametrize("catalog", ["on_minio"], indirect=True)
def test_oauth_and_the_credentials_that_the_catalog_gives(sink, table, gateway):
    wrong = {"prefix": "s3://another/longer/place", "config": {"s3.access-key-id": "a", "s3.secret-access-key": "b"}}
    gateway.additions = {"storage-credentials": [{"prefix": "s3", "config": table.catalog.io}, wrong]}
    bare = {key: value for key, value in table.settings.items() if ".catalog." not in key} | gateway.settings
    sink.produce([{"id": 1}])
    sink.create(
        bare, {"iceberg.catalog.credential": "me:very:secret", "iceberg.catalog.oauth2-server-uri": f"{gateway.url}/token"}
    )
    sink.await_committed(1)
    assert gateway.grants[0].form == {
        "grant_type": "client_credentials",
        "client_id": "me",
        "client_secret": "very:secret",
        "scope": "catalog",
    }
    gateway.tokens = {"fixed"}
    sink.produce([{"id": 2}])
    sink.await_committed(2)
    assert "HTTP 401" in sink.refusal(bare, {"iceberg.catalog.token": "wrong"})
    sink.create(bare, {"iceberg.catalog.token": "fixed"})
    sink.produce([{"id": 3}])
    sink.await_committed(3)
    assert table.ids() == [1, 2, 3]


def test_signatures_are_those_of_the_aws_sdk(sink, table, gateway):
    keys = {
        "auth.type": "sigv4",
        "signing-name": "glue",
        "signing-region": "eu-west-1",
        "access-key-id": "id",
        "secret-access-key": "secret",
    }
    own = {"iceberg.tables": "signed.nested.orders", "iceberg.catalog.warehouse": "1:a/b"}
    sink.produce([{"id": 1}])
    sink.create(table.settings, gateway.settings, own, {f"iceberg.catalog.rest.{key}": value for key, value in keys.items()})
    sink.await_committed(1)
    assert any("%" in request.path and request.body for request in gateway.requests)
    for request in gateway.requests:
        sent = {
            "method": request.method,
            "url": gateway.url + request.target,
            "body": request.body,
            "time": request.headers["x-amz-date"],
        }
        assert table.catalog.http.post("/sign", sent) == (200, request.headers["authorization"])


def test_what_cannot_work_is_refused_when_it_is_posted(sink, table, folder):
    old, outside = Table(table.catalog, None), Table(table.catalog, None)
    old.create({"id": "long"}, properties={"format-version": "1"})
    outside.create({"id": "long"}, location=str(folder))
    for key, value, words in [
        ("tables", old.name, "only 2 is supported"),
        ("tables", outside.name, "allowed.paths"),
        ("tables", "orders", "NAMESPACE.TABLE"),
        ("tables.auto-create-enabled", "false", "does not exist"),
        ("tables.default-partition-by", "week(at)", "day(c)"),
        ("tables.route-field", "kind", "route-regex"),
        ("tables.write-props.write.format.default", "orc", "parquet"),
        ("table.shop.typo.id-columns", "id", "not in iceberg.tables"),
        ("catalog.type", "hive", "rest"),
        ("catalog.rest.sigv4-enabled", "true", "access-key-id"),
    ]:
        assert words in sink.refusal(table.settings, {f"iceberg.{key}": value})


def test_the_folder_of_a_new_table_is_checked_when_it_is_posted(sink, catalog, folder):
    assert catalog.rest("POST", "", {"namespace": ["far"], "properties": {"location": str(folder)}})[0] == 200
    assert "allowed.paths" in sink.refusal(Table(catalog, None, "far.orders").settings)


@pytest.mark.parametrize("catalog", ["on_minio"], indirect=True)
def test_the_store_of_a_new_table_is_checked_when_it_is_posted(sink, catalog):
    table = Table(catalog, None, "new.orders")
    wrong = {"iceberg.catalog.warehouse": catalog.warehouse, "iceberg.catalog.s3.secret-access-key": "mistyped"}
    assert "SignatureDoesNotMatch" in sink.refusal(table.settings, wrong)
    assert catalog.rest("GET", table.path)[0] == 404


def without_nulls(value):
    """pyiceberg 0.12 turns a list of structs that is null into an empty one, after it has read the file."""
    if isinstance(value, dict):
        return {key: without_nulls(item) for key, item in value.items()}
    return [without_nulls(item) for item in value] if isinstance(value, list) else [] if value is None else value


def test_generated_records_in_three_readers(sink, catalog, readers, seed):
    random.seed(seed)
    generated = {f"generated{n}": generate(8) for n in range(8)}
    for topic, (schema, records) in generated.items():
        converter = sink.produce_avro(schema, [record.avro for record in records], topic=topic)
    own = {"topics": ",".join(generated), "iceberg.tables.replace-null-with-default": "false"}
    sink.create(Table(catalog, readers, "shop.${topic}").settings, converter, own)
    sink.connect.await_committed("sink", 8 * 8)
    for topic, (schema, records) in generated.items():
        request = Table(catalog, readers, f"shop.{topic}").request()
        expected = plain([record.table for record in records])
        assert plain(readers.java.post("/read", request)[1]) == expected, schema
        assert plain(readers.python("read", reader="DuckDB", **request)) == expected, schema
        assert without_nulls(plain(readers.python("read", reader="pyiceberg", **request))) == without_nulls(expected), schema


def test_avro_keeps_its_microseconds(sink, table):
    table.create({"at": "timestamptz"})
    sink.create(table.settings, sink.produce_avro(MICROS, [MICROS_VALUE]))
    sink.await_committed(1)
    assert table.columns() == {"at": "timestamptz", "wall": "timestamp", "clock": "time"}
    assert table.rows() == [MICROS_VALUE]


def test_java_finds_uuids_of_both_signs(sink, table):
    keys = [str(uuid.UUID(int=first << 120 | second << 56)) for first in (0x10, 0x90) for second in (0x10, 0x90)]
    table.create({"id": "int", "k": "uuid"})
    sink.produce([{"id": n, "k": key} for n, key in enumerate(keys)])
    sink.create(table.settings)
    sink.await_committed(4)
    for n, key in enumerate(keys):
        assert table.readers.java.post("/read", table.request(("k", "=", key))) == (200, [{"id": n, "k": key}])
