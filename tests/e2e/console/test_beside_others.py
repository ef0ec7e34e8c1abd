"""The pages with a real PostgreSQL, and with Apache Kafka."""

import pytest

from lib.harness import assert_becomes
from lib.mirrors import Mirror
from lib.peers.apache_kafka import Kafka
from lib.pipelines.connect import consume, produce
from lib.pipelines.manual_copy import ManualCopy
from lib.services import Service
from lib.targets.databases import PASSWORD, LogicalPostgres

pytestmark = [pytest.mark.console, pytest.mark.clients("console", "playwright"), pytest.mark.packages("browser")]


def test_a_capture_is_created_verified_and_repaired(visit, platform, folder):
    with LogicalPostgres(folder) as server:
        shop = ManualCopy(platform, server)
        server.run("CREATE TABLE orders (id int PRIMARY KEY, total int); CREATE TABLE customers (id int PRIMARY KEY)")
        server.run("INSERT INTO orders SELECT n, n FROM generate_series(1, 20) n")
        settings = shop.source_settings()
        tab = visit(platform.console.url, "/connectors")
        tab.press("Create a connector")
        tab.enter({"Name": settings.pop("name"), "Kind": settings.pop("connector.class")})
        tab.enter({"Further settings": "\n".join(f"{key}={value}" for key, value in settings.items())})
        tab.sees("topic.prefix=shop")
        assert f"={PASSWORD}" not in tab.command()
        tab.submit("Create")
        platform.worker.await_task("shop", says="streaming")
        shop.start_sink()
        assert_becomes(lambda: shop.in_copy("SELECT count(*) FROM orders"), [("20",)], "the copy", 60)

        shop.in_copy("UPDATE orders SET total = 0 WHERE id = 17")
        tab.go("/connectors/copy")
        tab.form("Verify", "Start")
        tab.sees("found 1 key that differs")
        assert tab.page.get_by_role("table", name="Keys that differ").locator("td").all_inner_texts() == [
            "orders",
            "id=17",
            "different",
            "total",
        ]
        tab.form("Verify", "Start", {"Send the keys that differ again": True})
        tab.sees("The repair sent 1 key again", "none that differs")
        assert shop.in_copy("SELECT total FROM orders WHERE id = 17") == [("17",)]
        for name in "shop", "copy":
            platform.worker.remove(name)


@pytest.mark.clients("java-tools")
def test_the_pages_on_apache_kafka_and_a_mirror_of_it(visit, platform, folder):
    with Kafka(folder) as kafka:
        kafka.format()
        kafka.spawn().wait()
        with Service(folder, "console", kafka.servers).start() as console:
            tab = visit(console.http.url, "/", "All is well")
            tab.go("/topics")
            tab.form("Create a topic", "Create", {"Name": "far", "Partitions": "1"})
            tab.form("Produce", "Send", {"Value": "first"})
            tab.sees("Stored in far, partition 0, at offset 0", "1 record")
            views = {
                "/topics/far?tab=config": "cleanup.policy",
                "/brokers": "free of",
                "/brokers?tab=quorum": "leader",
                "/brokers?tab=moves": "No replica is being moved",
                "/backups": "make no restore points",
                "/mirrors": "There are no mirrors",
                "/groups": "There are no groups",
            }
            for path, text in views.items():
                tab.go(path, text)
                assert tab.page.locator(".notice").count() == 0, path

        mirror = Mirror(platform.servers)
        mirror("create", "--source", kafka.servers)
        produce(kafka.servers, "far", ["second"])
        assert_becomes(lambda: mirror.row("far").get("state"), "following", "the mirror", 60)
        assert_becomes(lambda: len(consume(platform.servers, "far")), 2, "the copy", 60)
        tab = visit(platform.console.url, "/mirrors/m", "following")
        assert_becomes(lambda: tab.figure("Lag"), "0", "the lag")
    tab.sees("failing")
    assert tab.figure("Lag") == "–"
