#include "meta/retention_defaults.h"

#include <fmt/format.h>

#include <algorithm>

#include "meta/config_view.h"

namespace millrace::meta {
namespace {

std::string one_spelling(const OptionDef& option, const EffectiveConfig& config) {
  std::vector<std::string> items = parse_config_list(plain_config_value(option, config.value.value_or("")));
  std::ranges::sort(items);
  return fmt::format("{}", fmt::join(items, ","));
}

}  // namespace

ConfigValues retention_defaults_of(const ConfigValues& settings) {
  const Image nothing_dynamic;
  const ConfigView view(nothing_dynamic, kNoBroker, settings);
  ConfigValues values;
  const auto add = [&](std::string_view key) {
    const OptionDef& option = *find_broker_option(key);
    values.emplace(key, one_spelling(option, view.broker(option)));
  };
  std::ranges::for_each(kRetentionKeys, add, &RetentionKey::name);
  std::ranges::for_each(kSafeguardKeys, add);
  return values;
}

std::optional<std::string> retention_value(const Image& image, BrokerId broker, const ConfigValues& defaults,
                                           std::string_view key) {
  const OptionDef& option = *find_broker_option(key);
  const EffectiveConfig config = ConfigView(image, broker, defaults).broker(option);
  if (config.source == ConfigSource::default_config) return std::nullopt;
  return one_spelling(option, config);
}

std::optional<std::string> cluster_retention_value(const Image& image, std::string_view key) {
  std::optional<std::string> value;
  image.brokers().for_each([&](BrokerId id, const BrokerRef& broker) {
    if (!value || !broker->fenced) value = retention_value(image, id, broker->retention_defaults, key);
  });
  return value;
}

std::string describe_difference(const Image& image, std::string_view key) {
  BrokerId first = kNoBroker;
  std::string first_value, text;
  image.brokers().for_each([&](BrokerId id, const BrokerRef& broker) {
    const std::optional<std::string> value = retention_value(image, id, broker->retention_defaults, key);
    if (!value || !text.empty()) return;
    if (first == kNoBroker) {
      first = id;
      first_value = *value;
    } else if (*value != first_value) {
      text =
          fmt::format("{} is {} on broker {} and {} on broker {}", key, first_value, first.v, *value, id.v);
    }
  });
  return text;
}

BackupSettings backup_settings(const ConfigView& own) {
  BackupSettings safest;
  const auto add = [&](const ConfigView& broker) {
    const int64_t interval_ms = broker.broker_number("backup.interval.ms");
    if (interval_ms >= 0 && (safest.interval_ms < 0 || interval_ms < safest.interval_ms))
      safest.interval_ms = interval_ms;
    safest.retention_ms = std::max(safest.retention_ms, broker.broker_number("backup.retention.ms"));
  };
  add(own);
  for (const ConfigView& broker : own.of_brokers()) {
    if (broker.broker_flag("remote.log.storage.system.enable")) add(broker);
  }
  return safest;
}

DisputedTopics::DisputedTopics(const Image& image, Deletion deletion) : image_(image) {
  for (const RetentionKey& key : kRetentionKeys) {
    if (key.decides != deletion && key.decides != Deletion::both) continue;
    if (!describe_difference(image, key.name).empty()) topic_keys_.push_back(key.topic_key);
  }
}

bool DisputedTopics::contains(std::string_view topic) const {
  return std::ranges::any_of(topic_keys_, [&](std::string_view key) {
    const ConfigValues* overrides = image_.topic_config(topic);
    return overrides == nullptr || !overrides->contains(key);
  });
}

}  // namespace millrace::meta
