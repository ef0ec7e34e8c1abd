"""A registry program (see ../README.md) for confluent-kafka. The first argument says where it puts ids: prefix or header."""

import pathlib
import sys

from confluent_kafka import Consumer, Producer, TopicPartition, schema_registry
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from payment_pb2 import Payment

place, bootstrap, url = sys.argv[1:]
# Writers and readers have their own clients, so that no schema comes from a cache.
writing, reading = (schema_registry.SchemaRegistryClient({"url": url}) for _ in range(2))
conf = {"schema.id.serializer": getattr(schema_registry, f"{place}_schema_id_serializer")}
SERIALIZERS = {
    "avsc": AvroSerializer(writing, pathlib.Path("payment.avsc").read_text(), conf=conf),
    "json": JSONSerializer(pathlib.Path("payment.json").read_text(), writing, conf=conf),
    "proto": ProtobufSerializer(Payment, writing, conf),
}
DESERIALIZERS = {
    "avsc": AvroDeserializer(reading),
    "json": JSONDeserializer(None, schema_registry_client=reading),
    "proto": ProtobufDeserializer(Payment, schema_registry_client=reading),
}


def write(topic, form, key, amount):
    context = SerializationContext(topic, MessageField.VALUE, {})
    value = SERIALIZERS[form]((Payment if form == "proto" else dict)(id=key, amount=float(amount)), context)
    producer = Producer({"bootstrap.servers": bootstrap})
    producer.produce(topic, value, key, headers=context.headers, on_delivery=lambda error, _: print(error or "ok"))
    producer.flush()


def read(topic, form, count):
    consumer = Consumer(
        {"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 10}
    )
    consumer.assign([TopicPartition(topic, 0, 0)])
    for message in consumer.consume(int(count)):
        try:
            value = DESERIALIZERS[form](message.value(), SerializationContext(topic, MessageField.VALUE, message.headers()))
            print(*((value.id, value.amount) if form == "proto" else (value["id"], value["amount"])))
        except Exception as error:  # judged by the caller
            print("error", repr(error))
    consumer.close()


for line in sys.stdin:
    verb, *words = line.split()
    {"write": write, "read": read}[verb](*words)
    sys.stdout.flush()
