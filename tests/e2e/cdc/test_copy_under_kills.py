"""Two databases are copied into each other's product by change data capture and the JDBC sink, while random transactions and DDL run
and workers, brokers and the databases are killed. Each copy must then have the checksum of its original."""

import collections
import contextlib
import hashlib
import itertools
import json
import random
import threading
import time

import pytest

from lib.harness import assert_becomes, eventually
from lib.pipelines.connect import Worker, consume
from lib.targets.databases import BinlogMariadb, LogicalPostgres, Mysql9

pytestmark = [
    pytest.mark.settings(
        "group.initial.rebalance.delay.ms=0", "group.min.session.timeout.ms=1000", "default.replication.factor=3"
    ),
    pytest.mark.settings("offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3"),
]
WORKER = [
    "session.timeout.ms=4000",
    "consumer.session.timeout.ms=4000",
    "offset.storage.partitions=3",
    "status.storage.partitions=2",
]
WORKER += ["offset.flush.interval.ms=300"]
ACCOUNTS = 100_000  # the snapshot must last until the first kills


class Original:
    """`accounts` is large and has long texts, `events` only grows, and `scratch` is truncated."""

    def __init__(self, server, name):
        self.server, self.name, self.is_postgres = server, name, server.product == "postgresql"
        self.numbers, self.extra_columns = itertools.count(ACCOUNTS + 1), []
        digits = "(SELECT 0 AS d " + " ".join(f"UNION ALL SELECT {d}" for d in range(1, 10)) + ")"
        numbers = " + ".join(f"{10**i} * d{i}.d" for i in range(5)) + " FROM " + ", ".join(f"{digits} d{i}" for i in range(5))
        server.run(f"""CREATE TABLE accounts (id int PRIMARY KEY, balance decimal(12, 2) DEFAULT 0, story text);
                       CREATE TABLE events (id int PRIMARY KEY, note varchar(40));
                       CREATE TABLE scratch (id int PRIMARY KEY);
                       INSERT INTO accounts (id) SELECT {numbers}""")

    def connectors(self, target):
        source = {**self.server.capture(), "topic.prefix": self.name, "table.include.list": r"\w+\.(accounts|events|scratch)"}
        source |= {"snapshot.max.threads": 2, "snapshot.range.rows": 3000}
        sink = {
            "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
            **target.login(),
            "topics.regex": rf"{self.name}\..*",
        }
        sink |= {"insert.mode": "upsert", "primary.key.mode": "record_key"}
        sink |= {"schema.evolution": "basic", "collection.name.format": "copy_${source.table}"}
        return {f"{self.name}-source": source, f"{self.name}-sink": sink}

    def statement(self):
        account, other = random.randrange(300) * 333, next(self.numbers)
        long_text = random.randbytes(3000).hex()  # PostgreSQL stores it apart, and does not log it again
        return random.choice(
            [
                f"UPDATE accounts SET balance = balance + {random.randrange(1000) / 100} WHERE id BETWEEN {account} AND {account + 20}",
                f"UPDATE accounts SET story = '{long_text}' WHERE id = {account}",
                f"UPDATE accounts SET id = {other} WHERE id = {account}; INSERT INTO accounts (id) SELECT {account} FROM accounts WHERE id = {other}",
                f"DELETE FROM accounts WHERE id = {random.randrange(ACCOUNTS)}",
                "INSERT INTO events (id, note) VALUES "
                + ",".join(f"({next(self.numbers)}, 'e{other}')" for _ in range(random.choice([1, 5, 700]))),
                f"SAVEPOINT s; INSERT INTO scratch VALUES ({other}); ROLLBACK TO SAVEPOINT s",
                f"INSERT INTO scratch VALUES ({other})",
                *(f"UPDATE accounts SET {column} = {other} WHERE id = {account}" for column in self.extra_columns[-1:]),
            ]
        )

    def change_definition(self, session):
        kind, name = random.choice(["add", "add", "drop", "index", "truncate", "other"]), f"c{next(self.numbers)}"
        if kind == "add":
            session.run(f"ALTER TABLE accounts ADD {name} int" + ("" if self.is_postgres else random.choice(["", " AFTER id"])))
            self.extra_columns.append(name)
        elif kind == "drop" and self.extra_columns:
            session.run(f"ALTER TABLE accounts DROP {self.extra_columns.pop(0)}")
        elif kind == "index":
            session.run(f"CREATE INDEX {name} ON scratch (id); DROP INDEX {name}" + ("" if self.is_postgres else " ON scratch"))
        else:
            session.run(
                "TRUNCATE scratch"
                if kind == "truncate"
                else f"CREATE TABLE {name} (a int); INSERT INTO {name} VALUES (1); DROP TABLE {name}"
            )

    def write(self, stop, changes_definitions):
        while not stop.wait(0.2):
            with contextlib.suppress(ConnectionError), self.server.session() as session:  # also after a deadlock
                while not stop.wait(random.random() / 5):
                    if changes_definitions and random.random() < 0.03:
                        self.change_definition(session)
                    session.run("BEGIN; " + "; ".join(self.statement() for _ in range(random.randrange(1, 4))))
                    session.run("COMMIT" if random.random() < 0.9 else "ROLLBACK")

    def checksums(self, server, prefix):
        """Of the original's present columns. A column that never had a value need not be in the copy."""
        where = "table_name = 'accounts' AND table_schema IN ('public', 'demo')"
        columns = sorted(
            name for (name,) in self.server.rows(f"SELECT column_name FROM information_schema.columns WHERE {where}")
        )
        columns = [name for name in columns if self.server.rows(f"SELECT 1 FROM accounts WHERE {name} IS NOT NULL LIMIT 1")]
        sums = {}
        for table, selected in {"accounts": ", ".join(columns), "events": "id, note", "scratch": "id"}.items():
            with contextlib.suppress(ConnectionError):
                rows = server.rows(f"SELECT {selected} FROM {prefix}{table} ORDER BY id")
                sums[table] = (len(rows), hashlib.sha256(repr(rows).encode()).hexdigest())
        return sums


