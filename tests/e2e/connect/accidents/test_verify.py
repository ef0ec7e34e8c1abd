"""`millrace connect verify` on pipelines that are correct, and on those that were changed behind their back."""

import contextlib
import json
import random
import threading
import time

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

from lib.harness import eventually
from lib.pipelines.connect import PLAIN_JSON, consume, produce
from lib.services import millrace

pytestmark = pytest.mark.databases
on_both = pytest.mark.parametrize("server", ["postgres", "mariadb"], indirect=True)
on_all = pytest.mark.parametrize(
    "server", ["postgres", "mariadb", pytest.param("mysql", marks=pytest.mark.cdc_servers)], indirect=True
)
on_postgres = pytest.mark.parametrize("server", ["postgres"], indirect=True)
SCHEMAS = {"key.converter": "JsonConverter", "value.converter": "JsonConverter"}
UNWRAP = {"transforms": "u", "transforms.u.type": "ExtractNewRecordState", "transforms.u.add.fields": "op,source.ts_ms"}


def verify(platform, name, *options):
    """The report, with its differences as a set of (key, problem, columns...)."""
    code, said = millrace(platform, "connect", "verify", name, "--url", platform.worker.url, "--json", *options)
    assert said.startswith("{"), said
    report = json.JSONDecoder().raw_decode(said)[0]
    assert (code == 0) == (report["state"] == "EQUAL"), said
    report["differences"] = {(d["key"], d["problem"], *d.get("columns", ())) for d in report.get("differences", ())}
    return report


def assert_equal(platform, name, count, *options):
    report = verify(platform, name, *options)
    assert (report["state"], report["keys"]["equal"]) == ("EQUAL", count), report


def start_pipeline(platform, db, source=SCHEMAS):
    """Copies the table t to the table copy_t."""
    worker = platform.worker
    worker.create("in", {**db.capture(), "topic.prefix": "p", "table.include.list": r"\w+\.t", **source})
    sink = {"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", **db.login(), "topics.regex": r"p\.\w+\.t"}
    sink |= {"insert.mode": "upsert", "primary.key.mode": "record_key"}
    converters = {key: value for key, value in source.items() if "converter" in key}
    worker.create(
        "out",
        sink
        | converters
        | {
            "schema.evolution": "basic",
            "collection.name.format": "copy_${source.table}" if "transforms" not in source else "copy_t",
        },
    )
    worker.await_task("in", says="streaming changes")


def reconfigure(platform, settings):
    starts = platform.log().count("starting task in-0")
    platform.worker.create("in", settings)
    assert eventually(lambda: platform.log().count("starting task in-0") > starts, 30)


def unseen(platform, db, statements):
    """Changes that the connector is told to skip leave a gap, as those do that it never sees."""
    settings = platform.worker.get("/connectors/in/config")[1]
    reconfigure(platform, settings | {"skipped.operations": "c,u,d"})
    db.run(statements)
    verify(platform, "in")  # waits until the connector has passed them
    reconfigure(platform, settings)


@on_all
@pytest.mark.parametrize("form", ["events", "unwrapped", "avro"])
def test_many_types_are_equal_on_both_sides(platform, db, form):
    columns = {
        "boolean": "true",
        "bigint": "-9223372036854775807",
        "real": "1.1",
        "double precision": "0.1e300",
        "decimal(30,4)": "-12345678901234567890.1200",
        "char(5)": "'ab'",
        "text": f"'it''s ü {random.randbytes(5000).hex()}'",
        "date": "'1969-07-20'",
        "time(3)": "'23:59:58.120'",
        "json": """'{"b": [1.0, 2], "a": null}'""",
    }
    if db.product == "postgresql":
        columns |= {"bytea": r"'\x00ff'", "uuid": "gen_random_uuid()", "timestamptz": "now()", "timestamp(0)": "now()"}
        columns |= {"numeric": "1.50", "int[]": "'{1,NULL}'"}
    else:
        columns |= {"blob": "x'00ff'", "datetime(6)": "now(6)", "enum('a','b')": "'b'", "timestamp(3) null": "now(3)"}
    db.run(f"CREATE TABLE t (id int PRIMARY KEY, n int, {', '.join(f'c{i} {kind}' for i, kind in enumerate(columns))})")
    insert = f"INSERT INTO t VALUES (%d, 0, {', '.join(columns.values())})"
    db.run(f"{insert % 1}; INSERT INTO t (id) VALUES (2), (3)")
    avro = {f"{part}.converter": "AvroConverter" for part in ("key", "value")}
    start_pipeline(platform, db, {"events": SCHEMAS, "unwrapped": SCHEMAS | UNWRAP, "avro": avro}[form])
    db.run(f"{insert % 4}; UPDATE t SET n = 1; DELETE FROM t WHERE id = 3; UPDATE t SET id = 5 WHERE id = 2")
    db.run("ALTER TABLE t ADD later int; INSERT INTO t (id, later) VALUES (6, 6)")
    assert_equal(platform, "in", 4)
    assert_equal(platform, "out", 4)


