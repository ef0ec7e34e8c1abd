"""Generated queries over generated rows give what PostgreSQL gives, or fail where it fails. All settings are the defaults.

docs/reference/sql-functions.md lists the intended differences. `-- --seed N` chooses other cases.
"""

import json
import random
import subprocess
import time

import pytest
from confluent_kafka.admin import AdminClient, NewPartitions

from lib.harness import BINARY, OWN_ENVIRONMENT, assert_becomes, eventually
from lib.peers.java_programs import JARS, Program
from lib.pipelines.connect import consume, produce
from lib.platform.sql_client import DefaultSql
from lib.platform.sql_expressions import COLUMNS, TYPES, Generator, parsed
from lib.services import await_services, start_platform
from lib.targets.databases import Postgres

FORMATS = ["JSON", "DELIMITED", "AVRO", "JSON_SR", "PROTOBUF", "PROTOBUF_NOSR"]
DECLARED = ", ".join(f"{name} {kind}" for name, kind in COLUMNS.items())
DECLARED_THERE = ", ".join(f"{name} {TYPES[kind]}" for name, kind in COLUMNS.items())
# The text of an expression for one row, in an array; null if it fails.
ATTEMPT = """CREATE FUNCTION attempt(expression text, n int) RETURNS json AS $$
DECLARE result json;
BEGIN
  EXECUTE format('SELECT json_build_array((%s)::text) FROM given WHERE id = $1', expression) INTO result USING n;
  RETURN result;
EXCEPTION WHEN data_exception THEN RETURN NULL;
END $$ LANGUAGE plpgsql"""
MINUTE, LONG_AGO = 60_000, 1_600_000_020_000
PATIENCE = 120


@pytest.fixture
def node(folder):
    with start_platform(folder, ("registry", "sql")) as started:
        started.sql, started.bootstrap = DefaultSql(started.sql.url), f"127.0.0.1:{started.port}"
        yield started


@pytest.fixture
def postgres(folder):
    with Postgres(folder, ["fsync=off"]) as server:
        yield server


def insert(postgres, table, rows):
    postgres.run(f"INSERT INTO {table} SELECT * FROM json_populate_recordset(NULL::{table}, $${json.dumps(rows)}$$)")


def answer(postgres, query):
    return [json.loads(line) for (line,) in postgres.rows(f"SELECT to_json(q) FROM ({query}) q")]


