"""With default settings, a query leaves out no input and counts none twice: it has the right result, or stops and says why."""

import json
import pathlib
import re

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from lib.harness import assert_becomes, eventually
from lib.pipelines.connect import consume, produce
from lib.platform.sql_client import DefaultSql, SqlError, SqlServer
from lib.services import await_services, millrace, start_platform

PATIENCE = 90
EVENTS = "CREATE STREAM e (k STRING KEY, n INT) WITH (KAFKA_TOPIC='e', VALUE_FORMAT='JSON', PARTITIONS={});"


@pytest.fixture
def node(folder):
    with start_platform(folder, ("sql",), ["log.retention.check.interval.ms=200"]) as started:
        started.sql, started.bootstrap = DefaultSql(started.sql.url), f"127.0.0.1:{started.port}"
        yield started


def write(node, topic, *pairs):
    """With the partitioner of librdkafka."""
    produce(node.bootstrap, topic, [{"key": key, "value": value and json.dumps(value)} for key, value in pairs])


def start(node, statement):
    return node.sql.run(statement)[-1]["commandStatus"]["queryId"]


def values(node, topic):
    return [json.loads(message.value()) for message in consume(node.bootstrap, topic)]


def error_of(node, query, part):
    def last():
        description = node.sql.run(f"EXPLAIN {query};")[0]["queryDescription"]
        messages = [error["errorMessage"] for error in description["queryErrors"]]
        return description["state"] == "ERROR" and messages and part in messages[-1] and messages[-1]

    return eventually(last, PATIENCE)


def skip(node, message):
    node.sql.run(re.search(r"RESUME .*?;", message)[0])


def test_a_bad_record_stops_its_query_until_it_is_skipped(node):
    node.sql.run(EVENTS.format(1))
    write(node, "e", *(("a", {"n": n}) for n in (1, "a secret", 2, 1_500_000_000, 3)))
    select = "AS SELECT k, n * 100 AS cents FROM e;"
    query = start(node, f"CREATE STREAM stops {select}")
    keys = "SET 'ksql.fail.on.deserialization.error'='false'; SET 'ksql.fail.on.processing.error'='false';"
    skipping = start(node, f"{keys} CREATE STREAM skips {select}")

    message = error_of(node, query, "offset 1 of e-0")
    assert_becomes(lambda: values(node, "STOPS"), [{"CENTS": 100}], "the results before the record are committed", PATIENCE)
    skip(node, message)
    skip(node, error_of(node, query, "offset 3 of e-0: Error computing expression"))
    for topic in ("STOPS", "SKIPS"):
        assert_becomes(lambda: [row["CENTS"] for row in values(node, topic)], [100, 200, 300], topic, PATIENCE)
    assert node.sql.run(f"EXPLAIN {skipping};")[0]["queryDescription"]["counters"]["problems"] == 2, "the skips are counted"
    with pytest.raises(SqlError, match="offset 1 of e-0") as pulled:
        node.sql.rows("SELECT n FROM e;")
    logged = str(values(node, "default_ksql_processing_log"))
    assert "field N" in logged and "secret" not in logged + message + node.log() + str(pulled.value), "no value is quoted"


def test_a_skipped_overflow_leaves_the_group_of_a_table_right(node):
    node.sql.run(
        "CREATE TABLE e (k STRING PRIMARY KEY, g STRING, n BIGINT, x DOUBLE) WITH (KAFKA_TOPIC='e', VALUE_FORMAT='JSON', PARTITIONS=1);"
    )
    write(node, "e", *((key, {"g": "x", "n": n, "x": 1e308}) for key, n in (("a", 100), ("b", 200), ("c", 2**63 - 1))))
    select = "AS SELECT g, COUNT(*) c, SUM(n) s FROM e GROUP BY g;"
    query = start(node, f"CREATE TABLE stops {select}")
    always = "SET 'ksql.fail.on.processing.error'='false';"
    start(node, f"{always} CREATE TABLE skips {select}")
    refusing = start(node, f"{always} CREATE TABLE doubles AS SELECT g, SUM(x) s FROM e GROUP BY g;")

    skip(node, error_of(node, query, "RESUME"))
    write(node, "e", ("c", {"g": "x", "n": 300}))
    for topic in ("STOPS", "SKIPS"):
        assert_becomes(lambda: values(node, topic)[-1:], [{"C": 3, "S": 600}], topic, PATIENCE)
    assert "RESUME" not in error_of(node, refusing, "cannot be skipped")


