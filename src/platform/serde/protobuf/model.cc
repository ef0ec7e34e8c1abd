#include "platform/serde/protobuf/model.h"

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/protobuf/descriptors.h"

namespace millrace::serde::protobuf {
namespace {

Property text_property(std::string name, std::string_view text) {
  Property property{std::move(name), ""};
  append_json_string(text, property.json);
  return property;
}

std::vector<Property> option_properties(const File& file, const pb::Message& options) {
  std::vector<Property> properties;
  if (const Result<OptionList> list = list_options(file, options); list.ok()) {
    for (const auto& [name, value] : *list)
      properties.push_back(text_property("protobuf.option." + name, value));
  }
  return properties;
}

// The content of the option (confluent.field_meta) and its siblings, which all have the same number.
struct ConfluentMeta {
  explicit ConfluentMeta(const pb::Message& options) {
    const std::string encoded = options.SerializePartialAsString();
    for (const std::string& meta : strings(encoded, kMetaOptionNumber)) {
      for (const std::string& text : strings(meta, 1)) doc = text;
      for (const std::string& entry : strings(meta, 2)) {
        const std::vector<std::string> keys = strings(entry, 1);
        const std::vector<std::string> values = strings(entry, 2);
        if (!keys.empty() && !values.empty()) params[keys.back()] = values.back();
      }
    }
  }

  // The contents of all fields with this number in an encoded message.
  static std::vector<std::string> strings(const std::string& encoded, int number) {
    pb::UnknownFieldSet fields;
    return fields.ParseFromString(encoded) ? strings_in(fields, number) : std::vector<std::string>();
  }

  std::optional<int16_t> digits(const std::string& key) {
    return parse_integer<int16_t>(params[key], 0, kDecimalDigitsMax);
  }

  std::optional<std::string> doc;
  std::map<std::string, std::string> params;
};

}  // namespace

const Schema* Model::of(const pb::Descriptor& type) {
  const Schema* root = declare(type);
  // A list of unfinished messages instead of a recursion: messages can refer to each other, in chains of any
  // length.
  while (!unfinished_.empty()) {
    const pb::Descriptor& next = *unfinished_.back();
    unfinished_.pop_back();
    Schema& record = *named_[next.full_name()];
    const std::unique_ptr<pb::Message> empty = file_.new_message(next);
    for (int i = 0; i < next.field_count(); ++i) {
      const pb::FieldDescriptor& source = *next.field(i);
      Field& field = record.fields.emplace_back(field_of(source));
      if (source.is_repeated()) {
        field.default_value = source.is_map() ? Value::map({}) : Value::array({});
      } else if (source.has_default_value() || !source.has_presence()) {
        field.default_value = scalar_value(*empty, source, 0, pool_.arena());
      } else if (!source.is_required()) {
        field.default_value = Value();
      }
    }
  }
  return root;
}

const Schema* Model::declare(const pb::Descriptor& type) {
  Schema*& schema = named_[type.full_name()];
  if (schema != nullptr) return schema;
  unfinished_.push_back(&type);
  return schema = pool_.add({.type = Type::record,
                             .name = type.full_name(),
                             .doc = ConfluentMeta(type.options()).doc,
                             .properties = option_properties(file_, type.options())});
}

Field Model::field_of(const pb::FieldDescriptor& field) {
  const ConfluentMeta meta(field.options());
  Field out{.name = std::string(declared_name(field)),
            .number = field.number(),
            .doc = meta.doc,
            .properties = option_properties(file_, field.options())};
  for (const auto& [key, value] : meta.params)
    out.properties.push_back(text_property("protobuf.parameter." + key, value));
  if (field.is_map()) {
    const Schema* key = item_of(*field.message_type()->map_key());
    out.schema = pool_.map(key, item_of(*field.message_type()->map_value()));
    return out;
  }
  out.schema = item_of(field);
  if (field.is_repeated()) out.schema = pool_.array(out.schema);
  if (field.has_presence() && !field.is_required()) out.schema = pool_.optional(out.schema);
  out.properties.push_back(text_property(
      "protobuf.type", field.message_type() ? field.message_type()->full_name() : field.type_name()));
  if (const pb::OneofDescriptor* oneof = field.real_containing_oneof())
    out.properties.push_back(text_property("protobuf.oneof", oneof->name()));
  return out;
}

const Schema* Model::item_of(const pb::FieldDescriptor& field) {
  using F = pb::FieldDescriptor;
  switch (field.cpp_type()) {
    case F::CPPTYPE_BOOL:
      return pool_.primitive(Type::boolean);
    case F::CPPTYPE_INT32:
      return pool_.primitive(Type::int32);
    case F::CPPTYPE_UINT32:
    case F::CPPTYPE_INT64:
      return pool_.primitive(Type::int64);
    case F::CPPTYPE_UINT64:
      return pool_.primitive(Type::int64, Logical::uint64);
    case F::CPPTYPE_FLOAT:
      return pool_.primitive(Type::float32);
    case F::CPPTYPE_DOUBLE:
      return pool_.primitive(Type::float64);
    case F::CPPTYPE_STRING:
      return pool_.primitive(field.type() == F::TYPE_STRING ? Type::string : Type::bytes);
    case F::CPPTYPE_ENUM:
      return enum_of(*field.enum_type());
    default:
      return message_of(field);
  }
}

const Schema* Model::message_of(const pb::FieldDescriptor& field) {
  const pb::Descriptor& type = *field.message_type();
  // Only the built-in definitions are known to have the fields that the codec expects.
  if (!file_.is_built_in(type)) return declare(type);
  const std::string& name = type.full_name();
  if (type.file()->name() == "google/protobuf/wrappers.proto") return item_of(*type.field(0));
  if (name == "google.protobuf.Timestamp") return pool_.primitive(Type::int64, Logical::timestamp_micros);
  if (name == "google.type.Date") return pool_.primitive(Type::int32, Logical::date);
  if (name == "google.type.TimeOfDay") return pool_.primitive(Type::int64, Logical::time_micros);
  if (name != "confluent.type.Decimal") return declare(type);
  ConfluentMeta meta(field.options());
  const int32_t precision = meta.digits("precision").value_or(0);
  return pool_.decimal(precision, meta.digits("scale"));
}

const Schema* Model::enum_of(const pb::EnumDescriptor& type) {
  Schema*& schema = named_[type.full_name()];
  if (schema != nullptr) return schema;
  schema = pool_.add({.type = Type::enumeration,
                      .name = type.full_name(),
                      .doc = ConfluentMeta(type.options()).doc,
                      .properties = option_properties(file_, type.options())});
  for (int i = 0; i < type.value_count(); ++i) {
    const pb::EnumValueDescriptor& value = *type.value(i);
    schema->fields.push_back({.name = value.name(),
                              .number = value.number(),
                              .doc = ConfluentMeta(value.options()).doc,
                              .properties = option_properties(file_, value.options())});
  }
  return schema;
}

}  // namespace millrace::serde::protobuf
