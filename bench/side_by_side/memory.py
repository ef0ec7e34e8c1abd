"""Memory that is there, and that may be written.

A virtual machine gets memory that it has not used for a while from its host, page by page, at many times the cost of the page itself: who
writes first, or most, would pay for it. So memory is taken beforehand and given back at the pace at which files need it, as on a machine
whose memory has long been in use.

The kernel also makes whoever writes wait for the disk while more than a fifth of memory is unwritten: the faster broker would meet the
disk's speed, the slower one not. As root that limit is raised for the time of the measurements, as Kafka's operators are told to do."""

import contextlib
import mmap
import pathlib
import sys
import threading

SHARE_OF_FREE = 0.8
AHEAD_BYTES = 512 << 20  # given back before it is needed
LARGE_PAGE_BYTES = 2 << 20
LOOK_EVERY_S = 0.005
MADV_POPULATE_WRITE = 23  # Linux 5.14; the module has no name for it
DIRTY_RATIO = pathlib.Path("/proc/sys/vm/dirty_ratio")
DIRTY_PERCENT = "80"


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
        if size <= AHEAD_BYTES:
            region.madvise(mmap.MADV_DONTNEED)
            yield  # and nobody looks at the clock beside what may be about latency
            return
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


@contextlib.contextmanager
def much_unwritten():
    before = DIRTY_RATIO.read_text()
    try:
        DIRTY_RATIO.write_text(DIRTY_PERCENT)
    except OSError:
        print(f"vm.dirty_ratio stays at {before.strip()}: fast writers will wait for the disk", file=sys.stderr)
        yield
        return
    try:
        yield
    finally:
        DIRTY_RATIO.write_text(before)
