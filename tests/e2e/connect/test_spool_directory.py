"""The spool directory sources. Python's csv module writes the files."""

import csv
import io
import json
import os
import pathlib
import random
import tempfile

import pytest

from lib.pipelines.connect import Worker
from lib.targets.devices import Source


def spool(sink, kind, *parts):
    paths = {f"{name}.path": sink.files / name for name in ("input", "finished", "error")}
    for path in paths.values():
        path.mkdir(exist_ok=True)
    return Source(sink, f"SpoolDir{kind}SourceConnector", paths, {"empty.poll.wait.ms": 20}, *parts)


def drop(folder, name, content):
    (folder / "unfinished").write_bytes(content if isinstance(content, bytes) else content.encode())
    (folder / "unfinished").rename(folder / "input" / name)


def await_files(source, folder, *names):
    source.wait(lambda: {str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file()} == set(names))


def struct(**fields):
    return json.dumps({"type": "STRUCT", "fieldSchemas": fields})


def logical(kind, name, **more):
    return {"type": kind, "name": f"org.apache.kafka.connect.data.{name}", **more}


def test_csv_files_are_read_and_moved(sink, folder):
    dice, text = random.Random(1), io.StringIO()
    rows = [[str(n), *("".join(dice.choices('ab ,"\n\r\\ü', k=dice.randrange(90))) for _ in "ab")] for n in range(4000)]
    csv.writer(text).writerows([["id", "a", "b"], *rows])
    source = spool(sink, "Csv", {"schema.generation.key.fields": "id"})
    (folder / "input/link.csv").symlink_to("/etc/passwd")
    drop(folder, "other.txt", "id\n1\n")
    drop(folder, "a.csv", "\ufeff" + text.getvalue())
    drop(folder, "empty.csv", "")
    await_files(source.start(), folder / "finished", "a.csv", "empty.csv")
    drop(folder, "a.csv", "c,id\n\nsame name,7")
    await_files(source, folder / "finished", "a.csv", "a.csv.1", "empty.csv")
    assert source.values() == [*({"id": n, "a": a, "b": b} for n, a, b in rows), {"c": "same name", "id": "7"}]
    last = source.messages()[-1]
    assert last.key() == b"Struct{id=7}" and {("file.name", b"a.csv"), ("file.offset", b"1")} < set(last.headers())
    source.wait(lambda: sink.connect.offsets("source") == [])


def test_a_file_is_read_when_its_writer_has_closed_it(sink, folder):
    source = spool(sink, "LineDelimited").start()
    with (folder / "input/a.txt").open("w") as file:
        print(*range(1, 501), 50, sep="\n", end="", file=file, flush=True)
        drop(folder, "b.txt", "0")
        await_files(source, folder / "finished", "b.txt")
        source.await_activity("a.txt is complete")
        print(1, *range(502, 1001), sep="\n", file=file)
    await_files(source, folder / "finished", "a.txt", "b.txt")
    assert source.values() == list(range(1001))


def test_a_backslash_is_an_ordinary_character(sink, folder):
    source = spool(sink, "Csv")
    assert "csv.rfc.4180.parser.enabled" not in source.config
    drop(folder, "a.csv", "share,folder\n" + r'"\\server\share","C:\"')
    assert source.start().values(1) == [{"share": r"\\server\share", "folder": "C:\\"}]


