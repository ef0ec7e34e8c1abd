#!/usr/bin/env python3
"""Three brokers keep users, delegation tokens, ACLs and quotas: changed through one node, seen by all, kept across restarts."""

import base64
import hashlib
import pathlib
import subprocess
import tempfile

from cluster_under_test import Cluster, network
from harness import BINARY, Broker, Checks, eventually
from logins import LoginFailed, log_in
from messages import ask, errors, found

SHA256 = "SCRAM-SHA-256"
TOKEN_KEY = "a key for tests only"
READ_ORDERS = {"ResourceType": 2, "ResourceName": "orders", "Principal": "User:ann", "Host": "*", "Operation": 3, "PermissionType": 3}
ALL_ACLS = {"ResourceTypeFilter": 1, "ResourceNameFilter": None, "PatternTypeFilter": 1, "PrincipalFilter": None, "HostFilter": None,
            "Operation": 1, "PermissionType": 1}
UNSUPPORTED_VERSION, INVALID_REQUEST, RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE = 35, 42, 91, 92
TOKEN_NOT_FOUND, OWNER_MISMATCH, REQUEST_NOT_ALLOWED, TOKEN_AUTHORIZATION_FAILED, INVALID_PRINCIPAL_TYPE = 62, 63, 64, 65, 67


def secured(folder, first_users="admin=admin-password\n"):
    """Settings with which the listener named PLAINTEXT needs a SCRAM login."""
    users = pathlib.Path(folder) / "first-users"
    users.touch(0o600)
    users.write_text(first_users)
    return ["listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", f"sasl.enabled.mechanisms={SHA256}",
            "authorizer.class.name=standard", "super.users=User:admin;User:ANONYMOUS", f"bootstrap.users.file={users}",
            f"delegation.token.secret.key={TOKEN_KEY}", "connection.failed.authentication.delay.ms=0"]


def session(node, user, password=None, **how):
    """A connection of the user, or None if the login fails."""
    c = node.connect(30)
    try:
        log_in(c, SHA256, user, password or f"{user}-password", **how)
    except LoginFailed:
        return None
    return c


def token_session(node, token):
    return session(node, token["TokenId"], base64.b64encode(token["Hmac"]).decode(), token=True)


def set_password(c, user, password=None):
    salted = hashlib.pbkdf2_hmac("sha256", (password or f"{user}-password").encode(), b"some salt", 4096)
    return ask(c, "AlterUserScramCredentials", 0, Upsertions=[
        {"Name": user, "Mechanism": 1, "Iterations": 4096, "Salt": b"some salt", "SaltedPassword": salted}])


def set_quota(c, entity, value, key="producer_byte_rate"):
    return ask(c, "AlterClientQuotas", 1, Entries=[
        {"Entity": [{"EntityType": kind, "EntityName": name} for kind, name in entity.items()], "Ops": [{"Key": key, "Value": value}]}])


def quotas(c, *components, strict=False):
    """The values that a filter of (type, match type, name) selects, or the error."""
    answer = ask(c, "DescribeClientQuotas", 1, Strict=strict,
                 Components=[dict(zip(("EntityType", "MatchType", "Match"), part)) for part in components])
    return answer["ErrorCode"] or sorted(found(answer, "Value"))


def tokens(c, owners=None):
    return ask(c, "DescribeDelegationToken", 3, Owners=owners)["Tokens"]


def acls(c):
    return sorted((r["ResourceName"], len(r["Acls"])) for r in ask(c, "DescribeAcls", 3, **ALL_ACLS)["Resources"])


def principal(name, kind="User"):
    return {"PrincipalType": kind, "PrincipalName": name}


def check_users(checks, cluster, node):
    admin = session(node, "admin")
    checks.equal("the first user creates others", [errors(set_password(admin, u)) for u in ("ann", "bob", "eve")], [set()] * 3)
    checks.becomes("who log in everywhere", lambda: all(session(n, "eve") for n in cluster.nodes.values()), True)
    described = ask(admin, "DescribeUserScramCredentials", 0, Users=None)["Results"]
    checks.equal("all users", {r["User"]: found(r, "Mechanism") for r in described}, {"admin": [1, 2], "ann": [1], "bob": [1], "eve": [1]})
    described = ask(admin, "DescribeUserScramCredentials", 0, Users=[{"Name": n} for n in ("ann", "ann", "bob", "nobody")])["Results"]
    checks.equal("some users", found(described, "ErrorCode"), [DUPLICATE_RESOURCE, 0, RESOURCE_NOT_FOUND])


