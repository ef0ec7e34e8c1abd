"""The slides' connectors, with MariaDB and MinIO. others.toml has the rows."""

import json

import pytest

from lib.harness import assert_becomes
from lib.pipelines.connect import Worker
from lib.targets.databases import PASSWORD, USER, Mariadb
from lib.targets.object_stores import MinIO

pytestmark = [pytest.mark.object_stores, pytest.mark.clients("object-stores")]
JSON = "io.confluent.connect.s3.format.json.JsonFormat"


@pytest.fixture
def bucket(folder):
    with MinIO(folder) as store:
        yield store.new_bucket()


def rows_in(bucket):
    found = [
        (name.split("/")[1], json.loads(line)) for name, content in bucket.objects().items() for line in content.splitlines()
    ]
    return sorted(found, key=str)


@pytest.mark.roles("registry")
def test_three_tables_into_a_bucket(node, folder, bucket):
    tables = ["customers", "orders", "sales"]
    with Mariadb(folder) as database:
        for table in [*tables, "unlisted"]:
            database.run(f"CREATE TABLE {table} (id INT PRIMARY KEY)")
        source = {
            "connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector",
            "connection.url": database.url(f"user={USER}&password={PASSWORD}"),
            "table.whitelist": "sales,orders,customers",
        }
        source |= {
            "name": "jdbc",
            "tasks.max": 2,
            "mode": "incrementing",
            "incrementing.column.name": "id",
            "poll.interval.ms": 100,
        }
        sink = {"name": "s3", **bucket.settings, "topics.regex": "[^_].*", "format.class": JSON, "flush.size": 1}
        for config in (source, sink):
            (folder / f"{config['name']}.json").write_text(json.dumps(config))
        settings = [f"offset.storage.file.filename={folder}/offsets", f"connector.files={folder}/jdbc.json,{folder}/s3.json"]
        settings += ["value.converter=io.confluent.connect.avro.AvroConverter", f"schema.registry.url={node.registry.url}"]
        worker = Worker(folder, f"127.0.0.1:{node.port}", settings)
        for last in (1, 2):
            for table in [*tables, "unlisted"]:
                database.run(f"INSERT INTO {table} VALUES ({last})")
            with worker.start():
                assert_becomes(
                    lambda: rows_in(bucket), [(t, {"id": n}) for t in tables for n in range(1, last + 1)], "the objects"
                )
                assert [len(worker.http.tasks(name)) for name in ("jdbc", "s3")] == [2, 1]
                assert PASSWORD not in str(worker.http.get("/connectors?expand=status")) + worker.log()
                assert worker.stop(60) == 0
    assert node.registry.get("/subjects")[1] == [f"{table}-value" for table in tables]


@pytest.mark.roles("registry", "connect", "sql")
def test_a_statement_writes_a_stream_to_a_bucket(node, bucket):
    """The slide leaves out where the bucket is."""
    more = {**bucket.settings, "format.class": JSON, "flush.size": 1, "value.converter": "AvroConverter"}
    more = ", ".join(f"'{key}'='{value}'" for key, value in more.items() if key != "connector.class")
    node.sql.run(f"""CREATE STREAM widgets (weight_g INT) WITH (KAFKA_TOPIC='widgets', VALUE_FORMAT='AVRO', PARTITIONS=1);
                     INSERT INTO widgets VALUES (120);
                     CREATE SINK CONNECTOR dw WITH ('connector.class'='S3Connector', 'topics'='widgets', {more});""")
    assert_becomes(lambda: rows_in(bucket), [("widgets", {"WEIGHT_G": 120})], "the object")
