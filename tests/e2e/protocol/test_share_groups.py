#!/usr/bin/env python3
"""Share groups (KIP-932): single requests to one broker, then 20 share consumers of librdkafka on 100 partitions of three
brokers, while members and brokers are killed.

usage: build/zoo/venv/bin/python tests/e2e/protocol/test_share_groups.py [--long] [requests] [kills]
"""

import os
import pathlib
import random
import subprocess
import sys
import tempfile
import time

from confluent_kafka import Consumer, KafkaException, Producer, ShareConsumer, TopicPartition

from cluster_under_test import Cluster, Loopback
from groups import NO_TAGS, Asker, compact, compact_array
from harness import Broker, Checks, array, batch, batches_of, eventually, i8, i32, i64, text, values_of
from messages import ask, found

DELETE_RECORDS, DELETE_GROUPS, HEARTBEAT, SHARE_FETCH, SHARE_ACKNOWLEDGE = 21, 42, 76, 78, 79
DESCRIBE_OFFSETS, ALTER_OFFSETS, DELETE_OFFSETS = 90, 91, 92
ACCEPT, RELEASE, REJECT, RENEW = 1, 2, 3, 4
GROUP = 32
EARLIEST = {"share.auto.offset.reset": "earliest"}
STATE = "__share_group_state"
SETTINGS = ["group.share.min.record.lock.duration.ms=1000", "share.coordinator.state.topic.prune.interval.ms=500",
            "errors.deadletterqueue.auto.create.topics.enable=true"]

checks = Checks()


def structs(*items):
    return compact_array([item + NO_TAGS for item in items])


class Member(Asker):
    """Sends single requests for partition 0. The group and the topic have the same name."""

    def __init__(self, broker, group, name="a"):
        super().__init__(broker.port)
        self.group, self.name, self.epoch, self.topic_id, self.values = group, name, 0, bytes(16), []

    def prepare(self, configs, batches=0):
        """Creates the topic with batches of five records, whose values are their offsets."""
        assert self.create_topic(self.group) == 0
        assert not configs or self.alter_config(self.group, configs, kind=GROUP) == 0
        for first in range(0, 5 * batches, 5):
            assert self.produce(self.group, batch([b"%d" % n for n in range(first, first + 5)]))[0] == 0
        return self

    def call(self, api, version, body):
        """(top-level error, reader behind it)"""
        def ask():
            r = self.flexible(api, version, compact(self.group) + body + NO_TAGS)
            _, error, _ = r.i32(), r.i16(), r.text()
            return error, r
        return self.once_loaded(ask)

    def heartbeat(self, epoch):
        return self.call(HEARTBEAT, 1, compact(self.name) + i32(epoch) + compact(None) + compact_array([compact(self.group)]))

    def join(self):
        error, r = self.heartbeat(0)
        r.text(), r.i32(), r.i32()
        assert (error, r.i8(), r.uvarint()) == (0, 1, 2), "the first heartbeat has an assignment"
        self.topic_id = r.take(16)
        return self

    def in_session(self, api, fields, acks, epoch, tail=b""):
        epoch = self.epoch if epoch is None else epoch
        listed = structs(*(i64(first) + i64(last) + compact_array([i8(t) for t in types]) for first, last, *types in acks))
        error, r = self.call(api, 2, compact(self.name) + i32(epoch) + fields + structs(self.topic_id + structs(i32(0) + listed)) + tail)
        if error:
            return error, r
        self.epoch = epoch + 1
        r.i32(), r.uvarint(), r.take(16), r.uvarint(), r.i32()
        return r.i16(), r

    def take(self, records=500, exact=False, acks=(), wait=10000, epoch=None, least=1):
        """ShareFetch: [(first, last, delivery count)], or an error."""
        fields = i32(wait) + i32(least) + i32(1 << 20) + i32(records) + i32(records) + i8(exact) + i8(0)
        error, r = self.in_session(SHARE_FETCH, fields, acks, epoch, structs())
        if error:
            return error
        _, error, _, _, _ = r.text(), r.i16(), r.text(), r.take(8), r.tags()
        self.values = [v for b in batches_of(r.take(r.uvarint() - 1)) for v in values_of(b)]
        return error or r.array(lambda: (r.i64(), r.i64(), r.i16()))

    def acknowledge(self, *acks, epoch=None, renews=False):
        return self.in_session(SHARE_ACKNOWLEDGE, i8(renews), acks, epoch)[0]

    def progress(self):
        """[(start offset, lag)] of all partitions with state, or an error."""
        def ask():
            r = self.flexible(DESCRIBE_OFFSETS, 1, structs(compact(self.group) + compact(None)) + NO_TAGS)
            r.i32(), r.uvarint(), r.text()
            topics = r.array(lambda: (r.text(), r.take(16), r.array(lambda: (r.i32(), r.i64(), r.i32(), r.i64(), r.i16(), r.text()))))
            return r.i16() or [(p[1], p[3]) for topic in topics for p in topic[2]]
        return self.once_loaded(ask)

    def reset(self, offset):
        return self.call(ALTER_OFFSETS, 0, structs(compact(self.group) + structs(i32(0) + i64(offset))))[0]

    def delete_group(self):
        def ask():
            r = self.request(DELETE_GROUPS, 1, array([text(self.group)]))
            return (r.i32(), r.i32(), r.text(), r.i16())[3]
        return self.once_loaded(ask)


