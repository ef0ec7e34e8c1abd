"""Logs that are busy enough for the tail buffer and for zeros written ahead, under kills, power cuts, and full and failing disks.

Each partition has one writer, which sends batches from a fixed list in a fixed order. So the log must be a prefix of that
sequence, byte for byte, and at least as long as what was acknowledged. Needs root for its loop devices.

To try another file system, set MILLRACE_FILE_SYSTEM (ext4, xfs, btrfs) and MILLRACE_MOUNT_OPTIONS, and MILLRACE_NO_BUFFER=1
if the broker must do without a tail buffer there.
"""

import contextlib
import os
import pathlib
import random
import shutil
import signal
import struct
import subprocess
import threading
import time

import pytest

from lib.clients.disk_client import DIRECT_BYTES, REQUEST_TIMED_OUT, SMALL_BUFFER, STORAGE_ERROR, evict
from lib.faults import loop_image
from lib.faults.shimmed import Shimmed
from lib.harness import BINARY, Broker, batch, eventually, poll_until

PARTITIONS = 3
CHECKED_FROM = 16  # the broker sets offset and leader epoch of a batch
BATCHES = []
ROUNDS = 4  # of kills, and of power cuts
FILE_SYSTEM, MOUNT_OPTIONS = os.environ.get("MILLRACE_FILE_SYSTEM", "ext4"), os.environ.get("MILLRACE_MOUNT_OPTIONS", "")
NO_BUFFER = bool(os.environ.get("MILLRACE_NO_BUFFER"))

pytestmark = pytest.mark.disks


@pytest.fixture(autouse=True)
def batches(seed):
    sizes = [random.randrange(100, 4000) for _ in range(8)] + [random.randrange(8000, 24000) for _ in range(20)] + [150_000]
    BATCHES[:] = [batch([random.randbytes(size)]) for size in sizes]


@pytest.fixture
def image(request, folder, loop_devices):
    """Its parameter is its size in megabytes."""
    return loop_image.Image(folder, "disk", getattr(request, "param", 1024 + 100 * ROUNDS), FILE_SYSTEM, MOUNT_OPTIONS)


