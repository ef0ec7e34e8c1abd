#include "platform/sql/testing/assertions.h"

#include <algorithm>

#include "base/strings/text.h"
#include "platform/sql/catalog/definition.h"
#include "platform/sql/execution/steps.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/formats/row_codec.h"
#include "platform/sql/planner/inserts.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/syntax/printer.h"
#include "platform/streams/topology_builder.h"

namespace millrace::sql {
namespace {

/// The record as a query reads it. Its key is a record of the key columns, or null.
Result<streams::Record> read_as_query(const streams::TestRecord& raw, const SourcePtr& source,
                                      const SchemasPtr& schemas, Arena& arena) {
  const PlanInput input{source, std::vector<bool>(kFirstColumnSlot + source->columns.size(), true),
                        source->key.holds_null ? source->key : internal_key(source->key.columns), true};
  streams::Record read;
  streams::TopologyBuilder builder("assertion");
  const streams::Stream rows =
      builder.stream({.topic = source->topic, .windows = source->windows, .reader = [&] {
                        return make_source_reader(input, schemas);
                      }});
  builder.for_each(rows, streams::each_task([&](const streams::Record& in, streams::ProcessorContext&) {
                     read = {arena.clone(in.key), arena.clone(in.value), in.timestamp_ms, in.window};
                   }));
  TRY_ASSIGN(const streams::TopologyPtr topology, builder.build());
  streams::TestDriver driver(topology);
  TRY(driver.pipe(raw));
  if (const auto problems = driver.take_problems(); !problems.empty()) return error_at({}, problems[0]);
  if (!read.key.is_null()) {
    TRY_ASSIGN(read.key, make_codec(input.key, nullptr)->decode(read.key.as_bytes(), arena));
  }
  return read;
}

std::vector<Value> asserted_row(const streams::Record& read, const Source& source) {
  if (!read.value.is_null()) return {read.value.items().begin(), read.value.items().end()};
  std::vector<Value> row(kFirstColumnSlot + source.columns.size());
  row[kRowTimeSlot] = Value::integer(read.timestamp_ms);
  row[kWindowStartSlot] = Value::integer(read.window.start_ms);
  row[kWindowEndSlot] = Value::integer(read.window.end_ms);
  for (size_t i = 0; const size_t slot : slots_of(source, serde::RecordPart::key)) {
    if (!read.key.is_null()) row[slot] = read.key[i++];
  }
  return row;
}

std::map<std::string, std::string> assertable_properties(const Source& source, const TopicShape& shape) {
  const std::string key_format(format_name(source.key.format));
  const std::string value_format(format_name(source.value.format));
  return {{"KAFKA_TOPIC", source.topic},
          {"PARTITIONS", std::to_string(shape.partitions)},
          {"REPLICAS", std::to_string(shape.replicas)},
          {"KEY_FORMAT", key_format},
          {"VALUE_FORMAT", value_format},
          {"FORMAT", key_format == value_format ? key_format : comma_list({key_format, value_format})},
          {"WRAP_SINGLE_VALUE", source.value.wrapped ? "TRUE" : "FALSE"},
          {"TIMESTAMP", source.timestamp_column},
          {"TIMESTAMP_FORMAT", source.timestamp_format},
          {"WINDOW_TYPE", std::string(window_type_name(source.windows.kind))},
          {"WINDOW_SIZE", duration_to_sql(source.windows.size_ms)}};
}

}  // namespace

Status assert_next_record(const ast::Statement& statement, Sandbox& sandbox) {
  const Environment& environment = sandbox.environment();
  Arena arena;
  TRY_ASSIGN(const SourcePtr source, environment.catalog.source(statement.name));
  TRY_ASSIGN(const ListedValues expected, evaluate_values(statement, *source, environment, arena));
  const std::optional<streams::TestRecord> raw = sandbox.consume(source->topic);
  if (!raw)
    return refusal({}, "Expected another record, but all records of {} have been read.", source->name);
  TRY_ASSIGN(const streams::Record read, read_as_query(*raw, source, environment.schemas, arena));
  const std::vector<Value> actual = asserted_row(read, *source);

  const bool wants_tombstone = statement.kind == ast::StatementKind::assert_tombstone;
  // An unwrapped NULL is written as a tombstone.
  const bool same_kind =
      wants_tombstone ? read.value.is_null() : !read.value.is_null() || !source->value.wrapped;
  if (same_kind && std::ranges::all_of(expected.slots, [&](size_t slot) {
        return compare_values(expected.row[slot], actual[slot]) == 0;
      }))
    return {};
  const std::vector<SqlField> layout = row_layout(*source);
  const auto text = [&](const std::vector<Value>& row, bool tombstone) {
    std::vector<std::string> columns;
    for (const size_t slot : expected.slots)
      columns.push_back(fmt::format("{}={}", layout[slot].name, value_as_json(layout[slot].type, row[slot])));
    return comma_list(columns) + (tombstone ? " (tombstone)" : "");
  };
  return refusal({}, "Expected record does not match actual.\n  expected: {}\n  actual:   {}",
                 text(expected.row, wants_tombstone), text(actual, read.value.is_null()));
}

Status assert_definition(const ast::Statement& statement, const Environment& environment) {
  TRY_ASSIGN(const SourcePtr source, environment.catalog.source(statement.name));
  if (source->table != statement.table)
    return refusal({}, "Expected type does not match actual: {} is a {}.", source->name, source->noun());
  TRY_ASSIGN(const std::vector<Column> columns, declared_columns(statement, environment.catalog));
  if (!columns.empty() && columns != source->columns) {
    return refusal({}, "Expected schema does not match actual.\n  expected: {}\n  actual:   {}",
                   columns_text(columns), columns_text(source->columns));
  }
  TRY_ASSIGN(const std::optional<TopicShape> shape, environment.describe_topic(source->topic));
  const auto properties = assertable_properties(*source, shape.value_or(TopicShape()));
  for (const ast::Property& expected : statement.properties) {
    const std::string& name = expected.name.text;
    const auto actual = properties.find(name);
    if (actual == properties.end()) return refusal({}, "The property {} cannot be asserted.", name);
    const bool has_case = name == "KAFKA_TOPIC" || name == "TIMESTAMP_FORMAT";
    if (actual->second != expected.value && (has_case || actual->second != upper_case(expected.value)))
      return refusal({}, "Expected {} does not match actual: '{}'.", name, actual->second);
  }
  return {};
}

Result<std::string> definition_text(const Source& source, const Environment& environment) {
  TRY_ASSIGN(const std::optional<TopicShape> shape, environment.describe_topic(source.topic));
  std::string text = fmt::format("{} | {} | {}", source.noun(), source.name, columns_text(source.columns));
  for (const auto& [name, value] : assertable_properties(source, shape.value_or(TopicShape())))
    text += fmt::format(" | {}={}", name, value);
  return text;
}

}  // namespace millrace::sql
