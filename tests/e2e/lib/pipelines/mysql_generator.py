"""Columns of every type of MySQL and MariaDB, values for them, and random DDL."""

import dataclasses
import json
import subprocess
from collections.abc import Callable

import pytest

from lib.targets.databases import NAME

# Indirect parameters of a fixture `server`.
SERVERS = [
    pytest.param("mariadb", marks=pytest.mark.cdc),
    *(pytest.param(n, id=f"mysql{n}", marks=[pytest.mark.cdc_servers, pytest.mark.clients(f"mysql-{n}")]) for n in (8, 9)),
]


@dataclasses.dataclass
class Type:
    sql: str
    value: Callable  # of a random.Random; gives an SQL expression
    defaults: tuple = ()


def among(*values):
    return lambda dice: str(dice.choice(values))


def integer(bits, unsigned=False):
    low, high = (0, 2**bits - 1) if unsigned else (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1)
    return lambda dice: str(dice.choice([low, high, 0, dice.randint(low, high), dice.randint(low, high)]))


def digits(dice, count):
    return "".join(dice.choices(dice.choice(["0123456789", "09", "0001"]), k=count))


def decimal(precision, scale, signs="+-"):
    return lambda dice: f"{dice.choice(signs)}0{digits(dice, dice.randint(0, precision - scale))}.{digits(dice, scale)}0"


def real(exponent):
    return lambda dice: f"{dice.uniform(-9, 9)!r}e{dice.choice([0, 1, dice.randint(-exponent, exponent)])}"


def clock(dice, places):
    return f"{dice.randint(0, 59):02}:{dice.randint(0, 59):02}" + (f".{digits(dice, places)}" if places else "")


def day(dice, first=100, last=9999):
    return f"{dice.choice([first, last, dice.randint(first, last)]):04}-{dice.randint(1, 12):02}-{dice.randint(2, 28):02}"


def moment(places, *years):
    return lambda dice: f"'{day(dice, *years)} {dice.randint(4, 23):02}:{clock(dice, places)}'"


def duration(places):
    return lambda dice: f"'{dice.choice(['', '-'])}{dice.choice([0, 23, dice.randint(0, 837)])}:{clock(dice, places)}'"


def text(length, letters="ab Z'\\\"\n"):
    def value(dice):
        return f"_utf8mb4 x'{''.join(dice.choices(letters, k=dice.choice([length, dice.randint(0, length)]))).encode().hex()}'"

    return value


def sparse_bytes(dice, count):
    return bytes(dice.choice([0, 0, 32, 255, dice.randrange(256)]) for _ in range(count))


def binary(length):
    return lambda dice: f"x'{sparse_bytes(dice, dice.randint(0, length)).hex()}'"


def document(dice, depth=0):
    if depth < 3 and dice.random() < 0.6:
        items = [document(dice, depth + 1) for _ in range(dice.randint(0, 3))]
        return items if dice.random() < 0.5 else {f"k {i}": item for i, item in enumerate(items)}
    return dice.choice([None, True, 0, -70000, 2**40, 1.5, 2.0, "", 'é, "b": \\', "😀\n"])


def json_value(dice):
    return f"CONVERT(x'{json.dumps(document(dice), ensure_ascii=False).encode().hex()}' USING utf8mb4)"


def shape(*texts):
    return lambda dice: f"ST_GeomFromText('{dice.choice(texts)}', {dice.choice([0, 3857])})"


def inet6(dice):
    groups = [dice.choice([0, 0, 0, 0xFFFF, dice.randrange(65536)]) for _ in range(8)]
    zeros = dice.choice([0, 0, 5, 6, 7])
    return "'" + ":".join(f"{group:x}" for group in [0] * zeros + groups[zeros:]) + "'"


