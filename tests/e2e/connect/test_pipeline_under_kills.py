"""PostgreSQL is copied into MariaDB, Elasticsearch and S3 by three workers on three brokers, while all of them are killed."""

import collections
import contextlib
import json
import random
import threading
import time

import pytest

from lib.harness import assert_becomes
from lib.pipelines.connect import Worker, consume
from lib.targets.databases import Mariadb, Postgres
from lib.targets.object_stores import MinIO
from lib.targets.search_servers import Elasticsearch

pytestmark = [
    pytest.mark.clients("object-stores", "elasticsearch"),
    pytest.mark.settings(
        "group.initial.rebalance.delay.ms=0", "group.min.session.timeout.ms=1000", "default.replication.factor=3"
    ),
    pytest.mark.settings("offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3"),
]
WORKER = [
    "exactly.once.source.support=enabled",
    "session.timeout.ms=4000",
    "consumer.session.timeout.ms=4000",
    "offset.storage.partitions=3",
    "status.storage.partitions=2",
    "key.converter=StringConverter",
]


def connectors(postgres, mariadb, search, bucket):
    source = {"connector.class": "JdbcSource", **postgres.login(), "poll.interval.ms": 200, "incrementing.column.name": "id"}
    source |= {"topic.creation.default.partitions": 4, "exactly.once.support": "required"}
    keyed = {"transforms": "key,id", "transforms.key.type": "ValueToKey", "transforms.key.fields": "id"}
    keyed |= {"transforms.id.type": "ExtractField$Key", "transforms.id.field": "id"}
    upserts = {"insert.mode": "upsert", "pk.mode": "record_value", "pk.fields": "id", "auto.create": True}
    objects = {"format.class": "json", "flush.size": 2000, "rotate.schedule.interval.ms": 3000}
    return {
        "events": {**source, "table.whitelist": "events", "mode": "incrementing"},
        "accounts": {
            **source,
            **keyed,
            "table.whitelist": "accounts",
            "mode": "timestamp+incrementing",
            "timestamp.column.name": "at",
        },
        "tables": {"connector.class": "JdbcSink", **mariadb.login(), **upserts, "topics": "events,accounts", "tasks.max": 3},
        "documents": {**search.settings, "topics": "accounts", "tasks.max": 2},
        "objects": {**bucket.settings, **objects, "topics": "events", "tasks.max": 2},
    }


def write(postgres, stop):
    """Transactions that overlap with those of the other writer, so that some commit late."""
    while not stop.is_set():
        with contextlib.suppress(ConnectionError), postgres.session() as session:
            while not stop.is_set():
                session.run("BEGIN; INSERT INTO events (note) SELECT md5(random()::text) FROM generate_series(1, 20)")
                session.run(f"UPDATE accounts SET balance = balance + 1, at = now() WHERE id % 100 = {random.randrange(100)}")
                stop.wait(random.random() / 5)
                session.run("COMMIT" if random.random() < 0.9 else "ROLLBACK")
        stop.wait(0.2)


@pytest.mark.timeout(1800)
@pytest.mark.parametrize(
    "seconds", [pytest.param(45, marks=pytest.mark.pipeline, id="short"), pytest.param(600, marks=pytest.mark.soak, id="long")]
)
def test_no_row_is_lost_and_every_copy_is_right(cluster, folder, seed, seconds):
    with contextlib.ExitStack() as stack:
        postgres, mariadb, search, store = (
            stack.enter_context(kind(folder)) for kind in (Postgres, Mariadb, Elasticsearch, MinIO)
        )
        workers = [stack.enter_context(Worker(folder, cluster.servers, WORKER, f"worker{n}").start()) for n in range(3)]
        postgres.run("""CREATE TABLE events (id bigserial PRIMARY KEY, note text);
                        CREATE TABLE accounts (id int PRIMARY KEY, balance int DEFAULT 0, at timestamptz NOT NULL DEFAULT now());
                        INSERT INTO accounts SELECT generate_series(1, 1000)""")
        bucket = store.new_bucket()
        for name, config in (configs := connectors(postgres, mariadb, search, bucket)).items():
            workers[0].http.create(name, config)

        stop, kills = threading.Event(), collections.Counter()
        writers = [threading.Thread(target=write, args=(postgres, stop)) for _ in range(2)]
        stack.callback(stop.set)
        for writer in writers:
            writer.start()
        victims = [*workers * 4, *[*cluster.nodes.values(), postgres, mariadb, store] * 2, search]
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            time.sleep(random.uniform(1, 6))
            (victim := random.choice(victims)).kill()
            kills[type(victim).__name__] += 1
            time.sleep(random.choice([0, 0, 1, 6]))
            victim.start()
        stop.set()
        for writer in writers:
            writer.join()

        def becomes(probe, expected, what):
            """Compares sets of lines, so that a failure shows only the difference, and why a task has failed."""

            def difference():
                found, tasks = collections.Counter(probe()), [task for name in configs for task in workers[0].http.tasks(name)]
                assert not [task for task in tasks if task["state"] == "FAILED"]
                time.sleep(1)
                return {
                    "missing": [*(collections.Counter(expected) - found)][:5],
                    "surplus": [*(found - collections.Counter(expected))][:5],
                }

            assert_becomes(difference, {"missing": [], "surplus": []}, what, 240)

        events, accounts = postgres.rows("SELECT id, note FROM events"), postgres.rows("SELECT id, balance FROM accounts")
        print(f"{len(events)} events; killed: {dict(kills)}")
        assert len(events) > 10 * seconds

        def pair(row, second):
            return str(row["id"]), str(row[second])

        becomes(lambda: mariadb.rows("SELECT id, note FROM events"), events, "the events in MariaDB")
        becomes(lambda: mariadb.rows("SELECT id, balance FROM accounts"), accounts, "the accounts in MariaDB")
        becomes(
            lambda: [pair(json.loads(m.value())["payload"], "note") for m in consume(cluster.servers, "events")],
            events,
            "the topic",
        )
        becomes(lambda: [pair(row, "balance") for row in search.documents("accounts").values()], accounts, "the documents")
        lines = lambda: [line for content in bucket.objects().values() for line in content.splitlines()]  # noqa: E731
        becomes(lambda: [pair(json.loads(line), "note") for line in lines()], events, "the objects")
