"""Tiered storage and backups with three brokers, on real S3 servers and on folders."""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import random
import subprocess
import threading
import time

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import NewTopic

from lib.clusters.cluster_under_test import Cluster, Loopback, Node
from lib.harness import BINARY, Broker, assert_becomes, batch, eventually, passed_on
from lib.peers.apache_kafka import JAVA
from lib.pipelines.connect import STRINGS, Connect
from lib.platform.sql_client import Sql, SqlError
from lib.protocol.messages import ask
from lib.services import Service
from lib.targets.object_stores import Garage, MinIO, SeaweedFS
from lib.tiering import (
    COLLECTION_S,
    EARLIEST,
    EARLIEST_LOCAL,
    IN_BOTH_TIERS,
    LATEST,
    LATEST_TIERED,
    ON_REQUEST,
    OTHER_COPY,
    TIERED,
    assert_retention_waits,
    await_local_start,
    expire_locally,
    hanging,
    in_bucket,
    in_folder,
    offset,
    read,
    write,
)

pytestmark = [pytest.mark.tiering, pytest.mark.timeout(400)]


@contextlib.contextmanager
def tiered_cluster(folder, settings, replicas=3, own=None):
    cluster = Cluster(folder, Loopback(), 3, settings)
    for number, node in cluster.nodes.items():
        node.own = own(number) if own else []
    try:
        cluster.start()
        assert_becomes(lambda: len(cluster.brokers()), 3, "the brokers")
        assert cluster.create("t", 1, replicas=replicas, config=TIERED) is None
        yield cluster
    finally:
        cluster.stop()


def controller_and_two_brokers(folder, settings):
    cluster = Cluster(folder, Loopback(), 1, settings)
    cluster.nodes[1].roles = "controller"
    cluster.nodes |= {number: Node(cluster, number, "broker") for number in (2, 3)}
    return cluster


def set_configs(node, configs):
    """Asks this node alone. The command line may also ask others that the metadata name."""
    with node.connect() as c:
        assert c.alter_config("t", configs) == 0


def leader_of(cluster):
    return eventually(lambda: cluster.nodes.get(cluster.leader("t")), 60)


def upload_ten_records(cluster):
    """Returns the leader and the values, when these are in the store alone."""
    leader = leader_of(cluster)
    values = write(cluster.servers, "t", 10)
    await_local_start(leader, "t", 10)
    # A follower that still had the records would give them back after a change of the leader.
    assert_becomes(lambda: sum(node.segment_bytes("t") for node in cluster.nodes.values()), 0, "the local bytes")
    return leader, values


def run_transactions(servers, name, stop):
    """Returns the committed values, in their order."""
    producer = Producer({"bootstrap.servers": servers, "transactional.id": name, "log_level": 0})
    producer.init_transactions(60)
    committed = []
    for number in itertools.takewhile(lambda _: not stop.wait(0.05), itertools.count()):
        values = [f"{name} {number} {random.randbytes(2000).hex()}".encode() for _ in range(20)]
        producer.begin_transaction()
        for value in values:
            producer.produce("t", value)
        producer.flush()
        try:
            if number % 3:
                producer.commit_transaction()
                committed += values
                continue
        except KafkaException as e:
            assert e.args[0].txn_requires_abort()
        producer.abort_transaction()
    return committed


