"""A table gives the same records however it was saved, or a message that names the setting for it."""

import itertools
import json

import pytest

from lib.targets.devices import Source

TABLE = "id,city\n1,Köln\n2,€5\n"
ROWS = [{"id": "1", "city": "Köln"}, {"id": "2", "city": "€5"}]
TEXT = {"type": "STRING", "isOptional": True}
DECLARED = {"value.schema": json.dumps({"type": "STRUCT", "fieldSchemas": {"order_id": TEXT, "city": TEXT}})}
TIME = {"type": "INT64", "name": "org.apache.kafka.connect.data.Timestamp"}
TIMED = {"value.schema": json.dumps({"type": "STRUCT", "fieldSchemas": {"at": TIME}})}
WHOLE = {"value.schema": json.dumps({"type": "STRUCT", "fieldSchemas": {"n": {"type": "INT64"}}})}


def read(sink, files, config=(), kind="Csv"):
    paths = {f"{name}.path": sink.files / name for name in ("input", "finished")}
    for path in paths.values():
        path.mkdir()
    for number, content in enumerate(files):
        (paths["input.path"] / f"{number:02}.csv").write_bytes(content)
    return Source(
        sink, f"SpoolDir{kind}SourceConnector", paths, {"empty.poll.wait.ms": 20, "input.file.pattern": ".*"}, dict(config)
    ).start()


def test_every_usual_way_to_save_a_table(sink):
    texts = [TABLE, ",\n" + TABLE + ",\n  \n\n", TABLE.replace("id,city", " id , city ").rstrip()]
    ways = itertools.product(texts, ("\n", "\r\n", "\r"), ("utf-8-sig", "utf-16", "utf-32", "cp1252"))
    files = [text.replace("\n", end).encode(encoding) for text, end, encoding in ways]
    source = read(sink, files, {"file.charset": "windows-1252"})
    source.messages(len(files) * 2)
    assert source.values() == ROWS * len(files)


@pytest.mark.parametrize(
    ("content", "config", "rows"),
    [
        (TABLE.replace(",", "þ").encode(), {"csv.separator.char": 254}, ROWS),
        (TABLE.encode("utf-16-be"), {"file.charset": "UTF-16BE"}, ROWS),
        (b"Order ID,CITY\n1,Leeds\n", DECLARED, [{"order_id": "1", "city": "Leeds"}]),
        (b"sep=,\n" + TABLE.encode(), {}, ROWS),
        (b"id,city\nnone,York\n1,Leeds\n", {"csv.skip.lines": 0}, [{"id": "none", "city": "York"}, {"id": "1", "city": "Leeds"}]),
        (b"note\na;b\n", {"csv.separator.char": 0}, [{"note": "a;b"}]),
        (b'id\n1\n\n""\n2\n\n', {}, [{"id": "1"}, {"id": ""}, {"id": "2"}]),
    ],
)
def test_settings_that_fit_the_file(sink, content, config, rows):
    source = read(sink, [content], config)
    source.messages(len(rows))
    assert source.values() == rows


@pytest.mark.parametrize(
    ("content", "config", "says"),
    [
        (b"id;city\n1;Leeds\n", {}, "csv.separator.char=59"),
        (b"id\tcity\n1\tLeeds\n", DECLARED, "csv.separator.char=9"),
        (b'"id";"city"\n', {}, "csv.separator.char"),
        (b"Orders,\nid,city\n1,Leeds\n", {}, "csv.skip.lines"),
        (b"Orders\nid,city\n1,Leeds\n", {}, "csv.skip.lines"),
        (b"Orders\n\nid;city\n1;Leeds\n", {}, "csv.skip.lines"),
        (b"# Exported\n# Source\nid,city\n1,Leeds\n", {}, "csv.skip.lines"),
        (b"Orders,January\nid,city\n1,Leeds\n", {}, "csv.skip.lines"),
        (b"sep=;\nid;city\n", {}, "csv.separator.char=59"),
        ("id¦city\n1¦Leeds\n".encode(), {}, "csv.separator.char=166"),
        (b"n\n1.23457E+15\n", WHOLE, "how a spreadsheet rounds"),
        (b"at\n01/02/24\n", TIMED | {"parser.timestamp.date.formats": "dd/MM/yyyy"}, "needs yy"),
        (b"PK\3\4\x14\0\x86", {}, "a workbook"),
        ("город\nМосква\n".encode("utf-16-le"), {}, "UTF-16"),
        (b"at\n1799523422\n", TIMED, "early in 1970"),
        (b"Orders,\norder_id,city\n", DECLARED, "the columns are Orders"),
        (b"order_id,town\n1,Leeds\n", DECLARED, "no column for city"),
        (b"order_id,city\n1,Leeds\n", DECLARED | {"csv.first.row.as.header": "false"}, "csv.first.row.as.header=true"),
        (TABLE.encode("cp1252"), {}, "line 2: the text is not UTF-8; set file.charset"),
        (TABLE.encode("cp1252"), {"file.charset": "ISO-8859-1"}, "line 3: the text is not ISO-8859-1, but may be windows-1252"),
        (TABLE.encode("utf-16-le"), {}, "UTF-16"),
    ],
)
def test_a_file_that_would_be_misread_is_refused(sink, content, config, says):
    read(sink, [content], config)
    sink.connect.await_task("source", "FAILED", says, 20)


def test_a_task_continues_a_file_after_its_encoding_is_corrected(sink):
    source = read(sink, [b"id,city\n0,Leeds\n" + TABLE.partition("\n")[2].encode("cp1252")])
    sink.connect.await_task("source", "FAILED", "file.charset")
    sink.connect.expect((200,), "PATCH", "/connectors/source/config", {"file.charset": "windows-1252"})
    sink.connect.await_task("source")
    source.messages(3)
    assert source.values() == [{"id": "0", "city": "Leeds"}, *ROWS]


def test_a_field_without_its_column_is_named(sink):
    read(sink, [b"order_id\n1\n"], DECLARED).await_activity("no column for city")


def test_a_json_member_is_not_dropped_silently(sink):
    source = read(sink, [b'{"order_id":"1","city":"York"}\n{"order_id":"2","town":"Leeds"}\n'], DECLARED, "Json")
    source.messages(2)
    source.await_activity("town")
    (sink.files / "input/later.json").write_text('{"order_id":"3","City":"Leeds"}')
    sink.connect.await_task("source", "FAILED", "'City' is spelled 'city'", 20)
