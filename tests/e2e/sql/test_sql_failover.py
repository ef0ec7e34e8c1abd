#!/usr/bin/env python3
"""SQL servers are added, killed and stopped while counts and a windowed join run; the results must equal a batch computation.

usage: sql_failover.py [--long] [PART...]
  --long   the parts below that CI does not run; "kafka" needs build/zoo/venv/bin/python
  CI       scaling: both guarantees, standbys, a killed server, a stopped one, a killed broker; alone: one server's life cycle;
           broken_topics: topics refuse records, are deleted, or are created again; lost_offsets: a group is deleted;
           replay: a server is killed between its results and their commit
  long     kills: 200 times kill -9 during 10 million orders; restart: a task with 1 million keys;
           awaited_table: servers are killed while a join waits for their part of a table; health: a broker hangs;
           stuck_sink: results cannot be written;
           limits: slow clients, idle queries, an outage; expiry: of offsets; kafka: CI's parts on Apache Kafka
"""

import array
import collections
import concurrent.futures
import contextlib
import itertools
import os
import random
import signal
import subprocess
import sys
import tempfile
import time

from cluster import Node
from harness import BINARY, OWN_ENVIRONMENT, Checks, eventually, free_ports
from sql_client import SqlError, SqlServer

checks = Checks()
PATIENCE = 90  # seconds
BROKER = ["group.min.session.timeout.ms=500", "transaction.state.log.num.partitions=2", "offsets.topic.num.partitions=2"]
QUICK = ["session.timeout.ms=1500", "heartbeat.interval.ms=100", "transaction.timeout.ms=2000", "commit.interval.ms=100"]
EXACTLY_ONCE = {"processing.guarantee": "exactly_once_v2"}


class Deployment:
    """SQL servers with one service id. A query is named by its sink."""

    def __init__(self, folder, brokers, name, replicas=1):
        self.folder, self.name, self.replicas = folder, name, replicas
        self.bootstrap = ",".join(f"127.0.0.1:{broker.port}" for broker in brokers)
        self.servers, self.queries = [], {}

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        for server in self.servers:
            server.__exit__()
            if failure or checks.failed:
                print(server.log()[-3000:])

    def add(self, *streams_settings, more=()):
        settings = [*more, f"ksql.service.id={self.name}", f"ksql.internal.topic.replicas={self.replicas}",
                    *(f"ksql.streams.{s}" for s in (f"replication.factor={self.replicas}", *streams_settings))]
        self.servers.append(SqlServer(self.folder, self.bootstrap, settings, f"{self.name}{len(self.servers)}"))
        return self.servers[-1].start()

    def source(self, kind, name, columns, partitions, more=""):
        self.servers[0].sql.run(f"CREATE {kind} {name} ({columns}) WITH (kafka_topic='{name}', value_format='DELIMITED', "
                                f"partitions={partitions}, replicas={self.replicas}{more});")

    def derive(self, kind, name, select, properties=None):
        answer = self.servers[0].sql.run(f"CREATE {kind} {name} WITH (kafka_topic='{name}') AS {select};", properties)
        self.queries[name] = answer[0]["commandStatus"]["queryId"]

    def cli(self, *words, given=""):
        return subprocess.run([BINARY, *words, "-b", self.bootstrap], input=given, stdout=subprocess.PIPE, text=True, check=True,
                              env=OWN_ENVIRONMENT, timeout=PATIENCE).stdout

    def write(self, topic, lines):
        self.cli("produce", topic, "--key-separator", ":", given="\n".join(lines) + "\n")

    def read(self, topic):
        """The committed records as "key:value"."""
        return self.cli("consume", topic, "--from", "beginning", "--exit-at-end", "--read-committed", "-f", r"%k:%s\n").split()

    def counts(self, topic):
        return {key: int(count) for key, count in dict(line.split(":") for line in self.read(topic)).items()}

    def explain(self, server, query):
        try:
            return server.sql.run(f"EXPLAIN {self.queries[query]};")[0]["queryDescription"]
        except SqlError:  # the server has not read the statement yet
            return {"state": None, "tasksMetadata": [], "queryErrors": []}

    def tasks(self, server, query, role="active"):
        return [task for task in self.explain(server, query)["tasksMetadata"] if task["role"] == role]

    def shares(self, servers, query, role="active"):
        return sorted(len(self.tasks(server, query, role)) for server in servers)


