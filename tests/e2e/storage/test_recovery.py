"""Starts and ends brokers in every way that happens, and looks at what is left, said and refused.

Clean stops, kills, torn tails, lost indexes; directories and ports that belong to somebody else; configuration from Kafka's
files and environments; settings changed at run time; what must survive a restart beside the records.
"""

import base64
import gzip
import os
import pathlib
import re
import socket
import time

import pytest

from lib.harness import (
    CREATE_PARTITIONS,
    DELETE_TOPICS,
    DESCRIBE_CONFIGS,
    FETCH,
    METADATA,
    Broker,
    Connection,
    array,
    batch,
    batches_of,
    eventually,
    free_ports,
    i8,
    i32,
    i64,
    poll_until,
    record,
    text,
)

EXIT_CONFIG, EXIT_DIRECTORY, EXIT_PORT = 2, 3, 4


@pytest.fixture
def broker(broker):
    yield broker
    assert broker.stop() == 0, "SIGTERM: exit code 0"
    assert [line for line in broker.log().splitlines() if re.match(r"\S+ \S+ error ", line)] == [], "no error in its log"


def produce(broker, topic, values, acks=-1, **how):
    """One batch for each value; the offsets."""
    with Connection(broker.port) as c:
        out = []
        for v in values:
            error, offset = c.produce(topic, batch([v], **how), acks=acks)[:2]
            if error:
                raise RuntimeError(f"produce to {topic}: error {error}")
            out.append(offset)
        return out


def create(broker, topic, **how):
    with Connection(broker.port) as c:
        error = c.create_topic(topic, **how)
        if error:
            raise RuntimeError(f"create {topic}: error {error}")


def values(broker, topic, offset=0):
    with Connection(broker.port) as c:
        return [v for _, v in c.read_values(topic, offset)]


def numbered(prefix, count, first=0):
    return [b"%s %d" % (prefix, i) for i in range(first, first + count)]


# --- ends and starts ---


def test_clean_stop(broker):
    """Everything is there, and nothing had to be scanned."""
    create(broker, "clean")
    sent = numbered(b"clean", 50)
    assert produce(broker, "clean", sent) == list(range(50)), "offsets count up from 0"
    with Connection(broker.port) as c:
        before = c.request(METADATA, 2, array([text("clean")]))
    assert broker.stop() == 0, "SIGTERM: exit code 0"
    mark = len(broker.log())
    broker.start()
    said = broker.log()[mark:]
    assert "scanned" not in said, "after a clean stop nothing is scanned"
    assert values(broker, "clean") == sent, "after a clean stop every record is there"
    assert produce(broker, "clean", [b"next"]) == [50], "... and offsets go on"
    with Connection(broker.port) as c:
        after = c.request(METADATA, 2, array([text("clean")]))
        assert after.data == before.data, "the cluster's id stays"
    with socket.create_connection(("127.0.0.1", broker.port)) as waiting:
        began = time.monotonic()
        assert broker.stop() == 0, "an open connection does not hold up a stop"
        assert time.monotonic() - began < 5, "... which is quick"
        try:
            left = waiting.recv(1)
        except ConnectionResetError:
            left = b""  # it was still in the kernel's queue
        assert left == b"", "... and is closed"
    broker.start()


def test_kill(broker):
    create(broker, "killed")
    sent = numbered(b"all", 30)
    produce(broker, "killed", sent)
    sent += numbered(b"one", 30)
    produce(broker, "killed", sent[30:], acks=1)
    mark = len(broker.log())
    broker.kill()
    broker.start()
    said = broker.log()[mark:]
    assert "scanned" in said, "a kill is recovered from by scanning"
    assert values(broker, "killed") == sent, "after kill -9 every record is there"
    assert produce(broker, "killed", [b"next"]) == [60], "... and offsets go on"
    with Connection(broker.port) as c:
        high = c.fetch("killed", 0)["high"]
        assert high == 61, "... and the high watermark"
    for _ in range(3):
        broker.kill()
        broker.start()
    assert values(broker, "killed") == sent + [b"next"], "after three more kills too"


