// The assignor of share groups (KIP-932), which Kafka calls "simple". A pure function.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "group/topic_partitions.h"

namespace millrace::group {

struct ShareSubscriber {
  std::span<const std::string> topics;  // without duplicates
  std::span<const TopicIdPartition> previous;
};

/// Returns each member's partitions. Every partition of a subscribed topic gets a member, and every member
/// with an existing topic gets a partition; partitions are shared only if there are more members. The result
/// is balanced and keeps previous assignments where it can.
std::vector<PartitionSet> assign_shares(std::span<const ShareSubscriber> members, const meta::Image& image);

/// Adds all partitions of `topic` to `set`, which must be normalized afterwards.
void add_all_partitions(const meta::Topic& topic, PartitionSet& set);

}  // namespace millrace::group
