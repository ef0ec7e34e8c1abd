"""Avro records of ordinary producers in the objects of the S3 sink, as other programs read them."""

import decimal
import io
import json
import random

import avro.datafile
import avro.io
import fastavro
import pytest

from lib.pipelines.avro_generator import generate, plain
from lib.pipelines.sinks import MICROS, MICROS_VALUE, avro_bytes, avro_long, avro_record, decimal_of, enveloped, field, struct

pytestmark = [pytest.mark.object_stores, pytest.mark.clients("object-stores", "parquet-readers")]
SCHEMAS, RECORDS = 30, 12


def store_generated(sink, bucket, seed, settings):
    """[(schema, records, the content of the object)]"""
    random.seed(seed)
    generated = {f"t{n:02}": generate(RECORDS) for n in range(SCHEMAS)}
    for topic, (schema, records) in generated.items():
        converter = sink.produce_avro(schema, [record.avro for record in records], topic=topic)
    sink.create(bucket.settings, converter, {"topics": ",".join(generated), "flush.size": RECORDS}, settings)
    sink.connect.await_committed("sink", SCHEMAS * RECORDS)
    return [(*entry, content) for entry, content in zip(generated.values(), bucket.objects().values(), strict=True)]


def stored(sink, bucket, count, *settings):
    sink.create(bucket.settings, {"format.class": "avro", "flush.size": count}, *settings)
    sink.await_committed(count)
    return bucket.objects()


@pytest.mark.filterwarnings("ignore::avro.errors.IgnoredLogicalType")
@pytest.mark.parametrize("enhanced", ["false", "true"])
def test_generated_records_in_avro(sink, bucket, seed, enhanced):
    settings = {"format.class": "avro", "enhanced.avro.schema.support": enhanced, "avro.codec": "deflate"}
    for schema, records, content in store_generated(sink, bucket, seed, settings):
        expected = [fastavro.schemaless_reader(io.BytesIO(avro_bytes(schema, record.avro)), schema) for record in records]
        reader = fastavro.reader(io.BytesIO(content))
        assert list(reader) == expected, schema
        fastavro.parse_schema(json.loads(reader.metadata["avro.schema"]))  # this also checks the defaults
        assert len(list(avro.datafile.DataFileReader(io.BytesIO(content), avro.io.DatumReader()))) == RECORDS


def test_generated_records_in_parquet(sink, bucket, seed, folder, parquet_readers):
    for schema, records, content in store_generated(sink, bucket, seed, {"format.class": "parquet"}):
        (folder / "object.parquet").write_bytes(content)
        for reader, rows in parquet_readers.read_by_all(str(folder / "object.parquet")).items():
            assert plain(rows) == plain([record.table for record in records]), (reader, schema)


def test_generated_records_in_json(sink, bucket, seed):
    for schema, records, content in store_generated(
        sink, bucket, seed, {"format.class": "json", "json.decimal.format": "NUMERIC"}
    ):
        rows = [
            json.loads(line, parse_float=decimal.Decimal, parse_constant=pytest.fail)
            for line in content.decode().split("\n")[:-1]
        ]
        assert rows == [record.json for record in records], schema


def test_avro_keeps_the_types_that_connect_lacks(sink, bucket):
    types = {name.replace("-", "_"): avro_long(name) for name in ("timestamp-nanos", "local-timestamp-nanos", "time-micros")}
    types["cost"] = {"type": "fixed", "name": "Cost", "size": 5, "logicalType": "decimal", "precision": 9, "scale": 2}
    types["id"] = types["masked"] = {"type": "string", "logicalType": "uuid"}
    value = dict.fromkeys(types, 1) | {"cost": decimal.Decimal("-1.50")} | dict.fromkeys(["id", "masked"], "0" * 32)
    mask = {"transforms": "m", "transforms.m.type": "MaskField$Value", "transforms.m.fields": "masked"}
    (content,) = stored(sink, bucket, 1, sink.produce_avro(avro_record("Row", **types), [value]), mask).values()
    reader = fastavro.reader(io.BytesIO(content))
    written = {
        f["name"]: (f["type"]["type"], f["type"].get("logicalType")) for f in json.loads(reader.metadata["avro.schema"])["fields"]
    }
    assert written == {name: (kind["type"], kind["logicalType"]) for name, kind in types.items()} | {"masked": ("string", None)}
    assert next(reader)["masked"] == ""


