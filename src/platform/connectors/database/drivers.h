// The implementations of Connection, and what they share.
#pragma once

#include "platform/connectors/database/connection.h"

namespace millrace::connectors::database {

using Opened = Result<std::unique_ptr<Connection>>;

Opened open_postgres(const Address& address, const Host& host, const connect::Context& context);
Opened open_mysql(const Address& address, const Host& host, const connect::Context& context);
Opened open_sqlite(const Address& address, const connect::Context& context);
Opened open_odbc(const Address& address, const connect::Context& context);

inline constexpr const char* kSystemAuthorities = "/etc/ssl/certs/ca-certificates.crt";
/// How often a blocked call looks at Context::stopping().
inline constexpr int kStopCheckMs = 100;

/// TlsMode::prefer is verify_full except on loopback, because anybody on the way could pose as the server.
TlsMode tls_mode_for(const Address& address, const Host& host);
/// Tells the user, if tls_mode_for() has required TLS that the settings do not name.
Status with_tls_hint(const Address& address, const Host& host, Status login);

/// The error of connection.h for an SQLSTATE.
Error error_of_state(std::string_view state, std::string_view message);

/// Returns the events of poll() that occurred. `timeout_ms` 0 is unlimited. Error: unavailable().
Result<int> wait_for_socket(int socket, int events, int64_t timeout_ms, const connect::Context& context);
/// Makes the socket fail within a minute after its peer's host has vanished.
void detect_dead_peer(int socket);

}  // namespace millrace::connectors::database
