#!/usr/bin/env python3
"""What runs on Apache Kafka runs on Millrace: Connect with file connectors and an exactly-once source, MirrorMaker 2 to Kafka and back.

usage: build/zoo/venv/bin/python tests/e2e/ecosystem/test_kafka_platform.py [connect] [mirror] [--long] [--keep]
       (tests/zoo/run --install-only --only confluent,java-tools installs what it needs; $ZOO_DIR names another place)

All of it is Kafka's own, from its published jars, with its defaults but for shorter intervals. With --long, the broker and the
Connect worker are killed during transactions.
"""

import contextlib
import http.client
import json
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

from harness import LIST_OFFSETS, Broker, Checks, array, eventually, free_ports, i8, i32, i64, text
from kafka_exchange import ZOO, Kafka

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

JARS = ZOO / "java/platform"
HERE = pathlib.Path(__file__).resolve().parent
LOG4J = """<?xml version="1.0" encoding="UTF-8"?>
<Configuration status="ERROR"><Appenders><Console name="out" target="SYSTEM_OUT"><PatternLayout pattern="%d %p %m (%c)%n%throwable"/>
</Console></Appenders><Loggers><Root level="WARN"><AppenderRef ref="out"/></Root></Loggers></Configuration>
"""

checks = Checks()


class Program:
    """A Java program of the platform, with its output in a file."""

    def __init__(self, folder, name, *command, classes=""):
        self.folder, self.log_path = folder, folder / f"{name}.log"
        (folder / "log4j2.xml").write_text(LOG4J)
        java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx400m", f"-Dlog4j2.configurationFile={folder}/log4j2.xml",
                "-cp", f"{JARS}/*:{classes}"]
        with self.log_path.open("ab") as log:
            self.process = subprocess.Popen([*java, *map(str, command)], stdin=subprocess.PIPE, stdout=log, stderr=subprocess.STDOUT)

    def log(self):
        return self.log_path.read_text(errors="replace")

    def stop(self, seconds=30):
        """SIGTERM; whether it ended in time."""
        self.process.send_signal(signal.SIGTERM)
        try:
            self.process.wait(seconds)
            return True
        except subprocess.TimeoutExpired:
            return False

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()


# --- clients ---

def servers(broker):
    """The bootstrap servers of a broker or of a cluster."""
    return getattr(broker, "servers", None) or f"127.0.0.1:{broker.port}"


def create(broker, name, partitions=1, **configs):
    admin = AdminClient({"bootstrap.servers": servers(broker), "log_level": 0})
    admin.create_topics([NewTopic(name, partitions, 1, config={k.replace("_", "."): v for k, v in configs.items()})])[name].result(30)


def send(broker, topic, records):
    # The partitions that Java's clients choose: Streams joins by them.
    producer = Producer({"bootstrap.servers": servers(broker), "partitioner": "murmur2_random", "enable.idempotence": True,
                         "log_level": 0})
    for key, value in records:
        producer.produce(topic, value, key)
    if producer.flush(60):
        raise RuntimeError(f"{topic}: records were not acknowledged")


class Reader:
    """All committed records of a topic so far, as (key, value)."""

    def __init__(self, broker, topic):
        self.consumer = Consumer({"bootstrap.servers": servers(broker), "group.id": f"reader-{topic}", "auto.offset.reset": "earliest",
                                  "enable.auto.commit": False, "allow.auto.create.topics": False, "topic.metadata.refresh.interval.ms": 500,
                                  "log_level": 0})
        self.consumer.subscribe([topic])
        self.records, self.last_offsets = [], {}

    def until(self, enough, seconds=40):
        def poll():
            for message in self.consumer.consume(10_000, 0.1):
                # After a rebalance the consumer begins again, because it commits no offsets.
                if message.error() or message.offset() <= self.last_offsets.get(message.partition(), -1):
                    continue
                self.last_offsets[message.partition()] = message.offset()
                self.records.append((message.key() and message.key().decode(), message.value() and message.value().decode()))
            return enough(self.records)

        eventually(poll, seconds, 0)
        return self.records

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.consumer.close()


# --- Connect ---

