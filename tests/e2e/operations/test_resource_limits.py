"""A process that runs out of descriptors, threads or memory rejects work, says why, and continues."""

import contextlib
import http.client
import os
import resource

import psutil
import pytest

from lib.harness import Broker, assert_becomes, batch, eventually
from lib.pipelines.connect import STRINGS, Connect, Worker, produce
from lib.services import Service, await_services, with_services

ROLES = ("registry", "rest", "connect", "sql", "console")
# The limit of processes does not apply to root. With large stacks, a limited address space has the same effect.
STACK = 512 << 20
LARGE_STACKS = ["prlimit", f"--stack={STACK}"]

pytestmark = pytest.mark.skipif("TSAN_OPTIONS" in os.environ, reason="the thread sanitizer needs an unlimited address space")


def platform(folder, roles, prefix):
    settings = ["offsets.topic.num.partitions=2", "group.initial.rebalance.delay.ms=0", f"connect.allowed.paths={folder}"]
    settings += ["connect.offset.storage.partitions=1", "connect.status.storage.partitions=1"]
    node = await_services(with_services(Broker(folder, settings=settings), roles).start(prefix=prefix))
    node.worker = Connect(node.worker.url)
    return node


def sink(folder, name, tasks):
    return {"connector.class": "FileStreamSink", "topics": "t", "file": str(folder / name), "tasks.max": str(tasks)} | STRINGS


def await_refusals(worker, name, reason):
    """Returns the number of tasks that run."""
    worker.await_task(name, "FAILED", reason)
    assert eventually(lambda: all(task["state"] != "UNASSIGNED" for task in worker.tasks(name)))
    return sum(task["state"] == "RUNNING" for task in worker.tasks(name))


def limit_address_space(node, more):
    resource.prlimit(node.process.pid, resource.RLIMIT_AS, ((int(node.memory_mb("VmSize")) << 20) + more, resource.RLIM_INFINITY))


def test_too_many_tasks_for_the_descriptors_also_at_the_next_start(folder):
    prefix = ["prlimit", "--nofile=1024:1024"]
    with platform(folder, ("connect",), prefix) as node:
        node.worker.create("small", sink(folder, "small", 1))
        node.worker.await_task("small")
        node.worker.create("large", sink(folder, "large", 300))
        assert await_refusals(node.worker, "large", "limit of 1024 open files") > 0
        node.kill()
        await_services(node.start(prefix=prefix))
        assert await_refusals(node.worker, "large", "too few file descriptors") > 0
        with node.connect() as c:
            c.create_topic("wide", partitions=100)
            assert all(c.produce("wide", batch([b"x"]), partition=i)[0] == 0 for i in range(100))
        produce(f"127.0.0.1:{node.port}", "t", ["line"])
        node.worker.wait("small", lambda: (folder / "small").exists() and (folder / "small").read_text() == "line\n")


def test_too_many_tasks_for_the_threads(folder, broker):
    with Worker(folder, f"127.0.0.1:{broker.port}").start(prefix=LARGE_STACKS) as worker:
        limit_address_space(worker, 40 * STACK)
        worker.http.create("large", sink(folder, "large", 50))
        assert 0 < await_refusals(worker.http, "large", "too few threads") < 14
        resource.prlimit(worker.process.pid, resource.RLIMIT_AS, (resource.RLIM_INFINITY,) * 2)
        worker.http.expect((202,), "POST", "/connectors/large/restart?includeTasks=true&onlyFailed=true")
        assert_becomes(lambda: {task["state"] for task in worker.http.tasks("large")}, {"RUNNING"}, "all tasks run")


def test_the_largest_connector_gives_way_when_memory_is_short(folder, broker):
    with Worker(folder, f"127.0.0.1:{broker.port}").start() as worker:
        for name, tasks in (("large", 40), ("small", 1)):
            worker.http.create(name, sink(folder, name, tasks))
        produce(f"127.0.0.1:{broker.port}", "t", ["line"])
        worker.http.wait("small", lambda: all((folder / name).exists() for name in ("large", "small")))
        limit_address_space(worker, int(worker.memory_mb("VmSize") * 0.08) << 20)
        assert await_refusals(worker.http, "large", "too little memory") > 0
        assert worker.http.tasks("small")[0]["state"] == "RUNNING"


def use_every_service(node, folder, name):
    """Returns the statuses of requests that need new threads or connections; None for one without an answer."""
    records = {"Content-Type": "application/vnd.kafka.json.v2+json"}
    consumers = {"Content-Type": "application/vnd.kafka.v2+json"}
    stream = f"CREATE STREAM {name} (n INT) WITH (KAFKA_TOPIC='{name}', PARTITIONS=1, FORMAT='JSON');"
    requests = [
        (node.registry, "POST", f"/subjects/{name}/versions", {"schema": '"string"'}, None),
        (node.rest, "POST", "/topics/t", {"records": [{"value": 1}]}, records),
        (node.rest, "POST", f"/consumers/{name}", {"name": name}, consumers),
        (
            node.sql,
            "POST",
            "/ksql",
            {"ksql": f"{stream} CREATE TABLE {name}_n AS SELECT n, COUNT(*) FROM {name} GROUP BY n;"},
            None,
        ),
        (node.sql, "POST", "/query", {"ksql": f"SELECT * FROM {name};"}, None),
        (node.worker, "PUT", f"/connectors/{name}/config", sink(folder, name, 2), None),
        (node.worker, "GET", f"/connectors/{name}/offsets", None, None),
        (node.console, "GET", "/api/topics", None, None),
    ]
    statuses = []
    for client, *request in requests:
        statuses.append(None)
        with contextlib.suppress(OSError, http.client.HTTPException):
            statuses[-1] = client.call(*request, timeout=1 if name == "starved" else 60)[0]
    return statuses


@pytest.mark.parametrize("scarce", ["descriptors", "threads"])
def test_every_service_survives_when_none_is_left(folder, scarce):
    with platform(folder, ROLES, LARGE_STACKS) as node:
        with node.connect() as c:
            c.create_topic("t")
        kind = resource.RLIMIT_NOFILE if scarce == "descriptors" else resource.RLIMIT_AS
        before = resource.prlimit(node.process.pid, kind)
        if scarce == "descriptors":
            resource.prlimit(node.process.pid, kind, (psutil.Process(node.process.pid).num_fds() + 2, before[1]))
        else:
            limit_address_space(node, STACK - (1 << 20))
        print(use_every_service(node, folder, "starved"))
        assert node.process.poll() is None
        resource.prlimit(node.process.pid, kind, before)
        assert set(use_every_service(node, folder, "later")) <= {200, 201}


@pytest.mark.parametrize("role", ["server", *ROLES])
def test_a_start_without_enough_descriptors_or_threads_is_no_crash(folder, broker, role):
    process = Broker(folder, "tight") if role == "server" else Service(folder, role, f"127.0.0.1:{broker.port}")
    limits = [["prlimit", f"--nofile={count}"] for count in (5, 8, 12, 16)]
    limits += [[*LARGE_STACKS, f"--as={count * STACK + (400 << 20)}"] for count in (0, 1, 2, 3, 5)]
    for prefix in limits:
        code, said = process.run_to_end(0.5, prefix=prefix)
        assert code == "still running" or code > 0, (prefix, said)
