// Blocking network checks for `millrace doctor` and `millrace health`.
#pragma once

#include "net/socket.h"
#include "server/config/listeners.h"
#include "server/daemon.h"

namespace millrace::server {

/// A blocking socket whose calls time out after a few seconds. Errors: not_found (the name), closed, timed_out.
Result<net::SocketDescriptor> connect_to(const HostPort& at);

/// `millrace health`: prints /health of the node with this configuration. Returns 0 for the HTTP status 200
/// and 1 in every other case, as a container's health check must.
int run_health(const DaemonOptions& options);

}  // namespace millrace::server