def check_tokens(checks, cluster, node):
    admin, ann, bob, eve = (session(node, user) for user in ("admin", "ann", "bob", "eve"))
    token = ask(ann, "CreateDelegationToken", 3, Renewers=[principal("bob")])
    checks.equal("a token lasts a day, and a week if it is renewed",
                 [token[t] - token["IssueTimestampMs"] for t in ("ExpiryTimestampMs", "MaxTimestampMs")], [86_400_000, 604_800_000])
    checks.becomes("it logs in everywhere", lambda: all(token_session(n, token) for n in cluster.nodes.values()), True)
    checks.equal("the owner, the renewer and super users see it", [found(tokens(c), "Hmac") for c in (ann, bob, admin, eve)],
                 [[token["Hmac"]]] * 3 + [[]])
    checks.equal("a list of owners selects", [len(tokens(admin, o)) for o in ([principal("ann")], [principal("eve")], [])], [1, 0, 0])
    by_token = token_session(node, token)
    checks.equal("a token gives no further tokens", [ask(by_token, f"{verb}DelegationToken", 2)["ErrorCode"] for verb in
                                                    ("Create", "Renew", "Expire", "Describe")], [REQUEST_NOT_ALLOWED] * 4)
    checks.equal("only a renewer renews", [ask(c, "RenewDelegationToken", 2, Hmac=token["Hmac"])["ErrorCode"] for c in (bob, eve)],
                 [0, OWNER_MISMATCH])
    checks.equal("a renewer is a user", ask(ann, "CreateDelegationToken", 1, Renewers=[principal("x", "Group")])["ErrorCode"],
                 INVALID_PRINCIPAL_TYPE)

    def for_ann():
        return ask(eve, "CreateDelegationToken", 3, OwnerPrincipalType="User", OwnerPrincipalName="ann")
    checks.equal("a token for another user needs an ACL", for_ann()["ErrorCode"], TOKEN_AUTHORIZATION_FAILED)
    ask(admin, "CreateAcls", 3, Creations=[{**READ_ORDERS, "ResourceType": 7, "ResourceName": "User:ann", "Principal": "User:eve", "Operation": 13}])
    other = for_ann()
    checks.equal("then it has an owner and a requester", (other["ErrorCode"], found(other, "PrincipalName")), (0, ["ann", "eve"]))
    checks.equal("it can be ended once", [ask(ann, "ExpireDelegationToken", 2, Hmac=other["Hmac"], ExpiryTimePeriodMs=-1)["ErrorCode"]
                                          for _ in range(2)], [0, TOKEN_NOT_FOUND])
    checks.becomes("and logs in nowhere", lambda: any(token_session(n, other) for n in cluster.nodes.values()), False)
    checks.equal("a token of one millisecond", ask(ann, "CreateDelegationToken", 3, MaxLifetimeMs=1)["ErrorCode"], 0)
    checks.becomes("is removed by the controller", lambda: found(tokens(ann), "TokenId"), [token["TokenId"]])