@pytest.mark.clients("object-stores", "java-tools")
@pytest.mark.parametrize("server", [MinIO, SeaweedFS, Garage])
def test_records_survive_kills_of_leaders_and_of_the_store(folder, server):
    (folder / "s3").mkdir()
    with server(folder / "s3") as store, tiered_cluster(folder, in_bucket(bucket := store.new_bucket())) as cluster:
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            runs = {name: pool.submit(run_transactions, cluster.servers, name, stop) for name in "ab"}
            try:
                for round_number in range(5):
                    time.sleep(random.uniform(1, 3))
                    victim = store if round_number % 2 else leader_of(cluster)
                    victim.kill()
                    time.sleep(1)
                    victim.start()
                    assert cluster.wait_full("t")
            finally:
                stop.set()
        eventually(
            lambda: offset(leader_of(cluster), "t", EARLIEST_LOCAL) == offset(leader_of(cluster), "t", LATEST) > 0, 90, 0.5
        )

        values = read(cluster.servers, "t")
        for name, run in runs.items():
            assert [value for value in values if value.startswith(name.encode())] == run.result() != []
        consumer = ["org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", cluster.servers, "--topic", "t"]
        options = f"--partition 0 --offset 0 --isolation-level read_committed --max-messages {len(values)} --timeout-ms 30000"
        assert subprocess.run([*JAVA, *consumer, *options.split()], capture_output=True).stdout.splitlines() == values
        assert cluster.tool("tier", "verify")[0] == cluster.tool("topic", "delete", "t", "--yes")[0] == 0
        assert_becomes(lambda: [name for name in bucket.names() if "/t/" in name], [], "the objects of the deleted topic")


@pytest.mark.clients("object-stores")
@pytest.mark.parametrize("server", [MinIO, SeaweedFS, Garage])
def test_a_listing_of_several_pages_is_collected(folder, server):
    (folder / "s3").mkdir()
    with server(folder / "s3") as store, Broker(folder, settings=in_bucket(bucket := store.new_bucket())) as broker:
        broker.start()
        with broker.connect() as c:
            assert c.create_topic("t", configs=TIERED) == 0 == c.produce("t", batch([b"a"]))[0]
            await_local_start(broker, "t", 1)
            prefix = next(name for name in bucket.names() if name.endswith(".piece")).rsplit("/", 1)[0]
            for n in range(1100):
                bucket.call("PUT", f"{prefix}/{2:012x}-00000000-{n:016x}.piece")
            bucket.call("PUT", f"{prefix}/notes.txt")
            assert c.produce("t", batch([b"b"]))[0] == 0
            kinds = ["manifest", "piece", "piece", "txt"]
            assert_becomes(lambda: sorted(name.split(".")[1] for name in bucket.names() if "/t/" in name), kinds, "the objects")


@pytest.mark.clients("object-stores")
@pytest.mark.parametrize("server", [MinIO, SeaweedFS, Garage])
@pytest.mark.parametrize("fault", ["outage", "deleted bucket"])
def test_local_retention_waits_for_the_bucket(folder, server, fault):
    (folder / "s3").mkdir()
    with (
        server(folder / "s3") as store,
        Broker(folder, settings=[*in_bucket(bucket := store.new_bucket()), ON_REQUEST]) as broker,
    ):
        broker.start()
        with broker.connect() as c:
            assert c.create_topic("t", configs=IN_BOTH_TIERS) == 0 == c.produce("t", batch([b"a"]))[0]
        # A new SeaweedFS needs many seconds for its first write.
        eventually(lambda: subprocess.run([BINARY, "backup", "now", "-b", f"127.0.0.1:{broker.port}"]).returncode == 0, 60)

        def delete_bucket():
            for name in bucket.names():
                bucket.call("DELETE", name)
            return store.call("DELETE", f"/{bucket.name}")[0] == 204

        store.kill() if fault == "outage" else eventually(delete_bucket)
        assert_retention_waits(broker, "t")
        if fault == "outage":
            store.start()
            await_local_start(broker, "t", 1)


