"""Ten times the records cost a query that collects them at most twelve times the CPU time."""

import json

import pytest

from lib.harness import Broker, eventually
from lib.pipelines.connect import consume, produce
from lib.platform.sql_client import DefaultSql, SqlServer

pytestmark = [pytest.mark.speed, pytest.mark.alone, pytest.mark.timeout(600)]

SMALL, KEYS = 5_000, 10
QUERIES = {
    "list": "ARRAY_LENGTH(COLLECT_LIST(n)) FROM e",
    "list in a session": "ARRAY_LENGTH(COLLECT_LIST(n)) FROM e WINDOW SESSION (1 HOUR)",
    "set": "ARRAY_LENGTH(COLLECT_SET(n)) FROM e",
    "histogram": "HISTOGRAM(CAST(n AS STRING))['0'] FROM e",
}


def cpu_seconds_for(folder, query, records):
    folder.mkdir()
    with Broker(folder, settings=["group.initial.rebalance.delay.ms=0"]).start() as broker:
        servers = f"127.0.0.1:{broker.port}"
        keys = [f"k{n % KEYS}" for n in range(records)] + ["last"]
        produce(servers, "e", [{"key": key, "value": json.dumps({"n": n})} for n, key in enumerate(keys)])
        with SqlServer(folder, servers).start() as server:
            sql = DefaultSql(server.sql.url)
            sql.run("CREATE STREAM e (k STRING KEY, n INT) WITH (KAFKA_TOPIC='e', VALUE_FORMAT='JSON');")
            before = server.cpu_seconds()
            sql.run(f"CREATE TABLE r WITH (KAFKA_TOPIC='r') AS SELECT k, {query} GROUP BY k;")
            assert eventually(lambda: any(result.key().startswith(b"last") for result in consume(servers, "r")), 240)
            return server.cpu_seconds() - before


@pytest.mark.parametrize("name", QUERIES)
def test_no_collection_is_quadratic(folder, name):
    small, large = (cpu_seconds_for(folder / str(records), QUERIES[name], records) for records in (SMALL, 10 * SMALL))
    print(f"{name}: {small:.2f} s and {large:.2f} s")
    assert large < 12 * max(small, 0.05), "a shorter time cannot be measured"
