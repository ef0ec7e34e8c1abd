"""Follows docs/start/sql.md and the SQL section of README.md word by word, in a shell and on a terminal, and compares what they
show."""

import contextlib
import pathlib
import re

import pytest

from lib.harness import ROOT
from lib.page_reader import reader_shell
from lib.sql_terminal import Terminal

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


@pytest.mark.alone
def test_the_tutorial_and_the_readme(in_folder, default_ports):
    """Each step runs once, right after the one before."""
    tutorial, cleanup = (ROOT / "docs/start/sql.md").read_text().split("\n## Clean up\n")
    readme = (ROOT / "README.md").read_text().split("\n## Streaming SQL\n")[1].split("\n## ")[0]
    with reader_shell() as shell:
        follow(tutorial + readme + cleanup, shell)
