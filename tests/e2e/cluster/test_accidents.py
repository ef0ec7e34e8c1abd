"""The accidents of docs/operating/recovery.md with real processes: one function for each section of that page, each on a cluster of its
own."""

import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import time

import pytest
from confluent_kafka import Producer

from lib import harness
from lib.clients.recorded_clients import clock
from lib.clients.traffic import Traffic, abort_hanging_transactions
from lib.clusters.cluster_under_test import Node
from lib.clusters.site import PATIENCE, Site, back_up, back_up_stopped, internal, offline, reason, restore, restore_and_accept
from lib.faults.relay import Relay
from lib.harness import batch, eventually, free_ports, poll_until
from lib.protocol.messages import ask

SECTIONS = {}


def section(heading):
    def register(function):
        SECTIONS[heading] = function
        return function

    return register


def files_of(*directories):
    return {p: p.read_bytes() for d in directories for p in pathlib.Path(d).rglob("*") if p.is_file()}


def put_aside(node):
    """Returns the function that puts the directory back."""
    aside = node.directory.rename(node.folder / "aside")

    def back():
        shutil.rmtree(node.directory, ignore_errors=True)
        aside.rename(node.directory)

    return back


def generation_passed_on(site, node):
    """Waits until `node` has stored a new generation, and all other nodes have stored something after that."""
    for watched in ([node], [n for n in site.nodes.values() if n is not node]):
        before = [files_of(n.directory).get(n.directory / "generation") for n in watched]
        for n, content in zip(watched, before):
            path = n.directory / "generation"
            eventually(lambda: path.exists() and path.read_bytes() != content, 25, 0.1)


@pytest.fixture
def site(folder):
    with Site(folder) as site:
        yield site


def test_every_procedure_of_the_page_is_run_here():
    assert re.findall(r"^## (.*)", (harness.ROOT / "docs/operating/recovery.md").read_text(), re.M) == list(SECTIONS)


@pytest.mark.parametrize("nodes, disk", [(1, 0), (3, 0), (3, 1)])
def test_not_mounted_with_a_record_of_the_directories(folder, nodes, disk):
    site = Site(folder, nodes)
    node = site.nodes[1]
    disks = [node.directory, node.folder / "second"][: disk + 1]
    node.own = [f"log.dirs={','.join(map(str, disks))}", f"log.dirs.record.file={node.folder / 'directories'}"]
    site.up()
    site.write(replicas=nodes)
    site.down(node)
    unmounted = disks[disk].rename(node.folder / "unmounted")
    disks[disk].mkdir()
    site.refuses(node, f"millrace disk accept-new {disks[disk]}")
    node.own[0] = node.own[0].replace("/node1/", "/./node1/")
    site.refuses(node, "probably not mounted")
    disks[disk].rmdir()  # fails if the node wrote below the mount point
    node.own[0] = node.own[0].replace("/./", "/")
    unmounted.rename(disks[disk])
    site.up()
    site.has_all("with the disk mounted")

    site.down(node)
    disks[disk] = disks[disk].rename(node.folder / "elsewhere")
    node.own[0] = f"log.dirs={','.join(map(str, disks))},{node.folder / 'added'}"
    site.up()
    site.has_all("with the disk mounted in another place, and a new one added")

    site.down(node)
    shutil.rmtree(disks[disk])
    assert offline("disk", "accept-new", disks[disk])[0] == 0
    site.up()
    site.down(node)
    site.up()
    site.down(node)
    shutil.rmtree(disks[disk])
    site.refuses(node, "probably not mounted")


@section("A disk was not mounted")
def test_not_mounted(site):
    site.up()
    site.write()
    site.start_traffic()
    leader, empty, other = site.roles()
    site.down(empty)
    mount = put_aside(empty)
    site.up(empty)
    site.in_sync()
    leader.create("single", 3, 1)
    eventually(lambda: empty.number in empty.leaders("single").values(), PATIENCE, 0.1)
    single = next(n for n, node in empty.leaders("single").items() if node == empty.number)
    with empty.connect() as c:
        eventually(lambda: c.produce("single", batch([b"only here"]), single)[0] == 0, PATIENCE, 0.1)
    other.kill()
    site.says(leader, f"node {empty.number} at {internal(empty)} has lost its directory")
    site.says(empty, "(this one) has lost its directory")
    created = leader.tries(lambda: leader.create("late", 1, 2))
    assert created != 0, "the leader and the empty directory commit no metadata"
    if created == 0:
        site.written["late"] = []
        site.write("late")
    leader.kill()
    site.down(empty)
    rescued = empty.folder / "rescued"
    rescued.mkdir()
    for name in "meta.properties", "commit-file", f"single-{single}":
        (empty.directory / name).rename(rescued / name)
    mount()
    site.up(empty, other)
    site.up()
    site.has_all("with the disk back")
    site.down(empty)
    empty.own = [f"log.dirs={empty.directory},{rescued}"]
    site.up()
    with empty.connect() as c:
        eventually(lambda: c.fetch("single", 0, single)["records"], PATIENCE, 0.1)
        assert c.read_values("single", 0, single) == [(0, b"only here")], "the partition from below the mount point is back"
    site.survives_loss_of(other)
    site.judge_traffic()