@pytest.mark.parametrize("kind", ["Csv", "Json"])
def test_declared_types(sink, folder, kind):
    schema = struct(
        id={"type": "INT64"},
        price=logical("BYTES", "Decimal", parameters={"scale": "2"}),
        at=logical("INT64", "Timestamp"),
        day=logical("INT32", "Date", isOptional=True),
        tags={"type": "ARRAY", "valueSchema": {"type": "STRING"}, "isOptional": True},
    )
    own = {
        "value.schema": schema,
        "timestamp.mode": "FIELD",
        "timestamp.field": "at",
        "value.converter.decimal.format": "NUMERIC",
    }
    own |= {
        "parser.timestamp.date.formats": "dd.MM.yyyy HH:mm",
        "parser.timestamp.timezone": "Europe/Berlin",
        "file.charset": "ISO-8859-1",
    }
    dialect = {"csv.separator.char": 59, "csv.skip.lines": 1, "csv.escape.char": 92}
    source = spool(sink, kind, own, dialect if kind == "Csv" else {}).start()
    drop(
        folder,
        "a.csv",
        b'a "title\nPRICE;id;at;day;tags\n12345678901234567.89;1;17.05.2024 14:00;1969-12-31; "[\\"\xfc\\"]"\n'
        b"2;2;2024-05-17T12:00:00Z;;\n",
    )
    drop(
        folder,
        "a.json",
        b'{"price": 12345678901234567.89, "id": 1,\n "at": "17.05.2024 14:00", "day": "1969-12-31", "tags": ["\xfc"]}\n'
        b'{"id": "2", "price": 2, "at": "2024-05-17T12:00:00Z", "day": null}',
    )
    assert [(m.timestamp()[1], m.value().decode()) for m in source.messages(2)] == [
        (1715947200000, '{"id":1,"price":12345678901234567.89,"at":1715947200000,"day":-1,"tags":["ü"]}'),
        (1715947200000, '{"id":2,"price":2.00,"at":1715947200000,"day":null,"tags":null}'),
    ]


def test_a_date_with_an_offset_is_the_day_that_is_written(sink, folder):
    own = {"value.schema": struct(day=logical("INT32", "Date")), "parser.timestamp.date.formats": "dd.MM.yyyyXXX"}
    source = spool(sink, "Csv", own).start()
    drop(folder, "a.csv", b"day\n1970-01-03+02:00\n1970-01-03T23:30:00-02:00\n03.01.1970+01:00\n")
    assert [message.value() for message in source.messages(3)] == [b'{"day":2}'] * 3


@pytest.mark.devices
@pytest.mark.parametrize("kind", ["Json", "SchemaLessJson", "LineDelimited"])
def test_json_lines(sink, folder, kind):
    source = spool(sink, kind, {"cleanup.policy": "DELETE"}).start()
    drop(folder, "a.txt" if kind == "LineDelimited" else "a.json", '{"a": "}"}\r\n{"a": null, "later": [1]}\n')
    await_files(source, folder / "input")
    assert source.values() == [{"a": "}"}, {"a": None, "later": "[1]" if kind == "Json" else [1]}]


@pytest.mark.devices
def test_broken_files(sink, folder):
    source = spool(sink, "Csv", {"value.schema": struct(n={"type": "INT8"})})
    rows = {
        "a.csv": b"300,x",
        "b.csv": b"1,x,y",
        "c.csv": b'1,"open',
        "d.csv": b"1,\xff",
        "e.csv": b'1,"x"y',
        "f.csv": b"x" * 17_000_000,
    }
    for name, row in rows.items():
        drop(folder, name, b'n,t\n5,"two\nlines"\n' + row + b"\n6,x\n")
    source.start().await_activity("a.csv, line 4: field n", "FAILED")
    source.config["halt.on.error"] = "false"
    source.start("6 files moved to error.path")
    await_files(source, folder / "error", *rows)
    assert source.values() == [{"n": 5}] * 6 and sink.connect.tasks("source")[0]["skipped"] == 6
    for key, value in [
        ("input.path", "/etc"),
        ("finished.path", f"{folder}/input/"),
        ("value.schema", "{}"),
        ("input.file.pattern", "*.csv"),
    ]:
        assert key in spool(sink, "Csv", {key: value}).refusal()


