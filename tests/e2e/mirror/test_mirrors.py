"""Mirrors between two single Millrace brokers."""

import json
import shutil
import time

import pytest
from confluent_kafka import Consumer, Producer

from lib.certificates import Authority
from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.harness import assert_becomes, batch, eventually
from lib.mirrors import ONE_PARTITION_EACH, Mirror, Side, millrace
from lib.protocol import authorization_rows as rights
from lib.protocol import users
from lib.protocol.messages import ask, found
from lib.services import Service
from lib.tiering import EARLIEST, ON_REQUEST, TIERED, TieredBroker, await_local_start, offset, read, write

POLICY_VIOLATION, CLUSTER_AUTHORIZATION_FAILED, INVALID_UPDATE_VERSION = 44, 31, 95


@pytest.fixture
def source(folder):
    with Side(folder, "source") as broker:
        assert broker.start().connect().create_topic("t", configs={"retention.ms": "-1"}) == 0
        yield broker


@pytest.fixture
def target(folder):
    with Side(folder, "target", f"mirror.secrets.dir={folder}") as broker:
        yield broker.start()


@pytest.fixture
def mirror(source, target):
    created = Mirror(target.servers)
    created("create", "--source", source.servers)
    created.await_copy("t")
    return created


def open_transaction(side, value):
    producer = Producer({"bootstrap.servers": side.servers, "transactional.id": "x", "log_level": 0})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("t", value)
    producer.flush()
    return producer


def test_a_promotion_keeps_offsets_groups_and_producers(source, target, mirror):
    old, new = source.connect(), target.connect()
    last = batch([b"a", b"b"], producer=(*old.init_producer()[1:], 0))
    assert old.produce("t", last)[:2] == (0, 0)
    eventually(lambda: old.find_coordinator("g") == 0)
    assert old.commit_offset("g", "t", 1, "note") == 0 == old.create_topic("late")
    assert new.produce("t", batch([b"early"]))[0] == POLICY_VIOLATION
    assert "is still a copy" in mirror.attempt("delete").stderr

    assert {row["topic"]: row["state"] for row in mirror("promote", "--timeout", 60)} == {"t": "promoted", "late": "promoted"}
    assert new.fetch("t", 0)["records"] == old.fetch("t", 0)["records"]
    assert new.produce("t", last)[:2] == (0, 0), "a retry is recognized"
    assert new.produce("t", batch([b"c"]))[:2] == (0, 2)

    (topic,) = ask(new, "Metadata", 12, Topics=[{"Name": "t"}])["Topics"]
    late = {"TopicId": topic["TopicId"], "MirrorPhaseRevision": 1, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 0}]}
    assert list(found(ask(new, "OffsetCommit", 10, GroupId="g", Topics=[late]), "ErrorCode")) == [INVALID_UPDATE_VERSION]
    assert new.committed_offset("g", "t") == (0, 1, "note")

    old.produce("t", batch([b"forgotten"]))
    mirror.await_problem("t", "promoted", "they begin at offset 2")
    assert "the logs differ at offset 2" in mirror.attempt("verify").stdout
    mirror("delete")
    assert read(target.servers, "t") == [b"a", b"b", b"c"]


def test_a_failover_aborts_open_transactions_and_forgets_producers(source, target, mirror):
    identity = source.connect().init_producer()[1:]
    assert source.connect().produce("t", batch([b"a"], producer=(*identity, 0)))[0] == 0
    producer = Producer({"bootstrap.servers": source.servers, "transactional.id": "x", "log_level": 0})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("t", b"open")
    producer.flush()
    eventually(lambda: target.connect().fetch("t", 0)["high"] == 2)
    source.kill()
    target.kill()
    target.start()
    assert [row["aborted_transactions"] for row in mirror("failover", "--timeout", 60)] == [1]
    assert target.connect().produce("t", batch([b"b"], producer=(*identity, 7)))[0] == 0
    assert read(target.servers, "t") == [b"a", b"b"]


def test_a_transaction_that_has_tried_to_write_to_a_mirror_can_end(target, mirror):
    producer = Producer({"bootstrap.servers": target.servers, "transactional.id": "x", "log_level": 0})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("t", b"rejected")
    producer.flush()
    producer.abort_transaction(30)
    producer.begin_transaction()
    producer.produce("own", b"a")
    producer.commit_transaction(30)
    assert read(target.servers, "own") == [b"a"]


