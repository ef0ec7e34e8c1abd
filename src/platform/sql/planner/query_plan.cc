#include "platform/sql/planner/query_plan.h"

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

std::string result_store(const QueryPlan& plan) {
  return plan.grouping ? "Aggregate" : plan.joins.empty() ? "Table-0" : "Joined";
}

Encoding result_store_value(const QueryPlan& plan) {
  if (!plan.grouping) return internal_value(plan.row);
  std::vector<SqlField> states;
  for (const Aggregate& aggregate : plan.grouping->aggregates)
    states.push_back({.type = aggregate.state_type()});
  return internal_value(std::move(states));
}

}  // namespace millrace::sql
