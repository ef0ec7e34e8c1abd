"""A record that a task gives up is kept and counted, and a new copy does not begin in the middle of a topic."""

import json
import time

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from lib.harness import assert_becomes
from lib.pipelines.connect import PLAIN_JSON, STRINGS, consume, produce
from lib.services import await_services, millrace
from lib.targets.databases import Sqlite

SINK = {"connector.class": "FileStreamSink", "file": "out.txt", "topics": "t", "errors.tolerance": "all", **PLAIN_JSON}
SOURCE = {"connector.class": "FileStreamSource", "file": "in.txt", "topic": "t", "errors.tolerance": "all", **STRINGS}


def facts_of(message):
    return {name.removeprefix("__connect.errors."): value.decode() for name, value in message.headers()}


def await_skipped(worker, name, count):
    assert_becomes(lambda: worker.tasks(name)[0].get("skipped"), count, "the count in the status", 60)


@pytest.mark.settings("group.min.session.timeout.ms=1000")
def test_skips_are_kept_and_reported_until_a_user_restarts_the_connector(platform):
    worker = platform.worker
    produce(platform.bootstrap, "t", [b"{bad", b"{}", b"{worse"])
    worker.create("my sink", SINK)
    worker.await_committed("my sink", 3)
    letters = consume(platform.bootstrap, "connect-dead-letters-my-sink")
    assert [(m.value(), facts_of(m)["topic"], facts_of(m)["offset"]) for m in letters] == [
        (b"{bad", "t", "0"),
        (b"{worse", "t", "2"),
    ]
    assert facts_of(letters[0])["exception.message"]
    assert 'skipped_records_total{connector="my sink",task="0"} 2' in platform.get("/metrics")[1]

    platform.stop()
    await_services(platform.start())
    await_skipped(worker, "my sink", 2)
    assert worker.get("/health")[1]["status"] == "degraded"
    code, text = millrace(platform, "connect", "status", "my sink", "--url", worker.url)
    assert code != 0 and "Skipped records: 2. They are in the topic connect-dead-letters-my-sink" in text
    assert "SKIPPING" in millrace(platform, "connect", "list", "--url", worker.url)[1]

    assert millrace(platform, "connect", "restart", "my sink", "--url", worker.url)[0] == 0
    await_skipped(worker, "my sink", None)
    assert_becomes(lambda: worker.get("/health")[1]["status"], "serving", "the health")


def test_an_old_dead_letter_does_not_expire_at_once(platform):
    admin, old_ms = AdminClient({"bootstrap.servers": platform.bootstrap}), int(time.time() - 30 * 86_400) * 1000
    for created in admin.create_topics([NewTopic("t", 1, config={"retention.ms": "-1"}), NewTopic("named", 1)]).values():
        created.result(30)
    produce(platform.bootstrap, "t", [{"value": b"{bad", "timestamp": old_ms}])
    platform.worker.create("a", SINK)
    platform.worker.create("b", SINK | {"errors.deadletterqueue.topic.name": "named"})
    for name in "ab":
        platform.worker.await_committed(name, 1)
    (described,) = admin.describe_configs([ConfigResource("topic", "connect-dead-letters-a")]).values()
    assert described.result(30)["retention.ms"].value == "-1"
    (letter,) = consume(platform.bootstrap, "named")
    assert letter.timestamp()[1] > old_ms and facts_of(letter)["timestamp"] == str(old_ms)


def test_an_expression_matches_no_dead_letters(platform):
    produce(platform.bootstrap, "t", [b"{bad"])
    platform.worker.create("all", SINK | {"topics": None, "topics.regex": "t|.*dead.*"})
    await_skipped(platform.worker, "all", 1)
    platform.worker.create("later", SINK | {"topics": None, "topics.regex": "t|.*dead.*"})
    platform.worker.await_committed("later", 1)
    assert [entry["partition"]["kafka_topic"] for entry in platform.worker.offsets("later")] == ["t"]


