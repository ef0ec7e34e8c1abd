"""After an accident a query has the right result, or fails and says why; and no record or user of SQL ends or starves the
server."""

import contextlib
import json
import pathlib
import shutil
import signal
import threading
import time

import pytest

from lib.harness import assert_becomes, eventually, pause
from lib.platform.sql_client import SqlError
from lib.platform.sql_deployment import COUNT, EXACTLY_ONCE, PATIENCE, QUICK, Deployment, has_rows, millrace_brokers
from lib.protocol.messages import ask


@pytest.fixture
def broker(folder):
    with millrace_brokers(folder, 1, ["log.retention.check.interval.ms=200"]) as (node,):
        yield node


@pytest.fixture
def sql(folder, broker):
    with Deployment(folder, [broker], "service") as deployment:
        yield deployment


def counting(sql, *settings, select=COUNT, more=""):
    server = sql.add(*QUICK, *settings)
    sql.source("STREAM", "e", "k STRING KEY, v BIGINT", 1, more)
    sql.derive("TABLE", "n", select, EXACTLY_ONCE if "GROUP BY k" in select and "WINDOW" not in select else None)
    return server


def committed(sql, rows):
    assert_becomes(lambda: sql.counts("n"), rows, "the committed counts", PATIENCE)


def fails(what, sql, server, text, query="n"):
    assert_becomes(lambda: text in str(sql.explain(server, query)["queryErrors"]), True, what, seconds=PATIENCE)


def internal(sql, ending):
    (topic,) = (word for word in sql.cli("topic", "list", "--internal").split() if word.endswith(ending))
    return topic


def offsets(sql, topic):
    return [int(n) for n in sql.cli("consume", topic, "--from", "beginning", "--exit-at-end", "-f", r"%o\n").split()]


def commit(broker, group, **fields):
    def accepted():
        with broker.connect() as connection:
            answer = ask(
                connection,
                "OffsetCommit",
                8,
                GroupId=group,
                GenerationIdOrMemberEpoch=-1,
                Topics=[dict(Name="e", Partitions=[dict(PartitionIndex=0, **fields)])],
            )
        return answer["Topics"][0]["Partitions"][0]["ErrorCode"] == 0

    assert eventually(accepted, PATIENCE)


def test_stray_record(sql):
    server = counting(sql, select="SELECT v, COUNT(*) AS c FROM e WINDOW TUMBLING (SIZE 1000 DAYS) GROUP BY v")
    sql.write("e", ["a:1"])
    has_rows("a windowed count runs", server, [[1]], "c")
    sql.cli("produce", internal(sql, "repartition"), "--tombstone", "--key", "12345678")
    sql.write("e", ["a:1"])
    has_rows("a record without a value in its repartition topic is dropped", server, [[2]], "c")


def test_wrong_offsets(sql, broker):
    server = sql.add(*QUICK, "metadata.max.age.ms=600000", more=["ksql.fail.on.processing.error=false"])
    sql.source("STREAM", "e", "k STRING KEY, v BIGINT", 1)
    sql.derive("TABLE", "n", COUNT)
    sql.write("e", ["a:1"] * 10)
    committed(sql, {"a": 10})
    group = sql.explain(server, "n")["consumerGroupId"]
    server.stop(60)
    sql.write("e", ["a:1"] * 3)
    sql.cli("topic", "delete-records", "--yes", "e", "--before", "12", "--partition", "0")
    server.start()
    has_rows("a query can be set to continue after records that were deleted unread", server, [["a", 11]])
    assert "offsets 10 to 11 were deleted before the query read them" in server.log(), "and reports them"
    committed(sql, {"a": 11})
    server.stop(60)
    commit(broker, group, CommittedOffset=20)  # the command line would take the end instead
    server.start()
    fails("an offset beyond the input's end is an error", sql, server, "e-0 ended before offset 20")
    sql.write("e", ["a:1"] * 10)
    server.stop(60)
    server.start()
    fails("also when the input has grown past it", sql, server, "e-0 ended before offset 20")
    assert sql.counts("n") == {"a": 11}, "and nothing is counted again"
    answer = server.sql.post("/query", {"ksql": "SELECT * FROM n;", "streamsProperties": {"ksql.query.pull.wait.ms": "0"}})
    assert "e-0 ended before" in str(answer), f"a pull query names the reason: {answer}"
    sql.cli("group", "reset-offsets", group, "--topic", "e", "--to-offset", "13", "--execute")
    has_rows("the query continues at the offset that the operator chooses", server, [["a", 21]])


