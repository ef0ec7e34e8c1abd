#!/usr/bin/env python3
"""Transactions by raw requests, in both versions of the protocol: the answers of Apache Kafka 4.3.1 on one broker, the cases in
which Millrace differs on purpose (docs/transactions.md), and the loss of a coordinator among three brokers.
"""

import os
import select
import struct
import tempfile
import time

from cluster_under_test import Cluster, Loopback
from groups import NO_TAGS, Asker, compact, compact_array, uvarint
from harness import (FETCH, FIND_COORDINATOR, INIT_PRODUCER_ID, LIST_OFFSETS, METADATA, OFFSET_FETCH, PRODUCE, Broker, Checks, array,
                     batch, batches_of, eventually, i8, i16, i32, i64, text, values_of)
from messages import ask, errors, receive, send

ADD_PARTITIONS, ADD_OFFSETS, END_TXN, WRITE_MARKERS, TXN_OFFSET_COMMIT = range(24, 29)
DESCRIBE_TRANSACTIONS, LIST_TRANSACTIONS = 65, 66
TRANSACTIONAL, CONTROL = 0x10, 0x20

checks = Checks()


def structs(*items):
    return compact_array([item + NO_TAGS for item in items])


def first_partitions(*topics):
    return structs(*(compact(t) + compact_array([i32(0)]) for t in topics))


def partition_errors(r):
    return [error for _, partitions in r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i16())))) for _, error in partitions]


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
        _, error, _, offset, _ = r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i16(), r.i64(), r.i64(), r.i32()))))[0][1][0]
        return f"error {error}" if error else offset

    def committed(self, topic, partition=0):
        """What a read_committed consumer gets, as soon as no transaction is open."""
        def stable():
            end = self.offset(topic, partition=partition)
            return isinstance(end, int) and end == self.offset(topic, committed=False, partition=partition)
        if not eventually(stable, 20):
            return "a transaction stays open"
        r = self.request(FETCH, 4, i32(-1) + i32(0) + i32(0) + i32(1 << 20) + i8(1)
                         + array([text(topic) + array([i32(partition) + i64(0) + i32(1 << 20)])]))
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
        r = self.ask(LIST_TRANSACTIONS, 2, compact_array([compact(s) for s in states]) + compact_array([i64(p) for p in producers])
                     + i64(duration) + compact(pattern))
        return r.i16(), [r.text() for _ in range(r.uvarint() - 1)], sorted(t[0] for t in r.array(lambda: (r.text(), r.i64(), r.text())))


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
        return compact(self.name) + i16(-1) + i32(10000) + structs(topic + structs(i32(partition) + uvarint(len(data) + 1) + data)) + NO_TAGS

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
        return partition_errors(self.c.ask(ADD_PARTITIONS, 3, compact(self.name) + self.identity() + first_partitions(self.name, *more)))

    def add_offsets(self):
        return self.c.ask(ADD_OFFSETS, 3, compact(self.name) + self.identity() + compact(self.name)).i16()

    def commit_offset(self, offset, version=5, generation=-1, member=""):
        body = (compact(self.name) * 2 + self.identity() + i32(generation) + compact(member) + compact(None)
                + structs(compact(self.name) + structs(i32(0) + i64(offset) + i32(-1) + compact(""))))
        return self.c.once_loaded(lambda: partition_errors(self.c.ask(TXN_OFFSET_COMMIT, version, body))[0])

    def end(self, commit=True, version=5):
        if version < 3:
            return struct.unpack(">ih", self.c.request(END_TXN, version, text(self.name) + self.identity() + i8(commit)).take(6))[1]
        r = self.c.ask(END_TXN, version, compact(self.name) + self.identity() + i8(commit))
        error = r.i16()
        if version >= 5 and not error:
            self.id, self.epoch, self.sequences = r.i64(), r.i16(), {}
        return error

    def describe(self):
        """(state, whether it has a start time, partitions)"""
        r = self.c.ask(DESCRIBE_TRANSACTIONS, 0, compact_array([compact(self.name)]))
        t = r.array(lambda: (r.i16(), r.text(), r.text(), r.i32(), r.i64(), r.i64(), r.i16(), r.array(lambda: (r.text(), r.numbers()))))[0]
        return t[2], t[4] > 0, t[7]

    def marker(self, commit=False, leader=None):
        """What an operator's tool sends."""
        body = structs(self.identity() + i8(commit) + first_partitions(self.name) + i32(-1)) + NO_TAGS
        r = (leader or self.c).flexible(WRITE_MARKERS, 1, body)
        return r.array(lambda: (r.i64(), partition_errors(r)))[0][1][0]


