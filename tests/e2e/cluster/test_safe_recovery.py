"""Restores, recoveries and administrative commands at the wrong time, each of which once lost records or stopped the cluster.
test_accidents.py runs the procedures of the manual."""

import os
import shutil
import subprocess
import time

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

from lib.clients.traffic import abort_hanging_transactions, read_committed
from lib.clusters.cluster_under_test import ADMIN
from lib.clusters.site import PATIENCE, Site, back_up, back_up_stopped, offline, reason, restore, restore_and_accept
from lib.harness import OWN_ENVIRONMENT, Reader, array, batch, eventually, i32, poll_until, text

pytestmark = pytest.mark.faults
ALTER_REPLICA_LOG_DIRS, REMOVE_RAFT_VOTER, INVALID_REQUEST, UNFINISHED = 34, 81, 42, 7


def produce_idempotently(site, prefix):
    """Each broker has its own block of producer ids, so each is asked for one."""
    for node in site.serving():
        values = [f"{prefix}-{node.number}-{i}".encode() for i in range(100)]
        command = [node.binary, "produce", "t", "-b", node.address]
        subprocess.run(command, input=b"\n".join(values), env=OWN_ENVIRONMENT, check=True, capture_output=True)
        site.written["t"] += values


def transactional(site):
    producer = Producer({"bootstrap.servers": site.servers, "transactional.id": "x", **ADMIN})
    producer.init_transactions(PATIENCE)
    return producer


def move(site, *moves):
    site.must("partition", "reassign", *moves, "--yes")


def transact(producer, *values, end="commit"):
    producer.begin_transaction()
    for value in values:
        producer.produce("t", value)
        assert producer.flush(PATIENCE) == 0
    if end:
        getattr(producer, f"{end}_transaction")(PATIENCE)


def values_of(site, topic="t"):
    return [value for _, value in read_committed(site, topic)]


def await_stable(site, topic="t"):
    assert site.at_leader(topic, lambda c: (f := c.fetch(topic, 0))["error"] == 0 and f["stable"] == f["high"])


def damage_batch(partition, number):
    (segment,) = partition.glob("*.log")
    content, end = bytearray(segment.read_bytes()), 0
    for _ in range(number + 1):
        end += 12 + int.from_bytes(content[end + 8 : end + 12], "big")
    content[end - 2] ^= 1
    segment.write_bytes(content)


def repair(partition, *options):
    code, said = offline("disk", "repair", partition, *options, "--yes")
    assert code == 0, said


def write_segments(site, count):
    for _ in range(count):
        site.write(count=1)
        time.sleep(0.05)  # with segment.ms=1, each batch gets a segment


def delete_records(site, offset):
    admin = AdminClient({"bootstrap.servers": site.servers, **ADMIN})
    for deleted in admin.delete_records([TopicPartition("t", 0, offset)]).values():
        deleted.result()


def move_to_directory(node, directory):
    with node.connect() as c:
        c.request(ALTER_REPLICA_LOG_DIRS, 1, array([text(str(directory)) + array([text("t") + array([i32(0)])])]))
    assert eventually(lambda: list(node.folder.parent.glob(f"*{node.number}*/**/t-0*")) == [directory / "t-0"], PATIENCE)


def recover_with_old_metadata(site, stale, brokers):
    """The other controllers lose their disks, and the brokers give up their newer metadata, one after the other."""
    site.down()
    for node in set(site.nodes.values()) - {stale, *brokers}:
        node.lose_disk()
    assert offline("disk", "recover-quorum", stale.directory, "--yes")[0] == 0
    site.up(stale)
    for node in brokers:
        site.refuses(node, "to give up the later metadata")
        (node.directory / "__cluster_metadata-0").rename(node.folder / "later")
        site.up(node)


def test_producer_ids_after_a_restore_by_file_copy(folder):
    site = Site(folder, 1)
    site.up()
    site.write(replicas=1)
    site.down()
    back_up(site.nodes[1])
    site.up()

    def start_producers():
        producers = [Producer({"bootstrap.servers": site.servers, "enable.idempotence": True, **ADMIN}) for _ in range(3)]
        for producer in producers:
            producer.produce("elsewhere", b"it has an id now")
            assert producer.flush(PATIENCE) == 0
        return producers

    assert site.nodes[1].create("elsewhere", 1, 1) == 0
    running = start_producers()
    restore(site.nodes[1])
    site.up()
    site.nodes[1].create("elsewhere", 1, 1)
    for number, producer in enumerate(running + start_producers()):
        site.written["t"].append(b"producer %d" % number)
        producer.produce("t", site.written["t"][-1])
        assert producer.flush(PATIENCE) == 0
    assert [value for _, value in read_committed(site, "t")] == site.written["t"]


