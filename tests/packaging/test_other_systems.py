"""The README's first command on a system with another compiler and other versions of the libraries."""

import pytest

from lib.programs import passes
from sandbox import workspace


@pytest.mark.debian_13
@pytest.mark.builds()
@pytest.mark.packages("containers")
@pytest.mark.timeout(7200)
def test_it_builds_on_a_bare_debian_13():
    script = "scripts/run.sh --build-only && build/release/millrace --version"
    with workspace() as work:
        passes("scripts/dev/fresh_root", "--suite", "trixie", "--root", work / "root", "sh", "-c", script)
