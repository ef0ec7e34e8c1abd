"""Three nodes on loopback are one cluster: started in any order, asked anywhere, one of them killed, stopped, started again."""

import json
import pathlib
import shutil
import signal
import subprocess
import time

import pytest

from lib.clusters.nodes import Grown, Node, Split
from lib.harness import BINARY, OWN_ENVIRONMENT, assert_becomes, batch, eventually, free_ports, poll_until


def flip(path):
    content = bytearray(path.read_bytes())
    content[len(content) // 3] ^= 4
    path.write_bytes(content)


def placed(node, topic):
    found = node.tries(lambda: node.metadata([topic])["topics"][topic])
    return found and found[0] == 0 and found[1]


@pytest.mark.alone
def test_three_combined_nodes(folder):
    ports = free_ports(3)
    voters = dict(zip((1, 2, 3), ports))
    nodes = {n: Node(folder, n, voters) for n in voters}
    one, two, three = nodes.values()
    # One of three waits.
    three.spawn()
    health = poll_until(lambda: three.tries(lambda: three.get("/health")))
    assert (health and health[0]) == 503, "a node that waits for the quorum is not healthy"
    assert poll_until(lambda: "quorum" in json.loads(three.get("/health")[1]).get("reason", "")), (
        f"and says what it waits for: {health}"
    )
    began = time.monotonic()
    assert three.stop() == 0, "SIGTERM ends it"
    assert time.monotonic() - began < 2, "at once"

    # Three start in any order.
    three.spawn()
    time.sleep(0.5)
    one.spawn()
    time.sleep(0.5)
    two.spawn()
    for n in nodes.values():
        assert poll_until(lambda n=n: n.tries(lambda: n.get("/health")[0]) == 200, 20), f"node {n.number} serves"
    for n in nodes.values():
        assert poll_until(lambda n=n: n.metadata()["brokers"] == {m.number: m.port for m in nodes.values()}), (
            f"node {n.number} knows all three: {n.metadata()}"
        )
    assert len({n.metadata()["cluster"] for n in nodes.values()}) == 1, "they are one cluster"
    for n in nodes.values():
        error, leader, members = n.quorum()
        assert (error, sorted(members)) == (0, [1, 2, 3]), f"node {n.number} describes the quorum"
        assert leader == n.metadata()["controller"], "and names the leader that Metadata names"

    # Topics are created anywhere and seen everywhere.
    for n in nodes.values():
        assert n.create(f"at-{n.number}") == 0, f"created at node {n.number}"
        # Whoever was asked knows it when it has answered.
        own = placed(n, f"at-{n.number}")
        assert own and all(p[0] == 0 and len(p[3]) == 3 for p in own), "and seen there at once"
    for n in nodes.values():
        for name in ("at-1", "at-2", "at-3"):
            seen = poll_until(lambda n=n, name=name: placed(n, name))
            assert seen and all(p[1] in (1, 2, 3) and sorted(p[3]) == [1, 2, 3] for p in seen), f"node {n.number} sees {name}"
    assert two.create("at-1") == 36, "a topic that is there is refused elsewhere"
    assert three.create("too-many", 1, 4) == 38, "more replicas than brokers are refused"

    # Every node finds the same coordinator.
    found = [poll_until(lambda n=n: (lambda c: c if c[0] == 0 else None)(n.coordinator("a-group")), 15) for n in nodes.values()]
    assert len(set(found)) == 1 and found[0], f"the same: {found}"

    # The leader of the metadata log is killed.
    leader = nodes[one.quorum()[1]]
    others = [n for n in nodes.values() if n is not leader]
    leader.kill()
    for n in others:
        done = poll_until(lambda n=n: n.tries(lambda: n.create(f"after-{n.number}", 1, 2)) in (0, 36), 10)
        assert done, f"node {n.number} creates topics again"
    for n in others:
        led = poll_until(lambda n=n: all(p[1] in {m.number for m in others} for p in placed(n, "at-1") or [(0, -1)]))
        assert led, f"node {n.number} knows new leaders: {placed(n, 'at-1')}"
        assert poll_until(lambda n=n: all(leader.number in p[5] for p in placed(n, "at-1"))), (
            f"and its replicas offline: {placed(n, 'at-1')}"
        )
    leader.start()
    for n in nodes.values():
        assert poll_until(lambda n=n: len(n.metadata()["brokers"]) == 3), f"node {n.number} has it back"

    # Writes that are refused are told of.
    def tool(*arguments):
        return subprocess.run(
            [BINARY, *arguments, "-b", f"127.0.0.1:{one.port}"],
            env=OWN_ENVIRONMENT,
            capture_output=True,
            text=True,
            timeout=60,
            stdin=subprocess.DEVNULL,
        ).stdout

    def health(n):
        return json.loads(n.get("/health")[1])

    with one.connect() as c:
        assert c.create_topic("strict", 1, 3, {"min.insync.replicas": "3"}) == 0, "a topic that needs all three"
        assert c.create_topic("pair", 3, 2) == 0, "one with two replicas"
    leads = {t: eventually(lambda t=t: placed(one, t)) for t in ("strict", "pair")}
    leader = nodes[leads["strict"][0][1]]
    assert_becomes(lambda: health(leader), {"status": "ok"}, "all is well")
    gone = nodes[next(n for n in (1, 2, 3) if n not in (leader.number, 1))] if leader is not one else three
    gone.kill()
    refusing = poll_until(lambda: health(leader) if "strict" in health(leader).get("reason", "") else None, 10)
    assert refusing and refusing["status"] == "refusing_writes", "the leader's /health names the topic"
    assert leader.get("/health")[0] == 200, "and is healthy"
    assert eventually(lambda: "topic strict: 1 of its partitions refuse acks=all, with 2 of 3 needed" in leader.log()), (
        "so does its log"
    )
    assert eventually(lambda: "refuses acks=all: 2 in sync, 3 needed" in tool("topic", "describe", "strict")), (
        "and topic describe"
    )
    # Other topics are refused, too, until the replicas of the last restart are back in sync.
    refused = "Writes with acks=all are refused: strict\n"
    assert poll_until(lambda: refused in tool("cluster", "status"), 15, 0.5), f"and cluster status: {tool('cluster', 'status')}"
    with leader.connect() as c:
        assert c.produce("strict", batch([b"x"]))[0] == 19, "acks=all is refused"
    for index, p in enumerate(
        poll_until(
            lambda: (lambda s: s if s and all(p[1] not in (-1, gone.number) for p in s) else None)(placed(one, "pair")), 10
        )
    ):
        with nodes[p[1]].connect() as c:
            assert_becomes(
                lambda: c.produce("pair", batch([b"x"]), index)[0], 0, f"with two replicas it is taken by one: {index}"
            )
    gone.start()
    assert poll_until(lambda: health(leader) == {"status": "ok"}, 20), f"it is over when the third is back: {health(leader)}"
    assert eventually(lambda: "topic strict accepts writes again" in leader.log()), "and the log says so"

    # A node takes its leave.
    leaving = nodes[next(n for n in (1, 2, 3) if n != one.quorum()[1])]
    rest = [n for n in nodes.values() if n is not leaving]
    assert leaving.stop() == 0, "SIGTERM ends it cleanly"
    for n in rest:
        found = n.metadata()
        # Clients are still told its address for a while.
        assert poll_until(lambda n=n: all(leaving.number in p[5] for t in ("at-1", "at-2", "at-3") for p in placed(n, t))), (
            f"node {n.number} has its replicas offline: {found['topics']}"
        )
        assert all(p[1] not in (-1, leaving.number) for t in ("at-1", "at-2", "at-3") for p in placed(n, t)), (
            f"and knows other leaders: {found['topics']}"
        )
    leaving.start()
    assert eventually(lambda: len(leaving.metadata()["brokers"]) == 3), "it comes back"

    # The leader of the metadata log takes its leave.
    leader = nodes[one.quorum()[1]]
    other = nodes[next(n for n in (1, 2, 3) if n != leader.number)]
    assert leader.stop() == 0, "SIGTERM ends it cleanly"
    left = time.monotonic()
    assert other.create("handed-over", 1, 2) == 0, "another leads at once"
    assert time.monotonic() - left < 1.5, "without an election timeout"
    leader.start()

    # A stranger is refused.
    stranger = Node(folder, 3, voters, ["cluster.id=AAAAAAAAAAAAAAAAAAAAAQ"], directory=folder / "stranger")
    three.stop()
    code, said = stranger.run_to_end(15)
    assert code == 3, "an empty directory with another cluster id"
    assert "cluster" in said, f"and why is said: {said[-500:]}"
    three.start()

    # All stop.
    for n in nodes.values():
        n.process.send_signal(signal.SIGTERM)
    for n in nodes.values():
        assert n.process.wait(20) == 0, f"node {n.number} stops"
    for n in nodes.values():
        n.spawn()
    assert all(poll_until(lambda n=n: n.tries(lambda: n.get("/health")[0]) == 200, 20) for n in nodes.values()), (
        "and all come again"
    )
    assert eventually(lambda: placed(two, "at-3")), "with what there was"


def test_a_controller_and_two_brokers(folder):
    ports = free_ports(3)
    voters = {1: ports[0]}
    controller = Split(folder, 1, "controller", voters, ports[0])
    brokers = [Split(folder, n, "broker", voters, ports[n - 1]) for n in (2, 3)]
    nodes = [controller, *brokers]
    # A controller and two brokers.
    for n in reversed(nodes):
        n.spawn()
    for n in nodes:
        assert poll_until(lambda n=n: n.tries(lambda: n.get("/health")[0]) == 200, 20), f"node {n.number} serves"
    for n in brokers:
        assert poll_until(lambda n=n: sorted(n.metadata()["brokers"]) == [2, 3]), f"broker {n.number} knows both: {n.metadata()}"
        assert n.quorum() == (0, 1, [1]), f"and describes the quorum at {n.number}"
        assert n.create(f"split-{n.number}", 2, 2) == 0, f"a topic is created at {n.number}"
    assert eventually(lambda: placed(brokers[0], "split-3")), "and seen at the other"
    brokers[0].kill()
    assert eventually(lambda: all(p[1] == 3 for p in placed(brokers[1], "split-2") or [(0, -1)]), 6), (
        "the other leads all within the session's end"
    )
    brokers[0].start()
    assert controller.stop() == 0, "the controller stops"
    controller.spawn()
    assert eventually(lambda: brokers[0].tries(lambda: brokers[0].create("again", 1, 2)) == 0, 15), "and comes back"
    for n in reversed(nodes):
        assert n.stop() == 0, f"node {n.number} stops"


def test_a_cluster_grown_from_one_node(folder):
    ports = free_ports(3)
    one = Grown(folder, 1, ports[0])
    two, three = (Grown(folder, n, ports[n - 1], ports[0]) for n in (2, 3))
    serves = lambda n: poll_until(lambda: n.tries(lambda: n.get("/health")[0]) == 200, 20)  # noqa: E731

    def replace(n, through):
        done = subprocess.run(
            [BINARY, "cluster", "replace", str(n), "--timeout", "30", "-b", f"127.0.0.1:{through.port}"],
            env=OWN_ENVIRONMENT,
            capture_output=True,
            text=True,
            timeout=60,
            stdin=subprocess.DEVNULL,
        )
        return done.returncode, done.stderr

    # A single node, whose word on its quorum rots.
    one.start()
    assert one.create("first", 1, 1) == 0, "it has a topic"
    assert one.stop() == 0, "it stops"
    flip(pathlib.Path(one.directory) / "__cluster_metadata-0" / "quorum-state")
    flip(pathlib.Path(one.directory) / "quorum-founding")
    one.spawn()
    assert serves(one), "it starts"
    assert eventually(lambda: placed(one, "first")), "with its topic"

    # Others come to it.
    for n in (two, three):
        n.spawn()
        assert serves(n), f"node {n.number} serves"
        assert replace(n.number, one) == (0, ""), f"node {n.number} gets a vote"
    assert poll_until(lambda: sorted(two.quorum()[2]) == [1, 2, 3]) is True, "three vote"
    assert two.create("second", 2, 3) == 0, "a topic on all"
    time.sleep(1)  # the first one writes down that it is not alone any more

    # The first one loses its metadata log.
    one.kill()
    shutil.rmtree(pathlib.Path(one.directory) / "__cluster_metadata-0")
    pathlib.Path(one.directory, "quorum-addresses").unlink(missing_ok=True)
    code, said = one.run_to_end(15)
    assert code not in (0, "still running"), "knowing nobody, it does not start"
    assert "controller.quorum.bootstrap.servers" in said, f"and says what it needs: {said[-500:]}"
    one.spawn(more=[f"controller.quorum.bootstrap.servers=127.0.0.1:{ports[1]}"])
    assert serves(one), "with a name it serves"
    assert replace(1, two) == (0, ""), "and gets its vote back"
    assert eventually(lambda: placed(one, "second")), "what it had is there"

    # The first one comes back empty, and founds a cluster of its own.
    one.kill()
    shutil.rmtree(one.directory)
    one.spawn()
    assert serves(one), "it serves"
    assert one.metadata()["cluster"] != two.metadata()["cluster"], "alone"
    assert poll_until(lambda: two.tries(lambda: two.create("third", 1, 2)) == 0, 10) is True, "the others go on"
    time.sleep(2)  # of messages of the other quorum
    assert not placed(one, "third"), "it does not know their topics"
    assert one.create("own", 1, 1) == 0, "it has its own"
    assert poll_until(lambda: placed(one, "own")) and not placed(two, "own"), "which they do not know"
    # The others stop sending to it when they have asked who it is. That can happen before their first Raft message arrives.
    assert "belongs to another cluster" in one.log() or "node 1 of another cluster" in two.log(), "and one side says so"

    # Again, and the settings give it the others' cluster id.
    one.kill()
    shutil.rmtree(one.directory)
    one.spawn(more=[f"cluster.id={two.metadata()['cluster']}"])
    assert serves(one), "it serves"
    assert poll_until(lambda: two.tries(lambda: two.create("fourth", 1, 2)) == 0, 10) is True, "the others go on"
    time.sleep(2)
    assert not placed(one, "fourth"), "it does not know their topics"


def test_a_quorum_shrunk_to_one_node(folder):
    ports = free_ports(2)
    one, two = Grown(folder, 1, ports[0]), Grown(folder, 2, ports[1], ports[0])
    serves = lambda n: poll_until(lambda: n.tries(lambda: n.get("/health")[0]) == 200, 20)  # noqa: E731

    def cluster(*arguments):
        return subprocess.Popen(
            [BINARY, "cluster", *arguments, "--timeout", "30", "-b", f"127.0.0.1:{one.port}"],
            env=OWN_ENVIRONMENT,
            stdout=subprocess.DEVNULL,
            stdin=subprocess.DEVNULL,
        )

    # Of two voters one is left, and its word on the quorum rots.
    one.spawn()
    two.spawn()
    assert serves(one) and serves(two), "both serve"
    assert cluster("replace", "2").wait(60) == 0, "the second gets a vote"
    time.sleep(1.5)  # it is written down within a second
    leaving = cluster("decommission", "2")
    assert poll_until(lambda: one.quorum()[2] == [1], 20), f"and gives it back: {one.quorum()}"
    assert two.stop() == 0, "it stops"
    assert leaving.wait(60) == 0, "and has left"
    time.sleep(1.5)
    one.kill()
    flip(pathlib.Path(one.directory) / "__cluster_metadata-0" / "quorum-state")
    one.spawn()
    assert serves(one), "it starts"
    assert poll_until(lambda: one.tries(lambda: one.create("again", 1, 1)) == 0, 15) is True, "and leads"
