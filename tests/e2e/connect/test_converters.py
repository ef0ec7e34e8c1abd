"""The converters for Avro, Protobuf and JSON Schema beside confluent-kafka's serializers, on one real registry.

A record that is read by a converter and written by it again passes through Connect's types. No built-in connector goes
from a topic to a topic, so these tests call the converters through the probe of tests/differential/connect.
"""

import base64
import datetime
import decimal
import json
import subprocess

import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory, text_format, timestamp_pb2

from lib.pipelines.connect import consume, produce
from lib.programs import RELEASE
from lib.targets.databases import Sqlite

VALUE = SerializationContext("t", MessageField.VALUE)
THEIRS = SerializationContext("theirs", MessageField.VALUE)
WHEN = datetime.datetime(2024, 2, 29, 12, 30, 1, 5000, datetime.UTC)
AVRO = """{"type": "record", "name": "Order", "namespace": "shop", "fields": [
  {"name": "id", "type": "long"}, {"name": "note", "type": ["null", "string"], "default": null},
  {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}},
  {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
  {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}},
  {"name": "either", "type": ["null", "int", "string"]},
  {"name": "lines", "type": {"type": "map", "values": {"type": "array", "items": "double"}}}]}"""
ORDER = {"id": 7, "note": None, "price": decimal.Decimal("-12345678901234567890123.45"), "at": WHEN, "state": "PAID"}
ORDER |= {"either": "é", "lines": {"a": [1.5, 2.0]}}
PROTO = """name: "order.proto" package: "shop" syntax: "proto3" dependency: "google/protobuf/timestamp.proto"
  message_type { name: "Unused" }
  message_type { name: "Order" oneof_decl { name: "pay" }
    field { name: "id" number: 3 type: TYPE_INT64 } field { name: "tags" number: 5 type: TYPE_STRING label: LABEL_REPEATED }
    field { name: "at" number: 6 type_name: ".google.protobuf.Timestamp" }
    field { name: "card" number: 8 type: TYPE_STRING oneof_index: 0 } field { name: "cash" number: 9 type: TYPE_DOUBLE oneof_index: 0 }
    field { name: "state" number: 10 type_name: "State" }
    enum_type { name: "State" value { name: "NEW" number: 0 } value { name: "PAID" number: 4 } } }"""
JSON = """{"title": "Order", "type": "object", "required": ["id"], "properties": {"id": {"type": "integer"}, "note": {"type": "string"},
  "either": {"oneOf": [{"type": "boolean"}, {"type": "string"}]}, "lines": {"type": "array", "items": {"type": "number"}}}}"""


def probe(registry, converter, action, given, **settings):
    """See tests/differential/connect/Notation.java. Bytes are passed and returned as such."""
    settings = {"schema.registry.url": registry} | {key.replace("_", "."): value for key, value in settings.items()}
    given = "b:" + base64.b64encode(given).decode() if action == "read" else given
    request = json.dumps([action, converter, settings, given])
    answer = json.loads(subprocess.check_output([RELEASE / "millrace-connect-probe"], input=request, text=True, timeout=60))
    return base64.b64decode(answer[2:]) if isinstance(answer, str) else answer


def through(registry, converter, data, **settings):
    datum = probe(registry, converter, "read", data)
    assert isinstance(datum, list), datum
    return probe(registry, converter, "write", datum, **settings)


