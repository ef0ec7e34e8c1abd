"""Every route of the REST proxy, compared with what librdkafka sees; logins, limits, and a broker that fails."""

import hashlib
import re
import select
import signal
import threading

import pytest

from lib.clusters.nodes import Node
from lib.harness import assert_becomes, eventually, free_ports, pause
from lib.peers.apache_kafka import Kafka
from lib.platform.rest_client import Rest, Stream, chunk, code, line, pick, succeeded
from lib.protocol.logins import Issuer, log_in
from lib.protocol.messages import ask
from lib.services import Http, Service, start_platform
from rest import api_v2, api_v3
from rest.api_v3 import acl

AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
OPEN_CLUSTER = [AUTHORIZER, "super.users=User:ANONYMOUS"]
QUICK = ["consumer.auto.commit.interval.ms=100", "consumer.metadata.max.age.ms=200"]

API = (*api_v2.ALL, *api_v3.ALL)

pytestmark = pytest.mark.settings(*OPEN_CLUSTER, *("rest." + s for s in QUICK))


@pytest.fixture
def rest(node):
    return Rest(node.rest.url, f"127.0.0.1:{node.port}")


@pytest.mark.parametrize("check", API)
def test_api(rest, check):
    check(rest)


def test_the_tests_use_every_route(folder, node):
    succeeded.clear()
    test_failover(folder)  # only there is a reassignment
    rest = Rest(node.rest.url, f"127.0.0.1:{node.port}")
    for check in API:
        check(rest)
    assert rest.ok("GET", "/health") == {"status": "serving"}
    routes = [(m.upper(), path) for path, methods in rest.ok("GET", "/openapi.json")["paths"].items() for m in methods]

    def was_used(method, path):
        return any(m == method and re.fullmatch(re.sub(r"{\w+}", "(?!-/)[^/]+", path), p) for m, p in succeeded)

    assert [route for route in routes if not was_used(*route)] == []
    assert node.stop() == 0, "the node stops"


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
def test_with_apache_kafka(folder):
    with Kafka(folder) as kafka:
        kafka.properties.write_text(kafka.properties.read_text() + "\n".join(OPEN_CLUSTER))
        kafka.format()
        address = f"127.0.0.1:{kafka.spawn().wait().port}"
        with (
            Service(folder, "registry", address).start() as registry,
            Service(folder, "rest", address, [*QUICK, f"schema.registry.url={registry.http.url}"]).start() as proxy,
        ):
            rest = Rest(proxy.http.url, address)
            for check in API:
                check(rest)


def flood(stream, record):
    """Sends the record until the proxy stops reading. Returns a function that completes the request and checks the results."""
    count, pending = 0, b""
    while count * len(record) < 200e6 and select.select([], [stream.socket], [], 0.5 if count * len(record) > 1.5e6 else 20)[1]:
        if not pending:
            count, pending = count + 20, chunk(record * 20)
        pending = pending[stream.socket.send(pending) :]
    assert count * len(record) < 200e6, f"the proxy stops reading ({count * len(record) >> 20} MiB)"

    def finish(expected):
        threading.Thread(target=stream.socket.sendall, args=[pending + chunk(b"")], daemon=True).start()
        assert [r["error_code"] for r in stream.rest()] == [expected] * count, "and continues later"

    return finish


def test_limits(folder, node, rest):
    settings = ["consumer.instances.max=1", "producer.buffer.memory=1048576", "schema.registry.url=http://127.0.0.1:1", *QUICK]
    with Service(folder, "rest", rest.bootstrap, settings, "limited").start() as proxy:
        rest = Rest(proxy.http.url)
        rest.fill("flood", [0])
        rest.instance("only", ["flood"])
        assert code(rest.post("/consumers/only")) == 429, "too many instances"
        assert code(rest.produce("flood", [{"value": 1}], "avro", value_schema='"int"')) == 40801, "no registry"

        flood(Stream(rest, "flood"), b'{"%s":1}' % (b"x" * 250))(400)  # nobody reads the results
        pause(node.process)
        try:
            finish = flood(Stream(rest, "flood"), line("x" * 10_000))
            assert_becomes(lambda: code(rest.fill("flood", [])), 429, "other producers are refused meanwhile")
        finally:
            node.process.send_signal(signal.SIGCONT)
        finish(200)
        streams = [Stream(rest, "flood") for _ in range(64)]
        path = rest.cluster + "/topics/flood/records"
        assert_becomes(lambda: streams.append(Stream(rest, "flood")) or code(rest.post(path, {})), 429, "too many streams")
        for stream in streams:
            stream.close()
        assert_becomes(lambda: code(rest.post(path, {})), 200, "abandoned streams are freed")

        stream = Stream(rest, "flood").send(line(1))
        stream.next()
        assert proxy.stop() == 0, "the proxy stops with an instance and a stream"


