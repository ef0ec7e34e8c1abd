#!/usr/bin/env python3
"""What tools ask of group coordinators and of what stands around them, with the answers of Apache Kafka 4.3.1: offsets go
with their topic, the group "", authorized operations, settings of groups, the producers of a partition.

usage: groups.py [--keep]
"""

import shutil
import sys
import tempfile

from harness import (ALTER_CONFIGS, DELETE_TOPICS, DESCRIBE_CONFIGS, METADATA, OFFSET_COMMIT, OFFSET_FETCH, Broker, Checks, Connection, Reader, array,
                     batch, batches_of, eventually, i8, i32, i64, text)

DESCRIBE_GROUPS, LIST_GROUPS, DELETE_GROUPS = 15, 16, 42
DESCRIBE_CLUSTER, DESCRIBE_PRODUCERS, LIST_CONFIG_RESOURCES, DESCRIBE_TOPIC_PARTITIONS = 60, 61, 74, 75
TOPIC, GROUP = 2, 32
NOT_ASKED = -2**31
OFFSETS = "__consumer_offsets"
OFFSETS_PARTITIONS = 4


# --- flexible versions: lengths are unsigned varints, one more than they say ---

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
        head = text(group) + i32(-1) + text("") + (text(None) if version >= 7 else b"") + (i64(retention) if version <= 4 else b"")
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
        found = r.array(lambda: (r.i16(), r.text(), r.i8(), r.text(),
                                 r.array(lambda: (r.text(), r.text(), r.i8(), r.i8(), r.i8(), synonyms()))))[0]
        return found[0], {c[0]: (c[1], c[3]) for c in found[4]}

    def replace_configs(self, kind, name, values):
        """The older AlterConfigs; the error."""
        r = self.request(ALTER_CONFIGS, 0, array([i8(kind) + text(name) + array([text(k) + text(v) for k, v in values.items()])]) + i8(0))
        r.i32()
        return r.array(lambda: (r.i16(), r.text(), r.i8(), r.text()))[0][0]

    def config_resources(self, kinds):
        r = self.flexible(LIST_CONFIG_RESOURCES, 1, compact_array([i8(k) for k in kinds]) + NO_TAGS)
        r.i32()
        return r.i16(), r.array(lambda: (r.text(), r.i8()))

    def producers(self, topic, partitions):
        """[(partition, error, [(id, epoch, last sequence, coordinator epoch, start of its transaction)])]"""
        r = self.flexible(DESCRIBE_PRODUCERS, 0,
                          compact_array([compact(topic) + compact_array([i32(p) for p in partitions]) + NO_TAGS]) + NO_TAGS)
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


# --- what is checked ---

def deleted_topics(checks, broker):
    versions = [(2, -1), (2, 3_600_000), (3, 3_600_000), (4, 3_600_000), (4, 2**63 - 1), (5, -1), (7, -1)]
    with Asker(broker.port) as c:
        for topic in ("t", "kept"):
            checks.equal(f"topic {topic}", c.create_topic(topic, 3), 0)
        for i, (version, retention) in enumerate(versions):
            for topic in ("t", "kept"):
                checks.equal(f"OffsetCommit {version}, kept for {retention} ms, {topic}",
                             c.commit(f"g{i}", topic, 100, version, retention, partitions=3), 0)
        groups = [f"g{i}" for i in range(len(versions))]
        checks.equal("all can be read", [c.committed(g, "t") for g in groups], [100] * len(groups))
        checks.equal("deleted", c.delete_topic("t"), 0)
        checks.equal("made anew", c.create_topic("t", 3), 0)
        checks.equal("it is read from its beginning", [c.committed(g, "t") for g in groups], [-1] * len(groups))
        checks.equal("also by who does not name it", [c.all_committed(g) for g in groups], [{"kept": 100}] * len(groups))

        def left():
            return [key for key, value in c.stored_offsets().items() if key[1] == "t" and value is not None]
        checks.that("exporters read tombstones", eventually(lambda: not left(), 5, 0.1), left())
        checks.that("and nothing of the other topic", all(c.stored_offsets()[g, "kept", p] is not None for g in groups for p in range(3)))
        checks.equal("a commit for the new one", c.commit("g1", "t", 5, 2, 3_600_000), 0)
        checks.equal("is kept", c.committed("g1", "t"), 5)


def unseen_deletion(checks, broker):
    """The coordinator is killed before it can write any tombstone."""
    with Asker(broker.port) as c:
        checks.equal("a topic", c.create_topic("short"), 0)
        checks.equal("a commit", c.commit("late", "short", 9, 2, 3_600_000), 0)
        c.delete_topic("short")
    broker.kill()
    broker.start()
    with Asker(broker.port) as c:
        c.committed("late", "kept")  # waits for the coordinator
        checks.that("its offset goes at the next start", eventually(lambda: c.stored_offsets()["late", "short", 0] is None, 5, 0.1))


def empty_group(checks, broker):
    with Asker(broker.port) as c:
        checks.equal("FindCoordinator", c.find_coordinator(""), 0)
        checks.equal("OffsetCommit", c.commit("", "kept", 3), 0)
        checks.equal("OffsetFetch", c.committed("", "kept"), 3)
        checks.equal("DescribeGroups", c.describe_group(""), (0, "Empty", NOT_ASKED))
        checks.that("ListGroups", ("", "") in c.groups(), c.groups())
        checks.equal("DeleteGroups", c.delete_group(""), 0)
        checks.equal("nothing is left", c.committed("", "kept"), -1)


