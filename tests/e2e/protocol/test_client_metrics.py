#!/usr/bin/env python3
"""Client metrics (KIP-714): kafka-client-metrics subscribes, the Java client and librdkafka push, /metrics shows the values.
Hand-made pushes check the errors and the limits. Run it with build/zoo/venv/bin/python.
"""

import re
import struct
import subprocess
import tempfile

from confluent_kafka import Producer

from harness import Broker, Checks, eventually
from kafka_exchange import JAVA
from messages import ask, unsigned

CLIENT_METRICS = 16
checks = Checks()


def field(number, *parts):
    return unsigned(number << 3 | 2) + unsigned(sum(map(len, parts))) + b"".join(parts)


def gauge(name, value, *attributes):
    point = b"\x21" + struct.pack("<d", value) + b"".join(field(7, field(1, k), field(2, field(1, v))) for k, v in attributes)
    return field(1, field(2, field(2, field(1, name), field(5, field(1, point)))))


def shown(broker, pattern):
    return [line for line in broker.get("/metrics")[1].splitlines() if line.startswith("millrace_client_") and re.search(pattern, line)]


def real_clients(broker):
    server = f"127.0.0.1:{broker.port}"
    subprocess.run([*JAVA, "org.apache.kafka.tools.ClientMetricsCommand", "--bootstrap-server", server, "--alter", "--name", "real",
                    "--metrics", "org.apache.kafka.producer.", "--interval", "300", "--match", "client_id=real-.*"],
                   check=True, capture_output=True, timeout=120)
    with subprocess.Popen([*JAVA, "org.apache.kafka.tools.ConsoleProducer", "--bootstrap-server", server, "--topic", "t",
                           "--command-property", "client.id=real-java", "--command-property", "linger.ms=0"], stdin=subprocess.PIPE, bufsize=0) as java:
        java.stdin.write(b"a\nb\nc\n")
        producer = Producer({"bootstrap.servers": server, "client.id": "real-c"})
        producer.produce("t", b"x")
        producer.flush(30)
        for what, pattern in (("a counter of the Java client", r'_total\{.*"real-java".*topic.record.send.total",topic="t".* 3$'),
                              ("a gauge of the Java client", r'metric\{.*"real-java".*buffer.total.bytes".* 33554432$'),
                              ("a counter of librdkafka", r'_total\{.*"real-c".*connection.creation.total".* [1-9]$'),
                              ("a gauge of librdkafka", r'metric\{.*"real-c".*node.request.latency.max",node_id="1"')):
            checks.that(what, eventually(lambda: shown(broker, pattern), 60, 0.1), shown(broker, "real-")[:20])


def hand_made(broker):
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
        checks.equal("subscriptions are combined", (own["RequestedMetrics"], own["PushIntervalMs"]), (["a.", "b."], 600_000))
        checks.equal("other clients push nothing", subscribe("other")["RequestedMetrics"], [])
        odd = gauge(b"a.x", 1.5, (b"user", b"root"), (b"k-1", b'"\n'), (b"__name__", b"up"), (b"raw", b"\xff"))
        checks.equal("an outdated subscription", push(before), 117)
        checks.equal("no instance id", push(own, ClientInstanceId=b""), 42)
        checks.equal("compression", push(own, CompressionType=4), 76)
        checks.equal("too large", push(own, bytes(own["TelemetryMaxBytes"] + 1)), 118)
        checks.equal("cut off anywhere", {push(own, odd[:size]) for size in range(1, len(odd))} == {87}, True)
        checks.equal("a push, and another too early", (push(own, odd * 2 + gauge(b"c.x", 1)), push(own)), (0, 89))
        checks.equal("an early push is not parsed", push(own, odd[:-1]), 89)
        lines = shown(broker, '"hand"')
        checks.that("one series, with labels that are valid and not forged", len(lines) == 1 and re.search(
            r'\{client_id="hand",client_instance_id="[\w-]+",k_1="\\"\\n",name="a.x",raw="\?~\w+",user="ANONYMOUS"\} 1.5$', lines[0]), lines)
        checks.equal("the last push may be early; none may follow", (push(own, Terminating=True), push(own)), (0, 42))
        many = b"".join(gauge(b"a.%d" % i, i) for i in range(2100))
        checks.equal("the limit of a client", (push(subscribe(), many), len(shown(broker, '"hand"'))), (0, 2000))
        checks.equal("the limit of the broker", (push(subscribe(), many), len(shown(broker, '"hand"'))), (0, 2500))
        checks.that("the rest is counted", shown(broker, "dropped_total 1700$"))
        changed = {push(subscribe(), odd[:at] + bytes([byte]) + odd[at + 1:]) for at in range(len(odd)) for byte in (0, 0x7F, 0xFF)}
        checks.equal("any byte changed", sorted(changed), [0, 87])


def main():
    with tempfile.TemporaryDirectory(prefix="client-metrics-") as folder:
        for part in (hand_made, real_clients):
            with checks.group(part.__name__), Broker(folder, part.__name__, settings=["telemetry.max.series=2500"]) as broker:
                part(broker.start())
    checks.finish()


if __name__ == "__main__":
    main()
