"""Writers and readers of payments with a schema, behind one interface: the zoo's registry programs, `millrace` and the REST
proxy.

A format is the extension of a schema file. A payment is (id, amount); read() gives a text for a record that it cannot decode.
"""

import atexit
import json
import subprocess
import sys

from lib.harness import OWN_ENVIRONMENT, ROOT, poll_until
from lib.services import millrace
from lib.zoo import BUILD, java_command

HOME = BUILD / "registry"
SOURCE = ROOT / "tests/zoo/registry"
FORMATS = {"avsc": "Avro", "proto": "Protobuf", "json": "JSON Schema"}
PROGRAMS = {
    "python": [sys.executable, SOURCE / "payments.py", "prefix"],
    "python-header": [sys.executable, SOURCE / "payments.py", "header"],
    "confluent-js": ["node", "payments.js", "confluent"],
    "kafkajs": ["node", "payments.js", "kafkajs"],
    "franz-go": [BUILD / "go/registry"],
    "java": java_command("clients-4", "Payments", BUILD / "java/avro/*", HOME),
}


class Program:
    def __init__(self, name, node):
        self.log = node.folder / f"{name}.log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                ["timeout", "300", *PROGRAMS[name], f"127.0.0.1:{node.port}", node.registry.url],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                encoding="utf-8",
                cwd=HOME,
                env={**OWN_ENVIRONMENT, "PYTHONPATH": str(HOME), "PYTHONUTF8": "1"},
            )
        atexit.register(self.process.terminate)

    def ask(self, count, *words):
        print(*words, file=self.process.stdin, flush=True)
        lines = [self.process.stdout.readline().strip() for _ in range(count)]
        if not all(lines):
            raise RuntimeError(self.log.read_text()[-1500:])
        return lines

    def write(self, topic, form, payment):
        answer = self.ask(1, "write", topic, form, *payment)
        assert answer == ["ok"], answer

    def read(self, topic, form, count):
        return [
            line if line.startswith("error") else (line.rpartition(" ")[0], float(line.split()[-1]))
            for line in self.ask(count, "read", topic, form, count)
        ]


class CommandLine:
    def __init__(self, node):
        self.node = node

    def write(self, topic, form, payment):
        code, output = millrace(
            self.node,
            "produce",
            topic,
            "--value-schema",
            SOURCE / f"payment.{form}",
            given=json.dumps({"id": payment[0], "amount": payment[1]}),
        )
        assert code == 0, output

    def read(self, topic, _, count):
        code, output = millrace(self.node, "consume", topic, "--value-schema", "registry", "--count", count)
        assert code == 0, output
        return [(value["id"], value["amount"]) for value in map(json.loads, output.splitlines())]


class Proxy:
    NAMES = {"avsc": "avro", "proto": "protobuf", "json": "jsonschema"}

    def __init__(self, http):
        self.http = http

    def call(self, method, path, body=None, **headers):
        status, answer = self.http.call(method, path, body, {"Content-Type": "application/vnd.kafka.v2+json", **headers})
        assert status in (200, 204), (path, status, answer)
        return answer

    def media(self, form):
        return f"application/vnd.kafka.{self.NAMES[form]}.v2+json"

    def write(self, topic, form, payment):
        body = {
            "value_schema": (SOURCE / f"payment.{form}").read_text(),
            "records": [{"value": {"id": payment[0], "amount": payment[1]}}],
        }
        self.call("POST", f"/topics/{topic}", body, **{"Content-Type": self.media(form)})

    def read(self, topic, form, count):
        self.call("POST", f"/consumers/{topic}", {"name": "one", "format": self.NAMES[form], "auto.offset.reset": "earliest"})
        instance, records = f"/consumers/{topic}/instances/one", []
        self.call("POST", f"{instance}/subscription", {"topics": [topic]})
        poll_until(
            lambda: (
                records.extend(self.call("GET", f"{instance}/records?timeout=100", Accept=self.media(form)))
                or len(records) >= count
            ),
            60,
        )
        self.call("DELETE", instance)
        return [(r["value"]["id"], r["value"]["amount"]) for r in records]
