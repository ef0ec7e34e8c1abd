"""The Cassandra sink. DataStax's Python driver reads the rows."""

import itertools
import random
import time

import pytest

from lib.faults.shimmed import WrongClock
from lib.harness import free_ports, poll_until
from lib.pipelines.sinks import MICROS, MICROS_VALUE, decimal_of, enveloped, field, logical, struct
from lib.targets.cassandra import Cassandra

pytestmark = [pytest.mark.cassandra, pytest.mark.clients("cassandra"), pytest.mark.timeout(400)]
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Cassandra(tmp_path_factory.mktemp("cassandra")) as started:
        started.rows("CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        yield started


class Table:
    """A new table whose column `id` is the key. The other columns are the value's fields of the same names."""

    def __init__(self, server, **columns):
        self.server, self.name = server.start(), f"shop.t{next(NUMBERS)}"
        server.rows(f"CREATE TABLE {self.name} (id text PRIMARY KEY, {', '.join(f'{n} {kind}' for n, kind in columns.items())})")
        self.mapping = "id=key, " + ", ".join(f"{name}=value.{name}" for name in columns)

    def settings(self, **keys):
        own = {f"topic.t.{self.name}.{key}": value for key, value in {"mapping": self.mapping, **keys}.items()}
        return {"connector.class": "CassandraSinkConnector", "errors.retry.delay.max.ms": 500, **self.server.settings, **own}

    def rows(self, columns="*"):
        return sorted(self.server.rows(f"SELECT {columns} FROM {self.name}"))


def test_the_example_with_tls_and_login(server, sink, folder):
    server.rows("CREATE TABLE shop.users (id int PRIMARY KEY, name text)")
    (folder / "ca.pem").write_text(server.authority.certificate.read_text())
    right = (
        sink.connect.example("CassandraSinkConnector")
        | server.settings
        | {"ssl.provider": "JDK", "ssl.truststore.path": folder / "ca.pem"}
    )
    for key, value, words in [
        ("auth.password", "wrong", "incorrect"),
        ("auth.username", "", "requires a login"),
        ("ssl.truststore.path", "", "certificate"),
        ("contactPoints", "localhost", "certificate"),
        ("loadBalancing.localDc", "moon", "datacenter1"),
        ("topic.users.shop.users.mapping", "name=value", "id of the primary key"),
        ("topic.users.shop.users.mapping", "id=key, age=value", "Undefined column"),
        ("topic.users.shop.users.mapping", "id=name", "COLUMN=value.FIELD"),
        ("topic.users.shop.Users.mapping", "id=key", "no such table"),
        ("topic.users.shop.users.tll", "1", "not a setting of a table"),
    ]:
        assert words in sink.refusal(right, {key: value})
    assert "counters" in sink.refusal(Table(server, n="counter").settings())
    sink.topic, names = "users", [letter * 300_000 for letter in "abcdefghij"]  # too much for a batch across partitions
    sink.create(right, {"contactPoints": f"127.0.0.1:{free_ports(1)[0]},127.0.0.1", "loadBalancing.localDc": "datacenter1"})
    sink.produce([{"name": name} for name in names], keys=list("0123456789"))
    sink.await_committed(10)
    assert sorted(server.rows("SELECT * FROM shop.users")) == list(enumerate(names))


def test_types_equal_their_literals(server, sink):
    server.rows("CREATE TYPE shop.place (city text, zip int)")
    uuid, numbers = "5a2f1c3e-1440-11ef-9262-0242ac120002", {"type": "array", "items": {"type": "int32"}}
    cases = [
        ("ascii", "int32", 7, "'7'"),
        ("text", struct(field("a", "string")), {"a": "ü"}, """'{"a":"ü"}'"""),
        ("blob", "bytes", "/wA=", "0xff00"),
        ("boolean", "boolean", True, "true"),
        ("tinyint", "int64", -128, "-128"),
        ("smallint", "string", "-300", "-300"),
        ("bigint", "int64", 2**63 - 1, 2**63 - 1),
        ("varint", "string", str(-(10**30)), -(10**30)),
        ("decimal", decimal_of(2), "/wA=", "-2.56"),
        ("float", "double", 0.1, "0.1"),
        ("double", "int32", 3, "3.0"),
        ("uuid", "string", uuid, uuid),
        ("timeuuid", "string", uuid, uuid),
        ("inet", "string", "::1", "'::1'"),
        ("date", logical("int32", "Date"), 19700, "'2023-12-09'"),
        ("date", "string", "1969-12-31", "'1969-12-31'"),
        ("time", logical("int32", "Time"), 1500, "'00:00:01.5'"),
        ("timestamp", {"type": "int64", "name": "io.debezium.time.MicroTimestamp"}, -1000, "-1"),
        ("timestamp", "string", "2024-05-17T14:00:00+02:00", "'2024-05-17 12:00:00+0000'"),
        ("list<int>", numbers, [2, 1, 2], "[2, 1, 2]"),
        ("set<int>", numbers, [2, 1, 2], "{1, 2}"),
        ("frozen<list<set<int>>>", "string", "[[2, -1, 2]]", "[{-1, 2}]"),
        ("map<int, text>", "string", '{"2": "b", "1": "a"}', "{1: 'a', 2: 'b'}"),
        ("tuple<int, text>", "string", "[1, null]", "(1, null)"),
        ("place", struct(field("zip", "int32")), {"zip": 9}, "{zip: 9}"),
        ("vector<float, 2>", numbers, [1, 2], "[1.0, 2.0]"),
    ]
    names = [f"c{n}" for n in range(len(cases))]
    kinds, schemas, values, literals = zip(*cases)
    table = Table(server, **dict(zip(names, kinds)))
    server.rows(f"INSERT INTO {table.name} (id, {','.join(names)}) VALUES ('theirs', {','.join(map(str, literals))})")
    sink.create(table.settings(), {"value.converter.schemas.enable": "true"})
    sink.produce([enveloped(struct(*map(field, names, schemas)), dict(zip(names, values)))], keys=["ours"])
    sink.await_committed(1)
    ours, theirs = table.rows("JSON " + ",".join(names))
    assert ours == theirs


def test_nulls_deletes_expiry_and_a_query(server, sink):
    keeps, clears, adds = Table(server, a="int", b="int"), Table(server, a="int", b="int"), Table(server, seen="set<int>")
    query = f"UPDATE {adds.name} SET seen = seen + :more WHERE id = :id"
    sink.create(
        keeps.settings(ttl=2, ttlTimeUnit="DAYS", nullToUnset="true"),
        clears.settings(),
        adds.settings(query=query, mapping="id=key, more=header.h", deletesEnabled="false"),
        {"value.converter": "StringConverter"},
    )
    sink.produce([{"a": 1, "b": 1}] * 4, keys=list("wxyz"), headers=[("h", "[1]")])
    sink.produce(
        [{"a": 2, "b": None}, {"a": None, "unknown": 0}, None, {"a": None, "b": None}], keys=list("wxyz"), headers=[("h", "[2]")]
    )
    sink.await_committed(8)
    assert keeps.rows() == [("w", 2, 1), ("x", 1, 1)] and all(86_400 < ttl <= 172_800 for (ttl,) in keeps.rows("ttl(a)"))
    assert clears.rows() == [("w", 2, None), ("x", None, 1)], "an omitted field changes nothing"
    assert [list(seen) for _, seen in adds.rows()] == [[1, 2], [1, 2], [1], [1, 2]]
    assert sink.dead_offsets(sink.OWN_DEAD_LETTERS) == [6]


@pytest.mark.parametrize("more", ["", ", __timestamp=header.at"])
def test_the_later_record_wins_within_a_millisecond(server, sink, more):
    table = Table(server, n="int", m="map<text, int>")
    values = [{"n": 9, "m": {"a": 1}}, None, {"n": 5, "m": {"b": 1}}, {"n": 1, "m": {"c": 1}}]
    sink.produce(values * 400, keys=[str(n // 4) for n in range(1600)], headers=[("at", "1700000000000")])
    sink.create(table.settings(mapping=table.mapping + more, timestampTimeUnit="MILLISECONDS"))
    sink.await_committed(1600)
    assert table.rows("n, toJson(m)") == [(1, '{"c": 1}')] * 400
    assert not more or set(table.rows("writetime(n)")) == {(1700000000000003,)}


@pytest.mark.parametrize("unit, micros", [("MICROSECONDS", 1), ("MILLISECONDS", 1000), ("SECONDS", 1_000_000)])
def test_a_tombstone_in_a_backlog_deletes_only_the_earlier_row(server, sink, unit, micros):
    table, now_us = Table(server, n="bigint"), int(time.time() - 3600) * 1_000_000 + 123_000
    first, later = ({"n": (now_us + more) // micros} for more in (400, 700))
    sink.produce([first, first, None, None, later], list("ababa"), [now_us // 1000] * 5)
    sink.create(table.settings(mapping=table.mapping + ", __timestamp=value.n", timestampTimeUnit=unit))
    sink.await_committed(5)
    assert table.rows() == [("a", later["n"])]


def test_only_a_record_at_fault_is_a_dead_letter(server, sink):
    table = Table(server, n="tinyint", d="date", t="text", l="list<int>")
    server.rows("CREATE ROLE ann WITH LOGIN = true AND PASSWORD = 'sesame'")  # guardrails do not apply to a superuser
    own = {"auth.username": "ann", "auth.password": "sesame", **sink.DEAD_LETTERS}
    sink.create_topic("dead")
    sink.create(
        table.settings(consistencyLevel="ONE", mapping=table.mapping + ", __ttl=value.ttl"), own
    )  # answers have a warning
    bad = [{"n": 128}, {"n": 1.5}, {"d": 19700}, {"l": [None]}, {"N": 1}, 7, {"n": 1, "ttl": 2**30}, {"t": "x" * 2_500_000}]
    sink.produce(bad, keys=["bad"] * len(bad))
    sink.produce([{"n": 1}] * 4, keys=["", None, "k" * 70_000, "good"])
    sink.await_committed(12)
    assert table.rows("id") == [("good",)]
    sink.config = sink.merged([table.settings(consistencyLevel="ANY"), own])
    sink.kill_and_start()
    sink.produce([{"n": 2}] * 2, keys=["good"] * 2)
    assert "ANY" in sink.await_failure()
    sink.create(table.settings(consistencyLevel="THREE"), own)
    sink.await_activity("Cannot achieve consistency level THREE")
    assert sink.dead_offsets() == list(range(11))


def test_nothing_is_guessed_and_no_deletion_is_left_out(server, sink):
    table = Table(server, at="timestamp", price="decimal", other="int")
    sink.produce([{"at": 1_700_000_000}, {"price": "1234"}, None, {"price": "12.5"}], keys="abcd")
    sink.create(table.settings(mapping="id=key, at=value.at, price=value.price"), sink.DEAD_LETTERS)
    sink.await_committed(4)
    assert sink.dead_offsets() == [0, 1, 2] and table.rows("id") == [("d",)]


def test_kills_of_worker_and_server(server, sink):
    table, dice, expected = Table(server, n="int"), random.Random(1), {}
    sink.create(table.settings())
    for turn, victim in enumerate([sink.worker, server, sink.worker]):
        keys = [str(dice.randrange(8000)) for _ in range(6000)]
        values = [{"n": dice.randrange(10**6)} if dice.random() < 0.8 else None for _ in keys]
        expected |= zip(keys, values)
        sink.produce(values[:100], keys[:100])
        sink.await_committed(6000 * turn + 100)
        with server.frozen():
            sink.produce(values[100:], keys[100:])
            assert not poll_until(lambda: sink.committed() > 6000 * turn + 100, 0.5)
        server.rows("SELECT key FROM system.local")  # it works on the writes now
        victim.kill()
        server.start() if victim is server else sink.kill_and_start()
    sink.await_committed(18_000)
    assert dict(table.rows()) == {key: value["n"] for key, value in expected.items() if value}


def test_avro_names_the_unit_of_its_times(server, sink):
    table = Table(server, at="timestamp", clock="time")
    sink.create(table.settings(), avro := sink.produce_avro(MICROS, [MICROS_VALUE], keys=["k"]))
    assert "cannot hold all digits" in sink.await_failure()
    sink.create(table.settings(), avro, {"topic.t.codec.truncate": "true"})
    sink.await_committed(1)
    assert [list(row) for row in table.rows("toUnixTimestamp(at), cast(clock AS text)")] == [
        [1_700_000_000_123, "22:13:20.123456000"]
    ]


@pytest.mark.parametrize(
    ("change", "words"),
    [
        (["TRUNCATE {}"], "was truncated"),
        (["DROP TABLE {}", "CREATE TABLE {} (id text PRIMARY KEY, n int)"], "was dropped or recreated"),
        (["TRUNCATE shop.millrace_sink_marks"], "keyspace that was restored"),
    ],
    ids=["truncated", "recreated", "restored"],
)
def test_a_table_that_has_gone_back_stops_the_sink(server, sink, change, words):
    table = Table(server, n="int")
    sink.produce([{"n": 1}], keys=["a"])
    sink.create(table.settings())
    sink.await_committed(1)
    with sink.stopped():
        for statement in change:
            server.rows(statement.format(table.name))
    assert words in sink.await_lost_target()
    sink.produce([{"n": 2}], keys=["b"])
    sink.set_offset(0)
    sink.await_committed(2)
    assert table.rows() == [("a", 1), ("b", 2)]


def test_a_worker_whose_clock_is_behind_loses_no_change(server, sink, folder):
    table, clock = Table(server, n="int"), WrongClock(folder)
    sink.produce([{"n": 1}], keys=["a"])
    sink.create(table.settings())
    sink.await_committed(1)
    clock.set(days_ahead=-1)
    sink.kill_and_start(**clock.environment)
    sink.produce([{"n": 2}], keys=["a"])
    sink.await_committed(2)
    assert [tuple(row) for row in table.rows("n")] == [(2,)]
