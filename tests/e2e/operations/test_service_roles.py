"""The ways to run the services (docs/operating/services.md), and the commands of docs/guides/schema-registry.md#the-command-line."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import types

import pytest

from lib.clients.registry_clients import SOURCE, Proxy
from lib.clusters.dev_cluster import REGISTRY_OFFSET, SQL_OFFSET, free_port_groups
from lib.harness import BINARY, OWN_ENVIRONMENT, ROOT, Broker, assert_becomes, eventually, poll_until
from lib.platform.sql_client import Sql, SqlError
from lib.protocol.logins import log_in
from lib.protocol.messages import ask
from lib.services import Http, Service, millrace, start_platform, with_services

PAYMENT = '{"id":"p","amount":1.5}'


@pytest.fixture(autouse=True)
def schemas(in_folder):
    for schema in SOURCE.glob("payment.*"):
        os.symlink(schema, schema.name)


def expect(node, words, code=0, pattern="", given=""):
    found = millrace(node, *words.split(), given=given)
    assert found[0] == code and re.search(pattern, found[1]), f"{words}: {code} {pattern!r}: {found}"


def test_an_empty_login_for_another_service_is_none(folder, broker):
    with Service(folder, "sql", f"127.0.0.1:{broker.port}", ["ksql.schema.registry.basic.auth.user.info="]).start() as sql:
        assert sql.http.get("/health")[0] == 200


def test_a_user_who_is_deleted_at_the_brokers_of_the_registry(folder):
    """The listener still accepts the user, because it belongs to a node of another cluster."""
    (folder / "users").write_text("ann=ann-password\neve=eve-password\n")
    secure = [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
        f"bootstrap.users.file={folder / 'users'}",
    ]
    with Broker(folder, "store", settings=secure).start() as store:
        keys = [f"bootstrap.servers=127.0.0.1:{store.port}", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512"]
        keys += ["sasl.username=ann", "sasl.password=ann-password"]
        settings = [*secure, "registry.authentication.method=BASIC", *("registry.kafkastore." + key for key in keys)]
        with start_platform(folder, ["registry"], settings) as node, store.connect() as c:
            eve = Http(node.registry.url, ("eve", "eve-password"))
            assert_becomes(lambda: eve.put("/config/t-value", {"compatibility": "NONE"})[0], 200, "a user of both clusters")
            log_in(c, "SCRAM-SHA-256", "ann", "ann-password")
            for mechanism in 1, 2:
                ask(c, "AlterUserScramCredentials", 0, Deletions=[{"Name": "eve", "Mechanism": mechanism}])
            assert eve.put("/config/t-value", {"compatibility": "FULL"})[0] == 403


def test_health_has_reasons(folder):
    def health(http):
        status, answer = http.get("/health")
        return status, answer["status"], "reason" in answer

    with start_platform(folder, ["registry"]) as node, contextlib.ExitStack() as running:
        registry, *others = (
            running.enter_context(Service(folder, role, f"127.0.0.1:{node.port}").start()).http
            for role in ("registry", "rest", "sql")
        )
        for http in node.registry, registry, *others:
            assert_becomes(lambda: health(http), (200, "serving", False), http.url)
        registry.post("/subjects/a/versions", {"schema": '"int"'})
        (folder / "saved").write_text(json.dumps(registry.get("/schemas")[1]))
        assert millrace(node, "schema", "restore", folder / "saved") == (0, "Restored 1 version.\n")
        with node.connect() as c:
            ask(c, "DeleteTopics", 4, TopicNames=["_schemas"], TimeoutMs=30000)
        for http in node.registry, registry:
            assert_becomes(lambda: health(http), (200, "degraded", True), "the topic is lost", 30)
        assert "accept-loss" in millrace(node, "schema", "restore", folder / "saved")[1]
        create = "CREATE STREAM s (v INT) WITH (KAFKA_TOPIC='s', FORMAT='JSON', PARTITIONS=1);"
        assert others[1].post("/ksql", {"ksql": create})[0] == 200
        with node.connect() as c:
            ask(c, "DeleteTopics", 4, TopicNames=["_confluent-ksql-default__command_topic"], TimeoutMs=30000)
        assert_becomes(lambda: health(others[1]), (200, "degraded", True), "the command topic is lost", 30)
        node.stop()
        assert [health(http) for http in others] == [(503, "unavailable", True)] * 2


def test_schema_commands(node):
    def record(file, **fields):
        pathlib.Path(file).write_text(
            json.dumps({"type": "record", "name": "R", "fields": [{"name": n, **f} for n, f in fields.items()]})
        )

    record("1.avsc")
    record("2.avsc", n={"type": "int", "default": 0})
    record("3.avsc", n={"type": "int"})
    record("order", paid={"type": "zoo.Payment"})
    for words, code, pattern in (
        ("register a/b 1.avsc", 0, "version 1, id 1"),
        ("register a/b 2.avsc --json", 0, '"version": 2'),
        ("list", 0, "^a/b$"),
        ("list a/b", 0, r"2 +2 +AVRO"),
        ("get a/b", 0, '"default": 0'),
        ("get --id 1", 0, r'"fields": \[\]'),
        ("get a/b --version 9", 4, ""),
        ("get", 2, "either"),
        ("check a/b 3.avsc", 0, "is compatible"),
        ("check a/b 3.avsc --version 1 --json", 5, '"kind": "backward"'),
        ("config a/b --set backward_transitive", 0, ""),
        ("config a/b", 0, "^BACKWARD_TRANSITIVE$"),
        ("config", 0, "^BACKWARD$"),
        ("check a/b 3.avsc", 5, "cannot read records of version 1:"),
        ("register a/b 3.avsc", 5, ""),
        ("check a/b payment.proto", 5, "not compatible"),
        (f"check a/b 1.avsc --schema-registry {node.rest.url}", 4, ""),
        ("config a/b --unset", 0, "^BACKWARD$"),
        ("config --set sideways", 2, ""),
        ("mode a/b --set readonly", 0, ""),
        ("delete a/b", 2, ""),
        ("mode a/b --unset", 0, "^READWRITE$"),
        ("delete a/b --version 1", 0, r"\[1\]"),
        ("get a/b --version 1 --deleted", 0, "fields"),
        ("delete a/b --permanent --yes", 0, ""),
        ("list --deleted", 0, "^$"),
        ("delete a/b --permanent --yes", 4, ""),
        ("register pay payment.avsc", 0, ""),
        ("register order order", 2, "name the format"),
        ("register order order --avro --reference zoo.Payment=pay", 0, "version 1"),
        ("check order order --avro --reference zoo.Payment=pay@1", 0, "is compatible"),
    ):
        expect(node, f"schema {words}", code, pattern)
    assert millrace(node, "schema", "check", "new", "order", "--avro")[0] != 0, (
        "an invalid schema fails the check of a new subject"
    )


def test_records(node):
    pathlib.Path("key.avsc").write_text('"long"')
    expect(node, "produce t --avro", 4, "t-value", PAYMENT)
    expect(node, "produce t --key-schema key.avsc --key-separator | --value-schema payment.proto", given=f"7|{PAYMENT}")
    expect(node, "produce t --protobuf", 2, "1 record was delivered.*\n.*line 2: the value does not fit", PAYMENT + '\n{"id":[]}')
    expect(node, "produce t --protobuf --key-schema registry --tombstone --key 7")
    pathlib.Path("untagged").write_bytes(b"\x0a\x03raw")
    expect(node, "produce t --file untagged")
    expect(
        node, "consume t --protobuf --key-schema registry --json -n 3", 0, f'(?s)"key":7,"value":{PAYMENT}.*"key":7,"value":null'
    )
    expect(node, "consume t --protobuf --exit-at-end", 5, f"(?s){PAYMENT}.*the value at offset 3 of t-0")
    expect(node, "consume t --protobuf --exit-at-end --skip-invalid", 0, "skipped the value at offset 3")
    expect(node, "consume t --value-schema payment.proto --exit-at-end", 0, f'(?s){PAYMENT}.*"id":"raw"')


def test_refusals(node):
    for setting, code, words in (
        ("registry.listeners=http://192.0.2.1:8081", 2, "allow.unauthenticated"),
        ("rest.producer.linger.ms=soon", 2, "rest: producer.linger.ms"),
        ("registry.kafkastore.security.protocol=SSL", 2, "no SSL listener"),
        ("process.roles=rest", 2, "millrace rest"),
        (f"rest.listeners={node.rest.url}", 4, "rest.listeners"),
    ):
        other = with_services(Broker(node.folder, "refused"))
        found = other.run_to_end(60, more=[setting])
        assert found[0] == code and words in found[1] and other.directory.exists() == (code == 4), (
            f"{setting} is refused: {found}"
        )


def test_services_stop_with_their_node(node):
    assert node.stop() == 0, "the node stops"
    logged = re.findall(r"(?:schema registry|REST proxy) on (\S+)", node.log())
    assert logged == [node.registry.url, node.rest.url], "each service has logged its address"
    expect(node, "schema check pay payment.avsc", 3, "--schema-registry")


def test_services_in_processes_of_their_own(node):
    expect(node, "schema register pay payment.avsc")
    expect(node, "topic create t")
    bootstrap = f"PLAINTEXT://127.0.0.1:{node.port}"
    for role, prefix, brokers, path, item in (
        ("registry", "SCHEMA_REGISTRY_", "KAFKASTORE_BOOTSTRAP_SERVERS", "/subjects", "pay"),
        ("rest", "KAFKA_REST_", "BOOTSTRAP_SERVERS", "/topics", "t"),
        ("sql", "KSQL_", "BOOTSTRAP_SERVERS", "/info", "KsqlServerInfo"),
    ):
        with Service(node.folder, role, bootstrap) as service:
            variables = {
                prefix + "LISTENERS": service.http.url,
                prefix + brokers: bootstrap,
                prefix + "NO_SUCH": "1",
                "KSQL_KSQL_STREAMS_STATE_DIR": f"{node.folder}/state",
            }
            service.start(arguments=["--config", ROOT / f"config/{role}.properties"], environment=variables)
            assert item in service.http.get(path)[1], f"{role}: variables override the example file"
            assert service.stop() == 0, f"{role}: SIGTERM"
            assert "keys without effect: no.such\n" in service.log(), f"{role}: only the unknown key is reported"

            def health():
                return subprocess.run([BINARY, "health"], env={**OWN_ENVIRONMENT, **variables}, capture_output=True).returncode

            variables["MILLRACE_IMAGE"], service.command = "1", "server"
            assert health() == 1, f"{role}: the image's health check fails while it is down"
            service.spawn(["--config", ROOT / "docker/millrace.properties"], variables)
            assert_becomes(health, 0, f"{role}: the image's command starts it")


def test_compose_files(node):
    """The services of the compose files, with the image's command and local addresses."""
    for name in ("compose.yaml", "compose.three.yaml"):
        compose = (ROOT / "docker" / name).read_text()
        for role in ("registry", "rest", "sql"):
            with Service(node.folder, role, "", name=f"{name}-{role}") as service:
                block = re.search(rf"^  {role}:\n(    .*\n)+", compose, re.M)[0].replace(
                    "/var/lib/kafka/data", f"{node.folder}/{name}"
                )
                block = re.sub(
                    r"broker\S*:29092", f"127.0.0.1:{node.port}", re.sub(r"http://0.0.0.0:\d+", service.http.url, block)
                )
                variables = {"MILLRACE_IMAGE": "1", **dict(re.findall(r"^      ([A-Z_]+): (.*)", block, re.M))}
                service.command = "server"
                service.spawn(["--config", ROOT / "docker/millrace.properties"], variables)
                assert poll_until(lambda: service.http.serves(role), 60) and "without effect" not in service.log(), (
                    f"{name}: {role} serves, and all its keys have an effect: {service.log()}"
                )


