"""The Elasticsearch sink on a script of the bulk interface, for answers that the servers of the tests do not give."""

import json

from lib.targets.scripted import Scripted


def bulk_server(judge, fields=None):
    """`judge` gets the head of each action, and returns its item."""

    def answer(request):
        if fields and request.path == "/t/_mapping":
            return 200, {"t": {"mappings": {"properties": {name: {"type": kind} for name, kind in fields.items()}}}}
        if request.path != "/_bulk":
            return 200, {"version": {}}
        items = [judge(json.loads(line)["index"]) for line in request.body.splitlines()[::2]]
        shown = [name.removeprefix("items.*.") for name in request.query["filter_path"].split(",")]
        body = {"errors": any("error" in item for item in items)}
        body["items"] = [{"index": {key: value for key, value in item.items() if key in shown}} for item in items]
        return 200, json.dumps(body, separators=(",", ":")).encode()

    return Scripted(answer)


def at(server):
    return {"connector.class": "ElasticsearchSinkConnector", "connection.url": server.url}


def test_a_document_in_the_failure_store_is_not_written(sink):
    with bulk_server(lambda head: {"status": 201} | ({"failure_store": "used"} if head["_id"] == "b" else {})) as server:
        sink.produce([{}, {}, {}], keys="abc")
        sink.create(at(server))
        assert "failure store" in sink.await_failure() and sink.committed() == 0
        sink.create(at(server), {"behavior.on.malformed.documents": "ignore"})
        sink.await_committed(3)
    assert sink.dead_offsets(sink.OWN_DEAD_LETTERS) == [1]


def test_the_server_gets_no_value_whose_meaning_it_would_guess(sink):
    with bulk_server(lambda _: {"status": 201}, {"at": "date", "n": "long", "price": "double"}) as server:
        doubtful = [{"at": 1_700_000_000}, {"n": [1, 3.5]}, {"price": "1234"}]
        sink.produce([*doubtful, {"at": 1_700_000_000_000, "n": 3.0, "price": "12.34"}], keys="abcd")
        sink.create(at(server), sink.DEAD_LETTERS)
        sink.await_committed(4)
    assert sink.dead_offsets() == [0, 1, 2]


def test_a_key_that_has_moved_to_another_partition_stops_the_sink(sink):
    versions = {}

    def judge(head):
        if "version" in head and head["version"] < versions.get(head["_id"], 0):
            reason = f"current version [{versions[head['_id']]}] is higher than the one provided"
            return {"status": 409, "error": {"type": "version_conflict_engine_exception", "reason": reason}}
        versions[head["_id"]] = head.get("version", "none")
        return {"status": 200}

    sink.create_topic("t", 2)
    with bulk_server(judge) as server:
        sink.produce([{}] * 3, keys="aaa")
        for group in "first", "connect-sink":  # a repetition is harmless
            sink.create(at(server), {"consumer.override.group.id": group, "consumer.override.max.poll.records": 1})
            sink.await_committed(3, group)
        sink.produce([{}], keys="a", partition=1)
        assert "rejected the change of t/a at offset 0 of t-1" in sink.await_failure()
        sink.create(at(server), {"external.version.enabled": "false"})
        sink.await_committed(4, partitions=2)
    assert versions == {"a": "none"}


def test_an_index_that_is_restored_in_place_stops_the_sink(sink):
    settings = {"index.uuid": "first"}
    with bulk_server(lambda _: {"status": 201}) as server:
        bulk = server.answer
        server.answer = lambda request: (200, {"t": {"settings": settings}}) if request.path == "/t/_settings" else bulk(request)
        sink.produce([{}], keys="a")
        sink.create(at(server))
        sink.await_committed(1)
        with sink.stopped():
            settings["index.history.uuid"] = "second"
        assert "the index t was recreated or restored" in sink.await_lost_target()