def authorized_operations(checks, broker):
    with Asker(broker.port) as c:
        checks.equal("Metadata", c.metadata_operations(["kept"], 1, 1), ([3576], 8096))
        checks.equal("Metadata that was not asked", c.metadata_operations(["kept"], 0, 0), ([NOT_ASKED], NOT_ASKED))
        checks.equal("Metadata, of the cluster alone", c.metadata_operations(["kept"], 1, 0), ([NOT_ASKED], 8096))
        checks.equal("DescribeCluster", c.cluster_operations(1), 8096)
        checks.equal("DescribeCluster that was not asked", c.cluster_operations(0), NOT_ASKED)
        checks.equal("DescribeTopicPartitions", c.partitions_operations("kept"), 3576)
        checks.equal("DescribeGroups", c.describe_group("g0", 1), (0, "Empty", 3400))
        checks.equal("DescribeGroups, nobody's", c.describe_group("nobody", 1), (0, "Dead", 3400))


def group_settings(checks, broker):
    session, heartbeat = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"
    with Asker(broker.port) as c:
        checks.equal("the default", c.configs(GROUP, "g", [session]), (0, {session: ("45000", 5)}))
        checks.equal("set", c.alter_config("g", {session: "50000"}, kind=GROUP), 0)
        checks.equal("read", c.configs(GROUP, "g")[1][session], ("50000", 8))
        checks.equal("of another group", c.configs(GROUP, "h")[1][session], ("45000", 5))
        checks.equal("listed", c.config_resources([GROUP]), (0, [("g", GROUP)]))
        checks.that("listed among all", ("g", GROUP) in c.config_resources([])[1])
        for what, values in {"too small": {session: "10000"}, "too large": {session: "70000"}, "no number": {session: "x"},
                             "another too small": {heartbeat: "1000"}, "no such key": {"nope": "1"}}.items():
            checks.equal(what, c.alter_config("g", values, kind=GROUP), 40)
            checks.equal(f"{what}, AlterConfigs", c.replace_configs(GROUP, "g", values), 40)
        checks.equal("no name", c.alter_config("", {session: "50000"}, kind=GROUP), 42)
        checks.equal("no name, read", c.configs(GROUP, "")[0], 42)
        checks.equal("nothing changed", c.configs(GROUP, "g")[1][session], ("50000", 8))
        checks.equal("replaced", c.replace_configs(GROUP, "g", {heartbeat: "6000"}), 0)
        checks.equal("the other one is gone", c.configs(GROUP, "g")[1][session], ("45000", 5))
        broker.stop()
        broker.start()
    with Asker(broker.port) as c:
        checks.equal("after a restart", c.configs(GROUP, "g")[1][heartbeat], ("6000", 8))
        checks.equal("taken back", c.alter_config("g", {heartbeat: None}, operation=1, kind=GROUP), 0)
        checks.equal("nothing is listed", c.config_resources([GROUP]), (0, []))


def larger_messages(checks, broker):
    """The limit of a commit is that of the offsets topic, also of groups that are served already."""
    with Asker(broker.port) as c:
        checks.equal("a topic of 300 partitions", c.create_topic("wide", 300), 0)
        commit = lambda: c.commit("large", "wide", 1, partitions=300, metadata="m" * 4000)  # noqa: E731
        checks.equal("1.2 MB are too much", commit(), 28)
        checks.equal("the topic takes more", c.alter_config(OFFSETS, {"max.message.bytes": "2000000"}, kind=TOPIC), 0)
        checks.equal("so does the group", commit(), 0)
        checks.equal("as before", c.alter_config(OFFSETS, {"max.message.bytes": None}, operation=1, kind=TOPIC), 0)
        checks.equal("so is the group", commit(), 28)
        checks.equal("the brokers take more", c.alter_config("", {"message.max.bytes": "2000000"}, kind=4), 0)
        checks.equal("so does the group", commit(), 0)
        # Its tombstones are as many.
        checks.equal("the group is deleted", c.delete_group("large"), 0)


def producers(checks, broker):
    with Asker(broker.port) as c:
        checks.equal("a topic", c.create_topic("p", 2), 0)
        found = []
        for _ in range(2):
            error, number, epoch = c.init_producer()
            checks.equal("a producer", error, 0)
            for sequence in (0, 2):
                checks.equal("a batch", c.produce("p", batch([b"x"] * 2, producer=(number, epoch, sequence)))[0], 0)
            found.append((number, epoch, 3, -1, -1))
        c.produce("p", batch([b"y"]))  # by nobody in particular
        expected = [(0, 0, sorted(found)), (1, 0, []), (7, 3, [])]
        checks.equal("both are there", c.producers("p", [0, 1, 7]), expected)
        checks.equal("asked twice, told once", c.producers("p", [0, 0]), expected[:1])
        checks.equal("a topic that there is not", c.producers("nope", [0]), [(0, 3, [])])
        broker.stop()
        broker.start()
    with Asker(broker.port) as c:
        checks.equal("after a restart", c.producers("p", [0, 1, 7]), expected)


def main():
    checks = Checks()
    folder = tempfile.mkdtemp(prefix="groups-")
    settings = [f"offsets.topic.num.partitions={OFFSETS_PARTITIONS}", "offsets.topic.replication.factor=1", "min.insync.replicas=1",
                "group.initial.rebalance.delay.ms=0", "auto.create.topics.enable=false"]
    with Broker(folder, settings=settings) as broker:
        broker.start()
        for part in (deleted_topics, unseen_deletion, empty_group, authorized_operations, group_settings, larger_messages, producers):
            print(f"-- {part.__name__.replace('_', ' ')}")
            with checks.group(part.__name__):
                part(checks, broker)
        checks.equal("a clean end", broker.stop(), 0)
    if "--keep" in sys.argv or checks.failed:
        print(f"# kept {folder}")
    else:
        shutil.rmtree(folder)
    checks.finish()


if __name__ == "__main__":
    main()
