// The Parsing Canonical Form of the Avro specification, which includes imported types. Tests compare parsed schemas
// by it.
#pragma once

#include <fmt/format.h>

#include <set>
#include <variant>

#include "platform/serde/avro/names.h"
#include "platform/serde/json/codec.h"

namespace millrace::serde::avro {

/// Text, or a type that is still to be written.
using CanonicalPiece = std::variant<std::string, const Schema*>;

inline std::vector<CanonicalPiece> canonical_pieces(const Schema& schema) {
  const std::string_view keyword = keyword_of(schema.type);
  if (schema.element != nullptr) {
    return {fmt::format(R"({{"type":"{}","{}":)", keyword, schema.type == Type::array ? "items" : "values"),
            schema.element, "}"};
  }
  const std::string head = fmt::format(R"({{"name":"{}","type":"{}")", schema.name, keyword);
  if (schema.type == Type::fixed) return {fmt::format(R"({},"size":{}}})", head, schema.size)};
  const bool is_union = schema.type == Type::variant, is_record = schema.type == Type::record;
  std::vector<CanonicalPiece> pieces = {is_union ? "["
                                                 : head + (is_record ? R"(,"fields":[)" : R"(,"symbols":[)")};
  for (const Field& field : schema.fields) {
    if (pieces.size() > 1) pieces.emplace_back(",");
    if (is_record) {
      pieces.insert(pieces.end(), {fmt::format(R"({{"name":"{}","type":)", field.name), field.schema, "}"});
    } else if (is_union) {
      pieces.emplace_back(field.schema);
    } else {
      pieces.emplace_back(fmt::format("\"{}\"", field.name));
    }
  }
  pieces.emplace_back(is_union ? "]" : "]}");
  return pieces;
}

// Not recursive: a chain of imported types can be of any length.
inline std::string parsing_canonical_form(const Schema& schema) {
  std::string out;
  std::set<std::string_view> defined;
  std::vector<CanonicalPiece> stack = {&schema};
  while (!stack.empty()) {
    const CanonicalPiece piece = std::move(stack.back());
    stack.pop_back();
    if (const auto* text = std::get_if<std::string>(&piece)) {
      out += *text;
      continue;
    }
    const Schema& type = *std::get<const Schema*>(piece);
    if (is_named(type.type) ? defined.insert(type.name).second : !primitive_named(label_of(type))) {
      const auto pieces = canonical_pieces(type);
      stack.insert(stack.end(), pieces.rbegin(), pieces.rend());
    } else {
      append_json_string(label_of(type), out);
    }
  }
  return out;
}

}  // namespace millrace::serde::avro
