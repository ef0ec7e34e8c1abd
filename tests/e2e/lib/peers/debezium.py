"""Debezium in a worker of Apache Kafka beside our worker, on one broker, and the comparison of their records.

    with pair.capture(config) as run:       # the same settings for Debezium, for us, and for us with Avro
        run.await_streaming()               # the snapshots are done
        server.run("INSERT ...")
        run.await_text("last row")          # a record with this text has arrived on every side
        assert run.differences() == []
        run.check_avro()

Each side's topics get its name as a prefix. To take over, run a connector in `java_worker()` and then in a Worker with the same keys.
"""

import base64
import contextlib
import datetime
import decimal
import io
import json
import math
import struct

import fastavro
from confluent_kafka.admin import AdminClient

from lib import zoo
from lib.harness import poll_until
from lib.peers.java_connect import JavaWorker, worker_keys
from lib.pipelines.connect import Connect, consume
from lib.services import start_platform

JSON = {
    f"{part}.converter{key}": value
    for part in ("key", "value")
    for key, value in [("", "org.apache.kafka.connect.json.JsonConverter"), (".replace.null.with.default", "false")]
}
# What depends on the program, on the clock, or on the moment at which a connector has started.
MASKED = {"ts_ms", "ts_us", "ts_ns", "__ts_ms"}
MASKED_IN_SOURCE = {"version"}
MASKED_IN_SNAPSHOT = MASKED | {"lsn", "txId", "sequence"}


def java_worker(folder, broker, keys):
    return JavaWorker(folder, broker, [f"plugin.path={(zoo.BUILD / 'debezium').resolve()}", *keys])


def masked(payload):
    if not isinstance(payload, dict):
        return payload
    out = {name: "*" if name in MASKED else value for name, value in payload.items()}
    if isinstance(source := out.get("source"), dict):
        source = {**source, "snapshot": source.get("snapshot") or "false"}  # Debezium leaves that to the field's default
        hidden = MASKED_IN_SOURCE | (set() if source["snapshot"] == "false" else MASKED_IN_SNAPSHOT)
        out["source"] = {name: "*" if name in hidden else value for name, value in source.items()}
    if out.get("data_collections"):  # in the order of a hash table
        out["data_collections"] = sorted(out["data_collections"], key=str)
    return out


def record_of(message):
    """{"key": {"schema", "payload"}, "value": the same, "headers": [[name, text]]}, with times and versions masked."""

    def part(data):
        parsed = data and json.loads(data)
        return parsed and {**parsed, "payload": masked(parsed["payload"])}

    headers = [[name, "*" if name.endswith(".runId") else value and value.decode()] for name, value in message.headers() or []]
    headers = [header for header in headers if header[0] != "__millrace.tombstones.follow"]
    return {"key": part(message.key()), "value": part(message.value()), "headers": headers}


def differences(theirs, ours, path=""):
    """[(path, theirs, ours)]. The order of members counts, except in `parameters`. A schema's field is named in the path."""
    if isinstance(theirs, dict) and isinstance(ours, dict):
        found = [
            difference
            for name in {**theirs, **ours}
            for difference in differences(theirs.get(name, "(absent)"), ours.get(name, "(absent)"), f"{path}/{name}")
        ]
        is_reordered = not found and list(theirs) != list(ours) and "/payload" in path
        return [(path, list(theirs), list(ours))] if is_reordered else found
    if isinstance(theirs, list) and isinstance(ours, list):
        if path.endswith("/fields") and "/schema" in path:
            theirs, ours = ({field["field"]: field for field in fields} for fields in (theirs, ours))
            return differences(theirs, ours, path)
        if len(theirs) == len(ours):
            return [found for i, pair in enumerate(zip(theirs, ours, strict=True)) for found in differences(*pair, f"{path}/{i}")]
    return [] if theirs == ours and type(theirs) is type(ours) else [(path, theirs, ours)]


