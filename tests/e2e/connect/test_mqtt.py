"""The MQTT source and sink on mosquitto."""

import json
import re
import signal
import subprocess
import threading

import pytest

from lib.certificates import Authority
from lib.harness import assert_becomes, eventually, free_ports, poll_until
from lib.targets.devices import Mosquitto, Source

pytestmark = [pytest.mark.devices, pytest.mark.clients("mosquitto")]
VERSIONS = pytest.mark.parametrize("version", ["5", "3.1.1"])


def source_of(sink, server, *parts):
    return Source(sink, "MqttSourceConnector", server.settings, *parts)


def create_sink(sink, server, *parts):
    sink.topic = "commands"
    sink.create(sink.connect.example("MqttSinkConnector"), server.settings, *parts)


def await_acknowledged(server, count):
    assert_becomes(lambda: server.log().count("PUBACK from millrace-source"), count, "the acknowledgements")


def await_numbers(source, count):
    source.wait(lambda: set(source.values(count)) == set(range(count)))


@VERSIONS
def test_the_session_outlives_the_task(sink, folder, version):
    with Mosquitto(folder) as server:
        server.publish("sensors/door", [b"\xff\0"], retain=True)
        source = source_of(sink, server, {"mqtt.protocol.version": version, "mqtt.topics": "sensors/#,old/+"}).start("subscribed")
        (first,) = source.messages(1)
        assert (first.key(), first.headers()[1:]) == (b"sensors/door", [("mqtt.qos", b"1"), ("mqtt.retained", b"true")])
        await_acknowledged(server, 1)
        sink.worker.kill()
        server.publish("sensors/heat", [b"", b"x" * 900_000])
        source.config["mqtt.topics"] = "sensors/#"
        source.kill_and_start("subscribed")
        server.publish("old/heat", ["unsubscribed"])
        server.publish("sensors/heat", ["last"])
        assert [m.value() for m in source.messages(4)] == [b"\xff\0", b"", b"x" * 900_000, b"last"], "the retained one comes once"
        server.kill()
        server.start()
        source.wait(lambda: "no longer has the session" in sink.log())


def test_a_filter_comes_back_after_a_change_that_has_failed_in_part(sink, folder):
    (folder / "roles.json").write_text(
        json.dumps(
            {
                "defaultACLAccess": dict.fromkeys(
                    ["publishClientSend", "publishClientReceive", "subscribe", "unsubscribe"], True
                ),
                "roles": [{"rolename": "guest", "acls": [{"acltype": "subscribeLiteral", "topic": "closed", "allow": False}]}],
                "groups": [{"groupname": "guests", "roles": [{"rolename": "guest"}]}],
                "anonymousGroup": "guests",
            }
        )
    )
    server = Mosquitto(folder)
    server.lines = [f"plugin {server.libraries}/mosquitto_dynamic_security.so", f"plugin_opt_config_file {folder}/roles.json"]
    with server:
        for topics, words in [("open", "subscribed"), ("closed", "cannot subscribe"), ("open", "subscribed")]:
            source = source_of(sink, server, {"mqtt.protocol.version": "3.1.1", "mqtt.topics": topics}).start(words)
        server.publish("open", [1])
        assert source.values(1) == [1]


@pytest.mark.parametrize("qos", [1, 2])
def test_nothing_is_acknowledged_before_the_log_has_it(sink, folder, qos):
    with Mosquitto(folder) as server:
        source = source_of(sink, server, {"mqtt.qos": qos}).start("subscribed")
        server.publish("sensors/n", [0], qos)
        await_acknowledged(server, 1)
        sink.broker.kill()
        server.publish("sensors/n", range(1, 500), qos)
        assert_becomes(lambda: server.log().count("PUBLISH to millrace-source"), 500, "more than 20 are sent ahead")
        sink.worker.kill()
        await_acknowledged(server, 1)
        sink.broker.start()
        source.kill_and_start()
        await_numbers(source, 500)


def test_the_source_under_kills(sink, folder):
    with Mosquitto(folder, "max_queued_messages 0", "persistence true") as server:
        source = source_of(sink, server).start("subscribed")
        (publisher := threading.Thread(target=server.publish, args=["sensors/n", range(12_000)])).start()
        for count in (1, 3000, 6000):
            source.wait(lambda: source.count() >= count)
            source.kill_and_start()
        publisher.join()
        await_numbers(source, 12_000)
        # A killed mosquitto has only what it has saved.
        sink.worker.kill()
        server.publish("sensors/n", range(12_000, 24_000))
        server.process.send_signal(signal.SIGUSR1)
        assert eventually((server.folder / "mosquitto.db").exists, 30)
        count = source.count()
        source.kill_and_start()
        source.wait(lambda: source.count() > count)
        server.kill()
        server.start()
        await_numbers(source, 24_000)


