"""What a client of Confluent's registry 8.3 relies on: which version a schema matches, validation, tags, contexts and formats."""

import json
import re
import time

import pytest

from registry.test_registry import INT, LONG, STRING, Api, record

pytestmark = pytest.mark.roles("registry")


@pytest.fixture
def api(node):
    return Api(node.registry)


def avro(*fields, **more):
    return {"schema": json.dumps({"type": "record", "name": "Trip", **more, "fields": fields}, separators=(",", ":"))}


def proto(text):
    return {"schemaType": "PROTOBUF", "schema": 'syntax = "proto3"; ' + text}


def properties(**values):
    return {"metadata": {"properties": {name.replace("_", ":"): value for name, value in values.items()}}}


def tagged(path, *tags, kind="sr_field"):
    return {"schemaEntity": {"entityPath": path, "entityType": kind}, "tags": list(tags)}


def test_references_written_out(api):
    place, stop = ({"type": "fixed", "name": name, "size": 8} for name in ("Place", "Stop"))
    references = [{"name": name, "subject": name, "version": 1} for name in ("Stop", "Place")]
    full = avro({"name": "to", "type": place}, {"name": "via", "type": stop})
    short = {**avro({"name": "to", "type": "Place"}, {"name": "via", "type": "Stop"}), "references": references}
    for context, query in (("", ""), (":.west:", "?normalize=true")):
        for kind in (place, stop):
            api.ok(f"POST /subjects/{context}{kind['name']}/versions", {}, {"schema": json.dumps(kind)})
        stored = {"version": 1, "id": 3, "references": references[::-1] if query else references}
        api.ok(f"POST /subjects/{context}trips/versions{query}", stored, short)
        for path in ("", "/versions"):
            api.ok(f"POST /subjects/{context}trips{path}{query}", stored, full)
        api.ok(f"GET /subjects/{context}trips/versions/1?format=resolved", full)
    api.no("POST /subjects/trips", 40403, avro({"name": "to", "type": {**place, "doc": "other"}}, {"name": "via", "type": stop}))
    api.ok("GET /schemas/ids/3?subject=:.west:&referenceFormat=qualified", {"references": [{"subject": ":.west:Place"}, {}]})


def test_other_spellings_are_found_but_not_reused(api):
    first, second = (proto(f"option {a}_package = 'p'; option {b}_package = 'p';") for a, b in (("go", "java"), ("java", "go")))
    api.ok("POST /subjects/p/versions", {"version": 1}, first)
    api.ok("POST /subjects/p", {"version": 1}, second)
    api.ok("PUT /mode/p", {}, {"mode": "READONLY"})
    api.ok("POST /subjects/p/versions", {"version": 1}, second)
    api.ok("PUT /mode/p", {}, {"mode": None})
    api.ok("POST /subjects/p/versions", {"version": 2}, second)
    api.ok("POST /subjects/p", {"version": 1}, first)


