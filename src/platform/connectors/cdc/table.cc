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
  const auto add_entries = [&](std::string_view setting, const NamePatterns& list,
                               const NamePatterns& tables) {
    for (NamePatterns& entry : list.entries())
      rules.column_entries_.push_back({setting, std::move(entry), tables});
  };
  rules.hiding_ = rules.column_rules_.masked_columns();
  for (const NamePatterns& list : rules.hiding_) add_entries("a setting that masks or truncates", list, {});
  add_entries("column.exclude.list", rules.columns_.excluded, {});
  add_entries("column.include.list", rules.columns_.included, {});
  rules.has_withholding_settings_ = !rules.column_entries_.empty();
  if (rules.has_withholding_settings_ && lower_case(options.settings().text("include.query")) == "true")
    return connect::wrong_setting("include.query",
                                  "a statement would show the values of the columns that other keys hide");
  rules.hiding_.push_back(rules.columns_.excluded);
  for (const NamePatterns& list : rules.hiding_) rules.hiding_settings_ += list.text() + ";";
  rules.hiding_settings_ = fmt::format("{:08x}", crc32c(as_bytes(rules.hiding_settings_)));

  constexpr std::string_view kKey = "message.key.columns";
  const std::string own_keys = options.text(kKey);
  for (std::string_view rest = own_keys; !trim(rest).empty();) {
    std::string_view columns = take_until(rest, ';');
    TRY_ASSIGN(NamePatterns tables, NamePatterns::parse(kKey, take_until(columns, ':')));
    TRY_ASSIGN(NamePatterns names, NamePatterns::parse(kKey, columns));
    if (tables.empty() || names.empty())
      return connect::wrong_setting(kKey, "expected TABLE:column,column;TABLE:column");
    add_entries(kKey, names, tables);
    rules.own_keys_.emplace_back(std::move(tables), std::move(names));
  }
  std::string treating = own_keys;
  for (const auto& [key, value] : options.settings().values()) {
    if (key.starts_with("column.")) treating += fmt::format("\n{}={}", key, value);
  }
  rules.treating_settings_ = fmt::format("{:08x}", crc32c(as_bytes(treating)));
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
  const std::optional<NamePatterns> key = own_key(table);
  return is_signal_table(table) || (key && key->matches(column)) || admits_column(table.text(), column);
}

bool TableRules::withholds_columns() const {
  return has_withholding_settings_ ||
         std::ranges::any_of(retired_, [](const auto& table) { return !table.second.empty(); });
}

bool TableRules::admits_column(const std::string& table, std::string_view column) const {
  const auto retired = retired_.find(table);
  return columns_.admits(fmt::format("{}.{}", table, column)) &&
         (retired == retired_.end() || !retired->second.contains(std::string(column)));
}

std::string TableRules::treatment(const TableName& table, std::span<const ColumnName> columns) const {
  if (!has_column_settings()) return "";
  const std::optional<NamePatterns> key = own_key(table);
  std::set<std::string> lines;  // the stream and the catalog may list the columns in different orders
  for (const ColumnName& column : columns) {
    const std::string name = fmt::format("{}.{}", table.text(), column.name);
    std::string done = columns_.admits(name) ? column_rules_.mask_identity(name) : "excluded";
    if (const std::optional<size_t> rank = key ? key->find(column.name) : std::nullopt)
      done += fmt::format(" key {}", *rank);
    if (!done.empty()) lines.insert(fmt::format("{} {}\n", column.name, done));
  }
  uint32_t checksum = 0;
  for (const std::string& line : lines) checksum = crc32c(as_bytes(line), checksum);
  return lines.empty() ? "" : fmt::format("{:08x}", checksum);
}

bool TableRules::hides(const TableName& table, std::string_view column) const {
  const std::string name = fmt::format("{}.{}", table.text(), column);
  return std::ranges::any_of(hiding_, [&](const NamePatterns& list) { return list.matches(name); });
}

Result<std::set<std::string>> TableRules::check_column_settings(std::span<const TableOutline> tables) const {
  std::set<std::string> named;
  for (const ColumnEntry& entry : column_entries_) {
    bool has_match = false;
    for (const TableOutline& table : tables) {
      const std::string name = table.name.text();
      const auto matches = [&](const ColumnName& column) {
        return entry.columns.matches(entry.tables.empty() ? fmt::format("{}.{}", name, column.name)
                                                          : column.name);
      };
      if ((!entry.tables.empty() && !entry.tables.matches(name)) ||
          std::ranges::none_of(table.columns, matches))
        continue;
      has_match = true;
      named.insert(name);
    }
    if (!has_match)
      return Error(
          ErrorCode::invalid_config,
          fmt::format(
              "the entry '{}{}' of {} matches no column of a captured table. An entry must match a whole "
              "name, with the table's schema or database. Correct it, or remove it if the column is gone",
              entry.tables.empty() ? "" : entry.tables.text() + ":", entry.columns.text(), entry.setting));
  }
  return named;
}

Status TableRules::check_key_is_public(const Table& table, const TableShape& shape) const {
  for (const size_t i : table.key_columns) {
    const std::string name = fmt::format("{}.{}", table.name, shape.columns[i].name);
    const auto is_its_mask = [&](const auto& mask) { return table.value_columns[mask.first] == i; };
    if (table.is_signal_table || (columns_.admits(name) && std::ranges::none_of(table.masks, is_its_mask)))
      continue;
    return Error(ErrorCode::invalid_config,
                 fmt::format("column {} is hidden or not included, but the key of the records would show it. "
                             "Choose another key with message.key.columns, or publish the column",
                             name));
  }
  return {};
}

std::optional<std::string> TableRules::unmatched_table_entry(std::span<const TableName> tables) const {
  std::set<std::string> names;
  for (const TableName& table : tables) names.insert(table.text());
  for (const NamePatterns& entry : tables_.included.entries()) {
    const auto matches = [&](const std::string& name) { return entry.matches(name); };
    if (!names.contains(entry.text()) && std::ranges::none_of(names, matches)) return entry.text();
  }
  return std::nullopt;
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
    const bool is_value = admits_column(table.name, column.name);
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

  TRY(check_key_is_public(table, shape));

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
