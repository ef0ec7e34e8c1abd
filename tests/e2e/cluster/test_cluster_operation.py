"""A cluster is operated with the tool while idempotent producers (acks=all) work: partitions are reassigned, moves cancelled,
leaders elected, a broker added, the load spread, brokers drained, decommissioned, and one replaced after its disk was lost.

- no producer is told of an error, and each acknowledged record is there once, in order, at the offset it was acknowledged with;
- the tool's exit codes say what has happened.
"""

import contextlib
import json
import random
import subprocess
import time

import pytest

from lib.clients.numbered_records import PARTITIONS, TOPIC, Writer, judge, read_all
from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.harness import OWN_ENVIRONMENT, Connection, assert_becomes, batch, eventually, poll_until

OK, FAILED, USAGE, UNREACHABLE, NOT_FOUND, REFUSED, DAMAGED, UNFINISHED = range(8)
SETTINGS = ["min.insync.replicas=2"]


class Operated(Cluster):
    def start(self):
        super().start()
        return all(poll_until(n.healthy, 30) for n in self.nodes.values())

    def placed(self, topic=TOPIC):
        return super().placed(topic)

    def settled(self):
        return all(
            found and all(len(isr) == len(replicas) for _, replicas, isr in found.values())
            for found in (self.placed(TOPIC), self.placed("others"))
        )


def decommission(cluster, number, seconds=60):
    """(exit code, what it said): the node is stopped when the tool asks for it."""
    tool = subprocess.Popen(
        cluster.command("cluster", "decommission", str(number), "--timeout", str(seconds)),
        env=OWN_ENVIRONMENT,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        stdin=subprocess.DEVNULL,
    )
    said = ""
    for line in tool.stderr:
        said += line
        if "stop it now" in line:
            cluster.nodes[number].stop()
    said += tool.stdout.read()
    code = tool.wait(seconds + 10)
    if code == 0:
        del cluster.nodes[number]
    return code, said


def load(cluster):
    """{broker: (replicas, preferred)}, of all topics."""
    out = {n["node"]: (n["replicas"], n["preferred"]) for n in cluster.status()["nodes"] if n["state"] == "alive"}
    return out


def is_even(cluster):
    loads = load(cluster)
    return all(max(one[i] for one in loads.values()) - min(one[i] for one in loads.values()) <= 1 for i in (0, 1))


