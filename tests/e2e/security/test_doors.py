"""Every way to a topic's data gives the same answer as the broker, for each kind of ACL and each address of the caller. The
cluster is that of `secure-init --services`."""

import base64
import contextlib
import itertools
import json
import os
import pathlib
import socket
import types

import pytest

from lib.harness import Connection, batch, poll_until
from lib.platform.console import CHANGE, Console, secure_console
from lib.protocol.logins import log_in
from lib.services import Http

# The services themselves are at the first address.
ADDRESSES = SERVICES, HOME, ELSEWHERE = "127.0.0.1", "127.0.0.2", "127.0.0.3"
# Each kind has a topic of its name. Read and Write are meant unless an operation is named.
KINDS = {
    "none": [],
    "everywhere": [""],
    "read": ["--operation read"],
    "write": ["--operation write"],
    "prefixed": ["--prefix"],
    "anybody": ["--user *"],
    "denied": ["", "--deny"],
    "at_home": [f"--host {HOME}"],
    "at_services": [f"--host {SERVICES}"],
    "not_at_home": ["", f"--host {HOME} --deny"],
    "not_at_services": ["", f"--host {SERVICES} --deny"],
    "in_range": [f"--host {HOME}/31"],
    "not_in_range": ["", f"--host {HOME}/31 --deny"],
    "by_role": ["--role staff"],
    "denied_by_role": ["", "--role staff --deny"],
}
PORTS = {"registry": 8081, "rest": 8082, "connect": 8083, "sql": 8088, "console": 9021}
V2_JSON = "application/vnd.kafka.json.v2+json"
NUMBERS = itertools.count()


def new_schema():
    """A schema that is registered already would only be looked up."""
    return {"schema": json.dumps({"type": "record", "name": "R", "doc": str(next(NUMBERS)), "fields": []})}


class Visitor:
    """The user ann at one address. Each method that begins with `reads` or `writes` is a door."""

    def __init__(self, site, address, headers=None):
        self.site, self.address, self.headers = site, address, headers or {}
        for role, port in PORTS.items():
            url = f"https://127.0.0.1:{site.admin.broker_port + port - 9092}"
            setattr(self, role, Http(url, site.ann.login, site.ann.tls, address))

    def at_broker(self, ask):
        with Connection(self.site.admin.broker_port, tls=self.site.ann.tls, source=self.address) as connection:
            log_in(connection, "PLAIN", *self.site.ann.login)
            return ask(connection)

    def reads_broker(self, topic):
        return self.at_broker(lambda c: c.fetch(topic, 0))["error"] == 0

    def reads_console(self, topic):
        return "sensitive" in str(self.console.get(f"/api/topics/{topic}/records", headers=self.headers))

    def reads_export(self, topic):
        return "sensitive" in str(self.console.get(f"/api/topics/{topic}/export"))

    def reads_sql(self, topic):
        return "sensitive" in str(self.sql.post("/query", {"ksql": f"SELECT * FROM s_{topic} LIMIT 1;"}))

    def reads_print(self, topic):
        return "sensitive" in str(self.sql.post("/query", {"ksql": f"PRINT '{topic}' FROM BEGINNING LIMIT 1;"}))

    def reads_sql_in_console(self, topic):
        statement = {"text": f"SELECT * FROM s_{topic} LIMIT 1;"}
        return "sensitive" in str(self.console.post("/api/sql", statement, headers=CHANGE))

    def reads_proxy(self, topic, creator=None):
        creator, name = creator or self, f"c{next(NUMBERS)}"
        path, settings = f"/consumers/ann/instances/{name}", {"name": name, "format": "json", "auto.commit.enable": "false"}
        assert creator.rest.post("/consumers/ann", settings)[0] == 200
        creator.rest.post(path + "/assignments", {"partitions": [{"topic": topic, "partition": 0}]})
        creator.rest.post(path + "/positions", {"offsets": [{"topic": topic, "partition": 0, "offset": 0}]})
        answer = self.rest.get(path + "/records?timeout=30000", headers={"accept": V2_JSON})
        creator.rest.delete(path)
        return "sensitive" in str(answer)

    def writes_broker(self, topic):
        return self.at_broker(lambda c: c.produce(topic, batch([b"{}"])))[0] == 0

    def writes_console(self, topic):
        return self.console.post(f"/api/topics/{topic}/records", {"records": [{"value": "{}"}]}, headers=CHANGE)[0] == 200

    def writes_replay(self, topic):
        return '"end"' in str(self.console.post("/api/topics/ann-notes/replay", {"to": topic}, headers=CHANGE)[1])

    def writes_proxy(self, topic):
        status, answer = self.rest.post(f"/topics/{topic}", {"records": [{"value": {}}]}, headers={"Content-Type": V2_JSON})
        return status == 200 and answer["offsets"][0]["offset"] is not None

    def writes_sql(self, topic):
        return self.sql.post("/ksql", {"ksql": f"INSERT INTO s_{topic} (v) VALUES ('x');"})[0] == 200

    def writes_schema(self, topic):
        return self.registry.post(f"/subjects/{topic}-key/versions", new_schema())[0] == 200

    def writes_schema_in_console(self, topic):
        return self.console.post(f"/api/subjects/{topic}-key/versions", new_schema(), headers=CHANGE)[0] == 200