def test_new_schemas_are_validated(api):
    faulty = [
        avro({"name": "km", "type": "int", "default": None}),
        avro(namespace="city-bus"),
        avro({"name": "straße", "type": "int"}),
        proto("message A { bool a = 1; bool b = 1; }"),
    ]
    for n, schema in enumerate(faulty):
        api.no(f"POST /subjects/s{n}/versions", 42201, schema, "validateNewSchemas")
        api.no(f"POST /compatibility/subjects/s{n}/versions", 42201, schema)
        api.ok(f"POST /compatibility/subjects/s{n}/versions?verbose=true", {"is_compatible": False}, schema)
        api.ok(f"PUT /config/s{n}", {}, {"validateNewSchemas": False})
        api.ok(f"POST /subjects/s{n}/versions", {"version": 1}, schema)
        api.ok(f"DELETE /config/s{n}", {})
        api.ok(f"POST /subjects/s{n}/versions", {"version": 1}, schema)

    reserving = {**INT, **properties(confluent_reserved="fare, amount")}
    api.ok("POST /subjects/unchecked/versions", {}, reserving)
    api.ok("PUT /config", {}, {"validateFields": True})
    api.no("POST /subjects/r/versions", 40901, reserving, "amount, which is reserved.*validateFields: 'true'")
    api.ok("POST /subjects/r/versions", {}, {**INT, **properties(confluent_reserved="fare")})
    api.no("POST /subjects/r/versions", 40901, {**LONG, **properties(owner="x")}, "fare .* not reserved")
    api.no("POST /subjects/j/versions", 42201, {"schemaType": "JSON", "schema": '{"properties":{"$$id":{}}}'})

    api.no("POST /subjects/j/versions", 42201, proto("message A { google.type.Date d = 1; }"), "google/type/date.proto")

    rule = {"name": "r", "type": "CEL", "mode": "READ"}
    for rules in (
        {"domainRules": [{**rule, "mode": "UPGRADE"}]},
        {"migrationRules": [rule]},
        {"domainRules": [rule], "encodingRules": [rule]},
        {"domainRules": [{**rule, "name": "a b"}]},
        {"domainRules": [{**rule, "type": None}]},
        {"domainRules": [{**rule, "onFailure": "DLQ,NONE"}]},
    ):
        api.no("POST /subjects/rules/versions", 42210, {**INT, "ruleSet": rules})
        api.no("PUT /config/rules", 42210, {"defaultRuleSet": rules})
    for setting in ({"validateRules": True}, {"aliasForDeks": "k"}):
        api.no("PUT /config", 42205, setting, "not supported")


@pytest.mark.parametrize(
    "schema, field, record_path, written",
    [
        (avro({"name": "rider", "type": "string"}, namespace="bus"), "bus.Trip.rider", "bus.Trip", '"confluent:tags":["PII"]'),
        (proto("package bus; message Trip { string rider = 1; }"), "Trip.rider", "Trip", "(confluent.field_meta) = {"),
        (
            {
                "schemaType": "JSON",
                "schema": '{"oneOf":[{"type":"object","properties":{"a.b":{"maximum":1.50}}},{"type":"null"}]}',
            },
            "oneof.1.object.a.b",
            "oneof.1.object",
            '{"maximum":1.50,"confluent:tags":["PII"]}',
        ),
    ],
    ids=["avro", "protobuf", "json"],
)
def test_tags_are_in_the_text(api, schema, field, record_path, written):
    pii, public = tagged(field, "PII"), tagged(record_path, "PUBLIC", kind="sr_record")
    for _ in range(2):
        api.ok(
            "POST /subjects/t/versions",
            {"version": 1, "schema": re.compile(re.escape(written))},
            {**schema, "schemaTagsToAdd": [pii]},
        )
    api.no("POST /subjects/t/versions", 42201, {**schema, "schemaTagsToAdd": [tagged(field + "x", "PII")]}, "no field")
    api.ok("POST /subjects/t/versions/1/tags", {"version": 2, "metadata": {"tags": None}}, {"tagsToAdd": [public]})
    api.ok("GET /subjects/t/versions/2?findTags=PII&findTags=OTHER", {"schemaTags": [pii]})
    api.ok("GET /schemas/ids/2?findTags=*", {"schemaTags": [public, pii]})
    api.ok("POST /subjects/t/versions", {"version": 3}, {**schema, "propagateSchemaTags": True, **properties(owner="x")})
    api.ok("POST /subjects/t/versions/3/tags", {"version": 4}, {"tagsToRemove": [pii]})
    api.ok("GET /subjects/t/versions/4?findTags=*", {"schemaTags": [public]})


def test_tags_that_would_tag_nothing_are_rejected(api):
    for schema in (
        avro({"name": "rider", "type": "string", "confluent:tags": "PII"}),
        avro({"name": "rider", "type": {"type": "string", "confluent:tags": ["PII"]}}),
        {"schemaType": "JSON", "schema": '{"type":"object","properties":{"rider":{"confluent:tags":"PII"}}}'},
    ):
        api.no("POST /subjects/s/versions", 42201, schema)


