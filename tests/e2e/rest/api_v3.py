"""The checks of API v3, for rest_proxy.py."""

import json

from confluent_kafka.admin import AdminClient, ConfigResource

from rest_client import Stream, b64, checks, code, line, pick, where
from rest_v2 import MANUAL, SCHEMAS


def acl(name, operation, user="ann", kind="TOPIC"):
    return {"resource_type": kind, "resource_name": name, "pattern_type": "LITERAL", "principal": f"User:{user}", "host": "*",
            "operation": operation, "permission": "ALLOW"}


def topics(rest):
    admin, base = AdminClient(rest.client_config), rest.cluster + "/topics"
    known = admin.list_topics(timeout=30)
    checks.equal("the cluster", rest.ok("GET", rest.cluster)["cluster_id"], known.cluster_id)
    checks.equal("its brokers", [pick(b, "broker_id", "host", "port") for b in rest.ok("GET", rest.cluster + "/brokers")["data"]],
                 [(b.id, b.host, b.port) for b in known.brokers.values()])
    new, url = {"topic_name": "t", "partitions_count": 2}, f"{rest.url}{base}/t"
    checks.equal("validate_only", (code(rest.post(base, {**new, "validate_only": True})), code(rest.get(url))), (200, 40403))
    checks.equal("a new topic", rest.post(base, new), (201, {
        "kind": "KafkaTopic", "metadata": {"self": url, "resource_name": f"crn:///kafka={known.cluster_id}/topic=t"},
        "cluster_id": known.cluster_id, **new, "is_internal": False, "replication_factor": 1, "authorized_operations": [],
        "partitions": {"related": url + "/partitions"}, "configs": {"related": url + "/configs"},
        "partition_reassignments": {"related": url + "/partitions/-/reassignment"}}))
    checks.equal("refusals", [code(answer) for answer in (
        rest.post(base, new), rest.post(base, {}), rest.post(base, b"{"), rest.get("/v3/clusters/other/topics"),
        rest.get(url + "/partitions/2"),
        rest.get(rest.cluster + "/brokers/9/configs"), rest.call("PATCH", url, {"partitions_count": 1}), rest.delete(url + "x"))],
        [40002, 422, 400, 404, 404, 404, 40002, 40403])
    checks.that("authorized operations",
                "WRITE" in rest.ok("GET", url + "?include_authorized_operations=true")["authorized_operations"])
    rest.ok("PATCH", url, {"partitions_count": 3})
    checks.becomes("more partitions", lambda: len(admin.list_topics(timeout=30).topics["t"].partitions), 3)
    rest.fill("t/partitions/2", [1, 2])
    checks.equal("offsets", pick(rest.ok("GET", url + "/partitions/2/offset"), "earliest_offset", "latest_offset"), (0, 2))
    admin.delete_topics(["t"])["t"].result(30)
    checks.becomes("deleted by another client", lambda: "t" in admin.list_topics(timeout=30).topics, False)
    rest.create("t", 3)
    checks.equal("producing to a new topic of that name",
                 pick(rest.fill("t/partitions/2", [1])[1]["offsets"][0], "offset", "error"), (0, None))
    rest.ok("DELETE", url)
    checks.becomes("deleted", lambda: "t" in admin.list_topics(timeout=30).topics, False)


