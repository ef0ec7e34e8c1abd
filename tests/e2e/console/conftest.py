"""The browser, and the cluster with the demo that most pages are tested on."""

import pytest

from lib.platform.console import Tab, chromium, dev_cluster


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
