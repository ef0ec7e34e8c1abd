#!/usr/bin/env python3
"""TLS, HTTP/2 and logins on the HTTP listeners of real processes: the admin listener, a registry beside a broker, and one alone.
Slow and endless bodies."""

import contextlib
import json
import pathlib
import socket
import subprocess
import tempfile

from certificates import Authority
from harness import BINARY, Broker, Checks, free_ports, passed_on
from logins import Issuer
from services import Service

checks = Checks()


def curl(url, *options):
    """(status, HTTP version, body); the status is 0 without a response."""
    said = subprocess.run(["curl", "-s", "--noproxy", "*", "-m", "60", "-w", " %{http_code} %{http_version}", *options, url],
                          stdout=subprocess.PIPE, text=True).stdout
    body, status, version = said.rsplit(" ", 2)
    return int(status), version, body


def check_logins(what, url, ca, issuer, carol, stranger):
    def ask(*options):
        return curl(url, "--cacert", ca.certificate, *options)[:2]

    checks.becomes(f"{what}: a SCRAM user, by HTTP/2", lambda: ask("-u", "ann:a:secret"), (200, "2"), 60)
    checks.equal(f"{what}: a PLAIN user, by HTTP/1.1", ask("--http1.1", "-u", "pat:plain-secret"), (200, "1.1"))
    for case, status, *options in (("no login", 401), ("a wrong password", 401, "-u", "ann:plain-secret"),
                                   ("a token", 200, "--oauth2-bearer", issuer.token("olga")),
                                   ("an expired token", 401, "--oauth2-bearer", issuer.token("olga", -3600)),
                                   ("a certificate", 200, "-E", carol.keystore),
                                   ("a certificate of another CA", 0, "-E", stranger.keystore)):
        checks.equal(f"{what}: {case}", ask(*options)[0], status)


def check_bodies(service):
    head = b"POST /subjects/a/versions HTTP/1.1\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
    with socket.create_connection(("127.0.0.1", service.port), 60) as slow:
        slow.sendall(head + b"1\r\n{\r\n")
        before, sent_mib = service.memory_mb("VmHWM"), 0
        with socket.create_connection(("127.0.0.1", service.port), 60) as endless, contextlib.suppress(ConnectionError):
            endless.sendall(head)
            for sent_mib in range(500):
                endless.sendall(b"100000\r\n" + b" " * (1 << 20) + b"\r\n")
        checks.that("an endless body is cut off", sent_mib < 200, sent_mib)
        checks.that("it is not kept", service.memory_mb("VmHWM") - before < 30)
        checks.equal("a slow body is refused", slow.recv(12), b"HTTP/1.1 408")


def main(folder):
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
        f"listeners=PLAINTEXT://{plain},SASL_SSL://{sasl}", *ca.settings(own), *issuer.settings(), f"bootstrap.users.file={users}",
        "sasl.enabled.mechanisms=SCRAM-SHA-256,PLAIN,OAUTHBEARER",
        'listener.name.sasl_ssl.plain.sasl.jaas.config=PlainLoginModule required user_pat="plain-secret";',
        "admin.security.protocol=SASL_SSL", "listener.name.metrics.ssl.client.auth=requested",
        "process.roles=broker,controller,registry", f"registry.listeners=https://{beside}", *(f"registry.{s}" for s in secured)]
    node.start()
    login = ["security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=ann", "sasl.password=a:secret"]
    lone = Service(folder, "registry", sasl, [*secured, *(f"kafkastore.{s}" for s in login + ca.settings())], "alone")
    lone.start(more=[f"listeners={lone.http.url},https://{alone}"])

    admin, trust = f"https://127.0.0.1:{node.admin_port}", ("--cacert", ca.certificate)
    callers = ca.issue("carol"), other.issue("stranger")
    for what, url in {"admin": f"{admin}/metrics", "beside": f"https://{beside}/subjects", "alone": f"https://{alone}/subjects"}.items():
        check_logins(what, url, ca, issuer, *callers)
    for what, process in {"beside": node, "alone": lone}.items():
        checks.becomes(f"{what}: the log names the callers",
                       lambda: [u for u in ("ann", "pat", "olga", "CN=carol") if f'"User:{u}" GET' not in process.log()], [])
        checks.that(f"{what}: and no password", "a:secret" not in process.log() and "plain-secret" not in process.log())
    checks.equal("/health needs no login", curl(f"{admin}/health", *trust)[0], 200)
    options, variables = passed_on(node.settings)
    checks.equal("millrace health speaks TLS", subprocess.run([BINARY, "health", *options], env=variables).returncode, 0)
    checks.that("the node's metrics include its services", 'route="/subjects",status="401"' in
                curl(f"{admin}/metrics", *trust, "-u", "ann:a:secret")[2])
    scrapes = curl(f"{admin}/health?[1-70]", *trust)[2]
    checks.equal("one connection serves many probes", scrapes.count('"status":"ok"'), 70)
    other.issue("renewed").keystore.replace(own.keystore)

    with Service(folder, "registry", plain, ["authentication.method=BASIC"], "unchecked").start() as service:
        checks.equal("a broker without SASL vouches for nobody", curl(service.http.url, "-u", "ann:any")[0], {401, 503})
    with Service(folder, "registry", plain, ["http.request.timeout.ms=2000", "http.body.max.bytes=1000000"]).start() as service:
        _, version, page = curl(service.http.url + "/openapi.json", "--http2-prior-knowledge", "--compressed")
        checks.that("OpenAPI, by HTTP/2 without TLS", version == "2" and "get" in json.loads(page)["paths"]["/subjects"])
        checks.equal("an offer to upgrade is ignored", curl(service.http.url + "/subjects", "--http2")[:2], (200, "1.1"))
        check_bodies(service)

    checks.becomes("a renewed certificate is used", lambda: curl(f"{admin}/health", "--cacert", other.certificate)[0], 200, 60)
    checks.equal("the node stops", node.stop(), 0)
    checks.equal("without brokers a login is undecided", curl(lone.http.url, "-u", "new:user")[0], 503)
    checks.equal("the service stops", lone.stop(), 0)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="millrace-http-") as name, checks.group("HTTP listeners"):
        main(pathlib.Path(name))
    checks.finish()