@pytest.mark.parametrize("missed", ["producer ids", "a smaller ISR", "leader epochs"])
def test_recovery_with_old_metadata(folder, missed):
    site = Site(folder)
    stale, _, _, *brokers = site.separate_roles()
    site.up()
    site.write(count=100)
    site.write("single", replicas=1)
    site.down(stale)
    if missed == "producer ids":
        produce_idempotently(site, "before")
    elif missed == "a smaller ISR":
        site.down(brokers[0])
    else:
        for node in brokers * 3:
            site.down(node)
            site.up(node)
        site.write("single")
    site.write(count=900)
    recover_with_old_metadata(site, stale, brokers)
    assert site.in_sync()
    produce_idempotently(site, "after")
    site.write("single")
    for node in brokers:
        node.kill()
    site.up(*brokers)
    site.has_all("after the recovery and a crash")


@pytest.mark.parametrize("target_is_known", [True, False])
def test_a_move_that_the_recovered_metadata_lack_deletes_nothing(folder, target_is_known):
    site = Site(folder)
    stale, *controllers, source, target = site.separate_roles(2)
    site.up(stale, *controllers, source)
    site.write(replicas=1)
    if target_is_known:
        site.up()
    site.down(stale)
    site.up(target)
    site.must("partition", "reassign", f"t:0={target.number}")
    recover_with_old_metadata(site, stale, [source, target])
    if target_is_known:
        site.has_all("from the broker to which it was moved")
    else:
        (kept,) = target.directory.glob("t-0.*.stray")
        assert "t-19" in offline("dump", kept, "--records")[1]


def test_a_restored_controller_does_not_repeat_a_term(folder):
    site = Site(folder, 1)
    controller, *brokers = site.separate_roles()
    site.up()
    site.write()
    back_up_stopped(site, controller)
    assert brokers[0].create("late", 1) == 0
    site.write()
    site.down()
    restore_and_accept(controller)
    recover_with_old_metadata(site, controller, brokers)
    site.must("topic", "create", "x0")
    assert eventually(lambda: all(set(node.metadata()["topics"]) == {"t", "x0"} for node in brokers), PATIENCE)
    site.must("topic", "delete", "x0", "--yes")
    site.has_all("with the restored controller")


def test_after_a_power_failure_without_fsync_the_longest_log_leads(folder):
    site = Site(folder, 1)
    _, *brokers = site.separate_roles()
    site.up()
    site.must("topic", "create", "t", "--replication-factor", 3, "--config", "durability=replicated")
    site.write()
    leader = site.nodes[brokers[0].leaders("t")[0]]
    (segment,) = leader.directory.glob("t-0/*.log")
    written_back = segment.stat().st_size
    site.write()
    for node in sorted(brokers, key=lambda node: node is leader):
        node.kill()
        assert node is leader or poll_until(lambda: node.number not in leader.metadata(["t"])["topics"]["t"][1][0][4], PATIENCE)
    os.truncate(segment, written_back)
    site.up(leader)
    site.up()
    site.has_all("although the last leader has lost its page cache")


@pytest.mark.parametrize(
    "disk, kept", [("first", "nothing"), ("second", "nothing"), ("second", "topic-id-*"), ("first", "[_q]*"), ("first", "[_qu]*")]
)
def test_a_directory_that_was_emptied_except_for_some_files_does_not_lead(folder, disk, kept):
    site = Site(folder, 1)
    _, node, *others = site.separate_roles()
    directory = node.directory if disk == "first" else node.folder / "second"
    node.own = [f"log.dirs={','.join(map(str, dict.fromkeys([node.directory, directory])))}"]
    site.up()
    site.write()
    site.write("u")
    move_to_directory(node, directory)
    site.down(*others, node)
    for path in set(directory.iterdir()) - {directory / "meta.properties", *directory.glob(kept)}:
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    site.up(node)
    site.up()
    assert site.in_sync()
    site.has_all("from the other replicas")


def test_a_move_to_another_directory_keeps_the_producers_of_deleted_records(folder):
    site = Site(folder, 1)
    node = site.nodes[1]
    node.own = [f"log.dirs={node.directory},{node.folder / 'second'}"]
    site.up()
    site.write(replicas=1, count=1)
    move_to_directory(node, node.directory)
    with node.connect() as c:
        once = batch([b"once"], producer=(7, 0, 0))
        assert c.produce("t", once)[:2] == (0, 1)
        delete_records(site, 2)
        move_to_directory(node, node.folder / "second")
        assert c.produce("t", once)[:2] == (0, 1)


