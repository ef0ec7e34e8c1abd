#include "platform/sql/catalog/definition.h"

#include <algorithm>
#include <set>

#include "base/strings/text.h"
#include "base/strings/topic_name.h"
#include "platform/sql/functions/time_pattern.h"
#include "platform/sql/planner/analyzer.h"
#include "platform/sql/planner/dialect.h"
#include "platform/sql/planner/from_clause.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/settings.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

Status check_column_role(const Column& column, bool table, Position position) {
  if (column.role == (table ? ast::ColumnRole::key : ast::ColumnRole::primary_key)) {
    return refusal(position, "Tables have a PRIMARY KEY, and streams have a KEY. Write {} {} {}KEY.",
                   quote_name(column.name), column.type.to_string(), table ? "PRIMARY " : "");
  }
  const SqlType pair = SqlType::structure({{"KEY", TypeId::string}, {"VALUE", TypeId::bytes}});
  const SqlType header_type =
      column.role == ast::ColumnRole::header ? SqlType(TypeId::bytes) : SqlType::array(pair);
  if (!column.is_header() || column.type == header_type) return {};
  return refusal(position, "The header column `{}` must have the type {}.", column.name,
                 header_type.to_string());
}

/// The column that the value of a property names, like an identifier.
Result<std::string> column_named_by(const ast::Property& property) {
  const Result<ast::Expression> name = parse_expression(property.value);
  if (name && name->kind == ast::ExpressionKind::column) return name->text;
  if (property.value.empty())
    return refusal(property.name.position, "{} must name a column.", property.name.text);
  return upper_case(property.value);
}

}  // namespace

Result<std::vector<Column>> declared_columns(const ast::Statement& statement, const Catalog& catalog) {
  std::vector<Column> columns;
  for (const ast::Column& declared : statement.columns) {
    TRY_ASSIGN(const SqlType type, resolve_type(declared.type, catalog.custom_types()));
    columns.push_back({declared.name.text, type, declared.role, declared.header_key});
    TRY(check_column_role(columns.back(), statement.table, declared.name.position));
  }
  return columns;
}

Result<Source> Definition::declare() {
  source_ = {.name = statement_.name.text,
             .table = statement_.table,
             .read_only = statement_.read_only,
             .key = {.part = serde::RecordPart::key},
             .statement = statement_.text};
  TRY(check_property_names());
  if (!statement_.property("KAFKA_TOPIC"))
    return refusal(statement_.position, "Missing required property KAFKA_TOPIC in the WITH clause.");
  TRY(read_topic_name(""));
  TRY(read_format(source_.key, nullptr));
  TRY(read_format(source_.value, nullptr));
  TRY(read_windows());
  TRY(add_columns());
  TRY(plan_topic(nullptr));
  TRY(infer_columns(source_.key));
  TRY(infer_columns(source_.value));
  TRY(read_older_key());
  TRY(check_columns());
  TRY(read_timestamp());
  TRY(complete_encoding(source_.key));
  TRY(complete_encoding(source_.value));
  TRY(read_timestamp_unit());
  return source_;
}

Result<Source> Definition::derive(const QueryPlan& plan) {
  const Source& first = *plan.inputs[0].source;
  source_ = {.name = statement_.name.text,
             .table = plan.table,
             .derived = true,
             .columns = plan.columns,
             .key = {.part = serde::RecordPart::key},
             .windows = plan.windows,
             .key_field = plan.key_field,
             .statement = statement_.text};
  TRY(check_property_names());
  TRY(read_topic_name(plan_setting(environment_, "ksql.output.topic.name.prefix") + source_.name));
  // An input without a key has the format NONE, which a result with a key cannot inherit.
  const bool gains_key = first.key.format == DataFormat::none && !plan.key.columns.empty();
  const bool drops_key = plan.partition_by && plan.partition_by->empty();
  const Encoding none{.format = DataFormat::none};
  TRY(read_format(source_.key, drops_key ? &none : gains_key ? nullptr : &first.key));
  if (drops_key && source_.key.format != DataFormat::none)
    return refusal(statement_.position,
                   "PARTITION BY NULL gives a stream without a key. Set only VALUE_FORMAT.");
  TRY(read_format(source_.value, &first.value));
  TRY(plan_topic(&plan));
  TRY(read_timestamp());
  TRY(complete_encoding(source_.key));
  TRY(complete_encoding(source_.value));
  source_.key.holds_null = plan.key.holds_null && !plan.key_as_text && source_.key.can_hold_null();
  return source_;
}

Result<Source> Definition::alter(const Source& before) {
  source_ = before;
  source_.statement.append("\n").append(statement_.text);
  // The schema of that id lacks the new columns.
  source_.value.schema_id.reset();
  TRY(add_columns());
  TRY(check_columns());
  TRY(complete_encoding(source_.value));
  return source_;
}

