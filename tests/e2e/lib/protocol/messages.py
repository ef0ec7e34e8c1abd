"""Any request of Kafka's protocol in any version, encoded from proto/kafka/*.schema, for tests of behaviour across many APIs.
(scripts/check/messages compares those files with Kafka's own.) Of the tagged fields, only numbers are sent.

    ask(connection, "ListOffsets", 7, Topics=[{"Name": "orders", "Partitions": [{"Timestamp": -1}]}])
"""

import re
import struct

from lib.harness import ROOT, Reader, i16, i32

FORMATS = {
    "bool": ">?",
    "int8": ">b",
    "int16": ">h",
    "uint16": ">H",
    "int32": ">i",
    "uint32": ">I",
    "int64": ">q",
    "float64": ">d",
    "uuid": "16s",
}


def within(versions, version):
    ends = [int(n) for n in re.findall(r"\d+", versions)]
    return ends[0] <= version and (versions.endswith("+") or version <= ends[-1])


class Field:
    def __init__(self, line):
        self.name, kind, *words = line.split()

        def after(word):
            return words[words.index(word) + 1] if word in words else None

        self.is_array, self.kind = kind.startswith("[]"), kind.strip("[]?")
        self.versions = words[0] if words and words[0][0].isdigit() else "0+"
        self.nullable = "0+" if kind.endswith("?") else after("nullable")
        self.tag, self.written_default = after("tag"), after("=")

    def default(self):
        given = self.written_default
        if given == "null":
            return None
        if self.is_array:
            return []
        if self.kind in FORMATS and self.kind != "uuid":
            return given == "true" if self.kind == "bool" else int(given or "0", 0)
        return {"string": "", "bytes": b"", "records": b"", "uuid": b""}.get(self.kind, {})


class Api:
    def __init__(self, source):
        self.structs = {}  # "request" or "response" -> the name of a struct -> its fields; "" is the message itself
        for line in filter(None, (line.partition("#")[0].rstrip() for line in source.splitlines())):
            words, depth = line.split(), (len(line) - len(line.lstrip())) // 2
            if words[0] == "api":
                self.key, self.name, self.versions = int(words[1]), words[2], words[4]
                self.flexible = words[words.index("flexible") + 1] if "flexible" in words else "999+"
            elif depth == 0:
                structs, path = self.structs.setdefault(words[0], {"": []}), [""]
            else:
                field = Field(line)
                if field.name != "struct":
                    structs.setdefault(path[depth - 1], []).append(field)
                path[depth:] = [field.kind]


APIS = {api.name: api for api in (Api(p.read_text()) for p in (ROOT / "proto/kafka").glob("*.schema") if p.stem != "headers")}


def unsigned(number):
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + unsigned(number >> 7)


def uvarint(r):
    byte = r.take(1)[0]
    return byte if byte < 0x80 else byte & 0x7F | uvarint(r) << 7


def tags(r):
    return {uvarint(r): r.take(uvarint(r)) for _ in range(uvarint(r))}


class Codec:
    def __init__(self, api, side, version):
        self.structs, self.version, self.flexible = api.structs[side], version, within(api.flexible, version)

    def fields(self, kind):
        return [f for f in self.structs[kind] if within(f.versions, self.version) and f.tag is None]

    def has_null_marker(self, f):
        return f.kind in self.structs and f.nullable and within(f.nullable, self.version)

    def length(self, value, plain):
        size = -1 if value is None else len(value)
        return unsigned(size + 1) if self.flexible else plain(size)

    def write(self, kind, value):
        if kind in FORMATS:
            return struct.pack(FORMATS[kind], value)
        if kind not in self.structs:
            data = value.encode() if isinstance(value, str) else value
            return self.length(data, i16 if kind == "string" else i32) + (data or b"")
        if unknown := set(value) - {f.name for f in self.structs[kind]}:
            raise KeyError(f"{kind or 'the request'} has no field {unknown}")
        out = b""
        for f in self.fields(kind):
            v = value.get(f.name, f.default())
            if f.is_array:
                out += self.length(v, i32) + b"".join(self.write(f.kind, item) for item in v or [])
            elif self.has_null_marker(f):
                out += b"\xff" if v is None else b"\x01" + self.write(f.kind, v)
            else:
                out += self.write(f.kind, v)
        tagged = [
            f
            for f in self.structs[kind]
            if f.tag and f.name in value and f.kind in FORMATS and not f.is_array and within(f.versions, self.version)
        ]
        out += unsigned(len(tagged)) if self.flexible else b""
        for f in tagged:
            data = self.write(f.kind, value[f.name])
            out += unsigned(int(f.tag)) + unsigned(len(data)) + data
        return out

    def read(self, kind, r):
        if kind in FORMATS:
            return struct.unpack(FORMATS[kind], r.take(struct.calcsize(FORMATS[kind])))[0]
        if kind not in self.structs:
            size = uvarint(r) - 1 if self.flexible else r.i16() if kind == "string" else r.i32()
            return None if size < 0 else r.take(size).decode() if kind == "string" else r.take(size)
        out = {f.name: self.read_field(f, r) for f in self.fields(kind)}
        for tag, data in tags(r).items() if self.flexible else ():
            out.update({f.name: self.read_field(f, Reader(data)) for f in self.structs[kind] if f.tag == str(tag)})
        return out

    def read_field(self, f, r):
        if f.is_array:
            size = uvarint(r) - 1 if self.flexible else r.i32()
            return None if size < 0 else [self.read(f.kind, r) for _ in range(size)]
        return None if self.has_null_marker(f) and r.i8() < 0 else self.read(f.kind, r)


def send(connection, name, version, client="e2e", **fields):
    """Fields that are not given have their defaults; those that the version lacks are left out."""
    codec = Codec(APIS[name], "request", version)
    connection.send(APIS[name].key, version, b"\0" * codec.flexible + codec.write("", fields), client)


def receive(connection, name, version):
    codec = Codec(APIS[name], "response", version)
    _, r = connection.receive()
    if codec.flexible and name != "ApiVersions":
        tags(r)
    return codec.read("", r)


def ask(connection, name, version, **fields):
    send(connection, name, version, **fields)
    return receive(connection, name, version)


def found(message, suffix):
    """The values of all fields, at any depth, whose names end with `suffix`."""
    if isinstance(message, list):
        return [v for item in message for v in found(item, suffix)]
    if isinstance(message, dict):
        return [v for name, item in message.items() for v in ([item] if name.endswith(suffix) else found(item, suffix))]
    return []


def errors(message):
    return set(found(message, "ErrorCode")) - {0}
