"""Random valid histories. Afterwards the latest record of each key is the row, or the task has failed with the right reason."""

import itertools
import random

import pytest

from lib.harness import poll_until

TABLES = ("people", "orders", "swapped", "parted")
SCHEMA = """CREATE TABLE people (id int PRIMARY KEY, n int UNIQUE);
    CREATE TABLE orders (id int PRIMARY KEY, n int REFERENCES people ON DELETE CASCADE ON UPDATE CASCADE);
    CREATE TABLE swapped (id int PRIMARY KEY, n int);
    CREATE TABLE parted (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
    CREATE TABLE part0 PARTITION OF parted FOR VALUES FROM (0) TO (10);
    CREATE TABLE part1 PARTITION OF parted FOR VALUES FROM (10) TO (20);
    CREATE TABLE admin.noise (id int)"""
KEYS = 20


class History:
    """Its steps are its methods."""

    def __init__(self, capture, rng, has_all_tables):
        self.capture, self.rng, self.has_all_tables = capture, rng, has_all_tables
        self.numbers = itertools.count(100)
        self.is_stopped = False

    def run(self, sql):
        print(sql)
        self.capture.run(sql)

    def changes(self, table, name=None, keys=range(KEYS)):
        """Statements that are valid in every state of the table, which has the name `name` for now."""
        name, statements = name or table, []
        for _ in range(self.rng.randint(1, 6)):
            key, other = self.rng.choice(keys), self.rng.choice(keys)
            value = f"(SELECT min(id) FROM people WHERE id >= {other})" if table == "orders" else next(self.numbers)
            upsert = f"INSERT INTO {name} (id, n) VALUES ({key}, {value}) ON CONFLICT (id) DO UPDATE SET n = excluded.n"
            move = f"UPDATE {name} SET id = {other} WHERE id = {key} AND {other} NOT IN (SELECT id FROM {name})"
            statements.append(self.rng.choice([upsert, upsert, upsert, move, f"DELETE FROM {name} WHERE id = {key}"]))
        return "; ".join(statements)

    def write(self):
        statements = "; ".join(self.changes(table) for table in self.rng.sample(TABLES, self.rng.randint(1, 4)))
        self.run(f"BEGIN; {statements}; {self.rng.choice(['COMMIT'] * 5 + ['ROLLBACK'])}")

    def write_elsewhere(self):
        self.run(f"INSERT INTO admin.noise SELECT generate_series(1, {self.rng.randint(1, 2000)})")

    def change_columns(self):
        table, column = self.rng.choice(TABLES), f"c{next(self.numbers)}"
        self.run(f"ALTER TABLE {table} ADD {column} text; {self.changes(table)}; ALTER TABLE {table} DROP {column}")

    def rename_for_a_while(self):
        table = self.rng.choice(TABLES)
        self.run(f"ALTER TABLE {table} RENAME TO away; {self.changes(table, 'away')}; ALTER TABLE away RENAME TO {table}")

    def swap(self):
        new = f"new{next(self.numbers)}"
        retire = self.rng.choice(["DROP TABLE swapped", f"ALTER TABLE swapped RENAME TO old_{new}"])
        self.run(f"CREATE TABLE {new} (id int PRIMARY KEY, n int); {self.changes('swapped', new)}; {self.changes('swapped')}")
        self.run(f"BEGIN; {retire}; ALTER TABLE {new} RENAME TO swapped; COMMIT")

    def exchange_partition(self):
        replace = self.rng.choice(["SELECT 1", "DROP TABLE part1; CREATE TABLE part1 (id int PRIMARY KEY, n int)"])
        self.run(f"ALTER TABLE parted DETACH PARTITION part1; {replace}; {self.changes('parted', 'part1', range(10, 20))}")
        self.run("ALTER TABLE parted ATTACH PARTITION part1 FOR VALUES FROM (10) TO (20)")

    def withhold(self):
        table, alter = self.rng.choice(TABLES[:2]), "ALTER PUBLICATION dbz_publication"
        if self.has_all_tables:
            hide, show = "SET (publish = 'insert')", "SET (publish = 'insert, update, delete, truncate')"
        else:
            hide, show = f"DROP TABLE {table}", f"ADD TABLE {table}"
        self.run(f"BEGIN; {alter} {hide}; {self.changes(table)}; {alter} {show}; COMMIT")

    def truncate(self):
        self.run(f"TRUNCATE {self.rng.choice(['orders', 'swapped', 'parted', 'part0', 'people CASCADE'])}")

    def stop_or_resume(self):
        print("resume" if self.is_stopped else "stop")
        (self.capture.resume if self.is_stopped else self.capture.stop)()
        self.is_stopped = not self.is_stopped

    def cut_the_stream(self):
        self.run("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots")

    def let_it_catch_up(self):
        if not self.is_stopped:
            self.capture.catch_up()

    def take_steps(self, count):
        steps = [self.write] * 6 + [self.write_elsewhere, self.change_columns, self.rename_for_a_while, self.swap, self.truncate]
        steps += [self.exchange_partition, self.withhold, self.stop_or_resume, self.cut_the_stream, self.let_it_catch_up]
        for _ in range(count):
            self.rng.choice(steps)()

    def differences(self):
        found, activity = [], self.capture.activity()
        for table in TABLES:
            rows = {int(key): n and int(n) for key, n in self.capture.rows(f"SELECT id, n FROM {table}")}
            copy = {row["id"]: row["n"] for row in self.capture.copy(table)}
            found += [(table, rows, copy, activity)] if copy != rows else []
        return found


@pytest.mark.parametrize("accident", ["none", "restore", "promotion"])
@pytest.mark.parametrize("has_all_tables", [False, True], ids=["own", "all_tables"])
def test_the_topics_equal_the_tables_or_the_task_says_why_not(on_own_server, seed, has_all_tables, accident):
    capture, rng = on_own_server, random.Random(f"{seed} {has_all_tables} {accident}")
    history = History(capture, rng, has_all_tables)
    capture.run(SCHEMA + ("; CREATE PUBLICATION dbz_publication FOR ALL TABLES" if has_all_tables else ""))
    history.write()
    settings = {"table.include.list": ",".join(f"public.{table}" for table in TABLES), "errors.retry.delay.max.ms": "200"}
    capture.start(settings | {"incremental.snapshot.chunk.size": "3"})
    history.take_steps(40)
    if accident != "none":
        capture.server.back_up()
        history.take_steps(rng.choice([0, 1, 10]))
        print(accident)
        with capture.server.restored(promote=accident == "promotion"):
            for step in rng.choices([history.write, history.write_elsewhere], k=rng.choice([0, 5, 40])):
                step()
    capture.resume()
    history.write()

    def failure():
        return "".join(task["trace"] for task in capture.node.worker.tasks(capture.name) if task["state"] == "FAILED")

    assert poll_until(lambda: failure() or not history.differences(), 60, 0.5), history.differences()
    if reason := failure():
        assert accident != "none" and ("a different history" in reason or "may have been restored" in reason), reason
