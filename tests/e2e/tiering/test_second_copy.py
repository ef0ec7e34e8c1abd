"""A copy of a broker's disks runs beside the original, with the same object store.

The brokers have default settings, except where a test would otherwise wait for minutes.
"""

import contextlib
import shutil
import time

import pytest

from lib.harness import eventually
from lib.tiering import EARLIEST, TIERED, TieredBroker, await_local_start, cluster_id, offset, read, with_defaults, write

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
            eventually(lambda: len(production.objects("piece")) < len(pieces), 30, 0.2)
        production.restart()
        assert read(production.servers, "t") == values
