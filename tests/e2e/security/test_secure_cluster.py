"""Runs the commands of docs/start/secure-cluster.md word by word, and checks secure-init, user, acl, quota and the logins of the
command line on the resulting cluster. The page has fixed ports, so the test runs in a network namespace of its own."""

import contextlib
import json
import os
import pathlib
import re
import ssl
import subprocess

import pytest

from lib.certificates import openssl
from lib.harness import API_VERSIONS, BINARY, OWN_ENVIRONMENT, ROOT, Broker, Connection, assert_becomes, poll_until
from lib.page_reader import reader_shell
from lib.platform.stored_schemas import VALUES, stored_schema, tag

PORTS = (29092, 29192, 29292, 29392)
ADMIN = "demo/client/millrace.properties"


def read(path):
    return pathlib.Path(path).read_text()


def millrace(words, login=ADMIN, given=""):
    """(exit code, output)"""
    done = subprocess.run(
        [BINARY, *words.split()],
        input=given,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=120,
        env={**OWN_ENVIRONMENT, "MILLRACE_COMMAND_CONFIG": login, "PASSWORD": "two words"},
    )
    return done.returncode, done.stdout


def expect(words, code=0, pattern="", poll=False, **how):
    """`poll`: the result depends on a change that the node may not know yet."""
    seen = []

    def as_expected():
        seen.append(millrace(words, **how))
        return seen[-1][0] == code and re.search(pattern, seen[-1][1], re.M)

    assert poll_until(as_expected, 20, 0.1) if poll else as_expected(), f"{words}: {code} {pattern}: {seen[-1]}"


def rows(words, *fields):
    return [" ".join(str(row[field]) for field in fields) for row in json.loads(millrace(words + " --json")[1])]


def everywhere(what, words, fields, expected, keep=lambda row: True):
    """Waits until every node lists the rows, as the next command may ask any of them."""
    for port in PORTS:
        assert_becomes(lambda: [*filter(keep, rows(f"{words} -b localhost:{port}", *fields))], expected, f"{what} at {port}")


def admin_with(*lines):
    pathlib.Path("changed").write_text(read(ADMIN) + "\n".join(lines))
    return "changed"


def follow(shell, command, shown):
    """Each command runs once, right after the one before."""
    failed = not shell(command)
    assert failed == shown.startswith("millrace:") and shown in read("output"), f"{command}\n{read('output')}"


def files(first_output):
    def contents():
        return {str(p): p.read_bytes() for p in pathlib.Path("far").glob("*/*")}

    password = re.search(r"not shown again\): (\w+)", first_output)[1]
    assert subprocess.run(["grep", "-rlf-", "."], input=password, capture_output=True, text=True).stdout.count("\n") == 3, (
        "only the clients' files have the password; no log and no data directory"
    )
    first = "secure-init far --node-dir /etc/millrace --node 7@a.example,192.0.2.1 --node [2001:db8::1]:9000"
    expect(first)
    before = contents()
    assert all(os.stat(p).st_mode & 0o777 == 0o600 for p in before), "files are private"
    assert openssl(
        "verify",
        "-x509_strict",
        "-CAfile",
        "far/ca/ca.pem",
        "-verify_hostname",
        "a.example",
        "-verify_ip",
        "192.0.2.1",
        "far/node-7/node.pem",
    ), "the certificate passes strict checks"
    expect(first, 0, "^Nothing to do")
    expect("secure-init far --node c.example --node 7@b.example", 2, "node 7 already exists")
    expect("secure-init far --node a.example:9093", 2, "node 7 already exists")
    expect("secure-init far --node 0.0.0.0", 2, "not a DNS name")
    expect("secure-init nowhere --renew", 4)
    assert contents() == before, "these runs changed nothing"
    os.chmod("far/node-7/node.pem", 0o640)
    expect("secure-init far --node c.example --node a.example,other.example")
    assert sorted(p for p in before if before[p] != contents()[p]) == ["far/ca/cluster.properties", "far/node-7/node.pem"], (
        "another name changes one certificate"
    )
    assert os.stat("far/node-7/node.pem").st_mode & 0o777 == 0o640, "which keeps its mode"
    assert "=7@a.example:9093,8@[2001:db8::1]:9001\nlog.dirs=/var/lib/millrace\n" in read("far/node-9/millrace.properties"), (
        "a later node gets the settings of the first run"
    )
    os.remove("far/ca/cluster.properties")
    expect("secure-init far --node d.example", 2, "far/ca is not empty")


def nodes():
    def admitted(keystore):
        tls = ssl.create_default_context(cafile="demo/ca/ca.pem")
        if keystore:
            tls.load_cert_chain(keystore)
        with contextlib.suppress(OSError, EOFError), Connection(PORTS[0] + 1, host="localhost", tls=tls) as c:
            return c.request(API_VERSIONS, 0).i16() == 0
        return False

    for n, port in enumerate(PORTS, 1):
        assert_becomes(
            lambda: ssl.get_server_certificate(("localhost", port)) in read(f"demo/node-{n}/node.pem"),
            True,
            f"node {n} has the renewed certificate",
        )
        assert_becomes(
            lambda: millrace(f"quota unset --user x request_percentage -b localhost:{port}"),
            (0, ""),
            f"node {n} forwards as admin",
        )
        expect(
            f"acl add --user shop --cluster --operation all -b localhost:{port}",
            5,
            "CLUSTER_AUTHORIZATION_FAILED",
            login="shop/millrace.properties",
            poll=True,
        )
    assert [admitted(k) for k in ("demo/node-2/node.pem", "far/node-7/node.pem", None)] == [True, False, False], (
        "the port for nodes admits only this cluster's nodes"
    )
    assert_becomes(lambda: millrace("partition list --under-replicated --json"), (0, "[]\n"), "all replicas are in sync")


