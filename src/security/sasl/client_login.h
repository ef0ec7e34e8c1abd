// The credentials with which a client logs in by SASL. Brokers use them for connections to other nodes, too.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "security/sasl/sasl_mechanism.h"

namespace millrace::security {

struct LoginConfig {
  SaslMechanism mechanism = SaslMechanism::scram_sha_512;
  std::string user{};
  std::string password{};
  /// `user` is the id of a delegation token and `password` is its HMAC in base64. SCRAM only.
  bool delegation_token = false;
  /// OAUTHBEARER: returns the current token. Called on the connection's loop for each login.
  std::function<Result<std::string>()> bearer_token{};
  /// For a service that logs in as its caller: the caller's addresses (security/acls/forwarded_addresses.h).
  std::string forwarded_for{};
};

/// Reads a client's properties; `property` returns an empty string for a key that is not set. Keys:
/// sasl.mechanism(s), and either sasl.jaas.config (Java) or sasl.username and sasl.password (librdkafka);
/// sasl.oauthbearer.token for OAUTHBEARER. Errors: invalid_config; the message contains no secret.
Result<LoginConfig> parse_login_config(const std::function<std::string(std::string_view key)>& property);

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
