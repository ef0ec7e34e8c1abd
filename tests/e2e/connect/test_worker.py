"""One worker with the file connectors: the REST interface, bad settings, bad records, and offsets."""

import json

import confluent_kafka
import pytest

from lib.harness import assert_becomes
from lib.pipelines.connect import PLAIN_JSON, STRINGS, Worker, consume, produce


def source(file, topic="lines", **more):
    return {"connector.class": "FileStreamSource", "file": str(file), "topic": topic, **STRINGS, **more}


def sink(file, topics="lines", **more):
    return {"connector.class": "FileStreamSink", "file": str(file), "topics": topics, **STRINGS, **more}


def lines_of(path):
    return path.read_text().splitlines() if path.exists() else []


def values(platform, topic):
    return [message.value() for message in consume(platform.bootstrap, topic)]


def append(path, text):
    with path.open("a", newline="") as file:
        file.write(text)


@pytest.mark.settings("auto.create.topics.enable=false")
def test_a_file_goes_through_a_topic_into_a_file(platform, folder):
    connect, given, out = platform.worker, folder / "in.txt", folder / "out.txt"
    connect.create("out", sink(out))
    connect.await_task("out", says="which does not exist yet")
    connect.create("a b/c", source("in.txt"))
    connect.await_task("a b/c", says=f"waiting for {given} to be created")

    append(given, "a\r\n\r\n\nb\rc\nunfinished")
    connect.wait("out", lambda: lines_of(out) == ["a", "", "", "b", "c"])
    assert_becomes(
        lambda: connect.kafka_offsets("a b/c"), [{"partition": {"filename": "in.txt"}, "offset": {"position": 10}}], "offsets"
    )
    connect.await_committed("out", 5)
    assert_becomes(lambda: connect.tasks("out")[0].get("lag"), 0, "the sink has caught up")
    assert_becomes(lambda: connect.get("/connectors/out/topics")[1], {"out": {"topics": ["lines"]}}, "the topic is tracked")

    given.rename(folder / "in.1")
    append(given, "rotated\n")
    connect.wait("out", lambda: lines_of(out)[5:] == ["unfinished", "rotated"])

    # A connector of the same name goes on where the deleted one was.
    connect.remove("a b/c")
    assert connect.get(connect.path("a b/c", "/status"))[0] == 404
    connect.create("a b/c", source("in.txt"))
    append(given, "last\n")
    connect.wait("out", lambda: lines_of(out)[6:] == ["rotated", "last"])


def test_states_and_offsets(platform, folder):
    connect, given, out = platform.worker, folder / "in.txt", folder / "out.txt"
    append(given, "one\ntwo\n")
    assert connect.post("/connectors", {"name": "in", "config": source(given), "initial_state": "PAUSED"})[0] == 201
    assert connect.post("/connectors", {"name": "in", "config": source(given)})[0] == 409
    connect.await_task("in", "PAUSED")
    assert values(platform, "lines") == []
    connect.set_state("in", "resume")
    connect.create("out", sink(out))
    connect.await_committed("out", 2)

    moved = {"offsets": [{"partition": {"filename": str(given)}, "offset": {"position": 4}}]}
    assert connect.call("PATCH", "/connectors/in/offsets", moved)[0] == 400, "a running connector keeps its offsets"
    connect.set_state("in", "stop")
    assert connect.tasks("in") == []
    wrong = {"offsets": [{"partition": {"filename": str(given)}, "offset": {"line": 4}}]}
    assert "position" in connect.expect((400,), "PATCH", "/connectors/in/offsets", wrong)["message"]
    connect.expect((200,), "PATCH", "/connectors/in/offsets", moved)
    connect.set_state("in", "resume")
    connect.await_committed("out", 3)
    assert lines_of(out) == ["one", "two", "two"]

    connect.set_state("out", "stop")
    position = {"partition": {"kafka_topic": "lines", "kafka_partition": 0}, "offset": {"kafka_offset": 1}}
    connect.expect((200,), "PATCH", "/connectors/out/offsets", {"offsets": [position]})
    assert connect.offsets("out") == [position]
    connect.expect((200,), "PATCH", "/connectors/out/offsets", {"offsets": [{**position, "offset": None}]})
    assert connect.offsets("out") == []
    connect.set_state("in", "stop")
    for name in ("in", "out"):
        connect.expect((200,), "DELETE", f"/connectors/{name}/offsets")
        assert connect.offsets(name) == []
    connect.set_state("out", "resume")
    connect.wait("out", lambda: lines_of(out) == ["one", "two", "two"] * 2)


