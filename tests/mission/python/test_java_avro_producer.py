"""A Java KafkaProducer<String, Payment> writes ten Avro records, keyed by the payment's id

Open: Confluent's own serializer, which is not on Maven Central
"""

import json

from registry_clients import Program, Proxy
from services import millrace


def run(checks, node):
    java = Program("java", node)
    for n in range(10):
        java.write("transactions", "avsc", (f"id{n}", "1000.00"))
    printed = millrace(node, "consume", "transactions", "--avro", "--exit-at-end", "--json")[1]
    checks.equal("the topic has the payments", [(r["key"], r["value"]) for r in map(json.loads, printed.splitlines())],
                 [(f"id{n}", {"id": f"id{n}", "amount": 1000}) for n in range(10)])
    checks.equal("the REST proxy reads them", Proxy(node.rest).read("transactions", "avsc", 10), [(f"id{n}", 1000) for n in range(10)])
    checks.equal("the schema is registered once", node.registry.get("/subjects/transactions-value/versions"), (200, [1]))
