#include "broker/monitoring/client_metrics.h"

#include <algorithm>
#include <cctype>
#include <cmath>

#include "base/strings/text.h"
#include "base/user_budget.h"
#include "broker/monitoring/client_subscriptions.h"
#include "broker/monitoring/otlp.h"

namespace millrace::broker {
namespace {

// A client's series are shown for three push intervals, and at least long enough for one scrape.
constexpr int64_t kShownIntervals = 3;
constexpr int64_t kShownMsMin = 60'000;

/// Adds the point's name and attributes to `labels`; an attribute replaces no label. Empty if too large.
Labels labels_of_point(std::map<std::string, std::string> labels, const OtlpPoint& point) {
  if (point.name.size() > ClientMetrics::kLabelBytesMax) return {};
  labels.emplace("name", bounded_text(point.name));
  for (const auto& [key, value] : point.attributes) {
    if (key.empty() || std::isalpha(static_cast<unsigned char>(key.front())) == 0 || value.empty()) continue;
    std::string label(key);
    std::replace_if(label.begin(), label.end(), [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
    labels.emplace(std::move(label), value);
  }
  size_t bytes = 0;
  for (const auto& [key, value] : labels) bytes += key.size() + value.size();
  const bool large = bytes > ClientMetrics::kLabelBytesMax || labels.size() > ClientMetrics::kLabelsMax;
  return large ? Labels() : Labels(labels.begin(), labels.end());
}

}  // namespace

ClientMetrics::ClientMetrics(const io::Clock& clock, size_t series_max, MetricsRegistry& metrics)
    : clock_(clock),
      series_max_(series_max),
      dropped_(metrics.counter("millrace_client_points_dropped_total",
                               "Data points of clients that are not shown because of a limit.")) {
  metrics.gauge("millrace_client_metric", "Gauges that clients have pushed (KIP-714), in their own units.",
                [this](MetricsRegistry::Samples& out) { list(false, out); });
  metrics.computed_counter("millrace_client_cumulative_total",
                           "Counters that clients have pushed (KIP-714), in their own units.",
                           [this](MetricsRegistry::Samples& out) { list(true, out); });
}

bool ClientMetrics::parse(ByteView otlp, const ClientSubscription& subscription, Push& push) const {
  const std::map<std::string, std::string> identity = {{"user", bounded_text(push.user)},
                                                       {"client_id", bounded_text(push.client_id)},
                                                       {"client_instance_id", push.instance.to_string()}};
  size_t points = 0;
  return read_otlp(otlp, [&](const OtlpPoint& point) {
    if (!std::isfinite(point.value) || !subscription.includes(point.name)) return;
    Labels labels = ++points > kSeriesPerClientMax ? Labels() : labels_of_point(identity, point);
    if (labels.empty()) return dropped_.add();
    push.series[std::move(labels)] = {point.value, point.counter};
  });
}

ErrorCode ClientMetrics::accept(Push push, const ClientSubscription& subscription) {
  const ErrorCode error = check_turn(push, subscription.id());
  if (error == ErrorCode::none) store(push, subscription, std::move(push.series));
  return error;
}

ErrorCode ClientMetrics::check_turn(const Push& push, int32_t subscription_id) {
  expire();
  const auto known = clients_.find({push.user, push.instance});
  if (known == clients_.end()) return ErrorCode::none;
  const Client& client = known->second;
  if (client.terminated) return ErrorCode::invalid_request;
  const bool early = client.subscription_id == subscription_id && clock_.now().mono_ms < client.next_push_ms;
  return early && !push.terminating ? ErrorCode::throttling_quota_exceeded : ErrorCode::none;
}

void ClientMetrics::evict_for(const std::string& user, size_t more, size_t limit,
                              size_t (*units)(const Client&)) {
  std::map<std::string_view, size_t> held;
  size_t total = 0;
  for (const auto& [key, client] : clients_) {
    held[key.first] += units(client);
    total += units(client);
  }
  std::vector<decltype(clients_)::node_type> evicted;  // `held` refers to their keys
  while (total + more > limit) {
    const std::optional<std::string_view> greedy = user_to_evict(held, user, more);
    if (!greedy) return;
    const Client& client =
        evicted.emplace_back(clients_.extract(clients_.lower_bound({std::string(*greedy), Uuid()}))).mapped();
    held[*greedy] -= units(client);
    total -= units(client);
    series_count_ -= client.series.size();
    dropped_.add(client.series.size());
  }
}

void ClientMetrics::store(const Push& push, const ClientSubscription& subscription, Series series) {
  const Key key(push.user, push.instance);
  const int64_t now_ms = clock_.now().mono_ms;
  const int64_t shown_ms = push.terminating ? 0 : kShownIntervals * subscription.interval_ms;
  if (clients_.size() == kClientsMax && !clients_.contains(key))
    evict_for(push.user, 1, kClientsMax, [](const Client&) { return size_t{1}; });
  if (clients_.size() == kClientsMax && !clients_.contains(key)) return dropped_.add(series.size());
  Client& client = clients_[key];
  series_count_ -= std::exchange(client.series, {}).size();
  if (series_count_ + series.size() > series_max_)
    evict_for(push.user, series.size(), series_max_, [](const Client& c) { return c.series.size(); });
  while (series_count_ + series.size() > series_max_) {
    series.erase(std::prev(series.end()));
    dropped_.add();
  }
  series_count_ += series.size();
  client = {.series = std::move(series),
            .subscription_id = subscription.id(),
            .terminated = push.terminating,
            .next_push_ms = now_ms + subscription.interval_ms / 2,  // clients add jitter
            .expires_ms = now_ms + std::max(shown_ms, kShownMsMin)};
}

void ClientMetrics::list(bool counters, MetricsRegistry::Samples& out) {
  expire();
  for (const auto& [key, client] : clients_) {
    for (const auto& [labels, value] : client.series) {
      if (value.counter == counters) out.emplace_back(labels, value.number);
    }
  }
}

void ClientMetrics::expire() {
  const int64_t now_ms = clock_.now().mono_ms;
  if (now_ms < next_expiry_ms_) return;
  next_expiry_ms_ = now_ms + 1000;
  std::erase_if(clients_, [&](const auto& entry) {
    const bool expired = entry.second.expires_ms <= now_ms;
    if (expired) series_count_ -= entry.second.series.size();
    return expired;
  });
}

}  // namespace millrace::broker
