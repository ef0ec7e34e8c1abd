// This broker's replica of one partition: its role, its high watermark, and the two locks that all parts of
// the partition (partition.h) share. The parts change the log and report each change to this class, which
// then updates the role's state machine and completes the requests that waited for the change.
//
// mutex(), "the lock", is taken by data loops and by the control loop (Raft votes). Under it, files are
// written to the page cache and renamed, but no call waits for the disk and no waiter's callback runs.
// Operations that read files use a copy of the log (log::Log::copy) without the lock, and check afterwards
// that the log has not changed. Operations that truncate or close the log first take exclusive ownership of
// it (PartitionLog::take_out). In all parts, the caller of a function named ..._locked holds the lock.
//
// files_mutex() is held while files are written by path, and while the log is opened, truncated, closed or
// renamed. It is taken before mutex(), and only where blocking is allowed.
#pragma once

#include <algorithm>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "partition/environment.h"
#include "partition/fetch_watches.h"
#include "partition/offsets.h"
#include "partition/partition_log.h"
#include "partition/write/produce_waits.h"
#include "replica/follower.h"
#include "replica/leader.h"

namespace millrace::partition {

class Partition;

/// The metadata that a leader needs.
struct Leadership {
  LeaderEpoch epoch;
  std::vector<BrokerId> isr;
  size_t replicas = 1;  // caps min.insync.replicas
  int32_t partition_epoch = 0;
  std::vector<replica::BrokerState> brokers{};  // the replicas' brokers; empty: the ISR never changes
  int64_t lag_time_max_ms = 30'000;
  /// The log must continue these tiered records. Null if there are none, or if the metadata may be old.
  meta::TierRef tier{};
  LeaderEpoch unclean_epoch = kNoLeaderEpoch;  // see meta::Partition

  replica::Assignment assignment() const;
};

class LocalReplica {
 public:
  /// Begins without a role. `high_watermark`: from the checkpoint file.
  LocalReplica(std::enable_shared_from_this<Partition>& owner, PartitionEnvironment environment,
               PartitionLog& log, Offset high_watermark);

  // --- without the lock ---
  std::mutex& mutex() const { return mutex_; }
  std::mutex& files_mutex() { return files_mutex_; }
  const PartitionEnvironment& env() const { return env_; }
  /// A pointer to a part of the partition that keeps the whole partition alive, for callbacks.
  template <class Part>
  std::shared_ptr<Part> share(Part* part) {
    return std::shared_ptr<Part>(owner_.shared_from_this(), part);
  }
  /// Runs the callbacks, or posts them to their loops. The lock must not be held.
  void notify(Notices notices);

  // --- state; the caller holds the lock ---
  /// leader() is null unless this broker leads; follower() is null unless it follows.
  replica::Leader* leader() { return leader_ ? &*leader_ : nullptr; }
  const replica::Leader* leader() const { return leader_ ? &*leader_ : nullptr; }
  replica::Follower* follower() { return follower_ ? &*follower_ : nullptr; }
  const replica::Follower* follower() const { return follower_ ? &*follower_ : nullptr; }
  ProduceWaits& waits() { return waits_; }
  const ProduceWaits& waits() const { return waits_; }
  FetchWatches& watches() { return watches_; }
  const FetchWatches& watches() const { return watches_; }
  /// The number of assigned replicas.
  size_t replicas() const { return replicas_; }
  /// Increases when this broker stops leading, but not when it continues to lead in a new leader epoch.
  uint64_t leadership_id() const { return leadership_id_; }
  /// See Partition::tier_resets().
  uint32_t tier_resets() const { return tier_resets_; }
  void note_tier_reset_locked() { ++tier_resets_; }
  /// ErrorCode::none while leading; otherwise the error for a request that needs the leader.
  ErrorCode stopped() const { return stopped_; }
  /// ErrorCode::none while leading or following, otherwise stopped(). Retention and compaction run only in
  /// these two roles.
  ErrorCode hosting_locked() const { return follower_ ? ErrorCode::none : stopped_; }
  /// ErrorCode::none if a read with this leader epoch may be served; otherwise the error for its response.
  ErrorCode serving_locked(EpochCheck check) const;
  /// Whether another broker may have replaced this one as leader; see Partition::in_doubt().
  bool in_doubt_locked(int64_t now_mono_ms) const;
  /// The leader epoch in which this broker leads or follows; kNoLeaderEpoch without a role. A replica that
  /// damage has stopped keeps its last epoch, because the controller needs it to have the replica rebuilt.
  LeaderEpoch epoch_locked() const;
  Offsets offsets_locked() const;
  replica::LocalLog local_log_locked() const;

  // --- changes of role ---
  void lead_locked(const Leadership& leadership, Notices& notices);
  /// Makes this replica a follower, unless it already is one. The caller then sets the leader with
  /// follower()->on_leader().
  void follow_locked(Notices& notices);
  /// Ends any role and completes all waiting requests. Later requests fail with `why`.
  void stop_locked(ErrorCode why, Notices& notices);
  /// Stops with kafka_storage_error, and reports the data directory as failed.
  void fail_locked(const Error& error, Notices& notices);
  /// Takes only this partition offline, because its closed log could not be opened.
  void on_unreadable_log_locked(Notices& notices);
  /// Sets replicas() and applies min.insync.replicas. True: the high watermark has advanced.
  bool set_replicas_locked(size_t replicas);

  // --- changes of the log ---
  /// To be called after an append, a sync or a configuration change, in any role.
  void on_ends_locked(Notices& notices);
  /// To be called when the leader's high watermark has advanced.
  void on_high_watermark_locked(Notices& notices);
  /// To be called after any change of a follower's log.
  void on_follower_log_locked(Notices& notices);
  /// To be called after the records from `end` on were removed.
  void on_cut_locked(Offset end) { known_high_watermark_ = std::min(known_high_watermark_, end); }
  /// Signals the cleaner if the append has closed a segment of a compacted log.
  void note_roll_locked(const log::AppendResult& appended);

 private:
  void end_leadership_locked(Notices& notices);
  size_t min_insync_locked() const { return std::min(log_.config()->min_insync_replicas, replicas_); }

  std::enable_shared_from_this<Partition>& owner_;
  const PartitionEnvironment env_;  // without the members that were moved to the log's LogHome
  std::mutex files_mutex_;
  mutable std::mutex mutex_;
  PartitionLog& log_;
  std::optional<replica::Leader> leader_;
  std::optional<replica::Follower> follower_;  // never set together with leader_
  Offset known_high_watermark_;                // from the checkpoint or from an earlier role
  uint64_t leadership_id_ = 1;
  size_t replicas_ = 1;
  ErrorCode stopped_ = ErrorCode::not_leader_or_follower;
  LeaderEpoch damaged_in_ = kNoLeaderEpoch;  // the epoch in which damage ended the role
  uint32_t tier_resets_ = 0;
  bool failure_told_ = false;
  ProduceWaits waits_;
  FetchWatches watches_;
};

}  // namespace millrace::partition
