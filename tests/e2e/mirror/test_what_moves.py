"""What a mirror brings besides records and committed offsets, and what `check` and `promote` refuse."""

import json
import shutil

import pytest

from lib.harness import assert_becomes, batch, eventually
from lib.mirrors import Mirror, Side, millrace
from lib.protocol import users
from lib.protocol.messages import ask, found
from lib.protocol.share_member import GROUP, Member
from lib.tiering import TIERED, TieredBroker, await_local_start, open_transaction, read, write

pytestmark = pytest.mark.mirror
BROKERS, TOPIC, CLIENT_METRICS, DELETE = 4, 2, 16, 1
INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED = 49, 90
ACCEPT = 1


@pytest.fixture
def source(folder):
    with Side(folder, "source") as broker:
        yield broker.start()


@pytest.fixture
def target(folder):
    with Side(folder, "target") as broker:
        yield broker.start()


def mirror_of(source, target, *options):
    mirror = Mirror(target.servers)
    mirror("create", "--source", source.servers, *options)
    return mirror


def setting(side, kind, name, key):
    resources = [{"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": [key]}]
    return next(iter(found(ask(side.connect(), "DescribeConfigs", 4, Resources=resources), "Value")), None)


def check(source, *options):
    done = millrace("mirror", "check", "--source", source.servers, "--json", *options)
    return done.returncode, {row["what"]: (row["moves"], row["detail"]) for row in json.loads(done.stdout)}


def test_a_share_group_keeps_its_backlog(source, target):
    worker = Member(source, "jobs").prepare({"share.auto.offset.reset": "earliest"}, batches=3).join()
    assert worker.take(5) == [(0, 4, 1)] and worker.acknowledge((0, 4, ACCEPT)) == 0 == worker.heartbeat(-1)[0]
    assert worker.alter_config("jobs", {"share.auto.offset.reset": "latest"}, kind=GROUP) == 0
    mirror = mirror_of(source, target, "--groups", "others")
    mirror.await_copy("jobs")
    early = Member(target, "jobs").join()
    assert early.take(wait=100) == [], "this member begins at the end"
    mirror("alter", "--groups", ".*")
    assert "group jobs has other offsets" in mirror.attempt("promote", "--timeout", 8).stderr
    assert early.heartbeat(-1)[0] == 0
    mirror("promote", "--timeout", 60)
    assert Member(target, "jobs", "b").join().take() == [(5, 14, 1)]


def test_a_share_group_without_a_start_offset_gets_all_that_follows_the_promotion(source, target):
    assert Member(source, "jobs").prepare({}, batches=1).join().heartbeat(-1)[0] == 0
    mirror_of(source, target)("promote", "--timeout", 60)
    assert target.connect().produce("jobs", batch([b"new"]))[0] == 0
    assert Member(target, "jobs").join().take() == [(5, 5, 1)]


def test_a_promotion_brings_transactional_ids_but_a_failover_does_not(source, target):
    def repeat_commit():
        c = target.connect()
        fields = dict(TransactionalId="x", ProducerId=state["ProducerId"], ProducerEpoch=state["ProducerEpoch"], Committed=True)
        ask(c, "FindCoordinator", 3, Key="x", KeyType=1)
        return ask(c, "EndTxn", 3, **fields)["ErrorCode"]

    write(source.servers, "lost", 1)
    assert source.connect().create_topic("t") == 0
    open_transaction(source, "x", b"a").commit_transaction(30)
    (state,) = ask(source.connect(), "DescribeTransactions", 0, TransactionalIds=["x"])["TransactionStates"]
    mirror = mirror_of(source, target)
    mirror.await_copy("t", "lost")
    mirror("failover", "--topics", "lost", "--timeout", 60)
    assert_becomes(repeat_commit, INVALID_PRODUCER_ID_MAPPING, "the answer after a failover")
    mirror("promote", "--timeout", 60)
    assert target.stop() == 0
    target.start()
    assert_becomes(repeat_commit, 0, "the answer after a promotion")
    open_transaction(target, "x", b"b").commit_transaction(30)
    assert repeat_commit() == PRODUCER_FENCED and read(target.servers, "t") == [b"a", b"b"]


