#include "platform/connectors/cdc/mysql/tables/schema_changes.h"

#include <fmt/format.h>

#include "base/strings/text.h"

namespace millrace::connectors::cdc::mysql {

SchemaChanges::SchemaChanges(const service::Options& options, Events& events, const connect::Context& context)
    : events_(events),
      context_(context),
      topic_(events.prefix()),
      has_other_tables_(!options.flag("schema.history.internal.store.only.captured.tables.ddl")),
      has_other_databases_(!options.flag("schema.history.internal.store.only.captured.databases.ddl")) {
  using serde::Type;
  connect::Schemas& schemas = events.types().schemas();
  const auto structure = [&](const std::string& name, std::vector<serde::Field> fields) {
    return events.types().structure(events.schema_name(name), std::move(fields), 1);
  };
  const auto array_of = [&](const Schema* element) {
    return schemas.add({.type = Type::array, .element = element});
  };
  const Schema *text = schemas.primitive(Type::string), *number = schemas.primitive(Type::int32);
  const Schema *any_text = schemas.optional(text), *any_number = schemas.optional(number),
               *any_flag = schemas.optional(schemas.primitive(Type::boolean)),
               *any_texts = schemas.optional(array_of(text));
  // clang-format off
  const Schema* column = structure("io.debezium.connector.schema.Column", {
      {"name", text}, {"jdbcType", number}, {"nativeType", any_number}, {"typeName", text}, {"typeExpression", any_text},
      {"charsetName", any_text}, {"length", any_number}, {"scale", any_number}, {"position", number},
      {"optional", any_flag}, {"autoIncremented", any_flag}, {"generated", any_flag}, {"comment", any_text},
      {"defaultValueExpression", any_text}, {"enumValues", any_texts}});
  const Schema* table = structure("io.debezium.connector.schema.Table", {
      {"defaultCharsetName", any_text}, {"primaryKeyColumnNames", any_texts}, {"columns", array_of(column)},
      {"comment", any_text}});
  const Schema* change = structure("io.debezium.connector.schema.Change", {
      {"type", text}, {"id", text}, {"table", schemas.optional(table)}});
  const std::string& source = events.source_schema()->name;
  const std::string package = source.substr(0, source.rfind('.') + 1);
  key_schema_ = structure(package + "SchemaChangeKey", {{"databaseName", text}});
  value_schema_ = structure(package + "SchemaChangeValue", {
      {"source", events.source_schema()}, {"ts_ms", schemas.primitive(Type::int64)}, {"databaseName", any_text},
      {"schemaName", any_text}, {"ddl", any_text}, {"tableChanges", array_of(change)}});
  // clang-format on
}

Value SchemaChanges::column_value(const ColumnDefinition& column, size_t position) {
  Arena& arena = events_.arena();
  const auto number = [](std::optional<int32_t> value) { return value ? Value::integer(*value) : Value(); };
  const std::span<Value> labels = arena.values(column.labels.size());
  for (size_t i = 0; i < labels.size(); ++i)
    labels[i] = arena.string(valid_utf8("'" + column.labels[i] + "'", arena));

  using Default = ColumnDefault::Kind;
  const Default kind = column.default_value.kind;
  std::string given = kind == Default::now ? "1970-01-01 00:00:00" : column.default_value.value;
  if (column.is("bit")) given = fmt::format("{:b}", parse_integer<uint64_t>(given).value_or(0));
  const Value default_text =
      kind == Default::none || kind == Default::expression ? Value() : arena.string(valid_utf8(given, arena));
  const bool is_json = column.synonym == "json";
  const int jdbc_type = column.synonym.starts_with("bool") ? 16
                        : column.synonym == "numeric"      ? 2
                        : is_json                          ? 1111
                                                           : column.type->jdbc_type;
  const Value type = arena.string(type_name_of(column));
  return arena.record({arena.string(column.name), Value::integer(jdbc_type), Value(), type, type,
                       column.charset.empty() || is_json ? Value() : arena.string(column.charset),
                       number(length_of(column)), number(column.scale),
                       Value::integer(static_cast<int64_t>(position)), Value::boolean(column.is_nullable),
                       Value::boolean(column.is_auto_increment), Value::boolean(column.is_auto_increment),
                       Value(), default_text, labels.empty() ? Value() : Value::array(labels)});
}

Value SchemaChanges::table_value(const TableName& name, const TableDefinition& table) {
  Arena& arena = events_.arena();
  const IndexDefinition* index = table.key();
  const std::span<Value> key = arena.values(index != nullptr ? index->parts.size() : 0);
  for (size_t i = 0; i < key.size(); ++i) key[i] = arena.string(index->parts[i].column);
  std::vector<Value> columns;
  for (size_t position = 0; ColumnDefinition column : table.columns) {
    ++position;
    if (events_.withholds_columns() && events_.withholds_column(name, column.name)) {
      if (!events_.captures_column(name, column.name)) continue;
      column.default_value = {};
      column.labels.clear();
    }
    columns.push_back(column_value(column, position));
  }
  return arena.record(
      {arena.string(table.charset), Value::array(key), Value::array(arena.copy(columns)), Value()});
}

void SchemaChanges::emit(const SchemaChange& change, const Catalog::SourceOf& source_of) {
  Arena& arena = events_.arena();
  const auto text = [&](std::string_view bytes) { return arena.string(valid_utf8(bytes, arena)); };
  const Value database = text(change.name.database);
  Value changes = Value::array({});
  if (change.definition != nullptr || change.type == "DROP") {
    const std::string id = fmt::format(R"("{}"."{}")", change.name.database, change.name.table);
    changes = arena.array(
        {arena.record({text(change.type), text(id),
                       change.definition != nullptr
                           ? table_value({change.name.database, "", change.name.table}, *change.definition)
                           : Value()})});
  }
  Source where = source_of(database.as_string(),
                           text(change.tables.empty() ? change.name.table : change.tables).as_string());
  where.unix_micros -= where.unix_micros % 1000;  // as Debezium has it in this topic
  const Value source = events_.source_value(where, change.is_in_snapshot ? "true" : "false");
  events_.other(topic_, {key_schema_, arena.record({database})},
                {value_schema_, arena.record({source, Value::integer(context_.wall_ms()), database, Value(),
                                              change.ddl.empty() ? Value() : text(change.ddl), changes})},
                change.ddl.size());
}

bool SchemaChanges::admits(const QualifiedName& name) const {
  if (!name.table.empty() && events_.captures({name.database, "", name.table})) return true;
  if (!name.table.empty() && (!has_other_tables_ || events_.withholds_columns())) return false;
  return (has_other_databases_ && has_other_tables_) || events_.captures_group(name.database);
}

bool SchemaChanges::may_show_ddl(const QualifiedName& name, const TableDefinition* definition) const {
  if (!events_.withholds_columns()) return true;
  const TableName table{name.database, "", name.table};
  return definition != nullptr && events_.captures(table) &&
         std::ranges::none_of(definition->columns, [&](const ColumnDefinition& column) {
           return events_.withholds_column(table, column.name);
         });
}

Status SchemaChanges::emit_all(ServerDefinitions& server, const Catalog::SourceOf& source_of) {
  constexpr size_t kAnnouncedOtherTablesMax = 1000;
  const auto say = [&](std::string_view ddl, const QualifiedName& name, std::string_view type = "",
                       const TableDefinition* definition = nullptr) {
    emit({ddl, name, type, definition, "", true}, source_of);
  };
  TRY_ASSIGN(const std::string settings,
             server.evaluate("CONCAT('SET character_set_server=', @@character_set_server, ', "
                             "collation_server=', @@collation_server)"));
  say(settings, {});
  TRY_ASSIGN(std::vector<QualifiedName> names, server.list());
  size_t others = 0;
  std::erase_if(names, [&](const QualifiedName& name) {
    return !admits(name) || (!name.table.empty() && !events_.captures({name.database, "", name.table}) &&
                             ++others > kAnnouncedOtherTablesMax);
  });
  for (const QualifiedName& name : names) {
    if (!name.table.empty()) say("DROP TABLE IF EXISTS " + name.quoted(), name, "DROP");
  }
  for (const QualifiedName& name : names) {
    if (!name.table.empty()) {
      TRY_ASSIGN(const ServerDefinitions::Shown shown, server.show(name));
      if (!shown.definition) continue;
      say(may_show_ddl(name, &*shown.definition) ? shown.statement : "", name, "CREATE", &*shown.definition);
      continue;
    }
    const std::string database = quoted_name(name.database);
    TRY_ASSIGN(
        const std::string charset,
        server.evaluate(
            "CONCAT(' CHARSET ', default_character_set_name, ' COLLATE ', default_collation_name) FROM "
            "information_schema.schemata WHERE schema_name = _utf8mb4 " +
            hex_literal(name.database)));
    say("DROP DATABASE IF EXISTS " + database, name);
    say("CREATE DATABASE " + database + charset, name);
    say("USE " + database, name);
  }
  return {};
}

}  // namespace millrace::connectors::cdc::mysql
