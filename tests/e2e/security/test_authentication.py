"""SASL against real brokers: passwords, delegation tokens, JWTs, Kafka's JAAS settings, and nodes that log in to one another."""

import base64
import concurrent.futures
import hmac
import http.server
import json
import pathlib
import ssl
import subprocess
import threading
import time

import pytest

from lib.certificates import Authority
from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.harness import API_VERSIONS, BINARY, METADATA, OWN_ENVIRONMENT, Broker, array, assert_becomes, batch, eventually
from lib.protocol.logins import Issuer, LoginFailed, log_in, url64
from lib.protocol.messages import APIS, ask, send

PASSWORD = "planted-pässword"
SCRAM = "SCRAM-SHA-512"
WITH_PASSWORD = ("PLAIN", "SCRAM-SHA-256", SCRAM)
FAILED, TOPIC_ALREADY_EXISTS = 58, 36


@pytest.fixture
def ca(folder):
    return Authority(folder)


def secured(folder, ca, name, settings):
    (folder / "users").write_text(f"ann={PASSWORD}\n", encoding="utf-8")
    broker = Broker(
        folder,
        name,
        settings=[
            "listener.security.protocol.map=PLAINTEXT:SASL_SSL",
            f"bootstrap.users.file={folder / 'users'}",
            *ca.settings(ca.issue(name)),
            *settings,
        ],
    )
    broker.tls = ca.client()
    return broker


def attempt(broker, *login, **how):
    """0 if the login and a request succeed; else the error code, or "closed"."""
    try:
        with broker.connect() as c:
            c.request(API_VERSIONS, 0)
            log_in(c, *login, **how)
            c.request(METADATA, 1, array([]))
            return 0
    except LoginFailed as e:
        return e.code
    except EOFError, OSError:
        return "closed"


def total(broker, start):
    return sum(float(line.split()[-1]) for line in broker.get("/metrics")[1].splitlines() if line.startswith(start))


def test_passwords(folder, ca):
    settings = ["sasl.enabled.mechanisms=" + ",".join(WITH_PASSWORD), "delegation.token.secret.key=" + "k" * 32]
    with secured(folder, ca, "passwords", settings).start() as broker:
        for mechanism in WITH_PASSWORD:
            for version, refusal in enumerate(("closed", FAILED)):
                found = [
                    attempt(broker, mechanism, *who, version=version)
                    for who in (("ann", PASSWORD), ("ann", PASSWORD + "x"), ("bob", PASSWORD))
                ]
                assert found == [0, refusal, refusal], f"{mechanism}, handshake v{version}: right, wrong, unknown"
        assert attempt(broker, "OAUTHBEARER", "", "") == 33, "a mechanism that is not enabled"
        assert total(broker, 'millrace_sasl_logins_total{listener="PLAINTEXT",result="failed"') == 13, "failures are counted"

        with broker.connect() as c:
            served = {api["ApiKey"]: api["MaxVersion"] for api in ask(c, "ApiVersions", 0)["ApiKeys"]}
        early = {name: broker.connect() for name, api in APIS.items() if api.key in served.keys() - {17, 18, 36}}
        for name, c in early.items():
            send(c, name, served[APIS[name].key])
        assert list({c.end() for c in early.values()}) == [b""], (
            f"each of {len(early)} APIs closes the connection before the login"
        )

        with broker.connect() as owner, broker.connect() as holder:
            assert log_in(owner, SCRAM, "ann", PASSWORD) == 0, "a password's session has no end"
            made = ask(owner, "CreateDelegationToken", 1, MaxLifetimeMs=600_000)
            token = SCRAM, made["TokenId"], base64.b64encode(made["Hmac"]).decode()
            assert_becomes(lambda: attempt(broker, *token, token=True), 0, "a delegation token logs in")
            assert 0 < log_in(holder, *token, token=True) <= 600_000, "its session ends with it"
            assert ask(holder, "CreateDelegationToken", 1, MaxLifetimeMs=-1)["ErrorCode"] == 64, "it cannot create tokens"
            ask(owner, "ExpireDelegationToken", 1, Hmac=made["Hmac"], ExpiryTimePeriodMs=-1)
            assert_becomes(lambda: attempt(broker, *token, token=True), FAILED, "an expired one does not log in")
        assert "planted" not in broker.log() and token[2] not in broker.log(), "no secret is logged"
        assert "libcurl" not in pathlib.Path(f"/proc/{broker.process.pid}/maps").read_text(), "libcurl is not loaded"
        assert broker.stop() == 0, "a clean stop"


