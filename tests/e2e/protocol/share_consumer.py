"""A share consumer for test_share_groups.py. usage: share_consumer.py BOOTSTRAP_SERVERS"""

import os
import sys
import time

from confluent_kafka import KafkaException, ShareConsumer


def member(servers):
    """Prints the values that it has processed; the next poll accepts them. A kill usually comes before they are printed."""
    consumer = ShareConsumer(
        {
            "bootstrap.servers": servers,
            "group.id": "work",
            "log_level": 0,
            "fetch.wait.max.ms": 100,
            "reconnect.backoff.max.ms": 500,
        }
    )
    consumer.subscribe(["work"])
    parent = os.getppid()
    while os.getppid() == parent:
        try:
            values = [m.value() + b"\n" for m in consumer.poll(0.5) if not m.error()]
        except KafkaException:
            continue
        time.sleep(0.1)
        os.write(1, b"".join(values))


if __name__ == "__main__":
    member(sys.argv[1])
