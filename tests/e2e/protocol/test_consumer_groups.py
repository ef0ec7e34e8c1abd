"""Consumer groups of KIP-848 with confluent-kafka on three brokers: the time to a stable assignment, migration from and to the
classic protocol, churn while coordinators are killed, and the cost of a very large group.

The long form has 50 members under churn instead of 8, 900 partitions instead of 90, 10,000 members instead of 200.
"""

import random
import threading
import time

import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient

from lib.clusters.cluster_under_test import ADMIN
from lib.harness import OFFSET_COMMIT, OFFSET_FETCH, eventually, i8, i32, i64, poll_until
from lib.protocol.flexible import NO_TAGS, Asker, FlexibleReader, compact, compact_array

CONSUMER_GROUP_HEARTBEAT = 68
NULL = b"\0"


class Group:
    """The members of a group that reads the topic of the same name, and what they saw."""

    def __init__(self, cluster, name, partitions, commits=True):
        self.cluster, self.name, self.partitions, self.commits = cluster, name, partitions, commits
        self.admin, self.lock = cluster.admin, threading.Lock()
        self.members, self.problems = [], []
        self.owners, self.acknowledged = {}, {}  # by partition
        self.last_offset = self.commit_count = self.handovers = 0
        if error := cluster.create(name, partitions):
            raise error

    def add(self, settings=None, subscription=None):
        self.members.append(Member(self, settings or {"group.protocol": "consumer"}, subscription or self.name))
        return self.members[-1]

    def remove(self, *members):
        for member in members:
            member.stopping = True
            self.members.remove(member)
        for member in members:
            member.join(60)

    def balanced(self):
        with self.lock:
            counts = [len(member.owned) for member in self.members]
        return sum(counts) == self.partitions and max(counts) - min(counts) <= 1

    def state(self):
        """(type, state, number of members)"""
        try:
            found = self.admin.describe_consumer_groups([self.name], request_timeout=3)[self.name].result()
        except KafkaException:
            # After NOT_COORDINATOR librdkafka's admin client keeps asking the same broker.
            self.admin = AdminClient({"bootstrap.servers": self.cluster.servers, **ADMIN})
            return None
        return found.type.name, found.state.name, len(found.members)

    def settles(self, what, kind="CONSUMER"):
        stable = poll_until(lambda: self.balanced() and self.state() == (kind, "STABLE", len(self.members)), 70)
        assert stable, f"{self.name}: {what}: {self.state()} {[len(m.owned) for m in self.members]}"

    def finish(self):
        self.remove(*self.members)
        assert self.problems[:5] == [], f"{self.name}: no second owner, no lost commit, no fenced member"
        if self.commits:
            assert self.handovers > 0, f"{self.name}: new owners have checked commits"


class Member(threading.Thread):
    """Commits increasing numbers as offsets. Before each commit it checks that the last acknowledged one is there."""

    def __init__(self, group, settings, subscription):
        super().__init__(daemon=True)
        self.group, self.owned, self.stopping = group, set(), False
        self.consumer = Consumer(
            {
                "bootstrap.servers": group.cluster.servers,
                "group.id": group.name,
                "enable.auto.commit": False,
                "reconnect.backoff.max.ms": 200,
                "log_level": 5,  # a failure then shows which request timed out, and on which broker
                **settings,
            }
        )
        self.consumer.subscribe([subscription], on_assign=self.assigned, on_revoke=self.revoked, on_lost=self.lost)
        self.start()

    def assigned(self, _, partitions):
        with self.group.lock:
            for p in partitions:
                if self.group.owners.setdefault(p.partition, self) is not self:
                    self.group.problems.append(f"partition {p.partition} has two owners")
                self.owned.add(p.partition)

    def revoked(self, _, partitions):
        with self.group.lock:
            for p in partitions:
                self.group.owners.pop(p.partition, None)
                self.owned.discard(p.partition)

    def lost(self, consumer, partitions):
        self.group.problems.append(f"a member lost {len(partitions)} partitions")
        self.revoked(consumer, partitions)

    def commit(self):
        group = self.group
        stored = self.consumer.committed([TopicPartition(group.name, p) for p in self.owned], 2)
        with group.lock:
            for p in stored:
                offset, member = group.acknowledged.get(p.partition, (p.offset, self))
                if p.error is None and p.offset < offset:
                    group.problems.append(f"partition {p.partition}: {offset} was acknowledged, {p.offset} is stored")
                group.handovers += member is not self
            offset = group.last_offset = group.last_offset + 1
        done = self.consumer.commit(offsets=[TopicPartition(group.name, p, offset) for p in self.owned], asynchronous=False)
        with group.lock:
            group.acknowledged.update({p.partition: (offset, self) for p in done if p.error is None})
            group.commit_count += 1

    def run(self):
        while not self.stopping:
            message = self.consumer.poll(0.2)
            if message is not None and message.error() and message.error().fatal():
                self.group.problems.append(str(message.error()))
            try:
                if self.group.commits and self.owned:
                    self.commit()
            except KafkaException:
                pass  # not acknowledged
        self.consumer.close()


