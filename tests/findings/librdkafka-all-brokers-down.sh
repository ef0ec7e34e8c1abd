#!/usr/bin/env bash
# librdkafka reports ALL_BROKERS_DOWN during a rolling restart although only one broker is down at a time. A restarted
# broker counts as down until the client has a reason to connect to it again. Shown on librdkafka's own test cluster.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m pip install --quiet --target "$folder" confluent-kafka==2.16.1
PYTHONPATH=$folder python3 - <<'PYTHON'
import ctypes, glob, os, time
import confluent_kafka as ck

lib = ctypes.CDLL(glob.glob(os.path.dirname(ck.__file__) + ".libs/librdkafka*")[0])
lib.rd_kafka_new.restype = lib.rd_kafka_mock_cluster_new.restype = ctypes.c_void_p
lib.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
owner = ctypes.c_void_p(lib.rd_kafka_new(0, None, ctypes.create_string_buffer(512), 512))


def rolling_restart(leaders_return):
    """The ALL_BROKERS_DOWN errors that a producer reports while three brokers are restarted in turn, each quickly."""
    cluster = ctypes.c_void_p(lib.rd_kafka_mock_cluster_new(owner, 3))
    lib.rd_kafka_mock_topic_create(cluster, b"t", 3, 3)
    errors = []
    producer = ck.Producer({"bootstrap.servers": lib.rd_kafka_mock_cluster_bootstraps(cluster).decode(),
                            "error_cb": errors.append, "log_level": 0})

    def lead(*brokers):
        for partition, broker in enumerate(brokers):
            lib.rd_kafka_mock_partition_set_leader(cluster, b"t", partition, broker)

    def write():
        for partition in range(3):
            producer.produce("t", b"x", partition=partition)
        assert producer.flush(30) == 0
        time.sleep(0.5)
        producer.poll(0)

    lead(1, 2, 3)
    write()
    for broker, successor in (1, 3), (2, 3), (3, 1):
        lead(successor, successor, successor)
        if broker != 3:
            write()
        lib.rd_kafka_mock_broker_set_down(cluster, broker)
        lib.rd_kafka_mock_broker_set_up(cluster, broker)
        if leaders_return:
            lead(1, 2, 3)
        write()
    return [e.str() for e in errors if e.code() == ck.KafkaError._ALL_BROKERS_DOWN]


stay, back = rolling_restart(False), rolling_restart(True)
print("version:  librdkafka", ck.libversion()[0])
print("expected: no ALL_BROKERS_DOWN, because two of three brokers always run")
print(f"seen:     {stay} if restarted brokers lead nothing, {back} if they lead again")
raise SystemExit(0 if stay and not back else 1)
PYTHON
