"""Makes the file operations of a broker fail, one by one, and watches what it does about it.

A small library (lib/faults/disk_shim.c) is preloaded into the broker and makes chosen operations fail. The broker has two
data directories; a producer writes to four partitions with acks=all all the time. The rules for a failing medium (EIO on
write, on fsync, on a rename, on a directory's sync, at the n-th operation for random n):

- the directory is fenced within a second: its partitions answer KAFKA_STORAGE_ERROR, /health says so, DescribeLogDirs too;
- nothing in it is acknowledged after the failure, though the next fsync would succeed;
- the other directory goes on;
- after a restart everything acknowledged is there.

And: ENOSPC and short writes fence nothing, a slow disk does not stop what does not wait for it, a broker whose only directory
fails ends with exit code 5, one that cannot read a directory at its start serves the others and recreates no partition.
"""

import random
import select
import shutil
import time

import pytest

from lib.clients.disk_client import REQUEST_TIMED_OUT, STORAGE_ERROR, Acked, create_topic, log_dirs, metadata, read_all
from lib.faults.shimmed import EIO, ENOSPC, EROFS, Shimmed
from lib.harness import Connection, array, batch, eventually, i8, i16, i32, poll_until, text

PARTITIONS = 4
FENCE_SECONDS = 1.0


def partitions_in(directory, topic):
    return {int(p.name.rpartition("-")[2]) for p in directory.glob(f"{topic}-*") if p.name.rpartition("-")[2].isdigit()}


def await_refusal(acked, topic, victims, others, broker, seconds):
    """Produces everywhere until each victim was refused with 56; (when, codes seen, acks of victims after the hit)."""
    refused, codes, late, deadline = {}, set(), 0, time.monotonic() + seconds
    while len(refused) < len(victims) and time.monotonic() < deadline:
        for p in sorted(victims | others):
            sent = time.monotonic()
            error, _ = acked.produce(topic, p, random.randrange(50, 3000))
            hit = broker.hit_at()
            if p in victims:
                codes.add(error)
                if error == STORAGE_ERROR:
                    refused.setdefault(p, time.monotonic())
                if error == 0 and hit is not None and sent > hit + 0.02:
                    late += 1
    return refused, codes, late


@pytest.mark.parametrize(
    ("number", "kind"), list(enumerate(["sync", "write", "directory-sync", "rename", "read-only", "sync"] * 2))
)
def test_a_failing_directory_is_fenced(folder, shim, seed, number, kind):
    """One broker, one failure in its second directory."""
    random.seed(seed + number)
    name = f"{number} {kind}"
    first, second = folder / "a", folder / "b"
    broker = Shimmed(folder, "broker", shim, [first, second]).start()
    acked = Acked(broker.port)
    with Connection(broker.port) as c:
        create_topic(c, "t", PARTITIONS)
        for p in range(PARTITIONS):
            eventually(lambda p=p: acked.produce("t", p)[0] == 0)
    victims, others = partitions_in(second, "t"), partitions_in(first, "t")
    assert victims and others, f"{name}: partitions lie in both directories: {(victims, others)}"
    n = random.randrange(1, 40)
    part = {
        "sync": f"{second}/t-",
        "write": f"{second}/t-",
        "directory-sync": f"{second}",
        "rename": f"{second}/",
        "read-only": f"{second}/t-",
    }[kind]
    operation = {"directory-sync": "sync", "read-only": "write"}.get(kind, kind)
    n = {"rename": random.randrange(1, 3)}.get(kind, n)
    broker.rule(f"{operation} {part} {n} 1 error {EROFS if kind == 'read-only' else EIO}")
    refused, codes, late = await_refusal(acked, "t", victims, others, broker, 20)
    hit = broker.hit_at()
    assert hit and len(refused) == len(victims), (
        f"{name}: the {n}. operation failed and every partition there is refused: hit {hit}, refused {refused}, codes {codes}"
    )
    took = max(refused.values()) - hit
    assert took <= FENCE_SECONDS, f"{name}: fenced {took * 1000:.0f} ms after the failure"
    assert late == 0, f"{name}: no acknowledgement after the failure"
    assert codes <= {0, STORAGE_ERROR, 7}, f"{name}: only codes that are true"
    with Connection(broker.port) as c:
        status, body = broker.get("/health")
        assert status == 503 and str(second) in body, f"{name}: /health says it: {status} {body}"
        assert log_dirs(c) == {str(first): 0, str(second): STORAGE_ERROR}, f"{name}: DescribeLogDirs says it"
        for error, index, leader, offline in metadata(c, "t"):
            good = (error, leader, offline) == ((5, -1, [1]) if index in victims else (0, 1, []))
            assert good, f"{name}: metadata of partition {index}: {(error, leader, offline)}"
        for p in sorted(victims):
            assert c.fetch("t", 0, p)["error"] == STORAGE_ERROR, f"{name}: fetch of partition {p} is refused"
        for p in sorted(others):
            assert acked.produce("t", p)[0] == 0, f"{name}: partition {p} takes records"
            assert len(read_all(c, "t", p)[0]) > 0, f"{name}: partition {p} is read"
        assert create_topic(c, "u", 2)[0] == 0, f"{name}: a topic is created in the other directory"
        assert not partitions_in(second, "u"), f"{name}: ... and only there"
    broker.rule()
    broker.kill()
    broker.start()
    with Connection(broker.port) as c:
        wrong = acked.missing(c)
        assert not wrong, f"{name}: all {acked.count()} acknowledged records are there after a restart"
    assert broker.stop() == 0, f"{name}: clean stop"


