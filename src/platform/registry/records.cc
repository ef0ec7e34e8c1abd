#include "platform/registry/records.h"

#include <fmt/core.h>
#include <simdjson.h>

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "platform/http/message.h"
#include "platform/registry/client/contract.h"
#include "platform/registry/client/subject_name.h"
#include "security/crypto.h"

namespace millrace::registry {
namespace {

// Other registries parse these as their own NOOP key. The blanks make them separate keys for compaction.
constexpr std::string_view kClaimKey = R"({"keytype":"NOOP","magic":0 })";
constexpr std::string_view kIdMarksKey = R"({"keytype":"NOOP","magic":0  })";
constexpr std::string_view kHistoryKey = R"({"keytype":"NOOP","magic":0   })";
constexpr int64_t kTermMax = int64_t{1} << 53;

struct KeyEncoder {
  static std::string subject_key(std::string_view type, const std::string& subject) {
    return fmt::format(R"({{"keytype":"{}","subject":{},"magic":0}})", type,
                       subject.empty() ? "null" : json_quoted(subject));
  }
  std::string operator()(std::monostate) const { return R"({"keytype":"NOOP","magic":0})"; }
  std::string operator()(const SchemaRecord& r) const {
    return fmt::format(R"({{"keytype":"SCHEMA","subject":{},"version":{},"magic":1}})",
                       json_quoted(r.subject), r.version.number);
  }
  std::string operator()(const SettingRecord& r) const {
    return subject_key(r.setting == Setting::config ? "CONFIG" : "MODE", r.subject);
  }
  std::string operator()(const DeleteSubjectRecord& r) const {
    return subject_key("DELETE_SUBJECT", r.subject);
  }
  std::string operator()(const ClearSubjectRecord& r) const {
    return subject_key("CLEAR_SUBJECT", r.subject);
  }
  std::string operator()(const ContextRecord& r) const {
    return fmt::format(R"({{"keytype":"CONTEXT","tenant":"default","context":{},"magic":0}})",
                       json_quoted(r.context));
  }
  std::string operator()(const WriterClaim&) const { return std::string(kClaimKey); }
  std::string operator()(const IdMarks&) const { return std::string(kIdMarksKey); }
  std::string operator()(const History&) const { return std::string(kHistoryKey); }
};

/// An empty result is a tombstone.
struct ValueEncoder {
  std::string operator()(std::monostate) const { return {}; }
  std::string operator()(const SchemaRecord& r) const {
    const Version& v = r.version;
    if (!v.content) return {};
    const std::string md5 =
        v.guid == guid_of(*v.content) ? "" : fmt::format(R"("md5":"{}",)", security::to_base64(v.guid.bytes));
    return fmt::format(R"({{"subject":{},"version":{},"id":{},{}{},"deleted":{}}})", json_quoted(r.subject),
                       v.number, v.id, md5, content_members(*v.content), v.deleted);
  }
  std::string operator()(const SettingRecord& r) const { return r.json; }
  std::string operator()(const DeleteSubjectRecord& r) const {
    return fmt::format(R"({{"subject":{},"version":{}}})", json_quoted(r.subject), r.version);
  }
  std::string operator()(const ClearSubjectRecord& r) const {
    return fmt::format(R"({{"subject":{}}})", json_quoted(r.subject));
  }
  std::string operator()(const ContextRecord& r) const {
    return r.exists ? fmt::format(R"({{"tenant":"default","context":{}}})", json_quoted(r.context)) : "";
  }
  std::string operator()(const WriterClaim& r) const {
    return fmt::format(R"({{"term":{},"instance":{},"url":{},"nonce":{}}})", r.term, json_quoted(r.instance),
                       json_quoted(r.url), json_quoted(r.nonce));
  }
  std::string operator()(const IdMarks& r) const { return serde::dump_json(serde::Json(r.highest)); }
  std::string operator()(const History& r) const {
    return fmt::format(R"({{"losses":{},"logStart":{},"idFloor":{},"loss":{}}})", r.losses, r.log_start,
                       r.id_floor, json_quoted(r.loss));
  }
};

using RecordObject = simdjson::dom::object;

template <class T>
T member_or(RecordObject object, std::string_view name, T otherwise) {
  T value{};
  return object[name].get(value) == simdjson::SUCCESS ? value : otherwise;
}

std::string text_in(RecordObject object, std::string_view name) {
  return std::string(member_or<std::string_view>(object, name, ""));
}

/// -1 if the member is missing, negative or too large.
int32_t number_in(RecordObject object, std::string_view name) {
  const int64_t number = member_or<int64_t>(object, name, -1);
  return number < 0 || number > INT32_MAX ? -1 : static_cast<int32_t>(number);
}

Result<SchemaContent> decode_content(RecordObject value) {
  // Only the small and rare members go through the slower parser.
  serde::Json rest;
  for (const char* name : {"schemaType", "references", "metadata", "ruleSet"}) {
    simdjson::dom::element member;
    if (value[name].get(member) != simdjson::SUCCESS) continue;
    TRY_ASSIGN(rest[name], serde::parse_json(simdjson::minify(member)));
  }
  const serde::Json metadata = rest.is_null() ? rest : std::exchange(rest["metadata"], nullptr);
  const serde::Json rules = rest.is_null() ? rest : std::exchange(rest["ruleSet"], nullptr);
  TRY_ASSIGN(SchemaContent content, content_from_json(rest));
  // Another registry may have accepted more than this one. Records need the schema, so that is kept as it is.
  const auto kept = [](const Result<std::string>& canonical, const serde::Json& stored) {
    return canonical.ok() ? *canonical : serde::dump_json(stored);
  };
  content.metadata = kept(canonical_metadata(&metadata), metadata);
  content.rule_set = kept(canonical_rule_set(&rules), rules);
  content.text = text_in(value, "schema");
  return content;
}

Result<Record> decode_schema(std::string subject, int32_t number, const RecordObject* value) {
  if (number <= 0) return Error(ErrorCode::corrupt, "the key has no version");
  Version version{.number = number};
  if (value == nullptr) return Record(SchemaRecord{std::move(subject), version});
  version.id = number_in(*value, "id");
  if (version.id < 0) return Error(ErrorCode::corrupt, "the schema has no id");
  Result<SchemaContent> content = decode_content(*value);
  if (!content.ok()) return Record(SchemaRecord{std::move(subject), version, true});
  version.deleted = member_or(*value, "deleted", false);
  const std::optional<Bytes> md5 = security::from_base64(text_in(*value, "md5"));
  if (md5 && md5->size() == version.guid.bytes.size()) {
    std::memcpy(version.guid.bytes.data(), md5->data(), version.guid.bytes.size());
  } else {
    version.guid = guid_of(*content);
  }
  version.content = std::make_shared<const SchemaContent>(std::move(*content));
  return Record(SchemaRecord{std::move(subject), std::move(version)});
}

std::string decode_setting(std::string_view value) {
  serde::Json setting = serde::Json::object();
  const serde::Json stored = object_of(value);
  for (const auto& item : stored.items()) {
    if (item.key() != "subject" && item.key() != "offset" && item.key() != "ts" && !item.value().is_null())
      setting[item.key()] = item.value();
  }
  return serde::dump_json(setting);
}

Result<Record> decode_noop(std::string_view key, RecordObject value) {
  if (key == kClaimKey) {
    const int64_t term = member_or<int64_t>(value, "term", -1);
    if (term < 0 || term > kTermMax) return Error(ErrorCode::corrupt, "the claim has no term");
    return Record(
        WriterClaim{term, text_in(value, "instance"), text_in(value, "url"), text_in(value, "nonce")});
  }
  if (key == kHistoryKey)
    return Record(History{std::max(number_in(value, "losses"), 0), member_or<int64_t>(value, "logStart", 0),
                          std::max(number_in(value, "idFloor"), 0), text_in(value, "loss")});
  if (key != kIdMarksKey) return Record();
  IdMarks marks;
  for (const auto member : value) marks.highest.emplace(member.key, number_in(value, member.key));
  return Record(std::move(marks));
}

}  // namespace

std::string encode_key(const Record& record) {
  return std::visit(KeyEncoder(), record);
}

RawRecord encode_record(const Record& record) {
  RawRecord raw{encode_key(record), std::visit(ValueEncoder(), record)};
  if (raw.value->empty()) raw.value.reset();
  return raw;
}

struct RecordDecoder::Parsers {
  simdjson::dom::parser key;
  simdjson::dom::parser value;
};

RecordDecoder::RecordDecoder() : parsers_(std::make_unique<Parsers>()) {}
RecordDecoder::~RecordDecoder() = default;

Result<Record> RecordDecoder::decode(int64_t offset, std::string_view key,
                                     std::optional<std::string_view> value) {
  const bool tombstone = !value || value->empty();  // Karapace has written empty values for null
  RecordObject k;
  RecordObject v;
  if (key.empty() || parsers_->key.parse(key.data(), key.size()).get(k) != simdjson::SUCCESS)
    return Error(ErrorCode::corrupt, "the key is not a JSON object");
  if (!tombstone && parsers_->value.parse(value->data(), value->size()).get(v) != simdjson::SUCCESS)
    return Error(ErrorCode::corrupt, "the value is not a JSON object");
  if (!tombstone && member_or(k, "seq", offset) != offset) return Record();

  const std::string type = text_in(k, "keytype");
  std::string subject = resolve_subject(text_in(k, "subject"));
  if (type == "SCHEMA")
    return decode_schema(std::move(subject), number_in(k, "version"), tombstone ? nullptr : &v);
  if (type == "CONFIG" || type == "MODE")
    return Record(SettingRecord{type == "MODE" ? Setting::mode : Setting::config, subject,
                                tombstone ? "" : decode_setting(*value)});
  if (type == "CONTEXT") return Record(ContextRecord{text_in(k, "context"), !tombstone});
  if (tombstone) return Record();
  if (type == "CLEAR_SUBJECT") return Record(ClearSubjectRecord{subject});
  if (type == "DELETE_SUBJECT") {
    const int32_t version = number_in(v, "version");  // Redpanda can leave it out
    return Record(DeleteSubjectRecord{subject, version > 0 ? version : INT32_MAX});
  }
  return type == "NOOP" ? decode_noop(key, v) : Record();
}

}  // namespace millrace::registry
