#include "broker/shares/share_settings.h"

#include "broker/request/broker_config.h"
#include "meta/config_view.h"

namespace millrace::broker {

ShareSettings share_settings(const BrokerConfig& config, const meta::Image& image, const std::string& group) {
  ShareSettings s{meta::share_group_config({image, config.node_id, *config.settings}, group)};
  s.limits = {s.record_lock_duration_ms, static_cast<int16_t>(s.delivery_count_limit), s.record_locks_max,
              true};
  if (s.read_committed) s.isolation = partition::Isolation::read_committed;
  return s;
}

}  // namespace millrace::broker
