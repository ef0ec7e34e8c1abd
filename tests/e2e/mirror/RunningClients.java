// A producer and three consumers with default settings, for test_running_clients.py. Prints what is acknowledged and what is read.
//
// usage: RunningClients PRODUCER_BOOTSTRAP CONSUMER_BOOTSTRAP TOPIC      The producer stops at the first line of input.
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class RunningClients {
  static void consume(String bootstrap, String topic, String kind) {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", "earliest"));
    if (!kind.equals("assign")) settings.putAll(Map.of("group.id", topic + "-" + kind, "group.protocol", kind));
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      if (kind.equals("assign")) consumer.assign(List.of(new TopicPartition(topic, 0)));
      else consumer.subscribe(List.of(topic));
      while (true) consumer.poll(Duration.ofMillis(200)).forEach(record -> System.out.println(kind + " " + record.value()));
    } catch (RuntimeException e) {
      System.out.println("error " + e);
    }
  }

  public static void main(String[] arguments) throws Exception {
    for (String kind : List.of("classic", "consumer", "assign")) new Thread(() -> consume(arguments[1], arguments[2], kind)).start();
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0]);
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (int number = 0; System.in.available() == 0; number++) {
        String value = Integer.toString(number);
        producer.send(new ProducerRecord<>(arguments[2], value),
            (stored, failure) -> System.out.println(failure == null ? "acknowledged " + value : "error " + failure));
        Thread.sleep(20);
      }
    }
    System.out.println("flushed all");
  }
}
