"""TLS, HTTP/2 and logins on the HTTP listeners of real processes: the admin listener, a registry beside a broker, and one alone.
Slow and endless bodies."""

import contextlib
import json
import socket
import subprocess

from lib.certificates import Authority
from lib.harness import BINARY, Broker, assert_becomes, free_ports, passed_on
from lib.protocol.logins import Issuer
from lib.services import Service


def curl(url, *options):
    """(status, HTTP version, body); the status is 0 without a response."""
    said = subprocess.run(
        ["curl", "-s", "--noproxy", "*", "-m", "60", "-w", " %{http_code} %{http_version}", *options, url],
        stdout=subprocess.PIPE,
        text=True,
    ).stdout
    body, status, version = said.rsplit(" ", 2)
    return int(status), version, body


def check_logins(what, url, ca, issuer, carol, stranger):
    def ask(*options):
        return curl(url, "--cacert", ca.certificate, *options)[:2]

    assert_becomes(lambda: ask("-u", "ann:a:secret"), (200, "2"), f"{what}: a SCRAM user, by HTTP/2")
    assert ask("--http1.1", "-u", "pat:plain-secret") == (200, "1.1"), f"{what}: a PLAIN user, by HTTP/1.1"
    for case, status, *options in (
        ("no login", 401),
        ("a wrong password", 401, "-u", "ann:plain-secret"),
        ("a token", 200, "--oauth2-bearer", issuer.token("olga")),
        ("an expired token", 401, "--oauth2-bearer", issuer.token("olga", -3600)),
        ("a certificate", 200, "-E", carol.keystore),
        ("a certificate of another CA", 0, "-E", stranger.keystore),
    ):
        assert ask(*options)[0] == status, f"{what}: {case}"


def check_bodies(service):
    head = b"POST /subjects/a/versions HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
    with socket.create_connection(("127.0.0.1", service.port), 60) as slow:
        slow.sendall(head + b"1\r\n{\r\n")
        before, sent_mib = service.memory_mb("VmHWM"), 0
        with socket.create_connection(("127.0.0.1", service.port), 60) as endless, contextlib.suppress(ConnectionError):
            endless.sendall(head)
            for sent_mib in range(500):
                endless.sendall(b"100000\r\n" + b" " * (1 << 20) + b"\r\n")
        assert sent_mib < 200, "an endless body is cut off"
        assert service.memory_mb("VmHWM") - before < 30, "it is not kept"
        assert slow.recv(12) == b"HTTP/1.1 408", "a slow body is refused"


def test_logins_over_tls_and_large_bodies(folder):
    ca, other, issuer = Authority(folder), Authority(folder, "other"), Issuer(folder, algorithm="ES256")
    own = ca.issue("node")
    users = folder / "users"
    users.touch(0o600)
    users.write_text("ann=a:secret\n")
    sasl, beside, alone = (f"127.0.0.1:{port}" for port in free_ports(3))
    secured = [*ca.settings(own), "ssl.client.auth=requested", "authentication.method=BASIC,BEARER", "http.access.log=true"]
    node = Broker(folder)
    plain = f"127.0.0.1:{node.port}"
    node.settings += [
        f"listeners=PLAINTEXT://{plain},SASL_SSL://{sasl}",
        *ca.settings(own),
        *issuer.settings(),
        f"bootstrap.users.file={users}",
        "sasl.enabled.mechanisms=SCRAM-SHA-256,PLAIN,OAUTHBEARER",
        'listener.name.sasl_ssl.plain.sasl.jaas.config=PlainLoginModule required user_pat="plain-secret";',
        "admin.security.protocol=SASL_SSL",
        "listener.name.metrics.ssl.client.auth=requested",
        "process.roles=broker,controller,registry",
        f"registry.listeners=https://{beside}",
        *(f"registry.{s}" for s in secured),
    ]
    node.start()
    login = ["security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=ann", "sasl.password=a:secret"]
    lone = Service(folder, "registry", sasl, [*secured, *(f"kafkastore.{s}" for s in login + ca.settings())], "alone")
    lone.start(more=[f"listeners={lone.http.url},https://{alone}"])

    admin, trust = f"https://127.0.0.1:{node.admin_port}", ("--cacert", ca.certificate)
    callers = ca.issue("carol"), other.issue("stranger")
    for what, url in {
        "admin": f"{admin}/metrics",
        "beside": f"https://{beside}/subjects",
        "alone": f"https://{alone}/subjects",
    }.items():
        check_logins(what, url, ca, issuer, *callers)
    for what, process in {"beside": node, "alone": lone}.items():
        assert_becomes(
            lambda: [u for u in ("ann", "pat", "olga", "CN=carol") if f'"User:{u}" GET' not in process.log()],
            [],
            f"{what}: the log names the callers",
        )
        assert "a:secret" not in process.log() and "plain-secret" not in process.log(), f"{what}: and no password"
    assert curl(f"{admin}/health", *trust)[0] == 200, "/health needs no login"
    options, variables = passed_on(node.settings)
    assert subprocess.run([BINARY, "health", *options], env=variables).returncode == 0, "millrace health speaks TLS"
    assert 'route="/subjects",status="401"' in curl(f"{admin}/metrics", *trust, "-u", "ann:a:secret")[2], (
        "the node's metrics include its services"
    )
    scrapes = curl(f"{admin}/health?[1-70]", *trust)[2]
    assert scrapes.count('"status":"ok"') == 70, "one connection serves many probes"
    other.issue("renewed").keystore.replace(own.keystore)

    with Service(folder, "registry", plain, ["authentication.method=BASIC"], "unchecked").start() as service:
        assert curl(service.http.url, "-u", "ann:any")[0] in {401, 503}, "a broker without SASL vouches for nobody"
    with Service(folder, "registry", plain, ["http.request.timeout.ms=2000", "http.body.max.bytes=1000000"]).start() as service:
        _, version, page = curl(service.http.url + "/openapi.json", "--http2-prior-knowledge", "--compressed")
        assert version == "2" and "get" in json.loads(page)["paths"]["/subjects"], "OpenAPI, by HTTP/2 without TLS"
        assert curl(service.http.url + "/subjects", "--http2")[:2] == (200, "1.1"), "an offer to upgrade is ignored"
        check_bodies(service)

    assert_becomes(lambda: curl(f"{admin}/health", "--cacert", other.certificate)[0], 200, "a renewed certificate is used")
    assert node.stop() == 0, "the node stops"
    assert curl(lone.http.url, "-u", "new:user")[0] == 503, "without brokers a login is undecided"
    assert lone.stop() == 0, "the service stops"
