"""Programs of Debian packages that are only unpacked, because installing them starts a service on all addresses."""

import subprocess
import tempfile

from lib.harness import ROOT


def unpacked(package, folder):
    """Where the package's `folder`, such as usr/bin, is. Downloads the package once."""
    home = ROOT / "build" / package
    if not home.exists():
        with tempfile.TemporaryDirectory(dir=home.parent) as scratch:
            subprocess.run(
                [
                    "sh",
                    "-ec",
                    'apt-get download -qq "$0" || { apt-get update -q; apt-get download -qq "$0"; }\n'
                    'dpkg-deb -x "$0"_*.deb files; [ -e "../$0" ] || mv -T "files/$1" "../$0"',
                    package,
                    folder,
                ],
                cwd=scratch,
                check=True,
            )
    return home
