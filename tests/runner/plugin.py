"""The options of scripts/test.sh, the marker `alone`, and the last line of a run."""

import collections
import contextlib
import faulthandler
import fcntl
import os
import pathlib
import time

import pytest

pytest.register_assert_rewrite("lib", "rest", "applications", "transcript")

from lib.harness import PORT_RANGES
from runner import choice, needs, passes
from runner.groups import GROUPS, commit_seed

OUT_OF_TIME = "left for another commit: the time is used up"
TEARDOWN_SECONDS_MAX = 600
STDERR = pytest.StashKey[int]()  # as it is while pytest captures nothing


def pytest_addoption(parser):
    add = parser.getgroup("millrace").addoption
    add("--only", action="append", default=[], metavar="NAME", help="a folder, file, test, C++ test or slow group")
    add("--all", action="store_true", help="with the slow groups, except the long ones")
    add("--long", action="store_true", help="with all slow groups")
    add("--groups", action="store_true", help="list the slow groups")
    add("--prepare", metavar="FILE", help="run no test: install and build for them, and write the number of workers to FILE")
    add("--no-build", action="store_true", help="with --prepare: only install")
    add("--start-before", type=float, metavar="TIME", help="start no test after this time (seconds since 1970)")
    add("--record", action="store_true", help="the programs are built: note the groups that pass in build/passes.json")
    add("--seed", type=int, help="the first seed, instead of that of the commit")
    add("--update", action="store_true", help="tests that compare with a file of the repository rewrite it")


def pytest_cmdline_main(config):
    if config.option.groups:
        last = passes.read()
        for group in GROUPS.values():
            level = "--long" if group.long else "--all"
            print(f"{group.name:18}{level:7}{group.minutes:4g} min  {passes.describe(last.get(group.name)):21} {group.about}")
        return 0
    return None


def pytest_configure(config):
    config.stash[STDERR] = os.dup(2)
    for group in GROUPS.values():
        config.addinivalue_line("markers", f"{group.name}: slow group: {group.about}")
    if config.option.seed is None:
        config.option.seed = commit_seed()
    if not (hasattr(config, "workerinput") or config.option.prepare or config.option.collectonly or config.option.help):
        config.pluginmanager.register(Tally())
        if config.option.record:
            config.pluginmanager.register(Recorder())


def pytest_report_header(config):
    return f"seeds: from {config.option.seed} on"


def pytest_ignore_collect(collection_path, config):
    """Outside of tests/e2e the names of tests are computed, so those files are always read."""
    is_e2e = collection_path.match("tests/e2e/*/test_*.py")
    return True if is_e2e and not choice.may_have(collection_path, config.option.only) else None


def workers_for(items):
    """Most tests wait for brokers and clients, so each core carries two, and one more runs the simulations. 0: no worker."""
    return min(2 * len(os.sched_getaffinity(0)) + 1, PORT_RANGES, len(items)) if len(items) > 1 else 0


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    chosen = choice.choose(items, config.option.only, config.option.all, config.option.long)
    sizes = collections.Counter(map(choice.group_of, chosen))
    for item in chosen:
        group = choice.group_of(item)
        # Without names, a group runs as a whole or not at all. The Recorder is in another process.
        if group and (group in config.option.only or not config.option.only):
            item.user_properties += [("group", group), ("group_size", sizes[group])]
    config.hook.pytest_deselected(items=list(set(items) - set(chosen)))
    items[:] = choice.in_order(chosen, config.option.only, rotate=bool(config.option.start_before))


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session):
    if session.config.option.prepare and not session.testsfailed:
        needs.prepare(session.items, build=not session.config.option.no_build)
        pathlib.Path(session.config.option.prepare).write_text(f"{workers_for(session.items)}\n")
        session.config.option.no_summary = True
        session.config.option.verbose = -2
        return True
    return None


def is_out_of_time(config):
    return config.option.start_before and time.time() > config.option.start_before


