"""The cases of the argument in src/platform/connectors/s3/sink.cc. Garage ignores conditional writes."""

import random
import signal
import time

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient

from lib.harness import assert_becomes, eventually, pause
from lib.pipelines.connect import produce
from lib.pipelines.sinks import lines_of

pytestmark = [pytest.mark.object_stores, pytest.mark.clients("object-stores")]
ON_GARAGE = pytest.mark.parametrize("store", ["garage"], indirect=True)
BY_CLOCK = {"format.class": "json", "flush.size": 10**6, "rotate.schedule.interval.ms": 300}
BY_FIELD = {**BY_CLOCK, "partitioner.class": "FieldPartitioner", "partition.field.name": "k"}
# A record that is read again a moment later would get another folder.
BY_WALLCLOCK = {**BY_CLOCK, "partitioner.class": "TimeBased", "path.format": "HH-mm-ss.SSS", "partition.duration.ms": 200}
FOLDERS = 150


def numbers(objects):
    return sorted(line["n"] for content in objects.values() for line in lines_of(content))


def values(first, end):
    return [{"n": n, "k": n % FOLDERS} for n in range(first, end)]


def freeze_within_a_round(sink, bucket):
    """Stops the worker when some of the objects for 2 * FOLDERS records are visible, and returns those."""
    sink.produce(values(0, 2 * FOLDERS))
    sink.create(bucket.settings, BY_FIELD)
    assert eventually(bucket.names, 30, 0.001)
    pause(sink.worker.process)
    seen = bucket.objects()
    assert len(seen) < FOLDERS - 1, "the round is not complete"
    return seen


@ON_GARAGE
def test_a_round_that_a_kill_has_interrupted_is_repeated_exactly(sink, bucket):
    seen = freeze_within_a_round(sink, bucket)
    sink.produce(values(2 * FOLDERS, 3 * FOLDERS))
    sink.kill_and_start()
    sink.await_committed(3 * FOLDERS)
    objects = bucket.objects()
    assert numbers(objects) == list(range(3 * FOLDERS))
    assert {name: objects[name] for name in seen} == seen


@ON_GARAGE
def test_names_stay_if_the_first_records_of_the_round_are_gone(sink, bucket):
    seen = freeze_within_a_round(sink, bucket)
    admin = AdminClient({"bootstrap.servers": sink.bootstrap})
    for future in admin.delete_records([TopicPartition("t", 0, FOLDERS)]).values():
        future.result()
    sink.config["behavior.on.missing.records"] = "warn"
    sink.kill_and_start()
    sink.await_committed(2 * FOLDERS)
    objects = bucket.objects()
    assert numbers(objects) == list(range(FOLDERS, 2 * FOLDERS))
    assert seen.keys() < objects.keys()


@ON_GARAGE
def test_a_task_that_has_lost_its_partition_finishes_its_round_without_harm(sink, bucket):
    freeze_within_a_round(sink, bucket)
    sink.produce(values(2 * FOLDERS, 3 * FOLDERS))
    with sink.second_worker() as successor:
        successor.create(bucket.settings, BY_FIELD)
        sink.await_committed(3 * FOLDERS)
        before = bucket.objects()
        sink.worker.process.send_signal(signal.SIGCONT)
        assert_becomes(lambda: sink.log().count("stored topics/") >= FOLDERS, True, "the old task has stored its round")
    assert bucket.objects() == before and numbers(before) == list(range(3 * FOLDERS))


@ON_GARAGE
def test_a_task_that_has_lost_its_partition_begins_no_round(sink, bucket):
    sink.produce(values(0, 5))
    sink.create(bucket.settings, BY_CLOCK, {"rotate.schedule.interval.ms": -1, "rotate.interval.ms": 2000})
    sink.await_activity("5 records wait")
    pause(sink.worker.process)
    with sink.second_worker() as successor:
        successor.create(bucket.settings, BY_CLOCK, {"flush.size": 2})
        sink.await_committed(5)
        sink.worker.process.send_signal(signal.SIGCONT)
    sink.produce(values(5, 6))
    sink.await_committed(6)
    assert numbers(bucket.objects()) == list(range(6))


