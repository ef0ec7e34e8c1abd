// Looks up the effective value of a configuration key, its source, and the values that it overrides. The
// order of precedence is: topic or group override, this broker's dynamic value, the cluster-wide dynamic
// default, the properties file, the built-in default.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "meta/image.h"
#include "meta/options.h"

namespace millrace::meta {

/// The enumerators have the numbers used in Kafka's DescribeConfigs response.
enum class ConfigSource : int8_t {
  unknown = 0,
  dynamic_topic = 1,
  dynamic_broker = 2,
  dynamic_default_broker = 3,
  static_broker = 4,
  default_config = 5,
  dynamic_broker_logger = 6,
  dynamic_client_metrics = 7,
  dynamic_group = 8,
};

struct ConfigSynonym {
  std::string name;
  std::optional<std::string> value;  // in its own unit (log.retention.hours: hours)
  ConfigSource source = ConfigSource::unknown;
};

struct EffectiveConfig {
  std::optional<std::string> value;  // unset: the key has no value
  ConfigSource source = ConfigSource::default_config;
  std::vector<ConfigSynonym> synonyms;  // highest precedence first; the first is the effective value
};

/// Holds references to the metadata image and the static settings, and must not outlive them.
class ConfigView {
 public:
  /// `settings`: the properties file of broker `self`.
  ConfigView(const Image& image, BrokerId self, const ConfigValues& settings)
      : image_(image), self_(self), settings_(settings) {}

  EffectiveConfig topic(std::string_view topic, const OptionDef& option) const;
  /// For a group id, whether the group exists or not.
  EffectiveConfig group(std::string_view group, const OptionDef& option) const;
  EffectiveConfig client_metrics(std::string_view subscription, const OptionDef& option) const;
  /// The value for this broker.
  EffectiveConfig broker(const OptionDef& option) const;
  /// As topic() and broker(), for people and tools: a special value (min.insync.replicas=0) is replaced by
  /// the number that it stands for.
  EffectiveConfig shown_topic(std::string_view topic, const OptionDef& option) const;
  EffectiveConfig shown_broker(const OptionDef& option) const;
  /// Only the cluster-wide dynamic default (DescribeConfigs of broker "").
  EffectiveConfig broker_default(const OptionDef& option) const;

  /// Keys that are set for this broker, at run time or in its properties file, but are not in the table of
  /// options.
  std::set<std::string> unlisted_broker_keys() const;
  /// Keys that are set for all brokers at run time, but are not in the table of options.
  std::set<std::string> unlisted_default_keys() const;

  /// The effective value only; nullopt for keys that are not in the table.
  std::optional<std::string> topic_value(std::string_view topic, std::string_view key) const;
  std::optional<std::string> broker_value(std::string_view key) const;
  /// For keys that always have a value of this type. A value that is not valid for the key, which another release
  /// may have stored, is replaced by the default.
  int64_t broker_number(std::string_view key) const;
  double broker_real(std::string_view key) const;
  bool broker_flag(std::string_view key) const;

  /// The views of the registered brokers, which know only the keys of retention_defaults_of(). If no broker has
  /// registered these keys, the result is this view.
  std::vector<ConfigView> of_brokers() const;

 private:
  std::string valid_broker_value(std::string_view key) const;
  void add_broker_values(std::string_view key, int64_t scale, EffectiveConfig& out) const;
  void add_default(const OptionDef& option, EffectiveConfig& out) const;
  EffectiveConfig shown(const OptionDef& option, EffectiveConfig config, const Topic* topic) const;

  const Image& image_;
  BrokerId self_;
  const ConfigValues& settings_;
};

}  // namespace millrace::meta
