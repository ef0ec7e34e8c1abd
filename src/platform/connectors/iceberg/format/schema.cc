#include "platform/connectors/iceberg/format/schema.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"

namespace millrace::connectors::iceberg {
namespace {

struct TypeForms {
  std::string_view name;
  serde::Type stored;
  serde::Logical logical = serde::Logical::none;
};

/// In the order of Type.
constexpr TypeForms kTypes[] = {
    {"boolean", serde::Type::boolean},
    {"int", serde::Type::int32},
    {"long", serde::Type::int64},
    {"float", serde::Type::float32},
    {"double", serde::Type::float64},
    {"date", serde::Type::int32, serde::Logical::date},
    {"time", serde::Type::int64, serde::Logical::time_micros},
    {"timestamp", serde::Type::int64, serde::Logical::local_timestamp_micros},
    {"timestamptz", serde::Type::int64, serde::Logical::timestamp_micros},
    {"string", serde::Type::string},
    {"uuid", serde::Type::fixed, serde::Logical::uuid},
    {"binary", serde::Type::bytes},
    {"fixed", serde::Type::fixed},
    {"decimal", serde::Type::bytes, serde::Logical::decimal},
    {"struct", serde::Type::record},
    {"list", serde::Type::array},
    {"map", serde::Type::map},
};

Status parse_primitive(const std::string& name, Field& field) {
  for (size_t i = 0; i < static_cast<size_t>(Type::fixed); ++i) {
    field.type = static_cast<Type>(i);
    if (name == kTypes[i].name) return {};
  }
  field.type = name.starts_with("fixed") ? Type::fixed : Type::decimal;
  if (RE2::FullMatch(name, R"(fixed\[ *([1-9]\d{0,5}) *\])", &field.size)) return {};
  if (RE2::FullMatch(name, R"(decimal\( *([1-9]\d?) *, *(\d+) *\))", &field.size, &field.scale) &&
      field.size <= 38 && field.scale <= field.size)
    return {};
  return bad_metadata(fmt::format("the column {} has the unknown type {}", field.name, name));
}

Status parse_type(const serde::Json& type, std::span<const serde::Json> identifiers, Field& field) {
  if (type.is_string()) return parse_primitive(type.get_ref<const std::string&>(), field);
  const auto add = [&](const serde::Json& owner, const std::string& name,
                       const std::string& prefix) -> Status {
    const serde::Json* inner = serde::find_member(owner, prefix.empty() ? "type" : name);
    const int64_t id = serde::integer_member(owner, prefix + "id").value_or(0);
    if (inner == nullptr || id < 1 || id > INT32_MAX) return bad_metadata("a column has no type or no id");
    Field& child = field.children.emplace_back(Field{static_cast<int32_t>(id), name});
    child.required = serde::boolean_member(owner, prefix + "required").value_or(true);
    child.doc = serde::string_member(owner, "doc");
    for (const serde::Json& number : identifiers)
      child.identifies |= number.is_number_integer() && number.get<int64_t>() == id;
    return parse_type(*inner, identifiers, child);
  };
  const std::string kind = serde::text_member(type, "type");
  field.type = kind == "list" ? Type::list : kind == "map" ? Type::map : Type::structure;
  if (field.type == Type::list) return add(type, "element", "element-");
  if (field.type == Type::map) {
    TRY(add(type, "key", "key-"));
    return add(type, "value", "value-");
  }
  for (const serde::Json& member : elements_of(type, "fields"))
    TRY(add(member, serde::text_member(member, "name"), ""));
  return {};
}

std::string print_type(const Field& field, std::vector<int32_t>& identifiers) {
  if (field.identifies) identifiers.push_back(field.id);
  if (field.type < Type::structure) return json_quoted(field.type_name());
  std::vector<std::string> parts;
  for (const Field& child : field.children) {
    const std::string type = print_type(child, identifiers);
    if (field.type == Type::structure) {
      parts.push_back(fmt::format(R"({{"id":{},"name":{},"required":{},"type":{}{}}})", child.id,
                                  json_quoted(child.name), child.required, type,
                                  child.doc ? ",\"doc\":" + json_quoted(*child.doc) : ""));
    } else {
      parts.push_back(fmt::format(R"("{0}-id":{1},"{0}":{2})", child.name, child.id, type));
      if (child.name != "key")
        parts.push_back(fmt::format(R"("{}-required":{})", child.name, child.required));
    }
  }
  if (field.type == Type::structure)
    return fmt::format(R"({{"type":"struct","fields":[{}]}})", fmt::join(parts, ","));
  return fmt::format(R"({{"type":"{}",{}}})", field.type_name(), fmt::join(parts, ","));
}

}  // namespace

std::optional<size_t> Field::find(std::string_view child, bool ignore_case) const {
  std::optional<size_t> similar;
  for (size_t i = 0; i < children.size(); ++i) {
    if (children[i].name == child) return i;
    if (ignore_case && lower_case(children[i].name) == lower_case(child)) similar = i;
  }
  return similar;
}

std::string Field::type_name() const {
  if (type == Type::fixed) return fmt::format("fixed[{}]", size);
  if (type == Type::decimal) return fmt::format("decimal({}, {})", size, scale);
  return std::string(kTypes[static_cast<size_t>(type)].name);
}

Result<Field> parse_schema(const serde::Json& schema) {
  Field row{.required = true};
  TRY(parse_type(schema, elements_of(schema, "identifier-field-ids"), row));
  if (row.type != Type::structure) return bad_metadata("the schema is not a struct");
  return row;
}

std::string print_schema(const Field& row, int64_t schema_id) {
  std::vector<int32_t> identifiers;
  std::string text = print_type(row, identifiers);
  text.pop_back();
  return fmt::format(R"({},"schema-id":{},"identifier-field-ids":[{}]}})", text, schema_id,
                     fmt::join(identifiers, ","));
}

void assign_ids(Field& row, int32_t& last_id) {
  for (Field& child : row.children) {
    if (child.id == 0) child.id = ++last_id;
    assign_ids(child, last_id);
  }
}

const serde::Schema* file_schema(const Field& field, serde::SchemaPool& pool) {
  const TypeForms& forms = kTypes[static_cast<size_t>(field.type)];
  serde::Schema* schema = pool.add({.type = forms.stored,
                                    .logical = forms.logical,
                                    .size = field.type == Type::uuid ? 16 : static_cast<uint32_t>(field.size),
                                    .precision = field.size,
                                    .scale = field.scale});
  for (const Field& child : field.children)
    schema->fields.push_back({.name = child.name, .schema = file_schema(child, pool), .number = child.id});
  if (field.type == Type::map) schema->key = schema->fields.front().schema;
  if (field.type > Type::structure) schema->element = schema->fields.back().schema;
  return field.required ? schema : pool.optional(schema);
}

std::span<const serde::Json> elements_of(const serde::Json& object, std::string_view key) {
  const serde::Json* array = serde::find_member(object, key);
  if (array == nullptr || !array->is_array()) return {};
  return array->get_ref<const serde::Json::array_t&>();
}

Error bad_metadata(std::string_view what) {
  return {ErrorCode::corrupt, "the table's metadata cannot be used: " + bounded_text(what)};
}

}  // namespace millrace::connectors::iceberg
