"""Every public method of Java's Admin, Producer, Consumer and ShareConsumer 4.4.0 (ClientCalls.java) is called on Millrace and on
Apache Kafka, and the outcomes are compared. So are the errors for requests with a null or an empty value in each nullable
field. MEANT lists the differences that are meant; any other difference fails, and so does an entry that is no longer needed.
"""

import concurrent.futures
import copy
import pathlib
import re
import subprocess

import pytest

from lib.harness import Broker, Connection, free_ports, poll_until
from lib.peers.apache_kafka import JARS, JAVA, Kafka
from lib.protocol.authorization_rows import AUTHORIZER, PASSWORD, rows, streams_join, succeeds
from lib.protocol.messages import APIS, Codec, ask, errors, within

TOPIC_KEY = "describeConfigs of a topic/entries/"
# (the outcome's path, Millrace's value, Kafka's value, why), the first three as regular expressions. "-": there is no such outcome.
MEANT = [
    (
        r".*clientInstanceId",
        "id",
        "null",
        "Millrace accepts the metrics of clients without a plug-in (docs/reference/metrics.md)",
    ),
    (
        r"Admin.abortTransaction of a living one/all",
        "!ConcurrentTransactionsException",
        "null",
        "Kafka aborts a part of the transaction (docs/guides/transactions.md)",
    ),
    (
        r"describeShareGroups/.*Epoch",
        "2",
        r"\d+",
        "Kafka assigns the first partitions in a later epoch (docs/guides/share-groups.md)",
    ),
    (r"createTopics validateOnly/id", "no id", "id", "Kafka invents an id for the topic that it does not create"),
    (
        rf"{TOPIC_KEY}(backup\.enable|confluent\..*|durability|validation|message\.deliver\.at\.enable)/.*",
        ".*",
        "-",
        "keys that Kafka 4.4.0 lacks",
    ),
    (
        rf"{TOPIC_KEY}min.insync.replicas/(isDefault|source|synonyms/1/.*)",
        "true|DEFAULT_CONFIG|-",
        ".*",
        "Kafka's controller stores a cluster-wide value; Millrace's default depends on the number of replicas",
    ),
    (r"describeFeatures/.*/millrace.version/.*", ".*", "-", "the level of Millrace's own formats (docs/operating/upgrades.md)"),
    (
        r"describeFeatures/.*/supportedFeatures/(eligible.leader.replicas|kraft|metadata).version/minVersion",
        ".*",
        ".*",
        "these features cannot be switched off or lowered",
    ),
    (
        r"describeFeatures/.*/finalizedFeatures/(metadata|share).version/.*",
        "30|1",
        "33|2",
        "a cluster begins with the levels of Kafka 4.3",
    ),
    (
        rf"{TOPIC_KEY}errors.deadletterqueue.group.enable/isReadOnly",
        "true",
        "false",
        "MirrorMaker must not copy it to an older Kafka",
    ),
    (r"describeStreamsGroups/.*/targetAssignmentEpoch", "1", "3", "Millrace calculates no assignment for an empty group"),
    (
        r"StreamsGroupTopologyDescriptionUpdate with .*",
        r"\[25\]",
        r"\[35\]",
        "Kafka needs a plug-in for it (docs/guides/streams.md)",
    ),
    (
        r"CreateDelegationToken with null OwnerPrincipalType|Metadata with null Topics.Name",
        ".*",
        r"\[-1\]",
        "Kafka answers UNKNOWN_SERVER_ERROR",
    ),
    (r"DescribeTopicPartitions with empty Cursor", r"\[\]", r"\[42\]", "a cursor need not name a topic of the request"),
    (
        r"RemoveRaftVoter with null ClusterId|Share(Fetch|Acknowledge) with empty GroupId|SyncGroup with null Protocol(Name|Type)",
        r"\[\d+\]",
        r"\[\d+\]",
        "the request has two faults, and the brokers report different ones",
    ),
]

