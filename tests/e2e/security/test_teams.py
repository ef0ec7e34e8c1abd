"""Roles, two passwords, and the list of connections, as an administrator and the users see them."""

import json

import pytest

from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.harness import Broker, assert_becomes, batch, eventually
from lib.protocol import users
from lib.protocol.logins import Issuer, LoginFailed, log_in
from lib.protocol.messages import ask, found
from lib.services import millrace

DENIED, CLUSTER_DENIED, TOKEN_DENIED = 29, 31, 65
FIRST_USERS = "".join(f"{user}={user}-password\n" for user in ("admin", "ann", "bob"))
MECHANISMS = ("SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN")


class Site:
    """One node of a secured cluster with the topics `shop.orders` and `shop.cards`."""

    def __init__(self, node, folder, issuer):
        self.node, self.folder, self.issuer = node, folder, issuer
        self.admin = eventually(lambda: users.session(node, "admin"), 60)
        for topic in ("shop.orders", "shop.cards"):
            self.admin.create_topic(topic)

    def run(self, words, user="admin"):
        """(exit code, output)"""
        properties = self.folder / f"{user}.properties"
        properties.write_text(
            f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={users.SHA256}\nsasl.username={user}\nsasl.password={user}-password\n"
        )
        return millrace(self.node, *words.split(), "--command-config", str(properties))

    def do(self, words, user="admin"):
        code, said = self.run(words, user)
        assert code == 0, said
        return said

    def json(self, words, user="admin"):
        said = self.do(words + " --json", user)
        return json.JSONDecoder().raw_decode(said[min(at for at in (said.find("["), said.find("{")) if at >= 0) :])[0]

    def with_token(self, user, connection=None, **claims):
        connection = connection or self.node.connect()
        log_in(connection, "OAUTHBEARER", user, self.issuer.token(user, **claims))
        return connection


def site_settings(folder, issuer):
    return [
        *users.secured(folder, FIRST_USERS),
        *issuer.settings(),
        f"sasl.enabled.mechanisms={','.join(MECHANISMS)},OAUTHBEARER",
        "sasl.plain.allow.cleartext=true",
    ]


@pytest.fixture
def site(folder, settings):
    issuer = Issuer(folder, algorithm="ES256")
    with Broker(folder, settings=[*site_settings(folder, issuer), *settings]).start() as broker:
        yield Site(broker, folder, issuer)


def readable(connection):
    return [topic for topic in ("orders", "cards") if connection.fetch(f"shop.{topic}", 0)["error"] != DENIED]


def is_closed(connection):
    try:
        connection.fetch("shop.orders", 0)
    except OSError, EOFError:
        return True
    return False


def test_roles_apply_to_open_connections_and_survive_a_restart(site):
    ann, bob = (users.session(site.node, user) for user in ("ann", "bob"))
    assert site.run("role assign analysts --user ann")[0] != 0, "a misspelt role is not created"
    site.do("role grant analysts --topic shop. --prefix --consumer")
    site.do("role grant interns --topic shop.cards --consumer --deny")
    assert readable(ann) == []
    site.do("role assign analysts --user ann --user bob")
    site.do("role assign interns --user bob")
    assert_becomes(lambda: (readable(ann), readable(bob)), (["orders", "cards"], ["orders"]), "a role allows, and one denies")
    assert [role["role"] for role in site.json("role list --user ann")] == ["analysts"]
    assert site.run("role assign analysts --user ann", "ann")[0] != 0, "only administrators assign roles"

    site.do("role unassign analysts --user ann")
    assert_becomes(lambda: readable(ann), [], "the right ends with the assignment")
    site.node.stop()
    site.node.start()
    bob = eventually(lambda: users.session(site.node, "bob"))
    assert_becomes(lambda: readable(bob), ["orders"], "after a restart")
    site.do("role delete interns --yes")
    assert_becomes(lambda: readable(bob), ["orders", "cards"], "a deleted role denies nothing")
    site.do("role revoke analysts --topic shop. --prefix --yes")
    assert site.json("role describe analysts") == {"role": "analysts", "users": ["bob"], "groups": [], "acls": []}