def check_acls_and_quotas(checks, _, node):
    admin = session(node, "admin")
    made = ask(admin, "CreateAcls", 1, Creations=[READ_ORDERS, {**READ_ORDERS, "Operation": 4}, {**READ_ORDERS, "Operation": 1}])
    checks.equal("each ACL has its own result", found(made, "ErrorCode"), [0, 0, INVALID_REQUEST])
    checks.becomes("ACLs are grouped by resource", lambda: acls(admin), [("User:ann", 1), ("orders", 2)])
    checks.equal("deleted ACLs are named", found(ask(admin, "DeleteAcls", 3, Filters=[{**ALL_ACLS, "ResourceTypeFilter": 7}]), "Principal"),
                 ["User:eve"])
    for value, entity in enumerate(({"user": "ann"}, {"user": None}, {"user": "ann", "client-id": "app"}, {"client-id": None}), 1):
        set_quota(admin, entity, value)
    set_quota(admin, {"ip": "2001:DB8:0::1"}, 5, "connection_creation_rate")
    checks.becomes("all quotas", lambda: quotas(admin), [1, 2, 3, 4, 5])
    checks.equal("a strict filter", quotas(admin, ("user", 0, "ann"), strict=True), [1])
    for components, expected in (([("user", 0, "ann")], [1, 3]), ([("user", 1, None)], [2]), ([("client-id", 2, None)], [3, 4]),
                                 ([("ip", 0, "2001:db8::0:1")], [5]), ([("user", 0, None)], INVALID_REQUEST),
                                 ([("user", 2, None), ("ip", 2, None)], INVALID_REQUEST), ([("tenant", 2, None)], UNSUPPORTED_VERSION)):
        checks.equal(f"the filter {components}", quotas(admin, *components), expected)
    checks.equal("a subscription to client metrics", admin.alter_config("all", {"metrics": "*"}, kind=16), 0)
    checks.becomes("is listed", lambda: found(ask(admin, "ListConfigResources", 0), "ResourceName"), ["all"])
    described = ask(admin, "DescribeConfigs", 4, Resources=[{"ResourceType": 16, "ResourceName": "all"}])
    checks.equal("and described", list(zip(found(described, "Value"), found(described, "ConfigSource"))), [("300000", 5), ("", 5), ("*", 7)])
    refused = ask(admin, "IncrementalAlterConfigs", 1, Resources=[{"ResourceType": 4, "Configs": [{"Name": "note", "Value": b"\xff"}]}])
    checks.equal("a setting that is not UTF-8 is refused", found(refused, "ErrorCode"), [INVALID_REQUEST])


def check_restart(checks, cluster, node):
    admin = session(node, "admin")
    token = tokens(admin)[0]
    admin.alter_config("", {"plugin.passphrase": "plugin-password"}, kind=4)
    set_password(admin, "admin", "changed-password")
    ask(admin, "AlterUserScramCredentials", 0, Deletions=[{"Name": "eve", "Mechanism": 1}])
    for n in cluster.nodes.values():
        n.kill()
    start(cluster)
    for n in cluster.nodes.values():
        logins = session(n, "admin"), session(n, "eve"), session(n, "ann"), token_session(n, token)
        checks.equal("after a restart old passwords stay invalid, also that of the file", list(map(bool, logins)), [False, False, True, True])
        admin = session(n, "admin", "changed-password")
        checks.equal("ACLs and quotas are kept", (acls(admin), quotas(admin)), ([("orders", 2)], [1, 2, 3, 4, 5]))
    segment = node.directory / f"__cluster_metadata-0/{0:020}.log"
    dump = subprocess.run([BINARY, "dump", segment, "--records", "--json"], capture_output=True, text=True).stdout
    checks.equal("the dump shows all kinds of records", [k for k in ("acl", "scram_credential", "token", "quota") if f'"{k}"' not in dump], [])
    shown = dump + "".join(n.log() for n in cluster.nodes.values())
    checks.equal("neither it nor a log has a secret",
                 [s for s in ("-password", "salt", TOKEN_KEY, base64.b64encode(token["Hmac"]).decode()) if s in shown], [])
    checks.that("the HMAC is not stored", token["Hmac"] not in segment.read_bytes())


def check_bad_files(checks, folder):
    for lines in ("a=x\na=hidden-text\n", "a=x\nb=SCRAM-SHA-256$hidden-text\n", "a=x\nhidden-text\n"):
        code, said = Broker(folder, settings=secured(folder, lines)).run_to_end()
        checks.that("a faulty file of first users stops the start", code != 0 and "line 2" in said and "hidden-text" not in said, said)


def start(cluster):
    for node in cluster.nodes.values():
        node.spawn()
    if not eventually(lambda: all(n.healthy() for n in cluster.nodes.values()), 60):
        raise RuntimeError(f"the cluster does not start:\n{cluster.nodes[1].log()[-2000:]}")


def main():
    checks = Checks()
    with tempfile.TemporaryDirectory(prefix="users-") as folder:
        cluster = Cluster(folder, network(), settings=[*secured(folder), "delegation.token.expiry.check.interval.ms=100"])
        try:
            start(cluster)
            controller = ask(session(cluster.nodes[1], "admin"), "Metadata", 7)["ControllerId"]
            for check in (check_users, check_tokens, check_acls_and_quotas, check_restart):
                with checks.group(check.__name__):
                    check(checks, cluster, cluster.nodes[controller % 3 + 1])  # this node forwards every change
        finally:
            for node in cluster.nodes.values():
                node.kill()
        check_bad_files(checks, folder)
    checks.finish()


if __name__ == "__main__":
    main()
