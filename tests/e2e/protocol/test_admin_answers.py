#!/usr/bin/env python3
"""Answers that admin tools trip over when they are not Apache Kafka's: features, configurations, loggers, refusals. What is
expected was seen on Apache Kafka 4.3.1.

usage: admin_answers.py [--keep]
The program under test is build/release/millrace, or $MILLRACE_BIN.
"""

import json
import os
import pathlib
import re
import shutil
import struct
import sys
import tempfile
import time
import zipfile

from cluster import Node
from harness import (API_VERSIONS, DESCRIBE_CONFIGS, INCREMENTAL_ALTER_CONFIGS, Broker, Checks, Connection, Reader, array, batch,
                     eventually, free_ports, i8, i16, i32, i64, text)
from messages import ask, errors, tags, uvarint

DELETE_RECORDS, UPDATE_FEATURES, LIST_CONFIG_RESOURCES = 21, 57, 74
TOPIC, BROKER, LOGGER = 2, 4, 8
SET, DELETE, APPEND = range(3)
INVALID_REQUEST, INVALID_CONFIG, UNSUPPORTED_VERSION = 42, 40, 35
REBOOTSTRAP_REQUIRED = 129
ZOO = pathlib.Path(os.environ.get("ZOO_DIR", pathlib.Path(__file__).resolve().parents[2] / "build/zoo"))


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

def describe(c, kind, name, keys=None):
    """(error, {key: (value, read-only, source, sensitive)})"""
    wanted = i32(-1) if keys is None else array([text(k) for k in keys])
    r = c.request(DESCRIBE_CONFIGS, 1, array([i8(kind) + text(name) + wanted]) + i8(0))
    r.i32()

    def one():
        key, value, read_only, source, sensitive = r.text(), r.text(), r.i8(), r.i8(), r.i8()
        r.array(lambda: (r.text(), r.text(), r.i8()))
        return key, (value, read_only, source, sensitive)
    return r.array(lambda: (r.i16(), r.text(), r.i8(), r.text(), dict(r.array(one)))[0::4])[0]


def value(c, kind, name, key):
    return describe(c, kind, name, [key])[1].get(key, (None,))[0]


def alter(c, resources, validate=False):
    """`resources`: [(kind, name, [(key, operation, value)])]; the errors."""
    body = array([i8(kind) + text(name) + array([text(k) + i8(op) + text(v) for k, op, v in ops]) for kind, name, ops in resources])
    r = c.request(INCREMENTAL_ALTER_CONFIGS, 0, body + i8(validate))
    r.i32()
    return [e for e, *_ in r.array(lambda: (r.i16(), r.text(), r.i8(), r.text()))]


def alter_one(c, kind, name, key, v, op=SET):
    return alter(c, [(kind, name, [(key, op, v)])])[0]


def delete_records(c, topic, offset):
    r = c.request(DELETE_RECORDS, 0, array([text(topic) + array([i32(0) + i64(offset)])]) + i32(5000))
    r.i32()
    return r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i64(), r.i16()))))[0][1][0][1:]


# --- what is checked ---

def check_versions(checks, c):
    """Compares ApiVersions with the message definitions in Kafka's jar."""
    jar = ZOO / "java/tools/kafka-clients-4.3.1.jar"
    if not jar.parent.exists():
        print("# versions are not compared: run tests/zoo/run --install-only --only java-tools")
        return
    r = c.request(API_VERSIONS, 0)
    r.i16()
    served = dict(r.array(lambda: (r.i16(), (r.i16(), r.i16()))))
    with zipfile.ZipFile(jar) as archive:
        requests = [json.loads(re.sub(r"(?m)^\s*//.*", "", archive.read(n).decode())) for n in archive.namelist() if n.endswith("Request.json")]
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
    checks.equal("of the requests of Kafka 4.3.1, only those that no client may send are not offered", sorted(missing),
                 [f"{verb}ShareGroupState" for verb in ("Delete", "Initialize", "Read", "Write")])
    checks.equal("all are served in all their stable versions", behind, {})


def check_misrouted(checks, c):
    def error(cluster, node):
        named = bytes([len(cluster) + 1]) + cluster.encode() if cluster else b"\0"
        return flexible_request(c, API_VERSIONS, 5, b"\x04e2e\x02\x31" + named + i32(node) + b"\0", answer_header=False).i16()
    ours = value(c, BROKER, "1", "cluster.id")
    checks.equal("ApiVersions 5 for this node, or for any", [error(ours, 1), error(None, -1)], [0, 0])
    checks.equal("for another node or cluster", [error(ours, 2), error("other", 1)], [REBOOTSTRAP_REQUIRED] * 2)
    checks.equal("with only one of the two", [error(ours, -1), error(None, 1)], [INVALID_REQUEST] * 2)