def prepare(admin, kinds):
    admin.api("POST", "topics/ann-notes/records", {"records": [{"value": "{}"}]})
    assert admin.command("acl add --user ann --group ann --operation read") == 0
    for topic in kinds:
        admin.api("POST", f"topics/{topic}", {})
        admin.api("POST", f"topics/{topic}/records", {"records": [{"value": '{"v": "sensitive"}'}]})
        for words in KINDS[topic]:
            words += "" if "--user" in words or "--role" in words else " --user ann"
            words += "" if "--operation" in words else " --operation read,write"
            assert admin.command(f"acl add --topic {topic} {words}") == 0


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder, before = tmp_path_factory.mktemp("site"), os.getcwd()
    os.chdir(folder)
    with secure_console(folder, ("registry", "rest", "connect", "sql")) as (admin, ann):
        prepare(admin, KINDS)
        assert admin.command("role assign staff --user ann") == 0
        streams = [f"CREATE STREAM s_{topic} (v STRING) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON');" for topic in KINDS]
        assert "error" not in admin.lines("sql", {"text": " ".join(streams)})[-1]
        yield types.SimpleNamespace(admin=admin, ann=ann)
    os.chdir(before)


@pytest.mark.parametrize("operation", ["reads", "writes"])
def test_each_door_gives_the_answer_of_the_broker(site, operation):
    table = {}
    for visitor, topic in itertools.product([Visitor(site, address) for address in ADDRESSES], KINDS):
        for door in (name for name in dir(visitor) if name.startswith(operation)):
            table.setdefault(door, set())
            if getattr(visitor, door)(topic):
                table[door].add((topic, visitor.address))
    expected = table[f"{operation}_broker"]
    assert {at for topic, at in expected if topic == "at_home"} == {HOME}
    assert {at for topic, at in expected if topic == "not_at_home"} == {SERVICES, ELSEWHERE}
    assert {at for topic, at in expected if topic == "in_range"} == {HOME, ELSEWHERE}
    assert {at for topic, at in expected if topic == "not_in_range"} == {SERVICES}
    assert {topic for topic, _ in expected if topic.endswith("by_role")} == {"by_role"}
    assert {door: allowed ^ expected for door, allowed in table.items() if allowed != expected} == {}


def test_a_consumer_of_the_proxy_follows_the_address_of_each_read(site):
    home, elsewhere = Visitor(site, HOME), Visitor(site, ELSEWHERE)
    assert home.reads_proxy("everywhere", creator=elsewhere)
    assert not home.reads_proxy("not_at_home", creator=elsewhere)


