"""A table is followed by its oid and by its place in the publication, also while the connector is stopped."""

import os
import signal

import pytest

ALL_TABLES = "CREATE PUBLICATION dbz_publication FOR ALL TABLES"
GONE = "rows may have been removed from"
PARTITIONED = """CREATE TABLE {t} (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
    CREATE TABLE {t}_low PARTITION OF {t} FOR VALUES FROM (0) TO (2);
    CREATE TABLE {t}_high PARTITION OF {t} FOR VALUES FROM (2) TO (3)"""
FILLED = "CREATE TABLE {t}_new (LIKE {t} INCLUDING ALL); INSERT INTO {t}_new VALUES (1, 'new'), (3, 'new')"
EXTRA = "CREATE TABLE {t}_extra (LIKE {t} INCLUDING ALL); INSERT INTO {t}_extra VALUES (3, 'new')"
ATTACH_EXTRA = "ALTER TABLE {t} ATTACH PARTITION {t}_extra FOR VALUES FROM (3) TO (4)"

# Each table begins with the rows 1 and 2. The name of a case is that of its table.
MIGRATIONS = {
    "dropped": (f"{FILLED}; BEGIN; DROP TABLE {{t}}; ALTER TABLE {{t}}_new RENAME TO {{t}}; COMMIT"),
    "swapped": (f"{FILLED}; ALTER TABLE {{t}} RENAME TO {{t}}_old; ALTER TABLE {{t}}_new RENAME TO {{t}}"),
    "recreated": ("DROP TABLE {t}; CREATE TABLE {t} (id int PRIMARY KEY, v text); INSERT INTO {t} VALUES (1, 'new')"),
    "loaded": (
        """BEGIN; DROP TABLE {t}; CREATE UNLOGGED TABLE {t} (id int PRIMARY KEY, v text); INSERT INTO {t} VALUES (1, 'new');
        ALTER TABLE {t} SET LOGGED; COMMIT"""
    ),
    "away": (
        """BEGIN; ALTER TABLE {t} RENAME TO {t}_away; UPDATE {t}_away SET v = 'new'; DELETE FROM {t}_away WHERE id = 2;
        ALTER TABLE {t}_away RENAME TO {t}; COMMIT"""
    ),
    "moved": (
        "BEGIN; ALTER TABLE {t} SET SCHEMA admin; UPDATE admin.{t} SET v = 'new'; ALTER TABLE admin.{t} SET SCHEMA public; COMMIT"
    ),
    "vacuumed": ("VACUUM FULL {t}; ALTER TABLE {t} ADD CHECK (id > 0); UPDATE {t} SET v = 'new'"),
    "p_unlogged": (
        "BEGIN; ALTER TABLE {t}_high SET UNLOGGED; UPDATE {t}_high SET v = 'new'; ALTER TABLE {t}_high SET LOGGED; COMMIT"
    ),
    "p_vacuumed": ("VACUUM FULL {t}"),
    "p_attached": (f"{EXTRA}; {ATTACH_EXTRA}"),
    "p_attached_at_once": (f"BEGIN; {EXTRA}; {ATTACH_EXTRA}; COMMIT"),
    "p_detached": ("ALTER TABLE {t} DETACH PARTITION {t}_high; UPDATE {t}_high SET id = 1"),
    "p_dropped": ("DROP TABLE {t}_high"),
    "p_reattached": (
        """BEGIN; ALTER TABLE {t} DETACH PARTITION {t}_high; UPDATE {t}_high SET v = 'new';
        ALTER TABLE {t} ATTACH PARTITION {t}_high FOR VALUES FROM (2) TO (3); COMMIT"""
    ),
}


def rows_of(capture, table):
    return {int(key): value for key, value in capture.rows(f"SELECT id, v FROM {table}")}


def copy_of(capture, table):
    return {row["id"]: row["v"] for row in capture.copy(table)}


def stale_tables(capture):
    return "".join(entry["offset"].get("stale", "") for entry in capture.node.worker.offsets(capture.name))


