#!/usr/bin/env python3
"""The files of scripts/dev/release, without installing them. services.py and containers.py are the long runs that do.

usage: release.py [BUILD_DIRECTORY]       default: build/release
"""

import json
import os
import sys
import tempfile

from sandbox import sh
from harness import ROOT, Checks


def main():
    checks = Checks()
    build = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else ROOT / "build/release"
    with tempfile.TemporaryDirectory() as work:
        def there(script):
            return sh(f"cd {work}; {script}")

        release = f"SOURCE_DATE_EPOCH=1700000000 {ROOT}/scripts/dev/release --build {build} --out"
        there(f"{release} .; umask 077; TZ=Asia/Tokyo {release} again")
        checks.equal("another time, folder and umask give the same bytes", there("cat again/SHA256SUMS"), there("cat SHA256SUMS"))
        checks.equal("the checksums are right", there("sha256sum --check SHA256SUMS").count(": OK"), 3)
        there("dpkg-deb --raw-extract *.deb .deb; mv .deb/* .; tar -xf *.tar.gz")
        sbom = json.loads(there("cat *.cdx.json"))
        checks.equal("package and tarball have the program that the SBOM describes",
                     there("sha256sum */bin/millrace").split()[::2], [sbom["metadata"]["component"]["hashes"][0]["content"]] * 2)
        checks.equal("the SBOM has linked, loaded and compiled-in libraries",
                     list({"libc6", "libssl3", "libcurl4", "libasio-dev"} - {c["name"] for c in sbom["components"]}), [])
        checks.equal("an upgrade keeps the configuration", there("cat DEBIAN/conffiles"), "/etc/millrace/millrace.properties")
        checks.equal("the package has the units", there("ls lib/systemd/system").split(), ["millrace.service", "millrace@.service"])
        checks.that("the manual has the options", r"\-\-partitions" in there("zcat usr/share/man/man1/millrace-topic.1.gz"))
        checks.equal("groff accepts the manual", there("zcat usr/share/man/man1/* | groff -man -Tutf8 -ww -z 2>&1"), "")
        checks.equal("bash completes a command", there(". usr/share/bash-completion/completions/millrace; "
                     "COMP_WORDS=(millrace doc) COMP_CWORD=1; _millrace_complete; echo $COMPREPLY"), "doctor")
    checks.finish()


if __name__ == "__main__":
    main()