@pytest.mark.parametrize(
    "long",
    [pytest.param(False, id="short"), pytest.param(True, id="long", marks=[pytest.mark.long_broker, pytest.mark.timeout(1800)])],
)
def test_joining(cluster, long):
    group = Group(cluster, "joining", 900 if long else 90, commits=False)
    group.add(subscription="^join.*")
    group.settles("a regular expression")
    for _ in range(9):
        time.sleep(0.3 if long else 0)
        began = time.monotonic()
        group.add()
    group.settles("ten members")
    print(f"# 10 consumers, {group.partitions} partitions: stable {time.monotonic() - began:.2f} s after the last join")
    group.finish()


@pytest.mark.parametrize("assignor", ["range", "cooperative-sticky"])
def test_migration(cluster, assignor):
    group = Group(cluster, f"migration-{assignor}", 12)
    classic = {"group.protocol": "classic", "partition.assignment.strategy": assignor, "heartbeat.interval.ms": 200}
    old = [group.add(classic), group.add(classic)]
    group.settles("classic members", "CLASSIC")
    new = group.add()
    group.settles("a new member upgrades the group")
    group.remove(*old)
    group.settles("the classic members have left")
    group.add(classic)
    group.add(classic)
    group.settles("classic members join the consumer group")
    group.remove(new)
    group.settles("the group is classic again", "CLASSIC")
    group.finish()


def coordinator_of(cluster, name):
    return poll_until(lambda: cluster.nodes.get(cluster.nodes[1].coordinator(name)[1]))


