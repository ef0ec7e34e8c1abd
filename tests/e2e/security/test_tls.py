#!/usr/bin/env python3
"""TLS on real brokers: key stores, client certificates, reloading, a cluster, open listeners, planted secrets.

usage: tls.py [PART ...] [--long]     --long adds the parts `java` (keytool, kafka-configs) and `scan` (testssl)
"""

import json
import os
import pathlib
import secrets
import signal
import ssl
import subprocess
import sys
import tempfile

import cluster_under_test
from certificates import Authority, openssl
from harness import API_VERSIONS, BINARY, OWN_ENVIRONMENT, ROOT, Broker, Checks, Connection, batch, eventually, free_ports
from messages import ask

BROKER_RESOURCE, TOPIC_AUTHORIZATION_FAILED, INVALID_REQUEST = 4, 29, 42
checks = Checks()


class Listeners(Broker):
    """A broker with a PLAINTEXT listener and a TLS listener for each keyword, whose value lists that listener's settings."""

    def __init__(self, name, settings=(), **listeners):
        super().__init__(folder, name)
        self.ports = dict(zip(listeners, free_ports(len(listeners))))
        self.settings[0] += "".join(f",{n}://127.0.0.1:{port}" for n, port in self.ports.items())
        self.settings += ["listener.security.protocol.map=PLAINTEXT:PLAINTEXT" + "".join(f",{n}:SSL" for n in listeners), *settings,
                          *(f"listener.name.{n}.{setting}" for n, own in listeners.items() for setting in own)]

    def at(self, listener, tls=None):
        return Connection(self.ports[listener], 30, tls=tls or ca.client())

    def seen(self, listener, tls=None, what=lambda s: s.getpeercert()["subject"][0][0][1]):
        """The name in the listener's certificate, or another fact; None if no request is answered."""
        try:
            with self.at(listener, tls) as c:
                c.request(API_VERSIONS, 0)
                return what(c.socket)
        except (OSError, EOFError):
            return None

    def as_file(self, *more):
        return ["--config", str(written(self.log_path.stem + ".properties", "\n".join([*self.settings, *more])))]

    def alter(self, key, value, operation=0):
        with self.connect() as c:
            return c.alter_config("1", {key: value}, operation, BROKER_RESOURCE)


def written(name, content):
    path = folder / name
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return path


def one_line(path):
    return path.read_text().replace("\n", " ")


def encrypted(password, *how):
    return openssl("pkey", "-in", server.key, "-aes128", *how, "-passout", "pass:" + password) + server.certificate.read_bytes()


def only_1_2(identity=None):
    context = ca.client(identity)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    return context


def refused(what, settings, words, arguments=()):
    broker = Listeners("refused", a=settings)
    code, said = broker.run_to_end(30, arguments=[*broker.as_file(), *arguments])
    checks.that(f"no start with {what}", isinstance(code, int) and code > 0 and words in said, (code, said))
    return said


def stores():
    store = "ssl.keystore.location="
    with Listeners("stores", pem=ca.settings(server),
                   two=[f"ssl.key.location={server.key}", f"ssl.certificate.location={server.certificate}"],
                   inline=[f"ssl.keystore.key={one_line(server.key)}", f"ssl.keystore.certificate.chain={one_line(server.certificate)}"],
                   pkcs8=[f"{store}{written('8.pem', encrypted('word'))}", "ssl.key.password=word"],
                   old=[f"{store}{written('1.pem', encrypted('word', '-traditional'))}", "ssl.key.password=word"],
                   p12=[f"{store}{server.pkcs12('word')}", "ssl.keystore.password=word"],
                   narrow=[*ca.settings(server), "ssl.cipher.suites=TLS_CHACHA20_POLY1305_SHA256"]).start() as broker:
        for listener in broker.ports:
            checks.equal(f"key store: {listener}", broker.seen(listener), "server")
        checks.equal("ssl.cipher.suites", broker.seen("narrow", what=lambda s: s.cipher()[0]), "TLS_CHACHA20_POLY1305_SHA256")
        checks.equal("a version without a listed suite is off", broker.seen("narrow", only_1_2()), None)
        values = [os.urandom(size) for size in (1, 20_000, 400_000)]
        for version, tls in (("TLSv1.3", ca.client()), ("TLSv1.2", only_1_2())):
            with broker.at("pem", tls) as c:
                c.create_topic(version)
                eventually(lambda: c.produce(version, batch(values))[0] == 0)
                checks.that(f"records over {version}", c.socket.version() == version and [v for _, v in c.read_values(version)] == values)
        with Connection(broker.ports["pem"]) as c:
            c.send(API_VERSIONS, 0)
            checks.that("a client without TLS is closed", c.end() is not None)
        checks.becomes("and the log says why", lambda: "does not speak TLS" in broker.log(), True)
        checks.becomes("and it is counted", lambda: 'handshakes_total{listener="PEM",result="failed"} 1\n' in broker.get("/metrics")[1], True)
        with Connection(broker.ports["pem"]), broker.at("pem"):
            checks.equal("a clean stop with open connections", broker.stop(), 0)
    refused("no key", [], "ssl.keystore.location")
    refused("JKS", [f"{store}{written('a.jks', bytes.fromhex('feedfeed00000002'))}"], "keytool -importkeystore")
    refused("a wrong PKCS12 password", [f"{store}{folder}/server.p12", "ssl.keystore.password=x"], "password")
    refused("no password for an encrypted key", [f"{store}{folder}/8.pem"], "ssl.key.password")
    refused("the key of another certificate", [f"ssl.key.location={ca.key}", f"ssl.certificate.location={server.certificate}"], "mismatch")
    refused("client certificates but no trust store", [f"{store}{server.keystore}", "ssl.client.auth=required"], "ssl.truststore")


