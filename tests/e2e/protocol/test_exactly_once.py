"""Two instances of an application copy a topic in transactions of 750 records (tests/zoo, "Copiers"), while they and the brokers
are killed. A read_committed consumer must find every record exactly once and in order, and no transaction may stay open.

Each transaction writes to all partitions of the output. Each fault hits while a transaction is open or being committed. In the
long form each client copies 100,000 records under 14 faults, once with each group protocol; otherwise 9,000 under 2 faults.
"""

import collections
import random
import re
import select
import signal
import subprocess
import sys
import time

import pytest
from confluent_kafka import Producer

from lib import zoo
from lib.harness import eventually, pause

PARTITIONS, TRANSACTION_RECORDS = 6, 750
SESSION_SECONDS = 6  # the copiers use the same with the classic protocol
SETTINGS = [
    "transaction.state.log.num.partitions=4",
    f"group.consumer.session.timeout.ms={SESSION_SECONDS * 1000}",
    f"group.consumer.min.session.timeout.ms={SESSION_SECONDS * 1000}",
]
# The only errors that may end a copier.
EXPECTED_ERRORS = "|".join(
    [
        "CommitFailedException|UNKNOWN_MEMBER_ID|ILLEGAL_GENERATION|REBALANCE_IN_PROGRESS",  # the group went on without it
        "without a valid current position",  # an internal error of Java's KIP-848 consumer, rare after leader changes
        "unable to dial",  # franz-go does not retry every refused connection
        "unable to join group session: (?:EOF|NOT_COORDINATOR)",  # nor every JoinGroup whose coordinator has gone
        "Static consumer fenced",  # after its own session timeout, librdkafka sends heartbeats without a member id
        # librdkafka stops retrying an OffsetFetch before it has found the new coordinator
        r'Failed to fetch committed offsets for 0 partition\(s\) in group "[\w-]+": Broker: Not coordinator',
        "send_offsets_to_transaction hangs",  # see copier_confluent.py
    ]
)


def output_partition(number):
    return number // PARTITIONS % PARTITIONS


class Copier:
    """One instance of the application. It keeps its transactional id over restarts."""

    def __init__(self, name, command, errors):
        self.name, self.command, self.errors = name, command, errors
        self.start()

    def start(self):
        with self.errors.open("ab") as errors:
            self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, bufsize=0)

    def fileno(self):
        return self.process.stdout.fileno()

    def commit(self):
        """Allows the commit of the open transaction; does not wait for it."""
        self.process.stdin.write(b"\n")

    def kill(self):
        self.process.kill()
        self.process.communicate()

    def restart(self):
        self.kill()
        self.start()


class Faults:
    """Each fault gets a copier that has written the records of a transaction and waits for permission to commit."""

    def __init__(self, cluster, group, dice):
        self.cluster, self.group, self.dice = cluster, group, dice
        self.paused = None

    def plan(self, long):
        if not long:
            return [self.kill_before_commit, self.kill_transaction_coordinator]
        return [
            self.kill_before_commit,
            self.kill_transaction_coordinator,
            self.pause_past_session,
            self.kill_during_commit,
            self.kill_group_coordinator,
            self.kill_copier_and_coordinator,
            self.kill_all_brokers,
        ] * 2

    def repair(self):
        """Ends the previous fault."""
        if self.paused:
            self.paused.send_signal(signal.SIGCONT)
            self.paused = None
        down = [node.spawn() for node in self.cluster.nodes.values() if not node.runs]
        assert eventually(lambda: all(node.healthy() for node in down) and self.in_sync(), 60), "the replicas do not catch up"

    def in_sync(self):
        node = self.cluster.nodes[1]
        found = node.tries(node.metadata)
        return found and all(
            len(isr) == len(replicas) for _, partitions in found["topics"].values() for _, _, _, replicas, isr, _ in partitions
        )

    def start_commit(self, copier):
        """Returns at a random moment of the commit, or shortly after it."""
        copier.commit()
        time.sleep(self.dice.expovariate(1 / 0.005))

    def kill_brokers(self, copier, numbers):
        self.start_commit(copier)
        for number in numbers:
            self.cluster.nodes[number].kill()

    def kill_before_commit(self, copier):
        copier.restart()

    def kill_during_commit(self, copier):
        self.start_commit(copier)
        copier.restart()

    def pause_past_session(self, copier):
        """The other copier takes the partitions over. The paused one tries to commit when the fault ends."""
        self.paused = copier.process
        pause(self.paused)  # offsets that it still sent would block the other copier until the transaction times out
        copier.commit()
        time.sleep(SESSION_SECONDS + 1)

    def kill_transaction_coordinator(self, copier):
        coordinators = {t["transactional_id"]: t["coordinator"] for t in self.cluster.asked("transaction", "list")}
        self.kill_brokers(copier, [coordinators[copier.name]])

    def kill_group_coordinator(self, copier):
        self.kill_brokers(copier, [self.cluster.nodes[1].coordinator(self.group)[1]])

    def kill_copier_and_coordinator(self, copier):
        self.kill_transaction_coordinator(copier)
        copier.restart()

    def kill_all_brokers(self, copier):
        self.kill_brokers(copier, self.cluster.nodes)
        self.repair()


