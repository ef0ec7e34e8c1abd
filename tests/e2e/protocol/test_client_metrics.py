"""Client metrics (KIP-714): kafka-client-metrics subscribes, the Java client and librdkafka push, /metrics shows the values.
Hand-made pushes check the errors and the limits.
"""

import re
import struct
import subprocess

import pytest
from confluent_kafka import Producer

from lib.harness import poll_until
from lib.peers.apache_kafka import JAVA
from lib.protocol.messages import ask, unsigned

CLIENT_METRICS = 16

pytestmark = pytest.mark.settings("telemetry.max.series=2500")


def field(number, *parts):
    return unsigned(number << 3 | 2) + unsigned(sum(map(len, parts))) + b"".join(parts)


def gauge(name, value, *attributes):
    point = b"\x21" + struct.pack("<d", value) + b"".join(field(7, field(1, k), field(2, field(1, v))) for k, v in attributes)
    return field(1, field(2, field(2, field(1, name), field(5, field(1, point)))))


def shown(broker, pattern):
    return [
        line
        for line in broker.get("/metrics")[1].splitlines()
        if line.startswith("millrace_client_") and re.search(pattern, line)
    ]


@pytest.mark.kafka
@pytest.mark.clients("java-tools")
def test_real_clients(broker):
    server = f"127.0.0.1:{broker.port}"
    subprocess.run(
        [
            *JAVA,
            "org.apache.kafka.tools.ClientMetricsCommand",
            "--bootstrap-server",
            server,
            "--alter",
            "--name",
            "real",
            "--metrics",
            "org.apache.kafka.producer.",
            "--interval",
            "300",
            "--match",
            "client_id=real-.*",
        ],
        check=True,
        capture_output=True,
        timeout=120,
    )
    with subprocess.Popen(
        [
            *JAVA,
            "org.apache.kafka.tools.ConsoleProducer",
            "--bootstrap-server",
            server,
            "--topic",
            "t",
            "--command-property",
            "client.id=real-java",
            "--command-property",
            "linger.ms=0",
        ],
        stdin=subprocess.PIPE,
        bufsize=0,
    ) as java:
        java.stdin.write(b"a\nb\nc\n")
        producer = Producer({"bootstrap.servers": server, "client.id": "real-c"})
        producer.produce("t", b"x")
        producer.flush(30)
        for what, pattern in (
            ("a counter of the Java client", r'_total\{.*"real-java".*topic.record.send.total",topic="t".* 3$'),
            ("a gauge of the Java client", r'metric\{.*"real-java".*buffer.total.bytes".* 33554432$'),
            ("a counter of librdkafka", r'_total\{.*"real-c".*connection.creation.total".* [1-9]$'),
            ("a gauge of librdkafka", r'metric\{.*"real-c".*node.request.latency.max",node_id="1"'),
        ):
            assert poll_until(lambda: shown(broker, pattern), 60, 0.1), f"{what}: {shown(broker, 'real-')[:20]}"


def test_hand_made_pushes(broker):
    with broker.connect() as c:

        def subscribe(client="hand"):
            return ask(c, "GetTelemetrySubscriptions", 0, client=client)

        def push(to, metrics=b"", **more):
            fields = {key: to[key] for key in ("ClientInstanceId", "SubscriptionId")} | more
            return ask(c, "PushTelemetry", 0, client="hand", Metrics=metrics, **fields)["ErrorCode"]

        before = subscribe()
        for name, interval in (("a.", "900000"), ("b.", "600000")):
            c.alter_config(name, {"metrics": name, "interval.ms": interval, "match": "client_id=hand"}, kind=CLIENT_METRICS)
        own = subscribe()
        assert (own["RequestedMetrics"], own["PushIntervalMs"]) == (["a.", "b."], 600_000), "subscriptions are combined"
        assert subscribe("other")["RequestedMetrics"] == [], "other clients push nothing"
        odd = gauge(b"a.x", 1.5, (b"user", b"root"), (b"k-1", b'"\n'), (b"__name__", b"up"), (b"raw", b"\xff"))
        assert push(before) == 117, "an outdated subscription"
        assert push(own, ClientInstanceId=b"") == 42, "no instance id"
        assert push(own, CompressionType=4) == 76, "compression"
        assert push(own, bytes(own["TelemetryMaxBytes"] + 1)) == 118, "too large"
        assert {push(own, odd[:size]) for size in range(1, len(odd))} == {87}, "cut off anywhere"
        assert (push(own, odd * 2 + gauge(b"c.x", 1)), push(own)) == (0, 89), "a push, and another too early"
        assert push(own, odd[:-1]) == 89, "an early push is not parsed"
        lines = shown(broker, '"hand"')
        assert len(lines) == 1 and re.search(
            r'\{client_id="hand",client_instance_id="[\w-]+",k_1="\\"\\n",name="a.x",raw="\?~\w+",user="ANONYMOUS"\} 1.5$',
            lines[0],
        ), "one series, with labels that are valid and not forged"
        assert (push(own, Terminating=True), push(own)) == (0, 42), "the last push may be early; none may follow"
        many = b"".join(gauge(b"a.%d" % i, i) for i in range(2100))
        assert (push(subscribe(), many), len(shown(broker, '"hand"'))) == (0, 2000), "the limit of a client"
        assert (push(subscribe(), many), len(shown(broker, '"hand"'))) == (0, 2500), "the limit of the broker"
        assert shown(broker, "dropped_total 1700$"), "the rest is counted"
        changed = {
            push(subscribe(), odd[:at] + bytes([byte]) + odd[at + 1 :]) for at in range(len(odd)) for byte in (0, 0x7F, 0xFF)
        }
        assert sorted(changed) == [0, 87], "any byte changed"
