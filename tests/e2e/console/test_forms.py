"""Every action of the console that writes. Each test runs twice: once it sends the forms, and once it runs the commands that they
show. Both must store exactly what was entered."""

import base64
import json
import random
import re
import shutil
import time

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, ConfigResource

from lib.harness import OWN_ENVIRONMENT, Broker, Connection, assert_becomes, batch, eventually, poll_until
from lib.mirrors import Mirror
from lib.pipelines.connect import PLAIN_JSON, Connect, consume, produce
from lib.platform.console import Console, dev_cluster, secure_console
from lib.protocol.logins import log_in
from lib.services import Http, command_environment, millrace, start_platform
from lib.tiering import ON_REQUEST, in_folder, read, write

pytestmark = [pytest.mark.console, pytest.mark.clients("console", "playwright"), pytest.mark.packages("browser")]
CONFIRM = "Type the name to confirm"


@pytest.fixture(scope="module")
def dev(tmp_path_factory):
    with dev_cluster(tmp_path_factory.mktemp("dev")) as started:
        started.worker, started.registry = Connect(started.told["Connect worker"]), Http(started.told["schema registry"])
        yield started


@pytest.fixture(params=["form", "command"])
def way(request):
    return request.param


@pytest.fixture
def name(request, way):
    """For the test's topics, groups and connectors."""
    return request.node.originalname[5:30].replace("_", "-") + way


@pytest.fixture
def tab(open_tab, dev, way):
    opened = open_tab(dev.console.url, shell={**dev.shell} if way == "command" else None)
    opened.refusals_expected = True  # for what has just been deleted, and for previews of what is half typed
    return opened


def fill(dev, topic, records, **settings):
    dev.console.api("POST", f"topics/{topic}", settings)
    produce(dev.servers, topic, records)


def stored(dev, topic):
    return [(m.key(), m.value(), m.headers() or []) for m in consume(dev.servers, topic)]


def setting(dev, topic, key):
    admin = AdminClient({"bootstrap.servers": dev.servers})
    (described,) = admin.describe_configs([ConfigResource("topic", topic)]).values()
    return described.result(30)[key].value


def test_topics(tab, dev, name):
    tab.go("/topics")
    tab.form("Create a topic", "Create", {"Name": name, "Partitions": "2", "Replicas": "2", "Settings": "retention.ms=2 weeks"})
    partitions = lambda: dev.console.api("GET", f"topics/{name}")["partitions"]  # noqa: E731
    assert [len(p["replicas"]) for p in partitions()] == [2, 2]
    assert_becomes(lambda: setting(dev, name, "retention.ms"), "1209600000", "the retention")
    three_hours_ago = int(time.time() - 3 * 3600) * 1000
    produce(dev.servers, name, [{"value": "x", "partition": 1, "timestamp": three_hours_ago * (n < 3)} for n in range(10)])

    tab.go(f"/topics/{name}?tab=partitions")
    tab.press("14 days")
    tab.enter({"Value": "2 fortnights"})
    tab.sees("Type a whole number")
    tab.enter({"Value": "7"})
    tab.sees("This deletes up to 10 records")
    tab.enter({"Value": "2 hours"})
    tab.sees("This deletes up to 3 records")
    assert tab.page.get_by_role("button", name="Save").is_disabled()
    tab.enter({CONFIRM: name})
    tab.submit("Save")
    assert_becomes(lambda: setting(dev, name, "retention.ms"), "7200000", "the retention")
    tab.go(f"/topics/{name}?tab=config&q=retention.ms", "2 h")
    tab.form("Reset", "Use the default")
    assert_becomes(lambda: setting(dev, name, "retention.ms"), "604800000", "the retention")

    tab.go(f"/topics/{name}?tab=partitions")
    tab.press("Trim")
    tab.enter({"Partition": "1", "Before the offset": "4", CONFIRM: name})
    tab.sees("This deletes up to 4 records")
    tab.submit("Delete records")
    assert [m.offset() for m in consume(dev.servers, name)] == list(range(4, 10))
    tab.form("Add partitions", "Add", {"New total": "5"})
    assert_becomes(lambda: len(partitions()), 5, "the partitions")
    tab.form("Delete", "Delete", {CONFIRM: name})
    assert_becomes(lambda: dev.console.api("GET", f"topics?q={name}")["total"], 0, "the topic is gone")


