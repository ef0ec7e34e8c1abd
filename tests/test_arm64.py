"""The program and the cluster simulation, cross-compiled for arm64 and run by qemu-user. test_unit.py has the unit tests."""

import re

import pytest

from lib.programs import ARM64, CORES, QEMU, RELEASE, passes

pytestmark = [pytest.mark.arm64, pytest.mark.packages("arm64"), pytest.mark.timeout(3000)]


@pytest.mark.builds("millrace")
@pytest.mark.builds("millrace", preset="arm64")
def test_the_program_starts_on_arm64():
    assert passes(QEMU, ARM64 / "millrace", "--version") == passes(RELEASE / "millrace", "--version")


@pytest.mark.builds("millrace-sim")
@pytest.mark.builds("millrace-sim", preset="arm64")
def test_a_seed_is_one_run_on_either_processor(seed):
    """The hashes cover every event, and every byte that was delivered or written to a disk."""

    def hashes(*program):
        output = passes(*program, "--seeds", f"{seed}..{seed + 3}", "--jobs", CORES, "--twice", 0, "--hashes", idle=True)
        return sorted(re.findall(r"^\d+ [0-9a-f]{16}$", output, re.M))

    native = hashes(RELEASE / "millrace-sim")
    assert len(native) == 4
    assert hashes(QEMU, ARM64 / "millrace-sim") == native
