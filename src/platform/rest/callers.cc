#include "platform/rest/callers.h"

#include "platform/rest/errors.h"

namespace millrace::rest {
namespace {

constexpr int64_t kCallerIdleMs = 300'000;

}  // namespace

Caller::Caller(std::unique_ptr<blocking::Session> session, registry::ClientConfig schemas,
               client::ProducerOptions producer)
    : session_(std::move(session)), schemas_(std::move(schemas)) {
  producer.seed = static_cast<uint64_t>(session_->wall_ms());
  sender_ = std::make_unique<Sender>(session_->client(), std::move(producer));
}

Caller::~Caller() {
  stop_sending();
}

void Caller::stop_sending() {
  session_->on_loop([this] { sender_.reset(); });
}

void Caller::send(Shipment shipment) {
  // The reference keeps the table from dropping a caller whose records are in flight.
  shipment.done = [self = shared_from_this(), done = std::move(shipment.done)](Result<Deliveries> result) {
    done(std::move(result));
  };
  session_->client().loop().post([this, kept = std::move(shipment)]() mutable {
    Shipment taken = std::move(kept);
    if (sender_) sender_->send(std::move(taken));
  });
}

Callers::~Callers() {
  for (auto& [key, slot] : slots_) slot.caller->stop_sending();
}

Result<std::unique_ptr<blocking::Session>> Callers::open(const http::Credentials& credentials,
                                                         std::shared_ptr<const std::string> token) const {
  using security::SaslMechanism;
  if (!config_.forwards_logins) return root_.sibling();
  if (credentials.kind == http::Credentials::Kind::bearer)
    return root_.with_login({.mechanism = SaslMechanism::oauthbearer,
                             .bearer_token = [token]() -> Result<std::string> { return *token; }});
  const SaslMechanism mechanism = config_.brokers.login->mechanism;
  if (credentials.kind != http::Credentials::Kind::basic || mechanism == SaslMechanism::oauthbearer)
    return problem(Problem::authentication,
                   "the proxy cannot log in at the brokers with this kind of credentials");
  return root_.with_login({mechanism, credentials.user, credentials.secret});
}

Result<std::shared_ptr<Caller>> Callers::of(const http::Request& request) {
  const http::Credentials login =
      config_.forwards_logins ? request.credentials : config_.schemas.http.credentials;
  const std::tuple key{login.kind, login.user, login.secret};
  const std::lock_guard lock(mutex_);
  if (cancelled_) return Error(ErrorCode::cancelled, "the proxy is stopping");
  auto slot = slots_.find(key);
  if (slot == slots_.end()) {
    if (std::ssize(slots_) >= config_.callers_max) {
      int64_t oldest_ms = INT64_MAX;
      for (const auto& [other_key, other] : slots_) {
        if (other.caller.use_count() == 1) oldest_ms = std::min(oldest_ms, other.used_ms);
      }
      if (oldest_ms == INT64_MAX)
        return problem(Problem::overloaded, "too many users at once (client.logins.max)");
      drop_unused_since(oldest_ms);
    }
    TRY_ASSIGN(auto session, open(login, std::make_shared<std::string>(login.secret)));
    registry::ClientConfig schemas = config_.schemas;
    schemas.http.credentials = login;
    slot =
        slots_
            .emplace(key,
                     Slot{std::make_shared<Caller>(std::move(session), std::move(schemas), config_.producer)})
            .first;
  }
  slot->second.used_ms = root_.mono_ms();
  return slot->second.caller;
}

void Callers::drop_unused_since(int64_t ms) {
  std::erase_if(slots_, [ms](const auto& slot) {
    return slot.second.used_ms <= ms && slot.second.caller.use_count() == 1;
  });
}

void Callers::expire() {
  const std::lock_guard lock(mutex_);
  drop_unused_since(root_.mono_ms() - kCallerIdleMs);
}

void Callers::cancel() {
  const std::lock_guard lock(mutex_);
  cancelled_ = true;
  for (auto& [key, slot] : slots_) slot.caller->session().cancel();
}

}  // namespace millrace::rest
