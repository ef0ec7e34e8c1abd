"""Where a broker listens, what it does when ports are taken, and how much of what arrives it holds in memory."""

import contextlib
import pathlib
import re
import signal
import socket
import struct
import subprocess
import threading
import time

import pytest

from lib.clusters.dev_cluster import free_port_groups
from lib.harness import (
    API_VERSIONS,
    BINARY,
    METADATA,
    OWN_ENVIRONMENT,
    PRODUCE,
    Broker,
    Connection,
    array,
    assert_becomes,
    batch,
    blob,
    eventually,
    free_ports,
    i16,
    i32,
    text,
)
from lib.protocol.configs import BROKER, value

UPLOADS, UPLOAD_MB, LIMIT_MB = 24, 16, 48


def answers(host, port):
    try:
        with Connection(port, 2, host) as c:
            return c.request(API_VERSIONS, 0).i16() == 0
    except OSError, EOFError:
        return False


def has_ipv6():
    try:
        with socket.socket(socket.AF_INET6) as s:
            s.bind(("::1", 0))
            return True
    except OSError:
        return False


def metric(broker, name):
    found = re.search(rf"^{re.escape(name)} (\S+)$", broker.get("/metrics")[1], re.MULTILINE)
    return float(found[1]) if found else None


# --- addresses and ports ---


def test_both_loopback_addresses(folder):
    with Broker(folder, "both") as broker:
        broker.settings[0] = f"listeners=PLAINTEXT://localhost:{broker.port}"
        broker.settings[2] = f"admin.listener=localhost:{broker.admin_port}"
        broker.start()
        assert answers("127.0.0.1", broker.port), "localhost answers at 127.0.0.1"
        if has_ipv6():
            assert answers("::1", broker.port), "localhost answers at ::1"
            with Connection(broker.port, 5, "::1") as c:
                r = c.request(METADATA, 1, array([]))
                told = r.array(lambda: (r.i32(), r.text(), r.i32(), r.text()))
                assert [b[1:3] for b in told] == [("localhost", broker.port)], "clients are told localhost"
            with socket.create_connection(("::1", broker.admin_port), 5) as s:
                s.sendall(b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
                assert s.recv(100).startswith(b"HTTP/1.1 200"), "so do metrics and health"
        assert broker.stop() == 0, "SIGTERM ends it"


def test_without_ipv6(folder, own_network):
    """Defaults, in a network whose loopback device has no ::1."""
    with contextlib.suppress(FileNotFoundError):  # a kernel without IPv6
        pathlib.Path("/proc/sys/net/ipv6/conf/all/disable_ipv6").write_text("1")
    assert not has_ipv6()
    with Broker(folder) as broker:
        broker.settings, broker.port, broker.admin_port = [f"log.dirs={broker.directory}"], 9092, 9644
        assert broker.start().get("/health")[0] == 200, "defaults serve at 127.0.0.1 where there is no IPv6"
        assert broker.stop() == 0


@pytest.mark.alone  # it uses the default admin port
def test_health_asks_the_right_one_of_several_nodes(folder):
    def health(broker):
        command = [BINARY, "health", "--config=/dev/null", *(f"--set={setting}" for setting in broker.settings)]
        return subprocess.run(command, env=OWN_ENVIRONMENT).returncode

    with Broker(folder, "first") as first, Broker(folder, "second") as second:
        for number, broker in ((7, first), (8, second)):
            broker.settings = [f"node.id={number}", *(s for s in broker.settings if not s.startswith("admin."))]
            assert health(broker) == 1, f"node {number} has not started"
            broker.start()
            assert_becomes(lambda: health(broker), 0, f"node {number} serves")
        assert first.stop() == 0
        assert (health(first), health(second)) == (1, 0)


@pytest.mark.alone  # it uses the default admin port
def test_taken_ports(folder):
    with Broker(folder, "first") as first, Broker(folder, "second") as second:
        for broker in (first, second):
            broker.settings = [s for s in broker.settings if not s.startswith("admin.")]
        first.start()
        second.start()
        at = []
        for broker in (first, second):
            # It answers clients a moment before it says so.
            eventually(lambda: "admin http://" in broker.log(), 10)
            told = re.search(r"admin http://(\S+):(\d+) ", broker.log())
            at.append(int(told[2]))
            broker.admin_port = at[-1]
            assert broker.get("/health")[0] == 200, f"{broker.log_path.stem}: metrics are where it says"
            with broker.connect(5) as c:
                assert value(c, BROKER, "1", "admin.listener") == f"localhost:{at[-1]}", (
                    f"{broker.log_path.stem}: so do its settings"
                )
        assert at[0] != at[1], f"a second broker of this machine takes another port for them: {at}"
        assert f"is in use: metrics and health are at localhost:{at[1]}" in second.log(), "and says so"
        code, said = Broker(folder, "third", settings=[f"admin.listener=127.0.0.1:{at[0]}"]).run_to_end()
        assert code == 4 and "admin.listener" in said, f"a port that was configured is not replaced: {(code, said)}"

    with Broker(folder, "patient") as broker, socket.create_server(("127.0.0.1", 0)) as other:
        outgoing = socket.create_connection(other.getsockname(), source_address=("127.0.0.1", broker.port))
        outgoing.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        threading.Timer(0.5, outgoing.close).start()
        assert broker.start().answers(), "a port that an outgoing connection held for half a second"


def test_dev_says_where(folder):
    (port,), (admin,) = free_port_groups(1), free_ports(1)
    command = [BINARY, "dev", "--port", str(port), "--set", f"admin.listener=127.0.0.1:{admin}"]
    with (folder / "dev.log").open("w") as log:
        dev = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True, env=OWN_ENVIRONMENT)
    try:
        told = []
        for line in dev.stdout:
            told.append(line)
            if line.startswith("stop"):
                break
        assert any(f"http://127.0.0.1:{admin}/metrics" in line for line in told), (
            f"millrace dev names the address that was set for metrics: {told}"
        )
    finally:
        dev.send_signal(signal.SIGTERM)
        assert dev.wait(30) == 0, "it ends"


