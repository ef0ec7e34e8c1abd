// Kafka Streams applications for streams_programs.py, several in one JVM. Reads one command per line, and prints "done" after each:
//
//   start NAME TOPOLOGY KEY=VALUE...   starts an instance; the names of its topics begin with its application.id. The key "include" names a file
//   close NAME                         the instance leaves its group
//   stop NAME                          it stops in the default way, so a static member stays in its group
//   hosts NAME WORD                    prints which instances have the count of a word, for interactive queries
//   tool ARGUMENT...                   runs kafka-streams-groups
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyQueryMetadata;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KGroupedStream;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.tools.streams.StreamsGroupCommand;

public class StreamsPrograms {
  static final ObjectMapper JSON = new ObjectMapper();

  static KStream<String, String> count(KStream<String, String> words, String name) {
    return words.groupBy((key, word) -> word, Grouped.as(name)).count(Materialized.as(name)).toStream().mapValues(n -> n.toString());
  }

  // Counts words by way of a repartition topic and a store with a changelog. Returns the words.
  static KStream<String, String> wordCount(StreamsBuilder builder, String prefix) {
    KStream<String, String> words = builder.<String, String>stream(prefix + "sentences").flatMapValues(s -> Arrays.asList(s.split(" ")));
    count(words, "counts").to(prefix + "counted");
    return words;
  }

  // Joins movies ("id::title") with the average of their ratings ("id,rating").
  static void movies(StreamsBuilder builder, String prefix) {
    builder.<String, String>stream(prefix + "raw-movies")
        .mapValues(line -> line.split("::"))
        .map((key, movie) -> KeyValue.pair(movie[0], JSON.createObjectNode().put("title", movie[1]).toString()))
        .to(prefix + "movies");
    KTable<String, String> movies = builder.table(prefix + "movies", Materialized.as("movies-store"));
    KGroupedStream<String, Long> ratings = builder.<String, String>stream(prefix + "raw-ratings")
        .mapValues(line -> line.split(","))
        .map((key, rating) -> KeyValue.pair(rating[0], Long.valueOf(rating[1])))
        .groupByKey(Grouped.with("ratings", Serdes.String(), Serdes.Long()));
    KTable<String, String> averages = ratings.reduce(Long::sum).join(ratings.count(),
        (sum, n) -> JSON.createObjectNode().put("ratings", n).put("average", (double) sum / n).toString(), Materialized.as("averages"));
    averages.toStream().to(prefix + "average-ratings");
    averages.join(movies, (average, movie) -> parse(movie).setAll(parse(average)).toString()).toStream().to(prefix + "rated-movies");
  }

  static ObjectNode parse(String text) {
    try {
      return (ObjectNode) JSON.readTree(text);
    } catch (JsonProcessingException e) {
      throw new IllegalArgumentException(e);
    }
  }

  static KafkaStreams start(String[] command) throws java.io.IOException {
    Properties settings = new Properties();
    settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
    settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
    for (int i = 3; i < command.length; i++) settings.put(command[i].split("=")[0], command[i].split("=")[1]);
    if (settings.remove("include") instanceof String file) settings.load(new java.io.FileReader(file));
    String prefix = settings.get(StreamsConfig.APPLICATION_ID_CONFIG) + "-";
    StreamsBuilder builder = new StreamsBuilder();
    switch (command[2]) {
      case "words" -> wordCount(builder, prefix);
      case "words-and-initials" -> count(wordCount(builder, prefix).mapValues(w -> w.substring(0, 1)), "letters").to(prefix + "initials");
      case "movies" -> movies(builder, prefix);
      default -> throw new IllegalArgumentException(command[2]);
    }
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setStateListener((state, before) -> System.out.println(command[1] + " is " + state));
    streams.start();
    return streams;
  }

  public static void main(String[] arguments) throws Exception {
    Exit.setExitProcedure((code, message) -> System.out.println("exit code " + code));
    Map<String, KafkaStreams> instances = new HashMap<>();
    for (Scanner input = new Scanner(System.in); input.hasNextLine(); System.out.println("done")) {
      String[] command = input.nextLine().split(" ");
      switch (command[0]) {
        case "start" -> instances.put(command[1], start(command));
        case "close" -> instances.remove(command[1]).close(
            CloseOptions.timeout(Duration.ofSeconds(30)).withGroupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        case "stop" -> instances.remove(command[1]).close();
        case "hosts" -> {
          KeyQueryMetadata hosts = instances.get(command[1]).queryMetadataForKey("counts", command[2], Serdes.String().serializer());
          if (hosts != null) System.out.println("active " + hosts.activeHost().host() + ", standbys " + hosts.standbyHosts().size());
        }
        case "tool" -> StreamsGroupCommand.main(Arrays.copyOfRange(command, 1, command.length));
        default -> throw new IllegalArgumentException(command[0]);
      }
    }
    System.exit(0);
  }
}
