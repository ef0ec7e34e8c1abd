"""The broker starts on the data directories of every earlier format and finds everything in them.

tests/formats/level-N.tar.xz was written by the first program with level N of millrace.version. It has two directories: one
after a clean stop, and one after SIGKILL, which also has a metadata snapshot, an open transaction, and records that only the
journal has.

`scripts/test.sh formats -- --update` adds the archive for the level of the program ($MILLRACE_BIN). An archive is never written
again.
"""

import shutil
import subprocess
import tarfile

from lib.harness import BINARY, ROOT, TRANSACTIONAL, Broker, assert_becomes, batch, crc32c, poll_until
from lib.protocol import users
from lib.protocol.messages import ask, errors, found

ARCHIVES = ROOT / "tests/formats"
FEATURE = "millrace.version"
# Nothing that is checked may expire, however old an archive is.
CENTURY_MS = 100 * 365 * 86_400_000
SETTINGS = [
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "log.retention.ms=-1",
    f"offsets.retention.minutes={CENTURY_MS // 60_000}",
    f"delegation.token.max.lifetime.ms={CENTURY_MS}",
    f"delegation.token.expiry.time.ms={CENTURY_MS}",
]
FIRST_SEGMENT = f"{0:020}.log"
WIDE = [[f"wide {n}/{i}".encode() for i in range(4)] for n in range(20)]  # so many partitions are synced through the journal


def levels(c):
    """The level of millrace.version that is in force, and the highest that the broker supports."""
    answer = ask(c, "ApiVersions", 4, ClientSoftwareName="e2e", ClientSoftwareVersion="1")
    return tuple(
        next((f[field] for f in answer[kind] if f["Name"] == FEATURE), 0)
        for kind, field in (("FinalizedFeatures", "MaxVersionLevel"), ("SupportedFeatures", "MaxVersion"))
    )


