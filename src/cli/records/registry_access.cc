#include "cli/records/registry_access.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "cli/arguments.h"
#include "client/client_properties.h"
#include "platform/blocking/token_endpoint.h"

namespace millrace::cli {
namespace {

std::string registry_urls(const client::ClientProperties& properties, const CommandContext& context) {
  if (!context.registry_urls.empty()) return context.registry_urls;
  return properties.registry_urls.empty() ? registry::ClientConfig().urls : properties.registry_urls;
}

}  // namespace

Result<http::Credentials> cluster_login_for_http(const client::ClientProperties& properties,
                                                 std::string_view urls) {
  using Kind = http::Credentials::Kind;
  // SCRAM keeps a password off the network, but HTTP does not. So the brokers' login goes only over TLS.
  const bool encrypted =
      std::ranges::all_of(split_list(urls), [](std::string_view url) { return url.starts_with("https://"); });
  if (!properties.login || !encrypted) return http::Credentials{};
  const security::LoginConfig& login = *properties.login;
  if (login.mechanism == security::SaslMechanism::gssapi || login.iam)
    return http::Credentials{};  // the services take neither tickets nor AWS's signatures
  if (login.mechanism != security::SaslMechanism::oauthbearer)
    return http::Credentials{Kind::basic, login.user, login.password};
  TRY_ASSIGN(const std::string token,
             login.bearer_token ? login.bearer_token() : blocking::one_token_from(login.token_endpoint));
  return http::Credentials{Kind::bearer, "", token};
}

Result<std::unique_ptr<registry::Client>> open_registry(const CommandContext& context) {
  TRY_ASSIGN(const client::ClientProperties properties, read_client_properties(context.connection));
  registry::ClientConfig config;
  config.urls = registry_urls(properties, context);
  if (properties.tls) config.http.tls = *properties.tls;
  if (std::string_view rest = properties.registry_user_info; !rest.empty()) {
    const std::string user(take_until(rest, ':'));
    config.http.credentials = {http::Credentials::Kind::basic, user, std::string(rest)};
  } else {
    TRY_ASSIGN(config.http.credentials, cluster_login_for_http(properties, config.urls));
  }
  config.http.timeout_ms = context.connection.timeout_ms;
  return std::make_unique<registry::Client>(std::move(config));
}

Error registry_error(const Error& error, const CommandContext& context) {
  if (error.code != ErrorCode::closed && error.code != ErrorCode::timed_out) return error;
  const auto properties = read_client_properties(context.connection);
  const std::string urls = registry_urls(properties.ok() ? *properties : client::ClientProperties(), context);
  std::string shown;
  for (const std::string_view url : split_list(urls)) {
    const size_t at = url.rfind('@');  // a password may precede it
    shown.append(shown.empty() ? "" : ",").append(at == std::string_view::npos ? url : url.substr(at + 1));
  }
  return Error(ErrorCode::network_exception,
               "schema registry " + shown + ": " + error.message +
                   "; --schema-registry or MILLRACE_SCHEMA_REGISTRY selects another address");
}

Error unexpected_registry_answer() {
  return Error(ErrorCode::io_error, "the response is not from a schema registry");
}

Result<std::vector<std::string>> subjects_in(const serde::Json& answer) {
  if (!answer.is_array() || !std::ranges::all_of(answer, &serde::Json::is_string))
    return unexpected_registry_answer();
  return answer.get<std::vector<std::string>>();
}

Result<std::vector<int32_t>> versions_in(const serde::Json& answer) {
  if (!answer.is_array() || !std::ranges::all_of(answer, &serde::Json::is_number_integer))
    return unexpected_registry_answer();
  return answer.get<std::vector<int32_t>>();
}

Result<registry::SchemaContent> read_schema_file(const std::string& path,
                                                 std::optional<serde::Format> format) {
  TRY_ASSIGN(std::string text, read_file_argument(path));
  const std::string name = lower_case(path);
  if (!format && name.ends_with(".avsc")) format = serde::Format::avro;
  if (!format && name.ends_with(".proto")) format = serde::Format::protobuf;
  if (!format && name.ends_with(".json")) format = serde::Format::json_schema;
  if (!format)
    return Error(ErrorCode::invalid_argument,
                 path + ": name the format with --avro, --protobuf or --json-schema");
  return registry::SchemaContent{.format = *format, .text = std::move(text)};
}

}  // namespace millrace::cli