@section("One voter lost its disk")
def test_lost_disk(site):
    site.up()
    site.write()
    site.start_traffic()
    site.nodes[2].lose_disk()
    site.up()
    site.replace(site.nodes[2])
    site.survives_loss_of(site.nodes[1])
    site.judge_traffic()


@section("One replica is damaged")
def test_damaged_replica(site):
    site.up()
    site.write()
    site.start_traffic()
    node = site.nodes[site.serving()[0].leaders("t")[0]]
    site.down(node)
    segment = node.directory / "t-0" / f"{0:020}.log"
    intact = segment.read_bytes()
    segment.write_bytes(intact[:100] + bytes([intact[100] ^ 1]) + intact[101:])
    code, said = offline("verify", "disk", node.directory)
    assert code == 6 and '"One replica is damaged"' in said, said
    for topic in ("t", Traffic.TOPIC):
        (node.directory / f"{topic}-0").rename(node.folder / f"damaged-{topic}")
    site.write()
    site.up()
    eventually(lambda: "no partition matches" in site.must("partition", "list", "--under-replicated"), PATIENCE, 0.1)
    site.judge_traffic()
    site.down(node)
    assert segment.read_bytes().startswith(intact)
    code, said = offline("verify", "disk", node.directory)
    assert code == 0, said


@section("The metadata log of one node is damaged")
def test_damaged_metadata(site):
    site.up()
    site.write()
    site.start_traffic()
    node = site.nodes[3]
    site.down(node)
    log = node.directory / "__cluster_metadata-0"
    (log / "quorum-state").write_text("damaged")
    site.refuses(node, f"rename {log}", code=1)
    log.rename(node.folder / "damaged")
    site.up()
    site.replace(node)
    site.survives_loss_of(site.nodes[1])
    site.judge_traffic()


@section("Most voters lost their disks")
def test_lost_majority(site):
    one, two, three = site.nodes.values()
    broker = site.nodes[4] = site.extra(4, "broker", "broker")
    site.up(one, two, three)
    site.write()
    site.start_traffic()
    with one.connect(PATIENCE) as c:
        c.create_topic("replicated", 1, 3, {"durability": "replicated"})
    site.write("replicated")
    site.up(broker)
    site.in_sync()
    site.in_sync("replicated")
    assert "stop the node first" in offline("disk", "recover-quorum", one.directory, "--yes")[1], (
        "a running node is not recovered"
    )
    # All fail at one moment. Else the leader fences the first, and only the broker may keep that entry: it would then refuse
    # to follow node 1, as node 2 does at the end. Node 1 is the last, so that node 3 has no later entry.
    for fail in Node.pause, Node.kill:
        for node in three, two, one:
            fail(node)
    two.lose_disk()
    disk_of_three_returns = put_aside(three)
    for node in one, two, three:
        node.spawn()
    site.says(one, "millrace disk recover-quorum")
    assert "This node has no metadata" not in reason(one)
    site.says(two, "This node has no metadata and may not know the voters")
    assert eventually(lambda: "has lost its directory" in one.log(), PATIENCE, 0.1), "node 1 logs it, too"
    site.down(one, two, three)
    assert offline("disk", "recover-quorum", two.directory, "--yes")[0] != 0, "a node that lost its disk is not recovered"
    before = files_of(one.directory)
    code, said = offline("disk", "recover-quorum", one.directory)
    assert code == 0 and "what may be lost" in said and files_of(one.directory) == before, (
        f"without --yes the command says what may be lost, and changes nothing: {said}"
    )
    generation, obstacle = (one.directory / "generation").read_bytes(), one.directory / "generation.tmp"
    obstacle.unlink(missing_ok=True)
    obstacle.mkdir()
    assert offline("disk", "recover-quorum", one.directory, "--yes")[0] != 0, "a first attempt fails near its end"
    obstacle.rmdir()
    code, said = offline("disk", "recover-quorum", one.directory, "--yes")
    assert code == 0 and "only voter" in said, f"with --yes node 1 becomes the only voter: {said}"
    assert (one.directory / "generation").read_bytes() != generation, "its earlier directories now count as old copies"
    assert offline("disk", "recover-quorum", one.directory, "--yes")[0] == 0, "the command can be repeated"
    site.up(one)
    disk_of_three_returns()
    site.up()
    assert site.voters_now() == (1, [1]), "a former voter whose disk is back does not vote"
    site.has_all("after the recovery")
    site.replace(two)
    site.replace(three)
    site.write("on-all-four", replicas=4)
    assert site.in_sync("on-all-four"), "the broker that kept running takes part"
    site.survives_loss_of(one)
    site.judge_traffic()


