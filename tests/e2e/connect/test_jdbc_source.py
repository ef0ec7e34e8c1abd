"""With its default settings, the JDBC source loses no row and no digit, and sends nothing in clear text."""

import contextlib
import datetime
import json
import sqlite3
import time

import pytest

from lib import harness
from lib.harness import assert_becomes
from lib.pipelines.connect import PLAIN_JSON, consume
from lib.targets.databases import Mariadb, Postgres, Sqlite, odbc_environment

SOURCE = {"connector.class": "JdbcSourceConnector", "poll.interval.ms": "50", "table.whitelist": "t"}
BY_NUMBER = {"mode": "incrementing", "incrementing.column.name": "id"}
BY_TIME = {"mode": "timestamp", "timestamp.column.name": "at"}
on_both = pytest.mark.parametrize("db", ["postgres", "mariadb"], indirect=True)
on_postgres = pytest.mark.parametrize("db", ["postgres"], indirect=True)
on_mariadb = pytest.mark.parametrize("db", ["mariadb"], indirect=True)


@pytest.fixture(scope="module")
def postgres(tmp_path_factory):
    with Postgres(tmp_path_factory.mktemp("postgres"), ["fsync=off"]) as server:
        yield server


@pytest.fixture(scope="module")
def mariadb(tmp_path_factory):
    with Mariadb(tmp_path_factory.mktemp("mariadb")) as server:
        yield server


@pytest.fixture
def db(request):
    server = request.getfixturevalue(request.param).start()
    server.run("DROP TABLE IF EXISTS t, copy, millrace_sink_offsets")
    return server


def values(platform, topic="t"):
    return [json.loads(message.value()) for message in consume(platform.bootstrap, topic)]


def await_ids(platform, expected):
    assert_becomes(lambda: sorted(row["id"] for row in values(platform)), expected, "the rows", 30)


@on_both
def test_a_copy_has_every_digit(platform, db):
    is_postgres = db.product == "postgresql"
    types = (
        "f real, at timestamp, zoned timestamptz, clock time"
        if is_postgres
        else "f float, at datetime(6), zoned timestamp(6), clock time(6)"
    )
    db.run(f"CREATE TABLE t (id int PRIMARY KEY, {types}); CREATE TABLE copy (id int PRIMARY KEY, {types})")
    db.run("INSERT INTO t VALUES (1, 12345.67, '2026-01-01 12:00:00.123456', '2026-01-01 12:00:00.654321', '23:59:59.999999')")
    platform.worker.create("in", SOURCE | BY_NUMBER | db.login())
    platform.worker.create(
        "out", {"connector.class": "JdbcSinkConnector", "topics": "t", "table.name.format": "copy", **db.login()}
    )
    platform.worker.await_committed("out", 1)
    select = "SELECT f * 1e0, at, zoned, clock FROM "
    assert db.rows(select + "copy") == db.rows(select + "t") and values(platform)[0]["payload"]["f"] == 12345.67

    query = {"table.whitelist": None, "query": "SELECT f FROM t", "topic.prefix": "q"}
    platform.worker.create("bulk", SOURCE | query | PLAIN_JSON | db.login())
    assert platform.worker.wait("bulk", lambda: values(platform, "q"))[0] == {"f": 12345.67}


@on_postgres
def test_a_topic_that_began_with_milliseconds_gets_no_other_unit_and_no_cut_time(platform, db):
    db.run("CREATE TABLE t (id int PRIMARY KEY, at timestamp); INSERT INTO t VALUES (2, '1970-01-01 00:00:01.002')")
    worker, config = platform.worker, SOURCE | BY_NUMBER | PLAIN_JSON | db.login()
    worker.expect((201,), "POST", "/connectors", {"name": "in", "config": config, "initial_state": "STOPPED"})
    stored = {"partition": {"protocol": "1", "table": "public.t"}, "offset": {"incrementing": 1}}
    worker.expect((200,), "PATCH", "/connectors/in/offsets", {"offsets": [stored]})
    worker.set_state("in", "resume")
    assert worker.wait("in", lambda: values(platform)) == [{"id": 2, "at": 1002}]
    worker.expect((202,), "POST", path := worker.path("in", "/verification"), {"repair": True})
    worker.wait("in", lambda: "has its times in milliseconds" in worker.get(path)[1].get("error", ""))
    assert len(values(platform)) == 1, "a repair writes no other unit"
    db.run("INSERT INTO t VALUES (3, '1970-01-01 00:00:01.002003')")
    worker.await_task("in", "FAILED", "connect_logical cuts them off")
    worker.create("in", config | {"timestamp.granularity": "connect_logical"})
    await_ids(platform, [2, 3])


