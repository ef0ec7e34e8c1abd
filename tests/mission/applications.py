"""Stream processing applications as processes of their own."""

import contextlib
import json
import pathlib
import subprocess
import tempfile

from lib.harness import BINARY, assert_becomes
from lib.services import millrace
from transcript import PATIENCE

EXAMPLE = pathlib.Path(BINARY).with_name("millrace-streams-example")


@contextlib.contextmanager
def application(node, command, *settings):
    """Runs `command BOOTSTRAP STATE_DIRECTORY SETTING...`, with an empty directory."""
    with subprocess.Popen(
        [*command, f"127.0.0.1:{node.port}", tempfile.mkdtemp(dir=node.folder), *settings],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:
        try:
            yield process
        finally:
            process.kill()


class Movies:
    """The topics of the movie application, and the averages that it must compute."""

    def __init__(self, node, name):
        self.node, self.name = node, name
        self.ratings = {movie: [] for movie in range(12)}
        for topic in ("raw-movies", "movies", "raw-ratings", "average-ratings", "rated-movies"):
            millrace(node, "topic", "create", topic, "--partitions", 3)
        millrace(node, "produce", "raw-movies", given="".join(f"{movie}::Part {movie}\n" for movie in self.ratings))

    def instance(self):
        return application(self.node, [EXAMPLE, "movies"], f"application.id={self.name}", "heartbeat.interval.ms=100")

    def results(self):
        lines = millrace(self.node, "consume", "rated-movies", "--exit-at-end")[1].splitlines()
        return {row["title"]: row["rating"] for row in map(json.loads, lines)}

    def rate(self, what, users):
        new = [(user, movie, (user * user + movie) % 11) for user in users for movie in self.ratings]
        for _, movie, rating in new:
            self.ratings[movie].append(rating)
        millrace(self.node, "produce", "raw-ratings", given="".join("%d::%d::%d\n" % line for line in new))
        assert_becomes(self.results, {f"Part {m}": sum(r) / len(r) for m, r in self.ratings.items()}, what, seconds=PATIENCE)
