"""S0-26: The registry stores, returns and compares Avro, Protobuf and JSON Schema; SQL converts between them, JSON and CSV"""

from lib.clients.registry_clients import SOURCE
from lib.services import millrace

# The schema type, and two replacements in the schema of a payment: a compatible and an incompatible one.
CHANGES = {
    "avsc": ("AVRO", ('"double"', '["null", "double"]'), ('"double"', '"string"')),
    "proto": ("PROTOBUF", ("= 2;", "= 2; string note = 3;"), ("double", "string")),
    "json": ("JSON", ('["id", "amount"]', '["id"]'), ('"number"', '"string"')),
}


def test_schema_formats(node):
    for form, (kind, good, bad) in CHANGES.items():
        text, versions = (SOURCE / f"payment.{form}").read_text(), f"/subjects/formats-{form}/versions"
        number = node.registry.post(versions, {"schemaType": kind, "schema": text})[1]["id"]
        stored = node.registry.get(f"/schemas/ids/{number}")[1]
        assert stored.get("schemaType", "AVRO") == kind and "amount" in stored["schema"], f"{kind} is returned: {stored}"
        for change, expected in ((bad, (False, 409)), (good, (True, 200))):
            body = {"schemaType": kind, "schema": text.replace(*change)}
            verdict = node.registry.post(f"/compatibility{versions}/latest", body)[1]["is_compatible"]
            assert (verdict, node.registry.post(versions, body)[0]) == expected, f"{kind}: {change[0]} becomes {change[1]}"
        assert node.registry.get(versions) == (200, [1, 2]), f"{kind} has two versions"

    line, source = '"p,1",9.5\n', "csv"
    millrace(node, "produce", source, given=line)
    node.sql.run("CREATE STREAM csv (id VARCHAR, amount DOUBLE) WITH (KAFKA_TOPIC='csv', VALUE_FORMAT='DELIMITED');")
    for form in ("AVRO", "PROTOBUF", "JSON_SR", "JSON", "DELIMITED"):
        node.sql.run(f"CREATE STREAM AS_{form} WITH (VALUE_FORMAT='{form}') AS SELECT * FROM {source};")
        source = f"AS_{form}"
    assert millrace(node, "consume", source, "-n", 1) == (0, line), "a CSV line passes through all formats"
