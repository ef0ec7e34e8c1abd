"""Three brokers keep users, delegation tokens, ACLs and quotas: changed through one node, seen by all, kept across restarts."""

import base64
import subprocess

from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.harness import BINARY, Broker, assert_becomes, poll_until
from lib.protocol.messages import ask, errors, found
from lib.protocol.users import (
    ALL_ACLS,
    DUPLICATE_RESOURCE,
    INVALID_REQUEST,
    READ_ORDERS,
    RESOURCE_NOT_FOUND,
    TOKEN_KEY,
    UNSUPPORTED_VERSION,
    acls,
    quotas,
    secured,
    session,
    set_password,
    set_quota,
    token_session,
    tokens,
)

TOKEN_NOT_FOUND, OWNER_MISMATCH, REQUEST_NOT_ALLOWED, TOKEN_AUTHORIZATION_FAILED, INVALID_PRINCIPAL_TYPE = 62, 63, 64, 65, 67


def principal(name, kind="User"):
    return {"PrincipalType": kind, "PrincipalName": name}


def check_users(cluster, node):
    admin = session(node, "admin")
    assert [errors(set_password(admin, u)) for u in ("ann", "bob", "eve")] == [set()] * 3, "the first user creates others"
    assert_becomes(lambda: all(session(n, "eve") for n in cluster.nodes.values()), True, "who log in everywhere")
    described = ask(admin, "DescribeUserScramCredentials", 0, Users=None)["Results"]
    assert {r["User"]: found(r, "Mechanism") for r in described} == {"admin": [1, 2], "ann": [1], "bob": [1], "eve": [1]}, (
        "all users"
    )
    described = ask(admin, "DescribeUserScramCredentials", 0, Users=[{"Name": n} for n in ("ann", "ann", "bob", "nobody")])[
        "Results"
    ]
    assert found(described, "ErrorCode") == [DUPLICATE_RESOURCE, 0, RESOURCE_NOT_FOUND], "some users"


def check_tokens(cluster, node):
    admin, ann, bob, eve = (session(node, user) for user in ("admin", "ann", "bob", "eve"))
    token = ask(ann, "CreateDelegationToken", 3, Renewers=[principal("bob")])
    assert [token[t] - token["IssueTimestampMs"] for t in ("ExpiryTimestampMs", "MaxTimestampMs")] == [86_400_000, 604_800_000], (
        "a token lasts a day, and a week if it is renewed"
    )
    assert_becomes(lambda: all(token_session(n, token) for n in cluster.nodes.values()), True, "it logs in everywhere")
    assert [found(tokens(c), "Hmac") for c in (ann, bob, admin, eve)] == [[token["Hmac"]]] * 3 + [[]], (
        "the owner, the renewer and super users see it"
    )
    assert [len(tokens(admin, o)) for o in ([principal("ann")], [principal("eve")], [])] == [1, 0, 0], "a list of owners selects"
    by_token = token_session(node, token)
    assert ([ask(by_token, f"{verb}DelegationToken", 2)["ErrorCode"] for verb in ("Create", "Renew", "Expire", "Describe")]) == [
        REQUEST_NOT_ALLOWED
    ] * 4, "a token gives no further tokens"
    assert [ask(c, "RenewDelegationToken", 2, Hmac=token["Hmac"])["ErrorCode"] for c in (bob, eve)] == [0, OWNER_MISMATCH], (
        "only a renewer renews"
    )
    assert ask(ann, "CreateDelegationToken", 1, Renewers=[principal("x", "Group")])["ErrorCode"] == INVALID_PRINCIPAL_TYPE, (
        "a renewer is a user"
    )

    def for_ann():
        return ask(eve, "CreateDelegationToken", 3, OwnerPrincipalType="User", OwnerPrincipalName="ann")

    assert for_ann()["ErrorCode"] == TOKEN_AUTHORIZATION_FAILED, "a token for another user needs an ACL"
    ask(
        admin,
        "CreateAcls",
        3,
        Creations=[{**READ_ORDERS, "ResourceType": 7, "ResourceName": "User:ann", "Principal": "User:eve", "Operation": 13}],
    )
    other = for_ann()
    assert (other["ErrorCode"], found(other, "PrincipalName")) == (0, ["ann", "eve"]), "then it has an owner and a requester"
    assert ([ask(ann, "ExpireDelegationToken", 2, Hmac=other["Hmac"], ExpiryTimePeriodMs=-1)["ErrorCode"] for _ in range(2)]) == [
        0,
        TOKEN_NOT_FOUND,
    ], "it can be ended once"
    assert_becomes(lambda: any(token_session(n, other) for n in cluster.nodes.values()), False, "and logs in nowhere")
    assert ask(ann, "CreateDelegationToken", 3, MaxLifetimeMs=1)["ErrorCode"] == 0, "a token of one millisecond"
    assert_becomes(lambda: found(tokens(ann), "TokenId"), [token["TokenId"]], "is removed by the controller")


