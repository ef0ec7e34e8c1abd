#include "meta/default_replicas.h"

#include <algorithm>

namespace millrace::meta {

int64_t DefaultReplicas::among(size_t brokers) const {
  constexpr size_t kAutomaticMax = 3;
  return std::max(configured,
                  static_cast<int64_t>(is_automatic ? std::clamp<size_t>(brokers, 1, kAutomaticMax) : 1));
}

DefaultReplicas default_replicas(const ConfigView& own) {
  DefaultReplicas safest{own.broker_number(kDefaultReplicationFactor)};
  for (const ConfigView& broker : own.of_brokers()) {
    const int64_t value = broker.broker_number(kDefaultReplicationFactor);
    safest.configured = std::max(safest.configured, value);
    safest.is_automatic = safest.is_automatic || value == 0;
  }
  return safest;
}

}  // namespace millrace::meta