def sessions(broker):
    a = Member(broker, "sessions").prepare(EARLIEST, 4).join()
    b = Member(broker, "sessions", "b").join()
    checks.equal("a fetch without a session", a.take(epoch=1), 122)
    checks.equal("acknowledgements cannot open a session", (a.take(acks=[(0, 0, ACCEPT)]), a.acknowledge()), (42, 123))
    checks.equal("whole batches are acquired", a.take(6), [(0, 9, 1)])
    checks.equal("a wrong session epoch", a.take(epoch=5), 123)
    checks.equal("record_limit acquires a part of a batch", b.take(2, exact=True), [(10, 11, 1)])
    checks.equal("only that batch is sent", b.values, [b"10", b"11", b"12", b"13", b"14"])
    checks.equal("another member's record, a bad type, a renewal without its flag",
                 [a.acknowledge(ack) for ack in ((10, 10, ACCEPT), (0, 0, 9), (0, 0, RENEW))], [121, 42, 42])
    checks.equal("a released record comes again", a.take(1, acks=[(0, 2, ACCEPT, RELEASE, REJECT)]), [(1, 1, 2)])
    checks.equal("complete records are no lag", a.progress(), [(1, 18)])
    checks.equal("the session is closed", (a.acknowledge((1, 1, ACCEPT), epoch=-1), a.take(epoch=9)), (0, 122))
    checks.equal("its other records are released", b.take(), [(3, 9, 2), (12, 19, 1)])
    b.socket.close()
    checks.equal("so are those of a closed connection", a.take(), [(3, 9, 3), (10, 19, 2)])
    a.produce("sessions", batch([b"small"]))
    checks.equal("less than the minimum is delivered after the wait", a.take(least=10000, wait=50), [(20, 20, 1)])
    a.delete_topic("sessions")
    checks.equal("a deleted topic", (a.take() in (3, 6, 100), a.take(), a.progress()), (True, 100, []))
    other = Member(broker, "classic").prepare({})
    other.commit_offset("classic", "classic", 0)
    checks.equal("the id of a classic group", other.heartbeat(0)[0], 69)


