"""The fixtures of all tests: a folder, brokers, nodes with services, clusters, and namespaces of a test's own."""

import contextlib
import gc
import os
import random
import resource
import shutil

import psutil
import pytest

from lib.clusters.cluster_under_test import Cluster, Loopback, Namespaces, namespaces_work
from lib.faults import loop_image, namespaces
from lib.faults.shimmed import build_shim
from lib.harness import Broker
from lib.platform.sql_client import start_sql_platform
from lib.services import start_platform

FAILED = pytest.StashKey[bool]()
FOLDER = pytest.StashKey()
LOGS_SHOWN, LOG_BYTES_SHOWN = 6, 2500


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """The report of a failure names the test's folder, and shows the ends of the logs that were written last."""
    report = yield
    item.stash[FAILED] = item.stash.get(FAILED, False) or report.failed
    if report.failed and (folder := item.stash.get(FOLDER, None)):
        report.sections.append(("data and logs", str(folder)))
        with contextlib.suppress(OSError):
            found = [path for pattern in ("*log", "*/*log", "*/*/log") for path in folder.glob(pattern) if path.is_file()]
            logs = sorted((path for path in found if not path.stem.startswith("0000")), key=lambda path: path.stat().st_mtime)
            for path in logs[-LOGS_SHOWN:]:
                report.sections.append((str(path.relative_to(folder)), path.read_text(errors="replace")[-LOG_BYTES_SHOWN:]))
    return report


def pytest_collection_finish():
    gc.freeze()  # else the collection after each test visits all that pytest has loaded


def kill_children(spared=()):
    for process in set(psutil.Process().children(recursive=True)) - set(spared):
        with contextlib.suppress(psutil.NoSuchProcess):
            if process.parent() not in spared:  # a server that several tests share may start processes
                process.kill()
                # A shared server that is still dying would look alive to the next test. Its exit code stays for its Popen.
                with contextlib.suppress(ChildProcessError):  # a grandchild
                    os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)


@pytest.fixture(autouse=True)
def nothing_stays():
    """A test ends at its first failed assertion. Its processes must not disturb the next test."""
    before = psutil.Process().children(recursive=True)
    yield
    kill_children(spared=before)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_logfinish():
    """Only now has pytest let go of the fixtures. Their clients would connect to the next test's brokers, and end in its middle."""
    gc.collect()


@pytest.fixture
def folder(request, tmp_path_factory):
    """An empty folder, which stays if the test fails. Unlike tmp_path it is not named after the test: tests search logs and
    messages for words, and those contain paths."""
    path = request.node.stash[FOLDER] = tmp_path_factory.mktemp("t")
    yield path
    if not request.node.stash.get(FAILED, False):
        shutil.rmtree(path, ignore_errors=True)


@pytest.fixture
def in_folder(folder, monkeypatch):
    """`folder` as the working directory."""
    monkeypatch.chdir(folder)
    return folder


@pytest.fixture
def seed(request):
    """The first seed of the commit, or --seed. It also seeds the module `random`."""
    random.seed(request.config.option.seed)
    return request.config.option.seed


@pytest.fixture
def settings(request):
    """Those of the `settings` markers: the file's, then the test's."""
    return [line for marker in reversed(list(request.node.iter_markers("settings"))) for line in marker.args]


def stop_cleanly(request, broker):
    with broker:
        if not request.node.stash.get(FAILED, False):
            code = broker.stop(60) if broker.process.poll() is None else broker.process.returncode
            assert code == 0, "the broker lives to the end of the test, and SIGTERM ends it with exit code 0"


@pytest.fixture
def broker(request, folder, settings):
    """One running broker. A test that kills it starts it again."""
    started = Broker(folder, settings=settings).start()
    yield started
    stop_cleanly(request, started)


@pytest.fixture
def node(request, folder, settings):
    """A running broker with the services of the marker `roles`: `node.registry`, `node.rest` and `node.sql` are their clients."""
    marker = request.node.get_closest_marker("roles")
    roles = marker.args if marker else ("registry", "rest")
    started = start_sql_platform(folder, settings, roles) if "sql" in roles else start_platform(folder, roles, settings)
    yield started
    stop_cleanly(request, started)


@pytest.fixture
def network():
    """Where the brokers of `cluster` are. A file can override it with `separate_hosts`."""
    return Loopback()


@pytest.fixture
def cluster(folder, network, settings):
    """Three running brokers that know each other."""
    started = Cluster(folder, network, settings=settings)
    try:
        started.start()
        assert started.ready(60), "the brokers find each other"
        with started.admin:  # librdkafka can hang when it ends a client while that is losing its brokers
            yield started
    finally:
        started.stop()


@pytest.fixture(scope="session")
def has_namespaces():
    return namespaces_work()


@pytest.fixture
def own_network(folder, has_namespaces):
    """The test and its processes have a loopback device and mounts of their own, and so all ports."""
    if not has_namespaces:
        pytest.skip("needs root and network namespaces")
    with namespaces.private(network=True):
        yield


@pytest.fixture
def default_ports(request, has_namespaces):
    """For the commands of a page, which have fixed ports. Without namespaces the test must be marked `alone`."""
    if has_namespaces:
        request.getfixturevalue("own_network")
    elif any(c.laddr.port in (8088, 9092, 19092, 29092) for c in psutil.net_connections("tcp") if c.status == psutil.CONN_LISTEN):
        pytest.skip("needs root, or a machine on which no broker runs")


@pytest.fixture
def separate_hosts(request, has_namespaces):
    """A network namespace for each broker where that is allowed, so that links can be cut; else ports on loopback."""
    if not has_namespaces:
        return Loopback()
    request.getfixturevalue("own_network")
    return Namespaces()


@pytest.fixture
def loop_devices(folder):
    """The test can mount loop_image.Image. Nobody else sees its mounts, and they end with it."""
    if reason := loop_image.impossible():
        pytest.skip(reason)
    with namespaces.private(network=False):
        yield


@pytest.fixture
def many_descriptors():
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


@pytest.fixture(scope="session")
def shim(tmp_path_factory):
    """The library that makes file operations of a lib.faults.shimmed.Shimmed broker fail."""
    return build_shim(tmp_path_factory.mktemp("shim"))
