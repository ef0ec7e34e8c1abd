"""The console's server, without a browser: searches, masks, read-only mode, logins, rights and secrets."""

import gzip
import json
import random
import re
import signal
import subprocess
import urllib.parse

import confluent_kafka
import pytest

from lib.harness import BINARY, OWN_ENVIRONMENT, ROOT, Broker, assert_becomes, eventually, poll_until
from lib.peers.apache_kafka import Kafka
from lib.pipelines.connect import consume, produce
from lib.platform.console import CHANGE, Console, secure_console
from lib.platform.sql_client import start_sql_platform
from lib.services import Service, millrace

MASK = ["console.mask.pii.topics=people.*", "console.mask.pii.fields=card,address.street"]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with start_sql_platform(tmp_path_factory.mktemp("node"), MASK, ("registry", "connect", "sql", "console")) as node:
        console = Console(node.console.url)
        console.node, console.servers = node, f"127.0.0.1:{node.port}"
        yield console
        assert node.stop(60) == 0


def fill(site, topic, records, partitions=1):
    site.api("POST", f"topics/{topic}", {"partitions": partitions})
    produce(site.servers, topic, records)


@pytest.mark.parametrize("order", ["newest", "oldest"])
def test_pages_of_a_search_have_each_match_once_and_by_time(site, order, seed):
    values = [{"n": n, "pad": "x" * random.choice([0, 0, 3000])} for n in range(3000)]
    places = random.choices(range(5), [80, 15, 4, 1, 0], k=len(values))
    records = [{"value": json.dumps(v), "partition": p, "timestamp": 1_700_000_000_000 + v["n"]} for v, p in zip(values, places)]
    site.api("POST", f"topics/{order}", {"partitions": 5, "configs": {"retention.ms": "-1"}})
    produce(site.servers, order, records)
    for where, wanted in [("n % 7 = 0", range(0, 3000, 7)), ("n IN (1, 1500, 2999)", [1, 1500, 2999])]:
        found, cursor, end = [], "", None
        while end != "finished":
            page, progress, end = site.search(order, order=order, where=where, limit=37, cursor=cursor)
            found, cursor = found + [json.loads(r["value"]["text"])["n"] for r in page], progress["cursor"]
        assert found == sorted(wanted, reverse=order == "newest")
    assert site.api("GET", f"groups?topic={order}")["total"] == 0


def test_filters_and_formats(site):
    values = [b'{"id": 9223372036854775807, "price": 4.50, "to": {"City": "Leeds"}, "tags": ["a", "b"]}']
    values += [b'{"id": "text", "price": 4}', b"plain words", b"\xff\x00", b"", None]
    fill(site, "mixed", [{"value": v, "key": f"k{i}", "headers": {"h": str(i)}} for i, v in enumerate(values)])
    records = site.search("mixed", order="oldest")[0]
    assert [r["value"]["format"] for r in records] == ["json", "json", "text", "binary", "text", "null"]
    assert records[0]["value"]["text"] == values[0].decode()
    cases = {
        "id = 9223372036854775807": [0],
        "id = 9223372036854775806": [],
        "price >= 4": [0, 1],
        "price = 4.50 AND `to`->city = 'Leeds' AND tags[2] = 'b' AND ARRAY_CONTAINS(tags, 'a')": [0],
        "ROWVALUE LIKE '%words%' OR ROWVALUE IS NULL": [2, 5],
        "ROWHEADERS['h'] = '3' OR ROWKEY = 'k4'": [3, 4],
        "ROWTIME > '2020-01-01' AND ROWOFFSET = 1": [1],
    }
    assert {where: [r["offset"] for r in site.search("mixed", order="oldest", where=where)[0]] for where in cases} == cases
    progress = site.search("mixed", where="id > 5 OR prize = 1")[1]
    assert progress["failed"] == 1 and progress["unseen"] == ["PRIZE"]
    assert [r["offset"] for r in site.search("mixed", offset=2)[0]] == [2, 1, 0]
    assert [r["offset"] for r in site.search("mixed", key="k3")[0]] == [3]
    for query in ("where=a%3D", "where=nothing(1)", "cursor=7:0-1", "cursor=0:x", "cursor=0:0-9000", "partition=1", "limit=-1"):
        site.api("GET", f"topics/mixed/records?{query}", status=400)