def locks(broker):
    a = Member(broker, "locks").prepare({**EARLIEST, "share.record.lock.duration.ms": "1000"}, 1).join()
    a.take()
    a.alter_config("locks", {"share.record.lock.duration.ms": "30000"}, kind=GROUP)
    checks.equal("a waiting fetch gets the records whose locks end", a.take(), [(0, 4, 2)])
    checks.equal("a lock is renewed", a.acknowledge((0, 0, RENEW), renews=True), 0)
    a.alter_config("locks", {"share.renew.acknowledge.enable": "false"}, kind=GROUP)
    checks.equal("unless the group forbids it", a.acknowledge((0, 0, RENEW), renews=True), 121)
    a.request(DELETE_RECORDS, 0, array([text("locks") + array([i32(0) + i64(3)])]) + i32(10000))
    checks.equal("deleted records are skipped", a.take(acks=[(0, 4, RELEASE)]), [(3, 4, 3)])


def restart(broker):
    quiet = Member(broker, "quiet").prepare({}, 2).join()
    checks.equal("no start offset before the first fetch", quiet.progress(), [(-1, -1)])
    checks.equal("a new group skips old records", quiet.take(wait=50), [])
    checks.that("the first fetch stores the start offset", eventually(lambda: quiet.progress() == [(10, 0)]))
    busy = Member(broker, "busy").prepare(EARLIEST, 8).join()
    busy.take()
    written = busy.list_offset(STATE, -1)[2]
    assert not any(busy.acknowledge((n, n, ACCEPT)) for n in range(2, 38))
    checks.that("the state topic is pruned", eventually(lambda: busy.list_offset(STATE, -2)[2] >= written))
    busy.acknowledge((1, 1, RELEASE))
    broker.kill()
    broker.start()
    quiet = Member(broker, "quiet")
    quiet.produce("quiet", batch([b"meanwhile"]))
    checks.equal("a restart on a quiet topic skips nothing", quiet.join().take(), [(10, 10, 1)])
    checks.equal("acknowledgements survive a crash", Member(broker, "busy").join().take(), [(0, 0, 1), (1, 1, 2), (38, 39, 1)])
    Member(broker, "cold").prepare(EARLIEST, 2)
    checks.equal("the broker stops with open sessions", broker.stop(), 0)
    broker.start()
    cold = Member(broker, "cold").join()
    checks.equal("a log at rest is read", (cold.take(1), cold.values[-1]), ([(0, 4, 1)], b"4"))


def administration(broker):
    # The session of `stays` keeps the old state in the leader's memory.
    stays = Member(broker, "admin", "stays").prepare(EARLIEST, 2).join()

    def read_all():
        with Member(broker, "admin").join() as m:
            got = m.take()
            m.acknowledge((got[0][0], 9, ACCEPT), epoch=-1)
            m.heartbeat(-1)
            return got
    stays.take()
    stays.acknowledge((0, 9, ACCEPT))
    checks.equal("a group with members is neither reset nor deleted", (stays.reset(3), stays.delete_group()), (68, 68))
    stays.heartbeat(-1)
    checks.equal("offsets are deleted", (stays.call(DELETE_OFFSETS, 0, structs(compact("admin")))[0], stays.progress()), (0, []))
    checks.equal("the group begins again", read_all(), [(0, 9, 1)])
    checks.equal("offsets are reset", (stays.reset(3), stays.progress(), read_all()), (0, [(3, 7)], [(3, 9, 1)]))
    checks.equal("the group is deleted", (stays.delete_group(), stays.delete_group()), (0, 69))
    checks.equal("a new group of that name has no state", read_all(), [(0, 9, 1)])
    a = Member(broker, "recent").prepare({"share.auto.offset.reset": "by_duration:PT1H"})
    for age in (7200, 60):
        a.produce("recent", batch([b"v"], timestamp=int((time.time() - age) * 1000)))
    checks.equal("by_duration", a.join().take(), [(1, 1, 1)])


