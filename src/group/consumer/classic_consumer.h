// Converts between a member of a consumer group (KIP-848) and the subscription and assignment that a consumer
// embeds in the classic requests. These have topic names instead of ids; unknown topics are left out.
#pragma once

#include "group/classic/classic_group.h"
#include "group/consumer/consumer_group.h"

namespace millrace::group {

struct ClassicSubscription {
  ConsumerMetadata metadata;
  PartitionSet owned;  // only consumers that rebalance cooperatively own partitions while they join
};
/// Reads the subscription of the member's first protocol. nullopt if it is not a consumer's subscription.
std::optional<ClassicSubscription> read_classic_subscription(const Member& member, const meta::Image& image);

struct ClassicAssignment {
  PartitionSet partitions;
  bool has_user_data = false;
};
/// nullopt if the bytes are neither empty nor a consumer's assignment.
std::optional<ClassicAssignment> read_classic_assignment(ByteView bytes, const meta::Image& image);
Bytes write_classic_assignment(const PartitionSet& partitions, const meta::Image& image);

}  // namespace millrace::group
