"""What lets a cluster run without an operator: /ready, stops that wait, voters that rejoin, scaling and balancing."""

import contextlib
import json
import os
import signal
import subprocess
import time

import pytest

from lib.clusters.cluster_under_test import Node
from lib.exit_codes import OK, REFUSED, UNFINISHED
from lib.harness import Broker, batch, eventually, free_ports
from lib.services import Http

WAITS = "controlled.shutdown.wait.ms=600000"
REJOINS = "controller.quorum.auto.join.enable=true"
NOT_LEADER_OR_FOLLOWER = 6


def page(node, path):
    code, text = node.tries(lambda: node.get(path)) or (0, "")
    return f"{code} {text}"


def await_page(node, path, text):
    eventually(lambda: text in page(node, path), 30)


def await_ready(*nodes):
    for node in nodes:
        await_page(node, "/ready", '200 {"status":"ready"')


def run(cluster, line, code=OK, says=""):
    done = cluster.tool(*line.split())
    assert done[0] == code and says in done[1] + done[2], done
    return done[1]


def kill_all(cluster):
    """At the end of a test, so that the remaining nodes do not wait for the stopped ones."""
    for node in cluster.nodes.values():
        node.kill()


def write(cluster, topic, value, partition=0):
    subprocess.run(cluster.command("produce", topic, "-p", str(partition)), input=value, check=True, timeout=60)


@pytest.mark.settings(WAITS, "replica.lag.time.max.ms=600000")
def test_a_broker_that_catches_up_is_not_ready_and_delays_a_stop(cluster):
    first, second, third = cluster.nodes.values()
    assert cluster.create("t", 1, config={"follower.replication.throttled.replicas": "*"}) is None
    await_ready(first, second, third)
    run(cluster, "config set --broker-default follower.replication.throttled.rate=100000")
    assert third.stop() == 0
    write(cluster, "t", b"\n".join(os.urandom(50_000).hex().encode() for _ in range(100)))
    await_page(third.spawn(), "/ready", '503 {"status":"catching_up","reason":"this broker is not yet in the ISR of t-0"')
    second.process.terminate()
    await_page(second, "/health", "t-0 would have only 1 of the 2 in-sync replicas")
    write(cluster, "t", b"the write does not wait for the broker that catches up")
    assert second.runs and page(second, "/ready").startswith("503")
    run(cluster, "config unset --topic t follower.replication.throttled.replicas")
    assert second.process.wait(30) == 0
    await_ready(third)
    third.kill()
    await_page(first, "/health", "no_controller")
    assert page(first, "/ready").startswith("200"), "the faults of other nodes do not count"
    kill_all(cluster)


@pytest.mark.settings(WAITS)
@pytest.mark.parametrize("with_controller", [True, False])
@pytest.mark.faults
def test_of_two_nodes_only_one_stops_at_a_time(cluster, with_controller):
    controller = cluster.status()["controller_id"]
    pair = sorted(cluster.nodes.values(), key=lambda node: (node.number == controller) != with_controller)[:2]
    for node in pair:
        node.process.terminate()
    eventually(lambda: not all(node.runs for node in pair), 30)
    stopped, waiting = sorted(pair, key=lambda node: node.runs)
    time.sleep(3)  # longer than the first one's permission lasts
    await_page(waiting, "/health", "only 1 of its 3 voters")
    stopped.spawn()
    assert waiting.process.wait(30) == 0
    kill_all(cluster)


@pytest.mark.settings(WAITS)
@pytest.mark.faults
def test_a_stalled_node_does_not_count_as_shut_down(cluster):
    controller = cluster.status()["controller_id"]
    stalled, *others = sorted(cluster.nodes.values(), key=lambda node: node.number == controller)
    stalled.pause()
    for node in others:
        node.process.terminate()
    time.sleep(4)
    assert all(node.runs for node in others)
    kill_all(cluster)


@pytest.mark.settings(WAITS)
def test_the_whole_cluster_stops_without_waiting(cluster):
    assert cluster.create("t") is None
    for node in cluster.nodes.values():
        node.process.terminate()
    assert [(node.process.wait(30), "although" in node.log()) for node in cluster.nodes.values()] == [(0, False)] * 3


@pytest.mark.parametrize("settings", [[WAITS], ["controlled.shutdown.wait.ms=6000"]], ids=["sigint", "timeout"])
@pytest.mark.faults
def test_the_wait_ends(cluster, settings):
    node = cluster.nodes[1]
    cluster.nodes[3].kill()
    node.process.terminate()
    await_page(node, "/health", "waiting to stop")
    if WAITS in settings:
        node.process.send_signal(signal.SIGINT)
    assert (node.process.wait(30), "although" in node.log()) == (0, WAITS not in settings)
    kill_all(cluster)


