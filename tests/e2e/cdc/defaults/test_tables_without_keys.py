"""A copy keeps a row without a key that it gets twice. So a snapshot of such a table is exact, or the task stops."""

import contextlib
import itertools
import threading
import time

import pytest

from lib.pipelines.connect import consume

on_both = pytest.mark.parametrize(
    "server", [pytest.param(name, marks=pytest.mark.cdc) for name in ("postgres", "mariadb")], indirect=True
)
on_mariadb = pytest.mark.parametrize("server", [pytest.param("mariadb", marks=pytest.mark.cdc)], indirect=True)
on_all = pytest.mark.parametrize(
    "server",
    [
        *(pytest.param(name, marks=pytest.mark.cdc) for name in ("postgres", "mariadb")),
        pytest.param("mysql", marks=pytest.mark.cdc_servers),
    ],
    indirect=True,
)
APPENDS = {"insert.mode": "insert", "primary.key.mode": "none"}
UNWRAP = {"transforms": "unwrap", "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState"}


def renamed(to: str) -> dict[str, str]:
    route = {"transforms.r.type": "RegexRouter", "transforms.r.regex": ".*(orders|customers)", "transforms.r.replacement": to}
    return route | {"transforms": "r"}


def create(shop, table="orders"):
    full = f"ALTER TABLE {table} REPLICA IDENTITY FULL" if shop.is_postgres else "DO 1"
    shop.run(f"CREATE TABLE {table} (v int); {full}; INSERT INTO {table} VALUES (-7), (-7)")


@contextlib.contextmanager
def written_to(shop):
    """Rows are inserted all the time, and some transactions stay open for a moment."""
    ended, numbers = threading.Event(), itertools.count()

    def write(pause):
        with shop.server.session() as session:
            while not ended.wait(0.004):
                session.run(f"BEGIN; INSERT INTO orders VALUES ({next(numbers)})")
                time.sleep(pause)
                session.run("COMMIT")

    writers = [threading.Thread(target=write, args=[pause]) for pause in (0, 0.02)]
    for writer in writers:
        writer.start()
    try:
        yield
    finally:
        ended.set()
        for writer in writers:
            writer.join()


def await_snapshots(shop, count=1):
    shop.worker.wait("shop", lambda: shop.node.log().count(f"has finished the snapshot of {shop.group}.orders") >= count, 120)


def interrupt_first_snapshot(shop):
    """Gives the connector the offsets of a first snapshot that has ended after its last row."""
    shop.stop_source()
    if shop.is_postgres:  # the task stores its last offset after the status has stopped listing it
        shop.worker.wait("shop", lambda: not shop.run("SELECT 1 FROM pg_replication_slots WHERE active"))
    entries = shop.worker.offsets("shop")
    for entry in entries:
        if entry["partition"] == {"server": "shop"}:
            entry["offset"] |= {"snapshot": "INITIAL", "snapshot_completed": False, "snapshot_at": "{}"}
        elif entry["partition"].get("subject") == "snapshots":
            entry["offset"]["complete"] = "[]"
    shop.worker.expect((200,), "PATCH", "/connectors/shop/offsets", {"offsets": entries})


@on_all
def test_a_busy_table_can_be_added(shop):
    create(shop)
    shop.run("CREATE TABLE customers (id int PRIMARY KEY)")
    shop.start({"table.include.list": f"{shop.group}.customers"}, APPENDS)
    with written_to(shop):
        shop.start_source()
        await_snapshots(shop)
    shop.assert_equal()


@on_both
@pytest.mark.parametrize("source", [{}, renamed("shop.demo.other")], ids=["own topic", "renamed topic"])
def test_a_repeated_snapshot_leaves_no_row_twice(shop, source):
    create(shop)
    shop.start(source, APPENDS)
    shop.assert_equal()
    interrupt_first_snapshot(shop)
    shop.run("INSERT INTO orders VALUES (8)")
    shop.worker.set_state("shop", "resume")
    shop.worker.await_task("shop", says="streaming")
    shop.run("INSERT INTO orders VALUES (9)")
    shop.assert_equal()

    with written_to(shop):
        shop.start_source(source | {"snapshot.mode": "always"})
        await_snapshots(shop)
    shop.assert_equal()


@on_both
@pytest.mark.parametrize("is_first", [True, False], ids=["first snapshot", "later snapshot"])
def test_a_snapshot_that_cannot_begin_with_a_truncation_stops_once(shop, is_first):
    create(shop)
    shop.start(UNWRAP, APPENDS | {"collection.name.format": "orders"})
    shop.assert_equal()
    if is_first:
        interrupt_first_snapshot(shop)
        shop.worker.set_state("shop", "resume")
    else:
        shop.start_source(UNWRAP | {"snapshot.mode": "always"})
    assert "delete these rows from the copies" in shop.failure()
    shop.in_copy("DELETE FROM orders")
    shop.run("INSERT INTO orders VALUES (8)")
    shop.start_source(UNWRAP)
    shop.worker.call("POST", "/connectors/shop/restart?includeTasks=true&onlyFailed=true")
    shop.worker.await_task("shop")
    shop.assert_equal()


@on_mariadb
def test_no_truncation_reaches_a_topic_that_has_other_tables(shop):
    create(shop)
    create(shop, "customers")
    shop.start_source(renamed("all"))
    shop.worker.wait("shop", lambda: len(consume(shop.node.bootstrap, "all")) == 4)
    shop.run("TRUNCATE orders")
    assert "shares its topic with other tables" in shop.failure()

    # Another connector knows nothing of these tables, but finds their records.
    other = shop.source_settings() | renamed("all") | {"name": "second", "topic.prefix": "second"}
    shop.run("INSERT INTO orders VALUES (1)")
    shop.worker.create("second", other | {"table.include.list": "demo.orders"})
    shop.worker.await_task("second", says="streaming")
    shop.worker.wait("second", lambda: len(consume(shop.node.bootstrap, "all")) == 5)
    shop.worker.create("second", other | {"table.include.list": "demo.orders", "snapshot.mode": "always"})
    assert "would repeat rows" in shop.failure("second")
    assert len(consume(shop.node.bootstrap, "all")) == 5
