// The joins that look up the row with the same key: stream with table, and table with table.
#include <algorithm>

#include "platform/streams/operators/operator.h"

namespace millrace::streams {
namespace {

class StreamTableJoin final : public Operator {
 public:
  StreamTableJoin(const Setup& setup, const Join& how)
      : Operator(setup),
        table_(setup.lookup_table()),
        joiner_(how.joiner()),
        inner_(how.kind == JoinKind::inner) {}

  void process(const Event& event, size_t) override {
    if (event.value.is_null() || (inner_ && event.key.is_null())) return count_dropped();
    const Value right = table_.lookup(event).value;
    if (!inner_ || !right.is_null()) forward(event.with_value(joiner_(event, right, context_)));
  }

  void expect(std::span<const client::FetchedRecord> records) override { table_.expect(records); }

 private:
  Operator& table_;
  Joiner joiner_;
  bool inner_;
};

/// If both sides derive from the same table, one update of that table can change both. Such a join has further
/// parents: the tables from which the sides derive. They call it after both sides have, and only then the result
/// is sent. So there is one result for each update, and never one of an old and a new row.
class TableJoin final : public Operator {
 public:
  TableJoin(const Setup& setup, const Join& how)
      : Operator(setup),
        tables_{&setup.parent(kLeft), &setup.parent(kRight)},
        joiner_(how.joiner()),
        kind_(how.kind) {}

  void process(const Event& event, size_t side) override {
    if (side <= kRight) changes_[side] = {true, event.old_value, {event.value, event.timestamp_ms}};
    const bool complete = side > kRight || node_.parents.size() == 2;
    if (complete && (changes_[kLeft].updated || changes_[kRight].updated)) send_result(event);
  }

  TableRow lookup(const Event& probe) override {
    const TableRow left = tables_[kLeft]->lookup(probe);
    const TableRow right = tables_[kRight]->lookup(probe);
    Event found = probe;
    found.timestamp_ms = std::max(left.timestamp_ms, right.timestamp_ms);
    const Value value = join(found, left.value, right.value);
    return value.is_null() ? TableRow{} : TableRow{value, found.timestamp_ms};
  }

 private:
  struct Change {
    bool updated = false;
    Value before{};
    TableRow after{};
  };

  Change take_change(size_t side, const Event& probe) {
    if (changes_[side].updated) return std::exchange(changes_[side], Change{});
    const TableRow row = tables_[side]->lookup(probe);
    return {false, row.value, row};
  }

  void send_result(const Event& cause) {
    const Change left = take_change(kLeft, cause);
    const Change right = take_change(kRight, cause);
    // As in Kafka Streams, an update always has a result while the other side has a row.
    const bool has_partner =
        (!left.updated && !left.before.is_null()) || (!right.updated && !right.before.is_null());
    if (!has_partner && !matches(left.before, right.before) && !matches(left.after.value, right.after.value))
      return;
    Event update = cause;
    update.timestamp_ms = std::max(left.after.timestamp_ms, right.after.timestamp_ms);
    update.value = join(update, left.after.value, right.after.value);
    if (node_.sends_old_values) update.old_value = join(update, left.before, right.before);
    forward(update);
  }

  bool matches(Value left, Value right) const {
    if (left.is_null()) return kind_ == JoinKind::outer && !right.is_null();
    return kind_ != JoinKind::inner || !right.is_null();
  }

  Value join(const Event& keyed, Value left, Value right) {
    return matches(left, right) ? joiner_(keyed.with_value(left), right, context_) : Value();
  }

  Operator* tables_[2];
  Change changes_[2];
  Joiner joiner_;
  JoinKind kind_;
};

/// The tables from which `table` derives and that are not derived themselves.
std::set<size_t> base_tables_of(const Graph& graph, size_t table) {
  std::set<size_t> tables{table};
  for (size_t i = table + 1; i-- > 0;) {
    const ProcessorNode& node = graph.nodes[i];
    if (node.derived && tables.erase(i) > 0) tables.insert(node.parents.begin(), node.parents.end());
  }
  return tables;
}

}  // namespace

Stream TopologyBuilder::join(Stream left, Table right, const Join& how) {
  graph_->require(how.kind != JoinKind::outer, "a stream-table join cannot be an outer join");
  const Stream keyed = partitioned_by_key(left, how.name, how.left);
  graph_->join_keys(keyed.node, right.node);
  const size_t node = graph_->add("STREAM-TABLE-JOIN", {keyed.node}, maker<StreamTableJoin>(how));
  graph_->nodes[node].lookups = {right.node};
  graph_->nodes[node].needs_null_keys = how.kind == JoinKind::left;
  const std::set<size_t>& topics = graph_->nodes[right.node].inputs;
  graph_->lookup_topics.insert(topics.begin(), topics.end());
  return {node};
}

Table TopologyBuilder::join(Table left, Table right, const Join& how) {
  graph_->join_keys(left.node, right.node);
  graph_->request_old_values(left.node);
  graph_->request_old_values(right.node);
  std::vector<size_t> parents{left.node, right.node};
  std::set<size_t> bases = base_tables_of(*graph_, left.node);
  std::set<size_t> shared = base_tables_of(*graph_, right.node);
  // merge() leaves in `shared` the tables that both sides have.
  bases.merge(shared);
  if (!shared.empty()) parents.insert(parents.end(), bases.begin(), bases.end());
  const size_t node = graph_->add("TABLE-JOIN", std::move(parents), maker<TableJoin>(how));
  graph_->nodes[node].derived = true;
  return {node};
}

}  // namespace millrace::streams
