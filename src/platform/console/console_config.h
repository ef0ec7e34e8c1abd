// The checked settings of the console.
#pragma once

#include "platform/search/masks.h"
#include "platform/service/settings.h"

namespace millrace::console {

/// Another service, which the console calls for its users.
struct UpstreamConfig {
  std::string_view title;           ///< "the schema registry"
  std::string_view key;             ///< that has its address
  std::vector<std::string> urls{};  ///< without a slash at the end; empty: there is no such service
  http::ClientConfig http{};
};

struct OidcConfig {
  std::string issuer{};  ///< empty: there is no single sign-on
  std::string client_id{};
  std::string client_secret{};
  std::string console_url{};  ///< without a slash at the end; can be empty
  http::Fields parameters{};  ///< of the authorization request, with the scopes
  bool uses_id_token = false;
  http::ClientConfig http{};
};

/// Whether nobody on the network can read a request to this URL.
bool is_safe_for_tokens(std::string_view url);

/// For one cluster.
struct ConsoleConfig {
  std::string name;
  /// Empty for the first cluster; "/clusters/NAME" for the others. It follows `prefix`, and is the realm of their logins.
  std::string path;
  http::ServerConfig server;
  client::ClientProperties brokers;
  bool separate_logins = false;  ///< each user logs in at the brokers and the services
  int64_t timeout_ms = 0;
  size_t logins_max = 0;
  UpstreamConfig registry{"the schema registry", "schema.registry.url"};
  UpstreamConfig connect{"Connect", "connect.url"};
  UpstreamConfig sql{"the SQL server", "ksql.url"};
  bool read_only = false;
  search::Masks masks;
  std::string prefix;  ///< empty, or "/a/b"
  OidcConfig oidc;
  int64_t lag_growth_ms = 0;
  int64_t session_idle_ms = 0;
  int64_t session_total_ms = 0;
  int64_t scan_bytes_max = 0;
  int64_t scan_ms_max = 0;
  size_t streams_max = 0;
};

/// The first cluster, whose `server` and sessions serve all, and then the others. Error: invalid_config.
Result<std::vector<ConsoleConfig>> console_configs_of(const service::Settings& settings);

}  // namespace millrace::console
