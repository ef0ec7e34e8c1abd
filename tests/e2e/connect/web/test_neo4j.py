"""The Neo4j sink on Neo4j. That is also the real server for the HTTP source and sink."""

import json

import pytest

from lib.harness import assert_becomes, free_ports
from lib.pipelines.sinks import MICROS, MICROS_VALUE, decimal_of, enveloped, field, logical, struct
from lib.targets.neo4j import LOGIN, QUERY_PATH, Neo4j

pytestmark = [pytest.mark.neo4j, pytest.mark.clients("neo4j"), pytest.mark.timeout(600)]
NEW, OLD = "neo4j.cypher.topic.t", "neo4j.topic.cypher.t"
IDS = "MATCH (p:Person) RETURN p.id ORDER BY p.id"
SOON = {"errors.retry.delay.max.ms": 500}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Neo4j(tmp_path_factory.mktemp("neo4j")) as started:
        started.rows("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE")
        yield started


@pytest.fixture
def graph(sink, server):
    """The example, for an empty graph."""
    server.start().rows("MATCH (n) DETACH DELETE n")
    return {**sink.connect.example("Neo4jConnector"), "topics": "t", "neo4j.uri": server.url}


def test_the_older_keys_and_a_bolt_address(sink, server, graph):
    sink.produce([{"account": "a'1", "at": {"lat": 53.5}}, None, {"account": "a2", "at": {"lat": 53.5}}])
    del graph["neo4j.uri"]
    old = {"connector.class": "streams.kafka.connect.sink.Neo4jSinkConnector", "neo4j.batch.size": 2, **sink.DEAD_LETTERS}
    old["neo4j.server.uri"] = f"http://127.0.0.1:{free_ports(1)[0]},bolt://{server.host}:7687"
    sink.create(
        graph, old, {OLD: "MERGE (a:Account {id: event.account}) MERGE (m:Atm {lat: event.at.lat}) MERGE (a)-[:USED]->(m)"}
    )
    sink.await_committed(3)
    assert server.rows("MATCH (a)-->(m) RETURN a.id, m.lat ORDER BY a.id") == [["a'1", 53.5], ["a2", 53.5]]
    assert sink.dead_offsets() == [1], "this kind of template cannot delete"


def test_types_and_variables(sink, server, graph):
    columns = {
        "big": ("int64", 2**53 + 1, "9007199254740993"),
        "real": ("float", 0.1, "0.1"),
        "flag": ("boolean", True, "true"),
        "blob": ("bytes", "AQI=", "[1, 2]"),
        "list": ({"type": "array", "items": {"type": "string"}}, ["é"], "['é']"),
        "price": (decimal_of(2), 12.34, "12.34"),
        "day": (logical("int32", "Date"), -1, "date('1969-12-31')"),
        "clock": (logical("int32", "Time"), 3_600_001, "localtime('01:00:00.001')"),
        "at": (logical("int64", "Timestamp"), -1, "datetime('1969-12-31T23:59:59.999Z')"),
    }
    schema = struct(*(field(name, column[0]) for name, column in columns.items()))
    sink.produce([enveloped(schema, {name: column[1] for name, column in columns.items()})], ["k"], [5000], headers=[("h", "v")])
    template = "CREATE (p:Person {id: id, h: __header.h, ms: __timestamp.epochMillis}) SET p += __value;"
    sink.create(graph, {NEW: template, "neo4j.cypher.bind-key-as": "id", "value.converter.schemas.enable": "true"})
    sink.await_committed(1)
    equal = ", ".join(f"p.{name} = {column[2]}" for name, column in columns.items())
    assert server.rows(f"MATCH (p:Person) RETURN p.id, p.h, p.ms, {equal}") == [["k", "v", 5000, *[True] * len(columns)]]


def test_a_double_that_is_printed_with_17_digits_is_a_float(sink, server, graph):
    sink.produce([b'{"id": 19.989999999999998}', b'{"id": 1.123456789012345678}'])
    sink.create(graph, sink.DEAD_LETTERS, {NEW: "CREATE (p:Person {id: event.id})"})
    sink.await_committed(2)
    assert server.rows(IDS) == [[19.99]] and sink.dead_offsets() == [1]


def test_the_changes_of_a_batch_keep_their_order(sink, server, graph):
    sink.produce([{"a": 1}, None, {"b": 2}, {"c": 3}, None], keys=list("xxxyy"))
    template = "MERGE (p:Person {id: __key}) SET p += coalesce(__value, {}) WITH p, __value WHERE __value IS NULL DETACH DELETE p"
    sink.create(graph, {NEW: template})
    sink.await_committed(5)
    assert server.rows("MATCH (p:Person) RETURN properties(p)") == [[{"id": "x", "b": 2}]]


def test_only_the_records_at_fault_become_dead_letters(sink, server, graph):
    bad = [{"id": None}, {"id": -1, "nested": {"a": 1}}, {"id": 2**64}, {"id": -2, "day": "never"}, {"id": -3, "day": 1}, "text"]
    bad.append({"id": "x" * 9000})
    sink.produce([value for n, each in enumerate(bad) for value in ({"id": n}, each)])
    sink.create(graph, sink.DEAD_LETTERS, {NEW: "MERGE (p:Person {id: event.id}) SET p += event, p.day = date(event.day)"})
    sink.await_committed(14)
    assert server.rows(IDS) == [[n] for n in range(7)] and sink.dead_offsets() == list(range(1, 14, 2))