def batch_at(partition, offset):
    return BATCHES[(offset * (partition + 1) + offset // len(BATCHES) + partition) % len(BATCHES)]


class Topic:
    """Each batch has one record, so a batch's number is its offset."""

    def __init__(self, broker, name, acks, **configs):
        self.broker, self.name, self.acks = broker, name, acks
        self.acked = [0] * PARTITIONS
        self.read = [0] * PARTITIONS  # compared up to here
        self.errors = []
        with broker.connect() as c:
            if error := c.create_topic(name, PARTITIONS, configs=configs):
                raise RuntimeError(f"topic {name}: error {error}")

    def ends(self):
        with self.broker.connect() as c:

            def end(p):
                error, _, offset = c.list_offset(self.name, -1, p)
                return None if error else [offset]

            return [eventually(lambda: end(p))[0] for p in range(PARTITIONS)]

    def write(self, partition, offset, stop):
        with contextlib.suppress(OSError, EOFError), self.broker.connect(30) as c:
            while not stop.is_set():
                error, base = c.produce(self.name, batch_at(partition, offset), partition, self.acks)[:2]
                if error or base != offset:
                    return self.errors.append(error or f"offset {base} in place of {offset}")
                self.acked[partition] = offset = offset + 1

    @contextlib.contextmanager
    def written(self):
        """Writers run until the block ends, or until their first error."""
        stop = threading.Event()
        writers = [threading.Thread(target=self.write, args=(p, end, stop)) for p, end in enumerate(self.ends())]
        for w in writers:
            w.start()
        try:
            yield
        finally:
            stop.set()
            for w in writers:
                w.join()

    def compare(self, c, partition):
        """Fetches once from where the comparison stopped. Returns the number of batches."""
        answer = c.fetch(self.name, self.read[partition], partition, size=1 << 20, wait=20)
        if answer["error"]:
            raise RuntimeError(f"{self.name}-{partition} at {self.read[partition]}: error {answer['error']}")
        data, at, before = answer["records"], 0, self.read[partition]
        while at < len(data):
            offset, expected = self.read[partition], batch_at(partition, self.read[partition])
            if (
                struct.unpack_from(">q", data, at)[0] != offset
                or data[at + CHECKED_FROM : at + len(expected)] != expected[CHECKED_FROM:]
            ):
                raise RuntimeError(f"{self.name}-{partition} has other bytes at offset {offset}")
            at += len(expected)
            self.read[partition] += 1
        return self.read[partition] - before

    def check(self, what, again=False):
        if again:
            self.read = [0] * PARTITIONS
        ends = self.ends()
        with self.broker.connect() as c:
            for p in range(PARTITIONS):
                while self.compare(c, p):
                    pass
        assert self.read == ends and all(end >= acked > 0 for end, acked in zip(ends, self.acked)), (
            f"{what}: all {sum(self.acked)} acknowledged batches are there: {(self.read, ends, self.acked)}"
        )


@contextlib.contextmanager
def busy(topic):
    """Inside the block the buffer's writes have begun or, without a buffer, as much is written as they would need."""

    def progress():
        return sum(topic.acked) // 300 if NO_BUFFER else topic.broker.metric(DIRECT_BYTES)

    before = progress()
    with topic.written():
        if not poll_until(lambda: progress() > before, 20):
            raise RuntimeError(f"the buffer writes nothing; errors of the writers: {topic.errors}\n{topic.broker.log()[-1500:]}")
        yield


def verify(what, directory):
    done = subprocess.run([BINARY, "verify", "disk", directory], capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, f"{what}: verify disk finds no damage: {done.stdout[-1500:] + done.stderr}"
    return done.stdout


def stop_cleanly(what, broker):
    assert broker.stop(60) == 0, f"{what}: a clean stop"
    assert [*broker.directory.glob("tail-*"), *broker.directory.glob("record-*")] == [], "... leaves no buffer and no journal"
    verify(what, broker.directory)


def test_kills(folder, image):
    with Broker(folder, "kills", image.path / "kills", [SMALL_BUFFER]).start() as broker:
        topic = Topic(broker, "kills", 1, durability="replicated", **{"segment.bytes": str(6 << 20)})
        for n in range(ROUNDS):
            with busy(topic):
                time.sleep(random.uniform(0, 0.1))
                broker.kill()
            verify(f"kill {n + 1}", broker.directory)
            broker.start()
            topic.check(f"kill {n + 1}")
        said = "no tail buffer" if NO_BUFFER else "restored from the tail buffer"
        assert said in broker.log(), f"the log says '{said}'"
        with busy(topic):
            pass
        stop_cleanly("kills", broker)
        broker.start()
        topic.check("after the clean stop", again=True)


@pytest.mark.skipif(NO_BUFFER, reason="there is no tail buffer")
@pytest.mark.alone
def test_readers(folder, image):
    with Broker(folder, "readers", image.path / "readers", ["log.tail.buffer.bytes=33554432"]).start() as broker:
        topic = Topic(broker, "readers", 1, durability="replicated")
        # In one thread, so that the reader is always at the end.
        with broker.connect() as c:
            while sum(topic.acked) < 1500:
                for p in range(PARTITIONS):
                    for _ in range(random.choice((1, 1, 8))):
                        assert c.produce("readers", batch_at(p, topic.acked[p]), p, 1)[:2] == (0, topic.acked[p])
                        topic.acked[p] += 1
                    while topic.read[p] < topic.acked[p]:
                        topic.compare(c, p)
        assert broker.metric(DIRECT_BYTES) > 0, "a reader at the end gets every batch, and the buffer stays in use"
        with busy(topic):
            eventually(lambda: broker.metric(DIRECT_BYTES) > 64 << 20, 60)
        for segment in broker.directory.glob("readers-*/*.log"):
            evict(segment)
        topic.check("a reader of the disk", again=True)
        written = broker.metric(DIRECT_BYTES)
        with busy(topic):
            eventually(lambda: broker.metric(DIRECT_BYTES) > written + (64 << 20), 40)
        before = image.read_bytes()
        topic.check("the late reader")
        assert image.read_bytes() - before < 8 << 20, "from then on, a reader that is far behind gets its records from memory"


def test_zeros(folder, image):
    with Broker(folder, "zeros", image.path / "zeros", ["log.tail.buffer.bytes=0"]).start() as broker:
        large_pages = "the page cache has large pages" in broker.log()
        topic = Topic(broker, "zeros", 1, durability="replicated", **{"segment.bytes": str(3 << 20)})
        with topic.written():
            eventually(lambda: min(topic.acked) > 300, 60)
        broker.kill()
        ahead = [max(d.glob("*.log")).read_bytes().endswith(bytes(64)) for d in broker.directory.glob("zeros-*")]
        assert any(ahead) == large_pages, f"zeros are written ahead if there are large pages ({large_pages})"
        assert "torn" not in verify("zeros", broker.directory), "... and are no torn tail"
        broker.start()
        topic.check("zeros")
        assert "bytes truncated" not in broker.log(), "... the start cuts them without a warning"
        with topic.written():
            eventually(lambda: min(topic.acked) > 600, 60)
        stop_cleanly("zeros", broker)


@pytest.mark.parametrize(("below", "buffered"), [("ext4", True), ("btrfs", False)])
def test_overlayfs(folder, loop_devices, below, buffered):
    """overlayfs hides the file system below it."""
    if not shutil.which(f"mkfs.{below}") or f"\t{below}\n" not in pathlib.Path("/proc/filesystems").read_text():
        pytest.skip(f"this machine lacks {below}")
    image = loop_image.Image(folder, f"below-{below}", 400, below)
    lower, upper, work, merged = (image.path / name for name in ("lower", "upper", "work", "merged"))
    for directory in (lower, upper, work, merged):
        directory.mkdir()
    loop_image.run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={lower},upperdir={upper},workdir={work}", str(merged))
    with Broker(folder, f"overlay-{below}", merged / "data", [SMALL_BUFFER]).start() as broker:
        topic = Topic(broker, "overlay", 1, durability="replicated")
        with topic.written():
            eventually(lambda: broker.metric(DIRECT_BYTES) > 0 or "no tail buffer" in broker.log(), 20)
        assert (broker.metric(DIRECT_BYTES) > 0) == buffered, f"overlayfs on {below}: a tail buffer"
    loop_image.run("umount", str(merged))
    image.remove()


def test_slow_disk(folder, shim):
    with Shimmed(folder, "slow", shim, [folder / "slow-data"]) as broker:
        broker.settings += [SMALL_BUFFER, "log.segment.bytes=1073741824"]
        topic = Topic(broker.start(), "slow", 1, durability="replicated")
        with busy(topic):
            broker.rule("paced slow-data 1 1000000 slow 400")
            assert eventually(lambda: broker.metric("millrace_tail_buffer_waits_total") > 0, 30), "a slow disk fills the buffer"
            broker.kill()
        assert topic.errors == [], "... and no append is refused"
        broker.rule()
        broker.start()
        topic.check("slow disk")


def test_a_flood_is_throttled_beside_a_topic_that_syncs(folder, shim):
    with Shimmed(folder, "mixed", shim, [folder / "mixed-data"]) as broker:
        broker.settings += [SMALL_BUFFER, "log.segment.bytes=1073741824"]
        flood, synced = Topic(broker.start(), "flood", 1, durability="replicated"), Topic(broker, "synced", -1)

        def throttles():
            return broker.metric("millrace_disk_throttled_appends_total")

        def throttles_after_a_sync():
            for p in range(PARTITIONS):
                assert c.produce("synced", batch_at(p, synced.acked[p]), p)[0] == 0
                synced.acked[p] += 1
            return throttles()

        with busy(flood), broker.connect() as c:
            broker.rule("paced flood- 1 1000000 slow 50")
            assert not poll_until(throttles, 2, 0.1), "alone, it may use the page cache"
            eventually(throttles_after_a_sync, 30, 0.2)
            broker.kill()
        assert flood.errors == []
        broker.rule()
        broker.start()
        for topic in flood, synced:
            topic.check("throttled")


def test_power_cuts(folder, image):
    with Broker(folder, "cuts", image.path / "cuts", [SMALL_BUFFER, "log.journal.bytes=2097152"]).start() as broker:
        topic = Topic(broker, "cuts", -1, **{"segment.bytes": str(6 << 20)})
        for n in range(ROUNDS):
            with busy(topic):
                time.sleep(random.uniform(0, 0.2))
                image.write_back_some()
                broker.process.send_signal(signal.SIGSTOP)  # see test_power_cut.py
                eventually(lambda: loop_image.is_stopped(broker.process.pid), 10, 0.001)
                image.cut()
                broker.kill()
            image.unmount()
            image.mount()
            broker.start()
            topic.check(f"power cut {n + 1}")
            broker.kill()
            broker.start()
        stop_cleanly("power cuts", broker)


@pytest.mark.parametrize("image", [400], indirect=True)
def test_full_disk(folder, image):
    ballast = image.path / "ballast"
    with Broker(folder, "full", image.path / "full", [SMALL_BUFFER, "log.dirs.free.bytes.min=0"]).start() as broker:
        topic = Topic(broker, "full", 1, durability="replicated")
        with busy(topic):
            loop_image.run("fallocate", "-l", str(image.free_bytes() - (24 << 20)), str(ballast))
            eventually(lambda: len(topic.errors) == PARTITIONS, 60)
        assert topic.errors and set(topic.errors) <= {STORAGE_ERROR, REQUEST_TIMED_OUT}, "a full disk refuses appends"
        topic.check("full disk")
        ballast.unlink()
        acked = sum(topic.acked)

        def writes_again():
            with topic.written():
                time.sleep(0.2)
            return sum(topic.acked) > acked

        assert eventually(writes_again, 20), "... and takes them again when there is room"
        assert "is offline" not in broker.log(), "... the directory stayed online"
        stop_cleanly("full disk", broker)
        broker.start()
        topic.check("full disk, after a restart", again=True)


def test_failing_disk(folder, image):
    directories = f"{folder / 'healthy'},{image.path / 'failing'}"
    with Broker(folder, "failing", directories, [SMALL_BUFFER]).start() as broker:
        topic = Topic(broker, "failing", 1, durability="replicated")
        with busy(topic):
            eventually(lambda: NO_BUFFER or (image.path / "failing/tail-buffer").exists())
            broker.process.send_signal(signal.SIGSTOP)
            eventually(lambda: loop_image.is_stopped(broker.process.pid), 10, 0.001)
            synced = list(topic.acked)
            subprocess.run(["sync", "-f", image.path], check=True)  # also makes the next store into the buffer a page fault
            image.cut()
            broker.process.send_signal(signal.SIGCONT)
            assert eventually(lambda: "failing is offline" in broker.log()), "a failing disk takes its directory offline"
            acked = sum(topic.acked)
            assert poll_until(lambda: sum(topic.acked) > acked + 100), (
                f"... and the other directory goes on: {broker.process.poll()}"
            )
        broker.kill()
        image.unmount()
        image.mount()
        broker.start()
        topic.acked = synced
        topic.check("before the disk failed")