def recover_on_newest(*nodes):
    def position(node):
        said = json.loads(offline("disk", "recover-quorum", node.directory, "--json")[1])
        return said["term"], said["entry"]

    chosen = max(nodes, key=position)
    assert offline("disk", "recover-quorum", chosen.directory, "--yes")[0] == 0
    return chosen


@section("The quorum was recovered on the wrong node")
def test_recovered_on_the_wrong_node(folder):
    """The only controller is restored, and its brokers have newer metadata."""
    with Site(folder, 1) as site:
        controller, *brokers = site.separate_roles()
        site.up()
        site.start_traffic()
        site.down(controller)
        back_up(controller)
        site.up()
        site.write("late")
        restore(controller)
        (controller.directory / "generation").unlink(missing_ok=True)  # as if the copy were too young to be recognised by it
        site.refuses(controller, "is an old copy")
        assert offline("disk", "accept-backup", controller.directory, "--yes")[0] == 0
        site.up(controller)
        site.says(brokers[0], "To keep the later metadata")

        site.down()
        for name in "__cluster_metadata-0", "quorum-founding":
            (controller.directory / name).rename(controller.folder / name)
        chosen = recover_on_newest(*brokers)
        controller.own = ["controller.quorum.voters=", f"controller.quorum.bootstrap.servers={internal(chosen)}"]
        site.up()
        site.replace(controller)
        site.must("cluster", "remove-voter", chosen.number)
        site.down(controller)
        controller.own = []
        site.up()
        assert site.voters_now() == (1, [1])
        site.has_all("with the brokers' metadata")
        site.judge_traffic()


@pytest.mark.faults
@section("The cluster has two quorums")
@pytest.mark.parametrize("cause", ["two recoveries", "an early backup"])
def test_no_second_quorum_starts(folder, cause):
    with Site(folder, 3 if cause == "two recoveries" else 1) as site:
        rival = site.nodes[1]
        site.up()
        if cause == "two recoveries":
            site.write()
            site.start_traffic()
            site.down(rival, site.nodes[3])
            site.nodes[2].kill()
            for node in rival, site.nodes[2]:
                assert offline("disk", "recover-quorum", node.directory, "--yes")[0] == 0
            site.nodes[3].lose_disk()
            site.up(site.nodes[2])
        else:
            back_up_stopped(site, rival)
            for number in 2, 3:
                joins = ["controller.quorum.voters=", f"controller.quorum.bootstrap.servers={internal(rival)}"]
                site.nodes[number] = site.extra(number, f"n{number}", settings=joins)
                site.up()
                site.must("cluster", "replace", number)
            site.voters = ",".join(f"{number}@{internal(node)}" for number, node in site.nodes.items())
            site.write()
            site.start_traffic()
            site.down(rival)
            site.write("later", replicas=2)
            restore_and_accept(rival)
        site.refuses(rival, "The cluster has two quorums")
        for name in "__cluster_metadata-0", "quorum-founding":
            (rival.directory / name).rename(rival.folder / name)
        site.up()
        site.must("cluster", "replace", 1)
        site.has_all("in one quorum")
        site.judge_traffic()


