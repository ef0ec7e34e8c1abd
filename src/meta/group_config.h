// The effective configuration of a consumer, share or streams group as typed values. The keys are described in
// group_options.cc. Each function looks up several keys, so callers keep the result until the metadata changes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace millrace::meta {

class ConfigView;

/// The settings that all three types of groups have.
struct MembershipConfig {
  int32_t session_timeout_ms = 45'000;
  int32_t heartbeat_interval_ms = 5'000;
  bool heartbeat_interval_is_fixed = false;  // it is set for this group, and not only for the broker
  int32_t assignment_interval_ms = 1'000;
  size_t size_max = 0;  // members
};
/// `type`: "consumer", "share" or "streams".
MembershipConfig membership_config(const ConfigView& view, std::string_view group, std::string_view type);

/// Where a share group starts to read a partition.
struct OffsetReset {
  enum class Kind : uint8_t { latest, earliest, by_duration };
  Kind kind = Kind::latest;
  int64_t duration_ms = 0;  // by_duration: start with the records of this age
};
/// "latest", "earliest", or "by_duration:" and an ISO 8601 duration (PnDTnHnMn.nS). Error: invalid_config.
Result<OffsetReset> parse_offset_reset(std::string_view text);

struct ShareGroupConfig {
  int32_t record_lock_duration_ms = 30'000;
  int32_t delivery_count_limit = 5;
  int32_t record_locks_max = 2'000;  // for each partition
  OffsetReset offset_reset{};
  bool read_committed = false;
  bool renew_enabled = true;
  std::string dead_letter_topic{};  // empty: the default topic
  bool dead_letter_copies_record = false;
  int64_t redelivery_delay_ms = 0;
  int64_t redelivery_delay_max_ms = 0;
};
ShareGroupConfig share_group_config(const ConfigView& view, std::string_view group);

struct StreamsGroupConfig {
  int32_t standby_replicas = 0;
  int32_t initial_rebalance_delay_ms = 3'000;
  std::string rack_tags{};  // separated by commas
};
StreamsGroupConfig streams_group_config(const ConfigView& view, std::string_view group);

}  // namespace millrace::meta