def clients():
    ann, bob = ca.issue("ann", "/O=shop/OU=apps/CN=Ann"), ca.issue("bob")
    odd = ca.issue("odd", "/DC=org/O=Müller, Inc./CN=a=b/emailAddress=a@b")
    as_java_writes_it = r"1.2.840.113549.1.9.1=#1603614062,CN=a\=b,O=Müller\, Inc.,DC=org"
    settings = [*ca.settings(server), "ssl.client.auth=required", "authorizer.class.name=standard",
                f"super.users=User:ann;User:{as_java_writes_it}"]
    with Listeners("clients", settings, strict=[], optional=["ssl.client.auth=requested"],
                   mapped=["ssl.principal.mapping.rules=RULE:^CN=([^,]*),OU=apps,O=shop$/$1/L"]).start() as broker:
        def create(listener, identity):
            with broker.at(listener, ca.client(identity)) as c:
                return c.create_topic(secrets.token_hex(4))
        checks.equal("the principal is the subject as Java writes it", create("strict", odd), 0)
        checks.equal("a rule maps the subject", create("mapped", ann), 0)
        checks.becomes("the login is audited", lambda: '"event":"login","principal":"User:ann"' in broker.log(), True)
        checks.equal("only on its listener", create("strict", ann), TOPIC_AUTHORIZATION_FAILED)
        checks.equal("a subject that no rule matches is refused", broker.seen("mapped", ca.client(bob)), None)
        checks.equal("requested: with and without a certificate", [create("optional", odd), create("optional", None)],
                     [0, TOPIC_AUTHORIZATION_FAILED])
        for what, identity, name in (("valid", bob, "server"), ("missing", None, None), ("foreign", stranger, None), ("expired", expired, None)):
            checks.equal(f"required: a {what} certificate", [broker.seen("strict", make(identity)) for make in (ca.client, only_1_2)], [name] * 2)
        checks.equal("requested: a foreign certificate", broker.seen("optional", ca.client(stranger)), None)


def reloading():
    live, second = written("live.pem", server.keystore.read_text()), ca.issue("second", days=3)
    trusted = written("trusted.pem", ca.certificate.read_text())
    broker = Listeners("reloading", a=[f"ssl.keystore.location={live}", f"ssl.truststore.location={trusted}", "ssl.client.auth=requested"])
    with broker.start(arguments=broker.as_file()), broker.at("a") as old:
        live.write_text(expired.keystore.read_text())
        checks.becomes("/health reports an unusable new file", lambda: "new certificate has expired" in broker.get("/health")[1], True)
        checks.equal("and the previous certificate stays", broker.seen("a"), "server")
        live.write_text(second.keystore.read_text())
        trusted.write_text(foreign.certificate.read_text())
        checks.becomes("changed files are loaded", lambda: broker.seen("a", ca.client(stranger)), "second")
        checks.equal("a removed authority is not trusted", broker.seen("a", ca.client(server)), None)
        checks.becomes("/health warns before the expiry", lambda: json.loads(broker.get("/health")[1]).get("warnings"),
                       ["the certificate of listener A expires within 14 days"])
        key = "listener.name.a.ssl.keystore.location"
        arguments = broker.as_file(f"{key}={server.pkcs12('new')}", "ssl.keystore.password=new")
        broker.process.send_signal(signal.SIGHUP)
        checks.becomes("SIGHUP takes a new path and password", lambda: broker.seen("a"), "server")
        checks.equal("AlterConfigs names another file", broker.alter(key, str(second.keystore)), 0)
        checks.becomes("which is loaded", lambda: broker.seen("a"), "second")
        checks.equal("AlterConfigs cannot weaken a listener", broker.alter("listener.name.a.ssl.client.auth", "none"), INVALID_REQUEST)
        checks.equal("an open connection outlasts all this", old.request(API_VERSIONS, 0).i16(), 0)
        broker.stop()
        checks.equal("the altered path holds after a restart", broker.start(arguments=arguments).seen("a"), "second")


