// The sasl.* keys of a node's listeners (docs/operating/authentication.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "security/principal_mapping.h"
#include "security/sasl/client_login.h"
#include "security/sasl/sasl_server.h"
#include "server/config/config.h"
#include "server/config/listener_security.h"

namespace millrace::server {

struct OauthSettings {
  std::string jwks_url;  // file: or https://
  std::string ca_path;   // empty: the system's authorities
  int64_t refresh_ms = 0;
  int64_t pause_ms = 0;  // the shortest time between two reads of the keys
  security::JwtRules rules;
};

struct KerberosSettings {
  security::KerberosConfig config;
  security::KerberosMapping names;
};

struct SaslSettings {
  struct OfListener {
    std::string name;
    /// Passwords from the configuration are in `plain_users`, also for SCRAM.
    std::vector<security::MechanismConfig> mechanisms;
    std::optional<OauthSettings> oauth;
    std::optional<KerberosSettings> kerberos;
  };
  std::vector<OfListener> listeners;  // those with SASL
  /// For connections to other nodes; set if the first controller listener uses SASL.
  std::optional<security::LoginConfig> node_login;
  std::vector<std::string> warnings;
};

/// Reads sasl.jaas.file, if it is set. Errors: invalid_config; the message contains no secret.
Result<SaslSettings> read_sasl_settings(const ServerConfig& config);
/// Adds the error or the warnings of read_sasl_settings() to `findings`.
void check_sasl_settings(const ServerConfig& config, SecurityFindings& findings);

}  // namespace millrace::server
