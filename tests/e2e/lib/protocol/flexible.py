"""Requests in the flexible versions, written by hand: lengths are unsigned varints, one more than they say."""

from lib.harness import (
    ALTER_CONFIGS,
    DELETE_TOPICS,
    DESCRIBE_CONFIGS,
    METADATA,
    OFFSET_COMMIT,
    OFFSET_FETCH,
    Connection,
    Reader,
    array,
    batches_of,
    i8,
    i32,
    i64,
    text,
)

DESCRIBE_GROUPS, LIST_GROUPS, DELETE_GROUPS = 15, 16, 42
DESCRIBE_CLUSTER, DESCRIBE_PRODUCERS, LIST_CONFIG_RESOURCES, DESCRIBE_TOPIC_PARTITIONS = 60, 61, 74, 75
OFFSETS = "__consumer_offsets"
OFFSETS_PARTITIONS = 4


def uvarint(v):
    out = bytearray()
    while v > 0x7F:
        out.append(v & 0x7F | 0x80)
        v >>= 7
    out.append(v)
    return bytes(out)


def compact(v):
    return uvarint(0) if v is None else uvarint(len(v.encode()) + 1) + v.encode()


def compact_array(items):
    return uvarint(len(items) + 1) + b"".join(items)


NO_TAGS = b"\0"


class FlexibleReader(Reader):
    def uvarint(self):
        shift = value = 0
        while True:
            byte = self.take(1)[0]
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return value

    def text(self):
        size = self.uvarint()
        return None if size == 0 else self.take(size - 1).decode()

    def array(self, one):
        """Of structs: their tags are passed over."""
        out = []
        for _ in range(self.uvarint() - 1):
            out.append(one())
            self.tags()
        return out

    def numbers(self):
        return [self.i32() for _ in range(self.uvarint() - 1)]

    def tags(self):
        for _ in range(self.uvarint()):
            self.uvarint()
            self.take(self.uvarint())


