"""Columns of PostgreSQL's types on which we agree with Debezium, and generated tables and changes of them."""

SETUP = """CREATE EXTENSION IF NOT EXISTS hstore; CREATE EXTENSION IF NOT EXISTS ltree; CREATE EXTENSION IF NOT EXISTS citext;
    CREATE TYPE mood AS ENUM ('sad', 'ok', 'a b'); CREATE DOMAIN price AS numeric(8,3); CREATE DOMAIN code AS varchar(5)"""

TIMESTAMPS = ["2024-01-02 03:04:05.123456", "1969-12-31 23:59:59.999", "2000-02-29 00:00:00", "1900-01-01 12:00:00.5"]
# The type, then the texts of its values. The first can also be a default.
TYPES = {
    "bool": ["t", "f"],
    "int2": ["-32768", "32767", "0"],
    "int4": ["7", "-2147483648", "2147483647"],
    "int8": ["-9223372036854775808", "9223372036854775807"],
    "oid": ["4294967295", "0"],
    "float4": ["0.1", "NaN", "-Infinity", "-0", "16777216", "3.4e38", "1.2e-38"],
    "float8": ["0.1", "NaN", "Infinity", "1e300", "5e-324", "0.30000000000000004"],
    "numeric": ["1.50", "100", "0.00", "-12345678901234567890123456789.0120", "1e-20"],
    "numeric(10,2)": ["-12.3", "0", "99999999.99"],
    "numeric(40,10)": ["1.5", "-123456789012345678901234567890.0123456789"],
    "numeric(5)": ["12345", "-1"],
    "price": ["1.5", "-99999.999"],
    "money": ["1234.56", "-0.01", "0"],
    "text": ["it's", "", 'ü€😀 "q" \\ \n\t', "NULL"],
    "varchar(8)": ["abc", "a "],
    "char(4)": ["ab", "abcd"],
    "code": ["x1"],
    "citext": ["MiXed"],
    "bytea": ["\\x00ff10", "\\x"],
    "bit(1)": ["1", "0"],
    "bit(12)": ["100000000001", "000000000000", "000000000101"],
    "varbit": ["101", "0000", "1" * 70],
    "varbit(9)": ["110", "100000000"],
    "date": ["2024-01-02", "1969-12-31", "9999-12-31", "1582-10-04"],
    "time": ["10:00:00.123456", "00:00", "23:59:59.999999", "24:00"],
    "time(3)": ["19:32:03.5", "00:00"],
    "time(0)": ["19:32:03"],
    "timetz": ["12:00:00+02", "21:32:03.5+02", "00:30:00.000123+05:45", "23:00-08"],
    "timestamp": [*TIMESTAMPS, "infinity", "-infinity"],
    "timestamp(3)": TIMESTAMPS,
    "timestamp(0)": TIMESTAMPS,
    "timestamptz": [*(text + "+02" for text in TIMESTAMPS), "infinity", "-infinity", "12345-01-01 00:00+00"],
    "timestamptz(2)": [text + "-08" for text in TIMESTAMPS],
    "timestamptz(0)": ["2024-01-02 03:04:05+00"],
    "interval": ["P1Y2M3DT4H5M6.5S", "PT0S", "P-1M2DT-3H", "PT-0.25S", "PT100H"],
    "uuid": ["123e4567-e89b-12d3-a456-426614174000"],
    "json": ['{"b": 1,  "a": [1.0]}', "null"],
    "jsonb": ['{"b": 1,  "a": [1.0]}', '"x"'],
    "xml": ["<a>b</a>"],
    "hstore": ["a=>1, b=>NULL", "", '"q\\"=>"=>"x\\\\y"'],
    "ltree": ["a.b.c"],
    "tsvector": ["cat:1 dog:2"],
    "mood": ["ok", "a b"],
    "inet": ["192.168.0.1", "10.0.0.1/8", "::1"],
    "cidr": ["10.0.0.0/8"],
    "macaddr": ["08:00:2b:01:02:03"],
    "macaddr8": ["08:00:2b:01:02:03:04:05"],
    "int4range": ["[1,5]", "empty"],
    "int8range": ["(,9)"],
    "numrange": ["[1.50,2)"],
    "daterange": ["[2024-01-02,2024-02-01)"],
    "tsrange": ["[2024-01-02 03:04,)"],
    "tstzrange": ["[2024-01-02 03:04+01,)"],
    "point": ["(1.5,-2)"],
    "box": ["(3,4),(1,2)"],
    "lseg": ["[(1,2),(3,4)]"],
    "path": ["[(1,2),(3,4),(5,1)]", "((1,2),(3,4),(5,1))"],
    "polygon": ["((0,0),(1,0),(1,1))"],
    "circle": ["<(1,2),3>"],
    "line": ["{1,-1,0.5}"],
    "bool[]": ["{t,NULL,f}"],
    "int2[]": ["{1,2}"],
    "int4[]": ["{1,NULL}", "{}"],
    "int8[]": ["{-9223372036854775808}"],
    "float4[]": ["{0.1,NaN}"],
    "float8[]": ["{0.1,-1e300}"],
    "numeric[]": ["{1.50,NULL}"],
    "numeric(6,2)[]": ["{1.5,-2}"],
    "text[]": ['{a,"b,c","NULL",NULL,"","q\\"\\\\","{}"}'],
    "varchar(3)[]": ["{abc}"],
    "char(3)[]": ["{a}"],
    "bytea[]": ['{"\\\\x00ff",NULL}'],
    "date[]": ["{2024-01-02,NULL}"],
    "timestamp[]": ['{"2024-01-02 03:04:05.123456"}'],
    "timestamptz[]": ['{"2024-01-02 03:04:05.123456+02"}'],
    "uuid[]": ["{123e4567-e89b-12d3-a456-426614174000}"],
    "jsonb[]": ['{"{\\"a\\": 1}"}'],
    "inet[]": ["{10.0.0.1}"],
    "int4range[]": ['{"[1,2)"}'],
    "mood[]": ['{ok,"a b"}'],
}
FUNCTION_DEFAULTS = {
    "uuid": "gen_random_uuid()",
    "timestamptz": "now()",
    "timestamp(3)": "CURRENT_TIMESTAMP",
    "date": "CURRENT_DATE",
    "text": "md5('a')",
    "jsonb": "jsonb_build_object()",
    "numeric(10,2)": "random()",
    "int4": "1 + 1",
    "serial": None,
    "int8": None,
}


