"""S0-44: CREATE TABLE PERSON_MOVEMENTS keeps its state over a restart"""

from lib.harness import assert_becomes
from lib.services import await_services
from transcript import PATIENCE, follow


def test_table_after_restart(node):
    follow(node, "data/person_movements.sql")
    assert node.stop(PATIENCE) == 0, "the node stops"
    await_services(node.start())
    node.sql.run("INSERT INTO MOVEMENTS VALUES ('robin', 'London');")
    assert_becomes(
        lambda: node.sql.table("SELECT * FROM PERSON_MOVEMENTS;"),
        [["ada", 1, 1], ["robin", 3, 5]],
        "London is not a new location",
        seconds=PATIENCE,
    )
