#!/usr/bin/env python3
"""Follows docs/sql.md and the SQL section of README.md word by word, in a shell and on a terminal, and compares what they show."""

import contextlib
import pathlib
import re
import textwrap

from harness import ROOT, Checks, eventually
from page_reader import reader_shell, use_own_ports
from sql_terminal import Terminal

checks = Checks()
STEP = re.compile(r"^    (?:\$ (.*<<'END'\n(?s:.*?)    END|.*)|sql> (exit|(?s:.*?);))\n((?:    (?!\$ |sql> ).*\n)*)", re.M)


def essence(text):
    """Without the widths of columns, which depend on the terminal."""
    return " ".join(re.sub("-+", "-", text).split())


def follow(page, shell):
    def attempt():
        """The output, and whether the step succeeded."""
        if command:
            succeeded = shell(command.replace("\n    ", "\n"))
            return pathlib.Path("output").read_text(), succeeded
        *first, last = statement.splitlines()
        for line in first:
            terminal.type(line.strip() + "\r", "\n.*> $")
        output = terminal.enter(last.strip())
        return output, ("Error:" in output) == ("Error:" in shown)

    def as_shown():
        output, succeeded = attempt()
        outputs.append(output)
        return succeeded and essence(shown) in essence(output)

    with contextlib.ExitStack() as stack:
        for command, statement, shown in STEP.findall(page):
            if command.endswith("millrace sql"):
                terminal = stack.enter_context(Terminal(pathlib.Path.cwd()))
            elif statement == "exit":
                terminal.type("exit\r", "")
                checks.equal("exit", terminal.process.wait(60), 0)
            else:
                # A reader is slower than this program, so steps that only read are repeated.
                outputs, only_reads = [], shown and (command or statement.startswith("SELECT"))
                holds = eventually(as_shown, 60, 0.1) if only_reads else as_shown()
                if not checks.that(textwrap.shorten(command or statement, 120), holds, outputs[-1]):
                    return


def main():
    use_own_ports("sql-tutorial")
    tutorial, cleanup = (ROOT / "docs/sql.md").read_text().split("\n## Clean up\n")
    readme = (ROOT / "README.md").read_text().split("\n## Streaming SQL\n")[1].split("\n## ")[0]
    with reader_shell() as shell:
        follow(tutorial + readme + cleanup, shell)
    checks.finish()


if __name__ == "__main__":
    main()
