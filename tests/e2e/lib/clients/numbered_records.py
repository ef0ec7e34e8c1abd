"""Producers of numbered records, and the rules for what a reader must then find."""

import random
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from lib.harness import eventually

TOPIC, PARTITIONS = "replicated", 3
QUICK = {
    "reconnect.backoff.ms": 10,
    "reconnect.backoff.max.ms": 100,
    "retry.backoff.ms": 20,
    "log_level": 0,
    "topic.metadata.refresh.interval.ms": 500,
    "socket.nagle.disable": True,
}


class Writer(threading.Thread):
    """Sends numbered records to every partition in turn; remembers what was acknowledged where."""

    def __init__(self, name, servers, pause, topic=TOPIC, partitions=PARTITIONS):
        super().__init__(daemon=True)
        self.label, self.pause, self.ending = name, pause, threading.Event()
        self.topic = topic
        self.acknowledged, self.failures, self.sent = {}, [], [0] * partitions
        self.longest_gap, self.last = 0.0, None
        self.producer = Producer(
            {
                "bootstrap.servers": servers,
                "enable.idempotence": True,
                "acks": "all",
                "linger.ms": 2,
                "message.timeout.ms": 120_000,
                "request.timeout.ms": 5_000,
                "on_delivery": self.delivered,
                **QUICK,
            }
        )

    def delivered(self, error, message):
        if error:
            self.failures.append(str(error))
            return
        now = time.monotonic()
        if self.last is not None:
            self.longest_gap = max(self.longest_gap, now - self.last)
        self.last = now
        self.acknowledged[(message.partition(), int(message.value().split(b":")[1]))] = message.offset()

    def run(self):
        while not self.ending.is_set():
            for p in range(len(self.sent)):
                value = f"{self.label}:{self.sent[p]}:{'x' * random.randrange(200)}"
                try:
                    self.producer.produce(self.topic, value, partition=p)
                    self.sent[p] += 1
                except BufferError:
                    self.producer.poll(0.1)
            self.producer.poll(0)
            time.sleep(self.pause)

    def finish(self, seconds=60):
        self.ending.set()
        self.join()
        return self.producer.flush(seconds)


def read_all(servers, group, topic=TOPIC, partitions=PARTITIONS):
    """Every record of the topic: partition -> [(offset, writer, number)]."""
    consumer = Consumer(
        {"bootstrap.servers": servers, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False, **QUICK}
    )
    found = {p: [] for p in range(partitions)}

    def end_of(partition):
        try:
            return consumer.get_watermark_offsets(TopicPartition(topic, partition), timeout=10)
        except KafkaException:  # the leader moves just now
            return None

    ends = {p: eventually(lambda p=p: end_of(p), 20, 0.2)[1] for p in found}
    consumer.assign([TopicPartition(topic, p, 0) for p in found])
    at, deadline = dict.fromkeys(found, 0), time.monotonic() + 60
    while any(at[p] < ends[p] for p in found) and time.monotonic() < deadline:
        for m in consumer.consume(1000, timeout=1):
            if m.error():
                continue
            label, number, _ = m.value().split(b":")
            found[m.partition()].append((m.offset(), label.decode(), int(number)))
            at[m.partition()] = m.offset() + 1
    # librdkafka has once waited for ever for its own threads here, where the timeout of the test cannot interrupt it.
    closing = threading.Thread(target=consumer.close, daemon=True)
    closing.start()
    closing.join(30)
    return found, ends, at


def judge(writers, found):
    for w in writers:
        lost = twice = disorder = 0
        moved = []
        for p, records in found.items():
            own = [(offset, number) for offset, label, number in records if label == w.label]
            numbers = [number for _, number in own]
            twice += len(numbers) - len(set(numbers))
            disorder += sum(1 for a, b in zip(numbers, numbers[1:]) if b != a + 1)
            where = {number: offset for offset, number in own}
            for (partition, number), offset in w.acknowledged.items():
                if partition != p:
                    continue
                lost += number not in where
                # librdkafka has no offset for a batch that timed out, if the success of a later one proves that it was stored.
                if offset is not None and where.get(number, offset) != offset:
                    moved.append((p, number, offset, where[number]))
        assert lost == 0, f"{w.label}: acknowledged records lost"
        assert moved == [], f"{w.label}: records at another offset (partition, number, acknowledged, read)"
        assert twice == 0, f"{w.label}: records twice"
        assert disorder == 0, f"{w.label}: places out of order or with a gap"
