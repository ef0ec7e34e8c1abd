#include "control/defaults_check.h"

#include <fmt/format.h>

#include "meta/retention_defaults.h"

namespace millrace::control {

Outcome DefaultsCheck::admit(const meta::Image& image, const RegisterBroker& request) {
  waiting_.erase(request.id);
  const meta::Broker* known = image.broker(request.id);
  for (const meta::RetentionKey& key : meta::kRetentionKeys) {
    const auto value_on = [&](BrokerId id, const meta::ConfigValues& defaults) {
      return meta::retention_value(image, id, defaults, key.name);
    };
    const std::optional<std::string> wanted = value_on(request.id, request.retention_defaults);
    if (!wanted) continue;
    // A restart without a change is always possible, and so is the upgrade from a release that sent no values.
    if (known != nullptr && value_on(request.id, known->retention_defaults).value_or(*wanted) == *wanted)
      continue;
    std::string why;
    image.brokers().for_each([&](BrokerId id, const meta::BrokerRef& other) {
      const std::string theirs = value_on(id, other->retention_defaults).value_or(*wanted);
      const auto waits = waiting_.find(id);
      if (id == request.id || theirs == *wanted) return;
      if (waits != waiting_.end() && value_on(id, waits->second) == wanted) return;
      why = fmt::format(
          "{0} is {1} on broker {2} and {3} on broker {4}, so one of them would delete what the other keeps. "
          "Correct the properties file of broker {4}, or choose the value for all brokers with "
          "`millrace config set --broker-default {0}=VALUE`",
          key.name, theirs, id.v, *wanted, request.id.v);
    });
    if (why.empty()) continue;
    if (known != nullptr) waiting_[request.id] = request.retention_defaults;
    return {ErrorCode::invalid_request, why};
  }
  return {};
}

Outcome check_defaults_stay_equal(const meta::Image& before, const meta::Image& after) {
  for (const meta::RetentionKey& key : meta::kRetentionKeys) {
    const std::string difference = meta::describe_difference(after, key.name);
    if (difference.empty() || !meta::describe_difference(before, key.name).empty()) continue;
    return {
        ErrorCode::invalid_config,
        fmt::format(
            "After this change {}, so one of them would delete what the other keeps. Make their properties "
            "files equal first, keep the key set for all brokers (--broker-default), or set it on topics",
            difference)};
  }
  return {};
}

}  // namespace millrace::control