@pytest.mark.mirror
def test_the_way_back_keeps_what_only_the_old_cluster_has(source, target, mirror):
    old, new, back = source.connect(), target.connect(), Mirror(source.servers)
    assert old.create_topic("ahead") == 0
    values = {topic: write(source.servers, topic, 3) for topic in ("t", "ahead")}
    mirror.await_copy(*values)
    assert "None of these topics is promoted" in back.attempt("reverse", "--source", target.servers, "--yes").stderr
    mirror("failover", "--timeout", 60)
    stranded = write(source.servers, "ahead", 2)
    later = {topic: write(target.servers, topic, 5) for topic in values}
    eventually(lambda: old.find_coordinator("g") == 0 == new.find_coordinator("g"))
    assert [c.commit_offset("g", topic, offset) for c, offset in ((old, 1), (new, 4)) for topic in values] == [0] * 4

    assert new.alter_config("ahead", {"retention.ms": "987654321"}) == 0

    back("reverse", "--source", target.servers, "--yes")
    mirror("delete")
    back.await_problem("ahead", "stopped", "The switch was at these offsets of the partitions: 3")
    assert_becomes(lambda: old.committed_offset("g", "t")[1], 4, "the group's offset")
    assert read(source.servers, "ahead") == values["ahead"] + stranded and old.committed_offset("g", "ahead")[1] == 1
    assert "987654321" not in source.tool("topic", "describe", "ahead", "--json").stdout, "it keeps its settings, too"
    assert old.produce("t", batch([b"early"]))[0] == POLICY_VIOLATION and back.attempt("verify").returncode != 0
    back("resync", "--yes", "--yes")
    back.await_copy(*values)
    back("promote", "--timeout", 60)
    for topic in values:
        assert values[topic] + later[topic] + write(source.servers, topic, 1) == read(source.servers, topic)


@pytest.mark.mirror
def test_the_way_back_lets_a_transaction_end(source, target, mirror):
    back = Mirror(source.servers)
    producer = open_transaction(source, b"aborted by the failover")
    eventually(lambda: target.connect().fetch("t", 0)["high"] == 1)
    mirror("failover", "--timeout", 60)
    back("reverse", "--source", target.servers, "--yes")
    back.await_problem("t", "following", "waits for the end of a transaction")
    producer.commit_transaction(30)
    back.await_problem("t", "stopped", "has never had")
    assert read(source.servers, "t") == [b"aborted by the failover"]


@pytest.mark.mirror
def test_a_failover_that_undoes_the_way_back_leaves_transactions_to_their_producers(source, target, mirror):
    back = Mirror(source.servers)
    mirror("failover", "--timeout", 60)
    producer = open_transaction(source, b"first half")
    back("reverse", "--source", target.servers, "--yes")
    back("failover", "--timeout", 60)
    producer.produce("t", b"second half")
    producer.commit_transaction(30)
    assert_becomes(lambda: read(source.servers, "t"), [b"first half", b"second half"], "the transaction")


@pytest.mark.mirror
def test_the_way_back_notices_what_the_old_cluster_has_deleted(folder, target):
    compacted = {"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01"}
    with Side(folder, "source", "log.cleaner.backoff.ms=200").start() as source:
        old, new, mirror, back = source.connect(), target.connect(), Mirror(target.servers), Mirror(source.servers)
        topics = {"deleted": {}, "expired": {}, "untimed": {}, "lag": compacted, "tombstones": compacted, "policy": {}}
        for topic, settings in topics.items():
            assert old.create_topic(topic, configs=settings) == 0
        for timestamp in 1_000, None:
            for topic in "deleted", "expired":
                assert old.produce(topic, batch([b"v"], timestamp=timestamp))[0] == 0
        assert old.produce("untimed", batch([b"v"], timestamp=-1))[0] == 0
        assert old.alter_config("deleted", {"retention.ms": "-1"}) == 0 == old.alter_config("policy", {"segment.ms": "100"})
        for _ in range(3):
            assert old.produce("policy", batch([b"v"], keys=[b"k"]))[0] == 0
            time.sleep(0.2)
        mirror("create", "--source", source.servers)
        mirror.await_copy(*topics)
        mirror("failover", "--timeout", 60)

        for topic in "deleted", "expired", "untimed":
            source.delete_records(topic, 1)
        assert old.alter_config("tombstones", {"delete.retention.ms": "100"}) == 0
        assert old.alter_config("policy", compacted) == 0
        eventually(lambda: len(read(source.servers, "policy")) < 3, 30, 0.2)
        # Equal settings bring no record back.
        assert old.alter_config("policy", {"cleanup.policy": "delete"}) == 0
        assert [c.alter_config("lag", {"min.compaction.lag.ms": "3600000"}) for c in (old, new)] == [0, 0]
        back("reverse", "--source", target.servers, "--yes")
        for topic in "deleted", "untimed":
            back.await_problem(topic, "stopped", "has deleted the offsets 0 to 0")
        back.await_problem("tombstones", "stopped", "its delete.retention.ms here")
        back.await_problem("policy", "stopped", "an earlier compaction")
        back.await_problem("lag", "stopped", "its min.compaction.lag.ms here")
        back.await_copy("expired")


