"""The Salesforce source on a script of the REST interface, in which SQLite runs the queries. This is not the real service."""

import re
import sqlite3
import threading
import time

import pytest

from lib.certificates import Identity
from lib.harness import assert_becomes
from lib.targets.scripted import verified_claims

pytestmark = pytest.mark.web
TOPIC, MAY, JUNE = "salesforce.Lead", 1714521600, 1717200000


class Organization:
    def __init__(self):
        self.database, self.lock, self.fields = (
            sqlite3.connect(":memory:", check_same_thread=False),
            threading.Lock(),
            {"Id": "id"},
        )
        self.database.row_factory = sqlite3.Row
        self.run("CREATE TABLE Lead (Id PRIMARY KEY)")
        self.add_fields(SystemModstamp="datetime", IsDeleted="boolean", Address="address")

    def run(self, *statement):
        with self.lock:
            return [dict(row) for row in self.database.execute(*statement)]

    def add_fields(self, **types):
        for name in types:
            self.run(f"ALTER TABLE Lead ADD {name}")
        self.fields = self.fields | types

    def save(self, number, seconds, **row):
        row |= {"Id": f"00Q{number:05}", "SystemModstamp": time.strftime("%FT%T.000+0000", time.gmtime(seconds))}
        self.run(f"REPLACE INTO Lead ({','.join(row)}) VALUES ({','.join('?' * len(row))})", list(row.values()))

    def __call__(self, request):
        if len(request.target) > 16384:
            return 414, b""
        if request.path == "/services/data/v62.0/sobjects/Lead/describe":
            return 200, {"fields": [{"name": name, "type": kind} for name, kind in self.fields.items()]}
        if request.path != "/services/data/v62.0/queryAll":
            return 404, [{"errorCode": "NOT_FOUND", "message": "no such resource"}]
        rows = self.run(re.sub(r"(\d{4}-\S+)Z", r"'\1+0000'", request.query["q"]).replace("FIELDS(ALL)", "*"))
        records = [{"attributes": {"type": "Lead"}, **row, "IsDeleted": bool(row["IsDeleted"])} for row in rows[:4]]
        return 200, {"totalSize": len(rows), "done": len(rows) <= 4, "records": records}


@pytest.fixture
def org(web):
    web.answer = Organization()
    return web.answer


@pytest.fixture
def leads(source, web, org):
    return {**source.connect.example("SalesforceBulkApiSourceConnector"), "salesforce.instance": web.url, "poll.interval.ms": 20}


def numbers(source):
    return [int(message.key()[3:]) for message in source.messages(TOPIC)]


def test_rows_of_one_second_changes_and_deletions(source, web, org, leads):
    for number in range(11):
        org.save(number, MAY)
    org.save(98, MAY - 1)
    org.save(99, time.time())  # too young
    source.create(leads, {"salesforce.since": "2024-05-01"})
    assert_becomes(lambda: numbers(source), [*range(11)], "the first rows")
    source.restart()
    web.answer = lambda _: (403, [{"errorCode": "REQUEST_LIMIT_EXCEEDED", "message": "no calls are left"}])
    source.await_task("REQUEST_LIMIT_EXCEEDED")
    web.answer = org
    org.save(3, JUNE, IsDeleted=True)
    assert_becomes(lambda: numbers(source), [*range(11), 3], "the deletion")
    assert source.values(TOPIC)[-1] == {"Id": "00Q00003", "SystemModstamp": JUNE * 1000, "IsDeleted": True}


def test_new_fields_their_types_and_more_than_a_url_holds(source, org, leads):
    source.create(leads, {"salesforce.delay.ms": 0})
    source.await_task("is read up to")
    org.add_fields(
        Born="date", Staff="int", Sum="currency", Other="anyType", **{f"Field{n:030}__c": "string" for n in range(450)}
    )
    org.save(1, time.time(), Born="1969-12-30", Staff=7, Sum=1.5, Other=3)
    [row] = source.connect.wait("source", lambda: source.values(TOPIC))
    assert [row[name] for name in ("Born", "Staff", "Sum", "Other")] == [-2, 7, 1.5, "3"]


def test_a_change_that_commits_after_the_delay_arrives(source, org, leads):
    org.save(1, time.time() - 400)
    source.create(leads)
    assert_becomes(lambda: numbers(source), [1], "the first row")
    source.connect.wait("source", lambda: source.connect.offsets("source"))
    org.save(2, time.time() - 900)
    source.restart()  # or the next sweep would take five minutes
    assert_becomes(lambda: set(numbers(source)), {1, 2}, "the late row")


def test_logins(source, web, leads, folder):
    leads["salesforce.username"], key = "me@example.com", Identity(folder, "app", rsa=True).key
    password = {"salesforce.grant.type": "PASSWORD", "salesforce.password": "open", "salesforce.password.token": "sesame"}
    assert "NOT_FOUND" in source.refusal(leads, password, {"salesforce.object": "Led"})
    assert [web.grants[-1].form[name] for name in ("grant_type", "password")] == ["password", "opensesame"]
    leads["salesforce.grant.type"] = "JWT_BEARER"
    assert "private RSA key" in source.refusal(leads, {"salesforce.jwt.key": Identity(folder, "curve").key.read_text()})
    source.create(leads, {"salesforce.jwt.key": key.read_text()})
    claims = verified_claims(web.grants[-1], key)
    assert [claims[name] for name in ("iss", "sub", "aud")] == ["my-key", "me@example.com", "https://login.salesforce.com"]


def test_kills_and_expired_sessions_lose_no_row(source, web, org, leads):
    for number in range(2000):
        org.save(number * 7 % 2000, MAY + number // 50)
    source.create(leads)
    for requests in (100, 200, 300):
        source.connect.wait("source", lambda: len(web.requests) > requests)
        web.tokens.clear() if requests == 200 else source.restart(kill=True)
    assert_becomes(lambda: set(numbers(source)), set(range(2000)), "the rows")


def test_a_login_that_fails_for_a_moment_is_repeated(source, web, org, leads):
    source.create(leads)
    web.granted["error"] = "unknown_error"
    source.connect.wait("source", lambda: web.tokens.clear() or "unknown_error" in str(source.connect.tasks("source")))
    del web.granted["error"]
    org.save(1, MAY)
    assert_becomes(lambda: numbers(source), [1], "the row", 30)
