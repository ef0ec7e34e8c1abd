"""A worker of Apache Kafka 4.3.1."""

from lib.harness import free_ports, poll_until
from lib.peers.java_programs import Program
from lib.pipelines.connect import Connect

STRING = "org.apache.kafka.connect.storage.StringConverter"


def worker_keys(group, **more):
    keys = {"group.id": group, "key.converter": STRING, "value.converter": STRING, "offset.flush.interval.ms": 200}
    for kind in ("config", "offset", "status"):
        keys |= {f"{kind}.storage.topic": f"{group}-{kind}", f"{kind}.storage.replication.factor": 1}
    return [
        f"{key}={value}"
        for key, value in {**keys, "offset.storage.partitions": 3, "status.storage.partitions": 2, **more}.items()
    ]


class JavaWorker(Program):
    def __init__(self, folder, broker, keys, *connector_files):
        self.http = Connect(f"http://127.0.0.1:{free_ports(1)[0]}")
        own = [f"bootstrap.servers=127.0.0.1:{broker.port}", f"listeners={self.http.url}", "plugin.discovery=service_load"]
        (properties := folder / "java.properties").write_text("\n".join([*own, "scheduled.rebalance.max.delay.ms=0", *keys]))
        main = "ConnectStandalone" if connector_files else "ConnectDistributed"
        super().__init__(folder, "java", f"org.apache.kafka.connect.cli.{main}", properties, *connector_files)
        assert poll_until(lambda: self.http.serves("connect"), 240, 0.2), self.log()
