"""The S3 sink on real stores: names, formats, partitioners, and what the stores disagree on."""

import base64
import datetime
import decimal
import gzip
import hashlib
import io
import json
import random

import cramjam
import fastavro
import pytest

from lib.harness import assert_becomes, eventually
from lib.pipelines.sinks import avro_record, decimal_of, enveloped, field, lines_of, logical, struct
from lib.targets.object_stores import KEY, SECRET, SecureMinIO

pytestmark = [pytest.mark.object_stores, pytest.mark.clients("object-stores")]
ON_ALL = pytest.mark.parametrize("store", ["minio", "seaweedfs", "garage"], indirect=True)
JSON = {"format.class": "io.confluent.connect.s3.format.json.JsonFormat"}
WITH_SCHEMAS = {"value.converter.schemas.enable": "true"}


def await_objects(bucket, count):
    assert_becomes(lambda: len(bucket.names()), count, "the number of objects", 30)
    return bucket.objects()


def avro_records(content):
    return list(fastavro.reader(io.BytesIO(content)))


@ON_ALL
def test_names_are_those_of_the_peer_and_only_full_objects_appear(sink, bucket):
    sink.produce([{"n": n} for n in range(7)])
    sink.create(bucket.settings, JSON, {"connector.class": "S3Connector", "flush.size": 3, "s3.object.tagging": "true"})
    objects = await_objects(bucket, 2)
    assert objects == {
        "topics/t/partition=0/t+0+0000000000.json": b'{"n":0}\n{"n":1}\n{"n":2}\n',
        "topics/t/partition=0/t+0+0000000003.json": b'{"n":3}\n{"n":4}\n{"n":5}\n',
    }
    sink.await_activity("1 record waits", "(flush.size)")
    sink.await_committed(6)
    if type(bucket.store).__name__ == "Garage":
        assert "has no tags" in sink.log()
    else:
        assert bucket.tags(max(objects)) == {"startOffset": "3", "endOffset": "5", "recordCount": "3"}


@ON_ALL
def test_a_large_object_is_uploaded_in_parts(sink, bucket):
    values = [random.randbytes(500_000) for _ in range(24)]
    sink.produce(values[:-1])
    raw = {"format.class": "ByteArrayFormat", "value.converter": "ByteArrayConverter", "format.bytearray.separator": "\\t"}
    sink.create(bucket.settings, raw, {"flush.size": 24, "s3.part.size": 5 << 20})
    sink.await_activity("23 records wait")
    (abandoned,) = bucket.open_uploads()
    assert bucket.names() == []
    sink.kill_and_start()
    sink.produce(values[-1:])
    assert await_objects(bucket, 1) == {"topics/t/partition=0/t+0+0000000000.bin": b"\t".join([*values, b""])}
    assert_becomes(bucket.open_uploads, [], f"the upload {abandoned} of the killed task is aborted", 10)


def test_the_end_of_a_parquet_object_is_cut_into_equal_parts(sink, bucket):
    """Cloudflare's R2 rejects an upload whose parts differ in size, or whose last part is the largest."""
    converter = sink.produce_avro(avro_record("Row", data="bytes"), [{"data": random.randbytes(500_000)} for _ in range(120)])
    sink.create(bucket.settings, converter, {"format.class": "parquet", "flush.size": 120})
    sink.await_committed(120)
    ((name, content),) = bucket.objects().items()
    whole, rest = divmod(len(content), 25 << 20)
    sizes = [len(bucket.call("GET", name, {"partNumber": number + 1})) for number in range(whole + 1)]
    assert whole == 2 and sizes == [25 << 20, 25 << 20, rest]


@ON_ALL
def test_values_of_fields_cannot_make_names_that_a_store_refuses(sink, bucket):
    folders = {"a//b": "a%2F%2Fb", "x y+z=é&?#": "x y+z=é&?#", "../..": "..%2F..", "": "", None: "null", 7: "7", "1%": "1%25"}
    sink.produce([{"k": "x" * 300}, {"other": 1}, *({"k": value} for value in folders)])
    by_field = {"partitioner.class": "FieldPartitioner", "partition.field.name": "k", "topics.dir": "/a//b/"}
    sink.create(bucket.settings, JSON, by_field, sink.DEAD_LETTERS, {"flush.size": len(folders)})
    assert {name: lines_of(content) for name, content in await_objects(bucket, len(folders)).items()} == {
        f"a/b/t/k={folder}/t+0+{offset:010}.json": [{"k": value}] for offset, (value, folder) in enumerate(folders.items(), 2)
    }
    assert_becomes(sink.dead_offsets, [0, 1], "the dead letters")


