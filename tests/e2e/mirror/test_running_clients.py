"""Producers and consumers of Java and librdkafka keep running while Apache Kafka is replaced behind their bootstrap address."""

import collections
import concurrent.futures
import contextlib
import itertools
import pathlib
import threading
import time

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

from lib.faults.relay import Relay
from lib.harness import Broker, Connection, assert_becomes, eventually, free_ports
from lib.mirrors import ONE_PARTITION_EACH, Mirror
from lib.peers.apache_kafka import Kafka
from lib.peers.java_programs import Program
from lib.tiering import read

pytestmark = [pytest.mark.mirror, pytest.mark.clients("java-tools"), pytest.mark.timeout(600)]
KINDS = ["classic", "consumer", "assign"]


class Door:
    """A listener of Kafka that can be closed. Its clients have a bootstrap address that can then lead to another cluster."""

    def __init__(self, stack):
        (self.port,) = free_ports(1)
        self.advertised, self.name = stack.enter_context(Relay(self.port)), stack.enter_context(Relay(self.port))
        self.bootstrap = f"127.0.0.1:{self.name.port}"

    def close(self):
        self.name.cut()
        self.advertised.shutdown()
        self.advertised.socket.close()
        self.advertised.cut()


class JavaClients(Program):
    topic = "java"

    def __init__(self, folder, producers, consumers):
        source = pathlib.Path(__file__).with_name("RunningClients.java")
        super().__init__(folder, self.topic, source, producers.bootstrap, consumers.bootstrap, self.topic)

    def seen(self, what):
        return [line.split(" ", 1)[1] for line in self.log().split("\n")[:-1] if line.startswith(what + " ")]

    def stop_producer(self):
        self.process.stdin.write(b"\n")
        self.process.stdin.flush()


class LibrdkafkaClients:
    """The same as RunningClients.java."""

    topic = "c"

    def __init__(self, producers, consumers):
        self.lists, self.has_produced, self.has_ended = collections.defaultdict(list), threading.Event(), threading.Event()
        self.pool = concurrent.futures.ThreadPoolExecutor()
        self.jobs = [self.pool.submit(self.consume, consumers.bootstrap, kind) for kind in KINDS]
        self.jobs.append(self.pool.submit(self.produce, producers.bootstrap))

    def produce(self, servers):
        def note(error, message):
            self.lists["error" if error else "acknowledged"].append(str(error or message.value().decode()))

        producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True, "log_level": 0})
        for number in itertools.takewhile(lambda _: not self.has_produced.wait(0.02), itertools.count()):
            producer.produce(self.topic, str(number), on_delivery=note)
            producer.poll(0)
        if producer.flush(60) == 0:
            self.lists["flushed"].append("all")

    def consume(self, servers, kind):
        group = {"group.id": f"{self.topic}-{kind}", "auto.offset.reset": "earliest"}
        group |= {"enable.auto.commit": False} if kind == "assign" else {"group.protocol": kind}
        with contextlib.closing(Consumer({"bootstrap.servers": servers, "log_level": 0, **group})) as consumer:
            if kind == "assign":
                consumer.assign([TopicPartition(self.topic, 0, OFFSET_BEGINNING)])
            else:
                consumer.subscribe([self.topic])
            while not self.has_ended.is_set():
                if message := consumer.poll(0.2):
                    self.lists["error" if message.error() else kind].append(str(message.error() or message.value().decode()))

    def seen(self, what):
        return list(self.lists[what])

    def stop_producer(self):
        self.has_produced.set()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.has_produced.set()
        self.has_ended.set()
        for job in self.jobs:
            job.result()


def test_no_record_is_lost_or_repeated(folder):
    with contextlib.ExitStack() as stack:
        producers, consumers = Door(stack), Door(stack)
        kafka = stack.enter_context(Kafka(folder, ONE_PARTITION_EACH))
        own = f"PLAINTEXT://{kafka.servers},CONTROLLER://127.0.0.1:{kafka.controller_port}"
        kafka.add_settings(
            f"listeners={own},P://127.0.0.1:{producers.port},C://127.0.0.1:{consumers.port}",
            f"advertised.listeners={own},P://127.0.0.1:{producers.advertised.port},C://127.0.0.1:{consumers.advertised.port}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,P:PLAINTEXT,C:PLAINTEXT",
        )
        kafka.format()
        old = stack.enter_context(Connection(kafka.spawn().wait().port, 60))
        assert old.create_topic("java") == 0 == old.create_topic("c")
        target = stack.enter_context(Broker(folder, settings=ONE_PARTITION_EACH)).start()
        servers = f"127.0.0.1:{target.port}"
        mirror = Mirror(servers)
        mirror("create", "--source", kafka.servers)
        both = [
            stack.enter_context(c) for c in (JavaClients(folder, producers, consumers), LibrdkafkaClients(producers, consumers))
        ]
        eventually(lambda: all(len(clients.seen(kind)) > 50 for clients in both for kind in KINDS), 120, 0.2)

        # Kafka stores the last records, but their producers do not learn that, and send them again after the switch.
        producers.advertised.loses_answers = producers.name.loses_answers = True
        time.sleep(2)
        producers.close()
        producers.name.loses_answers = False
        ends = {clients.topic: old.list_offset(clients.topic, -1)[2] for clients in both}
        for clients in both:
            assert len(clients.seen("acknowledged")) < ends[clients.topic]
            for group in (f"{clients.topic}-{kind}" for kind in KINDS[:2]):
                assert_becomes(lambda: old.committed_offset(group, clients.topic)[1], ends[clients.topic], group)
        consumers.close()
        mirror("promote", "--timeout", 60)
        producers.name.target_port = consumers.name.target_port = target.port

        for clients in both:
            eventually(lambda: clients.seen("error") or len(clients.seen("acknowledged")) > ends[clients.topic] + 50, 100, 0.2)
            clients.stop_producer()
            eventually(lambda: clients.seen("flushed"), 60)
            values = clients.seen("acknowledged")
            assert not clients.seen("error") and values == [str(n) for n in range(len(values))]
            assert [value.decode() for value in read(servers, clients.topic)] == values
            for kind in KINDS:
                eventually(lambda: clients.seen("error") or values[-1] in clients.seen(kind), 100, 0.2)
                assert (clients.seen("error"), clients.seen(kind)) == ([], values), f"{clients.topic}, {kind}"
