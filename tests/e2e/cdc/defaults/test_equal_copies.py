"""With the manual's connector files, a copy equals its source, or a task has failed."""

import json
import random

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from lib.harness import assert_becomes
from lib.pipelines.connect import consume
from lib.targets.databases import USER

pytestmark = pytest.mark.cdc
on_both = pytest.mark.parametrize("server", ["postgres", "mariadb"], indirect=True)
on_postgres = pytest.mark.parametrize("server", ["postgres"], indirect=True)
on_mariadb = pytest.mark.parametrize("server", ["mariadb"], indirect=True)
ORDERS = "CREATE TABLE orders (id int PRIMARY KEY, v int NOT NULL); INSERT INTO orders VALUES (1, 1), (2, 2), (3, 3)"
UNWRAP = {"transforms": "unwrap", "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState"}
AVRO = {"key.converter": "AvroConverter", "value.converter": "AvroConverter"}
TO_ORDERS = {"collection.name.format": "orders"}


def admin_of(shop):
    return AdminClient({"bootstrap.servers": shop.node.bootstrap})


def topic_settings(shop, table="orders"):
    admin = admin_of(shop)
    (described,) = admin.describe_configs([ConfigResource("topic", shop.topic(table))]).values()
    return {name: entry.value for name, entry in described.result(30).items()}


def delete_first_records(shop, count):
    admin = admin_of(shop)
    (deletion,) = admin.delete_records([TopicPartition(shop.topic(), 0, count)]).values()
    deletion.result(30)


def live_keys(shop, topic=None):
    """The keys of a consumer that understands only tombstones."""
    latest = {message.key(): message.value() for message in consume(shop.node.bootstrap, topic or shop.topic())}
    return sorted(tuple(json.loads(key)["payload"].values()) for key, value in latest.items() if key and value)


@on_both
def test_topics_keep_every_row(shop):
    shop.run(f"{ORDERS}; CREATE TABLE customers (n int); INSERT INTO customers VALUES (1)")
    shop.run("ALTER TABLE customers REPLICA IDENTITY FULL" if shop.is_postgres else "SELECT 1")
    shop.start_source()
    shop.worker.wait("shop", lambda: shop.messages() and shop.messages("customers"))
    keyed, keyless = topic_settings(shop), topic_settings(shop, "customers")
    assert (keyed["cleanup.policy"], keyed["min.compaction.lag.ms"]) == ("compact", str(7 * 86_400_000))
    assert int(keyed["delete.retention.ms"]) > 10 * 365 * 86_400_000
    assert (keyless["cleanup.policy"], keyless["retention.ms"]) == ("delete", "-1")
    assert shop.verify("shop")["state"] == "INCONCLUSIVE", "a table without a key cannot be compared"


@on_mariadb
@pytest.mark.parametrize(
    ("more", "policy", "retention"),
    [
        ({"message.key.columns": "demo.orders:v"}, "delete", "-1"),
        ({"transforms": "k", "transforms.k.type": "HoistField$Key", "transforms.k.field": "key"}, "delete", "-1"),
        ({"topic.creation.default.retention.ms": "86400000"}, "delete", "86400000"),
    ],
    ids=["own key", "transformed key", "own retention"],
)
def test_compaction_needs_a_unique_key_and_yields_to_the_settings(shop, more, policy, retention):
    shop.run(ORDERS)
    shop.start_source(more)
    shop.worker.wait("shop", shop.messages)
    assert topic_settings(shop).items() >= {"cleanup.policy": policy, "retention.ms": retention}.items()


@on_mariadb
def test_a_table_that_loses_its_key_ends_compaction(shop):
    shop.run(ORDERS)
    shop.start_source()
    shop.worker.wait("shop", shop.messages)
    shop.run("ALTER TABLE orders DROP PRIMARY KEY; INSERT INTO orders VALUES (1, 1)")
    shop.worker.await_task("shop", "FAILED", "Refill the copies")
    shop.worker.call("POST", "/connectors/shop/restart?includeTasks=true")
    shop.worker.wait("shop", lambda: any(message.key() is None for message in shop.messages()))