class Shop:
    """Orders, payments for some of them, three exactly-once queries, and what those must compute. Order n is at millisecond n."""

    def __init__(self, sql, keys, chunk, partitions):
        self.sql, self.keys, self.chunk = sql, keys, chunk
        self.random, self.start_ms = random.Random(1), int(time.time() - 4 * 3600) * 1000
        self.orders, self.payments = array.array("i"), collections.defaultdict(list)
        sql.source("STREAM", "orders", "k STRING KEY, n INT, region STRING, ts BIGINT", partitions, ", timestamp='ts'")
        sql.source("STREAM", "payments", "k STRING KEY, n INT, ts BIGINT", partitions, ", timestamp='ts'")
        sql.derive("TABLE", "by_key", "SELECT k, COUNT(*) AS c FROM orders GROUP BY k", EXACTLY_ONCE)
        sql.derive("TABLE", "by_region", "SELECT region, COUNT(*) AS c FROM orders GROUP BY region", EXACTLY_ONCE)
        # With this grace period, a backlog loses pairs unless the inputs are merged by timestamp.
        sql.derive("STREAM", "paid", f"SELECT o.k, o.n AS a, p.n AS b FROM orders o JOIN payments p WITHIN {chunk} MILLISECONDS "
                   f"GRACE PERIOD {2 * chunk} MILLISECONDS ON o.k = p.k", EXACTLY_ONCE)

    def feed(self):
        numbers = range(len(self.orders), len(self.orders) + self.chunk)
        self.orders.extend(self.random.choices(range(self.keys), k=self.chunk))
        paid = [(self.orders[max(0, n - self.random.randrange(2 * self.chunk))], n) for n in numbers[::10]]
        for key, n in paid:
            self.payments[key].append(n)
        self.sql.write("orders", (f"k{self.orders[n]}:{n},r{n % 101},{self.start_ms + n}" for n in numbers))
        self.sql.write("payments", (f"k{key}:{n},{self.start_ms + n}" for key, n in paid))

    def by_key(self):
        return {f"k{key}": count for key, count in collections.Counter(self.orders).items()}

    def verify(self, when, server):
        def compare(what, read, expected):
            def differences():
                found = read()
                return [] if found == expected else sorted(found.items() ^ expected.items())[:6]
            checks.becomes(f"{when}: {what}, {len(expected)} rows", differences, [], PATIENCE)

        pairs = {f"k{key}:{n},{p}": 1 for n, key in enumerate(self.orders) for p in self.payments.get(key, ())
                 if abs(n - p) <= self.chunk}
        compare("the join", lambda: collections.Counter(self.sql.read("paid")), pairs)
        compare("the count by key", lambda: self.sql.counts("by_key"), self.by_key())
        compare("the repartitioned count", lambda: self.sql.counts("by_region"),
                {f"r{r}": len(range(r, len(self.orders), 101)) for r in range(101)})
        compare("a pull query", lambda: dict(server.sql.table("SELECT * FROM by_key;") or []), self.by_key())


def scaling(folder, brokers):
    def verify_at_least_once():
        checks.becomes("at-least-once has lost nothing",
                       lambda: collections.Counter(shop.by_key()) - collections.Counter(sql.counts("at_least")), {}, PATIENCE)

    with Deployment(folder, brokers, "scaling", len(brokers)) as sql:
        settings = [*QUICK, "num.standby.replicas=1"]
        a = sql.add(*settings)
        shop = Shop(sql, keys=500, chunk=1000, partitions=3)
        sql.derive("TABLE", "at_least", "SELECT k, COUNT(*) AS c FROM orders GROUP BY k")
        shop.feed()
        shop.verify("one server", a)

        b, c = sql.add(*settings), sql.add(*settings, "num.stream.threads=2")
        shop.feed()
        for query, share in ("by_key", 1), ("by_region", 2), ("paid", 1), ("at_least", 1):
            checks.becomes(f"tasks of {query} move to new servers", lambda: sql.shares([a, b, c], query), [share] * 3, PATIENCE)
        checks.becomes("each task has a standby that is up to date",
                       lambda: [task["lag"] for s in (a, b, c) for task in sql.tasks(s, "by_key", "standby")], [0] * 3, PATIENCE)
        shop.verify("three servers", c)
        verify_at_least_once()

        b.process.send_signal(signal.SIGSTOP)  # its waiting fetch still gets the next records
        shop.feed()
        a.kill()
        for _ in range(6):
            shop.feed()
        shop.verify("one killed, one stopped", c)
        b.process.send_signal(signal.SIGCONT)  # it continues with tasks that are no longer its own
        shop.feed()
        checks.becomes("the stopped server gets tasks again", lambda: sql.shares([b, c], "by_key"), [1, 2], PATIENCE)
        if len(brokers) > 1:
            shop.feed()
            random.choice(brokers).kill()
            shop.feed()
        shop.verify("at the end", b)
        verify_at_least_once()


