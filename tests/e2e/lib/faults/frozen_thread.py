"""Stops one thread of another process."""

import contextlib
import ctypes
import os
import pathlib

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_FOR_THREADS = 17, 0x4206, 0x4207, 0x40000000


@contextlib.contextmanager
def frozen_thread(process, name):
    """Stops one thread, as a debugger does: the oldest whose name contains `name`, because resolver threads inherit names."""
    ptrace = ctypes.CDLL(None, use_errno=True).ptrace
    thread = next(int(t.name) for t in pathlib.Path(f"/proc/{process}/task").iterdir() if name in (t / "comm").read_text())
    if ptrace(PTRACE_SEIZE, thread, None, None) != 0 or ptrace(PTRACE_INTERRUPT, thread, None, None) != 0:
        raise OSError(ctypes.get_errno(), "ptrace")
    os.waitpid(thread, WAIT_FOR_THREADS)
    try:
        yield
    finally:
        if ptrace(PTRACE_DETACH, thread, None, None) != 0:  # the process has been killed
            os.waitpid(thread, WAIT_FOR_THREADS)
