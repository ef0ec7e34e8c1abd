"""Programs of earlier commits, for tests of upgrades."""

import subprocess

from lib import zoo
from lib.harness import ROOT

OLDEST_SUPPORTED = "63baa2cea128c6c215ea903da6398a03d959431c"
LAST_WITHOUT_CLOCK_CHECK = "9754994d900daf8946aeb30da89bfea3712f5676"


def earlier_release(revision):
    """The program of that commit. The first call compiles it, in build/previous."""
    source = ROOT / "build/previous" / revision
    with zoo.lock(f"release-{revision}"):  # several tests need the same release at the same time
        if not (source / "build/release/millrace").exists():
            source.mkdir(parents=True, exist_ok=True)
            archive = subprocess.check_output(["git", "archive", revision], cwd=ROOT)
            subprocess.run(["tar", "-x"], input=archive, cwd=source, check=True)
            compilers = ["-DCMAKE_C_COMPILER=gcc-12", "-DCMAKE_CXX_COMPILER=g++-12"]  # those that built these releases
            subprocess.run(["cmake", "--preset", "release", *compilers], cwd=source, check=True)
            subprocess.run(["cmake", "--build", "build/release", "--target", "millrace"], cwd=source, check=True)
    return source / "build/release/millrace"
