"""A secured Kafka cluster of three brokers moves with its applications, by the commands of docs/start/moving-from-kafka.md."""

import contextlib
import dataclasses
import json
import re
import shlex
import subprocess

import pytest

from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.harness import BINARY, OWN_ENVIRONMENT, ROOT, Connection, eventually, free_ports
from lib.mirrors import ONE_PARTITION_EACH, millrace
from lib.peers.apache_kafka import JAVA, Kafka
from lib.peers.frameworks import FlinkJob
from lib.peers.java_programs import Reader, send
from lib.peers.streams_programs import Jvm, compile_into, counts_are_exact
from lib.protocol import users
from lib.protocol.authorization_rows import AUTHORIZER
from lib.protocol.messages import ask, found

pytestmark = [pytest.mark.move, pytest.mark.clients("java-tools", "flink"), pytest.mark.timeout(1200)]
GUIDE = (ROOT / "docs/start/moving-from-kafka.md").read_text()
TOPIC_AUTHORIZATION_FAILED = 29
TOPICS = ["jobs", "app-sentences", "app-counted", "flink-in", *FlinkJob.OUTPUTS]
COMMON = [
    *ONE_PARTITION_EACH,
    "share.coordinator.state.topic.num.partitions=1",
    "group.streams.initial.rebalance.delay.ms=0",
    "auto.create.topics.enable=false",
]


@dataclasses.dataclass
class Client:
    """A user of one of the clusters."""

    folder: object
    servers: str
    user: str

    @property
    def login(self):
        return {
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": users.SHA256,
            "sasl.username": self.user,
            "sasl.password": f"{self.user}-password",
        }

    def file(self, name=None):
        """For Java and for the command line."""
        path = self.folder / f"{name or self.user + self.servers[-5:]}.properties"
        jaas = f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{self.user}" password="{self.user}-password";'
        lines = [f"bootstrap.servers={self.servers}", "security.protocol=SASL_PLAINTEXT", f"sasl.mechanism={users.SHA256}"]
        path.write_text("\n".join([*lines, f"sasl.jaas.config={jaas}"]))
        return path

    def run(self, line, given=None):
        environment = OWN_ENVIRONMENT | {"MILLRACE_COMMAND_CONFIG": str(self.file())}
        done = subprocess.run(
            [BINARY, *shlex.split(line)], input=given, capture_output=True, text=True, env=environment, cwd=self.folder
        )
        assert done.returncode == 0, f"{line}: {done.stdout}{done.stderr}"
        return done.stdout

    def rows(self, line):
        return sorted(json.loads(self.run(line + " --json")), key=str)

    def take_jobs(self, count):
        """By Kafka's own share consumer."""
        tool = "org.apache.kafka.tools.consumer.ConsoleShareConsumer"
        options = ["--topic", "jobs", "--group", "workers", "--max-messages", str(count), "--timeout-ms", "90000"]
        command = [*JAVA, tool, "--bootstrap-server", self.servers, "--command-config", self.file(), *options]
        return sorted(re.findall(r"^job \d+", subprocess.run(command, capture_output=True, text=True, timeout=180).stdout, re.M))


@dataclasses.dataclass
class Node:
    port: int

    def connect(self, timeout):
        return Connection(self.port, timeout)


def start_kafka(folder, stack):
    """Returns the first node, and the addresses for clients. The nodes' own listeners need no login."""
    nodes, ports = [], free_ports(3)
    for number, port in enumerate(ports, 1):
        (folder / f"kafka{number}").mkdir()
        node = stack.enter_context(Kafka(folder / f"kafka{number}", COMMON, nodes[0] if nodes else None, number))
        listeners = f"PLAINTEXT://{node.servers},CLIENTS://127.0.0.1:{port}"
        node.add_settings(
            f"listeners={listeners}" + ("" if nodes else f",CONTROLLER://127.0.0.1:{node.controller_port}"),
            f"advertised.listeners={listeners}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            f"sasl.enabled.mechanisms={users.SHA256}",
            "listener.name.clients.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
            AUTHORIZER,
            "super.users=User:ANONYMOUS;User:admin",
            "default.replication.factor=3",
            "offsets.topic.replication.factor=3",
            "transaction.state.log.replication.factor=3",
            "log.cleaner.dedupe.buffer.size=2000000",
            "metadata.log.max.record.bytes.between.snapshots=4000",
        )
        node.format()
        nodes.append(node.spawn())
    for node in nodes:
        node.wait()
    return nodes[0], ",".join(f"127.0.0.1:{port}" for port in ports)


def set_up(admin):
    admin.run("user create former --password-file -", "former-password")
    for user in "worker", "app", "flink":
        admin.run(f"user create {user} --password-file -", "an earlier password")
    for topic in TOPICS:
        admin.run(f"topic create {topic} --partitions 2 --replication-factor 3")
    admin.run("acl add --user worker --consumer --topic jobs --group workers")
    for user in "app", "flink":
        admin.run(f"acl add --user {user} --operation all --prefix --topic {user} --group {user} --transactional-id {user}")
    admin.run("acl add --user app --deny --operation read --topic app-counted")
    admin.run("quota set --user flink producer_byte_rate=5000000")
    admin.run("quota set --user-default --client-id reports consumer_byte_rate=1000000")
    admin.run("config set --group workers share.auto.offset.reset=earliest share.isolation.level=read_committed")
    admin.run("config set --broker-default log.retention.ms=2592000000")
    for user in "worker", "app", "flink":
        admin.run(f"user password {user} --password-file -", f"{user}-password")
    admin.run("user delete former --yes")


