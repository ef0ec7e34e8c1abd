"""Accidents of the brokers that happen while a sink keeps running in a worker of its own."""

import contextlib
import json
import shutil
import signal
import sqlite3
import threading
import time
import types

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from lib.harness import Broker, eventually, pause
from lib.pipelines.connect import PLAIN_JSON, Worker, produce
from lib.targets.databases import Sqlite

pytestmark = pytest.mark.databases
BROKER = ["offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"]
WORKER = ["offset.flush.interval.ms=100", "offset.storage.partitions=1", "status.storage.partitions=1"]


@pytest.fixture
def site(folder):
    """A JDBC sink that has stored the number 0 from the first of two partitions."""
    with Broker(folder, settings=BROKER).start() as broker:
        servers, db = f"127.0.0.1:{broker.port}", Sqlite(folder / "numbers.db")
        admin = AdminClient({"bootstrap.servers": servers})
        admin.create_topics([NewTopic("t", 2)])["t"].result(30)
        db.run("CREATE TABLE t (n int)")
        with Worker(folder, servers, WORKER).start() as worker:
            made = types.SimpleNamespace(broker=broker, servers=servers, admin=admin, db=db, worker=worker, rest=worker.http)
            send(made, [0])
            made.rest.create("out", {"connector.class": "JdbcSinkConnector", "topics": "t", **PLAIN_JSON, **db.login()})
            assert eventually(lambda: committed(made) == 1, 60)
            yield made


def send(site, numbers):
    produce(site.servers, "t", [{"value": json.dumps({"n": n}), "partition": 0} for n in numbers])


def committed(site):
    return {o["partition"]["kafka_partition"]: o["offset"]["kafka_offset"] for o in site.rest.offsets("out")}.get(0)


@contextlib.contextmanager
def frozen(site):
    pause(site.worker.process)
    yield
    site.worker.process.send_signal(signal.SIGCONT)


def lose_unread(site, first):
    """Writes 20 records from the offset `first` on, and deletes 10 of them before the frozen sink can fetch them."""
    with frozen(site):
        send(site, [first])  # answers the fetch that is waiting
        time.sleep(0.6)
        send(site, range(first + 1, first + 20))
        (deletion,) = site.admin.delete_records([confluent_kafka.TopicPartition("t", 0, first + 10)]).values()
        deletion.result(30)


@contextlib.contextmanager
def busy_second_partition(site):
    done = threading.Event()

    def write():
        producer = confluent_kafka.Producer({"bootstrap.servers": site.servers, "linger.ms": 0})
        while not done.wait(0.005):
            producer.produce("t", '{"n": -1}', partition=1)
        producer.flush(30)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def test_a_restore_is_noticed_although_the_partition_has_grown_past_the_position(site, folder):
    site.broker.stop()
    shutil.copytree(site.broker.directory, folder / "backup")
    site.broker.start()
    send(site, range(1, 7))
    assert eventually(lambda: committed(site) == 7, 60)
    with frozen(site):
        site.broker.stop()
        shutil.rmtree(site.broker.directory)
        (folder / "backup").rename(site.broker.directory)
        site.broker.start()
        send(site, range(100, 110))
    site.rest.await_task("out", "FAILED", "no longer has")
    assert site.db.rows("SELECT max(n) FROM t") == [("6",)]


def test_the_first_of_two_gaps_stops_the_sink(site):
    with contextlib.closing(sqlite3.connect(site.db.path, timeout=30, isolation_level=None)) as lock:
        lock.execute("BEGIN EXCLUSIVE")
        send(site, [1])
        for first in (2, 22):
            time.sleep(0.7)
            lose_unread(site, first)
        time.sleep(0.7)
    site.rest.await_task("out", "FAILED", "were deleted before the sink read them")
    numbers = sorted(int(n) for (n,) in site.db.rows("SELECT n FROM t"))
    assert numbers == list(range(len(numbers))) and committed(site) <= len(numbers)


def test_a_busy_partition_hides_neither_the_markers_nor_the_gaps_of_another(site):
    with busy_second_partition(site):
        producer = confluent_kafka.Producer({"bootstrap.servers": site.servers, "transactional.id": "once"})
        producer.init_transactions(60)
        producer.begin_transaction()
        producer.produce("t", '{"n": 1}', partition=0)
        producer.commit_transaction(60)
        assert eventually(lambda: committed(site) == 3, 30)
        lose_unread(site, 3)
        site.rest.await_task("out", "FAILED", "were deleted before the sink read them")
