"""Random histories through the manual's connector files. The databases' own clients must then print equal tables."""

import itertools
import random

import pytest

from lib.pipelines.postgres_types import SETUP, TYPES, literal

# The sink has no such columns, or the record has another form of the value. docs/reference/connector-types.md lists them.
CONVERTED = ("bit", "varbit", "timetz", "hstore", "point", "box", "lseg", "path", "polygon", "circle", "line")
POSTGRES = {kind: values for kind, values in TYPES.items() if not kind.startswith(CONVERTED)} | {
    "numeric": [*TYPES["numeric"], "9" * 900, "-0." + "0" * 300 + "1"],
    "money": ["-92233720368547758.08", "92233720368547758.07"],
    "date": ["4713-01-01 BC", "5874897-12-31", "infinity", "-infinity"],
    "timestamp": [*TYPES["timestamp"], "4713-01-01 00:00 BC", "294246-12-31 23:59:59.999999"],
    "interval": [*TYPES["interval"], "178000000 years", "-178000000 years", "2147483647 days"],
    "float8": [*TYPES["float8"], "1.7976931348623157e308"],
}
MYSQL = {
    f"{kind}{sign}": [str(low), str(low + 2**bits - 1)]
    for kind, bits in [("tinyint", 8), ("smallint", 16), ("mediumint", 24), ("int", 32), ("bigint", 64)]
    for sign, low in [("", -(2 ** (bits - 1))), (" unsigned", 0)]
} | {
    "float": ["3.40282e38", "-1.17549e-38", "12345.67"],
    "double": ["1.7976931348623157e308", "5e-324", "0.30000000000000004"],
    "decimal(65,30)": ["9" * 35 + "." + "9" * 30, "-0." + "0" * 29 + "1"],
    "date": ["1000-01-01", "9999-12-31"],
    "time(6)": ["-838:59:59", "838:59:59", "-00:00:00.000001"],
    "datetime(6)": ["1000-01-01 00:00:00.000001", "9999-12-31 23:59:59.999999"],
    "timestamp(6) NULL": ["1970-01-02 00:00:01", "2038-01-18 03:14:07.999999"],
    "year": ["1901", "2155"],
    "char(4)": ["ab", ""],
    "varchar(20) CHARSET utf8mb4": ["ü€😀 'q'", "a "],
    "varbinary(4)": ["ab", ""],
    "blob": ["abc"],
    "enum('a','b')": ["a", "b"],
    "set('a','b')": ["a,b", ""],
}