def is_same_in_avro(schema, value, avro):
    """Whether a value of JsonConverter and one that fastavro has read are the same."""
    if value is None or avro is None:
        return value is None and avro is None
    kind = schema["type"]
    if kind == "struct":
        fields = schema["fields"]
        return len(fields) == len(avro) and all(
            is_same_in_avro(field, value[field["field"]], item) for field, item in zip(fields, avro.values(), strict=True)
        )
    if kind == "array":
        return len(value) == len(avro) and all(is_same_in_avro(schema["items"], *pair) for pair in zip(value, avro, strict=True))
    if isinstance(avro, decimal.Decimal):
        unscaled = int.from_bytes(base64.b64decode(value), signed=True)
        return avro == decimal.Decimal(f"{unscaled}e{-int(schema['parameters']['scale'])}")
    if isinstance(avro, datetime.datetime):
        return avro == datetime.datetime.fromtimestamp(0, datetime.UTC) + datetime.timedelta(milliseconds=value)
    if isinstance(avro, datetime.date):
        return avro.toordinal() - datetime.date(1970, 1, 1).toordinal() == value
    if isinstance(avro, datetime.time):
        return ((avro.hour * 60 + avro.minute) * 60 + avro.second) * 1000 + avro.microsecond // 1000 == value
    if kind in ("float", "double"):
        number = struct.unpack("f", struct.pack("f", float(value)))[0] if kind == "float" else float(value)
        return number == avro or (math.isnan(number) and math.isnan(avro))
    return avro == (base64.b64decode(value) if kind == "bytes" else value)


class Capture:
    """One connector on each side. The sides are "java", "ours" and "avro"."""

    def __init__(self, pair, name, sides):
        self.pair, self.name, self.sides = pair, name, sides

    def worker(self, side):
        return self.pair.java.http if side == "java" else self.pair.ours

    def connector(self, side):
        return f"{side}-{self.name}"

    def topics(self, side):
        """Without the side's prefix."""
        prefix, listed = f"{self.connector(side)}-", self.pair.admin.list_topics(timeout=30).topics
        return sorted(topic.removeprefix(prefix) for topic in listed if topic.startswith(prefix))

    def messages(self, side, topic):
        """Without the tombstones of truncations, which Debezium does not write."""
        messages = consume(self.pair.bootstrap, f"{self.connector(side)}-{topic}")
        return [message for message in messages if "__millrace.removed.by" not in dict(message.headers() or [])]

    def records(self, side, topic):
        return [record_of(message) for message in self.messages(side, topic)]

    def wait(self, condition, seconds=120):
        """Until `condition(side)` holds for each side. Ends early, with its trace, if a task has failed."""
        for side in self.sides:
            self.worker(side).wait(self.connector(side), lambda side=side: condition(side), seconds)

    def await_streaming(self):
        """Debezium says so only by an offset, for which it needs a row in the snapshot or heartbeats."""

        def streams(side):
            if side != "java":
                return any("streaming" in task.get("activity", "") for task in self.worker(side).tasks(self.connector(side)))
            offsets = [entry["offset"] for entry in self.worker(side).offsets(self.connector(side))]
            return offsets and (
                not offsets[0].get("snapshot") or offsets[0].get("snapshot_completed") or offsets[0].get("last_snapshot_record")
            )

        self.wait(streams)

    def await_text(self, text):
        self.wait(
            lambda side: any(text.encode() in (m.value() or b"") for t in self.topics(side) for m in self.messages(side, t))
        )

    def differences(self, topics=None, adjust=lambda side, topic, records: records):
        """[(path, Debezium's, ours)], where a path is "TOPIC/INDEX/value/payload/after/COLUMN" or the like. A difference of schemas is listed
        once. `adjust` may drop or change records for a reason that the manual gives."""
        found, seen = [], set()
        for topic in topics or sorted({*self.topics("java"), *self.topics("ours")}):
            theirs, ours = (adjust(side, topic, self.records(side, topic)) for side in ("java", "ours"))
            if len(theirs) != len(ours):
                found.append((f"{topic}/count", len(theirs), len(ours)))
            for index, both in enumerate(zip(theirs, ours, strict=False)):
                for path, *values in differences(*both):
                    identity = (topic, path, json.dumps(values))
                    if "/schema" not in path or identity not in seen:
                        found.append((f"{topic}/{index}{path}", *values))
                    seen.add(identity)
        return found

    def check_avro(self, topics=None):
        """Our records in Avro, read by fastavro with the registry's schemas, have the keys and rows of ours in JSON."""
        schemas = {}

        def read(data):
            if data is None:
                return None
            if (number := int.from_bytes(data[1:5])) not in schemas:
                text = self.pair.node.registry.call("GET", f"/schemas/ids/{number}")[1]["schema"]
                schemas[number] = fastavro.parse_schema(json.loads(text))
            return fastavro.schemaless_reader(io.BytesIO(data[5:]), schemas[number])

        for topic in topics or self.topics("ours"):
            for plain, avro in zip(self.messages("ours", topic), self.messages("avro", topic), strict=True):
                key, value = (data and json.loads(data) for data in (plain.key(), plain.value()))
                assert is_same_in_avro(key and key["schema"], key and key["payload"], read(avro.key())), (topic, key)
                assert (value is None) == ((envelope := read(avro.value())) is None), topic
                for field in value["schema"]["fields"] if value else []:
                    if (name := field["field"]) in ("before", "after", "op"):
                        assert is_same_in_avro(field, value["payload"][name], envelope[name]), (topic, value["payload"], envelope)


