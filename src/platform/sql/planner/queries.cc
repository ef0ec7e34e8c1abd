// Push and pull queries.

#include "platform/sql/planner/queries.h"
#include "platform/sql/planner/dialect.h"

#include <set>

#include "platform/sql/execution/steps.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/formats/row_codec.h"
#include "platform/sql/planner/analyzer.h"
#include "platform/sql/planner/from_clause.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/settings.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

bool is_column(const ast::Expression& expression, std::string_view name) {
  return expression.kind == ast::ExpressionKind::column && expression.text == name;
}

/// Finds the keys and windows that can satisfy a qualified condition. The condition is still applied to each
/// row, so what is not understood here only costs time.
class LookupPlanner {
 public:
  LookupPlanner(const ast::Expression& where, const Scope& constants)
      : where_(where), constants_(constants) {}

  /// `columns` name the key that the store has in `encoding`.
  std::vector<streams::TableQuery> reads(const std::vector<SqlField>& columns, const Encoding& encoding) {
    streams::TableQuery read;
    narrow_times("WINDOWSTART", read.start_min_ms, read.start_max_ms);
    narrow_times("WINDOWEND", read.end_min_ms, read.end_max_ms);
    std::vector<std::vector<Value>> choices;
    size_t count = 1;
    for (const SqlField& column : columns) {
      const Candidates values = candidates(where_, column);
      if (!values) return {read};
      count *= values->size();
      if (count > kKeysMax) return {read};
      choices.push_back(*values);
    }
    const std::unique_ptr<RowCodec> codec = make_codec(encoding, nullptr);
    std::vector<streams::TableQuery> lookups;
    std::set<std::string> seen;
    for (size_t combination = 0, key_bytes = 0; combination < count; ++combination) {
      std::vector<Value> key;
      for (size_t rest = combination; const std::vector<Value>& values : choices) {
        key.push_back(values[rest % values.size()]);
        rest /= values.size();
      }
      Bytes bytes;
      if (!codec->encode(Value::record(key), bytes)) return {read};
      key_bytes += bytes.size();
      if (key_bytes > kKeyBytesMax) return {read};
      if (seen.emplace(as_text(bytes)).second) lookups.emplace_back(read).key = std::move(bytes);
    }
    return lookups;
  }

  /// Instead of a scan of a table without windows, for keys whose bytes have their order.
  std::vector<streams::TableQuery> ranges(const SqlField& column, const Encoding& encoding) {
    const TypeId type = column.type.id();
    const bool is_number = type == TypeId::integer || type == TypeId::bigint;
    if (encoding.format != DataFormat::kafka || encoding.columns[0].type.id() != type ||
        !(is_number || type == TypeId::string || type == TypeId::bytes))
      return {{}};
    const Bounds bounds = bounds_of(column.name, column.type);
    if (bounds.least.is_null() && bounds.most.is_null()) return {{}};
    const std::unique_ptr<RowCodec> codec = make_codec(encoding, nullptr);
    const auto bytes_of = [&](Value key) {
      Bytes bytes;
      return !key.is_null() && codec->encode(Value::record({&key, 1}), bytes) ? std::optional(bytes)
                                                                              : std::nullopt;
    };
    std::vector<streams::TableQuery> found;
    const auto add = [&](Bounds range) {
      if (!range.least.is_null() && !range.most.is_null() && compare_values(range.least, range.most) > 0)
        return;
      streams::TableQuery& read = found.emplace_back();
      read.from_key = bytes_of(range.least).value_or(Bytes());
      read.to_key = bytes_of(range.most);
      if (read.to_key) read.to_key->push_back(0);  // the least key after it
    };
    if (!is_number) {
      add(bounds);
      return found;
    }
    // As bytes, the negative numbers come after the others.
    const int64_t largest = type == TypeId::integer ? INT32_MAX : INT64_MAX;
    add(bounds.within(Value::integer(-largest - 1), Value::integer(-1)));
    add(bounds.within(Value::integer(0), Value::integer(largest)));
    return found;
  }

 private:
  using Kind = ast::ExpressionKind;
  using Candidates = std::optional<std::vector<Value>>;  // absent: any value
  // Beyond these, the table is scanned.
  static constexpr size_t kKeysMax = 10'000;
  static constexpr size_t kKeyBytesMax = 4 << 20;

  /// Both are included. Null: there is no such bound.
  struct Bounds {
    Value least{};
    Value most{};

