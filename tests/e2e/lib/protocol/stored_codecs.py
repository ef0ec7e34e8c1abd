"""Compression by hand: the data are stored as they are, which every format allows."""

import gzip
import struct

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]


def snappy(data):
    assert 60 < len(data) < 1 << 14
    return bytes([len(data) & 0x7F | 0x80, len(data) >> 7]) + b"\xf4" + struct.pack("<H", len(data) - 1) + data


def lz4(data, descriptor=b"\x60\x40\x82"):
    return b"\x04\x22\x4d\x18" + descriptor + struct.pack("<I", len(data) | 1 << 31) + data + bytes(4)


def zstd(data):
    return b"\x28\xb5\x2f\xfd\x00\x58" + struct.pack("<I", len(data) << 3 | 1)[:3] + data


COMPRESS = [lambda data: data, gzip.compress, snappy, lz4, zstd]
