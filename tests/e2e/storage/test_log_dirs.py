"""Moves replicas between the data directories of one broker while they are written and read, also across kill -9, and
has Kafka's own tools do it.
"""

import contextlib
import itertools
import json
import pathlib
import re
import shutil
import subprocess
import threading
import time

import pytest

from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.clusters.site import offline
from lib.harness import Broker, array, batch, batches_of, eventually, i32, poll_until, text
from lib.peers.apache_kafka import JARS

ALTER_REPLICA_LOG_DIRS, DESCRIBE_LOG_DIRS = 34, 35
RATE = "replica.alter.log.dirs.io.max.bytes.per.second"


def move(broker, directory, topic, partition=0):
    """The error code."""
    with broker.connect() as c:
        r = c.request(ALTER_REPLICA_LOG_DIRS, 1, array([text(str(directory)) + array([text(topic) + array([i32(partition)])])]))
        r.i32()
        return r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i16()))))[0][1][0][1]


def replicas(broker, topic, partition=0):
    """{directory: (bytes, records it lacks, whether it is a future one)}"""
    with broker.connect() as c:
        r = c.request(DESCRIBE_LOG_DIRS, 1, i32(-1))
        r.i32()

        def directory():
            r.i16()
            path = r.text()
            found = r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i64(), r.i64(), r.i8() != 0))))
            return path, [p[1:] for t, ps in found if t == topic for p in ps if p[0] == partition]

        return {path: ps[0] for path, ps in r.array(directory) if ps}


def lies_in(broker, directory, topic, seconds=20):
    def found():
        return [(d, r[2]) for d, r in replicas(broker, topic).items()]

    return poll_until(lambda: found() == [(str(directory), False)], seconds, 0.05) or found()


class Writer(threading.Thread):
    """One record after the other, acks=all; remembers what was acknowledged."""

    def __init__(self, broker, topic):
        super().__init__(daemon=True)
        self.broker, self.topic = broker, topic
        self.acknowledged, self.errors, self.over = [], [], threading.Event()

    def run(self):
        number = 0
        with self.broker.connect() as c:
            while not self.over.is_set():
                value = b"%d" % number
                try:
                    error = c.produce(self.topic, batch([value]))[0]
                except OSError, EOFError:
                    return  # killed
                (self.errors.append(error) if error else self.acknowledged.append(value))
                number += 1

    def finish(self):
        self.over.set()
        self.join(10)


def kafka_tool(name, *arguments):
    done = subprocess.run(
        ["java", "-Xmx256m", "-cp", f"{JARS}/*", f"org.apache.kafka.tools.{name}", *map(str, arguments)],
        capture_output=True,
        text=True,
        timeout=60,
    )
    return done.returncode, done.stdout + done.stderr


