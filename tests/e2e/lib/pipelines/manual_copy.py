"""A copy of tables that is made with the connector files of the manual. Only their addresses and logins are replaced."""

import json
import re

from lib.harness import ROOT, poll_until
from lib.pipelines.connect import consume
from lib.services import millrace
from lib.targets.databases import NAME, PASSWORD, USER

GUIDES = ROOT / "docs/guides/connect"


def connector_file(page: str, name: str) -> dict[str, str]:
    blocks = re.findall(r"^    \{\n.*?^    \}$", (GUIDES / page).read_text(), re.MULTILINE | re.DOTALL)
    (found,) = (settings for settings in map(json.loads, blocks) if settings["name"] == name)
    return found


class ManualCopy:
    """The connector `shop` captures the tables `orders` and `customers`, and `copy` writes them to another database."""

    def __init__(self, node, server) -> None:
        self.node, self.worker, self.server, self.run = node, node.worker, server, server.run
        self.is_postgres = server.product == "postgresql"
        self.group = "public" if self.is_postgres else NAME
        if self.is_postgres:
            server.run("DROP DATABASE IF EXISTS copy WITH (FORCE)")
            server.run(f"CREATE DATABASE copy OWNER {USER}")
        else:
            server.run(f"DROP DATABASE IF EXISTS copy; CREATE DATABASE copy; GRANT ALL ON copy.* TO {USER}")

    def source_settings(self) -> dict[str, str]:
        settings = connector_file("cdc.md" if self.is_postgres else "cdc-mysql.md", "shop")
        login = {key: value for key, value in self.server.capture().items() if key.startswith("database.")}
        return settings | login

    def start_source(self, more: dict[str, str] | None = None) -> None:
        self.worker.create("shop", self.source_settings() | (more or {}))

    def start_sink(self, more: dict[str, str] | None = None) -> None:
        url = f"jdbc:{self.server.product}://127.0.0.1:{self.server.port}/copy"
        login = {"connection.url": url, "connection.username": USER, "connection.password": PASSWORD}
        self.worker.create("copy", connector_file("cdc.md", "copy") | login | (more or {}))

    def start(self, source: dict[str, str] | None = None, sink: dict[str, str] | None = None) -> None:
        self.start_source(source)
        self.worker.await_task("shop", says="streaming")
        self.start_sink(sink)

    def stop_source(self) -> None:
        self.worker.set_state("shop", "stop")
        self.worker.wait("shop", lambda: not self.worker.tasks("shop"))

    def topic(self, table: str = "orders") -> str:
        return f"shop.{self.group}.{table}"

    def messages(self, table: str = "orders") -> list:
        return consume(self.node.bootstrap, self.topic(table))

    def failure(self, name: str = "shop") -> str:
        return self.worker.await_task(name, "FAILED")["trace"]

    def in_copy(self, sql: str) -> list[tuple] | str:
        """The rows, as the database's own client prints them, or its error."""
        try:
            with self.server.session("copy") as session:
                return session.run(sql)
        except ConnectionError as error:
            return str(error)

    def assert_equal(self, columns: str = "*", table: str = "orders", seconds: int = 30) -> None:
        query = f"SELECT {columns} FROM {table} ORDER BY 1"
        rows = self.run(query)

        def tasks() -> list[dict]:
            return self.worker.tasks("shop") + self.worker.tasks("copy")

        poll_until(lambda: self.in_copy(query) == rows or any(task["state"] == "FAILED" for task in tasks()), seconds, 0.3)
        copied = self.in_copy(query)
        cells = [(i, *pair) for both in zip(rows, copied) for i, pair in enumerate(zip(*both)) if pair[0] != pair[1]]  # noqa: B905
        assert copied == rows, f"{cells[:5]} {tasks()}"

    def verify(self, name: str, *options: str) -> dict:
        code, said = millrace(self.node, "connect", "verify", name, "--url", self.worker.url, "--json", *options)
        report = json.JSONDecoder().raw_decode(said)[0]
        assert (code == 0) == (report["state"] == "EQUAL"), said
        return report

    def assert_verified(self) -> None:
        for name in ("shop", "copy"):
            report = self.verify(name)
            assert report["state"] == "EQUAL", json.dumps(report.get("differences", [])[:4] + report.get("notes", []) or report)
