"""A column that the settings hide reaches no topic. The task stops before it could."""

import pytest

from lib.pipelines.connect import consume

pytestmark = [pytest.mark.cdc, pytest.mark.parametrize("server", ["postgres", "mariadb"], indirect=True)]
TABLES = """CREATE TABLE orders (id int PRIMARY KEY, ssn varchar(20), n int); INSERT INTO orders VALUES (1, 'secret', 0);
    CREATE TABLE customers (id int PRIMARY KEY, ssn varchar(20)); INSERT INTO customers VALUES (1, 'secret')"""


def assert_nothing_has_leaked(shop):
    for table in ("orders", "customers"):
        for message in consume(shop.node.bootstrap, shop.topic(table)):
            assert b"secret" not in (message.key() or b"") + (message.value() or b""), message.value()


def test_an_entry_that_matches_nothing_stops_the_task_before_a_record(shop):
    shop.run(TABLES)
    right = f"{shop.group}.orders.ssn"
    for number, (key, entries) in enumerate(
        [
            ("column.exclude.list", "orders.ssn"),
            ("column.exclude.list", f"{right},{shop.group}.customers.snn"),
            ("column.include.list", ".*id,.*nmae"),
            ("column.mask.with.3.chars", ".*social"),
            ("column.mask.hash.v2.SHA-256.with.salt.s", "ssn"),
            ("column.truncate.to.2.chars", f"{shop.group}.order.ssn"),
            ("message.key.columns", f"{shop.group}.orders:di"),
        ]
    ):
        shop.start_source({key: entries})
        shop.worker.await_task("shop", "FAILED", says=f"the entry '{entries.split(',')[-1]}' of")
        assert shop.messages() == shop.messages("customers") == [], number


def test_a_mask_whose_predicate_matches_no_captured_topic_stops_the_task(shop):
    shop.run(TABLES)
    mask = {"transforms": "u,m", "transforms.u.type": "io.debezium.transforms.ExtractNewRecordState"}
    mask |= {"transforms.m.type": "MaskField$Value", "transforms.m.fields": "ssn", "transforms.m.predicate": "p"}
    mask |= {"predicates": "p", "predicates.p.type": "TopicNameMatches"}
    shop.start_source(mask | {"predicates.p.pattern": "customers"})
    assert "matches no topic of the connector" in shop.failure()
    assert shop.messages() == shop.messages("customers") == []
    shop.start_source(mask | {"predicates.p.pattern": ".*customers"})
    shop.worker.await_task("shop", says="streaming")


def test_a_hidden_column_is_not_shown_by_the_key_or_the_statement(shop):
    shop.run("CREATE TABLE orders (ssn varchar(20) PRIMARY KEY, n int); INSERT INTO orders VALUES ('secret', 1)")
    for settings in ({"column.exclude.list": ".*ssn"}, {"column.mask.with.1.chars": ".*ssn"}, {"column.include.list": ".*[.]n"}):
        shop.start_source(settings)
        assert "the key of the records would show it" in shop.failure()
        shop.worker.remove("shop")
        assert shop.messages() == []
    if not shop.is_postgres:
        settings = {"name": "refused", "column.exclude.list": ".*ssn", "include.query": "true"}
        assert "include.query" in shop.worker.refusal(shop.source_settings() | settings)


@pytest.mark.parametrize("is_stopped", [False, True], ids=["running", "stopped"])
@pytest.mark.parametrize(
    "ddl",
    [
        "ALTER TABLE orders RENAME COLUMN ssn TO tax_id",
        "ALTER TABLE orders RENAME COLUMN ssn TO tax_id; ALTER TABLE orders ADD ssn varchar(20)",
        "ALTER TABLE orders RENAME COLUMN ssn TO tax_id; UPDATE orders SET n = 5; ALTER TABLE orders RENAME COLUMN tax_id TO ssn",
    ],
    ids=["renamed", "replaced", "for a while"],
)
def test_a_rename_stops_the_task_although_the_entry_matches_another_table(shop, ddl, is_stopped):
    shop.run(TABLES)
    shop.start_source({"column.exclude.list": ".*[.]ssn"})
    shop.worker.await_task("shop", says="streaming")
    if is_stopped:
        shop.stop_source()
    shop.run(f"UPDATE orders SET n = 1; {ddl}; UPDATE orders SET n = 2")
    shop.worker.set_state("shop", "resume")
    assert "orders.tax_id may have the values of a hidden column" in shop.failure()
    shop.verify("shop", "--repair", "--wait", "1")

    shop.start_source({"column.exclude.list": ".*[.](ssn|tax_id)"})
    shop.worker.await_task("shop", says="streaming")
    shop.worker.wait("shop", lambda: any(b'"n":2' in message.value() for message in shop.messages()))
    assert_nothing_has_leaked(shop)


def test_older_rows_stay_hidden_after_the_entry_of_a_dropped_column_is_removed(shop):
    shop.run(TABLES)
    shop.start_source({"column.exclude.list": f"{shop.group}.orders.ssn,{shop.group}.customers.ssn"})
    shop.worker.await_task("shop", says="streaming")
    shop.stop_source()
    shop.run("UPDATE orders SET n = 1; ALTER TABLE orders DROP ssn; UPDATE orders SET n = 2")
    shop.worker.set_state("shop", "resume")
    assert "matches no column" in shop.failure()
    shop.start_source({"column.exclude.list": f"{shop.group}.customers.ssn"})
    shop.worker.await_task("shop", says="streaming")
    shop.worker.wait("shop", lambda: any(b'"n":2' in message.value() for message in shop.messages()))
    assert_nothing_has_leaked(shop)


def test_the_schema_shows_no_value_of_a_masked_column(shop):
    kind = "kind" if shop.is_postgres else "enum('secret')"
    shop.run("CREATE TYPE kind AS ENUM ('secret')" if shop.is_postgres else "DO 1")
    shop.run(
        f"CREATE TABLE orders (id int PRIMARY KEY, a varchar(9) DEFAULT 'secret', b {kind}); INSERT INTO orders (id) VALUES (1)"
    )
    shop.start_source({"column.mask.with.3.chars": ".*orders.[ab]"})
    shop.worker.wait("shop", shop.messages)
    assert_nothing_has_leaked(shop)
