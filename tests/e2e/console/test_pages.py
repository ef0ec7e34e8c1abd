"""The console in Chromium, on three brokers. Each test also fails on an error of a script, a violation of the page's policy, or a
finding of axe-core."""

import json
import re
import signal

import confluent_kafka
import pytest

from lib.harness import eventually
from lib.pipelines.connect import PLAIN_JSON, STRINGS, consume, produce
from lib.platform.console import Console, dev_cluster, secure_console
from lib.services import Service, start_platform

pytestmark = [pytest.mark.console, pytest.mark.clients("console", "playwright"), pytest.mark.packages("browser")]
MARKUP = "<b>bold</b> & <i>more"
CONFIRM = "Type the name to confirm"
# Each view, and a text that shows that its data have come.
VIEWS = {
    "/": "All is well",
    "/flow": "source · running",
    "/topics": "stars-per-minute",
    "/topics/ratings?open=0:0": "rating_id",
    "/topics/ratings?tab=partitions": "First offset",
    "/topics/ratings?tab=producers": "connector-producer-ratings-generator",
    "/topics/ratings?tab=groups": "CSAS_RATINGS",
    "/topics/ratings?tab=schema": "fields",
    "/topics/ratings?tab=config": "cleanup.policy",
    "/topics/ratings?tab=acls": "no authorizer",
    "/groups": "connect-stars-to-sqlite",
    "/groups/connect-stars-to-sqlite": "stars-per-minute-0",
    "/groups/connect-stars-to-sqlite?tab=members": "stars-per-minute-0",
    "/brokers?open=2": "free of",
    "/brokers?tab=quorum": "voter",
    "/brokers?tab=moves": "No replica is being moved",
    "/brokers?tab=transactions": "No hanging transactions",
    "/brokers?tab=config": "listeners",
    "/backups": "Backups",
    "/mirrors": "There are no mirrors",
    "/schemas": "ratings-value",
    "/schemas/ratings-value": "fields",
    "/connectors": "ratings-generator",
    "/connectors/stars-to-sqlite": "Worker",
    "/connectors/stars-to-sqlite?tab=offsets": "kafka_topic",
    "/sql": "STARS_PER_MINUTE",
    "/sql?tab=queries": "CTAS_STARS",
    "/clients?q=ratings-generator": "writes ratings",
    "/access?tab=roles": "no authorizer",
    "/access?tab=quotas": "no quotas",
}


@pytest.mark.parametrize("scheme, width", [("light", 1024), ("dark", 1440), ("light", 390)])
def test_every_view(open_tab, dev, scheme, width):
    tab = open_tab(dev.console.url, color_scheme=scheme, viewport={"width": width, "height": 800})
    for path, text in VIEWS.items():
        tab.go(path, *([text] if width > 700 else []))  # a phone leaves out some columns
        tab.page.locator("h1").wait_for()
        tab.page.locator("[aria-busy=true]").first.wait_for(state="detached")
        tab.audit()
        assert tab.page.locator("h1").bounding_box()["width"] > 30, path
        assert tab.page.evaluate("document.documentElement.scrollWidth") <= width, path


def test_from_the_graph_to_a_record_a_schema_and_a_query(tab):
    tab.go("/flow")
    tab.page.locator("a.node[href='topics/ratings']").click()
    tab.page.locator("a.row").first.click()
    tab.page.get_by_role("link", name=re.compile(r"^schema \d")).click()
    tab.page.get_by_role("link", name="CSAS_RATINGS_WITH").click()
    tab.sees("Plan", "JOIN customers")
    tab.form("Pause", "Pause")
    tab.form("Resume", "Resume")
    tab.page.keyboard.press("Control+k")
    tab.page.get_by_role("combobox").fill("unhappy-plat")
    tab.page.get_by_role("option", name="unhappy-platinum-customers topic").wait_for()
    tab.page.get_by_role("option", name="ratings").first.wait_for(state="detached")
    tab.page.keyboard.press("Enter")
    tab.page.wait_for_url("**/topics/unhappy-platinum-customers")


