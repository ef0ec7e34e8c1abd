// Decides when the tiered partitions that this broker leads upload records and apply their retention (tier/upload.h). Runs
// on the control loop.
#pragma once

#include <deque>
#include <map>

#include "broker/request/broker_config.h"
#include "broker/request/view.h"
#include "tier/upload.h"

namespace millrace::broker {

class ControllerChannel;
class StorePeers;
class ViewPublisher;

/// The sums over the partitions of a tiered topic that this broker leads.
struct TieredTopic {
  size_t partitions = 0;
  uint64_t local_bytes = 0;
  uint64_t remote_bytes = 0;
  uint64_t waiting_bytes = 0;  ///< not yet uploaded; an estimate
  int64_t lag_ms = 0;          ///< the longest time for which an upload has been due
  std::string problem{};       ///< of one partition whose uploads keep failing
};

class Uploads {
 public:
  /// `peers` is null if the broker has no object store.
  Uploads(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
          ControllerChannel& controller, const partition::Lease& lease, StorePeers* peers);

  /// Starts the uploads that are due. Returns the state of each topic, by name.
  std::map<std::string, TieredTopic> step();
  void begin_stop() { stopping_ = true; }

 private:
  /// One partition in one leader epoch. Times are monotonic.
  struct Led {
    PartitionRef partition;
    LeaderEpoch epoch;
    Offset first_log_end{0};
    bool is_queued = false;  // or running
    bool is_reconciled = false;
    bool knows_oldest = false;
    std::optional<tier::Extent> oldest{};
    int64_t retention_due_ms = 0;

    Offset stable_end{0};
    int64_t stable_since_ms = 0;
    std::optional<int64_t> waiting_since_ms{};
    Offset due_end{0};  // the records below it are to be uploaded now
    int64_t due_since_ms = 0;

    int64_t failing_since_ms = 0;
    int64_t retry_at_ms = 0;
    std::string problem{};
  };
  using LedRef = std::shared_ptr<Led>;

  void look(const LedRef& led, TieredTopic& topic);
  void note_due_records(Led& led, const partition::Offsets& offsets, const partition::Backlog& backlog) const;
  tier::RetentionLimits limits_of(const Led& led, const partition::Backlog& backlog) const;
  void start_next();
  Result<tier::LeaderContext> context_of(const Led& led);
  void run(const LedRef& led, tier::LeaderContext leader);
  void finish(const LedRef& led, const Status& status, bool may_continue);
  void note_failure(Led& led, const Error& error);
  int64_t setting(std::string_view key) const;

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  ControllerChannel& controller_;
  const partition::Lease& lease_;
  StorePeers* const peers_;
  std::map<meta::TierKey, LedRef> led_;
  std::deque<std::weak_ptr<Led>> queue_;
  std::set<std::string> disputed_;  // topics whose retention differs between the brokers
  int64_t upload_interval_ms_ = 0;
  int64_t running_ = 0;
  int64_t rate_ = 0;
  int64_t throttled_until_ms_ = 0;
  bool stopping_ = false;
};

}  // namespace millrace::broker
