"""S3-12: A SQL server runs apart from the brokers; its statements and data are in the log"""

from lib.harness import assert_becomes
from transcript import PATIENCE, follow, sql_server


def test_separate_sql_server(node):
    with sql_server(node, "apart") as first:
        follow(node, "data/person_movements.sql", first.sql)
        assert first.stop(PATIENCE) == 0, "the server stops"
    with sql_server(node, "apart") as second:
        assert_becomes(
            lambda: second.sql.table("SELECT * FROM PERSON_MOVEMENTS;"),
            [["ada", 1, 1], ["robin", 3, 4]],
            "another one with an empty disk has the table",
            seconds=PATIENCE,
        )
