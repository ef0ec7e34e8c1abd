#include "server/config/sasl_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "base/strings/text.h"
#include "io/text_file.h"
#include "security/sasl/jaas.h"

namespace millrace::server {
namespace {

using security::SaslMechanism;

/// The keys of one mechanism on one listener.
struct MechanismKeys {
  const ServerConfig& config;
  const Listener& listener;
  SaslMechanism mechanism;

  /// listener.name.LISTENER.MECHANISM.KEY, else listener.name.LISTENER.KEY, else KEY.
  std::string text(std::string_view key) const {
    const auto own = config.given().find(
        lower_case(fmt::format("listener.name.{}.{}.{}", listener.name, name_of(mechanism), key)));
    return own != config.given().end() ? own->second : config.listener_value(listener.name, key).value_or("");
  }
  int64_t number(std::string_view key) const { return std::strtoll(text(key).c_str(), nullptr, 10); }

  Result<security::JaasOptions> jaas() const {
    const std::string value = text("sasl.jaas.config");
    const std::string path = text("sasl.jaas.file");
    if (!value.empty() || path.empty()) return security::parse_jaas(value);
    TRY_ASSIGN(const std::string file, io::read_text_file(path));
    const char* class_name = scram_of(mechanism)                  ? "ScramLoginModule"
                             : mechanism == SaslMechanism::gssapi ? "Krb5LoginModule"
                                                                  : "PlainLoginModule";
    TRY_ASSIGN(auto options,
               security::parse_jaas_file(file, lower_case(listener.name) + ".KafkaServer", class_name));
    if (!options) {
      TRY_ASSIGN(options, security::parse_jaas_file(file, "KafkaServer", class_name));
    }
    return options.value_or(security::JaasOptions());
  }
};

Result<OauthSettings> read_oauth(const MechanismKeys& keys) {
  OauthSettings oauth;
  oauth.jwks_url = keys.text("sasl.oauthbearer.jwks.endpoint.url");
  oauth.ca_path = keys.text("sasl.oauthbearer.jwks.endpoint.ca.location");
  oauth.refresh_ms = keys.number("sasl.oauthbearer.jwks.endpoint.refresh.ms");
  oauth.pause_ms = keys.number("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms");
  oauth.rules.issuer = keys.text("sasl.oauthbearer.expected.issuer");
  const std::string audiences = keys.text("sasl.oauthbearer.expected.audience");
  for (const std::string_view audience : split_list(audiences)) oauth.rules.audiences.emplace_back(audience);
  oauth.rules.subject_claim = keys.text("sasl.oauthbearer.sub.claim.name");
  oauth.rules.groups_claim = keys.text("sasl.oauthbearer.groups.claim.name");
  oauth.rules.clock_skew_ms = keys.number("sasl.oauthbearer.clock.skew.seconds") * 1000;
  if (!oauth.jwks_url.starts_with("file:") && !oauth.jwks_url.starts_with("https://"))
    return Error(ErrorCode::invalid_config,
                 "OAUTHBEARER needs an https: or file: URL in sasl.oauthbearer.jwks.endpoint.url");
  if (oauth.rules.issuer.empty() || oauth.rules.audiences.empty())
    return Error(ErrorCode::invalid_config,
                 "OAUTHBEARER needs sasl.oauthbearer.expected.issuer and sasl.oauthbearer.expected.audience");
  return oauth;
}

Result<KerberosSettings> read_kerberos(const MechanismKeys& keys) {
  TRY_ASSIGN(security::JaasOptions options, keys.jaas());
  TRY_ASSIGN(security::KerberosMapping names,
             security::KerberosMapping::parse(keys.text("sasl.kerberos.principal.to.local.rules")));
  return KerberosSettings{
      security::KerberosConfig::of(std::move(options), [&](std::string_view key) { return keys.text(key); }),
      std::move(names)};
}

Status check_cleartext(const MechanismKeys& keys, SaslSettings& settings) {
  if (scram_of(keys.mechanism) || keys.mechanism == SaslMechanism::gssapi ||
      keys.listener.protocol == SecurityProtocol::sasl_ssl)
    return {};
  const ConfigValue& allowed = keys.config.listener_setting(keys.listener.name, "sasl.plain.allow.cleartext");
  const bool implied =
      allowed.source == ConfigSource::default_value && is_named_for_kafka(keys.config, keys.listener);
  if (keys.mechanism == SaslMechanism::plain && !implied &&
      lower_case(keys.text("sasl.plain.allow.cleartext")) != "true") {
    return Error(ErrorCode::invalid_config,
                 "PLAIN would send passwords unencrypted: use SASL_SSL or SCRAM, or set "
                 "sasl.plain.allow.cleartext=true");
  }
  settings.warnings.push_back(
      fmt::format("listener {} accepts {} without TLS: credentials can be read on the network",
                  keys.listener.name, name_of(keys.mechanism)));
  return {};
}

Status read_sasl_listener(const ServerConfig& config, const Listener& listener, bool internal,
                          SaslSettings& settings) {
  SaslSettings::OfListener& own = settings.listeners.emplace_back();
  own.name = listener.name;
  const std::string names = config.listener_value(listener.name, "sasl.enabled.mechanisms").value_or("");
  for (const std::string_view name : split_list(names)) {
    const auto mechanism = security::sasl_mechanism_named(name);
    if (!mechanism) {
      return Error(ErrorCode::invalid_config,
                   fmt::format("sasl.enabled.mechanisms: {} is not supported, only {}", name,
                               fmt::join(security::kSaslMechanismNames, ", ")));
    }
    const MechanismKeys keys{config, listener, *mechanism};
    TRY(check_cleartext(keys, settings));
    own.mechanisms.push_back(
        {.mechanism = *mechanism, .session_ms_max = keys.number("connections.max.reauth.ms")});
    if (*mechanism == SaslMechanism::oauthbearer) {
      TRY_ASSIGN(own.oauth, read_oauth(keys));
    } else if (*mechanism == SaslMechanism::gssapi) {
      TRY_ASSIGN(own.kerberos, read_kerberos(keys));
    } else if (*mechanism == SaslMechanism::plain || internal) {
      TRY_ASSIGN(const security::JaasOptions options, keys.jaas());
      for (const auto& [key, password] : options) {
        std::string_view user = key;
        if (take_prefix(user, "user_") && !password.empty())
          own.mechanisms.back().plain_users.emplace(user, password);
      }
    }
  }
  if (own.mechanisms.empty()) return Error(ErrorCode::invalid_config, "sasl.enabled.mechanisms is empty");
  return {};
}

// The listener also accepts the node's own login, because the metadata with the users needs a quorum first.
Status read_node_login(const ServerConfig& config, const Listener& listener, SaslSettings& settings) {
  auto& enabled = settings.listeners.back().mechanisms;
  const auto named_by = [&](std::string_view key) {
    return std::ranges::find_if(
        enabled, [&](const auto& m) { return config.value(key).text == name_of(m.mechanism); });
  };
  auto chosen = named_by("sasl.mechanism.controller.protocol");
  if (!config.value("sasl.mechanism.controller.protocol").text) {
    chosen = named_by("sasl.mechanism.inter.broker.protocol");
    if (chosen == enabled.end()) chosen = enabled.begin();
  }
  if (chosen == enabled.end() || chosen->mechanism == SaslMechanism::oauthbearer)
    return Error(ErrorCode::invalid_config,
                 "sasl.mechanism.controller.protocol must be an enabled SCRAM mechanism, PLAIN or GSSAPI");
  if (chosen->mechanism == SaslMechanism::gssapi) {
    settings.node_login = {.mechanism = chosen->mechanism,
                           .kerberos = settings.listeners.back().kerberos->config};
    return {};
  }
  const MechanismKeys keys{config, listener, chosen->mechanism};
  TRY_ASSIGN(security::JaasOptions options, keys.jaas());
  options.emplace("username", keys.text("sasl.username"));
  options.emplace("password", keys.text("sasl.password"));
  const security::LoginConfig login{chosen->mechanism, options["username"], options["password"]};
  if (login.user.empty() || login.password.empty())
    return Error(ErrorCode::invalid_config,
                 "nodes log in to one another: set sasl.username and sasl.password, or sasl.jaas.config");
  chosen->plain_users.emplace(login.user, login.password);
  settings.node_login = login;
  return {};
}

}  // namespace

Result<SaslSettings> read_sasl_settings(const ServerConfig& config) {
  SaslSettings settings;
  for (const bool internal : {false, true}) {
    for (const Listener& l : internal ? config.controller_listeners : config.listeners) {
      if (l.protocol != SecurityProtocol::sasl_plaintext && l.protocol != SecurityProtocol::sasl_ssl)
        continue;
      Status status = read_sasl_listener(config, l, internal, settings);
      if (status.ok() && &l == config.controller_listeners.data())
        status = read_node_login(config, l, settings);
      if (!status.ok())
        return Error(ErrorCode::invalid_config,
                     fmt::format("listener {}: {}", l.name, status.error().message));
    }
  }
  return settings;
}

void check_sasl_settings(const ServerConfig& config, SecurityFindings& findings) {
  const Result<SaslSettings> settings = read_sasl_settings(config);
  if (!settings.ok()) return findings.faults.push_back(settings.error().message);
  findings.warnings.insert(findings.warnings.end(), settings->warnings.begin(), settings->warnings.end());
  for (const SaslSettings::OfListener& listener : settings->listeners) {
    const ConfigValue& file = config.listener_setting(listener.name, "sasl.jaas.file");
    if (file.text) check_secret_file(*file.text, file.source, findings);
  }
}

}  // namespace millrace::server
