import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.stream.LongStream;
import org.apache.avro.*;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.avro.util.Utf8;

/**
 * Puts the same questions to Apache Avro and to probe_main.cc: whether a schema is valid, its texts, whether a
 * reader is compatible with a writer, and the values of three records of each compatible pair.
 */
public final class Compare {
    /** Pairs in which names collide. Every run begins with them. */
    private static final long[] RARE_SEEDS = {22639, 25625, 30847, 68931, 83451, 94680, 98256};
    private final ObjectMapper mapper = new ObjectMapper();
    private final Map<String, Integer> counts = new TreeMap<>();
    private final List<String> dialog = new ArrayList<>();
    private final Map<String, String> texts = new HashMap<>();
    private final Process probe;
    private SplittableRandom dice;

    private Compare(String program) throws IOException {
        probe = new ProcessBuilder(program).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    }

    /** Arguments: the probe, the number of pairs, the first seed. */
    public static void main(String[] arguments) throws IOException {
        var compare = new Compare(arguments[0]);
        int left = Integer.parseInt(arguments[1]) + RARE_SEEDS.length, failed = 0;
        var seeds = LongStream.concat(LongStream.of(RARE_SEEDS), LongStream.iterate(Long.parseLong(arguments[2]), n -> n + 1))
            .iterator();
        while (left > 0 && failed < 20) {
            long seed = seeds.nextLong();
            try {
                if (compare.pair(seed)) left--;
            } catch (Exception | AssertionError error) {
                System.out.println("FAILED seed " + seed + ": " + error + "\n  " + String.join("\n  ", compare.dialog));
                failed++;
            }
        }
        compare.counts.forEach((what, count) -> System.out.printf("%8d %s%n", count, what));
        System.exit(failed == 0 ? 0 : 1);
    }

    /** False if one of the schemas is invalid. */
    private boolean pair(long seed) throws Exception {
        dice = new SplittableRandom(seed);
        dialog.clear();
        long shape = dice.nextLong();
        Schema writer = schema("writer", shape, dice.nextInt(6)), reader = schema("reader", shape, dice.nextInt(4, 24));
        if (writer == null || reader == null) return false;
        List<SchemaCompatibility.Incompatibility> broken;
        try {
            broken = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult().getIncompatibilities();
        } catch (AvroRuntimeException refusal) {
            if (!refusal.getMessage().contains("matches multiple fields")) throw refusal;
            expect("compatible", false, ask("verdict").isEmpty());
            count("pairs incompatible");
            count("pairs incompatible, by an ambiguous alias");
            return true;
        }
        expect("compatible", broken.isEmpty(), ask("verdict").isEmpty());
        count(broken.isEmpty() ? "pairs compatible" : "pairs incompatible");
        if (!broken.isEmpty()) count("pairs incompatible, first by " + broken.get(0).getType());
        for (int i = 0; i < 3 && broken.isEmpty(); i++) record(reader, writer);
        return true;
    }

    private Schema schema(String role, long shape, int changePercent) throws Exception {
        String text = mapper.writeValueAsString(new Schemas(dice.split(), changePercent).type(shape, "", 0, false).json());
        texts.put(role, text);
        String answer = ask(role, text);
        Schema schema;
        try {
            schema = parser().parse(text);
        } catch (AvroRuntimeException refusal) {
            expect("refused with " + refusal, true, answer.startsWith("error: "));
            count("schemas refused by both");
            return null;
        }
        String expected = schema + "\t" + SchemaNormalization.toParsingForm(schema);
        // Java drops the dot that marks a name without a namespace, which changes its meaning. Millrace keeps it.
        expect("texts", expected, answer.replace("\".T", "\"T"));
        return schema;
    }

    private static Schema.Parser parser() {
        return new Schema.Parser().setValidateDefaults(false);
    }