@pytest.mark.parametrize("rounds", [1, pytest.param(15, marks=pytest.mark.differential)])
def test_expressions_and_filters_in_each_format(node, postgres, seed, rounds):
    generator = Generator(seed)
    rows = [{"id": n, **generator.row()} for n in range(60)]
    postgres.run(f"CREATE TABLE given (id int PRIMARY KEY, {DECLARED_THERE}); {ATTEMPT}")
    insert(postgres, "given", rows)
    node.sql.run(f"CREATE STREAM given (id INT, {DECLARED}) WITH (KAFKA_TOPIC='given', VALUE_FORMAT='JSON', PARTITIONS=1);")
    produce(node.bootstrap, "given", [json.dumps(row) for row in rows])
    # A JSON schema allows only finite numbers.
    finite = [row for row in rows if not any(isinstance(row[name], str) for name, kind in COLUMNS.items() if kind == "DOUBLE")]
    held = {name: finite if name == "JSON_SR" else rows for name in FORMATS}
    among = {name: f"id IN ({', '.join(str(row['id']) for row in held[name])})" for name in FORMATS}
    for name in FORMATS:
        node.sql.run(f"CREATE STREAM in_{name} WITH (VALUE_FORMAT='{name}') AS SELECT * FROM given WHERE {among[name]};")
    for name in FORMATS:
        assert_becomes(lambda: len(node.sql.rows(f"SELECT id FROM in_{name};")), len(held[name]), f"the rows in {name}", PATIENCE)

    differences, failures = {}, 0
    for name in FORMATS * rounds:
        cases = [(kind, generator.expression(kind, depth)) for kind in TYPES for depth in (0, 1, 1, 1, 2, 2, 3)]
        items = ", ".join(f"TRY(ARRAY[CAST({e.ours} AS STRING)]) AS c{n}" for n, (_, e) in enumerate(cases))
        ours = node.sql.rows(f"SELECT {items} FROM in_{name};")
        items = ", ".join(f"attempt($${e.theirs}$$, id) AS c{n}" for n, (_, e) in enumerate(cases))
        theirs = answer(postgres, f"SELECT {items} FROM given WHERE {among[name]} ORDER BY id")
        for row, found, wanted in zip(held[name], ours, theirs, strict=True):
            for (kind, expression), a, b in zip(cases, found, wanted.values(), strict=True):
                failures += b is None
                if (a and [parsed(kind, a[0])]) != (b and [parsed(kind, b[0])]):
                    used = {column: value for column, value in row.items() if column in expression.ours}
                    differences[expression.ours] = f"{name}: {expression.ours} with {used} is {a}, but {b} in PostgreSQL"
        for condition in (generator.comparison(0) for _ in range(3)):
            wanted = answer(postgres, f"SELECT id FROM given WHERE {among[name]} AND ({condition.theirs}) ORDER BY id")
            assert node.sql.rows(f"SELECT id FROM in_{name} WHERE {condition.ours};") == [[row["id"]] for row in wanted], (
                condition
            )
    assert not differences, "\n".join(sorted(differences.values(), key=len)[:20])
    assert failures > 0, "some cases fail in both systems"


def lines_of(records):
    return "".join(f"{key}\t{'' if value is None else json.dumps(value)}\n" for key, value in records).encode()


def by_kcat(node, topic, records):
    command = ["kcat", "-P", "-Z", "-K", "\t", "-b", node.bootstrap, "-t", topic]
    subprocess.run(command, input=lines_of(records), check=True, timeout=PATIENCE)


def by_java(node, topic, records):
    options = ["parse.key=true", "null.marker="]
    arguments = ["--bootstrap-server", node.bootstrap, "--topic", topic, *(f"--reader-property={option}" for option in options)]
    tools = JARS.with_name("tools") / "*"
    with Program(node.folder, "producer", "org.apache.kafka.tools.ConsoleProducer", *arguments, classes=tools) as program:
        program.process.communicate(lines_of(records), PATIENCE)
        assert program.process.returncode == 0, program.log()


def by_millrace(node, topic, records):
    """It has the hash of Java's producer."""
    lines = "".join(json.dumps({"key": key, "value": value and json.dumps(value)}) + "\n" for key, value in records)
    command = [BINARY, "produce", topic, "--input", "json", "-b", node.bootstrap]
    subprocess.run(command, input=lines.encode(), check=True, timeout=PATIENCE, env=OWN_ENVIRONMENT)


def into_any_partition(node, topic, records):
    """Each key stays in one partition for this call, so that the order of its records is defined."""
    count = len(AdminClient({"bootstrap.servers": node.bootstrap}).list_topics(topic, timeout=30).topics[topic].partitions)
    places = {key: random.randrange(count) for key, _ in records}
    produce(node.bootstrap, topic, [{"key": k, "value": v and json.dumps(v), "partition": places[k]} for k, v in records])


