#!/usr/bin/env python3
"""The workload of the chaos harness on the command line and the services. It starts a registry, a REST proxy and a SQL server,
each a process of its own. Four clients write numbers and read all of them:

  cli       `millrace produce` and `millrace consume`
  rest      the proxy's API v2, with a consumer instance
  sql       INSERT, and a pull query over the stream
  registry  a schema for each number. In the history the schemas are a partition, and their ids are its offsets

Writes a history; driven by the same lines as millrace-chaos-client. tests/chaos/run starts it.
"""

import argparse
import base64
import http.client
import itertools
import json
import pathlib
import subprocess
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))
from lib.clients.recorded_clients import clock
from lib.harness import BINARY, OWN_ENVIRONMENT, poll_until
from lib.platform.sql_client import SqlError, SqlServer
from lib.services import Service
from workload import Book

PAUSE_SECONDS = 0.3
KEYS = ("k2", "k3", "k0")  # of the topic's three partitions, in their order


class Refused(Exception):
    """An answer that is not a success."""


FAILURES = (Refused, SqlError, OSError, http.client.HTTPException)


def ok(answer):
    status, body = answer
    if status >= 300:
        raise Refused(body.get("error_code", status) if isinstance(body, dict) else status)
    return body


class Client(threading.Thread):
    """Writes one number and reads, in turn. A subclass has write(partition, value), which gives the offset if the answer has it,
    and read(), which gives [(partition, offset, value)] of records from `positions` on."""

    def __init__(self, label, book, topic, partitions=len(KEYS)):
        super().__init__(daemon=True)
        self.label, self.book, self.topic, self.ending = label, book, topic, threading.Event()
        self.positions = [0] * partitions
        self.ends = [0] * partitions  # of what was acknowledged

    def send(self, partition):
        value, began, offset, result = self.book.value(), clock(), None, "info"
        try:
            offset, result = self.write(partition, value), "ok"
            self.book.counts[f"{self.label} acknowledged"] += 1
        except FAILURES as e:
            self.book.error(f"{self.label} write", str(e)[:80])
        if offset is not None:
            self.ends[partition] = offset + 1
        self.book.add(
            op="send",
            result=result,
            client=self.label,
            idempotent=True,
            **{"from": began, "to": clock()},
            items=[[f"{self.topic}-{partition}", offset, value]],
        )

    def poll(self, reader="reader"):
        """Whether the read has succeeded."""
        began = clock()
        try:
            records = self.read()
        except FAILURES as e:
            self.book.error(f"{self.label} read", str(e)[:80])
            return False
        for partition, offset, _ in records:
            self.positions[partition] = offset + 1
        if records:
            self.book.add(
                op="poll",
                result="ok",
                client=f"{self.label}-{reader}",
                **{"from": began, "to": clock()},
                items=[[f"{self.topic}-{p}", offset, value] for p, offset, value in records],
            )
            self.book.counts[f"{self.label} polled"] += len(records)
        return True

    def run(self):
        for partition in itertools.cycle(range(len(self.positions))):
            self.send(partition)
            self.poll()
            if self.ending.wait(PAUSE_SECONDS):
                return

    def rewind(self):
        self.positions = [0] * len(self.positions)

    def read_again(self, ends, seconds):
        """Reads from the beginning to `ends`; whether they were reached."""
        self.rewind()
        return poll_until(
            lambda: self.poll("last-reader") and all(p >= end for p, end in zip(self.positions, ends)), seconds, 0.1
        )


class CommandLine(Client):
    def __init__(self, book, topic, bootstrap):
        super().__init__("cli", book, topic)
        self.bootstrap = bootstrap

    def command(self, *words, given=""):
        done = subprocess.run(
            [BINARY, *map(str, words), "-b", self.bootstrap, "--timeout", "10"],
            input=given,
            capture_output=True,
            text=True,
            env=OWN_ENVIRONMENT,
        )
        if done.returncode < 0:
            print(f"WRONG millrace {words[0]} ended with signal {-done.returncode}: {done.stderr[-300:]!r}", flush=True)
        if done.returncode != 0:
            raise Refused(f"exit code {done.returncode}")
        return done.stdout

    def write(self, partition, value):
        said = self.command("produce", self.topic, "--partition", partition, "--json", given=f"{value}\n")
        return json.loads(said)["partitions"][0]["first_offset"]

    def read(self):
        said = "".join(
            self.command("consume", self.topic, "--partition", p, "--from", offset, "--exit-at-end", "-f", r"%p %o %s\n")
            for p, offset in enumerate(self.positions)
        )
        return [tuple(map(int, line.split())) for line in said.splitlines()]