def test_bearer_tokens(folder, ca):
    rsa, weak = Issuer(folder), Issuer(folder, "weak", bits=1024)
    others = [Issuer(folder, name, name) for name in ("ES256", "ES384", "ES512", "EdDSA")]
    restricted = [{**rsa.jwk, "kid": "enc", "use": "enc"}, {**rsa.jwk, "kid": "pss", "alg": "PS256"}]
    rsa.jwks_path.write_text(json.dumps({"keys": [7, *restricted, *(i.jwk for i in (rsa, weak, *others))]}))
    settings = [
        "sasl.enabled.mechanisms=OAUTHBEARER",
        "connection.failed.authentication.delay.ms=0",
        "sasl.oauthbearer.clock.skew.seconds=300",
        *rsa.settings(),
    ]
    signed = {i.algorithm: i.token("ann") for i in others}
    signed |= {kind + size: rsa.token("ann", algorithm=kind + size) for kind in ("RS", "PS") for size in ("256", "384", "512")}
    good = {
        **signed,
        "one of two audiences": rsa.token("ann", aud=["x", rsa.audience]),
        "within the skew": rsa.token("ann", -5),
        "no key id": others[0].token("ann", header={"kid": ""}),
    }
    bob = rsa.token("bob").split(".")[1]
    with_hmac = url64({"alg": "HS256", "kid": "issuer"}) + "." + bob
    bad = {f"{name} with changed claims": token.replace(token.split(".")[1], bob) for name, token in signed.items()}
    bad |= {
        "expired": rsa.token("ann", -301),
        "not valid yet": rsa.token("ann", nbf=time.time() + 1000),
        "unsigned": url64({"alg": "none"}) + f".{bob}.",
        "no signature": signed["RS256"].rpartition(".")[0] + ".",
        "HMAC": with_hmac + "." + url64(hmac.digest(b"key", with_hmac.encode(), "sha256")),
        "short key": weak.token("ann"),
    }
    bad |= {str(h): rsa.token("ann", header=h) for h in ({"kid": "x"}, {"kid": "enc"}, {"kid": "pss"}, {"crit": ["x"]})}
    bad |= {f"{claim}={v!r}": rsa.token("ann", **{claim: v}) for claim in ("iss", "aud", "exp", "sub") for v in (None, "x\n", [])}
    with secured(folder, ca, "bearer", settings).start() as broker:
        for tokens, code in ((good, 0), (bad, FAILED)):
            wrong = [name for name, token in tokens.items() if attempt(broker, "OAUTHBEARER", "", token) != code]
            assert wrong == [], f"{len(tokens)} tokens get code {code}"
        with broker.connect() as c:
            first, second = (log_in(c, "OAUTHBEARER", "", rsa.token("ann", seconds)) for seconds in (100, 1000))
            assert 0 < first <= 400_000 < second <= 1_300_000, f"a newer token extends the session: {(first, second)}"
        assert "has another audience" in broker.log() and "eyJ" not in broker.log(), "the log has reasons and no token"


class Provider(http.server.BaseHTTPRequestHandler):
    status, issuer = 503, None

    def do_GET(self):
        self.send_response(self.status)
        body = self.issuer.jwks_path.read_bytes()
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def test_keys_by_https(folder, ca):
    old, new = (Issuer(folder, name, "ES256") for name in ("old", "new"))
    Provider.status, Provider.issuer = 503, old
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(ca.issue("provider").keystore)
    server = http.server.HTTPServer(("127.0.0.1", 0), Provider)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    key, direct = "sasl.oauthbearer.jwks.endpoint.", {"no_proxy": "*"}
    broker = secured(
        folder,
        ca,
        "https",
        [
            "sasl.enabled.mechanisms=OAUTHBEARER",
            *old.settings(),
            key + "retry.backoff.max.ms=50",
            f"{key}url=https://127.0.0.1:{server.server_port}/keys",
        ],
    )

    def state():
        return [*(attempt(broker, "OAUTHBEARER", "", i.token("ann")) for i in (old, new)), total(broker, "millrace_jwks_refresh")]

    with broker.start(environment=direct, more=[f"{key}ca.location={ca.certificate}"]):
        assert state() == [FAILED, FAILED, 1], "the broker starts while the provider is down"
        Provider.status = 200
        assert_becomes(state, [0, FAILED, 0], "it reads the keys later")
        Provider.issuer = new
        assert_becomes(state, [FAILED, 0, 0], "a new key replaces the old one")
        Provider.status = 503
        assert_becomes(state, [FAILED, 0, 1], "the keys outlast an outage")
        assert broker.stop() == 0, "a clean stop"
    Provider.status = 200
    with broker.start(environment=direct):
        assert state() == [FAILED, FAILED, 1], "a provider with an untrusted certificate"