def test_a_change_that_is_too_large_for_its_group_is_not_skipped(node):
    node.sql.run(
        "CREATE TABLE e (k STRING PRIMARY KEY, g STRING, s STRING) WITH (KAFKA_TOPIC='e', VALUE_FORMAT='JSON', PARTITIONS=1);"
    )
    write(node, "e", *(("a", {"g": "x", "s": "s" * size}) for size in (600_000, 700_000)))
    always = "SET 'ksql.fail.on.production.error'='false';"
    # The query would create it with a limit of 64 MiB.
    between = "_confluent-ksql-default_query_CTAS_T_0-Aggregate-repartition"
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    admin.create_topics([NewTopic(between, 1, config={"max.message.bytes": "1000000"})])[between].result()
    query = start(node, f"{always} CREATE TABLE t AS SELECT g, SUM(LEN(s)) n FROM e GROUP BY g;")
    error_of(node, query, "raise max.message.bytes")


def test_a_moved_record_is_named_by_its_own_position(node):
    node.sql.run(EVENTS.format(4))
    query = start(node, "CREATE TABLE t AS SELECT k, SUM(n) AS total FROM e GROUP BY k;")
    rows = [{"key": "a", "value": json.dumps({"n": n}), "partition": 3} for n in (1_500_000_000, 5.7, 1_500_000_000)]
    produce(node.bootstrap, "e", rows)  # Java's producer chooses partition 0
    skip(node, error_of(node, query, "offset 1 of e-3"))
    assert_becomes(lambda: node.sql.table("SELECT total FROM t WHERE k = 'a';"), [[3_000_000_000]], "the sum", PATIENCE)


def test_a_row_that_fails_behind_the_cache_is_named_by_its_record(node):
    node.sql.run(EVENTS.format(1))
    write(node, "e", ("a", {"n": 5}), ("b", {"n": 0}), ("a", {"n": 5}))
    query = start(node, "CREATE TABLE t AS SELECT k, 100 / SUM(n) AS share FROM e GROUP BY k;")
    skip(node, error_of(node, query, "offset 1 of e-0"))
    assert_becomes(lambda: values(node, "T")[-1:], [{"SHARE": 10}], "the other rows", PATIENCE)


def test_input_that_was_deleted_unread_stops_the_query(node):
    node.sql.run(EVENTS.format(1))
    query = start(node, "CREATE TABLE t AS SELECT k, COUNT(*) AS c FROM e GROUP BY k;")
    write(node, "e", ("a", {"n": 1}))
    assert_becomes(lambda: values(node, "T"), [{"C": 1}], "the first count", PATIENCE)
    node.stop()
    node.settings.append("process.roles=broker,controller")
    node.start()
    write(node, "e", *[("a", {"n": 1})] * 3)
    assert millrace(node, "topic", "delete-records", "e", "--before", "3", "--partition", "0", "--yes")[0] == 0
    node.stop()
    node.settings.pop()
    await_services(node.start())
    node.sql = DefaultSql(node.sql.url)
    skip(node, error_of(node, query, "offsets 1 to 2 were deleted"))
    assert_becomes(lambda: node.sql.table("SELECT c FROM t;"), [[2]], "the query continues when it is told to", PATIENCE)


def test_a_live_join_waits_for_rows_in_other_partitions(node):
    node.sql.run(
        f"{EVENTS.format(4)} CREATE TABLE u (k STRING PRIMARY KEY, m INT) WITH (KAFKA_TOPIC='u', VALUE_FORMAT='JSON', PARTITIONS=4);"
    )
    start(node, "CREATE STREAM j AS SELECT e.k, n, m FROM e JOIN u ON e.k = u.k;")
    for version in range(2):
        write(node, "u", *((f"u{n}", {"m": version}) for n in range(100)))
        lines = "".join(f"u{n}:{json.dumps({'n': version})}\n" for n in range(100))
        assert millrace(node, "produce", "e", "--key-separator", ":", given=lines)[0] == 0
        joined = lambda: [row for row in values(node, "J") if row["N"] == version]  # noqa: E731
        assert_becomes(joined, [{"N": version, "M": version}] * 100, f"the events after version {version} of the rows", PATIENCE)


