"""Starts each compose file of examples/ with Compose and Podman, and follows the demo's guide, which reads the results.

The compose files run unchanged, with the image of docker/Dockerfile. The official images of the other servers are not tested,
because stand_in_images.py replaces them. Docker's own engine is not tested either.
"""

import contextlib
import itertools
import json
import os
import re
import sqlite3
import time
import unittest.mock

import pytest

from demos import EXAMPLES, Demo
from lib.harness import eventually
from lib.platform.sql_client import websocket
from lib.programs import RELEASE
from lib.services import Http
from sandbox import build_image, configure_engine, engine_in_own_network, own_cgroup, scenario, sh, workspace
from stand_in_images import build_all_images


def container(service):
    return sh(f"podman ps -aq --filter label=com.docker.compose.service={service}")


def ended_containers():
    return sh("podman ps -aq --filter status=exited")


def check_the_reports():
    data = sh(f"podman inspect --format '{{{{(index .Mounts 0).Source}}}}' {container('millrace')}")

    def platinum_ratings():
        with contextlib.suppress(sqlite3.OperationalError):
            with contextlib.closing(sqlite3.connect(f"file:{data}/connect-files/reports.db?mode=ro", uri=True)) as database:
                return database.execute("SELECT SUM(RATINGS) FROM stars_per_minute WHERE CLUB_STATUS = 'platinum'").fetchone()[0]

    eventually(platinum_ratings, 60, 0.5)


def check_the_page():
    nginx = Http("http://127.0.0.1:8080")
    query = re.search(r'const ksql = "(.*)";', nginx.get("/")[1])[1]
    messages = itertools.islice(websocket(nginx, query, origin="http://localhost:8080"), 1, None)
    assert ["Carmen Ibarra", 2, "no window"] in (message["row"]["columns"] for message in messages)


def check_that_web_pages_cannot_call_neo4j():
    response = sh(
        """curl -sfi localhost:7474/db/neo4j/query/v2 -H 'Origin: http://example.com' --json '{"statement": "RETURN 1"}'"""
    )
    assert re.findall(r"(?i)access-control-allow-origin: (\S+)", response) == ["http://127.0.0.1:7474"]


BEYOND_THE_GUIDE = {
    "atm-fraud": check_that_web_pages_cannot_call_neo4j,
    "ratings-in-ksql5": check_the_page,
    "ratings-in-sqlite": check_the_reports,
}


def check_demo(name, folder):
    began, demo = time.monotonic(), Demo(folder, name)
    folder.mkdir()
    with scenario(name, f"examples/{name}/compose.yaml"), contextlib.chdir(folder):
        sh("docker compose up -d")
        assert eventually(ended_containers, 600, 1) == container("load"), "the servers start"
        assert sh(f"podman wait {container('load')}") == "0", "the pipeline is loaded"
        demo.follow_guide()
        if name in BEYOND_THE_GUIDE:
            BEYOND_THE_GUIDE[name]()
        status, connectors = demo.worker.get("/connectors?expand=status")
        assert status == 200 and "FAILED" not in json.dumps(connectors), connectors
        assert Http("http://localhost:9021").get("/")[0] == 200, "the console is published"
        sh(f"podman healthcheck run {container('millrace')}")
        assert ended_containers() == container("load"), "no other container has ended"
        sh("docker compose down --volumes --timeout 0")
        assert sh("podman ps -aq; podman volume ls -q") == "", "the demo is removed"
    print(f"# {time.monotonic() - began:.0f} s")


@pytest.mark.demo_containers
@pytest.mark.alone
@pytest.mark.timeout(1800)
@pytest.mark.packages("run", "release", "containers")
@pytest.mark.clients("neo4j", "object-stores", "opensearch")
def test_each_compose_file_runs_its_demo(folder):
    """One test runs all demos, so that the images are built only once."""
    names = sorted(script.parent.name for script in EXAMPLES.glob("*/run"))
    assert set(names) > set(BEYOND_THE_GUIDE)
    with unittest.mock.patch.dict(os.environ), workspace("podman", "buildah", "docker-compose", "mvn") as work, own_cgroup():
        configure_engine(work)
        build_image(work, RELEASE)
        build_all_images(work)
        sh("podman volume prune --force")
        with engine_in_own_network():
            for name in names:
                check_demo(name, folder / name)
