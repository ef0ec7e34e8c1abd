"""Transactions by raw requests, in both versions of the protocol: the answers of Apache Kafka 4.3.1 on one broker, the cases in
which Millrace differs on purpose (docs/guides/transactions.md), and the loss of a coordinator among three brokers.
"""

import select
import shutil
import struct
import time

import pytest

from lib.clusters.site import offline
from lib.harness import (
    FETCH,
    FIND_COORDINATOR,
    INIT_PRODUCER_ID,
    LIST_OFFSETS,
    METADATA,
    OFFSET_FETCH,
    PRODUCE,
    TRANSACTIONAL,
    array,
    batch,
    batches_of,
    eventually,
    i8,
    i16,
    i32,
    i64,
    poll_until,
    text,
    values_of,
)
from lib.protocol.flexible import NO_TAGS, Asker, compact, compact_array, uvarint
from lib.protocol.messages import ask, errors, receive, send

ADD_PARTITIONS, ADD_OFFSETS, END_TXN, WRITE_MARKERS, TXN_OFFSET_COMMIT = range(24, 29)
DESCRIBE_TRANSACTIONS, LIST_TRANSACTIONS = 65, 66
CONTROL = 0x20

pytestmark = pytest.mark.settings("group.initial.rebalance.delay.ms=0")


def structs(*items):
    return compact_array([item + NO_TAGS for item in items])


def first_partitions(*topics):
    return structs(*(compact(t) + compact_array([i32(0)]) for t in topics))


def partition_errors(r):
    return [
        error for _, partitions in r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i16())))) for _, error in partitions
    ]


class Client(Asker):
    def ask(self, api, version, body):
        """For flexible responses that begin with the throttle time."""
        r = self.flexible(api, version, body + NO_TAGS)
        r.i32()
        return r

    def coordinator(self, key, kind=1):
        r = self.ask(FIND_COORDINATOR, 6, i8(kind) + compact_array([compact(key)]))
        _, node, _, _, error, _ = r.array(lambda: (r.text(), r.i32(), r.text(), r.i32(), r.i16(), r.text()))[0]
        return error, node

    def topic_id(self, topic):
        r = self.ask(METADATA, 12, structs(bytes(16) + compact(topic)) + i8(0) + i8(0))
        r.array(lambda: (r.i32(), r.text(), r.i32(), r.text())), r.text(), r.i32(), r.uvarint(), r.i16(), r.text()
        return r.take(16)

    def offset(self, topic, timestamp=-1, committed=True, partition=0):
        one = structs(i32(partition) + i32(-1) + i64(timestamp))
        r = self.ask(LIST_OFFSETS, 11, i32(-1) + i8(committed) + structs(compact(topic) + one) + i32(1000))
        _, error, _, offset, _ = r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i16(), r.i64(), r.i64(), r.i32()))))[0][
            1
        ][0]
        return f"error {error}" if error else offset

    def committed(self, topic, partition=0):
        """What a read_committed consumer gets, as soon as no transaction is open."""

        def stable():
            end = self.offset(topic, partition=partition)
            return isinstance(end, int) and end == self.offset(topic, committed=False, partition=partition)

        if not poll_until(stable, 20):
            return "a transaction stays open"
        r = self.request(
            FETCH,
            4,
            i32(-1)
            + i32(0)
            + i32(0)
            + i32(1 << 20)
            + i8(1)
            + array([text(topic) + array([i32(partition) + i64(0) + i32(1 << 20)])]),
        )
        r.i32(), r.i32(), r.text(), r.i32(), r.i32(), r.i16(), r.i64(), r.i64()
        aborted, skipping, values = r.array(lambda: (r.i64(), r.i64())), set(), []
        for b in batches_of(r.blob()):
            skipping |= {producer for producer, first in aborted if first == b["base"]}
            if b["attributes"] & CONTROL:
                skipping.discard(b["producer"])
            elif b["producer"] not in skipping:
                values += values_of(b)
        return b"".join(values).decode()

    def epochs(self, topic):
        return [b["producer_epoch"] for b in batches_of(self.fetch(topic, 0)["records"])]

    def group_offset(self, group, topic, stable=True):
        """(error, offset)"""
        r = self.ask(OFFSET_FETCH, 7, compact(group) + first_partitions(topic) + i8(stable))
        found = r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i64(), r.i32(), r.text(), r.i16()))))
        error = r.i16()
        return (error, -1) if error else (found[0][1][0][4], found[0][1][0][1])

    def listed(self, states=(), producers=(), duration=-1, pattern=None):
        """(error, unknown states, ids)"""
        r = self.ask(
            LIST_TRANSACTIONS,
            2,
            compact_array([compact(s) for s in states])
            + compact_array([i64(p) for p in producers])
            + i64(duration)
            + compact(pattern),
        )
        return (
            r.i16(),
            [r.text() for _ in range(r.uvarint() - 1)],
            sorted(t[0] for t in r.array(lambda: (r.text(), r.i64(), r.text()))),
        )