def alone(folder, brokers):
    with Deployment(folder, brokers, "alone") as sql:
        server = sql.add("group.instance.id=one", "session.timeout.ms=600000", "commit.interval.ms=50",
                         "metadata.max.age.ms=200", "repartition.purge.interval.ms=100")

        def expect(what, probe, expected):
            checks.becomes(what, probe, expected, PATIENCE)

        def pages():
            return server.sql.table("SELECT * FROM pages;")

        def internal_topics():
            return sorted(word for word in sql.cli("topic", "list").split() if "alone" in word and word.endswith(("log", "tion")))

        sql.source("STREAM", "clicks", "who STRING KEY, page STRING", 1)
        sql.source("TABLE", "people", "who STRING PRIMARY KEY, city STRING", 1)
        sql.write("clicks", ["ann:home", "bob:home"])
        sql.derive("STREAM", "recent", "SELECT * FROM clicks", {"auto.offset.reset": "latest"})
        sql.derive("TABLE", "pages", "SELECT page, COUNT(*) AS c FROM clicks GROUP BY page", EXACTLY_ONCE)
        sql.write("clicks", ["ann:cart"])
        expect("a query starts at the end", lambda: sql.read("recent"), ["ann:cart"])
        expect("or at the beginning", lambda: sql.counts("pages"), {"home": 2, "cart": 1})
        topics = internal_topics()
        expect("the repartition topic is purged", lambda: [sql.read(t) for t in topics if t.endswith("repartition")], [[]])

        rows = server.sql.rows("SELECT page, COUNT(*) FROM clicks GROUP BY page EMIT CHANGES LIMIT 3;",
                               {"cache.max.bytes.buffering": "0"})
        checks.equal("a push query repartitions", rows, [["home", 1], ["home", 2], ["cart", 1]])
        checks.equal("without topics or a group", (internal_topics(), "transient" in sql.cli("group", "list")), (topics, False))
        expect("and leaves no files", lambda: [name for name in os.listdir(server.state) if "transient" in name], [])
        join = "SELECT city FROM clicks LEFT JOIN people ON clicks.who = people.who EMIT CHANGES LIMIT 1;"
        checks.equal("max.task.idle.ms ends", server.sql.rows(join, {"max.task.idle.ms": "50"}), [[None]])
        with server.sql.query(join, {"max.task.idle.ms": "600000"}) as (_, rows):
            server.sql.run("INSERT INTO people (rowtime, who, city) VALUES (1, 'ann', 'Oslo');")
            sql.write("people", ["bob:Rome"])
            checks.equal("until then a join waits for its other input", list(rows), [["Oslo"]])

        server.sql.run(f"PAUSE {sql.queries['pages']};")
        expect("a query pauses", lambda: sql.explain(server, "pages")["state"], "PAUSED")
        sql.write("clicks", ["bob:cart"])
        expect("its lag grows", lambda: [task["lag"] for task in sql.tasks(server, "pages")[:1]], [1])
        expect("its table can be read", pages, [["cart", 1], ["home", 2]])
        server.sql.run(f"RESUME {sql.queries['pages']};")
        expect("it resumes", lambda: sql.counts("pages"), {"cart": 2, "home": 2})

        checks.equal("the server stops", server.stop(60), 0)
        server.start()
        expect("a static member has its tasks back before its session timeout", pages, [["cart", 2], ["home", 2]])
        checks.equal("without a replay", sql.explain(server, "pages")["counters"]["restored"], 0)
        sql.write("clicks", ["eve:cart"])
        expect("it continues", lambda: sql.counts("pages"), {"cart": 3, "home": 2})
        server.kill()
        server.start()
        expect("also after a crash", pages, [["cart", 3], ["home", 2]])
        checks.equal("which replays only the tail", sql.explain(server, "pages")["counters"]["restored"], {0, 1})

        sql.cli("topic", "add-partitions", "clicks", "-p", "2")
        expect("a new partition gets a task", lambda: len(sql.tasks(server, "recent")), 2)
        expect("a query with state refuses it",
               lambda: any("create it again" in e["errorMessage"] for e in sql.explain(server, "pages")["queryErrors"]), True)

        sql.cli("topic", "delete", "recent")
        expect("a missing sink is an error", lambda: sql.explain(server, "recent")["state"], "ERROR")
        sql.write("clicks", ["eve:exit"])
        sql.cli("topic", "create", "recent")
        expect("from which the query recovers", lambda: "eve:exit" in sql.read("recent"), True)
        expect("and runs", lambda: sql.explain(server, "recent")["state"], "RUNNING")

        server.sql.run(f"TERMINATE {sql.queries['pages']};")
        expect("a terminated query leaves no topics, group or files", lambda: sql.queries["pages"] in
               sql.cli("topic", "list") + sql.cli("group", "list") + str(os.listdir(server.state)), False)


