#include "server/logins/http_logins.h"

#include <algorithm>
#include <future>
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "broker/cluster/login_credentials.h"
#include "client/addresses.h"
#include "io/posix_clock.h"
#include "io/posix_random.h"
#include "link/broker_link.h"
#include "link/client_session.h"
#include "millrace/version.h"
#include "net/tcp_network.h"
#include "net/tls_context.h"
#include "platform/service/caller_logins.h"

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

class TrialLogins {
 public:
  explicit TrialLogins(client::ClientProperties brokers) : brokers_(std::move(brokers)) { loop_.start(); }

  Result<http::Identity> check(const http::Credentials& caller) {
    net::TcpOptions options;
    if (brokers_.tls) {
      TRY_ASSIGN(options.tls_client, net::TlsContext::load(*brokers_.tls, net::TlsRole::client));
    }
    net::TcpNetwork network(loop_, options);
    const SaslMechanism own = brokers_.login ? brokers_.login->mechanism : SaslMechanism::scram_sha_512;
    for (const security::LoginConfig& login :
         service::logins_of_caller(caller, own, brokers_.tls.has_value())) {
      const Status outcome = at_any_broker(network, login);
      if (outcome.ok() && login.mechanism == SaslMechanism::oauthbearer)
        return identity_in_token(caller.secret);
      if (outcome.ok()) return http::Identity{security::Principal::user(caller.user)};
      if (outcome.code() != ErrorCode::sasl_authentication_failed &&
          outcome.code() != ErrorCode::unsupported_sasl_mechanism)
        return Error(ErrorCode::io_error, outcome.error().message);
    }
    return Error(ErrorCode::permission_denied, "the broker refused the credentials");
  }

 private:
  Status at_any_broker(io::Network& network, const security::LoginConfig& login) {
    TRY_ASSIGN(const std::vector<io::Endpoint> addresses, client::parse_bootstrap(brokers_.bootstrap));
    Status outcome = ErrorCode::closed;
    const size_t first = last_reached_;
    for (size_t i = first; i < first + addresses.size(); ++i) {
      outcome = at_broker(network, addresses[i % addresses.size()], login);
      if (!outcome.ok() && !link::is_login_error(outcome.code())) continue;
      last_reached_ = i % addresses.size();
      break;
    }
    return outcome;
  }

  Status at_broker(io::Network& network, const io::Endpoint& address, const security::LoginConfig& login) {
    const link::BrokerLink::Options options{
        .client_id = "millrace-http-login",
        .connect_timeout_ms = kTrialLoginMs,
        .negotiation = link::BrokerLink::Negotiation{std::string(kVersion), kTrialLoginMs},
        .login = std::make_shared<security::ClientLogin>(login,
                                                         [this](MutableByteView out) { random_.fill(out); })};
    const auto done = std::make_shared<std::promise<Status>>();
    std::future<Status> outcome = done->get_future();
    loop_.post([&, done] {
      const auto trial = std::make_shared<link::BrokerLink>(loop_, network, clock_, address, options);
      trial->when_ready([this, trial, done](const Status& status) {
        loop_.post([trial, done, status] {
          trial->close();
          done->set_value(status);
        });
      });
    });
    return outcome.get();
  }

  const client::ClientProperties brokers_;
  io::PosixClock clock_;
  io::PosixRandom random_;
  std::atomic<size_t> last_reached_{0};
  net::LoopThread loop_{{"http-login", 0}};
};

}  // namespace

Result<http::Identity> authenticate_in_node(const http::Credentials& caller,
                                            const std::vector<link::SaslListener>& listeners,
                                            const broker::BrokerConfig& config, const meta::Image& image,
                                            int64_t wall_ms) {
  const bool bearer = caller.kind == http::Credentials::Kind::bearer;
  const std::string message = bearer ? fmt::format("n,,\1auth=Bearer {}\1\1", caller.secret)
                                     : fmt::format("{0}{1}{0}{2}", '\0', caller.user, caller.secret);
  const broker::LoginCredentials users(config,
                                       config.advertised.empty() ? "" : config.advertised.front().name,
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
  return [logins = std::make_shared<TrialLogins>(std::move(brokers))](const http::Credentials& caller) {
    return logins->check(caller);
  };
}

}  // namespace millrace::server