    private void record(Schema reader, Schema writer) throws IOException {
        Object datum = datum(writer, 0);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(), json = new ByteArrayOutputStream();
        var encoders = new EncoderFactory().configureBlockSize(64);
        var binary = dice.nextBoolean() ? encoders.binaryEncoder(bytes, null) : encoders.blockingBinaryEncoder(bytes, null);
        for (Encoder encoder : List.of(binary, encoders.jsonEncoder(writer, json))) {
            new GenericDatumWriter<>(writer).write(datum, encoder);
            encoder.flush();
        }
        String written = Base64.getEncoder().encodeToString(bytes.toByteArray());
        // Java writes no JSON at all for a record that has only empty records in it.
        String[] answer = ask("record", written, json.size() == 0 ? datum.toString() : json.toString(UTF_8)).split("\t", -1);
        expect("columns of " + answer[0], 3, answer.length);
        expect("from JSON", datum, read(writer, writer, answer[2]));
        Object ours = read(reader, reader, answer[0]);
        expect("to JSON", ours, new GenericDatumReader<>(reader).read(null, DecoderFactory.get().jsonDecoder(reader, answer[1])));
        try {
            expect("value", read(reader, writer, written), ours);
            count("records read with equal values");
        } catch (AvroRuntimeException | EOFException | AssertionError difference) {
            boolean refusesSize = String.valueOf(difference.getMessage()).matches("(Collection|Map) claims .*");
            if (difference instanceof EOFException && !refusesSize) throw difference;
            var helps = EnumSet.noneOf(Help.class);
            for (Help help : Help.values()) {
                helps.add(help);
                try {
                    expect("value", readWith(helps, written), ours);
                    count("records read with equal values after help up to " + help);
                    return;
                } catch (AvroRuntimeException | EOFException | AssertionError still) {
                    dialog.add(help + ": " + still);
                }
            }
            throw difference;
        }
    }

    /** The cases in which Java's reader does not keep the promise of Java's verdict (tests/findings/avro-compatible-but-misread.sh). */
    private enum Help {
        /** A type has moved to another namespace. Java gets an alias for it. */
        MOVED_TYPE,
        /** An alias renames a field that occurs in a default of the writer. Java gets the writer without defaults. */
        WRITER_DEFAULT,
        /** The alias of one of the reader's types is the name of another. Java gets the reader without that alias. */
        ALIAS_OF_LIVE_TYPE,
        /** The reader's items are wider than the written ones (tests/findings/avro-refuses-widened-array.sh). Java gets spare bytes. */
        WIDER_ITEMS
    }

    private Object readWith(Set<Help> helps, String base64) throws IOException {
        String reader = texts.get("reader"), writer = texts.get("writer");
        if (helps.contains(Help.WRITER_DEFAULT)) writer = writer.replace("\"default\"", "\"unused\"");
        if (helps.contains(Help.ALIAS_OF_LIVE_TYPE)) {
            Schema.Parser live = parser();
            live.parse(reader);
            for (Schema type : live.getTypes().values()) {
                String alias = Objects.toString(type.getNamespace(), "") + "." + type.getName();
                reader = reader.replace("\"aliases\":[\"" + alias + "\"]", "\"aliases\":[]");
            }
        }
        Schema.Parser readers = parser(), writers = parser();
        Schema helped = readers.parse(reader), bare = writers.parse(writer);
        Map<String, Schema> readerTypes = readers.getTypes(), writerTypes = writers.getTypes();
        for (Schema old : writerTypes.values()) {
            for (Schema moved : readerTypes.values()) {
                if (readerTypes.containsKey(old.getFullName()) || !moved.getName().equals(old.getName())) continue;
                if (moved.getType() != old.getType()) continue;
                moved.addAlias(old.getName(), Objects.toString(old.getNamespace(), ""));
            }
        }
        if (helps.contains(Help.WIDER_ITEMS)) {
            byte[] written = Base64.getDecoder().decode(base64);
            base64 = Base64.getEncoder().encodeToString(Arrays.copyOf(written, written.length + 4096));
        }
        return read(helped, bare, base64);
    }

