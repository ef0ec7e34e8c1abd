// Limits for handlers that copy a list of partitions from a client's request into a request for the
// controller.
#pragma once

#include <algorithm>
#include <string>

#include "control/controller.h"
#include "control/topic_name.h"

namespace millrace::broker {

/// How many partitions are copied from a request for the controller: one more than the controller accepts, so
/// that it refuses the request.
inline constexpr size_t kNamedPartitionsMax = control::Limits{}.partitions_per_request + 1;
/// Cuts a name that is too long for a topic. It stays invalid, and costs less: it is copied for each of its
/// partitions.
inline void clip_topic_name(std::string& name) {
  name.resize(std::min(name.size(), control::kTopicNameMax + 1));
}

}  // namespace millrace::broker
