#include "platform/registry/client/json_lines.h"

#include <algorithm>

#include <fmt/core.h>

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/similar_names.h"
#include "base/strings/utf8.h"
#include "platform/registry/client/client.h"
#include "platform/registry/client/editable_json.h"
#include "security/crypto.h"

namespace millrace::registry {
namespace {

using serde::Json;

constexpr size_t kWritersMax = 1'000;
constexpr size_t kOrderedPartitionsMax = 100'000;

/// Appends a member, and one for its encoding if it needs that.
void put_bytes(std::string_view field, std::optional<ByteView> bytes, bool is_json, std::string& out) {
  out.append("\"").append(field).append("\":");
  std::string_view encoding;
  if (!bytes) {
    out += "null";
  } else if (const Result<Json> parsed =
                 is_json ? serde::parse_exact(as_text(*bytes)) : ErrorCode::parse_error;
             parsed.ok()) {
    out += serde::dump_exact(*parsed);
    if (parsed->is_string() || parsed->is_null()) encoding = "json";
  } else if (is_utf8(*bytes)) {
    append_json_string(as_text(*bytes), out);
  } else {
    append_json_string(security::to_base64(*bytes), out);
    encoding = "base64";
  }
  if (!encoding.empty()) fmt::format_to(std::back_inserter(out), R"(,"{}_encoding":"{}")", field, encoding);
}

Error not_a_record(const std::string& why) {
  return Error(ErrorCode::invalid_argument, why);
}

/// A missing field is null.
Result<std::optional<Bytes>> get_bytes(const Json& object, const std::string& field) {
  const Json* found = serde::find_member(object, field);
  const Json* encoding = serde::find_member(object, field + "_encoding");
  if (encoding != nullptr && *encoding == "json")
    return std::optional(to_bytes(found ? serde::dump_exact(*found) : "null"));
  if (found == nullptr || found->is_null()) return std::optional<Bytes>();
  if (encoding == nullptr)
    return std::optional(
        to_bytes(found->is_string() ? found->get<std::string>() : serde::dump_exact(*found)));
  if (*encoding != "base64")
    return not_a_record(field + "_encoding must be base64, json, schema, plain or tagged");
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
    if (!std::ranges::contains(known, field.key()))
      return not_a_record(what + (" has no field " + field.key()) +
                          did_you_mean(similar_names(field.key(), known)));
  }
  return {};
}

}  // namespace

void append_record_json(const client::ConsumedRecord& record, const JsonParts& embedded, std::string& out) {
  const bool has_append_time = record.timestamp_type == record::TimestampType::log_append_time;
  append_json_string(record.topic, out += R"({"topic":)");
  fmt::format_to(std::back_inserter(out),
                 R"(,"partition":{},"offset":{},"timestamp_ms":{},"timestamp_type":"{}",)", record.partition,
                 record.offset, record.timestamp_ms, has_append_time ? "log_append_time" : "create_time");
  put_bytes("key", record.key, embedded.key, out);
  put_bytes("value", record.value, embedded.value, out += ',');
  out += R"(,"headers":[)";
  for (const auto& [key, value] : record.headers) {
    put_bytes("key", as_bytes(key), false, out += out.back() == '[' ? "{" : ",{");
    put_bytes("value", value, false, out += ',');
    out += '}';
  }
  out += ']';
  for (const auto& [field, text] : embedded.origin) put_bytes(field, as_bytes(text), false, out += ',');
  out += embedded.inexact ? R"(,"inexact":true})" : "}";
}

Json json_of_record(const client::ConsumedRecord& record) {
  std::string text;
  append_record_json(record, {}, text);
  return Json::parse(text);
}

Result<client::ProducerRecord> JsonLineReader::read(const Json& object) {
  static const std::vector<std::string> kOfHeader = {"key", "key_encoding", "value", "value_encoding"};
  static const std::vector<std::string> kOfRecord = {
      "topic",          "partition",     "offset",          "timestamp_ms",
      "timestamp_type", "key",           "key_encoding",    "value",
      "value_encoding", "headers",       "key_schema_id",   "value_schema_id",
      "key_message",    "value_message", "key_fingerprint", "value_fingerprint"};
  if (object.contains("masked"))
    return not_a_record("the console has hidden parts of this record, so it cannot be stored again");
  if (object.contains("inexact"))
    return not_a_record(
        "a copy would differ from the original, which its JSON does not show completely; "
        "remove the field \"inexact\" from the line to accept that");
  TRY(check_record_fields(object, "a record", kOfRecord));
  client::ProducerRecord record;
  TRY_ASSIGN(record.timestamp_ms, get_number(object, "timestamp_ms", INT64_MAX));
  TRY_ASSIGN(const int64_t partition, get_number(object, "partition", INT32_MAX));
  if (partition >= 0) record.partition = static_cast<int32_t>(partition);
  const Json* headers = serde::find_member(object, "headers");
  const Json none;
  if (headers == nullptr) headers = &none;
  if (!headers->is_null() && !headers->is_array()) return not_a_record("headers must be an array");
  for (const Json& header : *headers) {
    TRY(check_record_fields(header, "a header", kOfHeader));
    TRY_ASSIGN(const std::optional<Bytes> key, get_bytes(header, "key"));
    if (!key) return not_a_record("a header must have a key");
    TRY_ASSIGN(std::optional<Bytes> value, get_bytes(header, "value"));
    record.headers.emplace_back(as_text(*key), std::move(value));
  }
  TRY_ASSIGN(record.key, read_part(object, serde::RecordPart::key, record));
  TRY_ASSIGN(record.value, read_part(object, serde::RecordPart::value, record));
  return record;
}