@pytest.mark.parametrize("reads_metadata_first", [True, False])
def test_a_check_of_the_local_retention_does_not_count_in_a_later_leader_epoch(folder, reads_metadata_first):
    """A paused leader does not see that the topic is uploaded again under another one."""
    settings = [*in_folder(folder / "store"), ON_REQUEST, "remote.log.collect.ms=-1", "log.retention.check.interval.ms=15000"]
    cluster = controller_and_two_brokers(folder, settings)

    def pieces():
        return set(folder.glob("store/*/t/*/*/*.piece"))

    def elect(*nodes):
        assert cluster.reassign(other, "t", {0: [node.number for node in nodes]}) == 0
        with other.connect() as c:
            ask(c, "ElectLeaders", 2, ElectionType=0, TopicPartitions=[{"Topic": "t", "Partitions": [0]}], TimeoutMs=1000)

    def switch_tiering(value):
        set_configs(other, {"remote.storage.enable": value, "remote.log.delete.on.disable": "true"})

    try:
        cluster.start()
        assert_becomes(lambda: len(cluster.brokers()), 2, "the brokers")
        assert cluster.create("t", 1, replicas=2, config=IN_BOTH_TIERS) is None
        leader = leader_of(cluster)
        other = cluster.nodes[5 - leader.number]
        write(cluster.servers, "t", 10)
        eventually(lambda: cluster.tool("backup", "now")[0] == 0, 60, 0.5)
        (old,) = pieces()
        with hanging(old) as is_awaited:
            expire_locally(leader, "t")
            eventually(is_awaited, 30, 0.05)
            leader.pause()
            elect(other, leader)
            switch_tiering("false")
            switch_tiering("true")
            eventually(lambda: pieces() - {old} and offset(other, "t", LATEST_TIERED) == 9, 30, 0.05)
            elect(leader, other)
            for new in pieces() - {old}:
                new.unlink()
            if reads_metadata_first:
                leader.resume()
                time.sleep(1.5)
        if not reads_metadata_first:
            time.sleep(0.5)  # the answer of the store is there when it resumes
            leader.resume()
        assert_retention_waits(leader_of(cluster), "t")
        assert offset(leader_of(cluster), "t", EARLIEST_LOCAL) == 0
    finally:
        cluster.stop()


def test_an_only_voter_that_outlives_a_forced_recovery_deletes_nothing_of_the_new_quorum(folder):
    """Its host was frozen. It then uploads its last records under the sequence that the new leader has used, too, and
    its retention gives up the piece that both histories share."""
    cluster = Cluster(folder, Loopback(), 1, in_folder(folder / "store"))
    cluster.nodes |= {number: Node(cluster, number, "broker") for number in (2, 3)}
    old, recovered, other = cluster.nodes.values()
    try:
        cluster.start()
        assert_becomes(lambda: len(cluster.brokers()), 3, "the brokers")
        topic = NewTopic("t", 1, replica_assignment=[[1, 2, 3]], config=TIERED | {"local.retention.ms": "3000"})
        cluster.admin.create_topics([topic])["t"].result(20)
        values = write(cluster.servers, "t", 10)
        await_local_start(old, "t", 10)
        values += write(cluster.servers, "t", 10)
        old.pause()
        recovered.kill()
        other.kill()

        subprocess.run([BINARY, "disk", "recover-quorum", recovered.directory, "--yes"], capture_output=True, check=True)
        recovered.spawn()
        other.spawn(
            more=["controller.quorum.voters=", f"controller.quorum.bootstrap.servers={recovered.host}:{recovered.internal}"]
        )

        def elect():
            with recovered.connect(30) as c:
                ask(c, "ElectLeaders", 2, ElectionType=1, TopicPartitions=[{"Topic": "t", "Partitions": [0]}], TimeoutMs=10000)
            return recovered.leaders("t").get(0)

        eventually(lambda: recovered.tries(elect) in (2, 3), 60, 1)
        leader, servers = cluster.nodes[recovered.leaders("t")[0]], f"{recovered.address},{other.address}"
        values += write(servers, "t", 10)
        await_local_start(leader, "t", 30)
        objects = set(folder.glob("store/*/t/*/*/*.piece"))

        old.resume()
        assert_becomes(lambda: offset(old, "t", LATEST_TIERED), 19, "the end of its upload")
        set_configs(old, {"retention.ms": "3000"})
        assert_becomes(lambda: offset(old, "t", EARLIEST), 20, "the start of its log")
        time.sleep(2 * COLLECTION_S)
        assert OTHER_COPY in old.get("/health")[1]
        old.kill()
        assert all(piece.exists() for piece in objects)
        assert read(servers, "t") == values
    finally:
        cluster.stop()


