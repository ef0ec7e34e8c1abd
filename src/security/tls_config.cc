#include "security/tls_config.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::security {
namespace {

std::vector<std::string> tls_list_items(std::string_view list) {
  const std::vector<std::string_view> items = split_list(list);
  return {items.begin(), items.end()};
}

}  // namespace

Result<TlsConfig> tls_config_of(const std::function<std::optional<std::string>(std::string_view)>& value_of) {
  const auto text = [&](std::string_view key) { return value_of(key).value_or(""); };
  const auto word = [&](std::string_view key, const char* otherwise) {
    return lower_case(value_of(key).value_or(otherwise));
  };
  const auto invalid = [](const char* why) { return Error(ErrorCode::invalid_config, why); };
  TlsConfig config{
      .keystore_location = text("ssl.keystore.location"),
      .keystore_password = text("ssl.keystore.password"),
      .key_location = text("ssl.key.location"),
      .certificate_location = text("ssl.certificate.location"),
      .key_pem = text("ssl.keystore.key"),
      .certificate_pem = text("ssl.keystore.certificate.chain"),
      .key_password = text("ssl.key.password"),
      .truststore_location = value_of("ssl.truststore.location").value_or(text("ssl.ca.location")),
      .truststore_password = text("ssl.truststore.password"),
      .trusted_pem = text("ssl.truststore.certificates"),
      .cipher_suites = tls_list_items(text("ssl.cipher.suites")),
      .principal_rules = value_of("ssl.principal.mapping.rules").value_or("DEFAULT"),
  };
  const int stores = !config.keystore_location.empty();
  const int keys = stores + !config.key_location.empty() + !config.key_pem.empty();
  const int chains = stores + !config.certificate_location.empty() + !config.certificate_pem.empty();
  if (keys > 1 || keys != chains) {
    return invalid(
        "set only one of: ssl.keystore.location; ssl.key.location with ssl.certificate.location; "
        "ssl.keystore.key with ssl.keystore.certificate.chain");
  }
  if (!config.truststore_location.empty() && !config.trusted_pem.empty())
    return invalid("set only one of ssl.truststore.location and ssl.truststore.certificates");

  // Old configuration files also list TLSv1 and TLSv1.1. These are never enabled.
  if (const auto versions = tls_list_items(word("ssl.enabled.protocols", "")); !versions.empty()) {
    config.tls_1_2 = std::ranges::count(versions, "tlsv1.2") > 0;
    config.tls_1_3 = std::ranges::count(versions, "tlsv1.3") > 0;
    if (!config.tls_1_2 && !config.tls_1_3) return invalid("ssl.enabled.protocols needs TLSv1.2 or TLSv1.3");
  }
  const std::string identification = word("ssl.endpoint.identification.algorithm", "https");
  config.verify_host = identification == "https";
  if (!config.verify_host && !identification.empty() && identification != "none")
    return invalid("ssl.endpoint.identification.algorithm must be https or empty");
  if (const std::string auth = word("ssl.client.auth", "none"); auth == "required") {
    config.client_auth = ClientAuth::required;
  } else if (auth == "requested") {
    config.client_auth = ClientAuth::requested;
  } else if (auth != "none") {
    return invalid("ssl.client.auth must be none, requested or required");
  }
  return config;
}

}  // namespace millrace::security
