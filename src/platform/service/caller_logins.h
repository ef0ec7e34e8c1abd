// The SASL logins with which a service can reach a broker as its HTTP caller.
#pragma once

#include <algorithm>

#include "platform/http/message.h"
#include "security/sasl/client_login.h"

namespace millrace::service {

/// For basic or bearer credentials, in the order in which to try them: a password does not tell for which
/// mechanism it is stored. `own` is the service's own mechanism, `tls` whether its connections are encrypted.
inline std::vector<security::LoginConfig> logins_of_caller(const http::Credentials& caller,
                                                           security::SaslMechanism own, bool tls) {
  using security::SaslMechanism;
  if (caller.kind == http::Credentials::Kind::bearer) {
    const auto token = [secret = caller.secret] { return Result<std::string>(secret); };
    return {{.mechanism = SaslMechanism::oauthbearer, .bearer_token = token}};
  }
  std::vector<security::LoginConfig> all;
  for (const auto mechanism :
       {SaslMechanism::scram_sha_512, SaslMechanism::scram_sha_256, SaslMechanism::plain}) {
    if (mechanism == SaslMechanism::plain && !tls && mechanism != own) continue;  // reveals the password
    all.push_back({mechanism, caller.user, caller.secret});
    if (mechanism == own) std::swap(all.front(), all.back());
  }
  return all;
}

}  // namespace millrace::service
