#include "server/logins/http_logins.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "broker/cluster/login_credentials.h"
#include "platform/service/callers.h"

namespace millrace::server {
namespace {

using security::SaslMechanism;

constexpr int64_t kTrialLoginMs = 5'000;

/// `token` has been verified.
Result<http::Identity> identity_in_token(std::string_view token) {
  take_until(token, '.');
  const Bytes payload =
      security::from_base64(take_until(token, '.'), security::Base64::url).value_or(Bytes());
  auto claims = nlohmann::json::parse(std::string(as_text(payload)), nullptr, false);
  if (!claims.is_object() || !claims["sub"].is_string())
    return Error(ErrorCode::permission_denied, "the token has no claim sub");
  http::Identity identity{security::Principal::user(claims["sub"].get<std::string>())};
  if (claims["exp"].is_number())
    identity.expiry_ms = static_cast<int64_t>(std::clamp(claims["exp"].get<double>(), 0.0, 1e11) * 1000);
  return identity;
}

}  // namespace

Result<http::Identity> authenticate_in_node(const http::Credentials& caller,
                                            const std::vector<link::SaslListener>& listeners,
                                            const broker::BrokerConfig& config, const meta::Image& image,
                                            int64_t wall_ms) {
  const bool bearer = caller.kind == http::Credentials::Kind::bearer;
  const std::string message = bearer ? fmt::format("n,,\1auth=Bearer {}\1\1", caller.secret)
                                     : fmt::format("{0}{1}{0}{2}", '\0', caller.user, caller.secret);
  const broker::LoginCredentials users(
      config, config.advertised.empty() ? "" : config.advertised.front().name,
      // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): used only in this call
      [&]() -> const meta::Image& { return image; });
  security::SaslStep step{.reason = "no client listener has OAUTHBEARER"};
  const auto attempt = [&](const security::MechanismConfig& mechanism) {
    if (step.kind != security::SaslStep::Kind::success &&
        mechanism.mechanism == (bearer ? SaslMechanism::oauthbearer : SaslMechanism::plain))
      step = security::SaslServer(mechanism, users, "").step(message, wall_ms);
  };
  for (const link::SaslListener& listener : listeners) {
    if (std::ranges::count(config.advertised, listener.name, &meta::Endpoint::name) > 0)
      std::ranges::for_each(listener.mechanisms, attempt);
  }
  attempt({SaslMechanism::plain});
  if (step.kind == security::SaslStep::Kind::slow) step = step.finish();
  if (step.kind != security::SaslStep::Kind::success) return Error(ErrorCode::permission_denied, step.reason);
  return http::Identity{step.principal, step.expiry_ms};
}

http::Authenticator broker_authenticator(client::ClientProperties brokers) {
  brokers.client_id = "millrace-http-login";
  return [brokers](const http::Credentials& caller) -> Result<http::Identity> {
    // Opened for each check, so that it reads renewed certificates.
    TRY_ASSIGN(const auto root, blocking::Session::open(brokers, kTrialLoginMs));
    const auto session = service::log_in(*root, caller);
    if (session.code() == ErrorCode::sasl_authentication_failed)
      return Error(ErrorCode::permission_denied, "the broker refused the credentials");
    if (!session.ok()) return Error(ErrorCode::io_error, session.error().message);
    if (caller.kind == http::Credentials::Kind::bearer) return identity_in_token(caller.secret);
    return http::Identity{security::Principal::user(caller.user)};
  };
}

}  // namespace millrace::server
