#include "platform/connect/libraries/c_values.h"

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connect/api/members.h"
#include "platform/connect/converters/json_data.h"
#include "platform/serde/decimal.h"

namespace millrace::connect {
namespace {

using converters::bad_record;

millrace_connect_value c_text(uint32_t kind, std::string_view text) {
  return millrace_connect_text(kind, text.data(), text.size());
}

millrace_connect_value c_value_of(const serde::Schema* optional, serde::Value value, serde::Arena& arena) {
  using serde::Kind;
  const serde::Schema* schema = optional == nullptr ? nullptr : &optional->non_null();
  if (value.kind() == Kind::boolean) return {MILLRACE_CONNECT_BOOLEAN, 0, {value.as_boolean() ? 1 : 0}};
  if (value.kind() == Kind::integer) return {MILLRACE_CONNECT_INTEGER, 0, {value.as_integer()}};
  if (value.kind() == Kind::real) return {MILLRACE_CONNECT_REAL, 0, {.real = value.as_real()}};
  if (value.kind() == Kind::string) return c_text(MILLRACE_CONNECT_STRING, value.as_string());
  if (value.kind() == Kind::bytes) return c_text(MILLRACE_CONNECT_BYTES, value.as_string());
  if (value.kind() == Kind::decimal)
    return c_text(MILLRACE_CONNECT_DECIMAL, arena.string(serde::decimal_to_text(value)).as_string());
  const bool is_struct = value.kind() == Kind::record && schema != nullptr;
  if (!is_struct && value.kind() != Kind::array && value.kind() != Kind::map) return {};
  const size_t size = value.items().size() * (is_struct ? 2 : 1);
  auto* items = c_array<millrace_connect_value>(arena, size);
  for (size_t i = 0; i < value.items().size(); ++i) {
    if (is_struct) {
      items[2 * i] = c_text(MILLRACE_CONNECT_STRING, schema->fields[i].name);
      items[2 * i + 1] = c_value_of(schema->fields[i].schema, value[i], arena);
    } else {
      items[i] = c_value_of(item_schema(schema, value.kind(), i), value[i], arena);
    }
  }
  return {value.kind() == Kind::array ? uint32_t{MILLRACE_CONNECT_ARRAY} : uint32_t{MILLRACE_CONNECT_MAP},
          size,
          {.items = items}};
}

class CValueReader {
 public:
  explicit CValueReader(serde::Arena& arena) : arena_(arena) {}

  Result<serde::Value> read(const serde::Schema* optional, const millrace_connect_value& given,
                            int depth = 0) {
    constexpr size_t kSizeMax = 64 << 20;
    const bool has_size = given.kind >= MILLRACE_CONNECT_STRING;
    bytes_ += sizeof(serde::Value);
    if (depth > serde::kValueDepthMax || (has_size && given.size > kSizeMax) || bytes_ > kSizeMax)
      return bad_record("the plug-in's value is too large or too deep");
    if (has_size && given.size > 0 && given.as.text == nullptr)
      return bad_record("the plug-in's value points to NULL");
    bytes_ += has_size ? given.size : 0;
    if (given.kind == MILLRACE_CONNECT_NULL && (optional == nullptr || optional->nullable()))
      return serde::Value();
    const serde::Schema* schema = optional == nullptr ? nullptr : &optional->non_null();
    TRY_ASSIGN(const serde::Value value, content(schema, given, depth));
    if (schema == nullptr) return value;
    TRY(serde::check_shape(*schema, value));
    return value.kind() == serde::Kind::decimal ? serde::fit_decimal(*schema, value, arena_) : value;
  }

 private:
  Result<serde::Value> content(const serde::Schema* schema, const millrace_connect_value& given, int depth) {
    const auto text = [&] { return std::string_view(given.as.text, given.size); };
    switch (given.kind) {
      case MILLRACE_CONNECT_NULL:
        return serde::Value();
      case MILLRACE_CONNECT_BOOLEAN:
        return serde::Value::boolean(given.as.integer != 0);
      case MILLRACE_CONNECT_INTEGER:
        return serde::Value::integer(given.as.integer);
      case MILLRACE_CONNECT_REAL:
        return serde::Value::real(given.as.real);
      case MILLRACE_CONNECT_STRING:
        if (!is_utf8(as_bytes(text()))) return bad_record("the plug-in's string is not UTF-8");
        return arena_.string(text());
      case MILLRACE_CONNECT_BYTES:
        return arena_.bytes(as_bytes(text()));
      case MILLRACE_CONNECT_DECIMAL:
        return serde::decimal_from_text(text(), arena_);
      case MILLRACE_CONNECT_ARRAY:
      case MILLRACE_CONNECT_MAP:
        return elements(schema, given, depth + 1);
      default:
        return bad_record("the plug-in's value has the unknown kind {}", given.kind);
    }
  }