@on_postgres
def test_a_topic_that_has_lost_rows_is_not_called_equal_and_is_filled_again(shop):
    shop.run(ORDERS)
    expiring = {"topic.creation.default.cleanup.policy": "delete"}
    shop.start(expiring)
    shop.assert_equal()
    delete_first_records(shop, 2)
    shop.in_copy("DELETE FROM orders WHERE id < 3")
    assert shop.verify("copy")["state"] == "INCONCLUSIVE"
    assert [entry["problem"] for entry in shop.verify("shop")["differences"]] == ["missing"] * 2
    shop.start_source()
    shop.assert_equal()
    assert topic_settings(shop)["retention.ms"] == "-1"
    shop.assert_verified()
    delete_first_records(shop, 3)
    assert shop.verify("copy")["state"] == "INCONCLUSIVE", "the source's result holds only until the topic loses more"


@on_postgres
def test_a_topic_that_the_content_chooses_keeps_every_row(shop):
    shop.run(f"CREATE TABLE orders (id int PRIMARY KEY, target text); INSERT INTO orders VALUES (1, '{shop.topic('north')}')")
    shop.start_source(UNWRAP | {"transforms.unwrap.route.by.field": "target"})
    shop.worker.wait("shop", lambda: shop.messages("north"))
    assert topic_settings(shop, "north")["retention.ms"] == "-1"
    shop.run("TRUNCATE orders")
    assert "routes its rows by their content" in shop.failure()


@on_both
@pytest.mark.parametrize(
    ("change", "failing", "reason"),
    [
        ("UPDATE orders SET v = 2", "copy", "would become a second row"),
        ("DELETE FROM orders", "copy", "the record is a delete"),
        ("DROP TABLE orders; CREATE TABLE orders (v int); {full}; INSERT INTO orders VALUES (2)", "shop", "has no key"),
        ("ALTER TABLE orders RENAME COLUMN v TO w", "shop", "has no key"),
        ("ALTER TABLE orders ADD w int DEFAULT 5", "shop", "has no key"),
    ],
    ids=["update", "delete", "replaced", "renamed column", "filled column"],
)
def test_the_copy_of_a_table_without_a_key_is_equal_or_has_stopped(shop, change, failing, reason):
    full = "ALTER TABLE orders REPLICA IDENTITY FULL" if shop.is_postgres else "DO 1"
    shop.run(f"CREATE TABLE orders (v int); {full}; INSERT INTO orders VALUES (7), (7)")
    shop.start(sink={"insert.mode": "insert", "primary.key.mode": "none"})
    shop.assert_equal()
    shop.run("TRUNCATE orders; INSERT INTO orders VALUES (1)")
    shop.assert_equal()
    shop.run(change.format(full=full))
    assert reason in shop.failure(failing)


@on_both
@pytest.mark.parametrize(
    "router",
    [
        {"transforms.unwrap.route.by.field": "target"},
        {"transforms": "unwrap,to", "transforms.to.type": "ExtractTopic$Value", "transforms.to.field": "target"},
    ],
    ids=["route.by.field", "ExtractTopic"],
)
def test_a_row_that_moves_leaves_its_former_topic(shop, router):
    full = "ALTER TABLE orders REPLICA IDENTITY FULL" if shop.is_postgres else "DO 1"
    shop.run(f"CREATE TABLE orders (id int PRIMARY KEY, target text, v int); {full}")
    shop.run("INSERT INTO orders VALUES (1, 'north', 0), (2, 'north', 0)")
    shop.start_source(UNWRAP | router | ({} if shop.is_postgres else {"include.schema.changes": "false"}))
    shop.worker.await_task("shop", says="streaming")
    shop.run("UPDATE orders SET v = 1; UPDATE orders SET target = 'south' WHERE id = 2")
    assert_becomes(lambda: (live_keys(shop, "north"), live_keys(shop, "south")), ([(1,)], [(2,)]), "the keys")
    assert sum(message.value() is None for message in consume(shop.node.bootstrap, "north")) == 1


