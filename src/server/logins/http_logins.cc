#include "server/logins/http_logins.h"

#include <algorithm>

#include "base/strings/text.h"
#include "broker/cluster/login_credentials.h"

namespace millrace::server {

Result<http::Identity> authenticate_in_node(const http::Credentials& caller,
                                            const std::vector<link::SaslListener>& listeners,
                                            const broker::BrokerConfig& config, const meta::Image& image,
                                            int64_t wall_ms) {
  using security::SaslMechanism;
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
  if (caller.realm == http::kMetricsRealm && config.authorizer.enabled) {
    // The last entry is the peer of this process, so it needs no signature.
    const size_t comma = caller.forwarded_for.rfind(',');
    std::string_view last = std::string_view(caller.forwarded_for).substr(comma + 1);
    security::Authorizer rights(config.authorizer, step.principal.text, {std::string(take_until(last, '/'))},
                                step.principal.groups);
    if ((rights.permitted(image.acls(), security::Resource::cluster()) &
         security::bit_of(security::Operation::describe_configs)) == 0)
      return ErrorCode::cluster_authorization_failed;
  }
  return http::Identity{step.principal, step.expiry_ms};
}

}  // namespace millrace::server