@on_both
def test_changes_behind_the_back_of_a_pipeline_are_found_and_repaired(platform, db):
    db.run("CREATE TABLE t (id int PRIMARY KEY, a int, b varchar(9))")
    db.run("INSERT INTO t VALUES " + ", ".join(f"({n}, {n}, 'x')" for n in range(2000)))
    start_pipeline(platform, db)
    db.run("DELETE FROM t WHERE id = 9")
    assert_equal(platform, "in", 1999)
    assert_equal(platform, "out", 1999)

    db.run("UPDATE copy_t SET b = 'X' WHERE id = 1; DELETE FROM copy_t WHERE id = 2; INSERT INTO copy_t VALUES (9, 9, 'x')")
    expected = {("id=1", "different", "b"), ("id=2", "missing"), ("id=9", "extra")}
    assert verify(platform, "out")["differences"] == expected
    assert 'verify_different_keys{connector="out"} 3' in platform.get("/metrics")[1]
    code, said = millrace(platform, "connect", "verify", "out", "--last", "--url", platform.worker.url)
    assert code != 0 and "Different keys: 3" in said and "--repair" in said, said
    assert_equal(platform, "out", 1999, "--repair")
    assert db.rows("SELECT * FROM copy_t ORDER BY id") == db.rows("SELECT * FROM t ORDER BY id")

    unseen(platform, db, "UPDATE t SET a = NULL WHERE id = 1; DELETE FROM t WHERE id = 2; INSERT INTO t VALUES (9, 0, 'new')")
    expected = {('{"id":1}', "different", "a"), ('{"id":2}', "extra"), ('{"id":9}', "missing")}
    assert verify(platform, "in")["differences"] == expected
    assert_equal(platform, "in", 1999, "--repair")
    assert_equal(platform, "out", 1999)
    assert db.rows("SELECT * FROM copy_t ORDER BY id") == db.rows("SELECT * FROM t ORDER BY id")


@on_both
def test_each_column_of_a_key_is_compared_by_its_own_collation(platform, db):
    exact = "" if db.product == "postgresql" else "COLLATE utf8mb4_bin"
    caseless = "varchar(9) COLLATE caseless" if db.product == "postgresql" else "varchar(9)"
    if db.product == "postgresql":
        db.run("CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false)")
    db.run(f"CREATE TABLE t (a varchar(9) {exact}, b char(1) {exact}, c {caseless}, n decimal(5,2), PRIMARY KEY (a, b, c, n))")
    db.run("ALTER TABLE t ADD v int")
    rows = [dict(zip("abc", key, strict=True), n=1, v=1) for key in ("aaa", "Aaa", "aAa", "aaA")]
    produce(platform.bootstrap, "t", [{"value": json.dumps(row), "partition": 0} for row in rows])
    sink = {"connector.class": "JdbcSinkConnector", "topics": "t", **PLAIN_JSON, **db.login(), "insert.mode": "upsert"}
    platform.worker.create("out", sink | {"pk.mode": "record_value", "pk.fields": "a,b,c,n"})
    assert_equal(platform, "out", 3)


