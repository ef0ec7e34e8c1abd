"""Runs a demo of examples/ as its user does, and reads its topics without Millrace's code."""

import contextlib
import io
import json
import os
import pathlib
import signal
import subprocess
import sys

import fastavro
import psutil

from lib import zoo
from lib.harness import BINARY, OWN_ENVIRONMENT, ROOT, eventually, poll_until
from lib.page_reader import follow, reader_shell
from lib.pipelines.connect import Connect, consume
from lib.platform.sql_client import Sql
from lib.programs import runs
from lib.services import Http

EXAMPLES = ROOT / "examples"
PORTS = {"KAFKA": 9092, "REGISTRY": 8081, "REST": 8082, "CONNECT": 8083, "SQL": 8088, "CONSOLE": 9021}


class Demo:
    """A context in which the script of `name` runs. It ends with Ctrl-C, after which nothing may be left.

    `path` are folders in front of the PATH, `account` are arguments of Popen, and `root` has examples/ and config/.
    """

    def __init__(self, folder, name, ports=PORTS, path=(), account=None, root=ROOT, **environment):
        self.name, self.log, self.account = name, folder / "demo.log", account or {}
        self.script = root / "examples" / name / "run"
        path = [*path, pathlib.Path(sys.executable).parent, zoo.BUILD / "opensearch/bin", zoo.BUILD / "object-stores/bin"]
        self.environment = {
            **OWN_ENVIRONMENT,
            **{f"DEMO_{name}_PORT": str(port) for name, port in ports.items() if port != PORTS[name]},
            "PATH": ":".join([*map(str, path), os.environ["PATH"]]),
            "MILLRACE_BIN": BINARY,
            **environment,
        }
        self.bootstrap = f"localhost:{ports['KAFKA']}"
        self.registry, self.sql = Http(f"http://localhost:{ports['REGISTRY']}"), Sql(f"http://localhost:{ports['SQL']}")
        self.worker = Connect(f"http://localhost:{ports['CONNECT']}")

    def start(self):
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                ["env", "--default-signal=INT", self.script],
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                **self.account,
            )

    def has_said(self, text):
        poll_until(lambda: self.process.poll() is not None or text in self.log.read_text(), 600, 0.1)
        return text in self.log.read_text()

    def __enter__(self):
        self.start()
        assert self.has_said("Console: "), self.log.read_text()
        return self

    def servers(self):
        return psutil.Process(self.process.pid).children(recursive=True)

    def interrupt(self):
        servers = self.servers()
        os.killpg(self.process.pid, signal.SIGINT)
        assert self.process.wait(120) == 0, self.log.read_text()
        assert eventually(lambda: not any(map(runs, servers))), "no process stays"
        assert not self.work().exists(), "no file stays"

    def work(self):
        return pathlib.Path(self.log.read_text().partition("logs in ")[2].splitlines()[0])

    def __exit__(self, failure, *_):
        if failure:
            for log in self.work().glob("*.log"):
                self.log.with_name(log.name).write_bytes(log.read_bytes())
        else:
            states = self.worker.get("/connectors?expand=status")[1]
            assert "FAILED" not in json.dumps(states), states
        self.interrupt()

    def follow_guide(self):
        """Runs each command of the guide once. The working directory must be empty, and the ports the default ones."""
        os.symlink(EXAMPLES, "examples")
        with reader_shell() as shell:
            follow((EXAMPLES / self.name / "README.md").read_text(), shell)

    def records(self, topic):
        """[(timestamp, value)] of a topic in Avro or JSON, without its tombstones."""
        schemas = {}

        def decode(value):
            if value[0] != 0:
                return json.loads(value)
            if (number := int.from_bytes(value[1:5], "big")) not in schemas:
                schemas[number] = fastavro.parse_schema(json.loads(self.registry.get(f"/schemas/ids/{number}")[1]["schema"]))
            return fastavro.schemaless_reader(io.BytesIO(value[5:]), schemas[number])

        return [(record.timestamp()[1], decode(record.value())) for record in consume(self.bootstrap, topic) if record.value()]

    def values(self, topic):
        return [value for _, value in self.records(topic)]

    @contextlib.contextmanager
    def generated(self, topic, enough):
        """Gives the topic's records() as soon as their values are `enough`. Meanwhile its generator is paused."""
        assert poll_until(lambda: enough(self.values(topic)), 200, 1), f"the generator fills {topic}"
        assert self.worker.put(f"/connectors/{topic}-generator/pause")[0] == 202
        self.worker.await_task(f"{topic}-generator", state="PAUSED")
        yield self.records(topic)
        assert self.worker.put(f"/connectors/{topic}-generator/resume")[0] == 202


def movie_fields(name):
    return [line.split("::") for line in (EXAMPLES / "movie-ratings" / name).read_text().splitlines()]


def movie_ratings():
    """The list of ratings for each movie id, from the data of movie-ratings."""
    ratings = {}
    for _, movie, rating in movie_fields("ratings.dat"):
        ratings.setdefault(int(movie), []).append(int(rating))
    return ratings


def rated_movies(ratings):
    """The result that the application of movie-ratings must compute from these ratings."""
    titles = {int(key): title for key, title, *_ in movie_fields("movies.dat")}
    return {key: {"title": titles[key], "ratings": len(each), "average": sum(each) / len(each)} for key, each in ratings.items()}
