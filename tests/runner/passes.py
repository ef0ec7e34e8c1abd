"""tests/passes.json: for each slow group, the last commit at which all of its tests ran without a failure."""

import datetime
import json
import subprocess

from runner.groups import ROOT

FILE = ROOT / "tests/passes.json"


def read(file=FILE):
    """{group: {"commit", "date", "passed", "skipped"}}"""
    return json.loads(file.read_text())


def describe(last):
    if not last:
        return "no pass recorded"
    return f"{last['date']} {last['commit']}" + (f", {last['skipped']} skipped" if last["skipped"] else "")


def clean_commit():
    """The commit that is checked out. None if there is none, or if a file other than the record differs from it."""

    def git(*arguments):
        return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True).stdout.strip()

    changes = git("status", "--porcelain", "--", ".", f":!{FILE.relative_to(ROOT)}")
    return None if changes else git("rev-parse", "--short=8", "HEAD") or None


def record(outcomes, commit, file=FILE):
    """`outcomes` has a Counter of "passed", "failed" and "skipped" for each group that has run completely."""
    passes = read(file)
    for group, counts in outcomes.items():
        if counts["passed"] and not counts["failed"]:
            today = datetime.date.today().isoformat()
            passes[group] = {"commit": commit, "date": today, "passed": counts["passed"], "skipped": counts["skipped"]}
    # One line for each group, so that the passes of two branches merge.
    lines = [f"  {json.dumps(group)}: {json.dumps(last)}" for group, last in sorted(passes.items())]
    if lines:
        file.write_text("{\n" + ",\n".join(lines) + "\n}\n")
