import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The login program of kafka-clients; see README.md. */
public final class Logins {
  private static void writeAndRead(String file) throws Exception {
    Properties settings = new Properties();
    try (var reader = Files.newBufferedReader(Path.of(file))) {
      settings.load(reader);
    }
    System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls",
        settings.getProperty("sasl.oauthbearer.token.endpoint.url", ""));
    String topic = file.split("\\.")[0];
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>(topic, file)).get();
    }
    settings.putAll(Map.of("auto.offset.reset", "earliest", "fetch.max.wait.ms", "10"));
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(new TopicPartition(topic, 0)));
      while (true) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          if (record.value().equals(file)) return;
        }
      }
    }
  }

  public static void main(String[] files) {
    for (String file : files) {
      String outcome = "ok";
      try {
        writeAndRead(file);
      } catch (Exception error) {
        outcome = "";
        for (Throwable cause = error; cause != null; cause = cause.getCause()) outcome += cause + " ";
      }
      System.out.println(file + " " + outcome.replace('\n', ' '));
    }
  }
}
