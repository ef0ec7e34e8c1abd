"""What test_monitoring.py and test_alerts.py share: Debian's Prometheus with the files of config/, a broker with security, and
groups that are behind for different reasons."""

import atexit
import contextlib
import http.client
import json
import re
import subprocess
import threading
import urllib.parse

from confluent_kafka import Consumer, Producer, TopicPartition

from lib.certificates import Authority
from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.debian_package import unpacked
from lib.harness import BINARY, JOIN_GROUP, OWN_ENVIRONMENT, ROOT, Broker, array, blob, eventually, free_ports, i32, text

RULES = ROOT / "config/prometheus-alerts.yml"
SERVICE_ROWS, CAPTURE_ROW = ("HTTP of the services", "Schema registry and REST proxy", "SQL", "Connect"), "Change data capture"
MINUTE_MS = 500  # the length of a minute in the rules under test
DASHBOARD = json.loads((ROOT / "config/grafana-dashboard.json").read_text())


def dashboard_queries(*rows):
    """Those of the panels in these rows; without `rows`, of the broker's panels."""
    queries, row = {}, None
    for panel in DASHBOARD["panels"]:
        row = panel["title"] if panel["type"] == "row" else row
        queries.setdefault(row, []).extend(target["expr"] for target in panel.get("targets", []))
    return [q for row in rows or queries.keys() - {*SERVICE_ROWS, CAPTURE_ROW} for q in queries[row]]


def program(name):
    """`prometheus` or `promtool`."""
    return str(unpacked("prometheus", "usr/bin") / name)


class Prometheus:
    """`jobs`: the brokers of each job, and the services that run alone."""

    def __init__(self, folder, jobs):
        rules = re.sub(r"\b(\d+)m\b", lambda m: f"{int(m[1]) * MINUTE_MS}ms", RULES.read_text())
        rules = rules.replace("retained_bytes) > 4e9", "retained_bytes) > 1e8")
        rules = rules.replace("backup_age_seconds) > 3600", "backup_age_seconds) > 8").replace(
            "lag_seconds > 900", "lag_seconds > 2"
        )
        (folder / RULES.name).write_text(rules.replace("* 60\n", f"* {MINUTE_MS / 1000}\n"))
        config, job = (ROOT / "config/prometheus.yml").read_text().replace("15s", f"{MINUTE_MS}ms").split("scrape_configs:\n")
        config += "scrape_configs:\n"
        for name, brokers in jobs.items():
            targets = json.dumps([f"{b.host}:{b.admin_port if b.command == 'server' else b.port}" for b in brokers])
            config += job.replace("millrace", name).replace('["localhost:9644"]', targets)
        (folder / "prometheus.yml").write_text(config)
        (self.port,) = free_ports(1)
        self.process = subprocess.Popen(
            [
                program("prometheus"),
                f"--web.listen-address=127.0.0.1:{self.port}",
                "--log.level=error",
                "--config.file=prometheus.yml",
                "--storage.tsdb.path=series",
            ],
            cwd=folder,
        )
        atexit.register(self.stop)

    def stop(self):
        self.process.kill()
        self.process.wait()

    def get(self, path, **parameters):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)) as c:
            c.request("GET", f"/api/v1/{path}?{urllib.parse.urlencode(parameters)}")
            return json.load(c.getresponse())["data"]

    def query(self, expression):
        """The series whose value is a number; none while Prometheus starts."""
        try:
            return [s["metric"] for s in self.get("query", query=expression)["result"] if s["value"][1] != "NaN"]
        except ConnectionError, json.JSONDecodeError:
            return []

    def without_data(self, queries):
        """Removes the queries of the dashboard that have data from the list, and returns it."""
        values = {'="$job"': '=~"millrace.*"', "$instance": ".*", "$__rate_interval": "1m"}
        variable = re.compile("|".join(map(re.escape, values)))
        queries[:] = [q for q in queries if not self.query(variable.sub(lambda m: values[m[0]], q))]
        return queries

    def firing(self, labels=""):
        return {s["alertname"].removeprefix("Millrace") for s in self.query(f'ALERTS{{alertstate="firing",{labels}}}')}


def monitored_cluster(folder):
    return Cluster(
        folder,
        Loopback(),
        settings=[
            "metrics.group.interval.ms=1000",
            "transaction.state.log.num.partitions=1",
            "share.coordinator.state.topic.num.partitions=1",
        ],
    )


