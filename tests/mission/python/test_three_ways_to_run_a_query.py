"""S3-11: The same query by the command line, by POST /query and in headless mode

The fourth way, the console, is shown by test_the_sql_editor.
"""

from lib.harness import assert_becomes
from lib.platform.sql_client import SqlServer
from lib.services import millrace
from transcript import HERE, PATIENCE, follow

QUERY = "SELECT widget_weight_g AS g FROM widgets WHERE colour='RED';"
PRINTED = (0, '{"G":100}\n{"G":150}\n')


def test_three_ways_to_run_a_query(node):
    follow(node, "data/widgets.sql")
    assert millrace(node, "sql", node.sql.url, "-o", "json", "-e", QUERY) == PRINTED, "command line"
    assert node.sql.rows(QUERY) == [[100], [150]], "POST /query"
    file = node.folder / "queries.sql"
    file.write_text((HERE / "data/widgets.sql").read_text() + f"SET 'auto.offset.reset'='earliest'; CREATE STREAM red AS {QUERY}")
    with SqlServer(node.folder, f"127.0.0.1:{node.port}", ["ksql.service.id=headless"], "headless") as server:
        server.start(arguments=["--queries-file", file, *(f"--set={setting}" for setting in server.settings)])
        assert_becomes(lambda: millrace(node, "consume", "RED", "--exit-at-end"), PRINTED, "--queries-file", seconds=PATIENCE)
        assert server.sql.post("/ksql", {"ksql": "SHOW STREAMS;"})[0] >= 400, "which takes no statements"
