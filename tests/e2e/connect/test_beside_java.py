"""Beside the workers of Apache Kafka 4.3.1: the same answers, and each takes over from the other."""

import json
import time

import pytest
from confluent_kafka.admin import AdminClient

from lib.harness import eventually, poll_until
from lib.peers.apache_kafka import Kafka
from lib.peers.java_connect import STRING, JavaWorker, worker_keys
from lib.pipelines.connect import Worker, consume

pytestmark = [
    pytest.mark.kafka,
    pytest.mark.clients("java-tools"),
    pytest.mark.timeout(900),
    pytest.mark.settings(
        "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2"
    ),
]
SOURCE, SINK = (f"org.apache.kafka.connect.file.FileStream{kind}Connector" for kind in ("Source", "Sink"))


def our_worker(folder, broker, keys):
    return Worker(folder, f"127.0.0.1:{broker.port}", keys).start()


def append_and_await(worker, folder, lines, line):
    lines.append(line)
    with (folder / "in.txt").open("a") as file:
        file.write(line + "\n")
    out = folder / "out.txt"
    assert poll_until(lambda: out.exists() and line in out.read_text(), 120), worker.log()
    end = [{"position": (folder / "in.txt").stat().st_size}]
    assert eventually(lambda: [entry["offset"] for entry in worker.http.kafka_offsets("in")] == end, 60)
    assert out.read_text().splitlines() == lines


def file_connectors(folder):
    return {
        "in": {"connector.class": SOURCE, "file": str(folder / "in.txt"), "topic": "lines"},
        "out": {"connector.class": SINK, "file": str(folder / "out.txt"), "topics": "lines"},
    }


def test_a_group_is_taken_over_and_given_back(broker, folder):
    keys, lines = worker_keys("g", **{"exactly.once.source.support": "enabled"}), []
    connectors = file_connectors(folder)
    with JavaWorker(folder, broker, keys) as java:
        for name, config in {**connectors, "resting": {**connectors["out"], "topics": "other"}}.items():
            java.http.create(name, config)
        java.http.set_state("resting", "stop")
        append_and_await(java, folder, lines, "from Java")
        with our_worker(folder, broker, keys) as ours:
            ours.http.wait("in", lambda: "not Millrace's workers" in ours.http.get("/health")[1].get("reason", ""))
            assert "starting task" not in ours.log()
            assert java.stop(60)
            append_and_await(ours, folder, lines, "from Millrace")
            assert ours.http.get("/connectors/resting/status")[1]["connector"]["state"] == "STOPPED"
            ours.http.create("in", {**connectors["in"], "batch.size": "7"})
            ours.http.set_state("resting", "pause")
            append_and_await(ours, folder, lines, "with other settings")
            assert ours.stop(60) == 0
    with JavaWorker(folder, broker, keys) as java:
        append_and_await(java, folder, lines, "from Java again")
        assert java.http.get("/connectors/in/tasks")[1][0]["config"]["batch.size"] == "7"
        assert java.http.get("/connectors/resting/status")[1]["connector"]["state"] == "PAUSED"
        assert " ERROR " not in java.log()


def test_an_offset_file_is_taken_over_and_given_back(broker, folder):
    files, lines = [], []
    for name, config in file_connectors(folder).items():
        files.append(folder / f"{name}.properties")
        files[-1].write_text("".join(f"{key}={value}\n" for key, value in {"name": name, **config}.items()))
    keys = [
        f"key.converter={STRING}",
        f"value.converter={STRING}",
        f"offset.storage.file.filename={folder}/offsets",
        "offset.flush.interval.ms=200",
    ]
    for turn in range(3):
        own = [*keys, f"connector.files={files[0]},{files[1]}"]
        with our_worker(folder, broker, own) if turn == 1 else JavaWorker(folder, broker, keys, *files) as worker:
            append_and_await(worker, folder, lines, f"turn {turn}")
            worker.stop(60)
    assert len(consume(f"127.0.0.1:{broker.port}", "lines")) == 3


