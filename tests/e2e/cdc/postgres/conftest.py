"""The fixture `capture`: a connector on an empty database. The server and the worker start once for each file."""

import pytest

from lib.pipelines.connect import Connect
from lib.pipelines.postgres_capture import Capture
from lib.services import start_platform
from lib.targets.databases import LogicalPostgres, Postgres18


@pytest.fixture(scope="module")
def server(request, tmp_path_factory):
    """Version 15, unless the indirect parameter is 18. None of its formats is the one that the connector reads."""
    formats = ["timezone=Asia/Kathmandu", "DateStyle=German", "IntervalStyle=sql_standard", "bytea_output=escape"]
    kind = Postgres18 if getattr(request, "param", 15) == 18 else LogicalPostgres
    with kind(tmp_path_factory.mktemp("server"), [*formats, "extra_float_digits=-3"]) as started:
        yield started


@pytest.fixture(scope="module")
def worker_node(tmp_path_factory):
    own = ["offset.flush.interval.ms=100", "offset.storage.partitions=1", "status.storage.partitions=1"]
    own += ["exactly.once.source.support=enabled"]
    settings = [*(f"connect.{line}" for line in own), "transaction.state.log.num.partitions=1"]
    with start_platform(tmp_path_factory.mktemp("node"), ("connect",), settings) as node:
        node.worker, node.bootstrap = Connect(node.worker.url), f"127.0.0.1:{node.port}"
        yield node


@pytest.fixture
def capture(worker_node, server):
    with Capture(worker_node, server) as made:
        yield made


@pytest.fixture
def on_own_server(worker_node, server, folder):
    """For a test that stops it: a process that a test starts ends with that test."""
    with type(server)(folder) as own, Capture(worker_node, own) as capture:
        yield capture


def pytest_generate_tests(metafunc):
    """A test of a slow file runs in the group `cdc` on version 15, and in `cdc_servers` on version 18."""
    if metafunc.definition.path.name != "test_changes.py":
        versions = [pytest.param(15, marks=pytest.mark.cdc), pytest.param(18, marks=pytest.mark.cdc_servers)]
        metafunc.parametrize("server", versions, indirect=True, scope="module")
