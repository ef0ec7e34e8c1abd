// The server-side assignors of consumer groups (KIP-848). Pure functions. Both prefer members in a rack that
// has a replica of the partition (KIP-881), but never at the cost of balance.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "group/topic_partitions.h"

namespace millrace::group {

inline constexpr std::string_view kUniformAssignor = "uniform";
inline constexpr std::string_view kRangeAssignor = "range";

struct Subscriber {
  std::vector<std::string_view> topics;  // may have duplicates, and topics that do not exist
  std::string_view rack;                 // empty: unknown
  std::span<const TopicIdPartition> previous;
};

// Both return one set for each member. Each partition of a subscribed topic is in exactly one of them.

/// Balances the number of partitions over all topics, and moves few partitions.
std::vector<PartitionSet> assign_uniform(const meta::Image& image, std::span<const Subscriber> members);
/// Divides each topic into ranges, in the order of `members`. If topics have the same subscribers and the same
/// number of partitions, their partitions with the same number get the same owner.
std::vector<PartitionSet> assign_range(const meta::Image& image, std::span<const Subscriber> members);

}  // namespace millrace::group
