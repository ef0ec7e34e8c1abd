"""SCRAM users, tokens, ACLs and quotas, by single requests."""

import base64
import hashlib
import pathlib

from lib.protocol.logins import LoginFailed, log_in
from lib.protocol.messages import ask, found

SHA256 = "SCRAM-SHA-256"
TOKEN_KEY = "a key for tests only"
READ_ORDERS = {
    "ResourceType": 2,
    "ResourceName": "orders",
    "Principal": "User:ann",
    "Host": "*",
    "Operation": 3,
    "PermissionType": 3,
}
ALL_ACLS = {
    "ResourceTypeFilter": 1,
    "ResourceNameFilter": None,
    "PatternTypeFilter": 1,
    "PrincipalFilter": None,
    "HostFilter": None,
    "Operation": 1,
    "PermissionType": 1,
}
UNSUPPORTED_VERSION, INVALID_REQUEST, RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE = 35, 42, 91, 92


def secured(folder, first_users="admin=admin-password\n"):
    """Settings with which the listener named PLAINTEXT needs a SCRAM login."""
    users = pathlib.Path(folder) / "first-users"
    users.touch(0o600)
    users.write_text(first_users)
    return [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        f"sasl.enabled.mechanisms={SHA256}",
        "authorizer.class.name=standard",
        "super.users=User:admin;User:ANONYMOUS",
        f"bootstrap.users.file={users}",
        f"delegation.token.secret.key={TOKEN_KEY}",
        "connection.failed.authentication.delay.ms=0",
    ]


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
    return ask(
        c,
        "AlterUserScramCredentials",
        0,
        Upsertions=[{"Name": user, "Mechanism": 1, "Iterations": 4096, "Salt": b"some salt", "SaltedPassword": salted}],
    )


def set_quota(c, entity, value, key="producer_byte_rate"):
    return ask(
        c,
        "AlterClientQuotas",
        1,
        Entries=[
            {
                "Entity": [{"EntityType": kind, "EntityName": name} for kind, name in entity.items()],
                "Ops": [{"Key": key, "Value": value}],
            }
        ],
    )


def quotas(c, *components, strict=False):
    """The values that a filter of (type, match type, name) selects, or the error."""
    answer = ask(
        c,
        "DescribeClientQuotas",
        1,
        Strict=strict,
        Components=[dict(zip(("EntityType", "MatchType", "Match"), part)) for part in components],
    )
    return answer["ErrorCode"] or sorted(found(answer, "Value"))


def acls(c):
    return sorted((r["ResourceName"], len(r["Acls"])) for r in ask(c, "DescribeAcls", 3, **ALL_ACLS)["Resources"])


def tokens(c, owners=None):
    return ask(c, "DescribeDelegationToken", 3, Owners=owners)["Tokens"]
