"""A SQL server runs apart from the brokers; its statements and data are in the log"""

from transcript import PATIENCE, follow, sql_server


def run(checks, node):
    with sql_server(node, "apart") as first:
        follow(checks, node, "data/person_movements.sql", first.sql)
        checks.equal("the server stops", first.stop(PATIENCE), 0)
    with sql_server(node, "apart") as second:
        checks.becomes("another one with an empty disk has the table", lambda: second.sql.table("SELECT * FROM PERSON_MOVEMENTS;"),
                       [["ada", 1, 1], ["robin", 3, 4]], PATIENCE)
