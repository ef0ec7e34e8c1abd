"""The BigQuery sink on an emulator. A script gives the login, and the documented answers that the emulator lacks."""

import json

import pytest

from lib.certificates import Identity
from lib.pipelines.sinks import MICROS, MICROS_VALUE, decimal_of, enveloped, field, logical, struct
from lib.targets.bigquery import BigQueryEmulator
from lib.targets.scripted import verified_claims

pytestmark = [pytest.mark.bigquery, pytest.mark.clients("bigquery"), pytest.mark.timeout(600)]
WITH_SCHEMAS = {"value.converter.schemas.enable": "true"}
ID = {"name": "id", "type": "INTEGER", "mode": "REQUIRED"}


@pytest.fixture(scope="module")
def emulator(tmp_path_factory):
    with BigQueryEmulator(tmp_path_factory.mktemp("bigquery")) as started:
        started.call("POST", "/datasets", {"datasetReference": {"datasetId": "shop"}})
        yield started


@pytest.fixture
def shop(sink, web, folder):
    """The example, with the script as its token endpoint and as the service."""
    key = {"type": "service_account", "client_email": "sink@example.com", "token_uri": web.url + "/token"}
    (folder / "key.json").write_text(json.dumps({**key, "private_key": Identity(folder, "account", rsa=True).key.read_text()}))
    own = {"topics": "t", "keyfile": folder / "key.json", "endpoint": web.url, "bigQueryRetryWait": 1}
    return {**sink.connect.example("BigQuerySinkConnector"), **own, "errors.retry.delay.max.ms": 500}


def new_table(emulator, name):
    emulator.start().call("POST", "/datasets/shop/tables", {"tableReference": {"tableId": name}, "schema": {"fields": [ID]}})
    return {"endpoint": emulator.url, "topic2TableMap": f"t:{name}", "keySource": "NONE"}


def test_a_table_is_created_with_all_types(sink, emulator, shop, web, folder):
    columns = [
        (field("1 id", "int64"), 2**53 + 1, "INTEGER", "_1_id = 9007199254740993"),
        (field("note", "string", optional=True), None, "STRING", "note IS NULL"),
        (field("ratio", "double"), 0.25, "FLOAT", "ratio = 0.25"),
        (field("paid", "boolean"), True, "BOOLEAN", "paid"),
        (field("raw", "bytes"), "AQI=", "BYTES", "TO_BASE64(raw) = 'AQI='"),
        (field("price", decimal_of(2, 10)), 12.34, "NUMERIC", "price = NUMERIC '12.34'"),
        (field("due", logical("int32", "Date")), -1, "DATE", "due = DATE '1969-12-31'"),
        (field("clock", logical("int32", "Time")), 3_600_001, "TIME", "clock = TIME '01:00:00.001'"),
        (field("made", logical("int64", "Timestamp")), 1_700_000_000_123, "TIMESTAMP", "UNIX_MILLIS(made) = 1700000000123"),
        (field("tags", "array", items={"type": "string"}), ["a", "é"], "STRING", "tags[OFFSET(1)] = 'é'"),
        (field("place", struct(field("town", "string"))), {"town": "Hull"}, "RECORD", "place.town = 'Hull'"),
        (
            field("sizes", "map", keys={"type": "string"}, values={"type": "int32"}),
            {"s": 4},
            "RECORD",
            "sizes[OFFSET(0)].value = 4",
        ),
    ]
    fields, values, types, conditions = zip(*columns)
    sink.topic = shop["topics"] = "all.types"
    sink.produce([None, enveloped(struct(*fields), {each["field"]: value for each, value in zip(fields, values)})], ["j", "k"])
    own = {"sanitizeTopics": "true", "sanitizeFieldNames": "true", "kafkaKeyFieldName": "k"}
    own |= {"timestampPartitionFieldName": "made", "clusteringPartitionFieldNames": "paid"}
    sink.create(shop, WITH_SCHEMAS, own, sink.NO_TOMBSTONES, {"endpoint": emulator.start().url})
    sink.connect.await_committed("sink", 2)
    table = emulator.call("GET", "/datasets/shop/tables/all_types")
    assert [column["type"] for column in table["schema"]["fields"]] == [*types, "STRING"]
    assert (table["timePartitioning"]["field"], table["clustering"]["fields"]) == ("made", ["paid"])
    assert emulator.rows(f"SELECT k, {', '.join(conditions)} FROM shop.all_types") == [["k", *["true"] * 12]]
    claims = verified_claims(web.grants[-1], folder / "account.key")
    assert (claims["iss"], claims["aud"]) == ("sink@example.com", web.url + "/token") and claims["scope"].endswith("/bigquery")