@pytest.mark.parametrize("fencing", ["false", "true"])
def test_a_source_keeps_what_it_cannot_write(platform, folder, fencing):
    (folder / "in.txt").write_text(f"1\nword\n{'9' * 2_000_000}\n")
    cast = {"transforms": "c", "transforms.c.type": "Cast$Value", "transforms.c.spec": "int32", "source.fencing": fencing}
    platform.worker.create("cast", SOURCE | cast)
    platform.worker.create("large", SOURCE | {"source.fencing": fencing})
    for name, expected in {
        "cast": [(4, "TRANSFORMATION"), (2_000_000, "TRANSFORMATION")],
        "large": [(2_000_000, "KAFKA_PRODUCE")],
    }.items():
        await_skipped(platform.worker, name, len(expected))
        topic = f"connect-dead-letters-{name}"
        assert_becomes(
            lambda: [(len(m.value()), facts_of(m)["stage"]) for m in consume(platform.bootstrap, topic)], expected, topic
        )  # noqa: B023
        assert "in.txt" in facts_of(consume(platform.bootstrap, topic)[0])["source.partition"]


def test_a_dead_letter_has_nothing_that_was_to_be_masked(platform, folder):
    (folder / "in.txt").write_text("4111-1111\n")
    steps = {"transforms": "h,c,m", "transforms.h.type": "HoistField$Value", "transforms.h.field": "card"}
    steps |= {"transforms.c.type": "Cast$Value", "transforms.c.spec": "card:int64"}
    platform.worker.create("in", SOURCE | steps | {"transforms.m.type": "MaskField$Value", "transforms.m.fields": "card"})
    platform.worker.await_task("in", "FAILED", "data that a transform was to hide")
    assert consume(platform.bootstrap, "connect-dead-letters-in") == []


def test_a_new_upsert_sink_needs_the_beginning_of_its_topic(platform, folder):
    db, worker = Sqlite(folder / "copy.db"), platform.worker
    db.run("CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE log (id int)")
    produce(platform.bootstrap, "t", [json.dumps({"id": n}) for n in range(3)])
    admin = AdminClient({"bootstrap.servers": platform.bootstrap})
    (deletion,) = admin.delete_records([TopicPartition("t", 0, 2)]).values()
    deletion.result(30)
    config = {"connector.class": "JdbcSinkConnector", "topics": "t", **PLAIN_JSON, **db.login()}
    worker.create("copy", config | {"insert.mode": "upsert", "pk.mode": "record_value", "pk.fields": "id"})
    worker.await_task("copy", "FAILED", "offsets 0 to 1 of t-0 were deleted")
    assert db.rows("SELECT * FROM t") == []
    worker.create("appends", config | {"table.name.format": "log", "insert.mode": "insert"})
    worker.await_committed("appends", 3)

    worker.set_state("copy", "stop")
    position = {"partition": {"kafka_topic": "t", "kafka_partition": 0}, "offset": {"kafka_offset": 2}}
    worker.expect((200,), "PATCH", worker.path("copy", "/offsets"), {"offsets": [position]})
    worker.set_state("copy", "resume")
    assert_becomes(lambda: db.rows("SELECT * FROM t"), [("2",)], "the user has accepted the loss", 30)


@pytest.mark.settings("log.cleaner.backoff.ms=100")
def test_compaction_is_no_loss_for_a_new_upsert_sink(platform, folder):
    def is_compacted():
        produce(platform.bootstrap, "t", [{"key": "1", "value": '{"id": 1}'}])
        return consume(platform.bootstrap, "t")[0].offset() > 2

    compacted = {"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"}
    admin, db = AdminClient({"bootstrap.servers": platform.bootstrap}), Sqlite(folder / "copy.db")
    admin.create_topics([NewTopic("t", 1, config=compacted)])["t"].result(30)
    assert_becomes(is_compacted, True, "the first records are gone", 60)
    db.run("CREATE TABLE t (id int PRIMARY KEY)")
    keyed = {"insert.mode": "upsert", "pk.mode": "record_value", "pk.fields": "id"}
    platform.worker.create("copy", {"connector.class": "JdbcSinkConnector", "topics": "t", **keyed, **PLAIN_JSON, **db.login()})
    platform.worker.wait("copy", lambda: db.rows("SELECT * FROM t") == [("1",)])
