#include "platform/connectors/neo4j/typed_json.h"

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/connectors/formats/record_json.h"
#include "platform/serde/decimal.h"
#include "platform/serde/scalar_text.h"
#include "security/crypto.h"

namespace millrace::connectors::neo4j {
namespace {

using serde::Kind;
using serde::Logical;

Status append_leaf(std::string_view type, std::string_view text, std::string& out) {
  append_json_string(text, out.append(R"({"$type":")").append(type).append(R"(","_value":)"));
  out += '}';
  return {};
}

Status append_number(connect::Datum datum, std::string& out) {
  std::string text;
  if (datum.value.kind() == Kind::real) {
    serde::append_real(datum.value.as_real(),
                       datum.schema != nullptr ? datum.schema->type : serde::Type::float64, text);
    return append_leaf("Float", text, out);
  }
  if (datum.value.kind() == Kind::decimal) {
    text = serde::decimal_to_text(datum.value);
    if (parse_integer(text)) return append_leaf("Integer", text, out);
    if (serde::fits_double(text) || serde::is_printed_double(datum.schema, datum.value))
      return append_leaf("Float", text, out);
    return Error(ErrorCode::invalid_record,
                 "Neo4j would round this number; use the transform Cast to choose string or float64");
  }
  const Logical logical = datum.schema != nullptr ? connect::logical_of(*datum.schema) : Logical::none;
  if (logical == Logical::none) return append_leaf("Integer", std::to_string(datum.value.as_integer()), out);
  text = iso_text(logical, datum.value.as_integer());
  if (text.empty()) return Error(ErrorCode::invalid_record, "the time is not within a day");
  using enum connect::TimeType::Kind;
  const std::optional<connect::TimeType> time = connect::time_type_of(logical);
  return append_leaf(!time                       ? "Date"
                     : time->kind == time_of_day ? "LocalTime"
                     : time->kind == instant     ? "OffsetDateTime"
                                                 : "LocalDateTime",
                     text, out);
}

Status append_parts(connect::Datum whole, std::string& out, int depth) {
  const Kind kind = whole.value.kind();
  out += kind == Kind::array ? kListStart : kMapStart;
  for (size_t i = 0; i < whole.value.items().size(); ++i) {
    if (i > 0) out += ',';
    std::string name = kind == Kind::record ? whole.schema->fields[i].name : "";
    if (kind == Kind::map) {
      const connect::Datum key = part_at(whole, i++);
      if (key.value.kind() == Kind::string) name = key.value.as_string();
      if (key.value.kind() != Kind::string) TRY(append_plain_json(key, name));
    }
    if (kind != Kind::array) out.append(json_quoted(name)) += ':';
    if (Status status = append_typed(part_at(whole, i), out, depth + 1); !status)
      return name.empty() ? status : serde::in_field(bounded_text(name), status.error());
  }
  out += kind == Kind::array ? "]}" : "}}";
  return {};
}

}  // namespace

Status append_typed(connect::Datum datum, std::string& out, int depth) {
  TRY(enter_part(datum, depth, out.size()));
  switch (datum.value.kind()) {
    case Kind::null:
      out += R"({"$type":"Null","_value":null})";
      return {};
    case Kind::boolean:
      out.append(R"({"$type":"Boolean","_value":)").append(datum.value.as_boolean() ? "true}" : "false}");
      return {};
    case Kind::integer:
    case Kind::real:
    case Kind::decimal:
      return append_number(datum, out);
    case Kind::string:
      return append_leaf("String", datum.value.as_string(), out);
    case Kind::bytes:
      return append_leaf("Base64", security::to_base64(datum.value.as_bytes()), out);
    default:
      return append_parts(datum, out, depth);
  }
}

}  // namespace millrace::connectors::neo4j