@pytest.mark.clients("object-stores")
def test_a_store_that_hangs_delays_no_local_work(folder):
    (folder / "s3").mkdir()
    with MinIO(folder / "s3") as store, Broker(folder, settings=in_bucket(store.new_bucket())) as broker:
        arguments, environment = passed_on(broker.settings)
        doctor = subprocess.run([BINARY, "doctor", *arguments], env=environment, capture_output=True, text=True)
        assert "written, read, listed and deleted" in doctor.stdout
        broker.start()
        servers = f"127.0.0.1:{broker.port}"
        with broker.connect() as c:
            assert c.create_topic("t", configs=TIERED) == 0
            values = write(servers, "t", 5)
            await_local_start(broker, "t", 5)
            with store.frozen():
                values += write(servers, "t", 50, 100_000)
                answer = c.fetch("t", 0)
                assert answer["error"] == 0 and not answer["records"]
                assert read(servers, "t", start=5) == values[5:]
                assert broker.stop() == 0
                broker.start()
        assert read(servers, "t") == values


def test_a_new_replica_copies_only_the_tail_and_knows_the_producers(folder):
    with tiered_cluster(folder, in_folder(folder / "store"), replicas=1) as cluster:
        old = leader_of(cluster)
        new = cluster.nodes[old.number % 3 + 1]
        retried = batch([b"once"], producer=(7, 0, 0))
        values = [*write(cluster.servers, "t", 30, 100_000), b"once"]
        with old.connect() as c:
            assert c.produce("t", retried)[:2] == (0, 30)
        await_local_start(old, "t", 31)
        assert cluster.reassign(old, "t", {0: [new.number]}) == 0
        await_local_start(new, "t", 31)
        new.kill()
        new.start()
        await_local_start(new, "t", 31)
        with new.connect() as c:
            assert c.produce("t", retried)[:2] == (0, 30)
        assert read(cluster.servers, "t") == values and new.segment_bytes("t") == 0


def test_a_partition_whose_only_disk_is_lost_keeps_its_tier(folder):
    with tiered_cluster(folder, in_folder(folder / "store"), replicas=1) as cluster:
        node = leader_of(cluster)
        values = write(cluster.servers, "t", 20)
        await_local_start(node, "t", 20)
        node.lose_disk()
        node.start()
        eventually(lambda: cluster.tool("partition", "reset", "t:0", "--yes")[0] == 0, 60, 1)
        values += write(cluster.servers, "t", 5)
        assert read(cluster.servers, "t") == values


def test_brokers_with_different_stores_upload_nothing(folder):
    with tiered_cluster(folder, [], own=lambda number: in_folder(folder / f"store{number}")) as cluster:
        write(cluster.servers, "t", 30, 100_000)
        eventually(lambda: "names the same bucket or shared folder" in cluster.tool("tier", "status")[1], 30, 0.5)
        assert offset(leader_of(cluster), "t", EARLIEST_LOCAL) == 0 and not list(folder.glob("store*/*/t"))


def test_a_broker_with_another_store_uploads_nothing_while_it_is_the_only_live_one(folder):
    cluster = controller_and_two_brokers(folder, [])
    for number in 2, 3:
        cluster.nodes[number].own = [*in_folder(folder / f"store{number}"), ON_REQUEST]
    try:
        cluster.start()
        assert_becomes(lambda: len(cluster.brokers()), 2, "the brokers")
        assert cluster.create("t", 1, replicas=2, config=TIERED) is None
        write(cluster.servers, "t", 10)
        cluster.nodes[2].terminate()
        # This asks for an upload, and keeps trying for some seconds.
        refused = subprocess.run([BINARY, "backup", "now", "-b", cluster.nodes[3].address], capture_output=True, text=True)
        assert "broker 2 has not found the object that broker 3 has written" in refused.stderr
        assert not list(folder.glob("store*/*/t"))
    finally:
        cluster.stop()


def test_the_brokers_show_again_that_they_use_a_store_that_was_set_back(folder):
    with tiered_cluster(folder, in_folder(folder / "store")):

        def objects():
            return list(folder.glob("store/*/brokers/*[!p]"))  # without *.tmp

        def writers():
            return sorted(path.name.split("-")[0] for path in objects())

        assert_becomes(writers, ["1", "2", "3"], "the objects of the brokers")
        for path in objects():
            path.unlink(missing_ok=True)
        assert_becomes(writers, ["1", "2", "3"], "the objects of the brokers", 60)


