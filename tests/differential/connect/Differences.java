import com.fasterxml.jackson.core.io.NumberOutput;
import com.fasterxml.jackson.databind.JsonNode;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.data.Values;
import org.apache.kafka.connect.json.JsonConverter;

/** The differences that are meant. docs/reference/differences-from-kafka-connect.md gives the reasons at more length. */
final class Differences {
  static final Pattern TIME = Pattern.compile("\\d{4}-\\d\\d-\\d\\d(T\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z)?|\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z");

  final Compare.Case c;
  final String java, ours, javaError, ourError;
  /** The key or value that a transform changes: before, in Java, and in Millrace. */
  final JsonNode given, javaPart, ourPart;

  Differences(Compare.Case c, boolean key) {
    this.c = c;
    java = readable(c.java());
    ours = readable(c.ours());
    javaError = c.java().isObject() ? c.java().elements().next().asText() : "";
    ourError = c.ours().isObject() ? c.ours().elements().next().asText() : "";
    given = c.input().path(key ? 4 : 5);
    javaPart = c.java().path(key ? 4 : 5);
    ourPart = c.ours().path(key ? 4 : 5);
  }

  /** Null if the difference is not meant. */
  String reason() {
    if (is("SimpleHeaderConverter write|Cast apply") && sameTimes(java, ours))
      return "a time is written in the form of its type; Java drops the date before 1970, and the time at midnight";
    if (is("SimpleHeaderConverter read")) return header(readable(c.input()), c.java(), c.ours());
    if (is("InsertHeader apply") && c.ours().isArray()) {
      int last = c.input().get(6).size();
      return header(c.settings().get("value.literal").trim(), c.java().get(6).get(last).get(1), c.ours().get(6).get(last).get(1));
    }
    return is("JsonConverter read") ? json() : c.action().equals("apply") ? transform() : otherConverter();
  }

  private boolean is(String pluginAndAction) {
    return (c.plugin() + " " + c.action()).matches(pluginAndAction);
  }

  private String otherConverter() {
    if (is("StringConverter write") && ours.matches(Pattern.quote(java).replaceAll("\\[B@\\p{XDigit}+", "\\\\E[\\\\w+/=]*\\\\Q")))
      return "bytes in a text are base64; Java writes the address of the array";
    if (is("StringConverter read") && ourError.contains("not UTF-8") && java.contains("\uFFFD"))
      return "bytes that are not UTF-8 are an error; Java replaces them";
    if (is("StringConverter write") && ourError.contains("ISO-8859-1 lacks") && java.contains("?"))
      return "a character that the encoding lacks is an error; Java writes a question mark";
    if (is("(Boolean|ByteArray)Converter write") && javaError.contains("Invalid schema type") && c.input().get(1).isNull() && c.ours().isNull())
      return "a tombstone passes; Java fails";
    if (is("(Short|Integer|Float)Converter write") && c.input().get(0).isNull() && javaError.matches(".*class java.lang.(Long|Double).*"))
      return "a number without a schema has no width, and is written if it fits";
    return null;
  }

  private static String header(String text, JsonNode java, JsonNode ours) {
    SchemaAndValue guess = Values.parseString(text);
    JsonNode value = ours.path(1);
    boolean exact = value.asText().equals("s:" + text) || value.asText().startsWith("r:") && real(ours).equals(text)
        || value.isNumber() && TIME.matcher(text).matches() && value.equals(java.path(1));
    if (exact && (guess == null || !text.equals(Values.convertToString(guess.schema(), guess.value()))))
      return "a header gets a type only if it is written back as the same text";
    if (ours.path(0).isNull() && value.isArray() && Notation.sorted(value).equals(Notation.sorted(java.path(1))))
      return "an array or a map in a header has no schema";
    return null;
  }

  private static String real(JsonNode datum) {
    double number = Double.longBitsToDouble(Long.parseLong(datum.get(1).asText().substring(2)));
    return datum.get(0).get(0).asText().equals("float32") ? NumberOutput.toString((float) number, true) : NumberOutput.toString(number, true);
  }

  private String json() {
    String input = readable(c.input());
    if (ourError.matches("(field .*: )?expected \\w+( \\S+)?, found (a string|300|1.5|true|\\[]|12345678901234567890)") && javaError.isEmpty()
        && input.matches("(?s).*:(\"5\"|300|1.5|true|\\[]|12345678901234567890)[,}].*"))
      return "a value that does not fit its type is an error; Java makes it 0, or wraps it";
    if (zeroed(ours).equals(zeroed(java)) && (input + c.settings()).matches("(?s).*(\"NaN\"|\"-Infinity\"|-0\\.0).*"))
      return "NaN, the infinities and -0.0 are read as they were written; Java reads 0.0";
    if (input.isEmpty() && ourError.contains("no JSON found") && c.settings().containsKey("schema.content"))
      return "a value that does not fit its type is an error; Java makes it 0, or wraps it";
    String narrowed = Pattern.compile("\"d:(-?\\d{16,}e-?\\d+)\"").matcher(ours).replaceAll(big -> asJavaReads(big, input));
    if (c.ours().path(0).isNull() && zeroed(narrowed).equals(zeroed(java)))
      return "without a schema, a number that no long or double holds is a decimal; Java wraps or rounds it";
    if (c.settings().get("replace.null.with.default").equals("false") && ourError.isEmpty() && hasDefaultFor(input))
      return "a field that is absent, or null and required, has its default whatever replace.null.with.default is";
    if (ourError.contains("a Decimal needs") && input.contains("\"parameters\":{\"other\""))
      return "a Decimal without a scale is an error also if its value is null";
    return null;
  }