def test_records_without_a_schema_and_those_at_fault(sink, emulator, shop):
    sink.produce([{"id": 1}, {"id": "one"}, "text", {"id": 2, "ID": 3}, {"id": [None]}, {"id": 4}])
    sink.create(shop, sink.DEAD_LETTERS, {"endpoint": emulator.start().url})
    assert "Create the table" in sink.await_failure()
    sink.create(shop, sink.DEAD_LETTERS, new_table(emulator, "plain"))
    sink.connect.await_committed("sink", 6)
    assert emulator.rows("SELECT id FROM shop.plain ORDER BY id") == [["1"], ["4"]] and sink.dead_offsets() == [1, 2, 3, 4]


def test_kills_lose_no_row(sink, emulator, shop, load):
    with load:
        sink.create(shop, new_table(emulator, "killed"))
        load.kill_worker_and(emulator)
    sink.await_committed(load.count)
    assert emulator.rows("SELECT COUNT(DISTINCT id), MAX(id) + 1 FROM shop.killed") == [[str(load.count)] * 2]


def test_wrong_settings(sink, emulator, shop):
    for key, value in [
        ("defaultDataset", "other"),
        ("upsertEnabled", "true"),
        ("keyfile", "/etc/passwd"),
        ("topic2TableMap", "t"),
    ]:
        assert key in sink.refusal(shop, {"endpoint": emulator.start().url, key: value})


# --- the documented answers ---


def error(status, reason, message="as scripted"):
    return status, {"error": {"code": status, "message": message, "errors": [{"reason": reason, "message": message}]}}


def row_errors(*reasons, message="as scripted"):
    return 200, {
        "insertErrors": [{"index": n, "errors": [{"reason": r, "message": message}]} for n, r in enumerate(reasons) if r]
    }


def script(web, *answers, columns=(ID,)):
    """For the requests other than GET; success follows."""
    rest, table = iter(answers), {"etag": "first", "schema": {"fields": columns}}
    web.answer = lambda request: (200, table) if request.method == "GET" else next(rest, (200, {}))


def inserts(web):
    return [request.json()["rows"] for request in web.requests if request.path.endswith("/insertAll")]


def test_the_service_gets_no_value_whose_meaning_it_would_guess(sink, web, shop):
    price = {"name": "line", "type": "RECORD", "fields": [{"name": "price", "type": "NUMERIC"}]}
    script(web, columns=[{"name": "At", "type": "TIMESTAMP"}, price])
    clear = {"at": "2026-01-01T00:00:00Z", "line": {"price": 12.5}}
    sink.produce([{"at": 1_700_000_000}, {"line": {"price": "1234"}}, clear])
    sink.create(shop, sink.DEAD_LETTERS)
    sink.await_committed(3)
    assert sink.dead_offsets() == [0, 1] and [row["json"] for rows in inserts(web) for row in rows] == [clear]


def test_errors_that_pass_and_errors_of_single_rows(sink, web, shop):
    passing = [error(403, "rateLimitExceeded"), error(403, "quotaExceeded"), error(503, "backendError"), error(404, "notFound")]
    script(web, *passing, (502, b"<html>"), row_errors(None, "invalid", "stopped", "timeout"))
    sink.produce([{"id": n} for n in range(4)])
    sink.create(shop, sink.DEAD_LETTERS)
    sink.await_committed(4)
    first = inserts(web)[0]
    assert inserts(web) == [*[first] * 6, first[2:]] and len({row["insertId"] for row in first}) == 4
    assert sink.dead_offsets() == [1]


def test_the_origin_of_a_row(sink, web, shop):
    """The emulator cannot create a nested column with the name `offset`."""
    script(web)
    sink.produce([None, enveloped(struct(field("id", "int32")), {"id": 7})])
    sink.create(shop, WITH_SCHEMAS, {"kafkaDataFieldName": "origin"})
    assert "the record is a tombstone" in sink.await_failure()
    sink.create(shop, WITH_SCHEMAS, sink.NO_TOMBSTONES, {"kafkaDataFieldName": "origin"})
    sink.await_committed(2)
    [(_, column)] = [request.json()["schema"]["fields"] for request in web.requests if request.method == "PATCH"]
    origin = inserts(web)[0][0]["json"][column["name"]]
    assert [each["name"] for each in column["fields"]] == list(origin) == ["topic", "partition", "offset", "insertTime"]
    assert list(origin.values())[:3] == ["t", 0, "1"]