def literal(text):
    return "NULL" if text is None else "'" + text.replace("'", "''") + "'"


def column(kind):
    return "c_" + "".join(letter if letter.isalnum() else "_" for letter in kind)


class Table:
    """`suffix(kind)` follows each column's type. Rows are numbered, and row i has the i-th value of each type."""

    def __init__(self, name, kinds, suffix=lambda kind: "", has_nulls=True):
        self.name, self.kinds, self.suffix, self.has_nulls = name, list(kinds), suffix, has_nulls
        self.ids, self.last_id, self.dropped = [], 0, set()

    def create(self):
        columns = ", ".join(f"{column(kind)} {kind} {self.suffix(kind)}" for kind in self.kinds)
        return f"CREATE TABLE {self.name} (id int PRIMARY KEY, {columns})"

    def value(self, kind, index):
        values = [*TYPES[kind], *([None] if self.has_nulls else [])]
        return literal(values[index % len(values)])

    def new_id(self):
        self.last_id += 1
        self.ids.append(self.last_id)
        return self.last_id

    def insert(self, index):
        names, values = ", ".join(map(column, self.kinds)), ", ".join(self.value(kind, index) for kind in self.kinds)
        return f"INSERT INTO {self.name} (id, {names}) VALUES ({self.new_id()}, {values})"

    def fill(self):
        return ";".join(self.insert(index) for index in range(max(len(TYPES[kind]) for kind in self.kinds) + 1))

    def change(self, random):
        if not self.ids or random.random() < 0.3:
            return self.insert(random.randrange(100))
        old, kind, choice = random.choice(self.ids), random.choice(self.kinds), random.random()
        if choice < 0.5:
            return f"UPDATE {self.name} SET {column(kind)} = {self.value(kind, random.randrange(100))} WHERE id = {old}"
        self.ids.remove(old)
        if choice < 0.75:
            return f"DELETE FROM {self.name} WHERE id = {old}"
        return f"UPDATE {self.name} SET id = {self.new_id()} WHERE id = {old}"

    def alter(self, random):
        """No dropped column returns: Millrace would read the table again, and Debezium would not."""
        kind = random.choice([kind for kind in TYPES if kind not in self.dropped])
        if kind not in self.kinds:
            self.kinds.append(kind)
            return f"ALTER TABLE {self.name} ADD {column(kind)} {kind} {self.suffix(kind)}"
        if len(self.kinds) > 1 and random.random() < 0.7:
            self.kinds.remove(kind)
            self.dropped.add(kind)
            return f"ALTER TABLE {self.name} DROP {column(kind)}"
        return f"ALTER TABLE {self.name} REPLICA IDENTITY {random.choice(['FULL', 'DEFAULT'])}"
