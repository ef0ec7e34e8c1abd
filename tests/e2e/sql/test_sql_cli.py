"""`millrace sql` in scripts and on a terminal (docs/reference/sql-cli.md), and the example of docs/guides/sql-user-functions.md."""

import json
import os
import pathlib
import re
import subprocess
import time

import pytest

from lib.harness import BINARY, OWN_ENVIRONMENT, ROOT, eventually, free_ports
from lib.platform.sql_terminal import Terminal
from lib.services import millrace

EXAMPLES = ROOT / "docs/examples"
COLUMNS = 60
SETUP = """SET 'auto.offset.reset'='earliest';  -- a comment; with a semicolon
CREATE STREAM orders (item STRING KEY, price DECIMAL(22, 2),
  tags MAP<STRING, ARRAY<STRING>>) WITH (KAFKA_TOPIC='${topic}', FORMAT='JSON', PARTITIONS=1);
INSERT INTO orders VALUES ('tea', 12345678901234567890.50, MAP('a' := ARRAY['x;
",]', NULL])); INSERT INTO orders (item, price) VALUES ('tea', 1);
CREATE TYPE point AS STRUCT<x INT>;
CREATE TABLE totals AS SELECT item, COUNT(*) AS n FROM orders GROUP BY item"""

pytestmark = pytest.mark.roles("registry", "sql")


@pytest.fixture
def settings(in_folder):
    """The server loads the example's functions."""
    os.mkdir("ext")
    flags = "-std=c11 -pedantic -Wall -Wextra -Werror -shared -fPIC -o ext/example.so".split()
    subprocess.run(["cc", *flags, f"-I{ROOT}/include", EXAMPLES / "sql_functions.c"], check=True)
    return [f"sql.ksql.extension.dir={in_folder}/ext"]


@pytest.fixture
def orders(node):
    expect(node, [node.sql.url, "-d", "topic=shop"], 0, "CTAS_TOTALS", SETUP)


def expect(node, words, code, pattern, given=""):
    found = millrace(node, "sql", *words, given=given)
    assert found[0] == code and re.search(pattern, found[1], re.S), f"{words[1:]} {given!r}: {code} {pattern!r}: {found}"


