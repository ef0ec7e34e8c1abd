"""What a test needs to run the commands of a documentation page word by word."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess

from lib.harness import BINARY, OWN_ENVIRONMENT
from lib.platform.sql_terminal import Terminal

STEP = re.compile(r"^    (?:\$ (.*<<'END'\n(?s:.*?)    END|.*)|sql> (exit|(?s:.*?);))\n((?:    (?!\$ |sql> ).*\n)*)", re.M)


def essence(text):
    """Without the widths of columns, which depend on the terminal."""
    return " ".join(re.sub("-+", "-", text).split())


def follow(page, shell):
    def run_step():
        """The output, and whether the step succeeded."""
        if command:
            succeeded = shell(command.replace("\n    ", "\n"))
            return pathlib.Path("output").read_text(), succeeded
        *first, last = statement.splitlines()
        for line in first:
            terminal.type(line.strip() + "\r", "\n.*> $")
        output = terminal.enter(last.strip())
        return output, ("Error:" in output) == ("Error:" in shown)

    with contextlib.ExitStack() as stack:
        for command, statement, shown in STEP.findall(page):
            if command.endswith("millrace sql"):
                terminal = stack.enter_context(Terminal(pathlib.Path.cwd()))
            elif statement == "exit":
                terminal.type("exit\r", "")
                assert terminal.process.wait(60) == 0, "exit"
            else:
                output, succeeded = run_step()
                assert succeeded and essence(shown) in essence(output), f"{command or statement}\n{output}"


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
