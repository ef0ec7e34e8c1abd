"""Quotas and limits on connections, as a client sees them.

The quotas are so small that a throttled client would wait for minutes: no check depends on the speed of the machine.
In test_rates, librdkafka produces and consumes under a quota, and its rates are measured.
"""

import contextlib
import select
import time

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from lib.certificates import Authority
from lib.clusters.nodes import Node
from lib.harness import API_VERSIONS, Broker, Connection, assert_becomes, batch, eventually, free_ports
from lib.protocol.authorization_rows import streams_join
from lib.protocol.messages import ask, errors, found, receive, send

THROTTLING_QUOTA_EXCEEDED, BROKER, GROUP, DELETE = 89, 4, 32, 1
BATCH = batch([b"x" * 20_000])


def set_quota(c, entity, **values):
    """A name of None is the default; a value of None removes the quota."""
    reply = ask(
        c,
        "AlterClientQuotas",
        1,
        Entries=[
            {
                "Entity": [{"EntityType": kind, "EntityName": name} for kind, name in entity.items()],
                "Ops": [{"Key": key, "Value": value or 0, "Remove": value is None} for key, value in values.items()],
            }
        ],
    )
    assert not errors(reply), reply


def produce(acks=-1):
    return {"Acks": acks, "TimeoutMs": 20_000, "TopicData": [{"Name": "t", "PartitionData": [{"Records": BATCH}]}]}


def is_muted(c):
    c.send(API_VERSIONS, 0)
    return not select.select([c.socket], [], [], 0.1)[0]


def producers(broker, admin, as_user):
    def throttle(user, client):
        with as_user(user) as c:
            reply = ask(c, "Produce", 9, client=client, **produce())
            assert not errors(reply), reply
            return reply["ThrottleTimeMs"]

    assert throttle("ann", "a") == 0, "no quota, no throttle"
    set_quota(admin, {"user": "CN=ann"}, producer_byte_rate=200)
    set_quota(admin, {"user": "CN=ann", "client-id": "urgent"}, producer_byte_rate=1e9)
    first, second = throttle("ann", "a"), throttle("ann", "b")
    assert 60_000 < first < 91_000, "20 KB at 200 bytes a second, less the burst"
    assert second > first + 60_000, "the connections of a user share its quota"
    assert (throttle("bob", "a"), throttle("ann", "urgent")) == (0, 0), "another user, and a client id with its own quota"
    assert_becomes(lambda: '_rate",user="CN=ann",client_id="b"}' in broker.get("/metrics")[1], True, "/metrics names the client")
    set_quota(admin, {"user": "CN=ann"}, producer_byte_rate=None)
    assert throttle("ann", "a") == 0, "the quota is removed"

    set_quota(admin, {"client-id": "deaf"}, producer_byte_rate=200)
    end = admin.list_offset("t", -1)[2]
    with broker.connect() as c:
        for _ in range(2):
            send(c, "Produce", 9, client="deaf", **produce(acks=0))
        assert is_muted(c), "acks=0 mutes the connection"
        assert_becomes(lambda: admin.list_offset("t", -1)[2], end + 1, "before its second request")
    set_quota(admin, {"client-id": "brief"}, producer_byte_rate=1790)
    with broker.connect() as c:
        began = time.monotonic()
        send(c, "Produce", 9, client="brief", **produce())
        c.send(API_VERSIONS, 0)
        receive(c, "Produce", 9)
        c.receive()
        assert time.monotonic() - began > 0.2, "a muted connection is read again, but not early"


