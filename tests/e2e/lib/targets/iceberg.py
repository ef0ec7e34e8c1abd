"""Iceberg's reference catalog and SeaweedFS's, and three readers that must agree on each table.

with ReferenceCatalog(folder) as catalog, Readers(catalog) as readers:
    table = Table(catalog, readers)         # only a name so far; table.settings are for the sink
    table.rows(("n", ">", 5))
"""

import itertools
import json
import os
import subprocess
import sys

from lib import zoo
from lib.outside_server import OutsideServer
from lib.services import Http
from lib.targets.object_stores import KEY, PROGRAMS, REGION, SECRET, SeaweedFS
from lib.targets.scripted import Scripted

UPSERTS = {"iceberg.tables.upsert-mode-enabled": "true", "iceberg.tables.default-id-columns": "id"}
INTERVAL = "iceberg.control.commit.interval-ms"


def io_of(store):
    keys = {"s3.access-key-id": KEY, "s3.secret-access-key": SECRET, "client.region": REGION}
    return {"s3.endpoint": store.url, "s3.path-style-access": "true", **keys}


def created_with(properties):
    return {f"iceberg.tables.auto-create-props.{name}": value for name, value in properties.items()}


class ReferenceCatalog(OutsideServer):
    """Its tables are in its folder, or in a new bucket of `store`."""

    package = "iceberg"

    def __init__(self, folder, store=None):
        super().__init__(folder)
        self.http, self.store, self.io = Http(self.url), store, io_of(store) if store else {}
        self.warehouse = f"s3://{store.new_bucket().name}/lake" if store else f"file://{self.folder}/lake"
        self.properties = {"uri": self.url, **self.io}

    def command(self):
        java = ["java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", f"-Djava.io.tmpdir={self.folder}"]
        jars, properties = zoo.BUILD / "iceberg", {"warehouse": self.warehouse, **self.io}
        return [*java, "-cp", f"{jars}:{jars}/*", "Lake", self.port, *map("=".join, properties.items())]

    def answers(self):
        return self.http.get("/v1/config")[0] == 200

    def rest(self, method, path, body=None):
        return self.http.call(method, f"/v1/namespaces{path}", body)


class SeaweedCatalog(SeaweedFS):
    def __enter__(self):
        ports = dict(option.split("=") for option in self.ports)
        self.catalog_port, self.io = int(ports["-s3.port.iceberg"]), io_of(self)
        self.properties = {"uri": f"http://127.0.0.1:{self.catalog_port}", "prefix": "lake", **self.io}
        self.properties |= {"rest.sigv4-enabled": "true", "rest.signing-name": "s3"}
        self.start()
        shell = [PROGRAMS / "weed", "shell", "-master", f"127.0.0.1:{ports['-master.port']}.{ports['-master.port.grpc']}"]
        zoo.run(shell, input="s3tables.bucket -create -name lake -account 000000000000\n", timeout=120)
        return self

    def rest(self, method, path, body=None):
        status, answer = self.call(
            method, f"/v1/lake/namespaces{path}", body=json.dumps(body).encode() if body else b"", port=self.catalog_port
        )
        return status, json.loads(answer or "null")


class Gateway(Scripted):
    """Stands before the reference catalog. Each of `on_commit` handles one commit of a snapshot, with a function that passes it on."""

    def __init__(self, catalog):
        super().__init__(self.handle)
        self.catalog, self.on_commit, self.additions = catalog, [], {}
        self.settings = {"iceberg.catalog.uri": self.url}

    def handle(self, request):
        def forward():
            status, answer = self.catalog.http.call(request.method, request.target, request.body.encode() or None)
            return status, answer | self.additions

        return self.on_commit.pop(0)(forward) if self.on_commit and "add-snapshot" in request.body else forward()