def test_torn_tail(broker):
    # Synced in the background: what is cut here is not yet known to be durable, so it is a torn tail and no damage.
    create(broker, "torn", configs={"durability": "replicated"})
    sent = numbered(b"whole", 20)
    produce(broker, "torn", sent)
    whole = batch([b"half a batch"], base_offset=20)
    tails = {
        "garbage": os.urandom(700),
        "zeros": bytes(5000),
        "half a batch": whole[:-4],
        "half a header": whole[:30],
        "a batch with a wrong CRC": batch([b"x"], base_offset=20, crc=1),
        "one byte": b"\0",
    }
    for what, tail in tails.items():
        broker.kill()
        active = broker.segments("torn")[-1]
        size = active.stat().st_size
        with active.open("ab") as f:
            f.write(tail)
        broker.start()
        assert values(broker, "torn") == sent, f"{what} behind the last batch: cut, all before is served"
        assert active.stat().st_size == size, "... and the file is as long as it was"
        next_value = b"after " + what.encode()
        assert produce(broker, "torn", [next_value]) == [len(sent)], "... and appends go on"
        sent.append(next_value)
    broker.kill()
    active = broker.segments("torn")[-1]
    os.truncate(active, active.stat().st_size - 7)
    broker.start()
    assert values(broker, "torn") == sent[:-1], "the last batch cut short: served up to the one before"
    assert produce(broker, "torn", [b"again"]) == [len(sent) - 1], "... and its offset is given again"
    assert broker.stop() == 0, "a clean stop after that: exit code 0"
    broker.start()
    assert values(broker, "torn") == sent[:-1] + [b"again"], "... and all is there"


def test_lost_indexes(broker):
    create(broker, "indexed", configs={"index.interval.bytes": "64", "segment.bytes": str(1 << 20)})
    start = int(time.time() * 1000) - 1_000_000
    times = [start + i * 1000 for i in range(12)]
    with Connection(broker.port) as c:
        for i, at in enumerate(times):
            c.produce("indexed", batch([b"%d" % i + bytes(200_000 if i % 3 == 0 else 50)], timestamp=at))

    def look_ups(what):
        with Connection(broker.port) as c:
            wrong = []
            for i, at in enumerate(times):
                for asked, expected in ((at, i), (at - 1, i), (at + 1, i + 1 if i + 1 < len(times) else -1)):
                    error, _, offset = c.list_offset("indexed", asked)
                    if (error, offset) != (0, expected):
                        wrong.append((asked - start, error, offset, expected))
            assert not wrong, f"look-ups by time, {what}: {wrong[:3]}"
            found = batches_of(c.fetch("indexed", 7)["records"])
            assert found and found[0]["base"] <= 7 <= found[0]["last"], f"a read from the middle, {what}"

    look_ups("as written")
    folder = broker.directory / "indexed-0"
    for ending in (broker.stop, broker.kill):
        name = ending.__name__
        ending()
        lost = [p for p in folder.iterdir() if p.suffix in (".index", ".timeindex")]
        for p in lost:
            p.unlink()
        broker.start()
        look_ups(f"indexes deleted after {name}")
    broker.stop()
    for p in folder.iterdir():
        if p.suffix in (".index", ".timeindex"):
            p.write_bytes(os.urandom(52))
    broker.start()
    look_ups("indexes overwritten with noise")
    broker.stop()
    rebuilt = [p for p in folder.iterdir() if p.suffix == ".index"]
    assert len(rebuilt) == len(broker.segments("indexed")), "the indexes are files again"
    broker.start()


# --- refused starts ---


