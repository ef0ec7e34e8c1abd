"""The HTTP source on a scripted server. test_neo4j.py has it on a real one, under kills."""

import pytest

from lib.harness import eventually
from lib.targets.scripted import Scripted

pytestmark = pytest.mark.web
CURSOR = {"http.offset.mode": "CURSOR_PAGINATION"}
LINKS = {"http.request.parameters": ""}
MODES = {
    "the example": {},
    "chaining": {"http.offset.mode": "CHAINING", "http.offset.json.pointer": "/id", "http.request.parameters": "after=${offset}"},
    "cursors": {**CURSOR, "http.next.page.json.pointer": "/a~1b/0", "http.request.parameters": "cursor=${offset}"},
    "links": {**CURSOR, **LINKS, "http.next.page.json.pointer": "/link"},
    "link header": {**LINKS, "http.offset.mode": "LINK_HEADER"},
    "page numbers": {"http.offset.mode": "PAGE_NUMBER", "http.page.size": 3, "http.request.parameters": "page=${offset}"},
}


@pytest.fixture
def polled(source, web):
    return {**source.connect.example("HttpSourceConnector"), "url": web.url + "/orders", "request.interval.ms": 20}


@pytest.fixture
def items(web):
    """The server has them in pages of three, in all modes at once."""
    found = [{"id": n} for n in range(7)]

    def answer(request):
        query, now = {"start": 0, "after": -1, "page": 1, "cursor": "+&=0", **request.query}, list(found)
        start = (
            int(query["start"])
            + int(query["after"])
            + 1
            + 3 * (int(query["page"]) - 1)
            + int(query["cursor"].removeprefix("+&="))
        )
        page, link = {"items": now[start : start + 3]}, f"/orders?start={start + 3}"
        if start + 3 >= len(now):
            return 200, page
        header = f'</orders>; rel="first"; title="not next", <{web.url}{link}>; rel="next"'
        return 200, {**page, "a/b": [f"+&={start + 3}"], "link": link}, {"Link": header}

    web.answer = answer
    return found


def await_polls(web):
    before = len(web.requests)
    assert eventually(lambda: len(web.requests) > before + 3, 30)


@pytest.mark.parametrize("mode", MODES)
def test_each_record_comes_once_while_the_last_page_grows(source, web, polled, items, mode):
    source.create(polled, MODES[mode], {"http.key.json.pointer": "/id"})
    for more in (1, 1, 4):
        source.await_values("orders", items)
        await_polls(web)
        items += [{"id": len(items) + n} for n in range(more)]
    source.await_values("orders", items)
    source.restart()
    await_polls(web)
    assert [int(message.key()) for message in source.messages("orders")] == list(range(13))


@pytest.mark.parametrize("mode", ["the example", "page numbers"])
@pytest.mark.parametrize("deleted", [slice(0, 1), slice(0, 4), slice(4, 7)], ids=["one", "a page", "the last ones"])
def test_a_deletion_on_the_server_hides_no_record(source, polled, items, mode, deleted):
    source.create(polled, MODES[mode])
    source.await_values("orders", items)
    source.connect.set_state("source", "stop")
    items[:] = [item for item in items if item not in items[deleted]] + [{"id": n} for n in range(7, 13)]
    source.connect.set_state("source", "resume")
    source.connect.wait("source", lambda: {"id": 12} in source.values("orders"))
    assert {value["id"] for value in source.values("orders")} == set(range(13))


def test_a_source_that_cannot_find_its_place_stops(source, polled, items):
    source.create(polled)
    source.await_values("orders", items)
    items[:] = [{"id": n} for n in range(100, 110)]
    source.await_task("no longer has the last records", "FAILED")


def test_a_last_page_that_has_changed_is_written_again(source, polled, items):
    source.create(polled, MODES["cursors"])
    source.await_values("orders", before := list(items))
    items[6] = {"id": "other"}
    source.await_values("orders", [*before, items[6]])