def consumers(broker, admin):
    set_quota(admin, {"client-id": None}, consumer_byte_rate=200)
    for what, size in (("a fetch gets one batch", len(BATCH)), ("a new connection gets no more records", 0)):
        with broker.connect() as c:
            reply = ask(c, "Fetch", 12, Topics=[{"Topic": "t", "Partitions": [{"PartitionMaxBytes": 1 << 20}]}])
            assert (sum(map(len, found(reply, "Records"))), reply["ThrottleTimeMs"] > 0, is_muted(c)) == (size, True, True), (
                f"{what}, and is throttled"
            )
    with broker.connect() as c:
        reply = ask(c, "Fetch", 12, SessionId=1, SessionEpoch=1)
        assert (reply["ErrorCode"], reply["ThrottleTimeMs"] > 0) == (71, True), "a new connection cannot continue a session"
    admin.alter_config("g", {"share.auto.offset.reset": "earliest"}, kind=GROUP)
    topic = ask(admin, "Metadata", 12, Topics=[{"Name": "t"}])["Topics"][0]["TopicId"]
    admin.find_coordinator("g")

    def shared():
        ask(admin, "ShareGroupHeartbeat", 1, GroupId="g", MemberId="m", SubscribedTopicNames=["t"])
        with broker.connect() as c:
            reply = ask(
                c,
                "ShareFetch",
                1,
                client="sharer",
                GroupId="g",
                MemberId="m",
                MaxRecords=10,
                MaxWaitMs=100,
                MinBytes=1,
                Topics=[{"TopicId": topic, "Partitions": [{}]}],
            )
            return any(found(reply, "AcquiredRecords")), reply["ThrottleTimeMs"] > 0 and is_muted(c)

    assert_becomes(shared, (True, True), "a share fetch is throttled")
    assert shared() == (False, True), "and gets no more records on a new connection"

    set_quota(admin, {"client-id": "busy"}, request_percentage=1e-6)
    with broker.connect() as c:
        times = [ask(c, "Metadata", 12, client="busy")["ThrottleTimeMs"] for _ in range(2)]
        assert times[0] == 0 and 0 < times[1] <= 11_000, f"request time throttles the next request: {times}"


def streams_groups(admin):
    def join(group):
        return ask(admin, "StreamsGroupHeartbeat", 0, client="streams", GroupId=group, **streams_join("t", [f"{group}-store"]))

    set_quota(admin, {"client-id": "streams"}, controller_mutation_rate=0.001)
    replies = [join(group) for group in ("first", "second")]
    assert [(r["ErrorCode"], "controller_mutation_rate" in repr(r), r["ThrottleTimeMs"]) for r in replies] == [
        (0, False, 0),
        (0, True, 0),
    ], "the topics of streams groups count as mutations, and heartbeats are not delayed"
    assert_becomes(
        lambda: [admin.list_offset(f"{g}-store", -2)[0] for g in ("first", "second")], [0, 3], "only the first is created"
    )


def test_limits_on_connections(folder):
    with Broker(folder, "limited", settings=["loops=3"]).start() as broker, broker.connect() as admin:

        def admitted(attempts=6):
            assert eventually(lambda: 'millrace_connections{listener="PLAINTEXT"} 1\n' in broker.get("/metrics")[1])
            with contextlib.ExitStack() as stack:
                count = 0
                for c in [stack.enter_context(broker.connect()) for _ in range(attempts)]:
                    with contextlib.suppress(ConnectionError, EOFError):
                        count += c.request(API_VERSIONS, 0).i16() == 0
                return count

        for values, expected in (
            ({"max.connections": "5"}, 4),
            ({"listener.name.plaintext.max.connections": "4"}, 3),
            ({"max.connections.per.ip": "2", "max.connections.per.ip.overrides": "10.0.0.1:9"}, 1),
            ({"max.connections.per.ip": "0", "max.connections.per.ip.overrides": "127.0.0.1:3"}, 2),
            ({"max.connection.creation.rate": "0"}, 0),
            ({"listener.name.plaintext.max.connection.creation.rate": "0"}, 0),
        ):
            assert (admin.alter_config("1", values, kind=BROKER), admitted()) == (0, expected), f"{values}, with one open"
            admin.alter_config("1", values, DELETE, BROKER)
        assert admitted() == 6, "without limits"
        set_quota(admin, {"ip": "::ffff:127.0.0.1"}, connection_creation_rate=1)
        assert 2 <= admitted(30) < 30, "the rate of an address"