Status Definition::check_property_names() const {
  std::vector<std::string> known = {
      "KAFKA_TOPIC", "PARTITIONS",        "REPLICAS",  "RETENTION_MS",     "CLEANUP_POLICY",
      "FORMAT",      "WRAP_SINGLE_VALUE", "TIMESTAMP", "TIMESTAMP_FORMAT", "VALUE_AVRO_SCHEMA_FULL_NAME"};
  for (const char* suffix :
       {"FORMAT", "DELIMITER", "SCHEMA_ID", "SCHEMA_FULL_NAME", "PROTOBUF_NULLABLE_REPRESENTATION"})
    known.insert(known.end(), {fmt::format("KEY_{}", suffix), fmt::format("VALUE_{}", suffix)});
  if (!source_.derived)
    known.insert(known.end(),
                 {"WINDOW_TYPE", "WINDOW_SIZE", "SOURCED_BY_CONNECTOR", "SOURCE_CONNECTOR", "KEY"});
  for (const ast::Property& property : statement_.properties) {
    const ast::Name& name = property.name;
    if (!std::ranges::contains(known, name.text))
      return refusal(name.position, "Invalid property in the WITH clause: {}.{}", name.text,
                     suggest_name(name.text, known));
  }
  return {};
}

Status Definition::add_columns() {
  TRY_ASSIGN(const std::vector<Column> columns, declared_columns(statement_, environment_.catalog));
  if (std::ranges::any_of(columns, &Column::is_header) &&
      !plan_flag(environment_, "ksql.headers.columns.enabled"))
    return refusal(statement_.position, "Header columns are disabled by ksql.headers.columns.enabled.");
  source_.columns.insert(source_.columns.end(), columns.begin(), columns.end());
  return {};
}

Status Definition::check_columns() const {
  const std::vector<Column>& columns = source_.columns;
  if (columns.size() > kColumnsMax)
    return refusal(statement_.position, "A {} can have at most {} columns.", source_.noun(), kColumnsMax);
  std::map<std::string_view, Position> positions;
  for (const ast::Column& declared : statement_.columns)
    positions[declared.name.text] = declared.name.position;
  std::set<std::string_view> names;
  for (const Column& column : columns) {
    const Position position = positions.try_emplace(column.name, statement_.position).first->second;
    if (pseudo_slot(column.name)) return refusal(position, "'{}' is a reserved column name.", column.name);
    if (!names.insert(column.name).second)
      return refusal(position, "Duplicate column name `{}`.", column.name);
    if (column.is_key()) TRY(check_key_type(column.type, position));
    if (!column.is_header()) continue;
    for (const Column* other = columns.data(); other != &column; ++other) {
      if (other->is_header() && (other->role != column.role || other->header_key == column.header_key))
        return refusal(position,
                       "`{}` and `{}` read the same header. Declare one HEADERS column, or each HEADER once.",
                       other->name, column.name);
    }
  }
  if (columns.empty()) {
    return refusal(
        statement_.position,
        "No columns supplied. Only AVRO, PROTOBUF and JSON_SR get their columns from the schema registry.");
  }
  if (std::ranges::any_of(columns, &Column::is_key)) return {};
  if (source_.table) {
    return refusal(statement_.position,
                   "Tables require a PRIMARY KEY, as in CREATE TABLE {} (ID STRING PRIMARY KEY, ...).",
                   quote_name(source_.name));
  }
  if (source_.windowed()) return refusal(statement_.position, "A windowed stream requires a KEY column.");
  return {};
}

// KSQL 5 had WITH (KEY='ID') instead of key columns. If a query writes the topic, its dialect decides what the keys are.
Status Definition::read_older_key() {
  const ast::Property* key = statement_.property("KEY");
  TRY_ASSIGN(std::string name, key ? column_named_by(*key) : std::string());
  bool is_text = is_ksql5(environment_);
  for (const auto& [unused, other] : environment_.catalog.sources) {
    if (other->topic != source_.topic || !other->derived) continue;
    if (key) is_text = has_row_key(*other) && (is_text || name == other->key_field);
    if (!key && source_.find(other->key_field)) name = other->key_field;
  }
  if (!is_text || source_.columns.empty() || !add_row_key(source_))
    return key ? declare_key_column(*key) : Status();
  if (key && !source_.find(name))
    return refusal(key->name.position, "The KEY column `{}` does not exist.", name);
  if (name != kRowKey) source_.key_field = name;
  return {};
}

