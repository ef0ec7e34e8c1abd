#!/usr/bin/env python3
"""`millrace sql` in scripts and on a terminal (docs/sql-cli.md), and the example of docs/sql-user-functions.md."""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import time

from harness import BINARY, OWN_ENVIRONMENT, ROOT, Checks, eventually, free_ports
from services import millrace
from sql_client import start_sql_platform
from sql_terminal import Terminal

checks = Checks()
EXAMPLES = ROOT / "docs/examples"
COLUMNS = 60
SETUP = """SET 'auto.offset.reset'='earliest';  -- a comment; with a semicolon
CREATE STREAM orders (item STRING KEY, price DECIMAL(22, 2),
  tags MAP<STRING, ARRAY<STRING>>) WITH (KAFKA_TOPIC='${topic}', FORMAT='JSON', PARTITIONS=1);
INSERT INTO orders VALUES ('tea', 12345678901234567890.50, MAP('a' := ARRAY['x;
",]', NULL])); INSERT INTO orders (item, price) VALUES ('tea', 1);
CREATE TYPE point AS STRUCT<x INT>;
CREATE TABLE totals AS SELECT item, COUNT(*) AS n FROM orders GROUP BY item"""


def expect(node, words, code, pattern, given=""):
    found = millrace(node, "sql", *words, given=given)
    checks.that(f"{words[1:]} {given!r}: {code} {pattern!r}", found[0] == code and re.search(pattern, found[1], re.S), found)


def scripts(node):
    def run(text, pattern, code=0, more=()):
        expect(node, [node.sql.url, *more], code, pattern, text)

    pathlib.Path("setup.sql").write_text(SETUP)
    run("", "Stream created.*CTAS_TOTALS", more=["-f", "setup.sql", "-d", "topic=shop"])
    run("SELECT * FROM orders", re.escape('| 12345678901234567890.50 | {a=[x;\\x0a",], null]}') + ".*Query terminated")
    run("SELECT price FROM orders", '^{"PRICE":12345678901234567890.50}\n$', more=["-o", "JSON", "--query-row-limit", 1])
    run("SET 'auto.offset.reset'='earliest'; SET 'cache.max.bytes.buffering'='0'; OUTPUT JSON\n"
        "SELECT item, COUNT(*) n FROM orders GROUP BY item HAVING n < 2 EMIT CHANGES LIMIT 2", '"N":1}\n.*"N":null,"@tombstone":true}\n$')
    run("SET CLI COLUMN-WIDTH 6; SET CLI WRAP OFF\nSELECT price FROM orders", r"\| 123\.\.\. \|\n\| 1\.00   \|")
    run("PRINT shop FROM BEGINNING LIMIT 1", "tea.*Topic printing ceased")
    run("PRINT shop", "^Topic printing ceased", more=["--query-timeout", 1500])
    run("DEFINE v='w'; SET 'ksql.variable.substitution.enable'='false'; SELECT '${v}' FROM orders LIMIT 1", r"\| \$\{v\} ")
    run("SET 'ksql.streams.auto.offset.reset'='latest'; SET 'auto.offset.reset'='earliest'; SHOW PROPERTIES", r"reset +\| KSQL +\| earliest")
    run("DESCRIBE FUNCTION concat", r"TEXT\.\.\.\)")
    run("SHOW TOPICS; SHOW STREAMS; SHOW TABLES; SHOW QUERIES; SHOW TYPES; DEFINE v='w'; SHOW VARIABLES; ASSERT TOPIC shop",
        r"shop +\| 1 +\| 1 .*ORDERS +\| shop +\| JSON.*TOTALS.*PERSISTENT.*POINT +\| STRUCT<.*v +\| w .*Topic shop exists")
    run("DESCRIBE totals EXTENDED; EXPLAIN CTAS_TOTALS_0", r"ITEM +\| STRING \(primary key\).*Queries that write.*Execution plan")
    run("REQUEST PIPELINING ON\nREQUEST PIPELINING\nHELP\nEXIT\nnonsense;", "is ON.*RUN SCRIPT")
    listed = millrace(node, "sql", node.sql.url, "-o", "json", "-e", "SET 'auto.offset.reset'='latest'; SHOW TABLES")[1]
    checks.equal("JSON output has nothing else", json.loads(listed)["tables"][0]["name"], "TOTALS")

    run("SPOOL 'a b.txt'\nSHOW TYPES;\nSPOOL OFF\nSHOW TABLES;", "TOTALS")
    spooled = pathlib.Path("a b.txt").read_text()
    checks.that("SPOOL copies input and output", re.fullmatch("sql> SHOW TYPES;.*POINT.*SPOOL OFF\n", spooled, re.S), spooled)

    pathlib.Path("wrong.sql").write_text("\nSELECT item,\n  cost FROM orders;\nSHOW TYPES;")
    pathlib.Path("loop.sql").write_text("RUN SCRIPT loop.sql")
    run("RUN SCRIPT 'wrong.sql';", r"^Error: wrong.sql: line 3:3: .*COST.*\n    cost FROM orders;\n    \^\n$", 5)
    run("RUN SCRIPT loop.sql", "nested too deeply", 1)
    run("RUN SCRIPT absent.sql", "absent.sql: No such file", 4)
    run("OUTPUT XML", "wrong arguments for OUTPUT", 2)
    run(f"SERVER http://ann:pw@127.0.0.1:{free_ports(1)[0]}", "http://127.0.0.1.*Is a SQL server running", 3)
    run("", "excludes", 2, ["--serve"])


