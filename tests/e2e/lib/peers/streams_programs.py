"""Kafka Streams applications that count words and rate movies."""

import collections
import pathlib
import re
import subprocess

from lib import zoo
from lib.harness import poll_until
from lib.peers.java_programs import JARS, Program

TOOLS = f"{zoo.BUILD}/java/tools/*"


def compile_into(folder):
    source = pathlib.Path(__file__).with_name("StreamsPrograms.java")
    subprocess.run(
        ["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", f"{JARS}/*:{TOOLS}", "-d", folder / "classes", source],
        check=True,
    )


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
        if not poll_until(lambda: "done\n" in self.log()[before:], 90):
            raise RuntimeError(f"{words} does not end: {self.log()[-1500:]}")
        return self.log()[before:]

    def start(self, name, topology, application, protocol, *settings):
        # Without a cache every input record has its own output record.
        self.command(
            "start",
            name,
            topology,
            f"application.id={application}",
            f"group.protocol={protocol}",
            f"client.id={name}",
            f"bootstrap.servers={self.servers}",
            f"state.dir={self.folder}/state/{name}",
            "commit.interval.ms=200",
            "statestore.cache.max.bytes=0",
            f"application.server={name}:1",
            *settings,
        )

    def reaches(self, name, state):
        return poll_until(lambda: re.findall(rf"^{name} is (\w+)", self.log(), re.M)[-1:] == [state], 60, 0.1)

    def tool(self, *arguments):
        return self.command("tool", "--bootstrap-server", self.servers, *arguments)


def counts_are_exact(what, reader, words):
    """The counts of a word that occurs n times must be 1, 2, ..., n."""
    found = collections.defaultdict(list)
    for word, count in reader.until(lambda records: len(records) >= len(words), 120):
        found[word].append(int(count))
    wanted = {word: list(range(1, n + 1)) for word, n in collections.Counter(words).items()}
    assert found == wanted, f"{what}: {len(reader.records)} records for {len(words)} words"