@pytest.mark.parametrize("replicas", [1, 3])
def test_a_broker_that_keeps_the_old_url_of_a_moved_store_uploads_nothing(folder, replicas):
    with tiered_cluster(folder, [], replicas, own=lambda _: in_folder(folder / "old")) as cluster:
        stale, values = upload_ten_records(cluster)
        others = [node for node in cluster.nodes.values() if node is not stale]

        def move(node):
            node.terminate()
            node.own = in_folder(folder / "new")
            node.start()
            cluster.wait_full("t")

        copy_store(folder)
        for node in others:
            move(node)
        assert leader_of(cluster) is stale
        values += assert_uploads_wait(cluster, stale)
        move(stale)
        await_local_start(leader_of(cluster), "t", 20)
        assert read(cluster.servers, "t") == values
        assert_becomes(lambda: len(list(folder.glob("new/*/brokers/*"))), 3, "the objects of the brokers")


def copy_store(folder):
    subprocess.run(["cp", "-r", folder / "old", folder / "new"])  # it may miss garbage that is being collected


def restart_as_leader(cluster, node, store):
    node.terminate()
    node.own = in_folder(store)
    node.start()
    cluster.wait_full("t")
    eventually(lambda: cluster.tool("partition", "elect", "t:0") and cluster.leader("t") == node.number, 60, 0.5)


def await_report_of_another_store(node, text="has not found the object"):
    eventually(lambda: text in str(node.tries(lambda: node.get("/health"))), 60, 0.2)


def assert_uploads_wait(cluster, leader):
    """Writes ten records after the ten that are uploaded, and returns them."""
    values = write(cluster.servers, "t", 10)
    eventually(lambda: "t-0 cannot be uploaded: broker" in cluster.tool("tier", "status")[1], 30, 0.5)
    assert offset(leader, "t", EARLIEST_LOCAL) == 10
    return values


@pytest.mark.parametrize("replicas", [1, 3])
def test_a_leader_that_starts_on_a_copy_of_the_store_uploads_nothing(folder, replicas):
    with tiered_cluster(folder, [], replicas, own=lambda _: in_folder(folder / "old")) as cluster:
        leader, values = upload_ten_records(cluster)
        copy_store(folder)
        restart_as_leader(cluster, leader, folder / "new")
        values += assert_uploads_wait(cluster, leader)
        restart_as_leader(cluster, leader, folder / "old")
        await_local_start(leader, "t", 20)
        assert read(cluster.servers, "t") == values


def test_the_object_of_a_broker_that_is_still_down_does_not_prove_the_store(folder):
    with tiered_cluster(folder, [], 1, own=lambda _: in_folder(folder / "old")) as cluster:
        stale, _ = upload_ten_records(cluster)
        moved = next(node for node in cluster.nodes.values() if node is not stale)
        cluster.stop()
        copy_store(folder)
        moved.own = in_folder(folder / "new")
        stale.spawn()
        moved.start()
        eventually(lambda: cluster.leader("t") == stale.number, 60)
        assert_uploads_wait(cluster, stale)


@pytest.mark.parametrize("one_is_down", [False, True])
def test_a_leader_whose_store_is_replaced_by_a_copy_while_it_runs_stops_uploading(folder, one_is_down):
    (folder / "old").mkdir()
    for number in 1, 2, 3:
        (folder / f"mount{number}").symlink_to(folder / "old")
    with tiered_cluster(folder, [], 1, own=lambda number: in_folder(folder / f"mount{number}")) as cluster:
        leader, _ = upload_ten_records(cluster)
        if one_is_down:
            next(node for node in cluster.nodes.values() if node is not leader).terminate()
        copy_store(folder)
        (folder / "next").symlink_to(folder / "new")
        (folder / "next").rename(folder / f"mount{leader.number}")
        await_report_of_another_store(leader)
        assert_uploads_wait(cluster, leader)


