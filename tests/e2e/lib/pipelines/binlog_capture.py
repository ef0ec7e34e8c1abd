"""One connector for MySQL or MariaDB in a test, on a server and a worker that other tests use before and after it."""

import itertools
import json
import shutil
import subprocess

import pytest

from lib.harness import eventually
from lib.pipelines.connect import consume
from lib.targets.databases import NAME, PASSWORD, USER

NUMBERS = itertools.count()
MARIADB = pytest.param("mariadb", marks=pytest.mark.cdc)
MYSQL_8 = pytest.param("mysql-8", marks=pytest.mark.cdc_servers)
MYSQL_9 = pytest.param("mysql-9", marks=pytest.mark.cdc_servers)


def numbers(count):
    """A table `n` with the column `i`, from 1 to `count`, that both servers can make."""
    digits = "(SELECT 0 d" + "".join(f" UNION ALL SELECT {d}" for d in range(1, 10)) + ")"
    places = range(len(str(count - 1)))
    total = " + ".join(f"p{place}.d * {10**place}" for place in places)
    tables = ", ".join(f"{digits} p{place}" for place in places)
    return f"(SELECT 1 + {total} i FROM {tables} WHERE {total} < {count}) n"


def end_of_log(server):
    file, position, *_ = server.rows("SHOW MASTER STATUS" if server.product == "mariadb" else "SHOW BINARY LOG STATUS")[0]
    return file, int(position)


def back_up(server):
    """Stops the server to copy its files, and starts it again."""
    server.stop()
    shutil.rmtree(server.home / "backup", ignore_errors=True)
    subprocess.run(["cp", "-a", server.data, server.home / "backup"], check=True)
    server.start()


def restore(server):
    """Starts the server with the files of back_up()."""
    server.kill()
    shutil.rmtree(server.data)
    subprocess.run(["cp", "-a", server.home / "backup", server.data], check=True)
    server.start()


def replicate(primary, replica):
    """From now on, by GTID. Both servers must be new."""
    if primary.product == "mariadb":
        replica.run(f"RESET MASTER; SET GLOBAL gtid_slave_pos = '{primary.rows('SELECT @@gtid_binlog_pos')[0][0]}'")
        follow = "CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = {}, MASTER_USER = '{}', MASTER_PASSWORD = '{}', MASTER_USE_GTID = slave_pos"
    else:
        replica.run(f"RESET BINARY LOGS AND GTIDS; SET GLOBAL gtid_purged = '{primary.rows('SELECT @@gtid_executed')[0][0]}'")
        follow = "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {}, SOURCE_USER = '{}', SOURCE_PASSWORD = '{}', SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1"
    replica.run(follow.format(primary.port, USER, PASSWORD) + "; START REPLICA")


class Capture:
    """`node` has `worker` and `bootstrap`. Tables are those of the database NAME."""

    def __init__(self, node, server):
        self.node, self.server, self.worker = node, server, node.worker
        self.name = f"my{next(NUMBERS)}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.worker.call("DELETE", f"/connectors/{self.name}")
        self.server.start().close_admin()
        self.run(f"DROP DATABASE IF EXISTS other; DROP DATABASE {NAME}; CREATE DATABASE {NAME}; USE {NAME}")

    def run(self, sql):
        return self.server.run(sql)

    def run_apart(self, sql):
        """In a session of its own, whose settings do not last."""
        with self.server.session() as session:
            return session.run(sql)

    def config(self, settings=None):
        own = {"topic.prefix": self.name, "database.include.list": NAME}
        for part in ("key", "value"):
            own |= {f"{part}.converter": "JsonConverter", f"{part}.converter.schemas.enable": "false"}
        return self.server.capture() | own | (settings or {})

    def start(self, settings=None):
        """Returns when the first snapshot is over."""
        self.worker.create(self.name, self.config(settings))
        self.wait(lambda: (offset := self.offset()) and "snapshot" not in offset)

    def stop(self):
        self.worker.set_state(self.name, "stop")
        assert eventually(lambda: not self.worker.tasks(self.name))

    def resume(self, settings=None):
        """After stop(). With `settings`, these replace those of start()."""
        if settings is not None:
            self.worker.create(self.name, self.config(settings))
        self.worker.set_state(self.name, "resume")

    def wait(self, condition, seconds=60):
        return self.worker.wait(self.name, condition, seconds)

    def failure(self):
        return self.worker.await_task(self.name, "FAILED")["trace"]

    def says(self, words):
        """Waits until the status of the running task has the words."""
        return self.worker.await_task(self.name, says=words)["activity"]

    def offset(self):
        stored = [entry["offset"] for entry in self.worker.offsets(self.name) if entry["partition"] == {"server": self.name}]
        return stored[0] if stored else {}

    def set_offset(self, offset):
        body = {"offsets": [{"partition": {"server": self.name}, "offset": offset}]}
        self.worker.expect((200,), "PATCH", f"/connectors/{self.name}/offsets", body)

    def catch_up(self):
        """Waits until the stored offset is beyond all that has been committed."""
        end = end_of_log(self.server)
        self.wait(lambda: "file" in (offset := self.offset()) and (offset["file"], offset["pos"]) >= end, 120)

    def records(self, topic):
        """(key, value) of `PREFIX.topic`; with "", of the schema changes."""
        messages = consume(self.node.bootstrap, f"{self.name}.{topic}".rstrip("."))
        return [tuple(json.loads(part or "null") for part in (message.key(), message.value())) for message in messages]

    def events(self, table="t"):
        """The envelopes of all that has been committed, without tombstones."""
        self.catch_up()
        return [value for _, value in self.records(f"{NAME}.{table}") if value]

    def changes(self, table="t"):
        """(op, the values of `after`, or of a delete's `before`)."""
        return [(event["op"], *(event["after"] or event["before"] or {}).values()) for event in self.events(table)]

    def latest(self, table="t"):
        """The rows that the latest records of the keys have, so far: {the key's values: row}."""
        rows = {tuple(key.values()): value and value["after"] for key, value in self.records(f"{NAME}.{table}") if key}
        return {key: row for key, row in rows.items() if row}

    def ids(self, table="t"):
        return [change[1] for change in self.changes(table)]
