"""ACLs: every API for anonymous clients, users with and without ACLs and super users; sessions, subscriptions, the internal
listener and the audit log. The broker and the controller are separate nodes, so requests for the controller are forwarded.
"""

import collections
import json
import re
import uuid

import pytest

from lib.clusters.nodes import Split
from lib.harness import Connection, assert_becomes, batch, eventually, free_ports, i64, poll_until
from lib.protocol.authorization_rows import (
    ALL,
    AUTHORIZER,
    CLUSTER,
    CLUSTER_ACTION,
    CREATE,
    DENIAL,
    DENY,
    DESCRIBE,
    GROUP,
    MECHANISM,
    PASSWORD,
    PREFIXED,
    READ,
    TOPIC,
    TRANSACTIONAL_ID,
    WRITE,
    Need,
    acl,
    acl_filter,
    cluster,
    create_acls,
    rows,
    streams_join,
    succeeds,
)
from lib.protocol.logins import log_in
from lib.protocol.messages import APIS, ask, errors, found, receive, send, within

TOKENS_NEED_LOGIN, TOKEN_AUTHORIZATION_FAILED = 64, 65
T = "app.topic"
LOOPS = 2


def two_nodes(folder):
    folder.mkdir()
    ports = free_ports(2)
    return Split(folder, 1, "controller", {1: ports[0]}, ports[0]), Split(folder, 2, "broker", {1: ports[0]}, ports[1]), ports


class Secured:
    def __init__(self, folder):
        self.controller, self.broker, self.internal_ports = two_nodes(folder)
        self.port, self.second_controller_port = free_ports(2)
        users = folder / "users"
        users.touch(0o600)
        users.write_text("".join(f"{name}={PASSWORD}\n" for name in ("node", "admin", "ann", "bob")))
        self.broker.settings[0] += f",USERS://127.0.0.1:{self.port},SECOND://127.0.0.1:{self.second_controller_port}"
        for node in self.controller, self.broker:
            node.settings = [s for s in node.settings if not s.startswith("offsets.topic.replication")] + [
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,SECOND:SASL_PLAINTEXT",
                "controller.listener.names=CONTROLLER,SECOND",
                f"sasl.enabled.mechanisms={MECHANISM}",
                f"sasl.mechanism.controller.protocol={MECHANISM}",
                "sasl.username=node",
                f"sasl.password={PASSWORD}",
                f"bootstrap.users.file={users}",
                f"delegation.token.secret.key={PASSWORD * 2}",
                AUTHORIZER,
                "super.users=User:node;User:admin",
                "transaction.state.log.num.partitions=1",
                "share.coordinator.state.topic.num.partitions=1",
                f"loops={LOOPS}",
            ]
        self.controller.spawn()
        self.start_broker()
        self.topic_id = self.new_topic(T)

    def start_broker(self):
        self.broker.start()
        self.admin, self.ann, self.bob = (self.connect(name) for name in ("admin", "ann", "bob"))
        self.anonymous = self.broker.connect(30)
        # Connections are given to the loops in turn. Two turns reach every loop, even if another connection comes in between.
        self.admins_on_all_loops = [self.connect("admin") for _ in range(2 * LOOPS)]

    def connect(self, user, port=None, first=lambda c: None):
        c = Connection(port or self.port, 30)
        first(c)
        log_in(c, MECHANISM, user, PASSWORD)
        return c

    def id_of(self, topic):
        return ask(self.admin, "Metadata", 12, Topics=[dict(Name=topic)], AllowAutoTopicCreation=False)["Topics"][0]["TopicId"]

    def new_topic(self, name):
        self.admin.create_topic(name)
        eventually(lambda: any(self.id_of(name)))
        return self.id_of(name)

    def set_acls(self, acls):
        ask(self.admin, "DeleteAcls", 3, Filters=[acl_filter()])
        self.await_acls(0)
        create_acls(self.admin, acls)
        self.await_acls(len(acls))

    def await_acls(self, count):
        """Each loop of the broker takes over a change of the metadata at its own moment."""
        for c in self.admins_on_all_loops:
            eventually(lambda c=c: len(found(ask(c, "DescribeAcls", 3, **acl_filter()), "Host")) == count, 30)

    def grant(self, *needs):
        self.set_acls([acl(Need(*need)) for need in needs])


