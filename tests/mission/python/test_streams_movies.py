"""The movie topology, in a program outside the broker: raw-movies and raw-ratings become rated-movies

tests/e2e/ecosystem/test_kafka_streams.py runs the slide's topology in Java.
Erratum E9: one aggregate replaces count, reduce and join, whose intermediate averages are wrong
Open: Confluent's SpecificAvroSerde, which is not on Maven Central; the values are JSON
"""

from applications import Movies


def run(checks, node):
    movies = Movies(checks, node, "kafka-films")
    with movies.instance():
        movies.rate("each movie has its title and average", range(50))