def cluster():
    settings = [*ca.settings(server), "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL",
                "listener.name.controller.ssl.client.auth=required"]
    three = cluster_under_test.Cluster(folder, cluster_under_test.Loopback(), settings=settings)
    nodes = three.nodes
    misnamed = ca.issue("misnamed", hosts=["DNS:elsewhere.example"])
    nodes[3].own = [f"listener.name.controller.ssl.keystore.location={misnamed.keystore}"]
    try:
        for node in nodes.values():
            node.tls = ca.client()
            node.spawn()
        checks.becomes("nodes check each other's host name", lambda: "IP address mismatch" in nodes[1].log() + nodes[2].log(), True, 60)
        misnamed.keystore.write_text(server.keystore.read_text())
        checks.becomes("a corrected certificate needs no restart", lambda: all(n.healthy() for n in nodes.values()), True, 60)
        eventually(lambda: nodes[1].create("t", 1) == 0, 30)
        values = [os.urandom(300_000)]

        def at_leader(action):
            leader = nodes.get(three.placed("t").get(0, [-1])[0])

            def attempt():
                with leader.connect(30) as c:
                    return action(c)
            return leader and leader.tries(attempt)
        checks.becomes("acks=all over mutual TLS", lambda: at_leader(lambda c: c.produce("t", batch(values))[0]), 0, 60)
        nodes[three.placed("t")[0][0]].kill()
        checks.becomes("the next leader has the record", lambda: at_leader(lambda c: values[0] in c.fetch("t", 0)["records"]), True, 60)
    finally:
        for node in nodes.values():
            node.kill()


def exposure():
    refused("an open listener", [], "allow.unauthenticated.listeners=PLAINTEXT", ["--set", "listeners=PLAINTEXT://192.0.2.1:9092"])
    if not isolated:
        return print("# ################ not tested without a network namespace: listeners on all addresses ################")
    for what, variables in (("the setting", {"MILLRACE_LISTENERS": "{}", "MILLRACE_ALLOW_UNAUTHENTICATED_LISTENERS": "PLAINTEXT"}),
                            ("KAFKA_LISTENERS", {"KAFKA_LISTENERS": "{}"})):
        with Broker(folder, "open" + str(len(variables))) as broker:
            del broker.settings[0]
            broker.start(environment={k: v.format(f"PLAINTEXT://:{broker.port}") for k, v in variables.items()})
            checks.becomes(f"{what} opens it", lambda: broker.get("/health")[0], 200)
            body = broker.get("/health")[1]
            checks.that("with warnings", eventually(lambda: json.loads(body)["warnings"][0] in broker.log()) and
                        "millrace_unauthenticated_listeners 1" in broker.get("/metrics")[1], body)


def planted():
    secret, key_line = secrets.token_hex(20), server.key.read_text().splitlines()[2]
    file = written("word", secret + "\n")
    p12 = f"ssl.keystore.location={server.pkcs12(secret)}"
    broker = Listeners("planted", ["log.level=debug", f"delegation.token.secret.key={secret}", f"ssl.truststore.password={secret}",
                                   f"bootstrap.users.file={written('users', f'ann={secret}')}", f"confluent.license={secret}"],
                       a=[p12, "ssl.keystore.password=${credential:word}"],
                       b=[p12, f'plain.sasl.jaas.config=PlainLoginModule required username="a" password="{secret}";'],
                       c=[f"ssl.keystore.key={one_line(server.key)}", f"ssl.certificate.location={server.certificate}"])
    with broker.start(arguments=[*broker.as_file(), "--set", f"listener.name.b.ssl.keystore.password=${{file:{file}}}"],
                      environment={"CREDENTIALS_DIRECTORY": str(folder)}), broker.connect() as c:
        checks.equal("secrets from a credential, a file and the configuration", [broker.seen(n) for n in "abc"], ["server"] * 3)
        for key in ("ssl.key.password", "listener.name.a.ssl.keystore.password", "listener.name.a.plain.sasl.jaas.config"):
            checks.equal(f"AlterConfigs refuses {key}", broker.alter(key, secret), INVALID_REQUEST)
        described = str(ask(c, "DescribeConfigs", 4, IncludeSynonyms=True,
                            Resources=[{"ResourceType": BROKER_RESOURCE, "ResourceName": "1", "ConfigurationKeys": None}]))
        checks.that("DescribeConfigs has the keys", "listener.name.a.ssl.keystore.password" in described and "server.p12" in described)
        bundle = folder / "bundle.tar.gz"
        subprocess.run([BINARY, "debug-bundle", bundle, "-b", f"127.0.0.1:{broker.port}"], check=True, capture_output=True, env=OWN_ENVIRONMENT)
        process = pathlib.Path(f"/proc/{broker.process.pid}")
        places = {"DescribeConfigs": described, "HTTP": broker.get("/metrics")[1] + broker.get("/health")[1],
                  "the debug bundle": subprocess.check_output(["tar", "-xOf", bundle], text=True),
                  "the process list": (process / "cmdline").read_text() + (process / "environ").read_text()}
        broker.stop()
    places["the log"] = broker.log()
    places["the data directory"] = "".join(f.read_text("latin-1") for f in broker.directory.rglob("*") if f.is_file())
    with tempfile.NamedTemporaryFile(dir="/tmp") as public:
        os.chmod(public.name, 0o644)
        places["refusals"] = (refused("a secret on the command line", [p12], "process list", ["--set", f"ssl.keystore.password={secret}"]) +
                              refused("a wrong password", [p12, f"ssl.keystore.password={secret}x"], "password") +
                              refused("a misspelled key", [p12, f"ssl.keystore.pasword={secret}"], "did you mean") +
                              refused("a key pasted with line ends", [f"ssl.keystore.key={server.key.read_text()}"], "previous line") +
                              refused("a password that all can read", [p12, f"ssl.keystore.password=${{file:{public.name}}}"], "chmod") +
                              refused("a key that all can read", [f"ssl.keystore.location={public.name}"], "chmod"))
    for place, content in places.items():
        checks.that(f"no secret in {place}", content and secret not in content and key_line not in content)


