"""Tasks whose topics or brokers go away."""

import json
import signal

import confluent_kafka
import confluent_kafka.admin
import pytest

from lib.harness import eventually, pause
from lib.pipelines.connect import STRINGS, Worker, consume, produce

pytestmark = pytest.mark.settings(
    "group.initial.rebalance.delay.ms=0",
    "group.min.session.timeout.ms=100",
    "offsets.topic.num.partitions=2",
    "transaction.state.log.num.partitions=2",
    "auto.create.topics.enable=false",
)
QUICK = ["offset.storage.partitions=1", "status.storage.partitions=1", "offset.flush.interval.ms=100"]
SINK = {"connector.class": "FileStreamSink", "file": "out.txt", "topics": "t", **STRINGS}
SOURCE = {"connector.class": "FileStreamSource", "file": "in.txt", "topic": "t", **STRINGS}


@pytest.fixture
def bootstrap(broker):
    return f"127.0.0.1:{broker.port}"


@pytest.fixture
def admin(bootstrap):
    return confluent_kafka.admin.AdminClient({"bootstrap.servers": bootstrap})


def create_topic(admin):
    admin.create_topics([confluent_kafka.admin.NewTopic("t", 1)])["t"].result(30)


def test_a_sink_notices_a_new_topic_of_the_same_name(bootstrap, admin, folder):
    create_topic(admin)
    produce(bootstrap, "t", [b"old0", b"old1"])
    with Worker(folder, bootstrap, QUICK).start() as worker:
        worker.http.create("out", SINK)
        worker.http.await_committed("out", 2)
        pause(worker.process)
        admin.delete_topics(["t"])["t"].result(30)
        create_topic(admin)
        produce(bootstrap, "t", [b"new0", b"new1", b"new2"])
        worker.process.send_signal(signal.SIGCONT)
        worker.http.wait("out", lambda: (folder / "out.txt").read_text() == "old0\nold1\nnew0\nnew1\nnew2\n", 20)


@pytest.mark.parametrize("topic", ["config", "offset", "status"])
def test_health_names_a_deleted_topic_of_the_worker(bootstrap, admin, folder, topic):
    create_topic(admin)
    (folder / "in.txt").write_text("a line\n")
    with Worker(folder, bootstrap, [*QUICK, f"{topic}.storage.topic=own"]).start() as worker:
        worker.http.create("in", SOURCE)
        worker.http.wait("in", lambda: worker.http.offsets("in") and consume(bootstrap, "own"))
        admin.delete_topics(["own"])["own"].result(30)
        assert eventually(lambda: "topic own was deleted" in worker.http.get("/health")[1].get("reason", ""), 30)


def test_a_source_that_waits_in_the_middle_of_a_batch_does_not_repeat_its_start(bootstrap, admin, folder):
    """Tombstones need no registry, and the other records wait for it."""
    schema = {"type": "record", "name": "r", "fields": [{"name": "f", "type": ["null", "string"]}]}
    config = {"connector.class": "Datagen", "kafka.topic": "t", "schema.string": json.dumps(schema), "max.interval": 0}
    config |= {"random.seed": 0, "tasks.max": 4, "key.converter": "StringConverter"}
    config |= {"value.converter": "AvroConverter", "value.converter.schema.registry.url": "http://127.0.0.1:1"}
    config |= {"transforms": "f", "transforms.f.type": "ExtractField$Value", "transforms.f.field": "f"}
    with Worker(folder, bootstrap, QUICK).start() as worker:
        worker.http.create("in", config)
        worker.http.wait("in", lambda: worker.log().count("waiting to try again") == 4)
    assert "t" in admin.list_topics(timeout=30).topics, "a batch begins with a tombstone"
    assert consume(bootstrap, "t") == []


def test_a_transaction_ends_before_its_timeout(bootstrap, folder):
    (folder / "in.txt").write_text("x\n")
    settings = [*QUICK, "exactly.once.source.support=enabled", "producer.transaction.timeout.ms=1000"]
    with Worker(folder, bootstrap, settings).start() as worker:
        worker.http.create("in", {**SOURCE, "transaction.boundary": "interval", "transaction.boundary.interval.ms": 50000})
        worker.http.wait("in", lambda: worker.http.offsets("in"), 20)
    assert [message.value() for message in consume(bootstrap, "t")] == [b"x"]


def test_the_status_says_that_the_brokers_are_away(broker, bootstrap, folder):
    with Worker(folder, bootstrap, [*QUICK, "session.timeout.ms=1000", "heartbeat.interval.ms=100"]).start() as worker:
        worker.http.create("in", SOURCE)
        assert eventually(lambda: any(b"status-task" in m.key() for m in consume(bootstrap, "connect-status")), 60)
        worker.http.await_task("in", says="to be created")
        broker.kill()
        worker.http.await_task("in", "UNASSIGNED", "group connect-cluster", 40)
        broker.start()
        worker.http.await_task("in", says="to be created")
