// RowContext: what the expressions of one row share while they are evaluated. Cheap to create.
#pragma once

#include "platform/sql/expression/type.h"

namespace millrace::sql {

/// Bounds the time and memory for one row. A byte that a function reads or creates costs 1, a Value 16.
inline constexpr size_t kRowCostMax = 64 << 20;

struct ParsedJson;

class RowContext {
 public:
  /// `columns` must have the types that the Scope has declared.
  RowContext(std::span<const Value> columns, Arena& memory, size_t cost_max = kRowCostMax)
      : row(columns), arena(memory), cost_left_(cost_max) {}

  /// Fails the current expression; the first message is kept. Returns NULL. Messages go to the processing
  /// log, so they should not quote the data.
  Value fail(std::string_view message);
  bool failed() const { return error_ != nullptr; }
  /// `value`, or else the failure as INVALID_RECORD, which is then forgotten.
  Result<Value> finish(Value value) {
    if (failed()) return take_error();
    return value;
  }

  /// Forgets the failure, unless the row has exceeded its limit. For TRY().
  void recover();

  /// False, and the expression fails, if the row has exceeded its limit.
  bool charge(size_t cost) {
    if (cost > cost_left_) return exhaust();
    cost_left_ -= cost;
    return true;
  }
  /// Charges for `value` and everything in it.
  bool charge_for(Value value) {
    return value.kind() <= serde::Kind::real ? charge(sizeof(Value)) : charge_for_content(value);
  }
  size_t cost_left() const { return cost_left_; }

  std::span<const Value> row;
  Arena& arena;
  // Of the record. They order EARLIEST_BY_OFFSET and LATEST_BY_OFFSET.
  int32_t partition = 0;
  int64_t offset = 0;
  int64_t timestamp_ms = 0;
  /// The arguments of the lambdas that are running.
  std::span<Value> variables;
  /// What the JSON functions have parsed for this row. It is in the arena.
  ParsedJson* parsed_json = nullptr;

 private:
  bool charge_for_content(Value value);
  [[gnu::cold, gnu::noinline]] Error take_error();
  [[gnu::cold, gnu::noinline]] bool exhaust();

  bool exhausted_ = false;  // the limit is a cause of the current failure
  size_t cost_left_;
  std::unique_ptr<std::string> error_;
};

}  // namespace millrace::sql
