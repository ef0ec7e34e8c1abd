#!/usr/bin/env bash
# Kafka Streams 4.3.1, exactly once, on Apache Kafka 4.3.1: an inner join by foreign key keeps a result for ever if the right
# row is deleted while the left row changes. The response to the deletion is dropped, because it has the hash of the old left
# row; the new left row gets no response, because it has no partner. Seen: the order o1 is still joined with its deleted
# customer, and with its own old value. TopologyTestDriver cannot show this, since it finishes one input before the next.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat > pom.xml <<'XML'
<project>
  <modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.3.1</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId><version>4.3.1</version></dependency>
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
transaction.state.log.num.partitions=1
transaction.state.log.min.isr=1
group.initial.rebalance.delay.ms=0
PROPERTIES
java=(java -Xmx512m -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t 5rZ0Yp1kQxCq3Hn8TfWvLg -c kafka.properties > kafka.log 2>&1
"${java[@]}" kafka.Kafka kafka.properties >> kafka.log 2>&1 &
broker=$!
trap 'kill -9 $broker; rm -rf "$folder"' EXIT
cat > Finding.java <<'JAVA'
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;

public class Finding {
    static final Map<String, String> joined = new ConcurrentHashMap<>();

    /** Runs the join until the table has a row for the order `last`. */
    static void run(String address, String last) throws Exception {
        var builder = new StreamsBuilder();
        builder.<String, String>table("orders")
            .join(builder.<String, String>table("customers"), order -> order.split(" ")[0], (order, name) -> order + " for " + name)
            .toStream().foreach((order, row) -> joined.compute(order, (key, before) -> row));
        var settings = new Properties();
        settings.putAll(Map.of("application.id", "join", "bootstrap.servers", address, "state.dir", "state",
            "processing.guarantee", "exactly_once_v2", "group.instance.id", "one", "statestore.cache.max.bytes", 0,
            "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class));
        try (var streams = new KafkaStreams(builder.build(), settings)) {
            streams.start();
            for (int waits = 0; !joined.containsKey(last) && waits < 1800; ++waits) Thread.sleep(100);
            Thread.sleep(3000);
        }
        System.out.println(new TreeMap<>(joined));
    }

    public static void main(String[] arguments) throws Exception {
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", arguments[0], "max.block.ms", 180_000),
                                                new StringSerializer(), new StringSerializer())) {
            for (var row : new String[][] {{"customers", "c1", "Ada"}, {"customers", "c2", "Bo"}, {"orders", "o1", "c1 open"}})
                producer.send(new ProducerRecord<>(row[0], row[1], row[2])).get();
            run(arguments[0], "o1");
            // While the application is stopped. The order o2 only shows that all before it has been processed.
            for (var row : new String[][] {{"customers", "c1", null}, {"orders", "o1", "c1 cancelled"}, {"orders", "o2", "c2 open"}})
                producer.send(new ProducerRecord<>(row[0], row[1], row[2])).get();
            run(arguments[0], "o2");
        }
    }
}
JAVA
"${java[@]}" Finding.java "127.0.0.1:$port" 2> errors | tee seen
diff - seen <<'SEEN'
{o1=c1 open for Ada}
{o1=c1 open for Ada, o2=c2 open for Bo}
SEEN
