// Parses listeners in Kafka's format: `NAME://host:port,...`, with the protocol of each name from
// listener.security.protocol.map. No sockets here: server::Node binds the addresses.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/tls_config.h"

namespace millrace::server {

enum class SecurityProtocol : uint8_t { plaintext, ssl, sasl_plaintext, sasl_ssl };

/// "PLAINTEXT", "SASL_SSL", ...
std::string_view security_protocol_name(SecurityProtocol protocol);

struct HostPort {
  /// Without brackets. Empty: every address of the machine, as in Kafka.
  std::string host;
  uint16_t port = 0;

  bool operator==(const HostPort&) const = default;
  /// "host:port"; an IPv6 address is in brackets.
  std::string to_string() const;
};

struct ListenerAddress {
  std::string name;  // upper case
  HostPort address;

  bool operator==(const ListenerAddress&) const = default;
};

struct Listener {
  std::string name;
  HostPort address;
  SecurityProtocol protocol = SecurityProtocol::plaintext;
  /// The address that clients get in Metadata; an empty host stands for this machine's name, port 0 for the
  /// port really bound.
  HostPort advertised;
  std::optional<security::TlsConfig> tls{};  // for SSL and SASL_SSL
};

/// "listener.name.<listener>.<key>" in lower case: the key that overrides `key` for one listener.
std::string listener_key(std::string_view listener, std::string_view key);

/// The name of admin.listener in listener.name.* keys and in allow.unauthenticated.listeners.
inline constexpr char kAdminListenerName[] = "METRICS";
/// Without admin.listener a node takes the first free one of so many ports, so /health names it in a header.
inline constexpr uint16_t kAdminPortsTried = 100;
inline constexpr char kNodeIdHeader[] = "x-millrace-node-id";

inline constexpr size_t kListenersMax = 64;

/// "host:port", "[::1]:port" or ":port"; port 0 lets the system choose. Error: invalid_config.
Result<HostPort> parse_host_port(std::string_view text);

/// Parses the value of `listeners` or `advertised.listeners`. Rejects a duplicate name and, in `listeners`, a
/// duplicate address (except port 0). Error: invalid_config, naming `key`.
Result<std::vector<ListenerAddress>> parse_listeners(std::string_view key, std::string_view value);

/// Parses "NAME:PROTOCOL,..."; the keys are upper-case names. Error: invalid_config.
Result<std::map<std::string, SecurityProtocol, std::less<>>> parse_protocol_map(std::string_view value);

/// True for the addresses that mean "every interface": "", "0.0.0.0", "::".
bool is_wildcard(std::string_view host);
/// True for localhost, 127/8 and ::1.
bool is_loopback(std::string_view host);

}  // namespace millrace::server