@pytest.mark.mirror
def test_the_way_back_notices_an_older_disk(folder, source, target, mirror):
    topics = ["shorter", "replaced", "unprovable"]
    for topic in topics:
        write(source.servers, topic, 1)
    assert source.stop() == 0
    shutil.copytree(source.directory, folder / "older")
    source.start()
    for topic in topics:
        write(source.servers, topic, 1)
        eventually(lambda: target.connect().fetch(topic, 0)["high"] == 2, 30, 0.2)
    source.kill()
    mirror("failover", "--timeout", 60)
    shutil.rmtree(source.directory)
    shutil.move(folder / "older", source.directory)
    source.start()
    values = {topic: write(source.servers, topic, 1) for topic in topics[1:]}
    write(target.servers, "unprovable", 1)
    target.delete_records("unprovable", 2)

    back = Mirror(source.servers)
    back("reverse", "--source", target.servers, "--yes")
    back.await_problem("shorter", "stopped", "has lost records: it ends at offset 1")
    for topic, last in values.items():
        back.await_problem(topic, "stopped", "does not have the batch that ends here at offset 1")
        assert read(source.servers, topic)[1:] == last


@pytest.mark.mirror
@pytest.mark.parametrize("is_way_back", [False, True])
def test_a_repair_is_not_taken_for_compaction(source, target, mirror, is_way_back):
    topics = {"compacted": {"cleanup.policy": "compact"}, "plain": {}}
    for topic, settings in topics.items():
        assert source.connect().create_topic(topic, configs=settings) == 0
        for key in b"first", b"damaged", b"last":
            assert source.connect().produce(topic, batch([b"v"], keys=[key]))[0] == 0
        eventually(lambda: target.connect().fetch(topic, 0)["high"] == 3, 30, 0.2)
    repaired = source if is_way_back else target
    assert repaired.stop() == 0
    for topic in topics:
        segment = repaired.segments(topic)[0]
        segment.write_bytes(segment.read_bytes().replace(b"damaged", b"DAMAGED"))
        assert millrace("disk", "repair", segment.parent, "--skip-damaged", "--yes").returncode == 0
    if is_way_back:
        mirror("failover", "--timeout", 60)
    copy = Mirror(repaired.start().servers)
    if is_way_back:
        copy("reverse", "--source", target.servers, "--yes")
    for topic in topics:
        copy.await_problem(topic, "stopped", "repair")
    copy("resync", "--yes")
    assert_becomes(lambda: repaired.connect().fetch("compacted", 1)["records"] != [], True, "the new copy")
    copy.await_copy(*topics)
    assert len(read(repaired.servers, "compacted")) == 3


@pytest.mark.mirror
def test_a_damaged_copy_is_not_promoted_but_can_fail_over(source, target, mirror):
    values = [b"first", b"damaged", b"x" * 5000, b"last", b"very last"]
    topics = "t", "other"
    assert source.connect().create_topic("other") == 0
    for topic in topics:
        for value in values:
            assert source.connect().produce(topic, batch([value]))[0] == 0
        eventually(lambda: target.connect().fetch(topic, 0)["high"] == len(values), 30, 0.2)
    assert target.stop() == 0
    for topic in topics:
        segment = target.segments(topic)[0]
        segment.write_bytes(segment.read_bytes().replace(b"damaged", b"DAMAGED"))
    target.start()
    assert mirror.attempt("verify").returncode != 0
    for topic in topics:
        mirror.await_problem(topic, "stopped", "the copy is damaged")
    target.kill()  # the broker forgets the damage
    target.start()
    refused = mirror.attempt("promote", "--topics", "t", "--timeout", 10)
    assert refused.returncode != 0 and "t is stopped" in refused.stderr
    assert "first save any records that only this cluster has" in mirror.attempt("status").stderr
    mirror("resync", "--yes", "--topics", "t")
    mirror.await_copy("t")
    mirror("promote", "--topics", "t", "--timeout", 60)
    assert read(target.servers, "t") == values
    mirror("failover", "--topics", "other", "--timeout", 60)


@pytest.mark.mirror
@pytest.mark.parametrize("damaged_replicas", [1, 3])
def test_a_damaged_copy_stops_only_if_no_replica_is_intact(folder, source, damaged_replicas):
    values = [b"first", b"damaged", b"x" * 5000, b"last", b"very last"]
    for value in values:
        assert source.connect().produce("t", batch([value]))[0] == 0
    cluster = Cluster(folder, Loopback(), 3, [*ONE_PARTITION_EACH, "default.replication.factor=3"])
    try:
        cluster.start()
        assert cluster.ready()
        mirror = Mirror(cluster.servers)
        mirror("create", "--source", source.servers)
        mirror.await_copy("t")
        assert cluster.wait_full("t")
        _, replicas, _ = cluster.placed("t")[0]
        victims = [cluster.nodes[number] for number in replicas[:damaged_replicas]]
        assert [node.terminate() for node in cluster.nodes.values()] == [0, 0, 0]
        for node in victims:
            segment = node.segments("t")[0]
            segment.write_bytes(segment.read_bytes().replace(b"damaged", b"DAMAGED"))
        for node in cluster.nodes.values():
            node.spawn()
        assert cluster.ready()

        def read_as_preferred_leader():
            cluster.tool("partition", "elect", "t:0")
            mirror.attempt("verify")

        if damaged_replicas == 1:
            eventually(lambda: read_as_preferred_leader() or list(victims[0].directory.glob("t-0.*.stray")), 60, 0.5)
        else:
            eventually(lambda: read_as_preferred_leader() or mirror.row("t").get("state") == "stopped", 60, 0.5)
            mirror.await_problem("t", "stopped", "the copy is damaged")
            mirror("resync", "--yes", "--topics", "t")
        mirror.await_copy("t")
        assert read(cluster.servers, "t") == values
        mirror("promote", "--timeout", 60)
    finally:
        cluster.stop()


