"""Mirrors of a cluster of three Apache Kafka brokers."""

import concurrent.futures
import contextlib
import itertools
import json
import random
import subprocess
import threading
import time

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.harness import eventually
from lib.mirrors import ONE_PARTITION_EACH, Mirror, millrace
from lib.peers.apache_kafka import JAVA, JAVA_3, Kafka
from lib.pipelines.connect import consume, produce
from lib.tiering import read, write

pytestmark = [pytest.mark.mirror, pytest.mark.clients("java-tools"), pytest.mark.timeout(600)]
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]


class Kafkas:
    def __init__(self, folder, stack, java):
        settings = [
            *ONE_PARTITION_EACH,
            "offsets.topic.replication.factor=3",
            "transaction.state.log.replication.factor=3",
            "log.cleaner.dedupe.buffer.size=2000000",
        ]
        self.nodes = {}
        for number in 1, 2, 3:
            (folder / f"kafka{number}").mkdir()
            self.nodes[number] = stack.enter_context(Kafka(folder / f"kafka{number}", settings, self.nodes.get(1), number, java))
            self.nodes[number].format()
            self.nodes[number].spawn()
        self.servers = ",".join(node.wait().servers for node in self.nodes.values())
        self.admin = AdminClient({"bootstrap.servers": self.nodes[1].servers, "log_level": 0})
        eventually(lambda: len(self.admin.list_topics(timeout=30).brokers) == 3, 60)

    def create(self, name, replicas, **config):
        config = {key.replace("_", "."): str(value) for key, value in config.items()}
        self.admin.create_topics([NewTopic(name, 1, replica_assignment=[replicas], config=config)])[name].result(60)

    def delete_records(self, topic, before):
        for future in self.admin.delete_records([TopicPartition(topic, 0, before)]).values():
            future.result(60)


@pytest.fixture
def kafka(folder, request):
    with contextlib.ExitStack() as stack:
        yield Kafkas(folder, stack, getattr(request, "param", JAVA))


@pytest.fixture
def target(folder):
    cluster = Cluster(folder, Loopback(), 3, [*ONE_PARTITION_EACH, "default.replication.factor=3"])
    try:
        cluster.start()
        assert cluster.ready()
        yield cluster
    finally:
        cluster.stop()


def write_transactions(servers, stop):
    """Each transaction has a new producer with the next codec, and a third of them are aborted."""
    for number in itertools.takewhile(lambda n: n < 15 or not stop.wait(0.2), itertools.count()):
        producer = Producer(
            {"bootstrap.servers": servers, "transactional.id": "x", "compression.type": CODECS[number % 5], "log_level": 0}
        )
        producer.init_transactions()
        producer.begin_transaction()
        for i in range(20):
            producer.produce("plain", f"{number} {i} {'x' * 100}")
            producer.produce("keyed", None if random.random() < 0.2 else f"{number} {i}", key=str(random.randrange(40)))
        producer.flush()
        (producer.commit_transaction if number % 3 else producer.abort_transaction)()


def latest_values(servers):
    return {key: value for key, value in {m.key(): m.value() for m in consume(servers, "keyed")}.items() if value}


def read_in_group(servers, client, protocol, count):
    """Reads so many committed values of "plain", and commits after them."""
    settings = {
        "group.id": f"{client}-{protocol}",
        "group.protocol": protocol,
        "auto.offset.reset": "earliest",
        "isolation.level": "read_committed",
    }
    if client == "java":
        options = [word for key, value in settings.items() for word in ("--command-property", f"{key}={value}")]
        command = [
            *JAVA,
            "org.apache.kafka.tools.consumer.ConsoleConsumer",
            "--bootstrap-server",
            servers,
            "--topic",
            "plain",
            "--max-messages",
            str(count),
            *options,
        ]
        return [
            line
            for line in subprocess.run(command, capture_output=True, timeout=120).stdout.splitlines()
            if line.endswith(b"xxx")
        ]
    # An automatic commit would skip records: see tests/findings/librdkafka-close-commits-unread.sh.
    with contextlib.closing(
        Consumer({"bootstrap.servers": servers, "enable.auto.commit": False, "log_level": 0, **settings})
    ) as consumer:
        consumer.subscribe(["plain"])
        messages = [consumer.poll(60) for _ in range(count)]
        consumer.commit(messages[-1], asynchronous=False)
        return [message.value() for message in messages]


