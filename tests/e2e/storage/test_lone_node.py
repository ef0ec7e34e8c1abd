"""A node without peers notices by itself that its disk is missing, or that its clock is wrong."""

import shutil

from lib.faults.shimmed import WrongClock
from lib.harness import Broker, assert_becomes, batch, eventually


def start_with_record(broker, **how):
    with broker.start(**how).connect() as c:
        c.create_topic("t")
        c.produce("t", batch([b"kept"]))


def test_an_empty_mount_point_founds_no_cluster(folder):
    home = {"XDG_STATE_HOME": str(folder / "state")}
    with Broker(folder) as broker:
        start_with_record(broker, environment=home)
        broker.stop()
        disk = broker.directory.rename(folder / "unmounted")
        broker.directory.mkdir()
        code, said = broker.run_to_end(environment=home)
        assert code not in (0, "still running") and "not mounted" in said
        broker.directory.rmdir()
        disk.rename(broker.directory)
        assert broker.start(environment=home).connect().read_values("t") == [(0, b"kept")]
        broker.stop()
        shutil.rmtree(broker.directory)
        assert broker.start(environment=home).connect().create_topic("t") == 0, "removing the directory begins anew"


def test_a_start_with_a_wrong_clock_deletes_nothing(folder):
    clock = WrongClock(folder)
    with Broker(folder, settings=["log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0"]) as broker:
        start_with_record(broker)
        eventually((broker.directory / "last-clock").exists)
        clock.set(days_ahead=30)
        for _ in range(2):
            broker.stop()
            broker.start(environment=clock.environment)
            eventually(lambda: "deletion_suspended" in broker.get("/health")[1])
            assert broker.connect().read_values("t") == [(0, b"kept")]
        assert "last-clock" in broker.get("/health")[1]
        broker.stop()
        (broker.directory / "last-clock").unlink()
        c = broker.start(environment=clock.environment).connect()
        assert_becomes(lambda: c.list_offset("t", -2)[2], 1, "the operator has confirmed the time")
