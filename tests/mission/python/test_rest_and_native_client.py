"""S0-09: Any language, "REST proxy if not": curl exchanges records with a native client

tests/zoo/run covers the native clients of Java, Go, C, Python and JavaScript.

Open: .NET
"""

import json
import subprocess

from lib.harness import eventually
from lib.services import millrace

V2, JSON = "application/vnd.kafka.v2+json", "application/vnd.kafka.json.v2+json"


def output(*command, given=""):
    return subprocess.run(command, input=given, stdout=subprocess.PIPE, text=True, check=True, timeout=60).stdout


def curl(*arguments):
    return json.loads(output("curl", "-sSf", *arguments) or "null")


def test_rest_and_native_client(node):
    kcat = ("kcat", "-b", f"127.0.0.1:{node.port}", "-t", "greetings")
    millrace(node, "topic", "create", "greetings")
    curl(f"{node.rest.url}/topics/greetings", "-H", f"Content-Type: {JSON}", "-d", '{"records":[{"value":{"from":"curl"}}]}')
    assert output(*kcat, "-C", "-c1") == '{"from":"curl"}\n', "kcat reads what curl wrote"
    output(*kcat, "-P", given='{"from":"kcat"}\n')
    instance = curl(
        f"{node.rest.url}/consumers/greeters",
        "-H",
        f"Content-Type: {V2}",
        "-d",
        '{"format":"json","auto.offset.reset":"earliest"}',
    )["base_uri"]
    curl(f"{instance}/subscription", "-H", f"Content-Type: {V2}", "-d", '{"topics":["greetings"]}')
    records = []
    eventually(lambda: records.extend(curl(f"{instance}/records", "-H", f"Accept: {JSON}")) or len(records) >= 2, 60)
    assert [r["value"]["from"] for r in records] == ["curl", "kcat"], "curl reads both"
    curl("-X", "DELETE", instance)