def test_an_export_keeps_the_order_of_a_key(tab, dev, name, in_folder):
    fill(dev, name, [{"key": "o1", "value": state} for state in ("new", "paid", "shipped")])
    fill(dev, name + "-copy", [])
    tab.go(f"/topics/{name}", "shipped")
    with tab.page.expect_download() as download:
        tab.page.get_by_text("Export JSON lines").click()
    lines = download.value.path().read_text().splitlines(keepends=True)
    tab.go(f"/topics/{name}-copy")
    tab.press("Import")
    for file, text in {"reversed.jsonl": lines[::-1], "it's.jsonl": lines}.items():
        (in_folder / file).write_text("".join(text))
    tab.page.get_by_label("File").set_input_files("reversed.jsonl")
    if tab.shell is None:
        tab.press("Import")
        tab.sees("comes after offset 2")
    else:
        with pytest.raises(AssertionError, match="comes after offset 2"):
            tab.run(tab.command())
    tab.page.get_by_label("File").set_input_files("it's.jsonl")
    tab.submit("Import")
    assert stored(dev, name + "-copy") == stored(dev, name)


def test_an_import_that_is_repeated_stores_no_line_twice(open_tab, dev, in_folder):
    fill(dev, "narrow", [], configs={"max.message.bytes": "30000"})
    values = [f"{n:0100}" for n in range(5010)]
    values[5005] = "x" * 40_000
    (in_folder / "lines").write_text("\n" + "".join(json.dumps({"value": value}) + "\n" for value in values))
    tab = open_tab(dev.console.url)
    tab.go("/topics/narrow")
    tab.press("Import")
    tab.page.get_by_label("File").set_input_files("lines")
    tab.press("Import")
    tab.sees("Line 5007 was rejected")
    values[5005] = "corrected"
    (in_folder / "rest").write_text("".join(json.dumps({"value": value}) + "\n" for value in [*values[5005:], values[0]]))
    tab.page.get_by_label("File").set_input_files("rest")
    tab.press("Import")
    tab.sees("this file lacks some of the lines")
    (in_folder / "corrected").write_text("".join(json.dumps({"value": value}) + "\r\n" for value in values))
    tab.page.get_by_label("File").set_input_files("corrected")
    tab.submit("Import")
    assert [value.decode() for _, value, _ in stored(dev, "narrow")] == values


def test_a_corrected_line_does_not_replace_a_newer_value(open_tab, dev, in_folder):
    fill(dev, "rekeyed", [], partitions=2, configs={"cleanup.policy": "compact"})
    tab = open_tab(dev.console.url)
    tab.go("/topics/rekeyed")
    tab.press("Import")
    tab.enter({"Keep the partitions": True})
    newer = json.dumps({"key": "b", "value": "new", "partition": 1})
    for older, said in {
        '{"value": "old", "partition": 0}': "Line 1 was rejected",
        '{"key": "b", "value": "old", "partition": 1}': "Line 2 is already stored",
    }.items():
        (in_folder / "lines").write_text(f"{older}\n{newer}\n")
        with tab.page.expect_file_chooser() as chooser:
            tab.page.get_by_label("File").click()
        chooser.value.set_files("lines")
        tab.press("Import")
        tab.sees(said)
    assert stored(dev, "rekeyed") == [(b"b", b"new", [])]


def test_cancel_stops_an_import(open_tab, dev, in_folder):
    fill(dev, "cancelled", [])
    (in_folder / "lines").write_text("".join(json.dumps({"value": str(n)}) + "\n" for n in range(6000)))
    tab, held = open_tab(dev.console.url), []
    tab.go("/topics/cancelled")
    tab.page.route("**/records?*", lambda route: held.append(route) if route.request.method == "POST" else route.continue_())
    tab.press("Import")
    tab.page.get_by_label("File").set_input_files("lines")
    with tab.page.expect_request(lambda request: request.method == "POST"):
        tab.press("Import")
    tab.press("Cancel")
    with tab.page.expect_response(lambda response: response.request.method == "POST"):
        held[0].continue_()
    tab.page.wait_for_timeout(1000)  # for a second request, which must not come
    assert len(held) == 1 and len(stored(dev, "cancelled")) == 5000


