"""The mistakes and the daily jobs of a user who knows Kafka's scripts, kcat or rpk (docs/guides/command-line.md)."""

import base64
import contextlib
import json
import os
import pathlib
import pty
import re
import select
import shlex
import socket
import subprocess
import time
import uuid

import pytest
from confluent_kafka import Consumer, TopicPartition

from lib.clusters.dev_cluster import free_port_groups
from lib.exit_codes import NOT_FOUND, OK, REFUSED, UNREACHABLE, USAGE
from lib.harness import BINARY, OWN_ENVIRONMENT, Broker, assert_becomes, batch, free_ports, i8, varint
from lib.services import command_environment

PAYMENT = '{"type":"record","name":"Payment","fields":[{"name":"amount","type":"double"}]}'


class Tool:
    def __init__(self, environment):
        self.environment = environment

    def __call__(self, line, code=OK, says="", given=b"", **variables):
        """Standard output. `says` must be in standard error."""
        done = subprocess.run(
            [BINARY, *shlex.split(line)], input=given, capture_output=True, timeout=90, env={**self.environment, **variables}
        )
        assert done.returncode == code and says in done.stderr.decode(), done
        return done.stdout.decode(errors="surrogateescape")

    def json(self, line):
        return json.loads(self(line + " --json"))

    @contextlib.contextmanager
    def on_terminal(self, line, **streams):
        """Gives the process, and a function that reads the terminal until it has shown a pattern."""
        master, slave = pty.openpty()
        streams = {"stdin": subprocess.DEVNULL, "stdout": slave, "stderr": slave, **streams}
        process, seen = subprocess.Popen([BINARY, *shlex.split(line)], env=self.environment, **streams), bytearray()

        def shows(pattern):
            while not re.search(pattern, text := seen.decode(errors="replace"), re.S):
                assert select.select([master], [], [], 60)[0] and len(seen) < 50_000, f"no {pattern!r} in {text!r}"
                seen.extend(os.read(master, 65536))
            return text

        try:
            yield process, shows
        finally:
            process.kill()
            process.wait()
            os.close(master)
            os.close(slave)


@pytest.fixture
def tool(broker, in_folder):
    return Tool(command_environment(broker))


def test_mistyped_words():
    tool = Tool({**OWN_ENVIRONMENT, "MILLRACE_BOOTSTRAP": "127.0.0.1:1"})
    for line, says in {
        "": "Subcommands:",
        "topic": "add-partitions",
        "topic craete x": 'no command "craete"; did you mean "millrace topic create"?',
        "topic -b h craete x -p 3": 'did you mean "millrace topic create"?',
        "topic delte x": 'did you mean "millrace topic delete"?',
        "cosume top": 'did you mean "millrace consume"?',
        "rebalance": 'did you mean "millrace cluster rebalance"?',
        "group reset": 'did you mean "millrace group reset-offsets"?',
        "dev isloate 1": 'did you mean "millrace dev isolate"?',
        "connect lsit": 'did you mean "millrace connect list"?',
        "quota frobnicate": "it has set, unset, list",
        "topic list --interal": '"millrace topic list" has no option --interal; did you mean --internal?',
        "--bootstrap-sever h topic list": "did you mean --bootstrap-server?",
        "-b h": "-b needs a command",
        "dev list": '"millrace dev" has no command "list"; it has',
        "list topics": 'the subject comes before "list"',
        "server --confg x": "did you mean --config?",
        "topic create --partitons 3": "did you mean --partitions?",
        "topic list --password=hidden": "has no option --password\n",
        "topic list extra": '"extra" is one argument too many',
        "consume t --property print.key=true": "-f '%k %s",
        "topic describe": '"millrace topic describe --help"',
    }.items():
        tool(line, USAGE, says)
    assert tool("version") == tool("--version")
    assert tool("help") == tool("--help")
    assert tool("help topic create") == tool("topic help create") == tool("topic create --help") != tool("help")


