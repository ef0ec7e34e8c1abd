"""The checks of API v2, for test_rest_proxy.py."""

import json

from confluent_kafka import Producer, TopicPartition

from lib.harness import assert_becomes, eventually, i32
from lib.platform.rest_client import b64, code, media, pick, where

# By format: a schema, and the bytes after the schema id for {"n": 3}.
SCHEMAS = {
    "avro": (json.dumps({"type": "record", "name": "Count", "fields": [{"name": "n", "type": "int"}]}), b"\x06"),
    "protobuf": ('syntax = "proto3"; message Count { int32 n = 1; }', b"\x00\x08\x03"),
    "jsonschema": (json.dumps({"type": "object", "properties": {"n": {"type": "integer"}}}), b'{"n":3}'),
}
MANUAL = {"auto.commit.enable": "false"}


def metadata(rest):
    assert rest.fill("new", [1]) == (
        200,
        {
            "offsets": [{"partition": 0, "offset": 0, "error_code": None, "error": None}],
            "key_schema_id": None,
            "value_schema_id": None,
        },
    ), "producing creates a topic"
    (broker,) = rest.ok("GET", "/brokers")["brokers"]
    partition = {"partition": 0, "leader": broker, "replicas": [{"broker": broker, "leader": True, "in_sync": True}]}
    topic = rest.ok("GET", "/topics/new")
    assert (topic["name"], topic["configs"]["cleanup.policy"], topic["partitions"]) == ("new", "delete", [partition]), "a topic"
    for path, expected in {
        "/": {},
        "/topics": ["new"],
        "/topics/new/partitions": [partition],
        "/topics/new/partitions/0": partition,
        "/topics/new/partitions/0/offsets": {"beginning_offset": 0, "end_offset": 1},
    }.items():
        assert rest.get(path) == (200, expected), path
    assert [code(rest.get(p)) for p in ("/topics/none", "/topics/none/partitions", "/topics/new/partitions/1")] == [
        40403,
        40403,
        40402,
    ], "missing topic and partition"


def producing(rest):
    rest.create("keyed", 5)
    keys = [bytes([n, 255]) for n in range(40)]
    offsets = rest.produce("keyed", [{"key": b64(k), "value": None} for k in keys], "binary")[1]["offsets"]
    assert {m.key(): (m.partition(), m.offset(), m.value()) for m in rest.stored("keyed", 5)} == {
        k: (o["partition"], o["offset"], None) for k, o in zip(keys, offsets)
    }, "records are where the response says"
    producer, chosen = Producer({**rest.client_config, "partitioner": "murmur2"}), {}
    for key in keys:
        producer.produce("keyed", b"", key, on_delivery=lambda _, m: chosen.update({m.key(): m.partition()}))
    producer.flush(30)
    assert [o["partition"] for o in offsets] == [chosen[k] for k in keys], "keys are partitioned as by Java"
    assert rest.fill("keyed/partitions/3", [1])[1]["offsets"][0]["partition"] == 3, "a partition in the path"

    rest.create("strict", configs=[{"name": "max.message.bytes", "value": "1000"}])
    good = {"value": "YQ=="}
    for what, answer, expected in (
        ("no records", rest.produce("strict", []), 422),
        ("no base64", rest.produce("strict", [good, {"value": "?"}], "binary"), 400),
        ("an unknown format", rest.produce("strict", [good], "xml"), 415),
        ("no key schema", rest.produce("strict", [{"key": 1}], "avro"), 42201),
        ("no value schema", rest.produce("strict", [good], "avro"), 42202),
        ("an invalid schema", rest.produce("strict", [good], "avro", value_schema="{"), 42205),
        ("an unknown schema", rest.produce("strict", [good], "avro", value_schema_id=999), 42207),
        ("a schema and an id", rest.produce("strict", [good], "avro", value_schema='"int"', value_schema_id=1), 400),
    ):
        assert code(answer) == expected, what
    assert pick(rest.fill("strict", ["x" * 2000])[1]["offsets"][0], "offset", "error_code") == (None, 50002), (
        "the broker's refusal"
    )
    rest.fill("strict", [{"a": [1, "b"]}])
    assert [m.value() for m in rest.stored("strict")] == [b'{"a":[1,"b"]}'], "refused requests store nothing"
    for topic, records, expected in (
        ("strict", [{"partition": 1}, good], [50003, None]),
        ("a%20b", [good, good], [50002, 50002]),
        ("keyed/partitions/9", [{"partition": 2}], [None]),
    ):
        status, answer = rest.produce(topic, records)
        assert (status, [o["error_code"] for o in answer["offsets"]]) == (200, expected), f"{topic}: a result for each record"