def test_a_leader_that_starts_on_a_copy_that_follows_the_store_uploads_nothing(folder):
    with tiered_cluster(folder, [], own=lambda _: in_folder(folder / "old")) as cluster:
        leader, _ = upload_ten_records(cluster)
        copy_store(folder)
        stop = threading.Event()

        def follow_the_store():
            while not stop.wait(0.2):
                subprocess.run(["cp", "-rn", "old/.", "new"], cwd=folder)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            replication = pool.submit(follow_the_store)
            try:
                restart_as_leader(cluster, leader, folder / "new")
                await_report_of_another_store(leader)
                assert_uploads_wait(cluster, leader)
            finally:
                stop.set()
            replication.result()


def test_copying_the_store_once_more_does_not_prove_it(folder):
    with tiered_cluster(folder, [], own=lambda _: in_folder(folder / "old")) as cluster:
        leader, _ = upload_ten_records(cluster)
        copy_store(folder)
        restart_as_leader(cluster, leader, folder / "new")
        await_report_of_another_store(leader)
        subprocess.run(["cp", "-rn", f"{folder}/new/.", folder / "old"])
        assert_uploads_wait(cluster, leader)


def test_brokers_do_not_vouch_for_a_store_that_lacks_their_markers(folder):
    with tiered_cluster(folder, [], own=lambda _: in_folder(folder / "store")) as cluster:
        leader = leader_of(cluster)
        assert cluster.create("other", 1, config=TIERED) is None
        write(cluster.servers, "other", 1)
        eventually(lambda: list(folder.glob("store/*/t/*/0/*.manifest")), 60)
        leader.terminate()
        (leader.directory / "object-store-marker").unlink()
        (folder / "store").rename(folder / "unmounted")
        restart_as_leader(cluster, leader, folder / "store")
        write(cluster.servers, "t", 10)
        eventually(lambda: "t-0 cannot be uploaded: broker" in cluster.tool("tier", "status")[1], 30, 0.5)
        assert "this is not the store that the broker has used before" in cluster.tool("tier", "status")[1]
        assert not list(folder.glob("store/*/t"))


def test_a_long_task_interval_does_not_delay_the_proof_of_the_store(folder):
    slow = "remote.log.manager.task.interval.ms=3600000"
    with tiered_cluster(folder, [], own=lambda _: [*in_folder(folder / "store"), ON_REQUEST, slow]) as cluster:
        write(cluster.servers, "t", 10)
        eventually(lambda: cluster.tool("backup", "now")[0] == 0, 60, 0.5)


def test_two_brokers_on_a_copy_do_not_vouch_for_each_other(folder):
    with tiered_cluster(folder, [], 2, own=lambda _: in_folder(folder / "old")) as cluster:
        leader, _ = upload_ten_records(cluster)
        replicas = [cluster.nodes[number] for number in cluster.placed("t")[0][1]]
        cluster.stop()
        copy_store(folder)
        for node in replicas:
            node.own = in_folder(folder / "new")
        cluster.start()
        for node in cluster.nodes.values():
            await_report_of_another_store(node)
        assert_uploads_wait(cluster, leader_of(cluster))


def test_verify_warns_against_giving_up_records_that_a_new_broker_seeks_in_another_store(folder):
    with tiered_cluster(folder, [], own=lambda _: in_folder(folder / "old")) as cluster:
        leader, _ = upload_ten_records(cluster)
        leader.terminate()
        (leader.directory / "object-store-marker").unlink()
        restart_as_leader(cluster, leader, folder / "empty")
        code, rows, _ = cluster.tool("tier", "verify", "--timeout", "5s")
        assert code == 1
        assert "before offset 10). Do not give up these records yet, because broker" in rows


def point_times(cluster):
    return [row["time"] for row in json.loads(cluster.tool("backup", "list", "--json")[1])]


