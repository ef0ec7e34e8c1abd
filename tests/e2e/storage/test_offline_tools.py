"""`disk repair`, `disk adopt` and `disk replay-journal` after a crash: they lose no record and bring back no deleted one."""

import json
import os
import re
import shutil

import pytest

from lib.clients.disk_client import flip
from lib.clusters.site import offline
from lib.harness import Broker, array, batch, eventually, i32, text

EXIT_USAGE = 2
ALTER_REPLICA_LOG_DIRS = 34
COUNT, START = 50, 15
SEGMENT = f"t-0/{0:020}.log"


def with_two_directories(folder):
    return Broker(folder, settings=[f"log.dirs={folder / 'broker-data'},{folder / 'second'}"])


def move_to_the_other_directory(folder):
    """Returns the partition directory in its new place."""
    (old,) = folder.glob("*/t-0")
    return old.rename(folder / ("broker-data" if old.parent.name == "second" else "second") / "t-0")


def move_online(broker, target):
    with broker.connect() as c:
        c.request(ALTER_REPLICA_LOG_DIRS, 1, array([text(str(target)) + array([text("t") + array([i32(0)])])]))
    eventually(lambda: list(broker.folder.glob("*/t-0*")) == [target / "t-0"], 30)


def leave_pending_records(broker):
    """After a crash, the broker starts once while the partition directory is away."""
    partition = broker.directory / "t-0"
    away = partition.rename(broker.folder / "t-0")
    broker.start().stop()
    assert list(broker.directory.glob("pending-*"))
    return away.rename(partition)


def remove_topic_id(partition):
    (partition / "partition.metadata").unlink()


def flip_topic_id(partition):
    """Flips one bit of partition.metadata, so that the file still has a valid id."""
    file = partition / "partition.metadata"
    content = bytearray(file.read_bytes())
    first = content.index(b"topic_id: ") + len("topic_id: ")
    at = next(i for i in range(first, first + 21) if chr(content[i] ^ 1).isalnum())
    content[at] ^= 1
    file.write_bytes(content)


def must(*arguments):
    code, said = offline(*arguments)
    assert code == 0, f"{arguments}: {said}"
    return said


def create_topic(broker):
    """Returns the topic's id."""
    with broker.connect() as c:
        assert c.create_topic("t") == 0
    return re.search(r"[\w-]{22}", must("topic", "describe", "t", "-b", f"127.0.0.1:{broker.port}")).group()


def write_and_delete(broker):
    with broker.connect() as c:
        for i in range(COUNT):
            assert c.produce("t", batch([b"%03d" % i]))[0] == 0
    must("topic", "delete-records", "t", "--before", START, "--yes", "-b", f"127.0.0.1:{broker.port}")


def served(broker):
    """Starts the broker, and returns the offsets that a consumer reads from the beginning."""
    with broker.start().connect() as c:
        eventually(lambda: c.list_offset("t", -2)[0] == 0)
        return [offset for offset, _ in c.read_values("t", c.list_offset("t", -2)[-1])]


def cut_like_a_power_failure(broker):
    """The end of the segment is lost. The journal has these records."""
    os.truncate(broker.directory / SEGMENT, 30 * len(batch([b"000"])))


@pytest.mark.parametrize("lost", ["log-start-offset-checkpoint", "topic-id-checkpoint"])
def test_a_repair_keeps_deleted_records_deleted(folder, lost):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        (broker.directory / lost).unlink()
        flip(broker.directory / SEGMENT, 31 * len(batch([b"000"])) - 2)
        must("disk", "repair", broker.directory / "t-0", "--skip-damaged", "--yes")
        assert served(broker) == [offset for offset in range(START, COUNT) if offset != 30]


