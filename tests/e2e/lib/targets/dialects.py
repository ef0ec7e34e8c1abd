"""Stands in for SQL Server, Oracle and Snowflake: sqlglot parses each statement in that dialect and translates it for PostgreSQL.

That shows the grammar, the order of the parameters and the rows that result. It shows nothing of the products' own drivers.
"""

import importlib
import pathlib
import re
import socketserver
import subprocess
import sys
import threading

from lib import zoo
from lib.targets.databases import odbc_driver

PRODUCTS = {"tsql": "Microsoft SQL Server", "oracle": "Oracle", "snowflake": "Snowflake"}
# What sqlglot parses, but leaves in a form that PostgreSQL lacks.
REST = {
    r"^ALTER SESSION SET TIME_?ZONE =": "SET TIME ZONE",
    r"^(ALTER SESSION|SET (DATEFORMAT|NOCOUNT|TEXTSIZE)) .*": "SELECT 1",
    r" FROM DUAL| NULLS FIRST| COLLATE Latin1\w+|\(MAX\)| CHAR(?=\))|(?<=BYTEA)\(\d+\)": "",
    r"\bNCHA?R\(": "CHR(",
    r"SYSUTCDATETIME\(\)|SYS_EXTRACT_UTC\(SYSTIMESTAMP\(\)\)": "now() AT TIME ZONE 'UTC'",
    r"^SELECT CURRENT_TIMESTAMP,": "SELECT now() AT TIME ZONE 'UTC',",
    r"\bBIT\b": "BOOLEAN",
    r"\bDATETIME2\b": "TIMESTAMP",
    r"\bTIMESTAMPLTZ\b": "TIMESTAMPTZ",
    r"\bRAW\(\d+\)": "BYTEA",
    r"%s": "?",
}


class Translator(socketserver.ThreadingTCPServer):
    """`driver` is the library for odbc.ini. `statements` has all that it was given, and `unparsed` those that sqlglot refused."""

    def __init__(self, folder, dialect):
        super().__init__(("127.0.0.1", 0), None)
        zoo.install("sqlglot")
        sys.path.append(str(zoo.BUILD / "sqlglot"))
        self.sqlglot = importlib.import_module("sqlglot")
        self.dialect, self.statements, self.unparsed, self.rest = dialect, [], [], dict(REST)
        self.driver, real = folder / "driver.so", odbc_driver("psqlodbca.so")
        source = pathlib.Path(__file__).with_name("dialect_driver.c")
        values = [f'-DPRODUCT="{PRODUCTS[dialect]}"', f"-DPORT={self.server_address[1]}"]
        linked = [f"-Wl,--no-as-needed,-rpath,{real.parent}", real]
        subprocess.run(["cc", "-shared", "-fPIC", *values, "-o", self.driver, source, *linked], check=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, _):
        with request.makefile(encoding="utf-8") as stream:
            self.statements.append(sql := stream.read())
        try:
            tree = self.sqlglot.parse_one(sql, read=self.dialect)
        except self.sqlglot.errors.SqlglotError as error:
            self.unparsed.append(f"{sql}: {error}")
            return
        # sqlglot passes a statement that it does not know on as a Command. For Oracle it knows no ALTER SESSION.
        if isinstance(tree, self.sqlglot.exp.Command) and not (self.dialect == "oracle" and sql.startswith("ALTER SESSION")):
            self.unparsed.append(sql)
        # PostgreSQL takes each parameter in VALUES for a text.
        for number in re.findall(r"column(\d+) AS BINARY", sql):
            for row in tree.find(self.sqlglot.exp.Values).expressions:
                row.expressions[int(number) - 1].replace(self.sqlglot.exp.cast("?", "varbinary"))
        sql = tree.sql("postgres")
        for pattern, replacement in self.rest.items():
            sql = re.sub(pattern, replacement, sql)
        request.sendall(sql.encode())

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
