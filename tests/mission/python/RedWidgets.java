// The filter of row S0-31 in Kafka Streams. Arguments: BOOTSTRAP STATE_DIRECTORY.
import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;

public class RedWidgets {
  public static void main(String[] arguments) {
    StreamsBuilder builder = new StreamsBuilder();
    builder.stream("widgets", Consumed.with(Serdes.String(), Serdes.String()))
        .filter((key, widget) -> widget.contains("\"colour\":\"RED\""))
        .to("widgets_red_java");
    new KafkaStreams(builder.build(), new StreamsConfig(
        Map.of("application.id", "widgets-java", "bootstrap.servers", arguments[0], "state.dir", arguments[1]))).start();
  }
}
