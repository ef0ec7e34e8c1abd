#include "platform/connectors/elasticsearch/cluster.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/http/gzip.h"

namespace millrace::connectors::elasticsearch {
namespace {

constexpr size_t kReasonBytesMax = 2000;

bool has_any(std::string_view text, std::initializer_list<std::string_view> parts) {
  return std::ranges::any_of(parts, [text](std::string_view part) { return text.contains(part); });
}

}  // namespace

Refusal Refusal::of(int64_t status, const serde::Json& holder) {
  Refusal refusal{status, "", serde::text_member(holder, "error")};
  for (const serde::Json* error = serde::find_member(holder, "error"); error != nullptr;
       error = serde::find_member(*error, "caused_by")) {
    if (refusal.type.empty()) refusal.type = serde::text_member(*error, "type");
    if (const auto reason = serde::string_member(*error, "reason"))
      refusal.reason += (refusal.reason.empty() ? "" : ": ") + *reason;
  }
  if (refusal.reason.size() > kReasonBytesMax) refusal.reason.resize(kReasonBytesMax);
  return refusal;
}

Refusal Refusal::of(const http::Response& response) {
  const Result<serde::Json> body = serde::parse_json(response.body);
  return body ? of(response.status, *body) : Refusal{response.status};
}

bool Refusal::is_transient() const {
  return is_transient_status(status) || type == "cluster_block_exception" || type == "index_closed_exception";
}

bool Refusal::blames_record() const {
  if (status == 413) return true;
  // This limit belongs to the index. Once it is reached, each record with a new field is refused.
  if (status != 400 || has_any(reason, {"Limit of total fields"})) return false;
  if (type == "illegal_argument_exception")
    return has_any(reason, {"mapper [", "immense term", "non object mapping", "object mapping [",
                            "Limit of mapping depth"});
  return has_any(type, {"mapper_", "document_parsing", "strict_dynamic_mapping", "x_content", "json_parse"});
}

Error Refusal::to_error(std::string_view subject) const {
  std::string message = fmt::format("{}: HTTP {} {}: {}", subject, status, type, reason);
  if (is_transient()) return connect::unavailable(std::move(message));
  return status_error(status, std::move(message));
}

Result<std::unique_ptr<Cluster>> Cluster::of(const service::Options& options, connect::Context& context,
                                             bool is_connection_test) {
  HttpCaller::Config config{.client = {.connect_timeout_ms = options.number("connection.timeout.ms"),
                                       .timeout_ms = options.number("read.timeout.ms")},
                            .retries = options.number("max.retries"),
                            .backoff_ms = options.number("retry.backoff.ms")};
  config.delay_of = [](const http::Response& response) {
    return is_transient_status(response.status) ? Refusal::of(response).to_error("the request").message : "";
  };
  if (is_connection_test) config.use_short_timeout();
  TRY_ASSIGN(config.client.tls, tls_of(options, "elastic.https.", context));
  TRY_ASSIGN(config.client.proxy,
             connect::proxy_of(options, {"proxy.host", "proxy.port", "proxy.username", "proxy.password"}));
  if (const std::string user = options.text("connection.username"); !user.empty())
    config.client.credentials = {http::Credentials::Kind::basic, user, options.text("connection.password")};

  const std::string urls = options.text("connection.url");
  const bool tls = options.text("elastic.security.protocol") == "SSL" || has_any(urls, {"https://"});
  for (std::string_view url : split_list(urls)) {
    while (url.ends_with('/')) url.remove_suffix(1);
    const std::string_view scheme = tls ? "https://" : "http://";
    take_prefix(url, scheme);
    if (url.empty() || has_any(url, {"://", "?", "#", " "}))
      return connect::wrong_setting("connection.url",
                                    fmt::format("expected {}HOST:PORT for each node", scheme));
    config.servers.push_back(std::string(scheme).append(url));
  }
  if (config.servers.empty()) return connect::wrong_setting("connection.url", "an address is required");
  if (const std::string key = options.text("connection.api.key"); !key.empty())
    config.headers.emplace_back("authorization", "ApiKey " + key);
  return std::make_unique<Cluster>(std::move(config), options.flag("connection.compression"), context);
}

Result<http::Response> Cluster::send(std::string_view method, std::string_view path, std::string body) {
  http::ClientRequest request{
      .method = std::string(method), .url = std::string(path), .body = std::move(body)};
  if (path.starts_with("/_bulk")) request.content_type = "application/x-ndjson";
  if (compress_ && !request.body.empty()) {
    request.body = http::gzip(request.body);
    request.headers.emplace_back("content-encoding", "gzip");
  }
  TRY_ASSIGN(http::Response response, caller_.send(std::move(request)));
  if (is_transient_status(response.status)) return Refusal::of(response).to_error("the request");
  return response;
}

}  // namespace millrace::connectors::elasticsearch