    Bounds within(Value low, Value high) const {
      return {!low.is_null() && (least.is_null() || compare_values(low, least) > 0) ? low : least,
              !high.is_null() && (most.is_null() || compare_values(high, most) < 0) ? high : most};
    }
  };

  Candidates candidates(const ast::Expression& condition, const SqlField& column) {
    const std::span<const ast::Expression> operands = condition.operands;
    if (condition.kind == Kind::logical_and || condition.kind == Kind::logical_or) {
      Candidates first = candidates(operands[0], column);
      const Candidates second = candidates(operands[1], column);
      if (condition.kind == Kind::logical_and) return first ? first : second;
      if (!first || !second) return std::nullopt;
      first->insert(first->end(), second->begin(), second->end());
      return first;
    }
    if ((condition.kind == Kind::equal || condition.kind == Kind::in_list) &&
        is_column(operands[0], column.name))
      return values_of(operands.subspan(1), column.type);
    if (condition.kind == Kind::equal && is_column(operands[1], column.name))
      return values_of(operands.first(1), column.type);
    return std::nullopt;
  }

  /// Without NULL, which equals nothing.
  Candidates values_of(std::span<const ast::Expression> expressions, const SqlType& type) {
    std::vector<Value> values;
    for (const ast::Expression& expression : expressions) {
      const Result<Value> value = evaluate_constant(expression, type, constants_, context_);
      if (!value) return std::nullopt;
      if (!value->is_null()) values.push_back(*value);
    }
    return values;
  }

  void narrow_times(std::string_view column, int64_t& least, int64_t& most) {
    const auto time_of = [](Value bound) {
      return std::clamp<int64_t>(bound.as_integer(), 0, streams::kTimeMsMax);
    };
    const Bounds bounds = bounds_of(column, TypeId::bigint);
    if (!bounds.least.is_null()) least = time_of(bounds.least);
    if (!bounds.most.is_null()) most = time_of(bounds.most);
  }

  Bounds bounds_of(std::string_view column, const SqlType& type) {
    Bounds bounds;
    narrow(where_, column, type, bounds);
    return bounds;
  }

  void narrow(const ast::Expression& condition, std::string_view column, const SqlType& type,
              Bounds& bounds) {
    const std::vector<ast::Expression>& operands = condition.operands;
    const auto constant = [&](const ast::Expression& expression) {
      const Candidates value = values_of({&expression, 1}, type);
      return value && !value->empty() ? value->front() : Value();
    };
    const auto ordered = [&](const ast::Expression& low, const ast::Expression& high) {
      if (is_column(high, column)) bounds = bounds.within(constant(low), {});
      if (is_column(low, column)) bounds = bounds.within({}, constant(high));
    };
    const Kind kind = condition.kind;
    if (kind == Kind::logical_and) {
      for (const ast::Expression& operand : operands) narrow(operand, column, type, bounds);
    }
    if (kind == Kind::equal || kind == Kind::less || kind == Kind::less_equal || kind == Kind::between)
      ordered(operands[0], operands.back());
    if (kind == Kind::equal || kind == Kind::greater || kind == Kind::greater_equal || kind == Kind::between)
      ordered(operands[1], operands[0]);
  }

  const ast::Expression& where_;
  const Scope& constants_;
  Arena arena_;
  RowContext context_{{}, arena_};
};

bool is_constant(const ast::Expression& expression) {
  return expression.kind != ast::ExpressionKind::column &&
         std::ranges::all_of(expression.operands, is_constant);
}

/// The constants with which `condition` itself compares the column.
std::span<const ast::Expression> compared_constants(const ast::Expression& condition, std::string_view name) {
  using enum ast::ExpressionKind;
  const ast::ExpressionKind kind = condition.kind;
  const std::span<const ast::Expression> operands = condition.operands;
  const bool is_binary =
      kind == equal || kind == less || kind == less_equal || kind == greater || kind == greater_equal;
  if (!is_binary && kind != between && kind != in_list) return {};
  if (is_column(operands[0], name) && std::ranges::all_of(operands.subspan(1), is_constant))
    return operands.subspan(1);
  return operands.first(is_binary && is_column(operands[1], name) && is_constant(operands[0]) ? 1 : 0);
}