def expiry(folder, other, timeout_ms=1000):
    settings = ["consumer.instances.max=1", f"consumer.instance.timeout.ms={timeout_ms}", *QUICK]
    name = f"idle-{timeout_ms}"
    with Service(folder, "rest", other.bootstrap, settings, name).start() as proxy:
        rest = Rest(proxy.http.url)
        rest.fill(name, [0, 1, 2])
        try:
            uri = rest.instance(name, [name])
            rest.read(uri, 2, "max_bytes=1")
        except RuntimeError as error:
            if "40403" not in str(error) or timeout_ms > 10_000:
                raise
            return expiry(folder, other, 4 * timeout_ms)  # on a busy machine the instance expired between two requests

        def state():
            return other.ok("GET", f"{rest.cluster}/consumer-groups/{name}")["state"]

        assert_becomes(state, "EMPTY", "an idle instance leaves its group")
        assert (code(rest.get(uri + "/records")), rest.committed(name)) == (40403, [1]), "its last response is not committed"
        assert_becomes(lambda: code(rest.post(f"/consumers/{name}")), 200, "its place is free")


def test_an_idle_instance_expires(folder, rest):
    expiry(folder, rest)


def test_a_user_with_only_scram_sha_256(folder):
    (folder / "users").write_text("ann=ann-password\n")
    proxy = ["authentication.method=BASIC", "client.security.protocol=SASL_PLAINTEXT"]
    settings = [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
        f"bootstrap.users.file={folder / 'users'}",
        *("rest." + s for s in proxy),
    ]
    with start_platform(folder, ["rest"], settings) as node:
        with node.connect() as c:
            log_in(c, "SCRAM-SHA-256", "ann", "ann-password")
            salted = hashlib.pbkdf2_hmac("sha256", b"eve-password", b"some salt", 4096)
            user = {"Name": "eve", "Mechanism": 1, "Iterations": 4096, "Salt": b"some salt", "SaltedPassword": salted}
            ask(c, "AlterUserScramCredentials", 0, Upsertions=[user])
        with Service(folder, "rest", f"127.0.0.1:{node.port}", proxy).start() as alone:
            for topic, url in ("beside", node.rest.url), ("alone", alone.http.url):
                eve = Rest(url, login=("eve", "eve-password"))
                eve.create(topic)
                assert (code(eve.fill(topic, [1])), eve.values(eve.instance(topic, [topic]))) == (200, [1])
                assert Http(url, ("eve", "wrong")).get("/topics")[0] == 401


def test_a_partition_that_is_assigned_twice(rest):
    body = {"topic_name": "twice", "replicas_assignments": {"0": [1], "00": []}}
    assert rest.post(rest.cluster + "/topics", body)[0] in (400, 422)


