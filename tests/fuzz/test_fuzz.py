"""Ten minutes of libFuzzer for each target of this folder."""

import pytest

from lib.programs import ROOT, passes

TARGETS = sorted(path.stem for path in (ROOT / "tests/fuzz").glob("fuzz_*.cc"))


@pytest.mark.fuzz
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("target", [pytest.param(name, marks=pytest.mark.builds(name, preset="fuzz")) for name in TARGETS])
def test_target(target):
    passes("tests/fuzz/run", 600, target)
