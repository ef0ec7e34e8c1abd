"""Fields that a transform is to hide, and the secrets in a connector's settings."""

import json

import pytest

from lib.pipelines.connect import PLAIN_JSON, produce
from lib.pipelines.sinks import enveloped, field, struct
from lib.services import millrace

HIDDEN = "[hidden]"
ROW = struct(field("id", "int32"), field("ssn", "string"))
# Nothing listens on this port, so the task waits.
SETTINGS = {
    "connector.class": "JdbcSource",
    "connection.url": "jdbc:mysql://127.0.0.1:1/shop?password=sesame-1&user=ann",
    "connection.password": "sesame-2",
    "query.masked": "SELECT 'sesame-3'",
    "topic.prefix": "t",
    "value.converter": "AvroConverter",
    "value.converter.schema.registry.url": "http://ann:sesame@4@127.0.0.1:1",
    "value.converter.basic.auth.user.info": "ann:sesame-5",
    "admin.override.ssl.key.password": "sesame-6",
}


def step(kind, **settings):
    return {"transforms": "x", "transforms.x.type": kind, **{f"transforms.x.{key}": value for key, value in settings.items()}}


def test_a_transform_that_finds_nothing_to_hide_stops_its_task(platform, folder):
    row = {"id": 1, "ssn": "078-05-1120"}
    produce(platform.bootstrap, "plain", [{"value": json.dumps(row), "headers": [("token", "078-05-1120")]}])
    produce(platform.bootstrap, "typed", [enveloped(ROW, row)])
    produce(platform.bootstrap, "events", [enveloped(struct(field("after", ROW)), {"after": row})])
    cases = [("events", step("MaskField$Value", fields="ssn")), ("plain", step("DropHeaders", headers="tokn"))]
    for topic in "plain", "typed":
        cases += [(topic, step("MaskField$Value", fields="id,snn")), (topic, step("ReplaceField$Value", exclude="SSN"))]
    sink = {"connector.class": "FileStreamSink", "file": "out.txt", "errors.tolerance": "all"}
    for number, (topic, transform) in enumerate(cases):
        platform.worker.create(f"c{number}", sink | {"topics": topic} | (PLAIN_JSON if topic == "plain" else {}) | transform)
    for number in range(len(cases)):
        assert "transforms.x." in platform.worker.await_task(f"c{number}", "FAILED", "under another name")["trace"]
    assert (folder / "out.txt").read_text() == ""

    platform.worker.create("some", sink | {"topics": "typed"} | step("ReplaceField$Value", exclude="ssn,card", optional="card"))
    platform.worker.await_committed("some", 1)
    assert (folder / "out.txt").read_text() == "Struct{id=1}\n"


def test_a_predicate_that_selects_nothing_stops_a_task_that_has_data_to_hide(platform, folder):
    for topic in "people", "products":
        produce(platform.bootstrap, topic, [enveloped(ROW, {"id": 1, "ssn": topic})])
    sink = {"connector.class": "FileStreamSink", "file": "out.txt", "topics": "people,products", "predicates": "p"}
    sink |= step("MaskField$Value", fields="ssn", predicate="p")
    by_topic = sink | {"predicates.p.type": "TopicNameMatches"}
    platform.worker.create("misspelt", by_topic | {"predicates.p.pattern": "peple"})
    platform.worker.create("not negated", sink | {"predicates.p.type": "RecordIsTombstone"})
    platform.worker.await_task("misspelt", "FAILED", "matches no topic of the connector")
    platform.worker.await_task("not negated", "FAILED", "negate=true")
    assert (folder / "out.txt").read_text() == ""

    platform.worker.create("right", by_topic | {"predicates.p.pattern": "people"})
    platform.worker.await_committed("right", 2)
    assert sorted((folder / "out.txt").read_text().split()) == ["Struct{id=1,ssn=products}", "Struct{id=1,ssn=}"]


