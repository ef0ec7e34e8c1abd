"""The sinks for Azure Blob Storage and Google Cloud Storage, on their emulators."""

import random

import pytest

from lib.targets.emulated_clouds import ACCOUNT, ACCOUNT_KEY, Azurite, FakeGcs

pytestmark = [pytest.mark.clouds, pytest.mark.clients("azurite", "fake-gcs"), pytest.mark.timeout(900)]
BYTES = {"format.class": "bytearray", "value.converter": "ByteArrayConverter"}


@pytest.fixture(scope="module")
def azurite(tmp_path_factory):
    with Azurite(tmp_path_factory.mktemp("store")) as started:
        yield started


@pytest.fixture(scope="module")
def fake_gcs(tmp_path_factory):
    with FakeGcs(tmp_path_factory.mktemp("store")) as started:
        yield started


@pytest.mark.parametrize("prefix", ["az", "gcs"])
def test_each_record_is_in_one_object(sink, azurite, fake_gcs, prefix):
    """The first object has several parts, whose size is no multiple of Google's chunks."""
    bucket = {"az": azurite, "gcs": fake_gcs}[prefix].new_bucket()
    values = [random.randbytes(900_000) for _ in range(14)] + [b"small %d" % n for n in range(14)]
    sink.produce(values[:20])
    sink.create(bucket.settings, BYTES, {"flush.size": 14, f"{prefix}.part.size": (5 << 20) + 1})
    sink.await_committed(14)
    sink.kill_and_start()
    sink.produce(values[20:])
    sink.await_committed(28)
    assert bucket.names() == [f"topics/t/partition=0/t+0+{first:010}.bin" for first in (0, 14)]
    assert b"".join(map(bucket.read, bucket.names())) == b"".join(value + b"\n" for value in values)

    sink.create(bucket.settings, BYTES, {"flush.size": 14, "consumer.override.group.id": "another"})
    assert "t+0+0000000000.bin" in sink.await_failure(), "an object of other records is not replaced"


def test_a_missing_bucket_is_named(sink, azurite, fake_gcs):
    for store, key in (azurite, "azblob.container.name"), (fake_gcs, "gcs.bucket.name"):
        assert f"{key}: HTTP 404" in sink.refusal(store.new_bucket().settings, BYTES, {"flush.size": 1, key: "missing"})


@pytest.mark.parametrize("login", ["signature", "signature that only writes", "connection string", "key of the worker"])
def test_the_secrets_of_azure(sink, azurite, login):
    bucket = azurite.new_bucket()
    own = {
        "signature": {"store.url": bucket.url, "azblob.sas.token": "?" + bucket.signature("rcwl")},
        "signature that only writes": {"store.url": bucket.url, "azblob.sas.token": bucket.signature("cw")},
        "connection string": {"azblob.connection.string": bucket.connection_string},
        "key of the worker": {},
    }[login]
    if not own:
        sink.kill_and_start(
            AZURE_STORAGE_ACCOUNT=ACCOUNT, AZURE_STORAGE_KEY=ACCOUNT_KEY, AZURE_STORAGE_SERVICE_ENDPOINT=bucket.url
        )
    sink.produce([b"one"])
    sink.create(bucket.place, BYTES, {"flush.size": 1}, own)
    sink.await_committed(1)
    assert list(map(bucket.read, bucket.names())) == [b"one\n"]
    assert "HTTP 403" in sink.refusal(bucket.settings, BYTES, {"flush.size": 1, "azblob.account.key": "d3Jvbmc="})
    assert ACCOUNT_KEY not in sink.log() and "sig=" not in sink.log()