def check_features(checks, c):
    eight = {"eligible.leader.replicas.version", "group.version", "kraft.version", "metadata.version", "share.version",
             "streams.version", "transaction.version", "millrace.version"}
    supported, epoch, finalized = features(c, 4)
    checks.that("eight features are known", set(supported) == eight, supported)
    checks.that("they have an epoch", epoch > 0, epoch)
    checks.equal("in force is what is served", finalized,
                 {"eligible.leader.replicas.version": 1, "kraft.version": 1, "metadata.version": 30, "group.version": 1,
                  "share.version": 1, "streams.version": 1, "transaction.version": 2, "millrace.version": 1})
    older = features(c, 3)[0]
    checks.that("version 3 has no range that begins at 0", older and all(least > 0 for least, _ in older.values()), older)
    checks.equal("a level that is in force may be set", update_feature(c, "metadata.version", 30), 0)
    checks.equal("one that is not served may not", update_feature(c, "transaction.version", 3), 95)
    checks.equal("nor may what is always on be switched off", update_feature(c, "eligible.leader.replicas.version", 0, 2), 95)


def check_descriptions(checks, c, broker):
    for kind, name in ((TOPIC, "t"), (BROKER, "1")):
        everything, none = describe(c, kind, name), describe(c, kind, name, [])
        checks.that("an empty list of keys asks for all", none == everything and len(none[1]) > 20, len(none[1]))
    mine = describe(c, BROKER, "1")[1]
    listener = f"PLAINTEXT://127.0.0.1:{broker.port}"
    for key, expected in (("node.id", "1"), ("broker.id", "1"), ("listeners", listener), ("advertised.listeners", listener),
                          ("log.dirs", str(broker.directory)), ("process.roles", "broker,controller")):
        checks.equal(f"{key} is shown as it is in force", mine[key][0], expected)
    checks.that("so is the id of the cluster", mine["cluster.id"][0], mine["cluster.id"])
    alter_one(c, TOPIC, "t", "preallocate", " TRUE")
    alter_one(c, TOPIC, "t", "min.cleanable.dirty.ratio", "0.50")
    checks.equal("a flag without its blanks and capitals", value(c, TOPIC, "t", "preallocate"), "true")
    checks.equal("a number as Java prints it", value(c, TOPIC, "t", "min.cleanable.dirty.ratio"), "0.5")
    # MirrorMaker copies what is neither read-only nor sensitive, and Kafka refuses a topic with a key that it does not know.
    for set_on_topic in (False, True):
        own = describe(c, TOPIC, "t", ["durability", "validation"])[1]
        checks.that("mirrors leave out what only Millrace knows", len(own) == 2 and all(e[1] == 1 for e in own.values()), own)
        if not set_on_topic:
            checks.equal("it can be set nevertheless", alter_one(c, TOPIC, "t", "durability", "replicated"), 0)


def check_scram(checks, c):
    def upsert(mechanism, length):
        return errors(ask(c, "AlterUserScramCredentials", 0, Upsertions=[
            dict(Name="u", Mechanism=mechanism, Iterations=4096, Salt=bytes(16), SaltedPassword=bytes(length))]))
    checks.equal("unlike in Kafka, a salted password must have the length of its hash",
                 [upsert(1, 32), upsert(2, 64), upsert(2, 32), upsert(1, 5)], [set(), set(), {93}, {93}])


def check_broker_settings(checks, c):
    for name in ("1", ""):
        who = f"broker {name!r}: "
        ops = [("acme.plugin.key", SET, "x"), ("num.io.threads", SET, "8"), ("log.cleaner.backoff.ms", SET, "14000")]
        checks.equal(who + "keys that nobody here knows do not spoil the others", alter(c, [(BROKER, name, ops)]), [0])
        found = describe(c, BROKER, name)[1]
        source = 2 if name else 3
        checks.equal(who + "the others are set", found["log.cleaner.backoff.ms"], ("14000", 0, source, 0))
        checks.equal(who + "a key of a plugin is kept, its value is hidden", found.get("acme.plugin.key"), (None, 1, source, 1))
        checks.equal(who + "one of Kafka's is kept, too", found.get("num.io.threads"), ("8", 0, source, 0))
        for key in ("num.partitions", "node.id", "transaction.max.timeout.ms"):
            checks.equal(who + f"{key} is a matter of files", alter_one(c, BROKER, name, key, "7"), INVALID_REQUEST)
        checks.equal(who + "a bad value", alter_one(c, BROKER, name, "log.cleaner.threads", "many"), INVALID_REQUEST)
        checks.equal(who + "a throttle", alter_one(c, BROKER, name, "leader.replication.throttled.rate", "1000000"), 0)
        checks.equal(who + "all is taken back",
                     alter(c, [(BROKER, name, [(k, DELETE, None) for k, *_ in ops + [("leader.replication.throttled.rate",)]])]), [0])
        checks.that(who + "and gone", not [e for e in describe(c, BROKER, name)[1].values() if e[2] in (2, 3)])