def test_unknown_formats_are_ignored(api):
    schemas = {
        "avro": avro({"name": "rider", "type": "string"}),
        "json": {"schemaType": "JSON", "schema": '{"type":"object","properties":{"rider":{}}}'},
        "protobuf": proto("message Trip { string rider = 1; }"),
    }
    for subject, schema in schemas.items():
        api.ok(f"POST /subjects/{subject}/versions", {"version": 1}, schema)
        usual = api.ok(f"GET /subjects/{subject}/versions/1", {})["schema"]
        api.ok(f"GET /subjects/{subject}/versions/1?format=resolvd", {"schema": usual})
        assert not api.ok(f"GET /subjects/{subject}/versions/1?findTags=*", {}).get("schemaTags"), subject


def test_members_and_contexts(api):
    before = time.time() * 1000
    api.ok("POST /subjects/:.north:trips/versions", {}, INT)
    found = {"subject": ":.north:trips", "schemaType": "AVRO", "deleted": False}
    assert before - 1 <= api.ok("GET /subjects/trips/versions/1", found)["ts"] <= time.time() * 1000, (
        "the time of the registration"
    )
    api.ok("POST /subjects/trips", found, INT)
    api.no("POST /subjects/trips", 40401, STRING)
    api.no("GET /subjects/:.south:trips/versions/1", 40401)
    api.no("DELETE /subjects/trips/versions/1", 40401)
    api.ok("GET /schemas", [])
    api.ok("GET /schemas?subjectPrefix=:*:", [found])
    for prefix in ("", "/contexts/.north"):
        api.ok(f"GET {prefix}/contexts?contextPrefix=.no", [".north"])


def test_metadata_and_groups(api):
    api.ok("POST /subjects/m/versions", {"version": 1}, INT)
    api.ok("POST /subjects/m/versions", {"version": 2}, {**INT, **properties(line="7")})
    for path in ("m", "m/versions"):
        api.ok(f"POST /subjects/{path}", {"version": 1}, INT)
    api.ok("POST /subjects/n/versions", {"version": 1}, INT)
    api.ok("POST /subjects/n/versions", {"version": 2, **properties(confluent_version="2")}, {**INT, "version": 2})
    api.no("POST /subjects/n/versions", 42201, {**INT, "version": 2}, "next version")
    api.ok("POST /subjects/n", {"version": 1}, INT)
    api.ok("POST /subjects/n", {"version": 1}, {**INT, **properties(confluent_version="1")})
    api.ok("PUT /config/g", {}, {"compatibilityGroup": "line"})
    api.ok("POST /subjects/g/versions", {"version": 1}, {**INT, **properties(line="7")})
    api.ok("POST /subjects/g/versions", {"version": 2}, {**STRING, **properties()})
    api.no("POST /subjects/g/versions", 40901, {**record(amount="boolean"), **properties()})


def test_a_config_inherits_what_it_does_not_set(api):
    api.ok("PUT /config", {}, {"compatibility": "NONE"})
    api.ok("PUT /config/c", {"normalize": True, "compatibility": None}, {"normalize": True})
    api.ok("GET /config/c?defaultToGlobal=true", {"normalize": True, "compatibilityLevel": "NONE"})
    api.ok("PUT /config/c", {"normalize": True, "compatibility": "FULL"}, {"compatibility": "FULL"})


def test_version_minus_one_asks_for_a_new_version(api):
    api.ok("POST /subjects/s/versions", {"version": 1}, {**avro(), **properties(owner="depot")})
    api.ok("POST /subjects/s/versions", {"version": 1}, avro())
    api.ok(
        "POST /subjects/s/versions", {"version": 2, **properties(owner="depot", confluent_version="2")}, {**avro(), "version": -1}
    )


def test_normalized_enum_of_a_map(api):
    text = 'syntax = "proto2"; message Car { map<string, Gear> gears = 1; } enum Gear { NEUTRAL = 0; REVERSE = -1; }'
    api.ok("POST /subjects/s/versions?normalize=true", {"version": 1}, {"schemaType": "PROTOBUF", "schema": text})
