"""Three instances of an application split the partitions, and the state moves with them

tests/e2e/ecosystem/test_kafka_streams.py shows the same for Java.
"""

from applications import Movies
from transcript import PATIENCE


def tasks(instance):
    print(file=instance.stdin, flush=True)
    return int(instance.stdout.readline())


def run(checks, node):
    movies = Movies(checks, node, "scaled-films")
    with movies.instance() as first:
        movies.rate("one instance", range(3))
        with movies.instance() as second, movies.instance() as third:
            checks.becomes("each has a third of the tasks", lambda: [*map(tasks, (first, second, third))], [3] * 3, PATIENCE)
            movies.rate("three instances", range(3, 5))
            first.stdin.close()
            checks.equal("the first one stops", first.wait(PATIENCE), 0)
            movies.rate("two instances", range(5, 9))
