import java.util.List;

/** A topology and its input. Keys and values are numbers in decimal text; -1 stands for null. probe_main.cc reads text(). */
record Program(List<Step> steps, List<Input> inputs) {
  /**
   * An operator on the results of the steps `left` and `right` (-1: none). `kind` is that of the join or window.
   * A window has the size `a` and the advance `b`; a join of streams looks `a` ms back and `b` ms ahead.
   * `flag`: an aggregation emits on close; a join of streams emits unmatched records at once.
   */
  record Step(int id, String operator, int left, int right, String kind, long a, long b, long grace, boolean flag) {
    String name() {
      return "s" + id;
    }

    String title() {
      return operator + (kind.equals("-") ? "" : " " + kind) + (!flag ? "" : operator.equals("aggregate") ? " on close" : " eager");
    }
  }

  /** With `restart`, Millrace first restores its state from the changelogs, which must not change any result. */
  record Input(int source, long key, long value, long timestamp, boolean restart) {}

  String text() {
    var text = new StringBuilder();
    for (Step s : steps)
      text.append("step " + s.id + " " + s.operator + " " + s.left + " " + s.right + " " + s.kind + " " + s.a + " " + s.b + " "
          + s.grace + (s.flag ? " 1\n" : " 0\n"));
    for (Input i : inputs)
      text.append((i.restart ? "restart\n" : "") + "input s" + i.source + " " + i.key + " " + i.value + " " + i.timestamp + "\n");
    return text + "end\n";
  }
}
