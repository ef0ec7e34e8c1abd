"""The fixture `shop`: the manual's pipeline on a new node, and on a server that starts once for each file."""

import pytest

from lib.pipelines.connect import Connect
from lib.pipelines.manual_copy import ManualCopy
from lib.pipelines.postgres_capture import clear
from lib.services import start_platform
from lib.targets.databases import NAME, BinlogMariadb, LogicalPostgres, Mysql9


@pytest.fixture(scope="module")
def server(request, tmp_path_factory):
    kind = {"postgres": LogicalPostgres, "mariadb": BinlogMariadb, "mysql": Mysql9}[request.param]
    with kind(tmp_path_factory.mktemp("server")) as started:
        yield started


@pytest.fixture
def shop(server, folder, settings):
    if server.product == "postgresql":
        clear(server)
    else:
        server.close_admin()
        server.run(f"DROP DATABASE {NAME}; CREATE DATABASE {NAME}; USE {NAME}")
    quick = ["connect.offset.flush.interval.ms=100", "connect.offset.storage.partitions=1", "connect.status.storage.partitions=1"]
    with start_platform(folder, ("registry", "connect"), [*quick, "transaction.state.log.num.partitions=1", *settings]) as node:
        node.worker, node.bootstrap = Connect(node.worker.url), f"127.0.0.1:{node.port}"
        yield ManualCopy(node, server)