Result<std::optional<Bytes>> JsonLineReader::read_part(const Json& object, serde::RecordPart part,
                                                       const client::ProducerRecord& record) {
  const std::string field(serde::part_name(part));
  const std::optional<std::string> encoding = serde::string_member(object, field + "_encoding");
  if (encoding != "schema" && encoding != "plain" && encoding != "tagged") return get_bytes(object, field);
  const std::optional<std::string> json = serde::string_member(object, field);
  if (!json) return not_a_record(fmt::format("with this encoding, the {} must be a string of JSON", field));
  std::optional<Bytes> header;
  for (const auto& [name, value] : record.headers) {
    if (name == serde::schema_header_name(part)) header = value;
  }
  TRY_ASSIGN(const RecordWriter* writer, writer_for(object, part, header));
  Bytes encoded;
  if (!header) serde::append_tag(writer->id, writer->schema->format(), writer->message, encoded);
  Status fits;
  if (encoding == "schema") fits = writer->write_strictly(*json, encoded);
  if (encoding == "plain") fits = writer->write_plain(*json, encoded);
  if (encoding == "tagged") fits = write_tagged(*writer, *json, encoded);
  if (!fits.ok())
    return not_a_record(
        fmt::format("the {} does not fit schema {}: {}", field, writer->id, fits.error().message));
  return std::optional(std::move(encoded));
}

// Readers follow the header if there is one, so it also decides here.
Result<const RecordWriter*> JsonLineReader::writer_for(const Json& object, serde::RecordPart part,
                                                       const std::optional<Bytes>& header) {
  if (schemas_ == nullptr) return not_a_record("there is no schema registry");
  const std::string field(serde::part_name(part));
  TRY_ASSIGN(const int64_t id, get_number(object, field + "_schema_id", INT32_MAX));
  const std::string message = serde::text_member(object, field + "_message");
  const std::string key = fmt::format("{} {} {} {}", field, id, message, header ? as_text(*header) : "");
  if (const auto known = writers_.find(key); known != writers_.end()) return &known->second;
  if (writers_.size() == kWritersMax) writers_.clear();

  RecordWriter writer;
  if (header) {
    const Result<serde::Frame> frame = serde::Frame::read({}, ByteView(*header));
    if (!frame.ok()) return not_a_record(frame.error().message);
    const int32_t* tagged = std::get_if<int32_t>(&frame->tag());
    TRY_ASSIGN(const RegisteredSchema found, tagged != nullptr
                                                 ? schemas_->by_id(*tagged)
                                                 : schemas_->by_guid(std::get<Uuid>(frame->tag())));
    writer = {.schema = found.parsed, .id = found.id};
    TRY(frame->payload(found.parsed->format(), writer.message));
  } else {
    SchemaChoice choice{.topic = topic_, .part = part, .message = message};
    if (id >= 0) choice.id = static_cast<int32_t>(id);
    TRY_ASSIGN(writer, make_record_writer(*schemas_, choice));
  }
  return &(writers_[key] = std::move(writer));
}

Status OffsetOrder::check(const Json& object) {
  const std::optional<int64_t> partition = serde::integer_member(object, "partition"),
                               offset = serde::integer_member(object, "offset");
  if (!partition || !offset) return {};
  if (last_.size() == kOrderedPartitionsMax) last_.clear();
  const auto entry = last_.try_emplace({serde::text_member(object, "topic"), *partition}, *offset);
  const int64_t before = std::exchange(entry.first->second, *offset);
  if (before <= *offset) return {};
  return Error(
      ErrorCode::invalid_record,
      fmt::format("offset {} of partition {} comes after offset {}, so an older value could replace a "
                  "newer one",
                  *offset, *partition, before));
}

}  // namespace millrace::registry
