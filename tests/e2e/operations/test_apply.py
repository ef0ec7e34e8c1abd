"""`millrace apply` and `millrace export` (docs/guides/apply.md)."""

import json
import pathlib
import re
import textwrap

import pytest

from lib.exit_codes import FAILED, OK, REFUSED, USAGE
from lib.harness import ROOT
from lib.services import millrace, start_platform

ROLES = ("registry", "connect")
SETTINGS = ("authorizer.class.name=standard", "super.users=User:ANONYMOUS")
pytestmark = [pytest.mark.roles(*ROLES), pytest.mark.settings(*SETTINGS), pytest.mark.usefixtures("in_folder")]
EXAMPLE = textwrap.dedent(re.search(r"(?m)^    topics:\n(    .*\n)+", (ROOT / "docs/guides/apply.md").read_text())[0])
MATCHES = "the cluster matches the file"


def run(node, line, code=OK, says="", given=""):
    worker = ["--connect-url", node.worker.url] if line.startswith(("apply", "export")) else []
    done = millrace(node, *line.split(), *worker, given=given)
    assert done[0] == code and says in done[1], done
    return done[1]


def apply(node, manifest, options="", code=OK, says=""):
    pathlib.Path("manifest.yaml").write_text(manifest if isinstance(manifest, str) else json.dumps(manifest))
    return run(node, f"apply -f manifest.yaml {options}", code, says)


def exported(node):
    return json.loads(run(node, "export --json"))


def record(name, *fields):
    return json.dumps({"type": "record", "name": name, "fields": list(fields)})


def test_an_export_makes_another_cluster_equal(node, folder):
    assert apply(node, EXAMPLE, "--dry-run") == apply(node, EXAMPLE, says="create")
    apply(node, EXAMPLE, says=MATCHES)
    price = [{"schema": record("Price")}, {"schema": record("Price", {"name": "cents", "type": "int", "default": 0})}]
    bill = {
        "schema": record("Bill", {"name": "price", "type": "Price"}),
        "references": [{"name": "Price", "subject": "z", "version": 1}],
    }
    proto = {
        "schemaType": "PROTOBUF",
        "schema": 'syntax = "proto3";\nmessage M { int32 a = 1; }',
        "metadata": '{"properties":{"a":"1"}}',
    }
    apply(node, {"schemas": {"a": {"versions": [bill]}, "z": {"versions": price}, "p": {"versions": [proto]}}})
    apply(node, 'topics: {no: {}, 1.10: {}, "null": {}}')
    assert {"no", "1.10", "null"} < exported(node)["topics"].keys()
    with start_platform(folder, ROLES, SETTINGS, "other") as other:
        apply(other, run(node, "export"))
        assert exported(other) == exported(node)
        apply(other, run(node, "export"), "--prune topics,topic-configs,acls,quotas,schemas,connectors", says=MATCHES)
    apply(node, {"schemas": {"y": {"versions": [{"version": 2, **price[1]}]}}}, code=REFUSED, says="would be version 1")
    assert node.registry.put("/config/p", {"alias": "a"})[0] == 200
    apply(node, "schemas: {a: {}, z: {}}", "--prune schemas", REFUSED, "is an alias")
    node.registry.delete("/config/p")
    apply(node, {"schemas": {"orders-value": {"compatibility": "NONE", "versions": [bill]}}})
    apply(node, "schemas: {}", "--prune schemas")
    assert exported(node)["schemas"] == {}


