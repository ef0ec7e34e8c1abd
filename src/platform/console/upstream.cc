#include "platform/console/upstream.h"

#include <fmt/core.h>

#include <nlohmann/json.hpp>

namespace millrace::console {
namespace {

constexpr int64_t kSlowCallMs = 90'000;

http::ClientConfig with_timeout(http::ClientConfig config, int64_t timeout_ms) {
  config.timeout_ms = timeout_ms;
  return config;
}

Error error_of_response(std::string_view title, const http::Response& response) {
  const Result<serde::Json> body = serde::parse_json(response.body);
  std::string message = fmt::format("HTTP {} from {}.", response.status, title);
  for (const char* name : {"reason", "message"})  // /health has the first
    message = (body.ok() ? serde::string_member(*body, name) : std::nullopt).value_or(message);
  if (response.status == 401)
    return {ErrorCode::permission_denied, fmt::format("Your login is not valid at {}.", title)};
  return {response.status == 403   ? ErrorCode::permission_denied
          : response.status == 404 ? ErrorCode::not_found
          : response.status < 500  ? ErrorCode::invalid_argument
                                   : ErrorCode::io_error,
          std::move(message)};
}

}  // namespace

Upstream::Upstream(const UpstreamConfig& config, const std::atomic<bool>& stopping)
    : config_(config),
      stopping_(stopping),
      quick_(config.http),
      slow_(with_timeout(config.http, kSlowCallMs)),
      endless_(with_timeout(config.http, 0)) {}

Result<std::string> Upstream::send(const http::Credentials& user, http::ClientRequest request,
                                   bool question) {
  if (config_.urls.empty())
    return Error(ErrorCode::io_error,
                 fmt::format("The console has no address of {}: set {}.", config_.title, config_.key));
  std::ranges::move(http::login_headers(user), std::back_inserter(request.headers));
  const std::shared_ptr<void> slot = request.on_piece ? nullptr : calls_.take(user.user);
  if (!slot && !request.on_piece)
    return Error(ErrorCode::limit_exceeded, fmt::format("Too many calls are waiting for {}.", config_.title));

  const bool changes = request.method != "GET" && !question && !request.on_piece;
  const http::Client& client = request.on_piece ? endless_ : changes ? slow_ : quick_;
  Result<http::Response> response = send_to_any(client, std::move(request));
  if (!response.ok()) {
    const bool unknown = changes && response.code() != ErrorCode::closed;
    return Error(ErrorCode::io_error,
                 fmt::format("No answer from {}: {}.{}", config_.title, response.error().message,
                             unknown ? " The request may still take effect." : ""));
  }
  if (response->status / 100 != 2) return error_of_response(config_.title, *response);
  return std::move(response->body);
}

Result<http::Response> Upstream::send_to_any(const http::Client& client, http::ClientRequest request) {
  if (request.cancelled == nullptr) request.cancelled = &stopping_;
  const std::string path = request.url;
  Result<http::Response> response = ErrorCode::closed;
  for (const std::string& url : config_.urls) {
    request.url = url + path;
    response = client.send(request);
    if (response.code() != ErrorCode::closed) break;  // with `closed`, nothing was sent
  }
  return response;
}

Result<serde::Json> Upstream::get(const http::Credentials& user, const std::string& path) {
  TRY_ASSIGN(const std::string body, send(user, {.url = path}));
  Result<serde::Json> parsed = serde::parse_json(body);
  if (parsed.ok()) return parsed;
  return Error(ErrorCode::io_error, fmt::format("The answer of {} is not JSON.", config_.title));
}

Result<std::string> path_segment(std::string_view name) {
  if (name.empty() || name == "." || name == "..")
    return Error(ErrorCode::invalid_argument, fmt::format("A URL cannot have the name '{}'.", name));
  return http::percent_encode(name);
}

}  // namespace millrace::console
