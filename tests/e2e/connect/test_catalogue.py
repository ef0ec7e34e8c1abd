"""Each built-in connector has an entry in the catalogue. Examples that need another server run in the tests of their connector."""

import re

import pytest

from lib.harness import assert_becomes
from lib.pipelines.connect import consume
from lib.services import millrace
from lib.targets.databases import BinlogMariadb, LogicalPostgres

TRIED = "tried against .|not tried against the real service|needs no other system"


def test_each_connector_has_an_entry_that_the_command_line_shows(platform):
    table = millrace(platform, "connect", "plugins", "--url", platform.worker.url)[1]
    for entry in platform.worker.get("/connector-plugins")[1]:
        assert entry["guarantee"] and re.match(TRIED, entry["tried"]) and entry["example"], entry
        assert re.search(
            f"^{entry['class'].split('.')[-1]} .*{re.escape(re.split('[,;]', entry['tried'])[0])}", table, re.MULTILINE
        )
        page = millrace(platform, "connect", "plugins", entry["class"], "--url", platform.worker.url)[1]
        assert all(part in page for part in [entry["guarantee"], entry["tried"], *entry["example"].splitlines()])


def test_first_mistakes_get_advice(platform):
    worker = platform.worker
    assert "MqttSourceConnector" in millrace(platform, "connect", "plugins", "mqtt", "--url", worker.url)[1]
    assert "not supported; only false is" in worker.refusal(worker.example("HdfsSink") | {"hive.integration": "true"})
    assert "odbc.ini has no section" in worker.refusal(worker.example("JdbcSource") | {"connection.url": "jdbc:odbc:absent"})
    away = worker.example("CassandraSink") | {"name": "away", "port": "1"}
    answer = worker.expect((200,), "PUT", "/connector-plugins/CassandraSink/config/validate", away)
    assert [key["value"]["name"] for key in answer["configs"] if key["value"]["errors"]] == ["contactPoints"]


def test_the_examples_for_files_and_datagen(platform, folder):
    (folder / "app.log").write_text("one\n")
    for name in ("FileStreamSourceConnector", "FileStreamSinkConnector", "DatagenConnector"):
        platform.worker.create(name, platform.worker.example(name))
    platform.worker.await_committed("FileStreamSinkConnector", 1)
    assert (folder / "out.txt").read_text() == "one\n"
    platform.worker.wait("DatagenConnector", lambda: consume(platform.bootstrap, "ratings"))


@pytest.mark.databases
def test_the_examples_for_databases(platform, tmp_path_factory):
    def start(name, access):
        example = platform.worker.example(name)
        platform.worker.create(name, example | {key: access[key] for key in access.keys() & example.keys() - {"connector.class"}})

    with (
        LogicalPostgres(tmp_path_factory.mktemp("postgres")) as postgres,
        BinlogMariadb(tmp_path_factory.mktemp("maria")) as maria,
    ):
        for server in (postgres, maria):
            server.run("CREATE TABLE orders (id serial PRIMARY KEY, n int); INSERT INTO orders (n) VALUES (7)")
        start("MariaDbConnector", maria.capture())
        start("PostgresConnector", postgres.capture())
        start("JdbcSourceConnector", postgres.login())
        # The topic of change data capture also has the marker of a transaction.
        for name, table, end in ("io.confluent.connect.jdbc", "orders_copy", 1), ("io.debezium.connector.jdbc", "orders_now", 2):
            start(f"{name}.JdbcSinkConnector", postgres.login())
            platform.worker.await_committed(f"{name}.JdbcSinkConnector", end)
            assert postgres.rows(f"SELECT id, n FROM {table}") == [("1", "7")]
        assert_becomes(lambda: len(consume(platform.bootstrap, "shop.demo.orders")), 1, "the rows of MariaDB", 60)
