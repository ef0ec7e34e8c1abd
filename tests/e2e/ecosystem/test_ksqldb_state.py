"""`millrace sql migrate` on the changelogs and offsets that Kafka Streams has written, with the names and rows of ksqlDB."""

import collections
import pathlib
import struct
import subprocess
import time

import pytest

from lib.harness import assert_becomes
from lib.peers.java_programs import JARS, Program
from lib.peers.ksqldb_service import KsqldbService, group_of, grouping

pytestmark = [pytest.mark.kafka, pytest.mark.clients("java-tools"), pytest.mark.roles("sql"), pytest.mark.timeout(600)]

MINUTE, HOUR = 60_000, 3_600_000
KEYS = [shop + till for shop in "abc" for till in "12"]


def test_queries_continue_the_work_of_kafka_streams(node, folder):
    old = KsqldbService(node)
    sales = old.declare("Stream", "SALES", "`K` STRING KEY, `N` INTEGER", partitions=2)
    schema, own_key = "`K` STRING KEY, `S` INTEGER", grouping(sales, ["K", "N"], ["SUM(N)"])
    old.derive(
        "CTAS_SHOPS_1",
        schema,
        "SELECT SUBSTRING(S.K, 1, 1) K, SUM(S.N) S FROM SALES S GROUP BY SUBSTRING(S.K, 1, 1) EMIT CHANGES",
        grouping(sales, ["K", "N"], ["SUM(N)"], ["SUBSTRING(K, 1, 1)"]),
    )
    select = "SELECT S.K K, SUM(S.N) S FROM SALES S WINDOW {} GROUP BY S.K EMIT {}"
    hours = select.format("TUMBLING (SIZE 1 HOURS, GRACE PERIOD 10 MINUTES)", "FINAL")
    old.derive("CTAS_HOURS_2", schema, hours, own_key, windowInfo={"type": "TUMBLING", "size": 3600.0})
    visits = select.format("SESSION (1 HOURS, GRACE PERIOD 10 HOURS)", "CHANGES")
    old.derive("CTAS_VISITS_3", schema, visits, own_key, windowInfo={"type": "SESSION", "size": None})
    start = int(time.time() * 1000) // HOUR * HOUR - 5 * HOUR

    def sell(minute, n):
        old.write("sales", *[(key, {"N": n}, start + minute * MINUTE) for key in KEYS])

    def sums(topic):
        return {key: value["S"] for key, value in dict(old.read(topic)).items() if value}

    # Kafka Streams sends closed windows with its first record, and here not again. So it leaves the hour 0 unsent.
    for minute, n in ((5, 1), (50, 2), (75, 4)):
        sell(minute, n)
    source = pathlib.Path(__file__).with_name("KsqldbStores.java")
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", f"{JARS}/*", "-d", folder, source], check=True)
    servers = old.client["bootstrap.servers"]
    with Program(folder, "streams", "KsqldbStores", servers, folder / "streams", group_of(""), classes=folder) as streams:
        assert_becomes(lambda: sums("shops"), dict.fromkeys("abc", 14), "Kafka Streams adds", 180)
        read = lambda: sum(at for place, at in old.footprint().items() if place[1] == "sales")  # noqa: E731
        assert_becomes(read, 3 * 3 * len(KEYS), "and commits", 180)
        assert "ksqlDB still runs" in old.run("--execute").stderr
        streams.process.stdin.close()
        assert streams.process.wait(120) == 0, streams.log()
    assert old.read("hours") == []
    for partition in (0, 1):
        old.delete_start("sales", -1, partition)
    sell(80, 8)
    assert_becomes(lambda: old.run().returncode, 0, "the sessions of the members end")
    before = old.footprint()

    assert all("come from ksqlDB's changelog" in text for name, text in old.migrate("--execute").items() if "CTAS" in name)
    sell(135, 16)
    assert_becomes(lambda: sums("shops"), dict.fromkeys("abc", 62), "the sums go on")

    def windowed(*times):
        return [key + struct.pack(f">{len(times)}q", *(start + t for t in times)).decode("latin-1") for key in KEYS]

    assert_becomes(lambda: sums("visits"), dict.fromkeys(windowed(135 * MINUTE, 5 * MINUTE), 31), "each session grows")
    finals = collections.Counter([(key, 3) for key in windowed(0)] + [(key, 12) for key in windowed(HOUR)])
    assert_becomes(lambda: collections.Counter((k, v["S"]) for k, v in old.read("hours")), finals, "each hour is sent once")
    assert old.footprint() == before