def test_text_is_found_in_any_case_here_and_by_the_command_line(site):
    records = [{"key": "TIMEOUT-1"}, b'{"note": "Payment Timeout at gateway"}', {"headers": [("why", b"\xfftimeout")]}]
    records += [{"headers": [("Timeout", None)]}, b"time out", json.dumps({"city": "ZÜRICH/Süd"}), "zürich/süd"]
    fill(site, "notes", records)
    for text, offsets in {"timeout": [0, 1, 2, 3], "payment TIMEOUT": [1], "Zürich/SÜD": [5, 6], "timeouts": []}.items():
        assert [r["offset"] for r in site.search("notes", order="oldest", text=text)[0]] == offsets
        assert millrace(site.node, "consume", "notes", "-e", "-f", "%o ", "--grep", text)[1].split() == [*map(str, offsets)]
    fill(site, "haystack", [f"{n} needle" if n % 977 == 0 else str(n) for n in range(20_000)], partitions=3)
    for order in ("newest", "oldest"):
        found = site.search("haystack", order=order, text="NEEDLE")[0]
        assert sorted(int(r["value"]["text"].split()[0]) for r in found) == list(range(0, 20_000, 977))
    for where in ("'timeout'", "amount + 1", "UCASE(note)"):
        assert (
            "not a condition" in site.api("GET", f"topics/notes/records?where={urllib.parse.quote(where)}", status=400)["message"]
        )


def test_a_replay_that_fails_says_where_to_continue(site):
    origin = [("__connect.errors.topic", b"small"), ("__connect.errors.partition", b"0")]
    site.api("POST", "topics/small", {"configs": {"max.message.bytes": "100000"}})
    values = [str(n) for n in range(1200)]
    fill(
        site,
        "letters",
        [{"value": v, "headers": origin} for v in [*values[:1000], "x" * 200_000, *values[1000:]]] + ["no origin"],
    )
    code, said = millrace(site.node, "replay", "letters", "--execute")
    assert code != 0 and "offset 1201 of partition 0 does not say" in said and consume(site.servers, "small") == []
    code, said = millrace(site.node, "replay", "letters", "--offsets", "0:0-1201", "--execute")
    assert code != 0 and "offset 1000 of partition 0 was rejected" in said and "--offsets 0:1000-1201" in said, said
    assert [m.value().decode() for m in consume(site.servers, "small")] == values[:1000]


def test_the_command_line_stores_nothing_behind_a_rejected_record(site):
    site.api("POST", "topics/narrow", {"configs": {"max.message.bytes": "2000"}})
    values = [f"{n:0100}" for n in range(9000)]
    values[7000] = "x" * 3000
    code, said = millrace(site.node, "produce", "narrow", given="\n".join(values))
    assert code != 0 and "max.message.bytes" in said and "record 7001 of the input" in said, said
    assert [m.value().decode() for m in consume(site.servers, "narrow")] == values[:7000]


def test_a_repeated_change_has_no_second_effect(site):
    fill(site, "repeated", [])

    def send(attempt, **more):
        return site.post(
            "/api/topics/repeated/records", {"records": [{"value": "x"}]}, headers=CHANGE | {"x-attempt": attempt} | more
        )

    assert [send(attempt)[1]["offset"] for attempt in "aab"] == [0, 0, 1]
    assert send("older than the console", **{"x-attempt-age": "999999999"})[0] == 400
    assert len(consume(site.servers, "repeated")) == 2


def test_a_delay_is_rejected_where_it_would_have_no_effect(site):
    record = {"value": "x", "headers": [{"key": "deliver-at", "value": "2020-01-01T00:00:00Z"}]}
    site.api("POST", "topics/undelayed", {"configs": {"message.deliver.at.enable": "false"}})
    refused = site.api("POST", "topics/undelayed/records", {"records": [record], "delayed": True}, 400)
    assert "delivered at once" in refused["message"]
    assert site.api("POST", "topics/undelayed/records", {"records": [record]})["offset"] == 0, (
        "the header can mean something else"
    )
    fill(site, "delayed", [])
    assert site.api("POST", "topics/delayed/records", {"records": [record], "delayed": True})["offset"] == 0


