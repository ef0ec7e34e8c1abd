"""What the tests of the package and of the image share: namespaces, Debian roots, and the commands of docs/start/install.md."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import textwrap

import pytest

from lib.faults import namespaces
from lib.harness import ROOT, eventually


def sh(script, prefix=(), check=True, seconds=600):
    """Runs a bash script, which stops at its first error. Returns the standard output."""
    done = subprocess.run(
        [*prefix, "bash", "-eo", "pipefail", "-c", script],
        text=True,
        capture_output=True,
        stdin=subprocess.DEVNULL,
        timeout=seconds,
        cwd=ROOT,
    )
    if check and done.returncode != 0:
        raise RuntimeError(f"exit code {done.returncode} of\n{script}\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done.stdout.strip()


def step(name):
    """The block that follows `<!-- step: name -->` in docs/start/install.md."""
    return textwrap.dedent(re.search(rf"<!-- step: {name} -->\n\n((    .*\n)+)", (ROOT / "docs/start/install.md").read_text())[1])


def debian_root(name, *packages):
    """A tar file of a minimal Debian 12. It is kept in build/roots for the next run."""
    path = ROOT / "build/roots" / f"{name}.tar"
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        include = " ".join(f"--include={p}" for p in packages)
        sh(f"mmdebstrap --quiet --variant=minbase --format=tar {include} bookworm {path}.part; mv {path}.part {path}")
    return path


@contextlib.contextmanager
def own_cgroup():
    """Podman's service, if it starts in the root cgroup, moves all processes of that group into a new one."""
    before = pathlib.Path("/sys/fs/cgroup" + sh("sed -n s/^0:://p /proc/self/cgroup"))
    own = before / f"millrace-test-{os.getpid()}"
    own.mkdir()
    (own / "cgroup.procs").write_text(str(os.getpid()))
    try:
        yield
    finally:
        (before / "cgroup.procs").write_text(str(os.getpid()))
        (own / "cgroup.kill").write_text("1")  # Podman's monitors can outlive their containers
        eventually(lambda: "populated 0" in (own / "cgroup.events").read_text())
        sh(f"find {own} -depth -type d -delete")


@contextlib.contextmanager
def workspace(*programs):
    """A folder in memory, and a private /run. Only this process sees its mounts, so none can stay behind."""
    missing = [p for p in ("mmdebstrap", "ip", *programs) if not shutil.which(p)] + ["root"] * (os.geteuid() != 0)
    if missing:
        pytest.skip(f"needs {', '.join(missing)}")
    with namespaces.private(network=False):
        resolver = pathlib.Path("/etc/resolv.conf").resolve()
        name_servers = resolver.read_text()
        folder = pathlib.Path(tempfile.mkdtemp(prefix="millrace-"))
        sh(f"mount -t tmpfs -o mode=755 run /run; mount -t tmpfs -o mode=755 work {folder}")
        if not resolver.exists():  # it was in /run
            resolver.parent.mkdir(parents=True, exist_ok=True)
            resolver.write_text(name_servers)
        if os.path.ismount("/sys/fs/cgroup/unified"):
            sh("mount --bind /sys/fs/cgroup/unified /sys/fs/cgroup")
        try:
            yield folder
        finally:
            sh(f"umount --lazy {folder}")
            folder.rmdir()
