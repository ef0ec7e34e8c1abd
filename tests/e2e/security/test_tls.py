"""TLS on real brokers: key stores, client certificates, reloading, a cluster, open listeners, planted secrets."""

import json
import os
import pathlib
import secrets
import signal
import ssl
import subprocess
import tempfile
import types

import pytest

from lib.certificates import Authority, openssl
from lib.clusters import cluster_under_test
from lib.harness import (
    API_VERSIONS,
    BINARY,
    OWN_ENVIRONMENT,
    ROOT,
    Broker,
    Connection,
    assert_becomes,
    batch,
    eventually,
    free_ports,
    poll_until,
)
from lib.protocol.messages import ask

BROKER_RESOURCE, TOPIC_AUTHORIZATION_FAILED, INVALID_REQUEST = 4, 29, 42


@pytest.fixture
def pki(folder):
    """Two authorities; a valid and an expired certificate of the first, and one of the second."""
    ca, foreign = Authority(folder), Authority(folder, "foreign")
    return types.SimpleNamespace(
        folder=folder,
        ca=ca,
        foreign=foreign,
        server=ca.issue("server"),
        expired=ca.issue("expired", days=-1),
        stranger=foreign.issue("stranger"),
    )


class Listeners(Broker):
    """A broker with a PLAINTEXT listener and a TLS listener for each keyword, whose value lists that listener's settings."""

    def __init__(self, pki, name, settings=(), **listeners):
        super().__init__(pki.folder, name)
        self.pki = pki
        self.ports = dict(zip(listeners, free_ports(len(listeners))))
        self.settings[0] += "".join(f",{n}://127.0.0.1:{port}" for n, port in self.ports.items())
        self.settings += [
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT" + "".join(f",{n}:SSL" for n in listeners),
            *settings,
            *(f"listener.name.{n}.{setting}" for n, own in listeners.items() for setting in own),
        ]

    def at(self, listener, tls=None):
        return Connection(self.ports[listener], 30, tls=tls or self.pki.ca.client())

    def seen(self, listener, tls=None, what=lambda s: s.getpeercert()["subject"][0][0][1]):
        """The name in the listener's certificate, or another fact; None if no request is answered."""
        try:
            with self.at(listener, tls) as c:
                c.request(API_VERSIONS, 0)
                return what(c.socket)
        except OSError, EOFError:
            return None

    def as_file(self, *more):
        return ["--config", str(written(self.pki, self.log_path.stem + ".properties", "\n".join([*self.settings, *more])))]

    def alter(self, key, value, operation=0):
        with self.connect() as c:
            return c.alter_config("1", {key: value}, operation, BROKER_RESOURCE)


def written(pki, name, content):
    path = pki.folder / name
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return path


def one_line(path):
    return path.read_text().replace("\n", " ")


def encrypted(pki, password, *how):
    return (
        openssl("pkey", "-in", pki.server.key, "-aes128", *how, "-passout", "pass:" + password)
        + pki.server.certificate.read_bytes()
    )


def only_1_2(pki, identity=None):
    context = pki.ca.client(identity)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    return context


def refused(pki, what, settings, words, arguments=()):
    broker = Listeners(pki, "refused", a=settings)
    code, said = broker.run_to_end(30, arguments=[*broker.as_file(), *arguments])
    assert isinstance(code, int) and code > 0 and words in said, f"no start with {what}: {(code, said)}"
    return said