class Copying:
    def __init__(self, cluster, long, seed):
        self.long, self.cluster = long, cluster
        self.dice, self.records = random.Random(seed), 100_000 if self.long else 9_000
        assert cluster.create("input", PARTITIONS) is None, "the input topic"
        producer = Producer(
            {"bootstrap.servers": cluster.servers, "queue.buffering.max.messages": self.records, "max.in.flight": 1}
        )
        for n in range(self.records):
            producer.produce("input", str(n), str(output_partition(n)), n % PARTITIONS)
        assert producer.flush(60) == 0, "the input is written"

    def copy_with(self, client, program):
        for protocol in ("classic", "consumer") if self.long else ("classic",):
            output = f"{client}-{protocol}"  # also the name of the group
            assert self.cluster.create(output, PARTITIONS) is None, f"{output}: a topic"
            errors = self.cluster.folder / f"{output}.stderr"
            copiers = [
                Copier(name, [*program, self.cluster.servers, "input", output, name, protocol, str(TRANSACTION_RECORDS)], errors)
                for name in (f"{output}-1", f"{output}-2")
            ]
            faults = Faults(self.cluster, output, self.dice)
            try:
                self.supervise(output, copiers, faults)
            finally:
                for copier in copiers:
                    copier.kill()
                faults.repair()
            self.judge(output, errors.read_text().splitlines())

    def supervise(self, output, copiers, faults):
        """Allows commits, spreads the faults evenly over them and restarts copiers that fail, until all is copied."""
        plan = faults.plan(self.long)
        every = self.records // TRANSACTION_RECORDS // (len(plan) + 1)
        transactions, deadline = 0, time.monotonic() + (400 if self.long else 90)
        while True:
            assert time.monotonic() < deadline, f"{output}: not finished after {transactions} transactions"
            ready = select.select(copiers, [], [], 0.2)[0]
            if not ready and not plan and self.finished(output):
                return
            for copier in ready:
                if not copier.process.stdout.read(1):
                    copier.restart()
                    continue
                transactions += 1
                if plan and transactions % every == 0:
                    faults.repair()
                    plan.pop(0)(copier)
                else:
                    copier.commit()

    def finished(self, output):
        group = self.cluster.asked("group", "describe", output)
        if not group or sum(p["committed_offset"] or 0 for p in group[0]["partitions"]) < self.records:
            return False
        code, said, why = self.cluster.tool("transaction", "list", "--state", "Ongoing,PrepareCommit,PrepareAbort")
        assert code == 0, why  # also while a broker is down
        return output not in said

    def read(self, topic, *how):
        code, said, why = self.cluster.tool("consume", topic, "--exit-at-end", *how)
        assert code == 0, why
        return [int(line) for line in said.split()]

    def judge(self, output, errors):
        got = self.read(output, "--read-committed")
        found, wanted = collections.Counter(got), collections.Counter(range(self.records))
        assert sorted(wanted - found)[:10] == [], f"{output}: lost records"
        assert sorted(found - wanted)[:10] == [], f"{output}: repeated records"
        routes = collections.defaultdict(list)
        for n in got:
            routes[n % PARTITIONS, output_partition(n)].append(n)
        assert all(route == sorted(route) for route in routes.values()), f"{output}: the order is kept"
        aborted = len(self.read(output, "--read-uncommitted")) - len(got)
        assert aborted > 0, f"{output}: the faults aborted transactions"
        assert self.cluster.asked("transaction", "find-hanging") == [], f"{output}: hanging transactions"
        assert [e for e in errors if not re.search(EXPECTED_ERRORS, e)] == [], f"{output}: unexpected errors"
        expected = collections.Counter(name for e in errors for name in re.findall(EXPECTED_ERRORS, e)[:1])
        print(f"# {output}: {len(got)} records committed, {aborted} aborted; expected errors: {dict(expected)}", flush=True)


COPIERS = {
    "java-4": zoo.java_command("clients-4", "Copier"),
    "confluent": [sys.executable, zoo.SOURCES / "python/copier_confluent.py"],
    "franz-go": [zoo.BUILD / "go/franz-copier"],
}


@pytest.mark.settings(*SETTINGS)
@pytest.mark.parametrize(
    "long",
    [pytest.param(False, id="short"), pytest.param(True, id="long", marks=[pytest.mark.long_cluster, pytest.mark.timeout(1800)])],
)
@pytest.mark.parametrize(
    "client",
    ["confluent", *(pytest.param(name, marks=[pytest.mark.zoo, pytest.mark.clients(name)]) for name in ("java-4", "franz-go"))],
)
def test_copying_under_faults(cluster, client, long, seed):
    Copying(cluster, long, seed).copy_with(client, COPIERS[client])
