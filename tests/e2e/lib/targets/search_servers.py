"""OpenSearch and Elasticsearch, each as one node without logins. A start takes 10 to 20 s of processor time."""

import os
import pwd
import shutil
import tempfile

from lib import zoo
from lib.harness import free_ports
from lib.outside_server import OutsideServer
from lib.services import Http

JAVA_OPTIONS = ["-Xms256m", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


class SearchServer(OutsideServer):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.http = Http(self.url)
        self.settings = {
            "connector.class": "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
            "connection.url": self.url,
        }
        self.node_settings = [
            "discovery.type=single-node",
            "network.host=127.0.0.1",
            f"http.port={self.port}",
            f"transport.port={free_ports(1)[0]}",
            "http.max_content_length=2mb",
            "cluster.routing.allocation.disk.threshold_enabled=false",
        ]

    def answers(self):
        return self.http.get("/_cluster/health?wait_for_status=yellow")[0] == 200

    def call(self, method, path, body=None):
        status, answer = self.http.call(method, path, body)
        assert status // 100 == 2, answer
        return answer

    def documents(self, index, query=None):
        """{id: source} of up to 10,000; empty if the index cannot be searched."""
        self.http.post(f"/{index}/_refresh")
        status, answer = self.http.post(f"/{index}/_search", {"size": 10_000, "query": query or {"match_all": {}}})
        return {hit["_id"]: hit["_source"] for hit in answer["hits"]["hits"]} if status == 200 else {}

    def fields(self, index):
        return self.call("GET", f"/{index}/_mapping")[index]["mappings"]["properties"]


class Elasticsearch(SearchServer):
    """Without X-Pack, and so without data streams."""

    package = "elasticsearch"

    def command(self):
        jars = zoo.BUILD / "elasticsearch"
        return ["java", *JAVA_OPTIONS, "-cp", f"{jars}:{jars}/*", "SearchNode", f"path.home={self.folder}", *self.node_settings]


class OpenSearch(SearchServer):
    """It refuses root. So its home is a temporary folder that `nobody` can reach; __exit__() removes that."""

    package = "opensearch"

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.home = tempfile.mkdtemp(prefix="opensearch-")
        shutil.copytree(zoo.BUILD / "opensearch/libexec/opensearch", self.home, dirs_exist_ok=True)
        for name in ("plugins", "logs"):
            os.makedirs(f"{self.home}/{name}", exist_ok=True)
        with open(f"{self.home}/config/jvm.options", "r+") as file:
            kept = [line for line in file if not any(word in line for word in ("Xlog", "G1", "-Xm", "PreTouch"))]
            file.seek(0)
            file.truncate()
            file.writelines([*kept, *(f"\n{option}" for option in JAVA_OPTIONS)])
        self.environment = {"OPENSEARCH_JAVA_HOME": str(zoo.java_home()), "OPENSEARCH_TMPDIR": f"{self.home}/logs"}
        if os.geteuid() == 0:
            nobody = pwd.getpwnam("nobody")
            zoo.run(["chown", "-R", nobody.pw_uid, self.home])
            self.user = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}

    def command(self):
        return [f"{self.home}/bin/opensearch", *(f"-E{setting}" for setting in self.node_settings)]

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.home)


SERVERS = {"opensearch": OpenSearch, "elasticsearch": Elasticsearch}
