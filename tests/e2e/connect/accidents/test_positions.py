"""Offsets that expire, and offsets that belong to another history of a topic, a table, a file or a database."""

import json
import shutil

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from lib.harness import assert_becomes, eventually
from lib.pipelines.connect import PLAIN_JSON, STRINGS, consume, produce, produce_in_transactions
from lib.services import await_services

FILE_SINK = {"connector.class": "FileStreamSink", "file": "out.txt", "topics": "t", **STRINGS}
on_both = pytest.mark.parametrize("server", ["postgres", "mariadb"], indirect=True)


@pytest.fixture
def admin(platform):
    client = AdminClient({"bootstrap.servers": platform.bootstrap})
    client.create_topics([NewTopic("t", 1)])["t"].result(30)
    return client


def back_up(platform, folder):
    platform.stop()
    shutil.copytree(platform.directory, folder / "backup")
    await_services(platform.start())


def restore(platform, folder):
    platform.stop()
    shutil.rmtree(platform.directory)
    (folder / "backup").rename(platform.directory)
    await_services(platform.start())


def recreate(admin):
    admin.delete_topics(["t"])["t"].result(30)
    admin.create_topics([NewTopic("t", 1)])["t"].result(30)


def lose_offsets(admin):
    """Has the effect of their expiry, which takes at least a minute."""
    assert eventually(lambda: admin.delete_consumer_groups(["connect-out"])["connect-out"].exception(30) is None, 30)


def metrics(platform):
    return platform.get("/metrics")[1]


def stop(platform, name):
    """Returns when the task has ended."""
    platform.worker.set_state(name, "stop")
    assert eventually(lambda: f'connector="{name}",task=' not in metrics(platform), 30)


def fails_also_after_a_restart(platform, name, says):
    worker = platform.worker
    worker.await_task(name, "FAILED", says)
    stop(platform, name)
    worker.set_state(name, "resume")
    assert eventually(lambda: f'task_failed{{connector="{name}",task="0"}} 1' in metrics(platform), 30)
    assert "millrace connect offsets" in worker.await_task(name, "FAILED", says)["trace"]


def set_offset(platform, offset):
    worker = platform.worker
    stop(platform, "out")
    position = {"partition": {"kafka_topic": "t", "kafka_partition": 0}, "offset": {"kafka_offset": offset}}
    worker.expect((200,), "PATCH", worker.path("out", "/offsets"), {"offsets": [position]})
    worker.set_state("out", "resume")


def await_lines(folder, *lines):
    assert_becomes(lambda: (folder / "out.txt").read_text().split(), list(lines), "the lines", 30)


@pytest.mark.parametrize("policy", ["earliest", "latest"])
def test_a_paused_sink_keeps_its_offsets_and_a_stopped_one_reports_their_loss(platform, admin, folder, policy):
    worker = platform.worker
    worker.create("out", FILE_SINK | {"consumer.override.auto.offset.reset": policy})
    worker.wait("out", lambda: worker.offsets("out"))
    produce(platform.bootstrap, "t", [b"a"])
    worker.await_committed("out", 1)
    worker.set_state("out", "pause")
    worker.await_task("out", "PAUSED")
    lose_offsets(admin)
    produce(platform.bootstrap, "t", [b"b"])
    worker.set_state("out", "resume")
    worker.await_committed("out", 2)
    await_lines(folder, "a", "b")

    stop(platform, "out")
    lose_offsets(admin)
    produce(platform.bootstrap, "t", [b"c"])
    worker.set_state("out", "resume")
    fails_also_after_a_restart(platform, "out", "had reached at least offset 2")
    set_offset(platform, 2)
    await_lines(folder, "a", "b", "c")


def test_records_that_were_deleted_unread_stop_a_sink(platform, admin, folder):
    worker = platform.worker
    produce(platform.bootstrap, "t", [b"a"])
    worker.create("out", FILE_SINK)
    worker.await_committed("out", 1)
    stop(platform, "out")
    produce(platform.bootstrap, "t", [b"gone", b"gone", b"kept"])
    (deletion,) = admin.delete_records([TopicPartition("t", 0, 3)]).values()
    deletion.result(30)
    worker.set_state("out", "resume")
    fails_also_after_a_restart(platform, "out", "offsets 1 to 2 of t-0 were deleted")
    assert worker.get("/health")[1]["status"] == "degraded"
    assert 'missed_records_total{connector="out",task="0"} 2' in metrics(platform)
    worker.create("out", FILE_SINK | {"behavior.on.missing.records": "warn"})
    await_lines(folder, "a", "kept")


