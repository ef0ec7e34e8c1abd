"""What a consumer of old records leaves in the page cache, where it would displace the records that others read."""

import ctypes
import mmap
import os

import pytest

from lib.clients.disk_client import evict
from lib.harness import batch, batches_of

SEGMENT_MB, READ_MB = 160, 96

pytestmark = pytest.mark.settings("log.durability=replicated", "log.scrub.bytes.per.second=0")


def cached_mb(path, first_mb):
    with path.open("rb") as file, mmap.mmap(file.fileno(), first_mb << 20, access=mmap.ACCESS_COPY) as mapped:
        pages = (ctypes.c_ubyte * (len(mapped) // mmap.PAGESIZE))()
        assert (
            ctypes.CDLL(None).mincore(ctypes.byref(ctypes.c_char.from_buffer(mapped)), ctypes.c_size_t(len(mapped)), pages) == 0
        )
    return sum(page & 1 for page in pages) * mmap.PAGESIZE >> 20


def consume(broker, sent):
    with broker.connect(30) as c:
        for offset in range(READ_MB * (1 << 20) // len(sent)):
            (found,) = batches_of(c.fetch("t", offset, size=1)["records"], check_crc=False)
            assert found["base"] == offset


def test_records_from_the_disk_leave_the_page_cache_again_and_others_stay(broker):
    sent = batch([os.urandom(900_000)])
    with broker.connect(30) as c:
        assert c.create_topic("t") == 0
        for _ in range(SEGMENT_MB * (1 << 20) // len(sent)):
            assert c.produce("t", sent)[0] == 0
    assert broker.stop() == 0
    broker.start()
    (segment,) = broker.directory.glob("t-0/*.log")

    segment.read_bytes()
    consume(broker, sent)
    assert cached_mb(segment, READ_MB) > READ_MB / 2, "records that were in the page cache stay there"

    evict(segment)
    if cached_mb(segment, READ_MB) > 0:
        pytest.skip("this file system keeps its files in memory")
    consume(broker, sent)
    assert cached_mb(segment, READ_MB) < READ_MB / 4
