"""S0-33: The movie topology, in a program outside the broker: raw-movies and raw-ratings become rated-movies

tests/e2e/ecosystem/test_kafka_streams.py runs the slide's topology in Java.
Erratum E9: one aggregate replaces count, reduce and join, whose intermediate averages are wrong
Open: Confluent's SpecificAvroSerde, which is not on Maven Central; the values are JSON
"""

import pytest

from applications import Movies


@pytest.mark.builds("millrace", "millrace-streams-example")
def test_streams_movies(node):
    movies = Movies(node, "kafka-films")
    with movies.instance():
        movies.rate("each movie has its title and average", range(50))
