"""The site that scripts/dev/build_manual makes of the manual."""

import json
import subprocess

import pytest

from lib.harness import ROOT
from lib.programs import passes

pytestmark = [pytest.mark.package, pytest.mark.packages("manual"), pytest.mark.builds()]


def test_every_page_of_the_manual_can_be_searched():
    passes("scripts/dev/build_manual")
    indexed = {entry["location"] for entry in json.loads((ROOT / "build/manual/search/search_index.json").read_text())["docs"]}
    pages = {f"{page.relative_to(ROOT).with_suffix('')}/" for page in (ROOT / "docs").glob("*/**/*.md")}
    assert pages and pages - indexed == set()


def test_a_broken_link_fails_the_build(folder):
    (folder / "docs").mkdir()
    (folder / "docs/README.md").write_text("# The manual\n")
    (folder / "README.md").write_text("# Front page\n\n[The manual](docs/README.md) and [nothing](docs/missing.md)\n")
    built = subprocess.run([ROOT / "scripts/dev/build_manual", "--root", folder], capture_output=True, text=True)
    assert built.returncode != 0 and "missing.md" in built.stderr, built.stderr
