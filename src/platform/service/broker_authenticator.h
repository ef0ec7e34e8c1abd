// Checks the credentials of HTTP callers for a service that does not run inside a node of the cluster.
#pragma once

#include "client/client_properties.h"
#include "platform/http/server.h"

namespace millrace::service {

/// Logs in to one of `brokers` as the caller. A broker does not report the principal, so the name of a token's user
/// is taken from its claim `sub`.
http::Authenticator broker_authenticator(client::ClientProperties brokers);

}  // namespace millrace::service
