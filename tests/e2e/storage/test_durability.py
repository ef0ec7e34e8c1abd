"""What is promised about records that were synced, and what is said about it.

Bit flips, shortened and missing files above and below the recorded durable ends, in both modes; flush.messages; damage met by
readers; what describe, the log and the metrics say.
"""

import json
import os
import re
import shutil
import subprocess
import time

import pytest

from lib.clients.disk_client import evict, flip
from lib.harness import BINARY, METADATA, Broker, Connection, array, batch, batches_of, eventually, text

STORAGE_ERROR, LEADER_NOT_AVAILABLE = 56, 5
NEVER = "log.flush.offset.checkpoint.interval.ms=3600000"  # what is synced is synced by group commit alone

pytestmark = pytest.mark.settings(NEVER, "log.journal.bytes=0")  # the journal would mend the damage


def log_of(broker, topic):
    return sorted(p for p in (broker.directory / f"{topic}-0").iterdir() if p.suffix == ".log")[-1]


def create(broker, topic, **configs):
    with Connection(broker.port) as c:
        error = c.create_topic(topic, configs=configs or None)
        if error:
            raise RuntimeError(f"create {topic}: error {error}")


def produce(broker, topic, count, acks=-1):
    with Connection(broker.port) as c:
        return [c.produce(topic, batch([b"%d" % i + bytes(200)]), acks=acks)[:2] for i in range(count)]


def values(broker, topic):
    with Connection(broker.port) as c:
        return len(c.read_values(topic, 0))


def describe(broker, topic):
    out = subprocess.run(
        [BINARY, "topic", "describe", topic, "-b", f"127.0.0.1:{broker.port}", "--output", "json"],
        capture_output=True,
        text=True,
        timeout=60,
    )
    return json.loads(out.stdout)[0] if out.stdout else {"stderr": out.stderr}


def metadata(broker, topic):
    """(error, leader) of partition 0, Metadata 1."""
    with Connection(broker.port) as c:
        r = c.request(METADATA, 1, array([text(topic)]))
        r.array(lambda: (r.i32(), r.text(), r.i32(), r.text()))
        r.i32()
        topics = r.array(
            lambda: (r.i16(), r.text(), r.i8(), r.array(lambda: (r.i16(), r.i32(), r.i32(), r.array(r.i32), r.array(r.i32))))
        )
        return topics[0][3][0][0], topics[0][3][0][2]


def is_offline(broker, topic, what, *named):
    said = broker.log()
    line = next((x for x in reversed(said.splitlines()) if f"{topic}-0" in x and "offline" in x), "")
    assert all(n in line for n in named), f"{what}: the log says which file: {line or said[-800:]}"
    assert produce(broker, topic, 1)[0][0] == STORAGE_ERROR, "... produce answers KAFKA_STORAGE_ERROR"
    with Connection(broker.port) as c:
        assert c.fetch(topic, 0)["error"] == STORAGE_ERROR, "... and fetch"
    assert metadata(broker, topic) == (LEADER_NOT_AVAILABLE, -1), "... Metadata: no leader"
    assert broker.metric("millrace_offline_partitions") >= 1, "... the metric counts it"
    partition = describe(broker, topic)["partitions"][0]
    assert "offline" in (partition["error"] or ""), f"... describe shows it: {partition}"


