"""Kafka Streams on three brokers: both group protocols, a changed topology, kafka-streams-groups, and exactly_once_v2 while
brokers are killed.
"""

import collections
import json
import random
import re
import time

import pytest

from lib.harness import Connection, poll_until
from lib.mirrors import Mirror
from lib.peers.apache_kafka import Kafka
from lib.peers.java_programs import Reader, send
from lib.peers.streams_programs import Jvm, compile_into, counts_are_exact

SETTINGS = [
    "group.streams.initial.rebalance.delay.ms=500",
    "group.streams.num.standby.replicas=1",
    "group.streams.min.session.timeout.ms=15000",
    "group.streams.session.timeout.ms=15000",
    "transaction.state.log.num.partitions=4",
    "auto.create.topics.enable=false",
]

pytestmark = [pytest.mark.kafka, pytest.mark.clients("java-tools"), pytest.mark.timeout(900), pytest.mark.settings(*SETTINGS)]


@pytest.fixture
def classes(folder):
    compile_into(folder)


@pytest.fixture
def jvm(cluster, classes):
    with Jvm(cluster, "jvm") as started:
        yield started


def test_an_application_moves_from_kafka_with_its_state(folder, cluster, jvm):
    """It first keeps its local stores, whose checkpoints have Kafka's offsets, and then restores them from the changelog."""
    words = []

    def run(where, name):
        send(where, "app-sentences", [(str(i), "ant bee asp") for i in range(20)])
        words.extend(["ant", "bee", "asp"] * 20)
        jvm.servers = where.servers
        jvm.start(name, "words", "app", "classic", "processing.guarantee=exactly_once_v2")
        with Reader(where, "app-counted") as reader:
            counts_are_exact(f"{name}: {jvm.log()[-1500:]}", reader, words)
        jvm.command("close", name)

    with Kafka(folder) as kafka:
        kafka.format()
        with Connection(kafka.spawn().wait().port, 60) as c:
            assert c.create_topic("app-sentences", 2) == 0 == c.create_topic("app-counted", 2)
        mirror = Mirror(cluster.servers)
        mirror("create", "--source", kafka.servers)
        run(kafka, "same-disk")
        mirror("promote", "--timeout", 120)
    run(cluster, "same-disk")
    run(cluster, "empty-disk")


def test_releases(cluster, jvm):
    """Three releases of one application. Each starts on an empty disk, and continues from the offsets and changelogs."""
    for topic in ("sentences", "counted", "initials"):
        cluster.create(f"app-{topic}", 2)
    words = []
    with Reader(cluster, "app-counted") as reader:

        def release(name, topology, protocol, what):
            send(cluster, "app-sentences", [(str(i), "ant bee asp") for i in range(20)])
            words.extend(["ant", "bee", "asp"] * 20)
            jvm.start(name, topology, "app", protocol)
            assert jvm.reaches(name, "RUNNING"), f"the {name} release runs: {jvm.log()[-1500:]}"
            counts_are_exact(what, reader, words)

        release("first", "words", "classic", "words are counted in a classic group")
        jvm.command("close", "first")
        release("second", "words", "streams", "a streams group takes over the offsets of the classic group")
        for option, expected in (
            ("--state", r"app .* Stable +1"),
            ("--members", r"ACTIVE: 0:\[0, ?1\]; 1:\[0, ?1\]"),
            ("--offsets", r"app +app-sentences +1 "),
            ("--topology", r"Sink: .*app-counted"),
        ):
            said = jvm.tool("--describe", "--group", "app", option)
            assert re.search(expected, said), f"kafka-streams-groups --describe {option}: {said}"
        jvm.command("close", "second")
        release("third", "words-and-initials", "streams", "the empty group takes a changed topology and keeps its offsets")
        with Reader(cluster, "app-initials") as initials:
            counts_are_exact("the new subtopology gets only new records", initials, ["a", "b", "a"] * 20)
        jvm.command("close", "third")
    for arguments, expected in (
        ("--list --state", r"app +Empty"),
        ("--reset-offsets --group app --input-topic app-sentences --to-offset 3 --execute", r"app-sentences +1 +3"),
        ("--delete-offsets --group app --input-topic app-sentences", r"app-sentences +1 +Successful"),
        ("--delete --group app --delete-all-internal-topics", "was successful"),
    ):
        said = jvm.tool(*arguments.split())
        assert re.search(expected, said), f"kafka-streams-groups {arguments}: {said}"
    assert sorted(t for t in cluster.metadata().topics if t.startswith("app-")) == [
        "app-counted",
        "app-initials",
        "app-sentences",
    ], "the internal topics are deleted with the group"


