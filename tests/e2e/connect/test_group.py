"""Several workers as a group."""

import collections
import contextlib
import signal

import pytest

from lib.harness import assert_becomes, eventually, pause, poll_until
from lib.pipelines.connect import STRINGS, Worker, consume

pytestmark = pytest.mark.settings(
    "group.initial.rebalance.delay.ms=0",
    "group.min.session.timeout.ms=100",
    "offsets.topic.num.partitions=2",
    "transaction.state.log.num.partitions=2",
)
QUICK = ["session.timeout.ms=2000", "heartbeat.interval.ms=100", "offset.storage.partitions=2", "offset.flush.interval.ms=100"]


@pytest.fixture
def start_worker(broker, folder):
    with contextlib.ExitStack() as started:
        yield lambda name, *settings: started.enter_context(
            Worker(folder, f"127.0.0.1:{broker.port}", [*QUICK, *settings], name).start()
        )


def source(name):
    return {"connector.class": "FileStreamSource", "file": f"{name}.txt", "topic": name, **STRINGS}


def placement(worker):
    """{connector: port of the worker that runs its task}"""
    statuses = worker.http.get("/connectors?expand=status")[1]
    tasks = {name: entry["status"]["tasks"][0] for name, entry in statuses.items()}
    return {name: int(task["worker_id"].split(":")[1]) for name, task in tasks.items() if task["state"] == "RUNNING"}


def await_loads(worker, loads):
    assert_becomes(lambda: collections.Counter(placement(worker).values()), {w.port: n for w, n in loads.items()}, "loads", 60)


def test_tasks_move_only_as_far_as_they_must(start_worker):
    first = start_worker("first")
    for name in "abcdef":
        first.http.create(name, source(name))
    await_loads(first, {first: 6})
    second = start_worker("second")
    await_loads(second, {first: 3, second: 3})
    third = start_worker("third")
    await_loads(first, {first: 2, second: 2, third: 2})
    assert [w.log().count("starting task") for w in (first, second, third)] == [6, 3, 2]

    first.process.kill()  # the leader
    await_loads(third, {second: 3, third: 3})
    elsewhere = next(name for name, port in placement(third).items() if port == second.port)
    third.http.expect((204,), "POST", f"/connectors/{elsewhere}/tasks/0/restart")
    assert_becomes(lambda: second.log().count("starting task"), 5, "any worker restarts any task")
    assert second.stop(60) == 0
    await_loads(third, {third: 6})


def test_tasks_wait_for_a_worker_that_restarts(start_worker):
    first, second = (start_worker(name, "scheduled.rebalance.max.delay.ms=600000") for name in ("first", "second"))
    for name in "ab":
        first.http.create(name, source(name))
    await_loads(first, {first: 1, second: 1})
    assert second.stop(60) == 0
    first.http.create("c", source("c"))
    await_loads(first, {first: 2})
    second.start()
    await_loads(first, {first: 2, second: 1})


def test_a_task_fails_on_a_worker_that_cannot_use_its_settings(start_worker, folder):
    first = start_worker("first")
    for name in "ab":
        first.http.create(name, {**source(name), "file": str(folder / name)})
    await_loads(first, {first: 2})
    start_worker("second", f"allowed.paths={folder}/other")
    assert "allowed.paths" in first.http.await_task("a", "FAILED")["trace"]


def test_workers_with_one_id_leave_each_other_s_statuses_alone(start_worker, broker):
    workers = [start_worker(name, "rest.advertised.port=1") for name in ("first", "second")]
    for name in "ab":
        workers[0].http.create(name, source(name))
    assert_becomes(lambda: [len(placement(w)) for w in workers], [2, 2], "both tasks run")
    assert eventually(lambda: all("starting task" in w.log() for w in workers), 60)

    def unassigned():
        return sum(b"UNASSIGNED" in (m.value() or b"") for m in consume(f"127.0.0.1:{broker.port}", "connect-status"))

    assert not poll_until(lambda: unassigned() > 2, 2, 0.5), "a task that moves is unassigned once"


def test_a_paused_worker_writes_nothing_twice(start_worker, broker, folder):
    """The worker wakes up after its task has moved, with lines that it has not seen in the file."""
    workers = [start_worker(name, "exactly.once.source.support=enabled") for name in ("first", "second")]
    workers[0].http.create("a", {**source("a"), "exactly.once.support": "required", "offsets.storage.topic": "own"})
    written = []

    def write_and_await(asked):
        lines = [b"%d" % n for n in range(len(written), len(written) + 3000)]
        with (folder / "a.txt").open("ab") as file:
            file.write(b"\n".join([*lines, b""]))
        written.extend(lines)
        size = (folder / "a.txt").stat().st_size
        asked.http.wait("a", lambda: [entry["offset"] for entry in asked.http.kafka_offsets("a")] == [{"position": size}])

    write_and_await(workers[0])
    assert eventually(lambda: placement(workers[0]), 60)
    owner, other = sorted(workers, key=lambda w: w.port != placement(workers[0])["a"])
    pause(owner.process)
    write_and_await(other)
    owner.process.send_signal(signal.SIGCONT)
    await_loads(owner, {other: 1})
    write_and_await(owner)
    assert [message.value() for message in consume(f"127.0.0.1:{broker.port}", "a")] == written