@section("A partition has no leader")
def test_unclean_election(folder):
    with Site(folder, 1) as site:
        _, emptied, behind, complete = site.separate_roles()
        site.up()
        site.write(count=1000)
        site.must("partition", "reassign", "t:0=2,3,4")
        site.start_traffic()
        missed_since = clock()
        site.down(behind)
        site.write(count=1)
        site.traffic.await_progress()
        emptied.lose_disk()
        complete.kill()
        site.traffic.may_lose_since(missed_since)
        site.up(emptied, behind)
        assert eventually(lambda: behind.leaders("t") == {0: -1}, PATIENCE, 0.1)

        said = site.must("partition", "elect", "--unclean", "t:0", "--yes")
        assert poll_until(lambda: behind.leaders("t") == {0: behind.number}), said
        assert "from offset 1000 on are lost" in said and "broker 4 is down" in said
        assert "traffic-0: Broker 3" in site.must("partition", "elect", "--unclean", "--all", "--dry-run")
        assert "needs --yes" in site.tool("partition", "elect", "--unclean", "traffic:0")[2]
        assert behind.leaders("traffic") == {0: -1}, "only --yes elects"
        site.must("partition", "elect", "--unclean", "--all", "--yes")
        lost = site.written["t"].pop()
        site.up()
        assert site.in_sync()
        site.has_all("after the election")
        (aside,) = complete.directory.glob("t-0.1000-1000.*.stray")
        records = "".join(re.findall(r'^{"topic".*\n', offline("dump", aside, "--records")[1], re.M))
        subprocess.run(site.command("produce", "t", "--input", "json", "-p", "0"), input=records, text=True, check=True)
        site.written["t"].append(lost)
        site.has_all("after the copy was produced again")
        site.judge_traffic()


@section("All replicas of a partition are lost")
@pytest.mark.parametrize("broker_returns", [True, False])
def test_lost_partition(site, broker_returns):
    site.up()
    site.start_traffic()
    lost = site.nodes[4] = site.extra(4, "broker", "broker")
    site.up()
    assert lost.create("one", 2, 1) == 0
    site.must("partition", "reassign", "one:0=1", "one:1=4")
    site.write("one")
    with lost.connect() as c:
        assert eventually(lambda: c.produce("one", batch([b"lost"]), 1)[0] == 0, PATIENCE, 0.1)
    lost.lose_disk()
    if broker_returns:
        site.up()
    assert eventually(lambda: site.nodes[1].leaders("one")[1] == -1, PATIENCE, 0.1)
    assert "millrace partition reset" in site.tool("partition", "elect", "--unclean", "one:1", "--yes")[2]
    assert "one-1: No live replica" in site.tool("partition", "elect", "--unclean", "--all")[1]
    assert "gives up all its records" in site.must("partition", "reset", "one:1")
    assert site.nodes[1].leaders("one")[1] == -1, "without --yes nothing changes"
    if not broker_returns:
        assert "one-1 has no leader" in site.tool("cluster", "decommission", "4", "--timeout", "2")[2]

    said = site.must("partition", "reset", "one", "--yes")
    assert "one-0: skipped, because it has a leader" in said and "RESET" in said, said
    with eventually(lambda: site.nodes.get(site.nodes[1].leaders("one")[1]), PATIENCE).connect() as c:
        assert eventually(lambda: c.produce("one", batch([b"new"]), 1)[0] == 0, PATIENCE, 0.1)
        assert c.read_values("one", 0, 1) == [(0, b"new")]
    if not broker_returns:
        site.must("cluster", "decommission", 4)
    site.has_all("after the reset of the other partition")
    site.judge_traffic()


def with_two_directories(node):
    first, second = node.folder / "a", node.folder / "b"
    node.own = [f"log.dirs={first},{second}"]
    return first, second


@section("The order of log.dirs changed")
def test_reordered(site):
    directories = {node: with_two_directories(node) for node in site.nodes.values()}
    site.up()
    site.write("t")
    site.write("u")  # in the second directories
    site.start_traffic()
    site.down()
    before = files_of(*sum(directories.values(), ()))
    for node, (first, second) in directories.items():
        for order in f"{second},{first}", f"{node.folder / 'new'},{first},{second}":
            node.own = [f"log.dirs={order}"]
            site.refuses(node, f"put {first} first")
    assert files_of(*sum(directories.values(), ())) == before, "the refused starts changed nothing"

    for node, (_, second) in directories.items():
        node.own = [f"log.dirs={second}"]
        node.spawn()
    site.says(site.nodes[1], "no new cluster is created over them")
    site.down()
    for node in directories:
        with_two_directories(node)
    site.up()
    site.has_all("with the old order")
    site.judge_traffic()