def test_spellings_of_other_tools(tool, broker):
    address = tool.environment.pop("MILLRACE_BOOTSTRAP")
    tool(f"topics --bootstrap-server {address} --create --topic t --replicas 1")
    listed = tool(f"topic list --json -b {address}")
    for line in (
        "topics list --brokers {} -o json",
        "-b {} -o json topic list",
        "topic --broker-list={} ls --format json",
        "topic list --json -b PLAINTEXT://{}",
    ):
        assert tool(line.format(address)) == listed, line
    tool.environment["MILLRACE_BOOTSTRAP"] = address
    tool("topic produce t -K: -H a=b -z zstd", given=b"k:one\n")
    tool("produce -t t -k --brokers", given=b"two\n")
    assert tool("topic consume t -e -f '%k %s %h;'") == "k one a=b;--brokers two ;", "the value of an option is not respelled"
    assert tool("consume --topic t --from-beginning --max-messages 1") == "one\n"
    assert tool("consume -t t -o -1 -c 1") == "two\n"
    assert json.loads(tool("consume t -n 1 -o json"))["value"] == "one"


def test_units_keys_and_lists(tool):
    tool("topic create small large _own -c retention.ms=7d -c segment.bytes=1.5MiB --timeout 1m")
    tool("topic alter large --set retention.bytes=10GB --unset segment.bytes")
    assert tool.json("topic describe large")[0]["configs"] == {"retention.bytes": "10000000000", "retention.ms": "604800000"}
    assert re.search(r" 1 partition .*retention.ms=604800000 \(7d\)", tool("topic describe large"), re.S)
    assert "1572864 (1.5 MiB)" in tool("config get --topic small")
    tool("quota set --user ann producer_byte_rate=10MB")
    assert tool.json("quota list")[0]["value"] == "10000000"
    tool("topic alter small --set retention.bytes=10G", USAGE, "GiB")
    tool("topic create c -c retention=1", REFUSED, "did you mean retention.ms or retention.bytes")
    tool("topic alter small --set log.retention.ms=1", REFUSED, "did you mean retention.ms?")
    tool("config set --topic small cleanup.polcy=compact", REFUSED, "did you mean cleanup.policy?")
    tool("quota set --user ann producer_bytes_rate=1", REFUSED, "did you mean producer_byte_rate?")
    tool("topic describe lagre", NOT_FOUND, "did you mean large?")

    tool("produce small --timestamp -1h30m", given=b"x\n")
    tool("produce large", given=(b"x" * 1023 + b"\n") * 2048)
    tool("produce smal", OK, "topic smal was created, with 1 partition; did you mean small?", given=b"x\n" * 9)
    by_size = tool.json("topic list --sort size")
    assert [t["topic"] for t in by_size] == ["large", "smal", "small"] and 2 << 20 < by_size[0]["size_bytes"] < 2.1 * 2**20
    assert "2.0 MiB" in tool("topic list")
    assert [(t["internal"], t["size_bytes"]) for t in tool.json("topic list --internal") if t["topic"] == "_own"] == [(True, 0)]
    for command in ("cluster status", "cluster dirs"):
        assert re.search(r"\d [MGT]iB", tool(command))
    assert isinstance(tool.json("cluster status")["nodes"][0]["disk_free_bytes"], int)

    for group, offset in (("ahead", 2040), ("behind", 48)):
        tool(f"group reset-offsets {group} --topic large --to-offset {offset} --execute")
    assert [(g["group"], g["members"], g["lag"]) for g in tool.json("group list --sort lag")] == [
        ("behind", 0, 2000),
        ("ahead", 0, 8),
    ]


def test_ranges_and_several_topics(tool):
    now = int(time.time() * 1000)
    for topic in ("a1", "a2", "xa1", "_a3"):
        lines = "".join(json.dumps({"value": f"{topic}.{n}", "timestamp_ms": now + n}) + "\n" for n in range(5))
        tool(f"produce {topic} --input json", given=lines.encode())
    for arguments, expected in {
        "a1 --from 1 --until 3": "a1.1 a1.2",
        "a1 --from 3 --until 99": "a1.3 a1.4",
        "a1 --from 3 --until 2": "",
        f"a1 --from @{now + 2} --until @{now + 4}": "a1.2 a1.3",
        "a1 --from -1 --until @2200-01-01": "a1.4",
        "a1 a2 --until 1": "a1.0 a2.0",
        r"--regex '.?a\d' --until 1": "a1.0 a2.0 xa1.0",
        r"--regex 'a1|a2' '_a.' --until 1": "_a3.0 a1.0 a2.0",
    }.items():
        assert sorted(tool("consume " + arguments).split()) == expected.split(), arguments
    tool("consume --regex a", NOT_FOUND, "matches a")
    tool("consume --regex 'a('", USAGE, "pattern a(")
    tool("consume a1 --until 1 --group g", USAGE)
    assert tool.json(f"topic delete-records a1 --before @{now + 3} --yes")[0]["start_offset"] == 3


