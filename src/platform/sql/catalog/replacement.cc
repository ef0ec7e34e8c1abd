#include "platform/sql/catalog/replacement.h"

#include <fmt/format.h>

#include <algorithm>

#include "platform/sql/formats/row_codec.h"

namespace millrace::sql {
namespace {

/// Whether `after` is `before` with new fields, at any level. With `only_last`, they must follow the old ones.
bool only_adds_fields(const SqlType& before, const SqlType& after, bool only_last) {
  if (before.id() != after.id() || !before.is_nested()) return before == after;
  for (size_t i = 0, next = 0; i < before.fields().size(); ++i) {
    const std::optional<size_t> index = index_of_same_field(after, before, i);
    if (!index || *index < next || (only_last && *index != i) ||
        !only_adds_fields(before.fields()[i].type, after.fields()[*index].type, only_last))
      return false;
    next = *index + 1;
  }
  return true;
}

/// `type` with the fields of `stored` first, in their order. `type` has all of them.
SqlType in_stored_order(const SqlType& type, const SqlType& stored) {
  if (type == stored) return type;
  std::vector<SqlField> fields;
  for (size_t i = 0; i < stored.fields().size(); ++i) {
    const SqlField& field = type.fields()[*index_of_same_field(type, stored, i)];
    fields.push_back({field.name, in_stored_order(field.type, stored.fields()[i].type)});
  }
  for (size_t i = 0; i < type.fields().size(); ++i) {
    if (!index_of_same_field(stored, type, i)) fields.push_back(type.fields()[i]);
  }
  return type.with_fields(std::move(fields));
}

/// Whether the position of a field is a part of the data: in generated Protobuf schemas it is its number.
bool is_positional(const Source& source) {
  const DataFormat format = source.value.format;
  if (format == DataFormat::protobuf) return source.derived && !source.value.schema_id;
  return format != DataFormat::json && format != DataFormat::json_sr && format != DataFormat::avro;
}

/// Whether rows of this input can wait in a store or in a repartition topic before a join.
bool is_stored_for_join(const QueryPlan& plan, size_t input) {
  if (plan.joins.empty()) return false;
  if (input > 0 || (!plan.places_keys && key_bytes_can_differ(*plan.inputs[0].source))) return true;
  return std::ranges::any_of(plan.joins, [&](const PlanJoin& join) {
    return join.method != PlanJoin::Method::stream_table || join.left_key ||
           !join.key.same_bytes(plan.inputs[0].key);
  });
}

template <class Step>
std::string step_text(const std::optional<Step>& step) {
  return step ? step->sql : "";
}

bool same_join(const PlanJoin& a, const PlanJoin& b) {
  return a.method == b.method && a.kind == b.kind && a.within.before_ms == b.within.before_ms &&
         a.within.after_ms == b.within.after_ms && a.within.grace_ms == b.within.grace_ms && a.sql == b.sql &&
         a.key.type() == b.key.type() && a.key.same_bytes(b.key) &&
         step_text(a.left_key) == step_text(b.left_key) && step_text(a.right_key) == step_text(b.right_key);
}

std::string_view step_obstacle(const QueryPlan& before, const QueryPlan& after) {
  if (!std::ranges::equal(before.joins, after.joins, same_join))
    return "The joins cannot change, nor their aliases, conditions and WITHIN";
  for (size_t i = 0; i < before.inputs.size(); ++i) {
    if (before.inputs[i].source->name != after.inputs[i].source->name) return "The source cannot change";
  }
  if (step_text(before.grouping) != step_text(after.grouping))
    return "GROUP BY, the window and the aggregate functions cannot change";
  // An update undoes the old row only if that passes WHERE. With another condition it would undo rows that
  // were never added, and keep others.
  if (before.grouping && before.inputs[0].source->table && step_text(before.where) != step_text(after.where))
    return "WHERE cannot change in the aggregation of a table";
  if (before.keeps_rows != after.keeps_rows)
    return "A table cannot start or stop using functions whose results vary, such as UUID()";
  const std::vector<Formula> none;
  if (!std::ranges::equal(before.partition_by.value_or(none), after.partition_by.value_or(none), {},
                          &Formula::sql, &Formula::sql))
    return "PARTITION BY cannot change";
  return "";
}

/// The joins continue to store what they have stored.
std::string continue_joins(const QueryPlan& before, QueryPlan& after) {
  for (size_t i = 0; i < after.joins.size(); ++i) {
    const bool is_stored = after.table || i + 1 < after.joins.size();
    if (is_stored && after.joins[i].fills_key_slot && !before.joins[i].fills_key_slot)
      return "The state of the join lacks its key ROWKEY as a value";
    after.joins[i].fills_key_slot = after.joins[i].fills_key_slot || before.joins[i].fills_key_slot;
  }
  return "";
}

}  // namespace

std::string source_obstacle(const Source& before, const Source& after) {
  const auto same_format = [](const Encoding& a, const Encoding& b) {
    return a.format == b.format && a.wrapped == b.wrapped && a.delimiter == b.delimiter && a.nulls == b.nulls;
  };
  if (before.topic != after.topic)
    return fmt::format("The topic cannot change: write KAFKA_TOPIC='{}' in WITH to keep it", before.topic);
  if (before.key.columns != after.key.columns) return "The key columns cannot change";
  if ((!after.key.columns.empty() && !same_format(before.key, after.key)) ||
      !same_format(before.value, after.value))
    return fmt::format(
        "The formats cannot change: repeat them in WITH to keep them; they are {} for the key and {} for the "
        "value",
        format_name(before.key.format), format_name(before.value.format));
  const auto keeps_role = [&](const Column& column) {
    const Column& same = after.columns[*after.find(column.name)];
    return same.role == column.role && same.header_key == column.header_key;
  };
  if (!only_adds_fields(SqlType::structure(row_layout(before)), SqlType::structure(row_layout(after)),
                        false) ||
      !std::ranges::all_of(before.columns, keeps_role))
    return "Columns and fields can only be added, not removed, renamed, reordered or given another type";
  if (is_positional(after) && !only_adds_fields(SqlType::structure(before.value.columns),
                                                SqlType::structure(after.value.columns), true))
    return fmt::format("In the format {}, columns and fields can only be added at the end",
                       format_name(after.value.format));
  if (before.windows.kind != after.windows.kind || before.windows.size_ms != after.windows.size_ms)
    return "The windows cannot change";
  if (before.timestamp_column != after.timestamp_column ||
      before.timestamp_format != after.timestamp_format || before.timestamp_units != after.timestamp_units)
    return "The TIMESTAMP cannot change";
  return "";
}

void keep_whole_rows(QueryPlan& plan) {
  for (size_t i = 0; i < plan.inputs.size(); ++i) {
    if (is_stored_for_join(plan, i)) plan.inputs[i].used.assign(plan.inputs[i].used.size(), true);
  }
}

std::string continue_query(const QueryPlan& before, QueryPlan& after) {
  if (const std::string_view obstacle = step_obstacle(before, after); !obstacle.empty())
    return std::string(obstacle);
  for (const auto& [name, fields] : stored_rows(after)) {
    const Encoding old = stored_value(before, name);
    const SqlType type = SqlType::structure(fields);
    if (!only_adds_fields(old.type(), type, false)) return "The types in the state cannot change";
    const SqlType stored = in_stored_order(type, old.stored_type.value_or(old.type()));
    if (stored != type) after.stored_types[name] = stored;
  }
  return continue_joins(before, after);
}

}  // namespace millrace::sql
