#include "broker/request/admission.h"

#include <fmt/core.h>

#include <algorithm>

#include "base/strings/text.h"
#include "meta/config_view.h"
#include "security/quotas/quota.h"

namespace millrace::broker {
namespace {

constexpr int64_t kNoConnectionLimit = INT32_MAX;

security::AdmissionRules::Limit connection_limit(int64_t open_max, int64_t per_second) {
  if (per_second >= kNoConnectionLimit) return {open_max};
  return {open_max, static_cast<double>(per_second)};
}

int64_t limit_of_listener(const meta::ConfigView& view, std::string_view listener, std::string_view key) {
  const std::string name = lower_case(fmt::format("listener.name.{}.{}", listener, key));
  const std::optional<std::string> text = view.broker({.name = name}).value;
  if (!text) return kNoConnectionLimit;
  const Result<int64_t> value = meta::parse_config_int(*text);
  return value.ok() ? *value : kNoConnectionLimit;
}

int64_t limit_of_address(const BrokerConfig& config, const meta::Image& image, const std::string& address) {
  const auto overrides =
      security::parse_address_limits(config.setting(image, "max.connections.per.ip.overrides").value_or(""));
  if (overrides.ok() && overrides->contains(address)) return overrides->at(address);
  return config.setting_int(image, "max.connections.per.ip");
}

}  // namespace

security::AdmissionRules admission_rules(const BrokerConfig& config, const meta::Image& image,
                                         ConnectionCapacity capacity,
                                         const link::ConnectionContext& connection) {
  if (config.internal && connection.listener == config.internal->name)
    return {.listener = {static_cast<int64_t>(capacity.nodes)}};
  const meta::ConfigView view(image, config.node_id, *config.settings);
  security::AdmissionRules rules;
  rules.broker = connection_limit(
      std::min(config.setting_int(image, "max.connections"), static_cast<int64_t>(capacity.clients)),
      view.broker_number("max.connection.creation.rate"));
  rules.listener =
      connection_limit(limit_of_listener(view, connection.listener, "max.connections"),
                       limit_of_listener(view, connection.listener, "max.connection.creation.rate"));
  rules.address.open_max = limit_of_address(config, image, connection.peer.host);
  if (image.quotas())
    rules.address.per_second = security::find_address_quota(*image.quotas(), connection.peer.host);
  return rules;
}

}  // namespace millrace::broker
