#include "platform/sql/migration/foreign_aggregation.h"

#include <fmt/format.h>

#include <algorithm>

#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

/// ksqlDB's state of an aggregate function.
struct ForeignState {
  SqlType type{};
  ForeignAggregation::Conversion convert = nullptr;  // absent if the state is the same here
};

double real_or_zero(Value number) {
  if (number.is_null()) return 0;
  return number.kind() == serde::Kind::integer ? static_cast<double>(number.as_integer()) : number.as_real();
}

/// From SUM, COUNT and perhaps M2 to the Moments of numeric_aggregates.cc.
Value moments_of_sums(Value sums, Arena& arena) {
  if (real_or_zero(sums[1]) <= 0) return {};
  const std::span<Value> moments = arena.values(sums.items().size());
  for (size_t i = 0; i < moments.size(); ++i) moments[i] = Value::real(real_or_zero(sums[i < 2 ? 1 - i : i]));
  return Value::array(moments);
}

Value moments_of_products(Value sums, Arena& arena) {
  const double x = real_or_zero(sums[0]), y = real_or_zero(sums[1]), count = real_or_zero(sums[5]);
  if (count <= 0) return {};
  return arena.array({Value::real(count), Value::real(x),
                      Value::real(std::max(real_or_zero(sums[2]) - x * x / count, 0.0)), Value::real(y),
                      Value::real(std::max(real_or_zero(sums[3]) - y * y / count, 0.0)),
                      Value::real(real_or_zero(sums[4]) - x * y / count)});
}

/// From one or many STRUCT<SEQ, VAL>. ksqlDB's sequence numbers become offsets before those of all records.
Value values_with_offsets(Value state, Arena& arena) {
  constexpr int64_t kSequenceMax = INT64_MAX / 2;
  const std::span<Value> items =
      arena.copy(state.kind() == serde::Kind::array ? state.items() : std::span<const Value>(&state, 1));
  for (Value& item : items) {
    if (item.is_null()) continue;
    const int64_t sequence =
        item[0].is_null() ? 0 : std::clamp<int64_t>(item[0].as_integer(), 0, kSequenceMax);
    item = arena.record({Value::integer(sequence - kSequenceMax - 1), item[1]});
  }
  return Value::array(items);
}

/// The state of LATEST_BY_OFFSET has a NULL value until the first one arrives.
Value latest_with_offset(Value state, Arena& arena) {
  return state[1].is_null() ? Value() : values_with_offsets(state, arena);
}

/// From ARRAY<STRUCT<VALUE, COUNT>>.
Value counts_by_value(Value state, Arena& arena) {
  const std::span<Value> entries = arena.values(2 * state.items().size());
  size_t size = 0;
  for (const Value item : state.items()) {
    if (item.is_null() || real_or_zero(item[1]) <= 0) continue;
    entries[size++] = item[0];
    entries[size++] = item[1];
  }
  return Value::map(entries.first(size));
}

/// A sum is read as a DOUBLE, whatever its type in ksqlDB is. PROTOBUF_NOSR cannot do that.
std::optional<ForeignState> foreign_state(const std::string& function, const Aggregate& ours,
                                          DataFormat format) {
  using enum TypeId;
  constexpr std::string_view kSameState[] = {"COUNT",        "SUM",          "SUM_LIST",    "MIN",
                                             "MAX",          "COLLECT_LIST", "COLLECT_SET", "TOPK",
                                             "TOPKDISTINCT", "HISTOGRAM"};
  if (std::ranges::count(kSameState, function) > 0) return ForeignState{ours.type()};
  if (function == "AVG" && format != DataFormat::protobuf_nosr)
    return ForeignState{SqlType::structure({{"SUM", real}, {"COUNT", bigint}}), moments_of_sums};
  if ((function == "STDDEV_SAMP" || function == "STDDEV_SAMPLE") && format != DataFormat::protobuf_nosr)
    return ForeignState{SqlType::structure({{"SUM", real}, {"COUNT", bigint}, {"M2", real}}),
                        moments_of_sums};
  if (function == "CORRELATION") {
    return ForeignState{SqlType::structure({{"X_SUM", real},
                                            {"Y_SUM", real},
                                            {"X_SQUARED_SUM", real},
                                            {"Y_SQUARED_SUM", real},
                                            {"XY_SUM", real},
                                            {"COUNT", bigint}}),
                        moments_of_products};
  }
  if (function == "ATTR")
    return ForeignState{SqlType::array(SqlType::structure({{"VALUE", ours.type()}, {"COUNT", integer}})),
                        counts_by_value};
  if (function != "EARLIEST_BY_OFFSET" && function != "LATEST_BY_OFFSET") return std::nullopt;
  const SqlType& value = ours.state_type().element().type_of_item(1);
  const SqlType item = SqlType::structure({{"SEQ", bigint}, {"VAL", value}});
  if (ours.type() != value) return ForeignState{SqlType::array(item), values_with_offsets};
  return ForeignState{item, function == "LATEST_BY_OFFSET" ? latest_with_offset : values_with_offsets};
}

/// With the columns of a join named as in ksqlDB's plans. Adds their names to `columns`.
void flatten_columns(ast::Expression& expression, std::vector<std::string>& columns) {
  for (ast::Expression& operand : expression.operands) flatten_columns(operand, columns);
  if (expression.kind != ast::ExpressionKind::column) return;
  if (!expression.qualifier.empty())
    expression.text = fmt::format("{}_{}", std::exchange(expression.qualifier, ""), expression.text);
  columns.push_back(expression.text);
}

