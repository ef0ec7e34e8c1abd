"""What no broker can save: the CPU seconds for each GB that the cipher, the copies, the sockets and the files take, with nothing else to
do, and the time for which a busy disk delays a synced write.

The pieces are large, so the interpreter's time does not count. The floors leave out checksums, decompression and all work for requests.
"""

import concurrent.futures
import mmap
import os
import socket
import statistics
import subprocess
import threading
import time

PIECE_BYTES, WRITE_BYTES, TOTAL_BYTES = 128 << 10, 2 << 20, 512 << 20
TAIL_BUFFER_BYTES, YIELDING_WRITE_BYTES = 128 << 20, 256 << 10  # as in the broker
SYNCS, SYNC_INTERVAL_S = 2_500, 0.002  # the rate of the row L3


def cost(step, piece_bytes=PIECE_BYTES):
    began = time.thread_time()
    for at in range(0, TOTAL_BYTES, piece_bytes):
        step(at)
    return (time.thread_time() - began) * 1e9 / TOTAL_BYTES


def cipher():
    """In two processes at once, because a load keeps both CPUs busy, and they may be threads of one core."""
    command = ["openssl", "speed", "-mr", "-seconds", "2", "-bytes", "16384", "-evp", "aes-128-gcm"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        return 1e9 / float(subprocess.run(command, capture_output=True, text=True, check=True).stdout.split(":")[-1])


def copies():
    """OpenSSL copies each record once between its own buffer and the caller's. A broker copies what it stores to memory that is not in
    the processor's cache."""
    piece, other = bytearray(PIECE_BYTES), memoryview(bytearray(PIECE_BYTES))
    buffer = memoryview(bytearray(b"x") * TAIL_BUFFER_BYTES)

    def copy(to):
        to[:PIECE_BYTES] = piece

    return {"hot_copy": cost(lambda _: copy(other)), "cold_copy": cost(lambda at: copy(buffer[at % TAIL_BUFFER_BYTES :]))}


def sockets():
    sent, received = bytearray(PIECE_BYTES), bytearray(PIECE_BYTES)
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname()) as sender,
        listener.accept()[0] as receiver,
        concurrent.futures.ThreadPoolExecutor(1) as pool,
    ):
        sending = pool.submit(cost, lambda _: sender.sendall(sent))
        return {
            "receive": cost(lambda _: receiver.recv_into(received, PIECE_BYTES, socket.MSG_WAITALL)),
            "send": sending.result(),
        }


def files(folder):
    path = folder / "floor"
    piece = bytearray(PIECE_BYTES)
    with mmap.mmap(-1, WRITE_BYTES) as aligned, path.open("w+b", buffering=0) as cached:
        os.posix_fallocate(cached.fileno(), 0, TOTAL_BYTES)
        direct = os.open(path, os.O_WRONLY | os.O_DIRECT)
        write = cost(lambda at: os.pwrite(direct, aligned, at), WRITE_BYTES)
        os.close(direct)
        read = min(cost(lambda at: os.preadv(cached.fileno(), [piece], at)) for _ in range(2))  # the first pass fills the cache
    path.unlink()
    return {"direct_write": write, "cached_read": read}


def synced_writes(folder):
    """The p99 in microseconds of small synced writes, alone and beside one writer that fills a new file at full speed with direct I/O."""
    stop = threading.Event()

    def flood():
        with mmap.mmap(-1, YIELDING_WRITE_BYTES) as piece:
            file = os.open(folder / "flood", os.O_WRONLY | os.O_CREAT | os.O_DIRECT)
            at = 0
            while not stop.is_set():
                if at % TOTAL_BYTES == 0:
                    os.posix_fallocate(file, at, TOTAL_BYTES)
                at += os.pwrite(file, piece, at)
            os.close(file)

    def p99_us():
        file, latencies = os.open(folder / "journal", os.O_WRONLY | os.O_DIRECT | os.O_DSYNC), []
        with mmap.mmap(-1, mmap.PAGESIZE) as page:
            for number in range(SYNCS):
                time.sleep(SYNC_INTERVAL_S)
                began = time.monotonic()
                os.pwrite(file, page, number * mmap.PAGESIZE)
                latencies.append(time.monotonic() - began)
        os.close(file)
        return round(statistics.quantiles(latencies, n=100)[-1] * 1e6)

    (folder / "journal").write_bytes(bytes(SYNCS * mmap.PAGESIZE))
    os.sync()
    alone = p99_us()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        flooding = pool.submit(flood)
        try:
            beside = p99_us()
        finally:
            stop.set()
        flooding.result()
    for name in "journal", "flood":
        (folder / name).unlink()
    return {"alone": alone, "beside_flood": beside}


def measure(folder):
    """The parts, and their sums for three rows."""
    parts = {"cipher": cipher(), **copies(), **sockets(), **files(folder)}
    tls = parts["cipher"] + parts["hot_copy"]
    store, send = parts["receive"] + tls + parts["cold_copy"] + parts["direct_write"], tls + parts["send"]
    # Three brokers store a byte; its leader sends it from memory to two followers and a consumer.
    sums = {"E2": store, "E3": parts["cached_read"] + send, "production": 3 * store + 3 * send}
    return {name: round(seconds, 3) for name, seconds in (parts | sums).items()}
