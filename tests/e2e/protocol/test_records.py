"""What becomes of batches whose header says something else than their records, and of batches that no consumer could read.

Some clients write a wrong greatest timestamp into the header of a batch. Retention, look-ups by time and the bounds on
timestamps go by the records. A compressed batch is opened before it is acknowledged, and refused if not every common client
could read it.
"""

import gzip
import pathlib
import struct
import time

import pytest

from lib.harness import batch, batches_of, crc32c, poll_until, record, values_of
from lib.protocol.stored_codecs import CODECS, COMPRESS, lz4, zstd

MINUTE, HOUR = 60_000, 3_600_000

pytestmark = pytest.mark.settings("log.retention.check.interval.ms=200", "auto.create.topics.enable=false")


def timed_batch(times, told, codec=0):
    """Records at `times` (ms) behind a header whose greatest timestamp is `told`."""
    records = COMPRESS[codec](b"".join(record(b"value %d " % i * 10, None, i, t - times[0]) for i, t in enumerate(times)))
    made = bytearray(batch([b""] * len(times), attributes=codec, timestamp=times[0], records=records))
    struct.pack_into(">q", made, 35, told)
    struct.pack_into(">I", made, 17, crc32c(made[21:]))
    return bytes(made)


# --- timestamps ---


def test_retention_and_look_ups_go_by_the_records(broker):
    now = int(time.time() * 1000)
    old = now - 2 * HOUR
    with broker.connect() as c:
        for topic in ("fresh", "stale"):
            assert c.create_topic(topic, len(CODECS), configs={"retention.ms": str(HOUR)}) == 0, f"topic {topic}"
        for codec, name in enumerate(CODECS):
            assert c.produce("fresh", timed_batch([old, now], old, codec), codec)[:2] == (0, 0), (
                f"{name}: old and new records, the header says old"
            )
            assert c.produce("stale", timed_batch([old, old], now, codec), codec)[:2] == (0, 0), (
                f"{name}: old records, the header says new"
            )

        def starts(topic):
            return [c.fetch(topic, 2, p)["start"] for p in range(len(CODECS))]

        gone = poll_until(lambda: starts("stale") == [2] * len(CODECS), 10, 0.1)
        assert gone, f"retention deletes by what the records say: {starts('stale')}"
        time.sleep(1)  # some further rounds of retention
        assert starts("fresh") == [0] * len(CODECS), "... and keeps a batch with one fresh record"
    after_restarts(broker)


def look_ups(broker, when):
    with broker.connect() as c:
        for codec, name in enumerate(CODECS):
            found = batches_of(c.fetch("fresh", 0, codec)["records"])
            assert len(found) == 1, f"{name}: one batch {when}"
            newest = found[0]["max_timestamp"]
            assert found[0]["crc_ok"] and newest == found[0]["first_timestamp"] + 2 * HOUR, (
                f"{name}: its header says when its newest record is of: {found[0]}"
            )
            assert c.list_offset("fresh", newest - MINUTE, codec) == (0, newest, 1), (
                f"{name}: the first record of the last minutes {when}"
            )


def after_restarts(broker):
    look_ups(broker, "at first")
    broker.kill()
    indexes = list(pathlib.Path(broker.directory).glob("fresh-*/*.timeindex"))
    for path in indexes:
        path.unlink()
    broker.start()
    look_ups(broker, "with indexes rebuilt")


def test_bounds_on_timestamps(broker):
    now = int(time.time() * 1000)
    with broker.connect() as c:
        c.create_topic("bounded", configs={"message.timestamp.before.max.ms": str(HOUR)})
        c.create_topic("append-time", configs={"message.timestamp.type": "LogAppendTime"})
        for codec, name in enumerate(CODECS):
            assert c.produce("bounded", timed_batch([now, now + 24 * HOUR], now, codec))[0] == 32, (
                f"{name}: a record of tomorrow behind a header of today"
            )
            assert c.produce("bounded", timed_batch([now, now - 24 * HOUR], now, codec))[0] == 32, (
                f"{name}: a record of yesterday behind a header of today"
            )
            assert c.produce("bounded", timed_batch([now, now], now + 24 * HOUR, codec))[0] == 0, (
                f"{name}: records of today behind a header of tomorrow"
            )
            error, _, told, _ = c.produce("append-time", timed_batch([now - HOUR, now], now + 24 * HOUR, codec))
            kept = batches_of(c.fetch("append-time", codec * 2)["records"])[0]["max_timestamp"]
            assert error == 0 and told == kept and abs(kept - now) < HOUR, (
                f"{name}: LogAppendTime is the broker's, whatever the header says: {(error, told, kept)}"
            )


# --- batches that a consumer would stop at ---


def test_unreadable_batches_are_refused(broker):
    plain = b"".join(record(b"value %d " % i * 10, None, i) for i in range(2))
    packed = gzip.compress(plain)
    cases = [("one record where two are counted", codec, COMPRESS[codec](record(b"value " * 20))) for codec in range(5)]
    cases += [("plain bytes", codec, plain) for codec in range(1, 5)]
    cases += [
        ("garbage behind its header", 1, packed[:10] + b"this is no deflate stream"),
        ("two members", 1, gzip.compress(plain[:40]) + gzip.compress(plain[40:])),
        ("a byte too many", 1, packed + b"\0"),
        ("linked blocks", 3, lz4(plain, b"\x40\x40\xc0")),
        ("two frames", 3, lz4(plain) + lz4(plain)),
        ("two frames", 4, zstd(plain[:40]) + zstd(plain[40:])),
    ]
    with broker.connect() as c:
        c.create_topic("readable")
        c.create_topic("trusted", configs={"validation": "checksum"})
        for what, codec, records in cases:
            bad = batch([b""] * 2, attributes=codec, records=records)
            assert c.produce("readable", bad)[0] == 87, f"{CODECS[codec]}, {what}: refused"
            if codec > 0:
                assert c.produce("trusted", bad)[0] == 0, "... and taken with validation=checksum"
        assert c.produce("readable", batch([b"good"]))[:2] == (0, 0), "a good batch is taken"
        found = batches_of(c.fetch("readable", 0)["records"])
        assert [values_of(b) for b in found] == [[b"good"]], "... and all that there is"
