#include "security/quotas/connection_counts.h"

#include <fmt/core.h>

#include <algorithm>

#include "base/assert.h"
#include "base/strings/text.h"
#include "security/ip_address.h"

namespace millrace::security {
namespace {

constexpr const char* kOpenLimit = "max.connections";
constexpr const char* kOpenLimitOfAddress = "max.connections.per.ip";
constexpr const char* kRateLimit = "max.connection.creation.rate";
constexpr const char* kRateLimitOfAddress = "connection_creation_rate";

constexpr BucketDepth kConnectionDepth{.burst_ms = 1000, .debt_ms_max = 2 * ConnectionCounts::kDelayMsMax};

std::optional<Rate> connection_rate(std::string_view bucket, const AdmissionRules::Limit& limit) {
  return limit.per_second ? std::optional(Rate(bucket, *limit.per_second)) : std::nullopt;
}

}  // namespace

Result<std::map<std::string, int64_t>> parse_address_limits(std::string_view text) {
  std::map<std::string, int64_t> limits;
  for (const std::string_view item : split_list(text)) {
    const size_t colon = item.rfind(':');
    const std::optional<std::string> address = canonical_address(trim(item.substr(0, colon)));
    const auto count = parse_integer<uint32_t>(trim(item.substr(colon + 1)));
    if (!address || !count)
      return Error(ErrorCode::invalid_config, fmt::format("'{:.100}' is not IP_ADDRESS:COUNT", item));
    limits[*address] = *count;
  }
  return limits;
}

ConnectionCounts::ConnectionCounts(std::string node_listener, MetricsRegistry& metrics)
    : node_listener_(std::move(node_listener)) {
  for (const char* limit : {kOpenLimit, kOpenLimitOfAddress, kRateLimit, kRateLimitOfAddress})
    refused_[limit] = 0;
  const auto reader = [](const char* label, const Counts* counts) {
    return [label, counts](MetricsRegistry::Samples& out) {
      for (const auto& [name, count] : *counts)
        out.emplace_back(Labels{{label, name}}, static_cast<double>(count));
    };
  };
  metrics.gauge("millrace_connections", "Open connections.", reader("listener", &by_listener_));
  metrics.computed_counter("millrace_connections_accepted_total", "Connections that were admitted.",
                           reader("listener", &accepted_));
  metrics.computed_counter("millrace_connections_refused_total", "New connections that a limit has closed.",
                           reader("reason", &refused_));
}

Result<int64_t> ConnectionCounts::admit(const std::string& listener, const std::string& address,
                                        const AdmissionRules& rules, int64_t now_mono_ms) {
  if (by_listener_[listener] >= rules.listener.open_max) return refuse(kOpenLimit);
  int64_t delay_ms = 0;
  if (listener != node_listener_) {
    TRY_ASSIGN(delay_ms, admit_client(listener, address, rules, now_mono_ms));
  }
  ++by_listener_[listener];
  ++accepted_[listener];
  return delay_ms;
}

Result<int64_t> ConnectionCounts::admit_client(const std::string& listener, const std::string& address,
                                               const AdmissionRules& rules, int64_t now_mono_ms) {
  const auto open = by_address_.find(address);
  if ((open == by_address_.end() ? 0 : open->second) >= rules.address.open_max)
    return refuse(kOpenLimitOfAddress);
  if (clients_ >= rules.broker.open_max) return refuse(kOpenLimit);
  const struct {
    std::optional<Rate> rate;
    int64_t delay_ms_max;
    const char* name;
  } rates[] = {{connection_rate(address, rules.address), kAddressDelayMsMax, kRateLimitOfAddress},
               {connection_rate(listener + "/", rules.listener), kDelayMsMax, kRateLimit},
               {connection_rate("/", rules.broker), kDelayMsMax, kRateLimit}};
  // A refused connection takes no token: an address above its own rate does not use up that of the broker.
  for (const auto& r : rates) {
    if (r.rate && buckets_.wait_ms(*r.rate, kConnectionDepth, 1, now_mono_ms) > r.delay_ms_max)
      return refuse(r.name);
  }
  int64_t delay_ms = 0;
  for (const auto& r : rates) {
    if (r.rate) delay_ms = std::max(delay_ms, buckets_.take(*r.rate, kConnectionDepth, 1, now_mono_ms));
  }
  ++clients_;
  ++by_address_[address];
  return delay_ms;
}

void ConnectionCounts::release(const std::string& listener, const std::string& address) {
  ASSERT(by_listener_[listener] > 0);
  --by_listener_[listener];
  if (listener == node_listener_) return;
  --clients_;
  if (--by_address_[address] == 0) by_address_.erase(address);
}

Error ConnectionCounts::refuse(const char* limit) {
  ++refused_[limit];
  return Error(ErrorCode::limit_exceeded, limit);
}

}  // namespace millrace::security