SETTINGS = [
    AUTHORIZER,
    "super.users=User:ANONYMOUS;User:admin",
    f"delegation.token.secret.key={PASSWORD * 2}",
    "sasl.enabled.mechanisms=PLAIN",
    "auto.create.topics.enable=false",
    "group.initial.rebalance.delay.ms=0",
    "controller.listener.names=CONTROLLER",
    "node.id=1",
    "process.roles=broker,controller",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "log.segment.delete.delay.ms=500",
    "share.coordinator.state.topic.num.partitions=1",
    "log.message.timestamp.after.max.ms=9223372036854775807",
    *(
        f"group.{kind}.{key}"
        for kind in ("consumer", "share")
        for key in ("min.heartbeat.interval.ms=100", "heartbeat.interval.ms=100", "assignment.interval.ms=0")
    ),
]


def listeners(port, sasl_port, controller_port):
    clients = f"PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{sasl_port}"
    return [
        f"listeners={clients},CONTROLLER://127.0.0.1:{controller_port}",
        f"advertised.listeners={clients}",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    ]


def start_millrace(folder, sasl_port, dirs):
    users = folder / "users"
    users.touch(0o600)
    users.write_text(f"admin={PASSWORD}\n")
    broker, (controller_port,) = Broker(folder), free_ports(1)
    broker.settings = [
        broker.settings[2],
        *SETTINGS,
        *listeners(broker.port, sasl_port, controller_port),
        f"log.dirs={','.join(dirs)}",
        f"controller.quorum.voters=1@127.0.0.1:{controller_port}",
        f"bootstrap.users.file={users}",
        "sasl.plain.allow.cleartext=true",
    ]
    return broker.start()


def start_kafka(folder, sasl_port, dirs):
    kafka = Kafka(folder)
    login = f'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="{PASSWORD}";'
    with kafka.properties.open("a") as file:
        print(
            *SETTINGS,
            *listeners(kafka.port, sasl_port, kafka.controller_port),
            f"log.dirs={','.join(dirs)}",
            f"listener.name.sasl_plaintext.plain.sasl.jaas.config={login}",
            sep="\n",
            file=file,
        )
    kafka.format()
    return kafka.spawn()


def new_topic(c, name):
    c.create_topic(name)
    return succeeds(c, "Metadata", 12, Topics=[dict(Name=name)])["Topics"][0]["TopicId"]


def nullable_fields(codec, kind="", path=()):
    for f in codec.fields(kind):
        if f.nullable and within(f.nullable, codec.version) and f.kind != "records":
            yield (*path, f)
        if f.kind in codec.structs:
            yield from nullable_fields(codec, f.kind, (*path, f))


def with_value(fields, path, value):
    """A copy of the request with this value. Structs on the way to it are created if necessary."""
    request = place = copy.deepcopy(fields)
    for f in path[:-1]:
        place[f.name] = place.get(f.name) or ([{}] if f.is_array else {})
        place = place[f.name][0] if f.is_array else place[f.name]
    place[path[-1].name] = value
    return request


def nullable_outcomes(port, versions):
    """Takes the first request of each API in authorization_rows.py, in the highest of `versions`."""
    with Connection(port, 60) as c:
        table = rows("app", new_topic(c, "app.topic"), lambda name: bytes(16), lambda group: "m")
    out = {}
    for api, version in versions.items():
        row = next((r for r in table if r.api == api and within(r.versions, version)), None)
        fields = {k: f() if callable(f) else f for k, f in row.fields.items()} if row else {}
        if any(f.name == "TimeoutMs" for f in APIS[api].structs["request"][""]):
            fields["TimeoutMs"] = 30_000
        for path in nullable_fields(Codec(APIS[api], "request", version)):
            last = path[-1]
            for what, value in ("null", None), ("empty", [] if last.is_array else "" if last.kind == "string" else {}):
                try:
                    with Connection(port, 60) as c:
                        found = sorted(errors(ask(c, api, version, **with_value(fields, path, value))))
                except EOFError, ConnectionError:
                    found = "closed"
                out[f"{api} with {what} {'.'.join(f.name for f in path)}"] = str(found)
    return out