@pytest.mark.parametrize(
    "kafka, protocols",
    [
        pytest.param(JAVA, ["classic", "consumer"], id="4"),
        pytest.param(JAVA_3, ["classic"], id="3", marks=pytest.mark.clients("kafka-3")),
    ],
    indirect=["kafka"],
)
def test_a_cluster_moves_under_kills(kafka, protocols, target):
    kafka.create("plain", [2, 3, 1], min_insync_replicas=2)
    kafka.create("keyed", [3, 2, 1], cleanup_policy="compact", segment_ms=100, min_cleanable_dirty_ratio=0.01)
    kafka.create("emptied", [1])
    for topic, start in ("plain", 5), ("emptied", 10):
        produce(kafka.servers, topic, [b"xxx"] * 10)
        kafka.delete_records(topic, start)
    checked = {
        row["what"]: row["moves"] for row in json.loads(millrace("mirror", "check", "--source", kafka.servers, "--json").stdout)
    }
    assert checked["topic keyed"] == "yes" and not {"unknown", "blocks"} & set(checked.values()), checked

    mirror, stop = Mirror(target.servers), threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write_transactions, kafka.servers, stop)
        try:
            eventually(lambda: [m.offset() for m in consume(kafka.servers, "keyed")][:1] > [60], 90, 1)  # it has gaps
            mirror("create", "--source", kafka.servers)
            mirror.await_copy("emptied")
            kafka.nodes[2].kill()
            for node in target.nodes.values():
                node.kill()
                time.sleep(3)
                node.start()
                assert target.wait_full("plain")
            kafka.nodes[2].spawn().wait()
            groups = {group: read_in_group(kafka.servers, *group, 30) for group in itertools.product(["java", "c"], protocols)}
            assert "the promotion waits" in mirror.attempt("promote", "--timeout", 3).stderr
        finally:
            stop.set()
        writer.result()
    mirror("promote", "--timeout", 120)

    compared = {row["topic"]: row for row in mirror("verify")}
    assert compared["plain"]["start"] == 5 and compared["plain"]["equal_batches"] > 30
    assert latest_values(target.servers) == latest_values(kafka.servers)
    for topic in "plain", "emptied":
        produce(target.servers, topic, [b"new xxx"])
    assert [m.offset() for m in consume(target.servers, "emptied")] == [10]
    values = [*read(kafka.servers, "plain", start=5), b"new xxx"]
    for group, before in groups.items():
        assert before + read_in_group(target.servers, *group, len(values) - len(before)) == values, group


def test_accidents_in_the_source_stop_their_topics(kafka, target):
    reasons = {
        "unclean": "has lost records",
        "recreated": "deleted and recreated",
        "overtaken": "offsets 10 to 14 before they were copied",
    }
    kafka.create("unclean", [2, 3], unclean_leader_election_enable="true")
    for topic in "recreated", "overtaken":
        kafka.create(topic, [1])
    kafka.nodes[3].stop()
    values = {topic: write(kafka.servers, topic, 10) for topic in reasons}
    mirror = Mirror(target.servers)
    mirror("create", "--source", kafka.servers)
    mirror.await_copy(*reasons)
    mirror("pause")

    kafka.nodes[2].stop()
    kafka.nodes[3].spawn().wait()
    kafka.admin = AdminClient({"bootstrap.servers": kafka.nodes[1].servers})  # the old one may wait for the stopped broker
    kafka.admin.delete_topics(["recreated"])["recreated"].result(60)
    kafka.create("recreated", [1])
    later = {topic: write(kafka.servers, topic, 20) for topic in reasons}
    kafka.delete_records("overtaken", 15)
    mirror("resume")
    for topic, reason in reasons.items():
        mirror.await_problem(topic, "stopped", reason)
        assert read(target.servers, topic) == values[topic]
    assert "is stopped" in mirror.attempt("promote").stderr

    mirror("failover", "--topics", "recreated")
    mirror("resync", "--yes")
    mirror.await_copy("unclean", "overtaken")
    assert read(target.servers, "recreated") == values["recreated"] and read(target.servers, "unclean") == later["unclean"]
    assert read(target.servers, "overtaken", start=15) == later["overtaken"][5:]