def configs(rest):
    admin, topic = AdminClient(rest.client_config), rest.create("tuned")
    (broker,) = rest.ok("GET", "/brokers")["brokers"]

    def effective():
        (future,) = admin.describe_configs([ConfigResource("topic", "tuned")]).values()
        return future.result(30)["max.message.bytes"].value

    default = effective()
    for path, key, source in ((topic + "/configs", "max.message.bytes", "TOPIC"),
                              (f"{rest.cluster}/brokers/{broker}/configs", "message.max.bytes", "BROKER"),
                              (rest.cluster + "/broker-configs", "message.max.bytes", "DEFAULT_BROKER")):
        for method, end, body, expected in (("POST", ":alter", {"data": [{"name": key, "value": 70000}]}, "70000"),
                                            ("POST", ":alter", {"data": [{"name": key, "operation": "DELETE"}]}, default),
                                            ("PUT", "/" + key, {"value": "80000"}, "80000")):
            rest.ok(method, path + end, body)
            checks.becomes(f"{source}: {method} gives {expected}", effective, expected)
        rest.ok("POST", path + ":alter", {"data": [{"name": key, "value": "90000"}], "validate_only": True})
        checks.equal(f"{source}: invalid", code(rest.put(f"{path}/{key}", {"value": "many"})), 40002)
        checks.equal(f"{source}: read", pick(rest.ok("GET", f"{path}/{key}"), "value", "source", "is_default"),
                     ("80000", f"DYNAMIC_{source}_CONFIG", False))
        rest.ok("DELETE", f"{path}/{key}")
        checks.becomes(f"{source}: reset", effective, default)
    checks.equal("an unknown key", code(rest.put(topic + "/configs/nothing", {"value": "1"})), 404)
    for kind, name, owner in (("topics", "topic_name", "tuned"), ("brokers", "broker_id", broker)):
        checks.that(f"configs of all {kind}",
                    owner in {c[name] for c in rest.ok("GET", f"{rest.cluster}/{kind}/-/configs")["data"]})


def acls(rest):
    path = rest.cluster + "/acls"
    checks.equal("created", [code(rest.post(path, acl("a&b", "READ"))),
                             code(rest.post(path + ":batch", {"data": [acl(n, "WRITE") for n in "cd"]}))],
                 [201, 201])
    checks.becomes("a search", lambda: [a["resource_name"] for a in rest.ok("GET", path + "?operation=WRITE")["data"]],
                   ["c", "d"])
    checks.equal("refusals", [code(rest.post(path, acl("a", "FLY"))), code(rest.delete(path))], [400, 400])
    first, *others = rest.ok("GET", path)["data"]
    checks.equal("deleted by its URL", rest.ok("DELETE", first["metadata"]["self"]), {"data": [{**first, **acl("a&b", "READ")}]})
    checks.becomes("the others stay", lambda: rest.ok("GET", path)["data"], others)


def groups(rest):
    rest.create("jobs", 2)
    rest.produce("jobs", [{"partition": p, "value": n} for p in (0, 1) for n in range(10)])
    uri, path = rest.instance("workers", ["jobs"], settings=MANUAL), rest.cluster + "/consumer-groups/workers"
    rest.read(uri)
    rest.ok("POST", uri + "/offsets", {"offsets": [where("jobs", 0, offset=6), where("jobs", 1, offset=1)]})
    checks.equal("a group", pick(rest.ok("GET", path), "state", "type", "partition_assignor", "is_simple"),
                 ("STABLE", "CLASSIC", "range", False))
    checks.equal("its lags", [pick(lag, "partition_id", "current_offset", "log_end_offset", "lag")
                              for lag in rest.ok("GET", path + "/lags")["data"]],
                 [(1, 2, 10, 8), (0, 7, 10, 3)])
    checks.equal("their summary",
                 pick(rest.ok("GET", path + "/lag-summary"), "total_lag", "max_lag", "max_lag_partition_id", "max_lag_client_id"),
                 (11, 8, 1, "millrace-rest"))
    checks.equal("missing", [code(rest.get(path + end)) for end in ("x", "x/lags", "/consumers/x", "/lags/jobs/partitions/2")],
                 [404] * 4)
    seen, wrong = set(), []

    def visit(url, listed=None):
        if url in seen or url.endswith(("/acls", "0/reassignment", "1/reassignment")):
            return
        seen.add(url)
        found = rest.ok("GET", url)
        if found["metadata"]["self"] != url or listed not in (None, found):
            wrong.append(url)
        for item in [i for i in found.get("data", []) if i.get("topic_name", "jobs")
                     == "jobs" and i.get("consumer_group_id", "workers") == "workers"][:1]:
            visit(item["metadata"]["self"], item)
        for link in found.values():
            if isinstance(link, dict) and "related" in link:
                visit(link["related"])

    visit(rest.url + "/v3/clusters")
    checks.equal(f"{len(seen)} links lead to the resources that they name", wrong, [])
    rest.delete(uri)