def test_a_request_that_is_too_large_is_halved(sink, web, shop):
    script(web, error(400, "badRequest", "Request payload size exceeds the limit"))
    sink.produce([{"id": n} for n in range(4)])
    sink.create(shop)
    sink.await_committed(4)
    assert [len(rows) for rows in inserts(web)] == [4, 2, 2]


@pytest.mark.parametrize(
    "answer", [error(403, "accessDenied"), error(400, "invalid"), (200, b"<html>"), row_errors(None, "invalid")]
)
def test_other_errors_skip_no_row(sink, web, shop, answer):
    script(web, answer)
    sink.produce([{"id": 1}])
    sink.create(shop, sink.DEAD_LETTERS)
    sink.await_failure()
    assert (sink.committed(), sink.dead_offsets()) == (0, [])


def test_new_columns_after_a_race_and_a_delay(sink, web, shop):
    place = {"name": "Place", "type": "RECORD", "description": "kept", "fields": [ID]}
    script(
        web, error(412, "conditionNotMet"), (200, {}), row_errors("invalid", message="no such field: sum."), columns=[ID, place]
    )
    schema = struct(field("place", struct(field("id", "int32"), field("town", "string"))), field("sum", decimal_of(2)))
    sink.produce([enveloped(schema, {"place": {"id": 1, "town": "York"}, "sum": 1.25})])
    sink.create(shop, WITH_SCHEMAS, sink.DEAD_LETTERS, {"allowNewBigQueryFields": "false"})
    assert "has no column sum" in sink.await_failure()
    sink.create(shop, WITH_SCHEMAS, sink.DEAD_LETTERS, {"allowBigQueryRequiredFieldRelaxation": "true"})
    sink.await_committed(1)
    _, change = (request for request in web.requests if request.method == "PATCH")
    assert change.headers["If-Match"] == "first" and change.json()["schema"]["fields"] == [
        {**ID, "mode": "NULLABLE"},
        {**place, "fields": [ID, {"name": "town", "type": "STRING", "mode": "NULLABLE"}]},
        {"name": "sum", "type": "BIGNUMERIC", "mode": "NULLABLE"},
    ]
    assert len(inserts(web)) == 2 and sink.dead_offsets() == []


def test_the_first_columns_of_a_table_are_waited_for(sink, web, shop):
    script(web, (200, {}), error(400, "invalid", "The destination table has no schema."), columns=[])
    sink.produce([enveloped(struct(field("id", "int32")), {"id": 7})])
    sink.create(shop, WITH_SCHEMAS)
    sink.await_committed(1)
    assert len(inserts(web)) == 2


def test_a_key_in_the_place_of_its_path_is_not_shown(sink, shop):
    key = {"keyfile": shop["keyfile"].read_text()}
    refusal = sink.refusal(shop, key)
    assert "PRIVATE KEY" not in refusal and "keySource=JSON" in refusal
    sink.create(shop, key, {"keySource": "JSON"})


def test_avro_keeps_its_microseconds(sink, emulator, shop):
    own = {"endpoint": emulator.start().url, "topic2TableMap": "t:micros", "keySource": "NONE"}
    sink.create(shop, sink.produce_avro(MICROS, [MICROS_VALUE]), own)
    sink.await_committed(1)
    columns = emulator.call("GET", "/datasets/shop/tables/micros")["schema"]["fields"]
    assert [column["type"] for column in columns] == ["TIMESTAMP", "DATETIME", "TIME"]
    query = (
        "SELECT UNIX_MICROS(`at`), wall = DATETIME '2023-11-14 22:13:20.123456', clock = TIME '22:13:20.123456' FROM shop.micros"
    )
    assert emulator.rows(query) == [["1700000000123456", "true", "true"]]


@pytest.mark.parametrize(
    ("change", "words"), [({"creationTime": "2"}, "was recreated"), ({"numRows": "3"}, "has 3 rows, but had 7")]
)
def test_a_table_that_has_gone_back_stops_the_sink(sink, shop, web, change, words):
    table = {"schema": {"fields": [ID]}, "creationTime": "1", "numRows": "7"}
    web.answer = lambda request: (200, table if request.method == "GET" else {})
    sink.produce([{"id": 1}])
    sink.create(shop)
    sink.await_committed(1)
    with sink.stopped():
        table |= change
    assert words in sink.await_lost_target()
