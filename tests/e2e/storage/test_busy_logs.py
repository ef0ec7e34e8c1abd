#!/usr/bin/env python3
"""Logs that are busy enough for the tail buffer and for zeros written ahead, under kills, power cuts, and full and failing disks.

Each partition has one writer, which sends batches from a fixed list in a fixed order. So the log must be a prefix of that sequence,
byte for byte, and at least as long as what was acknowledged. Needs root for its loop devices.

usage: tests/e2e/storage/test_busy_logs.py [--rounds 4] [--seed N] [--file-system ext4|xfs|btrfs] [--mount-options data=journal]
                              [--no-buffer]
"""

import argparse
import contextlib
import pathlib
import random
import re
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
import loop_image
from disk_client import REQUEST_TIMED_OUT, STORAGE_ERROR
from disk_fail import Shimmed, build_shim
from harness import BINARY, Broker, Checks, Connection, batch, eventually

PARTITIONS = 3
CHECKED_FROM = 16  # the broker sets offset and leader epoch of a batch
SMALL_BUFFER = "log.tail.buffer.bytes=8388608"
DIRECT_BYTES = "millrace_direct_written_bytes_total"
checks = Checks()
BATCHES = []
options = argparse.Namespace()


def batch_at(partition, offset):
    return BATCHES[(offset * (partition + 1) + offset // len(BATCHES) + partition) % len(BATCHES)]


def metric(broker, name):
    return sum(float(v) for v in re.findall(rf"^{name}(?:{{[^}}]*}})? (\S+)$", broker.get("/metrics")[1], re.M))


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
            if struct.unpack_from(">q", data, at)[0] != offset or data[at + CHECKED_FROM:at + len(expected)] != expected[CHECKED_FROM:]:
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
        checks.that(f"{what}: all {sum(self.acked)} acknowledged batches are there",
                    self.read == ends and all(end >= acked > 0 for end, acked in zip(ends, self.acked)), (self.read, ends, self.acked))


@contextlib.contextmanager
def busy(topic):
    """Inside the block direct writes have begun or, without a buffer, as much is written as they would need."""
    def progress():
        return sum(topic.acked) // 300 if options.no_buffer else metric(topic.broker, DIRECT_BYTES)
    before = progress()
    with topic.written():
        if not eventually(lambda: progress() > before, 20):
            raise RuntimeError(f"nothing is written directly; errors of the writers: {topic.errors}\n{topic.broker.log()[-1500:]}")
        yield


def verify(what, directory):
    done = subprocess.run([BINARY, "verify", "disk", directory], capture_output=True, text=True, timeout=120)
    checks.that(f"{what}: verify disk finds no damage", done.returncode == 0, done.stdout[-1500:] + done.stderr)
    return done.stdout


def stop_cleanly(what, broker):
    checks.equal(f"{what}: a clean stop", broker.stop(60), 0)
    checks.equal("... leaves no buffer and no journal", [*broker.directory.glob("tail-*"), *broker.directory.glob("record-*")], [])
    verify(what, broker.directory)


def kills(folder, image, rounds):
    with Broker(folder, "kills", image.path / "kills", [SMALL_BUFFER]).start() as broker:
        topic = Topic(broker, "kills", 1, durability="replicated", **{"segment.bytes": str(6 << 20)})
        for n in range(rounds):
            with busy(topic):
                time.sleep(random.uniform(0, 0.1))
                broker.kill()
            verify(f"kill {n + 1}", broker.directory)
            # A read from the disk would make the log leave the buffer, so the reader gets a broker of its own.
            broker.start()
            topic.check(f"kill {n + 1}")
            broker.kill()
            broker.start()
        said = "no tail buffer" if options.no_buffer else "put back from the tail buffer"
        checks.that(f"the log says '{said}'", said in broker.log())
        with busy(topic):
            pass
        stop_cleanly("kills", broker)
        broker.start()
        topic.check("after the clean stop", again=True)


def readers(folder, image):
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
        checks.that("a reader at the end gets every batch, and direct writes go on", metric(broker, DIRECT_BYTES) > 0)
        with busy(topic):
            eventually(lambda: metric(broker, DIRECT_BYTES) > 64 << 20, 60)
        topic.check("a late reader", again=True)
        with topic.written():
            time.sleep(1)  # for the writes that were under way
            direct, acked = metric(broker, DIRECT_BYTES), sum(topic.acked)
            eventually(lambda: sum(topic.acked) > acked + 600, 60)
            checks.equal("after a late reader, appends go through the page cache", metric(broker, DIRECT_BYTES), direct)
        topic.check("the late reader")


def zeros(folder, image):
    with Broker(folder, "zeros", image.path / "zeros", ["log.tail.buffer.bytes=0"]).start() as broker:
        large_pages = "the page cache has large pages" in broker.log()
        topic = Topic(broker, "zeros", 1, durability="replicated", **{"segment.bytes": str(3 << 20)})
        with topic.written():
            eventually(lambda: min(topic.acked) > 300, 60)
        broker.kill()
        ahead = [max(d.glob("*.log")).read_bytes().endswith(bytes(64)) for d in broker.directory.glob("zeros-*")]
        checks.equal(f"zeros are written ahead if there are large pages ({large_pages})", any(ahead), large_pages)
        checks.that("... and are no torn tail", "torn" not in verify("zeros", broker.directory))
        broker.start()
        topic.check("zeros")
        checks.that("... the start cuts them without a warning", "bytes cut" not in broker.log(), broker.log()[-1500:])
        with topic.written():
            eventually(lambda: min(topic.acked) > 600, 60)
        stop_cleanly("zeros", broker)


def overlays(folder):
    """overlayfs hides the file system below it."""
    for below, buffered in (("ext4", True), ("btrfs", False)):
        if not shutil.which(f"mkfs.{below}") or f"\t{below}\n" not in pathlib.Path("/proc/filesystems").read_text():
            print(f"SKIPPED overlayfs on {below}: this machine lacks it", flush=True)
            continue
        image = loop_image.Image(folder, f"below-{below}", 400, below)
        lower, upper, work, merged = (image.path / name for name in ("lower", "upper", "work", "merged"))
        for directory in (lower, upper, work, merged):
            directory.mkdir()
        loop_image.run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={lower},upperdir={upper},workdir={work}", str(merged))
        with Broker(folder, f"overlay-{below}", merged / "data", [SMALL_BUFFER]).start() as broker:
            topic = Topic(broker, "overlay", 1, durability="replicated")
            with topic.written():
                eventually(lambda: metric(broker, DIRECT_BYTES) > 0 or "no tail buffer" in broker.log(), 20)
            checks.equal(f"overlayfs on {below}: a tail buffer", metric(broker, DIRECT_BYTES) > 0, buffered)
        loop_image.run("umount", str(merged))
        image.remove()


def slow_disk(folder, library):
    with Shimmed(folder, "slow", library, [folder / "slow-data"]) as broker:
        broker.settings += [SMALL_BUFFER, "log.segment.bytes=1073741824"]
        topic = Topic(broker.start(), "slow", 1, durability="replicated")
        with busy(topic):
            broker.rule("direct slow-data 1 1000000 slow 400")
            checks.that("a slow disk fills the buffer", eventually(lambda: metric(broker, "millrace_tail_buffer_waits_total") > 0, 30))
            broker.kill()
        checks.equal("... and no append is refused", topic.errors, [])
        broker.rule()
        broker.start()
        topic.check("slow disk")


def power_cuts(folder, image, rounds):
    with Broker(folder, "cuts", image.path / "cuts", [SMALL_BUFFER, "log.journal.bytes=2097152"]).start() as broker:
        topic = Topic(broker, "cuts", -1, **{"segment.bytes": str(6 << 20)})
        for n in range(rounds):
            with busy(topic):
                time.sleep(random.uniform(0, 0.2))
                image.write_back_some()
                broker.process.send_signal(signal.SIGSTOP)  # see power_cut.py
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


def full_disk(folder, image):
    ballast = image.path / "ballast"
    with Broker(folder, "full", image.path / "full", [SMALL_BUFFER, "log.dirs.free.bytes.min=0"]).start() as broker:
        topic = Topic(broker, "full", 1, durability="replicated")
        with busy(topic):
            loop_image.run("fallocate", "-l", str(image.free_bytes() - (24 << 20)), str(ballast))
            eventually(lambda: len(topic.errors) == PARTITIONS, 60)
        checks.that("a full disk refuses appends", topic.errors and set(topic.errors) <= {STORAGE_ERROR, REQUEST_TIMED_OUT}, topic.errors)
        topic.check("full disk")
        ballast.unlink()
        acked = sum(topic.acked)

        def writes_again():
            with topic.written():
                time.sleep(0.2)
            return sum(topic.acked) > acked
        checks.that("... and takes them again when there is room", eventually(writes_again, 20))
        checks.that("... the directory stayed online", "is offline" not in broker.log(), broker.log()[-1500:])
        stop_cleanly("full disk", broker)
        broker.start()
        topic.check("full disk, after a restart", again=True)


def failing_disk(folder, image):
    directories = f"{folder / 'healthy'},{image.path / 'failing'}"
    with Broker(folder, "failing", directories, [SMALL_BUFFER]).start() as broker:
        topic = Topic(broker, "failing", 1, durability="replicated")
        with busy(topic):
            eventually(lambda: options.no_buffer or (image.path / "failing/tail-buffer").exists())
            broker.process.send_signal(signal.SIGSTOP)
            eventually(lambda: loop_image.is_stopped(broker.process.pid), 10, 0.001)
            synced = list(topic.acked)
            subprocess.run(["sync", "-f", image.path], check=True)  # also makes the next store into the buffer a page fault
            image.cut()
            broker.process.send_signal(signal.SIGCONT)
            checks.that("a failing disk takes its directory offline", eventually(lambda: "failing is offline" in broker.log()), broker.log()[-1500:])
            acked = sum(topic.acked)
            checks.that("... and the other directory goes on", eventually(lambda: sum(topic.acked) > acked + 100), broker.process.poll())
        broker.kill()
        image.unmount()
        image.mount()
        broker.start()
        topic.acked = synced
        topic.check("before the disk failed")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=4, help="kills, and power cuts")
    parser.add_argument("--seed", type=int, default=random.randrange(2**32))
    parser.add_argument("--file-system", default="ext4", help="needs its mkfs")
    parser.add_argument("--mount-options", default="")
    parser.add_argument("--no-buffer", action="store_true", help="the broker must do without a tail buffer on this file system")
    o = parser.parse_args(namespace=options)
    loop_image.private_or_skip("busy logs")
    random.seed(o.seed)
    print(f"seed {o.seed}", flush=True)
    sizes = [random.randrange(100, 4000) for _ in range(8)] + [random.randrange(8000, 24000) for _ in range(20)] + [150_000]
    BATCHES.extend(batch([random.randbytes(size)]) for size in sizes)
    with tempfile.TemporaryDirectory(prefix="millrace-busy-logs-") as name:
        folder = pathlib.Path(name)
        runs = [(kills, o.rounds), (zeros,), (power_cuts, o.rounds), (full_disk,), (failing_disk,)]
        for run, *more in runs if o.no_buffer else [*runs, (readers,)]:
            image = loop_image.Image(folder, f"{run.__name__}-disk", 400 if run is full_disk else 1024 + 100 * o.rounds, o.file_system,
                                     o.mount_options)
            with checks.group(run.__name__):
                run(folder, image, *more)
            image.remove()
        with checks.group("overlayfs"):
            overlays(folder)
        with checks.group("slow disk"):
            slow_disk(folder, build_shim(folder))
    checks.finish()


if __name__ == "__main__":
    main()
