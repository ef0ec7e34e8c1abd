"""Answers are complete, times are in one zone, and nothing that the user has typed is lost."""

import json

import pytest

from lib.harness import assert_becomes
from lib.pipelines.connect import produce

pytestmark = [pytest.mark.console, pytest.mark.clients("console", "playwright"), pytest.mark.packages("browser")]


def test_a_search_takes_what_the_list_prints_and_outlives_its_page(visit, platform):
    platform.api("POST", "topics/timed", {"configs": {"retention.ms": "-1"}})
    noon = 1_783_684_800_000  # 2026-07-10 12:00 UTC
    values = [json.dumps({"n": n, "word": "odd" if n % 2 else "even"}) for n in range(6)]
    produce(platform.servers, "timed", [{"value": value, "timestamp": noon + n * 3_600_000} for n, value in enumerate(values)])
    tab = visit(platform.console.url, "/topics/timed", "Time (UTC)", "6 records", timezone_id="Europe/Berlin")
    printed = tab.page.locator("a.row").nth(3).inner_text()
    assert printed == "2026-07-10 14:00:00.000"

    def search(fields, said):
        for label, text in fields.items():
            tab.page.get_by_label(label, exact=True).fill(text)
        tab.press("Search")
        tab.sees(said)

    search({"Filter": f"ROWTIME >= '{printed}'"}, "4 records")
    search({"Text to find": "odd"}, "2 records")
    search({"Text to find": "", "Filter": "", "Until time (UTC)": "2026-02-30"}, "Type a time in UTC")
    search({"Until time (UTC)": printed, "Until offset": "4"}, "3 records")
    tab.page.get_by_role("navigation").get_by_role("link", name="Topics").click()
    tab.page.get_by_role("link", name="timed", exact=True).click()
    tab.sees("3 records")
    assert tab.page.get_by_label("Until time (UTC)", exact=True).input_value() == "2026-07-10 14:00:00"


def test_each_statement_has_a_result_and_the_editor_keeps_its_text(visit, platform):
    platform.sql.run(
        "CREATE STREAM s (k STRING KEY, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);"
        "CREATE TABLE w AS SELECT k, COUNT(*) AS c FROM s WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY k;"
        "CREATE TYPE pair AS STRUCT<a INT>; INSERT INTO s (k, n) VALUES ('a', 1);"
    )
    platform.worker.create(
        "gen", {"connector.class": "FileStreamSink", "file": "gen", "topics": "s", "value.converter": "StringConverter"}
    )
    tab = visit(platform.console.url, "/sql", "Streams and tables", permissions=["clipboard-read", "clipboard-write"])
    editor = tab.page.get_by_role("textbox", name="SQL")
    answers = {
        "DESCRIBE CONNECTOR `gen`;": "FileStreamSink",
        "DEFINE size = 'large'; SHOW VARIABLES;": "large",
        "SHOW CONNECTORS;": "gen",
        "SHOW CONNECTOR PLUGINS;": "source",
        "SHOW TYPES;": "PAIR",
        "SHOW PROPERTIES;": "scope",
        "SHOW FUNCTIONS;": "ABS",
        "DESCRIBE FUNCTION ucase;": "UCASE",
        "SHOW QUERIES EXTENDED;": "CTAS_W",
        "SHOW TOPICS EXTENDED;": "partitions",
        "DESCRIBE TABLES;": "TUMBLING",
        "EXPLAIN SELECT * FROM s EMIT CHANGES;": "executionPlan",
        "ASSERT TOPIC 's';": "topicName",
        "SELECT * FROM w;": "WINDOWSTART (UTC)",
    }
    for text, answer in answers.items():
        tab.fill(editor, text)
        tab.press("Run")
        tab.page.get_by_role("table", name="Result").get_by_text(answer).first.wait_for()
        assert tab.page.get_by_role("alert").count() == 0, text

    tab.fill(editor, "SELECT 'not run yet'")
    tab.page.get_by_label("Where queries start").select_option("earliest")
    tab.page.get_by_role("link", name="Brokers").click()
    tab.page.get_by_role("link", name="SQL").click()
    assert_becomes(editor.inner_text, "SELECT 'not run yet'", "the editor")
    tab.press("Copy as a command")
    copied = tab.page.evaluate("navigator.clipboard.readText()")
    assert "earliest" in copied and "DEFINE size" in copied and "not run yet" in copied


def test_an_incompatible_schema_gets_the_sentence_of_the_check(visit, platform):
    def schema(*more):
        return json.dumps(
            {"type": "record", "name": "R", "fields": [{"name": f"f{n}", "type": "int"} for n in (*range(40), *more)]}
        )

    platform.api("POST", "subjects/wide/versions", {"schema": schema()})
    tab = visit(platform.console.url, "/schemas/wide")
    tab.form("New version", "Register", {"Schema": schema("_new")}, closes=False)
    said = tab.page.locator("dialog").get_by_role("alert").inner_text()
    assert "f_new" in said and "f39" not in said
    tab.press("Cancel")
    platform.api("PUT", "subjects/wide/level", {"compatibility": "NONE"})
    platform.api("POST", "subjects/wide/versions", {"schema": schema("_new")})
    tab.go("/schemas/wide?diff=1", "f_new")
    assert_becomes(lambda: tab.page.locator("ins").first.bounding_box()["y"] < 800, True, "the change is in view")


def test_each_kind_of_connector_has_its_own_name_and_targets_fit_a_finger(visit, platform):
    tab = visit(platform.console.url, "/connectors", viewport={"width": 390, "height": 800})
    tab.press("Create a connector")
    kinds = tab.page.get_by_label("Kind").locator("option")
    kinds.nth(1).wait_for(state="attached")
    assert len(set(kinds.all_inner_texts())) == kinds.count()
    assert min(target.bounding_box()["height"] for target in tab.page.locator("button, select, nav a").all()) >= 44
