import com.fasterxml.jackson.databind.*;
import java.io.*;
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import org.apache.avro.*;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

/**
 * The Java side of bench/sql.
 *
 *   BOOTSTRAP load FOLDER TOPIC:RECORDS:KEYS...   writes the input, and its JSON also to FOLDER/TOPIC.jsonl
 *   BOOTSTRAP run QUERY OUTPUT KEY=VALUE...       runs a query as a Kafka Streams program
 *   BOOTSTRAP digest TOPIC:stream|table...        prints rows and checksum of each topic; of a table, of the last value of each key
 */
public class SqlBaseline {
  // Jackson binds only the fields that a query needs, and skips the others.
  public static class Event { public String page; public int status, bytes; }
  public static class Unread {}
  public static class User { public String region; }
  public record Download(String PAGE, int BITS) {}
  public record Count(long N) {}
  public record View(String PAGE, String REGION) {}
  // bench/sql registers these two with the ids 1 and 2.
  static final Schema EVENT = SchemaBuilder.record("Event").fields().requiredString("page").requiredInt("status").requiredInt("bytes")
      .requiredString("agent").requiredLong("session").endRecord();
  static final Schema DOWNLOAD = SchemaBuilder.record("Download").fields().optionalString("PAGE").optionalInt("BITS").endRecord();

  public static void main(String[] arguments) throws IOException {
    var settings = new Properties();
    settings.put("bootstrap.servers", arguments[0]);
    List<String> rest = List.of(arguments).subList(2, arguments.length);
    switch (arguments[1]) {
      case "load" -> {
        for (String topic : rest.subList(1, rest.size())) load(settings, Path.of(rest.get(0)), topic.split(":"));
      }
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
      case "avro" -> builder.stream("avro", Consumed.with(key, avro(EVENT, 1))).filter((id, event) -> (int) event.get(1) == 200)
          .mapValues(event -> row(DOWNLOAD, event.get(0), (int) event.get(2) * 8)).to(output, Produced.with(key, avro(DOWNLOAD, 2)));
      case "regroup" -> builder.stream("events", Consumed.with(key, json(Event.class)))
          .map((id, event) -> KeyValue.pair(event.page, "")).groupByKey(Grouped.with(key, key)).count()
          .toStream().mapValues(n -> new Count(n)).to(output, Produced.with(key, json(Count.class)));
      case "count" -> builder.stream("visits", Consumed.with(key, json(Unread.class)))
          .groupByKey().count().toStream().mapValues(n -> new Count(n)).to(output, Produced.with(key, json(Count.class)));
      case "moved" -> builder.stream("strewn", Consumed.with(key, json(Unread.class))).mapValues(event -> "")
          .repartition(Repartitioned.with(key, key)).groupByKey(Grouped.with(key, key)).count()
          .toStream().mapValues(n -> new Count(n)).to(output, Produced.with(key, json(Count.class)));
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

  static GenericRecord row(Schema schema, Object... values) {
    var row = new GenericData.Record(schema);
    for (int i = 0; i < values.length; i++) row.put(i, values[i]);
    return row;
  }

  /** Confluent's framing with a fixed id, so that the registry is not needed. */
  static Serde<GenericRecord> avro(Schema schema, int id) {
    var reader = new GenericDatumReader<GenericRecord>(schema);
    var writer = new GenericDatumWriter<GenericRecord>(schema);
    var out = new ByteArrayOutputStream();
    BinaryEncoder encoder = EncoderFactory.get().directBinaryEncoder(out, null);
    BinaryDecoder decoder = DecoderFactory.get().binaryDecoder(new byte[0], null);
    byte[] tag = ByteBuffer.allocate(5).put((byte) 0).putInt(id).array();
    return Serdes.serdeFrom((topic, value) -> {
      try {
        out.reset();
        out.write(tag);
        writer.write(value, encoder);
        return out.toByteArray();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }, (topic, bytes) -> {
      try {
        return reader.read(null, DecoderFactory.get().binaryDecoder(bytes, tag.length, bytes.length - tag.length, decoder));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    });
  }

  /** First each key once, in scattered order; then random keys. Event time advances by a second for 10,000 records. */
  static void load(Properties settings, Path folder, String[] topic) throws IOException {
    int records = Integer.parseInt(topic[1]), keys = Integer.parseInt(topic[2]);
    boolean users = topic[0].equals("users");
    Serializer<GenericRecord> avro = topic[0].equals("avro") ? avro(EVENT, 1).serializer() : null;
    long start = System.currentTimeMillis() - Duration.ofHours(users ? 4 : 3).toMillis();
    var random = new SplittableRandom(1);
    settings.putAll(Map.of("batch.size", 64 << 10, "linger.ms", 100));
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer());
        var lines = Files.newBufferedWriter(folder.resolve(topic[0] + ".jsonl"))) {
      for (long i = 0; i < records; i++) {
        var event = row(EVENT, "/products/" + random.nextInt(100_000), random.nextBoolean() ? 200 : 304, random.nextInt(100_000),
            "Mozilla/5.0", random.nextLong(1L << 40));
        String key = "user-" + (i < keys ? i * 618_031 % keys : random.nextInt(keys));
        String fields = avro != null ? null : users ? "\"name\":\"Name " + i + "\",\"region\":\"region-" + i % 20 + "\"}"
            : "\"page\":\"" + event.get(0) + "\",\"status\":" + event.get(1) + ",\"bytes\":" + event.get(2)
                + ",\"agent\":\"" + event.get(3) + "\",\"session\":" + event.get(4) + "}";
        byte[] value = avro != null ? avro.serialize(topic[0], event) : ("{" + fields).getBytes();
        var librdkafkaHash = new CRC32();
        librdkafkaHash.update(key.getBytes());
        Integer partition = topic[0].equals("strewn") ? Integer.valueOf((int) (librdkafkaHash.getValue() % 4)) : null;
        producer.send(new ProducerRecord<>(topic[0], partition, start + i / 10, key, value));
        if (avro == null) lines.write("{\"id\":\"" + key + "\",\"at_ms\":" + (start + i / 10) + "," + fields + "\n");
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
