"""`millrace perf` against a broker: every load runs, counts what the broker has, and says what it cannot do. No figure is
judged."""

import contextlib
import json
import subprocess

from confluent_kafka import Consumer, TopicPartition

from lib import harness

SECONDS = ["--warmup", "0.2", "--seconds", "0.5"]


def perf(broker, *arguments, bootstrap=None):
    command = [harness.BINARY, "perf", *arguments, "-b", bootstrap or f"127.0.0.1:{broker.port}", "--json"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, stdin=subprocess.DEVNULL)
    try:
        return done.returncode, json.loads(done.stdout), done.stderr
    except json.JSONDecodeError:
        return done.returncode, {}, done.stderr


def test_loads(broker):
    pid = str(broker.process.pid)

    code, r, err = perf(
        broker,
        "produce",
        "--topic",
        "p",
        "--create-partitions",
        "4",
        "--records",
        "10",
        "--value-size",
        "100",
        "-k",
        "3",
        "-d",
        "4",
        "--requests",
        "600",
        "--broker-pid",
        pid,
    )
    assert (code, err) == (0, ""), "produce ends well"
    assert r["produce"]["requests"] >= 600, "at least as many answers as wanted"
    assert r["produce"]["records"] == r["produce"]["requests"] * 10, "ten records in a request"
    assert r["produce"]["errors"] == {}, "no errors"
    assert 0 < r["produce"]["latency_us"]["p50"] <= r["produce"]["latency_us"]["p99_9"] <= r["produce"]["latency_us"]["max"], (
        f"quantiles ascend: {r['produce']['latency_us']}"
    )
    assert r["broker_processes"][0]["cpu_s"] > 0, f"the broker's CPU is told: {r['broker_processes']}"

    code, r, err = perf(broker, "consume", "--topic", "p", "--from-beginning", "--until-end", "--verify", "--fetchers", "2")
    assert (code, err) == (0, ""), "consume ends well"
    read = r["fetch"]["records"]
    code, again, _ = perf(
        broker,
        "consume",
        "--topic",
        "p",
        "--from-beginning",
        "--until-end",
        "--no-session",
        "--partition-max-bytes",
        "5000",
        "--consumers",
        "2",
    )
    assert (code, again["fetch"]["records"]) == (0, 2 * read), "two consumers read twice as much"
    assert read >= 6000, "all of it was read"

    # Compressed, many partitions, idempotent.
    for more in (
        ["--compression", "zstd", "--records", "20"],
        ["--partitions-per-request", "4"],
        ["--idempotent"],
        ["--acks", "0"],
        ["--acks", "1", "--batch-bytes", "16384"],
    ):
        code, r, err = perf(broker, "produce", "--topic", "p", *SECONDS, *more)
        assert (code, err, r.get("produce", {}).get("errors")) == (0, "", {}), f"produce {' '.join(more)}"
        assert r["produce"]["requests"] > 0, "something was sent"
    code, r, err = perf(broker, "consume", "--topic", "p", "--from-beginning", "--until-end", "--verify")
    assert (code, err) == (0, ""), "what they wrote is sound"

    code, r, err = perf(
        broker, "both", "--topic", "b", "--create-partitions", "2", *SECONDS, "--rate", "200", "--consumers", "2", "-k", "2"
    )
    assert (code, err) == (0, ""), "both ends well"
    sent, timed = r["produce"]["requests"], r["fetch"]["end_to_end_us"]["count"]
    assert 0 < sent <= 150, "no more than was due"  # fewer, if the machine is busy
    assert sent <= timed <= 3 * sent, f"both consumers timed what was sent: {(sent, timed)}"

    # Commits, connections, group.
    code, r, err = perf(broker, "commits", "--topic", "p", "-k", "2", *SECONDS)
    assert (code, err, r["produce"]["errors"]) == (0, "", {}), "commits end well"
    code, r, err = perf(broker, "connections", "--count", "50", "--seconds", "0.2", "--broker-pid", pid)
    assert (code, err, r["connections"]) == (0, "", 50), "connections end well"
    code, r, err = perf(broker, "group", "--topic", "p", "--members", "3")
    assert (code, err) == (0, ""), "a group agrees"
    assert [p["phase"] for p in r["phases"]] == ["first member", "3 members", "one joins", "one leaves"], "after each change"


