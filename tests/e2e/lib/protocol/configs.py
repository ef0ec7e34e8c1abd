"""DescribeConfigs, written by hand."""

from lib.harness import DESCRIBE_CONFIGS, array, i8, i32, text

TOPIC, BROKER, LOGGER = 2, 4, 8


def describe(c, kind, name, keys=None):
    """(error, {key: (value, read-only, source, sensitive)})"""
    wanted = i32(-1) if keys is None else array([text(k) for k in keys])
    r = c.request(DESCRIBE_CONFIGS, 1, array([i8(kind) + text(name) + wanted]) + i8(0))
    r.i32()

    def one():
        key, value, read_only, source, sensitive = r.text(), r.text(), r.i8(), r.i8(), r.i8()
        r.array(lambda: (r.text(), r.text(), r.i8()))
        return key, (value, read_only, source, sensitive)

    return r.array(lambda: (r.i16(), r.text(), r.i8(), r.text(), dict(r.array(one)))[0::4])[0]


def value(c, kind, name, key):
    return describe(c, kind, name, [key])[1].get(key, (None,))[0]
