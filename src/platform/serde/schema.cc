#include "platform/serde/schema.h"

#include <algorithm>
#include <utility>

namespace millrace::serde {

std::optional<size_t> Schema::find(std::string_view field_name) const {
  for (size_t i = 0; i < fields.size(); ++i) {
    if (fields[i].name == field_name) return i;
  }
  return std::nullopt;
}

bool Schema::nullable() const {
  const auto has_null = [](Type candidate) { return candidate == Type::null || candidate == Type::any; };
  if (type != Type::variant) return has_null(type);
  return std::ranges::any_of(fields, [&](const Field& branch) { return has_null(branch.schema->type); });
}

const Schema& Schema::non_null() const {
  if (type != Type::variant) return *this;
  const Schema* only = nullptr;
  for (const Field& branch : fields) {
    if (branch.schema->type == Type::null) continue;
    if (only != nullptr) return *this;
    only = branch.schema;
  }
  return only != nullptr ? *only : *this;
}

Kind Schema::kind() const {
  switch (type) {
    case Type::null:
    case Type::any:
      break;
    case Type::boolean:
      return Kind::boolean;
    case Type::int8:
    case Type::int16:
    case Type::int32:
    case Type::int64:
      return Kind::integer;
    case Type::float32:
    case Type::float64:
      return Kind::real;
    case Type::string:
    case Type::enumeration:
      return Kind::string;
    case Type::bytes:
    case Type::fixed:
      return logical == Logical::decimal ? Kind::decimal : Kind::bytes;
    case Type::array:
      return Kind::array;
    case Type::map:
      return Kind::map;
    case Type::record:
      return Kind::record;
    case Type::variant:
      return Kind::variant;
  }
  return Kind::null;
}

std::string_view type_name(Type type) {
  static constexpr std::string_view kNames[] = {"null",    "boolean", "int8",   "int16", "int32", "int64",
                                                "float32", "float64", "string", "bytes", "fixed", "enum",
                                                "array",   "map",     "record", "union", "any"};
  return kNames[static_cast<size_t>(type)];
}

bool in_range(Type type, int64_t number) {
  if (type == Type::int8) return std::in_range<int8_t>(number);
  if (type == Type::int16) return std::in_range<int16_t>(number);
  return type != Type::int32 || std::in_range<int32_t>(number);
}

const std::string* find_property(const std::vector<Property>& properties, std::string_view name) {
  const auto found = std::ranges::find(properties, name, &Property::name);
  return found == properties.end() ? nullptr : &found->json;
}

Value in_branch(const Schema& variant, size_t branch, Value content, Arena& arena) {
  return content.is_null() || &variant.non_null() != &variant ? content : arena.variant(branch, content);
}

std::optional<size_t> branch_of(const Schema& variant, Value value) {
  const bool plain = &variant.non_null() != &variant;
  if (value.kind() == Kind::variant && !plain) {
    return value.branch() < variant.fields.size() ? std::optional(value.branch()) : std::nullopt;
  }
  for (size_t i = 0; i < variant.fields.size(); ++i) {
    const Schema& branch = *variant.fields[i].schema;
    if (branch.kind() == value.kind() || branch.type == Type::any) return i;
    // An optional type has only one candidate. Whether the value fits it is checked by the caller.
    if (plain && !value.is_null() && branch.type != Type::null) return i;
  }
  return std::nullopt;
}

Schema* SchemaPool::add(Schema schema) {
  return nodes_.emplace_back(std::make_unique<Schema>(std::move(schema))).get();
}

const Schema* SchemaPool::primitive(Type type, Logical logical) {
  for (const Schema* known : primitives_) {
    if (known->type == type && known->logical == logical) return known;
  }
  return primitives_.emplace_back(add({.type = type, .logical = logical}));
}

const Schema* SchemaPool::decimal(int32_t precision, std::optional<int16_t> scale) {
  return add({.type = Type::bytes, .logical = Logical::decimal, .precision = precision, .scale = scale});
}

const Schema* SchemaPool::array(const Schema* element) {
  return add({.type = Type::array, .element = element});
}

const Schema* SchemaPool::map(const Schema* key, const Schema* element) {
  return add({.type = Type::map, .key = key, .element = element});
}

const Schema* SchemaPool::record(std::string name, std::vector<Field> fields) {
  return add({.type = Type::record, .name = std::move(name), .fields = std::move(fields)});
}

const Schema* SchemaPool::optional(const Schema* schema) {
  if (schema->nullable()) return schema;
  const Field null_branch{.schema = primitive(Type::null)};
  if (schema->type != Type::variant)
    return add({.type = Type::variant, .fields = {null_branch, Field{.schema = schema}}});
  Schema* extended = add(*schema);
  extended->fields.push_back(null_branch);  // last, so that the other branches keep their indexes
  return extended;
}

}  // namespace millrace::serde
