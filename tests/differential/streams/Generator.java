import java.util.*;
import java.util.function.Predicate;

/** Makes the program of a number. Times are small, so that records often lie exactly on the edge of a window. */
class Generator {
  /** `sources`: a bit for each source that the result depends on. `fanOut` estimates its records for each input record. */
  private record Node(int id, boolean table, boolean windowed, boolean rekeyed, long sources, int fanOut) {}

  private static final int FAN_OUT_MAX = 40;
  private final Random random;
  private final List<Program.Step> steps = new ArrayList<>();
  private final List<Node> nodes = new ArrayList<>();
  private final List<Integer> sources = new ArrayList<>();

  Generator(long number) {
    random = new Random(number * 0x9e3779b97f4a7c15L >>> 16);
  }

  Program program() {
    for (int count = 1 + random.nextInt(7); count > 0; count--) addOperator();
    for (Node node : List.copyOf(nodes))
      if (chance(15) || steps.stream().noneMatch(step -> step.left() == node.id || step.right() == node.id))
        add("sink", node.table ? add("to_stream", node) : node);
    return new Program(steps, inputs());
  }

  private void addOperator() {
    switch (random.nextInt(20)) {
      case 0 -> add(oneOf("filter", "project", "flat_map"), pick(false, node -> true));
      case 1, 2 -> add(oneOf("filter_table", "project_table", "materialize"), table());
      case 3, 4 -> add("rekey", pick(false, node -> true));
      case 5 -> add(oneOf("repartition", "to_table"), stream());
      case 6 -> add("merge", stream(), stream(), "-");
      case 7 -> add("aggregate", stream());
      case 8, 9, 10, 11 -> addWindows();
      case 12 -> add("regroup", table());
      case 13, 14, 15 -> addStreamJoin();
      case 16 -> add("lookup_join", stream(), table(), oneOf("inner", "left"));
      default -> addTableJoin();
    }
  }

  private void addWindows() {
    String kind = oneOf("tumbling", "hopping", "sliding", "session");
    long size = 1 + random.nextInt(20);
    long advance = kind.equals("hopping") ? Math.max(size / 4, 1 + random.nextInt((int) size)) : size;
    Node windows = add("aggregate", stream(), null, kind, size, advance, grace(), chance(35));
    if (chance(20)) add(kind.matches("tumbling|hopping") && chance(70) ? "filter_table" : "project_table", windows);
  }

  private void addStreamJoin() {
    boolean eager = chance(15);
    String kind = oneOf("inner", "left", "outer");
    long grace = grace();
    Node left = stream(), right = stream();
    if (!kind.equals("inner") && !eager && grace > 0) {
      // KafkaRun.watch() must see the records in the order in which the join gets them.
      if (left.rekeyed) left = add("repartition", left);
      if (right.rekeyed) right = add("repartition", right);
    }
    add("window_join", left, right, kind, random.nextInt(12), random.nextInt(12), grace, eager && !kind.equals("inner"));
  }

  private void addTableJoin() {
    Node left = table();
    // The known difference "table joined with itself" (see Compare.java): the sides have no source in common.
    Predicate<Node> unrelated = node -> !node.windowed && (node.sources & left.sources) == 0;
    if (chance(50)) add("table_join", left, pick(true, unrelated), oneOf("inner", "left", "outer"));
    else add("foreign_key_join", left, chance(25) ? table() : pick(true, unrelated), oneOf("inner", "left"));
  }

  private Node stream() {
    Node node = pick(false, any -> true);
    return node.windowed ? add("rekey", node) : node;
  }

  private Node table() {
    return pick(true, node -> !node.windowed);
  }

  /** An earlier result, preferably a recent one and converted if necessary, or a new source. */
  private Node pick(boolean table, Predicate<Node> fits) {
    for (int i = nodes.size() - 1; i >= 0; i--) {
      Node node = nodes.get(i);
      if (node.fanOut > FAN_OUT_MAX || !fits.test(node) || !chance(node.table == table ? 55 : 30)) continue;
      return node.table == table ? node : add(table ? "to_table" : "to_stream", node);
    }
    sources.add(steps.size());
    return add(table ? "table" : "stream", null);
  }

  private Node add(String operator, Node input) {
    return add(operator, input, null, "-");
  }

  private Node add(String operator, Node left, Node right, String kind) {
    return add(operator, left, right, kind, 0, 0, 0, false);
  }

  private Node add(String operator, Node left, Node right, String kind, long a, long b, long grace, boolean flag) {
    int id = steps.size();
    steps.add(new Program.Step(id, operator, left == null ? -1 : left.id, right == null ? -1 : right.id, kind, a, b, grace, flag));
    boolean table = operator.matches(".*table.*|materialize|aggregate|regroup|foreign_key_join");
    Node node = new Node(id, table, false, false, 1L << sources.size(), 1);
    if (left != null) {
      boolean windowed = operator.equals("aggregate") ? !kind.equals("-") : left.windowed && !operator.equals("rekey");
      int fanOut = operator.equals("window_join") ? 6 * left.fanOut * right.fanOut
          : right != null ? left.fanOut + right.fanOut : left.fanOut * (kind.equals("-") ? 1 : 4);
      boolean rekeyed = operator.equals("rekey")
          || operator.matches("filter|project|flat_map|merge") && (left.rekeyed || right != null && right.rekeyed);
      node = new Node(id, table, windowed, rekeyed, left.sources | (right == null ? 0 : right.sources), fanOut);
    }
    nodes.add(node);
    return node;
  }

  private List<Program.Input> inputs() {
    int keys = oneOf(2, 3, 4, 4, 12), pace = oneOf(3, 6, 15), latePercent = oneOf(0, 10, 40), nullPercent = oneOf(0, 10, 30);
    long time = oneOf(0L, 0L, 1000L, 59_950L, 1_700_000_000_000L); // stores begin a new segment at 60,000
    var inputs = new ArrayList<Program.Input>();
    for (int count = 10 + random.nextInt(40); count > 0; count--) {
      time += random.nextInt(chance(4) ? 100 : pace);
      long timestamp = Math.max(0, time - (chance(latePercent) ? random.nextInt(oneOf(5, 20, 60)) : 0));
      long key = chance(nullPercent / 3) ? -1 : random.nextInt(keys), value = chance(nullPercent) ? -1 : random.nextInt(oneOf(3, 100));
      inputs.add(new Program.Input(sources.get(random.nextInt(sources.size())), key, value, timestamp, chance(4)));
    }
    return inputs;
  }

  private long grace() {
    return random.nextInt(oneOf(1, 6, 40));
  }

  private boolean chance(int percent) {
    return random.nextInt(100) < percent;
  }

  @SafeVarargs
  private <T> T oneOf(T... choices) {
    return choices[random.nextInt(choices.length)];
  }
}