def test_a_static_member_is_restarted_without_a_rebalance(cluster, jvm):
    def group_epoch():
        return re.search(r"Stable +(\d+)", jvm.tool("--describe", "--group", "app", "--state", "--verbose")).group(1)

    for topic in "sentences", "counted":
        cluster.create(f"app-{topic}", 2)
    words, epochs = [], set()
    with Reader(cluster, "app-counted") as reader:
        for _ in range(2):
            jvm.start("host", "words", "app", "streams", "group.instance.id=host-1", "processing.guarantee=exactly_once_v2")
            send(cluster, "app-sentences", [(str(i), "ant bee") for i in range(20)])
            words.extend(["ant", "bee"] * 20)
            counts_are_exact(jvm.log()[-1500:], reader, words)
            epochs.add(group_epoch())
            jvm.command("stop", "host")
    assert len(epochs) == 1


def exactly_once(cluster, jvms, protocol, rounds, records, new_jvm=None):
    """Three instances each of the word count and the movie topology. In each round a broker is killed while they work."""
    counter, rater = f"words-{protocol}", f"movies-{protocol}"
    for topic in (
        f"{counter}-sentences",
        f"{counter}-counted",
        *(f"{rater}-{t}" for t in ("raw-movies", "movies", "raw-ratings", "average-ratings", "rated-movies")),
    ):
        cluster.create(topic, 3)
    instances = [(i, f"{application}-{i}") for i in range(3) for application in (counter, rater)]

    def start(i):
        own = ["session.timeout.ms=15000", "num.standby.replicas=1"] if protocol == "classic" else []
        for application, topology in ((counter, "words"), (rater, "movies")):
            jvms[i].start(f"{application}-{i}", topology, application, protocol, "processing.guarantee=exactly_once_v2", *own)

    def not_running():
        return [name for i, name in instances if not jvms[i].reaches(name, "RUNNING")]

    def agree_on_hosts():
        said = {
            tuple(re.findall(rf"active {counter}-(\d), standbys 1", jvms[i].command("hosts", f"{counter}-{i}", "w0")))
            for i in range(3)
        }
        return len(said) == 1 and said.pop()

    for i in range(3):
        start(i)
    assert not_running() == [], f"{protocol}: six instances run"
    assert poll_until(agree_on_hosts, 40, 0.3), f"{protocol}: all instances know which of them has a key, and its standby"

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
            time.sleep(dice.uniform(0.05, 0.4))  # somewhere in the next two transactions
            victim.kill()
            if new_jvm and n == rounds // 2:
                jvms[0].process.kill()
                jvms[0] = new_jvm(f"jvm-after-kill-{protocol}")
                start(0)
            feed()
            counts_are_exact(
                f"{protocol}: {len(words)} words are counted exactly once, broker {victim.number} killed", reader, words
            )
            victim.spawn()
            assert cluster.ready() and cluster.wait_full(f"{counter}-counted"), "the broker is back"

    averages = {str(m): {"ratings": len(r), "average": sum(r) / len(r)} for m, r in ratings.items()}
    rated = {m: {"title": f"Movie {m}", **average} for m, average in averages.items() if int(m) < 50}
    for topic, model in (("average-ratings", averages), ("rated-movies", rated)):

        def table(found):
            return {key: value and json.loads(value) for key, value in dict(found).items()}

        with Reader(cluster, f"{rater}-{topic}") as reader:
            assert table(reader.until(lambda r, m=model: table(r) == m, 120)) == model, (
                f"{protocol}: {topic} equals the batch model"
            )
    assert not_running() == [], f"{protocol}: all instances still run"


def test_exactly_once(cluster, jvm):
    exactly_once(cluster, [jvm] * 3, "streams", rounds=1, records=1000)


@pytest.mark.long_kafka
@pytest.mark.parametrize("protocol", ["streams", "classic"])
def test_exactly_once_while_a_jvm_is_killed(cluster, classes, protocol):
    exactly_once(cluster, [Jvm(cluster, f"jvm-{i}") for i in range(3)], protocol, 5, 5000, lambda name: Jvm(cluster, name))
