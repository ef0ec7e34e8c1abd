"""mosquitto and rsyslog from Debian, and a source connector on a worker that can be killed."""

import contextlib
import getpass
import json
import socket
import sys
import threading

from lib import zoo
from lib.outside_server import OutsideServer
from lib.pipelines.connect import PLAIN_JSON, consume


class Source:
    """The connector `source` on the worker of a Sink. Later parts of the settings override the plug-in's example."""

    def __init__(self, sink, plugin, *parts):
        self.sink, self.connect = sink, sink.connect
        self.config = {
            key: str(value) for part in (PLAIN_JSON, self.connect.example(plugin), *parts) for key, value in part.items()
        }
        self.topic = self.config.get("topic") or self.config["kafka.topic"]

    def start(self, activity=None):
        self.connect.create("source", self.config)
        if activity:
            self.await_activity(activity)
        return self

    def kill_and_start(self, activity=None):
        self.sink.kill_and_start()
        self.start(activity)

    def refusal(self):
        return self.connect.refusal(self.config)

    def await_activity(self, words, state="RUNNING"):
        self.connect.await_task("source", state, words, seconds=30)

    def wait(self, condition):
        return self.connect.wait("source", condition)

    def count(self):
        with self.sink.broker.connect() as c:
            return max(0, c.list_offset(self.topic, -1)[2])

    def messages(self, least=0):
        self.wait(lambda: self.count() >= least)
        return consume(self.sink.bootstrap, self.topic)

    def values(self, least=0):
        return [json.loads(message.value()) for message in self.messages(least)]


class UnpackedServer(OutsideServer):
    """`lines` are added to its configuration."""

    def __init__(self, folder, *lines):
        super().__init__(folder)
        self.home, self.lines = zoo.BUILD / self.package, lines
        self.libraries = next(self.home.glob("usr/lib/*-linux-*"))
        self.environment = {"LD_LIBRARY_PATH": str(self.libraries)}

    def configuration(self, *lines):
        (self.folder / "conf").write_text("\n".join([*lines, *self.lines, ""]))
        return self.folder / "conf"

    def answers(self):
        with socket.create_connection(("127.0.0.1", self.port)):
            return True


class Rsyslog(UnpackedServer):
    """It receives over TCP."""

    package = "rsyslog"

    def command(self):
        file = self.configuration('module(load="imtcp")', f'input(type="imtcp" address="127.0.0.1" port="{self.port}")')
        return [self.home / "usr/sbin/rsyslogd", "-n", "-iNONE", "-M", self.libraries / "rsyslog", "-f", file]


class Mosquitto(UnpackedServer):
    package = "mosquitto"

    @property
    def settings(self):
        return {"mqtt.server.uri": f"tcp://127.0.0.1:{self.port}", "errors.retry.delay.max.ms": 200}

    def command(self):
        file = self.configuration(
            f"user {getpass.getuser()}",
            "allow_anonymous true",
            "set_tcp_nodelay true",
            "log_type all",
            f"listener {self.port} 127.0.0.1",
        )
        return [self.home / "usr/sbin/mosquitto", "-c", file]

    def log(self):
        return (self.folder / "server.log").read_text()

    @contextlib.contextmanager
    def client(self, subscription="unused"):
        """Eclipse Paho's. `received` has (topic, payload)."""
        if str(zoo.BUILD / "paho") not in sys.path:
            sys.path.append(str(zoo.BUILD / "paho"))
        from paho.mqtt import client as paho

        client, subscribed = paho.Client(paho.CallbackAPIVersion.VERSION2), threading.Event()
        client.received = []
        client.on_message = lambda _client, _data, message: client.received.append((message.topic, message.payload))
        client.on_subscribe = lambda *_: subscribed.set()
        client.connect("127.0.0.1", self.port)
        client.subscribe(subscription, 1)
        client.loop_start()
        try:
            assert subscribed.wait(30)
            yield client
        finally:
            client.disconnect()
            client.loop_stop()

    def publish(self, topic, payloads, qos=1, retain=False):
        """Returns when the server has acknowledged all."""
        with self.client() as client:
            for sent in [client.publish(topic, payload, qos, retain) for payload in payloads]:
                sent.wait_for_publish(30)
                assert sent.is_published()
