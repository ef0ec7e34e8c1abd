"""Four public clients of ksqlDB run statements, inserts, and push and pull queries on `millrace sql`. Writes the section "SQL"
for `tests/zoo/run --write-docs`.
"""

import itertools
import json
import runpy
import socket

import h2.connection
import h2.events
import pytest
from h2.settings import SettingCodes

from lib.harness import ROOT, eventually
from lib.platform.sql_client import SqlServer
from lib.zoo import BUILD, SQL

PATIENCE = 60  # seconds
ROWS = [["tea", 2, True], ['tea "green"', 3, False], ["tea", 5, True]]
LEGEND = """## SQL

The clients are unmodified (`tests/e2e/ecosystem/test_zoo_sql.py`), and run their queries over HTTP/2. ksqldb-client is the package on npm, the
others are on PyPI. Confluent's Java client is not on Maven Central and is **not tested**. These limits are the clients' own;
the scripts in `tests/findings/` show them without Millrace:

- jetblack-ksql-dbapi is tested through its `AsyncKsqlDbClient`. Its `connect()` fails, because the package lacks a file.
- ksql-python-ng fails with current versions of httpx. Install `httpx==0.27.2`. It also imports `telnetlib`, which Python 3.13
  removed. Install `standard-telnetlib`.
- `insertInto()` of ksqldb-client sends a wrong length for text that is not ASCII; such a row is not written.
- Push queries of ksqldb-client take each piece of a response for one row. Millrace starts a frame for each row, but a row above
  16 KiB needs several frames, and flow control can cut a row of a long backlog.
"""


def insert(client, stream):
    client.insert(stream, [dict(zip(("ITEM", "UNITS", "PAID"), row)) for row in ROWS])


def statements(client, stream, sql):
    client.run(
        f"CREATE STREAM {stream} (item STRING KEY, units INT, paid BOOLEAN) "
        f"WITH (kafka_topic='{stream}', value_format='JSON', partitions=1);"
    )
    client.run(f"CREATE TABLE {stream}_SUMS AS SELECT item, SUM(units) AS total FROM {stream} GROUP BY item EMIT CHANGES;")
    return [len(sql.run(f"DESCRIBE {stream};")[0]["sourceDescription"]["readQueries"]), stream in client.streams()], [1, True]


def errors(client, *_):
    try:
        return client.run("DROP STREAM nowhere;"), "an exception"
    except Exception as error:  # each client has its own class
        return "NOWHERE" in repr(error) or repr(error), True


def inserts(client, stream, sql):
    insert(client, stream)
    return sql.rows(f"SELECT * FROM {stream};"), ROWS


def pull_query(client, stream, sql):
    query = f"SELECT * FROM {stream}_SUMS WHERE item = 'tea';"
    eventually(lambda: sql.table(query) == [["tea", 7]], PATIENCE)
    return [client.pull(query), client.pull(f"SELECT * FROM {stream};")], [[["tea", 7]], ROWS]


def push_query(client, stream, _):
    _, rows = client.push(f"SELECT * FROM {stream} WHERE ROWOFFSET >= 3 EMIT CHANGES LIMIT 2;")
    insert(client, stream)
    return list(rows), ROWS[:2]


def close_query(client, stream, _):
    close, rows = client.push(f"SELECT * FROM {stream} WHERE ROWOFFSET >= 6 EMIT CHANGES;")
    seen = []
    for _ in range(2):
        insert(client, stream)
        seen += itertools.islice(rows, len(ROWS))
    close()
    return seen + list(rows), ROWS * 2


def queued_rows(sql, stream):
    """Opens the flow control window only when the whole result waits in the server."""

    def events():
        while True:
            peer.sendall(connection.data_to_send())
            yield from connection.receive_data(peer.recv(65536))

    connection = h2.connection.H2Connection()
    connection.initiate_connection()
    connection.update_settings({SettingCodes.INITIAL_WINDOW_SIZE: 0})
    connection.send_headers(
        1, [(":method", "POST"), (":scheme", "http"), (":authority", "localhost"), (":path", "/query-stream")]
    )
    connection.send_data(1, json.dumps({"sql": f"SELECT * FROM {stream} LIMIT 3;"}).encode(), end_stream=True)
    with socket.create_connection(("127.0.0.1", sql.port), PATIENCE) as peer:
        received = events()
        next(event for event in received if isinstance(event, h2.events.ResponseReceived))
        eventually(lambda: "LIMIT 3" not in str(sql.run("SHOW QUERIES;")), PATIENCE)
        connection.increment_flow_control_window(65535, 1)
        body = itertools.takewhile(lambda event: not isinstance(event, h2.events.StreamEnded), received)
        assert [e.data.count(b"\n") for e in body if getattr(e, "data", b"")] == [1] * 4, "each queued row has its own frame"


@pytest.mark.zoo
@pytest.mark.clients("sql")
@pytest.mark.roles()
def test_every_client(folder, node):
    parts = [statements, errors, inserts, pull_query, push_query, close_query]
    table = [["client", "version", *(part.__name__.replace("_", " ") for part in parts)], ["---"] * (len(parts) + 2)]
    with SqlServer(folder, f"127.0.0.1:{node.port}").start() as server:
        for number, adapter in enumerate(runpy.run_path(str(ROOT / "tests/zoo/sql/adapters.py"))["CLIENTS"]):
            client = adapter(server.sql, BUILD / "sql")
            table.append([client.name, client.version()])
            for part in parts:
                found, expected = part(client, f"ORDERS{number}", server.sql)
                assert found == expected, f"{client.name}: {part.__name__}"
                table[-1].append("ok")
        queued_rows(server.sql, "ORDERS0")
        assert server.stop(PATIENCE) == 0, "the server stops"
    SQL.write_text("\n".join([LEGEND, *(f"| {' | '.join(row)} |" for row in table)]))
