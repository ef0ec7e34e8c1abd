#!/usr/bin/env python3
"""What becomes of batches whose header says something else than their records, and of batches that no consumer could read.

usage: tests/e2e/protocol/test_records.py      the binary: $MILLRACE_BIN, else build/release/millrace

Some clients write a wrong greatest timestamp into the header of a batch. Retention, look-ups by time and the bounds on
timestamps go by the records. A compressed batch is opened before it is acknowledged, and refused if not every common client
could read it.
"""

import gzip
import pathlib
import struct
import tempfile
import time

from harness import Broker, Checks, batch, batches_of, crc32c, eventually, record, values_of

MINUTE, HOUR = 60_000, 3_600_000
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
checks = Checks()


# --- compression by hand: stored, as every format allows ---

def snappy(data):
    assert 60 < len(data) < 1 << 14
    return bytes([len(data) & 0x7F | 0x80, len(data) >> 7]) + b"\xf4" + struct.pack("<H", len(data) - 1) + data


def lz4(data, descriptor=b"\x60\x40\x82"):
    return b"\x04\x22\x4d\x18" + descriptor + struct.pack("<I", len(data) | 1 << 31) + data + bytes(4)


def zstd(data):
    return b"\x28\xb5\x2f\xfd\x00\x58" + struct.pack("<I", len(data) << 3 | 1)[:3] + data


COMPRESS = [lambda data: data, gzip.compress, snappy, lz4, zstd]


def timed_batch(times, told, codec=0):
    """Records at `times` (ms) behind a header whose greatest timestamp is `told`."""
    records = COMPRESS[codec](b"".join(record(b"value %d " % i * 10, None, i, t - times[0]) for i, t in enumerate(times)))
    made = bytearray(batch([b""] * len(times), attributes=codec, timestamp=times[0], records=records))
    struct.pack_into(">q", made, 35, told)
    struct.pack_into(">I", made, 17, crc32c(made[21:]))
    return bytes(made)


# --- timestamps ---

def retention(broker):
    now = int(time.time() * 1000)
    old = now - 2 * HOUR
    with broker.connect() as c:
        for topic in ("fresh", "stale"):
            checks.equal(f"topic {topic}", c.create_topic(topic, len(CODECS), configs={"retention.ms": str(HOUR)}), 0)
        for codec, name in enumerate(CODECS):
            checks.equal(f"{name}: old and new records, the header says old",
                         c.produce("fresh", timed_batch([old, now], old, codec), codec)[:2], (0, 0))
            checks.equal(f"{name}: old records, the header says new",
                         c.produce("stale", timed_batch([old, old], now, codec), codec)[:2], (0, 0))

        def starts(topic):
            return [c.fetch(topic, 2, p)["start"] for p in range(len(CODECS))]
        gone = eventually(lambda: starts("stale") == [2] * len(CODECS), 10, 0.1)
        checks.that("retention deletes by what the records say", gone, starts("stale"))
        time.sleep(1)  # some further rounds of retention
        checks.equal("... and keeps a batch with one fresh record", starts("fresh"), [0] * len(CODECS))


def look_ups(broker, when):
    with broker.connect() as c:
        for codec, name in enumerate(CODECS):
            found = batches_of(c.fetch("fresh", 0, codec)["records"])
            if not checks.equal(f"{name}: one batch {when}", len(found), 1):
                continue
            newest = found[0]["max_timestamp"]
            checks.that(f"{name}: its header says when its newest record is of",
                        found[0]["crc_ok"] and newest == found[0]["first_timestamp"] + 2 * HOUR, found[0])
            checks.equal(f"{name}: the first record of the last minutes {when}",
                         c.list_offset("fresh", newest - MINUTE, codec), (0, newest, 1))


def after_restarts(broker):
    look_ups(broker, "at first")
    broker.kill()
    indexes = list(pathlib.Path(broker.directory).glob("fresh-*/*.timeindex"))
    for path in indexes:
        path.unlink()
    broker.start()
    look_ups(broker, "with indexes made anew")


def bounds(broker):
    now = int(time.time() * 1000)
    with broker.connect() as c:
        c.create_topic("bounded", configs={"message.timestamp.before.max.ms": str(HOUR)})
        c.create_topic("append-time", configs={"message.timestamp.type": "LogAppendTime"})
        for codec, name in enumerate(CODECS):
            checks.equal(f"{name}: a record of tomorrow behind a header of today",
                         c.produce("bounded", timed_batch([now, now + 24 * HOUR], now, codec))[0], 32)
            checks.equal(f"{name}: a record of yesterday behind a header of today",
                         c.produce("bounded", timed_batch([now, now - 24 * HOUR], now, codec))[0], 32)
            checks.equal(f"{name}: records of today behind a header of tomorrow",
                         c.produce("bounded", timed_batch([now, now], now + 24 * HOUR, codec))[0], 0)
            error, _, told, _ = c.produce("append-time", timed_batch([now - HOUR, now], now + 24 * HOUR, codec))
            kept = batches_of(c.fetch("append-time", codec * 2)["records"])[0]["max_timestamp"]
            checks.that(f"{name}: LogAppendTime is the broker's, whatever the header says",
                        error == 0 and told == kept and abs(kept - now) < HOUR, (error, told, kept))


# --- batches that a consumer would stop at ---

def unreadable(broker):
    plain = b"".join(record(b"value %d " % i * 10, None, i) for i in range(2))
    packed = gzip.compress(plain)
    cases = [("one record where two are counted", codec, COMPRESS[codec](record(b"value " * 20))) for codec in range(5)]
    cases += [("plain bytes", codec, plain) for codec in range(1, 5)]
    cases += [("garbage behind its header", 1, packed[:10] + b"this is no deflate stream"), ("two members", 1, gzip.compress(plain[:40]) + gzip.compress(plain[40:])),
              ("a byte too many", 1, packed + b"\0"), ("linked blocks", 3, lz4(plain, b"\x40\x40\xc0")),
              ("two frames", 3, lz4(plain) + lz4(plain)), ("two frames", 4, zstd(plain[:40]) + zstd(plain[40:]))]
    with broker.connect() as c:
        c.create_topic("readable")
        c.create_topic("trusted", configs={"validation": "checksum"})
        for what, codec, records in cases:
            bad = batch([b""] * 2, attributes=codec, records=records)
            checks.equal(f"{CODECS[codec]}, {what}: refused", c.produce("readable", bad)[0], 87)
            if codec > 0:
                checks.equal("... and taken with validation=checksum", c.produce("trusted", bad)[0], 0)
        checks.equal("a good batch is taken", c.produce("readable", batch([b"good"]))[:2], (0, 0))
        found = batches_of(c.fetch("readable", 0)["records"])
        checks.equal("... and all that there is", [values_of(b) for b in found], [[b"good"]])


def main():
    settings = ["log.retention.check.interval.ms=200", "auto.create.topics.enable=false"]
    with tempfile.TemporaryDirectory(prefix="records-") as folder, Broker(folder, settings=settings) as broker:
        broker.start()
        for part in (retention, after_restarts, bounds, unreadable):
            with checks.group(part.__name__):
                part(broker)
        with checks.group("afterwards"):
            checks.equal("SIGTERM: exit code 0", broker.stop(), 0)
    checks.finish()


if __name__ == "__main__":
    main()