def test_nothing_is_deleted_without_an_option(node):
    apply(node, EXAMPLE)
    run(node, "produce orders --input json", given='{"value": "old", "timestamp_ms": 1000}')
    apply(node, "topics: {table: {config: {cleanup.policy: compact}}}")
    run(node, "produce table --input json", given='{"key": "k", "value": "young"}')
    apply(node, "topics: {table: {}}", "--prune topic-configs", REFUSED, "can delete up to 1 record")
    before, empty = (
        exported(node),
        {"topics": {"users": {}}, "acls": [], "roles": {}, "quotas": [], "schemas": {}, "connectors": {}},
    )
    apply(node, empty, says=MATCHES)
    apply(node, "topics: {orders: {}}", says=MATCHES)
    apply(node, "topics: {new: {}, orders: {config: {retention.ms: 1h}}}", code=REFUSED, says="--delete-records")
    apply(node, "topics: {orders: {}}", "--prune topic-configs", REFUSED, "--delete-records")
    apply(node, empty, "--prune topics", REFUSED, "--delete-records")
    apply(node, "acls: []", "--prune topics --delete-records", USAGE, "needs the section topics")
    apply(node, "topics:", "--prune topics --delete-records", USAGE, "a value is missing")
    everything = "--prune topics,acls,roles,quotas,schemas,connectors --delete-records"
    apply(node, empty, everything + " --dry-run", says="with all its records")
    assert exported(node) == before
    apply(node, empty, everything)
    assert exported(node) == empty | {"topics": {"users": before["topics"]["users"]}}
    for topic in "_schemas", "connect-offsets":
        run(node, f"topic describe {topic}")


def test_updates_and_mistakes(node):
    apply(node, EXAMPLE)
    before = exported(node)
    for manifest, code, says in [
        ("", USAGE, "expected a mapping"),
        ("topic: {a: {}}", USAGE, "topic is not one of the fields"),
        ("topics: {a: {}, b: {partition: 3}}", USAGE, "b: partition is not one of"),
        ("topics: {a: {}}\ntopics: {}", USAGE, "line 2: the key topics is repeated"),
        ('{"topics": {"a": {}}, "topics": {}}', USAGE, "the key topics is repeated"),
        ("connectors: {c: {password: !ENV PASSWORD}}", USAGE, "tags are not supported"),
        ("topics: {_schemas: {}}", REFUSED, "belong to the brokers"),
        ("acls: [{principal: 'User:a', host: '', resource_type: cluster, operations: [all]}]", USAGE, "IP address"),
        ("topics: {a: {}}\n---\nacls: []", USAGE, "more than one"),
        ("topics: {a: {}, b: {config: {retention: 1}}}", REFUSED, "retention"),
        ("topics: {a: {}, orders: {partitions: 1}}", REFUSED, "would not be an increase"),
        ("topics: {a: {}, orders: {replication_factor: 2}}", REFUSED, "its replication factor is 1"),
        ("acls: [{principal: 'User:a', resource_type: group, name: g, operations: [write]}]", USAGE, "no operation"),
    ]:
        apply(node, manifest, code=code, says=says)
    assert exported(node) == before
    before["topics"]["orders"]["partitions"] = 8
    before["quotas"][0]["limits"]["producer_byte_rate"] = "5000"
    before["connectors"]["demo-users"]["max.interval"] = "4321"
    before["connectors"]["demo-users"]["comment"] = "a\x85b \u2028 \x7f \U0001f600"
    assert "4321" not in apply(node, before, says="sets max.interval")
    assert exported(node) == before


def test_the_first_acl_does_not_lock_the_caller_out(folder):
    with start_platform(folder, ROLES, (SETTINGS[0], "allow.everyone.if.no.acl.found=true")) as node:
        acls = [{"principal": f"User:{name}", "resource_type": "cluster", "operations": ["all"]} for name in ("A", "ANONYMOUS")]
        apply(node, {"acls": acls})
        apply(node, {"acls": acls}, says=MATCHES)


def test_many_topics_share_requests(node):
    def requests():
        counts = re.findall(r'millrace_requests_total{api="(?:.*Configs|CreateTopics|ListOffsets)"} (\d+)', node.metrics())
        return sum(map(int, counts))

    before = requests()
    for retention in ("9000000", "8000000"):
        topics = {f"t{i}": {"partitions": 1, "replication_factor": 1, "config": {"retention.ms": retention}} for i in range(250)}
        apply(node, {"topics": topics})
        assert exported(node)["topics"] == topics
    assert 0 < requests() - before < 100
    topics["t170"]["config"]["segment.bytes"] = "1"
    apply(node, {"topics": topics}, code=REFUSED, says="topics: t170: ")


def test_the_size_of_a_file(node):
    comments = "# " + "x" * 1021 + "\n"
    apply(node, comments * 3000 + "topics:\n  large: {partitions: 1}\n", says="large")
    apply(node, comments * 17_000 + "topics: {}\n", code=FAILED, says="16 MiB")