def test_configuration(folder):
    broker = Broker(
        folder, "jaas", settings=["listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN"]
    )
    forced, bearer = "sasl.plain.allow.cleartext=true", ["sasl.enabled.mechanisms=OAUTHBEARER"]
    url = "sasl.oauthbearer.jwks.endpoint.url="
    for more, hint in (
        ([], forced),
        (["sasl.enabled.mechanisms=NTLM"], "NTLM is not supported"),
        (["sasl.enabled.mechanisms=GSSAPI", "sasl.kerberos.keytab=/no/keytab"], "/no/keytab"),
        ([forced, 'sasl.jaas.config=M required user_a="planted'], "JAAS configuration"),
        ([*bearer, url + "http://localhost/"], "https: or file:"),
        ([*bearer, url + "file:/x"], "expected.issuer"),
        ([*bearer, *Issuer(folder, "gone", "EdDSA").settings(), url + "file:/no/keys"], "/no/keys"),
    ):
        code, said = broker.run_to_end(more=more)
        assert code in range(1, 100) and hint in said and "planted" not in said, f"no start: {hint}: {(code, said)}"

    def admitted():
        return [user for user in ("ann", "bob") if attempt(broker, "PLAIN", user, "secret") == 0]

    module = 'a.b.PlainLoginModule required username="bob" password="secret" user_ann="secret";'
    with broker.start(more=[forced, f"listener.name.plaintext.plain.sasl.jaas.config={module}"]):
        assert admitted() == ["ann"], "users of sasl.jaas.config"
    (folder / "jaas.conf").write_text(f"KafkaServer {{\n{module}\n}};\n")
    environment = {"KAFKA_" + k.upper().replace(".", "_"): v for k, v in (s.split("=", 1) for s in broker.settings)}
    environment["KAFKA_OPTS"] = f"-Xmx1g -Djava.security.auth.login.config={folder}/jaas.conf -Da=b"
    before = len(broker.log())
    with broker.start(arguments=[], environment=environment):
        assert admitted() == ["ann"], "users of the JAAS file in KAFKA_OPTS"
        assert_becomes(lambda: "accepts PLAIN without TLS" in broker.log()[before:], True, "with a warning")


def test_nodes_log_in_to_each_other(folder, ca):
    (folder / "users").write_text("ann=secret\n")
    cluster = Cluster(
        folder,
        Loopback(),
        settings=[
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL",
            *ca.settings(ca.issue("node")),
            "sasl.username=node",
            f"sasl.password={PASSWORD}",
            "connections.max.reauth.ms=1500",
            "authorizer.class.name=standard",
            "super.users=User:node;User:ANONYMOUS",
            f"bootstrap.users.file={folder / 'users'}",
        ],
    )
    one, two, three = cluster.nodes.values()

    def formed():
        return all(node.healthy() and len(node.metadata([])["brokers"]) == 3 for node in (one, two, three))

    with one.spawn(), two, three.spawn(more=["sasl.password=wrong"]):
        assert eventually(lambda: "wrong password" in one.log(), 20), "a node with a wrong password is refused"
        three.kill()
        internal = Broker(folder)
        internal.port, internal.tls = one.internal, ca.client()
        assert attempt(internal, SCRAM, "ann", "secret") == FAILED, "first users do not apply without metadata"
        two.spawn()
        three.spawn()
        assert eventually(formed, 40, 0.1), "three nodes form a cluster"
        for n, node in cluster.nodes.items():  # if a session expires before the answer, the node sends the request again
            assert_becomes(lambda: node.create(f"t{n}", 1) in (0, TOPIC_ALREADY_EXISTS), True, f"node {n} forwards requests")

        def replicated():
            leader = cluster.nodes.get(one.leaders("t1").get(0))
            if not leader or not leader.leaders("t1"):
                return None
            with leader.connect(20) as c:
                return c.produce("t1", batch([b"x"]))[0], len(leader.metadata(["t1"])["topics"]["t1"][1][0][4])

        assert eventually(lambda: total(one, "millrace_sasl_reauthentications_total") >= 4, 30, 0.1), "sessions are renewed"
        assert_becomes(replicated, (0, 3), "records are replicated")
        assert one.stop(30) == 0, "a clean stop"
        two.kill()
        three.kill()
        before = len(two.log())
        two.spawn()
        three.spawn()
        assert eventually(lambda: "leads the metadata log" in two.log()[before:], 30), "a quorum forms after all nodes were down"


