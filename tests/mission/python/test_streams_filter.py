"""Kafka Streams and Millrace's streams library filter the red widgets alike

Erratum E5: the talk's sample event has no colour; ours has one
"""

from applications import EXAMPLE, application
from registry_clients import BUILD
from services import millrace
from transcript import HERE

JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", BUILD / "java/platform/*", HERE / "RedWidgets.java"]


def run(checks, node):
    widgets = (HERE / "data/widgets.txt").read_text().splitlines(keepends=True)
    millrace(node, "produce", "widgets", given="".join(widgets))
    for topic, command in (("widgets_red", [EXAMPLE, "widgets"]), ("widgets_red_java", JAVA)):
        millrace(node, "topic", "create", topic)
        with application(node, command):
            checks.equal(topic, millrace(node, "consume", topic, "-n", 2), (0, widgets[0] + widgets[3]))