def check_acls_and_quotas(node):
    admin = session(node, "admin")
    made = ask(admin, "CreateAcls", 1, Creations=[READ_ORDERS, {**READ_ORDERS, "Operation": 4}, {**READ_ORDERS, "Operation": 1}])
    assert found(made, "ErrorCode") == [0, 0, INVALID_REQUEST], "each ACL has its own result"
    assert_becomes(lambda: acls(admin), [("User:ann", 1), ("orders", 2)], "ACLs are grouped by resource")
    assert found(ask(admin, "DeleteAcls", 3, Filters=[{**ALL_ACLS, "ResourceTypeFilter": 7}]), "Principal") == ["User:eve"], (
        "deleted ACLs are named"
    )
    for value, entity in enumerate(
        ({"user": "ann"}, {"user": None}, {"user": "ann", "client-id": "app"}, {"client-id": None}), 1
    ):
        set_quota(admin, entity, value)
    set_quota(admin, {"ip": "2001:DB8:0::1"}, 5, "connection_creation_rate")
    assert_becomes(lambda: quotas(admin), [1, 2, 3, 4, 5], "all quotas")
    assert quotas(admin, ("user", 0, "ann"), strict=True) == [1], "a strict filter"
    for components, expected in (
        ([("user", 0, "ann")], [1, 3]),
        ([("user", 1, None)], [2]),
        ([("client-id", 2, None)], [3, 4]),
        ([("ip", 0, "2001:db8::0:1")], [5]),
        ([("user", 0, None)], INVALID_REQUEST),
        ([("user", 2, None), ("ip", 2, None)], INVALID_REQUEST),
        ([("tenant", 2, None)], UNSUPPORTED_VERSION),
    ):
        assert quotas(admin, *components) == expected, f"the filter {components}"
    assert admin.alter_config("all", {"metrics": "*"}, kind=16) == 0, "a subscription to client metrics"
    assert_becomes(lambda: found(ask(admin, "ListConfigResources", 0), "ResourceName"), ["all"], "is listed")
    described = ask(admin, "DescribeConfigs", 4, Resources=[{"ResourceType": 16, "ResourceName": "all"}])
    assert list(zip(found(described, "Value"), found(described, "ConfigSource"))) == [("300000", 5), ("", 5), ("*", 7)], (
        "and described"
    )
    refused = ask(
        admin, "IncrementalAlterConfigs", 1, Resources=[{"ResourceType": 4, "Configs": [{"Name": "note", "Value": b"\xff"}]}]
    )
    assert found(refused, "ErrorCode") == [INVALID_REQUEST], "a setting that is not UTF-8 is refused"


def check_restart(cluster, node):
    admin = session(node, "admin")
    token = tokens(admin)[0]
    admin.alter_config("", {"plugin.passphrase": "plugin-password"}, kind=4)
    ask(admin, "AlterUserScramCredentials", 0, Deletions=[{"Name": "eve", "Mechanism": 1}])
    set_password(admin, "admin", "changed-password")
    for n in cluster.nodes.values():
        n.kill()
    start(cluster)
    for n in cluster.nodes.values():
        logins = session(n, "admin"), session(n, "eve"), session(n, "ann"), token_session(n, token)
        assert list(map(bool, logins)) == [False, False, True, True], (
            "after a restart old passwords stay invalid, also that of the file"
        )
        admin = session(n, "admin", "changed-password")
        assert (acls(admin), quotas(admin)) == ([("orders", 2)], [1, 2, 3, 4, 5]), "ACLs and quotas are kept"
    segment = node.directory / f"__cluster_metadata-0/{0:020}.log"
    dump = subprocess.run([BINARY, "dump", segment, "--records", "--json"], capture_output=True, text=True).stdout
    assert [k for k in ("acl", "scram_credential", "token", "quota") if f'"{k}"' not in dump] == [], (
        "the dump shows all kinds of records"
    )
    shown = dump + "".join(n.log() for n in cluster.nodes.values())
    assert [s for s in ("-password", "salt", TOKEN_KEY, base64.b64encode(token["Hmac"]).decode()) if s in shown] == [], (
        "neither it nor a log has a secret"
    )
    assert token["Hmac"] not in segment.read_bytes(), "the HMAC is not stored"


def test_faulty_files_of_first_users(folder):
    for lines in ("a=x\na=hidden-text\n", "a=x\nb=SCRAM-SHA-256$hidden-text\n", "a=x\nhidden-text\n"):
        code, said = Broker(folder, settings=secured(folder, lines)).run_to_end()
        assert code != 0 and "line 2" in said and "hidden-text" not in said, (
            f"a faulty file of first users stops the start: {said}"
        )


def start(cluster):
    for node in cluster.nodes.values():
        node.spawn()
    if not poll_until(lambda: all(n.healthy() for n in cluster.nodes.values()), 60):
        raise RuntimeError(f"the cluster does not start:\n{cluster.nodes[1].log()[-2000:]}")


def test_changes_reach_all_nodes_and_outlive_them(folder):
    cluster = Cluster(folder, Loopback(), settings=[*secured(folder), "delegation.token.expiry.check.interval.ms=100"])
    start(cluster)
    controller = ask(session(cluster.nodes[1], "admin"), "Metadata", 7)["ControllerId"]
    node = cluster.nodes[controller % 3 + 1]  # it forwards every change
    check_users(cluster, node)
    check_tokens(cluster, node)
    check_acls_and_quotas(node)
    check_restart(cluster, node)
