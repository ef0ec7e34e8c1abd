"""SQL servers are added, killed and stopped while counts and a windowed join run; the results must equal a batch computation."""

import array
import collections
import concurrent.futures
import itertools
import os
import random
import signal
import time

import pytest

from lib.harness import assert_becomes, eventually, pause
from lib.peers.apache_kafka import Kafka
from lib.pipelines.connect import produce
from lib.platform.sql_client import SqlServer
from lib.platform.sql_deployment import BROKER, EXACTLY_ONCE, PATIENCE, QUICK, Deployment, millrace_brokers


@pytest.fixture
def brokers(request, folder):
    """One broker, or as many as the parameter says."""
    with millrace_brokers(folder, getattr(request, "param", 1)) as nodes:
        yield nodes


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
        sql.derive(
            "STREAM",
            "paid",
            f"SELECT o.k, o.n AS a, p.n AS b FROM orders o JOIN payments p WITHIN {chunk} MILLISECONDS "
            f"GRACE PERIOD {2 * chunk} MILLISECONDS ON o.k = p.k",
            EXACTLY_ONCE,
        )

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

            assert_becomes(differences, [], f"{when}: {what}, {len(expected)} rows", seconds=PATIENCE)

        pairs = {
            f"k{key}:{n},{p}": 1
            for n, key in enumerate(self.orders)
            for p in self.payments.get(key, ())
            if abs(n - p) <= self.chunk
        }
        compare("the join", lambda: collections.Counter(self.sql.read("paid")), pairs)
        compare("the count by key", lambda: self.sql.counts("by_key"), self.by_key())
        compare(
            "the repartitioned count",
            lambda: self.sql.counts("by_region"),
            {f"r{r}": len(range(r, len(self.orders), 101)) for r in range(101)},
        )
        compare("a pull query", lambda: dict(server.sql.table("SELECT * FROM by_key;") or []), self.by_key())


@pytest.mark.parametrize("brokers", [3], indirect=True)
def test_scaling(folder, brokers):
    def verify_at_least_once():
        assert_becomes(
            lambda: collections.Counter(shop.by_key()) - collections.Counter(sql.counts("at_least")),
            {},
            "at-least-once has lost nothing",
            seconds=PATIENCE,
        )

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
            assert_becomes(
                lambda: sql.shares([a, b, c], query), [share] * 3, f"tasks of {query} move to new servers", seconds=PATIENCE
            )
        assert_becomes(
            lambda: [task["lag"] for s in (a, b, c) for task in sql.tasks(s, "by_key", "standby")],
            [0] * 3,
            "each task has a standby that is up to date",
            seconds=PATIENCE,
        )
        shop.verify("three servers", c)
        verify_at_least_once()

        pause(b.process)  # its waiting fetch still gets the next records
        shop.feed()
        a.kill()
        for _ in range(6):
            shop.feed()
        shop.verify("one killed, one stopped", c)
        b.process.send_signal(signal.SIGCONT)  # it continues with tasks that are no longer its own
        shop.feed()
        assert_becomes(lambda: sql.shares([b, c], "by_key"), [1, 2], "the stopped server gets tasks again", seconds=PATIENCE)
        if len(brokers) > 1:
            shop.feed()
            random.choice(brokers).kill()
            shop.feed()
        shop.verify("at the end", b)
        verify_at_least_once()


