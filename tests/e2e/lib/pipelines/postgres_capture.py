"""One PostgreSQL connector in a test, on a server and a worker that other tests use before and after it."""

import itertools
import json

from lib.harness import eventually
from lib.pipelines.connect import consume
from lib.targets.databases import USER

NUMBERS = itertools.count()


def clear(server):
    """Removes slots, publications and the schema `public`."""
    slots = "FROM pg_replication_slots"
    server.run(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{USER}'")
    assert eventually(lambda: not server.rows(f"SELECT 1 {slots} WHERE active"))
    server.run(f"SELECT pg_drop_replication_slot(slot_name) {slots}")
    for (name,) in server.rows("SELECT pubname FROM pg_publication"):
        server.run(f"DROP PUBLICATION {name}")
    server.run(f"DROP SCHEMA public CASCADE; CREATE SCHEMA public AUTHORIZATION {USER}")


class Capture:
    """`node` has `worker` and `bootstrap`. Tables are those of the schema `public`."""

    def __init__(self, node, server):
        self.node, self.server, self.run, self.rows = node, server, server.run, server.rows
        self.name = f"pg{next(NUMBERS)}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.node.worker.call("DELETE", f"/connectors/{self.name}")
        clear(self.server.start())

    def config(self, settings=None):
        converters = {"key.converter": "JsonConverter", "value.converter": "JsonConverter"}
        return self.server.capture() | converters | {"topic.prefix": self.name} | (settings or {})

    def start(self, settings=None):
        """Returns when the first snapshot is over."""
        self.node.worker.create(self.name, self.config(settings))
        self.wait(lambda: self.rows("SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'"))

    def stop(self):
        self.node.worker.set_state(self.name, "stop")
        assert eventually(lambda: not self.node.worker.tasks(self.name) and self.slot("active") != "t")

    def resume(self):
        self.node.worker.set_state(self.name, "resume")

    def wait(self, condition, seconds=60):
        return self.node.worker.wait(self.name, condition, seconds)

    def failure(self):
        return self.node.worker.await_task(self.name, "FAILED")["trace"]

    def activity(self):
        return "".join(task.get("activity", "") for task in self.node.worker.tasks(self.name))

    def slot(self, expression):
        rows = self.rows(f"SELECT {expression} FROM pg_replication_slots WHERE NOT temporary")
        return rows[0][0] if rows else None

    def offset(self):
        stored = [entry["offset"] for entry in self.node.worker.offsets(self.name) if entry["partition"] == {"server": self.name}]
        return stored[0] if stored else {}

    def catch_up(self):
        """Waits until the slot is beyond all that has been committed."""
        ((end,),) = self.rows("SELECT pg_current_wal_flush_lsn()")
        self.wait(lambda: self.slot(f"confirmed_flush_lsn >= '{end}'") == "t")

    def records(self, topic, count=0):
        """(key, value) of `PREFIX.topic` with their schemas, once there are at least `count`."""
        found = []

        def read():
            found[:] = consume(self.node.bootstrap, f"{self.name}.{topic}")
            return len(found) >= count

        self.wait(read)
        return [tuple(json.loads(part or "null") for part in (message.key(), message.value())) for message in found]

    def events(self, table, count=0):
        """The envelopes of a table, without tombstones, which `count` includes."""
        return [value["payload"] for _, value in self.records(f"public.{table}", count) if value]

    def changes(self, table, count=0):
        """(op, after), or (op, key) of a delete."""
        values = [(key, value["payload"]) for key, value in self.records(f"public.{table}", count) if value]
        return [(value["op"], key and key["payload"] if value["op"] == "d" else value["after"]) for key, value in values]

    def copy(self, table):
        """The rows that a consumer of the topic has in the end, ordered by `id`."""
        rows = {json.dumps(key["payload"]): value and value["payload"]["after"] for key, value in self.records(f"public.{table}")}
        return sorted(filter(None, rows.values()), key=lambda row: row["id"])