def guide_commands(heading):
    section = GUIDE.split(f"## {heading}\n")[1].split("\n#")[0]
    commands = re.findall(r"^    millrace (.*?)(?: +#.*)?$", section, re.M)
    assert commands, heading
    return commands


class Applications:
    """A share group, a Streams application and a Flink job. Each run gives them new input, and stops them afterwards."""

    def __init__(self, folder, jvm):
        self.folder, self.jvm, self.words, self.numbers, self.savepoint = folder, jvm, [], [], None

    def run(self, admin):
        def client(user):
            return Client(self.folder, admin.servers, user)

        send(admin, "app-sentences", [(str(i), "ant bee asp") for i in range(20)])
        self.words += ["ant", "bee", "asp"] * 20
        self.jvm.servers = admin.servers
        own = [f"include={client('app').file()}", "group.instance.id=host-1", "processing.guarantee=exactly_once_v2"]
        self.jvm.start("app", "words", "app", "streams", *own)
        with Reader(admin, "app-counted") as reader:
            counts_are_exact(self.jvm.log()[-1500:], reader, self.words)
        self.jvm.command("close", "app")

        numbers = [str(len(self.numbers) + n) for n in range(1000)]
        send(admin, "flink-in", [(n, n) for n in numbers])
        self.numbers += numbers
        # Without checkpoints, the savepoint has a transaction with records, whose commit a restored job repeats.
        with FlinkJob(self.folder, client("flink").file(), 3_600_000, self.savepoint) as job:
            for topic in job.OUTPUTS:
                with Reader(admin, topic, {"isolation.level": "read_uncommitted"}) as reader:
                    job.wait_for(lambda: len(reader.until(bool, 0.1)) >= len(self.numbers))
            self.savepoint = job.stop_with_savepoint()
        for topic in job.OUTPUTS:
            with Reader(admin, topic) as reader:
                reader.until(lambda records: len(records) >= len(self.numbers))
                assert sorted(value for _, value in reader.until(lambda _: False, 1)) == sorted(self.numbers), topic


def test_a_cluster_moves_with_its_users_and_applications(folder):
    with contextlib.ExitStack() as stack:
        compile_into(folder)
        controller, kafka = start_kafka(folder, stack)
        anonymous = [BINARY, "user", "create", "admin", "--password-file", "-", "-b", controller.servers]
        subprocess.run(anonymous, input=b"admin-password", check=True, env=OWN_ENVIRONMENT)
        old = Client(folder, kafka, "admin")
        brokers = [Node(int(address.split(":")[1])) for address in kafka.split(",")]
        eventually(lambda: all(users.session(broker, "admin") for broker in brokers), 60, 0.2)
        set_up(old)

        cluster = Cluster(folder, Loopback(), 3, [*COMMON, *users.secured(folder), f"mirror.secrets.dir={folder}"])
        stack.callback(cluster.stop)
        for node in cluster.nodes.values():
            node.spawn()
        eventually(lambda: all(node.healthy() for node in cluster.nodes.values()), 60, 0.2)
        new = Client(folder, cluster.servers, "admin")

        def follow(heading, admin=new):
            places = {"kafka:9092": kafka, "millrace:9092": new.servers, "/var/lib/kafka/data": str(controller.directory)}
            return [admin.run(re.sub("|".join(places), lambda m: places[m[0]], line)) for line in guide_commands(heading)]

        (folder / "mirror.password").write_text("mirror-password")
        follow("A login for the mirror", old)
        Client(folder, kafka, "mirror").file("kafka")
        jobs = [f"job {n}" for n in range(10, 26)]
        send(old, "jobs", [(job, job) for job in jobs[:10]])
        assert Client(folder, kafka, "worker").take_jobs(10) == jobs[:10]
        send(old, "jobs", [(job, job) for job in jobs[10:]])

        assert list(controller.directory.glob("__cluster_metadata-0/*.checkpoint")), "the users are in a snapshot and in the log"
        checked, *_ = follow("1. Check")
        assert "blocks" not in checked and "unknown" not in checked and "share group workers" in checked, checked
        old.run("role grant team --topic jobs --consumer")
        eventually(lambda: all(old.rows("role list") for _ in brokers), 30, 0.2)
        for words in "role assign team --user app", "produce jobs --delay 1h":
            refused = millrace(*words.split(), "-b", kafka, "--command-config", old.file())
            assert refused.returncode != 0 and re.search("and ignore it|delivered at once", refused.stderr), "Kafka has neither"
        old.run("role delete team --yes")
        follow("2. Create")
        applications = Applications(folder, stack.enter_context(Jvm(old, "streams")))
        applications.run(old)
        follow("3. Promote")

        for listing in "acl list", "quota list", "config get --group workers":
            assert new.rows(listing) == old.rows(listing) != [], listing
        assert {row["user"] for row in new.rows("user list")} == {"admin", "mirror", "worker", "app", "flink"}
        assert "2592000000" in new.run("config get --broker-default")
        node = cluster.nodes[1]
        assert users.session(node, "former") is None and users.session(node, "app", "an earlier password") is None
        listed = ask(users.session(node, "worker"), "Metadata", 12, Topics=[{"Name": "flink-in"}])
        assert TOPIC_AUTHORIZATION_FAILED in found(listed, "ErrorCode")

        assert Client(folder, new.servers, "worker").take_jobs(6) == jobs[10:]
        applications.run(new)
