"""The slow groups of tests/groups.toml, and the seed of the commit."""

import dataclasses
import functools
import pathlib
import subprocess
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[2]


@dataclasses.dataclass(frozen=True)
class Group:
    """The head of tests/groups.toml explains the fields."""

    name: str
    about: str
    minutes: float
    least_minutes: float = 0
    turns: int = 1
    watches: tuple[str, ...] = ()
    not_in_ci: str = ""
    long: bool = False


GROUPS = {name: Group(name, **fields) for name, fields in tomllib.loads((ROOT / "tests/groups.toml").read_text()).items()}


@functools.cache
def commit_seed():
    """The first of the 10,000 seeds that belong to this commit."""
    return int(subprocess.check_output([ROOT / "tests/sim/commit_seed"]))


def commit_number():
    """A number below 100,000 that is the same for each run of a commit, and as good as random."""
    return commit_seed() // 10_000


def rotated(things, steps):
    steps = steps % len(things) if things else 0
    return things[steps:] + things[:steps]
