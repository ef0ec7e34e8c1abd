"""Masks, names, keys, side topics and transforms beside Debezium. They do not depend on the database, so PostgreSQL serves for all."""

import pytest

from lib.targets.databases import LogicalPostgres

pytestmark = [pytest.mark.debezium, pytest.mark.clients("debezium"), pytest.mark.timeout(600)]
TABLES = """DROP SCHEMA public CASCADE; CREATE SCHEMA public AUTHORIZATION shop;
    CREATE TABLE "Odd-Name x" (id int PRIMARY KEY, "2 words" varchar(12), secret text, photo bytea, price numeric(6, 2));
    CREATE TABLE orders_1 (id int PRIMARY KEY, customer text NOT NULL, n int DEFAULT 5); CREATE TABLE orders_2 (LIKE orders_1 INCLUDING ALL);
    ALTER TABLE orders_1 REPLICA IDENTITY FULL; ALTER TABLE orders_2 REPLICA IDENTITY FULL;
    INSERT INTO "Odd-Name x" VALUES (1, 'gr\u00fcne Soße', 'a\U0001f511', '\\x00010203', 1.5), (2, NULL, NULL, NULL, NULL);
    INSERT INTO orders_1 VALUES (1, 'ann', 1), (2, 'bo', 2), (3, 'cy', 3); INSERT INTO orders_2 VALUES (1, 'di', 1)"""
CHANGES = """BEGIN; INSERT INTO "Odd-Name x" VALUES (3, 'b', 'c', '\\xff', 2); UPDATE orders_1 SET n = NULL WHERE id = 1;
    UPDATE orders_1 SET id = 20 WHERE id = 2; UPDATE orders_1 SET n = n WHERE id = 3; COMMIT;
    DELETE FROM orders_1 WHERE id = 3; TRUNCATE orders_2; INSERT INTO orders_2 VALUES (9, 'the end', 9)"""


def transform(kind, **keys):
    named = {f"transforms.t.{key.replace('_', '.')}": value for key, value in keys.items()}
    return {"transforms": "t", "transforms.t.type": f"io.debezium.transforms.{kind}", **named}


def unwrap(mode, **keys):
    return transform("ExtractNewRecordState", delete_tombstone_handling_mode=mode, replace_null_with_default="false", **keys)


