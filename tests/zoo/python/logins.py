"""The login programs of confluent-kafka, kafka-python, kcat and millrace; see README.md. The first argument names the client."""

import concurrent.futures
import os
import pathlib
import subprocess
import sys
import time


def settings_of(file):
    return dict(line.split("=", 1) for line in pathlib.Path(file).read_text().splitlines() if line[:1].isalpha())


def token_of(file):
    return pathlib.Path(file + ".token").read_text()


def confluent(file, topic):
    import confluent_kafka as ck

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
    consumer.close()


def kafka_python(file, topic):
    import kafka
    from kafka.net.sasl.oauth import AbstractTokenProvider

    class Token(AbstractTokenProvider):
        def token(self):
            return token_of(file)

    names = {"ssl.ca.location": "ssl_cafile", "ssl.certificate.location": "ssl_certfile", "ssl.key.location": "ssl_keyfile",
             "sasl.username": "sasl_plain_username", "sasl.password": "sasl_plain_password"}
    settings = {names.get(key, key.replace(".", "_")): value for key, value in settings_of(file).items()}
    settings["sasl_oauth_token_provider"] = Token()
    producer = kafka.KafkaProducer(**settings)
    producer.send(topic, file.encode()).get()
    producer.close()
    consumer = kafka.KafkaConsumer(topic, auto_offset_reset="earliest", fetch_max_wait_ms=10, **settings)
    next(record for record in consumer if record.value == file.encode())
    consumer.close()


def commands(file, write, read):
    for command in (write, read):
        done = subprocess.run(command, input=file + "\n", capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(done.stderr)
    if file not in done.stdout.split():
        raise RuntimeError("the record was not read")


def kcat(file, topic):
    both = ["kcat", "-q", "-F", file, "-t", topic]
    commands(file, [*both, "-P"], [*both, "-C", "-e", "-o", "0", "-X", "fetch.wait.max.ms=10"])


def millrace(file, topic):
    binary, both = os.environ["MILLRACE_BIN"], [topic, "--command-config", file]
    commands(file, [binary, "produce", *both], [binary, "consume", *both, "--from", "beginning", "--exit-at-end"])


def outcome(file):
    try:
        {"confluent": confluent, "kafka-python": kafka_python, "kcat": kcat, "millrace": millrace}[sys.argv[1]](file, file.split(".")[0])
        return f"{file} ok"
    except Exception as error:
        return f"{file} {error!r}"


with concurrent.futures.ThreadPoolExecutor(6) as pool:
    for line in pool.map(outcome, sys.argv[2:]):
        print(line, flush=True)
