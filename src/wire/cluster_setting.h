// The settings that a mirror copies besides those of its topics, as the source reports them and the metadata log stores them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace millrace {

/// Names one value.
struct ClusterSetting {
  /// The numbers are stored. Except for quotas, they are Kafka's types of resources.
  enum class Owner : int8_t { quota = 0, topic = 2, brokers = 4, client_metrics = 16, group = 32 };

  Owner owner = Owner::quota;
  std::string name{};  ///< of a topic, a subscription or a group
  std::map<std::string, std::optional<std::string>, std::less<>>
      entity{};  ///< of a quota: a security::QuotaEntity
  std::string key{};
  auto operator<=>(const ClusterSetting&) const = default;
};

using ClusterSettings = std::map<ClusterSetting, std::string>;

}  // namespace millrace
