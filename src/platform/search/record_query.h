// Decides whether a record is one that a user looks for. It sees only what RecordText shows, so it cannot be used to
// guess what a mask hides.
#pragma once

#include "platform/search/record_filter.h"
#include "platform/search/text_search.h"

namespace millrace::search {

/// For one thread.
class RecordQuery {
 public:
  /// A record must match all that are not empty.
  struct Terms {
    std::string text{};   ///< anywhere in the key, the value, or the name or value of a header
    std::string key{};    ///< the whole key
    std::string where{};  ///< a condition in SQL
  };

  /// Error: invalid_argument.
  static Result<RecordQuery> of(const Terms& terms);

  bool matches(int32_t partition, const client::FetchedRecord& record, RecordText& text);
  /// For Scan::rules_out.
  bool rules_out(ByteView records, const RecordText& text) const {
    return text_ && !text.masked() && text_->is_absent_from(as_text(records));
  }

  /// The records for which the condition could not be evaluated, or that had to be decoded and could not be.
  int64_t failures() const { return failures_; }
  const std::string& first_failure() const { return first_failure_; }
  std::vector<std::string> unseen_fields() const;

 private:
  bool has_text(const client::FetchedRecord& record, RecordText& text);
  void note_undecoded(const PartText& part);
  void note_failure(std::string_view why);

  std::optional<TextSearch> text_;
  std::string key_;
  std::unique_ptr<RecordFilter> filter_;
  int64_t failures_ = 0;
  std::string first_failure_;
};

}  // namespace millrace::search
