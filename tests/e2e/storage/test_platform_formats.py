"""The services, a mirror and the object store continue from what a release has stored.

tests/formats/platform-RELEASE.tar.xz has the data directory, the SQL state and the object store of one node. To add one, run
`MILLRACE_BIN=PROGRAM scripts/test.sh platform_formats -- --update` and rename platform-new.tar.xz. It is never written again.
"""

import json
import tarfile

import pytest

from lib.harness import ROOT, Broker, assert_becomes, batch, eventually
from lib.mirrors import Mirror
from lib.pipelines.connect import STRINGS, Connect, consume
from lib.platform.sql_client import Sql
from lib.protocol.share_member import Member
from lib.services import await_services, millrace, with_services
from lib.targets.databases import LogicalPostgres
from lib.tiering import ON_REQUEST, TIERED, TieredBroker, await_local_start, read

ARCHIVES = ROOT / "tests/formats"
CENTURY_MS = 100 * 365 * 86_400_000
SCHEMAS = ['"int"', '"long"']
OLD = [b"%4000d" % number for number in range(600)]
ACCEPT = 1
QUERIES = """
CREATE STREAM orders (customer STRING KEY, amount INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO', PARTITIONS=1);
CREATE TABLE totals AS SELECT customer, SUM(amount) AS total, COUNT(*) AS n FROM orders GROUP BY customer;
CREATE TABLE hourly AS SELECT customer, MAX(amount) AS most FROM orders WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY customer;
CREATE STREAM joined AS SELECT o.customer, o.amount, t.n FROM orders o LEFT JOIN totals t ON o.customer = t.customer;
"""


def start(site):
    """Nothing may expire, however old an archive is."""
    node = TieredBroker(
        site,
        ON_REQUEST,
        f"backup.retention.ms={CENTURY_MS}",
        "log.retention.ms=-1",
        f"offsets.retention.minutes={CENTURY_MS // 60_000}",
        "share.coordinator.state.topic.num.partitions=1",
        "group.initial.rebalance.delay.ms=0",
        f"sql.ksql.streams.state.dir={site}/sql-state",
        "sql.ksql.streams.commit.interval.ms=100",
        "connect.offset.flush.interval.ms=100",
    )
    await_services(with_services(node, ("registry", "connect", "sql")).start())
    node.sql, node.worker = Sql(node.sql.url), Connect(node.worker.url)
    return node


def order(node, customer, amount):
    node.sql.run(f"INSERT INTO orders (ROWTIME, customer, amount) VALUES (1000, '{customer}', {amount});")


def write_capture(node, folder):
    with LogicalPostgres(folder) as server:
        server.run("CREATE TABLE items (id int PRIMARY KEY, name text); INSERT INTO items VALUES (1, 'a')")
        node.worker.create("shop", server.capture() | STRINGS | {"topic.prefix": "shop"})
        node.worker.wait("shop", lambda: server.rows("SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'"))
        server.run("INSERT INTO items VALUES (2, 'b')")
        node.worker.wait("shop", lambda: len(consume(node.servers, "shop.public.items")) == 2 and node.worker.offsets("shop"))
        node.worker.set_state("shop", "stop")
        eventually(lambda: not node.worker.tasks("shop"))


def write_mirror(node, folder):
    with Broker(folder, "source", settings=["log.retention.ms=-1"]).start() as source, source.connect() as c:
        c.create_topic("copied")
        c.produce("copied", batch([b"from the source"]))
        mirror = Mirror(node.servers)
        mirror("create", "--source", f"127.0.0.1:{source.port}")
        mirror.await_copy("copied")
        mirror("pause")


def write_archive(folder):
    (site := folder / "site").mkdir()
    with start(site) as node, node.connect(30) as c:
        for schema in SCHEMAS:
            assert node.registry.post("/subjects/s/versions", {"schema": schema})[0] == 200
        assert node.registry.put("/config/s", {"compatibility": "FULL"})[0] == 200
        node.sql.run(QUERIES)
        for customer, amount in ("ann", 1), ("ann", 2), ("bob", 5):
            order(node, customer, amount)
        assert_becomes(lambda: node.sql.table("SELECT * FROM totals;"), [["ann", 3, 2], ["bob", 5, 1]], "the totals")
        write_capture(node, folder)
        write_mirror(node, folder)
        member = Member(node, "jobs").prepare({"share.auto.offset.reset": "earliest"}, 1).join()
        member.take()
        assert member.acknowledge((0, 1, ACCEPT), (3, 3, ACCEPT)) == 0
        c.create_topic("old", configs=TIERED)
        for first in range(0, len(OLD), 100):
            assert c.produce("old", batch(OLD[first : first + 100]))[0] == 0
        await_local_start(node, "old", len(OLD))
        c.create_topic("deleted")
        c.produce("deleted", batch([b"backed up"]))
        for words in ("backup", "now"), ("topic", "delete", "deleted", "--yes"):
            assert node.tool(*words).returncode == 0
        offsets = node.worker.offsets("shop")
        assert node.stop(60) == 0
    node.log_path.unlink()
    (site / "offsets.json").write_text(json.dumps(offsets))
    with tarfile.open(ARCHIVES / "platform-new.tar.xz", "x:xz") as archive:
        archive.add(site, ".")


@pytest.mark.parametrize("archive", sorted(path.name for path in ARCHIVES.glob("platform-*.tar.xz")) or ["platform-new.tar.xz"])
def test_everything_continues(request, folder, archive):
    if request.config.option.update:
        write_archive(folder)
    with tarfile.open(ARCHIVES / archive) as stored:
        stored.extractall(site := folder / "opened")
    with start(site) as node:
        assert [node.registry.get(f"/subjects/s/versions/{version}")[1]["schema"] for version in (1, 2)] == SCHEMAS
        assert node.registry.get("/config/s")[1]["compatibilityLevel"] == "FULL"

        assert node.worker.offsets("shop") == json.loads((site / "offsets.json").read_text()) != []
        assert node.worker.get("/connectors/shop/status")[1]["connector"]["state"] == "STOPPED"
        assert len(consume(node.servers, "shop.public.items")) == 2

        order(node, "bob", 4)
        assert_becomes(lambda: node.sql.table("SELECT * FROM totals;"), [["ann", 3, 2], ["bob", 9, 2]], "sums continue")
        assert_becomes(lambda: node.sql.table("SELECT customer, most FROM hourly;"), [["ann", 2], ["bob", 5]], "and windows")
        assert_becomes(lambda: len(consume(node.servers, "JOINED")), 4, "a join repeats no row")

        assert [(first, last) for first, last, _ in Member(node, "jobs").join().take()] == [(2, 2), (4, 4)]

        assert Mirror(node.servers).row("copied")["state"] == "paused"
        assert read(node.servers, "copied") == [b"from the source"]

        assert read(node.servers, "old") == OLD
        for words in ("backup", "verify"), ("topic", "restore", "deleted"):
            code, said = millrace(node, *words)
            assert code == 0, said
        assert read(node.servers, "deleted") == [b"backed up"]
