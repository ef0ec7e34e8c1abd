// Calls another service with the login of a user. Addresses come from the configuration alone, and each path is built
// by a route of the console.
#pragma once

#include "platform/console/console_config.h"
#include "platform/console/user_slots.h"
#include "platform/serde/json/document.h"

namespace millrace::console {

/// Thread-safe. Errors have the service's own message: not_found, permission_denied, invalid_argument (other
/// refusals), limit_exceeded, and io_error (it is not configured, does not answer, or fails).
class Upstream {
 public:
  /// Calls that are not streams, at once. A service that hangs can hold only so many threads.
  static constexpr size_t kCallsMax = 12;

  /// Both must outlive this object. `stopping` ends all calls.
  Upstream(const UpstreamConfig& config, const std::atomic<bool>& stopping);

  const UpstreamConfig& config() const { return config_; }
  /// Returns the body of a 2xx response. `request.url` is the path. A GET or a `question` has the configured timeout, and
  /// a request with `on_piece` none; others may take 90 s, because they can wait for a database or a rebalance.
  Result<std::string> send(const http::Credentials& user, http::ClientRequest request, bool question = false);
  Result<serde::Json> get(const http::Credentials& user, const std::string& path);

 private:
  Result<http::Response> send_to_any(const http::Client& client, http::ClientRequest request);

  const UpstreamConfig& config_;
  const std::atomic<bool>& stopping_;
  const http::Client quick_, slow_, endless_;
  UserSlots calls_{kCallsMax, 2};  // one user can have eight
};

/// `name` as one segment of a path. Error: invalid_argument (it is empty, "." or "..", which would be another path).
Result<std::string> path_segment(std::string_view name);

}  // namespace millrace::console
