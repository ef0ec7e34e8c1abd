#include "server/config/config.h"

#include <algorithm>

#include "base/assert.h"
#include "base/strings/edit_distance.h"
#include "meta/options.h"

namespace millrace::server {
namespace {

constexpr size_t kKeyBytesMax = 256;  // longer than any key: not compared

}  // namespace

const ConfigValue& ServerConfig::value(std::string_view key) const {
  const auto at = values_.find(key);
  ASSERT(at != values_.end());
  return at->second;
}

const ConfigValue& ServerConfig::effective(std::string_view key) const {
  const ConfigValue& own = value(key);
  if (own.source != ConfigSource::default_value) return own;
  const meta::OptionDef* option = meta::find_broker_option(key);
  ASSERT(option != nullptr);
  for (const meta::OptionSynonym& other : option->synonyms) {
    const ConfigValue& v = value(other.name);
    if (v.source != ConfigSource::default_value) return v;
  }
  if (own.text) return own;
  for (const meta::OptionSynonym& other : option->synonyms) {
    const ConfigValue& v = value(other.name);
    if (v.text) return v;
  }
  return own;
}

int64_t ServerConfig::number(std::string_view key) const {
  return *meta::parse_config_int(text(key));
}

bool ServerConfig::flag(std::string_view key) const {
  return *meta::parse_config_bool(text(key));
}

std::string ServerConfig::text(std::string_view key) const {
  const ConfigValue& v = effective(key);
  ASSERT(v.text.has_value());
  return *v.text;
}

std::vector<std::string> ServerConfig::list(std::string_view key) const {
  return meta::parse_config_list(text(key));
}

std::optional<std::string> ServerConfig::listener_value(std::string_view listener,
                                                        std::string_view key) const {
  return listener_setting(listener, key).text;
}

const ConfigValue& ServerConfig::listener_setting(std::string_view listener, std::string_view key) const {
  const auto at = listener_values_.find(listener_key(listener, key));
  return at != listener_values_.end() ? at->second : effective(key);
}

bool ServerConfig::is_own_controller_address(const HostPort& at) const {
  if (controller_listeners.empty()) return false;
  const Listener& own = controller_listeners.front();
  if (at == own.advertised || at == own.address) return true;
  const auto is_localhost = [](std::string_view host) { return host == "localhost" || host == "127.0.0.1"; };
  return at.port == own.address.port && is_localhost(at.host) &&
         (is_wildcard(own.address.host) || is_localhost(own.address.host));
}

std::string nearest_key(std::string_view key) {
  if (key.empty() || key.size() > kKeyBytesMax) return {};
  std::string_view best;
  size_t best_distance = std::max<size_t>(2, key.size() / 5) + 1;
  const auto consider = [&](std::string_view candidate) {
    const size_t lengths =
        candidate.size() > key.size() ? candidate.size() - key.size() : key.size() - candidate.size();
    if (lengths >= best_distance) return;
    const size_t distance = edit_distance(key, candidate);
    if (distance < best_distance) {
      best = candidate;
      best_distance = distance;
    }
  };
  for (const meta::OptionDef& option : meta::broker_options()) consider(option.name);
  for (const std::string_view known : meta::kafka_known_keys()) consider(known);
  return std::string(best);
}

}  // namespace millrace::server
