"""Installs and builds what the markers of the chosen tests ask for. This happens before the first test starts, because a
compiler beside the brokers would disturb them."""

import collections
import concurrent.futures
import os
import subprocess

import pytest

from lib import zoo
from runner.choice import group_of
from runner.groups import ROOT


def arguments_of(marker, items):
    return sorted({argument for item in items for found in item.iter_markers(marker) for argument in found.args})


def targets_of(items):
    """{preset: its targets}"""
    targets = collections.defaultdict(set)
    for item in items:
        for marker in list(item.iter_markers("builds")) or [pytest.mark.builds("millrace").mark]:
            targets[marker.kwargs.get("preset", "release")].update(marker.args)
    return {preset: sorted(names) for preset, names in targets.items() if names}


def call(*command):
    # With huge pages the compilers cause far fewer page faults.
    if subprocess.run(command, cwd=ROOT, env={**os.environ, "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}).returncode != 0:
        pytest.exit(f"failed: {' '.join(command)}", 1)


def prepare(items, build):
    if lists := ["slow"] * any(map(group_of, items)) + arguments_of("packages", items):
        call("scripts/dev/install_packages", *lists)
    # Clients are downloaded while the compilers work. If that fails, require_clients() reports it for each test.
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        for name in arguments_of("clients", items):
            pool.submit(zoo.install, name)
        for preset, targets in targets_of(items).items() if build else ():
            if preset == "arm64":
                call("scripts/dev/arm64_sysroot")
            if not (ROOT / "build" / preset / "build.ninja").exists():
                call("cmake", "--preset", "ci" if preset == "release" and os.environ.get("CI") == "true" else preset)
            jobs = os.environ.get("JOBS") or str(len(os.sched_getaffinity(0)))
            call("cmake", "--build", f"build/{preset}", "-j", jobs, "--target", *targets)


def require_clients(item):
    for name in arguments_of("clients", [item]):
        try:
            zoo.install(name)
        except zoo.Missing as reason:
            (pytest.fail if os.environ.get("CI") == "true" else pytest.skip)(f"the client {name}: {reason}")
