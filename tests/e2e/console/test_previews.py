"""A change does what its form showed, and has one effect however often it is sent."""

import json
import re

import pytest

from lib.harness import assert_becomes
from lib.pipelines.connect import STRINGS, consume, produce
from lib.platform.console import secure_console
from lib.services import Service

pytestmark = [pytest.mark.console, pytest.mark.clients("console", "playwright"), pytest.mark.packages("browser")]
CONFIRM = "Type the name to confirm"


def values_in(platform, topic):
    return [message.value().decode() for message in consume(platform.servers, topic)]


def test_skip_does_not_rewind_a_group_that_has_moved(visit, platform):
    produce(platform.servers, "work", ["x"] * 3000)
    with platform.connect() as connection:
        connection.commit_offset("g", "work", 900)
        tab = visit(platform.console.url, "/groups/g")
        tab.press("Skip")
        after = tab.page.get_by_label("Offset of work-0")
        assert_becomes(after.input_value, "901", "the preview")
        connection.commit_offset("g", "work", 2280)
    tab.page.set_viewport_size({"width": 390, "height": 800})
    tab.page.get_by_role("columnheader", name="Committed").wait_for(state="detached")
    tab.sees("Skip records")
    tab.press("Skip")
    tab.sees("the group's offset in work-0 has changed")
    assert_becomes(after.input_value, "2281", "the new preview")
    tab.submit("Skip")
    assert platform.api("GET", "groups/g")["partitions"][0]["committed"] == 2281
    tab.form("Reset offsets", "Reset", {"To": "offset", "Offset": "1,200"})
    assert platform.api("GET", "groups/g")["partitions"][0]["committed"] == 1200


def test_forms_of_a_topic_carry_what_they_showed(visit, platform):
    produce(platform.servers, "seen", ["old"] * 3)
    tab = visit(platform.console.url, "/topics/seen?tab=partitions")
    tab.press("Trim")
    tab.enter({"Before the offset": "1,200"})
    tab.sees("The partition ends at offset 3")
    tab.enter({"Before the offset": "", CONFIRM: "seen"})
    produce(platform.servers, "seen", ["new"])
    tab.submit("Delete records")
    assert values_in(platform, "seen") == ["new"]

    tab.press("7 days")
    tab.enter({"Value": "no limit"})
    platform.api("PATCH", "topics/seen/config", {"changes": {"retention.ms": "999999999"}})
    tab.press("Save")
    tab.sees("retention.ms has changed since the form showed it")
    tab.press("Cancel", "Delete")
    tab.enter({CONFIRM: "seen"})
    platform.api("DELETE", "topics/seen")
    platform.api("POST", "topics/seen", {})
    tab.press("Delete")
    tab.sees("deleted and created again")
    assert platform.api("GET", "topics?q=seen")["total"] == 1


def test_a_deletion_takes_no_record_that_its_preview_has_not_counted(visit, platform):
    produce(platform.servers, "busy", ["old"] * 3)
    tab = visit(platform.console.url, "/topics/busy")
    tab.press("Delete")
    tab.enter({CONFIRM: "busy"})
    tab.sees("up to 3 records")
    produce(platform.servers, "busy", ["new"])
    tab.press("Delete")
    tab.sees("partition 0 has got new records", "up to 4 records")
    produce(platform.servers, "busy", ["newer"])
    tab.enter({"Also delete records that still arrive": True})
    tab.submit("Delete")
    assert platform.api("GET", "topics?q=busy")["total"] == 0


def test_an_import_whose_answer_is_lost_stores_each_line_once(visit, platform, in_folder):
    platform.api("POST", "topics/imported", {"partitions": 3})
    lines = [json.dumps({"value": str(n), "partition": n % 2}) for n in range(12_000)]
    (in_folder / "lines").write_text("\r\n".join(lines), encoding="utf-16")
    (in_folder / "latin").write_text('{"value": "a"}\n{"value": "é"}', encoding="latin-1")
    (in_folder / "empty").write_text("\n")
    tab = visit(platform.console.url, "/topics/imported")
    tab.lose_answer("topics/imported/records", after=1)
    tab.press("Import")
    for file, said in {
        "latin": "Line 2 is not valid UTF-8",
        "empty": "The file has no records",
        "lines": "safe to send it again",
    }.items():
        tab.page.get_by_label("File").set_input_files(file)
        tab.press("Import")
        tab.sees(said)
    tab.enter({"Use the current time": True})
    tab.submit("Import")
    tab.sees("Imported 12,000 records")
    found = [(message.partition(), int(message.value())) for message in consume(platform.servers, "imported")]
    assert sorted(found, key=lambda row: row[0]) == sorted((n % 2, n) for n in range(12_000))


def test_a_repetition_after_a_restart_of_the_console_is_refused(visit, platform, folder):
    platform.api("POST", "topics/restarted", {})
    with Service(folder, "console", platform.servers).start() as console:
        tab = visit(console.http.url, "/topics/restarted")
        tab.lose_answer("topics/restarted/records")
        tab.form("Produce", "Send", {"Value": "once"}, closes=False)
        tab.sees("may have been made")
        console.kill()
        console.start()
        tab.press("Send")
        tab.sees("cannot tell whether the first attempt took effect")
    assert values_in(platform, "restarted") == ["once"]


def test_a_replay_whose_answer_is_lost_sends_each_record_once(visit, platform):
    produce(platform.servers, "letters", [str(n) for n in range(1200)])
    platform.api("POST", "topics/back", {})
    tab = visit(platform.console.url, "/topics/letters")
    tab.lose_answer("topics/letters/replay")
    tab.press("Replay all")
    tab.enter({"Topic": "back"})
    tab.press("Send 1,200 records", "Send the rest")
    tab.sees("1,200 records were sent")
    assert values_in(platform, "back") == [str(n) for n in range(1200)]