@pytest.mark.parametrize(("end", "status"), [("", 400), (" RETURN p.id", 202)])
def test_a_failure_is_noticed_whatever_its_status(sink, server, graph, end, status):
    template = "CREATE (p:Person {id: event})" + end
    assert server.http.post(QUERY_PATH, {"statement": "UNWIND [1, 2, 1] AS event " + template})[0] == status
    sink.produce([1, 2, 1, 3])
    sink.create(graph, {OLD: template})
    assert "ConstraintValidationFailed" in sink.await_failure()
    assert server.rows(IDS) == [[1], [2]] and sink.committed() == 2


def test_wrong_settings_skip_no_record(sink, server, graph):
    for key, value, words in [
        (NEW, "MERGE (p {id: evnt.id})", "`evnt` not defined"),
        ("neo4j.uri", "bolt://localhost:17687", "http://HOST:7474"),
        ("neo4j.security.encrypted", "true", "needs https"),
        ("neo4j.database", "other", "DatabaseNotFound"),
        ("neo4j.authentication.basic.password", "guess", "Unauthorized"),
        ("neo4j.cud.topics", "t", "no such setting"),
    ]:
        assert words in sink.refusal(graph, {key: value})
    sink.produce([{"id": 1}])
    sink.create(graph, sink.DEAD_LETTERS)
    assert "needs a template" in sink.await_failure() and sink.committed() == 0


def test_an_answer_that_is_cut_off_is_no_success(sink, graph, web):
    web.answer = lambda r: (202, {"bookmarks": []} if "EXPLAIN" in r.body else b'{"data":{"fields":[],"values":[')
    sink.produce([1])
    sink.create(graph, {"neo4j.uri": web.url, NEW: "CREATE ()"})
    sink.await_activity("incomplete")
    assert sink.committed() == 0


def test_the_example_loses_nothing_under_kills(sink, server, graph, load):
    sink.topic = graph["topics"] = "people"
    with load:
        sink.create(graph, SOON)
        load.kill_worker_and(server)
    sink.await_committed(load.count)
    assert server.rows(IDS) == [[n] for n in range(load.count)]


def test_the_http_sink_and_source_lose_nothing_under_kills(sink, source, server, graph, load):
    """One writes the graph, while the other reads it into a second topic."""
    shared = {"auth.type": "BASIC", "connection.user": LOGIN[0], "connection.password": LOGIN[1], **SOON}
    shared |= {"retry.backoff.ms": 300, "retry.backoff.policy": "CONSTANT_VALUE"}
    writing = {
        "connector.class": "HttpSink",
        "http.api.url": server.url + QUERY_PATH,
        "headers": "Content-Type:application/json",
        "batch.max.size": 200,
        "batch.prefix": '{"statement": "UNWIND $all AS e MERGE (:Person {id: e.id})", "parameters": {"all": [',
        "batch.suffix": "]}}",
    }
    page = "MATCH (p:Person) WHERE p.id > $last RETURN p.id ORDER BY p.id LIMIT 200"
    reading = {
        "connector.class": "HttpSource",
        "url": server.url + QUERY_PATH,
        "http.request.method": "POST",
        "http.request.body": '{"statement": ' + json.dumps(page) + ', "parameters": {"last": ${offset}}}',
        "http.response.data.json.pointer": "/data/values",
        "http.offset.mode": "CHAINING",
        "http.offset.json.pointer": "/0",
        "http.initial.offset": -1,
        "request.interval.ms": 100,
        "topic.name.pattern": "copy",
    }
    with load:
        sink.create(shared, writing)
        source.create(shared, reading)
        load.kill_worker_and(server, lambda: source.create(shared, reading))
    assert_becomes(lambda: {n for [n] in source.values("copy")}, set(range(load.count)), "the copy")


def test_avro_keeps_its_microseconds(sink, server, graph):
    sink.create(graph, sink.produce_avro(MICROS, [MICROS_VALUE]), {NEW: "CREATE (n:Times) SET n = event"})
    sink.await_committed(1)
    query = "MATCH (n:Times) RETURN n.at = datetime('{0}T{1}Z'), n.wall = localdatetime('{0}T{1}'), n.clock = localtime('{1}')"
    assert server.rows(query.format("2023-11-14", "22:13:20.123456")) == [[True] * 3]


def test_an_emptied_graph_stops_the_sink(sink, server, graph):
    sink.produce([{"id": 1}])
    sink.create(graph, {NEW: "MERGE (:Person {id: event.id})"})
    sink.await_committed(1)
    with sink.stopped():
        server.rows("MATCH (n) DETACH DELETE n")
    assert "the database was restored" in sink.await_lost_target()
    sink.set_offset(0)
    assert_becomes(lambda: server.rows(IDS), [[1]], "the nodes", 30)
