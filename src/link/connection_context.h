// The properties of one client connection. Used on the connection's loop only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "io/loop.h"
#include "io/network.h"
#include "security/principal.h"

namespace millrace::security {
class Authorizer;
class ClientQuotas;
}  // namespace millrace::security

namespace millrace::link {

class ClientTraffic;

struct ConnectionContext {
  uint64_t id = 0;
  io::Loop* loop = nullptr;
  size_t loop_index = 0;
  std::string listener;  // the listener's name: replies advertise addresses of the same listener
  io::Endpoint peer;
  io::Endpoint local;
  /// If the peer acts for a caller: the addresses that ACLs apply to (security/acls/forwarded_addresses.h).
  std::vector<std::string> caller_addresses;
  /// Set by TLS or SASL before the service gets any request but ApiVersions. Its text never changes afterwards.
  security::Principal principal;
  bool has_old_password = false;                     // the password of the login is being rotated out
  std::shared_ptr<ClientTraffic> traffic;            // null for a request without a connection
  std::shared_ptr<security::Authorizer> authorizer;  // null until ACLs are first checked for this connection
  std::shared_ptr<const security::ClientQuotas> quotas;  // null until the cluster has quotas
  int64_t throttled_until_ms = 0;  // on the monotonic clock; 0 if the connection was never throttled
  bool waited_for_fetch_quota = false;
  // From ApiVersions v3+ (KIP-511). Empty before that request, and always with older clients.
  std::string software_name;
  std::string software_version;
  /// ApiVersions has named another addressee (addressee.h). The requests that were sent behind it are not served.
  bool is_misrouted = false;
  /// True once the client has sent a Metadata request that names topics. The broker may briefly delay later
  /// Metadata requests to wait for a metadata change.
  bool asked_metadata = false;
  /// On the monotonic clock: the first and the last of the latest Produce and Fetch requests, if all of them were
  /// meant for another broker. `misdirected_last_ms` is absent if the latest one was not.
  int64_t misdirected_first_ms = 0;
  std::optional<int64_t> misdirected_last_ms;
};

}  // namespace millrace::link