def relational_queries(condition):
    """By name: the kind of the result, the query, and PostgreSQL's. The values of the result are compared."""
    numbers = "COUNT(*) AS n, COUNT(i1) AS known, SUM(i1) AS total, SUM(m1) AS amount, AVG(i2) AS mean, STDDEV_SAMP(i2) AS spread"
    extremes = "MIN(s1) AS low, MAX(l1) AS high"
    # PostgreSQL rounds a large deviation to twice the scale of its argument, which is 0 for an integer.
    exact = numbers.replace("STDDEV_SAMP(i2)", "STDDEV_SAMP(i2::numeric(30, 15))")
    return {
        "by_key": (
            "TABLE",
            f"SELECT k, AS_VALUE(k) AS id, {numbers}, {extremes}, COUNT_DISTINCT(s2) AS kinds FROM events WHERE {condition.ours} GROUP BY k",
            f"SELECT k AS id, {exact}, {extremes}, COUNT(DISTINCT s2) AS kinds FROM events WHERE {condition.theirs} GROUP BY k",
        ),
        "by_values": (
            "TABLE",
            f"SELECT p1, s1, AS_VALUE(p1) AS p, AS_VALUE(s1) AS s, {numbers} FROM events GROUP BY p1, s1 HAVING COUNT(*) > 1",
            f"SELECT p1 AS p, s1 AS s, {exact} FROM events GROUP BY p1, s1 HAVING COUNT(*) > 1",
        ),
        "by_text": (
            "TABLE",
            "SELECT s2, AS_VALUE(s2) AS s, COUNT(*) AS n FROM events GROUP BY s2",
            "SELECT s2 AS s, COUNT(*) AS n FROM events GROUP BY s2",
        ),
        "by_minute": (
            "TABLE",
            "SELECT k, AS_VALUE(k) AS id, WINDOWSTART AS begins, COUNT(*) AS n FROM events "
            "WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 5 MINUTES) GROUP BY k EMIT FINAL",
            f"SELECT k AS id, ms / {MINUTE} * {MINUTE} AS begins, COUNT(*) AS n FROM events WHERE id >= 0 GROUP BY 1, 2",
        ),
        "located": (
            "STREAM",
            "SELECT e.k, id, city FROM events e LEFT JOIN homes h ON e.k = h.k",
            "SELECT id, city FROM events LEFT JOIN homes USING (k)",
        ),
        "paid": (
            "STREAM",
            "SELECT e.k, e.id AS id, p.id AS payment FROM events e LEFT JOIN payments p "
            "WITHIN 1 MINUTE GRACE PERIOD 5 MINUTES ON e.k = p.k WHERE e.id >= 0",
            f"SELECT e.id, p.id AS payment FROM events e LEFT JOIN payments p ON e.k = p.k AND abs(e.ms - p.ms) <= {MINUTE} "
            "WHERE e.id >= 0",
        ),
        "by_level": (
            "TABLE",
            "SELECT level, AS_VALUE(level) AS id, SUM(points) AS total FROM users GROUP BY level",
            "SELECT level AS id, SUM(points) AS total FROM users GROUP BY level",
        ),
        "residents": (
            "TABLE",
            "SELECT u.k AS k, AS_VALUE(u.k) AS id, level, city FROM users u JOIN homes h ON u.k = h.k",
            "SELECT k AS id, level, city FROM users JOIN homes USING (k)",
        ),
    }


def in_order(rows):
    rows = [{name.lower(): value for name, value in row.items()} for row in rows]
    return sorted(rows, key=lambda row: repr([row.get(name) for name in ("id", "p", "s", "begins", "payment", "city")]))


def roughly(rows):
    """PostgreSQL computes means and deviations as decimals, so their last digits differ."""
    return [row | {name: pytest.approx(row[name], rel=1e-9) for name in ("mean", "spread") if row.get(name)} for row in rows]


