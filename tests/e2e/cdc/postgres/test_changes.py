"""The PostgreSQL connector's main path. The other files of this folder are in slow groups."""


def test_snapshot_stream_and_restart(capture):
    capture.run(
        "CREATE TABLE t (id int PRIMARY KEY, name text NOT NULL, price numeric(6,2)); INSERT INTO t VALUES (1, 'a', -12.3)"
    )
    capture.start({"provide.transaction.metadata": "true"})
    capture.run(
        "BEGIN; INSERT INTO t VALUES (2, 'b'); UPDATE t SET name = 'c' WHERE id = 2; UPDATE t SET id = 3 WHERE id = 2;"
        "SELECT pg_logical_emit_message(true, 'note', 'hi'); COMMIT"
    )
    capture.catch_up()
    capture.stop()
    capture.run("DELETE FROM t WHERE id = 1; TRUNCATE t")
    capture.resume()
    assert capture.changes("t", 10) == [
        ("r", {"id": 1, "name": "a", "price": "+zI="}),
        ("c", {"id": 2, "name": "b", "price": None}),
        ("u", {"id": 2, "name": "c", "price": None}),
        ("d", {"id": 2}),
        ("c", {"id": 3, "name": "c", "price": None}),
        ("d", {"id": 1}),
        ("t", None),
    ]
    read, inserted, *_, deleted, _ = capture.events("t")
    assert deleted["before"] == {"id": 1, "name": "", "price": None}
    assert (read["source"]["snapshot"], inserted["source"]["snapshot"]) == ("last", "false")
    source = inserted["source"]
    assert (source["db"], source["schema"], source["table"]) == ("demo", "public", "t")
    assert inserted["transaction"] == {"id": f"{source['txId']}:{source['lsn']}", "total_order": 1, "data_collection_order": 1}
    ((_, message),) = capture.records("message")
    assert message["payload"]["message"] == {"prefix": "note", "content": "aGk="}
    assert [value["payload"]["event_count"] for _, value in capture.records("transaction", 6)] == [None, 5, None, 1, None, 1]


def test_a_table_without_identity_is_refused_and_stays_writable(capture):
    capture.run("CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE loose (n int); INSERT INTO loose VALUES (1)")
    assert 'ALTER TABLE "public"."loose" REPLICA IDENTITY FULL;' in capture.node.worker.refusal(capture.config())
    capture.start({"table.exclude.list": "public.loose"})
    capture.run("UPDATE loose SET n = 2")
    capture.catch_up()  # no WAL stays behind the quiet table
    assert capture.rows("SELECT tablename FROM pg_publication_tables") == [("t",)]
