"""Logins through a real KDC, and Java's key stores: what an existing Kafka cluster and its clients have."""

import json
import subprocess

import pytest

from lib import harness, zoo
from lib.certificates import Authority
from lib.clusters.cluster_under_test import Cluster, Loopback
from lib.harness import Broker, assert_becomes, batch, eventually, free_ports
from lib.mirrors import ONE_PARTITION_EACH, Mirror, millrace
from lib.peers.apache_kafka import JAVA, Kafka
from lib.peers.kdc import Kdc
from lib.services import Service

pytestmark = [
    pytest.mark.kerberos,
    pytest.mark.clients("kdc", "java-4", "java-tools", "kcat"),
    pytest.mark.packages("kerberos"),
    pytest.mark.timeout(600),
]
STORE_PASSWORD, KEY_PASSWORD = "of the store", "of the key"


@pytest.fixture
def kdc(folder, monkeypatch):
    with Kdc(folder) as started:
        for name, value in started.variables.items():
            monkeypatch.setitem(harness.OWN_ENVIRONMENT, name, value)
        yield started


def properties(folder, name, *lines):
    path = folder / f"{name}.properties"
    path.write_text("\n".join(lines))
    return path


def java_stores(folder, authority, name):
    """The settings for a JKS key store, which also has the authority's certificate, and for a JKS trust store."""

    def keytool(*arguments):
        subprocess.run(["keytool", "-noprompt", *map(str, arguments)], check=True, capture_output=True)

    keys, trusted = folder / f"{name}.jks", folder / f"{name}-trusted.jks"
    for store in keys, trusted:
        keytool(
            "-importcert", "-file", authority.certificate, "-keystore", store, "-storetype", "JKS", "-storepass", STORE_PASSWORD
        )
    source = ["-srckeystore", authority.issue(name, rsa=True).pkcs12("source"), "-srcstorepass", "source", "-srcalias", "1"]
    keytool("-importkeystore", *source, "-destkeystore", keys, "-deststorepass", STORE_PASSWORD, "-destkeypass", KEY_PASSWORD)
    assert keys.read_bytes().startswith(bytes.fromhex("feedfeed"))
    return [
        f"ssl.keystore.location={keys}",
        f"ssl.keystore.password={STORE_PASSWORD}",
        f"ssl.key.password={KEY_PASSWORD}",
        f"ssl.truststore.location={trusted}",
        f"ssl.truststore.password={STORE_PASSWORD}",
    ]


def with_secure_listener(plain_port, kdc, *more):
    """(its address, settings for Kafka or Millrace). The listener PLAINTEXT stays for the test's own requests."""
    servers = f"localhost:{free_ports(1)[0]}"
    return servers, [
        f"advertised.listeners=PLAINTEXT://127.0.0.1:{plain_port},SECURE://{servers}",
        "sasl.enabled.mechanisms=GSSAPI",
        "sasl.kerberos.service.name=kafka",
        f"listener.name.secure.gssapi.sasl.jaas.config={kdc.jaas('kafka/localhost')}",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS;User:admin",
        *ONE_PARTITION_EACH,
        *more,
    ]


def secure_broker(folder, kdc, protocol, *more):
    broker = Broker(folder)
    broker.servers, settings = with_secure_listener(broker.port, kdc, *more)
    broker.settings[0] += f",SECURE://{broker.servers}"
    broker.settings += [*settings, f"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECURE:{protocol}"]
    return broker


def allow(servers, user, topic, *options):
    done = millrace(
        "acl", "add", "--user", user, "--producer", "--consumer", "--topic", topic, "--group", "*", "-b", servers, *options
    )
    assert done.returncode == 0, done.stderr