class Secured(Broker):
    """A broker with ACLs. `port` is for anonymous clients; the users admin and guest log in over TLS."""

    PASSWORD = "correct-horse-battery"

    def __init__(self, folder):
        self.authority = Authority(folder)
        self.identity = self.authority.issue("secured")
        super().__init__(folder, "secured")
        (self.tls_port,) = free_ports(1)
        self.settings[0] += f",SASL_SSL://127.0.0.1:{self.tls_port}"
        users = self.secret_file("users", f"admin={self.PASSWORD}", f"guest={self.PASSWORD}")
        self.settings += [
            *self.authority.settings(self.identity),
            "sasl.enabled.mechanisms=SCRAM-SHA-256",
            f"bootstrap.users.file={users}",
            "authorizer.class.name=standard",
            "super.users=User:admin",
            f"delegation.token.secret.key=${{file:{self.secret_file('token-key', self.PASSWORD)}}}",
        ]

    def secret_file(self, name, *lines):
        path = self.folder / name
        path.touch(0o600)
        path.write_text("\n".join(lines))
        return path

    def tool(self, user, *arguments):
        login = self.secret_file(
            f"{user}.properties",
            "security.protocol=SASL_SSL",
            "sasl.mechanism=SCRAM-SHA-256",
            f"sasl.username={user}",
            f"sasl.password={self.PASSWORD}",
            *self.authority.settings(),
        )
        return subprocess.run(
            [BINARY, *arguments, "-b", f"127.0.0.1:{self.tls_port}", "--command-config", login],
            text=True,
            env=OWN_ENVIRONMENT,
            capture_output=True,
            stdin=subprocess.DEVNULL,
            timeout=120,
        )


class LaggingGroups:
    """Each group reads the topic of its own name, which is the reason that `group explain` should give for partition 0."""

    REASONS = ("not_polling", "hot_partition", "throttled", "open_transaction", "rebalancing", "no_member", "slow", "catching_up")
    BACKLOG = 20_000

    def __init__(self, cluster):
        self.cluster, self.ending, self.joining = cluster, threading.Event(), []
        self.client = {"bootstrap.servers": cluster.servers, "log_level": 0}
        names = (*self.REASONS, "healthy")
        assert cluster.tool("topic", "create", *names, "-p", "2")[0] == 0
        assert cluster.tool("quota", "set", "--client-id", "throttled", "consumer_byte_rate=2000")[0] == 0
        self.producer = Producer({**self.client, "enable.idempotence": True})
        self.transaction = Producer({**self.client, "transactional.id": "open", "transaction.timeout.ms": 900_000})
        self.transaction.init_transactions(60)
        self.transaction.begin_transaction()
        self.transaction.produce("open_transaction", b"undecided", partition=0)
        self.transaction.flush(60)
        for name in self.REASONS:
            self.produce(name, self.BACKLOG)
        self.producer.flush(60)
        self.consumers = {name: self.consumer(name) for name in names}
        for name in ("no_member", "rebalancing"):
            self.consumers.pop(name).close()
        for name, consumer in self.consumers.items():
            consumer.subscribe([name])
        self.block_rebalance("rebalancing")
        self.thread = threading.Thread(target=self.work, daemon=True)
        self.thread.start()

    def produce(self, topic, count, partition=0):
        for _ in range(count):
            self.producer.produce(topic, b"0123456789", partition=partition)
        self.producer.poll(0)

    def coordinator(self, group):
        nodes = self.cluster.nodes
        return eventually(lambda: nodes.get(nodes[1].coordinator(group)[1]), 30).connect(30)

    def consumer(self, name):
        with self.coordinator(name) as c:
            assert eventually(lambda: c.commit_offset(name, name, 0) == 0, 30)
        return Consumer(
            {
                **self.client,
                "group.id": name,
                "client.id": name,
                "enable.auto.commit": False,
                "isolation.level": "read_committed",
                "auto.offset.reset": "earliest",
            }
        )

    def block_rebalance(self, group):
        """A second member joins, and the first one never joins again."""
        join = text(group) + i32(600_000) * 2 + text("") + text("other") + array([text("range") + blob(b"")])
        self.joining = [self.coordinator(group), self.coordinator(group)]
        assert self.joining[0].request(JOIN_GROUP, 1, join).i16() == 0
        self.joining[1].send(JOIN_GROUP, 1, join)

    def work(self):
        while not self.ending.wait(0.1):
            for topic, partition in (("hot_partition", 0), ("slow", 0), ("slow", 1), ("healthy", 0), ("throttled", 0)):
                self.produce(topic, 50, partition)
            for name, consumer in self.consumers.items():
                if name == "not_polling" and consumer.assignment():
                    continue
                records = consumer.consume(10_000 if name in ("healthy", "open_transaction") else 5, 0)
                ends = {r.partition(): r.offset() + 1 for r in records if not r.error()}
                if ends:
                    consumer.commit(offsets=[TopicPartition(name, p, end) for p, end in ends.items()])

    def stop(self):
        self.ending.set()
        self.thread.join()
