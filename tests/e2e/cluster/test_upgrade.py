"""A rolling upgrade under load, the way back, and the upgrade again (docs/operating/upgrades.md).

Three brokers and a node that is only a controller begin with the previous release. Idempotent producers, readers and a consumer
group work all the time; `millrace verify history` judges what they saw. After each restart every broker is asked for a change.
The upgrade is finalized only at the end, because that closes the way back.
"""

import time

import pytest

from lib.clients.recorded_clients import Scene
from lib.clients.steady_clients import Applications
from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.earlier_releases import FIRST_RELEASE, earlier_release
from lib.harness import BINARY, poll_until
from lib.protocol import users
from lib.protocol.messages import found

FEATURE = "millrace.version"
PREVIOUS_LEVEL, LEVEL = 2, 3  # the highest of the previous release, and of this revision
CONTROLLER_ONLY = 4
CALM_SECONDS = 3  # of load on each mixture of releases


class Upgrade:
    def __init__(self, cluster, previous):
        self.cluster, self.previous = cluster, previous
        self.brokers = [cluster.nodes[n] for n in (1, 2, 3)]

    def restart(self, node, binary):
        what = f"node {node.number} with the {'new' if binary == BINARY else 'previous'} release"
        code = node.terminate(40) if node.runs else 0
        node.binary = binary
        node.spawn()

        def in_sync():
            topics = self.brokers[0].metadata()["topics"].values()
            return all(len(replicas) == len(isr) for _, partitions in topics for _, _, _, replicas, isr, _ in partitions)

        assert code == 0 and poll_until(lambda: node.healthy() and in_sync(), 60, 0.2), f"{what}: all replicas are in sync"
        assert [b.create(self.cluster.next_topic("made"), 1) for b in self.brokers] == [0] * 3, (
            f"{what}: each broker creates a topic"
        )
        if node in self.brokers:
            time.sleep(CALM_SECONDS)

    def set_quotas(self):
        return found(
            [users.set_quota(b.connect(30), {"user": "ann"}, 1000) for b in self.brokers if b.binary == BINARY], "ErrorCode"
        )

    def leader_last(self):
        """The leader of the metadata log is restarted last, so that each release leads nodes of the other."""
        leader = self.brokers[0].quorum()[1]
        return sorted(self.cluster.nodes.values(), key=lambda n: n.number == leader)

    def go_back(self):
        for node in self.leader_last():
            if node.number == 2:
                (
                    self.cluster.folder / "killed"
                ).touch()  # librdkafka may now report ALL_BROKERS_DOWN: see docs/operating/troubleshooting.md
                node.kill()  # the previous release must also recover the files of the new one
            self.restart(node, self.previous)
            (self.cluster.folder / "killed").unlink(missing_ok=True)

    def level(self):
        return next((f["level"] for f in self.cluster.asked("cluster", "features") if f["feature"] == FEATURE), 0)

    def finalize(self):
        """Whether the command has succeeded, and the level afterwards."""
        return self.cluster.tool("cluster", "finalize", "--yes")[0] == 0, self.level()

    def run(self):
        assert self.level() == PREVIOUS_LEVEL
        for node in self.leader_last():
            assert self.finalize() == (LEVEL == PREVIOUS_LEVEL, PREVIOUS_LEVEL), "a node still has the previous release"
            self.restart(node, BINARY)
            assert [e for e in self.set_quotas() if e != 0] == [], "quotas are accepted"
        self.go_back()
        for node in self.leader_last():
            self.restart(node, BINARY)
        assert self.finalize() == (True, LEVEL)
        self.restart(self.leader_last()[-1], BINARY)


@pytest.mark.upgrade
@pytest.mark.timeout(7200)
def test_rolling_upgrade(folder, monkeypatch):
    previous = earlier_release(FIRST_RELEASE)
    monkeypatch.setenv("BROKER_KILLED_MARKER", str(folder / "killed"))
    cluster = Cluster(folder, Loopback(), CONTROLLER_ONLY)
    cluster.nodes[CONTROLLER_ONLY].roles = "controller"
    for node in cluster.nodes.values():
        node.binary = previous
    cluster.start()
    assert cluster.ready(), "the previous release runs"
    with Applications(cluster, ["confluent"], "upgrade"), Scene(cluster, "upgrade"):
        Upgrade(cluster, previous).run()