def test_refused_starts(broker, folder):
    other = Broker(folder, "second", directory=broker.directory)
    code, said = other.run_to_end()
    assert code == EXIT_DIRECTORY, "a second broker on the same directory: exit code 3"
    assert str(broker.directory) in said, "... and the directory is named"
    assert broker.answers(), "... and the first one still serves"

    broker.stop()
    foreign = base64.urlsafe_b64encode(bytes(range(65, 81))).decode().rstrip("=")
    code, said = broker.run_to_end(more=[f"cluster.id={foreign}"])
    assert code == EXIT_DIRECTORY, "the directory of another cluster: exit code 3"
    assert foreign in said and str(broker.directory) in said, "... and both clusters and the directory are named"
    code, said = broker.run_to_end(more=["node.id=7"])
    assert code in (EXIT_CONFIG, EXIT_DIRECTORY), "the directory of another node is refused"
    assert str(broker.directory) in said, "... and named"
    broker.start()
    fresh = Broker(folder, "fresh")
    code, said = fresh.run_to_end(more=["cluster.id=too-short"])
    assert code == EXIT_CONFIG and "too-short" in said, f"a cluster id that is none: exit code 2, and it is named: {(code, said)}"
    with fresh:
        fresh.start()
        assert fresh.answers(), "... and the directory is not marked with it"

    for key, taken in (("listeners=PLAINTEXT://127.0.0.1:", broker.port), ("admin.listener=127.0.0.1:", broker.admin_port)):
        third = Broker(folder, "third")
        code, said = third.run_to_end(more=[f"{key}{taken}"])
        assert code == EXIT_PORT, f"a taken port in {key.split('=')[0]}: exit code 4"
        assert str(taken) in said, "... and it is named"

    wrong = Broker(folder, "wrong")
    for setting, needle in (
        ("log.retention.mss=1", "log.retention.ms"),
        ("lisetners=PLAINTEXT://127.0.0.1:1", "listeners"),
        ("num.partitons=3", "num.partitions"),
        ("retention.ms=5", "log.retention.ms"),
        ("num.partitions=many", "num.partitions"),
        ("log.segment.bytes=3", "log.segment.bytes"),
        ("nonsense", "key=value"),
    ):
        code, said = wrong.run_to_end(more=[setting])
        assert code == EXIT_CONFIG and needle in said, f"{setting}: exit code 2, and {needle} is named: {(code, said)}"
    code, said = wrong.run_to_end(arguments=["--config", f"{folder}/no-such-file"])
    assert code == EXIT_CONFIG and "no-such-file" in said, (
        f"a configuration file that is not there: exit code 2, named: {(code, said)}"
    )


# --- configuration as Kafka's users have it ---

# What the file holds that a fresh Kafka is started with, comments aside.
SERVER_PROPERTIES = """
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:{controller}
listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:{port},CONTROLLER://localhost:{controller}
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs={directory}
num.partitions=3
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
#log.flush.interval.messages=10000
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
group.coordinator.rebalance.protocols=classic,consumer
zookeeper.connect=localhost:2181
"""


def test_kafka_file(folder):
    with Broker(folder, "kafka-file") as b:
        controller = free_ports(1)[0]
        path = pathlib.Path(folder) / "server.properties"
        path.write_text(SERVER_PROPERTIES.format(port=b.port, controller=controller, directory=b.directory))
        b.start(arguments=["--config", str(path), "--set", f"admin.listener=127.0.0.1:{b.admin_port}"])
        assert b.answers(), "a Kafka server.properties starts a broker"
        said = b.log()
        for key in ("num.network.threads", "num.io.threads", "zookeeper.connect"):
            assert said.count(key) == 1, f"{key}, which has no effect, is told once"
        assert "num.partitions" not in said, "keys with an effect are not warned of"
        with Connection(b.port) as c:
            r = c.request(METADATA, 1, array([]))
            brokers = r.array(lambda: (r.i32(), r.text(), r.i32(), r.text()))
            assert brokers == [(1, "localhost", b.port, None)], "its node id and advertised address count"
            assert c.create_topic("t", partitions=1) == 0, "a topic can be made"
            assert c.produce("t", batch([b"x"]))[:2] == (0, 0), "... and written to"
        assert (b.directory / "t-0").is_dir(), "its log.dirs counts"
        assert b.stop() == 0, "SIGTERM: exit code 0"