@on_postgres
@pytest.mark.parametrize("change", ["UPDATE orders SET target = 'south'", "DELETE FROM orders"], ids=["update", "delete"])
@pytest.mark.parametrize("router", ["shop", "copy"])
def test_a_row_whose_former_topic_is_unknown_stops_the_task(shop, change, router):
    shop.run("CREATE TABLE orders (id int PRIMARY KEY, target text); INSERT INTO orders VALUES (1, 'north')")
    routing = UNWRAP | {"transforms.unwrap.route.by.field": "target"}
    shop.start(routing) if router == "shop" else shop.start(sink=routing | {"collection.name.format": "${topic}"})
    shop.run(change)
    assert {"shop": "REPLICA IDENTITY FULL", "copy": "Route the rows in the source"}[router] in shop.failure(router)


@on_postgres
def test_routing_needs_no_old_rows_of_a_table_that_it_does_not_apply_to(shop):
    shop.run("CREATE TABLE orders (id int PRIMARY KEY, note text); INSERT INTO orders VALUES (1, 'a'), (2, 'b')")
    only_others = {
        "predicates": "others",
        "predicates.others.type": "org.apache.kafka.connect.transforms.predicates.TopicNameMatches",
        "predicates.others.pattern": ".*parcels",
        "transforms.unwrap.predicate": "others",
    }
    shop.start_source(UNWRAP | only_others | {"transforms.unwrap.route.by.field": "target"})
    shop.worker.await_task("shop", says="streaming")
    shop.run("UPDATE orders SET note = 'c'; DELETE FROM orders WHERE id = 2")
    shop.worker.wait("shop", lambda: len(shop.messages()) >= 5)


@on_postgres
def test_an_update_of_an_outbox_stops_the_task(shop):
    shop.run("CREATE TABLE orders (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload text)")
    shop.start_source({"transforms": "o", "transforms.o.type": "io.debezium.transforms.outbox.EventRouter"})
    shop.worker.await_task("shop", says="streaming")
    shop.run("INSERT INTO orders VALUES (1, 'a', 'b', 'draft'); UPDATE orders SET payload = 'final'")
    assert "a row of the outbox was updated" in shop.failure()


@on_postgres
@pytest.mark.parametrize("is_stopped", [False, True], ids=["running", "stopped"])
def test_a_deleted_topic_is_filled_again(shop, is_stopped):
    shop.run(ORDERS)
    shop.start_source()
    shop.worker.await_task("shop", says="no captured table matches 'public.customers'")
    shop.worker.wait("shop", lambda: any("topic_ids" in entry["offset"] for entry in shop.worker.offsets("shop")))
    if is_stopped:
        shop.stop_source()
    admin = admin_of(shop)
    admin.delete_topics([shop.topic()])[shop.topic()].result(30)
    shop.run("INSERT INTO orders VALUES (4, 4)")
    shop.worker.set_state("shop", "resume")
    shop.worker.wait("shop", lambda: len(live_keys(shop)) == 4, 120)


@on_postgres
def test_a_topic_that_exists_gets_compaction(shop):
    admin = admin_of(shop)
    admin.create_topics([NewTopic(shop.topic(), 2)])[shop.topic()].result(30)
    shop.run("CREATE TABLE orders (id int PRIMARY KEY)")
    shop.start_source()
    assert_becomes(lambda: topic_settings(shop)["cleanup.policy"], "compact", "also without a record", 60)


@on_both
@pytest.mark.parametrize(
    ("source", "sink"),
    [
        ({}, {}),
        ({"topic.creation.default.partitions": "4"}, {}),
        (UNWRAP | AVRO, AVRO | TO_ORDERS),
        ({}, UNWRAP | TO_ORDERS),
        ({"topic.creation.default.cleanup.policy": "delete"}, {}),
    ],
    ids=["manual", "partitions", "unwrapped", "unwrapped by the sink", "not compacted"],
)
def test_deletes_and_truncations_arrive(shop, source, sink):
    shop.run(ORDERS)
    shop.start(source, sink)
    shop.run("DELETE FROM orders WHERE id = 2")
    shop.assert_equal()
    shop.run("INSERT INTO orders VALUES (4, 4), (5, 5); TRUNCATE orders; INSERT INTO orders VALUES (9, 9), (1, 7)")
    shop.assert_equal()
    shop.stop_source()
    shop.run(
        "BEGIN; TRUNCATE orders; INSERT INTO orders VALUES (6, 6); TRUNCATE orders; INSERT INTO orders VALUES (8, 8); COMMIT"
    )
    shop.worker.set_state("shop", "resume")
    shop.assert_equal()
    shop.assert_verified()
    if "key.converter" not in source:
        assert live_keys(shop) == [(8,)]


