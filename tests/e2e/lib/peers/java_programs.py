"""Programs of Kafka's platform as processes, and a writer and a reader for their topics."""

import signal
import subprocess

from confluent_kafka import Consumer, Producer

from lib import zoo
from lib.harness import poll_until

JARS = zoo.BUILD / "java/platform"
LOG4J = """<?xml version="1.0" encoding="UTF-8"?>
<Configuration status="ERROR"><Appenders><Console name="out" target="SYSTEM_OUT"><PatternLayout pattern="%d %p %m (%c)%n%throwable"/>
</Console></Appenders><Loggers><Root level="WARN"><AppenderRef ref="out"/></Root></Loggers></Configuration>
"""


class Program:
    """A Java program of the platform, with its output in a file."""

    def __init__(self, folder, name, *command, classes="", jars=JARS, heap="400m"):
        self.folder, self.log_path = folder, folder / f"{name}.log"
        (folder / "log4j2.xml").write_text(LOG4J)
        java = [
            "java",
            "-XX:TieredStopAtLevel=1",
            "-XX:+UseSerialGC",
            f"-Xmx{heap}",
            f"-Dlog4j2.configurationFile={folder}/log4j2.xml",
            "-cp",
            f"{jars}/*:{classes}",
        ]
        with self.log_path.open("ab") as log:
            self.process = subprocess.Popen(
                [*java, *map(str, command)], stdin=subprocess.PIPE, stdout=log, stderr=subprocess.STDOUT
            )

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


def servers(broker):
    """The bootstrap servers of a broker or of a cluster."""
    return getattr(broker, "servers", None) or f"127.0.0.1:{broker.port}"


def send(broker, topic, records):
    # The partitions that Java's clients choose: Streams joins by them.
    producer = Producer(
        {"bootstrap.servers": servers(broker), "partitioner": "murmur2_random", "enable.idempotence": True, "log_level": 0}
        | getattr(broker, "login", {})
    )
    for key, value in records:
        producer.produce(topic, value, key)
    if producer.flush(60):
        raise RuntimeError(f"{topic}: records were not acknowledged")


class Reader:
    """All committed records of a topic so far, as (key, value)."""

    def __init__(self, broker, topic, settings=None):
        self.consumer = Consumer(
            {
                "bootstrap.servers": servers(broker),
                "group.id": f"reader-{topic}",
                "auto.offset.reset": "earliest",
                "enable.auto.commit": False,
                "allow.auto.create.topics": False,
                "topic.metadata.refresh.interval.ms": 500,
                "log_level": 0,
                **getattr(broker, "login", {}),
                **(settings or {}),
            }
        )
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

        poll_until(poll, seconds, 0)
        return self.records

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.consumer.close()