def isolation(broker):
    a = Member(broker, "committed").prepare({**EARLIEST, "share.isolation.level": "read_committed"}).join()
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{broker.port}", "transactional.id": "share"})
    producer.list_topics("committed", 10)
    producer.init_transactions(20)
    for end in (producer.abort_transaction, producer.commit_transaction):
        producer.begin_transaction()
        producer.produce("committed", b"v")
        producer.flush(20)
        checks.equal("an open transaction is not delivered", a.take(wait=100), [])
        end(20)
    checks.equal("only the committed record is delivered", a.take(), [(2, 2, 1)])
    checks.equal("markers leave no lag", (a.acknowledge((2, 2, ACCEPT)), a.progress()), (0, [(4, 0)]))


def letters_of(servers, topic, count):
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "letters", "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    consumer.assign([TopicPartition(topic, 0, 0)])
    letters = [(m.value(), *(value.decode() for _, value in m.headers())) for m in consumer.consume(count, 10)]
    consumer.close()
    return letters


def dead_letters(broker):
    a = Member(broker, "dead").prepare({**EARLIEST, "share.delivery.count.limit": "2",
                                        "errors.deadletterqueue.topic.name": "dlq.closed"}, 1).join()
    a.create_topic("dlq.closed")
    a.take()
    checks.equal("a rejected record does not come again", a.take(acks=[(0, 0, REJECT)], wait=100), [])
    checks.equal("it waits if the topic takes no dead letters", (a.progress(), a.read_values("dlq.closed")), ([(0, 5)], []))
    a.alter_config("dead", {"errors.deadletterqueue.topic.name": "dlq.new"}, kind=GROUP)
    checks.that("a missing topic is created", eventually(lambda: a.progress() == [(1, 4)]))
    a.alter_config("dead", {"errors.deadletterqueue.copy.record.enable": "true"}, kind=GROUP)
    a.take(acks=[(1, 1, RELEASE)])
    a.acknowledge((1, 1, RELEASE))
    checks.equal("the letters", letters_of(f"127.0.0.1:{broker.port}", "dlq.new", 2),
                 [(None, "dead", "0", "0", "dead", "1", "Offset rejected by client."),
                  (b"1", "dead", "0", "1", "dead", "2", "Offset delivery count exceeded the threshold.")])


def added_partitions(broker):
    a = Member(broker, "growing").prepare({}, 1).join()
    checks.equal("a new group begins at the end", (a.take(wait=0), eventually(lambda: a.progress() == [(5, 0)] and a.take(wait=0) == [], 30)), ([], True))
    a.heartbeat(-1)
    ask(a, "CreatePartitions", 3, TimeoutMs=9000, Topics=[dict(Name="growing", Count=3, Assignments=None)])
    for partition in 1, 2:
        assert eventually(lambda p=partition: a.produce("growing", batch([b"v"] * 3), p)[0] == 0)
    ask(a, "DeleteRecords", 2, TimeoutMs=9000, Topics=[dict(Name="growing", Partitions=[dict(PartitionIndex=2, Offset=2)])])
    broker.stop()
    a = Member(broker.start(), "growing").join()
    checks.becomes("added partitions begin at 0, and their records are lag", lambda: a.progress(), [(5, 0), (0, 3), (0, 3)], 20)
    for partition, first in (1, 0), (2, 2):
        r = ask(a, "ShareFetch", 1, GroupId="growing", MemberId="a", MaxWaitMs=20_000, MaxRecords=9, MaxBytes=9000,
                Topics=[dict(TopicId=a.topic_id, Partitions=[dict(PartitionIndex=partition)])])
        checks.equal(f"all records of partition {partition} are delivered", (found(r, "FirstOffset"), found(r, "LastOffset")), ([first], [2]))


def requests(folder):
    with Broker(folder, settings=[*SETTINGS, "share.coordinator.state.topic.num.partitions=1", "offsets.topic.num.partitions=1",
                                  "group.share.assignment.interval.ms=0"]).start() as broker:
        for part in (sessions, locks, restart, administration, isolation, dead_letters, added_partitions):
            with checks.group(part.__name__):
                part(broker)
        if checks.failed:
            print(broker.log()[-3000:])