def test_a_name_that_the_store_refuses_fails_the_task_and_skips_nothing(sink, bucket):
    sink.produce([{"n": 0}], topic="t" * 245)
    sink.create(bucket.settings, JSON, sink.DEAD_LETTERS, {"flush.size": 1, "topics": "t" * 245})
    assert "HTTP 400" in sink.await_failure()


def test_gzip_is_one_member(sink, bucket):
    values = [{"n": n, "text": random.randbytes(100).hex()} for n in range(4000)]
    sink.produce(values)
    sink.create(bucket.settings, JSON, {"flush.size": 4000, "s3.compression.type": "gzip"})
    content = await_objects(bucket, 1)["topics/t/partition=0/t+0+0000000000.json.gz"]
    assert lines_of(gzip.decompress(content)) == values
    assert lines_of(gzip.zlib.decompressobj(31).decompress(content)) == values


@pytest.mark.parametrize("how, price", [("BASE64", "/y4="), ("NUMERIC", -2.1)])
def test_decimals_in_json(sink, bucket, how, price):
    sink.produce([enveloped(struct(field("price", decimal_of(2))), {"price": "/y4="})])
    sink.create(bucket.settings, JSON, WITH_SCHEMAS, {"flush.size": 1, "json.decimal.format": how})
    assert [lines_of(content) for content in await_objects(bucket, 1).values()] == [[{"price": price}]]


@pytest.mark.parametrize("codec", ["null", "deflate", "snappy", "zstandard"])
def test_avro_container_files(sink, bucket, monkeypatch, codec):
    def zstd_block(file):  # fastavro wants another library for it
        return io.BytesIO(bytes(cramjam.zstd.decompress(fastavro.schemaless_reader(file, "bytes"))))

    monkeypatch.setitem(fastavro.read.BLOCK_READERS, "zstandard", zstd_block)
    schema = struct(
        field("n", "int16"),
        field("text", "string", optional=True),
        field("price", decimal_of(2)),
        field("day", logical("int32", "Date")),
        field("counts", {"type": "map", "keys": {"type": "int32"}, "values": {"type": "string"}}),
    )
    texts = [random.randbytes(5000).hex() if n % 3 else None for n in range(100)]
    rest = {"price": "/y4=", "day": 7305, "counts": [[1, "a"]]}
    sink.produce([enveloped(schema, {"n": n, "text": text, **rest}) for n, text in enumerate(texts)])
    sink.create(bucket.settings, WITH_SCHEMAS, {"format.class": "AvroFormat", "flush.size": 100, "avro.codec": codec})
    content = await_objects(bucket, 1)["topics/t/partition=0/t+0+0000000000.avro"]
    rest = {"price": decimal.Decimal("-2.10"), "day": datetime.date(1990, 1, 1), "counts": [{"key": 1, "value": "a"}]}
    assert fastavro.reader(io.BytesIO(content)).codec == codec
    assert avro_records(content) == [{"n": n, "text": text, **rest} for n, text in enumerate(texts)]


@pytest.mark.parametrize("name", ["shop.Address", "Address", None])
def test_a_type_that_is_used_twice_is_defined_once_in_an_avro_file(sink, bucket, name):
    address = {**struct(field("zip", "int32")), **({"name": name} if name else {})}
    counts = {"type": "map", "keys": {"type": "int32"}, "values": address}
    parts = {
        "billing": address,
        "shipping": {**address, "optional": True},
        "usual": {**address, "default": {"zip": 0}},
        "earlier": {"type": "array", "items": address},
        "namesake": {**address, "fields": [field("city", "string")]},
        "first": counts,
        "second": counts,
    }
    place = {"zip": 1}
    value = {"billing": place, "shipping": None, "usual": place, "earlier": [place], "namesake": {"city": "Bern"}}
    schema = struct(*({**part, "field": key} for key, part in parts.items()))
    sink.produce([enveloped(schema, {**value, "first": [[7, place]], "second": []})])
    sink.create(bucket.settings, WITH_SCHEMAS, {"format.class": "AvroFormat", "flush.size": 1})
    (content,) = await_objects(bucket, 1).values()
    assert avro_records(content) == [{**value, "first": [{"key": 7, "value": place}], "second": []}]