/// The number of comparisons of the column with a constant that every result must satisfy. Two for BETWEEN.
size_t count_bounds(const ast::Expression& condition, std::string_view column) {
  if (condition.kind != ast::ExpressionKind::logical_and) return compared_constants(condition, column).size();
  return count_bounds(condition.operands[0], column) + count_bounds(condition.operands[1], column);
}

/// What ksqlDB reads without a table scan: one bound on the only key column, whose order is that of its bytes.
bool is_range_scan(const ast::Expression& where, const Source& table) {
  if (table.windowed() || table.key.columns.size() != 1) return false;
  const SqlField& key = table.key.columns[0];
  return (key.type.id() == TypeId::string || key.type.id() == TypeId::bytes) &&
         count_bounds(where, key.name) == 1;
}

/// An answer without rows would hide these mistakes: the number 007 is not the key '007'.
Status check_key_constants(const ast::Expression& condition, const SqlField& key, const Scope& constants) {
  for (const ast::Expression& operand : condition.operands) TRY(check_key_constants(operand, key, constants));
  for (const ast::Expression& constant : compared_constants(condition, key.name)) {
    TRY_ASSIGN(const Expression compiled, compile(constant, constants));
    const SqlType& type = compiled.type();
    if (type.id() == TypeId::null)
      return refusal(constant.position, "The key column `{}` is never NULL.", key.name);
    if ((key.type.id() == TypeId::string) != (type.id() == TypeId::string) &&
        (key.type.is_numeric() || type.is_numeric()))
      return refusal(constant.position,
                     "Cannot compare the key column `{}` ({}) to {} ({}). Write the value {} quotes.",
                     key.name, key.type.to_string(), to_sql(constant), type.to_string(),
                     type.is_numeric() ? "in single" : "without");
  }
  return {};
}

Status check_pull_clauses(const ast::Query& query) {
  const std::string_view clause = !query.group_by.empty()       ? "GROUP BY"
                                  : !query.joins.empty()        ? "JOIN"
                                  : !query.partition_by.empty() ? "PARTITION BY"
                                                                : "";
  if (clause.empty()) return {};
  return refusal(
      query.position,
      "Pull queries don't support {} clauses. Add EMIT CHANGES if you intended to issue a push query.",
      clause);
}

Result<TableLookup> plan_lookup(const ast::Query& query, const std::shared_ptr<const QueryPlan>& pull,
                                const Environment& environment) {
  const PlanInput& input = pull->inputs[0];
  const Source& table = *input.source;
  const PersistentQueryPtr keeper = environment.catalog.creator(table.name);
  if (!keeper) {
    return refusal(
        query.from.name.position,
        "The `{}` table isn't queryable, because no query keeps its rows. Use CREATE SOURCE TABLE, or CREATE "
        "TABLE {} AS SELECT * FROM {}. Add EMIT CHANGES if you intended to issue a push query.",
        table.name, quote_name("QUERYABLE_" + table.name), quote_name(table.name));
  }
  // Its store has the open windows, and drops the closed ones.
  if (keeper->plan->grouping && keeper->plan->grouping->emit_final) {
    return refusal(
        query.from.name.position,
        "The `{}` table isn't queryable, because its EMIT FINAL writes the final windows only to its topic. "
        "Query a copy, made with CREATE TABLE {} AS SELECT * FROM {}. Add EMIT CHANGES if you intended to "
        "issue a push query.",
        table.name, quote_name("QUERYABLE_" + table.name), quote_name(table.name));
  }
  if (table.derived && (input.used[kRowPartitionSlot] || input.used[kRowOffsetSlot]))
    return refusal(query.position, "Pull queries on this table don't support ROWPARTITION and ROWOFFSET.");

  TRY_ASSIGN(const Scope constants, constant_scope(environment));
  QueryPlan unused;
  FromClause from(unused, constants);
  TRY(from.analyze(query, environment.catalog));
  TRY_ASSIGN(const ast::Expression where, from.qualify(query.where.value_or(ast::Expression())));
  for (const SqlField& column : table.key.columns) TRY(check_key_constants(where, column, constants));
  // The store has the columns of which ROWKEY is the text. No condition names a column without a name.
  const std::vector<SqlField> key = keeper->plan->key_as_text ? std::vector<SqlField>(1) : table.key.columns;
  LookupPlanner planner(where, constants);
  TableLookup lookup{.query_id = keeper->id,
                     .store = keeper->plan->keeps_rows ? kRowsStore : result_store(*keeper->plan),
                     .reads = planner.reads(key, keeper->plan->key),
                     .make_reader = [keeper, pull] { return make_store_reader(*keeper->plan, *pull); }};
  const auto stays_as_produced = [](const PlanInput& read) {
    return read.keyed && !key_bytes_can_differ(*read.source);
  };
  const QueryPlan& kept = *keeper->plan;
  lookup.placed = kept.places_keys || (kept.grouping && !kept.grouping->keys.empty()) ||
                  std::ranges::none_of(kept.inputs, stays_as_produced);
  if (lookup.reads.empty() || lookup.reads[0].key) return lookup;
  if (!(is_range_scan(where, table) && plan_flag(environment, "ksql.query.pull.range.scan.enabled")) &&
      !plan_flag(environment, "ksql.query.pull.table.scan.enabled")) {
    return refusal(query.position,
                   "This query needs a table scan. Compare each key column with = or IN, or SET "
                   "'ksql.query.pull.table.scan.enabled'='true'.");
  }
  if (!table.windowed() && !kept.key_as_text && key.size() == 1)
    lookup.reads = planner.ranges(key[0], kept.key);
  return lookup;
}

