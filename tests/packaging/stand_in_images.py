"""Builds replacements for the third-party images that examples/ names, so that the tests need no image registry.

Each replacement has the name of the official image, and contains the real server from Debian, conda-forge or Maven Central.
The entry points in stand_ins/ are ours, and implement only those features of the official images that the examples use.
The containers have no access to the internet, so the images of Maven and Python contain the libraries that the examples install.
"""

import re
import shutil
import sys

from lib import zoo
from lib.harness import ROOT
from sandbox import BUILDAH, debian_root, sh

APPLICATION = ROOT / "examples/movie-ratings/application"
DOWNLOADS = ROOT / "build/stand-ins"


def import_root(name, *packages):
    sh(f"podman import --change ENV=PATH=/usr/sbin:/usr/bin {debian_root(name, *packages)} debian-{name}")


def build(image, **contexts):
    """The stage of the Dockerfile has the last part of the image's name."""
    stage = image.split("/")[-1].split(":")[0]
    options = " ".join(f"--build-context {name}={folder}" for name, folder in contexts.items())
    sh(f"{BUILDAH} {options} --target {stage} -t {image} tests/packaging/stand_ins")


def build_java_images(work):
    """Java and Maven are those of this machine, because Debian's are too old."""
    build("docker.io/library/eclipse-temurin:25-jre", jdk=zoo.java_home())
    source = shutil.copytree(APPLICATION, work / "application")
    zoo.run(["mvn", "-B", "-q", f"-Dmaven.repo.local={DOWNLOADS}/maven", "package"], cwd=source)
    maven = re.search("Maven home: (.*)", zoo.run(["mvn", "-B", "--version"]))[1]
    build("docker.io/library/maven:3.10-eclipse-temurin-25", files=DOWNLOADS / "maven", tool=maven)


def build_all_images(work):
    build_java_images(work)
    import_root("servers", "mariadb-server", "postgresql-15", "nginx", "python3-pip")
    sh(f"{sys.executable} -m pip download --python-version 3.11 --no-deps -d {DOWNLOADS}/wheels confluent-kafka==2.16.2")
    build("docker.io/library/python:3.15-slim", files=DOWNLOADS / "wheels")  # with Debian's Python 3.11 in its place
    build("docker.io/library/mariadb:10.11")
    build("docker.io/library/postgres:15")
    build("docker.io/library/nginx:1.22")
    build("docker.io/library/neo4j:5.26", files=zoo.BUILD / "neo4j")
    build("docker.io/opensearchproject/opensearch:3.5.0", files=zoo.BUILD / "opensearch", jdk=zoo.java_home())
    build("quay.io/minio/minio:RELEASE.2025-01-20T14-49-07Z", files=zoo.BUILD / "object-stores")