@on_both
def test_a_widened_column_stops_the_sink_until_the_copy_is_widened(platform, db):
    def widen(table):
        db.run(f"ALTER TABLE {table} {'ALTER d TYPE' if db.product == 'postgresql' else 'MODIFY d'} decimal(12,4)")

    def reconfigure(config):
        starts = platform.log().count("starting task out-0")
        platform.worker.create("out", config)
        assert eventually(lambda: platform.log().count("starting task out-0") > starts, 30)
        platform.worker.await_task("out", says="waiting for records")

    db.run("CREATE TABLE t (id int PRIMARY KEY, d decimal(10,2)); INSERT INTO t VALUES (1, 1.25)")
    start_pipeline(platform, db, SCHEMAS | {"snapshot.new.tables": "off"})  # a snapshot would send the value again
    assert_equal(platform, "out", 1)
    widen("t")
    db.run("INSERT INTO t VALUES (2, 0.0049)")
    platform.worker.await_task("out", "FAILED", says="copy_t would round the value: widen the column")

    settings = platform.worker.get("/connectors/out/config")[1]
    reconfigure(settings | {"rounded.columns": "*"})
    assert_equal(platform, "out", 2)
    reconfigure(settings)
    assert verify(platform, "out")["differences"] == {("id=2", "different", "d")}
    widen("copy_t")
    assert_equal(platform, "out", 2, "--repair")
    assert db.rows("SELECT * FROM copy_t ORDER BY id") == db.rows("SELECT * FROM t ORDER BY id")


@contextlib.contextmanager
def under_load(db, statement):
    def work():
        with db.session() as session:
            while not done.wait(0.002):
                session.run(statement())

    done = threading.Event()
    (thread := threading.Thread(target=work)).start()
    try:
        yield
        assert thread.is_alive(), "the load has run to the end"
    finally:
        done.set()
        thread.join()


@on_all
def test_a_correct_pipeline_under_load_has_no_differences(platform, db, seed):
    def statement():
        key = random.randrange(3000)
        delete = f"DELETE FROM t WHERE id = {key}"
        return random.choice([f"UPDATE t SET v = v + 1 WHERE id = {key}", delete, f"{delete}; INSERT INTO t VALUES ({key}, 0)"])

    db.run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES " + ", ".join(f"({n}, 0)" for n in range(3000)))
    start_pipeline(platform, db)
    with under_load(db, statement):
        reports = [verify(platform, name, "--rate", rate) for rate in (0, 4000, 0) for name in ("in", "out")]
    assert [(r["state"], r["keys"]["equal"] > 500) for r in reports] == [("EQUAL", True)] * 6, reports
    assert sum(r["keys"]["changing"] for r in reports) > 0, "changes have met the comparison"


@on_both
@pytest.mark.parametrize("mode", ["incrementing", "timestamp+incrementing"])
def test_the_jdbc_source(platform, db, mode):
    db.run("CREATE TABLE t (id serial PRIMARY KEY, v int, at timestamp(3) NOT NULL DEFAULT current_timestamp(3))")
    db.run("INSERT INTO t (v) VALUES (1), (2), (3)")
    config = {"connector.class": "JdbcSourceConnector", "mode": mode, "timestamp.column.name": "at", "poll.interval.ms": 50}
    keyed = {"transforms": "k", "transforms.k.type": "ValueToKey", "transforms.k.fields": "id", "key.converter": "JsonConverter"}
    platform.worker.create("in", config | PLAIN_JSON | db.login() | (keyed if mode == "incrementing" else {}))
    with under_load(db, lambda: "INSERT INTO t (v) VALUES (0)"):
        assert verify(platform, "in")["state"] == "EQUAL"
    db.run("UPDATE t SET v = 9 WHERE id = 2; DELETE FROM t WHERE id = 3")  # this source sees neither
    assert {problem[1:] for problem in verify(platform, "in")["differences"]} == {("different", "v"), ("extra",)}
    report = verify(platform, "in", "--repair")
    assert report["differences"] == (set() if mode == "incrementing" else {("id=3", "extra")}), "a tombstone needs a key"


