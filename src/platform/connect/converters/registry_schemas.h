// Between Connect's schemas and those of the registry's formats, with the names and annotations of Confluent's
// converters, so that both register the same types and read each other's. docs/guides/connect/converters.md has the
// table. Errors are invalid_record.
#pragma once

#include "platform/connect/converters/mapping.h"
#include "platform/serde/parsed_schema.h"

namespace millrace::connect::converters {

/// The settings that shape a schema. Each is named after its key.
struct SchemaStyle {
  bool connect_meta_data = true;
  bool enhanced = false;  ///< enhanced.avro.schema.support or enhanced.protobuf.schema.support
  bool scrub_invalid_names = false;
  bool optional_for_nullables = false;
  bool wrapper_for_nullables = false;
  bool marks_null_collections = false;  ///< see kNullMarkSuffix; it follows optional.for.nullables
  bool keeps_microseconds = false;      ///< time.precision.mode
  bool struct_for_unions = true;
  bool optional_for_nonrequired = false;
  /// For files; it has no key. Annotations and fixed types are kept, and so are the enums in a union. Inside a
  /// namespace, not all of Avro's libraries find a type that has none, so it is defined again under another name.
  bool for_any_reader = false;
  /// For streaming SQL; it has no key. The parts have ksqlDB's order, and the items of a Protobuf array can be
  /// wrapped. The text decides the schema id, which is in the bytes of each key, so neither form may change.
  bool for_sql = false;
};

inline constexpr std::string_view kAvroDefaultName = "io.confluent.connect.avro.ConnectDefault";
/// The property with the name of a fixed type. Schema::name cannot keep it, because a decimal has Connect's name there.
inline constexpr std::string_view kFixedNameProperty = "connect.fixed.name";
/// The names of Debezium's types start so. A value cannot be understood without its name, so a Protobuf field has that
/// as a parameter if `connect_meta_data` is set. Confluent's converter drops it.
inline constexpr std::string_view kDebeziumTypePrefixes[] = {"io.debezium.time.", "io.debezium.data."};
// Parameters. An enum has one with its name, and one for each symbol after a further dot.
inline constexpr std::string_view kAvroEnumParameter = "io.confluent.connect.avro.Enum";
inline constexpr std::string_view kJsonEnumParameter = "io.confluent.connect.json.Enum";
inline constexpr std::string_view kProtobufEnumParameter = "io.confluent.connect.protobuf.Enum";
inline constexpr std::string_view kProtobufTagParameter = "io.confluent.connect.protobuf.Tag";

/// The text to register. It has not been parsed, so it may have names that the format forbids.
Result<std::string> export_schema(serde::Format format, const Schema& schema, const SchemaStyle& style);

/// Connect's schema for the model of a registered one. Connect has no recursive types and none for any JSON: such a
/// part becomes a string named kJsonTextName.
Result<const Schema*> import_schema(serde::Format format, const Schema& model, const SchemaStyle& style,
                                    Schemas& schemas);

}  // namespace millrace::connect::converters
