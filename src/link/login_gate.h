// The state that the logins of one SASL listener share on one loop: settings, credentials, the audit log, and
// the connections that have not logged in yet, whose number is limited.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/monitoring/metrics.h"
#include "io/clock.h"
#include "io/random.h"
#include "security/acls/audit_log.h"
#include "security/sasl/sasl_server.h"

namespace millrace::link {

class ServerLogin;

struct SaslListener {
  std::string name{};
  std::vector<security::MechanismConfig> mechanisms{};
  size_t frame_bytes_max = 65000;  // sasl.server.max.receive.size
  int64_t timeout_ms = 10'000;     // sasl.login.timeout.ms
  int64_t failure_delay_ms = 100;  // connection.failed.authentication.delay.ms
  size_t pending_max = 2000;       // one loop's share of max.connections.unauthenticated
  /// Runs slow work on another thread. False: too much is waiting, and the work is dropped. Thread-safe.
  std::function<bool(std::function<void()>)> offload{};
};

class LoginGate {
 public:
  /// `listener` must outlive the gate, and the gate its connections.
  LoginGate(const SaslListener& listener, std::unique_ptr<const security::Credentials> credentials,
            const io::Clock& clock, io::Random& random, MetricsRegistry& metrics, const Trace& trace);

  const SaslListener& listener() const { return listener_; }
  /// Whether another connection may start its login. At the limit this closes the oldest pending connection,
  /// unless it is very new: silent peers then cannot occupy all places, and a burst of logins still completes.
  bool make_room();

 private:
  friend class ServerLogin;

  const SaslListener& listener_;
  const std::unique_ptr<const security::Credentials> credentials_;
  const io::Clock& clock_;
  io::Random& random_;
  security::AuditLog audit_;
  Counter& succeeded_;
  Counter& failed_;
  Counter& dropped_;
  Counter& renewed_;
  Counter& expired_;
  std::map<uint64_t, ServerLogin*> pending_;  // by connection id, so the oldest is first
};

}  // namespace millrace::link