def test_a_stopped_replay_continues_without_a_gap_or_a_repetition(open_tab, dev):
    count = 60_000
    assert millrace(dev, "produce", "many-letters", given="".join(f"{n}\n" for n in range(count)))[0] == 0
    fill(dev, "many-back", [], configs={"max.message.bytes": "300"})  # small batches make the replay slow
    tab = open_tab(dev.console.url)
    tab.refusals_expected = True
    tab.go("/topics/many-letters")
    tab.press("Replay all")
    tab.enter({"Topic": "many-back"})
    tab.press("Send 60,000 records")
    tab.page.wait_for_function("() => document.querySelector('progress')?.value > 0")
    tab.press("Stop")
    tab.sees("You can send the rest now")
    assert len(stored(dev, "many-back")) < count
    dev.console.api("PATCH", "topics/many-back/config", {"changes": {"max.message.bytes": None}})
    tab.page.get_by_role("button", name=re.compile(r"Send [\d,]+ records")).click()
    tab.sees(re.compile(r"^[\d,]+ records were sent.$"))
    values = [int(value) for _, value, _ in stored(dev, "many-back")]
    assert values == list(range(count))


def test_a_record_is_not_replayed_from_a_topic_that_was_created_again(open_tab, dev):
    letter = {"value": "old", "headers": [("__connect.errors.topic", b"again-origin")]}
    fill(dev, "again-origin", [])
    fill(dev, "again", [letter])
    tab = open_tab(dev.console.url)
    tab.refusals_expected = True
    tab.go("/topics/again?open=0:0")
    replay = tab.page.get_by_role("button", name="Replay", exact=True)
    tab.sees("Edit and send")
    dev.console.api("DELETE", "topics/again")
    fill(dev, "again", [letter | {"value": "new"}])
    replay.last.click()
    tab.sees("has been deleted and created again")


def test_a_decimal_is_edited_as_a_number_and_a_schema_outlives_its_header(tab, dev, name):
    price = {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 2}
    schema = json.dumps({"type": "record", "name": "Item", "fields": [{"name": "price", "type": price}]})
    tag = b"\0" + dev.registry.post(f"/subjects/{name}-value/versions", {"schema": schema})[1]["id"].to_bytes(4, "big")
    header, datum = [("__value_schema_id", tag)], lambda cents: b"\x04" + cents.to_bytes(2, "big")
    fill(dev, name, [{"value": datum(1999), "headers": header}])
    for edit in ({"Value": '{"price": 24.99}'}, {"Remove header 1": None}, {"Value format": "text", "Value": "words"}):
        tab.go(f"/topics/{name}?open=0:0")
        tab.form("Edit and send", "Send", edit)
    assert stored(dev, name)[1:] == [(None, datum(2499), header), (None, tag + datum(1999), []), (None, b"words", [])]


def test_a_mistyped_topic_is_not_created(tab, dev, name):
    fill(dev, name, [])
    tab.go(f"/topics/{name}")
    tab.press("Produce")
    tab.enter({"Topic": name + "x"})
    if tab.shell is None:
        tab.press("Send")
        tab.sees("There is no topic")
    else:
        with pytest.raises(AssertionError, match="there is no topic"):
            tab.run(tab.command())
    assert dev.console.api("GET", f"topics?q={name}")["total"] == 1


def test_a_tombstone_gets_a_value_and_a_new_key_its_partition(tab, dev, name):
    fill(dev, name, [{"key": "a", "value": None, "partition": 0}], partitions=6)
    for values in ({"Value": "schema"}, {"Key": "b"}):
        tab.go(f"/topics/{name}?open=0:0")
        tab.form("Edit and send", "Send", values)
    found = [(m.partition(), m.key(), m.value()) for m in consume(dev.servers, name)]
    assert sorted(found, key=str) == [(0, b"a", None), (0, b"a", b"schema"), (2, b"b", None)]


def random_part(nullable=True):
    texts = [
        "",
        "schema",
        " padded ",
        "two\nlines\n",
        "windows\r\nlines",
        "back\\slash 'and' \"quotes\"",
        "\ufeffé€😀",
        '{"a": 4.50}',
    ]
    return random.choice([None] * nullable + [random.randbytes(8) + b"\xff", b"\x00\x01", *map(str.encode, texts)])