def version_2(c):
    p = Producer(c, "two")
    checks.equal("three transactions", [(p.send(v), p.end(v != "b")) for v in "abc"], [(0, 0)] * 3)
    checks.equal("the aborted one is not read", c.committed("two"), "ac")
    checks.equal("each marker has the next epoch", c.epochs("two"), [0, 1, 1, 2, 2, 3])
    for v in "defgh":
        c.send(PRODUCE, 12, NO_TAGS + p.produce_body(v, compact("two")))
    for _ in "defgh":
        c.receive()
    checks.equal("batches in flight keep their order", (p.end(), c.committed("two")), (0, "acdefgh"))
    p = Producer(c, "gap")
    p.sequences[0] = 5
    checks.equal("a first batch with sequence 5 is refused, and the commit works", (p.send("a"), p.end()), (45, 0))
    p = Producer(c, "deleted")
    checks.equal("a topic is deleted in a transaction", (p.send("a"), c.delete_topic("deleted"), p.send("b"), p.end()), (0, 0, 100, 0))
    checks.that("which completes", eventually(lambda: p.describe()[0] == "CompleteCommit"))


def version_1(c):
    p = Producer(c, "one")
    checks.equal("one unknown topic: nothing is added", p.add("missing"), [55, 3])
    checks.equal("Produce without AddPartitionsToTxn", [p.send("x", v) for v in (10, 11)], [48, 120])
    checks.equal("two transactions", [(p.add(), p.send(v, 9), p.end(version=e)) for v, e in (("a", 1), ("b", 4))], [([0], 0, 0)] * 2)
    checks.equal("the epoch stays", (c.committed("one"), c.epochs("one")), ("ab", [0] * 4))
    checks.equal("a late batch opens no transaction", p.send("x", 10), 48)

    def add(version, topic):
        return errors(ask(c, "AddPartitionsToTxn", version, Transactions=[dict(
            TransactionalId=p.name, ProducerId=p.id, ProducerEpoch=p.epoch, Topics=[dict(Name=topic, Partitions=[0])])]))
    checks.equal("a client may use AddPartitionsToTxn 4 and 5",
                 [(add(v, "one"), p.send("c", 9), p.end(v == 5, 4)) for v in (4, 5)], [(set(), 0, 0)] * 2)
    checks.equal("and its transactions count", c.committed("one"), "abc")
    for topic in "__transaction_state", "__share_group_state", "__consumer_offsets":
        checks.equal(f"{topic} cannot be added", (p.add(topic), add(5, topic)), ([55, 29], {29}))


def fencing(c):
    checks.equal("wrong timeouts and ids", [Producer(c, n, t).error for n, t in (("w", 900001), ("w", 0), ("", 1))], [50, 50, 42])
    old = Producer(c, "fenced")
    old.send("a")
    new = eventually(lambda: (p := Producer(c, "fenced")).error == 0 and p)
    checks.equal("the second producer", (new.id, new.epoch, c.epochs("fenced")), (old.id, 2, [0, 1]))
    checks.equal("the first is fenced", (old.send("b"), old.commit_offset(1), old.add(), old.end(), old.end(False), old.end(version=1)),
                 (47, 47, [90], 90, 90, 47))
    p = Producer(c, "slow", 200)
    p.send("a")
    checks.that("a timeout aborts", eventually(lambda: p.describe() == ("CompleteAbort", False, [])))
    checks.equal("no commit succeeds then, but an abort does", [p.end(version=v) for v in (1, 4, 5)] + [p.end(False)], [47, 90, 48, 0])