def test_transactions(broker):
    def records(topic, *isolation):
        code, r, err = perf(broker, "consume", "--topic", topic, "--from-beginning", "--until-end", "--verify", *isolation)
        return err if code else r["fetch"]["records"]

    code, r, err = perf(
        broker,
        "transactions",
        "--topic",
        "t",
        "--create-partitions",
        "3",
        "-k",
        "1",
        "--records",
        "5",
        "--partitions-per-transaction",
        "2",
        "--abort-every",
        "3",
        "--requests",
        "9",
    )
    assert (code, err) == (0, ""), "transactions end well"
    assert (r["produce"]["requests"], r["produce"]["records"]) == (9, 60), "six of nine are committed"
    # The tenth transaction had begun when the measurement ended, and was committed.
    assert records("t") == 100, "read_uncommitted counts all records, but no markers"
    assert records("t", "--read-committed") == 70, "read_committed counts no aborted records"
    assert records("t", "--read-committed", "--partition-max-bytes", "1") == 70, "also if a fetch ends within a transaction"
    code, r, err = perf(
        broker,
        "transactions",
        "--topic",
        "u",
        "--create-partitions",
        "1",
        "-k",
        "4",
        "--abort-every",
        "2",
        "--compression",
        "lz4",
        "--requests",
        "80",
    )
    assert (code, err) == (0, ""), "interleaved transactions end well"
    more = records("u", "--read-committed") - r["produce"]["records"]
    assert 0 <= more <= 4, "at most one more commit per producer is read"
    code, _, err = perf(broker, "transactions", "--topic", "t", "--partitions-per-transaction", "4")
    assert code == 2, f"more partitions than the topic has: {(code, err)}"


def test_share_groups(broker):
    perf(
        broker,
        "produce",
        "--topic",
        "s",
        "--create-partitions",
        "2",
        "--records",
        "50",
        "--value-size",
        "10",
        "--requests",
        "200",
    )
    written = perf(broker, "consume", "--topic", "s", "--from-beginning", "--until-end")[1]["fetch"]["records"]
    share = ["share", "--topic", "s", "--group", "queue", "--consumers", "3", "--max-wait-ms", "50"]
    code, r, err = perf(broker, *share, "--from-beginning", "--until-end")
    assert (code, err) == (0, ""), "a share group ends well"
    assert (r["fetch"]["records"], r["fetch"].get("redelivered")) == (written, None), "it gets every record once"
    code, r, err = perf(broker, *share, "--requests", "6")
    assert (code, err, r["fetch"]["bytes"]) == (0, "", 0), "and has accepted all of them"


def test_refusals(broker):
    with broker.connect() as c:
        c.create_topic("p", 4)
    code, _, err = perf(broker, "produce", "--topic", "nowhere", "--timeout", "1")
    assert code == 4 and "nowhere; --create-partitions" in err, f"a topic that is not there: {(code, err)}"
    code, _, err = perf(broker, "produce", "--topic", "p", "--idempotent", "--acks", "1")
    assert code == 2, f"idempotence without acks=all: {(code, err)}"
    code, _, err = perf(broker, "produce", "--topic", "p", "--congestion", "none-such")
    assert code == 2 and "none-such" in err, f"a congestion control that the machine lacks: {(code, err)}"
    code, _, err = perf(broker, "produce", "--topic", "p", bootstrap="127.0.0.1:1")
    assert code == 3, f"nobody listens: {(code, err)}"
    # An answer that is an error makes the measurement one of errors.
    code, r, err = perf(
        broker,
        "produce",
        "--topic",
        "small",
        "--create-partitions",
        "1",
        "--topic-config",
        "max.message.bytes=500",
        "--requests",
        "5",
    )
    assert code == 5 and r["produce"]["errors"].get("MESSAGE_TOO_LARGE", 0) >= 5, (
        f"refused batches are counted: {(code, r.get('produce', {}).get('errors'), err)}"
    )


def test_a_group_commits_and_times_compressed_batches(broker):
    load = ["--create-partitions", "2", "--compression", "lz4", "--records", "10", "--idempotent", "--requests", "500"]
    code, r, err = perf(broker, "both", *load, "--commit-interval-ms", "50")
    assert (code, err) == (0, "")
    assert r["fetch"]["end_to_end_us"]["count"] * 10 == r["fetch"]["records"] > 0
    with contextlib.closing(Consumer({"bootstrap.servers": f"127.0.0.1:{broker.port}", "group.id": "perf-0"})) as consumer:
        committed = consumer.committed([TopicPartition("perf", p) for p in range(2)], 30)
    assert sum(p.offset for p in committed) >= r["fetch"]["records"]