Status Definition::declare_key_column(const ast::Property& key) {
  if (std::ranges::any_of(source_.columns, &Column::is_key) || source_.value.format == DataFormat::delimited)
    return refusal(key.name.position,
                   "Remove the old property KEY, and declare the key as a column with KEY or PRIMARY KEY.");
  TRY_ASSIGN(const std::string name, column_named_by(key));
  // PARTITION BY has moved the column out of the value, so an inferred schema lacks it.
  for (const auto& entry : environment_.catalog.sources) {
    const Source& other = *entry.second;
    if (other.topic == source_.topic && other.find(name) && !source_.find(name))
      source_.columns.insert(source_.columns.begin(), other.columns[*other.find(name)]);
  }
  const std::optional<size_t> index = source_.find(name);
  if (!index) return refusal(key.name.position, "The KEY column `{}` does not exist.", name);
  source_.columns[*index].role = source_.table ? ast::ColumnRole::primary_key : ast::ColumnRole::key;
  return {};
}

Status Definition::read_windows() {
  using enum streams::WindowKind;
  const ast::Property* type = statement_.property("WINDOW_TYPE");
  const ast::Property* size = statement_.property("WINDOW_SIZE");
  streams::Windows& windows = source_.windows;
  for (const streams::WindowKind kind : {tumbling, hopping, session}) {
    if (type && upper_case(type->value) == window_type_name(kind)) windows.kind = kind;
  }
  if (type && windows.kind == none)
    return refusal(type->name.position, "WINDOW_TYPE must be TUMBLING, HOPPING or SESSION.");
  if ((windows.kind == tumbling || windows.kind == hopping) != (size != nullptr)) {
    return refusal((size ? size : type)->name.position,
                   "WINDOW_SIZE is required for the WINDOW_TYPEs TUMBLING and HOPPING, and only for them.");
  }
  if (!size) return {};
  const Result<int64_t> size_ms = parse_duration(size->value);
  if (!size_ms || *size_ms == 0)
    return refusal(size->name.position, "WINDOW_SIZE must be a duration such as '10 SECONDS'.");
  windows.advance_ms = windows.size_ms = *size_ms;
  return {};
}

Status Definition::read_timestamp() {
  const ast::Property* named = statement_.property("TIMESTAMP");
  const ast::Property* format = statement_.property("TIMESTAMP_FORMAT");
  if (!named)
    return format ? refusal(format->name.position, "TIMESTAMP_FORMAT needs the property TIMESTAMP.")
                  : Status();
  const Position position = named->name.position;
  // The exact spelling is tried first, for a column whose name is not in upper case.
  TRY_ASSIGN(source_.timestamp_column, source_.find(named->value) ? named->value : column_named_by(*named));
  const std::optional<size_t> index = source_.find(source_.timestamp_column);
  if (!index) return refusal(position, "The TIMESTAMP column `{}` does not exist.", source_.timestamp_column);
  const Column& column = source_.columns[*index];
  if (format) source_.timestamp_format = format->value;
  const TypeId type = column.type.id();
  if (source_.timestamp_format.empty() ? type != TypeId::bigint && type != TypeId::timestamp
                                       : type != TypeId::string)
    return refusal(
        position, "The TIMESTAMP column must be a BIGINT, a TIMESTAMP, or a STRING with a TIMESTAMP_FORMAT.");
  if (type != TypeId::string) return {};
  const Result<TimePattern> pattern = TimePattern::compile(format->value);
  return pattern ? Status()
                 : refusal(format->name.position, "Invalid TIMESTAMP_FORMAT: {}", pattern.error().message);
}

Status Definition::read_topic_name(std::string fallback) {
  const ast::Property* given = statement_.property("KAFKA_TOPIC");
  const std::string& topic = source_.topic = given ? given->value : std::move(fallback);
  if (is_topic_name(topic)) return {};
  return refusal(given ? given->name.position : statement_.name.position,
                 "'{}' is not a valid topic name. Set KAFKA_TOPIC to letters, digits, '.', '_' and '-'.",
                 topic);
}

