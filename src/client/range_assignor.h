// The "range" assignor of the classic group protocol. For each topic, the subscribed members in order get
// contiguous ranges of its partitions; if these do not divide evenly, the first members get one more. The
// result is that of Kafka's RangeAssignor, so that Java members agree. Also encodes the protocol's
// subscriptions and assignments.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "client/topic_partition.h"

namespace millrace::client {

inline constexpr const char* kConsumerProtocolType = "consumer";
inline constexpr const char* kRangeProtocol = "range";

struct MemberSubscription {
  std::string member_id;
  std::optional<std::string> instance_id;
  std::vector<std::string> topics;
  Partitions owned{};       // what the member keeps during a cooperative rebalance
  int32_t generation = -1;  // in which it got `owned`
  Bytes user_data{};
};

using Assignment = std::map<std::string, std::vector<TopicPartition>>;  // by member id

/// `partition_counts` has the topics that exist. The result has every member, even those without partitions.
Assignment assign_range(std::vector<MemberSubscription> members,
                        const std::map<std::string, int32_t>& partition_counts);

Bytes encode_subscription(const std::vector<std::string>& topics, const Partitions& owned = {},
                          int32_t generation = -1, std::optional<Bytes> user_data = {});
/// The blob does not contain the member's ids. Errors: corrupt, unsupported_version.
Result<MemberSubscription> decode_subscription(ByteView blob);
Bytes encode_assignment(const std::vector<TopicPartition>& partitions, std::optional<Bytes> user_data = {});
/// An empty blob is an empty assignment. Errors: corrupt, unsupported_version.
Result<std::vector<TopicPartition>> decode_assignment(ByteView blob, Bytes* user_data = nullptr);

}  // namespace millrace::client
