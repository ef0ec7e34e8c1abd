"""Plug-ins from a shared library: the example of the manual."""

import json
import pathlib
import subprocess

import pytest

from lib.harness import ROOT, eventually
from lib.pipelines.connect import Worker, consume, produce


def compile_library(folder, *flags):
    (plugins := folder / "plugins").mkdir()
    source = ROOT / "docs/examples/connect_plugins.c"
    subprocess.run(["cc", "-shared", "-fPIC", f"-I{ROOT}/include", *flags, source, "-o", plugins / "example.so"], check=True)
    return f"plugin.path=/no/java/here,{plugins}"


@pytest.mark.settings("group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=2")
def test_one_plugin_of_each_kind(broker, folder):
    bootstrap = f"127.0.0.1:{broker.port}"
    with Worker(folder, bootstrap, [compile_library(folder), "offset.storage.partitions=1"]).start() as worker:
        connect = worker.http
        listed = {entry["class"]: entry for entry in connect.get("/connector-plugins?connectorsOnly=false")[1]}
        shout = listed["com.example.Shout"]
        assert [shout[key] for key in ("type", "version", "licence", "author")] == ["transformation", "1.0", "MIT", "Example Ltd"]

        counter = {"connector.class": "Counter", "topic": "t", "count": 2, "transforms": "s", "transforms.s.type": "Shout"}
        assert "transforms.s.field: a value is required" in connect.refusal(counter)
        connect.create("in", {**counter, "transforms.s.field": "name"})
        connect.wait("in", lambda: len(consume(bootstrap, "t")) == 2)
        second = json.loads(consume(bootstrap, "t")[1].value())
        assert second["payload"] == {"n": 1, "name": "RECORD 1"} and second["schema"]["fields"][0]["type"] == "int8"
        # It goes on at its offset, until a value does not fit the schema that it claims.
        connect.expect((200,), "PATCH", "/connectors/in/config", {"count": 200})
        connect.await_task("in", "FAILED", "field n")
        assert [json.loads(m.value())["payload"]["n"] for m in consume(bootstrap, "t")] == list(range(128))

        produce(bootstrap, "texts", [b"a", {"key": b"tombstone"}, b"\xff", b"d"])
        sink = {"connector.class": "Numbered", "topics": "texts", "key.converter": "Verbatim", "value.converter": "Verbatim"}
        assert "allowed.paths" in connect.refusal({**sink, "file": "/etc/out"})
        connect.create("out", {**sink, "file": "out", "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "dead"})
        connect.await_committed("out", 4)
        assert (folder / "out").read_text() == "0 a\n3 d\n"
        assert {message.value() for message in consume(bootstrap, "dead")} == {None, b"\xff"}


def test_a_library_without_plugins_stops_the_start(folder):
    worker = Worker(folder, "127.0.0.1:1", [compile_library(folder, "-Dmillrace_connect_plugins=other")])
    code, said = worker.run_to_end(60)
    assert code == 2 and "example.so" in said and "millrace_connect_plugins" in said


@pytest.mark.long_platform
def test_a_task_that_never_returns_does_not_keep_the_worker(broker, folder):
    (folder / "stuck.h").write_text("#include <stdlib.h>\n#include <unistd.h>\n#define atoll(text) pause()\n")
    with Worker(folder, f"127.0.0.1:{broker.port}", [compile_library(folder, "-include", folder / "stuck.h")]).start() as worker:
        worker.http.create("in", {"connector.class": "Counter", "topic": "t"})
        threads = pathlib.Path(f"/proc/{worker.process.pid}/task")
        assert eventually(lambda: any("pause" in path.read_text() for path in threads.glob("*/wchan")), 60)
        assert worker.stop(120) == 0 and "task in-0 has not stopped" in worker.log()
