#include "broker/cluster/login_credentials.h"

#include <algorithm>

#include "broker/cluster/credentials.h"
#include "security/sasl/delegation_token.h"

namespace millrace::broker {

LoginCredentials::LoginCredentials(const BrokerConfig& config, std::string_view listener,
                                   std::function<const meta::Image&()> image)
    : config_(config),
      for_clients_(std::ranges::any_of(config.advertised,
                                       [&](const meta::Endpoint& e) { return e.name == listener; })),
      image_(std::move(image)) {}

// A controller listener is open before the metadata is loaded. The first users must not apply there: they may
// have been deleted since.
std::optional<security::ScramCredential> LoginCredentials::scram(std::string_view user,
                                                                 security::ScramMechanism mechanism) const {
  const security::ScramCredential* found = for_clients_ ? scram_credential(config_, image_(), user, mechanism)
                                                        : image_().scram_credential(user, mechanism);
  return found != nullptr ? std::optional(*found) : std::nullopt;
}

std::optional<security::Credentials::Token> LoginCredentials::token(std::string_view id) const {
  const security::DelegationToken* found = image_().token(id);
  if (found == nullptr || config_.token_secret.empty() || !for_clients_) return std::nullopt;
  return Token{found->owner, security::token_hmac(config_.token_secret, id), found->expiry_ms};
}

std::string LoginCredentials::decoy_key() const {
  return std::string(as_text(image_().cluster_id().bytes)) + config_.token_secret;
}

}  // namespace millrace::broker