@on_postgres
def test_a_truncation_spares_the_other_tables_of_a_topic(shop):
    shop.run(f"{ORDERS}; CREATE TABLE customers (id int PRIMARY KEY); INSERT INTO customers VALUES (7)")
    route = {"transforms.r.type": "RegexRouter", "transforms.r.regex": ".*", "transforms.r.replacement": "all"}
    shop.start_source(route | {"transforms": "r"})
    shop.worker.wait("shop", lambda: len(live_keys(shop, "all")) == 4)
    shop.run("TRUNCATE orders")
    shop.worker.wait("shop", lambda: live_keys(shop, "all") == [(7,)])

    shop.stop_source()
    shop.start_source(UNWRAP | route | {"transforms": "unwrap,r"})
    shop.worker.set_state("shop", "resume")
    shop.run("INSERT INTO orders VALUES (1, 1); TRUNCATE orders")
    assert "do not show which keys are its own" in shop.failure()


@on_postgres
def test_a_truncated_partition_leaves_the_copy(shop):
    shop.run("""CREATE TABLE orders (id int PRIMARY KEY) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF orders FOR VALUES FROM (0) TO (2); CREATE TABLE high PARTITION OF orders DEFAULT;
        INSERT INTO orders VALUES (1), (2)""")
    shop.start()
    shop.assert_equal()
    shop.run("TRUNCATE low")
    shop.assert_equal()


@on_both
def test_a_renamed_column_has_its_values(shop):
    shop.run(ORDERS)
    shop.start()
    shop.assert_equal()
    shop.in_copy("ALTER TABLE orders ADD own int; UPDATE orders SET own = 5")
    shop.worker.set_state("copy", "stop")
    shop.run("ALTER TABLE orders RENAME COLUMN v TO w; INSERT INTO orders VALUES (4, 4)")
    shop.worker.set_state("copy", "resume")
    shop.assert_equal("id, w")
    assert shop.in_copy("SELECT count(v), count(own) FROM orders") == shop.run("SELECT 0, 3"), "only the old column is emptied"
    shop.assert_verified()
    shop.run("ALTER TABLE orders RENAME COLUMN w TO x; UPDATE orders SET x = 9; ALTER TABLE orders RENAME COLUMN x TO w")
    shop.assert_equal("id, w")


@on_both
def test_a_table_that_takes_the_name_of_a_dropped_one_replaces_its_rows(shop):
    shop.run(ORDERS)
    shop.start()
    shop.assert_equal()
    shop.run("DROP TABLE orders; CREATE TABLE orders (id bigint PRIMARY KEY, v int); INSERT INTO orders VALUES (3, 0), (7, 7)")
    shop.assert_equal()
    shop.assert_verified()
    shop.assert_equal()
    assert "removed" not in shop.worker.await_task("shop", says="streaming")["activity"]


@on_both
def test_a_new_first_snapshot_deletes_the_rows_that_are_gone(shop):
    shop.run(ORDERS)
    shop.start()
    shop.assert_equal()
    shop.stop_source()
    shop.worker.expect((200,), "DELETE", "/connectors/shop/offsets")
    shop.run("DELETE FROM orders WHERE id = 2")
    shop.worker.set_state("shop", "resume")
    shop.assert_equal()


@on_postgres
def test_rows_can_share_a_deferrable_key_for_a_moment(shop):
    shop.run("""CREATE TABLE orders (id int PRIMARY KEY DEFERRABLE INITIALLY DEFERRED, v int);
        ALTER TABLE orders REPLICA IDENTITY FULL; INSERT INTO orders VALUES (1, 0), (2, 0), (3, 0)""")
    shop.start()
    for statements in (
        "UPDATE orders SET id = id + 1",
        "UPDATE orders SET id = 7 - id, v = id",
        "INSERT INTO orders VALUES (3, 99); DELETE FROM orders WHERE v = 99",
    ):
        shop.run(f"BEGIN; {statements}; INSERT INTO orders SELECT max(id) + 10, 0 FROM orders; COMMIT")
        shop.assert_equal()