# --- memory ---


def upload(correlation):
    """A produce request that is refused for its size once it is here."""
    body = text(None) + i16(-1) + i32(10000) + array([text("t") + array([i32(0) + blob(batch([bytes(UPLOAD_MB << 20)], crc=0))])])
    frame = i16(PRODUCE) + i16(7) + i32(correlation) + text("e2e") + body
    return i32(len(frame)) + frame


@pytest.mark.alone
def test_many_uploads(folder):
    with Broker(folder, "memory", settings=[f"queued.max.request.bytes={LIMIT_MB << 20}", "loops=2"]) as broker:
        broker.start()
        with broker.connect() as c:
            assert c.create_topic("t") == 0, "a topic"
        before = broker.memory_mb()
        data = upload(5)
        go_on = threading.Event()
        codes = []

        def one():
            with broker.connect(60) as c:
                c.socket.sendall(data[:-1])
                go_on.wait()
                c.socket.sendall(data[-1:])
                correlation, r = c.receive()
                codes.append((correlation, r.array(lambda: (r.text(), r.array(lambda: (r.i32(), r.i16(), r.take(24))[1])))[0][1]))

        threads = [threading.Thread(target=one, daemon=True) for _ in range(UPLOADS)]
        for t in threads:
            t.start()
        time.sleep(2)
        # A buffer grows by copying, to a power of two: for a moment one upload is there twice.
        most = LIMIT_MB + 5 * UPLOAD_MB
        grown = broker.memory_mb("VmHWM") - before
        assert grown < most, f"{UPLOADS} uploads of {UPLOAD_MB} MB that do not end take up {grown:.0f} MB: more than {most}"
        held = metric(broker, "millrace_request_memory_bytes")
        assert held is not None and held >= LIMIT_MB * 7 / 8 * 2**20, "the metrics say how much"
        assert (metric(broker, "millrace_request_memory_stops_total") or 0) > 0, "and that connections were stopped"
        assert "queued.max.request.bytes" in broker.log(), "the log says it"
        began = time.monotonic()
        with broker.connect() as c:
            assert c.produce("t", batch([b"v"]))[0] == 0, "others are served meanwhile"
        assert time.monotonic() - began < 1, "at once"
        go_on.set()
        for t in threads:
            t.join(60)
        assert codes == [(5, [10])] * UPLOADS, "then all of them arrive and are answered"
        assert eventually(lambda: metric(broker, "millrace_request_memory_bytes") == 0, 5), "nothing is held any more"
        turns = dict(
            re.findall(r'^millrace_loop_longest_turn_seconds{loop="([^"]+)"} (\S+)$', broker.get("/metrics")[1], re.MULTILINE)
        )
        assert sorted(turns) == ["control", "loop-0", "loop-1"], "the longest turn of each loop is known"
        assert all(0 < float(v) < 60 for v in turns.values()), f"and is a time: {turns}"
        assert broker.stop() == 0, "SIGTERM ends it"
