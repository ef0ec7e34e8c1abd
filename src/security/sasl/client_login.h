// The credentials with which a client logs in by SASL. Brokers use them for connections to other nodes, too.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "security/sasl/jaas.h"
#include "security/sasl/sasl_mechanism.h"

namespace millrace::security {

/// Returns an empty string for a key that is not set.
using PropertyText = std::function<std::string(std::string_view key)>;

/// A ticket or a token is being fetched on another thread. The caller repeats its call a little later.
inline constexpr ErrorCode kCredentialsPending = ErrorCode::operation_not_attempted;

/// For clients and for listeners. An empty text means the default of the Kerberos library.
struct KerberosConfig {
  std::string service_name = "kafka";
  std::string principal{};
  std::string keytab{};
  std::string ticket_cache{};  ///< of a client without a keytab

  /// From the options of Java's Krb5LoginModule, or else from librdkafka's sasl.kerberos.* keys.
  static KerberosConfig of(JaasOptions options, const PropertyText& property);
};

/// The client's side of one GSSAPI exchange. The methods are those of SaslClient. net/kerberos.h implements it.
class KerberosExchange {
 public:
  virtual ~KerberosExchange() = default;
  virtual Result<std::string> first() = 0;
  virtual Result<std::optional<std::string>> next(std::string_view reply) = 0;
};

/// Where a client gets tokens with its id and secret (RFC 6749, section 4.4; KIP-768).
struct TokenEndpoint {
  std::string url{};  ///< empty: not used
  std::string client_id{};
  std::string client_secret{};
  std::string scope{};
  std::string ca_location{};  ///< empty: the system's authorities
  /// RFC 6749, section 2.3.1 asks for this. Kafka's clients do it only on request, because some providers do not decode.
  bool url_encodes_login = false;
};

/// A login at Amazon MSK with the AWS credentials of this process. The options are those of AWS's IAMLoginModule.
struct IamLogin {
  std::string profile{};
  std::string role_arn{};
  std::string role_session_name{};
  std::string role_external_id{};
  std::string sts_region{};
};

struct LoginConfig {
  SaslMechanism mechanism = SaslMechanism::scram_sha_512;
  std::string user{};
  std::string password{};
  /// `user` is the id of a delegation token and `password` is its HMAC in base64. SCRAM only.
  bool delegation_token = false;
  /// OAUTHBEARER: returns the current token. Called on the connection's loop for each login, and again after kCredentialsPending.
  std::function<Result<std::string>()> bearer_token{};
  /// For a service that logs in as its caller: the caller's addresses (security/acls/forwarded_addresses.h).
  std::string forwarded_for{};
  /// OAUTHBEARER: pairs that follow the token, each as "KEY=VALUE\1" (KIP-342).
  std::string extensions{};
  /// From these three, blocking::SessionSetup::load() makes `bearer_token` and `begin_kerberos`.
  TokenEndpoint token_endpoint{};
  KerberosConfig kerberos{};
  std::optional<IamLogin> iam{};
  /// GSSAPI: begins an exchange with the broker on `host`.
  std::function<std::unique_ptr<KerberosExchange>(const std::string& host)> begin_kerberos{};
};

/// Reads the sasl.* keys of a client, as Java or librdkafka name them (docs/operating/authentication.md).
/// Errors: invalid_config; the message contains no secret.
Result<LoginConfig> parse_login_config(const PropertyText& property);

/// Shared by all connections of a client. Thread-safe.
class ClientLogin {
 public:
  ClientLogin(LoginConfig config, RandomBytes random)
      : config_(std::move(config)), random_(std::move(random)) {}

  const LoginConfig& config() const { return config_; }
  const RandomBytes& random() const { return random_; }
  /// SCRAM's SaltedPassword. Takes milliseconds for the first connection; later ones find it in a cache.
  Bytes salted_password(ByteView salt, int32_t iterations) const;

 private:
  /// Written once, before `ready` is set. The password is constant, so its salt seldom changes.
  struct Salted {
    std::atomic<bool> ready{false};
    Bytes salt;
    int32_t iterations = 0;
    Bytes password;
  };

  const LoginConfig config_;
  const RandomBytes random_;
  mutable std::array<Salted, 32> cache_;
  mutable std::atomic<size_t> cache_used_{0};
};

}  // namespace millrace::security