@on_postgres
def test_a_killed_verification_does_not_block_the_next_one(platform, db):
    worker = platform.worker
    produce(platform.bootstrap, "t", [{"value": json.dumps({"id": n})} for n in range(200)])
    db.run("CREATE TABLE t (id int PRIMARY KEY)")
    keyed = {"insert.mode": "upsert", "pk.mode": "record_value", "pk.fields": "id"}
    worker.create("out", {"connector.class": "JdbcSinkConnector", "topics": "t", **keyed, **PLAIN_JSON, **db.login()})
    path = worker.path("out", "/verification")
    worker.expect((202,), "POST", path, {"rows_per_second": 1})
    platform.kill()
    platform.start()
    assert eventually(lambda: millrace(platform, "connect", "status", "out", "--url", worker.url)[0] == 0, 60)
    assert worker.expect((200,), "GET", path)["state"] == "RUNNING", "the stored report is still that of the killed run"
    assert eventually(lambda: worker.call("POST", path)[0] == 202, 60), "it is not waited for until it counts as abandoned"
    assert eventually(lambda: worker.expect((200,), "GET", path)["state"] == "EQUAL", 60)


@on_postgres
def test_what_cannot_be_checked_is_not_called_equal(platform, db):
    worker = platform.worker
    db.run("CREATE TABLE t (id int PRIMARY KEY, v decimal(5, 1), at timestamp(0))")
    sink = {"connector.class": "JdbcSinkConnector", "topics": "t", "rounded.columns": "v,at", **PLAIN_JSON, **db.login()}
    row = {"v": 1.25, "at": "2026-01-01T00:00:00.6"}
    produce(platform.bootstrap, "t", [{"value": json.dumps({"id": n, **row}), "partition": 0} for n in range(200)])
    worker.create("out", sink)
    assert "without a key" in verify(platform, "out")["error"]
    misspelt = {key: value for key, value in sink.items() if key != "topics"} | {"topics.regex": "tt"}
    worker.create("out", misspelt | {"insert.mode": "upsert", "pk.mode": "record_value", "pk.fields": "id"})
    assert "no topic to compare" in verify(platform, "out")["error"]
    worker.create("out", sink | {"insert.mode": "upsert", "pk.mode": "record_value", "pk.fields": "id"})
    assert_equal(platform, "out", 200)

    worker.expect((202,), "POST", worker.path("out", "/verification"), {"rows_per_second": 1})
    worker.expect((409,), "POST", worker.path("out", "/verification"))
    assert millrace(platform, "connect", "verify", "out", "--cancel", "--url", worker.url)[0] == 0
    assert eventually(lambda: "has ended: the verification was cancelled" in platform.log(), 30)

    admin = AdminClient({"bootstrap.servers": platform.bootstrap})
    (deletion,) = admin.delete_records([TopicPartition("t", 0, 150)]).values()
    deletion.result(30)
    report = verify(platform, "out")
    assert report["state"] == "INCONCLUSIVE" and report["keys"].items() >= {"equal": 50, "expired": 150, "different": 0}.items()

    worker.create("in", {**db.capture(), "topic.prefix": "p"})
    worker.await_task("in", says="streaming changes")
    worker.set_state("in", "pause")
    worker.await_task("in", "PAUSED")
    db.run("DELETE FROM t")
    assert "has not caught up" in verify(platform, "in", "--wait", 1)["error"]


@pytest.mark.parametrize("server", ["mariadb"], indirect=True)
def test_a_repair_follows_collations_partial_records_and_new_partitions(platform, db):
    def send(*changes, partition=0):
        records = [{"key": key, "value": value and json.dumps(value), "partition": partition} for key, value in changes]
        produce(platform.bootstrap, "t", records)
        sent.extend(changes)
        platform.worker.await_committed("out", len(sent))

    sent, admin = [], AdminClient({"bootstrap.servers": platform.bootstrap})
    admin.create_topics([NewTopic("t", 1)])["t"].result(30)
    db.run("CREATE TABLE t (id varchar(9) PRIMARY KEY, a int, b int, s set('x', 'y'))")
    sink = {"connector.class": "JdbcSinkConnector", "topics": "t", **PLAIN_JSON, **db.login(), "insert.mode": "upsert"}
    platform.worker.create("out", sink | {"pk.mode": "record_key", "pk.fields": "id", "delete.enabled": True})
    send(("Bob", {"a": 1}), ("bob", None), ("ann", {"a": 1, "b": 1, "s": "x,y"}), ("ann", {"a": 2}), ("eve", {"a": 1}))
    admin.create_partitions([NewPartitions("t", 2)])["t"].result(30)
    send(("eve", {"a": 2}), partition=1)
    assert_equal(platform, "out", 2)
    db.run("DELETE FROM t")
    assert verify(platform, "out")["differences"] == {('id="ann"', "missing"), ('id="eve"', "missing")}
    assert_equal(platform, "out", 2, "--repair")
    assert db.rows("SELECT id, a, b FROM t ORDER BY id") == [("ann", "2", "1"), ("eve", "2", None)]

    platform.worker.set_state("out", "pause")
    platform.worker.await_task("out", "PAUSED")
    produce(platform.bootstrap, "t", [{"key": "new", "value": "{}"}])
    assert "has not caught up" in verify(platform, "out", "--wait", 1)["error"]