@contextlib.contextmanager
def turn(folder, alone):
    """A readers-writer lock among the workers. A waiting writer holds `queue`, so that no reader overtakes it."""
    with open(folder / "running.lock", "w") as running:
        with open(folder / "queue.lock", "w") as queue:
            fcntl.flock(queue, fcntl.LOCK_EX)
            fcntl.flock(running, fcntl.LOCK_EX if alone else fcntl.LOCK_SH)
        try:
            yield
        finally:
            fcntl.flock(running, fcntl.LOCK_UN)  # a forked child may still have the file open


@pytest.hookimpl(wrapper=True, tryfirst=True)  # outside of pytest-timeout: the wait for a turn does not count
def pytest_runtest_protocol(item):
    if not hasattr(item.config, "workerinput") or is_out_of_time(item.config):
        return (yield)
    with turn(pathlib.Path(item.config.option.basetemp).parent, item.get_closest_marker("alone")):
        return (yield)


@pytest.hookimpl(tryfirst=True)
def pytest_timeout_set_timer(item, settings):
    """The timeout's signal cannot interrupt a C library. A worker that hangs in one ends, so that the others get their turn."""
    faulthandler.dump_traceback_later(1.5 * settings.timeout, exit=True, file=item.config.stash[STDERR])


@pytest.hookimpl(trylast=True)
def pytest_exception_interact(node):
    """After a failure pytest cancels both time limits, but the teardown can hang, too."""
    if isinstance(node, pytest.Item) and not node.config.option.usepdb:
        faulthandler.dump_traceback_later(TEARDOWN_SECONDS_MAX, exit=True, file=node.config.stash[STDERR])


def pytest_runtest_logfinish():
    faulthandler.cancel_dump_traceback_later()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if is_out_of_time(item.config):
        pytest.skip(OUT_OF_TIME)
    needs.require_clients(item)


class Recorder:
    """Notes a group as soon as its last test has ended, so that an interrupted run keeps its passes. The checkout must still be
    at the commit at which the run began. A test whose worker crashes never ends, and so its group is not noted."""

    def __init__(self):
        self.commit = passes.clean_commit()
        self.outcomes = collections.defaultdict(collections.Counter)
        self.is_complete = True

    def pytest_runtest_logreport(self, report):
        properties = dict(report.user_properties)
        if "group" not in properties:
            return
        counts = self.outcomes[properties["group"]]
        if report.when == "call" or not report.passed:
            counts[report.outcome] += 1
        if report.when == "teardown":
            counts["ended"] += 1
        if counts["ended"] == properties["group_size"] and self.is_complete and self.is_at_the_commit():
            passes.record({properties["group"]: counts}, self.commit)

    def pytest_collectreport(self, report):
        self.is_complete &= not report.failed

    def is_at_the_commit(self):
        return self.commit and self.commit == passes.clean_commit()


class Tally:
    """Counts each test once, whichever of its phases fails, and prints the last lines."""

    def __init__(self):
        self.passed, self.failed, self.could_not_run = set(), set(), set()

    def pytest_runtest_logreport(self, report):
        if report.failed:
            self.failed.add(report.nodeid)
        elif report.skipped and not hasattr(report, "wasxfail") and OUT_OF_TIME not in str(report.longrepr):
            self.could_not_run.add(report.nodeid)
        elif report.passed and report.when == "call":
            self.passed.add(report.nodeid)

    def pytest_collectreport(self, report):
        if report.failed:
            self.failed.add(report.nodeid)

    def pytest_sessionfinish(self, session):
        only_skipped = self.could_not_run and not self.passed and not session.config.option.start_before
        if session.exitstatus == pytest.ExitCode.OK and only_skipped:
            session.exitstatus = pytest.ExitCode.NO_TESTS_COLLECTED

    @pytest.hookimpl(trylast=True)
    def pytest_unconfigure(self):
        if self.could_not_run:
            print(f"######## {len(self.could_not_run)} TESTS COULD NOT RUN HERE; the lines SKIPPED above say why ########")
        print(f"{len(self.passed - self.failed)} passed, {len(self.failed)} failed")
