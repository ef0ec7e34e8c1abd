"""Which tables are published, and that the application does not notice it."""

import json

import pytest

from lib.pipelines.postgres_capture import Capture
from lib.services import millrace
from lib.targets.databases import USER, Postgres18

PARTITIONED = """CREATE TABLE p (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
    CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10);
    CREATE TABLE p2 (n int, id int NOT NULL); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (10) TO (20);
    INSERT INTO p VALUES (1, 0), (11, 0)"""


def ids(capture, table, count=0):
    return [(op, row and row["id"]) for op, row in capture.changes(table, count)]


def test_tables_whose_updates_would_fail_are_refused(capture):
    capture.run("CREATE TABLE late (id int PRIMARY KEY DEFERRABLE); CREATE TABLE bare (id int PRIMARY KEY)")
    capture.run("ALTER TABLE bare REPLICA IDENTITY NOTHING; INSERT INTO late VALUES (1)")
    if isinstance(capture.server, Postgres18):
        capture.run("CREATE TABLE computed (id int PRIMARY KEY, v int GENERATED ALWAYS AS (id) VIRTUAL)")
        capture.run("ALTER TABLE computed REPLICA IDENTITY FULL")
        assert '"computed" REPLICA IDENTITY DEFAULT;' in capture.node.worker.refusal(capture.config())
        capture.run("DROP TABLE computed")
    message = capture.node.worker.refusal(capture.config())
    assert '"late" REPLICA IDENTITY FULL;' in message and '"bare" REPLICA IDENTITY DEFAULT;' in message
    assert not capture.rows("SELECT 1 FROM pg_publication") and capture.slot("1") is None

    capture.start({"replica.identity.autoset.values": "public.late:FULL, public.b.*:INDEX bare_pkey"})
    capture.run("UPDATE late SET id = 2; INSERT INTO bare VALUES (3); DELETE FROM bare")
    assert ids(capture, "late", 4) == [("r", 1), ("d", 1), ("c", 2)]
    assert ids(capture, "bare", 3) == [("c", 3), ("d", 3)]


def test_validation_prints_statements_that_mend(capture, folder):
    capture.run(
        f"CREATE TABLE t (id int PRIMARY KEY); ALTER TABLE t OWNER TO postgres, ENABLE ROW LEVEL SECURITY; REVOKE ALL ON t FROM {USER}"
    )
    capture.run(f"ALTER ROLE {USER} NOREPLICATION; INSERT INTO t VALUES (1)")
    capture.run("CREATE TABLE u (id int PRIMARY KEY); ALTER TABLE u OWNER TO postgres; GRANT SELECT ON u TO PUBLIC")
    (settings := folder / "c.json").write_text(json.dumps(capture.config({"name": "c"})))
    _, message = millrace(capture.node, "connect", "validate", settings, "--url", capture.node.worker.url)
    statements = [line.rpartition("un: ")[2] for line in message.splitlines() if "un: " in line]
    assert len(statements) == 5, message
    capture.run("".join(statements))
    capture.start()
    capture.run(f"INSERT INTO t VALUES (2); ALTER ROLE {USER} NOBYPASSRLS")
    assert ids(capture, "t", 2) == [("r", 1), ("c", 2)]


def test_the_status_says_that_no_table_matches(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY)")
    capture.start({"table.include.list": "t"})
    capture.node.worker.await_task(capture.name, says="no table is captured")