def test_an_address_that_a_proxy_names_takes_rights_away_and_gives_none(site):
    behind_proxy = Visitor(site, ELSEWHERE, {"x-forwarded-for": f"{HOME}:4711"})
    assert [behind_proxy.reads_console(topic) for topic in ("everywhere", "not_at_home", "at_home")] == [True, False, False]


def test_without_the_secret_both_addresses_need_the_right(tmp_path, monkeypatch):
    def remove_secret():
        file = pathlib.Path("s/node-1/console.properties")
        file.write_text(file.read_text().replace("forwarded.address.secret", "#"))

    monkeypatch.chdir(tmp_path)
    with secure_console(tmp_path, (), remove_secret) as (admin, ann):
        kinds = ("everywhere", "not_at_home", "at_home", "at_services")
        prepare(admin, kinds)
        home = Visitor(types.SimpleNamespace(admin=admin, ann=ann), HOME)
        assert [topic for topic in kinds if home.reads_console(topic)] == ["everywhere"]


def test_metrics_need_a_right(site):
    assert site.admin.command(f"acl add --user ann --cluster --operation describe-configs --host {HOME}") == 0
    for role in PORTS:
        assert [getattr(Visitor(site, address), role).get("/metrics")[0] for address in (HOME, ELSEWHERE)] == [200, 403], role


def test_one_user_leaves_persistent_queries_for_the_others(site):
    def create(user, name):
        statement = f"CREATE SOURCE TABLE {name} (k STRING PRIMARY KEY, a INT) WITH (KAFKA_TOPIC='read', VALUE_FORMAT='JSON');"
        lines = Console(user.url, user.login, user.tls).lines(
            "sql", {"text": f"SET 'cache.max.bytes.buffering'='268435456'; {statement}"}
        )
        return lines[-1].get("error", "")

    refusals = [create(site.ann, f"h{n}") for n in range(9)]
    assert refusals[:8] == [""] * 8 and "your share" in refusals[8]
    assert create(site.admin, "urgent") == ""


def test_one_user_leaves_streams_for_the_others_whatever_address_she_names(site):
    with contextlib.ExitStack() as stack:
        live = "/api/topics/ann-notes/records?order=live"
        views = [stack.enter_context(site.ann.open("GET", live, headers={"x-forwarded-for": f"10.0.0.{n}"})) for n in range(16)]
        assert [view.status for view in views] == [200] * 8 + [429] * 8
        assert site.admin.search("payroll")[2] == "finished"


def test_one_user_leaves_memory_for_the_others(site):
    head = "POST /api/sql/check HTTP/1.1\r\nHost: 127.0.0.1\r\nx-millrace-console: 1\r\nContent-Type: application/json\r\n"
    head += f"Authorization: Basic {base64.b64encode(':'.join(site.ann.login).encode()).decode()}\r\n"
    with contextlib.ExitStack() as stack:
        for size in [16 << 20] * 16 + [1 << power for power in range(23, 6, -1)]:
            plain = socket.create_connection(("127.0.0.1", site.ann.port))
            unfinished = stack.enter_context(site.ann.tls.wrap_socket(plain, server_hostname="127.0.0.1"))
            with contextlib.suppress(OSError):
                unfinished.sendall(f"{head}Content-Length: {size}\r\n\r\n".encode() + b" " * (size - 1))
        site.admin.api("POST", "topics/payroll/records", {"records": [{"value": "x" * 500_000}]})


def test_the_services_reach_each_other(site):
    """SQL creates a connector, whose converter registers its schema."""
    settings = (
        "'connector.class'='DatagenConnector', 'kafka.topic'='made', 'quickstart'='users', 'value.converter'='AvroConverter'"
    )
    assert (
        "error"
        not in site.admin.lines("sql", {"text": f"CREATE SOURCE CONNECTOR `users` WITH ({settings}, 'iterations'=3);"})[-1]
    )
    assert poll_until(lambda: "made-value" in site.admin.api("GET", "subjects?names=true"), 60), json.dumps(
        site.admin.api("GET", "connectors")
    )