def test_an_edit_changes_only_what_was_edited(tab, dev, name, seed):
    def random_headers():
        return [(random.choice(["retry", "retry", "", "a=b", "two\nlines"]), random_part()) for _ in range(random.randint(1, 4))]

    records = [{"key": random_part(), "value": random_part(), "headers": random_headers()} for _ in range(10)]
    fill(dev, name, records)
    for offset, record in enumerate(records):
        key, value, headers = record["key"], record["value"], [*record["headers"]]
        typed, place = random_part(nullable=False), random.choice(["Key", "Value", f"Value {random.randint(1, len(headers))}"])
        tab.go(f"/topics/{name}?open=0:{offset}")
        tab.press("Edit and send")
        tab.enter({f"{place} format": "base64", place: base64.b64encode(typed).decode()})
        tab.submit("Send")
        if " " in place:
            headers[int(place[6:]) - 1] = (headers[int(place[6:]) - 1][0], typed)
        assert stored(dev, name)[-1] == (typed if place == "Key" else key, typed if place == "Value" else value, headers), record


SALE = [{"name": "amount", "type": "long"}, {"name": "f2", "type": ["null", "string"], "default": None}]
SCHEMAS = {
    "AVRO": json.dumps({"type": "record", "name": "Sale", "fields": SALE}),
    "PROTOBUF": 'syntax = "proto3"; message Sale { int64 amount = 1; string f2 = 2; }',
    "JSON": json.dumps({"type": "object", "properties": {"amount": {"type": "integer"}, "f2": {"type": "string"}}}),
}


@pytest.mark.parametrize("kind", SCHEMAS)
def test_schemas_and_their_records(tab, dev, name, kind):
    name += kind
    subject, versions = f"{name}-value", f"/subjects/{name}-value/versions"
    fill(dev, name, [])
    tab.go("/schemas")
    tab.form("Register a schema", "Register", {"Subject": subject, "Format": kind, "Schema": SCHEMAS[kind]})
    first = dev.registry.get(versions + "/1")[1]
    assert first.get("schemaType", "AVRO") == kind and "f2" in first["schema"]
    for values in ({}, {"Value": '{"amount": 2, "f2": "hi"}'}):
        tab.go(f"/topics/{name}")
        tab.press("Produce")
        assert eventually(lambda: "amount" in tab.page.get_by_label("Value", exact=True).input_value(), 30)
        tab.enter(values)
        tab.submit("Send")

    tab.go(f"/schemas/{subject}")
    tab.form("Compatibility", "Set", {"Level": "NONE"})
    assert dev.registry.get(f"/config/{subject}")[1]["compatibilityLevel"] == "NONE"
    tab.form("New version", "Register", {"Schema": SCHEMAS[kind].replace("f2", "f3")})
    tab.go(f"/topics/{name}?open=0:1")
    tab.press("Edit and send")
    tab.enter({"Value": tab.page.get_by_label("Value", exact=True).input_value().replace("hi", "ho")})
    tab.submit("Send")
    values = [r["value"] for r in dev.console.search(name, order="oldest")[0]]
    expected = [{"amount": 0, "f2": "text"}, {"amount": 2, "f2": "hi"}, {"amount": 2, "f2": "ho"}]
    assert [(v["schema_id"], json.loads(v["text"])) for v in values] == [(first["id"], value) for value in expected]

    tab.go(f"/schemas/{subject}")
    tab.form("Delete this version", "Delete", {CONFIRM: subject})
    assert dev.registry.get(versions)[1] == [1]
    tab.form("Delete", "Delete", {CONFIRM: subject})
    assert dev.registry.get(versions)[0] == 404