class History:
    """`orders` has every type. `customers` has a large value, a column whose name changes, and if possible a deferrable key."""

    def __init__(self, shop, dice):
        self.shop, self.dice, self.numbers = shop, dice, itertools.count(1000)
        self.types, self.column, self.is_stopped = POSTGRES if shop.is_postgres else MYSQL, "v", False
        columns = ", ".join(f"c{i} {kind}" for i, kind in enumerate(self.types))
        if shop.is_postgres:
            shop.run(SETUP)
            shop.in_copy(SETUP)
        self.run(f"CREATE TABLE orders (id int PRIMARY KEY, {columns})")
        self.create("customers")
        for index in range(max(map(len, self.types.values()))):
            self.insert_order(index)

    def run(self, sql):
        print(sql[:200])
        self.shop.run(sql if self.shop.is_postgres else f"SET NAMES utf8mb4, time_zone = '+00:00'; {sql}")

    def create(self, name):
        key = "PRIMARY KEY DEFERRABLE" if self.shop.is_postgres and self.dice.random() < 0.6 else "PRIMARY KEY"
        self.run(f"CREATE TABLE {name} (id int {key}, {self.column} int NOT NULL, doc text)")
        self.is_deferrable = "DEFERRABLE" in key
        if self.is_deferrable:
            self.run(f"ALTER TABLE {name} REPLICA IDENTITY FULL")
        self.insert_customers(name)

    def insert_order(self, index=None):
        picked = (
            values[self.dice.randrange(99) % len(values) if index is None else index % len(values)]
            for values in self.types.values()
        )
        self.run(f"INSERT INTO orders VALUES ({next(self.numbers)}, {', '.join(map(literal, picked))})")

    def insert_customers(self, table="customers"):
        """Neighbouring keys, above those that increments have reached."""
        first = next(self.numbers) * 100
        rows = (f"({first + i}, {i}, '{self.dice.randbytes(self.dice.choice([2, 6400])).hex()}')" for i in range(3))
        self.run(f"INSERT INTO {table} VALUES {', '.join(rows)}")

    def update(self):
        self.run(f"UPDATE customers SET {self.column} = {next(self.numbers)} WHERE id % 2 = {self.dice.randrange(2)}")

    def move_keys(self):
        if self.is_deferrable:
            self.run("UPDATE customers SET id = id + 1")
        else:
            self.run(
                "UPDATE customers SET id = -id" if self.shop.is_postgres else "UPDATE customers SET id = id + 1 ORDER BY id DESC"
            )

    def delete(self):
        self.run(f"DELETE FROM {self.dice.choice(['orders', 'customers'])} WHERE id % 5 = {self.dice.randrange(5)}")

    def truncate(self):
        self.run("TRUNCATE customers")
        self.insert_customers()

    def rename_column(self):
        name = self.dice.choice([name for name in "uvw" if name != self.column])
        self.run(f"ALTER TABLE customers RENAME COLUMN {self.column} TO {name}")
        self.column = name

    def replace_table(self):
        self.create("staged")
        self.run("DROP TABLE customers; ALTER TABLE staged RENAME TO customers")
        if self.shop.is_postgres:
            self.run(f"ALTER INDEX staged_pkey RENAME TO key{next(self.numbers)}")

    def stop_or_resume(self):
        print("resume" if self.is_stopped else "stop")
        if self.is_stopped:
            self.shop.worker.set_state("shop", "resume")
        else:
            self.shop.stop_source()
        self.is_stopped = not self.is_stopped

    def compare(self):
        if self.is_stopped:
            self.stop_or_resume()
        digest = "md5(doc)" if self.shop.is_postgres else "sha2(doc, 256)"  # MySQL 9.6 has no md5()
        self.shop.assert_equal(f"id, {self.column}, {digest}", "customers", 120)

    def printed(self, number, kind):
        """A column of `orders`, in a form that does not depend on the type of the copy's column."""
        if not self.shop.is_postgres:
            return f"hex(c{number})" if "char" in kind else f"c{number} + 0e0" if kind == "float" else f"c{number}"
        if kind in ("numeric", "numeric[]"):  # trailing zeros are no part of the value
            return f"trim_scale(c{number})" if kind == "numeric" else f"trim_scale(c{number}[1])"
        return f"md5(c{number}::{'jsonb' if kind == 'json' else kind}::text)"


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    "server",
    [
        *(pytest.param(name, marks=pytest.mark.cdc) for name in ("postgres", "mariadb")),
        pytest.param("mysql", marks=pytest.mark.cdc_servers),
    ],
    indirect=True,
)
@pytest.mark.parametrize("partitions", [1, 3])
def test_the_copy_equals_the_tables(shop, seed, partitions):
    history = History(shop, random.Random(f"{seed} {partitions}"))
    if partitions > 1:
        with shop.node.connect() as client:
            for table in ("orders", "customers"):
                client.create_topic(shop.topic(table), partitions)
    shop.start()
    steps = [history.insert_order, history.insert_customers, history.update, history.move_keys, history.delete] * 3
    steps += [history.truncate, history.rename_column, history.replace_table, history.stop_or_resume] * 2 + [history.compare]
    for step in history.dice.choices(steps, k=60):
        step()
    history.compare()
    shop.assert_equal(", ".join(["id", *itertools.starmap(history.printed, enumerate(history.types))]))
    shop.assert_verified()
    history.compare()
