// A registry program (see ../README.md) for kafka-clients and Apache Avro. Confluent's serializers are not on Maven Central, so
// this file has its own.
import com.fasterxml.jackson.databind.*;
import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import org.apache.avro.Schema;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Payments {
  record Payment(String id, double amount) {}

  record AvroSerde(String registry, Schema schema, ObjectMapper json) implements Serializer<Payment> {
    JsonNode call(String path, Object body) throws IOException {
      URLConnection connection = URI.create(registry + path).toURL().openConnection();
      if (body != null) {
        connection.setDoOutput(true);
        connection.setRequestProperty("Content-Type", "application/vnd.schemaregistry.v1+json");
        json.writeValue(connection.getOutputStream(), body);
      }
      return json.readTree(connection.getInputStream());
    }

    @Override
    public byte[] serialize(String topic, Payment payment) {
      try {
        int id = call("/subjects/" + topic + "-value/versions", Map.of("schema", schema.toString())).get("id").asInt();
        var out = new ByteArrayOutputStream();
        out.write(ByteBuffer.allocate(5).putInt(1, id).array());
        var datum = new GenericRecordBuilder(schema).set("id", payment.id()).set("amount", payment.amount()).build();
        new GenericDatumWriter<>(schema).write(datum, EncoderFactory.get().directBinaryEncoder(out, null));
        return out.toByteArray();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    String describe(byte[] data) throws IOException {
      if (data[0] != 0) return "error no schema id";
      Schema writer = new Schema.Parser().parse(call("/schemas/ids/" + ByteBuffer.wrap(data).getInt(1), null).get("schema").asText());
      var datum = new GenericDatumReader<GenericRecord>(writer, schema)
          .read(null, DecoderFactory.get().binaryDecoder(data, 5, data.length - 5, null));
      return datum.get("id") + " " + datum.get("amount");
    }
  }

  public static void main(String[] args) throws Exception {
    Map<String, Object> config = Map.of("bootstrap.servers", args[0]);
    var serde = new AvroSerde(args[1], new Schema.Parser().parse(new File("payment.avsc")), new ObjectMapper());
    var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    try (var in = new Scanner(System.in, StandardCharsets.UTF_8);
        var producer = new KafkaProducer<String, Payment>(config, new StringSerializer(), serde);
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new ByteArrayDeserializer())) {
      while (in.hasNextLine()) {
        String[] words = in.nextLine().split(" ");
        if (words[0].equals("write")) {
          var payment = new Payment(words[3], Double.parseDouble(words[4]));
          producer.send(new ProducerRecord<>(words[1], payment.id(), payment)).get();
          out.println("ok");
          continue;
        }
        var partition = new TopicPartition(words[1], 0);
        consumer.assign(List.of(partition));
        consumer.seek(partition, 0);
        while (consumer.position(partition) < Long.parseLong(words[3])) {
          for (var record : consumer.poll(Duration.ofSeconds(1))) out.println(serde.describe(record.value()));
        }
      }
    }
  }
}
