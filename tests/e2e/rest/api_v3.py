"""The checks of API v3, for test_rest_proxy.py."""

import json

from confluent_kafka.admin import AdminClient, ConfigResource

from lib.harness import assert_becomes
from lib.platform.rest_client import Stream, b64, code, line, pick, where
from rest.api_v2 import MANUAL, SCHEMAS


def acl(name, operation, user="ann", kind="TOPIC"):
    return {
        "resource_type": kind,
        "resource_name": name,
        "pattern_type": "LITERAL",
        "principal": f"User:{user}",
        "host": "*",
        "operation": operation,
        "permission": "ALLOW",
    }


def topics(rest):
    admin, base = AdminClient(rest.client_config), rest.cluster + "/topics"
    known = admin.list_topics(timeout=30)
    assert rest.ok("GET", rest.cluster)["cluster_id"] == known.cluster_id, "the cluster"
    assert [pick(b, "broker_id", "host", "port") for b in rest.ok("GET", rest.cluster + "/brokers")["data"]] == [
        (b.id, b.host, b.port) for b in known.brokers.values()
    ], "its brokers"
    new, url = {"topic_name": "t", "partitions_count": 2}, f"{rest.url}{base}/t"
    assert (code(rest.post(base, {**new, "validate_only": True})), code(rest.get(url))) == (200, 40403), "validate_only"
    assert rest.post(base, new) == (
        201,
        {
            "kind": "KafkaTopic",
            "metadata": {"self": url, "resource_name": f"crn:///kafka={known.cluster_id}/topic=t"},
            "cluster_id": known.cluster_id,
            **new,
            "is_internal": False,
            "replication_factor": 1,
            "authorized_operations": [],
            "partitions": {"related": url + "/partitions"},
            "configs": {"related": url + "/configs"},
            "partition_reassignments": {"related": url + "/partitions/-/reassignment"},
        },
    ), "a new topic"
    assert (
        [
            code(answer)
            for answer in (
                rest.post(base, new),
                rest.post(base, {}),
                rest.post(base, b"{"),
                rest.post(base, {"topic_name": "u", "partitions": 2}),
                rest.post(base, {"topic_name": "u v"}),
                rest.get("/v3/clusters/other/topics"),
                rest.get(url + "/partitions/2"),
                rest.get(rest.cluster + "/brokers/9/configs"),
                rest.call("PATCH", url, {"partitions_count": 1}),
                rest.delete(url + "x"),
            )
        ]
    ) == [40002, 400, 400, 422, 42206, 404, 404, 404, 40002, 40403], "refusals"
    assert "WRITE" in rest.ok("GET", url + "?include_authorized_operations=true")["authorized_operations"], (
        "authorized operations"
    )
    rest.ok("PATCH", url, {"partitions_count": 3})
    assert_becomes(lambda: len(admin.list_topics(timeout=30).topics["t"].partitions), 3, "more partitions")
    rest.fill("t/partitions/2", [1, 2])
    assert pick(rest.ok("GET", url + "/partitions/2/offset"), "earliest_offset", "latest_offset") == (0, 2), "offsets"
    admin.delete_topics(["t"])["t"].result(30)
    assert_becomes(lambda: "t" in admin.list_topics(timeout=30).topics, False, "deleted by another client")
    rest.create("t", 3)
    assert pick(rest.fill("t/partitions/2", [1])[1]["offsets"][0], "offset", "error") == (0, None), (
        "producing to a new topic of that name"
    )
    rest.ok("DELETE", url)
    assert_becomes(lambda: "t" in admin.list_topics(timeout=30).topics, False, "deleted")


