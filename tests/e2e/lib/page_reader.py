"""What a test needs to run the commands of a documentation page word by word."""

import contextlib
import os
import signal
import subprocess
import sys
import tempfile

from harness import BINARY, OWN_ENVIRONMENT


def use_own_ports(suite):
    """Pages have fixed ports, so the program starts again in a network namespace of its own."""
    if sys.argv[1:] != ["--inside"]:
        unshare = ["unshare", "-n" if os.geteuid() == 0 else "-rn"]
        if subprocess.run([*unshare, "true"]).returncode != 0:
            print(f"SKIPPED {suite}: network namespaces are not allowed")
            sys.exit(0)
        os.execvp("unshare", [*unshare, sys.executable, sys.argv[0], "--inside"])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


@contextlib.contextmanager
def reader_shell():
    """Changes to an empty folder. Gives a function that runs a command in one bash, writes the file "output", and returns
    whether the command succeeded. Background processes are killed at the end."""
    def run(command):
        print(f"{{ {command}\n}} < /dev/null > output 2>&1; echo $?", file=shell.stdin, flush=True)
        return shell.stdout.readline() == "0\n"

    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        os.chdir(folder)
        os.symlink(BINARY, "millrace")
        shell = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True,
                                 env={**OWN_ENVIRONMENT, "PATH": f"{folder}:{os.environ['PATH']}"})
        signal.signal(signal.SIGALRM, signal.default_int_handler)  # for a command that never ends
        signal.alarm(300)
        try:
            yield run
        finally:
            os.killpg(shell.pid, signal.SIGKILL)