def tool(*arguments):
    done = subprocess.run(
        [BINARY, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, text=True, timeout=60
    )
    return done.returncode, done.stdout


def succeeds(c, api, version, **fields):
    """Repeats the request while a coordinator is not ready."""
    answers = []
    assert poll_until(lambda: answers.append(ask(c, api, version, **fields)) or not errors(answers[-1]), 30), answers[-1]
    return answers[-1]


def transaction(c, value, commit):
    """`commit` None leaves it open."""
    succeeds(c, "FindCoordinator", 1, Key="billing", KeyType=1)
    producer = succeeds(c, "InitProducerId", 1, TransactionalId="billing", TransactionTimeoutMs=900_000)
    ids = {"TransactionalId": "billing", "ProducerId": producer["ProducerId"], "ProducerEpoch": producer["ProducerEpoch"]}
    succeeds(
        c,
        "AddPartitionsToTxn",
        1,
        V3AndBelowTopics=[{"Name": "orders", "Partitions": [0]}],
        **{f"V3AndBelow{k}": v for k, v in ids.items()},
    )
    records = batch([value], attributes=TRANSACTIONAL, producer=(ids["ProducerId"], ids["ProducerEpoch"], 0))
    succeeds(
        c,
        "Produce",
        7,
        TransactionalId="billing",
        Acks=-1,
        TimeoutMs=10_000,
        TopicData=[{"Name": "orders", "PartitionData": [{"Records": records}]}],
    )
    if commit is not None:
        succeeds(c, "EndTxn", 1, Committed=commit, **ids)


def add_security(broker):
    admin = users.session(broker, "admin")
    return [
        users.set_password(admin, "ann"),
        users.set_quota(admin, {"user": "ann"}, 1000),
        ask(admin, "CreateAcls", 3, Creations=[users.READ_ORDERS]),
        ask(admin, "CreateDelegationToken", 3),
    ]


def write(folder):
    broker = Broker(folder, directory=folder / "killed", settings=SETTINGS).start()
    c = broker.connect()
    level = levels(c)[0]
    c.create_topic("orders", 2, 1, {"max.message.bytes": "12345"})
    c.produce("orders", batch([b"plain"]))
    transaction(c, b"aborted", False)
    transaction(c, b"committed", True)
    c.find_coordinator("readers")
    c.commit_offset("readers", "orders", 1, "note")
    broker.stop()
    if level >= 1:
        assert not errors(add_security(broker.start(more=users.secured(folder))))
        broker.stop()
    shutil.copytree(broker.directory, folder / "stopped")
    c = broker.start().connect()
    while not list(broker.directory.glob("__cluster_metadata-0/*.checkpoint")):
        for letter in "ab":
            assert c.alter_config("", {f"filler.{n}": letter * 30_000 for n in range(20)}, kind=4) == 0
    transaction(c, b"open", None)
    c.create_topic("wide", len(WIDE))
    for values in zip(*WIDE):
        succeeds(
            c,
            "Produce",
            7,
            Acks=-1,
            TimeoutMs=10_000,
            TopicData=[{"Name": "wide", "PartitionData": [{"Index": n, "Records": batch([v])} for n, v in enumerate(values)]}],
        )
    broker.kill()
    journal = (broker.directory / "record-journal-0").read_bytes()
    partition, last = next((n, values[-1]) for n, values in enumerate(WIDE) if values[-1] in journal)
    segment = broker.directory / f"wide-{partition}" / FIRST_SEGMENT
    segment.write_bytes(segment.read_bytes().partition(last)[0])  # as after a power cut
    with tarfile.open(ARCHIVES / f"level-{level}.tar.xz", "x:xz") as archive:
        for name in ("stopped", "killed"):
            archive.add(folder / name, name)


def check_directory(directory, level):
    """Returns the highest level of the broker."""
    print(f"# level {level}, {directory.name}", flush=True)
    code, said = tool("verify", "disk", directory)
    assert code == 0, f"verify disk finds no damage: {said}"
    with Broker(directory.parent, directory.name, directory, SETTINGS).start() as broker:
        c, server = broker.connect(), f"127.0.0.1:{broker.port}"
        in_force, highest = levels(c)
        assert in_force == level, "the start keeps the level"
        assert c.committed_offset("readers", "orders") == (0, 1, "note"), "a committed offset"
        setting = ask(
            c,
            "DescribeConfigs",
            4,
            Resources=[{"ResourceType": 2, "ResourceName": "orders", "ConfigurationKeys": ["max.message.bytes"]}],
        )
        assert found(setting, "Value") == ["12345"], "a setting"
        if directory.name == "killed":
            assert_becomes(
                lambda: [[v for _, v in c.read_values("wide", 0, n)] for n in range(len(WIDE))], WIDE, "records from the journal"
            )
        transaction(c, b"new", True)
        assert_becomes(
            lambda: tool("consume", "orders", "-b", server, "--from", "beginning", "--read-committed", "--exit-at-end"),
            (0, "plain\ncommitted\nnew\n"),
            "the committed records",
        )
        broker.stop()
        admin = users.session(broker.start(more=users.secured(directory.parent)), "admin")
        if level == 0:
            refusals = add_security(broker)
            assert found(refusals, "ErrorCode") == [users.UNSUPPORTED_VERSION] * 4, "changes of a higher level are refused"
            assert all("millrace cluster finalize" in text for text in found(refusals, "ErrorMessage")), (
                f"with advice: {refusals}"
            )
            login = directory.parent / "client.properties"
            login.write_text(
                f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={users.SHA256}\nsasl.username=admin\nsasl.password=admin-password\n"
            )
            for option, expected in (("--dry-run", level), ("--yes", highest)):
                code, said = tool("cluster", "finalize", option, "-b", server, "--command-config", login)
                assert (code, levels(admin)[0]) == (0, expected), f"cluster finalize {option}: {said}"
            said = tool("cluster", "features", "-b", server, "--command-config", login)[1]
            assert f"{FEATURE} {highest} {highest} -" in " ".join(said.split()), f"cluster features: {said}"
            assert found(add_security(broker), "ErrorCode") == [0] * 4, "then they are accepted"
        assert (users.acls(admin), users.quotas(admin)) == ([("orders", 1)], [1000]), "ACLs and quotas"
        assert (
            users.session(broker, "admin")
            and users.session(broker, "ann")
            and users.token_session(broker, users.tokens(admin)[0])
        ), "users and tokens log in"
        broker.stop()
    return highest


def check_newer_release(directory, highest):
    """Raises the recorded level in the metadata log above that of the broker."""
    segment = directory / "__cluster_metadata-0" / FIRST_SEGMENT
    data = bytearray(segment.read_bytes())
    name = FEATURE.encode() + b"\x10"  # and the tag of the level
    at = data.index(name) + len(name)
    data[at] = highest + 1
    start = 0
    while (end := start + 12 + int.from_bytes(data[start + 8 : start + 12], "big")) <= at:
        start = end
    data[start + 17 : start + 21] = crc32c(data[start + 21 : end]).to_bytes(4, "big")
    segment.write_bytes(data)
    for what, (code, said) in (
        ("the start", Broker(directory.parent, "old", directory).run_to_end(30)),
        ("verify disk", tool("verify", "disk", directory)),
    ):
        assert (
            code not in (0, "still running")
            and "install the newer release" in said
            and "damage" not in said
            and "corrupt" not in said.lower()
        ), f"on files of a newer release, {what} says so: {(code, said)}"
    assert segment.read_bytes().startswith(data), "and every entry is kept"


def test_every_earlier_format(request, folder):
    if request.config.option.update:
        write(folder)
    level = highest = 0
    while level <= highest:  # fails if a level has no archive
        (folder / str(level)).mkdir()
        subprocess.run(["tar", "-xf", ARCHIVES / f"level-{level}.tar.xz", "-C", folder / str(level)], check=True)
        for directory in sorted((folder / str(level)).iterdir()):
            highest = check_directory(directory, level)
        level += 1
    check_newer_release(folder / f"{highest}/stopped", highest)
