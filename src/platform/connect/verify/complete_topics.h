// The topics that have lost their first records and yet have every row, as after a new snapshot. Only a verification of
// their source can show that. It holds until the topic loses more.
//
// The entries are in the store for source offsets: {"topic"} has {"starts"}, under the connector name
// "millrace-complete-topics".
#pragma once

#include "platform/connect/store/offset_store.h"
#include "platform/connect/task/topic_reading.h"

namespace millrace::connect {

/// For one thread. Errors: those of the brokers and of the store's journal.
class CompleteTopics {
 public:
  /// The arguments must outlive the object.
  CompleteTopics(OffsetStore& store, blocking::Session& session) : store_(store), session_(session) {}

  /// Notes that the topics had every row when their partitions began at `starts`.
  Status confirm(const TopicOffsets& starts);
  /// The topics that have lost records, and were not confirmed with these `starts`.
  Result<std::set<std::string>> find_doubtful(const TopicOffsets& starts);

 private:
  /// The entry for each topic that has lost records.
  Result<std::map<std::string, std::string>> entries_of(const TopicOffsets& starts);

  OffsetStore& store_;
  blocking::Session& session_;
};

}  // namespace millrace::connect
