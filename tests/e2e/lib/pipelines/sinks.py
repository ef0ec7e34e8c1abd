"""One sink connector on a worker that can be killed, and the records for it."""

import contextlib
import io
import json
import pathlib
import shutil
import subprocess

import confluent_kafka
import fastavro

from lib.harness import assert_becomes
from lib.pipelines.connect import PLAIN_JSON, Worker, consume
from lib.services import Service
from lib.tiering import ON_REQUEST, in_folder


class Sink:
    """The connector `sink` on a standalone worker. It reads `topic`, with strings as keys and JSON as values."""

    DEAD_LETTERS = {
        "errors.tolerance": "all",
        "errors.deadletterqueue.topic.name": "dead",
        "errors.deadletterqueue.topic.replication.factor": 1,
    }
    OWN_DEAD_LETTERS = "connect-dead-letters-sink"  # the topic, unless one is named
    NO_TOMBSTONES = {"transforms": "t", "transforms.t.type": "TombstoneHandler", "transforms.t.behavior": "ignore"}
    # What the broker needs: the partitions of a killed task move soon, and a record can be too large for a server.
    BROKER_SETTINGS = ["group.min.session.timeout.ms=1000", "group.initial.rebalance.delay.ms=0", "message.max.bytes=4000000"]

    def __init__(self, folder, broker, settings=(), name="worker"):
        self.files, self.broker, self.bootstrap = pathlib.Path(folder), broker, f"127.0.0.1:{broker.port}"
        own = [f"offset.storage.file.filename={folder}/{name}.offsets", "offset.flush.interval.ms=100"]
        self.worker = Worker(folder, self.bootstrap, [*own, "consumer.session.timeout.ms=3000", *settings], name)
        self.connect, self.log = self.worker.http, self.worker.log
        self.topic, self.config, self.topics = "t", None, set()
        self.registry = None
        self.producer = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap, "message.max.bytes": 3_000_000})

    def __enter__(self):
        self.worker.start()
        return self

    def __exit__(self, *_):
        self.worker.kill()
        if self.registry:
            self.registry.kill()

    def second_worker(self):
        """Its connector is in the same consumer group."""
        return Sink(self.files, self.broker, name="second")

    def merged(self, parts):
        parts = [PLAIN_JSON, {"topics": self.topic}, *parts]
        return {key: str(value) for part in parts for key, value in part.items()}

    def create(self, *parts):
        """Replaces the connector, if there is one. Later parts of the settings override earlier ones."""
        self.connect.delete(self.connect.path("sink"))
        self.config = self.merged(parts)
        self.connect.create("sink", self.config)

    def refusal(self, *parts):
        return self.connect.refusal(self.merged(parts))

    def kill_and_start(self, **environment):
        self.worker.kill()
        self.worker.start(environment=environment)
        if self.config:
            self.connect.create("sink", self.config)

    def back_up_broker(self):
        self._while_stopped(lambda: shutil.copytree(self.broker.directory, self.files / "backup"))

    def restore_broker(self):
        def restore():
            shutil.rmtree(self.broker.directory)
            (self.files / "backup").rename(self.broker.directory)

        self._while_stopped(restore)

    def make_restore_point(self):
        self.broker.settings += [*in_folder(self.files / "store"), ON_REQUEST]
        self._while_stopped(lambda: None)
        self._backup("now")

    def restore_cluster(self):
        """Replaces the broker by one of a new cluster, which is restored from that point."""
        (lost,) = (self.files / "store").iterdir()
        self._while_stopped(lambda: shutil.rmtree(self.broker.directory))
        self._backup("restore", "--from", lost.name)
        self.producer = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap})

    def _backup(self, *words):
        subprocess.run([self.broker.binary, "backup", *words, "-b", self.bootstrap], check=True, stdin=subprocess.DEVNULL)

    def _while_stopped(self, action):
        self.connect.remove("sink")
        assert self.worker.stop() == 0 and self.broker.stop() == 0
        action()
        self.broker.start()
        self.worker.start()

    def await_activity(self, *words):
        for part in words:
            self.connect.await_task("sink", says=part, seconds=30)

    def await_failure(self):
        return self.connect.await_task("sink", "FAILED", seconds=30)["trace"]

    def await_lost_target(self):
        assert "the target may lack records" in (trace := self.await_failure())
        return trace

    @contextlib.contextmanager
    def stopped(self):
        self.connect.set_state("sink", "stop")
        assert_becomes(lambda: 'connector="sink",task=' in self.connect.get("/metrics")[1], False, "a task runs")
        yield
        self.connect.set_state("sink", "resume")

    def await_committed(self, count, group="connect-sink", partitions=1):
        assert_becomes(lambda: sum(self.committed(p, group) for p in range(partitions)), count, "the committed offsets", 40)

    def committed(self, partition=0, group="connect-sink"):
        with self.broker.connect() as c:
            return max(0, c.committed_offset(group, self.topic, partition)[1])

    def set_offset(self, offset):
        """Of partition 0."""
        self.connect.set_state("sink", "stop")
        position = {"partition": {"kafka_topic": self.topic, "kafka_partition": 0}, "offset": {"kafka_offset": offset}}
        assert_becomes(
            lambda: self.connect.call("PATCH", "/connectors/sink/offsets", {"offsets": [position]})[0], 200, "it is set"
        )
        self.connect.set_state("sink", "resume")

    def create_topic(self, topic, partitions=1):
        if topic not in self.topics:
            self.topics.add(topic)
            with self.broker.connect() as c:
                c.create_topic(topic, partitions)

    def produce(self, values, keys=None, timestamps=None, topic=None, partition=0, headers=()):
        """Bytes and None are sent as they are, and other values as JSON."""
        self.create_topic(topic := topic or self.topic)
        failures = []
        for value, key, timestamp in zip(values, keys or [None] * len(values), timestamps or [0] * len(values), strict=True):
            value = value if value is None or isinstance(value, bytes) else json.dumps(value)
            report = {"on_delivery": lambda error, _: error and failures.append(error)}
            self.producer.produce(topic, value, key, partition, timestamp=timestamp, headers=list(headers), **report)
        assert self.producer.flush(60) == 0 and not failures, failures

    def produce_avro(self, schema, values, keys=None, topic=None):
        """As an ordinary producer does, with a registry that is started at the first call. Returns the converter's settings."""
        if not self.registry:
            self.registry = Service(self.files, "registry", self.bootstrap, name="registry")
            self.registry.start()
        status, answer = self.registry.http.post(
            f"/subjects/{topic or self.topic}-value/versions", {"schema": json.dumps(schema)}
        )
        assert status == 200, answer
        self.produce([b"\0" + answer["id"].to_bytes(4) + avro_bytes(schema, value) for value in values], keys, topic=topic)
        return {"value.converter": "AvroConverter", "value.converter.schema.registry.url": self.registry.http.url}

    def dead_offsets(self, topic="dead"):
        return sorted(int(dict(message.headers())["__connect.errors.offset"]) for message in consume(self.bootstrap, topic))