def configs(rest):
    admin, topic = AdminClient(rest.client_config), rest.create("tuned")
    (broker,) = rest.ok("GET", "/brokers")["brokers"]

    def effective():
        (future,) = admin.describe_configs([ConfigResource("topic", "tuned")]).values()
        return future.result(30)["max.message.bytes"].value

    default = effective()
    for path, key, source in (
        (topic + "/configs", "max.message.bytes", "TOPIC"),
        (f"{rest.cluster}/brokers/{broker}/configs", "message.max.bytes", "BROKER"),
        (rest.cluster + "/broker-configs", "message.max.bytes", "DEFAULT_BROKER"),
    ):
        for method, end, body, expected in (
            ("POST", ":alter", {"data": [{"name": key, "value": 70000}]}, "70000"),
            ("POST", ":alter", {"data": [{"name": key, "operation": "DELETE"}]}, default),
            ("PUT", "/" + key, {"value": "80000"}, "80000"),
        ):
            rest.ok(method, path + end, body)
            assert_becomes(effective, expected, f"{source}: {method} gives {expected}")
        rest.ok("POST", path + ":alter", {"data": [{"name": key, "value": "90000"}], "validate_only": True})
        assert code(rest.put(f"{path}/{key}", {"value": "many"})) == 40002, f"{source}: invalid"
        assert pick(rest.ok("GET", f"{path}/{key}"), "value", "source", "is_default") == (
            "80000",
            f"DYNAMIC_{source}_CONFIG",
            False,
        ), f"{source}: read"
        rest.ok("DELETE", f"{path}/{key}")
        assert_becomes(effective, default, f"{source}: reset")
    assert code(rest.put(topic + "/configs/nothing", {"value": "1"})) == 404, "an unknown key"
    for kind, name, owner in (("topics", "topic_name", "tuned"), ("brokers", "broker_id", broker)):
        assert owner in {c[name] for c in rest.ok("GET", f"{rest.cluster}/{kind}/-/configs")["data"]}, f"configs of all {kind}"


def acls(rest):
    path = rest.cluster + "/acls"
    assert (
        [
            code(rest.post(path, acl("a&b", "READ", kind="GROUP"))),
            code(rest.post(path + ":batch", {"data": [acl(n, "WRITE") for n in "cd"]})),
        ]
    ) == [201, 201], "created"
    assert_becomes(
        lambda: [a["resource_name"] for a in rest.ok("GET", path + "?operation=WRITE")["data"]], ["c", "d"], "a search"
    )
    assert [code(rest.post(path, acl("a", "FLY"))), code(rest.delete(path))] == [400, 400], "refusals"
    first, *others = sorted(rest.ok("GET", path)["data"], key=lambda entry: entry["resource_name"])
    assert rest.ok("DELETE", first["metadata"]["self"]) == {"data": [{**first, **acl("a&b", "READ", kind="GROUP")}]}, (
        "deleted by its URL"
    )
    assert_becomes(lambda: rest.ok("GET", path)["data"], others, "the others stay")


def groups(rest):
    rest.create("jobs", 2)
    rest.produce("jobs", [{"partition": p, "value": n} for p in (0, 1) for n in range(10)])
    uri, path = rest.instance("workers", ["jobs"], settings=MANUAL), rest.cluster + "/consumer-groups/workers"
    rest.read(uri)
    rest.ok("POST", uri + "/offsets", {"offsets": [where("jobs", 0, offset=6), where("jobs", 1, offset=1)]})
    assert pick(rest.ok("GET", path), "state", "type", "partition_assignor", "is_simple") == (
        "STABLE",
        "CLASSIC",
        "range",
        False,
    ), "a group"
    assert (
        [pick(lag, "partition_id", "current_offset", "log_end_offset", "lag") for lag in rest.ok("GET", path + "/lags")["data"]]
    ) == [(1, 2, 10, 8), (0, 7, 10, 3)], "its lags"
    assert pick(rest.ok("GET", path + "/lag-summary"), "total_lag", "max_lag", "max_lag_partition_id", "max_lag_client_id") == (
        11,
        8,
        1,
        "millrace-rest",
    ), "their summary"
    assert [code(rest.get(path + end)) for end in ("x", "x/lags", "/consumers/x", "/lags/jobs/partitions/2")] == [404] * 4, (
        "missing"
    )
    seen, wrong = set(), []

    def visit(url, listed=None):
        if url in seen or url.endswith(("/acls", "0/reassignment", "1/reassignment")):
            return
        seen.add(url)
        found = rest.ok("GET", url)
        if found["metadata"]["self"] != url or listed not in (None, found):
            wrong.append(url)
        for item in [
            i
            for i in found.get("data", [])
            if i.get("topic_name", "jobs") == "jobs" and i.get("consumer_group_id", "workers") == "workers"
        ][:1]:
            visit(item["metadata"]["self"], item)
        for link in found.values():
            if isinstance(link, dict) and "related" in link:
                visit(link["related"])

    visit(rest.url + "/v3/clusters")
    assert wrong == [], f"{len(seen)} links lead to the resources that they name"
    rest.delete(uri)


