"""S0-05: A Java KafkaProducer<String, Payment> writes ten Avro records, keyed by the payment's id

Open: Confluent's own serializer, which is not on Maven Central
"""

import json

import pytest

from lib.clients.registry_clients import Program, Proxy
from lib.services import millrace


@pytest.mark.zoo
@pytest.mark.clients("registry")
def test_java_avro_producer(node):
    java = Program("java", node)
    for n in range(10):
        java.write("transactions", "avsc", (f"id{n}", "1000.00"))
    printed = millrace(node, "consume", "transactions", "--avro", "--exit-at-end", "--json")[1]
    assert [(r["key"], r["value"]) for r in map(json.loads, printed.splitlines())] == [
        (f"id{n}", {"id": f"id{n}", "amount": 1000}) for n in range(10)
    ], "the topic has the payments"
    assert Proxy(node.rest).read("transactions", "avsc", 10) == [(f"id{n}", 1000) for n in range(10)], "the REST proxy reads them"
    assert node.registry.get("/subjects/transactions-value/versions") == (200, [1]), "the schema is registered once"
