"""The HTTP sink on a scripted server. test_neo4j.py has it on a real one, under kills."""

import base64
import json
import ssl
import threading

import pytest

from lib.certificates import Authority
from lib.harness import assert_becomes
from lib.pipelines.connect import consume
from lib.targets.scripted import Proxy, Scripted

pytestmark = pytest.mark.web
HTTP = {"connector.class": "io.confluent.connect.http.HttpSinkConnector", "retry.backoff.ms": 1}


def at(web, path="/"):
    return {**HTTP, "http.api.url": web.url + path}


def test_the_example_sends_batches_and_finds_the_records_at_fault(sink, web):
    stored, sink.topic = [], "orders"
    web.answer = lambda r: (422, "too odd") if {7, 150} & set(r.json()) else (201, stored.extend(r.json()))
    sink.produce(list(range(250)))
    sink.create(sink.connect.example("HttpSinkConnector"), at(web), sink.DEAD_LETTERS)
    sink.await_committed(250)
    assert stored == [n for n in range(250) if n not in (7, 150)] and sink.dead_offsets() == [7, 150]
    assert 1 < max(len(request.json()) for request in web.requests) <= 100
    sink.await_activity("248 records written; 2 skipped")


@pytest.mark.parametrize("status, state, waiting", [(503, "RUNNING", 1), (404, "FAILED", 0)])
def test_the_lag_shows_what_a_failing_server_has_not_got(sink, web, status, state, waiting):
    web.answer = lambda r: (status, {})
    sink.create_topic(sink.topic)
    sink.create(at(web), {"retry.backoff.ms": 1000, "max.retries": 100})
    sink.await_activity("0 records written")
    sink.produce([1])
    sink.connect.await_task("sink", state, f"HTTP {status}")
    assert_becomes(lambda: sink.connect.tasks("sink")[0].get("lag"), 1, "the lag")
    assert f'millrace_connect_task_waiting{{connector="sink",task="0"}} {waiting}' in str(sink.connect.get("/metrics")[1])


def test_variables_cannot_change_the_path_and_a_tombstone_deletes(sink, web):
    web.answer = lambda r: (404 if r.method == "DELETE" else 200, {})
    sink.produce([{"a": 1}, {}, {}, None, None], keys=["x/y?z", "..", "", "k", None])
    own = {"request.method": "put", "behavior.on.null.values": "delete", "headers": "Content-Type: a/b|X-At:1:2"}
    login = {"auth.type": "basic", "connection.user": "u", "connection.password": "p"}
    sink.create(at(web, "/${topic}/${key}"), own, login, sink.DEAD_LETTERS)
    sink.await_committed(5)
    assert [(r.method, r.target, r.body) for r in web.requests] == [("PUT", "/t/x%2Fy%3Fz", '{"a":1}'), ("DELETE", "/t/k", "")]
    assert [web.requests[0].headers[name] for name in ("Content-Type", "X-At", "Authorization")] == ["a/b", "1:2", "Basic dTpw"]
    assert sink.dead_offsets() == [1, 2, 4]


def test_text_with_replacements(sink, web):
    sink.produce(["a1", "b2", "c3"], keys=[r"\0", r"\0", "k"])
    batch = {"batch.max.size": 9, "batch.prefix": "<", "batch.suffix": ">", "batch.separator": ";", "batch.key.pattern": "${key}"}
    sink.create(at(web), batch, {"regex.patterns": r"(\d)~^", "regex.replacements": r"\$$1~${key}="})
    sink.await_committed(3)
    assert [request.body for request in web.requests] == [r"<\0=a$1;\0=b$2>", "<k=c$3>"]


def test_slack(sink, web):
    sink.produce([{"who": {"name": '<!channel> & "Zoë"'}, "stars": 1}])
    sink.create(HTTP, {"slack.webhook.url": web.url + "/services/private", "slack.text": "<!here> ${who.name}: ${stars}"})
    sink.await_committed(1)
    assert [r.json() for r in web.requests] == [{"text": '<!here> &lt;!channel&gt; &amp; "Zoë": 1'}]
    web.answer = lambda _: (429, b"rate_limited", {"Retry-After": "60"})
    sink.produce([{"who": {"name": "Bo"}, "stars": 2}])
    sink.await_activity("HTTP 429")
    assert "private" not in str([sink.connect.get("/connectors/sink"), sink.connect.tasks("sink")])
    sink.connect.remove("sink")
    assert len(web.requests) == 2 and sink.committed() == 1