def test_passing_faults_fence_nothing(folder, shim):
    """What is no failure of the medium fences nothing."""
    # The shim refuses writes into reserved blocks, too, on which the tail buffer relies. busy_logs.py fills a real disk.
    broker = Shimmed(folder, "broker", shim, [folder / "a"])
    broker.settings.append("log.tail.buffer.bytes=0")
    broker.start()
    acked = Acked(broker.port)
    with Connection(broker.port) as c:
        create_topic(c, "t", 2)
        eventually(lambda: acked.produce("t", 0)[0] == 0 and acked.produce("t", 1)[0] == 0)
        segment = f"{folder}/a/t-0/{0:020}.log"  # not the directory: a checkpoint may write the indexes at any time
        for name, rule in (
            ("no space", f"write {segment} 3 5 error {ENOSPC}"),
            ("short write", f"write {segment} 2 1 short 37"),
            ("no space for any file", f"write {folder}/a/ 1 20 error {ENOSPC}"),
            ("no space for new files", f"open {folder}/a/t-0 1 6 error {ENOSPC}"),
        ):
            # No refusal of the rule before: the broker looks at the room once a second.
            eventually(lambda: all(acked.produce("t", 0)[0] == 0 for _ in range(5)), 10)
            broker.rule(rule)
            codes = [acked.produce("t", 0, 3000)[0] for _ in range(60)]
            # The result of a partial write is unknown (7): power may fail before its removal is on the disk. Until then
            # further batches are refused without being written (56).
            refusals = [code for code in codes if code != 0]
            first = REQUEST_TIMED_OUT if name == "short write" else STORAGE_ERROR
            assert set(refusals[:1]) <= {first} and set(refusals[1:]) <= {STORAGE_ERROR}, (
                f"{name}: refused or taken, nothing else: {refusals}"
            )
            if not name.endswith("files"):
                assert refusals, f"{name}: some were refused"
            broker.rule()
            assert poll_until(lambda: acked.produce("t", 0)[0] == 0, 10), f"{name}: taken again"
            assert broker.get("/health")[0] == 200, f"{name}: health"
        # The metadata log waits for room, and goes on.
        broker.rule(f"write {folder}/a/__cluster_metadata-0 1 1000000 error {ENOSPC}")
        c.send(19, 2, topic_request("later"))
        time.sleep(0.6)
        assert acked.produce("t", 1)[0] == 0, "metadata log without room: records are taken"
        with Connection(broker.port) as d:
            error, why = create_topic(d, "refused")
            assert error == STORAGE_ERROR and "full" in (why or ""), (
                f"metadata log without room: changes are refused with the reason: {error} {why}"
            )
        broker.rule()
        _, r = c.receive()
        r.i32()
        assert r.array(lambda: (r.text(), r.i16(), r.text()))[0][1] == 0, (
            "metadata log without room: what waited is done when there is some"
        )
        assert poll_until(lambda: create_topic(c, "more")[0] in (0, 36), 5) is True, "and more"
        # Slow: what does not wait for the disk does not wait.
        broker.rule(f"sync {folder}/a/ 1 1000000 slow 1500")
        began = time.monotonic()
        slow = Connection(broker.port)
        slow.send_produce("t", batch([b"slow"]), 0)
        for _ in range(50):
            metadata(c, "t")
        assert not select.select([slow.socket], [], [], 0)[0], "slow fsync: metadata is answered meanwhile"
        slow.receive()
        took = time.monotonic() - began
        assert took >= 1.5, f"slow fsync: the acknowledgement waited {took * 1000:.0f} ms for it"
        slow.socket.close()
        broker.rule()
    broker.kill()
    broker.start()
    with Connection(broker.port) as c:
        wrong = acked.missing(c)
        assert not wrong, f"passing faults: all {acked.count()} acknowledged records are there"
    assert broker.stop() == 0, "passing faults: clean stop"


