"""The Parquet files of the S3 sink, read by pyarrow, DuckDB and polars."""

import base64
import datetime
import decimal
import math
import random

import pytest

from lib.harness import assert_becomes
from lib.pipelines.sinks import decimal_of, enveloped, field, logical, struct

pytestmark = [pytest.mark.object_stores, pytest.mark.clients("object-stores", "parquet-readers")]
PARQUET = {"format.class": "io.confluent.connect.s3.format.parquet.ParquetFormat", "value.converter.schemas.enable": "true"}
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
EXACT = decimal.Context(prec=100)


@pytest.fixture
def readers(parquet_readers):
    return parquet_readers


def stored_file(sink, bucket, folder, schema, payloads, settings=None, invalid=0):
    sink.produce([enveloped(schema, payload) for payload in payloads])
    sink.create(bucket.settings, PARQUET, {"flush.size": len(payloads) - invalid}, settings or {})
    assert_becomes(lambda: len(bucket.names()), 1, "the object is stored")
    (name,) = bucket.names()
    path = folder / name.rpartition("/")[2]
    path.write_bytes(bucket.read(name))
    return str(path)


def unscaled(number):
    return base64.b64encode(number.to_bytes(number.bit_length() // 8 + 1, "big", signed=True)).decode()


# A generator is (schema, a function that gives a value as the JSON converter reads it and as the readers should return it).
def plain(kind, make):
    return {"type": kind}, lambda: (value := make(), value)


def integers(bits):
    return plain(f"int{bits}", lambda: random.choice([-(2 ** (bits - 1)), 2 ** (bits - 1) - 1, random.randint(-99, 99)]))


def decimals(scale, precision):
    def make():
        most = 10 ** min(precision or 38, 38) - 1
        number = random.choice([most, -most, 0, -1, random.randint(-most, most)])
        return unscaled(number), decimal.Decimal(number).scaleb(-scale, EXACT)

    return decimal_of(scale, precision), make


def times(kind, name, least, most, convert):
    return logical(kind, name), lambda: (number := random.randint(least, most), convert(number))


def optional(generator):
    return {**generator[0], "optional": True}, lambda: (None, None) if random.random() < 0.3 else generator[1]()


def arrays(generator):
    def make():
        items = [generator[1]() for _ in range(random.randrange(4))]
        return [sent for sent, _ in items], [read for _, read in items]

    return {"type": "array", "items": generator[0]}, make


def members(names, generator_of):
    items = {name: generator_of(name)[1]() for name in names}
    return {name: sent for name, (sent, _) in items.items()}, {name: read for name, (_, read) in items.items()}


def maps(generator):
    schema = {"type": "map", "keys": {"type": "string"}, "values": generator[0]}
    return schema, lambda: members(random.sample("abcde", random.randrange(3)), lambda _: generator)


def structs(**generators):
    return struct(*(field(name, schema) for name, (schema, _) in generators.items())), lambda: members(generators, generators.get)


TEXT = plain("string", lambda: "".join(random.choices("abé€", k=random.randrange(9))))
BOOLEAN = plain("boolean", lambda: random.random() < 0.5)
SCALARS = {
    **{f"int{bits}": integers(bits) for bits in (8, 16, 32, 64)},
    **{f"decimal{precision}": decimals(2, precision) for precision in (None, 9, 10, 18, 19, 38, 64)},
    "boolean": BOOLEAN,
    "float": plain("float", lambda: random.randint(-99, 99) / 4),
    "double": plain("double", lambda: random.uniform(-1e9, 1e9)),
    "text": TEXT,
    "bytes": ({"type": "bytes"}, lambda: (base64.b64encode(raw := random.randbytes(3)).decode(), raw)),
    "date": times("int32", "Date", -9999, 99999, lambda days: EPOCH.date() + datetime.timedelta(days)),
    "time": times("int32", "Time", 0, 86_399_999, lambda ms: (EPOCH + datetime.timedelta(milliseconds=ms)).time()),
    "timestamp": times("int64", "Timestamp", -(10**12), 10**13, lambda ms: EPOCH + datetime.timedelta(milliseconds=ms)),
}
ROW = structs(
    **{name: optional(generator) if n % 2 else generator for n, (name, generator) in enumerate(SCALARS.items())},
    lists=optional(arrays(optional(arrays(optional(integers(32)))))),
    items=arrays(structs(price=decimals(3, 30), tags=optional(maps(arrays(TEXT))), sold=optional(BOOLEAN))),
    deep=optional(structs(a=optional(structs(b=optional(TEXT), c=maps(optional(structs(d=decimals(0, 5)))))))),
)


def same_form(value):
    """pyarrow has a map as pairs, and polars 1 as structs."""
    if isinstance(value, list) and value and isinstance(value[0], tuple):
        value = dict(value)
    if isinstance(value, dict):
        return {key: same_form(item) for key, item in value.items()} or []
    return [same_form(item) for item in value] if isinstance(value, list) else value


@pytest.mark.parametrize(
    "codec, infix", [("none", ""), ("snappy", ".snappy"), ("gzip", ".gz"), ("zstd", ".zstd"), ("lz4", ".lz4")]
)
def test_all_types_in_all_readers(sink, bucket, folder, readers, seed, codec, infix):
    sent, expected = zip(*(ROW[1]() for _ in range(300)))
    path = stored_file(sink, bucket, folder, ROW[0], sent, {"parquet.codec": codec, "parquet.row.group.bytes": 30_000})
    assert path.endswith(f"t+0+0000000000{infix}.parquet")
    for reader, rows in readers.read_by_all(path).items():
        assert len(rows) == len(expected), reader
        for row, wanted in zip(rows, expected):
            assert same_form(row) == same_form(wanted), reader

    file = readers.arrow.ParquetFile(path)
    assert file.num_row_groups > 2
    assert str(file.schema_arrow.field("decimal64").type) == "decimal128(38, 2)"
    assert str(file.schema_arrow.field("int8").type) == "int8"
    for group in range(file.num_row_groups):
        table = file.read_row_group(group)
        for column, name in enumerate(SCALARS):
            present = table[name].drop_null().to_pylist()
            found = file.metadata.row_group(group).column(column).statistics
            assert found.null_count == len(table) - len(present), name
            assert not present or (found.min, found.max) == (min(present), max(present)), name


def test_many_pages_and_filters_that_use_the_statistics(sink, bucket, folder, readers):
    schema = struct(field("n", "int32"), field("text", "string"), field("flags", arrays(optional(BOOLEAN))[0]))
    rows = [{"n": n, "text": f"{n:04}" * 500, "flags": [True, None, n % 3 == 0] * (n % 400)} for n in range(700)]
    path = stored_file(sink, bucket, folder, schema, rows)
    assert readers.arrow.ParquetFile(path).num_row_groups == 1
    for reader, found in readers.read_by_all(path).items():
        assert found == rows, reader
    # The largest text is too long for the statistics. A part of it would be too low a bound.
    last = rows[-1]["text"]
    assert readers.duckdb.sql(f"select n from '{path}' where text = '{last}'").fetchall() == [(699,)]
    assert readers.polars.scan_parquet(path).filter(readers.polars.col("text") == last).collect()["n"].to_list() == [699]


def test_nan_is_not_hidden_by_statistics(sink, bucket, folder, readers):
    path = stored_file(sink, bucket, folder, {"type": "double"}, [1.0, "NaN", 2.0])
    (found,) = readers.duckdb.sql(f"select value from '{path}' where value > 5").fetchall()
    assert math.isnan(found[0])


def test_a_row_that_does_not_fit_leaves_no_trace_in_the_columns(sink, bucket, folder, readers):
    schema = struct(field("partition", "int32"), field("amounts", arrays(decimals(0, None))[0]))
    rows = [{"partition": n, "amounts": [unscaled(n), unscaled(10**38 if n == 1 else n)]} for n in range(3)]
    path = stored_file(sink, bucket, folder, schema, rows, sink.DEAD_LETTERS, invalid=1)
    assert readers.arrow.read_table(path).to_pylist() == [{"partition": n, "amounts": [n, n]} for n in (0, 2)]
    assert_becomes(sink.dead_offsets, [1], "the dead letters")
    assert "the field partition has the name of a folder" in sink.log()