def java_outcomes(classes, folder, port, sasl_port, dirs):
    def serves():
        try:
            with Connection(port, 60) as c:
                return c.find_coordinator("streams") == 0
        except OSError, EOFError:
            return False

    assert poll_until(serves, 120, 0.1), f"the broker in {folder.name} does not serve"
    with Connection(port, 60) as c:
        new_topic(c, "input")
        succeeds(c, "StreamsGroupHeartbeat", 0, GroupId="streams", **streams_join("input"))
        succeeds(c, "StreamsGroupHeartbeat", 0, GroupId="streams", MemberId="m", MemberEpoch=-1)
    (folder / "client.properties").write_text(f"""bootstrap.servers=127.0.0.1:{sasl_port}
security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="{PASSWORD}";
fetch.max.wait.ms=20
retry.backoff.ms=10
""")
    lines = subprocess.run(
        [
            *JAVA[:-1],
            f"{JARS}/*:{classes}",
            "-Dlog4j2.level=OFF",
            "ClientCalls",
            folder / "client.properties",
            *dirs,
            "60000" if folder.name == "millrace" else "10",
        ],
        stdout=subprocess.PIPE,
        text=True,
        check=True,
        timeout=600,
    ).stdout.splitlines()
    return dict(line.split("\t", 1) for line in lines)


def highest_versions(port):
    with Connection(port, 60) as c:
        return {k["ApiKey"]: k["MaxVersion"] for k in ask(c, "ApiVersions", 0)["ApiKeys"]}


def compare(ours, theirs):
    for name, outcomes in ("Millrace", ours), ("Kafka", theirs):
        assert outcomes.get("unfinished") is None, f"{name}: all steps ran"
        assert outcomes["not called"] == "[]", f"{name}: all {outcomes['called']} methods were called"
    needed, differences = set(), []
    for path in sorted(ours.keys() | theirs.keys()):
        found = path, ours.get(path, "-"), theirs.get(path, "-")
        print("#", *found, sep="\t")
        meant = {entry for entry in MEANT if found[1] != found[2] and all(map(re.fullmatch, entry, found))}
        needed |= meant
        if found[1] != found[2] and not meant:
            differences.append("\n  {}: Millrace {}, Kafka {}".format(*found))
    assert not differences, "".join(differences)
    assert [entry for entry in MEANT if entry not in needed] == [], "every difference in MEANT exists"
    print(f"# {len(ours)} outcomes")


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
@pytest.mark.timeout(900)
def test_every_method_has_the_outcome_that_it_has_on_kafka(folder):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        sides = [pathlib.Path(folder, name) for name in ("millrace", "kafka")]
        dirs = [[str(side / name) for name in ("first", "second")] for side in sides]
        sasl_ports = free_ports(2)
        for side in sides:
            side.mkdir()
        with start_millrace(sides[0], sasl_ports[0], dirs[0]) as millrace, start_kafka(sides[1], sasl_ports[1], dirs[1]) as kafka:
            subprocess.run(
                [
                    "javac",
                    "-J-XX:TieredStopAtLevel=1",
                    "-proc:none",
                    "-cp",
                    f"{JARS}/*",
                    "-d",
                    folder,
                    pathlib.Path(__file__).with_name("ClientCalls.java"),
                ],
                check=True,
            )
            ports = millrace.port, kafka.port
            runs = [pool.submit(java_outcomes, folder, *side) for side in zip(sides, ports, sasl_ports, dirs)]
            concurrent.futures.wait(runs)  # a client whose broker is killed after the other's failure would never end
            ours, theirs = (run.result() for run in runs)
            offered = [highest_versions(port) for port in ports]
            versions = {
                name: min(each[api.key] for each in offered)
                for name, api in sorted(APIS.items())
                if all(api.key in each for each in offered)
            }
            compare(ours | nullable_outcomes(millrace.port, versions), theirs | nullable_outcomes(kafka.port, versions))
