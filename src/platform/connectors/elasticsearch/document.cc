#include "platform/connectors/elasticsearch/document.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/connectors/formats/record_json.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"

namespace millrace::connectors::elasticsearch {
namespace {

using serde::Json;
using serde::Kind;
using serde::Logical;
using serde::Schema;
using serde::Type;
using serde::Value;

/// Schemas can share parts, so a small one can stand for a huge tree. The servers allow 1,000 fields and 20 levels by default.
constexpr size_t kFieldsMax = 20'000;
constexpr int kLevelsMax = 50;

bool is_time(const Schema& schema) {
  return schema.logical == Logical::date || connect::time_type_of(&schema);
}

bool is_object(const Schema& map, bool compact_maps) {
  return compact_maps && map.key->non_null().type == Type::string;
}

/// An array has the mapping of its elements.
const Schema& mapped_part(const Schema& schema) {
  const Schema* part = &schema.non_null();
  while (part->type == Type::array) part = &part->element->non_null();
  return *part;
}

using Members = std::vector<std::pair<std::string_view, const Schema*>>;

Members members_of(const Schema& schema, bool compact_maps) {
  if (schema.type == Type::map && !is_object(schema, compact_maps))
    return {{"key", schema.key}, {"value", schema.element}};
  Members members;
  for (const serde::Field& field : schema.fields) members.emplace_back(field.name, field.schema);
  return members;
}

/// The servers read a dot in a name as a level.
const Json* property_of(const Json* mapping, std::string_view name) {
  while (mapping != nullptr && !name.empty()) {
    mapping = serde::find_member(*mapping, "properties");
    if (mapping != nullptr) mapping = serde::find_member(*mapping, take_until(name, '.'));
  }
  return mapping;
}

TimeForms::Form form_for_format(std::string_view format) {
  const auto has = [format](std::string_view part) { return format.contains(part); };
  if (has("optional_time")) return TimeForms::Form::text;
  return has("epoch_millis")   ? TimeForms::Form::milliseconds
         : has("epoch_second") ? TimeForms::Form::seconds
                               : TimeForms::Form::text;
}

/// Compares a schema with the mapping of an index.
struct Comparison {
  bool compact_maps = true;
  TimeForms::Form unmapped_form = TimeForms::Form::text;
  size_t fields = 0;

  TimeForms forms(const Schema& outer, const Json* mapping, int level) {
    const Schema& schema = mapped_part(outer);
    TimeForms result{unmapped_form};
    if (is_time(schema) && mapping != nullptr) {
      const std::string type = serde::text_member(*mapping, "type");
      const bool number = type == "long" || type == "integer" || type == "double" || type == "float";
      result.form =
          number ? TimeForms::Form::unchanged : form_for_format(serde::text_member(*mapping, "format"));
    }
    if (level > kLevelsMax || ++fields > kFieldsMax) return result;
    for (const auto& [name, member] : members_of(schema, compact_maps))
      result.children.push_back(forms(*member, property_of(mapping, name), level + 1));
    return result;
  }

  /// Null if nothing is missing.
  Json missing(const Schema& outer, const Json* mapping, int level) {
    const Schema& schema = mapped_part(outer);
    if (level > kLevelsMax || ++fields > kFieldsMax) return nullptr;
    if (schema.type != Type::record && schema.type != Type::map)
      return mapping == nullptr ? field_type(schema) : nullptr;
    // A geo_point, a nested or a disabled object, and one with rules for new fields stay as they are.
    for (const char* key : {"type", "enabled", "dynamic", "dynamic_templates"}) {
      if (mapping != nullptr && mapping->contains(key) && (*mapping)[key] != "object") return nullptr;
    }
    Json result;
    for (const auto& [name, member] : members_of(schema, compact_maps)) {
      Json property = missing(*member, property_of(mapping, name), level + 1);
      // The server refuses a document that has one of its own fields. That is the place to say so.
      if (!property.is_null() && !(level == 0 && name.starts_with('_')))
        result["properties"][std::string(name)] = std::move(property);
    }
    return result;
  }

  static Json field_type(const Schema& schema) {
    const auto named = [](const char* name) { return Json{{"type", name}}; };
    if (is_time(schema)) return named("date");
    if (schema.logical == Logical::decimal) return named("double");
    switch (schema.type) {
      case Type::boolean:
        return named("boolean");
      case Type::int8:
        return named("byte");
      case Type::int16:
        return named("short");
      case Type::int32:
        return named("integer");
      case Type::int64:
        return named("long");
      case Type::float32:
        return named("float");
      case Type::float64:
        return named("double");
      case Type::bytes:
        return named("binary");
      // What the servers choose for text without a mapping.
      case Type::string:
        return {{"type", "text"}, {"fields", {{"keyword", {{"type", "keyword"}, {"ignore_above", 256}}}}}};
      default:
        return nullptr;
    }
  }
};

struct DocumentWriter {
  bool compact_maps;
  std::string& out;
  const TimeForms all_text{};
  const size_t start = out.size();

  const TimeForms& child(const TimeForms& forms, size_t index) const {
    return index < forms.children.size() ? forms.children[index] : all_text;
  }