def order_class():
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    pool.AddSerializedFile(text_format.Parse(PROTO, descriptor_pb2.FileDescriptorProto()).SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


@pytest.mark.builds("millrace-connect-probe")
def test_each_reads_the_records_of_the_other(platform):
    url = platform.registry.url
    client = SchemaRegistryClient({"url": url})
    client.set_compatibility(level="NONE")

    data = AvroSerializer(client, AVRO)(ORDER, THEIRS)
    assert AvroDeserializer(client)(through(url, "AvroConverter", data), VALUE) == ORDER

    data = through(url, "AvroConverter", data, enhanced_avro_schema_support="true")
    assert AvroDeserializer(client)(data, VALUE) == ORDER
    assert '"symbols":["NEW","PAID"]' in client.get_latest_version("t-value").schema.schema_str

    order = json_format.ParseDict(
        {"id": 7, "tags": ["a", ""], "at": "1969-12-31T23:59:59.250Z", "cash": 0, "state": "PAID"}, order_class()()
    )
    data = ProtobufSerializer(type(order), client)(order, THEIRS)
    assert ProtobufDeserializer(type(order))(through(url, "ProtobufConverter", data), VALUE) == order

    document = {"id": 7, "either": "x", "lines": [0.5]}
    data = JSONSerializer(JSON, client)(document, THEIRS)
    assert JSONDeserializer(None, schema_registry_client=client)(through(url, "JsonSchemaConverter", data), VALUE) == document | {
        "note": None
    }
    assert "this converter is for AVRO" in probe(url, "AvroConverter", "read", data)["failed"]
    assert "not found" in probe(url, "AvroConverter", "read", b"\0\0\0\x10\0\x02")["failed"]

    # The schema to write with, and its subject.
    data = AvroSerializer(client, AVRO)(ORDER, THEIRS)
    through(
        url, "AvroConverter", data, value_subject_name_strategy="io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
    )
    assert "t-shop.Order" in client.get_subjects()
    assert (
        through(url, "AvroConverter", data, auto_register_schemas="false", use_schema_id=str(int.from_bytes(data[1:5], "big")))
        == data
    )
    assert "not found" in through(url, "AvroConverter", data, auto_register_schemas="false", connect_meta_data="false")["refused"]
    wider = json.loads(AVRO)
    wider["fields"] = [{"name": "count", "type": "int", "default": 3}, *reversed(wider["fields"])]
    latest = {"auto_register_schemas": "false", "use_latest_version": "true"}
    client.register_schema("t-value", Schema(json.dumps(wider)))
    assert AvroDeserializer(client)(through(url, "AvroConverter", data, **latest), VALUE) == ORDER | {"count": 3}
    del wider["fields"][-1]
    client.register_schema("t-value", Schema(json.dumps(wider)))
    assert "has no field id" in through(url, "AvroConverter", data, **latest)["failed"]


def test_protobuf_keeps_a_null(platform, folder):
    (db := Sqlite(folder / "shop.db")).run(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, n int); INSERT INTO t VALUES (1, NULL), (2, 0)"
    )
    protobuf = {"value.converter": "ProtobufConverter"}
    source = {"connector.class": "JdbcSource", "table.whitelist": "t", **db.login(), **protobuf}
    platform.worker.create("in", source)
    platform.worker.create("out", {"connector.class": "FileStreamSink", "file": "out.txt", "topics": "t", **protobuf})
    platform.worker.wait("out", lambda: platform.worker.committed("out") >= 2)
    assert (folder / "out.txt").read_text().split()[:2] == ["Struct{id=1}", "Struct{id=2,n=0}"]
    platform.worker.create("unmarked", source | {"topic.prefix": "u", "value.converter.optional.for.nullables": "false"})
    platform.worker.await_task("unmarked", "FAILED", "null")


@pytest.mark.builds("millrace-connect-probe")
def test_the_bytes_decide_between_nested_messages_beside_a_map(platform):
    text = 'syntax = "proto3"; message M { map<string, string> m = 1; message A { string a = 1; } message B { int32 b = 2; } }'
    registered = platform.registry.post("/subjects/m/versions", {"schemaType": "PROTOBUF", "schema": text})[1]
    tag = b"\0" + registered["id"].to_bytes(4) + b"\4\0\2"  # [0, 1] is A for protoc, and B for Java
    assert "a text" in str(probe(platform.registry.url, "ProtobufConverter", "read", tag + b"\x0a\6a text"))
    assert "123" in str(probe(platform.registry.url, "ProtobufConverter", "read", tag + b"\x10\x7b"))


