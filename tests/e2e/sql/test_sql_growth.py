"""Ten times the records cost a query that collects or joins them not much more than ten times the CPU time."""

import json

import pytest

from lib.harness import Broker, eventually
from lib.pipelines.connect import consume, produce
from lib.platform.sql_client import DefaultSql, SqlServer

pytestmark = [pytest.mark.speed, pytest.mark.alone, pytest.mark.timeout(600)]

LONG_AGO = 1_600_000_000_000
COLLECTIONS = {
    "list": "ARRAY_LENGTH(COLLECT_LIST(n)) FROM e GROUP BY k",
    "list in a session": "ARRAY_LENGTH(COLLECT_LIST(n)) FROM e WINDOW SESSION (1 HOUR) GROUP BY k",
    "list before HAVING": "ARRAY_LENGTH(COLLECT_LIST(n)) FROM e GROUP BY k HAVING COUNT(*) > 0",
    "set": "ARRAY_LENGTH(COLLECT_SET(n)) FROM e GROUP BY k",
    "histogram": "HISTOGRAM(CAST(n AS STRING))['0'] FROM e GROUP BY k",
}


def cpu_seconds_for(folder, topics, query):
    """Until the query has a result for the key `last`. Records are a millisecond apart; those of `end` come a day later."""
    folder.mkdir()
    with Broker(folder, settings=["group.initial.rebalance.delay.ms=0"]).start() as broker:
        servers = f"127.0.0.1:{broker.port}"
        for topic, keys in topics.items():
            times = [LONG_AGO + (86_400_000 if key == "end" else n) for n, key in enumerate(keys)]
            rows = [{"key": key, "value": json.dumps({"n": n}), "timestamp": times[n]} for n, key in enumerate(keys)]
            produce(servers, topic, rows)
        with SqlServer(folder, servers).start() as server:
            sql = DefaultSql(server.sql.url)
            for topic in topics:
                sql.run(f"CREATE STREAM {topic} (k STRING KEY, n INT) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON');")
            before = server.cpu_seconds()
            sql.run(query)
            assert eventually(lambda: any(result.key().startswith(b"last") for result in consume(servers, "R")), 240)
            return server.cpu_seconds() - before


def assert_linear(folder, records, topics_with, query, factor=12):
    small, large = (cpu_seconds_for(folder / str(n), topics_with(n), query) for n in (records, 10 * records))
    print(f"{query} {small:.2f} s and {large:.2f} s")
    assert large < factor * max(small, 0.05), "a shorter time cannot be measured"


@pytest.mark.parametrize("name", COLLECTIONS)
def test_no_collection_is_quadratic(folder, name):
    def topics_with(records):
        return {"e": [f"k{n % 10}" for n in range(records)] + ["last"]}

    assert_linear(folder, 5_000, topics_with, f"CREATE TABLE r AS SELECT k, {COLLECTIONS[name]};")


@pytest.mark.parametrize("window", ["1 SECOND", "1 HOUR"])
@pytest.mark.parametrize("kind", ["LEFT", "FULL"])
def test_no_outer_join_is_quadratic(folder, kind, window):
    def topics_with(records):
        left = [f"k{n}" for n in range(records // 2)]
        return {"a": [*left, "last", "end"], "b": [key if n % 2 else f"other{n}" for n, key in enumerate(left)] + ["end"]}

    key = "ROWKEY" if kind == "FULL" else "a.k"
    # Few results are written, so that the test can read them quickly.
    join = f"SELECT {key}, a.n, b.n FROM a {kind} JOIN b WITHIN {window} ON a.k = b.k WHERE a.k = 'last'"
    # The goal is 12 here, too, but only the larger state outgrows the first cache and is written to the disk.
    assert_linear(folder, 40_000, topics_with, f"CREATE STREAM r AS {join};", factor=18)