def test_logins(folder):
    issuer = Issuer(folder, algorithm="ES256")
    (folder / "users").write_text("".join(f"{user}={user}-password\n" for user in ("admin", "ann", "bob")))
    sasl = [
        "security.protocol=SASL_PLAINTEXT",
        "sasl.mechanism=SCRAM-SHA-512",
        "sasl.username=admin",
        "sasl.password=admin-password",
    ]
    settings = [
        AUTHORIZER,
        "super.users=User:admin",
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER",
        "sasl.plain.allow.cleartext=true",
        *issuer.settings(),
        f"bootstrap.users.file={folder / 'users'}",
        "rest.authentication.method=BASIC,BEARER",
        "rest.client.logins.max=3",
        *("rest.client." + s for s in sasl),
    ]
    with start_platform(folder, ["rest"], settings, "secure") as node:
        admin, ann, bob = (Rest(node.rest.url, login=(user, user + "-password")) for user in ("admin", "ann", "bob"))
        assert node.rest.get("/topics")[0] == 401, "no login"
        path = admin.create("private")
        admin.ok(
            "POST",
            admin.cluster + "/acls:batch",
            {"data": [acl("private", "WRITE"), acl("private", "READ"), acl("g", "READ", kind="GROUP")]},
        )
        assert_becomes(lambda: code(ann.fill("private", [1])), 200, "a user with ACLs produces")
        uri = ann.instance("g", ["private"])
        assert ann.values(uri) == [1], "and consumes"
        assert (
            [
                code(answer)
                for answer in (
                    bob.fill("private", [2]),
                    bob.post(path + "/records", {}),
                    bob.delete(path),
                    bob.post(bob.cluster + "/acls", acl("private", "ALL", "bob")),
                    bob.get(bob.instance("g", ["private"]) + "/records?timeout=30000"),
                )
            ]
        ) == [40301] * 5, "another has neither her rights nor the proxy's"
        assert (bob.ok("GET", "/topics"), code(bob.get(uri + "/records")), code(bob.delete(uri))) == ([], 40403, 40403), (
            "nor sees her topic and instance"
        )
        assert ([code(Rest(node.rest.url, token=issuer.token(user)).fill("private", [3])) for user in ("ann", "bob")]) == [
            200,
            40301,
        ], "bearer tokens"
        assert Rest(node.rest.url, token=issuer.token("ann")).values(uri) == [3], "her instance with her token"
        with Service(
            folder, "rest", f"127.0.0.1:{node.port}", ["authentication.method=BASIC", "client." + sasl[0]], "alone"
        ).start() as proxy:
            assert [code(Rest(proxy.http.url, login=user.login).fill("private", [4])) for user in (ann, bob)] == [200, 40301], (
                "a proxy in its own process"
            )


def test_failover(folder):
    voters = dict(zip((1, 2, 3), free_ports(3)))
    one, two, three = (Node(folder, n, voters).spawn() for n in voters)
    with one, two, three, Service(folder, "rest", f"127.0.0.1:{one.port}", name="front").start() as proxy:
        rest = Rest(proxy.http.url, f"127.0.0.1:{one.port}")
        eventually(lambda: rest.get("/brokers")[1] == {"brokers": [1, 2, 3]}, 30)
        rest.create("safe", None, replicas_assignments={"0": [3, 1, 2]})
        moved = rest.create("moved", None, replicas_assignments={"0": [1]})
        eventually(lambda: all(node.leaders("safe") and node.leaders("moved") for node in (one, two, three)), 60)
        uri, stream, results = rest.instance("g", assigned="safe"), Stream(rest, "safe"), []
        for n in range(300):
            stream.send(line(n))
            if n % 50 == 0:
                results.append(stream.next())
            if n == 150:
                three.kill()
        results += stream.send(b"").rest()
        assert [r.get("offset", r) for r in results] == list(range(300)), "a stream outlives its leader"
        assert rest.values(uri, 300) == list(range(300)), "and a consumer reads each record once"
        with one.connect(30) as connection:
            ask(
                connection,
                "AlterPartitionReassignments",
                0,
                Topics=[{"Name": "moved", "Partitions": [{"PartitionIndex": 0, "Replicas": [3]}]}],
            )
        assert_becomes(lambda: code(rest.get(moved + "/partitions/0/reassignment")), 200, "a reassignment")
        assert (
            [
                [
                    pick(r, "adding_replicas", "removing_replicas")
                    for r in rest.ok("GET", f"{rest.cluster}/topics/{topic}/partitions/-/reassignment")["data"]
                ]
                for topic in ("-", "moved", "safe")
            ]
        ) == [[([3], [1])], [([3], [1])], []], "in the lists"
