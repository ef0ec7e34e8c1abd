"""The SQL server (docs/reference/sql-server.md): routes, statements, several servers, restarts and headless mode.

tests/sql has the language, and operations/test_service_roles.py the logins and rights."""

import base64
import concurrent.futures
import http.server
import json
import os
import pathlib
import re
import resource
import signal
import subprocess
import threading

import pytest

from lib.harness import assert_becomes, eventually, pause, poll_until
from lib.pipelines.connect import produce
from lib.platform.sql_client import DELIMITED, SqlError, SqlServer, websocket
from lib.services import await_services, millrace

CREATE = "CREATE STREAM {} (k STRING KEY, n INT) WITH (KAFKA_TOPIC='{}', VALUE_FORMAT='JSON', PARTITIONS=4);"
SUMS = [[f"k{n}", n] for n in range(8)]

pytestmark = pytest.mark.roles("registry", "sql")


class Connect(http.server.BaseHTTPRequestHandler):
    """The part of Kafka Connect's interface that statements use, for one connector."""

    def answer(self):
        if self.command == "POST":
            self.server.connector = {
                **json.loads(self.rfile.read(int(self.headers["Content-Length"]))),
                "type": "sink",
                "tasks": [],
            }
        info, status = self.server.connector, {"connector": {"state": "RUNNING"}, "tasks": [{"state": "FAILED"}]}
        body = (
            info
            and {
                "/connectors": info,
                "/connectors/C": info,
                "/connectors/C/status": status,
                "/connectors/C/topics": {"C": {"topics": ["s"]}},
                "/connector-plugins": [{"class": "Jdbc"}],
                "/connectors?expand=info&expand=status": {"C": {"info": info, "status": status}},
            }[self.path]
        )
        if self.command == "DELETE":
            self.server.connector = None
        self.send_response_only(200 if body else 404)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    do_GET = do_POST = do_DELETE = answer


def names(sql, statement, member, key="name"):
    return [item[key] for item in sql.run(statement)[0][member]]


def insert(sql, target, rows):
    lines = "\n".join(map(json.dumps, [{"target": target}, *rows]))
    return sql.post("/inserts-stream", lines.encode(), headers={"Accept": "application/json"})[1]


@pytest.fixture
def settings():
    with http.server.HTTPServer(("127.0.0.1", 0), Connect) as connect:
        threading.Thread(target=connect.serve_forever, args=(0.02,), daemon=True).start()
        yield ["sql.ksql.max.push.queries=2", f"sql.ksql.connect.url=http://127.0.0.1:{connect.server_port}"]
        connect.shutdown()


@pytest.fixture
def sums(node):
    """The stream s with the rows SUMS, and the table of their sums."""
    node.sql.run(
        CREATE.format("s", "s") + "CREATE TABLE sums WITH (VALUE_FORMAT='AVRO') AS SELECT k, SUM(n) AS total FROM s GROUP BY k;"
    )
    insert(node.sql, "s", [{"k": k, "n": n} for k, n in SUMS])
    assert_becomes(lambda: node.sql.table("SELECT * FROM sums;"), SUMS, "the table has its rows")


def test_statistics_are_those_of_the_topic(node):
    sql = node.sql

    def described(name):
        source = sql.run(f"DESCRIBE {name} EXTENDED;")[0]["sourceDescription"]
        return dict(re.findall(r"(\S+): (\S+)", f"{source['statistics']} {source['errorStats']}"))

    def counts(name):
        found = described(name)
        return [int(found[key]) for key in ("consumer-total-messages", "consumer-failed-messages", "total-messages")]

    # GROUP BY n needs a repartition topic, and the join has two sources.
    sql.run(
        CREATE.format("s", "s")
        + """
        CREATE TABLE t (k STRING PRIMARY KEY, m INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', PARTITIONS=4);
        CREATE TABLE counted AS SELECT n, COUNT(*) AS c FROM s GROUP BY n;
        CREATE STREAM joined AS SELECT s.k, m, TRY(1 / n) AS inverse FROM s LEFT JOIN t ON s.k = t.k;""",
        {"ksql.fail.on.deserialization.error": "false"},
    )
    insert(sql, "s", [{"k": k, "n": n} for k, n in SUMS[:7]])
    produce(f"127.0.0.1:{node.port}", "s", [{"key": "k0", "value": "not JSON"}])
    assert_becomes(lambda: counts("s"), [16, 2, 0], "two queries have read eight records each")
    for sink in ("counted", "joined"):
        assert_becomes(lambda: counts(sink), [0, 0, 7], f"the records of {sink}")
    assert counts("t") == [0, 0, 0], "the other source of the join"
    assert [described(name)["last-message"] == "n/a" for name in ("s", "joined", "t")] == [False, False, True]


