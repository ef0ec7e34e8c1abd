"""What runs on Apache Kafka runs on Millrace: Connect with file connectors and an exactly-once source, MirrorMaker 2 to Kafka and
back.

All of it is Kafka's own, from its published jars, with its defaults but for shorter intervals. In the long form, the broker and
the Connect worker are killed during transactions.
"""

import contextlib
import http.client
import json

import pytest
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from lib.harness import LIST_OFFSETS, array, eventually, free_ports, i8, i32, i64, poll_until, text
from lib.mirrors import Mirror
from lib.peers.apache_kafka import Kafka
from lib.peers.java_programs import Program, Reader, send, servers

pytestmark = [
    pytest.mark.kafka,
    pytest.mark.clients("java-tools"),
    pytest.mark.timeout(900),
    pytest.mark.settings("group.initial.rebalance.delay.ms=0", "auto.create.topics.enable=true", "log.durability=fsync"),
]


# --- clients ---


def create(broker, name, partitions=1, **configs):
    admin = AdminClient({"bootstrap.servers": servers(broker), "log_level": 0})
    admin.create_topics([NewTopic(name, partitions, 1, config={k.replace("_", "."): v for k, v in configs.items()})])[
        name
    ].result(30)


# --- Connect ---


class Worker(Program):
    """A distributed Connect worker; its connectors are given by REST."""

    def __init__(self, folder, broker):
        self.port = free_ports(1)[0]
        settings = {
            "bootstrap.servers": servers(broker),
            "group.id": "connect",
            "listeners": f"http://127.0.0.1:{self.port}",
            "key.converter": "org.apache.kafka.connect.storage.StringConverter",
            "value.converter": "org.apache.kafka.connect.storage.StringConverter",
            "offset.flush.interval.ms": 500,
            "config.storage.topic": "connect-configs",
            "offset.storage.topic": "connect-offsets",
            "status.storage.topic": "connect-status",
            "config.storage.replication.factor": -1,
            "offset.storage.replication.factor": -1,
            "status.storage.replication.factor": -1,
            "offset.storage.partitions": 3,
            "status.storage.partitions": 2,
            "exactly.once.source.support": "enabled",
            "consumer.isolation.level": "read_committed",
            "plugin.discovery": "service_load",
            "scheduled.rebalance.max.delay.ms": 0,
        }
        properties = folder / "worker.properties"
        properties.write_text("".join(f"{k}={v}\n" for k, v in settings.items()))
        super().__init__(folder, "connect", "org.apache.kafka.connect.cli.ConnectDistributed", properties)

    def call(self, method, path, body=None):
        """(status, what was answered); 0: nobody answers yet."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        try:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, json.loads(response.read() or b"null")
        except OSError, http.client.HTTPException, ValueError:  # while it starts, pages instead of JSON
            return 0, None

    def ready(self):
        return (
            poll_until(lambda: self.process.poll() is not None or self.call("GET", "/connectors")[0] == 200, 60, 0.2)
            and self.process.poll() is None
        )

    def states(self, name):
        """Of the connector and its tasks."""
        status, body = self.call("GET", f"/connectors/{name}/status")
        return [body["connector"]["state"], *(t["state"] for t in body["tasks"])] if status == 200 else []


@pytest.mark.parametrize(
    "long",
    [pytest.param(False, id="short"), pytest.param(True, id="long", marks=[pytest.mark.long_kafka, pytest.mark.timeout(1800)])],
)
def test_connect(folder, broker, long):
    source, sink = folder / "source.txt", folder / "sink.txt"
    lines = [f"line {i}" for i in range(500)]
    source.write_text("".join(f"{line}\n" for line in lines[:300]))

    def copied(count):
        return poll_until(lambda: sink.exists() and len(sink.read_text().splitlines()) >= count, 40, 0.1)

    with Worker(folder, broker) as worker:
        assert worker.ready(), f"a Connect worker starts with exactly-once sources: {worker.log()[-2000:]}"
        for name, config in {
            "source": {
                "connector.class": "FileStreamSource",
                "file": str(source),
                "topic": "lines",
                "exactly.once.support": "required",
            },
            "sink": {"connector.class": "FileStreamSink", "file": str(sink), "topics": "lines"},
        }.items():
            status, body = worker.call("PUT", f"/connectors/{name}/config", {"tasks.max": "1", **config})
            assert status == 201, f"a connector: {name}: {body}"
        copied(300)
        assert sink.exists() and sink.read_text().splitlines() == lines[:300], (
            f"every line went through the topic, in order: {worker.log()[-1000:]}"
        )
        for name in ("source", "sink"):
            assert poll_until(lambda n=name: (lambda s: s if len(s) == 2 else None)(worker.states(n)), 10) == [
                "RUNNING",
                "RUNNING",
            ], f"it runs: {name}"
        assert worker.stop(), f"the worker stops: {worker.log()[-1000:]}"

    with source.open("a") as f:
        f.write("".join(f"{line}\n" for line in lines[300:]))
    with Worker(folder, broker) as worker:
        assert worker.ready(), f"the worker starts again: {worker.log()[-2000:]}"
        copied(500)
        assert sink.read_text().splitlines() == lines, (
            f"and goes on where both connectors were: {len(sink.read_text().splitlines())}"
        )
        if not long:
            return
        # From now on a transaction stays open for up to 500 ms, so that the kills interrupt one.
        config = worker.call("GET", "/connectors/source/config")[1]
        worker.call("PUT", "/connectors/source/config", {**config, "transaction.boundary": "interval"})
        with Reader(broker, "lines") as reader:
            for victim in (None, broker, worker):
                more = [f"line {len(lines) + i}" for i in range(30_000)]
                with source.open("a") as f:
                    f.write("".join(f"{line}\n" for line in more))
                lines += more
                if victim:
                    assert eventually(lambda: has_open_transaction(broker, "lines"), 30, 0.01), (
                        "a transaction is open at the kill"
                    )
                    victim.process.kill()
                    victim.process.wait()
                if victim is broker:
                    broker.start()
                with Worker(folder, broker) if victim is worker else contextlib.nullcontext():
                    found = [value for _, value in reader.until(lambda r: len(r) >= len(lines), 120)]
                assert found == lines, f"the topic has {len(lines)} lines exactly once: {len(found)}\n{worker.log()[-1000:]}"


def has_open_transaction(broker, topic):
    def end(c, isolation):
        r = c.request(LIST_OFFSETS, 2, i32(-1) + i8(isolation) + array([text(topic) + array([i32(0) + i64(-1)])]))
        return r.take(r.rest())[-8:]

    with broker.connect() as c:
        return end(c, 0) > end(c, 1)


def test_connect_moves_from_kafka_with_its_connectors_and_offsets(folder, broker):
    source, sink, lines = folder / "source.txt", folder / "sink.txt", [f"line {i}" for i in range(200)]
    connectors = {
        "in": {"connector.class": "FileStreamSource", "file": str(source), "topic": "lines"},
        "out": {"connector.class": "FileStreamSink", "file": str(sink), "topics": "lines"},
    }

    def run(where, count, new_connectors):
        with source.open("a") as file:
            print(*lines[count - 100 : count], sep="\n", file=file)
        with Worker(folder, where) as worker:
            assert worker.ready(), worker.log()[-1500:]
            for name, config in new_connectors.items():
                eventually(lambda: worker.call("PUT", f"/connectors/{name}/config", config)[0] in (200, 201), 60, 0.5)
            eventually(lambda: sink.exists() and lines[count - 1] in sink.read_text().splitlines(), 120, 0.2)
            assert worker.stop()
        assert sink.read_text().splitlines() == lines[:count]

    with Kafka(folder) as kafka:
        kafka.format()
        create(kafka.spawn().wait(), "lines")
        mirror = Mirror(servers(broker))
        mirror("create", "--source", kafka.servers)
        run(kafka, 100, connectors)
        mirror("promote", "--timeout", 120)
    run(broker, 200, {})


# --- MirrorMaker 2 ---


def test_mirror_maker(folder, broker):
    with Kafka(folder) as kafka:
        kafka.format()
        kafka.spawn().wait()
        # Kafka knows no `durability`: mirrors have to leave it out.
        create(broker, "orders", 3, retention_ms="7200000", cleanup_policy="compact,delete", durability="fsync")
        create(kafka, "payments", 2, max_message_bytes="200000")
        orders = [(f"k{i}", f"order {i}") for i in range(200)]
        payments = [(f"k{i}", f"payment {i}") for i in range(200)]
        send(broker, "orders", orders)
        send(kafka, "payments", payments)
        committing = Consumer({"bootstrap.servers": servers(broker), "group.id": "billing", "enable.auto.commit": False})
        committing.commit(offsets=[TopicPartition("orders", p, 10) for p in range(3)], asynchronous=False)
        committing.close()

        settings = {
            "clusters": "millrace, kafka",
            "millrace.bootstrap.servers": servers(broker),
            "kafka.bootstrap.servers": servers(kafka),
            "millrace->kafka.enabled": "true",
            "kafka->millrace.enabled": "true",
            "millrace->kafka.topics": "orders",
            "kafka->millrace.topics": "payments",
            "replication.factor": 1,
            "refresh.topics.interval.seconds": 1,
            "refresh.groups.interval.seconds": 1,
            "sync.topic.configs.interval.seconds": 1,
            "emit.checkpoints.interval.seconds": 1,
            "sync.group.offsets.enabled": "true",
            "sync.group.offsets.interval.seconds": 1,
            "offset.flush.interval.ms": 1000,
            "offset.lag.max": 0,
            "checkpoints.topic.replication.factor": 1,
            "heartbeats.topic.replication.factor": 1,
            "offset-syncs.topic.replication.factor": 1,
            "offset.storage.replication.factor": 1,
            "status.storage.replication.factor": 1,
            "config.storage.replication.factor": 1,
        }
        properties = folder / "mirror.properties"
        properties.write_text("".join(f"{k} = {v}\n" for k, v in settings.items()))
        with Program(folder, "mirror", "org.apache.kafka.connect.mirror.MirrorMaker", properties) as maker:
            with Reader(kafka, "millrace.orders") as reader:
                found = reader.until(lambda r: len(r) >= len(orders), 90)
                assert sorted(found) == sorted(orders), (
                    f"Kafka has what Millrace had: {len(found)} records\n{maker.log()[-1500:]}"
                )
            with Reader(broker, "kafka.payments") as reader:
                found = reader.until(lambda r: len(r) >= len(payments), 60)
                assert sorted(found) == sorted(payments), (
                    f"Millrace has what Kafka had: {len(found)} records\n{maker.log()[-1500:]}"
                )
            for where, topic, key, value in (
                (kafka, "millrace.orders", "retention.ms", "7200000"),
                (kafka, "millrace.orders", "cleanup.policy", "compact,delete"),
                (broker, "kafka.payments", "max.message.bytes", "200000"),
            ):
                assert (poll_until(lambda w=where, t=topic, k=key, v=value: config(w, t, k) == v, 20, 0.3) and value) == value, (
                    f"{topic} has its original's {key}"
                )
            assert poll_until(lambda: committed(kafka, "billing", "millrace.orders") > 0, 40, 0.5), (
                f"offsets of a group are translated: {maker.log()[-1500:]}"
            )
            send(broker, "orders", [("k0", "one more")])
            with Reader(kafka, "millrace.orders") as reader:
                found = reader.until(lambda r: ("k0", "one more") in r, 30)
                assert ("k0", "one more") in found, f"and what is written from now on comes along: {len(found)} records"
            assert maker.stop(40), f"MirrorMaker stops: {maker.log()[-1000:]}"


def config(broker, topic, key):
    resource = ConfigResource(ConfigResource.Type.TOPIC, topic)
    admin = AdminClient({"bootstrap.servers": servers(broker), "log_level": 0})  # lives as long as its futures
    return admin.describe_configs([resource])[resource].result(20)[key].value


def committed(broker, group, topic):
    """The sum of what the group committed there."""
    admin = AdminClient({"bootstrap.servers": servers(broker), "log_level": 0})
    answer = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result(20)
    return sum(max(p.offset, 0) for p in answer.topic_partitions if p.topic == topic)