  Status write(const Schema& outer, Value value, const TimeForms& forms, int depth) {
    connect::Datum part{&outer, value};
    TRY(enter_part(part, depth, out.size() - start));
    const Schema& schema = *part.schema;
    if (value.is_null()) return serde::append_json(value, out);
    if (is_time(schema)) return write_time(schema, value.as_integer(), forms.form);
    if (schema.type != Type::record && schema.type != Type::array && schema.type != Type::map)
      return serde::append_json(schema, value, out);
    const bool object =
        schema.type == Type::record || (schema.type == Type::map && is_object(schema, compact_maps));
    const std::span<const Value> items = value.items();
    out += object ? '{' : '[';
    for (size_t i = 0; i < items.size(); i += schema.type == Type::map ? 2 : 1) {
      if (i > 0) out += ',';
      if (schema.type == Type::array) {
        TRY(write(*schema.element, items[i], forms, depth + 1));
      } else if (schema.type == Type::map) {
        TRY(write_entry(schema, items[i], items[i + 1], forms, depth + 1));
      } else {
        append_json_string(schema.fields[i].name, out);
        out += ':';
        if (Status status = write(*schema.fields[i].schema, items[i], child(forms, i), depth + 1); !status)
          return serde::in_field(schema.fields[i].name, status.error());
      }
    }
    out += object ? '}' : ']';
    return {};
  }

  Status write_entry(const Schema& map, Value key, Value value, const TimeForms& forms, int depth) {
    const bool object = is_object(map, compact_maps);
    if (object && key.is_null()) return Error(ErrorCode::invalid_record, "the key of a map is null");
    out += object ? "" : "{\"key\":";
    TRY(write(*map.key, key, child(forms, 0), depth));
    out += object ? ":" : ",\"value\":";
    TRY(write(*map.element, value, child(forms, 1), depth));
    out += object ? "" : "}";
    return {};
  }

  Status write_time(const Schema& schema, int64_t number, TimeForms::Form form) {
    const Logical logical = connect::logical_of(schema);
    const std::optional<connect::TimeType> time = connect::time_type_of(logical);
    const int64_t unix_ms = time ? time->to_ms(number) : number * 86'400'000;
    int digits_below_ms = 0;
    if (time && time->per_second > 1000) digits_below_ms = time->per_second == 1'000'000 ? 3 : 6;
    switch (form) {
      case TimeForms::Form::text:
        if (digits_below_ms == 0) {
          append_time(unix_ms, out);
        } else {
          // A time of day is one on 1970-01-01, because the servers have no type for it.
          const Logical written = logical == Logical::time_micros ? Logical::timestamp_micros : logical;
          append_json_string(iso_text(written, number), out);
        }
        break;
      case TimeForms::Form::unchanged:
        out += std::to_string(number);
        break;
      case TimeForms::Form::milliseconds:
        out += digits_below_ms == 0 ? std::to_string(unix_ms)
                                    : json_quoted(serde::decimal_to_text(
                                          Value::decimal(number, static_cast<int16_t>(digits_below_ms))));
        break;
      case TimeForms::Form::seconds:
        out += std::to_string(unix_ms / 1000);
        break;
    }
    return {};
  }
};

}  // namespace

TimeForms TimeForms::of(const Schema& schema, const Json& mapping, bool compact_maps) {
  const Json* templates = serde::find_member(mapping, "dynamic_templates");
  Comparison comparison{compact_maps,
                        form_for_format(templates != nullptr ? serde::dump_json(*templates) : "")};
  return comparison.forms(schema, &mapping, 0);
}

std::string missing_mapping(const Schema& schema, const Json& mapping, bool compact_maps) {
  const Json missing = Comparison{compact_maps}.missing(schema, &mapping, 0);
  return missing.is_null() ? "" : serde::dump_json(missing);
}

ColumnDoubts doubts_of(const Json& mapping) {
  ColumnDoubts own;
  const std::string type = serde::text_member(mapping, "type");
  // A format that the user has given says what a number means.
  if (type.starts_with("date") && !mapping.contains("format")) own.kind = ColumnDoubts::Kind::milliseconds;
  if (type == "double" || type.ends_with("float")) own.kind = ColumnDoubts::Kind::fraction;
  if (type.ends_with("long") || type == "integer" || type == "short" || type == "byte")
    own.kind = ColumnDoubts::Kind::integer;
  if (const Json* properties = serde::find_member(mapping, "properties")) {
    for (const auto& property : properties->items()) {
      ColumnDoubts member = doubts_of(property.value());
      member.name = property.key();
      own.add(std::move(member));
    }
  }
  return own;
}

Status append_document(connect::Datum datum, const TimeForms& forms, bool compact_maps, std::string& out) {
  if (datum.schema == nullptr) return serde::append_json(datum.value, out);
  return DocumentWriter{compact_maps, out}.write(*datum.schema, datum.value, forms, 0);
}

void append_time(int64_t unix_ms, std::string& out) {
  append_json_string(iso_text(Logical::timestamp_millis, unix_ms), out);
}

}  // namespace millrace::connectors::elasticsearch