def broken_topics(folder, brokers):
    with Deployment(folder, brokers, "broken") as sql:
        server = sql.add("commit.interval.ms=50")

        def expect_error(what, query, text):
            checks.becomes(what, lambda: text in str(sql.explain(server, query)["queryErrors"]), True, PATIENCE)

        sql.source("STREAM", "votes", "k STRING KEY, n INT", 1)
        sql.cli("topic", "create", "totals", "--config", "max.message.bytes=1")
        sql.derive("TABLE", "totals", "SELECT k, COUNT(*) AS c FROM votes GROUP BY k")
        sql.write("votes", ["a:1"])
        expect_error("a sink refuses the results", "totals", "cannot be written")
        changelog, = (word for word in sql.cli("topic", "list").split() if word.endswith("changelog"))
        checks.equal("the state does not get ahead of them", sql.cli("consume", changelog, "--from", "beginning", "--exit-at-end", "-f", "%o"), "")
        sql.cli("topic", "delete", "totals")
        sql.cli("topic", "create", "totals")
        checks.becomes("so failed attempts do not count", lambda: sql.counts("totals"), {"a": 1}, PATIENCE)

        eventually(lambda: sql.explain(server, "totals")["counters"]["commits"], PATIENCE)
        sql.cli("topic", "delete", changelog)
        sql.write("votes", ["b:1"])
        expect_error("a query does not continue without its changelog", "totals", "and with it the state")
        server.sql.run(f"TERMINATE {sql.queries['totals']};")

        def replace_input(lines):
            sql.cli("topic", "delete", "votes")
            sql.cli("topic", "create", "votes", "-p", "1")
            sql.write("votes", lines)

        sql.derive("STREAM", "copy", "SELECT * FROM votes", {"auto.offset.reset": "latest"})
        lines = [f"c:{n}" for n in range(8)]
        eventually(lambda: sql.explain(server, "copy")["counters"]["commits"], PATIENCE)
        server.process.send_signal(signal.SIGSTOP)
        replace_input(lines[:4])
        server.process.send_signal(signal.SIGCONT)
        checks.becomes("an input that was created again is read from its beginning", lambda: sql.read("copy"), lines[:4], PATIENCE)
        server.stop(60)
        replace_input(lines[4:])
        server.start()
        checks.becomes("also by a server that was down", lambda: sql.read("copy"), lines, PATIENCE)


def lost_offsets(folder, brokers):
    with Deployment(folder, brokers, "lost") as sql:
        server = sql.add("commit.interval.ms=50")
        sql.source("STREAM", "votes", "k STRING KEY, party STRING", 2)
        sql.derive("TABLE", "voters", "SELECT k, COUNT(*) AS c FROM votes GROUP BY k")
        sql.derive("TABLE", "parties", "SELECT party, COUNT(*) AS c FROM votes GROUP BY party", EXACTLY_ONCE)

        def vote(what, count):
            sql.write("votes", ["a:a"])
            checks.becomes(what, lambda: [sql.counts(query) for query in sql.queries], [{"a": count}] * 2, PATIENCE)

        vote("two queries count", 1)
        groups = {query: sql.explain(server, query)["consumerGroupId"] for query in sql.queries}
        server.stop(60)
        sql.cli("group", "delete", *groups.values())
        server.start()
        for query, group in groups.items():
            for topic in ["votes", *(t for t in sql.cli("topic", "list").split() if t.startswith(group) and t.endswith("repartition"))]:
                way_out = f"group reset-offsets {group} --topic {topic}"
                checks.becomes(f"{query} does not run without offsets",
                               lambda: way_out in str(sql.explain(server, query)["queryErrors"]), True, PATIENCE)
                sql.cli(*way_out.split(), "--to-latest", "--execute")
        vote("after a reset nothing is counted twice", 2)


