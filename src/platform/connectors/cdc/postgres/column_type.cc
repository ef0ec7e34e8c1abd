#include "platform/connectors/cdc/postgres/column_type.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/strings/json_string.h"
#include "base/strings/text.h"

namespace millrace::connectors::cdc::postgres {
namespace {

using serde::Type;

struct KnownType {
  std::string_view name;
  Syntax syntax = Syntax::text;
  Type type = Type::string;
  std::string_view schema_name{};  ///< after "io.debezium."
  bool has_defaults = false;
  int32_t length = INT32_MAX;
};

// clang-format off
constexpr KnownType kKnownTypes[] = {
  {"bool", Syntax::boolean, Type::boolean, "", true, 1},
  {"int2", Syntax::integer, Type::int16, "", true, 5},
  {"int4", Syntax::integer, Type::int32, "", true, 10},
  {"int8", Syntax::integer, Type::int64, "", true, 19},
  {"oid", Syntax::integer, Type::int64, "", false, 10},
  {"float4", Syntax::float32, Type::float32, "", true, 8},
  {"float8", Syntax::float64, Type::float64, "", true, 17},
  {"numeric", Syntax::numeric, Type::bytes, "", true, 0},
  {"money", Syntax::money},
  {"text", Syntax::text, Type::string, "", true},
  {"varchar", Syntax::text, Type::string, "", true},
  {"bpchar", Syntax::text, Type::string, "", true},
  {"json", Syntax::text, Type::string, "data.Json", true},
  {"jsonb", Syntax::text, Type::string, "data.Json", true},
  {"xml", Syntax::text, Type::string, "data.Xml", true},
  {"uuid", Syntax::text, Type::string, "data.Uuid", true},
  {"ltree", Syntax::text, Type::string, "data.Ltree"},
  {"tsvector", Syntax::text, Type::string, "data.Tsvector"},
  {"char"}, {"name"}, {"citext"}, {"isbn"}, {"inet"}, {"cidr"}, {"macaddr"}, {"macaddr8"},
  {"int4range"}, {"int8range"}, {"numrange"}, {"tsrange"}, {"tstzrange"}, {"daterange"},
  {"bytea", Syntax::bytea},
  {"bit", Syntax::bits, Type::bytes, "", true},
  {"varbit", Syntax::bits, Type::bytes, "", true},
  {"date", Syntax::date, Type::int32, "", true, 13},
  {"time", Syntax::time, Type::int64, "", true, 8},
  {"timetz", Syntax::zoned_time, Type::string, "time.ZonedTime", false, 14},
  {"timestamp", Syntax::timestamp, Type::int64, "", true, 22},
  {"timestamptz", Syntax::zoned_timestamp, Type::string, "time.ZonedTimestamp", true, 28},
  {"interval", Syntax::interval_micros, Type::int64, "time.MicroDuration", true, 49},
  {"hstore", Syntax::hstore_json, Type::string, "data.Json"},
  {"point", Syntax::point}, {"line", Syntax::line}, {"circle", Syntax::circle}, {"box", Syntax::box},
  {"lseg", Syntax::segment}, {"path", Syntax::path}, {"polygon", Syntax::polygon},
  {"geometry", Syntax::geometry}, {"geography", Syntax::geography},
  {"vector", Syntax::vector}, {"halfvec", Syntax::half_vector}, {"sparsevec", Syntax::sparse_vector},
};
// clang-format on

const Schema* geometric_schema(Syntax syntax, const TypeModes& modes) {
  connect::Schemas& schemas = modes.schemas();
  const auto add = [&](std::string_view name, int32_t version, Schema schema) {
    schema.name = fmt::format("io.debezium.data.{}", name);
    connect::set_version(schema, version);
    return schemas.add(std::move(schema));
  };
  const auto record = [&](std::string_view name, int32_t version, const char* doc,
                          std::vector<serde::Field> fields) {
    return add(name, version, {.type = Type::record, .fields = std::move(fields), .doc = doc});
  };
  const Schema *real = schemas.primitive(Type::float64), *bytes = schemas.primitive(Type::bytes);
  const Schema *text = schemas.primitive(Type::string), *index = schemas.primitive(Type::int16);
  const serde::Field srid{"srid", schemas.optional(schemas.primitive(Type::int32))};
  const Schema* point = record("geometry.Point", 1, "Geometry (POINT)",
                               {{"x", real}, {"y", real}, {"wkb", schemas.optional(bytes)}, srid});
  switch (syntax) {
    case Syntax::point:
      return point;
    case Syntax::line:
      return schemas.optional(
          record("geometry.Line", 1, "Geometry (LINE)", {{"a", real}, {"b", real}, {"c", real}}));
    case Syntax::circle:
      return schemas.optional(
          record("geometry.Circle", 1, "Geometry (CIRCLE)", {{"center", point}, {"radius", real}}));
    case Syntax::geography:
      return record("geometry.Geography", 1, "Geography", {{"wkb", bytes}, srid});
    case Syntax::vector:
      return add("DoubleVector", 1, {.type = Type::array, .element = real});
    case Syntax::half_vector:
      return add("FloatVector", 1, {.type = Type::array, .element = schemas.primitive(Type::float32)});
    case Syntax::sparse_vector:
      return record("SparseDoubleVector", 1, "Sparse double vector",
                    {{"dimensions", index},
                     {"vector", schemas.add({.type = Type::map, .key = index, .element = real})}});
    default:
      const Schema* extensions =
          schemas.optional(schemas.add({.type = Type::map, .key = text, .element = text}));
      return schemas.optional(
          record("geometry.Geometry", 2, "Geometry", {{"wkb", bytes}, srid, {"extensions", extensions}}));
  }
}

/// `modifier` is what stands in parentheses after the type's name, as pg_attribute.atttypmod has it.
void apply_known(const KnownType& known, int32_t modifier, const Settings& settings, const TypeModes& modes,
                 ColumnType& column) {
  TextFormat& format = column.format;
  format.syntax = known.syntax;
  format.form = known.schema_name.empty()
                    ? modes.plain(known.type)
                    : modes.named(known.type, fmt::format("io.debezium.{}", known.schema_name));
  column.length = known.length;
  switch (known.syntax) {
    case Syntax::text:
      if (modifier >= 4) column.length = modifier - 4;
      break;
    case Syntax::float32:
    case Syntax::float64:
      column.scale = column.length;
      break;
    case Syntax::numeric:
      format.form = modes.variable_decimal();
      if (modifier < 4) break;
      column.length = (modifier - 4) >> 16;
      column.scale = (((modifier - 4) & 0x7ff) ^ 1024) - 1024;  // 11 bits with a sign
      format.digits = static_cast<int16_t>(column.scale);
      format.form = modes.decimal(column.length, *format.digits);
      break;
    case Syntax::money:
      format.digits = settings.money_digits;
      format.form = modes.decimal(0, settings.money_digits);
      break;
    case Syntax::bytea:
      format.form = modes.binary();
      break;
    case Syntax::bits:
      if (modifier > 0) column.length = modifier;
      if (modifier == 1) format.syntax = Syntax::boolean;
      format.form = modifier == 1 ? modes.plain(Type::boolean)
                                  : modes.named(Type::bytes, "io.debezium.data.Bits",
                                                {{"length", std::to_string(column.length)}});
      break;
    case Syntax::date:
      format.form = modes.date();
      break;
    case Syntax::time:
    case Syntax::zoned_time:
    case Syntax::timestamp:
    case Syntax::zoned_timestamp:
      column.scale = modifier < 0 ? 6 : std::min(modifier, 6);
      column.length += column.scale == 0 ? 0 : column.scale + 1;
      format.digits = static_cast<int16_t>(column.scale);
      if (known.syntax == Syntax::time) format.form = modes.time(column.scale);
      if (known.syntax == Syntax::timestamp) format.form = modes.timestamp(column.scale);
      break;
    case Syntax::interval_micros:
      column.scale = modifier < 0 ? 6 : std::min(modifier & 0xffff, 6);
      if (!settings.interval_is_text) break;
      format.syntax = Syntax::interval_text;
      format.form = modes.named(Type::string, "io.debezium.time.Interval");
      break;
    case Syntax::hstore_json:
      if (!settings.hstore_is_map) break;
      format.syntax = Syntax::hstore_map;
      format.form = {
          modes.schemas().add({.type = Type::map,
                               .key = modes.plain(Type::string).schema,
                               .element = modes.schemas().optional(modes.plain(Type::string).schema)})};
      break;
    default:
      if (known.syntax >= Syntax::point) format.form = {geometric_schema(known.syntax, modes)};
  }
}

/// What the server would print for the type's zero.
std::string_view zero_text(Syntax syntax) {
  switch (syntax) {
    case Syntax::text:
    case Syntax::text_as_bytes:
    case Syntax::hstore_json:
    case Syntax::hstore_map:
    case Syntax::vector:
    case Syntax::half_vector:
      return "";
    case Syntax::bytea:
      return "\\x";
    case Syntax::date:
    case Syntax::timestamp:
    case Syntax::zoned_timestamp:
      return "1970-01-01";
    case Syntax::time:
    case Syntax::zoned_time:
      return "00:00";
    case Syntax::interval_micros:
    case Syntax::interval_text:
      return "PT0S";
    case Syntax::point:
      return "(0,0)";
    case Syntax::line:
      return "{0,1,0}";
    case Syntax::circle:
      return "<(0,0),0>";
    case Syntax::box:
      return "(0,0),(1,1)";
    case Syntax::segment:
    case Syntax::path:
      return "[(0,0),(1,0)]";
    case Syntax::polygon:
      return "((0,0),(1,0),(0,1))";
    case Syntax::sparse_vector:
      return "{}/0";
    case Syntax::geometry:
    case Syntax::geography:
      return "010700000000000000";  // an empty collection
    default:
      return "0";
  }
}

bool is_function_call(std::string_view expression) {
  constexpr std::string_view kClocks[] = {"CURRENT_TIMESTAMP", "CURRENT_DATE", "CURRENT_TIME", "LOCALTIME",
                                          "LOCALTIMESTAMP"};
  if (std::ranges::contains(std::span(kClocks), expression)) return true;
  take_prefix(expression, "(");
  const size_t end = lower_case(expression).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_.");
  return end > 0 && end != expression.npos && expression[end] == '(';
}

/// The text of `12.5`, `true` or `'it''s'::text`. The server puts every operator in parentheses.
std::optional<std::string> constant_of(std::string_view expression) {
  if (expression == "true" || expression == "false" ||
      expression.find_first_not_of("0123456789.") == expression.npos)
    return std::string(expression);
  if (!take_prefix(expression, "'")) return std::nullopt;
  std::string text(take_until(expression, '\''));
  while (take_prefix(expression, "'")) text.append("'").append(take_until(expression, '\''));
  return text;
}

Value or_null(const Result<Value>& value) {
  return value.ok() ? *value : Value();
}

}  // namespace

std::optional<ColumnType> ColumnType::of(Oid oid, int32_t modifier, const CatalogTypes& catalog,
                                         const Settings& settings, const TypeModes& modes) {
  ColumnType column{.format = {.form = modes.plain(Type::string)}};
  auto type = catalog.find(oid);
  if (type == catalog.end()) return column;
  column.name = upper_case(type->second.name);
  const Oid declared = oid;
  for (size_t steps = 0; steps < catalog.size() && type != catalog.end(); ++steps) {
    if (type->second.kind == 'd') {
      if (modifier < 0) modifier = type->second.base_modifier;
      type = catalog.find(oid = type->second.base);
    } else if (type->second.element != 0 && !column.format.is_array) {
      column.format.is_array = true;
      column.format.delimiter = type->second.delimiter;
      type = catalog.find(oid = type->second.element);
    }
  }
  if (type == catalog.end()) return column;
  const auto* known = std::ranges::find(kKnownTypes, type->second.name, &KnownType::name);
  if (type->second.kind == 'e') {
    column.enumeration = oid;
    column.has_optional_elements = false;
    column.has_defaults = oid == declared;
  } else if (known != std::end(kKnownTypes) && type->second.kind != 'c') {
    apply_known(*known, modifier, settings, modes, column);
    column.has_defaults = known->has_defaults && oid == declared;
  } else if (settings.unknown_types == Settings::Unknown::bytes) {
    column.format.syntax = Syntax::text_as_bytes;
    column.format.form = modes.binary();
  } else if (settings.unknown_types == Settings::Unknown::omitted) {
    return std::nullopt;
  }
  return column;
}

const Schema* ColumnType::schema(const TypeModes& modes) const {
  const Schema* scalar = format.form.schema;
  if (enumeration != 0)
    scalar = modes
                 .named(Type::string, "io.debezium.data.Enum",
                        {{"allowed", fmt::format("{}", fmt::join(labels, ","))}})
                 .schema;
  if (!format.is_array) return scalar;
  return modes.schemas().add(
      {.type = Type::array, .element = modes.schemas().optional(scalar, has_optional_elements)});
}

Value ColumnType::default_of(std::string_view expression, Arena& arena) const {
  // Kafka's converters cannot write a default that is a struct.
  if (!has_defaults || expression.empty() || format.form.schema->type == Type::record) return {};
  if (!is_function_call(expression)) {
    const std::optional<std::string> text = constant_of(expression);
    return text ? or_null(decode_text(format, *text, arena)) : Value();
  }
  if (enumeration != 0) return {};
  if (name == "UUID") return Value::string("00000000-0000-0000-0000-000000000000");
  return or_null(decode_text(format, name.starts_with("JSON") ? "{}" : zero_text(format.syntax), arena));
}

Value ColumnType::zero(Arena& arena) const {
  if (format.is_array) return Value::array({});
  if (format.syntax == Syntax::zoned_timestamp) return Value::string("1970-01-01T00:00:00Z");
  const Value value = or_null(decode_text(format, zero_text(format.syntax), arena));
  if (format.syntax != Syntax::path) return value;
  return arena.record({value[0], value[1], Value::map(value[2].items().first(2))});  // without `closed`
}

Value ColumnType::placeholder(std::string_view text, Arena& arena) const {
  if (name == "_INT2" || name == "_UUID") return {};
  if (format.is_array && format.syntax == Syntax::integer) {
    const std::span<Value> letters = arena.values(text.size());
    for (size_t i = 0; i < text.size(); ++i) letters[i] = Value::integer(static_cast<int8_t>(text[i]));
    return Value::array(letters);
  }
  Value scalar;
  if (format.syntax == Syntax::text) scalar = arena.string(text);
  if (format.syntax == Syntax::hstore_json)
    scalar = arena.string(fmt::format("{{{0}:{0}}}", json_quoted(text)));
  if (format.syntax == Syntax::bytea || format.syntax == Syntax::text_as_bytes)
    scalar = or_null(format.form.apply(arena.bytes(as_bytes(text)), arena));
  if (format.syntax == Syntax::hstore_map) scalar = arena.map({arena.string(text), arena.string(text)});
  return format.is_array && !scalar.is_null() ? arena.array({scalar}) : scalar;
}

}  // namespace millrace::connectors::cdc::postgres