@pytest.mark.parametrize("value_format", ["JSON", "AVRO"])
def test_each_further_insert_of_a_request_is_one_request_to_the_broker(node, value_format):
    def look_ups():
        return sum(map(int, re.findall(r'millrace_requests_total{api="(?:Metadata|ListOffsets)"} (\d+)', node.metrics())))

    create = CREATE.format("s", "s").replace("JSON", value_format)
    node.sql.run(create)
    before = look_ups()
    node.sql.run("".join(f"INSERT INTO s VALUES ('k', {n});" for n in range(100)))
    assert look_ups() - before < 50
    assert node.sql.rows("SELECT n FROM s;") == [[n] for n in range(100)]
    again = create.replace("n INT", "n STRING")
    node.sql.run(f"INSERT INTO s VALUES ('k', 1); DROP STREAM s DELETE TOPIC; {again} INSERT INTO s VALUES ('k', 'new');")
    assert node.sql.rows("SELECT n FROM s;") == [["new"]]


def test_the_bytes_decide_between_nested_messages_beside_a_map(node):
    text = 'syntax = "proto3"; message M { map<string, string> m = 1; message A { string a = 1; } message B { int32 b = 2; } }'
    registered = node.registry.post("/subjects/t-value/versions", {"schemaType": "PROTOBUF", "schema": text})[1]
    tag = b"\0" + registered["id"].to_bytes(4) + b"\4\0\2"  # [0, 1] is A for protoc, and B for Java
    produce(f"127.0.0.1:{node.port}", "t", [{"value": tag + data, "partition": 0} for data in [b"\x10\7", b"\x0a\1x"] * 3])
    assert millrace(node, "consume", "t", "-e", "--value-schema", "registry") == (0, '{"b":7}\n{"a":"x"}\n' * 3)
    node.sql.run("CREATE STREAM t (a STRING, b INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='PROTOBUF');")
    assert node.sql.rows("SELECT a, b FROM t;") == [[None, 7], ["x", None]] * 3