def test_kafka_environment(folder):
    with Broker(folder, "kafka-environment") as b:
        environment = {
            "KAFKA_LOG_DIRS": str(b.directory),
            "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{b.port}",
            "KAFKA_NODE_ID": "5",
            "KAFKA_NUM_PARTITIONS": "4",
            "KAFKA_AUTO_CREATE_TOPICS_ENABLE": "true",
            "MILLRACE_ADMIN_LISTENER": f"127.0.0.1:{b.admin_port}",
            "KAFKA_HEAP_OPTS": "-Xmx1g",
            "KAFKA_OPTS": "-Dx=y",
            "KAFKA_JMX_PORT": "9999",
        }
        b.start(arguments=[], environment=environment)
        assert (b.directory / "meta.properties").exists(), f"KAFKA_LOG_DIRS is the data directory: {b.log()}"

        def partitions():
            with Connection(b.port) as c:
                r = c.request(METADATA, 1, array([text("made-by-asking")]))
                r.array(lambda: (r.i32(), r.text(), r.i32(), r.text()))
                r.i32()
                _, _, _, found = r.array(
                    lambda: (
                        r.i16(),
                        r.text(),
                        r.i8(),
                        r.array(lambda: (r.i16(), r.i32(), r.i32(), r.array(r.i32), r.array(r.i32))),
                    )
                )[0]
                return len(found)

        eventually(partitions)
        assert partitions() == 4, "KAFKA_NUM_PARTITIONS counts for topics made by asking"
        assert b.get("/health")[0] == 200, "MILLRACE_ADMIN_LISTENER counts"
        assert b.stop() == 0, "SIGTERM: exit code 0"
        assert "node.id=5" in (b.directory / "meta.properties").read_text(), "meta.properties has the node's id"
        b.settings.append("node.id=6")
        code, _ = b.run_to_end(arguments=["--set", "node.id=6"], environment=environment)
        assert code in (2, 3), "--set is stronger than the environment: this directory is node 5's"


# --- settings while running ---


def test_retention(folder):
    with Broker(folder, "retention", settings=["log.retention.check.interval.ms=100"]) as b:
        b.start()
        create(b, "rolled", configs={"file.delete.delay.ms": "0", "retention.ms": "-1"})
        piece = batch([bytes(300_000)])

        def append(count):
            for _ in range(count):
                error = c.produce("rolled", piece)[0]
                if error:
                    raise RuntimeError(f"produce: error {error}")

        with Connection(b.port) as c:
            append(6)
            assert len(b.segments("rolled")) == 1, "1.8 MB under segment.bytes of 1 GiB: one segment"
            assert c.alter_config("rolled", {"segment.bytes": str(1 << 20)}) == 0, "segment.bytes is set to 1 MiB while running"
            append(9)
            many = b.segments("rolled")
            assert len(many) >= 4, f"... then 2.7 MB more roll three segments: {[p.name for p in many]}"
            assert c.list_offset("rolled", -2)[2] == 0, "log start before"
            assert c.alter_config("rolled", {"retention.bytes": str(1 << 20)}) == 0, "retention.bytes is set to 1 MiB"
            start = poll_until(lambda: c.list_offset("rolled", -2)[2])
            # The log starts later at once; the files go behind it, on the disk's own time.
            eventually(lambda: b.segment_bytes("rolled") < 2 << 20)
            size = b.segment_bytes("rolled")
            assert 0 < start < 15 and 1 << 20 <= size < 2 << 20, f"... old segments go, never below the limit: {(start, size)}"
            assert c.fetch("rolled", 0)["error"] == 1, "a fetch below the log start"
            got = batches_of(c.fetch("rolled", start)["records"])
            assert got and got[0]["base"] == start, "a fetch at the log start"
            time.sleep(0.01)
            assert c.alter_config("rolled", {"retention.ms": "1"}) == 0, "retention.ms is set to 1"
            assert poll_until(lambda: c.list_offset("rolled", -2)[2] == 15), (
                f"... everything goes, the active segment too: {c.list_offset('rolled', -2)}"
            )
            assert poll_until(
                lambda: [p.name for p in (b.directory / "rolled-0").iterdir() if ".log" in p.name] == [f"{15:020d}.log"]
            ), f"... also from the disk: {sorted(p.name for p in (b.directory / 'rolled-0').iterdir())}"
            assert c.produce("rolled", piece)[1] == 15, "the next offset is as if nothing had happened"
            assert c.alter_config("rolled", {"retention.ms": None}, operation=1) == 0, "retention.ms is taken back"
            time.sleep(0.3)
        b.kill()
        b.start()
        with Connection(b.port) as c:
            start = c.list_offset("rolled", -2)[2]
            assert start >= 15, "the log start survives a kill"
            r = c.request(DESCRIBE_CONFIGS, 1, array([i8(2) + text("rolled") + array([text("segment.bytes")])]) + i8(0))
            r.i32()
            r.i32()
            assert r.i16() == 0, "the topic's settings survive a kill: no error"
            r.text(), r.i8(), r.text(), r.i32()
            assert (r.text(), r.text()) == ("segment.bytes", str(1 << 20)), "... segment.bytes"
        assert b.stop() == 0, "SIGTERM: exit code 0"