def test_a_script_runs_once_and_says_how_far_it_got(visit, platform):
    platform.sql.run("CREATE STREAM once (n INT) WITH (KAFKA_TOPIC='once', VALUE_FORMAT='JSON', PARTITIONS=1);")
    tab = visit(platform.console.url, "/sql", "ONCE")
    editor = tab.page.get_by_role("textbox", name="SQL")
    tab.fill(editor, "INSERT INTO once (n) VALUES (1);")
    tab.page.get_by_role("button", name="Run").dblclick(delay=150)
    tab.sees("Done: INSERT INTO once (n) VALUES (1)")
    tab.lose_answer("sql")
    tab.fill(editor, "INSERT INTO once (n) VALUES (2);")
    tab.press("Run")
    tab.sees("may have been made")
    tab.press("Run")
    tab.sees("Done: INSERT INTO once (n) VALUES (2)")
    assert values_in(platform, "once") == ['{"N":1}', '{"N":2}']

    tab.page.unroute_all()
    tab.fill(editor, "INSERT INTO once (n) VALUES (3);" * 1000)
    tab.press("Run")
    tab.sees("Done: INSERT INTO once (n) VALUES (3)")
    tab.press("Stop")
    said = tab.page.get_by_text(re.compile("Stopped after|statements have run")).inner_text()
    assert len(values_in(platform, "once")) == 2 + int(re.search(r"[\d,]+", said)[0].replace(",", ""))


def test_text_that_was_typed_for_another_topic_is_encoded(visit, platform):
    schema = {
        "type": "object",
        "properties": {"n": {"type": "integer", "minimum": 5}, "id": {"type": "string", "pattern": "^[A-Z]{2}-\\d+$"}},
    }
    for topic in "plain", "typed":
        platform.api("POST", f"topics/{topic}", {})
    platform.api("POST", "subjects/typed-value/versions", {"schema": json.dumps(schema), "schemaType": "JSON"})
    assert json.loads(platform.api("GET", "topics/typed/examples")["value"]) == {"n": 5, "id": "AA-0"}
    tab = visit(platform.console.url, "/topics/plain")
    tab.press("Produce")
    tab.enter({"Key": "k", "Value": '{"n": 7}', "Add a header": None, "Topic": "typed"})
    tab.enter({"Key": ""})
    tab.submit("Send")
    tab.sees("Stored in typed, partition 0, at offset 0")
    (message,) = consume(platform.servers, "typed")
    assert (message.key(), message.value()[:1], message.headers()) == (None, b"\0", None)


def test_a_connector_keeps_its_secrets_and_is_not_created_by_an_edit(visit, platform):
    produce(platform.servers, "hooks", ["x"])
    config = {
        "connector.class": "HttpSinkConnector",
        "http.api.url": f"{platform.worker.url}/?token=first-one",
        "topics": "hooks",
        **STRINGS,
    }
    assert platform.worker.post("/connectors", {"name": "hook", "config": config, "initial_state": "STOPPED"})[0] == 201
    tab = visit(platform.console.url, "/connectors/hook")
    tab.press("Edit")
    further = "consumer.override.sasl.password=second-one\nbatch.max.size=7"
    tab.enter({"http.api.url": f"{platform.worker.url}/?token=third-one", "Further settings": further})
    tab.sees("batch.max.size=7")
    assert not re.search(r"-one|\[hidden]", tab.command()) and "${HTTP_API_URL:?}" in tab.command()
    tab.enter({"Further settings": ""})
    platform.worker.remove("hook")
    tab.press("Save")
    tab.sees("the connector has been deleted")
    assert platform.worker.get("/connectors/hook")[0] == 404


def test_a_dead_letter_without_its_origin_needs_a_topic(visit, platform):
    produce(platform.servers, "bare-letters", ["broken"])
    config = {
        "connector.class": "FileStreamSink",
        "file": "out",
        "topics": "none",
        "errors.deadletterqueue.topic.name": "bare-letters",
    }
    platform.worker.create("bare", config)
    tab = visit(platform.console.url, "/topics/bare-letters?open=0:0")
    tab.press("Edit and send")
    tab.sees("does not say where it came from")
    assert tab.page.get_by_role("button", name="Send", exact=True).is_disabled()


def test_names_of_users_and_a_logout_without_a_network(visit, in_folder):
    with secure_console(in_folder, roles=()) as (admin, _):
        assert admin.command("acl add --user anna --topic payroll --operation read") == 0
        assert "begins or ends with a space" in admin.api("POST", "users/bob%20", {"password": "a long one"}, 400)["message"]
        assert "has been deleted" in admin.api("PUT", "users/bob", {"password": "a long one"}, 400)["message"]
        tab = visit(admin.url, "/access?tab=users&q=ann")
        tab.log_in(*admin.login)
        tab.page.get_by_role("link", name="ACLs").click()
        tab.sees("Only those of User:ann", "ann-")
        tab.lacks("payroll")
        tab.press("Add a producer or consumer")
        tab.enter({"User": "an", "Topic": "t", "Group": "g"})
        tab.sees("No user “an” has a password")
        assert tab.page.get_by_role("button", name="Add", exact=True).is_disabled()
        tab.press("Cancel")

        tab.page.context.set_offline(True)
        tab.press("Log out")
        tab.sees("You are not logged out yet")
        tab.page.context.set_offline(False)
        tab.sees("Log in as a user")