def member(servers):
    """Prints the values that it has processed; the next poll accepts them. A kill usually comes before they are printed."""
    consumer = ShareConsumer({"bootstrap.servers": servers, "group.id": "work", "log_level": 0, "fetch.wait.max.ms": 100,
                              "reconnect.backoff.max.ms": 500})
    consumer.subscribe(["work"])
    parent = os.getppid()
    while os.getppid() == parent:
        try:
            values = [m.value() + b"\n" for m in consumer.poll(0.5) if not m.error()]
        except KafkaException:
            continue
        time.sleep(0.1)
        os.write(1, b"".join(values))


def kills(folder, rounds):
    cluster = Cluster(folder, Loopback(), settings=[
        *SETTINGS, "share.coordinator.state.topic.num.partitions=6", "group.share.min.session.timeout.ms=3000",
        "group.share.session.timeout.ms=3000", "group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=500"])
    output, members, dice = folder / "processed", [], random.Random(1)

    def spawn():
        with output.open("ab") as out:
            members.append(subprocess.Popen([sys.executable, __file__, "--member", cluster.servers], stdout=out))

    def progress():
        error, node = cluster.nodes[1].coordinator("work")
        with Member(cluster.nodes[1 if error else node], "work") as m:
            return m.progress()
    try:
        cluster.start()
        assert cluster.ready() and cluster.nodes[1].create("work", 100) == 0
        with cluster.nodes[1].connect() as c:
            assert c.alter_config("work", {**EARLIEST, "share.record.lock.duration.ms": "3000", "share.delivery.count.limit": "10",
                                           "errors.deadletterqueue.topic.name": "dlq.work"}, kind=GROUP) == 0
        producer = Producer({"bootstrap.servers": cluster.servers, "enable.idempotence": True, "log_level": 0,
                             "reconnect.backoff.max.ms": 500})
        for _ in range(20):
            spawn()
        total = 0
        for step in range(5 * rounds):
            size = output.stat().st_size
            for n in range(total, total + 2000):
                producer.produce("work", b"%d" % n, partition=n % 100)
            total += 2000
            assert producer.flush(60) == 0 and eventually(lambda: output.stat().st_size > size, 60)
            victim = members.pop(dice.randrange(20))
            victim.kill()
            victim.wait()
            spawn()
            if step % 5 == 2:
                node = cluster.nodes[dice.randint(1, 3) if step % 2 else cluster.nodes[1].coordinator("work")[1]]
                node.kill()
            elif step % 5 == 4:
                node.start()
                assert cluster.wait_full("work")
        checks.that("all start offsets reach the end", eventually(lambda: progress() == [(total // 100, 0)] * 100, 90, 0.2), progress())
        checks.that("every record was accepted: none became a dead letter", "dlq.work" not in cluster.nodes[1].metadata()["topics"])
        processed = output.read_bytes().split()
        checks.equal("no record is lost", len({b"%d" % n for n in range(total)} - set(processed)), 0)
        checks.that("the brokers run", all(n.runs for n in cluster.nodes.values()))
        print(f"# {total} records, {len(processed) - total} processed again; killed: {5 * rounds} members, {rounds} brokers")
    finally:
        for process in members:
            process.kill()
            process.wait()
        for node in cluster.nodes.values():
            node.kill()
            if checks.failed:
                print(node.log()[-3000:])


def main():
    if "--member" in sys.argv:
        return member(sys.argv[-1])
    parts = {"requests": requests, "kills": lambda folder: kills(folder, 10 if "--long" in sys.argv else 1)}
    for name in [name for name in parts if name in sys.argv] or parts:
        with tempfile.TemporaryDirectory(prefix="millrace-share-") as folder, checks.group(name):
            parts[name](pathlib.Path(folder))
    checks.finish()


if __name__ == "__main__":
    main()
