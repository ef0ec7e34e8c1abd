// Gives SASL logins the users and delegation tokens of the metadata.
#pragma once

#include <functional>

#include "broker/request/broker_config.h"
#include "security/sasl/credentials.h"

namespace millrace::broker {

class LoginCredentials final : public security::Credentials {
 public:
  /// `image` returns the metadata of the loop that uses this object.
  LoginCredentials(const BrokerConfig& config, std::string_view listener,
                   std::function<const meta::Image&()> image);

  std::optional<security::ScramCredential> scram(std::string_view user,
                                                 security::ScramMechanism mechanism) const override;
  std::optional<Token> token(std::string_view id) const override;
  std::string decoy_key() const override;

 private:
  const BrokerConfig& config_;
  const bool for_clients_;
  const std::function<const meta::Image&()> image_;
};

}  // namespace millrace::broker
