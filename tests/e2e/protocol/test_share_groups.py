"""Share groups (KIP-932): single requests to one broker, then 20 share consumers of librdkafka on 100 partitions of three
brokers, while members and brokers are killed.
"""

import pathlib
import random
import subprocess
import sys
import time

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.harness import array, assert_becomes, batch, eventually, i32, i64, poll_until, text
from lib.protocol.flexible import compact
from lib.protocol.messages import ask, found
from lib.protocol.share_member import DELETE_OFFSETS, DELETE_RECORDS, GROUP, Member, structs

ACCEPT, RELEASE, REJECT, RENEW = 1, 2, 3, 4
EARLIEST = {"share.auto.offset.reset": "earliest"}
STATE = "__share_group_state"
SETTINGS = [
    "group.share.min.record.lock.duration.ms=1000",
    "share.coordinator.state.topic.prune.interval.ms=500",
    "errors.deadletterqueue.auto.create.topics.enable=true",
]

pytestmark = pytest.mark.settings(
    *SETTINGS,
    "share.coordinator.state.topic.num.partitions=1",
    "offsets.topic.num.partitions=1",
    "group.share.assignment.interval.ms=0",
)


def test_sessions(broker):
    a = Member(broker, "sessions").prepare(EARLIEST, 4).join()
    b = Member(broker, "sessions", "b").join()
    assert a.take(epoch=1) == 122, "a fetch without a session"
    assert (a.take(acks=[(0, 0, ACCEPT)]), a.acknowledge()) == (42, 123), "acknowledgements cannot open a session"
    assert a.take(6) == [(0, 9, 1)], "whole batches are acquired"
    assert a.take(epoch=5) == 123, "a wrong session epoch"
    assert b.take(2, exact=True) == [(10, 11, 1)], "record_limit acquires a part of a batch"
    assert b.values == [b"10", b"11", b"12", b"13", b"14"], "only that batch is sent"
    assert [a.acknowledge(ack) for ack in ((10, 10, ACCEPT), (0, 0, 9), (0, 0, RENEW))] == [121, 42, 42], (
        "another member's record, a bad type, a renewal without its flag"
    )
    assert a.take(1, acks=[(0, 2, ACCEPT, RELEASE, REJECT)]) == [(1, 1, 2)], "a released record comes again"
    assert_becomes(a.progress, [(1, 18)], "complete records are no lag, and a rejected one is complete with its dead letter")
    assert (a.acknowledge((1, 1, ACCEPT), epoch=-1), a.take(epoch=9)) == (0, 122), "the session is closed"
    assert b.take() == [(3, 9, 2), (12, 19, 1)], "its other records are released"
    b.socket.close()
    assert a.take() == [(3, 9, 3), (10, 19, 2)], "so are those of a closed connection"
    a.produce("sessions", batch([b"small"]))
    assert a.take(least=10000, wait=50) == [(20, 20, 1)], "less than the minimum is delivered after the wait"
    a.delete_topic("sessions")
    assert (a.take() in (3, 6, 100), a.take(), a.progress()) == (True, 100, []), "a deleted topic"
    other = Member(broker, "classic").prepare({})
    other.commit_offset("classic", "classic", 0)
    assert other.heartbeat(0)[0] == 69, "the id of a classic group"


def test_locks(broker):
    a = Member(broker, "locks").prepare({**EARLIEST, "share.record.lock.duration.ms": "1000"}, 1).join()
    a.take()
    a.alter_config("locks", {"share.record.lock.duration.ms": "30000"}, kind=GROUP)
    assert a.take() == [(0, 4, 2)], "a waiting fetch gets the records whose locks end"
    assert a.acknowledge((0, 0, RENEW), renews=True) == 0, "a lock is renewed"
    a.alter_config("locks", {"share.renew.acknowledge.enable": "false"}, kind=GROUP)
    assert a.acknowledge((0, 0, RENEW), renews=True) == 121, "unless the group forbids it"
    a.request(DELETE_RECORDS, 0, array([text("locks") + array([i32(0) + i64(3)])]) + i32(10000))
    assert a.take(acks=[(0, 4, RELEASE)]) == [(3, 4, 3)], "deleted records are skipped"