def ends(c):
    p = Producer(c, "ends")
    c.produce("ends", batch([b"x"] * 10, timestamp=1000))
    p.send("abcde")
    checks.equal("ListOffsets with an open transaction",
                 [c.offset("ends", committed=False)] + [c.offset("ends", t) for t in (-1, -3, -4, -5, -6, -7)],
                 [15, 10, -1, 0, -1, -1, "error 35"])
    checks.equal("it is described", p.describe(), ("Ongoing", True, [("ends", [0])]))
    checks.equal("and listed by state", c.listed(["Ongoing", "Odd"]), (0, ["Odd"], ["ends"]))
    checks.equal("by producer, by pattern", (c.listed(producers=[p.id])[2], c.listed(pattern="one|tw.")[2]), (["ends"], ["one", "two"]))
    checks.that("by duration, without finished ones", eventually(lambda: c.listed(duration=0)[2] == ["ends"]))
    checks.equal("a wrong pattern", c.listed(pattern="[")[0], 128)
    checks.equal("an operator can neither abort nor commit a part of it", (p.marker(), p.marker(True)), (51, 31))
    checks.equal("so it commits whole", (p.end(), c.committed("ends")[10:]), (0, "abcde"))
    checks.equal("the greatest timestamp is not the marker's", c.offset("ends", -3), 10)


def offsets(c):
    p = Producer(c, "offsets")
    checks.equal("TxnOffsetCommit without AddOffsetsToTxn", [p.commit_offset(1, v) for v in (3, 4)], [48, 120])
    checks.equal("with it", (p.add_offsets(), p.commit_offset(1, 3), p.end(version=3)), (0, 0, 0))
    p = Producer(c, "offsets")  # a change to version 2 needs a new epoch
    checks.equal("version 5 needs none", p.commit_offset(2), 0)
    checks.equal("pending offsets", [c.group_offset("offsets", "offsets", s) for s in (True, False)], [(88, -1), (0, 1)])
    r = c.request(11, 0, text("offsets") + i32(30000) + text("") + text("any") + array([text("p") + i32(0)]))  # JoinGroup
    _, generation, _, _, member = r.i16(), r.i32(), r.text(), r.text(), r.text()
    checks.equal("a live group takes them without a member, but checks one that is named",
                 [p.commit_offset(3), p.commit_offset(3, 5, generation - 1, member), p.commit_offset(3, 5, generation, "x")], [0, 22, 25])
    p.end(False)
    checks.that("an abort drops them", eventually(lambda: c.group_offset("offsets", "offsets") == (0, 1)))


def restart(broker):
    p = Producer(Client(broker.port), "restart")
    p.send("a"), p.commit_offset(1), p.end(), p.send("b"), p.commit_offset(2)
    broker.kill()
    c = p.c = Client(broker.start().port)
    checks.equal("after a crash the offsets are still pending",
                 [c.once_loaded(lambda s=s: c.group_offset("restart", "restart", s)) for s in (True, False)], [(88, -1), (0, 1)])
    checks.equal("and the transaction continues", (p.send("c"), c.once_loaded(p.end), c.committed("restart")), (0, 0, "abc"))
    checks.that("with its offsets", eventually(lambda: c.group_offset("restart", "restart") == (0, 2)))
    p.send("d")
    checks.equal("the coordinators lose their state", c.delete_topic("__transaction_state"), 0)
    Producer(c, "other")
    checks.equal("an operator aborts the hanging transaction", (c.once_loaded(p.marker), c.committed("restart")), (0, "abc"))
    checks.equal("the broker stops cleanly", broker.stop(), 0)


