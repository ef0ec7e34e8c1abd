"""Copies a topic in transactions with librdkafka; see "Copiers" in tests/zoo/README.md."""

import os
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition


def give_up(why):
    print(why, file=sys.stderr, flush=True)
    os._exit(1)


def copy(bootstrap, source, output, name, protocol, size):
    base = {"bootstrap.servers": bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 500}
    producer = Producer({**base, "transactional.id": name})
    producer.list_topics(output)  # else the first transaction waits a second for the metadata
    producer.init_transactions()
    classic = {"group.instance.id": name, "session.timeout.ms": 6000, "heartbeat.interval.ms": 500}
    consumer = Consumer(
        {
            **base,
            "group.id": output,
            "group.protocol": protocol,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            **(classic if protocol == "classic" else {}),
        }
    )
    polled = []

    def on_revoke(_, revoked):
        polled[:] = [m for m in polled if m.partition() not in {p.partition for p in revoked}]

    consumer.subscribe([source], on_revoke=on_revoke)
    while True:
        message = consumer.poll(0.1)
        if message is not None:
            if message.error():
                raise KafkaException(message.error())
            polled.append(message)
        if not polled or (len(polled) < int(size) and message is not None):
            continue
        membership = consumer.consumer_group_metadata()
        producer.begin_transaction()
        for m in polled:
            producer.produce(output, m.value(), m.key(), int(m.key()))
        offsets = {m.partition(): m.offset() + 1 for m in polled}
        polled.clear()
        producer.flush()
        print(flush=True)
        if not sys.stdin.readline():
            return
        # The call sometimes ignores its timeout.
        watchdog = threading.Timer(20, give_up, ["send_offsets_to_transaction hangs"])
        watchdog.start()
        producer.send_offsets_to_transaction([TopicPartition(source, *at) for at in offsets.items()], membership)
        watchdog.cancel()
        producer.commit_transaction()


try:
    copy(*sys.argv[1:])
except KafkaException as error:
    give_up(error)