def check_connections(checks, c, broker):
    checks.equal("max.connections is changed while clients are there", alter_one(c, BROKER, "1", "max.connections", "1"), 0)
    held = []

    def refused():
        held.append(Connection(broker.port, 2))
        try:
            return held[-1].request(API_VERSIONS, 0).i16() != 0
        except (OSError, EOFError):
            return True
    checks.that("and counts at once", any(refused() for _ in range(66)))
    for h in held:
        h.socket.close()
    checks.equal("it is taken back", alter_one(c, BROKER, "1", "max.connections", None, DELETE), 0)
    checks.that("and all are served", eventually(broker.answers))


def check_lists(checks, c):
    for given, expected in (("compact,compact", "compact"), ("compact,delete,compact", "compact,delete"), (" delete , compact ", "delete,compact"),
                            (" ", "")):
        checks.equal(f"cleanup.policy={given!r}", (alter_one(c, TOPIC, "t", "cleanup.policy", given), value(c, TOPIC, "t", "cleanup.policy")),
                     (0, expected))
    for given in ("compact,,delete", "compact,", "Compact", "none"):
        checks.equal(f"cleanup.policy={given!r} is refused", alter_one(c, TOPIC, "t", "cleanup.policy", given), INVALID_CONFIG)
    checks.equal("twice in a new topic", c.create_topic("twice", 1, 1, {"cleanup.policy": "compact,compact"}), 0)
    key = "leader.replication.throttled.replicas"
    checks.equal("a replica that is throttled twice", (alter_one(c, TOPIC, "t", key, "0:1, 0:1"), value(c, TOPIC, "t", key)), (0, "0:1,0:1"))
    checks.equal("log.cleanup.policy twice", (alter_one(c, BROKER, "", "log.cleanup.policy", "delete,delete"),
                                              value(c, BROKER, "1", "log.cleanup.policy")), (0, "delete"))
    alter_one(c, BROKER, "", "log.cleanup.policy", None, DELETE)


def check_delete_records(checks, c):
    for policy, expected in (("", (2, 0)), ("delete", (2, 0)), ("compact,delete", (2, 0)), ("compact", (-1, 44))):
        topic = "deletes-" + (policy.replace(",", "-") or "nothing")
        c.create_topic(topic, 1, 1, {"cleanup.policy": policy})
        c.produce(topic, batch([b"a", b"b", b"c"], [b"1", b"2", b"3"]))
        checks.equal(f"DeleteRecords with cleanup.policy={policy!r}", delete_records(c, topic, 2), expected)


def check_loggers(checks, c, broker):
    def levels():
        return {k: e[0] for k, e in describe(c, LOGGER, "1")[1].items()}

    def roll(topic):
        c.create_topic(topic, 1, 1, {"segment.ms": "1"})
        for v in (b"a", b"b"):
            c.produce(topic, batch([v]))
            time.sleep(0.01)
        return f"{topic}-0: new segment at offset 1" in broker.log()
    checks.that("loggers are listed", levels().get("root") == "INFO" and levels().get("log") == "INFO", levels())
    checks.that("and found", ("1", LOGGER) in config_resources(c, [LOGGER]))
    checks.that("debug lines are not written", not roll("quiet"))
    checks.equal("a level is tried", alter(c, [(LOGGER, "1", [("log", SET, "DEBUG")])], validate=True), [0])
    checks.equal("which sets nothing", levels().get("log"), "INFO")
    checks.equal("a level is set", alter_one(c, LOGGER, "1", "log", "DEBUG"), 0)
    checks.equal("and shown", (levels().get("log"), levels().get("broker")), ("DEBUG", "INFO"))
    checks.that("debug lines are written", roll("loud"))
    checks.equal("it is taken back", alter_one(c, LOGGER, "1", "log", None, DELETE), 0)
    checks.equal("the root's counts again", levels().get("log"), "INFO")
    checks.that("debug lines are not written again", not roll("quiet-again"))
    for what, key, level, op, error in (
            ("a level that there is not", "log", "debug", SET, INVALID_CONFIG), ("a logger that there is not", "nobody", "INFO", SET, INVALID_CONFIG),
            ("the root without a level", "root", None, DELETE, INVALID_REQUEST), ("levels are no lists", "log", "INFO", APPEND, INVALID_REQUEST)):
        checks.equal(what, alter_one(c, LOGGER, "1", key, level, op), error)
    checks.equal("of one resource all or nothing", (alter(c, [(LOGGER, "1", [("log", SET, "DEBUG"), ("nobody", SET, "DEBUG")])]),
                                                    levels().get("log")), ([INVALID_CONFIG], "INFO"))
    checks.equal("another broker's are changed there", alter_one(c, LOGGER, "2", "log", "DEBUG"), INVALID_REQUEST)
    checks.equal("and described there", describe(c, LOGGER, "2")[0], INVALID_REQUEST)


