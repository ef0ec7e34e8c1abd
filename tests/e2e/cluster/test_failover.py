"""Brokers that survive, measured: leaders killed, paused, cut off, stopped and replaced while idempotent producers (acks=all)
and consumers work. What clients saw goes into one history for each scenario, judged by `millrace verify history`.

  kills       SIGKILL of a leader every few seconds, whatever the ISRs are
  gaps        SIGKILL of a leader with full ISRs: how long producers wait
  controller  SIGKILL of the leader of the metadata log: others go on, topics can be created again
  pause       SIGSTOP of a leader and SIGCONT later: its late acknowledgements count for nothing
  cut         a leader cut off, both ways and one way: what it takes alone, it does not acknowledge
  term        SIGTERM of a leader: leadership is handed over
  rolling     all brokers restarted one after the other: no client sees an error
  replace     a broker whose disk is lost is replaced by one with an empty disk

Each broker gets a network namespace of its own where that is allowed (root, unshare, ip), else ports on loopback; `cut` needs
namespaces and is skipped, loudly, without. Correctness fails the run; speed is printed, and judged only in the group `speed`.
"""

import dataclasses
import random
import threading
import time

import pytest
from confluent_kafka import KafkaError

from lib.clients.recorded_clients import Lonely, Scene, figures, load
from lib.clusters.cluster_under_test import Namespaces
from lib.harness import eventually, poll_until

# If the silent broker also led the metadata log: an election (up to 2 s), the broker's session (3 s), which the new controller
# counts from its own start, and librdkafka's retry.backoff.max.ms (1 s).
SILENT_LEADER_GAP_SECONDS_MAX = 2 + 3 + 1


@dataclasses.dataclass
class Size:
    kills: int = 20
    rounds: int = 3
    pause: float = 15  # seconds, as the next two
    cut: float = 10
    calm: float = 12  # after all are in sync again; librdkafka's default reconnect.backoff.max.ms is 10 s
    speed: bool = False


every_size = pytest.mark.parametrize(
    "size",
    [
        pytest.param(Size(kills=2, rounds=1, pause=6, cut=4, calm=2), id="short", marks=pytest.mark.faults),
        pytest.param(Size(), id="long", marks=pytest.mark.long_cluster),
        pytest.param(Size(speed=True), id="timed", marks=[pytest.mark.speed, pytest.mark.alone]),
    ],
)
pytestmark = [pytest.mark.timeout(900), pytest.mark.usefixtures("seed")]


@pytest.fixture
def network(separate_hosts):
    return separate_hosts


@pytest.mark.long_cluster
def test_kills(cluster):
    with Scene(cluster, "kills", pause=0.006) as s:
        until, kills = time.monotonic() + 300, 0
        while time.monotonic() < until:
            began = time.monotonic()
            leader = cluster.leader(s.topic, random.randrange(s.partitions))
            if leader not in cluster.nodes or not cluster.nodes[leader].runs:
                time.sleep(0.1)
                continue
            cluster.nodes[leader].kill()
            kills += 1
            time.sleep(random.uniform(0.3, 2.5))
            cluster.nodes[leader].spawn()
            time.sleep(max(0.0, 5 - (time.monotonic() - began)))
        assert kills > 0, "kills: leaders were killed"
        print(f"# kills: {kills} kills", flush=True)
        s.settle("after the last kill")


@every_size
def test_gaps(cluster, size):
    with Scene(cluster, "gaps", pause=0.005) as s:
        plain, both = [], []
        for i in range(size.kills):
            s.settle(f"kill {i}")
            time.sleep(size.calm)
            controller = cluster.controller()
            leaders = {p: found.leader for p, found in cluster.partitions(s.topic).items()}
            victim = leaders[i % s.partitions] if i % 4 else controller
            led = [p for p, leader in leaders.items() if leader == victim]
            at, wall = time.monotonic(), time.time()
            cluster.nodes[victim].kill()
            time.sleep(2.5)
            eventually(lambda: all(any(t > at + 0.05 for t in w.answered[p][-1:]) for w in s.writers for p in led), 15, 0.05)
            gap = s.gap(led, at) if led else s.gap(range(s.partitions), at)
            (both if victim == controller else plain).append(gap)
            when = time.strftime("%H:%M:%S", time.localtime(wall)) + f".{int(wall * 1000) % 1000:03}"
            print(
                f"# gaps: {when} broker {victim}{' (leads the metadata)' if victim == controller else ''} killed, "
                f"partitions {led}: {gap:.3f} s; {load()}",
                flush=True,
            )
            cluster.nodes[victim].spawn()
        s.settle("after the last kill")
        figures("gap after SIGKILL", plain, 0.7, 1.0, size.speed)
        figures("gap after SIGKILL of the metadata's leader", both, 0.7, 1.0, size.speed)
        figures("gap after SIGKILL, all", plain + both, 0.7, 1.0, size.speed)