def lines_of(content):
    return [json.loads(line) for line in content.splitlines()]


# --- Avro's schemas ---


def avro_bytes(schema, value):
    fastavro.schemaless_writer(out := io.BytesIO(), schema, value)
    return out.getvalue()


def avro_record(name, /, **types):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in types.items()]}


def avro_long(logical_type):
    return {"type": "long", "logicalType": logical_type}


# 2023-11-14 22:13:20.123456, and that time of day.
MICROS = avro_record(
    "Micros", at=avro_long("timestamp-micros"), wall=avro_long("local-timestamp-micros"), clock=avro_long("time-micros")
)
MICROS_VALUE = {"at": 1_700_000_000_123_456, "wall": 1_700_000_000_123_456, "clock": 80_000_123_456}


# --- schemas as the JSON converter has them ---


def enveloped(schema, payload):
    return json.dumps({"schema": schema, "payload": payload}).encode()


def struct(*fields, **more):
    return {"type": "struct", "fields": fields, **more}


def field(name, schema, **more):
    return {"field": name, **({"type": schema} if isinstance(schema, str) else schema), **more}


def logical(kind, name):
    return {"type": kind, "name": f"org.apache.kafka.connect.data.{name}", "version": 1}


def decimal_of(scale, precision=None):
    digits = {"connect.decimal.precision": str(precision)} if precision else {}
    return {**logical("bytes", "Decimal"), "parameters": {"scale": str(scale), **digits}}
