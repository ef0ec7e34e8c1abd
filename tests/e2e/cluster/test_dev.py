"""`millrace dev --brokers 3`: three brokers in one process. While idempotent producers (acks=all) and a consumer work, the broker
that leads is killed, stopped, paused and cut off by `millrace dev` commands and brought back; what clients saw is judged by
`millrace verify history`. Also: who answers commands, what they refuse, and where the data go.
"""

import pathlib
import time
import types

from confluent_kafka.admin import AdminClient, NewTopic

from lib.clients.recorded_clients import History, Lonely, Reader, Writer
from lib.clusters.dev_cluster import Asked, Dev, free_port_groups
from lib.harness import eventually, poll_until

TOPIC, PARTITIONS = "dev", 3
# A broker that stands still or is cut off answers nothing: clients are to notice that within seconds.
PATIENCE = {
    "request.timeout.ms": 2_000,
    "socket.timeout.ms": 3_000,
    "topic.metadata.refresh.interval.ms": 500,
    "reconnect.backoff.max.ms": 500,
}


class View:
    """The cluster as its brokers describe it. Which of them is asked matters: one that is cut off knows nothing new."""

    def __init__(self, dev):
        self.ports = {n: dev.port + n - 1 for n in range(1, dev.brokers + 1)}

    def partitions(self, without=None):
        """[(error, leader, epoch, replicas, isr, offline)] as a broker other than `without` says; empty if none answers."""
        for n, port in self.ports.items():
            if n == without:
                continue
            try:
                return Asked(port).metadata([TOPIC])["topics"][TOPIC][1]
            except OSError, EOFError:
                continue
        return []

    def full(self):
        """Every broker says so."""
        views = [self.partitions(without=n) for n in self.ports]
        return all(len(v) == PARTITIONS and all(len(p[4]) == len(p[3]) == 3 and p[1] > 0 for p in v) for v in views)

    def leader(self, partition, without=None):
        """-1 if nobody says."""
        found = poll_until(lambda: self.partitions(without), 10, 0.1)
        return found[partition][1] if found else -1


def trouble(dev, view, writers, history, name, partition, begin, end, hold, lonely=False):
    """Does something to the leader of a partition, for a while, and undoes it."""
    leader = view.leader(partition)
    assert dev.run(begin[0], str(leader), *begin[1:])[0] == 0, f"{name} {leader}"
    began = time.monotonic()
    if lonely:
        one = types.SimpleNamespace(host="127.0.0.1", port=dev.port + leader - 1, number=leader)
        alone = Lonely(history, one, TOPIC, partition)
        assert alone.send(4.0) != 0, f"{name}: it acknowledges nothing on its own"
    on = poll_until(
        lambda: all(w.answered[p] and w.answered[p][-1] > began + hold for w in writers for p in w.answered), 15, 0.05
    )
    assert on, f"{name}: producing goes on without it"
    assert poll_until(lambda: view.leader(partition, leader) not in (leader, -1), 5, 0.1), (
        f"{name}: another one leads: {view.partitions(leader)}"
    )
    assert dev.run(end, str(leader))[0] == 0, f"{name}: {end} {leader}"
    assert poll_until(view.full, 20, 0.1), f"{name}: it is in every ISR again: {view.partitions()}"


def commands(dev):
    code, out, _ = dev.run("status")
    assert code == 0, "status is answered without naming the directory"
    lines = out.splitlines()
    assert [line.split()[0] for line in lines[1:]] == ["1", "2", "3"], "a line for each broker"
    assert all(" running " in line for line in lines[1:]), f"all run: {out}"
    assert sum("(controller)" in line for line in lines) == 1, "one is the controller"
    for arguments, why in ((("kill", "4"), "no broker 4"), (("resume", "1"), "is running"), (("start", "1"), "is running")):
        code, _, error = dev.run(*arguments)
        assert code == 1 and why in error, f"{' '.join(arguments)} is refused, saying why: {(code, error)}"
    assert dev.run("kill")[0] == 2, "kill without a number is a usage error"
    assert dev.run("kill", "two")[0] == 2, "kill two is a usage error"
    other = Dev(dev.folder, dev.port + 10, 3, dev.directory)
    code, _, error = other.run("--brokers", "3", "--port", str(other.port), "--directory", str(dev.directory))
    assert code == 3 and "another process" in error, f"a second one in its directory is refused: {(code, error)}"