@every_size
def test_controller(cluster, size):
    with Scene(cluster, "controller", pause=0.005) as s:
        others, created, by_admin = [], [], []
        for i in range(size.rounds):
            s.settle(f"round {i}")
            time.sleep(1)
            victim = cluster.controller()
            led = s.led_by(victim)
            at = time.monotonic()
            cluster.nodes[victim].kill()
            living = next(n for n in cluster.nodes.values() if n.runs)
            name = f"made-{i}-{time.time_ns()}"
            made = poll_until(
                lambda: living.tries(lambda: living.create(name, 1)) in (0, 36), 20, 0.01
            )  # 36: it is there already
            created.append(time.monotonic() - at)
            assert made, f"controller: topics can be created again, round {i}"
            # After it has lost its only connection, librdkafka's AdminClient sometimes asks no broker for metadata, and keeps
            # to the dead controller. So the application does that after a timeout (docs/operating/troubleshooting.md).
            error = "not tried"
            while error is not None and time.monotonic() < at + 20:
                error = cluster.create(name + "-admin", 1, 5)
                if error is not None and error.args[0].code() == KafkaError._TIMED_OUT:
                    cluster.metadata()
                if error is not None and error.args[0].code() == KafkaError.TOPIC_ALREADY_EXISTS:
                    error = None
            took = time.monotonic() - at
            assert error is None, f"controller: librdkafka can create topics again, round {i}"
            by_admin.append(took)
            time.sleep(max(0.0, 3 - took))
            others.append(s.gap([p for p in range(s.partitions) if p not in led], at, 3))
            cluster.nodes[victim].spawn()
        s.settle("at the end")
        figures("metadata writes after the death of the metadata's leader", created, None, 3.0, size.speed)
        figures("the same through librdkafka's AdminClient, which waits by itself", by_admin)
        figures("gap of partitions that others lead", others, None, 1.0, size.speed)


@every_size
def test_pause(cluster, size):
    # By default librdkafka waits a minute for a broker that hangs. docs/operating/cluster.md advises this setting.
    settings = {"socket.timeout.ms": 2000} if size.speed else None
    with Scene(cluster, "pause", pause=0.005, settings=settings) as s:
        gaps, answers = [], []
        for i in range(size.rounds):
            s.settle(f"round {i}")
            leader = cluster.leader(s.topic)
            node = cluster.nodes[leader]
            led = s.led_by(leader)
            lonely = Lonely(s.history, node, s.topic, led[0])
            at = time.monotonic()
            node.pause()
            # These wait in its sockets: it finds them before it can know that it leads no more.
            threads = [threading.Thread(target=lonely.send, args=(size.pause + 12,)) for _ in range(8)]
            for t in threads:
                t.start()
            one = next(n for n in cluster.nodes.values() if n.runs and n.number != leader)
            # If it led the metadata, too, there is an election before its session begins to count.
            moved = poll_until(lambda: one.leaders(s.topic).get(led[0], -1) not in (-1, leader), size.pause + 5, 0.1)
            assert moved, "pause: another leads"
            time.sleep(max(0.0, at + size.pause - time.monotonic()))
            node.resume()
            resumed = time.monotonic()
            # It knows by its own clock that its session is over: nothing more is taken in, whatever acks ask for.
            late = lonely.send(5, acks=1)
            for t in threads:
                t.join()
            answers.append(time.monotonic() - resumed)
            assert lonely.taken == 0, "pause: the zombie acknowledges nothing"
            assert late == 6 and set(lonely.refused) <= {6, 7}, f"pause: it answers that it leads no more: {lonely.refused}"
            # What writers had sent to it comes back to them only now.
            eventually(lambda: all(any(t > resumed for t in w.answered[p][-1:]) for w in s.writers for p in led), 30, 0.05)
            gaps.append(s.gap(led, at, size.pause))
            s.settle("after the pause")
        figures("gap when the leader is paused", gaps, None, SILENT_LEADER_GAP_SECONDS_MAX, size.speed)
        figures("until the leader that goes on has answered what waited", answers, None, 2.0, size.speed)


