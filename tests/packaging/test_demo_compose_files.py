"""The compose files of examples/, as Compose resolves them. No image is run."""

import json
import pathlib
import re
import shutil
import subprocess

import pytest

from lib.harness import ROOT

SERVERS = {"mariadb", "postgres", "opensearch", "minio", "neo4j"}


@pytest.mark.demos
@pytest.mark.builds()
@pytest.mark.skipif(not shutil.which("docker-compose"), reason="needs Debian's docker-compose")
@pytest.mark.parametrize("script", sorted(ROOT.glob("examples/*/run")), ids=lambda path: path.parent.name)
def test_a_compose_file_has_what_its_script_starts(script):
    resolved = subprocess.check_output(["docker-compose", "-f", script.with_name("compose.yaml"), "config"])
    to_json = "import json, sys, yaml; print(json.dumps(yaml.safe_load(sys.stdin)))"  # Compose has brought PyYAML
    services = json.loads(subprocess.check_output(["/usr/bin/python3", "-c", to_json], input=resolved))["services"]
    assert set(services) & SERVERS == set(re.findall(r"start_(\w+)", script.read_text()))
    assert services["load"]["working_dir"] == f"/examples/{script.parent.name}"
    for name, service in services.items():
        assert all(str(port).startswith("127.0.0.1:") for port in service.get("ports", [])), f"{name} is published on loopback"
        assert all(pathlib.Path(volume.split(":")[0]).exists() for volume in service.get("volumes", [])), f"the files of {name}"