def test_a_directory_of_apache_kafka(site):
    node = site.nodes[1]
    first, _ = with_two_directories(node)
    (first / "__cluster_metadata-0").mkdir(parents=True)
    (first / "__cluster_metadata-0/quorum-state").write_text('{"leaderId":1,"leaderEpoch":1,"data_version":1}')
    before = files_of(first)
    site.refuses(node, "belongs to a node of Apache Kafka")
    assert files_of(first) == before, "the refused start changed nothing"


@section("The only metadata log is lost")
def test_lost_metadata(site):
    node = site.nodes[1]
    site.nodes, site.voters = {1: node}, f"1@{internal(node)}"
    first, second = with_two_directories(node)
    site.up()
    site.write("t", replicas=1)
    site.write("u", replicas=1)
    site.must("topic", "create", "old", "--partitions", 1, "--replication-factor", 1, "-c", "retention.ms=-1")
    site.written["old"] = [b"from 2001"]
    assert site.at_leader("old", lambda c: c.produce("old", batch(site.written["old"], timestamp=10**12))[0] == 0)
    site.start_traffic(replicas=1)
    node.kill()
    assert offline("disk", "replay-journal", first, second)[0] == 0
    node.own.append("log.retention.check.interval.ms=50")
    for partition in (*first.glob("traffic-0"), *first.glob("old-0")):
        partition.rename(second / partition.name)
    shutil.rmtree(first)
    site.refuses(node, f"{second} holds partitions")
    assert not first.exists(), "the refused start created nothing"
    partitions = [next(second.glob("[tu]-0")), second / "traffic-0", second / "old-0"]
    kept = {path.name.removesuffix("-0"): path.rename(node.folder / path.name) for path in partitions}
    shutil.rmtree(second)
    site.written = {topic: values for topic, values in site.written.items() if topic in kept}
    port, node.port = node.port, free_ports(1)[0]
    site.up()
    ids = {}
    for topic in kept:
        unlimited = ["-c", "retention.ms=-1", "-c", "retention.bytes=-1"]
        site.must("topic", "create", topic, "--partitions", 1, "--replication-factor", 1, *unlimited)
        ids[topic] = re.search(r"[\w-]{22}", site.must("topic", "describe", topic)).group()
    site.down()
    node.port = port
    for topic, path in kept.items():
        code, said = offline("disk", "adopt", path.rename(first / path.name), f"--topic-id={ids[topic]}", "--yes")
        assert code == 0, f"disk adopt: {said}"
    site.up()
    site.traffic.await_progress()
    abort_hanging_transactions(site)
    site.judge_traffic()
    site.has_all("in the new cluster")


@section("A node was started from an old copy")
def test_old_copy(site):
    node, witness, other = site.nodes.values()
    second = node.folder / "second"
    node.own = [f"log.dirs={node.directory},{second}"]
    site.up()
    site.write()
    site.start_traffic()
    eventually((second / "generation").exists, 25, 0.1)
    site.down(node)
    copies = {d: shutil.copytree(d, node.folder / f"copy-of-{d.name}") for d in (node.directory, second)}
    site.up()
    generation_passed_on(site, node)
    site.in_sync()
    witness.kill()
    site.write("late", replicas=2)  # only `node` and `other` have it
    node.kill()
    other.kill()
    witness.spawn()
    node.own = [f"log.dirs={copies[node.directory]},{copies[second]}"]
    site.says(witness, "does not answer")
    site.refuses(node, "is an old copy")
    node.own = [f"log.dirs={node.directory},{copies[second]}"]
    site.refuses(node, f"{copies[second]} is an old copy")
    node.own = [f"log.dirs={node.directory},{second}"]
    site.up()
    site.has_all("with the current directories")
    site.judge_traffic()


def test_a_copy_from_just_before_the_recovery_is_old(site):
    site.up()
    site.write()
    eventually(lambda: all((n.directory / "generation").exists() for n in site.nodes.values()), 25, 0.1)
    site.down()
    for node in site.nodes.values():
        back_up(node)
    chosen = recover_on_newest(*site.nodes.values())
    site.up()
    for node in site.nodes.values():
        if node is not chosen:
            site.replace(node)
    site.write("late")
    site.in_sync("late")
    generation_passed_on(site, chosen)
    site.down(chosen)
    restore(chosen)
    site.refuses(chosen, "is an old copy")
    assert offline("disk", "accept-backup", chosen.directory, "--yes")[0] == 0
    site.up()
    site.has_all("after the copy was accepted")


