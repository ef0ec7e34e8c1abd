"""Sends every kind of SQL statement as users with more and more rights, and compares the outcome with the table in
docs/reference/sql-server.md. A kind of statement that has no case here is a failure.
"""

import contextlib
import pathlib
import re
import ssl
import types

import pytest

from lib.clusters.dev_cluster import SQL_OFFSET, free_port_groups
from lib.harness import ROOT, Broker, poll_until
from lib.platform.sql_client import Sql, SqlError
from lib.services import Http, Service, millrace

PAGE = ROOT / "docs/reference/sql-server.md"
TABLE = re.compile(r"(?<=sql_rights.py -->\n\n)(\|.*\n)*")
REFUSED = 40301
# Their operations on all topics of the statements. The administrator owns every stream and type.
USERS = {
    "no ACL": "",
    "Describe": "describe",
    "Read": "read",
    "Write": "write",
    "Read, Write, Create": "read write create",
    "and Delete": "read write create delete",
}

SOURCE = "CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='t-s', VALUE_FORMAT='JSON', PARTITIONS=1);"
QUERY = "INSERT INTO s WITH (QUERY_ID='q') SELECT * FROM input;"
# By kind: how the page names it, the statement, and what the administrator runs before it.
CASES = {
    "query": [("SELECT", "SELECT * FROM input;", "")],
    "print": [("PRINT", "PRINT 't-input' FROM BEGINNING LIMIT 1;", "")],
    "insert_values": [("INSERT VALUES", "INSERT INTO s VALUES (1);", SOURCE)],
    "create_source": [
        ("CREATE on an existing topic", SOURCE.replace("t-s", "t-input"), ""),
        ("CREATE on a new topic", SOURCE, ""),
        ("CREATE OR REPLACE", SOURCE.replace("CREATE", "CREATE OR REPLACE").replace("INT", "INT, m INT"), SOURCE),
    ],
    "create_as": [("CREATE AS SELECT", "CREATE STREAM s WITH (KAFKA_TOPIC='t-s') AS SELECT * FROM input;", "")],
    "insert_select": [("INSERT SELECT", QUERY, SOURCE)],
    "alter_source": [("ALTER", "ALTER STREAM s ADD COLUMN m INT;", SOURCE)],
    "drop_source": [("DROP", "DROP STREAM s;", SOURCE), ("DROP ... DELETE TOPIC", "DROP STREAM s DELETE TOPIC;", SOURCE)],
    "create_type": [("CREATE TYPE", "CREATE TYPE money AS DOUBLE;", "")],
    "drop_type": [("DROP TYPE", "DROP TYPE money;", "CREATE TYPE money AS DOUBLE;")],
    "terminate": [("TERMINATE", "TERMINATE q;", SOURCE + QUERY), ("TERMINATE ALL, without queries", "TERMINATE ALL;", "")],
    "pause": [("PAUSE", "PAUSE q;", SOURCE + QUERY)],
    "resume": [("RESUME", "RESUME q;", SOURCE + QUERY + "PAUSE q;")],
}
# These store nothing, whoever sends them.
OTHERS = {
    "explain": "EXPLAIN " + QUERY,
    "show_streams": "SHOW STREAMS;",
    "show_tables": "SHOW TABLES;",
    "show_topics": "SHOW TOPICS;",
    "show_queries": "SHOW QUERIES;",
    "show_types": "SHOW TYPES;",
    "show_functions": "SHOW FUNCTIONS;",
    "show_properties": "SHOW PROPERTIES;",
    "show_variables": "SHOW VARIABLES;",
    "describe_source": "DESCRIBE input;",
    "describe_streams": "DESCRIBE STREAMS;",
    "describe_tables": "DESCRIBE TABLES;",
    "describe_function": "DESCRIBE FUNCTION abs;",
    "create_connector": "CREATE SOURCE CONNECTOR c WITH ('connector.class'='x');",
    "drop_connector": "DROP CONNECTOR c;",
    "show_connectors": "SHOW CONNECTORS;",
    "show_connector_plugins": "SHOW CONNECTOR PLUGINS;",
    "describe_connector": "DESCRIBE CONNECTOR c;",
    "set": "SET 'auto.offset.reset'='latest';",
    "unset": "UNSET 'auto.offset.reset';",
    "alter_system": "ALTER SYSTEM 'auto.offset.reset'='latest';",
    "define": "DEFINE v = '1';",
    "undefine": "UNDEFINE v;",
    "run_script": "RUN SCRIPT 'none.sql';",
    "assert_topic": "ASSERT TOPIC 't-input';",
    "assert_schema": "ASSERT NOT EXISTS SCHEMA SUBJECT 'x';",
    "assert_values": "ASSERT VALUES input (n) VALUES (1);",
    "assert_tombstone": "ASSERT NULL VALUES input (n) KEY (1);",
    "assert_source": "ASSERT STREAM input (n INT);",
}