def test_key_stores(pki):
    store = "ssl.keystore.location="
    with Listeners(
        pki,
        "stores",
        pem=pki.ca.settings(pki.server),
        two=[f"ssl.key.location={pki.server.key}", f"ssl.certificate.location={pki.server.certificate}"],
        inline=[
            f"ssl.keystore.key={one_line(pki.server.key)}",
            f"ssl.keystore.certificate.chain={one_line(pki.server.certificate)}",
        ],
        pkcs8=[f"{store}{written(pki, '8.pem', encrypted(pki, 'word'))}", "ssl.key.password=word"],
        old=[f"{store}{written(pki, '1.pem', encrypted(pki, 'word', '-traditional'))}", "ssl.key.password=word"],
        p12=[f"{store}{pki.server.pkcs12('word')}", "ssl.keystore.password=word"],
        rc2=[f"{store}{pki.ca.issue('old', '/CN=server').pkcs12('word', '-legacy')}", "ssl.keystore.password=word"],
        narrow=[*pki.ca.settings(pki.server), "ssl.cipher.suites=TLS_CHACHA20_POLY1305_SHA256"],
    ).start() as broker:
        for listener in broker.ports:
            assert broker.seen(listener) == "server", f"key store: {listener}"
        assert broker.seen("narrow", what=lambda s: s.cipher()[0]) == "TLS_CHACHA20_POLY1305_SHA256", "ssl.cipher.suites"
        assert broker.seen("narrow", only_1_2(pki)) is None, "a version without a listed suite is off"
        values = [os.urandom(size) for size in (1, 20_000, 400_000)]
        for version, tls in (("TLSv1.3", pki.ca.client()), ("TLSv1.2", only_1_2(pki))):
            with broker.at("pem", tls) as c:
                c.create_topic(version)
                eventually(lambda: c.produce(version, batch(values))[0] == 0)
                assert c.socket.version() == version and [v for _, v in c.read_values(version)] == values, (
                    f"records over {version}"
                )
        with Connection(broker.ports["pem"]) as c:
            c.send(API_VERSIONS, 0)
            assert c.end() is not None, "a client without TLS is closed"
        assert_becomes(lambda: "does not speak TLS" in broker.log(), True, "and the log says why")
        assert_becomes(
            lambda: 'handshakes_total{listener="PEM",result="failed"} 1\n' in broker.get("/metrics")[1], True, "and it is counted"
        )
        with Connection(broker.ports["pem"]), broker.at("pem"):
            assert broker.stop() == 0, "a clean stop with open connections"
    refused(pki, "no key", [], "ssl.keystore.location")
    refused(pki, "a short JKS file", [f"{store}{written(pki, 'a.jks', bytes.fromhex('feedfeed00000002'))}"], "is damaged")
    refused(pki, "JCEKS", [f"{store}{written(pki, 'a.jceks', bytes.fromhex('cececece00000002'))}"], "keytool -importkeystore")
    refused(pki, "a wrong PKCS12 password", [f"{store}{pki.folder}/server.p12", "ssl.keystore.password=x"], "password")
    refused(pki, "no password for an encrypted key", [f"{store}{pki.folder}/8.pem"], "ssl.key.password")
    refused(
        pki,
        "the key of another certificate",
        [f"ssl.key.location={pki.ca.key}", f"ssl.certificate.location={pki.server.certificate}"],
        "mismatch",
    )
    refused(
        pki,
        "client certificates but no trust store",
        [f"{store}{pki.server.keystore}", "ssl.client.auth=required"],
        "ssl.truststore",
    )


def test_client_certificates(pki):
    ann, bob = pki.ca.issue("ann", "/O=shop/OU=apps/CN=Ann"), pki.ca.issue("bob")
    odd = pki.ca.issue("odd", "/DC=org/O=Müller, Inc./CN=a=b/emailAddress=a@b")
    as_java_writes_it = r"1.2.840.113549.1.9.1=#1603614062,CN=a\=b,O=Müller\, Inc.,DC=org"
    settings = [
        *pki.ca.settings(pki.server),
        "ssl.client.auth=required",
        "authorizer.class.name=standard",
        f"super.users=User:ann;User:{as_java_writes_it}",
    ]
    with Listeners(
        pki,
        "clients",
        settings,
        strict=[],
        optional=["ssl.client.auth=requested"],
        mapped=["ssl.principal.mapping.rules=RULE:^CN=([^,]*),OU=apps,O=shop$/$1/L"],
    ).start() as broker:

        def create(listener, identity):
            with broker.at(listener, pki.ca.client(identity)) as c:
                return c.create_topic(secrets.token_hex(4))

        assert create("strict", odd) == 0, "the principal is the subject as Java writes it"
        assert create("mapped", ann) == 0, "a rule maps the subject"
        assert_becomes(lambda: '"event":"login","principal":"User:ann"' in broker.log(), True, "the login is audited")
        assert create("strict", ann) == TOPIC_AUTHORIZATION_FAILED, "only on its listener"
        assert broker.seen("mapped", pki.ca.client(bob)) is None, "a subject that no rule matches is refused"
        assert [create("optional", odd), create("optional", None)] == [0, TOPIC_AUTHORIZATION_FAILED], (
            "requested: with and without a certificate"
        )
        for what, identity, name in (
            ("valid", bob, "server"),
            ("missing", None, None),
            ("foreign", pki.stranger, None),
            ("expired", pki.expired, None),
        ):
            assert [broker.seen("strict", tls) for tls in (pki.ca.client(identity), only_1_2(pki, identity))] == [name] * 2, (
                f"required: a {what} certificate"
            )
        assert broker.seen("optional", pki.ca.client(pki.stranger)) is None, "requested: a foreign certificate"


