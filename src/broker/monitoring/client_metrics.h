// The latest metrics that each client has pushed to this broker (KIP-714), shown with the broker's own. Clients
// choose the names and labels, so their number and size are limited. Owned by the control loop.
#pragma once

#include <map>
#include <string>

#include "base/bytes.h"
#include "base/monitoring/metrics.h"
#include "base/uuid.h"
#include "io/clock.h"

namespace millrace::broker {

struct ClientSubscription;

class ClientMetrics {
 public:
  static constexpr size_t kClientsMax = 5'000;
  static constexpr size_t kSeriesPerClientMax = 2'000;
  static constexpr size_t kLabelBytesMax = 1024;  // all names and values of one series
  static constexpr size_t kLabelsMax = 32;

  struct Value {
    double number = 0;
    bool counter = false;
  };
  using Series = std::map<Labels, Value>;
  struct Push {
    std::string user;
    std::string client_id;
    Uuid instance;
    bool terminating = false;  // the client's last push
    Series series{};
  };

  /// Keeps at most `series_max` series. `metrics` must not be exposed after this object is destroyed.
  ClientMetrics(const io::Clock& clock, size_t series_max, MetricsRegistry& metrics);

  /// The error that accept() would return now; `push.series` is not needed.
  ErrorCode check_turn(const Push& push, int32_t subscription_id);
  /// Reads the subscribed metrics into `push.series`. False: `otlp` is malformed. From any loop.
  bool parse(ByteView otlp, const ClientSubscription& subscription, Push& push) const;
  /// Replaces the client's series; those beyond a limit are dropped and counted. Errors:
  /// throttling_quota_exceeded (long before the interval is over), invalid_request (after the last push).
  ErrorCode accept(Push push, const ClientSubscription& subscription);

 private:
  using Key = std::pair<std::string, Uuid>;  // with the user, who cannot replace the metrics of another
  struct Client {
    Series series;
    int32_t subscription_id = 0;
    bool terminated = false;
    int64_t next_push_ms = 0;
    int64_t expires_ms = 0;
  };

  /// Forgets clients of the users who hold more than `user`, until that user's `more` further units fit into
  /// `limit`. `units(client)`: what a client holds.
  void evict_for(const std::string& user, size_t more, size_t limit, size_t (*units)(const Client&));
  void store(const Push& push, const ClientSubscription& subscription, Series series);
  void list(bool counters, MetricsRegistry::Samples& out);
  void expire();

  const io::Clock& clock_;
  const size_t series_max_;
  Counter& dropped_;
  std::map<Key, Client> clients_;
  size_t series_count_ = 0;
  int64_t next_expiry_ms_ = 0;
};

}  // namespace millrace::broker
