"""Makes every rule of config/prometheus-alerts.yml fire in Prometheus, each by a real fault of a real broker. Only the rules'
durations and the limits for retained WAL, upload lag and the age of backups are lowered. Needs a network namespace, because one fault is a listener on all addresses."""

import contextlib
import os
import re
import shutil

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient

from lib.clients.disk_client import FAST_SCRUB, flip
from lib.clusters.monitored import (
    CAPTURE_ROW,
    RULES,
    SERVICE_ROWS,
    LaggingGroups,
    Prometheus,
    Secured,
    dashboard_queries,
    monitored_cluster,
    program,
)
from lib.faults.shimmed import EIO, Shimmed, WrongClock
from lib.harness import Broker, assert_becomes, batch, eventually, poll_until
from lib.mirrors import Mirror
from lib.pipelines.connect import Connect, produce
from lib.platform.sql_client import SqlServer, start_sql_platform
from lib.protocol.share_member import Member
from lib.services import Service, millrace, with_services
from lib.targets.databases import LogicalPostgres
from lib.tiering import TieredBroker

fired = set()


class Job:
    def __init__(self, prometheus, name):
        self.prometheus, self.name = prometheus, name

    def firing(self):
        return self.prometheus.firing(f'job="{self.name}"')

    def fires(self, *alerts, once=lambda: None, repeat=lambda: None):
        """The alerts are silent before the fault, and fire after it. Returns the result of `once`."""
        silent = poll_until(lambda: not self.firing() & set(alerts), 60, 0.2)
        result, seen = once(), set()
        poll_until(lambda: (repeat(), seen.update(self.firing())) and seen >= set(alerts), 90, 0.2)
        texts = str([a["annotations"] for a in self.prometheus.get("alerts")["alerts"]])
        for alert in alerts:
            assert {"silent before": silent, "fires": alert in seen} == {"silent before": True, "fires": True}, alert
        assert "error expanding" not in texts and "  " not in texts, f"a label is missing in {texts}"
        fired.update(seen & set(alerts))
        return result


def configure(broker, key, value):
    with broker.connect() as c:
        assert c.alter_config("", {key: str(value)}, kind=4) == 0


def groups(job, cluster):
    lagging = job.fires(
        "GroupStalled",
        "GroupLagGrowing",
        "GroupRebalancing",
        "TransactionOpen",
        "ClientsThrottled",
        once=lambda: LaggingGroups(cluster),
    )
    for group in ("healthy", "catching_up", "no_member"):
        assert_becomes(lambda: sorted(job.prometheus.firing(f'group="{group}"')), [], f"no alert for the group {group}")
    lagging.stop()
    lagging.transaction.commit_transaction(30)
    assert_becomes(lambda: "TransactionOpen" in job.firing(), False, "TransactionOpen ends with the transaction")
    job.fires("GroupsOmitted", once=lambda: configure(cluster.nodes[1], "metrics.group.series.max", 0))


def brokers(job, cluster):
    cluster.create("single", 6, replicas=1)
    cluster.create("strict", config={"min.insync.replicas": "3"})
    cluster.create("risky", 1, replicas=2, config={"min.insync.replicas": "1", "unclean.leader.election.enable": "true"})
    first, second = (cluster.nodes[n] for n in eventually(lambda: cluster.placed("risky"))[0][1])
    down = ("NodeDown", "BrokerFenced", "PartitionsOffline", "UnderMinIsr", "UnderReplicated")
    job.fires(*down, once=first.kill)
    job.fires("NoActiveController", once=second.kill)
    job.fires("UncleanElection", once=first.spawn)
    second.start()
    assert_becomes(lambda: sorted(job.firing() & {*down, "NoActiveController"}), [], "the alerts end when the brokers are back")

    def crash():
        second.kill()
        second.start()
        assert cluster.wait_full("strict")

    job.fires("Restarting", "IsrFlapping", repeat=crash)

    clock = WrongClock(cluster.folder)
    second.kill()
    second.start(environment=clock.environment)
    job.fires("DeletionSuspended", once=lambda: clock.set(8))


