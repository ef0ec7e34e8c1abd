// The topics that brokers write themselves.
#pragma once

#include <string_view>

namespace millrace::broker {

inline constexpr std::string_view kOffsetsTopic = "__consumer_offsets";

/// Ordinary producers must not write to an internal topic.
inline bool is_internal_topic(std::string_view name) {
  return name == "__consumer_offsets" || name == "__transaction_state" || name == "__share_group_state";
}

}  // namespace millrace::broker
