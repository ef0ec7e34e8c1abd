// Writes files for `millrace sql test` whose expected values come from java.time. A test has 10 rows. Each row formats a time by a
// random pattern, parses a text (half of them damaged) by another, and converts between two zones.
//
// Left out: the differences that docs/reference/sql-time.md lists, and F, whose meaning was corrected in JDK 19.
//
// usage: TimeCases.java FOLDER TESTS FIRST_SEED

import java.nio.file.*;
import java.time.*;
import java.time.format.*;
import java.time.temporal.*;
import java.util.*;
import java.util.function.Supplier;

public class TimeCases {
  // Their history is the same in all recent versions of the tz database.
  static final String ZONES = "UTC|Z|GMT|+02:00|-0330|+5|GMT-8|UTC+05:45|-11:22:33|Europe/London|Europe/Berlin|America/New_York|"
      + "America/St_Johns|America/Sao_Paulo|Asia/Kathmandu|Asia/Tokyo|Australia/Lord_Howe|Pacific/Apia|Etc/GMT+5";
  static final String DATES = "yyyy-MM-dd|uuuu-MM-dd|yyyyMMdd|yyMMdd|d/M/y|dd MMM yyyy|EEE, d MMMM uuuu|EEEE LLL ppd yyyy G|yyyy-DDD|"
      + "u-D|YYYY-'W'ww-e|yyyy-MM W E|g|QQQ yyyy.MM.dd|[yyyy-MM-dd][dd.MM.yyyy]";
  static final String TIMES = "HH:mm:ss|HH:mm:ss.SSS|HHmmssSSS|Hmm|H:m:s|HH:mm[:ss[.SSSSSS]]|h:mm a|KK:mm:ss a|kk:mm|hh 'o''clock' a|HH|"
      + "HH:mm:ss n|A|N";
  static final String ZONE_FIELDS = "||||X|XX|XXX|XXXX|XXXXX|xx|xxx| Z| ZZZZZ| O| OOOO| VV|[XXX]|XXX'['VV']'";
  static final String QUERY = """
      CREATE STREAM given (ms BIGINT, layout STRING, zone STRING, other STRING, text STRING, pattern STRING)
        WITH (KAFKA_TOPIC='given', FORMAT='JSON');
      CREATE STREAM found AS SELECT TRY(TIMESTAMPTOSTRING(ms, layout, zone)) formatted, TRY(STRINGTOTIMESTAMP(text, pattern, other)) parsed,
        UNIX_TIMESTAMP(CONVERT_TZ(FROM_UNIXTIME(ms), zone, other)) converted FROM given;
      """;

  final SplittableRandom random;

  TimeCases(long seed) {
    random = new SplittableRandom(seed);
  }

  String pick(String choices) {
    String[] all = choices.split("\\|");
    return all[random.nextInt(all.length)];
  }

  /** Ordinary, far away, near a new year, or near a change of the zone's offset. */
  long time(ZoneId zone) {
    long ordinary = random.nextLong(-600_000_000_000L, 5_000_000_000_000L);
    var change = zone.getRules().nextTransition(Instant.ofEpochMilli(ordinary));
    return switch (random.nextInt(5)) {
      case 0 -> random.nextLong(-100_000_000_000_000L, 400_000_000_000_000L);
      case 1 -> (LocalDate.of(random.nextInt(1960, 2100), 1, 1).toEpochDay() + random.nextInt(-8, 8)) * 86_400_000;
      case 2 -> ordinary;
      default -> change == null ? ordinary : (change.toEpochSecond() + random.nextInt(-12, 12) * 1800) * 1000;
    };
  }

  /** Some are invalid. */
  String layout() {
    StringBuilder layout = new StringBuilder();
    for (int left = random.nextInt(1, 5); left > 0; --left) {
      String letter = pick(String.join("|", "GuyDMLdgQqYwWEecahKkHmsSAnNVOXxZ".split("")));
      layout.append(random.nextInt(12) == 0 ? " pppp" : "").append(letter.repeat(random.nextInt(1, random.nextInt(3) == 0 ? 7 : 3)));
      layout.append(pick(" | |-|:|/|'at'|''|[|[.]|\u5e74"));
    }
    return layout.toString();
  }