class Producer:
    """The transactional id `name`. It writes to the topic and the group of the same name. Methods return the error code."""

    def __init__(self, c, name, timeout=60000):
        self.c, self.name, self.sequences = c, name, {}
        if name:
            c.create_topic(name)

        def init():
            r = c.ask(INIT_PRODUCER_ID, 5, compact(name) + i32(timeout) + i64(-1) + i16(-1))
            return r.i16(), r.i64(), r.i16()

        self.error, self.id, self.epoch = c.once_loaded(init)

    def identity(self):
        return i64(self.id) + i16(self.epoch)

    def produce_body(self, letters, topic, partition=0):
        sequence = self.sequences.get(partition, 0)
        self.sequences[partition] = sequence + len(letters)
        data = batch([v.encode() for v in letters], attributes=TRANSACTIONAL, producer=(self.id, self.epoch, sequence))
        return (
            compact(self.name)
            + i16(-1)
            + i32(10000)
            + structs(topic + structs(i32(partition) + uvarint(len(data) + 1) + data))
            + NO_TAGS
        )

    def send(self, letters, version=13, partition=0, leader=None):
        """One record for each letter."""
        topic = self.c.topic_id(self.name) if version >= 13 else compact(self.name)
        r = (leader or self.c).flexible(PRODUCE, version, self.produce_body(letters, topic, partition))
        r.uvarint(), r.take(len(topic)), r.uvarint(), r.i32()
        error = r.i16()
        if error:
            self.sequences[partition] -= len(letters)
        return error

    def add(self, *more):
        return partition_errors(
            self.c.ask(ADD_PARTITIONS, 3, compact(self.name) + self.identity() + first_partitions(self.name, *more))
        )

    def add_offsets(self):
        return self.c.ask(ADD_OFFSETS, 3, compact(self.name) + self.identity() + compact(self.name)).i16()

    def commit_offset(self, offset, version=5, generation=-1, member=""):
        body = (
            compact(self.name) * 2
            + self.identity()
            + i32(generation)
            + compact(member)
            + compact(None)
            + structs(compact(self.name) + structs(i32(0) + i64(offset) + i32(-1) + compact("")))
        )
        return self.c.once_loaded(lambda: partition_errors(self.c.ask(TXN_OFFSET_COMMIT, version, body))[0])

    def end(self, commit=True, version=5):
        if version < 3:
            return struct.unpack(">ih", self.c.request(END_TXN, version, text(self.name) + self.identity() + i8(commit)).take(6))[
                1
            ]
        r = self.c.ask(END_TXN, version, compact(self.name) + self.identity() + i8(commit))
        error = r.i16()
        if version >= 5 and not error:
            self.id, self.epoch, self.sequences = r.i64(), r.i16(), {}
        return error

    def describe(self):
        """(state, whether it has a start time, partitions)"""
        r = self.c.ask(DESCRIBE_TRANSACTIONS, 0, compact_array([compact(self.name)]))
        t = r.array(
            lambda: (r.i16(), r.text(), r.text(), r.i32(), r.i64(), r.i64(), r.i16(), r.array(lambda: (r.text(), r.numbers())))
        )[0]
        return t[2], t[4] > 0, t[7]

    def marker(self, commit=False, leader=None):
        """What an operator's tool sends."""
        body = structs(self.identity() + i8(commit) + first_partitions(self.name) + i32(-1)) + NO_TAGS
        r = (leader or self.c).flexible(WRITE_MARKERS, 1, body)
        return r.array(lambda: (r.i64(), partition_errors(r)))[0][1][0]


@pytest.fixture
def c(broker):
    with Client(broker.port) as client:
        found = [client.once_loaded(lambda k=k: client.coordinator(f"g:{'A' * 22}:0", k))[0] for k in range(4)]
        assert found == [0, 0, 0, 42], "one broker with default settings has all three types of coordinators"
        yield client


def test_version_2(c):
    p = Producer(c, "two")
    assert [(p.send(v), p.end(v != "b")) for v in "abc"] == [(0, 0)] * 3, "three transactions"
    assert c.committed("two") == "ac", "the aborted one is not read"
    assert c.epochs("two") == [0, 1, 1, 2, 2, 3], "each marker has the next epoch"
    for v in "defgh":
        c.send(PRODUCE, 12, NO_TAGS + p.produce_body(v, compact("two")))
    for _ in "defgh":
        c.receive()
    assert (p.end(), c.committed("two")) == (0, "acdefgh"), "batches in flight keep their order"
    p = Producer(c, "gap")
    p.sequences[0] = 5
    assert (p.send("a"), p.end()) == (45, 0), "a first batch with sequence 5 is refused, and the commit works"
    p = Producer(c, "deleted")
    assert (p.send("a"), c.delete_topic("deleted"), p.send("b"), p.end()) == (0, 0, 100, 0), "a topic is deleted in a transaction"
    assert eventually(lambda: p.describe()[0] == "CompleteCommit"), "which completes"


