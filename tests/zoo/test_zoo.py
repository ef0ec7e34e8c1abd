"""Each client of the zoo does everything that checks.txt names. README.md describes the programs."""

import sys

import pytest

from lib.harness import BINARY
from lib.programs import passes
from lib.zoo import CLIENTS


@pytest.mark.zoo
@pytest.mark.timeout(500)
@pytest.mark.parametrize("client", [pytest.param(client.name, marks=pytest.mark.clients(client.name)) for client in CLIENTS])
def test_client(client):
    passes(sys.executable, "tests/zoo/run", "--strict", "--only", client, "--broker", BINARY)