@pytest.mark.parametrize(
    ("writers", "kills"),
    [
        pytest.param([by_kcat, by_millrace, into_any_partition], 0, id="quick"),
        pytest.param(
            [by_kcat, by_java, into_any_partition, by_java, by_kcat],
            3,
            id="java-and-kills",
            marks=[pytest.mark.differential, pytest.mark.clients("java-tools"), pytest.mark.timeout(900)],
        ),
    ],
)
def test_aggregates_and_joins_of_keys_in_any_partition(node, postgres, seed, writers, kills):
    generator, keys = Generator(seed), [f"u{n}" for n in range(30)]
    tables = {
        "events": f"k STRING KEY, id INT, ms BIGINT, {DECLARED}",
        "payments": "k STRING KEY, id INT, ms BIGINT",
        "users": "k STRING PRIMARY KEY, level INT, points INT",
        "homes": "k STRING PRIMARY KEY, city STRING",
    }
    for (name, columns), partitions in zip(tables.items(), (3, 2, 3, 2)):
        kind, more = ("TABLE", "") if "PRIMARY" in columns else ("STREAM", ", TIMESTAMP='ms'")
        node.sql.run(
            f"CREATE {kind} {name} ({columns}) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS={partitions}{more});"
        )
        there = columns.replace(DECLARED, DECLARED_THERE).replace("STRING KEY", "text").replace("STRING", "text")
        postgres.run(f"CREATE TABLE {name} ({there})")

    def write(writer, topic, records):
        writer(node, topic, records)
        if "PRIMARY" in tables[topic]:
            records = dict(records).items()
            postgres.run(f"DELETE FROM {topic} WHERE k IN ({', '.join(repr(key) for key, _ in records)})")
        insert(postgres, topic, [{"k": key, **value} for key, value in records if value])
        time.sleep(0.002)  # the timestamps decide between the partitions of a table

    def write_round(number, minutes):
        for topic, shift in (("events", 0), ("payments", 1)):
            times = sorted(random.randrange(minutes.start * MINUTE, minutes.stop * MINUTE) for _ in range(300))
            rows = [
                {"id": 1000 * number + n, "ms": LONG_AGO + ms, **(generator.row() if topic == "events" else {})}
                for n, ms in enumerate(times)
            ]
            write(writers[(number + shift) % len(writers)], topic, [(random.choice(keys), row) for row in rows])
        for writer in (writers[number], writers[number - 1]):
            change = lambda: {"level": random.randrange(12), "points": random.choice([None, None, 7, 2**31 - 1])}  # noqa: E731
            write(writer, "users", [(random.choice(keys), change() if random.random() < 0.7 else None) for _ in range(40)])

    # The first events span many windows, and are there before the queries and before the table of their join.
    write_round(0, range(60))
    write(by_kcat, "homes", [(key, {"city": random.choice(["Oslo", "Lima", None])}) for key in keys[:25]])
    queries = relational_queries(generator.comparison(0))
    for name, (kind, select, _) in queries.items():
        node.sql.run(
            f"CREATE {kind} {name} WITH (KAFKA_TOPIC='{name}'{", KEY_FORMAT='JSON'" * (name == 'by_values')}) AS {select};"
        )

    def results(name):
        messages = consume(node.bootstrap, name)
        if queries[name][0] == "TABLE":
            messages = {message.key(): message for message in messages}.values()
        return in_order(json.loads(message.value()) for message in messages if message.value())

    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    for number in range(1, len(writers)):
        if number == 2:
            assert eventually(lambda: all(consume(node.bootstrap, name) for name in ("located", "paid", "by_minute")), PATIENCE)
            for added in admin.create_partitions([NewPartitions(topic, 4) for topic in tables]).values():
                added.result()
        write_round(number, range(59 + number, 60 + number))
        if number <= kills:
            time.sleep(random.random())
            node.kill()
            await_services(node.start())

    # These records close the windows.
    write(by_kcat, "events", [(key, {"id": -1, "ms": LONG_AGO + 1000 * MINUTE}) for key in keys])
    for name, (_, _, theirs) in queries.items():
        assert_becomes(lambda: results(name), roughly(in_order(answer(postgres, theirs))), name, PATIENCE)
    wanted = [[row["id"], row["level"]] for row in answer(postgres, queries["residents"][2])]
    assert node.sql.table(f"SELECT k, level FROM residents WHERE k IN ({', '.join(map(repr, keys))});") == sorted(wanted)