class Pair:
    """Keep it for a whole file: Java takes long to start."""

    def __init__(self, folder):
        self.folder, self.count, self.stack = folder, 0, contextlib.ExitStack()

    def __enter__(self):
        zoo.install("debezium")
        few = ["offsets.topic.num.partitions=2", "connect.offset.storage.partitions=2", "connect.status.storage.partitions=2"]
        settings = [*few, "group.initial.rebalance.delay.ms=0", "connect.offset.flush.interval.ms=100", "num.partitions=1"]
        with self.stack:
            self.node = self.stack.enter_context(start_platform(self.folder, ("registry", "connect"), settings))
            self.bootstrap, self.ours = f"127.0.0.1:{self.node.port}", Connect(self.node.worker.url)
            self.node.registry.call("PUT", "/config", {"compatibility": "NONE"})  # DDL makes schemas that cannot read each other
            self.admin = AdminClient({"bootstrap.servers": self.bootstrap})
            self.java = self.stack.enter_context(java_worker(self.folder, self.node, worker_keys("java")))
            self.stack = self.stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def settings_of(self, side, name, config):
        """`config` with what must differ between the sides, and what only Debezium needs."""
        own = {**JSON, "topic.prefix": "shop"}
        if side == "avro":
            own |= {"schema.name.adjustment.mode": "avro", "field.name.adjustment.mode": "avro_unicode"}
        if "postgres" in config["connector.class"].lower():
            own |= {"plugin.name": "pgoutput", "slot.name": f"{side}_{name}", "publication.name": f"{side}_{name}"}
        else:
            own |= {
                "database.server.id": str(1000 + 10 * self.count + ("java", "ours", "avro").index(side)),
                "schema.history.internal.kafka.bootstrap.servers": self.bootstrap,
                "schema.history.internal.kafka.topic": f"history-{side}-{name}",
            }
        if side != "java":  # Debezium's defaults, where ours differ
            mode = ("interval.handling.mode", "numeric") if "plugin.name" in own else ("bigint.unsigned.handling.mode", "long")
            own |= dict([mode]) | {"skipped.operations": "t", "event.converting.failure.handling.mode": "warn"}
            own |= {"topic.creation.default.cleanup.policy": "delete"}
        own |= config
        if side == "avro":
            own = {key: value for key, value in own.items() if ".converter" not in key}
            for part in ("key", "value"):
                own |= {f"{part}.converter": "AvroConverter", f"{part}.converter.schema.registry.url": self.node.registry.url}
        return own | {
            "transforms": ",".join(filter(None, [config.get("transforms"), "side"])),
            "transforms.side.type": "org.apache.kafka.connect.transforms.RegexRouter",
            "transforms.side.regex": "(.*)",
            "transforms.side.replacement": f"{side}-{name}-$1",
        }

    @contextlib.contextmanager
    def capture(self, config, sides=("java", "ours", "avro")):
        self.count += 1
        run = Capture(self, f"c{self.count}", sides)
        with contextlib.ExitStack() as created:
            for side in sides:
                worker, name = run.worker(side), run.connector(side)
                worker.create(name, self.settings_of(side, run.name, config))
                created.callback(worker.remove, name)
                assert poll_until(lambda w=worker, n=name: w.call("GET", w.path(n, "/status"))[1].get("tasks"), 120), name
            yield run