def test_what_was_accepted_before_a_failure_is_not_sent_again(sink, web):
    mended = threading.Event()
    web.answer = lambda r: (400 if r.json() == 5 else 503 if r.json() == 3 and not mended.is_set() else 200, {})
    sink.produce(list(range(8)))
    sink.create(at(web), {"max.retries": 1})
    sink.await_activity("waiting to try again")
    mended.set()
    assert "offset 5" in sink.await_failure() and sink.committed() == 5
    assert [r.json() for r in web.requests if r.json() != 3] == [0, 1, 2, 4, 5]
    sink.create(at(web), {"behavior.on.error": "log", "retry.on.status.codes": "400-"})
    sink.await_committed(8)
    assert sink.dead_offsets(sink.OWN_DEAD_LETTERS) == [5]


@pytest.mark.parametrize("status", [307, 401, 404])
def test_a_wrong_address_or_login_skips_no_record(sink, web, status):
    web.answer = lambda _: (status, {}, {"Location": "/other"})
    sink.produce([1])
    sink.create(at(web), sink.DEAD_LETTERS, {"behavior.on.error": "ignore"})
    assert f"HTTP {status}" in sink.await_failure()
    assert (sink.committed(), sink.dead_offsets(), len(web.requests)) == (0, [], 1)


def test_oauth_over_tls(sink, folder):
    ca, tls = Authority(folder), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(ca.issue("web").keystore)
    with Scripted(tls=tls) as web:
        login = {
            "auth.type": "oauth2",
            "oauth2.token.url": web.url + "/token",
            "oauth2.client.id": "me",
            "oauth2.client.secret": "a:b",
        }
        assert "certificate" in sink.refusal(at(web), login)
        login |= {"https.ssl.truststore.location": ca.certificate, "oauth2.client.scope": "r w", "headers": "X-Own:1"}
        sink.produce([0, 1])
        sink.create(at(web), login)
        sink.await_committed(2)
        grant = web.grants[-1]
        assert grant.form == {"grant_type": "client_credentials", "scope": "r w"} and "X-Own" not in grant.headers
        assert base64.b64decode(grant.headers["Authorization"].split()[1]) == b"me:a%3Ab"
        web.tokens.clear()
        web.granted["expires_in"] = "0"
        sink.produce([2, 3])
        sink.await_committed(4)
        tokens = [request.headers["Authorization"] for request in web.requests]
        assert tokens[0] == tokens[1] != tokens[2] != tokens[3], "kept, revoked, expired"
        web.granted["error"] = "invalid_client"
        assert "invalid_client" in sink.refusal(at(web), login)


def test_wrong_settings(sink, web):
    for key, value in [
        ("http.api.url", "http://${key}.example/"),
        ("http.api.url", "file:///etc/passwd"),
        ("headers", "no colon"),
        ("retry.on.status.codes", "500-400"),
        ("regex.patterns", "("),
        ("bearer.token", "without its type"),
        ("reporter.result.topic.name", "no topic"),
        ("http.proxy.host", "me:secret@proxy"),
    ]:
        assert key in sink.refusal(at(web), {key: value})


def test_a_replacement_cannot_add_members_to_json(sink, web):
    sink.produce([{"a": 1}], keys=[key := '","b":"\\'])
    sink.create(at(web), {"request.body.format": "json", "regex.patterns": r"^\{", "regex.replacements": '{"k":"${key}",'})
    sink.await_committed(1)
    assert web.requests[0].json() == [{"k": key, "a": 1}]


