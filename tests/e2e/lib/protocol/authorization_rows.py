"""For every API: the ACLs that it needs according to Kafka's documentation, and a request that needs them. test_authorization.py
generates its checks from this table, and fails if a broker advertises an API or a version that has no row."""

import collections

from lib.harness import batch, poll_until
from lib.protocol.messages import ask, errors

TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, TOKEN, USER = range(2, 8)
(
    ANY,
    ALL,
    READ,
    WRITE,
    CREATE,
    DELETE,
    ALTER,
    DESCRIBE,
    CLUSTER_ACTION,
    DESCRIBE_CONFIGS,
    ALTER_CONFIGS,
    IDEMPOTENT_WRITE,
    CREATE_TOKENS,
    DESCRIBE_TOKENS,
) = range(1, 15)
LITERAL, PREFIXED = 3, 4
DENY, ALLOW = 2, 3
DENIAL = {TOPIC: 29, GROUP: 30, CLUSTER: 31, TRANSACTIONAL_ID: 53, USER: 65}

Need = collections.namedtuple("Need", "kind name operation")
# needs: in the order in which the broker checks them. fields: values, or functions that return them.
# shows: a denial is no error, but removes this text from the response. error: replaces the usual error of a denial.
# nodes_only: refused on a client listener whatever the ACLs say.
Row = collections.namedtuple("Row", "api needs fields versions shows error nodes_only")


def acl(need, principal="User:ann", permission=ALLOW, pattern=LITERAL, host="*"):
    return dict(
        ResourceType=need.kind,
        ResourceName=need.name,
        ResourcePatternType=pattern,
        Principal=principal,
        Host=host,
        Operation=need.operation,
        PermissionType=permission,
    )


def acl_filter(principal=None):
    return dict(
        ResourceTypeFilter=ANY,
        ResourceNameFilter=None,
        PatternTypeFilter=ANY,
        PrincipalFilter=principal,
        HostFilter=None,
        Operation=ANY,
        PermissionType=ANY,
    )


def create_acls(connection, acls):
    if acls and (failed := errors(ask(connection, "CreateAcls", 3, Creations=acls))):
        raise RuntimeError(f"CreateAcls: {failed}")


def cluster(operation):
    return Need(CLUSTER, "kafka-cluster", operation)


def streams_join(source, changelogs=()):
    part = dict(SubtopologyId="0", SourceTopics=[source], StateChangelogTopics=[dict(Name=name) for name in changelogs])
    return dict(
        MemberId="m",
        RebalanceTimeoutMs=60_000,
        ProcessId="p",
        ActiveTasks=[],
        StandbyTasks=[],
        WarmupTasks=[],
        Topology=dict(Subtopologies=[part]),
    )


