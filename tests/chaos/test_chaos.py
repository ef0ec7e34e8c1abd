"""Real processes under random faults. `run` has the rules, and options to repeat or narrow a run."""

import sys

import pytest

from lib.programs import passes

pytestmark = [pytest.mark.alone, pytest.mark.builds("millrace", "millrace-chaos-client")]


@pytest.mark.parametrize(
    "minutes",
    [
        pytest.param(2, marks=[pytest.mark.chaos, pytest.mark.timeout(900)]),
        pytest.param(25, marks=[pytest.mark.soak, pytest.mark.timeout(3000)]),
    ],
)
def test_random_faults(seed, minutes):
    passes(sys.executable, "tests/chaos/run", "--seed", seed, "--minutes", minutes)
