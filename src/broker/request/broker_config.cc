#include "broker/request/broker_config.h"

#include "meta/config_view.h"

namespace millrace::broker {

std::optional<std::string> BrokerConfig::setting(const meta::Image& image, std::string_view key) const {
  return meta::ConfigView(image, node_id, *settings).broker_value(key);
}

bool BrokerConfig::setting_bool(const meta::Image& image, std::string_view key) const {
  const std::optional<std::string> text = setting(image, key);
  ASSERT(text.has_value());
  const Result<bool> value = meta::parse_config_bool(*text);
  ASSERT(value.ok());
  return *value;
}

int64_t BrokerConfig::setting_int(const meta::Image& image, std::string_view key) const {
  const std::optional<std::string> text = setting(image, key);
  ASSERT(text.has_value());
  const Result<int64_t> value = meta::parse_config_int(*text);
  ASSERT(value.ok());
  return *value;
}

}  // namespace millrace::broker
