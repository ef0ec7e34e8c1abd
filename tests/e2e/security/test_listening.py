#!/usr/bin/env python3
"""Where a broker listens, what it does when ports are taken, and how much of what arrives it holds in memory.

usage: tests/e2e/security/test_listening.py      the binary: $MILLRACE_BIN, else build/release/millrace
"""

import pathlib
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

from admin_answers import BROKER, value
from harness import (API_VERSIONS, BINARY, METADATA, OWN_ENVIRONMENT, PRODUCE, Broker, Checks, Connection, array, batch, blob,
                     eventually, free_ports, i16, i32, text)

UPLOADS, UPLOAD_MB, LIMIT_MB = 24, 16, 48
checks = Checks()


def answers(host, port):
    try:
        with Connection(port, 2, host) as c:
            return c.request(API_VERSIONS, 0).i16() == 0
    except (OSError, EOFError):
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

def both_loopback_addresses(folder):
    with Broker(folder, "both") as broker:
        broker.settings[0] = f"listeners=PLAINTEXT://localhost:{broker.port}"
        broker.settings[2] = f"admin.listener=localhost:{broker.admin_port}"
        broker.start()
        checks.that("localhost answers at 127.0.0.1", answers("127.0.0.1", broker.port))
        if has_ipv6():
            checks.that("localhost answers at ::1", answers("::1", broker.port))
            with Connection(broker.port, 5, "::1") as c:
                r = c.request(METADATA, 1, array([]))
                told = r.array(lambda: (r.i32(), r.text(), r.i32(), r.text()))
                checks.equal("clients are told localhost", [b[1:3] for b in told], [("localhost", broker.port)])
            with socket.create_connection(("::1", broker.admin_port), 5) as s:
                s.sendall(b"GET /health HTTP/1.1\r\n\r\n")
                checks.that("so do metrics and health", s.recv(100).startswith(b"HTTP/1.1 200"))
        checks.equal("SIGTERM ends it", broker.stop(), 0)


def without_ipv6(folder):
    """Defaults, in a network of its own whose loopback device has no ::1."""
    inside = ("echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6 && ip link set lo up && "
              f"exec {sys.executable} {pathlib.Path(__file__).resolve()} --inside {folder}")
    if subprocess.run(["unshare", "-rn", "true"], capture_output=True).returncode != 0:
        print("# no network namespaces here: not tried without IPv6")
        return
    done = subprocess.run(["unshare", "-rn", "sh", "-c", inside], capture_output=True, text=True, timeout=60)
    checks.that("defaults serve at 127.0.0.1 where there is no IPv6", done.returncode == 0, done.stdout + done.stderr)


def inside(folder):
    with Broker(folder, "no-ipv6") as broker:
        broker.settings = [f"log.dirs={broker.directory}"]
        broker.port = 9092
        broker.start()
        broker.admin_port = 9644
        if has_ipv6() or broker.get("/health")[0] != 200 or broker.stop() != 0:
            sys.exit(broker.log())


def taken_ports(folder):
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
            checks.equal(f"{broker.log_path.stem}: metrics are where it says", broker.get("/health")[0], 200)
            with broker.connect(5) as c:
                checks.equal(f"{broker.log_path.stem}: so do its settings", value(c, BROKER, "1", "admin.listener"), f"localhost:{at[-1]}")
        checks.that("a second broker of this machine takes another port for them", at[0] != at[1], at)
        checks.that("and says so", f"is taken: metrics and health are at localhost:{at[1]}" in second.log(), second.log())
        code, said = Broker(folder, "third", settings=[f"admin.listener=127.0.0.1:{at[0]}"]).run_to_end()
        checks.that("a port that was configured is not replaced", code == 4 and "admin.listener" in said, (code, said))

    with Broker(folder, "patient") as broker, socket.create_server(("127.0.0.1", 0)) as other:
        outgoing = socket.create_connection(other.getsockname(), source_address=("127.0.0.1", broker.port))
        outgoing.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        threading.Timer(0.5, outgoing.close).start()
        try:
            broker.start()
            checks.that("a port that an outgoing connection held for half a second", True)
        except RuntimeError as e:
            checks.that("a port that an outgoing connection held for half a second", False, e)


def dev_says_where(folder):
    port, admin = free_ports(2)
    command = [BINARY, "dev", "--port", str(port), "--set", f"admin.listener=127.0.0.1:{admin}"]
    with (folder / "dev.log").open("w") as log:
        dev = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True, env=OWN_ENVIRONMENT)
    try:
        told = []
        for line in dev.stdout:
            told.append(line)
            if line.startswith("stop"):
                break
        checks.that("millrace dev names the address that was set for metrics",
                    any(f"http://127.0.0.1:{admin}/metrics" in line for line in told), told)
    finally:
        dev.send_signal(signal.SIGTERM)
        checks.equal("it ends", dev.wait(30), 0)


# --- memory ---

def upload(correlation):
    """A produce request that is refused for its size once it is here."""
    body = text(None) + i16(-1) + i32(10000) + array([text("t") + array([i32(0) + blob(batch([bytes(UPLOAD_MB << 20)], crc=0))])])
    frame = i16(PRODUCE) + i16(7) + i32(correlation) + text("e2e") + body
    return i32(len(frame)) + frame


def many_uploads(folder):
    with Broker(folder, "memory", settings=[f"queued.max.request.bytes={LIMIT_MB << 20}", "loops=2"]) as broker:
        broker.start()
        with broker.connect() as c:
            checks.equal("a topic", c.create_topic("t"), 0)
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
        checks.that(f"{UPLOADS} uploads of {UPLOAD_MB} MB that do not end take up {grown:.0f} MB", grown < most, f"more than {most}")
        held = metric(broker, "millrace_request_memory_bytes")
        checks.that("the metrics say how much", held is not None and held >= LIMIT_MB * 7 / 8 * 2**20, held)
        checks.that("and that connections were stopped", (metric(broker, "millrace_request_memory_stops_total") or 0) > 0)
        checks.that("the log says it", "queued.max.request.bytes" in broker.log(), broker.log()[-500:])
        began = time.monotonic()
        with broker.connect() as c:
            checks.equal("others are served meanwhile", c.produce("t", batch([b"v"]))[0], 0)
        checks.that("at once", time.monotonic() - began < 1, time.monotonic() - began)
        go_on.set()
        for t in threads:
            t.join(60)
        checks.equal("then all of them arrive and are answered", codes, [(5, [10])] * UPLOADS)
        checks.that("nothing is held any more", eventually(lambda: metric(broker, "millrace_request_memory_bytes") == 0, 5))
        turns = dict(re.findall(r'^millrace_loop_longest_turn_seconds{loop="([^"]+)"} (\S+)$', broker.get("/metrics")[1], re.MULTILINE))
        checks.equal("the longest turn of each loop is known", sorted(turns), ["control", "loop-0", "loop-1"])
        checks.that("and is a time", all(0 < float(v) < 60 for v in turns.values()), turns)
        checks.equal("SIGTERM ends it", broker.stop(), 0)


def main():
    if sys.argv[1:2] == ["--inside"]:
        return inside(pathlib.Path(sys.argv[2]))
    folder = pathlib.Path(tempfile.mkdtemp(prefix="listening-"))
    for part in (both_loopback_addresses, without_ipv6, taken_ports, dev_says_where, many_uploads):
        with checks.group(part.__name__):
            part(folder)
    if checks.failed:
        print(f"# logs are in {folder}", flush=True)
    else:
        shutil.rmtree(folder, ignore_errors=True)
    checks.finish()


if __name__ == "__main__":
    main()
