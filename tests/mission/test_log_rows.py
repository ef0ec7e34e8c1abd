"""What the talks say about the log itself, with librdkafka. others.toml has the rows."""

import confluent_kafka
from confluent_kafka import TopicPartition

from lib.pipelines.connect import consume


def test_keys_order_and_positions(broker):
    bootstrap = {"bootstrap.servers": f"127.0.0.1:{broker.port}", "log_level": 0}
    with broker.connect() as c:
        c.create_topic("clicks", 4)
    producers = [confluent_kafka.Producer({**bootstrap, "sticky.partitioning.linger.ms": 0}) for _ in range(3)]
    for n in range(1, 101):
        for who, producer in enumerate(producers):
            producer.produce("clicks", f"{who} {n}", f"key {n % 5}" if who else None, timestamp=n, headers={"n": str(n)})
    assert [producer.flush(60) for producer in producers] == [0, 0, 0]

    messages = consume(bootstrap["bootstrap.servers"], "clicks")
    assert len(messages) == 300 and all(m.headers() == [("n", b"%d" % m.timestamp()[1])] for m in messages)
    assert {m.partition() for m in messages if m.key() is None} == {0, 1, 2, 3}, "without a key: every partition"
    assert len({(m.key(), m.partition()) for m in messages if m.key()}) == 5, "a key has one partition"
    for partition in range(4):
        log = [m for m in messages if m.partition() == partition]
        assert [m.offset() for m in log] == list(range(len(log)))
        for who in (b"0", b"1", b"2"):
            times = [m.timestamp()[1] for m in log if m.value().startswith(who)]
            assert times == sorted(times), "in the order in which each producer has sent them"

    log = [m for m in messages if m.partition() == 0]
    readers = {name: confluent_kafka.Consumer({**bootstrap, "group.id": name}) for name in ("sally", "fred", "rick")}
    for offset, reader in enumerate(readers.values()):
        reader.assign([TopicPartition("clicks", 0, offset)])
        assert (message := reader.poll(60)).value() == log[offset].value()
        reader.commit(message, asynchronous=False)
    assert [reader.committed([TopicPartition("clicks", 0)], 60)[0].offset for reader in readers.values()] == [1, 2, 3]
    at_time = readers["rick"].offsets_for_times([TopicPartition("clicks", 0, 50)], 60)[0].offset
    assert at_time == next(m.offset() for m in log if m.timestamp()[1] >= 50)
    for reader in readers.values():
        reader.close()