def test_a_metric_shows_a_deleted_topic_of_the_worker(platform, admin):
    platform.worker.create("out", FILE_SINK)
    platform.worker.wait("out", lambda: consume(platform.bootstrap, "connect-offsets"))
    stop(platform, "out")  # a write at the moment of the deletion would create the topic again
    assert "millrace_connect_topics_missing 0" in metrics(platform)
    admin.delete_topics(["connect-offsets"])["connect-offsets"].result(30)
    assert eventually(lambda: "millrace_connect_topics_missing 1" in metrics(platform), 30)


def test_an_offset_beyond_the_end_is_rejected_also_when_the_topic_has_grown(platform, admin, folder):
    worker = platform.worker
    produce(platform.bootstrap, "t", [b"a"])
    worker.create("out", FILE_SINK)
    worker.await_committed("out", 1)
    set_offset(platform, 3)
    worker.await_task("out", "FAILED", "the partition ended before that")
    produce(platform.bootstrap, "t", [b"b", b"c", b"d"])
    fails_also_after_a_restart(platform, "out", "the partition ended before that")
    set_offset(platform, 1)
    await_lines(folder, "a", "b", "c", "d")


def test_a_topic_that_is_recreated_while_the_sink_is_stopped_is_read_from_its_start(platform, admin, folder):
    worker = platform.worker
    worker.create("out", FILE_SINK | {"consumer.override.auto.offset.reset": "latest"})
    worker.wait("out", lambda: worker.offsets("out"))
    produce(platform.bootstrap, "t", [b"old"])
    worker.await_committed("out", 1)
    stop(platform, "out")
    recreate(admin)
    produce(platform.bootstrap, "t", [b"a", b"b"])
    worker.set_state("out", "resume")
    await_lines(folder, "old", "a", "b")


def test_a_file_that_is_replaced_while_the_source_is_stopped_is_read_from_its_start(platform, folder):
    def lines():
        return [message.value() for message in consume(platform.bootstrap, "lines")]

    (folder / "in.txt").write_text("old\n")
    platform.worker.create("in", {"connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines", **STRINGS})
    platform.worker.wait("in", lambda: platform.worker.offsets("in"))
    stop(platform, "in")
    (folder / "in.txt").write_text("one\ntwo\n")
    platform.worker.set_state("in", "resume")
    assert_becomes(lines, [b"old", b"one", b"two"], "the lines", 30)


def test_a_sink_whose_file_is_deleted_creates_it_again(platform, folder):
    produce(platform.bootstrap, "t", [b"old"])
    platform.worker.create("out", FILE_SINK | {"behavior.on.target.loss": "ignore"})
    platform.worker.await_committed("out", 1)
    (folder / "out.txt").unlink()
    produce(platform.bootstrap, "t", [b"a", b"b"])
    eventually((folder / "out.txt").exists, 30)
    await_lines(folder, "a", "b")


def jdbc_sink(db, **more):
    return {"connector.class": "JdbcSinkConnector", "topics": "t", **PLAIN_JSON, **db.login(), **more}


def send_numbers(platform, numbers):
    produce(platform.bootstrap, "t", [json.dumps({"n": n}) for n in numbers])


def numbers_in(db):
    return [int(n) for (n,) in db.rows("SELECT n FROM t ORDER BY n")]


@pytest.mark.databases
@on_both
def test_rows_that_are_named_by_offset_survive_a_recreated_topic(platform, admin, db):
    db.run("CREATE TABLE t (a varchar(99), b int, c bigint, n int, PRIMARY KEY (a, b, c))")
    send_numbers(platform, range(3))
    platform.worker.create("out", jdbc_sink(db, **{"insert.mode": "upsert", "pk.mode": "kafka", "pk.fields": "a,b,c"}))
    platform.worker.await_committed("out", 3)
    recreate(admin)
    send_numbers(platform, range(3, 8))
    assert_becomes(lambda: numbers_in(db), list(range(8)), "the rows", 30)


