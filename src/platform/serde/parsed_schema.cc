#include "platform/serde/parsed_schema.h"

#include <fmt/format.h>

namespace millrace::serde {

std::string_view format_name(Format format) {
  if (format == Format::avro) return "AVRO";
  return format == Format::protobuf ? "PROTOBUF" : "JSON";
}

std::optional<Format> format_from_name(std::string_view name) {
  for (const Format format : {Format::avro, Format::protobuf, Format::json_schema}) {
    if (format_name(format) == name) return format;
  }
  return std::nullopt;
}

Result<ParsedSchemaPtr> parse_schema(Format format, std::string_view text,
                                     std::span<const Reference> references) {
  size_t size = text.size();
  for (const Reference& reference : references) size += reference.text.size();
  if (size > kSchemaBytesMax) {
    return Error(
        ErrorCode::limit_exceeded,
        fmt::format("the schema and its references have {} bytes; the limit is {}", size, kSchemaBytesMax));
  }
  if (format == Format::avro) return parse_avro(text, references);
  return format == Format::protobuf ? parse_protobuf(text, references) : parse_json_schema(text, references);
}

}  // namespace millrace::serde
