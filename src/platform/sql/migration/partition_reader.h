// PartitionReader: the committed records of a part of one partition, one by one. It belongs to no group.
#pragma once

#include <atomic>
#include <deque>

#include "platform/blocking/consumer.h"

namespace millrace::sql {

/// The offsets from `start` to before `end`.
struct LogRange {
  client::TopicPartition where{};
  int64_t start = 0;
  int64_t end = 0;
};

/// For each partition, from its log start offset to its last stable offset. Empty if the topic does not exist.
Result<std::vector<LogRange>> ranges_of_topic(client::Session& session, const std::string& topic);

class PartitionReader {
 public:
  PartitionReader(blocking::Session& session, LogRange range, const std::atomic<bool>& stopped)
      : session_(session), range_(std::move(range)), stopped_(stopped) {}

  /// A batch with the next record, or nothing at the end. Errors: cancelled, timed_out, offset_out_of_range (records
  /// were deleted meanwhile), and those of Consumer::poll().
  Result<std::optional<client::FetchedBatch>> next();

 private:
  Status fetch();

  blocking::Session& session_;
  LogRange range_;  // `start` is after the fetched records
  const std::atomic<bool>& stopped_;
  std::unique_ptr<blocking::Consumer> consumer_;
  std::deque<client::FetchedBatch> batches_;
};

}  // namespace millrace::sql