@pytest.mark.parametrize("mode", ["--skip-damaged", "--drop-from-damage"])
def test_a_repair_keeps_the_outcome_of_every_transaction(folder, mode):
    """Each topic has the same ten batches, a record and a marker for each transaction, and loses another one of them."""
    site = Site(folder, 1)
    node, topics = site.nodes[1], [f"t{damaged}" for damaged in range(10)]
    site.up()
    site.must("topic", "create", *topics, "--replication-factor", 1)
    producer = transactional(site)

    def transact_in_all(value):
        producer.begin_transaction()
        for topic in topics:
            producer.produce(topic, value)
        assert producer.flush(PATIENCE) == 0
        (producer.abort_transaction if value == b"aborted" else producer.commit_transaction)(PATIENCE)
        for topic in topics:
            await_stable(site, topic)

    values = [b"first", b"aborted", b"second", b"aborted", b"last"]
    for value in values:
        transact_in_all(value)
    site.down()
    for damaged, topic in enumerate(topics):
        damage_batch(node.directory / f"{topic}-0", damaged)
        is_commit_marker = damaged % 4 == 1
        repair(node.directory / f"{topic}-0", mode, *[f"--commit={damaged - 1}"] * is_commit_marker)
    code, said = offline("verify", "disk", node.directory)
    assert code == 0, said
    site.up()
    producer = transactional(site)
    transact_in_all(b"later")
    for damaged, topic in enumerate(topics):
        left = [v for i, v in enumerate(values) if 2 * i < damaged or (2 * i > damaged and mode == "--skip-damaged")]
        assert [v for _, v in read_committed(site, topic)] == [v for v in left if v != b"aborted"] + [b"later"], topic


def test_a_repair_of_missing_segments_guesses_no_commit(folder):
    site = Site(folder, 1)
    site.up()
    site.must("topic", "create", "t", "--replication-factor", 1, "--config", "segment.ms=1")
    producer = transactional(site)
    for _ in range(2):
        producer.begin_transaction()
        producer.produce("t", b"aborted")
        assert producer.flush(PATIENCE) == 0
        time.sleep(0.05)  # each batch gets a segment
        producer.abort_transaction(PATIENCE)
        time.sleep(0.05)
    site.write(count=1)
    site.down()
    partition = site.nodes[1].directory / "t-0"
    for file in partition.glob(f"{1:020}.*"):
        file.unlink()
    assert "use --skip-damaged" in offline("disk", "repair", partition, "--drop-from-damage", "--yes")[1]
    command = ["disk", "repair", partition, "--skip-damaged", "--yes"]
    assert "may have lost their markers: 0." in offline(*command)[1]
    assert "is listed at offset 2" in offline(*command, "--abort=0,2")[1]
    assert offline(*command, "--abort=0")[0] == 0
    assert offline("verify", "disk", partition.parent)[0] == 0
    site.up()
    assert [value for _, value in read_committed(site, "t")] == site.written["t"]


def test_a_repair_does_not_trust_an_index_that_was_lost_and_has_grown_again(folder):
    site = Site(folder, 1)
    partition = site.nodes[1].directory / "t-0"
    site.up()
    site.must("topic", "create", "t", "--replication-factor", 1)
    for remove_index in (True, False):
        site.up()
        producer = transactional(site)
        transact(producer, b"aborted", end="abort")
        transact(producer, b"good")
        transact(producer, b"the last marker may be late")
        site.down()
        if remove_index:
            next(partition.glob("*.txnindex")).unlink()
    damage_batch(partition, 1)
    assert "may have lost their markers: 0." in offline("disk", "repair", partition, "--skip-damaged", "--yes")[1]
    assert "no record was removed" in offline("disk", "repair", partition, "--skip-damaged", "--abort=0")[1]


@pytest.mark.parametrize("mode", ["--skip-damaged", "--drop-from-damage"])
@pytest.mark.parametrize("others", ["complete", "behind"])
def test_all_replicas_serve_the_same_records_after_a_repair(folder, mode, others):
    site = Site(folder, 1)
    _, repaired, other, _ = site.separate_roles()
    site.up()
    site.write(replicas=2, count=1)
    producer = transactional(site)
    move(site, "t:0=2,3", "__transaction_state:0=4")
    transact(producer, b"aborted", b"aborted", end="abort")
    transact(producer, b"good")
    await_stable(site)
    site.down(other)
    if others == "behind":
        site.write(count=1)
    site.down(repaired)
    damage_batch(repaired.directory / "t-0", 2)
    repair(repaired.directory / "t-0", mode)
    site.up(repaired)
    site.says(repaired, "without a leader: t-0")
    site.up()
    assert site.in_sync()
    transact(transactional(site), b"later")
    await_stable(site)
    last = [b"t-1"] if (others, mode) == ("behind", "--skip-damaged") else []
    assert values_of(site) == [b"t-0", b"good", *last, b"later"]

    def batches(node):
        return offline("dump", next(node.directory.glob("t-0/*.log")))[1].replace(str(node.directory), "")

    site.down()
    assert batches(repaired) == batches(other)


@pytest.mark.parametrize("lost", [0, 2])
def test_an_intact_replica_wins_over_a_repaired_one_of_the_same_length(folder, lost):
    site = Site(folder, 1)
    _, repaired, intact = site.separate_roles(2)
    site.up()
    site.must("topic", "create", "t", "--replication-factor", 2, "--config", "segment.ms=1")
    move(site, "t:0=2,3")
    write_segments(site, 4)
    assert site.in_sync()
    site.down(intact, repaired)
    (repaired.directory / f"t-0/{lost:020}.log").unlink()
    repair(repaired.directory / "t-0", "--skip-damaged")
    site.up()
    assert site.in_sync()
    site.down(intact)
    assert site.at_leader("t", lambda c: c.read_values("t")) == list(enumerate(site.written["t"]))


