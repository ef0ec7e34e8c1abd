"""The header deliver-at, and the delay before a redelivery. A record that is late fails only by never arriving."""

import json
import random
import tarfile
import time

import pytest
from confluent_kafka import Producer, ShareConsumer

from lib import mirrors
from lib.clients.disk_client import flip
from lib.harness import ROOT, Broker, array, assert_becomes, batch, i32, i64, record, text
from lib.protocol.share_member import DELETE_RECORDS, GROUP, Member
from lib.services import millrace

ACCEPT, RELEASE, REJECT, INVALID_RECORD = 1, 2, 3, 87
EARLIEST = {"share.auto.offset.reset": "earliest"}
HOUR = 3_600_000

pytestmark = pytest.mark.settings(
    "share.coordinator.state.topic.num.partitions=1", "offsets.topic.num.partitions=1", "group.share.assignment.interval.ms=0"
)


def now_ms():
    return int(time.time() * 1000)


def timed(*times):
    """A batch with a record for each time, which may be None. The values count from 0."""
    headers = [{} if at is None else {b"deliver-at": str(at).encode()} for at in times]
    return batch(times, records=b"".join(record(b"%d" % n, None, n, headers=h) for n, h in enumerate(headers)))


def arrivals(member, count):
    """The times at which the next records arrive, by offset. They are not acknowledged."""
    times = {}
    while len(times) < count:
        taken = member.take()
        assert taken, times
        times |= {offset: now_ms() for first, last, _ in taken for offset in range(first, last + 1)}
    return times


def test_a_record_waits_for_its_time_through_a_restart(broker):
    a = Member(broker, "jobs").prepare(EARLIEST).join()
    soon = now_ms() + 500
    assert a.produce("jobs", timed(soon + HOUR, None, soon, soon - HOUR))[0] == 0
    times = arrivals(a, 3)
    assert sorted(times) == [1, 2, 3] and times[2] >= soon
    assert a.acknowledge((1, 3, ACCEPT)) == 0
    assert_becomes(a.progress, [(0, 1)], "the start offset stays at the record that waits")
    assert json.loads(millrace(broker, "group", "describe", "jobs", "--json")[1])[0]["waiting_records"] == 1

    later = now_ms() + 700
    assert a.produce("jobs", timed(later, None))[0] == 0
    assert 5 in arrivals(a, 1) and a.acknowledge((5, 5, ACCEPT)) == 0
    broker.kill()
    b = Member(broker.start(), "jobs", "b").join()
    assert (b.take(), b.values) == ([(4, 4, 1)], [b"0"]) and now_ms() >= later
    assert b.take(acks=[(4, 4, REJECT)], wait=100) == [], "nothing comes twice"
    assert_becomes(b.progress, [(0, 1)], "the rejected record is complete")
    assert b.read_values("dlq.share.jobs") == [(0, b"0")]


def test_a_deleted_record_stops_waiting(broker):
    a = Member(broker, "jobs").prepare(EARLIEST).join()
    a.produce("jobs", timed(now_ms() + HOUR, None))
    assert (a.take(), a.acknowledge((1, 1, ACCEPT))) == ([(1, 1, 1)], 0)
    a.request(DELETE_RECORDS, 1, array([text("jobs") + array([i32(0) + i64(2)])]) + i32(5000))
    broker.stop()
    b = Member(broker.start(), "jobs", "b").join()
    assert_becomes(lambda: (b.take(wait=50), b.progress()), ([], [(2, 0)]), "the new leader does not find it")


@pytest.mark.parametrize("is_repaired", [False, True])
def test_a_damaged_batch_holds_up_only_its_own_records(broker, is_repaired):
    a = Member(broker, "jobs").prepare(EARLIEST).join()
    due = now_ms() + 1000
    for times in [due], [due - 1] * 20, [due + HOUR] * 3 + [due, None]:
        assert a.produce("jobs", timed(*times))[0] == 0
    assert (a.take(), a.acknowledge((25, 25, ACCEPT))) == ([(25, 25, 1)], 0)
    broker.stop()
    (segment,) = broker.directory.glob("jobs-0/*.log")
    damaged = segment.read_bytes().index(b"%d" % (due - 1))
    flip(segment, damaged)
    b = Member(broker.start(), "jobs", "b").join()
    assert sorted(arrivals(b, 2)) == [0, 24] and b.acknowledge((0, 0, ACCEPT), (24, 24, ACCEPT)) == 0
    broker.stop()
    if is_repaired:
        assert mirrors.millrace("disk", "repair", segment.parent, "--skip-damaged", "--yes").returncode == 0
    else:
        flip(segment, damaged)  # as if an intact replica took over
    c = Member(broker.start(), "jobs", "c").join()
    if not is_repaired:
        assert sorted(arrivals(c, 20)) == list(range(1, 21)) and c.acknowledge((1, 20, ACCEPT)) == 0
    assert_becomes(lambda: (c.take(wait=50), c.progress()), ([], [(21, 3)]), "only the last three records wait")


