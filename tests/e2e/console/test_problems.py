"""The pages claim nothing that is not so: they show each problem, and an unknown figure is never zero."""

import json
import random
import signal

import confluent_kafka
import pytest

from lib.harness import Broker, assert_becomes, eventually
from lib.mirrors import Mirror
from lib.pipelines.connect import PLAIN_JSON, STRINGS, produce
from lib.platform.console import Console, dev_cluster
from lib.services import Service, millrace, start_platform
from lib.tiering import ON_REQUEST, in_folder, write

pytestmark = [pytest.mark.console, pytest.mark.clients("console", "playwright"), pytest.mark.packages("browser")]
UNKNOWN = "–"


def test_a_lost_store_and_a_dead_source_are_in_every_list(visit, folder):
    settings = [*in_folder(folder / "store"), ON_REQUEST]
    with Broker(folder, "source").start() as source, start_platform(folder, ["console"], settings) as node:
        servers, there = f"127.0.0.1:{node.port}", f"127.0.0.1:{source.port}"
        mirror = Mirror(servers)
        for topic in "paused", "running":
            write(there, topic, 3)
        mirror("create", "--source", there)
        mirror.await_copy("paused", "running")
        tab = visit(node.console.url, "/", "All is well")

        mirror("pause", "--topics", "paused")
        tab.go("/mirrors/m", "1 topic paused")
        assert tab.figure("Lag") == UNKNOWN
        tab.go("/topics/running", "mirrored", "Show its mirror")
        assert tab.page.get_by_role("button", name="Produce", exact=True).count() == 0
        tab.page.keyboard.press("Control+k")
        tab.page.get_by_role("option", name="m mirror").wait_for()

        source.kill()
        write(servers, "own", 3)
        (folder / "store").rename(folder / "away")
        write(servers, "own", 3)
        tab.go("/backups")
        tab.form("Back up now", "Back up", closes=False)
        assert "object store" in tab.page.locator("dialog").get_by_role("alert").inner_text()
        tab.go("/backups", "does not exist")
        tab.go("/", "Broker 1: backups or tiered storage failing", "Broker 1: mirror failing")
        tab.lacks("All is well")
        listed = json.loads(millrace(node, "cluster", "status", "--json")[1])["problems"]
        assert [problem["kind"] for problem in listed] == ["mirror_failing", "tiering_failing"]
        for problem in listed:
            assert f'millrace_problem{{kind="{problem["kind"]}"}} 1' in node.get("/metrics")[1]
        assert "mirror m" in node.get("/health")[1]
        tab.go("/mirrors", "failing")


def test_a_reset_does_not_count_as_reading(platform):
    produce(platform.servers, "passed", ["x"] * 3000)

    def figures():
        return [(entry["lag"], entry["rate"]) for row in platform.api("GET", "groups?q=reset")["rows"] for entry in row["inputs"]]

    def partition():
        return platform.api("GET", "groups/reset")["partitions"][0]

    with platform.connect() as connection:
        connection.commit_offset("reset", "passed", 0)
    assert_becomes(lambda: (figures(), partition()["reason"]), ([(3000, 0)], "no_member"), "the figures", 60)
    platform.api("PUT", "groups/reset/offsets", {"offsets": [{"topic": "passed", "partition": 0, "from": 0, "to": 2000}]})
    assert partition().items() >= {"reason": "moved", "consumed": None}.items()
    assert eventually(lambda: platform.api("GET", "groups/reset")["history"]["values"][-1] == 1000, 60)
    assert figures() == [(1000, 0)]


def test_a_paused_broker_leaves_no_old_rate(visit, folder):
    with Broker(folder).start() as broker:
        servers = f"127.0.0.1:{broker.port}"
        with Service(folder, "console", servers, ["client.request.timeout.ms=2000"]).start() as console:
            tab = visit(console.http.url, "/")
            assert eventually(lambda: produce(servers, "t", ["x"] * 500) or tab.figure("Written")[0] in "123456789", 60)
            broker.process.send_signal(signal.SIGSTOP)
            assert_becomes(lambda: (tab.figure("Written"), tab.figure("Read")), (UNKNOWN, UNKNOWN), "the rates", 90)
            tab.lacks("All is well")
            broker.process.send_signal(signal.SIGCONT)
            tab.sees("All is well")


def test_lost_brokers(visit, folder):
    with dev_cluster(folder) as own:
        own.console.api("POST", "topics/single", {"partitions": 3, "replicas": 1})
        leaders = [p["leader"] for p in own.console.api("GET", "topics/single")["partitions"]]
        produce(own.servers, "single", [{"value": "x", "partition": leaders.index(3)}] * 50)
        consumer = confluent_kafka.Consumer({"bootstrap.servers": own.servers, "group.id": "g", "log_level": 0})
        consumer.commit(offsets=[confluent_kafka.TopicPartition("single", n, 0) for n in range(3)], asynchronous=False)
        tab = visit(own.console.url, "/groups/g", "single-0")
        assert tab.figure("Lag") == "50"
        assert own.run("kill", "3")[0] == 0
        assert_becomes(lambda: tab.figure("Lag"), UNKNOWN, "the lag", 60)
        tab.lacks("caught up")
        tab.go("/", "Broker 3 is down", "The lag of 1 group is not known")
        assert own.run("kill", "2")[0] == 0
        tab.sees("The quorum has no majority")
        tab.lacks("Broker 1 does not answer")