def test_scripts(node):
    def run(text, pattern, code=0, more=()):
        expect(node, [node.sql.url, *more], code, pattern, text)

    pathlib.Path("setup.sql").write_text(SETUP)
    run("", "Stream created.*CTAS_TOTALS", more=["-f", "setup.sql", "-d", "topic=shop"])
    run("SELECT * FROM orders", re.escape('| 12345678901234567890.50 | {a=[x;\\x0a",], null]}') + ".*Query terminated")
    run("SELECT price FROM orders", '^{"PRICE":12345678901234567890.50}\n$', more=["-o", "JSON", "--query-row-limit", 1])
    run(
        "SET 'auto.offset.reset'='earliest'; SET 'cache.max.bytes.buffering'='0'; OUTPUT JSON\n"
        "SELECT item, COUNT(*) n FROM orders GROUP BY item HAVING n < 2 EMIT CHANGES LIMIT 2",
        '"N":1}\n.*"N":null,"@tombstone":true}\n$',
    )
    run("SET CLI COLUMN-WIDTH 6; SET CLI WRAP OFF\nSELECT price FROM orders", r"\| 123\.\.\. \|\n\| 1\.00   \|")
    run("PRINT shop FROM BEGINNING LIMIT 1", "tea.*Topic printing ceased")
    run("PRINT shop", "^Topic printing ceased", more=["--query-timeout", 1500])
    run("DEFINE v='w'; SET 'ksql.variable.substitution.enable'='false'; SELECT '${v}' FROM orders LIMIT 1", r"\| \$\{v\} ")
    run(
        "SET 'ksql.streams.auto.offset.reset'='latest'; SET 'auto.offset.reset'='earliest'; SHOW PROPERTIES",
        r"reset +\| KSQL +\| earliest",
    )
    run("SHOW PROPERTIES", r"num\.stream\.threads +\| KSQL +\| +\|")
    run("DESCRIBE FUNCTION concat", r"TEXT\.\.\.\)")
    run(
        "SHOW TOPICS; SHOW STREAMS; SHOW TABLES; SHOW QUERIES; SHOW TYPES; DEFINE v='w'; SHOW VARIABLES; ASSERT TOPIC shop",
        r"shop +\| 1 +\| 1 .*ORDERS +\| shop +\| JSON.*TOTALS.*PERSISTENT.*POINT +\| STRUCT<.*v +\| w .*Topic shop exists",
    )
    run("DESCRIBE totals EXTENDED; EXPLAIN CTAS_TOTALS_0", r"ITEM +\| STRING \(primary key\).*Queries that write.*Execution plan")
    run("REQUEST PIPELINING ON\nREQUEST PIPELINING\nHELP\nEXIT\nnonsense;", "is ON.*RUN SCRIPT")
    listed = millrace(node, "sql", node.sql.url, "-o", "json", "-e", "SET 'auto.offset.reset'='latest'; SHOW TABLES")[1]
    assert json.loads(listed)["tables"][0]["name"] == "TOTALS", "JSON output has nothing else"

    run("SPOOL 'a b.txt'\nSHOW TYPES;\nSPOOL OFF\nSHOW TABLES;", "TOTALS")
    spooled = pathlib.Path("a b.txt").read_text()
    assert re.fullmatch("sql> SHOW TYPES;.*POINT.*SPOOL OFF\n", spooled, re.S), f"SPOOL copies input and output: {spooled}"

    pathlib.Path("wrong.sql").write_text("\nSELECT item,\n  cost FROM orders;\nSHOW TYPES;")
    pathlib.Path("loop.sql").write_text("RUN SCRIPT loop.sql")
    run("RUN SCRIPT 'wrong.sql';", r"^Error: wrong.sql: line 3:3: .*COST.*\n    cost FROM orders;\n    \^\n$", 5)
    run("RUN SCRIPT loop.sql", "nested too deeply", 1)
    run("RUN SCRIPT absent.sql", "absent.sql: No such file", 4)
    run("OUTPUT XML", "wrong arguments for OUTPUT", 2)
    run(f"SERVER http://ann:pw@127.0.0.1:{free_ports(1)[0]}", "http://127.0.0.1.*Is a SQL server running", 3)
    run(f"SERVER {node.registry.url}", "is not a SQL server", 3)
    run("VERSION", r"Millrace SQL (\S+)\nServer \1 at")
    run("DESC orders; INSERT INTO orders (item) VALUES ('rum')", r"ITEM +\| STRING \(key\).*Inserted 1 row into ORDERS")
    run("SET 'auto.ofset.reset'='earliest'", "Did you mean 'auto.offset.reset'", 5)
    run("SET 'ksql.dialect'='4'", "must be current or 5", 5)
    run("DELETE FROM totals WHERE item = 'tea'", "--key KEY --tombstone", 5)
    run("SET 'ksql.dialect'='5'; SELECT * FROM totals", "Query terminated", more=["--query-timeout", 1500])
    assert millrace(node, "produce", "shop", "-b", f"127.0.0.1:{node.port}", given="{\n[\n")[0] == 0
    run("SELECT * FROM orders", "offset 3 of shop-0.*invalid JSON", 5)
    run("SET 'ksql.fail.on.deserialization.error'='false'; SELECT * FROM orders", "Skipped 2 records")
    run("", "excludes", 2, ["--serve"])


