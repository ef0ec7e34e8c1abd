#include "platform/connectors/spooldir/columns.h"

#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/connect/converters/datum.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/document.h"
#include "platform/serde/scalar_text.h"

namespace millrace::connectors::spooldir {
namespace {

using connect::converters::bad_record;
using serde::Logical;
using serde::Schema;
using serde::Type;
using serde::Value;

/// {"type": "STRUCT", "isOptional": false, "fieldSchemas": {"id": {"type": "INT64"}}}
Result<const Schema*> schema_of(const serde::Json* json, connect::Schemas& schemas) {
  constexpr std::pair<std::string_view, Type> kTypes[] = {
      {"BOOLEAN", Type::boolean}, {"INT8", Type::int8},     {"INT16", Type::int16},
      {"INT32", Type::int32},     {"INT64", Type::int64},   {"FLOAT32", Type::float32},
      {"FLOAT64", Type::float64}, {"STRING", Type::string}, {"BYTES", Type::bytes},
      {"ARRAY", Type::array},     {"MAP", Type::map},       {"STRUCT", Type::record}};
  if (json == nullptr) return bad_record("keySchema or valueSchema is missing");
  const std::string word = serde::text_member(*json, "type");
  const auto* type = std::ranges::find_if(kTypes, [&](const auto& known) { return known.first == word; });
  if (type == std::end(kTypes))
    return bad_record("'{}' is not a type such as STRING or INT64", bounded_text(word));
  Schema schema{.type = type->second,
                .name = serde::text_member(*json, "name"),
                .doc = serde::string_member(*json, "doc")};
  const auto text_of = [](const serde::Json& value) {
    return value.is_string() ? value.get<std::string>() : serde::dump_json(value);
  };
  if (const auto version = serde::integer_member(*json, "version"))
    connect::set_version(schema, static_cast<int32_t>(*version));
  if (const serde::Json* given = serde::find_member(*json, "parameters")) {
    connect::Parameters parameters;
    for (const auto& entry : given->items()) parameters.emplace_back(entry.key(), text_of(entry.value()));
    connect::set_parameters(schema, parameters);
  }
  if (schema.type == Type::map) {
    TRY_ASSIGN(schema.key, schema_of(serde::find_member(*json, "keySchema"), schemas));
  }
  if (schema.type == Type::map || schema.type == Type::array) {
    TRY_ASSIGN(schema.element, schema_of(serde::find_member(*json, "valueSchema"), schemas));
  }
  if (const serde::Json* fields = serde::find_member(*json, "fieldSchemas");
      fields != nullptr && schema.type == Type::record) {
    for (const auto& entry : fields->items()) {
      TRY_ASSIGN(const Schema* field, schema_of(&entry.value(), schemas));
      schema.fields.push_back({entry.key(), field});
    }
  }
  serde::Arena arena;
  if (const serde::Json* value = serde::find_member(*json, "defaultValue");
      value != nullptr && !value->is_null()) {
    TRY_ASSIGN(schema.default_value, serde::scalar_from_text(*schemas.add(schema), text_of(*value), arena));
  }
  return schemas.optional(schemas.add(std::move(schema)),
                          serde::boolean_member(*json, "isOptional").value_or(false));
}

Result<const Schema*> schema_setting(const service::Options& options, std::string_view key,
                                     connect::Schemas& schemas) {
  if (options.text(key).empty()) return nullptr;
  const Result<serde::Json> json = serde::parse_json(options.text(key), {.depth_max = 64});
  const Result<const Schema*> schema = json.ok() ? schema_of(&*json, schemas) : json.error();
  if (!schema.ok()) return connect::wrong_setting(key, schema.error().message);
  if ((*schema)->non_null().type != Type::record)
    return connect::wrong_setting(key, "the type must be STRUCT");
  return &(*schema)->non_null();
}

}  // namespace

const Schema* struct_of_strings(std::string name, const std::vector<std::string>& fields,
                                connect::Schemas& schemas) {
  const Schema* text = schemas.optional(schemas.primitive(Type::string));
  Schema schema{.type = Type::record, .name = std::move(name)};
  for (const std::string& field : fields) schema.fields.push_back({field, text});
  return schemas.add(std::move(schema));
}

Result<Columns> Columns::of(const service::Options& options, connect::Context& context) {
  Columns columns(context);
  TRY_ASSIGN(columns.key_.schema, schema_setting(options, "key.schema", context.schemas()));
  TRY_ASSIGN(columns.value_.schema, schema_setting(options, "value.schema", context.schemas()));
  if (columns.value_.schema == nullptr ? !options.flag("schema.generation.enabled")
                                       : columns.value_.schema->fields.empty())
    return connect::wrong_setting("value.schema",
                                  "declare the fields, or set schema.generation.enabled=true instead");
  if (columns.value_.schema == nullptr)
    columns.generated_name_ = options.text("schema.generation.value.name");
  if (columns.key_.schema == nullptr)
    columns.key_.schema = struct_of_strings(options.text("schema.generation.key.name"),
                                            options.list("schema.generation.key.fields"), context.schemas());
  TRY(columns.read_time_settings(options));
  return columns;
}

Status Columns::read_time_settings(const service::Options& options) {
  const Result<serde::Zone> zone = serde::Zone::named(options.text("parser.timestamp.timezone"));
  if (!zone.ok()) return connect::wrong_setting("parser.timestamp.timezone", zone.error().message);
  zone_ = *zone;
  for (const std::string& text : options.list("parser.timestamp.date.formats")) {
    const Result<connect::DatePattern> pattern = connect::DatePattern::compile(text);
    if (!pattern.ok())
      return connect::wrong_setting("parser.timestamp.date.formats", pattern.error().message);
    formats_.push_back(*pattern);
  }
  if (options.text("timestamp.mode") != "FIELD") return {};
  if (!generated_name_) timestamp_field_ = value_.schema->find(options.text("timestamp.field"));
  if (!timestamp_field_ ||
      value_.schema->fields[*timestamp_field_].schema->logical != Logical::timestamp_millis)
    return connect::wrong_setting("timestamp.field",
                                  "it must name a Timestamp of value.schema that is not optional");
  return {};
}

std::vector<std::string> Columns::declared() const {
  std::vector<std::string> names;
  if (generated_name_) return names;
  for (const serde::Field& field : value_.schema->fields) names.push_back(field.name);
  for (const serde::Field& field : key_.schema->fields) {
    if (!value_.schema->find(field.name)) names.push_back(field.name);
  }
  return names;
}

std::string loose_name(std::string_view name) {
  std::string loose = lower_case(name);
  std::erase_if(loose, [](char c) { return c == ' ' || c == '_' || c == '-'; });
  return loose;
}

Status Columns::set_names(const std::vector<std::string>& names, bool ignore_case) {
  const auto folded = [ignore_case](const std::string& name) {
    return ignore_case ? lower_case(name) : name;
  };
  std::map<std::string, size_t> positions;
  std::multimap<std::string, size_t> loose_positions;
  for (const std::string& name : names) {
    if (ignore_case) loose_positions.emplace(loose_name(name), positions.size());
    if (!positions.emplace(folded(name), positions.size()).second)
      return bad_record("two columns have the name '{}'", bounded_text(name));
  }
  const auto position_of = [&](const std::string& field) {
    if (const auto found = positions.find(folded(field)); found != positions.end()) return found->second;
    const std::string loose = loose_name(field);
    return loose_positions.count(loose) == 1 ? loose_positions.find(loose)->second : SIZE_MAX;
  };
  const auto listed = [](const std::vector<std::string>& list) {
    return bounded_text(fmt::format("{}", fmt::join(list, ", ")));
  };
  if (generated_name_) value_.schema = struct_of_strings(*generated_name_, names, context_->schemas());
  std::vector<std::string> unused = names;
  std::vector<std::string> unfilled;
  for (Part* part : {&key_, &value_}) {
    part->cells.clear();
    for (const serde::Field& field : part->schema->fields) {
      const size_t position = part->cells.emplace_back(position_of(field.name));
      if (position != SIZE_MAX) {
        unused[position].clear();
      } else if (part == &key_) {
        return bad_record("there is no column '{}' for the key among {}", field.name, listed(names));
      } else {
        unfilled.push_back(field.name);
      }
    }
  }
  std::erase(unused, "");
  if (!unfilled.empty() && unfilled.size() == value_.cells.size())
    return bad_record("no column has the name of a field of value.schema: the columns are {}", listed(names));
  // One is probably another spelling of the other, and the field would be null in every record.
  if (!unfilled.empty() && !unused.empty())
    return bad_record("there is no column for {}, and value.schema has no field for {}", listed(unfilled),
                      listed(unused));
  const std::string now = !unused.empty()     ? "value.schema leaves out the columns " + listed(unused)
                          : !unfilled.empty() ? "the file has no column for " + listed(unfilled)
                                              : "";
  if (std::exchange(mismatch_, now) != now && !now.empty()) context_->trace().warn("{}", now);
  return {};
}

Status Columns::fill(std::span<const Value> cells, serde::Arena& arena, connect::Record& record) {
  if (!key_.cells.empty()) {
    TRY_ASSIGN(record.key, datum_of(key_, cells, arena));
  }
  TRY_ASSIGN(record.value, datum_of(value_, cells, arena));
  if (timestamp_field_) record.timestamp_ms = record.value.value[*timestamp_field_].as_integer();
  return {};
}

Result<connect::Datum> Columns::datum_of(const Part& part, std::span<const Value> cells,
                                         serde::Arena& arena) {
  const std::span<Value> values = arena.values(part.cells.size());
  for (size_t i = 0; i < values.size(); ++i) {
    const serde::Field& field = part.schema->fields[i];
    const Result<Value> value =
        value_of(*field.schema, part.cells[i] < cells.size() ? cells[part.cells[i]] : Value(), arena);
    if (!value.ok()) return bad_record("field {}: {}", field.name, value.error().message);
    values[i] = *value;
  }
  return connect::Datum{part.schema, Value::record(values)};
}

Result<Value> Columns::value_of(const Schema& field, Value cell, serde::Arena& arena) {
  const Schema& type = field.non_null();
  if (!cell.is_null() && type.type == Type::string) return cell;
  const std::string_view text = cell.is_null() ? "" : trim(cell.as_string());
  if (text.empty()) {
    if (field.nullable()) return Value();
    if (type.default_value) return *type.default_value;
    return bad_record("it is not optional, and has no value");
  }
  if (type.type == Type::array || type.type == Type::map || type.type == Type::record) {
    std::shared_ptr<serde::Decoder>& decoder = decoders_[&type];
    if (!decoder) decoder = serde::json_decoder(type);
    return decoder->decode(as_bytes(text), arena);
  }
  const bool is_exact = type.kind() == serde::Kind::integer || type.logical == Logical::decimal;
  if (is_exact && text.contains("E+"))
    return bad_record("'{}' is how a spreadsheet rounds a long number; export the column as text",
                      bounded_text(text));
  if (type.logical == Logical::none || type.logical == Logical::decimal)
    return serde::scalar_from_text(type, text, arena);
  if (type.logical == Logical::timestamp_millis && formats_.empty() && text.size() >= 8 &&
      text.size() <= 10 && parse_integer(text))
    return bad_record(
        "'{}' would be early in 1970, because a number counts milliseconds. For a date, set "
        "parser.timestamp.date.formats; for seconds, declare an INT64 and add a TimestampConverter",
        text);
  if (const auto time = time_of(type.logical, text); time && serde::in_range(type.type, *time))
    return Value::integer(*time);
  return bad_record("'{}' does not fit parser.timestamp.date.formats; a year of two digits needs yy",
                    bounded_text(text));
}

std::optional<int64_t> Columns::time_of(Logical logical, std::string_view text) const {
  std::optional<serde::ParsedTime> parsed;
  for (size_t i = 0; i < formats_.size() && !parsed; ++i) {
    if (const auto found = formats_[i].read(text, context_->wall_ms(), connect::DatePattern::Rest::refused))
      parsed = *found;
  }
  if (!parsed)
    parsed =
        serde::parse_timestamp((logical == Logical::time_millis ? "1970-01-01T" : "") + std::string(text));
  if (!parsed)
    return logical == Logical::timestamp_millis && formats_.empty() ? parse_integer(text) : std::nullopt;
  serde::Time time = parsed->time;
  if (logical == Logical::date) return floor_div(time.seconds + parsed->offset_seconds, serde::kDaySeconds);
  if (logical == Logical::timestamp_millis) return (parsed->is_utc ? time : zone_.to_utc(time)).count(1000);
  time.seconds -= time.days() * serde::kDaySeconds;
  return time.count(1000);
}

}  // namespace millrace::connectors::spooldir