def topic_request(name):
    return array([text(name) + i32(1) + i16(1) + array([]) + array([])]) + i32(10000) + i8(0)


def test_the_only_directory_fails(folder, shim):
    broker = Shimmed(folder, "broker", shim, [folder / "a"]).start()
    acked = Acked(broker.port)
    with Connection(broker.port) as c:
        create_topic(c, "t")
    eventually(lambda: acked.produce("t")[0] == 0)
    broker.rule(f"sync {folder}/a/t-0 5 1 error {EIO}")
    began = time.monotonic()
    while broker.process.poll() is None and time.monotonic() - began < 15:
        acked.produce("t")
    assert broker.process.poll() == 5, "the only directory failed: exit code"
    assert "every data directory failed" in broker.log(), "the only directory failed: the log says so"
    broker.rule()
    broker.start()
    with Connection(broker.port) as c:
        assert not acked.missing(c), "the only directory failed: everything acknowledged is there"
    broker.stop()


def test_the_metadata_directory_fails(folder, shim):
    """The metadata log's directory fails, the other lives: its partitions go on, changes are refused."""
    first, second = folder / "a", folder / "b"
    broker = Shimmed(folder, "broker", shim, [first, second]).start()
    acked = Acked(broker.port)
    with Connection(broker.port) as c:
        create_topic(c, "t", PARTITIONS)
        for p in range(PARTITIONS):
            eventually(lambda p=p: acked.produce("t", p)[0] == 0)
        others = partitions_in(second, "t")
        broker.rule(f"sync {first}/__cluster_metadata 1 1 error {EIO}")
        c.send(19, 2, topic_request("x"))
        assert eventually(lambda: broker.get("/health")[0] == 503, 2), "metadata log failed: its directory is fenced"
        with Connection(broker.port) as d:
            assert create_topic(d, "y")[0] == STORAGE_ERROR, "metadata log failed: changes are refused"
            for p in sorted(others):
                assert acked.produce("t", p)[0] == 0, f"metadata log failed: partition {p} of the other directory takes records"
                assert len(read_all(d, "t", p)[0]) > 0, f"metadata log failed: partition {p} is read"
    broker.rule()
    broker.kill()
    broker.start()
    with Connection(broker.port) as c:
        assert not acked.missing(c), "metadata log failed: everything acknowledged is there"
    broker.stop()


def test_unreadable_at_start(folder, shim):
    first, second = folder / "a", folder / "b"
    broker = Shimmed(folder, "broker", shim, [first, second]).start()
    acked = Acked(broker.port)
    with Connection(broker.port) as c:
        create_topic(c, "t", PARTITIONS)
        for p in range(PARTITIONS):
            eventually(lambda p=p: acked.produce("t", p)[0] == 0)
    victims, others = partitions_in(second, "t"), partitions_in(first, "t")
    broker.stop()

    def judge(what, code):
        acked.connection = None
        with Connection(broker.port) as c:
            for p in sorted(victims):
                assert acked.produce("t", p)[0] == STORAGE_ERROR, f"{what}: partition {p}"
            for p in sorted(others):
                assert acked.produce("t", p)[0] == 0, f"{what}: partition {p}"
            assert partitions_in(first, "t") == others, f"{what}: no partition was recreated"
            assert log_dirs(c).get(str(second)) == code, f"{what}: DescribeLogDirs"

    broker.rule(f"open {second}/meta.properties 1 1000 error {EIO}")
    broker.start()
    judge("unreadable at start", STORAGE_ERROR)
    broker.kill()
    broker.start()
    judge("unreadable again", STORAGE_ERROR)
    broker.stop()
    broker.rule()
    # Another disk, empty, in its place: the partitions are missed, not empty.
    second.rename(folder / "away")
    broker.start()
    judge("replaced by an empty directory", 0)
    broker.stop()
    broker.start()
    judge("replaced, started again", 0)
    broker.stop()
    shutil.rmtree(second)
    (folder / "away").rename(second)
    broker.start()
    with Connection(broker.port) as c:
        wrong = acked.missing(c)
        assert not wrong, "the directory is back: everything is there"
    broker.stop()
    broker.rule(f"open {first}/meta.properties 1 1000 error {EIO}")
    code, said = broker.run_to_end(environment=broker.preload)
    assert code not in (0, "still running") and "holds the metadata log" in said, (
        f"the metadata log's directory cannot be read: the start fails and says why: {code} {said[-500:]}"
    )
