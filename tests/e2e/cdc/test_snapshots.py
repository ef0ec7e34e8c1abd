"""What the connectors for change data capture share: snapshots that resume, incremental snapshots, signals and new tables."""

import collections
import json
import random
import threading

import pytest

from lib.pipelines.connect import Worker, consume, produce
from lib.pipelines.postgres_capture import clear
from lib.protocol.users import set_quota
from lib.targets.databases import BinlogMariadb, LogicalPostgres, Mysql8, Mysql9

pytestmark = pytest.mark.settings("group.initial.rebalance.delay.ms=0", "transaction.state.log.num.partitions=2")
SERVERS = [
    *(pytest.param(kind, marks=pytest.mark.cdc, id=kind.__name__) for kind in (LogicalPostgres, BinlogMariadb)),
    *(pytest.param(kind, marks=pytest.mark.cdc_servers, id=kind.__name__) for kind in (Mysql8, Mysql9)),
]
WORKER = ["exactly.once.source.support=enabled", "offset.storage.partitions=2", "status.storage.partitions=2"]
WORKER += [f"{part}.converter.schemas.enable=false" for part in ("key", "value")]


@pytest.fixture(scope="module", params=SERVERS)
def server(request, tmp_path_factory):
    with request.param(tmp_path_factory.mktemp("server")) as started:
        yield started


class Captured:
    """A connector, and tables that only its test has. `{t}` in SQL and settings is their prefix."""

    def __init__(self, server, broker, worker, name):
        self.server, self.worker, self.name = server, worker.http, name
        self.bootstrap = f"127.0.0.1:{broker.port}"
        self.group = "public" if server.product == "postgresql" else "demo"

    def named(self, text):
        return text.replace("{t}", self.name + "_").replace("{g}", self.group)

    def run(self, sql):
        return self.server.run(self.named(sql))

    def fill(self, table, count):
        self.run(f"CREATE TABLE {table} (id int, part varchar(10), n int NOT NULL, note text, PRIMARY KEY (part, id))")
        self.run(f"INSERT INTO {table} VALUES " + ",".join(f"({i}, 'it''s {i % 3}', 0, 'x')" for i in range(count)))

    def start(self, **settings):
        config = {**self.server.capture(), "topic.prefix": "p", "table.include.list": "{g}.{t}.*", **settings}
        if self.server.product == "postgresql":
            config |= {"slot.name": self.name, "publication.name": self.name}
        self.worker.create("c", {key: self.named(str(value)) for key, value in config.items()})

    def events(self, table):
        return [json.loads(m.value()) for m in consume(self.bootstrap, self.named("p.{g}." + table)) if m.value()]

    def reads(self, table):
        return [event["after"]["id"] for event in self.events(table) if event["op"] == "r"]

    def wait(self, condition):
        return self.worker.wait("c", condition, 120)

    def await_stream(self):
        """Until the connector is past all that was done, and has no snapshot left."""
        mark = random.randrange(10**9)
        self.worker.await_task("c", says="streaming", seconds=120)
        self.run(f"INSERT INTO {{t}}marks VALUES ({mark})")
        self.wait(lambda: any(event["after"]["id"] == mark for event in self.events("{t}marks")))
        self.wait(lambda: not any("snapshot_queue" in entry["offset"] for entry in self.worker.offsets("c")))

    def signal(self, kind, **data):
        text = json.dumps(data).replace("'", "''")
        self.run(f"INSERT INTO {{t}}signals VALUES ('{random.randrange(10**9)}', '{kind}', '{text}')")

    def assert_copy_is_right(self, table):
        copy = {}
        for event in self.events(table):
            row = event["after"] or event["before"]
            copy.pop(row["id"], None)
            copy |= {row["id"]: row["n"]} if event["after"] else {}
        assert copy == {int(key): int(n) for key, n in self.run(f"SELECT id, n FROM {table}")}


@pytest.fixture
def captured(server, broker, folder):
    if server.product == "postgresql":
        clear(server)  # it has only ten slots
    with Worker(folder, f"127.0.0.1:{broker.port}", WORKER).start() as worker:
        made = Captured(server, broker, worker, f"t{random.SystemRandom().randrange(10**6)}")
        made.run("CREATE TABLE {t}marks (id int PRIMARY KEY)")
        made.run("CREATE TABLE {t}signals (id varchar(40) PRIMARY KEY, type varchar(40), data text)")
        yield made
        assert worker.process.poll() is None


