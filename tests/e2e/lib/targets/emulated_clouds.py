"""Azurite and fake-gcs-server, with the interface of object_stores.py and clients that share nothing with the product's."""

import base64
import email.utils
import hmac
import http.client
import itertools
import json
import urllib.parse
from xml.etree import ElementTree

from lib import zoo
from lib.outside_server import OutsideServer

ACCOUNT, ACCOUNT_KEY = "mill", base64.b64encode(b"a key for tests only").decode()
AZURE_VERSION = "2021-12-02"


def signed(text):
    return base64.b64encode(hmac.digest(base64.b64decode(ACCOUNT_KEY), text.encode(), "sha256")).decode()


class Emulator(OutsideServer):
    numbers = itertools.count()

    def request(self, method, target, body=b"", headers=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        try:
            connection.request(method, target, body, headers or {})
            response = connection.getresponse()
            answer = response.read()
        finally:
            connection.close()
        assert response.status // 100 == 2, (response.status, answer)
        return answer

    def answers(self):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        try:
            connection.request("GET", "/")
            return bool(connection.getresponse())
        finally:
            connection.close()


class Azurite(Emulator):
    package = "azurite"
    environment = {"AZURITE_ACCOUNTS": f"{ACCOUNT}:{ACCOUNT_KEY}"}

    def command(self):
        program = zoo.BUILD / "azurite/node_modules/.bin/azurite-blob"
        return [
            program,
            "--blobHost",
            "127.0.0.1",
            "--blobPort",
            self.port,
            "--inMemoryPersistence",
            "--disableTelemetry",
            "--silent",
        ]

    def new_bucket(self):
        container = Container(self, f"container-{next(self.numbers)}")
        container.call("PUT", query={"restype": "container"})
        return container


class Container:
    def __init__(self, store, name):
        self.store, self.name, self.url = store, name, f"{store.url}/{ACCOUNT}"
        self.location = f"abfss://{name}@{ACCOUNT}.dfs.core.windows.net"
        self.connection_string = f"AccountName={ACCOUNT};AccountKey={ACCOUNT_KEY};BlobEndpoint={self.url};"
        self.place = {"connector.class": "AzureBlobStorageSinkConnector", "azblob.container.name": name}
        self.settings = self.place | {"store.url": self.url, "azblob.account.name": ACCOUNT, "azblob.account.key": ACCOUNT_KEY}
        self.broker_settings = [
            f"remote.log.storage.url=az://{name}/some/prefix",
            f"remote.log.storage.azure.connection.string={self.connection_string}",
        ]
        self.iceberg_settings = {
            f"iceberg.catalog.adls.connection-string.{ACCOUNT}.dfs.core.windows.net": self.url,
            f"iceberg.catalog.adls.sas-token.{ACCOUNT}": self.signature("racwdl"),
        }

    def signature(self, rights):
        """A service SAS for the container."""
        end = "2099-01-01T00:00:00Z"
        text = "\n".join([rights, "", end, f"/blob/{ACCOUNT}/{self.name}", "", "", "", AZURE_VERSION, "c", *[""] * 7])
        return urllib.parse.urlencode({"sv": AZURE_VERSION, "sr": "c", "sp": rights, "se": end, "sig": signed(text)})

    def call(self, method, name="", query=None):
        path, query = urllib.parse.quote(f"/{ACCOUNT}/{self.name}/{name}".removesuffix("/")), query or {}
        headers = {"x-ms-blob-type": "BlockBlob", "x-ms-date": email.utils.formatdate(usegmt=True), "x-ms-version": AZURE_VERSION}
        lines = [method, *[""] * 11, *map(":".join, headers.items()), f"/{ACCOUNT}{path}", *map(":".join, sorted(query.items()))]
        headers["authorization"] = f"SharedKey {ACCOUNT}:{signed('\n'.join(lines))}"
        return self.store.request(method, f"{path}?{urllib.parse.urlencode(query)}", headers=headers)

    def names(self):
        page = ElementTree.fromstring(self.call("GET", query={"restype": "container", "comp": "list"}))
        assert not page.findtext("NextMarker")
        return [name.text for name in page.findall("Blobs/Blob/Name")]

    def read(self, name):
        return self.call("GET", name)

    def touch(self, name):
        self.call("PUT", name)


class FakeGcs(Emulator):
    package = "fake-gcs"

    def command(self):
        fixed = "-scheme http -host 127.0.0.1 -backend memory -log-level error"
        return [zoo.BUILD / "fake-gcs-server", *fixed.split(), "-port", self.port, "-external-url", self.url]

    def new_bucket(self):
        name = f"bucket-{next(self.numbers)}"
        self.request("POST", "/storage/v1/b", json.dumps({"name": name}))
        return GoogleBucket(self, name)


class GoogleBucket:
    def __init__(self, store, name):
        self.store, self.name, self.path, self.location = store, name, f"/storage/v1/b/{name}/o", f"gs://{name}"
        self.settings = {"connector.class": "GcsSinkConnector", "store.url": store.url, "gcs.bucket.name": name}
        self.broker_settings = [f"remote.log.storage.url=gs://{name}/some/prefix", f"remote.log.storage.endpoint={store.url}"]
        self.iceberg_settings = {"iceberg.catalog.gcs.service.host": store.url}

    def names(self):
        page = json.loads(self.store.request("GET", self.path + "?maxResults=5000"))
        assert not page.get("nextPageToken")
        return sorted(item["name"] for item in page.get("items") or [])

    def read(self, name):
        return self.store.request("GET", f"{self.path}/{urllib.parse.quote(name, safe='')}?alt=media")

    def touch(self, name):
        self.store.request("POST", f"/upload{self.path}?uploadType=media&name={urllib.parse.quote(name, safe='')}")
