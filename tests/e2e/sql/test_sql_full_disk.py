"""RocksDB meets a full disk at each of the files that it writes: the query fails, the server runs on, and the query recovers."""

import os
import pathlib
import shutil

import pytest

from lib.faults import loop_image
from lib.harness import assert_becomes, poll_until
from lib.platform.sql_deployment import COUNT, EXACTLY_ONCE, PATIENCE, QUICK, Deployment, has_rows, millrace_brokers


def resize(path, pages):
    loop_image.run("mount", "-o", f"remount,size={pages * 4096}", path)


def has_saved_state(disk):
    """An empty table file does not count: RocksDB creates it before the write that may fail, and then removes it."""
    try:
        return any(table.stat().st_size > 0 for table in pathlib.Path(disk).rglob("*.sst"))
    except FileNotFoundError:
        return False


@pytest.mark.disks
def test_a_query_outlives_a_full_disk(folder, loop_devices):
    with millrace_brokers(folder, 1) as brokers, Deployment(folder, brokers, "full") as sql:
        disk = f"{folder}/full0-state"
        os.mkdir(disk)
        loop_image.run("mount", "-t", "tmpfs", "none", disk)
        server = sql.add(*QUICK, "metadata.max.age.ms=100", more=["ksql.state.free.bytes.min=0"])
        sql.source("STREAM", "e", "k STRING KEY, v BIGINT", 1)
        sql.derive("TABLE", "n", COUNT, EXACTLY_ONCE)
        sql.write("e", ["a:1"])
        errors = set()

        def outcome():
            query = sql.explain(server, "n")
            errors.update(e["errorMessage"] for e in query["queryErrors"])
            if query["state"] == "ERROR":
                return "failed"
            return has_saved_state(disk) and "saved"

        # One more page each time, until the first checkpoint fits.
        for pages in range(1, 40):
            assert server.stop(60) == 0, f"{pages} pages: the server stops in order"
            for application in (path for path in pathlib.Path(disk).iterdir() if path.is_dir()):
                shutil.rmtree(application)
            resize(disk, pages)
            server.start()
            if poll_until(outcome, PATIENCE) != "failed":
                break
        files = {error.split(": ")[-2].rpartition("/")[2].rstrip("0123456789") for error in errors if "No space left" in error}
        assert len(files) >= 3 and outcome() == "saved", (
            f"RocksDB has failed at several files, and then saved the state: {errors}"
        )
        used = os.statvfs(disk)
        resize(disk, used.f_blocks - used.f_bfree)
        sql.write("e", ["a:1"])
        assert_becomes(outcome, "failed", "a later checkpoint fails, too", seconds=PATIENCE)
        resize(disk, 1000)
        sql.write("e", ["a:1"])
        has_rows("with room the query recovers by itself", server, [["a", 3]])