def test_clients_log_in_and_get_the_names_of_the_rules(folder, kdc):
    rules = "sasl.kerberos.principal.to.local.rules=RULE:[2:$1@$0](App@TEST)s/@.*//L,RULE:[1:$1]"
    with secure_broker(folder, kdc, "SASL_PLAINTEXT", rules, "connections.max.reauth.ms=1000").start() as broker:
        plain, common = f"127.0.0.1:{broker.port}", [f"bootstrap.servers={broker.servers}", "security.protocol=SASL_PLAINTEXT"]
        assert millrace("topic", "create", "java", "other", "unmapped", "kcat", "-b", plain).returncode == 0
        allow(plain, "app", "java")
        allow(plain, "ann", "kcat")

        users = {"java": "App/host", "other": "ann", "unmapped": "stranger/host"}
        for topic, user in users.items():
            properties(folder, topic, *common, "sasl.kerberos.service.name=kafka", f"sasl.jaas.config={kdc.jaas(user)}")
        java = zoo.java_command("clients-4", "Logins")
        command = [java[0], kdc.java_option, *java[1:], *(f"{topic}.properties" for topic in users)]
        allowed, denied, rejected = subprocess.run(
            command, cwd=folder, capture_output=True, text=True, timeout=180
        ).stdout.splitlines()
        assert allowed == "java.properties ok" and "TopicAuthorization" in denied and "SaslAuthentication" in rejected
        assert "gives no user name for stranger/host@TEST" in broker.log()

        own = [f"sasl.kerberos.keytab={kdc.keytab('ann')}", "sasl.kerberos.principal=ann"]
        with_keytab = properties(folder, "ann", *common, *own)
        kcat = ["kcat", "-F", with_keytab, "-t", "kcat"]
        subprocess.run([*kcat, "-P"], input=b"a\n", env=harness.OWN_ENVIRONMENT, check=True, timeout=60)
        assert subprocess.run([*kcat, "-C", "-e"], env=harness.OWN_ENVIRONMENT, capture_output=True, timeout=60).stdout == b"a\n"

        def topics(file):
            done = millrace("topic", "list", "--json", "--command-config", file)
            return done.stderr if done.returncode else [row["topic"] for row in json.loads(done.stdout)]

        with_cache = properties(folder, "cache", *common, "sasl.mechanism=GSSAPI")  # kcat has run kinit
        assert (topics(with_keytab), topics(with_cache), topics(folder / "java.properties")) == (["kcat"], ["kcat"], ["java"])
        kdc.keytab("other/localhost")
        assert "Authentication failed" in topics(properties(folder, "wrong", *common, *own, "sasl.kerberos.service.name=other"))
        load = ["--topic", "kcat", "--requests", 3, "--warmup", 0, "--command-config", with_keytab]
        assert millrace("perf", "produce", *load).returncode == 0
        assert "/no/keytab" in topics(properties(folder, "missing", *common, "sasl.kerberos.keytab=/no/keytab", own[1]))
        kdc.process.kill()
        assert "Cannot contact any KDC" in topics(with_keytab) and topics(with_cache) == ["kcat"]


def test_nodes_log_in_to_each_other_again_and_again(folder, kdc):
    settings = [
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=GSSAPI",
        f"sasl.kerberos.keytab={kdc.keytab('kafka/127.0.0.1')}",
        "connections.max.reauth.ms=1500",
    ]
    cluster = Cluster(folder, Loopback(), 3, settings)
    try:
        cluster.start()
        assert cluster.ready() and cluster.create("t") is None
        renewed = 'millrace_sasl_reauthentications_total{listener="CONTROLLER"} '
        eventually(lambda: renewed in (text := cluster.nodes[1].get("/metrics")[1]) and renewed + "0" not in text, 30)
        cluster.nodes[1].kill()
        cluster.nodes[1].start()
        assert cluster.wait_full("t") and cluster.create("u") is None
    finally:
        cluster.stop()


