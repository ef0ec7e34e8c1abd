#include "platform/connectors/iceberg/catalog.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/connectors/iceberg/storage.h"
#include "platform/connectors/transport/http_target.h"

namespace millrace::connectors::iceberg {
namespace {

using connect::wrong_setting;
using serde::Json;

constexpr size_t kTableNameBytesMax = 512;
constexpr serde::JsonLimits kAnswerLimits{.bytes_max = 64 << 20, .values_max = 4'000'000};

Status set_signing(const service::Options& options, CatalogConfig& config) {
  const Properties& given = config.properties;
  s3::Endpoint& endpoint = config.endpoint;
  endpoint.service = options.text("iceberg.catalog.rest.signing-name");
  endpoint.region = text_of(given, "rest.signing-region", text_of(given, "client.region", "us-east-1"));
  const std::string prefix = given.contains("rest.access-key-id") ? "rest." : "s3.";
  s3::AccessKey key{text_of(given, prefix + "access-key-id"), text_of(given, prefix + "secret-access-key"),
                    text_of(given, prefix + "session-token")};
  const bool is_workers =
      key.id.empty() && !s3::proxy_could_read(endpoint, config.http) && endpoint.scheme == "https" &&
      RE2::FullMatch(endpoint.host, R"((glue|s3tables)\.[a-z]{2}(-[a-z]+)+-\d\.amazonaws\.com(\.cn)?)");
  if (!is_workers && (key.id.empty() || key.secret.empty()))
    return wrong_setting("iceberg.catalog.rest.access-key-id", "a signature needs this key and its secret");
  config.signing = {.key = std::move(key), .region = endpoint.region, .proxy = config.http.proxy};
  set_role(given, *config.signing);
  return {};
}

Result<Json> answer_of(const http::Response& response, std::string_view path) {
  Result<Json> json = serde::parse_json(response.body, kAnswerLimits);
  const int status = response.status;
  if (status / 100 == 2 && json) return json;
  const Json* details = json ? serde::find_member(*json, "error") : nullptr;
  std::string why = response.body;
  if (details != nullptr) why = serde::string_member(*details, "message").value_or(response.body);
  if (status / 100 == 2) why = "the response is not valid JSON or is too large";  // it can hold credentials
  const ErrorCode code = status == 404                                  ? ErrorCode::not_found
                         : status == 409                                ? ErrorCode::already_exists
                         : is_transient_status(status) || status == 419 ? ErrorCode::closed
                                                                        : ErrorCode::invalid_request;
  return Error(code, fmt::format("the catalog answers HTTP {} for {}: {}", status, path, bounded_text(why)));
}

}  // namespace

bool is_table_name(std::string_view name) {
  static const RE2 kName(R"([\pL\pN_-]+(\.[\pL\pN_-]+)+)");
  return name.size() <= kTableNameBytesMax && RE2::FullMatch({name.data(), name.size()}, kName);
}

std::string table_for_topic(std::string pattern, std::string topic) {
  constexpr std::string_view kTopic = "${topic}";
  std::ranges::replace_if(topic, [](char c) { return c == '.' || c == '-'; }, '_');
  for (size_t at = pattern.find(kTopic); at != std::string::npos;
       at = pattern.find(kTopic, at + topic.size()))
    pattern.replace(at, kTopic.size(), topic);
  return pattern;
}

Result<CatalogConfig> CatalogConfig::of(const service::Options& options, connect::Context& context) {
  CatalogConfig config{.properties = options.settings().with_prefix("iceberg.catalog.")};
  std::erase_if(config.properties, [](const auto& entry) { return entry.second.empty(); });
  s3::Endpoint& at = config.endpoint;
  if (!RE2::FullMatch(options.text("iceberg.catalog.uri"), R"((https?)://([\w.:\[\]-]+)((?:/[\w.~%-]+)*)/?)",
                      &at.scheme, &at.host, &at.path))
    return wrong_setting("iceberg.catalog.uri",
                         "expected the http:// or https:// address of a REST catalog, without a login");
  TRY_ASSIGN(config.http.tls, tls_of(options, "iceberg.catalog.", context));
  TRY_ASSIGN(config.http.proxy, connect::proxy_of(options, {"iceberg.catalog.rest.client.proxy.hostname",
                                                            "iceberg.catalog.rest.client.proxy.port",
                                                            "iceberg.catalog.rest.client.proxy.username",
                                                            "iceberg.catalog.rest.client.proxy.password"}));
  for (const auto& [name, value] : options.settings().with_prefix("iceberg.catalog.header."))
    config.headers.emplace_back(lower_case(name), value);

  const std::string token = options.text("iceberg.catalog.token"),
                    credential = options.text("iceberg.catalog.credential");
  const std::string type = options.flag("iceberg.catalog.rest.sigv4-enabled")
                               ? "sigv4"
                               : options.text("iceberg.catalog.rest.auth.type");
  if (!type.empty() && (type == "oauth2") == (token.empty() && credential.empty()))
    return wrong_setting("iceberg.catalog.rest.auth.type",
                         "oauth2 needs a token or a credential, and the other types take neither");
  if (type == "sigv4") TRY(set_signing(options, config));
  if (!credential.empty()) {
    const size_t colon = credential.find(':');
    config.grant = OAuthGrant::client_credentials(
        text_of(config.properties, "oauth2-server-uri",
                fmt::format("{}://{}{}/v1/oauth/tokens", at.scheme, at.host, at.path)),
        colon == std::string::npos ? "" : credential.substr(0, colon), credential.substr(colon + 1),
        options.text("iceberg.catalog.scope"));
    for (const char* name : {"audience", "resource"})
      config.grant->form.emplace_back(name, text_of(config.properties, name));
  } else if (!token.empty()) {
    config.headers.emplace_back("authorization", "Bearer " + token);
  }
  return config;
}

Catalog::Catalog(const CatalogConfig& config, connect::Context& context)
    : config_(config), context_(context), client_(config.http) {
  if (config.grant) tokens_.emplace(*config.grant, context);
  if (config.signing) credentials_.emplace(*config.signing);
}

Result<Json> Catalog::call(const std::string& path, std::string body, const http::Fields& query) {
  http::ClientRequest request{.method = body.empty() ? "GET" : "POST",
                              .body = std::move(body),
                              .headers = config_.headers,
                              .cancelled = &context_.stopping()};
  s3::Endpoint at = config_.endpoint;
  at.path += path;
  request.url = fmt::format("{}://{}{}", at.scheme, at.host, at.path);
  for (char joint = '?'; const auto& [name, value] : query)
    request.url += fmt::format("{}{}={}", std::exchange(joint, '&'), name, http::percent_encode(value));
  if (credentials_) {
    TRY_ASSIGN(const s3::AccessKey key, credentials_->key(s3::caller_in(context_)));
    s3::sign(request, at, "", query, key, context_.wall_ms());
  }
  const Result<http::Response> response = tokens_ ? tokens_->send(client_, request) : client_.send(request);
  if (!response) return transport_error(response.error(), "the catalog");
  return answer_of(*response, at.path);
}

Status Catalog::connect() {
  const std::string warehouse = text_of(config_.properties, "warehouse");
  TRY_ASSIGN(
      const Json answer,
      call("/v1/config", "", warehouse.empty() ? http::Fields() : http::Fields{{"warehouse", warehouse}}));
  offered_ = properties_of(answer, "overrides");
  if (config_.properties.contains("prefix")) offered_.insert(*config_.properties.find("prefix"));
  offered_.merge(properties_of(answer, "defaults"));
  const std::string prefix = text_of(offered_, "prefix");
  namespaces_path_ = fmt::format("/v1/{}{}namespaces", prefix, prefix.empty() ? "" : "/");
  return {};
}

std::string Catalog::path_of(std::string_view table) const {
  std::vector<std::string> levels;
  while (table.contains('.')) levels.push_back(http::percent_encode(take_until(table, '.')));
  const std::string separator = text_of(offered_, "namespace-separator", "%1F");
  return fmt::format("{}/{}/tables/{}", namespaces_path_, fmt::join(levels, separator),
                     http::percent_encode(table));
}

Result<Json> Catalog::load(const std::string& table) {
  return call(path_of(table));
}

std::string Catalog::location_in_namespace(const std::string& table) {
  const std::string path = path_of(table);
  const Result<Json> answer = call(path.substr(0, path.rfind("/tables/")));
  std::string folder = answer ? text_of(properties_of(*answer, "properties"), "location") : "";
  if (folder.ends_with('/')) folder.pop_back();
  return folder.empty() ? "" : folder + "/" + table.substr(table.rfind('.') + 1);
}

std::string Catalog::likely_location(const std::string& table) {
  const std::string own = location_in_namespace(table), warehouse = text_of(config_.properties, "warehouse");
  return own.empty() && warehouse.starts_with("s3://") ? warehouse : own;
}

Status Catalog::create(const std::string& table, const Field& row, const PartitionSpec& spec,
                       const Properties& properties) {
  std::string_view name = table;
  Status has_namespace;
  for (std::vector<std::string> levels; name.contains('.');) {
    levels.push_back(json_quoted(take_until(name, '.')));
    const Result<Json> made = call(
        namespaces_path_, fmt::format(R"({{"namespace":[{}],"properties":{{}}}})", fmt::join(levels, ",")));
    has_namespace = made || made.code() == ErrorCode::already_exists ? Status() : made.error();
  }
  // The namespace may exist although this user may not create one.
  const std::string path = path_of(table);
  const auto create_with = [&](std::string_view members) {
    return call(
        path.substr(0, path.rfind('/')),
        fmt::format(
            R"({{"name":{},{}"schema":{},"partition-spec":{{"spec-id":0,"fields":{}}},"stage-create":false,"properties":{}}})",
            json_quoted(name), members, print_schema(row, 0), spec.print_fields(),
            print_properties(properties)));
  };
  // Most catalogs choose the location, and some reject one that is given. AWS Glue demands it.
  Result<Json> made = create_with("");
  if (made.code() == ErrorCode::invalid_request) {
    const std::string location = location_in_namespace(table);
    if (location.empty())
      return Error(made.code(),
                   made.error().message + ". If the catalog needs a location, give the namespace one");
    made = create_with(fmt::format(R"("location":{},)", json_quoted(location)));
  }
  if (made || made.code() == ErrorCode::already_exists) return {};
  return made.code() == ErrorCode::not_found && !has_namespace ? has_namespace : made.error();
}

Result<Json> Catalog::commit(const std::string& table, std::string_view requirements,
                             std::string_view updates) {
  return call(path_of(table),
              fmt::format(R"({{"requirements":[{}],"updates":[{}]}})", requirements, updates));
}

Properties Catalog::storage_properties(const Json& loaded, std::string_view location) const {
  Properties vended;
  size_t longest = 0;
  for (const Json& credentials : elements_of(loaded, "storage-credentials")) {
    const std::string prefix = serde::text_member(credentials, "prefix");
    if (prefix.size() < longest || !fmt::format("{}/", location).starts_with(prefix)) continue;
    longest = prefix.size();
    vended = properties_of(credentials, "config");
  }
  Properties all;
  for (Properties source : {config_.properties, vended, properties_of(loaded, "config"), offered_}) {
    // A token belongs to its key.
    if (source.contains("s3.access-key-id")) source.try_emplace("s3.session-token");
    all.merge(source);
  }
  return all;
}

}  // namespace millrace::connectors::iceberg
