"""Tiered topics and backups in Azure Blob Storage and Google Cloud Storage, on their emulators."""

import subprocess

import pytest

from lib import harness
from lib.harness import BINARY, Broker, assert_becomes, batch
from lib.targets.emulated_clouds import Azurite, FakeGcs
from lib.tiering import ON_REQUEST, TIERED, await_local_start, in_bucket, read, write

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
