// Decides when the partitions that this broker leads upload records and apply their retention (tier/upload.h). That concerns
// tiered topics, and all that are backed up. Runs on the control loop.
#pragma once

#include <deque>
#include <map>

#include "broker/request/broker_config.h"
#include "broker/request/view.h"
#include "meta/retention_defaults.h"
#include "tier/cut_messages.h"
#include "tier/upload.h"

namespace millrace::broker {

class ControllerChannel;
class StorePeers;
class ViewPublisher;

/// The values that count for the cluster, which need not be this broker's own. Backups are off until an upgrade is finalized.
meta::BackupSettings backup_settings(const BrokerConfig& config, const meta::Image& image);
/// Whether the cluster makes restore points, provided that it has an object store.
bool makes_backups(const BrokerConfig& config, const meta::Image& image);

inline meta::TierKey tier_key_of(const partition::Partition& partition) {
  return {partition.topic_id(), partition.name().partition};
}

/// The sums over the partitions of an uploaded topic that this broker leads.
struct TieredTopic {
  size_t partitions = 0;
  uint64_t local_bytes = 0;
  uint64_t remote_bytes = 0;
  uint64_t waiting_bytes = 0;  ///< not yet uploaded; an estimate
  int64_t lag_ms = 0;          ///< the longest time for which an upload has been due
  size_t restoring = 0;        ///< partitions that wait for their download
  size_t borrowing = 0;   ///< partitions that still need objects of the cluster from which they were restored
  std::string problem{};  ///< of one partition whose uploads keep failing
};

class Uploads {
 public:
  /// `peers` is null if the broker has no object store.
  Uploads(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
          ControllerChannel& controller, const partition::Lease& lease, StorePeers* peers);

  /// Starts the uploads that are due. Returns the state of each topic, by name.
  std::map<std::string, TieredTopic> step();
  /// Makes the records below these cuts due, for the next seconds. Returns the problem of one of the partitions, if any has one.
  std::string hurry(const tier::CutPositions& positions);
  /// The led partitions of `topics` that have no objects, or whose manifest was read in this leader epoch, with that epoch. The
  /// others are tried at once. Those that keep failing are included, so that they do not stop the backup of all others.
  tier::CutPositions reconciled(const std::vector<Uuid>& topics);
  /// Replaces the backups of these partitions by new uploads of their logs. False if one is tiered, or is not led by this broker.
  bool renew(const tier::CutPositions& positions);
  /// True from renew() until the new backup is committed, or cannot be read from the log. A restore point would get the damaged one.
  bool is_renewing(const meta::TierKey& key) const;
  /// True while a new compaction could remove records that a restore point waits for, or disturb an upload.
  bool delays_compaction(const partition::Partition& partition) const;
  void begin_stop() { stopping_ = true; }

 private:
  enum class Use : uint8_t { none, backup, tier };

  /// One partition in one leader epoch. Times are monotonic.
  struct Led {
    PartitionRef partition;
    LeaderEpoch epoch;
    std::optional<Offset> first_log_end{};  // see tier::reconcile()
    Use use = Use::none;
    bool is_queued = false;  // or running
    bool is_reconciled = false;
    bool knows_oldest = false;
    bool has_lost_object = false;  // see renew()
    std::optional<tier::Extent> oldest{};
    int64_t retention_due_ms = 0;

    Offset stable_end{0};
    int64_t stable_since_ms = 0;
    std::optional<int64_t> waiting_since_ms{};
    Offset due_end{0};  // the records below it are to be uploaded now
    int64_t due_since_ms = 0;
    Offset cut_end{0};  // a restore point or a branch waits for the records below it
    int64_t cut_until_ms = 0;

    int64_t failing_since_ms = 0;
    int64_t failed_ms = 0;  // the last failure
    int64_t retry_at_ms = 0;
    std::string problem{};

    bool keeps_failing() const;
  };
  using LedRef = std::shared_ptr<Led>;

  /// One partition at one moment.
  struct Progress {
    meta::TierRef known;  // null: the metadata have no state
    partition::Offsets offsets;
    partition::Backlog backlog;
    /// The backup is damaged, cannot be continued, or is much larger than the compacted log.
    bool must_replace = false;
  };

  void catch_up();
  Use use_of(const std::string& topic) const;
  Result<Progress> progress_of(const Led& led) const;
  void look(const LedRef& led, TieredTopic& topic);
  void note_due_records(Led& led, const Progress& progress) const;
  tier::RetentionLimits limits_of(const Led& led, const Progress& progress) const;
  bool must_expire(const Led& led, const Progress& progress) const;
  void start_next();
  Result<tier::LeaderContext> context_of(const Led& led, const Progress& progress);
  Status run(const LedRef& led);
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
  uint64_t view_version_ = 0;  // by which `led_` was filled
  bool makes_backups_ = false;
  int64_t running_ = 0;
  int64_t rate_ = 0;
  int64_t throttled_until_ms_ = 0;
  bool stopping_ = false;
};

}  // namespace millrace::broker
