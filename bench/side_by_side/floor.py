"""What no broker can save: the CPU seconds for each GB that the cipher, the sockets and the files take, with nothing else to do.

The pieces are large, so the interpreter's time does not count. The floors leave out checksums, decompression and all work for requests.
"""

import concurrent.futures
import mmap
import os
import socket
import subprocess
import time

PIECE_BYTES, WRITE_BYTES, TOTAL_BYTES = 128 << 10, 2 << 20, 512 << 20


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


def measure(folder):
    """The parts, and their sums for three rows."""
    parts = {"cipher": cipher(), **sockets(), **files(folder)}
    store, send = parts["receive"] + parts["cipher"] + parts["direct_write"], parts["cipher"] + parts["send"]
    # Three brokers store a byte; its leader sends it from memory to two followers and a consumer.
    sums = {"E2": store, "E3": parts["cached_read"] + send, "production": 3 * store + 3 * send}
    return {name: round(seconds, 3) for name, seconds in (parts | sums).items()}
