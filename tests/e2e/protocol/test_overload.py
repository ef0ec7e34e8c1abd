"""What hostile clients cost a broker: requests of many small elements, highly compressed batches, connections that do not log in,
idle connections, and a flood of new and slow ones. docs/reference/limits.md has the figures.

The long form has the full sizes, and also judges CPU time and latency. It needs 20,000 file descriptors and a quiet machine.
"""

import contextlib
import gzip
import mmap
import multiprocessing
import socket
import struct
import subprocess
import time

import lz4.frame
import pytest
import zstandard
from kafka.codec import snappy_encode

from lib.certificates import Authority
from lib.harness import API_VERSIONS, ROOT, Broker, Connection, batch, free_ports, i32, poll_until, record
from lib.protocol.messages import APIS, Codec, ask, send

KIB, MIB = 1 << 10, 1 << 20

pytestmark = [pytest.mark.usefixtures("many_descriptors"), pytest.mark.filterwarnings("ignore:This process .* is multi-threaded")]


class Heap:
    """Starts a broker with tests/gates/counting_shim.c, which counts its allocated bytes."""

    LIVE, PEAK = 2, 11

    def __init__(self, broker):
        shim, file = broker.folder / "shim.so", broker.log_path.with_suffix(".counters")
        if not shim.exists():
            subprocess.run(
                ["cc", "-O2", "-shared", "-fPIC", "-fno-builtin", "-o", shim, ROOT / "tests/gates/counting_shim.c"], check=True
            )
        file.write_bytes(bytes(128))
        with file.open("r+b") as opened:
            self.counters = memoryview(mmap.mmap(opened.fileno(), 0)).cast("q")
        broker.start(environment={"LD_PRELOAD": str(shim), "COUNTING_SHIM": str(file)})

    def peak_during(self, action):
        before = self.counters[self.PEAK] = self.counters[self.LIVE]
        action()
        return self.counters[self.PEAK] - before


def dense_requests(api, version, size):
    """For each array of the request, at any depth: (its name, a body of `size` bytes that is full of its smallest elements)."""
    codec = Codec(api, "request", version)

    def starts(kind, before):
        for f in codec.fields(kind):
            if f.is_array:
                element = codec.write(f.kind, {} if f.kind in codec.structs else b"" if f.kind in ("string", "uuid") else 0)
                count = size // len(element)
                yield f.name, before + codec.length(range(count + 1), i32) + element * count + b"\x80" * len(element)
            if f.kind in codec.structs:
                yield from starts(
                    f.kind, before + (codec.length([0], i32) if f.is_array else b"\1" * bool(codec.has_null_marker(f)))
                )
            before += (
                codec.length([], i32) if f.is_array else b"\xff" if codec.has_null_marker(f) else codec.write(f.kind, f.default())
            )

    return starts("", b"\0" * codec.flexible)


@pytest.mark.parametrize(
    "long",
    [
        pytest.param(False, id="short"),
        pytest.param(True, id="long", marks=[pytest.mark.speed, pytest.mark.timeout(1800), pytest.mark.alone]),
    ],
)
def test_decoding(folder, long):
    """The requests end with a malformed byte, so no handler runs: this is the memory before authorization."""
    with Broker(folder, "decoding", settings=["loops=1"]) as broker:
        heap = Heap(broker)

        def refused(key, version, body):
            with broker.connect(30) as c:
                c.send(key, version, body)
                assert c.end() == b"", key

        with broker.connect(30) as c:
            served = {a["ApiKey"]: a["MaxVersion"] for a in ask(c, "ApiVersions", 0)["ApiKeys"]}
            names = [{"Name": str(i)} for i in range(20_000)]
            assert len(ask(c, "Metadata", 12, Topics=names, AllowAutoTopicCreation=False)["Topics"]) == len(names), (
                "a request for 20,000 short names is served"
            )
        for size in (8 * KIB, 200 * KIB, 2 * MIB) if long else (200 * KIB,):
            refused(3, 12, b"\0" + b"\x80" * size)  # the loop's receive buffers exist now
            peaks = [
                (heap.peak_during(lambda: refused(api.key, served[api.key], body)), f"{api.name}.{name}")
                for api in APIS.values()
                if api.key in served and Codec(api, "request", served[api.key]).flexible
                for name, body in dense_requests(api, served[api.key], size)
            ]
            peak, name = max(peaks)
            assert peak <= max(MIB, 8 * size) + MIB, (
                f"{len(peaks)} kinds of requests of {size // KIB} KiB take at most {peak // KIB} KiB, {peak / size:.1f} times "
                f"their size ({name})"
            )  # with a receive buffer of another size


