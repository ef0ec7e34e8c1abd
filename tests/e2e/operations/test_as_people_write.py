"""Files from any editor, and values as people type them, give the same result as clean ones, or a message with the cause."""

import itertools
import json
import subprocess
import time

import pytest
from confluent_kafka import Producer

from lib.harness import BINARY, Broker
from lib.platform.rest_client import media
from lib.services import command_environment, millrace

WAYS = list(itertools.product(("utf-8", "utf-8-sig", "utf-16", "utf-32"), ("\n", "\r\n", "\r")))
SCHEMA = '{"type": "record", "name": "R",\n"fields": [{"name": "city", "type": "string", "default": "Köln"}]}\n'


def saved(text, encoding, end):
    return text.replace("\n", end).encode(encoding)


def produce(node, words, given):
    done = subprocess.run([BINARY, "produce", *words.split()], input=given, capture_output=True, env=command_environment(node))
    return done.returncode, done.stderr.decode()


def stored(node, topic, *options):
    lines = millrace(node, "consume", topic, "-e", "--json", *options)[1].splitlines()
    return [(record["key"], record["value"]) for record in map(json.loads, lines)]


def test_lines_for_produce(broker):
    for way in WAYS:
        assert produce(broker, "t -K :", saved("ann:thé\n\nbo:\n\n", *way))[0] == 0
        assert produce(broker, "t --tombstone", saved("ann\n", *way))[0] == 0
    assert stored(broker, "t") == [("ann", "thé"), ("bo", ""), ("ann", None)] * len(WAYS)


def test_a_character_or_a_line_end_between_two_reads(broker, folder):
    lines = ["€" * 7 + "x" * (number % 5) for number in range(40_000)]
    for encoding in "utf-8", "utf-16":
        (folder / "lines").write_bytes(saved("\n".join(lines), encoding, "\r\n"))
        assert produce(broker, f"{encoding} --lines --file {folder}/lines", b"")[0] == 0
        assert millrace(broker, "consume", encoding, "-e")[1].splitlines() == lines


def test_another_encoding_must_be_named(broker, folder):
    code, said = produce(broker, "t", b"a\nK\xf6ln\nb\n")
    assert code == 2 and "line 2: the text is not UTF-8" in said and "1 record was delivered" in said
    assert produce(broker, "t --encoding windows-1252", b"\x805\n")[0] == 0
    assert produce(broker, "t --encoding binary", b"\xff\r\n")[0] == 0
    (folder / "whole").write_bytes(b"\xff\xfe\r\n")
    assert produce(broker, f"t --file {folder}/whole", b"")[0] == 0
    assert [value for _, value in broker.connect().read_values("t")] == [b"a", "€5".encode(), b"\xff\r", b"\xff\xfe\r\n"]


@pytest.mark.roles("registry", "rest", "connect", "sql")
def test_every_kind_of_file(node, folder):
    connector = {"name": "c", "connector.class": "DatagenConnector", "kafka.topic": "Koeln", "quickstart": "users"}
    worker = ["--url", node.worker.url]
    files = {
        "A.AVSC": (SCHEMA, ["schema", "register", "s"]),
        "c.json": (json.dumps(connector, indent=1), ["connect", "validate", *worker]),
        "c.properties": ("".join(f"{key}={value}\n" for key, value in connector.items()), ["connect", "validate", *worker]),
        "client.properties": ("# Köln\nclient.id=me\n", ["topic", "list", "--command-config"]),
        "m.yaml": ("x-usual: &usual\n  partitions: 2\ntopics:\n  merged:\n    <<: *usual\n", ["apply", "-f"]),
        "q.sql": ("-- Köln\nSHOW STREAMS;\n", ["sql", node.sql.url, "--file"]),
    }
    for name, (text, command) in files.items():
        for way in WAYS:
            (folder / name).write_bytes(saved(text, *way))
            code, said = millrace(node, *command, folder / name)
            assert code == 0, (name, way, said)
        (folder / name).write_bytes(b"\n\xf6" + text.encode())
        code, said = millrace(node, *command, folder / name)
        assert code != 0 and name in said and "line 2: the text is not UTF-8" in said
    assert node.registry.get("/subjects/s/versions") == (200, [1])
    assert "Köln" in node.registry.get("/subjects/s/versions/1")[1]["schema"]
    assert node.connect().list_offset("merged", -1, 1)[0] == 0


