// Writes Kafka's records of one consumer group (KIP-848) for `__consumer_offsets`. ConsumerProtocol::apply()
// reads them.
//
//   type  key            value
//   3     group          group epoch, hash of the subscribed topics
//   4     group          written only by Kafka 4.0 and older; ignored
//   5     group, member  client and subscription
//   6     group          assignment epoch
//   7     group, member  target assignment
//   8     group, member  member epoch, current assignment
//   16    group, regex   the topics that match
#pragma once

#include "group/consumer/consumer_group.h"

namespace millrace::group {

struct Output;

class ConsumerRecords {
 public:
  ConsumerRecords(const ConsumerGroup& group, Output& out) : group_(group), out_(out) {}

  void group_epoch(int32_t epoch, int64_t metadata_hash);
  void assignment_epoch(int32_t epoch, int64_t timestamp_ms);
  void metadata(const std::string& member_id, const ConsumerMember& member);
  void target(const std::string& member_id, const PartitionSet& partitions);
  void current(const std::string& member_id, const ConsumerMember& member);
  /// `image_index`: the position in the metadata log at which the topics matched.
  void regex(const std::string& pattern, const std::vector<std::string>& topics, LogIndex image_index,
             Now now);

  // Tombstones, in the order that Kafka needs when it loads them.
  void remove_member(const std::string& member_id);
  void remove_regex(const std::string& pattern);
  void remove_group();

 private:
  const ConsumerGroup& group_;
  Output& out_;
};

}  // namespace millrace::group
