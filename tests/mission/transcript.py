"""Follows the SQL files of sql/. README.md describes their format."""

import itertools
import json
import os
import pathlib
import re
import subprocess

from lib.harness import BINARY, assert_becomes, poll_until
from lib.platform.sql_client import SqlError, SqlServer
from lib.services import command_environment

HERE = pathlib.Path(__file__).resolve().parent / "sql"
PATIENCE = 60  # seconds
EVERY_UPDATE = {"cache.max.bytes.buffering": "0"}
STEP = re.compile(r"^(--\$ (?:.*\\\n)*.*|\w(?s:.*?);)\n((?:--[>~!] .*\n)*)", re.M)
SERVER_NUMBERS = itertools.count()


def sql_server(node, service, *settings):
    """A running SQL server in its own process, with an empty state directory."""
    return SqlServer(
        node.folder, f"127.0.0.1:{node.port}", [f"ksql.service.id={service}", *settings], f"sql{next(SERVER_NUMBERS)}"
    ).start()


def check_command(node, sql, command, mark, lines):
    environment = {
        **command_environment(node),
        "SQL": sql.url,
        "REST": node.rest.url,
        "MILLRACE_CONNECT_URL": node.worker.url,
        "FILES": f"{node.directory}/connect-files",
        "PATH": f"{pathlib.Path(BINARY).absolute().parent}:{os.environ['PATH']}",
    }
    pattern = lines[0] if mark == "~" else "^" + re.escape("\n".join(lines)) + "$" if mark else ""
    runs = []

    def as_expected():
        runs.append(
            subprocess.run(["bash", "-c", command], cwd=HERE, env=environment, capture_output=True, text=True, timeout=PATIENCE)
        )
        return runs[-1].returncode == 0 and re.search(pattern, runs[-1].stdout, re.S)

    assert poll_until(as_expected, PATIENCE) if mark else as_expected(), f"{command}: {runs[-1].stdout + runs[-1].stderr}"


def check_rows(sql, query, lines):
    expected = [json.loads(f"[{line}]") for line in lines]
    if "EMIT CHANGES" not in query:
        assert_becomes(lambda: sql.table(query), sorted(expected), query, seconds=PATIENCE)
        return
    with sql.query(query, EVERY_UPDATE) as (_, rows):
        assert list(rows if "LIMIT" in query else itertools.islice(rows, len(expected))) == expected, query


def check_statement(sql, statement, mark, lines):
    is_query = statement.startswith("SELECT")
    try:
        if is_query and mark != "!":
            return check_rows(sql, statement, lines)
        answer, refused = json.dumps((sql.rows if is_query else sql.run)(statement, EVERY_UPDATE)), False
    except SqlError as error:
        answer, refused = str(error), True
    assert refused == (mark == "!") and all(re.search(line, answer, re.S) for line in lines), f"{statement}: {answer}"


def follow(node, name, sql=None):
    """Runs a file on `sql`, by default the node's server."""
    text, sql = (HERE / name).read_text(), sql or node.sql
    if stray := re.search(r"^(?!-- |$).*", STEP.sub("", text), re.M):
        raise ValueError(f"{name}: this line belongs to no step: {stray[0]}")
    for step, expectation in STEP.findall(text):
        mark, lines = expectation[2:3], [line[4:] for line in expectation.splitlines()]
        if step.startswith("RUN SCRIPT"):
            follow(node, step.split("'")[1], sql)
        elif step.startswith("--$"):
            check_command(node, sql, step[4:].replace("\\\n--", ""), mark, lines)
        else:
            check_statement(sql, step, mark, lines)
