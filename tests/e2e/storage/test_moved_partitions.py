"""A partition directory that is moved by hand after kill -9 keeps its acknowledged records, and a start that is refused changes
no file.
"""

import contextlib
import hashlib
import shutil

import pytest

from lib.clients.disk_client import DIRECT_BYTES, SMALL_BUFFER, delete_topic
from lib.harness import Broker, array, assert_becomes, batch, eventually, i32, i64, text

DELETE_RECORDS = 21
EARLIEST, LATEST = -2, -1
RECORD = batch([bytes(20_000)])


@contextlib.contextmanager
def broker_in(folder):
    with Broker(folder, directory=f"{folder}/a,{folder}/b", settings=[SMALL_BUFFER]) as broker:
        yield broker.start()


def offset(broker, which):
    """(error, offset)"""
    with broker.connect() as c:
        return c.list_offset("t", which)[::2]


def write_and_kill(broker, durability, deleted=0):
    """Returns the number of acknowledged records. The newest are only in the tail buffer, if the file system allows one."""
    with broker.connect() as c:
        assert c.create_topic("t", configs={"durability": durability}) == 0, "a topic"
        count = 0

        def write(records):
            nonlocal count
            for _ in range(records):
                if error := c.produce("t", RECORD)[0]:
                    raise RuntimeError(f"produce: error {error}")
                count += 1

        write(20)
        if deleted:
            c.request(DELETE_RECORDS, 1, array([text("t") + array([i32(0) + i64(deleted)])]) + i32(10_000))
        eventually(lambda: write(20) or broker.metric(DIRECT_BYTES) > 0 or "no tail buffer" in broker.log(), 20, 0)
        write(3)
    broker.kill()
    return count


def place_of(folder):
    """The partition's directory, and its path in the other data directory."""
    return (folder / "a/t-0", folder / "b/t-0") if (folder / "a/t-0").exists() else (folder / "b/t-0", folder / "a/t-0")


def check_served(what, broker, first, end):
    assert_becomes(
        lambda: (offset(broker, EARLIEST), offset(broker, LATEST)),
        ((0, first), (0, end)),
        f"{what}: the log has all it had",
        seconds=5,
    )
    with broker.connect() as c:
        answer = c.fetch("t", end - 1)
    assert (answer["error"], answer["records"][16:] == RECORD[16:]) == (0, True), f"{what}: the last record is read"


@pytest.mark.parametrize("durability", ["fsync", "replicated"])
def test_moved_to_another_data_directory(folder, durability):
    with broker_in(folder) as broker:
        count = write_and_kill(broker, durability, deleted=7)
        here, there = place_of(folder)
        here.rename(there)
        check_served("moved", broker.start(), 7, count)
        broker.kill()
        there.rename(here)
        check_served("moved back", broker.start(), 7, count)
        assert broker.stop() == 0, "a clean stop"
        here.rename(there)
        segment = max(there.glob("*.log"))
        segment.write_bytes(segment.read_bytes()[: -len(RECORD)])
        broker.start()
        assert offset(broker, LATEST)[0] != 0 and "was synced" in broker.log(), "a copy that lacks synced records is not served"


@pytest.mark.parametrize("durability", ["fsync", "replicated"])
def test_moved_out_and_returned_later(folder, durability):
    with broker_in(folder) as broker:
        count = write_and_kill(broker, durability)
        here, there = place_of(folder)
        here.rename(folder / "outside")
        for stop in (broker.kill, broker.stop):
            broker.start()
            assert offset(broker, LATEST)[0] != 0, "without its directory the partition is offline"
            stop()
        (folder / "outside").rename(there)
        check_served("returned", broker.start(), 0, count)
        assert list(folder.glob("*/pending-*")) == [], "nothing is pending"


def test_the_tail_buffer_follows_files_that_were_moved_without_their_directory(folder):
    with broker_in(folder) as broker:
        count = write_and_kill(broker, "fsync")
        here, there = place_of(folder)
        here.rename(there)
        here.mkdir()
        check_served("moved", broker.start(), 0, count)


def test_removed_for_good(folder):
    with broker_in(folder) as broker:
        write_and_kill(broker, "fsync")
        shutil.rmtree(place_of(folder)[0])
        with broker.start().connect() as c:
            assert len(list(folder.glob("*/pending-*"))) == 1, "records are pending"
            delete_topic(c, "t")
        broker.stop()
        broker.start()
        assert_becomes(lambda: list(folder.glob("*/pending-*")), [], "they go with their topic", seconds=5)


def tree(folder):
    return {
        str(p.relative_to(folder)): p.is_dir() or hashlib.sha256(p.read_bytes()).hexdigest()
        for top in folder.iterdir()
        if top.is_dir()
        for p in [top, *top.rglob("*")]
    }


@contextlib.contextmanager
def changed(path, change):
    before = path.read_bytes()
    path.write_bytes(change(before))
    yield
    path.write_bytes(before)


def refusals(what, folder, broker):
    def refused(why, says, directories="a,new,b"):
        before = tree(folder)
        code, said = broker.run_to_end(more=["log.dirs=" + ",".join(str(folder / d) for d in directories.split(","))])
        assert code not in (0, "still running") and says in said, f"{what}, {why}: refused: {(code, said[-500:])}"
        assert sorted({name for name, _ in before.items() ^ tree(folder).items()}) == [], f"{what}, {why}: no file has changed"

    here = place_of(folder)[0]
    (folder / "c").mkdir()
    here.rename(folder / "c/t-0")
    refused("moved to a directory that is not a data directory", "no meta.properties", "a,new,b,c")
    (folder / "c/t-0").rename(here)
    shutil.rmtree(folder / "c")
    with changed(folder / "b/meta.properties", lambda old: old.replace(b"node.id=", b"node.id=7")):
        refused("another node's directory", "belongs to node")
    with changed(folder / "a/quorum-founding", lambda old: old[:-1]):
        refused("a damaged quorum file", "quorum-founding")


def test_refused_starts(folder):
    with broker_in(folder) as broker:
        count = write_and_kill(broker, "fsync")
        refusals("after a kill", folder, broker)
        check_served("afterwards", broker.start(), 0, count)
        broker.stop()
        refusals("after a clean stop", folder, broker)