def records(rest):
    path = rest.create("events") + "/records"
    answer = rest.ok("POST", path,
                     {"partition_id": 0, "timestamp": "2023-11-14T23:13:20+01:00", "key": {"type": "STRING", "data": 'é"'},
                                    "value": {"type": "BINARY", "data": b64(b"\xff")},
                      "headers": [{"name": "h", "value": b64(b"v")}, {"name": "h"}]})
    checks.equal("one record", answer,
                 {"error_code": 200, "cluster_id": rest.cluster.split("/")[-1], "topic_name": "events", "partition_id": 0,
                                        "offset": 0, "timestamp": "2023-11-14T22:13:20.000Z",
                  "key": {"type": "STRING", "size": 3},
                                        "value": {"type": "BINARY", "size": 1}})
    checks.equal("a value without data is no tombstone",
                 rest.post(path, {"key": {"type": "STRING", "data": "k"}, "value": {"type": "JSON"}})[1]["error_code"], 400)
    checks.equal("stored", [(m.key(), m.value(), m.headers(), m.timestamp()[1]) for m in rest.stored("events")],
                 [('é"'.encode(), b"\xff", [("h", b"v"), ("h", None)], 1_700_000_000_000)])
    checks.equal("refusals", [rest.post(path, b"")[0], rest.post(path, [])[0],
                              rest.post("/v3/clusters/x/topics/events/records", {})[0]], [422, 400, 404])

    stream = Stream(rest, "events").send(line(1) + line(2)[:9])
    checks.equal("a result arrives while the request is open", stream.next()["offset"], 1)
    stream.send(line(2)[9:] + b'{"value":}\n{"partition_id":5}' + line(3) + b'{"value"').send(b"")
    checks.equal("one result for each record, in order", [(r["error_code"], r.get("offset")) for r in stream.rest()],
                 [(200, 2), (400, None), (40403, None), (200, 3), (400, None)])

    schema = {"type": "AVRO", "schema": SCHEMAS["avro"][0]}
    first = rest.ok("POST", path, {"value": {**schema, "data": {"n": 3}}})["value"]
    checks.equal("a schema is registered", pick(first, "type", "subject", "schema_version", "size"),
                 ("AVRO", "events-value", 1, 6))
    choices = {"latest": {}, "id": {"schema_id": first["schema_id"]}, "version": {"subject": "avro-key", "schema_version": 1},
               "record": {**schema, "subject_name_strategy": "RECORD_NAME"}, "unfit": {"data": 1}, "none": {"subject": "none"},
               "both": {"type": "JSON", "schema_id": 1}}
    status, answer = rest.post(path + ":batch",
                               {"entries": [{"id": k, "value": {"data": {"n": 3}, **v}} for k, v in choices.items()]})
    checks.equal("a batch", (status, {s["id"]: s["value"]["subject"] for s in answer["successes"]},
                             {f["id"]: f["error_code"] for f in answer["failures"]}),
                 (207, {"latest": "events-value", "id": "events-value", "version": "avro-key", "record": "Count"},
                  {"unfit": 400, "none": 42205, "both": 400}))

    stream = Stream(rest, "ordered")
    for start in range(0, 1500, 100):
        stream.send(b"".join(map(line, range(start, start + 100))))
    checks.that("a stream to a new topic keeps its order",
                [r["offset"] for r in stream.send(b"").rest()] == [json.loads(m.value()) for m in rest.stored("ordered")]
                == list(range(1500)))


ALL = topics, configs, acls, groups, records