def test_three_brokers_under_faults(folder):
    port = free_port_groups(1)[0]
    dev = Dev(folder, port, 3, folder / "cluster")
    code, _, error = dev.run("status")
    assert code == 3 and "no `millrace dev` runs" in error, f"without one running a command says so: {(code, error)}"
    code, _, error = dev.run("kill", "1", "--directory", str(folder))
    assert code == 3 and str(folder) in error, f"also for a directory: {(code, error)}"
    began = time.monotonic()
    assert dev.start(), f"three brokers start: {(folder / 'log').read_text()[-1500:]}"
    print(f"# started in {time.monotonic() - began:.1f} s")
    assert dev.servers == ",".join(f"127.0.0.1:{port + i}" for i in range(3)), "bootstrap.servers"
    commands(dev)
    view = View(dev)
    admin = AdminClient({"bootstrap.servers": dev.servers, "log_level": 0})
    admin.create_topics([NewTopic(TOPIC, PARTITIONS)])[TOPIC].result(20)
    assert poll_until(view.full, 20, 0.1), f"a topic has three replicas by default: {view.partitions()}"

    history = History(folder / "history")
    writers = [Writer(f"w{i}", dev, history, TOPIC, PARTITIONS, 0.005, PATIENCE) for i in range(2)]
    reader = Reader("r", dev, history, TOPIC, PARTITIONS)
    for one in [*writers, reader]:
        one.start()
    assert eventually(lambda: all(all(w.answered.values()) for w in writers), 20), "writers are answered"
    for number, (name, begin, end, hold, lonely) in enumerate(
        (
            ("kill", ["kill"], "start", 1, False),
            ("stop", ["stop"], "start", 1, False),
            ("pause", ["pause"], "resume", 2, False),
            ("isolate", ["isolate"], "heal", 2, True),
            ("isolate with clients", ["isolate", "--clients"], "heal", 2, False),
        )
    ):
        trouble(dev, view, writers, history, name, number % PARTITIONS, begin, end, hold, lonely)

    # The paused one is killed.
    leader = view.leader(0)
    assert dev.run("pause", str(leader))[0] == 0, "pause"
    assert " paused " in dev.run("status")[1].splitlines()[leader], "status shows it"
    assert dev.run("kill", str(leader))[0] == 0, "kill"
    assert " stopped " in dev.run("status")[1].splitlines()[leader], "status shows it"
    assert dev.run("start", str(leader))[0] == 0, "start"
    assert poll_until(view.full, 20, 0.1), f"it is in every ISR again: {view.partitions()}"

    assert sum(w.finish() for w in writers) == 0, "records still on their way"
    assert [e for w in writers for e in w.errors][:3] == [], "errors that writers saw"
    reached = reader.finish()
    assert reached, "the reader reaches the ends"
    history.judge("all of it", reached)
    print(
        f"# {sum(w.acknowledged for w in writers)} records acknowledged, longest pauses "
        f"{', '.join(f'{max(w.gap(p, 0, 1e12) for p in range(PARTITIONS)):.1f} s' for w in writers)}"
    )
    log = (folder / "log").read_text()
    assert all(f"broker-{n} " in log for n in (1, 2, 3)), "lines of the log say whose they are"
    assert dev.stop() == 0, "SIGTERM ends it cleanly"
    assert (folder / "log").read_text().count("stopped cleanly") >= 3, "each broker stopped cleanly"

    # The directory keeps the data.
    code, _, error = dev.run("--port", str(port), "--directory", str(dev.directory))
    assert code == 1 and "at least as many brokers" in error, f"fewer brokers than have data are refused: {(code, error)}"
    assert dev.start(), "they start again"
    again = Reader("again", dev, History(folder / "again"), TOPIC, PARTITIONS)
    again.start()
    assert again.finish(), "everything is read"
    assert again.at == reader.at, "as much as before"
    assert dev.stop() == 0, "they stop again"


def test_one_broker_in_a_temporary_directory(folder):
    alone = Dev(folder, free_port_groups(1)[0], 1)
    assert alone.start(), "starts"
    directory = pathlib.Path(alone.told["data"].split()[0])
    assert (directory / "broker-1").is_dir(), f"has a directory: {directory}"
    assert directory.stat().st_mode & 0o077 == 0, "which is not of other users"
    assert alone.run("kill", "1")[0] == 0, "kill"
    assert alone.run("start", "1")[0] == 0, "start"
    assert alone.stop() == 0, "SIGTERM ends it"
    assert not directory.exists(), "the directory is gone"
    assert alone.run("status")[0] == 3, "no command finds it"
