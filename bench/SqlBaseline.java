import com.fasterxml.jackson.databind.*;
import java.io.*;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.zip.CRC32C;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

/**
 * The Java side of bench/sql.
 *
 *   BOOTSTRAP load TOPIC:RECORDS:KEYS...      writes the input
 *   BOOTSTRAP run QUERY OUTPUT KEY=VALUE...   runs a query as a Kafka Streams program
 *   BOOTSTRAP digest TOPIC:stream|table...    prints rows and checksum of each topic; of a table, of the last value of each key
 */
public class SqlBaseline {
  // Jackson binds only the fields that a query needs, and skips the others.
  public static class Event { public String page; public int status, bytes; }
  public static class Unread {}
  public static class User { public String region; }
  public record Download(String PAGE, int BITS) {}
  public record Count(long N) {}
  public record View(String PAGE, String REGION) {}

  public static void main(String[] arguments) {
    var settings = new Properties();
    settings.put("bootstrap.servers", arguments[0]);
    List<String> rest = List.of(arguments).subList(2, arguments.length);
    switch (arguments[1]) {
      case "load" -> rest.forEach(topic -> load(settings, topic.split(":")));
      case "digest" -> rest.forEach(topic -> digest(settings, topic.split(":")[0], topic.endsWith(":table")));
      default -> {
        rest.subList(2, rest.size()).forEach(pair -> settings.put(pair.split("=")[0], pair.split("=")[1]));
        var streams = new KafkaStreams(topology(rest.get(0), rest.get(1)), settings);
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
      }
    }
  }

  static Topology topology(String query, String output) {
    var builder = new StreamsBuilder();
    Serde<String> key = Serdes.String();
    switch (query) {
      case "filter" -> builder.stream("events", Consumed.with(key, json(Event.class)))
          .filter((id, event) -> event.status == 200).mapValues(event -> new Download(event.page, event.bytes * 8))
          .to(output, Produced.with(key, json(Download.class)));
      case "count" -> builder.stream("visits", Consumed.with(key, json(Unread.class)))
          .groupByKey().count().toStream().mapValues(n -> new Count(n)).to(output, Produced.with(key, json(Count.class)));
      case "tumbling" -> builder.stream("events", Consumed.with(key, json(Unread.class)))
          .groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), Duration.ofSeconds(10))).count()
          .toStream().mapValues(n -> new Count(n))
          .to(output, Produced.with(WindowedSerdes.timeWindowedSerdeFrom(String.class, 60_000), json(Count.class)));
      case "join" -> builder.stream("events", Consumed.with(key, json(Event.class)))
          .join(builder.table("users", Consumed.with(key, json(User.class))), (event, user) -> new View(event.page, user.region))
          .to(output, Produced.with(key, json(View.class)));
      default -> throw new IllegalArgumentException(query);
    }
    return builder.build();
  }

  static <T> Serde<T> json(Class<T> type) {
    var mapper = new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);
    ObjectReader reader = mapper.readerFor(type);
    ObjectWriter writer = mapper.writerFor(type);
    return Serdes.serdeFrom((topic, value) -> {
      try {
        return value == null ? null : writer.writeValueAsBytes(value);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }, (topic, bytes) -> {
      try {
        return bytes == null ? null : reader.<T>readValue(bytes);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    });
  }

  /** First each key once, in scattered order; then random keys. Event time advances by a second for 10,000 records. */
  static void load(Properties settings, String[] topic) {
    int records = Integer.parseInt(topic[1]), keys = Integer.parseInt(topic[2]);
    boolean users = topic[0].equals("users");
    long start = System.currentTimeMillis() - Duration.ofHours(users ? 4 : 3).toMillis();
    var random = new SplittableRandom(1);
    settings.putAll(Map.of("batch.size", 64 << 10, "linger.ms", 100));
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (long i = 0; i < records; i++) {
        String value = users ? "{\"name\":\"Name " + i + "\",\"region\":\"region-" + i % 20 + "\"}"
            : "{\"page\":\"/products/" + random.nextInt(100_000) + "\",\"status\":" + (random.nextBoolean() ? 200 : 304)
                + ",\"bytes\":" + random.nextInt(100_000) + ",\"agent\":\"Mozilla/5.0\",\"session\":" + random.nextLong(1L << 40) + "}";
        long key = i < keys ? i * 618_031 % keys : random.nextInt(keys);
        producer.send(new ProducerRecord<>(topic[0], null, start + i / 10, "user-" + key, value));
      }
    }
  }

  static void digest(Properties settings, String topic, boolean table) {
    settings.putAll(Map.of("auto.offset.reset", "earliest", "fetch.max.wait.ms", 10));
    try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList());
      var ends = consumer.endOffsets(consumer.assignment());
      var last = new HashMap<String, Long>();
      long rows = 0, sum = 0;
      while (ends.keySet().stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          var crc = new CRC32C();
          crc.update(record.key());
          crc.update(record.value());
          crc.update(ByteBuffer.allocate(12).putLong(record.timestamp()).putInt(record.partition()).array());
          Long replaced = table ? last.put(HexFormat.of().formatHex(record.key()), crc.getValue()) : null;
          rows += replaced == null ? 1 : 0;
          sum += crc.getValue() - (replaced == null ? 0 : replaced);
        }
      }
      System.out.println(rows + " rows, checksum " + sum);
    }
  }
}
