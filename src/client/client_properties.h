// A client's properties file: where the cluster is and how to log in. Accepts the key names of the Java
// client and of librdkafka, and ignores keys about other subjects, so that an application's file can be used.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "security/sasl/client_login.h"
#include "security/secret_references.h"
#include "security/tls_config.h"

namespace millrace::client {

/// Decides whether a client with these bootstrap servers may use a broker of the cluster `cluster_id`. Thread-safe.
using ClusterCheck = std::function<Status(const std::string& bootstrap, const std::string& cluster_id)>;

struct ClientProperties {
  std::string bootstrap;                       // empty if not set
  std::string client_id;                       // empty if not set
  std::optional<security::TlsConfig> tls;      // set for SSL and SASL_SSL
  std::optional<security::LoginConfig> login;  // set for SASL_PLAINTEXT and SASL_SSL
  std::string registry_urls{};                 // schema.registry.url
  std::string registry_user_info{};            // basic.auth.user.info: "user:password"
  ClusterCheck check_cluster{};                // optional, and not from the file
};

/// `sources` resolves references such as ${env:NAME}, and reads the token that a `file:` URL in
/// sasl.oauthbearer.token.endpoint.url names, again for each login. Errors: invalid_config, and those of parse_properties().
/// Messages contain no secret.
Result<ClientProperties> parse_client_properties(std::string_view text,
                                                 const security::SecretSources& sources);
/// The same for values whose references are already resolved. `sources` serves only to read the token.
Result<ClientProperties> client_properties_of(std::map<std::string, std::string, std::less<>> values,
                                              const security::SecretSources& sources);

}  // namespace millrace::client
