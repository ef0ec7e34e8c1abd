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
class TimelineKeeper;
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
  /// `peers` and `timelines` are null if the broker has no object store.
  Uploads(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
          ControllerChannel& controller, const partition::Lease& lease, StorePeers* peers,
          const TimelineKeeper* timelines);

  /// Starts the uploads that are due. Returns the state of each topic, by name.
  std::map<std::string, TieredTopic> step();
  /// See tier::CutMessage::Step::note. Partitions that do not serve yet are left out.
  tier::CutPositions note(uint64_t cut, const std::vector<Uuid>& topics);
  /// Makes the records below these positions due, and returns the reply to tier::CutMessage::Step::upload.
  tier::CutMessage hurry(uint64_t cut, const tier::CutPositions& positions);
  /// The led partitions of `topics` that have no objects, or whose manifest was read in this leader epoch, with that epoch. The
  /// others are tried at once. Those that keep failing are included, so that they do not stop the backup of all others.
  tier::CutPositions reconciled(const std::vector<Uuid>& topics);
  /// Replaces the backups of these partitions by new uploads of their logs. False if one is tiered, or is not led by this broker.
  bool renew(const tier::CutPositions& positions);
  /// True from renew() until the new backup is committed, or cannot be read from the log. A restore point would get the damaged one.
  bool is_renewing(const meta::TierKey& key) const;
  /// True while a new compaction could disturb an upload.
  bool delays_compaction(const partition::Partition& partition) const;
  void begin_stop() { stopping_ = true; }

 private:
  enum class Use : uint8_t { none, backup, tier };

  /// What one cut needs of a partition.
  struct Hold {
    tier::CutPosition position;  // as first noted, and then as requested
    Offset local_start{0};       // when the hold began
    Offset compactable_end{0};
    std::optional<int64_t> requested_ms{};  // when the cut first asked for the upload
    int64_t until_ms = 0;
  };

  /// One partition in one leader epoch. Times are monotonic.
  struct Led {
    PartitionRef partition;
    LeaderEpoch epoch;
    std::optional<Offset> first_log_end{};  // see tier::LeaderPast
    Use use = Use::none;
    bool is_queued = false;  // or running
    bool is_reconciled = false;
    bool knows_oldest = false;
    bool has_lost_object = false;   // see renew()
    bool has_same_history = false;  // the backup is known to have the records of this log
    int64_t refresh_at_ms = 0;      // after a failed attempt
    std::optional<tier::Extent> oldest{};
    int64_t retention_due_ms = 0;

    Offset stable_end{0};
    int64_t stable_since_ms = 0;
    std::optional<int64_t> waiting_since_ms{};
    Offset due_end{0};  // the records below it are to be uploaded now
    int64_t due_since_ms = 0;
    std::map<uint64_t, Hold> holds{};  // by cut

    int64_t failing_since_ms = 0;
    int64_t failed_ms = 0;  // the last failure
    int64_t retry_at_ms = 0;
    std::string problem{};

    bool keeps_failing() const;
    /// The lowest start that a cut needs; INT64_MAX without one.
    Offset held_start() const;
  };
  using LedRef = std::shared_ptr<Led>;

  /// One partition at one moment.
  struct Progress {
    meta::TierRef known;  // null: the metadata have no state
    meta::TierState
        state{};  // with the start of the holds, if DeleteRecords has moved a tiered one beyond it
    partition::Offsets offsets{};  // with the records that the holds keep
    partition::Backlog backlog{};
    Offset cleaned_end{0};
    bool must_replace = false;   ///< the backup is damaged, or cannot be continued
    bool needs_refresh = false;  ///< see tier::needs_refresh()
  };

  void catch_up();
  Use use_of(const std::string& topic) const;
  Result<Progress> progress_of(Led& led) const;
  Result<tier::CutPosition> position_of(Led& led, uint64_t cut) const;
  void apply_holds(Led& led, Offset uploaded_end) const;
  void look(const LedRef& led, TieredTopic& topic);
  void note_due_records(Led& led, const Progress& progress) const;
  tier::RetentionLimits limits_of(const Led& led, const Progress& progress) const;
  bool must_expire(const Led& led, const Progress& progress) const;
  void start_next();
  Result<tier::LeaderContext> context_of(const Led& led, const Progress& progress);
  /// Returns whether more work may be due at once.
  tier::Task<bool> run(LedRef led, Progress progress, tier::LeaderContext leader);
  void finish(const LedRef& led, const Result<bool>& may_continue);
  void note_failure(Led& led, const Error& error);
  int64_t setting(std::string_view key) const;

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  ControllerChannel& controller_;
  const partition::Lease& lease_;
  StorePeers* const peers_;
  const TimelineKeeper* const timelines_;
  std::map<meta::TierKey, LedRef> led_;
  std::deque<std::weak_ptr<Led>> queue_;
  std::set<std::string> disputed_;  // topics whose retention differs between the brokers
  int64_t upload_interval_ms_ = 0;
  uint64_t view_version_ = 0;  // by which `led_` was filled
  meta::BackupSettings backups_;
  int64_t running_ = 0;
  int64_t rate_ = 0;
  int64_t throttled_until_ms_ = 0;
  bool stopping_ = false;
};

}  // namespace millrace::broker
