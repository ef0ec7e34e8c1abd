"""An HTTP server whose answers a test writes: for services that cannot be installed, and for failures on demand."""

import base64
import contextlib
import dataclasses
import http.server
import json
import select
import socket
import threading
import urllib.parse

from lib.certificates import openssl


@dataclasses.dataclass
class Request:
    method: str
    target: str
    headers: object
    body: str

    def __post_init__(self):
        self.path, _, query = self.target.partition("?")
        self.query, self.form = (dict(urllib.parse.parse_qsl(text, keep_blank_values=True)) for text in (query, self.body))

    def json(self):
        return json.loads(self.body)


class Scripted(http.server.ThreadingHTTPServer):
    """`answer(request)` returns (status, body) or (status, body, headers). A body other than bytes is sent as JSON.

    A path that ends with /token is a token endpoint: `grants` has its requests, and `requests` the others but OPTIONS.
    After the first grant, a request gets 401 unless it has one of `tokens`.
    """

    def __init__(self, answer=lambda _: (200, {}), tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.answer, self.requests, self.grants, self.tokens = answer, [], [], set()
        self.granted = {"instance_url": self.url}

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def route(self, request):
        if request.path.endswith("/token"):
            self.grants.append(request)
            self.tokens.add(token := f"token{len(self.grants)}")
            return (400, self.granted) if "error" in self.granted else (200, {"access_token": token, **self.granted})
        if self.grants and request.headers.get("Authorization", "").removeprefix("Bearer ") not in self.tokens:
            return 401, {}
        self.requests.append(request)
        return self.answer(request)


class Handler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        status, body, *headers = self.server.route(Request(self.command, self.path, self.headers, sent))
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
        with contextlib.suppress(OSError):  # the worker was killed
            self.send_response(status)
            for name, value in {"Content-Length": len(body), **dict(*headers)}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = serve

    def log_message(self, *_):
        pass


class Proxy(Scripted):
    """An HTTP proxy for loopback. `targets` has the URL of each request, or HOST:PORT for a tunnel."""

    def __init__(self, login=None):
        super().__init__()
        self.RequestHandlerClass, self.targets = ProxyHandler, []
        self.login = login and "Basic " + base64.b64encode(login.encode()).decode()


class ProxyHandler(Handler):
    rbufsize = 0  # the body stays in the socket

    def serve(self):
        if self.headers.get("Proxy-Authorization") != self.server.login:
            return self.send_error(407)
        self.server.targets.append(self.path)
        target = urllib.parse.urlsplit("//" + self.path.removeprefix("http://"))
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", target.port)) as server:
            if self.command == "CONNECT":
                self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            else:
                headers = "".join(f"{name}: {value}\r\n" for name, value in self.headers.items() if not name.startswith("Proxy-"))
                path = target.path + ("?" + target.query if target.query else "")
                server.sendall(f"{self.command} {path} HTTP/1.1\r\n{headers}Connection: close\r\n\r\n".encode())
            other = {server: self.connection, self.connection: server}
            while data := (ready := select.select(other, [], [])[0][0]).recv(1 << 16):
                other[ready].sendall(data)

    do_GET = do_POST = do_PUT = do_DELETE = do_HEAD = do_OPTIONS = do_CONNECT = serve


def verified_claims(grant, key):
    """The claims of a request for a token by RFC 7523. OpenSSL checks their signature with the key's file."""
    assert grant.form["grant_type"] == "urn:ietf:params:oauth:grant-type:jwt-bearer"
    header, claims, signature = (base64.urlsafe_b64decode(part + "==") for part in grant.form["assertion"].split("."))
    (file := key.with_suffix(".signature")).write_bytes(signature)
    openssl("dgst", "-sha256", "-prverify", key, "-signature", file, given=grant.form["assertion"].rpartition(".")[0].encode())
    assert json.loads(header)["alg"] == "RS256"
    return json.loads(claims)
