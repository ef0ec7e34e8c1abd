#include "platform/rest/json_reader.h"

#include <simdjson.h>

#include <set>

#include "base/strings/text.h"
#include "platform/rest/errors.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/tokens.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::rest {
namespace {

namespace lazy = simdjson::ondemand;

constexpr size_t kBatchIdBytesMax = 80;

Error malformed_json(simdjson::error_code code = simdjson::TAPE_ERROR) {
  return problem(Problem::bad_request, std::string("Invalid JSON: ") + simdjson::error_message(code));
}

Error unknown_member(std::string_view name) {
  return problem(Problem::unprocessable, "Unrecognized field: " + bounded_text(name));
}

Error wrong_member(std::string_view name, std::string_view expected) {
  return problem(Problem::bad_request, std::string(name) + " must be " + std::string(expected));
}

/// The text of a scalar, or the bracket that opens an object or array.
std::string_view token_of(lazy::value& value) {
  const std::string_view token = value.raw_json_token();
  return token.substr(0, token.find_last_not_of(" \t\r\n") + 1);
}

/// RFC 8259, section 6. simdjson itself refuses numbers that do not fit into 64 bits.
bool is_json_number(std::string_view text) {
  return !text.empty() && serde::json_number_size(text) == text.size();
}

/// Clients differ in what they escape. An equal key must get the same bytes, and so the same partition.
void append_string(std::string_view token, std::string_view unescaped, std::string& out) {
  if (token.size() == unescaped.size() + 2) return (void)out.append(token);
  serde::append_json_string(unescaped, out);
}

/// Validates `value` and appends it without white space and needless escapes.
simdjson::error_code compact(lazy::value& value, size_t depth, std::string& out) {
  if (depth > kJsonDepthMax) return simdjson::DEPTH_ERROR;
  lazy::json_type type{};
  SIMDJSON_TRY(value.type().get(type));
  std::string_view unescaped;  // unescaping checks the escapes
  if (type == lazy::json_type::object) {
    out += '{';
    for (auto next : value.get_object()) {
      lazy::field field;
      SIMDJSON_TRY(std::move(next).get(field));
      if (out.back() != '{') out += ',';
      const char* name = field.key().raw();  // after the opening quote
      SIMDJSON_TRY(field.unescaped_key().get(unescaped));
      size_t size = 0;
      while (name[size] != '"') size += name[size] == '\\' ? 2 : 1;
      append_string({name - 1, size + 2}, unescaped, out);
      out += ':';
      SIMDJSON_TRY(compact(field.value(), depth + 1, out));
    }
    out += '}';
  } else if (type == lazy::json_type::array) {
    out += '[';
    for (auto next : value.get_array()) {
      lazy::value element;
      SIMDJSON_TRY(std::move(next).get(element));
      if (out.back() != '[') out += ',';
      SIMDJSON_TRY(compact(element, depth + 1, out));
    }
    out += ']';
  } else {
    const std::string_view token = token_of(value);
    if (type == lazy::json_type::string) {
      SIMDJSON_TRY(value.get_string().get(unescaped));
      append_string(token, unescaped, out);
      return simdjson::SUCCESS;
    }
    out += token;
    if (!is_json_number(token) && token != "true" && token != "false" && token != "null")
      return simdjson::TAPE_ERROR;
  }
  return simdjson::SUCCESS;
}

using MemberVisitor = std::function<Status(std::string_view name, lazy::value& value)>;

/// Skips members that are null, except for `nullable`. `visit` must read each other value completely, or fail.
Status each_member(simdjson::simdjson_result<lazy::object> object, const MemberVisitor& visit,
                   std::optional<std::string_view> nullable = {}) {
  if (object.error()) return malformed_json(object.error());
  for (auto next : object) {
    lazy::field field;
    std::string_view name;
    lazy::json_type type{};
    if (std::move(next).get(field) || field.unescaped_key().get(name) || field.value().type().get(type))
      return malformed_json();
    if (type != lazy::json_type::null || token_of(field.value()) != "null" || name == nullable)
      TRY(visit(name, field.value()));
  }
  return {};
}

Status each_element(simdjson::simdjson_result<lazy::array> array, size_t count_max,
                    const std::function<Status(lazy::value&)>& visit) {
  if (array.error()) return malformed_json(array.error());
  size_t count = 0;
  for (auto next : array) {
    lazy::value element;
    if (std::move(next).get(element)) return malformed_json();
    if (++count > count_max)
      return problem(Problem::too_large, "more than " + std::to_string(count_max) + " JSON values in a list");
    TRY(visit(element));
  }
  return {};
}

/// Also accepts the number in a string, as Confluent's proxy does.
Status read_index(std::string_view name, lazy::value& value, std::optional<int32_t>& out) {
  int64_t number = -1;
  const auto error =
      (token_of(value).starts_with('"') ? value.get_int64_in_string() : value.get_int64()).get(number);
  if (error || number < 0 || number > INT32_MAX) return wrong_member(name, "an integer from 0 to 2147483647");
  out = static_cast<int32_t>(number);
  return {};
}

template <class Text>
Status read_text(std::string_view name, lazy::value& value, Text& out) {
  std::string_view text;
  if (value.get_string().get(text)) return wrong_member(name, "a string");
  out = Text(text);
  return {};
}

Status read_header(lazy::value& header, client::ProducerRecord& out) {
  std::optional<std::string> key;
  std::optional<std::string> base64;
  TRY(each_member(header.get_object(), [&](std::string_view name, lazy::value& value) -> Status {
    if (name != "name" && name != "value") return unknown_member(name);
    return read_text(name, value, name == "name" ? key : base64);
  }));
  if (!key) return wrong_member("the name of a header", "a string");
  out.headers.emplace_back(std::move(*key), std::nullopt);
  if (!base64) return {};
  TRY_ASSIGN(out.headers.back().second, decode_base64(std::move(*base64)));
  return {};
}

Status read_encoding_member(std::string_view name, lazy::value& value, Encoding& out) {
  if (name == "schema") return read_text(name, value, out.schema);
  if (name == "schema_id") return read_index(name, value, out.schema_id);
  if (name == "schema_version") return read_index(name, value, out.schema_version);
  if (name == "subject") return read_text(name, value, out.subject);
  if (name != "type" && name != "subject_name_strategy") return unknown_member(name);
  std::string_view text;
  TRY(read_text(name, value, text));
  if (name == "type") {
    out.format = format_named(text);
    return out.format ? Status() : wrong_member(name, "BINARY, JSON, STRING, AVRO, PROTOBUF or JSONSCHEMA");
  }
  if (text == "TOPIC_NAME") out.strategy = serde::SubjectStrategy::topic_name;
  if (text == "RECORD_NAME") out.strategy = serde::SubjectStrategy::record_name;
  if (text == "TOPIC_RECORD_NAME") out.strategy = serde::SubjectStrategy::topic_record_name;
  return out.strategy ? Status() : wrong_member(name, "TOPIC_NAME, RECORD_NAME or TOPIC_RECORD_NAME");
}

}  // namespace

