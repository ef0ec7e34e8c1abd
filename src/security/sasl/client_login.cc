#include "security/sasl/client_login.h"

#include "security/sasl/jaas.h"

namespace millrace::security {

Result<LoginConfig> parse_login_config(const std::function<std::string(std::string_view key)>& property) {
  std::string name = property("sasl.mechanism");
  if (name.empty()) name = property("sasl.mechanisms");
  const auto mechanism = sasl_mechanism_named(name);
  if (!mechanism)
    return Error(ErrorCode::invalid_config,
                 "sasl.mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER");
  LoginConfig config{.mechanism = *mechanism};
  if (*mechanism == SaslMechanism::oauthbearer) {
    const std::string token = property("sasl.oauthbearer.token");
    if (token.empty()) return Error(ErrorCode::invalid_config, "OAUTHBEARER needs sasl.oauthbearer.token");
    config.bearer_token = [token]() -> Result<std::string> { return token; };
    return config;
  }
  TRY_ASSIGN(JaasOptions options, parse_jaas(property("sasl.jaas.config")));
  config.user = options.contains("username") ? options["username"] : property("sasl.username");
  config.password = options.contains("password") ? options["password"] : property("sasl.password");
  config.delegation_token = options["tokenauth"] == "true";
  if (config.user.empty() || config.password.empty())
    return Error(ErrorCode::invalid_config,
                 name + " needs sasl.username and sasl.password, or sasl.jaas.config");
  return config;
}

Bytes ClientLogin::salted_password(ByteView salt, int32_t iterations) const {
  for (const Salted& entry : cache_) {
    if (entry.ready && entry.iterations == iterations && as_text(entry.salt) == as_text(salt))
      return entry.password;
  }
  Bytes salted = pbkdf2(hash_of(*scram_of(config_.mechanism)), config_.password, salt, iterations);
  if (const size_t index = cache_used_++; index < cache_.size()) {
    Salted& entry = cache_[index];
    entry.salt = to_bytes(salt);
    entry.iterations = iterations;
    entry.password = salted;
    entry.ready = true;
  }
  return salted;
}

}  // namespace millrace::security
