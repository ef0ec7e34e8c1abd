"""A service that was cut off while its cluster was lost and restored wakes up with positions in the lost history."""

import concurrent.futures
import contextlib
import json
import shutil
import signal
import subprocess
import time

import pytest

from lib.harness import BINARY, assert_becomes, eventually, pause
from lib.pipelines.connect import STRINGS, Worker, produce
from lib.platform.sql_client import SqlError
from lib.platform.sql_deployment import COUNT, PATIENCE, QUICK, Deployment, has_rows
from lib.services import Service
from lib.tiering import ON_REQUEST, TieredBroker, read, write

pytestmark = pytest.mark.tiering


@pytest.fixture
def broker(folder):
    with TieredBroker(folder, ON_REQUEST, "group.min.session.timeout.ms=500", "group.initial.rebalance.delay.ms=0") as started:
        yield started.start()


@contextlib.contextmanager
def restored_meanwhile(broker, service):
    pause(service.process)
    broker.kill()
    shutil.rmtree(broker.directory)
    broker.start()
    (lost,) = (row["folder"] for row in broker.rows("backup", "clusters") if not row["note"])
    broker.rows("backup", "restore", "--from", lost)
    yield
    service.process.send_signal(signal.SIGCONT)
    eventually(lambda: service.answers() and service.log().count(f" on {service.http.url}") == 2, 60)
    eventually(service.answers, 60)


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


def test_a_pull_query_in_a_drill_gets_no_rows_from_the_living_cluster(folder, broker):
    """The restored group still has the living cluster's static members. A server with the settings of one gets its assignment."""
    keys = "abcdefgh"
    with (
        Deployment(folder, [broker], "service") as living,
        TieredBroker(folder, ON_REQUEST, name="drill").start() as drill_broker,
        Deployment(folder / "drill-sql", [drill_broker], "service") as drill,
    ):
        settings = ["commit.interval.ms=100", "session.timeout.ms=15000"]
        servers = [living.add(*settings, f"group.instance.id=sql-{n}") for n in (1, 2)]
        living.source("STREAM", "e", "k STRING KEY, v BIGINT", 2)
        living.derive("TABLE", "n", COUNT)
        assert_becomes(lambda: living.shares(servers, "n"), [1, 1], "the tasks", PATIENCE)
        living.write("e", [f"{key}:1" for key in keys])
        has_rows("the first counts", servers[0], [[key, 1] for key in keys])
        broker.rows("backup", "now")
        living.write("e", [f"{key}:1" for key in keys])
        has_rows("the later counts", servers[0], [[key, 2] for key in keys])

        (original,) = (row["folder"] for row in drill_broker.rows("backup", "clusters") if not row["note"])
        drill_broker.rows("backup", "restore", "--from", original)
        drill.folder.mkdir()
        copied = [f"ksql.advertised.listener={servers[0].http.url}", "ksql.query.pull.wait.ms=100"]
        server = drill.add(*settings, "group.instance.id=sql-1", more=copied)
        errors = []

        def counts():
            try:
                rows = server.sql.rows("SELECT k, c FROM n;")
            except SqlError as error:
                errors.append(str(error))
                return None
            assert all(count == 1 for _, count in rows), rows
            return len(rows)

        assert_becomes(counts, len(keys), "the number of rows", PATIENCE)
        assert any("belongs to another cluster" in error for error in errors), "it has asked the living server"