@on_postgres
def test_a_key_of_other_columns_needs_their_old_values(shop):
    shop.run(ORDERS)
    shop.start_source({"message.key.columns": "public.orders:v"})
    remedy = shop.failure().partition("Run: ")[2].partition(";")[0]
    assert shop.messages() == []
    shop.run(remedy)
    shop.worker.expect((204,), "POST", "/connectors/shop/tasks/0/restart")
    shop.worker.await_task("shop", says="streaming")
    shop.start_sink()
    shop.assert_equal("v")
    shop.run("ALTER TABLE orders REPLICA IDENTITY DEFAULT; DELETE FROM orders WHERE id = 2")
    assert "REPLICA IDENTITY FULL" in shop.failure()
    shop.run(remedy)
    shop.worker.expect((204,), "POST", "/connectors/shop/tasks/0/restart")
    shop.worker.await_task("shop", says="streaming")
    shop.assert_equal("v")


@on_postgres
def test_an_unchanged_large_value_arrives(shop):
    text = random.randbytes(6400).hex()
    shop.run(f"CREATE TABLE orders (id int PRIMARY KEY, n int, doc text); INSERT INTO orders VALUES (1, 1, '{text}')")
    shop.start_source(UNWRAP)
    shop.worker.await_task("shop", says="streaming")
    shop.run("UPDATE orders SET n = 2")
    shop.worker.wait("shop", lambda: len(shop.messages()) == 2)
    assert json.loads(shop.messages()[1].value())["payload"] == {"id": 1, "n": 2, "doc": text}


@on_mariadb
def test_the_largest_unsigned_number_arrives_or_stops_the_task(shop):
    shop.run("CREATE TABLE orders (id int PRIMARY KEY, v bigint unsigned); INSERT INTO orders VALUES (1, 18446744073709551615)")
    shop.start()
    shop.assert_equal()
    assert shop.verify("shop")["state"] == "EQUAL"

    # Offsets without a format, such as Debezium's, belong to topics with int64.
    shop.stop_source()
    stored = [entry["partition"] for entry in shop.worker.offsets("shop") if entry["partition"].get("subject") == "format"]
    shop.worker.expect((200,), "PATCH", "/connectors/shop/offsets", {"offsets": [{"partition": stored[0], "offset": None}]})
    shop.worker.set_state("shop", "resume")
    shop.run("INSERT INTO orders VALUES (2, 5)")
    shop.worker.wait("shop", lambda: len(shop.messages()) == 2)
    assert json.loads(shop.messages()[1].value())["payload"]["after"] == {"id": 2, "v": 5}
    shop.run("INSERT INTO orders VALUES (3, 9223372036854775808)")
    assert "bigint.unsigned.handling.mode=precise" in shop.failure()


@pytest.mark.parametrize(
    ("server", "kind", "value"),
    [
        ("postgres", "numeric(5,2)", "NaN"),
        ("postgres", "int[]", "{{1},{2}}"),
        ("mariadb", "date", "0000-00-00"),
        ("mariadb", "timestamp NULL", "0000-00-00"),
    ],
    indirect=["server"],
)
def test_a_value_that_its_field_cannot_hold_stops_the_task_and_is_never_called_equal(shop, kind, value):
    shop.run(f"CREATE TABLE orders (id int PRIMARY KEY, v {kind}); INSERT INTO orders VALUES (1, '{value}')")
    shop.start_source()
    assert "the field cannot hold" in shop.failure()
    shop.start_source({"event.converting.failure.handling.mode": "warn"})
    shop.worker.await_task("shop", says="1 values were replaced")
    assert shop.verify("shop")["state"] == "INCONCLUSIVE"