def test_an_import_names_the_line_that_a_broker_rejects(site):
    site.api("POST", "topics/keyed", {"configs": {"cleanup.policy": "compact"}})
    records = [{"key": None if n == 37 else str(n), "value": "v"} for n in range(100)]
    answer = site.api("POST", "topics/keyed/records", {"records": records, "lines": list(range(1, 101))})
    assert "Line 38 was rejected" in answer["problem"] and answer["unsent"] == list(range(37, 100))
    assert len(consume(site.servers, "keyed")) == 37


def test_a_replay_leaves_out_no_record_without_saying_so(site):
    fill(site, "source", ["a", "b", "c"])
    fill(site, "target", [])
    replay = lambda *words: millrace(site.node, "replay", "source", "--to", "target", "--execute", *words)  # noqa: E731
    first_id = site.search("source")[1]["topic_id"]
    producer = confluent_kafka.Producer({"bootstrap.servers": site.servers, "transactional.id": "open"})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("source", "undecided")
    producer.flush(60)
    assert millrace(site.node, "topic", "delete-records", "--yes", "source", "--before", "1")[0] == 0
    for offsets, reason in {"0:0-3": "0 to 0 of partition 0 have been deleted", "0:1-4": "only before offset 3"}.items():
        code, said = replay("--offsets", offsets)
        assert code != 0 and reason in said, said
        assert reason in site.lines(f"topics/source/replay?cursor={offsets}", {"to": "target"})[-1]["error"]
    code, said = replay("--topic-id", first_id)
    assert code == 0 and "1 offset is behind an open transaction" in said and "sent 2 records" in said, said
    producer.abort_transaction(60)

    site.api("DELETE", "topics/source")
    fill(site, "source", ["new"] * 3)
    assert "created again" in replay("--offsets", "0:1-3", "--topic-id", first_id)[1]
    site.api("POST", f"topics/source/replay?cursor=0:1-3&topic_id={first_id}", {"to": "target"}, 400)
    assert [m.value() for m in consume(site.servers, "target")] == [b"b", b"c"]


@pytest.mark.parametrize("disturbance", ["interrupt", "trim"])
def test_a_disturbed_replay_fails_and_tells_what_it_has_sent(site, disturbance):
    count, target = 120_000, disturbance + "-target"
    lines = "".join(f"{n:0200}\n" for n in range(count))
    assert millrace(site.node, "produce", disturbance, given=lines)[0] == 0
    fill(site, target, [])
    stored = lambda: int(site.api("GET", f"topics/{target}")["partitions"][0]["end"])  # noqa: E731
    words = [BINARY, "replay", disturbance, "--to", target, "--execute", "-b", site.servers]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        while stored() == 0:
            assert process.poll() is None, process.stdout.read()
        process.send_signal(signal.SIGSTOP)
        if disturbance == "trim":
            assert millrace(site.node, "topic", "delete-records", "--yes", disturbance, "--before", count - 10)[0] == 0
        else:
            process.send_signal(signal.SIGINT)
        process.send_signal(signal.SIGCONT)
        said = process.communicate(timeout=120)[0]
    assert process.returncode != 0 and ("have been deleted" in said) == (disturbance == "trim"), said
    next_offset = int(re.search(rf"--offsets 0:(\d+)-{count}", said)[1])
    assert next_offset == stored() or (next_offset < stored() and "may or may not be stored" in said), said


def test_an_edit_and_an_example_of_protobuf(site):
    schema = 'syntax = "proto2"; message M { optional int32 a = 1; optional int32 b = 2 [default = 5]; '
    schema += "oneof choice { float c = 3; string d = 4; } }"
    fill(site, "proto2", [])
    schema_id = site.api("POST", "subjects/proto2-value/versions", {"schema": schema, "schemaType": "PROTOBUF"})["id"]
    tag = b"\0" + schema_id.to_bytes(4, "big") + b"\0"
    produce(site.servers, "proto2", [tag + b"\x08\x01", tag + b"\x08\x01\x78\x01"])
    plain, with_unknown_field = [r["value"] for r in site.search("proto2", order="oldest", whole="true")[0]]
    assert "inexact" not in plain and with_unknown_field["inexact"]

    def send(text, encoding, status=200):
        return site.api("POST", "topics/proto2/records", {"records": [{"value": text, "value_encoding": encoding}]}, status)

    send(plain["editable"].replace("1", "2"), plain["editable_encoding"])
    assert consume(site.servers, "proto2")[-1].value() == tag + b"\x08\x02"
    for text in (site.api("GET", "topics/proto2/examples")["value"], '{"c": 0.1}', '{"c": 1073741824}'):
        send(text, "plain")
    assert "would be stored as" in send('{"c": 123456789}', "plain", 400)["message"]


