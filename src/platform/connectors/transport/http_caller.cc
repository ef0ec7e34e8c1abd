#include "platform/connectors/transport/http_caller.h"

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/http/syntax.h"

namespace millrace::connectors {
namespace {

/// A refusal may quote the request, and it goes into the status, the log and dead letters. The worker hides only whole
/// settings, so it would miss the value of one header, and a token.
void hide_logins(const HttpCaller::Config& config, std::string token, std::string& body) {
  constexpr size_t kSecretBytesMin = 6;
  const http::Credentials& login = config.client.credentials;
  std::vector<std::string> values{std::move(token), basic_login(login.user, login.secret)};
  for (const auto& [name, value] : config.headers) {
    if (name != "accept" && name != "content-type") values.push_back(value);
  }
  for (std::string_view secret : values) {
    secret.remove_prefix(secret.rfind(' ') + 1);  // the scheme, such as Bearer
    if (secret.size() < kSecretBytesMin) continue;
    for (size_t at = 0; (at = body.find(secret, at)) != std::string::npos; at += secret.size())
      body.replace(at, secret.size(), secret.size(), '*');
  }
}

}  // namespace

std::string origin_of(std::string_view url) {
  const std::string lower = lower_case(url);
  std::string_view host = lower;
  const bool tls = take_prefix(host, "https://");
  if (!tls && !take_prefix(host, "http://")) return {};
  host = host.substr(0, host.find_first_of("/?#"));
  host.remove_prefix(host.find('@') + 1);
  if (host.ends_with(tls ? ":443" : ":80")) host = host.substr(0, host.rfind(':'));
  if (host.empty() ||
      !std::ranges::all_of(host, [](char c) { return http::is_alphanumeric_or(c, ".-_:[]%"); }))
    return {};
  return std::string(tls ? "https://" : "http://").append(host);
}

std::string status_text(const http::Response& response) {
  constexpr size_t kShownBytes = 500;
  if (response.status / 100 == 3)
    return fmt::format("HTTP {}: redirects are not followed; use the final URL", response.status);
  const std::string_view body = trim(response.body).substr(0, kShownBytes);
  return fmt::format("HTTP {}{}", response.status, body.empty() ? "" : ": " + json_quoted(body));
}

Error status_error(int64_t status, std::string message) {
  if (is_transient_status(status)) return connect::unavailable(std::move(message));
  return {status == 401 || status == 403 ? ErrorCode::permission_denied : ErrorCode::invalid_request,
          std::move(message)};
}

void HttpCaller::Config::use_short_timeout() {
  client.timeout_ms = 3000;
  retries = backoff_ms = 0;
}

HttpCaller::HttpCaller(Config config, connect::Context& context)
    : config_(std::move(config)), context_(context), client_(config_.client) {
  if (config_.grant) tokens_.emplace(*config_.grant, context);
}

Result<http::Response> HttpCaller::send(http::ClientRequest request) {
  constexpr int64_t kRetryAfterSecondsMax = 60;
  const std::string given_url = request.url;
  request.cancelled = &context_.stopping();
  request.headers.insert(request.headers.end(), config_.headers.begin(), config_.headers.end());
  for (int64_t attempt = 0;; ++attempt, ++server_) {
    if (!config_.servers.empty()) request.url = config_.servers[server_ % config_.servers.size()] + given_url;
    const Result<std::string> login = log_in();
    const auto send = [&] { return tokens_ ? tokens_->send(client_, request) : client_.send(request); };
    Result<http::Response> response = login ? send() : login.error();
    if (response.code() == ErrorCode::limit_exceeded) return response;
    if (!response) {
      Error error = login ? transport_error(response.error(), origin_of(request.url)) : login.error();
      if (!connect::is_transient(error)) return error;
      TRY(wait_to_repeat(attempt, std::move(error)));
      continue;
    }
    if (response->status / 100 != 2)
      hide_logins(config_, tokens_ ? tokens_->granted(config_.grant->token_member) : "", response->body);
    const std::string delay = config_.delay_of                        ? config_.delay_of(*response)
                              : is_transient_status(response->status) ? status_text(*response)
                                                                      : "";
    if (delay.empty()) return response;
    const int64_t seconds =
        parse_integer(http::find_field(response->headers, "retry-after").value_or(""), 0).value_or(0);
    const int64_t least_ms = config_.retries > 0 ? std::min(seconds, kRetryAfterSecondsMax) * 1000 : 0;
    Status waited =
        wait_to_repeat(attempt, connect::unavailable(origin_of(request.url) + ": " + delay), least_ms);
    if (!waited) return context_.stopping() ? waited.error() : std::move(response);
  }
}

Status HttpCaller::wait_to_repeat(int64_t attempt, Error why, int64_t least_ms) {
  if (attempt >= std::max(config_.retries, std::ssize(config_.servers) - 1)) return why;
  context_.wait_to_retry(
      "waiting: " + why.message,
      std::max(least_ms, backoff_ms(config_.backoff_ms, config_.backoff_grows ? attempt : 0)));
  return context_.stopping() ? std::move(why) : Status();
}

Result<std::string> HttpCaller::log_in(std::string_view member) {
  if (tokens_) TRY(tokens_->token(client_));
  return tokens_ && !member.empty() ? tokens_->granted(member) : "";
}

}  // namespace millrace::connectors