@pytest.mark.parametrize("lost, mode", [(4, "--drop-from-damage"), (5, "--skip-damaged")])
def test_a_repair_of_the_transaction_state_fences_the_producers(folder, lost, mode):
    """Batch 4 raises the epoch for the second producer, and batch 5 begins its transaction."""
    site = Site(folder, 1)
    site.up()
    site.write(replicas=1, count=1)
    transact(transactional(site), b"first")
    abandoned = transactional(site)
    transact(abandoned, b"never committed", end=None)
    site.down()
    damage_batch(state := site.nodes[1].directory / "__transaction_state-0", lost)
    repair(state, mode)
    site.up()
    transact(transactional(site), b"third")
    abort_hanging_transactions(site)
    await_stable(site)
    assert values_of(site) == [b"t-0", b"first", b"third"]


def test_an_emptied_log_of_an_old_history_does_not_win(folder):
    site = Site(folder, 1)
    _, new, old = site.separate_roles(2)
    site.up()
    site.write(replicas=2, count=10)
    site.down(new)
    site.write(count=90)
    delete_records(site, 100)
    site.down(old)
    site.up(new)
    site.must("partition", "elect", "--unclean", "t:0", "--yes")
    site.written["t"] = []
    site.write(count=20)
    site.down(new)
    back_up(new)
    restore_and_accept(new)
    site.up(old)
    site.down(old)  # its epoch must survive more than one start
    site.up()
    assert site.in_sync()
    site.has_all("after the restore")


def test_an_uncommitted_record_of_a_later_epoch_does_not_win(folder):
    site = Site(folder, 1)
    controller, first, second, third = site.separate_roles()
    site.up()
    site.write(count=1)
    move(site, "t:0=2,3,4")
    assert site.in_sync()
    site.tool("partition", "elect", "--preferred", "t")
    assert eventually(lambda: first.leaders("t").get(0) == first.number, PATIENCE, 0.1)
    site.down(third)
    second.pause()
    retried = batch([b"acknowledged"], producer=(7, 0, 0))
    with first.connect() as c:
        c.produce("t", batch([b"answers the fetch that is waiting"]), acks=1)
        time.sleep(0.2)
        assert c.produce("t", retried, timeout=200)[0] != 0
    site.down(first)
    second.resume()
    assert site.at_leader("t", lambda c: c.produce("t", batch([b"never committed"]), acks=1)[0] == 0)
    site.down(second)
    site.up(first, third)
    assert site.at_leader("t", lambda c: c.produce("t", retried)[0] == 0)
    site.down(third, first, controller)
    controller.lose_disk()
    assert offline("disk", "recover-quorum", first.directory, "--yes")[0] == 0
    site.up(first, second, third)
    site.written["t"].append(b"acknowledged")
    site.has_all("after the recovery")


@pytest.mark.parametrize("kept", ["quorum-state", "[!q]*"])
def test_a_voter_with_half_a_metadata_log_does_not_start(folder, kept):
    site = Site(folder)
    site.up()
    site.write()
    site.down(node := site.nodes[1])
    log = node.directory / "__cluster_metadata-0"
    for file in set(log.iterdir()) - set(log.glob(kept)):
        file.unlink()
    for _ in range(2):
        site.refuses(node, "give this node its vote back", code=1)


def test_a_repair_accepts_the_loss_of_the_first_segment(folder):
    site = Site(folder, 1)
    site.up()
    site.must("topic", "create", "t", "--replication-factor", 1, "--config", "segment.ms=1")
    write_segments(site, 3)
    site.down()
    partition = site.nodes[1].directory / "t-0"
    (partition / f"{0:020}.log").unlink()
    code, said = offline("disk", "repair", partition, "--skip-damaged", "--yes")
    assert code == 0 and "offsets 0 to 0" in said, said
    site.up()
    assert [value for _, value in site.at_leader("t", lambda c: c.read_values("t", 1))] == site.written["t"][1:]


def test_a_restored_marker_does_not_make_a_short_log_win(folder):
    site = Site(folder, 1)
    _, repaired, intact, _ = site.separate_roles(3)
    site.up()
    site.write(replicas=2, count=1)
    producer = transactional(site)
    move(site, "t:0=2,3", "__transaction_state:0=4")
    assert site.in_sync()
    transact(producer, b"in two epochs", end=None)
    leader = repaired.leaders("t")[0]
    move(site, f"t:0={5 - leader},{leader}")
    site.tool("partition", "elect", "--preferred", "t")
    assert eventually(lambda: repaired.leaders("t")[0] != leader, PATIENCE)
    site.write(count=1)
    producer.commit_transaction(PATIENCE)
    await_stable(site)
    site.write(count=5)
    expected = values_of(site)
    intact.kill()
    site.write(count=1)
    site.down(repaired)
    damage_batch(repaired.directory / "t-0", 2)
    repair(repaired.directory / "t-0", "--drop-from-damage")
    site.up()
    assert site.in_sync()
    assert values_of(site) == expected


