"""Programs of earlier commits, for tests of upgrades."""

import subprocess

from lib import zoo
from lib.harness import ROOT

FIRST_RELEASE = "68db7e87c9f0c9a363102a9b45ae3c652e8c1a86"  # a rolling upgrade is supported from here on
LAST_WITHOUT_CLOCK_CHECK = "9754994d900daf8946aeb30da89bfea3712f5676"
COMPILERS = {LAST_WITHOUT_CLOCK_CHECK: ["-DCMAKE_C_COMPILER=gcc-12", "-DCMAKE_CXX_COMPILER=g++-12"]}


def earlier_release(revision):
    """The program of that commit. The first call compiles it, in build/previous."""
    source = ROOT / "build/previous" / revision
    with zoo.lock(f"release-{revision}"):  # several tests need the same release at the same time
        if not (source / "build/release/millrace").exists():
            source.mkdir(parents=True, exist_ok=True)
            archive = subprocess.check_output(["git", "archive", revision], cwd=ROOT)
            subprocess.run(["tar", "-x"], input=archive, cwd=source, check=True)
            subprocess.run(["cmake", "--preset", "release", *COMPILERS.get(revision, [])], cwd=source, check=True)
            subprocess.run(["cmake", "--build", "build/release", "--target", "millrace"], cwd=source, check=True)
    return source / "build/release/millrace"
