"""Kafka's own AdminClient operates three brokers and a fourth: topics described with their eligible leaders, partitions
reassigned, a move listed and cancelled, preferred and unclean leaders elected, the quorum described, features asked for, a
broker unregistered.
"""

import os
import pathlib
import signal
import subprocess

import pytest

from lib import zoo
from lib.clusters.nodes import Node, Split
from lib.harness import Connection, assert_becomes, batch, eventually, free_ports, pause, poll_until

JARS = zoo.BUILD / "java/clients-4"
SOURCE = pathlib.Path(__file__).resolve().parent / "AdminCalls.java"


class Admin:
    def __init__(self, folder, servers):
        subprocess.run(["javac", "-cp", f"{JARS}/*", "-d", folder, str(SOURCE)], check=True)
        self.process = subprocess.Popen(
            [
                "java",
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Xmx200m",
                "-cp",
                f"{JARS}/*:{folder}",
                "AdminCalls",
                servers,
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def __call__(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()
        return self.process.stdout.readline().rstrip("\n")

    def close(self):
        self.process.stdin.close()
        self.process.wait(20)


def operate(admin, nodes):
    def described(topic="t", partition=0):
        """{leader, replicas, isr, elr} as text"""
        words = admin(f"describe {topic}").split("; ")[partition].split(" ")
        return dict(zip(words[1::2], words[2::2]))

    # What there is.
    assert_becomes(lambda: admin("nodes"), "1 alive; 2 alive; 3 alive; 4 alive", "nodes")
    found = admin("quorum")
    assert " voters 1,2,3 observers 4 nodes 1,2,3" in found, "the quorum"
    assert "metadata.version" in admin("features"), "finalized features"
    assert "failed: " in admin("feature no.such.feature 1"), "a feature that there is not"
    assert described() == {"leader": "1", "replicas": "1,2,3", "isr": "1,2,3", "elr": described()["elr"]}, "a partition"

    # Groups and producers.
    with Connection(nodes[1].port, timeout=20) as c:
        error, producer, epoch = c.init_producer()
        assert error == 0, "a producer"
        assert c.produce("t", batch([b"x"] * 3, producer=(producer, epoch, 0)))[0] == 0, "its batch"
    assert admin("producers t 0") == "0 2 OptionalInt.empty OptionalLong.empty", "found at the leader"
    assert admin("operations t g") == "8 7 5", "what is allowed with a topic, the cluster and a group"
    key = "consumer.session.timeout.ms"
    assert admin(f"group-setting g {key}") == "45000 DEFAULT_CONFIG", "a group's setting"
    assert admin(f"group-setting g {key} 50000") == "50000 DYNAMIC_GROUP_CONFIG", "changed"
    assert admin(f"group-setting g {key} 1") == "failed: InvalidConfigurationException", "out of bounds"

    # A reassignment.
    assert admin("reassign t 0 2,3,4") == "done", "begun"
    assert poll_until(lambda: described()["replicas"] == "2,3,4" and described()["isr"] in ("2,3,4",) or None, 20), (
        f"done: {described()}"
    )
    assert_becomes(lambda: admin("reassigning"), "", "nothing is under way")
    assert admin("reassign t 0 1,2,9") == "failed: InvalidReplicaAssignmentException", "a broker that is not there"
    assert admin("reassign t 7 1,2,3") == "failed: UnknownTopicOrPartitionException", "a partition that is not there"
    assert admin("cancel t 0") == "failed: NoReassignmentInProgressException", "nothing to cancel"

    # A cancelled reassignment.
    assert admin("reassign t 0 2,3,1") == "done", "another"
    assert poll_until(lambda: described()["replicas"] == "2,3,1" and admin("reassigning") == "" or None, 20), (
        f"done: {described()}"
    )
    # Only an observer of the metadata log: it is no controller, which everything here goes to.
    pause(nodes[4].process)
    os.waitid(os.P_PID, nodes[4].process.pid, os.WSTOPPED)  # else it may still catch up
    assert admin("reassign t 0 2,3,4") == "done", "begun"
    assert_becomes(lambda: admin("reassigning"), "t-0 adding [4] removing [1]", "under way")
    assert admin("cancel t 0") == "done", "cancelled"
    assert_becomes(lambda: admin("reassigning"), "", "nothing is under way")
    nodes[4].process.send_signal(signal.SIGCONT)
    assert poll_until(lambda: "4 alive" in admin("nodes"), 20), f"the paused node is back: {admin('nodes')}"
    assert_becomes(lambda: described()["replicas"], "2,3,1", "as before")

    # A preferred election.
    assert poll_until(lambda: described()["leader"] == "2", 5), f"the preferred one leads: {described()}"
    assert admin("elect t 0 preferred") == "failed: ElectionNotNeededException", "not needed"
    nodes[2].kill()
    assert poll_until(lambda: described()["leader"] in ("1", "3"), 10), f"another leads: {described()}"
    assert_becomes(lambda: admin("nodes"), "1 alive; 2 fenced; 3 alive; 4 alive", "the dead one is fenced")
    assert admin("elect t 0 preferred") == "failed: PreferredLeaderNotAvailableException", "not available"
    nodes[2].start()
    assert poll_until(lambda: "2" in described()["isr"].split(","), 20), f"it is in sync again: {described()}"
    assert admin("elect t 0 preferred") == "done", "elected"
    assert_becomes(lambda: described()["leader"], "2", "and leads")

    # An unclean election.
    # Two replicas: the one that is killed first misses what the other is told alone.
    first, second = described("pair")["replicas"].split(",")
    assert admin("elect pair 0 unclean") == "failed: ElectionNotNeededException", "not needed"
    nodes[int(second)].kill()
    assert poll_until(lambda: described("pair")["isr"] == first, 10), f"one is in sync: {described('pair')}"
    nodes[int(first)].kill()
    nodes[int(second)].start()
    assert poll_until(lambda: described("pair")["leader"] == "-", 10), f"nobody leads: {described('pair')}"
    assert admin("elect pair 0 preferred") == "failed: PreferredLeaderNotAvailableException", "a clean election finds nobody"
    assert admin("elect pair 0 unclean") == "done", "an unclean one takes what there is"
    assert_becomes(lambda: described("pair")["leader"], second, "which leads")
    nodes[int(first)].start()
    assert poll_until(lambda: len(described("pair")["isr"]) == 3, 20), f"the other follows: {described('pair')}"

    # A broker is unregistered.
    assert admin("unregister 9") == "failed: BrokerIdNotRegisteredException", "one that is not there"
    assert admin("reassign t 0 1,2,3") == "done", "what it has goes elsewhere"
    assert poll_until(lambda: described()["replicas"] == "1,2,3" and admin("reassigning") == "", 20), f"gone: {described()}"
    nodes[4].stop()
    assert poll_until(lambda: "4 fenced" in admin("nodes"), 10), f"fenced: {admin('nodes')}"
    assert admin("unregister 4") == "done", "unregistered"
    assert_becomes(lambda: admin("nodes"), "1 alive; 2 alive; 3 alive", "forgotten")


@pytest.mark.kafka
@pytest.mark.clients("java-4")
def test_kafkas_admin_client(folder):
    voters = dict(zip((1, 2, 3), free_ports(3)))
    settings = ["default.replication.factor=3", "offsets.topic.replication.factor=3"]
    nodes = {n: Node(folder, n, voters, settings) for n in voters}
    nodes[4] = Split(folder, 4, "broker", voters, free_ports(1)[0])
    for n in nodes.values():
        n.spawn()
    for n in nodes.values():
        assert poll_until(lambda n=n: n.tries(lambda: n.get("/health")[0]) == 200, 30), f"node {n.number} serves"
    admin = Admin(folder, ",".join(f"127.0.0.1:{n.port}" for n in nodes.values()))
    with Connection(nodes[3].port, timeout=20) as c:
        assert c.create_topic("t", 1, 3, {"min.insync.replicas": "2"}) == 0, "a topic"
        assert c.create_topic("pair", 1, 2, {"min.insync.replicas": "1"}) == 0, "another"
    assert admin("reassign t 0 1,2,3") == "done", "the first one's place"
    assert admin("reassign pair 0 1,2") == "done", "the other's"
    assert poll_until(
        lambda: admin("reassigning") == "" and "isr 1,2,3" in admin("describe t") and "isr 1,2" in admin("describe pair"), 20
    ), f"both lie there: {admin('describe t') + admin('describe pair')}"
    for topic in ("t", "pair"):
        eventually(lambda t=topic: admin(f"elect {t} 0 preferred") == "failed: ElectionNotNeededException", 10, 0.2)
    operate(admin, nodes)
