"""The commands of `millrace mirror`, for one mirror with the name "m"."""

import json
import subprocess

from lib.harness import BINARY, OWN_ENVIRONMENT, Broker, assert_becomes, poll_until
from lib.protocol.messages import ask, found

ONE_PARTITION_EACH = [
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
]


def millrace(*words):
    return subprocess.run(
        [BINARY, *map(str, words)], capture_output=True, text=True, stdin=subprocess.DEVNULL, env=OWN_ENVIRONMENT
    )


class Side(Broker):
    def __init__(self, folder, name, *settings):
        super().__init__(folder, name, settings=[*ONE_PARTITION_EACH, *settings])
        self.servers = f"127.0.0.1:{self.port}"

    def tool(self, *words):
        return millrace(*words, "-b", self.servers)

    def delete_records(self, topic, before):
        partitions = [{"PartitionIndex": 0, "Offset": before}]
        answer = ask(self.connect(), "DeleteRecords", 2, TimeoutMs=5000, Topics=[{"Name": topic, "Partitions": partitions}])
        assert list(found(answer, "LowWatermark")) == [before]


class Mirror:
    def __init__(self, servers, *options):
        self.options = ["-b", servers, "--json", *options]

    def attempt(self, verb, *words):
        return millrace("mirror", verb, "m", *words, *self.options)

    def __call__(self, verb, *words):
        """The rows of a command that must succeed."""
        done = self.attempt(verb, *words)
        assert done.returncode == 0, done.stdout + done.stderr
        return json.loads(done.stdout or "[]")

    def row(self, topic):
        return next((row for row in json.loads(self.attempt("status").stdout or "[]") if row["topic"] == topic), {})

    def await_copy(self, *topics):
        wanted = {"state": "following", "lag_records": 0, "lag_ms": 0, "problem": None}
        for topic in topics:
            assert_becomes(lambda: {key: value for key, value in self.row(topic).items() if key in wanted}, wanted, topic)

    def await_problem(self, topic, state, reason):
        def is_shown():
            row = self.row(topic)
            return row.get("state") == state and reason in (row["problem"] or "")

        assert poll_until(is_shown, 60, 0.2), self.row(topic)
