#include "platform/registry/client/record_of_json.h"

#include <nlohmann/json.hpp>

#include "base/contains.h"
#include "base/similar_names.h"
#include "security/crypto.h"

namespace millrace::registry {
namespace {

using serde::Json;

Error not_a_record(const std::string& why) {
  return Error(ErrorCode::invalid_argument, why);
}

/// A missing field is null. `by_schema` can be empty.
Result<std::optional<Bytes>> get_bytes(const Json& object, const std::string& field,
                                       const SchemaEncoder& by_schema = {}) {
  const Json* found = serde::find_member(object, field);
  const Json* encoding = serde::find_member(object, field + "_encoding");
  if (encoding != nullptr && *encoding == "json")
    return std::optional(to_bytes(found ? serde::dump_json(*found) : "null"));
  if (found == nullptr || found->is_null()) return std::optional<Bytes>();
  if (encoding == nullptr)
    return std::optional(to_bytes(found->is_string() ? found->get<std::string>() : serde::dump_json(*found)));
  if (*encoding == "schema" && by_schema && found->is_string()) {
    TRY_ASSIGN(Bytes encoded, by_schema(field == "key" ? serde::RecordPart::key : serde::RecordPart::value,
                                        found->get<std::string>()));
    return std::optional(std::move(encoded));
  }
  if (*encoding != "base64") return not_a_record(field + "_encoding must be base64 or json");
  const auto bytes = found->is_string() ? security::from_base64(found->get<std::string>()) : std::nullopt;
  if (!bytes) return not_a_record("the " + field + " is not base64");
  return bytes;
}

/// A missing or null field is -1.
Result<int64_t> get_number(const Json& object, const std::string& field, int64_t most) {
  const Json* found = serde::find_member(object, field);
  if (found == nullptr || found->is_null()) return int64_t{-1};
  const int64_t number = serde::integer_member(object, field).value_or(-2);
  if (number < -1 || number > most) return not_a_record(field + " is not a valid number");
  return number;
}

/// A mistyped field would lose its content without notice.
Status check_record_fields(const Json& object, const char* what, const std::vector<std::string>& known) {
  if (!object.is_object() || !object.contains("value"))
    return not_a_record(std::string(what) + " must be a JSON object with the field \"value\"");
  for (const auto& field : object.items()) {
    if (!contains(known, field.key()))
      return not_a_record(what + (" has no field " + field.key()) +
                          did_you_mean(similar_names(field.key(), known)));
  }
  return {};
}

}  // namespace

Result<client::ProducerRecord> record_of_json(const Json& object, const SchemaEncoder& by_schema) {
  static const std::vector<std::string> kOfHeader = {"key", "key_encoding", "value", "value_encoding"};
  static const std::vector<std::string> kOfRecord = {
      "topic", "partition",    "offset", "timestamp_ms",   "timestamp_type",
      "key",   "key_encoding", "value",  "value_encoding", "headers"};
  TRY(check_record_fields(object, "a record", kOfRecord));
  client::ProducerRecord record;
  TRY_ASSIGN(record.key, get_bytes(object, "key", by_schema));
  TRY_ASSIGN(record.value, get_bytes(object, "value", by_schema));
  TRY_ASSIGN(record.timestamp_ms, get_number(object, "timestamp_ms", INT64_MAX));
  TRY_ASSIGN(const int64_t partition, get_number(object, "partition", INT32_MAX));
  if (partition >= 0) record.partition = static_cast<int32_t>(partition);
  const Json* headers = serde::find_member(object, "headers");
  if (headers == nullptr || headers->is_null()) return record;
  if (!headers->is_array()) return not_a_record("headers must be an array");
  for (const Json& header : *headers) {
    TRY(check_record_fields(header, "a header", kOfHeader));
    TRY_ASSIGN(const std::optional<Bytes> key, get_bytes(header, "key"));
    if (!key) return not_a_record("a header must have a key");
    TRY_ASSIGN(std::optional<Bytes> value, get_bytes(header, "value"));
    record.headers.emplace_back(as_text(*key), std::move(value));
  }
  return record;
}

}  // namespace millrace::registry