def test_dev(folder):
    port = free_port_groups(1)[0]
    with socket.create_server(("127.0.0.1", port + REGISTRY_OFFSET)), Broker(folder, "dev") as process:
        process.command = "dev"
        process.spawn(["--port", str(port)], {"XDG_RUNTIME_DIR": str(folder), "TMPDIR": str(folder)})
        eventually(lambda: "Ctrl-C" in process.log(), 60)
        registry, rest = (
            Http(re.search(rf"^{title}  +(\S+)", process.log(), re.M)[1]) for title in ("schema registry", "REST proxy")
        )
        assert rest.port == port + REGISTRY_OFFSET + 1, "dev moves the proxy's port with --port"
        Proxy(rest).write("d", "avsc", ("p", 1))
        assert registry.get("/subjects") == (200, ["d-value"]), "the proxy finds a registry whose usual port was taken"
        assert process.stop() == 0, "dev stops"


def sql_rights(admin, ann, grant):
    """The two clients use different nodes. sql/test_sql_rights.py has every kind of statement."""
    admin.run("""CREATE STREAM paid WITH (KAFKA_TOPIC='paid', VALUE_FORMAT='AVRO'); CREATE TYPE money AS DOUBLE;
                 CREATE TABLE totals AS SELECT id, SUM(amount) FROM paid GROUP BY id;""")
    assert_becomes(lambda: admin.table("SELECT * FROM totals;"), [["p", 1.5]], "a query runs in a secure cluster")
    assert_becomes(lambda: ann.error_code("SHOW TYPES;"), 0, "the SQL server knows her")
    assert ann.run("SHOW TABLES;")[0]["tables"] == [], "it shows her no table"
    for text in ("SELECT * FROM totals;", "SELECT * FROM paid;", "PRINT paid FROM BEGINNING LIMIT 1;"):
        assert ann.error_code(text, "/query") == 40301, f"she cannot {text}"
    guesses = [
        ("SELECT amont FROM paid;", "/query"),
        ("CREATE STREAM x AS SELECT amont FROM paid;", "/ksql"),
        ("CREATE TYPE x AS INT; ALTER STREAM paid ADD COLUMN amount INT;", "/ksql"),
    ]
    assert [ann.error_code(*guess) for guess in guesses] == [40301] * 3, "no error tells her the columns"
    grant("--topic mine --operation all")
    grant("--topic TOTALS --operation read")
    assert_becomes(lambda: ann.error_code("SELECT * FROM totals;", "/query"), 0, "Read allows pull queries")
    for text in (
        "INSERT INTO totals VALUES ('x', 1);",
        "DROP TABLE totals;",
        "PAUSE ALL;",
        "DROP TYPE money;",
        "CREATE STREAM stolen WITH (KAFKA_TOPIC='mine', PARTITIONS=1) AS SELECT * FROM paid;",
    ):
        assert ann.error_code(text) == 40301, f"she cannot {text}"
    assert_becomes(
        lambda: ann.error_code("CREATE TYPE hers AS INT; DROP TYPE hers;"), 0, "with a right she can create and drop a type"
    )
    with contextlib.ExitStack() as running:

        def start():
            try:
                return running.enter_context(ann.query("SELECT * FROM totals EMIT CHANGES;"))
            except SqlError:
                return None

        assert sum(1 for _ in range(100) if start()) == 50, "she gets half of the push queries"
    assert ann.error_code("", "/ksql/terminate") == 40301, "she cannot terminate the service"
    assert ann.error_code("", "/ksql/migrate") == 40301, "or take over another one"
    assert_becomes(
        lambda: ann.error_code(
            "CREATE OR REPLACE STREAM hers WITH (KAFKA_TOPIC='TOTALS', VALUE_FORMAT='AVRO'); DROP STREAM hers;"
        ),
        0,
        "she can drop her own stream",
    )