  String damaged(String text) {
    if (text.matches(".*([a-z]/|UTC|GMT).*")) return text;  // Java also accepts a part of a zone
    int at = random.nextInt(text.length());
    if (random.nextInt(8) == 0) return text.toUpperCase(Locale.ROOT);
    return text.substring(0, at) + pick("|0|1|2|3|4|6|9|-|+| |x") + text.substring(random.nextInt(4) == 0 ? at : at + 1);
  }

  static long parse(String text, String pattern, ZoneId zone) {
    var format = new DateTimeFormatterBuilder().parseCaseInsensitive().appendPattern(pattern).toFormatter(Locale.US);
    TemporalAccessor parsed = format.parse(text), fields = format.parseUnresolved(text, new java.text.ParsePosition(0));
    // Java takes the last day of the month, or the last week of the year, for one beyond it.
    boolean carried = LocalTime.from(parsed).equals(LocalTime.MIDNIGHT) && fields.isSupported(ChronoField.HOUR_OF_DAY)
        && fields.getLong(ChronoField.HOUR_OF_DAY) == 24;
    LocalDate day = LocalDate.from(parsed).minusDays(carried ? 1 : 0);
    for (var field : List.of(ChronoField.DAY_OF_MONTH, WeekFields.SUNDAY_START.weekOfWeekBasedYear())) {
      if (fields.isSupported(field) && fields.getLong(field) != day.getLong(field)) throw new DateTimeException("no such day");
    }
    if (pattern.contains(" W ") && !text.contains("-%02d ".formatted(parsed.get(ChronoField.MONTH_OF_YEAR))))
      throw new DateTimeException("the day is in another month");
    ZoneId named = parsed.isSupported(ChronoField.OFFSET_SECONDS) ? ZoneOffset.from(parsed) : parsed.query(TemporalQueries.zoneId());
    return LocalDateTime.from(parsed).atZone(named != null ? named : zone).withLaterOffsetAtOverlap().toInstant().toEpochMilli();
  }

  static String literal(Supplier<Object> compute) {
    try {
      Object value = compute.get();
      return value instanceof String text ? "'" + text.replace("'", "''") + "'" : value.toString();
    } catch (DateTimeException | IllegalArgumentException | ArithmeticException refused) {
      return "NULL";
    }
  }

  String row() {
    String zone = pick(ZONES), other = random.nextBoolean() ? zone : pick(ZONES), layout = layout();
    String pattern = pick(DATES) + pick(" |'T'") + pick(TIMES) + pick(ZONE_FIELDS);
    long ms = time(ZoneId.of(zone));
    ZonedDateTime time = Instant.ofEpochMilli(ms).atZone(ZoneId.of(zone));
    String intact = DateTimeFormatter.ofPattern(pattern, Locale.US).format(time);
    String text = random.nextBoolean() ? intact : damaged(intact);
    long converted = LocalDateTime.ofInstant(time.toInstant(), ZoneOffset.UTC).atZone(ZoneId.of(zone))
        .withLaterOffsetAtOverlap().withZoneSameInstant(ZoneId.of(other)).toLocalDateTime().toInstant(ZoneOffset.UTC).toEpochMilli();
    return "INSERT INTO given VALUES (%d, %s, '%s', '%s', %s, %s);\nASSERT VALUES found VALUES (%s, %s, %d);\n".formatted(
        ms, literal(() -> layout), zone, other, literal(() -> text), literal(() -> pattern),
        literal(() -> DateTimeFormatter.ofPattern(layout, Locale.US).format(time)), literal(() -> parse(text, pattern, ZoneId.of(other))),
        converted);
  }

  public static void main(String[] arguments) throws Exception {
    long first = Long.parseLong(arguments[2]);
    for (long seed = first; seed < first + Long.parseLong(arguments[1]); ++seed) {
      TimeCases cases = new TimeCases(seed);
      StringBuilder test = new StringBuilder("--@test: seed " + seed + "\n" + QUERY);
      for (int i = 0; i < 10; ++i) test.append(cases.row());
      Files.writeString(Path.of(arguments[0], seed / 100 + ".sql"), test, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }
  }
}