@pytest.mark.builds("millrace-connect-probe")
def test_protobuf_drops_no_digit_of_a_time(platform):
    url, order = platform.registry.url, order_class()(id=1)
    order.at.FromMicroseconds(1_700_000_000_123_456)
    data = ProtobufSerializer(type(order), SchemaRegistryClient({"url": url}))(order, THEIRS)
    assert "time.precision.mode" in str(probe(url, "ProtobufConverter", "read", data))
    assert "1700000000123456" in str(probe(url, "ProtobufConverter", "read", data, time_precision_mode="microseconds"))
    cut = str(probe(url, "ProtobufConverter", "read", data, time_precision_mode="truncate"))
    assert "1700000000123" in cut and "1700000000123456" not in cut

    order.at.FromNanoseconds(1_700_000_000_123_000_789)
    data = ProtobufSerializer(type(order), SchemaRegistryClient({"url": url}))(order, THEIRS)
    for mode in "connect", "microseconds":
        assert "nanoseconds" in str(probe(url, "ProtobufConverter", "read", data, time_precision_mode=mode))
    assert "1700000000123000" in str(
        probe(url, "ProtobufConverter", "read", data, time_precision_mode="truncate_to_microseconds")
    )


def test_avro_in_a_worker(platform, folder):
    connect, client = platform.worker, SchemaRegistryClient({"url": platform.registry.url})
    (folder / "in.txt").write_text("one\n")
    avro = {"key.converter": "StringConverter", "value.converter": "io.confluent.connect.avro.AvroConverter"}
    hoist = {
        "transforms": "h",
        "transforms.h.type": "org.apache.kafka.connect.transforms.HoistField$Value",
        "transforms.h.field": "line",
    }
    connect.create("in", {"connector.class": "FileStreamSource", "file": str(folder / "in.txt"), "topic": "t"} | avro | hoist)
    messages = connect.wait("in", lambda: consume(platform.bootstrap, "t"))
    assert AvroDeserializer(client)(messages[0].value(), VALUE) == {"line": "one"}

    # The second record names its schema in a header.
    context = SerializationContext("theirs", MessageField.VALUE, [])
    serializer = AvroSerializer(
        client, AVRO.replace('"id"', '"line"'), conf={"schema.id.serializer": header_schema_id_serializer}
    )
    produce(platform.bootstrap, "t", [{"value": serializer(ORDER | {"line": 2}, context), "headers": context.headers}])
    out = folder / "out.txt"
    sink = {"connector.class": "FileStreamSink", "file": str(out), "topics": "t", "errors.tolerance": "all"} | avro
    sink |= hoist | {"transforms.h.type": "org.apache.kafka.connect.transforms.ExtractField$Value"}

    # A registry that is away makes no record bad, although bad records would be skipped.
    connect.create("out", sink | {"value.converter.schema.registry.url": "http://127.0.0.1:1"})
    connect.await_task("out", says="the schema registry is not available")
    connect.create("out", sink)
    connect.await_committed("out", 2)
    assert sorted(out.read_text().split()) == ["2", "one"]


def test_protobuf_keeps_a_null_array_and_a_null_map(platform, folder):
    rows = [{"tags": None, "sizes": {}}, {"tags": [], "sizes": None}, {"tags": ["a"], "sizes": {"s": 1}}]
    (folder / "in").mkdir()
    (folder / "in/rows.json").write_text("".join(json.dumps(row) + "\n" for row in rows))
    text = {"type": "STRING"}
    tags, sizes = {"type": "ARRAY", "valueSchema": text}, {"type": "MAP", "keySchema": text, "valueSchema": {"type": "INT32"}}
    schema = {"type": "STRUCT", "fieldSchemas": {"tags": tags | {"isOptional": True}, "sizes": sizes | {"isOptional": True}}}
    source = {
        "connector.class": "SpoolDirJsonSourceConnector",
        "topic": "t",
        "input.path": f"{folder}/in",
        "cleanup.policy": "DELETE",
    }
    source |= {"input.file.pattern": ".*json", "value.schema": json.dumps(schema), "file.minimum.age.ms": "1"}
    protobuf = {"value.converter": "ProtobufConverter"}
    platform.worker.create("in", source | protobuf)
    platform.worker.create("out", {"connector.class": "FileStreamSink", "file": "out.txt", "topics": "t", **protobuf})
    platform.worker.wait("out", lambda: platform.worker.committed("out") >= 3)
    assert (folder / "out.txt").read_text().split() == ["Struct{sizes={}}", "Struct{tags=[]}", "Struct{tags=[a],sizes={s=1}}"]
