"""A copy of a broker's disks uses the same object store as the original.

The brokers have default settings, except where a test would otherwise wait for minutes.
"""

import contextlib
import shutil
import tarfile
import time

import pytest

from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.faults import loop_image
from lib.harness import ROOT, eventually
from lib.tiering import (
    COLLECTION_S,
    EARLIEST,
    OTHER_COPY,
    TIERED,
    TieredBroker,
    await_local_start,
    cluster_id,
    in_folder,
    offset,
    read,
    with_defaults,
    write,
)

pytestmark = pytest.mark.tiering


@contextlib.contextmanager
def copy_of(broker, *settings):
    broker.stop()
    with TieredBroker(broker.folder, *settings, name="staging", is_fast=False) as staging:
        shutil.copytree(broker.directory, staging.directory)
        broker.start()
        yield staging.start()


def await_health(broker, text):
    eventually(lambda: text in broker.get("/health")[1], 60, 0.2)


def test_a_copy_that_shortens_a_tiered_topic_does_not_shorten_the_original(folder):
    with with_defaults(folder, t=TIERED) as production:
        values = write(production.servers, "t", 2000)
        production.rows("backup", "now")
        with copy_of(production) as staging:
            staging.delete_records(1500)
            for _ in range(2):
                write(staging.servers, "t", 10)
                staging.rows("backup", "now")
            production.await_other_copy()
            staging.await_other_copy()
        production.restart()
        values += write(production.servers, "t", 1)
        production.rows("backup", "now")
        assert offset(production, "t", EARLIEST) == 0 and read(production.servers, "t") == values
        production.rows("backup", "verify")


def test_a_restore_does_not_choose_between_two_copies(folder):
    with with_defaults(folder, t={}) as production:
        values = write(production.servers, "t", 2000)
        restore = "backup", "restore", "--from", cluster_id(production)
        with copy_of(production) as staging:
            production.rows("backup", "now")
            assert staging.tool("topic", "delete", "t", "--yes").returncode == 0 == staging.connect().create_topic("t")
            write(staging.servers, "t", 10)
            staging.rows("backup", "now")
    with with_defaults(folder, name="new") as new:
        refused = new.tool(*restore)
        assert refused.returncode != 0 and "--timeline" in refused.stderr
        timelines = new.rows("backup", "timelines", *restore[2:])
        assert len(timelines) == 2
        new.rows(*restore, "--timeline", min(timelines, key=lambda row: row["newest_point"])["timeline"])
        assert read(new.servers, "t") == values


def test_a_copy_deletes_no_objects_and_the_original_takes_over(folder):
    settings = (
        "backup.interval.ms=-1",
        "remote.log.collect.ms=1000",
        "log.retention.check.interval.ms=500",
        "log.initial.task.delay.ms=0",
    )
    with with_defaults(folder, *settings, t=TIERED) as production:
        values = production.fill(2000, 2000)
        with copy_of(production, *settings) as staging:
            values += production.fill(10, 2010)
            write(staging.servers, "t", 20)
            await_local_start(staging, "t", 2020)
            assert staging.tool("topic", "delete", "t", "--yes").returncode == 0
            production.await_other_copy()
            staging.await_other_copy()
            pieces = production.objects("piece")
            time.sleep(8)  # several passes of both collectors
            assert production.objects("piece") == pieces

            assert production.take_over()
            await_health(staging, "has taken over")
            await_health(production, '"ok"')
            production.restart()  # a new leader passes the copy's sequence numbers
            eventually(lambda: len(production.objects("piece")) < len(pieces), 30, 0.2)
        production.restart()
        assert read(production.servers, "t") == values


@contextlib.contextmanager
def replaced_by_a_copy(directory):
    original = directory.rename(directory.with_name("original"))
    shutil.copytree(original, directory)
    yield
    shutil.rmtree(directory)
    original.rename(directory)


@contextlib.contextmanager
def replaced_by_a_snapshot(image):
    """The same blocks on another volume."""
    image.unmount()
    original, image.file = image.file, shutil.copyfile(image.file, image.file.with_name("snapshot.img"))
    image.mount()
    yield
    image.remove()
    image.file = original
    image.mount()


def assert_a_copy_leaves_the_stopped_original_alone(broker, as_copy):
    """The copy has the addresses and paths of the original, like a pod in another Kubernetes cluster."""
    with broker.start().connect() as c:
        assert c.create_topic("t", configs=TIERED) == 0
    values = broker.fill(100, 100)
    broker.stop()
    with as_copy:
        broker.start().await_other_copy()
        assert broker.tool("topic", "delete", "t", "--yes").returncode == 0
        time.sleep(2 * COLLECTION_S)
        broker.stop()
    assert read(broker.start().servers, "t") == values
    assert broker.take_over()
    broker.restart()
    broker.fill(1, 101)
    await_health(broker, '"ok"')


def test_copied_files_delete_nothing_while_the_original_is_stopped(folder):
    with TieredBroker(folder) as broker:
        assert_a_copy_leaves_the_stopped_original_alone(broker, replaced_by_a_copy(broker.directory))


