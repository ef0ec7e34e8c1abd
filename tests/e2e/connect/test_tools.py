"""`millrace connect VERB`, and the statements about connectors."""

import json

import pytest

from lib.harness import assert_becomes
from lib.pipelines.connect import Connect
from lib.services import millrace


def test_the_commands_follow_a_connector_through_its_life(platform, folder):
    def tool(*words):
        return millrace(platform, "connect", *words, "--url", platform.worker.url)

    (folder / "in.txt").write_text("one\n")
    (settings := folder / "in.properties").write_text("name=in\nconnector.class=FileStreamSource\nfile=in.txt\ntopik=t\n")
    for verb in ("validate", "create"):
        code, said = tool(verb, settings)
        assert code == 5 and "did you mean 'topic'?" in said, said
    settings.write_text(settings.read_text().replace("topik", "topic"))
    assert tool("validate", settings) == (0, "the settings are valid\n")
    assert tool("create", settings) == (0, "created connector in\n")
    assert "--replace" in tool("create", settings)[1]
    listed = {"name": "in", "type": "source", "class": "FileStreamSource", "state": "RUNNING", "running": 1, "tasks": 1, "lag": 0}
    assert_becomes(lambda: json.loads(tool("list", "--json")[1]), [listed], "the list")
    assert_becomes(lambda: "waiting for new lines in in.txt" in tool("status", "in")[1], True, "the status")

    assert tool("stop", "in")[0] == 0
    assert_becomes(lambda: '{"position":4,"head":' in tool("offsets", "in")[1], True, "the offsets")
    (saved := folder / "saved.json").write_text(tool("offsets", "in", "--json")[1])
    assert "position" not in tool("offsets", "in", "--reset", "--yes")[1]
    assert '{"position":4,"head":' in tool("offsets", "in", "--alter", saved)[1]

    assert tool("create", settings, "--replace", "--set", "file=.")[0] == 0 and tool("resume", "in")[0] == 0
    platform.worker.await_task("in", "FAILED")
    code, said = tool("status", "in")
    assert code == 1 and "Task 0 has failed:" in said and "millrace connect restart in" in said
    assert [
        tool(*words)[0] for words in (("restart", "in", "--failed"), ("pause", "in"), ("delete", "in", "--yes"), ("status", "in"))
    ] == [0, 0, 0, 4]

    sinks = json.loads(tool("plugins", "--type", "sink", "--json")[1])
    assert {entry["type"] for entry in sinks} == {"sink"} and all(entry["licence"] for entry in sinks)
    assert "batch.size (default: 2000)" in tool("plugins", "FileStreamSource")[1]
    assert millrace(platform, "connect", "list", "--url", "http://127.0.0.1:1")[0] == 3


@pytest.mark.roles("registry", "connect", "sql")
def test_sql_finds_the_worker_and_the_registry_of_its_node(node):
    node.sql.run("""CREATE SOURCE CONNECTOR gen WITH ('connector.class'='DatagenConnector', 'kafka.topic'='ratings',
                    'quickstart'='ratings', 'max.interval'=0, 'iterations'=3, 'value.converter'='AvroConverter');""")
    Connect(node.worker.url).await_task("GEN", says="finished")
    assert node.sql.run("SHOW CONNECTORS;")[0]["connectors"][0]["state"] == "RUNNING (1/1 tasks RUNNING)"
    node.sql.run("CREATE STREAM ratings WITH (KAFKA_TOPIC='ratings', VALUE_FORMAT='AVRO');")
    assert_becomes(lambda: node.sql.table("SELECT rating_id FROM ratings;"), [[1], [2], [3]], "the rows")
    assert_becomes(lambda: [s["name"] for s in node.sql.run("DESCRIBE CONNECTOR gen;")[0]["sources"]], ["RATINGS"], "its streams")
    node.sql.run("DROP CONNECTOR gen;")
    assert node.worker.get("/connectors") == (200, [])
