"""A client of Connect's REST interface, and the records of topics as a connector's tests need them."""

import urllib.parse

import confluent_kafka
import confluent_kafka.admin

from lib.harness import poll_until
from lib.services import Http, Service

STRINGS = {"key.converter": "StringConverter", "value.converter": "StringConverter"}
PLAIN_JSON = {"key.converter": "StringConverter", "value.converter": "JsonConverter", "value.converter.schemas.enable": "false"}


class Connect(Http):
    """The methods take the name of a connector, and assert that the worker agrees."""

    @staticmethod
    def path(name, rest=""):
        return "/connectors/" + urllib.parse.quote(name, safe="") + rest

    def expect(self, statuses, method, path, body=None):
        status, answer = self.call(method, path, body)
        assert status in statuses, answer
        return answer

    def create(self, name, config):
        """Also replaces the settings of an existing connector."""
        return self.expect((200, 201), "PUT", self.path(name, "/config"), config)

    def refusal(self, config):
        """The message with which the settings are refused."""
        return self.expect((400,), "PUT", self.path("refused", "/config"), config)["message"]

    def example(self, plugin):
        """The settings of a plug-in's example in the catalogue. `plugin` is its class, or the last part of it."""
        [entry] = self.expect((200,), "GET", f"/connector-plugins?class={plugin}")
        return {"connector.class": entry["class"], **dict(line.split("=", 1) for line in entry["example"].splitlines())}

    def remove(self, name):
        self.expect((204,), "DELETE", self.path(name))

    def set_state(self, name, verb):
        """`verb` is pause, resume or stop."""
        self.expect((202, 204), "PUT", self.path(name, "/" + verb))

    def tasks(self, name):
        return self.expect((200,), "GET", self.path(name, "/status"))["tasks"]

    @staticmethod
    def without_own(offsets):
        """Without the members by which Millrace recognizes a replaced file or table."""
        own = ("head", "inode", "table_id", "last_rows", "server_start", "exact_times", "counts")
        return [{**e, "offset": {k: v for k, v in e["offset"].items() if k not in own}} for e in offsets]

    def kafka_offsets(self, name):
        return self.without_own(self.offsets(name))

    def offsets(self, name):
        return self.expect((200,), "GET", self.path(name, "/offsets"))["offsets"]

    def wait(self, name, condition, seconds=60):
        """Waits until `condition()` is true, and returns its value. Ends early if a task has failed."""
        found = []

        def done():
            found[:] = [condition()]
            return found[0] or any(task["state"] == "FAILED" for task in self.tasks(name))

        poll_until(done, seconds)
        assert found[0], self.tasks(name)
        return found[0]

    def await_task(self, name, state="RUNNING", says="", seconds=60):
        """Waits for a task in this state whose activity or trace contains `says`, and returns its status."""

        def fitting():
            return [t for t in self.tasks(name) if t["state"] == state and says in t.get("activity", "") + t.get("trace", "")]

        tasks = poll_until(fitting, seconds)
        assert tasks, self.tasks(name)
        return tasks[0]

    def committed(self, name):
        """The sum of a sink's committed offsets."""
        return sum(entry["offset"]["kafka_offset"] for entry in self.offsets(name))

    def await_committed(self, name, count, seconds=60):
        """Waits until the committed offsets of a sink add up to `count`."""
        self.wait(name, lambda: self.committed(name) == count, seconds)


class Worker(Service):
    """A worker as a process of its own. `http` is its Connect client."""

    def __init__(self, folder, bootstrap, settings=(), name="worker"):
        super().__init__(folder, "connect", bootstrap, [f"allowed.paths={folder}", *settings], name)
        self.http = Connect(self.http.url)


def produce(bootstrap, topic, records):
    """Each record is a value, or a dictionary of the arguments of Producer.produce()."""
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "queue.buffering.max.messages": 0, "linger.ms": 1})
    failures = []
    for record in records:
        arguments = record if isinstance(record, dict) else {"value": record}
        producer.produce(topic, on_delivery=lambda error, _: error and failures.append(error), **arguments)
    assert producer.flush(60) == 0 and not failures, failures


def produce_in_transactions(bootstrap, topic, transactions):
    """Commits each list of values to partition 0. A marker takes the offset after each list."""
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "transactional.id": "test"})
    producer.init_transactions(30)
    for values in transactions:
        producer.begin_transaction()
        for value in values:
            producer.produce(topic, value, partition=0)
        producer.commit_transaction(30)


def consume(bootstrap, topic):
    """All committed messages that the topic has now, in the order of each partition; none if it does not exist."""
    consumer = confluent_kafka.Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": "unused",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "fetch.wait.max.ms": 5,
        }
    )
    try:
        open_partitions = set(
            consumer.list_topics(timeout=30).topics.get(topic, confluent_kafka.admin.TopicMetadata()).partitions
        )
        consumer.assign(
            [confluent_kafka.TopicPartition(topic, index, confluent_kafka.OFFSET_BEGINNING) for index in open_partitions]
        )
        messages = []
        while open_partitions:
            assert (message := consumer.poll(30)) is not None, f"{topic} is not read to its end"
            if not message.error():
                messages.append(message)
            elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                open_partitions.discard(message.partition())
        return messages
    finally:
        consumer.close()
