"""Millrace's libraries beside Java's, on generated cases. Each folder has a script `compare` that repeats one case."""

import subprocess

import pytest

from lib.programs import RELEASE, ROOT, passes

sizes = pytest.mark.parametrize(
    "more",
    [
        pytest.param([], id="short"),
        pytest.param(["--long"], id="long", marks=[pytest.mark.long_kafka, pytest.mark.timeout(3600)]),
    ],
)
pytestmark = [pytest.mark.differential, pytest.mark.clients("java-tools")]


@sizes
@pytest.mark.builds("millrace-avro-probe")
def test_avro(more):
    passes("tests/differential/avro/compare", *more)


@sizes
@pytest.mark.builds("millrace-streams-probe")
def test_stream_operators(more):
    passes("tests/differential/streams/compare", *more)


@pytest.mark.builds("millrace-streams-probe")
def test_a_response_without_a_partner_keeps_the_order_of_other_topics():
    passes("tests/differential/streams/compare", "1", "2800")


@sizes
@pytest.mark.builds("millrace-connect-probe")
def test_converters_and_transforms(more):
    passes("tests/differential/connect/compare", *more)


@sizes
def test_java_time(more):
    passes("tests/differential/java_time/compare", *more)


@pytest.mark.long_kafka
@pytest.mark.builds("test_sql")
def test_numbers_and_strings_of_the_jdk(folder):
    with (folder / "jdk.txt").open("w") as table:
        subprocess.run(["java", ROOT / "tests/sql/expressions/JdkCases.java", "2000"], stdout=table, check=True)
    assert "All tests passed" in passes(RELEASE / "test_sql", "expression tables*", EXPRESSION_TABLE=table.name)
