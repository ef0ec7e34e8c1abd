#!/usr/bin/env python3
"""Kafka Streams on three brokers: both group protocols, a changed topology, kafka-streams-groups, and exactly_once_v2 while
brokers are killed.

usage: build/zoo/venv/bin/python tests/e2e/ecosystem/test_kafka_streams.py [releases] [exactly-once] [--long] [--keep]
  --long   more records and kills, both group protocols, and three JVMs, of which one is killed, too
"""

import collections
import contextlib
import json
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile

from cluster_under_test import Cluster, Loopback
from harness import Checks, eventually
from kafka_platform import HERE, JARS, ZOO, Program, Reader, send

TOOLS = f"{ZOO}/java/tools/*"
SETTINGS = ["group.streams.initial.rebalance.delay.ms=500", "group.streams.num.standby.replicas=1",
            "group.streams.min.session.timeout.ms=15000", "group.streams.session.timeout.ms=15000",
            "transaction.state.log.num.partitions=4", "auto.create.topics.enable=false"]

checks = Checks()


class Jvm(Program):
    """StreamsPrograms.java."""

    def __init__(self, cluster, name):
        super().__init__(cluster.folder, name, "StreamsPrograms", classes=f"{TOOLS}:{cluster.folder}/classes")
        self.servers = cluster.servers

    def command(self, *words):
        """What the JVM printed until the command was done."""
        before = len(self.log())
        self.process.stdin.write(" ".join(words).encode() + b"\n")
        self.process.stdin.flush()
        if not eventually(lambda: "done\n" in self.log()[before:], 90):
            raise RuntimeError(f"{words} does not end: {self.log()[-1500:]}")
        return self.log()[before:]

    def start(self, name, topology, application, protocol, *settings):
        # Without a cache every input record has its own output record.
        self.command("start", name, topology, f"application.id={application}", f"group.protocol={protocol}", f"client.id={name}",
                     f"bootstrap.servers={self.servers}", f"state.dir={self.folder}/state/{name}", "commit.interval.ms=200",
                     "statestore.cache.max.bytes=0", f"application.server={name}:1", *settings)

    def reaches(self, name, state):
        return eventually(lambda: re.findall(rf"^{name} is (\w+)", self.log(), re.M)[-1:] == [state], 60, 0.1)

    def tool(self, *arguments):
        return self.command("tool", "--bootstrap-server", self.servers, *arguments)


def counts_are_exact(what, reader, words):
    """The counts of a word that occurs n times must be 1, 2, ..., n."""
    found = collections.defaultdict(list)
    for word, count in reader.until(lambda records: len(records) >= len(words), 120):
        found[word].append(int(count))
    wanted = {word: list(range(1, n + 1)) for word, n in collections.Counter(words).items()}
    return checks.that(what, found == wanted, f"{len(reader.records)} records for {len(words)} words")


def releases(cluster, jvm):
    """Three releases of one application. Each starts on an empty disk, and continues from the offsets and changelogs."""
    for topic in ("sentences", "counted", "initials"):
        cluster.create(f"app-{topic}", 2)
    words = []
    with Reader(cluster, "app-counted") as reader:
        def release(name, topology, protocol, what):
            send(cluster, "app-sentences", [(str(i), "ant bee asp") for i in range(20)])
            words.extend(["ant", "bee", "asp"] * 20)
            jvm.start(name, topology, "app", protocol)
            checks.that(f"the {name} release runs", jvm.reaches(name, "RUNNING"), jvm.log()[-1500:])
            counts_are_exact(what, reader, words)

        release("first", "words", "classic", "words are counted in a classic group")
        jvm.command("close", "first")
        release("second", "words", "streams", "a streams group takes over the offsets of the classic group")
        for option, expected in (("--state", r"app .* Stable +1"), ("--members", r"ACTIVE: 0:\[0, ?1\]; 1:\[0, ?1\]"),
                                 ("--offsets", r"app +app-sentences +1 ")):
            said = jvm.tool("--describe", "--group", "app", option)
            checks.that(f"kafka-streams-groups --describe {option}", re.search(expected, said), said)
        jvm.command("close", "second")
        release("third", "words-and-initials", "streams", "the empty group takes a changed topology and keeps its offsets")
        with Reader(cluster, "app-initials") as initials:
            counts_are_exact("the new subtopology gets only new records", initials, ["a", "b", "a"] * 20)
        jvm.command("close", "third")
    for arguments, expected in (("--list --state", r"app +Empty"),
                                ("--reset-offsets --group app --input-topic app-sentences --to-offset 3 --execute", r"app-sentences +1 +3"),
                                ("--delete-offsets --group app --input-topic app-sentences", r"app-sentences +1 +Successful"),
                                ("--delete --group app --delete-all-internal-topics", "was successful")):
        said = jvm.tool(*arguments.split())
        checks.that(f"kafka-streams-groups {arguments}", re.search(expected, said), said)
    checks.equal("the internal topics are deleted with the group", sorted(t for t in cluster.metadata().topics if t.startswith("app-")),
                 ["app-counted", "app-initials", "app-sentences"])