def test_quotas_and_settings_follow_the_source(source, target):
    def copied():
        return (
            users.quotas(new),
            setting(target, GROUP, "g", "share.delivery.count.limit"),
            setting(target, BROKERS, "", "log.retention.ms"),
            setting(target, CLIENT_METRICS, "all", "interval.ms"),
        )

    old, new = source.connect(), target.connect()
    users.set_quota(old, {"user": "ann", "client-id": None}, 1000.0)
    assert old.alter_config("g", {"share.delivery.count.limit": "3"}, kind=GROUP) == 0
    assert old.alter_config("", {"log.retention.ms": "2592000000", "max.connections": "900"}, kind=BROKERS) == 0
    assert old.alter_config("all", {"interval.ms": "7000"}, kind=CLIENT_METRICS) == 0
    code, rows = check(source)
    assert code == 0 and rows["max.connections=900 of all brokers"][0] == "no"
    assert rows["share.delivery.count.limit=3 of group g"][0] == "yes" == rows["1 quota"][0]
    mirror = mirror_of(source, target)
    assert_becomes(copied, ([1000.0], "3", "2592000000", "7000"), "the first copy")
    assert setting(target, BROKERS, "", "max.connections") is None

    users.set_quota(new, {"user": "ann", "client-id": None}, 2000.0)
    assert old.alter_config("g", {"share.delivery.count.limit": None}, DELETE, GROUP) == 0
    write(target.servers, "own", 1)
    assert old.alter_config("", {"log.retention.ms": "1"}, kind=BROKERS) == 0
    eventually(lambda: "it would change the topic own" in mirror.attempt("status").stderr, 30, 0.2)
    mirror("promote", "--timeout", 60)
    assert copied() == ([2000.0], "5", "2592000000", "7000"), "a local change lasts, and no own record is deleted"


def test_a_rejected_setting_holds_back_only_the_promotion(folder, target):
    with Side(folder, "source", "group.streams.max.standby.replicas=9").start() as source:
        for group, replicas in ("few", "1"), ("many", "9"):
            assert source.connect().alter_config(group, {"streams.num.standby.replicas": replicas}, kind=GROUP) == 0
        mirror = mirror_of(source, target)
        assert "group many: streams.num.standby.replicas must be" in mirror.attempt("promote", "--timeout", 4).stderr
        assert setting(target, GROUP, "few", "streams.num.standby.replicas") == "1"
        mirror("alter", "--no-settings")
        mirror("promote", "--timeout", 60)


def test_a_topic_that_the_source_has_deleted_does_not_block_the_promotion(source, target):
    values = {topic: write(source.servers, topic, 2) for topic in ("t", "deleted")}
    mirror = mirror_of(source, target)
    mirror.await_copy(*values)
    source.tool("topic", "delete", "deleted", "--yes").check_returncode()
    mirror.await_problem("deleted", "following", "was deleted in the source")
    assert {row["topic"]: row["state"] for row in mirror("promote", "--timeout", 60)} == {
        "t": "promoted",
        "deleted": "failed over",
    }
    assert values["deleted"] + write(target.servers, "deleted", 1) == read(target.servers, "deleted")


def test_a_promotion_notices_records_that_differ(folder, source, target):
    """The source's files go back, and it writes other records with the same offsets and leader epochs."""
    assert source.connect().create_topic("t") == 0 == source.stop()
    shutil.copytree(source.directory, folder / "older")
    assert source.start().connect().produce("t", batch([b"first history"]))[0] == 0
    mirror = mirror_of(source, target)
    mirror.await_copy("t")
    mirror("pause")
    assert source.stop() == 0
    shutil.rmtree(source.directory)
    shutil.move(folder / "older", source.directory)
    assert source.start().connect().produce("t", batch([b"other history"]))[0] == 0
    refused = mirror.attempt("promote", "--timeout", 30)
    assert refused.returncode == 1 and "the logs differ at offset 0" in refused.stderr
    assert mirror.row("t")["state"] == "paused"