def test_replaced_repartition(sql):
    server = counting(sql, select="SELECT v, COUNT(*) AS c FROM e GROUP BY v")
    sql.write("e", ["a:1"])
    has_rows("a count by another key runs", server, [[1]], "c")
    topic = internal(sql, "repartition")
    server.stop(60)
    sql.cli("topic", "delete", "--yes", "--destroy-service-state", topic)
    server.start()
    fails("a repartition topic that was deleted is an error", sql, server, f"{topic} was created again")


def test_short_changelog(sql, broker):
    """Only the changelog loses its end, as after an unclean election."""
    server = counting(sql)
    sql.write("e", ["a:1"] * 10)
    committed(sql, {"a": 10})
    group, log = sql.explain(server, "n")["consumerGroupId"], internal(sql, "changelog")
    server.stop(60)
    sql.write("e", ["a:1"] * 5)
    broker.stop()
    copy = shutil.copytree(broker.directory, f"{sql.folder}/copy")
    broker.start()
    server.start()
    committed(sql, {"a": 15})
    server.stop(60)
    with broker.connect() as connection:
        (later,) = ask(connection, "OffsetFetch", 5, GroupId=group, Topics=[dict(Name="e", PartitionIndexes=[0])])["Topics"][0][
            "Partitions"
        ]
    broker.stop()
    shutil.rmtree(broker.directory)
    shutil.move(copy, broker.directory)
    broker.start()
    commit(broker, group, CommittedOffset=later["CommittedOffset"], CommittedMetadata=later["Metadata"])
    server.start()
    fails("a changelog that ends before its committed end is an error", sql, server, f"the state needs {log}-0 up to offset")
    assert list(pathlib.Path(server.state).rglob("*.sst")), "and the saved state is kept"
    server.sql.run("DROP TABLE n DELETE TOPIC;")
    sql.derive("TABLE", "n", COUNT)
    has_rows("the advice of the error gives the right table", server, [["a", 15]])


def test_lost_history(sql, broker):
    first = counting(sql)
    sql.write("e", ["a:1"] * 10)
    committed(sql, {"a": 10})
    copy = pathlib.Path(sql.folder, "copy")
    first.stop(60)
    broker.stop()
    shutil.copytree(broker.directory, copy)
    broker.start()
    first.start()
    sql.write("e", ["a:1"] * 5 + ["ghost:1"] * 3)
    committed(sql, {"a": 15, "ghost": 3})
    first.stop(60)
    broker.stop()
    shutil.rmtree(broker.directory)
    copy.rename(broker.directory)
    broker.start()
    second = sql.add(*QUICK)
    rows = {"a": 10} | {f"b{n}": 1 for n in range(12)}
    sql.write("e", [f"b{n}:1" for n in range(12)])
    committed(sql, rows)
    second.stop(60)
    first.start()
    has_rows("state from before the broker was restored is not used", first, sorted(map(list, rows.items())))


def test_old_state(sql):
    server = counting(sql, "topic.delete.retention.ms=1")
    other = None
    for n in (1, 2):
        sql.write("e", [f"k{n}:1"])
        committed(sql, {f"k{i + 1}": 1 for i in range(n)})
        (other or server).stop(60)
        other = other or sql.add(*QUICK)
    server.start()
    has_rows("a server returns after longer than tombstones are kept", server, [["k1", 1], ["k2", 1]])
    assert "may have lost tombstones" in server.log(), "it does not use its saved state"


