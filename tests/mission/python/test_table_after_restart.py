"""CREATE TABLE PERSON_MOVEMENTS keeps its state over a restart"""

from services import await_services
from transcript import PATIENCE, follow


def run(checks, node):
    follow(checks, node, "data/person_movements.sql")
    checks.equal("the node stops", node.stop(PATIENCE), 0)
    await_services(node.start())
    node.sql.run("INSERT INTO MOVEMENTS VALUES ('robin', 'London');")
    checks.becomes("London is not a new location", lambda: node.sql.table("SELECT * FROM PERSON_MOVEMENTS;"),
                   [["ada", 1, 1], ["robin", 3, 5]], PATIENCE)