def test_a_union_of_types_that_are_equal_in_connect(sink, bucket):
    cost = {"type": "fixed", "size": 5, "logicalType": "decimal", "precision": 9, "scale": 2}
    either = [{**cost, "name": "Net"}, {**cost, "name": "Gross"}, {"type": "enum", "name": "Free", "symbols": ["YES"]}, "string"]
    values = [("Gross", decimal.Decimal("1.50")), ("Free", "YES"), ("string", "no")]
    converter = sink.produce_avro(avro_record("Row", cost=either), [{"cost": value} for value in values])
    (content,) = stored(sink, bucket, 3, converter).values()
    assert [row["cost"] for row in fastavro.reader(io.BytesIO(content))] == [value for _, value in values]


def test_avro_files_have_only_decimals_and_names_that_avro_allows(sink, bucket):
    """A NUMERIC without a scale has the scale 127, and Oracle has negative ones."""
    scales = {"wide": decimal_of(127), "round": decimal_of(-2, 5), "small": decimal_of(5, 2)}
    schema = struct(*(field(name, kind) for name, kind in scales.items()), name="long")
    sink.produce([enveloped(schema, dict.fromkeys(scales, "Dw=="))])
    (content,) = stored(sink, bucket, 1, {"value.converter.schemas.enable": "true"}).values()
    assert list(fastavro.reader(io.BytesIO(content))) == [
        {"wide": decimal.Decimal("15e-127"), "round": 1500, "small": decimal.Decimal("15e-5")}
    ]


@pytest.mark.parametrize("form", ["avro", "parquet"])
def test_values_that_readers_would_refuse_or_change_are_invalid(sink, bucket, form):
    cents = {"type": "bytes", "logicalType": "decimal", "precision": 2, "scale": 0}
    converter = sink.produce_avro(avro_record("Row", text="string", cents=cents, clock=avro_long("time-micros")), [])
    good = {"text": b"a", "cents": b"\x63", "clock": 0}
    values = [good | {"text": b"\xff"}, good | {"cents": b"\x64"}, good | {"clock": -1}, good | {"clock": 86_400_000_000}, good]
    unchecked = avro_record("Row", text="bytes", cents="bytes", clock="long")
    sink.produce([b"\0\0\0\0\1" + avro_bytes(unchecked, value) for value in values])
    sink.create(bucket.settings, converter, sink.DEAD_LETTERS, {"format.class": form, "flush.size": 1})
    sink.await_committed(5)
    assert sink.dead_offsets() == [0, 1, 2, 3] and len(bucket.names()) == 1


def test_a_field_in_microseconds_chooses_the_folder(sink, bucket):
    by_field = {"partitioner.class": "HourlyPartitioner", "timestamp.extractor": "RecordField", "timestamp.field": "at"}
    (name,) = stored(sink, bucket, 1, sink.produce_avro(MICROS, [MICROS_VALUE]), by_field)
    assert "year=2023/month=11/day=14/hour=22" in name


@pytest.mark.parametrize("is_renamed", [False, True])
def test_versions_come_from_the_registry(sink, bucket, is_renamed):
    """Producers alternate during a rollout. The value of a field with a new name must not be replaced by the default."""
    older, newer = avro_record("Row", id="int", x="int"), avro_record("Row", id="int", x="int", y=["null", "string"])
    newer["fields"][2]["default"] = None
    if is_renamed:
        newer["fields"][1] |= {"name": "z", "aliases": ["x"], "default": -1}
    for n in range(8):
        converter = sink.produce_avro(newer if n % 2 else older, [{"id": n, "x": n, "z": n, "y": "new"}])
    objects = stored(sink, bucket, 8, converter, {"schema.compatibility": "BACKWARD", "rotate.interval.ms": 1000})
    files = [list(fastavro.reader(io.BytesIO(content))) for content in objects.values()]
    assert [row.get("x", row.get("z")) for rows in files for row in rows] == list(range(8))
    assert [len(rows) for rows in files] == ([1] * 8 if is_renamed else [1, 7])


def test_strings_in_lists_and_maps_have_a_dictionary(sink, bucket, parquet_readers):
    """Without one, fastparquet reads them as null."""
    schema = avro_record("Row", tags={"type": "map", "values": "string"}, words={"type": "array", "items": "string"})
    converter = sink.produce_avro(schema, [{"tags": {"a": "b", "c": "d"}, "words": ["e"]}])
    (content,) = stored(sink, bucket, 1, converter, {"format.class": "parquet"}).values()
    group = parquet_readers.arrow.ParquetFile(io.BytesIO(content)).metadata.row_group(0)
    assert [group.column(n).has_dictionary_page for n in range(3)] == [True] * 3
