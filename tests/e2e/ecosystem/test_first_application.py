"""The programs of docs/start/first-application.md do what the page says."""

import re
import subprocess
import sys

import pytest

from lib.harness import ROOT

SLOW = [pytest.mark.zoo, pytest.mark.timeout(600)]


@pytest.mark.settings("group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1")
@pytest.mark.parametrize("language", ["Python", pytest.param("Java", marks=SLOW), pytest.param("Go", marks=SLOW)])
def test_the_first_application(broker, folder, language):
    section = (ROOT / "docs/start/first-application.md").read_text().split(f"\n## {language}\n")[1].split("\n## ")[0]
    name, source, commands = re.search(r"(?s)this as `(\S+)`.*?```\w+\n(.*?)```(.*)", section).groups()
    (project := folder / "project").mkdir()
    (project / name).write_text(source.replace("localhost:9092", f"127.0.0.1:{broker.port}"))
    broker.connect().create_topic("orders", 3)
    *preparation, run = commands.replace("python3", sys.executable).strip().splitlines()
    for command in preparation:
        subprocess.run(command, shell=True, cwd=project, check=True)
    for _ in range(2):
        assert subprocess.check_output(run, shell=True, cwd=project, text=True) == "ada ordered tea\n"
