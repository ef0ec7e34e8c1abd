// Order, equality and text of SQL values.
#pragma once

#include "platform/sql/expression/type.h"

namespace millrace::sql {

/// NULL where it becomes part of a text, as in Java.
inline constexpr std::string_view kNullText = "null";

inline std::span<const Value> items_or_none(Value value) {
  return value.is_null() ? std::span<const Value>() : value.items();
}

/// A total order of the values of one type: -1, 0 or 1. NULL is first and NaN last, strings are in the order
/// of their code points, bytes are unsigned, and the order of a map's entries does not count.
int compare_values(Value a, Value b);
bool equal_values(Value a, Value b);

/// What CAST(value AS STRING) gives: 1.0E10, 2026-01-31T12:00:00.000, [1, null], {a=1}, Struct{A=1}.
void append_value_text(const SqlType& type, Value value, std::string& out);
/// The bytes of such text that RowContext::charge_for() does not count: field names and zeros of decimals.
size_t text_cost(const SqlType& type, Value value);

/// Moves the first of each group of equal values to the front, in their order, and returns them.
std::span<Value> keep_distinct(std::span<Value> items, Arena& arena);
/// A MAP from key, value, key, value, ... A repeated key has its first place and its last value. Entries
/// with a NULL key are left out.
Value make_map(std::span<Value> entries, Arena& arena);
/// If the keys of `map` are STRINGs, replaces NULL keys by kNullText, which is their name in JSON.
std::span<Value> name_null_keys(std::span<Value> entries, const SqlType& map);
/// The value of a MAP for `key`, or nullptr. Linear.
const Value* find_in_map(std::span<const Value> entries, Value key);
/// A STRUCT of key and value for each entry.
std::span<Value> entries_of(Value map, Arena& arena);
/// The items of `a`, then those of `b`. Each is an ARRAY, a MAP or NULL.
std::span<Value> join_items(Value a, Value b, Arena& arena);
/// Sorts by compare_values().
void sort_values(std::span<Value> items);

}  // namespace millrace::sql
