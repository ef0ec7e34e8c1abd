#include "platform/service/broker_authenticator.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "client/admin/topics/configs.h"
#include "platform/service/callers.h"
#include "security/crypto.h"

namespace millrace::service {
namespace {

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

/// The authorized operations of KIP-430 would need Describe on the cluster, too.
Status check_describes_configs(blocking::Session& session) {
  TRY(client::describe_configs(session, {.broker_default = true}, {"log.retention.ms"}));
  return {};
}

}  // namespace

http::Authenticator broker_authenticator(client::ClientProperties brokers) {
  brokers.client_id = "millrace-http-login";
  return [brokers](const http::Credentials& caller) -> Result<http::Identity> {
    // Opened for each check, so that it reads renewed certificates.
    TRY_ASSIGN(const auto root, blocking::Session::open(brokers, kTrialLoginMs));
    const auto session = log_in(*root, caller);
    if (session.code() == ErrorCode::sasl_authentication_failed)
      return Error(ErrorCode::permission_denied, "the broker refused the credentials");
    if (!session.ok()) return Error(ErrorCode::io_error, session.error().message);
    if (caller.realm == http::kMetricsRealm) TRY(check_describes_configs(**session));
    if (caller.kind == http::Credentials::Kind::bearer) return identity_in_token(caller.secret);
    return http::Identity{security::Principal::user(caller.user)};
  };
}

}  // namespace millrace::service
