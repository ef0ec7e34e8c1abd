"""What the tests of the package and of the image share: namespaces, Debian roots, and the commands of docs/start/install.md."""

import contextlib
import os
import pathlib
import re
import resource
import shutil
import subprocess
import tempfile
import textwrap

import pytest

from lib.faults import namespaces
from lib.harness import ROOT, eventually

BUILDAH = "buildah build --isolation chroot --format docker --pull-never"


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


def configure_engine(work):
    """Podman keeps its state in `work`, and stands in for the command `docker`."""
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    (work / "containers.conf").write_text(f"""
        [containers]
        cgroups = "disabled"
        log_driver = "k8s-file"
        default_ulimits = ["nofile={files}:{files}", "nproc=4096:4096"]
        [engine]
        cgroup_manager = "cgroupfs"
        events_logger = "file"
        lock_type = "file"
        [network]
        network_backend = "netavark"
        network_config_dir = "{work}/networks"
        """)
    (work / "storage.conf").write_text(f'[storage]\ndriver = "overlay"\ngraphroot = "{work}/storage"\nrunroot = "/run/storage"\n')
    (work / "docker").write_text('#!/bin/sh\n[ "$1" = compose ] && shift && exec docker-compose "$@"\nexec podman "$@"\n')
    (work / "docker").chmod(0o755)
    os.environ.update(
        CONTAINERS_CONF=f"{work}/containers.conf",
        CONTAINERS_STORAGE_CONF=f"{work}/storage.conf",
        HOME=str(work),
        DOCKER_HOST="unix:///run/podman.sock",
        PATH=f"{work}:{os.environ['PATH']}",
        COMPOSE_HTTP_TIMEOUT="300",
    )


def build_image(work, build):
    base = "docker.io/library/debian:12"
    sh(f"podman import --change ENV=PATH=/usr/sbin:/usr/bin {debian_root('minbase')} {base}; podman tag {base} {base}-slim")
    given = ""
    if not build:
        sh(f'install -D "$(command -v micromamba)" {work}/micromamba/bin/micromamba')
        image = re.search(r"--from=(\S+/micromamba\S+)", (ROOT / "docker/Dockerfile").read_text())[1]
        sh(f"tar -C {work}/micromamba -c . | podman import - {image}")
    else:
        print("NOT TESTED: the Dockerfile's build stage; --build replaces it")
        sh(f"cmake --install {build} --component server --prefix {work}/given/out --strip")
        given = f"--build-context build={work}/given"
    sh(f"{BUILDAH} {given} -f docker/Dockerfile -t millrace .", seconds=3600)
    sh(f"podman cp $(podman create millrace):/usr/bin/millrace {work}; podman rm --all")  # the client on the host
    print("# sizes:", sh("podman images --format '{{.Repository}} {{.Size}}' | uniq").replace("\n", ", "))


@contextlib.contextmanager
def engine_in_own_network():
    """Moves the caller into a private network, and serves the API that Compose uses."""
    namespaces.leave_network()
    command = ["podman", "system", "service", "--time=0", os.environ["DOCKER_HOST"]]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as engine:
        try:
            eventually(lambda: os.path.exists(os.environ["DOCKER_HOST"].removeprefix("unix://")))
            yield
        finally:
            engine.terminate()


@contextlib.contextmanager
def scenario(name, compose_file=""):
    print(f"# {name}")
    os.environ["COMPOSE_FILE"] = compose_file
    try:
        yield
    except BaseException:
        print(sh("for c in $(podman ps -aq); do podman logs --names --tail 15 $c 2>&1; done", check=False))
        raise
    finally:
        sh("podman rm --all --force --time 0; podman volume prune --force; podman network prune --force")
