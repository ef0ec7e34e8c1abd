"""Schema ids in records, and schemas as the registry stores them."""

import json

from lib.harness import i32

VALUES, STRATEGY = "confluent.value.schema.validation", "confluent.value.subject.name.strategy"


def avro(doc=""):
    return json.dumps({"type": "record", "name": "shop.Order", "doc": doc, "fields": [{"name": "n", "type": "int"}]})


def tag(schema_id):
    return b"\0" + i32(schema_id)


def stored_schema(subject, schema_id):
    """Key and value of a record of _schemas."""
    place = {"subject": subject, "version": schema_id}
    return (
        json.dumps({"keytype": "SCHEMA", **place, "magic": 1}),
        json.dumps({**place, "id": schema_id, "schema": avro(str(schema_id)), "deleted": False}),
    )
