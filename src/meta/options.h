// The table of all configuration keys: topic keys, group keys, broker keys, and the keys of Kafka that
// Millrace accepts but does not use. The table is used to validate the properties file and AlterConfigs
// requests, and to answer DescribeConfigs.
//
// A topic key takes the topic's own override, if there is one. Otherwise each broker key in its `synonyms` is
// looked up in this broker's dynamic values, the cluster-wide dynamic values, and the properties file, in
// that order. If none is set, the default applies.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace millrace::meta {

/// The enumerators have the numbers used in Kafka's DescribeConfigs response.
enum class ConfigType : int8_t {
  unknown = 0,
  boolean = 1,
  string = 2,
  int32 = 3,
  int16 = 4,
  int64 = 5,
  float64 = 6,
  list = 7,
  class_name = 8,
  password = 9,
};

enum class OptionScope : uint8_t { topic, broker, group, client_metrics };

/// Whether AlterConfigs can change a broker key, for one broker or for all. Topic and group keys can always
/// be changed.
enum class OptionMode : uint8_t { read_only, cluster_wide };

/// A broker key that sets a topic or group key to its own value times `scale` (hours to ms: 3,600,000).
struct OptionSynonym {
  std::string_view name;
  int64_t scale = 1;
};

/// An additional check of a value that has the right type and range. Returns an error message; empty: valid.
using OptionCheck = std::string (*)(std::string_view value);

struct OptionDef {
  std::string_view name = {};
  ConfigType type = ConfigType::string;
  /// Unset: the key has no value by default (Kafka's null).
  std::optional<std::string_view> default_value = {};
  std::string_view doc = {};
  /// Limits of a number, both included.
  int64_t min = std::numeric_limits<int64_t>::min();
  int64_t max = std::numeric_limits<int64_t>::max();
  /// The allowed values of a string, or of each item of a list, separated by commas. Empty: anything.
  std::string_view allowed = {};
  OptionCheck check = nullptr;
  OptionScope scope = OptionScope::broker;
  OptionMode mode = OptionMode::read_only;
  /// For a topic or group key: the broker keys that supply its default. For a broker key: alternative keys
  /// that apply if it is not set (log.retention.minutes for log.retention.ms). Highest precedence first.
  std::span<const OptionSynonym> synonyms = {};
  /// Group keys: the broker keys that hold the smallest and the greatest allowed value.
  std::string_view min_key = {};
  std::string_view max_key = {};
  bool sensitive = false;
  /// Whether Millrace uses the key. Other keys are accepted with a warning.
  bool used = true;
  /// True for a topic key that Kafka does not have. DescribeConfigs reports the key as read-only, so that
  /// MirrorMaker does not copy it: a Kafka cluster would refuse to create a topic with this key.
  bool millrace_only = false;
};

template <size_t N>
constexpr std::array<OptionDef, N> with_scope(const OptionDef (&table)[N], OptionScope scope) {
  std::array<OptionDef, N> options = std::to_array(table);
  for (OptionDef& option : options) option.scope = scope;
  return options;
}

/// All keys of a scope, sorted by name.
std::span<const OptionDef> topic_options();
std::span<const OptionDef> broker_options();
std::span<const OptionDef> group_options();
std::span<const OptionDef> client_metrics_options();

/// nullptr if there is no such key.
const OptionDef* find_topic_option(std::string_view name);
const OptionDef* find_broker_option(std::string_view name);
const OptionDef* find_group_option(std::string_view name);
const OptionDef* find_client_metrics_option(std::string_view name);

/// Keys that a Kafka 4.x broker accepts and Millrace ignores, sorted. Setting one is a warning, not an error.
std::span<const std::string_view> kafka_known_keys();
bool is_kafka_known_key(std::string_view name);
/// Whether a Kafka broker lets AlterConfigs change this key. False for keys that hold a secret.
bool is_kafka_alterable_key(std::string_view name);

/// Whether the value of this broker key is a password or a private key. `name` may have a listener's prefix.
bool is_secret_key(std::string_view name);

/// Describes a broker key that is not in the table, for DescribeConfigs. The value of an unknown key is
/// treated as a secret. `name` is not copied.
OptionDef unlisted_broker_option(std::string_view name);

/// Whether `value` is of the key's type, in range and passes its check. Error: invalid_config, with a message
/// that names key and value (sensitive values are not repeated).
Status check_option_value(const OptionDef& option, std::string_view value);

/// Parse as Kafka does: surrounding blanks are ignored, booleans may be in any case. Errors: invalid_config.
Result<bool> parse_config_bool(std::string_view text);
Result<int64_t> parse_config_int(std::string_view text);
Result<double> parse_config_double(std::string_view text);
/// Items between commas, trimmed; an empty text is an empty list.
std::vector<std::string> parse_config_list(std::string_view text);

/// Normalizes a valid value for DescribeConfigs. Removes needless blanks, signs and capitals, removes
/// duplicates from a list of words, and prints a floating-point number as Java does.
std::string plain_config_value(const OptionDef& option, std::string_view value);

/// "BOOLEAN", "INT", ...: for documentation and messages.
std::string_view config_type_name(ConfigType type);

}  // namespace millrace::meta
