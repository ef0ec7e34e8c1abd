"""Random valid histories. Afterwards the latest record of each key is the table's row, or the connector has said why not.

A failed task is accepted only for an accident that the history has had.
"""

import itertools
import random

import pytest

from lib.harness import poll_until
from lib.pipelines.binlog_capture import MARIADB, MYSQL_8, MYSQL_9, back_up, end_of_log, restore

pytestmark = pytest.mark.parametrize("server_class", [MARIADB, MYSQL_8, MYSQL_9], indirect=True)

# `child` refers to `parent`. `plain` has no foreign key, so it can be swapped and exchanged.
TABLES = ("parent", "child", "plain")
COLUMNS = ("id", "u", "a", "b", "s")
LABELS = ["new", "paid", "sent"]
SHAPE = f"id int PRIMARY KEY, u int UNIQUE, a int, b int, s enum({str(LABELS)[1:-1]})"
# What the task may fail with after each kind of accident.
REASONS = {"restore": "does not have the history of the offset", "cascade": "through a foreign key", "unlogged": "is not certain"}


class History:
    def __init__(self, capture, dice, accident):
        self.capture, self.server, self.dice, self.accident = capture, capture.server, dice, accident
        self.numbers, self.steps, self.extra = itertools.count(100), [], {table: [] for table in TABLES}
        self.is_stopped, self.has_had_accident = False, False
        # Logged DDL that repeats unlogged DDL hides it from a connector that is behind. The guide names this limit.
        self.drifted = None
        action = "ON DELETE CASCADE ON UPDATE SET NULL" if accident == "cascade" else ""
        self.run(
            f"CREATE TABLE parent ({SHAPE}); CREATE TABLE plain ({SHAPE});"
            f"CREATE TABLE child ({SHAPE}, p int, FOREIGN KEY (p) REFERENCES parent (id) {action})"
        )

    def run(self, sql):
        self.steps.append(sql)
        self.capture.run(sql)

    def change(self, table=None):
        """A statement that IGNORE makes valid whatever the keys are."""
        pick, table = self.dice.randrange, table or self.dice.choice(TABLES)
        values = {"id": pick(12), "u": pick(20), "a": next(self.numbers), "b": -next(self.numbers)}
        values |= {"s": repr(self.dice.choice(LABELS))} | ({"p": pick(12)} if table == "child" else {})
        assigned = ", ".join(f"{column} = {value}" for column, value in values.items())
        some = f"WHERE id % 4 = {pick(4)} ORDER BY id"
        harmless = [f"INSERT IGNORE INTO {table} SET {assigned}"] * 4 + [
            f"UPDATE {table} SET a = a + 1, s = {values['s']} {some}"
        ]
        if table == "parent" and self.accident == "cascade":
            if pick(6) > 0:
                return self.dice.choice(harmless)
            self.has_had_accident = True
        return self.dice.choice(
            [
                *harmless,
                f"UPDATE IGNORE {table} SET {assigned} WHERE id = {pick(12)}",
                f"UPDATE IGNORE {table} SET id = id + 1, u = u + 1 {some} DESC",
                f"DELETE IGNORE FROM {table} WHERE id = {pick(12)}",
                *([] if table in ("parent", "child") else [f"REPLACE INTO {table} SET {assigned}"]),
            ]
        )

    def write(self):
        changes = [self.change() for _ in range(self.dice.randrange(1, 6))]
        undone = f"SAVEPOINT s; {self.change()}; ROLLBACK TO s"
        self.run(self.dice.choice(["{0}", "BEGIN; {0}; COMMIT", "BEGIN; {0}; {1}; COMMIT"]).format(";".join(changes), undone))

    def reorder(self, table):
        """DDL that keeps the types of the binary log, and the values of the rows."""
        labels, (first, second) = self.dice.sample(LABELS, 3), self.dice.sample("ab", 2)
        return f"ALTER TABLE {table} MODIFY {first} int AFTER {second}, MODIFY s enum({str(labels)[1:-1]})"

    def alter(self):
        table, name = self.dice.choice(TABLES), f"c{next(self.numbers)}"
        kind = self.dice.choice(["add", "drop", "reorder", "index", "rotate"])
        if kind == "add":
            self.run(f"ALTER TABLE {table} ADD {name} int {self.dice.choice(['', 'FIRST', 'AFTER a'])}")
            self.extra[table].append(name)
        elif kind == "drop" and self.extra[table]:
            self.run(f"ALTER TABLE {table} DROP {self.extra[table].pop()}")
        elif kind == "index":
            self.run(f"CREATE UNIQUE INDEX {name} ON {table} (id, a); DROP INDEX {name} ON {table}")
        else:
            self.run("FLUSH BINARY LOGS; FLUSH TABLES" if kind == "rotate" or table == self.drifted else self.reorder(table))

    def swap(self):
        fill = f"CREATE TABLE _plain_new LIKE plain; {';'.join(self.change('_plain_new') for _ in range(6))}"
        copy = "CREATE TABLE _plain_new LIKE plain; INSERT INTO _plain_new SELECT * FROM plain"
        swap = "RENAME TABLE plain TO _old, _plain_new TO plain; DROP TABLE _old"
        parts = "CREATE TABLE _parts LIKE plain; ALTER TABLE _parts DROP INDEX u; ALTER TABLE _parts PARTITION BY HASH (id) PARTITIONS 1"
        choices = [
            f"{fill}; {swap}",
            f"{copy}; {swap}",
            f"{fill}; DROP TABLE plain; ALTER TABLE _plain_new RENAME TO plain",
            f"RENAME TABLE plain TO _away; {self.change('_away')}; {self.change('_away')}; RENAME TABLE _away TO plain",
            # MySQL exchanges no table that has had a column added instantly, until FORCE has rebuilt it.
            f"{parts}; INSERT INTO _parts (id, a) VALUES (3, {next(self.numbers)}); ALTER TABLE plain DROP INDEX u, FORCE;"
            "ALTER TABLE _parts EXCHANGE PARTITION p0 WITH TABLE plain; ALTER TABLE plain ADD UNIQUE u (u); DROP TABLE _parts",
            "TRUNCATE plain",
        ]
        self.run(self.dice.choice(choices))

    def status(self):
        tasks = self.capture.worker.tasks(self.capture.name)
        return tasks[0] if tasks else {}

    def settle(self):
        """Waits until the running task has stored the end of the log, or has failed."""
        end = end_of_log(self.server)

        def is_there():
            return (offset := self.capture.offset()) and (offset["file"], offset["pos"]) >= end

        assert poll_until(lambda: self.status().get("state") == "FAILED" or is_there(), 90), (self.status(), self.steps)

    def toggle(self):
        self.steps.append("-- resume" if self.is_stopped else "-- stop")
        if self.is_stopped:
            self.capture.resume()
        else:
            if self.dice.random() < 0.5:
                self.settle()
            self.capture.stop()
        self.is_stopped = not self.is_stopped

    def go_back(self):
        """The changes after the backup may have been read or not."""
        self.steps.append("-- back up")
        back_up(self.server)
        for _ in range(3):
            self.write()
        if not self.is_stopped:
            self.settle()
            self.toggle()
            self.has_had_accident = True
        self.steps.append("-- restore")
        restore(self.server)
        for _ in range(12):
            self.write()

    def play(self, count):
        accident_at = self.dice.randrange(count // 2, count)
        for step in range(count):
            if step == accident_at and self.accident == "restore":
                self.go_back()
            elif step == accident_at and self.accident == "unlogged":
                self.drifted = self.dice.choice(TABLES[:2])
                self.run(f"SET sql_log_bin = 0; {self.reorder(self.drifted)}; SET sql_log_bin = 1")
                self.has_had_accident = True
            else:
                self.dice.choices([self.write, self.alter, self.swap, self.toggle], [12, 4, 1, 2])[0]()
        if self.is_stopped:
            self.toggle()

    def differences(self):
        """{table: (its rows, the latest records)}"""
        found = {}
        for table in TABLES:
            columns = (*COLUMNS, "p") if table == "child" else COLUMNS
            rows = set(self.capture.run(f"SELECT {', '.join(columns)} FROM {table}"))
            latest = {
                tuple(None if row[column] is None else str(row[column]) for column in columns)
                for row in self.capture.latest(table).values()
            }
            if rows != latest:
                found[table] = (rows - latest, latest - rows)
        return found


@pytest.mark.parametrize("accident", ["none", *REASONS])
def test_the_records_equal_the_tables_or_the_task_says_why_not(capture, seed, accident):
    history = History(capture, random.Random(f"{seed} {accident}"), accident)
    for _ in range(5):
        history.write()
    capture.start({"table.include.list": "demo.(parent|child|plain)", "incremental.snapshot.chunk.size": "3"})
    history.play(80)
    history.settle()
    assert poll_until(lambda: history.status().get("state") == "FAILED" or not history.differences(), 60), (
        history.differences(),
        history.steps,
    )
    if (status := history.status())["state"] == "FAILED":
        assert history.has_had_accident and REASONS[accident] in status["trace"], (status, history.steps)
