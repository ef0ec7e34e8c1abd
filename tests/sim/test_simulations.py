"""The deterministic simulations, with seeds that belong to the commit and with those that have failed before."""

import re

import pytest

from lib.programs import CORES, RELEASE, ROOT, passes
from runner.groups import commit_number

FAILED_BEFORE = ("--listed", "tests/sim/failed_seeds.txt")
STORAGE, CLUSTER, STREAMS = "millrace-storage-sim", "millrace-sim", "millrace-streams-sim"
SCALE, MIRROR, BACKUP = "millrace-scale-sim", "millrace-mirror-sim", "millrace-backup-sim"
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


@pytest.mark.builds(MIRROR)
def test_mirror_simulation(seed):
    simulate(MIRROR, seed, 40, *FAILED_BEFORE)


@pytest.mark.builds(BACKUP)
def test_backup_simulation(seed):
    simulate(BACKUP, seed, 100, *FAILED_BEFORE)


def scale_figures(*options):
    """The table of the simulation of a large cluster, by step and column."""
    output = passes(RELEASE / SCALE, *options, idle=True)
    header, *rows = (line.split() for line in output.splitlines() if not line.startswith("planning"))
    return {row[0]: dict(zip(header[1:], map(float, row[1:]))) for row in rows}


@pytest.mark.costs
@pytest.mark.builds(SCALE)
def test_the_work_of_a_broker_grows_only_with_its_peers():
    small, large = (scale_figures("--brokers", brokers, "--partitions", 900, "--restarts", 3) for brokers in (15, 45))
    for column in "wakeups", "kB":
        assert large["idle"][column] <= 3 * small["idle"][column]
    assert large["zone_fails"]["sockets"] <= 2 * 45, "an election does not connect each pair of brokers again"
    assert {step: row["fenced"] for step, row in large.items() if row["fenced"]} == {"zone_fails": 15}


@pytest.mark.costs
@pytest.mark.builds(SCALE)
def test_doubling_a_cluster_with_zones_of_unequal_size():
    assert scale_figures("--brokers", 10, "--partitions", 3000, "--double")["replicas_move"]["entries"] > 0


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
