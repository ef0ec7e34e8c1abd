"""Runs a program that judges by itself: a C++ test, a simulation, a comparison, a check of the source tree."""

import contextlib
import os
import subprocess
import tempfile
import uuid

import psutil
import pytest

from lib.harness import ROOT

RELEASE = ROOT / "build/release"
ARM64 = ROOT / "build/arm64"
QEMU = ROOT / "scripts/dev/run_arm64"
SANITIZER_OPTIONS = {"ASAN_OPTIONS": "detect_leaks=1:abort_on_error=0", "UBSAN_OPTIONS": "print_stacktrace=1"}
CORES = len(os.sched_getaffinity(0))
LINES_SHOWN = 80


@contextlib.contextmanager
def marked_processes():
    """Yields a variable for a program's environment, and afterwards kills every process that has inherited it.

    What a program leaves behind is no longer our descendant, so the fixture `nothing_stays` does not find it.
    """
    name = f"MILLRACE_TEST_PROGRAM_{uuid.uuid4().hex}"
    try:
        yield {name: "1"}
    finally:
        for pid in psutil.pids():
            with contextlib.suppress(psutil.Error, OSError):  # it has ended, or belongs to another user
                if name in (process := psutil.Process(pid)).environ():
                    process.kill()


def runs(process):
    """Whether a psutil.Process has not ended. A zombie has."""
    with contextlib.suppress(psutil.NoSuchProcess):
        return process.is_running() and process.status() != psutil.STATUS_ZOMBIE
    return False


def passes(*command, idle=False, cwd=ROOT, **environment):
    """Fails the test unless the exit code is 0. Returns the output.

    `idle`: the program needs only processor time, and gets what the brokers of other tests leave.
    """
    __tracebackhide__ = True
    words = [str(word) for word in command]
    # A file, not a pipe: a process that the program leaves behind would hold a pipe open, and the test would wait for it.
    with tempfile.TemporaryFile("w+", errors="replace") as file, marked_processes() as mark:
        done = subprocess.run(
            ["nice", "-n", "19", *words] if idle else words,
            cwd=cwd,
            env={**os.environ, **SANITIZER_OPTIONS, **mark, **environment},
            stdin=subprocess.DEVNULL,
            stdout=file,
            stderr=subprocess.STDOUT,
        )
        file.seek(0)
        output = file.read()
    lines = output.splitlines()
    if done.returncode != 0:
        earlier = [line for line in lines[:-LINES_SHOWN] if line.startswith(("FAIL", "-- to see it"))][:LINES_SHOWN]
        pytest.fail("\n".join([f"exit code {done.returncode} of {' '.join(words)}", *earlier, *lines[-LINES_SHOWN:]]), False)
    print(*lines[-LINES_SHOWN:], sep="\n")
    return output