def test_restart(broker):
    quiet = Member(broker, "quiet").prepare({}, 2).join()
    assert quiet.progress() == [(-1, -1)], "no start offset before the first fetch"
    assert quiet.take(wait=50) == [], "a new group skips old records"
    assert eventually(lambda: quiet.progress() == [(10, 0)]), "the first fetch stores the start offset"
    busy = Member(broker, "busy").prepare(EARLIEST, 8).join()
    busy.take()
    written = busy.list_offset(STATE, -1)[2]
    assert not any(busy.acknowledge((n, n, ACCEPT)) for n in range(2, 38))
    assert eventually(lambda: busy.list_offset(STATE, -2)[2] >= written), "the state topic is pruned"
    busy.acknowledge((1, 1, RELEASE))
    broker.kill()
    broker.start()
    quiet = Member(broker, "quiet")
    quiet.produce("quiet", batch([b"meanwhile"]))
    assert quiet.join().take() == [(10, 10, 1)], "a restart on a quiet topic skips nothing"
    assert Member(broker, "busy").join().take() == [(0, 0, 1), (1, 1, 2), (38, 39, 1)], "acknowledgements survive a crash"
    Member(broker, "cold").prepare(EARLIEST, 2)
    assert broker.stop() == 0, "the broker stops with open sessions"
    broker.start()
    cold = Member(broker, "cold").join()
    assert (cold.take(1), cold.values[-1]) == ([(0, 4, 1)], b"4"), "a log at rest is read"


def test_administration(broker):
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
    assert (stays.reset(3), stays.delete_group()) == (68, 68), "a group with members is neither reset nor deleted"
    stays.heartbeat(-1)
    assert (stays.call(DELETE_OFFSETS, 0, structs(compact("admin")))[0], stays.progress()) == (0, []), "offsets are deleted"
    assert read_all() == [(0, 9, 1)], "the group begins again"
    assert (stays.reset(3), stays.progress(), read_all()) == (0, [(3, 7)], [(3, 9, 1)]), "offsets are reset"
    assert (stays.delete_group(), stays.delete_group()) == (0, 69), "the group is deleted"
    assert read_all() == [(0, 9, 1)], "a new group of that name has no state"
    a = Member(broker, "recent").prepare({"share.auto.offset.reset": "by_duration:PT1H"})
    for age in (7200, 60):
        a.produce("recent", batch([b"v"], timestamp=int((time.time() - age) * 1000)))
    assert a.join().take() == [(1, 1, 1)], "by_duration"


def test_isolation(broker):
    a = Member(broker, "committed").prepare({**EARLIEST, "share.isolation.level": "read_committed"}).join()
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{broker.port}", "transactional.id": "share"})
    producer.list_topics("committed", 10)
    producer.init_transactions(20)
    for end in (producer.abort_transaction, producer.commit_transaction):
        producer.begin_transaction()
        producer.produce("committed", b"v")
        producer.flush(20)
        assert a.take(wait=100) == [], "an open transaction is not delivered"
        end(20)
    assert a.take() == [(2, 2, 1)], "only the committed record is delivered"
    assert (a.acknowledge((2, 2, ACCEPT)), a.progress()) == (0, [(4, 0)]), "markers leave no lag"


def letters_of(servers, topic, count):
    consumer = Consumer(
        {"bootstrap.servers": servers, "group.id": "letters", "enable.auto.commit": False, "fetch.wait.max.ms": 10}
    )
    consumer.assign([TopicPartition(topic, 0, 0)])
    letters = [(m.value(), *(value.decode() for _, value in m.headers())) for m in consumer.consume(count, 10)]
    consumer.close()
    return letters


def test_dead_letters(broker):
    a = (
        Member(broker, "dead")
        .prepare({**EARLIEST, "share.delivery.count.limit": "2", "errors.deadletterqueue.topic.name": "dlq.closed"}, 1)
        .join()
    )
    a.create_topic("dlq.closed")
    a.take()
    assert a.take(acks=[(0, 0, REJECT)], wait=100) == [], "a rejected record does not come again"
    assert (a.progress(), a.read_values("dlq.closed")) == ([(0, 5)], []), "it waits if the topic takes no dead letters"
    a.alter_config("dead", {"errors.deadletterqueue.topic.name": "dlq.new"}, kind=GROUP)
    assert eventually(lambda: a.progress() == [(1, 4)]), "a missing topic is created"
    a.alter_config("dead", {"errors.deadletterqueue.copy.record.enable": "true"}, kind=GROUP)
    a.take(acks=[(1, 1, RELEASE)])
    a.acknowledge((1, 1, RELEASE))
    assert letters_of(f"127.0.0.1:{broker.port}", "dlq.new", 2) == (
        [
            (None, "dead", "0", "0", "dead", "1", "Offset rejected by client."),
            (b"1", "dead", "0", "1", "dead", "2", "Offset delivery count exceeded the threshold."),
        ]
    ), "the letters"


