#include "platform/serde/avro/from_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/text.h"
#include "platform/serde/avro/json_encoding.h"
#include "platform/serde/avro/names.h"
#include "platform/serde/avro/printer.h"
#include "platform/serde/decimal.h"

namespace millrace::serde::avro {

namespace {

/// Replaces the properties that would collide with Avro's attributes by `own`.
void merge_properties(std::vector<Property>& properties, const std::vector<Property>& own) {
  std::erase_if(properties, [&](const Property& property) {
    return std::ranges::count(kTypeAttributes, std::string_view(property.name)) > 0 ||
           property.name == "default" || find_property(own, property.name) != nullptr;
  });
  properties.insert(properties.begin(), own.begin(), own.end());
}

std::vector<Property> type_properties(const Schema& model) {
  std::vector<Property> own;
  if (model.type == Type::int8 || model.type == Type::int16)
    own.push_back({"connect.type", fmt::format("\"{}\"", type_name(model.type))});
  if (!keyword_of(model.logical).empty())
    own.push_back({"logicalType", fmt::format("\"{}\"", keyword_of(model.logical))});
  if (model.scale) {
    own.push_back({"precision", std::to_string(model.precision > 0 ? model.precision : kDecimalDigitsMax)});
    own.push_back({"scale", std::to_string(*model.scale)});
  }
  return own;
}

/// Copies a Schema into the form that the parser produces.
class ModelTranslator {
 public:
  explicit ModelTranslator(std::string_view name) : default_name_(name) {}

  Result<std::string> text_of(const Schema& model) {
    TRY_ASSIGN(document_.root, translate(model, 0));
    std::string text = registry_text(document_);
    TRY(parse_document(text));
    return text;
  }

 private:
  static constexpr size_t kTypesMax = 100'000;

  static Error lacks(std::string_view what) {
    return {ErrorCode::invalid_argument, fmt::format("Avro has no {}", what)};
  }

  Result<Schema*> translate(const Schema& model, int depth) {
    if (const auto found = named_.find(&model); found != named_.end()) return found->second;
    types_ += 1 + model.fields.size();
    if (depth > kValueDepthMax || types_ > kTypesMax)
      return Error(ErrorCode::limit_exceeded, "the schema is too deep or too large");
    if (model.type == Type::any) return lacks("values without a schema");
    if (model.key != nullptr && model.key->non_null().kind() != Kind::string)
      return lacks("map keys other than strings");
    if (model.logical == Logical::decimal && model.scale.value_or(-1) < 0)
      return lacks("decimals with a variable or negative scale");
    Schema& schema = *document_.pool.add(model);
    if (model.type == Type::int8 || model.type == Type::int16) schema.type = Type::int32;
    if (model.type != Type::enumeration) schema.default_value.reset();
    merge_properties(schema.properties, type_properties(model));
    if (is_named(model.type)) {
      schema.name = unique_name(model.name.empty() ? default_name_ : model.name);
      named_[&model] = &schema;
    }
    if (model.element != nullptr) {
      TRY_ASSIGN(schema.element, translate(*model.element, depth + 1));
    }
    if (model.type == Type::enumeration) return &schema;
    for (Field& field : schema.fields) {
      if (model.type == Type::variant) {
        TRY_ASSIGN(field.schema, translate(*field.schema, depth + 1));
      } else if (const Status status = translate_field(field, depth + 1); !status) {
        return in_field(field.name, status.error());
      }
    }
    return &schema;
  }

  Status translate_field(Field& field, int depth) {
    const Schema& model = *field.schema;
    const Value fallback = field.default_value.value_or(Value());
    TRY_ASSIGN(Schema * type, translate(model, depth));
    // Before Avro 1.12, the default had to be of the first branch.
    if (&model.non_null() != &model && (model.fields[0].schema->type == Type::null) != fallback.is_null())
      std::ranges::reverse(type->fields);
    std::vector<Property> own;
    if (field.default_value || model.nullable()) {
      own.push_back({"default", ""});
      TRY(write_default(model, fallback, own[0].json));
    }
    merge_properties(field.properties, own);
    field.schema = type;
    field.name = legal_name(field.name);
    return {};
  }

  std::string unique_name(std::string_view wanted) {
    std::string base;
    while (!wanted.empty()) base.append(base.empty() ? "" : ".").append(legal_name(take_until(wanted, '.')));
    std::string name = base;
    while (!uses_.try_emplace(name, 1).second) name = base + std::to_string(++uses_[base]);
    return name;
  }

  const std::string default_name_;
  Document document_;
  std::map<const Schema*, Schema*> named_;
  std::map<std::string, int> uses_;  // of names
  size_t types_ = 0;
};

}  // namespace

std::string legal_name(std::string_view name) {
  std::string legal(name.empty() || (name[0] >= '0' && name[0] <= '9') ? "_" : "");
  for (const char c : name) legal += is_name_character(c) ? c : '_';
  return legal;
}

Result<std::string> schema_text_from_model(const Schema& model, std::string_view name) {
  return ModelTranslator(name).text_of(model);
}

}  // namespace millrace::serde::avro