@pytest.mark.parametrize("mode", ["fsync", "replicated"])
def test_damage_below(broker, mode):
    """Everything was synced (in both modes): group commit, or flush.messages."""
    settings = {"durability": mode} if mode == "fsync" else {"durability": mode, "flush.messages": "1"}
    cases = {"flip": "a flipped bit", "short": "a shorter file", "segment": "a missing segment", "folder": "a missing directory"}
    for case in cases:
        create(broker, f"{mode}-{case}", **settings)
        assert [e for e, _ in produce(broker, f"{mode}-{case}", 10)] == [0] * 10, f"{mode}, {case}: produced"
    create(broker, f"{mode}-healthy", **settings)
    produce(broker, f"{mode}-healthy", 5)
    time.sleep(0.5)  # the commit file is at most 50 ms behind
    broker.kill()
    flipped = log_of(broker, f"{mode}-flip")
    size = flipped.stat().st_size
    flip(flipped, size // 2, bit=4)
    short = log_of(broker, f"{mode}-short")
    os.truncate(short, short.stat().st_size // 2)
    log_of(broker, f"{mode}-segment").unlink()
    shutil.rmtree(broker.directory / f"{mode}-folder-0")
    broker.start()
    is_offline(broker, f"{mode}-flip", f"{mode}, {cases['flip']}", flipped.name, "position")
    assert flipped.stat().st_size == size, "... and the file is as it was"
    is_offline(broker, f"{mode}-short", f"{mode}, {cases['short']}", short.name, "position")
    is_offline(broker, f"{mode}-segment", f"{mode}, {cases['segment']}", f"{mode}-segment-0")
    is_offline(broker, f"{mode}-folder", f"{mode}, {cases['folder']}", f"{mode}-folder-0")
    assert not (broker.directory / f"{mode}-folder-0").exists(), "... the directory is not recreated"
    assert values(broker, f"{mode}-healthy") == 5, "other partitions serve"
    # A clean stop and start changes nothing about it.
    broker.stop()
    broker.start()
    assert produce(broker, f"{mode}-flip", 1)[0][0] == STORAGE_ERROR, "after one more start too"
    assert [e for e, _ in produce(broker, f"{mode}-healthy", 1)] == [0], "... and others go on"


def test_damage_above(broker):
    create(broker, "above", durability="replicated")
    produce(broker, "above", 10)
    time.sleep(0.3)
    broker.kill()
    path = log_of(broker, "above")
    size = path.stat().st_size
    flip(path, size - 20, bit=4)
    broker.start()
    assert values(broker, "above") == 9, "damage above the recorded end is a torn tail: cut"
    assert [e for e, _ in produce(broker, "above", 1)] == [0], "... and appends go on"


def test_damage_in_journal(folder):
    broker = Broker(folder).start()
    create(broker, "journaled")
    produce(broker, "journaled", 10)
    broker.kill()
    path = log_of(broker, "journaled")
    os.truncate(path, path.stat().st_size // 2)
    broker.start()
    assert values(broker, "journaled") == 10, "records that the journal has are put back, also for one partition"


def test_missing_after_clean_stop(broker):
    create(broker, "gone")
    produce(broker, "gone", 3)
    assert broker.stop() == 0, "a clean stop"
    shutil.rmtree(broker.directory / "gone-0")
    broker.start()
    is_offline(broker, "gone", "a directory missing after a clean stop", "gone-0")


def test_flush_messages(broker):
    create(broker, "flush", durability="replicated", **{"flush.messages": "1"})
    create(broker, "plain", durability="replicated")
    syncs = broker.metric("millrace_sync_seconds_count")
    produce(broker, "plain", 20, acks=1)
    time.sleep(0.3)
    assert broker.metric("millrace_sync_seconds_count") == syncs, "replicated: no sync for a reply"
    produce(broker, "flush", 20, acks=1)
    assert broker.metric("millrace_sync_seconds_count") >= syncs + 20, (
        "flush.messages=1: every acks=1 append was synced before its reply"
    )
    create(broker, "aged", durability="replicated", **{"flush.ms": "100"})
    syncs = broker.metric("millrace_sync_seconds_count")
    produce(broker, "aged", 5)
    assert eventually(lambda: broker.metric("millrace_sync_seconds_count") > syncs, 5), "flush.ms: synced when it is time"


def test_background_sync(folder):
    """replicated: dirty files are synced by the checkpoint."""
    with Broker(folder, "background", settings=["log.flush.offset.checkpoint.interval.ms=1000"]) as broker:
        broker.start()
        create(broker, "slow", durability="replicated")
        produce(broker, "slow", 10)
        time.sleep(4)
        broker.kill()
        path = log_of(broker, "slow")
        os.truncate(path, path.stat().st_size - 20)
        broker.start()
        is_offline(broker, "slow", "replicated, synced in the background: damage is damage", path.name)


def test_what_is_shown(broker):
    create(broker, "shown")
    create(broker, "shown-too", durability="replicated")
    produce(broker, "shown", 5)
    first, second = describe(broker, "shown"), describe(broker, "shown-too")
    assert (first.get("durability"), second.get("durability")) == ("fsync", "replicated"), "describe shows the mode"
    took = first["partitions"][0].get("fsync_us")
    assert isinstance(took, int) and 0 < took < 10_000_000, f"... and how long a sync takes: {took}"
    assert re.search(rf"{re.escape(str(broker.directory))}.*fdatasync.*\d+ us", broker.log()), (
        "the start-up log says it for the directory"
    )
    assert broker.metric("millrace_synced_records_total") >= 5, "metrics: records per sync"
    assert not list(broker.directory.glob("*probe*")), "nothing is left of the probe"


def test_cold_damage(broker):
    """Below the recovery point nobody looks at the start; a reader does."""
    create(broker, "cold", **{"segment.bytes": "1048576"})
    with Connection(broker.port) as c:
        for i in range(30):
            c.produce("cold", batch([b"%d" % i + bytes(100_000)]))
    broker.stop()
    path = broker.segments("cold")[0]
    flip(path, path.stat().st_size // 2 + 1000, bit=4)
    evict(path)
    broker.start()
    seen, error = 0, 0
    with Connection(broker.port) as c:
        while seen < 30 and not error:
            answer = c.fetch("cold", seen)
            error = answer["error"]
            if error or not answer["records"]:
                break
            seen = batches_of(answer["records"])[-1]["last"] + 1
    assert error == STORAGE_ERROR, "a reader meets the damage"
    assert 0 < seen < 11, "... behind what is healthy"
    assert re.search(rf"damaged.*{path.name}.*position \d+", broker.log()), "... the log names file and position"
    assert broker.metric("millrace_damaged_batches_total") >= 1, "... a metric counts it"
    with Connection(broker.port) as c:
        assert c.fetch("cold", seen + 1)["error"] == 0, "... what lies behind it is readable"
    assert [e for e, _ in produce(broker, "cold", 1)] == [0], "... and appends go on"
