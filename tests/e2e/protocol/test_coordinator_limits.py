"""One user fills each table of the coordinators and of the sessions, as far as the broker lets it, and a second user must still
be served. The limits have their defaults, except for the number of share sessions and of metric series.
"""

import pathlib
import re
import uuid

import pytest

from lib.harness import Broker, Connection, assert_becomes, free_ports
from lib.protocol.authorization_rows import MECHANISM, PASSWORD, streams_join
from lib.protocol.logins import log_in
from lib.protocol.messages import ask, errors

POLICY_VIOLATION, MEMBER_ID_REQUIRED, SHARE_SESSION_NOT_FOUND, SHARE_SESSION_LIMIT_REACHED = 44, 79, 122, 133
SHARE_BYTES = 32 << 20  # half of group.coordinator.max.bytes, and of transaction.coordinator.max.bytes
LONG = "x" * 32_000


class Server(Broker):
    def __init__(self, folder, name):
        (self.sasl_port,) = free_ports(1)
        users = pathlib.Path(folder, "users")
        users.touch(0o600)
        users.write_text(f"ann={PASSWORD}\nbob={PASSWORD}\n")
        super().__init__(
            folder,
            name,
            settings=[
                f"sasl.enabled.mechanisms={MECHANISM}",
                f"bootstrap.users.file={users}",
                "loops=2",
                "log.durability=replicated",
                "offsets.topic.num.partitions=1",
                "transaction.state.log.num.partitions=1",
                "share.coordinator.state.topic.num.partitions=1",
                "group.share.max.share.sessions=6",
                "telemetry.max.series=10",
            ],
        )
        self.settings[0] += f",SASL_PLAINTEXT://127.0.0.1:{self.sasl_port}"

    def start(self):
        super().start()
        self.ann, self.bob = Connection(self.sasl_port, 60), Connection(self.sasl_port, 60)
        for name in "ann", "bob":
            log_in(getattr(self, name), MECHANISM, name, PASSWORD)
        self.ann.create_topic("t", 20)
        return self


@pytest.fixture
def server(folder):
    with Server(folder, "broker") as started:
        yield started.start()


def refusal(c, api, version, **fields):
    """The request's error, once its coordinator has loaded. 0: none."""
    return c.once_loaded(lambda: max(errors(ask(c, api, version, **fields)) - {MEMBER_ID_REQUIRED}, default=0), 60)


def commit(c, name):
    return refusal(
        c, "OffsetCommit", 8, GroupId=name, Topics=[dict(Name="t", Partitions=[dict(PartitionIndex=p) for p in range(20)])]
    )


def classic_member(c, name):
    return refusal(
        c,
        "JoinGroup",
        5,
        GroupId=name,
        SessionTimeoutMs=600_000,
        ProtocolType="other",
        Protocols=[dict(Name="p", Metadata=bytes(len(name) * 10))],
    )


def consumer_member(c, name):
    return refusal(
        c,
        "ConsumerGroupHeartbeat",
        1,
        GroupId=name,
        MemberId=name,
        RebalanceTimeoutMs=60_000,
        TopicPartitions=[],
        SubscribedTopicNames=["t"],
    )


def share_member(c, name):
    return refusal(c, "ShareGroupHeartbeat", 1, GroupId=name, MemberId="m", SubscribedTopicNames=["t"])


def streams_member(c, name):
    return refusal(c, "StreamsGroupHeartbeat", 0, GroupId=name, **streams_join("t") | dict(MemberId=name))


def transactional_id(c, name):
    return refusal(c, "InitProducerId", 4, TransactionalId=name, TransactionTimeoutMs=60_000)


def fill(server, add):
    """Ann adds entries with long ids. Returns how many were accepted."""
    for count in range(1 + SHARE_BYTES // len(LONG)):
        if error := add(server.ann, f"{count:04}{LONG}"):
            assert (error, count > 0) == (POLICY_VIOLATION, True), f"{add.__name__}: a user is refused after {count} entries"
            return count
        if server.memory_mb() > 300:
            break
    raise RuntimeError(f"{count} entries were accepted; the broker has {server.memory_mb():.0f} MiB")


@pytest.mark.parametrize("add", [commit, classic_member, consumer_member, share_member, streams_member, transactional_id])
def test_one_user_cannot_fill_a_table(server, add):
    before = server.memory_mb()
    count = fill(server, add)
    print(f"# memory grew by {server.memory_mb() - before:.0f} MiB")
    assert [add(server.bob, name) for name in ("billing-1", "bob" + LONG)] == [0, 0], "another user is served"
    assert "coordinator.max.bytes" in server.log(), "the log names the setting"
    if add not in (commit, transactional_id):
        return
    assert add(server.ann, f"0000{LONG}") == 0, "the first user's entries still work"
    assert (
        0.95 < server.metric("millrace_coordinator_used_bytes") / SHARE_BYTES < 1.1
        and server.metric("millrace_coordinator_limit_refusals_total") == 1
    ), "metrics"
    server.stop()
    server.start()
    assert [add(c, f"{count:04}{LONG}") for c in (server.ann, server.bob)] == [POLICY_VIOLATION, 0], (
        "a restart gives no new share"
    )
    key = f"{'group' if add is commit else 'transaction'}.coordinator.max.bytes"
    assert server.ann.alter_config("", {key: str(4 * SHARE_BYTES)}, kind=4) == 0, f"{key} is raised"
    assert_becomes(lambda: add(server.ann, "more" + LONG), 0, "and gives room")


def test_share_sessions(server):
    def fetch(c, member, epoch=0, partitions=0):
        return ask(
            c,
            "ShareFetch",
            1,
            GroupId="absent",
            MemberId=member,
            ShareSessionEpoch=epoch,
            Topics=[dict(TopicId=uuid.uuid4().bytes, Partitions=[dict(PartitionIndex=p) for p in range(partitions)])],
        )["ErrorCode"]

    assert [fetch(server.ann, f"large{i}", partitions=20_000) for i in range(4)] == [0, 0, 0, SHARE_SESSION_LIMIT_REACHED], (
        "the partitions of a user's share sessions are limited"
    )
    assert [fetch(server.ann, f"small{i}") for i in range(4)] == [0, 0, 0, SHARE_SESSION_LIMIT_REACHED], (
        "a user alone gets all sessions"
    )
    assert [fetch(server.bob, f"bob{i}", partitions=100) for i in range(4)] == [0, 0, 0, SHARE_SESSION_LIMIT_REACHED], (
        "a second user gets half of them"
    )
    assert fetch(server.ann, "large0", 1) == SHARE_SESSION_NOT_FOUND, "an evicted session is not found"


def test_client_metrics(server):
    def push(c):  # one gauge, "a", in OTLP
        own = ask(c, "GetTelemetrySubscriptions", 0)
        return ask(
            c,
            "PushTelemetry",
            0,
            ClientInstanceId=own["ClientInstanceId"],
            SubscriptionId=own["SubscriptionId"],
            Metrics=bytes.fromhex("0a14 1212 1210 0a0161 2a0b 0a09 21 000000000000f03f"),
        )["ErrorCode"]

    server.ann.alter_config("all", {"metrics": "*"}, kind=16)
    assert {push(c) for c in (server.ann, server.bob) for _ in range(12)} == {0}
    text = server.get("/metrics")[1]
    assert [len(re.findall(f'(?m)^millrace_client_metric.*user="{user}"', text)) for user in ("ann", "bob")] == [5, 5], (
        "two users share the series of client metrics"
    )
