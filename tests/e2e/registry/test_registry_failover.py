"""Twenty clients register schemas at three nodes, each a broker with a registry, while the writing node is killed.
Then the writer of two registries that run alone is paused under load.
"""

import http.client
import itertools
import json
import random
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.clusters.nodes import Node
from lib.harness import assert_becomes, eventually, free_ports, pause, poll_until
from lib.services import Service, await_services, with_services

CLIENTS = 20

LONG = [pytest.mark.long_platform, pytest.mark.timeout(1200)]


class Load:
    """Clients share the subjects, and every schema is registered under two of them."""

    def __init__(self, registries, name):
        self.registries, self.name = registries, name
        self.numbers, self.running = itertools.count(), True
        self.acknowledged, self.unread = [], []  # of (subject, version, id, schema)

    def __enter__(self):
        pool = ThreadPoolExecutor(CLIENTS)
        self.clients = [pool.submit(self.work, self.registries[n % len(self.registries)]) for n in range(CLIENTS)]
        return self

    def __exit__(self, *_):
        self.running = False
        for client in self.clients:
            client.result()

    @staticmethod
    def ask(registry, *request):
        """None if the request should be repeated."""
        try:
            status, answer = registry.call(*request)
            return answer if status < 500 else None
        except OSError, http.client.HTTPException:
            return None

    def work(self, home):
        while self.running:
            n = next(self.numbers)
            subject = f"{self.name}-{n // 20}-{n % 2}"
            schema = json.dumps({"type": "record", "name": self.name, "doc": str(n // 2), "fields": []}, separators=(",", ":"))
            request = "POST", f"/subjects/{subject}/versions", {"schema": schema}
            answer = at_home = self.ask(home, *request)
            answer = answer or poll_until(lambda: self.ask(random.choice(self.registries), *request), 120, 0.1)
            self.acknowledged.append((subject, answer["version"], answer["id"], schema))
            latest = at_home and self.ask(home, "GET", f"/subjects/{subject}/versions/latest")
            if latest and latest.get("version", 0) < answer["version"]:
                self.unread.append((answer, latest))

    def advance(self, count):
        goal = len(self.acknowledged) + count
        assert eventually(lambda: len(self.acknowledged) >= goal, 120), "registrations have stopped"

    def writer(self):
        def writers():
            return [n for n, r in enumerate(self.registries) if r.get("/v1/metadata/instance")[1]["writer"]]

        return eventually(writers, 60)[0]

    def verify(self):
        rows = sorted(self.acknowledged)
        pairs = {row[2:] for row in rows}
        assert len({number for number, _ in pairs}) == len(pairs), f"{len(rows)} registrations: no id has two schemas"
        assert len({schema for _, schema in pairs}) == len(pairs), "no schema has two ids"
        assert self.unread == [], "clients read their writes"
        for registry in self.registries:

            def difference():
                stored = registry.get(f"/schemas?subjectPrefix={self.name}")[1]
                return sorted({(s["subject"], s["version"], s["id"], s["schema"]) for s in stored} ^ set(rows))[:5]

            assert_becomes(difference, [], "an instance has exactly the acknowledged versions")


def kill_writers(nodes, registrations, kills):
    with Load([node.registry for node in nodes], "killed") as load:
        for _ in range(kills):
            load.advance(registrations // kills // 2)
            victim = nodes[load.writer()]
            victim.kill()
            began = time.monotonic()
            load.advance(2 * CLIENTS)
            print(f"# node {victim.number} killed; {2 * CLIENTS} more registrations after {time.monotonic() - began:.2f} s")
            await_services(victim.start())
        load.advance(registrations - len(load.acknowledged))
    load.verify()


def pause_writers(instances, registries, pauses):
    with Load(registries, "paused") as load:
        load.advance(2 * CLIENTS)
        for _ in range(pauses):
            victim = instances[load.writer()]
            pause(victim.process)
            try:
                load.advance(2 * CLIENTS)
            finally:
                victim.process.send_signal(signal.SIGCONT)
            load.advance(4 * CLIENTS)
    load.verify()


@pytest.fixture
def nodes(folder):
    voters = dict(zip((1, 2, 3), free_ports(3)))
    started = [with_services(Node(folder, n, voters), ("registry",)).spawn() for n in voters]
    for node in started:
        await_services(node)
        assert_becomes(lambda: len(node.metadata()["brokers"]), 3, "three brokers")
    return started


@pytest.mark.parametrize(("registrations", "kills"), [(400, 1), pytest.param(10_000, 10, marks=LONG)])
def test_the_writer_is_killed(nodes, registrations, kills):
    kill_writers(nodes, registrations, kills)


@pytest.mark.parametrize("pauses", [1, pytest.param(2, marks=LONG)])
def test_the_writer_is_paused(folder, nodes, pauses):
    instances = [
        Service(folder, "registry", f"127.0.0.1:{nodes[0].port}", ["kafkastore.topic=alone"], name).start() for name in "ab"
    ]
    pause_writers(instances, [instance.http for instance in instances], pauses)


@pytest.mark.long_platform
def test_the_node_of_the_writer_is_paused(nodes):
    pause_writers(nodes, [node.registry for node in nodes], 2)
