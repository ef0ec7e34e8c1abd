#!/usr/bin/env python3
"""Every route of the REST proxy with odd path parameters, and every member of its bodies with odd values. Each request gets
an answer, and no handler fails.

  --long   also records that each take long to validate, through the proxy and directly to the broker
"""

import json
import sys
import tempfile

from harness import PRODUCE, Checks, array, batch, blob, eventually, i16, i32, text
from services import start_platform

ODD_VALUES = [None, -2, (1 << 31) - 1, 1 << 63, "", "x" * 40_000, [None], {}]
ODD_PARTS = ["-1", "%00%ff", "x" * 300]
NOT_ENOUGH_REPLICAS = 19

checks = Checks()


def variations(value):
    """Copies of a JSON value with one part replaced."""
    yield from ODD_VALUES
    if isinstance(value, dict):
        yield from ({**value, key: other} for key in value for other in variations(value[key]))
    elif isinstance(value, list):
        yield from ([other] for other in variations(value[0]))


def fails(node, method, path, body):
    status, answer = node.rest.call(method, path, body)
    return status >= 500 and answer["message"] == "Internal Server Error"


def odd_bodies(node, cluster):
    v3, instance, place = f"/v3/clusters/{cluster}", "/consumers/g/instances/i", {"topic": "t", "partition": 0}
    config, time = {"name": "retention.ms", "value": "1000000"}, "2026-01-01T00:00:00Z"
    for method, path, body in [
            ("POST", "/topics/t", {"records": [{"key": "", "value": "", "partition": 0}]}),
            ("POST", "/consumers/g", {"name": "i", "format": "binary"}),
            ("POST", f"{instance}/assignments", {"partitions": [place]}),
            ("POST", f"{instance}/positions", {"offsets": [{**place, "offset": 0}], "timestamps": [{**place, "timestamp": time}]}),
            ("POST", f"{instance}/offsets", {"offsets": [{**place, "offset": 0, "metadata": ""}]}),
            ("POST", f"{v3}/topics", {"topic_name": "u", "partitions_count": 1, "replication_factor": 1, "configs": [config]}),
            ("PATCH", f"{v3}/topics/u", {"partitions_count": 2}),
            ("POST", f"{v3}/topics/u/configs:alter", {"data": [config]}),
            ("POST", f"{v3}/topics/t/records", {"partition_id": 0, "timestamp": time, "headers": [{"name": "h", "value": ""}],
                                                "value": {"type": "AVRO", "schema": '"int"', "subject": "s", "data": 1}})]:
        checks.equal(f"{method} {path}", node.rest.call(method, path, body)[0] // 100, 2)
        checks.equal("and its variations", [str(other)[:200] for other in variations(body) if fails(node, method, path, other)], [])
        node.rest.call(method, path, body)  # the next request can depend on it


def odd_paths(node, cluster):
    usual = {"{cluster_id}": cluster, "{topic_name}": "t", "{group}": "g", "{consumer_group_id}": "g", "{broker_id}": "1"}
    requests = []
    for path, methods in node.rest.get("/openapi.json")[1]["paths"].items():
        names = path.split("/")
        parts = [usual.get(name, "0") if name.startswith("{") else name for name in names]
        requests += [(method.upper(), "/".join([*parts[:i], odd, *parts[i + 1:]]))
                     for method in methods for i, name in enumerate(names) if name.startswith("{") for odd in ODD_PARTS]
    checks.that("the description lists the routes", len(requests) > 100)
    checks.equal("odd paths", [request for request in requests if fails(node, *request, {})], [])


def expensive_records(node, _):
    schema = {"schemaType": "JSON", "schema": json.dumps({"allOf": [{}] * 45_000})}
    number = node.registry.post("/subjects/slow-value/versions", schema)[1]["id"]
    status, answer = node.rest.post("/topics/t", {"value_schema_id": number, "records": [{"value": 1}] * 50_000},
                                    headers={"Content-Type": "application/vnd.kafka.jsonschema.v2+json"}, timeout=120)
    checks.that("the proxy gives up", status == 413 and "too long" in answer["message"], str(answer)[:200])
    count, value = 500, b"\0" + i32(number) + b"1"
    with node.connect(120) as c:
        c.create_topic("slow", count, configs={"confluent.value.schema.validation": "strict"})
        checks.that("one record is valid", eventually(lambda: c.produce("slow", batch([value]))[0] == 0, 60))
        batches = array([i32(partition) + blob(batch([value] * 20)) for partition in range(count)])
        r = c.request(PRODUCE, 7, text(None) + i16(1) + i32(60_000) + array([text("slow") + batches]))
        errors = r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i16(), r.take(24))[1])))[0][1]
        checks.that("the broker defers the batches that it has no time for", NOT_ENOUGH_REPLICAS in errors, set(errors))


def main():
    with tempfile.TemporaryDirectory() as folder, start_platform(folder) as node:
        cluster = node.rest.get("/v3/clusters")[1]["data"][0]["cluster_id"]
        with node.connect() as c:
            c.create_topic("t")
        for part in [odd_bodies, odd_paths] + [expensive_records] * ("--long" in sys.argv):
            with checks.group(part.__name__):
                part(node, cluster)
        checks.that("it still serves", node.rest.serves("rest"), node.log()[-2000:])
        checks.equal("SIGTERM: exit code 0", node.stop(), 0)
    checks.finish()


if __name__ == "__main__":
    main()