def exactly_once(cluster, jvms, protocol, rounds, records, new_jvm=None):
    """Three instances each of the word count and the movie topology. In each round a broker is killed while they work."""
    counter, rater = f"words-{protocol}", f"movies-{protocol}"
    for topic in (f"{counter}-sentences", f"{counter}-counted",
                  *(f"{rater}-{t}" for t in ("raw-movies", "movies", "raw-ratings", "average-ratings", "rated-movies"))):
        cluster.create(topic, 3)
    instances = [(i, f"{application}-{i}") for i in range(3) for application in (counter, rater)]

    def start(i):
        own = ["session.timeout.ms=15000", "num.standby.replicas=1"] if protocol == "classic" else []
        for application, topology in ((counter, "words"), (rater, "movies")):
            jvms[i].start(f"{application}-{i}", topology, application, protocol, "processing.guarantee=exactly_once_v2", *own)

    def not_running():
        return [name for i, name in instances if not jvms[i].reaches(name, "RUNNING")]

    def agree_on_hosts():
        said = {tuple(re.findall(rf"active {counter}-(\d), standbys 1", jvms[i].command("hosts", f"{counter}-{i}", "w0"))) for i in range(3)}
        return len(said) == 1 and said.pop()

    for i in range(3):
        start(i)
    checks.equal(f"{protocol}: six instances run", not_running(), [])
    checks.that(f"{protocol}: all instances know which of them has a key, and its standby", eventually(agree_on_hosts, 40, 0.3))

    dice, words, ratings = random.Random(1), [], collections.defaultdict(list)
    send(cluster, f"{rater}-raw-movies", [(None, f"{m}::Movie {m}") for m in range(50)])

    def feed():
        sentences = [[f"w{dice.randrange(100)}" for _ in range(4)] for _ in range(records // 2)]
        votes = [(dice.randrange(60), dice.randint(1, 10)) for _ in range(records // 2)]  # some of unknown movies
        words.extend(word for sentence in sentences for word in sentence)
        for movie, rating in votes:
            ratings[movie].append(rating)
        send(cluster, f"{rater}-raw-ratings", [(str(i), f"{movie},{rating}") for i, (movie, rating) in enumerate(votes)])
        send(cluster, f"{counter}-sentences", [(str(i), " ".join(sentence)) for i, sentence in enumerate(sentences)])

    with Reader(cluster, f"{counter}-counted") as reader:
        coordinator = cluster.nodes[1].coordinator(counter)[1]
        for n in range(rounds):
            victim = cluster.nodes[(coordinator - 1 + n) % 3 + 1]
            feed()
            eventually(lambda: False, dice.uniform(0.05, 0.4))  # somewhere in the next two transactions
            victim.kill()
            if new_jvm and n == rounds // 2:
                jvms[0].process.kill()
                jvms[0] = new_jvm(f"jvm-after-kill-{protocol}")
                start(0)
            feed()
            exact = counts_are_exact(f"{protocol}: {len(words)} words are counted exactly once, broker {victim.number} killed", reader, words)
            victim.spawn()
            if not exact or not checks.that("the broker is back", cluster.ready() and cluster.wait_full(f"{counter}-counted")):
                break

    averages = {str(m): {"ratings": len(r), "average": sum(r) / len(r)} for m, r in ratings.items()}
    rated = {m: {"title": f"Movie {m}", **average} for m, average in averages.items() if int(m) < 50}
    for topic, model in (("average-ratings", averages), ("rated-movies", rated)):
        def table(found):
            return {key: value and json.loads(value) for key, value in dict(found).items()}

        with Reader(cluster, f"{rater}-{topic}") as reader:
            checks.equal(f"{protocol}: {topic} equals the batch model", table(reader.until(lambda r, m=model: table(r) == m, 120)), model)
    checks.equal(f"{protocol}: all instances still run", not_running(), [])


def main():
    wanted = [a for a in sys.argv[1:] if not a.startswith("--")] or ["releases", "exactly-once"]
    folder = pathlib.Path(tempfile.mkdtemp(prefix="kafka-streams-"))
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", f"{JARS}/*:{TOOLS}", "-d", folder / "classes",
                    HERE / "StreamsPrograms.java"], check=True)
    cluster = Cluster(folder, Loopback(), settings=SETTINGS)
    try:
        cluster.start()
        checks.that("three brokers serve", cluster.ready())
        with Jvm(cluster, "jvm") as jvm:
            if "releases" in wanted:
                with checks.group("releases"):
                    releases(cluster, jvm)
            if "exactly-once" in wanted and "--long" not in sys.argv:
                with checks.group("exactly once"):
                    exactly_once(cluster, [jvm] * 3, "streams", rounds=1, records=1000)
        if "exactly-once" in wanted and "--long" in sys.argv:
            for protocol in ("streams", "classic"):
                with checks.group(f"exactly once, {protocol}"), contextlib.ExitStack() as stack:
                    def new_jvm(name, stack=stack):
                        return stack.enter_context(Jvm(cluster, name))

                    exactly_once(cluster, [new_jvm(f"jvm-{protocol}-{i}") for i in range(3)], protocol, 5, 5000, new_jvm)
    finally:
        cluster.stop()
    if "--keep" in sys.argv or checks.failed:
        print(f"# kept {folder}")
    else:
        shutil.rmtree(folder, ignore_errors=True)
    checks.finish()


if __name__ == "__main__":
    main()