@pytest.mark.parametrize("wrong", ["backup.retention.ms=0", "backup.interval.ms=-1"])
@pytest.mark.parametrize("number", [1, 2])
def test_the_file_of_one_broker_neither_deletes_restore_points_nor_stops_them(folder, wrong, number):
    settings = [*in_folder(folder / "store"), "backup.interval.ms=300"]
    with tiered_cluster(folder, [], own=lambda n: [*settings, wrong] if n == number else settings) as cluster:
        assert cluster.create("plain", 3) is None
        first = eventually(lambda: point_times(cluster), 60, 0.2)[0]
        for partition in range(3):
            write(cluster.servers, "plain", 1, partition=partition)
        assert cluster.tool("backup", "now", "--wait", "30")[0] == 0
        eventually(lambda: len(point_times(cluster)) >= 8, 60, 0.2)
        assert point_times(cluster)[0] == first


def test_a_paused_broker_lets_no_point_expire_by_the_retention_that_it_knew(folder):
    with tiered_cluster(folder, [*in_folder(folder / "store"), "backup.interval.ms=300"]) as cluster:
        first, other = cluster.nodes[1], cluster.nodes[2]

        def set_retention(ms):
            words = ["config", "set", "--broker-default", f"backup.retention.ms={ms}", "--timeout", "2s", "-b", other.address]
            eventually(lambda: subprocess.run([BINARY, *words]).returncode == 0, 60)

        set_retention(4000)
        eventually(lambda: len(point_times(cluster)) >= 5, 60, 0.2)
        first.pause()
        set_retention(86_400_000)
        time.sleep(4)  # so that all points have expired by the old retention
        points = set(folder.glob("store/*/points/*.point"))
        first.resume()
        time.sleep(3)
        assert len(points) >= 2 and points <= set(folder.glob("store/*/points/*.point"))


def test_the_others_report_that_the_broker_which_makes_the_restore_points_has_no_store(folder):
    settings = [*in_folder(folder / "store"), ON_REQUEST]
    cluster = Cluster(folder, Loopback(), 2, [])
    cluster.nodes[2].own = settings
    try:
        cluster.start()
        await_report_of_another_store(cluster.nodes[2], "it has no remote.log.storage.url")
    finally:
        cluster.stop()


def test_a_broker_on_a_copy_of_the_store_lets_no_restore_point_expire(folder):
    def on(store):
        return [*in_folder(folder / store), ON_REQUEST]

    with tiered_cluster(folder, [], own=lambda _: on("old")) as cluster:
        for _ in range(2):
            eventually(lambda: cluster.tool("backup", "now")[0] == 0, 60, 0.5)
        times, first = point_times(cluster), cluster.nodes[1]

        def restart_first(store):
            first.terminate()
            first.own = on(store)
            first.start()

        copy_store(folder)
        restart_first("new")
        await_report_of_another_store(first)
        assert cluster.tool("config", "set", "--broker-default", "backup.retention.ms=0")[0] == 0
        time.sleep(2)  # twenty steps of the expiry
        assert point_times(cluster) == times
        assert "has not found the object" in cluster.tool("topic", "branch", "t", "b", "--wait", "1")[2]
        assert cluster.tool("backup", "now", "--wait", "1")[0] == 5, "refused, and not: no broker is reachable"
        restart_first("old")
        assert_becomes(lambda: len(list(folder.glob("old/*/points/*"))), 1, "the objects of the restore points", 60)


@contextlib.contextmanager
def services_of(cluster, folder, generation):
    """(registry, Connect, SQL), each in a process of its own."""
    settings = {
        "registry": [],
        "connect": [f"allowed.paths={folder}", "offset.flush.interval.ms=100"],
        "sql": ["ksql.streams.processing.guarantee=exactly_once_v2", "ksql.streams.auto.offset.reset=earliest"],
    }
    with contextlib.ExitStack() as stack:
        started = [
            stack.enter_context(Service(folder, role, cluster.servers, own, f"{role}{generation}")).start(120).http
            for role, own in settings.items()
        ]
        yield started[0], Connect(started[1].url), Sql(started[2].url)