def stored_records(broker, topic, count):
    """As librdkafka reads them, in the order of each partition."""
    consumer = Consumer({"bootstrap.servers": f"127.0.0.1:{broker.port}", "group.id": "judge", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, p, 0) for p in range(2)])
    found = sorted(consumer.consume(count, 60), key=lambda m: m.partition())
    consumer.close()
    return [(m.partition(), m.key(), m.value(), m.timestamp(), m.headers()) for m in found]


def encoded_record(key, value, headers):
    def sized(data):
        return varint(-1) if data is None else varint(len(data)) + data

    body = i8(0) + varint(0) * 2 + sized(key) + sized(value) + varint(len(headers))
    body += b"".join(sized(name) + sized(content) for name, content in headers)
    return varint(len(body)) + body


def test_a_copy_has_the_same_records(tool, broker):
    contents = [None, b"", b"null", b'"x"', b"4.50", b"two\nlines\0", "é€😀".encode(), bytes(range(256)), b"\xed\xa0\x80"]
    headers = [(b"same", content) for content in contents] + [(b"", b"no name")]
    tool("topic create a b c -p 2 --config retention.ms=-1")
    with broker.connect() as c:
        for n, (key, value) in enumerate((k, v) for k in contents for v in contents):
            c.produce("a", batch([value], records=encoded_record(key, value, headers[: n % 11]), timestamp=1 + n * 10**10), n % 2)
    lines = tool("consume a -e --json").encode()
    tool("produce b --input json --keep-partition", given=lines)
    original = stored_records(broker, "a", 81)
    assert len(original) == 81 and stored_records(broker, "b", 81) == original

    tool("produce c --json", USAGE, "--input json copies", given=lines)
    for line, says in {
        '{"amount":1}': 'field "value"',
        '{"value":"v","header":[]}': "did you mean headers?",
        '{"value":"!","value_encoding":"base64"}': "not base64",
        '{"value":"v","timestamp_ms":"now"}': "timestamp_ms",
        "plain": "line 1: not JSON",
    }.items():
        tool("produce c --input json", USAGE, says, given=line.encode())
    assert tool("consume c -e") == ""
    tool("produce c --input lines", given=lines)
    assert sorted(tool("consume c -e").encode().splitlines()) == sorted(lines.splitlines())


@pytest.mark.roles("registry")
def test_records_with_schemas(node, in_folder):
    tool = Tool(command_environment(node))
    pathlib.Path("payment.avsc").write_text(PAYMENT)
    pathlib.Path("text.avsc").write_text('"string"')
    schemas = "--value-schema payment.avsc --key-schema text.avsc"
    tool(f"produce paid -K = {schemas}", given=b'"ada"={"amount":9.5}\n')
    tool("produce paid -k plain --encoding binary", given=b"\x1b[2J\xff\n")
    with tool.on_terminal("consume paid -e -f '%k=%s;'") as (_, shows):
        assert shows("plain.*;") == r'"ada"={"amount":9.5};plain=\x1b[2J\xff;'
    assert tool("consume paid -n 1").startswith("\0"), "a pipe gets the bytes"
    decoded = tool("consume paid -n 1 --json --avro --key-schema registry").encode()
    tool(f"produce again --input json {schemas}", given=decoded)
    assert tool("consume again -e -f %k%s") == tool("consume paid -n 1 -f %k%s")

    away = f"127.0.0.1:{free_ports(1)[0]}"
    with tool.on_terminal(f"consume paid -e --schema-registry http://{away}") as (_, shows):
        shows(rf"values of paid seem to have a schema.*--avro.*{away}.*\\x00\\x00\\x00\\x00")
    tool(f"schema list --schema-registry http://ann:secret@{away}", UNREACHABLE, f"schema registry {away}: ")
    status, answer = node.registry.post("/subjects/s/versions", json.loads(PAYMENT))
    assert status == 422 and 'field "schema"' in answer["message"]


