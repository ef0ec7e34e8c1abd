"""S0-31: Kafka Streams and Millrace's streams library filter the red widgets alike

Erratum E5: the talk's sample event has no colour; ours has one
"""

import pathlib

import pytest

from applications import EXAMPLE, application
from lib.services import millrace
from lib.zoo import BUILD
from transcript import HERE

JAVA = [
    "java",
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    "-cp",
    BUILD / "java/platform/*",
    pathlib.Path(__file__).with_name("RedWidgets.java"),
]


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
@pytest.mark.builds("millrace", "millrace-streams-example")
def test_streams_filter(node):
    widgets = (HERE / "data/widgets.txt").read_text().splitlines(keepends=True)
    millrace(node, "produce", "widgets", given="".join(widgets))
    for topic, command in (("widgets_red", [EXAMPLE, "widgets"]), ("widgets_red_java", JAVA)):
        millrace(node, "topic", "create", topic)
        with application(node, command):
            assert millrace(node, "consume", topic, "-n", 2) == (0, widgets[0] + widgets[3]), topic