def test_request_bodies(node):
    def post(body, parameter=""):
        return node.rest.post("/topics/t", body, headers={"Content-Type": media("json") + parameter})

    text = '{"records":\n[{"value": "Köln"}]}'
    assert [post(saved(text, *way))[0] for way in WAYS] == [200] * len(WAYS)
    assert post(text.encode("cp1252"), "; charset=windows-1252")[0] == 200
    status, answer = post(text.encode("cp1252"))
    assert status == 400 and "line 2: the text is not UTF-8" in str(answer)
    assert stored(node, "t") == [(None, '"Köln"')] * (len(WAYS) + 1)


def test_the_settings_of_a_broker(folder):
    (folder / "server.properties").write_bytes(b"node.id=1\nbroker.rack=K\xf6ln\n")
    code, said = Broker(folder).run_to_end(arguments=["--config", folder / "server.properties"])
    assert code == 2 and "server.properties, line 2: the text is not UTF-8" in said
    bitnami = {"KAFKA_CFG_LOG_RETENTION_HOURS": "72", "KAFKA_ENABLE_KRAFT": "yes"}
    with Broker(folder).start(environment=bitnami) as broker:
        broker.connect().create_topic("t")
        assert "259200000" in millrace(broker, "config", "get", "--topic", "t", "retention.ms", "--json")[1]


def test_typed_values(broker):
    now = int(time.time())
    assert produce(broker, rf"t -K \t -Z --timestamp {now}", b"ann\ttea\nbo\t\n")[0] == 0
    assert stored(broker, "t", "--from", f"@{now}", "--count", "1,000") == [("ann", "tea"), ("bo", None)]
    assert stored(broker, "t", "--from", f"@{now + 60}") == []
    for start in f"s@{now}000", "2020-01-01":
        assert millrace(broker, "consume", "t", "-o", start, "-K", ":", "-n", 1)[1] == "ann:tea\n"
    assert "-1 is not a number from 0 on" in millrace(broker, "produce", "t", "-p", "-1")[1]
    reset = ["group", "reset-offsets", "g", "--topic", "t", "--json"]
    for option, value, offset in ("--to-timestamp", now + 60, 2), ("--to-datetime", "2020-01-01T00:00:00.000", 0):
        assert json.JSONDecoder().raw_decode(millrace(broker, *reset, option, value)[1])[0][0]["new_offset"] == offset
    assert millrace(broker, *reset, "--to-timestamp", now * 1_000_000)[0] == 2
    assert millrace(broker, "topic", "alter", "t", "--set", "retention.ms=999,000,000")[0] == 0
    assert "999000000" in millrace(broker, "config", "get", "--topic", "t", "retention.ms", "--json")[1]


def test_the_last_records_are_counted_without_markers(broker):
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{broker.port}", "transactional.id": "one-by-one"})
    broker.connect().create_topic("t")
    producer.list_topics("t", 10)
    producer.init_transactions(30)
    for value in "12345x":
        producer.begin_transaction()
        producer.produce("t", value)
        producer.flush(20)
        (producer.abort_transaction if value == "x" else producer.commit_transaction)(20)
    for count in 1, 3, 5, 7, 100:
        assert [value for _, value in stored(broker, "t", f"--from=-{count}")] == list("12345")[-count:]


@pytest.mark.parametrize("typed", ["20270101180000", "2020010118", "20200101", "2999-01-01"])
def test_a_mistaken_time_deletes_nothing(broker, typed):
    assert produce(broker, "t -K:", b"a:1\n")[0] == 0
    assert millrace(broker, "topic", "delete-records", "t", "--before", f"@{typed}", "--yes")[0] == 2
    assert stored(broker, "t") == [("a", "1")]


def test_concatenated_files_with_marks(broker):
    assert produce(broker, "t -K:", "a:1\r\n".encode("utf-8-sig") + "b:2\r\n".encode("utf-8-sig"))[0] == 0
    assert stored(broker, "t") == [("a", "1"), ("b", "2")]
    assert stored(broker, "t", "--from", "-0") == []


def test_a_whole_file_with_a_schema_is_text(node, folder):
    (folder / "r.avsc").write_text(SCHEMA)
    for way in WAYS:
        (folder / "r.json").write_bytes(saved('{\n"city": "Bonn"\n}\n', *way))
        assert produce(node, f"whole --file {folder}/r.json --value-schema {folder}/r.avsc", b"")[0] == 0, way
    assert millrace(node, "consume", "whole", "-e")[1].count("Bonn") == len(WAYS)