class Readers:
    """Java runs in the process of a reference catalog."""

    def __init__(self, catalog):
        self.java = catalog.http
        environment = {"PATH": os.environ["PATH"], "HOME": str(catalog.folder), "AWS_EC2_METADATA_DISABLED": "true"}
        environment["PYTHONPATH"] = str(zoo.BUILD / "iceberg-readers")
        command, pipe = [sys.executable, zoo.SOURCES / "servers/iceberg/readers.py"], subprocess.PIPE
        self.process = subprocess.Popen(command, env=environment, stdin=pipe, stdout=pipe, text=True)

    def python(self, name, **arguments):
        print(json.dumps([name, arguments]), file=self.process.stdin, flush=True)
        failure, result = json.loads(self.process.stdout.readline())
        assert not failure, failure
        return result

    def read(self, **request):
        status, rows = self.java.post("/read", request, timeout=240)
        assert status == 200, rows
        for reader in ("pyiceberg", "DuckDB"):
            assert ordered(self.python("read", reader=reader, **request)) == ordered(rows), f"{reader} and Java: {request}"
        return ordered(rows)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()


def ordered(rows):
    return sorted(rows, key=lambda row: (row.get("id"), json.dumps(row, sort_keys=True)))


class Table:
    numbers = itertools.count()

    def __init__(self, catalog, readers, name=None):
        self.catalog, self.readers, self.name = catalog, readers, name or f"shop.table{next(self.numbers)}"
        *levels, self.short_name = self.name.split(".")
        self.path = f"/{'%2E'.join(levels)}/tables/{self.short_name}"  # the separator of the reference catalog
        self.settings = {f"iceberg.catalog.{name}": value for name, value in catalog.properties.items()}
        self.settings |= {"connector.class": "org.apache.iceberg.connect.IcebergSinkConnector", "iceberg.tables": self.name}
        self.settings |= {
            "iceberg.tables.auto-create-enabled": "true",
            "iceberg.tables.evolve-schema-enabled": "true",
            INTERVAL: 0,
        }

    def call(self, method, body=None, path=None):
        status, answer = self.catalog.rest(method, path or self.path, body)
        assert status // 100 == 2, answer
        return answer

    def create(self, columns, **more):
        """`columns` are names with types; all are optional."""
        fields = [{"id": n, "name": name, "type": kind, "required": False} for n, (name, kind) in enumerate(columns.items(), 1)]
        self.catalog.rest("POST", "", {"namespace": ["shop"]})
        self.call("POST", {"name": self.short_name, "schema": {"type": "struct", "fields": fields}, **more}, "/shop/tables")

    def update(self, *updates):
        self.call("POST", {"requirements": [], "updates": updates})

    def set_reference(self, name, snapshot, kind="branch"):
        self.update({"action": "set-snapshot-ref", "ref-name": name, "type": kind, "snapshot-id": snapshot})

    def metadata(self):
        return self.call("GET")["metadata"]

    def head(self, branch="main"):
        return self.metadata()["refs"][branch]["snapshot-id"]

    def snapshots(self):
        return sorted(self.metadata()["snapshots"], key=lambda snapshot: snapshot["sequence-number"])

    def columns(self):
        """{name: type}, with `!` after a required one."""
        metadata = self.metadata()
        (fields,) = [schema["fields"] for schema in metadata["schemas"] if schema["schema-id"] == metadata["current-schema-id"]]
        return {f["name"]: (f["type"] if isinstance(f["type"], str) else f["type"]["type"]) + "!" * f["required"] for f in fields}

    def request(self, where=None, snapshot=None):
        """What a reader needs."""
        return {"metadata": self.call("GET")["metadata-location"], "io": self.catalog.io, "where": where, "snapshot": snapshot}

    def rows(self, where=None, snapshot=None):
        """Sorted by `id`. `where` is (column, one of = < >, value)."""
        return self.readers.read(**self.request(where, snapshot))

    def ids(self, *where, **how):
        return [row["id"] for row in self.rows(where or None, **how)]

    def files(self, pattern):
        """Of a table in a folder."""
        return set((self.catalog.folder / "lake/shop" / self.short_name).glob(pattern))

    def compact(self, pages="v1", properties=None, snapshot=None):
        """By Java. Returns the number of rows, or why it has failed."""
        request = {"table": self.name, "snapshot": snapshot or self.head(), "pages": pages, "properties": properties or {}}
        return self.catalog.http.post("/compact", request, timeout=240)[1]