V1 = struct(field("n", "int32"), version=1)
V2 = struct(field("n", "int64"), field("color", "string", default="red"), version=2)


@pytest.mark.parametrize(
    "compatibility, expected",
    [
        ("NONE", [[{"n": 0}], [{"n": 1, "color": "blue"}], [{"n": 2}]]),
        ("BACKWARD", [[{"n": 0}], [{"n": 1, "color": "blue"}, {"n": 2, "color": "red"}]]),
    ],
)
def test_schema_changes(sink, bucket, compatibility, expected):
    sink.produce([enveloped(V1, {"n": 0}), enveloped(V2, {"n": 1, "color": "blue"}), enveloped(V1, {"n": 2})])
    settings = {"format.class": "avro", "flush.size": 99, "rotate.interval.ms": 700, "schema.compatibility": compatibility}
    sink.create(bucket.settings, WITH_SCHEMAS, settings)
    assert [avro_records(content) for content in await_objects(bucket, len(expected)).values()] == expected
    assert "(the schema has changed)" in sink.log()
    sink.await_activity("(no record for rotate.interval.ms)")


def test_tombstones_fail_or_are_ignored(sink, bucket):
    sink.produce([{"n": 0}, None, {"n": 2}])
    sink.create(bucket.settings, JSON, {"flush.size": 2})
    assert "behavior.on.null.values" in sink.await_failure()
    sink.create(bucket.settings, JSON, {"flush.size": 2, "behavior.on.null.values": "ignore"})
    assert list(await_objects(bucket, 1).values()) == [b'{"n":0}\n{"n":2}\n']


def test_keys_headers_and_written_tombstones(sink, bucket):
    sink.produce([{"n": 0}, None], keys=["a", "b"], headers=[("h", b"1"), ("h", None)])
    more = {"store.kafka.keys": "true", "keys.format.class": "json", "store.kafka.headers": "true"}
    sink.create(bucket.settings, JSON, more, {"flush.size": 2, "behavior.on.null.values": "write"})
    objects = await_objects(bucket, 5)
    for name in ("partition=0/t+0+0000000000", "tombstone/t+0+0000000001"):
        assert avro_records(objects.pop(f"topics/t/{name}.headers.avro")) == [[{"key": "h", "value": v} for v in ("1", None)]]
    assert objects == {
        "topics/t/partition=0/t+0+0000000000.json": b'{"n":0}\n',
        "topics/t/partition=0/t+0+0000000000.keys.json": b'"a"\n',
        "topics/t/tombstone/t+0+0000000001.keys.json": b'"b"\n',
    }


# London's clocks went forward at 01:00 UTC on 2026-03-29.
TIMES = ["2026-03-29T00:30:00Z", "2026-03-29T22:59:59.999Z", "2026-03-29T23:00:00Z", "2024-12-30T10:20:00Z"]
DAYS = ["year=2026/month=03/day=29", "year=2026/month=03/day=29", "year=2026/month=03/day=30", "year=2024/month=12/day=30"]


@pytest.mark.parametrize(
    "partitioner, folders",
    [
        ({"partitioner.class": "io.confluent.connect.storage.partitioner.DailyPartitioner"}, DAYS),
        (
            {"partitioner.class": "HourlyPartitioner", "timestamp.extractor": "RecordField", "timestamp.field": "at.time"},
            [f"{day}/hour={hour}" for day, hour in zip(DAYS, ["00", "23", "00", "10"])],
        ),
        (
            {"partitioner.class": "TimeBasedPartitioner", "path.format": "YYYY-MM-dd/HHmm/", "partition.duration.ms": 900_000},
            ["2026-03-29/0030", "2026-03-29/2345", "2026-03-30/0000", "2024-12-30/1015"],
        ),
    ],
)
def test_folders_by_local_time(sink, bucket, partitioner, folders):
    stamps = [round(datetime.datetime.fromisoformat(time).timestamp() * 1000) for time in TIMES]
    sink.produce([{"n": n, "at": {"time": time}} for n, time in enumerate(TIMES)], timestamps=stamps)
    usual = {"flush.size": 4, "timezone": "Europe/London", "locale": "en-GB", "timestamp.extractor": "Record"}
    sink.create(bucket.settings, JSON, usual, partitioner)
    objects = await_objects(bucket, len(set(folders)))
    found = {line["n"]: name.rpartition("/")[0] for name, content in objects.items() for line in lines_of(content)}
    assert found == {n: f"topics/t/{folder}" for n, folder in enumerate(folders)}


