"""Runs libFuzzer on each target of this folder."""

import pytest

from lib.programs import ROOT, passes

TARGETS = sorted(path.stem for path in (ROOT / "tests/fuzz").glob("fuzz_*.cc"))


@pytest.mark.parametrize(
    "seconds", [pytest.param(20, marks=pytest.mark.fuzz, id="short"), pytest.param(600, marks=pytest.mark.long_fuzz, id="long")]
)
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("target", [pytest.param(name, marks=pytest.mark.builds(name, preset="fuzz")) for name in TARGETS])
def test_target(target, seconds):
    passes("tests/fuzz/run", seconds, target)