def failover(cluster):
    eventually(lambda: cluster.nodes[1].create("spread") == 0, 30)
    clients = {n: Client(node.port) for n, node in cluster.nodes.items()}

    def coordinator():
        c = next(iter(clients.values()))
        return eventually(lambda: (n := c.coordinator("spread")[1]) in clients and n, 30)

    def leader(partition):
        return eventually(lambda: clients.get(cluster.placed("spread")[partition][0]), 30)

    def send_to_all(letter):
        return all(eventually(lambda n=n: p.send(letter, partition=n, leader=leader(n)) == 0, 20) for n in range(3))

    first = coordinator()
    p = Producer(clients[first], "spread")
    checks.that("transactions over three brokers", send_to_all("a") and p.end(False) == 0 and send_to_all("b"))
    checks.equal("the leader finds the living transaction's coordinator", p.marker(leader=leader(0)), 51)
    checks.equal("the commit", p.end(), 0)
    cluster.nodes[first].kill()
    del clients[first]
    p.c = clients[coordinator()]
    checks.that("the next coordinator continues", send_to_all("c") and p.c.once_loaded(p.end) == 0)
    checks.equal("all partitions agree", [leader(n).committed("spread", n) for n in range(3)], ["bc"] * 3)
    checks.equal("a broker with connections for markers stops cleanly", cluster.nodes[coordinator()].terminate(), 0)


def cut_off_reads(cluster):
    """A coordinator cannot tell followers that are paused from followers that have a new leader."""
    node = cluster.nodes[1]
    with Client(node.port) as c:
        name = eventually(lambda: next((k for k in map(str, range(300)) if c.coordinator(k) == c.coordinator(k, 0) == (0, 1)), None), 30)
        Producer(c, name)
        assert c.commit_offset(name, name, 5) == 0
    reads = [("OffsetFetch", 7, dict(GroupId=name, Topics=None)), ("OffsetDelete", 0, dict(GroupId=name)),
             ("DescribeTransactions", 0, dict(TransactionalIds=[name])), ("ListTransactions", 0, {})]
    connections = [node.connect(30) for _ in reads]
    for other in 2, 3:
        cluster.nodes[other].pause()
        os.waitid(os.P_PID, cluster.nodes[other].process.pid, os.WSTOPPED)
    for c, (api, version, fields) in zip(connections, reads):
        send(c, api, version, **fields)
    time.sleep(0.3)
    early = select.select([c.socket for c in connections], [], [], 0)[0]
    for other in 2, 3:
        cluster.nodes[other].resume()
    for c, (api, version, _) in zip(connections, reads):
        checks.that(f"{api} is answered only when the followers confirm the coordinator",
                    receive(c, api, version) and c.socket not in early)


def main():
    with tempfile.TemporaryDirectory() as folder:
        with Broker(folder, settings=["group.initial.rebalance.delay.ms=0"]).start() as broker, Client(broker.port) as c:
            checks.equal("one broker with default settings has all three types of coordinators",
                         [c.once_loaded(lambda k=k: c.coordinator(f"g:{'A' * 22}:0", k))[0] for k in range(4)], [0, 0, 0, 42])
            for case in (version_2, version_1, fencing, ends, offsets):
                with checks.group(case.__name__):
                    case(c)
            with checks.group("restart"):
                restart(broker)
        cluster = Cluster(folder, Loopback(), settings=["transaction.state.log.num.partitions=3"])
        for node in cluster.nodes.values():
            node.spawn()
        eventually(lambda: all(n.healthy() for n in cluster.nodes.values()), 30)
        for case in cut_off_reads, failover:
            with checks.group(case.__name__):
                case(cluster)
        for node in cluster.nodes.values():
            node.kill()
    checks.finish()


if __name__ == "__main__":
    main()