/// ksqlDB plans COUNT(*) as the count of ROWTIME.
bool is_same_call(const ast::Expression& ours, const ast::Expression& theirs) {
  if (ours.text == "COUNT" && ours.operands.empty() && theirs.text == "COUNT")
    return theirs.operands.empty() || theirs.operands[0].text.ends_with("ROWTIME");
  return ours == theirs;
}

/// QueryPlan::row with the names that ksqlDB's plans have.
std::vector<SqlField> flattened_row(const ast::Query& select, const QueryPlan& plan) {
  std::vector<SqlField> row = plan.row;
  for (size_t i = 0, slot = 0; !select.joins.empty() && i < plan.inputs.size(); ++i) {
    const ast::Relation& relation = i == 0 ? select.from : select.joins[i - 1].right;
    for (const size_t end = slot + plan.inputs[i].used.size(); slot < end; ++slot)
      row[slot].name =
          fmt::format("{}_{}", relation.alias.empty() ? relation.name.text : relation.alias, row[slot].name);
    if (i > 0) row[slot++].name.clear();  // the key of the join
  }
  return row;
}

}  // namespace

Result<ForeignAggregation> ForeignAggregation::make(const KsqldbAggregation& theirs, const ast::Query& select,
                                                    const QueryPlan& plan, const SchemasPtr& schemas) {
  const auto unusable = [](std::string reason) {
    return Error(ErrorCode::invalid_argument, std::move(reason));
  };
  ForeignAggregation out;
  if (theirs.key_names.size() != plan.key.columns.size()) return unusable("ksqlDB's key has other columns");
  Encoding key = theirs.key;
  for (size_t i = 0; i < theirs.key_names.size(); ++i) {
    key.columns.push_back({theirs.key_names[i], plan.key.columns[i].type});
    out.key_.moves.push_back({i, i});
  }

  // Columns that are not needed count as STRINGs, and are not decoded.
  Encoding state = theirs.value;
  for (const std::string& name : theirs.kept_columns) state.columns.push_back({name, TypeId::string});
  for (size_t i = 0; i < theirs.calls.size(); ++i)
    state.columns.push_back({fmt::format("KSQL_AGG_VARIABLE_{}", i), TypeId::string});
  std::vector<std::string> arguments;
  for (size_t i = 0; i < plan.grouping->calls.size(); ++i) {
    ast::Expression call = plan.grouping->calls[i];
    flatten_columns(call, arguments);
    const auto same = std::ranges::find_if(
        theirs.calls, [&](const ast::Expression& other) { return is_same_call(call, other); });
    if (same == theirs.calls.end()) return unusable(fmt::format("ksqlDB's plan lacks {}", to_sql(call)));
    const std::optional<ForeignState> foreign =
        foreign_state(call.text, plan.grouping->aggregates[i], state.format);
    if (!foreign) return unusable(fmt::format("ksqlDB's state of {} has another form", call.text));
    const size_t column = theirs.kept_columns.size() + static_cast<size_t>(same - theirs.calls.begin());
    state.columns[column].type = foreign->type;
    out.state_.moves.push_back({column, i, foreign->convert});
  }

  Encoding row = theirs.value;
  const std::vector<SqlField> slots = flattened_row(select, plan);
  for (const ast::SelectItem& item : theirs.input) {
    const auto slot = std::ranges::find(slots, item.expression.text, &SqlField::name);
    const bool needed = item.expression.kind == ast::ExpressionKind::column && slot != slots.end() &&
                        std::erase(arguments, slot->name) > 0;
    if (needed) out.row_.moves.push_back({row.columns.size(), static_cast<size_t>(slot - slots.begin())});
    row.columns.push_back({item.alias, needed ? slot->type : TypeId::string});
  }
  for (Encoding* encoding : {&key, &state, &row}) encoding->wrapped |= encoding->columns.size() != 1;
  if (!key.check() || !state.check())
    return unusable("the format of ksqlDB's store cannot be read with these columns");
  out.has_rows_ = arguments.empty() && row.check().ok();
  out.key_.open(std::move(key), plan.key, schemas);
  out.state_.open(std::move(state), result_store_value(plan), schemas);
  if (out.has_rows_) out.row_.open(std::move(row), internal_value(plan.row), schemas);
  return out;
}

Result<ByteView> ForeignAggregation::key(ByteView theirs) {
  return key_.run(theirs, *arena_, false);
}

Result<ByteView> ForeignAggregation::state(ByteView theirs) {
  return state_.run(theirs, *arena_, true);
}

Result<ByteView> ForeignAggregation::row(ByteView theirs) {
  ASSERT(has_rows_);
  return row_.run(theirs, *arena_, true);
}

void ForeignAggregation::Recoder::open(Encoding theirs, const Encoding& ours, const SchemasPtr& schemas) {
  std::vector<bool> wanted(theirs.columns.size());
  for (const Move& move : moves) wanted[move.from] = true;
  from = make_codec(theirs, schemas, wanted);
  to = make_codec(ours, nullptr);
  width = ours.columns.size();
}

Result<ByteView> ForeignAggregation::Recoder::run(ByteView theirs, Arena& arena, bool allows_null) {
  arena.reset();
  TRY_ASSIGN(const Value columns, from->decode(theirs, arena));
  const std::span<Value> row = arena.values(width);
  for (const Move& move : moves) {
    if (columns.is_null() || (!allows_null && columns[move.from].is_null()))
      return Error(ErrorCode::invalid_record, "it lacks a column that ksqlDB's plan has");
    const Value value = columns[move.from];
    row[move.to] = move.convert != nullptr && !value.is_null() ? move.convert(value, arena) : value;
  }
  out.clear();
  TRY(to->encode(Value::record(row), out));
  return ByteView(out);
}

}  // namespace millrace::sql