def test_an_earlier_repair_excuses_no_later_loss(folder):
    site = Site(folder, 1)
    site.up()
    site.must("topic", "create", "t", "--replication-factor", 1, "--config", "segment.ms=1")
    write_segments(site, 6)
    site.down()
    partition = site.nodes[1].directory / "t-0"
    (partition / f"{2:020}.log").write_bytes(b"\xff" * 70)
    code, said = offline("disk", "repair", partition, "--drop-from-damage", "--yes")
    assert code == 0 and "offsets 2 to 2" in said, said
    site.up()
    write_segments(site, 5)
    site.down()
    (partition / f"{3:020}.log").unlink()
    assert "offsets 3 to 3 are missing" in offline("verify", "disk", site.nodes[1].directory)[1]
    assert "offsets 3 to 3" in offline("disk", "repair", partition, "--skip-damaged", "--dry-run")[1]


@pytest.mark.parametrize("damage", ["a segment", "a batch before a transaction"])
def test_damage_below_the_log_start_can_be_repaired(folder, damage):
    site = Site(folder, 1)
    site.up()
    site.must("topic", "create", "t", "--replication-factor", 1, *(["--config", "segment.ms=1"] if damage == "a segment" else []))
    write_segments(site, 2)
    transact(producer := transactional(site), b"deleted", end=None)
    write_segments(site, 5)
    producer.commit_transaction(PATIENCE)
    await_stable(site)
    delete_records(site, 5)
    site.down()
    partition = site.nodes[1].directory / "t-0"
    if damage == "a segment":
        (partition / f"{1:020}.log").unlink()
        repair(partition, "--skip-damaged")
    else:
        damage_batch(partition, 0)
        repair(partition, "--drop-from-damage")
    site.up()
    site.write(count=1)
    served = [value for _, value in site.at_leader("t", lambda c: c.read_values("t", 5))]
    assert [value for value in served if value.startswith(b"t-")] == site.written["t"][-4 if damage == "a segment" else -1 :]


def test_a_lost_abort_marker_commits_nothing(folder):
    site = Site(folder, 1)
    _, *brokers = site.separate_roles()
    site.up()
    site.write(replicas=2, count=1)
    site.must("partition", "reassign", "t:0=2,3")
    producer = transactional(site)
    producer.begin_transaction()
    producer.produce("t", b"aborted")
    assert producer.flush(PATIENCE) == 0
    site.down(brokers[1])
    producer.abort_transaction(PATIENCE)
    assert eventually(lambda: "CompleteAbort" in site.must("transaction", "list"), PATIENCE, 0.1)
    site.down(brokers[0])
    site.up(brokers[1])
    site.must("partition", "elect", "--unclean", "t:0", "--yes")

    def commits():
        producer.begin_transaction()
        try:
            producer.produce("t", b"committed")
            producer.commit_transaction(PATIENCE)
            return True
        except KafkaException:
            producer.abort_transaction(PATIENCE)

    # librdkafka keeps its epoch after the first error, and so its second attempt has a gap in the sequence numbers.
    assert any(commits() for _ in range(3))
    assert eventually(lambda: len(read_committed(site, "t")) > 1, PATIENCE)
    assert [value for _, value in read_committed(site, "t")] == [b"t-0", b"committed"]


def test_a_lost_abort_marker_commits_no_offsets(folder):
    site = Site(folder, 1)
    _, first, second, _ = site.separate_roles()
    site.up()
    site.write("t")
    site.write("u")
    consumer = Consumer({"bootstrap.servers": site.servers, "group.id": "g", **ADMIN})
    consumer.commit(offsets=[TopicPartition("t", 0, 5)], asynchronous=False)
    producer = transactional(site)
    move(site, "__consumer_offsets:0-3=2,3", "__transaction_state:0=4")

    def send_offset(topic):
        producer.begin_transaction()
        producer.send_offsets_to_transaction([TopicPartition(topic, 0, 15)], consumer.consumer_group_metadata(), PATIENCE)

    send_offset("t")
    site.down(second)
    producer.abort_transaction(PATIENCE)
    assert eventually(lambda: "CompleteAbort" in site.must("transaction", "list"), PATIENCE, 0.1)
    site.down(first)
    site.up(second)
    site.must("partition", "elect", "--unclean", "__consumer_offsets", "--yes")
    site.up()
    with pytest.raises(KafkaException, match="INVALID_TXN_STATE"):
        send_offset("u")
    producer = transactional(site)
    send_offset("u")
    producer.commit_transaction(PATIENCE)
    consumer.close()
    consumer = Consumer({"bootstrap.servers": site.servers, "group.id": "g", **ADMIN})
    assert [p.offset for p in consumer.committed([TopicPartition(topic, 0) for topic in "tu"], PATIENCE)] == [5, 15]
    consumer.close()