@pytest.mark.parametrize("connections", [1, 3])
def test_a_snapshot_goes_on_at_its_last_key_and_loses_no_delete(captured, connections):
    captured.fill("{t}a", 700)
    captured.fill("{t}b", 6000)
    # A row that is too large for the topic interrupts the snapshot, two thirds into the second table.
    captured.run("ALTER TABLE {t}b MODIFY note longtext" if captured.server.product != "postgresql" else "SELECT 1")
    captured.run("UPDATE {t}b SET note = repeat('x', 2000000) WHERE id = 2")
    captured.start(**{"snapshot.max.threads": connections, "snapshot.range.rows": 250})
    captured.worker.await_task("c", "FAILED", says="max.message.bytes")
    assert 3000 < len(captured.reads("{t}b")) <= 4000

    captured.run(
        "UPDATE {t}b SET note = 'x', n = 1 WHERE id = 2; DELETE FROM {t}b WHERE id IN (0, 5999); DELETE FROM {t}a WHERE id = 1"
    )
    # The excluded column would otherwise make the connector read both tables again.
    without_note = {"column.exclude.list": ".*note", "snapshot.new.tables": "off"}
    captured.start(**{"snapshot.max.threads": connections, "snapshot.range.rows": 250}, **without_note)
    captured.await_stream()
    assert sorted(captured.reads("{t}a")) == list(range(700)) and sorted(captured.reads("{t}b")) == list(range(5999))
    captured.assert_copy_is_right("{t}a")
    captured.assert_copy_is_right("{t}b")
    phases = [event["source"]["snapshot"] for table in "ab" for event in captured.events("{t}" + table) if event["op"] == "r"]
    assert [phase for phase in phases if phase != "true"] == [
        "first",
        "last_in_data_collection",
        "first_in_data_collection",
        "last",
    ]


@pytest.mark.parametrize("change", ["collation", "type"])
@pytest.mark.parametrize("kind", ["first", "incremental"])
def test_a_snapshot_starts_again_if_its_key_sorts_differently(captured, kind, change):
    is_postgres = captured.server.product == "postgresql"
    exact, caseless = ('"C"', '"und-x-icu"') if is_postgres else ("utf8mb4_bin", "utf8mb4_general_ci")
    keys = [f"{'aB'[i % 2]}{i}" if change == "collation" else str(i) for i in range(6000)]
    note = "text" if is_postgres else "longtext"
    captured.run(f"CREATE TABLE {{t}}a (k varchar(9) COLLATE {exact} PRIMARY KEY, id int, n int, note {note})")
    captured.run("INSERT INTO {t}a VALUES " + ",".join(f"('{key}', {i}, 0, 'x')" for i, key in enumerate(keys)))
    # A row that is too large for the topic interrupts the snapshot.
    captured.run(f"UPDATE {{t}}a SET note = repeat('x', 2000000) WHERE k = '{sorted(keys)[2900]}'")
    # Without new tables, nothing else has the table read again.
    settings = {"signal.data.collection": "{g}.{t}signals", "snapshot.new.tables": "off"}
    settings["snapshot.mode"] = "initial" if kind == "first" else "no_data"
    captured.start(**settings)
    if kind == "incremental":
        captured.await_stream()
        captured.signal("execute-snapshot", **{"data-collections": ["{g}.{t}a"]})
    captured.worker.await_task("c", "FAILED", says="max.message.bytes")
    assert "after" in json.dumps(captured.worker.offsets("c"))

    new_type = f"varchar(9) COLLATE {caseless}" if change == "collation" else "int"
    using = " USING k::int" if change == "type" else ""
    captured.run("ALTER TABLE {t}a " + (f"ALTER k TYPE {new_type}{using}" if is_postgres else f"MODIFY k {new_type}"))
    captured.start(**settings, **{"column.exclude.list": ".*note"})
    captured.await_stream()
    captured.assert_copy_is_right("{t}a")


