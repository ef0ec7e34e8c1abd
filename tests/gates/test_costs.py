"""What requests cost a broker, counted and not timed, against the figures of figures.json: needs no quiet machine.

  instructions   of the broker's process for one request, under callgrind
  allocations, copied bytes, system calls   for one request, by counting_shim.c
  memory         live bytes of the heap for an idle partition and for an idle connection, by the same
Each is the difference of a long and a short run on one connection with one request under way, so that starting, connecting and
asking for metadata cancel out. What a busy machine adds (timers that come due in a long run) goes away when it is counted again:
a figure more than 3 % (or the entry's own `tolerance`) above the file's in three countings fails; one that is as much below is
worth an update: `scripts/test.sh test_requests_cost_no_more -- --update`. Figures hold for the release build by the compiler they
name. Instructions count those of the C and C++ libraries, too, which choose among versions of memcpy and its like by the
processor: on a machine with others than those that the file names, instructions are shown and not compared; what is counted
otherwise is.
"""

import json
import mmap
import pathlib
import platform
import re
import struct
import subprocess
import sys
import tempfile
import time

import pytest

from lib import harness
from lib.harness import Broker, Connection, poll_until
from lib.programs import passes

HERE = pathlib.Path(__file__).resolve().parent

TOLERANCE = 0.03
COUNTINGS = 3
COUNTERS = ("allocations", "frees", "live", "moved", "calls", "waits", "receives", "sends", "writes", "reads", "syncs")
# How a request is asked for, and its short and long run. Values are not random, batches are the same every time.
KIB = ["--value-size", "1024", "--records", "1", "--acks", "1"]
REQUESTS = {
    "produce-1KiB": (["produce", "--topic", "one", *KIB], 200, 1200),
    "produce-16KiB": (["produce", "--topic", "one", "--batch-bytes", "16384", "--acks", "1"], 200, 1200),
    "produce-100-partitions": (["produce", "--topic", "hundred", *KIB, "--partitions-per-request", "100"], 30, 130),
    "fetch-1-partition": (
        ["consume", "--topic", "one", "--from-beginning", "--no-session", "--partition-max-bytes", "1100"],
        200,
        1200,
    ),
    "fetch-100-partitions": (
        ["consume", "--topic", "hundred", "--from-beginning", "--no-session", "--partition-max-bytes", "1100"],
        20,
        80,
    ),
    "fetch-session-64KiB": (["consume", "--topic", "one", "--from-beginning", "--partition-max-bytes", "65536"], 20, 120),
    "offset-commit": (["commits", "--topic", "one"], 200, 1200),
}
CALLGRIND_REQUESTS = ("produce-1KiB", "produce-16KiB", "produce-100-partitions", "fetch-1-partition", "offset-commit")
# Whether a log is in the tail buffer, and what a fetch finds there, depends on the clock. So only one row uses it.
NO_BUFFER = "log.tail.buffer.bytes=0"
BUFFERED = "produce-16KiB-buffered"
IDLE_PARTITIONS = 10_000
IDLE_CONNECTIONS = 500


def perf(broker, arguments, requests):
    one = [] if arguments[0] == "consume" else ["-k", "1", "-d", "1"]
    done = subprocess.run(
        [
            harness.BINARY,
            "perf",
            *arguments,
            *one,
            "--requests",
            str(requests),
            "-b",
            f"127.0.0.1:{broker.port}",
            "--timeout",
            "60",
            "--json",
        ],
        capture_output=True,
        text=True,
        timeout=300,
        stdin=subprocess.DEVNULL,
    )
    if done.returncode:
        raise RuntimeError(f"perf {' '.join(arguments)}: {done.stderr.strip()}")
    return json.loads(done.stdout)


def prepare(broker):
    """The topics, written to once, so that logs are open and there is something to read."""
    # Syncs come by the clock: without them counts are the same every time.
    plain = {"durability": "replicated", "flush.ms": "600000"}
    with Connection(broker.port, timeout=120) as c:
        if c.create_topic("one", 1, configs=plain) or c.create_topic("hundred", 100, configs=plain):
            raise RuntimeError("the topics could not be created")
    perf(broker, ["produce", "--topic", "hundred", *KIB, "--partitions-per-request", "100"], 100)
    perf(broker, ["produce", "--topic", "one", *KIB], 2000)
    perf(broker, ["produce", "--topic", "one", "--batch-bytes", "16384", "--acks", "1"], 600)