CASES = {
    "masks": {
        "column.mask.hash.v2.SHA-256.with.salt.pepper": ".*2 words",
        "column.mask.hash.MD5.with.salt.s": ".*secret",
        "column.truncate.to.2.chars": ".*photo",
        "column.mask.with.3.chars": ".*orders_1.customer",
        "column.truncate.to.7.chars": ".*orders_2.customer",
        "column.propagate.source.type": ".*price",
        "datatype.propagate.source.type": ".*orders_1.INT4",
    },
    "names": {"schema.name.adjustment.mode": "avro", "field.name.adjustment.mode": "avro", "topic.delimiter": "-"},
    "escaped_names": {"schema.name.adjustment.mode": "avro_unicode", "field.name.adjustment.mode": "avro_unicode"},
    "escaped_topics": {"topic.naming.strategy": "io.debezium.schema.SchemaUnicodeTopicNamingStrategy"},
    "keys": {
        "message.key.columns": "public.orders_1:customer,id",
        "column.exclude.list": ".*secret,public.orders_2.n",
        "tombstones.on.delete": "false",
        "skip.messages.without.change": "true",
        "extended.headers.enabled": "false",
    },
    "operations": {"skipped.operations": "d", "table.include.list": "public.orders_2,PUBLIC.ORDERS_1"},
    "transactions": {"provide.transaction.metadata": "true", "skipped.operations": "none"},
    "overrides": {
        "snapshot.select.statement.overrides": "public.orders_1",
        "snapshot.select.statement.overrides.public.orders_1": "SELECT * FROM orders_1 WHERE id > 1",
        "snapshot.include.collection.list": "public.orders.*",
    },
    "unwrap": unwrap("delete-to-tombstone"),
    "unwrap_drop": unwrap("drop", add_headers="op,source.table:t", add_fields="op:o,source.table", add_fields_prefix=""),
    "unwrap_rewrite": {**unwrap("rewrite", add_fields="op,table"), "skipped.operations": "none"},
    "unwrap_route": {**unwrap("rewrite-with-tombstone", add_headers="op"), "table.include.list": "public.orders.*"},
    "router": transform("ByLogicalTableRouter", topic_regex=r"(.*)orders_\d", topic_replacement="$1all"),
    "router_field": transform(
        "ByLogicalTableRouter",
        topic_regex=r"(.*)orders_\d",
        topic_replacement="$1all",
        key_field_name="shard",
        key_field_regex=r".*_(\d)",
        key_field_replacement="$1",
    ),
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with LogicalPostgres(tmp_path_factory.mktemp("postgres"), ["max_replication_slots=60", "max_wal_senders=20"]) as started:
        started.run("ALTER ROLE shop SUPERUSER")  # for Debezium's publication of all tables
        yield started


def without_known_differences(side, topic, records):
    """Those of docs/reference/differences-from-debezium.md."""
    for record in records if side == "java" else []:
        if record["headers"][-2:] == [["__op", "d"]] * 2:
            record["headers"].pop()
        if record["value"] and record["value"]["payload"] is None:
            record["value"] = None
        if topic == "User.events":
            record["value"]["schema"]["name"] = record["value"]["schema"]["name"].replace("Order", "User")
    if not topic.endswith(".transaction"):
        return records
    ends = [r["value"]["payload"] for r in records if r["value"]["payload"]["status"] == "END"]
    wanted = {end["id"].split(":")[0] for end in ends if end["event_count"]}
    return [record for record in records if record["key"]["payload"]["id"].split(":")[0] in wanted]


@pytest.mark.parametrize("case", CASES)
def test_the_same_records(pair, server, case):
    server.run(TABLES)
    with pair.capture({**server.capture(), **CASES[case]}, ("java", "ours")) as run:
        run.await_streaming()
        server.run(CHANGES)
        run.await_text("the end")
        if case == "transactions":
            run.wait(
                lambda side: len(without_known_differences(side, ".transaction", run.records(side, "shop.transaction"))) == 8
            )
        found = run.differences(adjust=without_known_differences)
        # Debezium's "latest commit" leaves out a transaction whose only change it has skipped.
        assert [entry for entry in found if not (case == "operations" and entry[0].endswith("/sequence"))] == []


OUTBOX_CASES = {
    "defaults": {},
    "placed": {
        "table_fields_additional_placement": "type:header:kind,type:envelope,at:envelope:when",
        "table_field_event_timestamp": "at",
        "route_topic_replacement": "${routedByValue}.events",
    },
    "expanded": {"table_expand_json_payload": "true", "route_tombstone_on_empty_payload": "true"},
}


@pytest.mark.parametrize("case", OUTBOX_CASES)
def test_the_outbox_router(pair, server, case):
    server.run("""DROP SCHEMA public CASCADE; CREATE SCHEMA public AUTHORIZATION shop;
        CREATE TABLE outbox (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), aggregatetype text NOT NULL, aggregateid text NOT NULL,
                             type text, payload jsonb, at timestamp DEFAULT '2026-01-02 03:04:05.678901');
        INSERT INTO outbox (aggregatetype, aggregateid, type, payload) VALUES ('Order', '42', 'made', '{"a": 1}')""")
    # Debezium skips an update by default, and Millrace stops at it.
    router = transform("outbox.EventRouter", table_op_invalid_behavior="warn", **OUTBOX_CASES[case])
    with pair.capture({**server.capture(), **router}, ("java", "ours")) as run:
        run.await_streaming()
        server.run("""UPDATE outbox SET type = 'changed'; DELETE FROM outbox;
            INSERT INTO outbox (aggregatetype, aggregateid, type, payload) VALUES ('Order', '43', NULL, NULL),
              ('User', '1', 'x', '{"big": 3000000000, "real": 1.5, "no": null, "in": {"ok": true}, "list": [{"a": 1}, {"b": "x"}]}'),
              ('Order', '44', 'x', '{"say": "the end"}')""")
        run.await_text("the end")
        # Debezium merges the members of an array's objects in an order that is not the same on every machine.
        reordered = [(f"outbox.event.User/0/value/payload/list/{i}", ["b", "a"], ["a", "b"]) for i in (0, 1)]
        assert run.differences(adjust=without_known_differences) in ([], reordered)
        if case == "placed":
            assert {m.timestamp()[1] for side in run.sides for m in run.messages(side, "Order.events")} == {1767323045678}