def test_reloading(pki):
    live, second = written(pki, "live.pem", pki.server.keystore.read_text()), pki.ca.issue("second", days=3)
    trusted = written(pki, "trusted.pem", pki.ca.certificate.read_text())
    broker = Listeners(
        pki, "reloading", a=[f"ssl.keystore.location={live}", f"ssl.truststore.location={trusted}", "ssl.client.auth=requested"]
    )
    with broker.start(arguments=broker.as_file()), broker.at("a") as old:
        live.write_text(pki.expired.keystore.read_text())
        assert_becomes(
            lambda: "new certificate has expired" in broker.get("/health")[1], True, "/health reports an unusable new file"
        )
        assert broker.seen("a") == "server", "and the previous certificate stays"
        live.write_text(second.keystore.read_text())
        trusted.write_text(pki.foreign.certificate.read_text())
        assert_becomes(lambda: broker.seen("a", pki.ca.client(pki.stranger)), "second", "changed files are loaded")
        assert broker.seen("a", pki.ca.client(pki.server)) is None, "a removed authority is not trusted"
        assert_becomes(
            lambda: json.loads(broker.get("/health")[1]).get("warnings"),
            ["the certificate of listener A expires within 14 days"],
            "/health warns before the expiry",
        )
        key = "listener.name.a.ssl.keystore.location"
        arguments = broker.as_file(f"{key}={pki.server.pkcs12('new')}", "ssl.keystore.password=new")
        broker.process.send_signal(signal.SIGHUP)
        assert_becomes(lambda: broker.seen("a"), "server", "SIGHUP takes a new path and password")
        assert broker.alter(key, str(second.keystore)) == 0, "AlterConfigs names another file"
        assert_becomes(lambda: broker.seen("a"), "second", "which is loaded")
        assert broker.alter("listener.name.a.ssl.client.auth", "none") == INVALID_REQUEST, "AlterConfigs cannot weaken a listener"
        assert old.request(API_VERSIONS, 0).i16() == 0, "an open connection outlasts all this"
        broker.stop()
        assert broker.start(arguments=arguments).seen("a") == "second", "the altered path holds after a restart"


def test_cluster(pki):
    settings = [
        *pki.ca.settings(pki.server),
        "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL",
        "listener.name.controller.ssl.client.auth=required",
    ]
    three = cluster_under_test.Cluster(pki.folder, cluster_under_test.Loopback(), settings=settings)
    nodes = three.nodes
    misnamed = pki.ca.issue("misnamed", hosts=["DNS:elsewhere.example"])
    nodes[3].own = [f"listener.name.controller.ssl.keystore.location={misnamed.keystore}"]
    for node in nodes.values():
        node.tls = pki.ca.client()
        node.spawn()
    assert_becomes(lambda: "IP address mismatch" in nodes[1].log() + nodes[2].log(), True, "nodes check each other's host name")
    misnamed.keystore.write_text(pki.server.keystore.read_text())
    assert_becomes(lambda: all(n.healthy() for n in nodes.values()), True, "a corrected certificate needs no restart")
    eventually(lambda: nodes[1].create("t", 1) == 0, 30)
    values = [os.urandom(300_000)]

    def at_leader(action):
        leader = nodes.get(three.placed("t").get(0, [-1])[0])

        def attempt():
            with leader.connect(30) as c:
                return action(c)

        return leader and leader.tries(attempt)

    assert_becomes(lambda: at_leader(lambda c: c.produce("t", batch(values))[0]), 0, "acks=all over mutual TLS")
    nodes[three.placed("t")[0][0]].kill()
    assert_becomes(lambda: at_leader(lambda c: values[0] in c.fetch("t", 0)["records"]), True, "the next leader has the record")