def edited(site, topic, schema, kind, datum, old, new, status=200):
    """Stores a record, replaces a text in its editable JSON, and sends that. Returns the new datum, or the refusal."""
    fill(site, topic, [])
    schema_id = site.api("POST", f"subjects/{topic}-value/versions", {"schema": schema, "schemaType": kind})["id"]
    tag = b"\0" + schema_id.to_bytes(4, "big") + (b"\0" if kind == "PROTOBUF" else b"")
    produce(site.servers, topic, [tag + datum])
    part = site.search(topic, whole="true")[0][0]["value"]
    assert old in part["editable"] and "inexact" not in part, part
    line = {"value": part["editable"].replace(old, new), "value_encoding": part["editable_encoding"]}
    answer = site.api("POST", f"topics/{topic}/records", {"records": [line]}, status)
    return consume(site.servers, topic)[-1].value().removeprefix(tag) if status == 200 else answer["message"]


def test_an_edit_keeps_the_branch_of_a_union(site):
    def record(name, **fields):
        return {"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields.items()]}

    price = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
    events = ["null", record("Approved", by="string", n="long"), record("Rejected", by=["null", "string"], n="int")]
    schema = json.dumps(record("Order", price=price, events={"type": "array", "items": events}, next=["null", "Order"]))
    datum = lambda cents, by: cents + b"\x04\x04" + by + b"\x0a\x00\x00\x00"  # noqa: E731  # [Rejected(by, 5), null]
    before = datum(b"\x025", b"\0")
    assert edited(site, "u1", schema, "AVRO", before, '"by":null', '"by":"ann"') == datum(b"\x025", b"\x02\x06ann")
    assert edited(site, "u2", schema, "AVRO", before, "0.53", "20.50") == datum(b"\x04\x08\x02", b"\0")
    assert "events" in edited(site, "u3", schema, "AVRO", before, '"n":5', '"n":5000000000', 400)
    digits_for_bytes = {"value": '{"price": "20.50", "events": [], "next": null}', "value_encoding": "schema"}
    assert "decimal(9, 2)" in site.api("POST", "topics/u1/records", {"records": [digits_for_bytes]}, 400)["message"]


def test_an_edit_of_protobuf_sets_no_absent_field_and_rounds_no_number(site):
    schema = (
        'syntax = "proto2"; message M { optional string s = 1; optional int32 n = 2 [default = 10]; map<string, int32> m = 3; }'
    )
    entries = [b"\x1a\x05\x0a\x01z\x10\x01", b"\x1a\x05\x0a\x01a\x10\x02"]
    found = edited(site, "p1", schema, "PROTOBUF", b"\x0a\x03old" + b"".join(entries), "old", "new")
    assert found in (b"\x0a\x03new" + b"".join(order) for order in (entries, entries[::-1]))
    schema = 'syntax = "proto3"; import "google/protobuf/timestamp.proto"; '
    schema += "message M { float f = 1; google.protobuf.Timestamp t = 2; repeated int32 r = 3; }"
    nanosecond = b"\x12\x04\x08\x01\x10\x01"
    datum = b"\x0d\0\0\xc0\x3f" + nanosecond
    assert edited(site, "p2", schema, "PROTOBUF", datum, "1.5", "2") == b"\x0d\0\0\0\x40" + nanosecond
    assert "would be stored as" in edited(site, "p3", schema, "PROTOBUF", datum, "1.5", "16777217", 400)
    assert "found null" in edited(site, "p4", schema, "PROTOBUF", datum, "[]", "[1,null]", 400)


def test_a_search_says_that_it_could_not_decode_a_key(site):
    schema_id = site.api("POST", "subjects/cut-key/versions", {"schema": '"string"'})["id"]
    tag = b"\0" + schema_id.to_bytes(4, "big")
    fill(site, "cut", [{"key": key, "value": "v"} for key in (tag + b"\x06ada", tag + b"\x06a")])
    for query in ({"key": "ada"}, {"text": "ada"}):
        found, progress, _ = site.search("cut", **query)
        assert [r["offset"] for r in found] == [0] and progress["failed"] == 1, query


def test_each_setting_that_deletes_records_counts_them(site):
    configs = {"cleanup.policy": "compact,delete", "min.compaction.lag.ms": "864000000"}
    site.api("POST", "topics/kept", {"configs": configs})
    produce(site.servers, "kept", [{"key": "k", "value": "v"}] * 3)
    for setting in ("min.compaction.lag.ms=0", "delete.retention.ms=0", "retention.ms=+0", "retention.bytes= 0"):
        assert "up to 3 records" in millrace(site.node, "topic", "alter", "kept", "--set", setting, "--dry-run")[1], setting
    assert "up to" not in millrace(site.node, "topic", "alter", "kept", "--set", "delete.retention.ms=999000000", "--dry-run")[1]


def test_a_connector_without_its_input_is_waiting(site):
    kinds = {
        "no-topic": {"connector.class": "FileStreamSink", "file": "unused", "topics": "comes-later"},
        "a-typo": {"connector.class": "FileStreamSink", "file": "unused", "topics": "comes-later,typo"},
        "no-file": {"connector.class": "FileStreamSource", "file": "missing", "topic": "unused"},
        "no-table": {"connector.class": "JdbcSourceConnector", "connection.url": "jdbc:sqlite:empty.db", "mode": "bulk"},
    }
    state = lambda name: [task["state"] for task in site.api("GET", f"connectors/{name}")["tasks"]]  # noqa: E731
    for name, config in kinds.items():
        site.api("POST", f"connectors/{name}", {"config": config})
        assert_becomes(lambda name=name: state(name), ["WAITING"], name, 60)
    fill(site, "comes-later", [])
    assert_becomes(lambda: state("no-topic"), ["RUNNING"], "the sink", 60)
    assert state("a-typo") == ["WAITING"]
    for name in kinds:
        site.api("DELETE", f"connectors/{name}")


def test_several_clusters(site, folder):
    with Broker(folder).start() as other:
        settings = [
            "cluster.name=test",
            f"clusters.live.bootstrap.servers=127.0.0.1:{other.port}",
            "clusters.live.read.only=true",
        ]
        assert millrace(other, "topic", "create", "only-live")[0] == 0
        with Service(folder, "console", site.servers, settings).start() as console:
            found = lambda path: console.http.get(f"{path}/api/topics?q=only-live")[1]["total"]  # noqa: E731
            assert (found(""), found("/clusters/live")) == (0, 1)
            created = lambda path: console.http.post(f"{path}/api/topics/new-one", {}, headers=CHANGE)[0]  # noqa: E731
            assert (created(""), created("/clusters/live")) == (200, 403)
            assert [c["href"] for c in console.http.get("/clusters/live/api/session")[1]["clusters"]] == [
                "../../",
                "../../clusters/live/",
            ]
            assert '<base href="./../../../clusters/live/">' in console.http.get("/clusters/live/topics/t")[1]


def test_records_with_a_schema(site):
    price = {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}
    schema = {"type": "record", "name": "Sale", "fields": [{"name": "id", "type": "long"}, {"name": "price", "type": price}]}
    site.api("POST", "topics/sales", {})
    site.api("POST", "subjects/sales-value/versions", {"schema": json.dumps(schema)})
    good = {"value": json.dumps({"id": 2**63 - 1, "price": "\x01\xc2"}), "value_encoding": "schema"}
    site.api("POST", "topics/sales/records", {"records": [good, {**good, "value": "{}"}]}, 400)
    site.api("POST", "topics/sales/records", {"records": [good]})
    (record,) = site.search("sales", where="price > 4")[0]
    assert (record["value"]["format"], record["value"]["text"]) == ("avro", '{"id":9223372036854775807,"price":4.50}')
    site.api("POST", "topics/sales/records", {"records": [good] * 3})
    assert len(site.search("sales", text='"PRICE":4.5')[0]) == 4
    for value, complaint in {'{"id": 1, "price": 1, "prize": 2}': "no field prize", '{"id": 1, "price": 4.567}': "price"}.items():
        line = {"value": value, "value_encoding": "plain"}
        assert complaint in site.api("POST", "topics/sales/records", {"records": [line]}, 400)["message"]


def test_an_export_can_be_imported_here_and_by_the_command_line(site):
    records = [{"key": b"\xff", "value": None, "headers": [("h", None), ("h", b"\x80")]}, {"key": b"", "value": b"=1+1"}]
    fill(site, "original", records)
    text = site.text("topics/original/export?order=oldest")
    site.api("POST", "topics/copy", {})
    site.api("POST", "topics/copy/records", {"records": [json.loads(line) for line in text.splitlines()]})
    assert millrace(site.node, "produce", "copy", "--input", "json", given=text)[0] == 0
    read = lambda topic: [(m.key(), m.value(), m.headers(), m.timestamp()) for m in consume(site.servers, topic)]  # noqa: E731
    for line, complaint in [
        ({"value": "a", "heders": []}, "did you mean headers?"),
        ({"value": "a", "headers": [{"key": "h", "valeu": "1"}]}, 'the field "value"'),
        ({"value": "a", "timestamp_ms": "noon"}, "not a valid number"),
        ({"value": {"decoded": 1}}, "decoded JSON"),
        ({"value": "a", "partition": 1}, "no such partition"),
    ]:
        assert complaint in site.api("POST", "topics/copy/records", {"records": [line]}, 400)["message"]
    assert read("copy") == 2 * read("original")
    assert site.text("topics/original/export?format=csv").splitlines()[1].endswith(""","","'=1+1\"""")


def test_masks_come_before_filter_export_and_sql(site):
    person = b'{"name":"ada","c\\u0061rd":4111,"fee":4.50,"address":[{"street":"Mill Lane","zip":1}],"CARD":{"a":4111}}'
    fill(site, "people", [{"value": person, "headers": {"h": "4111"}}, b'{"card":4111', b"4111"])
    values = [r["value"] for r in site.search("people", order="oldest", whole="true")[0]]
    assert values[0]["text"] == '{"name":"ada","c\\u0061rd":"***","fee":4.50,"address":[{"street":"***","zip":1}],"CARD":"***"}'
    assert [v["format"] for v in values[1:]] == ["hidden", "hidden"]
    for where in ("card = 4111", "ROWVALUE LIKE '%4111%'", "ROWHEADERS['h'] = '4111'"):
        assert site.search("people", where=where)[0] == []
    assert [len(site.search("people", text=text)[0]) for text in ("4111", "Mill", "ADA")] == [0, 0, 1]
    exported = [json.loads(line) for line in site.text("topics/people/export").splitlines()]
    assert "has hidden parts" in site.api("POST", "topics/people/records", {"records": exported}, 400)["message"]
    for form in ("jsonl", "csv"):
        assert not re.search(r"Mill|\D4111\D", site.text(f"topics/people/export?format={form}"))
    site.node.sql.run("CREATE STREAM folk (card INT) WITH (KAFKA_TOPIC='people', VALUE_FORMAT='JSON');")
    for text in ("SELECT * FROM folk;", "DEFINE t = 'people'; PRINT '${t}';", "CREATE STREAM x AS SELECT * FROM folk;"):
        assert "is masked" in site.lines("sql", {"text": text})[-1]["error"]


def test_secrets_of_connectors_stay_on_the_server(site):
    config = {
        "connector.class": "JdbcSinkConnector",
        "topics": "none",
        "connection.url": "jdbc:postgresql://127.0.0.1:1/db?password=in-the-url",
        "connection.password": "in-a-key",
    }
    assert site.node.worker.post("/connectors", {"name": "c", "config": config, "initial_state": "STOPPED"})[0] == 201
    shown = site.api("GET", "connectors/c")
    assert not re.search("in-the-url|in-a-key", json.dumps([shown, site.api("GET", "connectors?topics=true")]))
    assert site.api("GET", "topics?q=connect-")["total"] == 0 < site.api("GET", "topics?q=connect-&internal=true")["total"]
    copied = [{"key": m.key(), "value": m.value()} for m in consume(site.servers, "connect-configs")]
    fill(site, "a-mirror", copied)
    for topic in ("connect-configs", "a-mirror"):
        texts = [site.text(f"topics/{topic}/{rest}") for rest in ("records?whole=true", "export", "export?format=csv")]
        assert all("JdbcSink" in text and not re.search("in-the-url|in-a-key", text) for text in texts)
        assert site.search(topic, text="in-a-key")[0] == site.search(topic, where="ROWVALUE LIKE '%in-the-url%'")[0] == []
    assert "secrets of connectors" in site.lines("sql", {"text": "PRINT 'connect-configs' FROM BEGINNING;"})[-1]["error"]
    site.api("POST", "topics/connect-configs/replay", {"to": "a-mirror"}, 403)
    site.api("PUT", "connectors/c", {"config": {**shown["config"], "topics": "other"}})
    assert site.node.worker.get("/connectors/c/config?secrets=true")[1] == {**config, "name": "c", "topics": "other"}
    moved = shown["config"]["connection.url"].replace(":1/", ":2/")
    for url in (moved, "jdbc:postgresql://127.0.0.1:2/db"):
        site.api("PUT", "connectors/c", {"config": {**shown["config"], "connection.url": url}}, 400)


def test_many_partitions_large_records_and_many_headers(site):
    site.api("POST", "topics/wide", {"partitions": 40})
    produce(site.servers, "wide", [{"value": "x", "partition": n % 39} for n in range(39_000)])
    produce(site.servers, "wide", [{"value": "wanted", "partition": 39, "headers": [("h", None)] * 10_001}])
    records, progress, _ = site.search("wide", where="ROWVALUE = 'wanted'", limit=1)
    assert len(records) == 1 and progress["records"] < 10_000, "the last partition does not wait for all of the others"
    assert "more than 10000 headers" in site.lines("topics/wide/export?partition=39")[-1]["error"]
    fill(site, "large", ["x" * 100_000] * 150)
    assert site.search("large", limit=1000)[1]["bytes"] < 3 * 150 * 100_000


def test_read_only_mode_refuses_every_route_that_changes(site, folder):
    harmless = r"/api/(session|sql|sql/check|attempts/x/stop|plugins/check|acls/check|moves/preview|groups/x/preview|topics/x/\w+/preview|subjects/x/check)"
    settings = ["read.only=true", "path.prefix=/kafka", f"ksql.url={site.node.sql.url}"]
    with Service(folder, "console", site.servers, settings).start() as alone:
        paths = alone.http.get("/openapi.json")[1]["paths"]
        routes = [(m.upper(), re.sub(r"{\w+}", "x", path)) for path, methods in paths.items() for m in methods if m != "get"]
        assert len(routes) > 30
        for method, path in routes:
            assert "needs the header" in alone.http.call(method, path, {})[1]["message"]
            refused = "read-only" in str(alone.http.call(method, path, {}, CHANGE)[1])
            assert refused != bool(re.fullmatch("/kafka" + harmless, path)), (method, path)
        for text, refused in [("SHOW TOPICS;", False), ("/* SELECT */ CREATE TYPE t AS INT;", True), ("TERMINATE ALL;", True)]:
            assert ("read-only" in str(alone.http.post("/kafka/api/sql", {"text": text}, headers=CHANGE)[1])) == refused
        assert '<base href="/kafka/">' in alone.http.get("/kafka/topics/t")[1]


def test_the_first_page_is_small_and_has_a_policy(site):
    with site.open("GET", "/topics/a") as response:
        page = response.read().decode()
        assert response.headers["content-security-policy"].startswith("default-src 'none'; script-src 'self'")
    names, size = set(re.findall(r"assets/([\w.-]+)", page)), len(page)
    while names:
        with site.open("GET", "/assets/" + names.pop(), headers={"accept-encoding": "gzip"}) as response:
            body = response.read()
        size += len(body)
        names |= set(re.findall(r'from"\./([\w.-]+)"', gzip.decompress(body).decode()))
    assert 10_000 < size < 100_000
    assert site.get("/api/topics", headers={"origin": "http://localhost:1"})[0] == 403


def test_lists_are_searched_sorted_and_cut_on_the_server(site):
    for n in (1, 2, 3):
        fill(site, f"list-{n}", ["x"] * 5, partitions=n)
    with site.node.connect() as c:
        c.commit_offset("late", "list-1", 1)
    listed = site.api("GET", "topics?q=LIST-&sort=partitions&desc=true&offset=1&limit=1")
    assert (listed["total"], [row["name"] for row in listed["rows"]]) == (3, ["list-2"])
    assert_becomes(lambda: [(g["name"], g["lag"]) for g in site.api("GET", "groups?topic=list-1")["rows"]], [("late", 4)], "lag")


def test_users_log_in_and_have_only_their_own_rights(in_folder):
    with secure_console(in_folder, roles=()) as (admin, ann):
        names = lambda user: [row["name"] for row in user.api("GET", "topics")["rows"]]  # noqa: E731
        assert (names(admin), names(ann)) == (["ann-notes", "payroll"], ["ann-notes"])
        assert ann.search("ann-notes")[2] == "finished"
        for method, path in [
            ("GET", "topics/payroll/records"),
            ("DELETE", "topics/ann-notes"),
            ("GET", "acls"),
            ("DELETE", "connectors/c"),
        ]:
            ann.api(method, path, status=403)
        assert "Alter on the cluster" in ann.api("POST", "connectors/c/validate", {"config": {}}, 403)["message"]

        nobody = Console(ann.url, tls=ann.tls)
        with ann.open("POST", "/api/session", headers=CHANGE) as response:
            cookie, flags = response.headers["set-cookie"].split("; ", 1)
        assert flags == "HttpOnly; SameSite=Strict; Secure"
        with nobody.open("GET", "/api/topics") as response:
            assert response.status == 401 and "www-authenticate" not in response.headers
        guesses = [Console(ann.url, ("ann", f"guess{n}"), ann.tls).get("/api/session")[0] for n in range(22)]
        assert guesses[0] == 401 and 429 in guesses
        browser = {"cookie": cookie, **CHANGE}
        assert nobody.get("/api/session", headers=browser)[1]["user"] == "ann"
        assert nobody.post("/api/session", headers=browser)[0] == 400
        with nobody.open("GET", "/api/topics/ann-notes/records?order=live", headers=browser) as live:
            assert nobody.delete("/api/session", headers=browser)[0] == 200
            admin.api("POST", "topics/ann-notes/records", {"records": [{"value": "after the logout"}]})
            assert b"after the logout" not in live.read()
        assert nobody.get("/api/session", headers=browser)[0] == 401


def test_a_session_ends_when_it_is_idle(in_folder, monkeypatch):
    monkeypatch.setitem(OWN_ENVIRONMENT, "CONTROL_CENTER_SESSION_IDLE_MS", "300")
    with secure_console(in_folder, roles=()) as (admin, _):
        with admin.open("POST", "/api/session", headers=CHANGE) as response:
            polling = {"cookie": response.headers["set-cookie"].split(";")[0], "x-background": "1"}
        assert eventually(lambda: Console(admin.url, tls=admin.tls).get("/api/session", headers=polling)[0] == 401, 60)


def test_the_variables_of_control_center(site, folder):
    with Service(folder, "console", site.servers) as alone:
        variables = {
            "CONTROL_CENTER_LISTENERS": alone.http.url,
            "CONTROL_CENTER_BOOTSTRAP_SERVERS": site.servers,
            "CONTROL_CENTER_CONNECT_CLUSTER": site.node.worker.url.removeprefix("http://"),
            "CONTROL_CENTER_KSQL_MAIN_URL": site.node.sql.url,
            "CONTROL_CENTER_KSQL_MAIN_ADVERTISED_URL": "http://elsewhere:8088",
            "MILLRACE_IMAGE": "1",
        }
        alone.command = "server"
        alone.spawn(["--config", ROOT / "docker/millrace.properties"], variables)
        assert poll_until(lambda: alone.http.serves("console"), 60), alone.log()
        assert [alone.http.get(f"/api/{path}")[0] for path in ("topics", "connectors", "sql/queries")] == [200] * 3


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
def test_beside_a_broker_of_apache_kafka(folder):
    with Kafka(folder) as kafka:
        kafka.format()
        kafka.spawn().wait()
        with Service(folder, "console", f"127.0.0.1:{kafka.port}").start() as alone:
            console = Console(alone.http.url)
            console.api("POST", "topics/t", {"partitions": 2})
            console.api("POST", "topics/t/records", {"records": [{"value": f'{{"n":{n}}}', "partition": 1} for n in range(5)]})
            assert [r["offset"] for r in console.search("t", where="n > 2")[0]] == [4, 3]
            offsets = {"offsets": [{"topic": "t", "partition": 1, "to": 1}]}
            assert eventually(lambda: console.call("PUT", "/api/groups/g/offsets", offsets, CHANGE)[0] == 200, 60)
            assert_becomes(lambda: [g["lag"] for g in console.api("GET", "groups")["rows"]], [4], "the group's lag")
            paths = ("cluster", "quorum", "moves", "topics/t", "topics/t/config", "groups/g", "transactions", "quotas", "acls")
            for path in paths:
                console.api("GET", path)