def test_an_incremental_snapshot_under_writes_never_goes_back_in_time(captured, seed):
    captured.fill("{t}a", 3000)
    captured.start(
        **{"snapshot.mode": "no_data", "signal.data.collection": "{g}.{t}signals", "incremental.snapshot.chunk.size": 50}
    )
    captured.await_stream()
    assert captured.events("{t}a") == []
    stop = threading.Event()

    def write():
        with captured.server.session() as session:
            while not stop.wait(0.002):
                some = f"id % 100 = {random.randrange(50)}"  # half of the rows never change
                session.run(
                    captured.named(
                        f"UPDATE {{t}}a SET n = n + 1 WHERE {some}; DELETE FROM {{t}}a WHERE id = {random.randrange(3000)}"
                    )
                )

    (writer := threading.Thread(target=write)).start()
    try:
        for _ in range(3):
            captured.signal("execute-snapshot", **{"data-collections": ["{g}.{t}a"]})
        captured.await_stream()
    finally:
        stop.set()
        writer.join()
    captured.await_stream()
    captured.assert_copy_is_right("{t}a")
    latest = collections.defaultdict(int)
    for event in captured.events("{t}a"):
        key, n = (event["after"]["id"], event["after"]["n"]) if event["after"] else (event["before"]["id"], 10**9)
        assert n >= latest[key] and (event["source"]["snapshot"] == "incremental") == (event["op"] == "r"), event
        latest[key] = n


def test_signals_from_a_table_and_a_topic(captured):
    captured.fill("{t}a", 300)
    captured.start(
        **{"snapshot.mode": "no_data", "signal.data.collection": "{g}.{t}signals", "signal.enabled.channels": "source,kafka"}
    )
    captured.await_stream()

    def only(condition):
        return {"data-collections": [".*a"], "additional-conditions": [{"data-collection": "{g}.{t}a", "filter": condition}]}

    # None of these stops the stream or reads a row.
    captured.signal("execute-snapshot", **only("no_such_column = 1"))
    captured.signal("execute-snapshot", **{"data-collections": ["(", 5]})
    captured.signal("execute-snapshot", type="blocking", **only("id = (SELECT id FROM {g}.{t}a)"))
    captured.signal("something-else")
    captured.signal("execute-snapshot", **only("id < 3"))
    captured.signal("execute-snapshot", type="BLOCKING", **only("SELECT * FROM {g}.{t}a WHERE id = 7"))
    captured.await_stream()
    assert captured.reads("{t}a") == [0, 1, 2, 7]

    message = captured.named(json.dumps({"type": "execute-snapshot", "data": only("id = 9")}))
    produce(captured.bootstrap, "p-signal", [{"key": key, "value": message, "partition": 0} for key in ("other", "p")])
    captured.wait(lambda: len(captured.reads("{t}a")) > 4)

    captured.run("BEGIN")
    captured.signal("execute-snapshot", **{"data-collections": [".*a"]})
    captured.signal("pause-snapshot")
    captured.run("COMMIT")
    captured.worker.await_task("c", says="paused snapshot of")
    captured.worker.expect((204,), "POST", "/connectors/c/tasks/0/restart")
    captured.signal("stop-snapshot")
    captured.await_stream()
    assert captured.reads("{t}a") == [0, 1, 2, 7, 9], "neither a stopped snapshot nor an old signal is run after a restart"


def test_tables_that_are_added_to_the_list_or_created_later(captured):
    captured.fill("{t}a", 10)
    captured.fill("{t}b", 2500)
    captured.run("CREATE TABLE {t}keyless (id int, n int); INSERT INTO {t}keyless VALUES (1, 1), (2, 2)")
    captured.run("ALTER TABLE {t}keyless REPLICA IDENTITY FULL" if captured.server.product == "postgresql" else "SELECT 1")
    captured.start(**{"table.include.list": "{g}.{t}(a|marks)"})
    captured.await_stream()
    assert (len(captured.reads("{t}a")), captured.events("{t}b")) == (10, [])

    captured.start()
    captured.wait(lambda: len(captured.reads("{t}b")) == 2500 and len(captured.reads("{t}keyless")) == 2)
    captured.fill("{t}later", 20)
    captured.wait(lambda: len({event["after"]["id"] for event in captured.events("{t}later")}) == 20)
    captured.await_stream()
    assert (len(captured.reads("{t}a")), len(captured.reads("{t}b"))) == (10, 2500)

    captured.start(**{"snapshot.mode": "always"})
    captured.wait(lambda: len(captured.reads("{t}a")) == 20)