@pytest.mark.parametrize("is_standalone", [False, True])
def test_a_source_leaves_no_gap(folder, broker, is_standalone):
    lines = folder / "lines"
    lines.write_text("0\n")

    def append(line):
        with lines.open("a") as file:
            print(line, file=file)

    source = {"connector.class": "FileStreamSource", "file": str(lines), "topic": "t", **STRINGS}
    settings = [f"offset.storage.file.filename={folder}/offsets"] if is_standalone else []
    with Worker(folder, broker.servers, ["offset.flush.interval.ms=100", *settings]) as worker:
        connect = worker.start().http
        connect.create("in", source)
        eventually(lambda: connect.offsets("in"), 30)
        first = connect.get(connect.path("in", "/offsets"))[1]
        broker.rows("backup", "now")
        append(1)
        eventually(lambda: connect.get(connect.path("in", "/offsets"))[1] != first, 30)
        if is_standalone:  # setting the offsets in the old cluster confirms nothing for the new one
            connect.set_state("in", "stop")
            connect.expect((200,), "PATCH", connect.path("in", "/offsets"), connect.get(connect.path("in", "/offsets"))[1])
        with restored_meanwhile(broker, worker):
            append(2)
        if is_standalone:
            connect.create("in", source)  # it has kept its connectors only in memory
            connect.await_task("in", "FAILED", "may lack some of those records")
            connect.set_state("in", "stop")
            connect.expect((200,), "PATCH", connect.path("in", "/offsets"), first)
            connect.set_state("in", "resume")
        assert_becomes(lambda: read(broker.servers, "t"), [b"0", b"1", b"2"], "the lines", 90)


def post_schema(registry, subject):
    return registry.http.post(f"/subjects/{subject}/versions", {"schema": f'{{"type":"fixed","name":"{subject}","size":1}}'})


def register(registry, subject):
    eventually(lambda: post_schema(registry, subject)[0] == 200, 60)


def test_schemas_are_not_restored_into_a_cluster_that_has_given_out_ids(folder, broker):
    with Service(folder, "registry", broker.servers) as registry:
        register(registry.start(), "kept")
    broker.rows("backup", "now")
    (lost,) = broker.store.iterdir()
    broker.kill()
    shutil.rmtree(broker.directory)
    broker.start()
    with Service(folder, "registry", broker.servers) as registry:
        register(registry.start(), "early")
        write(broker.servers, "t", 1)
    assert broker.tool("topic", "delete", "_schemas", "--yes", "--destroy-service-state").returncode == 0
    assert "may remember schema ids" in broker.tool("backup", "restore", "--from", lost.name).stderr


def test_a_registry_does_not_mix_the_two_histories(folder, broker):
    with (
        Service(folder, "registry", broker.servers, name="survivor") as survivor,
        Service(folder, "registry", broker.servers, name="successor") as successor,
    ):
        register(survivor.start(), "kept")
        broker.rows("backup", "now")
        register(survivor, "lost")
        with concurrent.futures.ThreadPoolExecutor() as pool, restored_meanwhile(broker, survivor):
            register(successor.start(), "new")
            queued = pool.submit(post_schema, survivor, "lost")
            time.sleep(0.2)
        assert queued.exception() or queued.result()[0] != 200, "its id now belongs to another schema"
        assert_becomes(lambda: survivor.http.get("/subjects")[1], ["kept", "new"], "the subjects", 20)


def test_a_table_with_offsets_as_keys_is_not_repaired(folder, broker):
    """A repair would store the records before the restore point a second time, under the keys of the new cluster."""
    schema = {"type": "struct", "fields": [{"field": "n", "type": "int32"}]}
    record = json.dumps({"schema": schema, "payload": {"n": 1}})
    table = {"connection.url": f"jdbc:sqlite:{folder}/db", "auto.create": True, "pk.mode": "kafka", "insert.mode": "upsert"}
    with Worker(folder, broker.servers) as worker:

        def repair():
            command = [BINARY, "connect", "verify", "out", "--repair", "--url", worker.http.url]
            return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

        produce(broker.servers, "t", [record])
        worker.start().http.create("out", {"connector.class": "JdbcSink", "topics": "t", **table})
        worker.http.await_committed("out", 1)
        assert repair().returncode == 0
        broker.rows("backup", "now")
        with restored_meanwhile(broker, worker):
            produce(broker.servers, "t", [record])
        worker.http.await_committed("out", 3)
        assert "cannot be verified after a restore" in repair().stdout