@pytest.mark.roles("registry")
def test_a_decoded_copy_keeps_the_meaning_of_its_records(node, in_folder):
    tool = Tool(command_environment(node))

    def decoded(topic):
        return tool(f"consume {topic} -e --json --value-schema registry").encode()

    pathlib.Path("payment.avsc").write_text(PAYMENT)
    tool("schema register paid-value payment.avsc")
    guid = uuid.UUID(node.registry.get("/subjects/paid-value/versions/1")[1]["guid"])
    tag = {"key": "__value_schema_id", "value": base64.b64encode(b"\1" + guid.bytes).decode(), "value_encoding": "base64"}
    line = {"value": '{"amount":9.5}', "value_encoding": "schema", "headers": [tag, {"key": "trace", "value": "7"}]}
    tool("produce paid --input json", given=json.dumps(line).encode())
    tool("produce again --input json --value-schema payment.avsc", given=decoded("paid"))
    copy = json.loads(decoded("again"))
    assert (copy["value"], copy["headers"]) == ({"amount": 9.5}, line["headers"][1:])

    pathlib.Path("narrow.avsc").write_text('{"type":"record","name":"Payment","fields":[]}')
    tool("produce narrow --input json --convert --value-schema narrow.avsc", USAGE, "no such field", given=decoded("paid"))

    for file, names in {"money": ["Pay", "Refund"], "reversed": ["Refund", "Pay"], "other": ["Fee"]}.items():
        messages = "".join(f"message {name} {{ int32 cents = 1; }}" for name in names)
        pathlib.Path(f"{file}.proto").write_text(f'syntax = "proto3"; package shop; {messages}')
    for name in "Pay", "Refund":
        tool(f"produce money -p 0 --value-schema money.proto --message shop.{name}", given=b'{"cents":6}')
    tool("produce reversed -p 0 --input json --convert --value-schema reversed.proto", given=decoded("money"))
    assert [json.loads(line)["value_message"] for line in decoded("reversed").splitlines()] == ["shop.Pay", "shop.Refund"]
    tool("produce fees --input json --convert --value-schema other.proto", USAGE, "no message shop.Pay", given=decoded("money"))
    tool("produce fees --input json --convert --value-schema other.proto --message shop.Fee", given=decoded("money"))

    for kind in "int64", "float":
        pathlib.Path(f"{kind}.proto").write_text(f'syntax = "proto3"; message Count {{ {kind} n = 1; }}')
    tool("produce counts -p 0 --value-schema int64.proto", given=b'{"n":"7"}\n{"n":"16777217"}')
    tool("produce floats --input json --convert --value-schema float.proto", USAGE, "would be stored as", given=decoded("counts"))
    assert json.loads(decoded("floats"))["value"] == {"n": 7}


@pytest.mark.roles("registry")
def test_a_decoded_copy_needs_the_schemas_of_its_original(node, in_folder):
    tool = Tool(command_environment(node))
    for unit in "millis", "micros":
        pathlib.Path(f"{unit}.avsc").write_text(json.dumps({"type": "long", "logicalType": f"timestamp-{unit}"}))
    tool("produce times -K = --key-schema millis.avsc --value-schema millis.avsc", given=b"1=2")
    values, both = (tool(f"consume times -e --json --avro {keys}").encode() for keys in ("", "--key-schema registry"))
    copy = "produce copy --input json --value-schema"
    for lines in values, both:
        tool(f"{copy} millis.avsc", USAGE, "--key-schema to both", given=lines)
        tool(f"{copy} micros.avsc --convert", USAGE, "--key-schema to both", given=lines)
    tool(f"{copy} micros.avsc --key-schema millis.avsc", USAGE, "value was written with another schema", given=both)
    tool(f"{copy} millis.avsc --key-schema micros.avsc", USAGE, "key was written with another schema", given=both)
    tool(f"{copy} millis.avsc --key-schema none --convert", USAGE, "key was decoded", given=both)
    tool(f"{copy} millis.avsc --key-schema millis.avsc", given=both)
    assert tool("consume copy -e -f %k%s") == tool("consume times -e -f %k%s")

    padded = {"key": base64.b64encode(bytes.fromhex("0000000001 8200")).decode(), "key_encoding": "base64", "value": None}
    tool("produce padded --input json", given=json.dumps(padded).encode())
    line = json.loads(tool("consume padded -e --json --key-schema registry"))
    assert (line["key"], line["inexact"]) == (1, True), "compaction would take the copy for another key"

    number = {"key": base64.b64encode((10**9).to_bytes(8, "big")).decode(), "key_encoding": "base64", "value": 2}
    tool(f"{copy} millis.avsc --key-schema none", given=json.dumps(number).encode())

    pathlib.Path("outer.avsc").write_text('{"type":"array","items":"Price"}')
    for scale in 2, 3:
        price = {"type": "fixed", "name": "Price", "size": 2, "logicalType": "decimal", "precision": 4, "scale": scale}
        pathlib.Path("price.avsc").write_text(json.dumps(price))
        tool(f"schema register price{scale} price.avsc")
        tool(f"schema register scale{scale}-value outer.avsc --reference Price=price{scale}")
    tool("produce scale2 --avro", given=b"[]")
    prices = tool("consume scale2 -e --json --avro").encode()
    tool("produce scale2 --input json --avro", given=prices)
    tool("produce scale3 --input json --avro", USAGE, "another schema", given=prices)

    pathlib.Path("bound.json").write_text('{"type":"number","maximum":0.12345678901234567890123}')
    tool("schema register bound bound.json")
    assert "0.12345678901234567890123" in tool("schema get bound")