  /** The long or double that Java makes of a decimal. One that a double holds stays, and so counts as a difference. */
  private static String asJavaReads(MatchResult decimal, String input) {
    BigDecimal number = new BigDecimal(decimal.group(1));
    boolean isInteger = number.scale() == 0 && Pattern.compile("(?<![\\d.])" + number + "(?![\\d.eE])").matcher(input).find();
    if (isInteger) return number.toBigInteger().bitLength() > 63 ? "" + number.longValue() : decimal.group();
    boolean isRounded = BigDecimal.valueOf(number.doubleValue()).compareTo(number) != 0;
    return isRounded ? "\"r:" + Double.doubleToLongBits(number.doubleValue()) + "\"" : decimal.group();
  }

  private static String zeroed(String text) {
    for (double number : new double[] {Double.NaN, Double.NEGATIVE_INFINITY, -0.0}) text = text.replace("r:" + Double.doubleToLongBits(number), "r:0");
    return text;
  }

  /** Whether Java fails for a null, or an optional field is absent, and Java reads the same as Millrace if it replaces nulls. */
  private boolean hasDefaultFor(String input) {
    if (!javaError.contains("Invalid null value for required") && !input.contains("\"other\":")) return false;
    Map<String, String> settings = new HashMap<>(c.settings());
    settings.put("replace.null.with.default", "true");
    JsonConverter replacing = new JsonConverter();
    replacing.configure(settings, false);
    JsonNode replaced = Notation.JSON.valueToTree(Compare.run(replacing, "read", input.getBytes(StandardCharsets.UTF_8)));
    return replaced.isArray() && sameButNulls(replaced.get(1), c.ours().get(1));
  }

  private static boolean sameButNulls(JsonNode full, JsonNode part) {
    if (part.isNull() || zeroed(full.toString()).equals(zeroed(part.toString()))) return true;
    boolean same = full.isArray() && full.size() == part.size();
    if (same && "map".equals(full.get(0).asText())) return true;  // in another order
    for (int i = 0; same && i < full.size(); i++) same = sameButNulls(full.get(i), part.get(i));
    return same;
  }

  private String transform() {
    boolean unchanged = Notation.sorted(c.ours()).equals(Notation.sorted(c.input()));
    if (is("(HeaderFrom|MaskField) apply") && javaError.endsWith("found: null") && given.get(1).isNull() && unchanged)
      return "a tombstone passes; Java fails";
    if (is("HoistField apply") && given.get(0).isNull() && given.get(1).isNull() && unchanged)
      return "a tombstone stays one; Java wraps it";
    if (is("Cast apply") && ourError.contains("the value would change in a cast to") && javaError.isEmpty())
      return "a value that does not fit its new type is an error; Java wraps it, or takes the limit or false";
    if (is("ValueToKey apply") && given.get(0).isNull() && ourError.endsWith("for the key") && javaError.isEmpty())
      return "a missing field is an error also without a schema; Java puts null into the key";
    if (is("SetSchemaMetadata apply") && javaError.endsWith("Cannot list fields on non-struct type") && ourError.isEmpty()
        && Notation.sorted(ourPart.get(1)).equals(Notation.sorted(given.get(1))))
      return "a schema of any type can be renamed; Java fails unless it is a struct";
    if (is("Cast apply") && given.path(0).path(2).asText().startsWith("org.apache.kafka.connect.data.") && ourPart.path(0).path(2).isNull()
        && (javaError.endsWith("Invalid default value") || sameTimes(javaPart.path(1).toString(), ourPart.path(1).toString())))
      return "a whole that is cast loses the name of its logical type; Java keeps it, and fails on a default or in the converter";
    if (is("Cast apply") && given.get(0).isNull() && c.settings().get("spec").contains("float32") && narrowed(java).equals(narrowed(ours)))
      return "a float32 without a schema is the double with the same digits";
    if (is("MaskField apply") && plainDecimals(java).equals(plainDecimals(ours)))
      return "a masked Decimal has the scale of its schema; in Java the converter fails later";
    if (is("MaskField apply") && ourError.matches(".*(expected int\\d+.*, found (2.5|300)|(2.5|300|7|-1) does not fit decimal.*)") && javaError.isEmpty())
      return "a replacement that does not fit its field is an error; Java cuts it";
    if (is("(Flatten|ReplaceField) apply") && given.get(0).isNull() && ourError.endsWith("twice") && javaError.isEmpty())
      return "two fields with one name are an error also without a schema; Java loses one";
    if (is("ReplaceField apply") && !given.get(0).isNull() && ourError.isEmpty() && renamesToKeptField())
      return "a field keeps its value if a field that is not there is renamed to its name; Java fails, or takes the excluded value";
    if (is("TimestampConverter apply") && javaError.contains("INT32} does not correspond") && ourError.isEmpty() && timeOf(given).isNull())
      return "a null time passes, whatever its type is";
    if (is("TimestampConverter apply") && ourError.endsWith("is out of range") && java.matches(".*(" + Long.MIN_VALUE + "|" + Long.MAX_VALUE + ").*"))
      return "a time beyond int64 is an error; Java takes the limit";
    if (is("TimestampConverter apply") && ourError.endsWith("'2024-02-30' is not a date: there is no such day") && javaError.isEmpty())
      return "a day that does not exist is an error; Java counts on";
    if (is("TimestampConverter apply") && ourError.matches(".*\\.000\\d{3} .*must have three digits") && javaError.isEmpty())
      return "six digits after the point are an error; Java reads them as a count of milliseconds";
    if (is("TimestampRouter apply") && c.ours().has("refused") && ourError.contains("qq") && javaError.matches(".*(character 'q'|Timestamp missing).*"))
      return "a wrong pattern is refused; Java fails at the first record";
    if (is("InsertField apply") && ourError.matches("the record has no value for the required field '.*") && javaError.isEmpty()
        && (c.input().get(1).isNull() || c.input().get(2).isNull()))
      return "null for a required field is an error at once; in Java the converter fails later";
    if (is("RegexRouter apply") && ourError.contains("does not refer to a group") && (javaError.contains("No group") || javaUnchanged()))
      return "a replacement with an unknown group is refused; Java fails at the first topic that matches";
    if (is("ExtractField apply") && javaPart.path(1).isNull() && ourPart.path(1).isNull()
        && Notation.sorted(javaPart).replaceFirst(",false,", ",true,").equals(Notation.sorted(ourPart)))
      return "an extracted null has an optional schema";
    return null;
  }

