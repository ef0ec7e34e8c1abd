// Queries in Kafka Streams with the names and the rows of ksqlDB's stores, for test_ksqldb_state.py.
// Arguments: bootstrap servers, state directory, prefix of the groups. It stops at the end of its standard input.
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.function.Consumer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.*;

public class KsqldbStores {
  static final String STORE = "Aggregate-Aggregate-Materialize";

  static long number(String json) {
    return Long.parseLong(json.substring(json.lastIndexOf(':') + 1, json.length() - 1).trim());
  }

  static String state(long sum) {
    return "{\"K\":null,\"N\":null,\"KSQL_AGG_VARIABLE_0\":" + sum + "}";
  }

  static String add(String key, String row, String state) {
    return state(number(state) + number(row));
  }

  static String result(String state) {
    return state == null ? null : "{\"S\":" + number(state) + "}";
  }

  public static void main(String[] arguments) throws Exception {
    List<KafkaStreams> running = new ArrayList<>();
    java.util.function.BiConsumer<String, Consumer<KStream<String, String>>> start = (query, steps) -> {
      Properties properties = new Properties();
      properties.put("bootstrap.servers", arguments[0]);
      properties.put("state.dir", arguments[1]);
      properties.put("application.id", arguments[2] + query);
      properties.put("default.key.serde", Serdes.StringSerde.class);
      properties.put("default.value.serde", Serdes.StringSerde.class);
      properties.put("commit.interval.ms", 200);
      properties.put("processing.guarantee", query.contains("SHOPS") ? "exactly_once_v2" : "at_least_once");
      properties.put("consumer.session.timeout.ms", 6000);
      properties.put("consumer.heartbeat.interval.ms", 500);
      // So that the last closed windows are still unsent at the end.
      properties.put("__emit.interval.ms.kstreams.windowed.aggregation__", 3_600_000);
      StreamsBuilder builder = new StreamsBuilder();
      steps.accept(builder.stream("sales"));
      running.add(new KafkaStreams(builder.build(), properties));
      running.get(running.size() - 1).start();
    };
    start.accept("CTAS_SHOPS_1", sales -> sales
        .groupBy((key, row) -> key.substring(0, 1), Grouped.as("Aggregate-GroupBy"))
        .aggregate(() -> state(0), KsqldbStores::add, Materialized.as(STORE))
        .toStream().mapValues(KsqldbStores::result).to("shops"));
    start.accept("CTAS_HOURS_2", sales -> sales.groupByKey()
        .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofHours(1), Duration.ofMinutes(10)))
        .emitStrategy(EmitStrategy.onWindowClose())
        .aggregate(() -> state(0), KsqldbStores::add, Materialized.as(STORE))
        .toStream().mapValues(KsqldbStores::result)
        .to("hours", Produced.keySerde(WindowedSerdes.timeWindowedSerdeFrom(String.class, 3_600_000))));
    start.accept("CTAS_VISITS_3", sales -> sales.groupByKey()
        .windowedBy(SessionWindows.ofInactivityGapAndGrace(Duration.ofHours(1), Duration.ofHours(10)))
        .aggregate(() -> state(0), KsqldbStores::add, KsqldbStores::add, Materialized.as(STORE))
        .toStream().mapValues(KsqldbStores::result)
        .to("visits", Produced.keySerde(WindowedSerdes.sessionWindowedSerdeFrom(String.class))));
    System.in.readAllBytes();
    for (KafkaStreams streams : running) streams.close();
  }
}
