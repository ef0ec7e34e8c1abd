"""An Apache Kafka broker from the zoo's jars."""

import pathlib
import signal
import subprocess

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient

from lib import zoo
from lib.harness import free_ports, poll_until

JARS = zoo.BUILD / "java/tools"
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx400m", "-cp", f"{JARS}/*"]
JAVA_3 = [*JAVA[:-1], f"{zoo.BUILD}/kafka-3/lib/*"]  # the client "kafka-3"
CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qk"


class Kafka:
    """Apache Kafka: broker and controller in one process; the directory outlives it.

    With `first`, it is only a broker, in the cluster of that one. Each needs its own folder and `number`."""

    def __init__(self, folder, settings=(), first=None, number=1, java=JAVA):
        self.folder, self.first, self.java = pathlib.Path(folder), first, java
        self.port, self.controller_port = free_ports(2)
        self.directory = self.folder / "kafka-data"
        self.log_path = self.folder / "kafka.log"
        self.properties = self.folder / "kafka.properties"
        self.properties.write_text(f"""process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=127.0.0.1:{self.controller_port}
listeners=PLAINTEXT://127.0.0.1:{self.port},CONTROLLER://127.0.0.1:{self.controller_port}
advertised.listeners=PLAINTEXT://127.0.0.1:{self.port}
controller.listener.names=CONTROLLER
log.dirs={self.directory}
offsets.topic.replication.factor=1
offsets.topic.num.partitions=4
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=4
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
group.initial.rebalance.delay.ms=0
log.cleaner.backoff.ms=500
log.segment.delete.delay.ms=500
""")
        self.servers = f"127.0.0.1:{self.port}"
        if first:
            quorum = f"controller.quorum.bootstrap.servers=127.0.0.1:{first.controller_port}"
            settings = [*settings, "process.roles=broker", f"node.id={number}", f"listeners=PLAINTEXT://{self.servers}", quorum]
        self.add_settings(*settings)
        self.process = None

    def add_settings(self, *settings):
        with self.properties.open("a") as file:
            print(*settings, sep="\n", file=file)

    def format(self):
        quorum = "--no-initial-controllers" if self.first else "--standalone"
        subprocess.run(
            [*self.java, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", self.properties, quorum],
            check=True,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            timeout=60,
        )

    def spawn(self):
        with self.log_path.open("ab") as log:
            self.process = subprocess.Popen(
                [*self.java, "kafka.Kafka", str(self.properties)], stdout=log, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL
            )
        return self

    def wait(self):
        if not poll_until(lambda: self.process.poll() is not None or self.answers(), 60, 0.1) or self.process.poll() is not None:
            raise RuntimeError(f"Kafka does not answer: {self.log_path.read_text(errors='replace')[-2000:]}")
        return self

    def answers(self):
        try:
            AdminClient({"bootstrap.servers": f"127.0.0.1:{self.port}", "log_level": 0}).list_topics(timeout=2)
            return True
        except KafkaException:
            return False

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(60)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process is not None and self.process.poll() is None:
            self.kill()
