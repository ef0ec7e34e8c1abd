"""The deterministic simulations, with seeds that belong to the commit and with those that have failed before."""

import re

import pytest

from lib.programs import CORES, RELEASE, ROOT, passes
from runner.groups import commit_number

FAILED_BEFORE = ("--listed", "tests/sim/failed_seeds.txt")
STORAGE, CLUSTER, STREAMS = "millrace-storage-sim", "millrace-sim", "millrace-streams-sim"
BLOCKS = 20  # a long run is cut into so many tests, so that CI can run some of them
PLANTS = sorted(ROOT.glob("tests/sim/plants/*/*.patch"))
SHORT_PLANTS = PLANTS[commit_number() % 8 :: 8]  # each commit tries another eighth

pytestmark = pytest.mark.timeout(1800)  # they run at the lowest priority, beside all other tests


def simulate(program, first, count, *more, build=RELEASE):
    passes(build / program, "--seeds", f"{first}..{first + count - 1}", "--jobs", CORES, *more, idle=True)


@pytest.mark.builds(STORAGE)
def test_storage_simulation(seed):
    simulate(STORAGE, seed, 3000, *FAILED_BEFORE)


@pytest.mark.builds(CLUSTER)
def test_cluster_simulation(seed):
    enough = ("--counting", 120, "--least-seconds", 6000, "--least-faults", 4000)
    simulate(CLUSTER, seed, 1, *FAILED_BEFORE, *enough, "--twice", 2, "--counters")


@pytest.mark.builds(STREAMS)
def test_streams_simulation(seed):
    simulate(STREAMS, seed, 500, *FAILED_BEFORE)


@pytest.mark.sanitizers
@pytest.mark.builds(STORAGE, preset="asan")
def test_storage_simulation_with_sanitizers(seed):
    simulate(STORAGE, seed + 3000, 150, build=ROOT / "build/asan")


@pytest.mark.sanitizers
@pytest.mark.builds(CLUSTER)
@pytest.mark.builds(CLUSTER, preset="asan")
def test_a_seed_is_one_run_with_either_compiler(seed):
    output = passes("tests/sim/same_hashes", f"{seed + 3000}..{seed + 3003}", idle=True)
    if "SKIPPED" in output:
        pytest.skip("addresses are not randomized on this machine")


@pytest.mark.parametrize(
    ("program", "count"),
    [
        pytest.param(program, count // BLOCKS, id=program, marks=[group, pytest.mark.builds(program)])
        for program, count, group in (
            (STORAGE, 100_000, pytest.mark.long_storage_sim),
            (CLUSTER, 5_000, pytest.mark.long_cluster_sim),
            (STREAMS, 20_000, pytest.mark.long_streams_sim),
        )
    ],
)
@pytest.mark.parametrize("block", range(BLOCKS))
def test_many_seeds(program, count, block, seed):
    simulate(program, 10 * seed + block * count, count)


def plant(patch, group, prefix=""):
    program = re.search(r"^Found by: (\S+)", patch.read_text(), re.M)[1]
    return pytest.param(patch.name, id=prefix + patch.stem, marks=[group, pytest.mark.builds(program)])


@pytest.mark.timeout(1500)
@pytest.mark.parametrize(
    "patch",
    [
        *(plant(patch, pytest.mark.plants, "short-") for patch in SHORT_PLANTS),
        # The two groups seldom run at the same commit, so the long one cannot leave any plant to the short one.
        *(plant(patch, pytest.mark.long_plants) for patch in PLANTS),
    ],
)
def test_planted_bug_is_found(patch):
    passes("tests/sim/plants/run", patch, idle=True)
