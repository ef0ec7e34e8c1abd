"""Small keyed records from two real producers with default settings, librdkafka's and Java's, at a fixed rate.

Their keys spread them over all partitions, so nearly each record is a batch of its own.
"""

import contextlib
import pathlib
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

from . import systems, workloads

RECORDS_PER_S = 1_000  # of each producer
VALUE_BYTES = 200
KEYS = 100_000


def produce_with_librdkafka(settings: dict[str, str], topic: str) -> None:
    import confluent_kafka  # only this row needs the tests' Python

    producer = confluent_kafka.Producer(settings)
    began = time.monotonic()
    for n in range(sys.maxsize):
        producer.produce(topic, bytes(VALUE_BYTES), str(n % KEYS))
        producer.poll(0)
        time.sleep(max(0, began + n / RECORDS_PER_S - time.monotonic()))


@contextlib.contextmanager
def producers(system: systems.System, topic: str, login: dict[str, str]) -> Iterator[None]:
    """`login` has librdkafka's settings. Java's are in the system's folder."""
    script = f"from side_by_side import keyed; keyed.produce_with_librdkafka({login | {'bootstrap.servers': system.bootstrap}}, {topic!r})"
    java = ["java", "-cp", f"{systems.KAFKA_LIBS}/*", "org.apache.kafka.tools.ProducerPerformance", "--topic", topic]
    java += f"--bootstrap-server {system.bootstrap} --num-records {10**8} --throughput {RECORDS_PER_S}".split()
    java += f"--record-size {VALUE_BYTES} --key-distribution random --record-key-range {KEYS}".split()
    java += ["--command-config", str(system.folder / "client.properties")]
    with contextlib.ExitStack() as running:
        for command in ([str(systems.ROOT / "build/venv/bin/python"), "-c", script], java):
            process = subprocess.Popen(command, cwd=pathlib.Path(__file__).parents[1], stdout=subprocess.PIPE)
            running.callback(running.enter_context(process).kill)
        # A JVM takes many seconds to start. It reports once records are acknowledged.
        if process.stdout is None or not process.stdout.readline():
            raise RuntimeError("Java's producer ended before it wrote a record")
        yield


def load(bench: Any, system: systems.System, row: workloads.Row, login: dict[str, str]) -> dict[str, float]:
    topic = bench.new_topic(row)
    target = workloads.topic_arguments(bench, system, row, row.options["partitions"], row.options["copies"], topic)
    workloads.perf(bench, system, "produce", *target, "--requests", 1)
    try:
        with producers(system, topic, login):
            for window in bench.windows(system, row):
                pids = ",".join(map(str, system.pids))
                report = workloads.perf(bench, system, *row.arguments, "--topic", topic, *window, "--broker-pid", pids)
    finally:
        bench.delete_topic(system, topic)
    sample: dict[str, float] = workloads.flat(report)
    return sample | {"cpu_us_per_record": sample["broker_cores"] * 1e6 / sample["records_per_s"]}
