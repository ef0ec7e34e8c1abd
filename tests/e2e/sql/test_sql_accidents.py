#!/usr/bin/env python3
"""After an accident a query has the right result, or fails and says why; and no record or user of SQL ends or starves the server.

usage: sql_accidents.py [PART...]
"""

import contextlib
import json
import pathlib
import shutil
import signal
import sys
import tempfile
import threading
import time

from harness import eventually
from messages import ask
from sql_client import SqlError
from sql_failover import EXACTLY_ONCE, PATIENCE, QUICK, Deployment, checks, millrace_brokers

COUNT = "SELECT k, COUNT(*) AS c FROM e WHERE v > 0 GROUP BY k"


def counting(sql, *settings, select=COUNT, more=""):
    server = sql.add(*QUICK, *settings)
    sql.source("STREAM", "e", "k STRING KEY, v BIGINT", 1, more)
    sql.derive("TABLE", "n", select, EXACTLY_ONCE if "GROUP BY k" in select and "WINDOW" not in select else None)
    return server


def has_rows(what, server, rows, columns="k, c"):
    checks.becomes(what, lambda: server.sql.table(f"SELECT {columns} FROM n;"), rows, PATIENCE)


def committed(sql, rows):
    eventually(lambda: sql.counts("n") == rows, PATIENCE)


def fails(what, sql, server, text, query="n"):
    checks.becomes(what, lambda: text in str(sql.explain(server, query)["queryErrors"]), True, PATIENCE)


def internal(sql, ending):
    topic, = (word for word in sql.cli("topic", "list").split() if word.endswith(ending))
    return topic


def offsets(sql, topic):
    return [int(n) for n in sql.cli("consume", topic, "--from", "beginning", "--exit-at-end", "-f", r"%o\n").split()]


def commit(broker, group, **fields):
    def accepted():
        with broker.connect() as connection:
            answer = ask(connection, "OffsetCommit", 8, GroupId=group, GenerationIdOrMemberEpoch=-1,
                         Topics=[dict(Name="e", Partitions=[dict(PartitionIndex=0, **fields)])])
        return answer["Topics"][0]["Partitions"][0]["ErrorCode"] == 0
    assert eventually(accepted, PATIENCE)


def stray_record(sql, _):
    server = counting(sql, select="SELECT v, COUNT(*) AS c FROM e WINDOW TUMBLING (SIZE 1000 DAYS) GROUP BY v")
    sql.write("e", ["a:1"])
    has_rows("a windowed count runs", server, [[1]], "c")
    sql.cli("produce", internal(sql, "repartition"), "--tombstone", "--key", "12345678")
    sql.write("e", ["a:1"])
    has_rows("a record without a value in its repartition topic is dropped", server, [[2]], "c")


def wrong_offsets(sql, broker):
    server = counting(sql, "metadata.max.age.ms=600000")
    sql.write("e", ["a:1"] * 10)
    committed(sql, {"a": 10})
    group = sql.explain(server, "n")["consumerGroupId"]
    server.stop(60)
    sql.write("e", ["a:1"] * 3)
    sql.cli("topic", "delete-records", "e", "--before", "12", "--partition", "0")
    server.start()
    has_rows("a query continues after records that were deleted unread", server, [["a", 11]])
    checks.that("and reports them", "offsets 10 to 11 were deleted before the query read them" in server.log())
    committed(sql, {"a": 11})
    server.stop(60)
    commit(broker, group, CommittedOffset=20)  # the command line would take the end instead
    server.start()
    fails("an offset beyond the input's end is an error", sql, server, "e-0 ended before offset 20")
    sql.write("e", ["a:1"] * 10)
    server.stop(60)
    server.start()
    fails("also when the input has grown past it", sql, server, "e-0 ended before offset 20")
    checks.equal("and nothing is counted again", sql.counts("n"), {"a": 11})
    answer = server.sql.post("/query", {"ksql": "SELECT * FROM n;", "streamsProperties": {"ksql.query.pull.wait.ms": "0"}})
    checks.that("a pull query names the reason", "e-0 ended before" in str(answer), answer)
    sql.cli("group", "reset-offsets", group, "--topic", "e", "--to-offset", "13", "--execute")
    has_rows("the query continues at the offset that the operator chooses", server, [["a", 21]])