def join(c, group, member="m", **subscription):
    return succeeds(
        c,
        "ConsumerGroupHeartbeat",
        1,
        GroupId=group,
        MemberId=member,
        RebalanceTimeoutMs=60_000,
        TopicPartitions=[],
        **subscription,
    )


def closes(request):
    try:
        request()
    except EOFError, ConnectionError:
        return True
    return False


def join_groups(s):
    join(s.admin, "app.Consumer", SubscribedTopicNames=[T])
    succeeds(s.admin, "StreamsGroupHeartbeat", 0, GroupId="app.Streams", **streams_join(T))
    assert eventually(
        lambda: found(
            succeeds(s.admin, "ShareGroupHeartbeat", 1, GroupId="app.Share", MemberId="m", SubscribedTopicNames=[T]), "TopicId"
        ),
        30,
    )


class Matrix:
    def __init__(self, s, every_version):
        self.s, self.every_version, self.connection, self.requests = s, every_version, None, 0
        by_key = {api.key: api for api in APIS.values()}
        self.advertised = {
            by_key[k["ApiKey"]].name: [
                v for v in range(k["MinVersion"], k["MaxVersion"] + 1) if within(by_key[k["ApiKey"]].versions, v)
            ]
            for k in ask(s.admin, "ApiVersions", 0)["ApiKeys"]
        }
        for verb in "Initialize", "Read", "Write", "Delete":  # not advertised to clients, who can send them nevertheless
            self.advertised[f"{verb}ShareGroupState"] = [0]
        self.rows = rows("app", s.topic_id, s.new_topic, self.share_session)
        self.absent = rows("absent", s.topic_id, s.id_of, self.share_session)

    def share_session(self, group):
        member = str(uuid.uuid4())
        ask(self.connection, "ShareFetch", 1, GroupId=group, MemberId=member)
        return member

    def responses(self, row, connection):
        self.connection = connection
        versions = [v for v in self.advertised[row.api] if within(row.versions, v)]
        for v in versions if self.every_version else sorted({versions[0], versions[-1]}):
            self.requests += 1
            yield v, ask(connection, row.api, v, **{k: f() if callable(f) else f for k, f in row.fields.items()})

    def mistakes(self, row, connection, lacking):
        """The responses that do not fit a client that is `lacking` this need (None: nothing)."""
        if row.nodes_only:
            lacking = row.needs[0]
        for version, r in self.responses(row, connection):
            if "DelegationToken" in row.api and connection is self.s.anonymous:
                right = errors(r) == {TOKENS_NEED_LOGIN}
            elif row.shows:
                right = not errors(r) and (row.shows in repr(r)) == (lacking is None)
            elif lacking:
                right = errors(r) == {row.error or DENIAL[lacking.kind]}
            else:
                right = not errors(r) & set(DENIAL.values())
            if not right:
                yield version, r

    def cases(self, needs):
        """Sets the ACLs of each case; yields its name, its connection and the first need that is not met."""
        s, allows, first = self.s, [acl(n) for n in needs], needs[0] if needs else None
        s.set_acls(allows + [acl(n, "User:admin", DENY) for n in needs])
        yield from [("anonymous", s.anonymous, first), ("literal", s.ann, None), ("super user", s.admin, None)]
        s.set_acls([])
        yield "no ACL", s.ann, first
        s.set_acls([acl(n if n.kind == CLUSTER else n._replace(name=n.name[:-2]), pattern=PREFIXED) for n in needs])
        yield "prefixed", s.ann, None
        for need in needs:
            s.set_acls(allows + [acl(need, permission=DENY)])
            yield f"deny {need.name} over allow", s.ann, need

    def check(self):
        missing = [
            (api, v)
            for api, versions in self.advertised.items()
            for v in versions  # every connection here logs in
            if not api.startswith("Sasl") and not any(r.api == api and within(r.versions, v) for r in self.rows)
        ]
        assert missing == [], f"every version of the {len(self.advertised)} advertised APIs has a row"
        wrong = collections.defaultdict(list)
        for needs in dict.fromkeys(row.needs for row in self.rows):
            if any(r.needs == needs and r.api.endswith("GroupDescribe") for r in self.rows):
                join_groups(self.s)  # the members' sessions may have expired
            for case, connection, lacking in self.cases(needs):
                for row, twin in ((r, t) for r, t in zip(self.rows, self.absent) if r.needs == needs):
                    wrong[row.api] += [(case, *m) for m in self.mistakes(row, connection, lacking)]
                    if case == "no ACL" and needs and not callable(row.fields.get("Topics")):
                        existing, absent = (repr(list(self.responses(r, connection))) for r in (row, twin))
                        if existing != absent.replace("absent.", "app."):
                            wrong[row.api].append(("shows what exists", existing, absent))
        for api in sorted(wrong):
            assert wrong[api][:2] == [], api
        print(f"# {len(self.rows)} rows, {self.requests} requests")


