"""Random Avro schemas with records, for tests that give the files of a sink to other programs.

The schemas use named types several times, and have unions, defaults and logical types at every depth.
"""

import base64
import collections
import datetime
import decimal
import random
import uuid

from lib.pipelines.sinks import avro_long

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
# One value as fastavro takes it, as a reader of a table returns it after plain(), and as a JSON object has it.
Forms = collections.namedtuple("Forms", "avro table json")
# `make()` returns Forms. `defaults` has one valid default, or none. `label` names the type as a branch of a union.
Type = collections.namedtuple("Type", "schema make defaults label")


def plain(value):
    """Dates are days, times are microseconds, decimals are text, bytes are base64, and maps are dictionaries."""
    if isinstance(value, list):
        return plain(dict(value)) if value and isinstance(value[0], tuple) else [plain(item) for item in value]
    if isinstance(value, dict):
        return {key: plain(item) for key, item in value.items()} or []  # some readers have an empty map as a list
    if isinstance(value, datetime.time):
        value = datetime.datetime.combine(EPOCH, value, value.tzinfo)
    if isinstance(value, datetime.datetime):
        return (value.replace(tzinfo=value.tzinfo or datetime.UTC) - EPOCH) // datetime.timedelta(microseconds=1)
    if isinstance(value, datetime.date):
        return (value - EPOCH.date()).days
    if isinstance(value, decimal.Decimal):
        return f"{value:f}"
    return base64.b64encode(value).decode() if isinstance(value, bytes) else value


def scalar(schema, choose, *defaults):
    def make():
        value = choose()
        return Forms(value, plain(value), value if isinstance(value, decimal.Decimal) else plain(value))

    return Type(schema, make, defaults, schema if isinstance(schema, str) else schema.get("name", schema["type"]))


def counted(schema, least, most, micros):
    return Type(schema, lambda: Forms(n := random.randint(least, most), n * micros, n), (0,), schema["type"])


def price():
    return decimal.Decimal(random.choice([0, -1, random.randint(-(10**12), 10**12)])).scaleb(-2)


PRICE = {"logicalType": "decimal", "precision": 14, "scale": 2}
SCALARS = [
    scalar("boolean", lambda: random.random() < 0.5, True),
    scalar("int", lambda: random.choice([-(2**31), 2**31 - 1, random.randint(-9, 9)]), 7),
    scalar("long", lambda: random.choice([-(2**63), 2**63 - 1, random.randint(-9, 9)]), 7),
    scalar("float", lambda: random.randint(-99, 99) / 4, 0.5),
    scalar("double", lambda: random.randint(-(10**9), 10**9) / 64, 0.5),
    scalar("string", lambda: "".join(random.choices('a"\\\n\0é😀', k=random.randrange(9))), "é"),
    scalar("bytes", lambda: random.randbytes(random.randrange(4)), "\xff"),
    scalar({"type": "bytes", **PRICE}, price),
    scalar({"type": "string", "logicalType": "uuid"}, lambda: str(uuid.UUID(int=random.getrandbits(128)))),
    counted({"type": "int", "logicalType": "date"}, -9999, 99999, 1),
    counted({"type": "int", "logicalType": "time-millis"}, 0, 86_399_999, 1000),
    counted(avro_long("time-micros"), 0, 86_399_999_999, 1),
    *(counted(avro_long(f"{zone}timestamp-millis"), -(10**12), 10**12, 1000) for zone in ("", "local-")),
    *(counted(avro_long(f"{zone}timestamp-micros"), -(10**15), 10**15, 1) for zone in ("", "local-")),
]


class Generator:
    """Makes one schema."""

    def __init__(self):
        self.spaces, self.count, self.named = random.choice([[""], ["shop.", "a.b."]]), 0, []

    def new_name(self):
        self.count += 1
        return f"{random.choice(self.spaces)}T{self.count}"

    def define(self, made):
        self.named.append(made._replace(schema=made.label))
        return made

    def leaf(self):
        if random.random() < 0.7:
            return random.choice(SCALARS)
        name = self.new_name()
        options = [
            scalar({"type": "enum", "name": name, "symbols": ["A", "B"]}, lambda: random.choice("AB"), "B"),
            scalar({"type": "fixed", "name": name, "size": 3}, lambda: random.randbytes(3), "abc"),
            scalar({"type": "fixed", "name": name, "size": 7, **PRICE}, price, "\xff" * 7),
        ]
        return self.define(random.choice(options))

    def required(self, depth):
        if self.named and random.random() < 0.25:
            return random.choice(self.named)
        return (
            random.choice([self.record, self.array, self.map])(depth - 1) if depth > 0 and random.random() < 0.5 else self.leaf()
        )

    def any(self, depth):
        return self.union(depth) if random.random() < 0.4 else self.required(depth)

    def record(self, depth, first=()):
        name = self.new_name()
        fields = dict(first) | {f"f{n}": self.any(depth) for n in range(random.randint(1, 2 + 2 * depth))}
        schema = {"type": "record", "name": name, "fields": [{"name": key, "type": t.schema} for key, t in fields.items()]}
        for entry, kind in zip(schema["fields"], fields.values()):
            if kind.defaults and random.random() < 0.4:
                entry["default"] = kind.defaults[0]
        defaults = [{key: t.defaults[0] for key, t in fields.items()}] if all(t.defaults for t in fields.values()) else []
        return self.define(Type(schema, lambda: merged({key: t.make() for key, t in fields.items()}), defaults, name))

    def array(self, depth):
        item = self.any(depth)

        def make():
            items = [item.make() for _ in range(random.randrange(3))]
            return Forms(*([forms[n] for forms in items] for n in range(3)))

        return Type({"type": "array", "items": item.schema}, make, ([],), "array")

    def map(self, depth):
        item = self.any(depth)
        schema = {"type": "map", "values": item.schema}
        return Type(schema, lambda: merged({key: item.make() for key in "ké"[: random.randrange(3)]}), ({},), "map")

    def union(self, depth):
        """In a table or in JSON, a union of several types is a struct with a member for each."""
        branches = {}
        for _ in range(random.choice([1, 1, 2, 4])):
            known = len(self.named)
            if branches.setdefault((branch := self.required(depth)).label, branch) is not branch:
                del self.named[known:]
        choices = list(branches.values())
        if len(choices) == 1 or random.random() < 0.5:
            choices.insert(random.randint(0, len(choices)), scalar("null", lambda: None, None))

        def make():
            forms = (chosen := random.choice(choices)).make()
            if chosen.label == "null" or len(branches) == 1:
                return forms._replace(avro=(chosen.label, forms.avro))
            members = {
                label.rpartition(".")[2]: forms if label == chosen.label else Forms(None, None, None) for label in branches
            }
            return merged(members)._replace(avro=(chosen.label, forms.avro))

        return Type([choice.schema for choice in choices], make, choices[0].defaults, None)


def merged(members):
    return Forms(*({key: forms[n] for key, forms in members.items()} for n in range(3)))


def generate(count):
    """(schema, [Forms]). The records have the field `id`, from 0 on."""
    ids = iter(range(count))
    row = Generator().record(3, {"id": scalar("int", lambda: next(ids))})
    return row.schema, [row.make() for _ in range(count)]