def test_version_1(c):
    p = Producer(c, "one")
    assert p.add("missing") == [55, 3], "one unknown topic: nothing is added"
    assert [p.send("x", v) for v in (10, 11)] == [48, 120], "Produce without AddPartitionsToTxn"
    assert [(p.add(), p.send(v, 9), p.end(version=e)) for v, e in (("a", 1), ("b", 4))] == [([0], 0, 0)] * 2, "two transactions"
    assert (c.committed("one"), c.epochs("one")) == ("ab", [0] * 4), "the epoch stays"
    assert p.send("x", 10) == 48, "a late batch opens no transaction"

    def add(version, topic):
        return errors(
            ask(
                c,
                "AddPartitionsToTxn",
                version,
                Transactions=[
                    dict(
                        TransactionalId=p.name, ProducerId=p.id, ProducerEpoch=p.epoch, Topics=[dict(Name=topic, Partitions=[0])]
                    )
                ],
            )
        )

    assert [(add(v, "one"), p.send("c", 9), p.end(v == 5, 4)) for v in (4, 5)] == [(set(), 0, 0)] * 2, (
        "a client may use AddPartitionsToTxn 4 and 5"
    )
    assert c.committed("one") == "abc", "and its transactions count"
    for topic in "__transaction_state", "__share_group_state", "__consumer_offsets":
        assert (p.add(topic), add(5, topic)) == ([55, 29], {29}), f"{topic} cannot be added"


def test_fencing(c):
    assert [Producer(c, n, t).error for n, t in (("w", 900001), ("w", 0), ("", 1))] == [50, 50, 42], "wrong timeouts and ids"
    old = Producer(c, "fenced")
    old.send("a")
    new = poll_until(lambda: (p := Producer(c, "fenced")).error == 0 and p)
    assert (new.id, new.epoch, c.epochs("fenced")) == (old.id, 2, [0, 1]), "the second producer"
    assert (old.send("b"), old.commit_offset(1), old.add(), old.end(), old.end(False), old.end(version=1)) == (
        47,
        47,
        [90],
        90,
        90,
        47,
    ), "the first is fenced"
    p = Producer(c, "slow", 200)
    p.send("a")
    assert eventually(lambda: p.describe() == ("CompleteAbort", False, [])), "a timeout aborts"
    assert [p.end(version=v) for v in (1, 4, 5)] + [p.end(False)] == [47, 90, 48, 0], "no commit succeeds then, but an abort does"


def test_ends_and_lists(c):
    Producer(c, "one"), Producer(c, "two")  # for the lists
    p = Producer(c, "ends")
    c.produce("ends", batch([b"x"] * 10, timestamp=1000))
    p.send("abcde")
    assert [c.offset("ends", committed=False)] + [c.offset("ends", t) for t in (-1, -3, -4, -5, -6, -7)] == [
        15,
        10,
        -1,
        0,
        -1,
        -1,
        "error 35",
    ], "ListOffsets with an open transaction"
    assert p.describe() == ("Ongoing", True, [("ends", [0])]), "it is described"
    assert c.listed(["Ongoing", "Odd"]) == (0, ["Odd"], ["ends"]), "and listed by state"
    assert (c.listed(producers=[p.id])[2], c.listed(pattern="one|tw.")[2]) == (["ends"], ["one", "two"]), (
        "by producer, by pattern"
    )
    assert eventually(lambda: c.listed(duration=0)[2] == ["ends"]), "by duration, without finished ones"
    assert c.listed(pattern="[")[0] == 128, "a wrong pattern"
    assert (p.marker(), p.marker(True)) == (51, 31), "an operator can neither abort nor commit a part of it"
    assert (p.end(), c.committed("ends")[10:]) == (0, "abcde"), "so it commits whole"
    assert c.offset("ends", -3) == 10, "the greatest timestamp is not the marker's"


