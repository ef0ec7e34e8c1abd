"""SASL for harness.Connection, written from the RFCs, and an identity provider that signs tokens with the openssl program."""

import base64
import functools
import hashlib
import hmac
import json
import pathlib
import secrets
import time

from lib.certificates import openssl
from lib.harness import Reader, blob, text

SASL_HANDSHAKE, SASL_AUTHENTICATE = 17, 36
salted_password = functools.cache(hashlib.pbkdf2_hmac)


class LoginFailed(Exception):
    def __init__(self, code, message):
        super().__init__(code, message)
        self.code, self.message = code, message


def scram(exchange, digest, user, password, extensions):
    name = user.replace("=", "=3D").replace(",", "=2C")
    first = f"n={name},r={secrets.token_hex(12)}{extensions}"
    challenge = exchange("n,," + first)
    fields = dict(field.split("=", 1) for field in challenge.split(","))
    salted = salted_password(digest, password.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
    client_key, server_key = (hmac.digest(salted, label, digest) for label in (b"Client Key", b"Server Key"))
    final = f"c=biws,r={fields['r']}"
    signed = f"{first},{challenge},{final}".encode()
    proof = bytes(a ^ b for a, b in zip(client_key, hmac.digest(hashlib.new(digest, client_key).digest(), signed, digest)))
    signature = exchange(f"{final},p={base64.b64encode(proof).decode()}")
    if signature != "v=" + base64.b64encode(hmac.digest(server_key, signed, digest)).decode():
        raise RuntimeError("the server's SCRAM signature is wrong")


def log_in(connection, mechanism, user, password, token=False, version=1):
    """Returns the session's lifetime in milliseconds, or raises LoginFailed (EOFError with a handshake of `version` 0).
    OAUTHBEARER: `password` is the JWT. `token`: `user` and `password` are a delegation token's id and its HMAC in base64."""
    lifetime = 0

    def exchange(message):
        nonlocal lifetime
        if version == 0:
            connection.socket.sendall(blob(message.encode()))
            return connection.exactly(Reader(connection.exactly(4)).i32()).decode()
        r = connection.request(SASL_AUTHENTICATE, 1, blob(message.encode()))
        error, reason, reply, lifetime = r.i16(), r.text(), r.blob(), r.i64()
        if error:
            raise LoginFailed(error, reason)
        return reply.decode()

    offer = connection.request(SASL_HANDSHAKE, version, text(mechanism))
    if code := offer.i16():
        raise LoginFailed(code, ",".join(offer.array(offer.text)))
    if mechanism == "PLAIN":
        exchange(f"\0{user}\0{password}")
    elif mechanism == "OAUTHBEARER":
        exchange(f"n,,\1auth=Bearer {password}\1\1")
    else:
        scram(exchange, "sha" + mechanism[-3:], user, password, ",tokenauth=true" * token)
    return lifetime


def url64(data):
    return base64.urlsafe_b64encode(data if isinstance(data, bytes) else json.dumps(data).encode()).rstrip(b"=").decode()


class Issuer:
    """One signing key, whose JWK set is in the file `jwks_path`."""

    name, audience = "https://issuer.test", "millrace"
    CURVES = {"ES256": ("P-256", 32), "ES384": ("P-384", 48), "ES512": ("P-521", 66)}

    def __init__(self, folder, key_id="issuer", algorithm="RS256", bits=2048):
        self.key_id, self.algorithm = key_id, algorithm
        self.key, self.jwks_path = (pathlib.Path(folder) / f"{key_id}.{end}" for end in ("key", "jwks"))

        def generate(*options):
            openssl("genpkey", "-out", self.key, "-algorithm", *options)
            return openssl("pkey", "-in", self.key, "-pubout", "-outform", "DER")  # ends with the key's numbers

        if algorithm == "EdDSA":
            self.jwk = {"kty": "OKP", "crv": "Ed25519", "x": url64(generate("ED25519")[-32:])}
        elif algorithm in self.CURVES:
            curve, size = self.CURVES[algorithm]
            public = generate("EC", "-pkeyopt", f"ec_paramgen_curve:{curve}")
            self.jwk = {"kty": "EC", "crv": curve, "x": url64(public[-2 * size : -size]), "y": url64(public[-size:])}
        else:
            public = generate("RSA", "-pkeyopt", f"rsa_keygen_bits:{bits}")
            self.jwk = {"kty": "RSA", "n": url64(public[-5 - bits // 8 : -5]), "e": url64(public[-3:])}
        self.jwk["kid"] = key_id
        self.jwks_path.write_text(json.dumps({"keys": [self.jwk]}))

    def settings(self):
        return [
            f"sasl.oauthbearer.jwks.endpoint.url=file://{self.jwks_path}",
            f"sasl.oauthbearer.expected.issuer={self.name}",
            f"sasl.oauthbearer.expected.audience={self.audience}",
        ]

    def token(self, subject, lifetime=3600, algorithm=None, header=None, **claims):
        """`lifetime` is in seconds and may be negative. A claim that is None is left out."""
        algorithm, now = algorithm or self.algorithm, int(time.time())
        claims = {
            "sub": subject,
            "iss": self.name,
            "aud": self.audience,
            "iat": min(now, now + lifetime - 1),
            "exp": now + lifetime,
            **claims,
        }
        content = (
            url64({"alg": algorithm, "kid": self.key_id, **(header or {})})
            + "."
            + url64({k: v for k, v in claims.items() if v is not None})
        )
        return content + "." + url64(self.sign(content.encode(), algorithm))

    def sign(self, content, algorithm):
        if algorithm == "EdDSA":
            self.key.with_suffix(".in").write_bytes(content)
            return openssl("pkeyutl", "-sign", "-rawin", "-inkey", self.key, "-in", self.key.with_suffix(".in"))
        pss = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"] * algorithm.startswith("PS")
        signature = openssl("dgst", "-sha" + algorithm[2:], "-sign", self.key, *pss, given=content)
        if algorithm not in self.CURVES:
            return signature
        der = Reader(signature[3 if signature[1] == 0x81 else 2 :])  # a sequence of two integers
        return b"".join(int.from_bytes(der.take(der.take(2)[1]), "big").to_bytes(self.CURVES[algorithm][1], "big") for _ in "rs")