def terminal(node):
    with Terminal(node.folder, node.sql.url, columns=COLUMNS) as shell:
        shell.type("SELECT item, -- first\r", "-> ")
        shown = shell.enter("REPEAT('茶', 40) + CHR(27) + CHR(155) wide FROM orders LIMIT 1;")
        table = re.findall(r"^[|+].*[|+]", shown, re.M)
        widths = {len(line) + line.count("茶") for line in table}
        checks.that("a table is aligned and fits", len(widths) == 1 and max(widths) <= COLUMNS and "".join(table).count("茶") == 40, shown)
        checks.that("control characters of a record are replaced", "\\x1b?" in shown, shown)
        checks.that("Up repeats all lines of a statement", "WIDE" in shell.enter("\x1b[A"))

        shell.type("desc\t", "DESCRIBE")
        shell.type(" t\t", "TABLES .*TOTALS .*DESCRIBE t")
        shell.type("ot\t", "TOTALS")
        checks.that("Tab completes keywords and names", "primary key" in shell.enter(";"))

        shell.type("SELECT\titem FROM orders EMIT CHANGES;\r", "ITEM.*Press CTRL-C to interrupt")
        node.sql.run("INSERT INTO orders (item, price) VALUES ('rum', 2);")
        shell.type("", "rum")
        checks.that("Ctrl-C ends a push query", "Query terminated" in shell.type("\x03", "sql> "))
        checks.that("also on the server", eventually(lambda: len(node.sql.run("SHOW QUERIES;")[0]["queries"]) == 1, 60))
        shell.type("DROP TABLE\r", "-> ")
        shell.type("totals;\x03", "sql> ")
        checks.that("Ctrl-C discards a statement", "TOTALS" in shell.enter("SHOW TABLES;"))
        checks.that("an error does not end the shell", "line 1:9: remove the comma" in shell.enter("SELECT a, FROM s;"))
        shell.enter("DEFINE password='hunter2';")
        shell.type("\x04", "")
        checks.equal("Ctrl-D exits", shell.process.wait(60), 0)

    with Terminal(node.folder, node.sql.url, columns=COLUMNS) as shell:
        history = shell.enter("history")
        checks.that("the history is kept, without secrets", "SHOW TABLES;" in history and "hunter2" not in history, history)
        checks.that("Ctrl-R searches it", shell.type("\x12DESCR\r", "primary key.*sql> "))
    checks.equal("only its owner reads it", os.stat(".millrace_sql_history").st_mode & 0o777, 0o600)


def user_functions(node):
    tests = ["test", EXAMPLES / "sql_functions.sql"]
    expect(node, [*tests, "--extension-dir", "ext"], 0, "3 passed")
    expect(node, tests, 1, "REPEAT")
    expect(node, [node.sql.url], 0, r"AGGREGATE.*WEIGHTED_AVG\(value DOUBLE, weight DOUBLE\) \| DOUBLE", "DESCRIBE FUNCTION weighted_avg")
    expect(node, [node.sql.url, "-o", "json"], 0, '{"A":null,"B":null,"C":"teatea"}',
           "SELECT REPEAT(item, -1) a, REPEAT(item, 2000000000) b, REPEAT(item, 2) c FROM orders LIMIT 1")
    pathlib.Path("ext/empty.so").touch()
    expect(node, ["--set", "ksql.extension.dir=ext", "--set", f"listeners=http://127.0.0.1:{free_ports(1)[0]}",
                  "--set", "ksql.streams.state.dir=state"], 2, "user functions in ext/empty.so")


def cut_results(node):
    node.sql.run("CREATE STREAM many AS SELECT item, EXPLODE(GENERATE_SERIES(1, 100)) n FROM orders;")
    eventually(lambda: node.sql.rows("SELECT n FROM many LIMIT 1;"), 60)

    def shell(*words):
        return subprocess.Popen([BINARY, "sql", node.sql.url, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=OWN_ENVIRONMENT)

    with shell("--query-timeout", "500", "-e", "SELECT RPAD('', 100000, RPAD('', 1000, 'x')) FROM many") as pull:
        pull.stdout.readline()
        time.sleep(0.6)  # the full pipe holds the query up
        checks.that("the timeout of a pull query is an error", b"--query-timeout" in pull.communicate(timeout=60)[1] and pull.returncode)
    with shell("-e", "PRINT shop FROM BEGINNING") as printing:
        printing.stdout.readline()
        node.stop()
        checks.that("so is the end of the server during PRINT", b"Error: " in printing.communicate(timeout=60)[1] and printing.returncode)


def main():
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.mkdir("ext")
        subprocess.run(["cc", *"-std=c11 -pedantic -Wall -Wextra -Werror -shared -fPIC -o ext/example.so".split(),
                        f"-I{ROOT}/include", EXAMPLES / "sql_functions.c"], check=True)
        with start_sql_platform(folder, [f"sql.ksql.extension.dir={folder}/ext"]) as node:
            for part in (scripts, terminal, user_functions, cut_results):
                with checks.group(part.__name__):
                    part(node)
    checks.finish()


if __name__ == "__main__":
    main()
