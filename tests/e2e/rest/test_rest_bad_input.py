"""Every route of the REST proxy with odd path parameters, and every member of its bodies with odd values. Each request gets
an answer, and no handler fails.
"""

import json

import pytest

from lib.harness import PRODUCE, array, batch, blob, eventually, i16, i32, text

ODD_VALUES = [None, -2, (1 << 31) - 1, 1 << 63, "", "x" * 40_000, [None], {}]
ODD_PARTS = ["-1", "%00%ff", "x" * 300]
NOT_ENOUGH_REPLICAS = 19


@pytest.fixture
def node(node):
    with node.connect() as c:
        c.create_topic("t")
    yield node
    assert node.rest.serves("rest"), "it still serves"


@pytest.fixture
def cluster_id(node):
    return node.rest.get("/v3/clusters")[1]["data"][0]["cluster_id"]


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


def test_odd_bodies(node, cluster_id):
    v3, instance, place = f"/v3/clusters/{cluster_id}", "/consumers/g/instances/i", {"topic": "t", "partition": 0}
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
        (
            "POST",
            f"{v3}/topics/t/records",
            {
                "partition_id": 0,
                "timestamp": time,
                "headers": [{"name": "h", "value": ""}],
                "value": {"type": "AVRO", "schema": '"int"', "subject": "s", "data": 1},
            },
        ),
    ]:
        assert node.rest.call(method, path, body)[0] // 100 == 2, f"{method} {path}"
        assert [str(other)[:200] for other in variations(body) if fails(node, method, path, other)] == [], "and its variations"
        node.rest.call(method, path, body)  # the next request can depend on it


def test_odd_paths(node, cluster_id):
    node.rest.post("/consumers/g", {"name": "i", "format": "binary"})
    usual = {"{cluster_id}": cluster_id, "{topic_name}": "t", "{group}": "g", "{consumer_group_id}": "g", "{broker_id}": "1"}
    requests = []
    for path, methods in node.rest.get("/openapi.json")[1]["paths"].items():
        names = path.split("/")
        parts = [usual.get(name, "0") if name.startswith("{") else name for name in names]
        requests += [
            (method.upper(), "/".join([*parts[:i], odd, *parts[i + 1 :]]))
            for method in methods
            for i, name in enumerate(names)
            if name.startswith("{")
            for odd in ODD_PARTS
        ]
    assert len(requests) > 100, "the description lists the routes"
    assert [request for request in requests if fails(node, *request, {})] == [], "odd paths"


@pytest.mark.long_platform
def test_expensive_records(node):
    schema = {"schemaType": "JSON", "schema": json.dumps({"allOf": [{}] * 45_000})}
    number = node.registry.post("/subjects/slow-value/versions", schema)[1]["id"]
    assert node.registry.post("/subjects/t-value/versions", schema)[1]["id"] == number
    status, answer = node.rest.post(
        "/topics/t",
        {"value_schema_id": number, "records": [{"value": 1}] * 50_000},
        headers={"Content-Type": "application/vnd.kafka.jsonschema.v2+json"},
        timeout=120,
    )
    assert status == 413 and "too long" in answer["message"], f"the proxy gives up: {str(answer)[:200]}"
    count, value = 500, b"\0" + i32(number) + b"1"
    with node.connect(120) as c:
        c.create_topic("slow", count, configs={"confluent.value.schema.validation": "strict"})
        assert eventually(lambda: c.produce("slow", batch([value]))[0] == 0, 60), "one record is valid"
        batches = array([i32(partition) + blob(batch([value] * 20)) for partition in range(count)])
        r = c.request(PRODUCE, 7, text(None) + i16(1) + i32(60_000) + array([text("slow") + batches]))
        errors = r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i16(), r.take(24))[1])))[0][1]
        assert NOT_ENOUGH_REPLICAS in errors, f"the broker defers the batches that it has no time for: {set(errors)}"
