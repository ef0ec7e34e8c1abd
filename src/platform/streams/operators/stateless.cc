// The operators without a store: each result depends only on one record or row.
#include "platform/streams/operators/held_problem.h"

namespace millrace::streams {
namespace {

template <class Function>
class StreamOperator final : public Operator {
 public:
  StreamOperator(const Setup& setup, const PerTask<Function>& make) : Operator(setup), function_(make()) {}
  void process(const Event& event, size_t) override;

 private:
  Function function_;
};

template <>
void StreamOperator<Action>::process(const Event& event, size_t) {
  function_(event, context_);
}

template <>
void StreamOperator<Predicate>::process(const Event& event, size_t) {
  if (function_(event, context_)) forward(event);
}

template <>
void StreamOperator<Mapper>::process(const Event& event, size_t) {
  const int64_t known = problems();
  const Value value = function_(event, context_);
  if (problems() == known) forward(event.with_value(value));
}

template <>
void StreamOperator<FlatMapper>::process(const Event& event, size_t) {
  for (const Value value : function_(event, context_)) {
    const Scratch scratch(*this);
    forward(event.with_value(value));
  }
}

template <>
void StreamOperator<Rekeyer>::process(const Event& event, size_t) {
  const int64_t known = problems();
  const KeyValue next = function_(event, context_);
  if (problems() == known) forward(event.with(next));
}

/// Maps the rows of a table. A filter maps rejected rows to null, and sends no tombstone for a key that it has
/// not passed. A row for which the function fails is absent.
class TableView final : public Operator {
 public:
  TableView(const Setup& setup, const PerTask<Mapper>& make, bool is_filter)
      : Operator(setup), table_(setup.parent()), mapper_(make()), is_filter_(is_filter) {}

  void process(const Event& event, size_t) override {
    Event update = event.with_value(map(event));
    if (node_.sends_old_values || (is_filter_ && update.value.is_null())) {
      update.old_value = map_old(event.with_value(event.old_value));
    }
    if (is_filter_ && update.value.is_null() && update.old_value.is_null()) return;
    forward(update);
  }

  TableRow lookup(const Event& probe) override {
    const TableRow row = table_.lookup(probe);
    Event found = probe.with_value(row.value);
    found.timestamp_ms = row.timestamp_ms;
    const Value value = map(found);
    return value.is_null() ? TableRow{} : TableRow{value, row.timestamp_ms};
  }

 private:
  Value map(const Event& row) {
    if (row.value.is_null()) return {};
    const int64_t known = problems();
    const Value value = mapper_(row, context_);
    return problems() == known ? value : Value();
  }

  /// Its problem was reported, and skipped, when the row was new.
  Value map_old(const Event& row) {
    if (row.value.is_null()) return {};
    const Value value = mapper_(row, old_problem_.begin());
    return old_problem_.failed() ? Value() : value;
  }

  Operator& table_;
  Mapper mapper_;
  bool is_filter_;
  HeldProblem old_problem_{context_};
};

}  // namespace

void TopologyBuilder::for_each(Stream input, PerTask<Action> action) {
  graph_->add("FOR-EACH", {input.node}, maker<StreamOperator<Action>>(std::move(action)));
}

Stream TopologyBuilder::filter(Stream input, PerTask<Predicate> predicate) {
  return {graph_->add("FILTER", {input.node}, maker<StreamOperator<Predicate>>(std::move(predicate)))};
}

Stream TopologyBuilder::project(Stream input, PerTask<Mapper> mapper) {
  return {graph_->add("PROJECT", {input.node}, maker<StreamOperator<Mapper>>(std::move(mapper)))};
}

Stream TopologyBuilder::flat_map(Stream input, PerTask<FlatMapper> mapper) {
  return {graph_->add("FLAT-MAP", {input.node}, maker<StreamOperator<FlatMapper>>(std::move(mapper)))};
}

Stream TopologyBuilder::rekey(Stream input, PerTask<Rekeyer> rekeyer) {
  const size_t node = graph_->add("REKEY", {input.node}, maker<StreamOperator<Rekeyer>>(std::move(rekeyer)));
  graph_->nodes[node].rekeyed = true;
  graph_->nodes[node].windows = {};
  return {node};
}

Stream TopologyBuilder::merge(Stream first, Stream second) {
  std::vector<size_t> parents{first.node};
  if (second.node != first.node) parents.push_back(second.node);  // as in Kafka Streams
  return {graph_->add("MERGE", std::move(parents), maker<Operator>())};
}

Stream TopologyBuilder::to_stream(Table input) {
  return {graph_->add("TO-STREAM", {input.node}, maker<Operator>())};
}

Table TopologyBuilder::filter(Table input, PerTask<Predicate> predicate) {
  const PerTask<Mapper> mapper = [make = std::move(predicate)] {
    return [accepts = make()](const Record& row, ProcessorContext& context) {
      return accepts(row, context) ? row.value : Value();
    };
  };
  const size_t node = graph_->add("TABLE-FILTER", {input.node}, maker<TableView>(mapper, true));
  graph_->nodes[node].derived = true;
  graph_->request_old_values(input.node);
  return {node};
}

Table TopologyBuilder::project(Table input, PerTask<Mapper> mapper) {
  const size_t node = graph_->add("TABLE-PROJECT", {input.node}, maker<TableView>(std::move(mapper), false));
  graph_->nodes[node].derived = true;
  return {node};
}

}  // namespace millrace::streams