def test_dead_letters(tab, dev, name):
    dead, own = name + "-dead", [("trace", b"\x80"), ("trace", None)]
    letters = [{"key": f"k{n}", "value": f"bad {n} {'odd' if n % 2 else ''}", "headers": own, "partition": 2} for n in range(6)]
    fill(dev, name, letters, partitions=3)
    errors = {"tolerance": "all", "deadletterqueue.topic.name": dead}
    sink = {"connector.class": "FileStreamSink", "file": name, "topics": name, **PLAIN_JSON}
    dev.worker.create(name, sink | {f"errors.{key}": value for key, value in errors.items()})
    assert_becomes(lambda: len(consume(dev.servers, dead)), 6, "the dead letters", 60)
    dev.worker.remove(name)

    def replay(opener, verb):
        tab.form(opener, verb, closes=False)
        if tab.shell is None:
            tab.sees(" sent.")
            tab.press("Close")

    tab.go(f"/topics/{dead}?text=ODD", "3 records")
    replay("Replay the matches", "Send 3 records")
    tab.go(f"/topics/{dead}?open=0:4")
    replay("Replay", "Send 1 record")
    tab.go(f"/topics/{dead}?open=0:0")
    tab.form("Edit and send", "Send", {"Value": "{}"})
    before = stored(dev, name)[:6]
    assert stored(dev, name)[6:] == [before[1], before[3], before[5], before[4], (b"k0", b"{}", own)]
    assert {m.partition() for m in consume(dev.servers, name)} == {2} and len(stored(dev, dead)) == 6


@pytest.mark.parametrize("beginning", ["", "--"])
def test_groups(tab, dev, name, beginning):
    name = beginning + name + str(len(beginning))
    fill(dev, name, [{"value": "x", "partition": n % 3} for n in range(30)], partitions=3)
    consumer = confluent_kafka.Consumer({"bootstrap.servers": dev.servers, "group.id": name})
    partitions = [confluent_kafka.TopicPartition(name, n, 5) for n in range(3)]
    consumer.commit(offsets=partitions, asynchronous=False)
    committed = lambda: [p.offset for p in consumer.committed(partitions, 30)]  # noqa: E731
    tab.go(f"/groups/{name}")
    tab.form("Skip", "Skip")
    assert committed() == [6, 5, 5]
    tab.form("Reset offsets", "Reset", {"To": "shift", "Number of offsets": "-3"})
    assert committed() == [3, 2, 2]
    tab.form("Reset offsets", "Reset", {f"Offset of {name}-1": "", f"Offset of {name}-2": "9"})
    assert committed() == [0, 2, 9]
    tab.form("Delete", "Delete", {CONFIRM: name})
    assert_becomes(lambda: dev.console.api("GET", f"groups?q={name}")["total"], 0, "the group is gone")


def test_connectors(tab, dev, name):
    worker, kind = dev.worker, "io.confluent.connect.jdbc.JdbcSinkConnector"
    fill(dev, name, [json.dumps({"id": n}) for n in range(5)])
    config = lambda: worker.get(worker.path(name, "/config?secrets=true"))[1]  # noqa: E731
    state = lambda: worker.get(worker.path(name, "/status"))[1]["connector"]["state"]  # noqa: E731
    further = {"auto.create": "true", "insert.mode": "upsert", "pk.mode": "record_value", "pk.fields": "id", **PLAIN_JSON}
    typed = {"topics": name, "connection.url": f"jdbc:sqlite:{name}.db", "connection.password": "it's $ecret"}
    if tab.shell is not None:
        tab.shell["CONNECTION_PASSWORD"] = typed["connection.password"]
    tab.go("/connectors")
    tab.press("Create a connector")
    tab.enter({"Name": name, "Kind": kind})
    tab.page.get_by_label("Show all").check()
    tab.enter({key + " (required)" * (key == "connection.url"): value for key, value in typed.items()})
    tab.enter({"Further settings": "\n".join(f"{key}={value}" for key, value in further.items())})
    assert "ecret" not in tab.command()
    tab.submit("Create")
    expected = {"name": name, "connector.class": kind, **typed, **{key: str(value) for key, value in further.items()}}
    assert config() == expected

    tab.go(f"/connectors/{name}")
    tab.form("Edit", "Save", {"auto.create": "", "Further settings": "batch.size=7"})
    assert config() == {key: value for key, value in expected.items() if key != "auto.create"} | {"batch.size": "7"}
    for button, reached in {"Pause": "PAUSED", "Resume": "RUNNING", "Restart": "RUNNING", "Stop": "STOPPED"}.items():
        tab.act(button)
        assert_becomes(state, reached, button, 30)
    tab.go(f"/connectors/{name}?tab=offsets")
    tab.form("Change", "Change", {"Offset": "2", CONFIRM: name})
    assert [o["offset"] for o in worker.offsets(name)] == [{"kafka_offset": 2}]
    tab.form("Delete all offsets", "Delete", {CONFIRM: name})
    assert worker.offsets(name) == []
    tab.form("Delete", "Delete", {CONFIRM: name})
    assert worker.get(worker.path(name))[0] == 404