def test_a_promotion_notices_users_that_differ(folder, source):
    def refusal():
        refused = mirror.attempt("promote", "--no-verify", "--timeout", 30)
        assert refused.returncode == 1 and mirror.row("t")["state"] == "following"
        return refused.stderr

    def add_users(side, *names):
        for name in names:
            side.tool("user", "create", name).check_returncode()

    for topic in "t", "first":
        write(source.servers, topic, 1)
    with Side(folder, "target", "super.users=User:admin").start() as target:
        add_users(source, "ann", "bob")
        add_users(target, "admin", "ann", "deleted")
        mirror = mirror_of(source, target)
        mirror.await_copy("t", "first")
        assert "only the source has bob." in refusal()
        add_users(target, "bob")
        assert "only this cluster has deleted." in refusal()
        mirror("promote", "--topics", "first", "--ignore-users", "--no-wait")
        target.tool("user", "delete", "deleted", "--yes").check_returncode()
        mirror("promote", "--timeout", 60)


def test_a_resync_keeps_the_settings_of_this_cluster(folder, source):
    own = {"remote.storage.enable": "true", "min.insync.replicas": "3"}
    write(source.servers, "t", 1)
    with TieredBroker(folder).start() as target:
        mirror = mirror_of(source, target)
        mirror.await_copy("t")
        first_id = ask(target.connect(), "Metadata", 12, Topics=[{"Name": "t"}])["Topics"][0]["TopicId"]
        assert target.connect().alter_config("t", own) == 0
        mirror("pause", "--topics", "t")
        mirror("resync", "--topics", "t", "--yes")
        mirror.await_copy("t")
        assert ask(target.connect(), "Metadata", 12, Topics=[{"Name": "t"}])["Topics"][0]["TopicId"] != first_id
        assert {key: setting(target, TOPIC, "t", key) for key in own} == own


def test_check_counts_tiered_records_and_tries_the_new_cluster(folder, target):
    with TieredBroker(folder).start() as source:
        assert source.connect().create_topic("t", configs=TIERED) == 0
        for _ in range(10):
            assert source.connect().produce("t", batch([b"x" * 105_000]))[0] == 0
        await_local_start(source, "t", 10)
        code, rows = check(source, "-b", target.servers)
        assert code == 0 and rows["topic t"] == ("yes", "1 partition, about 1.0 MiB")
        assert (
            rows["remote.storage.enable=true of t"][0] == "no"
            and json.loads(target.tool("mirror", "list", "--json").stdout) == []
        )

        assert target.connect().create_topic("t") == 0
        code, rows = check(source, "-b", target.servers)
        assert (code, rows["topic t"][0]) == (1, "blocks")
        code, rows = check(source, "-b", target.servers, "--secrets", "absent")
        assert code == 1 and "mirror.secrets.dir" in rows["the new cluster"][1]


def test_roles_follow_the_source_but_do_not_merge_with_local_ones(folder):
    def role(side, line):
        done = side.tool("role", *line.split())
        assert done.returncode == 0, done.stderr
        return done.stdout

    def members(name):
        return {row["role"]: row for row in json.loads(role(target, "list --json"))}.get(name, {}).get("users")

    secured = "authorizer.class.name=standard", "super.users=User:ANONYMOUS"
    with Side(folder, "source", *secured).start() as source, Side(folder, "target", *secured).start() as target:
        role(source, "grant interns --topic cards --consumer --deny")
        role(source, "assign interns --user bob")
        mirror = mirror_of(source, target)
        eventually(lambda: members("interns"), 30, 0.2)
        role(source, "unassign interns --user bob")
        eventually(lambda: not members("interns"), 30, 0.2)

        role(target, "grant admins --topic secrets --consumer")
        role(source, "grant admins --topic other --consumer")
        role(source, "assign admins --user bob")
        eventually(
            lambda: "has its own 'Role:admins'" in "".join(vars(mirror.attempt("status"))[s] for s in ("stdout", "stderr")),
            30,
            0.2,
        )
        assert not members("admins")