def test_rotation_by_the_time_of_the_records(sink, bucket):
    sink.produce([{"n": n} for n in range(5)], timestamps=[1000, 500, 61_000, 120_999, 121_000])
    sink.create(bucket.settings, JSON, {"flush.size": 99, "timestamp.extractor": "Record", "rotate.interval.ms": 60_000})
    assert [[line["n"] for line in lines_of(content)] for content in await_objects(bucket, 2).values()] == [[0, 1], [2, 3]]


def test_topics_with_one_new_name_keep_their_objects(sink, bucket):
    for topic in "ab":
        sink.produce([topic], topic=topic)
    route = {"transforms": "r", "transforms.r.type": "RegexRouter", "transforms.r.regex": ".*", "transforms.r.replacement": "all"}
    sink.create(bucket.settings, JSON, route, {"flush.size": 1, "topics": "a,b"})
    assert await_objects(bucket, 2) == {f"topics/all/partition=0/{t}+0+0000000000.json": b'"%s"\n' % t.encode() for t in "ab"}


@pytest.mark.settings("sink.buffer.max.bytes=2097152")
def test_the_memory_budget_ends_objects_early(sink, bucket):
    values = [{"k": n % 10, "n": n, "text": "x" * 20_000} for n in range(400)]
    sink.produce(values)
    sink.create(bucket.settings, JSON, {"partitioner.class": "Field", "partition.field.name": "k", "flush.size": 10**6})
    sink.await_activity("sink.buffer.max.bytes")
    assert eventually(lambda: sink.committed() >= 400 - 105, 20), "at most 2 MiB are left"
    stored = sorted((line for content in bucket.objects().values() for line in lines_of(content)), key=lambda line: line["n"])
    assert stored[:295] == values[:295]


def test_wrong_settings_are_refused_with_their_key(sink, bucket):
    for key, value, more in [
        ("s3.bucket.name", "missing", {}),
        ("s3.bucket.name", "a/b", {}),
        ("s3.region", "example.org/", {"store.url": ""}),
        ("store.url", "ftp://localhost", {}),
        ("format.class", "org.example.CsvFormat", {}),
        ("timezone", "/etc/localtime", {}),
        ("locale", "de-DE", {"partitioner.class": "TimeBased", "path.format": "MMMM", "partition.duration.ms": 1}),
        ("behavior.on.null.values", "write", {}),
        ("s3.ssl.truststore.location", "/etc/passwd", {}),
        ("s3.credentials.provider.class", "io.confluent.connect.s3.auth.AwsAssumeRoleCredentialsProvider", {}),
        ("s3.credentials.provider.class", "org.example.VaultProvider", {}),
    ]:
        assert key in sink.refusal(bucket.settings, JSON, {"flush.size": 1, key: value}, more)


@ON_ALL
def test_wrong_credentials_are_refused_at_once(sink, bucket):
    for key in ("aws.access.key.id", "aws.secret.access.key"):
        message = sink.refusal(bucket.settings, JSON, {"flush.size": 1, key: "wrong-" + key[4:10]})
        assert "HTTP 403" in message and "wrong-secret" not in message + sink.log()


