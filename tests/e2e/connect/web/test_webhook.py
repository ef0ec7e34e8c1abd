"""The webhook source."""

import base64
import concurrent.futures
import contextlib
import gzip
import hmac
import http.client
import itertools
import random
import select
import signal
import socket
import subprocess
import threading

import pytest

from lib.certificates import Authority
from lib.harness import eventually, free_ports, pause
from lib.pipelines.connect import consume
from lib.services import Http

TOKEN = {"Authorization": "Bearer my-secret"}


@pytest.fixture
def hook():
    return Http(f"http://127.0.0.1:{free_ports(1)[0]}")


def listen(source, hook, *parts):
    source.create(source.connect.example("WebhookSourceConnector"), {"listeners": hook.url}, *parts)
    source.await_task("listening on")


@pytest.mark.settings("offset.flush.interval.ms=600000")
def test_success_means_that_the_log_has_the_record(source, hook):
    listen(source, hook, {"key.header": "X-Id", "headers.include": "X-Event,X-Absent"})
    headers = ["-H", "Authorization: Bearer my-secret", "-H", "x-id: 7", "-H", "x-event: push"]
    subprocess.run(["curl", "-sf", "--noproxy", "*", "-m", "60", *headers, "-d", '{"n": 1}', hook.url], check=True)
    assert [hook.post("/", 2, headers=wrong)[0] for wrong in ({}, {"Authorization": "Bearer my-secreT"})] == [401, 401]
    assert [hook.post("/", body, headers=TOKEN)[0] for body in (b"{", b"null")] == [400, 400]
    assert [(m.key(), m.value(), m.headers()) for m in source.messages("events")] == [(b"7", b'{"n":1}', [("X-Event", b"push")])]


@pytest.mark.web
def test_no_success_while_the_broker_is_frozen(source, sink, hook):
    listen(source, hook, {"http.handler.timeout.ms": 1000})
    assert eventually(lambda: hook.post("/", 1, headers=TOKEN)[0] == 200, 60)
    pause(sink.broker.process)
    try:
        assert [hook.post("/", n, headers=TOKEN)[0] for n in (2, 3)] == [503, 503]
    finally:
        sink.broker.process.send_signal(signal.SIGCONT)
    assert eventually(lambda: hook.post("/", 4, headers=TOKEN)[0] == 200, 60)


@pytest.mark.web
@pytest.mark.settings("connect.exactly.once.source.support=enabled", "connect.offset.flush.interval.ms=600000")
def test_success_means_that_the_transaction_is_committed(platform, hook):
    own = {"listeners": hook.url, "transaction.boundary": "interval"}
    platform.worker.create("hook", platform.worker.example("WebhookSourceConnector") | own)
    platform.worker.await_task("hook", says="listening on")
    assert hook.post("/", 1, headers=TOKEN)[0] == 200
    assert eventually(lambda: [message.value() for message in consume(platform.bootstrap, "events")] == [b"1"])


@pytest.mark.web
@pytest.mark.parametrize("tolerance", ["none", "all"])
def test_a_record_that_cannot_be_written_is_refused_to_its_sender(source, hook, tolerance):
    cast = {
        "transforms": "c",
        "transforms.c.type": "org.apache.kafka.connect.transforms.Cast$Value",
        "transforms.c.spec": "n:int32",
    }
    listen(source, hook, cast, {"errors.tolerance": tolerance, "http.body.max.bytes": 5_000_000})
    bodies = [{"n": "1"}, {"n": "one"}, {"n": 2, "more than the topic takes": "x" * 4_500_000}, {"n": 3}]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        assert list(pool.map(lambda body: hook.post("/", body, headers=TOKEN)[0], bodies)) == [200, 422, 422, 200]
    assert sorted(value["n"] for value in source.values("events")) == [1, 3]


@pytest.mark.web
def test_signatures(source, hook):
    listen(
        source, hook, {"auth.type": "HMAC", "value.format": "BYTES", "value.converter": "ByteArrayConverter", "http.path": "/in"}
    )
    right, wrong = (hmac.digest(b"my-secret", body, "sha256") for body in (b"\xff", b"other"))
    for given, status in [("sha256=" + right.hex(), 200), (base64.b64encode(right), 200), (wrong.hex(), 401), ("", 401)]:
        assert hook.post("/in", b"\xff", headers={"X-Hub-Signature-256": given, "Host": "hooks.example.com"})[0] == status
    assert [message.value() for message in source.messages("events")] == [b"\xff"] * 2
    assert hook.get("/metrics")[0] == 404


