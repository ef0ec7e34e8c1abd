// Operator: a node of the graph in one task. It passes results to its children by calling them, so a record is
// processed completely before the next one starts.
#pragma once

#include "client/fetched_batch.h"
#include "platform/streams/graph.h"
#include "platform/streams/task.h"

namespace millrace::streams {

/// A record of a stream, or an update of a table.
struct Event : Record {
  /// The row that an update replaces. Only meaningful if the sender has ProcessorNode::sends_old_values.
  Value old_value{};
  /// If set, `key_bytes` is the key in this format, without the window.
  const Format* key_format = nullptr;
  ByteView key_bytes{};

  Event with_value(Value next) const {
    Event result = *this;
    result.value = next;
    return result;
  }
  Event with(KeyValue next) const {
    Event result = with_value(next.value);
    result.key = next.key;
    result.key_format = nullptr;
    result.window = {};
    return result;
  }
};

/// The value is null if the table has no such row.
struct TableRow {
  Value value{};
  int64_t timestamp_ms = -1;
};

/// The task, as its operators see it.
class OperatorContext : public ProcessorContext {
 public:
  using ProcessorContext::use_arena;

  virtual void send(const OutputRecord& output) = 0;
  /// Reports INVALID_RECORD; any other error fails the task.
  virtual void reject(ProblemKind kind, std::string_view step, const Error& error) = 0;
  /// After a failure, rows that could not be read look absent, so results must not be stored.
  virtual bool failed() const = 0;
  /// Adds a time between -1 and kTimeMsMax to Task::clocks().
  virtual int64_t& add_clock(int64_t initial_ms) = 0;

  /// As TaskOutput::partitions().
  virtual int32_t partitions(size_t topic) const = 0;
  /// Whether an input other than a table with versions has or expects records.
  virtual bool stream_has_records() const = 0;

  TaskCounters counts;
  int64_t time_limit = kTimeMsMax;  ///< Task::time_limit_ms()

 protected:
  ~OperatorContext() = default;
};

/// What an operator is made from.
struct Setup {
  const Graph& graph;
  const ProcessorNode& node;
  int32_t partition;
  OperatorContext& context;
  TaskState& state;
  const std::vector<std::unique_ptr<Operator>>& operators;  ///< by node; those of earlier nodes exist

  /// The index in `state` of the node's nth store.
  size_t store(size_t nth = 0) const { return graph.stores[node.stores[nth]].location.store; }
  const std::string& changelog(size_t nth = 0) const {
    return graph.topics[graph.stores[node.stores[nth]].changelog].name;
  }
  Operator& parent(size_t side = 0) const { return *operators[node.parents[side]]; }
  Operator& lookup_table() const { return *operators[node.lookups.front()]; }
};

inline constexpr size_t kLeft = 0;
inline constexpr size_t kRight = 1;

/// The base class passes events on unchanged.
class Operator {
 public:
  explicit Operator(const Setup& setup) : context_(setup.context), node_(setup.node) {
    for (size_t side = 0; side < node_.parents.size(); ++side)
      setup.parent(side).children_.push_back({this, side});
  }
  Operator(const Operator&) = delete;
  virtual ~Operator() = default;

  /// `side` is the index of the sender in ProcessorNode::parents.
  virtual void process(const Event& event, size_t /*side*/) { forward(event); }
  /// For tables: the current row with the key and window of `probe`.
  virtual TableRow lookup(const Event& /*probe*/) { return {}; }

  /// A hint that these input records, at most kExpectedMax, come after those of the last call. A store then loads the
  /// entries of their keys together (from disk: TaskState::read_ahead()), instead of waiting for each. None: those of the last call
  /// are needed now. No result depends on it.
  virtual void expect(std::span<const client::FetchedRecord> records) {
    for (const Child& child : children_) {
      if (!child.target->node_.rekeyed) child.target->expect(records);
    }
  }

  /// Writes to the stores what is only in memory. The stores are flushed next.
  virtual void flush() {}
  /// OperatorContext::time_limit has changed.
  virtual void advance_time() {}

  void forward(const Event& event) {
    for (const Child& child : children_) child.target->process(event, child.side);
  }

 protected:
  /// Frees at its end what was put into the arena since its start. One input can have millions of results, so
  /// loops use one for each result. An operator must not nest them.
  class Scratch {
   public:
    explicit Scratch(Operator& owner) : task_(owner.context_), outer_(task_.use_arena(owner.scratch_)) {}
    ~Scratch() { task_.use_arena(outer_).reset(); }

   private:
    OperatorContext& task_;
    serde::Arena& outer_;
  };

  void count_dropped() { ++context_.counts.dropped; }
  /// If it grows during the call of a function, the result of that function is not valid.
  int64_t problems() const { return context_.counts.problems; }
  /// For a record of an internal topic that no task can have written.
  void report_malformed() {
    context_.reject(ProblemKind::deserialization, node_.name,
                    Error(ErrorCode::invalid_record, "malformed record in an internal topic"));
  }

  OperatorContext& context_;
  const ProcessorNode& node_;

 private:
  struct Child {
    Operator* target;
    size_t side;
  };

  std::vector<Child> children_;
  serde::Arena scratch_;
};

/// A ProcessorNode::make that calls T(setup, arguments...). The arguments outlive the operator.
template <class T, class... Arguments>
decltype(ProcessorNode::make) maker(Arguments... arguments) {
  return [arguments...](const Setup& setup) { return std::unique_ptr<Operator>(new T(setup, arguments...)); };
}

}  // namespace millrace::streams