class Asker(Connection):
    def flexible(self, api, version, body):
        sent = self.send(api, version, NO_TAGS + body)
        got, reader = self.receive()
        if got != sent:
            raise RuntimeError("answers out of order")
        r = FlexibleReader(reader.data)
        r.at = reader.at
        r.tags()
        return r

    def delete_topic(self, name):
        r = self.request(DELETE_TOPICS, 1, array([text(name)]) + i32(10000))
        r.i32()
        return r.array(lambda: (r.text(), r.i16()))[0][1]

    def commit(self, group, topic, offset, version=2, retention=-1, partitions=1, metadata=""):
        """The error of the last partition."""
        head = (
            text(group) + i32(-1) + text("") + (text(None) if version >= 7 else b"") + (i64(retention) if version <= 4 else b"")
        )
        one = lambda p: i32(p) + i64(offset) + (i32(-1) if version >= 6 else b"") + text(metadata)  # noqa: E731
        body = head + array([text(topic) + array([one(p) for p in range(partitions)])])

        def ask():
            r = self.request(OFFSET_COMMIT, version, body)
            if version >= 3:
                r.i32()
            return r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i16()))))[0][1][-1][1]

        return self.once_loaded(ask)

    def committed(self, group, topic):
        return self.committed_offset(group, topic)[1]

    def all_committed(self, group):
        """{topic: offset of partition 0}, as a tool asks that does not know the topics."""
        r = self.request(OFFSET_FETCH, 2, text(group) + i32(-1))
        return {t: p[0][1] for t, p in r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i64(), r.text(), r.i16()))))}

    def stored_offsets(self):
        """What an exporter knows that reads __consumer_offsets: {(group, topic, partition): value or None for a tombstone}."""
        known = {}
        for partition in range(OFFSETS_PARTITIONS):
            data = self.fetch(OFFSETS, 0, partition)["records"]
            for b in batches_of(data):
                for key, value in records_of(b):
                    k = Reader(key)
                    if k.i16() == 1:
                        known[k.text(), k.text(), k.i32()] = value
        return known

    def configs(self, kind, name, keys=None):
        """(error, {key: (value, source)})"""
        asked = i32(-1) if keys is None else array([text(k) for k in keys])
        r = self.request(DESCRIBE_CONFIGS, 1, array([i8(kind) + text(name) + asked]) + i8(0))
        r.i32()
        synonyms = lambda: r.array(lambda: (r.text(), r.text(), r.i8()))  # noqa: E731
        found = r.array(
            lambda: (
                r.i16(),
                r.text(),
                r.i8(),
                r.text(),
                r.array(lambda: (r.text(), r.text(), r.i8(), r.i8(), r.i8(), synonyms())),
            )
        )[0]
        return found[0], {c[0]: (c[1], c[3]) for c in found[4]}

    def replace_configs(self, kind, name, values):
        """The older AlterConfigs; the error."""
        r = self.request(
            ALTER_CONFIGS, 0, array([i8(kind) + text(name) + array([text(k) + text(v) for k, v in values.items()])]) + i8(0)
        )
        r.i32()
        return r.array(lambda: (r.i16(), r.text(), r.i8(), r.text()))[0][0]

    def config_resources(self, kinds):
        r = self.flexible(LIST_CONFIG_RESOURCES, 1, compact_array([i8(k) for k in kinds]) + NO_TAGS)
        r.i32()
        return r.i16(), r.array(lambda: (r.text(), r.i8()))

    def producers(self, topic, partitions):
        """[(partition, error, [(id, epoch, last sequence, coordinator epoch, start of its transaction)])]"""
        r = self.flexible(
            DESCRIBE_PRODUCERS,
            0,
            compact_array([compact(topic) + compact_array([i32(p) for p in partitions]) + NO_TAGS]) + NO_TAGS,
        )
        r.i32()

        def producer():
            found = r.i64(), r.i32(), r.i32()
            r.i64()
            return *found, r.i32(), r.i64()

        def partition():
            number, error = r.i32(), r.i16()
            r.text()
            return number, error, r.array(producer)

        return r.array(lambda: (r.text(), r.array(partition)))[0][1]

    def metadata_operations(self, topics, of_cluster, of_topics):
        """([operations of each topic], operations of the cluster)"""
        r = self.request(METADATA, 8, array([text(t) for t in topics]) + i8(0) + i8(of_cluster) + i8(of_topics))
        r.i32()
        r.array(lambda: (r.i32(), r.text(), r.i32(), r.text()))
        r.text()
        r.i32()
        partition = lambda: (r.i16(), r.i32(), r.i32(), r.i32(), r.array(r.i32), r.array(r.i32), r.array(r.i32))  # noqa: E731
        found = r.array(lambda: (r.i16(), r.text(), r.i8(), r.array(partition), r.i32()))
        return [t[4] for t in found], r.i32()

    def cluster_operations(self, asked):
        r = self.flexible(DESCRIBE_CLUSTER, 0, i8(asked) + NO_TAGS)
        r.i32(), r.i16(), r.text(), r.text(), r.i32()
        r.array(lambda: (r.i32(), r.text(), r.i32(), r.text()))
        return r.i32()

    def partitions_operations(self, topic):
        r = self.flexible(DESCRIBE_TOPIC_PARTITIONS, 0, compact_array([compact(topic) + NO_TAGS]) + i32(100) + i8(-1) + NO_TAGS)
        r.i32()
        partition = lambda: (r.i16(), r.i32(), r.i32(), r.i32(), *(r.numbers() for _ in range(5)))  # noqa: E731
        return r.array(lambda: (r.i16(), r.text(), r.take(16), r.i8(), r.array(partition), r.i32()))[0][5]

    def describe_group(self, group, operations=0):
        """(error, state, operations)"""

        def ask():
            r = self.request(DESCRIBE_GROUPS, 3, array([text(group)]) + i8(operations))
            r.i32()
            member = lambda: (r.text(), r.text(), r.text(), r.blob(), r.blob())  # noqa: E731
            found = r.array(lambda: (r.i16(), r.text(), r.text(), r.text(), r.text(), r.array(member), r.i32()))[0]
            return found[0], found[2], found[6]

        return self.once_loaded(ask)

    def groups(self):
        r = self.request(LIST_GROUPS, 1)
        r.i32(), r.i16()
        return sorted(r.array(lambda: (r.text(), r.text())))

    def delete_group(self, group):
        r = self.request(DELETE_GROUPS, 0, array([text(group)]))
        r.i32()
        return r.array(lambda: (r.text(), r.i16()))[0][1]


def records_of(b):
    """(key, value or None) of an uncompressed batch."""
    r = FlexibleReader(b["records"])

    def signed():
        v = r.uvarint()
        return (v >> 1) ^ -(v & 1)

    def part():
        size = signed()
        return None if size < 0 else r.take(size)

    while r.rest() > 0:
        end = signed() + r.at
        r.i8(), signed(), signed()
        yield part(), part()
        r.at = end
