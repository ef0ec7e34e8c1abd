"""Answers that admin tools trip over when they are not Apache Kafka's: features, configurations, loggers, refusals. What is
expected was seen on Apache Kafka 4.3.1.
"""

import json
import re
import struct
import time
import zipfile

import pytest

from lib.clusters.nodes import Node
from lib.harness import (
    API_VERSIONS,
    INCREMENTAL_ALTER_CONFIGS,
    Connection,
    Reader,
    array,
    batch,
    eventually,
    free_ports,
    i8,
    i16,
    i32,
    i64,
    poll_until,
    text,
)
from lib.peers.apache_kafka import JARS
from lib.protocol.configs import BROKER, LOGGER, TOPIC, describe, value
from lib.protocol.messages import ask, errors, tags, uvarint

DELETE_RECORDS, UPDATE_FEATURES, LIST_CONFIG_RESOURCES = 21, 57, 74
SET, DELETE, APPEND = range(3)
INVALID_REQUEST, INVALID_CONFIG, UNSUPPORTED_VERSION = 42, 40, 35
REBOOTSTRAP_REQUIRED = 129


# --- flexible versions, which the harness does without ---


def compact_text(r):
    size = uvarint(r) - 1
    return None if size < 0 else r.take(size).decode()


def flexible_request(c, api, version, body, answer_header=True):
    c.correlation += 1
    frame = i16(api) + i16(version) + i32(c.correlation) + text("e2e") + b"\0" + body
    c.socket.sendall(i32(len(frame)) + frame)
    _, r = c.receive()
    if answer_header:
        tags(r)
    return r


def features(c, version):
    """(supported {name: (least, most)}, epoch, finalized {name: level}); of version 3 or 4."""
    r = flexible_request(c, API_VERSIONS, version, b"\x04e2e\x02\x31\0", answer_header=False)
    assert r.i16() == 0
    for _ in range(uvarint(r) - 1):
        r.take(6)
        tags(r)
    r.i32()
    found = tags(r)

    def ranges(data):
        q = Reader(data)
        out = {}
        for _ in range(uvarint(q) - 1):
            name = compact_text(q)
            out[name] = (q.i16(), q.i16())
            tags(q)
        return out

    epoch = struct.unpack(">q", found[1])[0] if 1 in found else -1
    return ranges(found.get(0, b"\x01")), epoch, {n: most for n, (most, _) in ranges(found.get(2, b"\x01")).items()}


def update_feature(c, name, level, kind=1):
    body = i32(5000) + b"\x02" + bytes([len(name) + 1]) + name.encode() + i16(level) + i8(kind) + b"\0" + i8(0) + b"\0"
    r = flexible_request(c, UPDATE_FEATURES, 2, body)
    r.i32()
    return r.i16()


def config_resources(c, kinds):
    r = flexible_request(c, LIST_CONFIG_RESOURCES, 1, bytes([len(kinds) + 1]) + b"".join(i8(k) for k in kinds) + b"\0")
    r.i32()
    assert r.i16() == 0
    return [(compact_text(r), r.i8(), tags(r))[:2] for _ in range(uvarint(r) - 1)]


# --- configurations ---


def alter(c, resources, validate=False):
    """`resources`: [(kind, name, [(key, operation, value)])]; the errors."""
    body = array(
        [i8(kind) + text(name) + array([text(k) + i8(op) + text(v) for k, op, v in ops]) for kind, name, ops in resources]
    )
    r = c.request(INCREMENTAL_ALTER_CONFIGS, 0, body + i8(validate))
    r.i32()
    return [e for e, *_ in r.array(lambda: (r.i16(), r.text(), r.i8(), r.text()))]


def alter_one(c, kind, name, key, v, op=SET):
    return alter(c, [(kind, name, [(key, op, v)])])[0]


def delete_records(c, topic, offset):
    r = c.request(DELETE_RECORDS, 0, array([text(topic) + array([i32(0) + i64(offset)])]) + i32(5000))
    r.i32()
    return r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i64(), r.i16()))))[0][1][0][1:]


@pytest.fixture
def c(broker):
    with broker.connect(20) as connection:
        connection.create_topic("t")
        yield connection


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
def test_versions(c):
    """Compares ApiVersions with the message definitions in Kafka's jar."""
    jar = next(JARS.glob("kafka-clients-*.jar"))
    r = c.request(API_VERSIONS, 0)
    r.i16()
    served = dict(r.array(lambda: (r.i16(), (r.i16(), r.i16()))))
    with zipfile.ZipFile(jar) as archive:
        requests = [
            json.loads(re.sub(r"(?m)^\s*//.*", "", archive.read(n).decode()))
            for n in archive.namelist()
            if n.endswith("Request.json")
        ]
    missing, behind = set(), {}
    for request in requests:
        if "broker" not in request.get("listeners", []) or request["validVersions"] == "none":
            continue
        name, ours = request["name"].removesuffix("Request"), served.get(request["apiKey"])
        versions = [int(v) for v in request["validVersions"].split("-")]
        if ours is None:
            missing.add(name)
        elif ours[0] > versions[0] or ours[1] < versions[-1] - request.get("latestVersionUnstable", False):
            behind[name] = ours
    assert sorted(missing) == [f"{verb}ShareGroupState" for verb in ("Delete", "Initialize", "Read", "Write")], (
        "of the requests of Kafka 4.4.0, only those that no client may send are not offered"
    )
    assert behind == {}, "all are served in all their stable versions"


