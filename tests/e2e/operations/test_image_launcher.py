"""docker/launcher, without a container: a `command` script as compose files for ksqlDB's image have it."""

import os
import subprocess

from lib.harness import BINARY, OWN_ENVIRONMENT, ROOT, Broker, assert_becomes, eventually, free_ports
from lib.pipelines.connect import Connect
from lib.platform.sql_client import Sql

LAUNCHER = ROOT / "docker/launcher"
SCRIPT = """confluent-hub install --no-prompt --component-dir hub confluentinc/kafka-connect-datagen:1.0 || exit
! confluent-hub install --component-dir hub acme/teapot:1.0 || exit
exec root/usr/bin/docker/run"""


def test_a_script_starts_a_sql_server_with_a_worker_and_the_older_dialect(broker, in_folder):
    subprocess.run([LAUNCHER, "--link", in_folder / "root"], check=True)
    os.symlink(BINARY, "root/usr/bin/millrace")
    sql_port, worker_port = free_ports(2)
    sql, worker = Sql(f"http://127.0.0.1:{sql_port}"), Connect(f"http://127.0.0.1:{worker_port}")
    variables = OWN_ENVIRONMENT | {
        "PATH": f"{in_folder}/root/usr/bin:{os.environ['PATH']}",
        "MILLRACE_IMAGE": "1",
        "MILLRACE_CONFIG": str(ROOT / "docker/millrace.properties"),
        "KSQL_LISTENERS": sql.url,
        "KSQL_BOOTSTRAP_SERVERS": f"127.0.0.1:{broker.port}",
        "KSQL_KSQL_STREAMS_STATE_DIR": f"{in_folder}/state",
        "KSQL_KSQL_HIDDEN_TOPICS": "^_.*, .*_log",
        "KSQL_CONNECT_BOOTSTRAP_SERVERS": f"127.0.0.1:{broker.port}",
        "KSQL_CONNECT_LISTENERS": worker.url,
    }

    def launch(*words):
        return subprocess.run([LAUNCHER, *words], env=variables, capture_output=True, text=True, timeout=60)

    def serve(dialect, work):
        with subprocess.Popen([LAUNCHER, "bash", "-c", SCRIPT], env=variables | {"KSQL_KSQL_DIALECT": dialect}) as server:
            try:
                assert eventually(lambda: launch("health").returncode == 0, 60), "other words are for millrace"
                work()
            finally:
                server.terminate()
        assert server.returncode == 0

    def create():
        sql.run("""CREATE STREAM s (id INT, v INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);
                   CREATE STREAM by_id AS SELECT * FROM s PARTITION BY id;""")
        assert [topic["name"] for topic in sql.run("SHOW TOPICS;")[0]["topics"]] == ["BY_ID", "s"]
        assert "default_ksql_processing_log" in launch("ksql", sql.url, "-e", "SHOW ALL TOPICS;").stdout
        assert worker.get("/connectors") == (200, []) and sql.run("SHOW CONNECTORS;")[0]["connectors"] == []
        assert os.path.isdir("hub/acme-teapot"), "a script that waits for the folder goes on"

    def insert():
        sql.run("INSERT INTO s (id, v) VALUES (7, 1);")
        assert_becomes(lambda: sql.rows("SELECT * FROM by_id;"), [["7", 7, 1]], "the query has kept its dialect")

    serve("5", create)
    serve("current", insert)


def test_the_health_check_finds_a_worker_by_its_rest_port(broker, folder):
    variables = {
        "MILLRACE_IMAGE": "1",
        "CONNECT_BOOTSTRAP_SERVERS": f"127.0.0.1:{broker.port}",
        "CONNECT_REST_PORT": str(free_ports(1)[0]),
    }
    with Broker(folder, "worker") as worker:
        worker.spawn(["--config", ROOT / "docker/millrace.properties"], variables)
        assert_becomes(lambda: subprocess.run([BINARY, "health"], env=OWN_ENVIRONMENT | variables).returncode, 0, "healthy")


def test_a_host_name_alone_opens_no_worker(broker):
    variables = {"MILLRACE_IMAGE": "1", "CONNECT_BOOTSTRAP_SERVERS": f"127.0.0.1:{broker.port}"}
    variables |= {"CONNECT_REST_ADVERTISED_HOST_NAME": "connect", "CONNECT_REST_PORT": str(free_ports(1)[0])}
    command = [BINARY, "server", "--config", ROOT / "docker/millrace.properties"]
    done = subprocess.run(command, env=OWN_ENVIRONMENT | variables, capture_output=True, text=True, timeout=30)
    assert done.returncode != 0 and "has no authentication" in done.stderr
