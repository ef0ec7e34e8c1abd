"""Topics that validate schemas (docs/guides/schema-registry.md#validation-by-the-broker): on one node with a registry, and on three nodes without one."""

import json
import pathlib
import uuid

import pytest

from lib.clusters.nodes import Node
from lib.harness import TRANSACTIONAL, assert_becomes, batch, eventually, free_ports, record
from lib.platform.stored_schemas import STRATEGY, VALUES, avro, stored_schema, tag
from lib.protocol import messages
from lib.protocol.stored_codecs import CODECS, COMPRESS
from lib.services import await_services

INVALID_RECORD, NOT_ENOUGH_REPLICAS, INVALID_CONFIG, MESSAGE_TOO_LARGE = 87, 19, 40, 10
PROTO = "syntax = 'proto3'; package shop; message A { int32 n = 1; } message B { string s = 1; }"

pytestmark = pytest.mark.roles("registry")


@pytest.fixture
def c(node):
    with node.connect(60) as connection:
        yield connection


def register(node, subject, schema, kind="AVRO"):
    return tag(node.registry.post(f"/subjects/{subject}/versions", {"schema": schema, "schemaType": kind})[1]["id"])


def send(c, topic, data, acks=-1):
    messages.send(
        c,
        "Produce",
        9,
        Acks=acks,
        TimeoutMs=30000,
        TransactionalId=None,
        TopicData=[{"Name": topic, "PartitionData": [{"Index": 0, "Records": data}]}],
    )


def receive(c):
    return messages.receive(c, "Produce", 9)["Responses"][0]["PartitionResponses"][0]


def expect(c, what, topic, data, reason=None):
    """The first attempt must succeed, or be refused for `reason`."""
    send(c, topic, batch(data) if isinstance(data, list) else data)
    answer = receive(c)
    assert answer["ErrorCode"] == (INVALID_RECORD if reason else 0) and (reason or "") in str(answer["ErrorMessage"]), (
        f"{what}: {answer}"
    )
    return answer


def test_ids(node, c):
    for wrong in ({VALUES: "yes"}, {STRATEGY: "com.example.Mine"}):
        assert c.create_topic("wrong", configs=wrong) == INVALID_CONFIG, f"{wrong}"
    c.create_topic("t", configs={VALUES: "true"})
    expect(c, "an empty registry", "t", [tag(1)], "schema 1 is not registered under the subject t-value")
    for n in range(1, 6):
        expect(c, "the next id", "t", [tag(n)], "not registered")
        expect(c, "the same id just after its registration", "t", [register(node, "t-value", avro(str(n) * 100_000))])
    other = register(node, "other-value", avro())
    expect(c, "an id of another subject", "t", [other], "not registered")
    values = [tag(1) + bytes(80), b"plain", tag(2), b""]
    for codec, name in enumerate(CODECS):
        records = COMPRESS[codec](b"".join(record(v, None, i) for i, v in enumerate(values)))
        answer = expect(c, name, "t", batch(values, attributes=codec, records=records), "record 1, value: no schema id")
        assert [e["BatchIndex"] for e in answer["RecordErrors"]] == [1, 3], "the records are named"
    assert c.read_values("t") == [(n, tag(n + 1)) for n in range(5)], "only accepted records are stored"
    expect(c, "a tombstone", "t", batch([None], [b"key"]))
    guid = uuid.UUID(node.registry.get("/subjects/t-value/versions/1")[1]["guid"]).bytes
    for header, reason in ((guid, None), (bytes(16), "not registered"), (b"", "malformed")):
        tagged = record(b"\2", headers={b"__value_schema_id": b"\1" + header})
        expect(c, "a GUID in a header", "t", batch([b""], records=tagged), reason)
    node.registry.delete("/subjects/t-value/versions/5")
    assert_becomes(lambda: c.produce("t", batch([tag(5)]))[0], INVALID_RECORD, "a deleted version")
    c.alter_config("t", {VALUES: "false", "confluent.key.schema.validation": "true"})
    expect(c, "a key with the value's schema", "t", batch([b"plain"], [tag(1)]), "key: schema 1 is not")
    expect(c, "only keys are checked", "t", batch([b"plain"], [register(node, "t-key", avro())]))
    c.alter_config("t", {"confluent.key.schema.validation": "false"})
    expect(c, "nothing is checked", "t", batch([b"plain"], [b"plain"]))