@pytest.fixture
def s(folder):
    """A controller and a broker with users, a topic, groups of every kind, a transactional id and a token."""
    s = Secured(folder / "secured")
    succeeds(s.admin, "OffsetCommit", 8, GroupId="app.group", Topics=[dict(Name=T, Partitions=[{}])])
    succeeds(s.admin, "InitProducerId", 0, TransactionalId="app.txn", TransactionTimeoutMs=60_000)
    succeeds(s.admin, "AlterShareGroupOffsets", 0, GroupId="app.idle", Topics=[dict(TopicName=T, Partitions=[{}])])
    succeeds(s.bob, "CreateDelegationToken", 2)
    join_groups(s)
    return s


@pytest.mark.parametrize(
    "every_version",
    [pytest.param(False, id="oldest_and_newest"), pytest.param(True, id="every_version", marks=pytest.mark.long_broker)],
)
def test_every_api(s, every_version):
    Matrix(s, every_version).check()


def test_audit(s):
    def logged(node, **fields):
        events = [json.loads(line) for line in re.findall(r" audit +(\{.*)\n", node.log())]
        return any(fields.items() <= event.items() for event in events)

    s.ann.fetch('a"\nb', 0)
    s.ann.create_topic("forbidden")
    s.admin.alter_config(T, {"retention.ms": "987654321"})
    ann = dict(principal="User:ann", host="127.0.0.1", listener="USERS")
    for what, node, fields in [
        ("a login", s.broker, dict(event="login", mechanism=MECHANISM, **ann)),
        ("a denial", s.broker, dict(event="denial", api="Fetch", operation="READ", resource='a"\nb', **ann)),
        ("a denial of a forwarded request", s.controller, dict(event="denial", resource="forbidden", **ann)),
        (
            "a change, without values",
            s.controller,
            dict(event="change", principal="User:admin", subject=f"configuration of topic {T}: retention.ms"),
        ),
    ]:
        assert_becomes(lambda: logged(node, **fields), True, f"the audit log has {what}")
    assert "millrace_authorization_denials_total 1\n" in s.broker.get("/metrics")[1], "denials are counted"