def test_a_backup_must_be_accepted_each_time_it_is_restored(site):
    node = site.nodes[2]
    site.up()
    site.write()
    eventually((node.directory / "generation").exists, 25, 0.1)
    site.down(node)
    back_up(node)
    assert offline("disk", "accept-backup", node.directory, "--yes")[0] == 0
    site.up()
    site.replace(node)
    generation_passed_on(site, node)
    site.down(node)
    restore(node)
    site.refuses(node, "is an old copy")
    assert offline("disk", "accept-backup", node.directory, "--yes")[0] == 0
    site.up()
    site.has_all("after the second restore")


@section("Restoring a backup")
def test_backup(site):
    one, two, three = site.nodes.values()
    site.up()
    site.write()
    site.start_traffic()
    assert eventually((one.directory / "generation").exists, 25, 0.1)
    site.down(one)
    back_up(one)
    site.up()
    generation_passed_on(site, one)
    site.write()
    site.in_sync()

    restore(one)
    site.refuses(one, "millrace disk accept-backup")
    before = files_of(one.directory)
    code, said = offline("disk", "accept-backup", one.directory)
    assert code == 0 and "what may be lost" in said and files_of(one.directory) == before, said
    assert offline("disk", "accept-backup", one.directory, "--yes")[0] == 0
    site.up()
    site.replace(one)
    site.has_all("with one restored node")

    # Snapshots of three ages. Node 1 is in sync according to its own, and lacks records that the others have.
    for node in two, three:
        site.write()
        assert eventually(lambda: site.must("partition", "list", "--under-replicated", "--json").strip() == "[]", PATIENCE, 0.2)
        newest_backup = clock()
        node.kill()
        back_up(node)
        site.up()
    site.traffic.await_progress()
    site.down()
    site.traffic.may_lose_since(newest_backup)
    for node in one, two, three:
        restore(node)
        assert offline("disk", "accept-backup", node.directory, "--yes")[0] == 0
    chosen = recover_on_newest(one, two, three)
    site.up()
    for node in {one, two, three} - {chosen}:
        site.replace(node)
    site.has_all("with copies of different ages")
    site.judge_traffic()


@section("Two processes have the same node.id")
def test_duplicate(site):
    site.up()
    site.write()
    site.start_traffic()
    leader, voter, other = site.roles()

    def serves_clients():
        return leader.metadata()["brokers"].get(voter.number) == voter.port

    for original in leader, voter:
        twin = site.extra(original.number, f"twin-of-{original.number}").spawn()
        site.says(twin, f"the other process with node.id {original.number}, at {internal(original)}")
    site.all[-2].kill()
    assert not poll_until(lambda: not serves_clients() or twin.healthy(), 7, 0.2), (
        "the voter keeps its place for longer than a session"
    )
    assert any("two processes have node.id" in n.log() for n in (leader, other)), "another node logs the duplicate"

    voter.pause()
    site.up(twin)
    voter.resume()
    assert eventually(serves_clients, PATIENCE, 0.2), "after a pause the voter gets its place back"
    voter.kill()
    assert eventually(lambda: leader.metadata()["brokers"].get(voter.number) == twin.port, PATIENCE, 0.2), (
        "without the voter the other process takes over"
    )
    site.up(voter)
    assert eventually(serves_clients, PATIENCE, 0.2), "after a restart the voter gets its place back"
    twin.kill()
    site.survives_loss_of(other)
    site.judge_traffic()


@pytest.mark.faults
@pytest.mark.parametrize("lost_voters", [0, 2, 3], ids=["with a quorum", "without a quorum", "without a witness"])
def test_a_displaced_broker_acknowledges_nothing(site, lost_voters):
    broker = site.extra(4, "original", "broker")
    site.up(*site.nodes.values(), broker)
    site.must("topic", "create", "single", "--partitions", 4, "--replication-factor", 1)
    (own,) = eventually(lambda: [p for p, leader in broker.leaders("single").items() if leader == 4], PATIENCE, 0.1)

    def takes_a_record():
        with broker.connect() as c:
            return c.produce("single", batch([b"only here"]), own)[0] == 0

    eventually(takes_a_record, PATIENCE, 0.1)
    broker.pause()
    for n in range(40):  # more changes than the controller sends ahead, so the news of the twin does not wait in a socket
        site.must("topic", "alter", "single", "--set", f"max.message.bytes={100_000 + n}")
    twin = site.extra(4, "twin", "broker")
    site.up(twin)
    for voter in site.roles()[:lost_voters]:
        voter.kill()
    broker.resume()
    assert not poll_until(takes_a_record, 8, 0.1), "an operator could now reset the partition"
    assert not broker.healthy()
    twin.kill()
    site.up()
    eventually(takes_a_record, PATIENCE, 0.1)


