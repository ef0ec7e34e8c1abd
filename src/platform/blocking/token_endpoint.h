// Gets the tokens of a client that logs in by OAUTHBEARER with an id and a secret.
#pragma once

#include "security/sasl/client_login.h"

namespace millrace::blocking {

/// Returns a LoginConfig::bearer_token, which never blocks and is thread-safe. It fetches a new token after half of the last one's
/// lifetime, so that a connection gets a new one when it re-authenticates. Errors: those of SaslClient::first().
std::function<Result<std::string>()> tokens_from(security::TokenEndpoint endpoint);
/// Blocks. The same errors.
Result<std::string> one_token_from(const security::TokenEndpoint& endpoint);

}  // namespace millrace::blocking
