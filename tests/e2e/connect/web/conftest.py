"""Fixtures for the connectors that speak HTTP."""

import json
import threading

import pytest

from lib.harness import assert_becomes
from lib.pipelines.connect import PLAIN_JSON, consume
from lib.targets.scripted import Scripted


class Source:
    """The connector `source`, on the worker of the fixture `sink`. It writes plain JSON."""

    def __init__(self, rig):
        self.rig, self.connect, self.config = rig, rig.connect, None

    @staticmethod
    def merged(parts):
        return {key: str(value) for part in [PLAIN_JSON, *parts] for key, value in part.items()}

    def create(self, *parts):
        self.config = self.merged(parts)
        self.connect.create("source", self.config)

    def refusal(self, *parts):
        return self.connect.refusal(self.merged(parts))

    def restart(self, kill=False):
        self.rig.worker.kill() if kill else self.rig.worker.stop()
        self.rig.worker.start()
        self.connect.create("source", self.config)

    def await_task(self, says, state="RUNNING"):
        return self.connect.await_task("source", state, says, 30)

    def messages(self, topic):
        return consume(self.rig.bootstrap, topic)

    def values(self, topic):
        return [json.loads(message.value()) for message in self.messages(topic)]

    def await_values(self, topic, expected):
        assert_becomes(lambda: self.values(topic), expected, f"the topic {topic}", 30)


class Load(threading.Thread):
    """A context in which {"id": 0}, {"id": 1}, ... are produced for a sink, up to 200 a second. `count` says how many."""

    def __init__(self, sink):
        super().__init__()
        self.sink, self.count, self.ended = sink, 0, threading.Event()

    def run(self):
        while not self.ended.wait(0.1):
            self.sink.produce([{"id": self.count + n} for n in range(20)])
            self.count += 20

    def __enter__(self):
        self.sink.create_topic(self.sink.topic)
        self.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.join()

    def await_progress(self):
        before = self.sink.committed()
        self.sink.connect.wait("sink", lambda: self.sink.committed() > before + 50, 120)

    def kill_worker_and(self, server, after_worker=lambda: None):
        """Each while the sink writes."""
        for _ in range(2):
            self.await_progress()
            self.sink.kill_and_start()
            after_worker()
        self.await_progress()
        server.kill()
        self.sink.await_activity("no answer from")
        server.start()
        self.await_progress()


@pytest.fixture
def source(sink):
    return Source(sink)


@pytest.fixture
def load(sink):
    return Load(sink)


@pytest.fixture
def web():
    with Scripted() as server:
        yield server