def test_a_coordinator_that_has_lost_records_repeats_no_epoch(folder):
    site = Site(folder, 1)
    _, first, second, _ = site.separate_roles()
    site.up()
    site.write(count=1)
    transactional(site)
    move(site, "t:0=4", "__transaction_state:0=2,3")
    site.must("config", "set", "--topic", "__transaction_state", "min.insync.replicas=1")
    site.down(second)

    def send(value):
        producer = transactional(site)
        producer.begin_transaction()
        producer.produce("t", value)
        assert producer.flush(PATIENCE) == 0
        return producer

    send(b"never committed")
    first.lose_disk()
    site.up()
    site.must("partition", "elect", "--unclean", "__transaction_state", "--yes")
    send(b"committed").commit_transaction(PATIENCE)
    abort_hanging_transactions(site)
    assert eventually(lambda: len(read_committed(site, "t")) > 1, PATIENCE)
    assert [value for _, value in read_committed(site, "t")] == [b"t-0", b"committed"]


@pytest.mark.parametrize("order", ["source first", "target first", "source only"])
def test_backups_from_before_a_move(folder, order):
    site = Site(folder, 1)
    _, *brokers = site.separate_roles(4)
    site.up()
    site.write()
    move(site, "t:0=2,3")
    back_up_stopped(site, *brokers)
    move(site, "t:0=4,5")
    restored = {"source first": brokers, "target first": brokers[::-1], "source only": brokers[:1]}[order]
    site.down(*restored)
    restore_and_accept(*restored)
    for node in restored:
        site.up(node)
    site.has_all("from the backups")
    if order == "source only":
        assert list(brokers[0].directory.glob("t-0.*.stray"))


def test_a_restored_source_does_not_lead_before_the_target_is_back(folder):
    site = Site(folder, 1)
    controller, source, target = site.separate_roles(2)
    site.up()
    site.write(replicas=1)
    move(site, "t:0=2")
    back_up_stopped(site, source, controller)
    move(site, "t:0=3")
    site.write()
    site.down(target, source, controller)
    restore_and_accept(controller, source)
    site.up(controller, source)
    assert "broker 3 is down" in site.must("partition", "elect", "--unclean", "--dry-run", "t")
    (target.directory / "__cluster_metadata-0").rename(target.folder / "later")
    site.up()
    site.has_all("from the target of the move")


def test_the_old_disk_does_not_undo_a_reset(folder):
    site = Site(folder, 1)
    node, second = site.nodes[1], folder / "second"
    node.own = [f"log.dirs={node.directory},{second}"]
    site.up()
    site.write("t", replicas=1)
    site.write("u", replicas=1)
    site.down()
    topic = next(second.glob("[tu]-0")).name[0]
    second.rename(folder / "old")
    site.up()
    site.must("partition", "reset", topic, "--yes")
    site.written[topic] = []
    site.write(topic, count=7)
    site.down()
    second.rename(folder / "new")
    (folder / "old").rename(second)
    site.up()
    assert "is an older copy" in node.log()
    site.down()
    node.own = [f"log.dirs={node.directory},{second},{folder / 'new'}"]
    site.up()
    site.has_all("with both disks")


@pytest.mark.parametrize("loss", ["disk", "directory"])
def test_a_single_node_resets_a_lost_partition(folder, loss):
    site = Site(folder, 1)
    node, second = site.nodes[1], folder / "second"
    node.own = [f"log.dirs={node.directory},{second}"]
    site.up()
    site.write("t", replicas=1)
    site.write("u", replicas=1)
    site.down()
    lost = next(second.glob("[tu]-0"))
    shutil.rmtree(second if loss == "disk" else lost)
    site.written[lost.name[0]] = []
    site.up()
    site.says(node, f"missing or damaged on this broker, whose log says why: {lost.name}")
    site.must("partition", "reset", "t", "u", "--yes")
    site.write(lost.name[0])
    assert reason(node) == ""
    node.kill()
    site.up()
    site.has_all("after the reset and a crash")


@pytest.mark.parametrize("fault", ["killed", "paused", "empty disk"])
def test_no_voter_is_removed_that_the_majority_needs(folder, fault):
    site = Site(folder)
    site.up()
    site.write(replicas=1)
    leader, needed, faulty = site.roles()
    if fault == "empty disk":
        faulty.lose_disk()
        site.up()
    else:
        faulty.kill() if fault == "killed" else faulty.pause()
    for node in needed, leader:  # as Kafka's tool asks: no cluster id, the voter, any directory
        answer = Reader(leader.ask(REMOVE_RAFT_VOTER, 0, b"\0" + i32(node.number) + bytes(16) + b"\0"))
        assert (answer.i32(), answer.i16()) == (0, INVALID_REQUEST)
    if fault == "paused":
        faulty.kill()
    code, _, why = site.tool("cluster", "decommission", str(needed.number))
    assert code != 0 and f"node {faulty.number} is down" in why, why
    site.write("afterwards", replicas=1)
    site.must("cluster", "remove-voter", faulty.number)