@pytest.mark.settings("sasl.oauthbearer.groups.claim.name=realm_access.roles")
def test_the_groups_of_a_token_give_roles(site):
    site.do("role grant analysts --topic shop. --prefix --consumer")
    site.do("role grant interns --topic shop.cards --consumer --deny")
    site.do("role assign analysts --oidc-group data")
    site.do("role assign interns --oidc-group summer")
    eve = site.with_token("eve", realm_access={"roles": ["other", 7, "data"]})
    assert_becomes(lambda: readable(eve), ["orders", "cards"], "a nested claim")
    assert readable(site.with_token("eve", **{"realm_access.roles": "data"})) == ["orders", "cards"], "a name with dots"
    assert readable(site.with_token("data", groups=["data"])) == [], "neither another claim nor a user of that name"
    token = ask(eve, "CreateDelegationToken", 3)
    assert token["ErrorCode"] == 0 == ask(eve, "RenewDelegationToken", 2, Hmac=token["Hmac"])["ErrorCode"]
    site.with_token("eve", eve, realm_access={"roles": ["data", "summer"]})
    assert_becomes(lambda: readable(eve), ["orders"], "a re-authentication brings the present groups")
    assert ask(eve, "CreateDelegationToken", 3)["ErrorCode"] == TOKEN_DENIED, "a delegation token would escape the denial"
    assert ask(eve, "RenewDelegationToken", 2, Hmac=token["Hmac"])["ErrorCode"] == TOKEN_DENIED, "and so would an earlier one"
    assert ask(eve, "ExpireDelegationToken", 2, Hmac=token["Hmac"], ExpiryTimePeriodMs=-1)["ErrorCode"] == 0


def test_roles_in_apply_and_export(site):
    file = site.folder / "cluster.yaml"
    file.write_text("""
acls:
  - {principal: "User:bob", resource_type: topic, name: shop.cards, operations: [read]}
roles:
  analysts:
    users: [ann]
    groups: [data team]
    acls:
      - {resource_type: topic, name: shop.orders, operations: [read]}
""")
    site.do(f"apply -f {file}")
    assert_becomes(lambda: readable(users.session(site.node, "ann")), ["orders"], "the role is in force")
    exported = site.json("export --only acls,roles")
    assert [entry["principal"] for entry in exported["acls"]] == ["User:bob"]
    assert exported["roles"]["analysts"]["groups"] == ["data team"]
    file.write_text(site.do("export --only acls,roles"))
    assert site.json(f"apply -f {file} --prune acls,roles") == []
    file.write_text("acls: []\nroles: {}\n")
    assert [change["kind"] for change in site.json(f"apply -f {file} --prune acls")] == ["acl"]
    assert [change["kind"] for change in site.json(f"apply -f {file} --prune roles")] == ["role"] * 3
    assert_becomes(lambda: users.acls(site.admin), [], "nothing is left")


def logs_in(site, password):
    """The connections of the mechanisms that accept it."""
    connections = []
    for mechanism in MECHANISMS:
        try:
            log_in(connection := site.node.connect(), mechanism, "ann", password)
            connections.append(connection)
        except LoginFailed:
            connection.socket.close()
    return connections


def test_two_passwords_during_a_rotation(site):
    before = logs_in(site, "ann-password")
    (site.folder / "new").write_text("second")
    rotate = f"user password ann --keep-old --password-file {site.folder}/new"
    site.do(rotate)
    site.do(rotate)
    assert_becomes(lambda: {row["passwords"] for row in site.json("user list") if row["user"] == "ann"}, {2}, "listed")
    old, new = logs_in(site, "ann-password"), logs_in(site, "second")
    assert (len(old), len(new), logs_in(site, "wrong")) == (3, 3, [])
    assert not any(is_closed(c) for c in before + old + new)
    code, said = site.run("user password ann --keep-old")
    assert code != 0 and "two passwords already" in said and "PASSWORD" not in said
    assert len(site.json("connections list --old-password")) == 6
    code, said = site.run("user retire-password ann")
    assert code != 0 and "6 connections" in said

    site.do("user retire-password ann --force")
    assert_becomes(lambda: all(is_closed(c) for c in before + old), True, "the old password's sessions end")
    assert not any(is_closed(c) for c in new)
    assert (logs_in(site, "ann-password"), len(logs_in(site, "second"))) == ([], 3)

    site.do("user password ann --keep-old")
    site.do("user password ann")
    assert_becomes(lambda: logs_in(site, "second"), [], "a plain change replaces both passwords")


