"""Tiered topics and backups in Azure Blob Storage and Google Cloud Storage, on their emulators."""

import shutil
import subprocess

import pytest

from lib import harness
from lib.harness import BINARY, Broker, assert_becomes, batch, eventually
from lib.targets.emulated_clouds import Azurite, FakeGcs
from lib.tiering import ON_REQUEST, OTHER_COPY, TIERED, await_local_start, in_bucket, read, write

pytestmark = [pytest.mark.clouds, pytest.mark.clients("azurite", "fake-gcs"), pytest.mark.timeout(900)]


@pytest.fixture(scope="module", params=[Azurite, FakeGcs])
def store(request, tmp_path_factory):
    with request.param(tmp_path_factory.mktemp("store")) as started:
        yield started


@pytest.fixture
def bucket(store, monkeypatch):
    monkeypatch.delitem(harness.OWN_ENVIRONMENT, "GCE_METADATA_HOST")  # an emulator without TLS then needs no login
    return store.new_bucket()


def tool(broker, *words):
    done = subprocess.run(
        [BINARY, *words, "-b", f"127.0.0.1:{broker.port}"], capture_output=True, text=True, stdin=subprocess.DEVNULL
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_records_are_tiered_and_a_new_cluster_is_restored(folder, store, bucket):
    settings = [*in_bucket(bucket), ON_REQUEST]
    with Broker(folder, "lost", settings=settings).start() as broker, broker.connect() as c:
        servers = f"127.0.0.1:{broker.port}"
        assert c.create_topic("t", configs=TIERED) == c.create_topic("plain") == 0
        with store.frozen():
            tiered = write(servers, "t", 3000, 1000)
        await_local_start(broker, "t", 3000)
        plain = write(servers, "plain", 100)
        assert read(servers, "t") == tiered
        for command in "backup now", "backup verify", "tier verify":
            tool(broker, *command.split())
    (cluster,) = {name.split("/")[2] for name in bucket.names()}
    with Broker(folder, "new", settings=settings).start() as broker:
        assert cluster in tool(broker, "backup", "clusters")
        tool(broker, "backup", "restore", "--from", cluster)
        servers = f"127.0.0.1:{broker.port}"
        assert (read(servers, "t"), read(servers, "plain")) == (tiered, plain)


def test_the_objects_of_a_deleted_topic_are_collected_from_several_pages(folder, bucket):
    with Broker(folder, settings=in_bucket(bucket)).start() as broker, broker.connect() as c:
        assert c.create_topic("t", configs=TIERED) == 0 == c.produce("t", batch([b"a"]))[0]
        await_local_start(broker, "t", 1)
        # These names sort before the broker's own, and fill more than a page.
        prefix = next(name for name in bucket.names() if name.endswith(".piece")).rsplit("/", 1)[0]
        for n in range(1100):
            bucket.touch(f"{prefix}/-{n}.txt")
        tool(broker, "topic", "delete", "t", "--yes")
        assert_becomes(lambda: [name for name in bucket.names() if name.endswith(".piece")], [], "the pieces", 90)


def test_a_branch_survives_a_second_copy_and_the_collection_of_its_source(folder, bucket):
    def objects(kind):
        return [name for name in bucket.names() if name.endswith(kind)]

    settings = [*in_bucket(bucket), ON_REQUEST, "backup.retention.ms=0"]
    with Broker(folder, settings=settings).start() as broker, Broker(folder, "staging", settings=settings) as staging:
        servers = f"127.0.0.1:{broker.port}"
        assert broker.connect().create_topic("t", configs=TIERED) == 0
        values = write(servers, "t", 100)
        await_local_start(broker, "t", 100)
        tool(broker, "topic", "branch", "t", "b")
        tool(broker, "backup", "now")
        broker.kill()
        shutil.copytree(broker.directory, staging.directory)
        for node in broker, staging:
            node.start()
        eventually(lambda: OTHER_COPY in broker.get("/health")[1] and OTHER_COPY in staging.get("/health")[1], 60, 0.2)
        tool(staging, "topic", "delete", "b", "--yes")
        tool(staging, "backup", "now")
        staging.kill()

        for command in "backup take-over --yes", "topic delete t --yes", "backup now":
            tool(broker, *command.split())
        assert_becomes(lambda: len(objects(".point")), 1, "the restore points", 90)
        tool(broker, "backup", "verify")
        assert read(servers, "b") == values
