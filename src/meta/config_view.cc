#include "meta/config_view.h"

#include <algorithm>

#include "base/assert.h"
#include "meta/default_replicas.h"
#include "meta/min_insync.h"

namespace millrace::meta {
namespace {

/// Converts a value from the synonym's unit to the key's own. Negative values (-1: for ever) have no unit.
std::string scaled(std::string_view value, int64_t scale) {
  if (scale == 1) return std::string(value);
  const Result<int64_t> n = parse_config_int(value);
  if (!n.ok() || *n < 0) return std::string(value);
  int64_t product = 0;
  if (__builtin_mul_overflow(*n, scale, &product)) product = std::numeric_limits<int64_t>::max();
  return std::to_string(product);
}

// Adds a value that sets a key. Must be called strongest first: the first value applies. Synonyms keep their
// unit.
void add_value(std::string_view key, std::string_view value, int64_t scale, ConfigSource source,
               EffectiveConfig& out) {
  if (out.synonyms.empty()) {
    out.value = scaled(value, scale);
    out.source = source;
  }
  out.synonyms.push_back({std::string(key), std::string(value), source});
}

void add_override(const ConfigValues* values, std::string_view key, int64_t scale, ConfigSource source,
                  EffectiveConfig& out) {
  if (values == nullptr) return;
  const auto at = values->find(key);
  if (at != values->end()) add_value(key, at->second, scale, source, out);
}

void add_unlisted(const ConfigValues* values, std::set<std::string>& keys) {
  if (values == nullptr) return;
  for (const auto& [key, value] : *values) {
    if (find_broker_option(key) == nullptr) keys.insert(key);
  }
}

}  // namespace

// Adds everything that sets the broker key `key`, except its default.
void ConfigView::add_broker_values(std::string_view key, int64_t scale, EffectiveConfig& out) const {
  add_override(image_.config({ResourceType::broker, std::to_string(self_.v)}), key, scale,
               ConfigSource::dynamic_broker, out);
  add_override(image_.config({ResourceType::broker, ""}), key, scale, ConfigSource::dynamic_default_broker,
               out);
  add_override(&settings_, key, scale, ConfigSource::static_broker, out);
}

// Adds the default of the key, under the name of the synonym that has it (retention.ms: log.retention.hours).
void ConfigView::add_default(const OptionDef& option, EffectiveConfig& out) const {
  for (const OptionSynonym& s : option.synonyms) {
    const OptionDef* broker = find_broker_option(s.name);
    if (broker == nullptr || !broker->default_value) continue;
    if (option.scope == OptionScope::broker && option.default_value) break;
    add_value(s.name, *broker->default_value, s.scale, ConfigSource::default_config, out);
    return;
  }
  if (option.default_value)
    add_value(option.name, *option.default_value, 1, ConfigSource::default_config, out);
}

EffectiveConfig ConfigView::topic(std::string_view topic, const OptionDef& option) const {
  ASSERT(option.scope == OptionScope::topic);
  EffectiveConfig out;
  add_override(image_.topic_config(topic), option.name, 1, ConfigSource::dynamic_topic, out);
  for (const OptionSynonym& s : option.synonyms) add_broker_values(s.name, s.scale, out);
  add_default(option, out);
  return out;
}

EffectiveConfig ConfigView::group(std::string_view group, const OptionDef& option) const {
  ASSERT(option.scope == OptionScope::group);
  EffectiveConfig out;
  add_override(image_.config({ResourceType::group, std::string(group)}), option.name, 1,
               ConfigSource::dynamic_group, out);
  for (const OptionSynonym& s : option.synonyms) add_broker_values(s.name, s.scale, out);
  add_default(option, out);
  return out;
}

EffectiveConfig ConfigView::client_metrics(std::string_view subscription, const OptionDef& option) const {
  ASSERT(option.scope == OptionScope::client_metrics);
  EffectiveConfig out;
  add_override(image_.config({ResourceType::client_metrics, std::string(subscription)}), option.name, 1,
               ConfigSource::dynamic_client_metrics, out);
  add_default(option, out);
  return out;
}

EffectiveConfig ConfigView::broker(const OptionDef& option) const {
  ASSERT(option.scope == OptionScope::broker);
  EffectiveConfig out;
  add_broker_values(option.name, 1, out);
  for (const OptionSynonym& s : option.synonyms) add_broker_values(s.name, s.scale, out);
  add_default(option, out);
  return out;
}

std::vector<ConfigView> ConfigView::of_brokers() const {
  std::vector<ConfigView> views;
  image_.brokers().for_each([&](BrokerId id, const BrokerRef& broker) {
    if (!broker->retention_defaults.empty()) views.emplace_back(image_, id, broker->retention_defaults);
  });
  if (views.empty()) views.push_back(*this);
  return views;
}

// If a topic's partitions have different numbers of replicas, the first partition is shown.
EffectiveConfig ConfigView::shown(const OptionDef& option, EffectiveConfig config, const Topic* topic) const {
  if (option.name != kMinInsyncReplicas && option.name != kDefaultReplicationFactor) return config;
  size_t number = 0;
  if (topic != nullptr && !topic->partitions.empty()) {
    number = min_insync_replicas(kMinInsyncByReplicas, topic->partitions[0]);
  } else {
    number = static_cast<size_t>(default_replicas(*this).among(image_.brokers().size()));
    if (option.name == kMinInsyncReplicas) number = min_insync_replicas(kMinInsyncByReplicas, number);
  }
  const auto resolve = [&](std::optional<std::string>& value) {
    if (value == "0") value = std::to_string(number);
  };
  resolve(config.value);
  for (ConfigSynonym& s : config.synonyms) resolve(s.value);
  return config;
}

// As in Kafka, a default is listed as a synonym only if it is the default of the broker key with the same unit.
EffectiveConfig ConfigView::shown_topic(std::string_view topic, const OptionDef& option) const {
  EffectiveConfig config = shown(option, this->topic(topic, option), image_.topic(topic));
  std::erase_if(config.synonyms, [&](const ConfigSynonym& s) {
    return s.source == ConfigSource::default_config &&
           (option.synonyms.empty() || s.name != option.synonyms.front().name);
  });
  return config;
}

EffectiveConfig ConfigView::shown_broker(const OptionDef& option) const {
  return shown(option, broker(option), nullptr);
}

EffectiveConfig ConfigView::broker_default(const OptionDef& option) const {
  EffectiveConfig out;
  add_override(image_.config({ResourceType::broker, ""}), option.name, 1,
               ConfigSource::dynamic_default_broker, out);
  return out;
}

std::set<std::string> ConfigView::unlisted_broker_keys() const {
  std::set<std::string> keys = unlisted_default_keys();
  add_unlisted(image_.config({ResourceType::broker, std::to_string(self_.v)}), keys);
  add_unlisted(&settings_, keys);
  return keys;
}

std::set<std::string> ConfigView::unlisted_default_keys() const {
  std::set<std::string> keys;
  add_unlisted(image_.config({ResourceType::broker, ""}), keys);
  return keys;
}

std::optional<std::string> ConfigView::topic_value(std::string_view topic, std::string_view key) const {
  const OptionDef* option = find_topic_option(key);
  return option == nullptr ? std::nullopt : this->topic(topic, *option).value;
}

std::optional<std::string> ConfigView::broker_value(std::string_view key) const {
  const OptionDef* option = find_broker_option(key);
  return option == nullptr ? std::nullopt : broker(*option).value;
}

std::string ConfigView::valid_broker_value(std::string_view key) const {
  const OptionDef* option = find_broker_option(key);
  ASSERT(option != nullptr);
  std::optional<std::string> value = broker(*option).value;
  if (value && check_option_value(*option, *value).ok()) return std::move(*value);
  ASSERT(option->default_value.has_value());
  return std::string(*option->default_value);
}

int64_t ConfigView::broker_number(std::string_view key) const {
  return parse_config_int(valid_broker_value(key)).value();
}

double ConfigView::broker_real(std::string_view key) const {
  return parse_config_double(valid_broker_value(key)).value();
}

bool ConfigView::broker_flag(std::string_view key) const {
  return parse_config_bool(valid_broker_value(key)).value();
}

}  // namespace millrace::meta
