#include "platform/connectors/cdc/table.h"

#include "base/strings/text.h"
#include "platform/connect/api/names.h"
#include "platform/connectors/database/sink_offsets.h"

namespace millrace::connectors::cdc {

Result<TableRules> TableRules::read(const service::Options& options, const Product& product) {
  TableRules rules;
  rules.prefix_ = options.text("topic.prefix");
  rules.delimiter_ = options.text("topic.delimiter");
  rules.escapes_topics_ = options.text("topic.naming.strategy").ends_with("UnicodeTopicNamingStrategy");
  for (const char* key : {"topic.prefix", "topic.delimiter", "topic.heartbeat.prefix", "topic.transaction"}) {
    if (const std::string part = options.text(key); rules.topic({part}) != part)
      return connect::wrong_setting(key,
                                    "the name of a topic can have only letters, digits, '.', '_' and '-'");
  }
  // Debezium's default was `avro` in the versions that named the prefix database.server.name.
  const bool is_old =
      !options.settings().find("topic.prefix") && !options.is_set("schema.name.adjustment.mode");
  rules.schema_name_mode_ = is_old ? "avro" : options.text("schema.name.adjustment.mode");
  rules.field_name_mode_ =
      options.flag("sanitize.field.names") ? "avro" : options.text("field.name.adjustment.mode");
  rules.signal_table_ = trim(options.text("signal.data.collection"));
  TRY_ASSIGN(rules.groups_, NameFilter::read(options, product.group_noun));
  TRY_ASSIGN(rules.tables_, NameFilter::read(options, "table"));
  TRY_ASSIGN(rules.columns_, NameFilter::read(options, "column"));
  TRY_ASSIGN(rules.column_rules_, ColumnRules::read(options));
  for (const auto& names : {rules.columns_.excluded.plain_names(), rules.column_rules_.masked_names()})
    rules.unseen_columns_.insert(names.begin(), names.end());

  constexpr std::string_view kKey = "message.key.columns";
  const std::string own_keys = options.text(kKey);
  for (std::string_view rest = own_keys; !trim(rest).empty();) {
    std::string_view columns = take_until(rest, ';');
    TRY_ASSIGN(NamePatterns tables, NamePatterns::parse(kKey, take_until(columns, ':')));
    TRY_ASSIGN(NamePatterns names, NamePatterns::parse(kKey, columns));
    if (tables.empty() || names.empty())
      return connect::wrong_setting(kKey, "expected TABLE:column,column;TABLE:column");
    rules.own_keys_.emplace_back(std::move(tables), std::move(names));
  }
  return rules;
}

bool TableRules::is_signal_table(const TableName& name) const {
  // Not in any case: a signal can run SQL, and another user may be able to create "SIGNALS" beside `signals`.
  const std::string own = name.text();
  const auto names_it = [&](const std::string& setting) {
    return setting == own || setting.ends_with("." + own);  // PostgreSQL's may have the database, too
  };
  return names_it(signal_table_) || names_it(lower_case(signal_table_));
}

bool TableRules::captures(const TableName& name) const {
  if (name.name == database::kSinkOffsetsTable) return false;
  return is_signal_table(name) ||
         (groups_.admits(name.schema.empty() ? name.catalog : name.schema) && tables_.admits(name.text()));
}

std::optional<NamePatterns> TableRules::own_key(const TableName& table) const {
  for (const auto& [tables, columns] : own_keys_) {
    if (tables.matches(table.text())) return columns;
  }
  return std::nullopt;
}

bool TableRules::captures_column(const TableName& table, std::string_view column) const {
  unseen_columns_.erase(lower_case(fmt::format("{}.{}", table.text(), column)));
  const std::optional<NamePatterns> key = own_key(table);
  return is_signal_table(table) || (key && key->matches(column)) ||
         columns_.admits(fmt::format("{}.{}", table.text(), column));
}

std::optional<std::string> TableRules::misspelt_column(const TableShape& shape) const {
  const std::string prefix = lower_case(shape.name.text()) + ".";
  for (const ColumnShape& column : shape.columns) unseen_columns_.erase(prefix + lower_case(column.name));
  const auto next = unseen_columns_.lower_bound(prefix);
  return next != unseen_columns_.end() && next->starts_with(prefix) ? std::optional(*next) : std::nullopt;
}

void TableRules::sort(std::vector<TableName>& tables) const {
  std::map<std::tuple<size_t, std::string, std::string>, TableName> sorted;
  for (TableName& table : tables)
    sorted.try_emplace({tables_.included.find(table.text()).value_or(SIZE_MAX), table.text(), table.name},
                       table);
  tables.clear();
  for (auto& entry : sorted) tables.push_back(std::move(entry.second));
}

std::string TableRules::topic(std::initializer_list<std::string_view> parts) const {
  std::string out;
  for (std::string_view part : parts) {
    if (!out.empty()) out += delimiter_;
    out += connect::topic_name_of(part);
  }
  return out;
}

std::string TableRules::topic_of(const TableName& table) const {
  const std::string_view group = table.schema.empty() ? table.catalog : table.schema;
  return connect::topic_name_of(fmt::format("{1}{0}{2}{0}{3}", delimiter_, prefix_, group, table.name),
                                escapes_topics_);
}

const TableName* TableRules::claim_topic(const TableName& table) const {
  const TableName& owner = topic_owners_.try_emplace(topic_of(table), table).first->second;
  return owner.name == table.name && owner.text() == table.text() ? nullptr : &owner;
}

Status TableRules::check_topics(std::span<const TableName> tables) const {
  topic_owners_.clear();
  has_contested_topic_ = false;
  for (const TableName& table : tables) {
    if (const TableName* owner = claim_topic(table))
      return Error(
          ErrorCode::invalid_config,
          fmt::format(
              "the tables {} and {} would both have the topic {}; exclude one of them, and capture it with "
              "a connector that has another topic.prefix, and another slot.name and publication.name on "
              "PostgreSQL. A new connector can also keep all tables apart with "
              "topic.naming.strategy=io.debezium.schema.DefaultUnicodeTopicNamingStrategy "
              "(SchemaUnicodeTopicNamingStrategy on PostgreSQL)",
              owner->text(), table.text(), topic_of(table)));
  }
  return {};
}

std::string TableRules::schema_name(std::string_view name) const {
  return connect::adjusted_name(name, schema_name_mode_, true);
}

Result<Table> TableRules::prepare(TableShape shape, const TypeModes& types, const Schema* source,
                                  const Schema* transaction) const {
  const TableName& name = shape.name;
  if (claim_topic(name) != nullptr) has_contested_topic_ = true;
  Table table{.shape = {},
              .name = name.text(),
              .topic = topic_of(name),
              .key_columns = shape.key,
              .is_signal_table = is_signal_table(name)};
  if (const std::optional<NamePatterns> key = own_key(name)) {
    std::multimap<size_t, size_t> by_pattern;
    for (size_t i = 0; i < shape.columns.size(); ++i) {
      if (const std::optional<size_t> rank = key->find(shape.columns[i].name)) by_pattern.emplace(*rank, i);
    }
    if (!by_pattern.empty()) table.key_columns.clear();
    for (const auto& entry : by_pattern) table.key_columns.push_back(entry.second);
  }

  std::vector<serde::Field> key_fields, value_fields;
  std::set<std::string> field_names;
  const auto field_of = [&](const ColumnShape& column) {
    return serde::Field{connect::adjusted_name(column.name, field_name_mode_, false), column.schema};
  };
  for (const size_t i : table.key_columns) key_fields.push_back(field_of(shape.columns[i]));
  for (size_t i = 0; i < shape.columns.size(); ++i) {
    ColumnShape column = shape.columns[i];
    const bool is_value = columns_.admits(table.name + "." + column.name);
    if (!is_value && std::ranges::count(table.key_columns, i) == 0) continue;
    if (!column.schema->nullable()) table.required_columns.push_back(i);
    if (!field_names.insert(field_of(column).name).second)
      return Error(
          ErrorCode::invalid_config,
          fmt::format(
              "two columns of {} would both be the field {}; set field.name.adjustment.mode=avro_unicode",
              table.name, field_of(column).name));
    if (!is_value) continue;
    TRY_ASSIGN(std::optional<ColumnMask> mask, column_rules_.apply(name, column, types));
    if (mask) table.masks.emplace_back(value_fields.size(), std::move(*mask));
    table.value_columns.push_back(i);
    value_fields.push_back(field_of(column));
  }

  const auto structure = [&](std::string_view suffix, std::vector<serde::Field> fields, int32_t version = 0) {
    return types.structure(schema_name(fmt::format("{}.{}", table.topic, suffix)), std::move(fields),
                           version);
  };
  if (!key_fields.empty()) table.key_schema = structure("Key", std::move(key_fields));
  const Schema* row = types.field(structure("Value", std::move(value_fields)), true);
  const Schema* time = types.field(types.plain(serde::Type::int64).schema, true);
  table.envelope_schema = structure("Envelope",
                                    {{"before", row},
                                     {"after", row},
                                     {"source", source},
                                     {"transaction", transaction},
                                     {"op", types.plain(serde::Type::string).schema},
                                     {"ts_ms", time},
                                     {"ts_us", time},
                                     {"ts_ns", time}},
                                    2);
  table.shape = std::move(shape);
  return table;
}

}  // namespace millrace::connectors::cdc
