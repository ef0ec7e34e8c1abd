"""The login programs of confluent-kafka, kafka-python, kcat and millrace; see README.md. The first argument names the client."""

import logging
import os
import pathlib
import subprocess
import sys
import time

import confluent_kafka as ck
import kafka
from kafka.net.sasl.oauth import AbstractTokenProvider


def finish(file, outcome):
    print(file, outcome, flush=True)
    os._exit(0)


def settings_of(file):
    return dict(line.split("=", 1) for line in pathlib.Path(file).read_text().splitlines() if line[:1].isalpha())


def token_of(file):
    return pathlib.Path(file + ".token").read_text()


def confluent(file, topic):
    def fail(error, _=None):
        if error:
            raise ck.KafkaException(error)

    settings = {**settings_of(file), "error_cb": fail, "log_level": 0}
    if settings.get("sasl.mechanism") == "OAUTHBEARER":
        settings["oauth_cb"] = lambda _: (token_of(file), time.time() + 600)
    producer = ck.Producer(settings)
    producer.produce(topic, file, on_delivery=fail)
    while len(producer):
        producer.poll(0.05)
    consumer = ck.Consumer({**settings, "group.id": topic, "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    consumer.assign([ck.TopicPartition(topic, 0, 0)])
    while consumer.poll().value() != file.encode():
        pass


def kafka_python(file, topic):
    class FirstError(logging.Handler):
        """The library only logs why a login has failed, and tries again."""

        def emit(self, record):
            finish(file, repr(record.getMessage()))

    class Token(AbstractTokenProvider):
        def token(self):
            return token_of(file)

    names = {
        "ssl.ca.location": "ssl_cafile",
        "ssl.certificate.location": "ssl_certfile",
        "ssl.key.location": "ssl_keyfile",
        "sasl.username": "sasl_plain_username",
        "sasl.password": "sasl_plain_password",
    }
    settings = {names.get(key, key.replace(".", "_")): value for key, value in settings_of(file).items()}
    settings["sasl_oauth_token_provider"] = Token()
    logging.getLogger("kafka").addHandler(FirstError(logging.ERROR))
    producer = kafka.KafkaProducer(**settings)
    logging.disable()
    producer.send(topic, file.encode()).get()
    consumer = kafka.KafkaConsumer(topic, auto_offset_reset="earliest", fetch_max_wait_ms=10, **settings)
    next(record for record in consumer if record.value == file.encode())


def commands(file, write, read):
    for command in (write, read):
        done = subprocess.run(command, input=file + "\n", capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(done.stderr)
    if file not in done.stdout.split():
        raise RuntimeError("the record was not read")


def kcat(file, topic):
    both = ["kcat", "-m", "60", "-F", file, "-t", topic]
    commands(file, [*both, "-P"], [*both, "-C", "-e", "-o", "0", "-X", "fetch.wait.max.ms=10"])


def millrace(file, topic):
    binary, both = os.environ["MILLRACE_BIN"], [topic, "--command-config", file]
    commands(file, [binary, "produce", *both], [binary, "consume", *both, "--from", "beginning", "--exit-at-end"])


write_and_read = {"confluent": confluent, "kafka-python": kafka_python, "kcat": kcat, "millrace": millrace}[sys.argv[1]]
for name in sys.argv[2:]:
    if os.fork() == 0:  # the end of the process also ends a client that keeps trying
        try:
            write_and_read(name, name.split(".")[0])
            finish(name, "ok")
        except Exception as failure:
            finish(name, repr(failure))
    os.wait()
