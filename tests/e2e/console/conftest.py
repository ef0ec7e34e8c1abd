"""The browser, and the cluster with the demo that most pages are tested on."""

import pytest

from lib.pipelines.connect import Connect
from lib.platform.console import Console, Tab, chromium, dev_cluster
from lib.platform.sql_client import start_sql_platform


@pytest.fixture(scope="module")
def browser():
    with chromium() as started:
        yield started


@pytest.fixture(scope="module")
def dev(tmp_path_factory):
    with dev_cluster(tmp_path_factory.mktemp("dev"), demo=True) as started:
        yield started


@pytest.fixture
def open_tab(browser):
    tabs = []
    yield lambda url, **options: (tabs.append(Tab(browser, url, **options)), tabs[-1])[1]
    for tab in tabs:
        try:
            tab.audit()
        finally:
            tab.page.context.close()


@pytest.fixture
def tab(open_tab, dev):
    return open_tab(dev.console.url)


@pytest.fixture(scope="module")
def platform(tmp_path_factory):
    """One node with all services."""
    folder = tmp_path_factory.mktemp("platform")
    settings = ["console.lag.growth.ms=12000", "connect.offset.flush.interval.ms=100", f"connect.allowed.paths={folder}"]
    with start_sql_platform(folder, settings, ("registry", "connect", "sql", "console")) as node:
        node.api, node.worker, node.servers = Console(node.console.url).api, Connect(node.worker.url), f"127.0.0.1:{node.port}"
        yield node


@pytest.fixture
def visit(open_tab):
    """Opens a tab whose requests may fail."""

    def opened(url, path, *texts, **options):
        tab = open_tab(url, **options)
        tab.refusals_expected = True
        tab.go(path, *texts)
        return tab

    return opened
