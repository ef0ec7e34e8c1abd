"""Brokers and topics whose records move to the object store within a second."""

import contextlib
import fcntl
import json
import os
import random
import re
import shutil
import signal
import subprocess
import time

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from lib.harness import BINARY, Broker, assert_becomes, eventually
from lib.protocol.messages import ask, errors, found

LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING = range(-1, -7, -1)
FAST = [
    "remote.log.manager.task.interval.ms=100",
    "remote.log.collect.ms=500",
    "backup.interval.ms=-1",
    "log.retention.check.interval.ms=500",
    "log.initial.task.delay.ms=0",
    "log.flush.offset.checkpoint.interval.ms=1000",
    "log.segment.delete.delay.ms=0",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
]
COLLECTION_S = 3.5  # with FAST, a pass of the collector begins and ends within this time
OTHER_COPY = "another copy of this cluster has used its folder"
METADATA_LOG = "__cluster_metadata-0"
ON_REQUEST = "backup.interval.ms=3600000"  # after the first restore point
TIERED = {"remote.storage.enable": "true", "local.retention.ms": "100", "retention.ms": "-1", "segment.bytes": "1048576"}
IN_BOTH_TIERS = {**TIERED, "local.retention.ms": "3600000"}


def in_folder(path):
    path.mkdir(exist_ok=True)
    return [f"remote.log.storage.url=file://{path}", *FAST]


def in_bucket(bucket):
    return [*bucket.broker_settings, *FAST]


def listed(node, topic, timestamp, partition=0):
    """The answer of ListOffsets."""
    with node.connect(30) as c:
        wanted = [{"Name": topic, "Partitions": [{"PartitionIndex": partition, "Timestamp": timestamp}]}]
        return ask(c, "ListOffsets", 11, ReplicaId=-1, Topics=wanted)["Topics"][0]["Partitions"][0]


def offset(node, topic, timestamp, partition=0):
    return listed(node, topic, timestamp, partition)["Offset"]


def await_local_start(node, topic, start, partition=0):
    assert_becomes(lambda: offset(node, topic, EARLIEST_LOCAL, partition), start, f"the local start of {topic}", 60)


@contextlib.contextmanager
def hanging(path):
    """Others wait when they open the file, for at most 45 s. Yields a function that tells whether one does."""
    with path.open("r+b") as file:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # which is ignored
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        yield lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK


@contextlib.contextmanager
def replaced_by_a_pipe(path, folder):
    """Others wait without a limit when they open the file. Afterwards it is back, and their reads fail. `folder` keeps it meanwhile."""
    away, pipe = path.rename(folder / "away"), folder / "pipe"
    os.mkfifo(pipe)
    path.symlink_to(pipe)
    try:
        yield
    finally:
        away.rename(path)
        os.close(os.open(pipe, os.O_RDWR))


def expire_locally(node, topic):
    command = [BINARY, "topic", "alter", topic, "--set", "local.retention.ms=100", "--yes", "-b", f"127.0.0.1:{node.port}"]
    subprocess.run(command, check=True)


def assert_retention_waits(node, topic):
    """Makes all local records of the topic expire. They must stay all the same, and the leader must say why."""
    start = offset(node, topic, EARLIEST_LOCAL)
    expire_locally(node, topic)
    eventually(
        lambda: re.search(f"{topic}-0 (keeps its records on the disks|cannot be uploaded)", node.get("/health")[1]), 60, 0.2
    )
    time.sleep(2)  # two more runs of the retention
    assert offset(node, topic, EARLIEST_LOCAL) == start


def write(servers, topic, count, size=100, partition=0):
    """Writes random values, and returns them."""
    values, failures = [random.randbytes(size) for _ in range(count)], []
    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True, "log_level": 0})
    for value in values:
        producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: failures.append(error))
    assert producer.flush(60) == 0 and not any(failures)
    return values


def read(servers, topic, partition=0, start=0, isolation="read_committed"):
    """The values up to the end, by librdkafka. Fails if `start` is out of range."""
    settings = {"group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True, "auto.offset.reset": "error"}
    consumer = Consumer(
        {"bootstrap.servers": servers, "isolation.level": isolation, "check.crcs": True, "log_level": 0, **settings}
    )
    consumer.assign([TopicPartition(topic, partition, start)])
    values = []
    try:
        while (message := consumer.poll(30)) is not None and not message.error():
            values.append(message.value())
        assert message is not None and message.error().code() == KafkaError._PARTITION_EOF, f"after {len(values)} records"
    finally:
        consumer.close()
    return values


class TieredBroker(Broker):
    def __init__(self, folder, *settings, name="broker", is_fast=True):
        self.store = folder / "store"
        url, *fast = in_folder(self.store)
        super().__init__(folder, name, settings=[url, *(fast if is_fast else []), *settings])
        self.servers = f"127.0.0.1:{self.port}"

    def objects(self, kind="*"):
        return sorted(self.store.glob(f"*/t/*/*/*.{kind}"))

    def fill(self, count, end, size=100):
        values = write(self.servers, "t", count, size)
        await_local_start(self, "t", end)
        return values

    def restart(self):
        self.kill()
        self.start()

    def copy_disks(self, name):
        self.stop()
        shutil.copytree(self.directory, self.folder / name)
        self.start()

    def restore_disks(self, name, part=""):
        """`part`: only this folder of the data directory."""
        self.stop()
        shutil.rmtree(self.directory / part)
        (self.folder / name / part).rename(self.directory / part)
        subprocess.run([BINARY, "disk", "accept-backup", self.directory, "--yes"], capture_output=True, check=True)
        self.start()

    def take_over(self):
        return self.rows("backup", "take-over", "--yes")

    def await_other_copy(self):
        eventually(lambda: OTHER_COPY in self.get("/health")[1], 60, 0.1)

    def tool(self, *words):
        return subprocess.run([BINARY, *words, "-b", self.servers], capture_output=True, text=True, stdin=subprocess.DEVNULL)

    def rows(self, *words):
        """The table of a command that must succeed."""
        done = self.tool(*words, "--json")
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def delete_records(self, before, topic="t"):
        with self.connect() as c:
            partitions = [{"PartitionIndex": 0, "Offset": before}]
            answer = ask(c, "DeleteRecords", 2, TimeoutMs=5000, Topics=[{"Name": topic, "Partitions": partitions}])
        assert not any(errors(answer)) and list(found(answer, "LowWatermark")) == [before]


@contextlib.contextmanager
def with_defaults(folder, *settings, name="broker", **topics):
    """A broker that has made its first restore point."""
    with TieredBroker(folder, *settings, name=name, is_fast=False) as broker:
        broker.start()
        eventually(lambda: "backup.interval.ms=-1" in settings or broker.rows("backup", "list"), 30, 0.1)
        with broker.connect() as c:
            for topic, configs in topics.items():
                assert c.create_topic(topic, configs=configs) == 0
        yield broker


def cluster_id(broker):
    with broker.connect() as c:
        return ask(c, "Metadata", 12, Topics=[])["ClusterId"]


def open_transaction(broker, name, *values, topic="t"):
    producer = Producer({"bootstrap.servers": broker.servers, "transactional.id": name})
    producer.init_transactions()
    producer.begin_transaction()
    for value in values:
        producer.produce(topic, value)
    producer.flush()
    return producer