def test_entities_with_oauth_and_all_digits(source, web, polled):
    text = b'{"a":12345678901234567.89,"b":18446744073709551615,"c":0.1,"d":[null,true]}'
    web.answer = lambda r: (200, b'{"items":%s}' % text) if r.query["start"] == "0" else (503, "later")
    login = {"auth.type": "OAUTH2", "oauth2.token.url": web.url + "/token", "oauth2.client.auth.mode": "url"}
    login |= {"oauth2.client.id": "me", "oauth2.client.secret": "a&b"}
    names = {"entity.names": "a,b", "url": web.url + "/${entityName}", "topic.name.pattern": "t-${entityName}", "tasks.max": 5}
    source.create(polled, login, names, {"value.format": "STRING", "value.converter": "StringConverter"})
    for topic in ("t-a", "t-b"):
        assert [message.value() for message in source.connect.wait("source", lambda: source.messages(topic))] == [text]
    source.await_task("HTTP 503")
    assert {request.path for request in web.requests} == {"/a", "/b"} and len(source.connect.tasks("source")) == 2
    assert web.grants[-1].form == {"grant_type": "client_credentials", "client_id": "me", "client_secret": "a&b"}


def test_no_answer_leads_to_another_server(source, web, polled):
    with Scripted() as other:
        for link in (other.url, other.url.removeprefix("http:"), other.url.replace("http://", web.url + "@")):
            web.answer = lambda _: (200, {"link": link})
            assert "the next page is not a URL of" in source.refusal(polled, MODES["links"])
        web.answer = lambda _: (302, {}, {"Location": other.url})
        assert "redirects are not followed" in source.refusal(polled)
        assert not other.requests


def test_wrong_settings_and_answers(source, web, polled):
    for key, value in [
        ("url", web.url + "/${page}"),
        ("http.initial.offset", "x"),
        ("http.key.json.pointer", "id"),
        ("entity.names", "a,a"),
        ("topic.name.pattern", "a b"),
    ]:
        assert key in source.refusal(polled, {key: value})
    for body, words in [
        (b"<html>", "as JSON"),
        (b"[" * 5000, "as JSON"),
        (b" " * (17 << 20), "too large"),
        ({"items": [1]}, "json.pointer"),
    ]:
        web.answer = lambda _: (200, body)
        assert words in source.refusal(polled, MODES["chaining"])


def test_a_wrong_pointer_skips_no_page(source, web, polled, items):
    source.create(polled, MODES["cursors"], {"http.response.data.json.pointer": "/itmes"})
    await_polls(web)
    source.config["http.response.data.json.pointer"] = "/items"
    source.restart()
    source.await_values("orders", items)


@pytest.mark.parametrize("before", [{}, MODES["page numbers"]])
def test_a_stored_offset_gets_no_other_meaning(source, polled, items, before):
    source.create(polled, before)
    source.await_values("orders", items)
    source.create(polled, MODES["page numbers"], {"http.page.size": 6})
    source.await_task("could skip records with pages of 6", "FAILED")


def test_a_forgotten_offset_skips_no_record(source, web, polled, items):
    source.create(polled, {"http.request.parameters": ""})
    await_polls(web)
    source.create(polled, {"topic.name.pattern": "corrected"})
    source.await_values("corrected", items)


def test_a_failure_with_the_status_200_skips_no_record(source, web, polled, items):
    source.create(polled)
    source.await_values("orders", items)
    pages, web.answer = web.answer, lambda _: (200, {"items": {"error": "busy"}})
    await_polls(web)
    items.append({"id": 7})
    web.answer = pages
    source.await_values("orders", items)


def test_a_cursor_with_parts_is_not_taken_for_the_end(source, polled, items):
    assert "an object or an array" in source.refusal(polled, MODES["cursors"], {"http.next.page.json.pointer": "/a~1b"})


def test_an_offset_with_a_fraction_has_no_exponent(source, web, polled):
    web.answer = lambda r: (200, {"items": [] if r.query else [{"id": 1700000000.125}]})
    source.create(polled, MODES["chaining"])
    await_polls(web)
    assert web.requests[-1].query == {"after": "1700000000.125"}
