#!/usr/bin/env bash
# kafkajs can resolve send() with an empty list and without having sent the record, and then does so for every later record
# of that leader. It needs concurrent sends: the connection to the seed broker closes during a metadata refresh, and the
# refresh gives that broker's id to another one. Shown on librdkafka's test cluster. Needs node and npm.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m pip install --quiet --target . confluent-kafka==2.16.1
npm install --silent --no-audit --no-fund --prefix . kafkajs@2.2.4

cat > send.js <<'JS'
const { Kafka, logLevel } = require('kafkajs');
const [seed, mode] = process.argv.slice(2);
const producer = new Kafka({ brokers: [seed], logLevel: logLevel.NOTHING }).producer();
const send = partition => producer.send({ topic: 't', messages: [{ partition, value: 'x' }] });
(async () => {
  await producer.connect();
  for (const partition of [0, 1, 2]) await send(partition);
  console.log('ready');
  await new Promise(resolve => process.stdin.once('data', resolve));
  const first = send(1);
  await (mode === 'concurrent' ? new Promise(resolve => setTimeout(resolve, 200)) : first);
  const results = await Promise.all([first, send(0)]);
  for (const partition of [0, 1, 2]) results.push(await send(partition));
  console.log(results.filter(result => result.length === 0).length);
  process.exit(0);
})();
JS

KAFKAJS_NO_PARTITIONER_WARNING=1 python3 - <<'PYTHON'
import ctypes, glob, os, subprocess
import confluent_kafka as ck

PRODUCE, METADATA, NOT_LEADER, CLOSE_CONNECTION = 0, 3, 6, -195
lib = ctypes.CDLL(glob.glob(os.path.dirname(ck.__file__) + ".libs/librdkafka*")[0])
lib.rd_kafka_new.restype = lib.rd_kafka_mock_cluster_new.restype = ctypes.c_void_p
lib.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
owner = ctypes.c_void_p(lib.rd_kafka_new(0, None, ctypes.create_string_buffer(512), 512))


def empty_results(mode):
    """How many of five sends resolve without a result, after one NOT_LEADER and one closed connection."""
    cluster = ctypes.c_void_p(lib.rd_kafka_mock_cluster_new(owner, 3))
    lib.rd_kafka_mock_topic_create(cluster, b"t", 3, 3)
    for partition in range(3):
        lib.rd_kafka_mock_partition_set_leader(cluster, b"t", partition, partition + 1)
    seed = lib.rd_kafka_mock_cluster_bootstraps(cluster).decode().split(",")[0]
    client = subprocess.Popen(["node", "send.js", seed, mode], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    assert client.stdout.readline() == "ready\n"

    def respond(broker, api, error, delay_ms):
        lib.rd_kafka_mock_broker_push_request_error_rtts(cluster, broker, api, ctypes.c_size_t(1), error, delay_ms)

    respond(2, PRODUCE, NOT_LEADER, 0)
    respond(1, PRODUCE, CLOSE_CONNECTION, 0)
    for broker in 1, 2, 3:
        respond(broker, METADATA, 0, 600)
    return int(client.communicate("go\n", timeout=60)[0])


# The client chooses a random broker for the refresh, so not every run shows it.
in_turn, concurrent = ([empty_results(mode) for _ in range(8)] for mode in ("in turn", "concurrent"))
print("version:  kafkajs 2.2.4")
print("expected: each send resolves with the offset of its record, or fails")
print(f"seen:     sends without a result in each run: {concurrent} with concurrent sends, {in_turn} with one at a time")
raise SystemExit(0 if any(concurrent) and not any(in_turn) else 1)
PYTHON
