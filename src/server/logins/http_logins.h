// The users of HTTP listeners are the users of the cluster. A service that runs alone asks a broker instead
// (platform/service/broker_authenticator.h).
#pragma once

#include "link/login_gate.h"
#include "platform/http/server.h"

namespace millrace::broker {
struct BrokerConfig;
}
namespace millrace::meta {
class Image;
}

namespace millrace::server {

/// Inside a node: accepts the SCRAM users of `image`, and the PLAIN users and the tokens that one of the node's
/// client listeners accepts. Blocks. Errors: those of http::Authenticator.
Result<http::Identity> authenticate_in_node(const http::Credentials& caller,
                                            const std::vector<link::SaslListener>& listeners,
                                            const broker::BrokerConfig& config, const meta::Image& image,
                                            int64_t wall_ms);

}  // namespace millrace::server
