"""What a test needs to run the commands of a documentation page word by word."""

import contextlib
import os
import signal
import subprocess

from lib.harness import BINARY, OWN_ENVIRONMENT


@contextlib.contextmanager
def reader_shell():
    """Gives a function that runs a command in one bash, in the working directory. It writes the file "output", and returns
    whether the command succeeded. Background processes are killed at the end."""

    def run(command):
        print(f"{{ {command}\n}} < /dev/null > output 2>&1; echo $?", file=shell.stdin, flush=True)
        return shell.stdout.readline() == "0\n"

    os.symlink(BINARY, "millrace")
    shell = subprocess.Popen(
        ["bash"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
        env={**OWN_ENVIRONMENT, "PATH": f"{os.getcwd()}:{os.environ['PATH']}"},
    )
    try:
        yield run
    finally:
        os.killpg(shell.pid, signal.SIGKILL)