@on_postgres
def test_a_repair_deletes_neither_the_rows_of_another_source_nor_the_events_of_an_outbox(platform, db):
    worker = platform.worker
    route = {"transforms": "r", "transforms.r.type": "RegexRouter", "transforms.r.regex": ".*", "transforms.r.replacement": "all"}
    for n, name in enumerate("ab"):
        db.run(f"CREATE TABLE {name} (id int PRIMARY KEY); INSERT INTO {name} VALUES ({n})")
        own = {"topic.prefix": name, "slot.name": name, "publication.name": name, "table.include.list": f"public.{name}"}
        worker.create(name, db.capture() | own | PLAIN_JSON | route)
        worker.wait(name, lambda: worker.get(f"/connectors/{name}/topics")[1][name]["topics"])  # noqa: B023
    report = verify(platform, "a", "--repair")
    assert (report["state"], report["keys"]["repaired"]) == ("EQUAL", 0) and "Another connector" in report["notes"][0]

    worker.create("b", db.capture() | own | {"transforms": "o", "transforms.o.type": "io.debezium.transforms.outbox.EventRouter"})
    assert "outbox" in worker.expect((400,), "POST", "/connectors/b/verification")["message"]


def routed(regex, replacement):
    return {
        "transforms": "r",
        "transforms.r.type": "RegexRouter",
        "transforms.r.regex": regex,
        "transforms.r.replacement": replacement,
    }


def capture(platform, db, settings):
    keys = {"key.converter": "JsonConverter", "key.converter.schemas.enable": "false"}
    platform.worker.create("in", db.capture() | {"topic.prefix": "p"} | PLAIN_JSON | keys | settings)
    platform.worker.await_task("in", says="streaming changes")


@pytest.mark.parametrize(
    ("server", "column", "value", "change"),
    [
        ("mariadb", "datetime", "'2020-01-01 10:00:00'", "ALTER TABLE t MODIFY id datetime(6)"),
        ("mariadb", "varchar(9)", "'a'", "SET sql_log_bin = 0; UPDATE t SET id = 'A'"),
        ("mariadb", "varchar(9)", "'jose'", "SET sql_log_bin = 0; UPDATE t SET id = _utf8mb4 x'6a6f73c3a9'"),
        ("postgres", "int", "1", "ALTER TABLE t ALTER id TYPE numeric(12, 2)"),
    ],
    ids=["datetime", "case", "accent", "numeric"],
    indirect=["server"],
)
def test_a_repair_deletes_no_row_of_the_copy_by_its_former_key(platform, db, column, value, change):
    db.run(f"CREATE TABLE t (id {column} PRIMARY KEY, v int); CREATE TABLE copy_t (id {column} PRIMARY KEY, v int)")
    db.run(f"INSERT INTO t VALUES ({value}, 7)")
    start_pipeline(platform, db, SCHEMAS | {"snapshot.new.tables": "off"})  # or the task would remove the former key itself
    assert_equal(platform, "out", 1)
    db.run(change)
    report = verify(platform, "in", "--repair")
    assert [problem for _, problem in report["differences"]] == ["extra"], report
    assert any("could delete live rows" in note for note in report["notes"]), report
    verify(platform, "out")  # waits for the sink
    assert db.rows("SELECT v FROM copy_t") == [("7",)]


