"""S0-32: Three instances of an application split the partitions, and the state moves with them

tests/e2e/ecosystem/test_kafka_streams.py shows the same for Java.
"""

import pytest

from applications import Movies
from lib.harness import assert_becomes
from transcript import PATIENCE


def tasks(instance):
    print(file=instance.stdin, flush=True)
    return int(instance.stdout.readline())


@pytest.mark.builds("millrace", "millrace-streams-example")
def test_streams_scaling(node):
    movies = Movies(node, "scaled-films")
    with movies.instance() as first:
        movies.rate("one instance", range(3))
        with movies.instance() as second, movies.instance() as third:
            assert_becomes(
                lambda: [*map(tasks, (first, second, third))], [3] * 3, "each has a third of the tasks", seconds=PATIENCE
            )
            movies.rate("three instances", range(3, 5))
            first.stdin.close()
            assert first.wait(PATIENCE) == 0, "the first one stops"
            movies.rate("two instances", range(5, 9))
