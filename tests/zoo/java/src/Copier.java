import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Copies a topic in transactions; see "Copiers" in tests/zoo/README.md. */
public final class Copier {
  private static void copy(String bootstrap, String input, String output, String id, String protocol, int size) throws Exception {
    var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", bootstrap, "transactional.id", id),
        new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "group.id", output, "group.protocol",
        protocol, "isolation.level", "read_committed", "auto.offset.reset", "earliest", "enable.auto.commit", false));
    if (protocol.equals("classic")) {
      settings.putAll(Map.of("group.instance.id", id, "session.timeout.ms", 6000, "heartbeat.interval.ms", 500));
    }
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    List<ConsumerRecord<String, String>> polled = new ArrayList<>();
    consumer.subscribe(List.of(input), new ConsumerRebalanceListener() {
      @Override
      public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
        polled.removeIf(record -> revoked.contains(new TopicPartition(input, record.partition())));
      }

      @Override
      public void onPartitionsAssigned(Collection<TopicPartition> assigned) {}
    });
    while (true) {
      var more = consumer.poll(Duration.ofMillis(100));
      more.forEach(polled::add);
      if (polled.isEmpty() || (polled.size() < size && !more.isEmpty())) continue;
      var membership = consumer.groupMetadata();
      var records = polled.subList(0, Math.min(size, polled.size()));
      Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
      producer.beginTransaction();
      for (var record : records) {
        producer.send(new ProducerRecord<>(output, Integer.valueOf(record.key()), record.key(), record.value()));
        offsets.put(new TopicPartition(input, record.partition()), new OffsetAndMetadata(record.offset() + 1));
      }
      records.clear();
      producer.flush();
      System.out.println();
      if (System.in.read() < 0) return;
      producer.sendOffsetsToTransaction(offsets, membership);
      producer.commitTransaction();
    }
  }

  public static void main(String[] arguments) {
    try {
      copy(arguments[0], arguments[1], arguments[2], arguments[3], arguments[4], Integer.parseInt(arguments[5]));
    } catch (Exception error) {
      System.err.println(error + (error.getCause() == null ? "" : ": " + error.getCause()));
      System.exit(1);
    }
  }
}
