"""A record that was acknowledged is there for whoever asks next, whatever its acks.

After acks=1: the end of the log, look-ups by time, DeleteRecords; on one broker and with three replicas. acks=all without time
for other replicas.
"""

import time

from lib.harness import array, batch, eventually, i32, i64, poll_until, text

DELETE_RECORDS = 21
LATEST = -1
ROUNDS = 30
BEGAN_MS = int(time.time() * 1000)


def delete_records(c, topic, offset):
    """(error, low watermark)"""
    r = c.request(DELETE_RECORDS, 1, array([text(topic) + array([i32(0) + i64(offset)])]) + i32(10000))
    r.i32()
    return r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i64(), r.i16()))))[0][1][0][:0:-1]


def write_and_ask(c, topic):
    """One record, then at once what a client asks about it."""
    wrong = {"end": [], "by time": []}
    for n in range(ROUNDS):
        at = BEGAN_MS + n
        error, offset, _, _ = c.produce(topic, batch([b"%d" % n], timestamp=at), acks=1)
        if error or offset != n:
            wrong["end"].append(f"record {n}: error {error}, offset {offset}")
            break
        # One question for each record: the second would find what the first has waited for.
        what, timestamp, expected = [("end", LATEST, (0, -1, n + 1)), ("by time", at, (0, at, n))][n % 2]
        found = c.list_offset(topic, timestamp)
        if found != expected:
            wrong[what].append((found, expected))
    return wrong


def test_one_broker(broker):
    with broker.connect() as c:
        for name in ("ends", "deleted", "hasty"):
            assert c.create_topic(name) == 0, f"{name}: made"
        for what, found in write_and_ask(c, "ends").items():
            assert found == [], f"after acks=1: {what}"
        refused = []
        for n in range(1, ROUNDS + 1):
            c.produce("deleted", batch([b"x"]), acks=1)
            answer = delete_records(c, "deleted", n if n % 2 else -1)
            if answer != (0, n):
                refused.append((n, answer))
        assert refused == [], "after acks=1: records can be deleted"
        errors = [c.produce("hasty", batch([b"%d" % n]), timeout=0)[:2] for n in range(10)]
        assert errors == [(0, n) for n in range(10)], "acks=all with timeout_ms=0 stores records, once"


def test_three_replicas(cluster):
    node = cluster.nodes[1]
    assert eventually(
        lambda: (
            all(n.healthy() for n in cluster.nodes.values()) and len(node.tries(lambda: node.metadata([])["brokers"]) or []) == 3
        ),
        30,
        0.1,
    ), "three brokers serve"
    assert node.create("ends", 1, 3) == 0, "a topic with three replicas"
    leader = poll_until(lambda: cluster.nodes.get(node.leaders("ends").get(0)))
    with leader.connect() as c:
        for what, found in write_and_ask(c, "ends").items():
            assert found == [], f"three replicas, after acks=1: {what}"
