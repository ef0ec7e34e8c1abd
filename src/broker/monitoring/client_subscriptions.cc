#include "broker/monitoring/client_subscriptions.h"

#include <algorithm>

#include "base/binary/crc32c.h"
#include "meta/options.h"

namespace millrace::broker {

int32_t ClientSubscription::id() const {
  std::string text = std::to_string(interval_ms);
  for (const std::string& prefix : prefixes) text.append(",").append(prefix);
  return static_cast<int32_t>(crc32c(as_bytes(text)));
}

bool ClientSubscription::includes(std::string_view metric) const {
  return std::ranges::any_of(prefixes,
                             [metric](const std::string& p) { return p == "*" || metric.starts_with(p); });
}

ClientSubscription ClientSubscriptions::find(const meta::Image& image,
                                             const security::ClientProperties& client) {
  update(image);
  ClientSubscription all;
  bool first = true;
  for (const Compiled& one : compiled_) {
    if (!one.match.matches(client)) continue;
    all.prefixes.insert(one.prefixes.begin(), one.prefixes.end());
    all.interval_ms = first ? one.interval_ms : std::min(all.interval_ms, one.interval_ms);
    first = false;
  }
  if (all.prefixes.contains("*")) all.prefixes = {"*"};
  return all;
}

void ClientSubscriptions::update(const meta::Image& image) {
  std::vector<std::shared_ptr<const meta::ConfigValues>> current;
  constexpr meta::ResourceType kType = meta::ResourceType::client_metrics;
  for (const std::string& name : image.configured(kType))
    current.push_back(*image.configs().find(meta::ConfigResource{kType, name}));
  if (current == sources_) return;
  sources_ = std::move(current);
  compiled_.clear();
  for (const auto& source : sources_) {
    const auto value = [&source](const std::string& key) {
      return source->contains(key) ? source->at(key) : "";
    };
    Result<security::ClientMatch> match = security::ClientMatch::parse(value("match"));
    if (!match.ok()) continue;  // the controller stores no such value
    const Result<int64_t> interval = meta::parse_config_int(value("interval.ms"));
    compiled_.push_back(
        {std::move(*match), meta::parse_config_list(value("metrics")),
         interval.ok() ? static_cast<int32_t>(*interval) : ClientSubscription::kDefaultIntervalMs});
  }
}

}  // namespace millrace::broker