def test_topics(s):
    for host, error in ("127.0.0.2", 29), ("127.0.0.1", 0):
        s.set_acls([acl(Need(TOPIC, "mine", ALL), host=host)])
        assert (s.ann.create_topic("mine"), s.ann.list_offset("mine", -2)[0] == 29) == (error, error == 29), f"an ACL for {host}"
    r = ask(
        s.ann,
        "IncrementalAlterConfigs",
        1,
        Resources=[dict(ResourceType=k, ResourceName=n) for k, n in ((2, T), (8, "2"), (2, "mine"))],
    )
    assert found(r, "ErrorCode") == [29, 31, 0], "each resource of a request has its own error"
    for api, version in ("Metadata", 12), ("DeleteTopics", 6):
        r = ask(s.ann, api, version, Topics=[dict(Name=None, TopicId=s.topic_id)])
        assert found(r, "Name") == [None], f"{api} does not tell the name behind an id"
    s.grant((TOPIC, "*", DESCRIBE), (TOPIC, "auto.yes", CREATE), (TOPIC, "blind", CREATE))
    r = ask(s.ann, "Metadata", 12, Topics=[dict(Name="auto.no"), dict(Name="auto.yes")])
    assert (max(errors(r)), poll_until(lambda: any(s.id_of("auto.yes"))), any(s.id_of("auto.no"))) == (29, True, False), (
        "automatic creation needs CREATE"
    )
    (r,) = ask(s.ann, "CreateTopics", 7, Topics=[dict(Name="blind", NumPartitions=1, ReplicationFactor=1)])["Topics"]
    assert (r["ErrorCode"], r["TopicConfigErrorCode"], r["Configs"]) == (0, 29, []), (
        "a new topic's configuration needs DESCRIBE_CONFIGS"
    )
    s.grant((TOPIC, T, READ), (GROUP, "*", READ), cluster(DESCRIBE))
    reads, describes = 1 << READ | 1 << DESCRIBE, 1 << DESCRIBE
    for api, version, fields, expected in [
        (
            "Metadata",
            8,
            dict(Topics=None, IncludeTopicAuthorizedOperations=True, IncludeClusterAuthorizedOperations=True),
            [reads, describes],
        ),
        ("DescribeTopicPartitions", 0, {}, [reads]),
        ("DescribeCluster", 0, dict(IncludeClusterAuthorizedOperations=True), [describes]),
        ("DescribeGroups", 5, dict(Groups=["app.group"], IncludeAuthorizedOperations=True), [reads]),
        ("ShareGroupDescribe", 1, dict(GroupIds=["app.Share"], IncludeAuthorizedOperations=True), [reads]),
    ]:
        assert found(ask(s.ann, api, version, **fields), "AuthorizedOperations") == expected, f"authorized operations in {api}"


def test_writes(s):
    s.grant((TOPIC, "*", WRITE), (TRANSACTIONAL_ID, "own", WRITE))
    assert s.ann.produce(T, batch([b"v"], attributes=16, producer=(5, 0, 0)))[0] == 53, (
        "a transactional batch needs a transactional id"
    )

    def write_offsets():  # to a partition that does not exist, so that nothing is written
        return errors(
            ask(
                s.ann,
                "Produce",
                9,
                client="__admin_client",
                Acks=1,
                TimeoutMs=9000,
                TopicData=[dict(Name="__consumer_offsets", PartitionData=[dict(Index=999, Records=batch([b"v"]))])],
            )
        )

    assert list(write_offsets()) == [17], "the client id __admin_client alone opens no internal topic"
    s.grant((TOPIC, "*", WRITE), cluster(CLUSTER_ACTION))
    assert list(write_offsets()) == [3], "with CLUSTER_ACTION it does"

    s.new_topic("open")
    s.grant((TOPIC, "open", WRITE), (TRANSACTIONAL_ID, "own", WRITE))
    _, producer, epoch = s.ann.init_producer("own")
    data = [dict(Records=batch([b"v"], attributes=16, producer=(producer, epoch, 0)))]
    r = ask(
        s.ann,
        "Produce",
        12,
        TransactionalId="own",
        Acks=-1,
        TimeoutMs=20_000,
        TopicData=[dict(Name=n, PartitionData=data) for n in (T, "open")],
    )

    def topics(c):
        return found(ask(c, "DescribeTransactions", 0, TransactionalIds=["own"]), "Topic")

    assert (found(r, "ErrorCode"), topics(s.admin)) == ([29, 0], ["open"]), "a denied topic is not added to the transaction"
    s.grant((TRANSACTIONAL_ID, "own", DESCRIBE), (GROUP, "*", DESCRIBE))
    assert topics(s.ann) == [], "DescribeTransactions leaves out hidden topics"
    for api, version, group in ("OffsetFetch", 8, "app.group"), ("DescribeShareGroupOffsets", 0, "app.Share"):
        seen = [T in repr(succeeds(c, api, version, Groups=[dict(GroupId=group, Topics=None)])) for c in (s.admin, s.ann)]
        assert seen == [True, False], f"{api} for all topics leaves out hidden ones"


