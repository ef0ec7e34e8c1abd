#!/usr/bin/env bash
# confluent-kafka's ProtobufSerializer writes a value of a google.type message, but its ProtobufDeserializer cannot read it if
# it has a registry client: it adds the fetched schema to a pool that already has these types. Uses the package's own mock
# registry. tests/e2e/ecosystem/test_zoo_registry.py therefore takes its messages from google.rpc.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder"
"$folder/bin/pip" install -q --no-compile --only-binary :all: 'confluent-kafka[protobuf]==2.16.1' protobuf==7.37.1 \
  googleapis-common-protos==1.76.0
"$folder/bin/python" - <<'PYTHON'
import confluent_kafka
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.type.money_pb2 import Money

registry = SchemaRegistryClient.new_client({"url": "mock://"})
context = SerializationContext("prices", MessageField.VALUE)
data = ProtobufSerializer(Money, registry)(Money(units=3), context)
try:
    seen = ProtobufDeserializer(Money, schema_registry_client=registry)(data, context)
except TypeError as error:
    seen = error
print(f"confluent-kafka {confluent_kafka.version()}\nexpected: units: 3\nseen: {seen}")
assert "duplicate symbol" in str(seen)
PYTHON
