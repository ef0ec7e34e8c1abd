#include "platform/registry/client/json_lines.h"

#include <algorithm>

#include <fmt/compile.h>

#include <nlohmann/json.hpp>

#include "base/binary/short_bytes.h"
#include "base/strings/json_string.h"
#include "base/strings/similar_names.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/registry/client/client.h"
#include "platform/registry/client/editable_json.h"
#include "platform/serde/json/exact_text.h"
#include "platform/serde/json/tokens.h"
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
  } else if (const size_t start = out.size();
             is_json && serde::append_exact_json(as_text(*bytes), out).ok()) {
    if (out[start] == '"' || out[start] == 'n') encoding = "json";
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

/// `json` is valid, or empty.
std::optional<std::string> string_of(std::string_view json) {
  if (!json.starts_with('"')) return std::nullopt;
  std::string content;
  content.reserve(json.size() - 2);
  serde::append_unquoted_json(json, content);
  return content;
}

/// A missing field is null.
Result<std::optional<Bytes>> get_bytes(const JsonLine& object, std::string_view field) {
  const std::string_view found = object.json(field);
  const std::string_view encoding = object.json(field, "_encoding");
  if (encoding == R"("json")") return std::optional(to_bytes(found.empty() ? "null" : found));
  if (found.empty() || found == "null") return std::optional<Bytes>();
  const std::optional<std::string> text = string_of(found);
  if (encoding.empty()) return std::optional(to_bytes(text ? std::string_view(*text) : found));
  if (encoding != R"("base64")")
    return not_a_record(fmt::format("{}_encoding must be base64, json, schema, plain or tagged", field));
  auto bytes = text ? security::from_base64(*text) : std::nullopt;
  if (!bytes) return not_a_record(fmt::format("the {} is not base64", field));
  return bytes;
}

/// A missing or null field is -1.
Result<int64_t> get_number(const JsonLine& object, std::string_view field, int64_t most) {
  const std::string_view found = object.json(field);
  if (found.empty() || found == "null") return int64_t{-1};
  const std::optional<int64_t> number = parse_integer<int64_t>(found, -1, most);
  if (!number) return not_a_record(fmt::format("{} is not a valid number", field));
  return *number;
}

/// A mistyped field would lose its content without notice.
Status check_record_fields(const JsonLine& object, const char* what, const std::vector<std::string>& known) {
  if (object.json("value").empty())
    return not_a_record(std::string(what) + " must be a JSON object with the field \"value\"");
  auto next = known.begin();
  for (const JsonLine::Member& member : object.members()) {
    // Members usually come in the order of `known`.
    next = std::find(next, known.end(), member.name);
    if (next == known.end()) next = std::ranges::find(known, member.name);
    if (next != known.end()) continue;
    const std::string name(member.name);
    return not_a_record(what + (" has no field " + name) + did_you_mean(similar_names(name, known)));
  }
  return {};
}

Status get_headers(std::string_view json, client::ProducerRecord& record) {
  static const std::vector<std::string> kOfHeader = {"key", "key_encoding", "value", "value_encoding"};
  if (json.empty() || json == "[]" || json == "null") return {};
  if (!json.starts_with('[')) return not_a_record("headers must be an array");
  serde::JsonChildren items(json);
  JsonLine header;
  for (std::string_view name, text; items.next(name, text);) {
    TRY(header.parse(text));
    TRY(check_record_fields(header, "a header", kOfHeader));
    TRY_ASSIGN(const std::optional<Bytes> key, get_bytes(header, "key"));
    if (!key) return not_a_record("a header must have a key");
    TRY_ASSIGN(std::optional<Bytes> value, get_bytes(header, "value"));
    record.headers.emplace_back(as_text(*key), std::move(value));
  }
  return {};
}

}  // namespace

