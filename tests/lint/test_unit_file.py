"""The systemd units are well-formed, say what the manual promises, and are tightly confined."""

import re
import shutil
import subprocess

import pytest

from lib.harness import ROOT

EXPOSURE_MAX = 2.0
PROMISED = {
    "Type": "notify",
    "User": "millrace",
    "NoNewPrivileges": "yes",
    "ProtectSystem": "strict",
    "StateDirectory": "millrace",
    "Restart": "on-failure",
    "RestartPreventExitStatus": "2 3",
    "KillSignal": "SIGTERM",
    "TimeoutStopSec": None,
    "LimitNOFILE": None,
    "CapabilityBoundingSet": "",
    "MemoryDenyWriteExecute": "yes",
    "WatchdogSec": None,
    "ExecReload": None,
}
PROMISED_OF_SERVICES = {
    "Type": "exec",
    "User": "millrace",
    "NoNewPrivileges": "yes",
    "ProtectSystem": "strict",
    "StateDirectory": "millrace-%i",
    "Restart": "on-failure",
    "RestartPreventExitStatus": "2",
    "MemoryMax": "2G",
    "InaccessiblePaths": "-/var/lib/millrace",
}


pytestmark = pytest.mark.builds()


@pytest.mark.parametrize(("file", "promised"), [("millrace.service", PROMISED), ("millrace@.service", PROMISED_OF_SERVICES)])
def test_a_unit_says_what_is_promised(file, promised):
    settings = {}
    for key, value in re.findall(r"^(\w+)=(.*)", (ROOT / "config" / file).read_text(), re.M):
        settings.setdefault(key, value)
    for key, value in promised.items():
        assert key in settings and value in (None, settings[key]), f"{key}={value}"


@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="there is no systemd-analyze")
@pytest.mark.parametrize("instance", ["millrace.service", "millrace@sql.service"])
def test_a_unit_is_well_formed_and_confined(folder, instance):
    def analyze(*arguments):
        command = ["systemd-analyze", *arguments, folder / instance]
        return subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout

    unit = (ROOT / "config" / instance.replace("@sql", "@")).read_text()
    (folder / instance).write_text(re.sub(r"^ExecStart=\S+", "ExecStart=/bin/true", unit, flags=re.M))  # it must exist
    assert [line for line in analyze("verify", "--man=no").splitlines() if instance in line] == []
    exposure = re.search(r"Overall exposure level for \S+: ([\d.]+)", analyze("security", "--offline=yes", "--no-pager"))
    assert float(exposure[1]) <= EXPOSURE_MAX


def test_removing_the_package_stops_every_service():
    roles = {page.name.removesuffix("-keys.md") for page in (ROOT / "docs/reference").glob("*-keys.md")}
    assert set(re.findall(r"millrace@(\w+)", (ROOT / "packaging/debian/prerm").read_text())) == roles
