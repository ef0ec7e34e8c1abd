// The schema that is made from the columns of an Encoding. As in ksqlDB, the columns become a schema of Connect, and
// Connect's converters write its text, so a query can continue a subject of ksqlDB without a new version.

#include <set>

#include "base/strings/text.h"
#include "platform/connect/converters/registry_schemas.h"
#include "platform/serde/avro/names.h"
#include "platform/sql/formats/encoding.h"
#include "platform/sql/formats/foreign_schema.h"

namespace millrace::sql {
namespace {

/// Makes Connect's schemas from SQL types. Everything below the root is optional.
class ConnectSchemas {
 public:
  explicit ConnectSchemas(serde::Format format) : format_(format) {}

  /// In Avro, a record or a map is called `name`, and the names of its parts begin with that.
  serde::Schema required(const SqlType& type, const std::string& name, bool is_union = false) {
    if (!type.is_nested()) return scalar(type);
    if (type.id() == TypeId::array)
      return {.type = serde::Type::array, .element = optional(type.element(), name)};
    serde::Schema schema{.type = type.id() == TypeId::map ? serde::Type::map : serde::Type::record};
    if (format_ == serde::Format::avro) schema.name = unused_name(name);
    if (type.id() == TypeId::map) {
      schema.key = optional(type.key(), schema.name + "_MapKey");
      schema.element = optional(type.element(), schema.name + "_MapValue");
      return schema;
    }
    for (const SqlField& field : type.fields()) {
      const bool takes_any_name = format_ == serde::Format::json_schema;
      schema.fields.push_back({.name = takes_any_name ? field.name : serde::avro::legal_name(field.name),
                               .schema = optional(field.type, schema.name + "_" + field.name, is_union)});
    }
    return schema;
  }

  /// `is_branch`: of a union of JSON Schema, in which there is no other union.
  const serde::Schema* optional(const SqlType& type, const std::string& name, bool is_branch = false) {
    const bool is_union = format_ == serde::Format::json_schema && !is_branch && is_json_union(type);
    serde::Schema schema = required(type, name, is_union);
    if (is_union) schema.name = connect::converters::kJsonUnionName;
    return schemas_.optional(schemas_.add(std::move(schema)));
  }

 private:
  serde::Schema scalar(const SqlType& type) {
    if (type.id() == TypeId::decimal)
      return *schemas_.decimal(static_cast<int16_t>(type.scale()), type.precision());
    if (type.id() == TypeId::date) return *schemas_.date();
    if (type.id() == TypeId::time) return *schemas_.time();
    if (type.id() == TypeId::timestamp) return *schemas_.timestamp();
    if (type.id() == TypeId::null) return {.type = serde::Type::string};
    serde::SchemaPool pool;
    return {.type = type.to_schema(pool)->non_null().type};
  }

  /// The column A_B and the field A->B want the same name.
  std::string unused_name(std::string_view wanted) {
    std::string name;
    while (!wanted.empty())
      name.append(name.empty() ? "" : ".").append(serde::avro::legal_name(take_until(wanted, '.')));
    while (!names_.insert(name).second) name += '_';
    return name;
  }

  const serde::Format format_;
  connect::Schemas schemas_;
  std::set<std::string> names_;
};

}  // namespace

Result<NewSchema> Encoding::generate_schema() const {
  NewSchema schema{.subject = subject, .format = registry_format().value_or(serde::Format::protobuf)};
  const bool is_protobuf = schema.format == serde::Format::protobuf;
  ConnectSchemas schemas(schema.format);
  serde::Schema root =
      schema.format == serde::Format::json_schema && !wrapped
          ? *schemas.optional(type(), schema_name)
          : schemas.required(is_protobuf ? SqlType::structure(columns) : type(), schema_name);
  connect::set_version(root, std::nullopt);
  // The converter numbers the messages without a name, and a name like its own could be given twice.
  if (is_protobuf && !schema_name.starts_with("ConnectDefault")) root.name = schema_name;

  const Result<std::string> text =
      connect::converters::export_schema(schema.format, root,
                                         {.optional_for_nullables = nulls == ProtobufNulls::optional,
                                          .wrapper_for_nullables = nulls == ProtobufNulls::wrapper,
                                          .for_sql = true});
  if (!text) return Error(ErrorCode::invalid_argument, text.error().message);
  TRY_ASSIGN(const serde::ParsedSchemaPtr parsed, serde::parse_schema(schema.format, *text));
  schema.text = parsed->canonical_text();
  return schema;
}

}  // namespace millrace::sql