def test_logins_that_a_refusal_quotes_are_hidden(sink, web):
    web.answer = lambda r: (403, f"not {r.headers['X-Key']} or {r.headers['Authorization']}.")
    basic = {"auth.type": "basic", "connection.user": "me", "connection.password": "you"}
    oauth = {"auth.type": "oauth2", "oauth2.token.url": web.url + "/token", "oauth2.client.id": "i", "oauth2.client.secret": "s"}
    sink.produce([1])
    for login, shown in [(basic, "Basic ********"), (oauth, "Bearer ******")]:
        sink.create(at(web), login, {"sensitive.headers": "X-Key:private"})
        assert f"not ******* or {shown}." in sink.await_failure()


def test_a_handshake_that_breaks_off_is_repeated(sink, folder):
    ca, tls = Authority(folder), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(ca.issue("web").keystore)
    with Scripted(tls=tls) as web:
        sink.create_topic("t")
        sink.create(at(web), {"https.ssl.truststore.location": ca.certificate})
        tls.sni_callback = lambda *_: ssl.ALERT_DESCRIPTION_INTERNAL_ERROR
        sink.produce([1])
        sink.await_activity("no answer from")
        tls.sni_callback = None
        sink.await_committed(1)


def test_the_reporter_writes_the_response_for_each_record(sink, web):
    web.answer = lambda r: (
        (422, b"too odd") if 2 in r.json() else (201, b"x" * 5_000_000 if 4 in r.json() else b'ok "' + r.body.encode())
    )
    sink.produce([0, 1, 2, 3, 4], keys=["a", None, "c", "d", "e"])
    reporter = {"reporter.bootstrap.servers": "broker:9092", "reporter.error.topic.name": "${connector}-refused"}
    reporter |= {"reporter.error.topic.value.format": "string", "report.errors.as": "http_response", "behavior.on.error": "log"}
    sink.create(at(web), reporter, {"request.body.format": "json", "batch.max.size": 2})
    sink.await_committed(5)

    def reports(topic):
        messages = [(dict(m.headers()), m) for m in consume(sink.bootstrap, topic)]
        return [(int(h["input_record_offset"]), int(h["status_code"]), m.key(), m.value(), "omitted" in h) for h, m in messages]

    both, single = (json.dumps(text).encode() for text in ('ok "[0,1]', 'ok "[3]'))
    assert reports("sink-success") == [
        (0, 201, b'"a"', both, False),
        (1, 201, None, both, False),
        (3, 201, b'"d"', single, False),
        (4, 201, None, None, True),
    ]
    assert reports("sink-refused") == [(2, 422, b'"c"', b"too odd", False)]


def test_a_sink_does_not_send_its_own_reports(sink, web):
    sink.produce([0])
    sink.create(at(web), {"reporter.result.topic.name": sink.topic})
    assert "to which it writes its reports" in sink.await_failure()


def test_a_proxy_with_a_login(sink, web):
    with Proxy("me:secret") as proxy:
        settings = {**at(web, "/a"), "http.proxy.host": "127.0.0.1", "http.proxy.port": proxy.server_port}
        assert "HTTP 407" in sink.refusal(settings)
        sink.produce([0])
        sink.create(settings, {"http.proxy.user": "me", "http.proxy.password": "secret"})
        sink.await_committed(1)
        assert proxy.targets[-1] == web.url + "/a" and [request.body for request in web.requests] == ["0"]


def test_harmless_keys_are_accepted_with_a_warning(sink, web):
    harmless = ["_comment", "confluent.topic.bootstrap.servers", "consumer.max.poll.records", "producer.interceptor.classes"]
    settings = sink.merged([at(web), dict.fromkeys(harmless, "1"), {"name": "sink"}])
    answer = sink.connect.put("/connector-plugins/HttpSinkConnector/config/validate", settings)[1]
    assert answer["error_count"] == 0 and answer["ignored_keys"] == harmless
    sink.create(settings)
    assert_becomes(lambda: f'these keys have no effect: "{", ".join(harmless)}' in sink.log(), True, "the warning")
    assert "consumer.auto.offset.reset" in sink.refusal(settings, {"name": "refused", "consumer.auto.offset.reset": "latest"})


def test_a_tombstone_is_not_left_out_unasked(sink, web):
    sink.produce([1, None, 2], keys="aaa")
    sink.create(at(web))
    assert "behavior.on.null.values" in sink.await_failure() and sink.committed() == 1
