"""MinIO, SeaweedFS and Garage, and a client for them whose signing shares nothing with the sink's.

with MinIO(folder) as store:
    bucket = store.new_bucket()
    settings = {**bucket.settings, "topics": "t", "format.class": "json", "flush.size": 10}
"""

import hashlib
import hmac
import http.client
import itertools
import subprocess
import time
import urllib.parse
from xml.etree import ElementTree

from lib import zoo
from lib.certificates import Authority
from lib.harness import free_ports
from lib.outside_server import OutsideServer

PROGRAMS = zoo.BUILD / "object-stores/bin"
KEY, SECRET = "GK" + "0123456789ab" * 2, "fedcba9876543210" * 4  # in the form that Garage demands
REGION = "us-west-2"


class ObjectStore(OutsideServer):
    package = "object-stores"
    numbers = itertools.count()
    tls = None  # the ssl.SSLContext of call()

    def call(self, method, path, query=None, body=b"", more=(), port=None, unsigned=()):
        """(status, body). `more` are headers that sort after x-amz-date, in their order."""
        path, port = urllib.parse.quote(path), port or self.port
        query = urllib.parse.urlencode(sorted((query or {}).items()), quote_via=urllib.parse.quote)
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        digest = hashlib.sha256(body).hexdigest()
        headers = {"host": f"127.0.0.1:{port}", "x-amz-content-sha256": digest, "x-amz-date": now, **dict(more)}
        request = "\n".join([method, path, query, *(f"{k}:{v}" for k, v in headers.items()), "", ";".join(headers), digest])
        scope = f"{now[:8]}/{REGION}/s3/aws4_request"
        signature = f"AWS4{SECRET}".encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        login = f"AWS4-HMAC-SHA256 Credential={KEY}/{scope}, SignedHeaders={';'.join(headers)}, Signature={signature.hex()}"
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        if self.tls:
            connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=60, context=self.tls)
        try:
            connection.request(
                method, f"{path}?{query}" if query else path, body, {**headers, **dict(unsigned), "authorization": login}
            )
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def answers(self):
        return self.call("GET", "/")[0] == 200

    def new_bucket(self, name=None):
        bucket = Bucket(self, name or f"bucket-{next(self.numbers)}")
        bucket.call("PUT")
        return bucket


class Bucket:
    def __init__(self, store, name):
        self.store, self.name = store, name
        self.settings = {
            "connector.class": "io.confluent.connect.s3.S3SinkConnector",
            "store.url": store.url,
            "s3.bucket.name": name,
            "aws.access.key.id": KEY,
            "aws.secret.access.key": SECRET,
        }
        self.broker_settings = [
            f"remote.log.storage.url=s3://{name}/some/prefix",
            f"remote.log.storage.endpoint={store.url}",
            f"remote.log.storage.region={REGION}",
            f"remote.log.storage.access.key.id={KEY}",
            f"remote.log.storage.secret.access.key={SECRET}",
        ]

    def call(self, method, name="", query=None):
        status, body = self.store.call(method, f"/{self.name}/{name}" if name else f"/{self.name}", query)
        assert status // 100 == 2, (status, body)
        return body

    def names(self):
        """Sorted, whatever the order of the store is."""
        names, query = [], {"list-type": "2"}
        while True:
            page = ElementTree.fromstring(self.call("GET", query=query))
            names += [key.text for key in page.findall("{*}Contents/{*}Key")]
            if page.findtext("{*}IsTruncated") != "true":
                return sorted(names)
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")

    def read(self, name):
        return self.call("GET", name)

    def touch(self, name):
        self.call("PUT", name)

    def objects(self):
        return {name: self.read(name) for name in self.names()}

    def open_uploads(self):
        page = ElementTree.fromstring(self.call("GET", query={"uploads": ""}))
        return [upload.text for upload in page.findall("{*}Upload/{*}UploadId")]

    def tags(self, name):
        tags = ElementTree.fromstring(self.call("GET", name, {"tagging": ""})).findall(".//{*}Tag")
        return {tag.findtext("{*}Key"): tag.findtext("{*}Value") for tag in tags}


class MinIO(ObjectStore):
    environment = {"MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"}

    def command(self):
        return [PROGRAMS / "minio", "server", "--address", f"127.0.0.1:{self.port}", "data"]


class SecureMinIO(MinIO):
    """With TLS by the authority `ca`, buckets as BUCKET.localhost, and the key `own` for its encryption."""

    environment = {**MinIO.environment, "MINIO_DOMAIN": "localhost", "MINIO_KMS_SECRET_KEY": "own:" + "A" * 43 + "="}

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.ca = Authority(self.folder)
        identity = self.ca.issue("minio", hosts=["IP:127.0.0.1", "DNS:secure.localhost"])
        (certificates := self.folder / ".minio/certs").mkdir(parents=True)
        identity.key.rename(certificates / "private.key")
        identity.certificate.rename(certificates / "public.crt")
        self.url, self.tls = f"https://127.0.0.1:{self.port}", self.ca.client()


class SeaweedFS(ObjectStore):
    environment = {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET}

    def __init__(self, *arguments):
        super().__init__(*arguments)
        names = [f"{part}.port{kind}" for part in ("master", "volume", "filer") for kind in ("", ".grpc")]
        names += ["s3.port.grpc", "s3.port.iceberg"]
        self.ports = [f"-{name}={port}" for name, port in zip(names, free_ports(len(names)))]

    def command(self):
        fixed = "-dir=. -ip=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=200 -s3"
        return [PROGRAMS / "weed", "server", *fixed.split(), f"-s3.port={self.port}", *self.ports]


class Garage(ObjectStore):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        rpc = f"127.0.0.1:{free_ports(1)[0]}"
        (self.folder / "garage.toml").write_text(
            f'metadata_dir = "meta"\ndata_dir = "data"\ndb_engine = "sqlite"\nreplication_factor = 1\nrpc_bind_addr = "{rpc}"\n'
            f'rpc_public_addr = "{rpc}"\nrpc_secret = "{SECRET}"\n'
            f'[s3_api]\ns3_region = "{REGION}"\napi_bind_addr = "127.0.0.1:{self.port}"\n'
        )
        self.has_layout = False

    def command(self, words="server"):
        return [PROGRAMS / "garage", "-c", "garage.toml", *words.split()]

    def answers(self):
        def garage(words):
            return subprocess.run(self.command(words), cwd=self.folder, capture_output=True, text=True, check=True).stdout

        if not super().answers() and not self.has_layout:
            garage(f"layout assign -z a -c 1G {garage('node id -q').partition('@')[0]}")
            garage("layout apply --version 1")
            garage(f"key import --yes {KEY} {SECRET}")
            garage(f"key allow --create-bucket {KEY}")
            self.has_layout = True
        return super().answers()


STORES = {"minio": MinIO, "seaweedfs": SeaweedFS, "garage": Garage}
