"""Generated tables of every type, changes and DDL in MariaDB and MySQL: our records beside Debezium's. Each rule of
`is_explained` is a difference that docs/reference/differences-from-debezium.md lists."""

import json
import random
import re
import struct

import pytest

from lib.pipelines.mysql_generator import table_of, types_of
from lib.targets.databases import BinlogMariadb, Mysql8, Mysql9

pytestmark = [pytest.mark.debezium, pytest.mark.clients("debezium", "mysql-8", "mysql-9"), pytest.mark.timeout(900)]
RESPELLED = ("FLOAT(30)", "DATETIME(0)", "TIMESTAMP(0)")
OTHER_MODES = {
    "bigint.unsigned.handling.mode": "precise",
    "decimal.handling.mode": "string",
    "binary.handling.mode": "hex",
    "time.precision.mode": "microseconds",
    "column.propagate.source.type": r".*\.c[1-5]?[0-9]",  # Avro has one definition of Geometry
    "skipped.operations": "none",
}


def same_float(a, b):
    return struct.pack("f", a) == struct.pack("f", b)


def without_zone(text):
    return re.sub(r"(2020-01-0\d) \d\d:\d\d", "", text)


def is_explained(path, theirs, ours, types, zone):
    if path.startswith("shop/"):
        place = re.search(r"columns/(\d+)/(\w+)$", path)
        kind = types[int(place[1]) - 1] if place and int(place[1]) else ""
        if place and place[2] == "defaultValueExpression":  # as the server stores it, not as it is written
            return None not in (theirs, ours)
        if path.endswith("/ddl"):
            return zone != "+00:00" and without_zone(theirs) == without_zone(ours)
        if path.endswith("/source/table"):
            return (theirs, ours) == ("", None)
        return kind in RESPELLED and path.startswith("shop/10/")
    if not (column := re.search(r"/c(\d+)(/|$)", path)):
        return False
    kind, in_snapshot = types[int(column[1])], bool(re.match(r"shop.demo.t/(\d|1[0-4])/value/payload/", path))
    if "/parameters/__debezium.source.column" in path:
        return kind in RESPELLED and path.startswith("shop.demo.later/")
    if path.endswith("/default"):
        if kind.startswith("TIMESTAMP"):  # Debezium takes the local time for UTC
            return zone != "+00:00" and theirs.startswith("2020-01-02T03:04:05") and ours.startswith("2020-01-0")
        return (theirs, ours) in [("a''b", "a'b"), ("x\\\\y", "x\\y")]
    if "/payload/" not in path:
        return False
    if kind == "UUID":
        return theirs.replace("-", "").strip("0") == ours.replace("-", "").strip("0") and ours.endswith("00") and not in_snapshot
    if kind == "FLOAT":
        return same_float(theirs, ours) or (in_snapshot and theirs == pytest.approx(ours, rel=1e-5, abs=0))
    if not in_snapshot:
        return False
    if kind == "JSON":
        return json.loads(theirs) == json.loads(ours)
    if kind.startswith("TIMESTAMP"):
        return theirs == re.sub(r"\.?0*Z", "Z", ours)
    return kind == "DOUBLE(9,2)" and theirs == round(ours, 2)


@pytest.mark.parametrize(
    ("kind", "zone", "modes"),
    [
        (BinlogMariadb, "+00:00", {}),
        (Mysql9, "-03:30", {}),
        (BinlogMariadb, "+05:45", OTHER_MODES),
        (Mysql8, "+00:00", OTHER_MODES),
    ],
    ids=["mariadb", "mysql9-zone", "mariadb-zone-modes", "mysql8-modes"],
)
def test_records_are_equal(pair, folder, kind, zone, modes):
    dice = random.Random(zone)
    with kind(
        folder, [f"default-time-zone={zone}", "innodb-flush-log-at-trx-commit=0", "sync-binlog=0", "character-set-server=utf8mb4"]
    ) as server:
        # Debezium's task fails on these.
        types = [kind for kind in types_of(server) if not re.search("INET|COMPRESSED", kind.sql)]
        (create, insert), (create_later, insert_later) = (table_of(name, server, dice, types) for name in ("t", "later"))
        server.run(create)
        server.run(
            "CREATE TABLE mark (id INT PRIMARY KEY, t TEXT); CREATE TABLE no_key (a INT NOT NULL, b INT, UNIQUE (b), UNIQUE (a))"
        )
        server.run(";".join([*(insert(dice, i) for i in range(15)), "INSERT INTO no_key VALUES (1, 2)"]))
        # Unlike Debezium, we would read the table that is renamed into the place of another.
        with pair.capture(server.capture() | modes | {"snapshot.new.tables": "off"}) as run:
            run.await_streaming()
            server.run(create_later)
            for _ in range(15):
                server.run(f"{insert(dice, dice.randrange(30))}; {insert_later(dice, dice.randrange(9))}")
                server.run(
                    dice.choice(["DELETE FROM t WHERE id = {}", "UPDATE IGNORE t SET id = id + 100 WHERE id = {}"]).format(
                        dice.randrange(15)
                    )
                )
            for ddl in [
                "ALTER TABLE no_key ADD c VARCHAR(5) CHARSET latin1 DEFAULT 'x' FIRST, MODIFY b BIGINT UNSIGNED",
                "ALTER TABLE no_key CHANGE c d TEXT AFTER b",
                "CREATE INDEX i ON no_key (b)",
                "ALTER TABLE no_key ADD PRIMARY KEY (a), ALTER b SET DEFAULT 4",
                "CREATE TABLE _no_key_gho LIKE no_key; ALTER TABLE _no_key_gho DROP d; "
                "RENAME TABLE no_key TO old, _no_key_gho TO no_key",
                "TRUNCATE no_key",
                "DROP TABLE old; CREATE DATABASE other CHARSET latin1; CREATE VIEW v AS SELECT 1; DROP DATABASE other",
            ]:
                server.run(f"{ddl}; REPLACE INTO no_key (a) VALUES ({dice.randrange(10**6)})")
            server.run("INSERT INTO mark VALUES (1, 'the end')")
            run.wait(lambda side: run.messages(side, "shop.demo.mark"), 240)
            run.check_avro()
            found = run.differences()
    if kind is Mysql8:  # without GTIDs, Debezium has the time of the statement and not that of the commit
        found = [(path, theirs, ours) for path, theirs, ours in found if "/source/ts_" not in path or theirs > ours]
    assert [difference for difference in found if not is_explained(*difference, [kind.sql for kind in types], zone)] == []