@pytest.mark.databases
@on_postgres
@pytest.mark.parametrize("mode", [BY_NUMBER, BY_TIME], ids=["a sequence with a cache", "the application's times"])
def test_a_row_that_appears_before_the_offset_stops_the_source(platform, db, mode):
    db.run("CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY (CACHE 10), at timestamp NOT NULL)")
    worker = platform.worker
    with db.session() as first:
        first.run("INSERT INTO t (at) VALUES ('2026-01-01 12:00:00')")
        db.run("INSERT INTO t (at) SELECT '2026-01-01 12:00:09' FROM generate_series(1, 4)")  # all that the offset remembers
        worker.create("in", SOURCE | mode | PLAIN_JSON | db.login())
        await_ids(platform, [1, 11, 12, 13, 14])
        first.run("INSERT INTO t (at) VALUES ('2026-01-01 12:00:05')")
    trace = worker.await_task("in", "FAILED", "a row has appeared before the offset")["trace"]
    offset = json.JSONDecoder().raw_decode(trace.partition("set the offset to ")[2])[0]
    worker.set_state("in", "stop")
    change = {"offsets": [{"partition": {"protocol": "1", "table": "public.t"}, "offset": offset}]}
    assert_becomes(lambda: worker.call("PATCH", "/connectors/in/offsets", change)[0], 200, "the offset is set")
    worker.set_state("in", "resume")
    await_ids(platform, sorted([2, *[1, 11, 12, 13, 14] * 2]))


@pytest.mark.parametrize("mode", [BY_NUMBER, BY_TIME], ids=["numbers", "times"])
@pytest.mark.parametrize(
    ("row", "remedy"),
    [("(499990, '2026-01-01 11:59:00')", "set the offset to"), ("(2, '2020-01-02')", "reset the offsets")],
    ids=["near", "far"],
)
def test_a_row_that_appears_while_the_source_is_stopped_stops_it(platform, folder, mode, row, remedy):
    db, worker, ids = Sqlite(folder / "shop.db"), platform.worker, [1, *range(500_000, 500_004)]
    db.run("CREATE TABLE t (id INTEGER PRIMARY KEY NOT NULL, at timestamp NOT NULL); INSERT INTO t VALUES (1, '2020-01-01')")
    db.run("INSERT INTO t VALUES " + ", ".join(f"({number}, '2026-01-01 12:00:00')" for number in ids[1:]))
    worker.create("in", SOURCE | mode | PLAIN_JSON | db.login())
    await_ids(platform, ids)
    worker.wait("in", lambda: any("counts" in entry["offset"] for entry in worker.offsets("in")))
    worker.set_state("in", "stop")
    assert_becomes(lambda: 'connector="in",task=' in platform.get("/metrics")[1], False, "a task runs")
    db.run(f"INSERT INTO t VALUES {row}")
    worker.set_state("in", "resume")
    assert remedy in worker.await_task("in", "FAILED", "a row has appeared before the offset")["trace"]


def test_a_row_that_gets_the_number_of_a_deleted_one_arrives(platform, folder):
    db = Sqlite(folder / "shop.db")
    db.run("CREATE TABLE t (id INTEGER PRIMARY KEY NOT NULL, item text); INSERT INTO t (item) VALUES ('a'), ('b')")
    platform.worker.create("in", SOURCE | BY_NUMBER | PLAIN_JSON | db.login())
    await_ids(platform, [1, 2])
    db.run("DELETE FROM t WHERE id = 2; INSERT INTO t (item) VALUES ('c')")
    await_ids(platform, [1, 2, 2])
    assert json.loads(consume(platform.bootstrap, "t")[-1].value()) == {"id": 2, "item": "c"}


def test_sqlite_cuts_no_time(platform, folder):
    (db := Sqlite(folder / "shop.db")).run("CREATE TABLE t (at timestamp); INSERT INTO t VALUES ('2026-01-01 12:00:00.123456')")
    platform.worker.create("in", SOURCE | db.login())
    platform.worker.await_task("in", "FAILED", "timestamp.granularity")