  private boolean renamesToKeptField() {
    Map<String, String> renames = new HashMap<>();
    for (String pair : c.settings().getOrDefault("renames", "x:x").split(", ?")) renames.put(pair.split(":")[0], pair.split(":")[1]);
    for (JsonNode field : ourPart.path(0).path(9)) {
      String name = field.get(0).asText();
      boolean own = !renames.containsKey(name) && Notation.sorted(field(given, name)).equals(Notation.sorted(field(ourPart, name)));
      if (own && renames.containsValue(name)) return true;
      if (Collections.frequency(renames.values(), name) > 1) return true;
    }
    return false;
  }

  private JsonNode timeOf(JsonNode datum) {
    return c.settings().containsKey("field") ? field(datum, "at") : datum.get(1);
  }

  private static JsonNode field(JsonNode datum, String name) {
    JsonNode fields = datum.get(0).path(9);
    for (int i = 0; i < fields.size(); i++) if (fields.get(i).get(0).asText().equals(name)) return datum.get(1).path(i + 1);
    return fields.path(-1);
  }

  private static String narrowed(String text) {
    return Pattern.compile("r:(-?\\d+)").matcher(text).replaceAll(real -> "" + (float) Double.longBitsToDouble(Long.parseLong(real.group(1))));
  }

  private static String plainDecimals(String text) {
    return Pattern.compile("d:(-?\\d+e-?\\d+)").matcher(text).replaceAll(number -> "" + new BigDecimal(number.group(1)).stripTrailingZeros());
  }

  private boolean javaUnchanged() {
    return Notation.sorted(c.java()).equals(Notation.sorted(c.input()));
  }

  /** Whether the texts differ only in times of which Java has written a part. */
  private static boolean sameTimes(String java, String ours) {
    if (!TIME.matcher(java).replaceAll("T").equals(TIME.matcher(ours).replaceAll("T"))) return false;
    Iterator<MatchResult> parts = TIME.matcher(java).results().iterator();
    return TIME.matcher(ours).results().allMatch(match -> {
      String part = parts.next().group(), whole = match.group();
      return whole.equals(part) || whole.equals(part + "T00:00:00.000Z")
          || whole.compareTo("1970-01-02") < 0 && (whole.endsWith("T" + part) || whole.length() == 10 && part.equals("00:00:00.000Z"));
    });
  }

  static String readable(JsonNode json) {
    if (json.asText().startsWith("b:")) return new String(Base64.getDecoder().decode(json.asText().substring(2)), StandardCharsets.UTF_8);
    return Notation.sorted(json);
  }

  /** From shortly before the first difference. */
  void print(long seed) {
    int from = Math.max(0, Arrays.mismatch(java.toCharArray(), ours.toCharArray()) - 80);
    String input = c.action().equals("apply") ? readable(given.get(1)) : readable(c.input());
    System.out.printf("seed %d: %s %s %.150s%n  input ...%s%n  Java  %.200s%n  ours  %.200s%n", seed, c.plugin(), c.action(), c.settings(),
        input.substring(Math.max(0, input.length() - 200)), java.substring(from), ours.substring(from));
  }
}
