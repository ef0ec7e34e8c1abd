"""Generates rows and expressions, each in Millrace's SQL and in PostgreSQL's.

docs/reference/sql-functions.md lists the intended differences, which the generator leaves out or writes in two ways.
"""

import dataclasses
import datetime
import decimal
import math
import random
from typing import Any

TYPES = {  # the name in PostgreSQL
    "INT": "int",
    "BIGINT": "bigint",
    "DOUBLE": "float8",
    "DECIMAL(12, 3)": "numeric(12, 3)",
    "STRING": "text",
    "BOOLEAN": "boolean",
    "DATE": "date",
    "TIMESTAMP": "timestamp",
}
INT, BIGINT, DOUBLE, DECIMAL, STRING, BOOLEAN, DATE, TIMESTAMP = TYPES
NUMBERS = [INT, BIGINT, DECIMAL, DOUBLE]  # in the order of widening
VALUES: dict[str, list[Any]] = {
    INT: [0, 1, -1, 2, 5, -7, 100, 46341, 1_500_000_000, 2**31 - 1, -(2**31)],
    BIGINT: [0, 1, -1, 5, 3_000_000_000, -(2**31) - 1, 2**53 + 1, 2**63 - 1, -(2**63)],
    DOUBLE: [0.0, -0.0, 0.5, 1.5, 2.5, -2.5, 5.0, 0.1, 2147483647.5, 2.0**63, 1e-300, 1e308, "NaN", "Infinity", "-Infinity"],
    DECIMAL: ["0", "0.5", "-0.5", "2.5", "5", "9.999", "-1.005", "999999999.999", "-999999999.5"],
    STRING: ["", " ", "a", "Ada", "a,b", '"', "null", "5", " -7", "5.7", "1", "no", "maybe", "é", "\uffee", "a😀b", "2147483648"]
    + ["2024-02-29", "2026-02-29", "2026-04-31"],
    BOOLEAN: [True, False],
    DATE: ["1970-01-01", "1969-12-31", "2024-02-29", "1582-10-10", "9999-12-30"],
    TIMESTAMP: ["1970-01-01T00:00:00", "1969-12-31T23:59:59.999", "2026-03-29T01:30:00", "2026-03-29T00:30:00"]
    + ["2026-10-25T02:30:00", "2026-10-25T03:30:00.001"],
}
COLUMNS = {f"{letter}{n}": kind for letter, kind in zip("ilxmspdt", TYPES) for n in (1, 2)}
LITERALS = {INT: ["0", "2", "5", "100"], STRING: ["''", "'a'", "'é'"], DECIMAL: ["0.5", "2.25"], BIGINT: ["3000000000"]}


@dataclasses.dataclass
class Expression:
    ours: str
    theirs: str


def call(ours: str, *operands: Expression, theirs: str = "") -> Expression:
    return Expression(ours.format(*(o.ours for o in operands)), (theirs or ours).format(*(o.theirs for o in operands)))


def parsed(kind: str, text: str | None) -> Any:
    """A value that equals the one from the other system's text."""
    if text is None or kind in (STRING, BOOLEAN, DATE):
        return text
    if kind == DOUBLE:
        return "NaN" if math.isnan(float(text)) else float(text)
    return datetime.datetime.fromisoformat(text) if kind == TIMESTAMP else decimal.Decimal(text)