def test_snapshots_without_a_signal_keep_to_the_list_and_the_statements(captured):
    for table in "abc":
        captured.fill("{t}" + table, 10)
    scope = {
        "snapshot.include.collection.list": ".*_[ac]",
        "snapshot.select.statement.overrides": "{g}.{t}a",
        captured.named("snapshot.select.statement.overrides.{g}.{t}a"): "WITH few AS (SELECT * FROM {g}.{t}a WHERE id = 1) "
        "SELECT * FROM few",
    }
    captured.start(**scope, **{"table.include.list": "{g}.{t}marks"})
    captured.await_stream()
    for rounds, mode in enumerate(["initial", "always"], 1):
        captured.start(**scope, **{"snapshot.mode": mode})
        captured.wait(lambda count=10 * rounds: len(captured.reads("{t}c")) == count)
        assert (captured.reads("{t}a"), captured.reads("{t}b")) == ([1] * rounds, [])
        captured.await_stream()


@pytest.mark.parametrize("setting", [{"snapshot.mode": "always"}, {"signal.enabled.channels": "kafka"}], ids=["always", "signal"])
def test_a_snapshot_has_a_table_that_the_stream_has_not_reached(captured, broker, setting):
    captured.start()
    captured.await_stream()
    captured.worker.set_state("c", "stop")
    captured.worker.expect((200,), "PATCH", "/connectors/c/offsets", {"offsets": captured.worker.offsets("c")})  # it has ended
    captured.fill("{t}a", 4000)  # several batches
    captured.fill("{t}late", 1)
    signal = {"type": "execute-snapshot", "data": {"data-collections": [".*_late"]}}
    produce(captured.bootstrap, "p-signal", [{"key": "p", "value": json.dumps(signal), "partition": 0}])
    captured.start(**setting)
    with broker.connect() as c:
        set_quota(c, {"client-id": "connector-producer-c-0"}, 60_000)  # the signal is read while the stream is behind
        captured.worker.set_state("c", "resume")
        captured.wait(lambda: len(captured.events("{t}a")) > 1500)
        set_quota(c, {"client-id": "connector-producer-c-0"}, 1e10)
    captured.wait(lambda: captured.reads("{t}late"))


def test_a_signal_that_would_not_fit_into_the_offset_is_ignored(captured):
    captured.fill("{t}a", 3)
    captured.start(**{"snapshot.mode": "no_data", "signal.enabled.channels": "kafka"})
    captured.await_stream()
    signals = [
        {"type": "execute-snapshot", "data": {"data-collections": [tables], "additional-condition": condition}}
        for tables, condition in [(".*", "id = 1" + " " * 700_000), (".*_a", "id = 2")]
    ]
    produce(captured.bootstrap, "p-signal", [{"key": "p", "value": json.dumps(signal), "partition": 0} for signal in signals])
    assert captured.wait(lambda: captured.reads("{t}a")) == [2]


def test_a_table_that_a_rename_replaces_is_read_from_its_start(captured):
    captured.fill("{t}a", 3000)
    captured.fill("staged_{t}", 3000)
    captured.run("UPDATE staged_{t} SET n = 1")
    settings = {"signal.data.collection": "{g}.{t}signals"}
    captured.start(**settings, **{"incremental.snapshot.chunk.size": 1})
    captured.await_stream()

    def entry(member):
        return next((entry for entry in captured.worker.offsets("c") if member in entry["offset"]), None)

    captured.signal("execute-snapshot", **{"data-collections": ["{g}.{t}a"]})
    captured.wait(lambda: len(captured.reads("{t}a")) > 3000)
    captured.signal("pause-snapshot")
    queue = captured.wait(lambda: entry("snapshot_paused"))["offset"]["snapshot_queue"]
    assert "after" in queue
    captured.run("ALTER TABLE {t}a RENAME TO old_{t}; ALTER TABLE staged_{t} RENAME TO {t}a")
    captured.wait(lambda: entry("snapshot_gaps"))

    # As after a crash: the gap is stored, and the position still has the key in the old table.
    captured.worker.set_state("c", "stop")
    captured.wait(lambda: not captured.worker.tasks("c"))
    position = entry("snapshot_gaps")
    position["offset"] |= {"snapshot_queue": queue, "snapshot_gaps": 0, "snapshot_paused": False}
    captured.worker.expect((200,), "PATCH", "/connectors/c/offsets", {"offsets": [position]})
    captured.start(**settings)
    captured.worker.set_state("c", "resume")
    captured.await_stream()
    captured.assert_copy_is_right("{t}a")