def test_conversions(broker):
    create(broker, "clean")
    for name, configs in (
        ("stamped", {"message.timestamp.type": "LogAppendTime"}),
        ("packed", {"compression.type": "gzip"}),
        ("unpacked", {"compression.type": "uncompressed"}),
        ("both", {"compression.type": "gzip", "message.timestamp.type": "LogAppendTime"}),
    ):
        create(broker, name, configs=configs)
    section = b"".join(record(b"value %d" % i, offset_delta=i) for i in range(50))
    sent = numbered(b"value", 50)
    old = 1_500_000_000_000
    now = time.time() * 1000
    with Connection(broker.port) as c:
        error, _, stamp, _ = c.produce("stamped", batch(sent, timestamp=old))
        b = batches_of(c.fetch("stamped", 0)["records"])[0]
        assert error == 0 and abs(stamp - now) < 60_000 and b["max_timestamp"] == stamp and b["attributes"] & 8 and b["crc_ok"], (
            f"LogAppendTime: the answer and the batch have the broker's time: {(error, stamp, b['attributes'])}"
        )
        assert c.produce("packed", batch(sent, timestamp=old))[2] == -1, "CreateTime: the answer has no time"
        b = batches_of(c.fetch("packed", 0)["records"])[0]
        assert (
            b["attributes"] & 7 == 1 and b["crc_ok"] and gzip.decompress(b["records"]) == section and b["max_timestamp"] == old
        ), "compression.type=gzip: a plain batch is compressed"
        c.produce("unpacked", batch(sent, attributes=1, records=gzip.compress(section), timestamp=old))
        b = batches_of(c.fetch("unpacked", 0)["records"])[0]
        assert b["attributes"] & 7 == 0 and b["crc_ok"] and b["records"] == section, (
            "compression.type=uncompressed: a compressed batch is opened"
        )
        c.produce("both", batch(sent, timestamp=old))
        b = batches_of(c.fetch("both", 0)["records"])[0]
        assert (
            b["attributes"] & 15 == 9 and b["crc_ok"] and gzip.decompress(b["records"]) == section and b["max_timestamp"] > old
        ), "both at once"
        kept = batch(sent, attributes=1, records=gzip.compress(section), timestamp=old)
        c.produce("clean", kept)
        b = batches_of(c.fetch("clean", c.list_offset("clean", -1)[2] - 50)["records"])[-1]
        assert b["records"] == batches_of(kept)[0]["records"] and b["attributes"] == 1, (
            "compression.type=producer: a batch stays as it came"
        )