def test_added_partitions(broker):
    a = Member(broker, "growing").prepare({}, 1).join()
    assert (a.take(wait=0), poll_until(lambda: a.progress() == [(5, 0)] and a.take(wait=0) == [], 30)) == ([], True), (
        "a new group begins at the end"
    )
    a.heartbeat(-1)
    ask(a, "CreatePartitions", 3, TimeoutMs=9000, Topics=[dict(Name="growing", Count=3, Assignments=None)])
    for partition in 1, 2:
        assert eventually(lambda p=partition: a.produce("growing", batch([b"v"] * 3), p)[0] == 0)
    ask(a, "DeleteRecords", 2, TimeoutMs=9000, Topics=[dict(Name="growing", Partitions=[dict(PartitionIndex=2, Offset=2)])])
    broker.stop()
    a = Member(broker.start(), "growing").join()
    assert_becomes(
        lambda: a.progress(), [(5, 0), (0, 3), (0, 3)], "added partitions begin at 0, and their records are lag", seconds=20
    )
    for partition, first in (1, 0), (2, 2):
        r = ask(
            a,
            "ShareFetch",
            1,
            GroupId="growing",
            MemberId="a",
            MaxWaitMs=20_000,
            MaxRecords=9,
            MaxBytes=9000,
            Topics=[dict(TopicId=a.topic_id, Partitions=[dict(PartitionIndex=partition)])],
        )
        assert (found(r, "FirstOffset"), found(r, "LastOffset")) == ([first], [2]), (
            f"all records of partition {partition} are delivered"
        )


@pytest.mark.parametrize("rounds", [1, pytest.param(10, marks=[pytest.mark.long_broker, pytest.mark.timeout(1200)])])
def test_killed_members_and_brokers(folder, rounds):
    cluster = Cluster(
        folder,
        Loopback(),
        settings=[
            *SETTINGS,
            "share.coordinator.state.topic.num.partitions=6",
            "group.share.min.session.timeout.ms=3000",
            "group.share.session.timeout.ms=3000",
            "group.share.min.heartbeat.interval.ms=500",
            "group.share.heartbeat.interval.ms=500",
        ],
    )
    output, members, dice = folder / "processed", [], random.Random(1)

    def spawn():
        with output.open("ab") as out:
            members.append(
                subprocess.Popen(
                    [sys.executable, pathlib.Path(__file__).with_name("share_consumer.py"), cluster.servers], stdout=out
                )
            )

    def progress():
        error, node = cluster.nodes[1].coordinator("work")
        with Member(cluster.nodes[1 if error else node], "work") as m:
            return m.progress()

    cluster.start()
    assert cluster.ready() and cluster.nodes[1].create("work", 100) == 0
    with cluster.nodes[1].connect() as c:
        assert (
            c.alter_config(
                "work",
                {
                    **EARLIEST,
                    "share.record.lock.duration.ms": "3000",
                    "share.delivery.count.limit": "10",
                    "errors.deadletterqueue.topic.name": "dlq.work",
                },
                kind=GROUP,
            )
            == 0
        )
    producer = Producer(
        {"bootstrap.servers": cluster.servers, "enable.idempotence": True, "log_level": 0, "reconnect.backoff.max.ms": 500}
    )
    for _ in range(20):
        spawn()
    total = 0
    for step in range(5 * rounds):
        size = output.stat().st_size
        for n in range(total, total + 2000):
            producer.produce("work", b"%d" % n, partition=n % 100)
        total += 2000
        assert producer.flush(60) == 0 and poll_until(lambda: output.stat().st_size > size, 60)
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
    assert poll_until(lambda: progress() == [(total // 100, 0)] * 100, 90, 0.2), f"all start offsets reach the end: {progress()}"
    assert "dlq.work" not in cluster.nodes[1].metadata()["topics"], "every record was accepted: none became a dead letter"
    processed = output.read_bytes().split()
    assert len({b"%d" % n for n in range(total)} - set(processed)) == 0, "no record is lost"
    assert all(n.runs for n in cluster.nodes.values()), "the brokers run"
    print(f"# {total} records, {len(processed) - total} processed again; killed: {5 * rounds} members, {rounds} brokers")