class Worker(Program):
    """A distributed Connect worker; its connectors are given by REST."""

    def __init__(self, folder, broker):
        self.port = free_ports(1)[0]
        settings = {"bootstrap.servers": servers(broker), "group.id": "connect", "listeners": f"http://127.0.0.1:{self.port}",
                    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
                    "value.converter": "org.apache.kafka.connect.storage.StringConverter", "offset.flush.interval.ms": 500,
                    "config.storage.topic": "connect-configs", "offset.storage.topic": "connect-offsets",
                    "status.storage.topic": "connect-status", "config.storage.replication.factor": -1,
                    "offset.storage.replication.factor": -1, "status.storage.replication.factor": -1,
                    "offset.storage.partitions": 3, "status.storage.partitions": 2, "exactly.once.source.support": "enabled",
                    "consumer.isolation.level": "read_committed", "plugin.discovery": "service_load", "scheduled.rebalance.max.delay.ms": 0}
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
        except (OSError, http.client.HTTPException, ValueError):  # while it starts, pages instead of JSON
            return 0, None

    def ready(self):
        return eventually(lambda: self.process.poll() is not None or self.call("GET", "/connectors")[0] == 200, 60, 0.2) \
            and self.process.poll() is None

    def states(self, name):
        """Of the connector and its tasks."""
        status, body = self.call("GET", f"/connectors/{name}/status")
        return [body["connector"]["state"], *(t["state"] for t in body["tasks"])] if status == 200 else []


def connect(folder, broker):
    source, sink = folder / "source.txt", folder / "sink.txt"
    lines = [f"line {i}" for i in range(500)]
    source.write_text("".join(f"{line}\n" for line in lines[:300]))

    def copied(count):
        return eventually(lambda: sink.exists() and len(sink.read_text().splitlines()) >= count, 40, 0.1)

    with Worker(folder, broker) as worker:
        if not checks.that("a Connect worker starts with exactly-once sources", worker.ready(), worker.log()[-2000:]):
            return
        for name, config in {"source": {"connector.class": "FileStreamSource", "file": str(source), "topic": "lines",
                                        "exactly.once.support": "required"},
                             "sink": {"connector.class": "FileStreamSink", "file": str(sink), "topics": "lines"}}.items():
            status, body = worker.call("PUT", f"/connectors/{name}/config", {"tasks.max": "1", **config})
            checks.that(f"a connector: {name}", status == 201, body)
        copied(300)
        checks.that("every line went through the topic, in order", sink.exists() and sink.read_text().splitlines() == lines[:300],
                    worker.log()[-1000:])
        for name in ("source", "sink"):
            checks.equal(f"it runs: {name}", eventually(lambda n=name: (lambda s: s if len(s) == 2 else None)(worker.states(n)), 10),
                         ["RUNNING", "RUNNING"])
        checks.that("the worker stops", worker.stop(), worker.log()[-1000:])

    with source.open("a") as f:
        f.write("".join(f"{line}\n" for line in lines[300:]))
    with Worker(folder, broker) as worker:
        checks.that("the worker starts again", worker.ready(), worker.log()[-2000:])
        copied(500)
        checks.that("and goes on where both connectors were", sink.read_text().splitlines() == lines, len(sink.read_text().splitlines()))
        if "--long" not in sys.argv:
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
                    checks.that("a transaction is open at the kill", eventually(lambda: has_open_transaction(broker, "lines"), 30, 0.01))
                    victim.process.kill()
                    victim.process.wait()
                if victim is broker:
                    broker.start()
                with Worker(folder, broker) if victim is worker else contextlib.nullcontext():
                    found = [value for _, value in reader.until(lambda r: len(r) >= len(lines), 120)]
                checks.that(f"the topic has {len(lines)} lines exactly once", found == lines, f"{len(found)}\n{worker.log()[-1000:]}")


def has_open_transaction(broker, topic):
    def end(c, isolation):
        r = c.request(LIST_OFFSETS, 2, i32(-1) + i8(isolation) + array([text(topic) + array([i32(0) + i64(-1)])]))
        return r.take(r.rest())[-8:]

    with broker.connect() as c:
        return end(c, 0) > end(c, 1)


# --- MirrorMaker 2 ---

