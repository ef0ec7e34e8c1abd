"""Every version of every API that a listener advertises is sent to that listener, by a client that may do everything. It must get
a response that is no refusal. The requests are those of lib/protocol/authorization_rows.py. All kinds of listeners are tried, with and
without an authorizer: the four security protocols, and the controller listeners of a broker, a controller and a combined node.
"""

import collections
import re
import uuid

import pytest

from lib.certificates import Authority
from lib.clusters.nodes import Node, Split
from lib.harness import Connection, free_ports, poll_until
from lib.protocol.authorization_rows import AUTHORIZER, DENIAL, MECHANISM, PASSWORD, rows, succeeds
from lib.protocol.logins import log_in
from lib.protocol.messages import APIS, ask, errors, within

UNSUPPORTED_VERSION, ILLEGAL_SASL_STATE, TOKENS_NEED_LOGIN = 35, 34, 64
REFUSALS = {-1, UNSUPPORTED_VERSION, ILLEGAL_SASL_STATE, TOKENS_NEED_LOGIN, *DENIAL.values()}
BY_KEY = {api.key: api for api in APIS.values()}
# Kafka advertises and refuses these, too: (listeners, APIs and versions, outcome). The first two are regular expressions.
MEANT = [
    (".*", "Produce [012]", "closed"),  # without them, librdkafka before 2.11 compresses nothing (KAFKA-18659)
    ("(?!SASL).*", "Sasl.*", ILLEGAL_SASL_STATE),  # the error tells a client with SASL that this listener has none
    ("PLAINTEXT|CONTROLLER.*", ".*DelegationToken .*", TOKENS_NEED_LOGIN),
]


class Listener:
    def __init__(self, name, port, tls=None):
        self.name, self.port, self.tls, self.sasl = name, port, tls, name.startswith("SASL")

    def connect(self, logs_in=True):
        c = Connection(self.port, 30, tls=self.tls)
        ask(c, "ApiVersions", 0)
        if self.sasl and logs_in:
            log_in(c, MECHANISM, "admin", PASSWORD)
        return c

    def advertised(self, logs_in=True):
        with self.connect(logs_in) as c:
            return [
                (BY_KEY[k["ApiKey"]].name, version)
                for k in ask(c, "ApiVersions", 0)["ApiKeys"]
                for version in range(k["MinVersion"], k["MaxVersion"] + 1)
            ]

    def ask_sasl(self, api, version):
        with self.connect(logs_in=False) as c:
            if api == "SaslHandshake":
                return ask(c, api, version, Mechanism=MECHANISM)
            ask(c, "SaslHandshake", 1, Mechanism=MECHANISM)
            return ask(c, api, version, AuthBytes=b"n,,n=admin,r=0123456789abcdef")


def refusals(listener, topic_id):
    """{outcome: ["API VERSION"]} for the versions that are not served."""
    c = listener.connect()

    def share_session(group):
        member = str(uuid.uuid4())
        ask(c, "ShareFetch", 1, GroupId=group, MemberId=member)
        return member

    table = rows("app", topic_id, lambda name: topic_id[::-1], share_session)
    out = collections.defaultdict(list)
    for api, version in listener.advertised():
        try:
            if api.startswith("Sasl"):
                response = listener.ask_sasl(api, version)
            else:
                row = next(r for r in table if r.api == api and within(r.versions, version))
                fields = {k: f() if callable(f) else f for k, f in row.fields.items()}
                response = ask(c, api, version, **fields)
            outcomes = errors(response) & REFUSALS
        except (EOFError, OSError) as e:
            outcomes, c = ["no response" if isinstance(e, TimeoutError) else "closed"], listener.connect()
        for outcome in outcomes:
            if not any(
                re.fullmatch(m[0], listener.name) and re.fullmatch(m[1], f"{api} {version}") and m[2] == outcome for m in MEANT
            ):
                out[outcome].append(f"{api} {version}")
    return dict(out)


@pytest.mark.parametrize("authorizer", [False, True], ids=["open", "authorizer"])
def test_every_advertised_version_is_served(folder, authorizer):
    ca = Authority(folder)
    identity = ca.issue("admin")
    users = folder / "users"
    users.touch(0o600)
    users.write_text(f"admin={PASSWORD}\n")
    internal, second = dict(zip((1, 2, 3), free_ports(3))), free_ports(1)[0]
    voters = {n: internal[n] for n in (1, 2)}
    nodes = (
        Node(folder, 1, voters),
        Split(folder, 2, "controller", voters, internal[2]),
        Split(folder, 3, "broker", voters, internal[3]),
    )
    ports = dict(zip(("SSL", "SASL_PLAINTEXT", "SASL_SSL"), free_ports(3)))
    nodes[0].settings[0] += "".join(f",{name}://127.0.0.1:{port}" for name, port in {**ports, "SECOND": second}.items())
    for node in nodes:
        node.settings += [
            "controller.listener.names=CONTROLLER,SECOND",
            "ssl.client.auth=required",
            *ca.settings(identity),
            "listener.security.protocol.map=CONTROLLER:PLAINTEXT,SECOND:PLAINTEXT,"
            + ",".join(f"{n}:{n}" for n in ("PLAINTEXT", *ports)),
            f"sasl.enabled.mechanisms={MECHANISM}",
            f"bootstrap.users.file={users}",
            f"delegation.token.secret.key={PASSWORD * 2}",
            "transaction.state.log.num.partitions=1",
            "share.coordinator.state.topic.num.partitions=1",
            "loops=2",
            *([AUTHORIZER, "super.users=User:ANONYMOUS;User:admin;User:CN=admin"] if authorizer else []),
        ]
        node.spawn()
    listeners = [
        Listener("PLAINTEXT", nodes[0].port),
        Listener("CONTROLLER, the second", second),
        *(Listener(name, port, ca.client(identity) if "SSL" in name else None) for name, port in ports.items()),
        *(
            Listener(f"CONTROLLER of a {role}", internal[n])
            for n, role in enumerate(("combined node", "controller", "broker"), 1)
        ),
    ]
    with nodes[0], nodes[1], nodes[2]:
        for node in nodes:
            assert poll_until(lambda n=node: n.tries(lambda: n.get("/health")[0]) == 200, 60), node.log()
        with nodes[0].connect(30) as c:
            c.create_topic("app.topic", 1, 2)
            topic_id = succeeds(c, "Metadata", 12, Topics=[dict(Name="app.topic")])["Topics"][0]["TopicId"]
        for listener in listeners:
            what = f"{listener.name}, {'with' if authorizer else 'without'} an authorizer"
            assert refusals(listener, topic_id) == {}, f"{what}: {len(listener.advertised())} versions"
            if listener.sasl:
                assert listener.advertised(logs_in=False) == listener.advertised(), "the same are advertised before the login"
