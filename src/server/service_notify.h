// Notifies a service supervisor (systemd's Type=notify) with a datagram to the socket in NOTIFY_SOCKET. Does
// nothing if that variable is not set.
#pragma once

#include <string_view>

namespace millrace::server {

/// Sends `state`: one or more lines such as "READY=1" or "STOPPING=1".
void notify_service(std::string_view state);

}  // namespace millrace::server
