#include "link/login_gate.h"

#include "link/server_login.h"

namespace millrace::link {
namespace {

constexpr int64_t kLoginGraceMs = 1'000;  // a younger connection is not closed to make room

Counter& login_counter(MetricsRegistry& metrics, const SaslListener& listener, const char* result) {
  return metrics.counter("millrace_sasl_logins_total",
                         "SASL logins; dropped ones were ended by a timeout or a limit.",
                         {{"listener", listener.name}, {"result", result}});
}

}  // namespace

LoginGate::LoginGate(const SaslListener& listener, std::unique_ptr<const security::Credentials> credentials,
                     const io::Clock& clock, io::Random& random, MetricsRegistry& metrics, const Trace& trace)
    : listener_(listener),
      credentials_(std::move(credentials)),
      clock_(clock),
      random_(random),
      audit_(trace),
      succeeded_(login_counter(metrics, listener, "ok")),
      failed_(login_counter(metrics, listener, "failed")),
      dropped_(login_counter(metrics, listener, "dropped")),
      renewed_(metrics.counter("millrace_sasl_reauthentications_total", "Successful re-authentications.",
                               {{"listener", listener.name}})),
      expired_(metrics.counter("millrace_sasl_expired_sessions_total",
                               "Connections closed for a request after the end of their SASL session.",
                               {{"listener", listener.name}})) {}

bool LoginGate::make_room() {
  if (pending_.size() < listener_.pending_max) return true;
  ServerLogin& oldest = *pending_.begin()->second;
  if (clock_.now().mono_ms - oldest.connected_ms() < kLoginGraceMs) {
    dropped_.add();
    return false;
  }
  oldest.drop("too many connections have not logged in (max.connections.unauthenticated)");
  return true;
}

}  // namespace millrace::link
