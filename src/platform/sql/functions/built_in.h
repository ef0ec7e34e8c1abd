// The groups of built-in functions. Each function needs a case in tests/sql/expressions.
#pragma once

#include "platform/sql/functions/registry.h"

namespace millrace::sql {

[[gnu::cold]] void add_math_functions(FunctionRegistry& registry);
[[gnu::cold]] void add_string_functions(FunctionRegistry& registry);
[[gnu::cold]] void add_encoding_functions(FunctionRegistry& registry);
[[gnu::cold]] void add_random_functions(FunctionRegistry& registry);
[[gnu::cold]] void add_regex_functions(FunctionRegistry& registry);
[[gnu::cold]] void add_json_functions(FunctionRegistry& registry);
[[gnu::cold]] void add_url_functions(FunctionRegistry& registry);
[[gnu::cold]] void add_collection_functions(FunctionRegistry& registry);
[[gnu::cold]] void add_generic_functions(FunctionRegistry& registry);
[[gnu::cold]] void add_numeric_aggregates(FunctionRegistry& registry);
[[gnu::cold]] void add_collecting_aggregates(FunctionRegistry& registry);

inline Value count_value(size_t count) {
  return Value::integer(static_cast<int64_t>(count));
}
inline Value first_argument(FunctionCall& call) {
  return call[0];
}

/// The highest value if `direction` is 1, the lowest if it is -1. NULLs do not count.
Value extreme_of(std::span<const Value> values, int direction);

/// The keys (`column` 0) or the values (1) of a MAP as an ARRAY. NULL stays NULL.
Value map_column(Value map, size_t column, Arena& arena);

/// An array of unknown length that grows in the arena.
class ValueList {
 public:
  explicit ValueList(RowContext& context) : context_(context) {}

  /// Charges for the value. Does nothing once the expression has failed.
  void add(Value value);
  std::span<Value> values() const { return storage_.first(size_); }

 private:
  RowContext& context_;
  std::span<Value> storage_;
  size_t size_ = 0;
};

}  // namespace millrace::sql
