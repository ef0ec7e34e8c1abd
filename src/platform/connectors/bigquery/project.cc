#include "platform/connectors/bigquery/project.h"

#include <nlohmann/json.hpp>

#include "io/text_file.h"

namespace millrace::connectors::bigquery {
namespace {

Result<OAuthGrant> service_account(const service::Options& options, connect::Context& context) {
  std::string text = options.text("keyfile");
  if (options.text("keySource") == "FILE" && !text.empty()) {
    TRY_ASSIGN(const std::string path, context.allowed_path(text));
    // The reader's message has the resolved path. If that is the key itself, the worker would not recognize and hide it.
    Result<std::string> content = io::read_text_file(path);
    if (!content)
      return Error(ErrorCode::invalid_config,
                   "the file cannot be read. If this is the key itself, set keySource=JSON");
    text = std::move(*content);
  }
  return OAuthGrant::service_account(text, "https://www.googleapis.com/auth/bigquery");
}

/// A rate limit has the status 403, as a missing permission has. Only the reason tells them apart.
Error refusal_of(const http::Response& response) {
  constexpr size_t kMessageBytesMax = 2000;
  const Result<serde::Json> body = serde::parse_json(response.body);
  const serde::Json* error = body ? serde::find_member(*body, "error") : nullptr;
  const serde::Json* errors = error != nullptr ? serde::find_member(*error, "errors") : nullptr;
  if (errors == nullptr || errors->empty()) return status_error(response.status, status_text(response));
  const std::string reason = serde::text_member(errors->front(), "reason");
  const std::string message = fmt::format("HTTP {} {}: {}", response.status, reason,
                                          serde::text_member(*error, "message").substr(0, kMessageBytesMax));
  return is_transient_reason(reason) ? connect::unavailable(message) : status_error(response.status, message);
}

}  // namespace

Result<HttpCaller::Config> project_config(const service::Options& options, connect::Context& context) {
  const std::string origin = origin_of(options.text("endpoint"));
  if (origin.empty()) return connect::wrong_setting("endpoint", "expected https://HOST");
  HttpCaller::Config config{.client = {.timeout_ms = 60'000},
                            .servers = {fmt::format("{}/bigquery/v2/projects/{}/datasets/", origin,
                                                    http::percent_encode(options.text("project")))},
                            .retries = options.number("bigQueryRetry"),
                            .backoff_ms = options.number("bigQueryRetryWait")};
  config.delay_of = [](const http::Response& response) -> std::string {
    if (response.status == 200) return {};
    const Error error = refusal_of(response);
    return connect::is_transient(error) ? error.message : "";
  };
  if (options.text("keySource") == "NONE") return config;
  Result<OAuthGrant> grant = service_account(options, context);
  if (!grant) return connect::wrong_setting("keyfile", grant.error().message);
  config.grant = std::move(*grant);
  return config;
}

bool is_transient_reason(std::string_view reason) {
  constexpr std::string_view kReasons[] = {"backendError",  "internalError",    "rateLimitExceeded",
                                           "quotaExceeded", "tableUnavailable", "timeout",
                                           "stopped"};
  return std::ranges::count(kReasons, reason) > 0;
}

Result<serde::Json> answer_of(const http::Response& response, std::string_view subject) {
  if (response.status / 100 != 2) {
    const Error error = refusal_of(response);
    return Error(error.code, fmt::format("{}: {}", subject, error.message));
  }
  Result<serde::Json> body = serde::parse_json(response.body);
  if (body && body->is_object()) return body;
  return Error(ErrorCode::parse_error,
               fmt::format("{}: this is not a BigQuery response: {}", subject, status_text(response)));
}

}  // namespace millrace::connectors::bigquery
