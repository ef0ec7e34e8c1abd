// The audit log: logins, denied operations and administrative changes, each as one JSON object on one line of
// the logger "audit" (docs/operating/authorization.md). Strings from clients are escaped and cut. Each kind of event
// has its own rate limit, so that a flood of denials hides no change.
//
// Not thread-safe: use one AuditLog on each event loop. Never pass a secret.
#pragma once

#include <array>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "base/error.h"
#include "base/monitoring/trace.h"
#include "security/acls/acl.h"

namespace millrace::security {

class AuditLog {
 public:
  /// The client that caused an event.
  struct Actor {
    std::string_view principal{};  // for a failed login: the name that the client claimed, if any
    std::string_view host{};
    std::string_view listener{};
  };

  /// Logs nothing.
  AuditLog() : AuditLog(Trace()) {}
  explicit AuditLog(const Trace& trace);

  /// `mechanism` is the SASL mechanism, or "SSL" for a client certificate.
  void login(int64_t mono_ms, const Actor& actor, std::string_view mechanism);
  void failed_login(int64_t mono_ms, const Actor& actor, std::string_view mechanism, std::string_view reason);
  void denial(int64_t mono_ms, const Actor& actor, std::string_view api, Operation operation,
              Resource resource);
  /// An authorized request to change `subject`, such as "topic orders", ended with `result`.
  void change(int64_t mono_ms, const Actor& actor, std::string_view api, std::string_view subject,
              ErrorCode result);

 private:
  enum class Event : uint8_t { login, failed_login, denial, change, failed_change };
  using Fields = std::initializer_list<std::pair<std::string_view, std::string_view>>;
  void write(Event event, int64_t mono_ms, const Actor& actor, Fields fields);

  Trace trace_;
  std::array<TraceLimit, 5> limits_;  // by Event
};

}  // namespace millrace::security
