// The topics that brokers write themselves. Each stores the state of one type of coordinator.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include "meta/coordinator_topics.h"

namespace millrace::broker {

/// The values are the key types of FindCoordinator.
enum class CoordinatorType : uint8_t { group = 0, transaction = 1, share = 2 };

using meta::kOffsetsTopic;
using meta::kShareStateTopic;
using meta::kTransactionsTopic;

struct InternalTopic {
  std::string_view name;
  std::string_view key_prefix;  // of the broker keys with its settings, such as <prefix>num.partitions
  std::string_view compression;
};

/// By CoordinatorType.
inline constexpr std::array<InternalTopic, 3> kInternalTopics{{
    {kOffsetsTopic, "offsets.topic.", "producer"},
    {kTransactionsTopic, "transaction.state.log.", "uncompressed"},
    {kShareStateTopic, "share.coordinator.state.topic.", "producer"},
}};

inline const InternalTopic& internal_topic(CoordinatorType type) {
  return kInternalTopics[static_cast<size_t>(type)];
}

}  // namespace millrace::broker