@pytest.mark.clients("object-stores")
@pytest.mark.parametrize(("server", "brokers"), [(MinIO, 1), (SeaweedFS, 3), (Garage, 4)])
def test_a_destroyed_cluster_is_restored_and_its_pipeline_continues(folder, server, brokers):
    """A file goes through a connector and a count in SQL, and the last restore point is made while both run."""
    for name in "s3", "old", "new":
        (folder / name).mkdir()
    lines, stop = folder / "lines.txt", threading.Event()
    lines.touch()

    def append_lines():
        for number in itertools.takewhile(lambda _: not stop.wait(0.002), itertools.count()):
            with lines.open("a") as file:
                print(f"{number % 7},{number}", file=file)

    with server(folder / "s3") as store:
        settings = [*in_bucket(store.new_bucket()), "backup.interval.ms=500"]
        with tiered_cluster(folder / "old", settings) as old, services_of(old, folder, 1) as (registry, connect, sql):
            assert registry.post("/subjects/s/versions", {"schema": '"string"'})[0] == 200
            connect.create("lines", {"connector.class": "FileStreamSource", "file": str(lines), "topic": "t", **STRINGS})
            sql.run("CREATE STREAM lines (k INT, n INT) WITH (kafka_topic='t', value_format='DELIMITED');")
            sql.run("CREATE TABLE counts WITH (kafka_topic='counts') AS SELECT k, COUNT(*) AS c FROM lines GROUP BY k;")
            with concurrent.futures.ThreadPoolExecutor() as pool:
                pool.submit(append_lines)
                try:
                    eventually(lambda: offset(old.nodes[old.leader("counts")], "counts", LATEST) > 20, 90, 0.5)
                    eventually(lambda: old.asked("backup", "list"), 60, 0.5)
                    assert old.tool("backup", "now")[::2] == (0, "")
                    old_id = ask(old.nodes[1].connect(), "Metadata", 12, Topics=[])["ClusterId"]
                    for node in old.nodes.values():
                        node.lose_disk()
                finally:
                    stop.set()

        new = Cluster(folder / "new", Loopback(), brokers, [*settings, f"default.replication.factor={min(brokers, 3)}"])
        try:
            new.start()
            assert new.ready()
            assert [row["cluster_id"] for row in new.asked("backup", "clusters") if not row["note"]] == [old_id]
            code, _, complaint = new.tool("backup", "restore", "--from", old_id)
            assert code == 0, complaint
            with services_of(new, folder, 2) as (registry, connect, sql):
                assert registry.get("/subjects")[1] == ["s"]
                written = set(lines.read_bytes().split())
                assert_becomes(lambda: set(read(new.servers, "t")) == written, True, "all lines are in the topic", 90)
                # The connector delivers at least once, but the query counts each record exactly once.
                counts = collections.Counter(int(line.split(b",")[0]) for line in read(new.servers, "t"))

                def counted():
                    with contextlib.suppress(SqlError):
                        return dict(sql.rows("SELECT k, c FROM counts;"))

                assert_becomes(counted, dict(counts), "the counts", 120)
        finally:
            new.stop()


def test_no_point_takes_a_backup_that_is_known_to_be_damaged(folder):
    with tiered_cluster(folder, [*in_folder(folder / "store"), ON_REQUEST]) as cluster:
        assert cluster.create("plain", 3, replicas=3) is None  # so that other brokers lead some of the partitions
        for partition in "012":
            subprocess.run(cluster.command("produce", "plain", "--partition", partition), input=b"a\n", check=True)
        eventually(lambda: cluster.tool("backup", "now")[0] == 0, 60, 0.5)
        for piece in folder.glob("store/*/t/*/*/*.piece"):
            piece.unlink()
        assert [cluster.tool("backup", verb)[0] for verb in ("verify", "now", "verify")] == [1, 0, 0]


def test_the_backup_command_passes_over_a_broker_that_was_just_lost(folder):
    with tiered_cluster(folder, [*in_folder(folder / "store"), ON_REQUEST]) as cluster:
        eventually(lambda: cluster.tool("backup", "now")[0] == 0, 60, 0.5)
        cluster.nodes[1].kill()
        done = subprocess.run([BINARY, "backup", "list", "-b", cluster.nodes[2].address], capture_output=True, text=True)
        assert done.returncode == 0, done.stderr