class JsonReader::Parser {
 public:
  /// Passes the only value of `text` to `visit`.
  Status read(std::string_view text, const std::function<Status(lazy::value&)>& visit) {
    // simdjson offers no lazy::value for a document that is a scalar, so the text is put into an array.
    padded_.clear();
    padded_.reserve(text.size() + 2 + simdjson::SIMDJSON_PADDING);
    padded_.append(1, '[').append(text).append(1, ']').append(simdjson::SIMDJSON_PADDING, ' ');
    lazy::document document;
    if (const auto error = lazy_.iterate(padded_.data(), text.size() + 2, padded_.size()).get(document))
      return malformed_json(error);
    bool seen = false;
    TRY(each_element(document.get_array(), 2, [&](lazy::value& value) {
      return std::exchange(seen, true) ? malformed_json() : visit(value);
    }));
    if (!seen) return problem(Problem::unprocessable, "The JSON is empty.");
    const bool at_end = document.current_location().error() == simdjson::OUT_OF_BOUNDS;
    return at_end ? Status() : malformed_json();
  }

  Status read_object(std::string_view text, const MemberVisitor& visit) {
    return read(text, [&](lazy::value& value) { return each_member(value.get_object(), visit); });
  }

  Status read_record(lazy::value& object, client::ProducerRecord& out) {
    return each_member(object.get_object(), [&](std::string_view name, lazy::value& value) -> Status {
      if (name == "value") return read_data(value, out.value);
      if (name == "key") return read_data(value, out.key);
      if (name == "partition") return read_index(name, value, out.partition);
      return unknown_member(name);
    });
  }

