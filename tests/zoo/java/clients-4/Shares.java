import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The check of {@link Clients} that uses a share group. The group has the name of its topic. */
final class Shares {
  /** Joins the group and returns count deliveries as "VALUE/DELIVERY COUNT". Releases 3 once and rejects 5. */
  private static List<String> deliveries(String topic, int count) throws Exception {
    List<String> got = new ArrayList<>();
    Map<String, Object> settings = Map.of("bootstrap.servers", Clients.zoo.bootstrap, "group.id", topic,
        "share.acknowledgement.mode", "explicit", "fetch.max.wait.ms", 100);
    var special = Map.of("3/1", AcknowledgeType.RELEASE, "5/1", AcknowledgeType.REJECT);
    try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      Zoo.waitUntil(count + " deliveries", 20, () -> {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          String delivery = record.value() + "/" + record.deliveryCount().orElseThrow();
          got.add(delivery);
          consumer.acknowledge(record, special.getOrDefault(delivery, AcknowledgeType.ACCEPT));
        }
        consumer.commitSync().values().forEach(error -> Zoo.expect(error.isEmpty(), "acknowledgement: " + error));
        return got.size() >= count;
      });
    }
    return got;
  }

  static String check() throws Exception {
    String topic = Clients.numberedTopic("share");
    Clients.get(Clients.admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, topic),
        List.of(new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET)))).all());
    List<String> got = deliveries(topic, 41);
    Zoo.expect(got.remove("3/2"), "the released record was not delivered again");
    Zoo.expectEqual(got, IntStream.range(0, 40).mapToObj(i -> i + "/1").toList(), "deliveries");
    Clients.send(Clients.records(topic, Zoo.numbers(40, 41)));
    Zoo.expectEqual(deliveries(topic, 1), List.of("40/1"), "deliveries to the next member");
    return null;
  }
}
