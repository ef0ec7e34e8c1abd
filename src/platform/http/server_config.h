// The settings of one HTTP server. docs/reference/http.md describes the keys.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "io/network.h"
#include "security/tls_config.h"

namespace millrace::http {

struct ListenerUrl {
  bool tls = false;
  io::Endpoint endpoint{};

  /// "http://host:port"
  std::string to_string() const { return (tls ? "https://" : "http://") + io::to_string(endpoint); }
};

struct Limits {
  size_t header_bytes_max = 16 << 10;
  size_t body_bytes_max = 16 << 20;     // after decompression; not for streamed bodies
  size_t memory_bytes_max = 256 << 20;  // of all requests, and again of all unsent responses
  size_t connections_max = 10'000;
  size_t threads = 8;  // for blocking handlers; started by the first one
  size_t queued_max = 1'000;
  int64_t request_ms = 30'000;   // to send the headers, to send a body that is not streamed, to read on
  int64_t handler_ms = 120'000;  // until the response starts
  int64_t idle_ms = 300'000;     // between requests, and between the pieces of a streamed request
  int64_t stop_ms = 1'000;       // for running requests when the server stops
};

struct ServerConfig {
  std::vector<ListenerUrl> listeners{};
  security::TlsConfig tls{};
  // If one of these is set, each request needs such a login or a client certificate.
  bool basic_login = false;
  bool bearer_login = false;
  std::string forwarding_secret{};                                ///< forwarded.address.secret
  std::map<std::string, std::string> realm_forwarding_secrets{};  ///< replace it for the routes of a realm
  /// Names that the Host header may have besides local and private ones (docs/reference/http.md), or "*".
  std::vector<std::string> allowed_hosts{};
  std::vector<std::string> cors_origins{};  // or "*"; empty: CORS is off
  std::string cors_methods = "GET,POST,HEAD";
  std::string cors_headers = "X-Requested-With,Content-Type,Accept,Origin,Authorization";
  bool compression = true;
  bool access_log = false;  // one line for each request
  Limits limits{};

  bool needs_login() const { return basic_login || bearer_login; }
  /// The listeners off loopback that accept anonymous callers.
  std::vector<ListenerUrl> exposed() const;
};

/// Returns the value of a key, or nullopt if it is not set.
using Lookup = std::function<std::optional<std::string>(std::string_view key)>;

/// Reads listeners (default: `default_listeners`), ssl.*, authentication.method and the other keys of
/// docs/reference/http.md. Refuses exposed() listeners unless `allow_exposed`. Error: invalid_config.
Result<ServerConfig> server_config_of(const Lookup& value_of, std::string_view default_listeners,
                                      bool allow_exposed);

}  // namespace millrace::http