def test_the_life_of_one_server(folder, brokers):
    with Deployment(folder, brokers, "alone") as sql:
        server = sql.add(
            "group.instance.id=one",
            "session.timeout.ms=600000",
            "commit.interval.ms=50",
            "metadata.max.age.ms=200",
            "repartition.purge.interval.ms=100",
        )

        def expect(what, probe, expected):
            assert_becomes(probe, expected, what, seconds=PATIENCE)

        def pages():
            return server.sql.table("SELECT * FROM pages;")

        def internal_topics():
            return sorted(
                word
                for word in sql.cli("topic", "list", "--internal").split()
                if "alone" in word and word.endswith(("log", "tion"))
            )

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

        rows = server.sql.rows(
            "SELECT page, COUNT(*) FROM clicks GROUP BY page EMIT CHANGES LIMIT 3;", {"cache.max.bytes.buffering": "0"}
        )
        assert rows == [["home", 1], ["home", 2], ["cart", 1]], "a push query repartitions"
        assert (internal_topics(), "transient" in sql.cli("group", "list")) == (topics, False), "without topics or a group"
        expect("and leaves no files", lambda: [name for name in os.listdir(server.state) if "transient" in name], [])
        join = "SELECT city FROM clicks LEFT JOIN people ON clicks.who = people.who EMIT CHANGES LIMIT 1;"
        assert server.sql.rows(join, {"max.task.idle.ms": "50"}) == [[None]], "max.task.idle.ms ends"
        with server.sql.query(join, {"max.task.idle.ms": "600000"}) as (_, rows):
            server.sql.run("INSERT INTO people (rowtime, who, city) VALUES (1, 'ann', 'Oslo');")
            sql.write("people", ["bob:Rome"])
            assert list(rows) == [["Oslo"]], "until then a join waits for its other input"

        server.sql.run(f"PAUSE {sql.queries['pages']};")
        expect("a query pauses", lambda: sql.explain(server, "pages")["state"], "PAUSED")
        sql.write("clicks", ["bob:cart"])
        expect("its lag grows", lambda: [task["lag"] for task in sql.tasks(server, "pages")[:1]], [1])
        expect("its table can be read", pages, [["cart", 1], ["home", 2]])
        server.sql.run(f"RESUME {sql.queries['pages']};")
        expect("it resumes", lambda: sql.counts("pages"), {"cart": 2, "home": 2})

        assert server.stop(60) == 0, "the server stops"
        server.start()
        expect("a static member has its tasks back before its session timeout", pages, [["cart", 2], ["home", 2]])
        assert sql.explain(server, "pages")["counters"]["restored"] == 0, "without a replay"
        sql.write("clicks", ["eve:cart"])
        expect("it continues", lambda: sql.counts("pages"), {"cart": 3, "home": 2})
        server.kill()
        server.start()
        expect("also after a crash", pages, [["cart", 3], ["home", 2]])
        assert sql.explain(server, "pages")["counters"]["restored"] in {0, 1}, "which replays only the tail"

        sql.cli("topic", "add-partitions", "clicks", "-p", "2")
        expect("a new partition gets a task", lambda: len(sql.tasks(server, "recent")), 2)
        produce(sql.bootstrap, "clicks", [{"key": "eve", "value": "home", "partition": 1}])
        expect("also in a query with state", pages, [["cart", 3], ["home", 3]])

        sql.cli("topic", "delete", "--yes", "recent")
        expect("a missing sink is an error", lambda: sql.explain(server, "recent")["state"], "ERROR")
        sql.write("clicks", ["eve:exit"])
        sql.cli("topic", "create", "recent")
        expect("from which the query recovers", lambda: "eve:exit" in sql.read("recent"), True)
        expect("and runs", lambda: sql.explain(server, "recent")["state"], "RUNNING")

        server.sql.run(f"TERMINATE {sql.queries['pages']};")
        expect(
            "a terminated query leaves no topics, group or files",
            lambda: (
                sql.queries["pages"]
                in sql.cli("topic", "list", "--internal") + sql.cli("group", "list") + str(os.listdir(server.state))
            ),
            False,
        )


