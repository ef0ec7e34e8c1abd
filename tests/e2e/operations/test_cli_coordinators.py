"""The commands that show what other clients do: `millrace transaction`, and `consume`, `group describe` and `dump` with
transactions, KIP-848 groups and share groups.
"""

import json
import subprocess

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, ShareConsumer

from lib.exit_codes import NOT_FOUND, OK, REFUSED, USAGE
from lib.harness import BINARY, OWN_ENVIRONMENT, batch, eventually

TRANSACTIONAL_BATCH, GROUP_RESOURCE = 0x10, 32
SETTINGS = [
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
]

pytestmark = pytest.mark.settings(*SETTINGS)


class Tool:
    def __init__(self, broker):
        self.broker = broker
        self.base = {"bootstrap.servers": f"127.0.0.1:{broker.port}", "log_level": 0}

    def run(self, command, code=OK, data=""):
        done = subprocess.run(
            [BINARY, *command.split()],
            input=data,
            capture_output=True,
            text=True,
            timeout=60,
            env={**OWN_ENVIRONMENT, "MILLRACE_BOOTSTRAP": self.base["bootstrap.servers"]},
        )
        assert done.returncode == code, f"{command}: exit code {done.returncode}: {done.stderr}"
        return done.stdout

    def rows(self, command, *fields):
        return [tuple(row[field] for field in fields) for row in json.loads(self.run(f"{command} --json"))]

    def committed(self, topic):
        return self.run(f"consume {topic} --read-committed --exit-at-end").split()

    def dumped(self, topic):
        return json.loads(self.run(f"dump {self.broker.directory}/{topic}-0/{0:020}.log --records --json"))["records"]


@pytest.fixture
def tool(broker):
    return Tool(broker)


def test_transactions(tool):
    tool.run("topic create t -p 1")
    assert tool.rows("transaction list") == [], "no transactional ids yet"
    producer = Producer({**tool.base, "transactional.id": "writer"})
    producer.list_topics("t")
    producer.init_transactions(20)
    for value, end in (("aborted", producer.abort_transaction), ("committed", producer.commit_transaction), ("open", None)):
        producer.begin_transaction()
        producer.produce("t", value)
        producer.flush(20)
        if end:
            end(20)
    tool.run("produce t", data="plain\n")
    assert tool.run("consume t -e --read-uncommitted").split() == ["aborted", "committed", "open", "plain"], (
        "consume prints no markers"
    )
    assert tool.committed("t --group reader") == ["committed"], "--read-committed ends at the open transaction"
    assert tool.rows("group describe reader", "total_lag") == [(2,)], "the commit passes the marker"
    assert tool.rows("transaction list", "transactional_id", "state") == [("writer", "Ongoing")], "list"
    assert tool.rows("transaction list --state Empty,CompleteAbort") == [], "list --state"
    assert tool.rows("transaction describe writer", "partitions") == [([{"topic": "t", "partition": 0}],)], "describe"
    assert "t:0" in tool.run("transaction describe writer"), "describe as text"
    assert tool.rows("transaction find-hanging") == [], "an open transaction does not hang"
    for command, code in (
        ("list --state Sleeping", USAGE),
        ("describe nobody", NOT_FOUND),
        ("abort nobody", NOT_FOUND),
        ("find-hanging nowhere", NOT_FOUND),
        ("abort", USAGE),
        ("abort --topic t", USAGE),
        ("abort --topic t --partition 0 --start-offset 2", NOT_FOUND),
        ("abort --topic t --partition 0 --start-offset 4", REFUSED),
    ):
        assert tool.run(f"transaction {command}", code) == "", f"{command} fails"
    assert tool.rows("transaction abort writer", "fenced") == [(True,)], "abort"
    assert tool.committed("t") == ["committed", "plain"], "consumers continue after the abort"
    try:
        outcome = producer.commit_transaction(20)
    except KafkaException as error:
        outcome = error.args[0].code()
    assert outcome == KafkaError._FENCED, "the producer is fenced"
    assert tool.rows("transaction describe writer", "open_ms", "partitions") == [(None, [])], "an id without a transaction"
    tool.run("transaction abort writer", REFUSED)
    assert [r["marker"] for r in tool.dumped("t") if "marker" in r] == ["abort", "commit", "abort"], "dump shows markers"
    states = [(r["value"]["state"], r["value"]["partitions"]) for r in tool.dumped("__transaction_state")]
    assert ("prepare_commit", ["t-0"]) in states, "dump shows the coordinator's records"
    assert "find-hanging" in tool.run("completion bash"), "completion"


def test_groups(tool):
    tool.run("topic create g -p 1")
    tool.run("produce g", data="one\n")
    with tool.broker.connect() as c:
        c.alter_config("share", {"share.auto.offset.reset": "earliest"}, kind=GROUP_RESOURCE)
    consumer = Consumer({**tool.base, "group.id": "consumer", "group.protocol": "consumer", "auto.offset.reset": "earliest"})
    share = ShareConsumer({**tool.base, "group.id": "share"})
    for member in (consumer, share):
        member.subscribe(["g"])
    consumer.commit(consumer.poll(20), asynchronous=False)
    eventually(lambda: len(share.poll(0.1)), 20)
    share.commit_sync(20)
    tool.run("produce g", data="two\nthree\n")
    for name, member in (("consumer", consumer), ("share", share)):
        [(kind, [described], [partition])] = tool.rows(f"group describe {name}", "type", "members", "partitions")
        assert (kind, partition["committed_offset"], partition["lag"], partition["member_id"]) == (
            name,
            1,
            2,
            described["member_id"],
        ), f"a {name} group"
        member.close()
    state = tool.dumped("__share_group_state")
    assert (state[0]["kind"], state[0]["key"]["group"]) == ("share_snapshot", "share"), "dump shows share state"
    assert [r for r in tool.dumped("__consumer_offsets") + state if r["kind"] == "unknown" or "error" in r] == [], (
        "dump knows all group records"
    )


def test_hanging_transactions(tool):
    """The broker refuses a transactional batch that no coordinator knows, so the test writes it into the file."""
    tool.run("topic create t -p 1")
    tool.run("topic create h -p 1")
    first = batch([b"before"])
    with tool.broker.connect() as c:
        c.produce("h", first)
    tool.broker.kill()
    with open(f"{tool.broker.directory}/h-0/{0:020}.log", "r+b") as segment:
        leader_epoch = segment.read(len(first))[12:16]
        orphan = batch([b"hanging"], attributes=TRANSACTIONAL_BATCH, base_offset=1, producer=(777_777, 3, 0))
        segment.write(orphan[:12] + leader_epoch + orphan[16:])
    tool.broker.start()
    tool.run("produce h", data="after\n")
    tool.broker.stop()
    tool.broker.start()  # the log is at rest now
    assert tool.committed("h") == ["before"], "a hanging transaction blocks consumers"
    assert tool.rows("transaction find-hanging", "topic", "start_offset", "producer_id") == [("h", 1, 777_777)], "find-hanging"
    assert tool.rows("transaction find-hanging t") == [], "find-hanging in another topic"
    tool.run("transaction abort --topic h --partition 0 --start-offset 1")
    assert tool.committed("h") == ["before", "after"], "consumers continue after the marker"
    assert tool.rows("transaction find-hanging") == [], "nothing hangs any more"