@pytest.mark.timeout(2400)
@pytest.mark.parametrize(
    ("mysql", "exactly_once", "seconds"),
    [
        pytest.param(BinlogMariadb, True, 30, marks=pytest.mark.cdc, id="short"),
        pytest.param(Mysql9, False, 30, marks=pytest.mark.cdc_servers, id="mysql"),
        pytest.param(BinlogMariadb, False, 600, marks=pytest.mark.soak, id="long"),
        pytest.param(Mysql9, True, 600, marks=pytest.mark.soak, id="long-mysql"),
    ],
)
def test_the_copy_equals_the_original(cluster, folder, seed, mysql, exactly_once, seconds):
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(kind(folder)) for kind in (LogicalPostgres, mysql)]
        keys = [*WORKER, f"exactly.once.source.support={'enabled' if exactly_once else 'disabled'}"]
        workers = [stack.enter_context(Worker(folder, cluster.servers, keys, f"worker{n}").start()) for n in range(2)]
        originals = [Original(server, name) for server, name in zip(servers, ("pg", "my"), strict=True)]
        configs = originals[0].connectors(servers[1]) | originals[1].connectors(servers[0])
        for name, config in configs.items():
            workers[0].http.create(name, config)

        stop, kills = threading.Event(), collections.Counter()
        writers = [
            threading.Thread(target=original.write, args=(stop, first)) for original in originals for first in (True, False)
        ]
        stack.callback(stop.set)
        for writer in writers:
            writer.start()

        def offset(name):
            return json.dumps(workers[0].http.offsets(f"{name}-source"))

        def kill(*victims):
            for victim in victims:
                victim.kill()
                kills[type(victim).__name__] += 1
            time.sleep(random.choice([0, 0, 1, 5]))
            for victim in victims:
                if seconds >= 600 and victim in cluster.nodes.values():
                    victim.start(seconds=90)  # it has to scan about a gigabyte of logs
                else:
                    victim.start()

        assert eventually(lambda: "after" in offset("pg") or "after" in offset("my"), 120, 0.01), "a snapshot is under way"
        kill(*workers, random.choice(servers))
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            time.sleep(random.uniform(1, 6))
            kill(random.choice([*workers * 2, *cluster.nodes.values(), *servers * 2]))
        stop.set()
        for writer in writers:
            writer.join()

        for original, target in zip(originals, reversed(servers), strict=True):
            original.server.run("INSERT INTO scratch VALUES (0)")
            expected = original.checksums(original.server, "")
            print(f"{original.name}: {expected}; killed: {dict(kills)}")
            assert expected["events"][0] > 10 * seconds

            def copied(original=original, target=target):
                assert not [task for name in configs for task in workers[0].http.tasks(name) if task["state"] == "FAILED"]
                time.sleep(2)
                return original.checksums(target, "copy_")

            assert_becomes(copied, expected, f"the copy of {original.name}", 600)
            if exactly_once:
                topic = f"{original.name}.{'public' if original.is_postgres else 'demo'}.events"
                events = (json.loads(message.value())["payload"] for message in consume(cluster.servers, topic))
                counts = collections.Counter((event["op"], event["after"]["id"]) for event in events)
                assert [item for item, count in counts.items() if count > 1][:5] == []