  Status read_entry(lazy::value& object, Entry& out) {
    return each_member(object.get_object(), [&](std::string_view name, lazy::value& value) -> Status {
      if (name == "value") return read_part(value, out.value.emplace(), out.record.value);
      if (name == "key") return read_part(value, out.key.emplace(), out.record.key);
      if (name == "partition_id" && token_of(value).starts_with('-'))
        return problem(Problem::partition_not_found, "Partition not found.");
      if (name == "partition_id") return read_index(name, value, out.record.partition);
      if (name == "id") return read_text(name, value, out.id);
      if (name == "headers")
        return each_element(value.get_array(), kHeadersMax,
                            [&](lazy::value& header) { return read_header(header, out.record); });
      if (name != "timestamp") return unknown_member(name);
      std::string_view text;
      TRY(read_text(name, value, text));
      out.record.timestamp_ms = serde::parse_iso_time(text).value_or(-1);
      return out.record.timestamp_ms >= 0 ? Status()
                                          : wrong_member(name, "a time such as 2026-11-21T13:45:00Z");
    });
  }

 private:
  static constexpr size_t kHeadersMax = 10'000;

  Status read_part(lazy::value& object, Encoding& encoding, std::optional<Bytes>& data) {
    bool has_data = false;
    const auto visit = [&](std::string_view name, lazy::value& value) {
      if (name != "data") return read_encoding_member(name, value, encoding);
      has_data = true;
      return token_of(value) == "null" ? Status() : read_data(value, data);
    };
    TRY(each_member(object.get_object(), visit, "data"));
    // JavaScript leaves out a member that is undefined. As null, it would delete the key from a compacted topic.
    if (!has_data)
      return problem(Problem::bad_request, R"(a key or value needs data; for null, write "data": null)");
    return {};
  }

  Status read_data(lazy::value& value, std::optional<Bytes>& out) {
    scratch_.clear();
    if (const auto error = compact(value, 0, scratch_)) return malformed_json(error);
    out = to_bytes(scratch_);
    return {};
  }

  lazy::parser lazy_;
  std::string padded_;
  std::string scratch_;
};

JsonReader::JsonReader() : parser_(std::make_unique<Parser>()) {}
JsonReader::~JsonReader() = default;

Result<RecordList> JsonReader::record_list(std::string_view text) {
  RecordList out;
  TRY(parser_->read_object(text, [&](std::string_view name, lazy::value& value) -> Status {
    if (name == "key_schema") return read_text(name, value, out.key.schema);
    if (name == "key_schema_id") return read_index(name, value, out.key.schema_id);
    if (name == "value_schema") return read_text(name, value, out.value.schema);
    if (name == "value_schema_id") return read_index(name, value, out.value.schema_id);
    if (name != "records") return unknown_member(name);
    return each_element(
        value.get_array(), kRequestRecordsMax - out.records.size(),
        [&](lazy::value& element) { return parser_->read_record(element, out.records.emplace_back()); });
  }));
  if (out.records.empty()) return problem(Problem::unprocessable, "records must not be empty");
  return out;
}

Result<Entry> JsonReader::entry(std::string_view text) {
  Entry out;
  const Status read =
      parser_->read(text, [&](lazy::value& value) { return parser_->read_entry(value, out); });
  // In a stream, Confluent's proxy reports an unknown member like malformed JSON.
  if (!read.ok() && code_of(read.error(), Version::v3) == static_cast<int>(Problem::unprocessable))
    return problem(Problem::bad_request, read.error().message);
  TRY(read);
  return out;
}

Result<std::vector<Entry>> JsonReader::batch(std::string_view text) {
  std::vector<Entry> out;
  TRY(parser_->read_object(text, [&](std::string_view name, lazy::value& value) -> Status {
    if (name != "entries") return unknown_member(name);
    return each_element(value.get_array(), kBatchEntriesMax - out.size(), [&](lazy::value& element) {
      return parser_->read_entry(element, out.emplace_back());
    });
  }));
  if (out.empty()) return problem(Problem::invalid_batch, "entries must not be empty");
  std::set<std::string_view> ids;
  for (const Entry& one : out) {
    if (one.id.empty() || one.id.size() > kBatchIdBytesMax || !ids.insert(one.id).second)
      return problem(Problem::invalid_batch, "each entry needs its own id of 1 to 80 characters");
  }
  return out;
}

Status JsonReader::append_compact(std::string_view text, std::string& out) {
  return parser_->read(text, [&](lazy::value& value) {
    const auto error = compact(value, 0, out);
    return error ? malformed_json(error) : Status();
  });
}

}  // namespace millrace::rest