def test_queries(tab, dev, name):
    source = name.replace("-", "_").upper()
    text = f"CREATE STREAM {source} (n INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=1);"
    assert "error" not in dev.console.lines("sql", {"text": f"{text} CREATE STREAM {source}_2 AS SELECT * FROM {source};"})[-1]
    queries = lambda: [q for q in dev.console.api("GET", "sql/queries")[0]["queryDescriptions"] if source in q["id"]]  # noqa: E731
    query = queries()[0]["id"]
    tab.go(f"/sql?tab=queries&open={query}")
    for verb, states in {"Pause": ["PAUSED"], "Resume": ["RUNNING"], "Terminate": []}.items():
        tab.form(verb, verb, {CONFIRM: query} if verb == "Terminate" else {})
        assert_becomes(lambda: [q["state"] for q in queries()], states, verb, 30)


def test_transactions_log_levels_and_quotas(tab, dev, name, way):
    fill(dev, name, [])
    producer = confluent_kafka.Producer({"bootstrap.servers": dev.servers, "transactional.id": name})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce(name, "open")
    producer.flush(60)
    tab.go("/brokers?tab=transactions", f"{name}-0")
    tab.form("Abort", "Abort", {CONFIRM: name})
    assert_becomes(lambda: dev.console.api("GET", "transactions")["rows"], [], "the open transactions")
    assert stored(dev, name) == []

    level = "WARN" if way == "form" else "ERROR"
    tab.go("/brokers?open=1")
    tab.form("Log level", "Set", {"Level": level})
    assert [row["value"] for row in dev.console.api("GET", "brokers/1/loggers") if row["name"] == "root"] == [level]
    tab.go("/access?tab=quotas")
    tab.form("Set a quota", "Set", {"Name": name, "Limit": "2 MiB"})
    quota = {"entity": {"user": name}, "key": "producer_byte_rate", "value": 2 << 20}
    assert_becomes(lambda: dev.console.api("GET", "quotas"), [quota], "the quotas")
    tab.form("Remove", "Remove")
    assert_becomes(lambda: dev.console.api("GET", "quotas"), [], "the quotas")


def test_moves(open_tab, folder, way):
    with dev_cluster(folder) as own:
        tab = open_tab(own.console.url, shell=own.shell if way == "command" else None)
        tab.refusals_expected = True  # the cluster ends before the page does
        fill(
            own, "single", [{"value": random.randbytes(500_000), "partition": n % 6} for n in range(60)], partitions=6, replicas=1
        )
        placed = lambda: [p["replicas"] for p in own.console.api("GET", "topics/single")["partitions"]]  # noqa: E731
        throttled = lambda: setting(own, "single", "leader.replication.throttled.replicas")  # noqa: E731
        before = placed()
        tab.go("/brokers?open=3")
        tab.press("Drain")
        tab.enter({"Throttle": "10 kB"})
        drain = tab.start("Start")
        assert poll_until(lambda: own.console.api("GET", "moves")["rows"], 30) and throttled()
        tab.go("/brokers?tab=moves")
        tab.form("Cancel all moves", "Cancel the moves")
        assert drain is None or drain.wait(60) != 0
        assert_becomes(lambda: (placed(), throttled()), (before, ""), "nothing has moved")

        tab.go("/brokers?open=3")
        tab.form("Drain", "Start", {"Throttle": "100 MB"})
        assert_becomes(lambda: ([3] in placed() or any(len(r) > 1 for r in placed()), throttled()), (False, ""), "the drain", 60)
        assert poll_until(lambda: not own.console.api("GET", "moves")["running"], 30)
        tab.form("Undrain", "Undrain")
        tab.form("Rebalance", "Start")
        assert_becomes(lambda: sorted(placed()), [[1], [1], [2], [2], [3], [3]], "the replicas", 60)