@on_mariadb
@pytest.mark.parametrize(("first", "second"), [("Ä", "ä"), ("É", "e"), ("a``b", "A``B")])
def test_the_names_of_savepoints_have_no_case(shop, first, second):
    shop.run(f"{ORDERS}; CREATE TABLE other (n int) ENGINE = MyISAM")
    shop.start()
    with shop.server.session() as session:
        session.run(f"""SET NAMES utf8mb4; BEGIN; INSERT INTO orders VALUES (4, 4); SAVEPOINT `{first}`;
            INSERT INTO orders VALUES (5, 5); INSERT INTO other VALUES (1); ROLLBACK TO `{second}`;
            INSERT INTO orders VALUES (6, 6); COMMIT""")
    shop.assert_equal()


@on_postgres
@pytest.mark.parametrize(
    ("publication", "expected"),
    [
        ("FOR TABLE customers WHERE (id > 1), TABLES IN SCHEMA public", {"customers": [1, 2], "orders": [1, 2, 11]}),
        ("FOR TABLE customers WHERE (id > 1), low WHERE (id > 1), high", {"customers": [2], "orders": [2, 11]}),
        ("FOR TABLE orders, low WHERE (id > 1)", {"orders": [2, 11]}),
        ("FOR TABLE orders, low WHERE (id > 1) WITH (publish_via_partition_root)", {"orders": [1, 2, 11]}),
    ],
    ids=["schema", "partitions", "parent", "via root"],
)
def test_a_snapshot_has_the_rows_whose_changes_the_publication_sends(shop, publication, expected):
    shop.run(f"""CREATE TABLE customers (id int PRIMARY KEY, v int); INSERT INTO customers VALUES (1), (2);
        CREATE TABLE orders (id int PRIMARY KEY, v int) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF orders FOR VALUES FROM (0) TO (10); CREATE TABLE high PARTITION OF orders DEFAULT;
        INSERT INTO orders VALUES (1), (2), (11); CREATE PUBLICATION dbz_publication {publication}""")
    shop.start_source({"publication.autocreate.mode": "disabled"})
    shop.worker.await_task("shop", says="streaming")
    shop.run("UPDATE customers SET v = 1; UPDATE orders SET v = 1")
    shop.worker.wait("shop", lambda: any(b'"op":"u"' in message.value() for message in shop.messages()))
    for table, ids in expected.items():
        events = [json.loads(message.value())["payload"] for message in shop.messages(table)]
        assert [sorted(event["after"]["id"] for event in events if event["op"] == op) for op in "ru"] == [ids, ids]


@on_postgres
@pytest.mark.parametrize(
    "change",
    [
        {"topic.naming.strategy": "io.debezium.schema.SchemaUnicodeTopicNamingStrategy"},
        {"topic.delimiter": "-"},
        {"topic.prefix": "store"},
    ],
    ids=["strategy", "delimiter", "prefix"],
)
def test_other_names_of_topics_stop_the_task(shop, change):
    shop.run("CREATE TABLE order_items (id int PRIMARY KEY); INSERT INTO order_items VALUES (1)")
    tables = {"table.include.list": "public.order_items"}
    shop.start_source(tables)
    shop.worker.await_task("shop", says="streaming")
    shop.start_source(tables | change)
    assert "sinks would wait at the old topics" in shop.failure()
    shop.start_source(tables)
    shop.worker.await_task("shop", says="streaming")


@on_postgres
@pytest.mark.parametrize(
    ("kind", "value", "reason"),
    [("timestamp", "'1970-01-02 00:00:01'", "has no unit"), ("numeric(9,2)", "-26587.12", "the Base64 form of a decimal")],
    ids=["time", "decimal"],
)
def test_the_sink_does_not_guess_what_a_value_without_a_schema_means(shop, kind, value, reason):
    """The bytes of this decimal are "1234" in Base64."""
    table = f"CREATE TABLE orders (id int PRIMARY KEY, v {kind})"
    shop.run(f"{table}; INSERT INTO orders VALUES (1, {value})")
    shop.in_copy(f"{table}; ALTER TABLE orders OWNER TO shop")
    schemaless = {"value.converter": "JsonConverter", "value.converter.schemas.enable": "false"}
    shop.start(UNWRAP | schemaless, schemaless | TO_ORDERS)
    assert reason in shop.failure("copy")


