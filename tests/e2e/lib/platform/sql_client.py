"""Starts SQL servers and runs statements and queries on them by HTTP."""

import contextlib
import json
import socket
import urllib.parse

from lib.services import Http, Service, start_platform

DELIMITED = "application/vnd.ksqlapi.delimited.v1"


class SqlError(Exception):
    def __init__(self, answer):
        super().__init__(answer["message"])
        self.code = answer["error_code"]


class Sql(Http):
    """A client of one SQL server. Its queries read topics from their beginning, unless `properties` say otherwise."""

    def _body(self, text, properties):
        return {"ksql": text, "streamsProperties": {"auto.offset.reset": "earliest", **(properties or {})}}

    def run(self, statements, properties=None):
        """The entities with which /ksql answers. Raises SqlError."""
        status, answer = self.post("/ksql", self._body(statements, properties))
        if status != 200:
            raise SqlError(answer)
        return answer

    def error_code(self, text, path="/ksql"):
        """0 if the request succeeds."""
        status, answer = self.post(path, self._body(text, None))
        return 0 if status == 200 else answer["error_code"]

    @contextlib.contextmanager
    def query(self, text, properties=None):
        """Gives (header, iterator over rows) once the query reads. A row is a list, a tombstone a tuple. Raises SqlError."""

        def rows():
            for message in map(json.loads, filter(bytes.strip, response)):
                if "errorMessage" in message:
                    raise SqlError(message["errorMessage"])
                if "row" in message:
                    yield (tuple if message["row"].get("tombstone") else list)(message["row"]["columns"])

        with self.open("POST", "/query", self._body(text, properties), {"Accept": DELIMITED}) as response:
            if response.status != 200:
                raise SqlError(json.load(response))
            yield json.loads(response.readline())["header"], rows()

    def rows(self, text, properties=None):
        """All rows of a pull query, or of a push query with LIMIT. Raises SqlError."""
        with self.query(text, properties) as (_, rows):
            return list(rows)

    def table(self, text, properties=None):
        """The sorted rows of a pull query, or None while the table is not available. For polling."""
        try:
            return sorted(self.rows(text, properties))
        except SqlError as error:
            if error.code < 50000:
                raise
            return None


class DefaultSql(Sql):
    """A client that sets no property."""

    def _body(self, text, properties):
        return {"ksql": text, "streamsProperties": properties or {}}


def websocket(sql, text, origin=None):
    """The messages with which /ws/query answers. With `origin`, the request is that of a page which this server has sent."""
    host = f"Host: {urllib.parse.urlsplit(origin).netloc}\r\nOrigin: {origin}" if origin else "Host: localhost"
    with socket.create_connection(("127.0.0.1", sql.port), 60) as connection, connection.makefile("rb") as stream:
        connection.sendall(
            f"GET /ws/query?request={urllib.parse.quote(json.dumps({'ksql': text}))} HTTP/1.1\r\n{host}\r\n"
            f"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
            f"Sec-WebSocket-Key: {'A' * 22}==\r\n\r\n".encode()
        )
        while stream.readline().strip():
            pass
        while (head := stream.read(2))[0] == 0x81:
            yield json.loads(stream.read(head[1] if head[1] < 126 else int.from_bytes(stream.read(2), "big")))


def start_sql_platform(folder, settings=(), roles=("registry", "sql")):
    """One running node with broker, registry and SQL. `node.sql` is a Sql. Keys look like "sql.ksql.service.id=x"."""
    node = start_platform(folder, roles, ["sql.ksql.streams.commit.interval.ms=100", *settings])
    node.sql = Sql(node.sql.url)
    return node


class SqlServer(Service):
    """A SQL server as a process of its own, not yet started. `sql` is its client. Keys look like "ksql.service.id=x"."""

    def __init__(self, folder, bootstrap, settings=(), name="sql"):
        self.state = f"{folder}/{name}-state"
        super().__init__(folder, "sql", bootstrap, [f"ksql.streams.state.dir={self.state}", *settings], name)
        self.sql = Sql(self.http.url)