def test_users_and_their_rights(open_tab, in_folder, way):
    with secure_console(in_folder, roles=()) as (admin, _):
        shell = {**OWN_ENVIRONMENT, "MILLRACE_COMMAND_CONFIG": "s/client/millrace.properties"}
        tab = open_tab(admin.url, shell=shell if way == "command" else None)
        tab.refusals_expected = True
        tab.go("/access?tab=users&q=bob")
        tab.log_in(*admin.login)
        for opener, verb, password in [("Create a user", "Create", "a long one"), ("Password", "Set", "another one")]:
            tab.form(opener, verb, {**({"Name": "bob"} if verb == "Create" else {}), "Password": password}, given=password)
            assert eventually(lambda: Http(admin.url, ("bob", password), admin.tls).get("/api/session")[0] == 200, 30)  # noqa: B023
        tab.form("Delete", "Delete", {CONFIRM: "bob"})
        assert_becomes(lambda: admin.api("GET", "users?q=bob")["total"], 0, "the user is gone")

        def rights():
            members = ("permission", "operation", "type", "pattern", "resource", "host")
            return {" ".join(row[m] for m in members) for row in admin.api("GET", "acls?q=bob")["rows"]}

        tab.go("/access?q=bob")
        tab.form(
            "Add an ACL", "Add", {"User": "bob", "From the address": "127.0.0.2", "Name": "pay", "Effect": "DENY", CONFIRM: "bob"}
        )
        assert_becomes(rights, {"DENY READ TOPIC LITERAL pay 127.0.0.2"}, "the ACL")
        tab.form("Remove", "Remove", {CONFIRM: "User:bob"})
        tab.form("Add a producer or consumer", "Add", {"User": "bob", "Topic": "in", "Group": "g", CONFIRM: "bob"})
        producer = {"User": "bob", "Acts as": "producer", "Topic": "out-", "Transactional id": "t-", "The names are": "PREFIXED"}
        tab.form("Add a producer or consumer", "Add", producer | {CONFIRM: "bob"})
        entries = ["READ TOPIC LITERAL in", "READ GROUP LITERAL g", "WRITE TOPIC PREFIXED out-", "CREATE TOPIC PREFIXED out-"]
        assert_becomes(rights, {f"ALLOW {entry} *" for entry in [*entries, "WRITE TRANSACTIONAL_ID PREFIXED t-"]}, "the ACLs")


def test_roles_passwords_and_clients(open_tab, in_folder, way):
    with secure_console(in_folder, roles=("registry",)) as (admin, ann):
        shell = {**OWN_ENVIRONMENT, "MILLRACE_COMMAND_CONFIG": "s/client/millrace.properties"}
        tab = open_tab(admin.url, shell=shell if way == "command" else None)
        tab.refusals_expected = True
        tab.go("/access?tab=roles")
        tab.log_in(*admin.login)

        def may_read(user, groups=""):
            asked = {
                "permission": "ALLOW",
                "operation": "READ",
                "type": "TOPIC",
                "pattern": "LITERAL",
                "resource": "payroll",
                "host": "*",
            }
            return admin.api("POST", "acls/check", {**asked, "principal": f"User:{user}", "groups": groups})["allowed"]

        tab.form("Create a role", "Add", {"Role": "clerks", "Topic": "payroll", "Group": "g"})
        tab.form("Members", "Change", {"Name": "ann"})
        tab.form("Members", "Change", {"Kind": "group", "Name": "finance"})
        tab.sees("ann, group finance")
        assert (may_read("ann"), may_read("eve"), may_read("eve", "other, finance")) == (True, False, True)
        tab.form("Delete", "Delete", {CONFIRM: "clerks"})
        assert_becomes(lambda: may_read("ann"), False, "the role is gone")

        tab.go("/topics/payroll")
        tab.form("Produce", "Send", {"Value": "later", "Deliver to share groups": "10 min"})
        tab.go("/topics/payroll?tab=producers", "admin")
        tab.go("/flow", "payroll", "producer")
        assert [header["key"] for header in admin.search("payroll")[0][0]["headers"]] == ["deliver-at"]
        assert ann.api("GET", "producers")["rows"] == []
        assert {row["principal"] for row in ann.api("GET", "connections")["rows"]} <= {"User:ann"}

        with Connection(admin.broker_port, tls=admin.tls) as connection:
            log_in(connection, "PLAIN", *ann.login)
            tab.go("/access?tab=users&q=ann")
            tab.form("Password", "Set", {"Password": "second", "Keep the present one until it is retired": True}, given="second")
            tab.go(f"/clients?q=:{connection.socket.getsockname()[1]}", "ann (old password)")
            tab.form("Disconnect", "Disconnect")
            tab.sees("There are no such connections.")
        tab.go("/access?tab=users&q=ann")
        tab.form("Retire old password", "Retire", {"Also if connections still use it": True})
        assert_becomes(lambda: "old_password" in admin.api("GET", "users?q=ann")["rows"][0], False, "one password is left")


