"""Every client of the zoo logs in to one broker in every way: with a valid, a wrong and an expired credential. Kafka's tools
manage the broker's ACLs, users, quotas and delegation tokens. The test writes the section "Logins" for
`tests/zoo/run --write-docs`.
"""

import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

from lib.certificates import Authority
from lib.harness import BINARY, OWN_ENVIRONMENT, ROOT, Broker, free_ports
from lib.protocol.logins import Issuer
from lib.zoo import BUILD, CLIENTS, LOGINS, java_command

# kafka-clients needs these for OAUTHBEARER, but does not declare them as dependencies.
OAUTH_JARS = [*BUILD.glob("java/tools/jackson-*"), *BUILD.glob("java/tools/jose4j-*")]
PROGRAMS = {
    **{f"java-{n}": java_command(f"clients-{n}", "Logins", *OAUTH_JARS) for n in (3, 4)},
    **{
        name: [sys.executable, ROOT / "tests/zoo/python/logins.py", name]
        for name in ("kafka-python", "kcat", "confluent", "millrace")
    },
    **{name: [BUILD / "go/logins", name] for name in ("franz-go", "sarama")},
    "kafkajs": ["node", BUILD / "kafkajs/logins.js"],
    "librdkafka": [BUILD / "librdkafka-logins"],
}
TOOLS = ("kafka-acls", "kafka-configs:users", "kafka-configs:clients", "kafka-configs:ips", "kafka-delegation-tokens")
PASSWORD_MECHANISMS = ("SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN")
# Each way to log in has a topic of its name, which only this user (and admin) may use.
USERS = {
    "TLS": "ANONYMOUS",
    "mTLS": "CN=carol",
    **dict.fromkeys(PASSWORD_MECHANISMS, "ann"),
    "OAUTHBEARER": "olga",
    "secure-init": "admin",
}
# What a client's error must mention. With TLS 1.3 a client learns late that its certificate was refused, and may see only
# that the connection is closed.
REFUSALS = {"TLS": "certif|x509", "mTLS": "certif|alert|handshake|clos|lost|reset|pipe|disconnect|EOF"}
LEGEND = """
Each client writes and reads a topic that only the expected principal may use (`tests/e2e/ecosystem/test_zoo_logins.py`). With a wrong or
expired credential it must report an error, and nothing may be written. All SASL logins run over TLS.

- TLS: the broker's certificate is from an unknown CA, or has expired. mTLS: the same for the client's certificate.
- Passwords have no lifetime; an expired one is a password that has been replaced.
- OAUTHBEARER: a wrong token is signed with another key. Debian's kcat can only make unsigned tokens, which Millrace refuses.
- kafka-python only logs a refused login, often as a closed connection, and tries again; the application gets a timeout.
- secure-init: the client properties that `millrace secure-init` writes.
"""


def millrace(words, given=""):
    return subprocess.run(
        [BINARY, *words.split()],
        input=given,
        stdout=subprocess.PIPE,
        text=True,
        check=True,
        env={**OWN_ENVIRONMENT, "MILLRACE_COMMAND_CONFIG": "init/client/millrace.properties"},
    ).stdout


def start(broker, ca, issuer):
    """Starts the node of secure-init with more listeners; returns their addresses."""
    names = ("TLS", "SASL_SSL", "CONTROLLER", "EXPIRED", "MTLS", "LOGIN")
    broker.port, *ports = free_ports(len(names))
    at = {name: f"127.0.0.1:{port}" for name, port in zip(names, [broker.port, *ports])}
    millrace(f"secure-init init --node {at['SASL_SSL']}")
    listeners = ",".join(f"{name}://{at[name]}" for name in names)
    valid = ca.issue("broker")
    identities = {"tls": valid, "mtls": valid, "login": valid, "expired": ca.issue("old-broker", days=-1)}
    broker.settings = [
        f"listeners={listeners}",
        f"advertised.listeners={listeners}",
        f"controller.quorum.voters=1@{at['CONTROLLER']}",
        "listener.security.protocol.map=TLS:SSL,SASL_SSL:SASL_SSL,CONTROLLER:SSL,EXPIRED:SSL,MTLS:SSL,LOGIN:SASL_SSL",
        *(f"listener.name.{name}.{setting}" for name, own in identities.items() for setting in ca.settings(own)),
        "listener.name.mtls.ssl.client.auth=required",
        *issuer.settings(),
        "listener.name.login.sasl.enabled.mechanisms=OAUTHBEARER," + ",".join(PASSWORD_MECHANISMS),
        "admin.listener=",
        "connection.failed.authentication.delay.ms=1",
        "sasl.login.timeout.ms=60000",
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=1",
    ]
    broker.tls = ca.client()
    broker.start(arguments=["--config", "init/node-1/millrace.properties", *(f"--set={s}" for s in broker.settings)])
    millrace("topic create " + " ".join(USERS))
    millrace("user create ann --password-file -", "expired")
    millrace("user password ann --password-file -", "valid")
    for topic, user in USERS.items():
        millrace(f"acl add --user {user} --producer --consumer --topic {topic} --group {topic}")
    return at


