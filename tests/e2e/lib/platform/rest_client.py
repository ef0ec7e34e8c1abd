"""What the tests of the REST proxy share: a client of the proxy, and librdkafka as the second opinion."""

import base64
import http.client
import json
import socket

from confluent_kafka import Consumer, KafkaError, TopicPartition

from lib.harness import eventually, poll_until
from lib.services import Http

succeeded = set()  # (method, path) of all requests with a 2xx status


def b64(data):
    return base64.b64encode(data).decode()


def media(name):
    return f"application/vnd.kafka.{name}.v2+json"


def code(answer):
    return answer[1].get("error_code", answer[0]) if isinstance(answer[1], dict) else answer[0]


def pick(item, *names):
    return tuple(item[name] for name in names)


def where(topic, partition=0, **more):
    return {"topic": topic, "partition": partition, **more}


class Rest(Http):
    """`bootstrap` is the address of the brokers behind the proxy; `token` is a bearer token."""

    def __init__(self, url, bootstrap=None, login=None, token=None):
        super().__init__(url, login)
        self.bootstrap, self.token = bootstrap, token
        self.client_config = {"bootstrap.servers": bootstrap, "log_level": 0}
        eventually(lambda: self.get("/v3/clusters")[0] == 200, 30)
        self.cluster = "/v3/clusters/" + self.ok("GET", "/v3/clusters")["data"][0]["cluster_id"]

    def call(self, method, path, body=None, headers=None, timeout=100):
        path = path.removeprefix(self.url)
        bearer = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        answer = super().call(method, path, body, {**bearer, **(headers or {})}, timeout)
        if answer[0] < 300:
            succeeded.add((method, path.partition("?")[0]))
        return answer

    def ok(self, method, path, body=None):
        status, answer = self.call(method, path, body)
        if status >= 300:
            raise RuntimeError(f"{method} {path}: {answer}")
        return answer

    def create(self, topic, partitions=1, **more):
        """The topic's path in API v3."""
        self.ok("POST", self.cluster + "/topics", {"topic_name": topic, "partitions_count": partitions, **more})
        return f"{self.cluster}/topics/{topic}"

    def produce(self, topic, records, name="json", **more):
        return self.post(f"/topics/{topic}", {"records": records, **more}, headers={"Content-Type": media(name)})

    def fill(self, topic, values):
        return self.produce(topic, [{"value": v} for v in values])

    def instance(self, group, topics=None, assigned=None, settings=None):
        uri = self.ok("POST", f"/consumers/{group}", {"format": "json", "auto.offset.reset": "earliest", **(settings or {})})[
            "base_uri"
        ]
        if topics:
            self.ok("POST", uri + "/subscription", {"topics": topics})
        if assigned:
            self.ok("POST", uri + "/assignments", {"partitions": [where(assigned)]})
        return uri

    def read(self, uri, count=1, query=""):
        records = []
        poll_until(lambda: records.extend(self.ok("GET", f"{uri}/records?{query}")) or len(records) >= count, 40, 0)
        return records

    def values(self, *how):
        return [r["value"] for r in self.read(*how)]

    def consumer(self, group):
        return Consumer(
            {
                **self.client_config,
                "group.id": group,
                "enable.auto.commit": False,
                "enable.partition.eof": True,
                "fetch.wait.max.ms": 10,
                "auto.offset.reset": "earliest",
                "heartbeat.interval.ms": 100,
            }
        )

    def stored(self, topic, partitions=1):
        """All messages of the topic, read by librdkafka."""
        consumer, messages = self.consumer("reader"), []
        consumer.assign([TopicPartition(topic, p, 0) for p in range(partitions)])
        while partitions:
            message = consumer.poll(30)
            if not message.error():
                messages.append(message)
            elif message.error().code() == KafkaError._PARTITION_EOF:
                partitions -= 1
        consumer.close()
        return messages

    def committed(self, group):
        return [lag["current_offset"] for lag in self.get(f"{self.cluster}/consumer-groups/{group}/lags")[1].get("data", [])]


def chunk(data):
    return b"%x\r\n%s\r\n" % (len(data), data)


def line(value):
    return json.dumps({"value": {"type": "JSON", "data": value}}).encode()


class Stream:
    """A chunked v3 produce request whose response is read while it is open."""

    def __init__(self, rest, topic):
        self.socket = socket.create_connection(("127.0.0.1", rest.port), 100)
        self.socket.sendall(
            f"POST {rest.cluster}/topics/{topic}/records HTTP/1.1\r\nHost: localhost\r\n"
            "Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n".encode()
        )
        self.response = http.client.HTTPResponse(self.socket)

    def send(self, data):
        """Empty data ends the request."""
        self.socket.sendall(chunk(data))
        return self

    def next(self):
        self.response.begin()
        return json.loads(self.response.readline())

    def rest(self):
        self.response.begin()
        return [json.loads(text) for text in self.response.read().splitlines()]

    def close(self):
        self.response.close()
        self.socket.close()
