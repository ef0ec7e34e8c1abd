// Reads the topics of a member's ConsumerProtocolSubscription, the only metadata of members that a
// coordinator reads.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "base/bytes.h"

namespace millrace::group {

/// The protocol type of consumers. Metadata of other types are never read.
inline constexpr const char* kConsumerProtocolType = "consumer";

/// The subscribed topics; nullopt if the bytes are not a subscription. All versions begin alike, so unknown
/// newer ones are read as the newest known version.
std::optional<std::set<std::string>> subscription_topics(ByteView metadata);

}  // namespace millrace::group
