"""Neo4j's community server, with a login."""

import socket

from lib import zoo
from lib.harness import free_ports
from lib.outside_server import OutsideServer
from lib.services import Http

LOGIN = ("neo4j", "my-secret")
QUERY_PATH = "/db/neo4j/query/v2"


def rows_of(http, statement):
    status, answer = http.post(QUERY_PATH, {"statement": statement})
    assert status == 202 and "errors" not in answer, answer
    return answer["data"]["values"]


class Neo4j(OutsideServer):
    """It has the default port, to which a bolt:// address leads, on a loopback address of its own."""

    package = "neo4j"

    def __init__(self, folder):
        super().__init__(folder)
        self.host = socket.inet_ntoa(b"\x7f\x4a" + self.port.to_bytes(2, "big"))
        self.port, self.url = 7474, f"http://{self.host}:7474"
        self.http, self.has_password = Http(self.url, LOGIN), False
        settings = {
            "server.http.enabled": "true",
            "server.http.listen_address": f"{self.host}:{self.port}",
            "server.bolt.enabled": "true",
            "server.bolt.listen_address": f"127.0.0.1:{free_ports(1)[0]}",
            "server.memory.pagecache.size": "16m",
            "dbms.security.auth_enabled": "true",
            "dbms.usage_report.enabled": "false",
            "db.tx_log.preallocate": "false",
        }
        (self.folder / "neo4j.conf").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))

    def command(self):
        java = ["java", "-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", zoo.BUILD / "neo4j/lib/*"]
        java += [f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in ("java.nio", "java.io", "sun.nio.ch")]
        folders = [f"--home-dir={self.folder}", f"--config-dir={self.folder}"]
        return [*java, "org.neo4j.server.CommunityEntryPoint", *folders, "--console-mode"]

    def answers(self):
        if not self.has_password:
            change = {"statement": f"ALTER CURRENT USER SET PASSWORD FROM 'neo4j' TO '{LOGIN[1]}'"}
            self.has_password = Http(self.url, ("neo4j", "neo4j")).post("/db/system/query/v2", change)[0] == 202
        return self.has_password and self.http.post(QUERY_PATH, {"statement": "MATCH (n) RETURN count(n)"})[0] == 202

    def rows(self, statement):
        return rows_of(self.http, statement)
