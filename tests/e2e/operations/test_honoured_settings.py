"""A setting on which data or availability could depend is honoured or rejected."""

import time

import pytest

from lib.clients.disk_client import delete_topic
from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.clusters.site import offline
from lib.harness import Broker, eventually

BROKER, INVALID_CONFIG, POLICY_VIOLATION = 4, 40, 44


def test_unsupported_values_are_rejected_at_run_time(broker):
    defaults = {"remote.storage.enable": "false", "local.retention.ms": "-2", "remote.log.copy.disable": "false"}
    with broker.connect() as c:
        assert c.create_topic("t", configs={"remote.storage.enable": "true"}) == INVALID_CONFIG
        assert c.create_topic("t", configs=defaults) == 0
        assert c.alter_config("t", {"remote.storage.enable": " TRUE"}) == INVALID_CONFIG
        for key in "cordoned.log.dirs", "principal.builder.class", "retention.ms", "log.retention.days", "share.isolation.level":
            assert c.alter_config("", {key: "1"}, kind=BROKER) == INVALID_CONFIG, key
        for key in "log.min.insync.replicas", "log.durabilty", "retention.hours", " LOG.RETENTION.MS":
            assert c.alter_config("", {key: "1"}, kind=BROKER) == INVALID_CONFIG, key
        assert eventually(lambda: c.find_coordinator("g") and c.alter_config("__consumer_offsets", {"segment.ms": "60000"}) == 0)
        assert c.alter_config("__consumer_offsets", {"cleanup.policy": "delete"}) == INVALID_CONFIG
        assert c.alter_config("", {"cordoned.log.dirs": "", "acme.plugin": "1"}, kind=BROKER) == 0


def test_no_command_takes_away_the_state_of_the_coordinators_or_all_connections(broker):
    with broker.connect() as c:
        assert c.create_topic("t") == 0
        assert eventually(lambda: c.find_coordinator("g") and c.commit_offset("g", "t", 7) == 0)
        assert delete_topic(c, "__consumer_offsets") == POLICY_VIOLATION
        code, said = offline("topic", "add-partitions", "__consumer_offsets", "-p", 99, "-b", f"127.0.0.1:{broker.port}")
        assert code != 0 and "cannot get more partitions" in said, said
        for key in "max.connections", "max.connections.per.ip", "max.connection.creation.rate":
            assert c.alter_config("", {key: "0"}, kind=BROKER) == INVALID_CONFIG, key
    with broker.connect() as c:
        assert c.committed_offset("g", "t")[1] == 7


@pytest.mark.parametrize(
    "setting",
    [
        "remote.log.storage.system.enable=true",
        "transaction.two.phase.commit.enable=true",
        "log.message.timestamp.difference.max.ms=1000",
        "confluent.value.schema.validation=true",
    ],
)
def test_unsupported_values_stop_the_start(folder, setting):
    broker = Broker(folder, settings=[setting])
    broker.spawn()
    assert eventually(lambda: broker.process.poll() is not None or broker.answers(), 30)
    assert broker.process.poll() == 2 and setting.split("=")[0] in broker.log()


@pytest.mark.settings(
    "remote.log.storage.system.enable=False",
    "log.message.timestamp.difference.max.ms=9223372036854775807",
    "group.coordinator.background.threads=2",
    "add.partitions.to.txn.retry.backoff.ms=20",
    "add.partitions.to.txn.retry.backoff.max.ms=100",
    "follower.fetch.last.tiered.offset.enable=false",
    "share.coordinator.cached.buffer.max.bytes=1048588",
    "max.decompressed.message.bytes=2147483639",
    "log.remote.copy.lag.ms=0",
    "log.remote.copy.lag.bytes=-1",
    "group.streams.assignors=sticky",
    "group.streams.rack.aware.assignment.tags=",
    "sasl.oauthbearer.allow.unverified.audience=false",
    "sasl.oauthbearer.allow.unverified.issuer=false",
)
def test_defaults_of_unsupported_keys_are_accepted(broker):
    assert "without effect" in broker.log()


def test_fetch_timeout_of_the_quorum(folder):
    cluster = Cluster(folder, Loopback(), 3, ["loops=1", "controller.quorum.fetch.timeout.ms=4000"])
    cluster.start()
    assert cluster.ready(60)
    leader = cluster.nodes[cluster.nodes[1].quorum()[1]]
    other = cluster.nodes[leader.number % 3 + 1]
    before, began = len(other.log()), time.monotonic()
    leader.pause()
    assert eventually(lambda: "leads the metadata log" in other.log()[before:], 60)
    assert time.monotonic() - began > 3, "with the default, an election begins after at most two seconds"
