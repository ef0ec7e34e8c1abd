// The topics in which coordinators store their state, and the settings that keep that state from being deleted.
#pragma once

#include <string_view>

namespace millrace::meta {

inline constexpr std::string_view kOffsetsTopic = "__consumer_offsets";
inline constexpr std::string_view kTransactionsTopic = "__transaction_state";
inline constexpr std::string_view kShareStateTopic = "__share_group_state";

inline bool is_coordinator_topic(std::string_view name) {
  return name == kOffsetsTopic || name == kTransactionsTopic || name == kShareStateTopic;
}

struct RequiredSetting {
  std::string_view topic;
  std::string_view key;
  std::string_view value;
};

/// The topics are created with these settings, and the controller refuses to change them.
inline constexpr RequiredSetting kRequiredSettings[] = {
    {kOffsetsTopic, "cleanup.policy", "compact"},   {kTransactionsTopic, "cleanup.policy", "compact"},
    {kShareStateTopic, "cleanup.policy", "delete"},  // its coordinators prune it: see share/coordinator.h
    {kShareStateTopic, "retention.ms", "-1"},       {kShareStateTopic, "retention.bytes", "-1"},
};

}  // namespace millrace::meta
