"""Schemas of all three formats that are too deep, too large, cyclic or expensive, and malformed requests. The registry
refuses or handles each with bounded CPU time and memory, and keeps what was registered."""

import itertools
import json
import select
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.services import Service, await_services

CPU_SECONDS_MAX = 10  # for one request; unlike elapsed time, it does not depend on other processes
MEMORY_MB_MAX = 500
INVALID = (422, 42201)
PROTO = 'syntax = "proto3"; '

subjects = (f"subject-{n}" for n in itertools.count())

pytestmark = pytest.mark.roles("registry")


@pytest.fixture
def node(node):
    """After each test the registry must serve, have stayed small, and find the same schemas after a restart."""
    assert register(node, "AVRO", '"string"', "kept")[0] == 200, "a valid schema"
    yield node
    assert node.registry.serves("registry"), "it still serves"
    assert node.memory_mb("VmHWM") < MEMORY_MB_MAX
    everything = "/schemas?subjectPrefix=:*:&deleted=true"
    before = node.registry.get(everything)
    assert node.stop() == 0, "SIGTERM: exit code 0"
    await_services(node.start())
    assert before[0] == 200 and node.registry.get(everything) == before, "a restart finds the same schemas"


def register(node, kind, schema, subject=None, references=(), **more):
    """(status, error code). `references` are subjects, whose version 1 is used under the same name."""
    before = node.cpu_seconds()
    status, answer = node.registry.post(
        f"/subjects/{subject or next(subjects)}/versions",
        {
            "schemaType": kind,
            "schema": schema if isinstance(schema, str) else json.dumps(schema),
            "references": [{"name": name, "subject": name, "version": 1} for name in references],
            **more,
        },
    )
    used = node.cpu_seconds() - before
    if used > CPU_SECONDS_MAX or len(answer.get("message", "")) > 1 << 20:
        pytest.fail(f"the work and the answer are bounded: {used:.1f} s, {len(str(answer))} bytes")
    return status, answer.get("error_code")


def record(name, types):
    return {"type": "record", "name": name, "fields": [{"name": f"f{i}", "type": t} for i, t in enumerate(types)]}


def using(kind, name, others):
    """A schema that defines `name` and refers to each of `others`."""
    if kind == "PROTOBUF":
        fields = "".join(f"{other} f{i} = {i + 1};" for i, other in enumerate(others))
        return PROTO + "".join(f'import "{other}";' for other in others) + f"message {name} {{ {fields} }}"
    return record(name, others) if kind == "AVRO" else {"title": name, "properties": {other: {"$ref": other} for other in others}}


def test_invalid_schemas(node, tmp_path):
    local = tmp_path / "local.proto"
    local.write_text(PROTO + "message Local {}")
    deep = 250
    for kind, what, schema in [
        ("AVRO", "nested arrays", '{"type":"array","items":' * deep + '"int"' + "}" * deep),
        ("AVRO", "too many attributes", {"type": "int", **{f"a{i}": 0 for i in range(10_001)}}),
        ("AVRO", "a fixed of 2^40 bytes", {"type": "fixed", "name": "F", "size": 1 << 40}),
        ("PROTOBUF", "nested messages", PROTO + "message M {" * deep + "}" * deep),
        ("PROTOBUF", "nested options", PROTO + "option (o) = " + "{ a " * deep + "}" * deep + ";"),
        ("PROTOBUF", "a type of a local file", PROTO + f'import "{local}"; message M {{ Local l = 1; }}'),
        ("JSON", "nested subschemas", '{"not":' * deep + "{}" + "}" * deep),
        ("JSON", "too many subschemas", {"anyOf": [{}] * 51_000}),
        ("JSON", "a cycle of $ref", {"$ref": "#/a", "a": {"$ref": "#"}}),
        ("JSON", "a growing base URI", ('{"$id":"' + "a" * 100 + '/","not":') * 30 + "{}" + "}" * 30),
        ("JSON", "a pattern with a huge program", {"pattern": r"\p{L}{1000}"}),
        ("JSON", "too many patterns", {"anyOf": [{"pattern": str(i)} for i in range(3000)]}),
    ]:
        assert register(node, kind, schema) == INVALID, f"{kind}: {what}"
    for kind in "AVRO", "PROTOBUF", "JSON":
        for text in "{", "\0", '"é':
            assert register(node, kind, text) == INVALID, f"{kind}: {text!r}"


