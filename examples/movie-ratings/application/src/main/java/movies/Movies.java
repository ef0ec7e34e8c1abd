package movies;

import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.KeyValueStore;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.EnableKafkaStreams;
import org.springframework.kafka.support.serializer.JacksonJsonSerde;

/** The topology: raw-movies and raw-ratings become rated-movies, a topic and a store. */
@SpringBootApplication
@EnableKafkaStreams
public class Movies {
  static final String STORE = "rated-movies";

  /** One aggregate has both numbers. A join of a count and a sum would emit wrong averages between their updates. */
  public record Tally(long count, double sum) {}

  public record RatedMovie(String title, long ratings, double average) {}

  public static void main(String[] arguments) {
    SpringApplication.run(Movies.class, arguments);
  }

  @Bean
  KTable<Long, RatedMovie> ratedMovies(StreamsBuilder builder) {
    KTable<Long, String> titles = fields(builder, "raw-movies")
        .map((_, movie) -> KeyValue.pair(Long.valueOf(movie[0]), movie[1]))
        .toTable(Materialized.with(Serdes.Long(), Serdes.String()));
    KTable<Long, Tally> tallies = fields(builder, "raw-ratings")
        .map((_, rating) -> KeyValue.pair(Long.valueOf(rating[1]), Double.valueOf(rating[2])))
        .groupByKey(Grouped.with(Serdes.Long(), Serdes.Double()))
        .aggregate(
            () -> new Tally(0, 0),
            (_, rating, tally) -> new Tally(tally.count() + 1, tally.sum() + rating),
            Materialized.with(Serdes.Long(), json(Tally.class)));
    KTable<Long, RatedMovie> rated = tallies.join(
        titles,
        (tally, title) -> new RatedMovie(title, tally.count(), tally.sum() / tally.count()),
        Materialized.<Long, RatedMovie, KeyValueStore<Bytes, byte[]>>as(STORE)
            .withKeySerde(Serdes.Long())
            .withValueSerde(json(RatedMovie.class)));
    rated.toStream().to("rated-movies", Produced.with(Serdes.Long(), json(RatedMovie.class)));
    return rated;
  }

  private static KStream<String, String[]> fields(StreamsBuilder builder, String topic) {
    return builder.stream(topic, Consumed.with(Serdes.String(), Serdes.String())).mapValues(line -> line.split("::"));
  }

  private static <T> Serde<T> json(Class<T> type) {
    return new JacksonJsonSerde<>(type).noTypeInfo();
  }
}
