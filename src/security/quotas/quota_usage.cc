#include "security/quotas/quota_usage.h"

#include <fmt/core.h>

#include "base/strings/text.h"

namespace millrace::security {
namespace {

constexpr std::array kClientQuotaKinds = {QuotaKind::produce, QuotaKind::fetch, QuotaKind::request,
                                          QuotaKind::mutation};
constexpr double kNanosecondsPerPercent = 1e7;
constexpr size_t kThrottledListedMax = 1000;
constexpr int64_t kThrottledListedMs = 30'000;

auto by_quota(const std::array<Counter, kQuotaKinds>& counters, double divisor) {
  return [&counters, divisor](MetricsRegistry::Samples& out) {
    for (const QuotaKind kind : kClientQuotaKinds) {
      out.emplace_back(Labels{{"quota", std::string(quota_key(kind))}},
                       static_cast<double>(counters[static_cast<size_t>(kind)].value()) / divisor);
    }
  };
}

}  // namespace

ClientQuotas::ClientQuotas(const std::shared_ptr<const QuotaTable>& table, std::string_view user,
                           std::string_view client_id)
    : table_(table), user_(bounded_text(user)), client_id_(client_id) {
  for (const QuotaKind kind : kClientQuotaKinds) {
    const std::optional<AppliedQuota> quota = find_client_quota(*table, kind, user, client_id);
    if (!quota) continue;
    std::string bucket = std::to_string(static_cast<int>(kind));
    if (quota->by_user) bucket += fmt::format("u{}:{}", user.size(), user);
    if (quota->by_client_id) bucket += fmt::format("c{}", client_id);
    rates_[static_cast<size_t>(kind)] =
        Rate(bucket, quota->limit * (kind == QuotaKind::request ? kNanosecondsPerPercent : 1));
  }
}

QuotaUsage::QuotaUsage(int64_t window_ms, int64_t mutation_window_ms, MetricsRegistry& metrics)
    : window_ms_(window_ms), mutation_window_ms_(mutation_window_ms) {
  metrics.computed_counter("millrace_quota_throttled_total", "Requests that exceeded a client quota.",
                           by_quota(throttles_, 1));
  metrics.computed_counter("millrace_quota_throttled_seconds_total", "Sum of the throttle times of clients.",
                           by_quota(throttled_ms_, 1000));
}

int64_t QuotaUsage::charge(const ClientQuotas& client, QuotaKind kind, double amount, int64_t now_mono_ms) {
  const Rate& rate = client.rates_[static_cast<size_t>(kind)];
  if (rate.per_second == 0) return 0;
  // Request time includes pauses of the broker itself, for which a client must not wait for minutes.
  const BucketDepth depth{kind == QuotaKind::mutation ? mutation_window_ms_ : window_ms_,
                          kind == QuotaKind::request ? std::min(window_ms_, kThrottleMsMax) : kThrottleMsMax};
  return buckets_.take(rate, depth, amount, now_mono_ms);
}

void QuotaUsage::count_throttle(QuotaKind kind, int64_t wait_ms) {
  throttles_[static_cast<size_t>(kind)].add();
  throttled_ms_[static_cast<size_t>(kind)].add(static_cast<uint64_t>(wait_ms));
}

void QuotaUsage::note_throttled(const ClientQuotas& client, QuotaKind kind, int64_t wait_ms,
                                int64_t now_mono_ms) {
  std::tuple key(kind, client.user_, bounded_text(client.client_id_));
  expire(now_mono_ms);
  if (throttled_.size() < kThrottledListedMax || throttled_.contains(key))
    throttled_[std::move(key)] = {wait_ms, now_mono_ms + wait_ms + kThrottledListedMs};
}

void QuotaUsage::list_throttled(int64_t now_mono_ms, MetricsRegistry::Samples& out) {
  expire(now_mono_ms);
  for (const auto& [key, latest] : throttled_) {
    const auto& [kind, user, client_id] = key;
    out.emplace_back(
        Labels{{"quota", std::string(quota_key(kind))}, {"user", user}, {"client_id", client_id}},
        static_cast<double>(latest.wait_ms) / 1000);
  }
}

void QuotaUsage::expire(int64_t now_mono_ms) {
  if (now_mono_ms < next_expiry_ms_) return;
  next_expiry_ms_ = now_mono_ms + 1000;
  std::erase_if(throttled_, [now_mono_ms](const auto& t) { return t.second.listed_until_ms <= now_mono_ms; });
}

}  // namespace millrace::security