@pytest.mark.mirror
def test_a_copy_that_a_repair_has_emptied_does_not_begin_at_a_later_start(source, target):
    assert source.connect().produce("t", batch([b"damaged"]))[0] == 0
    mirror = Mirror(target.servers)
    mirror("create", "--source", source.servers, "--keep-deleted")
    mirror.await_copy("t")
    assert target.stop() == 0
    source.delete_records("t", 1)
    segment = target.segments("t")[0]
    segment.write_bytes(segment.read_bytes().replace(b"damaged", b"DAMAGED"))
    assert millrace("disk", "repair", segment.parent, "--drop-from-damage", "--yes").returncode == 0
    target.start()
    mirror.await_problem("t", "stopped", "repair")


@pytest.mark.mirror
def test_the_copy_of_an_empty_copy_begins_where_that_begins(folder, source, target):
    values = write(source.servers, "t", 3)
    source.delete_records("t", 2)
    write(source.servers, "large", 20, 100_000)
    with Side(folder, "third").start() as third:
        first, second = Mirror(target.servers), Mirror(third.servers)
        first("create", "--source", source.servers, "--topics", "large", "--throttle", 100)
        eventually(lambda: first.row("large").get("lag_records"), 30, 0.2)  # the first fetch has used up the throttle
        first("alter", "--topics", ".*")
        eventually(lambda: first.row("t"), 30, 0.2)
        second("create", "--source", target.servers)
        second.await_copy("t")
        assert target.connect().fetch("t", 0)["high"] == 0, "the throttle holds it back"
        first("alter", "--throttle", 0)
        assert_becomes(lambda: offset(third, "t", EARLIEST), 2, "the start of the last copy")
        assert_becomes(lambda: read(third.servers, "t", start=2), values[2:], "its records")


@pytest.mark.mirror
def test_a_repair_is_noticed_when_all_records_are_tiered(folder, source):
    with TieredBroker(folder).start() as target:
        mirror = Mirror(target.servers)
        mirror("create", "--source", source.servers)
        for value in b"first", b"damaged", b"last":
            assert source.connect().produce("t", batch([value]))[0] == 0
        eventually(lambda: target.connect().fetch("t", 0)["high"] == 3, 30, 0.2)
        mirror("pause")
        assert target.stop() == 0
        segment = target.segments("t")[0]
        segment.write_bytes(segment.read_bytes().replace(b"damaged", b"DAMAGED"))
        assert millrace("disk", "repair", segment.parent, "--skip-damaged", "--yes").returncode == 0
        assert target.start().connect().alter_config("t", {"remote.storage.enable": "true", "local.retention.ms": "100"}) == 0
        await_local_start(target, "t", 3)
        assert target.stop() == 0
        target.start()
        mirror("resume")
        mirror.await_problem("t", "stopped", "repair")


@pytest.mark.mirror
def test_offsets_that_the_source_keeps_do_not_expire_after_the_switch(folder, source):
    def offsets():
        return [target.connect().committed_offset(group, "t")[1] for group in groups]

    groups = "empty", "busy"
    write(source.servers, "t", 1)
    eventually(lambda: source.connect().find_coordinator("g") == 0)
    assert [source.connect().commit_offset(group, "t", 1) for group in groups] == [0, 0]
    with Side(folder, "target", "offsets.retention.minutes=1", "offsets.retention.check.interval.ms=500") as target:
        mirror = Mirror(target.start().servers)
        mirror("create", "--source", source.servers)
        assert_becomes(offsets, [1, 1], "the copied offsets")
        expiry_of_first_copy = time.monotonic() + 60
        assert target.connect().create_topic("own") == 0
        member = Consumer({"bootstrap.servers": target.servers, "group.id": "busy"})
        member.subscribe(["own"])
        eventually(lambda: member.poll(0.1) or member.assignment(), 30)
        time.sleep(max(expiry_of_first_copy - 15 - time.monotonic(), 0))
        mirror("failover", "--timeout", 60)
        mirror("delete")
        time.sleep(max(expiry_of_first_copy + 12 - time.monotonic(), 0))
        assert offsets() == [1, 1]
        member.close()


