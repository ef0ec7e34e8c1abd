"""build/passes.json: for each slow group, the last commit at which all of its tests ran here without a failure."""

import datetime
import json
import subprocess

from runner.groups import ROOT

FILE = ROOT / "build/passes.json"


def read(file=FILE):
    """{group: {"commit", "date", "passed", "skipped"}}"""
    return json.loads(file.read_text()) if file.exists() else {}


def describe(last):
    if not last:
        return "no pass recorded"
    return f"{last['date']} {last['commit']}" + (f", {last['skipped']} skipped" if last["skipped"] else "")


def clean_commit():
    """The commit that is checked out. None if there is none, or if a file differs from it."""

    def git(*arguments):
        return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True).stdout.strip()

    return None if git("status", "--porcelain") else git("rev-parse", "--short=8", "HEAD") or None


def record(outcomes, commit, file=FILE):
    """`outcomes` has a Counter of "passed", "failed" and "skipped" for each group that has run completely."""
    passes = read(file)
    for group, counts in outcomes.items():
        if counts["passed"] and not counts["failed"]:
            today = datetime.date.today().isoformat()
            passes[group] = {"commit": commit, "date": today, "passed": counts["passed"], "skipped": counts["skipped"]}
    file.write_text(json.dumps(passes, indent=2))