class Proxy(Client):
    BINARY_FORMAT = "application/vnd.kafka.binary.v2+json"

    def __init__(self, book, topic, server):
        super().__init__("rest", book, topic)
        self.server, self.instance, self.numbers = server, None, itertools.count()

    def write(self, partition, value):
        body = {"records": [{"value": base64.b64encode(b"%d" % value).decode(), "partition": partition}]}
        outcome = ok(self.server.post(f"/topics/{self.topic}", body, headers={"Content-Type": self.BINARY_FORMAT}))["offsets"][0]
        if outcome["error_code"]:
            raise Refused(outcome["error_code"])
        return outcome["offset"]

    def new_instance(self):
        name = f"reader-{next(self.numbers)}"
        ok(self.server.post("/consumers/proxy", {"name": name, "format": "binary", "auto.commit.enable": "false"}))
        path = f"/consumers/proxy/instances/{name}"
        places = [{"topic": self.topic, "partition": p} for p in range(len(self.positions))]
        ok(self.server.post(f"{path}/assignments", {"partitions": places}))
        ok(
            self.server.post(
                f"{path}/positions", {"offsets": [{**place, "offset": at} for place, at in zip(places, self.positions)]}
            )
        )
        return path

    def read(self):
        # After a failed read the position of the instance is not known.
        path, self.instance = self.instance, None
        path = path or self.new_instance()
        records = ok(self.server.get(f"{path}/records?timeout=500", headers={"Accept": self.BINARY_FORMAT}))
        self.instance = path
        return [(r["partition"], r["offset"], int(base64.b64decode(r["value"]))) for r in records]

    def rewind(self):
        super().rewind()
        self.instance = None


class SqlClient(Client):
    def __init__(self, book, topic, server):
        super().__init__("sql", book, topic)
        self.server = server
        server.run(f"CREATE STREAM numbers (k STRING KEY, n BIGINT) WITH (kafka_topic='{topic}', value_format='DELIMITED');")

    def write(self, partition, value):
        self.server.run(f"INSERT INTO numbers (k, n) VALUES ('{KEYS[partition]}', {value});")

    def read(self):
        new = " OR ".join(f"(ROWPARTITION = {p} AND ROWOFFSET >= {offset})" for p, offset in enumerate(self.positions))
        return self.server.rows(f"SELECT ROWPARTITION AS p, ROWOFFSET AS o, n FROM numbers WHERE {new};")


class Registry(Client):
    def __init__(self, book, server):
        super().__init__("registry", book, "schemas", 1)
        self.server = server

    def write(self, _, value):
        schema = json.dumps({"type": "record", "name": f"n{value}", "fields": []})
        return ok(self.server.post(f"/subjects/{value}/versions", {"schema": schema}))["id"]

    def read(self):
        schemas = ok(self.server.get("/schemas?limit=-1"))
        return sorted((0, s["id"], int(s["subject"])) for s in schemas if s["id"] >= self.positions[0])


def work(arguments, book, registry, proxy, sql):
    """Whether all readers have reached the ends."""
    command_line, schemas = CommandLine(book, arguments.topic, arguments.bootstrap), Registry(book, registry.http)
    others = [Proxy(book, arguments.topic, proxy.http), SqlClient(book, arguments.topic, sql.sql)]
    clients = [command_line, *others, schemas]
    for client in clients:
        client.start()

    def tell():
        while any(client.is_alive() for client in clients):
            print("progress " + json.dumps(dict(book.counts)) + "\n", end="", flush=True)
            time.sleep(0.5)

    threading.Thread(target=tell, daemon=True).start()
    for line in sys.stdin:
        if line.strip() == "stop-writing":
            for client in clients:
                client.ending.set()
            for client in clients:
                client.join()
            print("written\n", end="", flush=True)
        elif line.strip() == "finish":
            # The command line reads to the ends of the partitions.
            return all(client.read_again(client.ends, arguments.final_seconds) for client in (command_line, schemas)) and all(
                client.read_again(command_line.positions, arguments.final_seconds) for client in others
            )
    return False


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bootstrap", required=True)
    parser.add_argument("--history", type=pathlib.Path, required=True, help="the services' logs go to the same folder")
    parser.add_argument("--topic", required=True, help=f"with {len(KEYS)} partitions")
    parser.add_argument("--first-value", type=int, default=2 * 10**12)
    parser.add_argument("--final-seconds", type=float, default=60)
    arguments = parser.parse_args()
    book, folder = Book(arguments.history, arguments.first_value), arguments.history.parent
    with (
        Service(folder, "registry", arguments.bootstrap) as registry,
        Service(folder, "rest", arguments.bootstrap) as proxy,
        SqlServer(folder, arguments.bootstrap) as sql,
    ):
        services = [service.start() for service in (registry, proxy, sql)]
        complete = work(arguments, book, *services)
        for service in services:
            if (code := service.stop()) != 0:
                print(f"WRONG the {service.command} service ended with {code}: {service.log()[-300:]!r}")
    book.file.flush()
    print("errors " + ", ".join(f"{k}: {n}" for k, n in sorted(book.errors.items())))
    print(f"finished {int(complete)}")


if __name__ == "__main__":
    main()
