// The aggregates of GROUP BY. The state of a group is a record with the state of each of them.
#include <fmt/format.h>

#include <algorithm>

#include "platform/sql/execution/steps.h"
#include "platform/sql/functions/call.h"

namespace millrace::sql {
namespace {

constexpr std::string_view kAggregateStep = "Aggregate";

/// `state` after rows have left the group: null without rows, and without the sums that have no values.
Value without_empty_parts(const PlanGrouping& grouping, std::span<Value> state) {
  const auto is_zero = [&](size_t count) { return state[count].is_null() || state[count].as_integer() <= 0; };
  if (grouping.row_count && is_zero(*grouping.row_count)) return {};
  for (const auto& [sum, count] : grouping.value_counts) {
    if (is_zero(count)) state[sum] = {};
  }
  return Value::record(state);
}

void set_position(RowContext& row, const streams::Record& in) {
  row.partition = in.partition;
  row.offset = in.offset;
  row.timestamp_ms = in.timestamp_ms;
}

/// The copy of one task.
struct TaskGrouping : PlanGrouping {
  bool of_table = false;
  /// The state can have rows whose arguments fail, because ksqlDB and kFirstPlanVersion took these for NULL.
  bool is_inherited = false;

  bool arguments_fail(const streams::Record& in, streams::ProcessorContext& task) {
    RowContext row(in.value.items(), task.arena());
    return std::ranges::any_of(aggregates, [&](Aggregate& aggregate) {
      (void)aggregate.arguments(row);
      return row.failed();
    });
  }

  /// For a row that could not be added or undone. A table's row must be undone if and only if it was added. Arguments
  /// fail both times or never, so such a row can be skipped. A failure that depends on the state cannot.
  [[gnu::cold, gnu::noinline]] void report(const Error& error, const streams::Record& in, bool adds,
                                           streams::ProcessorContext& task) {
    if (of_table && !arguments_fail(in, task)) {
      return task.report(kAggregateStep, {ErrorCode::limit_exceeded,
                                          fmt::format("{}. This record cannot be skipped, because its group "
                                                      "would stay wrong. Drop the query's table "
                                                      "with DELETE TOPIC, and create it again with a wider "
                                                      "type or a WHERE that leaves such rows out",
                                                      error.message)});
    }
    if (adds || is_inherited) task.report(kAggregateStep, error);
  }
};

/// No lambda: GCC and clang share no place for the attribute of a mutable one.
template <bool kAdds>
struct AggregateStep {
  std::shared_ptr<TaskGrouping> grouping;

  [[gnu::flatten]] Value operator()(const streams::Record& in, Value state, streams::ProcessorContext& task) {
    std::vector<Aggregate>& aggregates = grouping->aggregates;
    RowContext row(in.value.items(), task.arena());
    set_position(row, in);
    const std::span<Value> next = task.arena().values(aggregates.size());
    for (size_t i = 0; i < next.size(); ++i) {
      const Result<Value> updated =
          kAdds ? aggregates[i].add(state[i], row) : aggregates[i].undo(state[i], row);
      if (!updated) {
        grouping->report(updated.error(), in, kAdds, task);
        return state;
      }
      next[i] = *updated;
    }
    return kAdds ? Value::record(next) : without_empty_parts(*grouping, next);
  }
};

class GroupAccumulator final : public streams::Accumulator {
 public:
  GroupAccumulator(std::shared_ptr<TaskGrouping> grouping, Value state)
      : grouping_(std::move(grouping)), parts_(grouping_->aggregates.size()) {
    for (size_t i = 0; i < parts_.size(); ++i) {
      if (const Aggregate& aggregate = grouping_->aggregates[i]; aggregate.collects()) {
        parts_[i].collector = aggregate.open(state[i]);
      } else {
        parts_[i].value = memory_.clone(state[i]);
      }
    }
  }

  void add(const streams::Record& in, streams::ProcessorContext& task) override { update(in, task, true); }
  void undo(const streams::Record& in, streams::ProcessorContext& task) override { update(in, task, false); }

  Value state(streams::ProcessorContext& task) override {
    const std::span<Value> all = task.arena().values(parts_.size());
    for (size_t i = 0; i < all.size(); ++i)
      all[i] = parts_[i].collector ? parts_[i].collector->state(task.arena()) : parts_[i].value;
    return without_empty_parts(*grouping_, all);
  }

 private:
  struct Part {
    std::unique_ptr<Collector> collector{};
    Value value{};  // without a collector
  };

  /// Everything is computed first, so that a failure changes nothing.
  void update(const streams::Record& in, streams::ProcessorContext& task, bool adds) {
    RowContext row(in.value.items(), task.arena());
    set_position(row, in);
    const std::span<Value> next = task.arena().values(parts_.size());
    for (size_t i = 0; i < next.size(); ++i) {
      Aggregate& aggregate = grouping_->aggregates[i];
      const Result<Value> computed = parts_[i].collector ? row.finish(Value::array(aggregate.arguments(row)))
                                     : adds              ? aggregate.add(parts_[i].value, row)
                                                         : aggregate.undo(parts_[i].value, row);
      if (!computed) return grouping_->report(computed.error(), in, adds, task);
      next[i] = task.arena().clone(*computed);
    }
    memory_.reset();
    for (size_t i = 0; i < next.size(); ++i) {
      if (Collector* collector = parts_[i].collector.get(); collector == nullptr) {
        parts_[i].value = memory_.clone(next[i]);
      } else if (!next[i].items().empty()) {
        adds ? collector->add(next[i][0]) : collector->undo(next[i][0]);
      }
    }
  }

  const std::shared_ptr<TaskGrouping> grouping_;
  std::vector<Part> parts_;
  Arena memory_;
};

}  // namespace

streams::Aggregator make_aggregator(const QueryPlan& plan) {
  const PlanGrouping& grouping = *plan.grouping;
  const auto own = std::make_shared<TaskGrouping>(grouping, plan.inputs[0].source->table, plan.narrow_types);
  streams::Aggregator aggregator{.needs_value = true};
  aggregator.initial = [count = grouping.aggregates.size()](streams::ProcessorContext& task) {
    return Value::record(task.arena().values(count));
  };
  aggregator.add = AggregateStep<true>{own};
  aggregator.undo = AggregateStep<false>{own};
  aggregator.merge = [own](Value first, Value second, streams::ProcessorContext& task) {
    RowContext no_row({}, task.arena());
    const std::span<Value> merged = task.arena().values(own->aggregates.size());
    for (size_t i = 0; i < merged.size(); ++i) {
      const Result<Value> both = own->aggregates[i].merge(first[i], second[i], no_row);
      if (!both) {
        task.report(kAggregateStep, both.error());
        return first;
      }
      merged[i] = *both;
    }
    return Value::record(merged);
  };
  if (std::ranges::any_of(grouping.aggregates, &Aggregate::collects))
    aggregator.open = [own](Value state) { return std::make_unique<GroupAccumulator>(own, state); };
  return aggregator;
}

}  // namespace millrace::sql