def schemas(rest):
    for name, (schema, encoded) in SCHEMAS.items():
        record = {"key": {"n": 3}, "value": {"n": 3}}
        ids = rest.produce(name, [record], name, key_schema=schema, value_schema=schema)[1]
        ids = {key: ids[key] for key in ("key_schema_id", "value_schema_id")}
        assert code(rest.produce(name, [record, {"value": {"n": "x"}}], name, **ids)) == 400, f"{name}: unfit JSON"
        assert code(rest.produce(name, [{"key": {"n": 3}}], name, **ids)) == 400, f"{name}: no value for the schema"
        assert code(rest.produce("unrelated", [record], name, **ids)) == 42207, f"{name}: ids of other subjects"
        rest.produce(name, [{"key": {"n": 3}}], name, key_schema_id=ids["key_schema_id"])
        framed = b"\0" + i32(ids["value_schema_id"]) + encoded
        assert [(m.key(), m.value()) for m in rest.stored(name)] == [(framed, framed), (framed, None)], f"{name}: stored"
        uri = rest.instance(name, assigned=name, settings={"format": name})
        assert rest.read(uri, 2) == [where(name, offset=0, **record), where(name, offset=1, key={"n": 3}, value=None)], (
            f"{name}: consumed"
        )
        rest.delete(uri)


def conversions(rest):
    def stored(topic, name, schema, *values):
        """For each value its bytes after the schema id, or the error code."""
        answers = [rest.produce(topic, [{"value": value}], name, value_schema=json.dumps(schema)) for value in values]
        messages = iter(rest.stored(topic))
        return [next(messages).value()[5:] if code(answer) == 200 else code(answer) for answer in answers]

    assert stored("paths", "jsonschema", {"type": "string", "pattern": "^(?!/proc)"}, "/srv", "/proc/1") == [b'"/srv"', 400]
    assert stored("days", "jsonschema", {"type": "string", "format": "date"}, "2028-02-29", "Friday") == [b'"2028-02-29"', 400]
    units = {"type": "object", "properties": {"unit": {"type": "string", "default": "kg"}}}
    assert stored("loads", "jsonschema", units, {"n": 2}, {"unit": "t"}) == [b'{"n":2,"unit":"kg"}', b'{"unit":"t"}']
    count = {"type": "record", "name": "Count", "fields": [{"name": "n", "type": "int", "default": 0}]}
    assert stored("counts", "avro", count, {"n": 3}, {"n": 3, "host": "a"}, {"m": 3}) == [b"\x06", 400, 400]
    assert code(rest.produce("counts", [{"value": "a"}], "avro", value_schema='"string"')) == 42207, "an incompatible schema"


