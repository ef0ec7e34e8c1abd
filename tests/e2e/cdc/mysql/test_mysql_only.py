"""What only MySQL keeps from the connector: the text of some labels, and which commits other sessions see."""

import contextlib
import json

import pytest

from lib.harness import poll_until
from lib.pipelines.binlog_capture import MYSQL_8
from lib.pipelines.connect import produce

pytestmark = pytest.mark.parametrize("server_class", [MYSQL_8], indirect=True)


@contextlib.contextmanager
def unfinished_commit(capture, statement):
    """The statement is in the log, but other sessions do not see it."""
    if not capture.server.rows("SELECT 1 FROM mysql.plugin WHERE name = 'rpl_semi_sync_source'"):
        capture.run("INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'")
    capture.run("SET GLOBAL rpl_semi_sync_source_timeout = 200000, GLOBAL rpl_semi_sync_source_enabled = 1")
    with capture.server.session() as writer:
        writer.send(statement)
        try:
            yield
        finally:
            capture.run("SET GLOBAL rpl_semi_sync_source_enabled = 0")
        writer.finish()


def test_a_label_is_found_before_its_commit_is_visible(capture):
    capture.run("SET NAMES utf8mb4; CREATE TABLE t (id int PRIMARY KEY, e enum('😀', '😁') CHARSET utf8mb4)")
    capture.start()
    with unfinished_commit(capture, "INSERT INTO t VALUES (1, 2)"):
        capture.wait(lambda: capture.latest() == {(1,): {"id": 1, "e": "😁"}})


def test_a_label_that_no_row_had_at_the_start_arrives_whole(capture):
    labels = "('😀', '😁', 'what?') CHARSET utf8mb4"
    capture.run(f"SET NAMES utf8mb4; CREATE TABLE t (id int PRIMARY KEY, e enum{labels}, s set{labels})")
    capture.run(f"CREATE TABLE keyed (e enum{labels} PRIMARY KEY)")
    capture.start()
    capture.run("INSERT INTO t VALUES (1, 2, 5), (2, 3, 2)")
    assert capture.changes() == [("c", 1, "😁", "😀,what?"), ("c", 2, "what?", "😁")]
    capture.stop()
    capture.run("INSERT INTO keyed VALUES (1); DELETE FROM keyed")
    capture.resume()
    assert "which no row has any more" in capture.failure()


def test_a_question_mark_that_ddl_or_a_row_has_shown_does_not_stop_the_task(capture):
    columns = "(e enum('why?', 'what?') CHARSET utf8mb4 PRIMARY KEY)"
    capture.run(f"CREATE TABLE early {columns}; INSERT INTO early VALUES (2)")
    capture.start()
    capture.run(f"CREATE TABLE late {columns}; ALTER TABLE early ADD v int")
    capture.catch_up()
    capture.stop()
    capture.run("DELETE FROM early; INSERT INTO late VALUES (1); DELETE FROM late")
    capture.resume()
    assert capture.changes("early") == [("r", "what?"), ("d", "what?", None)]
    assert capture.changes("late") == [("c", "why?"), ("d", "why?")]


def test_the_question_marks_of_a_statement_that_the_server_has_written_are_not_believed(capture):
    capture.run(
        "SET NAMES utf8mb4; CREATE TABLE model (id int, e enum('😀', '😁') CHARSET utf8mb4); INSERT INTO model VALUES (1, 2)"
    )
    capture.start()
    capture.run("CREATE TABLE t (PRIMARY KEY (id)) SELECT * FROM model")
    assert capture.changes() == [("c", 1, "😁")]


def test_a_snapshot_waits_for_a_commit_that_is_logged_but_not_visible(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)")
    capture.start({"signal.enabled.channels": "kafka"})
    with unfinished_commit(capture, "UPDATE t SET v = 2"):
        capture.wait(lambda: capture.latest() == {(1,): {"id": 1, "v": 2}})
        signal = json.dumps({"type": "execute-snapshot", "data": {"data-collections": ["demo.t"]}})
        produce(capture.node.bootstrap, f"{capture.name}-signal", [{"key": capture.name, "value": signal}])
        capture.wait(lambda: "signal_offset" in capture.offset())
        assert not poll_until(lambda: len(capture.records("demo.t")) > 2, 3), "the row was read before its commit ended"
    capture.wait(lambda: len(capture.records("demo.t")) > 2)
    assert capture.latest() == {(1,): {"id": 1, "v": 2}}
