"""The numbers of a table start again, and pass the offset of the JDBC source before its next poll."""

import contextlib
import json
import time

import pytest

from lib.harness import eventually
from lib.pipelines import binlog_capture
from lib.pipelines.connect import PLAIN_JSON, consume

pytestmark = [pytest.mark.databases, pytest.mark.parametrize("server", ["postgres", "mariadb"], indirect=True)]
REFUSAL = "may be missing from the topic"


class Source:
    def __init__(self, platform, db):
        self.platform, self.worker, self.db = platform, platform.worker, db
        db.run("CREATE TABLE t (id serial PRIMARY KEY, item text, state text)")

    def add(self, name, count):
        self.db.run("INSERT INTO t (item, state) VALUES " + ", ".join(f"('{name} {i}', 'new')" for i in range(count)))

    def start(self):
        config = {"connector.class": "JdbcSourceConnector", "mode": "incrementing", "incrementing.column.name": "id"}
        self.worker.create("in", config | {"poll.interval.ms": 50, **PLAIN_JSON, **self.db.login()})
        self.catch_up()

    def catch_up(self):
        """Waits until the task has read the newest row, and asserts that it has not failed."""
        ((newest,),) = self.db.rows("SELECT MAX(id) FROM t")
        self.worker.wait("in", lambda: [e["offset"]["incrementing"] for e in self.worker.offsets("in")] == [int(newest)])
        self.worker.await_task("in", says="waiting for the next poll")

    @contextlib.contextmanager
    def stopped(self):
        self.worker.set_state("in", "stop")
        assert eventually(lambda: 'connector="in",task=' not in self.platform.get("/metrics")[1], 30)
        yield
        self.worker.set_state("in", "resume")


@pytest.fixture
def own_db(server, folder):
    """A process that a test starts ends with that test, so a test that restarts the server needs its own."""
    with type(server)(folder) as own:
        yield own


@pytest.mark.parametrize("emptying", ["TRUNCATE t", "DELETE FROM t"])
def test_a_table_that_is_refilled_past_the_offset(platform, db, emptying):
    source = Source(platform, db)
    source.add("old", 6)
    source.start()
    with source.stopped():
        db.run(emptying)
        db.run("ALTER SEQUENCE t_id_seq RESTART" if db.product == "postgresql" else "ALTER TABLE t AUTO_INCREMENT = 1")
        source.add("new", 8)
    source.worker.await_task("in", "FAILED", f"up to number 6 {REFUSAL}")
    with source.stopped():
        source.worker.expect((200,), "DELETE", source.worker.path("in", "/offsets"))
    source.catch_up()
    assert {"new 0", "new 7"} <= {json.loads(message.value())["item"] for message in consume(platform.bootstrap, "t")}


def test_a_restore_that_loses_one_row(platform, own_db):
    source, is_postgres = Source(platform, own_db), own_db.product == "postgresql"
    source.add("old", 6)
    own_db.back_up() if is_postgres else binlog_capture.back_up(own_db)
    source.add("lost", 1)
    source.start()
    assert eventually(lambda: source.worker.offsets("in")[0]["offset"].get("server_start", 0) + 3 < time.time(), 30)
    with source.stopped():
        with own_db.restored() if is_postgres else contextlib.nullcontext(binlog_capture.restore(own_db)):
            source.add("new", 3)
    source.worker.await_task("in", "FAILED", f"up to number 7 {REFUSAL}")


def test_updates_and_deletes_do_not_stop_the_source(platform, own_db):
    source = Source(platform, own_db)
    source.add("old", 6)
    source.start()
    for change in [
        "UPDATE t SET item = 'other', state = 'other' WHERE id = (SELECT * FROM (SELECT MAX(id) FROM t) newest)",
        "UPDATE t SET state = concat('sent ', id)",
        "ALTER TABLE t DROP state; ALTER TABLE t ADD state text",
        "DELETE FROM t WHERE id % 2 = 0",
        "DELETE FROM t",
    ]:
        with source.stopped():
            own_db.run(change)
            if "sent" in change:
                own_db.restart()
            source.add(change[:6], 1)
        source.catch_up()


def test_a_renamed_column_does_not_stop_the_source(platform, own_db):
    source = Source(platform, own_db)
    source.add("old", 6)
    source.start()
    with source.stopped():
        own_db.run("ALTER TABLE t RENAME COLUMN item TO article; ALTER TABLE t RENAME COLUMN state TO status")
        own_db.run("INSERT INTO t (article) VALUES ('new')")
    source.catch_up()
