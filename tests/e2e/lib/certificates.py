"""Certificates for tests, made with the `openssl` program. Keys are never committed."""

import pathlib
import ssl
import subprocess


def openssl(*arguments, given=None):
    return subprocess.run(["openssl", *map(str, arguments)], input=given, capture_output=True, check=True).stdout


class Identity:
    """The PEM files `key` (PKCS8) and `certificate`, and `keystore` with both."""

    def __init__(self, folder, name, rsa=False):
        self.key, self.certificate, self.keystore = (pathlib.Path(folder) / f"{name}.{end}" for end in ("key", "crt", "pem"))
        openssl("genpkey", "-out", self.key, "-algorithm", *(["RSA"] if rsa else ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"]))

    def pkcs12(self, password, *options):
        path = self.key.with_suffix(".p12")
        openssl(
            "pkcs12",
            "-export",
            *options,
            "-in",
            self.keystore,
            "-out",
            path,
            "-passout",
            "stdin",
            given=password.encode() + b"\n",
        )
        return path


class Authority(Identity):
    """A private CA."""

    def __init__(self, folder, name="ca"):
        super().__init__(folder, name)
        openssl(
            "req",
            "-x509",
            "-key",
            self.key,
            "-subj",
            f"/CN={name}",
            "-days",
            3650,
            "-out",
            self.certificate,
            "-addext",
            "keyUsage=critical,keyCertSign",
        )

    def issue(self, name, subject=None, hosts=("DNS:localhost", "IP:127.0.0.1"), days=365, rsa=False):
        """For servers and clients. The subject is CN=name unless it is given ("/O=shop/CN=x"). days=-1: expired."""
        made = Identity(self.key.parent, name, rsa)
        request = openssl(
            "req",
            "-new",
            "-utf8",
            "-key",
            made.key,
            "-subj",
            subject or f"/CN={name}",
            "-addext",
            "subjectAltName=" + ",".join(hosts),
            "-addext",
            "extendedKeyUsage=serverAuth,clientAuth",
        )
        openssl(
            "x509",
            "-req",
            "-CA",
            self.certificate,
            "-CAkey",
            self.key,
            "-days",
            days,
            "-copy_extensions",
            "copy",
            "-out",
            made.certificate,
            given=request,
        )
        made.keystore.touch(0o600)
        made.keystore.write_text(made.key.read_text() + made.certificate.read_text())
        return made

    def settings(self, identity=None):
        """Properties that trust this CA and present `identity`: for Millrace and for Kafka, brokers and clients."""
        own = ["ssl.keystore.type=PEM", f"ssl.keystore.location={identity.keystore}"] if identity else []
        return ["ssl.truststore.type=PEM", f"ssl.truststore.location={self.certificate}", *own]

    def client(self, identity=None):
        """The `tls` of harness.Connection and harness.Broker."""
        context = ssl.create_default_context(cafile=self.certificate)
        if identity:
            context.load_cert_chain(identity.keystore)
        return context