def test_a_topic_is_branched_and_restored(open_tab, way, folder):
    settings = [*in_folder(folder / "store"), ON_REQUEST, "console.mask.pii.topics=people", "console.mask.pii.fields=card"]
    with start_platform(folder, ["console"], settings) as node:
        servers = f"127.0.0.1:{node.port}"
        console = Console(node.console.url)
        for topic in "t", "people":
            console.api("POST", f"topics/{topic}", {})
        values = write(servers, "t", 3)
        tab = open_tab(console.url, shell=command_environment(node) if way == "command" else None)
        tab.refusals_expected = True
        tab.go("/backups", "Last point")
        tab.form("Back up now", "Back up")
        tab.go("/topics/t", "In the object store")
        tab.form("Branch", "Branch", {"New topic": "b"})
        assert read(servers, "b") == values
        console.api("DELETE", "topics/t")
        tab.go("/backups")
        tab.press("Restore")
        assert "--at" in tab.command(), "a later point may have another topic of this name"
        tab.submit("Restore")
        if tab.shell is None:
            tab.sees("Restored t from the point of")
        assert read(servers, "t") == values
        console.api("DELETE", "topics/t")
        console.api("POST", "topics/t", {})
        tab.go("/backups", "name in use again")
        tab.form("Restore", "Restore")
        assert read(servers, "t-restored") == values
        for verb in "branch", "restore":
            assert "a copy would show them" in console.api("POST", f"topics/people/{verb}", {"as": "bare"}, 403)["message"]


def test_a_mirror_is_paused_resumed_and_promoted(open_tab, way, folder):
    with Broker(folder, "source").start() as source, start_platform(folder, ["console"]) as node:
        servers, mirror = f"127.0.0.1:{node.port}", Mirror(f"127.0.0.1:{node.port}")
        values = write(f"127.0.0.1:{source.port}", "t", 3)
        mirror("create", "--source", f"127.0.0.1:{source.port}")
        mirror.await_copy("t")
        tab = open_tab(node.console.url, shell=command_environment(node) if way == "command" else None)
        tab.go("/mirrors", "following")
        tab.go("/mirrors/m", "following")
        for verb, fields, state in (
            ("Pause", {"Topics": "t"}, "paused"),
            ("Resume", {}, "following"),
            ("Promote", {CONFIRM: "m"}, "promoted"),
        ):
            tab.form(verb, verb, fields)
            assert_becomes(lambda: mirror.row("t")["state"], state, verb)
        tab.sees("promoted")
        assert values + write(servers, "t", 1) == read(servers, "t")


def test_a_promotion_compares_the_clusters_first(open_tab, folder):
    with Broker(folder, "source").start() as source, start_platform(folder, ["console"]) as node:
        mirror = Mirror(f"127.0.0.1:{node.port}")
        assert source.connect().create_topic("t") == 0 == source.stop()
        shutil.copytree(source.directory, folder / "older")
        assert source.start().connect().produce("t", batch([b"first history"]))[0] == 0
        mirror("create", "--source", f"127.0.0.1:{source.port}")
        mirror.await_copy("t")
        mirror("pause")
        assert source.stop() == 0
        shutil.rmtree(source.directory)
        shutil.move(folder / "older", source.directory)
        assert source.start().connect().produce("t", batch([b"other history"]))[0] == 0
        assert millrace(source, "user", "create", "ann")[0] == 0
        tab = open_tab(node.console.url)
        tab.refusals_expected = True
        tab.go("/mirrors/m", "paused")
        tab.form("Promote", "Promote", {CONFIRM: "m"}, closes=False)
        tab.sees("only the source has ann")
        tab.page.get_by_label("Require the same users in both clusters").uncheck()
        assert "--ignore-users" in tab.command()
        tab.submit("Promote", closes=False)
        tab.sees("the logs differ at offset 0")
        assert mirror.row("t")["state"] == "paused"
