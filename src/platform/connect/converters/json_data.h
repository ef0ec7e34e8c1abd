// Connect's values as JSON, and its schemas as the "schema" member of JsonConverter's envelope.
#pragma once

#include "platform/connect/converters/mapping.h"

namespace millrace::connect::converters {

struct JsonStyle {
  bool numeric_decimals = false;  ///< else the unscaled bytes in base64
  bool replace_null = false;      ///< see kReplaceNull
  /// As JsonSchemaConverter: the entries of a map are {"key":..,"value":..} instead of pairs, and a union is its content.
  bool json_schema = false;
};

inline constexpr service::Option kDecimalFormat{
    .name = "decimal.format",
    .type = service::OptionType::choice,
    .default_value = "BASE64",
    .allowed = "BASE64,NUMERIC",
    .doc = "How a Decimal is written: its unscaled bytes in base64, or as a number. Both are read."};

/// From kDecimalFormat and kReplaceNull.
JsonStyle json_style_of(const service::Options& options);

/// `schema` may be null. Error: invalid_record.
Status append_json_value(const Schema* schema, Value value, JsonStyle style, std::string& out);
Status append_json_schema(const Schema& schema, JsonStyle style, std::string& out);

/// Reads JSON of a known type. A value that does not fit is an error. An absent field has its default.
class JsonReader {
 public:
  /// `written` describes the JSON, and `schema` is Connect's; they may be the same, and must outlive the result.
  static Result<JsonReader> make(const Schema& written, const Schema& schema, bool replace_null);

  /// The result may refer to `json`.
  Result<Datum> read(ByteView json, Arena& arena);

 private:
  const Schema* schema_ = nullptr;
  serde::SchemaPool pool_;
  std::unique_ptr<serde::Decoder> decoder_;
  Mapping mapping_;
};

/// The reverse of append_json_schema(). Error: invalid_record.
Result<const Schema*> parse_json_schema_member(std::string_view json, Schemas& schemas);

}  // namespace millrace::connect::converters
