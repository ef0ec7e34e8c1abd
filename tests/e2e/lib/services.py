"""Starts services such as the schema registry, as roles of a node or as processes of their own, and calls them by HTTP."""

import base64
import contextlib
import http.client
import json
import re
import subprocess
import urllib.parse

from lib.harness import BINARY, OWN_ENVIRONMENT, Broker, free_ports, poll_until

CLIENT_NAMES = {"connect": "worker"}  # Broker.connect() is a connection to the broker
READY_PATH = {"registry": "/subjects", "rest": "/topics", "connect": "/health", "sql": "/chc/ready", "console": "/openapi.json"}


class Http:
    """A client of one server. `login` is (user, password), `tls` an ssl.SSLContext, and `source` the address to call from."""

    def __init__(self, url, login=None, tls=None, source=None):
        self.url, self.login, self.tls, self.source = url, login, tls, source
        self.port = urllib.parse.urlsplit(url).port

    @contextlib.contextmanager
    def open(self, method, path, body=None, headers=None, timeout=60):
        """Gives the response as a stream. A body other than bytes is sent as JSON."""
        address = urllib.parse.urlsplit(self.url).netloc
        how = {"timeout": timeout, "source_address": self.source and (self.source, 0)}
        connection = (
            http.client.HTTPSConnection(address, context=self.tls, **how)
            if self.url.startswith("https")
            else http.client.HTTPConnection(address, **how)
        )
        usual = {} if body is None else {"Content-Type": "application/json"}
        if self.login:
            usual["Authorization"] = "Basic " + base64.b64encode(":".join(self.login).encode()).decode()
        try:
            connection.request(
                method, path, body if body is None or isinstance(body, bytes) else json.dumps(body), {**usual, **(headers or {})}
            )
            yield connection.getresponse()
        finally:
            connection.close()

    def call(self, *request, **how):
        """As open(), but returns (status, answer). An answer that is not JSON is returned as text."""
        with self.open(*request, **how) as response:
            text = response.read().decode(errors="replace")
        try:
            return response.status, json.loads(text)
        except ValueError:
            return response.status, text

    def get(self, path, **how):
        return self.call("GET", path, **how)

    def post(self, path, body=None, **how):
        return self.call("POST", path, body, **how)

    def put(self, path, body=None, **how):
        return self.call("PUT", path, body, **how)

    def delete(self, path, **how):
        return self.call("DELETE", path, **how)

    def serves(self, role):
        try:
            return self.get(READY_PATH[role], timeout=5)[0] in (200, 401)
        except OSError, http.client.HTTPException:
            return False


def with_services(node, roles=("registry", "rest")):
    """Adds roles to a Broker that has not started. `node.registry` and `node.rest` become their Http clients."""
    node.service_roles = roles
    node.settings.append("process.roles=" + ",".join(["broker", "controller", *roles]))
    for role, port in zip(roles, free_ports(len(roles))):
        setattr(node, CLIENT_NAMES.get(role, role), Http(f"http://127.0.0.1:{port}"))
        node.settings.append(f"{role}.listeners=http://127.0.0.1:{port}")
    return node


def await_services(node):
    for role in node.service_roles:
        client = getattr(node, CLIENT_NAMES.get(role, role))
        poll_until(lambda: node.process.poll() is not None or client.serves(role), 60)
        if not client.serves(role):
            raise RuntimeError(f"{role} does not answer:\n{node.log()[-2000:]}")
    return node


def start_platform(folder, roles=("registry", "rest"), settings=(), name="broker"):
    """One running node with services. Their keys in `settings` begin with the role: "registry.kafkastore.topic=x"."""
    node = with_services(
        Broker(folder, name, settings=["offsets.topic.num.partitions=4", "group.initial.rebalance.delay.ms=0"]), roles
    )
    node.settings += settings
    return await_services(node.start())


def command_environment(node):
    registry = {"MILLRACE_SCHEMA_REGISTRY": node.registry.url} if hasattr(node, "registry") else {}
    return {**OWN_ENVIRONMENT, "MILLRACE_BOOTSTRAP": f"127.0.0.1:{node.port}", **registry}


def millrace(node, *words, given=""):
    """Runs a command against a node: (exit code, both outputs)."""
    done = subprocess.run(
        [BINARY, *map(str, words)],
        input=given,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        timeout=120,
        env=command_environment(node),
    )
    # This note of `consume` depends on the moment, and callers take the other lines for records.
    return done.returncode, re.sub(r"(?m)^millrace: .* where an open transaction begins\n", "", done.stdout)


class Service(Broker):
    """A service as a process of its own. `http` is its client."""

    def __init__(self, folder, role, bootstrap, settings=(), name=None):
        super().__init__(folder, name or role)
        self.command = role
        self.http = Http(f"http://127.0.0.1:{self.port}")
        self.settings = [
            f"listeners={self.http.url}",
            f"bootstrap.servers={bootstrap}",
            *(s if s.startswith("log.level") else f"{role}.{s}" for s in settings),
        ]

    def answers(self):
        return self.http.serves(self.command)

    def metrics(self):
        return self.http.get("/metrics")[1]
