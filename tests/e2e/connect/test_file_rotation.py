"""The file source, and files that are rotated while it is not running."""

import contextlib
import gzip
import shutil

import pytest

from lib.harness import assert_becomes, eventually
from lib.pipelines.connect import STRINGS, consume


class Log:
    def __init__(self, platform, folder):
        self.platform, self.worker, self.path = platform, platform.worker, folder / "app.log"
        self.append("a")
        self.worker.create("in", {"connector.class": "FileStreamSource", "file": "app.log", "topic": "t", **STRINGS})
        self.worker.wait("in", lambda: self.worker.offsets("in"))

    def append(self, line):
        with self.path.open("a") as file:
            print(line, file=file)

    def rotate(self, copies):
        if (first := self.path.with_name("app.log.1")).exists():
            first.rename(self.path.with_name("app.log.2"))
        (shutil.copy if copies else shutil.move)(self.path, first)
        self.path.write_text("")

    @contextlib.contextmanager
    def stopped(self):
        self.worker.set_state("in", "stop")
        assert eventually(lambda: 'connector="in",task=' not in self.platform.get("/metrics")[1], 30)
        yield
        self.worker.set_state("in", "resume")

    def await_lines(self, lines):
        assert_becomes(lambda: [m.value().decode() for m in consume(self.platform.bootstrap, "t")], list(lines), "the lines", 30)


@pytest.fixture
def log(platform, folder):
    return Log(platform, folder)


@pytest.mark.parametrize("copies", [False, True], ids=["renamed", "copied and truncated"])
def test_lines_before_two_rotations_arrive(log, copies):
    with log.stopped():
        for line in "bc":
            log.append(line)
            log.rotate(copies)
        log.append("d")
    log.await_lines("abcd")
    log.append("e")
    log.rotate(copies)
    log.append("f")
    log.await_lines("abcdef")
    assert "skipped" not in log.worker.tasks("in")[0]


def test_a_rotated_file_that_cannot_be_read_stops_the_source(log, folder):
    with log.stopped():
        log.append("b")
        (folder / "app.log.1.gz").write_bytes(gzip.compress(log.path.read_bytes()))
        log.path.unlink()
        log.append("c")
    log.worker.await_task("in", "FAILED", "Put the uncompressed file beside the new one")
    (folder / "app.log.1").write_bytes(gzip.decompress((folder / "app.log.1.gz").read_bytes()))
    log.worker.expect((204,), "POST", "/connectors/in/tasks/0/restart")
    log.await_lines("abc")


def test_a_file_that_was_overwritten_is_reported(log):
    with log.stopped():
        log.path.write_text("x\n")
    log.await_lines("ax")
    assert_becomes(lambda: log.worker.tasks("in")[0].get("skipped"), 1, "the count in the status")