def test_from_a_new_topic_to_its_search_its_query_and_its_live_view(tab, dev):
    value = f'{{"id": 9223372036854775807, "price": 4.50, "note": "{MARKUP}"}}'
    tab.go("/topics")
    tab.form("Create a topic", "Create", {"Name": "orders", "Partitions": "1", "Settings": "retention.ms=2 h"})
    tab.sees("The topic has no records", "2 h")
    tab.form("Produce", "Send", {"Key": MARKUP, "Value": value, "Add a header": None, "Header 1": "h", "Value 1": MARKUP})
    tab.sees("9223372036854775807", "4.50", MARKUP)
    tab.page.locator("a.row").click()
    tab.form("Edit and send", "Send", {"Value format": "null"})
    assert [(m.key(), m.value()) for m in consume(dev.servers, "orders")] == [
        (MARKUP.encode(), v) for v in (value.encode(), None)
    ]
    assert tab.page.locator("main b, main i").count() == 0

    with tab.page.expect_download() as download:
        tab.page.get_by_text("Export JSON lines").click()
    tab.press("Import")
    tab.page.get_by_label("File").set_input_files(download.value.path())
    tab.press("Import")
    tab.sees("4 records")
    tab.page.get_by_label("Text to find").fill('<B>BOLD</B> & <i>more"')
    tab.press("Search")
    tab.sees("2 records · 4 read")
    tab.page.get_by_label("Text to find").clear()
    tab.page.get_by_label("Filter").fill("price > 4")
    tab.press("Search")
    tab.sees("2 records · 4 read")
    tab.page.get_by_text("Open in SQL").click()
    tab.press("Run")
    tab.sees("2 rows", "9223372036854775807", MARKUP)
    tab.press("Stop")

    tab.go("/topics/orders?order=live", "Waiting for new records")
    produce(dev.servers, "orders", ["first"])
    tab.sees("first")
    tab.press("Pause")
    produce(dev.servers, "orders", ["second"])
    tab.press("Resume")
    tab.sees("second", "2 records")


def test_a_group_is_explained(tab, dev):
    dev.console.api("POST", "topics/work", {})
    produce(dev.servers, "work", ["x"] * 50)
    consumer = confluent_kafka.Consumer({"bootstrap.servers": dev.servers, "group.id": MARKUP})
    consumer.commit(offsets=[confluent_kafka.TopicPartition("work", 0, 8)], asynchronous=False)
    tab.go("/groups")
    tab.page.get_by_role("link", name=MARKUP).click()
    tab.sees("42", "no member", "Start a consumer")


def test_a_schema_is_checked_before_it_is_registered(tab):
    def schema(*fields):
        return json.dumps({"type": "record", "name": "R", "fields": [{"name": "a", "type": "int"}, *fields]})

    tab.go("/schemas")
    tab.form("Register a schema", "Register", {"Subject": "things-value", "Schema": schema()})
    tab.form("New version", "Check", {"Schema": schema({"name": "weight", "type": "int"})}, closes=False)
    tab.sees("incompatible")
    tab.press("Cancel")
    tab.form("New version", "Register", {"Schema": schema({"name": "weight", "type": "int", "default": 0})})
    tab.sees("weight")
    tab.form("New version", "Register", {"Schema": schema({"name": "height", "type": "int", "default": 0})})
    tab.sees("height")
    tab.page.get_by_label("Version", exact=True).select_option("1")
    tab.page.get_by_label("Compare with").select_option("3")
    tab.page.locator("del", has_text="height").wait_for()


def test_a_connector_and_its_dead_letters(tab, dev):
    dev.console.api("POST", "topics/lines", {})
    produce(dev.servers, "lines", [MARKUP])
    further = "file=lines.txt\nvalue.converter=JsonConverter\nerrors.tolerance=all\nerrors.deadletterqueue.topic.name=dead"
    kind = "org.apache.kafka.connect.file.FileStreamSinkConnector"
    tab.go("/connectors")
    values = {"Name": "to-file", "Kind": kind, "topics": "lines", "Further settings": further}
    tab.form("Create a connector", "Create", values)
    tab.sees("1 of 1")
    tab.form("Edit", "Validate", {"errors.tolerance": "none", "Further settings": "tasks.max=none"}, closes=False)
    tab.sees("tasks.max:")
    tab.press("Cancel")
    assert eventually(lambda: consume(dev.servers, "dead"), 60)
    tab.go("/topics/dead?open=0:0")
    tab.page.get_by_role("link", name="lines, partition 0, offset 0").click()
    tab.page.wait_for_url("**/topics/lines?*")
    tab.sees(MARKUP)
    dev.console.api("DELETE", "connectors/to-file")