def test_moves_on_one_broker(folder):
    a, b = folder / "a", folder / "b"
    with Broker(folder, directory=f"{a},{b}", settings=["log.cleaner.backoff.ms=100"]) as broker:
        broker.start()
        with broker.connect() as c:
            assert c.create_topic("t") == 0, "a topic"
            for _ in range(40):
                c.produce("t", batch([bytes(500_000)]))
        first = pathlib.Path(next(iter(replicas(broker, "t"))))
        second = b if first == a else a

        writer = Writer(broker, "t")
        writer.start()
        assert move(broker, second, "t") == 0, "a move is accepted"
        assert lies_in(broker, second, "t") is True, "it gets there"
        time.sleep(0.2)
        writer.finish()
        assert writer.errors == [], "no producer met an error"
        assert len(writer.acknowledged) > 10, "records came meanwhile"
        assert poll_until(lambda: not list(first.glob("t-0*")), 5), f"nothing is left where it was: {list(first.glob('t-0*'))}"
        with broker.connect() as c:
            values = [v for _, v in c.read_values("t", 40)]
        assert values == writer.acknowledged, f"every record is read, in order: {(len(values), len(writer.acknowledged))}"

        assert move(broker, folder, "t") == 57, "a directory that is not in log.dirs"
        assert move(broker, b, "later") == 9, "a partition that is not here"
        with broker.connect() as c:
            c.create_topic("later")
        assert lies_in(broker, b, "later", 2) is True, "begins there when it comes"

        # Killed on the way.
        with broker.connect() as c:
            assert c.alter_config("1", {RATE: "4000000"}, kind=4) == 0, "a rate"
        move(broker, first, "t")
        assert poll_until(lambda: any(r[2] and r[0] > 0 and r[1] > 0 for r in replicas(broker, "t").values()), 5, 0.02), (
            f"it is shown as a future replica, with what it lacks: {replicas(broker, 't')}"
        )
        assert list(first.glob("t-0.*-future")), f"in a directory as Kafka names it: {list(first.iterdir())}"
        writer = Writer(broker, "t")
        writer.start()
        eventually(lambda: len(writer.acknowledged) > 20, 5)
        broker.kill()
        writer.finish()
        broker.start()
        with broker.connect() as c:
            found = [v for _, v in c.read_values("t", 40 + len(values))]
            assert found[: len(writer.acknowledged)] == writer.acknowledged, f"what was acknowledged is there: {len(found)}"
            assert c.alter_config("1", {RATE: None}, operation=1, kind=4) == 0, "the rate goes"
        assert lies_in(broker, first, "t") is True, "the move goes on by itself"
        with broker.connect() as c:
            assert [v for _, v in c.read_values("t", 40 + len(values))] == found, "with everything"

        with broker.connect() as c:
            eager = {"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0"}
            assert c.create_topic("compacted", configs=eager) == 0

            def first_offset():
                assert c.produce("compacted", batch([b"v"], [b"k"]))[0] == 0
                return batches_of(c.fetch("compacted", 0)["records"])[0]["base"]

            assert eventually(first_offset, 60, 0.1), "compaction removes the first batch of a topic"
            other = b if next(iter(replicas(broker, "compacted"))) == str(a) else a
            move(broker, other, "compacted")
            assert lies_in(broker, other, "compacted") is True, "it can still be moved"
            assert c.list_offset("compacted", -2)[2] == 0, "and keeps its log start"
            assert list(other.glob("compacted-0/compacted-*")), "and its compaction horizon"

        assert broker.stop() == 0, "SIGTERM ends it"


def test_the_end_of_a_move_does_not_undo_newer_metadata(folder):
    """A topic that was created while a replica changed its directory vanished again, until the next metadata change."""
    directories = [folder / "a", folder / "b"]
    with Broker(folder, directory=",".join(map(str, directories))).start() as broker, broker.connect() as c:
        assert c.create_topic("t") == 0
        assert c.produce("t", batch([b"v"]))[0] == 0
        for turn in range(60):
            assert move(broker, directories[turn % 2], "t") == 0
            time.sleep(turn / 5000)  # so that the creation meets each step of the move
            assert c.create_topic(f"new-{turn}") == 0
            assert lies_in(broker, directories[turn % 2], "t") is True
            assert c.produce(f"new-{turn}", batch([b"v"]))[0] == 0, f"the topic of turn {turn} exists"


