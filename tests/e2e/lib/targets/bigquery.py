"""bqemulator, an imitation of BigQuery on DuckDB. It has no login, stores a repeated insertId twice, and accepts unknown fields."""

import sys

from lib import zoo
from lib.harness import free_ports
from lib.outside_server import OutsideServer
from lib.services import Http

PROJECT = "/bigquery/v2/projects/my-project"


class BigQueryEmulator(OutsideServer):
    package = "bigquery"
    environment = {"PYTHONPATH": str(zoo.BUILD / "bigquery"), "BQEMU_ENABLE_FORMAT_EXTENSIONS": "false", "TZ": "UTC"}

    def __init__(self, folder):
        super().__init__(folder)
        self.http = Http(self.url)
        # Otherwise DuckDB would download the extension.
        spatial = next((zoo.BUILD / "bigquery/duckdb_extension_spatial").rglob("spatial.duckdb_extension"))
        for platform in ("linux_amd64", "linux_arm64"):
            (place := self.folder / ".duckdb/extensions" / spatial.parent.name / platform).mkdir(parents=True)
            (place / spatial.name).symlink_to(spatial)

    def command(self):
        ports = ["--rest-port", self.port, "--grpc-port", free_ports(1)[0]]
        return [sys.executable, "-m", "bqemulator", "start", *ports, "--persistent", "--data-dir", self.folder / "data"]

    def answers(self):
        return self.http.get(PROJECT + "/datasets")[0] == 200

    def call(self, method, path, body=None):
        status, answer = self.http.call(method, PROJECT + path, body)
        assert status == 200, answer
        return answer

    def rows(self, query):
        """Each value is text, or None."""
        answer = self.call("POST", "/queries", {"query": query, "useLegacySql": False, "useQueryCache": False})
        return [[cell["v"] for cell in row["f"]] for row in answer.get("rows", [])]