@pytest.mark.mirror
def test_an_empty_copy_skips_no_deleted_records_after_a_restart(source, target):
    mirror = Mirror(target.servers)
    mirror("create", "--source", source.servers, "--keep-deleted")
    mirror.await_copy("t")
    target.kill()
    write(source.servers, "t", 3)
    source.delete_records("t", 2)
    target.start()
    mirror.await_problem("t", "stopped", "has deleted the offsets 0 to 1")


@pytest.mark.mirror
def test_a_mirror_leaves_out_the_copies_of_its_own_cluster(source, target, mirror):
    write(source.servers, "moved", 1)
    mirror.await_copy("moved")
    mirror("failover", "--topics", "moved", "--timeout", 60)
    back = Mirror(source.servers)
    back("reverse", "--source", target.servers, "--yes")
    write(target.servers, "new", 1)
    back.await_copy("moved", "new")
    write(source.servers, "last", 1)
    mirror.await_copy("last")
    assert back.row("t") == {} == mirror.row("new")


@pytest.mark.mirror
def test_nothing_is_copied_around_a_ring_of_three_clusters(folder, source, target):
    with Side(folder, "third").start() as third:
        first, second, last = Mirror(target.servers), Mirror(third.servers), Mirror(source.servers)
        first("create", "--source", source.servers)
        second("create", "--source", target.servers)
        assert "still copies the ACLs of this cluster" in last.attempt("create", "--source", third.servers, "--acls").stderr
        first("alter", "--no-acls")
        eventually(lambda: last.attempt("create", "--source", third.servers, "--acls").returncode == 0, 30, 0.5)
        assert "still copies the ACLs of this cluster" in first.attempt("alter", "--acls").stderr
        assert [row["settings"] for row in json.loads(source.tool("mirror", "list", "--json").stdout)] == [False]
        second.await_copy("t")
        source.tool("topic", "delete", "t", "--yes").check_returncode()
        write(target.servers, "own", 1)
        last.await_copy("own")
        assert last.row("t") == {}


@pytest.mark.mirror
def test_the_way_back_compares_a_tiered_topic_and_replaces_its_settings(folder, target):
    def settings(broker):
        resources = [{"ResourceType": 2, "ResourceName": "t", "ConfigurationKeys": list(changed)}]
        return list(found(ask(broker.connect(), "DescribeConfigs", 4, Resources=resources), "Value"))

    changed = {"max.message.bytes": "300000", "delete.retention.ms": "500"}
    with TieredBroker(folder).start() as source:
        mirror, back = Mirror(target.servers), Mirror(source.servers)
        assert source.connect().create_topic("t", configs=TIERED) == 0
        values = write(source.servers, "t", 3, 100_000)
        mirror("create", "--source", source.servers)
        mirror.await_copy("t")
        mirror("failover", "--timeout", 60)
        await_local_start(source, "t", 3)
        assert source.connect().alter_config("t", changed) == 0
        values += write(target.servers, "t", 1)
        back("reverse", "--source", target.servers, "--yes")
        back.await_copy("t")
        assert read(source.servers, "t") == values and settings(source) == settings(target)
        for start in 2, 5:  # within the tiered records, and at the end of the log, which has a seal at offset 3
            target.delete_records("t", start)
            assert_becomes(lambda: offset(source, "t", EARLIEST), start, "the start of the tiered copy")
        later = write(target.servers, "t", 1)
        assert_becomes(lambda: read(source.servers, "t", start=5), later, "the records after the deleted ones")


@pytest.mark.mirror
def test_partitions_and_settings_follow_but_nothing_of_another_cluster(source, target, mirror):
    def description():
        return target.tool("topic", "describe", "t", "--json").stdout

    def add_partition(side):
        answer = ask(
            side.connect(), "CreatePartitions", 3, TimeoutMs=5000, Topics=[{"Name": "t", "Count": 2, "Assignments": None}]
        )
        return answer["Results"][0]["ErrorCode"]

    values = write(source.servers, "t", 10)
    assert add_partition(target) == POLICY_VIOLATION and add_partition(source) == 0
    assert source.connect().alter_config("t", {"retention.ms": "987654321"}) == 0
    assert target.connect().create_topic("taken") == 0 == source.connect().create_topic("taken")
    eventually(lambda: "987654321" in description() and mirror.row("t")["partitions"] == 2, 30, 0.2)
    mirror.await_problem("taken", "not mirrored", "already has a topic")
    assert "taken is not mirrored" in mirror.attempt("promote").stderr
    mirror("resume")

    source.kill()
    shutil.rmtree(source.directory)
    assert source.start().connect().create_topic("t", configs={"retention.ms": "1"}) == 0
    mirror.await_problem("t", "following", "the source is now the cluster")
    eventually(lambda: 'millrace_mirror_failing{mirror="m"} 1' in target.get("/metrics")[1], 30)
    assert read(target.servers, "t") == values and "987654321" in description()