def operate(cluster):
    # Status.
    found = cluster.status()
    assert [(n["node"], n["state"], n["roles"]) for n in found["nodes"]] == [
        (n, "alive", "broker,controller") for n in (1, 2, 3)
    ], "all nodes are alive"
    assert sorted(r["node"] for r in found["quorum"]["replicas"] if r["part"] != "observer") == [1, 2, 3], "all vote"
    assert (
        [found["partitions"][k] for k in ("under_replicated", "under_min_isr", "leaderless", "offline", "damaged_replicas")]
    ) == [0, 0, 0, 0, []], "nothing is amiss"
    code, said, _ = cluster.tool("cluster", "status")
    assert code == 0 and "metadata quorum" in said, f"and as text: {said}"

    # Too few brokers for a drain.
    code, _, why = cluster.tool("cluster", "drain", "3")
    assert code == REFUSED, "it is refused"
    assert "replicas" in why and "without broker 3" in why, "and why is said"
    assert cluster.tool("cluster", "drain", "77")[0] == NOT_FOUND, "a broker that is not there is not found"
    assert cluster.tool("cluster", "decommission", "77")[0] == NOT_FOUND, "so is one that is to be decommissioned"

    # Another order.
    code, _, why = cluster.tool("partition", "reassign", f"{TOPIC}:0=3,1,2", f"{TOPIC}:1=3,2,1", f"{TOPIC}:2=3,2,1")
    assert (code, why) == (OK, ""), "reassigned"
    assert [p[1] for p in cluster.placed().values()] == [[3, 1, 2], [3, 2, 1], [3, 2, 1]], "the replicas are in the new order"
    code, said, why = cluster.tool("partition", "elect", "--preferred", TOPIC, "--json")
    assert code == OK, "elected"
    assert [r["leader"] for r in json.loads(said)] == [3, 3, 3], "the preferred replicas lead"
    assert cluster.tool("partition", "elect", "--unclean", TOPIC, "--yes")[0] == OK, "an unclean election is not needed"
    assert cluster.tool("partition", "reassign", "nowhere:0=1")[0] == NOT_FOUND, "a topic that is not there"
    assert cluster.tool("partition", "reassign", f"{TOPIC}:0=1,2,9")[0] == REFUSED, "a broker that is not there"
    assert cluster.tool("partition", "reassign", f"{TOPIC}:0=1,1,2")[0] == USAGE, "a broker twice"

    # A broker is killed and comes back.
    cluster.nodes[3].kill()
    others = poll_until(lambda: all(p[0] in (1, 2) for p in cluster.placed().values() or [(0,)]), 10)
    assert others, f"others lead: {cluster.placed()}"
    code, _, why = cluster.tool("partition", "elect", f"{TOPIC}:0")
    assert code == REFUSED, "the preferred replica cannot be elected"
    assert_becomes(
        lambda: [n["state"] for n in cluster.status()["nodes"]], ["alive", "alive", "fenced"], "the status knows it is fenced"
    )
    assert eventually(lambda: cluster.status()["partitions"]["under_replicated"] >= PARTITIONS), "and what lacks a replica"
    cluster.nodes[3].start()
    assert eventually(cluster.settled, 30), "it is in sync again"
    assert cluster.tool("partition", "elect")[0] == OK, "now it can be elected"
    assert poll_until(lambda: all(p[0] == 3 for p in cluster.placed().values())), f"and leads: {cluster.placed()}"

    # A fourth broker.
    assert cluster.add(4), "it joins"
    assert_becomes(
        lambda: [(n["roles"], n["state"]) for n in cluster.status()["nodes"] if n["node"] == 4],
        [("broker", "alive")],
        "as a broker that follows the metadata log",
    )
    found = cluster.status()
    assert [r["node"] for r in found["quorum"]["replicas"] if r["part"] == "observer"] == [4], "and observes"
    before = cluster.placed()
    code, said, _ = cluster.tool("cluster", "rebalance", "--dry-run", "--json")
    plan = json.loads(said)
    assert code == OK and plan["copies"] > 0, f"a plan: {said}"
    assert cluster.placed() == before, "that has changed nothing"
    assert json.loads(cluster.tool("cluster", "rebalance", "--dry-run", "--json")[1]) == plan, "and is the same again"
    code, said, why = cluster.tool("cluster", "rebalance")
    assert code == OK, "rebalanced"
    assert poll_until(lambda: is_even(cluster)), f"replicas and preferred leaders differ by one at most: {load(cluster)}"
    leaders = lambda: cluster.status()["partitions"]["led_by_others_than_preferred"]  # noqa: E731
    assert poll_until(lambda: leaders() == 0, 10), f"which lead: {leaders()}"
    assert json.loads(cluster.tool("cluster", "rebalance", "--dry-run", "--json")[1])["moves"] == [], "nothing more to do"

    # A move is cancelled.
    partition, replicas = next((p, r) for p, (_, r, _) in cluster.placed().items() if 4 not in r)
    target = ",".join(map(str, [*replicas[:2], 4]))
    cluster.nodes[4].pause()
    code, _, why = cluster.tool("partition", "reassign", f"{TOPIC}:{partition}={target}", "--timeout", "2")
    assert code == UNFINISHED, "a move to a broker that hangs is not finished in time"
    assert "have started continue" in why, "which is said"
    moving = cluster.asked("partition", "list", "--reassigning")
    assert [(m["topic"], m["partition"], m["adding"], m["removing"]) for m in moving] == [
        (TOPIC, partition, [4], [replicas[2]])
    ], "it is under way"
    code, _, why = cluster.tool("partition", "reassign", "--cancel", f"{TOPIC}:{partition}")
    assert (code, why) == (OK, ""), "cancelled"
    assert cluster.asked("partition", "list", "--reassigning") == [], "nothing moves"
    assert_becomes(lambda: cluster.placed()[partition][1], replicas, "the replicas are where they were")
    assert cluster.tool("partition", "reassign", "--cancel", f"{TOPIC}:{partition}")[0] == REFUSED, (
        "what does not move cannot be cancelled"
    )
    cluster.nodes[4].resume()
    assert poll_until(cluster.settled, 30), f"all replicas are in sync again: {cluster.placed()}"

    # A throttled move.
    assert cluster.nodes[1].create("heavy", 1, 2) == 0, "a topic"
    data = b"x" * 100_000
    with Connection(cluster.nodes[cluster.placed("heavy")[0][0]].port) as c:
        for _ in range(50):
            error = c.produce("heavy", batch([data]))[0]
    assert error == 0, "with five megabytes"
    at = cluster.placed("heavy")[0][1]
    target = [n for n in cluster.nodes if n not in at]
    began = time.monotonic()
    code, _, why = cluster.tool("partition", "reassign", "heavy:0=" + ",".join(map(str, target)), "--throttle", "1000000")
    took = time.monotonic() - began
    assert (code, why) == (OK, ""), "moved"
    assert 3 < took < 20, f"at a megabyte a second: {took:.1f} s"
    left = [r for r in cluster.asked("config", "get", "--topic", "heavy") if "throttled" in r["key"]]
    left += [r for n in target for r in cluster.asked("config", "get", "--broker", str(n)) if "throttled" in r["key"]]
    assert left == [], "the throttle is lifted"
    began = time.monotonic()
    code, _, why = cluster.tool("partition", "reassign", "heavy:0=" + ",".join(map(str, at)))
    assert code == OK and time.monotonic() - began < took, f"without one it is faster: {why} {time.monotonic() - began:.1f} s"

    # A broker is drained.
    code, said, why = cluster.tool("cluster", "drain", "3", "--json")
    assert (code, why) == (OK, ""), "drained"
    assert json.loads(said)["partitions_moved"] > 0, f"partitions were moved: {said}"
    assert_becomes(lambda: load(cluster)[3], (0, 0), "nothing is there")
    assert json.loads(cluster.tool("cluster", "drain", "3", "--json")[1])["partitions_moved"] == 0, "again: nothing to do"
    assert cluster.tool("cluster", "undrain", "3")[0] == OK
    assert cluster.tool("cluster", "rebalance")[0] == OK, "the load is spread again"
    assert poll_until(lambda: is_even(cluster)), f"evenly: {load(cluster)}"

    # A broker is decommissioned.
    code, said = decommission(cluster, 4)
    assert code == OK, "decommissioned"
    assert_becomes(lambda: [n["node"] for n in cluster.status()["nodes"]], [1, 2, 3], "it is forgotten")
    assert poll_until(cluster.settled, 20), f"all replicas are in sync: {cluster.placed()}"

    # A voter has lost its disk.
    lost = next(n for n in (1, 2, 3) if n != cluster.status()["controller_id"])
    node = cluster.nodes[lost]
    votes = {r["node"]: r["directory"] for r in cluster.status()["quorum"]["replicas"]}
    assert json.loads(cluster.tool("cluster", "replace", str(lost), "--json")[1])["replaced"] is False, (
        "there is nothing to replace yet"
    )
    code, _, errors = cluster.tool("cluster", "replace", str(lost), "--timeout", "1")
    assert code == UNFINISHED and "a --timeout of more than 10 seconds" in errors, errors
    node.lose_disk()
    node.spawn()
    assert eventually(node.healthy, 30), "it serves with an empty directory"
    eventually(lambda: f"millrace cluster replace {lost}" in cluster.tool("cluster", "status")[1], 30)
    code, said, why = cluster.tool("cluster", "replace", str(lost), "--json", "--timeout", "30")
    assert (code, why) == (OK, ""), "replaced"
    now = {r["node"]: (r["part"], r["directory"]) for r in cluster.status()["quorum"]["replicas"]}
    assert now.get(lost, ("",))[0] in ("voter", "leader"), f"it votes: {now}"
    assert now[lost][1] != votes[lost], f"with another directory: {(now, votes)}"
    assert poll_until(cluster.settled, 40), f"its replicas are in sync again: {cluster.placed()}"
    other = cluster.nodes[next(n for n in (1, 2, 3) if n not in (lost, cluster.status()["controller_id"]))]
    other.kill()
    assert eventually(lambda: node.tries(lambda: node.create("with-two", 1, 2)) == 0, 10), "the quorum does without another voter"
    other.start()
    followers = lambda: [r["node"] for r in cluster.status()["quorum"]["replicas"] if r["part"] == "observer"]  # noqa: E731
    assert poll_until(lambda: followers() == [], 20), f"who was decommissioned follows no more: {followers()}"
    node.stop()
    node.start()
    assert eventually(lambda: len(cluster.placed()) == PARTITIONS and cluster.settled(), 30), "the vote survives a restart"

    # A voter's metadata are damaged.
    lost = next(n for n in (1, 2, 3) if n != cluster.status()["controller_id"])
    node = cluster.nodes[lost]
    votes = {r["node"]: r["directory"] for r in cluster.status()["quorum"]["replicas"]}
    node.kill()
    log = node.directory / "__cluster_metadata-0"
    state = bytearray((log / "quorum-state").read_bytes())
    state[len(state) // 2] ^= 4
    (log / "quorum-state").write_bytes(state)
    node.spawn()
    assert eventually(lambda: not node.runs, 15), "it does not start"
    assert f"rename {log}" in node.log() and f"cluster replace {lost}" in node.log(), "and says what to do"
    before = {p.name: p.stat().st_ino for p in node.directory.glob("*-[0-9]*/*.log") if log not in p.parents}
    log.rename(log.with_name("damaged"))
    node.spawn()
    assert eventually(node.healthy, 30), "without them it serves"
    after = {p.name: p.stat().st_ino for p in node.directory.glob("*-[0-9]*/*.log") if log not in p.parents}
    assert after == before, "with the records it has"
    code, said, why = cluster.tool("cluster", "replace", str(lost), "--json", "--timeout", "30")
    assert (code, why, json.loads(said or "{}").get("replaced")) == (OK, "", True), "it can be given its vote back"
    now = {r["node"]: (r["part"], r["directory"]) for r in cluster.status()["quorum"]["replicas"]}
    assert now.get(lost, ("",))[0] in ("voter", "leader"), f"it votes: {now}"
    assert now[lost][1] != votes[lost], f"not as who it was: {(now, votes)}"
    node.stop()
    node.start()
    assert eventually(lambda: len(cluster.placed()) == PARTITIONS and cluster.settled(), 30), "the vote survives a restart"


def retire_controller(cluster):
    # The node that leads the metadata log is decommissioned.
    assert cluster.add(5), "a fifth broker joins"
    code, said = decommission(cluster, cluster.status()["controller_id"])
    assert code == OK, "decommissioned"
    assert said.find(", no longer a voter") > 0, f"the others vote: {said}"
    # Who only follows has to find the new leader.
    following = lambda: {r["node"]: r["directory"] is not None for r in cluster.status()["quorum"]["replicas"]}.get(5)  # noqa: E731
    assert poll_until(following, 15), f"who follows has found the new leader: {cluster.status()['quorum']}"
    assert poll_until(lambda: {n["node"]: n["state"] for n in cluster.status()["nodes"]}.get(5) == "alive", 10) is True, (
        "and lives"
    )
    assert sum(r["part"] != "observer" for r in cluster.status()["quorum"]["replicas"]) == 2, "two voters are left"
    assert poll_until(cluster.settled, 20), f"all replicas are in sync: {cluster.placed()}"


def by_chance(cluster, operations, seed):
    """Operations under load; each must finish. The voters stay, at most two others come and go."""
    dice = random.Random(seed)
    spare, longest, done = len(cluster.founders) + 1, 0.0, {}
    for number in range(operations):
        extra = [n for n in cluster.nodes if n not in cluster.founders]
        choices = ["reassign", "reassign", "elect", "rebalance"]
        choices += ["add"] * 2 if len(extra) < 2 else []
        choices += ["decommission"] * 2 if extra else []
        choices += ["drain"] if extra else []
        what = dice.choice(choices)
        began = time.monotonic()
        if what == "add":
            good, why = cluster.add(spare), f"broker {spare}"
            spare += 1
        elif what == "decommission":
            code, why = decommission(cluster, dice.choice(extra))
            good = code == OK
        elif what == "drain":
            drained = str(dice.choice(list(cluster.nodes)))
            code, _, why = cluster.tool("cluster", "drain", drained, "--timeout", "60")
            good = code == OK and cluster.tool("cluster", "undrain", drained)[0] == OK
        elif what == "rebalance":
            code, _, why = cluster.tool("cluster", "rebalance", "--timeout", "60")
            good = code == OK
        elif what == "elect":
            code, _, why = cluster.tool("partition", "elect", "--timeout", "60")
            good = code == OK
        else:
            moves = []
            for p in dice.sample(range(PARTITIONS), dice.randrange(1, PARTITIONS + 1)):
                moves.append(f"{TOPIC}:{p}=" + ",".join(map(str, dice.sample(sorted(cluster.nodes), 3))))
            code, _, why = cluster.tool("partition", "reassign", *moves, "--timeout", "60")
            good = code == OK
        took = time.monotonic() - began
        longest = max(longest, took)
        done[what] = done.get(what, 0) + 1
        assert good, f"{number + 1}: {what} ({took:.1f} s): seed {seed}: {why}"
        time.sleep(dice.random())
    print(f"# {done}, the longest took {longest:.1f} s", flush=True)
    assert poll_until(cluster.settled, 30), f"all replicas are in sync: {cluster.placed()}"


@contextlib.contextmanager
def under_load(folder, brokers):
    """A cluster to which two producers write during the block. Afterwards all that was acknowledged must be there."""
    cluster = Operated(folder, Loopback(), brokers, SETTINGS)
    assert cluster.start(), "all nodes serve"
    assert cluster.nodes[1].create(TOPIC, PARTITIONS, 3) == 0, "a topic"
    assert cluster.nodes[1].create("others", 5, 2) == 0, "and another"
    assert eventually(cluster.settled, 20), "all replicas are in sync"
    writers = [Writer(f"w{i}", cluster.servers, 0.005) for i in range(2)]
    for w in writers:
        w.start()
    try:
        assert eventually(lambda: all(w.acknowledged for w in writers), 10), "records are acknowledged"
        yield cluster
    finally:
        for w in writers:
            w.ending.set()
    for w in writers:
        assert w.finish() == 0, f"{w.label}: records still on their way"
        assert w.failures[:3] == [], f"{w.label}: failures"
    found, ends, at = read_all(cluster.servers, "reader")
    assert at == ends, "a consumer reads everything"
    judge(writers, found)
    print(f"longest pause of a producer: {max(w.longest_gap for w in writers):.2f} s")


@pytest.mark.faults
def test_each_operation(folder):
    with under_load(folder, 3) as cluster:
        operate(cluster)
        retire_controller(cluster)


@pytest.mark.long_cluster
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("brokers", [3, 5])
def test_operations_by_chance(folder, brokers, seed):
    with under_load(folder, brokers) as cluster:
        by_chance(cluster, 30, seed)
