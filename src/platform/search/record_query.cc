#include "platform/search/record_query.h"

#include "base/strings/json_string.h"
#include "base/strings/text.h"

namespace millrace::search {

Result<RecordQuery> RecordQuery::of(const Terms& terms) {
  RecordQuery out;
  out.key_ = terms.key;
  if (!terms.text.empty()) {
    TRY_ASSIGN(out.text_, TextSearch::of(terms.text));
  }
  if (!trim(terms.where).empty()) {
    TRY_ASSIGN(out.filter_, RecordFilter::parse(terms.where));
  }
  return out;
}

bool RecordQuery::matches(int32_t partition, const client::FetchedRecord& record, RecordText& text) {
  if (!key_.empty()) {
    const PartText key = text.of(record, serde::RecordPart::key);
    if (key.text != key_ && (key.kind != PartText::Kind::decoded || key.text != json_quoted(key_))) {
      note_undecoded(key);
      return false;
    }
  }
  if (text_ && !has_text(record, text)) return false;
  if (!filter_) return true;
  const bool may_be_encoded = may_name_schema(record);
  if (may_be_encoded) text.take_problem();
  const Result<bool> result = filter_->matches(partition, record, text);
  // The fields of such a record look like nulls, so neither answer would be true.
  if (const std::string problem = may_be_encoded ? text.take_problem() : ""; !problem.empty()) {
    note_failure("it could not be decoded (" + problem + ")");
    return false;
  }
  if (!result.ok()) note_failure(result.error().message);
  return result.ok() && *result;
}

bool RecordQuery::has_text(const client::FetchedRecord& record, RecordText& text) {
  const PartText value = text.of(record, serde::RecordPart::value);
  if (text_->is_in(value.text)) return true;
  const PartText key = text.of(record, serde::RecordPart::key);
  if (text_->is_in(key.text)) return true;
  for (const record::Header& header : record.headers) {
    if (text_->is_in(as_text(header.key)) ||
        (header.value && !text.masked() && text_->is_in(as_text(*header.value))))
      return true;
  }
  note_undecoded(value.problem.empty() ? key : value);
  return false;
}

void RecordQuery::note_undecoded(const PartText& part) {
  if (!part.problem.empty()) note_failure("only its bytes were searched (" + std::string(part.problem) + ")");
}

void RecordQuery::note_failure(std::string_view why) {
  if (failures_++ == 0) first_failure_ = why;
}

std::vector<std::string> RecordQuery::unseen_fields() const {
  return filter_ ? filter_->unseen_fields() : std::vector<std::string>();
}

}  // namespace millrace::search