def test_misrouted(c):
    def error(cluster, node):
        named = bytes([len(cluster) + 1]) + cluster.encode() if cluster else b"\0"
        return flexible_request(c, API_VERSIONS, 5, b"\x04e2e\x02\x31" + named + i32(node) + b"\0", answer_header=False).i16()

    ours = value(c, BROKER, "1", "cluster.id")
    assert [error(ours, 1), error(None, -1)] == [0, 0], "ApiVersions 5 for this node, or for any"
    assert [error(ours, 2), error("other", 1)] == [REBOOTSTRAP_REQUIRED] * 2, "for another node or cluster"
    assert [error(ours, -1), error(None, 1)] == [INVALID_REQUEST] * 2, "with only one of the two"


def test_features(c):
    eight = {
        "eligible.leader.replicas.version",
        "group.version",
        "kraft.version",
        "metadata.version",
        "share.version",
        "streams.version",
        "transaction.version",
        "millrace.version",
    }
    supported, epoch, finalized = features(c, 4)
    assert set(supported) == eight, f"eight features are known: {supported}"
    assert epoch > 0, "they have an epoch"
    assert finalized == (
        {
            "eligible.leader.replicas.version": 1,
            "kraft.version": 1,
            "metadata.version": 30,
            "group.version": 1,
            "share.version": 1,
            "streams.version": 1,
            "transaction.version": 2,
            "millrace.version": 3,
        }
    ), "in force is what is served"
    older = features(c, 3)[0]
    assert older and all(least > 0 for least, _ in older.values()), "version 3 has no range that begins at 0"
    assert update_feature(c, "metadata.version", 30) == 0, "a level that is in force may be set"
    assert update_feature(c, "transaction.version", 3) == 95, "one that is not served may not"
    assert update_feature(c, "eligible.leader.replicas.version", 0, 2) == 95, "nor may what is always on be switched off"


def test_descriptions(c, broker):
    for kind, name in ((TOPIC, "t"), (BROKER, "1")):
        everything, none = describe(c, kind, name), describe(c, kind, name, [])
        assert none == everything and len(none[1]) > 20, f"an empty list of keys asks for all: {len(none[1])}"
    mine = describe(c, BROKER, "1")[1]
    listener = f"PLAINTEXT://127.0.0.1:{broker.port}"
    for key, expected in (
        ("node.id", "1"),
        ("broker.id", "1"),
        ("listeners", listener),
        ("advertised.listeners", listener),
        ("log.dirs", str(broker.directory)),
        ("process.roles", "broker,controller"),
    ):
        assert mine[key][0] == expected, f"{key} is shown as it is in force"
    assert mine["cluster.id"][0], f"so is the id of the cluster: {mine['cluster.id']}"
    alter_one(c, TOPIC, "t", "preallocate", " TRUE")
    alter_one(c, TOPIC, "t", "min.cleanable.dirty.ratio", "0.50")
    assert value(c, TOPIC, "t", "preallocate") == "true", "a flag without its blanks and capitals"
    assert value(c, TOPIC, "t", "min.cleanable.dirty.ratio") == "0.5", "a number as Java prints it"
    # MirrorMaker copies what is neither read-only nor sensitive, and Kafka refuses a topic with a key that it does not know.
    for set_on_topic in (False, True):
        own = describe(c, TOPIC, "t", ["durability", "validation"])[1]
        assert len(own) == 2 and all(e[1] == 1 for e in own.values()), "mirrors leave out what only Millrace knows"
        if not set_on_topic:
            assert alter_one(c, TOPIC, "t", "durability", "replicated") == 0, "it can be set nevertheless"


def test_scram(c):
    def upsert(mechanism, length):
        return errors(
            ask(
                c,
                "AlterUserScramCredentials",
                0,
                Upsertions=[dict(Name="u", Mechanism=mechanism, Iterations=4096, Salt=bytes(16), SaltedPassword=bytes(length))],
            )
        )

    assert [upsert(1, 32), upsert(2, 64), upsert(2, 32), upsert(1, 5)] == [set(), set(), {93}, {93}], (
        "unlike in Kafka, a salted password must have the length of its hash"
    )


