"""The rows about change data capture, with the keys that the demos of 2019 and 2021 give to Debezium. others.toml has the rows."""

import json

import pytest

from lib.harness import assert_becomes
from lib.pipelines.connect import Connect, consume
from lib.targets.databases import PASSWORD, USER, BinlogMariadb, Mysql8
from lib.targets.search_servers import Elasticsearch


@pytest.fixture
def database(request, folder):
    with getattr(request, "param", BinlogMariadb)(folder) as server:
        server.run("""CREATE TABLE CUSTOMERS (id INT PRIMARY KEY, first_name VARCHAR(50), club_status VARCHAR(8),
                        update_ts TIMESTAMP DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP);
                      INSERT INTO CUSTOMERS (id, first_name, club_status) VALUES (1, 'Ada', 'bronze'), (2, 'Bo', 'platinum')""")
        yield server


def old_keys(database):
    return {
        "connector.class": "io.debezium.connector.mysql.MySqlConnector",
        "database.hostname": "127.0.0.1",
        "database.port": str(database.port),
        "database.user": USER,
        "database.password": PASSWORD,
        "database.server.id": "42",
        "database.server.name": "asgard",
        "table.whitelist": "demo.customers",
        "database.history.kafka.bootstrap.servers": "kafka:29092",
        "database.history.kafka.topic": "dbhistory.demo",
    }


@pytest.mark.roles("connect")
def test_inserts_updates_and_deletes_in_envelopes_and_unwrapped(node, database):
    worker, bootstrap = Connect(node.worker.url), f"127.0.0.1:{node.port}"
    raw = {
        "transforms": "t",
        "transforms.t.type": "RegexRouter",
        "transforms.t.regex": "(.*)",
        "transforms.t.replacement": "$1-raw",
    }
    flat = {"transforms": "u,t", "transforms.u.type": "io.debezium.transforms.UnwrapFromEnvelope", "database.server.id": "43"}
    flat |= {"transforms.t.type": "InsertField$Value", "transforms.t.topic.field": "messagetopic"}
    for name, more in {"raw": raw, "flat": flat}.items():
        worker.create(name, {**old_keys(database), "include.schema.changes": "true", **more})
        worker.await_task(name, says="streaming")
    database.run("""UPDATE CUSTOMERS SET club_status = 'gold' WHERE id = 1; DELETE FROM CUSTOMERS WHERE id = 2;
                    INSERT INTO CUSTOMERS (id, first_name) VALUES (42, 'Rick')""")

    def payloads(topic):
        return [message.value() and json.loads(message.value())["payload"] for message in consume(bootstrap, topic)]

    assert_becomes(lambda: [e and e["op"] for e in payloads("asgard.demo.CUSTOMERS-raw")], [*"rrud", None, "c"], "the changes")
    update = payloads("asgard.demo.CUSTOMERS-raw")[2]
    assert (update["before"]["club_status"], update["after"]["club_status"], update["source"]["file"]) == (
        "bronze",
        "gold",
        "bin.000001",
    )
    rows = [key and (key, "asgard.demo.CUSTOMERS") for key in (1, 2, 1, None, 42)]
    assert_becomes(
        lambda: [row and (row["id"], row["messagetopic"]) for row in payloads("asgard.demo.CUSTOMERS")], rows, "the rows"
    )
    assert any("CREATE TABLE" in change["ddl"] for change in payloads("asgard"))


@pytest.mark.cdc_servers
@pytest.mark.clients("elasticsearch")
@pytest.mark.roles("registry", "connect", "sql")
@pytest.mark.parametrize("database", [Mysql8], indirect=True)
def test_customers_from_mysql_join_ratings_and_reach_elasticsearch(node, database, folder):
    def create(kind, name, config):
        node.sql.run(
            f"CREATE {kind} CONNECTOR {name} WITH (" + ", ".join(f"'{key}'='{value}'" for key, value in config.items()) + ");"
        )

    avro = {
        "key.converter": "org.apache.kafka.connect.storage.StringConverter",
        "value.converter": "io.confluent.connect.avro.AvroConverter",
    }
    avro |= {"value.converter.schema.registry.url": node.registry.url}
    steps = {"transforms": "u,k", "transforms.u.type": "io.debezium.transforms.ExtractNewRecordState"}
    steps |= {"transforms.k.type": "org.apache.kafka.connect.transforms.ExtractField$Key", "transforms.k.field": "id"}
    create("SOURCE", "customers", {**old_keys(database), "include.schema.changes": "false", **avro, **steps})
    assert_becomes(lambda: len(consume(f"127.0.0.1:{node.port}", "asgard.demo.CUSTOMERS")), 2, "the snapshot")
    node.sql.run("""CREATE TABLE customers (customer_id VARCHAR PRIMARY KEY) WITH (KAFKA_TOPIC='asgard.demo.CUSTOMERS', VALUE_FORMAT='AVRO');
        CREATE STREAM ratings (user_id INT, stars INT) WITH (KAFKA_TOPIC='ratings', VALUE_FORMAT='AVRO', PARTITIONS=1);
        CREATE STREAM enriched WITH (KAFKA_TOPIC='ratings-enriched') AS SELECT c.customer_id, r.stars, c.first_name, c.club_status
          FROM ratings r LEFT JOIN customers c ON CAST(r.user_id AS STRING) = c.customer_id;""")
    with Elasticsearch(folder) as search:
        create("SINK", "found", {**search.settings, **avro, "topics": "ratings-enriched", "key.ignore": "true"})

        def found():
            return sorted((d["STARS"], d["FIRST_NAME"], d["CLUB_STATUS"]) for d in search.documents("ratings-enriched").values())

        def rate(stars, expected):
            node.sql.run(f"INSERT INTO ratings (user_id, stars) VALUES (2, {stars});")
            assert_becomes(found, expected, "the documents", 120)

        rate(1, [(1, "Bo", "platinum")])
        database.run("UPDATE CUSTOMERS SET club_status = 'bronze' WHERE id = 2")
        assert_becomes(lambda: len(consume(f"127.0.0.1:{node.port}", "asgard.demo.CUSTOMERS")), 3, "the change")
        rate(2, [(1, "Bo", "platinum"), (2, "Bo", "bronze")])