# --- metrics ---

SAMPLE = re.compile(r'([a-zA-Z_:][a-zA-Z0-9_:]*)(\{(?:[a-zA-Z_]\w*="(?:[^"\\\n]|\\["\\n])*",?)*\})? (\S+)$')


def test_metrics(broker):
    create(broker, "t")
    produce(broker, "t", [b"x"])
    values(broker, "t")
    status, page = broker.get("/metrics")
    assert status == 200, "/metrics answers"
    types, samples, bad = {}, {}, []
    for line in page.splitlines():
        if line.startswith("# TYPE "):
            _, _, name, kind = line.split(" ")
            if name in types:
                bad.append(line)
            types[name] = kind
        elif line.startswith("# HELP ") or not line:
            continue
        else:
            m = SAMPLE.match(line)
            if not m:
                bad.append(line)
                continue
            value = float(m[3])
            family = re.sub(r"_(bucket|sum|count)$", "", m[1])
            if m[1] not in types and family not in types:
                bad.append(f"{m[1]} has no type")
            if (m[1], m[2]) in samples:
                bad.append(f"twice: {line}")
            samples[(m[1], m[2])] = value
    assert page.endswith("\n") and samples and not bad, f"/metrics is Prometheus text: {bad[:5]}"
    names = {name for name, _ in samples}
    for name in (
        "millrace_info",
        "millrace_produced_bytes_total",
        "millrace_produced_records_total",
        "millrace_fetched_bytes_total",
        "millrace_requests_total",
        "millrace_request_seconds_bucket",
        "millrace_requests_refused_total",
        "millrace_open_files",
        "process_resident_memory_bytes",
        "process_cpu_seconds_total",
    ):
        assert name in names, f"metric {name}"
    assert samples.get(("millrace_produced_records_total", None), 0) > 0, "counters count"
    last, wrong = {}, []
    for (name, labels), value in samples.items():
        if name.endswith("_bucket"):
            series = name + re.sub(r',?le="[^"]*"', "", labels)
            if value < last.get(series, 0):
                wrong.append(labels)
            last[series] = value
    assert last and not wrong, f"histogram buckets never fall: {wrong[:3]}"
    status, health = broker.get("/health")
    assert status == 200 and "ok" in health, f"/health answers: {(status, health)}"
    assert broker.get("/nothing")[0] == 404, "another path: 404"


# --- what survives beside records ---


def test_memory_of_producers_and_groups(broker):
    create(broker, "sequences")
    create(broker, "gone")
    with Connection(broker.port) as c:
        error, producer, _ = c.init_producer()
        assert error == 0, "InitProducerId"
        first = c.produce("sequences", batch([b"a", b"b"], producer=(producer, 0, 0)))[:2]
        second = c.produce("sequences", batch([b"c"], producer=(producer, 0, 2)))[:2]
        assert (first, second) == ((0, 0), (0, 2)), "an idempotent producer appends"
        c.request(DELETE_TOPICS, 1, array([text("gone")]) + i32(5000))
        assert c.commit_offset("readers", "sequences", 2, "note") == 0, "OffsetCommit"
    ids = {producer}
    for ending in (broker.stop, broker.kill):
        how = f"after {'a clean stop' if ending == broker.stop else 'kill -9'}"
        ending()
        broker.start()
        with Connection(broker.port) as c:
            assert c.produce("sequences", batch([b"c"], producer=(producer, 0, 2)))[:2] == second, (
                f"a duplicate gets its first offset, {how}"
            )
            # A snapshot of producers keeps the last batch of each, as Kafka's does: an older one may be unknown.
            assert c.produce("sequences", batch([b"a", b"b"], producer=(producer, 0, 0)))[:2] in {first, (45, -1)}, (
                f"... an older one gets its own or is refused, {how}"
            )
            assert c.produce("sequences", batch([b"x"], producer=(producer, 0, 9)))[0] == 45, (
                f"a gap in the sequence is refused, {how}"
            )
            assert c.list_offset("sequences", -1)[2] == 3, f"nothing was appended twice, {how}"
            error, another, _ = c.init_producer()
            assert error == 0 and another not in ids, f"producer ids are never given twice, {how}: {(another, ids)}"
            ids.add(another)
            assert c.committed_offset("readers", "sequences") == (0, 2, "note"), f"a group's offsets are there, {how}"
            assert c.fetch("gone", 0)["error"] == 3, f"a deleted topic stays deleted, {how}"
    with Connection(broker.port) as c:
        assert c.produce("sequences", batch([b"d"], producer=(producer, 0, 3)))[:2] == (0, 3), "the producer goes on"
        assert c.commit_offset("readers", "sequences", 4) == 0, "the group goes on"
        assert c.committed_offset("readers", "sequences")[1] == 4, "... and reads what it committed"