def make_cases(folder, at, ca, issuer):
    """{"WAY.CREDENTIAL": the arguments of write_properties()}"""
    (folder / "other").mkdir()
    other = Authority(folder / "other")  # has the name of `ca`, so that clients present its certificates
    identities = {"valid": ca.issue("carol"), "wrong": other.issue("carol"), "expired": ca.issue("old", "/CN=carol", days=-1)}
    tokens = {
        "valid": issuer.token("olga"),
        "wrong": Issuer(folder / "other").token("olga"),
        "expired": issuer.token("olga", lifetime=-3600),
    }
    return {
        "TLS.valid": (at["TLS"], ca),
        "TLS.wrong": (at["TLS"], Authority(folder, "unknown")),
        "TLS.expired": (at["EXPIRED"], ca),
        **{f"mTLS.{kind}": (at["MTLS"], ca, identity) for kind, identity in identities.items()},
        **{f"{m}.{kind}": (at["LOGIN"], ca, None, m, kind) for m in PASSWORD_MECHANISMS for kind in tokens},
        **{f"OAUTHBEARER.{kind}": (at["LOGIN"], ca, None, "OAUTHBEARER", token) for kind, token in tokens.items()},
        "secure-init.valid": None,
    }


def write_properties(file, style, address, ca, identity=None, mechanism=None, secret=None):
    java, package = style != "librdkafka", "org.apache.kafka.common.security"
    lines = [
        f"bootstrap.servers={address}",
        *(ca.settings(identity) if java else [f"ssl.ca.location={ca.certificate}"]),
        *(["security.protocol=SASL_SSL", f"sasl.mechanism={mechanism}"] if mechanism else ["security.protocol=SSL"]),
    ]
    if identity and not java:
        lines += [f"ssl.certificate.location={identity.certificate}", f"ssl.key.location={identity.key}"]
    if mechanism == "OAUTHBEARER":
        pathlib.Path(f"{file}.token").write_text(secret)
        if java:
            lines += [
                f"sasl.jaas.config={package}.oauthbearer.OAuthBearerLoginModule required;",
                f"sasl.login.callback.handler.class={package}.oauthbearer.OAuthBearerLoginCallbackHandler",
                f"sasl.oauthbearer.token.endpoint.url=file:{os.path.abspath(file)}.token",
            ]
    elif mechanism and java:
        module = "plain.Plain" if mechanism == "PLAIN" else "scram.Scram"
        lines += [f'sasl.jaas.config={package}.{module}LoginModule required username="ann" password="{secret}";']
    elif mechanism:
        lines += ["sasl.username=ann", f"sasl.password={secret}"]
    pathlib.Path(file).write_text("\n".join(lines) + "\n")


def outcomes_of(command, names):
    """{name: the rest of the line that the program prints for it}"""
    done = subprocess.run(
        ["timeout", "180", *command], capture_output=True, text=True, env={**OWN_ENVIRONMENT, "MILLRACE_BIN": BINARY}
    )
    printed = dict(line.partition(" ")[::2] for line in done.stdout.splitlines())
    if done.returncode != 0:
        pytest.fail(f"the program for {names[0]} ends: exit code {done.returncode}: {done.stderr[-1000:]}")
    return {name: printed.get(name, "no result") for name in names}


def visit(client, cases, address):
    if client == "java-tools":
        return outcomes_of([*java_command("tools", "SecurityTools"), address, "init/client/java.properties"], TOOLS)
    style = {"java-3": "java", "java-4": "java", "millrace": "millrace"}.get(client, "librdkafka")
    files = {f"{name}.{client}": case for name, case in cases.items() if not (client == "kcat" and "OAUTH" in name)}
    for file, case in files.items():
        if case:
            write_properties(file, style, *case)
        else:
            shutil.copy(f"init/client/{style}.properties", file)
    return outcomes_of([*PROGRAMS[client], *files], list(files))


def judge(name, outcome, stored):
    if name in TOOLS:
        assert outcome == "ok", name
        return
    way, credential, client = name.split(".")
    print(f"# {name}: {outcome}")
    if credential == "valid":
        assert (outcome, name in stored) == ("ok", True), name
        return
    reason = REFUSALS.get(way, "authenticat|disconnected|clos" if client == "kafka-python" else "authenticat")
    assert name not in stored and re.search(reason, outcome, re.I), f"{name} is refused: {outcome}"


def section(cases, tried):
    def cell(name):
        return "n/a" if name not in tried else "refused" if re.search("wrong|expired", name) else "ok"

    clients = sorted(PROGRAMS)
    rows = [
        ["login", *clients],
        ["---"] * (len(clients) + 1),
        *([case.replace(".", ", "), *(cell(f"{case}.{client}") for client in clients)] for case in cases),
    ]
    return "\n".join(
        [
            "## Logins",
            LEGEND,
            *(f"| {' | '.join(row)} |" for row in rows),
            "",
            "| Kafka's tool | result |",
            "|---|---|",
            *(f"| {tool.replace(':', ', ')} | {cell(tool)} |" for tool in TOOLS),
        ]
    )


@pytest.mark.zoo
@pytest.mark.timeout(600)
@pytest.mark.clients(*(client.name for client in CLIENTS))
def test_every_client_and_every_login(in_folder):
    broker, ca, issuer = Broker(in_folder), Authority(in_folder), Issuer(in_folder)
    at = start(broker, ca, issuer)
    cases = make_cases(in_folder, at, ca, issuer)
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        visits = pool.map(lambda client: visit(client, cases, at["SASL_SSL"]), ["java-tools", *PROGRAMS])
    outcomes = {name: outcome for found in visits for name, outcome in found.items()}
    stored = {value for topic in USERS for value in millrace(f"consume {topic} --from beginning --exit-at-end").split()}
    for name, outcome in outcomes.items():
        judge(name, outcome, stored)
    assert broker.stop() == 0, "the broker stops"
    LOGINS.write_text(section(cases, outcomes))
