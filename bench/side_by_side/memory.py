"""Memory that is there.

A virtual machine gets memory that it has not used for a while from its host, page by page, at many times the cost of the page itself: who
writes first, or most, would pay for it. So memory is taken beforehand and given back at the pace at which files need it, as on a machine
whose memory has long been in use.

Two seconds after memory is freed, the kernel of such a machine reports it to the host, in steps that can each stop the machine or its
disk for more than 100 ms. So rows about latency take no memory beforehand, and wait until the steps after earlier rows are over."""

import contextlib
import mmap
import os
import pathlib
import threading
import time

SHARE_OF_FREE = 0.8
AHEAD_BYTES = 512 << 20  # given back before it is needed
LARGE_PAGE_BYTES = 2 << 20
LOOK_EVERY_S = 0.005
MADV_POPULATE_WRITE = 23  # Linux 5.14; the module has no name for it
STALL_S, CALM_S, CALM_WAIT_MAX_S = 0.015, 4.5, 40
DIRTY_RATIO = pathlib.Path("/proc/sys/vm/dirty_ratio")


def figure(name):
    with open("/proc/meminfo") as f:
        return next(int(line.split()[1]) * 1024 for line in f if line.startswith(name + ":"))


@contextlib.contextmanager
def stock(gigabytes):
    size = int(min(figure("MemFree") * SHARE_OF_FREE, gigabytes * 1e9)) // LARGE_PAGE_BYTES * LARGE_PAGE_BYTES
    if size == 0:
        yield
        return
    with mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS) as region:
        region.madvise(mmap.MADV_HUGEPAGE)
        region.madvise(MADV_POPULATE_WRITE)
        over, before = threading.Event(), figure("Cached")

        def give_back():
            given = 0
            while given < size and not over.wait(LOOK_EVERY_S):
                taken = max(0, figure("Cached") - before)
                until = min(size, (taken + AHEAD_BYTES) // LARGE_PAGE_BYTES * LARGE_PAGE_BYTES)
                if until > given:
                    region.madvise(mmap.MADV_DONTNEED, given, until - given)
                    given = until

        giver = threading.Thread(target=give_back)
        giver.start()
        try:
            yield
        finally:
            over.set()
            giver.join()


def await_calm(folder):
    """Returns when small synced writes to `folder` have not stalled for a while, or after a time limit."""
    path = folder / "calm"
    began = stalled = time.monotonic()
    with path.open("wb", buffering=0) as f:
        while (now := time.monotonic()) - stalled < CALM_S and now - began < CALM_WAIT_MAX_S:
            os.pwrite(f.fileno(), b"x", 0)
            os.fdatasync(f.fileno())
            if time.monotonic() - now > STALL_S:
                stalled = time.monotonic()
    path.unlink()