def test_no_field_stays_unconverted_and_no_byte_is_replaced(platform):
    produce(platform.bootstrap, "plain", ['{"id": 1}'])
    produce(platform.bootstrap, "typed", [enveloped(ROW, {"id": 1, "ssn": ""})])
    produce(platform.bootstrap, "latin", ["caf\xe9".encode("latin-1")])
    sink = {"connector.class": "FileStreamSink", "file": "out.txt"}
    time = step("TimestampConverter$Value", field="di", **{"target.type": "Timestamp"})
    cases = [
        ({"topics": "typed"} | step("Cast$Value", spec="di:string"), "has no 'di'"),
        ({"topics": "plain"} | PLAIN_JSON | time, "has no 'di'"),
        ({"topics": "latin", "value.converter": "StringConverter"}, "not UTF-8"),
    ]
    for number, (settings, _) in enumerate(cases):
        platform.worker.create(f"c{number}", sink | settings)
    for number, (_, reason) in enumerate(cases):
        platform.worker.await_task(f"c{number}", "FAILED", reason)


def test_a_transform_changes_no_number_and_keeps_a_tombstone(platform, folder):
    produce(platform.bootstrap, "t", [None, '{"n": 300, "word": "yes"}'])
    sink = {"connector.class": "FileStreamSink", "file": "other.txt", "topics": "t", **PLAIN_JSON}
    for spec in "n:int8", "word:boolean":
        platform.worker.create(spec, sink | step("Cast$Value", spec=spec))
        platform.worker.await_task(spec, "FAILED", "would change in a cast")
    platform.worker.create("hoist", sink | {"file": "out.txt"} | step("HoistField$Value", field="f"))
    platform.worker.await_committed("hoist", 2)
    assert (folder / "out.txt").read_text().splitlines()[0] == "null"


def test_no_answer_has_a_secret_unless_it_is_asked_for(platform):
    worker = platform.worker
    answers = [worker.create("c", SETTINGS), worker.await_task("c", says="waiting to try again")]
    answers += [worker.expect((200,), "GET", f"/connectors/c{rest}") for rest in ("", "/tasks", "/status", "/offsets")]
    answers += [worker.get("/connectors?expand=info&expand=status"), worker.call("PATCH", "/connectors/c/config", {})]
    shown = worker.get("/connectors/c/config")[1]
    answers += [shown, worker.expect((200,), "PUT", "/connector-plugins/JdbcSource/config/validate", shown)]
    assert "sesame" not in json.dumps(answers) + platform.log()
    assert shown["connection.url"] == f"jdbc:mysql://127.0.0.1:1/shop?password={HIDDEN}&user=ann"

    moved = shown["connection.url"].replace("shop", "other")
    worker.create("c", shown | {"connection.url": moved})
    expected = SETTINGS | {"name": "c", "connection.url": SETTINGS["connection.url"].replace("shop", "other")}
    assert worker.get("/connectors/c/config?secrets=true")[1] == expected
    for wrong in {"topic.prefix": HIDDEN}, {"connection.url": f"jdbc:mysql://127.0.0.1:1/shop?user={HIDDEN}"}:
        assert "no stored secret" in worker.expect((400,), "PUT", "/connectors/c/config", shown | wrong)["message"]
    assert "no stored secret" in worker.refusal(shown | {"name": "refused"})


@pytest.mark.settings("connect.rest.hide.secrets=true")
def test_a_worker_can_refuse_to_show_secrets(platform):
    platform.worker.create("c", SETTINGS)
    assert platform.worker.get("/connectors/c/config?secrets=true")[0] == 403


def test_an_export_hides_secrets_and_can_be_applied(platform, folder):
    def run(*words):
        return millrace(platform, *words, "--connect-url", platform.worker.url)

    def apply(text):
        (folder / "manifest.yaml").write_text(text)
        return run("apply", "-f", folder / "manifest.yaml")

    platform.worker.create("c", SETTINGS)
    hidden, whole = (run("export", "--only", "connectors", *more)[1] for more in ([], ["--secrets"]))
    assert "sesame" not in hidden and whole.count("sesame") == 6
    assert all("the cluster matches the file" in apply(text)[1] for text in (hidden, whole))
    assert apply(hidden.replace("shop", "other"))[0] == 0
    assert run("export", "--only", "connectors", "--secrets")[1] == whole.replace("shop", "other")
    platform.worker.remove("c")
    assert "export with --secrets" in apply(hidden)[1]
    assert apply(whole)[0] == 0 and platform.worker.get("/connectors/c/config?secrets=true")[1] == SETTINGS | {"name": "c"}
