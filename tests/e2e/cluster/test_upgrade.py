#!/usr/bin/env python3
"""A rolling upgrade under load, the way back, the upgrade again, and its finalization (docs/upgrades.md).

Three brokers and a node that is only a controller begin with the previous release. Idempotent producers, readers and a consumer
group work all the time; `millrace verify history` judges what they saw. After each restart every broker is asked for a change.
If both releases have the same format level, there is nothing to finalize, and the way back stays open.

usage: build/zoo/venv/bin/python tests/e2e/cluster/test_upgrade.py [--revision COMMIT | --previous PROGRAM]
Without --previous, the revision is built in build/previous, which takes some minutes once. The default is the last revision with
the previous format.
"""

import argparse
import os
import shutil
import subprocess
import tempfile
import time

import users
from cluster_under_test import Cluster, network
from formats import FEATURE
from harness import BINARY, ROOT, Checks, eventually
from messages import found
from recorded_clients import Scene
from rolling import Applications

PREVIOUS = "fc52d450c982df44a0def182087dc04147e1c7c2"  # the last revision whose highest level is 0
LEVEL = 1  # the highest level of this revision
CONTROLLER_ONLY = 4
CALM_SECONDS = 3  # of load on each mixture of releases


def build(revision):
    source = ROOT / "build/previous" / revision
    source.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x"], input=subprocess.check_output(["git", "archive", revision], cwd=ROOT), cwd=source, check=True)
    subprocess.run(["cmake", "--preset", "release"], cwd=source, check=True)
    subprocess.run(["cmake", "--build", "build/release", "--target", "millrace"], cwd=source, check=True)
    return source / "build/release/millrace"


class Upgrade:
    def __init__(self, checks, cluster, previous):
        self.checks, self.cluster, self.previous = checks, cluster, previous
        self.brokers = [cluster.nodes[n] for n in (1, 2, 3)]

    def restart(self, node, binary):
        what = f"node {node.number} with the {'new' if binary == BINARY else 'previous'} release"
        code = node.terminate(40) if node.runs else 0
        node.binary = binary
        node.spawn()

        def in_sync():
            topics = self.brokers[0].metadata()["topics"].values()
            return all(len(replicas) == len(isr) for _, partitions in topics for _, _, _, replicas, isr, _ in partitions)
        self.checks.that(f"{what}: all replicas are in sync", code == 0 and eventually(lambda: node.healthy() and in_sync(), 60, 0.2), node.log()[-800:])
        self.checks.equal(f"{what}: each broker creates a topic", [b.create(self.cluster.next_topic("made"), 1) for b in self.brokers], [0] * 3)
        if node in self.brokers:
            time.sleep(CALM_SECONDS)

    def set_quotas(self):
        return found([users.set_quota(b.connect(30), {"user": "ann"}, 1000) for b in self.brokers if b.binary == BINARY], "ErrorCode")

    def cannot_finalize(self, what, words):
        code, _, why = self.cluster.tool("cluster", "finalize")
        self.checks.that(f"no finalization with {what}", code != 0 and words in why, why)

    def leader_last(self):
        """The leader of the metadata log is restarted last, so that each release leads nodes of the other."""
        leader = self.brokers[0].quorum()[1]
        return sorted(self.cluster.nodes.values(), key=lambda n: n.number == leader)

    def go_back(self):
        for node in self.leader_last():
            if node.number == 2:
                (self.cluster.folder / "killed").touch()  # librdkafka may now report ALL_BROKERS_DOWN: see docs/upgrades.md
                node.kill()  # the previous release must also recover the files of the new one
            self.restart(node, self.previous)
            (self.cluster.folder / "killed").unlink(missing_ok=True)

    def level(self):
        return next((f["level"] for f in self.cluster.asked("cluster", "features") if f["feature"] == FEATURE), 0)

    def run(self):
        print(f"# the previous release has {FEATURE} {self.level()}, this one {LEVEL}", flush=True)
        self.within_a_level() if self.level() == LEVEL else self.to_the_next_level()

    def within_a_level(self):
        for node in self.leader_last():
            self.restart(node, BINARY)
            self.checks.equal("quotas are accepted", [e for e in self.set_quotas() if e != 0], [])
        self.checks.equal("finalizing changes nothing", (self.cluster.tool("cluster", "finalize")[0], self.level()), (0, LEVEL))
        self.go_back()
        for node in self.leader_last():
            self.restart(node, BINARY)

    def to_the_next_level(self):
        checks, cluster, controller = self.checks, self.cluster, self.cluster.nodes[CONTROLLER_ONLY]
        for node in self.leader_last():
            self.cannot_finalize("an old node", "support")
            self.restart(node, BINARY)
            checks.equal("quotas are refused", [e for e in self.set_quotas() if e != users.UNSUPPORTED_VERSION], [])
        self.go_back()
        for node, older in zip(self.brokers, ("2,3", "3", None)):
            self.restart(node, BINARY)
            checks.equal("cluster features names the older brokers", [f["older_brokers"] for f in cluster.asked("cluster", "features")
                                                                      if f["feature"] == FEATURE], [older])
        controller.terminate(40)
        self.cannot_finalize("a controller that is down", f"Node {CONTROLLER_ONLY} does not answer")
        self.restart(controller, self.previous)
        self.cannot_finalize("an old controller", f"Node {CONTROLLER_ONLY} does not support")
        self.restart(controller, BINARY)
        checks.equal("finalized", cluster.tool("cluster", "finalize")[0::2], (0, ""))
        late = self.brokers[0]
        late.terminate(40)
        late.binary = self.previous
        code, said = late.run_to_end(30)
        checks.that("the previous release is now refused", code not in (0, "still running") and FEATURE in said, (code, said))
        self.restart(late, BINARY)
        checks.equal("quotas are accepted", self.set_quotas(), [0] * 3)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--previous", metavar="PROGRAM")
    parser.add_argument("--revision", default=PREVIOUS, metavar="COMMIT")
    arguments = parser.parse_args()
    previous = arguments.previous or build(arguments.revision)
    checks = Checks()
    cluster = Cluster(tempfile.mkdtemp(prefix="upgrade-"), network(), CONTROLLER_ONLY)
    os.environ["BROKER_KILLED_MARKER"] = str(cluster.folder / "killed")
    cluster.nodes[CONTROLLER_ONLY].roles = "controller"
    for node in cluster.nodes.values():
        node.binary = previous
    try:
        cluster.start()
        checks.that("the previous release runs", cluster.ready())
        with Applications(cluster, checks, ["confluent"], "upgrade"), Scene(cluster, checks, "upgrade"), checks.group("upgrade"):
            Upgrade(checks, cluster, previous).run()
    finally:
        cluster.stop()
    if checks.failed:
        print(f"# logs and histories are in {cluster.folder}")
    else:
        shutil.rmtree(cluster.folder)
    checks.finish()


if __name__ == "__main__":
    main()
