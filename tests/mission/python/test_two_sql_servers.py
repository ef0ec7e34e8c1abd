"""S3-08: Each of two SQL servers answers for every key; after kill -9 the other rebuilds the state, and counts exactly once"""

from lib.harness import assert_becomes
from lib.services import millrace
from transcript import PATIENCE, sql_server

PAGES = "abcdefgh"
SETTINGS = [
    f"ksql.streams.{setting}"
    for setting in (
        "processing.guarantee=exactly_once_v2",
        "session.timeout.ms=1500",
        "heartbeat.interval.ms=100",
        "transaction.timeout.ms=2000",
    )
]


def test_two_sql_servers(node):
    def click():
        millrace(node, "produce", "clicks", "--key-separator", ":", given="".join(f"{page}:1\n" for page in PAGES * 100))

    def counted(what, server, count):
        assert_becomes(
            lambda: [server.sql.table(f"SELECT n FROM views WHERE page='{page}';") for page in PAGES],
            [[[count]]] * len(PAGES),
            what,
            seconds=PATIENCE,
        )

    def tasks(server):
        return [task["role"] for task in server.sql.run(f"EXPLAIN {query};")[0]["queryDescription"]["tasksMetadata"]]

    with sql_server(node, "pair", *SETTINGS) as first, sql_server(node, "pair", *SETTINGS) as second:
        query = first.sql.run("""
            CREATE STREAM clicks (page VARCHAR KEY, ms INT) WITH (KAFKA_TOPIC='clicks', VALUE_FORMAT='DELIMITED', PARTITIONS=2);
            CREATE TABLE views AS SELECT page, COUNT(*) AS n FROM clicks GROUP BY page;""")[1]["commandStatus"]["queryId"]
        assert_becomes(lambda: [tasks(first), tasks(second)], [["active"]] * 2, "each server has one task", seconds=PATIENCE)
        click()
        counted("lookups at the first server", first, 100)
        counted("lookups at the second server", second, 100)
        click()
        first.kill()
        click()
        counted("nothing is lost or counted twice", second, 300)
