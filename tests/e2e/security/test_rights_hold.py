"""A right that was taken away is gone, and an ACL that could never match is refused."""

import pytest

from lib.harness import Broker, batch, eventually
from lib.protocol import users
from lib.protocol.authorization_rows import DENY, READ, TOPIC, Need, acl, create_acls
from lib.protocol.messages import ask, errors, found
from lib.services import millrace

READING = Need(kind=TOPIC, name="t", operation=READ)
DENIED = 29


@pytest.fixture
def secured(folder):
    with Broker(folder, settings=users.secured(folder, "admin=admin-password\nann=ann-password\n")).start() as broker:
        broker.admin = eventually(lambda: users.session(broker, "admin"))
        broker.admin.create_topic("t")
        broker.admin.produce("t", batch([b"secret"]))
        yield broker


def is_closed(connection):
    try:
        connection.fetch("t", 0)
    except OSError, EOFError:
        return True
    return False


@pytest.mark.parametrize(
    ("hosts", "matches"),
    [
        (("127.0.0.0/8", "127.0.0.1/32", "0.0.0.0/0", "127.9.9.9/8", "::ffff:127.0.0.0/104"), True),
        (("10.0.0.0/8", "127.0.0.2/31", "::/0", "::1/128"), False),
    ],
)
def test_acls_match_address_ranges(secured, hosts, matches):
    ann = users.session(secured, "ann")
    for number, host in enumerate(hosts):
        allowed, denied = (Need(kind=TOPIC, name=f"{kind}{number}", operation=READ) for kind in ("allowed", "denied"))
        create_acls(secured.admin, [acl(allowed, host=host), acl(denied, permission=DENY, host=host), acl(denied)])
        for need in allowed, denied:
            secured.admin.create_topic(need.name)
        expected = [0, DENIED] if matches else [DENIED, 0]
        eventually(lambda: [ann.fetch(need.name, 0)["error"] for need in (allowed, denied)] == expected)  # noqa: B023


def test_an_acl_that_matches_nobody_is_refused(secured):
    for entry in (
        *(acl(READING, host=host) for host in ("10.0.0.0/33", "::/129", "10.0.0.0/", "10.0.0/8", "example.com/8")),
        *(acl(READING, principal, DENY) for principal in ("Group:payments", "User: ann")),
    ):
        assert found(ask(secured.admin, "CreateAcls", 3, Creations=[entry]), "ErrorCode") == [users.INVALID_REQUEST], entry
    assert users.acls(secured.admin) == []


def test_the_command_line_does_not_turn_a_group_into_a_user(broker):
    code, said = millrace(broker, "acl", "add", "--user", "Group:payments", "--deny", "--topic", "t", "--operation", "read")
    assert code == 2 and "Group:payments" in said


def test_a_changed_password_ends_its_sessions(secured):
    ann = users.session(secured, "ann")
    users.set_password(secured.admin, "bob")
    assert not is_closed(ann)
    users.set_password(secured.admin, "ann", "another")
    eventually(lambda: is_closed(ann))
    assert not is_closed(users.session(secured, "ann", "another"))
    users.set_password(secured.admin, "admin", "another")  # its own change is still answered
    eventually(lambda: is_closed(secured.admin))


def test_a_deleted_user_loses_its_connections_and_tokens(secured):
    create_acls(secured.admin, [acl(READING)])
    ann = users.session(secured, "ann")
    token = ask(ann, "CreateDelegationToken", 3)
    by_token = eventually(lambda: users.token_session(secured, token))
    eventually(lambda: ann.fetch("t", 0)["error"] == by_token.fetch("t", 0)["error"] == 0)
    deletions = [{"Name": "ann", "Mechanism": 1}, {"Name": "ann", "Mechanism": 2}]
    assert not errors(ask(secured.admin, "AlterUserScramCredentials", 0, Deletions=deletions))
    eventually(lambda: is_closed(ann) and is_closed(by_token))
    assert users.token_session(secured, token) is None
    assert not is_closed(secured.admin)
