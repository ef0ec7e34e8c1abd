"""SQL servers with one service id, and brokers for them."""

import contextlib
import subprocess

from lib.clusters.nodes import Node
from lib.harness import BINARY, OWN_ENVIRONMENT, assert_becomes, eventually, free_ports
from lib.platform.sql_client import SqlError, SqlServer

PATIENCE = 90  # seconds
BROKER = ["group.min.session.timeout.ms=500", "transaction.state.log.num.partitions=2", "offsets.topic.num.partitions=2"]
QUICK = ["session.timeout.ms=1500", "heartbeat.interval.ms=100", "transaction.timeout.ms=2000", "commit.interval.ms=100"]
EXACTLY_ONCE = {"processing.guarantee": "exactly_once_v2"}


class Deployment:
    """SQL servers with one service id. A query is named by its sink."""

    def __init__(self, folder, brokers, name, replicas=1):
        self.folder, self.name, self.replicas = folder, name, replicas
        self.bootstrap = ",".join(f"127.0.0.1:{broker.port}" for broker in brokers)
        self.servers, self.queries = [], {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for server in self.servers:
            server.__exit__()

    def add(self, *streams_settings, more=()):
        settings = [
            *more,
            f"ksql.service.id={self.name}",
            f"ksql.internal.topic.replicas={self.replicas}",
            *(f"ksql.streams.{s}" for s in (f"replication.factor={self.replicas}", *streams_settings)),
        ]
        self.servers.append(SqlServer(self.folder, self.bootstrap, settings, f"{self.name}{len(self.servers)}"))
        return self.servers[-1].start()

    def source(self, kind, name, columns, partitions, more=""):
        self.servers[0].sql.run(
            f"CREATE {kind} {name} ({columns}) WITH (kafka_topic='{name}', value_format='DELIMITED', "
            f"partitions={partitions}, replicas={self.replicas}{more});"
        )

    def derive(self, kind, name, select, properties=None):
        answer = self.servers[0].sql.run(f"CREATE {kind} {name} WITH (kafka_topic='{name}') AS {select};", properties)
        self.queries[name] = answer[0]["commandStatus"]["queryId"]

    def cli(self, *words, given=""):
        return subprocess.run(
            [BINARY, *words, "-b", self.bootstrap],
            input=given,
            stdout=subprocess.PIPE,
            text=True,
            check=True,
            env=OWN_ENVIRONMENT,
            timeout=PATIENCE,
        ).stdout

    def write(self, topic, lines):
        self.cli("produce", topic, "--key-separator", ":", given="\n".join(lines) + "\n")

    def read(self, topic):
        """The committed records as "key:value"."""
        return self.cli("consume", topic, "--from", "beginning", "--exit-at-end", "-f", r"%k:%s\n").split()

    def counts(self, topic):
        return {key: int(count) for key, count in dict(line.split(":") for line in self.read(topic)).items()}

    def explain(self, server, query):
        try:
            return server.sql.run(f"EXPLAIN {self.queries[query]};")[0]["queryDescription"]
        except SqlError:  # the server has not read the statement yet
            return {"state": None, "tasksMetadata": [], "queryErrors": []}

    def tasks(self, server, query, role="active"):
        return [task for task in self.explain(server, query)["tasksMetadata"] if task["role"] == role]

    def shares(self, servers, query, role="active"):
        return sorted(len(self.tasks(server, query, role)) for server in servers)


@contextlib.contextmanager
def millrace_brokers(folder, count, settings=()):
    voters = dict(enumerate(free_ports(count), 1))
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(Node(folder, n, voters, [*BROKER, *settings]).spawn()) for n in voters]
        for node in nodes:
            eventually(lambda: node.tries(lambda: len(node.metadata()["brokers"])) == count, PATIENCE)
        yield nodes


COUNT = "SELECT k, COUNT(*) AS c FROM e WHERE v > 0 GROUP BY k"


def has_rows(what, server, rows, columns="k, c"):
    assert_becomes(lambda: server.sql.table(f"SELECT {columns} FROM n;"), rows, what, seconds=PATIENCE)