def test_a_snapshot_of_the_volume_deletes_nothing_while_the_original_is_stopped(folder, loop_devices):
    image = loop_image.Image(folder, "disk", 512)
    with TieredBroker(folder, f"log.dirs={image.path}/data", "log.dirs.free.bytes.min=0") as broker:
        assert_a_copy_leaves_the_stopped_original_alone(broker, replaced_by_a_snapshot(image))
    image.remove()


def test_a_restore_does_not_prefer_a_copy_to_an_original_that_never_returned(folder):
    with with_defaults(folder, t={}) as broker:
        values = write(broker.servers, "t", 100)
        broker.rows("backup", "now")
        origin = "--from", cluster_id(broker)
        broker.stop()
        with replaced_by_a_copy(broker.directory):
            broker.start().await_other_copy()
            broker.delete_records(100)
            broker.rows("backup", "now")
            broker.stop()
    with with_defaults(folder, name="new") as new:
        assert "--timeline" in new.tool("backup", "restore", *origin).stderr
        first, _ = sorted(new.rows("backup", "timelines", *origin), key=lambda row: row["newest_point"])
        new.rows("backup", "restore", *origin, "--timeline", first["timeline"])
        assert read(new.servers, "t") == values


def test_a_copy_may_make_the_first_restore_point(folder):
    with with_defaults(folder, "backup.interval.ms=-1", t={}) as production:
        eventually(lambda: list(production.store.glob("*/timelines/*")))
        with copy_of(production) as staging:
            eventually(lambda: staging.rows("backup", "list"), 30, 0.1)
        assert production.take_over()
        production.settings.remove("backup.interval.ms=-1")
        production.restart()
        production.rows("backup", "now")
        production.rows("backup", "verify")


def move_disks(node):
    node.kill()
    shutil.copytree(node.directory.rename(node.folder / "old"), node.directory)
    shutil.rmtree(node.folder / "old")


def await_settled(cluster, *nodes):
    """The brokers have acted on their moves."""
    eventually(lambda: cluster.asked("backup", "now"), 60, 0.5)
    eventually(lambda: not any((node.directory / "disk-identity.copied").exists() for node in nodes), 60)


def test_the_disks_of_one_broker_may_move_but_not_those_of_all(folder):
    cluster = Cluster(folder, Loopback(), 3, [*in_folder(folder / "store"), "backup.interval.ms=3600000"])
    nodes = list(cluster.nodes.values())

    def reports(*asked):
        return [OTHER_COPY in node.get("/health")[1] for node in asked]

    try:
        cluster.start()
        assert cluster.ready() and cluster.create("t", 3) is None
        for partition in range(3):
            write(cluster.servers, "t", 1, partition=partition)
        eventually(lambda: cluster.asked("backup", "now"), 60, 0.5)
        move_disks(nodes[0])
        nodes[0].spawn()
        assert cluster.wait_full("t")
        await_settled(cluster, *nodes)
        assert cluster.asked("backup", "take-over", "--yes") == [] and not any(reports(*nodes))

        *early, late = nodes
        for node in nodes:
            node.kill()
        for node in nodes:
            move_disks(node)
        for node in early:
            node.spawn()
        assert cluster.ready()
        eventually(lambda: all(reports(*early)), 60, 0.2)
        assert cluster.asked("backup", "take-over", "--yes")
        eventually(lambda: not any(reports(*early)), 60, 0.2)
        late.spawn()
        assert cluster.wait_full("t")
        await_settled(cluster, *nodes)
        assert cluster.asked("backup", "take-over", "--yes") == [] and not any(reports(*nodes))

        for node in nodes:
            node.kill()
        for node in nodes:
            move_disks(node)
            node.spawn()
        assert cluster.ready()
        eventually(lambda: all(reports(*nodes)), 60, 0.2)  # an earlier take-over does not cover this move
    finally:
        cluster.stop()


def test_a_broker_that_was_moved_before_the_upgrade_is_finalized_raises_no_alarm(folder):
    cluster = Cluster(folder, Loopback(), 1, [*in_folder(folder / "store"), "backup.interval.ms=3600000"])
    with tarfile.open(ROOT / "tests/formats/level-2.tar.xz") as archive:
        archive.extractall(folder, filter="data")
    (folder / "stopped").rename(cluster.nodes[1].directory)
    try:
        cluster.start()
        assert cluster.ready() and cluster.add(2)
        first, moved = cluster.nodes.values()
        await_settled(cluster)
        move_disks(moved)
        moved.spawn()
        assert cluster.ready()
        await_settled(cluster, moved)
        first.kill()  # the only witness of the move
        first.spawn()
        assert cluster.ready() and cluster.tool("cluster", "finalize", "--yes")[0] == 0
        await_settled(cluster, moved)
        assert cluster.asked("backup", "take-over", "--yes") == []
    finally:
        cluster.stop()