def test_what_is_stuck_is_shown_everywhere_with_its_reason(open_tab, folder):
    settings = ["console.lag.growth.ms=12000", "connect.offset.flush.interval.ms=100", f"connect.allowed.paths={folder}"]
    with start_platform(folder, ("connect", "console"), settings) as node:
        console, servers = Console(node.console.url), f"127.0.0.1:{node.port}"
        tab = open_tab(console.url)
        tab.go("/", "All is well")
        console.api("POST", "topics/pay", {})
        produce(servers, "pay", ["{}", "not JSON", "{}"])
        nowhere = {"connector.class": "HttpSinkConnector", "http.api.url": "http://127.0.0.1:1/", "topics": "pay", **STRINGS}
        choking = {"connector.class": "FileStreamSink", "file": "out.txt", "topics": "pay", **PLAIN_JSON}
        for name, config in {"nowhere": nowhere, "choking": choking}.items():
            console.api("POST", f"connectors/{name}", {"config": {key: str(value) for key, value in config.items()}})
        tab.sees("Connector nowhere is waiting, with a lag of 3", "Connector choking has failed", "offset 1 of pay-0")
        for path in ("/connectors", "/flow", "/connectors/nowhere"):
            tab.go(path, "waiting", "127.0.0.1")
            tab.audit()
        tab.go("/connectors/choking")
        tab.page.get_by_role("link", name="offset 1 of pay-0").click()
        tab.page.locator(".panel").get_by_text("not JSON").wait_for()

        console.api("POST", "topics/unread", {})
        with node.connect() as connection:
            connection.commit_offset("asleep", "unread", 0)
        tab.go("/")
        reported = tab.page.get_by_text("The lag of asleep only grows")
        assert eventually(lambda: produce(servers, "unread", ["x"]) or reported.count(), 90, 0.5)
        tab.go("/groups", "growing")
        tab.audit()
        tab.refusals_expected = True  # the node ends before the page does


def test_the_catalogue_of_connectors(tab):
    tab.go("/connectors")
    values = {"Kind": "io.confluent.connect.gcs.GcsSinkConnector", "topics": "mine"}
    tab.form("Create a connector", "Fill in the example", values, closes=False)
    tab.sees("tried against an emulator")
    tab.sees("gcs.bucket.name=lake")
    tab.sees("topics=mine")


def test_the_sql_editor(tab):
    tab.go("/sql", "STARS_PER_MINUTE")
    editor = tab.page.get_by_role("textbox", name="SQL")
    editor.press_sequentially("SELECT * FROM stars_")
    tab.page.get_by_role("option", name="STARS_PER_MINUTE").wait_for()
    editor.press("Enter")
    assert editor.locator(".cm-line").count() == 2, "Enter does not take a completion that nobody has chosen"
    answers = {
        "SHOW TOPICS;": "partitions",
        "DESCRIBE ratings EXTENDED;": "STARS INTEGER",
        "PRINT ratings LIMIT 1;": "Value format",
    }
    for text, answer in answers.items():
        tab.fill(editor, text)
        editor.press("Control+Enter")
        tab.sees(answer)
    tab.fill(editor, "SHOW STREAMS;\nSELECT nothing FROM ratings EMIT CHANGES;")
    editor.press("Control+Enter")
    tab.sees("Line 2: ", "cannot be resolved")
    assert tab.page.locator(".cm-lintRange-error").inner_text() == "nothing"
    tab.fill(editor, "SELECT CAST(4.5 AS DECIMAL(4, 2)) AS price FROM ratings EMIT CHANGES LIMIT 1;")
    tab.press("Run")
    tab.sees("4.50", "1 row")


