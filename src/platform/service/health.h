// Whether a service works, and if not, why. Anybody may ask, so a reason names no user, schema or statement.
#pragma once

#include "client/session.h"
#include "platform/http/server.h"

namespace millrace::service {

struct Health {
  enum class State : uint8_t {
    starting,
    serving,
    degraded,  ///< refuses some requests until an administrator acts; a restart does not help
    unavailable,
  };
  State state = State::serving;
  std::string reason{};  ///< empty while it is serving

  bool works() const { return state == State::serving || state == State::degraded; }
};

/// Asks any broker for its metadata, and fails after three seconds. On the session's loop.
void probe_brokers(client::Session& session, client::Done<wire::MetadataResponse> done);

/// Health checks that overlap share one request to the brokers. Copies of a probe share it, too.
class BrokerProbe {
 public:
  using Done = std::function<void(const Status&)>;

  /// Does not block; `done` runs on the loop of `session`, which must always be the same one. Errors:
  /// limit_exceeded (too many checks wait), and those of probe_brokers().
  void run(client::Session& session, Done done) const;

 private:
  std::shared_ptr<std::vector<Done>> waiting_ = std::make_shared<std::vector<Done>>();  // on the loop
};

/// Adds GET /health, without a login: 200 or 503, and {"status": ..., "reason": ...} as a node answers it.
/// Both functions run on the server's thread and must not block.
/// `brokers` is called if the service works. It returns the session with which the service must reach a broker to
/// be healthy, or null.
void add_health_route(
    http::Api& api, std::function<Health()> health,
    std::function<client::Session*()> brokers = [] { return nullptr; });

}  // namespace millrace::service
