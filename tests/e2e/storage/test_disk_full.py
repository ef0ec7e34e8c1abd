"""Fills a broker's disk, by producing and from outside, and watches what still works.

With the default floor (log.dirs.free.bytes.min=-1) producers are refused with KAFKA_STORAGE_ERROR before the disk is full,
while reading, metadata, group offsets and deletion go on. Without a floor (0) the disk really is full: nothing may crash, and
everything must come back by itself. In both: writing works again within 10 s after there is room, without a restart, and
nothing acknowledged is lost, also after a kill.

The disk is an ext4 file system on a loop device (root).
"""

import contextlib
import os
import pathlib
import subprocess
import time

import pytest

from lib.clients.disk_client import REQUEST_TIMED_OUT, STORAGE_ERROR, Acked, create_topic, delete_topic, metadata
from lib.faults import loop_image
from lib.harness import BINARY, OWN_ENVIRONMENT, Broker, Connection, batch, poll_until

CHUNK = 1 << 18


def touch(path):
    try:
        path.touch()
    except OSError:
        return False
    return True


def fill(path, leave):
    """Writes a file from outside until only `leave` bytes are free."""
    # What was deleted before may still hold the last block that a new name needs.
    if not poll_until(lambda: touch(path), 10, 0.1):
        return time.monotonic()
    with path.open("wb", buffering=0) as f:  # a buffer would be written again by close(), and fail again
        while True:
            status = os.statvfs(path.parent)
            free = status.f_bavail * status.f_frsize
            size = min(4 << 20, free - leave)
            if size <= 0 and leave > 0:
                break
            try:
                f.write(b"\0" * max(size, 4096))
            except OSError:
                break
        try:
            os.fsync(f.fileno())
        except OSError:
            pass
    return time.monotonic()


