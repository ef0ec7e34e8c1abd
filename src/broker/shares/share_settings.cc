#include "broker/shares/share_settings.h"

#include "broker/request/broker_config.h"
#include "meta/config_view.h"

namespace millrace::broker {

ShareSettings share_settings(const BrokerConfig& config, const meta::Image& image, const std::string& group) {
  ShareSettings s{meta::share_group_config({image, config.node_id, *config.settings}, group)};
  s.limits = {s.record_lock_duration_ms, static_cast<int16_t>(s.delivery_count_limit), s.record_locks_max,
              true};
  s.can_delay = image.format_level() >= meta::kFormatTeams;
  if (s.can_delay) {
    s.limits.redelivery_delay_ms = s.redelivery_delay_ms;
    s.limits.redelivery_delay_max_ms = s.redelivery_delay_max_ms;
  }
  if (s.read_committed) s.isolation = partition::Isolation::read_committed;
  return s;
}

}  // namespace millrace::broker