PROTO3 = 'syntax = "proto3"; message M { int32 a = 1; repeated int32 b = 2; double c = 3; M d = 4; }'
# The file, its schema, and data in hex. Protobuf's data begin with the index of the message.
DECODED_COPIES = [
    ("m.proto", PROTO3, {"00 0801": "00 0801", "00 1005 0801 1006": "00 0801 12020506", "00 0800": "00"}),
    ("m.proto", PROTO3, {"00 0801 4807": None, "00 2202 4807": None, "00 19 0000000000000080": None}),
    ("m.proto", 'syntax = "proto2"; message M { optional int32 a = 1 [default = 7]; }', {"00 0807": "00 0807", "00": None}),
    ("m.json", '{"type":"object","properties":{"a":{"default":1}}}', {"7b7d": "7b7d"}),
    ("m.avsc", '"string"', {"06 efbfbd": "06 efbfbd", "02 ff": None}),
    ("m.avsc", '"float"', {"fd43ae15": "fd43ae15", "00000080": "00000080", "ffff7f7f": "ffff7f7f"}),
    ("m.avsc", '{"type":"array","items":"int"}', {"0202 0204 00": "04 0204 00"}),
]


@pytest.mark.roles("registry")
def test_a_decoded_copy_stops_at_what_json_cannot_show(node, in_folder):
    tool = Tool(command_environment(node))
    for number, (file, schema, copies) in enumerate(DECODED_COPIES):
        pathlib.Path(file).write_text(schema)
        tool(f"schema register t{number}-value {file}")
        tag = node.registry.get(f"/subjects/t{number}-value/versions/1")[1]["id"].to_bytes(5, "big")
        for stored, expected in copies.items():
            raw = {"value": base64.b64encode(tag + bytes.fromhex(stored)).decode(), "value_encoding": "base64"}
            tool(f"produce t{number} -p 0 --input json", given=json.dumps(raw).encode())
            line = tool(f"consume t{number} -e --json --value-schema registry").splitlines()[-1].encode()
            copy = f"produce copy -p 0 --input json --value-schema {int.from_bytes(tag, 'big')}"
            if expected is None:
                tool(copy, USAGE, "would differ from the original", given=line)
                tool(copy, given=line.replace(b',"inexact":true}', b"}"))
            else:
                tool(copy, given=line)
                last = json.loads(tool("consume copy -e --json").splitlines()[-1])
                value = base64.b64decode(last["value"]) if "value_encoding" in last else last["value"].encode()
                assert value == tag + bytes.fromhex(expected), stored


def test_profiles(tool, broker, folder):
    address, nobody = tool.environment.pop("MILLRACE_BOOTSTRAP"), f"127.0.0.1:{free_ports(1)[0]}"
    del tool.environment["MILLRACE_PROFILE"]
    tool.environment["XDG_CONFIG_HOME"] = str(folder)
    pathlib.Path("file").write_text(f"bootstrap.servers={nobody}\nconnect.url=http://{nobody}/c\nksql.url=http://{nobody}/s")
    tool("profile create away --command-config file")
    tool(f"profile create local --command-config file -b {address}")
    tool("profile create local -b h", 1, "--replace")
    tool("profile create ../x -b h", USAGE)
    assert (folder / "millrace/profiles/local.properties").stat().st_mode & 0o777 == 0o600
    tool("profile use locl", NOT_FOUND, "did you mean local?")
    tool("profile use local")
    assert [(p["profile"], p["current"], p["bootstrap"]) for p in tool.json("profile list")] == [
        ("away", False, nobody),
        ("local", True, address),
    ]
    tool("cluster info")
    tool("connect list", UNREACHABLE, nobody + "/c")
    tool("sql --profile away -e 'SHOW TOPICS;'", UNREACHABLE, nobody + "/s")
    tool("--profile away cluster info", UNREACHABLE, nobody, MILLRACE_BOOTSTRAP=address)
    tool("cluster info", UNREACHABLE, nobody, MILLRACE_PROFILE="away")
    tool("cluster info", UNREACHABLE, nobody, MILLRACE_BOOTSTRAP=nobody)
    tool("profile create local --replace --set security.protocol=wrong")
    tool("cluster info", USAGE, "security.protocol")
    tool(f"cluster info -b {address}")  # does not use the current profile
    tool("profile delete local --yes")
    assert [p["current"] for p in tool.json("profile list")] == [False]