@contextlib.contextmanager
def secure_server(folder):
    """Gives the clients of the administrator and of USERS, and a function that runs a command."""
    cli = types.SimpleNamespace(port=free_port_groups(1)[0], registry=Http(""))

    def command(words):
        return millrace(cli, *words.split(), "--command-config", "s/client/millrace.properties")[0]

    def client(user, directory):
        password = re.search("sasl.password=(.*)", pathlib.Path(directory, "millrace.properties").read_text())[1]
        return Sql(
            f"https://127.0.0.1:{cli.port + SQL_OFFSET}", (user, password), ssl.create_default_context(cafile="s/client/ca.pem")
        )

    millrace(cli, "secure-init", "s", "--services", "--node", f"127.0.0.1:{cli.port}")
    with Broker(folder) as node, Service(folder, "sql", "") as server, Service(folder, "registry", "") as registry:
        node.spawn(
            [
                "--config",
                "s/node-1/millrace.properties",
                "--set",
                "admin.listener=",
                "--set",
                "group.initial.rebalance.delay.ms=0",
                "--set",
                "offsets.topic.num.partitions=1",
            ]
        )
        for service in (server, registry):
            service.spawn(["--config", f"s/node-1/{service.command}.properties"])
        admin, users = client("admin", "s/client"), {}
        assert poll_until(lambda: admin.serves("sql") and admin.error_code("SHOW TYPES;") == 0, 60), server.log()
        for number, (title, operations) in enumerate(USERS.items()):
            assert command(f"user create u{number} --client-dir u{number}") == 0
            for operation in operations.split():
                assert command(f"acl add --user u{number} --topic t- --prefix --operation {operation}") == 0
            users[title] = client(f"u{number}", f"u{number}")
        yield admin, users, command


def test_rights_of_every_statement(request, in_folder):
    kinds = re.search(r"enum class StatementKind.*?\};", (ROOT / "src/platform/sql/syntax/ast.h").read_text(), re.S)[0]
    assert sorted(re.findall(r"^  (\w+),", kinds, re.M)) == sorted({**CASES, **OTHERS}), "every kind of statement has a case"
    rows = [["statement", "stored", *USERS, "administrator"], ["---"] * (len(USERS) + 3)]
    with secure_server(in_folder) as (admin, users, command):

        def stored():
            return admin.run("DROP TYPE IF EXISTS none;")[0]["commandSequenceNumber"]

        admin.run(SOURCE.replace("STREAM s", "STREAM input").replace("t-s", "t-input") + "INSERT INTO input VALUES (1);")
        for title, text, before in (case for cases in CASES.values() for case in cases):
            allowed, appends, fresh = {}, set(), False
            for user, client in {**users, "administrator": admin}.items():
                if not fresh:
                    admin.run("TERMINATE ALL; DROP STREAM IF EXISTS s; DROP TYPE IF EXISTS money;")
                    command("topic delete t-s --yes")
                    if before:
                        admin.run(before)
                count = stored()
                code = client.error_code(text, "/query" if title in ("SELECT", "PRINT") else "/ksql")
                allowed[user] = {0: "yes", REFUSED: "no"}.get(code, f"error {code}")
                if stored() != count:
                    appends.add(user)
                fresh = code == REFUSED
            assert all(allowed[user] == "yes" for user in appends) and not appends & {"no ACL", "Describe"}, (
                f"{title}: nothing is stored after a refusal, nor without Read or Write: {(allowed, appends)}"
            )
            rows.append([title, "yes" if appends else "no", *allowed.values()])
        count = stored()
        for text in OTHERS.values():
            users["no ACL"].error_code(text)
            admin.error_code(text)
        assert stored() == count, "the other statements store nothing"
        nobody = users["no ACL"]
        assert "INPUT" in str(admin.get("/status")) and nobody.get("/status") == (200, {"commandStatuses": {}})
        assert (admin.get("/status/stream/INPUT/create")[0], nobody.get("/status/stream/INPUT/create")[0]) == (200, 404)
        for text in ("SELECT * FROM inpud;", "INSERT INTO inpud VALUES (1);", "DROP STREAM inpud;", "DESCRIBE inpud;"):
            path = "/query" if text.startswith("SELECT") else "/ksql"
            suggests = ["INPUT" in str(client.post(path, {"ksql": text})) for client in (admin, nobody)]
            assert suggests == [True, False], f"{text} suggests only a name that the caller may see"
        admin.run("CREATE STREAM hidden WITH (KAFKA_TOPIC='unseen') AS SELECT * FROM input;")
        admin.run("CREATE STREAM twin (n INT) WITH (KAFKA_TOPIC='unseen', VALUE_FORMAT='JSON');")
        for text in (
            "DROP STREAM input;",
            "DROP STREAM twin;",
            "DROP STREAM twin DELETE TOPIC;",
            "PAUSE ALL;",
            "SELECT * FROM twin;",
        ):
            status, refusal = users["and Delete"].post("/query" if text.startswith("SELECT") else "/ksql", {"ksql": text})
            assert status >= 400 and not re.search("HIDDEN|unseen", str(refusal)), f"{text} names nothing that is hidden"
        reader = users["Read"]
        with (
            reader.query("SELECT * FROM input EMIT CHANGES;") as (_, pushed),
            reader.open("POST", "/query", {"ksql": "PRINT 't-input';"}, {}) as printed,
        ):
            assert command("acl remove --user u2 --topic t- --prefix --operation read --yes") == 0
            with pytest.raises(SqlError):
                list(pushed)
            assert "40301" in printed.read().decode(), "a running PRINT ends, too, when its caller loses Read"
    table = "".join(f"| {' | '.join(row)} |\n" for row in rows)
    if request.config.option.update:
        PAGE.write_text(TABLE.sub(table, PAGE.read_text()))
    assert table == TABLE.search(PAGE.read_text())[0], (
        f"the table of {PAGE.name}; `scripts/test.sh sql_rights -- --update` renews it"
    )