@pytest.mark.mirror
def test_the_throttle_holds_records_back_until_it_is_removed(source, target, mirror):
    mirror("alter", "--throttle", 1000)
    time.sleep(1)  # for the fetch that is under way
    values = write(source.servers, "t", 50, 100_000)
    time.sleep(2)
    assert len(read(target.servers, "t")) < len(values)
    mirror("alter", "--throttle", 0)
    assert_becomes(lambda: read(target.servers, "t") == values, True, "all records are copied")


@pytest.mark.mirror
def test_a_registry_serves_mirrored_schemas_and_continues_their_ids(folder, source, target, mirror):
    def register(registry, kind):
        return registry.http.post(f"/subjects/{kind}/versions", {"schema": f'"{kind}"'})

    with Service(folder, "registry", source.servers, name="old") as old, Service(folder, "registry", target.servers) as new:
        assert register(old.start(), "int")[1]["id"] == 1
        mirror.await_copy("_schemas")
        assert register(new.start(), "int")[1]["id"] == 1 and "read-only" in register(new, "long")[1]["message"]
        mirror("promote", "--timeout", 60)
        assert_becomes(lambda: register(new, "long")[1].get("id"), 2, "the next id")
        assert (old.http.get("/subjects")[1], new.http.get("/subjects")[1]) == (["int"], ["int", "long"])


@pytest.mark.mirror
def test_a_source_with_tls(folder, target):
    authority = Authority(folder)
    with Side(folder, "source", *authority.settings(authority.issue("source"))) as source:
        source.settings[0] = source.settings[0].replace("PLAINTEXT", "SSL")
        source.tls = authority.client()
        assert source.start().connect().create_topic("t") == 0 == source.connect().produce("t", batch([b"a"]))[0]
        secrets = folder / "old.properties"
        secrets.write_text("\n".join([f"bootstrap.servers={source.servers}", "security.protocol=SSL", *authority.settings()]))
        mirror = Mirror(target.servers)
        assert "cannot be used" in mirror.attempt("create", "--source", source.servers).stderr
        assert "must have bootstrap.servers" in mirror.attempt("create", "--source", target.servers, "--secrets", "old").stderr
        mirror("create", "--source", source.servers, "--secrets", "old")
        mirror.await_copy("t")
        assert mirror("verify")[0]["equal_batches"] == 1, "the brokers read the source"
        unreachable = mirror.attempt("verify", "--source", source.servers)
        assert unreachable.returncode == 3 and "--source-config sets TLS" in unreachable.stderr
        assert mirror("verify", "--source-config", secrets)[0]["equal_batches"] == 1


def test_doctor_checks_the_files_with_secrets(folder):
    def levels():
        report = millrace("doctor", "--json", "--set", f"log.dirs={folder}/data", "--set", f"mirror.secrets.dir={secrets.parent}")
        return [finding["level"] for finding in json.loads(report.stdout) if finding["check"] == "mirrors"]

    secrets = folder / "secrets/old.properties"
    assert levels() == ["error"]
    secrets.parent.mkdir()
    secrets.touch(0o640)
    assert levels() == ["ok"]
    secrets.chmod(0o644)
    assert levels() == ["warning"]


