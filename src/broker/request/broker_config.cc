#include "broker/request/broker_config.h"

#include "meta/config_view.h"

namespace millrace::broker {

std::optional<std::string> BrokerConfig::setting(const meta::Image& image, std::string_view key) const {
  return meta::ConfigView(image, node_id, *settings).broker_value(key);
}

bool BrokerConfig::setting_bool(const meta::Image& image, std::string_view key) const {
  return meta::ConfigView(image, node_id, *settings).broker_flag(key);
}

int64_t BrokerConfig::setting_int(const meta::Image& image, std::string_view key) const {
  return meta::ConfigView(image, node_id, *settings).broker_number(key);
}

}  // namespace millrace::broker
