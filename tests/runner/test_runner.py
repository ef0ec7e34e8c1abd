"""The plan of CI, and the last line and the exit code of a run."""

import collections
import contextlib
import re
import subprocess
import sys

import psutil
import pytest

from lib import programs
from lib.harness import eventually
from runner import ci, passes
from runner.groups import GROUPS, ROOT

COMMITS = range(3000)

pytestmark = pytest.mark.builds()


def run_pytest(folder, source, *options):
    (folder / "test_it.py").write_text(source)
    command = [sys.executable, "-m", "pytest", "-c", ROOT / "pyproject.toml", f"--basetemp={folder}/tests", folder / "test_it.py"]
    return subprocess.run([*command, *options], capture_output=True, text=True)


def turns(changed):
    plans = (ci.plan(GROUPS.values(), changed, number)[0] for number in COMMITS)
    return collections.Counter(group.name for groups in plans for group in groups)


@pytest.mark.parametrize("changed", [[], ["src/platform/sql/x.cc"], ["src/broker/x.cc", "src/sim/x.cc"]])
def test_every_group_of_ci_gets_its_turn(changed):
    assert set(turns(changed)) == {group.name for group in GROUPS.values() if not group.not_in_ci} - {ci.EVERY_RUN}


def test_a_change_brings_its_groups_forward():
    assert turns(["tests/differential/x"])["differential"] > len(COMMITS) / 2 > turns([])["differential"]


@pytest.mark.parametrize(
    ("options", "groups"),
    [
        (["--only=tests/fuzz"], {"short"}),
        (["--only=tests/fuzz", "--all"], {"short"}),
        (["--only=tests/fuzz", "--long"], {"short", "long"}),
        (["--only=long_fuzz", "--all"], {"long"}),
    ],
)
def test_a_long_group_needs_its_name_or_its_option(options, groups):
    command = [sys.executable, "-m", "pytest", "tests/fuzz", "--collect-only", "-q", *options]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True).stdout
    assert set(re.findall(r"-(short|long)\]", listed)) == groups


def test_the_groups_watch_paths_that_exist():
    assert [path for group in GROUPS.values() for path in group.watches if not any(ROOT.glob(f"{path.rstrip('/')}*"))] == []


def test_only_a_group_without_a_failure_is_recorded(folder):
    file = folder / "passes.json"
    counts = collections.Counter
    passes.record({"zoo": counts(passed=3), "cdc": counts(passed=2)}, "first", file)
    passes.record(
        {"zoo": counts(passed=2, failed=1), "cdc": counts(passed=1, skipped=1), "disks": counts(skipped=4)}, "next", file
    )
    recorded = {group: (last["commit"], last["skipped"]) for group, last in passes.read(file).items()}
    assert recorded == {"zoo": ("first", 0), "cdc": ("next", 1)}


RECORD_ELSEWHERE = """
import functools, pathlib
from runner import passes
passes.clean_commit = lambda: "commit"
passes.record = functools.partial(passes.record, file=pathlib.Path(__file__).with_name("passes.json"))
"""
TWO_GROUPS = """
import os, pytest
@pytest.mark.faults
def test_a(): pass
@pytest.mark.zoo
def test_b(): pass
@pytest.mark.zoo
def test_c(request): {}
"""


@pytest.mark.parametrize(
    ("last_test", "options", "recorded"),
    [
        ("pass", ["--all", "-n1"], {"faults", "zoo"}),
        ("pass", ["--only=faults", "--only=test_b"], {"faults"}),
        ("os._exit(1)", ["--all"], {"faults"}),
        ("os._exit(1)", ["--all", "-n1"], {"faults"}),
        ("request.addfinalizer(lambda: 1 / 0)", ["--all"], {"faults"}),
    ],
    ids=["whole", "in_part", "interrupted", "worker_crashes", "teardown_fails"],
)
def test_a_group_is_recorded_when_all_its_tests_have_ended(folder, last_test, options, recorded):
    (folder / "conftest.py").write_text(RECORD_ELSEWHERE)
    done = run_pytest(folder, TWO_GROUPS.format(last_test), "--record", f"--confcutdir={folder}", *options)
    assert passes.read(folder / "passes.json").keys() == recorded, done.stdout + done.stderr


@pytest.mark.parametrize(
    ("source", "last_line", "succeeds"),
    [
        ("def test_a(): pass", "1 passed, 0 failed", True),
        ("def test_a(): pass\ndef test_b(): assert False", "1 passed, 1 failed", False),
        ("@pytest.fixture\ndef f(): yield; assert False\ndef test_a(f): pass", "0 passed, 1 failed", False),
        ("def test_a(): t = threading.Thread(target=lambda: 1 / 0); t.start(); t.join()", "0 passed, 1 failed", False),
        ("def test_a(): pytest.skip('no')", "0 passed, 0 failed", False),
        ("import absent", "0 passed, 1 failed", False),
    ],
    ids=["passed", "failed", "teardown", "thread", "all_skipped", "broken_file"],
)
def test_the_last_line_and_the_exit_code(folder, source, last_line, succeeds):
    done = run_pytest(folder, f"import pytest, threading\n{source}\n")
    assert (done.stdout.splitlines()[-1], done.returncode == 0) == (last_line, succeeds), done.stdout


@pytest.mark.parametrize("exit_code", [0, 1])
def test_what_a_program_leaves_behind_is_ended(folder, exit_code):
    bystander = subprocess.Popen(["sleep", "60"])
    with pytest.raises(pytest.fail.Exception) if exit_code else contextlib.nullcontext():
        programs.passes("sh", "-c", f"(sleep 60; true) & echo $! > left; exit {exit_code}", cwd=folder)
    with contextlib.suppress(psutil.NoSuchProcess):
        left = psutil.Process(int((folder / "left").read_text()))
        eventually(lambda: not programs.runs(left))
    assert bystander.poll() is None


def test_a_worker_that_no_signal_reaches_is_replaced(folder):
    hangs = "@pytest.mark.timeout(1)\ndef test_a(): signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM]); time.sleep(60)"
    done = run_pytest(folder, f"import pytest, signal, time\n{hangs}\ndef test_b(): pass\n", "--numprocesses=1")
    assert done.stdout.splitlines()[-1] == "1 passed, 1 failed", done.stdout
    assert "in test_a" in done.stderr
