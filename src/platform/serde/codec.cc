#include "platform/serde/codec.h"

#include <fmt/format.h>

#include "base/strings/text.h"

namespace millrace::serde {

Error type_mismatch(const Schema& expected, std::string_view found) {
  std::string type(expected.logical == Logical::decimal ? "decimal" : type_name(expected.type));
  if (!expected.name.empty()) type.append(" ").append(bounded_text(expected.name));
  return {ErrorCode::invalid_record, fmt::format("expected {}, found {}", type, bounded_text(found))};
}

Error in_field(std::string_view name, Error error) {
  std::string_view rest = error.message;
  const bool nested = take_prefix(rest, "field ");
  return {error.code, fmt::format("field {}{}{}", bounded_text(name), nested ? "." : ": ", rest)};
}

Status check_shape(const Schema& schema, Value value) {
  if (value.kind() != schema.kind()) {
    if (schema.type == Type::any) return {};
    return type_mismatch(schema, kind_name(value.kind()));
  }
  if (value.kind() == Kind::integer && !in_range(schema.type, value.as_integer())) {
    return type_mismatch(schema, std::to_string(value.as_integer()));
  }
  if (schema.type == Type::fixed && value.kind() == Kind::bytes && value.as_bytes().size() != schema.size) {
    return type_mismatch(schema, fmt::format("{} bytes instead of {}", value.as_bytes().size(), schema.size));
  }
  if (schema.type == Type::record && value.items().size() != schema.fields.size()) {
    return type_mismatch(schema,
                         fmt::format("{} fields instead of {}", value.items().size(), schema.fields.size()));
  }
  return {};
}

}  // namespace millrace::serde