def test_huge_schemas(node):
    text = "x" * (9 << 20)
    for kind, schema in ("AVRO", {"type": "int", "doc": text}), ("JSON", {"title": text}), ("PROTOBUF", f"{PROTO}// {text}"):
        assert register(node, kind, schema)[0] in {413, 422}, f"{kind}: 9 MiB"
    assert register(node, "JSON", {"title": text[: 2 << 20]})[0] == 422, "larger than a record of _schemas"


def test_shared_types(node):
    """Each level uses the next one twice. The innermost type then changes."""
    levels = 20

    def versions(leaf):
        avro = record("R0", [leaf["AVRO"]])
        for i in range(levels):
            avro = record(f"R{i + 1}", [avro, f"R{i}"])
        messages = "".join(f"message M{i} {{ M{i + 1} a = 1; M{i + 1} b = 2; }}" for i in range(levels))
        choices = {str(i): {"oneOf": [{"$ref": f"#/{i + 1}", "title": title} for title in "ab"]} for i in range(levels)}
        return {
            "AVRO": avro,
            "PROTOBUF": f"{PROTO}{messages} message M{levels} {{ {leaf['PROTOBUF']} a = 1; }}",
            "JSON": {"$ref": "#/0", **choices, str(levels): {"type": leaf["JSON"]}},
        }

    first = versions({"AVRO": "int", "PROTOBUF": "int32", "JSON": "integer"})
    for kind, second in versions(dict.fromkeys(first, "string")).items():
        assert [register(node, kind, schema, f"shared-{kind}")[0] for schema in (first[kind], second)] == [200, 409], (
            f"{kind}: 2^{levels} paths to a change"
        )
    wide = [{"oneOf": [{"const": n} for n in numbers]} for numbers in (range(3000), range(3000, 0, -1))]
    assert [register(node, "JSON", schema, "wide")[0] for schema in wide] == [200, 409], "JSON: 3000 x 3000 alternatives"


def test_references(node):
    for number, kind in enumerate(["AVRO", "PROTOBUF", "JSON"]):

        def add(name, others, kind=kind, **more):
            return register(node, kind, using(kind, name, others), name, others, **more)

        a, b, *ladder = [f"{kind}{i}" for i in range(32)]
        assert add(a, [a]) == INVALID, f"{kind}: a reference to itself"
        assert all(add(name, ladder[:i][-2:])[0] == 200 for i, name in enumerate(ladder)), (
            f"{kind}: references that share references"
        )
        assert [add(a, [])[0], add(b, [a])[0]] == [200, 200], f"{kind}: a chain"
        assert node.registry.delete(f"/subjects/{a}")[0] == 422, f"{kind}: its end cannot be deleted"
        node.registry.put(f"/mode/{a}?force=true", {"mode": "IMPORT"})
        assert add(a, [b], id=10_000 * (number + 1), version=1)[0] == 422, f"{kind}: an import cannot close the cycle"
    with socket.create_server(("127.0.0.1", 0)) as server:
        url = f"http://127.0.0.1:{server.getsockname()[1]}/schema"
        assert register(node, "JSON", {"$schema": url, "$ref": url}) == INVALID, "a $ref to a URL"
        assert not select.select([server], [], [], 0)[0], "is not fetched"