def test_a_voter_that_lost_its_disk_is_reported(cluster):
    node = cluster.nodes[2]
    node.lose_disk()
    await_page(node.spawn(), "/health", "cluster replace 2")
    assert page(node, "/ready").startswith("503")
    run(cluster, "cluster replace 2")
    await_ready(node)


@pytest.mark.settings(REJOINS)
def test_voters_that_lost_their_disks_vote_again(cluster):
    assert cluster.create("t", 1) is None
    for number, node in cluster.nodes.items():
        write(cluster, "t", str(number).encode())
        node.lose_disk()
        await_ready(node.spawn())
    assert run(cluster, "consume t -e").split() == ["1", "2", "3"]
    run(cluster, "cluster remove-voter 3")
    eventually(lambda: [r["part"] for r in cluster.status()["quorum"]["replicas"] if r["node"] == 3] == ["observer"], 30)
    time.sleep(2)
    assert cluster.nodes[1].quorum()[2] == [1, 2], "a node does not undo the operator's command"


@pytest.mark.settings(REJOINS)
@pytest.mark.faults
def test_a_process_at_another_address_gets_no_vote(cluster):
    real = cluster.nodes[3]
    real.kill()
    with Node(cluster, 3) as twin:
        twin.directory = twin.folder / "other"
        await_page(twin.spawn(), "/ready", "cluster replace 3")


@pytest.mark.faults
def test_scale_leaves_no_dead_voter(cluster):
    node = cluster.nodes[3]
    run(cluster, "cluster remove-voter 3")
    with subprocess.Popen(
        cluster.command("cluster", "scale", "2", "--timeout", "60"), stderr=subprocess.PIPE, text=True
    ) as scaling:
        assert any("stop it now" in line for line in scaling.stderr)
        run(cluster, "cluster replace 3")
        assert node.stop() == 0 and scaling.wait() == 0
    assert cluster.nodes[1].quorum()[2] == [1, 2]
    assert "does not know this registration" not in node.log(), "the command has not taken a running broker for stopped"


@pytest.mark.faults
def test_a_service_does_not_lose_a_replica_to_a_broker_that_is_down(cluster, folder):
    cluster.nodes[3].kill()
    eventually(lambda: all(len(cluster.nodes[n].metadata()["brokers"]) == 2 for n in (1, 2)), 30, 0.2)
    registry = Http(f"http://127.0.0.1:{free_ports(1)[0]}")
    with Broker(folder, "registry") as process:
        process.command, process.settings = "registry", [f"listeners={registry.url}", f"bootstrap.servers={cluster.servers}"]
        process.spawn()
        eventually(lambda: registry.serves("registry"), 30)
        assert registry.post("/subjects/s/versions", {"schema": '"int"'})[0] == 200
    assert sorted(cluster.placed("_schemas")[0][1]) == [1, 2, 3]


def replicas(cluster):
    return {node["node"]: node["replicas"] for node in cluster.status()["nodes"]}


@pytest.mark.faults
def test_a_repeated_scale_removes_the_throttle_of_an_interrupted_one(cluster):
    """This is what remains if the moves have ended after the interruption."""
    assert cluster.create("t", 3, config={"follower.replication.throttled.replicas": "0:1"}) is None
    run(cluster, "config set --broker 1 follower.replication.throttled.rate=500000")
    run(cluster, "cluster scale 3 --throttle 500000")
    assert "throttled" not in run(cluster, "config get --topic t") + run(cluster, "config get --broker 1")


def test_scale(cluster):
    run(cluster, "topic create single --partitions 15 --replication-factor 1")
    for partition in range(15):
        write(cluster, "single", str(partition).encode(), partition)
    run(cluster, "cluster scale 5 --timeout 2", UNFINISHED, "only 3 of 5 brokers")
    assert cluster.add(4) and cluster.add(5)
    run(cluster, "cluster scale 5")
    even = dict.fromkeys(range(1, 6), 3)
    assert json.loads(run(cluster, "cluster scale 3 --dry-run --json"))["copies"] == 6
    run(cluster, "cluster scale 2", REFUSED, "node 3 is a voter")
    run(cluster, "cluster scale 4 --first-id 2", REFUSED, "node 1 is a voter")
    run(cluster, "topic create wide --replication-factor 4")
    run(cluster, "cluster scale 3", REFUSED, "wide-0 has 4 replicas")
    run(cluster, "topic delete wide --yes")
    assert cluster.nodes[5].stop() == 0
    run(cluster, "cluster scale 3", REFUSED, "broker 5 may have its only copy")
    await_ready(cluster.nodes[5].spawn())
    assert (replicas(cluster), cluster.status()["drained_brokers"]) == (even, [])

    run(cluster, "cluster scale 3 --drain-only", says="can be stopped: 4,5")
    run(cluster, "cluster scale 5")
    assert replicas(cluster) == even, "the operator has changed the plan halfway"
    run(cluster, "cluster scale 3 --timeout 2", UNFINISHED)
    run(cluster, "cluster scale 3 --drain-only")
    assert (cluster.remove(4), cluster.remove(5)) == (0, 0)
    run(cluster, "cluster scale 3")
    assert replicas(cluster) == {1: 5, 2: 5, 3: 5}
    assert sorted(map(int, run(cluster, "consume single -e").split())) == list(range(15))


