"""The fixture `follower`: a connector on an empty database. The server and the worker start once for each file."""

import itertools
import json

import pytest

from lib.harness import eventually
from lib.pipelines.connect import Connect, consume
from lib.services import start_platform
from lib.targets.databases import NAME, BinlogMariadb, Mysql8, Mysql9

NUMBERS = itertools.count()


class Follower:
    def __init__(self, node, server):
        self.node, self.worker, self.server, self.run = node, node.worker, server, server.run
        self.name, self.log_start, self.marks = f"f{next(NUMBERS)}", len(node.log()), itertools.count(1)

    def start(self, settings=None):
        """Also changes the settings. Returns when the connector has read all."""
        own = {"topic.prefix": self.name, "value.converter.replace.null.with.default": "false", "database.include.list": NAME}
        converters = {"key.converter": "JsonConverter", "value.converter": "JsonConverter"}
        self.worker.create(self.name, self.server.capture() | converters | own | (settings or {}))
        self.resume()
        self.wait(lambda: (offset := self.offset()) and "snapshot" not in offset, 180)
        self.catch_up()

    def stop(self):
        """After the connector has stored the end of the binlog, so that nothing comes twice."""
        if self.worker.tasks(self.name)[0]["state"] != "FAILED":
            file, size = self.run("SHOW BINARY LOGS")[-1][:2]
            self.wait(lambda: (self.offset().get("file"), self.offset().get("pos")) == (file, int(size)))
        self.worker.set_state(self.name, "stop")
        assert eventually(lambda: not self.worker.tasks(self.name))

    def resume(self):
        self.worker.set_state(self.name, "resume")
        assert eventually(lambda: self.worker.call("GET", self.worker.path(self.name, "/status"))[1].get("tasks"))

    def catch_up(self):
        """The lists must admit the table `mark`."""
        self.run(f"INSERT INTO mark VALUES ({(mark := next(self.marks))})")
        self.wait(lambda: {"id": mark} in self.rows("mark"), 180)

    def wait(self, condition, seconds=60):
        return self.worker.wait(self.name, condition, seconds)

    def failure(self):
        return self.worker.await_task(self.name, "FAILED")["trace"]

    def log(self):
        return self.node.log()[self.log_start :]

    def records(self, table=None):
        """(key, value) with their schemas, without tombstones. Without a table, those of the schema change topic."""
        messages = consume(self.node.bootstrap, f"{self.name}.{NAME}.{table}" if table else self.name)
        return [(json.loads(m.key() or "null"), json.loads(m.value())) for m in messages if m.value()]

    def rows(self, table, operations="rcu"):
        return [value["payload"]["after"] for _, value in self.records(table) if value["payload"]["op"] in operations]

    def offset(self):
        stored = self.worker.offsets(self.name)
        return next((entry["offset"] for entry in stored if entry["partition"] == {"server": self.name}), {})

    def partitions(self):
        """{table: {version: definition}}"""
        stored = self.worker.offsets(self.name)
        return {entry["partition"]["table"]: entry["offset"] for entry in stored if "table" in entry["partition"]}

    def forget_definitions(self):
        """Leaves the stopped connector with an offset like Debezium's."""
        partition, offset = {"server": self.name}, self.offset()
        del offset["schema_version"]
        path = self.worker.path(self.name, "/offsets")
        self.worker.expect((200,), "DELETE", path)
        self.worker.expect((200,), "PATCH", path, {"offsets": [{"partition": partition, "offset": offset}]})


@pytest.fixture(scope="module")
def server(request, tmp_path_factory):
    """MariaDB, unless the indirect parameter is 8 or 9. It is not in UTC."""
    kind = {8: Mysql8, 9: Mysql9}.get(getattr(request, "param", None), BinlogMariadb)
    settings = ["default-time-zone=+05:45", "innodb-flush-log-at-trx-commit=0", "sync-binlog=0", "character-set-server=utf8mb4"]
    with kind(tmp_path_factory.mktemp("server"), settings) as started:
        yield started


@pytest.fixture(scope="module")
def worker_node(tmp_path_factory):
    own = ["offset.flush.interval.ms=100", "offset.storage.partitions=1", "status.storage.partitions=1"]
    with start_platform(tmp_path_factory.mktemp("node"), ("connect",), [f"connect.{line}" for line in own]) as node:
        node.worker, node.bootstrap = Connect(node.worker.url), f"127.0.0.1:{node.port}"
        yield node


@pytest.fixture
def follower(worker_node, server):
    server.close_admin()
    server.run(f"DROP DATABASE {NAME}; CREATE DATABASE {NAME}; USE {NAME}; CREATE TABLE mark (id INT PRIMARY KEY)")
    made = Follower(worker_node, server)
    yield made
    worker_node.worker.call("DELETE", f"/connectors/{made.name}")
    server.run("SET GLOBAL binlog_row_metadata = DEFAULT")
