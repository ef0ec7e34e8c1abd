"""Servers that are set up wrongly, with TLS, or with a replica that takes over."""

import re

import pytest

from lib.certificates import Authority
from lib.harness import eventually, poll_until
from lib.pipelines.binlog_capture import MARIADB, MYSQL_8, MYSQL_9, Capture, replicate
from lib.targets.databases import PASSWORD, USER, Mariadb

TABLE = "CREATE TABLE t (id int PRIMARY KEY)"


@pytest.mark.cdc
def test_a_server_without_a_binary_log_is_refused(worker_node, folder):
    with Mariadb(folder) as server:
        config = {"connector.class": "MariaDbConnector", "topic.prefix": "p", "database.hostname": "127.0.0.1"}
        config |= {"database.port": str(server.port), "database.user": USER, "database.password": PASSWORD}
        assert "Put log_bin into the option file" in worker_node.worker.refusal(config)


@pytest.mark.parametrize("server_class", [MARIADB, MYSQL_8], indirect=True)
def test_validation_prints_the_statements_that_mend_the_server(worker_node, server_class, folder):
    settings = ["binlog-format=MIXED", "binlog-row-image=MINIMAL", "binlog-ignore-db=other"]
    with server_class(folder, settings) as server, Capture(worker_node, server) as capture:
        capture.run(f"{TABLE}; CREATE USER poor IDENTIFIED BY '{PASSWORD}'; GRANT INSERT ON demo.t TO poor")
        capture.run("CREATE DATABASE other; CREATE TABLE other.t (id int)")
        assert "does not log the database other" in capture.worker.refusal(capture.config({"database.include.list": "other"}))
        capture.run(f"CREATE USER blind IDENTIFIED BY '{PASSWORD}'")
        assert "GRANT SELECT ON *.*" in capture.worker.refusal(capture.config({"database.user": "blind"}))
        poor = {"database.user": "poor"}
        statements = re.findall(r"Run ([^;]*);", capture.worker.refusal(capture.config(poor)))
        assert len(statements) == 5, statements
        capture.run(";".join(statements))
        capture.run_apart("INSERT INTO t VALUES (1)")
        capture.start(poor)
        capture.run_apart("INSERT INTO t VALUES (2)")
        assert capture.changes() == [("r", 1), ("c", 2)]


@pytest.mark.parametrize("server_class", [MARIADB, MYSQL_9], indirect=True)
def test_tls_with_certificates_on_both_sides(worker_node, server_class, folder, tmp_path_factory):
    keys = tmp_path_factory.mktemp("keys")
    authority, stranger = Authority(keys), Authority(keys, "stranger")
    server = server_class(folder, identity=authority.issue("server"))
    (server.home / "ca.pem").write_bytes(authority.certificate.read_bytes())
    server.settings.append(f"ssl-ca={server.home}/ca.pem")
    with server, Capture(worker_node, server) as capture:
        capture.run(f"{TABLE}; ALTER USER {USER} REQUIRE X509")
        settings = {"database.ssl.mode": "verify_identity", "database.ssl.keystore": str(authority.issue("client").keystore)}
        assert "Access denied" in capture.worker.refusal(capture.config({"database.ssl.mode": "required"}))
        capture.worker.create(capture.name, capture.config(settings | {"database.ssl.truststore": str(stranger.certificate)}))
        assert poll_until(lambda: "certificate" in str(capture.worker.tasks(capture.name))), capture.worker.tasks(capture.name)
        capture.start(settings | {"database.ssl.truststore": str(authority.certificate)})
        capture.run("INSERT INTO t VALUES (1)")
        assert capture.changes() == [("c", 1)]
        capture.stop()  # while it waits for a packet


@pytest.mark.parametrize("server_class", [MARIADB, MYSQL_9], indirect=True)
def test_failover_to_a_replica_by_gtid(worker_node, server_class, folder):
    (folder / "replica").mkdir()
    replica_settings = ["server-id=2", "log-bin=other", "log-slave-updates"]
    with server_class(folder) as primary, server_class(folder / "replica", replica_settings) as replica:
        replicate(primary, replica)
        with Capture(worker_node, primary) as capture:
            capture.run(f"{TABLE}; FLUSH BINARY LOGS; FLUSH BINARY LOGS")
            capture.start()
            capture.run("INSERT INTO t VALUES (1)")
            capture.catch_up()
            capture.stop()
            capture.run(
                "INSERT INTO t VALUES (2); ALTER TABLE t ADD n int; INSERT INTO t VALUES (3, 3); CREATE TABLE last (n int)"
            )
            assert eventually(lambda: replica.rows("SHOW TABLES LIKE 'last'"))
            primary.kill()
            replica.run("STOP REPLICA; INSERT INTO t VALUES (4, 4)")
            capture.server = replica
            capture.resume({})
            capture.wait(lambda: capture.offset()["file"].startswith("other"))
            assert capture.changes() == [("c", 1), ("c", 2), ("c", 3, 3), ("c", 4, 4)]
