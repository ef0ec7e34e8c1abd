"""A cluster for the procedures of docs/operating/recovery.md."""

import json
import shutil
import subprocess

from lib.clients.traffic import Traffic
from lib.clusters.cluster_under_test import Cluster, Loopback, Node
from lib.harness import BINARY, OWN_ENVIRONMENT, batch, eventually, poll_until

PATIENCE = 90  # seconds; several clusters share the machine
REFUSED = 3
SETTINGS = [
    "loops=1",
    "broker.session.timeout.ms=3000",
    "broker.heartbeat.interval.ms=300",
    "transaction.state.log.num.partitions=1",
]


class Site(Cluster):
    """A cluster, and the records that it has acknowledged."""

    def __init__(self, folder, brokers=3):
        super().__init__(folder, Loopback(), brokers, SETTINGS)
        self.written, self.all = {}, list(self.nodes.values())
        self.traffic = None

    def separate_roles(self, brokers=3):
        """The voters are only controllers, and further nodes are the brokers. Returns all nodes."""
        for node in self.nodes.values():
            node.roles = "controller"
        for number in range(len(self.nodes) + 1, len(self.nodes) + 1 + brokers):
            self.nodes[number] = self.extra(number, f"broker{number}", "broker")
        return list(self.nodes.values())

    def start_traffic(self, replicas=3):
        """From now on producers run through everything that the test does."""
        assert eventually(lambda: self.serving()[0].create(Traffic.TOPIC, 1, replicas) in (0, 36), PATIENCE, 0.1)
        self.traffic = Traffic(self)
        self.traffic.await_progress()

    def judge_traffic(self):
        traffic, self.traffic = self.traffic, None
        traffic.judge()

    def must(self, *arguments):
        """Runs a command that has to succeed, and returns all its output."""
        code, said, complaint = self.tool(*map(str, arguments))
        assert code == 0, f"{arguments}: {said}{complaint}"
        return said + complaint

    def extra(self, number, name, roles="broker,controller", settings=()):
        """A further process, on its own ports and directory."""
        node = Node(self, number, roles, settings)
        node.directory, node.log_path = self.folder / f"{name}-data", self.folder / f"{name}.log"
        self.all.append(node)
        return node

    def up(self, *nodes):
        """Starts those that do not run, and waits until all of them serve."""
        nodes = nodes or self.nodes.values()
        for node in nodes:
            if not node.runs:
                node.spawn()
        for node in nodes:
            if not poll_until(lambda: not node.runs or node.healthy(), PATIENCE, 0.1) or not node.runs:
                raise RuntimeError(f"node {node.number} does not serve: {reason(node)}\n{node.log()[-1500:]}")

    def down(self, *nodes):
        for node in nodes or self.nodes.values():
            if node.runs:
                node.terminate(PATIENCE)

    def serving(self):
        return [n for n in self.nodes.values() if n.runs and "broker" in n.roles and n.healthy()]

    def command(self, *arguments):
        return [BINARY, *arguments, "-b", ",".join(n.address for n in self.serving())]

    def voters_now(self):
        """(leader, voters), as soon as a node says."""

        def ask():
            answers = [n.tries(n.quorum) for n in self.serving()]
            return next(((a[1], sorted(a[2])) for a in answers if a and a[0] == 0), None)

        return eventually(ask, PATIENCE, 0.1)

    def roles(self):
        """The leader of the metadata log, then the other nodes."""
        leader = self.voters_now()[0]
        return sorted(self.nodes.values(), key=lambda n: n.number != leader)

    def at_leader(self, topic, action):
        """Repeats `action(connection)` at the leader of partition 0 until it gives something."""

        def attempt():
            for asked in self.serving():
                leader = self.nodes.get(asked.leaders(topic).get(0))
                try:
                    with leader.connect(10) as c:
                        if result := action(c):
                            return result
                except AttributeError, OSError, EOFError, RuntimeError:
                    pass
            return None

        return poll_until(attempt, PATIENCE, 0.1)

    def write(self, topic="t", count=20, replicas=3):
        if topic not in self.written:
            if not poll_until(
                lambda: any(n.tries(lambda: n.create(topic, 1, replicas)) in (0, 36) for n in self.serving()), PATIENCE, 0.1
            ):
                raise RuntimeError(f"{topic} is not created")
        known = self.written.setdefault(topic, [])
        values = [f"{topic}-{len(known) + i}".encode() for i in range(count)]
        if not self.at_leader(topic, lambda c: c.produce(topic, batch(values))[0] == 0):
            raise RuntimeError(f"{topic} takes no records")
        known += values

    def has_all(self, when):
        for topic, values in self.written.items():

            def complete(c):
                return set(values) <= {value for _, value in c.read_values(topic)}

            assert self.at_leader(topic, complete), f"{when}, {topic} has its {len(values)} acknowledged records"

    def in_sync(self, topic="t"):
        def full():
            views = [n.tries(lambda: n.metadata([topic])["topics"][topic][1]) for n in self.serving()]
            return all(view and len(view[0][4]) == len(view[0][3]) for view in views)

        return eventually(full, PATIENCE, 0.1)

    def replace(self, node):
        code, said, complaint = self.tool("cluster", "replace", str(node.number))
        assert code == 0 and "new directory" in said, f"cluster replace {node.number}: {said + complaint}"

    def survives_loss_of(self, node):
        """The other two voters form a majority."""
        self.in_sync()
        node.kill()
        self.write(f"without-{node.number}", replicas=2)
        self.has_all(f"without node {node.number}")

    def says(self, node, text):
        assert poll_until(lambda: text in reason(node), PATIENCE, 0.1), (
            f"/health of node {node.number} says '{text}': {reason(node)}"
        )

    def refuses(self, node, text, code=REFUSED):
        before = len(node.log())
        node.spawn()
        eventually(lambda: not node.runs or node.healthy(), PATIENCE, 0.1)
        said = node.log()[before:]
        assert node.process.poll() == code and text in said, (
            f"node {node.number} refuses to start: '{text}': exit code {node.process.poll()}: {said[-600:]}"
        )
        node.kill()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        if self.traffic:
            self.traffic.stop()
        for node in self.all:
            node.kill()


def reason(node):
    answer = node.tries(lambda: node.get("/health"))
    return json.loads(answer[1]).get("reason", "") if answer else ""


def internal(node):
    return f"{node.host}:{node.internal}"


def offline(*arguments):
    done = subprocess.run(
        [BINARY, *map(str, arguments)], env=OWN_ENVIRONMENT, capture_output=True, text=True, stdin=subprocess.DEVNULL
    )
    return done.returncode, done.stdout + done.stderr


def back_up(node, name="backup"):
    shutil.copytree(node.directory, node.folder / name)


def restore(node, name="backup"):
    node.lose_disk()
    shutil.copytree(node.folder / name, node.directory)


def back_up_stopped(site, *nodes):
    site.down(*nodes)
    for node in nodes:
        back_up(node)
    site.up(*nodes)


def restore_and_accept(*nodes):
    for node in nodes:
        restore(node)
        assert offline("disk", "accept-backup", node.directory, "--yes")[0] == 0
