import java.io.*;
import java.util.*;
import java.util.regex.Pattern;

/**
 * Runs generated programs in Kafka Streams and in Millrace. After each input record, each topic must have got the same records
 * in the same order: keys, values and timestamps, and in output topics also headers. This includes repartition and changelog
 * topics. No clock or thread affects a result. A program that differs is printed in a reduced form.
 *
 * Known differences, in which Kafka Streams doubles or loses results (tests/unit/streams has Millrace's behaviour):
 * - "table joined with itself": Kafka Streams sends each result twice and no tombstone. Such joins are not generated.
 * - "unmatched too early" (KAFKA-19536): a late record is emitted as unmatched although its partner may still arrive within
 *   the grace period. The comparison of a program ends before the input record that causes this.
 * - "initial state as old value": an aggregate's update names an old row that the table never had. KafkaRun's aggregates start
 *   with null, and no table filter follows sliding or session windows.
 * - "no partner": an inner join by foreign key has one more kind of response, which is not compared. If it deletes a result that
 *   Kafka Streams keeps, the comparison of the program ends there.
 * - "expired before its emission": windows that are emitted on close get a long retention.
 */
public class Compare {
  private static final int SHOWN_MAX = 5;
  private static final Pattern NO_PARTNER = Pattern.compile("(\\S+)-subscription-response-topic (\\S+) x40.*");
  private final BufferedReader fromProbe;
  private final Writer toProbe;

  private record Outcome(int inputs, long records, String difference) {}

  private Compare(Process probe) {
    fromProbe = probe.inputReader();
    toProbe = probe.outputWriter();
  }

  public static void main(String[] arguments) throws IOException {
    var compare = new Compare(new ProcessBuilder(arguments[0]).redirectError(ProcessBuilder.Redirect.INHERIT).start());
    long count = Long.parseLong(arguments[1]), first = Long.parseLong(arguments[2]), inputs = 0, records = 0, endedEarly = 0;
    var failed = new ArrayList<Long>();
    var operators = new TreeMap<String, Integer>();
    for (long number = first; number < first + count; number++) {
      Program program = new Generator(number).program();
      program.steps().forEach(step -> operators.merge(step.title(), 1, Integer::sum));
      Outcome outcome = compare.run(program);
      inputs += outcome.inputs;
      records += outcome.records;
      if (outcome.difference != null) {
        failed.add(number);
        if (failed.size() > SHOWN_MAX) continue;
        Program small = compare.reduce(program, outcome.inputs + 1);
        System.out.printf("FAILED: tests/differential/streams/compare 1 %d%n%s%s%n%n", number, small.text(), compare.run(small).difference);
      } else if (outcome.inputs < program.inputs().size()) {
        endedEarly++;
      }
    }
    System.out.println("operators: " + operators);
    System.out.printf("%d programs, %d input records, %d equal records; %d programs ended at a known difference; %d differ %s%n",
        count, inputs, records, endedEarly, failed.size(), failed.subList(0, Math.min(failed.size(), 30)));
    System.exit(failed.isEmpty() ? 0 : 1);
  }

  private Outcome run(Program program) throws IOException {
    toProbe.write(program.text());
    toProbe.flush();
    List<List<String>> theirs = new KafkaRun(program).output, ours = new ArrayList<>();
    while (ours.size() < program.inputs().size()) ours.add(readOutput(program));
    long records = 0;
    for (int i = 0; i < theirs.size(); i++) {
      List<String> kafkas = theirs.get(i), mine = ours.get(i), deletions = new ArrayList<>();
      for (String line : mine) {
        var response = NO_PARTNER.matcher(line);
        if (response.matches()) deletions.add(response.group(1) + "-changelog " + response.group(2) + " null ");
      }
      mine.removeIf(NO_PARTNER.asMatchPredicate());
      // By their number, because Kafka Streams can write an equal deletion for another reason.
      if (mine.stream().anyMatch(line -> deletions.stream().anyMatch(line::startsWith)
          && Collections.frequency(mine, line) > Collections.frequency(kafkas, line)))
        return new Outcome(i, records, null);
      if (!theirs.get(i).equals(ours.get(i)))
        return new Outcome(i, records, "after input #" + i + "\n  Kafka Streams " + theirs.get(i) + "\n  Millrace      " + ours.get(i));
      records += ours.get(i).size();
    }
    return new Outcome(theirs.size(), records, null);
  }

  private List<String> readOutput(Program program) throws IOException {
    var lines = new ArrayList<String>();
    for (String line; !"".equals(line = fromProbe.readLine()); lines.add(line))
      if (line == null) throw new EOFException("the probe has ended at this program:\n" + program.text());
    lines.sort(Comparator.comparing(line -> line.substring(0, line.indexOf(' '))));
    return lines;
  }

  /** Removes the steps and the input records without which there is still a difference. */
  private Program reduce(Program whole, int inputs) throws IOException {
    var program = new Program(whole.steps(), whole.inputs().subList(0, inputs));
    for (int i = whole.steps().size() - 1; i >= 0; i--) {
      int id = i;
      if (program.steps().stream().anyMatch(step -> step.left() == id || step.right() == id)) continue;
      program = ifDifferent(new Program(program.steps().stream().filter(step -> step.id() != id).toList(),
          program.inputs().stream().filter(input -> input.source() != id).toList()), program);
    }
    for (int i = program.inputs().size() - 1; i >= 0; i--) {
      var fewer = new ArrayList<>(program.inputs());
      fewer.remove(i);
      program = ifDifferent(new Program(program.steps(), fewer), program);
    }
    return program;
  }

  private Program ifDifferent(Program smaller, Program otherwise) throws IOException {
    return !smaller.inputs().isEmpty() && run(smaller).difference != null ? smaller : otherwise;
  }
}
