#include <fmt/core.h>

#include <map>
#include <nlohmann/json.hpp>

#include "platform/serde/json_codec.h"
#include "platform/serde/json_document.h"
#include "platform/serde/json_schema/annotations.h"
#include "platform/serde/json_schema/model.h"

namespace millrace::serde::json_schema {
namespace {

// Deeper types go to "definitions", so that the text stays within the nesting that parsers accept.
constexpr int kInlineDepthMax = 32;

void add_keywords(const std::vector<Property>& properties, Json& json) {
  for (const Property& property : properties) {
    auto value = parse_json(property.json);
    if (value && is_kept_as_property(property.name)) json[property.name] = std::move(*value);
  }
}

void add_parameter(const char* key, int64_t number, Json& json) {
  Json& parameters = json["connect.parameters"];
  if (!parameters.is_object()) parameters = Json::object();
  parameters[key] = std::to_string(number);
}

void describe_scalar(const Schema& schema, Json& json) {
  const Kind kind = schema.kind();
  const bool is_decimal = kind == Kind::decimal;
  const Type type = is_decimal ? Type::bytes : schema.type;
  json["type"] = kind == Kind::real || is_decimal ? "number"
                 : kind == Kind::integer          ? "integer"
                 : kind == Kind::boolean          ? "boolean"
                 : kind == Kind::null             ? "null"
                                                  : "string";
  if (type >= Type::int8 && kind != Kind::string)
    json["connect.type"] = std::string(type_name(type == Type::fixed ? Type::bytes : type));
  if (type == Type::fixed) add_parameter(kSizeParameter, schema.size, json);
  if (is_decimal && schema.scale) add_parameter(kScaleParameter, *schema.scale, json);
  if (is_decimal && schema.precision > 0) add_parameter(kPrecisionParameter, schema.precision, json);
  for (const Field& symbol : schema.fields) json["enum"].push_back(symbol.name);
  for (const LogicalAnnotation& known : kLogicalAnnotations) {
    if (known.logical == schema.logical && known.type == type)
      json[std::string(known.keyword)] = std::string(known.value);
  }
}

class ModelWriter {
 public:
  Json run(const Schema& root) {
    for (std::vector<const Schema*> open{&root}; !open.empty();) {
      const Schema* schema = open.back();
      open.pop_back();
      if (!schema || ++uses_[schema] > 1) continue;
      open.insert(open.end(), {schema->key, schema->element});
      for (const Field& field : schema->fields) open.push_back(field.schema);
    }
    uris_[&root] = "#";
    Json json = describe(root, 0);
    for (size_t i = 0; i < definitions_.size(); ++i)
      json["definitions"][fmt::format("type{}", i)] = describe(*definitions_[i], 0);
    return json;
  }

 private:
  Json use(const Schema& schema, int depth) {
    const bool is_composite = schema.element || !schema.fields.empty();
    if (!is_composite || (uses_[&schema] == 1 && depth < kInlineDepthMax)) return describe(schema, depth + 1);
    const auto [entry, is_new] =
        uris_.try_emplace(&schema, fmt::format("#/definitions/type{}", definitions_.size()));
    if (is_new) definitions_.push_back(&schema);
    return {{"$ref", entry->second}};
  }

  Json describe(const Schema& schema, int depth) {
    Json json = Json::object();
    if (!schema.name.empty()) json["title"] = schema.name;
    if (schema.doc) json["description"] = *schema.doc;
    add_keywords(schema.properties, json);
    if (schema.type == Type::record) {
      describe_record(schema, depth, json);
    } else if (schema.type == Type::map) {
      describe_map(schema, depth, json);
    } else if (schema.type == Type::array) {
      json["type"] = "array";
      json["items"] = use(*schema.element, depth);
    } else if (schema.type == Type::variant) {
      // Unless the type is merely optional, a value can fit several branches, which oneOf would refuse.
      Json& branches = json[schema.non_null().type == Type::variant ? "anyOf" : "oneOf"] = Json::array();
      for (const Field& branch : schema.fields) branches.push_back(use(*branch.schema, depth));
    } else if (schema.type != Type::any) {
      describe_scalar(schema, json);
    }
    return json;
  }

  void describe_map(const Schema& map, int depth, Json& json) {
    json["connect.type"] = "map";
    if (map.key->type == Type::string) {
      json["type"] = "object";
      json["additionalProperties"] = use(*map.element, depth);
    } else {
      json["type"] = "array";
      json["items"] = {{"type", "array"},
                       {"items", Json::array({use(*map.key, depth), use(*map.element, depth)})}};
    }
  }

  void describe_record(const Schema& record, int depth, Json& json) {
    json["type"] = "object";
    json["properties"] = Json::object();
    for (const Field& field : record.fields) {
      Json property = use(field.omit_null ? field.schema->non_null() : *field.schema, depth);
      property["connect.index"] = &field - record.fields.data();
      if (field.doc) property["description"] = *field.doc;
      if (std::string text; field.default_value && append_json(*field.schema, *field.default_value, text)) {
        if (auto value = parse_json(text)) property["default"] = std::move(*value);
      }
      add_keywords(field.properties, property);
      json["properties"][field.name] = std::move(property);
      if (!field.schema->nullable()) json["required"].push_back(field.name);
    }
    json["additionalProperties"] = false;  // otherwise no later version could add a field
  }

  std::map<const Schema*, size_t> uses_;
  std::map<const Schema*, std::string> uris_;
  std::vector<const Schema*> definitions_;
};

}  // namespace

std::string from_model(const Schema& schema) {
  return dump_json(ModelWriter().run(schema));
}

}  // namespace millrace::serde::json_schema