def test_broker_settings(c):
    for name in ("1", ""):
        who = f"broker {name!r}: "
        ops = [("acme.plugin.key", SET, "x"), ("num.io.threads", SET, "8"), ("log.cleaner.backoff.ms", SET, "14000")]
        assert alter(c, [(BROKER, name, ops)]) == [0], who + "keys that nobody here knows do not spoil the others"
        found = describe(c, BROKER, name)[1]
        source = 2 if name else 3
        assert found["log.cleaner.backoff.ms"] == ("14000", 0, source, 0), who + "the others are set"
        assert found.get("acme.plugin.key") == (None, 1, source, 1), who + "a key of a plugin is kept, its value is hidden"
        assert found.get("num.io.threads") == ("8", 0, source, 0), who + "one of Kafka's is kept, too"
        for key in ("num.partitions", "node.id", "transaction.max.timeout.ms"):
            assert alter_one(c, BROKER, name, key, "7") == INVALID_REQUEST, who + f"{key} is a matter of files"
        assert alter_one(c, BROKER, name, "log.cleaner.threads", "many") == INVALID_REQUEST, who + "a bad value"
        assert alter_one(c, BROKER, name, "leader.replication.throttled.rate", "1000000") == 0, who + "a throttle"
        assert alter(c, [(BROKER, name, [(k, DELETE, None) for k, *_ in ops + [("leader.replication.throttled.rate",)]])]) == [
            0
        ], who + "all is taken back"
        assert not [e for e in describe(c, BROKER, name)[1].values() if e[2] in (2, 3)], who + "and gone"


def test_connections(c, broker):
    assert alter_one(c, BROKER, "1", "max.connections", "1") == 0, "max.connections is changed while clients are there"
    held = []

    def refused():
        held.append(Connection(broker.port, 2))
        try:
            return held[-1].request(API_VERSIONS, 0).i16() != 0
        except OSError, EOFError:
            return True

    assert any(refused() for _ in range(66)), "and counts at once"
    for h in held:
        h.socket.close()
    assert alter_one(c, BROKER, "1", "max.connections", None, DELETE) == 0, "it is taken back"
    assert eventually(broker.answers), "and all are served"


def test_lists(c):
    for given, expected in (
        ("compact,compact", "compact"),
        ("compact,delete,compact", "compact,delete"),
        (" delete , compact ", "delete,compact"),
        (" ", ""),
    ):
        assert (alter_one(c, TOPIC, "t", "cleanup.policy", given), value(c, TOPIC, "t", "cleanup.policy")) == (0, expected), (
            f"cleanup.policy={given!r}"
        )
    for given in ("compact,,delete", "compact,", "Compact", "none"):
        assert alter_one(c, TOPIC, "t", "cleanup.policy", given) == INVALID_CONFIG, f"cleanup.policy={given!r} is refused"
    assert c.create_topic("twice", 1, 1, {"cleanup.policy": "compact,compact"}) == 0, "twice in a new topic"
    key = "leader.replication.throttled.replicas"
    assert (alter_one(c, TOPIC, "t", key, "0:1, 0:1"), value(c, TOPIC, "t", key)) == (0, "0:1,0:1"), (
        "a replica that is throttled twice"
    )
    assert (alter_one(c, BROKER, "", "log.cleanup.policy", "delete,delete"), value(c, BROKER, "1", "log.cleanup.policy")) == (
        0,
        "delete",
    ), "log.cleanup.policy twice"
    alter_one(c, BROKER, "", "log.cleanup.policy", None, DELETE)


def test_delete_records(c):
    for policy, expected in (("", (2, 0)), ("delete", (2, 0)), ("compact,delete", (2, 0)), ("compact", (-1, 44))):
        topic = "deletes-" + (policy.replace(",", "-") or "nothing")
        c.create_topic(topic, 1, 1, {"cleanup.policy": policy})
        c.produce(topic, batch([b"a", b"b", b"c"], [b"1", b"2", b"3"]))
        assert delete_records(c, topic, 2) == expected, f"DeleteRecords with cleanup.policy={policy!r}"