def test_own_client(folder, ca):
    issuer = Issuer(folder, "signer", "ES256")
    settings = [f"sasl.enabled.mechanisms={SCRAM},PLAIN,OAUTHBEARER", *issuer.settings()]
    with secured(folder, ca, "cli", settings).start() as broker:
        for mechanism, password, expected in (
            (SCRAM, PASSWORD, ""),
            ("PLAIN", PASSWORD, ""),
            ("OAUTHBEARER", "", ""),
            (SCRAM, "x", "invalid credentials"),
            ("SCRAM-SHA-256", "x", "is not enabled"),
        ):
            (folder / "client").write_text(
                "\n".join(
                    [
                        f"bootstrap.servers=127.0.0.1:{broker.port}",
                        "security.protocol=SASL_SSL",
                        *ca.settings(),
                        f"sasl.mechanism={mechanism}",
                        "sasl.username=ann",
                        f"sasl.password={password}",
                        f"sasl.oauthbearer.token={issuer.token('ann')}",
                    ]
                ),
                encoding="utf-8",
            )
            done = subprocess.run(
                [BINARY, "topic", "list", "--command-config", folder / "client"],
                capture_output=True,
                text=True,
                timeout=60,
                env=OWN_ENVIRONMENT,
            )
            assert bool(done.returncode) == bool(expected) and expected in done.stderr, (
                f"millrace with {mechanism}: {expected or 'logs in'}: {done.stderr}"
            )


@pytest.mark.speed
@pytest.mark.alone
def test_cost_of_logins(folder, ca):
    with secured(folder, ca, "cost", [f"sasl.enabled.mechanisms=PLAIN,{SCRAM}", "loops=1"]).start() as broker:
        broker.tls.minimum_version = ssl.TLSVersion.TLSv1_3
        broker.tls.set_ecdh_curve("X25519")  # the client chooses the key exchange, which dominates the cost
        # A single client wakes the broker for each message, so only many clients show what a core can do.
        for mechanism, clients, count, least in ((SCRAM, 1, 1000, 0), (SCRAM, 64, 3000, 1000), ("PLAIN", 1, 100, 50)):
            before = broker.cpu_seconds()
            with concurrent.futures.ThreadPoolExecutor(clients) as pool:
                codes = list(pool.map(lambda m: attempt(broker, m, "ann", PASSWORD), [mechanism] * count))
            rate = count / (broker.cpu_seconds() - before)
            assert not any(codes) and rate >= least, (
                f"full TLS 1.3 handshake and {mechanism}, {clients} at a time: {rate:.0f} logins per CPU second"
            )

        def refusal_seconds(connection):
            began = time.monotonic()
            try:
                log_in(connection, SCRAM, "ann", "wrong")
            except LoginFailed:
                return time.monotonic() - began
            return 0

        refusal_seconds(broker.connect())  # derives the client's key
        with concurrent.futures.ThreadPoolExecutor(200) as pool:
            times = sorted(pool.map(refusal_seconds, [broker.connect() for _ in range(200)]))
        assert 0.1 <= times[0] and times[-1] < 2, (
            f"200 wrong passwords at once on one loop: refused after {times[0]:.3f} to {times[-1]:.3f} s"
        )