@pytest.mark.parametrize(
    "long",
    [
        pytest.param(False, id="short"),
        pytest.param(True, id="long", marks=[pytest.mark.speed, pytest.mark.timeout(1800), pytest.mark.alone]),
    ],
)
def test_compression(folder, long):
    size = (90 if long else 16) * MIB
    codecs = {
        "gzip": gzip.compress,
        "snappy": snappy_encode,
        "lz4": lambda data: lz4.frame.compress(data, block_linked=False),
        "zstd": zstandard.compress,
    }
    with Broker(folder, "compression", settings=["loops=1", "message.max.bytes=8000000"]) as broker:
        heap = Heap(broker)
        with broker.connect(60) as c:

            def produce(data, topic="t"):
                assert c.produce(topic, data)[0] == (0 if topic == "t" else 3)

            c.create_topic("t")
            # The loop keeps a receive buffer of each size up to 4 MiB. Which ones a frame needs depends on how its bytes arrive.
            for bits in range(12, 23):
                produce(batch([bytes(3 << bits - 2)]), "absent")
            for number, (name, compress) in enumerate(codecs.items(), 1):
                produce(
                    batch([0], attributes=number, records=compress(record(bytes(1000))))
                )  # creates the loop's buffer and context
                for count in (1, 1000) if long else (1,):
                    records = b"".join(record(bytes(size // count), None, i) for i in range(count))
                    data = batch(range(count), attributes=number, records=compress(records))
                    produce(data, "absent")
                    receiving = heap.peak_during(lambda: produce(data, "absent"))
                    peak = max(heap.peak_during(lambda: produce(data)) - receiving, 0)
                    window = 2 * MIB if name == "zstd" else 0  # the producer chooses it; this is that of the default level
                    assert peak <= (1 if long else 3) * MIB + window, (
                        f"{name}, {size // len(data)}:1, {size // MIB} MiB in {count} record(s): {peak // KIB} KiB more"
                    )


def test_before_login(folder):
    ca, count = Authority(folder), 200
    plain, secure = free_ports(2)
    with (
        Broker(
            folder,
            "login",
            settings=[
                "loops=1",
                "sasl.enabled.mechanisms=SCRAM-SHA-256",
                "sasl.login.timeout.ms=120000",
                *ca.settings(ca.issue("login")),
            ],
        ) as broker,
        contextlib.ExitStack() as held,
    ):
        broker.settings[0] += f",SASL_PLAINTEXT://127.0.0.1:{plain},SASL_SSL://127.0.0.1:{secure}"
        heap = Heap(broker)
        for name, port, tls in (("plaintext", plain, None), ("TLS", secure, ca.client())):

            def hold():
                for _ in range(count):
                    c = held.enter_context(Connection(port, tls=tls))
                    send(c, "ApiVersions", 3, ClientSoftwareName="n" * 32_000, ClientSoftwareVersion="v" * 32_000)
                    c.socket.sendall(i32(65_000) + bytes(64_999))  # all but one byte of the largest frame
                    c.receive()
                assert broker.answers() and broker.answers()

            each = heap.peak_during(hold) / count
            assert 60 * KIB <= each <= 128 * KIB, f"a {name} connection that has not logged in: {each / KIB:.0f} KiB"


@pytest.mark.parametrize(
    "long",
    [
        pytest.param(False, id="short"),
        pytest.param(True, id="long", marks=[pytest.mark.speed, pytest.mark.timeout(1800), pytest.mark.alone]),
    ],
)
def test_idle(folder, long):
    ca, count = Authority(folder), 10_000 if long else 400
    for name, bytes_max in (("PLAINTEXT", 100 * MIB / 10_000), ("SSL", 400 * MIB / 10_000)):
        with Broker(folder, name, settings=["loops=2"]) as broker, contextlib.ExitStack() as held:
            if name == "SSL":
                broker.settings = [s.replace("PLAINTEXT:", "SSL:") for s in broker.settings] + ca.settings(ca.issue("idle"))
                broker.tls = ca.client()
            before = broker.start().memory_mb("RssAnon")
            for _ in range(count):
                held.enter_context(broker.connect()).request(API_VERSIONS, 0)
            grown = broker.memory_mb("RssAnon") - before
            assert grown * MIB <= bytes_max * count, f"{count} idle {name} connections: {grown:.1f} MiB"
            if long:
                before = broker.cpu_seconds()
                time.sleep(10)
                percent = (broker.cpu_seconds() - before) * 10
                assert percent <= 2, f"and {percent:.1f} % of a core"


def attack(port, seconds, slow_count, made):
    """2,000 new connections a second, of which every fifth stays open; the slow clients send one byte a second."""

    def connect():
        s = socket.create_connection(("127.0.0.1", port), 30)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # leaves no port in TIME_WAIT
        return s

    slow, kept = [connect() for _ in range(slow_count)], []
    for s in slow:
        s.send(i32(100_000))
    began = time.monotonic()
    while (elapsed := time.monotonic() - began) < seconds or made.value < 3000:
        time.sleep(max(made.value / 2000 - elapsed, 0))
        made.value += 1
        with contextlib.suppress(ConnectionError):
            kept.append(connect())
            if made.value % 5 or len(kept) > 4 * slow_count:
                kept.pop().close()
            if made.value % 2000 < slow_count:
                slow[made.value % 2000].send(b"\0")


@pytest.mark.parametrize(
    "long",
    [
        pytest.param(False, id="short"),
        pytest.param(True, id="long", marks=[pytest.mark.speed, pytest.mark.timeout(1800), pytest.mark.alone]),
    ],
)
def test_flood(folder, long):
    seconds, slow, descriptors = (60, 1000, 8192) if long else (1, 200, 1024)
    data = batch([bytes(1000)])
    with Broker(folder, "flood") as broker:
        with broker.start(prefix=["prlimit", f"--nofile={descriptors}"]).connect(30) as c:

            def p99_ms(going_on):
                times = []
                while not times or going_on():
                    began = time.perf_counter()
                    assert c.produce("t", data, acks=1)[0] == 0
                    times.append(time.perf_counter() - began)
                    time.sleep(0.002)
                return sorted(times)[len(times) * 99 // 100] * 1000

            def calm(duration):
                end = time.monotonic() + duration
                return p99_ms(lambda: time.monotonic() < end)

            c.create_topic("t")
            before, made = calm(seconds / 6), multiprocessing.RawValue("q")
            forking = multiprocessing.get_context("fork")  # a new interpreter could not import this module
            attacker = forking.Process(target=attack, args=(broker.port, seconds, slow, made), daemon=True)
            attacker.start()
            during = p99_ms(attacker.is_alive)
            ended = time.monotonic()
            served = poll_until(broker.answers, 5 if long else 30)
            assert served and attacker.exitcode == 0, (
                f"after {made.value} connections and {slow} slow clients, a new client is served in "
                f"{time.monotonic() - ended:.2f} s"
            )
            assert "max.connections is reached" in broker.log(), "the limit of connections was reached"
            if long:
                assert "not accepted for now" not in broker.log(), "the file descriptors did not run out"
                after = calm(5)
                assert max(during, after) <= 3 * before, (
                    f"p99 of a producer: {before:.2f} ms before, {during:.2f} ms during, {after:.2f} ms after"
                )
