"""An idempotent and a transactional librdkafka producer that keep running while a cluster is repaired. Like a supervised application,
each is started again after a fatal error. At the end `millrace verify history` judges what a read_committed consumer gets."""

import threading

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from lib.clients.recorded_clients import History, clock
from lib.clusters.cluster_under_test import ADMIN
from lib.harness import eventually

TIMEOUT_SECONDS = 5


class Traffic:
    TOPIC = "traffic"

    def __init__(self, cluster):
        self.cluster, self.history = cluster, History(cluster.folder / "traffic.history")
        self.operations, self.losses, self.ending = [], [], threading.Event()
        self.progress = {self.send: 0, self.transact: 0}
        self.threads = [threading.Thread(target=self.run, args=[step], daemon=True) for step in self.progress]
        for thread in self.threads:
            thread.start()

    def run(self, step):
        while not self.ending.is_set():
            settings = {"enable.idempotence": True, "message.timeout.ms": TIMEOUT_SECONDS * 1000, "error_cb": lambda e: None}
            if step == self.transact:
                settings |= {"transactional.id": "traffic", "transaction.timeout.ms": 2 * TIMEOUT_SECONDS * 1000}
            producer = Producer({"bootstrap.servers": self.cluster.servers, **settings, **ADMIN})
            client = f"producer{self.history.value()}"
            try:
                if step == self.transact:
                    producer.init_transactions(TIMEOUT_SECONDS)
                while not self.ending.wait(0.05) and step(producer, client):
                    self.progress[step] += 1
            except KafkaException, SystemError:  # a fatal error during flush() arrives as the latter
                self.ending.wait(0.2)

    def invoke(self, **fields):
        self.operations.append(operation := {"result": "info", "from": clock(), **fields})
        return operation

    def send(self, producer, client, **transaction):
        item = [f"{self.TOPIC}-0", None, self.history.value()]
        operation = self.invoke(op="send", client=client, idempotent=True, items=[item], **transaction)

        def delivered(error, message):
            if not error:
                item[1] = message.offset()
                operation.update(result="ok", to=clock())

        producer.produce(self.TOPIC, b"%d" % item[2], partition=0, on_delivery=delivered)
        producer.flush(TIMEOUT_SECONDS)
        return operation["result"] == "ok"

    def transact(self, producer, client):
        number, commits = self.history.value(), self.progress[self.transact] % 2
        producer.begin_transaction()
        if not self.send(producer, client, txn=number):
            return False
        operation = self.invoke(op="txn_commit" if commits else "txn_abort", client=client, txn=number)
        (producer.commit_transaction if commits else producer.abort_transaction)(TIMEOUT_SECONDS)
        operation.update(result="ok", to=clock())
        return True

    def await_progress(self):
        before = dict(self.progress)
        assert eventually(lambda: all(self.progress[step] > before[step] + 2 for step in before), 90), "both producers work"

    def may_lose_since(self, moment):
        """What was acknowledged between `moment`, a value of clock(), and now may be missing. Aborted records must still not appear."""
        self.losses.append((moment, clock()))

    def stop(self):
        self.ending.set()
        for thread in self.threads:
            thread.join()

    def is_stable(self):
        found = self.cluster.at_leader(self.TOPIC, lambda c: (f := c.fetch(self.TOPIC, 0))["error"] == 0 and f)
        return found["stable"] == found["high"]

    def judge(self):
        try:
            self.await_progress()
        finally:
            self.stop()
        if self.losses:
            abort_hanging_transactions(self.cluster)
        assert eventually(self.is_stable, 90, 0.1), "no transaction stays open"
        for operation in self.operations:
            lost = any(since <= operation.get("to", 0) and operation["from"] <= until for since, until in self.losses)
            if lost and operation["op"] != "txn_abort":
                operation["result"] = "info"
                for item in operation.get("items", []):
                    item[1] = None
            self.history.add(**operation)
        began, items = (
            clock(),
            [[f"{self.TOPIC}-0", offset, int(value)] for offset, value in read_committed(self.cluster, self.TOPIC)],
        )
        self.history.add(op="poll", result="ok", client="reader", committed=True, items=items, **{"from": began, "to": clock()})
        self.history.judge("the traffic", complete=True)


def abort_hanging_transactions(cluster):
    """The step of "After records were lost" in docs/operating/recovery.md."""
    for row in cluster.asked("transaction", "find-hanging"):
        where = ["--topic", row["topic"], "--partition", row["partition"], "--start-offset", row["start_offset"]]
        cluster.must("transaction", "abort", *where, "--yes")


def read_committed(cluster, topic):
    """[(offset, value)] of partition 0, up to the last stable offset."""
    consumer = Consumer(
        {
            "bootstrap.servers": cluster.servers,
            "group.id": "reader",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "fetch.wait.max.ms": 50,
            **ADMIN,
        }
    )
    consumer.assign([TopicPartition(topic, 0, 0)])
    records = []
    while (message := consumer.poll(60)) is not None and not message.error():
        records.append((message.offset(), message.value()))
    consumer.close()
    assert message is not None and message.error().code() == KafkaError._PARTITION_EOF, f"{topic} is read to its end"
    return records
