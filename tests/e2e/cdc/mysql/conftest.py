"""The fixture `capture`: a connector on an empty database. The server and the worker start once for each file."""

import pytest

from lib.pipelines.binlog_capture import Capture
from lib.pipelines.connect import Connect
from lib.services import start_platform
from lib.targets.databases import BinlogMariadb, Mysql8, Mysql9


@pytest.fixture(scope="module")
def server_class(request):
    """MariaDB, unless the indirect parameter names another server. MySQL 8 has no GTIDs, and MySQL 9 has them."""
    return {"mariadb": BinlogMariadb, "mysql-8": Mysql8, "mysql-9": Mysql9}[getattr(request, "param", "mariadb")]


@pytest.fixture(scope="module")
def server(server_class, tmp_path_factory):
    settings = ["default-time-zone=+05:45", "innodb-flush-log-at-trx-commit=0", "sync-binlog=0", "max-allowed-packet=64M"]
    with server_class(tmp_path_factory.mktemp("server"), settings) as started:
        yield started


@pytest.fixture(scope="module")
def worker_node(tmp_path_factory):
    own = ["offset.flush.interval.ms=100", "offset.storage.partitions=1", "status.storage.partitions=1"]
    own += ["exactly.once.source.support=enabled", f"allowed.paths={tmp_path_factory.getbasetemp()}"]
    settings = [*(f"connect.{line}" for line in own), "transaction.state.log.num.partitions=1"]
    with start_platform(tmp_path_factory.mktemp("node"), ("connect",), settings) as node:
        node.worker, node.bootstrap = Connect(node.worker.url), f"127.0.0.1:{node.port}"
        yield node


@pytest.fixture
def capture(worker_node, server):
    process = server.process if server.is_running() else None
    with Capture(worker_node, server.start()) as made:
        yield made
    if server.process is not process:  # a process that a test has started would be killed after it
        server.stop()