def test_statements(node):
    sql = node.sql
    assert "ksql" not in millrace(node, "topic", "list", "--internal")[1], "an unused server creates no topic"
    created, query = sql.run(
        "DEFINE topic = 's';"
        + CREATE.format("s", "${topic}")
        + """
        SET 'auto.offset.reset' = 'latest';
        CREATE TABLE sums WITH (VALUE_FORMAT='AVRO') AS SELECT k, SUM(n) AS total FROM s GROUP BY k;
        INSERT INTO s VALUES ('k0', 0);"""
    )
    query = query["commandStatus"]["queryId"]
    assert sql.get("/status/" + created["commandId"])[1] == created["commandStatus"], "the status of a command"
    acks = insert(sql, "s", [{"k": k, "n": n} for k, n in SUMS[1:]] + [{"n": "x"}, {"k": "never"}])
    assert [(a["seq"], a["status"]) for a in acks] == list(enumerate(["ok"] * 7 + ["error"])), "inserts end at a bad row"
    assert_becomes(lambda: sql.table("SELECT * FROM sums;"), SUMS, "a query sees what is inserted right after it")
    assert sql.table("SELECT * FROM sums WHERE k IN ('k1', 'k2', 'none');") == SUMS[1:3], "pull by keys"
    assert [len(sql.rows(f"SELECT k FROM sums LIMIT {n};")) for n in (0, 3)] == [0, 3], "pull with LIMIT"
    assert sql.table("SELECT * FROM s;") == SUMS, "pull on a stream"
    assert names(sql, "SHOW STREAMS;", "streams") == ["KSQL_PROCESSING_LOG", "S"], "SHOW STREAMS"
    assert names(sql, "SHOW TOPICS EXTENDED;", "topics") == ["SUMS", "default_ksql_processing_log", "s"], "SHOW TOPICS"
    assert (
        [
            e["@type"]
            for e in sql.run(f"""
        SHOW TABLES EXTENDED; SHOW TYPES; SHOW FUNCTIONS; DESCRIBE FUNCTION len; SHOW PROPERTIES; SHOW VARIABLES; EXPLAIN {query};
        EXPLAIN SELECT * FROM s EMIT CHANGES; ASSERT TOPIC s WITH (PARTITIONS=4); ASSERT SCHEMA SUBJECT 'SUMS-value' ID 1;
        {CREATE.format("IF NOT EXISTS s", "s")}""")
        ]
    ) == (
        "source_descriptions type_list function_names describe_function properties variables queryDescription queryDescription "
        "assert_topic assert_schema warning_entity".split()
    ), "the kinds of entities"
    assert_becomes(
        lambda: sum(
            p["consumerOffset"]
            for t in sql.run("DESCRIBE sums EXTENDED;")[0]["sourceDescription"]["queryOffsetSummaries"][0]["topicSummaries"]
            for p in t["offsets"]
        ),
        8,
        "DESCRIBE EXTENDED has the offsets",
    )
    assert_becomes(lambda: f'millrace_sql_consumed_total{{query="{query}"}} 8' in node.get("/metrics")[1], True, "metrics")
    for verb, state in (("PAUSE", "PAUSED"), ("RESUME", "RUNNING")):
        assert sql.run(f"{verb} {query}; SHOW QUERIES;")[1]["queries"][0]["statusCount"] == {state: 1}, verb
    for text, code in (
        ("SHOW NOTHING;", 40001),
        ("SELECT * FROM s;", 40002),
        ("DROP STREAM s;", 40001),
        ("SET 'state.dir'='/';", 40001),
        ("SET 'num.stream.threads'='17';", 40001),
        ("ASSERT NOT EXISTS TOPIC s TIMEOUT 1 MILLISECOND;", 41700),
        (
            "SET 'processing.guarantee'='exactly_once_v2'; SET 'commit.interval.ms'='60000';"
            "CREATE STREAM never AS SELECT * FROM s;",
            40001,
        ),
        ("CREATE STREAM x WITH (KAFKA_TOPIC='_confluent-ksql-default__command_topic') AS SELECT * FROM s;", 40001),
    ):
        assert sql.error_code(text) == code, text
    declared, _ = sql.run("CREATE STREAM x (total STRING) WITH (KAFKA_TOPIC='SUMS', VALUE_FORMAT='AVRO'); DROP STREAM x;")
    assert "TOTAL" in str(declared["warnings"]), f"a type that only reads its subject gives a warning: {declared}"
    assert len(sql.post("/ksql", {"ksql": "SHOW TABLES; DESCRIBE x;"})[1]["entities"]) == 1, "an error has the earlier entities"
    for path, status in (
        ("/", 307),
        ("/info", 200),
        ("/healthcheck", 200),
        ("/status", 200),
        ("/status/a/b/c", 404),
        ("/v1/metadata", 200),
        ("/is_valid_property/auto.offset.reset", 200),
        ("/is_valid_property/x", 400),
        ("/ws/query", 400),
    ):
        assert sql.get(path)[0] == status, f"GET {path}"
    assert [sql.post(path, {})[1]["error_code"] for path in ("/heartbeat", "/lag", "/internal/pull")] == [40005] * 3, (
        "routes between servers need a signature"
    )


def test_a_join_is_replaced_with_its_state(node, sums):
    sql = node.sql
    join = "CREATE OR REPLACE STREAM j WITH (VALUE_FORMAT='JSON_SR') AS SELECT e.k, {} FROM e JOIN sums t ON e.k = t.k;"
    sql.run(CREATE.format("e", "e") + join.format("n"), {"ksql.streams.topology.optimization": "all"})
    insert(sql, "e", [{"k": "k3", "n": 30}])
    assert_becomes(lambda: sql.table("SELECT * FROM j;"), [["k3", 30]], "the first plan")
    with pytest.raises(SqlError, match="first set compatibilityPolicy=LENIENT"):
        sql.run(join.format("total, n"))
    assert node.registry.put("/config/J-value", {"compatibilityPolicy": "LENIENT"})[0] == 200
    sql.run(join.format("total, n"))
    node.stop()
    await_services(node.start())
    insert(node.sql, "e", [{"k": "k5", "n": 50}])
    assert_becomes(lambda: node.sql.table("SELECT * FROM j;"), [["k3", None, 30], ["k5", 5, 50]], "the new column of an old row")