def test_replaced_changelog(sql):
    server = counting(sql)
    sql.write("e", ["a:1"] * 10 + ["b:1"] * 3)
    committed(sql, {"a": 10, "b": 3})
    server.stop(60)
    files = sorted(pathlib.Path(server.state).rglob("*.sst"))
    changelog = internal(sql, "changelog")
    sql.cli("topic", "delete", "--yes", "--destroy-service-state", changelog)
    sql.cli("topic", "create", changelog, "-p", "1")
    sql.write("e", ["a:1"])
    server.start()
    fails("a changelog that was created again is an error", sql, server, "was created again, and its records are lost")
    assert sql.counts("n") == {"a": 10, "b": 3}, "the results stay"
    assert files and all(file.exists() for file in files), "and so do the saved files"
    assert list(pathlib.Path(server.state).rglob("LOG*")) == [], "RocksDB writes no log file"


def test_old_events(sql):
    hour, start = 3_600_000, (int(time.time()) // 3600 - 30 * 24) * 3_600_000
    server = counting(
        sql,
        "repartition.purge.interval.ms=100",
        more=", timestamp='v'",
        select="SELECT k, COUNT(*) AS c FROM e WINDOW TUMBLING (SIZE 1 HOUR, GRACE PERIOD 0 SECONDS) GROUP BY k",
    )
    changelog = internal(sql, "changelog")

    def commits():
        return sql.explain(server, "n")["counters"]["commits"]

    def restore():
        server.stop(60)
        shutil.rmtree(server.state)
        server.start()

    sql.write("e", [f"a:{start}"] * 100)
    has_rows("events of 30 days ago are counted", server, [["a", 100]])
    eventually(lambda: commits() > 1, PATIENCE)
    time.sleep(1)  # several rounds of the broker's retention
    restore()
    sql.write("e", [f"a:{start}"])
    has_rows("their open window is restored from the changelog", server, [["a", 101]])
    for n in range(1, 5):
        before = commits()
        sql.write("e", [f"a:{start + 3 * n * hour}"] * n)
        has_rows(f"window {n}", server, [["a", n]])
        eventually(lambda: commits() > before, PATIENCE)
    assert_becomes(
        lambda: offsets(sql, changelog)[0] > 0, True, "the query deletes the records of expired windows", seconds=PATIENCE
    )
    restore()
    has_rows("and is restored from the rest", server, [["a", 4]])
    server.stop(60)
    sql.cli(
        "topic",
        "delete-records",
        "--yes",
        "--destroy-service-state",
        changelog,
        "--before",
        str(offsets(sql, changelog)[-1] + 1),
        "--partition",
        "0",
    )
    shutil.rmtree(server.state)
    server.start()
    fails("a query that needs deleted records of its changelog fails", sql, server, "were deleted. Drop the query")


def test_woken_server(sql, broker):
    owner = counting(sql)
    sql.write("e", ["a:1"] * 10)
    committed(sql, {"a": 10})
    other = sql.add(*QUICK, "acceptable.recovery.lag=0")
    eventually(lambda: sql.explain(other, "n")["counters"]["rebalances"], PATIENCE)
    if sql.tasks(other, "n"):
        owner, other = other, owner
    pause(owner.process)
    eventually(lambda: sql.tasks(other, "n"), PATIENCE)  # the owner's last fetch has ended by then
    sql.write("e", ["a:1"] * 10)
    committed(sql, {"a": 20})
    answers = []
    askers = [
        threading.Thread(target=lambda: answers.append(owner.sql.table("SELECT c FROM n WHERE k = 'a';"))) for _ in range(8)
    ]
    for asker in askers:
        asker.start()
    time.sleep(0.3)  # the requests wait in the socket
    pause(broker.process)  # so that nobody tells the server that it was replaced
    owner.process.send_signal(signal.SIGCONT)
    time.sleep(0.3)
    broker.process.send_signal(signal.SIGCONT)
    for asker in askers:
        asker.join()
    assert [a for a in answers if a not in (None, [[20]])] == [], "a woken server does not answer from its old state"


def test_different_files(sql):
    sql.cli("topic", "create", "e", "-p", "2")
    source = "CREATE STREAM e (k STRING KEY, v BIGINT) WITH (kafka_topic='e', value_format='DELIMITED');"
    servers = []
    for name, column in ("one", "v"), ("two", "v * 100 AS v"):
        file = pathlib.Path(sql.folder, name)
        file.write_text(
            f"SET 'auto.offset.reset'='earliest'; {source} CREATE STREAM f WITH (kafka_topic='f') AS SELECT k, {column} FROM e;"
        )
        servers.append(sql.add(*QUICK, more=[f"ksql.queries.file={file}"]))
        eventually(lambda: "generation" in servers[0].log(), PATIENCE)
    assert_becomes(
        lambda: "give all servers the same file" in servers[1].log(), True, "a headless server with another query is refused"
    )
    sql.write("e", [f"k{n}:1" for n in range(8)])
    assert_becomes(lambda: sorted(sql.read("f")), [f"k{n}:1" for n in range(8)], "results are not mixed", seconds=PATIENCE)


def test_large_result(sql):
    server = sql.add(*QUICK)
    sql.source("STREAM", "j", "k STRING KEY, s STRING", 1)
    sql.write("j", ["0:x", "1:" + "x" * 600_000, "2:x"])
    sql.derive("STREAM", "skips", "SELECT k, s + s AS s FROM j", {"ksql.fail.on.production.error": "false"})
    sql.derive("STREAM", "stops", "SELECT k, s + s AS s FROM j")
    assert_becomes(lambda: sql.read("skips"), ["0:xx", "2:xx"], "a result that is too large can be skipped", seconds=PATIENCE)
    assert "could not process offset 1 of j-0" in server.log(), "and is logged"
    fails("by default its query fails with the input's offset", sql, server, "at offset 1 of j-0", "stops")
    assert "2:xx" not in sql.read("stops"), "and writes nothing after it"


def test_budgets(sql):
    server = sql.add(
        *QUICK,
        more=[
            "ksql.query.transient.max.bytes.state=1000000",
            "ksql.max.concurrent.requests=3",
            "ksql.query.transient.max.bytes.buffering.total=40000000",
            "ksql.query.persistent.max.bytes.buffering.total=20000000",
        ],
    )
    sql.source("STREAM", "j", "k STRING KEY, s STRING", 1)
    sql.write("j", [f"{n}:" + "x" * 20_000 for n in range(12)])

    def error_of(work):
        try:
            work()
        except SqlError as error:
            return str(error)
        return ""

    hopping = "SELECT k, LEN(LATEST_BY_OFFSET(s)) FROM j WINDOW HOPPING (SIZE 1000 SECONDS, ADVANCE BY 1 SECOND) GROUP BY k EMIT CHANGES"
    said = error_of(lambda: server.sql.rows(f"{hopping} LIMIT 12000;"))
    assert "ksql.query.transient.max.bytes.state" in said, "the state of a push query has a limit"
    assert_becomes(lambda: list(pathlib.Path(server.state).rglob("*.sst")), [], "its files are deleted")

    count = "SELECT k, COUNT(*) AS c FROM j GROUP BY k"
    sql.derive("TABLE", "n", count)
    said = error_of(lambda: sql.derive("TABLE", "m", count))
    assert "ksql.query.persistent.max.bytes.buffering.total" in said, "the caches of persistent queries have a limit"
    with contextlib.ExitStack() as running:
        ids = [running.enter_context(server.sql.query(f"{count} EMIT CHANGES;"))[0]["queryId"] for _ in range(2)]
        said = error_of(lambda: server.sql.rows(f"{count} EMIT CHANGES LIMIT 1;"))
        assert "ksql.query.transient.max.bytes.buffering.total" in said, "so have those of push queries"
        eventually(lambda: not error_of(lambda: running.enter_context(server.sql.query("SELECT k FROM j EMIT CHANGES;"))))
        assert server.sql.error_code("SELECT * FROM n;", "/query") == 42900, "the server has no room for another request"
        assert server.sql.error_code(f"SHOW QUERIES; TERMINATE {ids[0]};") == 0, "but queries can be listed and ended"


def test_full_disk(sql):
    server = sql.add(*QUICK, "metadata.max.age.ms=100", more=[f"ksql.state.free.bytes.min={2**60}"])
    sql.source("STREAM", "e", "k STRING KEY, v BIGINT", 1)
    sql.derive("TABLE", "n", COUNT, EXACTLY_ONCE)
    sql.write("e", ["a:1"])
    fails("state does not use the last free bytes of its disk", sql, server, "ksql.state.free.bytes.min")
    assert list(pathlib.Path(server.state).rglob("*.sst")) == [], "no file is written"
    server.stop(60)
    has_rows("with room the query continues", sql.add(*QUICK), [["a", 1]])


def test_interrupted_drop(sql):
    server = sql.add(*QUICK)
    for name in ("one", "two", "three"):
        sql.source("STREAM", name, "v BIGINT", 1)
    ids = {name: json.loads(sql.cli("topic", "describe", name, "--json"))[0]["topic_id"] for name in ("one", "two")}
    server.sql.run("DROP STREAM one DELETE TOPIC;")
    server.stop(60)
    commands = internal(sql, "command_topic")
    last = sql.cli("consume", commands, "--from", "beginning", "--exit-at-end", "-f", r"%s\n").splitlines()[-1]
    assert ids["one"] in last, "a stored DROP names the topic that it deletes"
    # What a server leaves that stops right after it has stored the statement.
    stored = json.loads(last.replace(ids["one"], ids["two"]).replace("ONE", "TWO").replace("STREAM one", "STREAM two"))
    sql.cli("produce", commands, given=json.dumps({**stored, "sequence": stored["sequence"] + 1}) + "\n")
    sql.cli("topic", "create", "one")
    server.start()
    assert_becomes(
        lambda: sorted({"one", "two", "three"} & set(sql.cli("topic", "list", "--internal").split())),
        ["one", "three"],
        "the next server deletes that topic, and no later one of the same name",
        seconds=PATIENCE,
    )


def test_refused_drop(sql, broker):
    def restart(enabled):
        broker.stop()
        broker.settings.append(f"delete.topic.enable={enabled}")
        broker.start()

    restart("false")
    server = sql.add(*QUICK)
    sql.source("STREAM", "one", "v BIGINT", 1)
    assert server.sql.error_code("DROP STREAM one DELETE TOPIC;"), "the brokers refuse a deletion"
    server.stop(60)
    restart("true")
    server.start()
    sql.source("STREAM", "two", "v BIGINT", 1)
    server.sql.run("DROP STREAM two DELETE TOPIC;")
    assert sorted({"one", "two"} & set(sql.cli("topic", "list", "--internal").split())) == ["one"], (
        "no server makes up for it later"
    )


def test_default_guarantee(sql):
    sql.add(*QUICK)
    sql.source("TABLE", "t", "k STRING PRIMARY KEY, v BIGINT", 1)
    select = "SELECT v, COUNT(*) AS c FROM t GROUP BY v"
    sql.derive("TABLE", "n", select)
    sql.derive("TABLE", "chosen", select, {"processing.guarantee": "at_least_once"})
    sql.derive("TABLE", "plain", "SELECT * FROM t")
    sql.write("t", ["a:1"])
    for name in sql.queries:
        eventually(lambda: offsets(sql, name), PATIENCE)
    transactional = sql.cli("transaction", "list")
    assert [name for name, query in sql.queries.items() if query in transactional] == ["n", "plain"]