def create(capture, table):
    definition = PARTITIONED if table.startswith("p_") else "CREATE TABLE {t} (id int PRIMARY KEY, v text)"
    capture.run(f"{definition}; INSERT INTO {{t}} VALUES (1, 'old'), (2, 'old')".format(t=table))


@pytest.mark.parametrize("is_stopped", [False, True], ids=["running", "stopped"])
@pytest.mark.parametrize("publication", ["SELECT 1", ALL_TABLES], ids=["own", "all_tables"])
def test_migrations_that_bring_or_remove_rows(capture, publication, is_stopped):
    for table in MIGRATIONS:
        create(capture, table)
    capture.run(publication)
    capture.start({"table.include.list": ",".join(f"public.{table}" for table in MIGRATIONS)})
    capture.catch_up()
    if is_stopped:
        capture.stop()
    for table, statements in MIGRATIONS.items():
        capture.run(statements.format(t=table))
    capture.resume()
    for table in MIGRATIONS:
        capture.wait(lambda table=table: copy_of(capture, table) == rows_of(capture, table))
    capture.wait(lambda: capture.activity() == "streaming changes" and not stale_tables(capture))


# Each table has the rows 1 and 2. A case has the statements, and whether the table is read again.
RETYPE = "ALTER TABLE {t} ALTER v TYPE text USING upper(v)"
REWRITES = {
    "retyped": (RETYPE, True),
    "p_retyped": (RETYPE, True),
    "retyped_and_vacuumed": (f"{RETYPE}; UPDATE {{t}} SET v = v WHERE id = 1; VACUUM FULL {{t}}", True),
    "renumbered": ("ALTER TABLE {t} ALTER id TYPE int USING id + 1", True),
    "rekeyed": (
        "ALTER TABLE {t} ADD n int; UPDATE {t} SET n = id; ALTER TABLE {t} DROP CONSTRAINT {t}_pkey, ADD PRIMARY KEY (n)",
        True,
    ),
    "extended": ("ALTER TABLE {t} ADD n serial", True),
    "filled": ("ALTER TABLE {t} ADD n int DEFAULT 7; ALTER TABLE {t} ALTER n DROP DEFAULT", True),
    "p_filled": ("ALTER TABLE {t} ADD n int DEFAULT 7", True),
    "renamed": ("ALTER TABLE {t} RENAME id TO number; ALTER TABLE {t} ADD id int; UPDATE {t} SET id = number", True),
    "readded": ("ALTER TABLE {t} DROP v, ADD v text", True),
    "relabelled": ("ALTER TYPE age RENAME VALUE 'old' TO 'aged'", True),
    "labelled": ("ALTER TYPE mood ADD VALUE 'new' BEFORE 'old'", False),
    "vacuumed": ("VACUUM FULL {t}", False),
    "altered": ("ALTER TABLE {t} ALTER v TYPE varchar, ALTER v SET NOT NULL, ADD n int", False),
    "refilled": ("BEGIN; TRUNCATE {t}; INSERT INTO {t} VALUES (1, 'new'), (2, 'new'); COMMIT", False),
}


@pytest.mark.parametrize("is_stopped", [False, True], ids=["running", "stopped"])
def test_ddl_that_changes_values_has_the_table_read_again(capture, is_stopped):
    for table in [*REWRITES, "z_last"]:
        create(capture, table)
    for table, kind in ("relabelled", "age"), ("labelled", "mood"):
        capture.run(f"CREATE TYPE {kind} AS ENUM ('old'); ALTER TABLE {table} ALTER v TYPE {kind} USING v::{kind}")
    capture.start({"table.include.list": ",".join(f"public.{table}" for table in [*REWRITES, "z_last"])})
    capture.catch_up()
    if is_stopped:
        capture.stop()
    for table, (statements, *_) in [*REWRITES.items(), ("z_last", [RETYPE])]:
        capture.run(statements.format(t=table))
    capture.resume()
    capture.wait(lambda: copy_of(capture, "z_last") == {1: "OLD", 2: "OLD"})
    capture.wait(lambda: "snapshot_queue" not in capture.offset())
    for table, (_, is_read) in REWRITES.items():
        reads = [row for operation, row in capture.changes(table) if operation == "r"]
        assert (len(reads) > 2, len(capture.copy(table))) == (is_read, 2), table
        assert rows_of(capture, table) == copy_of(capture, table), table


