"""An imitation of Amazon MSK's listener for IAM, on loopback, in front of a broker without logins.

It checks tokens as "Signature Version 4" in AWS's reference describes them, and shares no code with Millrace's signer."""

import base64
import contextlib
import hashlib
import hmac
import socket
import socketserver
import ssl
import threading
import urllib.parse

from lib.harness import Connection, Reader, array, blob, i16, i32, i64, text

FETCH, SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE, SASL_AUTHENTICATION_FAILED = 1, 17, 18, 36, 58
REGION = "eu-west-1"


def key_id_in(token, secrets):
    """The id of the access key that has signed the token, or None."""
    url = urllib.parse.urlsplit(base64.urlsafe_b64decode(token + "==").decode())
    query = dict(urllib.parse.parse_qsl(url.query))
    signature, _ = query.pop("X-Amz-Signature"), query.pop("User-Agent")
    key_id, scope = query["X-Amz-Credential"].split("/", 1)
    expected = (
        f"kafka.{REGION}.amazonaws.com",
        "kafka-cluster:Connect",
        f"{query['X-Amz-Date'][:8]}/{REGION}/kafka-cluster/aws4_request",
    )
    secret, session_token = secrets.get(key_id, ("", ""))
    if (url.netloc, query["Action"], scope) != expected or query.get("X-Amz-Security-Token") != session_token:
        return None
    encoded = urllib.parse.urlencode(sorted(query.items()), quote_via=urllib.parse.quote)
    request = "\n".join(["GET", "/", encoded, f"host:{url.netloc}", "", "host", hashlib.sha256().hexdigest()])
    signed = "\n".join(["AWS4-HMAC-SHA256", query["X-Amz-Date"], scope, hashlib.sha256(request.encode()).hexdigest()])
    key = b"AWS4" + secret.encode()
    for part in [*scope.split("/"), signed]:
        key = hmac.digest(key, part.encode(), "sha256")
    return key_id if key.hex() == signature else None


class Msk(socketserver.ThreadingTCPServer):
    """`secrets` has the secret and the session token (or None) of each key id. The broker must advertise `port`."""

    daemon_threads = allow_reuse_address = True

    def __init__(self, port, broker_port, identity, secrets):
        super().__init__(("127.0.0.1", port), None)
        self.broker_port, self.secrets, self.logins = broker_port, secrets, set()
        self.fetch_version_max = 99
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(identity.keystore)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def finish_request(self, plain, _):
        with contextlib.suppress(OSError, EOFError), self.tls.wrap_socket(plain, server_side=True) as client:
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with client.makefile("rb") as requests, Connection(self.broker_port, 60) as broker:
                self.serve(client, requests, broker)

    def serve(self, client, requests, broker):
        user = None
        while len(size := requests.read(4)) == 4:
            frame = requests.read(int.from_bytes(size))
            r = Reader(frame)
            api, _, correlation, _ = r.i16(), r.i16(), r.i32(), r.text()
            if api == SASL_HANDSHAKE:
                assert r.text() == "OAUTHBEARER"
                answer = i32(correlation) + i16(0) + array([text("OAUTHBEARER")])
            elif api == SASL_AUTHENTICATE:
                user = key_id_in(r.blob().decode().split("auth=Bearer ")[1].split("\1")[0], self.secrets)
                self.logins.add(user)
                outcome = i16(0) + text(None) if user else i16(SASL_AUTHENTICATION_FAILED) + text("Access denied")
                answer = i32(correlation) + outcome + blob(b"") + i64(0)
            elif user or api == API_VERSIONS:
                broker.socket.sendall(blob(frame))
                answer = broker.exactly(int.from_bytes(broker.exactly(4)))
            else:
                return
            client.sendall(blob(self.with_own_versions(answer) if api == API_VERSIONS else answer))

    def with_own_versions(self, answer):
        """In the flexible versions, each API has seven bytes. SaslAuthenticate 1 is the last one that is not flexible."""
        edited = bytearray(answer)
        for at in range(7, 7 * answer[6], 7):
            highest = {SASL_AUTHENTICATE: 1, FETCH: self.fetch_version_max}.get(int.from_bytes(answer[at : at + 2]), 99)
            edited[at + 5] = min(edited[at + 5], highest)
        return bytes(edited)