def test_mosquitto_keeps_1000_messages_for_an_absent_task(sink, folder):
    with Mosquitto(folder) as server:
        source = source_of(sink, server).start("subscribed")
        sink.worker.kill()
        server.publish("sensors/n", range(1500))
        source.kill_and_start("subscribed")
        await_acknowledged(server, 1000)
        server.publish("sensors/n", [-1])
        assert source.values(1001) == [*range(1000), -1], "as the guide warns"


def test_a_shared_subscription(sink, folder):
    with Mosquitto(folder) as server:
        server.publish("sensors/n", [-1], retain=True)
        source = source_of(sink, server, {"mqtt.topics": "$share/g/sensors/#", "tasks.max": 3}).start("subscribed")
        assert len(sink.connect.tasks("source")) == 1, "no session of a removed task can keep a share"
        server.publish("sensors/n", range(10))
        assert source.values(10) == list(range(10)), "without the retained message"


@pytest.mark.parametrize("qos, version", [(0, "5"), (1, "3.1.1"), (2, "5")])
def test_the_sink_publishes_in_order(sink, folder, qos, version):
    route = {
        "transforms": "r",
        "transforms.r.type": "RegexRouter",
        "transforms.r.regex": "(.*)",
        "transforms.r.replacement": "mill/$1",
    }
    values = [None, b"\xff" * 900_000, *(b"%d" % n for n in range(500))]
    with Mosquitto(folder) as server, server.client("#") as subscriber:
        create_sink(sink, server, route, {"mqtt.qos": qos, "mqtt.protocol.version": version})
        sink.produce(values)
        assert_becomes(lambda: subscriber.received, [("mill/commands", value or b"") for value in values], "the messages")
        with server.client("#") as late:
            assert_becomes(lambda: late.received, [("mill/commands", b"499")], "the retained message")


@pytest.mark.parametrize("limit", ["max_packet_size", "message_size_limit"])
def test_only_a_record_at_fault_is_a_dead_letter(sink, folder, limit):
    (folder / "acl").write_text("topic commands\n")
    with Mosquitto(folder, f"{limit} 200", f"acl_file {folder}/acl") as server, server.client("#") as subscriber:
        create_sink(sink, server, sink.DEAD_LETTERS, {"value.converter": "JsonConverter", "topics": "commands,secret"})
        sink.create_topic("secret")
        sink.produce([{"a": 1}, "x" * 300, "text"])
        sink.await_committed(3)
        assert_becomes(lambda: [payload for _, payload in subscriber.received], [b'{"a":1}', b"text"], "the messages")
        sink.produce([1], topic="secret")
        assert "Not authorized" in sink.await_failure()
        assert sink.dead_offsets() == [1]


def test_the_sink_under_kills(sink, folder):
    with Mosquitto(folder) as server:
        create_sink(sink, server)
        for first, victim in [(0, server), (2000, sink.worker), (4000, server)]:
            sink.produce([b"x" * n for n in range(first, first + 1000)])
            assert eventually(lambda: f"({first} bytes)" in server.log(), 60)
            with server.frozen():
                sink.produce([b"x" * n for n in range(first + 1000, first + 2000)])
                assert not poll_until(lambda: sink.committed() > first + 1000, 0.5)
                victim.kill()
            server.start() if victim is server else sink.kill_and_start()
        sink.await_committed(6000)
        assert {int(size) for size in re.findall(r"Received PUBLISH.*\((\d+) bytes", server.log())} == set(range(6000))


@VERSIONS
def test_tls_and_login(sink, folder, version):
    authority, (port, closed) = Authority(folder), free_ports(2)
    own = authority.issue("server", hosts=["IP:127.0.0.1"])
    tls = [f"cafile {authority.certificate}", f"certfile {own.certificate}", f"keyfile {own.key}", "require_certificate true"]
    server = Mosquitto(folder, f"password_file {folder}/users", f"listener {port} 127.0.0.1", *tls)
    subprocess.run([server.home / "usr/bin/mosquitto_passwd", "-c", "-b", folder / "users", "ann", "sesame"], check=True)
    right = {"mqtt.server.uri": f"ssl://127.0.0.1:{closed},ssl://127.0.0.1:{port}", "mqtt.protocol.version": version}
    right |= {"mqtt.username": "ann", "mqtt.password": "sesame", "mqtt.ssl.trust.store.path": authority.certificate}
    right |= {"mqtt.ssl.key.store.path": authority.issue("ann").pkcs12("secret"), "mqtt.ssl.key.store.password": "secret"}
    with server:
        for key, value, words in [
            ("mqtt.password", "wrong", "ot authori"),
            ("mqtt.ssl.trust.store.path", "", "certificate"),
            ("mqtt.ssl.trust.store.path", "/etc/passwd", "allowed.paths"),
            ("mqtt.server.uri", f"ssl://localhost:{port}", "certificate"),
            ("mqtt.server.uri", f"tcp://localhost:{port}", "ssl://"),
            ("mqtt.topics", "a/#/b", "not a valid topic filter"),
        ]:
            assert words in source_of(sink, server, right, {key: value}).refusal()
        source = source_of(sink, server, right).start("subscribed")
        server.publish("sensors/n", range(900))
        assert source.values(900) == list(range(900))