def mirror(folder, broker):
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

        settings = {"clusters": "millrace, kafka", "millrace.bootstrap.servers": servers(broker), "kafka.bootstrap.servers": servers(kafka),
                    "millrace->kafka.enabled": "true", "kafka->millrace.enabled": "true", "millrace->kafka.topics": "orders",
                    "kafka->millrace.topics": "payments", "replication.factor": 1, "refresh.topics.interval.seconds": 1,
                    "refresh.groups.interval.seconds": 1, "sync.topic.configs.interval.seconds": 1, "emit.checkpoints.interval.seconds": 1,
                    "sync.group.offsets.enabled": "true", "sync.group.offsets.interval.seconds": 1, "offset.flush.interval.ms": 1000,
                    "offset.lag.max": 0, "checkpoints.topic.replication.factor": 1, "heartbeats.topic.replication.factor": 1,
                    "offset-syncs.topic.replication.factor": 1, "offset.storage.replication.factor": 1,
                    "status.storage.replication.factor": 1, "config.storage.replication.factor": 1}
        properties = folder / "mirror.properties"
        properties.write_text("".join(f"{k} = {v}\n" for k, v in settings.items()))
        with Program(folder, "mirror", "org.apache.kafka.connect.mirror.MirrorMaker", properties) as maker:
            with Reader(kafka, "millrace.orders") as reader:
                found = reader.until(lambda r: len(r) >= len(orders), 90)
                checks.that("Kafka has what Millrace had", sorted(found) == sorted(orders), f"{len(found)} records\n{maker.log()[-1500:]}")
            with Reader(broker, "kafka.payments") as reader:
                found = reader.until(lambda r: len(r) >= len(payments), 60)
                checks.that("Millrace has what Kafka had", sorted(found) == sorted(payments), f"{len(found)} records\n{maker.log()[-1500:]}")
            for where, topic, key, value in ((kafka, "millrace.orders", "retention.ms", "7200000"),
                                             (kafka, "millrace.orders", "cleanup.policy", "compact,delete"),
                                             (broker, "kafka.payments", "max.message.bytes", "200000")):
                checks.equal(f"{topic} has its original's {key}", eventually(lambda w=where, t=topic, k=key, v=value: config(w, t, k) == v, 20, 0.3)
                             and value, value)
            checks.that("offsets of a group are translated", eventually(lambda: committed(kafka, "billing", "millrace.orders") > 0, 40, 0.5),
                        maker.log()[-1500:])
            send(broker, "orders", [("k0", "one more")])
            with Reader(kafka, "millrace.orders") as reader:
                found = reader.until(lambda r: ("k0", "one more") in r, 30)
                checks.that("and what is written from now on comes along", ("k0", "one more") in found, f"{len(found)} records")
            checks.that("MirrorMaker stops", maker.stop(40), maker.log()[-1000:])


def config(broker, topic, key):
    resource = ConfigResource(ConfigResource.Type.TOPIC, topic)
    admin = AdminClient({"bootstrap.servers": servers(broker), "log_level": 0})  # lives as long as its futures
    return admin.describe_configs([resource])[resource].result(20)[key].value


def committed(broker, group, topic):
    """The sum of what the group committed there."""
    admin = AdminClient({"bootstrap.servers": servers(broker), "log_level": 0})
    answer = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result(20)
    return sum(max(p.offset, 0) for p in answer.topic_partitions if p.topic == topic)


def main():
    if not JARS.exists():
        sys.exit(f"kafka_platform: Kafka's jars are not in {JARS}; run tests/zoo/run --install-only --only confluent,java-tools")
    parts = {"connect": connect, "mirror": mirror}
    wanted = [a for a in sys.argv[1:] if a in parts] or list(parts)
    root = pathlib.Path(tempfile.mkdtemp(prefix="kafka-platform-"))
    for name in wanted:
        folder = root / name
        folder.mkdir()
        settings = ["group.initial.rebalance.delay.ms=0", "auto.create.topics.enable=true", "log.durability=fsync"]
        with checks.group(name), Broker(folder, settings=settings) as broker:
            broker.start()
            parts[name](folder, broker)
            checks.equal(f"{name}: the broker stops", broker.stop(), 0)
    if "--keep" in sys.argv or checks.failed:
        print(f"# kept {root}")
    else:
        shutil.rmtree(root, ignore_errors=True)
    checks.finish()


if __name__ == "__main__":
    main()
