// Counts the connections of one broker over all event loops, and decides whether another one is admitted
// (KIP-308, KIP-402, KIP-612). Owned by the control loop.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/monitoring/metrics.h"
#include "base/result.h"
#include "security/quotas/token_buckets.h"

namespace millrace::security {

/// The limits that apply to one new connection.
struct AdmissionRules {
  struct Limit {
    int64_t open_max = INT64_MAX;
    std::optional<double> per_second{};  // new connections
  };
  Limit broker{};
  Limit listener{};
  Limit address{};
};

/// Parses max.connections.per.ip.overrides, "ADDRESS:COUNT,...". Errors: invalid_config.
Result<std::map<std::string, int64_t>> parse_address_limits(std::string_view text);

class ConnectionCounts {
 public:
  /// A connection that a rate would delay for longer is refused.
  static constexpr int64_t kAddressDelayMsMax = 1000;
  static constexpr int64_t kDelayMsMax = 5000;

  /// Connections on `node_listener` count only for that listener, so clients cannot keep other nodes out.
  /// `metrics` must not be exposed after this object is destroyed.
  ConnectionCounts(std::string node_listener, MetricsRegistry& metrics);

  /// Counts the connection until release(), and returns the milliseconds for which it must not be read.
  /// Errors: limit_exceeded; the message is the name of the limit.
  Result<int64_t> admit(const std::string& listener, const std::string& address, const AdmissionRules& rules,
                        int64_t now_mono_ms);
  void release(const std::string& listener, const std::string& address);

 private:
  using Counts = std::map<std::string, int64_t>;
  Result<int64_t> admit_client(const std::string& listener, const std::string& address,
                               const AdmissionRules& rules, int64_t now_mono_ms);
  Error refuse(const char* limit);

  const std::string node_listener_;
  int64_t clients_ = 0;
  Counts by_listener_;
  Counts by_address_;  // only addresses with open connections
  Counts accepted_;    // by listener
  Counts refused_;     // by limit
  TokenBuckets buckets_;
};

}  // namespace millrace::security