@pytest.mark.devices
def test_files_that_stay_are_read_once(sink, folder):
    source = spool(sink, "LineDelimited", {"cleanup.policy": "NONE", "files.sort.attributes": "LengthDesc"})
    drop(folder, "a.txt", "11")
    drop(folder, "b.txt", "222")
    source.start("waiting for files").kill_and_start("waiting for files")
    drop(folder, "a.txt", "3")
    assert source.values(3) == [222, 11, 3]


@pytest.mark.devices
def test_subfolders_ages_and_another_file_system(sink, folder):
    with tempfile.TemporaryDirectory(dir="/dev/shm") as other:
        sink.worker.settings.append(f"allowed.paths={folder},{other}")
        own = {
            "input.path.walk.recursively": "true",
            "cleanup.policy.maintain.relative.path": "true",
            "file.minimum.age.ms": 3_600_000,
        }
        source = spool(sink, "LineDelimited", own, {"cleanup.policy": "MOVEBYDATE", "finished.path": other})
        (folder / "input/sub").mkdir()
        drop(folder, "new.txt", "1")
        drop(folder, "sub/old.txt", "2")
        os.utime(folder / "input/sub/old.txt", (0, 86_400))
        source.kill_and_start()
        await_files(source, folder / "input", "new.txt")
        assert source.values() == [2] and pathlib.Path(other, "1970-01-02/sub/old.txt").read_text() == "2"


@pytest.mark.devices
@pytest.mark.parametrize("exactly_once", ["disabled", "enabled"])
def test_kills_of_worker_and_broker(sink, folder, exactly_once):
    own = ["offset.storage.partitions=1", "status.storage.partitions=1", "offset.flush.interval.ms=10", "session.timeout.ms=3000"]
    own += ["heartbeat.interval.ms=300", "scheduled.rebalance.max.delay.ms=0", f"exactly.once.source.support={exactly_once}"]
    source = spool(sink, "Csv", {"tasks.max": 2, "batch.size": 200})
    with Worker(folder, sink.bootstrap, own, "member").start() as worker:
        source.connect = worker.http
        source.start()
        for turn, victim in enumerate([worker, sink.broker, worker, worker]):
            for first in range(turn * 40_000, (turn + 1) * 40_000, 10_000):
                drop(folder, f"{first}.csv", "n\n" + "".join(f"{n}\n" for n in range(first, first + 10_000)))
            count = source.count()
            source.wait(lambda: source.count() > count or not os.listdir(folder / "input"))
            victim.kill()
            victim.start()
        await_files(source, folder / "input")
        numbers = [int(value["n"]) for value in source.values()]
    assert sorted(numbers if exactly_once == "enabled" else set(numbers)) == list(range(160_000))


@pytest.mark.devices
def test_skipped_lines_end_as_rows_do_and_a_time_is_read_whole(sink, folder):
    own = {"value.schema": struct(at=logical("INT64", "Timestamp")), "csv.skip.lines": 2}
    source = spool(sink, "Csv", own, {"parser.timestamp.date.formats": "yyyy-MM-dd,yyyy-MM-dd HH:mm"}).start()
    for name, end in {"a.csv": "\r", "b.csv": "\r\n", "c.csv": "\n"}.items():
        drop(folder, name, end.join(["title", "subtitle", "at", "1970-01-01 00:01", "1970-01-01 01:02+01:00"]))
    await_files(source, folder / "finished", "a.csv", "b.csv", "c.csv")
    assert source.values() == [{"at": 60_000}, {"at": 120_000}] * 3


@pytest.mark.devices
def test_what_is_not_read_shows_in_the_status(sink, folder):
    source = spool(sink, "Json", {"value.schema": struct(s={"type": "STRING", "isOptional": True})})
    drop(folder, os.fsdecode(b"caf\xe9.json"), "{}")
    source.start("1 names are not UTF-8")
    drop(folder, "a.json", '{}\n{"s": null, "other": 1}\n{"other": 1}\n')
    source.await_activity("line 3: no member has the name of a field of value.schema. The topic has the 2 rows", "FAILED")