@on_mariadb
def test_a_user_who_cannot_see_transactions_misses_no_row(platform, db):
    db.run("CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, at timestamp NOT NULL DEFAULT now())")
    db.run("CREATE OR REPLACE USER reader; GRANT SELECT ON demo.* TO reader")
    worker, config = platform.worker, SOURCE | PLAIN_JSON | db.login() | {"connection.user": "reader", "connection.password": ""}
    with db.session() as slow:
        slow.run("BEGIN; INSERT INTO t () VALUES ()")
        db.run("INSERT INTO t () VALUES ()")
        worker.create("in", config | BY_NUMBER)
        worker.wait("in", lambda: worker.tasks("in")[0].get("lag") or values(platform))
        slow.run("COMMIT")
    await_ids(platform, [1, 2])
    worker.create("by time", config | BY_TIME | {"topic.prefix": "time-"})
    worker.await_task("by time", "FAILED", "lacks the privilege PROCESS")


@pytest.mark.databases
@on_postgres
def test_a_gap_that_stays_stops_a_source_that_cannot_see_transactions(request, db, mariadb, folder, monkeypatch):
    for name, value in odbc_environment(folder, db, mariadb, Sqlite(folder / "unused.db")).items():
        monkeypatch.setitem(harness.OWN_ENVIRONMENT, name, value)
    platform = request.getfixturevalue("platform")
    db.run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (3)")
    config = SOURCE | BY_NUMBER | PLAIN_JSON | db.login() | {"connection.url": "jdbc:odbc:postgresql"}
    platform.worker.create("in", config)
    platform.worker.await_task("in", "FAILED", "set transaction.wait.max.ms")
    platform.worker.create("in", config | {"transaction.wait.max.ms": 500})
    await_ids(platform, [1, 3])


@pytest.mark.parametrize("journal", ["delete", "wal"])
def test_a_row_of_sqlite_that_commits_late_arrives(platform, folder, journal):
    db = Sqlite(folder / "shop.db")
    db.run(f"PRAGMA journal_mode={journal}; CREATE TABLE t (id int, at timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP)")
    db.run("INSERT INTO t VALUES (1, '2020-01-01')")
    platform.worker.create("in", SOURCE | BY_TIME | PLAIN_JSON | db.login())
    await_ids(platform, [1])
    with contextlib.closing(sqlite3.connect(db.path, timeout=30)) as writer:
        writer.execute("INSERT INTO t (id) VALUES (2)")
        platform.worker.await_task("in", says="held back by the transaction of a writer")
        writer.commit()
    await_ids(platform, [1, 2])


@on_postgres
def test_no_row_of_the_repeated_hour_is_missed(platform, db):
    """The session's zone ends its summer time in half an hour, so the local times of the last half hour come again."""
    end = datetime.datetime.fromtimestamp(time.time() + 1800 + 3600, datetime.UTC)
    day = end.timetuple().tm_yday - 1
    zone = f"AAA0BBB,{(day + 180) % 365}/0,{day}/{end:%H:%M:%S}"
    db.run("CREATE TABLE t (id int, at timestamp NOT NULL)")

    def insert(number, minutes_ago):
        db.run(f"INSERT INTO t VALUES ({number}, (now() AT TIME ZONE 'UTC') + interval '{60 - minutes_ago} minutes')")

    insert(1, 90)
    insert(2, 5)
    url = db.url(f"options=-c%20TimeZone={zone}")
    platform.worker.create("in", SOURCE | BY_TIME | PLAIN_JSON | db.login() | {"connection.url": url})
    platform.worker.wait("in", lambda: platform.worker.offsets("in"))
    assert [row["id"] for row in values(platform)] == [1], "an earlier time than that of row 2 can still be written"


@on_both
def test_only_loopback_needs_no_tls(platform, db):
    """These servers have no TLS. The address 0.0.0.0 reaches them, too, but does not count as loopback."""
    db.run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
    url = db.login()["connection.url"].replace("127.0.0.1", "0.0.0.0")
    config = SOURCE | BY_NUMBER | PLAIN_JSON | db.login() | {"connection.url": url}
    capture = {"connector.class": "PostgresConnector" if db.product == "postgresql" else "MariaDbConnector", "topic.prefix": "p"}
    capture |= {"database.hostname": "0.0.0.0", "database.port": db.port, "database.user": config["connection.user"]}
    capture |= {"database.password": config["connection.password"]}
    capture |= {"database.dbname": "demo"} if db.product == "postgresql" else {"database.server.id": 7}
    for settings in config, capture:
        path = f"/connector-plugins/{settings['connector.class']}/config/validate"
        assert "TLS is required beyond loopback" in str(platform.worker.expect((200,), "PUT", path, settings | {"name": "in"}))
    platform.worker.create("in", config | {"connection.url": url + ("&" if "?" in url else "?") + "sslmode=disable"})
    await_ids(platform, [1])