def test_wrong_settings_are_refused_with_their_keys(platform, folder):
    connect, good = platform.worker, sink("out.txt")
    (folder / "link").symlink_to("/etc")
    (folder / "dangling").symlink_to(folder.parent / "elsewhere")
    mask = {"transforms": "m", "transforms.m.type": "MaskField$Value", "transforms.m.fields": "a"}
    for changes, expected in [
        ({"connector.class": "FileStreamSinc"}, "did you mean 'FileStreamSink'"),
        ({"connector.class": " "}, "connector.class: a value is required"),
        ({"topics": "a b"}, "topics: 'a b' is not a valid topic name"),
        ({"errors.deadletterqueue.topic.name": "a/b"}, "not a valid topic name"),
        ({**mask, "transforms.m.fields": ","}, "transforms.m.fields: names no field"),
        *[
            ({"consumer.override.sasl.oauthbearer.token.endpoint.url": url}, "the path of a token")
            for url in ("file:out}${file:/etc/hostname", "file:dangling:key")
        ],
        ({"connector.class": "com.example.MainframeConnector"}, "Java plug-ins do not run here"),
        ({"fiel": "x"}, "fiel: FileStreamSinkConnector has no such setting; did you mean 'file'?"),
        ({"topic": "x"}, "did you mean 'topics'"),
        ({"tasks.max": "many"}, "tasks.max: 'many' is not a number"),
        ({"tasks.max": 2000}, "worker.tasks.max"),
        ({"topics.regex": "l.*"}, "either topics or topics.regex"),
        ({"errors.deadletterqueue.topic.name": "lines"}, "its own dead letter topic"),
        (
            {**mask, "transforms.m.feilds": "a"},
            "transforms.m.feilds: MaskField$Value has no such setting; did you mean 'fields'?",
        ),
        ({**mask, "transforms": ""}, "transforms.m.type: its name is not in the list 'transforms'"),
        ({**mask, "transforms.m.predicate": "p"}, "transforms.m.predicate"),
        ({"value.converter": None, "value.converter.schemas.enable": "false"}, "unless the connector also sets value.converter"),
        ({"consumer.override.max.pol.records": "1"}, "did you mean 'max.poll.records'"),
        ({"consumer.override.bootstrap.servers": "elsewhere:1"}, "the brokers of its worker"),
        ({"consumer.override.ssl.truststore.location": "/etc/hostname"}, "allowed.paths"),
        ({"topics": "${env:HOME}"}, "config.providers"),
        *[
            ({"file": path}, "allowed.paths")
            for path in ("/etc/x", "../x", "link/x", "missing/../link/x", "dangling", f"{folder}x/y")
        ],
    ]:
        assert expected in connect.refusal({**good, **changes}), changes
    for body in (b"{", b"[]", {"name": "x"}, {"name": "x", "config": {"a": {}}}, {"name": "x", "config": {**good, "name": "y"}}):
        assert connect.post("/connectors", body)[0] == 400, body
    assert connect.put("/connectors/%ff/config", good)[0] == 400
    assert connect.get("/connectors") == (200, [])

    checked = connect.expect(
        (200,), "PUT", "/connector-plugins/FileStreamSink/config/validate", {**good, "name": "n", "fiel": "x", "file": ""}
    )
    errors = {entry["value"]["name"]: entry["value"]["errors"] for entry in checked["configs"] if entry["value"]["errors"]}
    assert checked["error_count"] == 2 and set(errors) == {"file", "fiel"}