def test_sessions(s):
    topic_id = s.new_topic("live")
    everyone = [acl(Need(GROUP, "*", READ), "User:*")]
    s.set_acls(everyone + [acl(Need(TOPIC, "live", READ), "User:*")])
    session = s.ann.fetch("live", 0, session=(0, 0))["session"]
    assert s.bob.fetch("live", 0, session=(session, 1))["top"] == 70, "another principal cannot use a fetch session"
    s.bob.fetch("live", 0, session=(session, -1))
    assert s.ann.fetch("live", 0, session=(session, 1))["top"] == 0, "or close it"
    member = dict(GroupId="sharing", MemberId="m")
    succeeds(s.ann, "ShareFetch", 1, Topics=[dict(TopicId=topic_id, Partitions=[{}])], **member)
    assert [errors(ask(s.bob, "ShareFetch", 1, ShareSessionEpoch=e, **member)) for e in (1, -1, 0)] == [{122}] * 3, (
        "nor use, close or reopen a share session"
    )
    send(s.bob, "Fetch", 12, MaxWaitMs=25_000, MinBytes=1, Topics=[dict(Topic="live", Partitions=[dict(PartitionMaxBytes=1000)])])
    s.set_acls(everyone)
    s.admin.produce("live", batch([b"later"]))
    for what, r in [
        ("a waiting fetch", receive(s.bob, "Fetch", 12)),
        ("a fetch session", ask(s.ann, "Fetch", 12, SessionId=session, SessionEpoch=2)),
        ("a share session", ask(s.ann, "ShareFetch", 1, ShareSessionEpoch=1, MaxRecords=1, MaxBytes=1000, **member)),
    ]:
        assert (errors(r), any(found(r, "Records"))) == ({29}, False), f"{what} gets no records after its ACL is deleted"


def test_waiting_share_fetch(s):
    topics = [dict(TopicId=s.new_topic("queue"), Partitions=[{}])]
    s.grant((GROUP, "waiting", READ), (TOPIC, "queue", READ))
    succeeds(s.ann, "AlterShareGroupOffsets", 0, GroupId="waiting", Topics=[dict(TopicName="queue", Partitions=[{}])])
    send(s.ann, "ShareFetch", 1, GroupId="waiting", MemberId="m", MaxWaitMs=25_000, MaxRecords=1, MaxBytes=1000, Topics=topics)
    s.new_topic("meanwhile")  # the fetch has arrived long before this is done
    create_acls(s.admin, [acl(Need(GROUP, "waiting", READ), permission=DENY)])
    s.await_acls(3)
    s.admin.produce("queue", batch([b"later"]))
    r = receive(s.ann, "ShareFetch", 1)
    assert (errors(r), any(found(r, "Records"))) == ({30}, False), (
        "a waiting share fetch gets no records after READ on its group is denied"
    )