def replay(folder, brokers):
    with Deployment(folder, brokers, "replay") as sql:
        server = sql.add("group.instance.id=one", "session.timeout.ms=600000", "commit.interval.ms=600000",
                         "transaction.timeout.ms=700000", "metadata.max.age.ms=600000", "cache.max.bytes.buffering=0")
        sql.source("STREAM", "votes", "k STRING KEY, ts BIGINT", 1, ", timestamp='ts'")
        sql.derive("TABLE", "totals", "SELECT k, COUNT(*) AS c FROM votes GROUP BY k", EXACTLY_ONCE)
        sql.derive("TABLE", "minutes", "SELECT k, COUNT(*) AS c FROM votes WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 0 SECONDS) GROUP BY k")
        start_ms = (int(time.time()) // 60 - 10) * 60_000

        def written(topic, what="%s"):
            """Also the records of open and aborted transactions."""
            return sql.cli("consume", topic, "--from", "beginning", "--exit-at-end", "-f", what + r"\n").split()

        def vote(*seconds):
            sql.write("votes", [f"a:{start_ms + 1000 * s}" for s in seconds])

        vote(0)  # a task commits its start offsets, and then its first records
        checks.becomes("the first results do not wait for the commit interval",
                       lambda: [sql.explain(server, query)["counters"]["commits"] for query in sql.queries], [2, 2], PATIENCE)
        changelogs = [topic for topic in sql.cli("topic", "list").split() if topic.endswith("changelog")]
        vote(1, 2, 60)
        checks.becomes("the next ones are written", lambda: [len(written(topic, "%o")) for topic in changelogs], [4, 4], PATIENCE)
        checks.equal("but not committed", (written("totals"), sql.counts("totals")), (list("1234"), {"a": 1}))
        server.kill()
        server.start()
        checks.becomes("exactly-once counts them once", lambda: sql.read("totals"), ["a:1", "a:2", "a:3", "a:4"], PATIENCE)
        checks.becomes("at-least-once counts them again, and keeps the result of a window that has expired",
                       lambda: written("minutes"), ["1", "2", "3", "1", "2"], PATIENCE)


def stuck_sink(folder, brokers):
    with Deployment(folder, brokers, "stuck", 3) as sql:
        server = sql.add("commit.interval.ms=600000", "cache.max.bytes.buffering=0", "num.stream.threads=6", "session.timeout.ms=600000")
        sql.source("STREAM", "notes", "k STRING KEY, text STRING", 1)
        sql.derive("TABLE", "last", "SELECT k, RPAD(LATEST_BY_OFFSET(text), 10000, 'x') AS text FROM notes GROUP BY k")
        sql.write("notes", ["a:a"])
        checks.becomes("a query runs", lambda: sql.explain(server, "last")["counters"]["commits"], 2, PATIENCE)
        sql.cli("config", "set", "--topic", "last", "min.insync.replicas=3")
        brokers[1].stop()
        sql.write("notes", ["a:a"] * 1000)
        checks.becomes("while its sink takes no records, a pull query fails and does not hang",
                       lambda: server.sql.table("SELECT k FROM last;"), None, PATIENCE)
        brokers[0].process.send_signal(signal.SIGSTOP)
        checks.equal("many threads stop as fast as one", server.stop(15), 0)


def awaited_table(folder, brokers):
    """Keys that are JSON arrays send a table through a repartition topic. The stream's backlog exceeds the fetch buffers."""
    with Deployment(folder, brokers, "awaited") as sql:
        a = sql.add(*QUICK)
        keys = [f"[{n}]" for n in range(600)]
        sql.source("TABLE", "ages", "k ARRAY<INT> PRIMARY KEY, age INT", 6, ", key_format='JSON'")
        sql.source("STREAM", "calls", "k ARRAY<INT> KEY, text STRING", 6, ", key_format='JSON'")
        sql.derive("STREAM", "joined", "SELECT calls.k, age, LEN(text) FROM calls LEFT JOIN ages ON calls.k = ages.k", EXACTLY_ONCE)
        a.sql.run("PAUSE ALL;")
        a.stop(60)
        sql.write("ages", (f"{key}:7" for key in keys))
        sql.write("calls", (f"{key}:{'x' * 10000}" for key in keys))
        a.start()
        b, c = sql.add(*QUICK), sql.add(*QUICK)
        checks.becomes("three servers share the tasks", lambda: sql.shares([a, b, c], "joined"), [6] * 3, PATIENCE)
        c.kill()
        a.sql.run("RESUME ALL;")
        eventually(lambda: sql.explain(b, "joined")["counters"]["consumed"], PATIENCE)
        b.kill()
        b.start()
        checks.becomes("the join waits for the rows of killed servers, and then continues",
                       lambda: collections.Counter(line.split(":")[1] for line in sql.read("joined")), {"7,10000": len(keys)}, PATIENCE)


def health(folder, brokers):
    server = SqlServer(folder, f"127.0.0.1:{brokers[0].port}", ["ksql.max.push.queries=1", "ksql.max.concurrent.requests=4"])
    with server.start(), concurrent.futures.ThreadPoolExecutor(20) as pool:
        brokers[0].process.send_signal(signal.SIGSTOP)
        os.waitpid(brokers[0].process.pid, os.WUNTRACED)
        began = time.monotonic()
        checks.equal("while the broker hangs, health checks do not use up the requests",
                     list(pool.map(lambda _: server.sql.get("/healthcheck")[0], range(20))), [503] * 20)
        took = time.monotonic() - began
        checks.that(f"and are answered after {took:.1f} s", took < 5)
        brokers[0].process.send_signal(signal.SIGCONT)
        checks.becomes("the server recovers", lambda: server.sql.get("/healthcheck")[0], 200, PATIENCE)


def expiry(folder, _):
    retention = ["offsets.retention.minutes=1", "offsets.retention.check.interval.ms=500"]
    with millrace_brokers(folder, 1, retention) as brokers, Deployment(folder, brokers, "expiry") as sql:
        server = sql.add(*QUICK)
        sql.source("STREAM", "votes", "k STRING KEY, n INT", 1)
        sql.write("votes", ["a:1"])
        for query in "idle", "paused":
            sql.derive("TABLE", query, "SELECT k, COUNT(*) AS c FROM votes GROUP BY k", EXACTLY_ONCE)
            checks.becomes("a query counts", lambda: sql.counts(query), {"a": 1}, PATIENCE)
        server.sql.run("PAUSE " + sql.queries["paused"] + ";")
        sql.cli("consume", "votes", "--group", "witness", "--from", "beginning", "--exit-at-end")
        checks.becomes("younger offsets expire", lambda: "witness" in sql.cli("group", "list"), False, PATIENCE)
        server.stop(60)
        server.start().sql.run("RESUME ALL; INSERT INTO votes VALUES ('a', 1);")
        checks.becomes("idle and paused queries keep theirs", lambda: [sql.counts(q) for q in sql.queries], [{"a": 2}] * 2, PATIENCE)


def kills(folder, brokers):
    with Deployment(folder, brokers, "kills") as sql:
        servers = [sql.add(f"group.instance.id=s{n}") for n in range(3)]
        shop = Shop(sql, keys=1_000_000, chunk=50_000, partitions=6)
        checks.becomes("three servers share the tasks", lambda: sql.shares(servers, "paid"), [2] * 3, PATIENCE)
        for kill in range(1, 201):
            shop.feed()
            victim = random.choice(servers)
            time.sleep(random.uniform(0, 0.15))  # anywhere in a transaction
            victim.kill()
            victim.start()
            if kill % 4 != 1:  # else the next kill may meet the restoration
                eventually(lambda: all(sql.tasks(victim, query) for query in sql.queries), PATIENCE, 0.05)
            if kill % 20 == 0:
                lag = sum(task["lag"] for s in servers for query in sql.queries for task in sql.tasks(s, query))
                print(f"# {kill} kills, {len(shop.orders)} orders, lag {lag}, {time.monotonic() - checks.began:.0f} s", flush=True)
        shop.verify("after 200 kills", servers[0])


def restart(folder, brokers):
    keys, step = 1_000_000, 240_000
    with Deployment(folder, brokers, "restart") as sql:
        server = sql.add("group.instance.id=one")
        sql.source("STREAM", "visits", "k STRING KEY, n INT", 1)
        sql.derive("TABLE", "visitors", "SELECT k, COUNT(*) AS c FROM visits GROUP BY k", EXACTLY_ONCE)

        def await_count(count):
            probe = f"SELECT c FROM visitors WHERE k = 'k{keys - 1}';"
            checks.becomes(f"the last key has the count {count}", lambda: server.sql.table(probe), [[count]], PATIENCE)

        sql.write("visits", (f"k{key}:1" for key in range(keys)))
        for count in range(2, 7):
            sql.write("visits", (f"k{key}:1" for key in range(keys - step, keys)))
            await_count(count)
            server.kill()
            began = time.monotonic()
            server.start()
            await_count(count)
            took, restored = time.monotonic() - began, sql.explain(server, "visitors")["counters"]["restored"]
            checks.that(f"served {took:.2f} s after the restart, {restored} changelog records replayed", took < 3)


def limits(folder, brokers):
    records = 3_000_000
    with Deployment(folder, brokers, "limits") as sql:
        server = sql.add()
        sql.source("STREAM", "wide", "k STRING KEY, g INT, text STRING", 50)
        sql.write("wide", (f"k{n}:{n % 7},{n:080}" for n in range(records)))
        for what, select in ("plain", "* FROM wide"), ("repartitioned", "g, MAX(text) FROM wide GROUP BY g"):
            with server.sql.query(f"SELECT {select} EMIT CHANGES;", {"cache.max.bytes.buffering": "0"}) as (_, rows):
                time.sleep(4)
                memory = server.memory_mb("VmHWM")
                checks.that(f"a {what} push query whose client does not read: {memory:.0f} MB", memory < 100)
                checks.equal("it continues", len(list(itertools.islice(rows, 300_000))), 300_000)

        sql.source("STREAM", "quiet", "k STRING KEY, n INT", 2)
        for n in range(20):
            sql.derive("TABLE", f"q{n}", "SELECT k, COUNT(*) AS c FROM quiet GROUP BY k", EXACTLY_ONCE if n % 2 else None)

        def await_count(what, count):
            sql.write("quiet", ["a:1"])
            checks.becomes(what, lambda: [sql.counts(query) for query in sql.queries], [{"a": count}] * 20, PATIENCE)

        await_count("20 queries run", 1)
        before = server.cpu_seconds()
        time.sleep(10)
        percent = (server.cpu_seconds() - before) * 10
        checks.that(f"idle, they use {percent:.1f} % of a core; {server.memory_mb():.0f} MB", percent < 2)
        brokers[0].kill()
        time.sleep(15)
        brokers[0].start()
        await_count("they continue after an outage that is longer than their sessions", 2)
        brokers[0].process.send_signal(signal.SIGSTOP)
        checks.equal("the server stops although the broker hangs", server.stop(20), 0)


@contextlib.contextmanager
def millrace_brokers(folder, count, settings=()):
    voters = dict(enumerate(free_ports(count), 1))
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(Node(folder, n, voters, [*BROKER, *settings]).spawn()) for n in voters]
        for node in nodes:
            eventually(lambda: node.tries(lambda: len(node.metadata()["brokers"])) == count, PATIENCE)
        yield nodes


def kafka(folder, _):
    from kafka_exchange import Kafka
    with Kafka(folder) as broker:
        settings = [*BROKER, "transaction.abort.timed.out.transaction.cleanup.interval.ms=500"]
        broker.properties.write_text(broker.properties.read_text() + "\n".join(settings))
        broker.format()
        broker.spawn().wait()
        scaling(folder, [broker])
        alone(folder, [broker])


def main():
    brokers_of = {scaling: 3, alone: 1, broken_topics: 1, lost_offsets: 1, replay: 1, stuck_sink: 3, awaited_table: 1,
                  health: 1, expiry: 0, kills: 1, restart: 1, limits: 1, kafka: 0}
    named = [part for part in brokers_of if part.__name__ in sys.argv]
    short = [alone, broken_topics, lost_offsets, replay, scaling]
    for part in named or ([restart, limits, awaited_table, stuck_sink, health, expiry, kills, kafka] if "--long" in sys.argv else short):
        with checks.group(part.__name__), tempfile.TemporaryDirectory() as folder, millrace_brokers(folder, brokers_of[part]) as nodes:
            part(folder, nodes)
    checks.finish()


if __name__ == "__main__":
    main()