class Generator:
    """The first operand always has a column, because PostgreSQL computes constants even in a branch that is not taken."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)

    def row(self) -> dict[str, Any]:
        return {name: None if self.random.random() < 0.15 else self.random.choice(VALUES[kind]) for name, kind in COLUMNS.items()}

    def column(self, kind: str) -> Expression:
        return call(self.random.choice([name for name, its in COLUMNS.items() if its == kind]))

    def leaf(self, kind: str) -> Expression:
        return call(self.random.choice(LITERALS[kind])) if kind in LITERALS and self.random.random() < 0.4 else self.column(kind)

    def expression(self, kind: str, depth: int) -> Expression:
        if depth == 0:
            return self.column(kind)
        if self.random.random() < 0.15:
            first, second = self.expression(kind, depth - 1), self.expression(kind, depth - 1)
            return self.random.choice(
                [
                    call("COALESCE({}, {})", first, second),
                    call("NULLIF({}, {})", first, second),
                    call("(CASE WHEN {} THEN {} ELSE {} END)", self.expression(BOOLEAN, depth - 1), first, second),
                    *([] if kind == BOOLEAN else [call(f"{name}({{}}, {{}})", first, second) for name in ("GREATEST", "LEAST")]),
                ]
            )
        if kind in NUMBERS:
            return self.number(kind, depth - 1)
        return {STRING: self.string, BOOLEAN: self.condition, DATE: self.date, TIMESTAMP: self.timestamp}[kind](depth - 1)

    def cast(self, source: str, kind: str, depth: int) -> Expression:
        return call(f"CAST({{}} AS {kind})", self.expression(source, depth), theirs=f"CAST({{}} AS {TYPES[kind]})")

    def number(self, kind: str, depth: int) -> Expression:
        choose, x = self.random.choice, self.expression(kind, depth)
        narrower = choose(NUMBERS[: NUMBERS.index(kind) + 1])
        operator = choose({DECIMAL: "+-*%", DOUBLE: "+-*/"}.get(kind, "+-*/%"))
        forms = [call(f"({{}} {operator} {{}})", x, choose([self.leaf(narrower), self.expression(narrower, depth)]))] * 4
        forms += [call("(-{})", x), call("ABS({})", x)]
        forms += [self.cast(choose([n for n in [*NUMBERS, STRING] if (n, kind) != (DOUBLE, DECIMAL)]), kind, depth)] * 2
        if kind == INT:
            forms += [
                call("LEN({})", self.expression(STRING, depth), theirs="length({})"),
                call("INSTR({}, {})", self.expression(STRING, depth), self.leaf(STRING), theirs="strpos({}, {})"),
            ]
        if kind == BIGINT:
            forms.append(call("ROUND({})", self.expression(DOUBLE, depth), theirs="round({})::bigint"))
        if kind == DECIMAL:
            forms.append(call(choose(["ROUND({})", "ROUND({}, 2)", "ROUND({}, -1)", "TRUNC({}, 1)", "CEIL({})", "FLOOR({})"]), x))
        if kind == DOUBLE:
            forms.append(call(choose(["SQRT({})", "LN({})", "EXP({})", "ASIN({})", "SIN({})", "CEIL({})", "POWER({}, 2)"]), x))
        return choose(forms)

    def string(self, depth: int) -> Expression:
        s, other = self.expression(STRING, depth), self.leaf(STRING)
        start, length = self.random.randrange(4), self.random.randrange(-1, 5)
        return self.random.choice(
            [
                call("({} + {})", s, other, theirs="({} || {})"),
                call("({} || {})", s, other),
                call("CONCAT({}, {})", s, other),
                call(f"SUBSTRING({{}}, {start}, {length})", s),
                call(f"{self.random.choice('LR')}PAD({{}}, {length}, {{}})", s, other),
                call("REPLACE({}, {}, 'x')", s, other),
                call("REVERSE({})", s),
                call("TRIM({})", s),
                self.cast(self.random.choice([INT, BIGINT, BOOLEAN, DATE]), STRING, depth),
            ]
        )

    def comparison(self, depth: int) -> Expression:
        """It cannot fail at the depth 0."""
        kind = self.random.choice([*NUMBERS, STRING, DATE, TIMESTAMP])
        x, negation = self.expression(kind, depth), self.random.choice(["", "NOT "])
        other = self.random.choice(NUMBERS) if kind in NUMBERS else kind
        return self.random.choice(
            [
                call(f"({{}} {self.random.choice(['=', '<>', '<', '<=', '>', '>='])} {{}})", x, self.leaf(other)),
                call(f"({negation}({{}} = {{}}))", x, self.leaf(kind)),
                call(f"({{}} {negation}IN ({{}}, {{}}))", x, self.leaf(kind), self.leaf(kind)),
                call(f"({{}} {negation}BETWEEN {{}} AND {{}})", x, self.leaf(kind), self.leaf(kind)),
                call(f"({{}} IS {negation}NULL)", x),
                call(f"({{}} IS {negation}DISTINCT FROM {{}})", x, self.leaf(kind)),
            ]
        )

    def condition(self, depth: int) -> Expression:
        a, b = self.expression(BOOLEAN, depth), self.expression(BOOLEAN, depth)
        return self.random.choice(
            [
                *[self.comparison(depth)] * 5,
                call(self.random.choice(["({} AND {})", "({} OR {})", "(NOT ({} AND {}))"]), a, b),
                call(
                    self.random.choice(["({} LIKE 'a%')", "({} NOT LIKE '_')", "({} LIKE 'a_b')"]), self.expression(STRING, depth)
                ),
                self.cast(STRING, BOOLEAN, 0),
            ]
        )

    def date(self, depth: int) -> Expression:
        return self.random.choice(
            [
                self.cast(TIMESTAMP, DATE, depth),
                call("DATESUB(DAYS, 366, {})", self.expression(DATE, depth), theirs="({} - 366)"),
                *(
                    call(
                        f"(CASE WHEN {{0}} LIKE '____-%' THEN {ours} END)",
                        self.column(STRING),
                        theirs="(CASE WHEN {0} LIKE '____-%' THEN to_date({0}, 'YYYY-MM-DD') END)",
                    )
                    for ours in (
                        "PARSE_DATE({0}, 'yyyy-MM-dd')",
                        "CAST({0} AS DATE)",
                        "CAST(PARSE_TIMESTAMP({0}, 'yyyy-MM-dd') AS DATE)",
                    )
                ),
            ]
        )

    def timestamp(self, depth: int) -> Expression:
        return self.random.choice(
            [
                self.cast(DATE, TIMESTAMP, depth),
                call("TIMESTAMPSUB(HOURS, 25, {})", self.expression(TIMESTAMP, depth), theirs="({} - interval '25 hours')"),
                call(
                    "CONVERT_TZ({}, 'Europe/Berlin', 'Asia/Tokyo')",
                    self.column(TIMESTAMP),
                    theirs="({} AT TIME ZONE 'Europe/Berlin' AT TIME ZONE 'Asia/Tokyo')",
                ),
            ]
        )