def test_doctor_looks_for_the_key_of_the_advertised_host(folder, kdc):
    def finding(principal, *more):
        keys = [
            f"listeners=SASL_PLAINTEXT://localhost:{free_ports(1)[0]}",
            "sasl.enabled.mechanisms=GSSAPI",
            f"log.dirs={folder}/data",
        ]
        file = properties(folder, "server", *keys, f"sasl.kerberos.keytab={kdc.keytab(principal)}", *more)
        return [line.split()[0] for line in millrace("doctor", "--config", file).stdout.splitlines() if " kerberos " in line]

    assert (finding("kafka/localhost"), finding("kafka/elsewhere")) == (["ok"], ["error"])
    for principal, levels in ("kafka/localhost", ["ok"]), ("kafka/elsewhere", ["ok", "warning"]):
        assert finding(principal, f"sasl.kerberos.principal={principal}") == levels


def test_wrong_passwords_of_a_jks_file(folder):
    stores = java_stores(folder, Authority(folder), "broker")
    broker = Broker(folder, settings=["listener.security.protocol.map=PLAINTEXT:SSL", *stores])
    for wrong, message in ("ssl.key.password=x", "does not decrypt"), ("ssl.keystore.password=x", "JKS file is wrong"):
        assert message in broker.run_to_end(30, more=[wrong])[1]


def test_a_cluster_moves_and_its_clients_keep_their_configuration(folder, kdc):
    """The steps of docs/start/moving-from-kafka.md. Both clusters have the same security settings."""
    authority = Authority(folder)
    of_brokers = [
        *java_stores(folder, authority, "broker"),
        "ssl.client.auth=required",
        "listener.name.secure.ssl.client.auth=required",
    ]
    of_clients = [*java_stores(folder, authority, "client"), "security.protocol=SASL_SSL", "sasl.kerberos.service.name=kafka"]
    ann = properties(folder, "ann", *of_clients, f"sasl.jaas.config={kdc.jaas('ann')}")
    java = [JAVA[0], kdc.java_option, *JAVA[1:]]

    def consume(servers, count):
        tool = ["org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", servers, "--command-config", ann]
        options = ["--topic", "orders", "--group", "billing", "--from-beginning", "--max-messages", str(count)]
        return subprocess.run([*java, *tool, *options], capture_output=True, text=True, timeout=120).stdout.split()[-count:]

    def register(servers, name, *kinds):
        login = [f"kafkastore.{line}" for line in admin.read_text().splitlines()[1:]]
        with Service(folder, "registry", servers, login, name).start() as registry:
            return [registry.http.post(f"/subjects/{kind}/versions", {"schema": f'"{kind}"'})[1].get("id") for kind in kinds]

    with (
        Kafka(folder, java=java) as kafka,
        secure_broker(folder, kdc, "SASL_SSL", *of_brokers, f"mirror.secrets.dir={folder}") as new,
    ):
        old, settings = with_secure_listener(kafka.port, kdc, *of_brokers)
        kafka.add_settings(
            *settings,
            f"listeners=PLAINTEXT://{kafka.servers},CONTROLLER://127.0.0.1:{kafka.controller_port},SECURE://{old}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL",
        )
        kafka.format()
        admin = properties(folder, "admin", f"bootstrap.servers={old}", *of_clients, f"sasl.jaas.config={kdc.jaas('admin')}")
        with harness.Connection(kafka.spawn().wait().port, 60) as c:
            assert c.create_topic("orders") == 0
            eventually(lambda: c.produce("orders", batch([b"a", b"b", b"c"]))[0] == 0)
        allow(old, "ann", "orders", "--command-config", admin)
        assert consume(old, 1) == ["a"] and register(old, "old", "int") == [1]

        assert "orders" in millrace("mirror", "check", "--source", old, "--source-config", admin).stdout
        mirror = Mirror(new.start().servers, "--command-config", admin)
        mirror("create", "--source", old, "--secrets", "admin", "--acls")
        mirror.await_copy("orders", "_schemas")
        assert_becomes(lambda: {row["result"] for row in mirror("verify", "--source-config", admin)}, {"ok"}, "the comparison")
        mirror("promote", "--timeout", 60)
        kafka.kill()
        assert consume(new.servers, 2) == ["b", "c"] and register(new.servers, "new", "long", "int") == [2, 1]
