#!/usr/bin/env python3
"""The commands that show what other clients do: `millrace transaction`, and `consume`, `group describe` and `dump` with
transactions, KIP-848 groups and share groups. Runs with the Python that has confluent-kafka.
"""

import json
import pathlib
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
from cli import NOT_FOUND, OK, REFUSED, USAGE  # noqa: E402
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, ShareConsumer  # noqa: E402
from harness import BINARY, OWN_ENVIRONMENT, Broker, Checks, batch, eventually  # noqa: E402

TRANSACTIONAL_BATCH, GROUP_RESOURCE = 0x10, 32
SETTINGS = ["group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
            "share.coordinator.state.topic.num.partitions=1"]


class Walk:
    def __init__(self, checks, broker):
        self.checks, self.broker = checks, broker
        self.base = {"bootstrap.servers": f"127.0.0.1:{broker.port}", "log_level": 0}

    def run(self, command, code=OK, data=""):
        done = subprocess.run([BINARY, *command.split()], input=data, capture_output=True, text=True, timeout=60,
                              env={**OWN_ENVIRONMENT, "MILLRACE_BOOTSTRAP": self.base["bootstrap.servers"]})
        assert done.returncode == code, f"{command}: exit code {done.returncode}: {done.stderr}"
        return done.stdout

    def rows(self, command, *fields):
        return [tuple(row[field] for field in fields) for row in json.loads(self.run(f"{command} --json"))]

    def committed(self, topic):
        return self.run(f"consume {topic} --read-committed --exit-at-end").split()

    def dumped(self, topic):
        return json.loads(self.run(f"dump {self.broker.directory}/{topic}-0/{0:020}.log --records --json"))["records"]

    def transactions(self):
        equal = self.checks.equal
        self.run("topic create t -p 1")
        equal("no transactional ids yet", self.rows("transaction list"), [])
        producer = Producer({**self.base, "transactional.id": "writer"})
        producer.list_topics("t")
        producer.init_transactions(20)
        for value, end in (("aborted", producer.abort_transaction), ("committed", producer.commit_transaction), ("open", None)):
            producer.begin_transaction()
            producer.produce("t", value)
            producer.flush(20)
            if end:
                end(20)
        self.run("produce t", data="plain\n")
        equal("consume prints no markers", self.run("consume t --exit-at-end").split(), ["aborted", "committed", "open", "plain"])
        equal("--read-committed ends at the open transaction", self.committed("t --group reader"), ["committed"])
        equal("the commit passes the marker", self.rows("group describe reader", "total_lag"), [(2,)])
        equal("list", self.rows("transaction list", "transactional_id", "state"), [("writer", "Ongoing")])
        equal("list --state", self.rows("transaction list --state Empty,CompleteAbort"), [])
        equal("describe", self.rows("transaction describe writer", "partitions"), [([{"topic": "t", "partition": 0}],)])
        self.checks.that("describe as text", "t:0" in self.run("transaction describe writer"))
        equal("an open transaction does not hang", self.rows("transaction find-hanging"), [])
        for command, code in (("list --state Sleeping", USAGE), ("describe nobody", NOT_FOUND), ("abort nobody", NOT_FOUND),
                              ("find-hanging nowhere", NOT_FOUND), ("abort", USAGE), ("abort --topic t", USAGE),
                              ("abort --topic t --partition 0 --start-offset 2", NOT_FOUND),
                              ("abort --topic t --partition 0 --start-offset 4", REFUSED)):
            equal(f"{command} fails", self.run(f"transaction {command}", code), "")
        equal("abort", self.rows("transaction abort writer", "fenced"), [(True,)])
        equal("consumers continue after the abort", self.committed("t"), ["committed", "plain"])
        try:
            outcome = producer.commit_transaction(20)
        except KafkaException as error:
            outcome = error.args[0].code()
        equal("the producer is fenced", outcome, KafkaError._FENCED)
        equal("an id without a transaction", self.rows("transaction describe writer", "open_ms", "partitions"), [(None, [])])
        self.run("transaction abort writer", REFUSED)
        equal("dump shows markers", [r["marker"] for r in self.dumped("t") if "marker" in r], ["abort", "commit", "abort"])
        states = [(r["value"]["state"], r["value"]["partitions"]) for r in self.dumped("__transaction_state")]
        self.checks.that("dump shows the coordinator's records", ("prepare_commit", ["t-0"]) in states, states)
        self.checks.that("completion", "find-hanging" in self.run("completion bash"))

    def groups(self):
        self.run("topic create g -p 1")
        self.run("produce g", data="one\n")
        with self.broker.connect() as c:
            c.alter_config("share", {"share.auto.offset.reset": "earliest"}, kind=GROUP_RESOURCE)
        consumer = Consumer({**self.base, "group.id": "consumer", "group.protocol": "consumer", "auto.offset.reset": "earliest"})
        share = ShareConsumer({**self.base, "group.id": "share"})
        for member in (consumer, share):
            member.subscribe(["g"])
        consumer.commit(consumer.poll(20), asynchronous=False)
        eventually(lambda: len(share.poll(0.1)), 20)
        share.commit_sync(20)
        self.run("produce g", data="two\nthree\n")
        for name, member in (("consumer", consumer), ("share", share)):
            [(kind, [described], [partition])] = self.rows(f"group describe {name}", "type", "members", "partitions")
            self.checks.equal(f"a {name} group", (kind, partition["committed_offset"], partition["lag"], partition["member_id"]),
                              (name, 1, 2, described["member_id"]))
            member.close()
        state = self.dumped("__share_group_state")
        self.checks.equal("dump shows share state", (state[0]["kind"], state[0]["key"]["group"]), ("share_snapshot", "share"))
        self.checks.equal("dump knows all group records",
                          [r for r in self.dumped("__consumer_offsets") + state if r["kind"] == "unknown" or "error" in r], [])

    def hanging(self):
        """The broker refuses a transactional batch that no coordinator knows, so the test writes it into the file."""
        self.run("topic create h -p 1")
        first = batch([b"before"])
        with self.broker.connect() as c:
            c.produce("h", first)
        self.broker.kill()
        with open(f"{self.broker.directory}/h-0/{0:020}.log", "r+b") as segment:
            leader_epoch = segment.read(len(first))[12:16]
            orphan = batch([b"hanging"], attributes=TRANSACTIONAL_BATCH, base_offset=1, producer=(777_777, 3, 0))
            segment.write(orphan[:12] + leader_epoch + orphan[16:])
        self.broker.start()
        self.run("produce h", data="after\n")
        self.broker.stop()
        self.broker.start()  # the log is at rest now
        equal = self.checks.equal
        equal("a hanging transaction blocks consumers", self.committed("h"), ["before"])
        equal("find-hanging", self.rows("transaction find-hanging", "topic", "start_offset", "producer_id"), [("h", 1, 777_777)])
        equal("find-hanging in another topic", self.rows("transaction find-hanging t"), [])
        self.run("transaction abort --topic h --partition 0 --start-offset 1")
        equal("consumers continue after the marker", self.committed("h"), ["before", "after"])
        equal("nothing hangs any more", self.rows("transaction find-hanging"), [])


def main():
    checks = Checks()
    with tempfile.TemporaryDirectory(prefix="millrace-cli-") as folder, Broker(folder, settings=SETTINGS) as broker:
        broker.start()
        walk = Walk(checks, broker)
        for part in (walk.transactions, walk.groups, walk.hanging):
            with checks.group(part.__name__):
                part()
    checks.finish()


if __name__ == "__main__":
    main()
