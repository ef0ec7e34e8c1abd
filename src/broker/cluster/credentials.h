// The SCRAM credentials with which users log in. They are part of the metadata, but the first login has to
// succeed before anybody can create a user. Each node therefore reads the cluster's first users from a file.
// The controller stores them in the metadata if the cluster has never had a user.
#pragma once

#include <string_view>
#include <vector>

#include "broker/request/broker_config.h"

namespace millrace::broker {

/// Parses the contents of bootstrap.users.file. A password gives a credential for each mechanism, which takes
/// milliseconds. Error: invalid_config; the message has a line number and no text from the file.
Result<std::vector<meta::ScramCredentialRecord>> parse_first_users(std::string_view text, io::Random& random);

/// The credential from `image`, or from the first users if `image` has never had a user; nullptr if unknown.
const security::ScramCredential* scram_credential(const BrokerConfig& config, const meta::Image& image,
                                                  std::string_view user, security::ScramMechanism mechanism);

}  // namespace millrace::broker
