#include "server/services/schema_check.h"

#include <fmt/format.h>

#include "platform/serde/cpu_budget.h"

namespace millrace::server {
namespace {

// Beyond these limits a new snapshot drops parsed schemas. Those in use are parsed again.
constexpr size_t kParsedSchemasMax = 10'000;
constexpr size_t kParsedTextBytesMax = 32 << 20;
constexpr size_t kReasonBytesMax = 500;
constexpr std::chrono::seconds kBatchCheckTimeMax{2};

std::string shortened_reason(std::string_view reason) {
  size_t size = std::min(reason.size(), kReasonBytesMax);
  while (size > 0 && size < reason.size() && (reason[size] & 0xc0) == 0x80) --size;  // whole characters
  return std::string(reason.substr(0, size));
}

}  // namespace

// Checks either the keys or the values of one batch. Consecutive records mostly have the same schema, so the
// lookups for the previous record are reused.
class SchemaSnapshot::PartCheck {
 public:
  PartCheck(const SchemaSnapshot& snapshot, const broker::SchemaPolicy& policy, serde::RecordPart part,
            bool fresh, std::set<SchemaKey>& wanted)
      : snapshot_(snapshot),
        policy_(policy),
        part_(part),
        rule_(part == serde::RecordPart::key ? policy.key : policy.value),
        strategy_(
            serde::subject_strategy_from_name(rule_.strategy).value_or(serde::SubjectStrategy::topic_name)),
        fresh_(fresh),
        wanted_(wanted) {}

  std::string_view name() const { return serde::part_name(part_); }

  Status check(const record::Record& record) {
    const record::OptionalBytes& data = part_ == serde::RecordPart::key ? record.key : record.value;
    if (!rule_.enabled || !data) return {};
    record::OptionalBytes tag_header;
    for (const record::Header& header : record.headers) {
      if (as_text(header.key) == serde::schema_header_name(part_)) tag_header = header.value;
    }
    TRY_ASSIGN(const serde::Frame frame, serde::Frame::read(*data, tag_header));
    if (!rule_.strict && strategy_ == serde::SubjectStrategy::topic_name) return check_subject(frame.tag());
    if (schema_ == nullptr || frame.tag() != schema_tag_) TRY(find_schema(frame.tag()));
    TRY_ASSIGN(const ByteView payload, frame.payload(*schema_, message_));
    TRY(check_subject(frame.tag()));
    const Status valid = rule_.strict ? schema_->validate(payload, message_) : Status();
    return valid.ok() ? valid : invalid(frame.tag(), "does not match: " + valid.error().message);
  }

 private:
  static Error invalid(const serde::SchemaTag& tag, std::string_view problem) {
    return {ErrorCode::invalid_record, fmt::format("schema {} {}", serde::tag_text(tag), problem)};
  }

  Status find_schema(const serde::SchemaTag& tag) {
    const SchemaKey key(policy_.context, tag);
    const auto found = snapshot_.parsed_.find(key);
    if (found != snapshot_.parsed_.end()) {
      const Result<serde::ParsedSchemaPtr>& parsed = found->second.schema;
      if (!parsed.ok()) return invalid(tag, "cannot be parsed: " + parsed.error().message);
      schema_ = parsed->get();
      schema_tag_ = tag;
      return {};
    }
    if (fresh_ && !snapshot_.content_of(key)) return invalid(tag, "is not registered");
    if (wanted_.size() < kWantedSchemasMax) wanted_.insert(key);
    return ErrorCode::not_found;
  }

  Status check_subject(const serde::SchemaTag& tag) {
    if (passed_tag_ == tag && passed_message_ == message_) return {};
    const std::string subject = registry::qualified_subject(
        policy_.context, serde::subject_name(strategy_, policy_.topic, part_,
                                             schema_ == nullptr ? "" : schema_->name(message_)));
    if (!snapshot_.has_version(subject, tag)) {
      if (fresh_) return invalid(tag, "is not registered under the subject " + subject);
      // The next snapshot decides, and may not keep what this one has parsed.
      if (schema_ != nullptr && wanted_.size() < kWantedSchemasMax) wanted_.emplace(policy_.context, tag);
      return ErrorCode::not_found;
    }
    passed_tag_ = tag;
    passed_message_ = message_;
    return {};
  }

