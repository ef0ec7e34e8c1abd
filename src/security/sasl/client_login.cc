#include "security/sasl/client_login.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::security {
namespace {

std::string first_given(std::initializer_list<std::string> texts) {
  const auto* found = std::ranges::find_if(texts, [](const std::string& text) { return !text.empty(); });
  return found == texts.end() ? "" : *found;
}

Status read_bearer_login(JaasOptions options, const PropertyText& property, LoginConfig& config) {
  const auto setting = [&](const char* name) { return property(std::string("sasl.oauthbearer.") + name); };
  for (const auto& [key, value] : options) {
    if (std::string_view name = key; take_prefix(name, "extension_"))
      config.extensions += std::string(name) + "=" + value + '\1';
  }
  const std::string extensions = setting("extensions");
  for (const std::string_view pair : split_list(extensions)) config.extensions += std::string(pair) + '\1';
  if (const std::string token = setting("token"); !token.empty()) {
    config.bearer_token = [token]() -> Result<std::string> { return token; };
    return {};
  }
  TokenEndpoint& endpoint = config.token_endpoint;
  endpoint = {
      setting("token.endpoint.url"),
      first_given({setting("client.credentials.client.id"), options["clientId"], setting("client.id")}),
      first_given(
          {setting("client.credentials.client.secret"), options["clientSecret"], setting("client.secret")}),
      first_given({setting("scope"), options["scope"]}),
      first_given({options["ssl.truststore.location"], setting("token.endpoint.ca.location")}),
      setting("header.urlencode") == "true"};
  if (!endpoint.url.empty() && !endpoint.client_id.empty() && !endpoint.client_secret.empty()) return {};
  return Error(ErrorCode::invalid_config,
               "OAUTHBEARER needs sasl.oauthbearer.token, or sasl.oauthbearer.token.endpoint.url with "
               "sasl.oauthbearer.client.id and sasl.oauthbearer.client.secret");
}

}  // namespace

KerberosConfig KerberosConfig::of(JaasOptions options, const PropertyText& property) {
  const std::string principal = first_given({options["principal"], property("sasl.kerberos.principal")});
  return {first_given({options["serviceName"], property("sasl.kerberos.service.name"),
                       KerberosConfig().service_name}),
          principal == "*" ? "" : principal,
          first_given(
              {options["useKeyTab"] == "false" ? "" : options["keyTab"], property("sasl.kerberos.keytab")}),
          options["ticketCache"]};
}

Result<LoginConfig> parse_login_config(const PropertyText& property) {
  // GSSAPI is the default of other clients, but a file without any sign of Kerberos has more likely forgotten its mechanism.
  const std::string jaas = property("sasl.jaas.config");
  const bool has_kerberos =
      jaas.contains("Krb5LoginModule") ||
      !(property("sasl.kerberos.service.name") + property("sasl.kerberos.keytab")).empty();
  const std::string name =
      first_given({property("sasl.mechanism"), property("sasl.mechanisms"), has_kerberos ? "GSSAPI" : ""});
  // MSK takes the same credentials by OAUTHBEARER, so its own mechanism is not needed.
  if (name == "AWS_MSK_IAM" ||
      (name == "OAUTHBEARER" &&
       property("sasl.login.callback.handler.class").ends_with(".IAMOAuthBearerLoginCallbackHandler"))) {
    TRY_ASSIGN(JaasOptions options, parse_jaas(jaas));
    if (options.contains("awsRoleAccessKeyId"))
      return Error(ErrorCode::invalid_config,
                   "awsRoleAccessKeyId is not supported; put the key into an AWS profile");
    return LoginConfig{
        .mechanism = SaslMechanism::oauthbearer,
        .iam = IamLogin{options["awsProfileName"], options["awsRoleArn"], options["awsRoleSessionName"],
                        options["awsRoleExternalId"], options["awsStsRegion"]}};
  }
  const auto mechanism = sasl_mechanism_named(name);
  if (!mechanism)
    return Error(
        ErrorCode::invalid_config,
        "sasl.mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI or AWS_MSK_IAM");
  LoginConfig config{.mechanism = *mechanism};
  TRY_ASSIGN(JaasOptions options, parse_jaas(jaas));
  if (*mechanism == SaslMechanism::oauthbearer) {
    TRY(read_bearer_login(std::move(options), property, config));
    return config;
  }
  if (*mechanism == SaslMechanism::gssapi) {
    config.kerberos = KerberosConfig::of(std::move(options), property);
    return config;
  }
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
