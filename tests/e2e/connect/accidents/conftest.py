"""Databases, and a group of two workers whose connections can be held."""

import contextlib
import signal

import pytest

from lib.faults.relay import Relay
from lib.harness import Broker, eventually, free_ports, pause
from lib.pipelines.connect import Worker
from lib.pipelines.postgres_capture import clear
from lib.targets.databases import USER, BinlogMariadb, LogicalPostgres, Mysql8

SERVERS = {"postgres": LogicalPostgres, "mariadb": BinlogMariadb, "mysql": Mysql8}


@pytest.fixture(scope="module")
def server(request, tmp_path_factory):
    with SERVERS[request.param](tmp_path_factory.mktemp(request.param)) as started:
        yield started


@pytest.fixture
def db(server):
    """`server` without tables."""
    if server.product == "postgresql":
        clear(server.start())
    else:
        server.start().run(f"DROP DATABASE demo; CREATE DATABASE demo; USE demo; GRANT ALL ON demo.* TO {USER}")
    return server


class Takeover:
    """`first` runs the tasks. The workers reach the broker through `to_broker`; `to_target` is for the test's use."""

    def __init__(self, stack, folder):
        self.to_broker, self.to_target = stack.enter_context(Relay()), stack.enter_context(Relay())
        broker = Broker(folder, settings=["group.min.session.timeout.ms=1000", "group.initial.rebalance.delay.ms=0"])
        self.bootstrap = f"127.0.0.1:{broker.port}"
        (inner,) = free_ports(1)
        broker.settings += [
            f"listeners=PLAINTEXT://127.0.0.1:{broker.port},RELAYED://127.0.0.1:{inner}",
            f"advertised.listeners=PLAINTEXT://127.0.0.1:{broker.port},RELAYED://127.0.0.1:{self.to_broker.port}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,RELAYED:PLAINTEXT",
        ]
        self.to_broker.target_port = inner
        stack.enter_context(broker.start())
        own = ["session.timeout.ms=3000", "consumer.session.timeout.ms=3000", "heartbeat.interval.ms=300"]
        own += ["offset.storage.partitions=1", "status.storage.partitions=1", "offset.flush.interval.ms=100"]
        self.first, self.second = (Worker(folder, f"127.0.0.1:{self.to_broker.port}", own, name) for name in ("first", "second"))
        stack.callback(lambda: [worker.kill() for worker in (self.first, self.second) if worker.process])

    def start(self, standalone=False):
        """A standalone worker has no group that would stop its task when it wakes up."""
        for worker in (self.first, self.second) if standalone else ():
            worker.settings.append(f"connect.offset.storage.file.filename={worker.directory}.offsets")
        self.first.start()

    def replace_first(self, relay):
        """Freezes the first worker once `relay` holds some of its bytes, and starts the second."""
        assert eventually(lambda: relay.held, 30)
        pause(self.first.process)
        self.second.start()

    def wake_first(self):
        self.to_broker.release()
        self.to_target.release()
        self.first.process.send_signal(signal.SIGCONT)


@pytest.fixture
def takeover(folder):
    with contextlib.ExitStack() as stack:
        yield Takeover(stack, folder)
