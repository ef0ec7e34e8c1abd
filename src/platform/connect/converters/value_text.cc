#include "platform/connect/converters/value_text.h"

#include <bit>

#include "base/strings/utf8.h"
#include "platform/connect/api/members.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/scalar_text.h"

namespace millrace::connect::converters {
namespace {

bool has_items(Value value) {
  return value.kind() == Kind::array || value.kind() == Kind::map || value.kind() == Kind::record;
}

void append_plain(const Schema* schema, Value value, std::string& out) {
  if (value.is_null()) {
    out += "null";
  } else if (value.kind() == Kind::decimal) {
    out += serde::java_decimal_text(value);
  } else if (schema != nullptr) {
    serde::append_scalar(*schema, value, out);
  } else {
    serde::append_scalar({}, value, out);
  }
}

std::optional<int64_t> unix_ms_of(const Schema* schema, Value value) {
  if (schema == nullptr || schema->logical == Logical::none || value.kind() != Kind::integer)
    return std::nullopt;
  return value.as_integer() * (schema->logical == Logical::date ? kMsPerDay : 1);
}

void append_quoted(std::string_view text, std::string& out) {
  out += '"';
  for (const char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  out += '"';
}

}  // namespace

ValueText::ValueText()
    : java_date_(*DatePattern::compile("EEE MMM dd HH:mm:ss zzz y")),
      date_(*DatePattern::compile("yyyy-MM-dd")),
      time_(*DatePattern::compile("HH:mm:ss.SSS'Z'")),
      timestamp_(*DatePattern::compile("yyyy-MM-dd'T'HH:mm:ss.SSS'Z'")) {}

void ValueText::append_java(const Schema* schema, Value value, std::string& out) const {
  if (schema != nullptr) schema = &required(*schema);
  if (const auto ms = unix_ms_of(schema, value)) return java_date_.append(*ms, cctz::utc_time_zone(), out);
  if (!has_items(value)) return append_plain(schema, value, out);
  const Kind kind = value.kind();
  out += kind == Kind::record ? "Struct{" : kind == Kind::map ? "{" : "[";
  const size_t start = out.size();
  for (size_t i = 0; i < value.items().size(); ++i) {
    if (kind == Kind::record) {
      if (value[i].is_null()) continue;
      out.append(out.size() > start ? "," : "").append(schema->fields[i].name).append("=");
    } else if (i > 0) {
      out += kind == Kind::map && i % 2 == 1 ? "=" : ", ";
    }
    append_java(item_schema(schema, kind, i), value[i], out);
  }
  out += kind == Kind::array ? ']' : '}';
}

void ValueText::append_header(const Schema* schema, Value value, std::string& out, bool nested) const {
  if (schema != nullptr) schema = &required(*schema);
  const Kind kind = value.kind();
  if (const auto ms = unix_ms_of(schema, value)) {
    const Logical logical = schema->logical;
    const DatePattern* pattern = &timestamp_;
    if (logical == Logical::date) pattern = &date_;
    if (logical == Logical::time_millis) pattern = &time_;
    pattern->append(*ms, cctz::utc_time_zone(), out);
  } else if (nested && kind == Kind::string) {
    append_quoted(value.as_string(), out);
  } else if (nested && kind == Kind::bytes) {
    append_plain(schema, value, out.append("\""));
    out += '"';
  } else if (!has_items(value)) {
    append_plain(schema, value, out);
  } else {
    out += kind == Kind::array ? '[' : '{';
    for (size_t i = 0; i < value.items().size(); ++i) {
      if (i > 0) out += kind == Kind::map && i % 2 == 1 ? ':' : ',';
      if (kind == Kind::record) {
        append_quoted(schema->fields[i].name, out);
        out += ':';
      }
      append_header(item_schema(schema, kind, i), value[i], out, true);
    }
    out += kind == Kind::array ? ']' : '}';
  }
}

HeaderParser::HeaderParser(Schemas& schemas)
    : json_(serde::schemaless_json_decoder()),
      string_(schemas.primitive(Type::string)),
      boolean_(schemas.primitive(Type::boolean)),
      times_{{schemas.timestamp(), &text_.timestamp_},
             {schemas.date(), &text_.date_},
             {schemas.time(), &text_.time_}} {
  for (const Type type : {Type::int8, Type::int16, Type::int32, Type::int64, Type::float32, Type::float64})
    numbers_.push_back(schemas.primitive(type));
  numbers_.push_back(schemas.decimal(0));
}

Datum HeaderParser::parse(std::string_view text, Arena& arena) {
  const auto is_exact = [&](const Schema* schema, Value value) {
    again_.clear();
    text_.append_header(schema, value, again_);
    return again_ == text;
  };
  if (text == "true" || text == "false") return {boolean_, Value::boolean(text == "true")};
  if (text.starts_with('[') || text.starts_with('{')) {
    if (const auto value = json_->decode(as_bytes(text), arena); value && is_exact(nullptr, *value))
      return {nullptr, *value};
  }
  if (text.empty() || text.find_first_not_of("0123456789-.:ETZ") != text.npos)
    return {string_, Value::string(text)};
  for (const Schema* schema : numbers_) {
    if (const auto value = serde::scalar_from_text(*schema, text, arena); value && is_exact(schema, *value))
      return {schema, *value};
  }
  for (const auto& [schema, pattern] : times_) {
    const Result<int64_t> ms = pattern->parse(text, 0);
    if (!ms) continue;
    const Value value = Value::integer(schema->logical == Logical::date ? *ms / kMsPerDay : *ms);
    if (is_exact(schema, value)) return {schema, value};
  }
  return {string_, Value::string(text)};
}

std::string_view repaired_utf8(ByteView bytes, Arena& arena) {
  if (is_utf8(bytes)) return as_text(bytes);
  std::string out;
  for (size_t size = 0; !bytes.empty(); bytes = bytes.subspan(size)) {
    const uint8_t first = bytes[0];
    const bool is_lead = first >= 0xc2 && first <= 0xf4;
    const size_t wanted = is_lead ? static_cast<size_t>(std::countl_one(first)) : 1;
    // The second byte excludes overlong forms and what lies beyond U+10FFFF.
    int low = 0x80;
    if (first == 0xe0) low = 0xa0;
    if (first == 0xf0) low = 0x90;
    int high = first == 0xf4 ? 0x8f : 0xbf;
    for (size = 1; size < std::min(wanted, bytes.size()) && bytes[size] >= low && bytes[size] <= high;
         ++size) {
      low = 0x80;
      high = 0xbf;
    }
    out += is_utf8(bytes.first(size)) ? as_text(bytes.first(size)) : "\xef\xbf\xbd";
  }
  return arena.string(out).as_string();
}

}  // namespace millrace::connect::converters
