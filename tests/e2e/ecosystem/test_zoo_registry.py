"""Each registry client of the zoo writes a record in each format, and reads those of all others. Then confluent-kafka's client
manages the registry. Writes the section "Schema registry" for `tests/zoo/run --write-docs`.
"""

import json
import re

import confluent_kafka
import pytest
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, SchemaRegistryError
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.rpc.error_details_pb2 import BadRequest, RetryInfo

from lib.clients.registry_clients import FORMATS, PROGRAMS, SOURCE, CommandLine, Program, Proxy
from lib.harness import assert_becomes, batch
from lib.services import millrace
from lib.zoo import REGISTRY

PREFIX_ONLY = ("kafkajs", "franz-go", "java")
NPM = json.loads((SOURCE / "package.json").read_text())["dependencies"]
LEGEND = f"""## Schema registry

Each writer registers the schema and writes a record. Each reader fetches the schema and must find the same values
(`tests/e2e/ecosystem/test_zoo_registry.py`). A cell lists the formats that work: **A**vro, **P**rotobuf, **J**SON Schema.

- python: confluent-kafka {confluent_kafka.version()}. As python-header it puts the schema's GUID into a record header, where
  {", ".join(PREFIX_ONLY)} do not look for it.
- confluent-js: @confluentinc/schemaregistry {NPM["@confluentinc/schemaregistry"]}.
- kafkajs: @kafkajs/confluent-schema-registry {NPM["@kafkajs/confluent-schema-registry"]}. It writes Protobuf without the message
  indexes of the wire format, so only it can read these records. The registry has no part in that.
- franz-go: its package sr {re.search(r"pkg/sr v(.+)", (SOURCE / "../go/go.mod").read_text())[1]}.
- java: kafka-clients and Apache Avro with a small serializer of the tests. Confluent's Java serializers are not on Maven Central
  and are **not tested**.
- .NET is **not tested**.
- millrace: `millrace produce` and `consume`. rest: the REST proxy.
"""


def exchange(node, clients, writers, topic, form, cells):
    assert millrace(node, "topic", "create", topic)[0] == 0
    payments = {name: (f"{name}-€", n + 0.25) for n, name in enumerate(writers)}
    for name, payment in payments.items():
        clients[name].write(topic, form, payment)
    for reader, client in clients.items():
        for writer, found in zip(payments, client.read(topic, form, len(payments)), strict=True):
            if writer != "python-header" or reader not in PREFIX_ONLY:
                assert found == payments[writer], f"{FORMATS[form]}: {writer} to {reader}"
                cells[writer][reader].append(FORMATS[form][0])
    versions = f"/subjects/{topic}-value/versions"
    first, *later = (node.registry.get(f"{versions}/{number}")[1]["schema"] for number in node.registry.get(versions)[1])
    # Some clients send a Protobuf descriptor that spells out each json_name. Confluent's text keeps them, so it is another version.
    spelled_out = re.sub(r"(\w+) = (\d+);", r'\1 = \2 [json_name = "\1"];', first)
    assert later == ([spelled_out] if topic == "proto" else []), f"{FORMATS[form]}: all have registered the same schema"


def test_messages_with_imports(node):
    """Generated messages that import other files, and that are nested in another message."""
    for topic, message, shown in (
        ("times", RetryInfo(retry_delay={"seconds": 60}), {"retryDelay": "60s"}),
        ("nested", BadRequest.FieldViolation(field="x"), {"field": "x"}),
    ):
        context = SerializationContext(topic, MessageField.VALUE)
        writing, reading = (SchemaRegistryClient({"url": node.registry.url}) for _ in range(2))
        data = ProtobufSerializer(type(message), writing, {"skip.known.types": False})(message, context)
        assert ProtobufDeserializer(type(message), schema_registry_client=reading)(data, context) == message, (
            f"{topic}: python reads"
        )
        millrace(node, "topic", "create", topic)
        with node.connect() as c:
            assert_becomes(lambda: c.produce(topic, batch([data]))[0], 0, f"{topic}: stored")
        printed = millrace(node, "consume", topic, "--protobuf", "-n", 1)[1]
        assert shown.items() <= json.loads(printed).items(), f"{topic}: millrace reads: {printed}"


def management(client):
    def refusal(call, *arguments):
        try:
            return call(*arguments)
        except SchemaRegistryError as error:
            return error.http_status_code, error.error_code

    def order(*more):
        return Schema(
            json.dumps({"type": "record", "name": "Order", "fields": [{"name": "paid", "type": "zoo.Payment"}, *more]}),
            "AVRO",
            [SchemaReference("zoo.Payment", "avsc-value", 1)],
        )

    first, breaking = client.register_schema("order", order()), order({"name": "n", "type": "int"})
    client.clear_caches()
    assert client.lookup_schema("order", order()).schema_id == first, "lookup_schema"
    assert client.get_latest_version("order").schema.references == order().references, "get_latest_version"
    assert client.get_referenced_by("avsc-value", 1) == [first], "get_referenced_by"
    assert client.get_subjects_by_schema_id(first) == ["order"], "get_subjects_by_schema_id"
    assert sorted(client.get_schema_types()) == ["AVRO", "JSON", "PROTOBUF"], "get_schema_types"
    assert [client.test_compatibility("order", s) for s in (order(), breaking)] == [True, False], "test_compatibility"
    assert refusal(client.register_schema, "order", breaking)[0] == 409, "an incompatible schema"
    assert refusal(client.delete_subject, "avsc-value") == (422, 42206), "a referenced schema stays"
    client.set_compatibility("order", "FORWARD")
    assert [client.get_compatibility("order"), client.get_compatibility()] == ["FORWARD", "BACKWARD"], "get_compatibility"
    client.register_schema("order", breaking)
    assert client.get_versions("order") == [1, 2], "get_versions"
    client.update_mode("order", "READONLY")
    assert refusal(client.delete_version, "order", 2) == (422, 42205), "update_mode"
    client.delete_mode("order")
    assert client.delete_version("order", 2) == 2, "delete_version"
    assert client.delete_subject("order") == [1], "delete_subject"
    assert ["order" in client.get_subjects(deleted=deleted) for deleted in (False, True)] == [False, True], "get_subjects"
    assert refusal(client.get_schema, 9999) == (404, 40403), "an unknown id"


@pytest.mark.zoo
@pytest.mark.clients("registry")
def test_every_client_reads_every_other(node):
    clients = {**{name: Program(name, node) for name in PROGRAMS}, "millrace": CommandLine(node), "rest": Proxy(node.rest)}
    cells = {writer: {reader: [] for reader in clients} for writer in clients}
    for form in FORMATS:
        able = {n: c for n, c in clients.items() if n != "java" or form == "avsc"}
        exchange(node, able, [n for n in able if (n, form) != ("kafkajs", "proto")], form, form, cells)

    # Kafkajs writes Protobuf.
    exchange(node, {"kafkajs": clients["kafkajs"]}, ["kafkajs"], "unindexed", "proto", cells)
    with node.connect() as c:
        assert c.read_values("unindexed")[0][1][5:14] == b"\x0a\x0bkafkajs", "its first field directly follows the id"
    management(SchemaRegistryClient({"url": node.registry.url}))
    assert node.stop() == 0, "the node stops"
    rows = [
        ["writer \\ reader", *clients],
        ["---"] * (len(clients) + 1),
        *([writer, *(" ".join(sorted(cell, key="APJ".find)) or "n/a" for cell in row.values())] for writer, row in cells.items()),
    ]
    REGISTRY.write_text("\n".join([LEGEND, *(f"| {' | '.join(row)} |" for row in rows)]))