def test_a_lower_replication_factor_waits_for_its_targets(folder):
    site = Site(folder, 1)
    _, first, target, _ = site.separate_roles()
    site.up()
    site.write(count=100)
    target.kill()
    site.write(count=900)
    code, _, why = site.tool("partition", "reassign", "t:0=2,3", "--yes", "--timeout", "2")
    assert code == UNFINISHED and "waits for broker 3" in why, why
    first.lose_disk()
    site.up()
    site.must("partition", "reassign", "t:0=2,3", "--yes")
    site.has_all("on two replicas")


def test_a_drained_broker_gets_no_new_partitions(folder):
    site = Site(folder)
    site.up()
    site.must("cluster", "drain", 3)
    site.down(site.nodes[3])
    site.up()
    site.must("topic", "create", "t", "-p", 6, "-r", 2)
    site.must("topic", "add-partitions", "t", "-p", 9)
    site.must("cluster", "rebalance")

    def used():
        return {broker for _, replicas, _ in site.placed("t").values() for broker in replicas}

    assert used() == {1, 2} and site.status()["drained_brokers"] == [3]
    transactional(site)  # its internal topic needs all three brokers
    assert "cluster undrain 3" in site.tool("partition", "reassign", "t:0=1,3")[2]
    site.must("cluster", "undrain", 3)
    site.must("cluster", "rebalance")
    assert eventually(lambda: used() == {1, 2, 3})


@pytest.mark.parametrize("absence", ["emptied", "reassigned"])
def test_an_old_log_start_deletes_no_record_written_after_a_reset(folder, absence):
    with Site(folder, 1) as site:
        _, old, new = site.separate_roles(2)
        site.up()
        site.write(replicas=2)
        assert site.in_sync()
        site.must("topic", "delete-records", "t", "--before", "end", "--yes")
        if absence == "reassigned":
            move(site, f"t:0={new.number}")
            eventually(lambda: not (old.directory / "t-0").exists(), PATIENCE, 0.1)
        site.down(old)
        new.lose_disk()
        site.up(new)
        eventually(lambda: new.leaders("t") == {0: -1}, PATIENCE, 0.1)
        site.must("partition", "reset", "t:0", "--yes")
        site.written["t"] = []
        site.write(count=20)
        site.write(count=5)
        site.up()
        move(site, f"t:0={new.number},{old.number}")
        assert site.in_sync()
        site.down(new)
        assert values_of(site) == site.written["t"]


def elect_the_replica_that_is_behind(site, old, new, meanwhile, durability="fsync"):
    """`new` has the first 20 records and becomes the leader. `meanwhile()` happens only at `old`, which then stays down."""
    site.up()
    site.write(replicas=2)
    site.must("topic", "alter", "t", "--set", f"durability={durability}")
    assert site.in_sync()
    site.down(new)
    meanwhile()
    del site.written["t"][20:]
    site.down(old)
    site.up(new)
    eventually(lambda: new.leaders("t") == {0: -1}, PATIENCE, 0.1)
    site.must("partition", "elect", "--unclean", "t:0", "--yes")


@pytest.mark.parametrize("elected_again", [False, True])
def test_a_forced_recovery_does_not_undo_an_unclean_election(folder, elected_again):
    with Site(folder, 1) as site:
        controller, old, new = site.separate_roles(2)
        elect_the_replica_that_is_behind(site, old, new, site.write, "replicated" if elected_again else "fsync")
        site.write(count=5)
        if elected_again:
            new.kill()
            site.up(new)
            site.has_all("after the crash")
        new.kill()  # its high watermark is not on disk yet
        site.down(controller)
        assert offline("disk", "recover-quorum", controller.directory, "--yes")[0] == 0
        site.up()
        assert site.in_sync()
        assert values_of(site) == site.written["t"]


def test_a_replica_that_returns_does_not_get_the_checkpoint_of_its_earlier_stay(folder):
    def write_and_delete():
        site.write()
        site.must("topic", "delete-records", "t", "--before", "end", "--yes")

    with Site(folder, 1) as site:
        _, old, new = site.separate_roles(2)
        elect_the_replica_that_is_behind(site, old, new, write_and_delete, "replicated")
        move(site, f"t:0={new.number}")
        site.write()
        site.write(count=5)
        site.up(old)
        eventually(lambda: not (old.directory / "t-0").exists(), PATIENCE, 0.05)
        move(site, f"t:0={new.number},{old.number}")
        assert site.in_sync()
        time.sleep(0.2)  # the commit file is up to 50 ms behind
        old.kill()
        site.up(old)
        assert site.in_sync()
        site.down(new)
        assert values_of(site) == site.written["t"]


