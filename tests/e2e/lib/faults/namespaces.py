"""Mount and network namespaces for the calling thread, and for the threads and processes that it starts. Needs root."""

import contextlib
import ctypes
import os
import subprocess

CLONE_FS, CLONE_NEWNS, CLONE_NEWNET = 0x200, 0x20000, 0x40000000


def call(function, *arguments):
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), f"{function}: {os.strerror(ctypes.get_errno())}")


def leave_network():
    """From now on the thread has a network of its own, with a loopback device. private() returns from it."""
    call("unshare", CLONE_NEWNET)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


@contextlib.contextmanager
def private(network):
    """Inside the block, mounts are private, and with `network` the network is, too."""
    directory = os.getcwd()
    with open("/proc/thread-self/ns/mnt") as mounts, open("/proc/thread-self/ns/net") as net:
        call("unshare", CLONE_NEWNS)
        try:
            subprocess.run(["mount", "--make-rprivate", "/"], check=True)
            if network:
                leave_network()
            yield
        finally:
            call("setns", net.fileno(), CLONE_NEWNET)
            call("unshare", CLONE_FS)  # setns() refuses a thread that shares its root directory with others
            call("setns", mounts.fileno(), CLONE_NEWNS)
            os.chdir(directory)
