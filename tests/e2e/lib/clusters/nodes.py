"""Nodes of a cluster on loopback, for tests that choose each node's settings themselves."""

from lib.clusters.cluster_under_test import Questions
from lib.harness import Broker


class Node(Questions, Broker):
    def __init__(self, folder, number, voters, settings=(), directory=None):
        port = voters[number]
        quorum = ",".join(f"{n}@127.0.0.1:{p}" for n, p in voters.items())
        super().__init__(
            folder,
            f"node{number}",
            directory,
            [
                f"node.id={number}",
                "process.roles=broker,controller",
                "controller.listener.names=CONTROLLER",
                f"controller.quorum.voters={quorum}",
                "offsets.topic.num.partitions=4",
                *settings,
            ],
        )
        self.number = number
        self.settings[0] += f",CONTROLLER://127.0.0.1:{port}"


class Split(Node):
    """A node that is only one of both."""

    def __init__(self, folder, number, role, voters, port):
        super().__init__(folder, number, {**voters, number: port})
        quorum = ",".join(f"{n}@127.0.0.1:{p}" for n, p in voters.items())
        self.settings = [s for s in self.settings if not s.startswith(("process.roles", "controller.quorum.voters"))]
        self.settings += [f"process.roles={role}", f"controller.quorum.voters={quorum}", "offsets.topic.replication.factor=2"]
        if role == "controller":
            self.settings[0] = f"listeners=CONTROLLER://127.0.0.1:{port}"


class Grown(Node):
    """A node that is told of others only in controller.quorum.bootstrap.servers, or of nobody."""

    def __init__(self, folder, number, port, bootstrap=None):
        super().__init__(folder, number, {number: port})
        self.settings = [s for s in self.settings if not s.startswith("controller.quorum.voters")]
        if bootstrap:
            self.settings += [f"controller.quorum.bootstrap.servers=127.0.0.1:{bootstrap}"]