# Members that differ on purpose, or from run to run. docs/reference/differences-from-kafka-connect.md has the reasons.
OURS_ONLY = {"activity", "lag"}
UNCOMPARED = {"worker_id", "version", "commit", "message", "last_modified"}
# The status of Java's worker and of ours, where they differ on purpose.
OTHER_STATUS = {"broken JSON": (500, 400), "no config": (500, 400), "an unknown key": (201, 400)}


def comparable(answer):
    if isinstance(answer, dict):
        return {key: "" if key in UNCOMPARED else comparable(value) for key, value in answer.items() if key not in OURS_ONLY}
    return sorted(map(comparable, answer), key=str) if isinstance(answer, list) else answer


def conversation(connect, broker, folder, side):
    """Yields (what was asked, status, answer)."""
    (folder / f"{side}.txt").write_text("one\ntwo\n")
    source = {"connector.class": SOURCE, "file": f"{folder}/{side}.txt", "topic": side}
    sink = {"connector.class": "FileStreamSink", "file": f"{folder}/{side}.out", "topics": side, "tasks.max": 2}
    at_start = {"partition": {"filename": source["file"]}, "offset": {"position": 0}}
    at_one = {"partition": {"kafka_topic": side, "kafka_partition": 0}, "offset": {"kafka_offset": 1}}

    def settled(name, state, tasks):
        def probe():
            answer = connect.get(f"/connectors/{name}/status")[1]
            return "tasks" in answer and [part["state"] for part in [answer["connector"], *answer["tasks"]]] == [state] * (
                1 + tasks
            )

        assert poll_until(probe, 120, 0.1), (name, state)

    def ask(method, path, body=None, what=None, part=lambda answer: answer):
        status, answer = connect.call(method, path, body)
        return what or f"{method} {path}", status, comparable(part(answer)) if answer else answer

    for method, path in [
        ("GET", ""),
        ("DELETE", ""),
        *(("GET", f"/{rest}") for rest in ("config", "status", "tasks", "offsets", "topics")),
    ]:
        yield ask(method, f"/connectors/none{path}")
    for method, path in [
        ("PUT", "pause"),
        ("PUT", "resume"),
        ("PUT", "stop"),
        ("POST", "restart"),
        ("POST", "tasks/0/restart"),
        ("DELETE", "offsets"),
    ]:
        yield ask(method, f"/connectors/none/{path}")
    yield ask("PATCH", "/connectors/none/config", {})
    yield ask("GET", "/")
    yield ask("GET", "/connectors")
    yield ask("POST", "/connectors", b"{", "broken JSON")
    yield ask("POST", "/connectors", {"name": "x"}, "no config")
    yield ask("POST", "/connectors", {"name": "x", "config": {"connector.class": SOURCE}}, "a key is missing")
    yield ask("PUT", "/connectors/x/config", {**source, "name": "y"}, "another name")
    yield ask("PUT", "/connectors/x/config", {**source, "tasks.max": 0}, "no tasks")
    yield ask("POST", "/connectors", {"name": "in", "config": source}, "create", lambda answer: {**answer, "tasks": None})
    settled("in", "RUNNING", 1)
    yield ask("POST", "/connectors", {"name": "in", "config": source}, "create twice")
    yield ask("PUT", "/connectors/out/config", sink, "create by PUT", lambda answer: {**answer, "tasks": None})
    settled("out", "RUNNING", 2)
    connect.await_committed("out", 2)
    assert eventually(lambda: connect.offsets("in") and connect.get("/connectors/out/topics")[1]["out"]["topics"], 60)
    for name in ("in", "out"):
        for rest in ("", "/config", "/status", "/tasks/0/status", "/tasks/7/status", "/topics"):
            yield ask("GET", f"/connectors/{name}{rest}")
        yield ask("GET", f"/connectors/{name}/offsets", part=lambda found: {"offsets": connect.without_own(found["offsets"])})
        yield ask("GET", f"/connectors/{name}/tasks", part=lambda tasks: [task["id"] for task in tasks])
        yield ask("DELETE", f"/connectors/{name}/offsets")
    yield ask("GET", "/connectors?expand=status&expand=info")
    yield ask("PATCH", "/connectors/in/config", {"batch.size": "5"})
    for path in ("restart", "restart?onlyFailed=true", "restart?includeTasks=true", "tasks/0/restart", "tasks/7/restart"):
        settled("out", "RUNNING", 2)
        for _ in range(50):  # Java answers 409 while it rebalances after a change
            if (answer := ask("POST", f"/connectors/out/{path}"))[1] != 409:
                break
            time.sleep(0.2)
        yield answer
    for verb, state, tasks in [("pause", "PAUSED", 2), ("resume", "RUNNING", 2), ("stop", "STOPPED", 0)]:
        yield ask("PUT", f"/connectors/out/{verb}")
        settled("out", state, tasks)
        yield ask("GET", "/connectors/out/status", what=f"status after {verb}")
    connect.set_state("in", "stop")
    settled("in", "STOPPED", 0)
    # The restarts can leave an unused member id, and Java cannot alter the offsets until that has expired
    # (tests/findings/kafka-group-without-members-is-not-empty.sh).
    admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{broker.port}"})
    eventually(lambda: admin.describe_consumer_groups(["connect-out"])["connect-out"].result().state.name == "EMPTY", 120, 0.2)
    for name, position in (("in", at_start), ("out", at_one)):
        path = f"/connectors/{name}/offsets"
        yield ask("PATCH", path, {"offsets": []}, "no offsets")
        yield ask("PATCH", path, {"offsets": [position]})
        yield ask("GET", path, what="altered")
        yield ask("DELETE", path, what="reset")
        yield ask("GET", path, what="after the reset")
        yield ask("PUT", f"/connectors/{name}/topics/reset")
        yield ask("DELETE", f"/connectors/{name}")
    yield ask(
        "GET", "/connector-plugins", part=lambda found: [(p["class"], p["type"]) for p in found if "FileStream" in p["class"]]
    )
    some = ("file", "topic", "batch.size", "tasks.max", "transaction.boundary")
    yield ask(
        "GET",
        f"/connector-plugins/{SOURCE}/config",
        part=lambda all: [(o["type"], o["default_value"]) for o in all if o["name"] in some],
    )
    yield ask("GET", "/connector-plugins/none/config")
    for what, config in (("valid", {**source, "name": "x"}), ("invalid", {**source, "name": "x", "batch.size": "big"})):
        wrong = lambda answer: [answer["name"], *(c["value"]["name"] for c in answer["configs"] if c["value"]["errors"])]  # noqa: E731
        yield ask("PUT", "/connector-plugins/FileStreamSource/config/validate", config, what, wrong)
    yield ask("PUT", "/connector-plugins/FileStreamSink/config/validate", source, "another class")
    yield ask("PUT", "/admin/loggers/com.example", {"level": "DEBUG"})
    yield ask("PUT", "/admin/loggers/com.example?scope=cluster", {"level": "DEBUG"})
    yield ask("GET", "/admin/loggers/com.example")
    yield ask("GET", "/admin/loggers/none")
    yield ask("PUT", "/connectors/x/config", {**source, "fiel": "x"}, "an unknown key")


