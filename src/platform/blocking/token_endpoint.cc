#include "platform/blocking/token_endpoint.h"

#include <fmt/format.h>

#include <mutex>
#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "io/background_call.h"
#include "io/posix_clock.h"
#include "platform/aws/credentials.h"
#include "platform/aws/msk_token.h"
#include "platform/http/client.h"

namespace millrace::blocking {
namespace {

constexpr int64_t kTokenSecondsIfUnknown = 60;
constexpr int64_t kTokenSecondsMax = 86'400;
constexpr int64_t kTokenRetryMs = 1'000;

struct FetchedToken {
  Result<std::string> token;
  int64_t stale_ms = 0;  // on the monotonic clock
};

FetchedToken fetch_token(const security::TokenEndpoint& endpoint) {
  const auto failed = [](ErrorCode code, const std::string& why) {
    return FetchedToken{Error(code, "sasl.oauthbearer.token.endpoint.url: " + why),
                        io::PosixClock().now().mono_ms + kTokenRetryMs};
  };
  const int64_t asked_ms = io::PosixClock().now().mono_ms;
  const auto encoded = [&](const std::string& text) {
    return endpoint.url_encodes_login ? http::percent_encode(text) : text;
  };
  const http::Client client({.tls = {.truststore_location = endpoint.ca_location},
                             .credentials = {http::Credentials::Kind::basic, encoded(endpoint.client_id),
                                             encoded(endpoint.client_secret)},
                             .timeout_ms = 10'000,
                             .body_bytes_max = 1 << 20,
                             .use_proxy = true});
  const std::string scope = endpoint.scope.empty() ? "" : "&scope=" + http::percent_encode(endpoint.scope);
  const Result<http::Response> response = client.send({.method = "POST",
                                                       .url = endpoint.url,
                                                       .body = "grant_type=client_credentials" + scope,
                                                       .content_type = "application/x-www-form-urlencoded"});
  if (!response) return failed(ErrorCode::timed_out, response.error().message);
  nlohmann::json answer = nlohmann::json::parse(response->body, nullptr, false);
  if (!answer.is_object()) answer = nlohmann::json::object();
  if (response->status != 200 || !answer["access_token"].is_string()) {
    const bool is_transient = response->status >= 500 || response->status == 429;
    return failed(
        is_transient ? ErrorCode::timed_out : ErrorCode::sasl_authentication_failed,
        fmt::format("it has returned no token: HTTP {} {}", response->status,
                    answer["error"].is_string() ? bounded_text(answer["error"].get<std::string>()) : ""));
  }
  const int64_t seconds =
      answer["expires_in"].is_number_integer() ? answer["expires_in"].get<int64_t>() : kTokenSecondsIfUnknown;
  return {answer["access_token"].get<std::string>(),
          std::max(asked_ms + std::clamp<int64_t>(seconds, 0, kTokenSecondsMax) * 500,
                   io::PosixClock().now().mono_ms + kTokenRetryMs)};
}

// The key is kept for long, but a token only briefly: MSK ends a session when its token or its key expires.
FetchedToken sign_token(aws::Credentials& credentials, const std::string& region) {
  const Trace silent;
  const Result<aws::AccessKey> key = credentials.key({silent, io::PosixClock().now().wall_ms});
  const Now now = io::PosixClock().now();
  if (key) return {aws::msk_token(region, *key, now.wall_ms), now.mono_ms + kTokenRetryMs};
  return {
      Error(key.code() == ErrorCode::closed ? ErrorCode::timed_out : ErrorCode::sasl_authentication_failed,
            "the login with IAM has failed: " + key.error().message),
      now.mono_ms + kTokenRetryMs};
}

class EndpointTokens {
 public:
  /// `fetch` runs on another thread, one call at a time.
  explicit EndpointTokens(std::function<FetchedToken()> fetch) : fetch_(std::move(fetch)) {}

  Result<std::string> current() {
    const std::lock_guard lock(mutex_);
    const Result<FetchedToken>* fetched = call_ ? call_->result() : nullptr;
    if (call_ && fetched == nullptr) return security::kCredentialsPending;
    if (fetched != nullptr && fetched->ok() && io::PosixClock().now().mono_ms < (*fetched)->stale_ms)
      return (*fetched)->token;
    call_.emplace([fetch = fetch_](const std::stop_token&) { return Result<FetchedToken>(fetch()); });
    return security::kCredentialsPending;
  }

 private:
  const std::function<FetchedToken()> fetch_;
  std::mutex mutex_;
  std::optional<io::BackgroundCall<FetchedToken>> call_;
};

}  // namespace

std::function<Result<std::string>()> tokens_from(security::TokenEndpoint endpoint) {
  return std::bind_front(&EndpointTokens::current,
                         std::make_shared<EndpointTokens>(std::bind_front(fetch_token, std::move(endpoint))));
}

Result<std::function<Result<std::string>()>> tokens_from(const security::IamLogin& login,
                                                         std::string_view bootstrap) {
  using Source = aws::CredentialsConfig::Source;
  TRY_ASSIGN(const std::string region, aws::msk_region(bootstrap));
  const auto credentials = std::make_shared<aws::Credentials>(
      aws::CredentialsConfig{.source = login.profile.empty() ? Source::any : Source::profile,
                             .role = {login.role_arn, login.role_session_name, login.role_external_id},
                             .region = login.sts_region.empty() ? region : login.sts_region,
                             .profile = login.profile});
  const auto tokens =
      std::make_shared<EndpointTokens>([credentials, region] { return sign_token(*credentials, region); });
  return std::function<Result<std::string>()>(std::bind_front(&EndpointTokens::current, tokens));
}

Result<std::string> one_token_from(const security::TokenEndpoint& endpoint) {
  return fetch_token(endpoint).token;
}

}  // namespace millrace::blocking