    private static Object read(Schema reader, Schema writer, String base64) throws IOException {
        var decoder = DecoderFactory.get().binaryDecoder(Base64.getDecoder().decode(base64), null);
        return new GenericDatumReader<>(writer, reader).read(null, decoder);
    }

    private Object datum(Schema schema, int depth) {
        int count = depth > 6 ? 0 : dice.nextInt(4);
        return switch (schema.getType()) {
            case NULL -> null;
            case BOOLEAN -> dice.nextBoolean();
            case INT -> dice.nextInt() >> dice.nextInt(32);
            case LONG -> dice.nextLong() >> dice.nextInt(64);
            case FLOAT -> (float) Math.scalb(dice.nextDouble(-1, 1), dice.nextInt(-60, 60));
            case DOUBLE -> Math.scalb(dice.nextDouble(-1, 1), dice.nextInt(-90, 90));
            case STRING -> new Utf8(text());
            case BYTES -> ByteBuffer.wrap(text().getBytes(UTF_8));
            case ENUM -> new GenericData.EnumSymbol(schema, pick(schema.getEnumSymbols()));
            case UNION -> datum(depth > 6 ? schema.getTypes().get(0) : pick(schema.getTypes()), depth + 1);
            case FIXED -> {
                var fixed = new GenericData.Fixed(schema);
                dice.nextBytes(fixed.bytes());
                yield fixed;
            }
            case ARRAY -> {
                var items = new ArrayList<Object>();
                while (count-- > 0) items.add(datum(schema.getElementType(), depth + 1));
                yield items;
            }
            case MAP -> {
                var entries = new HashMap<Utf8, Object>();
                while (count-- > 0) entries.put(new Utf8(text()), datum(schema.getValueType(), depth + 1));
                yield entries;
            }
            case RECORD -> {
                var record = new GenericData.Record(schema);
                for (Schema.Field field : schema.getFields()) record.put(field.pos(), datum(field.schema(), depth + 1));
                yield record;
            }
        };
    }

    /** Its bytes are valid as a string and as a decimal in the shortest form, because a reader may take them for either. */
    private String text() {
        return pick(List.of("a", "\u00e4\0", "\ud83d\ude00", "\"\\\n")).repeat(dice.nextInt(1, 5)) + dice.nextInt(100);
    }

    private <T> T pick(List<T> choices) {
        return choices.get(dice.nextInt(choices.size()));
    }

    private String ask(String... columns) throws IOException {
        String line = String.join("\t", columns);
        dialog.add(line);
        probe.outputWriter(UTF_8).append(line).append('\n').flush();
        return Objects.requireNonNull(probe.inputReader(UTF_8).readLine(), "the probe has ended");
    }

    /** A datum as lists and maps, whose equals() compares types, names and all content. */
    private static Object plain(Object datum) {
        if (datum instanceof GenericRecord record) {
            var fields = record.getSchema().getFields().stream().map(field -> plain(record.get(field.pos())));
            return List.of(record.getSchema().getFullName(), fields.toList());
        }
        if (datum instanceof Collection<?> items) return items.stream().map(Compare::plain).toList();
        if (datum instanceof GenericContainer named) return List.of(named.getSchema().getFullName(), named.toString());
        if (!(datum instanceof Map<?, ?> map)) return datum;
        var entries = new TreeMap<String, Object>();
        map.forEach((key, value) -> entries.put(key.toString(), plain(value)));
        return entries;
    }

    private static void expect(String what, Object java, Object millrace) {
        if (Objects.equals(plain(java), plain(millrace))) return;
        throw new AssertionError(what + "\n  Java:     " + plain(java) + "\n  Millrace: " + plain(millrace));
    }

    private void count(String what) {
        counts.merge(what, 1, Integer::sum);
    }
}