NUMBERS, TEXTS = ("0", "7", "'12'", "TRUE"), ("''", "'a''b'", "'x\\\\y'", "12")
TYPES = [
    *(
        Type(name + sign, integer(bits, bool(sign)), NUMBERS + (() if sign else ("-3",)))
        for name, bits in [("TINYINT", 8), ("SMALLINT", 16), ("MEDIUMINT", 24), ("INT", 32), ("BIGINT", 64)]
        for sign in ("", " UNSIGNED")
    ),
    Type("INTEGER(5)", integer(32), ("'5.6'",)),
    Type("INT(4) ZEROFILL", integer(32, True), NUMBERS),
    Type("BOOLEAN", among(0, 1, 5), ("TRUE", "0")),
    Type("TINYINT(1)", among(0, 1, 5), ("1",)),
    Type("BIT(1)", among(0, 1), ("b'1'", "0")),
    Type("BIT(12)", integer(12, True), ("b'101'", "300")),
    Type("BIT(64)", integer(64, True), ("b'1'",)),
    Type("FLOAT", real(30), ("1.5", "'-2'")),
    Type("FLOAT(7,3)", decimal(6, 3), ("1.5",)),
    Type("FLOAT(30)", real(300), ("1.1",)),
    Type("DOUBLE", real(300), ("1e3", "-0.25")),
    Type("DOUBLE(9,2)", decimal(8, 2), ("1.25",)),
    Type("DECIMAL", decimal(10, 0), NUMBERS),
    Type("NUMERIC(9,4)", decimal(9, 4), ("1.5", "'-0.01'")),
    Type("DECIMAL(18,9) UNSIGNED", decimal(18, 9, "+"), ("0",)),
    Type("DECIMAL(65,30)", decimal(65, 30), ("12345678901234567890.5",)),
    Type("YEAR", among(1901, 2026, 2155), ("2020", "'1999'")),
    Type("DATE", lambda dice: f"'{day(dice)}'", ("'2020-02-29'",)),
    *(Type(f"TIME({n})" if n else "TIME", duration(n), ("'01:02:03'",)) for n in (0, 1, 3, 6)),
    *(Type(f"DATETIME({n})", moment(n), ("'2020-01-02 03:04:05'", f"CURRENT_TIMESTAMP({n})")) for n in (0, 2, 4, 6)),
    *(Type(f"TIMESTAMP({n})", moment(n, 1971, 2037), ("'2020-01-02 03:04:05'", f"NOW({n})")) for n in (0, 3, 6)),
    Type("CHAR(4)", text(4, "a é😀"), TEXTS),
    Type("CHAR(100)", text(100), TEXTS),
    Type("VARCHAR(9)", text(9, "a é😀"), TEXTS),
    Type("VARCHAR(300) CHARACTER SET latin1", text(300, "a é€ÿ"), (*TEXTS, "'é'")),
    Type("VARCHAR(9) CHARACTER SET cp1251", text(9, "a Жя"), TEXTS),
    Type("VARCHAR(9) CHARACTER SET sjis", text(9, "a 表ソｱ"), ("''",)),
    Type("CHAR(5) CHARACTER SET utf16", text(5, "a é😀"), ("'a'",)),
    Type("VARCHAR(9) COLLATE utf8mb3_bin", text(9, "aA é"), TEXTS),
    *(Type(name, text(size)) for name, size in [("TINYTEXT", 60), ("TEXT", 400), ("MEDIUMTEXT", 9), ("LONGTEXT", 9)]),
    Type("BINARY(4)", binary(4), ("'abcd'",)),
    Type("VARBINARY(300)", binary(300), ("'a'",)),
    *(Type(name, binary(40)) for name in ("TINYBLOB", "BLOB", "MEDIUMBLOB", "LONGBLOB")),
    Type("ENUM('z','a,b','é','')", among(1, 2, 3, 4), ("'z'", "'é'")),
    Type("SET('x','y','z','1','2','3','4','5','6')", integer(9, True), ("'x,z'", "''")),
    Type("JSON", json_value),
    Type("POINT", shape("POINT(10 20)", "POINT(-0.5 1e3)")),
    Type("GEOMETRY", shape("POINT(1 2)", "LINESTRING(0 0,1 1)", "GEOMETRYCOLLECTION(POINT(1 2))")),
    Type("POLYGON", shape("POLYGON((0 0,1 0,1 1,0 0))")),
]
OWN_TYPES = {
    "mysql": [],
    "mysql-9": [Type("VECTOR(3)", among("STRING_TO_VECTOR('[1, 2.5, -3]')", "STRING_TO_VECTOR('[0.1]')"))],
    "mariadb": [
        Type(
            "UUID",
            lambda dice: f"'{dice.randbytes(6).hex()}4000a0{sparse_bytes(dice, 7).hex()}'",
            ("'123e4567-e89b-12d3-a456-426614174000'",),
        ),
        Type("INET4", lambda dice: f"'{'.'.join(map(str, sparse_bytes(dice, 4)))}'", ("'10.0.0.0'",)),
        Type("INET6", inet6, ("'::1'",)),
        Type("TEXT COMPRESSED", text(400)),
        Type("VARCHAR(200) COMPRESSED", text(200)),
    ],
}