def test_loggers(c, broker):
    def levels():
        return {k: e[0] for k, e in describe(c, LOGGER, "1")[1].items()}

    def roll(topic):
        c.create_topic(topic, 1, 1, {"segment.ms": "1"})
        for v in (b"a", b"b"):
            c.produce(topic, batch([v]))
            time.sleep(0.01)
        return f"{topic}-0: new segment at offset 1" in broker.log()

    assert levels().get("root") == "INFO" and levels().get("log") == "INFO", f"loggers are listed: {levels()}"
    assert ("1", LOGGER) in config_resources(c, [LOGGER]), "and found"
    assert not roll("quiet"), "debug lines are not written"
    assert alter(c, [(LOGGER, "1", [("log", SET, "DEBUG")])], validate=True) == [0], "a level is tried"
    assert levels().get("log") == "INFO", "which sets nothing"
    assert alter_one(c, LOGGER, "1", "log", "DEBUG") == 0, "a level is set"
    assert (levels().get("log"), levels().get("broker")) == ("DEBUG", "INFO"), "and shown"
    assert roll("loud"), "debug lines are written"
    assert alter_one(c, LOGGER, "1", "log", None, DELETE) == 0, "it is taken back"
    assert levels().get("log") == "INFO", "the root's counts again"
    assert not roll("quiet-again"), "debug lines are not written again"
    for what, key, level, op, error in (
        ("a level that there is not", "log", "debug", SET, INVALID_CONFIG),
        ("a logger that there is not", "nobody", "INFO", SET, INVALID_CONFIG),
        ("the root without a level", "root", None, DELETE, INVALID_REQUEST),
        ("levels are no lists", "log", "INFO", APPEND, INVALID_REQUEST),
    ):
        assert alter_one(c, LOGGER, "1", key, level, op) == error, what
    assert (alter(c, [(LOGGER, "1", [("log", SET, "DEBUG"), ("nobody", SET, "DEBUG")])]), levels().get("log")) == (
        [INVALID_CONFIG],
        "INFO",
    ), "of one resource all or nothing"
    assert alter_one(c, LOGGER, "2", "log", "DEBUG") == INVALID_REQUEST, "another broker's are changed there"
    assert describe(c, LOGGER, "2")[0] == INVALID_REQUEST, "and described there"


def test_unserved(c, broker):
    def ask(api, version, body=b""):
        try:
            with broker.connect(3) as d:
                return d.request(api, version, body)
        except EOFError:
            return None

    r = ask(22, 6, b"\0\0" + i32(1000) + i64(-1) + i16(-1) + b"\0\0\0")
    assert (r and (r.take(5), r.i16())[1]) == UNSUPPORTED_VERSION, "InitProducerId 6, which is not served, gets an answer"
    r = ask(17, 1, text("PLAIN"))
    assert (r and r.i16()) == 34, "SaslHandshake hears that there is no SASL"
    for _ in range(20):  # which must not keep others out of the log
        ask(0, 2)
    for api, version, words in (
        (999, 0, "api key 999"),
        (3, 99, "Metadata v99"),
        (1, 3, "Fetch v3"),
    ):  # a flexible header ends with tags
        assert ask(api, version, b"\0") is None, f"api {api} v{version} ends the connection"
        assert eventually(lambda w=words: w in broker.log(), 2), "and the log says why"


def test_compaction(c):
    c.create_topic("compacted", 1, 1, {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "segment.ms": "200"})
    for v in (b"a", b"b", b"c"):
        c.produce("compacted", batch([v], [b"k"]))
    time.sleep(0.3)
    c.produce("compacted", batch([b"x"], [b"other"]))
    began = time.monotonic()

    def left():
        return [v for _, v in c.read_values("compacted")] == [b"c", b"x"]

    assert poll_until(left, 10, 0.2), f"a closed segment is compacted within seconds: {time.monotonic() - began}"


def test_loggers_and_features_of_three_brokers(folder):
    """Requests for the controller arrive at others, loggers belong to the node that is asked."""
    voters = dict(zip((1, 2, 3), free_ports(3)))
    nodes = {n: Node(folder, n, voters) for n in voters}
    for n in nodes.values():
        n.spawn()
    for n in nodes.values():
        assert poll_until(lambda n=n: n.tries(lambda: n.get("/health")[0]) == 200, 30), f"node {n.number} serves"

    # Loggers of three brokers.
    controller = nodes[1].metadata()["controller"]
    asked = next(n for n in nodes.values() if n.number != controller)
    with asked.connect(20) as c:
        mixed = [
            (BROKER, "", [("acme.key", SET, "x")]),
            (LOGGER, str(asked.number), [("group", SET, "ERROR")]),
            (TOPIC, "nowhere", [("retention.ms", SET, "5")]),
            (LOGGER, str(controller), [("group", SET, "ERROR")]),
        ]
        assert alter(c, mixed) == [0, 0, 3, INVALID_REQUEST], "beside the controller's configurations"
        assert value(c, LOGGER, str(asked.number), "group") == "ERROR", "set where it was asked"
        assert value(c, BROKER, "", "acme.key") is None, "the same configuration"
        assert "acme.key" in describe(c, BROKER, "")[1], "is there"
        supported = features(c, 4)
        assert alter_one(c, LOGGER, str(asked.number), "group", None, DELETE) == 0, "loggers alone"
    with nodes[controller].connect(20) as c:
        assert value(c, LOGGER, str(controller), "group") == "INFO", "and nowhere else"
        assert features(c, 4)[::2] == supported[::2], "the same features everywhere"
