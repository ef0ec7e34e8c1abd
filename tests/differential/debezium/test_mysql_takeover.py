"""Our connector goes on at the offset of Debezium's, without its history topic."""

import json

import pytest

from lib.harness import eventually, poll_until
from lib.pipelines.binlog_capture import numbers
from lib.pipelines.connect import consume
from lib.targets.databases import BinlogMariadb, Mysql8, Mysql9

pytestmark = [pytest.mark.debezium, pytest.mark.clients("debezium")]


@pytest.mark.parametrize(
    ("server_class", "settings"),
    [(BinlogMariadb, []), (Mysql8, []), (Mysql9, ["binlog-transaction-compression=ON"])],
    ids=["mariadb", "mysql-8", "mysql-9"],
)
def test_taking_over_inside_a_transaction(pair, folder, server_class, settings):
    """A record that is too large fails Debezium's task, so its offset lies among the rows of one event."""
    with server_class(folder, settings) as server:
        server.run("CREATE TABLE t (id int PRIMARY KEY, body text); INSERT INTO t VALUES (0, '')")
        name, java, ours = f"over{server.port}", pair.java.http, pair.ours
        config = server.capture() | {
            "topic.prefix": name,
            "database.server.id": "77",
            "include.schema.changes": "false",
            "include.query": str(server.product == "mariadb"),
            "schema.history.internal.kafka.bootstrap.servers": pair.bootstrap,
            "schema.history.internal.kafka.topic": f"history-{name}",
        }
        for part in ("key", "value"):
            config[f"{part}.converter"] = "org.apache.kafka.connect.json.JsonConverter"
            config[f"{part}.converter.schemas.enable"] = "false"

        def arrived():
            return [json.loads(message.value()) for message in consume(pair.bootstrap, f"{name}.demo.t")]

        java.create(name, config | {"producer.override.max.request.size": "4000", "max.batch.size": "1"})
        assert poll_until(arrived, 120), java.tasks(name)
        server.run(
            "INSERT INTO t VALUES (1, ''); BEGIN; INSERT INTO t VALUES (2, '');"
            f"INSERT INTO t SELECT 2 + i, REPEAT('x', IF(i = 30, 5000, 1)) FROM {numbers(50)} ORDER BY i; COMMIT"
        )
        java.await_task(name, "FAILED")
        java.set_state(name, "stop")
        assert eventually(lambda: not java.tasks(name))
        (offset,) = java.offsets(name)
        java.remove(name)
        assert 0 < offset["offset"]["row"] < 30 and offset["offset"]["event"] >= 4, offset
        before = arrived()

        server.run("ALTER TABLE t ADD n int; INSERT INTO t VALUES (53, '', 1)")
        ours.expect((201,), "POST", "/connectors", {"name": name, "config": config, "initial_state": "STOPPED"})
        ours.expect((200,), "PATCH", ours.path(name, "/offsets"), {"offsets": [offset]})
        ours.set_state(name, "resume")
        ours.wait(name, lambda: arrived()[-1]["after"] == {"id": 53, "body": "", "n": 1})
        ours.remove(name)
        after, first = arrived()[len(before) :], 3 + offset["offset"]["row"]
        assert [(event["op"], event["after"]["id"]) for event in after] == [("c", i) for i in range(first, 54)]
        assert [event["after"]["id"] for event in before[:first]] == list(range(first))
        same = ("connector", "db", "table", "server_id", "gtid", "file", "pos", "thread", "query")
        assert [after[0]["source"][field] for field in same] == [before[first - 1]["source"][field] for field in same]