def test_subscriptions(s):
    ids = [s.new_topic(name) for name in ("re.a", "re.b")]

    def beat(c=s.ann, member="m"):
        return join(c, "regex", member, SubscribedTopicRegex="re[.].*")

    def epoch_after_heartbeats():
        beat(), beat(s.admin, "other")
        return found(ask(s.admin, "ConsumerGroupDescribe", 0, GroupIds=["regex"]), "GroupEpoch")

    s.grant((GROUP, "*", READ), (TOPIC, "re.a", READ))
    assert_becomes(lambda: found(beat(), "TopicId"), ids[:1], "a regular expression matches only visible topics")
    s.grant((GROUP, "*", READ), (TOPIC, "*", READ))
    assert_becomes(lambda: sorted(found(beat(), "TopicId")), sorted(ids), "and follows the ACLs")
    s.grant((GROUP, "*", READ), (TOPIC, "re.a", READ))
    assert_becomes(
        lambda: epoch_after_heartbeats() == epoch_after_heartbeats(), True, "members with different ACLs do not rebalance forever"
    )

    s.grant((GROUP, "*", READ), (TOPIC, "*", DESCRIBE), (TOPIC, "store.yes", CREATE))
    no, _ = (succeeds(s.ann, "StreamsGroupHeartbeat", 0, GroupId=n, **streams_join(T, [n])) for n in ("store.no", "store.yes"))
    assert ("not authorized" in repr(no), poll_until(lambda: any(s.id_of("store.yes"))), any(s.id_of("store.no"))) == (
        True,
        True,
        False,
    ), "the internal topics of a streams group need CREATE"


def test_internal_listener(s):
    published_api, no_tags = 20_005, b"\0"
    s.grant(cluster(ALL))
    for user, refused in ("ann", True), ("node", False):
        private = s.connect(user, s.internal_ports[1])
        public = s.connect(user, s.internal_ports[1], lambda c: ask(c, "ApiVersions", 0))
        assert [
            closes(lambda: private.request(published_api, 0, no_tags + i64(0))),
            closes(lambda: ask(public, "Metadata", 1)),
        ] == [refused] * 2, f"the internal listener {'refuses' if refused else 'serves'} User:{user}"
        second = s.connect(user, s.second_controller_port)
        assert closes(lambda: second.request(published_api, 0, no_tags + i64(0))) == refused, (
            "and so does a second controller listener"
        )


def test_restart(s):
    s.grant((TOPIC, T, READ))
    token = succeeds(s.admin, "CreateDelegationToken", 2)["TokenId"]
    for node in s.broker, s.controller:
        node.stop()
        node.settings.append("allow.everyone.if.no.acl.found=true")
    s.controller.spawn()
    s.start_broker()
    assert [c.fetch(topic, 0)["error"] == 29 for c, topic in ((s.bob, T), (s.ann, T), (s.bob, "live"))] == [True, False, False], (
        "after a restart, allow.everyone.if.no.acl.found opens only topics without ACLs"
    )
    made = ask(s.ann, "CreateDelegationToken", 3, OwnerPrincipalType="User", OwnerPrincipalName="admin")
    assert made["ErrorCode"] == TOKEN_AUTHORIZATION_FAILED, "it gives nobody a token of a super user"
    assert [token in found(ask(c, "DescribeDelegationToken", 3, Owners=None), "TokenId") for c in (s.admin, s.ann)] == [
        True,
        False,
    ], "nor an existing token of another user"


def test_a_controller_without_an_authorizer(folder):
    folder /= "nodes"
    controller, broker, _ = two_nodes(folder)
    (port,) = free_ports(1)
    (folder / "users").touch(0o600)
    (folder / "users").write_text(f"ann={PASSWORD}\n")
    broker.settings[0] += f",SASL_PLAINTEXT://127.0.0.1:{port}"
    broker.settings += [f"bootstrap.users.file={folder / 'users'}", f"sasl.enabled.mechanisms={MECHANISM}"]
    with controller, broker:
        controller.spawn()
        broker.spawn(more=[AUTHORIZER, "super.users=User:ANONYMOUS"])
        assert poll_until(broker.answers, 30), broker.log()
        assert broker.connect().create_topic("allowed") == 0, "a super user's request is forwarded"
        c = Connection(port)
        log_in(c, MECHANISM, "ann", PASSWORD)
        assert (closes(lambda: c.create_topic("unchecked")), broker.connect().list_offset("unchecked", -2)[0]) == (True, 3), (
            "a request that nobody can authorize is not run"
        )
