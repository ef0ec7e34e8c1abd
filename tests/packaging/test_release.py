"""The files of scripts/dev/release, without installing them. test_services.py and test_containers.py are the long runs that
do."""

import json
import tarfile
import time

import pytest

from lib.harness import ROOT
from lib.programs import RELEASE, passes
from sandbox import sh

pytestmark = pytest.mark.packages("run", "release")


@pytest.mark.package
def test_the_files_of_a_release(folder):
    def there(script):
        return sh(f"cd {folder}; {script}")

    release = f"SOURCE_DATE_EPOCH=1700000000 {ROOT}/scripts/dev/release --build {RELEASE} --out"
    there(f"{release} .; umask 077; TZ=Asia/Tokyo {release} again")
    assert there("cat again/SHA256SUMS") == there("cat SHA256SUMS"), "another time, folder and umask give the same bytes"
    assert there("sha256sum --check SHA256SUMS").count(": OK") == 3, "the checksums are right"
    there("dpkg-deb --raw-extract *.deb .deb; mv .deb/* .; tar -xf *.tar.gz")
    sbom = json.loads(there("cat *.cdx.json"))
    assert there("sha256sum */bin/millrace").split()[::2] == [sbom["metadata"]["component"]["hashes"][0]["content"]] * 2, (
        "package and tarball have the program that the SBOM describes"
    )
    assert list({"libc6", "libstdc++", "libssl3", "libcurl4", "libasio-dev"} - {c["name"] for c in sbom["components"]}) == [], (
        "the SBOM has linked, loaded and compiled-in libraries"
    )
    for program in there("ls */bin/millrace").split():
        assert "/bin/../lib/millrace/libstdc++.so.6" in there(f"ldd {program}"), (
            "the program uses the C++ library that comes with it"
        )
    assert there("cat DEBIAN/conffiles") == "/etc/millrace/millrace.properties", "an upgrade keeps the configuration"
    assert there("ls lib/systemd/system").split() == ["millrace.service", "millrace@.service"], "the package has the units"
    assert r"\-\-partitions" in there("zcat usr/share/man/man1/millrace-topic.1.gz"), "the manual has the options"
    assert there("zcat usr/share/man/man1/* | groff -man -Tutf8 -ww -z 2>&1") == "", "groff accepts the manual"
    assert (
        there(
            ". usr/share/bash-completion/completions/millrace; "
            "COMP_WORDS=(millrace doc) COMP_CWORD=1; _millrace_complete; echo $COMPREPLY"
        )
    ) == "doctor", "bash completes a command"


@pytest.mark.package
def test_files_that_are_older_than_the_commit_get_its_date(folder):
    epoch = int(time.time())
    passes("scripts/dev/release", "--build", RELEASE, "--out", folder, SOURCE_DATE_EPOCH=str(epoch))
    for part in "fsys", "ctrl":
        sh(f"dpkg-deb --{part}-tarfile {folder}/*.deb > {folder}/part.tar")
        with tarfile.open(folder / "part.tar") as archive:
            assert [member.name for member in archive if member.mtime != epoch] == []


@pytest.mark.long_install
@pytest.mark.timeout(7200)
def test_a_second_compilation_gives_the_same_bytes(folder):
    passes("scripts/dev/release", "--build", RELEASE, "--out", folder, "--check")