void append_record_json(const client::ConsumedRecord& record, const JsonParts& embedded, std::string& out) {
  const bool has_append_time = record.timestamp_type == record::TimestampType::log_append_time;
  append_json_string(record.topic, out += R"({"topic":)");
  char numbers[160];
  out.append(
      numbers,
      fmt::format_to(numbers,
                     FMT_COMPILE(R"(,"partition":{},"offset":{},"timestamp_ms":{},"timestamp_type":"{}",)"),
                     record.partition, record.offset, record.timestamp_ms,
                     has_append_time ? "log_append_time" : "create_time"));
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

Status JsonLine::parse(std::string_view text) {
  text_.clear();
  members_.clear();
  const Status valid =
      serde::append_exact_json(text, text_, {.bytes_max = text.size(), .members_max = 1'000'000});
  if (!valid.ok()) return not_a_record("not JSON: " + valid.error().message);
  serde::JsonChildren children(text_);
  for (std::string_view name, value; children.next(name, value) && !name.empty();)
    members_.push_back({name.substr(1, name.size() - 2), value});
  return {};
}

std::string_view JsonLine::json(std::string_view name, std::string_view suffix) const {
  for (const Member& member : members_) {
    if (member.name.size() == name.size() + suffix.size() &&
        equal_short(member.name.data(), name.data(), name.size()) &&
        (suffix.empty() || member.name.ends_with(suffix)))
      return member.json;
  }
  return {};
}

std::optional<std::string> JsonLine::string(std::string_view name, std::string_view suffix) const {
  return string_of(json(name, suffix));
}

Result<client::ProducerRecord> JsonLineReader::read(const Json& object) {
  JsonLine line;
  TRY(line.parse(serde::dump_exact(object)));
  return read(line);
}

Result<client::ProducerRecord> JsonLineReader::read(const JsonLine& object) {
  static const std::vector<std::string> kOfRecord = {
      "topic",          "partition",     "offset",          "timestamp_ms",
      "timestamp_type", "key",           "key_encoding",    "value",
      "value_encoding", "headers",       "key_schema_id",   "value_schema_id",
      "key_message",    "value_message", "key_fingerprint", "value_fingerprint"};
  if (!object.json("masked").empty())
    return not_a_record("the console has hidden parts of this record, so it cannot be stored again");
  if (!object.json("inexact").empty())
    return not_a_record(
        "a copy would differ from the original, which its JSON does not show completely; "
        "remove the field \"inexact\" from the line to accept that");
  TRY(check_record_fields(object, "a record", kOfRecord));
  client::ProducerRecord record;
  TRY_ASSIGN(record.timestamp_ms, get_number(object, "timestamp_ms", INT64_MAX));
  TRY_ASSIGN(const int64_t partition, get_number(object, "partition", INT32_MAX));
  if (partition >= 0) record.partition = static_cast<int32_t>(partition);
  TRY(get_headers(object.json("headers"), record));
  TRY_ASSIGN(record.key, read_part(object, serde::RecordPart::key, record));
  TRY_ASSIGN(record.value, read_part(object, serde::RecordPart::value, record));
  return record;
}

Result<std::optional<Bytes>> JsonLineReader::read_part(const JsonLine& object, serde::RecordPart part,
                                                       const client::ProducerRecord& record) {
  const std::string_view field = serde::part_name(part);
  const std::optional<std::string> encoding = object.string(field, "_encoding");
  if (encoding != "schema" && encoding != "plain" && encoding != "tagged") return get_bytes(object, field);
  const std::optional<std::string> json = object.string(field);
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
Result<const RecordWriter*> JsonLineReader::writer_for(const JsonLine& object, serde::RecordPart part,
                                                       const std::optional<Bytes>& header) {
  if (schemas_ == nullptr) return not_a_record("there is no schema registry");
  const std::string field(serde::part_name(part));
  TRY_ASSIGN(const int64_t id, get_number(object, field + "_schema_id", INT32_MAX));
  const std::string message = object.string(field, "_message").value_or("");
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

Status OffsetOrder::check(const JsonLine& object) {
  const std::optional<int64_t> partition = parse_integer(object.json("partition")),
                               offset = parse_integer(object.json("offset"));
  if (!partition || !offset) return {};
  if (last_.size() == kOrderedPartitionsMax) last_.clear();
  const auto entry = last_.try_emplace({object.string("topic").value_or(""), *partition}, *offset);
  const int64_t before = std::exchange(entry.first->second, *offset);
  if (before <= *offset) return {};
  return Error(
      ErrorCode::invalid_record,
      fmt::format("offset {} of partition {} comes after offset {}, so an older value could replace a "
                  "newer one",
                  *offset, *partition, before));
}

}  // namespace millrace::registry
