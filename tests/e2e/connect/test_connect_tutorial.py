"""Follows docs/start/connect.md word by word."""

import os

import pytest

from lib.harness import ROOT
from lib.page_reader import follow, reader_shell
from lib.targets.object_stores import PROGRAMS, MinIO


@pytest.mark.object_stores
@pytest.mark.alone
def test_from_a_database_to_a_bucket(in_folder, installed, default_ports, monkeypatch):
    monkeypatch.setenv("PATH", f"{os.environ['PATH']}:{PROGRAMS}")
    with reader_shell() as shell:
        follow((ROOT / "docs/start/connect.md").read_text(), shell)


@pytest.fixture
def installed(folder):
    """While the packages can still be reached."""
    MinIO(folder / "unused")