@contextlib.contextmanager
def balancer(cluster, options=""):
    """The machine's disk may be nearly full, so its use must not count."""
    with subprocess.Popen(cluster.command(*f"cluster balance --interval 0.2 --disk-limit 110 {options}".split())) as process:
        try:
            yield
        finally:
            process.kill()


@pytest.mark.faults
def test_the_balancer(cluster):
    def await_report(text):
        eventually(lambda: text in run(cluster, "cluster status"), 60, 0.2)

    run(cluster, "topic create t --partitions 7")
    values = [os.urandom(5_000).hex() for _ in range(7)]
    for partition, value in enumerate(values):
        write(cluster, "t", value.encode(), partition)
    with balancer(cluster, "--throttle 1000"):
        await_report("nothing needs to be moved")
        assert cluster.nodes[3].stop() == 0 and cluster.add(4)
        await_report("paused, because broker 3 is down")
        time.sleep(1)
        assert replicas(cluster)[4] == 0
        cluster.nodes[3].spawn()
        await_report("has more replicas than others")
        eventually(lambda: cluster.status()["partitions"]["being_moved"] > 0, 30)
    cluster.nodes[4].kill()
    with balancer(cluster, "--lost-after 2"):
        await_report("nothing needs to be moved")
        assert replicas(cluster) == {1: 8, 2: 8, 3: 8, 4: 0}, "the next balancer has cancelled the moves to the lost broker"
        assert "throttled" not in run(cluster, "config get --topic t")
        cluster.nodes[4].spawn()
        eventually(lambda: replicas(cluster) == dict.fromkeys(cluster.nodes, 6), 60, 0.2)
        await_report("nothing needs to be moved")
        run(cluster, "topic create single --partitions 4 --replication-factor 1")
        cluster.nodes[2].kill()
        await_report("broker 2 is lost, but")
        assert replicas(cluster)[2] == 1 and cluster.wait_full("t")
    assert sorted(run(cluster, "consume t -e").split()) == sorted(values)


@pytest.mark.faults
def test_a_move_that_cannot_end_does_not_stop_the_repair(cluster):
    run(cluster, "topic create _millrace-balancer --replication-factor 1")
    assert cluster.add(4) and cluster.create("t", 2, replicas=2) is None
    run(cluster, "partition reassign t:0,1=1,4")
    write(cluster, "t", b"kept")
    cluster.nodes[4].kill()
    eventually(lambda: cluster.placed("t")[0][2] == [1], 30)
    run(cluster, "partition reassign t:0=2,4 --timeout 2", UNFINISHED)
    with balancer(cluster, "--lost-after 1"):
        eventually(lambda: replicas(cluster)[4] == 0 and cluster.full("t"), 60, 0.2)
        eventually(lambda: len(cluster.placed("_millrace-balancer")[0][2]) == 3, 60, 0.2)
    assert run(cluster, "consume t -e") == "kept\n"


@pytest.mark.faults
def test_a_connection_to_the_wrong_broker_is_closed(cluster):
    assert cluster.create("t") is None and cluster.wait_full("t")
    (own,), (other,) = cluster.led_by(1, "t"), cluster.led_by(2, "t")
    node = cluster.nodes[1]
    with node.connect() as mixed, node.connect() as producer, node.connect() as consumer:

        def are_closed():
            assert [mixed.produce("t", batch([b"x"]), p)[0] for p in (own, other)] == [0, NOT_LEADER_OR_FOLLOWER]
            produced = node.tries(lambda: producer.produce("t", batch([b"x"]), other))
            # From version 11 on, a follower would answer the fetch itself.
            return node.tries(lambda: consumer.fetch("t", 0, other, version=10)) is None and produced is None

        assert not are_closed() and not are_closed()
        eventually(are_closed, 30, 0.2)
        assert are_closed()
