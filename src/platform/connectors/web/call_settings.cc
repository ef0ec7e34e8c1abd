#include "platform/connectors/web/call_settings.h"

#include "base/strings/text.h"
#include "platform/connectors/web/template.h"
#include "platform/http/syntax.h"

namespace millrace::connectors::web {

Result<Statuses> Statuses::of(const service::Options& options, std::string_view key) {
  Statuses statuses;
  for (const std::string& range : options.list(key)) {
    std::string_view rest = range;
    const auto first = parse_integer<size_t>(take_until(rest, '-'), 300, 599);
    const auto last = range.ends_with('-') ? 599
                      : rest.empty()       ? first
                                           : parse_integer<size_t>(rest, 300, 599);
    if (!first || last < first)
      return connect::wrong_setting(key, "expected statuses from 300 to 599, such as 404,500-503,505-");
    for (size_t status = *first; status <= *last; ++status) statuses.set_[status] = true;
  }
  return statuses;
}

Result<HttpCaller::Config> call_config(const service::Options& options, connect::Context& context) {
  HttpCaller::Config config{.client = {.connect_timeout_ms = options.number("http.connect.timeout.ms"),
                                       .timeout_ms = options.number("http.request.timeout.ms")},
                            .retries = options.number("max.retries"),
                            .backoff_ms = options.number("retry.backoff.ms"),
                            .backoff_grows = options.text("retry.backoff.policy") != "CONSTANT_VALUE"};
  TRY_ASSIGN(config.client.tls, tls_of(options, "https.", context));
  TRY_ASSIGN(config.client.proxy, connect::proxy_of(options, {"http.proxy.host", "http.proxy.port",
                                                              "http.proxy.user", "http.proxy.password"}));
  TRY_ASSIGN(const Statuses repeated, Statuses::of(options, "retry.on.status.codes"));
  config.delay_of = [repeated](const http::Response& response) {
    return repeated.has(response.status) ? status_text(response) : "";
  };

  const std::string login = options.text("auth.type");
  TRY(set_only_if(login == "BASIC", "auth.type=BASIC", options, {"connection.user"}));
  TRY(set_only_if(login == "BEARER", "auth.type=BEARER", options, {"bearer.token"}));
  TRY(set_only_if(login == "OAUTH2", "auth.type=OAUTH2", options,
                  {"oauth2.token.url", "oauth2.client.id", "oauth2.client.secret"}));
  if (login == "BASIC")
    config.client.credentials = {http::Credentials::Kind::basic, options.text("connection.user"),
                                 options.text("connection.password")};
  if (login == "BEARER")
    config.client.credentials = {http::Credentials::Kind::bearer, "", options.text("bearer.token")};
  if (login == "OAUTH2") {
    TRY_ASSIGN(const std::string url, url_setting(options, "oauth2.token.url"));
    config.grant = OAuthGrant::client_credentials(
        url, options.text("oauth2.client.id"), options.text("oauth2.client.secret"),
        options.text("oauth2.client.scope"), options.text("oauth2.client.auth.mode") == "header");
    config.grant->token_member = options.text("oauth2.token.property");
  }
  return config;
}

Status add_headers(const service::Options& options, std::string_view key, std::string_view separator,
                   http::Fields& headers) {
  for (const std::string& line : split_at(options.text(key), separator)) {
    std::string_view value = line;
    const std::string name = lower_case(trim(take_until(value, ':')));
    if (!http::is_token(name) || trim(value).empty() || !http::is_field_value(value))
      return connect::wrong_setting(key, fmt::format("expected NAME:VALUE{}NAME:VALUE...", separator));
    if (value.contains("${")) return connect::wrong_setting(key, "a header cannot have variables");
    if (name == "content-length" || name == "transfer-encoding")
      return connect::wrong_setting(key, name + " cannot be set");
    headers.emplace_back(name, trim(value));
  }
  return {};
}

Result<std::string> url_setting(const service::Options& options, std::string_view key) {
  std::string url = options.text(key);
  if (origin_of(url).empty() || url.find_first_of(" #") != std::string::npos || !http::is_field_value(url))
    return connect::wrong_setting(
        key, "expected http://HOST/PATH or https://HOST/PATH, without blanks, and without variables in HOST");
  return url;
}

Status set_only_if(bool needed, std::string_view reason, const service::Options& options,
                   std::initializer_list<std::string_view> keys) {
  for (const std::string_view key : keys) {
    if (options.text(key).empty() == needed)
      return connect::wrong_setting(
          key,
          fmt::format("{} {}", needed ? "a value is required with" : "it has an effect only with", reason));
  }
  return {};
}

}  // namespace millrace::connectors::web
