// The users of HTTP listeners are the users of the cluster. These functions check their credentials. They block.
#pragma once

#include "client/client_properties.h"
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
/// client listeners accepts. Error: permission_denied.
Result<http::Identity> authenticate_in_node(const http::Credentials& caller,
                                            const std::vector<link::SaslListener>& listeners,
                                            const broker::BrokerConfig& config, const meta::Image& image,
                                            int64_t wall_ms);

/// For a service that runs alone: logs in to one of `brokers` as the caller. A broker does not report the
/// principal, so the name of a token's user is taken from its claim `sub`.
http::Authenticator broker_authenticator(client::ClientProperties brokers);

}  // namespace millrace::server