@pytest.mark.parametrize(
    "long",
    [pytest.param(False, id="short"), pytest.param(True, id="long", marks=[pytest.mark.long_broker, pytest.mark.timeout(1800)])],
)
def test_churn(cluster, long):
    size, kills = (50, 8) if long else (8, 1)
    dice = random.Random(1)
    group = Group(cluster, "churn", 2 * size + 3)
    for _ in range(size):
        group.add()
    group.settles(f"{size} members")
    for _ in range(kills):
        group.remove(*dice.sample(group.members, size // 4))
        while len(group.members) < size:
            group.add()
        time.sleep(dice.uniform(0, 0.5))
        # While a follower is paused, the coordinator writes records but holds back its responses, which are then lost.
        node = coordinator_of(cluster, group.name)
        follower = dice.choice([other for other in cluster.nodes.values() if other is not node])
        follower.pause()
        time.sleep(0.5)
        node.kill()
        follower.resume()
        before = group.commit_count
        assert eventually(lambda: group.commit_count > before + 2 * size, 60), "churn: commits continue"
        node.start()
        assert cluster.wait_full("__consumer_offsets")
    group.settles("after the faults")
    group.finish()
    print(
        f"# {size} members, {kills} coordinators killed: {group.commit_count} commits, {group.handovers} checked by a new owner"
    )


class RawMember:
    """Sends heartbeats by hand, so that many members can share one connection."""

    def __init__(self, name, number):
        self.name, self.id, self.epoch, self.interval = name, f"member-{number:015}", 0, 0
        self.owned, self.report = [], True  # [(topic id, partitions)]; whether the next heartbeat lists them

    def request(self):
        subscription = i32(300_000) + compact_array([compact(self.name)]) if self.epoch == 0 else i32(-1) + NULL
        owned = compact_array([topic + compact_array([i32(p) for p in numbers]) + NO_TAGS for topic, numbers in self.owned])
        return (
            compact(self.name)
            + compact(self.id)
            + i32(self.epoch)
            + NULL
            + NULL
            + subscription
            + NULL
            + NULL
            + (owned if self.report else NULL)
            + NO_TAGS
        )

    def accept(self, r):
        """Whether the member's state is unchanged."""
        _, error, message, _, epoch, self.interval = r.i32(), r.i16(), r.text(), r.text(), r.i32(), r.i32()
        if error:
            raise RuntimeError(f"heartbeat: error {error}, {message}")
        self.report = r.i8() == 1
        if self.report:
            self.owned = r.array(lambda: (r.take(16), r.numbers()))
        same, self.epoch = epoch == self.epoch and not self.report, epoch
        return same

    def beat(self, connection):
        return self.accept(connection.flexible(CONSUMER_GROUP_HEARTBEAT, 1, self.request()))


def connect_to_coordinator(cluster, name):
    node = coordinator_of(cluster, name)
    connection = Asker(node.port, 60)
    connection.committed_offset(name, name)  # waits until the coordinator is loaded
    return node, connection


def test_topic_ids(cluster):
    cluster.create("ids", 1)
    member, unknown = RawMember("ids", 0), [b"\7" * 16, b"\6" * 16]
    with connect_to_coordinator(cluster, "ids")[1] as c:
        member.beat(c)
        known = member.owned[0][0]
        offsets = compact_array([i32(p) + i64(7) + i32(-1) + NULL + NO_TAGS for p in (0, 1)])
        r = c.flexible(
            OFFSET_COMMIT,
            10,
            compact("ids")
            + i32(member.epoch)
            + compact(member.id)
            + NULL
            + compact_array([topic + offsets + NO_TAGS for topic in (known, *unknown)])
            + NO_TAGS,
        )
        r.i32()
        assert dict(r.array(lambda: (r.take(16), dict(r.array(lambda: (r.i32(), r.i16())))))) == {
            known: {0: 0, 1: 3},
            **{topic: {0: 100, 1: 100} for topic in unknown},
        }, "OffsetCommit 10"

        def fetch(topics):
            r = c.flexible(
                OFFSET_FETCH, 10, compact_array([compact("ids") + NULL + i32(-1) + topics + NO_TAGS]) + i8(0) + NO_TAGS
            )
            r.i32(), r.uvarint(), r.text()
            return dict(r.array(lambda: (r.take(16), r.array(lambda: (r.i32(), r.i64(), r.i32(), r.text(), r.i16())))))

        stored = {known: [(0, 7, -1, "", 0)]}
        assert fetch(NULL) == stored, "OffsetFetch 10 of all topics"
        assert fetch(compact_array([topic + compact_array([i32(0)]) + NO_TAGS for topic in (known, *unknown)])) == {
            **stored,
            **{topic: [(0, -1, -1, "", 100)] for topic in unknown},
        }, "OffsetFetch 10"


def beat_all(connection, members):
    """One heartbeat of each member, 50 at a time. Whether nothing changed."""
    same = True
    for at in range(0, len(members), 50):
        for member in members[at : at + 50]:
            connection.send(CONSUMER_GROUP_HEARTBEAT, 1, NO_TAGS + member.request())
        for member in members[at : at + 50]:
            same &= member.accept(FlexibleReader(connection.receive()[1].data[5:]))  # after the header
    return same


@pytest.mark.parametrize(
    "long",
    [pytest.param(False, id="short"), pytest.param(True, id="long", marks=[pytest.mark.long_broker, pytest.mark.timeout(1800)])],
)
def test_large_group(cluster, long):
    size, partitions, interval = (10_000, 1_000, 5_000) if long else (200, 20, 2_000)
    cluster.create("large", partitions)
    members = [RawMember("large", number) for number in range(size)]
    node, connection = connect_to_coordinator(cluster, "large")
    time.sleep(3 if long else 0)  # the new replicas start
    with connection as c:
        memory, cpu = node.memory_mb(), node.cpu_seconds()
        assert eventually(lambda: beat_all(c, members) and {m.epoch for m in members} == {size + 1}, 120, 0.2), (
            "large: all members reach the last epoch"
        )
        assert sorted(p for m in members for _, numbers in m.owned for p in numbers) == list(range(partitions)), (
            "large: each partition has one owner"
        )
        assert list({m.interval for m in members}) == [interval], "large: the heartbeat interval"
        if not long:
            return
        print(
            f"# {size} members join: {node.cpu_seconds() - cpu:.2f} s of CPU, {node.memory_mb() - memory:.1f} MB on the coordinator"
        )
        cpu, began = node.cpu_seconds(), time.monotonic()
        for number, member in enumerate(members * 2):
            time.sleep(max(0, began + number * interval / 1000 / size - time.monotonic()))
            member.beat(c)
        cpu, seconds = node.cpu_seconds() - cpu, time.monotonic() - began
        print(
            f"# {2 * size / seconds:.0f} heartbeats a second: the coordinator's process uses {100 * cpu / seconds:.1f} % of a core"
        )