def test_quotas_in_a_cluster(folder):
    voters = dict(zip((1, 2), free_ports(2)))
    with Node(folder, 1, voters).spawn() as one, Node(folder, 2, voters).start() as two, one.connect(30) as admin:

        def mutate(node, api, version, *topics, **more):
            with node.connect(30) as c:
                reply = ask(c, api, version, client="maker", Topics=topics, **more)
                return sorted(found(reply, "ErrorCode")), reply["ThrottleTimeMs"] > 0 and is_muted(c)

        def new(name):
            return {"Name": name, "NumPartitions": 2, "ReplicationFactor": 1}

        set_quota(admin, {"user": None, "client-id": "maker"}, controller_mutation_rate=0.01)
        assert mutate(one, "CreateTopics", 7, new("a"), new("b")) == ([0, THROTTLING_QUOTA_EXCEEDED], True), (
            "the topic that exceeds the mutation quota is created, the next is not"
        )
        refused = ([THROTTLING_QUOTA_EXCEEDED], True)
        assert mutate(two, "CreatePartitions", 3, {"Name": "a", "Count": 3, "Assignments": None}) == refused, (
            "nor are partitions, through another broker"
        )
        assert mutate(two, "DeleteTopics", 6, {"Name": "a"}) == refused, "nor is a topic deleted"
        assert mutate(two, "CreateTopics", 5, new("b")) == ([0], True), "an old client is only muted"

        set_quota(admin, {"user": None}, consumer_byte_rate=1)
        admin.alter_config("1", {"max.connections": "0", "max.connection.creation.rate": "0"}, kind=BROKER)
        assert_becomes(one.answers, False, "a broker that admits no client")
        ask(
            admin,
            "CreateTopics",
            7,
            Topics=[
                {
                    "Name": "t",
                    "NumPartitions": -1,
                    "ReplicationFactor": -1,
                    "Assignments": [{"BrokerIds": [1, 2]}],
                    "Configs": [{"Name": "min.insync.replicas", "Value": "2"}],
                }
            ],
        )
        assert_becomes(
            lambda: [admin.produce("t", BATCH)[0] for _ in range(3)], [0] * 3, "admits its follower and does not throttle it"
        )


@pytest.mark.speed
@pytest.mark.alone
def test_rates(folder):
    quota, count = 2_000_000, 42_000

    def judge(what, began):
        rate = count * 1000 / (time.monotonic() - began + 1)  # with the burst of one second
        assert 0.9 < rate / quota < 1.1, f"librdkafka {what} {rate:,.0f} bytes a second under a quota of {quota:,}"

    with Broker(folder, "rates", settings=["quota.window.num=1"]).start() as broker, broker.connect() as admin:
        admin.create_topic("t")
        set_quota(admin, {"user": None}, producer_byte_rate=quota, consumer_byte_rate=quota)
        servers = {"bootstrap.servers": f"127.0.0.1:{broker.port}"}
        writers, began = [Producer({**servers, "batch.size": 100_000}) for _ in range(4)], time.monotonic()
        for i in range(count):
            writers[i % 4].produce("t", bytes(1000))
        assert sum(w.flush(60) for w in writers) == 0
        judge("produces, on four connections,", began)
        reader, began, seen = Consumer({**servers, "group.id": "g"}), time.monotonic(), 0
        reader.assign([TopicPartition("t", 0, 0)])
        while seen < count and time.monotonic() < began + 60:
            seen += len(reader.consume(1000, 0.1))
        judge("consumes", began)


def test_quotas_of_clients(folder):
    ca, port = Authority(folder), free_ports(1)[0]
    users = {name: ca.client(ca.issue(name)) for name in ("ann", "bob")}
    broker = Broker(
        folder,
        settings=[
            "loops=2",
            "ssl.client.auth=required",
            *ca.settings(ca.issue("broker")),
            "offsets.topic.num.partitions=1",
            "share.coordinator.state.topic.num.partitions=1",
        ],
    )
    broker.settings[0] += f",SSL://127.0.0.1:{port}"
    with broker.start(), broker.connect() as admin:
        admin.create_topic("t")
        producers(broker, admin, lambda user: Connection(port, tls=users[user]))
        consumers(broker, admin)
        streams_groups(admin)
