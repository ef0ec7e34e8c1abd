"""The Datagen source."""

import json
import re

from lib.pipelines.connect import PLAIN_JSON, consume


def datagen(topic, **more):
    return {"connector.class": "Datagen", "kafka.topic": topic, "max.interval": 0, "iterations": 200, **PLAIN_JSON, **more}


def generated(platform, topic, count=200):
    platform.worker.wait(topic, lambda: len(consume(platform.bootstrap, topic)) >= count)
    return consume(platform.bootstrap, topic)


def record_of(**types):
    return json.dumps({"type": "record", "name": "r", "fields": [{"name": name, "type": type} for name, type in types.items()]})


def directed(type, **properties):
    return {**({"type": type} if isinstance(type, str) else type), "arg.properties": properties}


def test_every_quickstart_has_keys_and_headers(platform):
    options = platform.worker.get("/connector-plugins/Datagen/config")[1]
    names = next(option["allowed_values"] for option in options if option["name"] == "quickstart")
    for name in names:
        platform.worker.create(name, datagen(name, quickstart=name.title(), iterations=3))
    for name in names:
        last = generated(platform, name, 3)[2]
        assert last.key().decode() in map(str, json.loads(last.value()).values())
        assert last.headers() == [("task.generation", b"0"), ("task.id", b"0"), ("current.iteration", b"2")]


def test_the_properties_of_a_schema_direct_its_values(platform):
    schema = record_of(
        turn=directed("int", iteration={"start": 10, "restart": 0, "step": -4}),
        id=directed("string", iteration={"start": 7}, prefix="n"),
        die=directed("long", range={"min": 1, "max": 7}),
        code=directed("string", regex=r"(é|x\d){2}[^a-y]?"),
        tags=directed({"type": "map", "values": "boolean"}, length=1, keys={"options": ["a", "b"]}),
        maybe=["null", directed("double", options=[1.5])],
    )
    for topic in ("one", "two"):
        platform.worker.create(topic, datagen(topic, **{"schema.string": schema, "random.seed": 5}))
    rows = [json.loads(message.value()) for message in generated(platform, "one")]
    assert [row["turn"] for row in rows[:6]] == [10, 6, 2, 8, 4, 10] and rows[199]["id"] == "n206"
    assert {row["die"] for row in rows} == {1, 2, 3, 4, 5, 6} and {row["maybe"] for row in rows} == {None, 1.5}
    assert all(re.fullmatch(r"(é|x\d){2}[^a-y]?", row["code"]) for row in rows)
    assert {key for row in rows for key in row["tags"]} == {"a", "b"}
    assert rows == [json.loads(message.value()) for message in generated(platform, "two")]

    platform.worker.expect((200,), "PATCH", "/connectors/one/config", {"iterations": 201})
    assert [json.loads(message.value())["id"] for message in generated(platform, "one", 201)[199:]] == ["n206", "n207"]


def test_schemas_that_cannot_be_generated_are_refused(platform):
    for type, expected in [
        (directed("int", rnage={}), "field f: arg.properties has no 'rnage'"),
        (directed("int", options=["text"]), "field f"),
        (directed("string", regex="(a{1000}){1000}"), "too long"),
        (directed({"type": "array", "items": directed("string", length=5000)}, length=5000), "too large"),
        (["null", "r"], "recursive"),
    ]:
        assert expected in platform.worker.refusal(datagen("t", **{"schema.string": record_of(f=type)})), type