@on_postgres
def test_a_repair_sends_only_the_columns_that_the_stream_has(platform, db):
    db.run("CREATE TABLE t (id int PRIMARY KEY, v int, withheld int, g int GENERATED ALWAYS AS (2 * v) STORED)")
    db.run("INSERT INTO t VALUES (1, 2, 3); CREATE PUBLICATION own FOR TABLE t (id, v)")
    capture(platform, db, {"snapshot.mode": "no_data", "publication.name": "own"})
    assert_equal(platform, "in", 1, "--repair")
    assert [json.loads(m.value())["after"] for m in consume(platform.bootstrap, "p.public.t")] == [{"id": 1, "v": 2}]


@on_postgres
@pytest.mark.parametrize(
    ("config", "note"),
    [
        ({"skipped.operations": "d"}, "leaves out deletes"),
        (UNWRAP | {"transforms.u.delete.tombstone.handling.mode": "drop"}, "drops tombstones"),
        (
            routed(".*", "p.public.t")
            | {
                "snapshot.select.statement.overrides": "public.u",
                "snapshot.select.statement.overrides.public.u": "SELECT * FROM u",
            },
            "its own statement",
        ),
    ],
    ids=["skipped deletes", "dropped deletes", "a table that is not compared"],
)
def test_a_repair_keeps_the_keys_that_the_settings_keep(platform, db, config, note):
    db.run("CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE u (id int PRIMARY KEY)")
    db.run("INSERT INTO t VALUES (1), (2); INSERT INTO u VALUES (3)")
    capture(platform, db, config)
    if "statement" not in note:
        db.run("DELETE FROM t WHERE id = 2")
    report = verify(platform, "in", "--repair")
    assert report["keys"]["repaired"] == 0 and any(note in text for text in report["notes"]), report
    assert all(m.value() for m in consume(platform.bootstrap, "p.public.t"))


@on_postgres
def test_an_emptied_table_a_dropped_one_and_a_new_column_are_noticed(platform, db):
    for table in ("kept", "emptied", "dropped"):
        db.run(f"CREATE TABLE {table} (id int PRIMARY KEY); INSERT INTO {table} VALUES (1)")
    capture(platform, db, routed(r"p\.public\.(.*)", "to-$1") | {"snapshot.new.tables": "off", "skipped.operations": "t"})
    assert_equal(platform, "in", 3)
    # The worker records the topics of a connector shortly after their first records.
    platform.worker.wait("in", lambda: "to-dropped" in platform.worker.get("/connectors/in/topics")[1]["in"]["topics"])
    db.run("TRUNCATE emptied; DROP TABLE dropped; ALTER TABLE kept ADD c int NOT NULL DEFAULT 7, ADD empty int")
    report = verify(platform, "in")
    assert report["differences"] == {('{"id":1}', "extra"), ('{"id":1}', "different", "c")}, report
    assert any("to-dropped" in note for note in report["notes"]), report
    assert_equal(platform, "in", 1, "--repair")


@on_postgres
def test_a_repair_does_not_overwrite_a_change_that_is_made_during_its_scan(platform, db):
    worker, large = platform.worker, random.randbytes(9000).hex()
    db.run("CREATE TABLE t (id int PRIMARY KEY, v int, b text); INSERT INTO t SELECT generate_series(1, 2000), 0, ''")
    start_pipeline(platform, db)
    unseen(platform, db, f"UPDATE t SET b = 'old{large}' WHERE id = 2000")
    worker.expect((202,), "POST", worker.path("in", "/verification"), {"repair": True, "rows_per_second": 700})

    def phase():
        return worker.get(worker.path("in", "/verification"))[1].get("progress", {}).get("phase")

    for wanted in ("reading the topics", "reading the tables"):
        assert eventually(lambda: phase() == wanted, 30)  # noqa: B023
    db.run(f"UPDATE t SET b = 'new{large}' WHERE id = 2000")
    # These updates do not carry the large value, and keep the key among those that are changing.
    while phase():
        db.run("UPDATE t SET v = v + 1 WHERE id = 2000")
        time.sleep(0.1)
    assert_equal(platform, "in", 2000)
    assert_equal(platform, "out", 2000)
    sent = [json.loads(m.value())["payload"] for m in consume(platform.bootstrap, "p.public.t")]
    assert not [event["op"] for event in sent if event["after"]["b"].startswith("old")]