@pytest.mark.mirror
@pytest.mark.parametrize("at_once", [True, False])
def test_logins_and_acls(folder, at_once):
    def names(c):
        return sorted(found(ask(c, "DescribeAcls", 3, **users.ALL_ACLS), "ResourceName"))

    def allow(c, topic):
        ask(c, "CreateAcls", 3, Creations=[rights.acl(rights.Need(rights.TOPIC, topic, rights.READ))])

    secured = users.secured(folder, "admin=admin-password\nann=ann-password\n")
    secured.append(f"mirror.secrets.dir={folder}")
    with Side(folder, "source", *secured) as source, Side(folder, "target", *secured) as target:
        old, new = users.session(source.start(), "admin"), users.session(target.start(), "admin")
        ann = users.session(target, "ann")
        assert {ask(ann, "Mirror", 0, Action=action, Name="m")["ErrorCode"] for action in range(16)} == {
            CLUSTER_AUTHORIZATION_FAILED
        }
        login = [
            "security.protocol=SASL_PLAINTEXT",
            "sasl.mechanisms=SCRAM-SHA-256",
            "sasl.username=admin",
            "sasl.password=admin-password",
        ]
        (folder / "old.properties").write_text("\n".join([f"bootstrap.servers={source.servers}", *login]))
        (folder / "new.properties").write_text("\n".join([f"bootstrap.servers={target.servers}", *login]).replace("admin", "ann"))
        mirror, back = (Mirror(side.servers, "--command-config", folder / "old.properties") for side in (target, source))
        for c, topic in (old, "copied"), (old, "both"), (new, "both"):
            allow(c, topic)
        assert old.create_topic("copied") == 0 == old.produce("copied", batch([b"a"]))[0]
        eventually(lambda: old.find_coordinator("g") == 0)
        assert old.commit_offset("g", "copied", 1) == 0
        checked = millrace("mirror", "check", "--source", source.servers, "--source-config", folder / "old.properties").stdout
        assert "user ann" in checked and "plug-ins" not in checked
        mirror("create", "--source", source.servers, "--secrets", "old")
        eventually(lambda: ann.fetch("copied", 0)["records"], 30)
        assert_becomes(lambda: new.committed_offset("g", "copied"), (0, 1, ""), "the group's offset")
        ask(old, "DeleteAcls", 3, Filters=[users.ALL_ACLS])
        assert_becomes(lambda: names(new), ["both"], "the ACLs")

        assert old.create_topic("first") == 0
        mirror.await_copy("first")
        mirror("pause")
        allow(old, "revoked")
        mirror("promote", "--topics", "first", "--timeout", 60)
        assert names(new) == ["both", "revoked"], "a promotion needs the ACLs, even if the mirror is paused"
        mirror("resume")
        may_describe = [rights.acl(rights.Need(rights.CLUSTER, "kafka-cluster", rights.DESCRIBE))]
        way_back = ["--source", target.servers, "--secrets", "new", "--acls"]
        ask(new, "CreateAcls", 3, Creations=may_describe)
        mirror("failover", "--topics", "copied", "--timeout", 60)
        for verb, *options in ["create"], ["reverse", "--yes"]:
            assert "still copies the ACLs of this cluster" in back.attempt(verb, *way_back, *options).stderr
        mirror("failover", "--timeout", 60)
        ask(new, "DeleteAcls", 3, Filters=[users.ALL_ACLS])
        ask(new, "CreateAcls", 3, Creations=may_describe)
        back("reverse", *way_back[:-1], *["--no-acls"] * (not at_once), "--yes")
        if not at_once:
            back("alter", "--acls")
        assert_becomes(lambda: names(old), ["kafka-cluster"], "the ACLs on the way back")
        back.await_problem("copied", "following", "does not let the mirror's user see it")


@pytest.mark.mirror
def test_the_way_back_removes_no_acl_that_was_never_copied(folder):
    def write_login(name, side, user):
        login = f"security.protocol=SASL_PLAINTEXT\nsasl.mechanisms=SCRAM-SHA-256\nsasl.username={user}\nsasl.password={user}-password"
        (folder / f"{name}.properties").write_text(f"bootstrap.servers={side.servers}\n{login}")

    secured = [*users.secured(folder, "admin=admin-password\nann=ann-password\n"), f"mirror.secrets.dir={folder}"]
    with Side(folder, "source", *secured) as source, Side(folder, "target", *secured) as target:
        old, new = users.session(source.start(), "admin"), users.session(target.start(), "admin")
        write_login("old", source, "ann")
        write_login("new", target, "admin")
        needs = [rights.Need(rights.TOPIC, "t", right) for right in (rights.READ, rights.DESCRIBE_CONFIGS)]
        ask(old, "CreateAcls", 3, Creations=[rights.acl(need) for need in needs])
        users.set_quota(old, {"user": "ann"}, 1_000_000.0)
        before = users.acls(old)
        assert before and old.create_topic("t") == 0 == old.produce("t", batch([b"a"]))[0]
        mirror, back = (Mirror(side.servers, "--command-config", folder / "new.properties") for side in (target, source))
        mirror("create", "--source", source.servers, "--secrets", "old")
        eventually(lambda: "the ACLs cannot be copied" in mirror.attempt("status").stdout, 30, 0.2)
        mirror.await_copy("t")
        mirror("failover", "--timeout", 60)
        ask(new, "CreateAcls", 3, Creations=[users.READ_ORDERS])
        users.set_quota(new, {"user": "bob"}, 2_000_000.0)
        back("reverse", "--source", target.servers, "--secrets", "new", "--yes")
        assert_becomes(lambda: sorted(users.acls(old)), sorted(before + users.acls(new)), "the ACLs of both clusters")
        assert_becomes(lambda: sorted(users.quotas(old)), [1_000_000.0, 2_000_000.0], "and their quotas")