def positions(rest):
    rest.create("log")
    producer = Producer({**rest.client_config, "compression.type": "lz4"})
    for n, value in enumerate([b"0", b"1", b"2", b"3", b"1],[2", b"5"]):
        producer.produce("log", value, timestamp=1_700_000_000_000 + 1000 * n)
    producer.flush(30)
    uri = rest.instance("a%2Fb", settings={"name": "x y", **MANUAL})
    assert uri == rest.url + "/consumers/a%2Fb/instances/x%20y", "base_uri"
    assert (
        [
            code(answer)
            for answer in (
                rest.post("/consumers/a%2Fb", {"name": "x y"}),
                rest.post("/consumers/g", {"format": "xml"}),
                rest.get(uri + "/records"),
                rest.get(uri + "/records", headers={"Accept": media("avro")}),
                rest.post(uri + "/positions", {"offsets": [where("log", offset=0)]}),
                rest.post(uri + "/assignments", {"partitions": [where("log", 1)]}),
                rest.post(uri + "/offsets", {"offset": []}),
            )
        ]
    ) == [40902, 42204, 40903, 40601, 40903, 40402, 422], "refusals"
    partitions = {"partitions": [where("log")]}
    rest.ok("POST", uri + "/assignments", partitions)
    assert rest.get(uri + "/assignments") == (200, partitions), "the assignment"
    assert code(rest.post(uri + "/subscription", {"topics": ["log"]})) == 40903, "it excludes a subscription"
    assert rest.values(uri, 2, "max_bytes=1") == [0, 1], "max_bytes"
    rest.ok("POST", uri + "/offsets")
    assert rest.committed("a%2Fb") == [2], "a commit covers the sent records, not the fetched ones"
    assert rest.values(uri, 2) == [2, 3], "the records before one that is no JSON"
    assert all("offset 4 of log-0" in rest.get(uri + "/records?timeout=30000")[1]["message"] for _ in "12"), (
        "that record is not skipped"
    )
    for path, body, expected in (
        ("", {"offsets": [where("log", offset=5)]}, 5),
        ("/beginning", partitions, 0),
        ("", {"timestamps": [where("log", timestamp="2023-11-14T22:13:22.5Z")]}, 3),
    ):
        rest.ok("POST", f"{uri}/positions{path}", body)
        assert rest.values(uri, 1, "max_bytes=1") == [expected], f"seek{path} by {next(iter(body))}"
    rest.ok("POST", uri + "/positions/end", partitions)
    assert rest.get(uri + "/records?timeout=10") == (200, []), "nothing after the end"
    rest.fill("log", [6])
    assert rest.values(uri) == [6], "until a record arrives"
    rest.ok("POST", uri + "/offsets", {"offsets": [where("log", offset=3, metadata="m")]})
    assert rest.ok("GET", uri + "/offsets", partitions) == {"offsets": [where("log", offset=4, metadata="m")]}, (
        "the offset after the named record is committed"
    )
    assert [code(rest.delete(uri)) for _ in "12"] == [204, 40403], "deleted"
    uri = rest.instance("a%2Fb", ["log"], settings={"format": "binary"})
    assert rest.values(uri, 1, "max_bytes=1") == [b64(b"1],[2")], "the next instance continues"
    rest.delete(uri)
    assert rest.committed("a%2Fb") == [5], "deleting commits automatically"

    uri = rest.instance("unset", assigned="log", settings={"auto.offset.reset": "none"})
    for what, offset in (("no offset", 99), ("an offset out of range", 6)):
        assert code(rest.get(uri + "/records?timeout=30000")) == 50002, f"auto.offset.reset=none and {what}"
        rest.ok("POST", uri + "/positions", {"offsets": [where("log", offset=offset)]})
    assert rest.values(uri) == [6], "a seek repairs that"
    rest.delete(uri)


def subscriptions(rest):
    rest.fill("web-a", ["a"])
    uri = rest.instance("web")
    assert code(rest.post(uri + "/subscription", {"topic_pattern": "("})) == 422, "an invalid pattern"
    rest.ok("POST", uri + "/subscription", {"topic_pattern": "web-."})
    assert rest.values(uri) == ["a"], "a pattern"
    rest.get(uri + "/records?timeout=0")
    assert_becomes(lambda: rest.committed("web"), [1], "the next read confirms records")
    rest.fill("web-b", ["b"])
    assert (rest.values(uri), rest.ok("GET", uri + "/subscription")) == (["b"], {"topics": ["web-a", "web-b"]}), "a later topic"
    rest.ok("DELETE", uri + "/subscription")
    assert (rest.ok("GET", uri + "/subscription"), rest.committed("web")) == ({"topics": []}, [1, 1]), "unsubscribed"

    rest.create("shared", 2)
    rest.produce("shared", [{"partition": p, "value": n} for p in (0, 1) for n in range(3)])
    rest.ok("POST", uri + "/subscription", {"topics": ["shared"]})
    confirmed, _ = rest.read(uri, 2, "max_bytes=1")
    other = rest.consumer("web")
    other.subscribe(["shared"])
    eventually(lambda: [other.poll(0.05)] and other.assignment(), 40)
    assert_becomes(
        lambda: rest.ok("GET", uri + "/assignments")["partitions"],
        [where("shared", 1 - other.assignment()[0].partition)],
        "a group with librdkafka",
    )
    assert other.committed([TopicPartition("shared", confirmed["partition"])], 30)[0].offset == 1, (
        "the rebalance has committed only the confirmed record"
    )
    assert code(rest.post(uri + "/offsets")) == 50002, "a commit reports that it is too late"
    rest.delete(uri)
    other.close()


ALL = metadata, producing, schemas, conversions, positions, subscriptions
