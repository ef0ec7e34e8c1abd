// How much of their quotas the clients of one broker have used, over all connections and event loops.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <tuple>

#include "base/monitoring/metrics.h"
#include "security/quotas/quota.h"
#include "security/quotas/token_buckets.h"

namespace millrace::security {

/// The quotas of one user and client id. A connection keeps them, so that a request searches no table.
class ClientQuotas {
 public:
  ClientQuotas(const std::shared_ptr<const QuotaTable>& table, std::string_view user,
               std::string_view client_id);

  /// False if the object was made from another table or for another client id.
  bool is_for(const std::shared_ptr<const QuotaTable>& table, std::string_view client_id) const {
    return !table_.owner_before(table) && !table.owner_before(table_) && client_id == client_id_;
  }
  /// Bytes, nanoseconds or partitions per second; 0 if there is no such quota.
  double per_second(QuotaKind kind) const { return rates_[static_cast<size_t>(kind)].per_second; }

 private:
  friend class QuotaUsage;

  std::weak_ptr<const QuotaTable> table_;
  std::string user_;
  std::string client_id_;
  std::array<Rate, kQuotaKinds> rates_;  // the same for all clients that share a quota
};

class QuotaUsage {
 public:
  static constexpr int64_t kThrottleMsMax = 300'000;

  /// A client that was idle may use the quota of a whole window at once. `metrics` must not be exposed after
  /// this object is destroyed.
  QuotaUsage(int64_t window_ms, int64_t mutation_window_ms, MetricsRegistry& metrics);

  /// Counts `amount` (bytes, nanoseconds or partitions). Returns the milliseconds until the client is within
  /// its quota again. Thread-safe.
  int64_t charge(const ClientQuotas& client, QuotaKind kind, double amount, int64_t now_mono_ms);
  /// Counts a throttled request for the metrics. Thread-safe.
  void count_throttle(QuotaKind kind, int64_t wait_ms);

  // The list of throttled clients belongs to the thread that exposes the metrics.
  void note_throttled(const ClientQuotas& client, QuotaKind kind, int64_t wait_ms, int64_t now_mono_ms);
  /// Adds the latest throttle time, in seconds, of clients that were throttled within the last 30 seconds.
  void list_throttled(int64_t now_mono_ms, MetricsRegistry::Samples& out);

 private:
  struct Throttled {
    int64_t wait_ms = 0;
    int64_t listed_until_ms = 0;
  };
  void expire(int64_t now_mono_ms);

  const int64_t window_ms_;
  const int64_t mutation_window_ms_;
  std::array<Counter, kQuotaKinds> throttles_;
  std::array<Counter, kQuotaKinds> throttled_ms_;
  TokenBuckets buckets_;
  std::map<std::tuple<QuotaKind, std::string, std::string>, Throttled> throttled_;  // by user and client id
  int64_t next_expiry_ms_ = 0;
};

}  // namespace millrace::security
