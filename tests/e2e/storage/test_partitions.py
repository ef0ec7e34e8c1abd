"""Many partitions in few descriptors: created, some written to, restarted cleanly and after a kill.

What was never written has nothing on disk; a clean start opens nothing; a kill loses nothing; descriptors stay below a low
limit throughout. No times are judged here: bench/partitions prints them.
"""

import os
import pathlib
import re
import subprocess

import pytest

from lib.harness import BINARY, DELETE_TOPICS, Broker, Connection, array, batch, i32, text

COUNT = 2000
EACH = 100  # partitions of a topic
WRITTEN = 400
DESCRIPTORS = 256
LIMITED = ["prlimit", f"--nofile={DESCRIPTORS * 2}"]


def partitions(broker):
    return sorted(
        p.name for p in broker.directory.iterdir() if p.is_dir() and p.name.startswith("many") and not p.name.endswith("-delete")
    )


def descriptors(broker):
    return len(os.listdir(f"/proc/{broker.process.pid}/fd"))


def open_logs(broker):
    """Files of partitions that are open."""
    found = 0
    for fd in pathlib.Path(f"/proc/{broker.process.pid}/fd").iterdir():
        try:
            found += "/many" in os.readlink(fd)
        except OSError:
            pass
    return found


def spread(count):
    """(topic, partition) of those that are written to."""
    return [(f"many{i * 7 % (COUNT // EACH)}", i * 7 // (COUNT // EACH) % EACH) for i in range(count)]


def read_all(broker, expected, what):
    wrong = []
    with Connection(broker.port) as c:
        for (topic, partition), values in expected.items():
            got = [v for _, v in c.read_values(topic, 0, partition)]
            if got != values:
                wrong.append((topic, partition, got, values))
    assert not wrong, f"{what}: every record is there: {wrong[:3]}"


def write(broker, expected, names, what):
    with Connection(broker.port) as c:
        for topic, partition in names:
            value = b"%s of %s-%d" % (what, topic.encode(), partition)
            error, offset = c.produce(topic, batch([value]), partition)[:2]
            row = expected.setdefault((topic, partition), [])
            if (error, offset) != (0, len(row)):
                pytest.fail(f"produce {what!r} to {topic}-{partition}: {(error, offset, len(row))}")
                return
            row.append(value)


def test_many_partitions_in_few_descriptors(folder):
    broker = Broker(folder)
    broker.start(prefix=LIMITED)
    with Connection(broker.port, timeout=60) as c:
        errors = [c.create_topic(f"many{t}", EACH) for t in range(COUNT // EACH)]
    assert errors == [0] * (COUNT // EACH), f"{COUNT} partitions are created"
    assert partitions(broker) == [], "nothing of them is on disk"
    assert open_logs(broker) == 0, "... and none is open"

    expected = {}
    names = list(dict.fromkeys(spread(WRITTEN)))
    write(broker, expected, names, b"first")
    assert partitions(broker) == sorted(f"{t}-{p}" for t, p in names), "only those written to are on disk"
    assert all((broker.directory / n / "partition.metadata").exists() for n in partitions(broker)), (
        "every one of them says whose it is"
    )
    assert descriptors(broker) < DESCRIPTORS * 2, f"descriptors stay below {DESCRIPTORS * 2}"
    read_all(broker, expected, "while it runs")

    assert broker.stop(60) == 0, "a clean stop: exit code 0"
    mark = len(broker.log())
    broker.start(prefix=LIMITED)
    assert open_logs(broker) == 0, "a clean start opens no log"
    assert "scanned" not in broker.log()[mark:], f"... and scans none: {broker.log()[mark:][:500]}"
    with Connection(broker.port) as c:
        ends = {n: c.list_offset(n[0], -1, n[1])[2] for n in names}
        starts = {n: c.list_offset(n[0], -2, n[1])[2] for n in names}
        assert set(ends.values()) == {1} and set(starts.values()) == {0} and open_logs(broker) == 0, (
            "the ends are known without opening one"
        )
    read_all(broker, expected, "after a clean restart")
    write(broker, expected, names[: len(names) // 2], b"second")

    broker.kill()
    broker.start(prefix=LIMITED)
    with broker.connect(), broker.connect():  # few descriptors are enough for several clients
        read_all(broker, expected, "after kill -9")
    assert descriptors(broker) < DESCRIPTORS * 2, f"descriptors stay below {DESCRIPTORS * 2}"
    assert partitions(broker) == sorted(f"{t}-{p}" for t, p in names), "a kill makes no directories"
    fresh = [n for n in spread(WRITTEN * 2) if n not in expected][:50]
    write(broker, expected, [*fresh, *names[:50]], b"third")
    assert broker.stop(60) == 0, "a clean stop after that: exit code 0"
    broker.start(prefix=LIMITED)
    read_all(broker, expected, "after another clean restart")
    broker.kill()
    broker.start(prefix=LIMITED)
    read_all(broker, expected, "after a kill of a broker that only read")

    topic = names[0][0]
    with Connection(broker.port) as c:
        c.request(DELETE_TOPICS, 1, array([text(topic)]) + i32(10000))
        assert c.create_topic(topic, EACH) == 0, "a topic is recreated under its old name"
        old = next(n for n in names if n[0] == topic)
        assert c.read_values(topic, 0, old[1]) == [], "... and holds nothing of the old one"
        assert c.produce(topic, batch([b"fresh"]), old[1])[:2] == (0, 0), "... and takes records"
    broker.kill()
    broker.start(prefix=LIMITED)
    with Connection(broker.port) as c:
        assert c.read_values(topic, 0, old[1]) == [(0, b"fresh")], "... which a kill keeps"

    # A manifest that says more than the disk holds.
    assert broker.stop(60) == 0, "a clean stop: exit code 0"
    victim = next(n for n in names if n[0] != topic)
    (broker.directory / f"{victim[0]}-{victim[1]}").rename(pathlib.Path(broker.folder) / "taken")
    broker.start(prefix=LIMITED)
    with Connection(broker.port) as c:
        error = c.produce(victim[0], batch([b"lost"]), victim[1])[0]
        assert error != 0, "a written partition whose directory is gone is not taken for an empty one"
    broker.stop(60)


def test_small_partitions_are_read_from_the_disk_together(folder):
    with Broker(folder, "cold").start() as broker:
        with broker.connect() as c:
            assert c.create_topic("small", EACH) == 0
            for p in range(EACH):
                assert c.produce("small", batch([b"%d" % p]), p, 1)[0] == 0
        assert broker.stop() == 0
        broker.start()
        command = [BINARY, "consume", "small", "--exit-at-end", "-b", f"127.0.0.1:{broker.port}"]
        values = subprocess.run(command, capture_output=True, timeout=60, check=True).stdout.split()
        assert sorted(map(int, values)) == list(range(EACH))
        assert 0 < int(re.search(r'millrace_requests_total{api="Fetch"} (\d+)', broker.metrics())[1]) < 10
