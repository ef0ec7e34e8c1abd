"""S4-10: A JDBC source with the password in its URL; no response and no log has it"""

import pytest

from lib.harness import assert_becomes
from lib.pipelines.connect import Connect, consume
from lib.targets.databases import PASSWORD, USER, Mariadb


@pytest.mark.databases
def test_password_in_url(node, folder):
    worker = Connect(node.worker.url)
    with Mariadb(folder) as database:
        database.run("CREATE TABLE sales (id INT AUTO_INCREMENT PRIMARY KEY); INSERT INTO sales VALUES (1), (2)")
        source = {"connector.class": "JdbcSource", "connection.url": database.url(f"user={USER}&password={PASSWORD}")}
        answers = [worker.put("/connectors/c/config", source | {"table.whitelist": "sales", "mode": "incrementing"})]
        assert_becomes(lambda: len(consume(f"127.0.0.1:{node.port}", "sales")), 2, "the rows")
        answers += [worker.get(f"/connectors/c{part}") for part in ("", "/config", "/tasks", "/status", "/offsets")]
        answers += [worker.get("/connectors?expand=info"), worker.call("PATCH", "/connectors/c/config", {"tasks.max": "2"})]
    assert {status for status, _ in answers} == {200, 201}
    assert PASSWORD not in str(answers) + node.log()
    assert answers[2][1]["connection.url"] == database.url(f"user={USER}&password=[hidden]")