@section("Addresses changed")
def test_moved(site):
    site.up()
    site.write()
    site.start_traffic()
    one, two, three = site.nodes.values()
    site.down(two, three)
    two.port, two.internal = free_ports(2)
    site.up(two)
    site.write("moved", replicas=2)
    site.up()
    site.down()
    for node in one, two, three:
        (node.internal,) = free_ports(1)
        node.spawn()
    site.says(one, "controller.quorum.voters")
    site.down()
    site.voters = ""
    site.settings.append(f"controller.quorum.bootstrap.servers={internal(three)}")
    site.up()
    site.has_all("with new addresses")
    site.judge_traffic()


def test_a_name_that_has_led_to_the_wrong_node(site):
    """The relay stands for a name with an outdated DNS entry: open connections stay where they are when it is corrected."""
    one, two, three = site.nodes.values()
    with Relay(two.internal) as name:
        site.voters = site.voters.replace(f":{three.internal}", f":{name.port}")
        three.own.append(f"advertised.listeners=PLAINTEXT://{three.address},CONTROLLER://127.0.0.1:{name.port}")
        for node in one, two, three:
            node.spawn()
        site.says(one, "have the node.id 1, 2, not 1, 2, 3")
        name.target_port = three.internal
        site.up()

        site.down()
        name.target_port = two.internal
        site.up(one, two)
        name.target_port = three.internal
        site.up(three)

        assert eventually(lambda: three.create("t", 3, 3) in (0, 36), PATIENCE, 0.1)
        (partition,) = eventually(lambda: [p for p, leader in three.leaders("t").items() if leader == 3], PATIENCE, 0.1)
        name.cut()
        name.target_port, earlier = two.internal, len(name.clients)
        time.sleep(2)  # for the followers to connect again
        assert len(name.clients) > earlier
        name.target_port = three.internal

        def has_record(node):
            return any(b"later" in segment.read_bytes() for segment in (node.directory / f"t-{partition}").glob("*.log"))

        assert three.connect().produce("t", batch([b"later"]), partition=partition, acks=1)[0] == 0
        eventually(lambda: has_record(one) and has_record(two), 30, 0.2)


@pytest.fixture
def names(site):
    """For each node number, a relay that stands for the DNS name of its internal listener. The site is up."""
    with contextlib.ExitStack() as relays:
        names = {number: relays.enter_context(Relay(node.internal)) for number, node in site.nodes.items()}
        for number, node in site.nodes.items():
            site.voters = site.voters.replace(f":{node.internal}", f":{names[number].port}")
            node.own.append(f"advertised.listeners=PLAINTEXT://{node.address},CONTROLLER://127.0.0.1:{names[number].port}")
            node.own.append("controller.quorum.fetch.timeout.ms=5000")
        site.up()
        site.write()
        yield names


def start_twin(site, node):
    """A cluster of one node with the same cluster id and node id."""
    twin = site.extra(node.number, "twin", settings=["controller.quorum.voters=", f"cluster.id={node.metadata()['cluster']}"])
    site.up(twin)
    return twin


def test_requests_for_the_controller_do_not_run_in_another_cluster(site, names):
    """The address of the leader is reused while its followers still believe in it."""
    leader, follower, _ = site.roles()
    twin = start_twin(site, leader)
    assert twin.create("t", 1, 1) == 0
    names[leader.number].cut()
    names[leader.number].target_port = twin.internal
    ask(follower.connect(60), "DeleteTopics", 5, TopicNames=["t"], TimeoutMs=30_000)
    assert twin.create("t", 1, 1) == 36, "the other cluster keeps its topic"


def test_transaction_markers_do_not_reach_another_cluster(site, names):
    one = site.nodes[1]
    producer = Producer({"bootstrap.servers": one.address, "transactional.id": "x"})
    producer.init_transactions(PATIENCE)
    assert one.create("u", 3, 3) == 0
    coordinator = one.leaders("__transaction_state")[0]
    partition, number = eventually(lambda: [(p, n) for p, n in one.leaders("u").items() if n not in (-1, coordinator)])[0]
    twin = start_twin(site, site.nodes[number])
    assert twin.create("u", 3, 1) == 0
    producer.begin_transaction()
    producer.produce("u", b"committed", partition=partition)
    assert producer.flush(PATIENCE) == 0
    names[number].cut()
    names[number].target_port = twin.internal
    producer.commit_transaction(PATIENCE)

    def end_in(node):
        return node.connect().fetch("u", 0, partition=partition)["high"]

    eventually(lambda: "WriteTxnMarkers" in twin.log() or end_in(twin) > 0, PATIENCE, 0.1)
    assert end_in(twin) == 0, "the other cluster has got no marker"
    names[number].target_port = site.nodes[number].internal
    eventually(lambda: any(end_in(node) >= 2 for node in site.nodes.values()), PATIENCE, 0.2)