@pytest.mark.databases
@pytest.mark.settings("connect.offset.flush.interval.ms=600000", "group.min.session.timeout.ms=1000")
@on_both
def test_inserts_are_not_repeated_after_a_kill(platform, admin, db):
    db.run("CREATE TABLE t (n int)")
    platform.worker.create("out", jdbc_sink(db, **{"consumer.override.session.timeout.ms": 2000}))
    for part in range(0, 3), range(3, 6):
        send_numbers(platform, part)
        assert_becomes(lambda: numbers_in(db), list(range(part.stop)), "the rows", 30)  # noqa: B023
    platform.kill()
    platform.start()
    send_numbers(platform, [6])
    assert eventually(lambda: 6 in numbers_in(db), 60)
    assert numbers_in(db) == list(range(7))


@pytest.mark.databases
@on_both
def test_a_sink_notices_that_its_database_was_restored(platform, admin, db):
    db.run("CREATE TABLE t (n int)")
    send_numbers(platform, range(2))
    platform.worker.create("out", jdbc_sink(db))
    platform.worker.await_committed("out", 2)
    db.stop()
    db.spawn(["cp", "-a", db.data, backup := db.home / "backup"]).wait()
    db.start()
    send_numbers(platform, range(2, 4))
    platform.worker.await_committed("out", 4)
    db.stop()
    shutil.rmtree(db.data)
    backup.rename(db.data)
    db.start()
    send_numbers(platform, [4])
    fails_also_after_a_restart(platform, "out", "set the offset to 2")
    set_offset(platform, 2)
    assert_becomes(lambda: numbers_in(db), list(range(5)), "the rows", 30)


@pytest.mark.databases
@pytest.mark.settings("group.min.session.timeout.ms=1000")
@pytest.mark.parametrize("server", ["postgres"], indirect=True)
@pytest.mark.parametrize(
    "transactions",
    [[range(100, 102)], [range(100, 109)], [range(100, 104), range(104, 107)]],
    ids=["shorter", "another record", "a marker"],
)
def test_a_sink_notices_that_the_brokers_were_restored(platform, admin, db, folder, transactions):
    db.run("CREATE TABLE t (n int)")
    send_numbers(platform, range(2))
    platform.worker.create("out", jdbc_sink(db))
    platform.worker.await_committed("out", 2)
    platform.worker.set_state("out", "pause")
    back_up(platform, folder)
    platform.worker.set_state("out", "resume")
    send_numbers(platform, range(2, 7))
    platform.worker.await_committed("out", 7)
    restore(platform, folder)
    produce_in_transactions(platform.bootstrap, "t", [[json.dumps({"n": n}) for n in numbers] for numbers in transactions])
    later = range(100, transactions[-1].stop)
    platform.worker.set_state("out", "resume")
    fails_also_after_a_restart(platform, "out", "that the topic no longer has")
    assert platform.worker.offsets("out")[0]["offset"] == {"kafka_offset": 2}
    set_offset(platform, 2)
    assert_becomes(lambda: numbers_in(db), [*range(7), *later], "the rows", 30)


@pytest.mark.databases
@on_both
def test_a_sink_notices_a_restore_to_a_time_before_its_first_offset(platform, admin, db, folder):
    db.run("CREATE TABLE t (n int)")
    send_numbers(platform, range(3))
    back_up(platform, folder)
    platform.worker.create("out", jdbc_sink(db))
    platform.worker.await_committed("out", 3)
    restore(platform, folder)
    platform.worker.create("out", jdbc_sink(db))
    fails_also_after_a_restart(platform, "out", "the sink has no offset for them")
    set_offset(platform, 3)
    send_numbers(platform, [3])
    assert_becomes(lambda: numbers_in(db), list(range(4)), "the rows", 30)


@pytest.mark.databases
@pytest.mark.settings("group.min.session.timeout.ms=1000", "log.cleaner.backoff.ms=100")
@pytest.mark.parametrize("server", ["postgres"], indirect=True)
def test_a_sink_does_not_guess_after_compaction_has_removed_the_last_stored_offset(platform, db, folder):
    def send(keys):
        produce(platform.bootstrap, "t", [{"key": str(n), "value": json.dumps({"n": n})} for n in keys])

    def is_compacted():
        send([0])  # rolls the segment
        return 6 not in [message.offset() for message in consume(platform.bootstrap, "t")]

    compacted = {"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"}
    admin = AdminClient({"bootstrap.servers": platform.bootstrap})
    admin.create_topics([NewTopic("t", 1, config=compacted)])["t"].result(30)
    db.run("CREATE TABLE t (n int)")
    send(range(2))
    platform.worker.create("out", jdbc_sink(db))
    platform.worker.await_committed("out", 2)
    platform.worker.set_state("out", "pause")
    back_up(platform, folder)
    platform.worker.set_state("out", "resume")
    send(range(2, 7))
    platform.worker.await_committed("out", 7)
    restore(platform, folder)
    send([*range(100, 105), 104])
    assert eventually(is_compacted, 30, 0.2)
    platform.worker.set_state("out", "resume")
    fails_also_after_a_restart(platform, "out", "cannot check whether the brokers were restored")
    set_offset(platform, 2)
    assert eventually(lambda: {*range(100, 105)} <= {*numbers_in(db)}, 30)


