"""A member of a share group that sends single requests, written by hand."""

from lib.harness import array, batch, batches_of, i8, i32, i64, text, values_of
from lib.protocol.flexible import NO_TAGS, Asker, compact, compact_array

DELETE_RECORDS, DELETE_GROUPS, HEARTBEAT, SHARE_FETCH, SHARE_ACKNOWLEDGE = 21, 42, 76, 78, 79
DESCRIBE_OFFSETS, ALTER_OFFSETS, DELETE_OFFSETS = 90, 91, 92
GROUP = 32


def structs(*items):
    return compact_array([item + NO_TAGS for item in items])


class Member(Asker):
    """Sends single requests for partition 0. The group and the topic have the same name."""

    def __init__(self, broker, group, name="a"):
        super().__init__(broker.port)
        self.group, self.name, self.epoch, self.topic_id, self.values = group, name, 0, bytes(16), []

    def prepare(self, configs, batches=0):
        """Creates the topic with batches of five records, whose values are their offsets."""
        assert self.create_topic(self.group) == 0
        assert not configs or self.alter_config(self.group, configs, kind=GROUP) == 0
        for first in range(0, 5 * batches, 5):
            assert self.produce(self.group, batch([b"%d" % n for n in range(first, first + 5)]))[0] == 0
        return self

    def call(self, api, version, body):
        """(top-level error, reader behind it)"""

        def ask():
            r = self.flexible(api, version, compact(self.group) + body + NO_TAGS)
            _, error, _ = r.i32(), r.i16(), r.text()
            return error, r

        return self.once_loaded(ask)

    def heartbeat(self, epoch):
        return self.call(HEARTBEAT, 1, compact(self.name) + i32(epoch) + compact(None) + compact_array([compact(self.group)]))

    def join(self):
        error, r = self.heartbeat(0)
        r.text(), r.i32(), r.i32()
        assert (error, r.i8(), r.uvarint()) == (0, 1, 2), "the first heartbeat has an assignment"
        self.topic_id = r.take(16)
        return self

    def in_session(self, api, fields, acks, epoch, tail=b""):
        epoch = self.epoch if epoch is None else epoch
        listed = structs(*(i64(first) + i64(last) + compact_array([i8(t) for t in types]) for first, last, *types in acks))
        error, r = self.call(
            api, 2, compact(self.name) + i32(epoch) + fields + structs(self.topic_id + structs(i32(0) + listed)) + tail
        )
        if error:
            return error, r
        self.epoch = epoch + 1
        r.i32(), r.uvarint(), r.take(16), r.uvarint(), r.i32()
        return r.i16(), r

    def take(self, records=500, exact=False, acks=(), wait=10000, epoch=None, least=1):
        """ShareFetch: [(first, last, delivery count)], or an error."""
        fields = i32(wait) + i32(least) + i32(1 << 20) + i32(records) + i32(records) + i8(exact) + i8(0)
        error, r = self.in_session(SHARE_FETCH, fields, acks, epoch, structs())
        if error:
            return error
        _, error, _, _, _ = r.text(), r.i16(), r.text(), r.take(8), r.tags()
        self.values = [v for b in batches_of(r.take(r.uvarint() - 1)) for v in values_of(b)]
        return error or r.array(lambda: (r.i64(), r.i64(), r.i16()))

    def acknowledge(self, *acks, epoch=None, renews=False):
        return self.in_session(SHARE_ACKNOWLEDGE, i8(renews), acks, epoch)[0]

    def progress(self):
        """[(start offset, lag)] of all partitions with state, or an error."""

        def ask():
            r = self.flexible(DESCRIBE_OFFSETS, 1, structs(compact(self.group) + compact(None)) + NO_TAGS)
            r.i32(), r.uvarint(), r.text()
            topics = r.array(
                lambda: (r.text(), r.take(16), r.array(lambda: (r.i32(), r.i64(), r.i32(), r.i64(), r.i16(), r.text())))
            )
            return r.i16() or [(p[1], p[3]) for topic in topics for p in topic[2]]

        return self.once_loaded(ask)

    def reset(self, offset):
        return self.call(ALTER_OFFSETS, 0, structs(compact(self.group) + structs(i32(0) + i64(offset))))[0]

    def delete_group(self):
        def ask():
            r = self.request(DELETE_GROUPS, 1, array([text(self.group)]))
            return (r.i32(), r.i32(), r.text(), r.i16())[3]

        return self.once_loaded(ask)
