"""The schema registry: every path and error code, the topics of other registries, and who may change subjects."""

import base64
import contextlib
import hashlib
import hmac
import http.server
import json
import pathlib
import re
import shutil
import subprocess
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.certificates import Authority
from lib.clusters.cluster_under_test import Questions
from lib.harness import (
    BINARY,
    JOIN_GROUP,
    LEAVE_GROUP,
    OWN_ENVIRONMENT,
    Broker,
    Connection,
    array,
    assert_becomes,
    batch,
    batches_of,
    blob,
    eventually,
    i32,
    poll_until,
    text,
)
from lib.peers.apache_kafka import Kafka
from lib.protocol import messages
from lib.services import Http, Service

pytestmark = pytest.mark.settings("offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0")


def record(name="R", **fields):
    return {
        "schema": json.dumps(
            {"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields.items()]}, separators=(",", ":")
        )
    }


INT, LONG, STRING = (record(amount=t) for t in ("int", "long", "string"))


def matches(found, expected):
    """An expected object names only some members, and None for those that must be absent."""
    if isinstance(expected, dict):
        return isinstance(found, dict) and all(matches(found.get(k), v) for k, v in expected.items())
    if isinstance(expected, list):
        return isinstance(found, list) and len(found) == len(expected) and all(map(matches, found, expected))
    return expected.search(str(found)) if isinstance(expected, re.Pattern) else found == expected


class Api:
    def __init__(self, http):
        self.http, self.succeeded = http, []

    def ok(self, request, expected, body=None):
        status, answer = self.http.call(*request.split(), body)
        assert status in (200, 204) and matches(answer, expected), f"{request}: {status} {answer}, expected {expected}"
        self.succeeded.append(request.partition("?")[0])
        return answer

    def no(self, request, code, body=None, message=""):
        status, answer = self.http.call(*request.split(), body)
        expected = {"error_code": code, "message": re.compile(message)}
        assert str(status) == str(code)[:3] and matches(answer, expected), f"{request}: {code}: {(status, answer)}"


def basics(ok, no):
    ok("GET /", {})
    ok("POST /", {}, {})
    ok("GET /subjects", [])
    ok("GET /schemas/types", ["JSON", "PROTOBUF", "AVRO"])
    ok("GET /v1/metadata/id", {"scope": {"clusters": {"kafka-cluster": re.compile(".{22}")}}})
    ok("GET /v1/metadata/version", {"version": re.compile(r"\d")})
    ok("GET /v1/metadata/deployment", {"attributes": []})
    no("GET /associations/resources/-/t?resourceType=topic", 404)
    no("GET /schemas/ids/1", 40403)
    guid = str(uuid.UUID(bytes=hashlib.md5(INT["schema"].encode()).digest()))
    first = {"id": 1, "version": 1, "guid": guid, **INT}
    ok("POST /subjects/a/versions?normalize=False", first, {**INT, "schemaType": "AVRO", "references": [], "metadata": None})
    ok("GET /v1/metadata/instance", {"writer": True})
    ok("POST /subjects/a/versions", {"id": 2, "version": 2}, LONG)
    ok("POST /subjects/a/versions", first, {"schema": json.dumps(json.loads(INT["schema"]), indent=2, sort_keys=True)})
    ok("POST /subjects/b%2Fc/versions", first, INT)
    ok("POST /subjects/a", {"subject": "a", **first}, INT)
    for path in ("subjects/a/versions/1", "schemas/ids/1", "schemas/ids/1?subject=other", f"schemas/guids/{guid}"):
        ok(f"GET /{path}", first)
    for path in ("subjects/a/versions/latest", "subjects/a/versions/-1", "schemas/ids/2"):
        ok(f"GET /{path}/schema", json.loads(LONG["schema"]))
    ok("GET /subjects?offset=0&limit=-1", ["a", "b/c"])
    ok("GET /subjects?subjectPrefix=b", ["b/c"])
    ok("GET /subjects/a/versions", [1, 2])
    ok("GET /schemas?offset=1&limit=1", [{"subject": "a", "version": 2}])
    ok("GET /schemas?latestOnly=True", [{"id": 2}, {"id": 1}])
    ok("GET /schemas/ids/1?fetchMaxId=true", {"maxId": 2})
    ok("GET /schemas/ids/1/subjects", ["a", "b/c"])
    ok("GET /schemas/ids/2/versions", [{"subject": "a", "version": 2}])
    ok(f"GET /schemas/guids/{guid}/ids", [{"context": ".", "id": 1}])
    no("GET /subjects/x/versions", 40401)
    no("POST /subjects/x", 40401, INT)
    no("GET /subjects/a/versions/3", 40402)
    no("POST /subjects/a", 40403, STRING)
    no(f"GET /schemas/guids/{uuid.uuid4()}", 40403)
    for version in ("0", "x", "-2", "2147483648"):
        no(f"GET /subjects/a/versions/{version}", 42202)
    for body in (
        {},
        {"schema": "{"},
        {"schema": {}},
        {**INT, "schemaType": "XML"},
        {**INT, "references": [1]},
        {**INT, "metadata": []},
        {**INT, "version": 5},
    ):
        no("POST /subjects/x/versions", 42201, body)
    no("POST /subjects/x/versions", 400, b"{")
    for subject in ("x%01", "__GLOBAL", ":.c:", ":*:x", ":.::.:x"):
        no(f"POST /subjects/{subject}/versions", 42208, INT)
    no("POST /subjects/x/versions", 42209, {**INT, "metadata": {"properties": {"p": "x" * 1_100_000}}})
    one, other = ({"schemaType": "JSON", "schema": s} for s in ('{"type":"string","title":"t"}', '{"title":"t","type":"string"}'))
    ok("POST /subjects/json/versions", {"id": 3, "schemaType": "JSON"}, one)
    no("POST /subjects/json", 40403, other)
    ok("POST /subjects/json?normalize=true", {"id": 3}, other)
    ok("PUT /config/json", {"normalize": True}, {"normalize": True})
    ok("POST /subjects/json", {"id": 3}, other)


def compatibility(ok, no):
    no("POST /subjects/a/versions", 40901, STRING, "TYPE_MISMATCH.*amount.*oldSchemaVersion: 2.*BACKWARD")
    no("POST /subjects/json/versions", 40901, INT, "JSON to AVRO")
    ok("POST /compatibility/subjects/a/versions/1", {"is_compatible": True, "messages": None}, INT)
    ok("POST /compatibility/subjects/a/versions/latest", {"is_compatible": False}, INT)
    ok("POST /compatibility/subjects/a/versions?verbose=true", {"is_compatible": False, "messages": re.compile("amount")}, STRING)
    ok("POST /compatibility/subjects/new/versions/latest", {"is_compatible": True}, INT)
    no("POST /compatibility/subjects/a/versions/9", 40402, INT)
    millis, micros = (record(at={"type": "long", "logicalType": f"timestamp-{unit}"}) for unit in ("millis", "micros"))
    ok("POST /subjects/time/versions", {}, millis)
    ok(
        "POST /compatibility/subjects/time/versions?verbose=true",
        {"is_compatible": True, "warnings": re.compile("micros")},
        micros,
    )
    ok("PUT /config", {"compatibility": "FULL"}, {"compatibility": "full"})
    no("PUT /config", 42203, {"compatibility": "SIDEWAYS"})
    no("GET /config/a", 40408)
    no("DELETE /config/a", 40401)
    ok("GET /config/a?defaultToGlobal=true", {"compatibilityLevel": "FULL"})
    ok("PUT /config/json", {"compatibility": "NONE"}, {"compatibility": "NONE"})
    ok("GET /config/json", {"compatibilityLevel": "NONE", "normalize": True})
    ok("POST /subjects/json/versions", {"version": 2}, INT)
    ok("DELETE /config/json", {"compatibilityLevel": "NONE"})
    ok("DELETE /config", {"compatibilityLevel": "FULL"})
    ok("GET /config", {"compatibilityLevel": "BACKWARD"})


def references(ok, no):
    for kind, name, inner, outer in (
        ("AVRO", "In", record("In")["schema"], record(f="In")["schema"]),
        ("JSON", "in.json", '{"type":"string"}', '{"items":{"$ref":"in.json"}}'),
        ("PROTOBUF", "d/in.proto", 'syntax="proto3"; message In {}', 'syntax="proto3"; import "d/in.proto"; message O {In f=1;}'),
    ):
        body = {"schemaType": kind, "schema": outer, "references": [{"name": name, "subject": "in", "version": -1}]}
        no("POST /subjects/out/versions", 42201, body, "'in'")
        ok("POST /subjects/in/versions", {"version": 1}, {"schemaType": kind, "schema": inner})
        number = ok("POST /subjects/out/versions", {"references": [{"name": name, "version": 1}]}, body)["id"]
        ok("GET /subjects/in/versions/1/referencedby", [number])
        if kind == "PROTOBUF":
            serialized = ok(f"GET /schemas/ids/{number}?format=serialized", {})["schema"]
            assert b"d/in.proto" in base64.b64decode(serialized, validate=True), "a descriptor in base64"
        no("DELETE /subjects/in/versions/1", 42206)
        no("DELETE /subjects/in", 42206)
        ok("DELETE /subjects/out", [1])
        ok("DELETE /subjects/in", [1])
        no("DELETE /subjects/in?permanent=true", 42206)
        ok("DELETE /subjects/out?permanent=true", [1])
        ok("DELETE /subjects/in?permanent=true", [1])


def deletion(ok, no):
    ok("POST /subjects/d/versions", {"version": 1}, INT)
    number = ok("POST /subjects/d/versions", {"version": 2}, record(amount="double"))["id"]
    no("DELETE /subjects/d?permanent=true", 40405)
    no("DELETE /subjects/d/versions/2?permanent=true", 40407)
    ok("DELETE /subjects/d/versions/latest", 2)
    no("DELETE /subjects/d/versions/2", 40406)
    no("GET /subjects/d/versions/2", 40402)
    ok("GET /subjects/d/versions/2?deleted=true", {"id": number})
    ok("GET /subjects/d/versions?deletedOnly=true", [2])
    ok(f"GET /schemas/ids/{number}", record(amount="double"))
    ok("POST /subjects/d/versions", {"version": 3, "id": number}, record(amount="double"))
    ok("PUT /config/d", {}, {"compatibility": "NONE"})
    ok("DELETE /subjects/d", [1, 3])
    no("DELETE /subjects/d", 40404)
    ok("GET /config/d", {"compatibilityLevel": "NONE"})
    no("POST /subjects/d", 40401, INT)
    ok("POST /subjects/d?deleted=true", {"version": 1}, INT)
    ok("GET /subjects?deletedOnly=true", ["d"])
    ok("DELETE /subjects/d/versions/3?permanent=true", 3)
    no(f"GET /schemas/ids/{number}", 40403)
    ok("DELETE /subjects/d?permanent=true", [1])
    no("DELETE /subjects/d", 40401)
    no("GET /config/d", 40408)
    ok("POST /subjects/d/versions", {"version": 1, "id": number + 1}, STRING)


def contexts_and_modes(ok, no):
    ok("POST /subjects/:.eu:e/versions", {"id": 1}, STRING)
    ok("GET /contexts", [".", ".eu"])
    ok("GET /contexts/.eu/subjects", [":.eu:e"])
    for path in ("schemas/ids/1?subject=:.eu:", "schemas/ids/1?subject=e", "contexts/.eu/schemas/ids/1"):
        ok(f"GET /{path}", STRING)
    ok("GET /schemas/ids/1", INT)
    no("GET /contexts/.eu/schemas/ids/2", 40403)
    no("DELETE /contexts/.eu", 42211)
    no("GET /mode/a", 40409)
    no("PUT /mode", 42204, {"mode": "x"})
    ok("PUT /mode", {"mode": "READONLY"}, {"mode": "READONLY"})
    ok("GET /mode/a?defaultToGlobal=true", {"mode": "READONLY"})
    ok("POST /subjects/a/versions", {"id": 1}, INT)
    for request in ("POST /subjects/m/versions", "PUT /config/a", "DELETE /subjects/a", "DELETE /subjects/a/versions/1"):
        no(request, 42205, INT)
    ok("PUT /mode/m", {}, {"mode": "READWRITE"})
    ok("POST /subjects/m/versions", {}, INT)
    ok("PUT /mode", {}, {"mode": "READONLY_OVERRIDE"})
    no("POST /subjects/m/versions", 42205, LONG)
    ok("DELETE /mode?recursive=true", {"mode": "READONLY_OVERRIDE"})
    no("GET /mode/m", 40409)
    ok("GET /mode", {"mode": "READWRITE"})
    no("POST /subjects/:.eu:i/versions", 42205, {**INT, "id": 100})
    no("PUT /mode/:.eu:", 42205, {"mode": "IMPORT"})
    ok("PUT /contexts/.eu/mode?force=true", {}, {"mode": "IMPORT"})
    for _ in range(2):
        ok("POST /subjects/:.eu:e/versions", {"id": 100, "version": 7, "metadata": None}, {**INT, "id": 100, "version": 7})
    no("POST /subjects/:.eu:e/versions", 42207, {**INT, "id": 101, "version": 7})
    no("POST /subjects/:.eu:e/versions", 42205, {**LONG, "id": 100})
    no("POST /subjects/:.eu:e/versions", 42205, LONG)
    ok("DELETE /mode/:.eu:", {"mode": "IMPORT"})
    ok("POST /contexts/.eu/subjects/e/versions", {"id": 101, "version": 8}, LONG)
    ok("DELETE /subjects/:.eu:e", [1, 7, 8])
    ok("PUT /mode/:.eu:e", {}, {"mode": "IMPORT"})
    ok("DELETE /contexts/.eu", "")
    ok("GET /contexts", ["."])


def contracts(ok, no):
    rules = {
        "domainRules": [{"name": "positive", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "message.amount > 0"}]
    }

    def major(number):
        return {"metadata": {"properties": {"major": number}}}

    ok("PUT /config/c", {}, {"compatibilityGroup": "major", "defaultMetadata": {"properties": {"owner": "shop", "major": "0"}}})
    kept = {"ruleSet": rules, "metadata": {"properties": {"owner": "shop", "major": "1"}}}
    ok("POST /subjects/c/versions", kept, {**INT, **major("1"), "ruleSet": rules})
    ok("POST /subjects/c/versions", {"version": 2, **kept}, LONG)
    ok("POST /subjects/c", {"version": 1}, INT)
    no("POST /subjects/c/versions", 40901, STRING)
    ok("POST /subjects/c/versions", {"version": 3}, {**STRING, **major("2")})
    ok("POST /subjects/c/versions", {"version": 4, **STRING}, major("3"))
    ok("GET /subjects/c/metadata?key=major&value=1", {"version": 2})
    no("GET /subjects/c/metadata?key=major&value=9", 40403)
    no("POST /subjects/c/versions", 42210, {**INT, "ruleSet": {"domainRules": [{"name": "n", "mode": "WRITE READ"}]}})
    ok("GET /schemas?ruleType=CEL&latestOnly=true", [{"subject": "c"}])
    tags = [{"schemaEntity": {"entityPath": "R.amount", "entityType": "sr_field"}, "tags": ["PII"]}]
    ok(
        "POST /subjects/c/versions/latest/tags",
        {"version": 5, "ruleSet": {"domainRules": None}},
        {"tagsToAdd": tags, "rulesToRemove": ["positive"]},
    )
    ok("GET /subjects/c/versions/5?findTags=PII", {"schemaTags": tags})
    ok(
        "POST /subjects/c/versions/5/tags",
        {**STRING, "metadata": {"properties": {"confluent:version": "6"}}},
        {"tagsToRemove": tags, "newVersion": 6},
    )
    ok("POST /subjects/c/versions", {"version": 6}, STRING)
    ok("PUT /config/nick", {"alias": "a"}, {"alias": "a"})
    ok("GET /subjects/nick/versions/latest", {"subject": "a", "version": 2})
    ok("GET /schemas?subjectPrefix=nick&aliases=true&latestOnly=true", [{"subject": "a", "aliases": ["nick"]}])


@pytest.fixture(params=["on_millrace", pytest.param("on_kafka", marks=[pytest.mark.kafka, pytest.mark.clients("java-tools")])])
def either_broker(request, folder):
    if request.param == "on_millrace":
        return request.getfixturevalue("broker")
    kafka = Kafka(folder)
    kafka.format()
    return kafka.spawn().wait()


def instance(folder, broker, name, *settings):
    return Service(folder, "registry", f"127.0.0.1:{broker.port}", settings, name)


def test_every_route(folder, either_broker):
    with instance(folder, either_broker, "first").start() as first, instance(folder, either_broker, "second") as second:
        api = Api(first.http)
        for part in (basics, compatibility, references, deletion, contexts_and_modes, contracts):
            part(api.ok, api.no)
        api.ok("GET /v1/history", {"loss": None})
        api.ok("GET /v1/history/schemas", [])
        api.ok("POST /v1/history/accept", {"loss": None})
        routes = [
            f"{method.upper()} {path}"
            for path, methods in first.http.get("/openapi.json")[1]["paths"].items()
            for method in methods
            if not path.startswith(("/contexts/{context}/", "/v1/internal/", "/openapi", "/metrics", "/health"))
        ]
        assert (
            [r for r in routes if not any(re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", r), request) for request in api.succeeded)]
        ) == [], "every route has succeeded"

        other = Api(second.start().http)
        assert first.http.get("/schemas?deleted=true") == second.http.get("/schemas?deleted=true"), (
            "a new instance has the same schemas"
        )
        other.ok("PUT /config", {}, {"compatibility": "NONE"})
        other.ok("GET /config", {"compatibilityLevel": "NONE"})
        assert first.stop() == 0, "SIGTERM ends an instance"
        other.ok("POST /subjects/a/versions", {"version": 3}, STRING)
        with Connection(either_broker.port) as c:
            old = batches_of(c.fetch("_schemas", 0)["records"])[-1]
            assert (
                (c.produce("_schemas", batch([b"{}"], [b"{}"], producer=(old["producer"], old["producer_epoch"] - 1, 0)))[0])
                == 47
            ), "the broker rejects a batch of the previous term"


def test_topics_of_other_registries(folder, either_broker):
    def schema(subject, number, content, **more):
        return (
            {"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1, **more},
            {"subject": subject, "version": 1, "id": number, **content, "deleted": False},
        )

    def plain(kind, subject, value, **more):
        return {"keytype": kind, "subject": subject, "magic": 0, **more}, value

    redpanda = [
        schema("panda", 1, INT, seq=0, node=0),
        schema("lost-race", 1, LONG, seq=0, node=1),
        schema("gone", 1, INT, seq=2, node=0),
        (schema("gone", 1, INT, seq=2, node=0)[0], None),
        schema("hidden", 1, INT, seq=4, node=0),
        plain("DELETE_SUBJECT", "hidden", {"subject": "hidden"}, seq=5, node=0),
    ]
    karapace = [
        (
            {"subject": "kara", "version": 1, "magic": 1, "keytype": "SCHEMA"},
            schema("kara", 2, {"schema": json.dumps(json.loads(LONG["schema"]), sort_keys=True)})[1],
        ),
        ({"subject": None, "magic": 0, "keytype": "CONFIG"}, {"compatibilityLevel": "FULL"}),
    ]
    confluent = [
        ({"keytype": "NOOP", "magic": 0}, None),
        schema("old", 3, STRING, magic=0),
        schema("cleared", 3, STRING),
        plain("DELETE_SUBJECT", "cleared", {"subject": "cleared", "version": 1}),
        plain("CLEAR_SUBJECT", "cleared", {"subject": "cleared"}),
        plain("MODE", "old", {"subject": "old", "mode": "READONLY"}),
        schema("plug-in", 41, {"schemaType": "XML", "schema": "<a/>"}),
        plain("ASSOC", "old", {}),
        ("damaged", 1),
    ]
    keys, values = (
        [None if x is None else json.dumps(x, separators=(",", ":")).encode() for x in column]
        for column in zip(*redpanda, *karapace, *confluent)
    )
    with Connection(either_broker.port, 30) as c, instance(folder, either_broker, "heir", "kafkastore.topic=theirs") as heir:
        c.create_topic("theirs")
        assert_becomes(lambda: c.produce("theirs", batch(values, keys))[0], 0, "the records of other registries")
        api = Api(heir.start().http)
        api.ok("GET /subjects", ["kara", "old", "panda"])
        api.ok("GET /subjects?deletedOnly=true", ["hidden"])
        api.ok("GET /schemas/ids/1", INT)
        api.ok("GET /config", {"compatibilityLevel": "FULL"})
        api.ok("GET /mode/old", {"mode": "READONLY"})
        api.ok("POST /subjects/kara/versions", {"id": 2, "version": 1}, LONG)
        api.no("POST /subjects/new/versions", 50001, record("New"), "cleanup.policy")

        def join():
            c.find_coordinator("schema-registry")
            r = c.request(
                JOIN_GROUP,
                2,
                text("schema-registry") + i32(120_000) * 2 + text("") + text("sr") + array([text("v0") + blob(b"{}")]),
            )
            return r.take(10)[4:6] == b"\0\0" and [r.text() for _ in range(3)][2]

        member = poll_until(join, 30)
        c.alter_config("theirs", {"cleanup.policy": "compact"})
        assert_becomes(
            lambda: "stop it first" in str(heir.http.post("/subjects/new/versions", record("New"))),
            True,
            "no write while the old registry runs",
        )
        c.request(LEAVE_GROUP, 0, text("schema-registry") + text(member))
        assert_becomes(lambda: heir.http.post("/subjects/new/versions", record("New"))[1].get("id"), 42, "ids continue")
        api.ok("PUT /mode/plug-in", {"mode": "IMPORT"}, {"mode": "IMPORT"})
        for taken in ({"version": 1, "id": 50}, {"version": 2, "id": 41}):
            api.no("POST /subjects/plug-in/versions", 42205, {**INT, **taken}, "cannot read")
        heir.http.delete("/mode/plug-in")
        api.ok("POST /subjects/plug-in/versions", {"version": 2}, INT)


@pytest.mark.parametrize("loss", ["created_again", "emptied", "restored"])
def test_losses(folder, loss):
    """No id gets a second meaning when the topic loses records."""

    def start(name, topic):
        return running.enter_context(instance(folder, broker, name, f"kafkastore.topic={topic}", "write.timeout.ms=5000")).start()

    def register(registry, name):
        """The id, or the message of the refusal."""
        answer = registry.http.post(f"/subjects/{name}/versions", record(name))[1]
        return answer.get("id") or answer["message"]

    def refuses(what, registry, words="accept-loss"):
        answer = register(registry, "Refused")
        assert words in str(answer), f"{what}: {answer}"

    def command(registry, *words):
        done = subprocess.run(
            [BINARY, "schema", *words, "--schema-registry", registry.http.url],
            text=True,
            capture_output=True,
            env=OWN_ENVIRONMENT,
        )
        assert (done.returncode, done.stderr) == (0, ""), f"the operator runs {words[0]}"

    def accept(registry, *more):
        command(registry, "accept-loss", *more)

    def recorded(topic):
        with broker.connect() as c:
            return b"idFloor" in c.fetch(topic, 0)["records"]

    def created_again():
        first = start("again", "again")
        assert [register(first, name) for name in "ZBG"] == [1, 2, 3], "three ids"
        user = {
            "schema": json.dumps({"type": "array", "items": "Z"}),
            "references": [{"name": "Z", "subject": "Z", "version": 1}],
        }
        Api(first.http).ok("POST /subjects/A/versions", {"id": 4}, user)
        first.http.delete("/subjects/G")
        before = first.http.get("/schemas?deleted=true")[1]
        with broker.connect() as c:
            messages.ask(c, "DeleteTopics", 4, TopicNames=["again"], TimeoutMs=30000)
        assert_becomes(
            lambda: recorded("again"), True, "the topic is created, and the loss recorded, without a request", seconds=20
        )
        refuses("no change in a new topic", first)
        Api(first.http).no("GET /schemas/ids/1", 50001)
        saved = pathlib.Path(folder, "saved.json")
        saved.write_text(json.dumps(first.http.get("/v1/history/schemas?deleted=true")[1]))
        first.stop()
        refuses("nor after a restart", first.start())
        for _ in range(2):
            command(first, "restore", saved)
        now, then = ([{**s, "ts": 0} for s in schemas] for schemas in (first.http.get("/schemas?deleted=true")[1], before))
        assert now == then, "the schemas are back while consumers still wait"
        Api(first.http).no("GET /schemas/ids/9", 50001)
        refuses("and other changes are still refused", first)
        accept(first)
        assert register(first, "C") == 5, "ids continue"
        Api(first.http).no("GET /schemas/ids/9", 40403)
        Api(first.http).no("GET /mode/Z", 40409)

    def emptied():
        old = start("emptied", "emptied")
        Api(old.http).ok("PUT /mode/I", {}, {"mode": "IMPORT"})
        Api(old.http).ok("POST /subjects/I/versions", {"id": 500}, {**INT, "id": 500})
        gone = start("unknown", "unknown")
        assert register(gone, "A") == 1, "one id"
        gone.stop()
        with broker.connect() as c:
            c.alter_config("emptied", {"cleanup.policy": "delete"})
            refuses("no change while the topic can lose it", old, "cleanup.policy")
            for topic in ("emptied", "unknown"):
                c.alter_config(topic, {"cleanup.policy": "delete"})
                messages.ask(
                    c,
                    "DeleteRecords",
                    2,
                    TimeoutMs=30000,
                    Topics=[{"Name": topic, "Partitions": [{"PartitionIndex": 0, "Offset": -1}]}],
                )
                c.alter_config(topic, {"cleanup.policy": "compact"})
        new = start("new", "emptied")
        refuses("no change in an emptied topic", new)
        assert "were deleted" in new.log(), "the log has the reason"
        assert_becomes(
            lambda: new.http.get("/v1/history")[1].get("highestId"), 500, "a running instance adds its ids", seconds=20
        )
        accept(new)
        assert register(new, "B") == 501, "ids continue, although the broker knows a writer"
        assert_becomes(lambda: old.http.get("/subjects")[1], ["B"], "both instances agree", seconds=20)
        accept(gone.start())
        assert register(gone, "B") == 3, "ids that no instance knows are skipped"
        accept(gone, "--highest-id", "70")
        assert gone.http.post("/contexts/.eu/subjects/s/versions", INT)[1].get("id") == 71, (
            "and those that the operator names, in each context"
        )

    def restored():
        registry = start("restored", "restored")
        register(registry, "A")
        broker.stop()
        shutil.copytree(broker.directory, f"{folder}/copy")
        broker.start()
        assert_becomes(lambda: register(registry, "B"), 2, "an id after the copy")
        broker.stop()
        shutil.rmtree(broker.directory)
        shutil.move(f"{folder}/copy", broker.directory)
        broker.start()
        assert eventually(lambda: "not read its schemas" not in str(register(registry, "Refused")), 30), (
            "it reads the topic again"
        )
        refuses("no change in a restored topic", registry)
        accept(registry)
        assert [register(registry, name) for name in "AC"] == [1, 3], "ids continue"

    with Broker(folder, "losing").start() as broker, contextlib.ExitStack() as running:
        {"created_again": created_again, "emptied": emptied, "restored": restored}[loss]()


def test_failures(folder):
    broker = Broker(folder).start()
    with instance(folder, broker, "first").start() as first:
        Api(first.http).ok("POST /subjects/a/versions", {"id": 1}, INT)

    class DyingWriter(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write(b'HTTP/1.0 200 OK\r\n\r\n{"instance":"dying"}')

        def do_POST(self):
            pass

    with instance(folder, broker, "reader", "leader.eligibility=false", "mode.mutability=false").start() as reader:
        api = Api(reader.http)
        api.no("POST /subjects/new/versions", 50004, INT)
        api.no("PUT /mode", 42205, {"mode": "READONLY"})
        with http.server.HTTPServer(("127.0.0.1", 0), DyingWriter) as dying, broker.connect() as c:
            threading.Thread(target=dying.serve_forever, args=(0.02,), daemon=True).start()
            claim = {"term": 99, "instance": "dying", "nonce": "n", "url": f"http://127.0.0.1:{dying.server_port}"}
            c.produce("_schemas", batch([json.dumps(claim).encode()], [b'{"keytype":"NOOP","magic":0 }']))
            assert_becomes(lambda: reader.http.delete("/subjects/a")[1]["error_code"], 50003, "the writer dies during a deletion")
            dying.shutdown()
    with instance(folder, broker, "alone", "write.timeout.ms=1").start() as alone, ThreadPoolExecutor(4) as pool:
        broker.kill()
        api = Api(alone.http)
        api.ok("GET /schemas/ids/1", INT)
        for waiting in [
            pool.submit(api.ok, "POST /subjects/a/versions", {"id": 1}, INT),
            pool.submit(api.no, "GET /config/a", 40408),
            pool.submit(api.no, "POST /subjects/new/versions", 50002, INT),
            pool.submit(api.no, "GET /schemas/ids/999", 50001),
        ]:
            waiting.result()
        assert alone.stop() == 0, "it stops without brokers"
        alone.spawn()
        eventually(lambda: Questions.tries(alone, lambda: alone.http.get("/")), 30)
        api.no("GET /subjects", 50301)


def test_rights(folder):
    def login(user):
        return ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", f"sasl.username={user}", "sasl.password=pw"]

    users = " ".join(f'user_{name}="pw"' for name in ("admin", "registry", "shop", "ci"))
    broker = Broker(
        folder,
        "secure",
        settings=[
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN",
            "authorizer.class.name=standard",
            "super.users=User:admin;User:ANONYMOUS",
            "sasl.plain.allow.cleartext=true",
            "listener.name.plaintext.plain.sasl.jaas.config="
            f"org.apache.kafka.common.security.plain.PlainLoginModule required {users};",
        ],
    )
    broker.start()
    properties = pathlib.Path(folder) / "admin.properties"
    properties.write_text("\n".join([f"bootstrap.servers=127.0.0.1:{broker.port}", *login("admin")]))
    for user, topic, operations in (
        ("registry", "_schemas", "create,read,write,describe-configs"),
        ("shop", "orders", "write,alter-configs"),
    ):
        subprocess.run(
            [BINARY, "acl", "add", "--user", user, "--topic", topic, "--operation", operations],
            check=True,
            capture_output=True,
            env={**OWN_ENVIRONMENT, "MILLRACE_COMMAND_CONFIG": str(properties)},
        )
    ca = Authority(folder)

    def secured(name):
        made = instance(
            folder,
            broker,
            name,
            *("kafkastore." + key for key in login("registry")),
            *ca.settings(ca.issue(name)),
            "authentication.method=BASIC",
            "ssl.client.auth=requested",
            "subject.writers=User:ci=com.*;User:CN=job=job",
        )
        made.http = Http(made.http.url.replace("http", "https"), ("admin", "pw"), ca.client())
        made.settings[0] = f"listeners={made.http.url}"
        return made.start()

    def tool(*words, given=None):
        return subprocess.run(
            [BINARY, *words],
            input=given,
            text=True,
            check=True,
            capture_output=True,
            env={**OWN_ENVIRONMENT, "MILLRACE_COMMAND_CONFIG": str(properties)},
        ).stdout

    def forge(writer, key):
        """The status of a forwarded change that is signed with the nonce in the topic, followed by `key`."""
        nonce = re.findall(r'"nonce":"([^"]*)"', tool("consume", "_schemas", "--from", "beginning", "--exit-at-end"))[-1]
        path, body, now = "/v1/internal/change", b"DELETE\n%2Fconfig\n\nUser%3Aadmin\n%2Fconfig\n\n\n", int(time.time() * 1000)
        code = base64.b64encode(hmac.digest(nonce.encode() + key, f"{now}\n{writer.http.url}{path}\n".encode() + body, "sha256"))
        return Http(writer.http.url, None, ca.client()).post(
            path, body, headers={"millrace-signature": f"{now}:{code.decode()}"}
        )[0]

    def false_writer():
        class Listener(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.wfile.write(b'HTTP/1.0 200 OK\r\n\r\n{"instance":"false"}')

            def do_POST(self):
                seen.append(str(self.headers) + self.rfile.read(int(self.headers["content-length"])).decode())
                self.wfile.write(b"HTTP/1.0 401 Unauthorized\r\n\r\n")

        seen = []
        with (
            instance(
                folder, broker, "plain", *("kafkastore." + key for key in login("registry")), "authentication.method=BASIC"
            ).start() as plain,
            http.server.HTTPServer(("127.0.0.1", 0), Listener) as listener,
        ):
            threading.Thread(target=listener.serve_forever, args=(0.02,), daemon=True).start()
            claim = {"term": 99, "instance": "false", "nonce": "n", "url": f"http://127.0.0.1:{listener.server_port}"}
            tool("produce", "_schemas", "--key", '{"keytype":"NOOP","magic":0 }', given=json.dumps(claim))
            Api(Http(plain.http.url, ("shop", "pw"))).ok(
                "POST /subjects/orders-value/versions", {"version": 2}, record(amount="double")
            )
            listener.shutdown()
        assert seen and not re.search("(?i)authorization|" + base64.b64encode(b"shop:pw").decode()[:8], str(seen)), (
            "an address in the topic gets the change, but no password"
        )

    with broker, secured("one") as one, secured("two") as two:
        Api(one.http).ok("POST /subjects/salaries-value/versions", {"id": 1}, INT)
        assert [forge(one, key) for key in (b"", base64.b64encode(hashlib.pbkdf2_hmac("sha256", b"pw", b"_schemas", 4096)))] == [
            401,
            200,
        ], "a change can be signed only with the registry's password"
        shop, ci, nobody = (Api(Http(two.http.url, (user, "pw"), ca.client())) for user in ("shop", "ci", "nobody"))
        nobody.no("GET /subjects", 401)
        shop.ok("POST /subjects/orders-value/versions", {"id": 2}, LONG)
        assert_becomes(lambda: "by User:shop" in one.log() + two.log(), True, "the writer knows the caller")
        assert "by User:shop" in one.log() or re.search("(?i)timed? ?out", two.log()), "and was reached over TLS"
        shop.ok("POST /subjects/salaries-value/versions", {"id": 1}, INT)
        shop.no("POST /subjects/salaries-value/versions", 40301, LONG, "User:shop.*topic salaries")
        shop.no("DELETE /subjects/orders-value", 40301)
        shop.no("PUT /config", 40301, {"compatibility": "NONE"})
        shop.no("PUT /mode/orders-key", 40301, {"mode": "IMPORT"})
        shop.no("POST /contexts/.eu/subjects/orders-value/versions", 40301, INT)
        shop.ok("PUT /config/orders-key", {}, {"alias": "salaries-value"})
        shop.no("POST /subjects/orders-key/versions", 40301, LONG)
        ci.ok("POST /subjects/com.Order/versions", {}, INT)
        ci.no("POST /subjects/org.Order/versions", 40301, INT)
        job = Api(Http(two.http.url, None, ca.client(ca.issue("job"))))
        job.ok("POST /subjects/job/versions", {}, INT)
        job.no("DELETE /subjects/com.Order", 40301)
        false_writer()
