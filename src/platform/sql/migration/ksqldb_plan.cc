#include "platform/sql/migration/ksqldb_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "base/strings/text.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/query_plan.h"
#include "platform/sql/syntax/parser.h"

namespace millrace::sql {
namespace {

using serde::Json;
using serde::text_member;

Error plan_error(std::string message) {
  return {ErrorCode::invalid_record, std::move(message)};
}

std::vector<std::string> plan_texts(const Json& object, std::string_view key) {
  std::vector<std::string> texts;
  for (const Json& item : serde::member(object, key))
    texts.push_back(item.is_string() ? item.get<std::string>() : "");
  return texts;
}

/// "`ID` STRING KEY, `N` INTEGER". A table's key has the role `key`, too.
Result<std::vector<ast::Column>> read_plan_schema(const std::string& schema) {
  Result<ast::Statement> parsed =
      parse_statement(fmt::format("CREATE STREAM S ({}) WITH (KAFKA_TOPIC='s')", schema));
  if (!parsed) return plan_error("its columns cannot be read: " + parsed.error().message);
  std::erase_if(parsed->columns, [](const ast::Column& column) { return column.name.text == "ROWTIME"; });
  return std::move(parsed->columns);
}

/// Without columns. `wrapped` is false if a single column has no record around it.
Result<Encoding> read_plan_format(const Json& formats, serde::RecordPart part) {
  const std::string side(serde::part_name(part));
  const Json& format = serde::member(formats, side + "Format");
  const Json& options = serde::member(format, "properties");
  const std::optional<DataFormat> known = data_format_from_name(text_member(format, "format"));
  if (!known)
    return plan_error(
        fmt::format("its {} has the unknown format '{}'", side, bounded_text(text_member(format, "format"))));
  Encoding encoding{.format = *known, .part = part};
  encoding.wrapped = *known != DataFormat::kafka &&
                     !std::ranges::contains(plan_texts(formats, side + "Features"), "UNWRAP_SINGLES") &&
                     (part == serde::RecordPart::key ||
                      !std::ranges::contains(plan_texts(formats, "options"), "UNWRAP_SINGLE_VALUES"));
  if (const std::string word = text_member(options, "delimiter"); !word.empty())
    encoding.delimiter = word == "TAB" ? '\t' : word == "SPACE" ? ' ' : word[0];
  if (const std::string word = lower_case(text_member(options, "nullableRepresentation")); !word.empty())
    encoding.nulls = word == "optional" ? ProtobufNulls::optional : ProtobufNulls::wrapper;
  encoding.schema_name = text_member(options, "fullSchemaName");
  encoding.schema_id = parse_integer<int32_t>(text_member(options, "schemaId"), 0);
  return encoding;
}

/// For reading an internal topic, whose records name their own schemas.
Result<Encoding> read_internal_format(const Json& formats, serde::RecordPart part) {
  TRY_ASSIGN(Encoding encoding, read_plan_format(formats, part));
  encoding.schema_id.reset();
  encoding.schema_name = encoding.format == DataFormat::avro ? "Row" : "";
  return encoding;
}

void add_property(ast::Statement& statement, std::string name, std::string value) {
  if (!value.empty()) statement.properties.push_back({{std::move(name)}, std::move(value)});
}

Status add_format_properties(const Json& formats, serde::RecordPart part, ast::Statement& statement) {
  using enum DataFormat;
  TRY_ASSIGN(const Encoding encoding, read_plan_format(formats, part));
  const DataFormat format = encoding.format;
  const std::string side = upper_case(serde::part_name(part));
  const bool is_protobuf = format == protobuf || format == protobuf_nosr;
  add_property(statement, side + "_FORMAT", std::string(format_name(format)));
  if (format == delimited)
    add_property(statement, side + "_DELIMITER",
                 encoding.delimiter == '\t' ? "TAB" : std::string(1, encoding.delimiter));
  if (format == avro || is_protobuf)
    add_property(statement, side + "_SCHEMA_FULL_NAME", encoding.schema_name);
  if (encoding.schema_id && encoding.registry_format())
    add_property(statement, side + "_SCHEMA_ID", std::to_string(*encoding.schema_id));
  if (is_protobuf && encoding.nulls != ProtobufNulls::as_default)
    add_property(statement, side + "_PROTOBUF_NULLABLE_REPRESENTATION",
                 encoding.nulls == ProtobufNulls::optional ? "OPTIONAL" : "WRAPPER");
  const bool is_key = part == serde::RecordPart::key;
  const auto count = std::ranges::count(
      statement.columns, is_key ? ast::ColumnRole::key : ast::ColumnRole::value, &ast::Column::role);
  if (count != 1 || (format != json && format != json_sr && format != avro)) return {};
  if (is_key && encoding.wrapped) return plan_error("its single key column is wrapped in a record");
  if (!is_key) add_property(statement, "WRAP_SINGLE_VALUE", encoding.wrapped ? "true" : "false");
  return {};
}

/// The name of a store or an internal topic: the path of its step, and `suffix`.
std::string step_name(const Json& step, std::string_view suffix) {
  std::string name = text_member(serde::member(step, "properties"), "queryContext");
  std::ranges::replace(name, '/', '-');
  return name.append(suffix);
}

Result<ast::Expression> read_plan_expression(const std::string& text) {
  Result<ast::Expression> parsed = parse_expression(text);
  if (!parsed) return plan_error("an expression of its plan cannot be read: " + parsed.error().message);
  return parsed;
}

/// The names that ksqlDB gives the columns of the grouping key, which are not their aliases in SELECT.
Result<std::vector<std::string>> grouping_key_names(const Json& group_by,
                                                    const std::vector<ast::SelectItem>& input) {
  const std::vector<std::string> expressions = plan_texts(group_by, "groupByExpressions");
  if (expressions.empty()) return plan_texts(serde::member(group_by, "source"), "keyColumnNames");
  constexpr size_t kGroupingKeysMax = 1000;  // finding free names takes quadratic time
  if (expressions.size() > kGroupingKeysMax)
    return Error(ErrorCode::invalid_argument, "its GROUP BY has too many expressions");
  std::set<std::string> taken;
  for (const ast::SelectItem& item : input) taken.insert(item.alias);
  for (const std::string& name : plan_texts(serde::member(group_by, "source"), "keyColumnNames"))
    taken.insert(name);
  std::vector<std::string> names;
  for (const std::string& text : expressions) {
    TRY_ASSIGN(const ast::Expression key, read_plan_expression(text));
    const bool is_field = key.kind == ast::ExpressionKind::field;
    std::string& name = names.emplace_back(key.text);
    for (int number = 0; key.kind != ast::ExpressionKind::column; ++number) {
      name =
          is_field && number == 0 ? key.text : fmt::format("{}_{}", is_field ? key.text : "KSQL_COL", number);
      if (taken.insert(name).second) break;
    }
  }
  return names;
}

Result<KsqldbAggregation> read_aggregation(const Json& step) {
  const Json& group_by = serde::member(step, "source");
  KsqldbAggregation aggregation{.store = step_name(step, "-Materialize"),
                                .repartition = step_name(group_by, "-repartition"),
                                .kept_columns = plan_texts(step, "nonAggregateColumns")};
  TRY_ASSIGN(aggregation.key,
             read_internal_format(serde::member(step, "internalFormats"), serde::RecordPart::key));
  TRY_ASSIGN(aggregation.value,
             read_internal_format(serde::member(step, "internalFormats"), serde::RecordPart::value));
  Result<ast::Statement> select = parse_statement(fmt::format(
      "SELECT {} FROM S", comma_list(plan_texts(serde::member(group_by, "source"), "selectExpressions"))));
  if (!select) return plan_error("an expression of its plan cannot be read: " + select.error().message);
  aggregation.input = std::move(select->query.items);
  TRY_ASSIGN(aggregation.key_names, grouping_key_names(group_by, aggregation.input));
  for (const std::string& text : plan_texts(step, "aggregationFunctions")) {
    TRY_ASSIGN(aggregation.calls.emplace_back(), read_plan_expression(text));
    for (ast::Expression& argument : aggregation.calls.back().operands) {
      const auto item = std::ranges::find(aggregation.input, argument.text, &ast::SelectItem::alias);
      if (argument.kind == ast::ExpressionKind::column && item != aggregation.input.end())
        argument = item->expression;
    }
  }
  return aggregation;
}

Result<KsqldbInput> read_input(const Json& step) {
  KsqldbInput input{.topic = text_member(step, "topicName"), .store = step_name(step, "")};
  TRY_ASSIGN(input.columns, read_plan_schema(text_member(step, "sourceSchema")));
  input.store = input.store.substr(0, input.store.rfind('-')) + "-Reduce";
  const bool own_formats = serde::member(step, "stateStoreFormats").is_object();
  TRY_ASSIGN(input.store_value,
             read_internal_format(serde::member(step, own_formats ? "stateStoreFormats" : "formats"),
                                  serde::RecordPart::value));
  input.stores_offsets = own_formats && serde::integer_member(step, "pseudoColumnVersion").value_or(0) > 0;
  return input;
}

/// The depth of the JSON bounds the recursion.
Status read_step(const Json& step, KsqldbQuery& query) {
  if (!step.is_object()) return {};
  for (const std::string_view side : {"source", "leftSource", "rightSource"})
    TRY(read_step(serde::member(step, side), query));
  const std::string kind = text_member(step, "@type");
  if (kind == "tableSuppressV1")
    return plan_error(
        "its EMIT FINAL is of an early kind, whose buffer cannot be read. Create the query again");
  if (step.contains("sourceSchema")) {
    TRY_ASSIGN(query.inputs.emplace_back(), read_input(step));
  } else if (step.contains("aggregationFunctions")) {
    TRY_ASSIGN(query.aggregation, read_aggregation(step));
  }
  return {};
}

}  // namespace

Result<ast::Statement> read_declaration(const Json& command) {
  ast::Statement statement{.kind = ast::StatementKind::create_source,
                           .name = {text_member(command, "sourceName")},
                           .table = text_member(command, "@type") == "createTableV1",
                           .read_only = serde::boolean_member(command, "isSource").value_or(false)};
  TRY_ASSIGN(statement.columns, read_plan_schema(text_member(command, "schema")));
  add_property(statement, "KAFKA_TOPIC", text_member(command, "topicName"));
  for (const serde::RecordPart part : {serde::RecordPart::key, serde::RecordPart::value})
    TRY(add_format_properties(serde::member(command, "formats"), part, statement));
  for (ast::Column& column : statement.columns) {
    if (statement.table && column.role == ast::ColumnRole::key) column.role = ast::ColumnRole::primary_key;
  }
  const Json& time = serde::member(command, "timestampColumn");
  add_property(statement, "TIMESTAMP", text_member(time, "column"));
  add_property(statement, "TIMESTAMP_FORMAT", text_member(time, "format"));
  const Json& window = serde::member(command, "windowInfo");
  add_property(statement, "WINDOW_TYPE", text_member(window, "type"));
  if (const Json& seconds = serde::member(window, "size"); seconds.is_number())
    add_property(statement, "WINDOW_SIZE", fmt::format("{:.0f} MILLISECONDS", seconds.get<double>() * 1000));
  return statement;
}

Status read_query_plan(const Json& plan, KsqldbQuery& query) {
  if (!text_member(plan, "runtimeId").empty())
    return plan_error(
        "it shares its group with other queries (ksql.runtime.feature.shared.enabled). Create it again");
  return read_step(serde::member(plan, "physicalPlan"), query);
}

}  // namespace millrace::sql