def java():
    def keytool(*arguments):
        subprocess.run(["keytool", *arguments, "-storepass", "secret", "-noprompt"], check=True, capture_output=True)
    keys, trust = folder / "java.p12", folder / "trust.p12"
    keytool("-importkeystore", "-srckeystore", ca.issue("java", rsa=True).pkcs12("secret"), "-srcstorepass", "secret", "-destkeystore", keys)
    keytool("-importcert", "-file", ca.certificate, "-keystore", trust)
    settings = [f"ssl.keystore.location={keys}", "ssl.keystore.password=secret", f"ssl.truststore.location={trust}", "ssl.truststore.password=secret"]
    with Listeners("java", settings, a=["ssl.client.auth=required"]).start() as broker:
        checks.equal("stores made by keytool", broker.seen("a", ca.client(server)), "java")
        subprocess.run(["java", "-XX:TieredStopAtLevel=1", "-cp", f"{ROOT}/build/zoo/java/tools/*", "kafka.admin.ConfigCommand",
                        "--bootstrap-server", f"localhost:{broker.ports['a']}", "--alter", "--broker", "1",
                        "--command-config", written("client.properties", "\n".join(["security.protocol=SSL", *settings])),
                        "--add-config", f"listener.name.a.ssl.keystore.location={server.keystore}"], check=True)
        checks.becomes("kafka-configs changes the key store", lambda: broker.seen("a", ca.client(server)), "server")


def scan():
    """With a certificate from `millrace secure-init`."""
    made, report = folder / "secure", folder / "testssl.json"
    subprocess.run([BINARY, "secure-init", made, "--node", "localhost"], check=True, capture_output=True)
    with Listeners("scan", a=[f"ssl.keystore.location={made}/node-1/node.pem"]).start() as broker:
        subprocess.run(["testssl", "--quiet", "--warnings", "off", "--nodns", "none", "--ip", "127.0.0.1", "--add-ca", made / "ca/ca.pem",
                        "--jsonfile", report, f"localhost:{broker.ports['a']}"], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        findings = json.loads(report.read_text())
        for f in findings:
            if f["severity"] not in ("OK", "INFO"):
                print(f"# {f['severity']} {f['id']}: {f['finding']}")
        checks.that(f"testssl ran to its end ({len(findings)} results)", {"TLS1_3", "RC4", "cert_chain_of_trust"} <= {f["id"] for f in findings})
        checks.equal("nothing above low but the missing revocation list",
                     [f["id"] for f in findings if f["severity"] in ("MEDIUM", "HIGH", "CRITICAL", "FATAL")], ["cert_revocation"])
        checks.equal("the broker still answers", broker.answers(), True)


isolated = cluster_under_test.enter()
if isolated:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
with tempfile.TemporaryDirectory(prefix="millrace-tls-") as temporary:
    folder = pathlib.Path(temporary)
    ca, foreign = Authority(folder), Authority(folder, "foreign")
    server, expired, stranger = ca.issue("server"), ca.issue("expired", days=-1), foreign.issue("stranger")
    short, long = [stores, clients, reloading, cluster, exposure, planted], [java, scan]
    for part in [p for p in short + long if p.__name__ in sys.argv] or short + (long if "--long" in sys.argv else []):
        with checks.group(part.__name__):
            part()
checks.finish()