def test_broken_topics(folder, brokers):
    with Deployment(folder, brokers, "broken") as sql:
        server = sql.add("commit.interval.ms=50")

        def expect_error(what, query, text):
            assert_becomes(lambda: text in str(sql.explain(server, query)["queryErrors"]), True, what, seconds=PATIENCE)

        sql.source("STREAM", "votes", "k STRING KEY, n INT", 1)
        sql.cli("topic", "create", "totals", "--config", "max.message.bytes=1")
        sql.derive("TABLE", "totals", "SELECT k, COUNT(*) AS c FROM votes GROUP BY k")
        sql.write("votes", ["a:1"])
        expect_error("a sink refuses the results", "totals", "cannot be written")
        (changelog,) = (word for word in sql.cli("topic", "list", "--internal").split() if word.endswith("changelog"))
        assert sql.cli("consume", changelog, "--from", "beginning", "--exit-at-end", "-f", "%o") == "", (
            "the state does not get ahead of them"
        )
        sql.cli("topic", "delete", "--yes", "totals")
        sql.cli("topic", "create", "totals")
        assert_becomes(lambda: sql.counts("totals"), {"a": 1}, "so failed attempts do not count", seconds=PATIENCE)

        eventually(lambda: sql.explain(server, "totals")["counters"]["commits"], PATIENCE)
        sql.cli("topic", "delete", "--yes", "--destroy-service-state", changelog)
        sql.write("votes", ["b:1"])
        expect_error("a query does not continue without its changelog", "totals", "so the state is lost")
        server.sql.run(f"TERMINATE {sql.queries['totals']};")

        def replace_input(lines):
            sql.cli("topic", "delete", "--yes", "votes")
            sql.cli("topic", "create", "votes", "-p", "1")
            sql.write("votes", lines)

        sql.derive("STREAM", "copy", "SELECT * FROM votes", {"auto.offset.reset": "latest"})
        lines = [f"c:{n}" for n in range(8)]
        eventually(lambda: sql.explain(server, "copy")["counters"]["commits"], PATIENCE)
        pause(server.process)
        replace_input(lines[:4])
        server.process.send_signal(signal.SIGCONT)
        assert_becomes(
            lambda: sql.read("copy"), lines[:4], "an input that was created again is read from its beginning", seconds=PATIENCE
        )
        server.stop(60)
        replace_input(lines[4:])
        server.start()
        assert_becomes(lambda: sql.read("copy"), lines, "also by a server that was down", seconds=PATIENCE)


def test_lost_offsets(folder, brokers):
    with Deployment(folder, brokers, "lost") as sql:
        server = sql.add("commit.interval.ms=50")
        sql.source("STREAM", "votes", "k STRING KEY, party STRING", 2)
        sql.derive("TABLE", "voters", "SELECT k, COUNT(*) AS c FROM votes GROUP BY k")
        sql.derive("TABLE", "parties", "SELECT party, COUNT(*) AS c FROM votes GROUP BY party", EXACTLY_ONCE)

        def vote(what, count):
            sql.write("votes", ["a:a"])
            assert_becomes(lambda: [sql.counts(query) for query in sql.queries], [{"a": count}] * 2, what, seconds=PATIENCE)

        vote("two queries count", 1)
        groups = {query: sql.explain(server, query)["consumerGroupId"] for query in sql.queries}
        server.stop(60)
        sql.cli("group", "delete", "--yes", *groups.values())
        server.start()
        for query, group in groups.items():
            for topic in [
                "votes",
                *(t for t in sql.cli("topic", "list", "--internal").split() if t.startswith(group) and t.endswith("repartition")),
            ]:
                way_out = f"group reset-offsets {group} --topic {topic}"
                assert_becomes(
                    lambda: way_out in str(sql.explain(server, query)["queryErrors"]),
                    True,
                    f"{query} does not run without offsets",
                    seconds=PATIENCE,
                )
                sql.cli(*way_out.split(), "--to-latest", "--execute")
        vote("after a reset nothing is counted twice", 2)