@pytest.mark.parametrize("has_topic_id", [False, True])
@pytest.mark.parametrize("start", [0, START])
def test_a_directory_is_adopted_in_its_own_place(folder, has_topic_id, start):
    with Broker(folder).start() as broker:
        adopt = ["disk", "adopt", broker.directory / "t-0", f"--topic-id={create_topic(broker)}", "--yes"]
        write_and_delete(broker)
        broker.kill()
        cut_like_a_power_failure(broker)
        if not has_topic_id:
            (broker.directory / "t-0/partition.metadata").unlink()
        code, said = offline(*adopt)
        assert code == EXIT_USAGE and f"--log-start-offset {START}" in said, said
        assert offline(*adopt, "--log-start-offset", COUNT + 1)[0] == EXIT_USAGE
        must(*adopt, "--log-start-offset", start)
        assert served(broker) == list(range(start, COUNT))


def test_adopting_a_shorter_log_names_the_missing_offsets(folder):
    with Broker(folder).start() as broker:
        topic_id = create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        cut_like_a_power_failure(broker)
        said = must("disk", "adopt", broker.directory / "t-0", f"--topic-id={topic_id}", "--log-start-offset", START, "--yes")
        assert "offsets 30 to 49 were written" in said


def test_the_log_start_is_printed_for_a_directory_without_a_topic_id(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        (broker.directory / "t-0/partition.metadata").unlink()
        assert f"t-0 has the log start offset {START}" in must("disk", "replay-journal", broker.directory)


def test_adopting_uses_pending_records(folder):
    with Broker(folder).start() as broker:
        topic_id = create_topic(broker)
        write_and_delete(broker)
        broker.kill()
        cut_like_a_power_failure(broker)
        partition = broker.directory / "t-0"
        away = partition.rename(folder / "t-0")
        offline("disk", "replay-journal", broker.directory)
        said = must("disk", "adopt", away.rename(partition), f"--topic-id={topic_id}", "--log-start-offset", START, "--yes")
        assert f"offsets {START} to {COUNT}," in said
        assert served(broker) == list(range(START, COUNT))
        assert not list(broker.directory.glob("pending-*"))


@pytest.mark.parametrize("was_moved_away", [False, True])
def test_a_directory_is_complete_after_replaying_the_journal(folder, was_moved_away):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        assert "stop the broker first" in offline("disk", "replay-journal", broker.directory)[1]
        broker.kill()
        cut_like_a_power_failure(broker)
        partition, kept = broker.directory / "t-0", folder / "t-0"
        assert "not a data directory" in offline("disk", "replay-journal", partition)[1]
        if was_moved_away:
            partition.rename(kept)
            code, said = offline("disk", "replay-journal", broker.directory)
            assert code != 0 and "Move that directory back" in said, said
            kept.rename(partition)
        (report,) = json.loads(must("disk", "replay-journal", broker.directory, "--output", "json"))
        assert report["log_start_offsets"] == {"t-0": START}

        partition.rename(kept)
        shutil.rmtree(broker.directory)
        topic_id = create_topic(broker.start())
        broker.stop()
        shutil.rmtree(partition, ignore_errors=True)
        must("disk", "adopt", kept.rename(partition), f"--topic-id={topic_id}", "--log-start-offset", START, "--yes")
        assert served(broker) == list(range(START, COUNT))


@pytest.mark.parametrize("ending", ["stop", "kill"])
def test_a_moved_directory_is_repaired_only_after_its_offsets_have_followed(folder, ending):
    with with_two_directories(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        getattr(broker, ending)()
        partition = move_to_the_other_directory(folder)
        flip(partition.parent / SEGMENT, 31 * len(batch([b"000"])) - 2)
        repair = ["disk", "repair", partition, "--skip-damaged", "--yes"]
        code, said = offline(*repair)
        assert code == EXIT_USAGE and "was moved or copied here" in said, said
        assert "offsets 30 to 30" in must(*repair, "--force", "--dry-run")
        broker.start().stop()
        must(*repair)
        # After a crash, the journal has the damaged record.
        assert served(broker) == [offset for offset in range(START, COUNT) if offset != 30 or ending == "kill"]


def test_a_log_start_from_an_earlier_stay_is_not_trusted(folder):
    with with_two_directories(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        (first,) = folder.glob("*/t-0")
        target = folder / ("broker-data" if first.parent.name == "second" else "second")
        move_online(broker, target)
        must("topic", "delete-records", "t", "--before", 25, "--yes", "-b", f"127.0.0.1:{broker.port}")
        broker.stop()
        partition = move_to_the_other_directory(folder)
        flip(partition / f"{START:020}.log", (31 - START) * len(batch([b"000"])) - 2)  # the copy began at the log start
        code, said = offline("disk", "repair", partition, "--skip-damaged", "--yes")
        assert code == EXIT_USAGE and "was moved or copied here" in said, said


def test_a_repair_that_leaves_nothing_can_be_repeated(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        with broker.connect() as c:
            assert c.produce("t", batch([b"000"]))[0] == 0
        broker.stop()
        flip(broker.directory / SEGMENT, len(batch([b"000"])) - 2)
        repair = ["disk", "repair", broker.directory / "t-0", "--drop-from-damage", "--yes"]
        assert "the log ends at offset 0" in must(*repair)
        assert "no record is damaged or missing" in must(*repair)


def test_each_damaged_batch_is_reported_once(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        for offset in 30, COUNT - 1:
            flip(broker.directory / SEGMENT, (offset + 1) * len(batch([b"000"])) - 2)
        code, said = offline("verify", "disk", broker.directory)
        assert code != 0 and "compacted" not in said, said
        said = must("disk", "repair", broker.directory / "t-0", "--skip-damaged", "--dry-run")
        assert re.findall(r"^  (.*?):", said, re.M) == [f"offsets {n} to {n} (1 offset)" for n in (30, COUNT - 1)], said


def test_pending_records_are_not_written_again_after_a_repair(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        with broker.start().connect() as c:
            eventually(lambda: c.produce("t", batch([b"new"]))[0] == 0)
        broker.kill()
        partition = leave_pending_records(broker)
        # After the repair, the segment ends exactly where the pending batch was.
        flip(broker.directory / SEGMENT, COUNT * len(batch([b"000"])) - 2)
        must("disk", "repair", partition, "--skip-damaged", "--yes")
        assert served(broker) == [*range(START, COUNT - 1), COUNT]


def test_the_log_start_of_a_moved_directory_is_printed(folder):
    with with_two_directories(folder).start() as broker:
        topic_id = create_topic(broker)
        write_and_delete(broker)
        broker.kill()
        partition = move_to_the_other_directory(folder)
        os.truncate(partition.parent / SEGMENT, 30 * len(batch([b"000"])))
        assert f"t-0 has the log start offset {START}" in must("disk", "replay-journal", broker.directory, folder / "second")
        said = must("disk", "adopt", partition, f"--topic-id={topic_id}", "--yes")
        assert f"offsets 0 to {COUNT}," in said and "repeat this command with --log-start-offset" in said, said


def test_pending_records_are_no_damage_and_survive_a_repair(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.kill()
        cut_like_a_power_failure(broker)
        partition = leave_pending_records(broker)
        must("verify", "disk", partition)
        assert "no record is damaged or missing" in must("disk", "repair", partition, "--skip-damaged", "--yes")
        assert served(broker) == list(range(START, COUNT))


@pytest.mark.parametrize("replay", [False, True])
def test_pending_records_reach_a_directory_without_a_topic_id(folder, replay):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.kill()
        cut_like_a_power_failure(broker)
        remove_topic_id(leave_pending_records(broker))
        if replay:
            assert f"t-0 has the log start offset {START}" in must("disk", "replay-journal", broker.directory)
        assert served(broker) == list(range(START, COUNT))


def test_replaying_the_journal_stops_at_a_damaged_pending_file(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.kill()
        leave_pending_records(broker)
        (pending,) = broker.directory.glob("pending-*")
        flip(pending, 100)
        code, said = offline("disk", "replay-journal", broker.directory)
        assert code != 0 and f"{pending.name} is damaged" in said, said


def test_a_damaged_pending_file_keeps_its_partition_offline(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.kill()
        leave_pending_records(broker)
        (pending,) = broker.directory.glob("pending-*")
        flip(pending, 100)
        with broker.start().connect() as c:
            assert c.list_offset("t", -2)[0] != 0
        broker.stop()
        pending.unlink()
        assert served(broker) == list(range(START, COUNT))


def test_the_newest_records_reach_a_directory_that_was_adopted_elsewhere(folder):
    with with_two_directories(folder).start() as broker:
        topic_id = create_topic(broker)
        broker.stop()
        assert served(broker) == []  # in the next leader epoch
        write_and_delete(broker)
        broker.kill()
        partition = move_to_the_other_directory(folder)
        os.truncate(partition.parent / SEGMENT, 30 * len(batch([b"000"])))
        must("disk", "adopt", partition, f"--topic-id={topic_id}", "--log-start-offset", START, "--yes")
        assert served(broker) == list(range(START, COUNT))


@pytest.mark.parametrize("hide_topic", [remove_topic_id, flip_topic_id])
def test_the_log_start_follows_a_moved_directory_without_a_topic_id(folder, hide_topic):
    with with_two_directories(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        hide_topic(move_to_the_other_directory(folder))
        for stop in broker.kill, broker.stop, broker.stop:
            assert served(broker) == list(range(START, COUNT))
            stop()


@pytest.mark.parametrize("hide_topic", [remove_topic_id, flip_topic_id])
def test_a_shortened_log_is_noticed_in_a_moved_directory_without_a_topic_id(folder, hide_topic):
    with with_two_directories(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        partition = move_to_the_other_directory(folder)
        hide_topic(partition)
        os.truncate(partition.parent / SEGMENT, 30 * len(batch([b"000"])))
        for stop in broker.kill, broker.stop:
            with broker.start().connect() as c:
                assert c.list_offset("t", -2)[0] != 0
            stop()
        assert f"offsets 30 to {COUNT - 1}" in must("disk", "repair", partition, "--skip-damaged", "--yes")


def is_offline(broker):
    """Starts and stops the broker."""
    with broker.start().connect() as c:
        error = c.list_offset("t", -2)[0]
    broker.stop()
    return error != 0


@pytest.mark.parametrize("ending", ["stop", "kill"])
def test_an_empty_directory_that_a_move_leaves_behind_is_ignored(folder, ending):
    with with_two_directories(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        getattr(broker, ending)()
        (old,) = folder.glob("*/t-0")
        partition = move_to_the_other_directory(folder)
        old.mkdir()
        if ending == "kill":
            os.truncate(partition.parent / SEGMENT, 30 * len(batch([b"000"])))
        assert served(broker) == list(range(START, COUNT))
        assert list(folder.glob("*/t-0*")) == [partition]


@pytest.mark.parametrize("topic_id_stays", [False, True])
def test_the_newest_records_wait_for_files_that_were_moved_out_of_their_directory(folder, topic_id_stays):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.kill()
        cut_like_a_power_failure(broker)
        partition = broker.directory / "t-0"
        away = partition.rename(folder / "t-0")
        partition.mkdir()
        if topic_id_stays:
            shutil.copy(away / "partition.metadata", partition)
        assert "Move that directory back" in offline("disk", "replay-journal", broker.directory)[1]
        assert is_offline(broker)
        shutil.copytree(away, partition, dirs_exist_ok=True)
        assert served(broker) == list(range(START, COUNT))


def test_a_partition_whose_records_were_all_deleted_waits_for_its_directory(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        must("topic", "delete-records", "t", "--before", COUNT, "--yes", "-b", f"127.0.0.1:{broker.port}")
        broker.stop()
        commit_file = (broker.directory / "commit-file").read_bytes()
        with broker.start().connect() as c:
            eventually(lambda: c.produce("t", batch([b"new"]))[0] == 0)
        broker.kill()
        (broker.directory / "commit-file").write_bytes(commit_file)  # it may be 50 ms behind
        away = (broker.directory / "t-0").rename(folder / "t-0")
        assert is_offline(broker)
        away.rename(broker.directory / "t-0")
        assert served(broker) == [COUNT]


@pytest.mark.parametrize("ending", ["stop", "kill"])
def test_a_moved_directory_whose_old_disk_is_lost_needs_consent_after_a_crash(folder, ending):
    with with_two_directories(folder).start() as broker:
        topic_id = create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        assert served(broker) == list(range(START, COUNT))
        getattr(broker, ending)()
        partition = move_to_the_other_directory(folder)
        shutil.rmtree(folder / "second")
        if ending == "kill":
            assert is_offline(broker) and is_offline(broker)
            assert "moved here after a crash" in broker.log()
            must("disk", "adopt", partition, f"--topic-id={topic_id}", "--yes")
        assert served(broker)[-1] == COUNT - 1


def test_a_moved_directory_waits_while_its_old_disk_cannot_be_read(folder):
    with with_two_directories(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        assert (folder / "second/t-0").exists()  # the metadata log is in the other directory
        broker.kill()
        os.truncate(move_to_the_other_directory(folder).parent / SEGMENT, 30 * len(batch([b"000"])))
        unmounted = (folder / "second").rename(folder / "unmounted")
        (folder / "second").touch()
        assert is_offline(broker)
        (folder / "second").unlink()
        unmounted.rename(folder / "second")
        assert served(broker) == list(range(START, COUNT))


def test_a_moved_directory_with_a_torn_topic_id_stays_in_its_place(folder):
    with with_two_directories(folder).start() as broker:
        topic_id = create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        partition = move_to_the_other_directory(folder)
        os.truncate(partition / "partition.metadata", 20)
        assert is_offline(broker) and f"run `millrace disk adopt` with --log-start-offset {START}" in broker.log()
        must("disk", "adopt", partition, f"--topic-id={topic_id}", "--log-start-offset", START, "--yes")
        assert served(broker) == list(range(START, COUNT))


def test_a_directory_without_a_topic_id_can_be_moved_back(folder):
    with with_two_directories(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        move_to_the_other_directory(folder)
        assert served(broker) == list(range(START, COUNT))
        with broker.connect() as c:  # this makes the old directory write its commit file, but not its checkpoints
            assert c.create_topic("other", 2) == 0
        eventually(lambda: "removed" in must("dump", folder / "second/commit-file"))
        broker.kill()
        remove_topic_id(move_to_the_other_directory(folder))
        assert served(broker) == list(range(START, COUNT))


def test_the_tools_report_pending_records_that_do_not_fit(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        with broker.start().connect() as c:
            eventually(lambda: c.produce("t", batch([b"new"]))[0] == 0)
        broker.kill()
        partition = leave_pending_records(broker)
        os.truncate(broker.directory / SEGMENT, 30 * len(batch([b"000"])))
        assert "are not restored from" in must("disk", "replay-journal", broker.directory)
        assert "are not restored from" in must("disk", "repair", partition, "--skip-damaged", "--yes")


def test_a_damaged_pending_file_stops_the_repair_of_its_own_partition_only(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        with broker.connect() as c:
            assert c.create_topic("other") == 0
            eventually(lambda: c.produce("other", batch([b"000"]))[0] == 0)
        broker.kill()
        partition = leave_pending_records(broker)
        (pending,) = broker.directory.glob("pending-*")
        flip(pending, 100)
        must("disk", "repair", broker.directory / "other-0", "--skip-damaged", "--yes")
        code, said = offline("disk", "repair", partition, "--skip-damaged", "--yes")
        assert code != 0 and f"{pending.name} is damaged" in said, said


def test_a_flipped_bit_in_the_topic_id_does_not_hide_the_log_start(folder):
    with Broker(folder).start() as broker:
        topic_id = create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        flip_topic_id(broker.directory / "t-0")
        assert f"t-0 has the log start offset {START}" in must("disk", "replay-journal", broker.directory)
        code, said = offline("disk", "adopt", broker.directory / "t-0", f"--topic-id={topic_id}", "--yes")
        assert code == EXIT_USAGE and f"--log-start-offset {START}" in said, said


def test_verify_reports_lost_topic_ids(folder):
    with Broker(folder).start() as broker:
        create_topic(broker)
        write_and_delete(broker)
        broker.stop()
        for file in broker.directory.glob("topic-id-checkpoint*"):
            file.unlink()
        code, said = offline("verify", "disk", broker.directory)
        assert code != 0 and "topic-id-checkpoint: is lost" in said, said