// A new topic takes its partitions and replicas from the WITH clause, else from ksql.sink.*, else from the
// topic of the first input. The last two apply only to the result of a query.
Status Definition::plan_topic(const QueryPlan* plan) {
  if (replaying()) return {};
  const Source* like = plan != nullptr ? plan->inputs[0].source.get() : nullptr;
  std::optional<int64_t> retention_ms;
  if (plan != nullptr) {
    TRY_ASSIGN(retention_ms, needed_retention(*plan));
  }
  TRY_ASSIGN(const std::optional<TopicShape> existing, environment_.describe_topic(source_.topic));
  TopicToCreate topic{.name = source_.topic, .shape = existing.value_or(TopicShape())};
  TRY_ASSIGN(topic.configs, topic_configs(retention_ms));
  // As unsigned numbers, -1 is the longest.
  if (existing && existing->retention_ms && retention_ms && !statement_.property("RETENTION_MS") &&
      static_cast<uint64_t>(*existing->retention_ms) < static_cast<uint64_t>(*retention_ms)) {
    prepared_.warnings.push_back(
        fmt::format("The topic '{}' exists, and can delete a result before its input is deleted. Set its "
                    "retention.ms to {}.",
                    source_.topic, *retention_ms));
  }
  if (!existing && like) {
    TRY_ASSIGN(const std::optional<TopicShape> inherited, environment_.describe_topic(like->topic));
    topic.shape = inherited.value_or(topic.shape);
  } else if (!existing && !statement_.property("PARTITIONS")) {
    return refusal(statement_.property("KAFKA_TOPIC")->name.position,
                   "Topic '{}' does not exist. Topic names are case-sensitive. To create it, add "
                   "PARTITIONS=1 to the WITH clause.",
                   source_.topic);
  }
  const auto read_count = [&](std::string_view name, int32_t& count, int32_t most) -> Status {
    const std::string key = fmt::format("ksql.sink.{}", lower_case(name));
    const ast::Property setting{.name = {key}, .value = plan_setting(environment_, key)};
    const ast::Property* given = statement_.property(name);
    if (!given && (existing || !like || setting.value.empty())) return {};
    TRY_ASSIGN(const int64_t wanted, integer_property(given ? *given : setting, 1, most));
    if (existing && count >= 0 && count != wanted)  // a dry run does not know the default of the broker
      return refusal(given->name.position, "The topic '{}' already exists with {}={}.", source_.topic, name,
                     count);
    count = static_cast<int32_t>(wanted);
    return {};
  };
  TRY(read_count("PARTITIONS", topic.shape.partitions, INT32_MAX));
  TRY(read_count("REPLICAS", topic.shape.replicas, INT16_MAX));
  if (existing) return {};
  topic.shape.retention_ms =
      topic.configs["cleanup.policy"] == "compact" ? std::optional<int64_t>(-1) : std::nullopt;
  if (topic.configs.contains("retention.ms"))
    topic.shape.retention_ms = parse_integer(topic.configs["retention.ms"]);
  prepared_.create_topic = std::move(topic);
  return {};
}

// A broker deletes a record by its timestamp. That of a TIMESTAMP column can be any time before the input's own.
Result<std::optional<int64_t>> Definition::needed_retention(const QueryPlan& plan) const {
  using Retention = std::optional<int64_t>;
  if (statement_.property("TIMESTAMP")) return Retention(-1);
  Retention longest;
  for (size_t i = 0; i < plan.inputs.size(); ++i) {
    if (i > 0 && plan.joins[i - 1].method == PlanJoin::Method::stream_table)
      continue;  // it causes no results
    const Source& input = *plan.inputs[i].source;
    TRY_ASSIGN(const std::optional<TopicShape> shape, environment_.describe_topic(input.topic));
    const Retention kept = shape ? shape->retention_ms : std::nullopt;
    if (!input.timestamp_column.empty() || kept == -1) return Retention(-1);
    longest = std::max(longest, kept);
  }
  return longest;
}

Result<std::map<std::string, std::string>> Definition::topic_configs(
    std::optional<int64_t> retention_ms) const {
  std::map<std::string, std::string> configs;
  // Each window is a key of its own, so compaction alone would keep old windows for ever.
  std::string& policy = configs["cleanup.policy"] = !source_.table       ? "delete"
                                                    : source_.windowed() ? "compact,delete"
                                                                         : "compact";
  if (const ast::Property* given = statement_.property("CLEANUP_POLICY")) {
    policy = lower_case(given->value);
    std::erase(policy, ' ');
    if (policy != "delete" && policy != "compact" && policy != "compact,delete" && policy != "delete,compact")
      return refusal(given->name.position, "CLEANUP_POLICY must be 'delete', 'compact' or 'compact,delete'.");
  }
  if (source_.windows.retention_ms > 0) retention_ms = source_.windows.retention_ms;
  if (retention_ms && policy != "compact") configs["retention.ms"] = std::to_string(*retention_ms);
  if (const ast::Property* given = statement_.property("RETENTION_MS")) {
    if (policy == "compact")
      return refusal(given->name.position,
                     "RETENTION_MS has no effect on a topic that is only compacted, as that of a table "
                     "without windows.");
    TRY_ASSIGN(const int64_t given_ms, integer_property(*given, -1, INT64_MAX));
    configs["retention.ms"] = std::to_string(given_ms);
  }
  return configs;
}

}  // namespace millrace::sql
