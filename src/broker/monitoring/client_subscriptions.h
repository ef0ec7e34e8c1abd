// Which metrics a client is asked to push (KIP-714): the configurations of the resource type client-metrics,
// with their patterns compiled. One object per loop.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "meta/image.h"
#include "security/quotas/client_match.h"

namespace millrace::broker {

/// All subscriptions that match one client, combined.
struct ClientSubscription {
  static constexpr int32_t kDefaultIntervalMs = 300'000;

  std::set<std::string> prefixes;  // of metric names; only "*" for all metrics
  int32_t interval_ms = kDefaultIntervalMs;

  /// A checksum of the members. It is the same on all brokers, so a client may push to any of them.
  int32_t id() const;
  bool includes(std::string_view metric) const;
};

class ClientSubscriptions {
 public:
  ClientSubscription find(const meta::Image& image, const security::ClientProperties& client);

 private:
  struct Compiled {
    security::ClientMatch match;
    std::vector<std::string> prefixes;
    int32_t interval_ms = 0;
  };
  void update(const meta::Image& image);

  std::vector<std::shared_ptr<const meta::ConfigValues>> sources_;
  std::vector<Compiled> compiled_;
};

}  // namespace millrace::broker
