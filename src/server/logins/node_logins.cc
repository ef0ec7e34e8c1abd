#include "server/logins/node_logins.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "net/kerberos.h"

namespace millrace::server {
namespace {

constexpr size_t kPasswordChecksWaitingMax = 256;
constexpr size_t kLoopsPerLoginThread = 4;

// A salt is the same on all nodes and after a restart, so each node derives its salted password only once.
void derive_scram_users(security::MechanismConfig& config, std::string_view cluster_id) {
  const auto scram = scram_of(config.mechanism);
  if (!scram) return;
  for (const auto& [user, password] : std::exchange(config.plain_users, {})) {
    Bytes salt = security::hmac(hash_of(*scram), as_bytes(cluster_id), as_bytes(user));
    salt.resize(security::kScramSaltBytes);
    config.scram_users[user] =
        credential_of_password(*scram, password, salt, security::kScramIterationsDefault);
  }
}

Status attach_verifier(link::SaslListener& listener, const OauthSettings& oauth, MetricsRegistry& metrics,
                       const Trace& trace) {
  const auto verifier = std::make_shared<TokenVerifier>(oauth, trace);
  TRY(verifier->start());
  for (security::MechanismConfig& mechanism : listener.mechanisms)
    mechanism.verify_token = [verifier](std::string_view token, int64_t wall_ms) {
      return verifier->verify(token, wall_ms);
    };
  metrics.gauge("millrace_jwks_refresh_failing",
                "1 if the identity provider's keys could not be read at the last attempt.",
                [verifier, name = listener.name](MetricsRegistry::Samples& s) {
                  s.push_back({{{"listener", name}}, verifier->failing() ? 1.0 : 0.0});
                });
  return {};
}

}  // namespace

Status NodeLogins::start(const ServerConfig& config, size_t loops, io::Random& random,
                         MetricsRegistry& metrics, const Trace& trace) {
  TRY_ASSIGN(SaslSettings settings, read_sasl_settings(config));
  if (settings.node_login && settings.node_login->mechanism == security::SaslMechanism::gssapi)
    TRY(net::log_in_by_kerberos(*settings.node_login));
  if (settings.node_login)
    node_login_ = std::make_shared<security::ClientLogin>(
        *settings.node_login, [&random](MutableByteView out) { random.fill(out); });
  for (const SaslSettings::OfListener& given : settings.listeners) {
    const auto number = [&](std::string_view key) {
      return std::strtoll(config.listener_value(given.name, key)->c_str(), nullptr, 10);
    };
    link::SaslListener& listener = listeners_.emplace_back();
    listener.name = given.name;
    listener.mechanisms = given.mechanisms;
    listener.frame_bytes_max = static_cast<size_t>(number("sasl.server.max.receive.size"));
    listener.timeout_ms = number("sasl.login.timeout.ms");
    listener.failure_delay_ms = number("connection.failed.authentication.delay.ms");
    listener.pending_max =
        std::max<size_t>(static_cast<size_t>(number("max.connections.unauthenticated")) / loops, 1);
    pools_.push_back(std::make_unique<io::WorkerPool>(loops / kLoopsPerLoginThread, "login"));
    listener.offload = [pool = pools_.back().get()](std::function<void()> work) {
      return pool->queued() < kPasswordChecksWaitingMax && pool->offer(work);
    };
    for (security::MechanismConfig& mechanism : listener.mechanisms) {
      derive_scram_users(mechanism, config.cluster_id.value_or(""));
      if (mechanism.mechanism == security::SaslMechanism::gssapi)
        TRY(net::accept_kerberos(mechanism, given.kerberos->config, given.kerberos->names));
    }
    if (given.oauth) TRY(attach_verifier(listener, *given.oauth, metrics, trace));
  }
  return {};
}

}  // namespace millrace::server
