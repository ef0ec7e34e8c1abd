"""S0-46: The same with EMIT CHANGES prints each change, until Ctrl-C

Erratum E4: the slide has a semicolon before EMIT CHANGES, as the error says
"""

from lib.platform.sql_terminal import Terminal
from transcript import follow

QUERY = "SELECT LOCATION_CHANGES, UNIQUE_LOCATIONS FROM PERSON_MOVEMENTS WHERE ROWKEY='robin'"


def test_push_query_in_shell(node):
    follow(node, "data/person_movements.sql")
    with Terminal(node.folder, node.sql.url) as terminal:
        shown = terminal.enter(f"{QUERY}; EMIT CHANGES;")
        assert "remove the ';'" in shown, "the stray semicolon is named"
        terminal.enter("SET 'auto.offset.reset'='earliest'; SET 'cache.max.bytes.buffering'='0';")
        terminal.type(f"{QUERY} EMIT CHANGES;\r", r"\W+".join("11223343") + r"\W+Press CTRL-C to interrupt")
        shown = terminal.type("\x03", "sql> $")
        assert "Query terminated" in shown, "Ctrl-C ends the query after 1,1 2,2 3,3 4,3"