@pytest.mark.parametrize("server", SERVERS[1:], indirect=True)
def test_readers_of_mysql_do_not_wait_for_ever_behind_ddl_that_waits_for_them(captured):
    captured.fill("{t}a", 1)
    captured.fill("{t}b", 100)

    def await_state(state):
        captured.wait(lambda: captured.run(f"SELECT 1 FROM information_schema.processlist WHERE state = '{state}'"))

    captured.run("SELECT GET_LOCK('{t}', 0)")
    captured.start(
        **{
            "snapshot.max.threads": 2,
            "snapshot.range.rows": 10,
            "snapshot.lock.timeout.ms": 1000,
            "snapshot.select.statement.overrides": "{g}.{t}a",
            captured.named("snapshot.select.statement.overrides.{g}.{t}a"): "SELECT * FROM {g}.{t}a WHERE GET_LOCK('{t}', 100)",
        }
    )
    await_state("User lock")
    with captured.server.session() as session:
        session.send(captured.named("SET lock_wait_timeout = 30; ALTER TABLE {t}b ADD more int"))
        await_state("Waiting for table metadata lock")
        captured.run("SELECT RELEASE_LOCK('{t}')")
        session.finish()
    captured.await_stream()
    captured.assert_copy_is_right("{t}b")


@pytest.mark.parametrize("server", SERVERS[:1], indirect=True)
def test_a_shared_slot_is_refused(captured):
    captured.start()
    config = {**captured.worker.expect((200,), "GET", "/connectors/c/config?secrets=true"), "name": "refused"}
    assert "slot.name: connector c has the same" in captured.worker.refusal(config)


def test_two_tables_do_not_share_a_topic(captured):
    for table, rows in ("{t}$", 1), ("{t}_", 2):
        captured.fill(table, rows)
    captured.start()
    assert "would both have the topic" in captured.worker.await_task("c", "FAILED", seconds=30)["trace"]
    kind = "Schema" if captured.server.product == "postgresql" else "Default"
    captured.start(**{"topic.naming.strategy": f"io.debezium.schema.{kind}UnicodeTopicNamingStrategy"})
    prefix = captured.named("p.{g}.{t}").replace("_", "_u005f")
    captured.wait(lambda: [len(consume(captured.bootstrap, prefix + end)) for end in ("_u0024", "_u005f")] == [1, 2])


def test_a_new_table_cannot_take_the_topic_of_a_quiet_one(captured):
    captured.fill("{t}$", 1)
    captured.start()
    captured.await_stream()
    captured.start(**{"heartbeat.interval.ms": 60_000})  # a new task, which sees no change of the first table
    captured.await_stream()
    captured.fill("{t}_", 1)
    assert "would both have the topic" in captured.worker.await_task("c", "FAILED", seconds=30)["trace"]
    assert len(captured.events("{t}_")) == 1


def test_a_renamed_table_can_keep_its_topic(captured):
    captured.fill("{t}$", 1)
    captured.start()
    captured.await_stream()
    captured.run("ALTER TABLE {t}$ RENAME TO {t}_")
    captured.run("UPDATE {t}_ SET n = 7")
    captured.wait(lambda: any(event["after"]["n"] == 7 for event in captured.events("{t}_")))


def test_a_first_snapshot_gives_way_to_ddl(captured, broker):
    captured.fill("{t}a", 1)
    captured.fill("{t}b", 100_000)
    with broker.connect() as c:
        set_quota(c, {"client-id": "connector-producer-c-0"}, 100_000)  # the snapshot would take minutes
        captured.start(**{"snapshot.lock.timeout.ms": 300})
        captured.wait(lambda: captured.events("{t}b"))
        captured.run("ALTER TABLE {t}a ADD more int")
        assert any(entry["offset"].get("snapshot") == "INITIAL" for entry in captured.worker.offsets("c"))
        set_quota(c, {"client-id": "connector-producer-c-0"}, 1e10)
    captured.await_stream()
    assert sorted(captured.reads("{t}b")) == list(range(100_000))