def test_replay(folder, brokers):
    with Deployment(folder, brokers, "replay") as sql:
        server = sql.add(
            "group.instance.id=one",
            "session.timeout.ms=600000",
            "commit.interval.ms=600000",
            "transaction.timeout.ms=700000",
            "metadata.max.age.ms=600000",
            "cache.max.bytes.buffering=0",
        )
        sql.source("STREAM", "votes", "k STRING KEY, ts BIGINT", 1, ", timestamp='ts'")
        sql.derive("TABLE", "totals", "SELECT k, COUNT(*) AS c FROM votes GROUP BY k", EXACTLY_ONCE)
        sql.derive(
            "TABLE",
            "minutes",
            "SELECT k, COUNT(*) AS c FROM votes WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 0 SECONDS) GROUP BY k",
            {"processing.guarantee": "at_least_once"},
        )
        start_ms = (int(time.time()) // 60 - 10) * 60_000

        def written(topic, what="%s"):
            """Also the records of open and aborted transactions."""
            return sql.cli(
                "consume", topic, "--from", "beginning", "--exit-at-end", "--read-uncommitted", "-f", what + r"\n"
            ).split()

        def vote(*seconds):
            sql.write("votes", [f"a:{start_ms + 1000 * s}" for s in seconds])

        vote(0)  # a task commits its start offsets, and then its first records
        assert_becomes(
            lambda: [sql.explain(server, query)["counters"]["commits"] for query in sql.queries],
            [2, 2],
            "the first results do not wait for the commit interval",
            seconds=PATIENCE,
        )
        changelogs = [topic for topic in sql.cli("topic", "list", "--internal").split() if topic.endswith("changelog")]
        vote(1, 2, 60)
        assert_becomes(
            lambda: [len(written(topic, "%o")) for topic in changelogs], [4, 4], "the next ones are written", seconds=PATIENCE
        )
        assert (written("totals"), sql.counts("totals")) == (list("1234"), {"a": 1}), "but not committed"
        server.kill()
        server.start()
        assert_becomes(
            lambda: sql.read("totals"), ["a:1", "a:2", "a:3", "a:4"], "exactly-once counts them once", seconds=PATIENCE
        )
        assert_becomes(
            lambda: written("minutes"),
            ["1", "2", "3", "1", "2"],
            "at-least-once counts them again, and keeps the result of a window that has expired",
            seconds=PATIENCE,
        )


@pytest.mark.long_platform
@pytest.mark.parametrize("brokers", [3], indirect=True)
def test_stuck_sink(folder, brokers):
    with Deployment(folder, brokers, "stuck", 3) as sql:
        server = sql.add(
            "commit.interval.ms=600000", "cache.max.bytes.buffering=0", "num.stream.threads=6", "session.timeout.ms=600000"
        )
        sql.source("STREAM", "notes", "k STRING KEY, text STRING", 1)
        sql.derive("TABLE", "last", "SELECT k, RPAD(LATEST_BY_OFFSET(text), 10000, 'x') AS text FROM notes GROUP BY k")
        sql.write("notes", ["a:a"])
        assert_becomes(lambda: sql.explain(server, "last")["counters"]["commits"], 2, "a query runs", seconds=PATIENCE)
        sql.cli("config", "set", "--topic", "last", "min.insync.replicas=3")
        brokers[1].stop()
        sql.write("notes", ["a:a"] * 1000)
        assert_becomes(
            lambda: server.sql.table("SELECT k FROM last;"),
            None,
            "while its sink takes no records, a pull query fails and does not hang",
            seconds=PATIENCE,
        )
        pause(brokers[0].process)
        assert server.stop(15) == 0, "many threads stop as fast as one"


@pytest.mark.long_platform
def test_awaited_table(folder, brokers):
    """Keys that are JSON arrays send a table through a repartition topic. The stream's backlog exceeds the fetch buffers."""
    with Deployment(folder, brokers, "awaited") as sql:
        a = sql.add(*QUICK)
        keys = [f"[{n}]" for n in range(600)]
        sql.source("TABLE", "ages", "k ARRAY<INT> PRIMARY KEY, age INT", 6, ", key_format='JSON'")
        sql.source("STREAM", "calls", "k ARRAY<INT> KEY, text STRING", 6, ", key_format='JSON'")
        sql.derive(
            "STREAM", "joined", "SELECT calls.k, age, LEN(text) FROM calls LEFT JOIN ages ON calls.k = ages.k", EXACTLY_ONCE
        )
        a.sql.run("PAUSE ALL;")
        a.stop(60)
        sql.write("ages", (f"{key}:7" for key in keys))
        sql.write("calls", (f"{key}:{'x' * 10000}" for key in keys))
        a.start()
        b, c = sql.add(*QUICK), sql.add(*QUICK)
        assert_becomes(lambda: sql.shares([a, b, c], "joined"), [4] * 3, "three servers share the tasks", seconds=PATIENCE)
        c.kill()
        a.sql.run("RESUME ALL;")
        eventually(lambda: sql.explain(b, "joined")["counters"]["consumed"], PATIENCE)
        b.kill()
        b.start()
        assert_becomes(
            lambda: collections.Counter(line.split(":")[1] for line in sql.read("joined")),
            {"7,10000": len(keys)},
            "the join waits for the rows of killed servers, and then continues",
            seconds=PATIENCE,
        )


@pytest.mark.speed
@pytest.mark.alone
@pytest.mark.timeout(1200)
def test_health(folder, brokers):
    server = SqlServer(folder, f"127.0.0.1:{brokers[0].port}", ["ksql.max.push.queries=1", "ksql.max.concurrent.requests=4"])
    with server.start(), concurrent.futures.ThreadPoolExecutor(20) as pool:
        pause(brokers[0].process)
        os.waitpid(brokers[0].process.pid, os.WUNTRACED)
        began = time.monotonic()
        assert list(pool.map(lambda _: server.sql.get("/healthcheck")[0], range(20))) == [503] * 20, (
            "while the broker hangs, health checks do not use up the requests"
        )
        took = time.monotonic() - began
        assert took < 5, f"and are answered after {took:.1f} s"
        brokers[0].process.send_signal(signal.SIGCONT)
        assert_becomes(lambda: server.sql.get("/healthcheck")[0], 200, "the server recovers", seconds=PATIENCE)


@pytest.mark.long_platform
def test_expiry_of_offsets(folder):
    retention = ["offsets.retention.minutes=1", "offsets.retention.check.interval.ms=500"]
    with millrace_brokers(folder, 1, retention) as brokers, Deployment(folder, brokers, "expiry") as sql:
        server = sql.add(*QUICK)
        sql.source("STREAM", "votes", "k STRING KEY, n INT", 1)
        sql.write("votes", ["a:1"])
        for query in "idle", "paused":
            sql.derive("TABLE", query, "SELECT k, COUNT(*) AS c FROM votes GROUP BY k", EXACTLY_ONCE)
            assert_becomes(lambda: sql.counts(query), {"a": 1}, "a query counts", seconds=PATIENCE)
        server.sql.run("PAUSE " + sql.queries["paused"] + ";")
        sql.cli("consume", "votes", "--group", "witness", "--from", "beginning", "--exit-at-end")
        assert_becomes(lambda: "witness" in sql.cli("group", "list"), False, "younger offsets expire", seconds=PATIENCE)
        server.stop(60)
        server.start().sql.run("RESUME ALL; INSERT INTO votes VALUES ('a', 1);")
        assert_becomes(
            lambda: [sql.counts(q) for q in sql.queries], [{"a": 2}] * 2, "idle and paused queries keep theirs", seconds=PATIENCE
        )


@pytest.mark.soak
@pytest.mark.timeout(7200)
def test_two_hundred_kills(folder, brokers):
    with Deployment(folder, brokers, "kills") as sql:
        servers = [sql.add(f"group.instance.id=s{n}") for n in range(3)]
        shop = Shop(sql, keys=1_000_000, chunk=50_000, partitions=6)
        assert_becomes(lambda: sql.shares(servers, "paid"), [2] * 3, "three servers share the tasks", seconds=PATIENCE)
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
                print(f"# {kill} kills, {len(shop.orders)} orders, lag {lag}", flush=True)
        shop.verify("after 200 kills", servers[0])


@pytest.mark.speed
@pytest.mark.alone
@pytest.mark.timeout(1200)
def test_restart(folder, brokers):
    keys, step = 1_000_000, 240_000
    with Deployment(folder, brokers, "restart") as sql:
        server = sql.add("group.instance.id=one")
        sql.source("STREAM", "visits", "k STRING KEY, n INT", 1)
        sql.derive("TABLE", "visitors", "SELECT k, COUNT(*) AS c FROM visits GROUP BY k", EXACTLY_ONCE)

        def await_count(count):
            probe = f"SELECT c FROM visitors WHERE k = 'k{keys - 1}';"
            assert_becomes(lambda: server.sql.table(probe), [[count]], f"the last key has the count {count}", seconds=PATIENCE)

        sql.write("visits", (f"k{key}:1" for key in range(keys)))
        for count in range(2, 7):
            sql.write("visits", (f"k{key}:1" for key in range(keys - step, keys)))
            await_count(count)
            server.kill()
            began = time.monotonic()
            server.start()
            await_count(count)
            took, restored = time.monotonic() - began, sql.explain(server, "visitors")["counters"]["restored"]
            assert took < 3, f"served {took:.2f} s after the restart, {restored} changelog records replayed"


@pytest.mark.long_platform
def test_a_grown_cache_returns_its_memory(folder, brokers):
    keys = 50_000
    with Deployment(folder, brokers, "growth") as sql:
        server = sql.add(f"ksql.state.cache.shared.bytes={256 << 20}")
        sql.source("STREAM", "pages", "k STRING KEY, text STRING", 1)
        sql.derive("TABLE", "sizes", "SELECT k, COUNT(*) AS c, LEN(MAX(text)) AS n FROM pages GROUP BY k")
        memory = []
        for count, text in (1, "x" * 2500), (2, "a"):
            sql.write("pages", (f"k{key}:{text}" for key in range(keys)))
            probe = f"SELECT c FROM sizes WHERE k = 'k{keys - 1}';"
            assert_becomes(lambda: server.sql.table(probe), [[count]], "all records are counted", seconds=PATIENCE)
            memory.append(server.memory_mb())
        assert memory[1] > memory[0] + 50, "the cache grows when its keys return"
        assert server.metric("millrace_sql_shared_cache_bytes") > 50 << 20
        server.sql.run("TERMINATE ALL;")
        eventually(lambda: server.memory_mb() < memory[0] + 25 and server.metric("millrace_sql_shared_cache_bytes") == 0)


@pytest.mark.speed
@pytest.mark.alone
@pytest.mark.timeout(1200)
def test_limits(folder, brokers):
    records = 3_000_000
    with Deployment(folder, brokers, "limits") as sql:
        server = sql.add()
        sql.source("STREAM", "wide", "k STRING KEY, g INT, text STRING", 50)
        sql.write("wide", (f"k{n}:{n % 7},{n:080}" for n in range(records)))
        for what, select in ("plain", "* FROM wide"), ("repartitioned", "g, MAX(text) FROM wide GROUP BY g"):
            with server.sql.query(f"SELECT {select} EMIT CHANGES;", {"cache.max.bytes.buffering": "0"}) as (_, rows):
                time.sleep(4)
                memory = server.memory_mb("VmHWM")
                assert memory < 100, f"a {what} push query whose client does not read: {memory:.0f} MB"
                assert len(list(itertools.islice(rows, 300_000))) == 300_000, "it continues"

        sql.source("STREAM", "quiet", "k STRING KEY, n INT", 2)
        for n in range(20):
            sql.derive("TABLE", f"q{n}", "SELECT k, COUNT(*) AS c FROM quiet GROUP BY k", EXACTLY_ONCE if n % 2 else None)

        def await_count(what, count):
            sql.write("quiet", ["a:1"])
            assert_becomes(lambda: [sql.counts(query) for query in sql.queries], [{"a": count}] * 20, what, seconds=PATIENCE)

        await_count("20 queries run", 1)
        before = server.cpu_seconds()
        time.sleep(10)
        percent = (server.cpu_seconds() - before) * 10
        assert percent < 2, f"idle, they use {percent:.1f} % of a core; {server.memory_mb():.0f} MB"
        brokers[0].kill()
        time.sleep(15)
        brokers[0].start()
        await_count("they continue after an outage that is longer than their sessions", 2)
        pause(brokers[0].process)
        assert server.stop(20) == 0, "the server stops although the broker hangs"


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
def test_with_apache_kafka(folder):
    with Kafka(folder) as broker:
        settings = [*BROKER, "transaction.abort.timed.out.transaction.cleanup.interval.ms=500"]
        broker.properties.write_text(broker.properties.read_text() + "\n".join(settings))
        broker.format()
        broker.spawn().wait()
        test_scaling(folder, [broker])
        test_the_life_of_one_server(folder, [broker])
