"""A real Kubernetes of one node, with the image of docker/Dockerfile. The caller is in its network, and uses its DNS."""

import contextlib
import json
import os
import subprocess
import unittest.mock

from lib import zoo
from lib.faults.namespaces import leave_network
from lib.harness import ROOT, poll_until
from lib.programs import RELEASE
from sandbox import build_image, configure_engine, own_cgroup, sh, workspace

NODE_ADDRESS = "10.88.0.1"
PROGRAMS = zoo.BUILD / "kubernetes/bin"


def create(resource, options=""):
    sh(f"kubectl create {options} -f - <<'END'\n{json.dumps(resource)}\nEND")


def save_images(folder):
    """The two tags of Millrace stand for two releases."""
    sh(f"""
        podman tag millrace millrace:1 millrace:2
        podman save --quiet --multi-image-archive -o {folder}/millrace.tar millrace:1 millrace:2
        podman commit --quiet --change 'ENTRYPOINT ["sleep", "infinity"]' --change 'CMD []' $(podman create debian:12 true) pause:1
        podman save --quiet -o {folder}/pause.tar pause:1
        """)


def add_volume(folder):
    folder.mkdir()
    anywhere = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}
    spec = {
        "capacity": {"storage": "20Gi"},
        "accessModes": ["ReadWriteOnce"],
        "local": {"path": str(folder)},
        "nodeAffinity": {"required": anywhere},
    }
    create({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": folder.name}, "spec": spec})


def print_pods():
    print(sh("kubectl get pods,pvc -o wide; kubectl events --types=Warning | tail -20", check=False))
    print(
        sh(
            "for pod in $(kubectl get pods -o name); do kubectl logs --all-containers --prefix --tail 25 $pod || true; done",
            check=False,
        )
    )


@contextlib.contextmanager
def kubernetes(volumes=10, save_more_images=None):
    """Gives a folder. kubectl and helm are on the path, and the default namespace enforces the "restricted" pod security level.

    `save_more_images` is called with the folder while packages can still be downloaded. The node imports the folder's tar files.
    """
    with unittest.mock.patch.dict(os.environ), workspace("podman", "buildah", "nft") as work, own_cgroup():
        configure_engine(work)
        build_image(work, RELEASE)
        save_images(work)
        if save_more_images:
            save_more_images(work)
        leave_network()
        sh(f"echo nameserver {NODE_ADDRESS} > {work}/resolv.conf; mount --bind {work}/resolv.conf /etc/resolv.conf")
        runtime = zoo.BUILD / "containerd/usr"
        os.environ.update(KUBECONFIG=f"{work}/kubeconfig", PATH=f"{PROGRAMS}:{runtime}/bin:{runtime}/sbin:{os.environ['PATH']}")
        os.environ.update(NO_PROXY="*", no_proxy="*")
        isolated = ["unshare", "--mount", "--pid", "--uts", "--ipc", "--cgroup", "--kill-child", "--mount-proc"]
        command = [*isolated, ROOT / "tests/packaging/kubernetes_node", NODE_ADDRESS, PROGRAMS.parent / "lib/cni"]
        with (work / "node.log").open("w") as log, subprocess.Popen(command, cwd=work, stdout=log, stderr=log) as node:
            try:
                probe = "kubectl get serviceaccount default; kubectl get nodes"
                poll_until(lambda: node.poll() is not None or " Ready" in sh(probe, check=False), 180, 1)
                assert " Ready" in sh(probe, check=False), sh(f"tail {work}/*.log")
                sh("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
                for number in range(volumes):
                    add_volume(work / f"volume-{number}")
                yield work
            except BaseException:
                print_pods()
                raise
            finally:
                node.kill()
