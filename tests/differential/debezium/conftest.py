"""The fixture `pair` (lib/peers/debezium.py). Its tests have the markers `debezium` and `clients("debezium")`."""

import pytest

from lib.peers.debezium import Pair


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    with Pair(tmp_path_factory.mktemp("pair")) as started:
        yield started