def replaced_repartition(sql, _):
    server = counting(sql, select="SELECT v, COUNT(*) AS c FROM e GROUP BY v")
    sql.write("e", ["a:1"])
    has_rows("a count by another key runs", server, [[1]], "c")
    topic = internal(sql, "repartition")
    server.stop(60)
    sql.cli("topic", "delete", topic, "--yes")
    server.start()
    fails("a repartition topic that was deleted is an error", sql, server, f"{topic} was created again")


def short_changelog(sql, broker):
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
        later, = ask(connection, "OffsetFetch", 5, GroupId=group, Topics=[dict(Name="e", PartitionIndexes=[0])])["Topics"][0]["Partitions"]
    broker.stop()
    shutil.rmtree(broker.directory)
    shutil.move(copy, broker.directory)
    broker.start()
    commit(broker, group, CommittedOffset=later["CommittedOffset"], CommittedMetadata=later["Metadata"])
    server.start()
    fails("a changelog that ends before its committed end is an error", sql, server, f"the state needs {log}-0 up to offset")
    checks.that("and the saved state is kept", list(pathlib.Path(server.state).rglob("*.sst")))
    server.sql.run("DROP TABLE n DELETE TOPIC;")
    sql.derive("TABLE", "n", COUNT)
    has_rows("the advice of the error gives the right table", server, [["a", 15]])


def earlier_changelog(sql, _):
    server = counting(sql, select="SELECT k, COUNT(*) AS c FROM e WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY k")
    sql.write("e", ["a:1"])
    has_rows("a windowed count runs", server, [[1]], "c")
    log = internal(sql, "changelog")
    server.stop(60)
    sql.cli("topic", "alter", log, "--set", "retention.ms=90000000")
    server.start()
    checks.becomes("the retention that an earlier release gave its changelog is removed",
                   lambda: "90000000" in sql.cli("topic", "describe", log), False, PATIENCE)


def lost_history(sql, broker):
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


def old_state(sql, _):
    server = counting(sql, "topic.delete.retention.ms=1")
    other = None
    for n in (1, 2):
        sql.write("e", [f"k{n}:1"])
        committed(sql, {f"k{i + 1}": 1 for i in range(n)})
        (other or server).stop(60)
        other = other or sql.add(*QUICK)
    server.start()
    has_rows("a server returns after longer than tombstones are kept", server, [["k1", 1], ["k2", 1]])
    checks.that("it does not use its saved state", "may have forgotten deletions" in server.log())


def replaced_changelog(sql, _):
    server = counting(sql)
    sql.write("e", ["a:1"] * 10 + ["b:1"] * 3)
    committed(sql, {"a": 10, "b": 3})
    server.stop(60)
    files = sorted(pathlib.Path(server.state).rglob("*.sst"))
    changelog = internal(sql, "changelog")
    sql.cli("topic", "delete", changelog)
    sql.cli("topic", "create", changelog, "-p", "1")
    sql.write("e", ["a:1"])
    server.start()
    fails("a changelog that was created again is an error", sql, server, "was created again, and its records are lost")
    checks.equal("the results stay", sql.counts("n"), {"a": 10, "b": 3})
    checks.that("and so do the saved files", files and all(file.exists() for file in files))
    checks.equal("RocksDB writes no log file", list(pathlib.Path(server.state).rglob("LOG*")), [])


