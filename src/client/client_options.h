// The settings of a Client.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "io/network.h"

namespace millrace::security {
class ClientLogin;
}

namespace millrace::client {

template <class T>
using Done = std::function<void(Result<T>)>;

struct ClientOptions {
  std::vector<io::Endpoint> bootstrap;
  std::string client_id = "millrace";
  std::string software_version = "0";
  int64_t connect_timeout_ms = 5'000;
  int64_t request_timeout_ms = 30'000;
  int64_t call_timeout_ms = 30'000;  // a whole call, including retries
  int64_t retry_backoff_ms = 50;     // doubles up to the maximum
  int64_t retry_backoff_ms_max = 1'000;
  int64_t unknown_topic_grace_ms = 1'000;  // a new topic may not be known on all brokers yet
  size_t frame_bytes_max = size_t{256} << 20;
  std::shared_ptr<const security::ClientLogin> login{};  // null: no SASL
  /// Optional; gets the cluster id of each new connection. Its error inconsistent_cluster_id fails the call; after
  /// any other, the broker counts as unreachable.
  std::function<Status(const std::string& cluster_id)> check_cluster{};
};

}  // namespace millrace::client
