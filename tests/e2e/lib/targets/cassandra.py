"""One node of Cassandra, with a login and optional TLS. It syncs a write before it acknowledges it."""

import json
import sys

from lib import zoo
from lib.certificates import Authority
from lib.harness import free_ports
from lib.outside_server import OutsideServer

OPENED = """java.io java.nio java.lang java.lang.reflect java.util java.util.concurrent java.util.concurrent.atomic sun.nio.ch
            jdk.internal.misc jdk.internal.ref""".split()


class Cassandra(OutsideServer):
    package = "cassandra"

    def __init__(self, folder):
        super().__init__(folder)
        sys.path.append(str(zoo.BUILD / "cassandra-driver"))
        self.authority, self.session, (storage_port,) = Authority(self.folder), None, free_ports(1)
        self.settings = {
            "contactPoints": "127.0.0.1",
            "port": self.port,
            "auth.username": "cassandra",
            "auth.password": "cassandra",
        }
        keystore = str(self.authority.issue("node", hosts=["IP:127.0.0.1"]).pkcs12("secret"))
        stores = {"keystore": keystore, "keystore_password": "secret", "truststore": keystore, "truststore_password": "secret"}
        seeds = {
            "class_name": "org.apache.cassandra.locator.SimpleSeedProvider",
            "parameters": [{"seeds": f"127.0.0.1:{storage_port}"}],
        }
        config = {
            "num_tokens": 1,
            "partitioner": "org.apache.cassandra.dht.Murmur3Partitioner",
            "commitlog_sync": "batch",
            "commitlog_segment_size": "4MiB",
            "endpoint_snitch": "SimpleSnitch",
            "listen_address": "127.0.0.1",
            "rpc_address": "127.0.0.1",
            "storage_port": storage_port,
            "native_transport_port": self.port,
            "seed_provider": [seeds],
            "authenticator": "PasswordAuthenticator",
            "client_encryption_options": {"enabled": True, "optional": True, "store_type": "PKCS12", **stores},
            "write_consistency_levels_disallowed": ["ANY"],
            "write_consistency_levels_warned": ["ONE"],
        }
        (self.folder / "cassandra.yaml").write_text(json.dumps(config))
        (self.folder / "logback.xml").write_text(
            '<configuration><appender name="a" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%msg%n</pattern>'
            '</encoder></appender><root level="WARN"><appender-ref ref="a"/></root></configuration>'
        )

    def command(self):
        java, jars = zoo.java_of_cassandra(), zoo.BUILD / "cassandra/lib"
        properties = [
            f"config=file://{self.folder}/cassandra.yaml",
            f"storagedir={self.folder}",
            "skip_wait_for_gossip_to_settle=0",
            "superuser_setup_delay_ms=0",
        ]
        return [
            *[java, "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", f"-javaagent:{next(jars.glob('jamm*'))}"],
            *(f"--add-opens=java.base/{name}=ALL-UNNAMED" for name in OPENED),
            *(f"-Dcassandra.{name}" for name in properties),
            *["-Dcassandra-foreground=yes", "-cp", f"{self.folder}:{jars}/*", "org.apache.cassandra.service.CassandraDaemon"],
        ]

    def answers(self):
        from cassandra.auth import PlainTextAuthProvider
        from cassandra.cluster import Cluster, NoHostAvailable

        login = PlainTextAuthProvider("cassandra", "cassandra")
        cluster = Cluster(
            ["127.0.0.1"],
            self.port,
            auth_provider=login,
            protocol_version=4,
            schema_metadata_enabled=False,
            idle_heartbeat_interval=0,
        )
        try:
            self.session = cluster.connect()
        except NoHostAvailable:
            return False
        return True

    def rows(self, cql):
        return [tuple(row) for row in self.session.execute(cql, timeout=60)]

    def kill(self):
        super().kill()
        if self.session:
            self.session.cluster.shutdown()