@pytest.mark.parametrize("mode", ["initial", "no_data"])
def test_a_new_table_loses_no_row(capture, mode):
    """Not even that of a transaction that is open when the connector finds the table."""
    capture.run("CREATE TABLE first (id int PRIMARY KEY)")
    capture.start({"snapshot.mode": mode})
    capture.run("CREATE TABLE loose AS SELECT 1 AS id; CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
    with capture.server.session() as other:
        other.run("BEGIN; INSERT INTO t VALUES (2)")
        capture.run("CREATE TABLE sign AS TABLE t; ALTER TABLE sign ADD PRIMARY KEY (id); UPDATE loose SET id = 5")
        capture.changes("sign", 1)
        capture.run("INSERT INTO t VALUES (3); UPDATE loose SET id = 6; ALTER TABLE loose ADD PRIMARY KEY (id)")
        other.run("COMMIT")
    capture.wait(lambda: capture.copy("t") == [{"id": 1}, {"id": 2}, {"id": 3}] and capture.copy("loose") == [{"id": 6}])
    capture.run("DELETE FROM t WHERE id = 1")
    capture.wait(lambda: capture.copy("t") == [{"id": 2}, {"id": 3}])


def test_a_table_leaves_the_publication_while_it_has_no_key(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
    capture.start()
    capture.run("ALTER TABLE t DROP CONSTRAINT t_pkey")
    capture.node.worker.await_task(capture.name, says="table public.t has no usable replica identity")
    capture.run("UPDATE t SET n = 1; ALTER TABLE t ADD PRIMARY KEY (id)")
    assert capture.changes("t", 2) == [("r", {"id": 1, "n": 0}), ("r", {"id": 1, "n": 1})]


def test_partitions_have_their_own_topics_by_default(capture):
    capture.run(PARTITIONED)
    capture.start()
    capture.run("CREATE TABLE p3 PARTITION OF p FOR VALUES FROM (20) TO (30); INSERT INTO p VALUES (2), (21)")
    capture.run("CREATE TABLE sign (id int PRIMARY KEY); INSERT INTO sign VALUES (1)")
    capture.changes("sign", 1)
    assert [ids(capture, table) for table in ("p", "p1", "p2", "p3")] == [[], [("r", 1), ("c", 2)], [("r", 11)], [("c", 21)]]


@pytest.mark.parametrize("case", ["listed", "via_root", "publication_of_all_tables"])
def test_a_partitioned_table_has_one_topic(capture, case):
    capture.run(PARTITIONED + ("; CREATE PUBLICATION dbz_publication FOR ALL TABLES" if case.startswith("pub") else ""))
    settings = {"publish.via.partition.root": "true"} if case == "via_root" else {"table.include.list": "public.p"}
    capture.start(settings)
    capture.run("CREATE TABLE p3 PARTITION OF p FOR VALUES FROM (20) TO (30); INSERT INTO p VALUES (12, 1), (21, 2)")
    capture.run("TRUNCATE p1; TRUNCATE p")
    capture.catch_up()
    assert ids(capture, "p") == [("r", 1), ("r", 11), ("c", 12), ("c", 21), ("t", None)]
    assert {tuple(row) for _, row in capture.changes("p") if row} == {("id", "n")}
    assert ids(capture, "p1") == ids(capture, "p2") == ids(capture, "p3") == []


def test_an_heir_is_a_table_of_its_own(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE heir () INHERITS (t); INSERT INTO heir VALUES (1)")
    capture.start({"table.include.list": "public.t"})
    capture.run("UPDATE heir SET id = 2; INSERT INTO t VALUES (3)")
    assert ids(capture, "t", 1) == [("c", 3)]


def test_the_snapshot_obeys_the_filters_of_a_users_publication(capture):
    capture.run(
        """CREATE TABLE t (id int PRIMARY KEY, n int, secret text); CREATE TABLE other (id int PRIMARY KEY);
        INSERT INTO t VALUES (1, 0, 's'), (20, 0, 's'); INSERT INTO other VALUES (1);
        CREATE PUBLICATION mine FOR TABLE t (id, n) WHERE (id < 10)"""
    )
    capture.start({"publication.name": "mine", "publication.autocreate.mode": "disabled"})
    capture.run("INSERT INTO t VALUES (21, 1, 's'), (2, 1, 's')")
    assert capture.changes("t", 2) == [("r", {"id": 1, "n": 0}), ("c", {"id": 2, "n": 1})]
    assert capture.changes("other") == []


def test_two_connectors_create_one_publication(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
    with Capture(capture.node, capture.server) as second, capture.server.session() as holder:
        holder.run("BEGIN; LOCK pg_publication IN SHARE MODE")
        for each in (capture, second):
            each.node.worker.create(each.name, each.config({"slot.name": each.name}))
        capture.wait(lambda: len(capture.rows("SELECT 1 FROM pg_locks WHERE NOT granted")) == 2)
        holder.run("COMMIT")
        assert ids(capture, "t", 1) == ids(second, "t", 1) == [("r", 1)]
        capture.node.worker.remove(capture.name)


def test_a_dropped_publication_fails_the_task(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY)")
    capture.start()
    capture.run("DROP PUBLICATION dbz_publication; INSERT INTO t VALUES (1)")
    assert "dbz_publication" in capture.failure()