@pytest.mark.databases
@pytest.mark.parametrize("server", ["postgres"], indirect=True)
def test_a_sink_notices_a_restore_that_keeps_its_connection(platform, admin, db):
    db.run("CREATE TABLE t (n int)")
    send_numbers(platform, [0])
    platform.worker.create("out", jdbc_sink(db))
    platform.worker.await_committed("out", 1)
    db.run("CREATE TABLE saved AS TABLE millrace_sink_offsets")
    send_numbers(platform, [1, 2])
    platform.worker.await_committed("out", 3)
    db.run("DELETE FROM t WHERE n > 0; DELETE FROM millrace_sink_offsets; INSERT INTO millrace_sink_offsets TABLE saved")
    send_numbers(platform, [3])
    platform.worker.await_task("out", "FAILED", "set the offset to 1")


@pytest.mark.databases
@pytest.mark.parametrize("server", ["postgres"], indirect=True)
def test_another_table_of_offsets_is_no_restore(platform, admin, db):
    db.run("CREATE TABLE t (n int)")
    for n, table in enumerate(["first", "second"]):
        platform.worker.create("out", jdbc_sink(db, **{"offsets.table": table}))
        assert eventually(lambda: platform.log().count("starting task out-0") > n, 30)  # noqa: B023
        send_numbers(platform, [n])
        platform.worker.await_committed("out", n + 1)
    assert numbers_in(db) == [0, 1]


@pytest.mark.databases
@on_both
@pytest.mark.parametrize("accident", ["emptied", "recreated", "numbers of its own", "none"])
def test_the_jdbc_source_notices_numbers_that_start_again(platform, db, accident):
    def ids():
        return [json.loads(message.value())["id"] for message in consume(platform.bootstrap, "t")]

    is_postgres, worker = db.product == "postgresql", platform.worker
    counter = "int" if accident == "numbers of its own" else "serial"
    db.run(create := f"CREATE TABLE t (id {counter} PRIMARY KEY, v int)")
    db.run("INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)" if counter == "int" else "INSERT INTO t (v) VALUES (0), (0), (0)")
    config = {"connector.class": "JdbcSourceConnector", "mode": "incrementing", "incrementing.column.name": "id"}
    worker.create("in", config | {"poll.interval.ms": 50, **PLAIN_JSON, **db.login()})
    worker.wait("in", lambda: worker.offsets("in"))
    if accident == "none":
        db.run("DELETE FROM t WHERE id > 1")
        stop(platform, "in")
        worker.set_state("in", "resume")
        worker.await_task("in", says="waiting for the next poll")
        db.run("INSERT INTO t (v) VALUES (0)")
        return assert_becomes(ids, [1, 2, 3, 4], "the rows", 30)
    if accident == "numbers of its own":
        db.run("DELETE FROM t")
        stop(platform, "in")
        worker.set_state("in", "resume")
        worker.await_task("in", says="waiting for the next poll")
        db.run("INSERT INTO t VALUES (1, 1)")
    else:
        stop(platform, "in")
        db.run(f"DROP TABLE t; {create}" if accident == "recreated" else "TRUNCATE t" + " RESTART IDENTITY" * is_postgres)
        # Only PostgreSQL can tell a recreated table whose numbers have passed the offset.
        db.run("INSERT INTO t (v) VALUES (1)" + ", (1)" * (4 if is_postgres and accident == "recreated" else 0))
        worker.set_state("in", "resume")
    worker.await_task("in", "FAILED", "Reset the offsets")
    db.run("INSERT INTO t VALUES (9, 1)")
    fails_also_after_a_restart(platform, "in", "Reset the offsets")
    stop(platform, "in")
    worker.expect((200,), "DELETE", worker.path("in", "/offsets"))
    worker.set_state("in", "resume")
    assert_becomes(lambda: ids()[3:], [int(n) for (n,) in db.rows("SELECT id FROM t ORDER BY id")], "the rows", 30)