def test_strict(node, c):
    for kind, schema, good, bad in (
        ("AVRO", avro(), b"\2", b"\2\2"),
        ("PROTOBUF", PROTO, b"\2\2\x0a\1x", b"\0\x0a\1x"),
        ("JSON", '{"required": ["n"]}', b'{"n": 1}', b"{}"),
    ):
        c.create_topic(kind, configs={VALUES: "strict"})
        prefix = register(node, f"{kind}-value", schema, kind)
        expect(c, f"valid {kind}", kind, [prefix + good])
        expect(c, f"invalid {kind}", kind, [prefix + good, prefix + bad], "does not match")
    expect(c, "an unknown id", "AVRO", [tag(999)], "not registered")


def cpu_ns(node):
    """The CPU time of the node's event loops, and of all its threads."""
    times = [
        ((task / "comm").read_text(), int((task / "schedstat").read_text().split()[0]))
        for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()
    ]
    return sum(ns for name, ns in times if name.startswith("loop-")), sum(ns for _, ns in times)


def test_expensive(node, c):
    c.create_topic("slow", configs={VALUES: "strict"})
    schema = json.dumps({"allOf": [{"minimum": -n} for n in range(5000)]})
    value = register(node, "slow-value", schema, "JSON") + b"1"
    expect(c, "one record", "slow", [value])
    before = cpu_ns(node)
    assert c.produce("slow", batch([value] * 50_000))[0] == MESSAGE_TOO_LARGE, "too many records"
    loops, total = (after - earlier for after, earlier in zip(cpu_ns(node), before))
    assert 0 < loops < total / 2, f"the loops did {loops / 1e6:.0f} of {total / 1e6:.0f} ms of the work"
    c.create_topic("large", configs={VALUES: "strict"})
    value = register(node, "large-value", avro()) + b"\2"
    expect(c, "as many records of a plain schema", "large", [value] * 50_000)
    with node.connect() as brief:
        for _ in range(3):
            send(brief, "large", batch([value]), acks=0)
    assert_becomes(lambda: len(c.read_values("large", offset=50_000)), 3, "acks=0 from a client that has left")


def test_a_schema_in_use_gets_another_subject(node, c):
    for topic in ("b", "a"):
        c.create_topic(topic, configs={VALUES: "strict"})
        expect(c, "the id just after its registration", topic, [register(node, f"{topic}-value", avro()) + b"\2"])


def test_subjects(node, c):
    register(node, "PROTOBUF-value", PROTO, "PROTOBUF")
    for topic, subject in (("RecordNameStrategy", "shop.B"), ("TopicRecordNameStrategy", "TopicRecordNameStrategy-shop.B")):
        c.create_topic(topic, configs={VALUES: "true", STRATEGY: "io.confluent.kafka.serializers.subject." + topic})
        prefix = register(node, subject, PROTO, "PROTOBUF")
        expect(c, topic, topic, [prefix + b"\2\2"])
        expect(c, "another message of the file", topic, [prefix + b"\2\2", prefix + b"\0"], subject[:-1] + "A")
    c.create_topic("eu", configs={VALUES: "strict", "confluent.schema.validation.context.name": "eu"})
    expect(c, "the default context", "eu", [register(node, "eu-value", avro()) + b"\2"], "not registered")
    expect(c, "the topic's context", "eu", [register(node, ":.eu:eu-value", '"string"') + b"\2x"])