def old_events(sql, _):
    hour, start = 3_600_000, (int(time.time()) // 3600 - 30 * 24) * 3_600_000
    server = counting(sql, "repartition.purge.interval.ms=100", more=", timestamp='v'",
                      select="SELECT k, COUNT(*) AS c FROM e WINDOW TUMBLING (SIZE 1 HOUR, GRACE PERIOD 0 SECONDS) GROUP BY k")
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
    checks.becomes("the query deletes the records of expired windows", lambda: offsets(sql, changelog)[0] > 0, True, PATIENCE)
    restore()
    has_rows("and is restored from the rest", server, [["a", 4]])
    server.stop(60)
    sql.cli("topic", "delete-records", changelog, "--before", str(offsets(sql, changelog)[-1] + 1), "--partition", "0")
    shutil.rmtree(server.state)
    server.start()
    fails("a query that needs deleted records of its changelog fails", sql, server, "were deleted. Drop the query")


def woken_server(sql, broker):
    owner = counting(sql)
    sql.write("e", ["a:1"] * 10)
    committed(sql, {"a": 10})
    other = sql.add(*QUICK, "acceptable.recovery.lag=0")
    eventually(lambda: sql.explain(other, "n")["counters"]["rebalances"], PATIENCE)
    if sql.tasks(other, "n"):
        owner, other = other, owner
    owner.process.send_signal(signal.SIGSTOP)
    eventually(lambda: sql.tasks(other, "n"), PATIENCE)  # the owner's last fetch has ended by then
    sql.write("e", ["a:1"] * 10)
    committed(sql, {"a": 20})
    answers = []
    askers = [threading.Thread(target=lambda: answers.append(owner.sql.table("SELECT c FROM n WHERE k = 'a';"))) for _ in range(8)]
    for asker in askers:
        asker.start()
    time.sleep(0.3)  # the requests wait in the socket
    broker.process.send_signal(signal.SIGSTOP)  # so that nobody tells the server that it was replaced
    owner.process.send_signal(signal.SIGCONT)
    time.sleep(0.3)
    broker.process.send_signal(signal.SIGCONT)
    for asker in askers:
        asker.join()
    checks.equal("a woken server does not answer from its old state", [a for a in answers if a not in (None, [[20]])], [])


def different_files(sql, _):
    sql.cli("topic", "create", "e", "-p", "2")
    source = "CREATE STREAM e (k STRING KEY, v BIGINT) WITH (kafka_topic='e', value_format='DELIMITED');"
    servers = []
    for name, column in ("one", "v"), ("two", "v * 100 AS v"):
        file = pathlib.Path(sql.folder, name)
        file.write_text(f"SET 'auto.offset.reset'='earliest'; {source} CREATE STREAM f WITH (kafka_topic='f') AS SELECT k, {column} FROM e;")
        servers.append(sql.add(*QUICK, more=[f"ksql.queries.file={file}"]))
        eventually(lambda: "generation" in servers[0].log(), PATIENCE)
    checks.becomes("a headless server with another query is refused", lambda: "give all servers the same file" in servers[1].log(), True)
    sql.write("e", [f"k{n}:1" for n in range(8)])
    checks.becomes("results are not mixed", lambda: sorted(sql.read("f")), [f"k{n}:1" for n in range(8)], PATIENCE)


def large_result(sql, _):
    server = sql.add(*QUICK)
    sql.source("STREAM", "j", "k STRING KEY, s STRING", 1)
    sql.write("j", ["0:x", "1:" + "x" * 600_000, "2:x"])
    sql.derive("STREAM", "skips", "SELECT k, s + s AS s FROM j", {"ksql.fail.on.production.error": "false"})
    sql.derive("STREAM", "stops", "SELECT k, s + s AS s FROM j")
    checks.becomes("a result that is too large can be skipped", lambda: sql.read("skips"), ["0:xx", "2:xx"], PATIENCE)
    checks.that("and is logged", "could not process offset 1 of j-0" in server.log())
    fails("by default its query fails with the input's offset", sql, server, "at offset 1 of j-0", "stops")
    checks.that("and writes nothing after it", "2:xx" not in sql.read("stops"))


def budgets(sql, _):
    server = sql.add(*QUICK, more=["ksql.query.transient.max.bytes.state=1000000", "ksql.max.concurrent.requests=3",
                                   "ksql.query.transient.max.bytes.buffering.total=40000000",
                                   "ksql.query.persistent.max.bytes.buffering.total=20000000"])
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
    checks.that("the state of a push query has a limit", "ksql.query.transient.max.bytes.state" in said, said)
    checks.becomes("its files are deleted", lambda: list(pathlib.Path(server.state).rglob("*.sst")), [])

    count = "SELECT k, COUNT(*) AS c FROM j GROUP BY k"
    sql.derive("TABLE", "n", count)
    said = error_of(lambda: sql.derive("TABLE", "m", count))
    checks.that("the caches of persistent queries have a limit", "ksql.query.persistent.max.bytes.buffering.total" in said, said)
    with contextlib.ExitStack() as running:
        ids = [running.enter_context(server.sql.query(f"{count} EMIT CHANGES;"))[0]["queryId"] for _ in range(2)]
        said = error_of(lambda: server.sql.rows(f"{count} EMIT CHANGES LIMIT 1;"))
        checks.that("so have those of push queries", "ksql.query.transient.max.bytes.buffering.total" in said, said)
        eventually(lambda: not error_of(lambda: running.enter_context(server.sql.query("SELECT k FROM j EMIT CHANGES;"))))
        checks.equal("the server has no room for another request", server.sql.error_code("SELECT * FROM n;", "/query"), 42900)
        checks.equal("but queries can be listed and ended", server.sql.error_code(f"SHOW QUERIES; TERMINATE {ids[0]};"), 0)


def full_disk(sql, _):
    server = sql.add(*QUICK, "metadata.max.age.ms=100", more=[f"ksql.state.free.bytes.min={2 ** 60}"])
    sql.source("STREAM", "e", "k STRING KEY, v BIGINT", 1)
    sql.derive("TABLE", "n", COUNT, EXACTLY_ONCE)
    sql.write("e", ["a:1"])
    fails("state does not use the last free bytes of its disk", sql, server, "ksql.state.free.bytes.min")
    checks.equal("no file is written", list(pathlib.Path(server.state).rglob("*.sst")), [])
    server.stop(60)
    has_rows("with room the query continues", sql.add(*QUICK), [["a", 1]])


def interrupted_drop(sql, _):
    server = sql.add(*QUICK)
    for name in ("one", "two", "three"):
        sql.source("STREAM", name, "v BIGINT", 1)
    ids = {name: json.loads(sql.cli("topic", "describe", name, "--json"))[0]["topic_id"] for name in ("one", "two")}
    server.sql.run("DROP STREAM one DELETE TOPIC;")
    server.stop(60)
    commands = internal(sql, "command_topic")
    last = sql.cli("consume", commands, "--from", "beginning", "--exit-at-end", "-f", r"%s\n").splitlines()[-1]
    checks.that("a stored DROP names the topic that it deletes", ids["one"] in last, last)
    # What a server leaves that stops right after it has stored the statement.
    stored = json.loads(last.replace(ids["one"], ids["two"]).replace("ONE", "TWO").replace("STREAM one", "STREAM two"))
    sql.cli("produce", commands, given=json.dumps({**stored, "sequence": stored["sequence"] + 1}) + "\n")
    sql.cli("topic", "create", "one")
    server.start()
    checks.becomes("the next server deletes that topic, and no later one of the same name",
                   lambda: sorted({"one", "two", "three"} & set(sql.cli("topic", "list").split())), ["one", "three"], PATIENCE)


def refused_drop(sql, broker):
    def restart(enabled):
        broker.stop()
        broker.settings.append(f"delete.topic.enable={enabled}")
        broker.start()

    restart("false")
    server = sql.add(*QUICK)
    sql.source("STREAM", "one", "v BIGINT", 1)
    checks.that("the brokers refuse a deletion", server.sql.error_code("DROP STREAM one DELETE TOPIC;"))
    server.stop(60)
    restart("true")
    server.start()
    sql.source("STREAM", "two", "v BIGINT", 1)
    server.sql.run("DROP STREAM two DELETE TOPIC;")
    checks.equal("no server makes up for it later", sorted({"one", "two"} & set(sql.cli("topic", "list").split())), ["one"])


def default_guarantee(sql, _):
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
    checks.equal("only the query that a replay would make wrong has transactions without being asked",
                 [name for name, query in sql.queries.items() if query in transactional], ["n"])


def main():
    parts = [stray_record, wrong_offsets, old_state, replaced_changelog, old_events, woken_server, different_files, large_result,
             budgets, full_disk, lost_history, replaced_repartition, short_changelog, earlier_changelog,
             interrupted_drop, refused_drop, default_guarantee]
    for part in [part for part in parts if part.__name__ in sys.argv] or parts:
        with checks.group(part.__name__), tempfile.TemporaryDirectory() as folder, \
                millrace_brokers(folder, 1, ["log.retention.check.interval.ms=200"]) as (broker,), \
                Deployment(folder, [broker], part.__name__) as sql:
            part(sql, broker)
    checks.finish()


if __name__ == "__main__":
    main()