@pytest.mark.web
def test_a_password_over_tls_and_safe_defaults(source, hook, folder):
    bare = {"connector.class": "WebhookSource", "topic": "t", "listeners": f"https://0.0.0.0:{hook.port}"}
    assert "anybody could write" in source.refusal(bare)
    assert "auth.secret" in source.refusal(bare, {"auth.type": "HMAC"})
    assert "allowed.paths" in source.refusal(bare, {"ssl.keystore.location": "/etc/passwd"})
    ca = Authority(folder)
    hook.url, hook.tls = hook.url.replace("http", "https"), ca.client()
    listen(source, hook, {"auth.type": "BASIC", "auth.user": "me", "ssl.keystore.location": ca.issue("hook").keystore})
    for hook.login, status in [(("me", "my-secret"), 200), (("you", "my-secret"), 401), (("me", "guess"), 401)]:
        assert hook.post("/", 1)[0] == status


@pytest.mark.web
def test_limits_on_size_and_connections(source, hook):
    listen(source, hook, {"http.body.max.bytes": 100, "http.max.connections": 3, "value.format": "STRING"})
    assert [hook.post("/", body, headers=TOKEN)[0] for body in (b"x" * 100, b"x" * 101, b"\xff")] == [200, 413, 400]
    assert hook.post("/", gzip.compress(b"x" * 5000), headers={**TOKEN, "Content-Encoding": "gzip"})[0] == 413
    with contextlib.ExitStack() as stack:
        idle = [stack.enter_context(socket.create_connection(("127.0.0.1", hook.port))) for _ in range(10)]
        assert eventually(lambda: len(select.select(idle, [], [], 0)[0]) >= 7), "all but three are closed"
        assert hook.post("/", b"x", headers=TOKEN)[0] == 200


@pytest.mark.web
def test_kills_lose_no_request_that_succeeded(source, sink, hook):
    numbers, confirmed, ended = itertools.count(), [], threading.Event()

    def send():
        while not ended.wait(0.002):
            with contextlib.suppress(OSError, http.client.HTTPException):
                if hook.post("/", number := next(numbers), headers=TOKEN)[0] == 200:
                    confirmed.append(number)

    def await_progress():
        before = len(confirmed)
        source.connect.wait("source", lambda: len(confirmed) > before + 200)

    listen(source, hook)
    with concurrent.futures.ThreadPoolExecutor(6) as pool, contextlib.ExitStack() as stack:
        stack.callback(ended.set)
        for _ in range(6):
            pool.submit(send)
        for victims in ("worker", "broker", "both", "worker"):
            await_progress()
            if victims != "worker":
                sink.broker.kill()
            if victims != "broker":
                sink.worker.kill()
            if victims != "worker":
                sink.broker.start()
            if victims != "broker":
                source.restart(kill=True)
        await_progress()
    assert set(confirmed) <= set(source.values("events"))


@pytest.mark.web
def test_a_certificate_does_not_replace_the_token(source, hook, folder):
    ca = Authority(folder)
    hook.url, hook.tls = hook.url.replace("http", "https"), ca.client(ca.issue("sender"))
    stores = {"ssl.keystore.location": ca.issue("hook").keystore, "ssl.truststore.location": ca.certificate}
    listen(source, hook, stores, {"ssl.client.auth": "required"})
    assert [hook.post("/", 1, headers=headers)[0] for headers in ({}, TOKEN)] == [401, 200]


@pytest.mark.web
def test_a_record_that_is_too_large_after_compression_is_refused_to_its_sender(source, hook):
    raw = {"value.format": "BYTES", "value.converter": "ByteArrayConverter", "http.body.max.bytes": 5_000_000}
    listen(source, hook, raw, {"producer.override.compression.type": "lz4"})
    bodies = [random.Random(1).randbytes(4_500_000), bytes(4_500_000)]
    assert [hook.post("/", body, headers=TOKEN)[0] for body in bodies] == [422, 200]


@pytest.mark.web
def test_a_listener_that_cannot_work_is_refused_when_it_is_posted(source, hook, folder):
    listen(source, hook)
    example = source.connect.example("WebhookSourceConnector")
    assert "each connector needs its own" in source.connect.refusal(example | {"listeners": hook.url})
    no_key = {"listeners": hook.url.replace("http", "https"), "ssl.keystore.location": str(folder / "absent.pem")}
    assert "absent.pem" in source.connect.refusal(example | no_key)
    source.connect.create("source", example | {"listeners": hook.url, "topic": "other"})  # its own task has the port
