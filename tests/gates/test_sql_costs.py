"""A query allocates memory for requests and batches, but not for a record. Counted by counting_shim.c, in the whole SQL server."""

import json

import pytest

from lib.harness import eventually
from lib.pipelines.connect import consume, produce
from lib.platform.sql_client import SqlServer, start_sql_platform
from test_costs import counting_shim

pytestmark = pytest.mark.costs

RECORDS, KEYS = 400_000, 1000
LIMIT = 0.25  # the start and the requests take up to 0.1; an allocation for each result of the filter would add 0.5
SOURCES = """
CREATE STREAM events (id STRING KEY, page STRING, status INT) WITH (KAFKA_TOPIC='events', VALUE_FORMAT='JSON');
CREATE TABLE users (id STRING PRIMARY KEY, region STRING) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='JSON');
"""
QUERIES = {
    "filter": ("STREAM", "SELECT id, page, status * 2 AS twice FROM events WHERE status = 200"),
    "avro": ("STREAM", "SELECT id, page, status * 2 AS twice FROM encoded WHERE status = 200"),
    "count": ("TABLE", "SELECT id, COUNT(*) AS n FROM events GROUP BY id"),
    "tumbling": ("TABLE", "SELECT id, COUNT(*) AS n FROM events WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY id"),
    "regroup": ("TABLE", "SELECT page, COUNT(*) AS n FROM events GROUP BY page"),
    "join": ("STREAM", "SELECT e.id, page, region FROM events e JOIN users u ON e.id = u.id"),
}


def await_last(node, topic):
    """Waits for the result of the last event."""
    assert eventually(lambda: any(message.key().startswith(b"last") for message in consume(node.bootstrap, topic)), 120)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with start_sql_platform(tmp_path_factory.mktemp("node")) as started:
        started.bootstrap = f"127.0.0.1:{started.port}"
        keys = [f"a key beyond a short string {n}" for n in range(KEYS)]
        produce(started.bootstrap, "users", [{"key": key, "value": json.dumps({"region": key})} for key in [*keys, "last"]])
        values = [json.dumps({"page": key, "status": 200 + n % 2}) for n, key in enumerate(keys)]
        events = [{"key": key, "value": value} for key, value in zip(keys, values)] * (RECORDS // KEYS)
        produce(started.bootstrap, "events", [*events, {"key": "last", "value": '{"page": "last", "status": 200}'}])
        started.sql.run(f"{SOURCES} CREATE STREAM encoded WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM events;")
        await_last(started, "ENCODED")
        yield started


@pytest.mark.parametrize("name", QUERIES)
def test_no_allocation_for_a_record(node, folder, name):
    counts, preload = counting_shim(folder)
    settings = [f"ksql.service.id={name}", f"ksql.schema.registry.url={node.registry.url}"]
    with SqlServer(folder, node.bootstrap, settings).start(environment=preload) as server:
        server.sql.run(f"{SOURCES} CREATE STREAM encoded (id STRING KEY) WITH (KAFKA_TOPIC='ENCODED', VALUE_FORMAT='AVRO');")
        kind, query = QUERIES[name]
        before = counts.read()["allocations"]
        server.sql.run(f"CREATE {kind} results WITH (KAFKA_TOPIC='{name}') AS {query};")
        await_last(node, name)
        each = (counts.read()["allocations"] - before) / RECORDS
    print(f"{name}: {each:.3f} allocations for each record")
    assert 0 < each < LIMIT
