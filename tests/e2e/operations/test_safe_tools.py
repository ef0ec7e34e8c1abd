"""With default settings, the tools neither copy what was aborted or has expired, nor delete anything unasked."""

import json
import time

import pytest
from confluent_kafka import Producer

from lib.harness import batch, eventually
from lib.pipelines.connect import produce
from lib.platform.rest_client import Rest, media
from lib.protocol.share_member import Member
from lib.services import millrace

USAGE = 2
MONTH_AGO_MS = int((time.time() - 30 * 86_400) * 1000)


def values(node, topic, *options):
    return millrace(node, "consume", topic, "--from", "beginning", "--exit-at-end", *options)[1].split()


def test_aborted_records_reach_no_reader(node):
    member = Member(node, "paid").prepare({"share.auto.offset.reset": "earliest"})
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{node.port}", "transactional.id": "payments"})
    producer.list_topics("paid", 10)
    producer.init_transactions(30)
    for value, end in (b"1", producer.abort_transaction), (b"2", producer.commit_transaction):
        producer.begin_transaction()
        producer.produce("paid", value)
        producer.flush(20)
        end(20)
    assert member.join().take() == [(2, 2, 1)]
    assert values(node, "paid") == ["2"]
    assert values(node, "paid", "--read-uncommitted") == ["1", "2"]
    rest = Rest(node.rest.url)
    assert [record["value"] for record in rest.read(rest.instance("g", assigned="paid"))] == [2]


def test_a_copy_that_has_already_expired_is_refused(broker):
    c = broker.connect()
    c.create_topic("archive", configs={"retention.ms": "-1"})
    c.create_topic("table", configs={"cleanup.policy": "compact"})
    c.produce("archive", batch([b"old"], [b"key"], timestamp=MONTH_AGO_MS))
    lines = millrace(broker, "consume", "archive", "--from", "beginning", "--exit-at-end", "--json")[1]
    code, said = millrace(broker, "produce", "copy", "--input", "json", given=lines)
    assert code != 0 and "expired" in said and "--timestamp now" in said
    assert values(broker, "copy") == []
    assert millrace(broker, "produce", "copy", "--input", "json", "--timestamp", "now", given=lines)[0] == 0
    assert json.loads("".join(values(broker, "copy", "--json")))["timestamp_ms"] > MONTH_AGO_MS + 86_400_000
    assert millrace(broker, "produce", "table", "--input", "json", given=lines)[0] == 0, "compaction keeps old records"


@pytest.mark.parametrize(
    "command",
    [
        "topic delete t",
        "topic delete-records t --before end",
        "topic alter t --set retention.ms=1000",
        "config set --topic t retention.ms=1000",
        "config set --broker-default log.retention.ms=1000",
    ],
)
def test_only_yes_deletes_records(broker, command):
    c = broker.connect()
    c.create_topic("t")
    c.produce("t", batch([b"kept"], timestamp=int(time.time() * 1000) - 60_000))
    code, said = millrace(broker, *command.split(), given="n\n")
    assert code == USAGE and "--yes" in said
    assert values(broker, "t") == ["kept"]
    assert millrace(broker, *command.split(), "--yes")[0] == 0


def test_the_topic_of_a_service_needs_more_than_yes(node):
    assert node.registry.post("/subjects/s/versions", {"schema": '"int"'})[0] == 200
    for command in "delete _schemas", "delete-records _schemas --before end":
        code, said = millrace(node, "topic", *command.split(), "--yes")
        assert code != 0 and "--destroy-service-state" in said
    rest = Rest(node.rest.url)
    assert rest.delete(rest.cluster + "/topics/_schemas")[0] >= 400
    assert "int" in "".join(values(node, "_schemas"))


def test_the_topic_of_a_service_is_recognised_under_any_name(broker):
    keys = {"a": b'{"keytype":"NOOP","magic":0}', "b": b'["in",{"table":"t"}]', "c": b"status-task-in-0", "own": b"status-1"}
    for topic, key in keys.items():
        assert millrace(broker, "topic", "create", topic, "--config", "cleanup.policy=compact")[0] == 0
        produce(f"127.0.0.1:{broker.port}", topic, [{"key": key, "value": "{}"}])
        code, said = millrace(broker, "topic", "delete", topic, "--yes")
        assert code == 0 if topic == "own" else "--destroy-service-state" in said


def test_a_subject_inherits_the_level_that_its_config_does_not_name(node):
    registry = node.registry
    assert registry.put("/config", {"compatibility": "FULL_TRANSITIVE"})[0] == 200
    assert registry.put("/config/s", {"normalize": True})[0] == 200
    assert [registry.post("/subjects/s/versions", {"schema": schema})[0] for schema in ('"int"', '"long"')] == [200, 409]


def record_schema(**field):
    return json.dumps({"type": "record", "name": "R", "fields": [{"name": "a", "type": "string", **field}]})


def test_a_tag_that_would_tag_nothing_is_refused(node):
    def register(**field):
        return node.registry.post("/subjects/s/versions", {"schema": record_schema(**field)})[0]

    assert register(**{"confluent:tags": "PII"}) == 422
    assert register(type={"type": "string", "confluent:tags": ["PII"]}) == 422
    assert register(**{"confluent:tags": ["PII"]}) == 200


def test_the_proxy_drops_no_avro_field(node):
    body = {"value_schema": record_schema(), "records": [{"value": {"a": "x", "b": "lost"}}]}
    status, answer = node.rest.post("/topics/t", body, headers={"Content-Type": media("avro")})
    assert status >= 400 and "no such field" in str(answer)


def test_a_share_group_keeps_what_it_gives_up(broker):
    release = 2
    member = Member(broker, "jobs").prepare({"share.auto.offset.reset": "earliest"})
    member.produce("jobs", batch([b"poison"], [b"key"]))
    member.join()
    for delivery in range(1, 6):
        assert member.take() == [(0, 0, delivery)]
        assert member.acknowledge((0, 0, release)) == 0
    eventually(lambda: member.progress() == [(1, 0)], 30)
    letter = millrace(broker, "consume", "dlq.share.jobs", "--from", "beginning", "--exit-at-end", "-f", "%k %s %h")[1]
    assert letter.startswith("key poison") and "__dlq.errors.offset" in letter and "delivery count" in letter
    assert "1 dead letter in dlq.share.jobs" in millrace(broker, "group", "describe", "jobs")[1]
    eventually(lambda: "dlq.share.jobs: 1" in broker.get("/health")[1])
    assert broker.metric("millrace_share_dead_letters_total") == 1
