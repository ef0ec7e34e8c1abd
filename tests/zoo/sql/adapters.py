"""Public clients of ksqlDB behind one interface, for tests/e2e/ecosystem/test_zoo_sql.py. A row is a list, except that insert()
takes dicts.

run() raises an exception with the server's message. push() returns a function that closes the query, and its rows.
"""

import asyncio
import collections
import importlib.metadata
import json
import subprocess

wait = asyncio.new_event_loop().run_until_complete


def items_of(generator):
    return iter(lambda: wait(anext(generator, None)), None)


class PythonClient:
    def version(self):
        return importlib.metadata.version(self.name)

    def acknowledgements(self, stream, rows):
        return self.client.inserts_stream(stream, rows)

    def insert(self, stream, rows):
        answers = self.acknowledgements(stream, rows)
        assert answers == [{"status": "ok", "seq": n} for n in range(len(rows))], answers

    def streams(self):
        return [stream["name"] for stream in self.run("SHOW STREAMS;")[0]["streams"]]


class KsqlPythonNg(PythonClient):
    name = "ksql-python-ng"

    def __init__(self, server, _):
        from ksql import KSQLAPI

        self.client = KSQLAPI(server.url, timeout=60)
        self.run = self.client.ksql

    def pull(self, query):
        return [list(row.values()) for row in self.client.query(query, use_http2=True, parse=True)]

    def push(self, query):
        messages = map(json.loads, self.client.query(query, use_http2=True))
        header = next(messages)
        return lambda: self.client.close_query(header["queryId"]), messages


class Ksqldb(PythonClient):
    name = "ksqldb"

    def __init__(self, server, _):
        from ksqldb import KSQLdbClient

        self.client = KSQLdbClient(server.url)

    def run(self, statement):
        from requests import HTTPError

        try:
            return self.client.ksql(statement)
        except HTTPError as error:
            raise RuntimeError(error.response.json()["message"]) from error

    def pull(self, query):
        return self.client.query_sync(query, timeout=60)[1:]

    def push(self, query):
        messages = items_of(self.client.query_async(query, timeout=60))
        header = next(messages)
        return lambda: self.client.close_query(header["queryId"]), messages


class Jetblack(PythonClient):
    name = "jetblack-ksql-dbapi"

    def __init__(self, server, _):
        from jetblack_ksql_dbapi import AsyncKsqlDbClient

        self.client = AsyncKsqlDbClient(server.url)

    def run(self, statement):
        return wait(self.client.ksql(statement, timeout=60))

    def acknowledgements(self, stream, rows):
        return list(items_of(self.client.inserts_stream(stream, rows)))

    def pull(self, query):
        return [list(row.values()) for row in items_of(self.client.query(query, timeout=60))]

    def push(self, query):
        """The client hides the header, which has the id and shows that the query reads."""

        def close():
            (found,) = (q["id"] for q in self.run("SHOW QUERIES;")[0]["queries"] if q["queryString"] == query)
            assert wait(self.client.close_query(found))

        rows = self.client.query_stream(query, timeout=60, properties={"auto.offset.reset": "earliest"})
        return close, (list(row.values()) for row in items_of(rows))


class KsqldbClient:
    name = "ksqldb-client"

    def __init__(self, server, home):
        self.home, self.received = home, collections.defaultdict(list)
        self.process = subprocess.Popen(
            ["node", home / "calls.js", str(server.port)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8"
        )

    def version(self):
        return json.loads((self.home / "package.json").read_text())["dependencies"][self.name]

    def receive(self, kind):
        while not self.received[kind]:
            ((found, content),) = json.loads(self.process.stdout.readline()).items()
            self.received[found].append(content)
        return self.received[kind].pop(0)

    def call(self, *request, answer="result"):
        print(json.dumps(request), file=self.process.stdin, flush=True)
        result = self.receive(answer)
        if "error" in result:
            raise RuntimeError(result["error"])
        return result

    def run(self, statement):
        self.call("executeStatement", statement)

    def streams(self):
        return [stream["name"] for stream in self.call("listStreams")]

    def insert(self, stream, rows):
        for row in rows:
            self.call("insertInto", stream, row)

    def pull(self, query):
        return [list(row.values()) for row in self.call("query", query)["data"]["rows"]]

    def push(self, query):
        header = self.call("streamQuery", query, answer="pushed")["metadata"]
        return (
            lambda: self.call("terminatePushQuery", header["queryId"]),
            (list(message["rows"][0].values()) for message in iter(lambda: self.receive("pushed"), None)),
        )


CLIENTS = [KsqlPythonNg, Ksqldb, Jetblack, KsqldbClient]
