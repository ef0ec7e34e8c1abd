#include "platform/sql/expression/values.h"

#include <algorithm>
#include <cmath>

#include "platform/serde/scalar_text.h"
#include "platform/sql/expression/decimals.h"
#include "platform/sql/expression/temporal.h"
#include "platform/sql/expression/unicode.h"

namespace millrace::sql {
namespace {

template <class T>
int three_way(T a, T b) {
  return (a > b) - (a < b);
}

int compare_sequences(std::span<const Value> a, std::span<const Value> b) {
  for (size_t i = 0; i < a.size() && i < b.size(); ++i) {
    if (const int order = compare_values(a[i], b[i]); order != 0) return order;
  }
  return three_way(a.size(), b.size());
}

/// Keeps one of the entries that start with equal values, at the first one's place and with the last one's
/// content. An entry has `width` values. Sorting avoids quadratic time.
std::span<Value> keep_distinct_entries(std::span<Value> items, size_t width, Arena& arena) {
  const size_t count = items.size() / width;
  const auto places = arena.values(count);
  for (size_t i = 0; i < count; ++i) places[i] = Value::integer(static_cast<int64_t>(i * width));
  const auto at = [](Value place) { return static_cast<size_t>(place.as_integer()); };
  std::ranges::sort(places, [&](Value a, Value b) {
    const int order = compare_values(items[at(a)], items[at(b)]);
    return order != 0 ? order < 0 : at(a) < at(b);
  });
  const auto repeated = arena.allocate(items.size());
  for (size_t i = 0, first = 0; i < count; ++i) {
    const size_t place = at(places[i]);
    repeated[place] = i > 0 && equal_values(items[first], items[place]);
    if (!repeated[place]) first = place;
    items[first + width - 1] = items[place + width - 1];
  }
  size_t kept = 0;
  for (size_t i = 0; i < items.size(); ++i) {
    if (!repeated[i - i % width]) items[kept++] = items[i];
  }
  return items.first(kept);
}

void append_items_text(const SqlType& type, std::span<const Value> items, std::string& out) {
  const bool map = type.id() == TypeId::map;
  out += map ? '{' : '[';
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) out += map && i % 2 == 1 ? "=" : ", ";
    append_value_text(type.type_of_item(i), items[i], out);
  }
  out += map ? '}' : ']';
}

void append_fields_text(const SqlType& type, std::span<const Value> items, std::string& out) {
  out += "Struct{";
  const size_t start = out.size();
  for (size_t i = 0; i < items.size(); ++i) {
    if (items[i].is_null()) continue;
    out.append(out.size() > start ? "," : "").append(type.fields()[i].name).append("=");
    append_value_text(type.type_of_item(i), items[i], out);
  }
  out += '}';
}

}  // namespace

int compare_values(Value a, Value b) {
  using serde::Kind;
  if (a.kind() != b.kind()) return three_way(a.kind(), b.kind());
  switch (a.kind()) {
    case Kind::boolean:
      return three_way<int>(a.as_boolean(), b.as_boolean());
    case Kind::integer:
      return three_way(a.as_integer(), b.as_integer());
    case Kind::real:
      // A total order, which sorting needs: NaN equals itself and is above all numbers.
      return three_way(a.as_real(), b.as_real()) +
             three_way<int>(std::isnan(a.as_real()), std::isnan(b.as_real()));
    case Kind::decimal:
      return compare_decimals(a, b);
    case Kind::string:
    case Kind::bytes:
      return three_way(a.as_string().compare(b.as_string()), 0);
    case Kind::array:
    case Kind::record:
      return compare_sequences(a.items(), b.items());
    case Kind::map: {
      if (a.items().size() != b.items().size()) return three_way(a.items().size(), b.items().size());
      // The order of the entries is no part of a map's value.
      Arena scratch;
      const auto x = entries_of(a, scratch), y = entries_of(b, scratch);
      sort_values(x);
      sort_values(y);
      return compare_sequences(x, y);
    }
    default:
      return 0;
  }
}

bool equal_values(Value a, Value b) {
  if (a.kind() == serde::Kind::string && b.kind() == a.kind()) return a.as_string() == b.as_string();
  return compare_values(a, b) == 0;
}

void append_value_text(const SqlType& type, Value value, std::string& out) {
  if (value.is_null()) {
    out += kNullText;
  } else if (type.is_temporal()) {
    append_temporal(type.id(), value.as_integer(), out);
  } else if (type.id() == TypeId::structure) {
    append_fields_text(type, value.items(), out);
  } else if (type.is_nested()) {
    append_items_text(type, value.items(), out);
  } else {
    serde::append_scalar({.type = serde::Type::any}, value, out);
  }
}

size_t text_cost(const SqlType& type, Value value) {
  if (value.is_null()) return 0;
  auto cost = static_cast<size_t>(type.scale());
  for (size_t i = 0; type.is_nested() && i < value.items().size(); ++i) {
    if (type.id() == TypeId::structure) cost += type.fields()[i].name.size();
    cost += text_cost(type.type_of_item(i), value[i]);
  }
  return cost;
}

std::span<Value> keep_distinct(std::span<Value> items, Arena& arena) {
  return keep_distinct_entries(items, 1, arena);
}

Value make_map(std::span<Value> entries, Arena& arena) {
  size_t kept = 0;
  for (size_t i = 0; i < entries.size(); i += 2) {
    if (entries[i].is_null()) continue;
    entries[kept++] = entries[i];
    entries[kept++] = entries[i + 1];
  }
  return Value::map(keep_distinct_entries(entries.first(kept), 2, arena));
}

std::span<Value> name_null_keys(std::span<Value> entries, const SqlType& map) {
  for (size_t i = 0; i < entries.size(); i += 2) {
    if (entries[i].is_null() && map.key().id() == TypeId::string) entries[i] = Value::string(kNullText);
  }
  return entries;
}

const Value* find_in_map(std::span<const Value> entries, Value key) {
  // From the end: if a decoded map repeats a key, its last value counts.
  for (size_t end = entries.size(); end > 0; end -= 2) {
    if (equal_values(entries[end - 2], key)) return &entries[end - 1];
  }
  return nullptr;
}

std::span<Value> entries_of(Value map, Arena& arena) {
  const auto entries = arena.values(map.items().size() / 2);
  for (size_t i = 0; i < entries.size(); ++i) entries[i] = Value::record(map.items().subspan(2 * i, 2));
  return entries;
}

std::span<Value> join_items(Value a, Value b, Arena& arena) {
  const auto first = items_or_none(a), second = items_or_none(b);
  const auto all = arena.values(first.size() + second.size());
  std::copy(second.begin(), second.end(), std::copy(first.begin(), first.end(), all.begin()));
  return all;
}

void sort_values(std::span<Value> items) {
  std::ranges::sort(items, [](Value a, Value b) { return compare_values(a, b) < 0; });
}

}  // namespace millrace::sql