def holds_deleted_files(broker):
    """A deleted file takes space until it is closed."""
    for descriptor in pathlib.Path(f"/proc/{broker.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            target = os.readlink(descriptor)
            if target.startswith(str(broker.directory)) and target.endswith(" (deleted)"):
                return True
    return False


def share_of_good(count, attempt):
    good = 0
    for i in range(count):
        try:
            good += bool(attempt(i))
        except OSError, EOFError, RuntimeError:
            pass
    return good / count


def meanwhile(name, port, first_value):
    """What must work while producers are refused."""
    with Connection(port) as c:
        assert share_of_good(100, lambda i: c.fetch("kept", 0, size=4096)["records"] or first_value is None) >= 0.99, (
            f"{name}: fetch works"
        )
        assert share_of_good(100, lambda i: metadata(c, "kept")[0][2] == 1) >= 0.99, f"{name}: metadata works"


def write_again(name, acked, begin, topic="kept"):
    """Producing works within 10 s after `begin`."""
    works = poll_until(lambda: acked.produce(topic)[0] == 0, 15, 0.05)
    took = time.monotonic() - begin
    assert works and took < 10, f"{name}: writing works {took:.1f} s after there is room"


def refusals(hard):
    """The codes that are true: without a floor the disk takes what fits of a write, which is then in doubt."""
    return (STORAGE_ERROR, REQUEST_TIMED_OUT) if hard else (STORAGE_ERROR,)


def refused(name, acked, begin, topic="kept", seconds=1.0, hard=False):
    """The next refusal comes within `seconds` after `begin`, with a code that is true; its message."""
    while True:
        error, message = acked.produce(topic, size=4000)
        if error != 0:
            break
        if time.monotonic() - begin > 20:
            break
    took = time.monotonic() - begin
    assert error in refusals(hard) and took <= seconds, (
        f"{name}: refused {took:.2f} s after the disk was full: error {error}, {message}"
    )
    return message


@pytest.mark.disks
@pytest.mark.alone
@pytest.mark.parametrize(("name", "floor"), [("floor", -1), ("no-floor", 0)])
def test_a_full_disk(folder, loop_devices, name, floor):
    image = loop_image.Image(folder, name, 96)
    settings = [
        f"log.dirs.free.bytes.min={floor}",
        "log.segment.bytes=4194304",
        "offsets.topic.num.partitions=4",
        "group.initial.rebalance.delay.ms=0",
    ]
    broker = Broker(folder, name, image.path / "data", settings).start()
    acked = Acked(broker.port)
    hard = floor == 0
    with Connection(broker.port) as c:
        c.create_topic("kept")
        c.create_topic("bulk")
        acked.produce("kept")
        c.once_loaded(lambda: c.find_coordinator("g"), 20)
        assert c.once_loaded(lambda: c.commit_offset("g", "kept", 1), 20) == 0, f"{name}: an offset is committed"

        # Filled by producers.
        chunk = batch([b"x" * CHUNK])
        while acked.send("bulk", 0, chunk)[0] == 0:
            pass
        error, message, _ = acked.send("bulk", 0, chunk)
        assert error in refusals(hard), f"{name}, by producing: refused: error {error}, {message}"
        if not hard:
            assert "bytes free" in message and str(image.path) in message, f"{name}: the message says why"
            assert image.free_bytes() > 0, f"{name}: the floor is kept"
        meanwhile(f"{name}, by producing", broker.port, None)
        if not hard:
            assert share_of_good(100, lambda i: c.commit_offset("g", "kept", i) == 0) >= 0.99, f"{name}: offsets are committed"
            error, why = create_topic(c, "more")
            assert error == STORAGE_ERROR and why and "free" in why, (
                f"{name}: a new topic is refused with the reason: error {error}, {why}"
            )
        began = time.monotonic()
        assert delete_topic(c, "bulk") == 0, f"{name}: a topic is deleted on the full disk"
        write_again(f"{name}, topic deleted", acked, began)

        # Filled from outside.
        assert poll_until(lambda: not any(broker.directory.glob("bulk-*")) and not holds_deleted_files(broker), 30, 0.1), (
            f"{name}: the deleted topic's space is free"
        )
        os.sync()  # the file system frees blocks when it commits its journal
        outside = image.path / "outside"
        full_at = fill(outside, 0 if hard else 1 << 20)
        refused(f"{name}, from outside", acked, full_at, seconds=1.0 if not hard else 20.0, hard=hard)
        meanwhile(f"{name}, from outside", broker.port, acked.records["kept", 0][0][1])
        if hard:  # a coordinator may be refused, too; it comes back by itself
            with Connection(broker.port) as once:
                once.once_loaded = lambda ask, seconds=0: ask()
                codes = {once.commit_offset("g", "kept", 2) for _ in range(20)}
            assert codes <= {0, 14, 15, 16}, f"{name}: a coordinator without room answers what clients try again"
        else:
            assert share_of_good(100, lambda i: c.commit_offset("g", "kept", i) == 0) >= 0.99, (
                f"{name}, from outside: offsets are committed"
            )
        assert broker.get("/health")[0] == 200, f"{name}: health is good on a full disk"
        if not hard:
            assert poll_until(lambda: "kept: " in broker.get("/health")[1], 3), (
                f"{name}: and names what refuses writes: {broker.get('/health')[1]}"
            )
            line = "topic kept: 1 of its partitions refuse writes"
            assert poll_until(lambda: line in broker.log()), f"{name}: so does the log"
            for command in ("topic describe kept", "cluster status"):
                said = subprocess.run(
                    [BINARY, *command.split(), "-b", f"127.0.0.1:{broker.port}"],
                    env=OWN_ENVIRONMENT,
                    capture_output=True,
                    text=True,
                    timeout=60,
                )
                assert "nearly full" in said.stdout, f"{name}: and `{command}`: {said.stdout + said.stderr}"
        outside.unlink(missing_ok=True)
        began = time.monotonic()
        write_again(f"{name}, file removed", acked, began)
        assert poll_until(lambda: c.commit_offset("g", "kept", 7) == 0, 10, 0.1), f"{name}: offsets are committed again"
        assert poll_until(lambda: create_topic(c, "later")[0] in (0, 36), 10, 0.2) is True, f"{name}: a topic is created again"
        assert broker.process.poll() is None, f"{name}: the broker never ended"
    broker.kill()
    broker.start()
    with Connection(broker.port) as c:
        wrong = acked.missing(c)
        assert not wrong, f"{name}: all {acked.count()} acknowledged records are there after a kill"
        assert c.committed_offset("g", "kept")[:2] == (0, 7), f"{name}: the committed offset is there"
    assert broker.stop() == 0, f"{name}: clean stop"

    # Started on a full disk.
    full_at = fill(image.path / "outside", 0)
    broker.spawn()
    time.sleep(1)
    (image.path / "outside").unlink(missing_ok=True)
    assert poll_until(lambda: broker.process.poll() is None and broker.answers(), 20), (
        f"{name}: a broker started on a full disk serves when there is room"
    )
    acked.connection = None
    write_again(f"{name}, started full", acked, time.monotonic())
    broker.stop()
    image.remove()