def test_layouts(node, sums):
    def ask(path, accept, text="SELECT total FROM sums WHERE k = 'k7';"):
        return node.sql.post(path, {"sql": text}, headers={"Accept": accept})[1]

    header, *rest = ask("/query", "*/*")
    assert [header["header"]["schema"], *rest] == ["`TOTAL` BIGINT", {"row": {"columns": [7]}}], "/query"
    assert len(ask("/query", "*/*", "SELECT total FROM sums WHERE k = 'none';")) == 1, "only the header"
    assert [list(m) for m in ask("/query", "*/*", "SELECT k FROM sums LIMIT 2;")] == [["header"], ["row"], ["row"]], "LIMIT"
    assert ask("/query-stream", "application/json")[1:] == [[7]], "/query-stream as an array"
    assert base64.b64decode(ask("/query-stream", "application/vnd.ksql.v1+protobuf")[1]["row"]["protobufBytes"]) == b"\x08\x07", (
        "Protobuf"
    )
    text = """SELECT 1.50, CAST('2026-01-31' AS DATE), MAP(1 := ARRAY[STRUCT(a := TO_BYTES(k, 'ascii'))]) FROM sums WHERE k = 'k7';"""
    lines = subprocess.check_output(
        [
            "curl",
            "-s",
            "--noproxy",
            "*",
            "--http2-prior-knowledge",
            node.sql.url + "/query-stream",
            "-d",
            json.dumps({"sql": text}),
        ],
        text=True,
        timeout=60,
    ).splitlines()
    assert lines[1:] == ['[1.50,"2026-01-31",{"1":[{"A":"azc="}]}]'], "values, by HTTP/2 and without a type"
    assert list(websocket(node.sql, "SELECT n FROM s WHERE n = 7;"))[1:] == [{"row": {"columns": [7]}}], "WebSocket"
    assert [list(m) for m in websocket(node.sql, "SELECT x FROM s;")] == [["error"]], "an error on a WebSocket"
    printed = ask("/query", DELIMITED, "PRINT SUMS FROM BEGINNING LIMIT 2;")
    assert re.fullmatch(
        r'Key format: KAFKA_STRING\nValue format: AVRO\n(rowtime: .* Z, key: k\d, value: {"TOTAL".*\n){2}', printed
    ), f"PRINT: {printed}"


def test_push_queries(node, sums):
    sql = node.sql
    sql.run(
        CREATE.format("live", "live")
        + "CREATE TABLE t (k STRING PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='live', VALUE_FORMAT='JSON');"
    )
    fresh = {"auto.offset.reset": "latest", "cache.max.bytes.buffering": 0}
    with (
        sql.query("SELECT * FROM live EMIT CHANGES;", fresh) as (first, rows),
        sql.query("SELECT * FROM t WHERE n > 0 EMIT CHANGES;", fresh) as (second, updates),
    ):
        sql.run("INSERT INTO live VALUES ('a', 1); INSERT INTO live VALUES ('a', 0);")
        assert [next(rows), next(rows), next(updates), next(updates)] == [["a", 1], ["a", 0], ["a", 1], ("a", None)], (
            "rows and tombstones"
        )
        assert sql.error_code("PRINT s;", "/query") == 40003, "ksql.max.push.queries"
        sql.post("/close-query", {"queryId": first["queryId"]})
        sql.run(f"TERMINATE {second['queryId']};")
        assert [*rows, *updates] == [], "/close-query and TERMINATE"

    insert(sql, "live", [{"n": 2}] * 2000)
    before = node.memory_mb()
    with sql.query("SELECT RPAD('', 100000, RPAD('', 1000, 'x')) FROM live EMIT CHANGES;") as (_, rows):
        assert not poll_until(lambda: node.memory_mb() > before + 50, 1), "a client that does not read costs little memory"
        assert sum(len(next(rows)[0]) for _ in range(150)) == 15_000_000, "and can read on"
    assert_becomes(
        lambda: names(sql, "SHOW QUERIES;", "queries", "queryType"), ["PERSISTENT"], "a query ends with its connection"
    )

    millrace(node, "produce", "s", given="not JSON\n")
    assert (
        sql.rows("""
        SELECT message->deserializationError->`topic`, message->deserializationError->target, message->deserializationError->recordB64
        FROM ksql_processing_log WHERE logger LIKE '%SUMS%' AND message->type = 0 EMIT CHANGES LIMIT 1;""")
    ) == [["s", "value", None]], "the processing log has an unreadable record"