def logins():
    for style in ("java", "librdkafka"):
        expect("topic list", 0, "shop-orders", login=f"shop/{style}.properties", poll=True)
    expect("topic list", 5, "SASL_AUTHENTICATION_FAILED", login=admin_with("sasl.password=wrong"))
    expect("topic list", 2, "set security.protocol", login=admin_with("security.protocol="))
    expect("topic list", 4, "absent", login="absent")
    expect("topic list", 3, "requires a login", login=admin_with("security.protocol=SSL"))
    expect(f"topic list -b localhost:{PORTS[0]}", 3, "uses TLS", login="")
    expect(f"topic list -b localhost:{PORTS[0]}", 1, "certificate verify failed", login="far/client/millrace.properties")
    expect(f"topic list -b 127.0.0.1:{PORTS[0]}", 1, "mismatch")
    with Broker(os.getcwd()).start() as plain:
        expect(f"topic list -b 127.0.0.1:{plain.port}", 3, "use TLS")
    for load in (
        "both --topic shop-orders --requests 6 --records 500 --value-size 1000 --verify",
        "consume --topic shop-orders --from-beginning --until-end",
        "connections --count 2 --seconds 0",
    ):
        assert_becomes(lambda: millrace(f"perf {load}")[0], 0, f"perf {load}")


def users():
    ann = admin_with("sasl.username=ann", "sasl.password=${env:PASSWORD}", "sasl.mechanism=SCRAM-SHA-256")
    expect("user create ann", 0, "ann +[0-9a-f]{48}")
    everywhere("user list", "user list", ["user"], ["ann"] * 2, lambda user: user == "ann")
    expect("user create ann", 5, "exists")
    expect("user create bob --client-dir shop", 2, "not empty")
    expect("user password bob", 4, "no user bob")
    expect("user password ann --password-file -", 2, "cannot read a password")
    expect("user password ann --password-file -", 0, r"\A\Z", given="two words\n")
    assert_becomes(lambda: millrace("topic list --json", ann), (0, "[]\n"), "the password works")
    expect("user delete ann --yes")
    assert_becomes(lambda: millrace("topic list", ann)[0], 5, "a deleted user is refused")


def acls():
    fields = ("permission", "operation", "name")

    def listed(words):
        return rows("acl " + words, *fields)

    expect("acl add --user ann --topic a --prefix --operation read,describe-configs")
    expect("acl add --user ann --topic ab --operation write --dry-run", 0, "WRITE")
    expect("acl add --user User:ann --topic ab --operation All --deny --host 192.0.2.1")
    allowed = ["ALLOW READ a", "ALLOW DESCRIBE_CONFIGS a"]
    everywhere("acl list shows what applies", "acl list --topic ab", fields, [*allowed, "DENY ALL ab"])
    expect("acl add --user ann --group g --operation write", 2, "only ALL, READ")
    expect("acl add --user ann --topic a* --consumer", 2, "--prefix")
    expect("acl remove", 2)
    expect("acl remove --topic a --yes", 4, "no ACL matches")
    for words in ("remove --user ann --dry-run", "remove --user ann --yes"):
        assert_becomes(lambda: listed(words), allowed, words)
    assert_becomes(lambda: listed("list --user ann"), ["DENY ALL ab"], "the denial stays")


def quotas():
    expect("quota set --user-default --client-id app request_percentage=12.5 consumer_byte_rate=1000")
    expect("quota unset --user-default --client-id app consumer_byte_rate")
    assert_becomes(lambda: rows("quota list --user-default", "user", "client_id", "value"), ["<default> app 12.5"], "quota list")
    expect("quota list", 0, r"shop .* 10000000 \(10 MB\)$", poll=True)
    expect("quota set --ip-default producer_byte_rate=1", 5, "no quota")
    expect("quota set --user ann producer_byte_rate=1M", 2, "not a size")


def schema_validation():
    expect(f"topic create checked --partitions 4 --config {VALUES}=true")
    millrace("topic create _schemas --partitions 1 --config cleanup.policy=compact")
    expect("produce _schemas --key-separator |", given="|".join(stored_schema("checked-value", 99)))
    for partition in range(4):
        expect(f"produce checked --partition {partition} --encoding binary", given=tag(99).decode(), poll=True)
    expect("produce checked --encoding binary", 5, "^[^;]*schema 98 is not registered[^;]*$", given=tag(98).decode(), poll=True)


@pytest.mark.alone
def test_the_page_and_its_cluster(in_folder, default_ports):
    steps = re.findall(r"(?m)^    \$ (.*)\n((?:    [^$].*\n)*)", read(ROOT / "docs/start/secure-cluster.md"))
    first, *steps, last = [(command, re.sub("(?m)^    ", "", shown)) for command, shown in steps]
    with reader_shell() as shell:
        follow(shell, *first)
        first_output = read("output")
        for step in steps:
            follow(shell, *step)
        files(first_output)
        for part in (nodes, schema_validation, logins, users, acls, quotas):
            part()
        follow(shell, *last)