class Counts:
    def __init__(self, path):
        path.write_bytes(b"\0" * 8 * 16)
        with path.open("r+b") as f:
            self.map = mmap.mmap(f.fileno(), 0)

    def read(self):
        return dict(zip(COUNTERS, struct.unpack_from(f"={len(COUNTERS)}q", self.map)))


def settled(counts):
    """The counters when nothing has changed for a moment."""
    before = counts.read()
    for _ in range(40):
        time.sleep(0.05)
        now = counts.read()
        if now["live"] == before["live"] and now["allocations"] - before["allocations"] < 50:
            return now
        before = now
    return before


def counting_shim(folder):
    """(Counts, the variables of the process that they count)"""
    shim, file = folder / "shim.so", folder / "counters"
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-fno-builtin", "-o", shim, HERE / "counting_shim.c", "-ldl"], check=True)
    return Counts(file), {"LD_PRELOAD": str(shim), "COUNTING_SHIM": str(file)}


def counted(folder, wanted, figures):
    counts, preload = counting_shim(folder)

    def count(broker, name, arguments, short, long):
        perf(broker, arguments, short)  # the first time differs from the others
        runs = []
        for n in (short, long):
            before = settled(counts)
            perf(broker, arguments, n)
            after = settled(counts)
            runs.append({k: after[k] - before[k] for k in COUNTERS})
        each = {k: (runs[1][k] - runs[0][k]) / (long - short) for k in COUNTERS}
        figures[f"{name}: allocations"] = each["allocations"]
        figures[f"{name}: copied bytes"] = each["moved"]
        figures[f"{name}: system calls"] = each["calls"]

    if not wanted or BUFFERED in wanted:
        with Broker(folder, "buffered").start(environment=preload) as broker:
            prepare(broker)
            count(broker, BUFFERED, REQUESTS["produce-16KiB"][0], 500, 5500)
    with Broker(folder, "counted", settings=[NO_BUFFER]) as broker:
        broker.start(environment=preload)
        prepare(broker)
        for name, request in REQUESTS.items():
            if not wanted or name in wanted:
                count(broker, name, *request)
        if not wanted or "memory" in wanted:
            before = settled(counts)
            with Connection(broker.port, timeout=120) as c:
                for t in range(IDLE_PARTITIONS // 1000):
                    if c.create_topic(f"idle{t}", 1000):
                        raise RuntimeError("an idle topic could not be created")
            figures["memory: heap bytes an idle partition"] = (settled(counts)["live"] - before["live"]) / IDLE_PARTITIONS
            before = settled(counts)
            held = [Connection(broker.port) for _ in range(IDLE_CONNECTIONS)]
            for c in held:
                c.request(harness.API_VERSIONS, 0)
            figures["memory: heap bytes an idle connection"] = (settled(counts)["live"] - before["live"]) / IDLE_CONNECTIONS
            for c in held:
                c.socket.close()
            time.sleep(1)  # closing the connections is work, not idling
            before, began = counts.read(), time.monotonic()
            time.sleep(2)
            figures["idle: waits a second"] = (counts.read()["waits"] - before["waits"]) / (time.monotonic() - began)
        broker.stop()


def callgrind(folder, wanted, figures, settings=(), set_up=lambda broker: None):
    """One broker under callgrind; a dump after each run has the instructions since the one before."""
    with Broker(folder, "callgrind", settings=[NO_BUFFER, *settings]) as broker:
        out = folder / "callgrind.out"
        command = [
            "valgrind",
            "-q",
            "--tool=callgrind",
            f"--callgrind-out-file={out}",
            "--combine-dumps=no",
            "--fair-sched=yes",
            harness.BINARY,
            "server",
        ]
        for setting in broker.settings:
            command += ["--set", setting]
        with broker.log_path.open("ab") as log:
            broker.process = subprocess.Popen(
                command, stdout=log, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, env=harness.OWN_ENVIRONMENT
            )
        if not poll_until(lambda: broker.process.poll() is not None or broker.answers(), 90, 0.1):
            raise RuntimeError(f"the broker does not answer under callgrind:\n{broker.log()[-1000:]}")
        number = 0

        def dumped():
            """Instructions since the last dump."""
            nonlocal number
            subprocess.run(["callgrind_control", "--dump", str(broker.process.pid)], check=True, capture_output=True, timeout=60)
            number += 1
            file = pathlib.Path(f"{out}.{number}")
            if not poll_until(lambda: file.exists() and "totals:" in file.read_text()[-4000:], 30):
                raise RuntimeError(f"callgrind wrote no {file.name}")
            return int(re.search(r"^(?:totals|summary): (\d+)", file.read_text(), re.M).group(1))

        set_up(broker)
        prepare(broker)
        dumped()
        for name in CALLGRIND_REQUESTS:
            if wanted and name not in wanted:
                continue
            arguments, short, long = REQUESTS[name]
            perf(broker, arguments, short)
            dumped()
            runs = []
            for n in (short, long):
                perf(broker, arguments, n)
                runs.append(dumped())
            figures[f"{name}: instructions"] = (runs[1] - runs[0]) / (long - short)
        broker.stop(60)


def environment():
    """What instruction counts depend on besides the sources."""
    version = subprocess.run(["c++", "-dumpfullversion"], capture_output=True, text=True).stdout.strip()
    library = next((p.resolve().name for p in pathlib.Path("/usr/lib").glob("*-linux-gnu*/libstdc++.so.6")), "")
    flags = re.search(r"^flags\s*:(.*)$", pathlib.Path("/proc/cpuinfo").read_text(), re.M)
    known = set(flags.group(1).split()) if flags else set()
    return {
        "compiler": f"g++ {version}, {platform.machine()}",
        "libraries": f"{' '.join(platform.libc_ver())}, {library}",
        "processor": " ".join(f for f in ("sse4_2", "avx2", "erms", "fsrm", "bmi2", "rtm") if f in known),
    }


def limit_of(entry):
    """A count that was nearly zero may not become one."""
    return entry["value"] * (1 + entry.get("tolerance", TOLERANCE)) + 0.05


def too_many(figures, old, same_machine):
    """Figures above their limits."""
    return [
        key
        for key, value in figures.items()
        if key in old["figures"]
        and value > limit_of(old["figures"][key])
        and (same_machine or not key.endswith(": instructions"))
    ]


def count(folder, names, instructions):
    figures = {}
    counted(pathlib.Path(tempfile.mkdtemp(dir=folder)), names, figures)
    if instructions:
        callgrind(pathlib.Path(tempfile.mkdtemp(dir=folder)), names, figures)
    return figures


@pytest.mark.costs
@pytest.mark.alone
@pytest.mark.timeout(900)
def test_requests_cost_no_more(request, folder):
    here, old = environment(), json.loads((HERE / "figures.json").read_text())
    figures = count(folder, [], True)
    if request.config.option.update:
        entries = {key: {**old["figures"].get(key, {}), "value": round(value, 2)} for key, value in figures.items()}
        (HERE / "figures.json").write_text(json.dumps({**here, "figures": entries}, indent=1) + "\n")
        return
    same_machine = all(old.get(k) == v for k, v in here.items())
    if not same_machine:
        print(f"instructions are not compared: counted with {[old.get(k) for k in here]}; here {[*here.values()]}")
    for _ in range(1, COUNTINGS):
        if above := too_many(figures, old, same_machine):
            names = [key.split(":")[0].replace("idle", "memory") for key in above]
            again = count(folder, names, any(key.endswith(": instructions") for key in above))
            figures.update({key: min(figures[key], again[key]) for key in above if key in again})
    assert figures, "something was measured"
    for key, value in figures.items():
        assert key in old["figures"], "it has a figure (--update)"
        entry = old["figures"][key]
        better = value < entry["value"] * (1 - entry.get("tolerance", TOLERANCE)) - 0.05
        print(f"{key}: {value:.1f} (figure {entry['value']:.1f}){'; worth an --update' * better}")
        assert value > 0 or not key.endswith(": instructions"), key
    assert {key: (figures[key], limit_of(old["figures"][key])) for key in too_many(figures, old, same_machine)} == {}


@pytest.mark.costs
@pytest.mark.alone
def test_an_idle_broker():
    passes(sys.executable, "bench/idle", "--millrace", harness.BINARY)


@pytest.mark.speed
@pytest.mark.alone
@pytest.mark.timeout(1800)
@pytest.mark.packages("long")
def test_speed_of_the_http_services():
    passes(sys.executable, "bench/http")
