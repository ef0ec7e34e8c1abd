// Opens the load generator's connections with the TLS settings and the SASL login of the command's session.
#pragma once

#include "cli/perf/socket.h"
#include "cli/session.h"

namespace millrace::cli::perf {

/// Blocks. The connection never re-authenticates (KIP-368). Errors: those of connect_socket() and of Socket,
/// and the broker's code for a refused login.
Result<SocketPtr> connect_and_log_in(Session& session, const io::Endpoint& endpoint,
                                     const std::string& congestion);

}  // namespace millrace::cli::perf