def test_a_key_that_changes_in_two_steps_and_a_new_table_with_a_later_default(capture):
    create(capture, "t")
    capture.run("ALTER TABLE t ADD k serial")
    capture.start({"publication.autocreate.mode": "all_tables"})
    capture.catch_up()
    capture.run("""ALTER TABLE t DROP CONSTRAINT t_pkey; CREATE TABLE born (id int PRIMARY KEY); INSERT INTO born VALUES (1);
                   ALTER TABLE born ADD c int DEFAULT 7""")
    capture.wait(lambda: any(row.get("c") == 7 for _, row in capture.changes("born")))  # so t was seen without a key
    capture.run("ALTER TABLE t ADD PRIMARY KEY (k)")
    capture.wait(lambda: ({"id": 1}, None) in [(key["payload"], value) for key, value in capture.records("public.t")])


@pytest.mark.parametrize("is_stopped", [False, True], ids=["running", "stopped"])
def test_a_partition_that_comes_and_goes_between_two_comparisons(capture, is_stopped):
    tables = ["p_detached", "p_dropped", "p_returned", "p_kept"]
    for table in tables:
        create(capture, table)
    capture.start({"table.include.list": ",".join(f"public.{table}" for table in tables)})
    capture.catch_up()
    if is_stopped:
        capture.stop()
    visit = "CREATE TABLE {t}_extra PARTITION OF {t} FOR VALUES FROM (3) TO (4); INSERT INTO {t} VALUES (3, 'new')"
    detach = "ALTER TABLE {t} DETACH PARTITION {t}_extra"
    capture.run(visit.format(t="p_kept"))
    capture.run(f"{visit}; {detach}; DELETE FROM {{t}}_extra; {ATTACH_EXTRA}".format(t="p_returned"))
    capture.run(f"BEGIN; {visit}; {detach}; COMMIT".format(t="p_detached"))
    capture.run(f"BEGIN; {visit}; DROP TABLE {{t}}_extra; COMMIT".format(t="p_dropped"))
    capture.resume()
    capture.catch_up()
    for table in tables:
        capture.wait(lambda table=table: copy_of(capture, table) == rows_of(capture, table))


def test_a_partition_that_has_returned_before_the_stream_shows_its_first_visit(capture):
    create(capture, "p_t")
    capture.start({"table.include.list": "public.p_t"})
    capture.catch_up()
    known = capture.node.worker.offsets(capture.name)
    ((sender,),) = capture.rows("SELECT active_pid FROM pg_replication_slots WHERE active AND database = current_database()")
    os.kill(int(sender), signal.SIGSTOP)
    try:
        visit = "CREATE TABLE p_t_extra PARTITION OF p_t FOR VALUES FROM (3) TO (4); INSERT INTO p_t VALUES (3, 'new')"
        capture.run(
            f"BEGIN; {visit}; COMMIT; BEGIN; ALTER TABLE p_t DETACH PARTITION p_t_extra; DELETE FROM p_t_extra; "
            f"{ATTACH_EXTRA.format(t='p_t')}; COMMIT"
        )
        tables = [entry for entry in known if "leaves" in entry["offset"]]
        capture.wait(lambda: tables[0] not in capture.node.worker.offsets(capture.name))
    finally:
        os.kill(int(sender), signal.SIGCONT)
    capture.catch_up()
    capture.wait(lambda: copy_of(capture, "p_t") == rows_of(capture, "p_t"))


