"""The fixture `platform`, a broker with a registry and a Connect worker; and those for the sinks of outside servers."""

import importlib

import pytest

from lib import zoo
from lib.harness import Broker
from lib.pipelines.connect import Connect
from lib.pipelines.sinks import Sink
from lib.services import start_platform
from lib.targets.object_stores import STORES


@pytest.fixture
def platform(folder, settings):
    """`platform.worker` is the worker's client, and `platform.bootstrap` the broker. Connectors may use `folder`."""
    own = [f"connect.allowed.paths={folder}", "connect.offset.flush.interval.ms=100"]
    own += [
        "connect.offset.storage.partitions=2",
        "connect.status.storage.partitions=2",
        "transaction.state.log.num.partitions=2",
    ]
    node = start_platform(folder, ("registry", "connect"), [*own, *settings])
    node.worker = Connect(node.worker.url)
    node.bootstrap = f"127.0.0.1:{node.port}"
    with node:
        yield node
        is_clean = node.process.poll() is None and node.stop(60) == 0
        assert is_clean, f"the node has ended with {node.process.returncode}:\n{node.log()[-2500:]}"  # its folder is removed next


@pytest.fixture
def sink(folder, settings):
    """The marker `settings` is for its worker."""
    with Broker(folder, settings=Sink.BROKER_SETTINGS).start() as broker, Sink(folder, broker, settings) as started:
        yield started
        assert started.worker.process.poll() is None, "the worker lives to the end of the test"


@pytest.fixture(scope="module")
def store(request, tmp_path_factory):
    """MinIO, unless the test names another one as an indirect parameter."""
    with STORES[getattr(request, "param", "minio")](tmp_path_factory.mktemp("store")) as started:
        yield started


@pytest.fixture
def bucket(store):
    return store.start().new_bucket()


class ParquetReaders:
    def __init__(self):
        self.arrow, self.duckdb, self.polars = map(importlib.import_module, ["pyarrow.parquet", "duckdb", "polars"])

    def read_by_all(self, path):
        return {
            "pyarrow": self.arrow.read_table(path).to_pylist(),
            "DuckDB": self.duckdb.connect().sql(f"select * from '{path}'").to_arrow_table().to_pylist(),
            "polars": self.polars.read_parquet(path).to_arrow().to_pylist(),
        }


@pytest.fixture
def parquet_readers(monkeypatch):
    monkeypatch.syspath_prepend(zoo.BUILD / "parquet-readers")
    return ParquetReaders()