def test_keys_in_the_wrong_partition_are_found(node):
    node.sql.run(CREATE.format("s", "s") + "CREATE TABLE counts AS SELECT k, COUNT(*) FROM s GROUP BY k;")
    keys = [f"till-{n}" for n in range(12)]
    produce(f"127.0.0.1:{node.port}", "s", [{"key": key, "value": "{}"} for key in keys])  # librdkafka hashes with CRC-32
    insert(node.sql, "s", [{"k": key} for key in keys])
    for key in keys:
        assert_becomes(
            lambda key=key: node.sql.table(f"SELECT * FROM counts WHERE k = '{key}';"), [[key, 2]], "one count for a key"
        )


def test_connectors(node, sums):
    entities = node.sql.run("""CREATE SINK CONNECTOR c WITH ('connector.class'='Jdbc', 'connection.url'='jdbc:x?password=hunter2');
        SHOW CONNECTORS; SHOW SOURCE CONNECTORS; DESCRIBE CONNECTOR c; SHOW CONNECTOR PLUGINS; DROP CONNECTOR c; DROP CONNECTOR IF EXISTS c;""")
    _, listed, sources, described, plugins, _, again = entities
    assert (
        [
            listed["connectors"],
            sources["connectors"],
            described["sources"][0]["name"],
            plugins["connectorsPlugins"][0]["className"],
            again["@type"],
        ]
    ) == [
        [{"name": "C", "type": "sink", "className": "Jdbc", "state": "WARNING (0/1 tasks RUNNING)"}],
        [],
        "S",
        "Jdbc",
        "warning_entity",
    ], "connectors"
    assert "hunter2" not in json.dumps(entities), "their configuration is in no answer"


def test_dropping(node, sums):
    node.sql.run(CREATE.format("live", "live"))
    for _ in range(2):
        node.sql.run("DROP TABLE sums DELETE TOPIC;")
        assert_becomes(
            lambda: [t for t in names(node.sql, "SHOW ALL TOPICS;", "topics") if "SUMS" in t], [], "DROP deletes the topics"
        )
        node.sql.run("""ASSERT NOT EXISTS SCHEMA SUBJECT 'SUMS-value';
            CREATE TABLE sums WITH (VALUE_FORMAT='AVRO') AS SELECT k, SUM(n) AS total FROM s GROUP BY k; ASSERT SCHEMA SUBJECT 'SUMS-value';""")
        assert_becomes(lambda: node.sql.table("SELECT * FROM sums;"), SUMS, "the table can be created again")
    node.sql.run("CREATE STREAM sums2 AS SELECT * FROM s;")
    for bad in ["S)|(x"], [1], "SUMS":
        assert node.sql.post("/ksql/terminate", {"deleteTopicList": bad})[0] == 400, f"deleteTopicList {bad}"
    node.sql.post("/ksql/terminate", {"deleteTopicList": [r"S|(SU|X)\w{2}", "s"]})
    assert_becomes(
        lambda: names(node.sql, "SHOW TOPICS;", "topics"),
        ["SUMS2", "default_ksql_processing_log", "live", "s"],
        "/ksql/terminate deletes only results",
    )
    assert names(node.sql, "SHOW STREAMS;", "streams") == ["KSQL_PROCESSING_LOG"], "and leaves a service like a new one"