def test_connections_show_who_does_what(site):
    site.do("acl add --user ann --user bob --topic shop. --prefix --operation read,write")
    ann, bob = (users.session(site.node, user) for user in ("ann", "bob"))
    ask(ann, "ApiVersions", 3, ClientSoftwareName="shop-app", ClientSoftwareVersion="1.2")
    assert_becomes(lambda: ann.produce("shop.orders", batch([b"x" * 5000]))[0], 0, "ann writes")
    assert ann.produce("shop.cards", batch([b"x"]))[0] == 0
    assert_becomes(lambda: readable(bob), ["orders", "cards"], "bob reads")

    listed = {row["principal"]: row for row in site.json("connections list --topic shop.orders")}
    assert set(listed) == {"User:ann", "User:bob"}
    assert [listed["User:ann"][key] for key in ("client_id", "software", "address")] == [
        "e2e",
        "shop-app 1.2",
        f"127.0.0.1:{ann.socket.getsockname()[1]}",
    ]
    assert [[(t["writes"], t["reads"]) for t in listed[f"User:{user}"]["topics"]] for user in ("ann", "bob")] == [
        [(True, False)],
        [(False, True)],
    ]
    assert "shop-app 1.2" in site.do("connections list")

    site.do("acl add --user ann --topic shop.cards --operation all --deny")
    assert_becomes(lambda: readable(ann), ["orders"], "the denial is in force")
    own = ask(users.session(site.node, "ann"), "Connections", 0, Limit=100)
    assert (set(found(own, "Principal")), found(own, "Name")) == ({"User:ann"}, ["shop.orders"]), "only what ann may see"
    for fields, error in (
        ({"Principal": "User:bob"}, CLUSTER_DENIED),
        ({"Topic": "shop.cards"}, DENIED),
        ({"Principal": "User:ann", "Closes": True}, CLUSTER_DENIED),
    ):
        assert ask(ann, "Connections", 0, **fields)["ErrorCode"] == error
    assert ask(site.admin, "Connections", 0, Closes=True)["ErrorCode"] == users.INVALID_REQUEST, "never all at once"

    assert site.run("connections close --user ann")[0] != 0, "it needs --yes"
    site.do(f"connections close --address {listed['User:ann']['address']} --dry-run")
    assert not is_closed(ann)
    site.do("connections close --user ann --address 127.0.0.0/8 --yes")
    assert (is_closed(ann), is_closed(bob)) == (True, False)
    producers = site.json("top --interval 0.1")["producers"]
    assert {(p["topic"], p["principal"], p["connections"]) for p in producers} == {
        ("shop.orders", "User:ann", 0),
        ("shop.cards", "User:ann", 0),
    }, "a producer stays visible after its connection"


def test_groups_reach_the_controller_and_connections_come_from_all_brokers(folder):
    issuer = Issuer(folder, algorithm="ES256")
    cluster = Cluster(folder, Loopback(), settings=site_settings(folder, issuer))
    try:
        cluster.start()
        eventually(lambda: all(node.healthy() for node in cluster.nodes.values()), 60)
        sites = [Site(node, folder, issuer) for node in cluster.nodes.values()]
        sites[0].do("role grant builders --topic new- --prefix --operation create")
        assert_becomes(lambda: sites[0].run("role assign builders --oidc-group platform")[0], 0, "assigned")
        members = [site.with_token("eve", groups=["platform"]) for site in sites]
        assert [eve.create_topic(f"new-{n}") for n, eve in enumerate(members)] == [0, 0, 0]
        assert len({row["broker"] for row in sites[0].json("connections list --user eve")}) == 3
        assert "User:ANONYMOUS" not in {
            row["principal"] for row in sites[0].json("connections list") if row["listener"] != "PLAINTEXT"
        }
        sites[0].do("connections close --user eve --yes")
        assert all(is_closed(eve) for eve in members)
    finally:
        cluster.stop()