@pytest.mark.mirror
def test_acls_that_cannot_be_copied_hold_back_the_promotion_but_not_the_offsets(folder):
    secured = [*users.secured(folder, "admin=admin-password\nann=ann-password\n"), f"mirror.secrets.dir={folder}"]
    secured += ["sasl.enabled.mechanisms=SCRAM-SHA-256,PLAIN", "sasl.plain.allow.cleartext=true"]
    with Side(folder, "source", *secured) as source, Side(folder, "target", f"mirror.secrets.dir={folder}") as target:
        old = users.session(source.start(), "admin")
        login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanisms=PLAIN\nsasl.username=ann\nsasl.password=ann-password"
        (folder / "old.properties").write_text(f"bootstrap.servers={source.servers}\n{login}")
        cluster = rights.Need(rights.CLUSTER, "kafka-cluster", rights.DESCRIBE)
        others = [rights.Need(rights.TOPIC, "t", right) for right in (rights.READ, rights.DESCRIBE_CONFIGS)]
        others.append(rights.Need(rights.GROUP, "g", rights.DESCRIBE))
        ask(old, "CreateAcls", 3, Creations=[rights.acl(need) for need in (cluster, *others)])
        assert old.create_topic("t") == 0 == old.produce("t", batch([b"a"]))[0]
        mirror = Mirror(target.start().servers)
        mirror("create", "--source", source.servers, "--secrets", "old", "--no-settings")
        eventually(lambda: "does not enforce the copied ACLs" in mirror.attempt("status").stderr, 30, 0.2)
        of_cluster = {**users.ALL_ACLS, "ResourceTypeFilter": rights.CLUSTER}
        ask(old, "DeleteAcls", 3, Filters=[of_cluster])
        eventually(lambda: "the ACLs cannot be copied" in mirror.attempt("status").stdout, 30, 0.2)
        eventually(lambda: old.find_coordinator("g") == 0)
        assert old.commit_offset("g", "t", 1) == 0
        assert_becomes(lambda: target.connect().committed_offset("g", "t")[1], 1, "the group's offset")
        waiting = mirror.attempt("promote", "--timeout", 8)
        assert waiting.returncode == 7 and "the ACLs cannot be copied" in waiting.stderr
        assert "specify what to change" in mirror.attempt("alter").stderr
        mirror("alter", "--no-acls", "--groups", "g", "--throttle", 1000000)
        assert json.loads(target.tool("mirror", "list", "--json").stdout) == [
            {"mirror": "m", "state": "promoting", "source": source.servers, "secrets": "old", "topics": ".*", "groups": "g"}
            | {"acls": False, "settings": False, "transactional_ids": ".*", "keep_deleted": False, "throttle": 1000000}
        ]
        assert "may not describe all transactional ids" in mirror.attempt("promote", "--timeout", 10).stderr
        checked = millrace("mirror", "check", "--source", source.servers, "--source-config", folder / "old.properties", "--json")
        blocked = [row["what"] for row in json.loads(checked.stdout) if row["moves"] == "blocks"]
        assert (checked.returncode, blocked) == (1, ["transactional ids", "ACLs", "quotas and settings"])
        mirror("alter", "--transactional-ids", "ann-.*")
        mirror("promote", "--timeout", 60)
        assert "copies nothing any more" in mirror.attempt("alter", "--acls").stderr


@pytest.mark.mirror
@pytest.mark.parametrize("keeps", [False, True])
def test_only_the_source_deletes_records_and_no_backup_has_the_copy(folder, source, keeps):
    assert source.connect().alter_config("t", {"retention.ms": "1"}) == 0  # its first check comes later
    values = write(source.servers, "t", 3)
    with TieredBroker(folder, ON_REQUEST) as target:
        mirror = Mirror(target.start().servers)
        mirror("create", "--source", source.servers, *["--keep-deleted"] * keeps)
        mirror.await_copy("t")
        assert source.connect().alter_config("t", {"retention.ms": "-1"}) == 0
        deletion = {"TimeoutMs": 5000, "Topics": [{"Name": "t", "Partitions": [{"PartitionIndex": 0, "Offset": 2}]}]}
        assert list(found(ask(target.connect(), "DeleteRecords", 2, **deletion), "ErrorCode")) == [POLICY_VIOLATION]
        time.sleep(2)
        assert read(target.servers, "t") == values
        ask(source.connect(), "DeleteRecords", 2, **deletion)
        time.sleep(2)
        assert_becomes(lambda: offset(target, "t", EARLIEST), 0 if keeps else 2, "the start of the copy")
        target.rows("backup", "now")
        assert [row["result"] for row in target.rows("backup", "verify") if row["topic"] == "t"] == [
            "empty: it was not backed up"
        ]


@pytest.mark.mirror
def test_a_promotion_waits_for_a_group_that_would_repeat_records(source, target, mirror):
    write(source.servers, "t", 3)
    assert target.connect().create_topic("own") == 0
    member = Consumer({"bootstrap.servers": target.servers, "group.id": "g"})
    member.subscribe(["own"])
    eventually(lambda: member.poll(0.1) or member.assignment(), 30)
    eventually(lambda: source.connect().find_coordinator("g") == 0)
    assert source.connect().commit_offset("g", "t", 2) == 0
    assert "stop its consumers in both clusters" in mirror.attempt("promote", "--timeout", 8).stderr
    member.close()
    mirror("promote", "--timeout", 60)
    assert target.connect().committed_offset("g", "t") == (0, 2, "")
