// The records that the query of a request chooses, for the list, the export and the replay.
#pragma once

#include "platform/console/api/call.h"
#include "platform/search/record_query.h"
#include "platform/search/scan.h"

namespace millrace::console {

/// The query has `order` (newest, oldest or live), `partition`, `offset`, `time`, `cursor`, `topic_id`, `text`, `key`, `where` and
/// `uncommitted`. `offset` and `time` are the place at which the search begins, in its direction.
class RecordSearch {
 public:
  explicit RecordSearch(const Call& call);
  RecordSearch(const RecordSearch&) = delete;

  /// Checks the right to read, and fills `scan` except for `records_max`, `found` and `progress`.
  Status prepare();
  /// What the user must know to trust the result.
  Json remarks() const;
  /// Fails unless all partitions can be read, and the search has an end.
  Status check_complete() const;

  const std::shared_ptr<registry::Client> schemas;  ///< can be null
  search::RecordText text;
  search::Scan scan;

 private:
  Status find_ranges(const client::TopicInfo& topic);

  const Call& call_;
  search::RecordQuery query_;
  std::vector<int64_t> high_watermarks_;
  std::vector<int32_t> unavailable_;
  int64_t undecided_ = 0;  // offsets behind an open transaction
};

}  // namespace millrace::console