def server(node, name, service, *settings):
    return SqlServer(
        node.folder,
        f"127.0.0.1:{node.port}",
        [
            f"ksql.service.id={service}",
            "ksql.streams.commit.interval.ms=100",
            "ksql.streams.heartbeat.interval.ms=100",
            *settings,
        ],
        name,
    )


def test_two_servers(node, sums):
    a, b = (
        server(
            node,
            name,
            "pair",
            "ksql.streams.num.standby.replicas=1",
            f"ksql.streams.group.instance.id={name}",
            "ksql.streams.session.timeout.ms=120000",
        )
        for name in "ab"
    )
    with a.start(), b.start(), concurrent.futures.ThreadPoolExecutor(12) as pool:
        codes = list(pool.map(lambda n: (a, b)[n % 2].sql.error_code(CREATE.format(f"r{n // 4}", "s")), range(12)))
        assert [sorted(codes[n : n + 4]) for n in (0, 4, 8)] == [[0, 40001, 40001, 40001]] * 3, (
            "of racing statements, one for each name wins"
        )
        assert a.sql.error_code("CREATE STREAM x WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM r0;") == 42801, "no registry"
        assert a.sql.error_code("SHOW CONNECTORS;") == 40001, "no Connect"
        query = a.sql.run("CREATE TABLE shared AS SELECT k, SUM(n) FROM r0 GROUP BY k;")[0]["commandStatus"]["queryId"]
        assert_becomes(
            lambda: [
                len(host["activeStandbyPerQuery"][query][kind])
                for kind in ("activePartitions", "standByPartitions")
                for host in a.sql.get("/clusterStatus")[1]["clusterStatus"].values()
            ],
            [4] * 4,  # two tasks, each with its input and the topic for misplaced keys
            "/clusterStatus",
        )
        for one in (a, b):
            assert_becomes(lambda: one.sql.table("SELECT * FROM shared;"), SUMS, "a scan is forwarded")
            assert [one.sql.rows(f"SELECT * FROM shared WHERE k = '{k}';")[0] for k, _ in SUMS] == SUMS, "lookups are forwarded"
        pause(b.process)
        os.waitpid(b.process.pid, os.WUNTRACED)
        assert a.sql.table("SELECT * FROM shared;") is None, "a scan does not wait for a server that hangs"
        b.process.send_signal(signal.SIGCONT)
        assert b.stop() == 0, "SIGTERM"
        assert a.sql.table("SELECT * FROM shared;", {"ksql.query.pull.wait.ms": 0}) is None, (
            "without an owner there is no partial result"
        )
        assert_becomes(
            lambda: a.sql.table("SELECT * FROM shared;", {"ksql.query.pull.enable.standby.reads": True}), SUMS, "standby reads"
        )
        assert names(a.sql, "SHOW QUERIES;", "queries", "statusCount") == [{"RUNNING": 1, "UNRESPONSIVE": 1}], "SHOW QUERIES"
        a.kill()
        a.start(), b.start()
        assert_becomes(lambda: b.sql.table("SELECT * FROM shared;"), SUMS, "statements and tables outlive all servers")
    code, said = a.run_to_end(60, more=["ksql.service.id=other"])
    assert code == 2 and "pair" in said, f"the state of another service is refused: {said}"


def test_late_start(node):
    """The first server cannot join a group, so it commits nothing."""
    with server(node, "late", "late") as late:
        late.start(more=["ksql.streams.session.timeout.ms=1000"])
        late.sql.run(
            CREATE.format("i", "late") + "INSERT INTO i VALUES ('k', 1); CREATE STREAM o AS SELECT * FROM i;"
            "INSERT INTO i VALUES ('k', 2);",
            {"auto.offset.reset": "latest"},
        )
        assert_becomes(lambda: names(late.sql, "SHOW QUERIES;", "queries", "state"), ["ERROR"], "a failing query is shown")
        late.kill()
        late.start()
        assert_becomes(lambda: late.sql.table("SELECT n FROM o;"), [[2]], "a query that runs later starts where it was created")