def test_an_open_listener_is_refused(pki):
    refused(
        pki,
        "an open listener",
        [],
        "allow.unauthenticated.listeners=PLAINTEXT",
        ["--set", "listeners=PLAINTEXT://192.0.2.1:9092"],
    )


def test_an_open_listener_can_be_allowed(pki, own_network):
    for what, variables in (
        ("the setting", {"MILLRACE_LISTENERS": "{}", "MILLRACE_ALLOW_UNAUTHENTICATED_LISTENERS": "PLAINTEXT"}),
        ("KAFKA_LISTENERS", {"KAFKA_LISTENERS": "{}"}),
    ):
        with Broker(pki.folder, "open" + str(len(variables))) as broker:
            del broker.settings[0]
            broker.start(environment={k: v.format(f"PLAINTEXT://:{broker.port}") for k, v in variables.items()})
            assert_becomes(lambda: broker.get("/health")[0], 200, f"{what} opens it")
            body = broker.get("/health")[1]
            assert (
                poll_until(lambda: json.loads(body)["warnings"][0] in broker.log())
                and "millrace_unauthenticated_listeners 1" in broker.get("/metrics")[1]
            ), f"with warnings: {body}"


def test_planted_secrets(pki):
    secret, key_line = secrets.token_hex(20), pki.server.key.read_text().splitlines()[2]
    file = written(pki, "word", secret + "\n")
    p12 = f"ssl.keystore.location={pki.server.pkcs12(secret)}"
    broker = Listeners(
        pki,
        "planted",
        [
            "log.level=debug",
            f"delegation.token.secret.key={secret}",
            f"ssl.truststore.password={secret}",
            f"bootstrap.users.file={written(pki, 'users', f'ann={secret}')}",
            f"confluent.license={secret}",
        ],
        a=[p12, "ssl.keystore.password=${credential:word}"],
        b=[p12, f'plain.sasl.jaas.config=PlainLoginModule required username="a" password="{secret}";'],
        c=[f"ssl.keystore.key={one_line(pki.server.key)}", f"ssl.certificate.location={pki.server.certificate}"],
    )
    with (
        broker.start(
            arguments=[*broker.as_file(), "--set", f"listener.name.b.ssl.keystore.password=${{file:{file}}}"],
            environment={"CREDENTIALS_DIRECTORY": str(pki.folder)},
        ),
        broker.connect() as c,
    ):
        assert [broker.seen(n) for n in "abc"] == ["server"] * 3, "secrets from a credential, a file and the configuration"
        for key in ("ssl.key.password", "listener.name.a.ssl.keystore.password", "listener.name.a.plain.sasl.jaas.config"):
            assert broker.alter(key, secret) == INVALID_REQUEST, f"AlterConfigs refuses {key}"
        described = str(
            ask(
                c,
                "DescribeConfigs",
                4,
                IncludeSynonyms=True,
                Resources=[{"ResourceType": BROKER_RESOURCE, "ResourceName": "1", "ConfigurationKeys": None}],
            )
        )
        assert "listener.name.a.ssl.keystore.password" in described and "server.p12" in described, "DescribeConfigs has the keys"
        bundle = pki.folder / "bundle.tar.gz"
        subprocess.run(
            [BINARY, "debug-bundle", bundle, "-b", f"127.0.0.1:{broker.port}"],
            check=True,
            capture_output=True,
            env=OWN_ENVIRONMENT,
        )
        process = pathlib.Path(f"/proc/{broker.process.pid}")
        places = {
            "DescribeConfigs": described,
            "HTTP": broker.get("/metrics")[1] + broker.get("/health")[1],
            "the debug bundle": subprocess.check_output(["tar", "-xOf", bundle], text=True),
            "the process list": (process / "cmdline").read_text() + (process / "environ").read_text(),
        }
        broker.stop()
    places["the log"] = broker.log()
    places["the data directory"] = "".join(f.read_text("latin-1") for f in broker.directory.rglob("*") if f.is_file())
    with tempfile.NamedTemporaryFile(dir="/tmp") as public:
        os.chmod(public.name, 0o644)
        places["refusals"] = (
            refused(pki, "a secret on the command line", [p12], "process list", ["--set", f"ssl.keystore.password={secret}"])
            + refused(pki, "a wrong password", [p12, f"ssl.keystore.password={secret}x"], "password")
            + refused(pki, "a misspelled key", [p12, f"ssl.keystore.pasword={secret}"], "did you mean")
            + refused(pki, "a key pasted with line ends", [f"ssl.keystore.key={pki.server.key.read_text()}"], "previous line")
            + refused(pki, "a password that all can read", [p12, f"ssl.keystore.password=${{file:{public.name}}}"], "chmod")
            + refused(pki, "a key that all can read", [f"ssl.keystore.location={public.name}"], "chmod")
        )
    for place, content in places.items():
        assert content and secret not in content and key_line not in content, f"no secret in {place}"


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
def test_stores_of_keytool(pki):
    def keytool(*arguments):
        subprocess.run(["keytool", *arguments, "-storepass", "secret", "-noprompt"], check=True, capture_output=True)

    keys, trust = pki.folder / "java.p12", pki.folder / "trust.p12"
    keytool(
        "-importkeystore",
        "-srckeystore",
        pki.ca.issue("java", rsa=True).pkcs12("secret"),
        "-srcstorepass",
        "secret",
        "-destkeystore",
        keys,
    )
    keytool("-importcert", "-file", pki.ca.certificate, "-keystore", trust)
    settings = [
        f"ssl.keystore.location={keys}",
        "ssl.keystore.password=secret",
        f"ssl.truststore.location={trust}",
        "ssl.truststore.password=secret",
    ]
    with Listeners(pki, "java", settings, a=["ssl.client.auth=required"]).start() as broker:
        assert broker.seen("a", pki.ca.client(pki.server)) == "java", "stores made by keytool"
        subprocess.run(
            [
                "java",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                f"{ROOT}/build/zoo/java/tools/*",
                "org.apache.kafka.tools.ConfigCommand",
                "--bootstrap-server",
                f"localhost:{broker.ports['a']}",
                "--alter",
                "--broker",
                "1",
                "--command-config",
                written(pki, "client.properties", "\n".join(["security.protocol=SSL", *settings])),
                "--add-config",
                f"listener.name.a.ssl.keystore.location={pki.server.keystore}",
            ],
            check=True,
        )
        assert_becomes(lambda: broker.seen("a", pki.ca.client(pki.server)), "server", "kafka-configs changes the key store")