def test_offsets(c):
    p = Producer(c, "offsets")
    assert [p.commit_offset(1, v) for v in (3, 4)] == [48, 120], "TxnOffsetCommit without AddOffsetsToTxn"
    assert (p.add_offsets(), p.commit_offset(1, 3), p.end(version=3)) == (0, 0, 0), "with it"
    p = Producer(c, "offsets")  # a change to version 2 needs a new epoch
    assert p.commit_offset(2) == 0, "version 5 needs none"
    assert [c.group_offset("offsets", "offsets", s) for s in (True, False)] == [(88, -1), (0, 1)], "pending offsets"
    r = c.request(11, 0, text("offsets") + i32(30000) + text("") + text("any") + array([text("p") + i32(0)]))  # JoinGroup
    _, generation, _, _, member = r.i16(), r.i32(), r.text(), r.text(), r.text()
    assert [p.commit_offset(3), p.commit_offset(3, 5, generation - 1, member), p.commit_offset(3, 5, generation, "x")] == [
        0,
        22,
        25,
    ], "a live group takes them without a member, but checks one that is named"
    p.end(False)
    assert eventually(lambda: c.group_offset("offsets", "offsets") == (0, 1)), "an abort drops them"


def test_restart(broker, c):
    p = Producer(Client(broker.port), "restart")
    p.send("a"), p.commit_offset(1), p.end(), p.send("b"), p.commit_offset(2)
    broker.kill()
    c = p.c = Client(broker.start().port)
    assert [c.once_loaded(lambda s=s: c.group_offset("restart", "restart", s)) for s in (True, False)] == [(88, -1), (0, 1)], (
        "after a crash the offsets are still pending"
    )
    assert (p.send("c"), c.once_loaded(p.end), c.committed("restart")) == (0, 0, "abc"), "and the transaction continues"
    assert eventually(lambda: c.group_offset("restart", "restart") == (0, 2)), "with its offsets"
    p.send("d")
    broker.kill()
    for partition in broker.directory.glob("__transaction_state-*"):
        shutil.rmtree(partition)
    c = p.c = Client(broker.start().port)
    code, said = offline("partition", "reset", "__transaction_state", "--yes", "-b", f"127.0.0.1:{broker.port}")
    assert code == 0, f"the coordinators lose their state: {said}"
    Producer(c, "other")
    assert (c.once_loaded(p.marker), c.committed("restart")) == (0, "abc"), "an operator aborts the hanging transaction"
    assert broker.stop() == 0, "the broker stops cleanly"


@pytest.mark.settings("transaction.state.log.num.partitions=3")
def test_failover(cluster):
    eventually(lambda: cluster.nodes[1].create("spread") == 0, 30)
    clients = {n: Client(node.port) for n, node in cluster.nodes.items()}

    def coordinator():
        c = next(iter(clients.values()))
        return poll_until(lambda: (n := c.coordinator("spread")[1]) in clients and n, 30)

    def leader(partition):
        return poll_until(lambda: clients.get(cluster.placed("spread")[partition][0]), 30)

    def send_to_all(letter):
        return all(poll_until(lambda n=n: p.send(letter, partition=n, leader=leader(n)) == 0, 20) for n in range(3))

    first = coordinator()
    p = Producer(clients[first], "spread")
    assert send_to_all("a") and p.end(False) == 0 and send_to_all("b"), "transactions over three brokers"
    assert p.marker(leader=leader(0)) == 51, "the leader finds the living transaction's coordinator"
    assert p.end() == 0, "the commit"
    cluster.nodes[first].kill()
    del clients[first]
    p.c = clients[coordinator()]
    assert send_to_all("c") and p.c.once_loaded(p.end) == 0, "the next coordinator continues"
    assert [leader(n).committed("spread", n) for n in range(3)] == ["bc"] * 3, "all partitions agree"
    assert cluster.nodes[coordinator()].terminate() == 0, "a broker with connections for markers stops cleanly"


@pytest.mark.settings("transaction.state.log.num.partitions=3")
def test_cut_off_reads(cluster):
    """A coordinator cannot tell followers that are paused from followers that have a new leader."""
    node = cluster.nodes[1]
    with Client(node.port) as c:
        name = poll_until(
            lambda: next((k for k in map(str, range(300)) if c.coordinator(k) == c.coordinator(k, 0) == (0, 1)), None), 30
        )
        Producer(c, name)
        assert c.commit_offset(name, name, 5) == 0
    reads = [
        ("OffsetFetch", 7, dict(GroupId=name, Topics=None)),
        ("OffsetDelete", 0, dict(GroupId=name)),
        ("DescribeTransactions", 0, dict(TransactionalIds=[name])),
        ("ListTransactions", 0, {}),
    ]
    connections = [node.connect(30) for _ in reads]
    for other in 2, 3:
        cluster.nodes[other].pause()
    for c, (api, version, fields) in zip(connections, reads):
        send(c, api, version, **fields)
    time.sleep(0.3)
    early = select.select([c.socket for c in connections], [], [], 0)[0]
    for other in 2, 3:
        cluster.nodes[other].resume()
    for c, (api, version, _) in zip(connections, reads):
        assert receive(c, api, version) and c.socket not in early, (
            f"{api} is answered only when the followers confirm the coordinator"
        )
