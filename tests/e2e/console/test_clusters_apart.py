"""One console with several clusters that have logins: nothing of one cluster reaches or disturbs another."""

import concurrent.futures
import contextlib
import http.server
import socket
import threading
import types

import pytest

from lib.harness import Broker, eventually, free_ports
from lib.platform.console import CHANGE, Console
from lib.services import Service, millrace

LOGIN = ("ann", "a-password-of-ann")


class Recorder(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.forwarded = self.headers["x-millrace-forwarded-for"]
        self.send_response(200)
        self.send_header("content-length", "2")
        self.end_headers()
        self.wfile.write(b"[]")


@pytest.fixture
def site(folder):
    """The clusters are one broker under two names, and a port that never answers."""
    broker, (login_port,) = Broker(folder), free_ports(1)
    servers = f"127.0.0.1:{login_port}"
    listeners = f"PLAINTEXT://127.0.0.1:{broker.port},SASL_PLAINTEXT://{servers}"
    broker.settings += [f"listeners={listeners}", f"advertised.listeners={listeners}", "sasl.enabled.mechanisms=SCRAM-SHA-512"]
    with contextlib.ExitStack() as stack:
        silent = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        registry = stack.enter_context(http.server.HTTPServer(("127.0.0.1", 0), Recorder))
        threading.Thread(target=registry.serve_forever).start()
        stack.callback(registry.shutdown)
        settings = ["authentication.method=BASIC", "forwarded.address.secret=of-the-first-cluster"]
        for prefix in ("", "clusters.second.", "clusters.silent."):
            settings += [f"{prefix}client.security.protocol=SASL_PLAINTEXT"]
            settings += [f"{prefix}schema.registry.url=http://127.0.0.1:{registry.server_port}"]
        settings += [f"clusters.second.bootstrap.servers={servers}"]
        settings += [f"clusters.silent.bootstrap.servers=127.0.0.1:{silent.getsockname()[1]}"]
        stack.enter_context(broker.start())
        assert millrace(broker, "user", "create", LOGIN[0], "--password-file", "-", given=LOGIN[1])[0] == 0
        url = stack.enter_context(Service(folder, "console", servers, settings).start()).http.url
        ann = Console(url, LOGIN)
        assert eventually(lambda: ann.get("/api/session")[0] == 200, 30)
        yield types.SimpleNamespace(ann=ann, nobody=Console(url), broker=broker, registry=registry, silent=silent)


def log_in(user, cluster=""):
    with user.open("POST", cluster + "/api/session", headers=CHANGE) as response:
        return {"cookie": response.headers["set-cookie"].split(";")[0], **CHANGE}


def test_proofs_of_addresses_and_sessions_belong_to_one_cluster(site):
    assert site.ann.get("/api/subjects")[0] == 200 and site.registry.forwarded.startswith("127.0.0.1/")
    assert site.ann.get("/clusters/second/api/subjects")[0] == 200 and site.registry.forwarded == "127.0.0.1"
    first = log_in(site.ann)
    for _ in range(101):
        log_in(site.ann, "/clusters/second")
    assert site.nobody.get("/api/session", headers=first)[0] == 200


def test_logins_that_hang_at_one_cluster_delay_no_other(site):
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        hanging = [pool.submit(Console(site.ann.url, (user, "x")).get, "/clusters/silent/api/session") for user in "ab"]
        with site.silent.accept()[0], site.silent.accept()[0]:
            assert site.ann.get("/clusters/second/api/session")[0] == 200
            assert not any(call.done() for call in hanging)
        site.silent.close()


def test_a_logout_needs_no_broker(site):
    browser = log_in(site.ann)
    site.broker.stop()
    assert eventually(lambda: site.nobody.get("/api/session", headers=browser)[0] == 503, 60)
    assert site.nobody.delete("/api/session", headers=browser)[0] == 200
    assert site.nobody.get("/api/session", headers=browser)[0] == 401