@every_size
def test_cut(cluster, size):
    if not isinstance(cluster.network, Namespaces):
        pytest.skip("needs root and network namespaces")
    with Scene(cluster, "cut", pause=0.005) as s:
        gaps, joined, stepped_down = [], [], []
        for way in ("both", "out", "in"):
            s.settle(way)
            time.sleep(1)
            controller = cluster.controller()
            leader = controller if random.random() < 0.5 and s.led_by(controller) else cluster.leader(s.topic)
            led = s.led_by(leader)
            rest = [n for n in cluster.nodes if n != leader]
            print(
                f"# cut {way}: broker {leader}{' (leads the metadata)' if leader == controller else ''}, partitions {led}",
                flush=True,
            )
            at = time.monotonic()
            if way != "in":
                cluster.cut([leader], rest, back=way == "both")
            else:
                cluster.cut(rest, [leader], back=False)
            time.sleep(0.3)  # what was on its way
            lonely = Lonely(s.history, cluster.nodes[leader], s.topic, led[0])
            ending = threading.Event()

            def knock():
                while not ending.is_set():
                    lonely.send(2)

            knocking = [threading.Thread(target=knock) for _ in range(2)]
            for t in knocking:
                t.start()
            one = cluster.nodes[rest[0]]

            def new_leader():
                found = one.leaders(s.topic)
                return found and all(found.get(p, -1) not in (-1, leader) for p in led)

            assert poll_until(new_leader, 20, 0.1), f"cut {way}: the majority elects others"
            # Clients reach it still: it sends them away as soon as it cannot know any more that it leads.
            lone = cluster.nodes[leader]

            def aside():
                found = lone.tries(lambda: lone.metadata([s.topic]))
                return found and leader not in found["brokers"] and all(found["topics"][s.topic][1][p][1] == -1 for p in led)

            assert poll_until(aside, 10, 0.1), f"cut {way}: it does not name itself to clients"
            stepped_down.append(time.monotonic() - at)
            assert lonely.send(2, acks=1) == 6, f"cut {way}: it refuses acks=1, too"
            time.sleep(max(0.0, at + size.cut - time.monotonic()))
            ending.set()
            for t in knocking:
                t.join()
            assert lonely.taken == 0, f"cut {way}: the minority acknowledges nothing"
            print(f"# cut {way}: refused with {sorted(set(lonely.refused))}", flush=True)
            cluster.heal()
            healed = time.monotonic()
            s.settle(f"healed {way}")
            joined.append(time.monotonic() - healed)
            time.sleep(1)
            gaps.append(s.gap(led, at, size.cut))
        figures("gap when the leader is cut off", gaps, None, SILENT_LEADER_GAP_SECONDS_MAX, size.speed)
        figures("until the leader that is cut off steps down", stepped_down, None, 7.0, size.speed)
        figures("in sync again after healing", joined, None, 15.0, size.speed)


@every_size
def test_term(cluster, size):
    with Scene(cluster, "term", pause=0.004) as s:
        gaps = []
        for i in range(size.rounds * 2):
            s.settle(f"round {i}")
            time.sleep(1.0)
            leader = cluster.leader(s.topic, i % s.partitions)
            if i % 2:
                leader = cluster.controller()
            led = s.led_by(leader)
            at = time.monotonic()
            code = cluster.nodes[leader].terminate()
            took = time.monotonic() - at
            assert code == 0, "term: the exit code"
            time.sleep(2)
            gaps.append(s.gap(led or range(s.partitions), at, 5))
            print(f"# term: broker {leader}, partitions {led}: gap {gaps[-1]:.3f} s, ended in {took:.2f} s", flush=True)
            cluster.nodes[leader].spawn()
        s.settle("at the end")
        figures("gap after SIGTERM", gaps, None, 0.2, size.speed)


@every_size
def test_rolling(cluster, size):
    with Scene(cluster, "rolling", pause=0.005, settings={"message.timeout.ms": 30_000}) as s:
        gaps = []
        for n in list(cluster.nodes):
            s.settle(f"before {n}")
            at = time.monotonic()
            assert cluster.nodes[n].terminate() == 0, "rolling: the exit code"
            cluster.nodes[n].spawn()
            s.settle(f"after {n}")
            time.sleep(0.5)
            gaps.append(s.gap(range(s.partitions), at, time.monotonic() - at))
        figures("longest stall for each restart", gaps, None, 1.0, size.speed)


@pytest.mark.long_cluster
def test_replace(cluster):
    with Scene(cluster, "replace", pause=0.006) as s:
        number = max(cluster.nodes) + 1
        joins = cluster.add(number) and poll_until(lambda: number in cluster.brokers(), 30, 0.2)
        new = cluster.nodes[number]
        assert joins, "replace: another broker joins"
        before = {p: found.replicas for p, found in cluster.partitions(s.topic).items()}
        gone = next(n for n in before[0] if n != cluster.controller())

        def move(old, to):
            now = eventually(lambda: cluster.partitions(s.topic), 30, 0.2)
            placement = {p: [to if n == old else n for n in f.replicas] for p, f in now.items() if old in f.replicas}
            living = next(n for n in cluster.nodes.values() if n.runs and n.number not in (old, to))
            assert cluster.reassign(living, s.topic, placement) == 0, "replace: reassignment is taken"
            assert poll_until(
                lambda: (
                    cluster.full(s.topic)
                    and all(
                        to in f.replicas and old not in f.replicas
                        for p, f in cluster.partitions(s.topic).items()
                        if p in placement
                    )
                ),
                60,
                0.2,
            ), f"replace: reassignment ends: { {p: (f.replicas, f.isrs) for p, f in cluster.partitions(s.topic).items()} }"

        cluster.nodes[gone].kill()  # and its disk with it: its replicas go to the new one
        move(gone, number)
        # The new one loses its disk, too, and comes back empty under its own number.
        new.lose_disk()
        new.spawn()
        assert eventually(lambda: cluster.full(s.topic), 60, 0.2), "replace: with an empty disk it fills up again"
        cluster.nodes[gone].spawn()
        assert eventually(lambda: cluster.nodes[gone].leaders(s.topic), 30, 0.2), "replace: the first one comes back"
        move(number, gone)
        assert cluster.remove(number) == 0, "replace: the new one goes"