  const SchemaSnapshot& snapshot_;
  const broker::SchemaPolicy& policy_;
  const serde::RecordPart part_;
  const broker::SchemaPolicy::Rule& rule_;
  const serde::SubjectStrategy strategy_;
  const bool fresh_;
  std::set<SchemaKey>& wanted_;
  const serde::ParsedSchema* schema_ = nullptr;
  serde::SchemaTag schema_tag_;
  std::vector<int32_t> message_;
  std::optional<serde::SchemaTag> passed_tag_;
  std::vector<int32_t> passed_message_;
};

SchemaSnapshot::SchemaSnapshot(registry::Store store, const SchemaSnapshot& previous,
                               const std::set<SchemaKey>& wanted)
    : store_(std::move(store)) {
  size_t text_bytes = 0;
  for (const auto& [key, parsed] : previous.parsed_) {
    // An import can give an id another schema, or supply a missing reference.
    if (!parsed.schema.ok() || content_of(key) != parsed.content) continue;
    text_bytes += parsed.content->text.size();
    parsed_.emplace(key, parsed);
  }
  if (parsed_.size() > kParsedSchemasMax || text_bytes > kParsedTextBytesMax) parsed_.clear();
  for (const SchemaKey& key : wanted) {
    const registry::ContentPtr content = content_of(key);
    if (content && !parsed_.contains(key))
      parsed_.emplace(key,
                      Parsed{content, store_.parse(*content, registry::qualified_subject(key.first, ""))});
  }
}

Status SchemaSnapshot::check(const broker::SchemaPolicy& policy, const record::OpenedBatch& batch, bool fresh,
                             std::vector<record::RecordError>& errors, std::set<SchemaKey>& wanted) const {
  PartCheck parts[] = {{*this, policy, serde::RecordPart::key, fresh, wanted},
                       {*this, policy, serde::RecordPart::value, fresh, wanted}};
  std::optional<serde::CpuBudget> budget;
  if (policy.reads_schemas()) budget.emplace(kBatchCheckTimeMax);
  bool undecided = false;
  record::RecordReader reader = batch.reader();
  record::Record record;
  for (int32_t index = 0; errors.size() < record::kRecordErrorsMax; ++index) {
    const Result<bool> more = reader.next(record);
    if (!more.ok()) return Error(ErrorCode::invalid_record, more.error().message);
    if (!*more) break;
    if (budget && budget->exhausted())
      return Error(ErrorCode::message_too_large, "the validation of the batch takes too long");
    for (PartCheck& part : parts) {
      const Status checked = part.check(record);
      undecided = undecided || checked.code() == ErrorCode::not_found;
      if (checked.code() != ErrorCode::invalid_record) continue;
      errors.push_back(
          {index, fmt::format("{}: {}", part.name(), shortened_reason(checked.error().message))});
      break;
    }
  }
  if (errors.empty()) return undecided ? ErrorCode::not_found : ErrorCode::none;
  return Error(ErrorCode::invalid_record,
               fmt::format("record {}, {}", errors.front().batch_index, errors.front().message));
}

const registry::Store::Uses& SchemaSnapshot::uses(const serde::SchemaTag& tag) const {
  const int32_t* id = std::get_if<int32_t>(&tag);
  return id != nullptr ? store_.uses(*id) : store_.uses(std::get<Uuid>(tag));
}

registry::ContentPtr SchemaSnapshot::content_of(const SchemaKey& key) const {
  for (const registry::SubjectVersion& use : uses(key.second)) {
    if (registry::split_subject(use.subject).context == key.first)
      return store_.version(use.subject, use.version)->content;
  }
  return nullptr;
}

bool SchemaSnapshot::has_version(const std::string& subject, const serde::SchemaTag& tag) const {
  const registry::Store::Uses& all = uses(tag);
  for (auto use = all.lower_bound({subject, 0}); use != all.end() && use->subject == subject; ++use) {
    if (!store_.version(subject, use->version)->deleted) return true;
  }
  return false;
}

}  // namespace millrace::server
