"""Looks for data races, which the simulations cannot find: unit tests that use threads, and real brokers, with clang's thread
sanitizer. suppressions.txt leaves out accesses inside RocksDB and OpenSSL."""

import sys

import pytest

from lib.programs import ROOT, passes

BUILD = ROOT / "build/tsan"
UNITS = ("test_io", "test_net", "test_partition", "test_cluster")
FILES = """transactions perf groups ends records log_dirs disk_care cluster tls authentication secure_cluster http_listeners
service_roles registry_failover schema_validation sql sql_failover worker group interruptions webhook mirrors tiered_topics
backups""".split()

pytestmark = [pytest.mark.races, pytest.mark.timeout(1200)]


def has_no_race(folder, *command):
    options = f"log_path={folder}/report second_deadlock_stack=1 suppressions={ROOT}/tests/tsan/suppressions.txt"
    try:
        passes(*command, MILLRACE_BIN=str(BUILD / "millrace"), TSAN_OPTIONS=options)
    finally:
        reports = "\n".join(path.read_text() for path in folder.glob("report.*"))
        assert not reports, reports[:10_000]


@pytest.mark.parametrize("program", [pytest.param(name, marks=pytest.mark.builds(name, preset="tsan")) for name in UNITS])
def test_threads_of_a_unit_test(folder, program):
    has_no_race(folder, BUILD / program)


@pytest.mark.alone
@pytest.mark.builds("millrace", preset="tsan")
@pytest.mark.parametrize("file", FILES)
def test_threads_of_real_brokers(folder, file):
    has_no_race(folder, sys.executable, "-m", "pytest", f"--only=test_{file}.py", f"--basetemp={folder}/tests")
