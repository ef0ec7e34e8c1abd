#include "platform/sql/planner/query_plan.h"

#include <fmt/format.h>

namespace millrace::sql {
namespace {

constexpr char kPseudoColumnNames[kFirstColumnSlot][13] = {"ROWTIME", "ROWPARTITION", "ROWOFFSET",
                                                           "WINDOWSTART", "WINDOWEND"};

}  // namespace

std::optional<size_t> pseudo_slot(std::string_view name) {
  for (size_t slot = 0; slot < kFirstColumnSlot; ++slot) {
    if (name == kPseudoColumnNames[slot]) return slot;
  }
  return std::nullopt;
}

std::optional<size_t> find_slot(const Source& source, std::string_view name) {
  if (const auto index = source.find(name)) return kFirstColumnSlot + *index;
  if (name == "ROWKEY" && source.key.columns.size() == 1)
    return find_slot(source, source.key.columns[0].name);
  const std::optional<size_t> slot = pseudo_slot(name);
  return source.windowed() || slot < kWindowStartSlot ? slot : std::nullopt;
}

std::vector<SqlField> row_layout(const Source& source) {
  std::vector<SqlField> slots;
  for (size_t slot = 0; slot < kFirstColumnSlot; ++slot)
    slots.push_back({kPseudoColumnNames[slot], slot == kRowPartitionSlot ? TypeId::integer : TypeId::bigint});
  for (const Column& column : source.columns) slots.push_back({column.name, column.type});
  return slots;
}

std::vector<size_t> slots_of(const Source& source, serde::RecordPart part) {
  std::vector<size_t> slots;
  for (size_t i = 0; i < source.columns.size(); ++i) {
    const Column& column = source.columns[i];
    if (!column.is_header() && column.is_key() == (part == serde::RecordPart::key))
      slots.push_back(kFirstColumnSlot + i);
  }
  return slots;
}

bool key_bytes_can_differ(const Source& source) {
  if (source.key.registry_format()) return true;
  if (source.key.format != DataFormat::json || (source.derived && source.table)) return false;
  const SqlType type = source.key.type();
  return type.is_nested() || type.id() == TypeId::decimal || type.id() == TypeId::real;
}

std::string result_store(const QueryPlan& plan) {
  return plan.grouping ? "Aggregate" : plan.joins.empty() ? "Table-0" : "Joined";
}

Encoding result_store_value(const QueryPlan& plan) {
  return stored_value(plan, plan.grouping        ? "Aggregate"
                            : plan.joins.empty() ? "input 0"
                                                 : fmt::format("join {}", plan.joins.size() - 1));
}

std::map<std::string, std::vector<SqlField>> stored_rows(const QueryPlan& plan) {
  std::map<std::string, std::vector<SqlField>> rows;
  std::vector<SqlField> joined;
  for (size_t i = 0; i < plan.inputs.size(); ++i) {
    std::vector<SqlField>& row = rows[fmt::format("input {}", i)] = row_layout(*plan.inputs[i].source);
    for (SqlField& slot : row) slot.name = fmt::format("{}.{}", i, slot.name);
    joined.insert(joined.end(), row.begin(), row.end());
    if (i == 0) continue;
    joined.push_back({std::to_string(i), plan.joins[i - 1].key.columns[0].type});
    rows[fmt::format("join {}", i - 1)] = joined;
  }
  for (size_t i = 0; plan.grouping && i < plan.grouping->aggregates.size(); ++i)
    rows["Aggregate"].push_back({std::to_string(i), plan.grouping->aggregates[i].state_type()});
  if (plan.keeps_rows) rows[kRowsStore] = plan.sink->value.columns;
  return rows;
}

Encoding stored_value(const QueryPlan& plan, const std::string& name) {
  Encoding encoding = internal_value(std::move(stored_rows(plan)[name]));
  if (const auto stored = plan.stored_types.find(name); stored != plan.stored_types.end())
    encoding.stored_type = stored->second;
  return encoding;
}

}  // namespace millrace::sql
