"""What .ci/run does: scripts/test.sh, the checks of new code, then slow groups within a budget.

`.ci/run --plan` only prints the choice. It depends on the commit alone, so a repeated run makes the same.
CI_BASE names the commit since which files count as changed.
"""

import argparse
import contextlib
import os
import re
import signal
import subprocess
import sys
import threading
import time

from runner.groups import GROUPS, ROOT, commit_number, rotated

EVERY_RUN = "new_code"
BUDGET_MINUTES = 5
LONG_TURN_EVERY = 6  # one commit in so many gives its time to one group that does not fit into the budget
LONG_TURN_MINUTES = 18
LIMIT_MINUTES = 43  # slow groups run only within this time, counted from the start of the run
# The build and the default level take about 33 minutes, and up to twice that on a slow machine. That is no failure.
DEFAULT_LEVEL_LIMIT_MINUTES = 85
LAST_COMMITS = 20


def changed_files():
    """Nothing, if the clone has no history."""

    def git(*arguments):
        return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True).stdout.split()

    base = os.environ.get("CI_BASE") or "".join(git("rev-list", "--first-parent", f"-{LAST_COMMITS + 1}", "HEAD")[-1:])
    return git("diff", "--name-only", base, "HEAD") if base else []


def in_turn(groups, changed, number):
    """The groups that watch a changed file, then the others. Each commit begins both lists at another place."""
    touched = [group for group in groups if any(path.startswith(tuple(group.watches)) for path in changed)]
    return rotated(touched, number) + rotated([group for group in groups if group not in touched], number)


def plan(groups, changed, number):
    """(the groups to run, the minutes after which no test starts). The time may end within the last group."""
    groups = [group for group in groups if not group.not_in_ci and group.name != EVERY_RUN for _ in range(group.turns)]
    number, kind = divmod(number, LONG_TURN_EVERY)
    if kind == 0:
        # Every other long turn ignores the changes, so that a group which nothing touches gets its turn, too.
        long = [group for group in groups if group.least_minutes > BUDGET_MINUTES]
        return in_turn(long, changed if number % 2 else [], number // 2)[:1], LONG_TURN_MINUTES
    chosen, left = [], BUDGET_MINUTES
    short = [group for group in groups if group.least_minutes <= left]
    for group in in_turn(short, changed if kind > 1 else [], number):
        if group.least_minutes <= left and group not in chosen:
            chosen.append(group)
            left -= group.minutes
    return chosen, BUDGET_MINUTES


def run_tests(arguments, deadline):
    """Runs scripts/test.sh, and interrupts it at the deadline. Returns (passed, failed, whether it was interrupted)."""
    command = [ROOT / "scripts/test.sh", *arguments]
    how = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True, "errors": "replace", "start_new_session": True}
    passed = failed = 0
    with subprocess.Popen(command, env={**os.environ, "PYTHONUNBUFFERED": "1"}, **how) as process, contextlib.ExitStack() as end:

        def kill():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)

        # SIGINT goes to pytest alone. Brokers that got it, too, would make their tests fail.
        for delay, action in ((0, lambda: process.send_signal(signal.SIGINT)), (30, kill)):
            timer = threading.Timer(deadline + delay - time.time(), action)
            timer.start()
            end.callback(timer.cancel)
        end.callback(lambda: process.poll() is None and kill())
        started = False
        for line in process.stdout:
            print(line, end="", flush=True)
            started |= "test session starts" in line
            if counts := re.fullmatch(r"(\d+) passed, (\d+) failed\n", line):
                passed, failed = map(int, counts.groups())
        process.wait()
    if time.time() > deadline:
        return passed, failed if started else 0, True  # an interrupted build is no failure
    return passed, max(failed, int(process.returncode != 0)), False


def main():
    parser = argparse.ArgumentParser(prog=".ci/run", description=__doc__)
    parser.add_argument("--plan", action="store_true", help="print the slow groups of this commit, and run nothing")
    parser.add_argument("--no-build", action="store_const", const=["--no-build"], default=[], help="as in scripts/test.sh")
    options = parser.parse_args()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit(1))  # run_tests() then kills the tests
    start = time.time()
    deadline = start + 60 * LIMIT_MINUTES
    last_start = deadline - 120  # of a slow test
    groups, minutes = plan(GROUPS.values(), changed_files(), commit_number())
    names = [group.name for group in groups]
    print(f"== the default level and {EVERY_RUN}, then for {minutes} minutes: {', '.join(names)}", flush=True)
    if options.plan:
        return 0

    passed, failed, interrupted = run_tests(options.no_build, start + 60 * DEFAULT_LEVEL_LIMIT_MINUTES)
    if not interrupted and not failed:
        more, failed, interrupted = run_tests([*options.no_build, EVERY_RUN], start + 60 * DEFAULT_LEVEL_LIMIT_MINUTES)
        passed += more
    if interrupted:
        print(f"== the default level and {EVERY_RUN} have not ended after {DEFAULT_LEVEL_LIMIT_MINUTES} minutes")
        failed += 1
    elif not failed and time.time() > last_start:
        print("== no time is left for slow groups on this machine")
    elif not failed:
        start_before = min(time.time() + 60 * minutes, last_start)
        more, failed, interrupted = run_tests([*options.no_build, *names, "--", f"--start-before={start_before}"], deadline)
        passed += more
        if interrupted:
            print(f"== the slow groups were interrupted: a run may take {LIMIT_MINUTES} minutes")
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