@pytest.mark.parametrize("store", ["minio", "seaweedfs", "garage"], indirect=True)
def test_random_kills_of_the_worker_and_the_store(sink, bucket, seed):
    sink.create_topic("t", 3)
    sink.create(bucket.settings, BY_WALLCLOCK)
    count, seen = 0, {}
    for kill in range(6):
        goal = sink.log().count("stored topics/") + random.randint(1, 8)
        deadline = time.monotonic() + 60
        while sink.log().count("stored topics/") < goal:
            assert time.monotonic() < deadline, "the sink makes no progress"
            sink.produce(values(count, count + 3), partition=random.randrange(3))
            count += 3
            time.sleep(0.02)
        # The other two lose or damage what they have not synced, which is not the subject here.
        if kill == 3 and type(bucket.store).__name__ == "MinIO":
            bucket.store.kill()
            sink.produce(values(count, count + 3))
            count += 3
            sink.await_activity("no answer")
            bucket.store.start()
        else:
            sink.worker.kill()
            seen |= bucket.objects()
            sink.kill_and_start()
    sink.await_committed(count, partitions=3)
    objects = bucket.objects()
    assert numbers(objects) == list(range(count))
    assert {name: objects.get(name) for name in seen} == seen


def recreate_topic(sink):
    admin = AdminClient({"bootstrap.servers": sink.bootstrap})
    admin.delete_topics(["t"])["t"].result(30)
    sink.topics.clear()


@pytest.mark.parametrize("is_running", [True, False])
def test_a_recreated_topic_replaces_no_object(sink, bucket, is_running):
    sink.produce(values(0, 8))
    sink.create(bucket.settings, {"format.class": "json", "flush.size": 3})
    sink.await_activity("2 records wait")
    if not is_running:
        sink.await_committed(6)
        sink.worker.kill()
    recreate_topic(sink)
    sink.produce(values(8, 14))
    if not is_running:
        sink.kill_and_start()
    expected = [n for n in range(14) if is_running or n not in (6, 7)]
    assert_becomes(lambda: numbers(bucket.objects()), expected, "the stored records", 30)


def test_a_new_connector_replaces_no_object_unless_its_offsets_were_set(sink, bucket):
    sink.produce(values(0, 3))
    sink.create(bucket.settings, {"format.class": "json", "flush.size": 3})
    sink.await_committed(3)
    sink.connect.remove("sink")
    recreate_topic(sink)
    sink.produce(values(3, 6))
    for _ in range(2):
        sink.connect.delete("/connectors/other")
        sink.connect.create("other", sink.config)
        sink.connect.await_task("other", "FAILED", "already exists")
    assert numbers(bucket.objects()) == [0, 1, 2]
    sink.connect.set_state("other", "stop")
    sink.connect.expect((200,), "DELETE", "/connectors/other/offsets")
    sink.connect.set_state("other", "resume")
    assert_becomes(lambda: numbers(bucket.objects()), [3, 4, 5], "the stored records", 30)


def test_restored_brokers_replace_no_object(sink, bucket):
    sink.produce(values(0, 3))
    sink.create(bucket.settings, {"format.class": "json", "flush.size": 3})
    sink.await_committed(3)
    sink.back_up_broker()
    sink.kill_and_start()
    sink.produce(values(3, 6))
    sink.await_committed(6)
    sink.restore_broker()
    sink.kill_and_start()
    produce(sink.bootstrap, "t", [b'{"n": 100}'] * 3)
    assert "already exists" in sink.await_failure()
    assert numbers(bucket.objects()) == list(range(6))


def test_a_restored_cluster_replaces_no_object_also_after_its_offsets_were_set(sink, bucket):
    def confirm(offset):
        sink.connect.set_state("sink", "stop")
        position = {"partition": {"kafka_topic": "t", "kafka_partition": 0}, "offset": {"kafka_offset": offset}}
        assert eventually(
            lambda: sink.connect.call("PATCH", sink.connect.path("sink", "/offsets"), {"offsets": [position]})[0] == 200
        )
        sink.connect.set_state("sink", "resume")

    sink.produce(values(0, 3))
    sink.create(bucket.settings, {"format.class": "json", "flush.size": 3})
    sink.await_committed(3)
    confirm(3)
    sink.produce(values(3, 5))
    sink.make_restore_point()
    sink.kill_and_start()
    sink.produce(values(5, 9))
    sink.await_committed(9)
    sink.restore_cluster()
    sink.kill_and_start()
    sink.produce(values(100, 101))
    assert "the cluster was restored" in sink.await_failure()
    confirm(5)
    sink.produce(values(101, 103))
    assert_becomes(lambda: numbers(bucket.objects()), [*range(9), 100, 101, 102], "the stored records", 30)