def test_a_stop_meets_moves_and_new_topics(folder):
    """The change that waited for the end of a move ran after the stop, and made its partitions leaders again."""
    directories, names = [folder / "a", folder / "b"], itertools.count()

    def keep_moving():
        with contextlib.suppress(OSError, EOFError):
            for turn in itertools.count():
                move(broker, directories[turn // 4 % 2], "t", turn % 4)
                time.sleep(0.005)

    def keep_creating():
        with contextlib.suppress(OSError, EOFError), broker.connect() as c:
            while True:
                c.create_topic(f"new-{next(names)}")

    with Broker(folder, directory=",".join(map(str, directories))) as broker:
        for stop in range(8):
            with broker.start().connect() as c:
                c.create_topic("t", 4)
                assert [c.produce("t", batch([b"v"]), partition)[:2] for partition in range(4)] == [(0, stop)] * 4
            threads = [threading.Thread(target=work, daemon=True) for work in (keep_moving, keep_creating)]
            for thread in threads:
                thread.start()
            time.sleep(0.1 + stop / 50)
            assert broker.stop(60) == 0, broker.log()[-500:]
            for thread in threads:
                thread.join()


def test_verify_disk_knows_an_interrupted_move(folder):
    a, b = folder / "a", folder / "b"
    with Broker(folder, directory=f"{a},{b}").start() as broker, broker.connect() as c:
        assert c.create_topic("t") == 0
        assert c.produce("t", batch([b"v"]))[0] == 0
        broker.kill()
    original, copy = (a / "t-0", b / "t-0") if (a / "t-0").exists() else (b / "t-0", a / "t-0")
    shutil.copytree(original, copy)

    def assert_twins_are_damage(why):
        code, said = offline("verify", "disk", a, b)
        assert code != 0 and re.search("DAMAGE.*also exists in", said), f"{why}: {said}"

    assert_twins_are_damage("two directories of one partition are damage")
    (copy / "unconfirmed-copy").touch()
    code, said = offline("verify", "disk", a, b)
    assert code == 0, f"unless the broker knows which one is the copy: {said}"
    metadata = (copy / "partition.metadata").read_text()
    (copy / "partition.metadata").write_text("version: 0\ntopic_id: 4L6g3nShT-eMCtK--X86sw")
    assert_twins_are_damage("the broker does not remove a directory of another topic")
    (copy / "partition.metadata").write_text(metadata)
    saved = copy.rename(folder / "saved")
    with broker.start():
        assert broker.stop() == 0
    saved.rename(copy)
    assert_twins_are_damage("after a clean stop the mark says nothing")


@pytest.mark.parametrize("way_out", ["restore", "adopt"])
def test_an_outdated_copy_does_not_stand_in_for_a_missing_directory(folder, way_out):
    """The checkpoints of its data directory still list the partition from an earlier stay."""
    first, b, c = folder / "first", folder / "b", folder / "c"

    def produce(value):
        with broker.connect() as connection:
            return connection.produce("t", batch([value]))[:2]

    with Broker(folder, directory=f"{first},{b},{c}").start() as broker:
        with broker.connect() as connection:
            assert connection.create_topic("t") == 0
        assert produce(b"copied") == (0, 0)
        assert move(broker, c, "t") == 0 and lies_in(broker, c, "t") is True
        assert broker.stop() == 0
        checkpoints = {path: path.read_bytes() for path in c.glob("*-checkpoint")}
        copy = shutil.copytree(c / "t-0", folder / "copy")
        broker.start()
        assert move(broker, b, "t") == 0 and lies_in(broker, b, "t") is True
        assert produce(b"newer") == (0, 1)
        broker.kill()
        for path, content in checkpoints.items():
            path.write_bytes(content)
        (copy.rename(c / "t-0") / "unconfirmed-copy").touch()
        away = b.rename(folder / "away")
        for _ in range(2):
            broker.start()
            assert produce(b"refused")[0] != 0
            assert broker.stop() == 0
        assert "is a copy from an unfinished move" in broker.log()
        if way_out == "restore":
            shutil.rmtree(b)
            away.rename(b)
        else:
            topic_id = (c / "t-0/partition.metadata").read_text().split()[-1]
            assert offline("disk", "adopt", c / "t-0", f"--topic-id={topic_id}", "--yes")[0] == 0
        broker.start()
        assert produce(b"next") == (0, 2 if way_out == "restore" else 1)


def test_a_replica_leaves_its_broker_during_a_move(folder):
    cluster = Cluster(folder, Loopback(), settings=[f"{RATE}=1000000"])
    one = cluster.nodes[1]
    directories = [one.folder / "a", one.folder / "b"]
    one.own.append(f"log.dirs={directories[0]},{directories[1]}")
    cluster.start()
    assert cluster.ready(60)
    assert one.create("t", 1) == 0
    assert cluster.reassign(one, "t", {0: [1]}) == 0
    eventually(lambda: cluster.placed("t")[0] == (1, [1], [1]), 60)
    with one.connect() as c:
        eventually(lambda: c.produce("t", batch([b"first"]))[0] == 0, 30)
    assert one.terminate() == 0, "a clean stop lists the partition in the checkpoints"
    one.start()
    eventually(lambda: one.healthy() and cluster.placed("t")[0][0] == 1, 60)
    with one.connect() as c:
        for _ in range(30):  # the move then takes 12 s
            eventually(lambda: c.produce("t", batch([bytes(500_000)]))[0] == 0, 30)
    assert move(one, next(d for d in directories if not (d / "t-0").exists()), "t") == 0
    eventually(lambda: list(one.folder.glob("[ab]/t-0.*-future")), 30)
    assert cluster.reassign(one, "t", {0: [2]}) == 0
    eventually(lambda: not (directories[0] / "t-0").exists() and not (directories[1] / "t-0").exists(), 60, 0.002)
    assert poll_until(lambda: replicas(one, "t") == {} and not list(one.folder.glob("[ab]/t-0*")), 30), "the move ends"
    one.kill()
    code, said = offline("verify", "disk", *directories)
    assert code == 0, f"the checkpoints may still have the partition, but it is not missing: {said}"


def test_moves_in_a_cluster(folder):
    """Leader and followers move while acks=all waits for all of them."""
    cluster = Cluster(folder, Loopback(), settings=["min.insync.replicas=3"])
    for node in cluster.nodes.values():
        node.own.append(f"log.dirs={node.folder}/a,{node.folder}/b")
    cluster.start()
    assert eventually(lambda: all(n.healthy() for n in cluster.nodes.values()), 30, 0.1), "three brokers serve"
    one = cluster.nodes[1]
    assert one.create("r", 1) == 0, "a topic of three replicas"
    leader = cluster.nodes[eventually(lambda: one.leaders("r").get(0, -1) > 0 and one.leaders("r")[0], 10)]
    with leader.connect() as c:
        eventually(lambda: c.produce("r", batch([b"first"]))[0] == 0, 10)
        for _ in range(10):
            c.produce("r", batch([bytes(500_000)]))
    writer = Writer(leader, "r")
    writer.start()
    for node in (leader, *(n for n in cluster.nodes.values() if n is not leader)):
        here = next(iter(replicas(node, "r")))
        there = f"{node.folder}/{'b' if here.endswith('a') else 'a'}"
        before = len(writer.acknowledged)
        assert move(node, there, "r") == 0, f"{'the leader' if node is leader else 'a follower'} moves"
        assert lies_in(node, there, "r") is True, "it gets there"
        assert poll_until(lambda: len(writer.acknowledged) > before + 5, 10), f"and producers go on: {len(writer.acknowledged)}"
    writer.finish()
    assert writer.errors == [], "no producer met an error"
    assert [(p[1], sorted(p[4])) for p in leader.metadata(["r"])["topics"]["r"][1]] == [(leader.number, [1, 2, 3])], (
        "the leader is the same, with all in sync"
    )
    with leader.connect() as c:
        found = [v for _, v in c.read_values("r") if len(v) < 10 and v != b"first"]
    assert found == writer.acknowledged, f"every record is there, in order: {(len(found), len(writer.acknowledged))}"


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
def test_kafkas_tools(folder):
    a, b = folder / "a", folder / "b"
    with Broker(folder, directory=f"{a},{b}").start() as broker:
        with broker.connect() as c:
            assert c.create_topic("t") == 0 and c.produce("t", batch([bytes(500_000)]))[0] == 0
        first, second = (a, b) if next(iter(replicas(broker, "t"))) == str(a) else (b, a)
        server = ["--bootstrap-server", f"127.0.0.1:{broker.port}"]
        plan = folder / "plan.json"
        plan.write_text(
            json.dumps({"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [1], "log_dirs": [str(second)]}]})
        )
        code, said = kafka_tool("reassign.ReassignPartitionsCommand", *server, "--reassignment-json-file", plan, "--execute")
        assert code == 0 and "Successfully started" in said, f"kafka-reassign-partitions starts a move: {said}"
        assert lies_in(broker, second, "t") is True, "it gets there"
        code, said = kafka_tool("reassign.ReassignPartitionsCommand", *server, "--reassignment-json-file", plan, "--verify")
        assert code == 0 and "completed successfully" in said, f"and knows that it is done: {said}"
        code, said = kafka_tool("LogDirsCommand", *server, "--describe", "--topic-list", "t")
        described = next((json.loads(line) for line in said.splitlines() if line.startswith("{")), {})
        dirs = {d["logDir"]: d["partitions"] for one in described.get("brokers", []) for d in one["logDirs"]}
        assert [p["partition"] for p in dirs.get(str(second), [])] == ["t-0"] and not dirs.get(str(first)), (
            f"kafka-log-dirs shows it there: {said}"
        )