def test_nothing_asks_for_a_delay_before_an_upgrade_is_finalized(folder):
    with tarfile.open(ROOT / "tests/formats/level-2.tar.xz") as archive:
        archive.extractall(folder, filter="data")
    with Broker(folder, directory=folder / "stopped").start() as broker:
        c = broker.connect()
        later = ["produce", "orders", "--delay", "1h"]
        backoff = ["config", "set", "--group", "workers", "share.redelivery.delay.ms=1000"]
        for words in later, backoff:
            code, said = millrace(broker, *words, given="x\n")
            assert code != 0 and "millrace cluster finalize" in said
        assert c.produce("orders", timed(None, now_ms() - HOUR))[0] == 0
        assert millrace(broker, "cluster", "finalize", "--yes")[0] == 0
        for words in later, backoff:
            assert_becomes(lambda: millrace(broker, *words, given="x\n")[0], 0, words[0])


def test_the_delay_before_a_redelivery_grows(broker):
    a = Member(broker, "jobs").prepare({**EARLIEST, "share.redelivery.delay.ms": "150"}, 1).join()
    assert (a.take(), a.acknowledge((1, 4, ACCEPT))) == ([(0, 4, 1)], 0)
    for deliveries, delay in (2, 150), (3, 300):
        released = now_ms()
        assert a.take(acks=[(0, 0, RELEASE)]) == [(0, 0, deliveries)]
        assert now_ms() - released >= delay


def test_a_record_that_cannot_be_delivered_at_its_time_is_rejected(broker):
    a = Member(broker, "jobs").prepare(EARLIEST).join()
    code, said = millrace(broker, "produce", "jobs", "--delay", "8d", given="x\n")
    assert code != 0 and "retention.ms" in said
    for unreadable in ("soon", now_ms() // 1000, "2027-03-01T09:00:00"):
        assert a.produce("jobs", timed(None, unreadable))[0] == INVALID_RECORD
    assert millrace(broker, "produce", "jobs", "--deliver-at", "2020-01-01T01:00+01:00", given="x\n")[0] == 0
    assert "deliver-at=2020-01-01T00:00:00.000Z" in millrace(broker, "consume", "jobs", "--from=-1", "-e", "-f", "%h")[1]

    b = Member(broker, "other").prepare(EARLIEST).join()
    assert b.alter_config("other", {"message.deliver.at.enable": "false"}) == 0
    assert_becomes(lambda: b.produce("other", timed("soon", now_ms() + HOUR))[0], 0, "a topic may use the header otherwise")
    assert b.take() == [(0, 1, 1)]
    assert "would be delivered at once" in millrace(broker, "produce", "other", "--delay", "1h", given="x\n")[1]


@pytest.mark.long_broker
def test_librdkafka_gets_each_record_at_its_time_although_the_leader_dies(cluster):
    assert cluster.nodes[1].create("jobs", 2) == 0
    with cluster.nodes[1].connect() as c:
        assert_becomes(lambda: c.alter_config("workers", EARLIEST, kind=GROUP), 0, "configured")
    quiet = {"bootstrap.servers": cluster.servers, "log_level": 0, "reconnect.backoff.max.ms": 200}
    consumer = ShareConsumer({**quiet, "group.id": "workers"})
    consumer.subscribe(["jobs"])
    producer, seen, dice = Producer({**quiet, "compression.type": "lz4", "enable.idempotence": True}), set(), random.Random(1)

    def consume_until(count):
        deadline = time.monotonic() + 120
        while len(seen) < count:
            assert time.monotonic() < deadline, f"{len(seen)} of {count}"
            for job in consumer.poll(0.1):
                if not job.error():
                    assert int(dict(job.headers() or {}).get("deliver-at", 0)) <= now_ms(), "no record is early"
                    seen.add(job.value())

    try:
        producer.produce("jobs", b"first")
        consume_until(1)
        for n in range(3000):
            headers = {"deliver-at": str(now_ms() + dice.randrange(4000))} if n % 5 else {}
            producer.produce("jobs", b"%d" % n, partition=n % 2, headers=headers)
        assert producer.flush(60) == 0
        consume_until(1000)
        cluster.nodes[cluster.leader("jobs")].kill()
        consume_until(3001)
    finally:
        consumer.close()
