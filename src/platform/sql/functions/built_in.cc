#include "platform/sql/functions/built_in.h"

#include <algorithm>

#include "platform/sql/expression/values.h"
#include "platform/sql/functions/time_functions.h"

namespace millrace::sql {

FunctionRegistry::FunctionRegistry() {
  for (const auto add_group :
       {add_math_functions, add_string_functions, add_encoding_functions, add_random_functions,
        add_regex_functions, add_json_functions, add_url_functions, add_time_functions,
        add_collection_functions, add_generic_functions, add_numeric_aggregates, add_collecting_aggregates}) {
    add_group(*this);
  }
}

Value extreme_of(std::span<const Value> values, int direction) {
  Value best;
  for (const Value value : values) {
    if (!value.is_null() && (best.is_null() || compare_values(value, best) == direction)) best = value;
  }
  return best;
}

Value map_column(Value map, size_t column, Arena& arena) {
  if (map.is_null()) return map;
  const auto items = entries_of(map, arena);
  for (Value& item : items) item = item[column];
  return Value::array(items);
}

void ValueList::add(Value value) {
  if (context_.failed() || !context_.charge_for(value)) return;
  if (size_ == storage_.size()) {
    const size_t capacity = 2 * size_ + 8;
    if (!context_.charge(capacity * sizeof(Value))) return;
    const auto old = std::exchange(storage_, context_.arena.values(capacity));
    std::copy(old.begin(), old.end(), storage_.begin());
  }
  storage_[size_++] = value;
}

}  // namespace millrace::sql