@pytest.mark.long_broker
@pytest.mark.packages("long")
@pytest.mark.timeout(1200)
def test_scan(pki):
    """With a certificate from `millrace secure-init`."""
    made, report = pki.folder / "secure", pki.folder / "testssl.json"
    subprocess.run([BINARY, "secure-init", made, "--node", "localhost"], check=True, capture_output=True)
    with Listeners(pki, "scan", a=[f"ssl.keystore.location={made}/node-1/node.pem"]).start() as broker:
        subprocess.run(
            [
                "testssl",
                "--quiet",
                "--warnings",
                "off",
                "--nodns",
                "none",
                "--ip",
                "127.0.0.1",
                "--add-ca",
                made / "ca/ca.pem",
                "--jsonfile",
                report,
                f"localhost:{broker.ports['a']}",
            ],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
        )
        findings = json.loads(report.read_text())
        for f in findings:
            if f["severity"] not in ("OK", "INFO"):
                print(f"# {f['severity']} {f['id']}: {f['finding']}")
        assert {"TLS1_3", "RC4", "cert_chain_of_trust"} <= {f["id"] for f in findings}, (
            f"testssl ran to its end ({len(findings)} results)"
        )
        assert [f["id"] for f in findings if f["severity"] in ("MEDIUM", "HIGH", "CRITICAL", "FATAL")] == ["cert_revocation"], (
            "nothing above low but the missing revocation list"
        )
        assert broker.answers() is True, "the broker still answers"
