#include "platform/connectors/neo4j/database.h"

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/connectors/neo4j/typed_json.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::neo4j {
namespace {

constexpr std::string_view kCodesOfValues[] = {"Statement.SyntaxError",
                                               "Statement.SemanticError",
                                               "Statement.TypeError",
                                               "Statement.ArgumentError",
                                               "Statement.ArithmeticError",
                                               "Statement.ConstraintVerificationFailed",
                                               "Schema.ConstraintValidationFailed",
                                               "Schema.TokenNameError"};
constexpr std::string_view kCodesThatPass[] = {"Cluster.NotALeader", "General.ForbiddenOnReadOnlyDatabase",
                                               "Transaction.Terminated", "Transaction.LockClientStopped"};

/// Only Bolt's default port tells the port of HTTP. With any other, 7474 could be that of another server.
Result<std::string> http_address(std::string_view uri, bool encrypted) {
  if (!origin_of(uri).empty()) {
    if (encrypted && !origin_of(uri).starts_with("https"))
      return connect::wrong_setting("neo4j.uri", "encryption needs https://");
    return std::string(uri.substr(0, uri.find_last_not_of('/') + 1));
  }
  const bool tls = take_prefix(uri, "bolt+s://") || take_prefix(uri, "neo4j+s://");
  const bool known = tls || take_prefix(uri, "bolt://") || take_prefix(uri, "neo4j://") ||
                     take_prefix(uri, "bolt+routing://");
  std::string_view host = uri.substr(0, uri.find_first_of("/?"));
  if (host.ends_with(":7687")) host.remove_suffix(5);
  if (!known || host.empty() || (host.contains(':') && !host.ends_with(']')))
    return connect::wrong_setting(
        "neo4j.uri",
        "this sink uses Neo4j's HTTP interface. Give its address, such as http://HOST:7474. It is derived "
        "only from bolt://, neo4j:// and their +s forms with the port 7687");
  if (!tls && !encrypted) return fmt::format("http://{}:7474", host);
  return fmt::format("https://{}:{}", host, host.ends_with(".neo4j.io") ? 443 : 7473);
}

/// The status is sent before the first row, so a transaction that is rolled back can have 202, too.
Status outcome_of(const http::Response& response) {
  constexpr size_t kReasonBytesMax = 2000;
  const Result<serde::Json> answer =
      serde::parse_json(response.body, {.bytes_max = 64 << 20, .values_max = 10'000'000});
  const serde::Json* errors = answer ? serde::find_member(*answer, "errors") : nullptr;
  if (errors == nullptr || errors->empty()) {
    if (response.status != 202)
      return status_error(
          response.status,
          "not a response of the Query API, which needs Neo4j 5.26 or later: " + status_text(response));
    // The bookmark is written after the commit.
    if (answer && serde::find_member(*answer, "bookmarks") != nullptr) return {};
    return answer.code() == ErrorCode::limit_exceeded
               ? answer.error()
               : connect::unavailable("the answer of Neo4j is incomplete");
  }
  const std::string code = serde::text_member(errors->front(), "code");
  const std::string reason = serde::text_member(errors->front(), "message");
  std::string message = code + ": " + reason.substr(0, kReasonBytesMax);
  const auto is_code = [&](std::string_view end) { return code.ends_with(end); };
  // Two faults of a value have general codes: a wrong type for date() and the like, and a text too long for an index.
  if (std::ranges::any_of(kCodesOfValues, is_code) || reason.starts_with("Invalid call signature") ||
      reason.contains("too large to index"))
    return Error(ErrorCode::invalid_record, std::move(message));
  if (!code.starts_with("Neo.ClientError.") || std::ranges::any_of(kCodesThatPass, is_code))
    return connect::unavailable(std::move(message));
  return status_error(response.status, std::move(message));
}

Result<http::Response> commit(HttpCaller& database, std::string_view statement, std::string_view events) {
  http::ClientRequest request{.method = "POST",
                              .body = fmt::format(R"({{"statement":{},"parameters":{{"events":{}{}]}}}}}})",
                                                  json_quoted(statement), kListStart, events),
                              .content_type = "application/vnd.neo4j.query"};
  TRY_ASSIGN(http::Response response, database.send(std::move(request)));
  TRY(outcome_of(response));
  return response;
}

}  // namespace

Result<HttpCaller::Config> database_config(const service::Options& options, connect::Context& context) {
  HttpCaller::Config config{.client = {.timeout_ms = options.number("neo4j.request.timeout.ms")},
                            .headers = {{"accept", "application/json"}},
                            .retries = options.number("neo4j.max-retry-attempts"),
                            .backoff_ms = 100};
  config.delay_of = [](const http::Response& response) {
    const Status outcome = outcome_of(response);
    return !outcome && connect::is_transient(outcome.error()) ? outcome.error().message : "";
  };
  for (const std::string& uri : options.list("neo4j.uri")) {
    TRY_ASSIGN(const std::string address, http_address(uri, options.flag("neo4j.security.encrypted")));
    config.servers.push_back(
        fmt::format("{}/db/{}/query/v2", address, http::percent_encode(options.text("neo4j.database"))));
  }
  if (config.servers.empty()) return connect::wrong_setting("neo4j.uri", "an address is required");
  if (const std::string file = options.text("neo4j.security.cert-files"); !file.empty()) {
    const Result<std::string> path = context.allowed_path(file);
    if (!path) return connect::wrong_setting("neo4j.security.cert-files", path.error().message);
    config.client.tls.truststore_location = *path;
  }
  const std::string user = options.text("neo4j.authentication.basic.username");
  if (options.text("neo4j.authentication.type") == "BASIC" && !user.empty())
    config.client.credentials = {http::Credentials::Kind::basic, user,
                                 options.text("neo4j.authentication.basic.password")};
  return config;
}

Status run(HttpCaller& database, std::string_view statement, std::string_view events) {
  TRY(commit(database, statement, events));
  return {};
}

Result<int64_t> run_for_number(HttpCaller& database, std::string_view statement, std::string_view events) {
  TRY_ASSIGN(const http::Response response, commit(database, statement, events));
  const serde::Json answer = serde::parse_json_or_null(response.body);
  const serde::Json* value = &serde::member(serde::member(answer, "data"), "values");
  while (value->is_array() && !value->empty()) value = &value->front();
  if (!value->is_number_integer()) return Error(ErrorCode::parse_error, "the answer of Neo4j has no number");
  return value->get<int64_t>();
}

}  // namespace millrace::connectors::neo4j
