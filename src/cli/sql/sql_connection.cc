#include "cli/sql/sql_connection.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "cli/output/json.h"
#include "cli/records/registry_access.h"
#include "cli/sql/entities.h"
#include "client/client_properties.h"

namespace millrace::cli {
namespace {

constexpr size_t kRowBytesMax = 256 << 20;

Result<std::string> server_url(const SqlOptions& options) {
  if (!options.url.empty()) return options.url;
  TRY_ASSIGN(const std::string url, client_property({.command_config = options.command_config}, "ksql.url"));
  return url.empty() ? "http://localhost:8088" : url;
}

}  // namespace

Result<SqlConnection> SqlConnection::open(const SqlOptions& options, const std::atomic<bool>& cancelled) {
  SqlConnection connection;
  connection.cancelled_ = &cancelled;
  ConnectionOptions file;
  file.command_config = options.command_config;
  TRY_ASSIGN(const client::ClientProperties properties, read_client_properties(file));
  TRY_ASSIGN(const std::string url, server_url(options));
  connection.url_ = fmt::format("{}{}", !url.contains("://") ? "http://" : "", url);
  if (connection.url_.ends_with('/')) connection.url_.pop_back();

  http::ClientConfig config{.timeout_ms = 0};  // ASSERT ... TIMEOUT can take any time
  if (properties.tls) config.tls = *properties.tls;
  TRY_ASSIGN(config.credentials, cluster_login_for_http(properties, connection.url_));
  if (!options.user.empty())
    config.credentials = {http::Credentials::Kind::basic, options.user, options.password};
  connection.statements_ = std::make_unique<http::Client>(config);
  config.timeout_ms = options.query_timeout_ms;
  connection.queries_ = std::make_unique<http::Client>(config);
  return connection;
}

std::string SqlConnection::address() const {
  const size_t at = url_.rfind('@');
  return at == std::string::npos ? url_ : url_.substr(0, url_.find("://") + 3).append(url_, at + 1);
}

Result<std::string> SqlConnection::describe() const {
  TRY_ASSIGN(const Json info, json_answer({.url = url_ + "/info", .cancelled = cancelled_}));
  const std::string ours = text_at(info, "KsqlServerInfo.millraceVersion");
  return fmt::format("Server {} at {}, status {}",
                     ours.empty() ? text_at(info, "KsqlServerInfo.version") : ours, address(),
                     text_at(info, "KsqlServerInfo.serverStatus"));
}

Result<Json> SqlConnection::execute(std::string_view statements, const SqlSession& session) {
  Result<Json> entities = json_answer(request_for("/ksql", statements, session));
  if (!entities.ok()) return entities;
  for (const Json& entity : *entities)
    last_command_ =
        std::max(last_command_, serde::integer_member(entity, "commandSequenceNumber").value_or(-1));
  return entities;
}

Status SqlConnection::stream(std::string_view query, const SqlSession& session,
                             const std::function<bool(std::string_view)>& on_line) const {
  return read_lines(request_for("/query", query, session), on_line);
}

Status SqlConnection::post_for_lines(std::string_view path, const Json& body,
                                     const std::function<bool(std::string_view)>& on_line) const {
  return read_lines({.method = "POST",
                     .url = fmt::format("{}{}", url_, path),
                     .body = serde::dump_json(body),
                     .cancelled = cancelled_},
                    on_line);
}

Status SqlConnection::read_lines(http::ClientRequest request,
                                 const std::function<bool(std::string_view)>& on_line) const {
  request.headers.emplace_back("accept", "application/vnd.ksqlapi.delimited.v1");
  std::string line;
  bool wanted = true;
  request.on_piece = [&](std::string_view piece) {
    while (wanted && piece.contains('\n')) {
      line += take_until(piece, '\n');
      if (!trim(line).empty()) wanted = on_line(line);
      line.clear();
    }
    line += piece;
    return wanted && line.size() <= kRowBytesMax;
  };
  Result<http::Response> response = queries_->send(request);
  if (!wanted) return {};
  if (response.code() == ErrorCode::timed_out)
    return Error(ErrorCode::timed_out, "no complete answer within --query-timeout");
  if (line.size() > kRowBytesMax) return Error(ErrorCode::limit_exceeded, "a row is too large");
  TRY(body_of(std::move(response)));
  if (!trim(line).empty()) on_line(line);
  return {};
}

http::ClientRequest SqlConnection::request_for(std::string_view path, std::string_view text,
                                               const SqlSession& session) const {
  Json body;
  body["ksql"] = text;
  for (const auto& [name, value] : session.properties) body["streamsProperties"][name] = value;
  for (const auto& [name, value] : session.variables) body["sessionVariables"][name] = value;
  if (!session.pipelining && last_command_ >= 0) body["commandSequenceNumber"] = last_command_;
  return {.method = "POST",
          .url = fmt::format("{}{}", url_, path),
          .body = serde::dump_json(body),
          .cancelled = cancelled_};
}

Result<std::string> SqlConnection::body_of(Result<http::Response> response) const {
  if (response.code() == ErrorCode::cancelled)
    return Error(ErrorCode::cancelled, "interrupted; the statement may still take effect");
  if (!response.ok()) {
    const bool unreachable = response.code() == ErrorCode::closed;
    return Error(
        ErrorCode::closed,
        fmt::format("{}: {}{}", address(), response.error().message,
                    unreachable ? ". Is a SQL server running there? `millrace dev` starts one" : ""));
  }
  if (response->status == 200) return std::move(response->body);
  const Result<Json> answer = serde::parse_json(response->body);
  std::string message = answer.ok() ? text_at(*answer, "message") : "";
  if ((response->status == 404 || response->status == 405) && !(answer.ok() && answer->contains("@type")))
    return Error(ErrorCode::closed,
                 fmt::format("{} is not a SQL server (HTTP status {}). Its usual port is 8088", address(),
                             response->status));
  if (message.empty()) message = fmt::format("{} answered with HTTP status {}", address(), response->status);
  if (response->status == 401) message += " (log in with --user or --command-config)";
  return Error(ErrorCode::invalid_request, message);
}

Result<Json> SqlConnection::json_answer(const http::ClientRequest& request) const {
  TRY_ASSIGN(const std::string body, body_of(statements_->send(request)));
  Result<Json> answer = serde::parse_json(body);
  if (answer.ok()) return answer;
  return Error(ErrorCode::parse_error,
               fmt::format("the answer of {} cannot be read: {}", address(), answer.error().message));
}

}  // namespace millrace::cli