@on_both
def test_old_rows_follow_the_settings_of_their_columns(shop):
    shop.run("CREATE TABLE orders (id int PRIMARY KEY, v varchar(9)); INSERT INTO orders VALUES (1, 'a'), (2, 'b')")
    shop.start({"column.exclude.list": ".*orders.v"})
    shop.assert_equal("id")
    shop.start_source()
    shop.assert_equal()
    shop.start_source({"column.mask.with.2.chars": ".*orders.v"})
    shop.worker.wait("shop", lambda: shop.in_copy("SELECT v FROM orders") == [("**",)] * 2)


@on_postgres
@pytest.mark.parametrize(
    "change",
    ["pair ADD ATTRIBUTE c int", "pair DROP ATTRIBUTE a", "mood RENAME VALUE 'ok' TO 'fine'"],
    ids=["added", "dropped", "label"],
)
def test_a_change_inside_a_type_arrives(shop, change):
    shop.run("""CREATE TYPE mood AS ENUM ('ok'); CREATE TYPE pair AS (a int, b mood); CREATE DOMAIN pairs AS pair[];
        CREATE TYPE nest AS (p pairs); CREATE TABLE orders (id int PRIMARY KEY, v nest);
        INSERT INTO orders VALUES (1, ROW(ARRAY[ROW(1, 'ok')::pair]))""")
    shop.start()
    shop.assert_equal()
    shop.run(f"ALTER TYPE {change}")
    shop.assert_equal()


@on_both
@pytest.mark.parametrize("accident", ["DROP TABLE orders", "TRUNCATE orders", None], ids=["dropped", "emptied", "other name"])
def test_a_copy_that_has_lost_its_rows_stops_the_sink(shop, accident):
    shop.run(ORDERS)
    shop.start()
    shop.assert_equal()
    shop.run("DELETE FROM orders WHERE id = 1; UPDATE orders SET v = 5")
    shop.assert_equal()
    if accident:
        assert shop.in_copy(accident) == []
    else:
        shop.start_sink({"collection.name.format": "new_${source.table}"})
    shop.run("INSERT INTO orders VALUES (4, 4)")
    assert "the target may lack records" in shop.failure("copy")

    shop.start_sink()
    shop.worker.set_state("copy", "stop")
    assert_becomes(lambda: shop.worker.call("DELETE", "/connectors/copy/offsets")[0], 200, "the offsets are reset")
    shop.worker.set_state("copy", "resume")
    shop.worker.await_task("copy")
    shop.assert_equal()


@on_postgres
def test_a_copy_may_be_emptied_on_purpose(shop):
    shop.run(ORDERS)
    shop.start(sink={"behavior.on.target.loss": "ignore"})
    shop.assert_equal()
    shop.in_copy("TRUNCATE orders")
    shop.run("INSERT INTO orders VALUES (4, 4)")
    shop.worker.wait("copy", lambda: shop.in_copy("SELECT id FROM orders") == [("4",)])


@on_postgres
def test_tables_with_one_name_in_two_schemas_are_not_merged(shop):
    shop.run(f"""{ORDERS}; DROP SCHEMA IF EXISTS demo CASCADE; CREATE SCHEMA demo AUTHORIZATION {USER};
        CREATE TABLE demo.orders (id int PRIMARY KEY, v int); ALTER TABLE demo.orders OWNER TO {USER}""")
    shop.start({"table.include.list": ".*orders"})
    shop.assert_equal()
    shop.run("INSERT INTO demo.orders VALUES (1, 99)")
    assert "has the rows of another topic" in shop.failure("copy")
    shop.assert_equal()
    shop.run("DROP SCHEMA demo CASCADE")


@on_postgres
def test_a_date_whose_order_is_unknown_is_invalid(shop):
    shop.run("CREATE TABLE orders (id int PRIMARY KEY, day text); INSERT INTO orders VALUES (1, '2026-02-01')")
    shop.in_copy(f"CREATE TABLE orders (id int PRIMARY KEY, day date); ALTER TABLE orders OWNER TO {USER}")
    shop.start()
    shop.assert_equal()
    shop.run("INSERT INTO orders VALUES (2, '01/02/2026')")
    assert "would guess the order" in shop.failure("copy")
