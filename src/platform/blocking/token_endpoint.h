// Gets the tokens of a client that logs in by OAUTHBEARER with an id and a secret, or with IAM.
#pragma once

#include "security/sasl/client_login.h"

namespace millrace::blocking {

/// Returns a LoginConfig::bearer_token, which never blocks and is thread-safe. It fetches a new token after half of the last one's
/// lifetime, so that a connection gets a new one when it re-authenticates. Errors: those of SaslClient::first().
std::function<Result<std::string>()> tokens_from(security::TokenEndpoint endpoint);
/// The same for the Amazon MSK cluster with these bootstrap servers. Errors: those of aws::msk_region().
Result<std::function<Result<std::string>()>> tokens_from(const security::IamLogin& login,
                                                         std::string_view bootstrap);
/// Blocks. The errors are those of SaslClient::first().
Result<std::string> one_token_from(const security::TokenEndpoint& endpoint);

}  // namespace millrace::blocking
