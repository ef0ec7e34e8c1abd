"""Builds docker/Dockerfile and runs the compose files with Podman, in a private network. Needs root, but no registry:
mmdebstrap makes the base image."""

import json
import os
import unittest.mock

import pytest

from lib.certificates import Authority
from lib.harness import eventually, poll_until
from lib.programs import RELEASE
from sandbox import build_image, configure_engine, engine_in_own_network, own_cgroup, scenario, sh, step, workspace


def expect_healthy(count):
    """Without systemd, Podman runs a health check only on request."""
    probe = "for c in $(podman ps -q); do podman healthcheck run $c >&2 && echo $c; done"
    assert poll_until(lambda: len(sh(probe, check=False).split()) == count, 60, 2), f"healthy containers: {count}"


def write(login=""):
    sh(f"millrace topic create t --partitions 3 {login}; seq 100 | millrace produce t {login}")


def expect_records(what, login="", tool="millrace"):
    read = sh(f"{tool} consume t --from beginning --exit-at-end {login}")
    assert sorted(map(int, read.split())) == list(range(1, 101)), what


def check_confinement():
    for container in json.loads(sh("podman inspect $(podman ps -q)")):
        facts = sh(f"cd /proc/{container['State']['Pid']}; cat status mounts")
        addresses = {p["HostIp"] for ports in container["HostConfig"]["PortBindings"].values() for p in ports or []}
        wanted = ("Uid:\t1000\t", "CapBnd:\t0000000000000000", "NoNewPrivs:\t1", " / overlay ro,")
        assert ([w for w in wanted if w not in facts], addresses) == ([], {"127.0.0.1"}), (
            f"{container['Name']}: not root, no capabilities, read-only, published on loopback"
        )


def check_project(brokers, login="", services=0):
    expect_healthy(brokers + services)
    check_confinement()
    write(login)
    sh("docker compose stop")
    assert sh("podman ps -a --format '{{.ExitCode}}' | uniq") == "0", "all stop cleanly"
    sh("docker compose down; docker compose up -d")
    expect_healthy(brokers + services)
    expect_records("new containers have the records", login)
    if brokers > 1:
        sh("docker compose stop --timeout 0 broker-2")
        expect_records("two of three brokers have them", login)


def check_ours():
    with scenario("docker run"):
        said = sh("timeout 60 docker run --rm millrace 2>&1 || echo $?")
        assert "allow.unauthenticated.listeners" in said and said.endswith("\n2"), "no open listener by accident"
        sh(step("docker-run"))
        expect_healthy(1)
        assert "warnings" in sh("docker exec millrace millrace health"), "/health warns"
        write()
        expect_records("the host reads its records")
    for name, brokers, service in (("compose.yaml", 1, "broker"), ("compose.three.yaml", 3, "broker-1")):
        with scenario(name, f"docker/{name}"):
            sh("docker compose up -d")
            check_project(brokers, services=5)
            expect_records("another container reads them", f"-b {service}:29092", "docker run --network docker_default millrace")
    with scenario("compose.secure.yaml", "docker/compose.secure.yaml"):
        sh(step("compose-secure"))
        password = sh(r"""grep -oP 'password="\K[^"]+' ~/admin.properties""")
        assert password not in sh("podman ps -aq | xargs -n1 podman logs 2>&1"), "the password is in no log"
        sh(f"umask 077; sed s/{password}/wrong/ ~/admin.properties > ~/wrong.properties")
        attempt = "! millrace topic list -b localhost:9092 --command-config ~/wrong.properties 2>&1"
        assert eventually(lambda: "authentication" in sh(attempt).lower(), 90, 1), "a wrong password is refused"
        check_project(3, "-b localhost:9092 --command-config ~/admin.properties")
        serial = "(openssl s_client 127.0.0.1:9092 || :) | openssl x509 -noout -serial"
        before = sh(serial)
        sh(step("compose-renew"))
        assert eventually(lambda: sh(serial) != before, 90, 1), "a renewed certificate is presented"


def check_written_for_kafka(work):
    with scenario("Confluent's variables", "tests/packaging/confluent.yaml"):
        (work / "secrets").mkdir()
        authority = Authority(work / "secrets")
        authority.issue("broker").pkcs12("for-the-test")
        sh("cd ~/secrets; echo for-the-test > password; chmod a+r broker.p12 password ca.crt")
        (work / "tls.properties").write_text("\n".join(["security.protocol=SSL", *authority.settings(authority.issue("ann"))]))
        sh("docker compose up -d")
        expect_healthy(1)
        write()
        expect_records("records are read over mTLS", "-b localhost:9093 --command-config ~/tls.properties")
    with scenario("Apache's variables", "tests/packaging/apache.yaml"):
        sh("docker compose up -d")
        expect_healthy(3)
        write()
        sh("docker compose stop broker-2")
        expect_records("nodes with only the broker role replicate")


@pytest.mark.install
@pytest.mark.alone
@pytest.mark.timeout(7200)
@pytest.mark.packages("run", "release", "containers")
@pytest.mark.parametrize(
    "build",
    [pytest.param(RELEASE, id="with_this_build"), pytest.param(None, id="compiled_in_the_image", marks=pytest.mark.long_install)],
)
def test_the_image_and_the_compose_files(build):
    with unittest.mock.patch.dict(os.environ), workspace("podman", "buildah", "docker-compose") as work, own_cgroup():
        configure_engine(work)
        build_image(work, build)
        with engine_in_own_network():
            check_ours()
            check_written_for_kafka(work)
