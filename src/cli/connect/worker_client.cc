#include "cli/connect/worker_client.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "cli/output/json.h"
#include "cli/records/registry_access.h"

namespace millrace::cli {

Result<std::unique_ptr<WorkerClient>> WorkerClient::open(const CommandContext& context) {
  TRY_ASSIGN(const client::ClientProperties properties, read_client_properties(context.connection));
  http::ClientConfig how{.timeout_ms = context.connection.timeout_ms};
  if (properties.tls) how.tls = *properties.tls;
  TRY_ASSIGN(std::string url, client_property(context.connection, "connect.url"));
  if (!context.connect_url.empty()) url = context.connect_url;
  if (url.empty()) url = "http://localhost:8083";
  TRY_ASSIGN(how.credentials, cluster_login_for_http(properties, url));
  if (std::string_view password = context.connect_user; !password.empty()) {
    const std::string user(take_until(password, ':'));
    how.credentials = {http::Credentials::Kind::basic, user, std::string(password)};
  }
  return std::make_unique<WorkerClient>(url, std::move(how));
}

Result<Json> WorkerClient::ask(const char* method, const std::string& path, std::string body) const {
  const std::string_view url = std::string_view(url_).substr(0, url_.find_last_not_of('/') + 1);
  const Result<http::Response> response =
      http_.send({method, fmt::format("{}{}", url, path), std::move(body)});
  if (response.code() == ErrorCode::closed || response.code() == ErrorCode::timed_out)
    return Error(
        ErrorCode::network_exception,
        fmt::format("{}: {}; MILLRACE_CONNECT_URL, or --url of \"millrace connect\", selects another worker",
                    url.substr(url.rfind('@') + 1), response.error().message));
  TRY(response);
  const Result<Json> parsed = serde::parse_json(response->body.empty() ? "null" : response->body);
  if (!parsed.ok()) return Error(ErrorCode::io_error, "the response is not from a Connect worker");
  if (response->status / 100 == 2) return *parsed;
  std::string message = serde::text_member(*parsed, "message");
  message = message.substr(0, message.find("\nYou can also find"));
  if (const size_t line_end = message.find('\n'); line_end != std::string::npos) {
    for (std::string_view rest = message; !rest.empty();) complain(take_until(rest, '\n'));
    message = "the worker has refused the request";
  }
  return Error(response->status == 404   ? ErrorCode::not_found
               : response->status == 409 ? ErrorCode::already_exists
               : response->status < 500  ? ErrorCode::policy_violation
                                         : ErrorCode::io_error,
               message);
}

std::string connector_path(const std::string& name) {
  return "/connectors/" + http::percent_encode(name);
}

}  // namespace millrace::cli