def test_without_automatic_snapshots_the_status_warns_until_a_signal_has_deleted_the_keys(capture):
    create(capture, "p_t")
    capture.run("CREATE TABLE signals (id text PRIMARY KEY, type text, data text)")
    capture.start({"table.include.list": "public.p_t", "signal.data.collection": "public.signals", "snapshot.new.tables": "off"})
    capture.run(
        """INSERT INTO signals VALUES ('1', 'execute-snapshot', '{"data-collections": ["public.p_t"]}'), ('2', 'pause-snapshot', '')"""
    )
    capture.wait(lambda: capture.offset().get("snapshot_paused"))
    capture.run("DROP TABLE p_t_high")
    capture.node.worker.await_task(capture.name, says=GONE)
    capture.run("INSERT INTO signals VALUES ('3', 'resume-snapshot', '')")
    capture.wait(lambda: not stale_tables(capture))
    assert copy_of(capture, "p_t") == {1: "old"}


@pytest.mark.parametrize(
    ("members", "hide", "show"),
    [
        ("TABLE t", "ALTER PUBLICATION mine DROP TABLE t", "ALTER PUBLICATION mine ADD TABLE t"),
        ("TABLE t", "ALTER PUBLICATION mine SET TABLE signals, t WHERE (id > 5)", "ALTER PUBLICATION mine SET TABLE signals, t"),
        (
            "TABLE t",
            "ALTER PUBLICATION mine SET (publish = '')",
            "ALTER PUBLICATION mine SET (publish = 'insert,update,delete,truncate')",
        ),
        ("TABLES IN SCHEMA public", "ALTER TABLE t SET SCHEMA admin", "ALTER TABLE t SET SCHEMA public"),
    ],
    ids=["dropped", "filtered", "operations", "schema"],
)
def test_a_gap_in_the_publication_is_read_again(capture, members, hide, show):
    create(capture, "t")
    capture.run(f"CREATE PUBLICATION mine FOR {members}; CREATE TABLE signals (id text PRIMARY KEY, type text, data text)")
    capture.run("ALTER PUBLICATION mine ADD TABLE signals")
    settings = {"publication.name": "mine", "publication.autocreate.mode": "disabled", "snapshot.mode": "no_data"}
    capture.start(settings | {"signal.data.collection": "public.signals"})
    capture.stop()
    capture.run(
        f"BEGIN; SET LOCAL search_path = public, admin; {hide}; UPDATE t SET v = 'new'; DELETE FROM t WHERE id = 2; {show}; COMMIT"
    )
    capture.resume()
    capture.wait(lambda: copy_of(capture, "t") == {1: "new"})
    capture.wait(lambda: capture.activity() == "streaming changes")


def test_a_publication_that_withholds_operations_is_refused(capture):
    create(capture, "t")
    capture.run("CREATE PUBLICATION dbz_publication FOR TABLE t WITH (publish = 'insert')")
    message = capture.node.worker.refusal(capture.config())
    assert "withholds these operations: update, delete, truncate." in message and "skipped.operations=u,d,t" in message
    capture.start({"skipped.operations": "u,d,t"})
    capture.run("ALTER PUBLICATION dbz_publication SET (publish = 'update'); INSERT INTO t VALUES (3, 'new')")
    capture.run(capture.failure().partition("run: ")[2].partition(";")[0])
    capture.node.worker.expect((204,), "POST", f"/connectors/{capture.name}/tasks/0/restart")
    capture.node.worker.await_task(capture.name)
    capture.wait(lambda: copy_of(capture, "t") == rows_of(capture, "t"))


@pytest.mark.parametrize(
    ("change", "says"),
    [
        ("SET TABLE t WHERE (id < 5)", "row filter for public.t"),
        ("SET TABLE t (id)", "column list for public.t"),
        ("DROP TABLE t", "public.t is not captured until you run"),
    ],
    ids=["rows", "columns", "table"],
)
def test_the_status_says_what_the_publication_withholds(capture, change, says):
    create(capture, "t")
    capture.run("CREATE PUBLICATION dbz_publication FOR TABLE t")
    capture.start({"publication.autocreate.mode": "disabled"})
    capture.stop()
    capture.run(f"ALTER PUBLICATION dbz_publication {change}")
    capture.resume()
    capture.node.worker.await_task(capture.name, says=says)