Result<Selection> plan_in_dialect(const ast::Query& query, const Environment& environment) {
  TRY_ASSIGN(QueryPlan plan, analyze_query(query, {}, environment));
  Selection selection{.columns = plan.columns, .table = plan.table, .limit = query.limit};
  for (const PlanInput& input : plan.inputs) selection.sources.push_back(input.source);
  selection.plan = std::make_shared<const QueryPlan>(std::move(plan));
  if (query.emit == ast::Emit::none && !is_ksql5(environment)) {
    TRY(check_pull_clauses(query));
    selection.kind = selection.table ? Selection::Kind::table_pull : Selection::Kind::stream_pull;
  }
  if (selection.kind != Selection::Kind::table_pull) {
    TRY(check_runnable(selection.plan, query.position, environment));
    return selection;
  }
  TRY_ASSIGN(selection.lookup, plan_lookup(query, selection.plan, environment));
  const bool selects_all =
      query.items.size() == 1 && query.items[0].kind == ast::SelectItem::Kind::all_columns;
  for (size_t i = 0; i < selection.columns.size(); ++i) {
    Column& column = selection.columns[i];
    if (selection.plan->key_slots[i]) column.role = ast::ColumnRole::key;
    const Source& table = *selection.sources[0];
    if (const auto index = table.find(column.name); selects_all && index && table.columns[*index].is_header())
      column = table.columns[*index];
  }
  return selection;
}

}  // namespace

Result<Selection> plan_select(const ast::Query& query, const Environment& environment) {
  return with_dialect_advice(environment, [&](const Environment& in) { return plan_in_dialect(query, in); });
}

Status check_runnable(const std::shared_ptr<const QueryPlan>& plan, Position position,
                      const Environment& environment) {
  const Result<streams::TopologyPtr> topology = build_topology(plan, "query", nullptr);
  if (!topology) return error_at(position, topology.error().message);
  std::map<std::string, int32_t> partitions;
  std::vector<std::string> counts;
  for (const PlanInput& input : plan->inputs) {
    const Source& source = *input.source;
    TRY_ASSIGN(const std::optional<TopicShape> shape, environment.describe_topic(source.topic));
    if (!shape)
      return refusal(position, "The topic '{}' of {} does not exist.", source.topic, quote_name(source.name));
    // With keys of the registry, ksqlDB joins such windows by their start.
    if (const Source& first = *plan->inputs[0].source;
        source.windows.size_ms != first.windows.size_ms && !source.key.registry_format())
      return refusal(position, "Cannot join windows of different sizes: {} has {}, and {} has {}.",
                     quote_name(first.name), duration_to_sql(first.windows.size_ms), quote_name(source.name),
                     duration_to_sql(source.windows.size_ms));
    partitions[source.topic] = shape->partitions;
    counts.push_back(fmt::format("{} has {}", quote_name(source.name), shape->partitions));
  }
  if ((*topology)->partition_counts(partitions)) return {};
  return refusal(position,
                 "Can't join these sources, since the number of partitions don't match: {}. Copy one with "
                 "CREATE ... WITH (PARTITIONS=n) AS SELECT * first.",
                 comma_list(counts));
}

}  // namespace millrace::sql