def test_a_drain_is_shown_and_one_that_was_interrupted_is_reported(visit, folder):
    with dev_cluster(folder) as own:
        own.console.api("POST", "topics/single", {"partitions": 6, "replicas": 1})
        produce(own.servers, "single", [{"value": random.randbytes(500_000), "partition": n % 6} for n in range(60)])
        with Service(folder, "console", own.servers).start() as other:
            tab = visit(other.http.url, "/brokers?open=3")
            tab.press("Drain")
            tab.enter({"Throttle": "50"})
            tab.sees("Add a unit: 50 MB, or 50 B")
            tab.enter({"Throttle": "10 kB/s"})
            tab.submit("Start")
            tab.sees("draining")
            tab.go("/brokers?tab=moves", "Throttled to 9.8 KiB/s", "MiB to copy")
            tab.go("/", "being moved, to drain broker 3")
            tab.lacks("out of sync")
        moving = own.console.api("GET", "moves")["rows"]
        for broker in 1, 2, 3:
            rates = [f"{side}.replication.throttled.rate=1000000000" for side in ("leader", "follower")]
            assert millrace(own, "config", "set", "--broker", broker, *rates)[0] == 0
        tab = visit(own.console.url, "/", "Replication is throttled, although nothing is being moved")
        assert moving and "Replication is throttled" in millrace(own, "cluster", "status")[1]
        tab.go("/brokers?tab=moves")
        tab.form("Cancel all moves", "Cancel the moves")
        tab.go("/brokers?open=3", "drained")
        tab.form("Undrain", "Undrain")
        tab.go("/", "All is well")


def test_a_failed_or_hanging_registry_is_not_an_empty_result(visit, folder):
    with start_platform(folder, ()) as node, Service(folder, "registry", f"127.0.0.1:{node.port}").start() as registry:
        schema = {"type": "record", "name": "R", "fields": [{"name": "note", "type": "string"}]}
        schema_id = registry.http.post("/subjects/notes-value/versions", {"schema": json.dumps(schema)})[1]["id"]
        produce(f"127.0.0.1:{node.port}", "notes", [b"\0" + schema_id.to_bytes(4, "big") + b"\x02x"])
        settings = [f"schema.registry.url={registry.http.url}", "client.request.timeout.ms=2000"]
        with Service(folder, "console", f"127.0.0.1:{node.port}", settings).start() as console:
            registry.process.send_signal(signal.SIGSTOP)
            tab = visit(
                console.http.url, "/topics/notes?where=note%3D'x'", "schema registry:", "Not all records could be searched"
            )
            tab.lacks("No record matches")
            tab.press("Produce")
            tab.enter({"Value": '{"note": "y"}'})
            send = tab.page.get_by_role("button", name="Send", exact=True)
            assert send.is_disabled()
            tab.sees("The topic's schemas are not known")
            assert send.is_disabled()
            registry.process.send_signal(signal.SIGCONT)
            tab.submit("Send")
            assert [r["value"]["format"] for r in Console(console.http.url).search("notes")[0]] == ["avro", "avro"]
            registry.kill()
            tab.go("/topics", "A part of this page is missing. No answer from the schema registry")


def test_skipped_records_a_refused_verification_and_a_deleted_sink(visit, platform):
    produce(platform.servers, "junk", ["not JSON"] * 20)
    sink = {"connector.class": "FileStreamSink", "file": "out", "topics": "junk", **PLAIN_JSON}
    platform.worker.create("tolerant", sink | {"errors.tolerance": "all"})
    tab = visit(platform.console.url, "/", "Connector tolerant has skipped records", "Skipped records: 20")

    keyless = {"connector.class": "JdbcSinkConnector", "connection.url": "jdbc:sqlite:k.db", "topics": "silent", **STRINGS}
    platform.api("POST", "topics/silent", {})
    platform.worker.create("keyless", keyless | {"pk.mode": "none"})
    tab.go("/flow", "silent")
    tab.go("/connectors/keyless")
    tab.form("Verify", "Start", closes=False)
    tab.page.locator("dialog").get_by_role("alert").wait_for()
    assert platform.api("GET", "connectors/keyless")["verification"] is None

    platform.worker.await_committed("tolerant", 20)
    tab.go("/connectors/tolerant")
    tab.form("Delete", "Delete", {"Type the name to confirm": "tolerant"})
    tab.sees("Delete it if the connector will not return")
    tab.go("/")
    offer = tab.page.get_by_text("connect-tolerant has no connector any more")
    assert eventually(lambda: produce(platform.servers, "junk", ["x"]) or offer.count(), 90, 0.5)
    tab.lacks("only grows, and is")