def types_of(server):
    return TYPES + OWN_TYPES.get(getattr(server, "package", server.product), [])


def table_of(name, server, dice, types=None):
    """CREATE TABLE with a column of each type, and a function of (dice, id) that gives an INSERT."""
    types = types or types_of(server)
    nullable = [dice.random() < 0.6 for _ in types]
    columns = [
        f"c{i} {kind.sql} {'NULL' if nullable[i] else 'NOT NULL'}"
        + (f" DEFAULT {dice.choice(kind.defaults)}" if kind.defaults and dice.random() < 0.6 else "")
        for i, kind in enumerate(types)
    ]

    def insert(dice, key):
        values = ["NULL" if nullable[i] and dice.random() < 0.1 else kind.value(dice) for i, kind in enumerate(types)]
        return f"REPLACE INTO {name} VALUES ({key}, {', '.join(values)})"

    return f"CREATE TABLE {name} (id INT PRIMARY KEY, {', '.join(columns)})", insert


def run_all(server, statements):
    """Goes on after a statement that the server refuses. Returns how many it has refused."""
    command = [*server.client_command(NAME), "--force", "--comments"]
    done = subprocess.run(command, input=";\n".join(statements).encode(), capture_output=True, timeout=600, check=False)
    return done.stderr.count(b"\nERROR ")


