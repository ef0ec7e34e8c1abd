// The configuration of one service, under the key names of the program that it replaces (`listeners`,
// `kafkastore.topic`). File, environment and command line are merged, and references to secrets are resolved.
// A service reads its own keys through its table (options.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/client_properties.h"
#include "platform/http/client.h"
#include "platform/http/server_config.h"

namespace millrace::service {

/// Remembers which keys were read, so that the others can be reported. Not thread-safe. Errors are
/// invalid_config, and name the key.
class Settings {
 public:
  using Values = std::map<std::string, std::string, std::less<>>;

  /// The results of brokers() and brokers_for_callers() get `check_cluster`.
  explicit Settings(Values values = {}, client::ClusterCheck check_cluster = nullptr)
      : values_(std::move(values)), check_cluster_(std::move(check_cluster)) {}

  const client::ClusterCheck& cluster_check() const { return check_cluster_; }
  /// Does not count as reading them.
  const Values& values() const { return values_; }
  std::optional<std::string> find(std::string_view key) const;
  std::string text(std::string_view key, std::string_view otherwise = "") const;
  /// The keys that begin with `prefix`, without it.
  Values with_prefix(std::string_view prefix) const;
  /// How to reach the brokers: the keys of a Kafka client behind `prefix`, such as "kafkastore.". The
  /// addresses are those of `<prefix>bootstrap.servers`, else of `bootstrap.servers`, else localhost:9092; a
  /// leading "PLAINTEXT://" or the like is removed.
  Result<client::ClientProperties> brokers(std::string_view prefix) const;
  /// The same for connections that log in as an HTTP caller. SASL needs no credentials; only the mechanism of
  /// the result's `login` has a meaning (default: SCRAM-SHA-512).
  Result<client::ClientProperties> brokers_for_callers(std::string_view prefix) const;
  /// How to call another service: the keys ssl.* and basic.auth.user.info behind `prefix`.
  Result<http::ClientConfig> http_client(std::string_view prefix) const;
  /// The listeners, their TLS and their login. Anonymous callers are accepted off loopback only with
  /// allow.unauthenticated=true.
  Result<http::ServerConfig> http_server() const;

  /// The keys that none of the functions above has been asked for.
  std::vector<std::string> unread() const;

 private:
  Result<client::ClientProperties> read_brokers(std::string_view prefix, Values sasl_defaults) const;

  Values values_;
  client::ClusterCheck check_cluster_;
  mutable std::set<std::string, std::less<>> read_;
};

}  // namespace millrace::service