def test_an_empty_log_that_has_led_does_not_win_against_later_records(folder):
    values = [b"retried-%d" % i for i in range(5)]

    def send(connection, timeout=5000):
        return connection.produce("t", batch(values, producer=(7, 0, 0)), timeout=timeout)[0] == 0

    with Site(folder, 1) as site:
        controller, first, second, third = site.separate_roles(3)
        site.up()
        site.write()
        move(site, "t:0=2,3,4")
        assert site.in_sync()
        site.tool("partition", "elect", "--preferred", "t")
        eventually(lambda: first.leaders("t") == {0: first.number}, PATIENCE, 0.1)
        site.must("topic", "delete-records", "t", "--before", "end", "--yes")
        site.down(third)
        second.kill()
        with first.connect() as connection:
            assert not send(connection, 200)
        first.kill()
        site.up(second)
        assert site.at_leader("t", lambda c: c.list_offset("t", -1)[0] == 0)
        site.down(second)
        site.up(first, third)
        assert site.at_leader("t", send)
        site.down(third, first, controller)
        assert offline("disk", "recover-quorum", controller.directory, "--yes")[0] == 0
        site.up()
        assert site.at_leader("t", lambda c: c.read_values("t", 20)) == list(enumerate(values, 20))


def test_a_follower_that_began_empty_keeps_deleted_records_away_in_a_second_recovery(folder):
    with Site(folder, 1) as site:
        controller, leader, emptied, behind = site.separate_roles(3)
        site.up()
        site.write()
        site.must("topic", "alter", "t", "--set", "min.insync.replicas=1")
        site.down()
        assert offline("disk", "recover-quorum", controller.directory, "--yes")[0] == 0
        site.up()
        site.write()
        assert site.in_sync()
        site.down(emptied, behind)
        site.write()
        site.must("topic", "delete-records", "t", "--before", "end", "--yes")
        site.up(emptied)
        eventually(lambda: len(leader.metadata(["t"])["topics"]["t"][1][0][4]) == 2, PATIENCE, 0.1)
        site.down(emptied, leader, controller)
        leader.lose_disk()
        back_up(controller)
        restore_and_accept(controller)
        site.up()
        assert site.in_sync()
        assert site.at_leader("t", lambda c: c.list_offset("t", -2)[0] == 0 and c.list_offset("t", -2))[2] == 60


def test_a_throttled_follower_that_is_still_empty_does_not_win_a_second_recovery(folder):
    with Site(folder, 1) as site:
        controller, leader, follower = site.separate_roles(2)
        site.up()
        site.write(replicas=2)
        site.must("topic", "alter", "t", "--set", "leader.replication.throttled.replicas=*", "--set", "min.insync.replicas=2")
        site.must("topic", "delete-records", "t", "--before", "end", "--yes")
        admin = AdminClient({"bootstrap.servers": site.servers, **ADMIN})
        rate = ConfigEntry("leader.replication.throttled.rate", "0", incremental_operation=AlterConfigOpType.SET)
        for done in admin.incremental_alter_configs([ConfigResource("broker", "2", incremental_configs=[rate])]).values():
            done.result(PATIENCE)
        site.write(count=5)
        leader.kill()  # its high watermark falls back to the log start
        site.down(follower, controller)
        follower.lose_disk()
        assert offline("disk", "recover-quorum", controller.directory, "--yes")[0] == 0
        site.up()
        eventually(lambda: (follower.directory / "t-0" / f"{20:020}.log").exists(), PATIENCE, 0.1)
        time.sleep(1.5)  # for an answer without records
        assert leader.metadata(["t"])["topics"]["t"][1][0][4] == [leader.number], "the throttle keeps it out of the ISR"
        site.down(follower, leader, controller)
        back_up(controller)
        restore_and_accept(controller)
        site.up()
        assert eventually(lambda: max(leader.leaders("t").get(0, 0), 0), PATIENCE, 0.1) == leader.number


def test_a_log_that_ends_at_the_leaders_start_forgets_its_lost_producers(folder):
    def send(connection):
        return connection.produce("t", batch([b"sent twice"], producer=(7, 0, 0)))[0] == 0

    with Site(folder, 1) as site:
        _, old, new = site.separate_roles(2)
        elect_the_replica_that_is_behind(site, old, new, lambda: site.at_leader("t", send))
        site.write(count=1)
        site.must("topic", "delete-records", "t", "--before", "end", "--yes")
        site.up()
        assert site.in_sync()
        eventually(lambda: list(old.directory.glob("t-0.0-20.*.stray")), PATIENCE, 0.1)
        site.down(new)
        assert site.at_leader("t", send)
        assert site.at_leader("t", lambda c: c.read_values("t", 21)) == [(21, b"sent twice")]