def rows(prefix, topic_id, new_topic, share_session):
    """All names begin with `prefix`. new_topic(name) creates a topic and returns its id. share_session(group) opens a session
    on the connection under test and returns its member id."""
    t, g, x = f"{prefix}.topic", f"{prefix}.group", f"{prefix}.txn"
    out = []

    def row(api, *needs, versions="0+", shows=None, error=None, nodes_only=False, **fields):
        out.append(Row(api, needs, fields, versions, shows, error, nodes_only))

    def topic(operation, name=t):
        return Need(TOPIC, name, operation)

    def group(operation, name=g):
        return Need(GROUP, name, operation)

    def txn(operation):
        return Need(TRANSACTIONAL_ID, x, operation)

    def data(**how):
        return [dict(Name=t, TopicId=topic_id, PartitionData=[dict(Records=batch([b"v"], **how))])]

    named = [dict(Name=t, Partitions=[{}])]
    by_id = [dict(TopicId=topic_id, Partitions=[{}])]
    either = [{**named[0], **by_id[0]}]
    numbered = [dict(Name=t, Partitions=[0])]
    indexed = [dict(Name=t, PartitionIndexes=[0])]
    fetched = [dict(Topic=t, TopicId=topic_id, Partitions=[{}])]

    # Records and topics.
    row("Produce", topic(WRITE), Acks=1, TimeoutMs=9000, TopicData=data())
    row("Produce", txn(WRITE), topic(WRITE), TransactionalId=x, Acks=1, TopicData=data(attributes=16, producer=(10**9, 0, 0)))
    row("Fetch", topic(READ), Topics=fetched)
    row("Fetch", cluster(CLUSTER_ACTION), versions="4-14", nodes_only=True, ReplicaId=7, Topics=fetched)
    row("ListOffsets", topic(DESCRIBE), ReplicaId=-1, Topics=named)
    row("OffsetForLeaderEpoch", topic(DESCRIBE), Topics=[dict(Topic=t, Partitions=[{}])])
    row("DescribeProducers", topic(READ), Topics=indexed)
    row("DeleteRecords", topic(DELETE), Topics=named)
    row("Metadata", topic(DESCRIBE), Topics=[dict(Name=t)])
    for name in None, "":
        row("Metadata", topic(DESCRIBE), versions="12+", Topics=[dict(Name=name, TopicId=topic_id)])
    row("Metadata", topic(DESCRIBE), versions="1+", shows=t, Topics=None)
    row("DescribeTopicPartitions", topic(DESCRIBE), Topics=[dict(Name=t)])
    row("DescribeTopicPartitions", topic(DESCRIBE), shows=t)
    for need in topic(CREATE), cluster(CREATE):
        row("CreateTopics", need, error=29, Topics=[dict(Name=t, NumPartitions=1, ReplicationFactor=1)])
    row("CreatePartitions", topic(ALTER), Topics=[dict(Name=t, Count=1, Assignments=None)])
    old = f"{prefix}.old"
    row("DeleteTopics", topic(DELETE, old), TimeoutMs=9000, TopicNames=lambda: new_topic(old) and [old], Topics=[dict(Name=old)])
    row(
        "DeleteTopics",
        topic(DELETE, old),
        TimeoutMs=9000,
        versions="6+",
        Topics=lambda: [dict(Name=None, TopicId=new_topic(old))],
    )
    for kind, name, need in (2, t, topic), (32, g, group), (4, "", cluster), (8, "2", cluster), (16, "metrics", cluster):
        resources = [dict(ResourceType=kind, ResourceName=name)]
        row("DescribeConfigs", need(DESCRIBE_CONFIGS), Resources=resources)
        for api in "AlterConfigs", "IncrementalAlterConfigs":
            row(api, need(ALTER_CONFIGS), Resources=resources, ValidateOnly=True)
    letters = [dict(ResourceType=32, ResourceName=g, Configs=[dict(Name="errors.deadletterqueue.topic.name", Value=t)])]
    for api in "AlterConfigs", "IncrementalAlterConfigs":
        row(api, group(ALTER_CONFIGS), topic(WRITE), Resources=letters, ValidateOnly=True)

    # Groups.
    for kind, need in enumerate([group(DESCRIBE), txn(DESCRIBE), cluster(CLUSTER_ACTION)]):
        row("FindCoordinator", need, versions=("0+", "1+", "6+")[kind], KeyType=kind, Key=need.name, CoordinatorKeys=[need.name])
    for api in "JoinGroup", "Heartbeat", "LeaveGroup":
        row(api, group(READ), GroupId=g, MemberId="unknown")
    row("SyncGroup", group(READ), GroupId=g, MemberId="unknown", ProtocolType="consumer", ProtocolName="range")
    row("OffsetCommit", group(READ), topic(READ), GroupId=g, Topics=either)
    row(
        "OffsetFetch",
        group(DESCRIBE),
        topic(DESCRIBE),
        GroupId=g,
        Topics=indexed,
        Groups=[dict(GroupId=g, Topics=[dict(indexed[0], TopicId=topic_id)])],
    )
    row("OffsetDelete", group(DELETE), topic(READ), GroupId=g, Topics=[dict(Name=t, Partitions=[dict(PartitionIndex=1)])])
    row("DescribeGroups", group(DESCRIBE), Groups=[g])
    for need in group(DESCRIBE), cluster(DESCRIBE):
        row("ListGroups", need, shows=g)
    row("DeleteGroups", group(DELETE, old), GroupsNames=[old])
    for api in "ConsumerGroupHeartbeat", "ShareGroupHeartbeat":
        row(api, group(READ), topic(DESCRIBE), GroupId=g, MemberId="unknown", MemberEpoch=9, SubscribedTopicNames=[t])
    row("StreamsGroupHeartbeat", group(READ), topic(DESCRIBE), GroupId=g, MemberEpoch=9, **streams_join(t))
    row("StreamsGroupTopologyDescriptionUpdate", group(READ), GroupId=g, MemberId="stranger")
    for kind in "Consumer", "Share", "Streams":  # each has a member with an assignment
        row(f"{kind}GroupDescribe", group(DESCRIBE, f"{prefix}.{kind}"), topic(DESCRIBE), GroupIds=[f"{prefix}.{kind}"])
    idle = f"{prefix}.idle"  # a share group without members
    session = dict(GroupId=idle, MemberId=lambda: share_session(idle), ShareSessionEpoch=1)
    row("ShareFetch", group(READ, idle), topic(READ), MaxRecords=1, MaxBytes=1000, Topics=by_id, **session)
    row(
        "ShareAcknowledge",
        group(READ, idle),
        topic(READ),
        **session,
        Topics=[dict(TopicId=topic_id, Partitions=[dict(AcknowledgementBatches=[dict(AcknowledgeTypes=[1])])])],
    )
    row(
        "DescribeShareGroupOffsets",
        group(DESCRIBE, idle),
        topic(DESCRIBE),
        Groups=[dict(GroupId=idle, Topics=[dict(TopicName=t, Partitions=[0])])],
    )
    row("AlterShareGroupOffsets", group(READ, idle), topic(READ), GroupId=idle, Topics=[dict(TopicName=t, Partitions=[{}])])
    row("DeleteShareGroupOffsets", group(DELETE, idle), topic(READ), GroupId=idle, Topics=[dict(TopicName=t)])
    row("ReadShareGroupStateSummary", cluster(CLUSTER_ACTION), GroupId=g, Topics=by_id)
    for verb in "Initialize", "Read", "Write", "Delete":
        row(f"{verb}ShareGroupState", cluster(CLUSTER_ACTION), nodes_only=True, GroupId=g, Topics=by_id)

    # Transactions. The producer id is unknown, so that nothing changes.
    stranger = dict(TransactionalId=x, ProducerId=10**9)
    for need in cluster(IDEMPOTENT_WRITE), topic(WRITE):
        row("InitProducerId", need, error=31, TransactionalId=None)
    row("InitProducerId", txn(WRITE), TransactionalId=x, TransactionTimeoutMs=60_000)
    row(
        "AddPartitionsToTxn",
        txn(WRITE),
        topic(WRITE),
        V3AndBelowTransactionalId=x,
        V3AndBelowProducerId=10**9,
        V3AndBelowTopics=numbered,
        Transactions=[dict(stranger, Topics=numbered)],
    )
    row("AddOffsetsToTxn", txn(WRITE), group(READ), GroupId=g, **stranger)
    row("TxnOffsetCommit", txn(WRITE), group(READ), topic(READ), GroupId=g, Topics=either, **stranger)
    row("EndTxn", txn(WRITE), **stranger)
    for operation in ALTER, CLUSTER_ACTION:
        row("WriteTxnMarkers", cluster(operation), Markers=[dict(ProducerId=10**9, Topics=indexed)])
    row("DescribeTransactions", txn(DESCRIBE), TransactionalIds=[x])
    row("ListTransactions", txn(DESCRIBE), shows=x)

    # The cluster.
    row("DescribeLogDirs", cluster(DESCRIBE), versions="1-2", shows="LogDir")  # these versions have no error code
    row("DescribeLogDirs", cluster(DESCRIBE), versions="3+")
    for api in "ListPartitionReassignments", "DescribeQuorum", "DescribeUserScramCredentials":
        row(api, cluster(DESCRIBE))
    for api in "ListConfigResources", "DescribeClientQuotas":
        row(api, cluster(DESCRIBE_CONFIGS))
    for api in (
        "AlterPartitionReassignments",
        "UpdateFeatures",
        "UnregisterBroker",
        "UnregisterController",
        "AddRaftVoter",
        "RemoveRaftVoter",
    ):
        row(api, cluster(ALTER))
    row("AlterReplicaLogDirs", cluster(ALTER), Dirs=[dict(Path="/absent", Topics=numbered)])
    row("ElectLeaders", cluster(ALTER), TopicPartitions=[dict(Topic=t, Partitions=[0])])
    row("DescribeAcls", cluster(DESCRIBE), **acl_filter())
    row("CreateAcls", cluster(ALTER), Creations=[acl(topic(READ), "User:other")])
    row("DeleteAcls", cluster(ALTER), Filters=[acl_filter("User:nobody")])
    row("AlterClientQuotas", cluster(ALTER_CONFIGS), Entries=[dict(Entity=[dict(EntityType="user", EntityName="other")])])
    row("AlterUserScramCredentials", cluster(ALTER), Deletions=[dict(Name="other", Mechanism=1)])
    row(
        "CreateDelegationToken",
        Need(USER, "User:other", CREATE_TOKENS),
        versions="3+",
        OwnerPrincipalType="User",
        OwnerPrincipalName="other",
    )
    row("DescribeDelegationToken", Need(USER, "User:bob", DESCRIBE_TOKENS), shows="'bob'", Owners=None)

    # These need no ACL.
    row("CreateDelegationToken", versions="1-2")
    for api in (
        "ApiVersions",
        "DescribeCluster",
        "RenewDelegationToken",
        "ExpireDelegationToken",
        "GetTelemetrySubscriptions",
        "PushTelemetry",
    ):
        row(api)
    return out


PASSWORD, MECHANISM = "not-a-real-password", "SCRAM-SHA-256"
AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"


def succeeds(c, api, version, **fields):
    """Repeats a request while its coordinator is starting."""
    seen = []
    assert poll_until(lambda: seen.append(ask(c, api, version, **fields)) or not errors(seen[-1]), 30), (api, seen[-1])
    return seen[-1]
