// Aggregates whose state is a collection. Most add a row by merging with the state of that row alone.
#include <fmt/format.h>
#include <algorithm>
#include <bit>
#include <cmath>
#include "base/binary/endian.h"
#include "base/saturating.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/expression.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/built_in.h"
#include "platform/sql/functions/collectors.h"

namespace millrace::sql {
namespace {

constexpr int64_t kKeptValuesMax = 10'000;
constexpr size_t kDistinctHashesMax = 4096;

Value first_items(FunctionCall& call, std::span<const Value> items) {
  return Value::array(items.first(std::min(items.size(), call.binding().limit)));
}

Value array_or_empty(FunctionCall&, Value state) {
  return Value::array(items_or_none(state));
}

Value field_or_null(Value record, size_t index) {
  return record.is_null() ? record : record[index];
}

template <Value (*kMerge)(FunctionCall&, Value, Value)>
Value merge_row(FunctionCall& call, Value state) {
  return kMerge(call, state, Value::array(call.arguments().first(1)));
}

/// Merges two arrays that are sorted downward; STRUCTs by their first field.
/// Among equals, the items of `a` come first.
std::span<Value> merge_sorted(Value a, Value b, Arena& arena) {
  const auto key = [](Value item) { return item.kind() == serde::Kind::record ? item[0] : item; };
  const auto x = items_or_none(a), y = items_or_none(b);
  const auto all = arena.values(x.size() + y.size());
  for (size_t i = 0, j = 0; Value& item : all) {
    const bool from_b = i == x.size() || (j < y.size() && compare_values(key(x[i]), key(y[j])) < 0);
    item = from_b ? y[j++] : x[i++];
  }
  return all;
}

Status bind_kept_count(Binding& binding, size_t argument) {
  const Value count = binding.constants[argument].value_or(Value());
  if (count.is_null() || count.as_integer() < 1 || count.as_integer() > kKeptValuesMax)
    return Error(ErrorCode::invalid_argument,
                 fmt::format("the count must be a constant from 1 to {}", kKeptValuesMax));
  binding.limit = static_cast<size_t>(count.as_integer());
  return {};
}

// COLLECT_LIST and COLLECT_SET

template <size_t Scope::* kLimit>
Status bind_collection_limit(Binding& binding, const Scope& scope) {
  binding.limit = scope.*kLimit;
  return {};
}

Value merge_lists(FunctionCall& call, Value a, Value b) {
  return first_items(call, join_items(a, b, call.arena()));
}

std::span<Value> without_items(std::span<const Value> items, size_t first, size_t count, Arena& arena) {
  return join_items(Value::array(items.first(first)), Value::array(items.subspan(first + count)), arena);
}

Value remove_from_list(FunctionCall& call, Value list) {
  for (size_t i = items_or_none(list).size(); i-- > 0;) {
    if (equal_values(list[i], call[0])) return Value::array(without_items(list.items(), i, 1, call.arena()));
  }
  return list;
}

Value add_to_set(FunctionCall& call, Value set) {
  for (const Value item : items_or_none(set)) {
    if (equal_values(item, call[0])) return set;
  }
  return merge_row<merge_lists>(call, set);
}

Value merge_sets(FunctionCall& call, Value a, Value b) {
  return first_items(call, keep_distinct(join_items(a, b, call.arena()), call.arena()));
}

// TOPK and TOPKDISTINCT

Status bind_top(Binding& binding, const Scope&) {
  const size_t columns = binding.types.size() - 1;
  std::vector<SqlField> fields;
  for (size_t i = 0; i < columns; ++i)
    fields.push_back({i == 0 ? "sort_col" : fmt::format("col{}", i - 1), binding.types[i]});
  if (columns > 1) binding.result = SqlType::array(SqlType::structure(std::move(fields)));
  return bind_kept_count(binding, columns);
}

Value merge_top(FunctionCall& call, Value a, Value b) {
  return first_items(call, merge_sorted(a, b, call.arena()));
}

Value add_to_top(FunctionCall& call, Value top) {
  if (call[0].is_null()) return top;
  const auto columns = call.arguments().first(call.size() - 1);
  const Value item = columns.size() > 1 ? Value::record(call.arena().copy(columns)) : call[0];
  return merge_top(call, top, Value::array({&item, 1}));
}

Value merge_distinct_top(FunctionCall& call, Value a, Value b) {
  const auto all = merge_sorted(a, b, call.arena());
  return first_items(call, {all.begin(), std::unique(all.begin(), all.end(), equal_values)});
}

// EARLIEST_BY_OFFSET and LATEST_BY_OFFSET

bool has_count_argument(const Binding& binding) {
  return binding.types.size() > 1 && binding.types[1].id() == TypeId::integer;
}

// A key can be in several partitions. So the state keeps where each value was: in one partition the offsets decide,
// and between partitions the timestamps. The state of a query with narrow types has only the offsets.
enum PositionedField : uint8_t { kOffsetField, kValueField, kPartitionField, kTimeField, kPositionedFields };

bool comes_before(Value a, Value b) {
  const auto has_partition = [](Value item) {
    return items_or_none(item).size() == kPositionedFields && !item[kPartitionField].is_null();
  };
  const bool by_time = has_partition(a) && has_partition(b) && a[kPartitionField] != b[kPartitionField];
  const size_t field = by_time ? kTimeField : kOffsetField;
  return compare_values(field_or_null(a, field), field_or_null(b, field)) < 0;
}

Status bind_by_offset(Binding& binding, const Scope& scope) {
  std::vector<SqlField> fields{{"OFFSET", TypeId::bigint}, {"VALUE", binding.types[0]}};
  if (!scope.narrow_types)
    fields.insert(fields.end(), {{"PARTITION", TypeId::integer}, {"TIME", TypeId::bigint}});
  binding.state = SqlType::array(SqlType::structure(std::move(fields)));
  binding.limit = 1;
  return has_count_argument(binding) ? bind_kept_count(binding, 1) : Status();
}

Value keep_one_end(FunctionCall& call, std::span<const Value> items, bool latest) {
  return latest ? Value::array(items.last(std::min(items.size(), call.binding().limit)))
                : first_items(call, items);
}

template <bool kLatest>
Value add_by_offset(FunctionCall& call, Value state) {
  // The last argument is FALSE only if ignore_nulls is given as that.
  if (call[0].is_null() && call.arguments().back() != Value::boolean(false)) return state;
  const RowContext& row = call.context();
  const Value whole = call.arena().record(
      {Value::integer(row.offset), call[0], Value::integer(row.partition), Value::integer(row.timestamp_ms)});
  const size_t fields = call.binding().state.element().fields().size();
  const Value item = Value::record(whole.items().first(fields));
  const std::span<Value> items = join_items(state, Value::array({&item, 1}), call.arena());
  // The records of one partition arrive in order, even if their topic was created again.
  const auto overtakes = [&](Value other) {
    return fields == kPositionedFields && field_or_null(other, kPartitionField) != item[kPartitionField] &&
           comes_before(item, other);
  };
  for (size_t i = items.size() - 1; i > 0 && overtakes(items[i - 1]); --i) std::swap(items[i - 1], items[i]);
  return keep_one_end(call, items, kLatest);
}

template <bool kLatest>
Value merge_by_offset(FunctionCall& call, Value a, Value b) {
  const std::span<Value> all = call.arena().values(a.items().size() + b.items().size());
  std::ranges::merge(a.items(), b.items(), all.begin(), comes_before);
  return keep_one_end(call, all, kLatest);
}

Value values_by_offset(FunctionCall& call, Value state) {
  const auto values = call.arena().copy(items_or_none(state));
  for (Value& item : values) item = field_or_null(item, kValueField);
  if (has_count_argument(call.binding())) return Value::array(values);
  return values.empty() ? Value() : values[0];
}

template <bool kLatest>
constexpr Implementation by_offset() {
  return {.bind = bind_by_offset,
          .takes_null = true,
          .steps = {add_by_offset<kLatest>, nullptr, merge_by_offset<kLatest>, values_by_offset}};
}

// HISTOGRAM and ATTR

Status bind_histogram(Binding& binding, const Scope&) {
  binding.state = SqlType::map(binding.types[0], TypeId::bigint);
  return {};
}

/// Counts in `b` can be negative. A key is removed when its count reaches 0.
Value merge_histograms(FunctionCall& call, Value a, Value b) {
  const auto entries = join_items(a, b, call.arena());
  const size_t known = items_or_none(a).size();
  if (entries.size() > known + 2) {  // two sessions
    const std::unique_ptr<Collector> both = collect_histogram(call.binding(), Value::map(entries));
    return call.arena().clone(both->state(call.arena()));
  }
  // A count of `b` whose key is in `a` is added there and set to NULL. The loop then drops the NULLs.
  const auto number = [](Value count) { return count.is_null() ? 0 : count.as_integer(); };
  if (const Value* found =
          known < entries.size() ? find_in_map(entries.first(known), entries[known]) : nullptr) {
    Value& count = entries[static_cast<size_t>(found - entries.data())];
    count = Value::integer(saturating_add(number(count), number(std::exchange(entries.back(), {}))));
  }
  size_t kept = 0;
  for (size_t i = 0; i < entries.size(); i += 2) {
    if (number(entries[i + 1]) <= 0) continue;
    entries[kept++] = entries[i];
    entries[kept++] = entries[i + 1];
  }
  return Value::map(entries.first(kept));
}

template <int kWeight>
Value histogram_row(FunctionCall& call, Value state) {
  return merge_histograms(call, state, call.arena().map({call[0], Value::integer(kWeight)}));
}

Implementation from_histogram(bool takes_null, Value (*result)(FunctionCall&, Value)) {
  return {.bind = bind_histogram,
          .takes_null = takes_null,
          .steps = {histogram_row<1>, histogram_row<-1>, merge_histograms, result, collect_histogram}};
}

// COUNT_DISTINCT keeps the 64-bit hashes of the values, sorted and big-endian. APPROX_COUNT_DISTINCT keeps only the
// lowest ones (the "k minimum values" sketch).

size_t hash_count(Value sketch) {
  return sketch.is_null() ? 0 : sketch.as_bytes().size() / sizeof(uint64_t);
}

uint64_t hash_at(Value sketch, size_t i) {
  return i < hash_count(sketch) ? load_be<uint64_t>(&sketch.as_bytes()[i * sizeof(uint64_t)]) : UINT64_MAX;
}

Value merge_sketches(FunctionCall& call, Value a, Value b) {
  const auto all =
      call.arena().allocate(std::min(hash_count(a) + hash_count(b), call.binding().limit) * sizeof(uint64_t));
  size_t size = 0;
  for (size_t i = 0, j = 0; size < all.size() && (i < hash_count(a) || j < hash_count(b));
       size += sizeof(uint64_t)) {
    const uint64_t x = hash_at(a, i), y = hash_at(b, j);
    store_be(&all[size], std::min(x, y));
    if (x <= y) ++i;
    if (y <= x) ++j;
  }
  return Value::bytes(all.first(size));
}

Value add_to_sketch(FunctionCall& call, Value sketch) {
  const uint64_t hash = stable_hash(call[0]);
  const size_t limit = call.binding().limit, count = std::min(hash_count(sketch), limit);
  size_t place = 0;
  // A binary search. hash_at() gives the highest value beyond the end, so no bound is checked.
  for (size_t step = std::bit_floor(count); step > 0; step /= 2) {
    if (hash_at(sketch, place + step - 1) < hash) place += step;
  }
  if (place >= limit || (place < count && hash_at(sketch, place) == hash)) return sketch;
  const auto grown = call.arena().allocate(std::min(count + 1, limit) * sizeof(hash));
  const size_t at = place * sizeof(hash), after = at + sizeof(hash);
  store_be(&grown[at], hash);
  if (count > 0) {
    std::memcpy(grown.data(), sketch.as_bytes().data(), at);
    std::memcpy(grown.data() + after, sketch.as_bytes().data() + at, grown.size() - after);
  }
  return Value::bytes(grown);
}

Value count_of_sketch(FunctionCall& call, Value sketch) {
  if (hash_count(sketch) < call.binding().limit) return count_value(hash_count(sketch));
  // The k lowest of n uniform hashes cover about k/n of the range. (k - 1) / covered is the unbiased estimate
  // of n.
  constexpr double kFull = kDistinctHashesMax;
  const double covered = (static_cast<double>(hash_at(sketch, kDistinctHashesMax - 1)) + 1) * 0x1p-64;
  return Value::integer(static_cast<int64_t>(std::clamp((kFull - 1) / covered, kFull, 0x1p62)));
}

template <bool kExact>
Implementation distinct_count() {
  const auto bind = [](Binding& binding, const Scope& scope) {
    binding.state = TypeId::bytes;
    binding.limit = kExact && !scope.narrow_types ? SIZE_MAX : kDistinctHashesMax;
    return Status();
  };
  return {.bind = bind, .steps = {add_to_sketch, nullptr, merge_sketches, count_of_sketch, collect_hashes}};
}

}  // namespace

void add_collecting_aggregates(FunctionRegistry& registry) {
  const FunctionGroup group{registry, "AGGREGATE", FunctionKind::aggregate};
  group.add("COLLECT_LIST(value T) ARRAY<T>",
            "The values, also NULL. ksql.functions.collect_list.limit keeps only the first ones.",
            {.bind = bind_collection_limit<&Scope::collect_list_limit>,
             .takes_null = true,
             .steps = {merge_row<merge_lists>, remove_from_list, merge_lists, array_or_empty, collect_list}});
  group.add("COLLECT_SET(value T) ARRAY<T>",
            "The distinct values, also NULL. ksql.functions.collect_set.limit keeps only the first ones.",
            {.bind = bind_collection_limit<&Scope::collect_set_limit>,
             .takes_null = true,
             .steps = {add_to_set, nullptr, merge_sets, array_or_empty, collect_set}});
  group.add(
      "TOPK(value SCALAR, others ANY..., count INTEGER) ARRAY<SCALAR>",
      "The highest values, in descending order. With other columns, each item is a STRUCT of sort_col, col0, "
      "col1 and so on.",
      {.bind = bind_top, .takes_null = true, .steps = {add_to_top, nullptr, merge_top, array_or_empty}});
  group.add("TOPKDISTINCT(value SCALAR, count INTEGER) ARRAY<SCALAR>",
            "The highest distinct values, in descending order.",
            {.bind = bind_top,
             .steps = {merge_row<merge_distinct_top>, nullptr, merge_distinct_top, array_or_empty}});
  group.add("EARLIEST_BY_OFFSET(value T, ignore_nulls BOOLEAN?) T",
            "The first value or values in the order of the partition. NULL is ignored by default.",
            by_offset<false>());
  group.add("EARLIEST_BY_OFFSET(value T, count INTEGER, ignore_nulls BOOLEAN?) ARRAY<T>", "",
            by_offset<false>());
  group.add("LATEST_BY_OFFSET(value T, ignore_nulls BOOLEAN?) T",
            "The last value or values in the order of the partition. NULL is ignored by default.",
            by_offset<true>());
  group.add("LATEST_BY_OFFSET(value T, count INTEGER, ignore_nulls BOOLEAN?) ARRAY<T>", "",
            by_offset<true>());
  group.add(
      "HISTOGRAM(value STRING) MAP<STRING, BIGINT>", "How often each value occurs.",
      from_histogram(false, [](FunctionCall&, Value state) { return Value::map(items_or_none(state)); }));
  group.add("ATTR(value T) T",
            "The value if it is the same in all rows, otherwise NULL. NULL counts as a value.",
            from_histogram(true, [](FunctionCall&, Value state) {
              return items_or_none(state).size() == 2 ? state[0] : Value();
            }));
  group.add("COUNT_DISTINCT(value ANY) BIGINT",
            "The number of distinct values. Its state has 8 bytes for each.", distinct_count<true>());
  group.add(
      "APPROX_COUNT_DISTINCT(value ANY) BIGINT",
      "COUNT_DISTINCT with a state of at most 32 KiB: exact below 4,096, then an estimate with a standard "
      "error of 1.6 %.",
      distinct_count<false>());
}

}  // namespace millrace::sql
