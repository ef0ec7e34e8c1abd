// Functions of arrays and maps, and the table functions.
#include <algorithm>
#include "base/strings/text.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/built_in.h"

namespace millrace::sql {
namespace {

constexpr size_t kCubeDimensionsMax = 16;

Value array_contains(FunctionCall& call) {
  if (call[0].is_null()) return {};
  for (const Value item : call.items(0)) {
    if (equal_values(item, call[1])) return Value::boolean(true);
  }
  return Value::boolean(false);
}

Value array_remove(FunctionCall& call) {
  if (call[0].is_null()) return {};
  ValueList kept(call.context());
  for (const Value item : call.items(0)) {
    if (!equal_values(item, call[1])) kept.add(item);
  }
  return Value::array(kept.values());
}

Value join_collections(FunctionCall& call) {
  if (call[0].is_null() && call[1].is_null()) return {};
  const auto items = join_items(call[0], call[1], call.arena());
  return call.binding().result.id() == TypeId::map ? make_map(items, call.arena()) : Value::array(items);
}

Value distinct_items(FunctionCall& call) {
  return Value::array(
      keep_distinct(join_items(call[0], call.size() > 1 ? call[1] : Value(), call.arena()), call.arena()));
}

Value select_by_membership(FunctionCall& call, bool member) {
  const auto others = call.arena().copy(call.items(1));
  sort_values(others);
  const auto less = [](Value a, Value b) { return compare_values(a, b) < 0; };
  ValueList kept(call.context());
  for (const Value item : call.items(0)) {
    if (std::binary_search(others.begin(), others.end(), item, less) == member) kept.add(item);
  }
  return Value::array(keep_distinct(kept.values(), call.arena()));
}

Value array_sort(FunctionCall& call) {
  const std::string direction = call.size() > 1 ? upper_case(call.text(1)) : "ASC";
  const auto items = call.arena().copy(call.items(0));
  // NULLs sort first. Reversing moves them to the end, and so does the rotation.
  sort_values(items);
  if (direction == "DESC" || direction == "DESCENDING") {
    std::reverse(items.begin(), items.end());
  } else if (direction == "ASC" || direction == "ASCENDING") {
    std::rotate(items.begin(), std::ranges::find_if_not(items, &Value::is_null), items.end());
  } else {
    return call.fail("the direction must be ASC or DESC");
  }
  return Value::array(items);
}

Value array_join(FunctionCall& call) {
  if (call[0].is_null()) return {};
  const SqlType& type = call.binding().types[0];
  const std::string_view separator = call.size() == 1 ? "," : call[1].is_null() ? "" : call.text(1);
  if (!call.context().charge(call.items(0).size() * separator.size() + text_cost(type, call[0]))) return {};
  std::string& out = call.buffer();
  for (std::string_view before; const Value item : call.items(0)) {
    if (!item.is_null())
      append_value_text(type.element(), item, out.append(std::exchange(before, separator)));
  }
  return call.copy_result(out);
}

Value array_slice(FunctionCall& call) {
  if (call[0].is_null()) return {};
  const int64_t size = std::ssize(call.items(0));
  const int64_t begin = std::clamp<int64_t>(call[1].is_null() ? 0 : call.integer(1) - 1, 0, size);
  const int64_t end = std::clamp(call[2].is_null() ? size : call.integer(2), begin, size);
  return Value::array(call.items(0).subspan(static_cast<size_t>(begin), static_cast<size_t>(end - begin)));
}

Value generate_series(FunctionCall& call) {
  const int64_t first = call.integer(0), last = call.integer(1);
  const int64_t step = call.size() > 2 ? call.integer(2) : first <= last ? 1 : -1;
  if (step == 0 || (step > 0 ? first > last : first < last))
    return call.fail("the step does not lead to the end");
  // Unsigned, because the distance between two BIGINTs can exceed their range. The count is capped so that
  // the charge below cannot overflow.
  const uint64_t distance =
      static_cast<uint64_t>(std::max(first, last)) - static_cast<uint64_t>(std::min(first, last));
  const size_t count = std::min<uint64_t>(distance / static_cast<uint64_t>(std::abs(step)), kRowCostMax) + 1;
  if (!call.context().charge(count * sizeof(Value))) return {};
  const auto items = call.arena().values(count);
  for (size_t i = 0; i < count; ++i) items[i] = Value::integer(first + static_cast<int64_t>(i) * step);
  return Value::array(items);
}

Value zip_to_map(FunctionCall& call) {
  const auto entries = call.arena().values(2 * call.items(0).size());
  for (size_t i = 0; i < entries.size(); ++i) {
    if (i / 2 < call.items(i % 2).size()) entries[i] = call[i % 2][i / 2];
  }
  return make_map(name_null_keys(entries, call.binding().result), call.arena());
}

Value map_entries(FunctionCall& call) {
  const auto entries = entries_of(call[0], call.arena());
  if (call.size() > 1 && call[1].as_boolean()) sort_values(entries);
  return Value::array(entries);
}

Status bind_map_entries(Binding& binding, const Scope&) {
  const SqlType& map = binding.types[0];
  binding.result = SqlType::array(SqlType::structure({{"K", map.key()}, {"V", map.element()}}));
  return {};
}

Value cube_explode(FunctionCall& call) {
  size_t dimensions = 0;
  for (const Value item : call.items(0)) dimensions += item.is_null() ? 0u : 1u;
  if (dimensions > kCubeDimensionsMax) return call.fail("there are too many items");
  ValueList rows(call.context());
  // Each bit of `kept` says whether one of the items that are not NULL stays.
  for (size_t kept = 0; kept < size_t{1} << dimensions && !call.context().failed(); ++kept) {
    const auto row = call.arena().copy(call.items(0));
    size_t bit = dimensions;
    for (Value& item : row) {
      if (!item.is_null() && (kept >> --bit & 1) == 0) item = {};
    }
    rows.add(Value::array(row));
  }
  return Value::array(rows.values());
}

}  // namespace

void add_collection_functions(FunctionRegistry& registry) {
  const FunctionGroup arrays{registry, "ARRAY"};
  arrays.add("ARRAY_LENGTH(items ARRAY<T>) INTEGER", "The number of items.",
             [](FunctionCall& call) { return count_value(call.items(0).size()); });
  arrays.add("ARRAY_CONTAINS(items ARRAY<T>, item T) BOOLEAN",
             "Whether the array has the item, which can be NULL.",
             {.body = array_contains, .takes_null = true});
  arrays.add("ARRAY_REMOVE(items ARRAY<T>, item T) ARRAY<T>",
             "Removes every occurrence of the item, which can be NULL.",
             {.body = array_remove, .takes_null = true});
  arrays.add("ARRAY_CONCAT(a ARRAY<T>, b ARRAY<T>) ARRAY<T>",
             "The items of a, then those of b. NULL only if both are.",
             {.body = join_collections, .takes_null = true});
  arrays.add("ARRAY_DISTINCT(items ARRAY<T>) ARRAY<T>", "Keeps the first of equal items.", distinct_items);
  arrays.add("ARRAY_UNION(a ARRAY<T>, b ARRAY<T>) ARRAY<T>", "The distinct items of a and b.",
             distinct_items);
  arrays.add("ARRAY_INTERSECT(a ARRAY<T>, b ARRAY<T>) ARRAY<T>", "The distinct items of a that are in b.",
             [](FunctionCall& call) { return select_by_membership(call, true); });
  arrays.add("ARRAY_EXCEPT(a ARRAY<T>, b ARRAY<T>) ARRAY<T>", "The distinct items of a that are not in b.",
             [](FunctionCall& call) { return select_by_membership(call, false); });
  arrays.add("ARRAY_MAX(items ARRAY<SCALAR>) SCALAR", "The highest item that is not NULL.",
             [](FunctionCall& call) { return extreme_of(call.items(0), 1); });
  arrays.add("ARRAY_MIN(items ARRAY<SCALAR>) SCALAR", "The lowest item that is not NULL.",
             [](FunctionCall& call) { return extreme_of(call.items(0), -1); });
  arrays.add("ARRAY_SORT(items ARRAY<SCALAR>, direction STRING?) ARRAY<SCALAR>",
             "Sorts 'ASC' (the default) or 'DESC'. NULLs come last.", array_sort);
  arrays.add("ARRAY_JOIN(items ARRAY<SCALAR>, separator STRING?) STRING",
             "The items that are not NULL, as one text. The default separator is a comma; NULL means none.",
             {.body = array_join, .takes_null = true});
  arrays.add("SLICE(items ARRAY<T>, first INTEGER, last INTEGER) ARRAY<T>",
             "The items from first to last, counted from 1. A NULL bound is open.",
             {.body = array_slice, .takes_null = true});
  arrays.add("GENERATE_SERIES(first INTEGER, last INTEGER, step INTEGER?) ARRAY<INTEGER>",
             "The numbers from first to last. The default step is 1 or -1.", generate_series);
  arrays.add("GENERATE_SERIES(first BIGINT, last BIGINT, step INTEGER?) ARRAY<BIGINT>", "", generate_series);

  const FunctionGroup maps{registry, "MAP"};
  maps.add("AS_MAP(keys ARRAY<K>, values ARRAY<V>) MAP<K, V>",
           "Pairs keys and values. A key without a value gets NULL.", zip_to_map);
  maps.add("ENTRIES(map MAP<K, V>, sorted BOOLEAN?) ARRAY<ANY>",
           "A STRUCT with the fields K and V for each entry, optionally sorted by key.",
           {map_entries, bind_map_entries});
  maps.add("MAP_KEYS(map MAP<K, V>) ARRAY<K>", "The keys.",
           [](FunctionCall& call) { return map_column(call[0], 0, call.arena()); });
  maps.add("MAP_VALUES(map MAP<K, V>) ARRAY<V>", "The values.",
           [](FunctionCall& call) { return map_column(call[0], 1, call.arena()); });
  maps.add("MAP_UNION(a MAP<K, V>, b MAP<K, V>) MAP<K, V>",
           "The entries of both; b wins for a shared key. NULL only if both are.",
           {.body = join_collections, .takes_null = true});

  const FunctionGroup tables{registry, "TABLE", FunctionKind::table};
  tables.add("EXPLODE(items ARRAY<T>) T", "One row for each item.", first_argument);
  tables.add("CUBE_EXPLODE(items ARRAY<T>) ARRAY<T>",
             "One row for each way to replace some of up to 16 items by NULL.", cube_explode);
}

}  // namespace millrace::sql
