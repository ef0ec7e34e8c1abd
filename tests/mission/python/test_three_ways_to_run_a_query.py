"""The same query by the command line, by POST /query and in headless mode

Open: the web interface
"""

from services import millrace
from sql_client import SqlServer
from transcript import HERE, PATIENCE, follow

QUERY = "SELECT widget_weight_g AS g FROM widgets WHERE colour='RED';"
PRINTED = (0, '{"G":100}\n{"G":150}\n')


def run(checks, node):
    follow(checks, node, "data/widgets.sql")
    checks.equal("command line", millrace(node, "sql", node.sql.url, "-o", "json", "-e", QUERY), PRINTED)
    checks.equal("POST /query", node.sql.rows(QUERY), [[100], [150]])
    file = node.folder / "queries.sql"
    file.write_text((HERE / "data/widgets.sql").read_text() + f"SET 'auto.offset.reset'='earliest'; CREATE STREAM red AS {QUERY}")
    with SqlServer(node.folder, f"127.0.0.1:{node.port}", ["ksql.service.id=headless"], "headless") as server:
        server.start(arguments=["--queries-file", file, *(f"--set={setting}" for setting in server.settings)])
        checks.becomes("--queries-file", lambda: millrace(node, "consume", "RED", "--exit-at-end"), PRINTED, PATIENCE)
        checks.that("which takes no statements", server.sql.post("/ksql", {"ksql": "SHOW STREAMS;"})[0] >= 400)