def test_malformed_requests(node):
    """Each member has each kind of value. Some are valid; none is an error of the server."""
    odd = [
        None,
        True,
        -1,
        1 << 31,
        1 << 70,
        1.5,
        "",
        "\0",
        [],
        [None],
        [{}],
        {"properties": 1, "tags": [1], "domainRules": [1]},
        [{"name": 1, "subject": [], "version": "x"}],
    ]
    broken = [b"", b"null", b"[]", b"{", b"\xff", b'{"schema":"\\ud800"}', b"[" * 300 + b"]" * 300]
    schema_keys = ["schema", "schemaType", "references", "id", "version", "metadata", "ruleSet"]
    config_keys = ["compatibility", "alias", "normalize", "compatibilityGroup", "defaultMetadata", "overrideRuleSet"]
    for method, path, keys in [
        ("POST", "/subjects/odd/versions", schema_keys),
        ("POST", "/subjects/odd", schema_keys),
        ("POST", "/compatibility/subjects/odd/versions", schema_keys),
        ("PUT", "/config/odd", config_keys),
        ("PUT", "/mode/odd", ["mode"]),
    ]:
        bodies = broken + [{"schema": '"int"', key: value} for key in keys for value in odd]
        assert [body for body in bodies if node.registry.call(method, path, body)[0] >= 500] == [], f"{method} {path}"
    parts = ["0", "-2", "2147483648", "9" * 30, "%00", "%ff", "%", ":", ":.", ":.:", ":*:", ":.a", "a" * 3000]
    paths = [
        "/schemas/ids/{}",
        "/schemas/guids/{}",
        "/schemas/ids/1?subject={}",
        "/subjects/{}/versions",
        "/config/{}",
        "/subjects/kept/versions/{}",
        "/schemas?offset={0}&limit={0}",
        "/subjects?subjectPrefix={}",
        "/contexts/{}/subjects",
    ]
    assert ([(path, part) for path in paths for part in parts if node.registry.get(path.format(part))[0] >= 500]) == [], (
        "odd paths"
    )
    assert [part for part in parts if register(node, "AVRO", '"int"', part)[0] >= 500] == [], "odd subjects"
    for name, alias in ("ping", "pong"), ("pong", "ping"):
        node.registry.put(f"/config/{name}", {"alias": alias})
    assert node.registry.get("/subjects/ping/versions")[0] == 404, "a cycle of aliases"


def test_anonymous_writer(node):
    with Service(node.folder, "registry", f"127.0.0.1:{node.port}", ["subject.writers=User:ci=*"]).start() as other:
        assert other.http.delete("/subjects/kept")[0] == 403, "subject.writers binds callers without a login"


def test_competing_writers(node):
    """Instances that advertise a wrong address cannot forward, so they fence each other all the time."""

    def work(service):
        ids, statuses = [], set()
        for n in range(25):
            name = f"F{service.port}_{n}"
            ids.append(service.http.post(f"/subjects/{name}/versions", {"schema": json.dumps(record(name, []))})[1]["id"])
            statuses |= {service.http.delete(f"/subjects/{name}?permanent={how}")[0] for how in ("false", "true")}
        return ids, statuses

    one, two = (Service(node.folder, "registry", f"127.0.0.1:{node.port}", ["host.name=127.0.0.9"], name) for name in "ab")
    with one.start(), two.start(), ThreadPoolExecutor() as pool:
        ids, statuses = zip(*pool.map(work, [one, two]))
    assert len({*ids[0], *ids[1]}) == 50, "competing writers give no id twice"
    assert statuses == ({200}, {200}), "and repeat a deletion that was fenced"


@pytest.mark.long_platform
def test_memory_does_not_add_up(node, tmp_path):
    """One registry gets all of the above before the fixture looks at its memory."""
    for test in (
        test_competing_writers,
        lambda node: test_invalid_schemas(node, tmp_path),
        test_huge_schemas,
        test_shared_types,
        test_references,
        test_malformed_requests,
        test_anonymous_writer,
    ):
        test(node)