def test_secure(folder):
    ports = free_port_groups(2)
    cli = types.SimpleNamespace(port=ports[0], registry=Http(""))
    admin = "--command-config s/client/millrace.properties"
    expect(cli, "secure-init s --services" + "".join(f" --node 127.0.0.1:{port}" for port in ports))
    tls = ssl.create_default_context(cafile="s/client/ca.pem")

    def http(port, user=None, client=Http, offset=REGISTRY_OFFSET):
        login = user and (user[0], re.search("sasl.password=(.*)", pathlib.Path(user[1], "millrace.properties").read_text())[1])
        return client(f"https://127.0.0.1:{port + offset}", login, tls)

    with Broker(folder, "one") as one, Broker(folder, "two") as two, contextlib.ExitStack() as running:
        services = []
        for n, node in enumerate((one, two), 1):
            for role in ("registry", "rest", "connect", "sql"):
                service = running.enter_context(Service(folder, role, "", name=f"{role}-{n}"))
                services.append(service.spawn(["--config", f"s/node-{n}/{role}.properties"]))
            node.spawn(
                [
                    "--config",
                    f"s/node-{n}/millrace.properties",
                    "--set",
                    "admin.listener=",
                    "--set",
                    "group.initial.rebalance.delay.ms=0",
                    "--set",
                    "offsets.topic.num.partitions=2",
                ]
            )
        for port in ports:
            registry = http(port, ("admin", "s/client"))
            clients = {"registry": registry, "rest": http(port + 1), "sql": http(port, ("admin", "s/client"), offset=SQL_OFFSET)}
            for role, client in clients.items():  # processes of their own, which come up in any order
                assert poll_until(lambda: client.serves(role), 60), f"{role} of a secure node serves"
            assert_becomes(lambda: registry.get("/subjects")[0], 200, "the registry accepts the administrator")
            assert [http(port).get("/subjects")[0], http(port + 1).get("/topics")[0]] == [401, 401], "but no anonymous caller"
            expect(cli, f"schema register at-{port} payment.avsc {admin} --schema-registry {registry.url}", 0, "version 1, id 1")
        expect(cli, f"topic create paid {admin}")
        for port in ports:
            assert_becomes(
                lambda: millrace(cli, *f"topic describe paid {admin} -b 127.0.0.1:{port}".split())[0], 0, "a node knows the topic"
            )
        Proxy(http(ports[1] + 1, ("admin", "s/client"))).write("paid", "avsc", ("p", 1.5))
        expect(cli, f"consume paid --avro -n 1 {admin}", 0, PAYMENT)
        expect(cli, f"user create ann --client-dir ann {admin}")
        assert_becomes(
            lambda: millrace(cli, "schema", "get", "--id", 1, "--command-config", "ann/millrace.properties")[0],
            0,
            "a new user's file names the registry",
        )
        assert_becomes(lambda: http(ports[0] + 1, ("ann", "ann")).get("/topics"), (200, []), "the proxy shows her no topic")
        assert_becomes(
            lambda: http(ports[0], ("ann", "ann")).delete(f"/subjects/at-{ports[0]}")[0], 403, "she cannot delete a schema"
        )
        sql_rights(
            http(ports[0], ("admin", "s/client"), Sql, SQL_OFFSET),
            http(ports[1], ("ann", "ann"), Sql, SQL_OFFSET),
            lambda right: expect(cli, f"acl add --user ann {right} {admin}"),
        )
        assert_becomes(lambda: millrace(cli, *f"connect list {admin}".split())[0], 0, "the client's file names a worker")
        sink = "--name copy --set connector.class=FileStreamSink --set topics=paid --set file=out --set tasks.max=2"
        sink += " --set value.converter=AvroConverter --set value.converter.schema.registry.ssl.truststore.location=ca.pem"
        password = (pathlib.Path("s/ca/connect.secret")).read_text()
        sink += f" --set value.converter.basic.auth.user.info=millrace-connect:{password}"
        for n in (1, 2):
            os.mkdir(f"s/node-{n}/connect-files")
            shutil.copy("s/client/ca.pem", f"s/node-{n}/connect-files")
        expect(cli, f"connect create {sink} --command-config ann/millrace.properties", 5, "connect-configs")
        expect(cli, f"connect create {sink} {admin}")
        assert_becomes(
            lambda: "amount=1.5" in "".join(p.read_text() for p in pathlib.Path("s").glob("node-?/connect-files/out")),
            True,
            "a connector reads the topic and the registry",
        )
        shell = f"sql https://127.0.0.1:{ports[0] + SQL_OFFSET}"
        expect(cli, f"sql {admin}", 0, "Stream Name", "SHOW STREAMS")  # the file has the URL
        expect(cli, f"{shell} {admin} --user ann --password wrong", 5, "log in with", "SHOW STREAMS")
        expect(cli, shell, 3, "certificate", "SHOW STREAMS")
        secrets = "|".join(pathlib.Path(f"s/ca/{role}.secret").read_text() for role in ("registry", "connect", "sql"))
        for process in (one, *services):
            assert not re.search("without effect|" + secrets, process.log()), (
                f"all keys have an effect, and no secret is logged: {process.log()[-1500:]}"
            )
        assert [service.stop() for service in services] == [0] * 8, "the services run in their own processes"
        expect(cli, f"topic list {admin}", 0, "paid")
