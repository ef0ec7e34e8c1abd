"""The rows "production": a cluster as people run it.

It has three brokers with TLS on all listeners, and a topic with 100 partitions, three replicas and min.insync.replicas=2. Clients log in
with SCRAM and need ACLs. Twelve idempotent producers send lz4 batches, and a consumer group reads them and commits every second.
"""

import contextlib
import dataclasses
import json
import pathlib
import statistics
import subprocess
import time

from . import keyed, nats, systems, workloads

USER, PASSWORD = "bench", "only-for-the-benchmark"
PRODUCERS = "-k 12 -d 5 --idempotent --compression lz4 --value-size 1024 --batch-bytes 32768 --partitions-per-request 4"
LOAD = ["both", *PRODUCERS.split(), "--commit-interval-ms", 1000, "--buckets"]
WARMUP_STEP_SECONDS = 10
WARMUP_STEPS_MAX = 60
# A JVM is warm when the mean rate of so many steps is at most this much above that of the steps before them.
STEADY_STEPS, STEADY_GAIN = 6, 0.03
ROUND_WARMUP_SECONDS = 25  # a JVM that was paused needs longer than the others to regain its rate
RESUME_SECONDS = 8  # for a paused cluster to elect its controller again


class Secured:
    """Makes a System the production cluster. Brokers and the administrator identify themselves with certificates."""

    with_tls = True

    def add_tls_listener(self):
        authority = super().add_tls_listener()
        self.probe_tls = authority.client()
        self.settings |= {
            "listener.security.protocol.map": "SASL_SSL:SASL_SSL,SSL:SSL,CONTROLLER:SSL",
            "listener.name.ssl.ssl.client.auth": "required",
            "listener.name.controller.ssl.client.auth": "required",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:CN=broker;User:CN=admin",
        }
        module = "org.apache.kafka.common.security.scram.ScramLoginModule required"
        if isinstance(self, systems.Kafka):
            self.heap = [option.replace("4g", "2g") for option in self.heap]  # three heaps must leave room for the page cache
            self.settings |= {
                "inter.broker.listener.name": "SSL",
                "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": f"{module};",
                "broker.session.timeout.ms": 3_600_000,  # it is paused while the others are measured
            }
        login = ["sasl.mechanism=SCRAM-SHA-512", f'sasl.jaas.config={module} username="{USER}" password="{PASSWORD}";']
        (self.folder / "client.properties").write_text("\n".join(["security.protocol=SASL_SSL", *login, *authority.settings()]))
        self.librdkafka_login = {"security.protocol": "SASL_SSL", "ssl.ca.location": str(authority.certificate)}
        self.librdkafka_login |= {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": USER, "sasl.password": PASSWORD}
        admin = ["security.protocol=SSL", *authority.settings(authority.issue("admin"))]
        (self.folder / "admin.properties").write_text("\n".join(admin))

    def client_listeners(self, node):
        return super().client_listeners(node).replace("PLAINTEXT", "SASL_SSL")

    def client_arguments(self, _tls):
        return ["-b", self.bootstrap, "--command-config", str(self.folder / "client.properties")]

    def administer(self, *arguments, given=""):
        address = f"127.0.0.1:{self.nodes[0].port + systems.TLS_PORT_OFFSET}"
        command = [systems.MILLRACE, *arguments, "-b", address, "--command-config", self.folder / "admin.properties"]
        done = subprocess.run(command, input=given, capture_output=True, text=True, timeout=120, env=systems.CLEAN_ENVIRONMENT)
        if done.returncode:
            raise RuntimeError(f"{self.name}: {done.stderr}")

    def set_up(self):
        self.prepare()
        self.start()
        self.administer("user", "create", USER, "--password-file", "-", given=PASSWORD)
        resources = ["--topic", "production", "--group", "production", "--prefix"]
        self.administer("acl", "add", "--user", USER, "--operation", "all", *resources)
        time.sleep(3)  # until every broker knows them


def is_steady(rates):
    earlier, later = rates[-2 * STEADY_STEPS : -STEADY_STEPS], rates[-STEADY_STEPS:]
    return len(earlier) == STEADY_STEPS and statistics.mean(later) <= statistics.mean(earlier) * (1 + STEADY_GAIN)


def warm_up(bench, system):
    """Starts Kafka, loads it until its rate has stopped rising, and pauses it. Returns its steady requests a second."""
    system.set_up()
    bench.warm.add((system.name, "production"))
    row, rates = rows()[0], []
    topic = bench.new_topic(row)
    target = [*workloads.topic_arguments(bench, system, row, 100, 3, topic), "--group", topic, *bench.congestion_arguments()]
    while not (rates if bench.quick else is_steady(rates)):
        if len(rates) == WARMUP_STEPS_MAX:
            raise RuntimeError(f"{system.name}: the rate is still rising: {rates}")
        report = workloads.perf(bench, system, *LOAD, *target, "--warmup", 1, "--seconds", WARMUP_STEP_SECONDS)
        rates.append(round(report["produce"]["requests_per_s"]))
        print(f"  {system.name} warms up: {rates[-1]} requests/s", flush=True)
    bench.delete_topic(system, topic)
    (bench.o.results / f"warm-up-{system.name}.json").write_text(json.dumps(rates))
    system.pause()
    return statistics.mean(rates[-STEADY_STEPS:])


def load(bench, system, row):
    if isinstance(system, nats.Nats):
        for _, warmup_s, _, seconds in bench.windows(system, row):
            sample = system.load(warmup_s, seconds)
        return sample
    arguments, options = [*row.arguments, "--group", bench.new_topic(row)], row.options
    if options.get("at_half"):
        if not bench.o.rate:
            raise RuntimeError("without Kafka in the run, this row needs --rate")
        arguments += ["--rate", bench.o.rate]
    if options.get("defaults"):
        options = options | {"durable": isinstance(system, systems.Millrace)}
    if isinstance(system, systems.Kafka):
        options = options | {"warmup_s": ROUND_WARMUP_SECONDS}
    row = dataclasses.replace(row, arguments=arguments, options=options)
    if options.get("keyed"):
        return keyed.load(bench, system, row, system.librdkafka_login)
    before = thread_seconds(system)
    sample = workloads.load(bench, system, row)
    if isinstance(system, systems.Millrace):
        used = {thread: seconds - before.get(thread, 0) for thread, seconds in thread_seconds(system).items()}
        sample["busiest_thread"] = max(used.values()) / statistics.mean(s for (_, name), s in used.items() if "loop" in name)
    return sample


def thread_seconds(system):
    """CPU time by the id and the name of each thread."""
    seconds = {}
    for task in (task for pid in system.pids for task in pathlib.Path(f"/proc/{pid}/task").iterdir()):
        with contextlib.suppress(OSError):  # it has just ended
            seconds[task.name, (task / "comm").read_text()] = int((task / "schedstat").read_text().split()[0]) / 1e9
    return seconds


def measure(bench, wanted, kinds):
    """Only one cluster runs at a time. Kafka is paused between its turns, to stay warm; Millrace starts afresh."""
    o = bench.o
    everyone = [
        type(kind.__name__, (Secured, kind), {})(o.folder / f"{kind.name}-production", o.base_port + 20 * i, 3)
        for i, kind in enumerate(kinds)
    ]
    if o.nats:
        everyone.append(nats.Nats(o.folder / "nats-production", o.base_port + 20 * len(kinds), 3))
    try:
        best = max((warm_up(bench, system) for system in everyone if isinstance(system, systems.Kafka)), default=0)
        o.rate = o.rate or round(best / 2)
        for r in range(o.pairs):
            for position, system in enumerate(everyone if r % 2 else everyone[::-1]):
                if is_kafka := isinstance(system, systems.Kafka):
                    system.resume()
                    time.sleep(RESUME_SECONDS)
                else:
                    system.set_up()
                # The rows about latency come first, because the others leave the machine much to clean up.
                for row in sorted(wanted, key=lambda row: "at_half" not in row.options):
                    if isinstance(system, nats.Nats) and row.id != "production/defaults":
                        continue
                    print(f"{row.id}:", flush=True)
                    bench.measure(row, system, r, position)
                (system.pause if is_kafka else system.stop)()
    except RuntimeError as failed_start:
        bench.failures.append(f"production: {failed_start}")
    finally:
        for system in everyone:
            system.stop()


def rows():
    cpu = ("cpu_s_per_produced_gb", "broker s/GB produced", False)
    full = [workloads.MB, cpu]
    tail = [(f"e2e_{p.replace('.', '_')}_us", f"end to end {p} us", False) for p in ("p50", "p99", "p99.9")] + [cpu]
    spread = ("busiest_thread", "busiest thread / mean of the loops", False)
    half = {"at_half": True, "seconds": 30}  # a shorter run could miss the kernel's periodic write-back

    small = [("cpu_us_per_record", "broker us/record", False), ("records_per_s", "records/s", True)]
    reader = ["consume", "--commit-interval-ms", 1000]
    many = {"keyed": True, "partitions": 1000, "writes_gb": 0.5, "warmup_s": 15}

    def row(name, title, metrics, arguments=LOAD, **options):
        options = {"partitions": 100, "copies": 3, "writes_gb": 3, "warmup_s": 8} | options
        return workloads.Row(f"production/{name}", title, metrics, load, arguments, group="production", options=options)

    return [
        row("max", "three brokers, three replicas, TLS, SCRAM, ACLs, lz4, 100 partitions, at full speed", full),
        row("max/durable", "the same, and both sync every write", full, durable=True),
        row("defaults", "the same; Millrace syncs every write, Kafka none", [*full, spread], defaults=True),
        row("keyed", "2,000 keyed records of 200 B a second, 1,000 partitions", small, reader, defaults=True, **many),
        row("half", "the same without syncs, at half of Kafka's best rate", tail, **half),
        row("half/durable", "the same rate; Millrace syncs every write, Kafka none", tail, defaults=True, **half),
    ]
