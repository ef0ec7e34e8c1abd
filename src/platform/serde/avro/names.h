// Avro's names for types and logical types (specification 1.12).
#pragma once

#include "platform/serde/schema.h"

namespace millrace::serde::avro {

/// The members of a type and of a field that are not copied to its properties.
inline constexpr std::string_view kTypeAttributes[] = {"type",   "name",    "namespace", "doc",    "aliases",
                                                       "fields", "symbols", "items",     "values", "size"};
inline constexpr std::string_view kFieldAttributes[] = {"name", "type", "doc", "aliases", "order"};

/// Java accepts letters of all scripts, so all characters beyond ASCII pass.
inline bool is_name_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         (c & 0x80) != 0;
}

/// `name` with '_' for each character that Avro forbids in a name. The result is also a Protobuf identifier.
std::string legal_name(std::string_view name);

/// "int", "record", "union", ...
std::string_view keyword_of(Type type);
std::optional<Type> primitive_named(std::string_view keyword);

/// Empty for Logical::none.
std::string_view keyword_of(Logical logical);
/// Logical::none if the keyword is unknown or is not defined for the type of `schema`.
Logical logical_named(std::string_view keyword, const Schema& schema);

inline bool is_named(Type type) {
  return type == Type::record || type == Type::enumeration || type == Type::fixed;
}
/// The full name or the keyword. It identifies a branch of a union.
inline std::string_view label_of(const Schema& schema) {
  return is_named(schema.type) ? std::string_view(schema.name) : keyword_of(schema.type);
}

inline std::string_view simple_name(std::string_view full_name) {
  return full_name.substr(full_name.rfind('.') + 1);
}
inline std::string_view namespace_of(std::string_view full_name) {
  const size_t dot = full_name.rfind('.');
  return full_name.substr(0, dot == full_name.npos ? 0 : dot);
}

}  // namespace millrace::serde::avro
