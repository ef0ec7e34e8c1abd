"""A pull query gives the current value and ends; a push query gives all changes and continues"""

from transcript import follow

QUERY = "SELECT LOCATION_CHANGES FROM PERSON_MOVEMENTS WHERE PERSON='bo'"


def run(checks, node):
    follow(checks, node, "data/person_movements.sql")
    with node.sql.query(f"{QUERY} EMIT CHANGES;", {"auto.offset.reset": "latest"}) as (_, changes):
        checks.equal("a pull query does not wait for a row", node.sql.rows(f"{QUERY};"), [])
        for count in (1, 2, 3):
            node.sql.run("INSERT INTO MOVEMENTS VALUES ('bo', 'Hull');")
            checks.equal(f"change {count} is pushed", next(changes), [count])
            checks.equal("and only that is pulled", node.sql.rows(f"{QUERY};"), [[count]])