def test_no_threads(node, sums):
    """Large stacks in a limited address space, because the limit of processes does not apply to root."""
    if "TSAN_OPTIONS" in os.environ:
        pytest.skip("the thread sanitizer does not start in a limited address space")
    stack = 512 << 20
    prefix = ["prlimit", f"--stack={stack}"]
    with server(node, "tight", "tight").start(prefix=prefix) as tight:

        def refused():
            # The request itself gets no thread while the query tries how many are left.
            status, answer = tight.sql.post("/ksql", {"ksql": "SHOW QUERIES EXTENDED;"})
            return status == 200 and "cannot start more threads" in str(answer)

        tight.sql.run(CREATE.format("i", "s"))
        limit = (int(tight.memory_mb("VmSize")) << 20) + 6 * stack
        resource.prlimit(tight.process.pid, resource.RLIMIT_AS, (limit, resource.RLIM_INFINITY))
        tight.sql.run("CREATE TABLE tight AS SELECT k, SUM(n) FROM i GROUP BY k;", {"num.stream.threads": 8})
        assert_becomes(refused, True, "a query that gets no threads fails")
        assert tight.sql.error_code("SELECT * FROM i;", "/query") == 42900, "a push query is refused"
        tight.kill()
        tight.start(prefix=[*prefix, f"--as={limit}:"])
        assert_becomes(refused, True, "the server also survives the replay")
        resource.prlimit(tight.process.pid, resource.RLIMIT_AS, (resource.RLIM_INFINITY,) * 2)
        assert_becomes(lambda: tight.sql.table("SELECT * FROM tight;"), SUMS, "the query starts when there are threads")


def test_dry_run(node):
    sql = node.sql
    script = """SET 'ksql.persistence.default.format.value' = 'AVRO';
        CREATE STREAM d1 (n INT) WITH (KAFKA_TOPIC='dry', PARTITIONS=1);
        CREATE STREAM d2 WITH (KAFKA_TOPIC='dry', REPLICAS=1); INSERT INTO d2 (n) VALUES (1);"""
    for bad in ("DROP STREAM d3;", "INSERT INTO d2 VALUES ('x');", "DESCRIBE d3;", "EXPLAIN SELECT x FROM d2;", "SET 'x'='y';"):
        answer = sql.post("/ksql", {"ksql": script + bad})[1]
        assert (answer["statementText"], answer["entities"]) == (bad, []), f"nothing runs before {bad}"
    sql.run("ASSERT NOT EXISTS TOPIC dry; ASSERT NOT EXISTS SCHEMA SUBJECT 'dry-value';" + script)
    assert sql.rows("SELECT * FROM d1;") == [[1]], "statements build on each other, and run once"
    assert (
        sql.error_code("""DROP STREAM d2; DROP STREAM d1 DELETE TOPIC;
        CREATE STREAM d1 (n BOOLEAN) WITH (KAFKA_TOPIC='dry', VALUE_FORMAT='AVRO', PARTITIONS=2);""")
    ) == 0, "also on deletions"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        code = pool.submit(
            sql.error_code,
            """DROP STREAM d1; ASSERT TOPIC later TIMEOUT 60 SECONDS;
            CREATE STREAM d1 (n INT) WITH (KAFKA_TOPIC='later', VALUE_FORMAT='JSON');""",
        )
        eventually(lambda: sql.error_code("DESCRIBE d1;"), 60)
        millrace(node, "topic", "create", "later")
        assert code.result() == 0, "and on a topic that ASSERT waits for"


def test_replaced_topic(node):
    for count in (1, 4):
        node.sql.run(f"CREATE STREAM p (k STRING KEY, n INT) WITH (KAFKA_TOPIC='p', FORMAT='JSON', PARTITIONS={count});")
        insert(node.sql, "p", [{"k": f"k{n}", "n": n} for n in range(40)])
        used = {partition for (partition,) in node.sql.rows("SELECT ROWPARTITION AS part FROM p;")}
        assert len(used) == count, "inserts use the partitions that the topic has now"
        node.sql.run("DROP STREAM p DELETE TOPIC;")


def test_reused_id(node):
    node.sql.run(CREATE.format("again", "again") + CREATE.format("once", "once"))
    script = "INSERT INTO again WITH (QUERY_ID='mine') SELECT * FROM once; EXPLAIN mine; TERMINATE mine;"
    groups = [node.sql.run(script)[1]["queryDescription"]["consumerGroupId"] for _ in range(3)]
    assert groups[0].endswith("_MINE") and len(set(groups)) == 3, (
        f"queries with the same QUERY_ID share no group or state: {groups}"
    )