def requests(job, broker):
    with broker.connect(30) as c:
        c.create_topic("t")
        job.fires("ProduceErrors", repeat=lambda: c.produce("t", batch([b"x"], crc=1)))

        def produce():
            c.produce("t", batch([b"x"]))

        job.fires("SlowProduce", once=lambda: broker.rule("sync /disk 1 1000 slow 1100"), repeat=produce)
        job.fires("LoopBlocked", once=lambda: broker.rule("write /t-0/ 1 1 slow 1100"), repeat=produce)
        broker.rule()

    def upload():
        """Begins more large requests than fit in queued.max.request.bytes."""
        with contextlib.ExitStack() as stack, contextlib.suppress(TimeoutError):
            for _ in range(6):
                stack.enter_context(broker.connect(0.2)).socket.sendall(bytes.fromhex("00100000 0000 0007") + bytes(900_000))
            broker.answers()

    job.fires("RequestMemoryFull", repeat=upload)
    with broker.connect() as c:
        job.fires(
            "ConnectionsRefused", once=lambda: c.alter_config("", {"max.connections.per.ip": "1"}, kind=4), repeat=broker.answers
        )
        c.alter_config("", {"max.connections.per.ip": "1000"}, kind=4)


def storage(job, broker):
    with broker.connect() as c:
        c.create_topic("hurt", configs={"segment.ms": "1"})
        while len(logs := sorted(broker.folder.glob("disk?/hurt-0/*.log"))) < 4:
            c.produce("hurt", batch([os.urandom(1000)], keys=[b"key"]))
        job.fires("DamagedData", once=lambda: flip(logs[1], 500))
        job.fires("CompactionFailing", once=lambda: c.alter_config("hurt", {"cleanup.policy": "compact"}))

        # The brokers' limit moves instead of the free space; disk_full.py fills real file systems.
        disk = shutil.disk_usage(broker.folder)
        job.fires("DiskFilling", once=lambda: configure(broker, "log.dirs.free.bytes.min", disk.free - disk.total // 20))
        job.fires("DiskFull", once=lambda: configure(broker, "log.dirs.free.bytes.min", disk.total))
        configure(broker, "log.dirs.free.bytes.min", 0)
        assert_becomes(lambda: "DiskFull" in job.firing(), False, "DiskFull ends")
        c.create_topic("spread", 4)
        job.fires(
            "DirectoryFailed",
            "PartitionsOffline",
            once=lambda: broker.rule(f"sync /disk2/ 1 1000 error {EIO}"),
            repeat=lambda: [c.produce("spread", batch([b"x"]), p) for p in range(4)],
        )


def object_store(job, broker):
    with broker.connect() as c:
        c.create_topic("t")
        job.fires(
            "TieringFailing",
            "UploadLag",
            "BackupOld",
            once=lambda: broker.store.rename(broker.folder / "away"),
            repeat=lambda: c.produce("t", batch([b"x"])),
        )
    with Broker(broker.folder, "source") as source:
        source.start().connect().create_topic("copied")
        mirror = Mirror(broker.servers)
        mirror("create", "--source", f"127.0.0.1:{source.port}")
        mirror.await_copy("copied")
        job.fires("MirrorFailing", "MirrorLag", once=source.kill)


def other_problem(job, broker):
    member = Member(broker, "jobs").prepare({"share.auto.offset.reset": "earliest"})
    member.produce("jobs", batch([b"poison"]))
    member.join()
    reject = 3
    job.fires("Problem", once=lambda: (member.take(), member.acknowledge((0, 0, reject))))


def security(job, broker):
    job.fires("LoginsFailing", repeat=lambda: broker.tool("stranger", "topic", "list"))
    job.fires("RequestsDenied", repeat=lambda: broker.tool("guest", "topic", "create", "forbidden"))
    job.fires("CertificateReloadFailing", once=lambda: broker.identity.keystore.write_text("not a certificate"))
    job.fires("CertificateExpiring", once=lambda: broker.authority.issue("secured", days=13))
    broker.stop()
    broker.settings[0] = broker.settings[0].replace("127.0.0.1", "0.0.0.0", 1)
    job.fires("UnauthenticatedListener", once=lambda: broker.start(more=["allow.unauthenticated.listeners=PLAINTEXT"]))


def connectors(job, node):
    connect, bootstrap = Connect(node.worker.url), f"127.0.0.1:{node.port}"
    sink = {"connector.class": "FileStreamSink", "file": "out", "topics": "t"}
    away = {"value.converter": "AvroConverter", "value.converter.schema.registry.url": "http://127.0.0.1:1"}

    def bad_record():
        produce(bootstrap, "t", [b"\0\0\0\0\x01"])

    job.fires("ConnectFailed", once=lambda: connect.create("strict", sink), repeat=bad_record)
    job.fires("ConnectSkipping", once=lambda: connect.create("tolerant", {**sink, "errors.tolerance": "all"}), repeat=bad_record)
    job.fires("ConnectWaiting", once=lambda: connect.create("waiting", {**sink, **away}))

    def start_after_a_deletion():
        produce(bootstrap, "short", [b"1"])
        connect.create("late", {**sink, "topics": "short", "value.converter": "StringConverter"})
        connect.await_committed("late", 1)
        connect.set_state("late", "pause")
        connect.await_task("late", "PAUSED")
        produce(bootstrap, "short", [b"2"])
        admin = AdminClient({"bootstrap.servers": bootstrap})
        for deletion in admin.delete_records([TopicPartition("short", 0, 2)]).values():
            deletion.result(30)
        connect.set_state("late", "resume")

    job.fires("ConnectMissedRecords", once=start_after_a_deletion)


def capture(job, node, folder):
    """A quota slows the connector down, so it falls behind and holds its slot back."""
    connect = Connect(node.worker.url)
    with LogicalPostgres(folder) as server:
        server.run("CREATE TABLE t (id serial PRIMARY KEY, note text)")
        connect.create("capture", {**server.capture(), "topic.prefix": "p"})
        connect.await_task("capture", says="streaming")
        produce(
            f"127.0.0.1:{node.port}",
            "p.public.t",
            [{"key": '{"schema": null, "payload": {"id": 0}}', "value": '{"schema": null, "payload": {}}'}],
        )
        job.fires("ConnectDifferent", once=lambda: connect.expect((202,), "POST", "/connectors/capture/verification"))

        def flood():
            server.run("INSERT INTO t (note) SELECT repeat('x', 1000) FROM generate_series(1, 200000)")

        assert millrace(node, "quota", "set", "--client-id", "connector-producer-capture-0", "producer_byte_rate=2000000")[0] == 0
        job.fires("CaptureBehind", "CaptureRetainsWal", once=flood)
        queries = dashboard_queries(CAPTURE_ROW)
        assert_becomes(lambda: job.prometheus.without_data(queries), [], "the panels of change data capture have data")
        connect.remove("capture")


def rules(of_services):
    groups = re.split(r"- name: ", RULES.read_text())
    return set(
        re.findall(r"alert: Millrace(\w+)", "".join(g for g in groups if g.startswith("millrace-services") == of_services))
    )


@pytest.fixture
def downloaded():
    program("prometheus")  # while the package can still be reached


@pytest.mark.alerts
@pytest.mark.timeout(1200)
def test_every_rule_fires(downloaded, own_network, folder, shim):
    cluster, secured = monitored_cluster(folder), Secured(folder)
    faulty = Shimmed(folder, "faulty", shim, [folder / "disk1", folder / "disk2"])
    with_worker = with_services(Broker(folder, "worker"), ["registry", "connect"])
    stored = TieredBroker(folder, "backup.interval.ms=500", name="stored")
    prometheus = Prometheus(
        folder,
        {
            "millrace-stored": [stored],
            "millrace": cluster.nodes.values(),
            "millrace-secured": [secured],
            "millrace-faulty": [faulty],
            "millrace-connect": [with_worker],
        },
    )
    secured.start()
    stored.start()
    with_worker.start()
    faulty.start(more=[*FAST_SCRUB, "queued.max.request.bytes=2097152", "log.cleaner.backoff.ms=500"])
    cluster.start()
    assert_becomes(lambda: len(prometheus.query("millrace_info offset 8s")), 7, "Prometheus scrapes seven brokers")
    assert_becomes(lambda: sorted(prometheus.firing()), [], "no alert fires for healthy brokers")
    requests(Job(prometheus, "millrace-faulty"), faulty)
    storage(Job(prometheus, "millrace-faulty"), faulty)
    object_store(Job(prometheus, "millrace-stored"), stored)
    security(Job(prometheus, "millrace-secured"), secured)
    other_problem(Job(prometheus, "millrace-connect"), with_worker)
    connectors(Job(prometheus, "millrace-connect"), with_worker)
    capture(Job(prometheus, "millrace-connect"), with_worker, folder)
    groups(Job(prometheus, "millrace"), cluster)
    brokers(Job(prometheus, "millrace"), cluster)
    assert sorted(rules(of_services=False) - fired) == [], "every rule has fired"


@pytest.mark.alerts
@pytest.mark.timeout(600)
def test_rules_and_panels_of_the_services(folder):
    """The proxy and a second SQL server run alone, the others beside the broker."""
    node = start_sql_platform(folder, roles=("registry", "connect", "sql"))
    bootstrap = f"127.0.0.1:{node.port}"
    proxy = Service(folder, "rest", bootstrap, ["client.request.timeout.ms=1500"])
    with node, proxy.start(), SqlServer(folder, "127.0.0.1:1", name="lost") as lost:
        job = Job(Prometheus(folder, {"millrace": [node, proxy], "millrace-lost": [lost]}), "millrace")
        node.sql.run(
            "CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);"
            "CREATE STREAM o WITH (KAFKA_TOPIC='o') AS SELECT * FROM s;",
            {"ksql.fail.on.deserialization.error": "false"},
        )
        sink = {"connector.class": "FileStreamSink", "file": "out", "topics": "s", "value.converter": "StringConverter"}
        Connect(node.worker.url).create("sink", sink)

        def post(topic):
            headers = {"Content-Type": "application/vnd.kafka.json.v2+json"}
            return proxy.http.post(f"/topics/{topic}", {"records": [{"value": {"n": 1}}]}, headers=headers)[0]

        def without_data():
            node.registry.post("/subjects/s/versions", {"schema": '"int"'})
            node.registry.get("/subjects/absent/versions")
            post("s")
            return job.prometheus.without_data(queries)

        queries = dashboard_queries(*SERVICE_ROWS)
        assert_becomes(without_data, [], "the panels of the services have data", seconds=90)

        job.fires("SqlProblems", repeat=lambda: produce(bootstrap, "s", [b"not JSON"]))
        Job(job.prometheus, "millrace-lost").fires("SqlNotReady", once=lost.spawn)

        def flood():
            assert millrace(node, "quota", "set", "--client-id-default", "consumer_byte_rate=50kB")[0] == 0
            assert millrace(node, "produce", "s", given='{"n":1}\n' * 1_000_000)[0] == 0

        job.fires("SqlQueryBehind", once=flood)
        assert millrace(node, "quota", "unset", "--client-id-default", "consumer_byte_rate")[0] == 0
        job.fires("SqlQueryFailing", once=lambda: millrace(node, "topic", "delete", "--yes", "o"), repeat=lambda: post("s"))
        job.fires("ServiceErrors", once=node.kill, repeat=lambda: proxy.http.get("/topics"))
        job.prometheus.stop()
    assert sorted(rules(of_services=True) - fired) == [], "every rule has fired"
