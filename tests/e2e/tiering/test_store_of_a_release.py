"""The restore points and branches in a store that an earlier release has written.

tests/formats/store-RELEASE.tar.xz has the store and the data directory of one node. To add one, run
`MILLRACE_BIN=PROGRAM scripts/test.sh store_of_a_release -- --update` and rename store-new.tar.xz. It is never written again.
"""

import tarfile
from pathlib import Path

import pytest

from lib.harness import ROOT, batch, eventually
from lib.tiering import ON_REQUEST, TIERED, TieredBroker, await_local_start, read

ARCHIVES = ROOT / "tests/formats"
FOR_EVER = ON_REQUEST, f"backup.retention.ms={100 * 365 * 86_400_000}", "log.retention.ms=-1"
SHARED = [b"%1000d" % number for number in range(300)]
# "branch" was made from a topic that is deleted, and "twig" from "branch".
TOPICS = {"branch": [*SHARED, b"own"], "twig": [*SHARED, b"own"], "plain": [b"first", b"second"]}


def write_archive(site):
    site.mkdir()
    with TieredBroker(site, *FOR_EVER).start() as node, node.connect() as c:

        def run(command):
            assert (done := node.tool(*command.split())).returncode == 0, done.stderr

        assert c.create_topic("source", configs=TIERED) == c.create_topic("plain") == 0
        for first in range(0, len(SHARED), 100):
            assert c.produce("source", batch(SHARED[first : first + 100]))[0] == 0
            await_local_start(node, "source", first + 100)
        assert c.produce("plain", batch([b"first"]))[0] == 0
        run("topic branch source branch")
        assert c.produce("branch", batch([b"own"]))[0] == c.produce("source", batch([b"later"]))[0] == 0
        run("backup now")
        run("topic branch branch twig")
        run("topic delete source --yes")
        assert c.produce("plain", batch([b"second"]))[0] == 0
        run("backup now")
        assert node.stop() == 0
    node.log_path.unlink()
    with tarfile.open(ARCHIVES / "store-new.tar.xz", "x:xz") as archive:
        archive.add(site, ".")


@pytest.fixture(params=sorted(path.name for path in ARCHIVES.glob("store-*.tar.xz")) or ["store-new.tar.xz"])
def site(request, folder):
    if request.config.option.update and not (ARCHIVES / "store-new.tar.xz").exists():
        write_archive(folder / "written")
    with tarfile.open(ARCHIVES / request.param) as stored:
        stored.extractall(folder / "opened")
    return folder / "opened"


def contents(node):
    return {topic: read(node.servers, topic) for topic in TOPICS}


def test_a_new_cluster_is_restored(site):
    (old,) = (site / "store").iterdir()
    with TieredBroker(site, *FOR_EVER, name="new").start() as node:
        eventually(lambda: node.rows("backup", "list"), 30, 0.1)
        node.rows("backup", "restore", "--from", old.name)
        assert contents(node) == TOPICS


@pytest.mark.tiering
def test_branches_outlive_the_points_after_the_upgrade(site):
    with TieredBroker(site, *FOR_EVER).start() as node:
        points = list(node.store.glob("*/points/*"))
        pieces = node.objects("piece")
        node.rows("topic", "restore", "source")
        assert read(node.servers, "source") == [*SHARED, b"later"]
        for command in "topic delete source --yes", "cluster finalize --yes", "backup now":
            assert (done := node.tool(*command.split())).returncode == 0, done.stderr
        assert node.tool("config", "set", "--broker-default", "backup.retention.ms=0").returncode == 0
        eventually(lambda: not any(map(Path.exists, points)) and not all(map(Path.exists, pieces)), 60, 0.2)
        node.restart()
        assert contents(node) == TOPICS
        node.rows("backup", "verify")
