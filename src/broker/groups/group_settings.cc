#include "broker/groups/group_settings.h"

namespace millrace::broker {

group::GroupLimits group_limits(const meta::ConfigView& view) {
  group::GroupLimits l;
  l.session_timeout_ms_min = static_cast<int32_t>(view.broker_number("group.min.session.timeout.ms"));
  l.session_timeout_ms_max = static_cast<int32_t>(view.broker_number("group.max.session.timeout.ms"));
  l.initial_rebalance_delay_ms = static_cast<int32_t>(view.broker_number("group.initial.rebalance.delay.ms"));
  l.group_size_max = static_cast<int32_t>(view.broker_number("group.max.size"));
  l.offset_metadata_bytes_max = static_cast<size_t>(view.broker_number("offset.metadata.max.bytes"));
  l.offsets_retention_ms = view.broker_number("offsets.retention.minutes") * 60'000;
  l.offsets_retention_check_interval_ms = view.broker_number("offsets.retention.check.interval.ms");
  l.bytes_max = static_cast<size_t>(view.broker_number("group.coordinator.max.bytes"));
  return l;
}

}  // namespace millrace::broker
