import static java.time.Duration.ofMillis;

import java.util.*;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.api.*;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;
import org.apache.kafka.streams.test.TestRecord;

/** Runs a program in Kafka Streams. probe_main.cc has the same functions for Millrace. A key is a Long or a Windowed. */
@SuppressWarnings({"unchecked", "deprecation"})
class KafkaRun {
  public static class Decimal extends Serdes.WrapperSerde<Long> {
    public Decimal() {
      super((topic, number) -> number == null ? null : number.toString().getBytes(),
          (topic, bytes) -> bytes == null ? null : Long.valueOf(new String(bytes)));
    }
  }

  /** For each input record, the lines of the records that it caused, sorted by topic. Ends early at a known difference. */
  final List<List<String>> output = new ArrayList<>();

  private final StreamsBuilder builder;
  private final Map<Integer, Object> results = new HashMap<>();
  private final Map<Program.Step, Long> streamTimes = new HashMap<>();
  private final Map<Program.Step, Boolean> lateWithinGrace = new HashMap<>();
  private boolean unmatchedTooEarly;

  KafkaRun(Program program) {
    var settings = new Properties();
    settings.putAll(Map.of("application.id", "a", "bootstrap.servers", "unused:1", "statestore.cache.max.bytes", 0,
        "default.key.serde", Decimal.class, "default.value.serde", Decimal.class,
        "dsl.store.suppliers.class", BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class,
        // Otherwise closed windows are emitted by the wall clock.
        "__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L, "__emit.interval.ms.kstreams.windowed.aggregation__", 0L));
    builder = new StreamsBuilder(new TopologyConfig(new StreamsConfig(settings)));
    for (Program.Step step : program.steps()) results.put(step.id(), build(step));
    try (var driver = new TopologyTestDriver(builder.build(), settings)) {
      for (Program.Input input : program.inputs()) {
        var headers = new RecordHeaders().add("input", Integer.toString(output.size()).getBytes());
        driver.createInputTopic("s" + input.source(), new Decimal().serializer(), new Decimal().serializer())
            .pipeInput(new TestRecord<>(boxed(input.key()), boxed(input.value()), headers, input.timestamp()));
        if (unmatchedTooEarly) break;
        output.add(takeOutput(driver));
      }
    }
  }

  private static List<String> takeOutput(TopologyTestDriver driver) {
    var lines = new ArrayList<String>();
    for (String topic : new TreeSet<>(driver.producedTopicNames()))
      for (var record : driver.createOutputTopic(topic, new ByteArrayDeserializer(), new ByteArrayDeserializer()).readRecordsToList()) {
        var header = topic.startsWith("a-") ? null : record.headers().lastHeader("input");
        lines.add(topic + " " + shown(record.key()) + " " + shown(record.value()) + " " + record.timestamp()
            + (header == null ? "" : " #" + shown(header.value())));
      }
    return lines;
  }

  private static String shown(byte[] bytes) {
    if (bytes == null) return "null";
    for (byte b : bytes) if (b < '0' || b > '9') return "x" + HexFormat.of().formatHex(bytes);
    return new String(bytes);
  }

  private static Long boxed(long number) {
    return number < 0 ? null : number;
  }

  private static long number(Object x) {
    return x instanceof Windowed<?> w ? number(w.key()) + 3 * w.window().start() + 5 * w.window().end() : x == null ? -1 : (Long) x;
  }

  /** All functions derive their result from this number. It depends on the order of `a` and `b`. */
  private static long mix(Program.Step step, Object a, Object b) {
    return ((number(a) + 2) * 7919 + (number(b) + 2) * 104_729 + step.id() * 31L) % 9973;
  }

  private static Long valueOf(long mixed) {
    return mixed % 13 == 0 ? null : mixed;
  }

  private static Object keyOf(long mixed) {
    return mixed % 11 == 0 ? null : mixed % 4;
  }

  private static <S extends StateStore> Materialized<Object, Long, S> store(Program.Step step) {
    var store = Materialized.<Object, Long, S>as(step.name()).withKeySerde((Serde<Object>) (Serde<?>) new Decimal());
    return (step.flag() || step.id() % 3 == 0 ? store.withRetention(ofMillis(100_000)) : store).withCachingDisabled();
  }

  private KStream<Object, Long> stream(int id) {
    return (KStream<Object, Long>) results.get(id);
  }

  private KTable<Object, Long> table(int id) {
    return (KTable<Object, Long>) results.get(id);
  }

  private Object build(Program.Step s) {
    int in = s.left();
    boolean inner = s.kind().equals("inner");
    ValueJoiner<Long, Long, Long> joiner = (left, right) -> mix(s, left, right);
    return switch (s.operator()) {
      case "stream" -> builder.stream(s.name());
      case "table" -> builder.table(s.name(), store(s));
      case "sink" -> {
        stream(in).to(s.name());
        yield null;
      }
      case "filter" -> stream(in).filter((k, v) -> mix(s, k, v) % 4 != 0);
      case "filter_table" -> table(in).filter((k, v) -> mix(s, k, v) % 4 != 0);
      case "project" -> stream(in).mapValues((k, v) -> valueOf(mix(s, k, v)));
      case "project_table" -> table(in).mapValues((k, v) -> valueOf(mix(s, k, v)));
      case "flat_map" -> stream(in).flatMapValues((k, v) -> Arrays.asList(v, mix(s, k, v)).subList(0, (int) mix(s, k, v) % 3));
      case "rekey" -> stream(in).selectKey((k, v) -> keyOf(mix(s, k, v)));
      case "repartition" -> stream(in).repartition(Repartitioned.as(s.name()));
      case "merge" -> stream(in).merge(stream(s.right()));
      case "to_table" -> stream(in).toTable(Named.as(s.name()), store(s));
      case "to_stream" -> table(in).toStream();
      case "materialize" -> table(in).mapValues(v -> v, store(s));
      case "aggregate" -> aggregate(s);
      case "regroup" -> table(in).groupBy((k, v) -> KeyValue.pair(keyOf(mix(s, k, v)), v), Grouped.as(s.name()))
          .aggregate(() -> 0L, (k, v, state) -> mix(s, state, v), (k, v, state) -> mix(s, v, state), store(s));
      case "window_join" -> joinStreams(s, joiner);
      case "lookup_join" -> inner ? stream(in).join(table(s.right()), joiner, Joined.as(s.name()))
          : stream(in).leftJoin(table(s.right()), joiner, Joined.as(s.name()));
      case "table_join" -> inner ? table(in).join(table(s.right()), joiner)
          : s.kind().equals("left") ? table(in).leftJoin(table(s.right()), joiner) : table(in).outerJoin(table(s.right()), joiner);
      case "foreign_key_join" -> inner
          ? table(in).join(table(s.right()), (k, v) -> keyOf(mix(s, k, v)), joiner, TableJoined.as(s.name()), store(s))
          : table(in).leftJoin(table(s.right()), (k, v) -> keyOf(mix(s, k, v)), joiner, TableJoined.as(s.name()), store(s));
      default -> throw new IllegalArgumentException(s.operator());
    };
  }

  private Object aggregate(Program.Step s) {
    var groups = stream(s.left()).groupByKey(Grouped.as(s.name()));
    // Null stands for the initial state 0, because of the known difference "initial state as old value".
    Aggregator<Object, Long, Long> add = (k, v, state) -> mix(s, state == null ? 0L : state, v);
    var emit = s.flag() ? EmitStrategy.onWindowClose() : EmitStrategy.onWindowUpdate();
    var size = ofMillis(s.a());
    var grace = ofMillis(s.grace());
    return switch (s.kind()) {
      case "-" -> groups.aggregate(() -> null, (k, v, state) -> valueOf(add.apply(k, v, state)), store(s));
      case "session" -> groups.windowedBy(SessionWindows.ofInactivityGapAndGrace(size, grace)).emitStrategy(emit)
          .aggregate(() -> 0L, add, (k, first, second) -> mix(s, first, second), store(s));
      case "sliding" -> groups.windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(size, grace)).emitStrategy(emit)
          .aggregate(() -> 0L, add, store(s));
      default -> groups.windowedBy(TimeWindows.ofSizeAndGrace(size, grace).advanceBy(ofMillis(s.b()))).emitStrategy(emit)
          .aggregate(() -> null, add, store(s));
    };
  }

  private Object joinStreams(Program.Step s, ValueJoiner<Long, Long, Long> joiner) {
    var grace = ofMillis(s.grace());
    var window = (s.flag() ? JoinWindows.of(ofMillis(0)).grace(grace) : JoinWindows.ofTimeDifferenceAndGrace(ofMillis(0), grace))
        .before(ofMillis(s.a())).after(ofMillis(s.b()));
    var names = StreamJoined.<Object, Long, Long>as(s.name()).withName(s.name());
    KStream<Object, Long> left = watch(stream(s.left()), s, s.b()), right = watch(stream(s.right()), s, s.a());
    if (s.kind().equals("inner")) return left.join(right, joiner, window, names);
    ValueJoinerWithKey<Object, Long, Long, Long> watched = (key, a, b) -> {
      if (key != null && (a == null || b == null) && lateWithinGrace.getOrDefault(s, false)) unmatchedTooEarly = true;
      return joiner.apply(a, b);
    };
    return s.kind().equals("left") ? left.leftJoin(right, watched, window, names) : left.outerJoin(right, watched, window, names);
  }

  /** Notes in `lateWithinGrace` whether the window of the record that enters the join has ended, but not its grace period. */
  private KStream<Object, Long> watch(KStream<Object, Long> side, Program.Step join, long reach) {
    if (join.kind().equals("inner") || join.flag() || join.grace() == 0) return side;
    return side.processValues(() -> new ContextualFixedKeyProcessor<Object, Long, Long>() {
      @Override
      public void process(FixedKeyRecord<Object, Long> record) {
        long late = streamTimes.merge(join, record.timestamp(), Math::max) - record.timestamp() - reach;
        lateWithinGrace.put(join, late > 0 && late <= join.grace());
        context().forward(record);
      }
    });
  }
}
