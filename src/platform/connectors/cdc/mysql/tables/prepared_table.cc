// Debezium's schema for each type of column.
#include <algorithm>

#include "base/strings/text.h"
#include "platform/connectors/cdc/mysql/tables/charset.h"
#include "platform/connectors/cdc/mysql/tables/column_format.h"

namespace millrace::connectors::cdc::mysql {
namespace {

ValueForm geometry_form(bool is_point, const TypeModes& types) {
  using serde::Type;
  connect::Schemas& schemas = types.schemas();
  const serde::Field wkb{"wkb", schemas.optional(schemas.primitive(Type::bytes), is_point)},
      srid{"srid", schemas.optional(schemas.primitive(Type::int32))};
  const Schema *real = schemas.primitive(Type::float64), *text = schemas.primitive(Type::string);
  const Schema* extensions = schemas.optional(schemas.add({.type = Type::map, .key = text, .element = text}));
  const std::vector<serde::Field> point{{"x", real}, {"y", real}, wkb, srid};
  const std::vector<serde::Field> geometry{wkb, srid, {"extensions", extensions}};
  Schema schema = is_point ? *types.structure("io.debezium.data.geometry.Point", point, 1)
                           : *types.structure("io.debezium.data.geometry.Geometry", geometry, 2);
  schema.doc = is_point ? "Geometry (POINT)" : "Geometry";
  return {schemas.add(std::move(schema))};
}

std::string allowed_labels(const std::vector<std::string>& labels) {
  std::string allowed;
  for (const std::string& label : labels) {
    if (&label != labels.data()) allowed += ',';
    for (const char c : label) allowed += c == ',' ? "\\," : std::string(1, c);
  }
  return allowed;
}

ValueForm form_of(const ColumnDefinition& column, const ColumnFormat& format, const ColumnModes& modes) {
  using serde::Type;
  const TypeModes& types = modes.events.types();
  switch (column.type->kind) {
    case ColumnKind::integer: {
      if (format.is_boolean) return types.plain(Type::boolean);
      const int bytes = column.type->bytes + (column.is_unsigned ? 1 : 0);
      if (bytes > 8 && modes.is_unsigned_bigint_precise) return {types.schemas().decimal(0, 20)};
      return types.plain(bytes == 1   ? Type::int8
                         : bytes == 2 ? Type::int16
                         : bytes <= 4 ? Type::int32
                                      : Type::int64);
    }
    case ColumnKind::float32:
      return types.plain(column.scale ? Type::float64 : Type::float32);
    case ColumnKind::float64:
      return types.plain(Type::float64);
    case ColumnKind::decimal:
      return types.decimal(column.length.value_or(0), static_cast<int16_t>(column.scale.value_or(0)));
    case ColumnKind::bit:
      if (format.width == 1) return types.plain(Type::boolean);
      return types.named(Type::bytes, "io.debezium.data.Bits", {{"length", std::to_string(format.width)}});
    case ColumnKind::year:
      return types.named(Type::int32, "io.debezium.time.Year");
    case ColumnKind::date:
      return types.date();
    case ColumnKind::time:
      return types.time(format.digits);
    case ColumnKind::datetime:
      return types.timestamp(format.digits);
    case ColumnKind::timestamp:
      return types.named(Type::string, "io.debezium.time.ZonedTimestamp");
    case ColumnKind::binary:
      return types.binary();
    case ColumnKind::enumeration:
    case ColumnKind::set:
      return types.named(Type::string,
                         column.is("set") ? "io.debezium.data.EnumSet" : "io.debezium.data.Enum",
                         {{"allowed", allowed_labels(format.labels)}});
    case ColumnKind::geometry:
      return geometry_form(format.is_point, types);
    case ColumnKind::vector: {
      Schema schema{.type = Type::array,
                    .name = "io.debezium.data.FloatVector",
                    .element = types.plain(Type::float32).schema};
      connect::set_version(schema, 1);
      return {types.schemas().add(std::move(schema))};
    }
    case ColumnKind::uuid:
      return types.named(Type::string, "io.debezium.data.Uuid");
    case ColumnKind::text:
    case ColumnKind::json:
    case ColumnKind::inet4:
    case ColumnKind::inet6:
      break;
  }
  const bool is_json = column.is("json") || column.synonym == "json";
  return is_json ? types.named(Type::string, "io.debezium.data.Json") : types.plain(Type::string);
}

/// Null if the schema has none.
Value schema_default(const ColumnDefinition& column, ColumnFormat format, Arena& arena) {
  using Kind = ColumnDefault::Kind;
  format.form.losses = nullptr;  // no row needs to have the default
  const ColumnDefault& given = column.default_value;
  if (given.kind == Kind::none || given.kind == Kind::expression || format.kind == ColumnKind::uuid)
    return {};
  if (given.kind == Kind::now && format.kind == ColumnKind::timestamp)
    return format.of_timestamp(0, arena).value();
  if (given.kind == Kind::now && format.kind != ColumnKind::datetime) return {};
  if (!column.charset.empty()) return Value::string(given.value);
  const Result<Value> value = format.of_text(given.kind == Kind::now ? "1970-01-01" : given.value, arena);
  if (!value.ok()) return {};
  const bool is_outside = value->kind() == serde::Kind::integer &&
                          !serde::in_range(format.form.schema->type, value->as_integer());
  return is_outside ? Value() : *value;
}

}  // namespace

std::string type_name_of(const ColumnDefinition& column) {
  return upper_case(column.synonym.empty() ? column.type->name : column.synonym) +
         (column.is_unsigned ? " UNSIGNED" : "") + (column.is_zerofill ? " ZEROFILL" : "");
}

std::optional<int32_t> length_of(const ColumnDefinition& column) {
  if (column.labels.empty()) return column.length;
  return column.is("enum") ? 1 : static_cast<int32_t>(2 * column.labels.size() - 1);
}

Result<PreparedTable> prepare_table(const TableName& name, const TableDefinition& definition,
                                    const ColumnModes& modes) {
  PreparedTable prepared{.name = name, .table = {}, .columns = {}};
  TableShape shape{.name = name, .columns = {}, .key = {}};
  std::vector<size_t> key;
  if (const IndexDefinition* index = definition.key()) {
    for (const IndexDefinition::Part& part : index->parts)
      key.push_back(definition.find(part.column).value_or(0));
  }

  Arena arena;
  for (const ColumnDefinition& column : definition.columns) {
    const size_t at = prepared.columns.size();
    const ColumnKind kind = column.type->kind;
    const int32_t length = column.length.value_or(0);
    ColumnFormat& format = prepared.columns.emplace_back(ColumnFormat{
        .name = column.name,
        .kind = kind,
        .is_unsigned = column.is_unsigned,
        .is_nullable = column.is_nullable,
        .digits =
            kind >= ColumnKind::time && kind <= ColumnKind::timestamp ? length : column.scale.value_or(0),
        .width = kind == ColumnKind::bit || column.is("binary") ? static_cast<uint32_t>(length) : 0,
        .is_char = column.is("char"),
        .is_point = column.is("point"),
        .is_boolean = column.synonym.starts_with("bool"),
    });
    if (column.is_row_end) prepared.row_end = at;
    shape.all_columns.push_back({column.name});
    if (!std::ranges::contains(key, at) && !modes.events.captures_column(name, column.name)) continue;

    format.index = shape.columns.size();
    if (!column.charset.empty()) {
      TRY_ASSIGN(format.charset, modes.charsets.find(column.charset));
    }
    for (const std::string& label : column.labels) format.labels.emplace_back(valid_utf8(label, arena));
    format.form = form_of(column, format, modes);
    const bool is_optional = column.is_nullable || (kind == ColumnKind::geometry && !format.is_point);
    shape.columns.push_back(
        {column.name,
         modes.events.types().field(format.form.schema, is_optional, schema_default(column, format, arena)),
         type_name_of(column), length_of(column), column.scale});
  }
  if (definition.is_versioned && !prepared.row_end) {
    for (const char* hidden : {"row_start", "row_end"})
      prepared.columns.push_back({.name = hidden, .kind = ColumnKind::timestamp, .digits = 6});
    prepared.row_end = prepared.columns.size() - 1;
  }
  for (const size_t at : key) shape.key.push_back(prepared.columns[at].index.value_or(0));
  prepared.row_size = shape.columns.size();
  TRY_ASSIGN(prepared.table, modes.events.prepare(std::move(shape)));
  return prepared;
}

PreparedTable prepare_parent(const TableName& name, const TableDefinition* definition, size_t column_count) {
  PreparedTable prepared{.name = name, .table = {}, .columns = std::vector<ColumnFormat>(column_count)};
  if (definition == nullptr) return prepared;
  if (definition->is_versioned) prepared.row_end = definition->columns.size() + 1;  // unless it has a name
  for (size_t i = 0; i < std::min(column_count, definition->columns.size()); ++i) {
    const ColumnDefinition& column = definition->columns[i];
    prepared.columns[i] = {.name = column.name, .digits = column.length.value_or(0)};
    if (column.is_row_end) prepared.row_end = i;
  }
  return prepared;
}

void watch_cascades(PreparedTable& table, const TableDefinition* definition, const Cascades::Reach& reach) {
  table.cascades = reach;
  const auto mark = [&](const std::string& column) {
    const std::optional<size_t> at = definition != nullptr ? definition->find(column) : std::nullopt;
    for (size_t i = 0; i < table.columns.size(); ++i) table.columns[i].is_referenced |= !at || i == at;
  };
  for (const std::string& column : reach.columns) {
    if (column.empty() && definition != nullptr)
      std::ranges::for_each(definition->key_columns(), mark);
    else
      mark(column);
  }
}

}  // namespace millrace::connectors::cdc::mysql
