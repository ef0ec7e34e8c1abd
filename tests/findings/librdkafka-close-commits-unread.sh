#!/usr/bin/env bash
# confluent-kafka 2.16.1 (librdkafka 2.16.0) with its default automatic commits loses records when a consumer is closed in the middle
# of a topic that was written in transactions. close() commits the offset after the last transaction marker that was fetched ahead,
# although the application never got the records before it. The same consumer commits correctly on a topic without markers, and
# with enable.auto.offset.store=false. The broker is Apache Kafka 4.3.1.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat > pom.xml <<'XML'
<project>
  <modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.3.1</version></dependency>
  </dependencies>
</project>
XML
mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DoutputDirectory=jars
read -r port controller < <(python3 -c 'import socket
held = [socket.create_server(("127.0.0.1", 0)) for _ in "12"]
print(*(s.getsockname()[1] for s in held))')
cat > kafka.properties <<PROPERTIES
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:$controller
log.dirs=$folder/data
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
group.initial.rebalance.delay.ms=0
PROPERTIES
java=(java -Xmx512m -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t 5rZ0Yp1kQxCq3Hn8TfWvLg -c kafka.properties > kafka.log 2>&1
"${java[@]}" kafka.Kafka kafka.properties >> kafka.log 2>&1 &
broker=$!
trap 'kill -9 $broker; rm -rf "$folder"' EXIT

python3 -m venv venv
venv/bin/pip install --quiet --disable-pip-version-check confluent-kafka==2.16.1
venv/bin/python - "$port" <<'PYTHON' | tee seen
import sys, time
from confluent_kafka import Consumer, Producer, TopicPartition

common = {"bootstrap.servers": f"127.0.0.1:{sys.argv[1]}", "log_level": 0}
plain, transactional = Producer(common), Producer({**common, "transactional.id": "writer"})
transactional.init_transactions(180)
for _ in range(5):
    transactional.begin_transaction()
    for _ in range(10):
        plain.produce("plain", b"x")
        transactional.produce("transactional", b"x")
    transactional.commit_transaction()
    plain.flush()

for topic, stores_automatically in ("plain", True), ("transactional", True), ("transactional", False):
    settings = {**common, "group.id": f"{topic}-{stores_automatically}", "auto.offset.reset": "earliest"}
    consumer = Consumer({**settings, "enable.auto.offset.store": stores_automatically})
    consumer.subscribe([topic])
    last = [consumer.poll(60) for _ in range(3)][-1]
    if not stores_automatically:
        consumer.store_offsets(last)
    time.sleep(1)
    consumer.close()
    (committed,) = Consumer(settings).committed([TopicPartition(topic, 0)], 60)
    print(f"{topic}, enable.auto.offset.store={stores_automatically}: read up to {last.offset()}, committed {committed.offset}")
PYTHON
diff - seen <<'SEEN'
plain, enable.auto.offset.store=True: read up to 2, committed 3
transactional, enable.auto.offset.store=True: read up to 2, committed 55
transactional, enable.auto.offset.store=False: read up to 2, committed 3
SEEN