def test_a_new_node_at_the_address_of_a_lost_voter(site):
    site.up()
    site.write()
    lost = site.nodes.pop(3)
    site.down(lost)
    heir = site.nodes[4] = site.extra(4, "heir", "broker", [f"controller.quorum.voters={site.voters.rpartition(',')[0]}"])
    heir.internal = lost.internal
    site.up(heir)
    site.write("later")
    site.in_sync("later")


@section("Another cluster answers")
def test_foreign(site):
    site.up()
    site.write()
    site.start_traffic()
    one, two, three = site.nodes.values()
    cluster_id = two.metadata()["cluster"]
    site.down(one)
    stranger = site.extra(1, "stranger", settings=["controller.quorum.voters="])
    stranger.internal = one.internal
    site.up(stranger)
    three.lose_disk()
    three.spawn()
    site.says(three, "the answers name different clusters")
    assert "cluster.id" not in (three.directory / "meta.properties").read_text(), "node 3 has written no cluster id"
    assert eventually(lambda: "another cluster" in two.log(), PATIENCE, 0.1), "node 2 logs the other cluster"
    site.down(three)
    three.own = [f"cluster.id={cluster_id}"]
    three.spawn()
    site.says(three, "a leader of the metadata log")
    site.down(stranger)
    site.up()
    site.has_all("without the other cluster")
    site.judge_traffic()


@section("Everything was restarted")
def test_restarted(site):
    """Only controller.quorum.bootstrap.servers is set: grown from one node, all named from the start, and a separate controller."""

    def bootstrap(*nodes):
        return ["controller.quorum.voters=", "controller.quorum.bootstrap.servers=" + ",".join(map(internal, nodes))]

    one, two, three = site.nodes.values()
    for node in one, two, three:
        node.own = bootstrap(one)
    site.up(one)
    site.up()
    site.replace(two)
    site.replace(three)
    site.write()
    site.start_traffic()
    # They are stored within half a second after the voters have changed. The file has its content twice.
    assert eventually(
        lambda: any(f.read_bytes().count(b"127.0.0.1") == 2 * 3 for f in two.directory.glob("quorum-addresses")), PATIENCE
    ), "node 2 stores the addresses of the voters"
    site.down()
    two.spawn()
    site.says(two, f"needs 2 of the 3 voters: node 1 does not answer at {internal(one)}; node 3 does not answer")
    site.up(two, three)  # without the node that their settings name
    site.up()
    for node in one, two, three:
        node.kill()
    site.up()
    site.has_all("grown from one node")
    site.judge_traffic()

    site.written = {}
    for node in one, two, three:
        node.lose_disk()
        node.own = bootstrap(one, two, three)
    three.own = bootstrap(one, three)
    for node in one, two, three:
        node.spawn()
    site.says(one, "would create a cluster with the voters 1, 2, 3")
    site.down(three)
    three.own = bootstrap(one, two, three)
    site.up()
    assert site.voters_now()[1] == [1, 2, 3], f"three empty bootstrap servers become three voters: {site.voters_now()}"

    for node in one, two, three:
        node.lose_disk()
        node.own = bootstrap(one)
    one.roles, two.roles = "controller", "broker"
    site.up(one, two)
    site.write(replicas=1)
    for stopped in [two], [one, two]:
        site.down(*stopped)
        site.up(one, two)
    site.has_all("with a separate controller")


@section("The nodes refuse each other")
def test_super_users(site):
    site.settings += [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ]
    site.refuses(site.nodes[1], "add User:ANONYMOUS to super.users", code=2)
    alone = site.extra(1, "alone")
    alone.own = ["controller.quorum.voters=", f"controller.quorum.bootstrap.servers=localhost:{alone.internal}"]
    site.up(alone)
    assert "super.users" not in alone.log() and alone.create("t", 1, 1) == 0, "a single node does not refuse itself"
    site.settings.append("super.users=User:ANONYMOUS")
    site.up()
    site.write()
    site.start_traffic()
    site.has_all("with super.users")
    site.judge_traffic()