def records(rest):
    path = rest.create("events") + "/records"
    answer = rest.ok(
        "POST",
        path,
        {
            "partition_id": 0,
            "timestamp": "2023-11-14T23:13:20+01:00",
            "key": {"type": "STRING", "data": 'é"'},
            "value": {"type": "BINARY", "data": b64(b"\xff")},
            "headers": [{"name": "h", "value": b64(b"v")}, {"name": "h"}],
        },
    )
    assert answer == (
        {
            "error_code": 200,
            "cluster_id": rest.cluster.split("/")[-1],
            "topic_name": "events",
            "partition_id": 0,
            "offset": 0,
            "timestamp": "2023-11-14T22:13:20.000Z",
            "key": {"type": "STRING", "size": 3},
            "value": {"type": "BINARY", "size": 1},
        }
    ), "one record"
    assert rest.post(path, {"key": {"type": "STRING", "data": "k"}, "value": {"type": "JSON"}})[1]["error_code"] == 400, (
        "a value without data is no tombstone"
    )
    assert [(m.key(), m.value(), m.headers(), m.timestamp()[1]) for m in rest.stored("events")] == [
        ('é"'.encode(), b"\xff", [("h", b"v"), ("h", None)], 1_700_000_000_000)
    ], "stored"
    assert ([rest.post(path, b"")[0], rest.post(path, [])[0], rest.post("/v3/clusters/x/topics/events/records", {})[0]]) == [
        422,
        400,
        404,
    ], "refusals"

    stream = Stream(rest, "events").send(line(1) + line(2)[:9])
    assert stream.next()["offset"] == 1, "a result arrives while the request is open"
    stream.send(line(2)[9:] + b'{"value":}\n{"partition_id":5}' + line(3) + b'{"value"').send(b"")
    assert [(r["error_code"], r.get("offset")) for r in stream.rest()] == [
        (200, 2),
        (400, None),
        (40403, None),
        (200, 3),
        (400, None),
    ], "one result for each record, in order"

    schema = {"type": "AVRO", "schema": SCHEMAS["avro"][0]}
    first = rest.ok("POST", path, {"value": {**schema, "data": {"n": 3}}})["value"]
    assert pick(first, "type", "subject", "schema_version", "size") == ("AVRO", "events-value", 1, 6), "a schema is registered"
    rest.produce("avro", [{"key": {"n": 3}}], "avro", key_schema=SCHEMAS["avro"][0])  # registers avro-key
    choices = {
        "latest": {},
        "id": {"schema_id": first["schema_id"]},
        "version": {"subject": "avro-key", "schema_version": 1},
        "record": {**schema, "subject_name_strategy": "RECORD_NAME"},
        "unfit": {"data": 1},
        "none": {"subject": "none"},
        "both": {"type": "JSON", "schema_id": 1},
        "typed": {"type": "AVRO", "schema_version": 1},
        "later": {"schema_version": 9},
        "null": {**schema, "data": None},
    }
    status, answer = rest.post(
        path + ":batch", {"entries": [{"id": k, "value": {"data": {"n": 3}, **v}} for k, v in choices.items()]}
    )
    assert (
        status,
        {s["id"]: s["value"]["subject"] for s in answer["successes"]},
        {f["id"]: f["error_code"] for f in answer["failures"]},
    ) == (
        207,
        {"latest": "events-value", "id": "events-value", "version": "avro-key", "record": "Count"},
        {"unfit": 400, "none": 422, "both": 400, "typed": 400, "later": 400, "null": 400},
    ), "a batch"
    assert [s["value"]["schema_version"] for s in answer["successes"]] == [1] * 4, "each result has the version"
    assert rest.ok("POST", path, {"value": {"type": "JSON", "data": None}})["value"] == {"type": "JSON", "size": 0}, "a tombstone"

    stream = Stream(rest, "ordered")
    for start in range(0, 1500, 100):
        stream.send(b"".join(map(line, range(start, start + 100))))
    assert (
        [r["offset"] for r in stream.send(b"").rest()]
        == [json.loads(m.value()) for m in rest.stored("ordered")]
        == list(range(1500))
    ), "a stream to a new topic keeps its order"


ALL = topics, configs, acls, groups, records