def test_the_rest_interface_answers_call_by_call_as_kafkas(broker, folder):
    with JavaWorker(folder, broker, worker_keys("a")) as java:
        theirs = list(conversation(java.http, broker, folder, "side-a"))
    with our_worker(folder, broker, worker_keys("b")) as worker:
        ours = list(conversation(worker.http, broker, folder, "side-b"))
    differences = []
    for expected, found in zip(theirs, ours, strict=True):
        if found[0] in OTHER_STATUS:
            same = (expected[1], found[1]) == OTHER_STATUS[found[0]]
        else:
            same = json.dumps(expected, sort_keys=True).replace("side-a", "side-b") == json.dumps(found, sort_keys=True)
        differences += [] if same else [f"Java: {expected}\nours: {found}"]
    assert not differences, "\n".join(differences)


def test_our_workers_on_a_broker_of_apache_kafka(folder):
    keys, lines = worker_keys("g", **{"exactly.once.source.support": "enabled"}), []
    with Kafka(folder) as kafka:
        kafka.format()
        kafka.spawn().wait()
        for line in ("first", "after a restart"):
            with our_worker(folder, kafka, keys) as worker:
                for name, config in file_connectors(folder).items() if not lines else []:
                    worker.http.create(name, config)
                append_and_await(worker, folder, lines, line)
                assert worker.stop() == 0