def test_transactions(node, c):
    """Only committed records of the registry's topic count."""
    register(node, "other-value", avro())  # the registry creates its topic
    c.create_topic("txn", configs={VALUES: "true"})
    for schema_id, commit in ((9001, False), (9002, True)):
        messages.ask(c, "FindCoordinator", 3, Key="txn", KeyType=1)
        _, producer, epoch = c.once_loaded(lambda: c.init_producer("txn"), 30)
        known = {"TransactionalId": "txn", "ProducerId": producer, "ProducerEpoch": epoch}
        key, value = stored_schema("txn-value", schema_id)
        data = batch([value.encode()], [key.encode()], attributes=TRANSACTIONAL, producer=(producer, epoch, 0))
        messages.send(
            c,
            "Produce",
            12,
            Acks=-1,
            TimeoutMs=30000,
            TransactionalId="txn",
            TopicData=[{"Name": "_schemas", "PartitionData": [{"Index": 0, "Records": data}]}],
        )
        assert messages.found(messages.receive(c, "Produce", 12), "ErrorCode") == [0], "a schema in a transaction"
        if not commit:
            assert c.produce("txn", batch([tag(schema_id)]))[0] == NOT_ENOUGH_REPLICAS, "it does not count while that is open"
        assert messages.ask(c, "EndTxn", 5, Committed=commit, **known)["ErrorCode"] == 0, "the transaction ends"
        assert_becomes(
            lambda: c.produce("txn", batch([tag(schema_id)]))[0],
            0 if commit else INVALID_RECORD,
            "a committed schema counts, an aborted one does not",
            seconds=20,
        )


def test_order(node, c):
    """A strict topic holds the first batch of each schema. Batches with known schemas must not overtake it."""
    c.create_topic("order", configs={VALUES: "strict"})
    known = register(node, "order-value", avro()) + b"\2"
    sent = []
    for n in range(10):
        sent += [known, register(node, "order-value", avro(f"order {n}")) + b"\2", known, known]
        for data in [batch([value]) for value in sent[-4:]]:
            send(c, "order", data)
        assert [receive(c)["BaseOffset"] for _ in range(4)] == [*range(4 * n, 4 * n + 4)], "offsets"
    assert node.stop() == 0, "a clean stop"
    with await_services(node.start()).connect() as again:
        expect(again, "the first record after a start", "order", [known])


def test_a_cluster_without_a_registry(folder):
    """Node 1 leads the validated topic; node 2 has the only replica of the schemas."""
    voters = dict(zip((1, 2, 3), free_ports(3)))
    nodes = [Node(folder, n, voters, ["schema.validation.topic=schemas"]) for n in voters]
    for node in nodes:
        node.spawn()
    eventually(lambda: all(node.answers() and len(node.metadata()["brokers"]) == 3 for node in nodes), 60)
    c = nodes[0].connect(60)

    def create(name, broker, configs=()):
        topic = {
            "Name": name,
            "NumPartitions": -1,
            "ReplicationFactor": -1,
            "Configs": configs,
            "Assignments": [{"PartitionIndex": 0, "BrokerIds": [broker]}],
        }
        messages.ask(c, "CreateTopics", 5, Topics=[topic], TimeoutMs=30000)
        eventually(lambda: all(node.leaders(name) == {0: broker} for node in nodes), 30)

    def store(schema_id):
        key, value = stored_schema("t-value", schema_id)
        with nodes[1].connect() as two:
            assert_becomes(lambda: two.produce("schemas", batch([value.encode()], [key.encode()]))[0], 0, "a registration")

    def error(schema_id):
        return c.produce("t", batch([tag(schema_id)]))[0]

    create("t", 1, [{"Name": VALUES, "Value": "true"}])
    create("schemas", 2)
    for n in range(1, 6):
        expect(c, "the next id", "t", [tag(n)], "not registered")
        store(n)
        expect(c, "the same id just after its registration", "t", [tag(n)])
    nodes[1].kill()
    assert (error(1), error(6)) == (0, NOT_ENOUGH_REPLICAS), "without the topic, known ids pass and others can be retried"
    nodes[1].start()
    store(6)
    assert_becomes(lambda: (error(6), error(7)), (0, INVALID_RECORD), "the topic is back")
    messages.ask(c, "DeleteTopics", 4, TopicNames=["schemas"], TimeoutMs=30000)
    assert_becomes(lambda: any("schemas" in n.metadata()["topics"] for n in nodes), False, "all nodes know of the deletion")
    create("schemas", 2)
    store(7)
    assert_becomes(lambda: (error(6), error(7)), (INVALID_RECORD, 0), "a new topic replaces the table")
