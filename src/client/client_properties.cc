#include "client/client_properties.h"

#include <algorithm>
#include <map>

#include "base/strings/properties.h"
#include "base/strings/text.h"

namespace millrace::client {
namespace {

using PropertyValues = std::map<std::string, std::string, std::less<>>;

constexpr std::pair<std::string_view, std::string_view> kJavaNames[] = {
    {"metadata.broker.list", "bootstrap.servers"},
    {"ssl.ca.pem", "ssl.truststore.certificates"},
    {"ssl.certificate.pem", "ssl.keystore.certificate.chain"},
    {"ssl.key.pem", "ssl.keystore.key"},
};

}  // namespace

Result<ClientProperties> parse_client_properties(std::string_view text,
                                                 const security::SecretSources& sources) {
  TRY_ASSIGN(std::vector<Property> properties, parse_properties(text));
  PropertyValues values;
  for (Property& p : properties) {
    p.value.erase(p.value.find_last_not_of(" \t") + 1);
    TRY_ASSIGN(values[p.key], security::resolve_secrets(p.value, sources));
  }
  return client_properties_of(std::move(values), sources);
}

Result<ClientProperties> client_properties_of(PropertyValues values, const security::SecretSources& sources) {
  for (const auto& [librdkafka, java] : kJavaNames) {
    if (const auto found = values.find(librdkafka); found != values.end())
      values.emplace(java, found->second);
  }
  const auto url = values.find("sasl.oauthbearer.token.endpoint.url");
  std::function<Result<std::string>()> read_token;
  if (url != values.end() && url->second.starts_with("file:")) {
    read_token = std::bind_front(security::resolve_secrets, "${" + url->second + "}", sources);
    TRY_ASSIGN(values["sasl.oauthbearer.token"], read_token());
    values.erase(url);
  }
  const auto value_of = [&values](std::string_view key) {
    const auto found = values.find(key);
    return found == values.end() ? std::nullopt : std::optional(found->second);
  };
  const auto text_of = [&value_of](std::string_view key) { return value_of(key).value_or(""); };

  std::string protocol = upper_case(text_of("security.protocol"));
  // Other clients fall back to plain text if the protocol is missing. A file with such keys did not mean that.
  const bool secured = std::ranges::any_of(values, [](const auto& entry) {
    return entry.first.starts_with("ssl.") || entry.first.starts_with("sasl.");
  });
  if (protocol.empty() && !secured) protocol = "PLAINTEXT";
  std::string_view transport = protocol;
  const bool sasl = take_prefix(transport, "SASL_");
  if (transport != "PLAINTEXT" && transport != "SSL") {
    return Error(ErrorCode::invalid_config,
                 "set security.protocol to SASL_SSL, SSL, SASL_PLAINTEXT or PLAINTEXT");
  }

  ClientProperties out;
  out.bootstrap = text_of("bootstrap.servers");
  out.client_id = text_of("client.id");
  out.registry_urls = text_of("schema.registry.url");
  out.registry_user_info =
      value_of("schema.registry.basic.auth.user.info").value_or(text_of("basic.auth.user.info"));
  if (transport == "SSL") {
    TRY_ASSIGN(out.tls, security::tls_config_of(value_of));
  }
  if (sasl) {
    TRY_ASSIGN(out.login, security::parse_login_config(text_of));
    if (out.login->iam && !out.tls)
      return Error(ErrorCode::invalid_config, "a login with IAM needs security.protocol=SASL_SSL");
    // The owner of the file replaces the token before it expires. Meanwhile the file may be missing or empty.
    if (read_token) {
      out.login->bearer_token = [read_token]() -> Result<std::string> {
        Result<std::string> token = read_token();
        if (token && !token->empty()) return token;
        return Error(ErrorCode::timed_out,
                     token ? "the file with the token is empty" : token.error().message);
      };
    }
  }
  return out;
}

}  // namespace millrace::client