def test_foreign_topic(node):
    millrace(node, "produce", "_confluent-ksql-old_command_topic", given='{"statement":"DROP STREAM A;","version":1}\n')
    with server(node, "old", "old") as old:
        old.spawn()
        eventually(lambda: "another program" in old.log() and "SQL server on" in old.log(), 60)
        assert_becomes(
            lambda: old.sql.get("/info")[1].get("KsqlServerInfo", {}).get("serverStatus"),
            "DEGRADED",
            "a foreign command topic is refused",
        )
        assert "ksql.service.id" in old.sql.post("/ksql", {"ksql": "SHOW STREAMS;"})[1]["message"], "with the way out"


def test_emptied_topic(node):
    with server(node, "emptied", "emptied").start() as one:
        one.sql.run("CREATE TYPE t AS INT;")
        one.kill()
        _, said = millrace(
            node,
            "topic",
            "delete-records",
            "--yes",
            "--destroy-service-state",
            "_confluent-ksql-emptied_command_topic",
            "--before",
            "end",
        )
        answer = one.start().sql.post("/ksql", {"ksql": "CREATE TYPE t AS INT;"})[1]
        assert "ksql.service.id" in str(answer), f"a service whose commands were deleted does not begin again: {(said, answer)}"


def test_repartitioned_table(node):
    """Avro keys send the table through a repartition topic, which the stream must not overtake."""
    sql = node.sql
    sql.run(
        CREATE.format("visits", "visits")
        + "CREATE TABLE people (id STRING PRIMARY KEY, age INT) WITH (KAFKA_TOPIC='people', FORMAT='AVRO', PARTITIONS=3);"
    )
    insert(sql, "people", [{"rowtime": 1, "id": k, "age": n} for k, n in SUMS])
    insert(sql, "visits", [{"k": k} for k, _ in SUMS])
    join = "SELECT k, age FROM visits LEFT JOIN people ON k = id EMIT CHANGES"
    assert sql.table(f"{join} LIMIT {len(SUMS)};") == SUMS, "a push query waits for the table"
    sql.run(f"CREATE STREAM ages AS {join};")
    assert_becomes(lambda: sql.table("SELECT * FROM ages;"), SUMS, "a persistent query waits for the table")


def test_headless(node):
    script = pathlib.Path(node.folder, "queries.sql")
    with server(node, "headless", "headless", f"ksql.queries.file={script}") as alone:
        script.write_text("\nSHOW STREAMS;")
        code, said = alone.run_to_end(60)
        assert code == 2 and "line 2:1" in said, f"a file with other statements is refused: {said}"
        node.sql.run(CREATE.format("input", "input") + CREATE.format("output", "COPIED"))
        script.write_text(
            CREATE.format("i", "input") + "CREATE STREAM `a-b` AS SELECT * FROM i; CREATE STREAM a_b AS SELECT * FROM i;"
        )
        alone.spawn()
        assert_becomes(lambda: "both have the id CSAS_A_B_0" in alone.log(), True, "no query replaces another with the same id")
        alone.kill()
        for n, more in enumerate(("", "CREATE STREAM added AS SELECT * FROM i;")):
            script.write_text(
                f"SET 'auto.offset.reset'='earliest'; {CREATE.format('i', 'input')} {more} CREATE STREAM copied AS SELECT * FROM i;"
            )
            alone.start()
            node.sql.run(f"INSERT INTO input VALUES ('k', {n});")
            assert_becomes(
                lambda: node.sql.table("SELECT n FROM output;"),
                [[0], [1]][: n + 1],
                "a query of the file runs and keeps its offsets",
            )
            assert alone.sql.error_code("SHOW STREAMS;") == 40400, "no statements by HTTP"
            assert alone.stop() == 0, "SIGTERM"


def test_the_node_stops_during_a_push_query(node, sums):
    with node.sql.query("SELECT * FROM s EMIT CHANGES;"):
        assert node.stop() == 0