def test_terminal(node, orders):
    with Terminal(node.folder, node.sql.url, columns=COLUMNS) as shell:
        shell.type("SELECT item, -- first\r", "-> ")
        shown = shell.enter("REPEAT('茶', 40) + CHR(27) + CHR(155) wide FROM orders LIMIT 1;")
        table = re.findall(r"^[|+].*[|+]", shown, re.M)
        widths = {len(line) + line.count("茶") for line in table}
        assert len(widths) == 1 and max(widths) <= COLUMNS and "".join(table).count("茶") == 40, (
            f"a table is aligned and fits: {shown}"
        )
        assert "\\x1b\\xc2\\x9b" in shown, "control characters of a record are escaped"
        assert "WIDE" in shell.enter("\x1b[A"), "Up repeats all lines of a statement"

        shell.type("desc\t", "DESCRIBE")
        shell.type(" t\t", "TABLES .*TOTALS .*DESCRIBE t")
        shell.type("ot\t", "TOTALS")
        assert "primary key" in shell.enter(";"), "Tab completes keywords and names"

        shell.type("SELECT\titem FROM orders EMIT CHANGES;\r", "Waiting for new rows.*ITEM.*Press CTRL-C to interrupt")
        node.sql.run("INSERT INTO orders (item, price) VALUES ('rum', 2);")
        shell.type("", "rum")
        assert "Query terminated" in shell.type("\x03", "sql> "), "Ctrl-C ends a push query"
        assert eventually(lambda: len(node.sql.run("SHOW QUERIES;")[0]["queries"]) == 1, 60), "also on the server"
        shell.type("DROP TABLE\r", "-> ")
        shell.type("exit\r", "not finished.*-> ")
        shell.type("totals;\x03", "sql> ")
        assert "TOTALS" in shell.enter("SHOW TABLES;"), "Ctrl-C discards a statement"
        assert "line 1:9: remove the comma" in shell.enter("SELECT a, FROM s;"), "an error does not end the shell"
        shell.enter("DEFINE password='hunter2';")
        shell.type("\x04", "")
        assert shell.process.wait(60) == 0, "Ctrl-D exits"

    with Terminal(node.folder, node.sql.url, columns=COLUMNS) as shell:
        history = shell.enter("history")
        assert "SHOW TABLES;" in history and "hunter2" not in history, "the history is kept, without secrets"
        shell.type("\x12SHO", "HOW TABLES")
        shell.type("\x03", "sql> ")
        assert shell.type("\x12DESCR\r", "primary key.*sql> "), "Ctrl-R searches it"
    assert os.stat(".millrace_sql_history").st_mode & 0o777 == 0o600, "only its owner reads it"


def test_user_functions(node, orders):
    tests = ["test", EXAMPLES / "sql_functions.sql"]
    expect(node, [*tests, "--extension-dir", "ext"], 0, "3 passed")
    expect(node, tests, 1, "REPEAT")
    expect(
        node,
        [node.sql.url],
        0,
        r"AGGREGATE.*WEIGHTED_AVG\(value DOUBLE, weight DOUBLE\) \| DOUBLE",
        "DESCRIBE FUNCTION weighted_avg",
    )
    expect(
        node,
        [node.sql.url, "-o", "json"],
        0,
        '{"A":null,"C":"teatea"}',
        "SELECT TRY(REPEAT(item, -1)) a, REPEAT(item, 2) c FROM orders LIMIT 1",
    )
    expect(node, [node.sql.url], 5, "REPEAT", "SELECT REPEAT(item, 2000000000) FROM orders LIMIT 1")
    pathlib.Path("ext/empty.so").touch()
    expect(
        node,
        [
            "--set",
            "ksql.extension.dir=ext",
            "--set",
            f"listeners=http://127.0.0.1:{free_ports(1)[0]}",
            "--set",
            "ksql.streams.state.dir=state",
        ],
        2,
        "user functions in ext/empty.so",
    )


def test_cut_results(node, orders):
    node.sql.run("CREATE STREAM many AS SELECT item, EXPLODE(GENERATE_SERIES(1, 100)) n FROM orders;")
    eventually(lambda: node.sql.rows("SELECT n FROM many LIMIT 1;"), 60)

    def shell(*words):
        return subprocess.Popen(
            [BINARY, "sql", node.sql.url, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=OWN_ENVIRONMENT
        )

    with shell("--query-timeout", "500", "-e", "SELECT RPAD('', 100000, RPAD('', 1000, 'x')) FROM many") as pull:
        pull.stdout.readline()
        time.sleep(0.6)  # the full pipe holds the query up
        assert b"--query-timeout" in pull.communicate(timeout=60)[1] and pull.returncode, (
            "the timeout of a pull query is an error"
        )
    with shell("-e", "PRINT shop FROM BEGINNING") as printing:
        printing.stdout.readline()
        node.stop()
        assert b"Error: " in printing.communicate(timeout=60)[1] and printing.returncode, (
            "so is the end of the server during PRINT"
        )