  Result<serde::Value> elements(const serde::Schema* schema, const millrace_connect_value& given, int depth) {
    const bool is_map = given.kind == MILLRACE_CONNECT_MAP;
    if (is_map && given.size % 2 != 0) return bad_record("the plug-in's map has a key without a value");
    if (is_map && schema != nullptr && schema->type == serde::Type::record)
      return fields(*schema, given, depth);
    const std::span<serde::Value> items = arena_.values(given.size);
    for (size_t i = 0; i < given.size; ++i) {
      const serde::Schema* part = item_schema(schema, is_map ? serde::Kind::map : serde::Kind::array, i);
      TRY_ASSIGN(items[i], read(part, given.as.items[i], depth));
    }
    return is_map ? serde::Value::map(items) : serde::Value::array(items);
  }

  Result<serde::Value> fields(const serde::Schema& schema, const millrace_connect_value& given, int depth) {
    std::vector<millrace_connect_value> found(schema.fields.size());
    for (size_t i = 0; i < given.size; i += 2) {
      TRY_ASSIGN(const serde::Value name, read(nullptr, given.as.items[i], depth));
      const std::string_view text = name.kind() == serde::Kind::string ? name.as_string() : "";
      const std::optional<size_t> index = schema.find(text);
      if (!index) return bad_record("the plug-in's schema has no field '{}'", bounded_text(text));
      found[*index] = given.as.items[i + 1];
    }
    const std::span<serde::Value> values = arena_.values(found.size());
    for (size_t i = 0; i < found.size(); ++i) {
      const Result<serde::Value> value = read(schema.fields[i].schema, found[i], depth);
      if (!value.ok()) return serde::in_field(schema.fields[i].name, value.error());
      values[i] = *value;
    }
    return serde::Value::record(values);
  }

  serde::Arena& arena_;
  size_t bytes_ = 0;
};

}  // namespace

const char* c_string(std::string_view text, serde::Arena& arena) {
  char* copy = c_array<char>(arena, text.size() + 1);
  *std::ranges::copy(text, copy).out = '\0';
  return copy;
}

Result<millrace_connect_datum> CValues::to_c(Datum datum, serde::Arena& arena) {
  millrace_connect_datum out{nullptr, c_value_of(datum.schema, datum.value, arena)};
  if (datum.schema == nullptr) return out;
  if (!texts_.contains(datum.schema)) {
    std::string text;
    TRY(converters::append_json_schema(*datum.schema, {}, text));
    texts_[datum.schema] = std::move(text);
  }
  out.schema = texts_[datum.schema].c_str();
  return out;
}

Result<millrace_connect_record> CValues::to_c(const Record& record, serde::Arena& arena) {
  auto* headers = c_array<millrace_connect_header>(arena, record.headers.size());
  for (size_t i = 0; i < record.headers.size(); ++i) {
    headers[i].name = c_text(MILLRACE_CONNECT_STRING, record.headers[i].name);
    TRY_ASSIGN(headers[i].datum, to_c(record.headers[i].datum, arena));
  }
  TRY_ASSIGN(const millrace_connect_datum key, to_c(record.key, arena));
  TRY_ASSIGN(const millrace_connect_datum value, to_c(record.value, arena));
  return millrace_connect_record{c_string(record.topic, arena),
                                 record.partition.value_or(-1),
                                 record.timestamp_ms.value_or(-1),
                                 record.origin.fetched == nullptr ? -1 : record.origin.fetched->offset,
                                 key,
                                 value,
                                 record.headers.size(),
                                 headers};
}

Result<Datum> CValues::from_c(const millrace_connect_datum& datum, serde::Arena& arena) {
  constexpr size_t kParsedMax = 1000;
  Datum out;
  if (datum.schema != nullptr) {
    auto known = parsed_.find(std::string_view(datum.schema));
    if (known == parsed_.end()) {
      TRY_ASSIGN(const serde::Schema* schema, converters::parse_json_schema_member(datum.schema, schemas_));
      if (parsed_.size() >= kParsedMax) parsed_.clear();
      known = parsed_.emplace(datum.schema, schema).first;
    }
    out.schema = known->second;
  }
  TRY_ASSIGN(out.value, CValueReader(arena).read(out.schema, datum.value));
  return out;
}

Result<Record> CValues::from_c(const millrace_connect_record& record, serde::Arena& arena) {
  constexpr size_t kHeadersMax = 1 << 20;
  if (record.topic == nullptr || record.header_count > (record.headers == nullptr ? 0 : kHeadersMax))
    return bad_record("the plug-in's record has no topic, or its headers do not match its header count");
  Record out{.topic = arena.string(record.topic).as_string()};
  if (record.partition >= 0) out.partition = record.partition;
  if (record.timestamp_ms >= 0) out.timestamp_ms = record.timestamp_ms;
  TRY_ASSIGN(out.key, from_c(record.key, arena));
  TRY_ASSIGN(out.value, from_c(record.value, arena));
  const std::span<Header> headers = new_headers(arena, record.header_count);
  for (size_t i = 0; i < headers.size(); ++i) {
    TRY_ASSIGN(const serde::Value name, CValueReader(arena).read(nullptr, record.headers[i].name));
    if (name.kind() != serde::Kind::string)
      return bad_record("the name of the plug-in's header is not a string");
    headers[i].name = name.as_string();
    TRY_ASSIGN(headers[i].datum, from_c(record.headers[i].datum, arena));
  }
  out.headers = headers;
  return out;
}

}  // namespace millrace::connect