def test_progress_of_records(tool):
    with tool.on_terminal("produce t", stdin=subprocess.PIPE) as (process, shows):
        process.stdin.write(b"x" * 1024 + b"\n")
        process.stdin.flush()
        shows("produced 1 record, 1.0 KiB, ")
        process.stdin.close()
        shows("millrace: produced 1 record\r\n")
    with open("saved", "w") as saved, tool.on_terminal("consume t -n 4", stdout=saved) as (_, shows):
        shows(r"consumed 1 record, 1.0 KiB, [^\r]* 25 %, \w+ left")


@pytest.mark.faults
def test_progress_of_a_move(cluster):
    tool = Tool({**OWN_ENVIRONMENT, "MILLRACE_BOOTSTRAP": cluster.servers})
    cluster.create("t", 1, replicas=1)
    tool("produce t", given=(b"x" * 1023 + b"\n") * 20480)
    target = tool.json("topic describe t")[0]["partitions"][0]["replicas"][0] % 3 + 1
    with tool.on_terminal(f"partition reassign t:0={target} --throttle 100kB") as (_, shows):
        shows(r"partitions moved: 0 of 1, 1 under way, \d+ s; [\d.]+ [KM]iB of 20 MiB copied, \d+ %, \w+ left")


def test_a_port_that_is_taken(folder):
    tool, (port,) = Tool({**OWN_ENVIRONMENT, "XDG_RUNTIME_DIR": str(folder), "TMPDIR": str(folder)}), free_port_groups(1)
    with socket.create_server(("127.0.0.1", port + 1)):
        tool(f"dev --brokers 2 --port {port}", 4, f"port {port + 1} is in use: stop the other broker, or choose other ports")
        listeners = f"listeners=PLAINTEXT://127.0.0.1:{port + 1}"
        tool(f"server --override {listeners} --override log.dirs={folder}/d --set admin.listener=", 4, "--set listeners=")


def test_a_data_directory_that_is_forbidden(folder):
    (folder / "closed").mkdir(0o500)
    as_user = ["setpriv", "--bounding-set=-dac_override"] if os.geteuid() == 0 else []
    with Broker(folder, directory=folder / "closed/data").spawn(prefix=as_user) as broker:
        assert broker.process.wait(60) == 1 and re.search("may not write.*--set log.dirs=DIR.*millrace dev", broker.log())


def test_the_listeners_of_kafkas_example(folder):
    client, controller = free_ports(2)
    (folder / "server.properties").write_text(
        f"process.roles=broker,controller\nnode.id=1\ncontroller.quorum.bootstrap.servers=localhost:{controller}\n"
        f"listeners=PLAINTEXT://:{client},CONTROLLER://:{controller}\ncontroller.listener.names=CONTROLLER\n"
        f"advertised.listeners=PLAINTEXT://localhost:{client},CONTROLLER://localhost:{controller}\n"
        f"inter.broker.listener.name=PLAINTEXT\nlog.dirs={folder}/data\nadmin.listener=\n"
    )
    with Broker(folder).spawn([folder / "server.properties"]) as broker:
        assert broker.process.wait(60) == 2
        (advice,) = re.findall(r"--set (\S+)", broker.log())
        broker.spawn([folder / "server.properties", "--set", advice])
        command = [BINARY, "topic", "create", "t", "--if-not-exists", "-b", f"localhost:{client}"]
        assert_becomes(lambda: subprocess.run(command, capture_output=True).returncode, 0, "the advice is enough")