class RandomDdl:
    """Statements for one table. It does not follow their effect, so the server refuses many of them."""

    SPELLINGS = (
        "INT1|INT8 UNSIGNED|MIDDLEINT|SERIAL|BOOL DEFAULT FALSE|DEC(5)|FIXED(6,2) DEFAULT 1.005|REAL|DOUBLE PRECISION(8,2)|FLOAT(24)|FLOAT4|BIT|"
        "FLOAT DEFAULT 0.123456789|CHAR|BINARY|NCHAR(3)|NATIONAL VARCHAR(7)|CHARACTER VARYING(20)|CHAR(3) BYTE|CHAR(3) ASCII|CHAR(2) UNICODE|"
        "VARCHAR(5) BINARY|VARCHAR(5) CHARSET binary|TEXT CHARSET binary|TEXT(70)|TEXT(20000)|BLOB(256)|LONG|LONG VARBINARY|VARCHAR(20000)|"
        "ENUM('a ','B''\\\\') DEFAULT 'A'|SET('a','b','c') DEFAULT 'c,a'|ENUM(0x61,'b') CHARSET latin1|GEOMETRYCOLLECTION|YEAR DEFAULT 69|"
        "TIME(2) DEFAULT '1 2:3:4.567'|TIME DEFAULT 105|DATETIME DEFAULT 20200102|DATE DEFAULT '20-1-2'|DATETIME DEFAULT 0|"
        "DATETIME(1) DEFAULT '2020-01-02 03:04:05.96'|TIMESTAMP|TIMESTAMP NULL|BINARY(3) DEFAULT 0x61|VARBINARY(4) DEFAULT x'ff00'|"
        "BIGINT DEFAULT 0x10|INT DEFAULT (1 + 2)|INT DEFAULT (4)|VARCHAR(9) DEFAULT _utf8mb4'a' 'b'|VARCHAR(9) DEFAULT 01.50|"
        "CHAR(4) DEFAULT N'a  '|DATETIME DEFAULT NOW() ON UPDATE NOW()|INT AS (1 + 1) VIRTUAL|INT GENERATED ALWAYS AS (2) STORED|"
        "INT SERIAL DEFAULT VALUE|DATE DEFAULT (CURDATE())"
    ).split("|")
    CHARSETS = ("latin1", "utf8mb4", "utf8", "ascii", "utf16", "binary")
    MODES = ("", "", "ANSI_QUOTES", "ANSI", "NO_BACKSLASH_ESCAPES", "STRICT_ALL_TABLES")

    def __init__(self, dice, server):
        self.dice, self.types, self.is_mariadb = dice, types_of(server), server.product == "mariadb"
        self.pick, self.quotes = dice.choice, "`"

    def maybe(self, sql, chance=0.2):
        return f" {sql} " if self.dice.random() < chance else " "

    def own(self, sql, chance=0.2):
        return self.maybe(sql, chance if self.is_mariadb else 0)

    def name(self, letters="abcde"):
        name, quote = self.pick(letters), self.pick(["", *self.quotes])
        return quote + self.pick([name, name, name.upper()]) + quote

    def column(self, letters):
        kind = self.pick(self.types)
        if self.dice.random() < 0.3:
            sql = self.pick(self.SPELLINGS)
        elif self.dice.random() < 0.4:
            sql = self.pick(["INT", "VARCHAR(9)", "CHAR(2)"])
        else:
            sql = kind.sql + (self.maybe("DEFAULT " + self.pick(kind.defaults), 0.5) if kind.defaults else "")
        extras = [
            ("NOT NULL", 0.4),
            ("UNIQUE", 0.05),
            ("PRIMARY KEY", 0.02),
            ("COMMENT 'a, (b'", 0.1),
            ("/*!50100 INVISIBLE */", 0.05),
        ]
        return f"{self.name(letters)} {sql}" + ("" if " AS " in sql else "".join(self.maybe(*extra) for extra in extras))

    def parts(self):
        letters = self.dice.sample("abcde", self.pick([1, 1, 2]))
        return "(" + ",".join(self.name(letter) + self.maybe("(2)", 0.1) + self.maybe("DESC", 0.1) for letter in letters) + ")"

    def index(self):
        name = self.maybe(self.name("abi"), 0.3)
        kinds = ["PRIMARY KEY", f"UNIQUE{name}", f"UNIQUE KEY{name}", f"CONSTRAINT {self.name('ij')} UNIQUE", f"INDEX{name}"]
        return self.pick(kinds) + self.parts() + self.maybe("USING BTREE", 0.1)

    def charset(self):
        name = self.pick(self.CHARSETS)
        return self.pick(
            [f"CHARSET {name}", f"DEFAULT CHARACTER SET = {name}", f"COLLATE {name}_bin".replace("binary_bin", "'binary'")]
        )

    def clause(self):
        place = self.pick(["", "", " FIRST", f" AFTER {self.name()}"])
        word, exists = self.maybe("COLUMN", 0.5), self.own("IF EXISTS")
        return self.pick(
            [
                *[f"ADD{word}{self.own('IF NOT EXISTS')}{self.column('efghk')}{place}"] * 2,
                f"ADD ({self.column('lm')}, {self.column('no')})",
                f"DROP{word}{exists}{self.name('abcdef')}",
                *[f"MODIFY{word}{exists}{self.column('abcde')}{place}"] * 2,
                f"CHANGE{word}{exists}{self.name()} {self.column('abfgh')}{place}",
                f"RENAME COLUMN {self.name()} TO {self.name('afgh')}",
                f"ALTER{word}{self.name()} " + self.pick(["SET DEFAULT 1", "SET DEFAULT '2'", "DROP DEFAULT"]),
                *[f"ADD {self.index()}"] * 2,
                f"ADD FOREIGN KEY ({self.name()}) REFERENCES parent (id) ON DELETE CASCADE",
                self.pick(["DROP PRIMARY KEY", f"DROP INDEX{exists}{self.name('abci')}", f"DROP CONSTRAINT {self.name('abi')}"]),
                f"RENAME INDEX {self.name('abi')} TO {self.name('aj')}",
                self.pick([self.charset(), f"CONVERT TO CHARACTER SET {self.pick(self.CHARSETS)}"]),
                self.pick(["ENGINE=InnoDB COMMENT 'x'", "FORCE", "ALGORITHM=COPY", "ROW_FORMAT=DYNAMIC", "ADD CHECK (1 < 2)"]),
            ]
        )

    def statements(self, table, count):
        mode = self.pick(self.MODES)
        self.quotes = '`"' if "ANSI" in mode else "`"
        yield f"SET sql_mode = '{mode}', time_zone = '{self.pick(['+00:00', '+05:30'])}'"
        elements = [*(self.column(letter) for letter in "abcde"), *(self.index() for _ in range(self.pick([0, 0, 1, 2])))]
        yield f"CREATE TABLE {table} ({', '.join(elements)}){self.maybe(self.charset(), 0.4)}"
        yield f"CREATE TABLE IF NOT EXISTS {table} (a INT NOT NULL, b VARCHAR(9) NOT NULL, c INT, d TEXT, e CHAR(3) UNIQUE)"
        for _ in range(count):
            clauses = ", /* , */ ".join(self.clause() for _ in range(self.pick([1, 1, 2, 3])))
            unique = f"CREATE UNIQUE INDEX {self.name('ai')} ON {table} {self.parts()}"
            yield self.pick(
                [*[f"ALTER TABLE {self.pick([table, f'{NAME}.{table}'])} {clauses}"] * 12, unique, f"DROP INDEX a ON {table}"]
            )
