// Limits for handlers that copy a list of partitions from a client's request into a request for the
// controller.
#pragma once

#include <algorithm>
#include <string>

#include "base/strings/topic_name.h"
#include "control/controller.h"

namespace millrace::broker {

/// The maximum number of partitions to copy. It is one more than the controller accepts, so that the
/// controller still refuses a request with too many.
inline constexpr size_t kNamedPartitionsMax = control::Limits{}.partitions_per_request + 1;
/// Shortens a topic name that is too long, because the name is copied once for each partition. The result is
/// still too long to be valid.
inline void clip_topic_name(std::string& name) {
  name.resize(std::min(name.size(), kTopicNameMax + 1));
}

}  // namespace millrace::broker