def check_unserved(checks, c, broker):
    def ask(api, version, body=b""):
        try:
            with broker.connect(3) as d:
                return d.request(api, version, body)
        except EOFError:
            return None
    r = ask(22, 6, b"\0\0" + i32(1000) + i64(-1) + i16(-1) + b"\0\0\0")
    checks.equal("InitProducerId 6, which is not served, gets an answer", r and (r.take(5), r.i16())[1], UNSUPPORTED_VERSION)
    r = ask(17, 1, text("PLAIN"))
    checks.equal("SaslHandshake hears that there is no SASL", r and r.i16(), 34)
    for _ in range(20):  # which must not keep others out of the log
        ask(0, 2)
    for api, version, words in ((999, 0, "api key 999"), (3, 99, "Metadata v99"), (1, 3, "Fetch v3")):  # a flexible header ends with tags
        checks.that(f"api {api} v{version} ends the connection", ask(api, version, b"\0") is None)
        checks.that("and the log says why", eventually(lambda w=words: w in broker.log(), 2), broker.log()[-500:])


def check_compaction(checks, c):
    c.create_topic("compacted", 1, 1, {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "segment.ms": "200"})
    for v in (b"a", b"b", b"c"):
        c.produce("compacted", batch([v], [b"k"]))
    time.sleep(0.3)
    c.produce("compacted", batch([b"x"], [b"other"]))
    began = time.monotonic()

    def left():
        return [v for _, v in c.read_values("compacted")] == [b"c", b"x"]
    checks.that("a closed segment is compacted within seconds", eventually(left, 10, 0.2), time.monotonic() - began)


def run_one(checks, folder):
    with Broker(folder) as broker:
        broker.start()
        with broker.connect(20) as c:
            c.create_topic("t")
            for what, check in (("features", check_features), ("compaction", check_compaction), ("lists", check_lists),
                                ("versions", check_versions), ("misrouted connections", check_misrouted), ("SCRAM", check_scram),
                                ("delete records", check_delete_records), ("broker settings", check_broker_settings)):
                with checks.group(what):
                    check(checks, c)
            for what, check in (("descriptions", check_descriptions), ("loggers", check_loggers), ("unserved requests", check_unserved),
                                ("connections", check_connections)):
                with checks.group(what):
                    check(checks, c, broker)
        checks.equal("it stops", broker.stop(), 0)


def run_three(checks, folder):
    """Requests for the controller arrive at others, loggers belong to the node that is asked."""
    voters = dict(zip((1, 2, 3), free_ports(3)))
    nodes = {n: Node(folder, n, voters) for n in voters}
    try:
        for n in nodes.values():
            n.spawn()
        for n in nodes.values():
            checks.that(f"node {n.number} serves", eventually(lambda n=n: n.tries(lambda: n.get("/health")[0]) == 200, 30), n.log()[-800:])
        with checks.group("loggers of three brokers"):
            controller = nodes[1].metadata()["controller"]
            asked = next(n for n in nodes.values() if n.number != controller)
            with asked.connect(20) as c:
                mixed = [(BROKER, "", [("acme.key", SET, "x")]), (LOGGER, str(asked.number), [("group", SET, "ERROR")]),
                         (TOPIC, "nowhere", [("retention.ms", SET, "5")]), (LOGGER, str(controller), [("group", SET, "ERROR")])]
                checks.equal("beside the controller's configurations", alter(c, mixed), [0, 0, 3, INVALID_REQUEST])
                checks.equal("set where it was asked", value(c, LOGGER, str(asked.number), "group"), "ERROR")
                checks.equal("the same configuration", value(c, BROKER, "", "acme.key"), None)
                checks.that("is there", "acme.key" in describe(c, BROKER, "")[1])
                supported = features(c, 4)
                checks.equal("loggers alone", alter_one(c, LOGGER, str(asked.number), "group", None, DELETE), 0)
            with nodes[controller].connect(20) as c:
                checks.equal("and nowhere else", value(c, LOGGER, str(controller), "group"), "INFO")
                checks.equal("the same features everywhere", features(c, 4)[::2], supported[::2])
    finally:
        for n in nodes.values():
            if n.process is not None and n.process.poll() is None:
                n.kill()


def main():
    checks = Checks()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="admin-answers-"))
    run_one(checks, folder)
    run_three(checks, folder)
    if "--keep" in sys.argv or checks.failed:
        print(f"# kept {folder}")
    else:
        shutil.rmtree(folder)
    checks.finish()


if __name__ == "__main__":
    main()