def test_a_bad_record_stops_its_task_or_goes_to_the_dead_letter_topic(platform, folder):
    connect, out = platform.worker, folder / "out.txt"
    bad = {"key": b"k", "value": b"{broken", "headers": [("h", b"\xff")]}
    produce(platform.bootstrap, "lines", [b'{"a":1}', bad, b'{"a":3}'])
    connect.create("out", sink(out, **PLAIN_JSON))
    failed = connect.await_task("out", "FAILED", "offset 1 of lines-0 failed in VALUE_CONVERTER")
    assert "errors.tolerance=all" in failed["trace"]
    assert lines_of(out) == ["{a=1}"] and connect.offsets("out")[0]["offset"] == {"kafka_offset": 1}

    restarted = connect.expect((202,), "POST", "/connectors/out/restart?includeTasks=true&onlyFailed=true")
    assert (restarted["connector"]["state"], restarted["tasks"][0]["state"]) == ("RUNNING", "RESTARTING")
    assert_becomes(lambda: platform.log().count("task out-0 has failed"), 2, "the task runs again")

    tolerant = {"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "dead"}
    connect.expect((200,), "PATCH", "/connectors/out/config", tolerant)
    connect.await_committed("out", 3)
    assert lines_of(out) == ["{a=1}", "{a=3}"]
    (dead,) = consume(platform.bootstrap, "dead")
    headers = dict(dead.headers())
    assert (dead.key(), dead.value(), headers["h"]) == (b"k", b"{broken", b"\xff")
    assert [headers[f"__connect.errors.{name}"] for name in ("topic", "offset", "stage")] == [b"lines", b"1", b"VALUE_CONVERTER"]
    assert "skipped: the record at offset 1 of lines-0" in platform.log()


def test_a_wrong_converter_and_a_misspelt_mask_are_named(platform):
    produce(platform.bootstrap, "avro", [b"\0\0\0\0\x01\x02a"])
    platform.worker.create("avro", sink("out.txt", "avro", **PLAIN_JSON))
    card = {"schema": {"type": "struct", "fields": [{"field": "card", "type": "string"}]}, "payload": {"card": "1"}}
    produce(platform.bootstrap, "cards", [json.dumps(card)])
    produce(platform.bootstrap, "text", [b"text"])
    platform.worker.create("text", sink("out.txt", "text", **{"value.converter": "JsonConverter"}))
    mask = {"value.converter": "JsonConverter", "transforms": "m", "transforms.m.type": "MaskField$Value"}
    platform.worker.create("cards", sink("out.txt", "cards", **mask, **{"transforms.m.fields": "crad"}))
    platform.worker.await_task("avro", "FAILED", "needs AvroConverter")
    platform.worker.await_task("text", "FAILED", "plain text needs StringConverter")
    platform.worker.await_task("cards", "FAILED", "has no 'crad'")


def test_a_registry_that_is_away_skips_no_record(platform, folder):
    connect = platform.worker
    produce(platform.bootstrap, "lines", [b"\0\0\0\0\x01\x02a"])
    away = {"value.converter": "AvroConverter", "value.converter.schema.registry.url": "http://me:hush-hush@127.0.0.1:1"}
    connect.create("out", sink("out.txt", **away, **{"errors.tolerance": "all"}))
    waiting = connect.await_task("out", says="waiting to try again")
    assert platform.registry.post("/subjects/lines-value/versions", {"schema": '"string"'})[1]["id"] == 1
    connect.expect((200,), "PATCH", "/connectors/out/config", {"value.converter.schema.registry.url": None})
    connect.wait("out", lambda: lines_of(folder / "out.txt") == ["a"])
    assert "hush-hush" not in json.dumps(waiting) + platform.log()


def test_a_transform_of_a_sink_has_the_offset(platform, folder):
    produce(platform.bootstrap, "lines", [b"{}", b"{}"])
    insert = {"transforms": "i", "transforms.i.type": "InsertField$Value", "transforms.i.offset.field": "at"}
    platform.worker.create("out", sink("out.txt", **PLAIN_JSON, **insert))
    platform.worker.wait("out", lambda: lines_of(folder / "out.txt") == ["{at=0}", "{at=1}"])


def test_topics_by_rules_and_by_an_expression(platform, folder):
    connect, out = platform.worker, folder / "out.txt"
    append(folder / "in.txt", "x\n" + "y" * 3000 + "\n")
    connect.create("out", {**sink(out), "topics": None, "topics.regex": r"new\..*"})
    connect.await_task("out", says="topics.regex")
    rules = {
        "topic.creation.default.partitions": 2,
        "topic.creation.groups": "small",
        "topic.creation.small.include": r"new\..*",
        "topic.creation.small.partitions": 3,
        "topic.creation.small.max.message.bytes": 2000,
    }
    connect.create("in", source("in.txt", "new.one", **rules))
    connect.await_task("in", "FAILED", "max.message.bytes of topic new.one is 2000")
    connect.create("other", source("in.txt", "other", **rules))
    connect.wait("other", lambda: len(values(platform, "other")) == 2)
    topics = confluent_kafka.Producer({"bootstrap.servers": platform.bootstrap}).list_topics(timeout=30).topics
    assert [len(topics[name].partitions) for name in ("new.one", "other")] == [3, 2]
    connect.wait("out", lambda: lines_of(out) == ["x"])


def test_providers_read_only_what_the_worker_allows(broker, folder):
    (folder / "secrets.properties").write_text("topic=from-a-secret\n")
    settings = [
        "config.providers=f,env",
        "config.providers.f.class=FileConfigProvider",
        "config.providers.env.param.allowlist.pattern=OPEN_.*",
    ]
    with Worker(folder, f"127.0.0.1:{broker.port}", settings).start() as worker:
        assert "allowed.paths" in worker.http.refusal(source("in.txt", "${f:/etc/os-release:ID}"))
        assert "PATH" in worker.http.refusal(source("in.txt", "${env:PATH}"))
        reference = f"${{f:{folder}/secrets.properties:topic}}"
        assert "from-a-secret" not in worker.http.refusal(source("in.txt", **{"batch.size": reference}))
        (folder / "large.properties").write_text("k=" + "v" * 500_000)
        many = {f"admin.override.{n}": f"${{f:{folder}/large.properties:k}}" for n in range(20)}
        assert "the settings are too long" in worker.http.refusal(source("in.txt", **many))
        append(folder / "in.txt", "x\n")
        assert worker.http.create("in", source("in.txt", reference))["config"]["topic"] == reference
        worker.http.wait("in", lambda: consume(f"127.0.0.1:{broker.port}", "from-a-secret"))


def test_a_standalone_worker_goes_on_from_its_offset_file(broker, folder):
    bootstrap, given = f"127.0.0.1:{broker.port}", folder / "in.txt"
    (folder / "in.properties").write_text("".join(f"{k}={v}\n" for k, v in {"name": "in", **source(given)}.items()))
    settings = [f"offset.storage.file.filename={folder}/offsets", f"connector.files={folder}/in.properties", "allowed.paths="]
    worker = Worker(folder, bootstrap, settings)
    for count, line in enumerate(["one", "two"], 1):
        append(given, line + "\n")
        with worker.start():
            worker.http.wait("in", lambda count=count: len(consume(bootstrap, "lines")) >= count)
            assert "allowed.paths" in worker.http.refusal(source(given)), "only the worker's own files may name any path"
            assert worker.stop(60) == 0
    assert [message.value() for message in consume(bootstrap, "lines")] == [b"one", b"two"]
    assert consume(bootstrap, "connect-configs") == []