def test_tls_a_bucket_in_the_host_name_and_encryption(sink):
    values = [random.randbytes(500_000) for _ in range(12)]
    sink.produce(values)
    key = random.randbytes(32)
    encoded, checksum = (base64.b64encode(raw).decode() for raw in (key, hashlib.md5(key).digest()))
    prefix = "x-amz-server-side-encryption-customer-"
    with SecureMinIO(sink.files) as store:
        bucket = store.new_bucket("secure")
        settings = {**bucket.settings, "format.class": "bytearray", "value.converter": "ByteArrayConverter", "flush.size": 12}
        assert "certificate" in sink.refusal(settings)
        settings |= {"store.url": f"https://localhost:{store.port}", "s3.path.style.access.enabled": "false"}
        settings |= {"s3.ssl.truststore.location": store.ca.certificate, "s3.part.size": 5 << 20, "s3.acl.canned": "private"}

        def create(name, encryption):
            sink.create(settings, encryption, {"topics.dir": name, "consumer.override.group.id": name})
            return f"/secure/{name}/t/partition=0/t+0+0000000000.bin"

        path = create("customer", {"s3.sse.customer.key": encoded})
        sink.await_committed(12, "customer")
        assert store.call("GET", path)[0] == 400
        headers = {f"{prefix}algorithm": "AES256", f"{prefix}key": encoded, f"{prefix}key-md5": checksum}
        assert store.call("GET", path, more=headers) == (200, b"\n".join([*values, b""]))
        path = create("kms", {"s3.ssea.name": "aws:kms", "s3.sse.kms.key.id": "own"})
        sink.await_committed(12, "kms")
        assert store.call("GET", path) == (200, b"\n".join([*values, b""]))
        parts = [file.read_bytes() for file in (store.folder / "data/secure").rglob("part.*")]
        assert parts and not any(values[0][:64] in part for part in parts)


def test_the_workers_credentials_go_only_to_its_own_store(sink, bucket):
    sink.kill_and_start(AWS_ACCESS_KEY_ID=KEY, AWS_SECRET_ACCESS_KEY=SECRET, AWS_ENDPOINT_URL=bucket.store.url)
    settings = {"connector.class": "S3SinkConnector", "s3.bucket.name": bucket.name, "flush.size": 1, **JSON}
    assert "aws.access.key.id" in sink.refusal(settings, {"store.url": bucket.store.url.replace("127.0.0.1", "localhost")})
    assert "aws.access.key.id" in sink.refusal(settings, {"s3.path.style.access.enabled": "false"})
    sink.produce([{"n": 0}])
    sink.create(settings)
    assert [json.loads(content) for content in await_objects(bucket, 1).values()] == [{"n": 0}]


def test_the_example_of_the_catalogue(sink, bucket):
    sink.produce([{"n": 0}])
    sink.create(sink.connect.example("S3SinkConnector"), bucket.settings, {"topics": "t"})
    sink.await_committed(1)
    assert [lines_of(data) for data in bucket.objects().values()] == [[{"n": 0}]]


def test_the_sink_for_google_on_minio(sink, bucket):
    own = {
        "gcs.hmac.access.id": bucket.settings["aws.access.key.id"],
        "gcs.hmac.secret": bucket.settings["aws.secret.access.key"],
    }
    own |= {"topics": "t", "store.url": bucket.store.url, "gcs.bucket.name": bucket.name, "flush.size": 2}
    settings = sink.connect.example("GcsSinkConnector") | own
    assert "at most one" in sink.refusal(settings, {"gcs.credentials.json": "{}"})
    assert "gcs.bucket.name: HTTP 404" in sink.refusal(settings, {"gcs.bucket.name": "missing"})
    sink.produce([{"n": n} for n in range(3)])
    sink.create(settings, {"gcs.compression.type": "gzip", "rotate.interval.ms": -1})
    sink.await_committed(2)
    sink.kill_and_start()
    sink.produce([{"n": 3}])
    sink.await_committed(4)
    assert {name: lines_of(gzip.decompress(data)) for name, data in bucket.objects().items()} == {
        f"topics/t/partition=0/t+0+{n:010}.json.gz": [{"n": n}, {"n": n + 1}] for n in (0, 2)
    }


def test_a_bucket_that_has_lost_its_newest_object_stops_the_sink(sink, bucket):
    sink.produce([{"n": 0}, {"n": 1}])
    sink.create(bucket.settings, JSON, {"flush.size": 1})
    objects = await_objects(bucket, 2)
    with sink.stopped():
        bucket.call("DELETE", max(objects))
    assert f"the object {max(objects)} is gone" in sink.await_lost_target()
    sink.set_offset(1)
    assert await_objects(bucket, 2) == objects