def test_a_kill_counts_no_record_twice(node):
    node.sql.run(EVENTS.format(2))
    start(node, "CREATE TABLE by_key AS SELECT k, COUNT(*) AS c FROM e GROUP BY k;")
    start(node, "CREATE TABLE by_value AS SELECT n, COUNT(*) AS c FROM e GROUP BY n;")
    for _ in range(30):
        write(node, "e", *((f"k{n}", {"n": n % 2}) for n in range(10)))
    node.kill()
    await_services(node.start())
    write(node, "e", ("last", {"n": 2}))
    assert_becomes(lambda: node.sql.table("SELECT c FROM by_key;"), [[1]] + [[30]] * 10, "the counts by key", PATIENCE)
    assert_becomes(lambda: node.sql.table("SELECT c FROM by_value;"), [[1], [150], [150]], "and by value", PATIENCE)


def test_results_are_kept_as_long_as_their_input(node):
    def retention(topic):
        (described,) = json.loads(millrace(node, "topic", "describe", topic, "--json")[1])
        return described["configs"].get("retention.ms")

    for name, more in {"kept": "RETENTION_MS=-1", "month": "RETENTION_MS=2592000000", "old": "TIMESTAMP='ms'"}.items():
        node.sql.run(
            f"CREATE STREAM {name} (ms BIGINT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=1, {more});"
            f"CREATE STREAM {name}_copy AS SELECT * FROM {name};"
        )
    node.sql.run("CREATE STREAM chosen WITH (RETENTION_MS=60000) AS SELECT * FROM kept;")
    assert [retention(topic) for topic in ("KEPT_COPY", "MONTH_COPY", "OLD_COPY", "CHOSEN")] == [
        "-1",
        "2592000000",
        "-1",
        "60000",
    ]


def test_a_headless_query_keeps_its_state_across_restarts(node, folder):
    file = pathlib.Path(folder, "queries.sql")
    file.write_text(f"{EVENTS.format(2)} CREATE TABLE t AS SELECT k, SUM(n) AS total FROM e GROUP BY k;")
    with SqlServer(folder, node.bootstrap, ["ksql.service.id=headless", f"ksql.queries.file={file}"]) as server:
        for total in (2**31 - 1, 2**32 - 2):
            server.start()
            eventually(lambda: "T" in millrace(node, "topic", "list")[1].split(), PATIENCE)
            write(node, "e", ("a", {"n": 2**31 - 1}))
            assert_becomes(lambda: values(node, "T")[-1:], [{"TOTAL": total}], "the sum", PATIENCE)
            server.stop(60)


def test_a_query_of_the_first_plan_version_stops_at_keys_of_another_hash(node, folder):
    file = pathlib.Path(folder, "queries.sql")
    file.write_text(f"{EVENTS.format(4)} CREATE TABLE t AS SELECT k, COUNT(*) AS c FROM e GROUP BY k;")
    # An internal topic without a suffix is what such a query has left behind.
    assert millrace(node, "topic", "create", "_confluent-ksql-oldquery_CTAS_T_0-left")[0] == 0
    with SqlServer(folder, node.bootstrap, ["ksql.service.id=old", f"ksql.queries.file={file}"]) as server:
        server.start()
        eventually(lambda: "T" in millrace(node, "topic", "list")[1].split(), PATIENCE)
        write(node, "e", *((f"u{n}", {"n": 1}) for n in range(100)))
        assert_becomes(lambda: len(values(node, "T")), 100, "one hash is no problem", PATIENCE)
        server.stop(60)
        lines = "".join(f"u{n}:{{}}\n" for n in range(100))
        assert millrace(node, "produce", "e", "--key-separator", ":", given=lines)[0] == 0
        server.start()
        eventually(lambda: "create it again" in server.log(), PATIENCE)
        assert len(values(node, "T")) == 100, "no key has a second row"
