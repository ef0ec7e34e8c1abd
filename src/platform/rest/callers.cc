#include "platform/rest/callers.h"

namespace millrace::rest {
namespace {

registry::ClientConfig registry_access(registry::ClientConfig own,
                                       const std::optional<http::Credentials>& caller) {
  if (caller) own.http.credentials = *caller;
  return own;
}

}  // namespace

Caller::Caller(Login& login, const ProxyConfig& config)
    : service::Caller(login), schemas_(registry_access(config.schemas, login.credentials)) {
  client::ProducerOptions producer = config.producer;
  producer.seed = static_cast<uint64_t>(session().wall_ms());
  sender_ = std::make_unique<Sender>(session().client(), std::move(producer));
}

void Caller::release() {
  session().on_loop([this] { sender_.reset(); });
}

void Caller::send(Shipment shipment) {
  // The reference keeps the cache from dropping a caller whose records are in flight.
  shipment.done = [self = shared_from_this(), done = std::move(shipment.done)](Result<Deliveries> result) {
    done(std::move(result));
  };
  session().client().loop().post([this, kept = std::move(shipment)]() mutable {
    Shipment taken = std::move(kept);
    if (sender_) sender_->send(std::move(taken));
  });
}

std::unique_ptr<blocking::Session> Caller::open(std::shared_ptr<const std::string> token) {
  constexpr auto kBearer = security::SaslMechanism::oauthbearer;
  if (!restricted() || session().client().options().login->config().mechanism != kBearer)
    return session().sibling();
  security::LoginConfig login = session().client().options().login->config();
  login.bearer_token = [token]() -> Result<std::string> { return *token; };
  return session().with_login(std::move(login));
}

}  // namespace millrace::rest