def test_several_directories(folder):
    first, second = pathlib.Path(folder) / "first", pathlib.Path(folder) / "second"
    with Broker(folder, "several", directory=f"{first},{second}") as b:
        b.start()
        expected = [[(0, b"%d" % p)] for p in range(6)]
        with Connection(b.port) as c:
            c.create_topic("spread", partitions=6)
            for p in range(6):
                c.produce("spread", batch([b"%d" % p]), partition=p)
        held = [len(list(d.glob("spread-*"))) for d in (first, second)]
        assert held == [3, 3], "two directories: partitions are spread"
        for ending in (b.stop, b.kill):
            ending()
            b.start()
            with Connection(b.port) as c:
                assert [c.read_values("spread", 0, p) for p in range(6)] == expected, (
                    f"... and found again after {ending.__name__}"
                )
        with Connection(b.port) as c:
            c.create_topic("again")
            c.produce("again", batch([b"old"] * 5))
            c.request(DELETE_TOPICS, 1, array([text("again")]) + i32(5000))
            assert c.create_topic("again") == 0, "a deleted topic can be made again"
            assert c.produce("again", batch([b"new"]))[:2] == (0, 0), "... and begins at 0"
            c.request(CREATE_PARTITIONS, 0, array([text("again") + i32(3) + i32(-1)]) + i32(5000) + i8(0))
            assert c.produce("again", batch([b"third"]), partition=2)[:2] == (0, 0), "... and can grow"
        b.kill()
        b.start()
        with Connection(b.port) as c:
            assert c.read_values("again") == [(0, b"new")], "after a kill it is the new one"
            assert c.read_values("again", 0, 2) == [(0, b"third")], "... and has grown"
            # A fetch that waits for half a minute must not hold up the end.
            one = i32(2) + i64(1) + i32(1000)
            c.send(FETCH, 4, i32(-1) + i32(30000) + i32(1) + i32(1000) + i8(0) + array([text("again") + array([one])]))
            time.sleep(0.1)
            began = time.monotonic()
            assert b.stop() == 0, "a waiting fetch does not hold up a stop"
            assert time.monotonic() - began < 5, "... which is quick"


def test_many_partitions(folder):
    with Broker(folder, "many") as b:
        b.start()
        with Connection(b.port, timeout=30) as c:
            assert c.create_topic("many", partitions=500) == 0, "a topic of 500 partitions is made"
            assert c.produce("many", batch([b"last"]), partition=499)[:2] == (0, 0), "... and served"
        began = time.monotonic()
        assert b.stop(30) == 0, "... and stopped"
        assert time.monotonic() - began < 20, f"... quickly: {time.monotonic() - began:.1f} s"
        for _ in range(5):  # killed before it is ready
            b.spawn()
            time.sleep(0.03)
            b.kill()
        b.start()
        with Connection(b.port) as c:
            assert c.read_values("many", 0, 499) == [(0, b"last")], "... and is there after kills during the start"
        assert b.stop(30) == 0, "SIGTERM: exit code 0"
