"""A Kafka Streams application continues in clusters that are restored from points of its run, and counts each word once."""

import itertools
import threading

import pytest

from ecosystem.test_kafka_streams import Jvm, classes, counts_are_exact  # noqa: F401
from lib.peers.java_programs import Reader, send
from lib.tiering import cluster_id, read, with_defaults

POINTS = 20
SETTINGS = "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"
APPLICATION = (
    "words",
    "app",
    "classic",
    "processing.guarantee=exactly_once_v2",
    "repartition.purge.interval.ms=100",
    "session.timeout.ms=6000",
)


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
@pytest.mark.timeout(1800)
def test_the_counts_are_exact_after_each_restore(folder, classes):  # noqa: F811
    topics = {"app-sentences": {}, "app-counted": {}}
    with with_defaults(folder, *SETTINGS, **topics) as old, Jvm(old, "jvm") as jvm:
        is_over = threading.Event()

        def feed():
            for number in itertools.takewhile(lambda _: not is_over.wait(0.05), itertools.count()):
                send(old, "app-sentences", [(str(number), "ant bee asp")] * 10)

        jvm.start("first", *APPLICATION)
        assert jvm.reaches("first", "RUNNING")
        feeder = threading.Thread(target=feed)
        feeder.start()
        try:
            times = [old.rows("backup", "now")[0]["time"] for _ in range(POINTS) if not is_over.wait(1)]
        finally:
            is_over.set()
            feeder.join()
        jvm.command("close", "first")
        old_id = cluster_id(old)
        old.stop()

        for number, at in enumerate(times):
            with with_defaults(folder, *SETTINGS, name=f"new{number}") as new:
                new.rows("backup", "restore", "--from", old_id, "--at", at)
                words = b" ".join(read(new.servers, "app-sentences")).decode().split()
                jvm.servers = new.servers
                jvm.start(f"again{number}", *APPLICATION)
                with Reader(new, "app-counted") as reader:
                    counts_are_exact(f"the point of {at}", reader, words)
                jvm.command("close", f"again{number}")