def test_from_a_query_through_the_processing_log_to_the_record(tab, dev):
    text = "CREATE STREAM raw (n INT) WITH (KAFKA_TOPIC='raw', VALUE_FORMAT='JSON', PARTITIONS=1); CREATE STREAM tidy AS SELECT * FROM raw;"
    skipping = "SET 'ksql.fail.on.deserialization.error'='false';"
    assert "error" not in dev.console.lines("sql", {"text": skipping + text})[-1]
    produce(dev.servers, "raw", ['{"n": 1}', MARKUP])
    tab.go("/sql?tab=queries")
    tab.page.get_by_role("link", name="CSAS_TIDY").click()
    log = tab.page.get_by_role("link", name="1 in the processing log")
    log.wait_for()
    assert eventually(lambda: consume(dev.servers, "default_ksql_processing_log"), 60)
    log.click()
    tab.page.locator("a.row").click()
    tab.page.get_by_role("link", name="raw, partition 0, offset 1").click()
    tab.page.locator(".panel").get_by_text(MARKUP).wait_for()
    tab.go("/sql?tab=queries")
    tab.page.get_by_role("link", name="CSAS_TIDY").click()
    tab.form("Terminate", "Terminate", {CONFIRM: tab.page.locator(".panel h2").inner_text()})
    tab.page.get_by_role("link", name="CSAS_TIDY").wait_for(state="detached")


def test_an_open_transaction_is_named(tab, dev):
    dev.console.api("POST", "topics/ledger", {})
    dev.console.api("POST", "topics/ledger/records", {"records": [{"value": f"entry {n}"} for n in range(101)]})
    producer = confluent_kafka.Producer({"bootstrap.servers": dev.servers, "transactional.id": "pay"})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("ledger", "open")
    producer.flush(60)
    tab.go("/topics/ledger", "1 offset behind an open transaction")
    tab.page.get_by_role("button", name="Load more").click()
    tab.page.get_by_role("button", name="Load more").wait_for(state="detached")
    tab.sees("101 records")
    tab.sees("1 offset behind an open transaction")
    tab.go("/brokers?tab=transactions", "ledger-0")
    producer.abort_transaction(60)


def test_a_killed_broker(open_tab, folder):
    with dev_cluster(folder) as own:
        tab = open_tab(own.console.url)
        tab.go("/", "All is well")
        own.console.api("POST", "topics/t", {"partitions": 6, "replicas": 3})
        tab.refusals_expected = True
        tab.go("/brokers")
        tab.press("Kill")
        tab.page.get_by_role("link", name="Overview").click()
        tab.sees("Broker 1 is down", "out of sync")
        tab.audit()
        assert own.run("start", "1")[0] == 0
        tab.sees("All is well")
        tab.go("/brokers?open=3")
        tab.press("Drain")
        tab.page.get_by_role("alert").wait_for()  # the topics with three replicas have nowhere to go
        tab.press("Cancel")


def test_a_service_that_hangs_costs_only_its_page(open_tab, folder):
    with start_platform(folder, ()) as node, Service(folder, "registry", f"127.0.0.1:{node.port}").start() as registry:
        settings = [f"schema.registry.url={registry.http.url}", "client.request.timeout.ms=2000", "read.only=true"]
        with Service(folder, "console", f"127.0.0.1:{node.port}", settings).start() as console:
            tab = open_tab(console.http.url)
            tab.refusals_expected = True
            registry.process.send_signal(signal.SIGSTOP)
            tab.go("/", "The registry does not answer", "First steps", "Read-only")
            tab.go("/topics", "There are no topics yet")
            assert tab.page.get_by_role("button", name="Create a topic").count() == 0
            tab.go("/sql", "ksql.url")
            tab.go("/schemas", "No answer from the schema registry")
            tab.audit()
            registry.process.send_signal(signal.SIGCONT)
            tab.sees("There are no subjects yet")


def test_a_user_with_few_rights_and_an_administrator(open_tab, in_folder):
    with secure_console(in_folder) as users:
        tabs = admin, ann = [open_tab(user.url) for user in users]
        for tab, user in zip(tabs, users):
            tab.refusals_expected = True
            tab.go("/topics", "Log in")
            tab.audit()
            tab.log_in(*user.login)
            tab.sees("ann-notes")
        assert ann.page.get_by_text("payroll").count() == 0
        refusals = {
            "/access": "do not have permission",
            "/topics/payroll": "do not have permission",
            "/groups": "that ann may see",
        }
        for path, text in {
            **dict.fromkeys(["/", "/flow", "/brokers", "/schemas", "/connectors", "/sql"], "Log out"),
            **refusals,
        }.items():
            ann.go(path, text)
            ann.audit()
        admin.go("/access")
        asked = {"User": "ann", "Name": "payroll"}
        admin.form("May this user do that?", "Check", asked, closes=False)
        admin.sees("No entry allows it")
        admin.press("Cancel")
        ann.press("Log out")
        ann.sees("Log in as a user")
