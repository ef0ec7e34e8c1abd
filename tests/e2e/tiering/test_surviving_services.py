"""A service that was cut off while its cluster was lost and restored wakes up with positions in the lost history."""

import contextlib
import shutil
import signal
import time

import pytest

from lib.harness import assert_becomes, eventually, pause
from lib.pipelines.connect import STRINGS, Worker
from lib.platform.sql_deployment import COUNT, PATIENCE, QUICK, Deployment
from lib.services import Service
from lib.tiering import ON_REQUEST, TieredBroker, read

pytestmark = pytest.mark.tiering


@pytest.fixture
def broker(folder):
    with TieredBroker(folder, ON_REQUEST, "group.min.session.timeout.ms=500", "group.initial.rebalance.delay.ms=0") as started:
        yield started.start()


@contextlib.contextmanager
def restored_meanwhile(broker, service):
    pause(service.process)
    (lost,) = broker.store.iterdir()
    broker.kill()
    shutil.rmtree(broker.directory)
    broker.start()
    broker.rows("backup", "restore", "--from", lost.name)
    yield
    service.process.send_signal(signal.SIGCONT)


def test_a_query_skips_no_record(folder, broker):
    with Deployment(folder, [broker], "service") as sql:
        server = sql.add(*QUICK)
        sql.source("STREAM", "e", "k STRING KEY, v BIGINT", 1)
        sql.derive("TABLE", "n", COUNT)
        sql.write("e", ["a:1"] * 3)
        assert_becomes(lambda: sql.counts("n"), {"a": 3}, "the counts", PATIENCE)
        time.sleep(1)  # for a commit
        broker.rows("backup", "now")
        sql.write("e", ["lost:1"] * 5)
        assert_becomes(lambda: sql.counts("n"), {"a": 3, "lost": 5}, "the counts", PATIENCE)
        with restored_meanwhile(broker, server):
            for _ in range(10):
                sql.write("e", ["b:1"])
        assert_becomes(lambda: sql.counts("n"), {"a": 3, "b": 10}, "the counts", PATIENCE)


def test_a_source_leaves_no_gap(folder, broker):
    lines = folder / "lines"
    lines.write_text("0\n")

    def append(line):
        with lines.open("a") as file:
            print(line, file=file)

    with Worker(folder, broker.servers, ["offset.flush.interval.ms=100"]) as worker:
        connect = worker.start().http
        connect.create("in", {"connector.class": "FileStreamSource", "file": str(lines), "topic": "t", **STRINGS})
        first = eventually(lambda: connect.offsets("in"), 30)
        broker.rows("backup", "now")
        append(1)
        eventually(lambda: connect.offsets("in") != first, 30)
        with restored_meanwhile(broker, worker):
            append(2)

        def values():
            if connect.get(connect.path("in", "/status"))[0] == 200 and "probably after a restore" in str(connect.tasks("in")):
                connect.post(connect.path("in", "/restart?includeTasks=true&onlyFailed=true"), None)
            return read(broker.servers, "t")[-2:]

        assert_becomes(values, [b"1", b"2"], "the last lines", 90)


def test_a_registry_does_not_mix_the_two_histories(folder, broker):
    def register(registry, subject):
        schema = f'{{"type":"fixed","name":"{subject}","size":1}}'
        eventually(lambda: registry.http.post(f"/subjects/{subject}/versions", {"schema": schema})[0] == 200, 60)

    with (
        Service(folder, "registry", broker.servers, name="survivor") as survivor,
        Service(folder, "registry", broker.servers, name="successor") as successor,
    ):
        register(survivor.start(), "kept")
        broker.rows("backup", "now")
        register(survivor, "lost")
        with restored_meanwhile(broker, survivor):
            register(successor.start(), "new")
        assert_becomes(lambda: survivor.http.get("/subjects")[1], ["kept", "new"], "the subjects", 20)
