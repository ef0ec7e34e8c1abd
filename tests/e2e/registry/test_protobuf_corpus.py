"""Registers the .proto files of libprotobuf-dev and googleapis-common-protos with their imports, as source and as descriptors.
protoc is the judge: the text, the normalized text and the descriptor that the registry returns must mean what the file does.
"""

import base64
import pathlib
import subprocess
import urllib.parse

import pytest
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from google.type import date_pb2

ROOTS = [pathlib.Path("/usr/include"), pathlib.Path(date_pb2.__file__).parents[2]]
# What the two packages do not use.
RARE = r"""syntax = "proto2"; package rare; import public "google/api/field_behavior.proto";
import "google/protobuf/descriptor.proto";
extend .google.protobuf.MessageOptions { repeated A.First mark = 5000; }
message A { message First { optional string s = 1; repeated double d = 2; }
  optional group G = 9 { optional bytes b = 1 [default = "\0\xff\""]; }
  message Second { option (mark) = { s: "ü" d: [1, 0.1] }; }
  oneof o { group H = 3 {} float f = 2 [default = -inf]; } map<string, F> m = 1; extensions 100 to max;
  required string s = 4 [default = "ü\n", (.google.api.field_behavior) = REQUIRED, json_name = "S"];
  extend A { repeated group I = 100 {} } message Third {} }
enum E { option allow_alias = true; Z = 0; Y = -1; X = -1; reserved 5 to max; reserved "W"; }
enum F { O = 0; }
service S { rpc R (stream A) returns (stream A); }"""


def compile_files(folder, names, roots=()):
    """Descriptors by name; a file follows its imports."""
    subprocess.run(
        ["protoc", "--include_imports", "-o", folder / "set", *(f"-I{r}" for r in (folder, *roots)), *names],
        check=True,
        cwd=folder,
        stderr=subprocess.DEVNULL,
    )
    return {f.name: f for f in descriptor_pb2.FileDescriptorSet.FromString((folder / "set").read_bytes()).file}


def meaning(file, pool, form):
    """The descriptor with its custom options decoded, and sorted wherever order has no effect. As in Confluent's registry, a
    file that is sent as a descriptor loses those options, and normalization also moves the first value of an enum."""

    def settle(node):
        if isinstance(node, list):
            return [settle(item) for item in node]
        if not isinstance(node, dict):
            return node
        for field in node.get("field", []):
            if "oneofIndex" in field:
                field["oneofIndex"] = node["oneofDecl"][field["oneofIndex"]]["name"]
        for key in {"publicDependency"} & node.keys():
            node[key] = sorted(node["dependency"][i] for i in node[key])
        if "nestedType" in node:  # the indexes of records count only the declared messages
            groups = {
                f["typeName"].split(".")[-1]
                for f in node.get("field", []) + node.get("extension", [])
                if f["type"] == "TYPE_GROUP"
            }
            node["maps"] = [m for m in node["nestedType"] if m.get("options", {}).get("mapEntry") or m["name"] in groups]
            node["nestedType"] = [m for m in node["nestedType"] if m not in node["maps"]]
        if isinstance(node.get("value"), list) and form == "normalized":
            node["value"].sort(key=lambda v: v["name"])
        if form == "descriptor" and "options" in node:
            node["options"] = {key: value for key, value in node["options"].items() if not key.startswith("[")}
        for key in {"field", "extension", "oneofDecl", "maps", "dependency", "reservedRange", "reservedName"} & node.keys():
            node[key].sort(key=str)
        return {key: settle(value) for key, value in node.items() if value != {}}

    kind = message_factory.GetMessageClass(pool.FindMessageTypeByName("google.protobuf.FileDescriptorProto"))
    return settle({**json_format.MessageToDict(kind.FromString(file.SerializeToString())), "name": ""})


def round_trip(registry, folder, files, texts, pool):
    """Registers `texts` in a context of their own."""
    context, form = f":.{folder.name}:", folder.name
    for name, file in files.items():
        path = f"/subjects/{urllib.parse.quote(context + name, safe='')}"
        body = {
            "schemaType": "PROTOBUF",
            "schema": texts[name],
            "references": [{"name": d, "subject": context + d, "version": 1} for d in file.dependency],
        }
        status, answer = registry.post(f"{path}/versions?normalize={form == 'normalized'}", body)
        if status != 200:
            raise RuntimeError(f"{name}: {answer}")
        text = registry.get(f"{path}/versions/1")[1]["schema"]
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
        assert registry.post(path, {**body, "schema": text})[1].get("id") == answer["id"], f"{name} is found by the returned text"
        serialized = base64.b64decode(registry.get(f"{path}/versions/1?format=serialized")[1]["schema"])
        assert meaning(type(file).FromString(serialized), pool, form) == meaning(file, pool, form), f"{name} as a descriptor"
    for name, file in compile_files(folder, files).items():
        assert meaning(file, pool, form) == meaning(files[name], pool, form), f"{name} as text"


def built_in_imports(registry, files):
    """A schema that relies on the built-in google/type files is compatible with one that refers to the real files."""
    names = [n for n in files if n.startswith("google/type/")]
    types = [t.name for n in names for t in (*files[n].message_type, *files[n].enum_type)]
    body = {
        "schemaType": "PROTOBUF",
        "schema": "syntax = 'proto3';"
        + "".join(f"import '{n}';" for n in names)
        + "message All {"
        + "".join(f"google.type.{t} f{i} = {i};" for i, t in enumerate(types, 1))
        + "}",
    }
    registry.put("/config/:.source:all", {"compatibility": "FULL"})
    for version, references in enumerate(([], [{"name": n, "subject": n, "version": 1} for n in names]), 1):
        answer = registry.post("/subjects/:.source:all/versions", {**body, "references": references})[1]
        assert answer.get("version") == version, f"google/type with {len(references)} references: {answer}"


@pytest.mark.roles("registry")
def test_every_file_means_the_same_afterwards(folder, node):
    sources = {str(p.relative_to(root)): p.read_text() for root in ROOTS for p in sorted(root.glob("google/**/*.proto"))}
    sources["rare.proto"] = RARE
    assert len(sources) > 70, "the corpus is installed"
    (folder / "rare.proto").write_text(RARE)
    files = compile_files(folder, sources, ROOTS)
    pool = descriptor_pool.DescriptorPool()
    for file in files.values():
        pool.Add(file)
    descriptors = {name: base64.b64encode(file.SerializeToString()).decode() for name, file in files.items()}
    for form, texts in (("source", sources), ("descriptor", descriptors), ("normalized", sources)):
        round_trip(node.registry, folder / form, files, texts, pool)
    built_in_imports(node.registry, files)
