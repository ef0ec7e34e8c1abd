"""S0-48: A pull query gives the current value and ends; a push query gives all changes and continues"""

from transcript import follow

QUERY = "SELECT LOCATION_CHANGES FROM PERSON_MOVEMENTS WHERE PERSON='bo'"


def test_pull_and_push(node):
    follow(node, "data/person_movements.sql")
    with node.sql.query(f"{QUERY} EMIT CHANGES;", {"auto.offset.reset": "latest"}) as (_, changes):
        assert node.sql.rows(f"{QUERY};") == [], "a pull query does not wait for a row"
        for count in (1, 2, 3):
            node.sql.run("INSERT INTO MOVEMENTS VALUES ('bo', 'Hull');")
            assert next(changes) == [count], f"change {count} is pushed"
            assert node.sql.rows(f"{QUERY};") == [[count]], "and only that is pulled"
